// The selected rectangle of a grid's cells.
export interface Place {
  row: number;
  column: number;
}

/** Two opposite corners. `focus` is the one that moves. */
export interface Selection {
  anchor: Place;
  focus: Place;
}

/** Without `to`. */
export const range = (from: number, to: number): number[] =>
  Array.from({ length: Math.max(0, to - from) }, (_, i) => from + i);

const spanned = (a: number, b: number) => range(Math.min(a, b), Math.max(a, b) + 1);
const isBetween = (n: number, a: number, b: number) => n >= Math.min(a, b) && n <= Math.max(a, b);

export const rowsOf = ({ anchor, focus }: Selection): number[] => spanned(anchor.row, focus.row);
export const columnsOf = ({ anchor, focus }: Selection): number[] => spanned(anchor.column, focus.column);

export const contains = ({ anchor, focus }: Selection, { row, column }: Place): boolean =>
  isBetween(row, anchor.row, focus.row) && isBetween(column, anchor.column, focus.column);
