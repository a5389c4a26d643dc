// What a run gave: rows, a plan, an error, notices.
import type { ComponentChildren } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import type { Result } from '../api/reply';
import { hasNumbers, ResultChart } from '../grid/chart';
import { csvParts, download, jsonParts, spreadsheetParts, tooManyRows } from '../grid/export';
import { isSpatial } from '../grid/geometry';
import { Grid, type Sort } from '../grid/grid';
import { ResultMap } from '../grid/map';
import { sortOrder } from '../grid/order';
import { Profiles } from '../grid/profiles';
import type { Place } from '../grid/selection';
import { ValueDialog } from '../grid/value_dialog';
import { count, duration, plural } from '../lib/format';
import { type Kept, KeptIn, useKept } from '../lib/kept';
import type { Span } from '../lib/sql';
import { persistent, useStore } from '../lib/store';
import { PlanGraph } from '../plan/graph';
import { type Plan, planOf } from '../plan/tree';
import { Button, Segments } from '../ui/controls';
import { Badge, Empty, Failure, Spinner } from '../ui/layout';
import { toast } from '../ui/toast';
import { Waiting } from '../ui/waiting';
import type { Run } from './run';
import { Script, ScriptWithoutSession } from './script';
import type { SessionState } from './session';

const showsProfiles = persistent('localStorage', 'profiles', innerWidth > 1200);

function planIn(result: Result): Plan | undefined {
  const json = result.tag === 'EXPLAIN' && result.columns[0]?.type === 'json' && result.cells(0)[0];
  return json ? planOf(json) : undefined;
}

const keptRows = ({ keptCount }: Result) => Array.from({ length: keptCount }, (_, row) => row);

function orderOf(result: Result, { column, descending }: Sort): number[] {
  const cells = keptRows(result).map((row) => result.cells(row, column, column + 1)[0] ?? null);
  return sortOrder(result.columns[column] ?? { type: '' }, cells, descending);
}

/** The line of the error, with the place marked. */
function Excerpt({ text, span }: { text: string; span: Span }) {
  const lines = text.slice(0, span.from).split('\n');
  const [marked = '', ...more] = text.slice(span.from, span.to).split('\n');
  return (
    <pre class="excerpt">
      <span class="muted">Line {lines.length}: </span>
      {lines.at(-1)?.slice(-60)}
      <mark>{marked.slice(0, 60)}</mark>
      {more.length === 0 && text.slice(span.to, span.to + 60).split('\n')[0]}
    </pre>
  );
}

function Status({ run, plan }: { run: Run; plan: Plan | undefined }) {
  const { state, result } = run;
  const tone = { running: 'live', done: 'good', failed: 'bad', canceled: 'warn' }[state];
  const rows = result.columns.length > 0 ? plural(result.rowCount, 'row') : undefined;
  const label = { running: rows ?? 'Running', done: rows ?? 'Done', failed: 'Failed', canceled: 'Canceled' }[state];
  return (
    <div class="status" aria-live={state === 'running' ? 'off' : 'polite'}>
      <span class={`dot ${tone}`} />
      <b>{plan ? 'Plan' : label}</b>
      <span class="muted">
        {plan?.executionMs === undefined
          ? duration(run.elapsedMs) + (run.earlier.length > 0 ? ' in all' : '')
          : `planning ${duration(plan.planningMs ?? 0)} · execution ${duration(plan.executionMs)}`}
      </span>
      {result.keptCount < result.rowCount && <Badge tone="warn">the first {count(result.keptCount)} are kept</Badge>}
      {state === 'canceled' && result.keptCount > 0 && <Badge tone="warn">incomplete: {rows}</Badge>}
    </div>
  );
}

/** The status with the actions beside it, and the notices. */
function Head({ run, plan, children }: { run: Run; plan?: Plan; children?: ComponentChildren }) {
  return (
    <>
      <div class="bar">
        <Status run={run} plan={plan} />
        <div class="actions">{children}</div>
      </div>
      {run.notices.length > 0 && <pre class="notices">{run.notices.join('\n')}</pre>}
    </>
  );
}

function PlanOutput({ run, plan }: { run: Run; plan: Plan }) {
  const [asGraph, setAsGraph] = useKept('asGraph', () => true);
  return (
    <>
      <Head run={run} plan={plan}>
        <Segments
          label="View"
          options={[
            [true, 'Graph'],
            [false, 'JSON'],
          ]}
          value={asGraph}
          onChange={setAsGraph}
        />
      </Head>
      {asGraph ? <PlanGraph plan={plan} /> : <pre class="plan-json">{run.result.cells(0)[0]}</pre>}
    </>
  );
}

