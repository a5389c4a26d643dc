// Copies cells of a relation to the clipboard, with the whole of each long value.
import type { Cell } from '../../api/result';
import { clipboardText } from '../../grid/export';
import { copyText, toastError } from '../../ui/toast';
import { type Contents, rowsAt } from './read';
import { baseColumns, readable, type Row } from './shape';
import { readColumn } from './whole';

const COPIED_CHARS_MAX = 50_000_000;

async function textOf(contents: Contents, rows: Row[], columns: number[]): Promise<string> {
  const lines = rows.map((): Cell[] => []);
  let charsLeft = COPIED_CHARS_MAX;
  for (const column of columns) {
    const cells = await readColumn(contents, rows, column, charsLeft);
    if (cells.length < rows.length) throw new Error('These values are too long to copy. Export them instead.');
    cells.forEach((cell, i) => {
      lines[i]?.push(readable(contents.columns[column], cell));
      charsLeft -= cell?.length ?? 0;
    });
  }
  return clipboardText(baseColumns(columns.flatMap((column) => contents.columns[column] ?? [])), lines);
}

export function copyCells(contents: Contents, rows: number[], columns: number[]): void {
  textOf(contents, rowsAt(contents, rows), columns).then(copyText, toastError);
}
