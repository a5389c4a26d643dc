// The statements of an action that the user has started. They can be canceled, and their session can be found.
import { type Answer, executeOnce, randomId } from './client';
import type { Cell } from './result';

/** A comment to begin statements with, so that their session can be found in pg_stat_activity. */
export const newMark = (): string => `/* task ${randomId()} */ `;

export class Task {
  private readonly controller = new AbortController();
  /** Begins each statement. */
  readonly mark = newMark();
  readonly signal = this.controller.signal;

  /** As `executeOnce` of the client. */
  execute(query: string, params: Cell[] = []): Promise<Answer> {
    return executeOnce(this.mark + query, params, this.signal);
  }

  /** The server cancels a request whose connection closes. No later statement of the task is sent. */
  cancel(): void {
    this.controller.abort();
  }
}
