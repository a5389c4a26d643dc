// The query that writes the DDL of an object.
//
// An object's DDL is a list of steps. A step is a SELECT from the catalogs that gives one statement for each row, or
// NULL where none is needed. The server's pg_get_*def functions write what they can, and the server does all quoting.
import { literal } from '../../lib/sql';

/** Some rows of one catalog. All members are SQL, in which `o` is such a row. */
interface Source {
  catalog: string;
  joins?: string;
  where: string;
  /** The object as COMMENT ON names it. */
  name: string;
}

const step = ({ catalog, joins = '', where }: Source, statement: string, more = '') =>
  `select ${statement} from ${catalog} o ${joins} ${more} where ${where}`;
const when = (condition: string, text: string) => `case when ${condition} then ${text} end`;
const alter = (source: Source, action: string) => step(source, `'ALTER ' || ${source.name} || ' ' || ${action}`);
const owner = (source: Source, role: string) => alter(source, `'OWNER TO ' || ${role}::regrole::text`);
const roleName = (oid: string) => `case when ${oid} = 0 then 'PUBLIC' else ${oid}::regrole::text end`;

/** The rows of `from` in parentheses, each on a line of its own. */
const lines = (line: string, from: string, order: string) =>
  `coalesce((select E'(\\n    ' || string_agg(${line}, E',\\n    ' order by ${order}) || E'\\n)' from ${from}), '()')`;

const parameters = (...items: string[]) => `E'(\\n    ' || concat_ws(E',\\n    ', ${items.join(', ')}) || E'\\n)'`;
const routineParameter = (name: string, oid: string) => when(`${oid}::oid <> 0`, `'${name} = ' || ${oid}::text`);

const options = (array: string) =>
  `(select '(' || string_agg(format('%s = %L', option_name, option_value), ', ') || ')' from pg_options_to_table(${array}))`;

const collation = (oid: string, type: string) =>
  `(select ${oid}::regcollation::text from pg_type b where b.oid = ${type} and ${oid} not in (0, b.typcollation))`;

const comment = (source: Source, text = `obj_description(o.oid, '${source.catalog}')`) =>
  step(source, `'COMMENT ON ' || ${source.name} || ' IS ' || quote_literal(${text})`);

/** A label names the author whose privileges the object's code has. Without it the code could gain privileges. */
const labels = (source: Source) =>
  step(
    source,
    `format('SECURITY LABEL FOR %I ON %s IS %L', l.provider, ${source.name}, l.label)`,
    `join pg_seclabel l on l.objoid = o.oid and l.classoid = '${source.catalog}'::regclass and l.objsubid = 0`,
  );

/** The privileges that `acl` has and `other` lacks, as `g`, with a row for each grantee. */
const beyond = (acl: string, other: string, column = `''`) => `
  cross join lateral (
    select ${roleName('x.grantee')} as role, ${when('x.is_grantable', `' WITH GRANT OPTION'`)} as option,
           string_agg(distinct x.privilege_type || ${column}, ', ') as privileges
    from aclexplode(${acl}) x
    where (x.grantee, x.privilege_type, x.is_grantable) not in
          (select grantee, privilege_type, is_grantable from aclexplode(${other}))
    group by x.grantee, x.is_grantable) g`;

const grant = (target: string) => `format('GRANT %s ON %s TO %s%s', g.privileges, ${target}, g.role, g.option)`;

/** The privileges, labels and comment of an object. `prefix` is that of its catalog's columns. */
function properties(source: Source, prefix: string, aclKind: string, target = source.name): string[] {
  const initial = `acldefault('${aclKind}', o.${prefix}owner)`;
  const acl = `coalesce(o.${prefix}acl, ${initial})`;
  return [
    step(source, `format('REVOKE %s ON %s FROM %s', g.privileges, ${target}, g.role)`, beyond(initial, acl)),
    step(source, grant(target), beyond(acl, initial)),
    labels(source),
    comment(source),
  ];
}

