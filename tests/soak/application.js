// Payments as jobs of pg-boss, on one pool of node-postgres. It runs until its standard input ends.
// It prints a line for each transaction: [monotonic seconds, kind, key, outcome, error]. See ledger.py.
const { randomInt, randomUUID } = require('node:crypto');
const { setTimeout: sleep } = require('node:timers/promises');
const pg = require('pg');
const PgBoss = require('pg-boss');

const [port, accounts, jobsPerSecond] = process.argv.slice(2).map(Number);
const QUEUE = 'payments';
const WORKERS = 8;
const TIMEOUT_MS = 15000; // above the aim for a failover, so that it hides no stall

// The lifetime and the two handlers are what the manual asks of this pool.
const pool = new pg.Pool({
  host: '127.0.0.1', port, user: 'postgres', database: 'postgres', maxLifetimeSeconds: 4,
  connectionTimeoutMillis: TIMEOUT_MS, query_timeout: TIMEOUT_MS,
});
pool.on('error', () => {});
pool.on('connect', (client) => client.on('error', () => {}));

function note(kind, key, error) {
  const isRefusal = error instanceof pg.DatabaseError && error.code !== '08007';
  const outcome = !error ? 'committed' : isRefusal ? 'refused' : 'unknown';
  const text = error ? `${error.code ?? 'client'} ${error.message}` : '';
  console.log(JSON.stringify([Number(process.hrtime.bigint()) / 1e9, kind, key, outcome, text]));
}

const through = (target) => ({ executeSql: (text, values) => target.query(text, values) });
const boss = new PgBoss({
  db: through(pool), schedule: false, maintenanceIntervalSeconds: 30, archiveCompletedAfterSeconds: 60,
});
boss.on('error', (error) => note('maintenance', '', error));

async function send() {
  const id = randomUUID();
  await boss.send(QUEUE, { account: 1 + randomInt(accounts), amount: 1 + randomInt(100) }, { id, expireInSeconds: 60 })
    .then(() => note('sent', id), (error) => note('sent', id, error));
}

// pg-boss hides the errors of a fetch, so they are noted below it.
function fetchJobs() {
  const executeSql = (text, values) => pool.query(text, values).catch((error) => note('fetched', '', error));
  return boss.fetch(QUEUE, { batchSize: 2, db: { executeSql } });
}

// The payment and the completion of its job are one transaction. A job that has expired meanwhile pays nothing.
async function pay({ id: job, data: { account, amount } }) {
  const id = randomUUID();
  let client, failure;
  try {
    client = await pool.connect();
    await client.query('BEGIN');
    const { affected } = await boss.complete(QUEUE, job, null, { db: through(client) });
    await client.query('UPDATE accounts SET balance = balance + $2 WHERE id = $1', [account, amount * affected]);
    await client.query('INSERT INTO payments VALUES ($1, $2, $3, $4)', [id, job, account, amount * affected]);
    await client.query('COMMIT');
  } catch (error) {
    failure = error;
  }
  client?.release(failure);
  note('paid', id, failure);
}

async function work() {
  while (!process.stdin.readableEnded) {
    const pace = sleep((0.5 + Math.random()) * 1000 * WORKERS / jobsPerSecond);
    await send();
    const jobs = await fetchJobs();
    jobs.forEach((job) => note('fetched', job.id));
    for (const job of jobs) {
      await pay(job);
    }
    await pace;
  }
}

async function main() {
  process.stdin.resume();
  await boss.start();
  await boss.createQueue(QUEUE);
  await Promise.all(Array.from({ length: WORKERS }, work));
  await boss.stop({ graceful: false });
  await pool.end();
}

main();
