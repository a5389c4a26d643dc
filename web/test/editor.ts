// The SQL editor, its grid and its plans.
import assert from 'node:assert/strict';
import type { Page } from 'playwright-core';
import { ident, literal } from '../src/lib/sql';
import { button, downloaded, eventually, gridRow, ODD, sql } from './browser';
import { editorTest, editorText, run, runAll, write } from './typing';

const exported = (page: Page, format: string) => downloaded(page, button(page, format));

editorTest('the export for spreadsheets marks texts, and leaves numbers as they are', '', async (page) => {
  await run(page, `select '=1+1' as "@a", -2.5 as n, '-2.5' as t, '-Infinity'::float8 as f`);
  assert.equal(await exported(page, 'Spreadsheet'), "\ufeff'@a,n,t,f\r\n'=1+1,-2.5,'-2.5,'-Infinity\r\n");
});

editorTest('an export keeps the digits of floats, and refuses an incomplete result', '', async (page) => {
  await sql('alter role postgres set extra_float_digits = 0');
  await run(page, 'select 0.1::float8 + 0.2 as f').finally(() => sql('alter role postgres reset extra_float_digits'));
  assert.equal(await exported(page, 'CSV'), 'f\n0.30000000000000004\n');
  await run(page, 'select n, pg_sleep(600 * (n / 100000)) from generate_series(1, 100000) n', 'running');
  await page.getByRole('gridcell').first().waitFor();
  await page.keyboard.press('Escape');
  await button(page, 'CSV').click();
  await page.getByText('the file would lack rows').waitFor();
});

editorTest('values stay exact and stay text, in the grid and in exports', '', async (page) => {
  await run(page, `select 1/0;\nselect 9007199254740993 as "<img>", 0.10 as n, ${literal(ODD.text)} as t, null as t`);
  await eventually(() => gridRow(page, 1), ['9007199254740993', '0.10', ODD.shown, 'NULL']);
  assert.equal(await exported(page, 'CSV'), `<img>,n,t,t\n9007199254740993,0.10,"${ODD.text.replace('"', '""')}",\n`);
  assert.equal(
    await exported(page, 'JSON'),
    `[\n{"<img>":9007199254740993,"n":0.10,"t":${JSON.stringify(ODD.text)},"t_2":null}\n]\n`,
  );
  await page.getByRole('gridcell').nth(2).dblclick();
  assert.equal(await page.locator('dialog pre').textContent(), ODD.text);
  await page.keyboard.press('Escape');
});

editorTest('the grid reaches the last of a million rows, sorts and profiles them', '', async (page) => {
  await run(page, 'select n from generate_series(1, 1000000) n');
  await page.getByRole('grid').press('Control+End');
  await eventually(() => gridRow(page, 1_000_000), ['1000000']);
  assert.ok((await page.getByRole('row').count()) < 50);
  await page.getByText('A sample of 200,000 rows').waitFor();
  await run(page, 'select nullif(n % 10, 0) as digit from generate_series(1, 100) n');
  await page.getByText('9 distinct · 10% null · median 5').waitFor();
  await page.getByRole('columnheader').click();
  await eventually(() => gridRow(page, 11), ['2']);
  await button(page, 'Chart').click();
  assert.equal(
    await page
      .locator('.bars i')
      .nth(20)
      .evaluate((bar) => Math.round(parseFloat(bar.style.width))),
    33,
  );
});

editorTest('errors are marked at their position, and notices are shown', '', async (page) => {
  await run(page, "select 1;\nselect '😀', nope, 2", 'failed');
  await eventually(() => page.locator('.cm-failed').allTextContents(), ['nope']);
  assert.match(await page.getByRole('alert').innerText(), /"nope" does not exist[^]*Line 2[^]*42703/);
  await run(page, 'drop table if exists "é, 100%", b');
  assert.equal(
    await page.locator('.notices').textContent(),
    'NOTICE: table "é, 100%" does not exist, skipping\nNOTICE: table "b" does not exist, skipping',
  );
  await run(page, 'select 1 / (300000 - n), n from generate_series(1, 300000) n', 'failed'); // after many rows
  await page.getByText('division by zero').waitFor();
  await run(page, 'copy (values (1, 2)) to stdout csv');
  await eventually(() => gridRow(page, 1), ['1,2']);
});

