// Requests within the life of a component.
import { useEffect, useMemo, useState } from 'preact/hooks';
import { problemOf, select } from './client';
import type { Cell, Problem } from './result';

export interface Loaded<Row> {
  /** Undefined until the first answer for the present inputs. They stay during a reload. */
  rows?: Row[];
  problem?: Problem;
  reload: () => void;
}

/** How long the console waits before it asks a server again that has not answered. */
export const RETRY_MS = 2000;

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

/**
 * Loads again when one of `inputs` changes, and from then on gives nothing that was loaded for the old ones. `isBusy`
 * holds until the answer to the last change or reload has come. It tries again while the server does not answer. It
 * stops polling when it is denied: each refusal is in the audit log.
 */
export function useLoad<T>(load: (signal: AbortSignal) => Promise<T>, inputs: unknown[], everyMs?: number) {
  const subject = useMemo(() => ({}), inputs);
  const [round, setRound] = useState(0);
  const [state, setState] = useState<{ subject?: object; round?: number; value?: T; problem?: Problem }>({});
  const reload = () => setRound((n) => n + 1);
  useEffect(() => {
    let retry: number | undefined;
    const stop = poll(async (signal) => {
      try {
        const value = await load(signal);
        if (!signal.aborted) setState({ subject, round, value });
      } catch (error) {
        if (signal.aborted) return;
        const problem = problemOf(error);
        setState({ subject, round, problem });
        if (problem.code === '42501') stop();
        if (problem.isUnanswered) retry ??= window.setTimeout(reload, RETRY_MS);
      }
    }, everyMs);
    return () => {
      stop();
      clearTimeout(retry);
    };
  }, [subject, everyMs, round]);
  const { value, problem }: typeof state = state.subject === subject ? state : {};
  return { value, problem, isBusy: state.subject !== subject || state.round !== round, reload };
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
