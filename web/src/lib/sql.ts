// The text of SQL: quoting, tokens, and where statements begin and end.

/** Always quoted: for statements that the console sends. */
export const ident = (name: string): string => `"${name.replaceAll('"', '""')}"`;
export const qualified = (schema: string, name: string): string => `${ident(schema)}.${ident(name)}`;
/** The E form means the same whatever standard_conforming_strings is. */
export const literal = (text: string): string => `E'${text.replace(/['\\]/g, '$&$&')}'`;

/** The keywords that are rarely used as names. */
export const KEYWORDS = new Set(
  `add all alter analyze and any array as asc begin between by cascade case cast check column commit conflict constraint
   copy create cross database default delete desc distinct do drop else end except exists explain false fetch filter for
   foreign from full generated grant group having identity if ilike in index inner insert intersect into is join key
   lateral left like limit lock materialized natural not nothing null nulls offset on or order outer over partition
   primary recursive references rename returning revoke right role rollback schema select sequence set show table then
   to true truncate union unique update using vacuum values view when where window with within`.split(/\s+/),
);

export const TYPES =
  `bigint bigserial boolean bytea char date decimal double float inet int integer interval json numeric
  precision real serial smallint text time timestamp timestamptz uuid varchar`.split(/\s+/);

export interface Token {
  kind: 'space' | 'comment' | 'string' | 'quoted' | 'number' | 'word' | 'sign';
  from: number;
  to: number;
}

// What is not closed reaches to the end of the text.
const PATTERNS: [Token['kind'], RegExp][] = [
  ['space', /\s+/y],
  ['comment', /--[^\r\n]*/y],
  ['string', /[eE]'(?:[^'\\]+|\\[^]|'')*'?|'[^']*(?:''[^']*)*'?/y],
  ['string', /(\$(?:[A-Za-z_\u0080-\uffff][\w\u0080-\uffff]*)?\$)[^]*?(?:\1|$)/y],
  ['quoted', /"[^"]*(?:""[^"]*)*"?/y],
  ['number', /\$?\d+(?:\.\d*)?/y],
  ['word', /[A-Za-z_\u0080-\uffff][\w$\u0080-\uffff]*/y],
];

/** Block comments nest. */
function commentEnd(text: string, from: number): number {
  const marks = /\/\*|\*\//g;
  let depth = 0;
  marks.lastIndex = from;
  for (let mark; (mark = marks.exec(text));) {
    depth += mark[0] === '/*' ? 1 : -1;
    if (depth === 0) return marks.lastIndex;
  }
  return text.length;
}

function tokenAt(text: string, from: number): Token {
  if (text.startsWith('/*', from)) return { kind: 'comment', from, to: commentEnd(text, from) };
  for (const [kind, pattern] of PATTERNS) {
    pattern.lastIndex = from;
    if (pattern.test(text)) return { kind, from, to: pattern.lastIndex };
  }
  return { kind: 'sign', from, to: from + 1 };
}

export function* tokens(text: string): Generator<Token> {
  for (let at = 0; at < text.length;) {
    const token = tokenAt(text, at);
    at = token.to;
    yield token;
  }
}

export interface Span {
  from: number;
  to: number;
}

/**
 * Follows the tokens of a statement. The grammar has semicolons within one in two places: between the parentheses of a
 * rule, and in the BEGIN ATOMIC body of a routine. Elsewhere an open parenthesis does not swallow what follows.
 */
class Nesting {
  private created = '';
  private previous = '';
  private parentheses = 0;
  private inBody = false;

  get isOpen(): boolean {
    return this.inBody || (this.created === 'rule' && this.parentheses > 0);
  }

  /** Takes the next token, in lower case. */
  take(token: string): void {
    const { previous } = this;
    const mayBeginBody = this.parentheses === 0 && (this.created === 'function' || this.created === 'procedure');
    this.previous = token;
    if (previous === 'create' && (token === 'or' || token === 'replace')) this.previous = previous;
    else if (previous === 'create') this.created ||= token;
    if (token === '(') this.parentheses++;
    else if (token === ')') this.parentheses--;
    else if (token === 'atomic' && previous === 'begin' && mayBeginBody && !this.inBody) {
      this.inBody = true;
      this.previous = ';';
    } else if (token === 'end' && previous === ';') {
      this.inBody = false; // The END of a CASE, or a column of that name, never stands where a statement would begin.
    }
  }
}

/** Each statement from its first token to its last, without the semicolon. */
export function statements(text: string): Span[] {
  const spans: Span[] = [];
  let open: { span: Span; nesting: Nesting } | undefined;
  for (const { kind, from, to } of tokens(text)) {
    if (kind === 'space' || kind === 'comment') continue;
    if (text[from] === ';' && !open?.nesting.isOpen) {
      open = undefined;
      continue;
    }
    if (!open) {
      open = { span: { from, to }, nesting: new Nesting() };
      spans.push(open.span);
    }
    open.span.to = to;
    open.nesting.take(kind === 'word' || kind === 'sign' ? text.slice(from, to).toLowerCase() : '');
  }
  return spans;
}

/** The statement at the cursor; between two, the one that begins on the cursor's line or else the one before. */
export function statementAt(text: string, cursor: number): Span | undefined {
  const spans = statements(text);
  const next = spans.find((span) => span.from > cursor);
  const previous = spans.findLast((span) => span.from <= cursor);
  const onOneLine = (from: number, to: number) => !text.slice(from, to).includes('\n');
  if (!previous || !next) return previous ?? next;
  return !onOneLine(previous.to, cursor) && onOneLine(cursor, next.from) ? next : previous;
}

/** The token at an error's position, which counts characters from 1 where JavaScript counts UTF-16 units from 0. */
export function spanOfPosition(text: string, position: number): Span {
  let from = 0;
  for (let n = 1; n < position && from < text.length; n++) from += (text.codePointAt(from) ?? 0) > 0xffff ? 2 : 1;
  return from < text.length ? tokenAt(text, from) : { from: Math.max(0, text.length - 1), to: text.length };
}
