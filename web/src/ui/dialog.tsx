// Modal dialogs. The browser's own element keeps the focus inside and closes on Escape.
import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { useAction, useLoad } from '../api/hooks';
import { type Blocker, Task } from '../api/task';
import { Button } from './controls';
import { Failure } from './layout';

interface ModalProps {
  title: string;
  onClose: () => void;
  children: ComponentChildren;
}

export function Modal({ title, onClose, children, kind }: ModalProps & { kind?: 'wide' | 'palette' }) {
  const ref = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const dialog = ref.current;
    dialog?.showModal();
    const find = (selector: string) => dialog?.querySelector<HTMLElement>(selector);
    (find('[autofocus]:enabled') ?? find('input:enabled, textarea:enabled, select'))?.focus();
    return () => dialog?.close(); // gives the focus back
  }, []);
  return (
    <dialog ref={ref} class={kind} aria-label={title} onClose={onClose}>
      {children}
    </dialog>
  );
}

export function Dialog({ title, onClose, children, wide }: ModalProps & { wide?: boolean }) {
  return (
    <Modal title={title} onClose={onClose} kind={wide ? 'wide' : undefined}>
      <header>
        <h2>{title}</h2>
        <Button icon="close" kind="quiet" title="Close" onClick={onClose} />
      </header>
      {children}
    </Modal>
  );
}

const BLOCKERS_EVERY_MS = 700;

function blockerText({ pid, role, application, state }: Blocker): string {
  if (pid === 0) return 'a prepared transaction';
  const facts = [role, application, state].filter(Boolean).join(', ');
  return facts === '' ? `session ${pid}` : `session ${pid} (${facts})`;
}

/** Tells why a task has not ended. It shows nothing, and asks nothing, for one that ends at once. */
function Waiting({ task }: { task: Task }) {
  const isFirst = useRef(true);
  const load = async (signal: AbortSignal) => {
    if (!isFirst.current) return task.blockers(signal).catch(() => []);
    isFirst.current = false;
    return undefined;
  };
  const { value: blockers } = useLoad(load, [task], BLOCKERS_EVERY_MS);
  if (!blockers) return null;
  return (
    <p class="waiting" role="status">
      {blockers.length > 0 ? `Waiting for a lock of ${blockers.map(blockerText).join(' and ')}.` : 'Still running.'}{' '}
      Closing this dialog cancels the action.
    </p>
  );
}

interface FormProps extends ModalProps {
  verb: string;
  isDangerous?: boolean;
  wide?: boolean;
  /**
   * The dialog closes when this succeeds, and shows the error when it fails. It must send its requests through `task`,
   * which is canceled when the dialog goes away.
   */
  action: (task: Task) => Promise<unknown>;
}

export function FormDialog({ verb, isDangerous, action, children, ...dialog }: FormProps) {
  const { busy, problem, start } = useAction();
  const [task] = useState(() => new Task());
  useLayoutEffect(() => () => task.cancel(), [task]);
  const submit = (event: Event) => {
    event.preventDefault();
    if (!busy) start(() => action(task).then(dialog.onClose));
  };
  return (
    <Dialog {...dialog}>
      <form onSubmit={submit}>
        <div class="dialog-body">{children}</div>
        <Failure problem={problem} />
        {busy && <Waiting task={task} />}
        <footer>
          <Button onClick={dialog.onClose}>Close</Button>
          <Button submits kind={isDangerous ? 'danger' : 'primary'} disabled={busy}>
            {verb}
          </Button>
        </footer>
      </form>
    </Dialog>
  );
}
