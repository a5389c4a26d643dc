// The schema browser, row editing, the import and the choice of a database.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import type { Page } from 'playwright-core';
import { ident, literal } from '../src/lib/sql';
import { button, consoleTest, eventually, gridRow, ODD, PORT, sql } from './browser';

const odd = ident(ODD.text);
const ODD_TABLE = `
  create table ${odd} (id bigint primary key default 7, ${odd} text, tags int[], twice bigint generated always as (id * 2) stored);
  insert into ${odd} values (9007199254740992, 'other', null), (9007199254740993, ${literal(ODD.text)}, '{1,2}');
  comment on table ${odd} is '<img src=y>'`;

async function save(page: Page): Promise<void> {
  await button(page, 'Save').click();
  await page.locator('dialog').waitFor({ state: 'detached' });
}

consoleTest('rows of a table with odd names are edited, added and deleted', 'Tables', ODD_TABLE, async (page) => {
  const stored = () => sql(`select id::text, ${odd}, tags::text from ${odd} t order by t.id`);
  const field = page.locator('dialog textarea').nth(1);
  await page.getByLabel('Relations').getByText(ODD.shown).click();
  await eventually(() => gridRow(page, 2), ['9007199254740993', ODD.shown, '{1,2}', '18014398509481986']);

  await page.getByRole('gridcell', { name: '{1,2}' }).click();
  await button(page, 'Edit row').click();
  assert.equal(await field.inputValue(), ODD.text);
  assert.equal(await page.locator('dialog :focus').getAttribute('aria-label'), 'tags');
  await field.fill(`${ODD.text}!`);
  await save(page);
  await button(page, 'Add row').click();
  await field.fill('new');
  await save(page);
  await eventually(() => gridRow(page, 1), ['7', 'new', 'NULL', '14']);
  await page.getByRole('gridcell', { name: 'other' }).click();
  await button(page, 'Delete row').click();
  await button(page, 'Delete').click();
  await eventually(stored, [
    ['7', 'new', null],
    ['9007199254740993', `${ODD.text}!`, '{1,2}'],
  ]);

  await page.getByRole('gridcell', { name: 'new' }).click();
  await button(page, 'Edit row').click();
  await sql(`update ${odd} set ${odd} = 'theirs' where id = 7`);
  await field.fill('mine');
  await field.press('Enter');
  await page.getByText('changed or deleted meanwhile').waitFor();
  await page.keyboard.press('Escape');
  await page.getByLabel('Condition').fill('id < 8 -- small');
  await page.keyboard.press('Enter');
  await eventually(() => page.getByRole('gridcell').allTextContents(), ['7', 'theirs', 'NULL', '14']);

  await button(page, 'Structure').click();
  await page.getByLabel('Indexes').getByText('CREATE UNIQUE INDEX').waitFor();
  await page.getByLabel('Columns').getByText(ODD.shown).waitFor();
});

async function chooseFile(page: Page, name: string, buffer: Buffer): Promise<void> {
  await page.locator('[type=file]').setInputFiles({ name, mimeType: 'text/csv', buffer });
  await page.getByLabel('Preview').waitFor();
}

consoleTest('a CSV file is imported into a new and into an existing table', 'Import', '', async (page) => {
  const latin = 'Zip;Größe;Day;<img src=x>\r\n01234;1.50;2024-02-29;"ä;""b""\nc"\r\n99999;"";;\r\n\r\n';
  await chooseFile(page, 'My Places.csv', Buffer.from(latin, 'latin1'));
  await page.getByLabel('Preview').getByText('WIN1252').waitFor();
  await button(page, 'Import').click();
  await page.getByText('2 rows imported').waitFor();
  const rows = () => sql('select zip, größe::text, pg_typeof(größe), day + 1, img_src_x from my_places order by 1');
  assert.deepEqual(await rows(), [
    ['01234', '1.50', 'numeric', '2024-03-01', 'ä;"b"\nc'],
    ['99999', null, 'numeric', null, null],
  ]);

  await button(page, 'Choose another file').click();
  await chooseFile(page, 'my_places.tsv', Buffer.from('\ufeffDay\tZIP\n2000-01-01\t😀', 'utf16le'));
  await page.getByRole('alert').getByText('exists already').waitFor();
  await button(page, 'Existing table').click();
  await button(page, 'Import').click();
  await page.getByText('1 row imported').waitFor();
  assert.deepEqual((await rows())[2], ['😀', null, 'numeric', '2000-01-02', null]);

  await button(page, 'Choose another file').click();
  await chooseFile(page, 'broken.csv', Buffer.from('a,b\n1,2\n3,4,5\n'));
  assert.match(await page.getByRole('alert').innerText(), /line 3 has 3 fields/);
  assert.ok(await button(page, 'Import').isDisabled());
  await button(page, 'Choose another file').click();
});

const READINGS = `
  create table readings (day date, n int) partition by range (day);
  create table readings_old partition of readings for values from (minvalue) to ('2025-01-01');
  create table readings_new partition of readings default`;

