// The cells that the user has selected, and the rows that the user has checked.
//
// Both are positions, at which a reload may put other rows. So a reload ends the checks and narrows the selection to
// one cell, from which the user can go on with the keyboard.
import { useState } from 'preact/hooks';
import type { CheckedState } from '../../grid/checks';
import { rowsOf, type Selection } from '../../grid/selection';
import type { Contents } from './read';

const NONE: ReadonlySet<number> = new Set();

export function useChoice(contents: Contents | undefined, rowCount: number) {
  const [selected, setSelected] = useState<{ selection?: Selection; madeIn?: Contents }>({});
  const [checks, setChecks] = useState<{ rows: ReadonlySet<number>; madeIn?: Contents }>({ rows: NONE });
  const focus = selected.selection?.focus;
  const narrowed = focus && focus.row < rowCount ? { anchor: focus, focus } : undefined;
  const selection = selected.madeIn === contents ? selected.selection : narrowed;
  const checkedRows = checks.madeIn === contents ? checks.rows : NONE;

  const select = (next: Selection | undefined) => setSelected({ selection: next, madeIn: contents });
  const checked: CheckedState = [checkedRows, (rows) => setChecks({ rows, madeIn: contents })];
  /** The checked rows, or else those of the selection. */
  const chosen = checkedRows.size > 0 || !selection ? [...checkedRows].sort((a, b) => a - b) : rowsOf(selection);
  return { selection, select, checked, chosen };
}
