// The nodes of the cluster with their roles, lag and load, its shards, and its jobs.
import { useState } from 'preact/hooks';
import { useRows } from '../api/hooks';
import { bytes, count, dateTime, duration, oneLine, percent } from '../lib/format';
import { Button } from '../ui/controls';
import { Await, Badge, Card, Empty, Meter, Page, type Tone } from '../ui/layout';
import { Table } from '../ui/table';
import { AddNode, Invitation, type Invited, type Order, OrderDialog } from './dialogs';
import { NodeSettings } from './settings';
import { Shards } from './shards';

interface Node {
  id: number;
  address: string | null;
  status: string;
  /** Null until it has joined. */
  role: string | null;
  term: number | null;
  mayLead: boolean;
  behind: number | null;
  cpu: number | null;
  memory: number | null;
  connections: number | null;
  diskFree: number | null;
}

const NODES = `
  select n.id, n.address, n.status, r.role, r.term,
         'lead' = any (n.capabilities) as "mayLead", max(r.replayed_lsn) over () - r.replayed_lsn as behind,
         n.cpu, n.memory, n.connections, n.disk_free as "diskFree"
  from rustdb_nodes n left join rustdb_replicas r on r.node = n.id and r.group_id = 1 order by n.id`;

const TONES: Record<string, Tone> = {
  up: 'good',
  joining: 'info',
  draining: 'warn',
  down: 'bad',
  done: 'good',
  running: 'info',
  failed: 'bad',
};

const shown = (value: number | null, format: (n: number) => string) => (value === null ? '–' : format(value));

/** How many more voters may fail. */
function Tolerance({ nodes }: { nodes: Node[] }) {
  const voters = nodes.filter(({ role }) => role === 'leader' || role === 'follower');
  const spare = voters.filter(({ status }) => status !== 'down').length - Math.floor(voters.length / 2) - 1;
  if (spare < 1) return <Badge tone="warn">every voter that is up is needed</Badge>;
  return <Badge tone="good">{`survives the loss of ${spare} of ${voters.length} voters`}</Badge>;
}

function Actions({ node, onOrder }: { node: Node; onOrder: (order: Order) => void }) {
  const order = (kind: Order['kind']) => () => onOrder({ kind, node: node.id });
  return (
    <>
      {node.role === 'follower' && node.mayLead && (
        <Button icon="up" kind="quiet" title="Make leader" onClick={order('switchover')} />
      )}
      {node.status === 'up' && <Button icon="leave" kind="quiet" title="Drain node" onClick={order('drain')} />}
      {node.status === 'draining' && <Button icon="play" kind="quiet" title="Resume node" onClick={order('resume')} />}
      <Button icon="trash" kind="quiet" title="Remove node" onClick={order('remove')} />
    </>
  );
}

function Nodes({ nodes, onOrder }: { nodes: Node[]; onOrder: (order: Order) => void }) {
  return (
    <Card title="Nodes" note={<Tolerance nodes={nodes} />}>
      <Table
        rows={nodes}
        rowKey={({ id }) => id}
        empty="No nodes."
        columns={[
          { title: 'Node', value: (n) => n.id, show: (n) => <b>{n.id}</b> },
          { title: 'Address', kind: 'wide', show: (n) => <code>{n.address}</code> },
          { title: 'Status', value: (n) => n.status, show: (n) => <Badge tone={TONES[n.status]}>{n.status}</Badge> },
          {
            title: 'Role',
            value: (n) => n.role,
            show: (n) => (n.role === 'leader' ? <Badge tone="accent">leader</Badge> : (n.role ?? '–')),
          },
          { title: 'Term', kind: 'number', value: (n) => n.term },
          { title: 'Lag', kind: 'number', value: (n) => n.behind, show: (n) => shown(n.behind, bytes) },
          { title: 'CPU', kind: 'number', value: (n) => n.cpu, show: (n) => shown(n.cpu, percent) },
          { title: 'Memory', kind: 'number', value: (n) => n.memory, show: (n) => shown(n.memory, bytes) },
          { title: 'Sessions', kind: 'number', value: (n) => n.connections, show: (n) => shown(n.connections, count) },
          { title: 'Free disk', kind: 'number', value: (n) => n.diskFree, show: (n) => shown(n.diskFree, bytes) },
          { title: '', kind: 'actions', show: (n) => <Actions node={n} onOrder={onOrder} /> },
        ]}
      />
    </Card>
  );
}

