// The tree of objects and the saved queries beside the editor.
import assert from 'node:assert/strict';
import { ident } from '../src/lib/sql';
import { button, eventually, gridRow, ODD, sql, typeInto } from './browser';
import { editorTest, editorText, write } from './typing';

editorTest(
  'the tree finds a column among 500 relations, and inserts names that run',
  `create schema "user"; create table "user".${ident(ODD.text)} as select 7 as "<img src=needle>";
   do $$ begin for i in 1..500 loop execute format('create view "user".v%s as select 1 as a', i); end loop; end $$`,
  async (page) => {
    const items = page.getByRole('treeitem');
    const search = page.getByLabel('Table or column');
    await button(page, 'Reload the tree').click();
    await typeInto(search, 'user.v');
    await items.getByText('500', { exact: true }).waitFor();
    await page.getByRole('tree').press('End');
    await items.getByText('v99', { exact: true }).waitFor();
    assert.ok((await items.count()) < 50);

    await typeInto(search, 'needle');
    await eventually(() => items.locator('span').allTextContents(), ['user', ODD.shown, '<img src=needle>']);
    await write(page, 'select');
    await items.last().click();
    await page.keyboard.type(' from');
    await page.getByRole('tree').press('ArrowLeft');
    await page.keyboard.press('Enter');
    await page.keyboard.press('Control+Enter');
    await eventually(() => gridRow(page, 1), ['7']);
    await sql('drop schema "user" cascade');
  },
);

editorTest('a saved query outlasts its tab and the page, and holds no password', '', async (page) => {
  const name = '<img src=x>';
  const text = "select '<img src=y>'";
  await write(page, 'select 1');
  await page.keyboard.press('Control+s');
  await page.keyboard.type(`${name}\n`);
  await page.getByText('Query saved').waitFor();
  await write(page, text);
  await button(page, 'Save').click();
  await button(page, 'Replace').click();
  await write(page, "password 'x'");
  await page.keyboard.press('Control+s');
  await page.keyboard.press('Enter');
  await page.getByRole('alert').getByText('never stored').waitFor();
  await page.reload();
  await button(page, 'Saved').click();
  await page.locator('.saved-queries').getByText(name).click();
  await eventually(() => editorText(page), text);
  assert.equal(await page.locator('.tab.active').textContent(), name);
  assert.equal(await page.locator('.saved-queries code').textContent(), text);
  await button(page, 'Delete query').click();
  await button(page, 'Delete').click();
  await page.getByText('No queries.').waitFor();
});
