// Reads the values of geometry and geography: hexadecimal EWKB over a session, and GeoJSON over HTTP.

/** A point, a line, or the rings of a polygon. Each path is x, y, x, y, ... */
export interface Figure {
  dimension: number;
  paths: number[][];
}

export const isSpatial = ({ type }: { type: string }) => /(^|\.)(geometry|geography)(\(.*\))?$/.test(type);

const [POINT, POLYGON] = [1, 3];

function readEwkb(hex: string, out: Figure[]): void {
  const bytes = Uint8Array.from({ length: hex.length / 2 }, (_, i) => parseInt(hex.slice(2 * i, 2 * i + 2), 16));
  const view = new DataView(bytes.buffer);
  let at = 0;
  const word = () => view.getUint32((at += 4) - 4, true);
  // A collection is only a count before its parts, so the values can be read one after the other.
  while (at < bytes.length) {
    at++;
    const head = word();
    const [kind, vertexBytes] = [head & 7, 8 * (2 + (head >>> 31) + ((head >>> 30) & 1))];
    if (head & 0x20000000) word();
    const paths: number[][] = [];
    for (let left = kind >= POLYGON ? word() : 1; left > 0 && kind <= POLYGON; left--) {
      const path: number[] = [];
      for (let n = kind === POINT ? 1 : word(); n > 0; n--, at += vertexBytes)
        path.push(view.getFloat64(at, true), view.getFloat64(at + 8, true));
      paths.push(path);
    }
    out.push({ dimension: kind - POINT, paths });
  }
}

export interface GeoJson {
  type: string;
  coordinates?: unknown[];
  geometries?: GeoJson[];
}

function readJson({ type, coordinates = [], geometries }: GeoJson, out: Figure[]): void {
  for (const part of geometries ?? []) readJson(part, out);
  if (geometries) return;
  const dimension = ['Point', 'LineString', 'Polygon'].findIndex((name) => type.endsWith(name));
  for (const part of type.startsWith('Multi') ? coordinates : [coordinates]) {
    const rings = [[[part]], [part], part][dimension] as number[][][];
    out.push({ dimension, paths: rings.map((ring) => ring.flatMap((position) => position.slice(0, 2))) });
  }
}

/** Without the parts that are empty or not finite. A user's own type may have the same name, and gives none. */
export function figuresOf(cell: string): Figure[] {
  const figures: Figure[] = [];
  try {
    if (cell.startsWith('{')) readJson(JSON.parse(cell) as GeoJson, figures);
    else readEwkb(cell, figures);
  } catch {
    return [];
  }
  return figures.filter(({ paths }) => paths[0]?.length && paths.every((path) => path.every(Number.isFinite)));
}
