// The list that reaches every page, table and database from the keyboard, and the list of shortcuts.
import { useState } from 'preact/hooks';
import { catalog, KIND_NAMES } from '../api/catalog';
import { login, switchDatabase } from '../api/client';
import { confirmEnd } from '../editor/confirm';
import { openTab } from '../editor/workspace';
import { MODIFIER, oneLine } from '../lib/format';
import { useStore } from '../lib/store';
import { matches, Search } from '../ui/controls';
import { Dialog, Modal } from '../ui/dialog';
import { Icon, type IconName } from '../ui/icon';
import { PAGES } from './pages';
import { navigate } from './router';
import { toggleTheme } from './theme';

interface Entry {
  icon: IconName;
  title: string;
  note: string;
  act: () => void;
}

const SHOWN_MAX = 10;

export function Palette({ databases, onClose }: { databases: string[]; onClose: () => void }) {
  const [filter, setFilter] = useState('');
  const [index, setIndex] = useState(0);
  const relations = useStore(catalog).relations ?? [];
  const relationEntries = (ofSystem: boolean) =>
    relations
      .filter(({ isSystem }) => isSystem === ofSystem)
      .map(({ schema, name, kind }): Entry => ({
        icon: kind === 'v' || kind === 'm' ? 'view' : 'table',
        title: name,
        note: `${KIND_NAMES[kind]} in ${schema}`,
        act: () => navigate('schema', schema, name),
      }));
  const all: Entry[] = [
    ...PAGES.map(({ icon, title, path, digit }) => ({
      icon,
      title,
      note: digit ? `page · Alt+${digit}` : 'page',
      act: () => navigate(path),
    })),
    { icon: 'plus', title: 'New query', note: 'action', act: () => openTab() },
    { icon: 'moon', title: 'Switch between light and dark', note: 'action', act: toggleTheme },
    ...relationEntries(false),
    ...databases.map((title): Entry => ({
      icon: 'database',
      title,
      note: 'database',
      act: () => {
        if (title !== login.value?.database) confirmEnd('Change the database', () => switchDatabase(title));
      },
    })),
    ...(filter.length > 2 ? relationEntries(true) : []),
  ];
  const begins = ({ title }: Entry) => Number(title.toLowerCase().startsWith(filter.trim().toLowerCase()));
  const entries = all
    .filter(({ title }) => matches(filter, title))
    .sort((a, b) => begins(b) - begins(a))
    .slice(0, SHOWN_MAX);

  const choose = (entry: Entry | undefined) => {
    onClose();
    entry?.act();
  };
  const onKeyDown = (event: KeyboardEvent) => {
    if (event.key === 'ArrowDown') setIndex(Math.min(entries.length - 1, index + 1));
    else if (event.key === 'ArrowUp') setIndex(Math.max(0, index - 1));
    else if (event.key === 'Enter') choose(entries[index]);
    else return;
    event.preventDefault();
  };
  const onChange = (text: string) => {
    setFilter(text);
    setIndex(0);
  };
  return (
    <Modal title="Go to" kind="palette" onClose={onClose}>
      <div onKeyDown={onKeyDown}>
        <Search label="Page, table or database" value={filter} onChange={onChange} />
        <div role="listbox" aria-label="Matches">
          {entries.map((entry, i) => (
            <div
              key={i}
              role="option"
              aria-selected={i === index}
              onMouseMove={() => setIndex(i)}
              onClick={() => choose(entry)}
            >
              <Icon name={entry.icon} />
              <span>{oneLine(entry.title)}</span>
              <span class="muted">{entry.note}</span>
            </div>
          ))}
          {entries.length === 0 && <p class="table-note">Nothing has that name.</p>}
        </div>
      </div>
    </Modal>
  );
}

const SHORTCUTS: [string, ...string[]][] = [
  ['Go to a page, table or database', MODIFIER, 'K'],
  ['Open a page by the number that Go to shows', 'Alt', '1…9'],
  ['Run the selection or the statement at the cursor', MODIFIER, 'Enter'],
  ['Run the whole text', MODIFIER, 'Shift', 'Enter'],
  ['Show the estimated plan', MODIFIER, 'E'],
  ['Show the plan with actual rows', MODIFIER, 'Shift', 'E'],
  ['Cancel the running statement', 'Esc'],
  ['Save the query', MODIFIER, 'S'],
  ['Suggest names', 'Ctrl', 'Space'],
  ['Take the suggestion', 'Tab'],
  ['Comment lines out', MODIFIER, '/'],
  ['Select cells in a grid', 'Shift', 'Arrows'],
  ['Copy the selected cells', MODIFIER, 'C'],
  ['Open the value, or edit the row', 'Enter'],
];

export function Shortcuts({ onClose }: { onClose: () => void }) {
  return (
    <Dialog title="Keyboard shortcuts" onClose={onClose}>
      <div class="dialog-body shortcuts">
        {SHORTCUTS.map(([what, ...keys]) => (
          <div key={what}>
            <span>{what}</span>
            {keys.map((key) => (
              <kbd key={key}>{key}</kbd>
            ))}
          </div>
        ))}
      </div>
    </Dialog>
  );
}
