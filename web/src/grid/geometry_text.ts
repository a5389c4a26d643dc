// Writes a geometry as well-known text, such as SRID=4326;POINT(10.7 59.9).
//
// ST_AsEWKT rounds to 15 decimals. Here each coordinate has the shortest digits that give the same double, so the server
// reads the text as the value that it came from.
import type { GeoJson } from './geometry';

const NAMES = ['POINT', 'LINESTRING', 'POLYGON', 'MULTIPOINT', 'MULTILINESTRING', 'MULTIPOLYGON', 'GEOMETRYCOLLECTION'];
const [HAS_Z, HAS_M, HAS_SRID] = [0x80000000, 0x40000000, 0x20000000];
const LITTLE_ENDIAN = 1;

/** Reading beyond the end throws a RangeError, and leaves in `text` what came before. */
class EwkbReader {
  text = '';
  private readonly view: DataView;
  private at = 0;

  constructor(hex: string) {
    const bytes = new Uint8Array(hex.length >> 1).map((_, i) => parseInt(hex.slice(2 * i, 2 * i + 2), 16));
    this.view = new DataView(bytes.buffer);
  }

  /** The parts of a MULTI type have no names. */
  geometry(isNamed: boolean): void {
    const byteOrder = this.view.getUint8(this.at++);
    const head = this.word();
    const name = NAMES[(head & 0xffff) - 1];
    if (byteOrder !== LITTLE_ENDIAN || name === undefined) throw new Error('This is another kind of value.');
    const axes = (head & HAS_Z ? 'Z' : '') + (head & HAS_M ? 'M' : '');
    if (head & HAS_SRID) this.text += `SRID=${this.word()};`;
    if (isNamed) this.text += axes === '' ? name : `${name} ${axes} `;
    const vertex = () => this.vertex(2 + axes.length);
    if (name === 'POINT') this.point(2 + axes.length);
    else if (name === 'LINESTRING') this.list(this.word(), vertex);
    else if (name === 'POLYGON') this.list(this.word(), () => this.list(this.word(), vertex));
    else this.list(this.word(), () => this.geometry(name === 'GEOMETRYCOLLECTION'));
  }

  private word(): number {
    return this.view.getUint32((this.at += 4) - 4, true);
  }

  /** The coordinates of an empty point are NaN. */
  private point(size: number): void {
    const isEmpty = [0, 8].every((offset) => Number.isNaN(this.view.getFloat64(this.at + offset, true)));
    if (isEmpty) this.at += 8 * size;
    this.list(isEmpty ? 0 : 1, () => this.vertex(size));
  }

  private vertex(size: number): void {
    const numbers = Array.from({ length: size }, () => this.view.getFloat64((this.at += 8) - 8, true));
    if (!numbers.every(Number.isFinite)) throw new Error('The text has no form for this coordinate.');
    this.text += numbers.map((n) => (Object.is(n, -0) ? '-0' : String(n))).join(' ');
  }

  private list(count: number, item: () => void): void {
    for (let i = 0; i < count; i++) {
      this.text += i === 0 ? '(' : ',';
      item();
    }
    this.text += count > 0 ? ')' : /[A-Z]$/.test(this.text) ? ' EMPTY' : 'EMPTY';
  }
}

/** Of hexadecimal EWKB, or with `isCut` of its beginning. Any other text stays as it is. */
export function ewkbText(hex: string, isCut = false): string {
  if (/[^\dA-F]/i.test(hex)) return hex;
  const reader = new EwkbReader(hex);
  try {
    reader.geometry(true);
  } catch (error) {
    if (!isCut || !(error instanceof RangeError)) return hex;
  }
  return reader.text;
}

function coordinatesText(part: unknown[]): string {
  if (typeof part[0] === 'number') return part.join(' ');
  return part.length === 0 ? ' EMPTY' : `(${(part as unknown[][]).map(coordinatesText).join()})`;
}

function objectText({ type, coordinates = [], geometries = [] }: GeoJson): string {
  if (geometries.length > 0) return `${type.toUpperCase()}(${geometries.map(objectText).join()})`;
  return type.toUpperCase() + coordinatesText(typeof coordinates[0] === 'number' ? [coordinates] : coordinates);
}

/** Of GeoJSON, without its reference system. Any other JSON stays as it is. */
export function geoJsonText(json: string): string {
  try {
    return objectText(JSON.parse(json) as GeoJson);
  } catch {
    return json;
  }
}
