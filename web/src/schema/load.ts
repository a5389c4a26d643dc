// What takes several statements to load. One SELECT needs only useRows.
import { useEffect, useState } from 'preact/hooks';
import { problemOf } from '../api/client';
import type { Problem } from '../api/result';

/** Loads again when `inputs` change. The old value stays meanwhile. */
export function useLoad<T>(load: (signal: AbortSignal) => Promise<T>, inputs: unknown[]) {
  const [state, setState] = useState<{ value?: T; problem?: Problem }>({});
  useEffect(() => {
    const controller = new AbortController();
    load(controller.signal).then(
      (value) => controller.signal.aborted || setState({ value }),
      (error: unknown) => controller.signal.aborted || setState({ problem: problemOf(error) }),
    );
    return () => controller.abort();
  }, inputs);
  return state;
}