const firing = (mode: string) =>
  `case ${mode} when 'D' then 'DISABLE' when 'R' then 'ENABLE REPLICA' when 'A' then 'ENABLE ALWAYS' end`;

const tableFiring = (table: string, mode: string, noun: string, name: string) =>
  `'ALTER TABLE ' || ${table}::regclass::text || ' ' || ${firing(mode)} || ' ${noun} ' || quote_ident(${name})`;

function triggers(where: string): string[] {
  const source = { catalog: 'pg_trigger', where, name: `format('TRIGGER %I ON %s', tgname, tgrelid::regclass)` };
  return [
    step(source, when('tgparentid = 0', 'pg_get_triggerdef(o.oid)')),
    step(source, tableFiring('tgrelid', 'tgenabled', 'TRIGGER', 'tgname')),
    comment(source),
  ];
}

function eventTriggers(where: string): string[] {
  const source = { catalog: 'pg_event_trigger', where, name: `format('EVENT TRIGGER %I', evtname)` };
  const tags = `(select ' WHEN TAG IN (' || string_agg(quote_literal(tag), ', ') || ')' from unnest(evttags) tag)`;
  const create = `format('CREATE %s ON %I%s EXECUTE FUNCTION %s', ${source.name}, evtevent, ${tags}, evtfoid::regprocedure)`;
  return [step(source, create), alter(source, firing('evtenabled')), owner(source, 'evtowner'), comment(source)];
}

function rules(where: string): string[] {
  const source = { catalog: 'pg_rewrite', where, name: `format('RULE %I ON %s', rulename, ev_class::regclass)` };
  return [
    step(source, `rtrim(pg_get_ruledef(o.oid), ';')`),
    step(source, tableFiring('ev_class', 'ev_enabled', 'RULE', 'rulename')),
    comment(source),
  ];
}

export const POLICY_COMMAND = `
  case polcmd when 'r' then 'SELECT' when 'a' then 'INSERT' when 'w' then 'UPDATE' when 'd' then 'DELETE' else 'ALL' end`;
export const POLICY_ROLES = `(select string_agg(${roleName('r')}, ', ') from unnest(polroles) r)`;

function policies(where: string): string[] {
  const source = { catalog: 'pg_policy', where, name: `format('POLICY %I ON %s', polname, polrelid::regclass)` };
  const create = `concat_ws(E'\\n    ', 'CREATE ' || ${source.name}, ${when('not polpermissive', `'AS RESTRICTIVE'`)},
    'FOR ' || ${POLICY_COMMAND} || ' TO ' || ${POLICY_ROLES}, 'USING (' || pg_get_expr(polqual, polrelid) || ')',
    'WITH CHECK (' || pg_get_expr(polwithcheck, polrelid) || ')')`;
  return [step(source, create), comment(source)];
}

function extensions(where: string): string[] {
  const source = { catalog: 'pg_extension', where, name: `format('EXTENSION %I', extname)` };
  const create = `format('CREATE EXTENSION IF NOT EXISTS %I SCHEMA %s VERSION %L', extname, extnamespace::regnamespace, extversion)`;
  return [step(source, create), comment(source)];
}

/** The parameters of an aggregate's plain mode, or with `M` those of its moving mode. */
const aggregateMode = (m: '' | 'M') => [
  routineParameter(`${m}SFUNC`, `agg${m}transfn`),
  `'${m}STYPE = ' || nullif(agg${m}transtype, 0)::regtype::text`,
  `'${m}SSPACE = ' || nullif(agg${m}transspace, 0)`,
  `'${m}INITCOND = ' || quote_literal(agg${m}initval)`,
  routineParameter(`${m}FINALFUNC`, `agg${m}finalfn`),
  when(`agg${m}finalextra`, `'${m}FINALFUNC_EXTRA'`),
  `'${m}FINALFUNC_MODIFY = ' || case agg${m}finalmodify when 's' then 'SHAREABLE' when 'w' then 'READ_WRITE' end`,
];

