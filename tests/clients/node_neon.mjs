// Neon's serverless driver against the server, alone and under Drizzle, Kysely and Prisma's adapter.
// PGHOST and PGPORT name the server; NODE_EXTRA_CA_CERTS has its certificate.
import assert from "node:assert/strict";
import { createRequire } from "node:module";

const require = createRequire(import.meta.url); // finds the packages through NODE_PATH
const { neon, neonConfig, types, Client, Pool } = require("@neondatabase/serverless");
const { eq } = require("drizzle-orm");
const { pgTable, serial, text, timestamp } = require("drizzle-orm/pg-core");
const { Kysely, PostgresDialect } = require("kysely");

const address = `${process.env.PGHOST}:${process.env.PGPORT}`;
const database = process.env.PGDATABASE ?? "postgres";
const url = `postgresql://postgres:unasked@localhost/${database}`;
const nasty = "a'\"<b>\n\\ é";

async function overHttp() {
  const sql = neon(url);
  await sql`drop table if exists notes`;
  await sql`create table notes (id serial primary key, body text unique, at timestamptz default now())`;
  const [row] = await sql`select ${nasty}::text as t, ${[1, 2]}::int[] as a, ${Buffer.from([0, 255])}::bytea as b,
    ${{ k: 1 }}::json as j, ${new Date(0)}::timestamptz as d, null::int as n, 9007199254740993 as big`;
  assert.deepEqual(row, {
    t: nasty, a: [1, 2], b: Buffer.from([0, 255]), j: { k: 1 }, d: new Date(0), n: null, big: "9007199254740993",
  });
  const full = await sql.query("insert into notes (body) values ($1), ($2)", ["x", "y"], { fullResults: true });
  assert.deepEqual([full.command, full.rowCount], ["INSERT", 2]);
  await assert.rejects(sql`insert into notes (body) values ('x')`, { code: "23505", constraint: "notes_body_key" });
  const [[level]] = await sql.transaction([sql`show transaction_isolation`], { isolationLevel: "Serializable" });
  assert.equal(level.transaction_isolation, "serializable");
  await assert.rejects(sql.transaction([sql`delete from notes`, sql`select 1 / 0`]), { code: "22012" });
  assert.equal((await sql`select * from notes`).length, 2);
  assert.equal((await sql`select repeat('x', 100) from generate_series(1, 50000)`).length, 50000);
}

async function overWebSocket() {
  const client = new Client(url);
  await client.connect();
  const heard = new Promise((resolve) => client.on("notification", (n) => resolve(n.payload)));
  await client.query("listen news");
  await client.query("begin");
  await client.query("delete from notes");
  await client.query("rollback");
  await neon(url)`select pg_notify('news', ${nasty})`;
  assert.equal(await heard, nasty);
  assert.equal((await client.query("select * from notes where id > $1", [0])).rowCount, 2);
  await client.end();
}

async function withPasswordAndToken() {
  const sql = neon(url);
  await sql`drop role if exists edge`;
  await sql`create role edge login password 'p@ss word'`;
  const [{ token }] = await sql`select rustdb_create_token('edge', '1 minute') as token`;
  const as = (secret) => `postgresql://edge:${encodeURIComponent(secret)}@localhost/${database}`;
  assert.deepEqual(await neon(as("p@ss word"))`select current_user`, [{ current_user: "edge" }]);
  assert.deepEqual(await neon(as(""), { authToken: token })`select current_user`, [{ current_user: "edge" }]);
  const pool = new Pool({ connectionString: as(token) });
  assert.deepEqual((await pool.query("select current_user")).rows, [{ current_user: "edge" }]);
  await pool.end();
}

async function drizzle() {
  const notes = pgTable("notes", { id: serial().primaryKey(), body: text(), at: timestamp({ withTimezone: true }) });
  const http = require("drizzle-orm/neon-http").drizzle({ client: neon(url) });
  const [added] = await http.insert(notes).values({ body: nasty, at: new Date(0) }).returning();
  const [, [found]] = await http.batch([
    http.update(notes).set({ body: "drizzle" }).where(eq(notes.id, added.id)),
    http.select().from(notes).where(eq(notes.id, added.id)),
  ]);
  assert.deepEqual([added.body, found], [nasty, { id: added.id, body: "drizzle", at: new Date(0) }]);
  const pool = new Pool({ connectionString: url });
  const socket = require("drizzle-orm/neon-serverless").drizzle({ client: pool });
  await assert.rejects(socket.transaction(async (tx) => {
    await tx.delete(notes);
    tx.rollback();
  }));
  assert.equal(await socket.$count(notes), 3);
  await pool.end();
}

async function kysely() {
  const { NeonDialect } = require("kysely-neon");
  const http = new Kysely({ dialect: new NeonDialect({ neon: neon(url) }) });
  const deleted = await http.deleteFrom("notes").where("body", "=", "drizzle").executeTakeFirst();
  assert.equal(deleted.numDeletedRows, 1n);
  assert.ok((await http.introspection.getTables()).some((table) => table.name === "notes"));
  const socket = new Kysely({ dialect: new PostgresDialect({ pool: new Pool({ connectionString: url }) }) });
  await socket.transaction().execute((tx) => tx.insertInto("notes").values({ body: "kysely" }).execute());
  assert.equal((await http.selectFrom("notes").selectAll().execute()).length, 3);
  await socket.destroy();
}

async function prismaAdapter() {
  const { PrismaNeon, PrismaNeonHttp } = require("@prisma/adapter-neon");
  const query = { sql: "select body from notes where body = $1", args: ["kysely"], argTypes: [{ scalarType: "string" }] };
  const http = await new PrismaNeonHttp(url, {}).connect();
  assert.deepEqual((await http.queryRaw(query)).rows, [["kysely"]]);
  const socket = await new PrismaNeon({ connectionString: url }).connect();
  const tx = await socket.startTransaction("SERIALIZABLE");
  assert.deepEqual((await tx.queryRaw(query)).rows, [["kysely"]]);
  await tx.executeRaw({ sql: "COMMIT", args: [], argTypes: [] });
  await tx.commit();
  await socket.dispose();
}

neonConfig.webSocketConstructor = require("ws");
neonConfig.wsProxy = () => `${address}/v2`;
const parseTime = types.getTypeParser(types.builtins.TIMESTAMPTZ);
for (const secure of [false, true]) {
  types.setTypeParser(types.builtins.TIMESTAMPTZ, parseTime); // Drizzle replaces it for the whole process
  neonConfig.fetchEndpoint = `${secure ? "https" : "http"}://${address}/sql`;
  neonConfig.useSecureWebSocket = secure;
  for (const step of [overHttp, overWebSocket, withPasswordAndToken, drizzle, kysely, prismaAdapter]) {
    await step();
    console.log(`${step.name}${secure ? ", with TLS" : ""}`);
  }
}
