// The rows of a relation, filtered and sorted by the server, and the commands on them.
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { isTable } from '../../api/catalog';
import { useLoad } from '../../api/hooks';
import { Grid } from '../../grid/grid';
import type { Place } from '../../grid/selection';
import { count, plural } from '../../lib/format';
import { qualified } from '../../lib/sql';
import { Button, Segments } from '../../ui/controls';
import type { Anchor } from '../../ui/dialog';
import { Empty, Failure, Spinner } from '../../ui/layout';
import { useChoice } from './choice';
import { Condition } from './condition';
import { copyCells } from './copy';
import { DeleteDialog } from './delete_dialog';
import { ExportDialog } from './export_dialog';
import { RowLinks } from './links';
import { WholeValueDialog } from './long_value';
import { type Contents, isWritable, readRows, rowsAt, type RowSource, type Viewer } from './read';
import { useReferences } from './references';
import { Restrictions } from './restrictions';
import { RowDialog } from './row_dialog';
import { RowMap } from './row_map';
import type { RowQuery } from './select';
import { isGeometry, type Row, type RowShape, shownRow } from './shape';
import { ViewerBanner, ViewerDialog } from './viewer';

const FIRST_ROWS = 1000;
const ROWS_MAX = 100_000;

const VIEWS = [
  [false, 'Grid'],
  [true, 'Map'],
] as const;

/** A dialog keeps the rows that it was opened with, whatever is loaded afterwards. */
type Opened =
  | { kind: 'insert' | 'viewer' }
  | { kind: 'export'; contents: Contents }
  | { kind: 'delete'; contents: Contents; rows: Row[] }
  | { kind: 'edit' | 'value'; contents: Contents; row: Row; column: number; anchor?: Anchor };

export function Rows({ onViewer, ...source }: RowSource & { onViewer: (viewer: Viewer | undefined) => void }) {
  const { relation, attributes, match, viewer } = source;
  const [query, setQuery] = useState<RowQuery>({ filter: '', limit: FIRST_ROWS });
  // One row more tells whether there are more.
  const { value: contents, problem } = useLoad(
    (signal) => readRows(source, { ...query, limit: query.limit + 1 }, signal),
    [query],
  );
  const references = useReferences(relation);
  const rows = contents?.rows ?? [];
  const rowCount = Math.min(rows.length, contents ? contents.query.limit - 1 : 0);
  const { selection, select, checked, chosen } = useChoice(contents, rowCount);
  const [opened, setOpened] = useState<Opened>();
  const [showsMap, setShowsMap] = useState(false);

  const reload = (change: Partial<RowQuery> = {}) => setQuery({ ...query, ...change });
  const open = ({ row: index, column }: Place, anchor?: Anchor) => {
    const row = rows[index];
    if (!contents || !row) return;
    const isReadOnly = !contents.isEditable || (anchor && contents.columns[column]?.isGenerated);
    setOpened({ kind: isReadOnly ? 'value' : 'edit', contents, row, column, anchor });
  };

  const dialog = (of: Opened): ComponentChildren => {
    const onClose = () => setOpened(undefined);
    const writing = { foreignKeys: references.outgoing, onChanged: () => reload(), onClose };
    switch (of.kind) {
      case 'viewer':
        return <ViewerDialog oid={relation.oid} viewer={viewer} onViewer={onViewer} onClose={onClose} />;
      case 'export':
        return <ExportDialog contents={of.contents} onClose={onClose} />;
      case 'insert': {
        // A role may be allowed to insert what it may not read.
        const table = qualified(relation.schema, relation.name);
        const shape: RowShape = { table, columns: attributes, identity: 'none', linked: [] };
        return <RowDialog {...writing} shape={shape} />;
      }
      case 'edit':
        return <RowDialog {...writing} shape={of.contents} edited={of} />;
      case 'delete': {
        const onChanged = () => {
          select(undefined);
          reload();
        };
        return <DeleteDialog {...of} onChanged={onChanged} onClose={onClose} />;
      }
      case 'value': {
        const attribute = of.contents.columns[of.column];
        return attribute && <WholeValueDialog {...of} attribute={attribute} onClose={onClose} />;
      }
    }
  };

  const [only] = chosen.length === 1 ? chosen : [];
  return (
    <>
      <div class="bar row-tools">
        <Condition source={source} onApply={(filter) => reload({ filter, limit: FIRST_ROWS })} />
        {contents?.columns.some(isGeometry) && (
          <Segments label="Show as" options={VIEWS} value={showsMap} onChange={setShowsMap} />
        )}
        <Button icon="refresh" kind="quiet" title="Reload" onClick={reload} />
        <Button
          icon="download"
          kind="quiet"
          title="Export rows"
          disabled={!contents}
          onClick={() => setOpened(contents && { kind: 'export', contents })}
        />
        {contents?.isEditable && !showsMap && (
          <>
            <Button
              icon="edit"
              kind="quiet"
              title="Edit row"
              disabled={only === undefined}
              onClick={() => open({ row: only ?? 0, column: selection?.focus.column ?? 0 })}
            />
            <Button
              icon="trash"
              kind="quiet"
              title="Delete row"
              disabled={chosen.length === 0}
              onClick={() => setOpened({ kind: 'delete', contents, rows: rowsAt(contents, chosen) })}
            >
              {chosen.length > 1 ? `Delete ${plural(chosen.length, 'row')}` : undefined}
            </Button>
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
      {contents && rowCount === 0 && (
        <Empty icon="table" title={query.filter || match.length > 0 ? 'No row meets the condition' : 'No rows'} />
      )}
      {contents && rowCount > 0 && (
        <>
          {showsMap ? (
            <RowMap contents={contents} rowCount={rowCount} />
          ) : (
            <>
              <Grid
                columns={contents.columns}
                rowCount={rowCount}
                cells={(row) => shownRow(contents, rows[row])}
                sort={query.sort}
                onSort={(sort) => reload({ sort })}
                selected={[selection, select]}
                checked={contents.isEditable ? checked : undefined}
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
              <Button kind="quiet" onClick={() => reload({ limit: rowCount * 10 })}>
                Load {count(rowCount * 10)}
              </Button>
            )}
            <span class="actions">
              {contents.isEditable
                ? !showsMap && 'Double-click a cell to edit it.'
                : isWritable(source) && 'Editing these rows needs a primary key that you may read.'}
            </span>
          </div>
        </>
      )}
      {opened && dialog(opened)}
    </>
  );
}
