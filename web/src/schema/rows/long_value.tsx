// A value that is fetched when the user wants to see or edit it.
import { useEffect, useState } from 'preact/hooks';
import { useLoad } from '../../api/hooks';
import type { Cell } from '../../api/result';
import { ValueDialog } from '../../grid/value_dialog';
import { oneLine } from '../../lib/format';
import { Button } from '../../ui/controls';
import { Dialog } from '../../ui/dialog';
import { Failure, Spinner } from '../../ui/layout';
import type { Attribute } from '../attributes';
import type { Contents } from './read';
import { readable, type Row, shown } from './shape';
import { ValueName } from './value_field';
import { readValue } from './whole';

interface Props {
  contents: Contents;
  row: Row;
  column: number;
  attribute: Attribute;
}

export function WholeValueDialog({ contents, row, column, attribute, onClose }: Props & { onClose: () => void }) {
  const { value, problem } = useLoad((signal) => readValue(contents, row, column, signal), []);
  if (value !== undefined)
    return <ValueDialog column={attribute} value={readable(attribute, value)} onClose={onClose} />;
  return (
    <Dialog wide title={attribute.name} onClose={onClose}>
      {problem ? <Failure problem={problem} /> : <Spinner />}
    </Dialog>
  );
}

/** Stands in for a long value's field until that is loaded, so that nobody can edit the beginning alone. */
export function LongField(props: Props & { loadsAtOnce: boolean; onLoad: (whole: Cell) => void }) {
  const { contents, row, column, attribute, loadsAtOnce, onLoad } = props;
  const [isWanted, setIsWanted] = useState(loadsAtOnce);
  const load = async (signal: AbortSignal) => (isWanted ? readValue(contents, row, column, signal) : undefined);
  const { value, problem } = useLoad(load, [isWanted]);
  useEffect(() => (value === undefined ? undefined : onLoad(value)), [value]);
  return (
    <div class="value-field">
      <ValueName attribute={attribute} />
      <div class="value-input">
        <code class="beginning">{oneLine(shown(attribute, row[column]) ?? '')}</code>
        {problem && <small role="alert">{problem.message}</small>}
      </div>
      <div class="value-states">
        <Button kind="quiet" title="Load the whole value" disabled={isWanted} onClick={() => setIsWanted(true)}>
          {isWanted && !problem ? 'Loading…' : 'Load'}
        </Button>
      </div>
    </div>
  );
}
