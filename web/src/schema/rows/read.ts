// Reads the rows and columns of a relation that a role may see.
import { isTable, type Relation } from '../../api/catalog';
import { execute, executeForUser, OWN_MARK } from '../../api/client';
import type { Cell } from '../../api/result';
import { literal, qualified } from '../../lib/sql';
import type { Attribute } from '../attributes';
import { type Match, type RowQuery, selectRows } from './select';
import { type Row, rowOf, type RowShape } from './shape';

/** Another role, with the settings that its application would make. */
export interface Viewer {
  role: string;
  settings: [string, string][];
}

interface Access {
  /** The names of the columns that the role may not read. */
  hidden: string[];
  /** The policies that apply to the role's SELECT, or null if row-level security does not restrict the role. */
  policies: string[] | null;
  /** The names of the columns that foreign keys start from or lead to. */
  linked: string[];
  mayReadSystemColumns: boolean;
  /** By INHERITS. A primary key is not unique among those. */
  hasChildren: boolean;
  /** Distributed or a reference table. A ctid means another row in each group. */
  isSharded: boolean;
}

export interface Contents extends RowShape, Access {
  rows: Row[];
  /** What the rows were read with. */
  source: RowSource;
  query: RowQuery;
  isEditable: boolean;
}

const accessQuery = (oid: string) => `
  select to_json(access) from (
    select array(select attname from pg_attribute where attrelid = c.oid and attnum > 0 and not attisdropped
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

/** Does what SET LOCAL does. That could not bear the mark, and would be listed among the users' statements. */
const setLocal = (name: string, value: string): string =>
  `${OWN_MARK}select pg_catalog.set_config(${literal(name)}, ${literal(value)}, true); `;

/** All of it ends with the request's transaction. The settings come first, so that none can undo the rest. */
export function prologue(viewer: Viewer | undefined): string {
  const settings: Viewer['settings'] = viewer ? [...viewer.settings, ['role', viewer.role]] : [];
  return (
    settings.map(([name, value]) => setLocal(name, value)).join('') + setLocal('transaction_read_only', 'on') + OWN_MARK
  );
}

export interface RowSource {
  relation: Relation;
  attributes: Attribute[];
  match: Match;
  viewer: Viewer | undefined;
}

export const isWritable = ({ relation, viewer }: RowSource): boolean =>
  isTable(relation) && !relation.isSystem && !viewer;

function identityOf(source: RowSource, access: Access): RowShape['identity'] {
  const key = source.attributes.filter(({ isKey }) => isKey);
  if (key.length > 0 && !access.hasChildren && !key.some(({ name }) => access.hidden.includes(name))) return 'key';
  return isWritable(source) && access.mayReadSystemColumns && !access.isSharded ? 'ctid' : 'none';
}

export async function readRows(source: RowSource, query: RowQuery, signal: AbortSignal): Promise<Contents> {
  const { relation, attributes, match, viewer } = source;
  const answer = await execute(prologue(viewer) + accessQuery(relation.oid), [], signal);
  const access = answer.rows[0]?.[0] as Access | undefined;
  if (!access) throw new Error('This relation has been dropped.');
  const shape: RowShape = {
    table: qualified(relation.schema, relation.name),
    columns: attributes.filter(({ name }) => !access.hidden.includes(name)),
    identity: identityOf(source, access),
    linked: access.linked,
  };
  const { rows } = await executeForUser(prologue(viewer) + selectRows(shape, match, query), [], signal);
  const isEditable = isWritable(source) && shape.identity !== 'none';
  return {
    ...access,
    ...shape,
    rows: (rows as Cell[][]).map((cells) => rowOf(shape, cells)),
    source,
    query,
    isEditable,
  };
}

export const rowsAt = ({ rows }: Contents, indexes: number[]): Row[] =>
  indexes.map((i) => rows[i]).filter((row) => row !== undefined);
