// Looking up the relations of the catalog, and naming them.
import { useMemo } from 'preact/hooks';
import { catalog, type Relation } from '../api/catalog';
import { oneLine } from '../lib/format';
import { useStore } from '../lib/store';
import { href } from '../shell/router';

export type RelationsByOid = ReadonlyMap<string | null, Relation>;

export function useRelations(): RelationsByOid {
  const { relations } = useStore(catalog);
  return useMemo(() => new Map(relations?.map((relation) => [relation.oid, relation])), [relations]);
}

/** The partitioned tables above a partition, from its parent upwards. */
export function ancestorsOf(relation: Relation, relations: RelationsByOid): Relation[] {
  const parent = relations.get(relation.parent);
  return parent ? [parent, ...ancestorsOf(parent, relations)] : [];
}

export const rootOf = (relation: Relation, relations: RelationsByOid): Relation =>
  ancestorsOf(relation, relations).at(-1) ?? relation;

export const shortName = ({ schema, name, isVisible }: Relation): string =>
  oneLine(isVisible ? name : `${schema}.${name}`);

export const RelationLink = ({ relation }: { relation: Relation | undefined }) =>
  relation ? <a href={href('schema', relation.schema, relation.name)}>{shortName(relation)}</a> : <>–</>;
