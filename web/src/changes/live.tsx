// A query whose result follows the commits of others.
import type { EditorView } from '@codemirror/view';
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { executeForUser, follow, login, OWN_MARK, problemOf } from '../api/client';
import { LiveRows, members } from '../api/events';
import { type Cell, cellOf, type Column, type Problem } from '../api/result';
import { withLabels } from '../api/types';
import { CodeEditor } from '../editor/code';
import { Grid, type Sort } from '../grid/grid';
import type { Place } from '../grid/selection';
import { sortOrder } from '../grid/order';
import { ValueDialog } from '../grid/value_dialog';
import { clock, MODIFIER, plural } from '../lib/format';
import { type Kept, KeptIn } from '../lib/kept';
import { statementAt } from '../lib/sql';
import { Store, useStore } from '../lib/store';
import { navigate } from '../shell/router';
import { Button } from '../ui/controls';
import { Empty, Failure, Spinner } from '../ui/layout';

const REDRAW_MS = 100;

/** The text outlives the page, and the subscription does not. */
const draft = new Store('');
const kept: Kept = new Map();
login.subscribe(() => {
  if (login.value) return;
  draft.set('');
  kept.clear();
});

export function openLive(text: string): void {
  draft.set(text);
  navigate('live');
}

interface Shown {
  columns: Column[];
  rows: string[];
  lsn: string;
  deltas: number;
  changedAt: number;
}

/** The events name no types, and an empty result names no columns. */
async function columnsOf(query: string, signal: AbortSignal): Promise<Column[]> {
  const probe = `set transaction read only; ${OWN_MARK}select * from (${query}) live limit 0`;
  return withLabels((await executeForUser(probe, [], signal)).columns, signal);
}

/** Ends only by an error or by the signal. */
async function subscribe(query: string, signal: AbortSignal, show: (shown: Shown) => void): Promise<void> {
  const live = new LiveRows();
  let columns: Promise<Column[]> | undefined;
  let timer: number | undefined;
  const draw = async () => {
    const known = await columns;
    timer = undefined;
    const rows = live.rows();
    const named = members(rows[0] ?? '{}').map(([name]) => ({ name, type: '' }));
    const shown = { rows, lsn: live.lsn, deltas: live.deltas, changedAt: Date.now() };
    if (!signal.aborted) show({ ...shown, columns: known?.length ? known : named });
  };
  await follow(query, signal, (name, data) => {
    if (!live.take(name, data)) return;
    if (name === 'snapshot') columns = columnsOf(query, signal).catch(() => []);
    timer ??= window.setTimeout(() => void draw(), REDRAW_MS);
  });
}

function LiveGrid({ columns, rows }: Shown) {
  // A live result has no order of its own, and a changed row would jump to the end.
  const [sort, setSort] = useState<Sort | undefined>({ column: 0, descending: false });
  const [opened, setOpened] = useState<{ column: Column; value: Cell }>();
  const cellsOf = (row = '{}') => members(row).map(([, json], i) => cellOf(json, columns[i]?.type ?? ''));
  const order = useMemo(() => {
    const keys = sort && rows.map((row) => cellsOf(row)[sort.column] ?? null);
    return keys && sortOrder(columns[sort.column] ?? { type: '' }, keys, sort.descending);
  }, [rows, sort]);
  const cells = (row: number) => cellsOf(rows[order?.[row] ?? row]);
  const open = (place: Place) => {
    const column = columns[place.column];
    if (column) setOpened({ column, value: cells(place.row)[place.column] ?? null });
  };
  return (
    <>
      <Grid columns={columns} rowCount={rows.length} cells={cells} sort={sort} onSort={setSort} onOpen={open} />
      {opened && <ValueDialog {...opened} onClose={() => setOpened(undefined)} />}
    </>
  );
}

export function LivePage() {
  const view = useRef<EditorView>(undefined);
  const text = useStore(draft);
  const [followed, setFollowed] = useState<{ query: string }>();
  const [shown, setShown] = useState<Shown>();
  const [problem, setProblem] = useState<Problem>();

  useEffect(() => {
    if (!followed) return;
    const controller = new AbortController();
    subscribe(followed.query, controller.signal, setShown).catch((error: unknown) => {
      if (controller.signal.aborted) return;
      setProblem(problemOf(error));
      setFollowed(undefined);
    });
    return () => controller.abort();
  }, [followed]);

  const start = () => {
    const span = statementAt(draft.value, view.current?.state.selection.main.head ?? 0);
    if (!span) return;
    setShown(undefined);
    setProblem(undefined);
    setFollowed({ query: draft.value.slice(span.from, span.to) });
  };
  const onKeyDown = (event: KeyboardEvent) => {
    if (event.key !== 'Enter' || !(event.ctrlKey || event.metaKey)) return;
    event.preventDefault();
    event.stopPropagation();
    start();
  };

  return (
    <div class="live-page" onKeyDownCapture={onKeyDown}>
      <div class="bar">
        <Button
          icon={followed ? 'stop' : 'play'}
          kind="primary"
          title={`${MODIFIER}+Enter follows the query at the cursor`}
          onClick={followed ? () => setFollowed(undefined) : start}
        >
          {followed ? 'Stop' : 'Follow'}
        </Button>
      </div>
      <KeptIn.Provider value={kept}>
        <CodeEditor text={text} view={view} onChange={(changed) => draft.set(changed)} />
      </KeptIn.Provider>
      <Failure problem={problem} />
      {followed && !shown && <Spinner />}
      {!followed && !shown && !problem && (
        <Empty
          icon="live"
          title="Watch a result change"
          note="Write a SELECT and follow it. The rows change as others commit, until you stop or leave this page."
        />
      )}
      {shown && (
        <>
          <LiveGrid {...shown} />
          <div class="bar foot muted">
            <span class={`dot ${followed ? 'live good' : 'plain'}`} />
            {followed ? 'Live' : 'Stopped'} · {plural(shown.rows.length, 'row')} · {plural(shown.deltas, 'update')}
            <span class="actions">
              as of {clock(shown.changedAt)}, LSN {shown.lsn}
            </span>
          </div>
        </>
      )}
    </div>
  );
}
