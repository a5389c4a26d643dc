// What happened at an earlier time: the metrics and top statements that the server has kept.
import { useMemo, useState } from 'preact/hooks';
import { selectAt } from '../api/client';
import { useLoaded, useSettled } from '../api/hooks';
import { bytes, compact, duration, percent } from '../lib/format';
import { useStore } from '../lib/store';
import { route } from '../shell/router';
import { Button, Search, Segments } from '../ui/controls';
import { Await, Card, Empty, Page } from '../ui/layout';
import { Chart, type Line } from './chart';
import { periodOf, PeriodPicker, showPeriod } from './period';
import { type Figure, FIGURES, type Period, type Sample, stepsOf } from './samples';
import { type Order, ORDERS, type Statement, StatementList } from './statement_list';

type Measure = (sample: Sample) => number | null;

const value =
  (figure: Figure): Measure =>
  (sample) =>
    sample[figure];
const per =
  (ms: number, figure: Figure): Measure =>
  (sample) =>
    sample[figure] === null ? null : (ms * sample[figure]) / (sample.to - sample.from);
const perSecond = (figure: Figure) => per(1000, figure);
const meanLatency: Measure = ({ statements, statement_ms }) => (statements ? (statement_ms ?? 0) / statements : null);
/** One error in a minute must not be rounded to none. */
const rate = (n: number) => (n < 1 ? String(Number(n.toPrecision(2))) : compact(n));

interface ChartRow {
  title: string;
  format: (n: number) => string;
  topMin: number;
  lines: [string, Line['colour'], Measure][];
}

const MAIN_CHARTS: ChartRow[] = [
  {
    title: 'Statements / s',
    format: rate,
    topMin: 1,
    lines: [
      ['all', 'accent', perSecond('statements')],
      ['failed', 'violet', perSecond('errors')],
    ],
  },
  {
    title: 'Latency',
    format: duration,
    topMin: 1,
    lines: [
      ['p99', 'accent', value('p99_ms')],
      ['mean', 'info', meanLatency],
    ],
  },
  { title: 'Processor', format: percent, topMin: 0.1, lines: [['of one core', 'accent', per(1, 'cpu_ms')]] },
];

const OTHER_CHARTS: ChartRow[] = [
  {
    title: 'Sessions',
    format: compact,
    topMin: 4,
    lines: [
      ['active', 'good', value('active_sessions')],
      ['idle in txn', 'info', value('idle_in_transaction')],
      ['waiting', 'bad', value('waiting_sessions')],
    ],
  },
  {
    title: 'Transactions / s',
    format: rate,
    topMin: 1,
    lines: [
      ['all', 'info', perSecond('transactions')],
      ['rolled back', 'bad', perSecond('rollbacks')],
    ],
  },
  {
    title: 'Locks / min',
    format: rate,
    topMin: 4,
    lines: [
      ['waits', 'info', per(60_000, 'lock_waits')],
      ['deadlocks', 'bad', per(60_000, 'deadlocks')],
    ],
  },
  {
    title: 'Rows read / s',
    format: rate,
    topMin: 1,
    lines: [['read', 'info', perSecond('rows_read')]],
  },
  {
    title: 'Rows / s',
    format: rate,
    topMin: 1,
    lines: [
      ['insert', 'good', perSecond('rows_inserted')],
      ['update', 'info', perSecond('rows_updated')],
      ['delete', 'bad', perSecond('rows_deleted')],
    ],
  },
  {
    title: 'Written / s',
    format: bytes,
    topMin: 1024,
    lines: [
      ['WAL', 'violet', perSecond('wal_bytes')],
      ['temporary', 'accent', perSecond('temp_bytes')],
    ],
  },
  { title: 'Pages read / s', format: rate, topMin: 1, lines: [['from disk', 'accent', perSecond('buffer_misses')]] },
  { title: 'Memory', format: bytes, topMin: 1024, lines: [['resident', 'violet', value('memory_bytes')]] },
  { title: 'Disk', format: bytes, topMin: 1024, lines: [['available', 'good', value('disk_available_bytes')]] },
];

const BOUNDS = 'to_timestamp($1::float8 / 1000), to_timestamp($2::float8 / 1000)';

