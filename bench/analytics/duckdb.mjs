// Runs SQL in DuckDB for analytics.py: node duckdb.mjs DATABASE_FILE
// Each line of the input is a JSON string with statements. Each line of the output has the last one's rows as text and
// the time that all took, or an error.
import { createInterface } from "node:readline";
import { DuckDBInstance } from "@duckdb/node-api";

const instance = await DuckDBInstance.create(process.argv[2], {
  autoinstall_known_extensions: "false",
  default_null_order: "nulls_last_on_asc_first_on_desc",
});
const connection = await instance.connect();
await connection.run("set integer_division = true");

for await (const line of createInterface({ input: process.stdin })) {
  try {
    const cpu = process.cpuUsage();
    const begin = performance.now();
    const result = await connection.run(JSON.parse(line));
    const seconds = (performance.now() - begin) / 1e3;
    const { user, system } = process.cpuUsage(cpu);
    const rows = (await result.getRows()).map((row) => row.map((value) => (value === null ? null : String(value))));
    console.log(JSON.stringify({ rows, seconds, cpu: (user + system) / 1e6 }));
  } catch (error) {
    console.log(JSON.stringify({ error: error.message }));
  }
}
connection.closeSync();
instance.closeSync();
