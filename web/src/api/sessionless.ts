// A run of the editor over /query, where no WebSocket can be opened. Its JSON is read while it arrives.
import { accepted, postOnce, ServerError } from './client';
import { type Reply, Result } from './reply';
import { BACKSLASH, type Cell, cellOf, closes, type Column, opens, type Problem, QUOTE, splitRow } from './result';

const INCOMPLETE: Problem = { message: 'The answer of the server is incomplete.' };
const ROWS_BEGIN = '],"rows":['; // It cannot occur within a string, where a quote is escaped.

/** A row is kept as its JSON text. */
export class JsonResult extends Result {
  private readonly rows: string[] = [];
  private part: 'head' | 'rows' | 'tail' = 'head';
  private pending = '';
  private depth = 0;
  private inString = false;
  private escaped = false;

  override get keptCount(): number {
    return this.rows.length;
  }

  override cells(row: number, from = 0, to?: number): Cell[] {
    return this.jsonValues(row)
      .slice(from, to)
      .map((json, i) => cellOf(json, this.columns[from + i]?.type ?? ''));
  }

  jsonValues(row: number): string[] {
    return splitRow(this.rows[row] ?? '[]');
  }

  /** Takes the next piece of the answer, which may end anywhere. */
  push(piece: string): void {
    if (this.part === 'rows') {
      this.pushRows(piece);
      return;
    }
    this.pending += piece;
    const at = this.part === 'head' ? this.pending.indexOf(ROWS_BEGIN) : -1;
    if (at >= 0) {
      const text = this.pending;
      this.columns = (JSON.parse(`${text.slice(0, at)}]}`) as { columns: Column[] }).columns;
      this.part = 'rows';
      this.pending = '';
      this.pushRows(text.slice(at + ROWS_BEGIN.length));
    }
  }

  /** Returns the error that the answer ends with, if any. */
  end(): Problem | undefined {
    if (this.part !== 'tail') return INCOMPLETE;
    const tail = JSON.parse(`{${this.pending.slice(1)}`) as { tag?: string; error?: Problem };
    this.tag = tail.tag ?? '';
    return tail.error;
  }

  /** The server aborts an answer after its error, and a browser may then drop the last pieces. */
  lateError(): Problem | undefined {
    try {
      return this.end();
    } catch {
      return undefined;
    }
  }

  private pushRows(piece: string): void {
    let from = 0;
    for (let i = 0; i < piece.length; i++) {
      const c = piece.charCodeAt(i);
      if (this.inString) {
        this.inString = this.escaped || c !== QUOTE;
        this.escaped = !this.escaped && c === BACKSLASH;
      } else if (c === QUOTE) {
        this.inString = true;
      } else if (opens(c)) {
        if (this.depth++ === 0) from = i;
      } else if (closes(c) && this.depth === 0) {
        this.part = 'tail';
        this.pending = piece.slice(i + 1);
        return;
      } else if (closes(c) && --this.depth === 0) {
        const row = this.pending + piece.slice(from, i + 1);
        if (this.countRow(row.length)) this.rows.push(row);
        this.pending = '';
      }
    }
    if (this.depth > 0) this.pending += piece.slice(from);
  }
}

/** Presents the output of COPY TO STDOUT as a result with a row for each line. */
class CopyLines {
  private rest = '';

  constructor(private readonly result: JsonResult) {
    result.push('{"columns":[{"name":"line","type":"text"}],"rows":[');
  }

  push(piece: string): void {
    const lines = piece.split('\n');
    lines[0] = this.rest + (lines[0] ?? '');
    this.rest = lines.pop() ?? '';
    this.result.push(lines.map((line) => JSON.stringify([line])).join());
  }

  end(): void {
    if (this.rest !== '') this.push('\n');
    this.result.push('],"tag":"COPY"}');
  }
}

/** Fetch joins the headers by commas, which a notice may contain too. Each notice begins with its severity. */
function noticesOf(response: Response): string[] {
  const joined = response.headers.get('Rustdb-Notice');
  return joined?.split(/, (?=(?:DEBUG|LOG|INFO|NOTICE|WARNING): )/).map(decodeURIComponent) ?? [];
}

/** Fills `reply`, and throws the statement's error. Aborting the signal cancels the statement. */
export async function queryWithoutSession(text: string, reply: Reply, signal: AbortSignal): Promise<void> {
  const result = (reply.result = new JsonResult());
  const response = await postOnce(text, [], signal);
  for (const notice of noticesOf(response)) reply.note(notice);
  const reader = (await accepted(response)).body?.pipeThrough(new TextDecoderStream()).getReader();
  const isCopy = !response.headers.get('Content-Type')?.startsWith('application/json');
  const lines = isCopy ? new CopyLines(result) : undefined;
  try {
    for (let piece; (piece = await reader?.read()) && !piece.done;) (lines ?? result).push(piece.value);
  } catch {
    signal.throwIfAborted();
    throw new ServerError(result.lateError() ?? INCOMPLETE);
  }
  lines?.end();
  const problem = result.end();
  if (problem) throw new ServerError(problem);
}
