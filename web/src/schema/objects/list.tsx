// A list of objects of one kind. A name opens the object's DDL.
import { useState } from 'preact/hooks';
import { oneLine } from '../../lib/format';
import { Dialog } from '../../ui/dialog';
import { Badge } from '../../ui/layout';
import { SqlText } from '../../ui/sql_text';
import { Table, type TableColumn } from '../../ui/table';
import { RelationLink, useRelations } from '../relations';
import { Definition } from './definition';
import type { ObjectKind, SchemaObject } from './kinds';

type Column = TableColumn<SchemaObject>;

function detailColumns({ details, endsInProse }: ObjectKind): Column[] {
  return details.map((title, i) => {
    const text = (object: SchemaObject) => object.details[i] ?? '–';
    if (i < details.length - 1) return { title, value: (object) => oneLine(text(object), 40) };
    return { title, kind: 'wide', show: (object) => (endsInProse ? text(object) : <SqlText text={text(object)} />) };
  });
}

interface Props {
  kind: ObjectKind;
  objects: SchemaObject[];
  empty: string;
  /** The OID of the table whose page has the list. */
  within?: string;
}

export function ObjectList({ kind, objects, empty, within }: Props) {
  const relations = useRelations();
  const [opened, setOpened] = useState<SchemaObject>();
  const columns: Column[] = [
    {
      title: 'Name',
      value: ({ name }) => name,
      show: (object) => (
        <div class="object-name">
          <button type="button" class="link" onClick={() => setOpened(object)}>
            {oneLine(object.name)}
          </button>
          {object.warning && <Badge tone="warn">{object.warning}</Badge>}
        </div>
      ),
    },
  ];
  if (within === undefined) columns.push({ title: 'Schema', value: ({ schema }) => schema && oneLine(schema) });
  if (objects.some(({ table }) => table !== null && table !== within)) {
    columns.push({
      title: 'Table',
      value: ({ table }) => relations.get(table)?.name ?? null,
      show: ({ table }) => <RelationLink relation={relations.get(table)} />,
    });
  }
  return (
    <>
      <Table rows={objects} rowKey={({ oid }) => oid} empty={empty} columns={[...columns, ...detailColumns(kind)]} />
      {opened && (
        <Dialog wide title={oneLine(opened.name)} onClose={() => setOpened(undefined)}>
          <div class="definition">
            <Definition objectClass={opened.class} oid={opened.oid} />
          </div>
        </Dialog>
      )}
    </>
  );
}
