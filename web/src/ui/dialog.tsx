// Modal dialogs. The browser's own element keeps the focus inside and closes on Escape.
import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { useAction } from '../api/hooks';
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

interface FormProps extends ModalProps {
  verb: string;
  isDangerous?: boolean;
  wide?: boolean;
  /** The dialog closes when this succeeds, and shows the error when it fails. */
  action: () => Promise<unknown>;
}

export function FormDialog({ verb, isDangerous, action, children, ...dialog }: FormProps) {
  const { busy, problem, start } = useAction();
  const submit = (event: Event) => {
    event.preventDefault();
    if (!busy) start(() => action().then(dialog.onClose));
  };
  return (
    <Dialog {...dialog}>
      <form onSubmit={submit}>
        <div class="dialog-body">{children}</div>
        <Failure problem={problem} />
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
