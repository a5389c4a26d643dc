// One table or view: its figures, and its rows, structure, DDL or history.
import { useState } from 'preact/hooks';
import { isTable, KIND_NAMES, type Relation, reloadCatalog, useDefinitions } from '../api/catalog';
import { openLive } from '../changes/live';
import { openTab } from '../editor/workspace';
import { bytes, oneLine, plural } from '../lib/format';
import { href, navigate } from '../shell/router';
import { Button, Segments } from '../ui/controls';
import { Await } from '../ui/layout';
import { type Attribute, ATTRIBUTES } from './attributes';
import { TableHistory } from './history';
import { Definition } from './objects/definition';
import { RelationLink, rootOf, useRelations } from './relations';
import type { Viewer } from './rows/read';
import { Rows } from './rows/rows';
import type { Match } from './rows/select';
import { Structure } from './structure';
import { type Summary, SUMMARY } from './summary';

const VIEWS = [
  ['rows', 'Rows'],
  ['structure', 'Structure'],
  ['ddl', 'DDL'],
  ['history', 'History'],
] as const;

interface Props {
  relation: Relation;
  match: Match;
  viewer: Viewer | undefined;
  onViewer: (viewer: Viewer | undefined) => void;
}

export function RelationView(props: Props) {
  const { relation, match, viewer } = props;
  const relations = useRelations();
  const root = rootOf(relation, relations);
  const [view, setView] = useState<(typeof VIEWS)[number][0]>('rows');
  const show = (next: typeof view) => {
    setView(next);
    void reloadCatalog();
  };
  const isUsersTable = isTable(relation) && !relation.isSystem;
  const attributes = useDefinitions<Attribute>(ATTRIBUTES, [relation.oid]);
  const summary = useDefinitions<Summary>(SUMMARY, [relation.oid]).rows?.[0];
  const facts = summary && [
    `${KIND_NAMES[relation.kind]} of ${summary.owner}`,
    summary.rows !== null && `about ${plural(summary.rows, 'row')}`,
    relation.kind !== 'v' && bytes(summary.size),
    summary.comment,
  ];
  return (
    <div class="relation">
      <header class="page-head">
        <div>
          <h1>
            <a href={href('schema')}>{oneLine(relation.schema)}</a> <span class="muted">/</span>{' '}
            {oneLine(relation.name)}
          </h1>
          <p>
            {facts?.filter(Boolean).join(' · ')}
            {facts && relation.parent && (
              <>
                {' '}
                · partition of <RelationLink relation={relations.get(relation.parent)} />
              </>
            )}
          </p>
        </div>
        <div class="actions">
          <Segments
            label="View"
            options={isUsersTable ? VIEWS : VIEWS.slice(0, relation.isSystem ? 2 : 3)}
            value={view}
            onChange={show}
          />
          {isUsersTable && (
            <Button
              icon="diagram"
              title="Show neighbours"
              onClick={() => navigate('diagram', root.schema, root.name)}
            />
          )}
          {!relation.isSystem && (
            <Button icon="live" title="Follow live" onClick={() => openLive(`select *\nfrom ${relation.sql};`)} />
          )}
          <Button icon="editor" onClick={() => openTab(`select *\nfrom ${relation.sql}\nlimit 1000;`)}>
            Query
          </Button>
        </div>
      </header>
      {view === 'rows' && <Rows key={JSON.stringify([match, viewer])} {...props} attributes={attributes.rows ?? []} />}
      {view === 'structure' && (
        <Await data={attributes}>
          {(list) => <Structure relation={relation} attributes={list} summary={summary} />}
        </Await>
      )}
      {view === 'ddl' && (
        <div class="page">
          <Definition objectClass="relation" oid={relation.oid} />
        </div>
      )}
      {view === 'history' && (
        <Await data={attributes}>{(list) => <TableHistory relation={relation} attributes={list} />}</Await>
      )}
    </div>
  );
}
