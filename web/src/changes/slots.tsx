// The replication slots of all databases.
import { useState } from 'preact/hooks';
import { useRows } from '../api/hooks';
import { bytes, oneLine } from '../lib/format';
import { Button } from '../ui/controls';
import { FormDialog } from '../ui/dialog';
import { Await, Badge, Card } from '../ui/layout';
import { Table } from '../ui/table';

interface Slot {
  name: string;
  database: string | null;
  plugin: string | null;
  pid: number | null;
  isLost: boolean | null;
  confirmed: string | null;
  behind: number | null;
}

const SLOTS = `
  select slot_name as name, database, plugin, active_pid as pid, wal_status = 'lost' as "isLost",
         confirmed_flush_lsn::text as confirmed, greatest(0, pg_current_wal_lsn() - confirmed_flush_lsn) as behind
  from pg_replication_slots order by 1`;

function State({ isLost, pid }: Slot) {
  if (isLost) return <Badge tone="bad">lost</Badge>;
  return pid === null ? <Badge>idle</Badge> : <Badge tone="good">in use by session {pid}</Badge>;
}

export function Slots() {
  const data = useRows<Slot>(SLOTS, [], 2000);
  const [dropped, setDropped] = useState<Slot>();
  return (
    <Card title="Replication slots" note={data.rows?.length}>
      <Await data={data}>
        {(rows) => (
          <Table
            rows={rows}
            rowKey={({ name }) => name}
            empty="None. A subscriber creates its own."
            columns={[
              { title: 'Slot', value: (s) => s.name, show: (s) => <b>{s.name}</b> },
              { title: 'Database', value: (s) => s.database, show: (s) => oneLine(s.database ?? '') },
              { title: 'Plugin', value: (s) => s.plugin },
              { title: 'State', kind: 'wide', show: (s) => <State {...s} /> },
              { title: 'Log since', kind: 'number', value: (s) => s.behind, show: (s) => bytes(s.behind ?? 0) },
              { title: 'Confirmed', show: (s) => <code>{s.confirmed}</code> },
              {
                title: '',
                kind: 'actions',
                show: (s) => <Button icon="trash" kind="quiet" title="Drop slot" onClick={() => setDropped(s)} />,
              },
            ]}
          />
        )}
      </Await>
      {dropped && (
        <FormDialog
          isDangerous
          title="Drop this slot?"
          verb="Drop"
          action={(task) => task.execute('select pg_drop_replication_slot($1)', [dropped.name]).then(data.reload)}
          onClose={() => setDropped(undefined)}
        >
          <p>The consumer of {dropped.name} loses its place, and must copy its tables again.</p>
        </FormDialog>
      )}
    </Card>
  );
}