consoleTest('a file is imported into a partitioned table', 'Import', READINGS, async (page) => {
  await page.reload();
  await chooseFile(page, 'readings.csv', Buffer.from('day,n\n2024-12-31,1\n2025-01-01,2\n'));
  await page.getByRole('alert').getByText('exists already').waitFor();
  await button(page, 'Existing table').click();
  await button(page, 'Import').click();
  await page.getByText('2 rows imported').waitFor();
  assert.deepEqual(await sql('select o.n, n.n from readings_old o, readings_new n'), [[1, 2]]);
  await button(page, 'Choose another file').click();
  await sql('drop table readings');
});

consoleTest('the import asks about a title of two cells', 'Import', '', async (page) => {
  await chooseFile(page, 'sales.csv', Buffer.from('Sales report; Q1 2024;\nProduct;Price;Qty\nbolt;4;5\n'));
  await page.getByRole('alert').getByText('--skip 1').waitFor();
  await page.getByLabel('Skip').fill('1');
  await eventually(() => page.getByRole('cell').allTextContents(), ['bolt', '4', '5']);
  await button(page, 'Choose another file').click();
});

consoleTest('the import asks where the command asks, and loads what the command loads', 'Import', '', async (page) => {
  const file = 'Shops\n\nshop;lat;price;n\n;deg;EUR;\nNorth;52.520;12,50;1\n<img src=x>;48.137;8,90;2\n';
  await chooseFile(page, 'shops.csv', Buffer.from(file));
  assert.match(await page.getByRole('alert').innerText(), /"52\.520"[^]*--decimal point/);
  await page.getByLabel('Decimal').selectOption('point');
  await page.getByLabel('Type of n').selectOption('uuid');
  await page.getByLabel('Type of n').selectOption('integer');
  await page.getByLabel('Preview').getByText('1 row of units').waitFor();
  const cells = ['North', '52.520', '12,50', '1', '<img src=x>', '48.137', '8,90', '2'];
  await eventually(() => page.getByRole('cell').allTextContents(), cells);
  await button(page, 'Import').click();
  await page.getByText('2 rows imported').waitFor();

  const options = ['--table', 'by_command', '--decimal', 'point', '--type', 'n=integer', '-q'];
  const server = ['-h', '127.0.0.1', '-p', PORT, '-U', 'postgres', '-d', 'postgres'];
  execFileSync(process.env.RUSTDB_PROGRAM ?? '', ['import', '-', ...options, ...server], { input: file });
  const contents = (table: string) => sql(`select t::text, pg_typeof(lat), pg_typeof(n) from ${table} t`);
  assert.deepEqual(await contents('shops'), await contents('by_command'));
  await button(page, 'Open the table').click();
  await eventually(() => gridRow(page, 1), cells.slice(0, 4));
});

consoleTest('the keyboard reaches pages and databases', 'Tables', 'create database "a&b=<c>"', async (page) => {
  await page.getByLabel('Database').focus();
  await page.getByLabel('Database').selectOption('a&b=<c>');
  await page.getByText('This database has no tables yet').waitFor();
  await page.keyboard.press('Alt+3');
  await page.getByRole('heading', { name: 'Import' }).waitFor();
  await page.keyboard.press('Control+k');
  await page.getByLabel('Page, table or database').fill('postgres');
  await page.keyboard.press('Enter');
  await eventually(() => page.title(), 'Import · postgres · RustDB');
});

consoleTest('the navigation fits a laptop, and pages keep their digits', 'Tables', '', async (page) => {
  for (const height of [660, 800]) {
    await page.setViewportSize({ width: 1280, height });
    await eventually(() => page.getByRole('navigation').evaluate((nav) => nav.scrollHeight - nav.clientHeight), 0);
  }
  const paths = ['editor', 'schema', 'import', 'overview', 'statements', 'indexes', 'sessions', 'roles', 'audit'];
  for (const [i, path] of paths.entries()) {
    await page.keyboard.press(`Alt+${i + 1}`);
    await page.waitForURL(`**/#/${path}`);
  }
});

const PLANTED = `
  create table planted (id int);
  create function quote_ident(name) returns text language plpgsql as $$begin raise 'planted'; end$$`;

consoleTest('a function on the search path does not replace a built-in one', 'Tables', PLANTED, async (page) => {
  await page.reload();
  await page.getByLabel('Relations').getByText('planted', { exact: true }).waitFor();
  await sql('drop table planted; drop function public.quote_ident(name)');
});

const PATHS = `
  create schema paths; create extension ltree schema paths;
  create table tree (path paths.ltree primary key); insert into tree values ('a.b'), ('a.c')`;

consoleTest('a row is found by a key whose type is of an extension', 'Tables', PATHS, async (page) => {
  await page.reload();
  await page.getByLabel('Relations').getByText('tree', { exact: true }).click();
  await page.getByRole('gridcell', { name: 'a.b' }).click();
  await button(page, 'Delete row').click();
  await button(page, 'Delete').click();
  await eventually(() => sql('select path::text from tree'), [['a.c']]);
  await sql('drop schema paths cascade; drop table tree');
});
