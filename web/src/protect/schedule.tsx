// The backups that the server takes by itself: its settings, and what its metrics say of them.
import { useRows } from '../api/hooks';
import { bytes, count, dateTime, duration, oneLine } from '../lib/format';
import { useStore } from '../lib/store';
import { metrics } from '../monitor/metrics';
import { Await, Badge, Card, Facts } from '../ui/layout';

interface Settings {
  schedule: string;
  /** Null for a role that may not read the setting. */
  directory: string | null;
  fullSeconds: number;
  keptSeconds: number;
}

const SETTINGS = `
  select current_setting('backup_schedule') as schedule,
         (select setting from pg_settings where name = 'backup_directory') as directory,
         (select setting::int from pg_settings where name = 'backup_full_interval') as "fullSeconds",
         (select setting::int from pg_settings where name = 'backup_retention') as "keptSeconds"`;

export function BackupSchedule() {
  const data = useRows<Settings>(SETTINGS, [], 2000);
  const values = useStore(metrics).readings.at(-1)?.values;
  const settings = data.rows?.[0];
  const metric = (name: string) => values?.get(`rustdb_${name}`) ?? 0;
  const time = (which: string) => dateTime(1000 * metric(`backup_${which}_timestamp_seconds`) || null);
  const isFailing = metric('backup_schedule_failing') > 0;
  // Of a cluster's nodes only the leader knows, and not every role may read the metrics.
  const isKnown = metric('backup_next_timestamp_seconds') > 0;
  return (
    <Card
      title="Schedule"
      note={isKnown && <Badge tone={isFailing ? 'bad' : 'good'}>{isFailing ? 'failing' : 'on'}</Badge>}
    >
      <Await data={data}>
        {() =>
          settings?.schedule ? (
            <Facts
              facts={[
                ['When (UTC)', <code>{settings.schedule}</code>],
                ['To', settings.directory && <code>{oneLine(settings.directory)}</code>],
                ['Full', settings.fullSeconds ? `every ${duration(1000 * settings.fullSeconds)}` : 'always'],
                ['Retention', settings.keptSeconds ? duration(1000 * settings.keptSeconds) : 'for ever'],
                ['Next', time('next')],
                [
                  'Kept',
                  isKnown ? `${count(metric('backups_stored'))}, with ${bytes(metric('backup_stored_bytes'))}` : '–',
                ],
                ['Oldest', time('oldest')],
                ['Newest', time('newest')],
              ]}
            />
          ) : (
            <p class="table-note">
              No backups are scheduled. Set <code>backup_directory</code> and <code>backup_schedule</code>, and the
              server takes them by itself.
            </p>
          )
        }
      </Await>
    </Card>
  );
}
