// The rows of a relation as the page holds them, and the SQL that reads their values and finds them again.
//
// Values travel as text in both directions. A long value arrives as a Beginning, which is no string, so it cannot be
// taken for the whole value: whole.ts fetches that.
import type { Cell, Column } from '../../api/result';
import { isSpatial } from '../../grid/geometry';
import { ewkbText } from '../../grid/geometry_text';
import { ident } from '../../lib/sql';
import type { Attribute } from '../attributes';

export interface RowShape {
  table: string;
  columns: Attribute[];
  /** What finds a row again: its primary key, its place together with all its values, or nothing, as in a view. */
  identity: 'key' | 'ctid' | 'none';
  /** The names of the columns that foreign keys start from or lead to. As those of the primary key, they are never cut. */
  linked: string[];
}

export interface Beginning {
  text: string;
  /** The MD5 of the whole value. If the row has a key, it is that of the length, so that the rest need not be read. */
  digest: string;
}

export type Value = Cell | Beginning;

/** A value for each column, and then the tableoid and the ctid if those are the identity. */
export type Row = Value[];

/** A value with more characters is long. */
const SHORT_CHARS_MAX = 500;
const DIGEST_CHARS = 32;

export const isBeginning = (value: Value | undefined): value is Beginning =>
  typeof value === 'object' && value !== null;

/** Qualified, because ORDER BY would take the bare name for the column that was cast to text. */
export const columnSql = ({ name }: Attribute): string => `t.${ident(name)}`;
export const textSql = (attribute: Attribute): string => `(${columnSql(attribute)}::pg_catalog.text collate "C")`;
/** The text that COPY writes. A cast to text differs for some types: it adds /32 to an inet, and trims a char(n). */
export function outputSql(attribute: Attribute): string {
  const column = columnSql(attribute);
  if (attribute.baseName === 'boolean') return textSql(attribute); // the console writes true and false
  return `case when pg_catalog.num_nulls(${column}) operator(pg_catalog.=) 0 then pg_catalog.format('%s', ${column}) end`;
}

export const digestSql = (attribute: Attribute): string => `pg_catalog.md5(${textSql(attribute)})`;

export function equality(attribute: Attribute, value: string): string {
  const cast = attribute.needsCast ? `::${attribute.baseType}` : '';
  return `${columnSql(attribute)}${cast} ${attribute.equals} ${value}${cast}`;
}

const mayBeCut = ({ linked }: RowShape, { name, isKey, hasFixedSize }: Attribute) =>
  !hasFixedSize && !isKey && !linked.includes(name);

/** Gives a short value whole. Of a long one it gives a character more than a short one can have, and the digest. */
function previewSql(shape: RowShape, attribute: Attribute): string {
  const whole = textSql(attribute);
  if (!mayBeCut(shape, attribute)) return whole;
  const size = SHORT_CHARS_MAX + 1;
  const bytes = `pg_catalog.substr(${columnSql(attribute)}, 1, ${size})::pg_catalog.text`;
  const beginning = `pg_catalog.substr(${attribute.baseName === 'bytea' ? bytes : whole}, 1, ${size})`;
  // A database in SQL_ASCII counts bytes, and would cut within a character. So it sends long values whole.
  const countsBytes = `pg_catalog.getdatabaseencoding() operator(pg_catalog.=) 'SQL_ASCII'`;
  const shown = `case when ${countsBytes} then ${whole} else ${beginning} end`;
  const sized = attribute.baseName === 'bytea' ? columnSql(attribute) : whole;
  const lengthDigest = `pg_catalog.md5(pg_catalog.octet_length(${sized})::pg_catalog.text)`;
  const digest = shape.identity === 'key' ? lengthDigest : digestSql(attribute);
  const length = `case when ${countsBytes} then pg_catalog.length(pg_catalog.convert_to(${whole}, 'SQL_ASCII'), 'UTF8')
                  else pg_catalog.length(${beginning}) end`;
  return `case when ${length} operator(pg_catalog.>=) ${size}
          then pg_catalog.concat(${shown}, ${digest}) else ${whole} end`;
}

