// Choosing the row that a foreign key is to reference.
import { useState } from 'preact/hooks';
import type { Relation } from '../../api/catalog';
import { useLoad, useSettled } from '../../api/hooks';
import { Grid } from '../../grid/grid';
import type { Selection } from '../../grid/selection';
import { count, plural } from '../../lib/format';
import { Button, Search } from '../../ui/controls';
import { Dialog } from '../../ui/dialog';
import { Empty, Failure, Spinner } from '../../ui/layout';
import type { ForeignKey } from '../foreign_keys';
import { shortName, useRelations } from '../relations';
import { copyCells } from './copy';
import { type Contents, readRows } from './read';
import { type Order, orderOf, type RowQuery, sortOf } from './select';
import { shownRow } from './shape';

const ROWS_MAX = 200;

interface Props {
  foreignKey: ForeignKey;
  /** Gets a value for each column of the key. */
  onPick: (values: string[]) => void;
  onClose: () => void;
}

async function readCandidates(relation: Relation | undefined, query: RowQuery, signal: AbortSignal): Promise<Contents> {
  if (!relation) throw new Error('The referenced table has been dropped.');
  return readRows({ relation, match: [], viewer: undefined }, query, { signal, mark: '' });
}

/** Undefined if one of the values is NULL, or the role may not read it. */
function keyOf({ columns, rows }: Contents, row: number, { toColumns }: ForeignKey): string[] | undefined {
  const values = toColumns.map((name) => rows[row]?.[columns.findIndex((attribute) => attribute.name === name)]);
  return values.every((value) => typeof value === 'string') ? values : undefined;
}

export function RowPicker({ foreignKey, onPick, onClose }: Props) {
  const relation = useRelations().get(foreignKey.to);
  const [typed, setTyped] = useState('');
  const [order, setOrder] = useState<Order>();
  const search = useSettled(typed.trim());
  const { value: contents, problem } = useLoad(
    (signal) => readCandidates(relation, { filter: '', search, order, limit: ROWS_MAX + 1 }, signal),
    [search, order],
  );
  // A selection holds only for the rows in which it was made.
  const [made, setMade] = useState<{ selection?: Selection; contents?: Contents }>({});
  const selection = made.contents === contents ? made.selection : undefined;
  const chosen = contents && selection && keyOf(contents, selection.focus.row, foreignKey);
  const rowCount = contents?.rows.length ?? 0;

  const pick = (values: string[] | undefined) => {
    if (!values) return;
    onPick(values);
    onClose();
  };
  const summary =
    rowCount > ROWS_MAX ? `The first ${count(ROWS_MAX)} rows. Search for others.` : plural(rowCount, 'row');
  return (
    <Dialog wide title={`Choose a row of ${relation ? shortName(relation) : 'the table'}`} onClose={onClose}>
      <div class="row-picker">
        <Search label="Search all columns" value={typed} onChange={setTyped} />
        <Failure problem={problem} />
        {!contents && !problem && <Spinner />}
        {contents && rowCount === 0 && <Empty icon="search" title="No rows" />}
        {contents && rowCount > 0 && (
          <Grid
            columns={contents.columns}
            rowCount={Math.min(rowCount, ROWS_MAX)}
            cells={(row) => shownRow(contents, contents.rows[row])}
            sort={sortOf(contents, order)}
            onSort={(sort) => setOrder(orderOf(contents, sort))}
            selected={[selection, (next) => setMade({ selection: next, contents })]}
            onOpen={({ row }) => pick(keyOf(contents, row, foreignKey))}
            onCopy={(rows, columns) => copyCells(contents, rows, columns)}
          />
        )}
      </div>
      <footer>
        <span class="muted">
          {selection && !chosen ? 'The key of this row has a NULL, or you may not read it.' : contents && summary}
        </span>
        <Button kind="primary" disabled={!chosen} onClick={() => pick(chosen)}>
          Choose
        </Button>
      </footer>
    </Dialog>
  );
}
