// The encryption of the data directory, and the named keys.
import { useState } from 'preact/hooks';
import { useRows } from '../api/hooks';
import { bytes } from '../lib/format';
import { Button, Field, Select } from '../ui/controls';
import { FormDialog } from '../ui/dialog';
import { Await, Badge, Card, Facts, Page, type Tone } from '../ui/layout';
import { CIPHERS, NamedKeys } from './keys';

interface Encryption {
  state: string;
  cipher: string | null;
  keyId: number | null;
  bytesLeft: number | null;
}

const ENCRYPTION = `
  select state, cipher, key_id as "keyId", pages_left * current_setting('block_size')::bigint as "bytesLeft"
  from rustdb_encryption`;

const TONES: Record<string, Tone> = { on: 'good', converting: 'info', off: 'warn' };

function EncryptDialog({ now, onDone, onClose }: { now: Encryption; onDone: () => void; onClose: () => void }) {
  const [cipher, setCipher] = useState(now.cipher ?? 'aes-256-gcm');
  const isOff = now.state === 'off';
  return (
    <FormDialog
      title={isOff ? 'Encrypt the data directory?' : 'Rotate the data key?'}
      verb={isOff ? 'Encrypt' : 'Rotate'}
      action={(task) => task.execute('select rustdb_encrypt($1)', [cipher]).then(onDone)}
      onClose={onClose}
    >
      <Field label="Cipher">
        <Select options={CIPHERS} value={cipher} onChange={setCipher} />
      </Field>
      <p>
        All pages are rewritten under a new key while the server works.
        {isOff && ' This cannot be turned off again, and without the master key the data are lost.'}
      </p>
    </FormDialog>
  );
}

function Directory() {
  const data = useRows<Encryption>(ENCRYPTION, [], 2000);
  const [isOpen, setIsOpen] = useState(false);
  const now = data.rows?.[0];
  return (
    <Card
      title="Data directory"
      note={now && <Badge tone={TONES[now.state]}>{now.state}</Badge>}
      actions={
        now && (
          <Button icon={now.state === 'off' ? 'lock' : 'refresh'} onClick={() => setIsOpen(true)}>
            {now.state === 'off' ? 'Encrypt' : 'Rotate the data key'}
          </Button>
        )
      }
    >
      <Await data={data}>
        {() =>
          now && now.state !== 'off' ? (
            <Facts
              facts={[
                ['Cipher', now.cipher],
                ['Data key', `number ${now.keyId ?? '–'}`],
                [
                  'Left to rewrite',
                  now.state === 'on' ? 'nothing' : `${bytes(now.bytesLeft ?? 0)}, then the older log`,
                ],
              ]}
            />
          ) : (
            <p class="table-note">
              Pages and log are in clear. Encrypting needs a master key from <code>encryption_key_file</code> or{' '}
              <code>encryption_key_command</code>.
            </p>
          )
        }
      </Await>
      {isOpen && now && <EncryptDialog now={now} onDone={data.reload} onClose={() => setIsOpen(false)} />}
    </Card>
  );
}

export function EncryptionPage() {
  return (
    <Page title="Encryption" note="The keys of the files, and those of single values. No key ever reaches the browser.">
      <Directory />
      <NamedKeys />
    </Page>
  );
}
