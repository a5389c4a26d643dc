// Prints the seconds from loading PGlite to the first answer of a new database in memory. Node's own start is left out.
const begin = performance.now();
const { PGlite } = await import('@electric-sql/pglite');
const db = await PGlite.create();
await db.query('select 1');
console.log((performance.now() - begin) / 1000);
await db.close();