function RowOutput({ run }: { run: Run }) {
  const { result } = run;
  const { columns } = result;
  const [sort, setSort] = useKept<Sort | undefined>('sort', () => undefined);
  const [opened, setOpened] = useState<Place>();
  const [view, setView] = useKept('view', () => 'Rows');
  const withProfiles = useStore(showsProfiles);
  const order = useMemo(() => sort && orderOf(result, sort), [sort]);

  const source = { columns, rowCount: result.keptCount, cells: (row: number) => result.cells(order?.[row] ?? row) };
  const hasEnded = run.state !== 'running';
  const openedColumn = opened && columns[opened.column];
  const save = (name: string, parts: typeof csvParts) => {
    if (run.state === 'canceled') toast('The statement was canceled, so the file would lack rows.', true);
    else if (result.keptCount < result.rowCount) toast(tooManyRows(result.keptCount), true);
    else download(name, parts(result, order ?? keptRows(result)));
  };
  const views = ['Rows', ...(hasNumbers(source) ? ['Chart'] : []), ...(columns.some(isSpatial) ? ['Map'] : [])];
  const actions = (
    <>
      {views.length > 1 && (
        <Segments label="View" options={views.map((name) => [name, name])} value={view} onChange={setView} />
      )}
      <Button icon="download" kind="quiet" title="Export as CSV" onClick={() => save('result.csv', csvParts)}>
        CSV
      </Button>
      <Button
        icon="download"
        kind="quiet"
        title="Export as CSV in which a spreadsheet finds no formula"
        onClick={() => save('result.csv', spreadsheetParts)}
      >
        Spreadsheet
      </Button>
      <Button icon="download" kind="quiet" title="Export as JSON" onClick={() => save('result.json', jsonParts)}>
        JSON
      </Button>
      <Button
        icon="chart"
        kind="quiet"
        title="Column profiles"
        pressed={withProfiles && view === 'Rows'}
        disabled={view !== 'Rows'}
        onClick={() => showsProfiles.set(!withProfiles)}
      />
    </>
  );
  return (
    <>
      <Head run={run}>{hasEnded && actions}</Head>
      <div class="beside">
        {view === 'Map' ? (
          <ResultMap {...source} />
        ) : view === 'Chart' ? (
          <ResultChart {...source} />
        ) : (
          <Grid {...source} sort={sort} onSort={hasEnded ? setSort : undefined} onOpen={setOpened} />
        )}
        {withProfiles && view === 'Rows' && hasEnded && source.rowCount > 1 && <Profiles {...source} />}
      </div>
      {openedColumn && (
        <ValueDialog
          column={openedColumn}
          value={source.cells(opened.row)[opened.column] ?? null}
          onClose={() => setOpened(undefined)}
        />
      )}
    </>
  );
}

function Outcome({ run }: { run: Run }) {
  const { state, problem, failedAt } = run;
  return (
    <>
      <Head run={run} />
      <Failure problem={problem}>{failedAt && <Excerpt text={run.document} span={failedAt} />}</Failure>
      {state === 'running' && <Spinner />}
      {state === 'done' && <Empty icon="check" title={run.result.tag || 'Nothing to run'} />}
      {state === 'canceled' && (
        <Empty icon="stop" title="Canceled" note="The server rolls back what has not committed." />
      )}
    </>
  );
}

function StatementOutput({ run }: { run: Run }) {
  const plan = useMemo(() => planIn(run.result), [run.state]);
  const hasRows = run.result.columns.length > 0 && !run.problem;
  return plan ? <PlanOutput run={run} plan={plan} /> : hasRows ? <RowOutput run={run} /> : <Outcome run={run} />;
}

function Statements({ run, session }: { run: Run; session: SessionState }) {
  const [chosen, setChosen] = useKept<number | undefined>('chosen', () => undefined);
  const index = chosen ?? run.earlier.length;
  const [kept] = useKept<Kept>(`statement ${index}`, () => new Map());
  const result = run.earlier[index];
  const shown: Run = result ? { ...run, result, state: 'done', problem: undefined } : run;
  const waiter = session.pid ? { pid: session.pid } : { text: run.document.slice(run.span.from, run.span.to) };
  return (
    <>
      {session.refusal ? <ScriptWithoutSession run={run} /> : <Script run={run} chosen={index} onChoose={setChosen} />}
      {run.state === 'running' && <Waiting waiter={waiter} advice="Escape cancels the statement." />}
      <KeptIn.Provider key={index} value={kept}>
        <StatementOutput run={shown} />
      </KeptIn.Provider>
    </>
  );
}

export function Output({ run, session }: { run: Run; session: SessionState }) {
  return (
    <section class="output" aria-label="Result" data-state={run.state}>
      <KeptIn.Provider value={run.kept}>
        <Statements run={run} session={session} />
      </KeptIn.Provider>
    </section>
  );
}
