// Who is connected, what they run, and who waits for whom.
import { useState } from 'preact/hooks';
import { OWN_MARK } from '../api/client';
import { useRows } from '../api/hooks';
import type { Task } from '../api/task';
import { duration, oneLine, plural, px } from '../lib/format';
import { Button, Check, matches, Search } from '../ui/controls';
import { FormDialog } from '../ui/dialog';
import { Await, Badge, Card, Page, type Tone } from '../ui/layout';
import { SqlText } from '../ui/sql_text';
import { Table, type TableColumn } from '../ui/table';
import { toast } from '../ui/toast';

interface Session {
  pid: number;
  role: string | null;
  database: string | null;
  application: string | null;
  address: string | null;
  state: string | null;
  query: string | null;
  stateMs: number | null;
  /** When the session and its statement began, as exact texts. They tell these from later ones with the same pid. */
  sessionStart: string | null;
  statementStart: string | null;
  blockers: number[];
  /** The lock that it waits for. */
  lock: string | null;
}

// The name of a relation is known only within its database.
const SESSIONS = `
  select a.pid, a.usename as role, a.datname as database, a.application_name as application,
         host(a.client_addr) as address, a.state, a.query,
         extract(epoch from a.backend_start)::text as "sessionStart",
         extract(epoch from a.query_start)::text as "statementStart",
         greatest(0, extract(epoch from clock_timestamp() - a.state_change) * 1000) as "stateMs",
         case when w.pid is null then '{}' else pg_blocking_pids(a.pid) end as blockers,
         case when w.locktype = 'transactionid' then 'a row'
              when w.relation is not null and a.datname = current_database()
                then w.mode || ' on ' || w.relation::regclass::text
              else w.mode || ' on ' || w.locktype end as lock
  from pg_stat_activity a left join pg_locks w on w.pid = a.pid and not w.granted
  where a.pid <> pg_backend_pid() and a.datname is not null
  order by a.state = 'idle', a.pid`;

const SIGNALS = {
  cancel: {
    title: 'Cancel the statement',
    verb: 'Cancel statement',
    effect: 'The statement fails, and the session stays connected.',
    ended: 'This statement has ended already. Nothing was canceled.',
  },
  terminate: {
    title: 'Terminate the session',
    verb: 'Terminate',
    effect: 'Its transaction is rolled back, and its connection is closed.',
    ended: 'This session has ended already.',
  },
};

interface Signal {
  kind: keyof typeof SIGNALS;
  session: Session;
}

/** Signals only the session that the dialog shows and, given $3, only during the statement that it shows. */
const signalQuery = (kind: Signal['kind']) => `
  select pg_${kind}_backend(pid) from pg_stat_activity
  where pid = $1 and extract(epoch from backend_start)::text is not distinct from $2
    and ($3::text is null or state = 'active' and extract(epoch from query_start)::text = $3 and query = $4)`;

function SignalDialog({ kind, session, onDone, onClose }: Signal & { onDone: () => void; onClose: () => void }) {
  const { title, verb, effect, ended } = SIGNALS[kind];
  const action = async (task: Task) => {
    const statement = kind === 'cancel' ? (session.statementStart ?? '') : null;
    const { rows } = await task.execute(signalQuery(kind), [
      String(session.pid),
      session.sessionStart,
      statement,
      session.query,
    ]);
    onDone();
    if (rows[0]?.[0] !== true) throw new Error(ended);
    toast(`Session ${session.pid} was told to stop`);
  };
  return (
    <FormDialog isDangerous title={`${title}?`} verb={verb} action={action} onClose={onClose}>
      <p>
        Session {session.pid} of {session.role}. {effect}
      </p>
      {session.query && <SqlText block text={session.query} />}
    </FormDialog>
  );
}

function State({ state, lock }: Session) {
  const tone: Tone = state === 'active' ? 'good' : state?.startsWith('idle in') ? 'warn' : 'plain';
  return lock === null ? <Badge tone={tone}>{state ?? 'hidden'}</Badge> : <Badge tone="bad">waiting</Badge>;
}

type Link = Session & { depth: number };