/** The expressions that `rowOf` makes a row of. */
export const rowSql = (shape: RowShape): string[] => [
  ...shape.columns.map((attribute) => previewSql(shape, attribute)),
  ...(shape.identity === 'ctid' ? ['t.tableoid::pg_catalog.text', 't.ctid::pg_catalog.text'] : []),
];

export function rowOf(shape: RowShape, cells: Cell[]): Row {
  return cells.map((cell, i) => {
    // The server counts code points, of which a string has at most its length.
    if (cell === null || cell.length <= SHORT_CHARS_MAX || Array.from(cell).length <= SHORT_CHARS_MAX) return cell;
    const attribute = shape.columns[i];
    if (!attribute || !mayBeCut(shape, attribute)) return cell;
    const end = cell.length - DIGEST_CHARS;
    return { text: cell.slice(0, end), digest: cell.slice(end) };
  });
}

/** Writes an expression of type text for a row's value at `index`. */
export type ValueSql = (index: number) => string;

/** The value as `rowSql` has given it. */
export const received = (value: Value | undefined): Cell =>
  isBeginning(value) ? value.text + value.digest : (value ?? null);

/** Is the same for a row in two readings, and tells it from the others as far as its identity does. */
export const identityText = ({ columns, identity }: RowShape, row: Row): string =>
  JSON.stringify(identity === 'key' ? row.filter((_, i) => columns[i]?.isKey) : row);

/** Whether a row is found only if it still has the values that were loaded. */
export type Finding = 'by identity' | 'if unchanged';

/** Another row can take over a ctid, so a row that is found by it must always be unchanged. */
function sameRow(shape: RowShape, finding: Finding, value: ValueSql): string {
  const { columns, identity } = shape;
  if (identity === 'none') throw new Error('These rows cannot be found again.');
  const conditions = columns.flatMap((a, i) => (a.isKey ? equality(a, `${value(i)}::${a.baseType}`) : []));
  if (identity === 'ctid') {
    conditions.push(
      `t.tableoid operator(pg_catalog.=) ${value(columns.length)}::pg_catalog.oid`,
      `t.ctid operator(pg_catalog.=) ${value(columns.length + 1)}::pg_catalog.tid`,
    );
  }
  if (identity === 'ctid' || finding === 'if unchanged') {
    conditions.push(...columns.map((a, i) => `${previewSql(shape, a)} is not distinct from ${value(i)}`));
  }
  return conditions.join(' and ');
}

/** Finds any of `rows`. They travel as one JSON text, for which `quote` writes a parameter or a literal. */
export function anyOfRows(
  shape: RowShape,
  rows: Row[],
  quote: (text: Cell) => string,
  finding: Finding = 'by identity',
): string {
  const [only] = rows;
  if (only && rows.length === 1) return sameRow(shape, finding, (i) => `${quote(received(only[i]))}::pg_catalog.text`);
  const indexes: number[] = [];
  const condition = sameRow(shape, finding, (i) => `(chosen.cells operator(pg_catalog.->>) ${indexes.push(i) - 1})`);
  const json = quote(JSON.stringify(rows.map((row) => indexes.map((i) => received(row[i])))));
  return `exists (select from pg_catalog.jsonb_array_elements(${json}::pg_catalog.jsonb) chosen (cells) where ${condition})`;
}

/** With the types below any domains, which decide how a value is exported and drawn. */
export const baseColumns = (columns: Attribute[]): Column[] =>
  columns.map(({ name, baseName }) => ({ name, type: baseName }));

export const isGeometry = (attribute: Attribute | undefined): boolean => isSpatial({ type: attribute?.baseName ?? '' });

/** The text that the user sees, edits, copies and exports. The server reads it as the same value. */
export const readable = (attribute: Attribute | undefined, cell: Cell): Cell =>
  cell !== null && isGeometry(attribute) ? ewkbText(cell) : cell;

/** Only for display. */
export function shown(attribute: Attribute | undefined, value: Value | undefined): Cell {
  if (!isBeginning(value)) return readable(attribute, value ?? null);
  return `${isGeometry(attribute) ? ewkbText(value.text, true) : value.text}…`;
}

export const shownRow = ({ columns }: RowShape, row: Row | undefined): Cell[] =>
  columns.map((attribute, i) => shown(attribute, row?.[i]));
