// Says why rows or columns are missing.
import { oneLine } from '../../lib/format';
import type { Contents } from './read';

export function Restrictions({
  contents: { policies, hidden },
  saysIfNone,
}: {
  contents: Contents;
  saysIfNone: boolean;
}) {
  const notes = [
    policies === null && saysIfNone && 'Row-level security does not restrict this role here.',
    policies?.length === 0 && 'No policy lets this role read rows.',
    policies?.length && `Policies that apply: ${oneLine(policies.join(', '))}.`,
    hidden.length > 0 && `Columns that this role may not read: ${oneLine(hidden.join(', '))}.`,
  ].filter(Boolean);
  return notes.length > 0 ? <p class="row-note muted">{notes.join(' ')}</p> : null;
}
