// Numbers, sizes and times for people to read.
const WHOLE = new Intl.NumberFormat('en-US', { maximumFractionDigits: 0 });
const SHORT = new Intl.NumberFormat('en-US', { notation: 'compact', maximumSignificantDigits: 3 });
const DIGITS = new Intl.NumberFormat('en-US', { maximumSignificantDigits: 3 });

export const count = (n: number): string => WHOLE.format(n);
export const compact = (n: number): string => SHORT.format(Math.round(n * 10) / 10);
export const percent = (share: number): string => `${Number((share * 100).toFixed(1))}%`;
export const plural = (n: number, noun: string): string => `${count(n)} ${noun}${n === 1 ? '' : 's'}`;

export function bytes(n: number): string {
  const units = ['B', 'kB', 'MB', 'GB', 'TB'];
  const power = Math.min(units.length - 1, Math.floor(Math.log2(Math.max(1, n)) / 10));
  return `${DIGITS.format(n / 1024 ** power)} ${units[power] ?? ''}`;
}

export function duration(ms: number): string {
  if (ms === 0) return '0';
  if (ms < 1) return `${DIGITS.format(ms * 1000)} µs`;
  if (ms < 1000) return `${DIGITS.format(ms)} ms`;
  const seconds = Math.floor(ms / 1000);
  const minutes = Math.floor(seconds / 60);
  const hours = Math.floor(minutes / 60);
  if (seconds < 60) return `${DIGITS.format(ms / 1000)} s`;
  if (minutes < 60) return `${minutes} min ${seconds % 60} s`;
  return hours < 48 ? `${hours} h ${minutes % 60} min` : `${Math.floor(hours / 24)} days`;
}

const twoDigits = (n: number): string => String(n).padStart(2, '0');

export function clock(time: number): string {
  const d = new Date(time);
  return [d.getHours(), d.getMinutes(), d.getSeconds()].map(twoDigits).join(':');
}

/** In the browser's time zone. */
export function dateTime(time: string | number | null): string {
  if (time === null) return '–';
  const d = new Date(time);
  if (Number.isNaN(d.getTime())) return String(time); // "infinity"
  return `${d.getFullYear()}-${twoDigits(d.getMonth() + 1)}-${twoDigits(d.getDate())} ${clock(d.getTime())}`;
}

/** Text for one line of limited length, with a visible sign for each line end. */
export function oneLine(text: string, lengthMax = 300): string {
  return (text.length > lengthMax ? `${text.slice(0, lengthMax)}…` : text).replace(/\r\n|[\r\n]/g, '↵');
}

export const shellWord = (text: string): string =>
  /^[\w.-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;

export const MODIFIER = typeof navigator !== 'undefined' && navigator.userAgent.includes('Mac') ? '⌘' : 'Ctrl';

/** A length of CSS. Preact adds no unit to a number in `style`. */
export const px = (pixels: number): string => `${pixels}px`;
