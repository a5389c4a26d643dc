// Draws a scene. From afar the tables show only their names. From near, only those in view are elements.
import { useMemo, useState } from 'preact/hooks';
import type { Relation } from '../../api/catalog';
import { oneLine, plural, px } from '../../lib/format';
import { href } from '../../shell/router';
import { Icon } from '../../ui/icon';
import { shortName } from '../relations';
import { boundsOf, type Box, overlap } from './layout';
import type { Scene, TableCard } from './scene';
import { Viewport } from './viewport';

const READABLE_SCALE = 0.45;

function Columns({ card: { relation, columns, referencing, referenced } }: { card: TableCard }) {
  const omitted = relation.columns.length - columns.length;
  return (
    <>
      {columns.map(({ name, type }) => (
        <div key={name}>
          {referencing.has(name) ? <Icon name="outgoing" /> : referenced.has(name) ? <Icon name="key" /> : <i />}
          <span>{oneLine(name)}</span>
          <small>{type}</small>
        </div>
      ))}
      {omitted > 0 && (
        <div class="muted">
          <i />
          {plural(omitted, 'more column')}
        </div>
      )}
    </>
  );
}

/** Lets a line end between the words of a name. */
const breakable = (name: string) => name.replace(/[_.]|[a-z](?=[A-Z])/g, '$&\u200b');

const paths = (arrows: Scene['arrows']) => arrows.map(({ key, path }) => <path key={key.oid} d={path} />);

export function Drawing({ scene, marked }: { scene: Scene; marked: ReadonlySet<Relation> }) {
  const [pointed, setPointed] = useState<TableCard>();
  const bounds = useMemo(() => boundsOf(scene.cards.map(([, box]) => box)), [scene]);
  const arrows = useMemo(() => <g>{paths(scene.arrows)}</g>, [scene]);
  const oid = pointed?.relation.oid;

  const draw = (card: TableCard, { x, y, width, height }: Box, isReadable: boolean) => {
    const { relation } = card;
    const isLit = card === pointed || pointed?.neighbours.has(card);
    return (
      <a
        key={relation.oid}
        class={`table-card ${isReadable ? '' : 'far'} ${isLit ? 'lit' : ''} ${marked.has(relation) ? 'marked' : ''}`}
        style={{ left: px(x), top: px(y), width: px(width), height: px(height) }}
        href={href('diagram', relation.schema, relation.name)}
        title={shortName(relation)}
        onPointerEnter={() => setPointed(card)}
        onPointerLeave={() => setPointed(undefined)}
      >
        <b>{isReadable ? shortName(relation) : breakable(shortName(relation))}</b>
        {isReadable && <Columns card={card} />}
      </a>
    );
  };
  const distant = useMemo(() => scene.cards.map(([card, box]) => draw(card, box, false)), [scene, marked, pointed]);
  return (
    <Viewport label="Foreign keys" bounds={bounds}>
      {(visible, scale) => (
        <>
          <svg class="arrows" style={{ strokeWidth: 1.2 / Math.sqrt(scale) }}>
            {arrows}
          </svg>
          {scale < READABLE_SCALE
            ? distant
            : scene.cards.filter(([, box]) => overlap(box, visible)).map(([card, box]) => draw(card, box, true))}
          <svg class="arrows lit" style={{ strokeWidth: 1.5 / Math.min(1, scale) }}>
            {paths(scene.arrows.filter(({ key }) => key.from === oid || key.to === oid))}
          </svg>
        </>
      )}
    </Viewport>
  );
}
