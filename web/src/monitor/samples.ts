// The server's samples of its metrics, as lines for charts.

/** The columns of rustdb_metric_history that are plotted. */
export const FIGURES = [
  'statements',
  'errors',
  'transactions',
  'rollbacks',
  'rows_read',
  'rows_inserted',
  'rows_updated',
  'rows_deleted',
  'buffer_misses',
  'temp_bytes',
  'wal_bytes',
  'lock_waits',
  'deadlocks',
  'statement_ms',
  'cpu_ms',
  'p99_ms',
  'active_sessions',
  'waiting_sessions',
  'idle_in_transaction',
  'memory_bytes',
  'disk_available_bytes',
] as const;
export type Figure = (typeof FIGURES)[number];

/** In milliseconds since 1970. */
export interface Period {
  from: number;
  to: number;
}

export type Sample = Period & Record<Figure, number | null> & { idle: boolean };
export type Band = Period & { kind: 'idle' | 'unrecorded' };

export interface Steps {
  times: number[];
  /** The sample at each time; null breaks the lines. */
  samples: (Sample | null)[];
  bands: Band[];
}

/** Adjustments of the clock leave shorter gaps between samples that follow each other. */
const GAP_MS_MIN = 250;

/**
 * Each sample becomes a level step, so that no peak is averaged away. The samples are sorted by their start. They
 * overlap after the clock was set back, and the one that began first is shown.
 */
export function stepsOf(sorted: Sample[], shown: Period): Steps {
  const steps: Steps = { times: [], samples: [], bands: [] };
  let reached = shown.from;
  for (const sample of sorted) {
    const [from, to] = [Math.max(reached, sample.from), Math.min(shown.to, sample.to)];
    if (to <= from) continue;
    if (from - reached >= GAP_MS_MIN) {
      steps.bands.push({ from: reached, to: from, kind: 'unrecorded' });
      steps.times.push(reached, from);
      steps.samples.push(null, null);
    }
    if (sample.idle) steps.bands.push({ from, to, kind: 'idle' });
    steps.times.push(from, to);
    steps.samples.push(sample, sample);
    reached = to;
  }
  if (reached < shown.to) {
    steps.bands.push({ from: reached, to: shown.to, kind: 'unrecorded' });
    steps.times.push(reached, shown.to);
    steps.samples.push(null, null);
  }
  return steps;
}
