// A line or scatter chart of a result. Below it are the values of the row that is nearest to the pointer.
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
import { count, duration, oneLine, plural } from '../lib/format';
import { useStore } from '../lib/store';
import { theme } from '../shell/theme';
import { useSize } from '../ui/layout';
import type { Source } from './grid';
import { type Axes, type Points, POINTS_MAX, pointsOf, SERIES_MAX } from './points';
import { kindOf, type ValueKind } from './values';

const COLOURS = ['accent', 'info', 'good', 'violet', 'warn', 'muted'];
const CHAR_PX = 7;
const DAY_MS = 86_400_000;
const WHOLE_STEPS = [1, 10, 100, 1000, 10_000].flatMap((power) => [power, 2 * power, 5 * power]);

const numberLabel = (n: number) =>
  n.toLocaleString('en-US', { maximumSignificantDigits: 12, useGrouping: Math.abs(n) >= 10_000 });

/** As much of the ISO form as ticks that are `stepMs` apart need. */
function timeLabel(ms: number, stepMs: number): string {
  const time = new Date(ms);
  const [date = '', clock = ''] = Number.isNaN(time.getTime()) ? [] : time.toISOString().split('T');
  if (stepMs >= DAY_MS) return stepMs >= 28 * DAY_MS ? date.slice(0, -3) : date;
  return `${clock.slice(0, stepMs >= 60_000 ? 5 : stepMs >= 1000 ? 8 : 12)}\n${date}`;
}

function xLabel({ categories }: Points, kind: ValueKind, x: number, step: number): string {
  if (categories) return oneLine(categories[x] ?? '', 12);
  if (kind === 'interval') return (x < 0 ? '-' : '') + duration(Math.abs(x) * 1000);
  return kind === 'time' ? timeLabel(x, step) : numberLabel(x);
}

/** uPlot's own search looks at x alone, which many points may share. */
function nearest(plot: uPlot, { xs, series }: Points): number | undefined {
  const { left = -1, top = -1 } = plot.cursor;
  if (left < 0) return undefined;
  let best: number | undefined;
  let least = Infinity;
  xs.forEach((x, i) => {
    const across = (plot.valToPos(x, 'x') - left) ** 2;
    if (across >= least) return;
    for (const { values } of series) {
      const distance = across + (plot.valToPos(values[i] ?? NaN, 'y') - top) ** 2;
      if (distance < least) [best, least] = [i, distance];
    }
  });
  return best;
}

function optionsOf(points: Points, kind: ValueKind, isLine: boolean, onPoint: (index?: number) => void): uPlot.Options {
  const style = getComputedStyle(document.documentElement);
  const colour = (name = '') => style.getPropertyValue(`--${name}`);
  const grid = { stroke: colour('border'), width: 1 };
  const axis = { stroke: colour('muted'), font: `11px ${colour('sans')}`, ticks: { show: false }, grid };
  const [low = 0, high = 0] = [points.xs[0], points.xs.at(-1)];
  // Ticks must be further apart than neighbouring doubles are.
  const margin = Math.max((high - low) / 50 || (kind === 'time' ? DAY_MS : 1), Math.abs(high) * 1e-12);
  const isDense = points.xs.length > (isLine ? 100 : 2000);
  let pointed: number | undefined;
  return {
    width: 0,
    height: 0,
    ms: 1,
    tzDate: (ms) => uPlot.tzDate(new Date(ms), 'Etc/UTC'),
    padding: [10, 32, 0, 0],
    legend: { show: false },
    cursor: {
      drag: { x: false, y: false },
      points: { size: 9 },
      dataIdx: (plot, series) => (series === 0 ? (pointed = nearest(plot, points)) : pointed) ?? null,
    },
    hooks: { setCursor: [({ cursor }) => onPoint((cursor.left ?? -1) < 0 ? undefined : pointed)] },
    scales: { x: { time: kind === 'time', range: [low - margin, high + margin] } },
    axes: [
      {
        ...axis,
        size: 38,
        space: 90,
        values: (_plot, ticks, _axis, _space, step) => ticks.map((x) => xLabel(points, kind, x, step)),
        ...(points.categories && { incrs: WHOLE_STEPS }),
      },
      {
        ...axis,
        values: (_plot, ticks) => ticks.map(numberLabel),
        size: (_plot, labels: string[] | null) => 24 + CHAR_PX * Math.max(2, ...(labels ?? []).map((l) => l.length)),
      },
    ],
    series: [
      {},
      ...points.series.map((_, i) => ({
        stroke: colour(COLOURS[i]),
        width: 1.75,
        spanGaps: true, // at the rows of other series
        points: { show: !isLine || !isDense, size: isDense ? 3 : 6, width: 0, fill: `${colour(COLOURS[i])}c0` },
        ...(!isLine && { paths: () => null }),
      })),
    ],
  };
}

function summary({ rowCount, columns }: Source, axes: Axes, { xs, skippedCount, seriesCount }: Points): string {
  const parts = [
    `${plural(xs.length, 'row')} drawn`,
    rowCount > POINTS_MAX && `a sample of ${count(rowCount)}`,
    skippedCount > 0 && `${count(skippedCount)} without finite values`,
    seriesCount > SERIES_MAX && `the first ${SERIES_MAX} of ${count(seriesCount)} series`,
    /^timestamp.* with time zone$/.test(columns[axes.x]?.type ?? '') && 'times in UTC',
  ];
  return parts.filter(Boolean).join(' · ');
}

function rowText({ columns, cells }: Source, { x, ys, group }: Axes, row: number): string {
  const values = cells(row);
  const shown = [...new Set([x, group ?? x, ...ys])];
  return shown.map((i) => `${oneLine(columns[i]?.name ?? '')} ${oneLine(values[i] ?? 'NULL', 60)}`).join(' · ');
}

export function Plot({ source, axes, isLine }: { source: Source; axes: Axes; isLine: boolean }) {
  const frame = useRef<HTMLDivElement>(null);
  const size = useSize(frame);
  const shade = useStore(theme);
  const [pointed, setPointed] = useState<number>();
  const points = useMemo(() => pointsOf(source, axes), [source.columns, JSON.stringify(axes)]);

  useLayoutEffect(() => {
    if (!frame.current || size.width === 0 || points.xs.length === 0) return;
    const options = optionsOf(points, kindOf(source.columns[axes.x]?.type ?? ''), isLine, setPointed);
    const plot = new uPlot({ ...options, ...size }, [points.xs, ...points.series.map((s) => s.values)], frame.current);
    return () => plot.destroy();
  }, [points, isLine, shade, size]);

  const row = points.rows[pointed ?? -1];
  return (
    <>
      <div ref={frame} class="result-plot" role="img" aria-label={isLine ? 'Line chart' : 'Scatter chart'} />
      <footer>
        {points.series.map(({ label }, i) => (
          <b key={i}>
            <span class="dot" style={{ background: `var(--${COLOURS[i] ?? ''})` }} /> {oneLine(label, 60)}
          </b>
        ))}
        <p class="muted">{row === undefined ? summary(source, axes, points) : rowText(source, axes, row)}</p>
      </footer>
    </>
  );
}
