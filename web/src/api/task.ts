// The statements of an action that the user has started. They can be canceled, and tell whose lock they wait for.
import { type Answer, execute, select } from './client';
import type { Cell } from './result';

export interface Blocker {
  /** 0 for a prepared transaction. */
  pid: number;
  role: string | null;
  application: string | null;
  state: string | null;
}

const BLOCKERS = `
  select distinct b.pid, a.usename as role, a.application_name as application, a.state
  from pg_stat_activity own cross join unnest(pg_blocking_pids(own.pid)) b (pid)
       left join pg_stat_activity a on a.pid = b.pid
  where own.state = 'active' and strpos(own.query, $1) > 0
  order by b.pid`;

export class Task {
  private readonly controller = new AbortController();
  /** Begins each statement, so that its session can be found in pg_stat_activity. */
  private readonly mark = `/* task ${crypto.getRandomValues(new Uint32Array(2)).join('-')} */ `;
  readonly signal = this.controller.signal;

  /** As `execute` of the client. */
  execute(query: string, params: Cell[] = []): Promise<Answer> {
    return execute(this.mark + query, params, this.signal);
  }

  /** The server cancels a request whose connection closes. No later statement of the task is sent. */
  cancel(): void {
    this.controller.abort();
  }

  blockers(signal: AbortSignal): Promise<Blocker[]> {
    return select<Blocker>(BLOCKERS, [this.mark], signal);
  }
}
