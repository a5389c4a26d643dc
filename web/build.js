// Builds the bundle that src/http/route_console.c embeds.
//   node build.js OUTPUT_DIR
import { createHash } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { buildSync } from 'esbuild';

const COMPRESSED_BYTES_MAX = 350_000;
// A system without Node gets Debian's, which lacks import.meta.dirname.
const here = fileURLToPath(new URL('.', import.meta.url));

/**
 * The licences of the packages that have code or fonts in the bundle.
 * @param {string[]} inputs
 */
function notices(inputs) {
  const folders = new Set(inputs.flatMap((path) => /^.*node_modules\/(@[^/]+\/)?[^/]+/.exec(path)?.[0] ?? []));
  const parts = [...folders].sort().map((folder) => {
    const licence = readdirSync(join(here, folder)).find((name) => /^licen[cs]e/i.test(name));
    if (licence === undefined) throw new Error(`${folder} has no licence file`);
    const name = folder.replace(/^.*node_modules\//, '');
    return `${name}\n${'-'.repeat(name.length)}\n\n${readFileSync(join(here, folder, licence), 'utf8').trim()}\n`;
  });
  return ['The web console of RustDB contains these packages.\n', ...parts].join('\n');
}

/** @param {string} output */
function build(output) {
  const { outputFiles, metafile } = buildSync({
    absWorkingDir: here,
    entryPoints: { console: 'src/main.tsx' },
    outdir: output,
    bundle: true,
    minify: true,
    format: 'esm',
    target: ['chrome111', 'firefox115', 'safari16.4'],
    loader: { '.woff2': 'dataurl' },
    legalComments: 'none',
    metafile: true,
    write: false,
  });
  const licences = notices(Object.keys(metafile.inputs));
  const files = [
    { path: 'index.html', contents: readFileSync(join(here, 'src/index.html')) },
    { path: 'notices.txt', contents: Buffer.from(licences) },
    ...outputFiles,
  ].map(({ path, contents }) => ({ name: basename(path), packed: gzipSync(contents, { level: 9 }) }));

  const all = Buffer.concat(files.map((file) => file.packed));
  if (all.length > COMPRESSED_BYTES_MAX) {
    throw new Error(`the console has ${all.length} bytes compressed, and may have ${COMPRESSED_BYTES_MAX}`);
  }
  mkdirSync(output, { recursive: true });
  for (const { name, packed } of files) writeFileSync(join(output, `${name}.gz`), packed);
  writeFileSync(join(output, 'console-notices.txt'), licences);
  // Written last: make takes it for the bundle, and it tells the compiler that the embedded files have changed.
  const digest = createHash('sha256').update(all).digest('hex').slice(0, 16);
  writeFileSync(join(output, 'console_bundle.h'), `#define CONSOLE_DIGEST "${digest}"\n`);
  console.log(`console: ${all.length} bytes compressed`);
}

if (process.argv[2] === undefined) throw new Error('usage: node build.js OUTPUT_DIR');
build(resolve(process.argv[2]));
