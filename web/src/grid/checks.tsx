// The checkboxes beside a grid's rows.
import { range } from './selection';

export type CheckedState = [ReadonlySet<number>, (rows: ReadonlySet<number>) => void];

export function CheckRow({ state: [checked, setChecked], row }: { state: CheckedState; row: number }) {
  const toggle = () => {
    const rows = new Set(checked);
    if (!rows.delete(row)) rows.add(row);
    setChecked(rows);
  };
  return <input type="checkbox" aria-label={`Check row ${row + 1}`} checked={checked.has(row)} onChange={toggle} />;
}

export function CheckAll({ state: [checked, setChecked], rowCount }: { state: CheckedState; rowCount: number }) {
  return (
    <input
      type="checkbox"
      aria-label="Check all loaded rows"
      checked={checked.size === rowCount}
      indeterminate={checked.size > 0 && checked.size < rowCount}
      onChange={() => setChecked(new Set(checked.size === rowCount ? [] : range(0, rowCount)))}
    />
  );
}
