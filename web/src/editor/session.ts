// The server session of a tab.
//
//   new --first run--> open --any end--> lost --the user goes on--> new
//
// A lost session runs nothing, because the tab's text may rely on a SET or a BEGIN that went with it. What the tab shows
// of a session is what the server reports by itself: no statement is sent to find it out.
//
// Where WebSockets are refused, the tab stays new and runs over /query. It becomes lost by a run that would have left
// something in a session, and by the refusal itself if it has had a session.
import { login, problemOf, select, ServerError } from '../api/client';
import { Connection, refusesWebSocket, type Transaction } from '../api/connection';
import { END_MARK, Reply } from '../api/reply';
import type { Problem } from '../api/result';
import { queryWithoutSession } from '../api/sessionless';
import { Store } from '../lib/store';
import { beginsBlock, leavesState } from './session_use';

export interface SessionState {
  phase: 'new' | 'open' | 'lost';
  /** In a lost session, these are as they last were, and in a new one as they will be. */
  transaction: Transaction;
  pid?: number;
  role?: string;
  searchPath?: string;
  /** Why it was lost, and whether a statement had no answer yet. */
  reason?: Problem;
  wasRunning?: boolean;
  hadSession?: boolean;
  /** Why the tab can have no session. */
  refusal?: Problem;
}

const NEW: SessionState = { phase: 'new', transaction: 'none' };
const MINUTE_MS = 60_000;
/** The server ignores a cancel request that overtakes its statement. */
const CANCEL_AGAIN_MS = 1000;

/** The server enforces these, so they hold while the browser sleeps. Each is in its setting's unit. */
const LIMITS = {
  idle_in_transaction_session_timeout: 10 * MINUTE_MS,
  idle_session_timeout: 60 * MINUTE_MS,
  tcp_user_timeout: 10 * MINUTE_MS,
  tcp_keepalives_idle: 60,
  client_connection_check_interval: 1000,
};

/** A stricter limit of the server, the database or the role stays. */
const STRICTEST_LIMITS = `
  select name, least(nullif(setting::int, 0), value::int)::text as value
  from pg_settings join json_each_text($1::json) on key = name`;

const DEFAULTS = `select current_user as role, current_setting('search_path') as "searchPath"`;

const PAGE_LEFT = 'The page was reloaded or closed, or the session belongs to another window.';
const NOT_RUN = 'Nothing was run.';
const STATE_GONE = 'Any setting, role, temporary table, prepared statement, cursor or lock of the last run is gone.';
const BLOCK_GONE = 'No transaction is open: what the last run has not committed was rolled back.';

/** What surrounds a statement that must leave no trace. In a failed transaction it cannot run at all. */
const ROLLED_BACK: Record<Transaction, [before: string, after: string]> = {
  none: ['begin', 'rollback'],
  open: ['savepoint console_plan', 'rollback to console_plan; release console_plan'],
  failed: ['', ''],
};

export interface Request {
  text: string;
  /** Neither its effects nor its error reach the user's transaction. */
  isRolledBack: boolean;
  /** In a session, END_MARK follows the text. */
  marksEnd: boolean;
  /** Aborting it cancels the statement, and keeps the session. */
  signal: AbortSignal;
  onStart: (reply: Reply) => void;
}

export class Session {
  readonly state: Store<SessionState>;
  private connection?: Connection;
  private isRunning = false;

  /** Takes what an earlier page has stored. */
  constructor(stored = NEW) {
    const { phase, hadSession, reason = { message: PAGE_LEFT } } = stored;
    this.state = new Store<SessionState>(
      phase === 'new' ? { ...NEW, hadSession } : { ...stored, phase: 'lost', reason },
    );
  }

  get inTransaction(): boolean {
    return this.state.value.phase === 'open' && this.state.value.transaction !== 'none';
  }

  get dateStyle(): string | undefined {
    return this.connection?.settings.get('DateStyle');
  }

  /** One at a time. Throws the statement's error, or the signal's reason if the statement was never sent. */
  async run(request: Request): Promise<void> {
    const { reason } = this.state.value;
    if (reason) throw new ServerError(reason);
    const connection = this.connection ?? (await this.begin(request.signal));
    if (!connection) return this.runWithoutSession(request);
    const [before, after] = request.isRolledBack ? ROLLED_BACK[connection.transaction] : [];
    try {
      if (before) await connection.query(before);
      await this.send(connection, request).finally(async () => {
        if (after) await connection.query(after).catch((error: unknown) => connection.close(problemOf(error)));
      });
    } finally {
      this.show(connection);
    }
  }

