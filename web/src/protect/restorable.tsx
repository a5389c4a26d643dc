// What the server's last check of its scheduled backups and its archive has found.
import { useRows } from '../api/hooks';
import { count, dateTime, oneLine } from '../lib/format';
import { Await, Badge, Card, Facts, type Tone } from '../ui/layout';

interface Check {
  state: string;
  checkedAt: string | null;
  from: string | null;
  until: string | null;
  intact: number;
  error: string | null;
}

const CHECK = `
  select state, checked_at as "checkedAt", restorable_from as "from", restorable_until as "until",
         intact_backups as intact, error
  from rustdb_backup_check`;

const TONES: Record<string, Tone> = { ok: 'good', pending: 'info', damaged: 'bad', failed: 'bad' };

export function Restorable() {
  const data = useRows<Check>(CHECK, [], 2000);
  const check = data.rows?.[0];
  return (
    <Card title="What can be restored" note={check && <Badge tone={TONES[check.state]}>{check.state}</Badge>}>
      <Await data={data}>
        {() =>
          check ? (
            <>
              <Facts
                facts={[
                  ['From', dateTime(check.from)],
                  ['Until at least', dateTime(check.until)],
                  ['Intact backups', count(check.intact)],
                  ['Checked', dateTime(check.checkedAt)],
                ]}
              />
              {check.error && <p class="table-note">{oneLine(check.error)}</p>}
            </>
          ) : (
            <p class="table-note">No check that you may see. The leader makes one after each scheduled backup.</p>
          )
        }
      </Await>
    </Card>
  );
}
