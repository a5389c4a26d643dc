// The names of a result's types, of which the protocol has only OIDs. They are looked up outside the user's session.
import { select } from './client';
import { COMMON_TYPES, type Result } from './reply';
import type { Column } from './result';

/** The user's own transaction may have locked the catalog. */
const LOOKUP_MS_MAX = 10_000;

const NAMES = `
  select nullif(format_type(f.oid, f.modifier), '???') as type
  from unnest($1::oid[], $2::int[]) with ordinality f(oid, modifier, n) order by f.n`;

const LABELS = `
  select format_type(enumtypid, null) as type, json_agg(enumlabel order by enumsortorder) as labels from pg_enum
  where format_type(enumtypid, null) in (select json_array_elements_text($1::json)) group by 1`;

/** Adds the labels of enums, and of arrays of them. */
export async function withLabels(columns: Column[], signal: AbortSignal): Promise<Column[]> {
  const elementOf = ({ type }: Column) => type.replace(/\[\]$/, '');
  const enums = await select<Column>(LABELS, [JSON.stringify(columns.map(elementOf))], signal);
  const byType = new Map(enums.map(({ type, labels }) => [type, labels]));
  return columns.map((column) => ({ ...column, labels: byType.get(elementOf(column)) }));
}

/** A type that is not found, as one that is not committed yet, keeps its OID for a name. */
export async function describedColumns({ fields, columns }: Result): Promise<Column[]> {
  const areCommon = columns.every(({ type }) => Object.values(COMMON_TYPES).includes(type));
  // A result of /query has names of types and no fields.
  const areNamed = fields.every(({ modifier, isBinary }) => isBinary || (areCommon && modifier < 0));
  const signal = AbortSignal.timeout(LOOKUP_MS_MAX);
  const array = (part: 'oid' | 'modifier') => `{${fields.map((field) => field[part]).join()}}`;
  try {
    const names = areNamed
      ? []
      : await select<{ type: string | null }>(NAMES, [array('oid'), array('modifier')], signal);
    const named = columns.map(({ name, type }, i) => ({ name, type: names[i]?.type ?? type }));
    return areCommon ? named : await withLabels(named, signal);
  } catch {
    return columns; // the statement itself has succeeded
  }
}
