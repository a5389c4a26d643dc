// The group, size and load of each database.
import { useRows } from '../api/hooks';
import { bytes } from '../lib/format';
import { Await, Badge, Card } from '../ui/layout';
import { Table } from '../ui/table';

interface Database {
  name: string;
  group: number;
  /** These two are null while the group has no leader. */
  node: number | null;
  bytes: number | null;
  load: number | null;
  target: number | null;
  staysBecause: string | null;
}

const DATABASES = `
  select d.name, d.group_id as "group", d.node, d.bytes, d.load, d.stays_because as "staysBecause", j.group_id as target
  from rustdb_databases d
  join pg_database p on p.datname = d.name
  left join rustdb_cluster_jobs j
    on j.datid = p.oid and j.kind = 'move database' and j.state = 'running' and j.group_id <> d.group_id
  where d.name not in ('template0', 'template1') order by d.name`;

function Move({ database: { target, staysBecause } }: { database: Database }) {
  if (target !== null) return <Badge tone="info">{`moving to group ${target}`}</Badge>;
  return <div class="wrapped">{staysBecause === null ? '–' : `Cannot move: ${staysBecause}.`}</div>;
}

export function Databases() {
  const data = useRows<Database>(DATABASES, [], 5000);
  if (data.problem?.code === '42P01') return null; // The view comes when all nodes are upgraded.
  return (
    <Card title="Databases" note={data.rows?.length}>
      <Await data={data}>
        {(rows) => (
          <Table
            rows={rows}
            rowKey={({ name }) => name}
            empty="No databases."
            columns={[
              { title: 'Database', value: (d) => d.name, show: (d) => <b>{d.name}</b> },
              { title: 'Group', kind: 'number', value: (d) => d.group },
              { title: 'Node', kind: 'number', value: (d) => d.node },
              { title: 'Size', kind: 'number', value: (d) => d.bytes, show: (d) => d.bytes !== null && bytes(d.bytes) },
              { title: 'Working sessions', kind: 'number', value: (d) => d.load, show: (d) => d.load?.toFixed(2) },
              { title: 'Move', kind: 'wide', show: (d) => <Move database={d} /> },
            ]}
          />
        )}
      </Await>
    </Card>
  );
}
