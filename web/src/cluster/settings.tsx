// The settings and host rules in which the nodes differ, or that wait for a restart.
import { useRows } from '../api/hooks';
import { Await, Badge, Card } from '../ui/layout';
import { Table } from '../ui/table';

interface NodeSetting {
  name: string;
  node: number;
  setting: string;
  source: string;
  pendingRestart: boolean;
}

const SETTINGS = `
  select name, node, setting, source, pending_restart as "pendingRestart"
  from rustdb_node_settings where differs or pending_restart order by name, node`;

function Differences() {
  const data = useRows<NodeSetting>(SETTINGS, [], 2000);
  if (!data.rows?.length && !data.problem) return null;
  return (
    <Card title="Settings that differ" note="A failover or a restart changes these.">
      <Await data={data}>
        {(rows) => (
          <Table
            rows={rows}
            rowKey={({ name, node }) => `${name} ${node}`}
            empty="The nodes agree."
            columns={[
              { title: 'Setting', value: (s) => s.name, show: (s) => <b>{s.name}</b> },
              { title: 'Node', kind: 'number', value: (s) => s.node },
              { title: 'Value', kind: 'wide', show: (s) => <code>{s.setting}</code> },
              { title: 'Source', value: (s) => s.source },
              { title: 'Restart', show: (s) => (s.pendingRestart ? <Badge tone="warn">needed</Badge> : '–') },
            ]}
          />
        )}
      </Await>
    </Card>
  );
}

/** A cluster lacks the view until its upgrade is finished. */
export function NodeSettings() {
  const view = useRows(
    `select 1 as found where to_regclass('pg_catalog.rustdb_node_settings') is not null`,
    [],
    10_000,
  );
  return view.rows?.length ? <Differences /> : null;
}
