// What a diagram shows: which tables, which of their columns, and the arrows between them.
import type { Relation } from '../../api/catalog';
import type { ForeignKey } from '../foreign_keys';
import { arrow, type Box, focusLayout, gridLayout, type Vertex } from './layout';

/** As in style/schema.css. */
const HEAD_PX = 34;
const LINE_PX = 22;
const OVERVIEW_COLUMNS = 7;

export interface TableCard extends Vertex {
  relation: Relation;
  columns: Relation['columns'];
  /** The names of the columns that foreign keys start from, and that they lead to. */
  referencing: Set<string>;
  referenced: Set<string>;
  neighbours: Set<TableCard>;
}

export interface Scene {
  cards: [TableCard, Box][];
  arrows: { key: ForeignKey; path: string }[];
}

/** Shows the columns of keys, up to `most`, and then others until there are `least`. */
function chooseColumns(card: TableCard, least: number, most: number): void {
  const all = card.relation.columns;
  const chosen = new Set([...card.referenced, ...card.referencing].slice(0, most));
  for (const { name } of all) if (chosen.size < least) chosen.add(name);
  card.columns = all.filter(({ name }) => chosen.has(name));
  card.height = HEAD_PX + LINE_PX * Math.min(all.length, card.columns.length + 1) + 6;
}

/** An arrow of a column that is not shown ends at the line that counts those. */
function heightOf({ columns }: TableCard, [name]: string[]): number {
  const line = columns.findIndex((column) => column.name === name);
  return HEAD_PX + LINE_PX * ((line < 0 ? columns.length : line) + 0.5);
}

/** All of `tables`, or with `focus` that table and its neighbours. */
export function sceneOf(tables: Relation[], keys: ForeignKey[], focus: string | undefined): Scene {
  const cards = new Map<string | undefined, TableCard>();
  for (const relation of tables) {
    cards.set(relation.oid, {
      relation,
      columns: [],
      height: 0,
      referencing: new Set(),
      referenced: new Set(),
      neighbours: new Set(),
    });
  }
  const centre = cards.get(focus);
  const links = keys.flatMap((key) => {
    const [from, to] = [cards.get(key.from), cards.get(key.to)];
    return from && to && (!centre || from === centre || to === centre) ? { key, from, to } : [];
  });
  for (const { key, from, to } of links) {
    for (const name of key.fromColumns) from.referencing.add(name);
    for (const name of key.toColumns) to.referenced.add(name);
    if (from === to) continue;
    from.neighbours.add(to);
    to.neighbours.add(from);
  }

  let boxes: Map<Vertex, Box>;
  if (centre) {
    const referenced = new Set(links.map(({ to }) => to).filter((card) => card !== centre));
    const referencing = [...centre.neighbours].filter((card) => !referenced.has(card));
    chooseColumns(centre, Infinity, Infinity);
    for (const card of centre.neighbours) chooseColumns(card, 2, Infinity);
    boxes = focusLayout(referencing, centre, [...referenced]);
  } else {
    for (const card of cards.values()) chooseColumns(card, OVERVIEW_COLUMNS, OVERVIEW_COLUMNS);
    boxes = gridLayout([...cards.values()]);
  }
  const indexes = new Map([...boxes.keys()].map((card, i) => [card, i]));
  return {
    cards: [...cards.values()].flatMap((card): Scene['cards'] => {
      const box = boxes.get(card);
      return box ? [[card, box]] : [];
    }),
    arrows: links.flatMap(({ key, from, to }) => {
      const [start, end] = [boxes.get(from), boxes.get(to)];
      if (!start || !end) return [];
      const tail = { x: start.x, y: start.y + heightOf(from, key.fromColumns) };
      const head = { x: end.x, y: end.y + heightOf(to, key.toColumns) };
      return { key, path: arrow(tail, head, (from === centre ? end : start).y, indexes.get(to) ?? 0) };
    }),
  };
}