export const ROUTINE_KIND = `case prokind when 'p' then 'procedure' when 'a' then 'aggregate' else 'function' end`;

function routines(where: string): string[] {
  const name = `format('%s %s.%I(%s)', upper(${ROUTINE_KIND}), pronamespace::regnamespace, proname,
    case when prokind = 'a' and pronargs = 0 then '*' else pg_get_function_identity_arguments(o.oid) end)`;
  const source = { catalog: 'pg_proc', where, name };
  const aggregate = parameters(
    ...aggregateMode(''),
    ...aggregateMode('M'),
    routineParameter('MINVFUNC', 'aggminvtransfn'),
    routineParameter('COMBINEFUNC', 'aggcombinefn'),
    `(select format('SORTOP = OPERATOR(%s.%s)', oprnamespace::regnamespace, oprname) from pg_operator where oid = aggsortop)`,
    `'PARALLEL = ' || case proparallel when 's' then 'SAFE' when 'r' then 'RESTRICTED' end`,
  );
  return [
    step(source, when(`prokind <> 'a'`, `rtrim(pg_get_functiondef(o.oid), E'\\n')`)),
    step(source, `'CREATE ' || ${source.name} || ' ' || ${aggregate}`, 'join pg_aggregate on aggfnoid::oid = o.oid'),
    owner(source, 'proowner'),
    ...properties(source, 'pro', 'f', `'ROUTINE ' || o.oid::regprocedure::text`),
  ];
}

/** Joins to the sequence `o` the column `a` that owns it, if any. */
export const SEQUENCE_JOINS = `
  join pg_sequence on seqrelid = o.oid
  left join pg_depend d on d.classid = 'pg_class'::regclass and d.objid = o.oid and d.refclassid = d.classid
                       and d.deptype in ('a', 'i')
  left join pg_attribute a on a.attrelid = d.refobjid and a.attnum = d.refobjsubid`;

const UNLOGGED = when(`o.relpersistence = 'u'`, `'UNLOGGED '`);

/** The steps before and after the creation of the table that owns the sequences. */
function sequences(where: string): [string[], string[]] {
  const source = { catalog: 'pg_class', joins: SEQUENCE_JOINS, where, name: `'SEQUENCE ' || o.oid::regclass::text` };
  const typeMax = `case seqtypid when 'int2'::regtype then 32767 when 'int4'::regtype then 2147483647 else 9223372036854775807 end`;
  const settings = `concat(' INCREMENT ' || nullif(seqincrement, 1),
    ${when('seqincrement < 0 or seqmin <> 1', `' MINVALUE ' || seqmin`)},
    ${when(`seqincrement < 0 or seqmax <> ${typeMax}`, `' MAXVALUE ' || seqmax`)},
    ' START ' || seqstart, ' CACHE ' || nullif(seqcache, 1), ${when('seqcycle', `' CYCLE'`)})`;
  const create = `concat('CREATE ', ${UNLOGGED}, ${source.name}, ' AS ', seqtypid::regtype, ${settings})`;
  const identity = `format(E'ALTER TABLE %s ALTER %I\\n    ADD GENERATED %s AS IDENTITY (SEQUENCE NAME %s%s)', attrelid::regclass,
    attname, case attidentity when 'a' then 'ALWAYS' else 'BY DEFAULT' end, o.oid::regclass, ${settings})`;
  const plain = { ...source, where: `${where} and d.deptype is distinct from 'i'` };
  return [
    [step(plain, create)],
    [
      step(source, when(`d.deptype = 'i'`, identity)),
      owner(plain, 'relowner'),
      ...properties(source, 'rel', 's'),
      alter(source, when(`d.deptype = 'a'`, `format('OWNED BY %s.%I', attrelid::regclass, attname)`)),
    ],
  ];
}