editorTest('Escape cancels the statement on the server', '', async (page) => {
  const sleepers = () =>
    sql("select count(*) from pg_stat_activity where query = 'select pg_sleep(600)' and state = 'active'");
  await run(page, 'select pg_sleep(600)', 'running');
  await eventually(sleepers, [[1]]);
  await page.keyboard.press('Escape');
  await eventually(sleepers, [[0]]);
  await page.locator('[data-state=canceled]').waitFor();
});

editorTest('completion knows new tables and their columns', '', async (page) => {
  await run(page, 'create table "Order Lines" ("Unit Price" int)');
  const complete = async (typed: string, option: string) => {
    await page.keyboard.type(typed);
    await eventually(async () => {
      await page.keyboard.press('Control+Space');
      // Each press postpones the list, so give it time before the next.
      const shown = page.getByRole('option', { name: option }).waitFor({ timeout: 1000 });
      return shown.then(() => true).catch(() => false);
    }, true);
    // The list ignores clicks while it is computed again.
    await page
      .locator('.cm-tooltip:not(.cm-tooltip-autocomplete-disabled)')
      .getByRole('option', { name: option })
      .click();
  };
  await write(page, 'select * from ');
  await complete('ord', 'Order Lines');
  await complete(' o where o.', 'Unit Price');
  assert.equal(await page.locator('.cm-content').textContent(), 'select * from "Order Lines" o where o."Unit Price"');
});

editorTest('Enter only begins a line, and Tab completes', '', async (page) => {
  await write(page, 'select 1 o');
  await page.getByRole('option', { name: 'offset' }).waitFor();
  // The list ignores keys at first. Once an arrow moves in it, it would take Enter too.
  await eventually(async () => {
    await page.keyboard.press('ArrowDown');
    return page.getByRole('option').first().getAttribute('aria-selected');
  }, null);
  const rest = "\n  , (\n  'it''s \n'\n) limi";
  await page.keyboard.type(rest);
  assert.equal(await editorText(page), `select 1 o${rest}`);
  await page.getByRole('option', { name: 'limit' }).waitFor();
  await page.waitForTimeout(100); // for the same reason
  await page.keyboard.press('Tab');
  assert.equal(await editorText(page), `select 1 o${rest}t`);
  await run(page, 'create function one() returns int begin atomic\nselect case when true then 1 end;\nend;');
  assert.deepEqual(await sql('select one()'), [[1]]);
  await sql('drop function one');
});

editorTest(
  'columns have their types, for sorting and for the export as JSON',
  `create type size as enum ('small', 'large');
   create view typed as select unnest('{large,small}'::size[]) as size, 1.5::numeric(4, 2) as n, true as b,
     '{{1,NULL},{3,4}}'::int[] as ints, array[${literal(ODD.text)}, 'NULL', ''] as texts, '{t}'::bool[] as bools,
     array['{"a": [1]}'::jsonb] as docs, timestamptz '2020-01-02 03:04Z' as at, 'NaN'::real as f`,
  async (page) => {
    await runAll(page, 'select 1; table typed');
    await page.getByRole('columnheader', { name: 'numeric(4,2)' }).waitFor();
    await page.getByRole('columnheader').first().click();
    const expected = await sql('select to_json(typed) from typed order by size');
    assert.deepEqual(JSON.parse(await exported(page, 'JSON')), expected.flat());
    await sql('drop type size cascade');
  },
);

