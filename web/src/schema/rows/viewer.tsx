// Choosing the role, and its settings, as which tables are viewed.
import { useState } from 'preact/hooks';
import { useRows } from '../../api/hooks';
import { oneLine } from '../../lib/format';
import { Button, Field, Input, Select } from '../../ui/controls';
import { FormDialog } from '../../ui/dialog';
import { Icon } from '../../ui/icon';
import { Failure } from '../../ui/layout';
import type { Viewer } from './read';

interface Choices {
  roles: string[];
  /** The settings that the relation's policies or view name, or the functions that those call. */
  settings: string[];
}

const CHOICES = `
  select array(select rolname from pg_roles where rolname !~ '^pg_' and pg_has_role(session_user, oid, 'set')
               order by rolname = current_user, rolname) as roles,
         array(select distinct m[1] from (
                 select pg_get_expr(polqual, polrelid) from pg_policy where polrelid = $1
                 union all
                 select pg_get_viewdef(oid) from pg_class where oid = $1 and relkind = 'v'
                 union all
                 select concat(f.prosrc, pg_get_function_sqlbody(f.oid)) from pg_policy p
                 join pg_depend on classid = 'pg_policy'::regclass and objid = p.oid and refclassid = 'pg_proc'::regclass
                 join pg_proc f on f.oid = refobjid where polrelid = $1
               ) s (code), regexp_matches(code, $$current_setting\\s*\\(\\s*'([^']+)'$$, 'gi') m order by 1) as settings`;

interface Props {
  viewer: Viewer | undefined;
  onViewer: (viewer: Viewer | undefined) => void;
  onClose: () => void;
}

function ViewerForm({ choices, viewer, onViewer, onClose }: Props & { choices: Choices }) {
  const [role, setRole] = useState(viewer?.role ?? choices.roles[0] ?? '');
  const [settings, setSettings] = useState([
    ...new Map([...choices.settings.map((name) => [name, ''] as const), ...(viewer?.settings ?? [])]),
  ]);
  const action = () => {
    onViewer({ role, settings: settings.filter(([, value]) => value !== '') });
    return Promise.resolve();
  };
  return (
    <FormDialog wide title="View as another role" verb="View" action={action} onClose={onClose}>
      <Field label="Role">
        <Select options={choices.roles.map((name) => [name, oneLine(name)] as const)} value={role} onChange={setRole} />
      </Field>
      <p class="muted">
        Give the settings that policies read, such as a tenant or JWT claims, as your application sets them.
      </p>
      {settings.map(([name, value], i) => (
        <div key={i} class="viewer-setting">
          <Input
            label="Setting"
            placeholder="app.tenant"
            required={value !== ''}
            value={name}
            onChange={(text) => setSettings(settings.with(i, [text.trim(), value]))}
          />
          <Input
            label={`Value of ${name}`}
            placeholder="not set"
            value={value}
            onChange={(text) => setSettings(settings.with(i, [name, text]))}
          />
        </div>
      ))}
      <div>
        <Button icon="plus" onClick={() => setSettings([...settings, ['', '']])}>
          Add setting
        </Button>
      </div>
    </FormDialog>
  );
}

export function ViewerDialog({ oid, ...props }: Props & { oid: string }) {
  const { rows, problem } = useRows<Choices>(CHOICES, [oid]);
  return rows?.[0] ? <ViewerForm choices={rows[0]} {...props} /> : <Failure problem={problem} />;
}

export function ViewerBanner({ viewer, onStop }: { viewer: Viewer; onStop: () => void }) {
  return (
    <div class="row-note viewer">
      <Icon name="users" />
      <span>
        Viewing as <b>{oneLine(viewer.role)}</b>, read-only
      </span>
      {viewer.settings.map(([name, value], i) => (
        <code key={i}>{oneLine(`${name} = ${value}`, 80)}</code>
      ))}
      <span class="actions">
        <Button kind="quiet" onClick={onStop}>
          Stop
        </Button>
      </span>
    </div>
  );
}
