// The list of roles, and the dialogs that create, change and drop one.
import { useState } from 'preact/hooks';
import type { Loaded } from '../api/hooks';
import type { Task } from '../api/task';
import { dateTime, oneLine } from '../lib/format';
import { ident, literal } from '../lib/sql';
import { Button, Check, Field, Input } from '../ui/controls';
import { FormDialog } from '../ui/dialog';
import { Await, Badge, Card, type Tone } from '../ui/layout';
import { Table } from '../ui/table';

export interface Role {
  name: string;
  isSuperuser: boolean;
  canLogin: boolean;
  memberOf: string[];
  createdAt: string | null;
  lastLogin: string | null;
}

export const ROLES = `
  select r.rolname as name, r.rolsuper as "isSuperuser", r.rolcanlogin as "canLogin",
         array(select pg_get_userbyid(m.roleid) from pg_auth_members m where m.member = r.oid order by 1) as "memberOf",
         u.created_at as "createdAt", u.last_login as "lastLogin"
  from pg_roles r left join rustdb_users u on u.name = r.rolname
  where r.rolname !~ '^pg_' order by 1`;

/** Each includes the ones before it. */
const LEVELS: { role: string; title: string; note: string; tone: Tone }[] = [
  { role: '', title: 'None', note: 'Only what is granted on single objects', tone: 'plain' },
  { role: 'pg_readonly', title: 'Read-only', note: 'Reads all tables and views', tone: 'plain' },
  { role: 'pg_regular', title: 'Regular', note: 'Also changes their rows', tone: 'good' },
  { role: 'pg_developer', title: 'Developer', note: 'Also creates databases, schemas and tables', tone: 'info' },
  { role: 'pg_administrator', title: 'Administrator', note: 'Also manages roles, sessions and settings', tone: 'warn' },
];

const levelsOf = (role: Role | undefined) => LEVELS.filter((level) => role?.memberOf.includes(level.role));

/** Without `role` it creates one. */
function RoleDialog({ role, onDone, onClose }: { role?: Role; onDone: () => void; onClose: () => void }) {
  const held = levelsOf(role).map((level) => level.role);
  const [name, setName] = useState(role?.name ?? '');
  const [password, setPassword] = useState('');
  const [canLogin, setCanLogin] = useState(role?.canLogin ?? true);
  const [level, setLevel] = useState(role ? (held.at(-1) ?? '') : 'pg_readonly');

  const action = async (task: Task) => {
    const target = ident(name);
    const options = [
      canLogin !== role?.canLogin && (canLogin ? 'login' : 'nologin'),
      password !== '' && `password ${literal(password)}`,
    ].filter(Boolean);
    const changes = [
      options.length > 0 && `${role ? 'alter' : 'create'} role ${target} ${options.join(' ')}`,
      level !== '' && !held.includes(level) && `grant ${level} to ${target}`,
      ...held.map((other) => other !== level && `revoke ${other} from ${target}`),
    ];
    await task.execute(changes.filter(Boolean).join('; '));
    onDone();
  };
  return (
    <FormDialog
      title={role ? `Edit ${oneLine(name)}` : 'New role'}
      verb={role ? 'Save' : 'Create'}
      action={action}
      onClose={onClose}
    >
      {!role && (
        <Field label="Name">
          <Input required value={name} onChange={setName} />
        </Field>
      )}
      <Field label="Password">
        <Input
          type="password"
          autocomplete="new-password"
          placeholder={role ? 'Unchanged. A new one ends all its tokens.' : ''}
          value={password}
          onChange={setPassword}
        />
      </Field>
      <Check label="May sign in" value={canLogin} onChange={setCanLogin} />
      <div class="choices" role="radiogroup" aria-label="Access">
        {LEVELS.map(({ role: value, title, note }) => (
          <label key={value}>
            <input type="radio" name="level" checked={value === level} onChange={() => setLevel(value)} />
            <b>{title}</b>
            <span class="muted">{note}</span>
          </label>
        ))}
      </div>
    </FormDialog>
  );
}

function Access({ role }: { role: Role }) {
  const level = levelsOf(role).at(-1);
  if (role.isSuperuser) return <Badge tone="accent">Superuser</Badge>;
  return level ? <Badge tone={level.tone}>{level.title}</Badge> : <span class="muted">By grants</span>;
}

export function Roles({ data }: { data: Loaded<Role> }) {
  const [opened, setOpened] = useState<{ kind: 'edit'; role?: Role } | { kind: 'drop'; role: Role }>();
  const close = () => setOpened(undefined);
  return (
    <Card
      title="Roles"
      note={data.rows?.length}
      actions={
        <Button icon="plus" onClick={() => setOpened({ kind: 'edit' })}>
          New role
        </Button>
      }
    >
      <Await data={data}>
        {(rows) => (
          <Table
            rows={rows}
            rowKey={({ name }) => name}
            empty="No roles."
            columns={[
              { title: 'Name', value: (r) => r.name, show: (r) => <b>{oneLine(r.name)}</b> },
              { title: 'Access', show: (r) => <Access role={r} /> },
              { title: 'Signs in', value: (r) => (r.canLogin ? 'yes' : 'no') },
              {
                title: 'Member of',
                kind: 'wide',
                show: (r) => r.memberOf.filter((name) => !LEVELS.some((level) => level.role === name)).join(', '),
              },
              { title: 'Created', value: (r) => r.createdAt, show: (r) => dateTime(r.createdAt) },
              { title: 'Last login', value: (r) => r.lastLogin, show: (r) => dateTime(r.lastLogin) },
              {
                title: '',
                kind: 'actions',
                show: (role) => (
                  <>
                    <Button
                      icon="edit"
                      kind="quiet"
                      title="Edit role"
                      onClick={() => setOpened({ kind: 'edit', role })}
                    />
                    <Button
                      icon="trash"
                      kind="quiet"
                      title="Drop role"
                      onClick={() => setOpened({ kind: 'drop', role })}
                    />
                  </>
                ),
              },
            ]}
          />
        )}
      </Await>
      {opened?.kind === 'edit' && <RoleDialog role={opened.role} onDone={data.reload} onClose={close} />}
      {opened?.kind === 'drop' && (
        <FormDialog
          isDangerous
          title={`Drop ${oneLine(opened.role.name)}?`}
          verb="Drop"
          action={(task) => task.execute(`drop role ${ident(opened.role.name)}`).then(data.reload)}
          onClose={close}
        >
          <p>Its tokens end. The server refuses if the role still owns objects or has privileges on them.</p>
        </FormDialog>
      )}
    </Card>
  );
}
