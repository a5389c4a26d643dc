// The rows of a result as the points of a line or scatter chart.
import type { Source } from './grid';
import { sampleRows } from './profile';
import { kindOf, magnitudeFor } from './values';

export const POINTS_MAX = 50_000;
export const SERIES_MAX = 6;

/** Indexes of columns. There is a series for each of `ys`, and for each value of `group`. */
export interface Axes {
  x: number;
  ys: number[];
  group?: number;
}

export interface Points {
  /** Ascending. `rows` and the values of each series run parallel to it. */
  xs: number[];
  rows: number[];
  series: { label: string; values: (number | null)[] }[];
  /** If x has no magnitude, its values in the order of their first rows. `xs` then has indexes into them. */
  categories?: string[];
  /** Rows whose x, or whose every y, is NULL or not finite. */
  skippedCount: number;
  /** With those beyond SERIES_MAX. */
  seriesCount: number;
}

/** Numbers the keys in the order in which they are met. */
function numberOf<Key>(numbers: Map<Key, number>, key: Key): number {
  if (!numbers.has(key)) numbers.set(key, numbers.size);
  return numbers.get(key) ?? 0;
}

/**
 * If values of `x` repeat, the column that tells those rows apart with the fewest values. One line through them would
 * zigzag. An integer can be a label, as the number of a shop is.
 */
export function groupingColumn({ columns, rowCount, cells }: Source, x: number, y: number): number | undefined {
  const rows = sampleRows(rowCount, POINTS_MAX).map((row) => cells(row));
  const distinct = (...key: number[]) => new Set(rows.map((row) => JSON.stringify(key.map((i) => row[i])))).size;
  if (distinct(x) === rows.length) return undefined;
  const labels = columns.flatMap(({ type }, column) => {
    const isLabel = column !== y && (kindOf(type) !== 'number' || /^(smallint|integer|bigint)$/.test(type));
    return isLabel && distinct(x, column) === rows.length ? { column, valueCount: distinct(column) } : [];
  });
  const [fewest] = labels.sort((a, b) => a.valueCount - b.valueCount);
  return fewest && fewest.valueCount <= Math.max(SERIES_MAX, rows.length / 2) ? fewest.column : undefined;
}

/** The arithmetic of an axis needs room above its values. */
const isDrawable = (n: number) => Math.abs(n) < 1e300;

export function pointsOf({ columns, rowCount, cells }: Source, axes: Axes): Points {
  const magnitude = magnitudeFor(columns[axes.x] ?? { type: '' });
  const categories = new Map<string, number>();
  const groups = new Map<string | null | undefined, number>();
  const sample = sampleRows(rowCount, POINTS_MAX);
  const points = sample.flatMap((row) => {
    const values = cells(row);
    const text = values[axes.x] ?? null;
    const x = text === null ? NaN : (magnitude?.(text) ?? numberOf(categories, text));
    const ys = axes.ys.map((column) => Number(values[column] ?? NaN)).map((y) => (isDrawable(y) ? y : null));
    if (!isDrawable(x) || ys.every((y) => y === null)) return [];
    return { row, x, ys, group: numberOf(groups, axes.group === undefined ? undefined : values[axes.group]) };
  });
  const drawn = points.filter(({ group }) => group * axes.ys.length < SERIES_MAX).sort((a, b) => a.x - b.x);
  const series = [...groups]
    .slice(0, SERIES_MAX)
    .flatMap(([value, group]) => axes.ys.map((column, i) => ({ value, group, name: columns[column]?.name ?? '', i })))
    .slice(0, SERIES_MAX)
    .map(({ value, group, name, i }) => ({
      label: value === undefined ? name : (value ?? 'NULL') + (axes.ys.length > 1 ? `: ${name}` : ''),
      values: drawn.map((point) => (point.group === group ? (point.ys[i] ?? null) : null)),
    }));
  return {
    xs: drawn.map(({ x }) => x),
    rows: drawn.map(({ row }) => row),
    series,
    categories: magnitude ? undefined : [...categories.keys()],
    skippedCount: sample.length - points.length,
    seriesCount: groups.size * axes.ys.length,
  };
}
