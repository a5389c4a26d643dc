// What the server's importer has found in a file, and the first rows as it would load them.
import type { Cell } from '../api/result';
import { kindOf } from '../grid/values';
import { oneLine } from '../lib/format';
import { Select } from '../ui/controls';

/** The answer of /import. */
export interface Report {
  schema: string | null;
  table: string;
  existed: boolean;
  rows: number;
  findings: { topic: string; text: string }[];
  columns: { name: string; type: string; remark: string }[];
  sample?: Cell[][];
}

const TYPES = 'text boolean integer bigint numeric float8 date timestamp timestamptz time uuid json jsonb'.split(' ');

interface Props {
  report: Report;
  /** The user's types for a new table, by column. */
  types: Map<string, string>;
  onType: (column: string, type: string) => void;
}

export function Preview({ report: { existed, findings, columns, sample = [] }, types, onType }: Props) {
  return (
    <>
      <ul class="findings">
        {findings.map(({ topic, text }, i) => (
          <li key={i}>
            <span class="muted">{topic}</span> {text}
          </li>
        ))}
      </ul>
      <div class="table preview">
        <table>
          <thead>
            <tr>
              {columns.map(({ name, type, remark }) => (
                <th key={name}>
                  <b>{oneLine(name)}</b>
                  {existed ? (
                    <span>{type}</span>
                  ) : (
                    <Select
                      label={`Type of ${name}`}
                      options={TYPES.map((option) => [option, option] as const)}
                      value={types.get(name) ?? type}
                      onChange={(chosen) => onType(name, chosen)}
                    />
                  )}
                  <small>{remark}</small>
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {sample.map((row, n) => (
              <tr key={n}>
                {columns.map(({ type }, i) => (
                  <td key={i} class={`${kindOf(type)} ${row[i] == null ? 'null' : ''}`}>
                    {oneLine(row[i] ?? 'NULL', 60)}
                  </td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
    </>
  );
}