  end(message: string): void {
    this.connection?.close({ message });
    const { phase, hadSession } = this.state.value;
    if (phase === 'new') this.state.set({ ...NEW, hadSession }); // another database has other defaults and host rules
  }

  /** The user has seen the loss, and goes on. */
  renew(): void {
    const { phase, refusal } = this.state.value;
    if (phase === 'lost') this.state.set({ ...NEW, refusal, hadSession: !refusal });
  }

  /** Shows the role and search path that a new session gets. */
  async loadDefaults(signal: AbortSignal): Promise<void> {
    const [defaults] = await select<Pick<SessionState, 'role' | 'searchPath'>>(DEFAULTS, [], signal);
    if (this.state.value.phase === 'new') this.change({ ...defaults });
  }

  private change(change: Partial<SessionState>): void {
    this.state.set({ ...this.state.value, ...change });
  }

  /** Gives no connection if the run is to go over /query. */
  private async begin(signal: AbortSignal): Promise<Connection | undefined> {
    const shown = this.state.value;
    await this.loadDefaults(signal);
    const { role, searchPath } = this.state.value;
    if (shown.role !== undefined && (role !== shown.role || searchPath !== shown.searchPath)) {
      throw new Error(`The default role or search path has changed, as the tab now shows. ${NOT_RUN}`);
    }
    if (shown.refusal) return undefined;
    try {
      return await this.connect(signal);
    } catch (error) {
      const refusal = problemOf(error);
      if (!refusesWebSocket(refusal)) throw error;
      this.change({ refusal });
      if (!shown.hadSession) return undefined;
      this.change({ phase: 'lost', reason: { message: NOT_RUN } });
      throw error;
    }
  }

  private async runWithoutSession({ text, isRolledBack, signal, onStart }: Request): Promise<void> {
    const { refusal } = this.state.value;
    const stop = (message: string) => this.change({ phase: 'lost', refusal, reason: { message } });
    const reply = new Reply();
    let isBlockGone = false;
    onStart(reply);
    try {
      await queryWithoutSession(text, reply, signal);
    } catch (error) {
      isBlockGone = beginsBlock(text); // a request that leaves a block open always fails
      throw error;
    } finally {
      if (isBlockGone) stop(`${BLOCK_GONE} ${STATE_GONE}`);
      else if (!isRolledBack && (await leavesState(text).catch(() => true))) stop(STATE_GONE);
    }
  }

  private async connect(signal: AbortSignal): Promise<Connection> {
    const limits = await select<{ name: string; value: string }>(STRICTEST_LIMITS, [JSON.stringify(LIMITS)], signal);
    signal.throwIfAborted();
    if (!login.value) throw new Error('Sign in again.');
    // Given at the login, the search path that the tab shows is safe from a reload of the server's configuration.
    // A default that rounds floats would change them in exports.
    const own = {
      application_name: 'console',
      search_path: this.state.value.searchPath ?? '',
      extra_float_digits: '1',
    };
    const settings = { ...Object.fromEntries(limits.map((row) => [row.name, row.value])), ...own };
    const connection = (this.connection = new Connection(login.value, settings, (reason) => this.lose(reason)));
    const giveUp = () => connection.close({ message: 'Canceled.', code: '57014' });
    signal.addEventListener('abort', giveUp);
    await connection.ready.finally(() => signal.removeEventListener('abort', giveUp));
    this.show(connection);
    return connection;
  }

  private async send(connection: Connection, { text, marksEnd, signal, onStart }: Request): Promise<void> {
    signal.throwIfAborted();
    let timer: number | undefined;
    const cancel = () => {
      connection.cancel();
      timer = window.setTimeout(cancel, CANCEL_AGAIN_MS);
    };
    signal.addEventListener('abort', cancel);
    this.isRunning = true;
    try {
      await connection.query(marksEnd ? text + END_MARK : text, onStart);
    } finally {
      this.isRunning = false;
      signal.removeEventListener('abort', cancel);
      clearTimeout(timer);
    }
  }

  private show({ ended, pid, transaction, settings }: Connection): void {
    const role = settings.get(settings.get('role') === 'none' ? 'session_authorization' : 'role');
    if (!ended) this.state.set({ phase: 'open', pid, transaction, role, searchPath: settings.get('search_path') });
  }

  /** A session whose login has failed had nothing to lose. */
  private lose(reason: Problem): void {
    const last = this.state.value;
    this.connection = undefined;
    if (last.phase === 'open') this.state.set({ ...last, phase: 'lost', reason, wasRunning: this.isRunning });
  }
}
