// The page Tables while its rows load, and after others have changed the rows or their definition.
import assert from 'node:assert/strict';
import type { Page } from 'playwright-core';
import { button, consoleTest, eventually, gridRow, screenshot, sql, whileLocked } from './browser';
import { cell, cellAt, cells, exported, field, input, openTable, submit } from './table_page';

const tableTest = (name: string, table: string, setup: string, body: (page: Page) => Promise<void>) =>
  consoleTest(name, 'Tables', `create table ${table} ${setup}`, async (page) => {
    await openTable(page, table);
    await page.getByRole('grid').waitFor();
    await body(page);
    await sql(`drop table ${table} cascade`);
  });

const JOBS = `(id int primary key, state text);
  insert into job select n, case when n > 18 then 'done' else 'open' end from generate_series(1, 20) n`;

tableTest('rows are shown only under their own condition, which is kept', 'job', JOBS, async (page) => {
  await page.getByLabel('Check all loaded rows').check();
  await page.getByLabel('Condition').fill("state = 'done'");
  await page.getByText('Not applied').waitFor();
  await screenshot(page, 'not-applied');
  assert.ok(await button(page, 'Delete 20 rows').isDisabled());
  await whileLocked('lock job', async (pid) => {
    await page.keyboard.press('Enter');
    await page.getByText(`Waiting for a lock of session ${pid}`).waitFor();
    await screenshot(page, 'rows-waiting');
    assert.equal(await page.getByRole('grid').count(), 0);
    assert.ok(await button(page, 'Export rows').isDisabled());
  });
  await eventually(cells(page), ['19', 'done', '20', 'done']);
  await page.getByRole('columnheader', { name: 'id' }).click();
  await page.locator('[aria-sort=ascending]').click();
  const expectKept = () => eventually(cells(page), ['20', 'done', '19', 'done']);
  await expectKept();
  await button(page, 'Structure').click();
  await button(page, 'Rows').click();
  await expectKept();
  await page.getByRole('navigation').getByLabel('Import').click();
  await page.goBack();
  await expectKept();
  await page.reload();
  await expectKept();
  assert.equal(await page.getByLabel('Condition').inputValue(), "state = 'done'");
});

tableTest('Reload and Export read the definition again', 'form', 'as select 1 a, 2 b', async (page) => {
  await page.getByRole('columnheader', { name: /^b/ }).click();
  await page.locator('[aria-sort]').waitFor();
  await sql('alter table form add c int default 3');
  assert.equal(await exported(page, 'CSV'), 'a,b,c\n1,2,3\n');
  await sql('alter table form drop a; create view newcomer as select b from form');
  await button(page, 'Reload').click();
  await eventually(cells(page), ['2', '3']);
  assert.equal(await page.locator('[aria-sort] b').textContent(), 'b');
  await page.getByLabel('Relations').getByText('newcomer').waitFor();
  await sql('alter table form rename to former; create table form as select 7 z');
  await button(page, 'Reload').click();
  await eventually(cells(page), ['7']);
  await sql('drop table former cascade');
});

const RANKS = `(id serial primary key, name text); insert into rank (name) values ('a'), ('b'), ('c')`;

tableTest('the selection follows its row, and Edit row opens that', 'rank', RANKS, async (page) => {
  const selected = () => page.locator('[role=row]:has(.focus) [role=gridcell]').allTextContents();
  await page.getByRole('columnheader', { name: 'name' }).click();
  await page.locator('[aria-sort]').waitFor();
  await page.getByLabel('Check row 3').check();
  await cell(page, 'a').click();
  await button(page, 'Edit row').click();
  assert.equal(await input(page, 'id').inputValue(), '1');
  await input(page, 'name').fill('z');
  await submit(page);
  await eventually(() => gridRow(page, 3), ['1', 'z']);
  assert.deepEqual(await selected(), ['1', 'z']);

  await button(page, 'Add row').click();
  await button(field(page, 'name'), 'NULL').click();
  await page.keyboard.press('Enter');
  await page.getByText('Row added: id = 4').waitFor();
  await eventually(selected, ['4', 'NULL']);
});

const DRAFTS = `(id int primary key, body text); insert into draft values (1, 'old'), (2, repeat('x', 900))`;

tableTest('a field is read-only while it is saved', 'draft', DRAFTS, async (page) => {
  await cell(page, 'old').click();
  await page.keyboard.press('Enter');
  await input(page, 'body').fill('first');
  await whileLocked('select from draft for update', async (pid) => {
    await page.keyboard.press('Enter');
    await page.getByText(`Waiting for a lock of session ${pid}`).waitFor();
    await page.keyboard.type('second\n');
    assert.equal(await input(page, 'body').inputValue(), 'first');
  });
  await eventually(() => gridRow(page, 1), ['1', 'first']);
});

tableTest('a row that another session has changed is not deleted', 'draft', DRAFTS, async (page) => {
  for (const row of [1, 2]) {
    await cellAt(page, row, 1).click();
    await button(page, 'Delete row').click();
    await sql(`update draft set body = body || '!' where id = ${row}`);
    await button(page, 'Delete').click();
    await page.getByText('changed or deleted meanwhile').waitFor();
    await page.keyboard.press('Escape');
    await page.getByText('Double-click a cell').waitFor();
  }
  assert.deepEqual(await sql('select count(*) from draft'), [[2]]);
});

const KINDS = `(host inet, code char(5), share float8, pair point[], nothing int);
  insert into kinds values ('10.0.0.1', 'ab', 0.1::float8 + 0.2, null, null);
  alter role postgres set extra_float_digits = 0`;

tableTest('an export has the values of COPY, with all digits', 'kinds', KINDS, async (page) => {
  const csv = await exported(page, 'CSV').finally(() => sql('alter role postgres reset extra_float_digits'));
  assert.equal(csv, 'host,code,share,pair,nothing\n10.0.0.1,ab   ,0.30000000000000004,,\n');
});
