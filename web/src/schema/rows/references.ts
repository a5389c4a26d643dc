// The foreign keys that start from a relation or lead to it. A partition has those of the tables above it.
import { type Relation, useDefinitions } from '../../api/catalog';
import type { Problem } from '../../api/result';
import { type ForeignKey, foreignKeysQuery } from '../foreign_keys';
import { ancestorsOf, useRelations } from '../relations';

export interface References {
  outgoing: ForeignKey[];
  incoming: ForeignKey[];
  problem?: Problem;
}

const KEYS = foreignKeysQuery('conrelid = any ($1::oid[]) or confrelid = any ($1::oid[])');

export function useReferences(relation: Relation): References {
  const own = [relation, ...ancestorsOf(relation, useRelations())].map(({ oid }) => oid);
  const { rows: keys = [], problem } = useDefinitions<ForeignKey>(KEYS, [`{${own.join()}}`]);
  return {
    outgoing: keys.filter(({ from }) => own.includes(from)),
    incoming: keys.filter(({ to }) => own.includes(to)),
    problem,
  };
}
