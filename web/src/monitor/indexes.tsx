// Missing, unused and duplicate indexes, from rustdb_index_advice.
import { useState } from 'preact/hooks';
import { useRows } from '../api/hooks';
import { openTab } from '../editor/workspace';
import { bytes, compact, count, dateTime, duration, plural } from '../lib/format';
import { Button } from '../ui/controls';
import { Dialog } from '../ui/dialog';
import { Await, Badge, Card, Page } from '../ui/layout';
import { SqlText } from '../ui/sql_text';
import { Table, type TableColumn } from '../ui/table';

interface Advice {
  id: number;
  kind: 'missing' | 'unused' | 'duplicate' | 'redundant' | 'unchecked';
  table: string | null;
  index: string | null;
  reason: string;
  command: string | null;
  size: number | null;
  scans: number | null;
  since: string;
  saved: number | null;
  /** A JSON array of [text, speedup]. */
  statements: string;
}

const ADVICE = `
  select row_number() over () as id, kind, table_name::text as "table", index_name::text as "index", reason, command,
         index_bytes as size, scans, counted_since as since, saved_ms as saved,
         (select coalesce(json_agg(json_build_array(s.query, s.speedup)), '[]')::text
          from unnest(statements, speedups) s(query, speedup)) as statements
  from rustdb_index_advice`;

const statementsOf = (advice: Advice) => JSON.parse(advice.statements) as [string, number | null][];

const EDIT: TableColumn<Advice> = {
  title: '',
  kind: 'actions',
  show: (a) => <Button icon="editor" title="Open in the editor" onClick={() => openTab(a.command ?? '')} />,
};

const SURPLUS: TableColumn<Advice>[] = [
  { title: 'Index', value: (a) => a.index },
  { title: 'Table', value: (a) => a.table },
  {
    title: 'Finding',
    kind: 'wide',
    value: (a) => a.kind,
    show: (a) => (
      <span title={a.reason}>
        <Badge tone={a.kind === 'unused' ? 'info' : 'warn'}>{a.kind}</Badge> {a.reason}
      </span>
    ),
  },
  { title: 'Size', kind: 'number', value: (a) => a.size, show: (a) => (a.size === null ? '–' : bytes(a.size)) },
  { title: 'Scans', kind: 'number', value: (a) => a.scans, show: (a) => count(a.scans ?? 0) },
  { title: 'Counted since', value: (a) => a.since, show: (a) => dateTime(a.since) },
  EDIT,
];

const UNCHECKED: TableColumn<Advice>[] = [
  { title: 'Statement', kind: 'wide', show: (a) => <SqlText text={statementsOf(a)[0]?.[0] ?? ''} /> },
  { title: 'Why', value: (a) => a.reason },
];

function Gains({ advice, onClose }: { advice: Advice; onClose: () => void }) {
  return (
    <Dialog wide title="Statements that would gain" onClose={onClose}>
      <div class="dialog-body">
        <SqlText block text={advice.command ?? ''} />
        {statementsOf(advice).map(([text, speedup], i) => (
          <div key={i}>
            <p>{`Estimated to be ${compact(speedup ?? 1)} times cheaper:`}</p>
            <SqlText block text={text} />
          </div>
        ))}
      </div>
    </Dialog>
  );
}

function Findings({ rows }: { rows: Advice[] }) {
  const [opened, setOpened] = useState<Advice>();
  const missing = rows.filter(({ kind }) => kind === 'missing');
  const unchecked = rows.filter(({ kind }) => kind === 'unchecked');
  const since = missing[0] ? ` since ${dateTime(missing[0].since)}` : '';
  const columns: TableColumn<Advice>[] = [
    { title: 'Index', kind: 'wide', show: (a) => <SqlText text={a.command ?? ''} /> },
    {
      title: 'Helps',
      show: (a) => (
        <button type="button" class="link" onClick={() => setOpened(a)}>
          {plural(statementsOf(a).length, 'statement')}
        </button>
      ),
    },
    { title: 'Estimated saving', kind: 'number', value: (a) => a.saved, show: (a) => duration(a.saved ?? 0) },
    EDIT,
  ];
  return (
    <>
      <Card title="Missing" note={`The statements that ran${since} were planned as if each index stood.`}>
        <Table
          rows={missing}
          columns={columns}
          rowKey={({ id }) => id}
          sortedBy="Estimated saving"
          empty="No statement would gain by another index."
        />
      </Card>
      <Card title="Unused and duplicate" note="Indexes that enforce a constraint are never listed.">
        <Table
          rows={rows.filter(({ index }) => index !== null)}
          columns={SURPLUS}
          rowKey={({ id }) => id}
          sortedBy="Size"
          empty="Every index is needed."
        />
      </Card>
      {unchecked.length > 0 && (
        <Card title="Not checked">
          <Table rows={unchecked} columns={UNCHECKED} rowKey={({ id }) => id} empty="" />
        </Card>
      )}
      {opened && <Gains advice={opened} onClose={() => setOpened(undefined)} />}
    </>
  );
}

export function IndexesPage() {
  const data = useRows<Advice>(ADVICE);
  return (
    <Page
      title="Index advice"
      note="Indexes that would make statements cheaper, and those that only slow writes down."
      actions={
        <Button icon="refresh" onClick={data.reload}>
          Check again
        </Button>
      }
    >
      <Await data={data}>{(rows) => <Findings rows={rows} />}</Await>
    </Page>
  );
}
