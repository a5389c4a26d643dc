// A grid that draws only the cells in view, so its cost does not depend on the size of the result.
import { useLayoutEffect, useMemo, useRef } from 'preact/hooks';
import type { Cell, Column } from '../api/result';
import { count, oneLine, px } from '../lib/format';
import { useKept } from '../lib/kept';
import type { Anchor } from '../ui/dialog';
import { Icon } from '../ui/icon';
import { useSize } from '../ui/layout';
import { copyText, toast } from '../ui/toast';
import { CheckAll, type CheckedState, CheckRow } from './checks';
import { clipboardText } from './export';
import { columnsOf, contains, type Place, range, rowsOf, type Selection } from './selection';
import { kindOf } from './values';

export interface Sort {
  column: number;
  descending: boolean;
}

export interface Source {
  columns: Column[];
  rowCount: number;
  cells: (row: number) => Cell[];
}

interface Props extends Source {
  sort?: Sort;
  onSort?: (sort: Sort | undefined) => void;
  /** Enter or a double click. `anchor` is where the cell is. */
  onOpen?: (place: Place, anchor: Anchor) => void;
  /** The state of the selection, if the caller keeps it. */
  selected?: [Selection | undefined, (selection: Selection | undefined) => void];
  /** The state of the checked rows. With it, each row has a checkbox. */
  checked?: CheckedState;
  /** Takes the place of copying, where `cells` does not have whole values. */
  onCopy?: (rows: number[], columns: number[]) => void;
}

const ROW_PX = 28;
const HEAD_PX = 44;
const CHAR_PX = 7.5;
const CHECKBOX_PX = 20;
/** Browsers limit the height of an element. A longer result is mapped onto this height. */
const HEIGHT_PX_MAX = 8_000_000;
const COPIED_CELLS_MAX = 1_000_000;

const clamp = (n: number, low: number, high: number) => Math.max(low, Math.min(high, n));

/** From rows all over the result. */
function fittingWidths({ columns, rowCount, cells }: Source): number[] {
  const n = Math.min(rowCount, 60);
  const sample = range(1, n + 1).map((i) => cells(Math.ceil((i * rowCount) / n) - 1));
  return columns.map(({ name, type }, i) => {
    const chars = Math.max(name.length + 2, type.length * 0.8, ...sample.map((row) => row[i]?.length ?? 4));
    return Math.ceil(clamp(chars * CHAR_PX + 28, 72, columns.length === 1 ? 1200 : 380));
  });
}

function nextSort(sort: Sort | undefined, column: number): Sort | undefined {
  if (sort?.column !== column) return { column, descending: false };
  return sort.descending ? undefined : { column, descending: true };
}

function copy({ columns, cells, onCopy }: Props, selection: Selection): void {
  const [rows, chosen] = [rowsOf(selection), columnsOf(selection)];
  const part = <T,>(all: T[]) => all.slice(chosen[0]).slice(0, chosen.length);
  if (rows.length * chosen.length > COPIED_CELLS_MAX) toast('Too many cells to copy. Export them instead.', true);
  else if (onCopy) onCopy(rows, chosen);
  else
    copyText(
      clipboardText(
        part(columns),
        rows.map((row) => part(cells(row))),
      ),
    );
}

