// The parts of a table or view: columns, partitions, indexes, constraints, triggers and policies.
import { isTable, type Relation, useDefinitions } from '../api/catalog';
import { bytes, count, oneLine } from '../lib/format';
import { Await, Badge, Card } from '../ui/layout';
import { SqlText } from '../ui/sql_text';
import { Table } from '../ui/table';
import type { Attribute } from './attributes';
import { type ObjectKind, objectsQuery, POLICIES, type SchemaObject, TRIGGERS } from './objects/kinds';
import { ObjectList } from './objects/list';
import { RelationLink, useRelations } from './relations';
import { type Summary, withPartitions } from './summary';

const INDEXES = `
  select c.relname as name, pg_get_indexdef(c.oid) as definition,
         (select sum(pg_relation_size(relid)) from ${withPartitions('c.oid')}) as size,
         (select sum(idx_scan) from ${withPartitions('c.oid')} join pg_stat_all_indexes s on s.indexrelid = tree.relid) as scans
  from pg_index i join pg_class c on c.oid = i.indexrelid
  where i.indrelid = $1 order by i.indisprimary desc, 1`;

const CONSTRAINTS = `
  select conname as name, pg_get_constraintdef(oid) as definition from pg_constraint where conrelid = $1 order by 1`;

const PARTITIONS = `
  select c.oid, pg_get_expr(c.relpartbound, c.oid) as bound,
         (select sum(pg_total_relation_size(relid)) from ${withPartitions('c.oid')}) as size
  from pg_inherits join pg_class c on c.oid = inhrelid where inhparent = $1 order by c.relname`;

function Partitions({ oid, partitionKey }: { oid: string; partitionKey: string }) {
  const partitions = useDefinitions<{ oid: string; bound: string; size: number }>(PARTITIONS, [oid]);
  const relations = useRelations();
  return (
    <Card title="Partitions" note={<SqlText text={partitionKey} />}>
      <Await data={partitions}>
        {(rows) => (
          <Table
            rows={rows}
            rowKey={(p) => p.oid}
            empty="No partitions."
            columns={[
              {
                title: 'Name',
                value: (p) => relations.get(p.oid)?.name ?? null,
                show: (p) => <RelationLink relation={relations.get(p.oid)} />,
              },
              { title: 'Bound', kind: 'wide', show: (p) => <SqlText text={p.bound} /> },
              { title: 'Size', kind: 'number', value: (p) => p.size, show: (p) => bytes(p.size) },
            ]}
          />
        )}
      </Await>
    </Card>
  );
}

/** A partition also fires the row triggers of the tables above it, whose copies have the same names. */
const OWN_TRIGGERS = `"table" = $1 or "table" in (select relid::oid from pg_partition_ancestors($1))
  and name in (select tgname from pg_trigger where tgrelid = $1 and tgparentid <> 0)`;

function Parts({ kind, oid, where, note }: { kind: ObjectKind; oid: string; where: string; note?: string }) {
  const objects = useDefinitions<SchemaObject>(objectsQuery(kind, where), [oid]);
  return (
    <Card title={kind.title} note={note}>
      <Await data={objects}>
        {(rows) => <ObjectList kind={kind} objects={rows} within={oid} empty={`No ${kind.path}.`} />}
      </Await>
    </Card>
  );
}

interface Props {
  relation: Relation;
  attributes: Attribute[];
  summary: Summary | undefined;
}

export function Structure({ relation, attributes, summary }: Props) {
  const { oid } = relation;
  const indexes = useDefinitions<{ name: string; definition: string; size: number; scans: number | null }>(INDEXES, [
    oid,
  ]);
  const constraints = useDefinitions<{ name: string; definition: string }>(CONSTRAINTS, [oid]);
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
      {summary?.partitionKey && <Partitions oid={oid} partitionKey={summary.partitionKey} />}
      {summary?.definition && (
        <Card title="Definition">
          <SqlText block text={summary.definition} />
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
      {relation.kind !== 'm' && <Parts kind={TRIGGERS} oid={oid} where={OWN_TRIGGERS} />}
      {isTable(relation) && (
        <Parts
          kind={POLICIES}
          oid={oid}
          where={'"table" = $1'}
          note={summary && `Row-level security is ${summary.rowSecurity}.`}
        />
      )}
    </div>
  );
}
