// The DDL of an object, to read, copy or take to the editor.
import { execute, OWN_MARK } from '../../api/client';
import { useLoad } from '../../api/hooks';
import { openTab } from '../../editor/workspace';
import { Button } from '../../ui/controls';
import { Card, Failure, Spinner } from '../../ui/layout';
import { SqlScript } from '../../ui/sql_text';
import { copyText } from '../../ui/toast';
import { DDL_SETTINGS, ddlQuery, type ObjectClass } from './ddl';

export function Definition({ objectClass, oid }: { objectClass: ObjectClass; oid: string }) {
  const { value: text, problem } = useLoad(
    async (signal) => {
      const { rows } = await execute(OWN_MARK + DDL_SETTINGS + OWN_MARK + ddlQuery(objectClass, oid), [], signal);
      const ddl = rows[0]?.[0];
      if (typeof ddl !== 'string') throw new Error('This object has been dropped.');
      return ddl;
    },
    [objectClass, oid],
  );
  if (text === undefined) return problem ? <Failure problem={problem} /> : <Spinner />;
  const actions = (
    <>
      <Button icon="copy" kind="quiet" onClick={() => copyText(text)}>
        Copy
      </Button>
      <Button icon="editor" kind="quiet" onClick={() => openTab(text)}>
        Open in editor
      </Button>
    </>
  );
  return (
    <Card title="DDL" actions={actions}>
      <SqlScript text={text} />
    </Card>
  );
}
