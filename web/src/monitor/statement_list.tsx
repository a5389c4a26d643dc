// A table of statements with their figures, and the dialog that shows one with its plan.
import { useState } from 'preact/hooks';
import { login } from '../api/client';
import type { Loaded } from '../api/hooks';
import { openTab } from '../editor/workspace';
import { count, duration, percent } from '../lib/format';
import { navigate } from '../shell/router';
import { Button } from '../ui/controls';
import { Dialog } from '../ui/dialog';
import { Await, Facts, Meter } from '../ui/layout';
import { SqlText } from '../ui/sql_text';
import { Table, type TableColumn } from '../ui/table';
import { StatementPlan } from './statement_plan';

export interface Statement {
  userid: number;
  dbid: number;
  /** Null if the viewer may not see the text. */
  queryid: string | null;
  toplevel: boolean;
  query: string | null;
  role: string;
  database: string | null;
  calls: number;
  rows: number;
  total: number;
  mean: number;
  min?: number;
  max: number;
  stddev?: number;
  hits: number;
  reads: number;
  share: number | null;
}

export const ORDERS = [
  ['total', 'Total time'],
  ['mean', 'Mean time'],
  ['calls', 'Calls'],
  ['rows', 'Rows'],
] as const;
export type Order = (typeof ORDERS)[number][0];

const HAS_PLAN = /^[\s(]*(select|with|table|values|insert|update|delete|merge|prepare)\b/i;

const hitRatio = ({ hits, reads }: Statement) => (hits + reads > 0 ? percent(hits / (hits + reads)) : '–');

function Details({ statement: s, isLocal, onClose }: { statement: Statement; isLocal?: boolean; onClose: () => void }) {
  const isElsewhere = s.database !== login.value?.database;
  return (
    <Dialog wide title="Statement" onClose={onClose}>
      <div class="dialog-body">
        <SqlText block text={s.query ?? ''} />
        <Facts
          facts={[
            ['Role', s.role],
            ['Database', s.database ?? 'dropped'],
            ['Calls', count(s.calls)],
            ['Rows', count(s.rows)],
            ['Total time', duration(s.total)],
            ['Mean time', duration(s.mean) + (s.stddev === undefined ? '' : ` ± ${duration(s.stddev)}`)],
            s.min === undefined
              ? ['Slowest', duration(s.max)]
              : ['Fastest and slowest', `${duration(s.min)}, ${duration(s.max)}`],
            ['Pages found in the pool', hitRatio(s)],
          ]}
        />
        {s.queryid !== null && s.database !== null && HAS_PLAN.test(s.query ?? '') && (
          <StatementPlan userid={String(s.userid)} queryid={s.queryid} place={{ database: s.database, isLocal }} />
        )}
      </div>
      <footer>
        {isElsewhere && <span class="muted">It ran in another database than the current one.</span>}
        <Button icon="search" disabled={isElsewhere} onClick={() => navigate('indexes')}>
          Index advice
        </Button>
        <Button icon="editor" disabled={s.queryid === null} onClick={() => openTab(s.query ?? '')}>
          Open in the editor
        </Button>
      </footer>
    </Dialog>
  );
}

/** `isLocal`: the statements are those of the node that has served the page. */
export function StatementList({ data, isLocal }: { data: Loaded<Statement>; isLocal?: boolean }) {
  const [opened, setOpened] = useState<Statement>();
  const figure = (title: string, key: Order | 'max', format: (n: number) => string): TableColumn<Statement> => ({
    title,
    kind: 'number',
    show: (s) => format(s[key]),
  });
  const columns: TableColumn<Statement>[] = [
    {
      title: 'Statement',
      kind: 'wide',
      show: (s) => (
        <button type="button" class="link" onClick={() => setOpened(s)}>
          <SqlText text={s.query ?? ''} />
        </button>
      ),
    },
    {
      title: 'Share of time',
      show: (s) => (
        <>
          <Meter share={s.share ?? 0} /> {percent(s.share ?? 0)}
        </>
      ),
    },
    figure('Total', 'total', duration),
    figure('Mean', 'mean', duration),
    figure('Slowest', 'max', duration),
    figure('Calls', 'calls', count),
    figure('Rows', 'rows', count),
  ];
  const keyOf = (s: Statement) => [s.userid, s.dbid, s.queryid ?? s.total, s.toplevel].join();
  return (
    <>
      <Await data={data}>
        {(rows) => <Table rows={rows} columns={columns} rowKey={keyOf} empty="No statements." />}
      </Await>
      {opened && <Details statement={opened} isLocal={isLocal} onClose={() => setOpened(undefined)} />}
    </>
  );
}
