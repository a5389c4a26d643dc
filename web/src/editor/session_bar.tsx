// What a tab shows of its session: role, search path and transaction, or that it was lost.
import { useEffect } from 'preact/hooks';
import { poll } from '../api/hooks';
import { oneLine } from '../lib/format';
import { Button } from '../ui/controls';
import { Icon } from '../ui/icon';
import { Badge } from '../ui/layout';
import type { Session, SessionState } from './session';

/** The server reports the end of a token with the code and text of pg_terminate_backend. */
const ADMIN_SHUTDOWN = '57P01';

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

function consequence({ transaction, wasRunning }: SessionState): string {
  if (wasRunning) return 'A statement was running: check whether it has committed before you repeat it.';
  return transaction === 'none' ? '' : 'Its transaction was not committed.';
}

export function LostSession({ state, onRenew }: { state: SessionState; onRenew: () => void }) {
  const { reason, refusal } = state;
  return (
    <div class="session-lost" role="alert">
      <Icon name="plug" />
      <div>
        <p>
          <strong>{refusal ? 'This tab has no session.' : 'This tab has lost its session.'}</strong> {reason?.message}
          {reason?.code === ADMIN_SHUTDOWN && ' (or the login has expired)'}
        </p>
        <p class="muted">
          {refusal
            ? `Each run is one transaction, so use Run all for statements that belong together. The WebSocket was refused: ${refusal.message}`
            : `${consequence(state)} A new session has none of its settings and temporary tables.`}
        </p>
        <p class="session-facts">
          {refusal ? 'Each run begins with' : 'It had'} <Identity {...state} />
        </p>
      </div>
      <Button onClick={onRenew}>{refusal ? 'Go on without a session' : 'Start a new session'}</Button>
    </div>
  );
}

interface Props {
  session: Session;
  state: SessionState;
  isRunning: boolean;
  onFinish: (command: 'commit' | 'rollback') => void;
}

export function SessionBar({ session, state, isRunning, onFinish }: Props) {
  const { phase, pid, transaction, refusal } = state;
  const showsDefaults = phase === 'new' && !isRunning;
  // A run loads them too, and reports the error.
  useEffect(
    () => (showsDefaults ? poll((signal) => session.loadDefaults(signal).catch(() => undefined)) : undefined),
    [showsDefaults],
  );
  const tone = transaction === 'failed' ? 'bad' : 'warn';
  return (
    <div class={`session-bar ${transaction === 'none' ? '' : tone}`} role="group" aria-label="Session of the tab">
      <div class="session-facts">
        {refusal ? (
          <span title={refusal.message}>
            <Badge tone="warn">No session: each run is one transaction</Badge>
          </span>
        ) : (
          <span class="session-id" title={phase === 'new' ? 'It begins with the first run' : 'pg_backend_pid()'}>
            <span class={`dot ${phase === 'open' ? 'good' : 'plain'}`} />
            {phase === 'open' ? `Session ${pid ?? ''}` : 'New session'}
          </span>
        )}
        <Identity {...state} />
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
