// The diagram of foreign keys: of the database, of a schema (#/diagram/SCHEMA) or of a table (#/diagram/SCHEMA/TABLE).
import { useMemo, useState } from 'preact/hooks';
import { catalog, isTable, type Relation, useDefinitions } from '../../api/catalog';
import { count, oneLine, plural } from '../../lib/format';
import { useStore } from '../../lib/store';
import { href, navigate, route } from '../../shell/router';
import { Button, matches, Search, Select } from '../../ui/controls';
import { Await, Empty, Failure, Spinner } from '../../ui/layout';
import { type ForeignKey, foreignKeysQuery } from '../foreign_keys';
import { type RelationsByOid, rootOf, shortName, useRelations } from '../relations';
import { Drawing } from './drawing';
import { sceneOf } from './scene';

const SUGGESTIONS_MAX = 10;

/** A partitioned table stands for its partitions, so equal keys of several partitions become one. */
function betweenRoots(keys: ForeignKey[], relations: RelationsByOid): ForeignKey[] {
  const root = (oid: string) => {
    const relation = relations.get(oid);
    return relation ? rootOf(relation, relations).oid : oid;
  };
  const moved = keys.map((key) => ({ ...key, from: root(key.from), to: root(key.to) }));
  return [...new Map(moved.map((k) => [JSON.stringify([k.from, k.fromColumns, k.to, k.toColumns]), k])).values()];
}

function Finder({ text, found, onText }: { text: string; found: Relation[]; onText: (text: string) => void }) {
  const submit = (event: Event) => {
    event.preventDefault();
    if (!found[0]) return;
    navigate('diagram', found[0].schema, found[0].name);
    onText('');
  };
  return (
    <form class="finder" onSubmit={submit} onKeyDown={({ key }) => key === 'Escape' && onText('')}>
      <Search label="Find a table" value={text} onChange={onText} />
      {text !== '' && (
        <div>
          {found.slice(0, SUGGESTIONS_MAX).map((table) => (
            <a key={table.oid} href={href('diagram', table.schema, table.name)} onClick={() => onText('')}>
              {shortName(table)}
            </a>
          ))}
          {found.length > SUGGESTIONS_MAX && <p class="muted">{count(found.length - SUGGESTIONS_MAX)} more</p>}
          {found.length === 0 && <p class="muted">No table matches.</p>}
        </div>
      )}
    </form>
  );
}

function Diagram({ tables, keys }: { tables: Relation[]; keys: ForeignKey[] }) {
  const [, wanted = '', name] = useStore(route);
  const relations = useRelations();
  const [text, setText] = useState('');
  const schemas = new Set(tables.map((table) => table.schema));
  const focus = tables.find((table) => table.schema === wanted && table.name === name);
  const schema = !focus && schemas.has(wanted) ? wanted : '';
  const scene = useMemo(
    () =>
      sceneOf(
        tables.filter((table) => schema === '' || table.schema === schema),
        betweenRoots(keys, relations),
        focus?.oid,
      ),
    [relations, keys, schema, focus],
  );
  const found = tables
    .filter((table) => text !== '' && matches(text, text.includes('.') ? `${table.schema}.${table.name}` : table.name))
    .sort((a, b) => a.name.length - b.name.length);
  const options = ['', ...schemas].map((option) => [option, oneLine(option) || 'All schemas'] as const);
  return (
    <div class="relation">
      <header class="page-head">
        <div>
          <h1>{focus ? shortName(focus) : 'Diagram'}</h1>
          <p>
            {plural(scene.cards.length, 'table')} · {plural(scene.arrows.length, 'foreign key')} · Click a table to see
            its neighbours.
          </p>
        </div>
        <div class="actions">
          <Finder text={text} found={found} onText={setText} />
          {focus ? (
            <>
              <Button icon="diagram" onClick={() => navigate('diagram')}>
                Show all
              </Button>
              <Button icon="table" onClick={() => navigate('schema', focus.schema, focus.name)}>
                Open table
              </Button>
            </>
          ) : (
            schemas.size > 1 && (
              <Select label="Schema" options={options} value={schema} onChange={(to) => navigate('diagram', to)} />
            )
          )}
        </div>
      </header>
      <Drawing
        key={`${schema}/${focus?.oid ?? ''}`}
        scene={scene}
        marked={new Set(focus ? [focus, ...found] : found)}
      />
    </div>
  );
}

export function DiagramPage() {
  const { relations, problem } = useStore(catalog);
  const keys = useDefinitions<ForeignKey>(foreignKeysQuery());
  if (!relations) return problem ? <Failure problem={problem} /> : <Spinner />;
  const tables = relations.filter((relation) => isTable(relation) && !relation.isSystem && relation.parent === null);
  if (tables.length === 0) return <Empty icon="diagram" title="This database has no tables yet" />;
  return <Await data={keys}>{(rows) => <Diagram tables={tables} keys={rows} />}</Await>;
}
