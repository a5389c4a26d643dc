// eventsource, ws and @grpc/grpc-js as subscribers of the server that PGHOST, PGPORT and PGSSLROOTCERT name.
const assert = require("node:assert/strict");
const { EventEmitter, on, once } = require("node:events");
const fs = require("node:fs");
const path = require("node:path");
const grpc = require("@grpc/grpc-js");
const loader = require("@grpc/proto-loader");
const { EventSource } = require("eventsource");
const WebSocket = require("ws");

const { PGHOST, PGPORT, PGSSLROOTCERT } = process.env;
const address = `${PGHOST}:${PGPORT}`;
const authorization = "Basic " + btoa("postgres:");
const QUERY = "select sum(n) as total from followed where n > $1";

async function sql(body) {
  const response = await fetch(`https://${address}/query`, { method: "POST", headers: { authorization }, body });
  assert.equal(response.status, 200, await response.text());
}

const terminateAll = () =>
  sql("select pg_terminate_backend(pid, 60000) from pg_stat_activity where query like 'SELECT * FROM rustdb_changes%'");

/** Gives a function that returns the next value of an iterator, mapped. */
const reader = (iterator, map) => async () => map((await iterator.next()).value);

function eventSource(route) {
  const source = new EventSource(`https://${address}${route}`, {
    fetch: (url, init) => fetch(url, { ...init, headers: { ...init.headers, authorization } }),
  });
  const events = new EventEmitter();
  for (const name of ["position", "change", "commit", "snapshot", "delta"]) {
    source.addEventListener(name, ({ data }) => events.emit("event", { event: name, ...JSON.parse(data) }));
  }
  return { source, next: reader(on(events, "event"), ([event]) => event), close: () => source.close() };
}

function webSocket(route) {
  const socket = new WebSocket(`wss://${address}${route}`);
  socket.on("open", () => socket.send(JSON.stringify({ authorization })));
  return { socket, next: reader(on(socket, "message"), ([data]) => JSON.parse(data)), close: () => socket.close() };
}

const file = path.join(__dirname, "../../proto/rustdb/v1/database.proto");
const { Database } = grpc.loadPackageDefinition(loader.loadSync(file, { arrays: true, oneofs: true })).rustdb.v1;
const db = new Database(address, grpc.credentials.createSsl(fs.readFileSync(PGSSLROOTCERT)), {
  "grpc.enable_http_proxy": 0,
  "grpc.ssl_target_name_override": "localhost", // Node.js sends no address as a server name.
});
const login = new grpc.Metadata();
login.set("authorization", authorization);

function call(stream) {
  const decode = (message) => {
    const event = { event: message.event, ...message[message.event] };
    if (event.new) event.new = JSON.parse(event.new);
    for (const list of ["rows", "add", "remove"]) event[list] &&= event[list].map((row) => JSON.parse(row));
    return event;
  };
  return { next: reader(stream[Symbol.asyncIterator](), decode), close: () => stream.on("error", () => {}).cancel() };
}

async function news(subscriber) {
  for (;;) {
    const event = await subscriber.next();
    if (event.event !== "position") return event;
  }
}

async function allFollowBothRoutes() {
  const live = `/live?${new URLSearchParams({ query: QUERY, params: "[0]" })}`;
  const feeds = [eventSource, webSocket].map((open) => open("/changes?tables=followed"));
  const lives = [eventSource, webSocket].map((open) => open(live));
  feeds.push(call(db.changes({ tables: ["followed"] }, login)));
  lives.push(call(db.live({ query: QUERY, params: [{ numberValue: 0 }] }, login)));
  for (const feed of feeds) assert.equal((await feed.next()).event, "position");
  for (const result of lives) assert.deepEqual((await result.next()).rows, [{ total: null }]);
  await sql("insert into followed values (7, 'é🦀')");
  for (const feed of feeds) {
    const [change, commit] = [await news(feed), await news(feed)];
    assert.deepEqual([change.op, change.new, commit.event], ["insert", { n: 7, note: "é🦀" }, "commit"]);
  }
  for (const result of lives) {
    const { add, remove } = await news(result);
    assert.deepEqual([add, remove], [[{ total: 7 }], [{ total: null }]]);
  }
  [...feeds, ...lives].forEach((subscriber) => subscriber.close());
}

async function eventSourceResumesByItself() {
  const feed = eventSource("/changes?tables=followed");
  await feed.next();
  for (const n of [1, 2]) {
    await terminateAll(); // the first time, no commit has come yet
    await sql(`insert into followed values (${n})`);
    assert.deepEqual([(await news(feed)).new.n, (await news(feed)).event], [n, "commit"]);
  }
  feed.close();
}

async function aLostPlaceEndsEachClient() {
  const route = "/changes?tables=followed&after=0/1";
  const { source } = eventSource(route);
  const [failure] = await once(source, "error");
  assert.deepEqual([failure.code, source.readyState], [410, EventSource.CLOSED]);
  const { socket, next } = webSocket(route);
  const [event, [code]] = await Promise.all([next(), once(socket, "close")]);
  assert.deepEqual([event.code, code], ["72000", 4410]);
  await assert.rejects(call(db.changes({ tables: ["followed"], after: "0/1" }, login)).next(), (error) => {
    assert.deepEqual([error.code, error.metadata.get("sqlstate")], [grpc.status.ABORTED, ["72000"]]);
    return true;
  });
}

(async () => {
  setTimeout(() => assert.fail("an event never came"), 120000).unref();
  await sql("create table followed (n int primary key, note text) with (history = '1 h')");
  await allFollowBothRoutes();
  await eventSourceResumesByItself();
  await aLostPlaceEndsEachClient();
  await sql("drop table followed");
  db.close();
})();
