// The page of roles and tokens.
import assert from 'node:assert/strict';
import type { Page } from 'playwright-core';
import { asUser, button, consoleTest, post, screenshot, sql } from './browser';

async function manageRoleAndToken(page: Page): Promise<void> {
  const name = `<img src=x> "o'd"`;
  const dialog = page.locator('dialog');
  const finish = async (verb: string) => {
    await button(dialog, verb).click();
    await dialog.waitFor({ state: 'detached' });
  };
  await button(page, 'New role').click();
  await dialog.getByLabel('Name').fill(name);
  await dialog.getByLabel('Password').fill("it's\\secret");
  await finish('Create');
  const row = page.getByLabel('Roles', { exact: true }).getByRole('row', { name });
  await row.getByText('Read-only').waitFor();

  await button(page, 'New token').click();
  await dialog.getByLabel('Role').selectOption(name);
  await dialog.getByLabel('Lifetime').selectOption('1 year');
  await dialog.getByLabel('Your password').fill('sesame');
  await button(dialog, 'Create').click();
  const token = await dialog.locator('pre').innerText();
  await page.keyboard.press('Escape');
  assert.deepEqual(await sql('select extract(day from max(expires_at - created_at))::int from rustdb_tokens'), [[365]]);
  const insertion = async () => (await post('insert into guarded values (1)', `Bearer ${token}`)).status;
  assert.equal(await insertion(), 403);
  await button(row, 'Edit role').click();
  await dialog.getByLabel('Regular').check();
  await finish('Save');
  assert.equal(await insertion(), 200);
  await button(page.getByLabel('Tokens', { exact: true }).getByRole('row', { name }), 'Revoke token').click();
  await finish('Revoke');
  assert.equal(await insertion(), 401);
  await button(row, 'Drop role').click();
  await finish('Drop');
  await row.waitFor({ state: 'detached' });
}

const WARDEN = `create table guarded (n int); create user warden superuser password 'sesame'`;

consoleTest('roles and tokens are made and ended', 'Roles and tokens', WARDEN, async (page) => {
  await button(page, 'New token').click();
  await page.getByText('You are signed in without a password').waitFor();
  assert.equal(await button(page, 'Create').count(), 0);
  await page.keyboard.press('Escape');

  await asUser('warden', 'roles', manageRoleAndToken, 'sesame');
  await sql('drop role warden');
});

const LONG_NAME = 'W'.repeat(63);
const GROUPS = `
  create role editors in role pg_regular; create user ann in role editors;
  create role clerks; create table ledger (n int); grant insert (n) on ledger to clerks;
  create user bob in role clerks, pg_readonly; create user "${LONG_NAME}" in role pg_readonly`;

consoleTest('the list of roles shows what their groups give them', 'Roles and tokens', GROUPS, async (page) => {
  const row = (name: string) =>
    page.getByLabel('Roles', { exact: true }).getByRole('row', { name: new RegExp(`^${name}`) });
  await page.reload();
  await button(row('ann'), 'Edit role').click();
  await page.locator('dialog').getByLabel('Read-only').check();
  await page.getByText('can do more than that, as a member of editors').waitFor();
  await button(page, 'Save').click();
  await page.locator('dialog').waitFor({ state: 'detached' });
  await row('ann').getByText('Regular').waitFor();
  await row('bob').getByText('Reads all, writes by grants').waitFor();
  await row('WWW').getByText('Read-only').waitFor();
  await screenshot(page, 'roles');
  assert.ok(((await button(row('ann'), 'Drop role').boundingBox())?.x ?? Infinity) < 1250);
  await sql(`drop table ledger; drop role ann, bob, editors, clerks, "${LONG_NAME}"`);
});
