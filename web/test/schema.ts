// The lists of objects, partitions and the diagram.
import assert from 'node:assert/strict';
import type { Relation } from '../src/api/catalog';
import { ident, literal } from '../src/lib/sql';
import { boundsOf, overlap } from '../src/schema/diagram/layout';
import { sceneOf } from '../src/schema/diagram/scene';
import { button, consoleTest, eventually, ODD, sql } from './browser';
import { test } from './tap';

const odd = ident(ODD.text);
const OBJECTS = `
  create schema ${odd}; set local search_path = ${odd}; create extension citext;
  create type "<img src=t>" as enum (${literal(ODD.text)});
  create table visit (${odd} serial) partition by range (${odd});
  create table "<img src=p>" partition of visit for values from (0) to (10);
  create function ${odd}() returns trigger language plpgsql as 'begin return new; end';
  create trigger ${odd} after insert or delete on visit for each row execute function ${odd}();
  create policy ${odd} on visit using (${odd} > 0)`;

consoleTest('each kind of object is listed with its DDL, as text', 'Schema objects', OBJECTS, async (page) => {
  for (const [title, detail, statement] of [
    ['Functions', '→ trigger', 'CREATE OR REPLACE FUNCTION'],
    ['Types', 'enum', 'AS ENUM'],
    ['Sequences', 'integer', 'OWNED BY'],
    ['Extensions', 'citext', 'CREATE EXTENSION'],
    ['Triggers', 'after insert, delete', 'CREATE TRIGGER'],
    ['Policies', 'not enforced', 'CREATE POLICY'],
  ] as const) {
    await button(page, title).click();
    const list = page.getByRole('region', { name: title });
    await list.getByLabel('Search').pressSequentially('<img');
    await eventually(() => list.locator('tbody tr').count(), 1);
    await list.getByRole('row', { name: detail }).getByRole('button').click();
    const ddl = await page.locator('dialog pre').innerText();
    assert.ok(ddl.includes(statement) && ddl.includes(odd), ddl);
    assert.equal(await page.locator('img').count(), 0);
    await page.keyboard.press('Escape');
  }
  await page.getByRole('link', { name: 'visit' }).click();
  await page.getByLabel('Relations').getByText('<img src=p>').waitFor();
  await button(page, 'Structure').click();
  await page.getByLabel('Policies').getByText('Row-level security is off').waitFor();
  await page.getByLabel('Partitions').getByRole('row', { name: 'FROM (0) TO (10)' }).getByRole('link').click();
  await page.getByText('partition of').waitFor();
  await button(page, 'Structure').click();
  await page.getByLabel('Triggers').getByText('after insert, delete').waitFor();
  await button(page, 'DDL').click();
  await page.getByLabel('DDL').getByText('ATTACH PARTITION').waitFor();
  await sql(`drop schema ${odd} cascade`);
});

test('a diagram of 500 tables around a hub has no overlap, and the shape of a screen', () => {
  const tables = Array.from({ length: 500 }, (_, i): Relation => {
    const columns = Array.from({ length: 1 + (i % 12) }, (_, n) => ({ name: `c${n}`, sql: '', type: 'integer' }));
    return {
      oid: `${i}`,
      schema: '',
      name: '',
      sql: '',
      kind: 'r',
      parent: null,
      isSystem: false,
      isVisible: true,
      columns,
    };
  });
  const keys = tables.flatMap(({ oid }, i) =>
    [0, i >> 2].map((to) => ({ oid, name: '', from: oid, to: `${to}`, fromColumns: ['c0'], toColumns: ['c0'] })),
  );
  for (const focus of [undefined, '0']) {
    const boxes = sceneOf(tables, keys, focus).cards.map(([, box]) => box);
    const { width, height } = boundsOf(boxes);
    assert.equal(boxes.length, 500);
    assert.ok(boxes.every((a) => boxes.every((b) => a === b || !overlap(a, b))));
    assert.ok(width > height && width < 2.5 * height, `${width} by ${height}`);
  }
});

const CHAIN = `
  create schema chain; set local search_path = chain;
  create table ${odd} (${odd} int primary key);
  create table middle (id int primary key references ${odd}, up int references middle);
  create table near (id int primary key references middle) partition by hash (id);
  create table near_0 partition of near for values with (modulus 1, remainder 0);
  create table far (id int references near)`;

consoleTest('the diagram finds a table, shows its neighbours, pans and zooms', 'Diagram', CHAIN, async (page) => {
  const names = () => page.locator('.table-card b').allTextContents();
  const card = page.getByTitle('chain.near');
  const box = async () => (await card.boundingBox()) ?? assert.fail('not drawn');
  await page.getByLabel('Find a table').pressSequentially('midd');
  await page.locator('.finder').getByText('chain.middle').waitFor();
  await page.keyboard.press('Enter');
  await eventually(names, [`chain.${ODD.shown}`, 'chain.middle', 'chain.near']);
  await page.getByText('3 tables · 3 foreign keys').waitFor();
  assert.equal(await page.locator('img').count(), 0);

  const before = await box();
  await page.mouse.move(before.x + 10, before.y + 10);
  await page.mouse.down();
  await page.mouse.move(before.x + 70, before.y + 10, { steps: 3 });
  await page.mouse.up();
  await eventually(async () => Math.round((await box()).x - before.x), 60);
  await page.mouse.wheel(0, -100);
  await eventually(async () => (await box()).width > before.width, true);
  await page.keyboard.press('0');
  await eventually(box, before);
  await card.click();
  await eventually(names, ['chain.far', 'chain.middle', 'chain.near']);
  await sql('drop schema chain cascade');
});
