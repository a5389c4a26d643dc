// Long values, of which the grid has only the beginnings.
import assert from 'node:assert/strict';
import type { Page } from 'playwright-core';
import { button, consoleTest, eventually, expectCopy, gridRow, screenshot, sql } from './browser';
import { cellAt, exported, input, openTable, submit } from './table_page';

const BODY = '😀'.repeat(20_000);
const FILE = `\\x${'ab'.repeat(20_000)}`;

const papers = (key: string) => `
  create table paper (id int ${key}, title text, body text, file bytea);
  insert into paper select i, repeat('😀', 499 + i), repeat('😀', 20000) || i, decode(repeat('ab', 20000), 'hex')
  from generate_series(1, 250) i`;

const fetchedBytes = (page: Page) =>
  page.evaluate(() =>
    (performance.getEntriesByType('resource') as PerformanceResourceTiming[]).reduce(
      (n, e) => n + e.decodedBodySize,
      0,
    ),
  );

for (const key of ['primary key', '']) {
  const name = `long values are whole when edited, copied and exported, ${key ? 'with' : 'without'} a key`;
  consoleTest(name, 'Tables', papers(key), async (page) => {
    await openTable(page, 'paper');
    await cellAt(page, 1, 3).click();
    assert.ok((await fetchedBytes(page)) < 4e6);
    await page.keyboard.press('Control+Shift+ArrowDown');
    await expectCopy(page, Array.from({ length: 250 }, (_, i) => BODY + String(i + 1)).join('\n'));
    await page.getByLabel('Condition').fill('id = 2');
    await page.keyboard.press('Enter');
    await page.locator('.foot', { hasText: /^1 row/ }).waitFor();
    assert.equal(await exported(page, 'CSV'), `id,title,body,file\n2,${'😀'.repeat(501)},${BODY}2,${FILE}\n`);

    await cellAt(page, 1, 1).click();
    await button(page, 'Edit row').click();
    assert.equal(await button(page, 'Load').count(), 3);
    await button(page, 'Load').first().click();
    await input(page, 'title').fill('short');
    await screenshot(page, 'long');
    await submit(page);
    await eventually(async () => (await gridRow(page, 1))[1], 'short');
    await cellAt(page, 1, 3).dblclick();
    await input(page, 'body').waitFor();
    await page.keyboard.type('!');
    await submit(page);
    assert.deepEqual(await sql('select title, body, file from paper where id = 2'), [['short', `${BODY}2!`, FILE]]);

    await page.getByLabel('Condition').clear();
    await page.keyboard.press('Enter');
    await page.getByText('250 rows').waitFor();
    await cellAt(page, 1, 3).dblclick();
    await input(page, 'body').fill('mine');
    await sql(`update paper set body = body || ' theirs' where id = 1`);
    await page.keyboard.press('Enter');
    await page.getByText('changed or deleted meanwhile').waitFor();
    await page.keyboard.press('Escape');
    await sql('drop table paper');
  });
}

const SHUFFLED = `
  create table note as select i as id, repeat('x', 600) || i as body from generate_series(1, 3) i;
  create view shuffled as select * from note order by random()`;

consoleTest("a view's long value is the one whose beginning was shown", 'Tables', SHUFFLED, async (page) => {
  await openTable(page, 'shuffled');
  await cellAt(page, 1, 2).click();
  assert.equal(await page.getByLabel('Check row').count(), 0);
  const ids = await page.locator('[aria-colindex="1"]').allTextContents();
  const bodies = ids.map((id) => 'x'.repeat(600) + id);
  await page.keyboard.press('Enter');
  assert.equal(await page.locator('dialog pre').textContent(), bodies[0]);
  await page.keyboard.press('Escape');
  await cellAt(page, 3, 2).click({ modifiers: ['Shift'] });
  await expectCopy(page, bodies.join('\n'));
  await sql('delete from note');
  await page.keyboard.press('Enter');
  await page.getByText('changed or deleted meanwhile').waitFor();
  await page.keyboard.press('Escape');
  await sql('drop table note cascade');
});