const COLUMN = `concat(quote_ident(attname), ' ', format_type(atttypid, atttypmod), ' COLLATE ' || ${collation('attcollation', 'atttypid')})`;
const DEFAULT = `(select pg_get_expr(adbin, adrelid) from pg_attrdef where adrelid = attrelid and adnum = attnum)`;
const constraint = (row: string) => `format('CONSTRAINT %I %s', ${row}.conname, pg_get_constraintdef(${row}.oid))`;

const columnsOf = (relation: string): Source => ({
  catalog: 'pg_attribute',
  joins: 'join pg_class c on c.oid = attrelid',
  where: `attrelid = ${relation} and attnum > 0 and not attisdropped`,
  name: `format('COLUMN %s.%I', attrelid::regclass, attname)`,
});

const columnComments = (relation: string) => comment(columnsOf(relation), 'col_description(attrelid, attnum)');

function type(oid: string): string[] {
  const name = `case o.typtype when 'd' then 'DOMAIN ' else 'TYPE ' end || o.oid::regtype::text`;
  const source = { catalog: 'pg_type', where: `o.oid = ${oid}`, name };
  const checks = {
    catalog: 'pg_constraint',
    where: `contypid = ${oid} and contype = 'c'`,
    name: `format('CONSTRAINT %I ON DOMAIN %s', conname, contypid::regtype)`,
  };
  const range = parameters(
    `'SUBTYPE = ' || rngsubtype::regtype::text`,
    `'COLLATION = ' || ${collation('rngcollation', 'rngsubtype')}`,
    `(select format('SUBTYPE_OPCLASS = %s.%I', opcnamespace::regnamespace, opcname) from pg_opclass
      where oid = rngsubopc and not opcdefault)`,
    routineParameter('SUBTYPE_DIFF', 'rngsubdiff'),
    `'MULTIRANGE_TYPE_NAME = ' || rngmultitypid::regtype::text`,
  );
  const definition = `case o.typtype
    when 'e' then 'ENUM ' || ${lines('quote_literal(enumlabel)', `pg_enum where enumtypid = ${oid}`, 'enumsortorder')}
    when 'c' then ${lines(COLUMN, `pg_attribute where ${columnsOf('o.typrelid').where}`, 'attnum')}
    when 'r' then (select 'RANGE ' || ${range} from pg_range where rngtypid = ${oid})
    when 'd' then concat(format_type(o.typbasetype, o.typtypmod), ' COLLATE ' || ${collation('o.typcollation', 'o.typbasetype')},
                         ' DEFAULT ' || pg_get_expr(o.typdefaultbin, 0), ${when('o.typnotnull', `' NOT NULL'`)}) end`;
  return [
    step(source, `'CREATE ' || ${name} || ' AS ' || ${definition}`),
    step(checks, `format(E'ALTER DOMAIN %s\\n    ADD %s', contypid::regtype, ${constraint('o')})`),
    owner(source, 'typowner'),
    ...properties(source, 'typ', 'T'),
    comment(checks),
    columnComments(`(select typrelid from pg_type where oid = ${oid})`),
  ];
}

/** What the CREATE statement of a relation does not say about its columns. */
function columnSettings(oid: string): string[] {
  const source = columnsOf(oid);
  const isInherited = 'not (attislocal or c.relispartition)';
  const parentHasDefault = `exists (select from pg_inherits join pg_attribute p on p.attrelid = inhparent
    where inhrelid = ${oid} and p.attname = o.attname and p.atthasdef)`;
  const actions = [
    when(`(${isInherited} or c.relkind = 'v') and attgenerated = ''`, `'SET DEFAULT ' || ${DEFAULT}`),
    when(`not atthasdef and not c.relispartition and ${parentHasDefault}`, `'DROP DEFAULT'`),
    when(`${isInherited} and attnotnull`, `'SET NOT NULL'`),
    `'SET STATISTICS ' || nullif(attstattarget, -1)`,
    `'SET STORAGE ' || case nullif(attstorage, (select typstorage from pg_type where oid = atttypid))
       when 'p' then 'PLAIN' when 'e' then 'EXTERNAL' when 'm' then 'MAIN' when 'x' then 'EXTENDED' end`,
    `'SET COMPRESSION ' || case attcompression when 'p' then 'pglz' when 'l' then 'lz4' end`,
    `'SET ' || ${options('attoptions')}`,
  ];
  return actions.map((action) =>
    step(source, `format('ALTER TABLE %s ALTER %I ', attrelid::regclass, attname) || ${action}`),
  );
}

