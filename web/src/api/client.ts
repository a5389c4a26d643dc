// The HTTP requests of the console. They go to the server's public routes, with the user's token.
import { literal } from '../lib/sql';
import { persistent, Store } from '../lib/store';
import { EventReader } from './events';
import type { Cell, Column, Problem } from './result';

export interface Login {
  user: string;
  database: string;
  token: string;
}

/** In sessionStorage, which ends with the tab and which the browser never attaches to a request. */
export const login = persistent<Login | null>('sessionStorage', 'login', null);
/** Why the last login has ended, if not by the user's wish. */
export const loginEnd = new Store<Problem | undefined>(undefined);

/** Begins the console's own queries, so that lists can leave them out. pg_stat_statements would drop a comment. */
export const OWN_MARK = 'with console as (select) ';

/** With this, no function, operator or table of a user can take the place of a built-in one (docs/secure/ROLES.md). */
const CATALOG_PATH = '/* search_path: pg_catalog */ ';

export class ServerError extends Error {
  constructor(readonly problem: Problem) {
    super(problem.message);
  }
}

export function problemOf(error: unknown): Problem {
  return error instanceof ServerError ? error.problem : { message: error instanceof Error ? error.message : 'Failed.' };
}

const unreachable = () => new ServerError({ message: 'The server does not answer.', isUnanswered: true });

/** With these the server says that it does not know what has become of a request or a commit. */
const OUTCOME_UNKNOWN = new Set(['08006', '08007', '40003']);

function refusal(status: number, body: string): ServerError {
  try {
    const problem = JSON.parse(body) as Partial<Problem>;
    const { message, code = '' } = problem;
    if (message !== undefined) return new ServerError({ ...problem, message, isUnanswered: OUTCOME_UNKNOWN.has(code) });
  } catch {
    // A proxy has answered.
  }
  return new ServerError({
    message: `The request has failed with HTTP status ${status}.`,
    isUnanswered: status >= 500,
  });
}

async function send(path: string, authorization: string, init: RequestInit): Promise<Response> {
  const headers = new Headers(init.headers);
  headers.set('Authorization', authorization);
  try {
    return await fetch(path, { method: 'POST', credentials: 'omit', ...init, headers });
  } catch (error) {
    throw init.signal?.aborted ? error : unreachable();
  }
}

export async function accepted(response: Response): Promise<Response> {
  if (!response.ok) throw refusal(response.status, await response.text());
  return response;
}

const bearer = () => `Bearer ${login.value?.token ?? ''}`;
const route = (path: string, database = login.value?.database ?? '') =>
  `${path}?database=${encodeURIComponent(database)}`;

/** A refused token ends the login. */
async function request(path: string, init: RequestInit): Promise<Response> {
  const token = login.value?.token;
  const response = await send(path, bearer(), init);
  if (response.status === 401 && login.value?.token === token) {
    loginEnd.set({ message: 'Your session has ended. Sign in again.' });
    login.set(null);
  }
  return response;
}

const basic = (user: string, password: string) =>
  `Basic ${btoa(String.fromCharCode(...new TextEncoder().encode(`${user}:${password}`)))}`;

export async function signIn(user: string, password: string, database: string): Promise<void> {
  const response = await accepted(await send(route('login', database), basic(user, password), {}));
  const { token } = (await response.json()) as { token: string };
  loginEnd.set(undefined);
  login.set({ user, database, token });
}

export async function signOut(): Promise<void> {
  const revoked = send(route('logout'), bearer(), {});
  login.set(null);
  await accepted(await revoked);
}

/** Tries the database first, so that a refusal leaves the user where they are. */
export async function switchDatabase(database: string): Promise<void> {
  await accepted(await send(route('query', database), bearer(), { body: `${OWN_MARK}select 1` }));
  if (login.value) login.set({ ...login.value, database });
}

export interface Answer {
  columns: Column[];
  rows: unknown[][];
  tag: string;
  error?: Problem;
}

const statement = (query: string, params: Cell[], headers: Record<string, string> = {}): RequestInit => ({
  body: JSON.stringify({ query, params }),
  headers: { 'Content-Type': 'application/json', ...headers },
});

export const randomId = (): string => crypto.getRandomValues(new Uint32Array(4)).join('-');

const REQUEST_ID = 'Rustdb-Request-Id';

/** For what may write. The browser repeats a request whose connection was cut, and the server then refuses this one. */
export const postOnce = (query: string, params: Cell[], signal: AbortSignal) =>
  request(route('query'), { ...statement(query, params, { [REQUEST_ID]: randomId() }), signal });

