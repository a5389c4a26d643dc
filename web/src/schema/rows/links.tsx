// Links from a row along foreign keys, in both directions.
//
// A link is #/schema/SCHEMA/TABLE/COLUMN/VALUE/... It holds no SQL, so a link that somebody sends cannot run any.
import { oneLine } from '../../lib/format';
import { href } from '../../shell/router';
import { Icon } from '../../ui/icon';
import { Failure } from '../../ui/layout';
import type { Attribute } from '../attributes';
import type { ForeignKey } from '../foreign_keys';
import { shortName, useRelations } from '../relations';
import type { References } from './references';
import type { Match } from './select';
import type { Row } from './shape';

export const matchOf = (parts: string[]): Match =>
  parts.flatMap((name, i): Match => (i % 2 === 0 && name !== '' ? [[name, parts[i + 1] ?? '']] : []));

export function RowLinks({ references, columns, row }: { references: References; columns: Attribute[]; row?: Row }) {
  const relations = useRelations();
  const { outgoing, incoming, problem } = references;
  if (outgoing.length + incoming.length === 0) return <Failure problem={problem} />;
  const values = new Map(columns.map(({ name }, i) => [name, row?.[i]]));

  const link = (key: ForeignKey, isOutgoing: boolean) => {
    const target = relations.get(isOutgoing ? key.to : key.from);
    if (!target) return null;
    const [here, there] = isOutgoing ? [key.fromColumns, key.toColumns] : [key.toColumns, key.fromColumns];
    const parts = here.flatMap((name, i) => [there[i], values.get(name)]);
    const isComplete = parts.every((part) => typeof part === 'string');
    return (
      <a
        key={key.oid}
        class="chip"
        title={`${isOutgoing ? 'The row that this one references' : 'The rows that reference this one'}, by ${key.name}`}
        href={isComplete ? href('schema', target.schema, target.name, ...parts) : undefined}
      >
        <Icon name={isOutgoing ? 'outgoing' : 'incoming'} />
        <b>{shortName(target)}</b> <span class="muted">{oneLine(key.fromColumns.join(', '))}</span>
      </a>
    );
  };
  return (
    <div class="row-links" role="group" aria-label="Related rows">
      <span class="muted">{row ? 'Related rows' : 'Select a row'}</span>
      {outgoing.map((key) => link(key, true))}
      {incoming.map((key) => link(key, false))}
    </div>
  );
}
