// The statements of an action that the user has started. They can be canceled, and their session can be found.
import { type Answer, execute } from './client';
import type { Cell } from './result';

export class Task {
  private readonly controller = new AbortController();
  /** Begins each statement, so that its session can be found in pg_stat_activity. */
  readonly mark = `/* task ${crypto.getRandomValues(new Uint32Array(2)).join('-')} */ `;
  readonly signal = this.controller.signal;

  /** As `execute` of the client. */
  execute(query: string, params: Cell[] = []): Promise<Answer> {
    return execute(this.mark + query, params, this.signal);
  }

  /** The server cancels a request whose connection closes. No later statement of the task is sent. */
  cancel(): void {
    this.controller.abort();
  }
}