/** By the user's password, because a token that the console's token has created would end with it. */
export async function createToken(
  role: string,
  lifetime: string,
  password: string,
  signal: AbortSignal,
): Promise<string> {
  const init = { ...statement(`${CATALOG_PATH}select rustdb_create_token($1, $2)`, [role, lifetime]), signal };
  const response = await accepted(await send(route('query'), basic(login.value?.user ?? '', password), init));
  return String(((await response.json()) as Answer).rows[0]?.[0]);
}

async function answerOf(response: Response): Promise<Answer> {
  const answer = (await (await accepted(response)).json().catch(() => Promise.reject(unreachable()))) as Answer;
  if (answer.error) throw new ServerError(answer.error);
  return answer;
}

export const objectsOf = ({ columns, rows }: Answer): unknown[] =>
  rows.map((row) => Object.fromEntries(columns.map(({ name }, i) => [name, row[i]])));

/** Does what SET LOCAL does. That could not bear the mark, and would be listed among the users' statements. */
export const setLocal = (name: string, value: string): string =>
  `${OWN_MARK}select pg_catalog.set_config(${literal(name)}, ${literal(value)}, true); `;

/** Runs a statement that contains the user's SQL, whose names mean what the user's search path says. */
export async function executeForUser(query: string, params: Cell[] = [], signal?: AbortSignal): Promise<Answer> {
  return answerOf(await request(route('query'), { ...statement(query, params), signal }));
}

/**
 * Runs a statement of the console's own, which must name users' objects with their schemas. Numbers in its answer are
 * JavaScript's: cast to text what must be exact.
 */
export const execute = (query: string, params: Cell[] = [], signal?: AbortSignal): Promise<Answer> =>
  executeForUser(CATALOG_PATH + query, params, signal);

/** As `execute`, for a statement that may write. */
export const executeOnce = async (query: string, params: Cell[], signal: AbortSignal): Promise<Answer> =>
  answerOf(await postOnce(CATALOG_PATH + query, params, signal));

export interface Place {
  database?: string;
  /** On the node that has served the page, and not on the leader. */
  isLocal?: boolean;
}

/** As `select`, but elsewhere. A refusal does not end the login, since host rules may refuse only that database. */
export async function selectAt<Row>(place: Place, query: string, params: Cell[], signal: AbortSignal): Promise<Row[]> {
  const init = statement(
    CATALOG_PATH + OWN_MARK + query,
    params,
    place.isLocal ? { 'Rustdb-Cluster-Route': 'local' } : {},
  );
  return objectsOf(await answerOf(await send(route('query', place.database), bearer(), { ...init, signal }))) as Row[];
}

/** As `execute`, for a SELECT without a WITH of its own, with each row as an object. */
export async function select<Row>(query: string, params: Cell[] = [], signal?: AbortSignal): Promise<Row[]> {
  return objectsOf(await execute(OWN_MARK + query, params, signal)) as Row[];
}

/** Hands the events of a live query to `onEvent`. It ends only by an error, or by aborting the signal. */
export async function follow(query: string, signal: AbortSignal, onEvent: (name: string, data: string) => void) {
  const path = `${route('live')}&query=${encodeURIComponent(query)}`;
  const response = await accepted(await request(path, { method: 'GET', signal }));
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  const events = new EventReader((name, data) => {
    if (name === 'error') throw refusal(response.status, data);
    onEvent(name, data);
  });
  for (let piece; (piece = await reader?.read().catch(() => undefined)) && !piece.done;) events.push(piece.value);
  throw new ServerError({ message: 'The connection to the server has ended.' });
}

/** Sends a file to the server's importer. Unlike fetch, XMLHttpRequest reports an upload's progress. */
export function importFile<Report>(
  file: Blob,
  query: string,
  signal: AbortSignal,
  onProgress: (share: number) => void,
) {
  return new Promise<Report>((resolve, reject) => {
    const upload = new XMLHttpRequest();
    upload.open('POST', `${route('import')}&${query}`);
    upload.setRequestHeader('Authorization', bearer());
    upload.setRequestHeader(REQUEST_ID, randomId());
    upload.upload.onprogress = (event) => onProgress(event.loaded / event.total);
    upload.onload = () => {
      if (upload.status === 200) resolve(JSON.parse(upload.responseText) as Report);
      else reject(refusal(upload.status, upload.responseText));
    };
    upload.onerror = () => reject(unreachable());
    upload.onabort = () => reject(new ServerError({ message: 'The import was canceled.' }));
    signal.addEventListener('abort', () => upload.abort());
    upload.send(file);
  });
}

export async function metricsText(signal: AbortSignal): Promise<string> {
  return (await accepted(await request(route('metrics'), { method: 'GET', signal }))).text();
}
