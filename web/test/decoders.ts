// The parts that read text, without a browser.
import assert from 'node:assert/strict';
import { Result } from '../src/api/result';
import { delimited, inert } from '../src/grid/export';
import { profileOf, sampleRows } from '../src/grid/profile';
import { sortOrder } from '../src/grid/values';
import { holdsPassword, spanOfPosition, statementAt, statements } from '../src/lib/sql';
import { parseMetrics, quantile, rate } from '../src/monitor/prometheus';
import { test } from './tap';

const HEAD =
  '{"columns":[{"name":"],\\"rows\\":[","type":"text"},{"name":"n","type":"numeric"},{"name":"j","type":"json"}]';

test('a result is the same wherever its pieces end', () => {
  const text = `${HEAD},"rows":[["a\\\\",1.10,{"k": ["]", 9007199254740993]}],["\\"],[",null,"s"]],"tag":"SELECT 2"}\n`;
  for (let size = 1; size <= text.length; size++) {
    const result = new Result();
    for (let at = 0; at < text.length; at += size) result.push(text.slice(at, at + size));
    assert.equal(result.end(), undefined);
    assert.deepEqual(
      [result.tag, result.cells(0), result.cells(1)],
      ['SELECT 2', ['a\\', '1.10', '{"k": ["]", 9007199254740993]}'], ['"],[', null, '"s"']],
    );
  }
});

test('a result counts the rows beyond its limit, and reports a late error or an early end', () => {
  const result = new Result(2);
  result.push(`${HEAD},"rows":[[],[],[]`);
  assert.match(result.end()?.message ?? '', /incomplete/);
  result.push('],"error":{"code":"22012","message":"division by zero"}}');
  assert.deepEqual([result.rows.length, result.rowCount, result.end()?.code], [2, 3, '22012']);
});

test('a semicolon ends a statement only outside strings, names and comments', () => {
  const parts = [
    `select ';', e'\\';', "a;""b"`,
    'do $x$ ; $$ ; $x$',
    'select /* /* ; */ ; */ 1 -- ;\n+ a$b$',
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
  assert.deepEqual(["alter role a PASSWORD\n'x'", 'select password from t'].map(holdsPassword), [true, false]);
});

test('a sample has no row twice', () => {
  const rows = sampleRows(3000, 2900);
  assert.equal(new Set(rows).size, 2900);
  assert.ok(rows.every((row) => row >= 0 && row < 3000));
});

test('numbers sort by all their digits', () => {
  const cells = [null, '9007199254740993', 'NaN', '-0.5', '9007199254740992.5', '-Infinity', '10'];
  assert.deepEqual(sortOrder('number', cells, false), [5, 3, 6, 4, 1, 2, 0]);
  const { min, max, median, distinct, nullShare, histogram } = profileOf('number', [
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
