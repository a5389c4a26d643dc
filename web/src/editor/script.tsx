// The statements of a run that had several, each with what it has done.
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { range } from '../grid/selection';
import { count, plural } from '../lib/format';
import { ident, statements } from '../lib/sql';
import { Badge } from '../ui/layout';
import { SqlText } from '../ui/sql_text';
import type { Run } from './run';
import { type Fates, fatesOf } from './transactions';

const LISTED_AT_ONCE = 200;

const ENDINGS = {
  running: <Badge>running</Badge>,
  failed: <Badge tone="bad">failed</Badge>,
  canceled: <Badge tone="warn">canceled</Badge>,
};

/** Stands for the commit of an implicit transaction, which can fail after the last statement has succeeded. */
const FINAL_COMMIT = 'commit -- at the end of the run';

const hasStopped = ({ state }: Run) => state === 'failed' || state === 'canceled';

/** The statements of the run, and the index of the one that the error's position lies in. */
function useStatements({ document, span, failedAt }: Run): { texts: string[]; marked: number } {
  return useMemo(() => {
    const text = document.slice(span.from, span.to);
    const spans = statements(text);
    const marked = failedAt ? spans.findLastIndex(({ from }) => span.from + from <= failedAt.from) : -1;
    return { texts: spans.map(({ from, to }) => text.slice(from, to)), marked };
  }, [document, span, failedAt]);
}

function remainsNote({ transactionAfter: after }: Run, { fates, savepoint }: Fates): string | undefined {
  if (after === 'lost') return 'The session has ended. Check what it has committed.';
  const remains = fates.includes('committed') && 'What was committed remains.';
  const failed = savepoint
    ? `The transaction has failed: ROLLBACK TO ${ident(savepoint)} keeps the work before that savepoint.`
    : 'The transaction has failed, and takes no statement but ROLLBACK.';
  const undone = fates.includes('rolled back') && 'What these statements have not committed is rolled back.';
  return [remains, after === 'failed' ? failed : undone].filter(Boolean).join(' ');
}

export function Script({ run, chosen, onChoose }: { run: Run; chosen: number; onChoose: (index: number) => void }) {
  const { state, earlier, result, transactionAfter } = run;
  const { texts, marked } = useStatements(run);
  const [listedMax, setListedMax] = useState(LISTED_AT_ONCE);
  const list = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => list.current?.scrollTo({ top: list.current.scrollHeight }), [earlier.length]);
  const total = earlier.length + 1;
  const outcomes = useMemo((): Fates => {
    if (state === 'running') return { fates: [] };
    return fatesOf(texts.slice(0, state === 'done' ? total : earlier.length), transactionAfter, hasStopped(run));
  }, [state, texts]);
  if (earlier.length === 0 && (texts.length < 2 || !hasStopped(run))) return null;

  const first = Math.max(0, total - listedMax);
  // The server parses the whole text before it runs the first statement, so a syntax error can lie in a later one.
  const isUnparsed = earlier.length === 0 && marked > 0;
  const showsFates = hasStopped(run) || outcomes.fates.some((fate) => fate && fate !== 'committed');
  const outcome = (index: number) => {
    const { tag } = earlier[index] ?? result;
    const isLast = index === earlier.length;
    return isLast && state !== 'done' && tag === '' ? ENDINGS[state] : <b>{tag}</b>;
  };
  const notes = [
    remainsNote(run, outcomes),
    isUnparsed && 'No statement has run, because the server parses the whole text first.',
    !isUnparsed && texts.length > total && `${plural(texts.length - total, 'later statement')} did not run.`,
    texts.length < total && 'All statements have run, but their commit has failed.',
  ].filter(Boolean);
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
            <span class="muted">{count((isUnparsed ? marked : index) + 1)}</span>
            <SqlText text={texts[isUnparsed ? marked : index] ?? FINAL_COMMIT} />
            {showsFates && <span class="muted fate">{outcomes.fates[index]}</span>}
            {outcome(index)}
          </button>
        ))}
      </div>
      {hasStopped(run) && notes.length > 0 && <p class="script-note">{notes.join(' ')}</p>}
    </>
  );
}

/** /query answers with the result of a text's last statement, or with the error alone. */
export function ScriptWithoutSession({ run }: { run: Run }) {
  const { length } = useStatements(run).texts;
  if (length < 2 || run.state === 'running') return null;
  return (
    <p class="script-note">
      {run.state === 'done'
        ? `Without a session, only the last of ${plural(length, 'statement')} shows its result.`
        : 'Without a session, the console cannot tell which statements have run. Only what a COMMIT among them has committed remains.'}
    </p>
  );
}
