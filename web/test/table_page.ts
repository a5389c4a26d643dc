// What the tests of the page Tables share.
import type { Locator, Page } from 'playwright-core';
import { button, downloaded, ORIGIN } from './browser';

export const cells = (page: Page) => (): Promise<string[]> => page.getByRole('gridcell').allTextContents();
export const cell = (page: Page, name: string): Locator => page.getByRole('gridcell', { name, exact: true }).first();
/** Both count from 1. */
export const cellAt = (page: Page, row: number, column: number): Locator =>
  page.locator(`[aria-rowindex="${row + 1}"] [aria-colindex="${column}"]`);
export const input = (page: Page, name: string): Locator => page.locator('dialog').getByLabel(name, { exact: true });
export const field = (page: Page, name: string): Locator =>
  page.locator('.value-field', { has: page.getByLabel(name, { exact: true }) });

export async function openTable(page: Page, name: string): Promise<void> {
  await page.goto(`${ORIGIN}/#/schema/public/${encodeURIComponent(name)}`);
  await page.reload();
}

export async function submit(page: Page, verb = 'Save'): Promise<void> {
  await button(page.locator('dialog'), verb).click();
  await page.locator('dialog').waitFor({ state: 'detached' });
}

export async function exported(page: Page, format: string): Promise<string> {
  await button(page, 'Export rows').click();
  await page.getByRole('radio', { name: new RegExp(`^${format}`) }).check();
  return downloaded(page, button(page, 'Export'));
}
