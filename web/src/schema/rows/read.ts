// Reads the rows and columns of a relation that a role may see.
import { isTable, type Relation } from '../../api/catalog';
import { execute, executeForUser, objectsOf, OWN_MARK, setLocal } from '../../api/client';
import type { Cell } from '../../api/result';
import { literal, qualified } from '../../lib/sql';
import { type Attribute, ATTRIBUTES } from '../attributes';
import { type Match, type RowQuery, selectRows } from './select';
import { type Row, rowOf, type RowShape } from './shape';

/** Another role, with the settings that its application would make. */
export interface Viewer {
  role: string;
  settings: [string, string][];
}

interface Access {
  /** The schema and the name that the relation has now. */
  names: [string, string];
  /** The names of the columns that the role may not read. */
  hidden: string[];
  /** The policies that apply to the role's SELECT, or null if row-level security does not restrict the role. */
  policies: string[] | null;
  /** The names of the columns that foreign keys start from or lead to. */
  linked: string[];
  mayReadSystemColumns: boolean;
  mayDelete: boolean;
  /** A rule may forbid RETURNING. */
  hasRules: boolean;
  /** By INHERITS. A primary key is not unique among those. */
  hasChildren: boolean;
  /** Distributed or a reference table. A ctid means another row in each group. */
  isSharded: boolean;
}

/** A relation as it is defined now, and as the role may see it. */
export interface Definition extends RowShape, Access {}

export interface Contents extends Definition {
  rows: Row[];
  /** What the rows were read with. */
  source: RowSource;
  query: RowQuery;
}

const accessQuery = (oid: string) => `
  select to_json(access) from (
    select array[(select nspname from pg_namespace where oid = relnamespace), relname] as names,
           has_table_privilege(c.oid, 'delete') as "mayDelete", relhasrules as "hasRules",
           array(select attname from pg_attribute where attrelid = c.oid and attnum > 0 and not attisdropped
                 and not has_column_privilege(attrelid, attnum, 'select') order by attnum) as hidden,
           array(select attname from pg_constraint join pg_attribute on attrelid = c.oid
                 where contype = 'f' and (conrelid = c.oid and attnum = any (conkey)
                                          or confrelid = c.oid and attnum = any (confkey))) as linked,
           case when row_security_active(c.oid) then
             array(select polname from pg_policy where polrelid = c.oid and polcmd in ('r', '*')
                   and exists (select from unnest(polroles) r where case r when 0 then true else pg_has_role(r, 'usage') end)
                   order by 1) end as policies,
           has_table_privilege(c.oid, 'select') as "mayReadSystemColumns", relkind = 'r' and relhassubclass as "hasChildren",
           exists (select from pg_class p, unnest(p.reloptions) o
                   where p.oid = coalesce(pg_partition_root(c.oid), c.oid) and o ~ '^(distributed_by|reference)=') as "isSharded"
    from pg_class c where c.oid = ${literal(oid)}) access`;

/** All of it ends with the request's transaction. The settings come first, so that none can undo the rest. */
export function prologue(viewer: Viewer | undefined): string {
  const settings: Viewer['settings'] = viewer ? [...viewer.settings, ['role', viewer.role]] : [];
  return (
    settings.map(([name, value]) => setLocal(name, value)).join('') + setLocal('transaction_read_only', 'on') + OWN_MARK
  );
}

export interface RowSource {
  relation: Relation;
  match: Match;
  viewer: Viewer | undefined;
}

export const isWritable = ({ relation, viewer }: RowSource): boolean =>
  isTable(relation) && !relation.isSystem && !viewer;

function identityOf(source: RowSource, attributes: Attribute[], access: Access): RowShape['identity'] {
  const key = attributes.filter(({ isKey }) => isKey);
  if (key.length > 0 && !access.hasChildren && !key.some(({ name }) => access.hidden.includes(name))) return 'key';
  return isWritable(source) && access.mayReadSystemColumns && !access.isSharded ? 'ctid' : 'none';
}

/** The requests of one reading. `mark` is in each statement that can wait: pg_stat_activity shows only that one. */
export interface Reading {
  signal: AbortSignal;
  mark: string;
}

export async function readDefinition(source: RowSource, { signal, mark }: Reading): Promise<Definition> {
  const { relation, viewer } = source;
  const [columns, answer] = await Promise.all([
    execute(mark + OWN_MARK + ATTRIBUTES, [relation.oid], signal),
    execute(prologue(viewer) + mark + accessQuery(relation.oid), [], signal),
  ]);
  const attributes = objectsOf(columns) as Attribute[];
  const access = answer.rows[0]?.[0] as Access | undefined;
  const table = qualified(relation.schema, relation.name);
  if (!access) throw new Error('This relation has been dropped.');
  if (qualified(...access.names) !== table) throw new Error('This relation has been renamed.');
  return {
    ...access,
    table,
    columns: attributes.filter(({ name }) => !access.hidden.includes(name)),
    identity: identityOf(source, attributes, access),
  };
}

/** It reads the definition too, so that the columns are those of the rows. */
export async function readRows(source: RowSource, query: RowQuery, reading: Reading): Promise<Contents> {
  const definition = await readDefinition(source, reading);
  const statement = prologue(source.viewer) + reading.mark + selectRows(definition, source.match, query);
  const { rows } = await executeForUser(statement, [], reading.signal);
  return { ...definition, rows: (rows as Cell[][]).map((cells) => rowOf(definition, cells)), source, query };
}

const areRowsWritable = ({ source, identity }: Contents) => isWritable(source) && identity !== 'none';
export const isUpdatable = ({ mayUpdate, isGenerated }: Attribute): boolean => mayUpdate && !isGenerated;
export const mayEdit = (contents: Contents): boolean => areRowsWritable(contents) && contents.columns.some(isUpdatable);
export const mayDelete = (contents: Contents): boolean => areRowsWritable(contents) && contents.mayDelete;

export const rowsAt = ({ rows }: Contents, indexes: number[]): Row[] =>
  indexes.map((i) => rows[i]).filter((row) => row !== undefined);
