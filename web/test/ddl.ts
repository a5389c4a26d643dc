// The DDL that the console shows is run in an empty database, whose dump must then equal that of the original.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { ident, literal } from '../src/lib/sql';
import { DDL_SETTINGS, ddlQuery, type ObjectClass } from '../src/schema/objects/ddl';
import { OBJECT_KINDS, objectsQuery } from '../src/schema/objects/kinds';
import { ODD, ORIGIN, PORT, sql } from './browser';
import { test } from './tap';

const odd = ident(ODD.text);

const OBJECTS = `
  create extension ltree schema "S s";
  create type mood as enum ('sad', ${literal(ODD.text)}, ''); alter type mood add value 'first' before 'sad';
  create type nothing as enum ();
  create domain "S s".code as varchar(8) collate "C" default 'x' not null constraint filled check (value <> '');
  alter domain "S s".code add constraint short check (length(value) < 5) not valid;
  comment on constraint filled on domain "S s".code is 'why';
  create type pair as (${odd} mood[], gone int, b text collate "C"); alter type pair drop attribute gone;
  comment on column pair.b is 'second'; revoke usage on type pair from public;
  create type span as range (subtype = float8, subtype_diff = float8mi, multirange_type_name = spans);
  create sequence down as smallint increment -2 minvalue -100 maxvalue 7 start 5 cache 3 cycle;
  grant usage on sequence down to "ddl role";
  create function ${odd}() returns trigger language plpgsql security definer set search_path = "S s", public
    as $$begin /* $function$ */ return new; end$$;
  revoke execute on function ${odd} from public; security label for author on function ${odd} is 'ddl role';
  create function plus(a int, b int default 1) returns int immutable strict begin atomic select a + b; end;
  create procedure tell(a int, out b mood) language sql as $$select 'sad'::public.mood$$;
  alter procedure tell owner to "ddl role"; revoke all on procedure tell from public; comment on procedure tell is 'p';
  create aggregate total(int) (sfunc = plus, stype = int, initcond = '0', combinefunc = plus, parallel = safe);
  create aggregate tally(*) (sfunc = int8inc, stype = int8, initcond = '0');
  create table ${odd} (
    id int generated always as identity (start 5 increment 2) primary key with (fillfactor = 80), n bigserial,
    ${odd} mood default 'sad', code "S s".code, path "S s".ltree, note text collate "C" check (note <> '%s'), up bigint,
    twice int generated always as (id * 2) stored, during int4range, exclude using gist (during with &&),
    unique nulls not distinct (code) deferrable) with (fillfactor = 70, history = '1 day');
  create unique index by_n on ${odd} (n); create index low on ${odd} (lower(note) desc) include (up) where id > 0;
  alter table ${odd} add foreign key (up) references ${odd} (n) on delete cascade, add constraint late check (up > 0) not valid,
    alter note set statistics 5, alter note set storage external, alter note set (n_distinct = 3), cluster on by_n,
    replica identity using index by_n, enable row level security, force row level security, owner to "ddl role";
  alter index low alter 1 set statistics 9; create statistics together on id, up from ${odd};
  create trigger ${odd} before update of note on ${odd} for each row when (new.id > 1) execute function ${odd}('a''b');
  create constraint trigger later after insert on ${odd} deferrable for each row execute function ${odd}();
  alter table ${odd} disable trigger later; comment on trigger later on ${odd} is 't';
  create policy ${odd} on ${odd} as restrictive for update to "ddl role", postgres using (id > 0) with check (true);
  create policy open on ${odd}; comment on policy open on ${odd} is 'o';
  grant select (id, ${odd}), update (note) on ${odd} to public; revoke truncate on ${odd} from "ddl role";
  comment on table ${odd} is ${literal(ODD.text)}; comment on column ${odd}.note is 'c';
  comment on index by_n is 'i'; comment on constraint late on ${odd} is 'k';
  create table event (day date, id int references ${odd} check (id > 0), primary key (day, id)) partition by range (day);
  create index on event (id); create trigger each after insert on event for each row execute function ${odd}();
  create table "S s".early partition of event for values from (minvalue) to ('2020-01-02') partition by hash (id);
  create table early_0 partition of "S s".early for values with (modulus 1, remainder 0);
  create table rest partition of event (id default 3) default;
  create unlogged table base (a int default 1 check (a > 0), b int, c int default 3); alter table base replica identity full;
  create unlogged table derived (d int) inherits (base);
  alter table derived alter a set default 2, alter b set not null, alter c drop default;
  create table typed of pair; create table bare (); grant select on bare to "ddl role" with grant option;
  create table spread (id int primary key) with (distributed_by = 'id');
  create view seen with (security_barrier) as select a, b from base where a > 1 with check option;
  alter view seen alter b set default 4; create rule keep as on delete to seen do instead nothing;
  create materialized view kept as select total(id) from spread; create index on kept (total);
  create function noted() returns event_trigger language plpgsql as 'begin end';
  create event trigger noted on sql_drop when tag in ('DROP VIEW') execute function noted();
  alter event trigger noted disable`;

