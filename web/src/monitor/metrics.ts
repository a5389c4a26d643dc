// The readings of /metrics since the user signed in. They are finer than the server's own samples.
import { metricsText, problemOf } from '../api/client';
import { poll } from '../api/hooks';
import type { Problem } from '../api/result';
import { Store } from '../lib/store';
import { parseMetrics, type Reading } from './prometheus';

export const READ_EVERY_MS = 2000;
const KEPT_MS = 16 * 60_000;

export const metrics = new Store<{ readings: Reading[]; problem?: Problem }>({ readings: [] });

/** Returns what stops it. */
export function collectMetrics(): () => void {
  metrics.set({ readings: [] });
  return poll(async (signal) => {
    const { readings, problem } = metrics.value;
    if (problem?.code === '42501') return; // each refusal would be a record in the audit log
    try {
      const values = parseMetrics(await metricsText(signal));
      const time = Date.now();
      metrics.set({ readings: [...readings.filter((old) => old.time > time - KEPT_MS), { time, values }] });
    } catch (error) {
      if (!signal.aborted) metrics.set({ readings, problem: problemOf(error) });
    }
  }, READ_EVERY_MS);
}