interface Job {
  id: number;
  kind: string;
  node: number | null;
  state: string;
  detail: string | null;
  shardsDone: number | null;
  shardsTotal: number | null;
  rowsCopied: number | null;
  startedAt: string;
  tookMs: number;
}

const JOBS = `
  select id, kind, node, state, detail, started_at as "startedAt",
         shards_done as "shardsDone", shards_total as "shardsTotal", rows_copied as "rowsCopied",
         greatest(0, extract(epoch from coalesce(ended_at, clock_timestamp()) - started_at) * 1000) as "tookMs"
  from rustdb_cluster_jobs order by id desc`;

function Progress({ job: { shardsDone, shardsTotal, rowsCopied } }: { job: Job }) {
  if (shardsDone === null || !shardsTotal) return <>{rowsCopied ? `${count(rowsCopied)} rows` : '–'}</>;
  return (
    <>
      <Meter share={shardsDone / shardsTotal} />{' '}
      {`${shardsDone} of ${shardsTotal} shards, ${count(rowsCopied ?? 0)} rows`}
    </>
  );
}

function Jobs() {
  const data = useRows<Job>(JOBS, [], 1000);
  return (
    <Card title="Jobs" note={data.rows?.length}>
      <Await data={data}>
        {(rows) => (
          <Table
            rows={rows}
            rowKey={({ id }) => id}
            empty="No jobs that you may see."
            columns={[
              { title: 'Started', value: (j) => j.startedAt, show: (j) => dateTime(j.startedAt) },
              { title: 'Job', value: (j) => j.kind, show: (j) => <b>{j.kind}</b> },
              { title: 'Node', kind: 'number', value: (j) => j.node },
              { title: 'State', value: (j) => j.state, show: (j) => <Badge tone={TONES[j.state]}>{j.state}</Badge> },
              { title: 'Progress', value: (j) => j.shardsDone, show: (j) => <Progress job={j} /> },
              { title: 'Detail', kind: 'wide', show: (j) => <div class="wrapped">{oneLine(j.detail ?? '')}</div> },
              { title: 'Time', kind: 'number', value: (j) => j.tookMs, show: (j) => duration(j.tookMs) },
            ]}
          />
        )}
      </Await>
    </Card>
  );
}

function SingleServer() {
  return (
    <Empty
      icon="nodes"
      title="This is a single server"
      note={
        <>
          Restart it with <code>--cluster HOST:PORT</code> to make it the first node of a cluster. It keeps its data.
        </>
      }
    />
  );
}

export function ClusterPage() {
  const data = useRows<Node>(NODES, [], 1000);
  const [opened, setOpened] = useState<Order | 'add'>();
  const [invited, setInvited] = useState<Invited>();
  const close = () => {
    setOpened(undefined);
    data.reload();
  };
  return (
    <Page
      title="Cluster"
      note="The nodes, the databases and shards that they hold, and the jobs that change them."
      actions={
        Boolean(data.rows?.length) && (
          <Button icon="plus" kind="primary" onClick={() => setOpened('add')}>
            Add a node
          </Button>
        )
      }
    >
      <Await data={data}>
        {(nodes) =>
          nodes.length === 0 ? (
            <SingleServer />
          ) : (
            <>
              <Nodes nodes={nodes} onOrder={setOpened} />
              <NodeSettings />
              <Shards />
              <Jobs />
            </>
          )
        }
      </Await>
      {opened === 'add' && <AddNode onInvited={setInvited} onClose={close} />}
      {invited && <Invitation {...invited} onClose={() => setInvited(undefined)} />}
      {typeof opened === 'object' && <OrderDialog order={opened} onClose={close} />}
    </Page>
  );
}
