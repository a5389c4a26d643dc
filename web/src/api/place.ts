// Queries of the console's own in another database than the current one, or on this very node of a cluster.
import { type Answer, login, OWN_MARK, ServerError } from './client';
import type { Cell, Problem } from './result';

export interface Place {
  database?: string;
  /** On the node that has served the page, and not on the leader. */
  isLocal?: boolean;
}

/** As `select`. A refusal does not end the login, since host rules may refuse only that database. */
export async function selectAt<Row>(place: Place, query: string, params: Cell[], signal: AbortSignal): Promise<Row[]> {
  const response = await fetch(`query?database=${encodeURIComponent(place.database ?? login.value?.database ?? '')}`, {
    method: 'POST',
    credentials: 'omit',
    headers: {
      Authorization: `Bearer ${login.value?.token ?? ''}`,
      'Content-Type': 'application/json',
      ...(place.isLocal && { 'Rustdb-Cluster-Route': 'local' }),
    },
    body: JSON.stringify({ query: `/* search_path: pg_catalog */ ${OWN_MARK}${query}`, params }),
    signal,
  }).catch(() => undefined);
  const body: unknown = await response?.json().catch(() => undefined);
  if (!response?.ok || !body)
    throw new ServerError({ message: 'The server does not answer.', ...(body as Partial<Problem>) });
  const { columns, rows, error } = body as Answer;
  if (error) throw new ServerError(error);
  return rows.map((row) => Object.fromEntries(columns.map(({ name }, i) => [name, row[i]])) as Row);
}
