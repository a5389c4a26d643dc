// The columns of a relation, and the statements that read and change its rows.
//
// Values travel as text in both directions, so editing a row changes nothing but the edited values.
import type { Cell } from '../api/result';
import type { Sort } from '../grid/grid';
import { ident } from '../lib/sql';

export interface Attribute {
  name: string;
  type: string;
  notNull: boolean;
  default: string | null;
  isKey: boolean;
  /** The operator that compares values of a key column. That of an extension's type is not in pg_catalog. */
  equals: string | null;
  /** The server computes it, and no statement may set it. */
  isGenerated: boolean;
  comment: string | null;
}

export const ATTRIBUTES = `
  select a.attname as name, format_type(a.atttypid, a.atttypmod) as type, a.attnotnull as "notNull",
         case when a.attidentity <> '' then 'identity' else pg_get_expr(d.adbin, d.adrelid) end as default,
         coalesce(a.attnum = any (k.conkey), false) as "isKey",
         (select format('operator(%s.=)', c.opcnamespace::regnamespace) from pg_index i
          join pg_opclass c on c.oid = i.indclass[array_position(k.conkey, a.attnum) - 1]
          where i.indexrelid = k.conindid) as equals,
         a.attgenerated <> '' or a.attidentity = 'a' as "isGenerated", col_description(a.attrelid, a.attnum) as comment
  from pg_attribute a
  left join pg_attrdef d on d.adrelid = a.attrelid and d.adnum = a.attnum
  left join pg_constraint k on k.conrelid = a.attrelid and k.contype = 'p'
  where a.attrelid = $1 and a.attnum > 0 and not a.attisdropped
  order by a.attnum`;

export interface Statement {
  query: string;
  params: Cell[];
}

/** For each column the new value, or undefined to leave it as it is or to its default. */
export type Edits = (Cell | undefined)[];

export function selectRows(
  table: string,
  attributes: Attribute[],
  filter: string,
  sort: Sort | undefined,
  limit: number,
): string {
  // Qualified, because ORDER BY would take the bare name for the column that was cast to text.
  const column = ({ name }: Attribute) => `t.${ident(name)}`;
  const sorted = sort && attributes[sort.column];
  const order = [
    ...(sorted ? [column(sorted) + (sort.descending ? ' desc' : '')] : []),
    ...attributes.filter((a) => a.isKey).map(column),
  ];
  return [
    `select ${attributes.map((attribute) => `${column(attribute)}::pg_catalog.text`).join(', ')} from ${table} t`,
    filter.trim() === '' ? '' : `where (${filter}\n)`,
    order.length === 0 ? '' : `order by ${order.join(', ')}`,
    `limit ${limit}`,
  ].join(' ');
}

function withParams(build: (param: (value: Cell) => string) => string): Statement {
  const params: Cell[] = [];
  return { query: build((value) => `$${params.push(value)}`), params };
}

const edited = (attributes: Attribute[], edits: Edits) =>
  attributes.flatMap(({ name }, i) => (edits[i] === undefined ? [] : { column: ident(name), value: edits[i], i }));

const keyConditions = (attributes: Attribute[], row: Cell[], param: (value: Cell) => string) =>
  attributes.flatMap(({ name, isKey, equals }, i) =>
    isKey ? `${ident(name)} ${equals ?? '='} ${param(row[i] ?? null)}` : [],
  );

export function insertRow(table: string, attributes: Attribute[], edits: Edits): Statement {
  const given = edited(attributes, edits);
  const columns = given.map(({ column }) => column).join(', ');
  return withParams((param) =>
    given.length === 0
      ? `insert into ${table} default values`
      : `insert into ${table} (${columns}) values (${given.map(({ value }) => param(value)).join(', ')})`,
  );
}

/** It finds no row if somebody else has changed one of the edited values meanwhile. */
export function updateRow(table: string, attributes: Attribute[], row: Cell[], edits: Edits): Statement {
  const given = edited(attributes, edits);
  return withParams((param) => {
    const assignments = given.map(({ column, value }) => `${column} = ${param(value)}`);
    const unchanged = given.map(({ column, i }) => `${column}::text is not distinct from ${param(row[i] ?? null)}`);
    return `update ${table} set ${assignments.join(', ')} where ${[...keyConditions(attributes, row, param), ...unchanged].join(' and ')}`;
  });
}

export function deleteRow(table: string, attributes: Attribute[], row: Cell[]): Statement {
  return withParams((param) => `delete from ${table} where ${keyConditions(attributes, row, param).join(' and ')}`);
}
