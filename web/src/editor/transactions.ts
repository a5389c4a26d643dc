// What the transaction commands of a text do to the work of its other statements.
//
// The rules are those of PostgreSQL's protocol for several statements in a simple query: statements outside a block
// form an implicit transaction, BEGIN takes those before it into its block, and COMMIT and ROLLBACK end either kind.
import type { Transaction } from '../api/connection';
import { statements, tokens } from '../lib/sql';
import { unquoted } from './names';

/** `recoverable` work is in a failed transaction, before a savepoint that the user can still roll back to. */
export type Fate = 'committed' | 'prepared' | 'rolled back' | 'not committed' | 'recoverable' | 'unknown';

interface Command {
  kind: 'begin' | 'commit' | 'prepare' | 'rollback' | 'savepoint' | 'release' | 'rollbackTo' | 'other';
  savepoint?: string;
  /** With AND CHAIN. */
  chains?: boolean;
}

/** No transaction command but BEGIN has more. */
const WORDS_MAX = 6;

function firstWords(statement: string): string[] {
  const words: string[] = [];
  for (const { kind, from, to } of tokens(statement)) {
    if (kind === 'space' || kind === 'comment') continue;
    if (words.push(unquoted(statement.slice(from, to))) === WORDS_MAX) break;
  }
  return words;
}

function commandOf(statement: string): Command {
  const words = firstWords(statement);
  const [first, second, third = ''] = words;
  const chains = words.slice(-2).join(' ') === 'and chain';
  const savepoint = words.at(-1);
  if (first === 'begin' || first === 'start') return { kind: 'begin' };
  if (first === 'savepoint' || first === 'release') return { kind: first, savepoint };
  if (first === 'prepare' && second === 'transaction' && /['$]/.test(third)) return { kind: 'prepare' };
  if (first === 'commit' || first === 'end') return { kind: 'commit', chains };
  if (first !== 'rollback' && first !== 'abort') return { kind: 'other' };
  return words.includes('to') ? { kind: 'rollbackTo', savepoint } : { kind: 'rollback', chains };
}

const ENDS = { commit: 'committed', prepare: 'prepared', rollback: 'rolled back' } as const;
const isEnd = (kind: Command['kind']): kind is keyof typeof ENDS => kind in ENDS;

/** Whether a text ends with an implicit transaction of several statements. */
export function commitsSeveralAtEnd(text: string, before: Transaction): boolean {
  let [isInBlock, count] = [before !== 'none', 0];
  for (const { from, to } of statements(text)) {
    const { kind, chains = false } = commandOf(text.slice(from, to));
    if (isEnd(kind)) [isInBlock, count] = [chains, 0];
    else [isInBlock, count] = [isInBlock || kind === 'begin', count + 1];
  }
  return !isInBlock && count > 1;
}

export interface Fates {
  /** For each completed statement. A transaction command has none. */
  fates: (Fate | undefined)[];
  /** The last savepoint of these statements that still exists. */
  savepoint?: string;
}

/** `completed` has the statements that have succeeded, and `after` is the session's state at the end of the run. */
export function fatesOf(completed: string[], after: Transaction | 'lost', hasFailed: boolean): Fates {
  const fates: Fates['fates'] = completed.map(() => undefined);
  const pending: number[] = [];
  const savepoints: { name?: string; pendingCount: number }[] = [];
  const settle = (fate: Fate, keptCount = 0) => pending.splice(keptCount).forEach((i) => (fates[i] = fate));
  completed.forEach((statement, i) => {
    const { kind, savepoint: name } = commandOf(statement);
    // A savepoint that is not found was set by an earlier run, and so before all of these statements.
    const at = savepoints.findLastIndex((savepoint) => savepoint.name === name);
    if (kind === 'other') pending.push(i);
    else if (kind === 'savepoint') savepoints.push({ name, pendingCount: pending.length });
    else if (kind === 'release') savepoints.length = Math.max(0, at);
    else if (kind === 'rollbackTo') {
      settle('rolled back', savepoints[at]?.pendingCount);
      savepoints.length = at + 1;
    } else if (isEnd(kind)) {
      settle(ENDS[kind]);
      savepoints.length = 0;
    }
  });
  const last = after === 'failed' ? savepoints.at(-1) : undefined;
  if (after === 'failed') settle('rolled back', last?.pendingCount);
  const atEnd = hasFailed ? 'rolled back' : 'committed';
  settle(({ none: atEnd, open: 'not committed', failed: 'recoverable', lost: 'unknown' } as const)[after]);
  return { fates, savepoint: last?.name };
}
