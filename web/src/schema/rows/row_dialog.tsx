// The dialog that adds a row, edits a row, or edits one cell at its place in the grid.
import { useState } from 'preact/hooks';
import type { Cell } from '../../api/result';
import type { Task } from '../../api/task';
import { Button } from '../../ui/controls';
import { type Anchor, FormDialog } from '../../ui/dialog';
import { toast } from '../../ui/toast';
import type { Attribute } from '../attributes';
import type { ForeignKey } from '../foreign_keys';
import { shortName, useRelations } from '../relations';
import { LongField } from './long_value';
import type { Contents } from './read';
import { RowPicker } from './row_picker';
import { isBeginning, readable, type Row, type RowShape } from './shape';
import { ValueField } from './value_field';
import { DEFAULT, type Draft, type Edit, insertRow, MISSED, updateRow } from './write';

interface Props {
  shape: RowShape;
  /** Without it, the dialog adds a row. With `anchor`, it covers the cell of `column` and edits only that. */
  edited?: { contents: Contents; row: Row; column?: number; anchor?: Anchor };
  /** Those that start from the table. */
  foreignKeys: ForeignKey[];
  onChanged: () => void;
  onClose: () => void;
}

interface Field {
  attribute: Attribute;
  column: number;
  /** The stored value. A long one is undefined until it is loaded, and can have no edit until then. */
  old: Cell | undefined;
  initial: Draft;
  draft: Draft;
}

export function RowDialog({ shape, edited, foreignKeys, onChanged, onClose }: Props) {
  const relations = useRelations();
  // These two are by the names of columns.
  const [loaded, setLoaded] = useState(new Map<string, Cell>());
  const [drafts, setDrafts] = useState(new Map<string, Draft>());
  const [picked, setPicked] = useState<ForeignKey>();
  const setDraft = (name: string, draft: Draft) => setDrafts((before) => new Map(before).set(name, draft));

  const fields = shape.columns.map((attribute, column): Field => {
    const { name } = attribute;
    const stored = (loaded.has(name) ? loaded.get(name) : edited?.row[column]) ?? null;
    const old = isBeginning(stored) ? undefined : stored;
    const initial: Draft = edited ? readable(attribute, old ?? null) : DEFAULT;
    return { attribute, column, old, initial, draft: drafts.has(name) ? (drafts.get(name) ?? null) : initial };
  });
  const edits = fields.flatMap(({ attribute, old, initial, draft }): Edit[] =>
    old === undefined || attribute.isGenerated || draft === initial ? [] : [{ attribute, old, draft }],
  );

  const save = async (task: Task) => {
    if (edited && edits.length === 0) return;
    const { query, params } = edited ? updateRow(shape, edited.row, edits) : insertRow(shape, edits);
    const { tag } = await task.execute(query, params);
    onChanged();
    if (!tag.endsWith(' 0')) toast(edited ? 'Row saved' : 'Row added');
    else if (!edited) toast('A trigger or a rule has redirected or skipped the row');
    else throw new Error(`The row has been ${MISSED} it. Close this and open it again.`);
  };

  const pickButtons = ({ name, isGenerated }: Attribute) =>
    foreignKeys.map((key) => {
      const target = relations.get(key.to);
      if (!target || isGenerated || !key.fromColumns.includes(name)) return null;
      const title = `Choose a row of ${shortName(target)}`;
      return <Button key={key.oid} icon="search" title={title} onClick={() => setPicked(key)} />;
    });

  const field = ({ attribute, column, old, initial, draft }: Field) => {
    const { name } = attribute;
    const isFocused = column === edited?.column;
    if (edited && old === undefined) {
      const onLoad = (whole: Cell) => setLoaded((before) => new Map(before).set(name, whole));
      const loadsAtOnce = edited.anchor !== undefined;
      return <LongField key={name} {...edited} {...{ attribute, column, loadsAtOnce, onLoad }} />;
    }
    return (
      <ValueField key={name} {...{ attribute, initial, isFocused }} value={draft} onChange={(to) => setDraft(name, to)}>
        {pickButtons(attribute)}
      </ValueField>
    );
  };

  // Choosing a row of a composite key changes other cells too, which must not happen unseen.
  const shown = fields.filter(
    ({ attribute, column }) => !edited?.anchor || column === edited.column || drafts.has(attribute.name),
  );
  const title = !edited ? 'Add row' : edited.anchor ? 'Edit cell' : 'Edit row';
  return (
    <>
      <FormDialog
        wide
        anchor={edited?.anchor}
        isDismissible={edited?.anchor && edits.length === 0 && !picked}
        title={title}
        verb="Save"
        action={save}
        onClose={onClose}
      >
        {shown.map(field)}
        <p class="muted">Enter saves. Shift+Enter begins a new line.</p>
      </FormDialog>
      {picked && (
        <RowPicker
          foreignKey={picked}
          onPick={(values) => picked.fromColumns.forEach((name, i) => setDraft(name, values[i] ?? null))}
          onClose={() => setPicked(undefined)}
        />
      )}
    </>
  );
}
