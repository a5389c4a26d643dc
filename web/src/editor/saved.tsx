// Queries that a role has saved by name in this browser.
import { useState } from 'preact/hooks';
import { login } from '../api/client';
import { MODIFIER, oneLine } from '../lib/format';
import { holdsPassword } from '../lib/passwords';
import { load, save, Store, useStore } from '../lib/store';
import { Button, Field, Input, matches, Search } from '../ui/controls';
import { FormDialog } from '../ui/dialog';
import { SqlText } from '../ui/sql_text';
import { toast } from '../ui/toast';
import { changeTab, openTab, selectTab, type Tab, tabs } from './workspace';

interface SavedQuery {
  name: string;
  text: string;
}

const key = () => `saved.${login.value?.user ?? ''}`;
const stored = () => load<SavedQuery[]>('localStorage', key(), []);
const saved = new Store(stored());
const reload = () => saved.set(stored());
login.subscribe(reload);
addEventListener('storage', reload); // another window has written

/** Without a text, deletes the query. */
function put(name: string, text?: string): void {
  const list = [...stored().filter((query) => query.name !== name), ...(text === undefined ? [] : [{ name, text }])];
  list.sort((a, b) => a.name.localeCompare(b.name));
  if (!save('localStorage', key(), list)) throw new Error("The browser's local storage is full or switched off.");
  reload();
}

export function SaveDialog({ tab, onClose }: { tab: Tab; onClose: () => void }) {
  const [typed, setTyped] = useState(tab.name ?? '');
  const name = typed.trim();
  const exists = useStore(saved).some((query) => query.name === name);
  const store = () => {
    if (name === '') throw new Error('The query needs a name.');
    if (holdsPassword(tab.text)) throw new Error('A text with a password is never stored.');
    put(name, tab.text);
    changeTab(tab.id, { name });
    toast('Query saved');
  };
  const verb = exists ? 'Replace' : 'Save';
  return (
    <FormDialog title="Save the query" verb={verb} action={() => Promise.resolve().then(store)} onClose={onClose}>
      <Field label="Name">
        <Input required value={typed} onChange={setTyped} />
      </Field>
      <p class="muted">{exists ? 'This replaces the saved query of that name.' : 'It is kept in this browser.'}</p>
    </FormDialog>
  );
}

function DeleteDialog({ name, onClose }: { name: string; onClose: () => void }) {
  const remove = () => Promise.resolve().then(() => put(name));
  return (
    <FormDialog isDangerous title="Delete the saved query" verb="Delete" action={remove} onClose={onClose}>
      <pre>{name}</pre>
    </FormDialog>
  );
}

function open({ name, text }: SavedQuery): void {
  const showing = tabs.value.find((tab) => tab.name === name && tab.text === text);
  if (showing) selectTab(showing.id);
  else openTab(text, name);
}

export function SavedQueries({ onOpen }: { onOpen: () => void }) {
  const [filter, setFilter] = useState('');
  const [deleted, setDeleted] = useState<string>();
  const queries = useStore(saved).filter(({ name, text }) => matches(filter, name, text));
  const choose = (query: SavedQuery) => {
    open(query);
    onOpen();
  };
  return (
    <>
      <header>
        <Search label="Search saved queries" value={filter} onChange={setFilter} />
      </header>
      {queries.length === 0 && <p class="table-note">No queries. {MODIFIER}+S saves the text of a tab.</p>}
      <ul class="saved-queries">
        {queries.map((query) => (
          <li key={query.name}>
            <button type="button" onClick={() => choose(query)}>
              <b>{oneLine(query.name)}</b>
              <SqlText text={query.text} />
            </button>
            <Button icon="trash" kind="quiet" title="Delete query" onClick={() => setDeleted(query.name)} />
          </li>
        ))}
      </ul>
      {deleted !== undefined && <DeleteDialog name={deleted} onClose={() => setDeleted(undefined)} />}
    </>
  );
}
