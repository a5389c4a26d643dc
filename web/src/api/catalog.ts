// The relations of the current database, for completion, the schema browser and the import.
import { useEffect } from 'preact/hooks';
import { Store } from '../lib/store';
import { login, problemOf, select } from './client';
import { type Loaded, RETRY_MS, useRows } from './hooks';
import type { Cell, Problem } from './result';

export interface Relation {
  oid: string;
  schema: string;
  name: string;
  /** As a statement must write it: with quotes and the schema only where needed. */
  sql: string;
  kind: 'r' | 'p' | 'v' | 'm';
  /** The OID of the table that it is a partition of, if that is listed too. */
  parent: string | null;
  isSystem: boolean;
  isVisible: boolean;
  columns: { name: string; sql: string; type: string }[];
}

export const KIND_NAMES = { r: 'table', p: 'partitioned table', v: 'view', m: 'materialized view' };

export const isTable = ({ kind }: Relation): boolean => kind === 'r' || kind === 'p';

const RELATIONS = `
  select c.oid, n.nspname as schema, c.relname as name, c.oid::regclass::text as sql, c.relkind as kind,
         n.nspname in ('pg_catalog', 'information_schema') as "isSystem", pg_table_is_visible(c.oid) as "isVisible",
         coalesce(a.columns, '[]') as columns, p.oid as parent
  from pg_class c
  join pg_namespace n on n.oid = c.relnamespace
  left join pg_inherits i on i.inhrelid = c.oid and c.relispartition
  left join pg_class p on p.oid = i.inhparent and has_schema_privilege(p.relnamespace, 'usage')
  left join (select attrelid, json_agg(json_build_object('name', attname, 'sql', quote_ident(attname),
                                       'type', format_type(atttypid, atttypmod)) order by attnum) as columns
             from pg_attribute where attnum > 0 and not attisdropped group by attrelid) a on a.attrelid = c.oid
  where c.relkind in ('r', 'p', 'v', 'm') and c.relpersistence <> 't' and has_schema_privilege(n.oid, 'usage')
  order by 2, 3`;

export const catalog = new Store<{ relations?: Relation[]; problem?: Problem }>({});

let latestLoad = 0;

/** After a failure the relations stay, or the page would go away with the user's drafts. */
export async function reloadCatalog(): Promise<void> {
  const load = ++latestLoad;
  const state: typeof catalog.value = await select<Relation>(RELATIONS).then(
    (relations) => ({ relations }),
    (error: unknown) => ({ ...catalog.value, problem: problemOf(error) }),
  );
  if (load !== latestLoad) return;
  catalog.set(state);
  if (state.problem?.isUnanswered) setTimeout(() => void (load === latestLoad && reloadCatalog()), RETRY_MS);
}

/** As `useRows`, for a query of definitions. It is read again whenever the relations are. */
export function useDefinitions<Row>(query: string, params: Cell[] = []): Loaded<Row> {
  const data = useRows<Row>(query, params);
  useEffect(() => catalog.subscribe(() => catalog.value.relations && data.reload()), []);
  return data;
}

login.subscribe(() => {
  latestLoad++;
  catalog.set({});
});
