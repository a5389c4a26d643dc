// The statements that read the rows that the user has asked for.
import type { Sort } from '../../grid/grid';
import { ident, literal } from '../../lib/sql';
import { columnSql, equality, isGeometry, type RowShape, rowSql, textSql } from './shape';

/** Pairs of a column's name and the value that it must have. */
export type Match = [string, string][];

export interface RowQuery {
  /** The user's SQL. */
  filter: string;
  /** A text that some column must contain, in any case. */
  search?: string;
  sort?: Sort;
  limit: number;
}

function searchSql({ columns }: RowShape, search: string): string {
  const lower = (text: string) => `pg_catalog.lower(${text} collate pg_catalog."default")`;
  const places = columns
    .filter((attribute) => attribute.isKey || (attribute.baseName !== 'bytea' && !isGeometry(attribute)))
    .map((a) => `pg_catalog.strpos(${lower(`${columnSql(a)}::pg_catalog.text`)}, ${lower(literal(search))})`);
  return `(${places.map((place) => `${place} operator(pg_catalog.>) 0`).join(' or ') || 'false'})`;
}

export function conditionsOf(shape: RowShape, match: Match, { filter, search }: RowQuery): string[] {
  const conditions = match.map(([name, value]) => {
    const attribute = shape.columns.find((candidate) => candidate.name === name);
    if (!attribute) throw new Error(`The column ${ident(name)} does not exist, or the role may not read it.`);
    return equality(attribute, literal(value));
  });
  if (search) conditions.push(searchSql(shape, search));
  if (filter.trim() !== '') conditions.push(`(${filter}\n)`);
  return conditions;
}

function select(expressions: string[], shape: RowShape, match: Match, query: RowQuery): string {
  const { table, columns } = shape;
  const { sort, limit } = query;
  const conditions = conditionsOf(shape, match, query);
  const sorted = sort && columns[sort.column];
  const order = [
    ...(sorted ? [columnSql(sorted) + (sort.descending ? ' desc' : '')] : []),
    ...columns.filter((a) => a.isKey).map(columnSql),
  ];
  return [
    `select ${expressions.join(', ')} from ${table} t`,
    conditions.length === 0 ? '' : `where ${conditions.join(' and ')}`,
    order.length === 0 ? '' : `order by ${order.join(', ')}`,
    `limit ${limit}`,
  ].join(' ');
}

/** With the beginnings of long values. */
export const selectRows = (shape: RowShape, match: Match, query: RowQuery): string =>
  select(rowSql(shape), shape, match, query);

export const selectWholeRows = (shape: RowShape, match: Match, query: RowQuery): string =>
  select(shape.columns.map(textSql), shape, match, query);
