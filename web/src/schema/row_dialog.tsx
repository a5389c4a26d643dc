// The dialogs that add, change and delete a row.
import { useRef, useState } from 'preact/hooks';
import { execute } from '../api/client';
import type { Cell } from '../api/result';
import { oneLine } from '../lib/format';
import { Check } from '../ui/controls';
import { FormDialog } from '../ui/dialog';
import { Facts } from '../ui/layout';
import { toast } from '../ui/toast';
import { type Attribute, deleteRow, type Edits, insertRow, type Statement, updateRow } from './attributes';

interface Props {
  table: string;
  attributes: Attribute[];
  onChanged: () => void;
  onClose: () => void;
}

async function changeOneRow({ query, params }: Statement, done: string, onChanged: () => void): Promise<void> {
  const { tag } = await execute(query, params);
  onChanged();
  if (tag.endsWith(' 0'))
    throw new Error('The row has been changed or deleted meanwhile. Close this and open it again.');
  toast(done);
}

interface ValueProps {
  attribute: Attribute;
  value: Cell | undefined;
  isFocused: boolean;
  onChange: (value: Cell | undefined) => void;
  /** What the field holds when NULL is switched off. */
  fallback: string | undefined;
}

function ValueField({ attribute, value, isFocused, fallback, onChange }: ValueProps) {
  const area = useRef<HTMLTextAreaElement>(null);
  const onKeyDown = (event: KeyboardEvent) => {
    if (event.key !== 'Enter' || event.shiftKey || event.isComposing) return;
    event.preventDefault();
    area.current?.form?.requestSubmit();
  };
  const { name, type, notNull, isGenerated } = attribute;
  return (
    <div class="value-field">
      <div>
        <b>{oneLine(name)}</b>
        <span class="muted">{type}</span>
      </div>
      <textarea
        ref={area}
        aria-label={name}
        autofocus={isFocused}
        rows={Math.min(8, value?.split('\n').length ?? 1)}
        spellcheck={false}
        disabled={isGenerated}
        placeholder={
          value === null ? 'NULL' : value === undefined ? (attribute.default ?? (notNull ? '' : 'NULL')) : ''
        }
        value={value ?? ''}
        onInput={(event) => onChange(event.currentTarget.value)}
        onKeyDown={onKeyDown}
      />
      {!notNull && !isGenerated && (
        <Check label="NULL" value={value === null} onChange={(isNull) => onChange(isNull ? null : fallback)} />
      )}
    </div>
  );
}

/** Without `row` it adds one. */
export function RowDialog({
  table,
  attributes,
  row,
  focused,
  onChanged,
  onClose,
}: Props & { row?: Cell[]; focused?: number }) {
  const [values, setValues] = useState<Edits>(row ?? attributes.map(() => undefined));
  const edits = values.map((value, i) => (value === row?.[i] ? undefined : value));
  const action = async () => {
    if (!row) await changeOneRow(insertRow(table, attributes, edits), 'Row added', onChanged);
    else if (edits.some((value) => value !== undefined))
      await changeOneRow(updateRow(table, attributes, row, edits), 'Row saved', onChanged);
  };
  return (
    <FormDialog wide title={row ? 'Edit row' : 'Add row'} verb="Save" action={action} onClose={onClose}>
      {attributes.map((attribute, i) => (
        <ValueField
          key={attribute.name}
          attribute={attribute}
          value={values[i]}
          isFocused={i === focused}
          fallback={row && (row[i] ?? '')}
          onChange={(value) => setValues(values.map((old, j) => (j === i ? value : old)))}
        />
      ))}
      <p class="muted">Enter saves. Shift+Enter begins a new line.</p>
    </FormDialog>
  );
}

export function DeleteDialog({ table, attributes, row, onChanged, onClose }: Props & { row: Cell[] }) {
  const action = () => changeOneRow(deleteRow(table, attributes, row), 'Row deleted', onChanged);
  return (
    <FormDialog isDangerous title="Delete this row?" verb="Delete" action={action} onClose={onClose}>
      <Facts facts={attributes.map(({ name }, i) => [name, oneLine(row[i] ?? 'NULL', 100)])} />
    </FormDialog>
  );
}
