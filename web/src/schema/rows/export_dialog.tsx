// Exports all rows that meet the page's condition, loaded or not, with their whole values.
import { useState } from 'preact/hooks';
import { Reply } from '../../api/reply';
import { queryWithoutSession } from '../../api/sessionless';
import type { Task } from '../../api/task';
import { csvParts, download, jsonParts, spreadsheetParts } from '../../grid/export';
import { range } from '../../grid/selection';
import { count, plural } from '../../lib/format';
import { FormDialog } from '../../ui/dialog';
import { toast } from '../../ui/toast';
import { type Contents, prologue } from './read';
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

async function exportRows(contents: Contents, format: typeof CSV, task: Task): Promise<void> {
  const { columns, source, query } = contents;
  const statement = selectWholeRows(contents, source.match, { ...query, limit: ROWS_MAX + 1 });
  const reply = new Reply();
  await queryWithoutSession(task.mark + prologue(source.viewer) + statement, reply, task.signal);
  const { result } = reply;
  if (result.keptCount < result.rowCount) {
    throw new Error(
      `The browser can hold only ${count(result.keptCount)} of these rows. Narrow the condition, or use COPY or curl.`,
    );
  }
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
