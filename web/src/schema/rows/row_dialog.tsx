// The dialog that adds a row, edits a row, or edits one cell at its place in the grid.
import { useState } from 'preact/hooks';
import { problemOf } from '../../api/client';
import type { Cell } from '../../api/result';
import type { Task } from '../../api/task';
import { oneLine } from '../../lib/format';
import { KeptIn, useKept } from '../../lib/kept';
import { Button } from '../../ui/controls';
import { type Anchor, FormDialog } from '../../ui/dialog';
import { toast } from '../../ui/toast';
import type { Attribute } from '../attributes';
import type { ForeignKey } from '../foreign_keys';
import { shortName, useRelations } from '../relations';
import { LongField } from './long_value';
import { type Contents, type Definition, isUpdatable } from './read';
import { RowPicker } from './row_picker';
import { isBeginning, readable, type Row, rowOf, type RowShape, rowSql, shownRow } from './shape';
import { ValueField } from './value_field';
import { DEFAULT, type Draft, type Edit, insertRow, MISSED, updateRow } from './write';

interface Props {
  shape: RowShape;
  /** Without it, the dialog adds a row. With `anchor`, it covers the cell of `column` and edits only that. */
  edited?: { contents: Contents; row: Row; column?: number; anchor?: Anchor };
  /** How the grid shows the table's rows, if it does. */
  shownAs: Definition | undefined;
  /** Those that start from the table. */
  foreignKeys: ForeignKey[];
  /** Gets the row as it was stored, if the server can tell that. */
  onChanged: (saved?: Row) => void;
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

/** RETURNING would make a write fail if a rule replaces it, or if a policy hides the new row. */
const canReturn = ({ identity, hasRules, policies }: Definition, isNew: boolean) =>
  identity !== 'none' && !hasRules && (policies === null || !isNew);

function addedText(shape: RowShape | undefined, row: Row | undefined): string {
  const cells = shape && row ? shownRow(shape, row) : [];
  const key = cells.flatMap((cell, i) => (shape?.columns[i]?.isKey ? `${shape.columns[i].name} = ${cell ?? ''}` : []));
  return key.length > 0 ? `Row added: ${oneLine(key.join(', '), 120)}` : 'Row added';
}

export function RowDialog({ shape, shownAs, edited, foreignKeys, onChanged, onClose }: Props) {
  const relations = useRelations();
  // These two are by the names of columns.
  const [loaded, setLoaded] = useKept('loaded', () => new Map<string, Cell>());
  const [drafts, setDrafts] = useKept('drafts', () => new Map<string, Draft>());
  const [picked, setPicked] = useState<ForeignKey>();
  const setDraft = (name: string, draft: Draft) => setDrafts(drafts.set(name, draft));
  const isLocked = (a: Attribute) => (edited ? !isUpdatable(a) : a.isGenerated || !a.mayInsert);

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
    const returned = shownAs && canReturn(shownAs, !edited) ? shownAs : undefined;
    const returning = returned ? ` returning ${rowSql(returned).join(', ')}` : '';
    const { tag, rows } = await task.execute(query + returning, params).catch((error: unknown) => {
      if (problemOf(error).isUnanswered) onChanged();
      throw error;
    });
    const saved = returned && rows[0] && rowOf(returned, rows[0] as Cell[]);
    onChanged(saved);
    if (!tag.endsWith(' 0')) toast(edited ? 'Row saved' : addedText(returned, saved));
    else if (!edited) toast('A trigger or a rule has redirected or skipped the row');
    else throw new Error(`The row has been ${MISSED} it. Close this and open it again.`);
  };

  const pickButtons = (attribute: Attribute) =>
    foreignKeys.map((key) => {
      const target = relations.get(key.to);
      if (!target || isLocked(attribute) || !key.fromColumns.includes(attribute.name)) return null;
      const title = `Choose a row of ${shortName(target)}`;
      return <Button key={key.oid} icon="search" title={title} onClick={() => setPicked(key)} />;
    });

  const field = ({ attribute, column, old, initial, draft }: Field) => {
    const { name } = attribute;
    const isFocused = column === edited?.column;
    if (edited && old === undefined) {
      const onLoad = (whole: Cell) => setLoaded(loaded.set(name, whole));
      const loadsAtOnce = edited.anchor !== undefined;
      return <LongField key={name} {...edited} {...{ attribute, column, loadsAtOnce, onLoad }} />;
    }
    return (
      <ValueField
        key={name}
        {...{ attribute, initial, isFocused }}
        isLocked={isLocked(attribute)}
        value={draft}
        onChange={(to) => setDraft(name, to)}
      >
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
        ifUnanswered="The row may have been saved."
        action={save}
        onClose={onClose}
      >
        {shown.map(field)}
        <p class="muted">Enter saves. Shift+Enter begins a new line.</p>
      </FormDialog>
      {picked && (
        <KeptIn.Provider value={undefined}>
          <RowPicker
            foreignKey={picked}
            onPick={(values) => picked.fromColumns.forEach((name, i) => setDraft(name, values[i] ?? null))}
            onClose={() => setPicked(undefined)}
          />
        </KeptIn.Provider>
      )}
    </>
  );
}
