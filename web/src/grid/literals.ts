// Readers for the text in which the server writes times, intervals, addresses, arrays, ranges and rows.
import type { Cell } from '../api/result';

const DAY_S = 86_400;
const MONTHS = 'JanFebMarAprMayJunJulAugSepOctNovDec';
/** The calendar repeats after 400 years. */
const CYCLE_DAYS = 146_097;

/** Of `[+-]h[:m[:s]]`. */
export function clockSeconds(text: string): number {
  const [hours = 0, minutes = 0, seconds = 0] = text.split(':').map((part) => Math.abs(Number(part)));
  return (text.startsWith('-') ? -1 : 1) * (hours * 3600 + minutes * 60 + seconds);
}

/** The seconds of the time in a text, and of its zone's offset. A zone that has a name counts as UTC. */
export function timeOfDay(text: string): [number, number] {
  const [, clock = '0', zone = '0'] = /(\d\d:\d\d:[\d.]+)([+-][\d:]+)?/.exec(text) ?? [];
  return [clockSeconds(clock), clockSeconds(zone)];
}

/** Year, month and day, in every DateStyle. */
function dateParts(text: string, isDayFirst: boolean): (string | number | undefined)[] {
  const [, a, separator, b, c] = /^(\d+)([-/.])(\d+)\2(\d+)/.exec(text) ?? [];
  if (a !== undefined) return a.length > 2 ? [a, b, c] : isDayFirst || separator === '.' ? [c, b, a] : [c, a, b];
  const [, first = '', second = '', , year] = text.split(' '); // Wed Dec 17 07:37:16 1997
  const [month, day] = isDayFirst ? [second, first] : [first, second];
  return [year, MONTHS.indexOf(month) / 3 + 1, day];
}

/** Milliseconds since 1970. Date.parse knows neither BC nor years above 9999. */
export function instantMs(text: string, isDayFirst = false): number {
  if (text.endsWith('infinity')) return text.startsWith('-') ? -Infinity : Infinity;
  const [written = NaN, month = NaN, day = NaN] = dateParts(text, isDayFirst).map(Number);
  const year = text.endsWith(' BC') ? 1 - written : written;
  const cycles = Math.floor((year - 2000) / 400);
  const [clock, zone] = timeOfDay(text);
  return Date.UTC(year - 400 * cycles, month - 1, day) + (cycles * CYCLE_DAYS * DAY_S + clock - zone) * 1000;
}

/** As SQL compares intervals: a month has 30 days. */
const MONTH_S = 30 * DAY_S;
const UNITS_S: Record<string, number | undefined> = { y: 12 * MONTH_S, mo: MONTH_S, d: DAY_S, h: 3600, mi: 60, s: 1 };

/** In every IntervalStyle. */
export function intervalSeconds(text: string): number {
  // In the style sql_standard, a single sign covers all fields.
  if (/^-\d+ [\d:.]+$/.test(text)) return -intervalSeconds(text.slice(1));
  const spelled = text
    .replace(/(?<=T.*)M/, 'mi')
    .replace('M', 'mo')
    .toLowerCase();
  let sum = 0;
  for (const [, amount = '', months, unit = 'd'] of spelled.matchAll(/(-?[\d:.]+)(?:-(\d+))? ?(mo|mi|[ydhs])?/g)) {
    if (amount.includes(':')) sum += clockSeconds(amount);
    else if (months) sum += (12 * Number(amount) + (amount.startsWith('-') ? -1 : 1) * Number(months)) * MONTH_S;
    else sum += Number(amount) * (UNITS_S[unit] ?? NaN);
  }
  return text.endsWith('ago') ? -sum : sum;
}

/** An IPv4 or IPv6 address as 32 or 128 binary digits. */
export function addressBits(address: string): string {
  const bits = (digits: string, base: number, size: number) => parseInt(digits, base).toString(2).padStart(size, '0');
  const group = (text: string) =>
    text.includes('.') ? text.split('.').map((n) => bits(n, 10, 8)) : bits(text, 16, 16);
  const [head = '', tail] = address.split('::').map((half) => half && half.split(':').flatMap(group).join(''));
  return tail === undefined ? head : head.padEnd(128 - tail.length, '0') + tail;
}

const unescaped = (quoted: string) => quoted.slice(1, -1).replace(/[\\"]([^])/g, '$1');

export type Elements = (Cell | Elements)[];

/** Of an array, in SQL's notation or in JSON's. Its bounds are dropped. */
export function arrayElements(text: string, delimiter = ','): Elements {
  const body = text.replace(/^(\[-?\d+:-?\d+\])+=/, '');
  const [open, close, nothing] = body.startsWith('[') ? ['[', ']', 'null'] : ['{', '}', 'NULL'];
  const parts = new RegExp(`"[^"\\\\]*(?:\\\\[^][^"\\\\]*)*"|[^${open}\\${close}${delimiter}]+|[^${delimiter}]`, 'g');
  const stack: Elements[] = [[]];
  for (const [part] of body.slice(1, -1).matchAll(parts)) {
    if (part === open) stack.push([]);
    else if (part === close) stack.at(-2)?.push(stack.pop() ?? []);
    else stack.at(-1)?.push(part.startsWith('"') ? unescaped(part) : part === nothing ? null : part);
  }
  return stack[0] ?? [];
}

/** The fields of a row, or the bounds of a range. */
export function rowFields(text: string): Cell[] {
  const fields = `${text.slice(1, -1)},`.matchAll(/((?:"[^"]*")+|[^,]*),/g);
  return Array.from(fields, ([, field]) => (!field ? null : field.startsWith('"') ? unescaped(field) : field));
}
