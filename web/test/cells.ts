// Editing in the grid, choosing a foreign key's row, copying and exporting.
import assert from 'node:assert/strict';
import { ident, literal } from '../src/lib/sql';
import {
  button,
  consoleTest,
  eventually,
  expectCopy,
  gridRow,
  newPage,
  ODD,
  ORIGIN,
  screenshot,
  signIn,
  sql,
} from './browser';
import { cell, cellAt, cells, exported, field, input, openTable, submit } from './table_page';

const odd = ident(ODD.text);

const STOCK = `
  create table stock (id int generated always as identity, code char(3), ${odd} text, n int check (n >= 0),
    twice int generated always as (n * 2) stored, primary key (code, id));
  insert into stock (code, ${odd}, n) values ('a', 'pen', 1), ('a', null, 2)`;

consoleTest('a cell is edited at its place, by mouse or keyboard', 'Tables', STOCK, async (page) => {
  const { keyboard } = page;
  const editor = page.getByRole('dialog', { name: 'Edit cell' });
  await openTable(page, 'stock');
  await cell(page, 'pen').dblclick();
  const [at, over] = [await cellAt(page, 1, 3).boundingBox(), await editor.boundingBox()];
  assert.deepEqual([over?.x, over?.y], [at?.x, at?.y]);
  assert.equal(await editor.locator('textarea').count(), 1);
  await keyboard.insertText(ODD.text);
  await screenshot(page, 'cell');
  await sql('update stock set n = 5 where id = 1');
  await keyboard.press('Enter');
  await eventually(() => gridRow(page, 1), ['1', 'a', `pen${ODD.shown}`, '5', '10']);

  for (const key of ['ArrowDown', 'ArrowRight', 'Enter', 'Control+a', '-', '1', 'Enter']) await keyboard.press(key);
  await editor.getByText('violates check constraint').waitFor();
  await screenshot(page, 'cell-error');
  await button(editor, 'NULL').click();
  await submit(page);
  await eventually(() => gridRow(page, 2), ['2', 'a', 'NULL', 'NULL', 'NULL']);

  await cellAt(page, 2, 3).dblclick();
  await keyboard.type('dropped');
  await keyboard.press('Escape');
  await cellAt(page, 1, 4).dblclick();
  await keyboard.type('0');
  await sql('update stock set n = 6 where id = 1');
  await keyboard.press('Enter');
  await editor.getByText('changed or deleted meanwhile').waitFor();
  await keyboard.press('Escape');

  for (const generated of [1, 5]) {
    await cellAt(page, 1, generated).dblclick();
    await page.locator('dialog pre').waitFor();
    await keyboard.press('Escape');
  }
  assert.deepEqual(await sql(`select ${odd}, n from stock order by id`), [
    [`pen${ODD.text}`, 6],
    [null, null],
  ]);
  await sql('drop table stock');
});

const TICKETS = `
  create table ticket (is_open bool, note text) partition by list (is_open);
  create table ticket_open partition of ticket for values in (true); create table ticket_rest partition of ticket default;
  insert into ticket values (true, null), (false, null)`;

consoleTest(
  'a cell moves its row to another partition, and a click beside it loses no edit',
  'Tables',
  TICKETS,
  async (page) => {
    const editor = page.getByRole('dialog', { name: 'Edit cell' });
    await openTable(page, 'ticket');
    await cellAt(page, 1, 2).dblclick();
    await editor.waitFor();
    await page.mouse.click(1000, 700);
    await editor.waitFor({ state: 'detached' });

    await cell(page, 'true').dblclick();
    await page.keyboard.press('f');
    await page.mouse.click(1000, 700);
    await input(page, 'is_open').press('Enter');
    await eventually(cells(page), ['false', 'NULL', 'false', 'NULL']);
    assert.deepEqual(await sql('select count(*) from ticket_rest'), [[2]]);
    await sql('drop table ticket');
  },
);

const WAGES = `
  create user payroll; create table wage (id int primary key, amount int, note text);
  insert into wage values (1, 10, 'fixed'), (2, 20, 'open');
  grant select, delete, update (note) on wage to payroll; alter table wage enable row level security;
  create policy seen on wage for select using (true); create policy changed on wage for update using (id = 2)`;

consoleTest('a write that a privilege or a policy prevents says so', 'Tables', WAGES, async () => {
  const page = await newPage();
  const refused = async (verb: string, message: string) => {
    await button(page.locator('dialog'), verb).click();
    await page.locator('dialog').getByText(message).waitFor();
    await page.keyboard.press('Escape');
  };
  const edit = async (value: string) => {
    await cell(page, value).dblclick();
    await page.keyboard.type('0');
  };
  await page.goto(`${ORIGIN}/#/schema/public/wage`);
  await signIn(page, 'payroll');
  await cell(page, '20').dblclick();
  await page.locator('dialog pre').waitFor();
  await page.keyboard.press('Escape');
  await edit('fixed');
  await refused('Save', 'a policy or a trigger protects it');
  await button(page, 'Delete row').click();
  await refused('Delete', 'a policy or a trigger protects it');
  await edit('open');
  await submit(page);
  await eventually(cells(page), ['1', '10', 'fixed', '2', '20', 'open0']);
  await page.close();
  await sql('drop table wage; drop role payroll');
});

