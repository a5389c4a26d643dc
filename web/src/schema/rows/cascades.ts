// What foreign keys do to other rows when rows are deleted.
//
// The rows that reference the deleted ones are counted. What a cascade leads to beyond those is read from the catalog
// alone, so it may name a table that loses no row, but it leaves none out.
import { select } from '../../api/client';
import { ident } from '../../lib/sql';
import { type ForeignKey, foreignKeysQuery } from '../foreign_keys';
import type { Contents } from './read';
import { anyOfRows, equality, type Row } from './shape';
import { withParams } from './write';

interface RuledKey extends ForeignKey {
  /** The referencing table, as a statement names it. */
  table: string;
  /** As in pg_constraint: no action, restrict, cascade, set null or set default. */
  onDelete: 'a' | 'r' | 'c' | 'n' | 'd';
  /** Whether the role can read all rows of that table. A cascade also deletes those that it cannot. */
  isCountable: boolean;
}

/** The foreign keys of one table that do the same. They are counted together, since a row may have several of them. */
export interface Reference extends Pick<RuledKey, 'from' | 'table' | 'onDelete' | 'isCountable'> {
  id: string;
  keys: ForeignKey[];
  /** The table's cascading keys, if these set values: a row that is deleted is not also changed. */
  overriding: ForeignKey[];
}

/** Gives what can reference a row of the table with this OID. */
export type Graph = (table: string) => Reference[];

export interface Effect {
  key: Reference;
  /** Of the referencing rows, if known. Counting stops above COUNT_MAX. */
  count?: number;
  /** The key whose cascade leads to this one. */
  through?: Reference;
}

export const COUNT_MAX = 10_000;

const REFERENCES = `
  select k.*, format('%s.%I', c.relnamespace::regnamespace, c.relname) as table, rule.confdeltype as "onDelete",
         has_schema_privilege(c.relnamespace, 'usage') and has_table_privilege(c.oid, 'select')
           and not row_security_active(c.oid) as "isCountable"
  from (${foreignKeysQuery()}) k join pg_constraint rule on rule.oid = k.oid join pg_class c on c.oid = k.from
  order by c.relname, k.name`;

const INHERITANCE = 'select inhrelid as child, inhparent as parent from pg_inherits';

function grouped<K, V>(pairs: [K, V][]): (key: K) => V[] {
  const groups = new Map(pairs.map(([key]): [K, V[]] => [key, []]));
  for (const [key, value] of pairs) groups.get(key)?.push(value);
  return (key) => groups.get(key) ?? [];
}

function referencesOf(keys: RuledKey[]): Reference[] {
  const ruleOf = ({ from, onDelete }: Pick<RuledKey, 'from' | 'onDelete'>) => `${from} ${onDelete.replace('r', 'a')}`;
  const byRule = grouped(keys.map((key) => [ruleOf(key), key]));
  return keys.flatMap((key) => {
    const alike = byRule(ruleOf(key));
    const overriding = 'nd'.includes(key.onDelete) ? byRule(ruleOf({ ...key, onDelete: 'c' })) : [];
    return alike[0] === key ? { ...key, id: alike.map(({ oid }) => oid).join(), keys: alike, overriding } : [];
  });
}

export async function readGraph(signal: AbortSignal): Promise<Graph> {
  const [keys, links] = await Promise.all([
    select<RuledKey>(REFERENCES, [], signal),
    select<{ child: string; parent: string }>(INHERITANCE, [], signal),
  ]);
  const keysTo = grouped(keys.map((key) => [key.to, key]));
  const parents = grouped(links.map(({ child, parent }) => [child, parent]));
  const children = grouped(links.map(({ child, parent }) => [parent, child]));
  const all = (next: typeof parents, table: string): string[] => next(table).flatMap((t) => [t, ...all(next, t)]);
  // A row of a table may be in one of its partitions, and is also a row of the tables above.
  return (table) =>
    referencesOf([...new Set([table, ...all(parents, table), ...all(children, table)])].flatMap(keysTo));
}

/** The conditions under which the row `r` references the row `t`. Undefined if the role may not read the key of `t`. */
function joinOf({ columns }: Contents, { fromColumns, toColumns }: ForeignKey): string | undefined {
  const pairs = toColumns.flatMap((name, i) => {
    const attribute = columns.find((candidate) => candidate.name === name);
    return attribute ? equality(attribute, `r.${ident(fromColumns[i] ?? '')}`) : [];
  });
  return pairs.length === toColumns.length ? pairs.join(' and ') : undefined;
}

/** Counts the other rows that reference `rows`, each once. Undefined if the role cannot see them all. */
export async function countReferencing(contents: Contents, rows: Row[], reference: Reference, signal: AbortSignal) {
  const { from, table, keys, overriding, isCountable } = reference;
  const joins = [...overriding, ...keys].map((key) => joinOf(contents, key));
  if (!isCountable || !joins.every((join) => join !== undefined)) return undefined;
  const { query, params } = withParams((param) => {
    const isDeleted = anyOfRows(contents, rows, param);
    const others =
      from === contents.source.relation.oid ? `(select * from ${table} t where not (${isDeleted}))` : table;
    const tests = joins.map((join) => `exists (select from ${contents.table} t where ${isDeleted} and ${join})`);
    // A row counts for the first key by which it references one. Unlike OR, these are joins that can use indexes.
    const parts = tests.map((test, i) => [test, ...tests.slice(0, i).map((earlier) => `not ${earlier}`)].join(' and '));
    const selects = parts.slice(overriding.length).map((part) => `select 1 from ${others} r where ${part}`);
    return `select count(*) from (${selects.join(' union all ')} limit ${COUNT_MAX + 1}) referencing`;
  });
  return (await select<{ count: number }>(query, params, signal))[0]?.count;
}

/** `counts` has what is known of the references to `table`, by their ids. */
export function effectsOf(graph: Graph, table: string, counts: ReadonlyMap<string, number | undefined>): Effect[] {
  const direct = graph(table).map((key): Effect => ({ key, count: counts.get(key.id) }));
  const effects = direct.filter(({ count }) => count !== 0);
  const followed = new Set<string>();
  // The loop also visits what it appends. Each key is appended once, so a cycle ends.
  for (const { key: through } of effects) {
    for (const key of through.onDelete === 'c' ? graph(through.from) : []) {
      if (!followed.has(key.id)) effects.push({ key, through });
      followed.add(key.id);
    }
  }
  return effects;
}
