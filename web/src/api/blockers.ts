// The sessions whose locks a statement waits for.
import { select } from './client';

export interface Blocker {
  /** 0 for a prepared transaction. */
  pid: number;
  role: string | null;
  application: string | null;
  state: string | null;
}

/** The session that may wait. That of an HTTP request is known only by a text in its statement. */
export type Waiter = { pid: number } | { text: string } | { copiesInto: [schema: string, table: string] };

/** pg_stat_activity has only the beginning of a long statement. */
const TEXT_CHARS_MAX = 200;

const blockersQuery = (isWaiter: string) => `
  select distinct b.pid, a.usename as role, a.application_name as application, a.state
  from pg_stat_activity own cross join unnest(pg_blocking_pids(own.pid)) b (pid)
       left join pg_stat_activity a on a.pid = b.pid
  where own.state = 'active' and ${isWaiter}
  order by b.pid`;

const ownWith = (text: string) => `own.usename = session_user and strpos(own.query, ${text}) > 0`;

export function blockersOf(waiter: Waiter, signal: AbortSignal): Promise<Blocker[]> {
  if ('pid' in waiter) return select(blockersQuery('own.pid = $1'), [String(waiter.pid)], signal);
  if ('copiesInto' in waiter) {
    return select(blockersQuery(ownWith(`format('COPY %I.%I (', $1::text, $2::text)`)), waiter.copiesInto, signal);
  }
  const beginning = Array.from(waiter.text.slice(0, 2 * TEXT_CHARS_MAX))
    .slice(0, TEXT_CHARS_MAX)
    .join('');
  return select(blockersQuery(ownWith('$1')), [beginning], signal);
}
