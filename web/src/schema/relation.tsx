// One table or view: its figures, and its rows or its structure.
import { useState } from 'preact/hooks';
import { KIND_NAMES, type Relation } from '../api/catalog';
import { useRows } from '../api/hooks';
import { openLive } from '../changes/live';
import { openTab } from '../editor/workspace';
import { bytes, count, oneLine, plural } from '../lib/format';
import { href } from '../shell/router';
import { Button, Segments } from '../ui/controls';
import { Await, Badge, Card } from '../ui/layout';
import { SqlText } from '../ui/sql_text';
import { Table } from '../ui/table';
import { type Attribute, ATTRIBUTES } from './attributes';
import { TableHistory } from './history';
import { Rows } from './rows';

interface Summary {
  owner: string;
  comment: string | null;
  size: number;
  rows: number | null;
  definition: string | null;
}

const SUMMARY = `
  select pg_get_userbyid(c.relowner) as owner, obj_description(c.oid, 'pg_class') as comment,
         pg_total_relation_size(c.oid) as size, case when s.n_live_tup + s.n_tup_del > 0 or c.reltuples >= 0 then s.n_live_tup end as rows,
         case when c.relkind <> 'r' then pg_get_viewdef(c.oid) end as definition
  from pg_class c left join pg_stat_user_tables s on s.relid = c.oid where c.oid = $1`;

const INDEXES = `
  select c.relname as name, pg_get_indexdef(c.oid) as definition, pg_relation_size(c.oid) as size, s.idx_scan as scans
  from pg_index i join pg_class c on c.oid = i.indexrelid left join pg_stat_all_indexes s on s.indexrelid = c.oid
  where i.indrelid = $1 order by i.indisprimary desc, 1`;

const CONSTRAINTS = `
  select conname as name, pg_get_constraintdef(oid) as definition from pg_constraint where conrelid = $1 order by 1`;

function Structure({
  oid,
  attributes,
  definition,
}: {
  oid: string;
  attributes: Attribute[];
  definition?: string | null;
}) {
  const indexes = useRows<{ name: string; definition: string; size: number; scans: number | null }>(INDEXES, [oid]);
  const constraints = useRows<{ name: string; definition: string }>(CONSTRAINTS, [oid]);
  const described = [
    { title: 'Name', show: ({ name }: { name: string }) => oneLine(name) },
    {
      title: 'Definition',
      kind: 'wide' as const,
      show: (row: { definition: string }) => (
        <div class="wrapped">
          <SqlText text={row.definition} />
        </div>
      ),
    },
  ];
  return (
    <div class="page">
      <Card title="Columns" note={count(attributes.length)}>
        <Table
          rows={attributes}
          rowKey={({ name }) => name}
          empty="No columns."
          columns={[
            { title: 'Name', show: (a) => <b>{oneLine(a.name)}</b> },
            { title: 'Type', show: (a) => <code class="sql-type">{a.type}</code> },
            {
              title: 'Constraint',
              show: (a) => (a.isKey ? <Badge tone="accent">primary key</Badge> : a.notNull && <Badge>not null</Badge>),
            },
            { title: 'Default', show: (a) => <SqlText text={a.default ?? ''} /> },
            { title: 'Comment', kind: 'wide', show: (a) => a.comment },
          ]}
        />
      </Card>
      {definition && (
        <Card title="Definition">
          <SqlText block text={definition} />
        </Card>
      )}
      <Card title="Indexes">
        <Await data={indexes}>
          {(rows) => (
            <Table
              rows={rows}
              rowKey={({ name }) => name}
              empty="No indexes."
              columns={[
                ...described,
                { title: 'Scans', kind: 'number', value: (i) => i.scans, show: (i) => count(i.scans ?? 0) },
                { title: 'Size', kind: 'number', value: (i) => i.size, show: (i) => bytes(i.size) },
              ]}
            />
          )}
        </Await>
      </Card>
      <Card title="Constraints">
        <Await data={constraints}>
          {(rows) => <Table rows={rows} rowKey={({ name }) => name} empty="No constraints." columns={described} />}
        </Await>
      </Card>
    </div>
  );
}

const VIEWS = [
  ['rows', 'Rows'],
  ['structure', 'Structure'],
  ['history', 'History'],
] as const;

export function RelationView({ relation }: { relation: Relation }) {
  const [view, setView] = useState<(typeof VIEWS)[number][0]>('rows');
  const isUsersTable = relation.kind === 'r' && !relation.isSystem;
  const attributes = useRows<Attribute>(ATTRIBUTES, [relation.oid]);
  const summary = useRows<Summary>(SUMMARY, [relation.oid]).rows?.[0];
  const facts = summary && [
    `${KIND_NAMES[relation.kind]} of ${summary.owner}`,
    summary.rows !== null && `about ${plural(summary.rows, 'row')}`,
    relation.kind !== 'v' && bytes(summary.size),
    summary.comment,
  ];
  return (
    <div class="relation">
      <header class="page-head">
        <div>
          <h1>
            <a href={href('schema')}>{oneLine(relation.schema)}</a> <span class="muted">/</span>{' '}
            {oneLine(relation.name)}
          </h1>
          <p>{facts?.filter(Boolean).join(' · ')}</p>
        </div>
        <div class="actions">
          <Segments label="View" options={isUsersTable ? VIEWS : VIEWS.slice(0, 2)} value={view} onChange={setView} />
          {!relation.isSystem && (
            <Button icon="live" title="Follow live" onClick={() => openLive(`select *\nfrom ${relation.sql};`)} />
          )}
          <Button icon="editor" onClick={() => openTab(`select *\nfrom ${relation.sql}\nlimit 1000;`)}>
            Query
          </Button>
        </div>
      </header>
      <Await data={attributes}>
        {(list) =>
          view === 'rows' ? (
            <Rows relation={relation} attributes={list} />
          ) : view === 'history' ? (
            <TableHistory relation={relation} attributes={list} />
          ) : (
            <Structure oid={relation.oid} attributes={list} definition={summary?.definition} />
          )
        }
      </Await>
    </div>
  );
}
