// The browser, and the server that the tests drive it against.
import assert from 'node:assert/strict';
import { mkdir, readdir, readFile, rm } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Browser, chromium, firefox, type Locator, type Page } from 'playwright-core';
import { test } from './tap';

export const PORT = process.env.RUSTDB_PORT ?? '';
export const ORIGIN = `http://127.0.0.1:${PORT}`;
/** A name that the browser resolves to the server's address, as after DNS rebinding. */
export const OTHER_HOST = 'rebound.test';

/** Markup, both quotes, a backslash and a line end. `shown` is how one line presents it. */
export const ODD = { text: `<img src=x onerror=alert(1)>"q'\\\n&lt;`, shown: `<img src=x onerror=alert(1)>"q'\\↵&lt;` };

const PATIENCE_MS = Number(process.env.RUSTDB_PATIENCE_MS ?? 60_000);
const IS_FIREFOX = process.env.RUSTDB_BROWSER === 'firefox';
const DOWNLOADS = `${process.env.RUSTDB_FOLDER ?? ''}/downloads`;
let browser: Browser | undefined;

/** Neither browser can resolve a name of the Internet. Firefox is driven by WebDriver BiDi, which needs no patched build. */
function launch(): Promise<Browser> {
  const executablePath = process.env.RUSTDB_BROWSER_PROGRAM;
  if (IS_FIREFOX) {
    const firefoxUserPrefs = { 'network.dns.disabled': true, 'network.proxy.type': 0, 'network.trr.mode': 5 };
    return firefox.launch({ executablePath, channel: 'moz-firefox', firefoxUserPrefs, downloadsPath: DOWNLOADS });
  }
  return chromium.launch({
    executablePath,
    args: [
      ...['--disable-gpu', '--disable-quic', '--disable-background-networking', '--disable-component-update'],
      '--no-proxy-server',
      `--host-resolver-rules=MAP ${OTHER_HOST} 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1`,
    ],
  });
}

export async function newPage(): Promise<Page> {
  browser ??= await launch();
  const page = await browser.newPage({ viewport: { width: 1280, height: 800 }, reducedMotion: 'reduce' });
  page.setDefaultTimeout(PATIENCE_MS);
  return page;
}

export async function closeBrowser(): Promise<void> {
  await browser?.close();
}

export function post(
  query: string,
  authorization = `Basic ${btoa('postgres:')}`,
  signal?: AbortSignal,
): Promise<Response> {
  return fetch(`${ORIGIN}/query`, { method: 'POST', body: query, headers: { authorization }, signal });
}

/** Runs SQL beside the browser, as the administrator. */
export async function sql(query: string): Promise<unknown[][]> {
  const response = await post(query);
  const text = await response.text();
  assert.equal(response.status, 200, text);
  return (JSON.parse(text) as { rows: unknown[][] }).rows;
}

export async function eventually<T>(read: () => Promise<T>, expected: T): Promise<void> {
  const deadline = Date.now() + PATIENCE_MS;
  for (;;) {
    const actual = await read();
    if (JSON.stringify(actual) === JSON.stringify(expected)) return;
    if (Date.now() > deadline) assert.deepEqual(actual, expected);
    await sleep(25);
  }
}

export const button = (within: Page | Locator, name: string): Locator =>
  within.getByRole('button', { name, exact: true });
export const gridRow = (page: Page, n: number): Promise<string[]> =>
  page.locator(`[aria-rowindex="${n + 1}"] [role=gridcell]`).allTextContents();

/** Playwright reports no download of a blob in Firefox, so this waits for the file. */
async function downloadedByFirefox(trigger: Locator): Promise<string> {
  await rm(DOWNLOADS, { recursive: true, force: true });
  await mkdir(DOWNLOADS);
  await trigger.click();
  let text = '';
  await eventually(async () => {
    const [name] = (await readdir(DOWNLOADS)).filter((file) => !file.endsWith('.part'));
    text = name === undefined ? '' : await readFile(`${DOWNLOADS}/${name}`, 'utf8').catch(() => '');
    return text !== '';
  }, true);
  return text;
}

