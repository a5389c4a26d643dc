// The numbers that `execute` gives. test_dist.py runs this beside the installed package.
import assert from 'node:assert/strict';
import { start } from 'rustdb';

const server = await start();
const run = (sql, options) => server.execute(sql, options);

const kept = String.raw`select 9007199254740992, 1e30, 0.10000000000000000000, pi(), -1e-300::float8, 0.00,
  'a\" 9007199254740993 \'`;
assert.deepEqual(await run(kept), [[2 ** 53, 1e30, 0.1, Math.PI, -1e-300, 0, 'a\\" 9007199254740993 \\']]);

const floats = 'select 1e23::float8, array[1e23::float8]'; // The server prints 9.999999999999999e+22.
for (const exact of [false, true]) assert.deepEqual(await run(floats, { exact }), [[1e23, [1e23]]]);

const lossy = `select 9007199254740993 id, 1 / 3.0 third, array[null, -9007199254740993] ids, 1e400 huge, 'NaN'::numeric n,
  '{"a": [9007199254740993, 1.5], "__proto__": 1}'::jsonb doc, 2 small from generate_series(1, 2)`;
const doc = JSON.parse('{"a": ["9007199254740993", 1.5], "__proto__": 1}');
const id = 9007199254740993n;
const exact = [id, '0.33333333333333333333', [null, -id], '1'.padEnd(401, '0'), 'NaN', doc, 2];
assert.deepEqual(await run(lossy, { exact: true }), [exact, exact]);
assert.deepEqual(await run(lossy), [exact, exact]);
assert.deepEqual(await run(`select 1152921504606847000, 7::bigint, '[1e400]'::json`), [
  [1152921504606847000n, 7, ['1e400']],
]);
assert.deepEqual(await run('create table t ()', { exact: true }), await run('drop table t'));

// The server aborts a response that fails after its first MiB.
await assert.rejects(run('select n, 1 / (190000 - n) from generate_series(1, 190000) n'), { code: '22012' });
