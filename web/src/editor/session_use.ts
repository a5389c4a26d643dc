// Whether SQL leaves something in its session for later statements. /query discards that without a word, so it is read
// from the text and from the routines that the text calls. What a trigger or a view does is not seen.
import { select } from '../api/client';
import { statements, tokens } from '../lib/sql';
import { NAME, unquoted } from './names';

/** These match an outline. */
const LEAVES_STATE = [
  /(^|;| begin| then| else| loop) set (?!(local|transaction|constraints) \w)/,
  /(^|;) (prepare (?!transaction ')|listen |load ')/,
  / create (or replace )?((global|local) )?temp(orary)? /,
  /(?<! insert| merge) into ((global|local) )?temp(orary)? (?!from )/,
  / (pg_temp"? \.|with hold for) /,
  /[ "]set_config"? \( (?![^()]*, true \))/,
  /[ "](pg_(try_)?advisory_lock(_shared)?|setseed|set_limit)"? \(/,
];
const BEGINS_BLOCK = /^ (begin|start) /;
/** Such a statement may name a routine, but does not run it. */
const CALLS_NOTHING =
  /^ (alter|drop|grant|revoke|comment|create (or replace )?(function|procedure|trigger|policy)) (?!.* pg_temp \.)/;
const CALL = new RegExp(` (${NAME})(?= \\()`, 'gu');

const BODIES = `
  select coalesce(pg_get_function_sqlbody(oid), prosrc) as body from pg_proc
  where proname in (select json_array_elements_text($1::json)) and pronamespace <> 'pg_catalog'::regnamespace`;

/** The tokens between spaces, with words in lower case. A string is one quote, unless DO or EXECUTE may run it. */
function outline(text: string): string {
  let result = ' ';
  let runsStrings = false;
  for (const { kind, from, to } of tokens(text)) {
    if (kind === 'space' || kind === 'comment') continue;
    const token = kind === 'word' ? unquoted(text.slice(from, to)) : text.slice(from, to);
    runsStrings = token === 'execute' || (token === 'do' && result === ' ') || (runsStrings && token !== ';');
    if (kind !== 'string') result += `${token} `;
    else result += runsStrings ? `;${outline(contentOf(token))}` : "' ";
  }
  return result;
}

function contentOf(string: string): string {
  const tag = /^\$[^$]*\$/.exec(string)?.[0];
  return tag ? string.slice(tag.length, -tag.length) : string.slice(string.indexOf("'") + 1, -1).replaceAll("''", "'");
}

const outlines = (text: string) => statements(text).map(({ from, to }) => outline(text.slice(from, to)));

export const beginsBlock = (text: string): boolean => outlines(text).some((part) => BEGINS_BLOCK.test(part));

const storedBodies = async (names: string[]) =>
  (await select<{ body: string }>(BODIES, [JSON.stringify(names)])).map(({ body }) => body);

/** A call counts for all routines of its name, and for every branch of them. */
export async function leavesState(text: string, bodiesOf = storedBodies): Promise<boolean> {
  const seen = new Set<string>();
  for (let texts = [text]; ;) {
    const parts = texts.flatMap(outlines).filter((part) => !CALLS_NOTHING.test(part));
    if (parts.some((part) => LEAVES_STATE.some((pattern) => pattern.test(part)))) return true;
    const called = parts.flatMap((part) => Array.from(part.matchAll(CALL), ([, name = '']) => unquoted(name)));
    const names = [...new Set(called)].filter((name) => !seen.has(name));
    if (names.length === 0) return false;
    for (const name of names) seen.add(name);
    texts = await bodiesOf(names);
  }
}
