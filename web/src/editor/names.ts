// How a statement must write a relation's name. The catalog knows that only for the default search path.
import type { Relation } from '../api/catalog';
import { ident, KEYWORDS } from '../lib/sql';
import type { SessionState } from './session';

export const NAME = String.raw`(?:"(?:[^"]|"")+"|[\p{L}_][\p{L}\p{N}_$]*)`;
const SCHEMA_PART = new RegExp(`^${NAME}\\.`, 'u');

/** The reserved words that KEYWORDS lacks. */
const RESERVED = new Set(
  `analyse asymmetric authorization binary both collate collation concurrently current_catalog current_date current_role
   current_schema current_time current_timestamp current_user deferrable freeze initially isnull leading localtime
   localtimestamp notnull only overlaps placing session_user similar some symmetric tablesample trailing user variadic
   verbose`.split(/\s+/),
);

export const unquoted = (name: string): string =>
  name.startsWith('"') ? name.slice(1, -1).replaceAll('""', '"') : name.replace(/[A-Z]/g, (c) => c.toLowerCase());

export const quoted = (name: string): string =>
  /^[a-z_][a-z\d_]*$/.test(name) && !KEYWORDS.has(name) && !RESERVED.has(name) ? name : ident(name);

export const bareName = ({ sql }: Relation): string => sql.replace(SCHEMA_PART, '');
export const fullName = (relation: Relation): string => `${quoted(relation.schema)}.${bareName(relation)}`;

/** The relations with `sql` and `isVisible` as they are in a session. */
export function seenFrom(state: SessionState | undefined, relations: Relation[]): Relation[] {
  if (state?.phase !== 'open') return relations;
  const path = (state.searchPath?.match(/"(?:[^"]|"")*"|[^\s,]+/g) ?? [])
    .map(unquoted)
    .map((schema) => (schema === '$user' ? state.role : schema));
  if (!path.includes('pg_catalog')) path.unshift('pg_catalog');
  const firstPlaces = new Map<string, number>();
  for (const { schema, name } of relations) {
    const place = path.indexOf(schema);
    if (place >= 0) firstPlaces.set(name, Math.min(place, firstPlaces.get(name) ?? place));
  }
  return relations.map((relation) => {
    const isVisible = firstPlaces.get(relation.name) === path.indexOf(relation.schema);
    return { ...relation, isVisible, sql: isVisible ? bareName(relation) : fullName(relation) };
  });
}
