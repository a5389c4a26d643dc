// The rows of a relation, filtered and sorted by the server, and the commands on them.
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { isTable, reloadCatalog } from '../../api/catalog';
import { Grid } from '../../grid/grid';
import type { Place } from '../../grid/selection';
import { count, plural } from '../../lib/format';
import { type Kept, KeptIn } from '../../lib/kept';
import { qualified } from '../../lib/sql';
import { Button, Segments } from '../../ui/controls';
import type { Anchor } from '../../ui/dialog';
import { Empty, Failure, Spinner } from '../../ui/layout';
import { Waiting } from '../../ui/waiting';
import type { Attribute } from '../attributes';
import { useChoice } from './choice';
import { Condition } from './condition';
import { FIRST_ROWS, useContents, viewKey } from './contents';
import { copyCells } from './copy';
import { DeleteDialog } from './delete_dialog';
import { ExportDialog } from './export_dialog';
import { RowLinks } from './links';
import { WholeValueDialog } from './long_value';
import { type Opened, useOpened } from './opened';
import {
  type Contents,
  isUpdatable,
  isWritable,
  mayDelete,
  mayEdit,
  rowsAt,
  type RowSource,
  type Viewer,
} from './read';
import { useReferences } from './references';
import { Restrictions } from './restrictions';
import { RowDialog } from './row_dialog';
import { RowMap } from './row_map';
import { orderOf, sortOf } from './select';
import { isGeometry, type Row, type RowShape, shownRow } from './shape';
import { ViewerBanner, ViewerDialog } from './viewer';

const ROWS_MAX = 100_000;

const VIEWS = [
  [false, 'Grid'],
  [true, 'Map'],
] as const;

function editingNote(contents: Contents): string | undefined {
  if (mayEdit(contents)) return 'Double-click a cell to edit it.';
  if (!isWritable(contents.source)) return undefined;
  const mayUpdate = contents.columns.some(isUpdatable);
  return mayUpdate ? 'Editing these rows needs a primary key that you may read.' : 'You may not edit these rows.';
}

interface Props extends RowSource {
  /** All columns, for a new row: a role may be allowed to insert what it may not read. */
  attributes: Attribute[];
  onViewer: (viewer: Viewer | undefined) => void;
}

