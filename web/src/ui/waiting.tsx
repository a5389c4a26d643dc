// Tells whose lock a running statement waits for. It shows nothing, and asks nothing, for one that ends at once.
import { useRef } from 'preact/hooks';
import { type Blocker, blockersOf, type Waiter } from '../api/blockers';
import { useLoad } from '../api/hooks';

const BLOCKERS_EVERY_MS = 700;

function blockerText({ pid, role, application, state }: Blocker): string {
  if (pid === 0) return 'a prepared transaction';
  const facts = [role, application, state].filter(Boolean).join(', ');
  return facts === '' ? `session ${pid}` : `session ${pid} (${facts})`;
}

interface Props {
  waiter: Waiter;
  /** How the user can cancel. */
  advice: string;
  /** Also of a statement that takes long without a lock. */
  saysIfRunning?: boolean;
}

export function Waiting({ waiter, advice, saysIfRunning }: Props) {
  const key = JSON.stringify(waiter);
  const delayed = useRef<string>(undefined);
  const load = async (signal: AbortSignal) => {
    if (delayed.current === key) return blockersOf(waiter, signal).catch(() => []);
    delayed.current = key;
    return undefined;
  };
  const { value: blockers } = useLoad(load, [key], BLOCKERS_EVERY_MS);
  if (!blockers || (blockers.length === 0 && !saysIfRunning)) return null;
  return (
    <p class="waiting" role="status">
      {blockers.length > 0 ? `Waiting for a lock of ${blockers.map(blockerText).join(' and ')}.` : 'Still running.'}{' '}
      {advice}
    </p>
  );
}
