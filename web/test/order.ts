// The order of the grid, compared with the server's ORDER BY.
import assert from 'node:assert/strict';
import type { Cell } from '../src/api/result';
import { sortOrder } from '../src/grid/order';
import { literal } from '../src/lib/sql';
import { sql } from './browser';
import { test } from './tap';

/** Unequal values of each type, between bars. */
const SAMPLES = {
  interval: `10 days|2 days|1 mon|29 days|1 year|361 days|49:00|-1 day +2:00|-1 day -2:00|-1 day|0|1.5 s|-0.5 s|2 min
    |-14 mon|-1 year|-2 mon|1 mon -3 days 4:05|-1 mon 3 days`,
  numeric: '9007199254740993|9007199254740992.5|NaN|Infinity|-Infinity|-0.5|-0.55|-0.999|-1|0|0.05|10.0|9|1e400',
  'double precision': '1e-7|2|1e20|-1e20|NaN|Infinity|0.5',
  date: '2020-02-01|2020-01-02|0044-03-15 BC|0100-01-01 BC|0050-01-01|1940-01-01|400000-01-01|infinity|-infinity',
  'timestamp without time zone': `2020-02-01 10:00|2020-01-02 9:00:00.000002|2020-01-02 9:00:00.000001|0044-03-15 BC
    |9999-12-31 23:59:59.999999|9999-12-31 23:59:59.999998`,
  'timestamp with time zone': '2020-02-01 10:00+05|2020-02-01 6:00+00|2019-12-31|12000-01-01',
  'time without time zone': '10:00|9:00|9:00:00.5',
  'time with time zone': '10:00+05|6:00+00|5:00+00|1:00-08:30',
  money: '1000|9.5|-20|-3',
  inet: '10.0.0.1|9.0.0.1|10.0.0.0/8|10.1.0.0/16|10.200.0.1/8|::1|::|fe80::1|a::|::ffff:1.2.3.4',
  pg_lsn: '0/A0|0/B|10/0|9/0',
  tid: '(10,1)|(9,2)|(9,10)',
  text: 'a|B||é|😀|\uff21|(10)|(9)',
  'integer[]': '{10}|{9,1}|{9}|{}|{9,NULL}|{-1}|[0:0]={5}',
  'text[]': '{"b c"}|{a}|{"NULL"}|{NULL}|{"\\""}|{[}',
  'interval[]': '{10 days}|{2 days}',
  numrange: '[10,11)|[9,20)|[9,20]|(9,10)|empty|(,1)|[9,)',
  tsrange: '[2020-02-01,)|[2020-01-02,2021-01-01)|[0044-03-15 BC,)',
  int4multirange: '{[10,11)}|{[9,10),[12,13)}|{[9,10)}|{}',
  jsonb: '10|9|"a"|null|true|[1,2]|[3]|{"a":10}|{"a":9}',
  sorted_pair: '(10,a)|(9,"b c")|(9,a)|(,a)',
};

const STYLES = [
  ['ISO, MDY', 'postgres'],
  ['SQL, MDY', 'sql_standard'],
  ['German, DMY', 'iso_8601'],
  ['Postgres, DMY', 'postgres_verbose'],
  ['Postgres, MDY', 'postgres'],
] as const;

test('each type sorts as on the server, in each style of dates and intervals', async () => {
  await sql('create type sorted_pair as (n int, t text)');
  for (const [dates, intervals] of STYLES) {
    for (const [type, samples] of Object.entries(SAMPLES)) {
      const rows = await sql(`set local datestyle = '${dates}'; set local intervalstyle = ${intervals};
        select format('%s', v::${type}) from string_to_table(${literal(samples)}, '|') v order by v::${type}`);
      const expected = [...(rows.flat() as Cell[]), null];
      const cells = [...expected].reverse();
      const sorted = sortOrder({ type, isDayFirst: dates.endsWith('DMY') }, cells, false).map((i) => cells[i]);
      assert.deepEqual(sorted, expected);
    }
  }
  await sql('drop type sorted_pair');
});
