// The messages of PostgreSQL's protocol, version 3.0, as far as simple queries need them.
import type { Cell, Problem } from './result';

const PROTOCOL_VERSION = 3 << 16;
const CANCEL_CODE = 80877102;
/** The type and the length. */
const HEAD_BYTES = 5;

const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', { ignoreBOM: true }); // a value may begin with U+FEFF
const hex = (bytes: Uint8Array) => `\\x${Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('')}`;

const int32 = (n: number) => Uint8Array.of(n >> 24, n >> 16, n >> 8, n);
const lengthOf = (parts: Uint8Array[]) => parts.reduce((sum, part) => sum + part.length, 0);

function joined(parts: Uint8Array[]): Uint8Array<ArrayBuffer> {
  const whole = new Uint8Array(lengthOf(parts));
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}

/** A number is a 32-bit integer. The first message of a connection has no type. */
export function encode(type: string, ...fields: (string | number)[]): Uint8Array<ArrayBuffer> {
  const body = fields.map((field) => {
    if (typeof field === 'number') return int32(field);
    if (field.includes('\0')) throw new Error('SQL cannot contain the character U+0000.');
    return encoder.encode(`${field}\0`);
  });
  return joined([encoder.encode(type), int32(4 + lengthOf(body)), ...body]);
}

export const startupMessage = (parameters: Record<string, string>): Uint8Array<ArrayBuffer> =>
  encode('', PROTOCOL_VERSION, ...Object.entries(parameters).flat(), '');
export const cancelRequest = (pid: number, secret: number): Uint8Array<ArrayBuffer> =>
  encode('', CANCEL_CODE, pid, secret);

/** A column of a RowDescription. */
export interface Field {
  name: string;
  oid: number;
  modifier: number;
  isBinary: boolean;
}

/** A message of the server that begins at `start` of `bytes`. The methods read its parts in turn. */
export class Message {
  readonly type: string;
  readonly end: number;
  private at: number;

  constructor(
    readonly bytes: Uint8Array,
    readonly start: number,
  ) {
    this.at = start;
    this.type = this.char();
    this.end = start + 1 + this.integer(4);
  }

  /** Signed if it has four bytes. */
  integer(size: 1 | 2 | 4): number {
    let n = 0;
    for (let i = 0; i < size; i++) n = (n << 8) | (this.bytes[this.at++] ?? 0);
    return n;
  }

  char(): string {
    return String.fromCharCode(this.integer(1));
  }

  string(): string {
    const text = this.text(this.bytes.indexOf(0, this.at) - this.at, false);
    this.at++;
    return text;
  }

  /** The next value of a DataRow. */
  value(isBinary: boolean): Cell {
    const size = this.integer(4);
    return size < 0 ? null : this.text(size, isBinary);
  }

  skipValue(): void {
    const size = this.integer(4);
    this.at += Math.max(0, size);
  }

  /** Of a CopyData. */
  line(isBinary: boolean): string {
    return this.text(this.end - this.at, isBinary).replace(/\n$/, '');
  }

  /** Of a RowDescription. */
  fields(): Field[] {
    return Array.from({ length: this.integer(2) }, () => {
      const name = this.string();
      this.at += 6; // the table and its column
      const oid = this.integer(4) >>> 0;
      this.at += 2; // the type's length
      return { name, oid, modifier: this.integer(4), isBinary: this.integer(2) === 1 };
    });
  }

  /** Of an ErrorResponse or a NoticeResponse. */
  problem(): Problem & { severity: string } {
    const parts: Record<string, string | undefined> = {};
    for (let key; (key = this.char()) !== '\0';) parts[key] = this.string();
    const { S: severity = '', M: message = '', C: code, D: detail, H: hint, W: where, P: position } = parts;
    return { severity, message, code, detail, hint, where, position: position ? Number(position) : undefined };
  }

  private text(size: number, isBinary: boolean): string {
    const bytes = this.bytes.subarray(this.at, (this.at += size));
    return isBinary ? hex(bytes) : decoder.decode(bytes);
  }
}

export class MessageReader {
  private pieces: Uint8Array[] = [];
  /** Pieces are joined only once they complete a message, so a long value is not copied for each of them. */
  private missingBytes = HEAD_BYTES;

  constructor(private readonly onMessage: (message: Message) => void) {}

  /** Takes the next piece of the stream, which may end anywhere. */
  push(piece: Uint8Array): void {
    this.pieces.push(piece);
    this.missingBytes -= piece.length;
    if (this.missingBytes > 0) return;
    const bytes = joined(this.pieces);
    for (let at = 0; ;) {
      const message = at + HEAD_BYTES <= bytes.length ? new Message(bytes, at) : undefined;
      if (!message || message.end > bytes.length) {
        this.pieces = [bytes.subarray(at)];
        this.missingBytes = (message?.end ?? at + HEAD_BYTES) - bytes.length;
        return;
      }
      this.onMessage(message);
      at = message.end;
    }
  }
}
