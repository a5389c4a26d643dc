// The statements that change the rows of a table.
import type { Cell } from '../../api/result';
import { ident } from '../../lib/sql';
import type { Attribute } from '../attributes';
import { anyOfRows, type Row, type RowShape, textSql } from './shape';

export interface Statement {
  query: string;
  params: Cell[];
}

export const DEFAULT = Symbol('DEFAULT');
export type Draft = Cell | typeof DEFAULT;

export interface Edit {
  attribute: Attribute;
  /** The whole value that the user has seen. NULL in a new row. */
  old: Cell;
  draft: Draft;
}

/** Why a statement has not found a row. */
export const MISSED = 'changed or deleted meanwhile, or a policy or a trigger protects';

export function withParams(build: (param: (value: Draft) => string) => string): Statement {
  const params: Cell[] = [];
  return { query: build((value) => (value === DEFAULT ? 'default' : `$${params.push(value)}`)), params };
}

export function insertRow({ table }: RowShape, edits: Edit[]): Statement {
  const names = edits.map(({ attribute }) => ident(attribute.name));
  return withParams((param) =>
    edits.length === 0
      ? `insert into ${table} as t default values`
      : `insert into ${table} as t (${names.join(', ')}) values (${edits.map(({ draft }) => param(draft)).join(', ')})`,
  );
}

/** Changes nothing if somebody else has changed one of the edited values. */
export function updateRow(shape: RowShape, row: Row, edits: Edit[]): Statement {
  return withParams((param) => {
    const assignments = edits.map(({ attribute, draft }) => `${ident(attribute.name)} = ${param(draft)}`);
    const conditions = [
      anyOfRows(shape, [row], param),
      ...edits.map(({ attribute, old }) => `${textSql(attribute)} is not distinct from ${param(old)}`),
    ];
    return `update ${shape.table} t set ${assignments.join(', ')} where ${conditions.join(' and ')}`;
  });
}

/** Leaves the rows that somebody else has changed. */
export const deleteRows = (shape: RowShape, rows: Row[]): Statement =>
  withParams((param) => `delete from ${shape.table} t where ${anyOfRows(shape, rows, param, 'if unchanged')}`);
