// Where the tables of a diagram go.
//
// Real schemas have a few tables that most others reference. A layered layout puts those others into one layer, a
// strip that no screen can show. So the whole schema fills a grid, in which each table takes the free cell that is
// nearest to its neighbours.
export interface Point {
  x: number;
  y: number;
}

export interface Box extends Point {
  width: number;
  height: number;
}

export interface Vertex {
  height: number;
  neighbours: ReadonlySet<Vertex>;
}

const WIDTH = 230;
const GUTTER = 80;
const COLUMN_PITCH = WIDTH + GUTTER;
const GAP = 40;
const LANES = 7;
/** A step down counts as this many steps sideways, so that the grid grows in the shape of a screen. */
const ROW_COST = 1.15;

/** Each connected part from its most connected table outwards. The tables without neighbours come last. */
function placingOrder(vertices: Vertex[]): Set<Vertex> {
  const byDegree = (list: Iterable<Vertex>) => [...list].sort((a, b) => b.neighbours.size - a.neighbours.size);
  const order = new Set<Vertex>();
  const pending = byDegree(vertices).reverse();
  for (let vertex; (vertex = pending.pop());) {
    if (order.has(vertex)) continue;
    order.add(vertex);
    pending.push(...byDegree(vertex.neighbours)); // the least connected are on top, and get the adjacent cells
  }
  return order;
}

/** The steps from a cell to those within `radius` columns and rows, the shortest first. */
function stepsAround(radius: number): Point[] {
  const span = Array.from({ length: 2 * radius + 1 }, (_, i) => i - radius);
  const length = ({ x, y }: Point) => Math.hypot(x, y * ROW_COST);
  return span.flatMap((x) => span.map((y) => ({ x, y }))).sort((a, b) => length(a) - length(b));
}

export function gridLayout(vertices: Vertex[]): Map<Vertex, Box> {
  const columns = Math.ceil(Math.sqrt(vertices.length) * ROW_COST);
  const rows = Math.ceil(vertices.length / columns);
  const steps = stepsAround(columns);
  const taken = new Uint8Array(columns * rows);
  const isFree = (x: number, y: number) => x >= 0 && x < columns && taken[y * columns + x] === 0;
  const heights = new Array<number>(rows).fill(0);
  const cells = new Map<Vertex, Point>();
  for (const vertex of placingOrder(vertices)) {
    const wish = centreOfNeighbours(vertex, cells) ?? { x: columns >> 1, y: rows >> 1 };
    const step = steps.find(({ x, y }) => isFree(wish.x + x, wish.y + y));
    if (!step) throw new Error('The grid has fewer cells than tables.');
    const [x, y] = [wish.x + step.x, wish.y + step.y];
    cells.set(vertex, { x, y });
    taken[y * columns + x] = 1;
    heights[y] = Math.max(heights[y] ?? 0, vertex.height + GAP);
  }
  const tops = heights.map((_, row) => sum(heights.slice(0, row)));
  return new Map([...cells].map(([vertex, { x, y }]) => [vertex, boxAt(vertex, x, tops[y] ?? 0)]));
}

const sum = (numbers: number[]) => numbers.reduce((a, b) => a + b, 0);
const boxAt = ({ height }: Vertex, column: number, y: number) => ({
  x: column * COLUMN_PITCH,
  y,
  width: WIDTH,
  height,
});

/** A neighbour that many tables share pulls less, since it cannot be near them all. */
function centreOfNeighbours(vertex: Vertex, cells: Map<Vertex, Point>): Point | undefined {
  let [x, y, total] = [0, 0, 0];
  for (const neighbour of vertex.neighbours) {
    const cell = cells.get(neighbour);
    const weight = 1 / neighbour.neighbours.size;
    if (cell) [x, y, total] = [x + cell.x * weight, y + cell.y * weight, total + weight];
  }
  return total > 0 ? { x: Math.round(x / total), y: Math.round(y / total) } : undefined;
}

/** One table between two sides, each of which wraps into as many columns as it needs. */
export function focusLayout(left: Vertex[], centre: Vertex, right: Vertex[]): Map<Vertex, Box> {
  const boxes = new Map([[centre, boxAt(centre, 0, -centre.height / 2)]]);
  const rowsMax = Math.max(7, Math.ceil(Math.sqrt(1.5 * (left.length + right.length))));
  const side = (vertices: Vertex[], direction: number) => {
    const columns = Math.ceil(vertices.length / rowsMax);
    const rows: Vertex[][] = [];
    for (let i = 0; i < vertices.length; i += columns) rows.push(vertices.slice(i, i + columns));
    const pitch = (row: Vertex[]) => Math.max(...row.map(({ height }) => height)) + GAP;
    let y = (GAP - sum(rows.map(pitch))) / 2;
    for (const row of rows) {
      row.forEach((vertex, i) => boxes.set(vertex, boxAt(vertex, direction * (i + 1), y)));
      y += pitch(row);
    }
  };
  side(left, -1);
  side(right, 1);
  return boxes;
}

export function boundsOf(boxes: Box[]): Box {
  const x = Math.min(...boxes.map((box) => box.x));
  const y = Math.min(...boxes.map((box) => box.y));
  const right = Math.max(...boxes.map((box) => box.x + box.width));
  const bottom = Math.max(...boxes.map((box) => box.y + box.height));
  return { x, y, width: right - x, height: bottom - y };
}

export const overlap = (a: Box, b: Box): boolean =>
  a.x < b.x + b.width && b.x < a.x + a.width && a.y < b.y + b.height && b.y < a.y + a.height;

/**
 * The SVG path of an arrow between two boxes, each given by its left edge and the height of the arrow's end. It passes
 * behind no box: it follows the gutters, and crosses other columns in the gap above `rowTop`. Arrows to the same box
 * share a lane.
 */
export function arrow(from: Point, to: Point, rowTop: number, targetIndex: number): string {
  const lane = ((targetIndex % LANES) + 2) / (LANES + 3);
  const side = ({ x }: Point, isRight: boolean) => ({
    edge: isRight ? x + WIDTH : x,
    gutter: Math.round((isRight ? x + WIDTH : x - GUTTER) + lane * GUTTER),
  });
  const [start, end] = [side(from, to.x >= from.x), side(to, to.x <= from.x)];
  const crossing = start.gutter === end.gutter ? '' : `V${rowTop - lane * GAP}H${end.gutter}`;
  const back = 6 * Math.sign(end.gutter - end.edge);
  return `M${start.edge} ${from.y}H${start.gutter}${crossing}V${to.y}H${end.edge}m${back} -4l${-back} 4l${back} 4`;
}
