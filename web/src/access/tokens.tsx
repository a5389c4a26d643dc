// The tokens that the user may see, and the dialogs that create and revoke one.
import { useEffect, useState } from 'preact/hooks';
import { createToken, login } from '../api/client';
import { useRows } from '../api/hooks';
import type { Task } from '../api/task';
import { dateTime, oneLine } from '../lib/format';
import { Button, Field, Input, Select } from '../ui/controls';
import { Dialog, FormDialog } from '../ui/dialog';
import { Await, Badge, Card } from '../ui/layout';
import { Table } from '../ui/table';
import { copyText } from '../ui/toast';

interface Token {
  id: string;
  role: string;
  created_at: string;
  expires_at: string;
}

const TOKENS = 'select id::text, role, created_at, expires_at from rustdb_tokens order by created_at desc limit 1000';
const LIFETIMES = ['1 hour', '1 day', '7 days', '30 days', '1 year'].map((text) => [text, text] as const);

/** The claim "jti" of the console's own token. */
function ownTokenId(): string {
  const claims = login.value?.token.split('.')[1] ?? '';
  return String((JSON.parse(atob(claims.replaceAll('-', '+').replaceAll('_', '/'))) as { jti: unknown }).jti);
}

function NewToken({
  roles,
  onCreated,
  onClose,
}: {
  roles: string[];
  onCreated: (token: string) => void;
  onClose: () => void;
}) {
  const [role, setRole] = useState(login.value?.user ?? '');
  const [lifetime, setLifetime] = useState('1 day');
  const [password, setPassword] = useState('');
  // The server accepts a token that was obtained without a password only for as long as it asks for none.
  const isTrusted = useRows<{ isTrusted: boolean }>('select system_user is null as "isTrusted"').rows?.[0]?.isTrusted;
  if (isTrusted) {
    return (
      <Dialog title="New token" onClose={onClose}>
        <p class="dialog-body">
          You are signed in without a password, so a token would stop working once the server asks for one. Give{' '}
          {oneLine(login.value?.user ?? '')} a password under Roles, sign in with it, and create the token then.
        </p>
      </Dialog>
    );
  }
  const action = (task: Task) => createToken(role, lifetime, password, task.signal).then(onCreated);
  return (
    <FormDialog title="New token" verb="Create" disabled={isTrusted === undefined} action={action} onClose={onClose}>
      <Field label="Role">
        <Select options={roles.map((name) => [name, oneLine(name)] as const)} value={role} onChange={setRole} />
      </Field>
      <Field label="Lifetime">
        <Select options={LIFETIMES} value={lifetime} onChange={setLifetime} />
      </Field>
      <Field label="Your password">
        <Input
          type="password"
          autocomplete="current-password"
          placeholder="The one that you signed in with"
          value={password}
          onChange={setPassword}
        />
      </Field>
    </FormDialog>
  );
}

export function Tokens({ roles, version }: { roles: string[]; version: unknown }) {
  const data = useRows<Token>(TOKENS);
  const [opened, setOpened] = useState<Token | 'new'>();
  const [created, setCreated] = useState<string>();
  useEffect(data.reload, [version, created]);
  const own = ownTokenId();
  const close = () => setOpened(undefined);
  return (
    <Card
      title="Tokens"
      note={data.rows?.length}
      actions={
        <Button icon="key" onClick={() => setOpened('new')}>
          New token
        </Button>
      }
    >
      <Await data={data}>
        {(rows) => (
          <Table
            rows={rows}
            rowKey={({ id }) => id}
            empty="No tokens."
            columns={[
              { title: 'Role', value: (t) => t.role, show: (t) => <b>{oneLine(t.role)}</b> },
              {
                title: 'Token',
                kind: 'wide',
                show: (t) => (
                  <>
                    <code>{t.id}</code> {t.id === own && <Badge tone="good">this console</Badge>}
                  </>
                ),
              },
              { title: 'Created', value: (t) => t.created_at, show: (t) => dateTime(t.created_at) },
              { title: 'Expires', value: (t) => t.expires_at, show: (t) => dateTime(t.expires_at) },
              {
                title: '',
                kind: 'actions',
                show: (t) => <Button icon="trash" kind="quiet" title="Revoke token" onClick={() => setOpened(t)} />,
              },
            ]}
          />
        )}
      </Await>
      {opened === 'new' && <NewToken roles={roles} onCreated={setCreated} onClose={close} />}
      {typeof opened === 'object' && (
        <FormDialog
          isDangerous
          title="Revoke this token?"
          verb="Revoke"
          action={(task) => task.execute('select rustdb_revoke_token($1)', [opened.id]).then(data.reload)}
          onClose={close}
        >
          <p>
            {opened.id === own
              ? 'This signs you out.'
              : `Programs that use this token of ${opened.role} lose their access.`}
          </p>
        </FormDialog>
      )}
      {created !== undefined && (
        <Dialog title="Your new token" onClose={() => setCreated(undefined)}>
          <div class="dialog-body">
            <p>
              It is shown only now. Send it as <code>Authorization: Bearer …</code>
            </p>
            <pre>{created}</pre>
          </div>
          <footer>
            <Button icon="copy" kind="primary" onClick={() => copyText(created)}>
              Copy
            </Button>
          </footer>
        </Dialog>
      )}
    </Card>
  );
}
