// Rows as a file, or as text for the clipboard.
import type { Cell, Column } from '../api/result';
import { JsonResult } from '../api/sessionless';
import { count } from '../lib/format';
import { arrayElements, type Elements } from './literals';
import { kindOf } from './values';

export interface Exported {
  columns: Column[];
  cells: (row: number) => Cell[];
}

/** As COPY writes CSV: NULL is nothing, and an empty string has quotes. */
export function delimited(cells: Cell[], separator: string): string {
  const needsQuotes = (text: string) =>
    text === '' || text === '\\.' || text.includes(separator) || /["\r\n]/.test(text);
  return cells
    .map((cell) => (cell === null ? '' : needsQuotes(cell) ? `"${cell.replaceAll('"', '""')}"` : cell))
    .join(separator);
}

/** Appends a number to each name that an earlier one has. */
function distinctNames(names: string[]): string[] {
  const taken = new Set(names);
  const unused = new Set(names);
  return names.map((name) => {
    if (unused.delete(name)) return name;
    let free = name;
    for (let n = 2; taken.has(free); n++) free = `${name}_${n}`;
    taken.add(free);
    return free;
  });
}

/** `order` has the indexes of the rows. Each row is a part of its own, since a string's length is limited. */
export function csvParts(result: Exported, order: number[]): string[] {
  const line = (cells: Cell[]) => `${delimited(cells, ',')}\n`;
  return [line(result.columns.map(({ name }) => name)), ...order.map((row) => line(result.cells(row)))];
}

/**
 * A spreadsheet computes a cell that begins with one of these signs, so such a text gets an apostrophe in front (OWASP,
 * "CSV Injection"). One that splits lines at semicolons would find cells within a text, so those are marked too.
 */
export function inert(text: string): string {
  return text.replace(/(^|[;\t\r\n])(?=[ "]*[=+\-@＝＋－＠])/g, "$1'");
}

/** Gives what makes the cells of a row inert. A number keeps its sign. */
function inertCells(columns: Column[]): (cells: Cell[]) => Cell[] {
  const isNumber = columns.map(({ type }) => kindOf(type) === 'number');
  return (cells) => cells.map((cell, i) => (cell === null || (isNumber[i] && /\d$/.test(cell)) ? cell : inert(cell)));
}

/** Lines of tab-separated values, in which a spreadsheet finds no formula. A single value has no quotes. */
export function clipboardText(columns: Column[], rows: Cell[][]): string {
  const marked = rows.map(inertCells(columns));
  if (rows.length === 1 && columns.length === 1) return marked[0]?.[0] ?? '';
  return marked.map((cells) => delimited(cells, '\t')).join('\n');
}

/** CSV that a spreadsheet reads as UTF-8, and in which it finds no formula. */
export function spreadsheetParts(result: Exported, order: number[]): string[] {
  const marked = inertCells(result.columns);
  const line = (cells: Cell[]) => `${delimited(cells, ',')}\r\n`;
  const header = line(result.columns.map(({ name }) => inert(name)));
  return ['\ufeff', header, ...order.map((row) => line(marked(result.cells(row))))];
}

/** As to_json writes a value, except that a row stays text. */
function jsonOf(value: Cell | Elements, type: string): string {
  if (value === null) return 'null';
  if (Array.isArray(value)) return `[${value.map((element) => jsonOf(element, type)).join()}]`;
  if (type.endsWith('[]')) return jsonOf(arrayElements(value, type === 'box[]' ? ';' : ','), type.slice(0, -2));
  const kind = kindOf(type);
  if (type === 'json' || type === 'jsonb' || (kind === 'number' && type !== 'oid' && /\d$/.test(value))) return value;
  if (kind === 'boolean') return String(value.startsWith('t'));
  if (kind !== 'time') return JSON.stringify(value);
  return JSON.stringify(value.replace(/^([\d-]+) (?=\d)/, '$1T').replace(/T[\d:.]+[+-]\d\d(?!:)/, '$&:00'));
}

/** An array of objects. The values are the server's own text, so numbers keep every digit. */
export function jsonParts(result: Exported, order: number[]): string[] {
  const keys = distinctNames(result.columns.map(({ name }) => name)).map((name) => JSON.stringify(name));
  const types = result.columns.map(({ type }) => type);
  const object = (row: number, n: number) => {
    const values =
      result instanceof JsonResult
        ? result.jsonValues(row)
        : result.cells(row).map((cell, i) => jsonOf(cell, types[i] ?? ''));
    const members = values.map((json, i) => `${keys[i] ?? ''}:${json}`);
    return `${n === 0 ? '' : ','}\n{${members.join(',')}}`;
  };
  return ['[', ...order.map(object), '\n]\n'];
}

/** Why no file is written of a result that has more rows than were kept. */
export const tooManyRows = (keptCount: number): string =>
  `The browser can hold only ${count(keptCount)} of these rows. Narrow the condition, or use COPY or curl.`;

export function download(name: string, parts: string[]): void {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(new Blob(parts, { type: 'application/octet-stream' }));
  link.download = name;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}
