// The statements that read and change the rows of a relation.
//
// Values travel as text in both directions, so editing a row changes nothing but the edited values.
import type { Cell } from '../../api/result';
import type { Sort } from '../../grid/grid';
import { ident, literal } from '../../lib/sql';
import type { Attribute } from '../attributes';

/** A row has a cell for each of `columns`, and then one for each of `locators`. */
export interface RowShape {
  table: string;
  columns: Attribute[];
  /** The system columns that it takes to find a row again. */
  locators: ('tableoid' | 'ctid')[];
}

export interface Statement {
  query: string;
  params: Cell[];
}

export const DEFAULT = Symbol('DEFAULT');
export type Draft = Cell | typeof DEFAULT;

/** Pairs of a column's name and the value that it must have. */
export type Match = [string, string][];

export interface Selection {
  /** The user's SQL. */
  filter: string;
  sort?: Sort;
  limit: number;
}

// Qualified, because ORDER BY would take the bare name for the column that was cast to text.
const column = ({ name }: Attribute) => `t.${ident(name)}`;

function equality(attribute: Attribute, value: string): string {
  const cast = attribute.needsCast ? `::${attribute.baseType}` : '';
  return `${column(attribute)}${cast} ${attribute.equals} ${value}${cast}`;
}

export function selectRows({ table, columns, locators }: RowShape, match: Match, { filter, sort, limit }: Selection) {
  const conditions = match.map(([name, value]) => {
    const attribute = columns.find((candidate) => candidate.name === name);
    if (!attribute) throw new Error(`The column ${ident(name)} does not exist, or the role may not read it.`);
    return equality(attribute, literal(value));
  });
  if (filter.trim() !== '') conditions.push(`(${filter}\n)`);
  const sorted = sort && columns[sort.column];
  const order = [
    ...(sorted ? [column(sorted) + (sort.descending ? ' desc' : '')] : []),
    ...columns.filter((a) => a.isKey).map(column),
  ];
  return [
    `select ${[...columns.map(column), ...locators].map((name) => `${name}::pg_catalog.text`).join(', ')} from ${table} t`,
    conditions.length === 0 ? '' : `where ${conditions.join(' and ')}`,
    order.length === 0 ? '' : `order by ${order.join(', ')}`,
    `limit ${limit}`,
  ].join(' ');
}

type Param = (value: Draft | undefined) => string;

function withParams(build: (param: Param) => string): Statement {
  const params: Cell[] = [];
  return { query: build((value) => (value === DEFAULT ? 'default' : `$${params.push(value ?? null)}`)), params };
}

/**
 * Finds `row`, unless somebody else has changed a value that `drafts` changes too. Another row can take over a ctid, so
 * a row that is found by it must still have all its values.
 */
function sameRow({ columns, locators }: RowShape, row: Cell[], drafts: Draft[], param: Param): string {
  return [
    ...locators.map((name, i) => `${name} = ${param(row[columns.length + i])}`),
    ...columns.flatMap((attribute, i) => (attribute.isKey ? equality(attribute, param(row[i])) : [])),
    ...columns.flatMap((attribute, i) =>
      drafts[i] !== row[i] || locators.includes('ctid')
        ? `${column(attribute)}::text collate "C" is not distinct from ${param(row[i])}`
        : [],
    ),
  ].join(' and ');
}

export function insertRow({ table, columns }: RowShape, drafts: Draft[]): Statement {
  const names = columns.filter((_, i) => drafts[i] !== DEFAULT).map(({ name }) => ident(name));
  const values = drafts.filter((draft) => draft !== DEFAULT);
  return withParams((param) =>
    names.length === 0
      ? `insert into ${table} default values`
      : `insert into ${table} (${names.join(', ')}) values (${values.map(param).join(', ')})`,
  );
}

export function updateRow(shape: RowShape, row: Cell[], drafts: Draft[]): Statement {
  return withParams((param) => {
    const assignments = shape.columns.flatMap(({ name }, i) =>
      drafts[i] === row[i] ? [] : `${ident(name)} = ${param(drafts[i])}`,
    );
    return `update ${shape.table} t set ${assignments.join(', ')} where ${sameRow(shape, row, drafts, param)}`;
  });
}

export function deleteRow(shape: RowShape, row: Cell[]): Statement {
  return withParams((param) => `delete from ${shape.table} t where ${sameRow(shape, row, row, param)}`);
}
