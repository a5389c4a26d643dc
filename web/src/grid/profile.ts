// What a column holds, in a few figures.
import type { Cell } from '../api/result';
import { sortOrder, type ValueType } from './order';
import { magnitudeFor } from './values';

export interface Profile {
  nullShare: number;
  distinct: number;
  min?: string;
  max?: string;
  median?: string;
  /** The most frequent values, with their share of all rows. */
  top: { value: string; share: number }[];
  /** Counts in ranges of equal width, for numbers and times that have many different values. */
  histogram?: number[];
}

const BINS = 24;
const TOP_VALUES = 4;

function histogramOf(sortedPlaces: number[], isWhole: boolean): number[] {
  const low = sortedPlaces[0] ?? 0;
  const span = (sortedPlaces.at(-1) ?? 0) - low;
  // Ranges of whole numbers hold equally many of them, or an even distribution would look jagged.
  const width = isWhole ? Math.ceil((span + 1) / BINS) : span / BINS || 1;
  const counts = new Array<number>(isWhole ? Math.ceil((span + 1) / width) : BINS).fill(0);
  for (const place of sortedPlaces) {
    const bin = Math.min(counts.length - 1, Math.floor((place - low) / width));
    counts[bin] = (counts[bin] ?? 0) + 1;
  }
  return counts;
}

export function profileOf(type: ValueType, cells: Cell[]): Profile {
  const values = cells.filter((cell) => cell !== null);
  const frequency = new Map<string, number>();
  for (const value of values) frequency.set(value, (frequency.get(value) ?? 0) + 1);
  const top = [...frequency].sort((a, b) => b[1] - a[1]).slice(0, TOP_VALUES);
  const profile = {
    nullShare: 1 - values.length / cells.length,
    distinct: frequency.size,
    top: top.map(([value, n]) => ({ value, share: n / cells.length })),
  };
  const magnitude = magnitudeFor(type);
  if (!magnitude || frequency.size <= TOP_VALUES) return profile;
  const sorted = sortOrder(type, values, false).map((i) => values[i] ?? '');
  const places = sorted.map(magnitude).filter((place) => Math.abs(place) < 1e300);
  const histogram = histogramOf(places, places.every(Number.isInteger));
  return { ...profile, min: sorted[0], max: sorted.at(-1), median: sorted[(sorted.length - 1) >> 1], histogram };
}

/** At most `size` rows, one from each stretch of equal length, at a scattered place so that periodic data do not mislead. */
export function sampleRows(rowCount: number, size: number): number[] {
  if (rowCount <= size) return Array.from({ length: rowCount }, (_, i) => i);
  const start = (stretch: number): number => Math.floor((stretch * rowCount) / size);
  return Array.from({ length: size }, (_, i) => start(i) + Math.floor(Math.random() * (start(i + 1) - start(i))));
}
