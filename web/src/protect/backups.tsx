// Running and past backups, and the archive of the log.
import { useState } from 'preact/hooks';
import { execute, login } from '../api/client';
import { useAction, useRows } from '../api/hooks';
import { bytes, count, dateTime, duration, oneLine, shellWord } from '../lib/format';
import { Button } from '../ui/controls';
import { Dialog } from '../ui/dialog';
import { Await, Badge, Card, Facts, Failure, Meter, Page, type Tone } from '../ui/layout';
import { Table } from '../ui/table';
import { copyText } from '../ui/toast';
import { Restorable } from './restorable';
import { BackupSchedule } from './schedule';

interface Backup {
  id: number;
  state: string;
  label: string | null;
  role: string;
  client: string | null;
  startedAt: string;
  tookMs: number;
  ageMs: number | null;
  sent: number;
  total: number | null;
  error: string | null;
}

const BACKUPS = `
  select id, state, label, role, client, started_at as "startedAt", sent_bytes as sent, total_bytes as total, error,
         greatest(0, extract(epoch from coalesce(ended_at, clock_timestamp()) - started_at) * 1000) as "tookMs",
         extract(epoch from clock_timestamp() - ended_at) * 1000 as "ageMs"
  from rustdb_backups order by id desc`;

const TONES: Record<string, Tone> = { done: 'good', running: 'info', failed: 'bad' };

function HowTo({ onClose }: { onClose: () => void }) {
  const host = location.hostname.replace(/^\[|\]$/g, '');
  const port = location.port || (location.protocol === 'https:' ? '443' : '80');
  const user = login.value?.user ?? '';
  const command = `rustdb backup --host ${shellWord(host)} --port ${port} --user ${shellWord(user)} --to backup`;
  return (
    <Dialog wide title="Take a backup" onClose={onClose}>
      <div class="dialog-body">
        <p>Run this on the machine that is to keep it. The role must be a superuser or have REPLICATION.</p>
        <pre>{command}</pre>
      </div>
      <footer>
        <Button icon="copy" kind="primary" onClick={() => copyText(command)}>
          Copy
        </Button>
      </footer>
    </Dialog>
  );
}

function BackupList() {
  const data = useRows<Backup>(BACKUPS, [], 2000);
  const last = data.rows?.find(({ state }) => state === 'done');
  return (
    <Card title="Base backups" note={last && `the last complete one is ${duration(Math.max(0, last.ageMs ?? 0))} old`}>
      <Await data={data}>
        {(rows) => (
          <Table
            rows={rows}
            rowKey={({ id }) => id}
            empty="No backups that you may see."
            columns={[
              { title: 'Started', value: (b) => b.startedAt, show: (b) => dateTime(b.startedAt) },
              {
                title: 'State',
                value: (b) => b.state,
                show: (b) => (
                  <>
                    <Badge tone={TONES[b.state]}>{b.state}</Badge>{' '}
                    {b.state === 'running' && <Meter share={b.sent / (b.total ?? Infinity)} tone="info" />}
                  </>
                ),
              },
              {
                title: 'Label',
                kind: 'wide',
                show: (b) => (
                  <div class="wrapped">
                    <b>{oneLine(b.label ?? '')}</b> <span class="muted">{b.error}</span>
                  </div>
                ),
              },
              { title: 'By', value: (b) => oneLine(`${b.role} · ${b.client ?? 'local'}`) },
              { title: 'Read', kind: 'number', value: (b) => b.sent, show: (b) => bytes(b.sent) },
              { title: 'Time', kind: 'number', value: (b) => b.tookMs, show: (b) => duration(b.tookMs) },
            ]}
          />
        )}
      </Await>
    </Card>
  );
}

interface Archiver {
  /** Null for a role that may not read the setting. */
  isOn: boolean | null;
  isFailing: boolean | null;
  files: number;
  lastFile: string | null;
  lastAt: string | null;
  failures: number;
  failedAt: string | null;
}

const ARCHIVER = `
  select (select setting <> '' from pg_settings where name = 'archive_directory') as "isOn",
         archived_count as files, last_archived_wal as "lastFile",
         last_archived_time as "lastAt", failed_count as failures, last_failed_time as "failedAt",
         last_failed_time > coalesce(last_archived_time, '-infinity') as "isFailing"
  from pg_stat_archiver`;

function Archive() {
  const data = useRows<Archiver>(ARCHIVER, [], 2000);
  const { busy, problem, start } = useAction();
  const archiver = data.rows?.[0];
  const archiveNow = () => start(() => execute('select pg_switch_wal()').then(data.reload));
  return (
    <Card
      title="Archive of the log"
      note={
        archiver?.isOn && (
          <Badge tone={archiver.isFailing ? 'bad' : 'good'}>{archiver.isFailing ? 'failing' : 'on'}</Badge>
        )
      }
      actions={
        archiver?.isOn && (
          <Button icon="archive" disabled={busy} onClick={archiveNow}>
            Archive now
          </Button>
        )
      }
    >
      <Failure problem={problem} />
      <Await data={data}>
        {() =>
          archiver && archiver.isOn !== false ? (
            <Facts
              facts={[
                ['Last file', archiver.lastFile && <code>{archiver.lastFile}</code>],
                ['Archived at', dateTime(archiver.lastAt)],
                ['Files since the start', count(archiver.files)],
                [
                  'Failures',
                  archiver.failedAt ? `${count(archiver.failures)}, last at ${dateTime(archiver.failedAt)}` : 0,
                ],
              ]}
            />
          ) : (
            <p class="table-note">
              The archive is off, so a restore reaches only the end of a backup. Set <code>archive_directory</code> to
              restore to any moment.
            </p>
          )
        }
      </Await>
    </Card>
  );
}

export function BackupsPage() {
  const [showsHowTo, setShowsHowTo] = useState(false);
  return (
    <Page
      title="Backups"
      note="What the server has sent and archived."
      actions={
        <Button icon="download" kind="primary" onClick={() => setShowsHowTo(true)}>
          Take a backup
        </Button>
      }
    >
      <BackupSchedule />
      <Restorable />
      <Archive />
      <BackupList />
      {showsHowTo && <HowTo onClose={() => setShowsHowTo(false)} />}
    </Page>
  );
}
