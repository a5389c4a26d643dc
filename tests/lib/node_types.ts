// The declarations of the package for Node accept its documented uses, and refuse wrong ones. `make lint-all` checks it.
import { start, type SqlError } from '../../packages/node/index.js';

export async function uses(): Promise<void> {
  await using server = await start({ settings: { work_mem: '4MB', fsync: false }, timeout: 1000 });
  await using template = await server.createDatabase({ name: 'template' });
  const count = template.withCopy(async (copy, table: string) => (await copy.execute(`TABLE ${table}`)).length);
  (await count('item')) satisfies number;
  await server.execute('SELECT 1 / 0').catch((error: SqlError) => error.code satisfies string);
  (await server.execute('SELECT 1', { exact: true })) satisfies unknown[][];
  await using branch = await start({ base: 'backup', user: 'admin' });
  branch.database('shop').url satisfies string;

  // @ts-expect-error: the test's function keeps the types of its own arguments
  await count(1);
  // @ts-expect-error: there is no such option
  await start({ port: 1 });
}
