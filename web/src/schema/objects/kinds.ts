// The kinds of objects other than tables and views. A new kind is a row here, and its steps in ddl.ts.
import { type ObjectClass, POLICY_COMMAND, POLICY_ROLES, ROUTINE_KIND, SEQUENCE_JOINS } from './ddl';

export interface SchemaObject {
  class: ObjectClass;
  oid: string;
  schema: string | null;
  name: string;
  /** The OID of the table that it belongs to. */
  table: string | null;
  /** One for each of its kind's `details`. */
  details: (string | null)[];
  warning: string | null;
}

export interface ObjectKind {
  path: string;
  title: string;
  /** The titles of the columns after the name. The last column holds SQL unless `endsInProse`. */
  details: string[];
  endsInProse?: boolean;
  /** Selects the members of SchemaObject in their order, with the schema as its OID. */
  query: string;
}

/** Leaves out what the system or an extension has made, and parts of other objects such as a table's row type. */
const isUsers = (catalog: string, schema: string, dependencies = `'e', 'i'`) => `
  ${schema} in (select oid from pg_namespace where nspname !~ '^pg_' and nspname <> 'information_schema')
  and o.oid not in (select objid from pg_depend where classid = '${catalog}'::regclass and deptype in (${dependencies}))`;

const FUNCTIONS: ObjectKind = {
  path: 'functions',
  title: 'Functions',
  details: ['Kind', 'Language', 'Signature'],
  query: `
    select 'routine', o.oid, pronamespace, proname, null::oid,
           array[${ROUTINE_KIND}, lanname::text,
                 concat('(', pg_get_function_arguments(o.oid), ')', ' → ' || pg_get_function_result(o.oid))],
           case when prosecdef then 'security definer' end
    from pg_proc o join pg_language l on l.oid = prolang where ${isUsers('pg_proc', 'pronamespace')}`,
};

const notFiring = (mode: string) => `case ${mode} when 'D' then 'disabled' when 'R' then 'replica only' end`;

export const TRIGGERS: ObjectKind = {
  path: 'triggers',
  title: 'Triggers',
  details: ['Fires', 'For each', 'Function'],
  query: `
    select 'trigger', o.oid, relnamespace, tgname, tgrelid,
           array[case when tgtype & 2 > 0 then 'before ' when tgtype & 64 > 0 then 'instead of ' else 'after ' end ||
                 concat_ws(', ', case when tgtype & 4 > 0 then 'insert' end, case when tgtype & 16 > 0 then 'update' end,
                           case when tgtype & 8 > 0 then 'delete' end, case when tgtype & 32 > 0 then 'truncate' end),
                 case when tgtype & 1 > 0 then 'row' else 'statement' end, tgfoid::regprocedure::text],
           ${notFiring('tgenabled')}
    from pg_trigger o join pg_class c on c.oid = tgrelid
    where not tgisinternal and tgparentid = 0 and relpersistence <> 't'
    union all
    select 'eventTrigger', oid, null, evtname, null, array[evtevent::text, 'event', evtfoid::regprocedure::text],
           ${notFiring('evtenabled')}
    from pg_event_trigger`,
};

export const POLICIES: ObjectKind = {
  path: 'policies',
  title: 'Policies',
  details: ['Command', 'Roles', 'Condition'],
  query: `
    select 'policy', o.oid, relnamespace, polname, polrelid,
           array[concat(${POLICY_COMMAND}, case when not polpermissive then ', restrictive' end), ${POLICY_ROLES},
                 concat_ws(' ', 'USING ' || pg_get_expr(polqual, polrelid), 'WITH CHECK ' || pg_get_expr(polwithcheck, polrelid))],
           case when not relrowsecurity then 'not enforced' end
    from pg_policy o join pg_class c on c.oid = polrelid where relpersistence <> 't'`,
};

const TYPES: ObjectKind = {
  path: 'types',
  title: 'Types',
  details: ['Kind', 'Made of'],
  query: `
    select 'type', o.oid, typnamespace, typname, null::oid,
           case typtype
             when 'e' then array['enum', (select string_agg(quote_literal(enumlabel), ', ' order by enumsortorder)
                                          from pg_enum where enumtypid = o.oid)]
             when 'd' then array['domain', format_type(typbasetype, typtypmod)]
             when 'r' then array['range', (select rngsubtype::regtype::text from pg_range where rngtypid = o.oid)]
             else array['composite', (select string_agg(format('%I %s', attname, format_type(atttypid, atttypmod)), ', ' order by attnum)
                                      from pg_attribute where attrelid = typrelid and attnum > 0 and not attisdropped)]
           end, null
    from pg_type o left join pg_class c on c.oid = typrelid
    where (typtype in ('e', 'd', 'r') or relkind = 'c') and ${isUsers('pg_type', 'typnamespace')}`,
};

const SEQUENCES: ObjectKind = {
  path: 'sequences',
  title: 'Sequences',
  details: ['Column', 'Type', 'Increment', 'Last value'],
  query: `
    select 'sequence', o.oid, relnamespace, relname, attrelid,
           array[attname::text, seqtypid::regtype::text, seqincrement::text,
                 case when has_sequence_privilege(o.oid, 'select, usage') then pg_sequence_last_value(o.oid)::text end], null
    from pg_class o ${SEQUENCE_JOINS} where ${isUsers('pg_class', 'relnamespace', `'e'`)}`,
};

const EXTENSIONS: ObjectKind = {
  path: 'extensions',
  title: 'Extensions',
  details: ['Version', 'Description'],
  endsInProse: true,
  query: `
    select 'extension', oid, extnamespace, extname, null::oid, array[extversion, obj_description(oid, 'pg_extension')], null
    from pg_extension`,
};

export const OBJECT_KINDS = [FUNCTIONS, TRIGGERS, POLICIES, TYPES, SEQUENCES, EXTENSIONS] as const;

export const objectsQuery = ({ query }: ObjectKind, where = 'true'): string => `
  select class, o.oid, nspname as schema, name, "table", details, warning
  from (${query}) o (class, oid, namespace, name, "table", details, warning) left join pg_namespace n on n.oid = namespace
  where ${where} order by nspname, name, o.oid`;
