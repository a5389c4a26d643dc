// The pages about changes, backups and keys.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import type { Page } from 'playwright-core';
import { EventReader, LiveRows } from '../src/api/events';
import { ident, literal } from '../src/lib/sql';
import { button, consoleTest, eventually, gridRow, ODD, PORT, screenshot, sql } from './browser';
import { openTable } from './table_page';
import { test } from './tap';

const FOLDER = process.env.RUSTDB_FOLDER ?? '';

async function confirm(page: Page, verb: string): Promise<void> {
  await button(page.locator('dialog'), verb).click();
  await page.locator('dialog').waitFor({ state: 'detached' });
}

async function configure(name: string, value: string): Promise<void> {
  await sql(`alter system set ${name} = ${literal(value)}`);
  await sql('select pg_reload_conf()');
}

test('events are read from pieces of any size, and fold into rows', () => {
  const [big, odd] = ['{"n":9007199254740993}', JSON.stringify({ '}",:': ODD.text })];
  const stream =
    `event: snapshot\nid: 1\ndata: {"lsn":"0/1","rows":[${big},${big},${odd}]}\n\n: idle\n\n` +
    `event: position\ndata: {"lsn":"0/2"}\n\nevent: delta\ndata: {"lsn":"0/3","add":[${odd}],"remove":[${big}]}\n\n`;
  for (const size of [1, 7, stream.length]) {
    const live = new LiveRows();
    const reader = new EventReader((name, data) => live.take(name, data));
    for (let at = 0; at < stream.length; at += size) reader.push(stream.slice(at, at + size));
    assert.deepEqual([live.rows(), live.lsn, live.deltas], [[big, odd, odd], '0/3', 1]);
  }
});

consoleTest(
  "a table's history is kept, shown and undone",
  'Tables',
  `create table accounts (id bigint primary key, ${ident(ODD.text)} text, balance int)`,
  async (page) => {
    await page.reload();
    await page.getByLabel('Relations').getByText('accounts').click();
    await button(page.getByLabel('View', { exact: true }), 'History').click();
    await button(page, 'Keep history').click();
    await confirm(page, 'Keep');
    await page.getByText('Changes are kept for 7 days').waitFor();
    await sql(`insert into accounts values (9007199254740993, ${literal(ODD.text)}, 10), (2, 'b', 20)`);
    await sql('update accounts set balance = 0 where id > 2');
    await button(page, 'Reload').click();
    const card = (op: string) => page.locator('.card', { has: page.getByText(op, { exact: true }) }).first();
    await eventually(() => card('update').locator('del, code').allTextContents(), ['9007199254740993', '10', '0']);

    await button(card('insert'), 'Undo').click();
    await page.getByText('Later transactions have changed 1 row again').waitFor();
    await button(page.locator('dialog'), 'Undo').click();
    await page.locator('dialog').getByText('55000').waitFor();
    await page.keyboard.press('Escape');
    await button(card('update'), 'Undo').click();
    await page.getByText('A new transaction reverses 1 change').waitFor();
    await confirm(page, 'Undo');
    assert.deepEqual(await sql('select sum(balance)::int from accounts'), [[30]]);
    await eventually(() => card('update').locator('del').allTextContents(), ['0']);
  },
);

const IMPORTED = `create table imported as select repeat('x', 200) || 'old' as body, 1 as n`;

consoleTest('a table without a key is offered one, so that an undo works', 'Tables', IMPORTED, async (page) => {
  await openTable(page, 'imported');
  await button(page.getByLabel('View', { exact: true }), 'History').click();
  await button(page, 'Keep history').click();
  await page.getByText('This table has no primary key.').waitFor();
  await page.getByLabel('Primary key').selectOption({ index: 1 });
  await screenshot(page, 'keep-history');
  await confirm(page, 'Keep');
  await sql(`update imported set body = repeat('x', 200) || 'new'`);
  await button(page, 'Reload').click();
  const context = 'x'.repeat(16);
  await eventually(
    () => page.locator('.card').first().locator('del, code').allTextContents(),
    [`…${context}old"`, `…${context}new"`, '1'],
  );
  await button(page, 'Undo').first().click();
  await confirm(page, 'Undo');
  assert.deepEqual(await sql('select right(body, 3) from imported'), [['old']]);

  await sql('create table remark (id bigint references imported on delete cascade); insert into remark values (1)');
  await sql('delete from imported');
  await button(page, 'Reload').click();
  await button(page.locator('.card', { has: page.getByText('delete', { exact: true }) }), 'Undo').click();
  await page.getByText(/write to (public\.)?remark, without a history/).waitFor();
  await page.keyboard.press('Escape');
  await sql('drop table remark, imported');
});