function indexes(oid: string): string[] {
  const source = {
    catalog: 'pg_class',
    joins: `join pg_index on indexrelid = o.oid
            left join pg_constraint k on k.conindid = o.oid and k.conrelid = ${oid} and k.contype in ('p', 'u', 'x')`,
    where: `indrelid = ${oid} and (indisvalid or o.relkind = 'I')`,
    name: `'INDEX ' || o.oid::regclass::text`,
  };
  const marked = (flag: string, action: string) =>
    step(source, when(flag, `format('ALTER TABLE %s ${action} %I', indrelid::regclass, o.relname)`));
  return [
    step(source, when('k.oid is null', 'pg_get_indexdef(o.oid)')),
    alter(source, when(`k.contype in ('p', 'u')`, `'SET ' || ${options('o.reloptions')}`)),
    step(
      source,
      `format('ALTER %s ALTER %s SET STATISTICS %s', ${source.name}, attnum, attstattarget)`,
      'join pg_attribute on attrelid = o.oid and attstattarget >= 0',
    ),
    marked('indisclustered', 'CLUSTER ON'),
    marked('indisreplident', 'REPLICA IDENTITY USING INDEX'),
    comment(source),
  ];
}

function statistics(where: string): string[] {
  const name = `format('STATISTICS %s.%I', stxnamespace::regnamespace, stxname)`;
  const source = { catalog: 'pg_statistic_ext', where, name };
  return [
    step(source, 'pg_get_statisticsobjdef(o.oid)'),
    alter(source, `'SET STATISTICS ' || nullif(stxstattarget, -1)`),
    owner(source, 'stxowner'),
    comment(source),
  ];
}

/** A foreign key may need an index of its own table, and CREATE TABLE would mark a NOT VALID check as valid. */
const IS_ADDED_LATER = `(contype = 'f' or not convalidated)`;

const constraintsOf = (oid: string): Source => ({
  catalog: 'pg_constraint',
  joins: 'join pg_class c on c.oid = conrelid',
  where: `conrelid = ${oid} and contype in ('p', 'u', 'x', 'c', 'f')
          and case contype when 'f' then conparentid = 0 else conislocal or c.relispartition end`,
  name: `format('CONSTRAINT %I ON %s', conname, conrelid::regclass)`,
});

/** What follows the name in CREATE TABLE, up to the options. */
function tableDefinition(oid: string): string {
  const column = `concat(${COLUMN}, ${when('attnotnull', `' NOT NULL'`)},
    case attgenerated when 's' then ' GENERATED ALWAYS AS (' || ${DEFAULT} || ') STORED'
    when 'v' then ' GENERATED ALWAYS AS (' || ${DEFAULT} || ') VIRTUAL' else ' DEFAULT ' || ${DEFAULT} end)`;
  const elements = `(
    ${step(columnsOf(oid), `attnum, ${when('attislocal or c.relispartition', column)}`)} union all
    ${step(constraintsOf(oid), `null, ${when(`not ${IS_ADDED_LATER}`, constraint('o'))}`)}) e (place, line)`;
  const parents = `(select string_agg(inhparent::regclass::text, ', ' order by inhseqno) from pg_inherits where inhrelid = ${oid})`;
  return `concat(' ', ${lines('line', elements, 'place, line')},
    ${when('not o.relispartition', `' INHERITS (' || ${parents} || ')'`)}, ' PARTITION BY ' || pg_get_partkeydef(o.oid))`;
}

