// Importing a file: choose it, check what was detected, load it.
import { useState } from 'preact/hooks';
import { catalog } from '../api/catalog';
import { plural } from '../lib/format';
import { navigate } from '../shell/router';
import { Button } from '../ui/controls';
import { Icon } from '../ui/icon';
import { Empty, Page } from '../ui/layout';
import type { Report } from './preview';
import { Setup } from './setup';

function DropZone({ onFile }: { onFile: (file: File | undefined) => void }) {
  const [isOver, setOver] = useState(false);
  const onDrag = (event: DragEvent) => {
    event.preventDefault();
    setOver(event.type === 'dragover');
    if (event.type === 'drop') onFile(event.dataTransfer?.files[0]);
  };
  return (
    <label class={`drop-zone empty ${isOver ? 'over' : ''}`} onDragOver={onDrag} onDragLeave={onDrag} onDrop={onDrag}>
      <Icon name="upload" />
      <h3>Drop a CSV, TSV, JSON, xlsx or Parquet file here, or choose one</h3>
      <p>Its separator, encoding and column types are detected. You see a preview before anything is written.</p>
      <input
        type="file"
        accept=".csv,.tsv,.txt,.jsonl,.ndjson,.json,.geojson,.xlsx,.xlsm,.parquet,.gz,.zst,.zip,text/csv"
        onChange={(event) => onFile(event.currentTarget.files?.[0])}
      />
    </label>
  );
}

function Imported({ report: { schema, table, rows } }: { report: Report }) {
  const relation = catalog.value.relations?.find(
    (r) => r.name === table && (schema === null ? r.isVisible : r.schema === schema),
  );
  return (
    <div class="card">
      <Empty icon="check" title={`${plural(rows, 'row')} imported`} note={`into ${relation?.sql ?? table}`}>
        {relation && (
          <Button icon="table" kind="primary" onClick={() => navigate('schema', relation.schema, relation.name)}>
            Open the table
          </Button>
        )}
      </Empty>
    </div>
  );
}

export function ImportPage() {
  const [file, setFile] = useState<File>();
  const [imported, setImported] = useState<Report>();
  const restart = () => {
    setFile(undefined);
    setImported(undefined);
  };
  return (
    <Page
      title="Import"
      note="A file goes in as one transaction: all of its rows, or none."
      actions={file && <Button onClick={restart}>Choose another file</Button>}
    >
      {!file && <DropZone onFile={setFile} />}
      {file && !imported && <Setup file={file} onDone={setImported} />}
      {imported && <Imported report={imported} />}
    </Page>
  );
}
