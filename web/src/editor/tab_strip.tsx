// The row of tabs. A dot marks one that runs, is in a transaction or has lost its session.
import { useState } from 'preact/hooks';
import { dateTime, oneLine } from '../lib/format';
import { useStore } from '../lib/store';
import { Button } from '../ui/controls';
import { Dialog } from '../ui/dialog';
import { Icon } from '../ui/icon';
import { SqlText } from '../ui/sql_text';
import { type ClosedTab, closedTabs, setClosedTabs } from './closed';
import { confirmEnd } from './confirm';
import { showsExplorer } from './explorer';
import { closeTab, openTab, selectTab, type Tab } from './workspace';

function titleOf({ name, text }: Pick<Tab, 'name' | 'text'>): string {
  const line = name ?? /\S.*/.exec(text)?.[0].replace(/^--\s*/, '');
  return line ? oneLine(line, 28) : 'New query';
}

function Mark({ tab }: { tab: Tab }) {
  const { phase, transaction } = useStore(tab.session.state);
  if (tab.run?.state === 'running') return <span class="dot live" title="Running" />;
  if (phase === 'lost') return <span class="dot plain" title="Session lost" />;
  if (transaction === 'none') return <Icon name={tab.name === undefined ? 'editor' : 'bookmark'} />;
  return <span class={`dot ${transaction === 'open' ? 'warn' : 'bad'}`} title={`Transaction ${transaction}`} />;
}

function ClosedTabs() {
  const list = useStore(closedTabs);
  const [isOpen, setIsOpen] = useState(false);
  const reopen = (tab: ClosedTab) => {
    setIsOpen(false);
    openTab(tab.text, tab.name);
    setClosedTabs(closedTabs.value.filter((other) => other !== tab));
  };
  if (list.length === 0) return null;
  return (
    <>
      <Button icon="undo" kind="quiet" title="Reopen a closed tab" onClick={() => setIsOpen(true)} />
      {isOpen && (
        <Dialog isDismissible title="Closed tabs" onClose={() => setIsOpen(false)}>
          <div class="dialog-body">
            <ul class="saved-queries">
              {list.map((tab) => (
                <li key={tab.text}>
                  <button type="button" onClick={() => reopen(tab)}>
                    <b>{[tab.name && titleOf(tab), dateTime(tab.time)].filter(Boolean).join(' · ')}</b>
                    <SqlText text={tab.text} />
                  </button>
                </li>
              ))}
            </ul>
          </div>
        </Dialog>
      )}
    </>
  );
}

export function TabStrip({ list, active }: { list: Tab[]; active: Tab }) {
  const withExplorer = useStore(showsExplorer);
  const close = (tab: Tab) => confirmEnd('Close the tab', () => closeTab(tab), [tab]);
  return (
    <div class="tab-strip">
      <Button
        icon="panel"
        kind="quiet"
        title="Objects and saved queries"
        pressed={withExplorer}
        onClick={() => showsExplorer.set(!withExplorer)}
      />
      {list.map((tab) => (
        <div key={tab.id} class={`tab ${tab === active ? 'active' : ''}`}>
          <button type="button" aria-current={tab === active} onClick={() => selectTab(tab.id)}>
            <Mark tab={tab} />
            {titleOf(tab)}
          </button>
          <Button icon="close" kind="quiet" title="Close tab" onClick={() => close(tab)} />
        </div>
      ))}
      <Button icon="plus" kind="quiet" title="New tab" onClick={() => openTab()} />
      <ClosedTabs />
    </div>
  );
}