export function Rows({ attributes, onViewer, ...source }: Props) {
  const { relation, match, viewer } = source;
  const { contents, rowCount, problem, isBusy, mark, query, change, replace } = useContents(source);
  const references = useReferences(relation);
  const { selection, select, follow, checked, deleted, edited } = useChoice(contents, rowCount);
  const [opened, setOpened] = useOpened(viewKey(source));
  const [typed, setTyped] = useState(query.filter);
  const [showsMap, setShowsMap] = useState(false);
  const [keptOfMap] = useState<Kept>(() => new Map());
  const rows = contents?.rows ?? [];
  const isApplied = typed === query.filter;
  /** The commands on many rows wait until those are the rows of the condition that the user sees. */
  const isSettled = isApplied && !isBusy;

  const apply = () => change({ filter: typed, limit: isApplied ? query.limit : FIRST_ROWS });
  const reload = () => {
    apply();
    void reloadCatalog();
  };
  const open = ({ row: index, column }: Place, anchor?: Anchor) => {
    const [row, attribute] = [rows[index], contents?.columns[column]];
    if (!contents || !row || !attribute) return;
    const isEditable = mayEdit(contents) && (!anchor || isUpdatable(attribute));
    setOpened({ kind: isEditable ? 'edit' : 'value', kept: new Map(), contents, row, column, anchor });
  };

  const dialog = (of: Opened): ComponentChildren => {
    const onClose = () => setOpened(undefined);
    const onChanged = (saved?: Row) => {
      if (saved && of.kind === 'edit' && JSON.stringify(of.contents.columns) === JSON.stringify(contents?.columns))
        replace(of.row, saved);
      if (saved) follow(saved);
      change();
    };
    const writing = { foreignKeys: references.outgoing, onChanged, onClose };
    switch (of.kind) {
      case 'viewer':
        return <ViewerDialog oid={relation.oid} viewer={viewer} onViewer={onViewer} onClose={onClose} />;
      case 'export':
        return <ExportDialog contents={of.contents} onClose={onClose} />;
      case 'insert': {
        const table = qualified(relation.schema, relation.name);
        const shape: RowShape = { table, columns: attributes, identity: 'none', linked: [] };
        return <RowDialog {...writing} shape={shape} shownAs={contents} />;
      }
      case 'edit':
        return <RowDialog {...writing} shape={of.contents} shownAs={of.contents} edited={of} />;
      case 'delete':
        return <DeleteDialog {...of} onChanged={onChanged} onClose={onClose} />;
      case 'value': {
        const attribute = of.contents.columns[of.column];
        return attribute && <WholeValueDialog {...of} attribute={attribute} onClose={onClose} />;
      }
    }
  };

  return (
    <>
      <div class="bar row-tools">
        <Condition source={source} typed={typed} applied={query.filter} onType={setTyped} onApply={apply} />
        {contents?.columns.some(isGeometry) && (
          <Segments label="Show as" options={VIEWS} value={showsMap} onChange={setShowsMap} />
        )}
        <Button icon="refresh" kind="quiet" title="Reload" onClick={reload} />
        <Button
          icon="download"
          kind="quiet"
          title="Export rows"
          disabled={!contents || !isSettled}
          onClick={() => setOpened(contents && { kind: 'export', contents })}
        />
        {contents && mayEdit(contents) && !showsMap && (
          <Button
            icon="edit"
            kind="quiet"
            title="Edit row"
            disabled={edited === undefined}
            onClick={() => open({ row: edited ?? 0, column: selection?.focus.column ?? 0 })}
          />
        )}
        {contents && mayDelete(contents) && !showsMap && (
          <Button
            icon="trash"
            kind="quiet"
            title="Delete row"
            disabled={deleted.length === 0 || !isSettled}
            onClick={() => setOpened({ kind: 'delete', contents, rows: rowsAt(contents, deleted) })}
          >
            {deleted.length > 1 ? `Delete ${plural(deleted.length, 'row')}` : undefined}
          </Button>
        )}
        <Button icon="users" onClick={() => setOpened({ kind: 'viewer' })}>
          View as
        </Button>
        {isWritable(source) && attributes.some(({ mayInsert }) => mayInsert) && (
          <Button icon="plus" onClick={() => setOpened({ kind: 'insert', kept: new Map() })}>
            Add row
          </Button>
        )}
      </div>
      {viewer && <ViewerBanner viewer={viewer} onStop={() => onViewer(undefined)} />}
      {contents && <Restrictions contents={contents} saysIfNone={viewer !== undefined && isTable(relation)} />}
      {isBusy && <Waiting waiter={{ text: mark }} advice="The rows appear when it has ended." saysIfRunning />}
      <Failure problem={problem} />
      {!contents && !problem && <Spinner />}
      {contents && rowCount === 0 && (
        <Empty icon="table" title={query.filter || match.length > 0 ? 'No row meets the condition' : 'No rows'} />
      )}
      {contents && rowCount > 0 && (
        <>
          {showsMap ? (
            <KeptIn.Provider value={keptOfMap}>
              <RowMap contents={contents} rowCount={rowCount} />
            </KeptIn.Provider>
          ) : (
            <>
              <Grid
                columns={contents.columns}
                rowCount={rowCount}
                cells={(row) => shownRow(contents, rows[row])}
                sort={sortOf(contents, contents.query.order)}
                onSort={(sort) => change({ order: orderOf(contents, sort) })}
                selected={[selection, select]}
                checked={mayDelete(contents) ? checked : undefined}
                onOpen={open}
                onCopy={(indexes, columns) => copyCells(contents, indexes, columns)}
              />
              <RowLinks
                references={references}
                columns={contents.columns}
                row={rowCount === 1 ? rows[0] : selection && rows[selection.focus.row]}
              />
            </>
          )}
          <div class="bar foot muted">
            {rows.length > rowCount ? `The first ${count(rowCount)} rows` : plural(rowCount, 'row')}
            {rows.length > rowCount && rowCount < ROWS_MAX && (
              <Button kind="quiet" onClick={() => change({ limit: rowCount * 10 })}>
                Load {count(rowCount * 10)}
              </Button>
            )}
            <span class="actions">{isBusy ? 'Loading…' : !showsMap && editingNote(contents)}</span>
          </div>
        </>
      )}
      {opened && <KeptIn.Provider value={'kept' in opened ? opened.kept : undefined}>{dialog(opened)}</KeptIn.Provider>}
    </>
  );
}
