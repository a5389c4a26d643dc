// The dialog that is open above a relation's rows.
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { login, loginEnd } from '../../api/client';
import type { Kept } from '../../lib/kept';
import type { Anchor } from '../../ui/dialog';
import type { Contents } from './read';
import type { Row } from './shape';

/** A dialog keeps the rows that it was opened with, whatever is loaded afterwards. `kept` has the user's drafts. */
export type Opened =
  | { kind: 'viewer' }
  | { kind: 'insert'; kept: Kept }
  | { kind: 'export'; contents: Contents }
  | { kind: 'delete'; contents: Contents; rows: Row[] }
  | { kind: 'edit' | 'value'; kept: Kept; contents: Contents; row: Row; column: number; anchor?: Anchor };

/** By the keys of their views, which name the role. */
const interrupted = new Map<string, Opened>();

/** If the login ends by itself during an edit, the dialog comes back with its drafts when the role signs in again. */
export function useOpened(viewKey: string) {
  const [opened, setOpened] = useState(interrupted.get(viewKey));
  const latest = useRef(opened);
  latest.current = opened;
  useLayoutEffect(() => {
    interrupted.delete(viewKey);
    return () => {
      const dialog = latest.current;
      const isDraft = dialog?.kind === 'edit' || dialog?.kind === 'insert';
      if (isDraft && !login.value && loginEnd.value) interrupted.set(viewKey, dialog);
    };
  }, []);
  return [opened, setOpened] as const;
}
