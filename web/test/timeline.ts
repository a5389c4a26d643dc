// The timeline, and the plans of statements.
import assert from 'node:assert/strict';
import type { Page } from 'playwright-core';
import { ident } from '../src/lib/sql';
import { type Sample, stepsOf } from '../src/monitor/samples';
import { button, consoleTest, eventually, newPage, ODD, ORIGIN, signIn, sql, typeInto } from './browser';
import { test } from './tap';

const field = (page: Page, label: string) => page.getByLabel(label, { exact: true });

const sampled = (word: string) =>
  eventually(() => sql(`select count(*) > 0 from rustdb_statement_history() where query ~ '${word}'`), [[true]]);

test('the timeline tells idleness from downtime, and never runs backwards', () => {
  const sample = (from: number, to: number, idle = false) => ({ from: from * 1000, to: to * 1000, idle }) as Sample;
  const steps = stepsOf([sample(0, 2), sample(2, 4, true), sample(6, 8), sample(6, 7), sample(7, 10)], sample(1, 9));
  assert.deepEqual(
    steps.times.map((ms) => ms / 1000),
    [1, 2, 2, 4, 4, 6, 6, 8, 8, 9],
  );
  assert.deepEqual(steps.bands, [
    { from: 2000, to: 4000, kind: 'idle' },
    { from: 4000, to: 6000, kind: 'unrecorded' },
  ]);
});

consoleTest(
  'the timeline shows the time that is chosen, typed or dragged',
  'Timeline',
  'select pg_sleep(0.1) as at_night',
  async (page) => {
    const time = async (label: string) => Date.parse(await field(page, label).inputValue());
    const minutes = async () => Math.round(((await time('To')) - (await time('From'))) / 60_000);
    await sampled('at_night');
    await button(page, 'Refresh').click();
    await eventually(async () => (await minutes()) < 24 * 60, true); // the server is younger than a day
    await button(page, '1 hour').click();
    await eventually(minutes, 60);
    await typeInto(field(page, 'Search statements'), 'AT_NIGHT');
    await eventually(() => page.locator('td code').allTextContents(), ['select pg_sleep($1) as at_night']);
    await eventually(() => page.locator('.chart canvas').count(), 12);
    await eventually(() => page.locator('.legend', { hasText: '–' }).allTextContents(), []);

    const box = await page.locator('.u-over').first().boundingBox();
    assert.ok(box);
    await page.mouse.move(box.x + box.width / 4, box.y + 20);
    await page.mouse.down();
    await page.mouse.move(box.x + box.width / 2, box.y + 20, { steps: 4 });
    await page.mouse.up();
    await eventually(minutes, 15);
    await page.getByText('No statements.').waitFor();
    await page.goBack();
    await eventually(minutes, 60);

    await typeInto(field(page, 'From'), '2020-02-30 22:00\n');
    await page.getByText('Write times like').waitFor();
    await typeInto(field(page, 'From'), '2020-02-03 22:00');
    await typeInto(field(page, 'To'), '2020-02-03\n');
    await page.getByText('The end must be after the start.').waitFor();
    await typeInto(field(page, 'To'), '2020-02-04\n');
    await page.getByText('Nothing was recorded in this time').waitFor();
    assert.equal(await minutes(), 120);
  },
);

const ODD_NAME = ident(`${ODD.text}n`);

consoleTest(
  "the timeline shows a plan from the statement's own database",
  'Timeline',
  `create database ${ODD_NAME}`,
  async (page) => {
    const response = await fetch(`${ORIGIN}/query?database=${encodeURIComponent(`${ODD.text}n`)}`, {
      method: 'POST',
      headers: { authorization: `Basic ${btoa('postgres:')}` },
      body: `create schema app; set search_path = app; create table ${ODD_NAME} (n int);
           select pg_sleep(0.1), count(*) as elsewhere from ${ODD_NAME} where n = 7`,
    });
    assert.equal(response.status, 200, await response.text());
    await sampled('as elsewhere');
    await button(page, 'Refresh').click();
    await typeInto(field(page, 'Search statements'), 'as elsewhere');
    await page.locator('td code', { hasText: 'as elsewhere' }).click();
    await page.locator('dialog').getByText('give the search path').waitFor();
    await page.getByText('It ran in another database').waitFor();
    await typeInto(field(page, 'Search path'), 'app');
    await page.locator('.plan-node', { hasText: '<img src=x' }).waitFor();
    assert.equal(await page.locator('img[src]').count(), 0);
    await button(page, 'Text').click();
    assert.match(await page.locator('.plan-text').innerText(), /Seq Scan on "<img src=x[^]*n = \$2/);
    assert.equal(await page.locator('img[src]').count(), 0);
    await page.keyboard.press('Escape');
    await sql(`drop database ${ODD_NAME} with (force)`);
  },
);

test('polling adds no logins to the audit log', async () => {
  await sql('create user poller');
  const page = await newPage();
  await page.clock.install();
  await page.goto(`${ORIGIN}/#/statements`);
  await signIn(page, 'poller');
  await page.locator('td code').first().waitFor();
  const records = () => sql(`select count(*) from rustdb_audit where role = 'poller'`);
  const before = await records();
  for (let i = 0; i < 2; i++) {
    await sql('alter role poller login'); // any definition closes the pooled sessions
    await Promise.all([page.waitForResponse(/query/), page.clock.fastForward(5000)]);
  }
  assert.deepEqual(await records(), before);
  await page.close();
});
