// Changes to the text of a value that leave the rest of it as it is.

/** What a textarea makes of a text. */
export const withLineFeeds = (text: string): string => text.replace(/\r\n?/g, '\n');

/**
 * Applies to `current` the one edit that has made `typed` of it in a textarea, and that ends at `caret`. The other line
 * ends stay. New ones are CRLF if all those of `stored`, the value in the table, are.
 */
export function applyTyping(stored: string, current: string, typed: string, caret: number): string {
  if (typed === withLineFeeds(stored)) return stored;
  let [end, typedEnd] = [current.length, typed.length];
  const shownAt = (i: number) => (current[i] === '\r' ? '\n' : current[i]);
  for (; typedEnd > caret && end > 0 && shownAt(end - 1) === typed[typedEnd - 1]; typedEnd--) {
    end -= current.endsWith('\r\n', end) ? 2 : 1;
  }
  let [start, typedStart] = [0, 0];
  for (; typedStart < typedEnd && start < end && shownAt(start) === typed[typedStart]; typedStart++) {
    start += current.startsWith('\r\n', start) ? 2 : 1;
  }
  const lineEnd = stored.includes('\r\n') && !/(^|[^\r])\n/.test(stored) ? '\r\n' : '\n';
  const head = current.slice(0, start);
  const tail = typed.slice(typedStart, typedEnd).replaceAll('\n', lineEnd) + current.slice(end);
  // A lone CR and an LF that become neighbours must remain two line ends.
  return head + (head.endsWith('\r') && tail.startsWith('\n') ? '\n' : '') + tail;
}

export const dayOf = (text: string): string => /^\d{4}-\d\d-\d\d/.exec(text)?.[0] ?? '';

/** Keeps the time of day, with its fraction and its zone. */
export const withDay = (text: string, day: string): string => day + (/[ T]\d\d?:\d\d.*/.exec(text)?.[0] ?? '');

export function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** Changes only the white space of valid JSON. JSON.stringify would round numbers and drop repeated keys. */
export function indentJson(json: string): string {
  let depth = 0;
  const newLine = () => `\n${'  '.repeat(depth)}`;
  return json.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|\s+/g, (token) => {
    if (token === '{' || token === '[') depth++;
    if (token === '}' || token === ']') depth--;
    if (token === '{' || token === '[' || token === ',') return token + newLine();
    if (token === '}' || token === ']') return newLine() + token;
    return token === ':' ? ': ' : token.trim();
  });
}
