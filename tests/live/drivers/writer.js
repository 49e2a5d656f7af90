// An application with pg-native of node-postgres that writes one row after another. Its record has the format of writer.c.
//
// usage: node writer.js STRING RECORD FIRST_ID
const fs = require('fs');
const os = require('os');
const { setTimeout: sleep } = require('timers/promises');
const { promisify } = require('util');
const Client = require('pg-native');

const PAUSE_MS = 20;
const STATEMENT_LIMIT_MS = 3000;
const [string, record, first] = process.argv.slice(2);

// The clock of the tests counts from the boot.
const nowUs = () => Math.round(os.uptime() * 1e6);

async function write(client, id) {
  const sentUs = nowUs();
  await new Promise((resolve, reject) => {
    const limit = setTimeout(() => reject(new Error('no answer')), STATEMENT_LIMIT_MS);
    client.query("INSERT INTO live_rows (id, sent_us, host) VALUES ($1, $2, 'node')", [id, sentUs], (error) => {
      clearTimeout(limit);
      return error ? reject(error) : resolve();
    });
  });
  fs.appendFileSync(record, `${id} ${sentUs} ${nowUs()} ok node - 0 -\n`);
}

async function main() {
  for (let id = Number(first); ; await sleep(PAUSE_MS)) {
    const client = new Client().on('error', (error) => console.error(error.message));
    try {
      await promisify(client.connect.bind(client))(string);
      for (; ; await sleep(PAUSE_MS)) await write(client, id++);
    } catch (error) {
      console.error(error.message);
      client.end();
    }
  }
}

main();
