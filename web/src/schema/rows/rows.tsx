// The rows of a relation, filtered and sorted by the server.
import { useState } from 'preact/hooks';
import { isTable } from '../../api/catalog';
import { useLoad } from '../../api/hooks';
import type { Cell } from '../../api/result';
import { Grid, type Place } from '../../grid/grid';
import { ValueDialog } from '../../grid/value_dialog';
import { count, oneLine, plural } from '../../lib/format';
import { qualified } from '../../lib/sql';
import { href } from '../../shell/router';
import { Button, Input } from '../../ui/controls';
import { Icon } from '../../ui/icon';
import { Empty, Failure, Spinner } from '../../ui/layout';
import { RowLinks } from './links';
import { type Contents, isWritable, readRows, type RowSource, type Viewer } from './read';
import { DeleteDialog, RowDialog } from './row_dialog';
import type { RowShape, Selection } from './statements';
import { ViewerBanner, ViewerDialog } from './viewer';

const FIRST_ROWS = 1000;
const ROWS_MAX = 100_000;

type RowAction = 'edit' | 'delete' | 'value';
type Opened =
  { kind: 'insert' } | { kind: 'viewer' } | { kind: RowAction; shape: RowShape; row: Cell[]; column: number };

/** Says why rows or columns are missing. */
function Restrictions({ contents: { policies, hidden }, saysIfNone }: { contents: Contents; saysIfNone: boolean }) {
  const notes = [
    policies === null && saysIfNone && 'Row-level security does not restrict this role here.',
    policies?.length === 0 && 'No policy lets this role read rows.',
    policies?.length && `Policies that apply: ${oneLine(policies.join(', '))}.`,
    hidden.length > 0 && `Columns that this role may not read: ${oneLine(hidden.join(', '))}.`,
  ].filter(Boolean);
  return notes.length > 0 ? <p class="row-note muted">{notes.join(' ')}</p> : null;
}

export function Rows({ onViewer, ...source }: RowSource & { onViewer: (viewer: Viewer | undefined) => void }) {
  const { relation, attributes, match, viewer } = source;
  const [typed, setTyped] = useState('');
  const [view, setView] = useState<Selection>({ filter: '', limit: FIRST_ROWS });
  const { value: contents, problem } = useLoad(
    (signal) => readRows(source, { ...view, limit: view.limit + 1 }, signal),
    [view],
  );
  const [selected, setSelected] = useState<Place>();
  const [opened, setOpened] = useState<Opened>();
  const rows = contents?.rows ?? [];
  const selectedRow = selected && rows[selected.row];
  const hasMore = rows.length > view.limit;

  const change = (part: Partial<Selection> = {}) => {
    setView({ ...view, ...part });
    if ('sort' in part) setSelected(undefined); // as the grid does
  };
  const open = (kind: RowAction, place: Place | undefined) => {
    const row = place && rows[place.row];
    if (contents && row) setOpened({ kind, shape: contents, row, column: place.column });
  };
  const applyFilter = (event: Event) => {
    event.preventDefault();
    change({ filter: typed, limit: FIRST_ROWS });
  };
  const onClose = () => setOpened(undefined);
  const dialog = { onChanged: change, onClose };
  const openedColumn = opened?.kind === 'value' && opened.shape.columns[opened.column];
  const table = qualified(relation.schema, relation.name);

  return (
    <>
      <div class="bar row-tools">
        <form class="where" onSubmit={applyFilter}>
          <code class="sql-keyword">where</code>
          {match.length > 0 && (
            <a class="chip" title="Show all rows" href={href('schema', relation.schema, relation.name)}>
              <code>{match.map(([name, value]) => oneLine(`${name} = ${value}`, 60)).join(', ')}</code>
              <Icon name="close" />
            </a>
          )}
          <Input label="Condition" placeholder="a condition, then Enter" value={typed} onChange={setTyped} />
        </form>
        <Button icon="refresh" kind="quiet" title="Reload" onClick={change} />
        {contents?.isEditable && (
          <>
            <Button
              icon="edit"
              kind="quiet"
              title="Edit row"
              disabled={!selectedRow}
              onClick={() => open('edit', selected)}
            />
            <Button
              icon="trash"
              kind="quiet"
              title="Delete row"
              disabled={!selectedRow}
              onClick={() => open('delete', selected)}
            />
          </>
        )}
        <Button icon="users" onClick={() => setOpened({ kind: 'viewer' })}>
          View as
        </Button>
        {isWritable(source) && (
          <Button icon="plus" onClick={() => setOpened({ kind: 'insert' })}>
            Add row
          </Button>
        )}
      </div>
      {viewer && <ViewerBanner viewer={viewer} onStop={() => onViewer(undefined)} />}
      {contents && <Restrictions contents={contents} saysIfNone={viewer !== undefined && isTable(relation)} />}
      <Failure problem={problem} />
      {!contents && !problem && <Spinner />}
      {contents && rows.length === 0 && (
        <Empty icon="table" title={view.filter || match.length > 0 ? 'No row meets the condition' : 'No rows'} />
      )}
      {contents && rows.length > 0 && (
        <>
          <Grid
            columns={contents.columns}
            rowCount={Math.min(rows.length, view.limit)}
            cells={(row) => rows[row] ?? []}
            sort={view.sort}
            onSort={(sort) => change({ sort })}
            onSelect={setSelected}
            onOpen={(place) => open(contents.isEditable ? 'edit' : 'value', place)}
          />
          <RowLinks relation={relation} columns={contents.columns} row={rows.length === 1 ? rows[0] : selectedRow} />
          <div class="bar foot muted">
            {hasMore ? `The first ${count(view.limit)} rows` : plural(rows.length, 'row')}
            {hasMore && view.limit < ROWS_MAX && (
              <Button kind="quiet" onClick={() => change({ limit: view.limit * 10 })}>
                Load {count(view.limit * 10)}
              </Button>
            )}
            <span class="actions">
              {contents.isEditable
                ? 'Double-click a row to edit it.'
                : isWritable(source) && 'Editing these rows needs a primary key that you may read.'}
            </span>
          </div>
        </>
      )}
      {opened?.kind === 'viewer' && (
        <ViewerDialog oid={relation.oid} viewer={viewer} onViewer={onViewer} onClose={onClose} />
      )}
      {opened?.kind === 'insert' && <RowDialog {...dialog} shape={{ table, columns: attributes, locators: [] }} />}
      {opened?.kind === 'edit' && (
        <RowDialog {...dialog} shape={opened.shape} row={opened.row} focused={opened.column} />
      )}
      {opened?.kind === 'delete' && <DeleteDialog {...dialog} shape={opened.shape} row={opened.row} />}
      {openedColumn && (
        <ValueDialog column={openedColumn} value={opened.row[opened.column] ?? null} onClose={onClose} />
      )}
    </>
  );
}
