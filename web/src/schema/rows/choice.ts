// The cells that the user has selected, and the rows that the user has checked.
//
// Both are positions, at which a reload may put other rows. So a reload ends the checks, and narrows the selection to
// one cell, which follows its row. From there the user can go on with the keyboard.
import { useMemo, useState } from 'preact/hooks';
import type { CheckedState } from '../../grid/checks';
import { rowsOf, type Selection } from '../../grid/selection';
import type { Contents } from './read';
import { identityText, type Row } from './shape';

const NONE: ReadonlySet<number> = new Set();

interface Selected {
  /** It holds in the contents that it was made in. */
  selection?: Selection;
  madeIn?: Contents;
  /** What finds its cell in other contents. */
  cell?: { identity: string; column: string | undefined };
}

function followed({ cell }: Selected, contents: Contents | undefined, rowCount: number): Selection | undefined {
  if (!cell || !contents) return undefined;
  const row = contents.rows.findIndex((candidate) => identityText(contents, candidate) === cell.identity);
  const column = contents.columns.findIndex(({ name }) => name === cell.column);
  const focus = { row, column: Math.max(0, column) };
  return row >= 0 && row < rowCount ? { anchor: focus, focus } : undefined;
}

export function useChoice(contents: Contents | undefined, rowCount: number) {
  const [selected, setSelected] = useState<Selected>({});
  const [checks, setChecks] = useState<{ rows: ReadonlySet<number>; madeIn?: Contents }>({ rows: NONE });
  const selection = useMemo(
    () => (selected.madeIn === contents ? selected.selection : followed(selected, contents, rowCount)),
    [selected, contents],
  );
  const checkedRows = checks.madeIn === contents ? checks.rows : NONE;

  const cellOf = (row: Row | undefined, column = 0) =>
    contents && row && { identity: identityText(contents, row), column: contents.columns[column]?.name };
  const select = (next: Selection | undefined) => {
    const cell = next && cellOf(contents?.rows[next.focus.row], next.focus.column);
    setSelected({ selection: next, madeIn: contents, cell });
  };
  /** Selects a row that has just been written, wherever it is or will be. */
  const follow = (row: Row) => setSelected({ cell: cellOf(row, selection?.focus.column) });
  const check = (rows: ReadonlySet<number>) => {
    setChecks({ rows, madeIn: contents });
    select(undefined);
  };
  const checked: CheckedState = [checkedRows, check];

  const sorted = [...checkedRows].sort((a, b) => a - b);
  const spanned = selection ? rowsOf(selection) : [];
  const toEdit = selection ? spanned : sorted;
  return {
    selection,
    select,
    follow,
    checked,
    /** The checked rows, or else those of the selection. */
    deleted: sorted.length > 0 ? sorted : spanned,
    /** The one row of the selection, or else the one checked row. */
    edited: toEdit.length === 1 ? toEdit[0] : undefined,
  };
}
