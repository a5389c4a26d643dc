// The form that trades a password for a token.
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { loginEnd, signIn } from '../api/client';
import { useAction } from '../api/hooks';
import { load, save, useStore } from '../lib/store';
import { Button, Field, Input } from '../ui/controls';
import { Logo } from '../ui/icon';
import { Failure } from '../ui/layout';

export function SignIn() {
  const form = useRef<HTMLFormElement>(null);
  const [target, setTarget] = useState(load('localStorage', 'target', { user: 'postgres', database: 'postgres' }));
  const [password, setPassword] = useState('');
  const { busy, problem, start } = useAction();
  const ended = useStore(loginEnd);
  // Before the form is painted: later it would take the focus from a field that the user types in.
  useLayoutEffect(() => {
    document.title = 'Sign in · RustDB';
    form.current?.querySelector<HTMLElement>('[type=password]')?.focus();
  }, []);
  const submit = (event: Event) => {
    event.preventDefault();
    start(() => signIn(target.user, password, target.database).then(() => save('localStorage', 'target', target)));
  };
  return (
    <main class="sign-in">
      <form ref={form} onSubmit={submit}>
        <Logo />
        <div>
          <h1>Sign in</h1>
          <p class="muted">to the server at {location.host}</p>
        </div>
        <Field label="Role">
          <Input
            required
            autocomplete="username"
            value={target.user}
            onChange={(user) => setTarget({ ...target, user })}
          />
        </Field>
        <Field label="Password">
          <Input
            type="password"
            autocomplete="current-password"
            placeholder="A new server needs none"
            value={password}
            onChange={setPassword}
          />
        </Field>
        <Field label="Database">
          <Input required value={target.database} onChange={(database) => setTarget({ ...target, database })} />
        </Field>
        <Failure problem={problem ?? ended} />
        <Button submits kind="primary" disabled={busy}>
          Sign in
        </Button>
      </form>
    </main>
  );
}
