// A result as a chart: the choice of its shape and its columns.
import { oneLine } from '../lib/format';
import { useKept } from '../lib/kept';
import { Field, Segments, Select } from '../ui/controls';
import { Bars } from './bars';
import type { Source } from './grid';
import { Plot } from './plot';
import { groupingColumn } from './points';
import { kindOf } from './values';

const SHAPES = [
  ['bar', 'Bar'],
  ['line', 'Line'],
  ['scatter', 'Scatter'],
] as const;

export const hasNumbers = ({ columns }: Source): boolean => columns.some(({ type }) => kindOf(type) === 'number');

export function ResultChart(source: Source) {
  const kinds = source.columns.map(({ type }) => kindOf(type));
  const all = source.columns.map(({ name }, i) => [String(i), oneLine(name)] as const);
  const numeric = all.filter((_, i) => kinds[i] === 'number');
  const [shape, setShape] = useKept<(typeof SHAPES)[number][0]>('shape', () =>
    kinds.includes('time') ? 'line' : 'bar',
  );
  const [chosenX, setX] = useKept<string | undefined>('x', () => undefined);
  const [y, setY] = useKept('y', () => numeric.at(-1)?.[0] ?? '0');

  const label = all[kinds.indexOf('time')] ?? all.find((_, i) => kinds[i] !== 'number');
  const x = chosenX ?? ((shape === 'scatter' ? numeric.at(-2) : undefined) ?? label)?.[0] ?? '0';
  const [series, setSeries] = useKept('series', () => String(groupingColumn(source, Number(x), Number(y)) ?? 'one'));
  const ys = series === 'numbers' ? numeric.map(([i]) => i).filter((i) => i !== x || i === y) : [y];
  const axes = { x: Number(x), ys: ys.map(Number), group: /^\d/.test(series) ? Number(series) : undefined };
  const seriesOptions = [
    ['one', 'one'] as const,
    ['numbers', 'each numeric column'] as const,
    ...all.map(([i, name]) => [i, `by ${name}`] as const),
  ];
  const isBar = shape === 'bar';
  return (
    <div class="result-chart">
      <header>
        <Segments label="Shape" options={SHAPES} value={shape} onChange={setShape} />
        <Field label={isBar ? 'Label' : 'X'}>
          <Select options={all} value={x} onChange={setX} />
        </Field>
        {(isBar || series !== 'numbers') && (
          <Field label={isBar ? 'Value' : 'Y'}>
            <Select options={numeric} value={y} onChange={setY} />
          </Field>
        )}
        {!isBar && (
          <Field label="Series">
            <Select options={seriesOptions} value={series} onChange={setSeries} />
          </Field>
        )}
      </header>
      {isBar ? (
        <Bars {...source} label={axes.x} value={Number(y)} />
      ) : (
        <Plot source={source} axes={axes} isLine={shape === 'line'} />
      )}
    </div>
  );
}
