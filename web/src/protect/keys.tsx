// The named keys that the user manages or may use.
import { useState } from 'preact/hooks';
import { useRows } from '../api/hooks';
import type { Task } from '../api/task';
import { dateTime, oneLine } from '../lib/format';
import { Button, Check, Field, Input, Select } from '../ui/controls';
import { FormDialog } from '../ui/dialog';
import { Await, Card } from '../ui/layout';
import { Table } from '../ui/table';

export const CIPHERS = ['aes-256-gcm', 'chacha20-poly1305'].map((name) => [name, name] as const);

interface Key {
  name: string;
  cipher: string;
  version: number;
  changedAt: string;
  roles: string[] | null;
}

const KEYS = `
  select name, cipher, version, coalesce(rotated_at, created_at) as "changedAt", roles from rustdb_keys order by 1`;
const ROLES = `select 'public' as name union all (select rolname::text from pg_roles where rolname !~ '^pg_' order by 1)`;

interface DialogProps {
  onDone: () => void;
  onClose: () => void;
}

function NewKey({ onDone, onClose }: DialogProps) {
  const [name, setName] = useState('');
  const [cipher, setCipher] = useState('aes-256-gcm');
  const action = (task: Task) => task.execute('select rustdb_create_key($1, $2)', [name, cipher]).then(onDone);
  return (
    <FormDialog title="New key" verb="Create" action={action} onClose={onClose}>
      <Field label="Name">
        <Input required value={name} onChange={setName} />
      </Field>
      <Field label="Cipher">
        <Select options={CIPHERS} value={cipher} onChange={setCipher} />
      </Field>
    </FormDialog>
  );
}

// One statement, so that all of the changes happen or none.
const SET_GRANTS = `
  select case when granted then rustdb_grant_key($1, name) else rustdb_revoke_key($1, name) end
  from (select (e->>'name')::name, (e->>'granted')::boolean from json_array_elements($2::json) e) r(name, granted)`;

function Grants({ of, onDone, onClose }: DialogProps & { of: Key }) {
  const roles = useRows<{ name: string }>(ROLES);
  const [changes, setChanges] = useState(new Map<string, boolean>());
  const list = JSON.stringify([...changes].map(([name, granted]) => ({ name, granted })));
  const action = (task: Task) => task.execute(SET_GRANTS, [of.name, list]).then(onDone);
  return (
    <FormDialog title="Who may use this key" verb="Save" action={action} onClose={onClose}>
      <Await data={roles}>
        {(rows) =>
          rows.map(({ name }) => (
            <Check
              key={name}
              label={oneLine(name)}
              value={changes.get(name) ?? of.roles?.includes(name) ?? false}
              onChange={(granted) => setChanges(new Map(changes).set(name, granted))}
            />
          ))
        }
      </Await>
    </FormDialog>
  );
}

function Rotate({ of, onDone, onClose }: DialogProps & { of: Key }) {
  const action = (task: Task) => task.execute('select rustdb_rotate_key($1)', [of.name]).then(onDone);
  return (
    <FormDialog title="Rotate this key?" verb="Rotate" action={action} onClose={onClose}>
      <p>New values of {of.name} use a new version. The older ones stay readable.</p>
    </FormDialog>
  );
}

function Drop({ of, onDone, onClose }: DialogProps & { of: Key }) {
  const [typed, setTyped] = useState('');
  const action = async (task: Task) => {
    if (typed !== oneLine(of.name)) throw new Error('That is not the name of the key.');
    await task.execute('select rustdb_drop_key($1)', [of.name]);
    onDone();
  };
  return (
    <FormDialog isDangerous title="Destroy this key?" verb="Destroy" action={action} onClose={onClose}>
      <p>
        Every value that is sealed with <b>{oneLine(of.name)}</b> becomes unreadable, also in the history of its table.
      </p>
      <Field label="Type its name">
        <Input required value={typed} onChange={setTyped} />
      </Field>
    </FormDialog>
  );
}

const ACTIONS = [
  { icon: 'users', title: 'Grant key', Dialog: Grants },
  { icon: 'refresh', title: 'Rotate key', Dialog: Rotate },
  { icon: 'trash', title: 'Destroy key', Dialog: Drop },
] as const;

export function NamedKeys() {
  const data = useRows<Key>(KEYS);
  const [opened, setOpened] = useState<{ of: Key; Dialog: typeof Drop } | 'new'>();
  const dialog = { onDone: data.reload, onClose: () => setOpened(undefined) };
  return (
    <Card
      title="Named keys"
      note={data.rows?.length}
      actions={
        <Button icon="key" onClick={() => setOpened('new')}>
          New key
        </Button>
      }
    >
      <Await data={data}>
        {(rows) => (
          <Table
            rows={rows}
            rowKey={({ name }) => name}
            empty="None. A named key encrypts single values, by rustdb_seal."
            columns={[
              { title: 'Key', value: (k) => k.name, show: (k) => <b>{oneLine(k.name)}</b> },
              { title: 'Granted to', kind: 'wide', show: (k) => oneLine(k.roles?.join(', ') ?? '') },
              { title: 'Cipher', value: (k) => k.cipher },
              { title: 'Version', kind: 'number', value: (k) => k.version },
              { title: 'Since', value: (k) => k.changedAt, show: (k) => dateTime(k.changedAt) },
              {
                title: '',
                kind: 'actions',
                show: (of) =>
                  ACTIONS.map(({ Dialog, ...button }) => (
                    <Button key={button.title} {...button} kind="quiet" onClick={() => setOpened({ of, Dialog })} />
                  )),
              },
            ]}
          />
        )}
      </Await>
      {opened === 'new' && <NewKey {...dialog} />}
      {typeof opened === 'object' && <opened.Dialog of={opened.of} {...dialog} />}
    </Card>
  );
}
