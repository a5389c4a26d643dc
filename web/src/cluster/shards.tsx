// The groups of a cluster, and the shards of this database's distributed tables. Shown once there are any.
import { useState } from 'preact/hooks';
import { execute } from '../api/client';
import { useRows } from '../api/hooks';
import { Button } from '../ui/controls';
import { FormDialog } from '../ui/dialog';
import { Badge, Card } from '../ui/layout';
import { Table } from '../ui/table';

interface Group {
  id: number;
  leader: number | null;
  replicas: string;
  shards: number;
  arriving: number;
  leaving: number;
}

const GROUPS = `
  with s as (select distinct shard, group_id, target_group from rustdb_shards where shard is not null)
  select r.group_id as id, min(r.node) filter (where r.role = 'leader') as leader,
         string_agg(r.node::text, ', ' order by r.node) as replicas,
         (select count(*) from s where s.group_id = r.group_id) as shards,
         (select count(*) from s where s.target_group = r.group_id) as arriving,
         (select count(s.target_group) from s where s.group_id = r.group_id) as leaving
  from rustdb_replicas r group by r.group_id order by r.group_id`;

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
          title="Spread the shards evenly?"
          verb="Rebalance"
          action={() => execute('select rustdb_rebalance()')}
          onClose={() => setAsks(false)}
        >
          <p>This concerns all databases, and also the shards that were moved by hand.</p>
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
  const groups = useRows<Group>(GROUPS, [], 1000).rows ?? [];
  const tables = useRows<Spread>(TABLES, [], 1000).rows ?? [];
  if (groups.length < 2 && tables.length === 0) return null;
  return (
    <>
      {groups.length > 0 && <Groups groups={groups} />}
      <Tables tables={tables} />
    </>
  );
}