const ROOMS = `
  create table room (house text, n int, ${odd} text, unique (n, house));
  insert into room select 'main', n, 'office' from generate_series(1, 300) n;
  insert into room values (repeat('h', 600), 7, ${literal(`100% ${ODD.text}`)}), (null, 8, 'nowhere');
  create table desk (id serial primary key, house text, n int, foreign key (n, house) references room (n, house));
  insert into desk (house, n) values ('main', 1)`;

consoleTest("a foreign key's row is searched and chosen", 'Tables', ROOMS, async (page) => {
  const picker = page.getByRole('dialog', { name: 'Choose a row of room' });
  const search = async (text: string) => {
    await picker.getByLabel('Search all columns').fill(text);
    await picker.getByText('1 row', { exact: true }).waitFor();
  };
  await openTable(page, 'desk');
  await cell(page, 'main').dblclick();
  await button(page, 'Choose a row of room').click();
  await picker.getByText('The first 200 rows').waitFor();
  await screenshot(page, 'picker');
  await search(`% <IMG src=x onerror=alert(1)>"q'\\`);
  await picker.getByRole('gridcell', { name: '7', exact: true }).dblclick();
  assert.equal(await input(page, 'n').inputValue(), '7');
  await screenshot(page, 'picked');
  await page.keyboard.press('Enter');
  await page.getByText('Row saved').waitFor();

  await button(page, 'Add row').click();
  await button(field(page, 'n'), 'Choose a row of room').click();
  await search('nowhere');
  await picker.getByRole('gridcell', { name: 'nowhere' }).click();
  await picker.getByText('has a NULL').waitFor();
  assert.ok(await button(picker, 'Choose').isDisabled());
  await page.keyboard.press('Escape');
  await button(field(page, 'n'), 'Choose a row of room').click();
  await search('299');
  await picker.getByRole('gridcell', { name: 'office' }).click();
  await button(picker, 'Choose').click();
  await submit(page);
  assert.deepEqual(await sql('select house, n from desk order by id'), [
    ['h'.repeat(600), 7],
    ['main', 299],
  ]);
  await sql('drop table desk, room');
});

const SHEET = `
  create domain amount as numeric; create table sheet (id int primary key, "=t" text, n amount, ok bool);
  insert into sheet values (1, '=1+1', -0.10, true), (2, '', null, null), (3, E'a\\t@b', 9007199254740993, false);
  insert into sheet select generate_series(4, 1500);
  create role clerk; grant select (id, ok) on sheet to clerk;
  alter table sheet enable row level security; create policy approved on sheet using (ok)`;

consoleTest('what is copied or exported for a spreadsheet stays text', 'Tables', SHEET, async (page) => {
  await openTable(page, 'sheet');
  await cell(page, '=1+1').click();
  await expectCopy(page, "'=1+1");
  await cellAt(page, 3, 3).click({ modifiers: ['Shift'] });
  await expectCopy(page, `'=1+1\t-0.10\n""\t\n"a\t'@b"\t9007199254740993`);
  assert.equal((await exported(page, 'CSV')).split('\n').length, 1502);

  await page.getByLabel('Condition').fill('id < 3 -- two');
  await page.keyboard.press('Enter');
  await page.getByRole('columnheader', { name: 'ok' }).click();
  await page.locator('[aria-sort=ascending]').click();
  await eventually(cells(page), ['2', '', 'NULL', 'NULL', '1', '=1+1', '-0.10', 'true']);
  await button(page, 'Export rows').click();
  await screenshot(page, 'export');
  await page.keyboard.press('Escape');
  assert.equal(await exported(page, 'CSV'), 'id,=t,n,ok\n2,"",,\n1,=1+1,-0.10,true\n');
  assert.equal(await exported(page, 'Spreadsheet'), `\ufeffid,'=t,n,ok\r\n2,"",,\r\n1,'=1+1,-0.10,true\r\n`);
  assert.equal(
    await exported(page, 'JSON'),
    '[\n{"id":2,"=t":"","n":null,"ok":null},\n{"id":1,"=t":"=1+1","n":-0.10,"ok":true}\n]\n',
  );

  await button(page, 'View as').click();
  await page.locator('dialog select').selectOption('clerk');
  await submit(page, 'View');
  await eventually(cells(page), ['1', 'true']);
  assert.equal(await exported(page, 'CSV'), 'id,ok\n1,true\n');
  await sql('drop table sheet; drop domain amount; drop role clerk');
});
