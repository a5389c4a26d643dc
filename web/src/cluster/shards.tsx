// The groups of a cluster, their databases, and the shards of this database. Shown once there are several groups or shards.
import { useState } from 'preact/hooks';
import { useRows } from '../api/hooks';
import { Button } from '../ui/controls';
import { FormDialog } from '../ui/dialog';
import { Await, Badge, Card } from '../ui/layout';
import { Table } from '../ui/table';
import { Databases } from './databases';

interface Group {
  id: number;
  leader: number | null;
  replicas: string;
  shards: number;
  arriving: number;
  leaving: number;
}

const GROUPS = `
  select r.group_id as id, r.leader, r.replicas,
         count(distinct s.shard) filter (where s.group_id = r.group_id) as shards,
         count(distinct s.shard) filter (where s.target_group = r.group_id) as arriving,
         count(distinct s.shard) filter (where s.group_id = r.group_id and s.target_group is not null) as leaving
  from (select group_id, min(node) filter (where role = 'leader') as leader,
               string_agg(node::text, ', ' order by node) as replicas
        from rustdb_replicas group by group_id) r
  left join rustdb_shards s on r.group_id in (s.group_id, s.target_group)
  group by 1, 2, 3 order by 1`;

interface Spread {
  name: string;
  key: string | null;
  shards: number;
  groups: string;
}

const TABLES = `
  select name, key, sum(n)::int as shards,
         string_agg(case when key is null then group_id::text else n || ' in ' || group_id end, ', ' order by group_id) as groups
  from (select table_name::text as name, distributed_by as key, group_id, count(shard) as n from rustdb_shards group by 1, 2, 3) s
  group by name, key order by name`;

interface Work {
  id: number;
  address: string | null;
  local: number;
  remote: number;
  spanning: number;
  advice: string | null;
}

const WORK = `
  select group_id as id, address, local_commits as local, remote_commits as remote, spanning_commits as spanning, advice
  from rustdb_locality order by 1`;

function Advice({ work: { advice } }: { work: Work }) {
  if (advice === null) return <>–</>;
  return (
    <div class="wrapped">
      <Badge tone="warn">crosses groups</Badge> {advice}
    </div>
  );
}

function Locality() {
  const work = useRows<Work>(WORK, [], 5000);
  if (work.problem?.code === '42P01') return null; // the view comes when all nodes are upgraded
  return (
    <Card title="Locality" note="transactions of each group's clients in the last five minutes">
      <Await data={work}>
        {(rows) => (
          <Table
            rows={rows}
            rowKey={({ id }) => id}
            empty="No groups."
            columns={[
              { title: 'Group', value: (w) => w.id, show: (w) => <b>{w.id}</b> },
              { title: 'Address', value: (w) => w.address },
              { title: 'Local', kind: 'number', value: (w) => w.local },
              { title: 'In another group', kind: 'number', value: (w) => w.remote },
              { title: 'In several', kind: 'number', value: (w) => w.spanning },
              { title: 'Advice', kind: 'wide', show: (w) => <Advice work={w} /> },
            ]}
          />
        )}
      </Await>
    </Card>
  );
}

function Moving({ group: { arriving, leaving } }: { group: Group }) {
  if (arriving > 0) return <Badge tone="info">{`${arriving} arriving`}</Badge>;
  return leaving > 0 ? <Badge tone="info">{`${leaving} leaving`}</Badge> : <>–</>;
}

function Groups({ groups }: { groups: Group[] }) {
  const [asks, setAsks] = useState(false);
  return (
    <Card title="Groups" note={groups.length} actions={<Button onClick={() => setAsks(true)}>Rebalance</Button>}>
      <Table
        rows={groups}
        rowKey={({ id }) => id}
        empty="No groups."
        columns={[
          { title: 'Group', value: (g) => g.id, show: (g) => <b>{g.id}</b> },
          {
            title: 'Leader',
            value: (g) => g.leader,
            show: (g) => (g.leader === null ? <Badge tone="bad">none</Badge> : `node ${g.leader}`),
          },
          { title: 'Replicas on nodes', kind: 'wide', value: (g) => g.replicas },
          { title: 'Shards', kind: 'number', value: (g) => g.shards },
          { title: 'Moving', show: (g) => <Moving group={g} /> },
        ]}
      />
      {asks && (
        <FormDialog
          title="Spread the work evenly?"
          verb="Rebalance"
          action={(task) => task.execute('select rustdb_rebalance()')}
          onClose={() => setAsks(false)}
        >
          <p>
            This moves the shards of all databases, and with <code>cluster_spread_databases</code> whole databases. What
            was moved by hand may move again.
          </p>
        </FormDialog>
      )}
    </Card>
  );
}

function Tables({ tables }: { tables: Spread[] }) {
  return (
    <Card title="Shards" note={`${tables.length} tables of this database`}>
      <Table
        rows={tables}
        rowKey={({ name }) => name}
        empty="No distributed tables in this database."
        columns={[
          { title: 'Table', value: (t) => t.name, show: (t) => <b>{t.name}</b> },
          { title: 'Key', value: (t) => t.key, show: (t) => t.key ?? <Badge>reference</Badge> },
          { title: 'Shards', kind: 'number', value: (t) => t.shards },
          { title: 'Groups', kind: 'wide', show: (t) => <div class="wrapped">{t.groups}</div> },
        ]}
      />
    </Card>
  );
}

export function Shards() {
  const groups = useRows<Group>(GROUPS, [], 1000);
  const tables = useRows<Spread>(TABLES, [], 1000);
  const hasShards = (groups.rows?.length ?? 0) > 1 || Boolean(tables.rows?.length);
  if (!hasShards && !groups.problem && !tables.problem) return null;
  return (
    <>
      <Await data={groups}>{(rows) => <Groups groups={rows} />}</Await>
      <Databases />
      <Locality />
      <Await data={tables}>{(rows) => <Tables tables={rows} />}</Await>
    </>
  );
}