const SAMPLES = `
  select date_part('epoch', start_time) * 1000 as "from", date_part('epoch', end_time) * 1000 as "to", idle, ${FIGURES.join(', ')}
  from rustdb_metric_history(${BOUNDS}) order by 1`;

const topStatements = (order: Order) => `
  select s.*, pg_get_userbyid(userid) as role, d.datname as database, total / calls as mean from (
    select userid, dbid, queryid::text, toplevel, max(query collate "C") as query, sum(calls)::float8 as calls,
           sum(rows)::float8 as rows, sum(total_exec_time) as total, max(max_exec_time) as max,
           sum(shared_blks_hit)::float8 as hits, sum(shared_blks_read)::float8 as reads,
           sum(total_exec_time) / nullif(sum(sum(total_exec_time)) over (), 0) as share
    from rustdb_statement_history(${BOUNDS}) h group by userid, dbid, h.queryid, toplevel) s
  left join pg_database d on d.oid = dbid
  where strpos(lower(query), lower($3)) > 0
  order by "${order}" desc limit 100`;

/** Asks the node that has served the page, since each node has its own history. It does not poll. */
const useHistory = <Row,>(query: string, period: Period, ...more: string[]) =>
  useLoaded(
    (signal) => selectAt<Row>({ isLocal: true }, query, [String(period.from), String(period.to), ...more], signal),
    [query, period, ...more],
  );

function Charts({ charts, samples, period }: { charts: ChartRow[]; samples: Sample[]; period: Period }) {
  const steps = useMemo(() => stepsOf(samples, period), [samples, period]);
  return (
    <div class="charts">
      {charts.map(({ lines, ...chart }) => (
        <Chart
          key={chart.title}
          {...chart}
          isBytes={chart.format === bytes}
          spanMs={period.to - period.from}
          times={steps.times}
          past={{ bands: steps.bands, onZoom: showPeriod }}
          lines={lines.map(([label, colour, measure]) => ({
            label,
            colour,
            values: steps.samples.map((sample) => sample && measure(sample)),
          }))}
        />
      ))}
    </div>
  );
}

function TopStatements({ period }: { period: Period }) {
  const [order, setOrder] = useState<Order>('total');
  const [filter, setFilter] = useState('');
  const data = useHistory<Statement>(topStatements(order), period, useSettled(filter));
  return (
    <Card
      title="Top statements"
      note="Sums over the 20 most costly of each sample"
      actions={
        <>
          <Search label="Search statements" value={filter} onChange={setFilter} />
          <Segments label="Order" options={ORDERS} value={order} onChange={setOrder} />
        </>
      }
    >
      <div class="top-statements">
        <StatementList isLocal data={data} />
      </div>
    </Card>
  );
}

export function TimelinePage() {
  const parts = useStore(route);
  const [round, setRound] = useState(0);
  const asked = useMemo(() => periodOf(parts, Date.now()), [parts, round]);
  const data = useHistory<Sample>(SAMPLES, asked);
  // Until a time is chosen, the charts begin with the first sample. A new server's would be a sliver of the day.
  const from = parts[1] ? asked.from : Math.max(asked.from, data.rows?.[0]?.from ?? 0);
  const period = useMemo(() => (from === asked.from ? asked : { from, to: asked.to }), [asked, from]);
  return (
    <Page
      title="Timeline"
      note={`What ${location.host} has recorded. Drag over a chart to zoom in.`}
      actions={
        <Button icon="refresh" onClick={() => setRound(round + 1)}>
          Refresh
        </Button>
      }
    >
      <PeriodPicker period={period} />
      <Await data={data}>
        {(samples) =>
          samples.length === 0 ? (
            <Empty
              icon="clock"
              title="Nothing was recorded in this time"
              note="A sample appears after each metrics_history_interval: a minute, unless it was changed or turned off."
            />
          ) : (
            <>
              <Charts charts={MAIN_CHARTS} samples={samples} period={period} />
              <div class="bands">
                <span class="legend">
                  <span class="band idle" /> idle
                </span>
                <span class="legend">
                  <span class="band unrecorded" /> stopped, or not recorded
                </span>
                <span class="legend">Legends show the peak, or the value under the pointer.</span>
              </div>
            </>
          )
        }
      </Await>
      <TopStatements period={asked} />
      {data.rows?.[0] && <Charts charts={OTHER_CHARTS} samples={data.rows} period={period} />}
    </Page>
  );
}
