// The schema browser: the relations at the left, and one of them or all with their sizes at the right.
import { Fragment } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { catalog, KIND_NAMES, type Relation, reloadCatalog, useDefinitions } from '../api/catalog';
import { openTab } from '../editor/workspace';
import { bytes, count, oneLine, plural, px } from '../lib/format';
import { useStore } from '../lib/store';
import { href, navigate, route } from '../shell/router';
import { Button, Check, matches, Search } from '../ui/controls';
import { Icon } from '../ui/icon';
import { Await, Card, Empty, Failure, Meter, Page, Spinner } from '../ui/layout';
import { Table, type TableColumn } from '../ui/table';
import { RelationView } from './relation';
import { ancestorsOf, RelationLink, useRelations } from './relations';
import { matchOf } from './rows/links';
import type { Viewer } from './rows/read';
import { ROW_ESTIMATE } from './summary';

const LISTED_MAX = 500;
const ICONS = { r: 'table', p: 'partitions', v: 'view', m: 'view' } as const;

interface Entry {
  relation: Relation;
  /** The heading that it is listed under. */
  schema: string;
  depth: number;
}

function RelationList({ relations, chosen }: { relations: Relation[]; chosen: Relation | undefined }) {
  const [filter, setFilter] = useState('');
  const [withSystem, setWithSystem] = useState(chosen?.isSystem ?? false);
  const byOid = useRelations();
  const { problem } = useStore(catalog);
  const expanded = new Set(chosen && [chosen, ...ancestorsOf(chosen, byOid)]);
  // Partitions are listed below the chosen table, or by a search.
  const entries = (relation: Relation, schema: string, depth: number): Entry[] => [
    { relation, schema, depth },
    ...(filter === '' && expanded.has(relation) ? relations : [])
      .filter(({ parent }) => parent === relation.oid)
      .flatMap((partition) => entries(partition, schema, depth + 1)),
  ];
  const listed = relations
    .filter(
      (r) => (withSystem || !r.isSystem) && (filter === '' ? r.parent === null : matches(filter, r.name, r.schema)),
    )
    .sort((a, b) => Number(a.isSystem) - Number(b.isSystem))
    .flatMap((relation) => entries(relation, relation.schema, 0));
  return (
    <aside class="relations" aria-label="Relations">
      <Search label="Find a table" value={filter} onChange={setFilter} />
      <div>
        {problem && <p class="table-note">This list may be out of date. {problem.message}</p>}
        {listed.slice(0, LISTED_MAX).map(({ relation, schema, depth }, i) => (
          <Fragment key={relation.oid}>
            {schema !== listed[i - 1]?.schema && <h3>{oneLine(schema)}</h3>}
            <a
              href={href('schema', relation.schema, relation.name)}
              style={{ marginLeft: px(12 * depth) }}
              title={relation.name}
              aria-current={relation === chosen ? 'page' : undefined}
            >
              <Icon name={ICONS[relation.kind]} />
              <span>{oneLine(relation.name)}</span>
            </a>
          </Fragment>
        ))}
        {listed.length > LISTED_MAX && <p class="table-note">{count(listed.length - LISTED_MAX)} more</p>}
      </div>
      <Check label="System catalogs" value={withSystem} onChange={setWithSystem} />
    </aside>
  );
}

interface Size {
  oid: string;
  rows: number | null;
  table: number | null;
  indexes: number | null;
}

const SIZES = `
  select coalesce(pg_partition_root(c.oid)::oid, c.oid) as oid, ${ROW_ESTIMATE} as rows,
         sum(pg_table_size(c.oid)) as table, sum(pg_indexes_size(c.oid)) as indexes
  from pg_class c join pg_stat_user_tables s on s.relid = c.oid group by 1`;

function SizeTable({ relations, sizes }: { relations: Relation[]; sizes: Size[] }) {
  const byOid = new Map(sizes.map((size) => [size.oid, size]));
  const rows = relations.map((relation) => {
    const size = byOid.get(relation.oid);
    return { ...relation, size, total: size ? (size.table ?? 0) + (size.indexes ?? 0) : null };
  });
  const largest = rows.reduce((most, { total }) => Math.max(most, total ?? 0), 0);
  const figure = (
    title: string,
    key: 'rows' | 'table' | 'indexes',
    format: (n: number) => string,
  ): TableColumn<(typeof rows)[number]> => ({
    title,
    kind: 'number',
    value: ({ size }) => size?.[key] ?? null,
    show: ({ size }) => (size?.[key] == null ? '–' : format(size[key])),
  });
  return (
    <Table
      rows={rows}
      rowKey={({ oid }) => oid}
      sortedBy="Size"
      empty="No tables."
      columns={[
        {
          title: 'Name',
          kind: 'wide',
          value: (r) => r.sql,
          show: (r) => <RelationLink relation={r} />,
        },
        { title: 'Kind', value: (r) => KIND_NAMES[r.kind] },
        { title: 'Columns', kind: 'number', value: (r) => r.columns.length },
        figure('Rows (estimate)', 'rows', count),
        figure('Data', 'table', bytes),
        figure('Indexes', 'indexes', bytes),
        { title: 'Size', value: (r) => r.total, show: (r) => r.total !== null && <Meter share={r.total / largest} /> },
      ]}
    />
  );
}

const NEW_TABLE = `create table notes (
  id bigint generated always as identity primary key,
  body text not null,
  created_at timestamptz not null default now()
);`;

function AllRelations({ relations }: { relations: Relation[] }) {
  const sizes = useDefinitions<Size>(SIZES);
  const ways = (
    <>
      <Button icon="refresh" title="Reload" onClick={() => void reloadCatalog()} />
      <Button icon="upload" onClick={() => navigate('import')}>
        Import a CSV file
      </Button>
      <Button icon="plus" kind="primary" onClick={() => openTab(NEW_TABLE)}>
        New table
      </Button>
    </>
  );
  if (relations.length === 0) {
    return (
      <Empty icon="table" title="This database has no tables yet">
        <div class="actions">{ways}</div>
      </Empty>
    );
  }
  return (
    <Page title="Tables" note="Choose one to see and edit its rows." actions={ways}>
      <Card title="Tables and views" note={plural(relations.length, 'relation')}>
        <Await data={sizes}>{(rows) => <SizeTable relations={relations} sizes={rows} />}</Await>
      </Card>
    </Page>
  );
}

export function SchemaPage() {
  const [, schema, name, ...rest] = useStore(route);
  const [viewer, setViewer] = useState<Viewer>();
  const { relations, problem } = useStore(catalog);
  useEffect(() => void reloadCatalog(), [schema, name]);
  if (!relations) return problem ? <Failure problem={problem} /> : <Spinner />;
  const chosen = relations.find((relation) => relation.schema === schema && relation.name === name);
  return (
    <div class="schema">
      <RelationList relations={relations} chosen={chosen} />
      {chosen ? (
        <RelationView key={chosen.oid} relation={chosen} match={matchOf(rest)} viewer={viewer} onViewer={setViewer} />
      ) : (
        <AllRelations relations={relations.filter((r) => !r.isSystem && r.parent === null)} />
      )}
    </div>
  );
}
