// The editor's tabs with their sessions, and the history. They outlive the page, so a statement runs on while the user
// looks at another one.
import { login, loginEnd } from '../api/client';
import type { Kept } from '../lib/kept';
import { holdsPassword, withoutPasswords } from '../lib/passwords';
import { type Area, load, save, Store } from '../lib/store';
import { navigate } from '../shell/router';
import { noteClosed, setClosedTabs } from './closed';
import type { Cursor } from './code';
import type { Run } from './run';
import { Session, type SessionState } from './session';

export interface Tab {
  id: number;
  text: string;
  /** Of the saved query that it shows. */
  name?: string;
  cursor?: Cursor;
  /** The state of its editor. */
  kept: Kept;
  session: Session;
  run?: Run;
}

/** What is stored beside the text of a tab. */
interface TabDetails {
  name?: string;
  cursor?: Cursor;
  isActive?: boolean;
  state?: SessionState;
}

export interface HistoryEntry {
  text: string;
  database: string;
  time: number;
  elapsedMs: number;
  outcome: string;
  failed: boolean;
}

const HISTORY_ENTRIES_MAX = 200;
const HISTORY_CHARS_MAX = 10_000;

export const tabs = new Store<Tab[]>([]);
export const activeTab = new Store(0);
export const history = new Store<HistoryEntry[]>([]);

let owner: string | undefined;
let database: string | undefined;
let lastId = 0;
/** The texts that this window last loaded or shared. Any others in the shared storage are another window's. */
let sharedTexts: string[] = [];
let areTabsStored = true;

function newTab(text: string, { name, cursor, state }: TabDetails = {}): Tab {
  const session = new Session(state);
  session.state.subscribe(() => storeTabs(false));
  return { id: ++lastId, text, name, cursor, kept: new Map(), session };
}

function endSession({ session, run }: Tab, why: string): void {
  session.end(why);
  run?.cancel();
}

/** After a reload a window has its own tabs again. A new window gets those that were edited last. */
function loadTabs(user: string): void {
  const area = load<string[] | null>('sessionStorage', `tabs.${user}`, null) ? 'sessionStorage' : 'localStorage';
  const texts = load<string[]>(area, `tabs.${user}`, []);
  const details = load<TabDetails[]>(area, `tabDetails.${user}`, []);
  const list = (texts.length > 0 ? texts : ['']).map((text, i) => newTab(text, details[i]));
  sharedTexts = texts;
  tabs.set(list);
  activeTab.set((list.find((_, i) => details[i]?.isActive) ?? list[0])?.id ?? 0);
}

function detailsOf({ id, text, name, cursor, session, run }: Tab): TabDetails {
  const state = { wasRunning: run?.state === 'running', ...session.state.value };
  const stored = (offset: number) => withoutPasswords(text.slice(0, offset)).length;
  const storedCursor = cursor && { anchor: stored(cursor.anchor), head: stored(cursor.head) };
  return { name, cursor: storedCursor, isActive: id === activeTab.value, state };
}

/**
 * Only an edit replaces the tabs that another window has stored: the end of an idle session must not. They then count
 * as closed, because that window may be gone.
 */
function storeTabs(isEdit = true): void {
  if (owner === undefined || tabs.value.length === 0) return;
  const [key, detailsKey] = [`tabs.${owner}`, `tabDetails.${owner}`];
  const texts = tabs.value.map(({ text }) => withoutPasswords(text));
  const details = tabs.value.map(detailsOf);
  const store = (area: Area) => save(area, key, texts) && save(area, detailsKey, details);
  const shared = load('localStorage', key, texts);
  areTabsStored = store('sessionStorage');
  if (!isEdit && JSON.stringify(shared) !== JSON.stringify(texts)) return;
  const own = new Set([...sharedTexts, ...texts]);
  noteClosed(shared.filter((text) => !own.has(text)).map((text) => ({ text })));
  if (store('localStorage')) sharedTexts = texts;
  else areTabsStored = false;
}

/** Each role has its own tabs and history, and a session ends with its login. */
function followLogin(): void {
  const next = login.value;
  if (next?.user === owner && next?.database === database) return;
  const why = loginEnd.value ? 'The login has expired or was revoked.' : 'You have signed out.';
  for (const tab of tabs.value) endSession(tab, next ? `You have left the database ${database ?? ''}.` : why);
  database = next?.database;
  if (next?.user === owner) return;
  owner = next?.user;
  if (owner === undefined) tabs.set([]);
  else loadTabs(owner);
  history.set(owner === undefined ? [] : load('localStorage', `history.${owner}`, []));
}

followLogin();
login.subscribe(followLogin);
addEventListener('beforeunload', (event) => {
  const losesText = !areTabsStored && tabs.value.some(({ text }) => text !== '');
  if (losesText || tabs.value.some(({ session }) => session.inTransaction)) event.preventDefault();
});
// A browser may keep a page that was left, with its sockets, for its Back button.
addEventListener('pagehide', () => {
  for (const tab of tabs.value) endSession(tab, 'The page was reloaded or closed.');
  storeTabs(false);
});

function setHistory(entries: HistoryEntry[]): void {
  history.set(entries.slice(0, HISTORY_ENTRIES_MAX));
  save('localStorage', `history.${owner ?? ''}`, history.value);
}

export function clearHistory(): void {
  setHistory([]);
  setClosedTabs([]);
}

/** A move of the cursor alone is stored with the next change, or when the page is left. */
export function changeTab(id: number, change: Partial<Pick<Tab, 'text' | 'name' | 'cursor'>>): void {
  const before = tabs.value.find((tab) => tab.id === id);
  tabs.set(tabs.value.map((tab) => (tab === before ? { ...tab, ...change } : tab)));
  if (change.name !== undefined || change.text !== before?.text) storeTabs();
}

export function setRun(id: number, run: Run): void {
  const before = tabs.value.find((tab) => tab.id === id);
  tabs.set(tabs.value.map((tab) => (tab === before ? { ...tab, run } : tab)));
  if (before && before.run?.state !== run.state) storeTabs(false);
}

export function selectTab(id: number): void {
  activeTab.set(id);
  storeTabs(false);
}

/** A text takes the place of an empty tab that has run nothing. */
export function openTab(text = '', name?: string): Tab {
  const tab = newTab(text, { name });
  tabs.set([...tabs.value.filter((other) => text === '' || other.text !== '' || other.run), tab]);
  activeTab.set(tab.id);
  storeTabs();
  navigate('editor');
  return tab;
}

export function closeTab(tab: Tab): void {
  const at = tabs.value.findIndex(({ id }) => id === tab.id);
  endSession(tab, 'The tab was closed.');
  noteClosed(tabs.value.filter(({ id }) => id === tab.id));
  tabs.set(tabs.value.filter(({ id }) => id !== tab.id));
  const neighbour = tabs.value[Math.max(0, at - 1)];
  if (!neighbour) openTab();
  else if (activeTab.value === tab.id) activeTab.set(neighbour.id);
  storeTabs();
}

export function remember(text: string, database: string, run: Run): void {
  if (holdsPassword(text) || text.length > HISTORY_CHARS_MAX) return;
  const outcome = run.problem?.code ?? (run.state === 'done' ? run.result.tag : run.state);
  const entry = { text, database, time: Date.now(), elapsedMs: run.elapsedMs, outcome, failed: run.state !== 'done' };
  const stored = load('localStorage', `history.${owner ?? ''}`, history.value); // with those of other windows
  setHistory([entry, ...stored.filter((other) => other.text !== text)]);
}
