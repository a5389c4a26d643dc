// The event store, and who keeps events in it.
import { useRows } from '../api/hooks';
import { bytes, oneLine } from '../lib/format';
import { Await, Badge, Card, Meter, Page } from '../ui/layout';
import { Table } from '../ui/table';
import { Projections } from './projections';
import { Slots } from './slots';

interface Holder {
  kind: string;
  name: string;
  history: string | null;
  after: string | null;
  lost: boolean;
}

// A projection holds its events under the OIDs of its database and its view.
const HOLDERS = `
  select h.kind, coalesce(c.oid::regclass::text, h.name) as name, h.history::text, h.kept_after::text as after, h.lost
  from rustdb_event_holders h join pg_database d on d.datname = current_database()
  left join pg_class c on h.kind = 'projection' and h.name = d.oid || '.' || c.oid order by h.kept_after, 2`;

function EventStore() {
  const size = useRows<{ used: number; max: number }>(
    'select bytes as used, max_bytes as max from rustdb_event_store',
    [],
    5000,
  ).rows?.[0];
  const holders = useRows<Holder>(HOLDERS, [], 5000);
  return (
    <Card
      title="Event store"
      note={size && `${bytes(size.used)} of at most ${bytes(size.max)}`}
      actions={size && <Meter share={size.used / size.max} tone={size.used > size.max / 2 ? 'warn' : 'info'} />}
    >
      <Await data={holders}>
        {(rows) => (
          <Table
            rows={rows}
            rowKey={({ kind, name }) => `${kind} ${name}`}
            empty="Nothing keeps changes. Turn a table's history on under Tables."
            columns={[
              {
                title: 'Kept for',
                kind: 'wide',
                value: (h) => h.name,
                show: (h) => (
                  <>
                    <b>{oneLine(h.name)}</b> {h.lost && <Badge tone="bad">lost</Badge>}
                  </>
                ),
              },
              { title: 'Kind', value: (h) => h.kind },
              { title: 'History', show: (h) => h.history ?? '–' },
              { title: 'Changes after', show: (h) => <code>{h.after}</code> },
            ]}
          />
        )}
      </Await>
    </Card>
  );
}

export function ConsumersPage() {
  return (
    <Page title="Projections and slots" note="What follows the changes, and how far it has come.">
      <Projections />
      <Slots />
      <EventStore />
    </Page>
  );
}
