// What the tabs of the SQL editor keep when the user looks elsewhere, reloads, or closes them.
import assert from 'node:assert/strict';
import type { Page } from 'playwright-core';
import { button, eventually, gridRow, screenshot, sql } from './browser';
import { editorTest, editorText, run, write } from './typing';

const visit = (page: Page, title: string) => page.getByRole('navigation').getByLabel(title).click();

async function reopen(page: Page, text: string): Promise<void> {
  await button(page, 'Reopen a closed tab').click();
  await screenshot(page, 'closed-tabs');
  await page.locator('dialog').getByText(text).click();
  await eventually(() => editorText(page), text);
}

editorTest('a tab keeps its cursor, its undo history and its view', 'create table scratch (a int)', async (page) => {
  const text = 'drop table scratch;\nselect generate_series(1, 200) n;';
  const runAgain = async () => {
    await button(page, 'Run').click();
    await eventually(() => gridRow(page, 1), ['1']);
    assert.deepEqual(await sql('select count(*) from scratch'), [[0]]);
  };
  await run(page, text);
  await page.getByRole('columnheader').click();
  await page.getByRole('columnheader').click();
  await page.getByRole('grid').press('Control+End');
  await eventually(() => gridRow(page, 200), ['1']);
  await button(page, 'New tab').click();
  await page.locator('.tab').first().getByText('drop table').click();
  await visit(page, 'Import');
  await visit(page, 'SQL editor');
  await eventually(() => page.locator('[aria-rowindex="201"] .focus').allTextContents(), ['1']);
  await runAgain();

  await page.keyboard.press('Control+z');
  assert.notEqual(await editorText(page), text);
  await page.keyboard.press('Control+Shift+Z');
  await eventually(() => editorText(page), text);
  await page.reload();
  await button(page, 'Start a new session').click();
  await runAgain();
  await sql('drop table scratch');
});

editorTest('a reload leaves only the password out of a tab', '', async (page) => {
  const text = (password: string) =>
    `select password -- hashed\nwhere a = 'reset password';\nalter role r password ${password};`;
  await write(page, text("'hunter2'"));
  await page.reload();
  await eventually(() => editorText(page), text('<not stored>'));
  assert.doesNotMatch(await page.evaluate(() => JSON.stringify([localStorage, sessionStorage])), /hunter/);
});

editorTest("a closed tab is reopened, and so is another window's", '', async (page) => {
  await write(page, 'select 41');
  await button(page, 'Close tab').click();
  await page.reload();
  await reopen(page, 'select 41');

  const shared = () => page.evaluate(() => localStorage.getItem('rustdb.tabs.postgres'));
  const [other] = await Promise.all([page.waitForEvent('popup'), page.evaluate(() => void open(location.href))]);
  await write(other, 'select 42');
  await other.close();
  await page.locator('.tab').getByText('select 41').click();
  await eventually(shared, '["select 42"]');
  await write(page, 'select 43');
  await reopen(page, 'select 42');
});

editorTest('typing replaces a selected line of 1,000 numbers', '', async (page) => {
  await page.locator('.cm-content').click();
  await page.keyboard.insertText(`select array[${Array.from({ length: 1000 }, (_, i) => i).join(', ')}]`);
  await page.keyboard.press('Control+a');
  await page.keyboard.type('table t');
  assert.equal(await editorText(page), 'table t');
});

editorTest('Escape cancels after a click on Run all', '', async (page) => {
  await write(page, 'select 1; select pg_sleep(600)');
  await button(page, 'Run all').click();
  await eventually(() => sql(`select count(*) from pg_stat_activity where wait_event = 'PgSleep'`), [[1]]);
  await page.keyboard.press('Escape');
  await page.locator('[data-state=canceled]').waitFor();
});