consoleTest(
  'a live result follows commits, and ends with its page',
  'Live results',
  'create table scores (n bigint primary key, name text)',
  async (page) => {
    const subscriptions = () =>
      sql(
        `select count(*) from pg_stat_activity where query like 'select n, name from scores%' and pid <> pg_backend_pid()`,
      );
    await page.getByLabel('SQL', { exact: true }).fill('select n, name from scores;');
    await page.keyboard.press('Control+Enter');
    await page.getByRole('columnheader', { name: 'bigint' }).waitFor();
    await sql(`insert into scores values (9007199254740993, ${literal(ODD.text)}), (10, null), (9, 'a')`);
    await eventually(() => gridRow(page, 3), ['9007199254740993', ODD.shown]);
    await sql("update scores set name = 'b' where n = 9; delete from scores where n = 10");
    await eventually(() => gridRow(page, 1), ['9', 'b']);
    await page.getByText('Live · 2 rows').waitFor();
    assert.deepEqual(await subscriptions(), [[1]]);
    await page.getByRole('navigation').getByLabel('Backups').click();
    await eventually(subscriptions, [[0]]);

    await page.getByRole('navigation').getByLabel('Live results').click();
    await button(page, 'Follow').click();
    await page.getByText('Live · 2 rows').waitFor();
    await sql('drop table scores');
    await page.getByRole('alert').getByText('42P01').waitFor();
  },
);

consoleTest(
  'projections are rebuilt and slots are dropped',
  'Projections and slots',
  'create table sales (n int primary key)',
  async (page) => {
    const view = ident(`${ODD.text} view`);
    await sql(`create materialized view ${view} with (incremental) as select n, 6 / n as share from sales`);
    await sql("select pg_create_logical_replication_slot('warehouse', 'pgoutput')");
    const projection = page.getByLabel('Projections', { exact: true }).getByRole('row', { name: ODD.shown });
    await sql('insert into sales values (0)');
    await projection.getByText('division by zero').waitFor();
    await sql('update sales set n = 2');
    await button(projection, 'Rebuild').click();
    await confirm(page, 'Rebuild');
    assert.deepEqual(await sql(`select share from ${view}`), [[3]]);
    await page.getByLabel('Event store').getByText('<img src=x').waitFor();
    await page.getByLabel('Event store').getByText('warehouse').waitFor();
    await button(page.getByLabel('Replication slots').getByRole('row', { name: 'warehouse' }), 'Drop slot').click();
    await confirm(page, 'Drop');
    assert.deepEqual(await sql('select count(*) from pg_replication_slots'), [[0]]);
  },
);

consoleTest('backups and the archive are listed', 'Backups', '', async (page) => {
  await page.getByText('The archive is off').waitFor();
  await button(page, 'Take a backup').click();
  const [, ...words] = (await page.locator('dialog pre').innerText()).split(' ');
  assert.ok(words.includes(PORT));
  await page.keyboard.press('Escape');
  await configure('archive_directory', `${FOLDER}/archive`);
  execFileSync(process.env.RUSTDB_PROGRAM ?? '', [...words, '--quiet', '--label', ODD.text], { cwd: FOLDER });
  await page.getByLabel('Base backups').getByRole('row', { name: ODD.shown }).getByText('done').waitFor();
  await button(page, 'Archive now').click();
  await page.getByLabel('Archive of the log').locator('dd code').waitFor();
  await page.getByText('No backups are scheduled').waitFor();
  await configure('backup_directory', `${FOLDER}/scheduled`);
  await configure('backup_schedule', '0 0 29 2 *');
  await page.getByLabel('Schedule', { exact: true }).getByText('1, with').waitFor();
  await page.getByLabel('What can be restored').getByText('ok', { exact: true }).waitFor();
  await configure('backup_schedule', '');
  await configure('archive_directory', '');
});

consoleTest(
  'the directory is encrypted, and named keys are managed',
  'Encryption',
  'create role clerk',
  async (page) => {
    const dialog = page.locator('dialog');
    await button(page, 'Encrypt').click();
    await button(dialog, 'Encrypt').click();
    await dialog.getByText('55000').waitFor();
    writeFileSync(`${FOLDER}/master.key`, `${'5a'.repeat(32)}\n`, { mode: 0o600 });
    await configure('encryption_key_file', `${FOLDER}/master.key`);
    await dialog.getByLabel('Cipher').selectOption('chacha20-poly1305');
    await confirm(page, 'Encrypt');
    await page.getByLabel('Data directory').getByText('chacha20-poly1305').waitFor();

    const name = `<img src=x> "o'd"`;
    const row = page.getByLabel('Named keys').getByRole('row', { name });
    await button(page, 'New key').click();
    await dialog.getByLabel('Name').fill(name);
    await confirm(page, 'Create');
    await button(row, 'Grant key').click();
    await dialog.getByLabel('clerk').check();
    await dialog.getByLabel('postgres').uncheck();
    await confirm(page, 'Save');
    await button(row, 'Rotate key').click();
    await confirm(page, 'Rotate');
    assert.deepEqual(await sql('select version, roles from rustdb_keys'), [[2, ['clerk']]]);
    await button(row, 'Destroy key').click();
    await dialog.getByLabel('Type its name').fill('another');
    await button(dialog, 'Destroy').click();
    await dialog.getByText('That is not the name').waitFor();
    await dialog.getByLabel('Type its name').fill(name);
    await confirm(page, 'Destroy');
    await row.waitFor({ state: 'detached' });
  },
);
