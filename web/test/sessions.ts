// The server session of each tab of the editor.
import assert from 'node:assert/strict';
import type { Page, Route } from 'playwright-core';
import { ident } from '../src/lib/sql';
import { button, eventually, gridRow, newPage, ODD, OTHER_HOST, PORT, signIn, sql } from './browser';
import { withSetting } from './settings';
import { test } from './tap';
import { editorTest, run, runAll, write } from './typing';

const bar = (page: Page) => page.getByLabel('Session of the tab');
const identity = (page: Page) => bar(page).locator('code').allTextContents();
const pidOf = async (page: Page) => /\d+/.exec(await bar(page).innerText())?.[0] ?? '';
const activity = (pid: string) => sql(`select state, query from pg_stat_activity where pid = ${pid}`);
const loss = (page: Page, text: RegExp) => page.locator('.session-lost', { hasText: text }).waitFor();

async function goOn(page: Page, text: RegExp): Promise<void> {
  await loss(page, text);
  await button(page, 'Start a new session').click();
}

editorTest(
  'each tab has a session with its own settings and temporary tables',
  `create schema staging; create table staging.item as select 1; create table item as select 2;
   create role ${ident(`r${ODD.text}`)}`,
  async (page) => {
    await eventually(() => identity(page), ['postgres', '"$user", public']);
    await runAll(page, 'set search_path = staging; create temp table t as select 3'); // DDL reloads the catalog
    await button(page, 'New tab').click();
    await run(page, 'table item');
    await eventually(() => gridRow(page, 1), ['2']);
    await run(page, 'table t', 'failed');
    await button(page, 'Close tab').last().click();
    await run(page, 'select * from item, t');
    await eventually(() => gridRow(page, 1), ['1', '3']);
    await run(page, 'table t', 'done', 'Control+e');
    await write(page, 'table ite');
    await page.getByRole('option', { name: 'in public' }).first().click();
    await page.locator('.cm-content', { hasText: 'table public.item' }).waitFor();
    await runAll(page, `begin; set role ${ident(`r${ODD.text}`)}; set schema '<img src=x>'`);
    assert.deepEqual(await identity(page), [`r${ODD.shown}`, '"<img src=x>"']);
    await button(page, 'Roll back').click();
    await eventually(() => identity(page), ['postgres', 'staging']);
    await sql(`drop schema staging cascade; drop table item; drop role ${ident(`r${ODD.text}`)}`);
  },
);

editorTest('the transaction of a session lasts through runs and plans', 'create table txn (n int)', async (page) => {
  await run(page, 'begin');
  const pid = await pidOf(page);
  assert.deepEqual(await activity(pid), [['idle in transaction', 'begin']]);
  await run(page, 'set transaction isolation level serializable');
  await run(page, 'delete from txn', 'failed', 'Control+Shift+E');
  await run(page, 'table txn', 'done', 'Control+Shift+E');
  await run(page, 'insert into txn select 1');
  await bar(page).getByText('Transaction open').waitFor();
  assert.deepEqual(await sql('table txn'), []);
  await button(page, 'Commit').click();
  await eventually(() => sql('table txn'), [[1]]);
  await page.locator('[data-state=done]').waitFor();

  await runAll(page, 'begin; select pg_sleep(600)', 'running');
  await page.keyboard.press('Escape');
  await bar(page).getByText('Transaction failed').waitFor();
  assert.equal(await button(page, 'Commit').count(), 0);
  await runAll(page, 'abort; copy txn from stdin', 'failed');
  await runAll(page, 'begin; delete from txn');
  assert.equal(await pidOf(page), pid);
  await button(page, 'Close tab').click();
  await button(page, 'Close the tab').click();
  await eventually(() => activity(pid), []);
  assert.deepEqual(await sql('table txn'), [[1]]);
});

editorTest('a lost session runs nothing until the user goes on', 'create sequence runs', async (page) => {
  await run(page, 'begin');
  await sql(`select pg_terminate_backend(${await pidOf(page)})`);
  await loss(page, /administrator command.*transaction was not committed/);
  await write(page, "select nextval('runs')");
  for (const keys of ['Control+Enter', 'Control+Shift+Enter']) await page.keyboard.press(keys);
  assert.ok(await button(page, 'Run').isDisabled());
  await goOn(page, /lost its session/);
  await page.keyboard.press('Control+Enter');
  await eventually(() => gridRow(page, 1), ['1']);

  await run(page, 'select pg_sleep(600)', 'running');
  const pid = await pidOf(page);
  await page.reload();
  await goOn(page, /reloaded.*A statement was running/);
  await eventually(() => activity(pid), []);
  await run(page, "set names 'latin1'", 'failed');
  await goOn(page, /client_encoding/);
});

editorTest('a session does not run with another search path than the tab shows', 'select', async (page) => {
  await eventually(() => identity(page), ['postgres', '"$user", public']);
  await sql('alter role postgres set search_path = public');
  try {
    await run(page, 'select', 'failed');
    assert.deepEqual(await identity(page), ['postgres', 'public']);
    await run(page, 'select');
  } finally {
    await sql('alter role postgres reset search_path');
  }
  await button(page, 'New tab').click();
  await run(page, 'select');
  await withSetting('search_path', 'other', () => run(page, 'show search_path'));
  await eventually(() => gridRow(page, 1), ['"$user", public']);
});

test('a session ends with its idle limit, its database, its token and its window', async () => {
  await sql('create database elsewhere');
  await sql(`create role sleeper login password 'pw'; alter role sleeper set idle_session_timeout = '2h';
             alter role sleeper in database postgres set idle_in_transaction_session_timeout = 500`);
  const sessions = () =>
    sql("select 1 from pg_stat_activity where usename = 'sleeper' and application_name = 'console'");
  const page = await newPage();
  const urls = new Set<string>();
  page.on('websocket', (socket) => urls.add(socket.url()));
  await page.goto(`http://${OTHER_HOST}:${PORT}`); // Nobody is trusted under this name, so the token is checked.
  await signIn(page, 'sleeper', 'pw');
  await runAll(page, 'begin; show idle_session_timeout');
  await eventually(() => gridRow(page, 1), ['1h']);
  await goOn(page, /idle-in-transaction timeout/);

  await run(page, 'select');
  await page.getByLabel('Database').selectOption('elsewhere');
  await goOn(page, /left the database postgres/);
  await runAll(page, 'begin; show idle_in_transaction_session_timeout');
  await eventually(() => gridRow(page, 1), ['10min']);
  const logout = new Promise<Route>((resolve) => void page.route('**/logout?*', resolve));
  await button(page, 'Sign out').click();
  await button(page.locator('dialog'), 'Sign out').click();
  await eventually(sessions, []);
  await signIn(page, 'sleeper', 'pw'); // The form is usable before a slow server has revoked the old token.
  await goOn(page, /signed out/);
  await (await logout).continue();

  await run(page, 'select');
  await sql("select rustdb_revoke_token(id) from rustdb_tokens where role = 'sleeper'");
  await loss(page, /login has expired/);
  await eventually(sessions, []);
  await page.reload();
  await signIn(page, 'sleeper', 'pw');
  await goOn(page, /lost its session/);
  await run(page, 'select pg_sleep(600)', 'running');
  await eventually(sessions, [[1]]);
  await page.close();
  await eventually(sessions, []);
  assert.deepEqual([...urls], [`ws://${OTHER_HOST}:${PORT}/v2`]);
});
