/// <reference lib="esnext.disposable" />

export interface StartOptions {
  /** As `rustdb serve --set` takes them. */
  settings?: Record<string, string | number | boolean>;
  /** The locale of the databases; C.UTF-8 unless it is given. */
  locale?: string;
  /** How many milliseconds the start may take; 60000 unless it is given. */
  timeout?: number;
  /** A stopped data directory or a backup. The server is a branch of it, and leaves it unchanged. */
  base?: string;
  /** The administrator, which in a branch must be that of the base; postgres unless it is given. */
  user?: string;
}

export interface ExecuteOptions {
  /**
   * Gives a bigint as a BigInt and a numeric as a string, also in arrays. Any other number that would lose digits, as in
   * a JSON document, is a string too. Without it, only a value that a Number would change gets such a type.
   */
  exact?: boolean;
}

/** What a failed statement rejects with. `code` is the SQLSTATE. */
export interface SqlError extends Error {
  code: string;
  detail?: string;
  hint?: string;
}

export interface Database extends AsyncDisposable {
  readonly server: Server;
  readonly name: string;
  /** For any PostgreSQL driver. */
  readonly url: string;
  /** Runs a text as one transaction, and gives the rows of its last statement, as JSON has them. */
  execute(sql: string, options?: ExecuteOptions): Promise<unknown[][]>;
  /** Makes a new database with the same contents. */
  copy(): Promise<Database>;
  /** Makes a test's function: it runs `body` with a copy of this database and its own arguments, and drops the copy. */
  withCopy<A extends unknown[], R>(body: (database: Database, ...rest: A) => R): (...rest: A) => Promise<Awaited<R>>;
  /** Also ends the sessions that are still connected to it. */
  drop(): Promise<void>;
}

export interface Server extends AsyncDisposable {
  /** Of the database postgres, for any PostgreSQL driver. */
  readonly url: string;
  readonly host: string;
  readonly port: number;
  readonly user: string;
  readonly password: string;
  readonly pid: number;
  /** The last lines of the server's log. */
  readonly log: readonly string[];
  /** As Database.execute, in the database of `url`. */
  execute(sql: string, options?: ExecuteOptions): Promise<unknown[][]>;
  /** One that exists, as those of a branch do. */
  database(name: string): Database;
  createDatabase(options?: { name?: string; template?: string }): Promise<Database>;
  stop(): Promise<void>;
}

/**
 * Starts an empty server, or a branch, on a free port of 127.0.0.1, with a random password.
 * It runs until stop() or the end of this process, and leaves nothing behind.
 */
export function start(options?: StartOptions): Promise<Server>;
