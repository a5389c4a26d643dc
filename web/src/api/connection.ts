// One session of the server: PostgreSQL's protocol through the WebSocket /v2. It never reconnects.
// It sends no heartbeat either, since any frame restarts the server's idle timeouts.
import { type Login, ServerError } from './client';
import { cancelRequest, encode, type Message, MessageReader, startupMessage } from './protocol';
import { Reply } from './reply';
import type { Problem } from './result';

export type Transaction = 'none' | 'open' | 'failed';

const TRANSACTIONS: Record<string, Transaction | undefined> = { I: 'none', T: 'open', E: 'failed' };
const CLEARTEXT_PASSWORD = 3;

const NO_WEBSOCKET: Problem = { message: '"protocols" must list websocket, and a proxy must pass Upgrade on.' };

/** Whether a login that works over HTTP has failed because of the WebSocket. Host rules refuse with class 28. */
export const refusesWebSocket = (problem: Problem): boolean =>
  problem === NO_WEBSOCKET || problem.code?.startsWith('28') === true;

function openSocket(firstMessage: Uint8Array<ArrayBuffer>): WebSocket {
  const socket = new WebSocket(new URL('v2', location.href).href.replace(/^http/, 'ws'));
  socket.binaryType = 'arraybuffer';
  socket.onopen = () => socket.send(firstMessage);
  return socket;
}

export class Connection {
  pid = 0;
  transaction: Transaction = 'none';
  /** As the server reports them. Over a WebSocket they include role and search_path. */
  readonly settings = new Map<string, string>();
  /** Why the session has ended. */
  ended?: Problem;
  /** Settles when the login does. */
  readonly ready: Promise<void>;

  private readonly socket: WebSocket;
  private secret = 0;
  /** Between queries it collects notifications, which the next query then shows. */
  private reply = new Reply();
  private waiter?: { resolve: () => void; reject: (error: ServerError) => void };
  private canceling?: Promise<void>;

  constructor(
    private readonly login: Login,
    settings: Record<string, string>,
    private readonly onEnd: (reason: Problem) => void,
  ) {
    const { user, database } = login;
    const reader = new MessageReader((message) => this.take(message));
    this.ready = this.untilReady();
    this.socket = openSocket(startupMessage({ ...settings, user, database, client_encoding: 'UTF8' }));
    this.socket.onmessage = ({ data }: MessageEvent<ArrayBuffer>) => reader.push(new Uint8Array(data));
    this.socket.onclose = () =>
      this.close(this.pid ? { message: 'The connection to the server broke.' } : NO_WEBSOCKET);
  }

  /** Runs one text at a time, and throws its error. `onStart` gets the reply that is then filled. */
  async query(text: string, onStart?: (reply: Reply) => void): Promise<void> {
    if (this.ended) throw new ServerError(this.ended);
    const { reply } = this;
    this.send(encode('Q', text));
    onStart?.(reply);
    await this.untilReady();
    await this.canceling; // or it could hit the next query
    if (reply.problem) throw new ServerError(reply.problem);
  }

  /** Asks the server to cancel the running query. It closes the second socket when it has done so. */
  cancel(): void {
    if (!this.waiter) return;
    this.canceling ??= new Promise((resolve) => {
      openSocket(cancelRequest(this.pid, this.secret)).onclose = () => {
        this.canceling = undefined;
        resolve();
      };
    });
  }

  close(reason: Problem): void {
    if (this.ended) return;
    this.ended = reason;
    if (this.pid) this.cancel(); // while a statement runs, the server does not read the closing frame
    if (!this.waiter) this.send(encode('X'));
    this.socket.close();
    this.waiter?.reject(new ServerError(reason));
    this.waiter = undefined;
    this.onEnd(reason);
  }

  private send(bytes: Uint8Array<ArrayBuffer>): void {
    if (this.socket.readyState === WebSocket.OPEN) this.socket.send(bytes);
  }

  private untilReady(): Promise<void> {
    return new Promise((resolve, reject) => (this.waiter = { resolve, reject }));
  }

  private take(message: Message): void {
    switch (message.type) {
      case 'R': // Authentication
        if (message.integer(4) === CLEARTEXT_PASSWORD) this.send(encode('p', this.login.token));
        break;
      case 'K': // BackendKeyData
        [this.pid, this.secret] = [message.integer(4), message.integer(4)];
        break;
      case 'S': // ParameterStatus
        this.takeSetting(message.string(), message.string());
        break;
      case 'G': // CopyInResponse
        this.send(encode('f', 'the editor has no data to send; use the page Import'));
        break;
      case 'E': // ErrorResponse
        this.takeError(message.problem());
        break;
      case 'Z': // ReadyForQuery
        this.transaction = TRANSACTIONS[message.char()] ?? 'none';
        this.reply = new Reply();
        this.waiter?.resolve();
        this.waiter = undefined;
        break;
      default:
        this.reply.take(message);
    }
  }

  private takeSetting(name: string, value: string): void {
    this.settings.set(name, value);
    if (name === 'client_encoding' && !['UTF8', 'UNICODE', 'SQL_ASCII'].includes(value)) {
      this.close({ message: `The editor sends UTF-8, and client_encoding was set to ${value}.` });
    }
  }

  private takeError(problem: Problem & { severity: string }): void {
    if (problem.severity === 'ERROR' && this.waiter) this.reply.fail(problem);
    else this.close(problem);
  }
}