/** The file that a click on `trigger` downloads. */
export async function downloaded(page: Page, trigger: Locator): Promise<string> {
  if (IS_FIREFOX) return downloadedByFirefox(trigger);
  const [download] = await Promise.all([page.waitForEvent('download'), trigger.click()]);
  return readFile(await download.path(), 'utf8');
}

/** Presses Ctrl+C, and waits until the clipboard has `expected`. */
export async function expectCopy(page: Page, expected: string): Promise<void> {
  await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
  await page.keyboard.press('Control+c');
  await eventually(() => page.evaluate(() => navigator.clipboard.readText()), expected);
}

/** Runs `body` while another session, whose pid it gets, holds the locks of `statement`. */
export async function whileLocked(statement: string, body: (pid: number) => Promise<void>): Promise<void> {
  const holder = post(`${statement}; select pg_sleep(600)`);
  const holders = () => sql(`select pid from pg_stat_activity where wait_event = 'PgSleep'`);
  await eventually(async () => (await holders()).length, 1);
  const pid = Number((await holders())[0]?.[0]);
  try {
    await body(pid);
  } finally {
    await sql(`select pg_cancel_backend(${pid})`);
    await holder;
  }
}

/** With RUSTDB_SCREENSHOTS, saves the page in both themes to that folder. */
export async function screenshot(page: Page, name: string): Promise<void> {
  const folder = process.env.RUSTDB_SCREENSHOTS;
  if (!folder) return;
  for (const theme of ['dark', 'light']) {
    await page.evaluate((chosen) => (document.documentElement.dataset.theme = chosen), theme);
    await page.screenshot({ path: `${folder}/${name}-${theme}.png` });
  }
}

/** Replaces the text of a field, key by key. */
export async function typeInto(field: Locator, text: string): Promise<void> {
  await field.press('Control+a');
  await field.press('Backspace');
  await field.pressSequentially(text);
}

export async function signIn(page: Page, user: string, password = ''): Promise<void> {
  await typeInto(page.getByLabel('Role', { exact: true }), user);
  await typeInto(page.getByLabel('Password'), password);
  await page.keyboard.press('Enter');
}

/** Runs `body` in a window of its own, in which `user` has signed in at the page with this path. */
export async function asUser(user: string, path: string, body: (page: Page) => Promise<void>, password = '') {
  const page = await newPage();
  await page.goto(`${ORIGIN}/#/${path}`);
  await signIn(page, user, password);
  await body(page).finally(() => page.close());
}

let shared: Page | undefined;
const faults: string[] = [];

async function openConsole(): Promise<Page> {
  const page = await newPage();
  page.on('pageerror', (error) => faults.push(error.message));
  // The browser logs each violation of the content security policy, and also each status above 399.
  page.on('console', (message) => {
    if (message.type() === 'error' && !message.text().includes('responded with a status')) faults.push(message.text());
  });
  page.on('request', (request) => {
    if (!/^(data|blob):/.test(request.url()) && !request.url().startsWith(`${ORIGIN}/`)) faults.push(request.url());
  });
  await page.goto(ORIGIN);
  await signIn(page, 'postgres');
  await page.getByRole('navigation').waitFor();
  return page;
}

/** A case on a page of the console, signed in as the administrator. No text may have become markup at its end. */
export function consoleTest(name: string, title: string, setup: string, body: (page: Page) => Promise<void>): void {
  test(name, async () => {
    await sql(setup);
    const page = (shared ??= await openConsole());
    shared = undefined; // after a failure the next case gets a new one
    await page.getByRole('navigation').getByLabel(title).click();
    await body(page);
    assert.equal(await page.locator('img[src]').count(), 0);
    assert.deepEqual(faults.splice(0), []);
    shared = page;
  });
}