async function run(database: string, body: string): Promise<string[][]> {
  const headers = { authorization: `Basic ${btoa('postgres:')}` };
  const response = await fetch(`${ORIGIN}/query?database=${database}`, { method: 'POST', body, headers });
  const { rows, message } = (await response.json()) as { rows?: string[][]; message?: string };
  assert.ok(rows, `${message ?? ''}: ${body.slice(0, 2000)}`);
  return rows;
}

function dump(database: string): string[] {
  const text = execFileSync('pg_dump', ['-s', '-h', '127.0.0.1', '-p', PORT, '-U', 'postgres', database]).toString();
  return text.split('\n').filter((line) => !/^\\(un)?restrict /.test(line));
}

/** An object that needs another one is tried again after the rest. */
async function recreate(query: string): Promise<void> {
  let scripts: string[] = [];
  for (const [objectClass, oid = ''] of await run('original', `${query} order by 2`)) {
    scripts.push((await run('original', DDL_SETTINGS + ddlQuery(objectClass as ObjectClass, oid))).join('\n'));
  }
  while (scripts.length > 0) {
    const failures = new Map<string, unknown>();
    for (const script of scripts) {
      await run('recreated', `set local search_path = ''; ${script}`).catch((error: unknown) =>
        failures.set(script, error),
      );
    }
    assert.ok(failures.size < scripts.length, [...failures.values()].join('\n'));
    scripts = [...failures.keys()];
  }
}

test('the DDL of each kind of object re-creates it', async () => {
  await sql('create role "ddl role"');
  for (const database of ['original', 'recreated']) {
    await sql(`create database ${database}`);
    await run(database, 'create schema "S s"');
  }
  await run('original', OBJECTS);
  const listed = (where: string) =>
    OBJECT_KINDS.map((kind) => `select class, oid from (${objectsQuery(kind, where)}) o`).join(' union all ');
  await recreate(`${listed('"table" is null')} union all select 'relation', oid from pg_class
                  where relkind in ('r', 'p', 'v', 'm') and relnamespace in ('public'::regnamespace, '"S s"'::regnamespace)`);
  const expected = dump('original');
  assert.deepEqual(dump('recreated'), expected);

  // The parts of a table also have DDL of their own.
  await run(
    'recreated',
    `drop trigger ${odd} on ${odd}; drop trigger later on ${odd}; drop trigger each on event;
     drop policy ${odd} on ${odd}; drop policy open on ${odd}; alter table ${odd} alter id drop identity`,
  );
  await recreate(listed(`"table" is not null and name !~ '_n_seq$'`));
  assert.deepEqual(dump('recreated'), expected);
  for (const statement of ['database original', 'database recreated', 'role "ddl role"'])
    await sql(`drop ${statement}`);
});
