// The frame around the pages: navigation, the database, the user, and the keys that work everywhere.
import { Fragment } from 'preact';
import { useEffect, useErrorBoundary, useState } from 'preact/hooks';
import { reloadCatalog } from '../api/catalog';
import { type Login, login, problemOf, signOut, switchDatabase } from '../api/client';
import { useRows } from '../api/hooks';
import { ConfirmEnd, confirmEnd } from '../editor/confirm';
import { MODIFIER } from '../lib/format';
import { useStore } from '../lib/store';
import { collectMetrics } from '../monitor/metrics';
import { Button } from '../ui/controls';
import { Icon, Logo } from '../ui/icon';
import { Failure, Page } from '../ui/layout';
import { Toast, toastError } from '../ui/toast';
import { PAGES } from './pages';
import { Palette, Shortcuts } from './palette';
import { href, navigate, route } from './router';
import { SignIn } from './sign_in';
import { theme, toggleTheme } from './theme';

const DATABASES = `
  select datname as name from pg_database
  where datallowconn and not datistemplate and has_database_privilege(oid, 'connect') order by 1`;

/** It does not wait for the server's answer, or an open dialog would cover the form for signing in until then. */
const leave = () => void signOut().catch(toastError);

function DatabaseSwitcher({ current, names, onOpen }: { current: string; names: string[]; onOpen: () => void }) {
  const choose = (select: HTMLSelectElement) => {
    const chosen = select.value;
    select.value = current; // until the server has let the user in
    confirmEnd('Change the database', () => switchDatabase(chosen));
  };
  return (
    <label class="database">
      <Icon name="database" />
      <select aria-label="Database" value={current} onFocus={onOpen} onChange={(event) => choose(event.currentTarget)}>
        {(names.includes(current) ? names : [current, ...names]).map((name) => (
          <option key={name} value={name}>
            {name}
          </option>
        ))}
      </select>
    </label>
  );
}

/** A page that fails to draw leaves the navigation usable. */
function Guarded({ page }: { page: (typeof PAGES)[number] }) {
  const [error] = useErrorBoundary((caught) => reportError(caught)) as [unknown, unknown];
  if (error === undefined) return <page.component />;
  return (
    <Page title={page.title}>
      <Failure problem={problemOf(error)} />
    </Page>
  );
}

function Shell({ user, database }: Login) {
  const [path] = useStore(route);
  const isDark = useStore(theme) === 'dark';
  const [dialog, setDialog] = useState<'palette' | 'shortcuts'>();
  const databases = useRows<{ name: string }>(DATABASES, [], 30_000);
  const names = databases.rows?.map(({ name }) => name) ?? [];
  const page = PAGES.find((entry) => entry.path === path) ?? PAGES[0];
  const close = () => setDialog(undefined);

  useEffect(collectMetrics, []);
  useEffect(() => void reloadCatalog(), [database, page.group === 'Data' && page]);
  useEffect(() => {
    document.title = `${page.title} · ${database} · RustDB`;
  }, [page, database]);
  useEffect(() => {
    document.querySelector('nav [aria-current]')?.scrollIntoView({ block: 'nearest', inline: 'center' });
  }, [page]);
  useEffect(() => {
    const onKeyDown = (event: KeyboardEvent) => {
      // With Option a Mac types characters such as # and [, which `key` then names.
      const numbered = event.altKey && !event.ctrlKey && PAGES.find(({ digit }) => digit === event.key);
      if ((event.ctrlKey || event.metaKey) && !event.shiftKey && event.key === 'k') setDialog('palette');
      else if (numbered) navigate(numbered.path);
      else return;
      event.preventDefault();
    };
    addEventListener('keydown', onKeyDown);
    return () => removeEventListener('keydown', onKeyDown);
  }, []);

  return (
    <div class="shell">
      <div class="sidebar">
        <Logo />
        <DatabaseSwitcher current={database} names={names} onOpen={databases.reload} />
        <button type="button" class="jump" aria-label="Go to" onClick={() => setDialog('palette')}>
          <Icon name="search" />
          <span>Go to…</span>
          <kbd>{MODIFIER} K</kbd>
        </button>
        <nav aria-label="Pages">
          {PAGES.map((entry, i) => (
            <Fragment key={entry.path}>
              {entry.group !== PAGES[i - 1]?.group && <h2>{entry.group}</h2>}
              <a
                href={href(entry.path)}
                title={entry.digit ? `${entry.title} (Alt+${entry.digit})` : entry.title}
                aria-label={entry.title}
                aria-current={entry === page ? 'page' : undefined}
              >
                <Icon name={entry.icon} />
                <span>{entry.title}</span>
              </a>
            </Fragment>
          ))}
        </nav>
        <footer>
          <b title={user}>{user}</b>
          <Button icon="keyboard" kind="quiet" title="Keyboard shortcuts" onClick={() => setDialog('shortcuts')} />
          <Button
            icon={isDark ? 'sun' : 'moon'}
            kind="quiet"
            title={isDark ? 'Light theme' : 'Dark theme'}
            onClick={toggleTheme}
          />
          <Button icon="leave" kind="quiet" title="Sign out" onClick={() => confirmEnd('Sign out', leave)} />
        </footer>
      </div>
      <main>
        <Guarded key={`${page.path}/${database}`} page={page} />
      </main>
      {dialog === 'palette' && <Palette databases={names} onClose={close} />}
      {dialog === 'shortcuts' && <Shortcuts onClose={close} />}
    </div>
  );
}

export function App() {
  const current = useStore(login);
  return (
    <>
      {current ? <Shell {...current} /> : <SignIn />}
      <ConfirmEnd />
      <Toast />
    </>
  );
}
