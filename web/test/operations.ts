// The pages that monitor and govern, and the login.
import assert from 'node:assert/strict';
import { ident } from '../src/lib/sql';
import { asUser, button, consoleTest, eventually, newPage, ODD, ORIGIN, post, signIn, sql } from './browser';
import { test } from './tap';
import { run } from './typing';

consoleTest('the overview shows live figures and resources', 'Overview', '', async (page) => {
  await eventually(
    async () => (await page.locator('.tile b').allTextContents()).filter((text) => /^\d/.test(text)).length,
    6,
  );
  // Each line of each chart has found its series in /metrics.
  await eventually(() => page.locator('.legend', { hasText: /^(?!p\d).*–/ }).allTextContents(), []);
  assert.equal(await page.locator('.chart canvas').count(), 9);
  await page.getByLabel('Resources').getByText('buffer_pool').waitFor();
});

consoleTest('top statements count calls', 'Statements', '', async (page) => {
  for (const n of [1, 2, 3]) await sql(`select ${n} as "<img src=counted>"`);
  await page.getByLabel('Search statements').fill('pg_table_is_visible'); // in a query of the console's own
  await page.getByText('No statements.').waitFor();
  await page.getByLabel('Search statements').fill('counted');
  await eventually(() => page.locator('td code').allTextContents(), ['select $1 as "<img src=counted>"']);
  await page.locator('td code').click();
  assert.match(await page.locator('dialog').innerText(), /Calls\s+3\b/);
  await page.keyboard.press('Escape');
});

consoleTest(
  'index advice leads to an index, and names a duplicate',
  'Statements',
  `create table advised as select n as "<img src=n>", repeat('x', 100) as pad from generate_series(1, 5000) n;
   create index first_pad on advised (pad); create index "<img src=second>" on advised (pad); analyze advised;
   select * from advised where "<img src=n>" = 7`,
  async (page) => {
    const open = () => page.getByRole('navigation').getByLabel('Index advice').click();
    const surplus = page.getByLabel('Unused and duplicate');
    const row = page.getByLabel('Missing').getByRole('row', { name: 'public.advised ("<img src=n>")' });
    await open();
    await surplus.getByRole('row', { name: /img src=second.*duplicate It has the same keys as first_pad/ }).waitFor();
    await surplus.getByRole('row', { name: /^first_pad advised unused/ }).waitFor();
    await button(row, '1 statement').click();
    assert.match(await page.locator('dialog').innerText(), /times cheaper:\s+select \* from advised where/);
    await page.keyboard.press('Escape');
    await button(row, 'Open in the editor').click();
    await page.locator('.cm-content', { hasText: 'CREATE INDEX' }).press('Control+Enter');
    await eventually(() => sql("select count(*) from pg_indexes where tablename = 'advised'"), [[3]]);
    await open();
    await surplus.getByRole('row', { name: /^first_pad/ }).waitFor();
    assert.equal(await row.count(), 0);
  },
);

consoleTest(
  'a lock wait is shown, and sessions are canceled and terminated',
  'Sessions',
  'create table contested ()',
  async (page) => {
    const sqlstate = async (query: string) => ((await (await post(query)).json()) as { code: string }).code;
    const holder = sqlstate('lock contested; select pg_sleep(600)');
    await eventually(() => sql("select count(*) from pg_locks where relation = 'contested'::regclass"), [[1]]);
    const waiter = sqlstate('select * from contested');
    const waits = page.getByLabel('Lock waits');
    await button(waits.getByRole('row', { name: 'waits for AccessShareLock on contested' }), 'Cancel').click();
    await button(page, 'Cancel statement').click();
    assert.equal(await waiter, '57014');
    await button(page.getByLabel('All sessions').getByRole('row', { name: 'pg_sleep' }), 'Terminate').click();
    await button(page.locator('dialog'), 'Terminate').click();
    assert.equal(await holder, '57P01');
  },
);

