// The statements that read the rows that the user has asked for.
import type { Sort } from '../../grid/grid';
import { ident, literal } from '../../lib/sql';
import { columnSql, equality, isGeometry, outputSql, type RowShape, rowSql } from './shape';

/** Pairs of a column's name and the value that it must have. */
export type Match = [string, string][];

/** By the name of a column, since another session may add or drop the columns before it. */
export interface Order {
  name: string;
  descending: boolean;
}

export function sortOf({ columns }: RowShape, order: Order | undefined): Sort | undefined {
  const column = columns.findIndex(({ name }) => name === order?.name);
  return order && column >= 0 ? { column, descending: order.descending } : undefined;
}

export const orderOf = ({ columns }: RowShape, sort: Sort | undefined): Order | undefined =>
  sort && { name: columns[sort.column]?.name ?? '', descending: sort.descending };

export interface RowQuery {
  /** The user's SQL. */
  filter: string;
  /** A text that some column must contain, in any case. */
  search?: string;
  order?: Order;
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
  const sort = sortOf(shape, query.order);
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
    `limit ${query.limit}`,
  ].join(' ');
}

/** With the beginnings of long values. */
export const selectRows = (shape: RowShape, match: Match, query: RowQuery): string =>
  select(rowSql(shape), shape, match, query);

export const selectWholeRows = (shape: RowShape, match: Match, query: RowQuery): string =>
  select(shape.columns.map(outputSql), shape, match, query);
