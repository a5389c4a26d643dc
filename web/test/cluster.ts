// The page Cluster, on three nodes. tests/wire/test_console_browser.py starts them and runs this.
import assert from 'node:assert/strict';
import { button, closeBrowser, consoleTest, eventually, gridRow, post, sql, typeInto } from './browser';
import { runCases } from './tap';
import { editorTest, run, runAll } from './typing';

consoleTest('nodes and jobs are shown, and a node is drained, added and removed', 'Cluster', '', async (page) => {
  const nodes = page.getByLabel('Nodes', { exact: true });
  const dialog = page.locator('dialog');
  const column = (n: number) => nodes.locator(`tbody td:nth-child(${n})`).allTextContents();
  const confirm = async (verb: string) => {
    await button(dialog, verb).click();
    await dialog.waitFor({ state: 'detached' });
  };
  await eventually(() => column(3), ['up', 'up', 'up']);
  await eventually(async () => (await column(4)).sort(), ['follower', 'follower', 'leader']);
  await eventually(async () => (await column(6)).filter((lag) => /^\d/.test(lag)).length, 3);
  await nodes.getByText('survives the loss of 1 of 3 voters').waitFor();
  const jobs = page.getByLabel('Jobs', { exact: true });
  await eventually(() => jobs.locator('tbody .badge').allTextContents(), ['done', 'done']);

  await button(nodes.getByRole('row', { name: 'follower' }).last(), 'Drain node').click();
  await confirm('Drain');
  await jobs.getByText('it keeps its vote').waitFor();
  await button(nodes.getByRole('row', { name: 'draining' }), 'Resume node').click();
  await confirm('Resume');
  await eventually(() => column(3), ['up', 'up', 'up']);

  await button(page, 'Add a node').click();
  await typeInto(dialog.getByLabel('Address'), '<img src=x>');
  await button(dialog, 'Make a token').click();
  await dialog.getByRole('alert').getByText('22023').waitFor();
  await typeInto(dialog.getByLabel('Address'), '127.0.0.1:7');
  await button(dialog, 'Make a token').click();
  await dialog.getByText('--join token').waitFor();
  assert.match(await dialog.locator('pre').first().innerText(), /^\S{40,}$/);
  await page.keyboard.press('Escape');
  await button(nodes.getByRole('row', { name: 'joining' }), 'Remove node').click();
  await confirm('Remove');
  await eventually(() => sql('select count(*) from rustdb_nodes'), [[3]]);
});

consoleTest('a setting is shown while the nodes differ in it', 'Cluster', '', async (page) => {
  const card = page.getByLabel('Settings that differ', { exact: true });
  await sql(`alter system set extension_directory = 'extensions'`);
  await sql('select pg_reload_conf()');
  await eventually(() => card.getByText('extension_directory').count(), 3);
  await sql('alter system reset extension_directory');
  await sql('select pg_reload_conf()');
  await card.waitFor({ state: 'detached' });
});

consoleTest('the groups and shards of a distributed table are shown', 'Cluster', '', async (page) => {
  await sql(`create table spread with (distributed_by = 'k', shards = 3) as select generate_series(1, 30) as k`);
  await sql('select rustdb_cluster_wait()');
  const groups = page.getByLabel('Groups', { exact: true });
  await eventually(() => groups.locator('tbody td:nth-child(4)').allTextContents(), ['1', '1', '1']);
  await page.getByLabel('Shards', { exact: true }).getByText('1 in 1, 1 in 2, 1 in 3').waitFor();
  await page
    .getByLabel('Jobs', { exact: true })
    .getByText(/2 of 2 shards, [1-9]\d* rows/)
    .waitFor();
});

consoleTest('work that crosses groups gets advice', 'Cluster', '', async (page) => {
  await sql(`do $$ begin for i in 1..1500 loop perform count(*) from spread; commit; end loop; end $$`);
  await page.getByLabel('Locality', { exact: true }).getByText('Filter by the distribution key').waitFor();
});

consoleTest('each database is shown with its group', 'Cluster', '', async (page) => {
  const card = page.getByLabel('Databases', { exact: true });
  const row = card.getByRole('row', { name: '<i>shop' });
  await sql('alter system set cluster_spread_databases = on');
  await sql('select pg_reload_conf()');
  await eventually(() => sql('show cluster_spread_databases'), [['on']]);
  await sql('create database "<i>shop"');
  await sql(`select rustdb_move_database('<i>shop', 3)`);
  await sql('select rustdb_cluster_wait()');
  await eventually(() => row.locator('td:nth-child(2)').allTextContents(), ['3']);
  await card.getByRole('row', { name: 'postgres' }).getByText('Cannot move').waitFor();
});

editorTest('a tab loses its session with the leader, and its next one is relayed', '', async (page) => {
  await run(page, 'select 1 into temp t');
  await sql('select rustdb_switchover(min(id)) from rustdb_nodes where id <> rustdb_node_id()');
  await button(page, 'Start a new session').click();
  await eventually(async () => (await post('select from spread').catch(() => undefined))?.ok, true);
  await runAll(page, "begin; set schema 'public'; delete from spread");
  assert.deepEqual(await page.locator('.session-bar code').allTextContents(), ['postgres', 'public']);
  await run(page, 'table spread', 'done', 'Control+Shift+E');
  await run(page, 'insert into spread values (1), (2), (3) returning 7');
  await eventually(() => gridRow(page, 3), ['7']);
  await run(page, 'select pg_sleep(600)', 'running');
  await page.keyboard.press('Escape');
  await page.getByText('Transaction failed').waitFor();
});

void runCases(process.argv[2] ?? '').finally(closeBrowser);
