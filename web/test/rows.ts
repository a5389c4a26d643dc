// Editing rows, following foreign keys, and viewing a table as another role.
import assert from 'node:assert/strict';
import type { Locator } from 'playwright-core';
import { ident, literal } from '../src/lib/sql';
import { applyTyping, indentJson } from '../src/schema/rows/text_edits';
import { button, consoleTest, eventually, newPage, ODD, ORIGIN, screenshot, signIn, sql, whileLocked } from './browser';
import { cell, cells, field, input, openTable, submit } from './table_page';
import { test } from './tap';

const odd = ident(ODD.text);

async function retype(target: Locator, text: string): Promise<void> {
  await target.press('Control+a');
  await target.pressSequentially(text);
}

test('typing keeps the line ends that it does not touch', () => {
  const cases = [
    ['a\r\nb', 'a\nb\n|', 'a\r\nb\r\n'],
    ['a\r\nb\nc\rd', 'a\nbx|\nc\nd', 'a\r\nbx\nc\rd'],
    ['a\r\n\nb', 'a|\nb', 'a\nb'],
    ['a\r\n\nb', 'a\n|b', 'a\r\nb'],
    ['a\rx\nb', 'a\n|\nb', 'a\r\n\nb'],
    ['😀\r\n', '😁|\n', '😁\r\n'],
    ['a\r\nb', '|', ''],
  ] as const;
  for (const [stored, typed, expected] of cases) {
    assert.equal(applyTyping(stored, stored, typed.replace('|', ''), typed.indexOf('|')), expected);
  }
  assert.equal(indentJson('{"a":[1.10, {}],"a":" \\",["}'), '{\n  "a": [\n    1.10,\n    {}\n  ],\n  "a": " \\",["\n}');
});

const TYPED = `
  create type feeling as enum ('calm', ${literal(ODD.text)}, 'glad'); create domain humour as feeling;
  create table typed (id humour primary key, done bool, mood humour, at timestamptz, doc json, body text, blank text,
    absent text, usual text default 'usual', exact numeric, theirs float8, day date, local timestamp, loud text generated always as (upper(usual)) stored);
  insert into typed values ('calm', null, 'calm', '2024-02-29 01:02:03.456789+00', '[9007199254740993]', E'one\\r\\ntwo', null,
    'present', 'unusual', 0.12345678901234567890120, 1)`;

consoleTest('a row is edited with inputs by type, and only the edits are written', 'Tables', TYPED, async (page) => {
  await openTable(page, 'typed');
  await cell(page, 'NULL').click();
  await button(page, 'Edit row').click();
  await input(page, 'done').press('t');
  await input(page, 'mood').press('ArrowDown');
  assert.equal(await button(page, 'Calendar').count(), 3);
  await field(page, 'at').locator('[type=date]').fill('2025-03-04');
  await input(page, 'doc').press('Control+End');
  await page.keyboard.press('Backspace');
  await page.getByText('not valid JSON').waitFor();
  await page.keyboard.type(',1.0]');
  await button(page, 'Indent').click();
  await input(page, 'body').press('Control+End');
  await page.keyboard.press('Shift+Enter');
  await page.keyboard.type('three');
  await page.keyboard.press('Control+Home');
  await page.keyboard.type('1. ');
  await button(field(page, 'blank'), 'NULL').click();
  await button(field(page, 'absent'), 'NULL').click();
  await button(field(page, 'usual'), 'DEFAULT').click();
  assert.ok(await input(page, 'loud').isDisabled());
  assert.equal(await page.locator('img').count(), 0);
  await sql('update typed set theirs = 2');
  await submit(page);
  assert.deepEqual(await sql(`select done, mood, at at time zone 'UTC', doc::text, body from typed`), [
    [true, ODD.text, '2025-03-04T01:02:03.456789', '[\n  9007199254740993,\n  1.0\n]', '1. one\r\ntwo\r\nthree'],
  ]);
  assert.deepEqual(await sql('select blank, absent, loud, exact::text, theirs from typed'), [
    ['', null, 'USUAL', '0.12345678901234567890120', 2],
  ]);
  await sql('drop table typed; drop type feeling cascade');
});

const KEYLESS = `
  create table log (part int, line text) partition by list (part);
  create table log_1 partition of log for values in (1); create table log_2 partition of log default;
  insert into log values (1, 'same'), (1, 'same'), (2, 'same');
  create table elder (id int primary key); create table heir () inherits (elder);
  insert into elder values (1); insert into heir values (1)`;

consoleTest('one of several equal rows is changed where no key tells them apart', 'Tables', KEYLESS, async (page) => {
  const stored = async () => (await sql('select part || line from log order by 1')).flat();
  await openTable(page, 'log');
  await cell(page, '1').dblclick();
  await retype(input(page, 'part'), '3');
  await submit(page);
  assert.deepEqual(await stored(), ['1same', '2same', '3same']);

  await cell(page, '3').click();
  await button(page, 'Delete row').click();
  await sql(`truncate log; insert into log values (4, 'new'), (5, 'new')`);
  await button(page, 'Delete').click();
  await page.getByText('changed or deleted meanwhile').waitFor();
  assert.deepEqual(await stored(), ['4new', '5new']);

  await openTable(page, 'elder');
  await cell(page, '1').click();
  await button(page, 'Delete row').click();
  await submit(page, 'Delete');
  assert.deepEqual(await sql('select id from elder'), [[1]]);
  await sql('drop table log, elder, heir');
});

