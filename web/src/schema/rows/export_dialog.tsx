// Exports all rows that meet the page's condition, loaded or not, with their whole values.
import { useState } from 'preact/hooks';
import { setLocal } from '../../api/client';
import { Reply } from '../../api/reply';
import { queryWithoutSession } from '../../api/sessionless';
import type { Task } from '../../api/task';
import { csvParts, download, jsonParts, spreadsheetParts, tooManyRows } from '../../grid/export';
import { range } from '../../grid/selection';
import { plural } from '../../lib/format';
import { FormDialog } from '../../ui/dialog';
import { toast } from '../../ui/toast';
import { type Contents, prologue, readDefinition } from './read';
import { selectWholeRows } from './select';
import { baseColumns, readable } from './shape';

/** As many as a result keeps. */
const ROWS_MAX = 2_000_000;

const CSV = { name: 'CSV', note: 'Every value as it is', extension: 'csv', parts: csvParts };
const FORMATS = [
  CSV,
  { name: 'Spreadsheet', note: 'CSV in which no text is a formula', extension: 'csv', parts: spreadsheetParts },
  { name: 'JSON', note: 'An object for each row', extension: 'json', parts: jsonParts },
];

async function exportRows({ source, query }: Contents, format: typeof CSV, task: Task): Promise<void> {
  const definition = await readDefinition(source, task);
  const { columns } = definition;
  const settings = setLocal('extra_float_digits', '1') + prologue(source.viewer);
  const statement = selectWholeRows(definition, source.match, { ...query, limit: ROWS_MAX + 1 });
  const reply = new Reply();
  await queryWithoutSession(settings + task.mark + statement, reply, task.signal);
  const { result } = reply;
  if (result.keptCount < result.rowCount) throw new Error(tooManyRows(result.keptCount));
  const cells = (row: number) => result.cells(row).map((cell, i) => readable(columns[i], cell));
  const parts = format.parts({ columns: baseColumns(columns), cells }, range(0, result.rowCount));
  download(`${source.relation.name}.${format.extension}`, parts);
  toast(`${plural(result.rowCount, 'row')} exported`);
}

export function ExportDialog({ contents, onClose }: { contents: Contents; onClose: () => void }) {
  const [chosen, setChosen] = useState(CSV);
  const isFiltered = contents.query.filter.trim() !== '' || contents.source.match.length > 0;
  return (
    <FormDialog
      title="Export rows"
      verb="Export"
      ifUnanswered="No file was written."
      action={(task) => exportRows(contents, chosen, task)}
      onClose={onClose}
    >
      <p>The file has all rows{isFiltered && ' that meet the condition'}, also those that are not loaded.</p>
      <div class="choices">
        {FORMATS.map((format) => (
          <label key={format.name}>
            <input type="radio" name="format" checked={format === chosen} onChange={() => setChosen(format)} />
            <b>{format.name}</b>
            <span class="muted">{format.note}</span>
          </label>
        ))}
      </div>
    </FormDialog>
  );
}
