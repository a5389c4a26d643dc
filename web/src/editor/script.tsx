// The statements of a run that had several, each with what it has done.
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { range } from '../grid/selection';
import { count, plural } from '../lib/format';
import { statements } from '../lib/sql';
import { Badge } from '../ui/layout';
import { SqlText } from '../ui/sql_text';
import type { Run } from './run';

const LISTED_AT_ONCE = 200;

const ENDINGS = {
  running: <Badge>running</Badge>,
  failed: <Badge tone="bad">failed</Badge>,
  canceled: <Badge tone="warn">canceled</Badge>,
};

function useStatements({ document, span }: Run): string[] {
  return useMemo(() => {
    const text = document.slice(span.from, span.to);
    return statements(text).map(({ from, to }) => text.slice(from, to));
  }, [document, span]);
}

export function Script({ run, chosen, onChoose }: { run: Run; chosen: number; onChoose: (index: number) => void }) {
  const { state, earlier, result } = run;
  const texts = useStatements(run);
  const [listedMax, setListedMax] = useState(LISTED_AT_ONCE);
  const list = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => list.current?.scrollTo({ top: list.current.scrollHeight }), [earlier.length]);
  const total = earlier.length + 1;
  const first = Math.max(0, total - listedMax);

  const outcome = (index: number) => {
    const { tag } = earlier[index] ?? result;
    const isLast = index === earlier.length;
    return isLast && state !== 'done' && tag === '' ? ENDINGS[state] : <b>{tag}</b>;
  };
  return (
    <>
      <div ref={list} class="script" role="group" aria-label="Statements">
        {first > 0 && (
          <button type="button" class="muted" onClick={() => setListedMax(5 * listedMax)}>
            Show more of the {plural(first, 'earlier statement')}
          </button>
        )}
        {range(first, total).map((index) => (
          <button key={index} type="button" aria-pressed={index === chosen} onClick={() => onChoose(index)}>
            <span class="muted">{count(index + 1)}</span>
            <SqlText text={texts[index] ?? ''} />
            {outcome(index)}
          </button>
        ))}
      </div>
      {(state === 'failed' || state === 'canceled') && (
        <p class="script-note">
          What these statements have not committed is rolled back.
          {texts.length > total && ` ${plural(texts.length - total, 'later statement')} did not run.`}
        </p>
      )}
    </>
  );
}

/** /query answers with the result of a text's last statement. */
export function ScriptWithoutSession({ run }: { run: Run }) {
  const { length } = useStatements(run);
  if (length < 2 || run.state !== 'done') return null;
  return <p class="script-note">Without a session, only the last of {plural(length, 'statement')} shows its result.</p>;
}
