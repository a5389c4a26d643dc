// The statements that this role has run in this browser.
import { useState } from 'preact/hooks';
import { dateTime, duration } from '../lib/format';
import { useStore } from '../lib/store';
import { Button, matches, Search } from '../ui/controls';
import { SqlText } from '../ui/sql_text';
import { clearHistory, history, openTab } from './workspace';

export function History() {
  const [filter, setFilter] = useState('');
  const entries = useStore(history).filter(({ text }) => matches(filter, text));
  return (
    <aside class="side history" aria-label="History">
      <header>
        <Search label="Search history" value={filter} onChange={setFilter} />
        <Button icon="trash" kind="quiet" title="Clear history" onClick={clearHistory} />
      </header>
      {entries.length === 0 && <p class="table-note">No statements.</p>}
      {entries.map(({ text, database, time, elapsedMs, outcome, failed }) => (
        <button key={text} type="button" title={`${dateTime(time)} in ${database}`} onClick={() => openTab(text)}>
          <SqlText text={text} />
          <span class="muted">
            <span class={`dot ${failed ? 'bad' : 'good'}`} /> {outcome} · {duration(elapsedMs)}
          </span>
        </button>
      ))}
    </aside>
  );
}