editorTest(
  'a line or scatter chart draws each series, and tells the row at the pointer',
  `create view plotted as select date '2024-01-09' - n as day, (array['a', ${literal(ODD.text)}])[1 + n % 2] as kind, n,
     nullif(n * n, 9) as ${ident(ODD.text)} from generate_series(1, 6) n`,
  async (page) => {
    const footer = page.locator('.result-chart footer');
    const topLeft = async (expected: string) => {
      await page.locator('.u-over').hover({ position: { x: 3, y: 3 } });
      await eventually(() => footer.locator('p').textContent(), expected);
    };
    await run(page, 'table plotted');
    await button(page, 'Chart').click();
    await footer.getByText('5 rows drawn · 1 without finite values').waitFor();
    await topLeft(`day 2024-01-03 · ${ODD.shown} 36`);
    await button(page, 'Scatter').click();
    await page.getByLabel('Series').selectOption('by kind');
    assert.deepEqual(await footer.locator('b').allTextContents(), [` ${ODD.shown}`, ' a']);
    await topLeft(`n 1 · kind ${ODD.shown} · ${ODD.shown} 1`);
    await run(page, "select kind, date '2024-01-01' + n / 2 as day, n from plotted");
    await page.getByRole('columnheader').first().waitFor();
    await button(page, 'Chart').click();
    await footer.getByText('6 rows drawn').waitFor();
    assert.deepEqual(await footer.locator('b').allTextContents(), [` ${ODD.shown}`, ' a']);
    await run(page, "select date '2024-01-01' + n / 2 as day, n % 2 as shop, n as total from plotted");
    await page.getByRole('columnheader', { name: 'shop' }).waitFor();
    await button(page, 'Chart').click();
    await eventually(() => footer.locator('b').allTextContents(), [' 1', ' 0']);
    await sql('drop view plotted');
  },
);

editorTest(
  'a map draws the geometries of a result, and asks no other host',
  `create extension postgis; create view placed as select ${literal(ODD.text)} as name, unnest(array[null, 'POINT EMPTY',
     'SRID=4326;POLYGON Z((0 0 1, 8 0 1, 8 4 1, 0 4 1, 0 0 1), (1 1 1, 2 1 1, 2 2 1, 1 1 1))',
     'GEOMETRYCOLLECTION(MULTIPOINT(9 1, 10 2), LINESTRING(-1 0, -2 3))']::geometry[]) as geom`,
  async (page) => {
    const origins = new Set([new URL(page.url()).origin]);
    page.on('request', (request) => origins.add(new URL(request.url()).origin));
    const footer = () => page.locator('.result-chart footer').textContent();
    await run(page, 'table placed');
    await button(page, 'Map').click();
    await eventually(footer, '2 rows drawn · x -2 to 10 · y 0 to 4');
    assert.equal(await page.locator('.result-map path').count(), 4);
    const area = page.locator('.result-map .area');
    const width = async () => (await area.boundingBox())?.width ?? 0;
    const before = await width();
    await button(page, 'Zoom in').click();
    await eventually(async () => Math.round((await width()) / before), 2);
    await area.hover();
    await eventually(footer, `row 3 · name ${ODD.shown}`);
    assert.equal(origins.size, 1);
    await sql('drop extension postgis cascade');
  },
);

editorTest('the history outlasts the page and holds no password', '', async (page) => {
  await run(page, 'select 6 * 7');
  await run(page, "create role historian password 'hunter2'");
  await page.reload();
  await button(page, 'History').click();
  assert.equal(await page.locator('.history code').first().textContent(), 'select 6 * 7');
  assert.doesNotMatch(await page.evaluate(() => JSON.stringify(localStorage)), /hunter2|eyJ/);
  assert.deepEqual(await page.context().cookies(), []);
});

editorTest(
  'a plan shows estimated and actual rows, and changes nothing',
  'create table planned as select generate_series(1, 700) as n; analyze planned',
  async (page) => {
    await run(page, 'select count(*) from planned where n + 0 = n', 'done', 'Control+Shift+E');
    const scan = page.locator('.plan-node', { hasText: 'Seq Scan' });
    assert.match(await scan.innerText(), /× more[^]*planned[^]*700 rows\s+\d+ estimated/);
    await scan.click();
    await page.getByText('Rows Removed by Filter').waitFor();
    await run(page, 'delete from planned', 'done', 'Control+e');
    await page.locator('.plan-node', { hasText: 'Delete' }).waitFor();
    await run(page, 'delete from planned', 'failed', 'Control+Shift+E');
    assert.deepEqual(await sql('select count(*) from planned'), [[700]]);
  },
);
