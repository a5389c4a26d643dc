// The field for the condition that rows must meet, with the values that a link has asked for.
import { useState } from 'preact/hooks';
import { oneLine } from '../../lib/format';
import { href } from '../../shell/router';
import { Input } from '../../ui/controls';
import { Icon } from '../../ui/icon';
import type { RowSource } from './read';

export function Condition({ source, onApply }: { source: RowSource; onApply: (filter: string) => void }) {
  const { relation, match } = source;
  const [typed, setTyped] = useState('');
  const submit = (event: Event) => {
    event.preventDefault();
    onApply(typed);
  };
  return (
    <form class="where" onSubmit={submit}>
      <code class="sql-keyword">where</code>
      {match.length > 0 && (
        <a class="chip" title="Show all rows" href={href('schema', relation.schema, relation.name)}>
          <code>{match.map(([name, value]) => oneLine(`${name} = ${value}`, 60)).join(', ')}</code>
          <Icon name="close" />
        </a>
      )}
      <Input label="Condition" placeholder="a condition, then Enter" value={typed} onChange={setTyped} />
    </form>
  );
}
