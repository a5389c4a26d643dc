// The example of examples/dashboard, served as a static file from an origin of its own.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Page } from 'playwright-core';
import { button, eventually, newPage, ODD, ORIGIN, signIn, sql } from './browser';
import { test } from './tap';

const example = (name: string) => readFileSync(`${process.env.RUSTDB_EXAMPLES ?? ''}/dashboard/${name}`, 'utf8');
const SUBSCRIBERS = `from pg_stat_activity where usename = 'dashboard' and application_name = 'websocket'`;

async function allowOrigins(origins: string): Promise<void> {
  await sql(`alter system set http_allowed_origins = '${origins}'`);
  await sql('select pg_reload_conf()');
  await eventually(() => sql('show http_allowed_origins'), [[origins]]);
}

async function drive(page: Page): Promise<void> {
  const shows = (selector: string, texts: string[]) =>
    eventually(() => page.locator(selector).allTextContents(), texts);
  await page.getByLabel('Server').fill(ORIGIN);
  await page.getByLabel('Password').focus();
  await signIn(page, 'dashboard', 'wrong');
  await shows('#state', ['password authentication failed for user "dashboard"']);
  await signIn(page, 'dashboard', 'sécret');
  await shows('.figure', ['€0.00', '0', '–']);
  await eventually(() => sql(`select count(*) ${SUBSCRIBERS} and state = 'idle' and query <> ''`), [[4]]);

  await sql(`insert into coffee_order (city, product, price)
             values ('Oslo', 'Filter', 3), ('Oslo', 'Cortado', 4), ($$${ODD.text}$$, 'Filter', 2)`);
  await shows('.figure', ['€9.00', '3', '€3.00']);
  await shows('#products span', ['Filter', '€5.00', 'Cortado', '€4.00']);
  await shows('#cities span', ['Oslo', '2', ODD.text, '1']);
  await shows('#changes b', ['insert', 'insert', 'insert']);
  assert.equal(await page.locator('img').count(), 0);

  // What happens while the page is disconnected arrives once, when it has resumed.
  await sql(`select pg_terminate_backend(pid, 60000) ${SUBSCRIBERS}`);
  await sql(`delete from coffee_order where city <> 'Oslo'; update coffee_order set price = 7 where price = 4`);
  await shows('.figure', ['€10.00', '2', '€5.00']);
  await shows('#products span', ['Cortado', '€7.00', 'Filter', '€3.00']);
  await shows('#changes b', ['update', 'delete', 'insert', 'insert', 'insert']);

  await button(page, 'Simulate orders').click();
  await eventually(async () => Number(await page.locator('#orders').textContent()) > 2, true);
  await button(page, 'Simulate orders').click();

  await sql('revoke select on coffee_order from dashboard');
  await button(page, 'Sign in').waitFor();
  assert.match((await page.locator('#state').textContent()) ?? '', /permission denied/);
}

test('the example dashboard follows a table, resumes, and ends with its rights', async () => {
  const site = createServer((_, response) =>
    response.setHeader('content-type', 'text/html').end(example('index.html')),
  );
  await once(site.listen(0, '127.0.0.1').unref(), 'listening');
  const origin = `http://127.0.0.1:${(site.address() as AddressInfo).port}`;
  await sql(`${example('setup.sql')} alter role dashboard password 'sécret'`);
  await allowOrigins(origin);
  const page = await newPage();
  const faults: string[] = [];
  page.on('pageerror', (error) => faults.push(error.message));
  try {
    await page.goto(origin);
    await drive(page);
    assert.deepEqual(faults, []);
  } finally {
    await page.close();
    await allowOrigins('');
    await sql('drop table coffee_order; drop role dashboard');
  }
});
