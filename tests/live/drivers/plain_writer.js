// An application with node-postgres, without pg-native, that writes one row after another. It has no time limits but those
// in OPTIONS, which are written as in the manual: "keepAlive: true, ...". Its record has the format of writer.c.
//
// usage: node plain_writer.js OPTIONS URI RECORD FIRST_ID
const fs = require('fs');
const os = require('os');
const { setTimeout: sleep } = require('timers/promises');
const { Pool } = require('pg');

const PAUSE_MS = 20;
const [options, connectionString, record, first] = process.argv.slice(2);

// The clock of the tests counts from the boot.
const nowUs = () => Math.round(os.uptime() * 1e6);

async function main() {
  const pool = new Pool({ connectionString, ...JSON.parse(`{${options.replace(/(\w+):/g, '"$1":')}}`) });
  pool.on('error', (error) => console.error(error.message));
  for (let id = Number(first); ; id++, await sleep(PAUSE_MS)) {
    const sentUs = nowUs();
    try {
      await pool.query("INSERT INTO live_rows (id, sent_us, host) VALUES ($1, $2, 'node')", [id, sentUs]);
      fs.appendFileSync(record, `${id} ${sentUs} ${nowUs()} ok node - 0 -\n`);
    } catch (error) {
      console.error(error.message);
    }
  }
}

main();
