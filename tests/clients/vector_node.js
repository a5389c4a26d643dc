// pgvector's npm package with node-postgres, and Drizzle's vectors, against DATABASE_URL.
'use strict';
const assert = require('node:assert/strict');
const { Client } = require('pg');
const { SparseVector } = require('pgvector');
const pgvector = require('pgvector/pg');
const { cosineDistance, gt } = require('drizzle-orm');
const { drizzle } = require('drizzle-orm/node-postgres');
const { halfvec, integer, pgTable, vector } = require('drizzle-orm/pg-core');

async function connect() {
  const client = new Client({ connectionString: process.env.DATABASE_URL });
  await client.connect();
  return client;
}

async function withNodePostgres() {
  const client = await connect();
  await pgvector.registerTypes(client);
  await client.query('create table photo(id int, v vector(2), h halfvec(2), s sparsevec(2))');
  await client.query('create index on photo using hnsw (v vector_cosine_ops)');
  const values = [[0, 1.5], [0, 1.5], new SparseVector([0, 1.5])].map(pgvector.toSql);
  await client.query('insert into photo values (1, $1, $2, $3)', values);
  const [row] = (await client.query('select * from photo order by v <=> $1 limit 1', [values[0]])).rows;
  for (const value of [row.v, row.h, row.s.toArray()]) assert.deepEqual(value, [0, 1.5]);
  await client.end();
}

async function withDrizzle() {
  const client = await connect();
  const db = drizzle(client);
  const photo = pgTable('photo', { id: integer(), v: vector({ dimensions: 2 }), h: halfvec({ dimensions: 2 }) });
  await db.insert(photo).values([4, 2, 3].map((id) => ({ id, v: [id, 1], h: [id, 0.5] })));
  const found = await db.select().from(photo).where(gt(photo.id, 1)).orderBy(cosineDistance(photo.v, [0, 1])).limit(1);
  assert.deepEqual(found, [{ id: 2, v: [2, 1], h: [2, 0.5] }]);
  await client.end();
}

withNodePostgres()
  .then(withDrizzle)
  .then(() => console.log('node-postgres and Drizzle work with vectors'));
