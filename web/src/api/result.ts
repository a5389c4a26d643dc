// The parts of a result, and rows in JSON. These are read without JSON.parse, which would round bigint and numeric.

export interface Column {
  name: string;
  type: string;
  /** Of an enum, in their order. */
  labels?: string[] | null;
  /** Whether the session's DateStyle puts the day before the month. */
  isDayFirst?: boolean;
}

/** The text of a value. */
export type Cell = string | null;

export interface Problem {
  message: string;
  code?: string;
  detail?: string;
  hint?: string;
  where?: string;
  position?: number;
  /** No answer has come, so the server may or may not have done what was asked. */
  isUnanswered?: boolean;
}

export const QUOTE = 0x22;
const COMMA = 0x2c;
export const BACKSLASH = 0x5c;
export const opens = (c: number) => c === 0x5b || c === 0x7b;
export const closes = (c: number) => c === 0x5d || c === 0x7d;

/** The JSON texts of the values of a row. */
export function splitRow(row: string): string[] {
  const values: string[] = [];
  const end = row.length - 1;
  let from = 1;
  let depth = 0;
  for (let i = 1; i < end; i++) {
    const c = row.charCodeAt(i);
    if (c === QUOTE) {
      for (i++; i < end && row.charCodeAt(i) !== QUOTE; i++) if (row.charCodeAt(i) === BACKSLASH) i++;
    } else if (opens(c)) depth++;
    else if (closes(c)) depth--;
    else if (c === COMMA && depth === 0) {
      values.push(row.slice(from, i));
      from = i + 1;
    }
  }
  if (from < end) values.push(row.slice(from, end));
  return values;
}

export function cellOf(json: string, type: string): Cell {
  if (json === 'null') return null;
  if (json.charCodeAt(0) !== QUOTE || type === 'json' || type === 'jsonb') return json;
  return json.includes('\\') ? (JSON.parse(json) as string) : json.slice(1, -1);
}
