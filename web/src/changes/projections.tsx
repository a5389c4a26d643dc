// The incremental materialized views of the database.
import { useState } from 'preact/hooks';
import { useRows } from '../api/hooks';
import { duration, oneLine } from '../lib/format';
import { qualified } from '../lib/sql';
import { href } from '../shell/router';
import { Button } from '../ui/controls';
import { FormDialog } from '../ui/dialog';
import { Await, Badge, Card, type Tone } from '../ui/layout';
import { Table } from '../ui/table';

interface Projection {
  schema: string;
  name: string;
  lsn: string | null;
  lagMs: number | null;
  state: string;
  error: string | null;
}

const PROJECTIONS = `
  select n.nspname as schema, c.relname as name, p.lsn::text, extract(epoch from p.lag) * 1000 as "lagMs", p.state, p.error
  from rustdb_projections p join pg_class c on c.relkind = 'm' and c.oid::regclass::text = p.name
  join pg_namespace n on n.oid = c.relnamespace order by 1, 2`;

const TONES: Record<string, Tone> = { active: 'good', rebuilding: 'info', failed: 'bad' };

export function Projections() {
  const data = useRows<Projection>(PROJECTIONS, [], 2000);
  const [rebuilt, setRebuilt] = useState<Projection>();
  return (
    <Card title="Projections" note={data.rows?.length}>
      <Await data={data}>
        {(rows) => (
          <Table
            rows={rows}
            rowKey={(p) => qualified(p.schema, p.name)}
            empty="None. CREATE MATERIALIZED VIEW … WITH (incremental) makes one."
            columns={[
              {
                title: 'View',
                value: (p) => p.name,
                show: (p) => <a href={href('schema', p.schema, p.name)}>{oneLine(p.name)}</a>,
              },
              {
                title: 'State',
                kind: 'wide',
                value: (p) => p.state,
                show: (p) => (
                  <div class="wrapped">
                    <Badge tone={TONES[p.state]}>{p.state}</Badge> {p.error}
                  </div>
                ),
              },
              {
                title: 'Lag',
                kind: 'number',
                value: (p) => p.lagMs,
                show: (p) => (p.lagMs === null ? '–' : duration(p.lagMs)),
              },
              { title: 'Position', show: (p) => <code>{p.lsn}</code> },
              {
                title: '',
                kind: 'actions',
                show: (p) => <Button icon="refresh" kind="quiet" title="Rebuild" onClick={() => setRebuilt(p)} />,
              },
            ]}
          />
        )}
      </Await>
      {rebuilt && (
        <FormDialog
          title="Rebuild this projection?"
          verb="Rebuild"
          action={(task) =>
            task.execute(`refresh materialized view ${qualified(rebuilt.schema, rebuilt.name)}`).then(data.reload)
          }
          onClose={() => setRebuilt(undefined)}
        >
          <p>The query of {rebuilt.name} runs over all its rows again. Readers of the view wait meanwhile.</p>
        </FormDialog>
      )}
    </Card>
  );
}
