// A list of cases that runs in order and prints TAP.
const cases: { name: string; body: () => void | Promise<void> }[] = [];

export function test(name: string, body: () => void | Promise<void>): void {
  cases.push({ name, body });
}

/** Runs the cases whose name contains `filter`, or one of its parts between bars. */
export async function runCases(filter: string): Promise<void> {
  const chosen = cases.filter(({ name }) => filter.split('|').some((part) => name.includes(part)));
  console.log(`1..${chosen.length}`);
  for (const [i, { name, body }] of chosen.entries()) {
    try {
      await body();
      console.log(`ok ${i + 1} - ${name}`);
    } catch (error) {
      console.log(`not ok ${i + 1} - ${name}`);
      console.log(String(error instanceof Error ? error.stack : error).replace(/^/gm, '# '));
      process.exitCode = 1;
    }
  }
}