/** Each session that blocks others, followed by those that wait for it. A session appears once, also in a deadlock. */
function waitChains(sessions: Session[]): Link[] {
  const waiters = new Map<number, Session[]>();
  for (const session of sessions) {
    for (const pid of session.blockers)
      waiters
        .set(pid, waiters.get(pid) ?? [])
        .get(pid)
        ?.push(session);
  }
  const links = new Map<number, Link>();
  const visit = (session: Session, depth: number) => {
    if (links.has(session.pid)) return;
    links.set(session.pid, { ...session, depth });
    for (const waiter of waiters.get(session.pid) ?? []) visit(waiter, depth + 1);
  };
  for (const session of sessions) if (session.lock === null && waiters.has(session.pid)) visit(session, 0);
  for (const session of sessions) if (session.lock !== null) visit(session, 0);
  return [...links.values()];
}

function Wait({ pid, depth, lock, blockers }: Link) {
  return (
    <span class="wait" style={{ paddingLeft: px(18 * Math.min(depth, 6)) }}>
      {depth > 0 && <i />}
      <b>{pid}</b>
      <span class="muted">
        {lock === null ? 'blocks others' : `waits for ${oneLine(lock)}, behind ${blockers.slice(0, 5).join(', ')}`}
      </span>
    </span>
  );
}

export function SessionsPage() {
  const [filter, setFilter] = useState('');
  const [withIdle, setWithIdle] = useState(true);
  const [signal, setSignal] = useState<Signal>();
  const data = useRows<Session>(SESSIONS, [], 2000);
  const all = data.rows ?? [];
  const chains = waitChains(all);
  const isOwn = (s: Session) => s.query?.includes(OWN_MARK) && (s.state === 'idle' || (s.stateMs ?? 0) < 2000);
  const listed = all.filter(
    (s) =>
      !isOwn(s) &&
      (withIdle || s.state !== 'idle') &&
      matches(filter, s.role, s.database, s.application, s.address, s.query),
  );

  const role: TableColumn<Session> = { title: 'Role', value: (s) => s.role };
  const activity: TableColumn<Session>[] = [
    { title: 'State', value: (s) => s.state, show: (s) => <State {...s} /> },
    {
      title: 'For',
      kind: 'number',
      value: (s) => s.stateMs,
      show: (s) => (s.state === null ? '–' : duration(s.stateMs ?? 0)),
    },
    { title: 'Statement', kind: 'wide', show: (s) => <SqlText text={s.query ?? ''} /> },
    {
      title: '',
      kind: 'actions',
      show: (session) => (
        <>
          <Button
            kind="quiet"
            disabled={session.state !== 'active'}
            onClick={() => setSignal({ kind: 'cancel', session })}
          >
            Cancel
          </Button>
          <Button kind="quiet" onClick={() => setSignal({ kind: 'terminate', session })}>
            Terminate
          </Button>
        </>
      ),
    },
  ];

  return (
    <Page
      title="Sessions"
      note="Updated every two seconds."
      actions={<Search label="Search sessions" value={filter} onChange={setFilter} />}
    >
      <Card
        title="Lock waits"
        note={chains.length > 0 && plural(all.filter(({ lock }) => lock !== null).length, 'waiting session')}
      >
        <Table<Link>
          rows={chains}
          rowKey={({ pid }) => pid}
          empty="No session waits for a lock."
          columns={[{ title: 'Session', show: (link) => <Wait {...link} /> }, role, ...activity]}
        />
      </Card>
      <Card
        title="All sessions"
        note={listed.length}
        actions={<Check label="With idle ones" value={withIdle} onChange={setWithIdle} />}
      >
        <Await data={data}>
          {() => (
            <Table
              rows={listed}
              rowKey={({ pid }) => pid}
              empty="No other sessions."
              columns={[
                { title: 'Session', value: (s) => s.pid },
                role,
                { title: 'Database', value: (s) => s.database },
                { title: 'Client', value: (s) => [s.application, s.address].filter(Boolean).join(' · ') },
                ...activity,
              ]}
            />
          )}
        </Await>
      </Card>
      {signal && <SignalDialog {...signal} onDone={data.reload} onClose={() => setSignal(undefined)} />}
    </Page>
  );
}
