// Turning on a table's history, and giving the table the primary key that an undo needs.
import { useState } from 'preact/hooks';
import { type Relation, reloadCatalog } from '../api/catalog';
import { useRows } from '../api/hooks';
import type { Task } from '../api/task';
import { oneLine } from '../lib/format';
import { ident, literal, qualified } from '../lib/sql';
import { Field, Select } from '../ui/controls';
import { FormDialog } from '../ui/dialog';
import type { Attribute } from './attributes';

const SPANS = ['1 hour', '1 day', '7 days', '30 days'].map((text) => [text, text] as const);

/** The log records only that a transaction has written to some table without a history. These are the likely ones. */
const ALSO_WRITTEN = `
  select c.oid::regclass::text as name from pg_class c
  where c.relkind in ('r', 'p') and not c.relispartition and c.oid <> $1::oid
    and c.relnamespace not in ('pg_catalog'::regnamespace, 'information_schema'::regnamespace)
    and not exists (select from unnest(c.reloptions) o where o like 'history=%')
    and (c.oid in (with recursive reached (oid) as (
                     select $1::oid union
                     select conrelid from pg_constraint join reached on confrelid = reached.oid
                     where confdeltype in ('c', 'n', 'd') or confupdtype in ('c', 'n', 'd'))
                   select oid from reached)
         or exists (select from pg_trigger t join pg_proc f on f.oid = tgfoid
                    where tgrelid = $1::oid and not tgisinternal
                      and lower(c.relname) = any (regexp_split_to_array(lower(prosrc), '[^[:alnum:]_$]+'))))
  order by 1 limit 20`;

/** Names the tables without a history that a change of this one can reach. */
export function AlsoWritten({ oid }: { oid: string }) {
  const names = useRows<{ name: string }>(ALSO_WRITTEN, [oid]).rows?.map(({ name }) => oneLine(name)) ?? [];
  if (names.length === 0) return null;
  return (
    <p class="history-note">
      Foreign keys or triggers of this table write to {names.join(', ')}, without a history. A transaction that does so
      cannot be undone.
    </p>
  );
}

/** The choices of a primary key: the label, and the actions of ALTER TABLE that make it. */
function keyChoices(attributes: Attribute[]): (readonly [action: string, label: string])[] {
  const names = attributes.map(({ name }) => name);
  let free = 'id';
  for (let n = 2; names.includes(free); n++) free = `id_${n}`;
  return [
    [
      `add ${ident(free)} bigint generated always as identity primary key`,
      `a new column ${free} that numbers the rows`,
    ],
    ...names.map((name) => [`add primary key (${ident(name)})`, `the column ${oneLine(name)}`] as const),
  ];
}

interface Props {
  relation: Relation;
  attributes: Attribute[];
  /** The table has a history already, and only lacks the key. */
  isKept: boolean;
  onClose: () => void;
}

export function KeepHistoryDialog({ relation, attributes, isKept, onClose }: Props) {
  const choices = keyChoices(attributes);
  const hasKey = attributes.some(({ isKey }) => isKey);
  const [span, setSpan] = useState('7 days');
  const [key, setKey] = useState(isKept ? (choices[0]?.[0] ?? '') : '');
  const action = async (task: Task) => {
    const changes = [key, isKept ? '' : `set (history = ${literal(span)})`].filter(Boolean);
    const table = qualified(relation.schema, relation.name);
    await task.execute(changes.map((change) => `alter table ${table} ${change}`).join('; '));
    await reloadCatalog();
  };
  return (
    <FormDialog
      title={isKept ? 'Add a primary key?' : "Keep this table's history?"}
      verb={isKept ? 'Add' : 'Keep'}
      action={action}
      onClose={onClose}
    >
      {!isKept && (
        <>
          <Field label="For">
            <Select options={SPANS} value={span} onChange={setSpan} />
          </Field>
          <p>Deleted rows stay readable for that long, and each write also stores its old and new row.</p>
        </>
      )}
      {!hasKey && (
        <>
          <p class="history-note">This table has no primary key. Only changes made after it has one can be undone.</p>
          <Field label="Primary key">
            <Select options={isKept ? choices : [['', 'none'], ...choices]} value={key} onChange={setKey} />
          </Field>
        </>
      )}
      <AlsoWritten oid={relation.oid} />
    </FormDialog>
  );
}
