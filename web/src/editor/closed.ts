// The texts of tabs that were closed, or that another window's tabs have replaced in the browser's storage.
import { login } from '../api/client';
import { withoutPasswords } from '../lib/passwords';
import { load, save, Store } from '../lib/store';

export interface ClosedTab {
  text: string;
  name?: string;
  time: number;
}

const TABS_MAX = 50;
/** The older tabs beyond this are forgotten, so that they leave room in the storage for the open ones. */
const CHARS_MAX = 1_000_000;

const key = () => `closed.${login.value?.user ?? ''}`;
const stored = () => load<ClosedTab[]>('localStorage', key(), []);

/** The newest first. */
export const closedTabs = new Store(stored());
login.subscribe(() => closedTabs.set(stored()));
addEventListener('storage', (event) => event.key?.endsWith(key()) && closedTabs.set(stored()));

export function setClosedTabs(list: ClosedTab[]): void {
  let chars = 0;
  closedTabs.set(list.slice(0, TABS_MAX).filter(({ text }, i) => i === 0 || (chars += text.length) <= CHARS_MAX));
  save('localStorage', key(), closedTabs.value);
}

export function noteClosed(tabs: Omit<ClosedTab, 'time'>[]): void {
  const added = tabs
    .filter(({ text }) => text.trim() !== '')
    .map(({ text, name }) => ({ text: withoutPasswords(text), name, time: Date.now() }));
  if (added.length === 0) return;
  const texts = new Set(added.map(({ text }) => text));
  setClosedTabs([...added, ...closedTabs.value.filter(({ text }) => !texts.has(text))]);
}
