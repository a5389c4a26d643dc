// Draws a result's geometries in their own coordinates. There is no base map, which would have to come from another host.
import { useMemo, useRef, useState } from 'preact/hooks';
import { count, oneLine, plural } from '../lib/format';
import { useKept } from '../lib/kept';
import { Button, Field, Select } from '../ui/controls';
import { type Figure, figuresOf, isSpatial } from './geometry';
import type { Source } from './grid';

export const MAP_ROWS_MAX = 10_000;
export const MAP_CHARS_MAX = 16_000_000;
/** Of the drawing. Browsers compute in single precision, so the coordinates are scaled to it. */
const SIDE = 1000;
const WHOLE = { x: 0, y: 0, side: 1.06 * SIDE };
const CLASSES = ['point', 'line', 'area'];

function drawingOf({ rowCount, cells }: Source, column: number) {
  const figures: (Figure & { row: number })[] = [];
  let readCount = 0;
  for (let characters = 0; readCount < Math.min(rowCount, MAP_ROWS_MAX) && characters < MAP_CHARS_MAX; readCount++) {
    const cell = cells(readCount)[column] ?? '';
    characters += cell.length;
    for (const figure of figuresOf(cell)) figures.push({ ...figure, row: readCount });
  }
  const across = { low: Infinity, high: -Infinity };
  const up = { ...across };
  for (const path of figures.flatMap(({ paths }) => paths))
    path.forEach((v, i) => {
      const axis = i % 2 ? up : across;
      [axis.low, axis.high] = [Math.min(axis.low, v), Math.max(axis.high, v)];
    });
  const scale = SIDE / (Math.max(across.high - across.low, up.high - up.low) || 1);
  const placed = (v: number, i: number) =>
    (scale * (i % 2 ? (up.low + up.high) / 2 - v : v - (across.low + across.high) / 2)).toFixed(4);
  const elements = figures
    .sort((a, b) => b.dimension - a.dimension)
    .map(({ dimension, paths, row }, i) => (
      <path
        key={i}
        class={CLASSES[dimension]}
        data-row={row}
        d={paths.map((path) => `M${path.map(placed).join()}h0`).join('')}
      />
    ));
  const range = ({ low, high }: typeof up) => `${Number(low.toPrecision(7))} to ${Number(high.toPrecision(7))}`;
  const summary = [
    `${plural(new Set(figures.map(({ row }) => row)).size, 'row')} drawn`,
    readCount < rowCount && `of the first ${count(readCount)}`,
    figures.length > 0 && `x ${range(across)} · y ${range(up)}`,
  ];
  return { picture: <g>{elements}</g>, summary: summary.filter(Boolean).join(' · ') };
}

function rowText({ columns, cells }: Source, row: number): string {
  const values = cells(row);
  const shown = columns.map((c, i) => !isSpatial(c) && `${oneLine(c.name)} ${oneLine(values[i] ?? 'NULL', 60)}`);
  return [`row ${count(row + 1)}`, ...shown.filter(Boolean)].join(' · ');
}

export function ResultMap(source: Source) {
  const options = source.columns.flatMap((c, i) => (isSpatial(c) ? [[String(i), oneLine(c.name)] as const] : []));
  const frame = useRef<SVGSVGElement>(null);
  const [chosen, setColumn] = useKept('geometry', () => '');
  const column = (options.find(([index]) => index === chosen) ?? options[0])?.[0] ?? '0';
  const [{ x, y, side }, setView] = useState(WHOLE);
  const [pointed, setPointed] = useState<string>();
  const { picture, summary } = useMemo(() => drawingOf(source, Number(column)), [source.columns, column]);

  const zoom = (factor: number, at = { x, y }) => {
    const by = Math.min(Math.max(factor, SIDE / 10_000 / side), (2 * SIDE) / side);
    setView({ x: at.x + (x - at.x) * by, y: at.y + (y - at.y) * by, side: side * by });
  };
  const onWheel = (e: WheelEvent) => {
    e.preventDefault();
    zoom(1.002 ** e.deltaY, new DOMPoint(e.x, e.y).matrixTransform(frame.current?.getScreenCTM()?.inverse()));
  };
  const onMove = (e: PointerEvent) => {
    const pixels = frame.current?.getScreenCTM()?.a ?? 1;
    if (e.buttons) setView({ x: x - e.movementX / pixels, y: y - e.movementY / pixels, side });
    else setPointed((e.target as SVGElement).dataset.row);
  };
  return (
    <div class="result-chart">
      <header>
        <Field label="Geometry">
          <Select options={options} value={column} onChange={setColumn} />
        </Field>
        <Button kind="quiet" onClick={() => zoom(0.5)}>
          Zoom in
        </Button>
        <Button kind="quiet" onClick={() => setView(WHOLE)}>
          Show all
        </Button>
      </header>
      <svg
        ref={frame}
        class="result-map"
        role="img"
        aria-label="Map"
        viewBox={[x - side / 2, y - side / 2, side, side].join(' ')}
        onWheel={onWheel}
        onPointerMove={onMove}
        onPointerLeave={() => setPointed(undefined)}
      >
        {picture}
      </svg>
      <footer>
        <p class="muted">{pointed === undefined ? summary : rowText(source, Number(pointed))}</p>
      </footer>
    </div>
  );
}
