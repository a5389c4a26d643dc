// The plan of a statement that has run. The server looks its text up and plans it as its role; the console never sends it.
import { useMemo, useState } from 'preact/hooks';
import { type Place, selectAt } from '../api/client';
import { useLoaded, useSettled } from '../api/hooks';
import { PlanGraph } from '../plan/graph';
import { planOf } from '../plan/tree';
import { Input, Segments } from '../ui/controls';
import { Await } from '../ui/layout';

const FORMATS = [
  ['json', 'Graph'],
  ['text', 'Text'],
] as const;

/** The call of set_config yields an argument, and so runs first. */
const PLAN = `
  select $3::text as format, line from rustdb_statement_plan($1::oid, $2::bigint, $3 ||
    case when $4 = '' then '' else left(set_config('search_path', $4, true), 0) end) line`;

const CONSTANTS_LOST =
  'Constants are not recorded, so a repeated expression is not recognized. Open the statement in the editor, fill them in, and press Explain.';

/** By SQLSTATE, why a statement that has run may fail to be planned. */
const HINTS: Record<string, string> = {
  '42P01': 'If the table is in another schema, give the search path above.',
  '42803': CONSTANTS_LOST,
  '42P10': CONSTANTS_LOST,
};

interface PlanLine {
  format: string;
  line: string;
}

function Shown({ lines }: { lines: PlanLine[] }) {
  const plan = useMemo(() => (lines[0]?.format === 'json' ? planOf(lines[0].line) : undefined), [lines]);
  if (!plan) return <pre class="plan-text">{lines.map(({ line }) => line).join('\n')}</pre>;
  return (
    <div class="statement-plan">
      <PlanGraph plan={plan} />
    </div>
  );
}

export function StatementPlan({ userid, queryid, place }: { userid: string; queryid: string; place: Place }) {
  const [format, setFormat] = useState<string>('json');
  const [path, setPath] = useState('');
  const params = [userid, queryid, format, useSettled(path).trim()];
  const data = useLoaded((signal) => selectAt<PlanLine>(place, PLAN, params, signal), params);
  const problem = data.problem && { ...data.problem, hint: HINTS[data.problem.code ?? ''] ?? data.problem.hint };
  return (
    <>
      <div class="plan-head">
        <h3>Plan</h3>
        <span class="muted">as of now, for any values</span>
        <div class="actions">
          {/* Not at first, or the dialog would scroll to it and open a phone's keyboard. */}
          {(data.rows ?? data.problem) && (
            <Input label="Search path" placeholder="Search path, if not yours" value={path} onChange={setPath} />
          )}
          <Segments label="Form of the plan" options={FORMATS} value={format} onChange={setFormat} />
        </div>
      </div>
      <Await data={{ ...data, problem }}>{(lines) => <Shown lines={lines} />}</Await>
    </>
  );
}
