// A run of a tab's text in the tab's session.
import { reloadCatalog } from '../api/catalog';
import { login, problemOf } from '../api/client';
import type { Transaction } from '../api/connection';
import { Reply, type Result } from '../api/reply';
import type { Column, Problem } from '../api/result';
import { describedColumns } from '../api/types';
import type { Kept } from '../lib/kept';
import { type Span, spanOfPosition } from '../lib/sql';
import { commitsSeveralAtEnd } from './transactions';
import { remember, setRun, type Tab } from './workspace';

export interface Run {
  /** The whole text of the tab when the run began. */
  document: string;
  state: 'running' | 'done' | 'failed' | 'canceled';
  startedAt: number;
  elapsedMs: number;
  /** The part of `document` that was run. */
  span: Span;
  /** Of the last statement so far, and of those before it. */
  result: Result;
  earlier: Result[];
  notices: string[];
  problem?: Problem;
  /** Where in `document` the error is. */
  failedAt?: Span;
  /** The state of the session's transaction after the run. */
  transactionAfter: Transaction | 'lost';
  /** How the user looks at the results. */
  kept: Kept;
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
const MAY_CHANGE_CATALOG = /\b(create|alter|drop|grant|revoke|commit|end|call|do|into|import)\b/i;

/** Completes the columns of results. Results with the same columns share the requests for that. */
async function describe(results: Result[], isDayFirst: boolean | undefined): Promise<void> {
  const requests = new Map<string, Promise<Column[]>>();
  const complete = async (result: Result) => {
    const key = JSON.stringify(result.fields);
    const request = requests.get(key) ?? describedColumns(result);
    requests.set(key, request);
    result.columns = (await request).map((column) => ({ ...column, isDayFirst }));
  };
  await Promise.all(results.map(complete));
}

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
  const kept: Kept = new Map();
  const marksEnd = mode === 'run' && commitsSeveralAtEnd(text, session.state.value.transaction);
  let reply = new Reply();
  const now = (state: Run['state']): Run => {
    const { result, notices } = reply;
    const earlier = mode === 'run' ? reply.earlier : []; // not the statement of a prefix
    const elapsedMs = performance.now() - startedAt;
    const { phase, transaction } = session.state.value;
    const transactionAfter = phase === 'lost' ? 'lost' : transaction;
    return { document, span, state, startedAt, elapsedMs, result, earlier, notices, transactionAfter, kept, cancel };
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
    .run({
      text: prefix + text,
      isRolledBack: mode !== 'run',
      marksEnd,
      signal,
      onStart: (started) => (reply = started),
    })
    .then(() => now('done'), failed);
  clearInterval(ticker);
  const { result } = run;
  await describe(run.problem ? run.earlier : [...run.earlier, result], session.dateStyle?.endsWith('DMY'));
  setRun(id, run);
  if (user !== login.value?.user || mode !== 'run') return;
  remember(text, database, run);
  if (MAY_CHANGE_CATALOG.test(`${text} ${result.tag}`)) await reloadCatalog();
}

/** Runs a text in the tab's session, whatever the tab holds. */
export const runText = (tab: Tab, text: string): Promise<void> =>
  runSpan({ ...tab, text }, { from: 0, to: text.length });
