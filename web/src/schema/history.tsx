// The newest changes of a table, by transaction, and undoing one.
import { useState } from 'preact/hooks';
import { type Relation, reloadCatalog, useDefinitions } from '../api/catalog';
import { members } from '../api/events';
import { useRows } from '../api/hooks';
import type { Task } from '../api/task';
import { isSpatial } from '../grid/geometry';
import { geoJsonText } from '../grid/geometry_text';
import { count, dateTime, oneLine, plural } from '../lib/format';
import { Button } from '../ui/controls';
import { FormDialog } from '../ui/dialog';
import { Await, Badge, Card, Empty, type Tone } from '../ui/layout';
import { Table } from '../ui/table';
import { toast } from '../ui/toast';
import type { Attribute } from './attributes';
import { AlsoWritten, KeepHistoryDialog } from './keep_history';

interface Change {
  id: string;
  xid: string;
  time: string;
  role: string | null;
  op: string;
  old: string | null;
  new: string | null;
  /** The number of this table's changes in the transaction. */
  total: number;
}

const TRANSACTIONS_MAX = 50;
const CHANGES_MAX = 10;

// A large transaction must not push all others off the page.
const CHANGES = `
  select lsn || '/' || seq as id, xid::text, time, role, op, old::text, new::text, total
  from (select *, dense_rank() over (order by lsn desc) as age, count(*) over (partition by lsn) as total,
               row_number() over (partition by lsn order by seq) as n
        from rustdb_changes(array[$1::oid::regclass])) c
  where age <= ${TRANSACTIONS_MAX} and n <= ${CHANGES_MAX} order by lsn desc, seq`;

const WINDOW = `
  select substr(o, length('history=') + 1) as span from pg_class c, unnest(c.reloptions) o
  where c.oid in (select $1::oid union select relid::oid from pg_partition_ancestors($1::oid)) and o like 'history=%'`;

const TONES: Record<string, Tone> = { insert: 'good', update: 'info', delete: 'bad', truncate: 'bad' };
const SHOWN_CHARS_MAX = 80;
const CONTEXT_CHARS = 16;

/** The part of `text` in which it differs from `other`, with some characters around it. */
function difference(text: string, other: string): string {
  if (text.length <= SHOWN_CHARS_MAX) return oneLine(text);
  const shorter = Math.min(text.length, other.length);
  let [head, tail] = [0, 0];
  while (head < shorter && text[head] === other[head]) head++;
  while (head + tail < shorter && text.at(-1 - tail) === other.at(-1 - tail)) tail++;
  const [from, to] = [Math.max(0, head - CONTEXT_CHARS), Math.min(text.length, text.length - tail + CONTEXT_CHARS)];
  const half = SHOWN_CHARS_MAX / 2;
  const part =
    to - from > SHOWN_CHARS_MAX
      ? `${text.slice(from, from + half)}…${text.slice(to - half, to)}`
      : text.slice(from, to);
  return oneLine(`${from > 0 ? '…' : ''}${part}${to < text.length ? '…' : ''}`);
}

/** An update shows the key and what has changed. */
function Values({ change, attributes }: { change: Change; attributes: Attribute[] }) {
  const before = new Map(members(change.old ?? '{}'));
  const after = new Map(members(change.new ?? '{}'));
  if (change.op === 'schema') return <span class="muted">The table's definition has changed.</span>;
  const names = [...new Set([...attributes.map(({ name }) => name), ...before.keys(), ...after.keys()])];
  const isKey = (name: string) => attributes.some((a) => a.isKey && a.name === name);
  const textOf = (name: string, json = '') => {
    const isGeometry = attributes.some((a) => a.name === name && isSpatial({ type: a.baseName }));
    return isGeometry ? geoJsonText(json) : json;
  };
  return (
    <div class="wrapped values">
      {names.map((name) => {
        const [old, now] = [before.get(name), after.get(name)];
        const isChanged = change.op === 'update' && old !== now;
        if ((old ?? now) === undefined || (change.op === 'update' && !isChanged && !isKey(name))) return null;
        const [oldText, text] = [textOf(name, old ?? now), textOf(name, now ?? old)];
        return (
          <span key={name}>
            <span class="muted">{oneLine(name)}</span> {isChanged && <del>{difference(oldText, text)}</del>}{' '}
            <code>{isChanged ? difference(text, oldText) : oneLine(text, SHOWN_CHARS_MAX)}</code>
          </span>
        );
      })}
    </div>
  );
}

interface Step {
  n: number;
  table: string;
  op: string;
  key: string | null;
  conflict: string | null;
  total: number;
  conflicts: number;
}

const DRY_RUN = `
  select row_number() over () as n, table_name::text as table, op, key::text, conflict_xid::text as conflict,
         count(*) over () as total, count(conflict_xid) over () as conflicts
  from rustdb_undo($1::bigint, true) order by conflict_xid is null, n limit 8`;

