// What the tests of the SQL editor share. They type key by key, with Enter for each line end.
import type { Page } from 'playwright-core';
import { button, consoleTest } from './browser';

export const editorTest = (name: string, setup: string, body: (page: Page) => Promise<void>): void =>
  consoleTest(name, 'SQL editor', setup, async (page) => {
    await page.locator('.cm-content').waitFor();
    for (let n = await button(page, 'Close tab').count(); n > 0; n--) await button(page, 'Close tab').first().click();
    await body(page);
  });

export const editorText = async (page: Page): Promise<string> =>
  (await page.locator('.cm-line').allTextContents()).join('\n');

/** Replaces the text of the active tab. */
export async function write(page: Page, text: string): Promise<void> {
  await page.locator('.cm-content').press('Control+a');
  await page.keyboard.press('Backspace');
  await page.keyboard.type(text);
}

/** The key press itself removes the output of the run before. */
export async function run(page: Page, text: string, state = 'done', keys = 'Control+Enter'): Promise<void> {
  await write(page, text);
  await page.keyboard.press(keys);
  await page.locator(`[data-state=${state}]`).waitFor();
}

export const runAll = (page: Page, text: string, state = 'done'): Promise<void> =>
  run(page, text, state, 'Control+Shift+Enter');
