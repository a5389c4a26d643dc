// What the text of a value means, by its type.
import { instantMs, intervalSeconds } from './literals';
import type { ValueType } from './order';

export type ValueKind = 'number' | 'time' | 'interval' | 'boolean' | 'text';

export function kindOf(type: string): ValueKind {
  if (type.endsWith(']')) return 'text';
  if (/^(smallint|integer|bigint|real|double precision|oid|numeric(\(.*)?)$/.test(type)) return 'number';
  if (/^(date$|timestamp\b)/.test(type)) return 'time';
  if (/^interval($|[ (])/.test(type)) return 'interval';
  return type === 'boolean' ? 'boolean' : 'text';
}

/** What gives a value's place on a line, if the type has one. A time without a zone counts as UTC. */
export function magnitudeFor({ type, isDayFirst }: ValueType): ((text: string) => number) | undefined {
  const kind = kindOf(type);
  if (kind === 'time') return (text) => instantMs(text, isDayFirst);
  return kind === 'interval' ? intervalSeconds : kind === 'number' ? Number : undefined;
}
