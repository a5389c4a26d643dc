// SQL with the editor's colours, outside the editor.
import { KEYWORDS, tokens } from '../lib/sql';

const LINE_CHARS_MAX = 240;
const BLOCK_CHARS_MAX = 20_000;

const coloured = (text: string) =>
  [...tokens(text)].map(({ kind, from, to }) => {
    const part = text.slice(from, to);
    if (kind === 'word' && KEYWORDS.has(part.toLowerCase())) return <span class="sql-keyword">{part}</span>;
    return kind === 'string' || kind === 'number' || kind === 'comment' ? (
      <span class={`sql-${kind}`}>{part}</span>
    ) : (
      part
    );
  });

/** A text of any length, of which only the beginning has colours. */
export const SqlScript = ({ text }: { text: string }) => (
  <pre class="sql">
    {coloured(text.slice(0, BLOCK_CHARS_MAX))}
    {text.slice(BLOCK_CHARS_MAX)}
  </pre>
);

export function SqlText({ text, block }: { text: string; block?: boolean }) {
  const max = block ? BLOCK_CHARS_MAX : LINE_CHARS_MAX;
  const whole = block ? text : text.replace(/\s+/g, ' ').trim();
  const parts = coloured(whole.length > max ? `${whole.slice(0, max)}…` : whole);
  return block ? (
    <pre class="sql">{parts}</pre>
  ) : (
    <code class="sql" title={text.slice(0, 2000)}>
      {parts}
    </code>
  );
}
