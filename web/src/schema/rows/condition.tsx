// The field for the condition that rows must meet, with the values that a link has asked for.
import { oneLine } from '../../lib/format';
import { href } from '../../shell/router';
import { Input } from '../../ui/controls';
import { Icon } from '../../ui/icon';
import { Badge } from '../../ui/layout';
import type { RowSource } from './read';

interface Props {
  source: RowSource;
  typed: string;
  /** The condition of the rows that are shown. */
  applied: string;
  onType: (typed: string) => void;
  onApply: () => void;
}

export function Condition({ source, typed, applied, onType, onApply }: Props) {
  const { relation, match } = source;
  const submit = (event: Event) => {
    event.preventDefault();
    onApply();
  };
  return (
    <form class="where" onSubmit={submit} onKeyDown={({ key }) => key === 'Escape' && onType(applied)}>
      <code class="sql-keyword">where</code>
      {match.length > 0 && (
        <a class="chip" title="Show all rows" href={href('schema', relation.schema, relation.name)}>
          <code>{match.map(([name, value]) => oneLine(`${name} = ${value}`, 60)).join(', ')}</code>
          <Icon name="close" />
        </a>
      )}
      <Input label="Condition" placeholder="a condition, then Enter" value={typed} onChange={onType} />
      {typed !== applied && <Badge tone="warn">Not applied: press Enter</Badge>}
    </form>
  );
}
