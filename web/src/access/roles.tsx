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
  /** The predefined roles that it can act as, directly or through other roles. */
  actsAs: string[];
  mayBecomeSuperuser: boolean;
  /** Whether it may change the rows of some table of this database, by a grant or as an owner. */
  writesByGrants: boolean;
  createdAt: string | null;
  lastLogin: string | null;
}

const actsAs = (role: string) => `(pg_has_role(r.oid, ${role}, 'usage') or pg_has_role(r.oid, ${role}, 'set'))`;

const WRITERS = `
  select distinct g.grantee from pg_class c left join pg_attribute a on a.attrelid = c.oid and a.attacl is not null,
       aclexplode(coalesce(c.relacl, acldefault('r', c.relowner)) || a.attacl) g
  where c.relkind in ('r', 'p', 'v', 'f') and g.privilege_type in ('INSERT', 'UPDATE', 'DELETE', 'TRUNCATE')
    and c.relnamespace not in ('pg_catalog'::regnamespace, 'information_schema'::regnamespace)
  union select 'pg_write_all_data'::regrole::oid`;

export const ROLES = `
  select r.rolname as name, r.rolsuper as "isSuperuser", r.rolcanlogin as "canLogin",
         array(select pg_get_userbyid(m.roleid) from pg_auth_members m where m.member = r.oid order by 1) as "memberOf",
         array(select pg_get_userbyid(p) from unnest(predefined) p where ${actsAs('p')}) as "actsAs",
         exists (select from unnest(superusers) s where pg_has_role(r.oid, s, 'set')) as "mayBecomeSuperuser",
         exists (select from unnest(writers) w where case w when 0 then true else ${actsAs('w')} end) as "writesByGrants",
         u.created_at as "createdAt", u.last_login as "lastLogin"
  from pg_roles r left join rustdb_users u on u.name = r.rolname,
       (select array(select oid from pg_roles where rolname ~ '^pg_') as predefined,
               array(select oid from pg_roles where rolsuper) as superusers, array(${WRITERS}) as writers) known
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

/** The index of the highest level that a role has, in whatever way. */
const highestLevel = (of: Role) => LEVELS.findLastIndex((level) => level.role === '' || of.actsAs.includes(level.role));
const REGULAR = LEVELS.findIndex(({ role }) => role === 'pg_regular');

interface DialogProps {
  /** Without it, the dialog creates one. */
  role?: Role;
  all: Role[];
  onDone: () => void;
  onClose: () => void;
}

function RoleDialog({ role, all, onDone, onClose }: DialogProps) {
  const groups = all.filter(({ name }) => role?.memberOf.includes(name));
  const held = levelsOf(role).map((level) => level.role);
  const [name, setName] = useState(role?.name ?? '');
  const [password, setPassword] = useState('');
  const [canLogin, setCanLogin] = useState(role?.canLogin ?? true);
  const [level, setLevel] = useState(role ? (held.at(-1) ?? '') : 'pg_readonly');

  const chosen = LEVELS.findIndex((candidate) => candidate.role === level);
  const stronger = groups.filter((group) => highestLevel(group) > chosen || (chosen < REGULAR && group.writesByGrants));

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
      {stronger.length > 0 && (
        <p role="note">
          The role can do more than that, as a member of {oneLine(stronger.map((group) => group.name).join(', '))}.
        </p>
      )}
    </FormDialog>
  );
}

/** What the role can do in effect, with what its groups give it. */
function Access({ role }: { role: Role }) {
  const index = highestLevel(role);
  const level = LEVELS[index];
  if (role.isSuperuser) return <Badge tone="accent">Superuser</Badge>;
  if (role.mayBecomeSuperuser) return <Badge tone="accent">May become a superuser</Badge>;
  if (!level || index === 0) return <span class="muted">By grants</span>;
  if (index < REGULAR && role.writesByGrants) return <Badge tone="good">Reads all, writes by grants</Badge>;
  return (
    <>
      <Badge tone={level.tone}>{level.title}</Badge>
      {!role.memberOf.includes(level.role) && <span class="muted"> through a group</span>}
    </>
  );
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
              { title: 'Name', value: (r) => r.name, show: (r) => <b title={r.name}>{oneLine(r.name, 28)}</b> },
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
      {opened?.kind === 'edit' && (
        <RoleDialog role={opened.role} all={data.rows ?? []} onDone={data.reload} onClose={close} />
      )}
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
