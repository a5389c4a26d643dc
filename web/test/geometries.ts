// Geometries on the page Tables: as text, and on the map.
import assert from 'node:assert/strict';
import { ewkbText, geoJsonText } from '../src/grid/geometry_text';
import { literal } from '../src/lib/sql';
import { button, consoleTest, eventually, gridRow, ODD, screenshot, sql } from './browser';
import { cellAt, exported, input, openTable, submit } from './table_page';
import { test } from './tap';

const TEXTS = [
  'SRID=4326;POINT(0.30000000000000004 -1e-20)',
  'POINT(-0 1e+21)',
  'POINT EMPTY',
  'POINT Z EMPTY',
  'LINESTRING M (0 0 1,1 1 2)',
  'POLYGON ZM ((0 0 1 2,8 0 1 2,8 4 1 2,0 0 1 2))',
  'MULTIPOINT((1 2),EMPTY)',
  'SRID=3857;MULTIPOLYGON(((0 0,8 0,8 4,0 0),(5 1,6 1,6 2,5 1)),EMPTY)',
  'GEOMETRYCOLLECTION(MULTILINESTRING((0 0,1 1)),POLYGON EMPTY,GEOMETRYCOLLECTION(POINT(1 2)))',
];

test('the text of a geometry is exact', async () => {
  await sql('create extension postgis');
  const stored = await sql(`select ${TEXTS.map((text) => `${literal(text)}::geometry::text`).join()}`);
  await sql('drop extension postgis');
  assert.deepEqual(
    stored[0]?.map((hex) => ewkbText(String(hex))),
    TEXTS,
  );
  for (const other of ['', 'text', 'cafe', '0102000000FFFFFFFF']) assert.equal(ewkbText(other), other);
  assert.equal(geoJsonText('{"type":"LineString","coordinates":[[0,2],[2,0]]}'), 'LINESTRING(0 2,2 0)');
  assert.equal(geoJsonText('null'), 'null');
});

const SITES = `
  create schema gis; create extension postgis schema gis; create domain spot as gis.geography;
  create table site (id int primary key, name text, shape gis.geometry, at spot) with (history = '1 day');
  insert into site values (1, 'well', 'SRID=4326;POINT(0.30000000000000004 2)', 'POINT(10.75 59.9)'), (3, null, null, null);
  insert into site select 2, ${literal(ODD.text)}, ('SRID=4326;LINESTRING(' || string_agg(x || ' ' || x % 7 * 9, ',' order by x) || ')')::gis.geometry
  from generate_series(1, 200) x`;

consoleTest('geometries are shown, edited and exported as text, and drawn', 'Tables', SITES, async (page) => {
  await openTable(page, 'site');
  const well = ['1', 'well', 'SRID=4326;POINT(0.30000000000000004 2)', 'SRID=4326;POINT(10.75 59.9)'];
  await eventually(() => gridRow(page, 1), well);
  assert.match((await gridRow(page, 2))[2] ?? '', /^SRID=4326;LINESTRING\(1 9,2 18,.*…$/);
  await screenshot(page, 'geometries');
  assert.match(await exported(page, 'CSV'), /,200 36\)",\n/);

  await cellAt(page, 1, 3).dblclick();
  for (const key of ['ArrowLeft', '5']) await input(page, 'shape').press(key);
  await submit(page);
  assert.deepEqual(await sql('select gis.st_x(shape), gis.st_y(shape) from site where id = 1'), [[0.1 + 0.2, 25]]);

  await button(page, 'Map').click();
  await page.getByText('2 rows drawn · x 0.3 to 200 · y 0 to 54').waitFor();
  await screenshot(page, 'map');
  await page.getByLabel('Geometry').selectOption('at');
  await page.getByText('1 row drawn · x 10.75 to 10.75').waitFor();
  await page.getByLabel('Condition').fill('id > 1');
  await page.keyboard.press('Enter');
  await page.getByText('0 rows drawn').waitFor();
  await button(page, 'History').click();
  await page.getByText('POINT(0.3 25)').waitFor();
  await sql('drop table site; drop schema gis cascade');
});
