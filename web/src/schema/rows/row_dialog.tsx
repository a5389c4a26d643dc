// The dialogs that add, change and delete a row.
import { useState } from 'preact/hooks';
import type { Cell } from '../../api/result';
import type { Task } from '../../api/task';
import { oneLine } from '../../lib/format';
import { FormDialog } from '../../ui/dialog';
import { Facts } from '../../ui/layout';
import { toast } from '../../ui/toast';
import { DEFAULT, deleteRow, type Draft, insertRow, type RowShape, type Statement, updateRow } from './statements';
import { ValueField } from './value_field';

interface Props {
  shape: RowShape;
  onChanged: () => void;
  onClose: () => void;
}

async function changeOneRow(
  task: Task,
  { query, params }: Statement,
  done: string,
  onChanged: () => void,
): Promise<void> {
  const { tag } = await task.execute(query, params);
  onChanged();
  if (tag === 'INSERT 0 0') toast('A trigger or a rule has redirected or skipped the row');
  else if (!tag.endsWith(' 0')) toast(done);
  else
    throw new Error(
      'The row has been changed or deleted meanwhile, or a policy or a trigger protects it. Close this and open it again.',
    );
}

/** Without `row` it adds one. */
export function RowDialog({ shape, row, focused, onChanged, onClose }: Props & { row?: Cell[]; focused?: number }) {
  const initial = row ?? shape.columns.map((): Draft => DEFAULT);
  const [drafts, setDrafts] = useState<Draft[]>(initial);
  const action = async (task: Task) => {
    if (!row) await changeOneRow(task, insertRow(shape, drafts), 'Row added', onChanged);
    else if (drafts.some((draft, i) => draft !== row[i]))
      await changeOneRow(task, updateRow(shape, row, drafts), 'Row saved', onChanged);
  };
  return (
    <FormDialog wide title={row ? 'Edit row' : 'Add row'} verb="Save" action={action} onClose={onClose}>
      {shape.columns.map((attribute, i) => (
        <ValueField
          key={attribute.name}
          attribute={attribute}
          initial={initial[i] ?? null}
          value={drafts[i] ?? null}
          isFocused={i === focused}
          onChange={(draft) => setDrafts(drafts.with(i, draft))}
        />
      ))}
      <p class="muted">Enter saves. Shift+Enter begins a new line.</p>
    </FormDialog>
  );
}

export function DeleteDialog({ shape, row, onChanged, onClose }: Props & { row: Cell[] }) {
  const action = (task: Task) => changeOneRow(task, deleteRow(shape, row), 'Row deleted', onChanged);
  return (
    <FormDialog isDangerous title="Delete this row?" verb="Delete" action={action} onClose={onClose}>
      <Facts facts={shape.columns.map(({ name }, i) => [name, oneLine(row[i] ?? 'NULL', 100)])} />
    </FormDialog>
  );
}
