// The editor where the server allows no WebSocket.
import assert from 'node:assert/strict';
import type { Page } from 'playwright-core';
import { encode } from '../src/api/protocol';
import { JsonResult } from '../src/api/sessionless';
import { leavesState } from '../src/editor/session_use';
import { jsonParts } from '../src/grid/export';
import { button, eventually, gridRow, newPage, ORIGIN, signIn, sql } from './browser';
import { withSetting } from './settings';
import { test } from './tap';
import { run, runAll, write } from './typing';

test('without a session, a result is the same wherever its pieces end', () => {
  const text = String.raw`{"columns":[{"name":"a","type":"text[]"},{"name":"n","type":"numeric"}],"rows":[[["\"],\n\\"],1.10]],"error":{"code":"22012"}}`;
  for (let size = 1; size <= text.length; size++) {
    const result = new JsonResult();
    for (let at = 0; at < text.length; at += size) result.push(text.slice(at, at + size));
    assert.deepEqual([result.end()?.code, result.cells(0, 1)], ['22012', ['1.10']]);
    assert.deepEqual(JSON.parse(jsonParts(result, [0]).join('')), [{ a: ['"],\n\\'], n: 1.1 }]);
  }
});

test('without a session, the text tells what would have lasted', async () => {
  const bodies: Record<string, string> = { a: 'select "B"()', B: 'begin set role r; end', again: 'select again()' };
  const bodiesOf = (names: string[]) => Promise.resolve(names.flatMap((name) => bodies[name] ?? []));
  const lasting = [
    'select 1; /**/ SET ROLE r; select 2',
    'set session characteristics as transaction read only',
    "select pg_catalog.set_config('a.b', 'c', false)",
    'create local temporary table t ()',
    'create table pg_temp.t ()',
    'select 1 into temp t',
    'prepare p as select',
    'listen c',
    'declare c cursor with hold for select',
    'select pg_try_advisory_lock(1)',
    "do $$ begin execute format('set role %I', 'r'); end $$",
    'select abs(s.A())',
  ];
  const passing = [
    "update t set temp = '; set role r' -- ; set role r",
    "begin; set local role r; select set_config('a.b', 'c', true); commit",
    'insert into temp values (1) on conflict (n) do update set n = 2',
    'alter role r set search_path = s',
    "create function a() returns void language sql as 'set role r'",
    'select again(), pg_advisory_xact_lock(1)',
  ];
  for (const text of lasting) assert.ok(await leavesState(text, bodiesOf), text);
  for (const text of passing) assert.ok(!(await leavesState(text, bodiesOf)), text);
});

async function goOn(page: Page, text: RegExp): Promise<void> {
  await page.locator('.session-lost', { hasText: text }).waitFor();
  await button(page, 'Go on without a session').click();
}

test('without a session, the editor runs over HTTP and stops where one is missed', async () => {
  await sql(`create table kept as select 9007199254740993 n;
             create procedure move_on() language plpgsql as 'begin set search_path = other; end'`);
  const page = await newPage();
  const runsInNewTab = async () => {
    await button(page, 'New tab').click();
    await run(page, 'table kept');
    await eventually(() => gridRow(page, 1), ['9007199254740993']);
    await page.getByText('No session: each run is one transaction').waitFor();
  };
  await page.goto(ORIGIN);
  await signIn(page, 'postgres');
  await run(page, 'set search_path = other');

  await withSetting('protocols', 'postgres,http', async () => {
    await page.reload();
    await button(page, 'Start a new session').click();
    await page.reload();
    await run(page, 'delete from kept', 'failed');
    await goOn(page, /no session.*Nothing was run/);

    await run(page, 'set search_path = other');
    await write(page, 'delete from kept');
    await page.keyboard.press('Control+Enter');
    await page.reload();
    await goOn(page, /is gone/);
    await run(page, 'call move_on()');
    await goOn(page, /is gone/);
    await runAll(page, 'begin; delete from kept', 'failed');
    await goOn(page, /rolled back/);
    await run(page, 'delete from kept', 'failed', 'Control+Shift+E');

    const sleeping = () =>
      sql("select 1 from pg_stat_activity where query = 'select pg_sleep(601)' and state = 'active'");
    await run(page, 'select pg_sleep(601)', 'running');
    await eventually(sleeping, [[1]]);
    await page.keyboard.press('Escape');
    await page.locator('[data-state=canceled]').waitFor();
    await eventually(sleeping, []);
    await run(page, 'copy kept to stdout');
    await eventually(() => gridRow(page, 1), ['9007199254740993']);
    await runsInNewTab();
  });

  // As host rules refuse.
  const refusal = Buffer.from(encode('E', 'SFATAL', 'C28000', 'Mno host rule', ''));
  await page.routeWebSocket(/v2/, (socket) => socket.onMessage(() => socket.send(refusal)));
  await page.reload();
  await runsInNewTab();
  await page.close();
  await sql('drop table kept; drop procedure move_on');
});
