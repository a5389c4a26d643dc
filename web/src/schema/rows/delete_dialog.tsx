// The dialog that deletes rows, and warns of what foreign keys then do to other rows.
import { useEffect, useState } from 'preact/hooks';
import { poll, useLoad } from '../../api/hooks';
import type { Task } from '../../api/task';
import { count, oneLine, plural } from '../../lib/format';
import { FormDialog } from '../../ui/dialog';
import { Badge, Facts, Failure, type Tone } from '../../ui/layout';
import { toast } from '../../ui/toast';
import { shortName, useRelations } from '../relations';
import { COUNT_MAX, countReferencing, type Effect, effectsOf, type Graph, readGraph, type Reference } from './cascades';
import type { Contents } from './read';
import { type Row, shownRow } from './shape';
import { deleteRows, MISSED } from './write';

const LISTED_MAX = 5;

const RULES: Record<Reference['onDelete'], [Tone, string]> = {
  c: ['bad', 'also deletes'],
  n: ['warn', 'sets NULL in'],
  d: ['warn', 'sets the default in'],
  r: ['info', 'is prevented by'],
  a: ['info', 'is prevented by'],
};

interface Deletion {
  contents: Contents;
  rows: Row[];
}

function amount({ count: n }: Effect): string {
  if (n === undefined) return 'any referencing rows';
  return n > COUNT_MAX ? `more than ${count(COUNT_MAX)} rows` : plural(n, 'row');
}

/** It shows each key at once, and each count when that arrives: counting may take long, or wait for a lock. */
function Cascades({ contents, rows, graph }: Deletion & { graph: Graph }) {
  const relations = useRelations();
  const { oid } = contents.source.relation;
  const [counts, setCounts] = useState(new Map<string, number | undefined>());
  const countAll = async (signal: AbortSignal) => {
    for (const key of graph(oid)) {
      const n = await countReferencing(contents, rows, key, signal).catch(() => undefined);
      setCounts((known) => new Map(known).set(key.id, n));
    }
  };
  useEffect(() => poll(countAll), []);

  const effects = effectsOf(graph, oid, counts);
  const nameOf = ({ from, table }: Reference) => {
    const relation = relations.get(from);
    return relation ? shortName(relation) : oneLine(table);
  };
  if (effects.length === 0) return null;
  return (
    <section class="cascades" aria-label="Effects on other rows">
      <h3>Through foreign keys, this</h3>
      {effects.map((effect, i) => {
        const { key, through } = effect;
        const [tone, verb] = RULES[key.onDelete];
        return (
          <p key={i} title={key.keys.map(({ name }) => name).join(', ')}>
            <Badge tone={tone}>{verb}</Badge> {amount(effect)} of <b>{nameOf(key)}</b>{' '}
            <span class="muted">
              ({oneLine(key.keys.map(({ fromColumns }) => fromColumns.join(', ')).join(' or '))})
              {through && `, through ${nameOf(through)}`}
            </span>
          </p>
        );
      })}
    </section>
  );
}

function DeletedRows({ contents, rows }: Deletion) {
  const texts = (row: Row | undefined) => shownRow(contents, row).map((cell) => oneLine(cell ?? 'NULL', 100));
  if (rows.length === 1) {
    return <Facts facts={texts(rows[0]).map((text, i) => [contents.columns[i]?.name ?? '', text])} />;
  }
  return (
    <div class="deleted-rows">
      {rows.slice(0, LISTED_MAX).map((row, i) => (
        <code key={i}>{texts(row).join(' · ')}</code>
      ))}
      {rows.length > LISTED_MAX && <span class="muted">and {count(rows.length - LISTED_MAX)} more</span>}
    </div>
  );
}

export function DeleteDialog({
  onChanged,
  onClose,
  ...deletion
}: Deletion & { onChanged: () => void; onClose: () => void }) {
  const { contents, rows } = deletion;
  const { value: graph, problem } = useLoad(readGraph, []);
  const [hasRun, setHasRun] = useState(false);
  const isOne = rows.length === 1;
  const action = async (task: Task) => {
    const { query, params } = deleteRows(contents, rows);
    const deleted = Number((await task.execute(query, params)).tag.split(' ').at(-1));
    setHasRun(true);
    onChanged();
    if (deleted >= rows.length) toast(isOne ? 'Row deleted' : `${plural(deleted, 'row')} deleted`);
    else if (isOne) throw new Error(`The row has been ${MISSED} it.`);
    else throw new Error(`Deleted ${count(deleted)} of ${count(rows.length)} rows. The rest has been ${MISSED} it.`);
  };
  return (
    <FormDialog
      isDangerous
      title={isOne ? 'Delete this row?' : `Delete ${plural(rows.length, 'row')}?`}
      verb="Delete"
      ifUnanswered="The rows may have been deleted."
      disabled={hasRun || (!graph && !problem)}
      action={action}
      onClose={onClose}
    >
      <Failure problem={problem && { message: 'The cascades of foreign keys are unknown.', detail: problem.message }} />
      {graph && <Cascades {...deletion} graph={graph} />}
      <DeletedRows {...deletion} />
    </FormDialog>
  );
}
