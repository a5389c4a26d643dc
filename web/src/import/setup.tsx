// The choices of an import. The server reads the file: once as a dry run for each set of choices, and once to load it.
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { catalog, isTable, type Relation, reloadCatalog } from '../api/catalog';
import { importFile, problemOf } from '../api/client';
import { poll, useAction, useSettled } from '../api/hooks';
import type { Problem } from '../api/result';
import { bytes, oneLine, percent, plural } from '../lib/format';
import { qualified } from '../lib/sql';
import { useStore } from '../lib/store';
import { Button, Field, Input, Segments, Select } from '../ui/controls';
import { Card, Failure, Meter } from '../ui/layout';
import { toast } from '../ui/toast';
import { Waiting } from '../ui/waiting';
import { type Choices, OptionFields, parametersOf } from './options';
import { Preview, type Report } from './preview';

interface DryRun {
  query?: string;
  /** The last one that there was, so that a type which the server refuses can be taken back. */
  report?: Report;
  problem?: Problem;
}

function useDryRun(file: File, query: string, onProgress: (share: number) => void): DryRun {
  const [state, setState] = useState<DryRun>({});
  useEffect(
    () =>
      poll(async (signal) => {
        try {
          setState({ query, report: await importFile<Report>(file, `${query}&dry-run`, signal, onProgress) });
        } catch (error) {
          if (!signal.aborted) setState(({ report }) => ({ query, report, problem: problemOf(error) }));
        }
      }),
    [query],
  );
  return state;
}

interface DestinationProps {
  /** The name of a new table, or an existing table. */
  value: string | Relation;
  proposed: string | undefined;
  onChange: (value: string | Relation) => void;
}

function Destination({ value, proposed, onChange }: DestinationProps) {
  const tables = (useStore(catalog).relations ?? []).filter((table) => isTable(table) && !table.isSystem);
  const choose = (isIt: (table: Relation) => boolean) => onChange(tables.find(isIt) ?? tables[0] ?? '');
  const kinds = tables.length > 0 && (
    <Segments
      label="Destination"
      options={[
        [true, 'New table'],
        [false, 'Existing table'],
      ]}
      value={typeof value === 'string'}
      onChange={(isNew) => (isNew ? onChange('') : choose(({ name }) => name === proposed))}
    />
  );
  return (
    <Card title="Destination" actions={kinds}>
      <div class="fields">
        {typeof value === 'string' ? (
          <Field label="Table name">
            <Input placeholder={proposed ?? 'name or schema.name'} value={value} onChange={onChange} />
          </Field>
        ) : (
          <Field label="Table">
            <Select
              options={tables.map(({ oid, sql }) => [oid, oneLine(sql)] as const)}
              value={value.oid}
              onChange={(chosen) => choose(({ oid }) => oid === chosen)}
            />
          </Field>
        )}
      </div>
    </Card>
  );
}

export function Setup({ file, onDone }: { file: File; onDone: (report: Report) => void }) {
  const [choices, setChoices] = useState<Choices>({});
  const [destination, setDestination] = useState<string | Relation>('');
  const [types, setTypes] = useState(new Map<string, string>());
  const [progress, setProgress] = useState(0);
  const loading = useAction();
  const upload = useRef<AbortController>(undefined);
  useLayoutEffect(
    () => () => {
      if (upload.current) toast('The import was canceled, because you left its page.', true);
      upload.current?.abort();
    },
    [],
  );

  const isNew = typeof destination === 'string';
  const table = isNew ? destination : qualified(destination.schema, destination.name);
  const query = new URLSearchParams([
    ...parametersOf({ ...choices, name: file.name, table }),
    ...(isNew ? [...types].map(([column, type]) => ['type', `${column}=${type}`]) : []),
  ]).toString();
  const dryRun = useDryRun(file, useSettled(query), setProgress);
  const { report } = dryRun;
  const isChecked = dryRun.query === query;
  const clash = isNew &&
    report?.existed && {
      message: `The table "${report.table}" exists already.`,
      hint: 'Give another name, or choose “Existing table” to append to it.',
    };
  const problem = isChecked ? (dryRun.problem ?? (clash || undefined)) : undefined;
  const mayLoad = isChecked && !problem && !loading.busy;

  const load = async () => {
    setProgress(0);
    upload.current = new AbortController();
    const loaded = await importFile<Report>(file, query, upload.current.signal, setProgress).finally(
      () => (upload.current = undefined),
    );
    await reloadCatalog();
    onDone(loaded);
  };
  const submit = (event: Event) => {
    event.preventDefault();
    if (mayLoad) loading.start(load);
  };
  const choose = (changed: Choices) => {
    setChoices(changed);
    setTypes(new Map()); // the columns may have other names then
  };

  return (
    <form class="import" onSubmit={submit}>
      <div class="halves">
        <Card title="File" note={`${file.name} · ${bytes(file.size)}`}>
          <OptionFields choices={choices} onChange={choose} />
        </Card>
        <Destination value={destination} proposed={report?.table} onChange={setDestination} />
      </div>
      <Failure problem={problem ?? loading.problem}>
        {!problem && loading.problem?.isUnanswered && (
          <p>The file may have been imported. Look at the table before you import it again.</p>
        )}
      </Failure>
      {loading.busy && !isNew && (
        <Waiting waiter={{ copiesInto: [destination.schema, destination.name] }} advice="Cancel ends the import." />
      )}
      <Card
        title="Preview"
        note={report && `${plural(report.columns.length, 'column')} · ${plural(report.rows, 'row')}`}
        actions={
          <>
            {(loading.busy || !isChecked) && (
              <>
                <Meter share={progress} /> {percent(progress)}
              </>
            )}
            {loading.busy && <Button onClick={() => upload.current?.abort()}>Cancel</Button>}
            <Button submits icon="upload" kind="primary" disabled={!mayLoad}>
              Import
            </Button>
          </>
        }
      >
        {report && (
          <Preview report={report} types={types} onType={(name, type) => setTypes(new Map(types).set(name, type))} />
        )}
      </Card>
    </form>
  );
}
