// The functions, triggers, policies, types, sequences and extensions of the database.
import { useState } from 'preact/hooks';
import { useRows } from '../../api/hooks';
import { count } from '../../lib/format';
import { useStore } from '../../lib/store';
import { navigate, route } from '../../shell/router';
import { matches, Search, Segments } from '../../ui/controls';
import { Await, Card, Page } from '../../ui/layout';
import { useRelations } from '../relations';
import { OBJECT_KINDS, type ObjectKind, objectsQuery, type SchemaObject } from './kinds';
import { ObjectList } from './list';

function Objects({ kind }: { kind: ObjectKind }) {
  const data = useRows<SchemaObject>(objectsQuery(kind));
  const relations = useRelations();
  const [filter, setFilter] = useState('');
  const found = data.rows?.filter(({ schema, name, table, details }) =>
    matches(filter, `${schema ?? ''}.${name}`, relations.get(table)?.name ?? null, ...details),
  );
  const empty = filter === '' ? `This database has no ${kind.path}.` : `No ${kind.path} match.`;
  return (
    <Card
      title={kind.title}
      note={found && count(found.length)}
      actions={<Search label="Search" value={filter} onChange={setFilter} />}
    >
      <Await data={{ ...data, rows: found }}>{(rows) => <ObjectList kind={kind} objects={rows} empty={empty} />}</Await>
    </Card>
  );
}

const TABS = OBJECT_KINDS.map(({ path, title }) => [path, title] as const);

export function ObjectsPage() {
  const [, path] = useStore(route);
  const kind = OBJECT_KINDS.find((entry) => entry.path === path) ?? OBJECT_KINDS[0];
  const tabs = <Segments label="Kind" options={TABS} value={kind.path} onChange={(to) => navigate('objects', to)} />;
  return (
    <Page title="Schema objects" note="Choose one to see its DDL." actions={tabs}>
      <Objects key={kind.path} kind={kind} />
    </Page>
  );
}