function UndoDialog({
  oid,
  xid,
  onDone,
  onClose,
}: {
  oid: string;
  xid: string;
  onDone: () => void;
  onClose: () => void;
}) {
  const plan = useRows<Step>(DRY_RUN, [xid]);
  const action = async (task: Task) => {
    await task.execute('select count(*) from rustdb_undo($1::bigint)', [xid]);
    toast(`Transaction ${xid} is undone`);
    onDone();
  };
  const summary = ({ total = 0, conflicts = 0 }: Partial<Step> = {}) =>
    conflicts > 0
      ? `Later transactions have changed ${plural(conflicts, 'row')} again, so this one cannot be undone.`
      : `A new transaction reverses ${plural(total, 'change')}, in all tables. Triggers and cascades do not run.`;
  return (
    <FormDialog wide isDangerous title={`Undo transaction ${xid}?`} verb="Undo" action={action} onClose={onClose}>
      <Await data={plan}>
        {(steps) => (
          <>
            <p>{summary(steps[0])}</p>
            <Table
              rows={steps}
              rowKey={({ n }) => n}
              empty="Nothing to undo."
              columns={[
                { title: 'Table', show: (s) => oneLine(s.table) },
                { title: 'Operation', show: (s) => <Badge tone={TONES[s.op]}>{s.op}</Badge> },
                { title: 'Key', kind: 'wide', show: (s) => <code>{oneLine(s.key ?? '')}</code> },
                { title: 'Conflict', show: (s) => s.conflict && <Badge tone="bad">transaction {s.conflict}</Badge> },
              ]}
            />
          </>
        )}
      </Await>
      {plan.problem?.message.includes('no history') && <AlsoWritten oid={oid} />}
    </FormDialog>
  );
}

function Transaction({
  changes,
  attributes,
  onUndo,
}: {
  changes: Change[];
  attributes: Attribute[];
  /** Without it, the transaction cannot be undone. */
  onUndo?: () => void;
}) {
  const [first] = changes;
  if (!first) return null;
  return (
    <Card
      title={`Transaction ${first.xid}`}
      note={[dateTime(first.time), first.role && oneLine(first.role), plural(first.total, 'change')]
        .filter(Boolean)
        .join(' · ')}
      actions={
        <Button
          icon="undo"
          kind="quiet"
          disabled={!onUndo || changes.every(({ op }) => op === 'schema')}
          onClick={onUndo}
        >
          Undo
        </Button>
      }
    >
      {changes.map((change) => (
        <div key={change.id} class="change">
          <Badge tone={TONES[change.op]}>{change.op}</Badge>
          <Values change={change} attributes={attributes} />
        </div>
      ))}
      {first.total > changes.length && <p class="table-note">{count(first.total - changes.length)} more</p>}
    </Card>
  );
}

function Changes({ oid, attributes, span }: { oid: string; attributes: Attribute[]; span: string }) {
  const data = useRows<Change>(CHANGES, [oid]);
  const [undone, setUndone] = useState<string>();
  const hasKey = attributes.some(({ isKey }) => isKey);
  const reload = () => {
    data.reload();
    void reloadCatalog();
  };
  const xids = [...new Set(data.rows?.map(({ xid }) => xid))];
  return (
    <>
      <div class="bar muted">
        Changes are kept for {span}.
        {xids.length === TRANSACTIONS_MAX && ` These are the last ${xids.length} transactions.`}
        <span class="actions">
          <Button icon="refresh" kind="quiet" title="Reload" onClick={reload} />
        </span>
      </div>
      <div class="page">
        <Await data={data}>
          {(rows) =>
            rows.length === 0 ? (
              <Empty icon="clock" title="No changes yet" />
            ) : (
              xids.map((xid) => (
                <Transaction
                  key={xid}
                  changes={rows.filter((change) => change.xid === xid)}
                  attributes={attributes}
                  onUndo={hasKey ? () => setUndone(xid) : undefined}
                />
              ))
            )
          }
        </Await>
      </div>
      {undone !== undefined && (
        <UndoDialog oid={oid} xid={undone} onDone={data.reload} onClose={() => setUndone(undefined)} />
      )}
    </>
  );
}

export function TableHistory({ relation, attributes }: { relation: Relation; attributes: Attribute[] }) {
  const kept = useDefinitions<{ span: string }>(WINDOW, [relation.oid]);
  const [dialog, setDialog] = useState<{ isKept: boolean }>();
  const hasKey = attributes.some(({ isKey }) => isKey);
  const changes = (span: string) => (
    <>
      {!hasKey && (
        <div class="row-note">
          <span class="history-note">These changes cannot be undone, because the table has no primary key.</span>
          <Button kind="quiet" onClick={() => setDialog({ isKept: true })}>
            Add a primary key
          </Button>
        </div>
      )}
      <Changes oid={relation.oid} attributes={attributes} span={span} />
    </>
  );
  const offer = (
    <Empty
      icon="clock"
      title="This table keeps no history"
      note={`With one you can see who changed what, and undo it${hasKey ? '' : ' once the table has a primary key'}.`}
    >
      <Button kind="primary" onClick={() => setDialog({ isKept: false })}>
        Keep history
      </Button>
    </Empty>
  );
  return (
    <>
      <Await data={kept}>{([option]) => (option ? changes(option.span) : offer)}</Await>
      {dialog && <KeepHistoryDialog {...{ relation, attributes, ...dialog }} onClose={() => setDialog(undefined)} />}
    </>
  );
}
