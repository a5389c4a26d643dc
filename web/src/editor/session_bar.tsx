// What a tab shows of its session: role, search path and transaction, or that it was lost.
import { useRows } from '../api/hooks';
import { oneLine } from '../lib/format';
import { Button } from '../ui/controls';
import { Icon } from '../ui/icon';
import { Badge } from '../ui/layout';
import type { SessionState } from './session';

const DEFAULTS = `select current_user as role, current_setting('search_path') as "searchPath"`;

function Identity({ role = '…', searchPath = '…' }: Pick<SessionState, 'role' | 'searchPath'>) {
  return (
    <>
      <span class="session-fact" title={role}>
        role <code>{oneLine(role)}</code>
      </span>
      <span class="session-fact" title={searchPath}>
        search path <code>{oneLine(searchPath) || '""'}</code>
      </span>
    </>
  );
}

/** What a new session will begin with. */
const DefaultIdentity = () => <Identity {...useRows<SessionState>(DEFAULTS).rows?.[0]} />;

function consequence({ transaction, wasRunning }: SessionState): string {
  if (wasRunning) return 'A statement was running: check whether it has committed before you repeat it.';
  return transaction === 'none' ? '' : 'Its transaction was not committed.';
}

export function LostSession({ state, onRenew }: { state: SessionState; onRenew: () => void }) {
  return (
    <div class="session-lost" role="alert">
      <Icon name="plug" />
      <div>
        <p>
          <strong>This tab has lost its session.</strong> {state.reason?.message}
        </p>
        <p class="muted">{consequence(state)} A new session has none of its settings and temporary tables.</p>
        <p class="session-facts">
          It had <Identity {...state} />
        </p>
      </div>
      <Button onClick={onRenew}>Start a new session</Button>
    </div>
  );
}

interface Props {
  state: SessionState;
  isRunning: boolean;
  onFinish: (command: 'commit' | 'rollback') => void;
}

export function SessionBar({ state, isRunning, onFinish }: Props) {
  const { phase, pid, transaction } = state;
  const tone = transaction === 'failed' ? 'bad' : 'warn';
  return (
    <div class={`session-bar ${transaction === 'none' ? '' : tone}`} role="group" aria-label="Session of the tab">
      <div class="session-facts">
        <span class="session-id" title={phase === 'new' ? 'It begins with the first run' : 'pg_backend_pid()'}>
          <span class={`dot ${phase === 'open' ? 'good' : 'plain'}`} />
          {phase === 'open' ? `Session ${pid ?? ''}` : 'New session'}
        </span>
        {phase === 'open' ? <Identity {...state} /> : <DefaultIdentity />}
      </div>
      {transaction !== 'none' && (
        <div class="actions">
          <Badge tone={tone}>Transaction {transaction}</Badge>
          {transaction === 'open' && (
            <Button disabled={isRunning} onClick={() => onFinish('commit')}>
              Commit
            </Button>
          )}
          <Button disabled={isRunning} onClick={() => onFinish('rollback')}>
            Roll back
          </Button>
        </div>
      )}
    </div>
  );
}
