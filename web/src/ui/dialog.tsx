// Modal dialogs. The browser's own element keeps the focus inside and closes on Escape.
import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { useAction } from '../api/hooks';
import { Task } from '../api/task';
import { px } from '../lib/format';
import { Button, Check } from './controls';
import { Failure } from './layout';
import { Waiting } from './waiting';

/** A rectangle of the window, in pixels. */
export interface Anchor {
  left: number;
  top: number;
  width: number;
}

interface ModalProps {
  title: string;
  /** What the dialog is to cover. Without it, the dialog is in the middle of the window. */
  anchor?: Anchor;
  /** A click beside the dialog closes it. */
  isDismissible?: boolean;
  onClose: () => void;
  children: ComponentChildren;
}

export function Modal(props: ModalProps & { kind?: 'wide' | 'palette' }) {
  const { title, onClose, children, kind, anchor, isDismissible } = props;
  const ref = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const dialog = ref.current;
    dialog?.showModal();
    const find = (selector: string) => dialog?.querySelector<HTMLElement>(selector);
    (find('[autofocus]:enabled') ?? find('input:enabled, textarea:enabled, select'))?.focus();
    return () => dialog?.close(); // gives the focus back
  }, []);
  // The event of a dialog that was removed must not close the one that has taken its place.
  const onClosed = ({ currentTarget }: { currentTarget: HTMLElement }) => currentTarget.isConnected && onClose();
  const place = anchor && { '--left': px(anchor.left), '--top': px(anchor.top), '--width': px(anchor.width) };
  return (
    <dialog
      ref={ref}
      class={anchor ? 'anchored' : kind}
      style={place}
      aria-label={title}
      closedby={isDismissible ? 'any' : undefined}
      onClose={onClosed}
    >
      {children}
    </dialog>
  );
}

export function Dialog({ children, wide, ...modal }: ModalProps & { wide?: boolean }) {
  const { title, onClose } = modal;
  return (
    <Modal {...modal} kind={wide ? 'wide' : undefined}>
      <header>
        <h2>{title}</h2>
        <Button icon="close" kind="quiet" title="Close" onClick={onClose} />
      </header>
      {children}
    </Modal>
  );
}

interface FormProps extends ModalProps {
  verb: string;
  isDangerous?: boolean;
  /** The action cannot be started yet. */
  disabled?: boolean;
  wide?: boolean;
  /** What to say if the server's answer gets lost. */
  ifUnanswered?: string;
  /**
   * The dialog closes when this succeeds, and shows the error when it fails. It must send its requests through `task`,
   * which is canceled when the dialog goes away.
   */
  action: (task: Task) => Promise<unknown>;
}

const UNANSWERED = 'The action may have been carried out.';

/** The fields are disabled while the action runs, since it would not see a change of them. */
export function FormDialog({ verb, isDangerous, disabled, ifUnanswered, action, children, ...dialog }: FormProps) {
  const { busy, problem, start } = useAction();
  const [task] = useState(() => new Task());
  const [mayRepeat, setMayRepeat] = useState(false);
  const focused = useRef<Element | null>(null);
  useLayoutEffect(() => () => task.cancel(), [task]);
  useLayoutEffect(() => {
    if (problem && focused.current instanceof HTMLElement) focused.current.focus();
  }, [problem]);
  const isBlocked = busy || disabled === true || (problem?.isUnanswered === true && !mayRepeat);
  const submit = (event: Event & { currentTarget: HTMLElement }) => {
    event.preventDefault();
    if (isBlocked) return;
    focused.current = document.activeElement;
    event.currentTarget.focus(); // a disabled field would swallow Escape
    setMayRepeat(false);
    start(() => action(task).then(dialog.onClose));
  };
  return (
    <Dialog {...dialog}>
      <form tabIndex={-1} onSubmit={submit}>
        <fieldset class="dialog-body" disabled={busy}>
          {children}
        </fieldset>
        <Failure problem={problem}>
          {problem?.isUnanswered && (
            <>
              <p>{ifUnanswered ?? UNANSWERED} Check that before you repeat it.</p>
              <Check label="Send it again" value={mayRepeat} onChange={setMayRepeat} />
            </>
          )}
        </Failure>
        {busy && (
          <Waiting waiter={{ text: task.mark }} advice="Closing this dialog cancels the action." saysIfRunning />
        )}
        <footer>
          <Button onClick={dialog.onClose}>Close</Button>
          <Button submits kind={isDangerous ? 'danger' : 'primary'} disabled={isBlocked}>
            {verb}
          </Button>
        </footer>
      </form>
    </Dialog>
  );
}
