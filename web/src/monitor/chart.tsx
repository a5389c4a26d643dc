// A chart of values over time. Its legend shows the values under the pointer, or else the newest or the peaks.
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
import { clock, dateTime, px } from '../lib/format';
import { useStore } from '../lib/store';
import { theme } from '../shell/theme';
import { Card, useSize } from '../ui/layout';
import type { Band, Period } from './samples';

export interface Line {
  label: string;
  /** The name of a colour in style/base.css. */
  colour: 'accent' | 'info' | 'good' | 'bad' | 'violet';
  values: (number | null)[];
}

interface Props {
  title: string;
  /** Milliseconds since 1970. */
  times: number[];
  lines: Line[];
  spanMs: number;
  format: (value: number) => string;
  /** The axis reaches at least so far. */
  topMin: number;
  isBytes?: boolean;
  /** For a chart of an earlier time, whose `times` are pairs: the start and the end of each step. */
  past?: { bands: Band[]; onZoom: (period: Period) => void };
}

const HEIGHT_PX = 150;
const POWERS_OF_TWO = Array.from({ length: 50 }, (_, i) => 2 ** i);

const BAND_COLOURS = { idle: 'info', unrecorded: 'faint' };
const DAY = new Intl.DateTimeFormat('en-US', { month: 'short', day: 'numeric' });

function tickText(time: number, stepMs: number): string {
  if (clock(time) === '00:00:00') return DAY.format(time);
  return stepMs < 60_000 ? clock(time) : clock(time).slice(0, 5);
}

const peakOf = (values: Line['values']) =>
  values.reduce((peak, value) => (value !== null && (peak === null || value > peak) ? value : peak), null);

function optionsOf(latest: { current: Props }, onCursor: (index: number | undefined) => void): uPlot.Options {
  const { lines, format, topMin, isBytes, past } = latest.current;
  const style = getComputedStyle(document.documentElement);
  const colour = (name: string) => style.getPropertyValue(`--${name}`);
  const axis = { stroke: colour('muted'), font: `11px ${colour('sans')}`, ticks: { show: false } };
  const fade = (name: string) => (plot: uPlot) => {
    const gradient = plot.ctx.createLinearGradient(0, 0, 0, HEIGHT_PX * devicePixelRatio);
    gradient.addColorStop(0, `${colour(name)}40`);
    gradient.addColorStop(1, `${colour(name)}00`);
    return gradient;
  };
  const drawBands = (plot: uPlot) => {
    plot.ctx.save();
    for (const { from, to, kind } of latest.current.past?.bands ?? []) {
      const left = plot.valToPos(from, 'x', true);
      plot.ctx.fillStyle = `${colour(BAND_COLOURS[kind])}2e`;
      plot.ctx.fillRect(left, plot.bbox.top, plot.valToPos(to, 'x', true) - left, plot.bbox.height);
    }
    plot.ctx.restore();
  };
  const zoom = (plot: uPlot) => {
    const { left, width } = plot.select;
    plot.setSelect({ left: 0, top: 0, width: 0, height: 0 }, false);
    if (width > 0) past?.onZoom({ from: plot.posToVal(left, 'x'), to: plot.posToVal(left + width, 'x') });
  };
  // Two steps meet at each time, so the nearest point may belong to the step beside the pointer's.
  const stepAt = (plot: uPlot, _series: number, nearest: number, time: number) => {
    const start = nearest - (nearest % 2);
    const [from = time, to = time] = plot.data[0].slice(start, start + 2);
    return Math.max(0, time < from ? start - 1 : time > to ? start + 2 : nearest);
  };
  return {
    width: 0,
    height: HEIGHT_PX,
    ms: 1,
    padding: [8, 24, 0, 0],
    legend: { show: false },
    cursor: {
      y: false,
      drag: { x: past !== undefined, y: false, setScale: false, dist: 4 },
      sync: { key: 'overview', filters: { pub: (type) => type !== 'mousedown' && type !== 'mouseup' } },
      bind: { dblclick: () => null },
      points: { size: 7 },
      ...(past && { dataIdx: stepAt, points: { show: false } }),
    },
    scales: { x: { auto: false }, y: { range: (_plot, _min, max) => [0, Math.max(topMin, max * 1.08)] } },
    axes: [
      {
        ...axis,
        size: 28,
        space: 70,
        grid: { show: false },
        values: (_plot, ticks, _axis, _space, stepMs) => ticks.map((tick) => tickText(tick, stepMs)),
      },
      {
        ...axis,
        size: 64,
        space: 30,
        grid: { stroke: colour('border'), width: 1 },
        values: (_plot, ticks) => ticks.map(format),
        ...(isBytes && { incrs: POWERS_OF_TWO }),
      },
    ],
    series: [
      {},
      ...lines.map((line, i) => ({
        stroke: colour(line.colour),
        width: past ? 1.25 : 1.75,
        spanGaps: !past, // a latency has no value while no statement runs
        points: { show: false },
        ...(i === 0 && { fill: fade(line.colour) }),
      })),
    ],
    hooks: {
      setCursor: [({ cursor }) => onCursor(cursor.idx == null ? undefined : (cursor.idxs?.[1] ?? undefined))],
      drawClear: [drawBands],
      setSelect: [zoom],
    },
  };
}

export function Chart(props: Props) {
  const { title, times, lines, spanMs, format, past } = props;
  const latest = useRef(props);
  latest.current = props;
  const frame = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>(undefined);
  const { width } = useSize(frame);
  const shade = useStore(theme);
  const [pointed, setPointed] = useState<number>();

  useLayoutEffect(() => {
    const created = new uPlot(optionsOf(latest, setPointed), [[]], frame.current ?? undefined);
    plot.current = created;
    return () => created.destroy();
  }, [shade]);
  useLayoutEffect(() => {
    const max = times.at(-1) ?? Date.now();
    plot.current?.setSize({ width, height: HEIGHT_PX });
    plot.current?.setData([times, ...lines.map(({ values }) => values)], false);
    plot.current?.setScale('x', { min: max - spanMs, max });
  }, [shade, width, spanMs, times]);

  const legend = lines.map(({ label, colour, values }) => {
    const value = past && pointed === undefined ? peakOf(values) : values.at(pointed ?? -1);
    return (
      <span key={label} class="legend">
        <span class={`dot ${colour}`} />
        {label} <b>{value == null ? '–' : format(value)}</b>
      </span>
    );
  });
  return (
    <Card title={title} actions={legend}>
      <div class={`chart ${past ? 'zooms' : ''}`}>
        <div ref={frame} style={{ height: px(HEIGHT_PX) }} />
        {past && pointed !== undefined && (
          <time class="legend">from {dateTime(times[pointed - (pointed % 2)] ?? null)}</time>
        )}
      </div>
    </Card>
  );
}
