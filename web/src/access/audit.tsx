// The audit log, newest record first.
import { useState } from 'preact/hooks';
import { useRows, useSettled } from '../api/hooks';
import { dateTime, oneLine } from '../lib/format';
import { Button, Search, Segments } from '../ui/controls';
import { Dialog } from '../ui/dialog';
import { Await, Badge, Card, Facts, Page, type Tone } from '../ui/layout';
import { SqlText } from '../ui/sql_text';
import { Table, type TableColumn } from '../ui/table';
import { copyText } from '../ui/toast';

type Text = string | null;

interface AuditRecord extends Record<
  'role' | 'address' | 'protocol' | 'database' | 'object' | 'statement' | 'sqlstate' | 'xid' | 'prev',
  Text
> {
  seq: number;
  time: string;
  class: string;
}

const PAGE_RECORDS = 100;
// The view reads the whole log, and the function only its end.
const records = (isFiltered: boolean) => `
  select seq, time, class, role, address, protocol, database, object, statement, sqlstate, xid::text, prev
  from ${isFiltered ? 'rustdb_audit' : `rustdb_audit_tail(${PAGE_RECORDS + 1}, $2::bigint)`}
  where ($1 = '' or class = $1) and ($2::bigint is null or seq < $2)
    and lower(concat_ws(' ', to_char(time at time zone 'UTC' + $4::int * interval '1 minute', 'YYYY-MM-DD HH24:MI:SS'),
                        class, role, protocol, address, database, object, statement, sqlstate))
        like all (array(select lower(json_array_elements_text($3::json))))
  order by seq desc limit ${PAGE_RECORDS + 1}`;

/** A record must contain each word of the search. */
const patternsOf = (filter: string) =>
  (filter.match(/\S+/g) ?? []).map((word) => `%${word.replace(/[\\%_]/g, '\\$&')}%`);

/** Times are searched as they are shown: in the browser's zone, with its offset on the day that the search names. */
function offsetMinutes(filter: string): number {
  const day = new Date(`${/\d{4}-\d\d-\d\d/.exec(filter)?.[0] ?? ''}T12:00`);
  return -(Number.isNaN(day.getTime()) ? new Date() : day).getTimezoneOffset();
}

const TONES: Record<string, Tone> = {
  login: 'plain',
  denied: 'bad',
  role: 'warn',
  ddl: 'info',
  admin: 'accent',
  write: 'good',
  read: 'plain',
};
const CLASSES = [['', 'all'] as const, ...Object.keys(TONES).map((name) => [name, name] as const)];

const hasFailed = ({ sqlstate }: AuditRecord) => sqlstate !== null && sqlstate !== '00000';

function Head() {
  const head = useRows<{ head: string }>('select rustdb_audit_head()::text as head').rows?.[0]?.head;
  if (head === undefined) return null;
  return (
    <Button
      icon="copy"
      title={`${head}\nKept elsewhere, it lets "rustdb audit verify --head" prove the log up to here.`}
      onClick={() => copyText(head)}
    >
      Copy the head
    </Button>
  );
}

function Details({ record, onClose }: { record: AuditRecord; onClose: () => void }) {
  const { statement, ...fields } = record;
  return (
    <Dialog wide title={`Record ${record.seq}`} onClose={onClose}>
      <div class="dialog-body">
        {statement && <SqlText block text={statement} />}
        <Facts facts={Object.entries(fields).map(([name, value]) => [name, value ?? '–'])} />
      </div>
    </Dialog>
  );
}

export function AuditPage() {
  const [view, setView] = useState<{ kind: string; filter: string; before: string[] }>({
    kind: '',
    filter: '',
    before: [],
  });
  const [opened, setOpened] = useState<AuditRecord>();
  const filter = useSettled(view.filter);
  const data = useRows<AuditRecord>(records(view.kind !== '' || filter !== ''), [
    view.kind,
    view.before.at(-1) ?? null,
    JSON.stringify(patternsOf(filter)),
    String(offsetMinutes(filter)),
  ]);
  const oldest = data.rows && data.rows.length > PAGE_RECORDS ? data.rows[PAGE_RECORDS - 1] : undefined;
  const columns: TableColumn<AuditRecord>[] = [
    {
      title: 'Time',
      show: (r) => (
        <button type="button" class="link" onClick={() => setOpened(r)}>
          {dateTime(r.time)}
        </button>
      ),
    },
    { title: 'Class', show: (r) => <Badge tone={TONES[r.class]}>{r.class}</Badge> },
    { title: 'Role', show: (r) => oneLine(r.role ?? '', 40) },
    { title: 'From', show: (r) => <span class="muted">{[r.protocol, r.address].filter(Boolean).join(' · ')}</span> },
    { title: 'Object', show: (r) => oneLine(r.object ?? '', 24) },
    { title: 'Statement', kind: 'wide', show: (r) => <SqlText text={r.statement ?? ''} /> },
    {
      title: 'Outcome',
      show: (r) => (hasFailed(r) ? <Badge tone="bad">{r.sqlstate}</Badge> : <span class="muted">ok</span>),
    },
  ];
  return (
    <Page
      title="Audit log"
      note="Each record holds the hash of the one before it."
      actions={
        <>
          <Search
            label="Search records"
            value={view.filter}
            onChange={(text) => setView({ ...view, filter: text, before: [] })}
          />
          <Head key={data.rows?.[0]?.seq} />
          <Button icon="refresh" title="Reload" onClick={data.reload} />
        </>
      }
    >
      <Card
        title="Records"
        actions={
          <Segments
            label="Class"
            options={CLASSES}
            value={view.kind}
            onChange={(kind) => setView({ ...view, kind, before: [] })}
          />
        }
      >
        <Await data={data}>
          {(rows) => (
            <Table rows={rows.slice(0, PAGE_RECORDS)} columns={columns} rowKey={({ seq }) => seq} empty="No records." />
          )}
        </Await>
      </Card>
      {(oldest !== undefined || view.before.length > 0) && (
        <div class="actions">
          <Button
            disabled={view.before.length === 0}
            onClick={() => setView({ ...view, before: view.before.slice(0, -1) })}
          >
            Newer
          </Button>
          <Button
            disabled={!oldest}
            onClick={() => setView({ ...view, before: [...view.before, String(oldest?.seq)] })}
          >
            Older
          </Button>
        </div>
      )}
      {opened && <Details record={opened} onClose={() => setOpened(undefined)} />}
    </Page>
  );
}
