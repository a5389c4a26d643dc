// Two workers that commit through the manual's recipe for node-postgres. Each prints its number after a commit.
import { setTimeout } from 'node:timers/promises';
import { transaction } from './recipe.mjs';

async function work(worker) {
  for (;;) {
    await transaction((client) => client.query('UPDATE counters SET n = n + 1 WHERE worker = $1', [worker]))
      .then(() => console.log(String(worker)), (error) => console.error(String(error)));
    await setTimeout(50);
  }
}

// This leaves the pool full of idle connections.
await Promise.all(Array.from({ length: 10 }, () => transaction((client) => client.query('SELECT pg_sleep(0.5)'))));
await Promise.all([work(1), work(2)]);
