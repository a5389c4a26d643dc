// Fetches the whole values of which rows have only the beginnings.
//
// A row with a key gives the value that it has now. Any other value is found by its digest, so it is the one whose
// beginning was shown, even in a view whose rows come in another order each time.
import { executeForUser } from '../../api/client';
import type { Cell } from '../../api/result';
import { literal } from '../../lib/sql';
import type { Attribute } from '../attributes';
import { type Contents, prologue } from './read';
import { conditionsOf } from './select';
import { anyOfRows, digestSql, isBeginning, type Row, textSql } from './shape';

const ROWS_PER_REQUEST = 200;

const quote = (text: Cell) => (text === null ? 'null' : literal(text));

/** What tells the long value of a row from those of the others: the row's key, or the value's digest. */
function labelOf({ identity, columns }: Contents, row: Row, column: number): Row {
  const value = row[column];
  return identity === 'key' ? row.filter((_, i) => columns[i]?.isKey) : [isBeginning(value) ? value.digest : null];
}

/** Gives each value, and after it its label. */
function selectWhole(contents: Contents, rows: Row[], column: number, attribute: Attribute): string {
  const { table, columns, identity, source, query } = contents;
  const digest = digestSql(attribute);
  const label = identity === 'key' ? columns.filter(({ isKey }) => isKey).map(textSql) : [digest];
  const selected = `${[textSql(attribute), ...label].join(', ')} from ${table} t`;
  if (identity !== 'none') return `select ${selected} where ${anyOfRows(contents, rows, quote)}`;
  const digests = literal(`{${rows.flatMap((row) => labelOf(contents, row, column) as Cell[]).join()}}`);
  const conditions = [
    ...conditionsOf(contents, source.match, query),
    `${digest} operator(pg_catalog.=) any (${digests})`,
  ];
  const where = `where ${conditions.join(' and ')}`;
  return rows.length === 1 ? `select ${selected} ${where} limit 1` : `select distinct ${selected} ${where}`;
}

/** One value for each of `rows`, in one request at most. */
async function readBatch(contents: Contents, rows: Row[], column: number, signal?: AbortSignal): Promise<Cell[]> {
  const attribute = contents.columns[column];
  const cut = rows.filter((row) => isBeginning(row[column]));
  const found = new Map<string, Cell>();
  if (attribute && cut.length > 0) {
    const query = prologue(contents.source.viewer) + selectWhole(contents, cut, column, attribute);
    const answer = await executeForUser(query, [], signal);
    for (const [value = null, ...label] of answer.rows as Cell[][]) found.set(JSON.stringify(label), value);
  }
  return rows.map((row) => {
    const value = row[column] ?? null;
    const whole = isBeginning(value) ? found.get(JSON.stringify(labelOf(contents, row, column))) : value;
    if (whole === undefined) throw new Error('A row has been changed or deleted meanwhile. Reload the rows.');
    return whole;
  });
}

export async function readValue(contents: Contents, row: Row, column: number, signal: AbortSignal): Promise<Cell> {
  return (await readBatch(contents, [row], column, signal))[0] ?? null;
}

/** The values of `rows` in a column. It gives fewer if the first ones have `charsMax` characters together. */
export async function readColumn(
  contents: Contents,
  rows: Row[],
  column: number,
  charsMax: number,
  signal?: AbortSignal,
): Promise<Cell[]> {
  const cells: Cell[] = [];
  for (let chars = 0; cells.length < rows.length && chars < charsMax;) {
    const batch = await readBatch(contents, rows.slice(cells.length, cells.length + ROWS_PER_REQUEST), column, signal);
    for (const cell of batch) chars += cell?.length ?? 0;
    cells.push(...batch);
  }
  return cells;
}
