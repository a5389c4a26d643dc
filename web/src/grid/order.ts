// The order of values, as ORDER BY has it for their type. Text is in the collation "C".
import type { Cell, Column } from '../api/result';
import {
  addressBits,
  arrayElements,
  type Elements,
  instantMs,
  intervalSeconds,
  rowFields,
  timeOfDay,
} from './literals';
import { kindOf } from './values';

/** What a value is compared by. Lists compare item by item, and null follows everything. */
type Key = number | bigint | string | null | Key[];
type KeyOf = (text: string) => Key;
export type ValueType = Omit<Column, 'name'>;

function compare(a: Key, b: Key): number {
  if (a === null || b === null) return Number(a === null) - Number(b === null);
  if (typeof a !== 'object' && typeof b !== 'object') return a < b ? -1 : a > b ? 1 : 0;
  const x = typeof a === 'object' ? a : [a];
  const y = typeof b === 'object' ? b : [b];
  for (let i = 0; i < x.length && i < y.length; i++) {
    const order = compare(x[i] ?? null, y[i] ?? null);
    if (order !== 0) return order;
  }
  return x.length - y.length;
}

/** JavaScript compares UTF-16 units, which puts the characters above U+FFFF before those from U+E000. */
const textKey: KeyOf = (text) => text.replace(/[\ud800-\udbff]/g, '\uffff$&');

/** The floor and the digits above it, since a double cannot tell all numbers apart. NaN follows the numbers. */
function decimalKey(text: string): Key {
  const [, whole, digits = ''] = /^(-?\d+)(?:\.(\d+))?$/.exec(text) ?? [];
  if (whole === undefined) return floatKey(text);
  const fraction = digits.replace(/0+$/, '');
  if (fraction === '' || !whole.startsWith('-')) {
    const floor = whole.length < 16 ? Number(whole) : BigInt(whole);
    return fraction === '' ? floor : [floor, fraction];
  }
  const rest = 10n ** BigInt(fraction.length) - BigInt(fraction);
  return [BigInt(whole) - 1n, String(rest).padStart(fraction.length, '0')];
}

const floatKey: KeyOf = (text) => (text === 'NaN' ? [Infinity, 1] : Number(text));

function zonedTimeKey(text: string): Key {
  const [clock, zone] = timeOfDay(text);
  return [clock - zone, -zone];
}

function addressKey(text: string): Key {
  const [address = '', mask = '128'] = text.split('/');
  const bits = addressBits(address);
  return [bits.length, bits.slice(0, Number(mask)), bits];
}

function jsonKey(value: unknown): Key {
  if (value === null) return [0];
  if (typeof value === 'string') return [1, textKey(value)];
  if (typeof value !== 'object') return [typeof value === 'number' ? 2 : 3, Number(value)];
  if (Array.isArray(value)) return [4, value.length, value.map(jsonKey)];
  return [5, Object.keys(value).length, Object.entries(value).map(jsonKey)];
}

/** The types of a row's fields are not known, so a field that looks like a number counts as one. */
const rowKey: KeyOf = (text) =>
  rowFields(text).map((field) =>
    field === null ? null : /^-?\d+(\.\d+)?$/.test(field) ? [0, decimalKey(field)] : [1, textKey(field)],
  );

function rangeKey(text: string, boundKey: KeyOf): Key {
  if (text === 'empty') return [];
  const [low, high] = rowFields(text);
  return [
    low ? [boundKey(low), Number(text.startsWith('('))] : [],
    high ? [boundKey(high), Number(text.endsWith(']'))] : null,
  ];
}

const elementKeys = (elements: Elements, keyOf: KeyOf): Key[] =>
  elements.flatMap((item) => (item === null ? [null] : Array.isArray(item) ? elementKeys(item, keyOf) : [keyOf(item)]));

const SIMPLE_TYPES: [RegExp, KeyOf][] = [
  [/^(text|name|character.*)$/, textKey],
  [/^(real|double precision)$/, floatKey],
  [/^(xid8?|cid)$/, decimalKey],
  [/^interval($|[ (])/, intervalSeconds],
  [/^time(\(\d\))? with time zone$/, zonedTimeKey],
  [/^money$/, (text) => decimalKey((/[-(]/.test(text) ? '-' : '') + text.replace(/\D/g, ''))],
  [/^(inet|cidr)$/, addressKey],
  [/^pg_lsn$/, (text) => text.split('/').map((half) => parseInt(half, 16))],
  [/^(vector|halfvec|int2vector|oidvector)($|\()/, (text) => text.match(/[^[\], ]+/g)?.map(Number) ?? []],
  [/^jsonb$/, parsedJsonKey],
];

/** In a live result, a string within an array of jsonb has lost its quotes. */
function parsedJsonKey(text: string): Key {
  try {
    return jsonKey(JSON.parse(text));
  } catch {
    return jsonKey(text);
  }
}

function keyFor(valueType: ValueType): KeyOf {
  const { type, labels, isDayFirst } = valueType;
  if (type.endsWith('[]')) {
    const keyOf = keyFor({ ...valueType, type: type.slice(0, -2) });
    return (text) => elementKeys(arrayElements(text), keyOf);
  }
  if (labels) {
    const places = new Map(labels.map((label, i) => [label, i]));
    return (text) => places.get(text) ?? Infinity;
  }
  const [, bounds, multi] = /^(int[48]|num|date|ts|tstz)(multi)?range$/.exec(type) ?? [];
  if (bounds) {
    const boundKey = keyFor({ type: /int|num/.test(bounds) ? 'numeric' : 'date', isDayFirst });
    const keyOf: KeyOf = (text) => rangeKey(text, boundKey);
    return multi ? (text) => text.match(/[[(].*?[\])]/g)?.map(keyOf) ?? [] : keyOf;
  }
  const simple = SIMPLE_TYPES.find(([pattern]) => pattern.test(type));
  if (simple) return simple[1];
  if (kindOf(type) === 'number') return decimalKey;
  // Far from 1970 a double loses microseconds, which the text still has.
  if (kindOf(type) === 'time') return (text) => [instantMs(text, isDayFirst), text];
  return (text) => (/^\([^]*\)$/.test(text) ? ['(', rowKey(text)] : textKey(text));
}

/** The indexes of `cells` in the order of their values. As in SQL, NULL follows all. */
export function sortOrder(type: ValueType, cells: Cell[], descending: boolean): number[] {
  const keyOf = keyFor(type);
  const keys = cells.map((cell) => (cell === null ? null : keyOf(cell)));
  const sign = descending ? -1 : 1;
  return cells.map((_, i) => i).sort((i, j) => sign * compare(keys[i] ?? null, keys[j] ?? null));
}
