// The rows of a relation, filtered and sorted by the server.
import { useEffect, useState } from 'preact/hooks';
import type { Relation } from '../api/catalog';
import { executeForUser, OWN_MARK, problemOf } from '../api/client';
import type { Cell, Problem } from '../api/result';
import { Grid, type Place, type Sort } from '../grid/grid';
import { ValueDialog } from '../grid/value_dialog';
import { count, plural } from '../lib/format';
import { qualified } from '../lib/sql';
import { Button, Input } from '../ui/controls';
import { Empty, Failure, Spinner } from '../ui/layout';
import { type Attribute, selectRows } from './attributes';
import { DeleteDialog, RowDialog } from './row_dialog';

const FIRST_ROWS = 1000;
const ROWS_MAX = 100_000;

type Opened = { kind: 'insert' } | { kind: 'edit' | 'delete' | 'value'; row: Cell[]; column: number };

export function Rows({ relation, attributes }: { relation: Relation; attributes: Attribute[] }) {
  const [typed, setTyped] = useState('');
  const [view, setView] = useState<{ filter: string; sort?: Sort; limit: number }>({ filter: '', limit: FIRST_ROWS });
  const [{ rows, problem }, setLoaded] = useState<{ rows?: Cell[][]; problem?: Problem }>({});
  const [selected, setSelected] = useState<Place>();
  const [opened, setOpened] = useState<Opened>();
  const table = qualified(relation.schema, relation.name);
  const canInsert = relation.kind === 'r' && !relation.isSystem;
  const canEdit = canInsert && attributes.some(({ isKey }) => isKey);

  useEffect(() => {
    const controller = new AbortController();
    const query = selectRows(table, attributes, view.filter, view.sort, view.limit + 1);
    executeForUser(`set transaction read only; ${OWN_MARK}${query}`, [], controller.signal).then(
      (answer) => setLoaded({ rows: answer.rows as Cell[][] }),
      (error: unknown) => controller.signal.aborted || setLoaded({ problem: problemOf(error) }),
    );
    return () => controller.abort();
  }, [view]);

  const change = (part: Partial<typeof view> = {}) => {
    setView({ ...view, ...part });
    if ('sort' in part) setSelected(undefined); // as the grid does
  };
  const open = (kind: 'edit' | 'delete' | 'value', place: Place | undefined) => {
    const row = place && rows?.[place.row];
    if (row) setOpened({ kind, row, column: place.column });
  };
  const applyFilter = (event: Event) => {
    event.preventDefault();
    change({ filter: typed, limit: FIRST_ROWS });
  };
  const hasMore = rows !== undefined && rows.length > view.limit;
  const hasRow = selected !== undefined && rows?.[selected.row] !== undefined;
  const dialog = { table, attributes, onChanged: change, onClose: () => setOpened(undefined) };
  const openedColumn = opened?.kind === 'value' && attributes[opened.column];

  return (
    <>
      <div class="bar">
        <form class="where" onSubmit={applyFilter}>
          <code class="sql-keyword">where</code>
          <Input label="Condition" placeholder="a condition, then Enter" value={typed} onChange={setTyped} />
        </form>
        <Button icon="refresh" kind="quiet" title="Reload" onClick={change} />
        {canEdit && (
          <Button icon="edit" kind="quiet" title="Edit row" disabled={!hasRow} onClick={() => open('edit', selected)} />
        )}
        {canEdit && (
          <Button
            icon="trash"
            kind="quiet"
            title="Delete row"
            disabled={!hasRow}
            onClick={() => open('delete', selected)}
          />
        )}
        {canInsert && (
          <Button icon="plus" onClick={() => setOpened({ kind: 'insert' })}>
            Add row
          </Button>
        )}
      </div>
      <Failure problem={problem} />
      {!rows && !problem && <Spinner />}
      {rows?.length === 0 && <Empty icon="table" title={view.filter ? 'No row meets the condition' : 'No rows'} />}
      {rows && rows.length > 0 && (
        <>
          <Grid
            columns={attributes}
            rowCount={Math.min(rows.length, view.limit)}
            cells={(row) => rows[row] ?? []}
            sort={view.sort}
            onSort={(sort) => change({ sort })}
            onSelect={setSelected}
            onOpen={(place) => open(canEdit ? 'edit' : 'value', place)}
          />
          <div class="bar foot muted">
            {hasMore ? `The first ${count(view.limit)} rows` : plural(rows.length, 'row')}
            {hasMore && view.limit < ROWS_MAX && (
              <Button kind="quiet" onClick={() => change({ limit: view.limit * 10 })}>
                Load {count(view.limit * 10)}
              </Button>
            )}
            <span class="actions">
              {canEdit ? 'Double-click a row to edit it.' : canInsert && 'Editing rows needs a primary key.'}
            </span>
          </div>
        </>
      )}
      {opened?.kind === 'insert' && <RowDialog {...dialog} />}
      {opened?.kind === 'edit' && <RowDialog {...dialog} row={opened.row} focused={opened.column} />}
      {opened?.kind === 'delete' && <DeleteDialog {...dialog} row={opened.row} />}
      {openedColumn && (
        <ValueDialog column={openedColumn} value={opened.row[opened.column] ?? null} onClose={dialog.onClose} />
      )}
    </>
  );
}
