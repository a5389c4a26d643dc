// A setting of the whole server, for a part of a case.
import { eventually, sql } from './browser';

export async function withSetting(name: string, value: string, body: () => Promise<void>): Promise<void> {
  const apply = async (command: string, expected: unknown[][]) => {
    await sql(`alter system ${command}`);
    await sql('select pg_reload_conf()');
    await eventually(() => sql(`show ${name}`), expected);
  };
  const before = await sql(`show ${name}`);
  await apply(`set ${name} = '${value}'`, [[value]]);
  await body().finally(() => apply(`reset ${name}`, before));
}
