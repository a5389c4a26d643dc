// The first rows of a result as a bar chart.
import { oneLine } from '../lib/format';
import type { Source } from './grid';

const BARS_MAX = 200;

/** `label` and `value` are indexes of columns. */
export function Bars({ rowCount, cells, label, value }: Source & { label: number; value: number }) {
  const bars = Array.from({ length: Math.min(rowCount, BARS_MAX) }, (_, i) => {
    const row = cells(i);
    const text = row[value] ?? 'NULL';
    return { name: row[label] ?? 'NULL', text, length: Number.isFinite(Number(text)) ? Number(text) : 0 };
  });
  const low = Math.min(0, ...bars.map(({ length }) => length));
  const span = Math.max(0, ...bars.map(({ length }) => length)) - low || 1;
  const share = (n: number) => `${(100 * n) / span}%`;

  return (
    <div class="bars">
      <div role="list">
        {bars.map(({ name, text, length }, i) => (
          <div key={i} role="listitem">
            <span>{oneLine(name, 80)}</span>
            <span>
              <i style={{ marginLeft: share(Math.min(0, length) - low), width: share(Math.abs(length)) }} />
            </span>
            <code>{oneLine(text, 24)}</code>
          </div>
        ))}
      </div>
      {rowCount > BARS_MAX && <p class="table-note">The first {BARS_MAX} rows.</p>}
    </div>
  );
}
