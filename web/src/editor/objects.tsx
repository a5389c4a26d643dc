// The tree of schemas, relations and columns beside the editor. It draws only the lines in view.
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { catalog, KIND_NAMES, type Relation, reloadCatalog } from '../api/catalog';
import { count, oneLine, px } from '../lib/format';
import { useStore } from '../lib/store';
import { href } from '../shell/router';
import { Button, matches, Search } from '../ui/controls';
import { Icon, type IconName } from '../ui/icon';
import { Spinner, useSize } from '../ui/layout';
import { fullName, quoted } from './names';

interface Line {
  key: string;
  level: 1 | 2 | 3;
  name: string;
  /** A relation has its schema, so that it means the same under every search path. */
  sql: string;
  note?: string;
  icon?: IconName;
  /** Undefined for a column. */
  isOpen?: boolean;
  relation?: Relation;
}

/** The lines that the user has opened or closed. */
type Toggled = ReadonlyMap<string, boolean>;

/** Also in style/explorer.css. */
const LINE_PX = 26;
/** With more relations, several schemas begin closed, so that all of them are in view. */
const OPEN_RELATIONS_MAX = 50;

/** A relation that matches only by its columns shows those. */
function relationLines(relation: Relation, filter: string, toggled: Toggled): Line[] {
  const { oid, schema, name, kind } = relation;
  const isNamed = matches(filter, filter.includes('.') ? `${schema}.${name}` : name);
  const columns = isNamed ? relation.columns : relation.columns.filter((column) => matches(filter, column.name));
  if (!isNamed && columns.length === 0) return [];
  const isOpen = toggled.get(oid) ?? !isNamed;
  const icon = kind === 'v' || kind === 'm' ? 'view' : 'table';
  return [
    { key: oid, level: 2, name, sql: fullName(relation), icon, isOpen, relation },
    ...(isOpen ? columns : []).map((c): Line => ({ ...c, key: `${oid}.${c.name}`, level: 3, note: c.type })),
  ];
}

function linesOf(relations: Relation[], filter: string, toggled: Toggled): Line[] {
  const own = relations.filter(({ isSystem }) => !isSystem);
  const ownSchemas = new Set(own.map(({ schema }) => schema));
  const beginOpen = filter !== '' || ownSchemas.size === 1 || own.length <= OPEN_RELATIONS_MAX;
  const schemas = new Map<string, Line[][]>();
  for (const relation of [...own, ...relations.filter(({ isSystem }) => isSystem)]) {
    const lines = relationLines(relation, filter, toggled);
    if (lines.length === 0) continue;
    if (!schemas.has(relation.schema)) schemas.set(relation.schema, []);
    schemas.get(relation.schema)?.push(lines);
  }
  return [...schemas].flatMap(([name, members]): Line[] => {
    const key = `schema ${name}`;
    const isOpen = toggled.get(key) ?? (ownSchemas.has(name) ? beginOpen : schemas.size === 1);
    const note = count(members.length);
    return [{ key, level: 1, name, sql: quoted(name), note, isOpen }, ...(isOpen ? members.flat() : [])];
  });
}

interface TreeProps {
  relations: Relation[];
  filter: string;
  onInsert: (sql: string) => void;
}

function Tree({ relations, filter, onInsert }: TreeProps) {
  const scroller = useRef<HTMLDivElement>(null);
  const { height } = useSize(scroller);
  const [top, setTop] = useState(0);
  const [focus, setFocus] = useState(0);
  const [toggled, setToggled] = useState<Toggled>(new Map());
  const lines = useMemo(() => linesOf(relations, filter, toggled), [relations, filter, toggled]);
  const toggle = ({ key, isOpen }: Line) => setToggled(new Map(toggled).set(key, !isOpen));

  const moveTo = (index: number) => {
    const to = Math.max(0, Math.min(lines.length - 1, index));
    setFocus(to);
    scroller.current?.scrollTo({ top: Math.min(to * LINE_PX, Math.max(top, (to + 1) * LINE_PX - height)) });
  };
  useLayoutEffect(() => {
    setToggled(new Map());
    moveTo(0);
  }, [filter]);

  const onKeyDown = (event: KeyboardEvent) => {
    const line = lines[focus] ?? lines.at(-1);
    if (!line) return;
    const parent = () => lines.findLastIndex(({ level }, i) => i <= focus && level <= Math.max(1, line.level - 1));
    const actions: Record<string, (() => void) | undefined> = {
      ArrowDown: () => moveTo(focus + 1),
      ArrowUp: () => moveTo(focus - 1),
      Home: () => moveTo(0),
      End: () => moveTo(Infinity),
      ArrowRight: () => (line.isOpen === false ? toggle(line) : moveTo(focus + 1)),
      ArrowLeft: () => (line.isOpen ? toggle(line) : moveTo(parent())),
      Enter: () => onInsert(line.sql),
    };
    const action = actions[event.key];
    if (action) event.preventDefault();
    action?.();
  };

  const item = (line: Line, index: number) => {
    const { key, level, name, sql, note, icon, isOpen, relation } = line;
    const onClick = () => {
      setFocus(index);
      if (isOpen === undefined) onInsert(sql);
      else toggle(line);
    };
    return (
      <div
        key={key}
        id={`object-${index}`}
        role="treeitem"
        aria-level={level}
        aria-expanded={isOpen}
        aria-selected={index === focus}
        title={`${name} (${relation ? KIND_NAMES[relation.kind] : (note ?? '')})`}
        style={{ top: px(index * LINE_PX) }}
        onClick={onClick}
      >
        {icon && <Icon name={icon} />}
        <span>{oneLine(name)}</span>
        {note !== undefined && <small>{note}</small>}
        {relation && (
          <div onClick={(event) => event.stopPropagation()}>
            <button type="button" tabIndex={-1} title="Insert the name" onClick={() => onInsert(sql)}>
              <Icon name="plus" />
            </button>
            <a tabIndex={-1} title="Show rows and definition" href={href('schema', relation.schema, name)}>
              <Icon name="view" />
            </a>
          </div>
        )}
      </div>
    );
  };

  const first = Math.max(0, Math.floor(top / LINE_PX));
  return (
    <div
      ref={scroller}
      class="object-tree"
      role="tree"
      tabIndex={0}
      aria-label="Objects"
      aria-activedescendant={`object-${focus}`}
      onScroll={({ currentTarget }) => setTop(currentTarget.scrollTop)}
      onKeyDown={onKeyDown}
    >
      {lines.length === 0 && <p class="table-note">Nothing has that name.</p>}
      <div style={{ height: px(lines.length * LINE_PX) }}>
        {lines.slice(first, Math.ceil((top + height) / LINE_PX)).map((line, i) => item(line, first + i))}
      </div>
    </div>
  );
}

export function Objects({ onInsert }: Pick<TreeProps, 'onInsert'>) {
  const { relations, problem } = useStore(catalog);
  const [filter, setFilter] = useState('');
  return (
    <>
      <header>
        <Search label="Table or column" value={filter} onChange={setFilter} />
        <Button icon="refresh" kind="quiet" title="Reload the tree" onClick={() => void reloadCatalog()} />
      </header>
      {problem && <p class="table-note">{problem.message}</p>}
      {relations ? <Tree relations={relations} filter={filter.trim()} onInsert={onInsert} /> : !problem && <Spinner />}
    </>
  );
}