const AWAITED = `create table awaited (id int primary key, name text); insert into awaited values (1, 'pen')`;

consoleTest('a dialog that waits names the blocker, and closing it cancels', 'Tables', AWAITED, async (page) => {
  const dialog = page.locator('dialog');
  const waiting = () => sql('select count(*) from pg_locks where not granted');
  const giveUp = async (pid: number, verb: string, close: () => Promise<unknown>) => {
    await button(dialog, verb).click();
    await dialog.getByText(`Waiting for a lock of session ${pid} (postgres`).waitFor();
    await screenshot(page, `waiting-${verb}`);
    await close();
    await dialog.waitFor({ state: 'detached' });
    await eventually(waiting, [[0]]);
  };
  await whileLocked('select from awaited for update', async (pid) => {
    await openTable(page, 'awaited');
    await cell(page, 'pen').dblclick();
    await retype(input(page, 'name'), 'given up');
    await giveUp(pid, 'Save', () => page.keyboard.press('Escape'));
    await cell(page, 'pen').click();
    await button(page, 'Delete row').click();
    await giveUp(pid, 'Delete', () => button(dialog.locator('footer'), 'Close').click());
    await button(page, 'Delete row').click();
    await giveUp(pid, 'Delete', () => page.goto(`${ORIGIN}/#/`));
  });
  assert.deepEqual(await sql('select name from awaited for update'), [['pen']]);
  await sql('drop table awaited');
});

const LINKED = `
  create table shelf (${odd} text, n int, primary key (n, ${odd}));
  create table book (id int primary key, n int, room text, foreign key (n, room) references shelf) partition by hash (id);
  create table book_0 partition of book for values with (modulus 1, remainder 0);
  insert into shelf values (${literal(ODD.text)}, 1), (${literal(ODD.text)}, 2), ('', 1);
  insert into book values (10, 1, ${literal(ODD.text)}), (11, 1, ${literal(ODD.text)}), (12, 1, ''), (13, null, '')`;

consoleTest('links follow a composite foreign key in both directions', 'Tables', LINKED, async (page) => {
  const link = page.getByLabel('Related rows').getByRole('link');
  await openTable(page, 'book_0');
  await cell(page, '12').click();
  await link.click();
  await eventually(cells(page), ['', '1']);
  await page.goBack();
  await cell(page, '10').click();
  await link.click();
  await eventually(cells(page), [ODD.shown, '1']);
  assert.equal(await page.locator('img').count(), 0);
  await link.click();
  await eventually(cells(page), ['10', '1', ODD.shown, '11', '1', ODD.shown]);
  await page.getByTitle('Show all rows').click();
  await cell(page, '13').click();
  await page.getByLabel('Related rows').getByText('shelf').waitFor();
  assert.equal(await link.count(), 0);
  await sql('drop table book, shelf');
});

const TENANT = `<img src=x>"'`;
const GUARDED = `
  create role ${ident(TENANT)}; create role unrelated; create role unsettable;
  create user support in role ${ident(TENANT)}; grant unsettable to support with set false;
  create function subject() returns text language sql as $$select current_setting('request.jwt.claims', true)::json->>'sub'$$;
  create table invoice (id int primary key, tenant text, margin int);
  insert into invoice values (1, 'a', 10), (2, 'o''b', 20);
  alter table invoice enable row level security; create policy ${odd} on invoice using (tenant = subject());
  grant select (id, tenant) on invoice to ${ident(TENANT)}`;

consoleTest('a table is viewed as another role, and other requests are not', 'Tables', GUARDED, async (page) => {
  await openTable(page, 'invoice');
  await button(page, 'View as').click();
  await page.locator('dialog select').selectOption(TENANT);
  await retype(input(page, 'Value of request.jwt.claims'), `{"sub": "o'b"}`);
  await page.keyboard.press('Enter');
  await eventually(cells(page), ['2', "o'b"]);
  await page.getByText(`apply: ${ODD.shown}. Columns that this role may not read: margin.`).waitFor();
  assert.equal(await button(page, 'Add row').or(button(page, 'Edit row')).or(page.locator('img')).count(), 0);

  await button(page, 'View as').click();
  await page.locator('dialog select').selectOption('unrelated');
  await submit(page, 'View');
  await page.getByRole('alert').getByText('permission denied').waitFor();
  await button(page, 'Stop').click();
  await retype(page.getByLabel('Condition'), `id = 1 and user = 'postgres' and subject() is null`);
  await page.keyboard.press('Enter');
  await eventually(cells(page), ['1', 'a', '10']);
  await retype(page.getByLabel('Condition'), `id = 2 and current_setting('transaction_read_only')::bool`);
  await page.keyboard.press('Enter');
  await eventually(cells(page), ['2', "o'b", '20']);
  assert.deepEqual(await sql(`select query from pg_stat_statements where query ~ '^set local role unrelated'`), []);

  const other = await newPage();
  await other.goto(`${ORIGIN}/#/schema/public/invoice`);
  await signIn(other, 'support');
  await button(other, 'View as').click();
  await eventually(() => other.locator('dialog option').allTextContents(), [TENANT, 'support']);
  await other.close();
  await sql(`drop table invoice; drop function subject; drop role support, unrelated, unsettable, ${ident(TENANT)}`);
});
