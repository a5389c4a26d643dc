// node-postgres against a running server: a round trip of every type, prepared statements, errors. Speaks TAP.
'use strict';
const assert = require('assert');
const fs = require('fs');
const { Client } = require('pg');
const ssl = { ca: fs.readFileSync(process.env.PGSSLROOTCERT) };

const VALUES = [
  ['boolean', true], ['smallint', -32768], ['integer', 2147483647], ['bigint', '-9223372036854775808'], ['double precision', 1.5e300],
  ['numeric', '12345678901234567890.000123'], ['text', "häß 'quoted' \\ \n $1"], ['varchar(10)', 'zehn'], ['char(4)', 'ab  '],
  ['text', 'x'.repeat(100000)], ['timestamptz', new Date(Date.UTC(2024, 1, 29, 12, 34, 56, 789))], ['integer[]', [1, 2, null, -4]],
  ['text[]', ['a', 'b c', '"', null, '']], ['oid', 4294967295], ['text', null],
];

const tests = {
  async types_come_back_as_they_went(c) {
    for (const [i, [type, value]] of VALUES.entries()) {
      await c.query(`create table nt${i} (v ${type})`);
      const { rows } = await c.query(`insert into nt${i} values ($1) returning v`, [value]);
      assert.deepStrictEqual(rows[0].v, value, type);
      await c.query(`drop table nt${i}`);
    }
  },
  async prepared_statements_are_used_again(c) {
    for (let i = 0; i < 20; i++) {
      const { rows } = await c.query({ name: 'add', text: 'select $1::int + $2 as sum', values: [i, 1] });
      assert.strictEqual(rows[0].sum, i + 1);
    }
  },
  async errors_have_their_fields(c) {
    await c.query('create table ne (id int primary key, n int not null)');
    await assert.rejects(c.query('insert into ne values (1, null)'), (e) => e.code === '23502' && e.column === 'n' && e.table === 'ne');
    await assert.rejects(c.query('select nosuch'), (e) => e.code === '42703' && e.position === '8');
    await c.query('drop table ne');
  },
  async the_connection_is_encrypted(c) {
    const { rows } = await c.query('select ssl, version from pg_stat_ssl where pid = pg_backend_pid()');
    assert.deepStrictEqual(rows, [{ ssl: true, version: 'TLSv1.3' }]);
  },
  async queries_in_a_row_answer_in_order(c) {
    const results = await Promise.all([...Array(50).keys()].map((i) => c.query('select $1::int as i', [i])));
    assert.deepStrictEqual(results.map((r) => r.rows[0].i), [...Array(50).keys()]);
  },
};

(async () => {
  const names = Object.keys(tests);
  let failed = 0;
  console.log(`1..${names.length}`);
  for (const [i, name] of names.entries()) {
    const c = new Client({ host: process.env.PGHOST, port: process.env.PGPORT, user: 'postgres', ssl });
    try {
      await c.connect();
      await tests[name](c);
      console.log(`ok ${i + 1} - ${name}`);
    } catch (e) {
      failed++;
      console.log(`# ${String(e.message).slice(0, 500).replace(/\n/g, '\n# ')}\nnot ok ${i + 1} - ${name}`);
    }
    await c.end().catch(() => {});
  }
  process.exit(failed > 0 ? 1 : 0);
})();
