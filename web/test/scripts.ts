// Runs of several statements in the SQL editor, and runs that wait for a lock.
import assert from 'node:assert/strict';
import type { Page } from 'playwright-core';
import { button, consoleTest, eventually, expectCopy, gridRow, screenshot, sql, whileLocked } from './browser';
import { editorTest, run, runAll } from './typing';

const steps = (page: Page) => page.getByRole('group', { name: 'Statements' }).getByRole('button');
const outcomes = (page: Page) => () => steps(page).locator('> :last-child').allTextContents();

editorTest(
  "Run all shows each statement's result",
  'create table chore as select generate_series(1, 7) n',
  async (page) => {
    await runAll(
      page,
      `delete from chore where n > 2;;\nselect '=1;' as a, (-1.5)::numeric(3, 1);\nselect count(*) from chore`,
    );
    await eventually(outcomes(page), ['DELETE 5', 'SELECT 1', 'SELECT 1']);
    await eventually(() => gridRow(page, 1), ['2']);
    await steps(page).filter({ hasText: "'=1;' as a" }).click();
    await page.getByRole('columnheader', { name: 'numeric(3,1)' }).waitFor();
    await screenshot(page, 'script');
    await page.getByRole('grid').press('Control+a');
    await expectCopy(page, "'=1;\t-1.5");

    await runAll(page, 'delete from chore returning n; select 1 / 0; select 3', 'failed');
    await eventually(outcomes(page), ['DELETE 2', 'failed']);
    await page.getByText('is rolled back. 1 later statement did not run.').waitFor();
    await screenshot(page, 'script-failed');
    await steps(page).first().click();
    await eventually(() => gridRow(page, 2), ['2']);

    await run(page, 'table chore', 'done', 'Control+Shift+E');
    assert.equal(await steps(page).count(), 0);
    await page.locator('.cm-content').press('Control+a');
    await page.keyboard.press('Backspace');
    await page.keyboard.insertText('update chore set n = n;'.repeat(250));
    await button(page, 'Run all').click();
    await button(page, 'Show more of the 50 earlier statements').click();
    assert.equal(await steps(page).count(), 250);
    await sql('drop table chore');
  },
);

editorTest(
  'a failed script shows the failed statement, what ran and what remains',
  'create table step (n int unique deferrable initially deferred)',
  async (page) => {
    const add = (n: number) => `insert into step values (${n})`;
    const lines = () =>
      steps(page).evaluateAll((all) =>
        all.map((line) =>
          Array.from(line.children, (part) => part.textContent)
            .filter((text, i) => text && i !== 1)
            .join(' '),
        ),
      );
    const expectFailure = async (script: string[], expected: string[], note: string) => {
      await runAll(page, script.join(';\n'), 'failed');
      await eventually(lines, expected);
      await page.locator('.script-note', { hasText: note }).waitFor();
    };
    await expectFailure([add(1), 'select 2', 'selec 3', 'select 4'], ['3 failed'], 'No statement has run');
    await expectFailure(['select 1 / 0', add(1)], ['1 failed'], '1 later statement did not run');
    await expectFailure(
      [add(1), add(1), 'select 3'],
      ['1 rolled back INSERT 0 1', '2 rolled back INSERT 0 1', '3 rolled back SELECT 1', '4 failed'],
      'their commit has failed',
    );
    await expectFailure(
      [add(1), 'commit', 'begin', add(2), 'savepoint s', add(3), 'select 1 / 0'],
      [
        '1 committed INSERT 0 1',
        '2 COMMIT',
        '3 BEGIN',
        '4 recoverable INSERT 0 1',
        '5 SAVEPOINT',
        '6 rolled back INSERT 0 1',
        '7 failed',
      ],
      'ROLLBACK TO "s" keeps',
    );
    await screenshot(page, 'script-savepoint');
    await runAll(page, 'rollback to s; commit');
    assert.deepEqual(await sql('select n from step order by n'), [[1], [2]]);
    await sql('drop table step');
  },
);

editorTest('a run that waits names the blocker', 'create table busy as select 1 n', async (page) => {
  await whileLocked('select from busy for update', async (pid) => {
    await runAll(page, 'select 1; delete from busy', 'running');
    await page.getByText(`Waiting for a lock of session ${pid} (postgres`).waitFor();
    await screenshot(page, 'script-waiting');
    await page.keyboard.press('Escape');
    await eventually(outcomes(page), ['SELECT 1', 'canceled']);
  });
  assert.deepEqual(await sql('table busy'), [[1]]);
  await sql('drop table busy');
});

consoleTest('an import that waits names the blocker', 'Import', 'create table busy (n int)', async (page) => {
  await page.reload();
  await page
    .locator('[type=file]')
    .setInputFiles({ name: 'busy.csv', mimeType: 'text/csv', buffer: Buffer.from('n\n1\n') });
  await page.getByRole('alert').getByText('exists already').waitFor();
  await button(page, 'Existing table').click();
  await whileLocked('lock busy in share mode', async (pid) => {
    await button(page, 'Import').click();
    await page.getByText(`Waiting for a lock of session ${pid} (postgres`).waitFor();
    await screenshot(page, 'import-waiting');
    await button(page, 'Cancel').click();
    await eventually(() => sql('select count(*) from pg_locks where not granted'), [[0]]);
  });
  assert.deepEqual(await sql('table busy'), []);
  await page.reload();
  await sql('drop table busy');
});
