// A run of a tab's text in the tab's session.
import { reloadCatalog } from '../api/catalog';
import { login, problemOf } from '../api/client';
import { Reply, type Result } from '../api/reply';
import type { Problem } from '../api/result';
import { describedColumns } from '../api/types';
import { type Span, spanOfPosition } from '../lib/sql';
import { remember, setRun, type Tab } from './workspace';

export interface Run {
  /** The whole text of the tab when the run began. */
  document: string;
  state: 'running' | 'done' | 'failed' | 'canceled';
  startedAt: number;
  elapsedMs: number;
  result: Result;
  notices: string[];
  problem?: Problem;
  /** Where in `document` the error is. */
  failedAt?: Span;
  cancel: () => void;
}

// A look at a plan must not change data, and ANALYZE executes the statement. These are ASCII, for errors' positions.
const PREFIXES = {
  run: '',
  explain: 'explain (format json) ',
  analyze: 'set transaction read only; explain (analyze, format json) ',
};

const REDRAW_MS = 100;
const QUERY_CANCELED = '57014';
const MAY_CHANGE_CATALOG = /\b(create|alter|drop|grant|revoke|commit|call)\b/i;

/** Runs a part of the tab's text, or shows its plan. */
export async function runSpan(tab: Tab, span: Span, mode: keyof typeof PREFIXES = 'run'): Promise<void> {
  const { id, session, text: document } = tab;
  const { user, database = '' } = login.value ?? {};
  const text = document.slice(span.from, span.to);
  const prefix = PREFIXES[mode];
  const controller = new AbortController();
  const { signal } = controller;
  const startedAt = performance.now();
  const cancel = () => controller.abort();
  let reply = new Reply();
  const now = (state: Run['state']): Run => {
    const { result, notices } = reply;
    return { document, state, startedAt, elapsedMs: performance.now() - startedAt, result, notices, cancel };
  };
  // Only the server knows whether a cancel request came in time.
  const failed = (error: unknown): Run => {
    const problem = problemOf(error);
    if (signal.aborted && (error === signal.reason || problem.code === QUERY_CANCELED)) return now('canceled');
    const at = problem.position === undefined ? undefined : spanOfPosition(text, problem.position - prefix.length);
    return { ...now('failed'), problem, failedAt: at && { from: span.from + at.from, to: span.from + at.to } };
  };

  setRun(id, now('running'));
  const ticker = setInterval(() => setRun(id, now('running')), REDRAW_MS);
  const run = await session
    .run({ text: prefix + text, isRolledBack: mode !== 'run', signal, onStart: (started) => (reply = started) })
    .then(() => now('done'), failed);
  clearInterval(ticker);
  const { result } = run;
  const isDayFirst = session.dateStyle?.endsWith('DMY');
  if (!run.problem) result.columns = (await describedColumns(result)).map((column) => ({ ...column, isDayFirst }));
  setRun(id, run);
  if (user !== login.value?.user || mode !== 'run') return;
  remember(text, database, run);
  if (MAY_CHANGE_CATALOG.test(`${text} ${result.tag}`)) await reloadCatalog();
}

/** Runs a text in the tab's session, whatever the tab holds. */
export const runText = (tab: Tab, text: string): Promise<void> =>
  runSpan({ ...tab, text }, { from: 0, to: text.length });
