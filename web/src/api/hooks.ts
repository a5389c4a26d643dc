// Requests within the life of a component.
import { useEffect, useState } from 'preact/hooks';
import { problemOf, select } from './client';
import type { Cell, Problem } from './result';

export interface Loaded<Row> {
  /** Undefined until the first answer. They stay while newer ones load. */
  rows?: Row[];
  problem?: Problem;
  reload: () => void;
}

/** Calls `step` now, and `everyMs` after each call has ended, while the page is visible. Returns what stops it. */
export function poll(step: (signal: AbortSignal) => Promise<void>, everyMs?: number): () => void {
  const controller = new AbortController();
  let timer: number | undefined;
  const turn = async (isFirst: boolean) => {
    if (isFirst || !document.hidden) await step(controller.signal);
    if (everyMs !== undefined && !controller.signal.aborted) timer = window.setTimeout(() => void turn(false), everyMs);
  };
  void turn(true);
  return () => {
    controller.abort();
    clearTimeout(timer);
  };
}

/** Loads again when one of `inputs` changes. It stops polling when it is denied: each refusal is in the audit log. */
export function useLoad<T>(load: (signal: AbortSignal) => Promise<T>, inputs: unknown[], everyMs?: number) {
  const [state, setState] = useState<{ value?: T; problem?: Problem }>({});
  const [round, setRound] = useState(0);
  useEffect(() => {
    const stop = poll(async (signal) => {
      try {
        const value = await load(signal);
        if (!signal.aborted) setState({ value });
      } catch (error) {
        const problem = problemOf(error);
        if (!signal.aborted) setState({ problem });
        if (problem.code === '42501') stop();
      }
    }, everyMs);
    return stop;
  }, [...inputs, everyMs, round]);
  return { ...state, reload: () => setRound((n) => n + 1) };
}

export function useLoaded<Row>(...args: Parameters<typeof useLoad<Row[]>>): Loaded<Row> {
  const { value: rows, ...rest } = useLoad(...args);
  return { rows, ...rest };
}

export function useRows<Row>(query: string, params: Cell[] = [], everyMs?: number): Loaded<Row> {
  return useLoaded((signal) => select<Row>(query, params, signal), [query, JSON.stringify(params)], everyMs);
}

/** The state of something that the user has started. */
export function useAction() {
  const [state, setState] = useState<{ busy: boolean; problem?: Problem }>({ busy: false });
  const start = (action: () => Promise<unknown>) => {
    setState({ busy: true });
    action().then(
      () => setState({ busy: false }),
      (error: unknown) => setState({ busy: false, problem: problemOf(error) }),
    );
  };
  return { ...state, start };
}

/** `value`, once it has stopped changing. */
export function useSettled<T>(value: T): T {
  const [settled, setSettled] = useState(value);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(value), 250);
    return () => clearTimeout(timer);
  }, [value]);
  return settled;
}