/** A partition is created alone and then attached, which keeps the order of its columns and the names of its indexes. */
function relation(oid: string): string[] {
  const name = `case o.relkind when 'v' then 'VIEW ' when 'm' then 'MATERIALIZED VIEW ' else 'TABLE ' end || o.oid::regclass::text`;
  const source = { catalog: 'pg_class', where: `o.oid = ${oid}`, name };
  const [before, after] = sequences(`d.refobjid = ${oid}`);
  const create = `concat('CREATE ', ${UNLOGGED}, ${name}, ${when(`o.relkind in ('r', 'p')`, tableDefinition(oid))},
    ' WITH ' || ${options('o.reloptions')}, ${when(`o.relkind in ('v', 'm')`, `E' AS\\n' || rtrim(pg_get_viewdef(o.oid), ';')`)},
    ${when('not o.relispopulated', `E'\\n  WITH NO DATA'`)})`;
  const attach = `format(E'ALTER TABLE %s ATTACH PARTITION %s\\n    %s', inhparent::regclass, o.oid::regclass, pg_get_expr(relpartbound, o.oid))`;
  const add = `format(E'ALTER TABLE %s\\n    ADD %s', conrelid::regclass, ${constraint('o')})`;
  const identity = `'REPLICA IDENTITY ' || case relreplident when 'f' then 'FULL' when 'n' then 'NOTHING' end`;
  return [
    ...before,
    step(source, create),
    alter(source, `'OF ' || nullif(reloftype, 0)::regtype::text`),
    ...columnSettings(oid),
    ...indexes(oid),
    step(constraintsOf(oid), when(IS_ADDED_LATER, add)),
    step(source, attach, 'join pg_inherits on inhrelid = o.oid and relispartition'),
    alter(source, when(`relkind <> 'v'`, identity)),
    ...statistics(`stxrelid = ${oid}`),
    ...triggers(`tgrelid = ${oid} and not tgisinternal`),
    ...rules(`ev_class = ${oid} and rulename <> '_RETURN'`),
    alter(source, when('relrowsecurity', `'ENABLE ROW LEVEL SECURITY'`)),
    alter(source, when('relforcerowsecurity', `'FORCE ROW LEVEL SECURITY'`)),
    ...policies(`polrelid = ${oid}`),
    owner(source, 'relowner'),
    ...properties(source, 'rel', 'r', 'o.oid::regclass'),
    step(columnsOf(oid), grant('attrelid::regclass'), beyond('attacl', 'null', `format(' (%I)', attname)`)),
    columnComments(oid),
    comment(constraintsOf(oid)),
    ...after,
  ];
}

const STEPS = {
  relation,
  type,
  routine: (oid) => routines(`o.oid = ${oid}`),
  trigger: (oid) => triggers(`o.oid = ${oid}`),
  eventTrigger: (oid) => eventTriggers(`o.oid = ${oid}`),
  policy: (oid) => policies(`o.oid = ${oid}`),
  sequence: (oid) => sequences(`o.oid = ${oid}`).flat(),
  extension: (oid) => extensions(`o.oid = ${oid}`),
} satisfies Record<string, (oid: string) => string[]>;

export type ObjectClass = keyof typeof STEPS;

/** Precedes `ddlQuery` in its transaction, so that the statements mean the same under any settings. */
export const DDL_SETTINGS = `select set_config('search_path', '', true), set_config('datestyle', 'iso', true),
  set_config('intervalstyle', 'postgres', true), set_config('extra_float_digits', '1', true); `;

/** Gives one text, which is NULL if the object does not exist. */
export function ddlQuery(objectClass: ObjectClass, oid: string): string {
  const steps = STEPS[objectClass](`${literal(oid)}::oid`).map((query, i) => `select ${i}, * from (${query}) s`);
  return `select string_agg(ddl || ';', E'\\n\\n' order by step, ddl) from (${steps.join(' union all ')}) s (step, ddl)`;
}
