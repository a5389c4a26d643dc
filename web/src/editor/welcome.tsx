// What a tab shows before its first run.
import { MODIFIER } from '../lib/format';
import { Icon, type IconName } from '../ui/icon';
import { Empty } from '../ui/layout';
import { runText } from './run';
import { openTab } from './workspace';

const EXAMPLES: { icon: IconName; title: string; note: string; text: string }[] = [
  {
    icon: 'table',
    title: 'A million rows',
    note: 'Scroll, sort and profile them',
    text: `select n as id,
       date '2020-01-01' + (sqrt(random()) * 2000)::int as day,
       (array['north', 'east', 'south', 'west'])[1 + (random() * random() * 3.4)::int] as region,
       round(((random() + random() + random()) * 100)::numeric, 2) as amount
from generate_series(1, 1000000) n;`,
  },
  {
    icon: 'plan',
    title: 'A plan',
    note: 'Estimated against actual rows',
    text: `explain (analyze, format json)
select c.relname, count(*) as columns
from pg_class c
join pg_attribute a on a.attrelid = c.oid
group by c.relname;`,
  },
  {
    icon: 'chart',
    title: 'Sizes of tables',
    note: 'As rows, or as a chart',
    text: `select oid::regclass as "table", pg_total_relation_size(oid) as bytes
from pg_class
where relkind = 'r'
order by bytes desc
limit 20;`,
  },
];

export function Welcome() {
  const start = (text: string) => void runText(openTab(text), text);
  return (
    <div class="output">
      <Empty
        icon="editor"
        title="Results appear here"
        note={
          <>
            <kbd>{MODIFIER}</kbd> <kbd>Enter</kbd> runs the statement at the cursor. Or try one of these:
          </>
        }
      >
        <div class="examples">
          {EXAMPLES.map(({ icon, title, note, text }) => (
            <button key={title} type="button" onClick={() => start(`-- ${title}\n${text}`)}>
              <Icon name={icon} />
              <b>{title}</b>
              <span class="muted">{note}</span>
            </button>
          ))}
        </div>
      </Empty>
    </div>
  );
}
