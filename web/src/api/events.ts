// Server-sent events, and the result of a live query. As in result.ts, rows stay JSON text, so no digit is lost.
import { splitRow } from './result';

/** The names of a JSON object's members, in their order, with the JSON texts of their values. */
export function members(object: string): [string, string][] {
  return splitRow(object.trim()).flatMap((member): [string, string][] => {
    const name = /^\s*("(?:[^"\\]|\\.)*")\s*:/.exec(member);
    return name?.[1] ? [[JSON.parse(name[1]) as string, member.slice(name[0].length).trim()]] : [];
  });
}

const EVENT_CHARS_MAX = 100_000_000;

export class EventReader {
  private line = '';
  private name = '';
  private data: string[] = [];

  constructor(private readonly onEvent: (name: string, data: string) => void) {}

  /** Takes the next piece of the stream, which may end anywhere. */
  push(piece: string): void {
    const lines = piece.split('\n');
    lines[0] = this.line + (lines[0] ?? '');
    this.line = lines.pop() ?? '';
    if (this.line.length > EVENT_CHARS_MAX) throw new Error('The result is too large to follow. Narrow the query.');
    for (const line of lines) {
      if (line.startsWith('event: ')) this.name = line.slice('event: '.length);
      else if (line.startsWith('data: ')) this.data.push(line.slice('data: '.length));
      else if (line === '' && this.data.length > 0) this.onEvent(this.name, this.data.splice(0).join('\n'));
    }
  }
}

/** A snapshot with the deltas since. */
export class LiveRows {
  lsn = '';
  deltas = 0;
  private readonly counts = new Map<string, number>();

  /** Returns whether the event was about the rows. */
  take(name: string, data: string): boolean {
    if (name !== 'snapshot' && name !== 'delta') return false;
    const parts = new Map(members(data));
    if (name === 'snapshot') this.counts.clear();
    else this.deltas++;
    this.count(parts.get('rows') ?? parts.get('add'), 1);
    this.count(parts.get('remove'), -1);
    this.lsn = JSON.parse(parts.get('lsn') ?? '""') as string;
    return true;
  }

  rows(): string[] {
    return [...this.counts].flatMap(([row, n]) => Array<string>(n).fill(row));
  }

  private count(rows: string | undefined, change: number): void {
    for (const row of splitRow(rows ?? '[]')) {
      const n = (this.counts.get(row) ?? 0) + change;
      if (n > 0) this.counts.set(row, n);
      else this.counts.delete(row);
    }
  }
}
