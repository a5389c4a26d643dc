// Deleting several rows, and the warning of cascades.
import assert from 'node:assert/strict';
import type { Page } from 'playwright-core';
import { ident, literal } from '../src/lib/sql';
import { button, consoleTest, eventually, newPage, ODD, ORIGIN, screenshot, signIn, sql, whileLocked } from './browser';
import { cell, cellAt, cells, openTable, submit } from './table_page';

const odd = ident(`${ODD.text}2`); // Another case leaves a table with the plain name.
const effects = (page: Page) => () => page.getByLabel('Effects on other rows').locator('p').allTextContents();

async function check(page: Page, ...rows: number[]): Promise<void> {
  for (const row of rows) await page.getByLabel(`Check row ${row}`, { exact: true }).check();
}

const SHOP = `
  create table buyer (land text, n int, primary key (land, n)) partition by list (n);
  create table buyer_1 partition of buyer for values in (1); create table buyer_2 partition of buyer default;
  create table sale (id int primary key, land text, n int, foreign key (land, n) references buyer on delete cascade);
  create table ${odd} (sale int references sale on delete cascade);
  create table visit (land text, n int, foreign key (land, n) references buyer on delete set null);
  create table debt (land text, n int, foreign key (land, n) references buyer);
  insert into buyer values ('a', 1), ('a', 2), ('b', 1), ('b', 2), (${literal(`z${ODD.text}`)}, 3);
  insert into sale values (1, 'a', 1), (2, 'a', 1), (3, 'b', 2), (4, 'a', 2); insert into ${odd} values (1), (4);
  insert into visit values ('b', 2); insert into debt values ('b', 1)`;

consoleTest('checked rows are deleted after a warning of cascades', 'Tables', SHOP, async (page) => {
  await openTable(page, 'buyer_1');
  await page.getByLabel('Check all loaded rows').check();
  await button(page, 'Delete 2 rows').click();
  await eventually(effects(page), [
    'is prevented by 1 row of debt (land, n)',
    'also deletes 2 rows of sale (land, n)',
    `also deletes any referencing rows of ${ODD.shown}2 (sale), through sale`,
  ]);
  await button(page, 'Delete').click();
  await page.getByText('violates foreign key constraint').waitFor();

  await openTable(page, 'buyer');
  await check(page, 1, 4, 5);
  await screenshot(page, 'checked');
  await button(page, 'Delete 3 rows').click();
  await eventually(effects(page), [
    'also deletes 3 rows of sale (land, n)',
    'sets NULL in 1 row of visit (land, n)',
    `also deletes any referencing rows of ${ODD.shown}2 (sale), through sale`,
  ]);
  await screenshot(page, 'cascades');
  await submit(page, 'Delete');
  await eventually(cells(page), ['a', '2', 'b', '1']);
  assert.ok(await button(page, 'Delete row').isDisabled());
  assert.deepEqual(await sql(`select id, sale from sale, ${odd}`), [[4, 4]]);
  await sql(`drop table buyer, sale, visit, debt, ${odd}`);
});

const MAIL = `
  create table person (id int primary key); insert into person values (1), (2), (3);
  create table mail (sender int references person on delete cascade, receiver int references person on delete cascade,
    copied int references person on delete set null);
  insert into mail values (1, 2, 1), (1, 3, 3), (3, 2, 3), (3, 3, 2), (3, 3, 3)`;

consoleTest('a row that several foreign keys lead from is counted once', 'Tables', MAIL, async (page) => {
  await openTable(page, 'person');
  await check(page, 1, 2);
  await button(page, 'Delete 2 rows').click();
  await eventually(effects(page), [
    'sets NULL in 1 row of mail (copied)',
    'also deletes 3 rows of mail (receiver or sender)',
  ]);
  await submit(page, 'Delete');
  assert.deepEqual(await sql('select count(*), count(copied) from mail'), [[2, 1]]);
  await sql('drop table mail, person');
});

const TREE = `
  create user gardener; create table twig (id int primary key, parent int references twig on delete cascade);
  create table bud (twig int references twig on delete cascade); create table leaf (twig int references twig on delete cascade);
  insert into twig values (1, null), (2, 1), (3, 2); insert into leaf values (1);
  alter table leaf enable row level security; grant all on twig, leaf to gardener`;

consoleTest('the warning names cascades into rows that the role cannot see', 'Tables', TREE, async () => {
  const page = await newPage();
  await page.goto(`${ORIGIN}/#/schema/public/twig`);
  await signIn(page, 'gardener');
  await check(page, 1, 2);
  await button(page, 'Delete 2 rows').click();
  await eventually(
    async () => (await effects(page)()).slice(0, 3),
    [
      'also deletes any referencing rows of bud (twig)',
      'also deletes any referencing rows of leaf (twig)',
      'also deletes 1 row of twig (parent)',
    ],
  );
  await submit(page, 'Delete');
  await page.close();
  assert.deepEqual(await sql('select id from twig union all select twig from leaf'), []);
  await sql('drop table twig, bud, leaf; drop role gardener');
});

const HEAP = `
  create table heap (n int, doc json, body text);
  insert into heap values (1, null, repeat('x', 900)), (1, null, repeat('x', 900)), (2, '{}', repeat('y', 900)), (3, '1', '')`;

consoleTest('of selected rows without a key, those that others changed stay', 'Tables', HEAP, async (page) => {
  await openTable(page, 'heap');
  await cellAt(page, 2, 1).click();
  await cell(page, '3').click({ modifiers: ['Shift'] });
  await whileLocked('select from heap where n = 3 for update', async (pid) => {
    await button(page, 'Delete 3 rows').click();
    await button(page, 'Delete').click();
    await page.getByText(`Waiting for a lock of session ${pid}`).waitFor();
    await page.keyboard.press('Escape');
    await eventually(() => sql('select count(*) from pg_locks where not granted'), [[0]]);
  });
  await button(page, 'Delete 3 rows').click();
  await sql(`update heap set body = body || '!' where n = 2`);
  await button(page, 'Delete').click();
  await page.getByText('Deleted 2 of 3 rows').waitFor();
  await page.keyboard.press('Escape');
  assert.deepEqual(await sql('select n from heap order by n'), [[1], [2]]);
  await sql('drop table heap');
});

for (const key of ['primary key', 'unique']) {
  const setup = `
    create table crowd (id int ${key}, boss int references crowd (id) on delete set null);
    insert into crowd select i, nullif(i - 3, -2) from generate_series(1, 30000, 3) i;
    insert into crowd select i, 1 from generate_series(30001, 30020) i; create index on crowd (boss)`;
  consoleTest(`10,000 rows with a ${key} column are deleted at once`, 'Tables', setup, async (page) => {
    await openTable(page, 'crowd');
    await button(page, 'Load 10,000').click();
    await page.getByText('The first 10,000 rows').waitFor();
    await page.getByLabel('Check all loaded rows').check();
    await button(page, 'Delete 10,000 rows').click();
    await eventually(effects(page), ['sets NULL in 20 rows of crowd (boss)']);
    await submit(page, 'Delete');
    assert.deepEqual(await sql('select count(*), count(boss) from crowd'), [[20, 0]]);
    await sql('drop table crowd');
  });
}