consoleTest('Cancel spares the statement that has followed the one it shows', 'Sessions', '', async (page) => {
  const isSleeping = (text: string) =>
    eventually(() => sql(`select count(*) from pg_stat_activity where query = '${text}' and state = 'active'`), [[1]]);
  const [first, second] = ['select pg_sleep(601)', 'select pg_sleep(602)'];
  const cancel = (text: string) => sql(`select pg_cancel_backend(pid) from pg_stat_activity where query = '${text}'`);
  await asUser('postgres', 'editor', async (other) => {
    await run(other, first, 'running');
    await button(page.getByLabel('All sessions').getByRole('row', { name: first }), 'Cancel').click();
    await cancel(first);
    await other.locator('[data-state=failed]').waitFor();
    await run(other, second, 'running');
    await isSleeping(second);
    await button(page, 'Cancel statement').click();
    await page.getByText('This statement has ended already.').waitFor();
    await isSleeping(second);
    await cancel(second);
  });
  await page.keyboard.press('Escape');
});

consoleTest(
  'the audit log is searched',
  'Audit log',
  `create view ${ident(`seen ${ODD.text}`)} as select 1`,
  async (page) => {
    await button(page, 'ddl').click();
    await page.getByLabel('Search records').fill('seen <img');
    await eventually(() => page.locator('tbody .badge').allTextContents(), ['ddl']);
    await page.locator('tbody .link').click();
    assert.ok((await page.locator('dialog pre').textContent())?.includes(ident(`seen ${ODD.text}`)));
    await page.keyboard.press('Escape');

    const time = await page.locator('tbody .link').innerText();
    await button(page, 'all').click();
    await page.getByLabel('Search records').fill('seen <img grpc');
    await page.getByText('No records.').waitFor();
    await page.getByLabel('Search records').fill(`seen <img ${time} DDL http`);
    await eventually(() => page.locator('tbody .badge').allTextContents(), ['ddl']);
  },
);

consoleTest('a single server says how to start a cluster', 'Cluster', '', async (page) => {
  await page.getByText('This is a single server').waitFor();
  assert.equal(await button(page, 'Add a node').count(), 0);
});

consoleTest('each page fits a narrow window in the dark', 'SQL editor', '', async (page) => {
  await page.setViewportSize({ width: 390, height: 780 });
  await button(page, 'New tab').click();
  await button(page, 'Dark theme').click();
  assert.equal(await page.evaluate(() => getComputedStyle(document.body).colorScheme), 'dark');
  for (const link of await page.getByRole('navigation').getByRole('link').all()) {
    await link.click();
    await link.and(page.locator('[aria-current]')).waitFor();
    await eventually(() => page.getByRole('progressbar').count(), 0);
    const widths = await page.locator('html, main, .page').evaluateAll((all) => all.map((one) => one.scrollWidth));
    const alerts = await page.getByRole('alert').allTextContents();
    assert.deepEqual([page.url(), Math.max(...widths), alerts], [page.url(), 390, []]);
  }
  await page.setViewportSize({ width: 1280, height: 800 });
});

test('a user has only their own rights, until their token ends', async () => {
  await sql('create role "zoë" login');
  const page = await newPage();
  await page.goto(`${ORIGIN}/#/audit`);
  await signIn(page, 'nobody');
  await page.getByRole('alert').waitFor();
  await signIn(page, 'zoë');
  await page.getByRole('alert').getByText('42501').waitFor();
  await button(page, 'Sign out').click();
  await eventually(() => sql("select count(*) from rustdb_tokens where role = 'zoë'"), [[0]]);
  await signIn(page, 'zoë');
  await page.getByRole('navigation').waitFor();
  await sql('alter role "zoë" nologin');
  await page.evaluate(() => (location.hash = '#/sessions'));
  await page.getByText('Your session has ended').waitFor();
  await page.close();
});
