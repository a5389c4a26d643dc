// The page Tables when answers are lost or late, and when the login ends.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import type { Page, Route } from 'playwright-core';
import { asUser, button, consoleTest, eventually, PORT, screenshot, signIn, sql } from './browser';
import { cell, cells, input, submit } from './table_page';

const MEMO = `create table memo (a text, b text); insert into memo values ('a', 'b')`;

/** In a window of its own, since the browser logs each failed request as an error. */
const memoTest = (name: string, body: (page: Page) => Promise<void>) =>
  consoleTest(name, 'Tables', `${MEMO}; create user scribe in role pg_regular`, async () => {
    await asUser('scribe', 'schema/public/memo', async (page) => {
      await page.getByRole('grid').waitFor();
      await body(page);
    }).finally(() => sql('drop table memo; drop role scribe'));
  });

/** Hands the requests whose statement has `text` to `handle`. */
const intercept = (page: Page, text: string, handle: (route: Route) => unknown) =>
  page.route('**/query?*', (route) => (route.request().postData()?.includes(text) ? handle(route) : route.continue()));

/** A proxy that cuts the connection in place of passing on the first answer to an INSERT. Gives its port. */
async function cuttingProxy(): Promise<number> {
  let hasCut = false;
  const proxy = createServer((client) => {
    const server = connect(Number(PORT), '127.0.0.1');
    let cuts = false;
    client.on('data', (bytes) => {
      if (!hasCut && bytes.includes('insert into')) cuts = hasCut = true;
      server.write(bytes);
    });
    server.on('data', (bytes) => (cuts ? client.destroy() : client.write(bytes)));
    client.on('error', () => server.destroy()).on('close', () => server.destroy());
    server.on('error', () => client.destroy()).on('close', () => client.end());
  });
  await once(proxy.listen(0, '127.0.0.1').unref(), 'listening');
  return (proxy.address() as AddressInfo).port;
}

// A browser itself repeats a request whose kept-alive connection closes without an answer, even a POST.
memoTest('a row whose answer is lost is not added again unasked', async (page) => {
  await page.goto(`http://127.0.0.1:${await cuttingProxy()}/#/schema/public/memo`);
  await signIn(page, 'scribe');
  await page.getByRole('grid').waitFor();
  await button(page, 'Add row').click();
  await input(page, 'a').fill('once');
  await page.keyboard.press('Enter');
  await page.getByText('The row may have been saved.').waitFor();
  await screenshot(page, 'unanswered');
  assert.ok(await button(page, 'Save').isDisabled());
  await page.keyboard.press('Enter');
  await eventually(cells(page), ['a', 'b', 'once', 'NULL']);
  await page.getByLabel('Send it again').check();
  assert.ok(await button(page, 'Save').isEnabled());
  assert.deepEqual(await sql('select count(*) from memo'), [[2]]);
});

memoTest('a row without a key is edited twice before the grid has reloaded', async (page) => {
  await intercept(page, ' limit 1001', () => undefined);
  for (const value of ['a', 'b']) {
    await cell(page, value).dblclick();
    await input(page, value).fill(`${value}2`);
    await submit(page);
  }
  assert.deepEqual(await sql('table memo'), [['a2', 'b2']]);
});

memoTest('a page that was opened while the server was away tries again', async (page) => {
  await intercept(page, '', (route) => route.abort('connectionrefused'));
  await page.reload();
  await page.getByText('The server does not answer.').waitFor();
  await page.unrouteAll();
  await eventually(cells(page), ['a', 'b']);
});

memoTest('a draft outlasts the end of the login', async (page) => {
  await cell(page, 'a').dblclick();
  await input(page, 'a').fill('long work');
  await sql(`select rustdb_revoke_token(id) from rustdb_tokens where role = 'scribe'`);
  await page.keyboard.press('Enter');
  await page.getByText('Your session has ended').waitFor();
  await signIn(page, 'scribe');
  assert.equal(await input(page, 'a').inputValue(), 'long work');
  await submit(page);
  assert.deepEqual(await sql('table memo'), [['long work', 'b']]);
});

memoTest('a role that may only read gets no editors', async (page) => {
  await sql('revoke pg_regular from scribe; grant pg_readonly to scribe');
  await button(page, 'Reload').click();
  await page.getByText('You may not edit these rows.').waitFor();
  await eventually(() => page.getByRole('button', { name: /^(Add|Edit|Delete) row/ }).count(), 0);
  await cell(page, 'a').dblclick();
  await page.locator('dialog pre').waitFor();
});
