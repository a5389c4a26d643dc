// The panel beside a grid that describes each column.
import { useEffect, useState } from 'preact/hooks';
import type { Column } from '../api/result';
import { count, oneLine, percent, plural } from '../lib/format';
import { Meter, Spinner } from '../ui/layout';
import type { Source } from './grid';
import { type Profile, profileOf, sampleRows } from './profile';

const SAMPLED_CELLS_MAX = 200_000;

function Distribution({ profile }: { profile: Profile }) {
  const { histogram, top } = profile;
  if (!histogram) {
    return (
      <div class="top-values">
        {top.map(({ value, share }) => (
          <div key={value}>
            <Meter share={share} tone="info" />
            <span>{oneLine(value, 80) || "''"}</span>
            <span class="muted">{percent(share)}</span>
          </div>
        ))}
      </div>
    );
  }
  const highest = Math.max(1, ...histogram);
  return (
    <>
      <div class="histogram" role="img" aria-label="Histogram">
        {histogram.map((n, i) => (
          <span key={i} title={plural(n, 'row')} style={{ height: `${(100 * n) / highest}%` }} />
        ))}
      </div>
      <div class="spread mono">
        <span title={profile.min}>{profile.min}</span>
        <span title={profile.max}>{profile.max}</span>
      </div>
    </>
  );
}

function ColumnProfile({ column, profile }: { column: Column; profile: Profile }) {
  return (
    <section aria-label={column.name}>
      <div class="spread">
        <b>{oneLine(column.name)}</b>
        <span class="muted">{column.type}</span>
      </div>
      <Distribution profile={profile} />
      <p class="muted" title={profile.median}>
        {count(profile.distinct)} distinct · {percent(profile.nullShare)} null
        {profile.median !== undefined && ` · median ${profile.median}`}
      </p>
    </section>
  );
}

export function Profiles({ columns, rowCount, cells }: Source) {
  const [profiles, setProfiles] = useState<Profile[]>();
  const size = Math.min(rowCount, Math.ceil(SAMPLED_CELLS_MAX / columns.length / 1000) * 1000);
  useEffect(() => {
    const rows = sampleRows(rowCount, size).map(cells);
    const valuesOf = (column: number) => rows.map((row) => row[column] ?? null);
    setProfiles(columns.map((column, i) => profileOf(column, valuesOf(i))));
  }, [columns, rowCount]);
  return (
    <aside class="side profiles" aria-label="Column profiles">
      <h3>{size < rowCount ? `A sample of ${count(size)} rows` : plural(rowCount, 'row')}</h3>
      {profiles?.map((profile, i) => columns[i] && <ColumnProfile key={i} column={columns[i]} profile={profile} />) ?? (
        <Spinner />
      )}
    </aside>
  );
}
