// The parts that read text, without a browser.
import assert from 'node:assert/strict';
import { encode, Message, MessageReader } from '../src/api/protocol';
import { Reply, Result } from '../src/api/reply';
import { delimited, inert } from '../src/grid/export';
import { figuresOf } from '../src/grid/geometry';
import { sortOrder } from '../src/grid/order';
import { profileOf, sampleRows } from '../src/grid/profile';
import { LEFT_OUT, withoutPasswords } from '../src/lib/passwords';
import { spanOfPosition, statementAt, statements } from '../src/lib/sql';
import { parseMetrics, quantile, rate } from '../src/monitor/prometheus';
import { test } from './tap';

/** A short message of the server. Each character of `body` is a byte. */
const sent = (type: string, body: string) =>
  Buffer.from(`${type}\0\0\0${String.fromCharCode(4 + body.length)}${body}`, 'latin1');
const field = (name: string, oid: string) => `${name}\0${'\0'.repeat(9)}${oid}${'\xff'.repeat(6)}\0\0`;
const ROW = sent('D', '\0\x03\0\0\0\x05\xef\xbb\xbf\xc3\xa9\xff\xff\xff\xff\0\0\0\x01t');

test('a result is the same wherever its pieces end', () => {
  const description = sent('T', `\0\x03${field('a', '\x19')}${field('b', '\x19')}${field('c', '\x10')}`);
  const bytes = Buffer.concat([sent('C', 'SET\0'), description, ROW, ROW, sent('C', 'SELECT 2\0')]);
  for (let size = 1; size <= bytes.length; size++) {
    const reply = new Reply();
    const reader = new MessageReader((message) => reply.take(message));
    for (let at = 0; at < bytes.length; at += size) reader.push(bytes.subarray(at, at + size));
    const { result } = reply;
    assert.deepEqual(
      [result.tag, result.cells(0), result.cells(1, 2)],
      ['SELECT 2', ['\ufeffé', null, 'true'], ['true']],
    );
  }
  assert.throws(() => encode('Q', 'delete from t\0 where false'), /U\+0000/);
});

test('a result counts the rows beyond its limits', () => {
  for (const result of [new Result([], 2), new Result([], 9, 2 * ROW.length)]) {
    for (let i = 0; i < 3; i++) result.add(new Message(ROW, 0));
    assert.deepEqual([result.keptCount, result.rowCount], [2, 3]);
  }
});

test('a semicolon ends a statement only outside strings, names, comments, rules and bodies of routines', () => {
  const parts = [
    `select ';', e'\\';', "a;""b"`,
    'do $x$ ; $$ ; $x$',
    'select /* /* ; */ ; */ 1 -- ;\n+ a$b$',
    'CREATE OR REPLACE FUNCTION f() RETURNS int BEGIN /**/ ATOMIC select case when a then 1 end; select 1 end, t.case; END',
    'create procedure p() begin atomic end',
    'create procedure p() begin atomic; select begin atomic from t;; end',
    'create function begin(begin atomic) returns int return case when a then 1 end',
    'create or replace rule r as on insert to t do (insert into u values (1); delete from u;)',
    'begin',
    'select begin atomic, (1',
    'end',
    "select 'open;",
  ];
  const text = parts.join(';\n');
  assert.deepEqual(
    statements(text).map(({ from, to }) => text.slice(from, to)),
    parts,
  );
  assert.deepEqual(
    [2, 3, 4].map((cursor) => statementAt('a;\n\n b', cursor)?.from),
    [0, 0, 5],
  );
  assert.deepEqual(spanOfPosition("'😀' nope", 5), { kind: 'word', from: 5, to: 9 });
});

