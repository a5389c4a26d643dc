// The statements that take the most time, from pg_stat_statements.
import { useState } from 'preact/hooks';
import { OWN_MARK } from '../api/client';
import { useRows, useSettled } from '../api/hooks';
import { Button, Check, Search, Segments } from '../ui/controls';
import { FormDialog } from '../ui/dialog';
import { Card, Page } from '../ui/layout';
import { type Order, ORDERS, type Statement, StatementList } from './statement_list';

const topStatements = (order: Order) => `
  select * from (
    select s.userid, s.dbid, s.queryid::text, s.toplevel, s.query, pg_get_userbyid(s.userid) as role,
           d.datname as database, s.calls, s.rows, s.total_exec_time as total, s.mean_exec_time as mean,
           s.min_exec_time as min, s.max_exec_time as max, s.stddev_exec_time as stddev, s.shared_blks_hit as hits,
           s.shared_blks_read as reads, s.total_exec_time / nullif(sum(s.total_exec_time) over (), 0) as share
    from pg_stat_statements s left join pg_database d on d.oid = s.dbid
    where $1::boolean or strpos(coalesce(s.query, ''), $2) = 0) t
  where strpos(lower(coalesce(query, '')), lower($3)) > 0
  order by "${order}" desc limit 100`;

export function StatementsPage() {
  const [order, setOrder] = useState<Order>('total');
  const [filter, setFilter] = useState('');
  const [withOwn, setWithOwn] = useState(false);
  const [isResetting, setResetting] = useState(false);
  const data = useRows<Statement>(topStatements(order), [String(withOwn), OWN_MARK.trim(), useSettled(filter)], 5000);
  const close = () => setResetting(false);
  return (
    <Page
      title="Statements"
      note="Statements that differ only in their constants count as one."
      actions={
        <>
          <Search label="Search statements" value={filter} onChange={setFilter} />
          <Button onClick={() => setResetting(true)}>Reset</Button>
        </>
      }
    >
      <Card
        title="Top statements"
        actions={
          <>
            <Check label="With the console's own" value={withOwn} onChange={setWithOwn} />
            <Segments label="Order" options={ORDERS} value={order} onChange={setOrder} />
          </>
        }
      >
        <StatementList data={data} />
      </Card>
      {isResetting && (
        <FormDialog
          isDangerous
          title="Reset the statistics?"
          verb="Reset"
          action={(task) => task.execute('select pg_stat_statements_reset()').then(data.reload)}
          onClose={close}
        >
          <p>The counts of all statements start again at zero, for every role and database.</p>
        </FormDialog>
      )}
    </Page>
  );
}
