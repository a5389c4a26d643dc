// The rows that the page Tables shows, with the condition and the order that the user has chosen for them.
import { useMemo, useState } from 'preact/hooks';
import { login } from '../../api/client';
import { useLoad } from '../../api/hooks';
import { newMark } from '../../api/task';
import { load, save } from '../../lib/store';
import { readRows, type RowSource } from './read';
import type { RowQuery } from './select';
import { identityText, type Row } from './shape';

export const FIRST_ROWS = 1000;

/** Names a role's view of a relation. */
export const viewKey = ({ relation, match }: RowSource): string =>
  `rows.${JSON.stringify([login.value?.user, login.value?.database, relation.oid, match])}`;

/**
 * Rows are given only for the present condition. During a reload, and while they load in another order or in a greater
 * number, the earlier ones stay, with the query that they were read with.
 *
 * The condition and the order are in the window's storage and not in the URL, so that a link can run no SQL.
 */
export function useContents(source: RowSource) {
  const [mark] = useState(newMark);
  const [query, setQuery] = useState<RowQuery>(() => ({
    ...load('sessionStorage', viewKey(source), { filter: '' }),
    limit: FIRST_ROWS,
  }));
  // One row more tells whether there are more.
  const { value, problem, isBusy, reload } = useLoad(
    (signal) => readRows(source, { ...query, limit: query.limit + 1 }, { signal, mark }),
    [query.filter],
  );
  const change = (changes: Partial<RowQuery> = {}) => {
    const next = { ...query, ...changes };
    save('sessionStorage', viewKey(source), { filter: next.filter, order: next.order });
    setQuery(next);
    reload();
  };

  // Until the reload, the next edit of a saved row must begin with its new values and its new ctid.
  const [patched, setPatched] = useState<{ of: typeof value; rows: Row[] }>();
  const contents = useMemo(
    () => (value && patched?.of === value ? { ...value, rows: patched.rows } : value),
    [value, patched],
  );
  const replace = (old: Row, saved: Row) => {
    if (!contents) return;
    const identity = identityText(contents, old);
    const rows = contents.rows.map((row) => (identityText(contents, row) === identity ? saved : row));
    setPatched({ of: value, rows });
  };
  const rowCount = contents ? Math.min(contents.rows.length, contents.query.limit - 1) : 0;
  return { contents, rowCount, problem, isBusy, mark, query, change, replace };
}