test('only real passwords are left out of a text', () => {
  const harmless = [
    "select 1 where action = 'reset password' and b = 'x'",
    "select id, password -- hashed\nfrom t where password = $1 or 'a password ' = 'b'",
    "select password /* a */, 'update t set password = 1' -- where a = 'reset password' and b = 'x'",
    "do $$ begin execute 'alter role a password ' || quote_literal(p) || ' login'; end $$; alter role a password null",
  ];
  assert.deepEqual(harmless.map(withoutPasswords), harmless);
  const marked = [
    "alter role a PASSWORD\n«'it''s'» login; select 1",
    "create user a password /* b */ «E'x\\'y'», password «$p$x$p$», password U&«'x'»",
    "do $$ begin create role a password «'x'»; execute 'alter role a password ''«x»'' login'; end $$",
    "-- Ann's: alter role a password «'x'»\nselect 1",
    "alter role a password «'typing»\nselect 1;\nalter role b password «'x'»",
    "select 'open;\nalter role a password «'x'»;",
    `create user mapping for a server s options (user 'a', "password" «'x'»)`,
    "select dblink_connect('host=h password=«x» user=a'), dblink_connect('postgres://a:«x»@h/d')",
  ];
  for (const text of marked) {
    const stored = text.replace(/«.*?»/g, LEFT_OUT);
    assert.equal(withoutPasswords(text.replace(/[«»]/g, '')), stored);
    assert.equal(withoutPasswords(stored), stored);
  }
});

test('a sample has no row twice', () => {
  const rows = sampleRows(3000, 2900);
  assert.equal(new Set(rows).size, 2900);
  assert.ok(rows.every((row) => row >= 0 && row < 3000));
});

test('numbers sort by all their digits', () => {
  const cells = [null, '9007199254740993', 'NaN', '-0.5', '9007199254740992.5', '-Infinity', '10'];
  assert.deepEqual(sortOrder({ type: 'numeric' }, cells, false), [5, 3, 6, 4, 1, 2, 0]);
  const { min, max, median, distinct, nullShare, histogram } = profileOf({ type: 'numeric' }, [
    '5',
    '1',
    '1',
    null,
    '3',
    '2',
    null,
    '10',
  ]);
  assert.deepEqual([min, max, median, distinct, nullShare], ['1', '10', '2', 5, 0.25]);
  assert.deepEqual(histogram, [2, 1, 1, 0, 1, 0, 0, 0, 0, 1]);
});

test('CSV has quotes where COPY writes them', () => {
  const cells = [null, '', '"', ',', ';', '\r\n', ' é', '\\.'];
  assert.equal(delimited(cells, ';'), ';"";"""";,;";";"\r\n"; é;"\\."');
});

test('no part of a text is a formula to a spreadsheet', () => {
  const texts = ['=1+1', '+1', '-x', '@a', ' =1', '\t=1', 'a;=1', 'a\n"=1', 'a=1', 'a; b'];
  const marked = ["'=1+1", "'+1", "'-x", "'@a", "' =1", "\t'=1", "a;'=1", 'a\n\'"=1', 'a=1', 'a; b'];
  assert.deepEqual(texts.map(inert), marked);
});

test('rates and quantiles come from the difference of two readings', () => {
  const reading = (time: number, a: number, b: number) => ({
    time,
    values: parseMetrics(
      `# HELP h x\nn ${b}\nh_bucket{le="1"} ${a}\nh_bucket{le="3"} ${b}\nh_bucket{le="+Inf"} ${b}\n`,
    ),
  });
  const [before, after] = [reading(0, 5, 5), reading(2000, 7, 15)];
  assert.deepEqual(
    [rate(before, after, 'n'), rate(after, before, 'n'), quantile(before, after, 'h', 0.6)],
    [5, null, 2],
  );
});

test('a geometry is the same from EWKB and from GeoJSON', () => {
  const line = [{ dimension: 1, paths: [[0, 2, 2, 0]] }];
  const [zero, two] = ['0'.repeat(16), '0000000000000040'];
  assert.deepEqual(figuresOf(`010200000002000000${zero}${two}${two}${zero}`), line);
  assert.deepEqual(figuresOf('{"type":"MultiLineString","coordinates":[[[0,2,9],[2,0,9]],[]]}'), line);
  assert.deepEqual(['0102000000FFFFFFFF', '{a}', 'text'].flatMap(figuresOf), []);
});
