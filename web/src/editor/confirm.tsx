// The question before a step that would roll back the transactions of tabs.
import { plural } from '../lib/format';
import { Store, useStore } from '../lib/store';
import { FormDialog } from '../ui/dialog';
import { toastError } from '../ui/toast';
import { tabs } from './workspace';

const pending = new Store<{ verb: string; openCount: number; action: () => Promise<void> } | undefined>(undefined);

/** Takes a step that ends the sessions of `affected`: at once, unless one of them is in a transaction. */
export function confirmEnd(verb: string, step: () => void | Promise<void>, affected = tabs.value): void {
  const openCount = affected.filter(({ session }) => session.inTransaction).length;
  const action = async () => step();
  if (openCount > 0) pending.set({ verb, openCount, action });
  else action().catch(toastError);
}

export function ConfirmEnd() {
  const step = useStore(pending);
  if (!step) return null;
  return (
    <FormDialog isDangerous title="Uncommitted work" {...step} onClose={() => pending.set(undefined)}>
      <p>This rolls back {plural(step.openCount, 'open transaction')} of the SQL editor.</p>
    </FormDialog>
  );
}
