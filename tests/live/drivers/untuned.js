// Sessions of node-postgres that set no timeout. helpers/drivers.py describes the arguments after MODULE.
//
// usage: node untuned.js pg|pg-native [kept|each RECORD FIRST_ID STRING]...
const fs = require('fs');
const os = require('os');
const { setTimeout: sleep } = require('timers/promises');
const { promisify } = require('util');

const PAUSE_MS = 50;
const [name, ...words] = process.argv.slice(2);
const driver = require(name);

// The clock of the tests counts from the boot.
const nowUs = () => Math.round(os.uptime() * 1e6);

// The next query reports the error again.
const ignore = () => {};

async function connect(string) {
  if (name === 'pg') {
    const client = new driver.Client(string).on('error', ignore);
    await client.connect();
    return client;
  }
  const client = new driver().on('error', ignore);
  await promisify(client.connect.bind(client))(string);
  return { query: promisify(client.query.bind(client)), end: () => client.end() };
}

async function write(mode, record, first, string) {
  let session;
  for (let id = Number(first); ; id++, await sleep(PAUSE_MS)) {
    const sentUs = nowUs();
    let outcome = 'ok';
    try {
      session ??= await connect(string);
      await session.query(`INSERT INTO live_rows VALUES (${id}, ${sentUs}, 'node')`);
    } catch (error) {
      outcome = 'unknown';
      console.error(id, error.message);
    }
    fs.appendFileSync(record, `${id} ${sentUs} ${nowUs()} ${outcome} node - 0 -\n`);
    if (mode === 'each' || outcome !== 'ok') {
      session?.end();
      session = undefined;
    }
  }
}

while (words.length) write(...words.splice(0, 4));
