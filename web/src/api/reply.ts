// What the server answers to a query of a session, collected while it arrives.
//
// A row stays in the bytes that brought it and is decoded when somebody looks at it. That costs little more memory than
// the answer has bytes, and no number is rounded.
import { type Field, Message } from './protocol';
import type { Cell, Column, Problem } from './result';

const BOOLEAN = 16;
const TEXT = 25;
const NOTICES_MAX = 1000;
/** Of the rows that all results before the last one keep together. */
const EARLIER_BYTES_MAX = 100_000_000;

const END_COLUMN = 'console_end_of_run';

/**
 * The server commits an implicit transaction before it reports the last statement as complete, so it reports a failed
 * commit as that statement's error. With this after a text, the two can be told apart. A reply leaves its result out.
 */
export const END_MARK = `\n;select null as ${END_COLUMN}`;

/** The types whose names need no request. */
export const COMMON_TYPES: Record<number, string | undefined> = {
  [BOOLEAN]: 'boolean',
  19: 'name',
  20: 'bigint',
  21: 'smallint',
  23: 'integer',
  [TEXT]: 'text',
  114: 'json',
  700: 'real',
  701: 'double precision',
  1043: 'character varying',
  1082: 'date',
  1114: 'timestamp without time zone',
  1184: 'timestamp with time zone',
  1186: 'interval',
  1700: 'numeric',
  2950: 'uuid',
  3802: 'jsonb',
};

/** Of one statement. */
export class Result {
  columns: Column[];
  /** More than keptCount when the limits were reached: further rows are counted and dropped. */
  rowCount = 0;
  tag = '';

  private readonly buffers: Uint8Array[] = [];
  private readonly starts: number[] = [];
  private keptBytes = 0;

  constructor(
    readonly fields: Field[] = [],
    private readonly rowsMax = 2_000_000,
    private readonly bytesMax = 400_000_000,
  ) {
    this.columns = fields.map(({ name, oid, isBinary }) => ({
      name,
      type: isBinary ? 'bytea' : (COMMON_TYPES[oid] ?? `type ${oid}`),
    }));
  }

  get keptCount(): number {
    return this.starts.length;
  }

  /** Takes a DataRow or a CopyData. */
  add({ bytes, start, end }: Message): void {
    if (!this.countRow(end - start)) return;
    this.buffers.push(bytes);
    this.starts.push(start);
  }

  /** Drops rows from the end until the others fit in `bytesMax`. Returns the bytes that those take. */
  shrink(bytesMax: number): number {
    for (let bytes; this.keptBytes > bytesMax && (bytes = this.buffers.pop());) {
      const { start, end } = new Message(bytes, this.starts.pop() ?? 0);
      this.keptBytes -= end - start;
    }
    return this.keptBytes;
  }

  /** Returns whether the row is to be kept. */
  protected countRow(bytes: number): boolean {
    this.rowCount++;
    if (this.keptCount >= this.rowsMax || this.keptBytes >= this.bytesMax) return false;
    this.keptBytes += bytes;
    return true;
  }

  /** The values of a row, by default in all columns. */
  cells(row: number, from = 0, to = this.fields.length): Cell[] {
    const bytes = this.buffers[row];
    if (!bytes) return [];
    const message = new Message(bytes, this.starts[row] ?? 0);
    if (message.type === 'd') return this.fields.map(({ isBinary }) => message.line(isBinary));
    message.integer(2); // the number of values
    for (let i = 0; i < from; i++) message.skipValue();
    return this.fields.slice(from, to).map(({ oid, isBinary }) => {
      const value = message.value(isBinary);
      return oid === BOOLEAN && !isBinary && value !== null ? String(value === 't') : value;
    });
  }
}

export class Reply {
  /** Of the last statement so far. */
  result = new Result();
  /** Of the statements before it, in their order. */
  readonly earlier: Result[] = [];
  problem?: Problem;
  private earlierBytes = 0;
  private readonly kept: string[] = [];
  private dropped = 0;
  private isAtEndMark = false;

  get notices(): string[] {
    return this.dropped > 0 ? [...this.kept, `… and ${this.dropped} more`] : this.kept;
  }

  take(message: Message): void {
    if (this.isAtEndMark && 'DC'.includes(message.type)) return;
    switch (message.type) {
      case 'T': // RowDescription
        this.describe(message.fields());
        break;
      case 'H': // CopyOutResponse
        this.begin([{ name: 'line', oid: TEXT, modifier: -1, isBinary: message.integer(1) === 1 }]);
        break;
      case 'D': // DataRow
      case 'd': // CopyData
        this.result.add(message);
        break;
      case 'C': // CommandComplete
        if (this.result.tag !== '') this.begin();
        this.result.tag = message.string();
        break;
      case 'N': // NoticeResponse
        this.note(noticeText(message));
        break;
      case 'A': // NotificationResponse
        this.note(`NOTIFY from session ${message.integer(4)} on "${message.string()}": ${message.string()}`);
        break;
    }
  }

  fail(problem: Problem): void {
    this.problem = problem;
    if (this.result.tag !== '') this.begin(); // it was that of an earlier statement
  }

  note(text: string): void {
    if (this.kept.length < NOTICES_MAX) this.kept.push(text);
    else this.dropped++;
  }

  private describe(fields: Field[]): void {
    this.isAtEndMark = fields[0]?.name === END_COLUMN;
    if (!this.isAtEndMark) this.begin(fields);
  }

  /** Begins the result of the next statement. */
  private begin(fields: Field[] = []): void {
    if (this.result.tag !== '') {
      this.earlierBytes += this.result.shrink(EARLIER_BYTES_MAX - this.earlierBytes);
      this.earlier.push(this.result);
    }
    this.result = new Result(fields);
  }
}

function noticeText(notice: Message): string {
  const { severity, message, detail, hint } = notice.problem();
  return [`${severity}: ${message}`, detail && `DETAIL: ${detail}`, hint && `HINT: ${hint}`].filter(Boolean).join('\n');
}
