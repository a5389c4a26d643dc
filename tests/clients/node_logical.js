// npm's pg-logical-replication follows a slot of each plugin, stops, and goes on without a gap or a repetition.
const assert = require("node:assert/strict");
const { Client } = require("pg");
const { LogicalReplicationService, PgoutputPlugin, TestDecodingPlugin } = require("pg-logical-replication");

const config = { user: "postgres" };

async function until(client, condition) {
  for (const deadline = Date.now() + 60000; !(await client.query(`select ${condition} as met`)).rows[0].met; ) {
    assert(Date.now() < deadline, condition);
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

// What arrives for the statements, which are one transaction. The service acknowledges each message by itself.
async function follow(client, slot, plugin, isCommit, statements) {
  const service = new LogicalReplicationService(config, { acknowledge: { auto: true, timeoutSeconds: 1 } });
  const messages = [];
  const committed = new Promise((resolve, reject) => {
    service.on("error", reject);
    service.on("data", (lsn, message) => {
      messages.push(message);
      if (isCommit(message)) resolve(lsn);
    });
    service.subscribe(plugin, slot).catch(reject);
  });
  await client.query(statements);
  const where = `from pg_replication_slots where slot_name = '${slot}'`;
  await until(client, `(select confirmed_flush_lsn >= '${await committed}' ${where})`);
  await service.stop();
  await until(client, `(select not active ${where})`);
  return messages;
}

async function pgoutput(client) {
  await client.query("select pg_create_logical_replication_slot('node', 'pgoutput')");
  const changes = async (statements) => {
    const plugin = new PgoutputPlugin({ protoVersion: 1, publicationNames: ["node"] });
    const messages = await follow(client, "node", plugin, (m) => m.tag === "commit", statements);
    return messages.filter((m) => m.new || m.key).map((m) => [m.tag, m.relation.name, { ...(m.new ?? m.key) }]);
  };
  assert.deepEqual(await changes(`insert into followed values (1, 'é', '{"a": 1}'); update followed set name = null`), [
    ["insert", "followed", { id: 1, name: "é", details: { a: 1 } }],
    ["update", "followed", { id: 1, name: null, details: { a: 1 } }],
  ]);
  const [[tag, , key], ...more] = await changes("delete from followed");
  assert.deepEqual([tag, key.id, more], ["delete", 1, []]);
}

async function testDecoding(client) {
  await client.query("select pg_create_logical_replication_slot('node_text', 'test_decoding')");
  const isCommit = (m) => m.trx === "COMMIT";
  const messages = await follow(client, "node_text", new TestDecodingPlugin({}), isCommit, "insert into followed values (2, 'it''s')");
  const inserts = messages.filter((m) => m.action === "INSERT");
  assert.deepEqual(inserts.map((m) => [m.table, m.data.map((column) => column.name)]), [["followed", ["id", "name", "details"]]]);
}

async function main() {
  const client = new Client(config);
  await client.connect();
  await client.query("create table followed (id int primary key, name text, details jsonb); create publication node for table followed");
  await pgoutput(client);
  await testDecoding(client);
  await client.query("select pg_drop_replication_slot(slot_name) from pg_replication_slots");
  await client.query("drop publication node; drop table followed");
  await client.end();
}

main().catch((error) => {
  console.error(error);
  process.exit(1);
});