export function Grid(props: Props) {
  const { columns, rowCount, cells, sort, onSort, onOpen, checked } = props;
  const scroller = useRef<HTMLDivElement>(null);
  const size = useSize(scroller);
  const [scroll, setScroll] = useKept('scroll', () => ({ top: 0, left: 0 }));
  const ownSelected = useKept<Selection | undefined>('selection', () => undefined);
  const [selection, setSelection] = props.selected ?? ownSelected;
  const [dragged, setDragged] = useKept<Record<number, number>>('widths', () => ({}));
  const fitting = useMemo(() => fittingWidths(props), [columns, Math.floor(Math.log10(rowCount))]);
  const kinds = useMemo(() => columns.map(({ type }) => kindOf(type)), [columns]);
  const order = JSON.stringify(sort);
  const drawnOrder = useRef(order);
  useLayoutEffect(() => scroller.current?.scrollTo(scroll), []);
  useLayoutEffect(() => {
    if (order === drawnOrder.current) return;
    drawnOrder.current = order;
    scroller.current?.scrollTo({ top: 0 });
    setSelection(undefined);
  }, [order]);

  const gutterPx = Math.ceil(count(rowCount).length * CHAR_PX) + 24 + (checked ? CHECKBOX_PX : 0);
  const edges = [gutterPx];
  const edge = (column: number) => edges[column] ?? 0;
  fitting.forEach((width, i) => edges.push(edge(i) + (dragged[i] ?? width)));
  const box = (column: number) => ({ left: px(edge(column)), width: px(edge(column + 1) - edge(column)) });

  const bodyPx = Math.max(0, size.height - HEAD_PX);
  const heightPx = Math.min(rowCount * ROW_PX, HEIGHT_PX_MAX);
  const scale = heightPx > bodyPx ? (rowCount * ROW_PX - bodyPx) / (heightPx - bodyPx) : 1;
  const offsetPx = Math.round(scroll.top * scale);
  const rows = range(Math.floor(offsetPx / ROW_PX), Math.min(rowCount, Math.ceil((offsetPx + bodyPx) / ROW_PX)));
  const inView = range(0, columns.length).filter(
    (i) => edge(i + 1) > scroll.left - 300 && edge(i) < scroll.left + size.width + 300,
  );

  const topOf = (row: number) => HEAD_PX + row * ROW_PX - offsetPx;

  const select = (focus: Place, extend: boolean) =>
    setSelection({ anchor: extend && selection ? selection.anchor : focus, focus });

  const open = (place: Place) => {
    const left = edge(place.column);
    const width = edge(place.column + 1) - left;
    const { x = 0, y = 0 } = scroller.current?.getBoundingClientRect() ?? {};
    onOpen?.(place, { left: x + Math.max(0, left - scroll.left), top: y + Math.max(0, topOf(place.row)), width });
  };

  const reveal = ({ row, column }: Place) =>
    scroller.current?.scrollTo({
      top: clamp(offsetPx, (row + 1) * ROW_PX - bodyPx, row * ROW_PX) / scale,
      left: Math.min(Math.max(scroll.left, edge(column + 1) - size.width), edge(column) - gutterPx),
    });

  // The caller may move the selection along with a row.
  const selectedCell = selection?.anchor === selection?.focus ? selection?.focus : undefined;
  useLayoutEffect(() => {
    if (selectedCell && rows.length > 0 && !rows.includes(selectedCell.row)) reveal(selectedCell);
  }, [selectedCell?.row]);

  const onKeyDown = (event: KeyboardEvent) => {
    if (event.target !== scroller.current || rowCount === 0) return;
    const far = event.ctrlKey || event.metaKey;
    const page = Math.floor(bodyPx / ROW_PX);
    const step = far ? Infinity : Number(selection !== undefined);
    const moves: Record<string, [number, number] | undefined> = {
      ArrowUp: [-step, 0],
      ArrowDown: [step, 0],
      ArrowLeft: [0, -step],
      ArrowRight: [0, step],
      PageUp: [-page, 0],
      PageDown: [page, 0],
      Home: [far ? -Infinity : 0, -Infinity],
      End: [far ? Infinity : 0, Infinity],
    };
    const move = moves[event.key];
    const last = { row: rowCount - 1, column: columns.length - 1 };
    if (move) {
      const from = selection?.focus ?? { row: 0, column: 0 };
      const to = { row: clamp(from.row + move[0], 0, last.row), column: clamp(from.column + move[1], 0, last.column) };
      select(to, event.shiftKey);
      reveal(to);
    } else if (far && event.key === 'a') setSelection({ anchor: last, focus: { row: 0, column: 0 } });
    else if (far && event.key === 'c' && selection) copy(props, selection);
    else if (!far && event.key === 'Enter' && selection) open(selection.focus);
    else return;
    event.preventDefault();
  };

  const head = (column: number) => {
    const direction = sort?.descending ? 'descending' : 'ascending';
    const resize = (event: PointerEvent & { currentTarget: HTMLElement }) => {
      if (!event.currentTarget.hasPointerCapture(event.pointerId)) return;
      const left = event.currentTarget.parentElement?.getBoundingClientRect().left ?? 0;
      setDragged({ ...dragged, [column]: Math.max(48, event.clientX - left) });
    };
    return (
      <div
        key={column}
        role="columnheader"
        class={kinds[column]}
        style={box(column)}
        aria-sort={sort?.column === column ? direction : undefined}
      >
        <button type="button" disabled={!onSort} onClick={() => onSort?.(nextSort(sort, column))}>
          <b>
            {sort?.column === column && <Icon name={sort.descending ? 'down' : 'up'} />}
            {oneLine(columns[column]?.name ?? '')}
          </b>
          <small>{columns[column]?.type}</small>
        </button>
        <i onPointerDown={(event) => event.currentTarget.setPointerCapture(event.pointerId)} onPointerMove={resize} />
      </div>
    );
  };

  const cell = (place: Place, value: Cell) => {
    const { row, column } = place;
    const isFocus = selection?.focus.row === row && selection.focus.column === column;
    return (
      <div
        key={column}
        role="gridcell"
        class={`${kinds[column] ?? ''} ${value === null ? 'null' : ''} ${isFocus ? 'focus' : ''}`}
        style={box(column)}
        aria-colindex={column + 1}
        aria-selected={selection !== undefined && contains(selection, place)}
        onMouseDown={(event) => select(place, event.shiftKey)}
        onMouseEnter={(event) => event.buttons === 1 && selection && select(place, true)}
        onDblClick={() => open(place)}
      >
        {value === null ? 'NULL' : oneLine(value)}
      </div>
    );
  };

  const line = (row: number) => {
    const values = cells(row);
    return (
      <div key={row} role="row" aria-rowindex={row + 2} style={{ top: px(topOf(row)) }}>
        <div role="rowheader" class="gutter" style={{ width: px(gutterPx) }}>
          {checked && <CheckRow state={checked} row={row} />}
          {count(row + 1)}
        </div>
        {inView.map((column) => cell({ row, column }, values[column] ?? null))}
      </div>
    );
  };

  return (
    <div
      ref={scroller}
      class="grid"
      role="grid"
      tabIndex={0}
      aria-rowcount={rowCount + 1}
      aria-colcount={columns.length}
      onScroll={({ currentTarget }) => setScroll({ top: currentTarget.scrollTop, left: currentTarget.scrollLeft })}
      onKeyDown={onKeyDown}
    >
      <div class="grid-extent" style={{ width: px(edge(columns.length)), height: px(HEAD_PX + heightPx) }}>
        <div class="grid-view" style={{ height: px(Math.min(size.height, HEAD_PX + heightPx)) }}>
          <div role="row" class="grid-head" aria-rowindex={1}>
            <div class="gutter" style={{ width: px(gutterPx) }}>
              {checked && <CheckAll state={checked} rowCount={rowCount} />}
            </div>
            {inView.map(head)}
          </div>
          {rows.map(line)}
        </div>
      </div>
    </div>
  );
}
