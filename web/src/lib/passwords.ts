// The passwords in a text of SQL, which are never written to the browser's storage.
import { type Span, tokens } from './sql';

/** Stands in a password's place. It is a syntax error, so that running the stored text sets no wrong password. */
export const LEFT_OUT = '<not stored>';

/** How deep comments and dollar quotes within each other are searched. */
const DEPTH_MAX = 4;

const CONNECTION_STRING = /^\s*(?:host|hostaddr|port|dbname|user|password|service|sslmode|\w+_\w+)\s*=/;
const CONNECTION_PASSWORD = /\bpassword\s*=\s*(''.*?''|'.*?'|\S+)/dgi;
const URI_PASSWORD = /\b[a-z]+:\/\/[^\s:/@']*:([^\s/@']+)@|postgres(?:ql)?:\/\/[^\s']*[?&]password=([^\s&']+)/dgi;
/** In a statement that is itself in quotes, as for EXECUTE. */
const QUOTED_PASSWORD = /\b(?:create|alter)\b[^;]{1,500}?\bpassword\s*e?(?:''|\\')((?:[^'\\]|'{4}|\\[^'])+)/dgi;
/** A stray quote earlier in the text turns all later strings inside out. This does not depend on the tokens. */
const ROLE_PASSWORD = /\b(?:create|alter)\s+(?:role|user|group)\s[^;']{1,500}?\bpassword\s+(e?'[^\s'][^'\n]*')/dgi;

function* matchesIn(text: string, pattern: RegExp, offset: number): Generator<Span> {
  for (const { indices } of text.matchAll(pattern)) {
    const [from, to] = indices?.[1] ?? indices?.[2] ?? [0, 0];
    yield { from: offset + from, to: offset + to };
  }
}

function* passwordsInString(token: string, offset: number, depth: number): Generator<Span> {
  const opening = /^(?:\$[^$]*\$|[eE]?')/.exec(token)?.[0] ?? '';
  const closing = opening.replace(/^[eE]/, '');
  const content = token.slice(opening.length, token.endsWith(closing) ? -closing.length : undefined);
  const start = offset + opening.length;
  if (CONNECTION_STRING.test(content)) yield* matchesIn(content, CONNECTION_PASSWORD, start);
  yield* closing === "'" ? matchesIn(content, QUOTED_PASSWORD, start) : passwordsIn(content, start, depth + 1);
}

/** Finds each string that follows the word PASSWORD, also in a routine's body and in a statement that is commented out. */
function* passwordsIn(text: string, offset: number, depth: number): Generator<Span> {
  let followsKeyword = false;
  for (const { kind, from, to } of depth <= DEPTH_MAX ? tokens(text) : []) {
    const token = text.slice(from, to);
    if (kind === 'comment') yield* passwordsIn(token.slice(2), offset + from + 2, depth + 1);
    else if (kind === 'string' && followsKeyword) {
      // A string that is still being typed must not take the following lines with it.
      const firstLine = token.split('\n', 1)[0] ?? '';
      yield { from: offset + from, to: offset + from + firstLine.length };
      yield* passwordsIn(token.slice(firstLine.length), offset + from + firstLine.length, depth + 1);
    } else if (kind === 'string') yield* passwordsInString(token, offset + from, depth);
    else if (kind !== 'space') {
      const beginsUnicodeString: boolean = followsKeyword && /^(?:u&|&)'/i.test(text.slice(from, from + 3));
      followsKeyword = beginsUnicodeString || /^(?:password|"password")$/i.test(token);
    }
  }
}

export function withoutPasswords(text: string): string {
  if (!/password|:\/\//i.test(text)) return text;
  const spans = [...passwordsIn(text, 0, 0), ...matchesIn(text, ROLE_PASSWORD, 0), ...matchesIn(text, URI_PASSWORD, 0)];
  let [kept, at] = ['', 0];
  for (const { from, to } of spans.sort((a, b) => a.from - b.from)) {
    if (text.startsWith(LEFT_OUT, from)) continue;
    if (from >= at) kept += text.slice(at, from) + LEFT_OUT;
    at = Math.max(at, to);
  }
  return kept + text.slice(at);
}

export const holdsPassword = (text: string): boolean => withoutPasswords(text) !== text;
