// The loaded rows of a relation on a map. It fetches as many of their long geometries as the map draws.
import { useLoad } from '../../api/hooks';
import type { Cell } from '../../api/result';
import type { Source } from '../../grid/grid';
import { MAP_CHARS_MAX, MAP_ROWS_MAX, ResultMap } from '../../grid/map';
import { Failure, Spinner } from '../../ui/layout';
import type { Contents } from './read';
import { baseColumns, isGeometry, shown } from './shape';
import { readColumn } from './whole';

async function readMap(contents: Contents, rowCount: number, signal: AbortSignal): Promise<Source> {
  const { columns } = contents;
  const rows = contents.rows.slice(0, Math.min(rowCount, MAP_ROWS_MAX));
  const geometries = await Promise.all(
    columns.map(async (a, i) => (isGeometry(a) ? readColumn(contents, rows, i, MAP_CHARS_MAX, signal) : undefined)),
  );
  const cells = (row: number): Cell[] =>
    geometries.map((whole, i) => (whole ? (whole[row] ?? null) : shown(columns[i], rows[row]?.[i])));
  return { columns: baseColumns(columns), rowCount, cells };
}

export function RowMap({ contents, rowCount }: { contents: Contents; rowCount: number }) {
  const { value: source, problem } = useLoad((signal) => readMap(contents, rowCount, signal), [contents]);
  if (problem) return <Failure problem={problem} />;
  return source ? <ResultMap {...source} /> : <Spinner />;
}
