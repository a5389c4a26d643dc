/*
 * cli/describe.c: \d and its family, \l, \z: queries on the system catalog, as psql 15 words them.
 */
#include <ctype.h>
#include <string.h>

#include "cli/shell_state.h"

#define PRIVILEGES(acl) "pg_catalog.array_to_string(" acl ", E'\\n') AS \"Access privileges\""
#define USER_SCHEMAS(n) n ".nspname !~ '^pg_' AND " n ".nspname <> 'information_schema'"

/* A list of things: one query. */
typedef struct Listing {
    const char *name, *title;
    const char *columns, *more, *last; /* more: for + alone */
    const char *from;                  /* up to a condition */
    const char *own;                   /* condition that leaves out the system's, unless S or a name is given */
    const char *schema, *thing;        /* what a pattern is compared with */
    const char *visible;               /* without a schema in the pattern */
    const char *order;
    const char *absent; /* said in place of an empty list */
    bool uncounted;     /* no number of rows below */
    bool symbols;       /* things are called +, ||, ... */
} Listing;

/* The column has another name when postgres_version is 17. */
#define ICU_LOCALE(row, prefix)                                                                                        \
    " coalesce(pg_catalog.to_jsonb(" row ") ->> '" prefix "iculocale', pg_catalog.to_jsonb(" row ") ->> '" prefix      \
    "locale') AS \"ICU Locale\","

static const Listing LISTINGS[] = {
    {.name = "l",
     .title = "List of databases",
     .columns =
         "d.datname AS \"Name\", pg_catalog.pg_get_userbyid(d.datdba) AS \"Owner\","
         " pg_catalog.pg_encoding_to_char(d.encoding) AS \"Encoding\", d.datcollate AS \"Collate\", d.datctype AS "
         "\"Ctype\","
         ICU_LOCALE("d", "dat")
         " CASE d.datlocprovider WHEN 'c' THEN 'libc' WHEN 'i' THEN 'icu' END AS \"Locale Provider\"," PRIVILEGES(
             "d.datacl"),
     .more = ", CASE WHEN pg_catalog.has_database_privilege(d.datname, 'CONNECT')"
             " THEN pg_catalog.pg_size_pretty(pg_catalog.pg_database_size(d.datname)) ELSE 'No Access' END AS \"Size\","
             " t.spcname AS \"Tablespace\", pg_catalog.shobj_description(d.oid, 'pg_database') AS \"Description\"",
     .from = "pg_catalog.pg_database d JOIN pg_catalog.pg_tablespace t ON d.dattablespace = t.oid WHERE true",
     .thing = "d.datname",
     .order = "1"},
    {.name = "dn",
     .title = "List of schemas",
     .columns = "n.nspname AS \"Name\", pg_catalog.pg_get_userbyid(n.nspowner) AS \"Owner\"",
     .more = ", " PRIVILEGES("n.nspacl") ", pg_catalog.obj_description(n.oid, 'pg_namespace') AS \"Description\"",
     .from = "pg_catalog.pg_namespace n WHERE true",
     .own = USER_SCHEMAS("n"),
     .thing = "n.nspname",
     .order = "1"},
    {.name = "du",
     .title = "List of roles",
     .columns =
         "r.rolname AS \"Role name\", pg_catalog.concat_ws(E'\\n', pg_catalog.concat_ws(', ',"
         " CASE WHEN r.rolsuper THEN 'Superuser' END, CASE WHEN NOT r.rolinherit THEN 'No inheritance' END,"
         " CASE WHEN r.rolcreaterole THEN 'Create role' END, CASE WHEN r.rolcreatedb THEN 'Create DB' END,"
         " CASE WHEN NOT r.rolcanlogin THEN 'Cannot login' END, CASE WHEN r.rolreplication THEN 'Replication' END,"
         " CASE WHEN r.rolbypassrls THEN 'Bypass RLS' END),"
         " CASE WHEN r.rolconnlimit = 0 THEN 'No connections' WHEN r.rolconnlimit = 1 THEN '1 connection'"
         " WHEN r.rolconnlimit > 1 THEN r.rolconnlimit::text || ' connections' END,"
         " 'Password valid until ' || r.rolvaliduntil::text) AS \"Attributes\","
         " ARRAY(SELECT b.rolname FROM pg_catalog.pg_auth_members m JOIN pg_catalog.pg_roles b ON (m.roleid = b.oid)"
         " WHERE m.member = r.oid) AS \"Member of\"",
     .more = ", pg_catalog.shobj_description(r.oid, 'pg_authid') AS \"Description\"",
     .from = "pg_catalog.pg_roles r WHERE true",
     .own = "r.rolname !~ '^pg_'",
     .thing = "r.rolname",
     .order = "1",
     .uncounted = true},
    {.name = "df",
     .title = "List of functions",
     .columns =
         "n.nspname AS \"Schema\", p.proname AS \"Name\", pg_catalog.pg_get_function_result(p.oid) AS \"Result data "
         "type\","
         " pg_catalog.pg_get_function_arguments(p.oid) AS \"Argument data types\","
         " CASE p.prokind WHEN 'a' THEN 'agg' WHEN 'w' THEN 'window' WHEN 'p' THEN 'proc' ELSE 'func' END AS \"Type\"",
     .more =
         ", CASE p.provolatile WHEN 'i' THEN 'immutable' WHEN 's' THEN 'stable' WHEN 'v' THEN 'volatile' END AS "
         "\"Volatility\","
         " CASE p.proparallel WHEN 'r' THEN 'restricted' WHEN 's' THEN 'safe' WHEN 'u' THEN 'unsafe' END AS "
         "\"Parallel\","
         " pg_catalog.pg_get_userbyid(p.proowner) AS \"Owner\","
         " CASE WHEN prosecdef THEN 'definer' ELSE 'invoker' END AS \"Security\", " PRIVILEGES(
             "p.proacl") ","
                         " l.lanname AS \"Language\", COALESCE(pg_catalog.pg_get_function_sqlbody(p.oid), p.prosrc) AS "
                         "\"Source code\","
                         " pg_catalog.obj_description(p.oid, 'pg_proc') AS \"Description\"",
     .from = "pg_catalog.pg_proc p LEFT JOIN pg_catalog.pg_namespace n ON n.oid = p.pronamespace"
             " LEFT JOIN pg_catalog.pg_language l ON l.oid = p.prolang WHERE true",
     .own = "n.nspname <> 'pg_catalog' AND n.nspname <> 'information_schema'",
     .schema = "n.nspname",
     .thing = "p.proname",
     .visible = "pg_catalog.pg_function_is_visible(p.oid)",
     .order = "1, 2, 4"},
    {.name = "da",
     .title = "List of aggregate functions",
     .columns =
         "n.nspname AS \"Schema\", p.proname AS \"Name\", pg_catalog.format_type(p.prorettype, NULL) AS \"Result data "
         "type\","
         " CASE WHEN p.pronargs = 0 THEN '*' ELSE pg_catalog.pg_get_function_arguments(p.oid) END AS \"Argument data "
         "types\","
         " pg_catalog.obj_description(p.oid, 'pg_proc') AS \"Description\"",
     .from = "pg_catalog.pg_proc p LEFT JOIN pg_catalog.pg_namespace n ON n.oid = p.pronamespace WHERE p.prokind = 'a'",
     .own = "n.nspname <> 'pg_catalog' AND n.nspname <> 'information_schema'",
     .schema = "n.nspname",
     .thing = "p.proname",
     .visible = "pg_catalog.pg_function_is_visible(p.oid)",
     .order = "1, 2, 4"},
    {.name = "dT",
     .title = "List of data types",
     .columns = "n.nspname AS \"Schema\", pg_catalog.format_type(t.oid, NULL) AS \"Name\"",
     .more = ", t.typname AS \"Internal name\", CASE WHEN t.typrelid != 0 THEN 'tuple' WHEN t.typlen < 0 THEN 'var'"
             " ELSE t.typlen::text END AS \"Size\", pg_catalog.array_to_string(ARRAY(SELECT e.enumlabel FROM "
             "pg_catalog.pg_enum e"
             " WHERE e.enumtypid = t.oid ORDER BY e.enumsortorder), E'\\n') AS \"Elements\","
             " pg_catalog.pg_get_userbyid(t.typowner) AS \"Owner\", " PRIVILEGES("t.typacl"),
     .from = "pg_catalog.pg_type t LEFT JOIN pg_catalog.pg_namespace n ON n.oid = t.typnamespace"
             " WHERE (t.typrelid = 0 OR (SELECT c.relkind = 'c' FROM pg_catalog.pg_class c WHERE c.oid = t.typrelid))"
             " AND NOT EXISTS (SELECT 1 FROM pg_catalog.pg_type el WHERE el.oid = t.typelem AND el.typarray = t.oid)",
     .own = "n.nspname <> 'pg_catalog' AND n.nspname <> 'information_schema'",
     .schema = "n.nspname",
     .thing = "t.typname",
     .visible = "pg_catalog.pg_type_is_visible(t.oid)",
     .order = "1, 2",
     .last = ", pg_catalog.obj_description(t.oid, 'pg_type') AS \"Description\""},
    {.name = "dD",
     .title = "List of domains",
     .columns = "n.nspname AS \"Schema\", t.typname AS \"Name\", pg_catalog.format_type(t.typbasetype, t.typtypmod) AS "
                "\"Type\","
                " (SELECT c.collname FROM pg_catalog.pg_collation c, pg_catalog.pg_type bt WHERE c.oid = t.typcollation"
                " AND bt.oid = t.typbasetype AND t.typcollation <> bt.typcollation) AS \"Collation\","
                " CASE WHEN t.typnotnull THEN 'not null' END AS \"Nullable\", t.typdefault AS \"Default\","
                " pg_catalog.array_to_string(ARRAY(SELECT pg_catalog.pg_get_constraintdef(r.oid, true)"
                " FROM pg_catalog.pg_constraint r WHERE t.oid = r.contypid), ' ') AS \"Check\"",
     .more = ", " PRIVILEGES("t.typacl") ", pg_catalog.obj_description(t.oid, 'pg_type') AS \"Description\"",
     .from = "pg_catalog.pg_type t LEFT JOIN pg_catalog.pg_namespace n ON n.oid = t.typnamespace WHERE t.typtype = 'd'",
     .own = "n.nspname <> 'pg_catalog' AND n.nspname <> 'information_schema'",
     .schema = "n.nspname",
     .thing = "t.typname",
     .visible = "pg_catalog.pg_type_is_visible(t.oid)",
     .order = "1, 2"},
    {.name = "dp",
     .title = "Access privileges",
     .columns =
         "n.nspname AS \"Schema\", c.relname AS \"Name\", CASE c.relkind WHEN 'r' THEN 'table' WHEN 'v' THEN 'view'"
         " WHEN 'm' THEN 'materialized view' WHEN 'S' THEN 'sequence' WHEN 'f' THEN 'foreign table'"
         " WHEN 'p' THEN 'partitioned table' END AS \"Type\", " PRIVILEGES(
             "c.relacl") ","
                         " pg_catalog.array_to_string(ARRAY(SELECT attname || E':\\n  ' || "
                         "pg_catalog.array_to_string(attacl, E'\\n  ')"
                         " FROM pg_catalog.pg_attribute a WHERE attrelid = c.oid AND NOT attisdropped AND attacl IS "
                         "NOT "
                         "NULL), E'\\n')"
                         " AS \"Column privileges\", '' AS \"Policies\"",
     .from = "pg_catalog.pg_class c LEFT JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace"
             " WHERE c.relkind IN ('r', 'v', 'm', 'S', 'f', 'p')",
     .own = "n.nspname !~ '^pg_'",
     .schema = "n.nspname",
     .thing = "c.relname",
     .visible = "pg_catalog.pg_table_is_visible(c.oid)",
     .order = "1, 2"},
    {.name = "db",
     .title = "List of tablespaces",
     .columns = "spcname AS \"Name\", pg_catalog.pg_get_userbyid(spcowner) AS \"Owner\","
                " pg_catalog.pg_tablespace_location(oid) AS \"Location\"",
     .more = ", " PRIVILEGES("spcacl") ", pg_catalog.shobj_description(oid, 'pg_tablespace') AS \"Description\"",
     .from = "pg_catalog.pg_tablespace WHERE true",
     .thing = "spcname",
     .order = "1"},
    {.name = "dx",
     .title = "List of installed extensions",
     .columns = "e.extname AS \"Name\", e.extversion AS \"Version\", n.nspname AS \"Schema\","
                " pg_catalog.obj_description(e.oid, 'pg_extension') AS \"Description\"",
     .from = "pg_catalog.pg_extension e LEFT JOIN pg_catalog.pg_namespace n ON n.oid = e.extnamespace WHERE true",
     .thing = "e.extname",
     .order = "1"},
    {.name = "do",
     .title = "List of operators",
     .columns =
         "n.nspname AS \"Schema\", o.oprname AS \"Name\","
         " CASE WHEN o.oprkind = 'l' THEN NULL ELSE pg_catalog.format_type(o.oprleft, NULL) END AS \"Left arg type\","
         " pg_catalog.format_type(o.oprright, NULL) AS \"Right arg type\","
         " pg_catalog.format_type(o.oprresult, NULL) AS \"Result type\"",
     .more = ", o.oprcode AS \"Function\"",
     .last = ", coalesce(pg_catalog.obj_description(o.oid, 'pg_operator'),"
             " pg_catalog.obj_description(o.oprcode, 'pg_proc')) AS \"Description\"",
     .from = "pg_catalog.pg_operator o LEFT JOIN pg_catalog.pg_namespace n ON n.oid = o.oprnamespace WHERE true",
     .own = "n.nspname <> 'pg_catalog' AND n.nspname <> 'information_schema'",
     .schema = "n.nspname",
     .thing = "o.oprname",
     .visible = "pg_catalog.pg_operator_is_visible(o.oid)",
     .order = "1, 2, 3, 4",
     .symbols = true},
    {.name = "dO",
     .title = "List of collations",
     .columns =
         "n.nspname AS \"Schema\", c.collname AS \"Name\", c.collcollate AS \"Collate\", c.collctype AS \"Ctype\","
         ICU_LOCALE("c", "coll")
         " CASE c.collprovider WHEN 'd' THEN 'default' WHEN 'c' THEN 'libc' WHEN 'i' THEN 'icu' END AS \"Provider\","
         " CASE WHEN c.collisdeterministic THEN 'yes' ELSE 'no' END AS \"Deterministic?\"",
     .more = ", pg_catalog.obj_description(c.oid, 'pg_collation') AS \"Description\"",
     .from = "pg_catalog.pg_collation c JOIN pg_catalog.pg_namespace n ON n.oid = c.collnamespace"
             " WHERE c.collencoding IN (-1, pg_catalog.pg_char_to_encoding(pg_catalog.getdatabaseencoding()))",
     .own = "n.nspname <> 'pg_catalog' AND n.nspname <> 'information_schema'",
     .schema = "n.nspname",
     .thing = "c.collname",
     .visible = "pg_catalog.pg_collation_is_visible(c.oid)",
     .order = "1, 2"},
    {.name = "ddp",
     .title = "Default access privileges",
     .columns = "pg_catalog.pg_get_userbyid(d.defaclrole) AS \"Owner\", n.nspname AS \"Schema\", CASE d.defaclobjtype"
                " WHEN 'r' THEN 'table' WHEN 'S' THEN 'sequence' WHEN 'f' THEN 'function' WHEN 'T' THEN 'type'"
                " WHEN 'n' THEN 'schema' END AS \"Type\", " PRIVILEGES("d.defaclacl"),
     .from = "pg_catalog.pg_default_acl d LEFT JOIN pg_catalog.pg_namespace n ON n.oid = d.defaclnamespace WHERE true",
     .thing = "pg_catalog.pg_get_userbyid(d.defaclrole)",
     .order = "1, 2, 3"},
    {.name = "drds",
     .title = "List of settings",
     .columns = "r.rolname AS \"Role\", d.datname AS \"Database\","
                " pg_catalog.array_to_string(s.setconfig, E'\\n') AS \"Settings\"",
     .from = "pg_catalog.pg_db_role_setting s LEFT JOIN pg_catalog.pg_database d ON d.oid = s.setdatabase"
             " LEFT JOIN pg_catalog.pg_roles r ON r.oid = s.setrole WHERE true",
     .thing = "r.rolname",
     .order = "1, 2",
     .absent = "Did not find any settings."},
    {.name = "dconfig",
     .title = "List of configuration parameters",
     .columns = "s.name AS \"Parameter\", pg_catalog.current_setting(s.name) AS \"Value\"",
     .more = ", s.vartype AS \"Type\", s.context AS \"Context\"",
     .from = "pg_catalog.pg_settings s WHERE true",
     .own = "s.source <> 'default' AND s.setting IS DISTINCT FROM s.boot_val",
     .thing = "pg_catalog.lower(s.name)",
     .order = "1"},
};

/* \dt and the like: letters choose kinds. */
static const struct {
    char letter;
    const char *kinds;
} RELATIONS[] = {{'t', "'r','p'"}, {'i', "'i','I'"}, {'v', "'v'"}, {'m', "'m'"}, {'s', "'S'"}, {'E', "'f'"}};

#define KIND_NAMES                                                                                                     \
    "CASE c.relkind WHEN 'r' THEN 'table' WHEN 'v' THEN 'view' WHEN 'm' THEN 'materialized view' WHEN 'i' THEN "       \
    "'index'"                                                                                                          \
    " WHEN 'S' THEN 'sequence' WHEN 't' THEN 'TOAST table' WHEN 'f' THEN 'foreign table'"                              \
    " WHEN 'p' THEN 'partitioned table' WHEN 'I' THEN 'partitioned index' END"

/* ---- patterns ---- */

/* A part of a pattern, up to its dot, as a regular expression: * and ? outside of double quotes. `symbols`: it is of operators. */
static const char *append_part(StrBuf *out, const char *p, bool symbols)
{
    bool quoted = false;
    strbuf_puts(out, "^(");
    for (; *p != '\0' && (quoted || *p != '.'); p++) {
        if (quoted && *p == '"' && p[1] == '"') {
            strbuf_putc(out, *p++);
        } else if (*p == '"') {
            quoted = !quoted;
        } else if (!quoted && (*p == '*' || *p == '?')) {
            strbuf_puts(out, *p == '*' ? ".*" : ".");
        } else if (strchr(quoted || symbols ? "|*+?()[]{}.^$\\" : "$", *p) != NULL) {
            strbuf_putc(out, '\\');
            strbuf_putc(out, *p);
        } else {
            strbuf_putc(out, quoted ? *p : (char)tolower((unsigned char)*p));
        }
    }
    strbuf_puts(out, ")$");
    return p;
}

static void append_match(StrBuf *sql, const char *column, const StrBuf *expression)
{
    if (!str_eq(strbuf_str(expression), STR_LIT("^(.*)$"))) {
        strbuf_printf(sql, " AND %s OPERATOR(pg_catalog.~) ", column);
        append_quoted(sql, strbuf_str(expression), '\'');
        strbuf_puts(sql, " COLLATE pg_catalog.default");
    }
}

static void append_visible(StrBuf *sql, const char *visible)
{
    if (visible != NULL) {
        strbuf_printf(sql, " AND %s", visible);
    }
}

/* "name", "schema.name", with * and ?; NULL: all that are seen without a schema's name. */
static void append_pattern(StrBuf *sql, const char *pattern, const char *schema, const char *thing, const char *visible,
                           bool symbols)
{
    StrBuf first, second;
    if (pattern == NULL) {
        append_visible(sql, visible);
        return;
    }
    strbuf_init(&first, sql->budget);
    strbuf_init(&second, sql->budget);
    const char *rest = append_part(&first, pattern, symbols);
    if (*rest == '.' && schema != NULL) {
        append_part(&second, rest + 1, symbols);
        append_match(sql, schema, &first);
        append_match(sql, thing, &second);
    } else {
        append_match(sql, thing, &first);
        append_visible(sql, visible);
    }
    strbuf_done(&first);
    strbuf_done(&second);
}

/* ---- lists ---- */

static void show_listing(Shell *s, const Listing *l, const char *pattern, bool system, bool more)
{
    StrBuf sql;
    Table t;
    strbuf_init(&sql, &s->budget);
    strbuf_printf(&sql, "SELECT %s%s%s FROM %s", l->columns, more && l->more != NULL ? l->more : "",
                  l->last != NULL ? l->last : "", l->from);
    if (!system && pattern == NULL && l->own != NULL) {
        strbuf_printf(&sql, " AND %s", l->own);
    }
    append_pattern(&sql, pattern, l->schema, l->thing, l->visible, l->symbols);
    strbuf_printf(&sql, " ORDER BY %s", l->order);
    Format f = s->format;
    f.no_footer |= l->uncounted;
    table_init(&t, &s->budget);
    if (ask(s, strbuf_str(&sql), false, &t)) {
        t.title = str_from(l->title);
        if (t.n_rows == 0 && l->absent != NULL && !s->quiet) {
            say_wrong(s, "%s", l->absent);
        } else {
            show_table(s, &t, &f);
        }
    }
    table_done(&t);
    strbuf_done(&sql);
}

static void show_relations(Shell *s, const char *letters, const char *pattern, bool system, bool more)
{
    StrBuf sql;
    Table t;
    bool indexes = strchr(letters, 'i') != NULL;
    strbuf_init(&sql, &s->budget);
    strbuf_puts(&sql, "SELECT n.nspname AS \"Schema\", c.relname AS \"Name\", " KIND_NAMES " AS \"Type\","
                      " pg_catalog.pg_get_userbyid(c.relowner) AS \"Owner\"");
    strbuf_puts(&sql, indexes ? ", c2.relname AS \"Table\"" : "");
    if (more) {
        strbuf_puts(&sql, ", CASE c.relpersistence WHEN 'p' THEN 'permanent' WHEN 't' THEN 'temporary'"
                          " WHEN 'u' THEN 'unlogged' END AS \"Persistence\"");
        strbuf_puts(&sql, strpbrk(letters, "tmi") != NULL ? ", am.amname AS \"Access method\"" : "");
        strbuf_puts(&sql, ", pg_catalog.pg_size_pretty(pg_catalog.pg_table_size(c.oid)) AS \"Size\","
                          " pg_catalog.obj_description(c.oid, 'pg_class') AS \"Description\"");
    }
    strbuf_puts(&sql, " FROM pg_catalog.pg_class c LEFT JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace"
                      " LEFT JOIN pg_catalog.pg_am am ON am.oid = c.relam");
    strbuf_puts(&sql, indexes ? " LEFT JOIN pg_catalog.pg_index i ON i.indexrelid = c.oid"
                                " LEFT JOIN pg_catalog.pg_class c2 ON i.indrelid = c2.oid"
                              : "");
    strbuf_puts(&sql, " WHERE c.relkind IN (''");
    for (unsigned i = 0; i < ARRAY_LEN(RELATIONS); i++) {
        if (strchr(letters, RELATIONS[i].letter) != NULL) {
            strbuf_printf(&sql, ",%s", RELATIONS[i].kinds);
        }
    }
    strbuf_puts(&sql, ")");
    if (!system && pattern == NULL) {
        strbuf_puts(
            &sql, " AND n.nspname <> 'pg_catalog' AND n.nspname !~ '^pg_toast' AND n.nspname <> 'information_schema'");
    }
    append_pattern(&sql, pattern, "n.nspname", "c.relname", "pg_catalog.pg_table_is_visible(c.oid)", false);
    strbuf_puts(&sql, " ORDER BY 1, 2");
    table_init(&t, &s->budget);
    if (ask(s, strbuf_str(&sql), false, &t)) {
        t.title = STR_LIT("List of relations");
        if (t.n_rows > 0 || s->quiet) {
            show_table(s, &t, &s->format);
        } else if (pattern != NULL) {
            say_wrong(s, "Did not find any relation named \"%s\".", pattern);
        } else {
            say_wrong(s, "Did not find any relations.");
        }
    }
    table_done(&t);
    strbuf_done(&sql);
}

/* ---- one relation ---- */

/* Lines below a table's columns: a heading, and a query with the oid for each %s that gives a line a row. */
typedef struct Notes {
    const char *kinds, *heading;
    bool more; /* for + alone */
    const char *sql;
} Notes;

#define OID "%1$s"
static const Notes NOTES[] = {
    {"iI", NULL, false,
     "SELECT concat(CASE WHEN i.indisprimary THEN 'primary key, ' WHEN i.indisunique THEN 'unique, ' END,"
     " CASE WHEN i.indisunique AND i.indnullsnotdistinct THEN 'nulls not distinct, ' END, a.amname, ', for table \"',"
     " n.nspname, '.', t.relname, '\"', ', predicate (' || pg_catalog.pg_get_expr(i.indpred, i.indrelid, true) || ')',"
     " CASE WHEN i.indisclustered THEN ', clustered' END, CASE WHEN NOT i.indisvalid THEN ', invalid' END)"
     " FROM pg_catalog.pg_index i JOIN pg_catalog.pg_class c ON c.oid = i.indexrelid"
     " JOIN pg_catalog.pg_class t ON t.oid = i.indrelid JOIN pg_catalog.pg_namespace n ON n.oid = t.relnamespace"
     " JOIN pg_catalog.pg_am a ON a.oid = c.relam WHERE i.indexrelid = " OID},
    {"S", NULL, false,
     "SELECT CASE d.deptype WHEN 'a' THEN 'Owned by: ' ELSE 'Sequence for identity column: ' END"
     " || pg_catalog.quote_ident(n.nspname) || '.' || pg_catalog.quote_ident(c.relname) || '.'"
     " || pg_catalog.quote_ident(a.attname) FROM pg_catalog.pg_class c JOIN pg_catalog.pg_depend d ON c.oid = "
     "d.refobjid"
     " JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace"
     " JOIN pg_catalog.pg_attribute a ON a.attrelid = c.oid AND a.attnum = d.refobjsubid"
     " WHERE d.classid = 'pg_catalog.pg_class'::pg_catalog.regclass"
     " AND d.refclassid = 'pg_catalog.pg_class'::pg_catalog.regclass AND d.objid = " OID
     " AND d.deptype IN ('a', 'i')"},
    {"vm", "View definition:", true, "SELECT pg_catalog.pg_get_viewdef(" OID "::pg_catalog.oid, true)"},
    {"rpm", "Indexes:", false,
     "SELECT concat('    \"', c2.relname, '\"', CASE WHEN con.contype = 'x' THEN ' ' || "
     "pg_catalog.pg_get_constraintdef(con.oid, true)"
     " ELSE concat(CASE WHEN i.indisprimary THEN ' PRIMARY KEY,' WHEN i.indisunique AND con.contype = 'u' THEN"
     " ' UNIQUE CONSTRAINT,' WHEN i.indisunique THEN ' UNIQUE,' END, ' ', pg_catalog.regexp_replace("
     "pg_catalog.pg_get_indexdef(i.indexrelid, 0, true), '^.*? USING ', ''), CASE WHEN con.condeferrable THEN ' "
     "DEFERRABLE' END,"
     " CASE WHEN con.condeferred THEN ' INITIALLY DEFERRED' END) END, CASE WHEN i.indisclustered THEN ' CLUSTER' END,"
     " CASE WHEN NOT i.indisvalid THEN ' INVALID' END, CASE WHEN i.indisreplident THEN ' REPLICA IDENTITY' END)"
     " FROM pg_catalog.pg_class c2 JOIN pg_catalog.pg_index i ON i.indexrelid = c2.oid LEFT JOIN "
     "pg_catalog.pg_constraint con"
     " ON con.conrelid = i.indrelid AND con.conindid = i.indexrelid AND con.contype IN ('p', 'u', 'x')"
     " WHERE i.indrelid = " OID " ORDER BY i.indisprimary DESC, c2.relname"},
    {"rp", "Check constraints:", false,
     "SELECT '    \"' || r.conname || '\" ' || pg_catalog.pg_get_constraintdef(r.oid, true) FROM "
     "pg_catalog.pg_constraint r"
     " WHERE r.conrelid = " OID " AND r.contype = 'c' ORDER BY r.conname"},
    {"rp", "Foreign-key constraints:", false,
     "SELECT '    \"' || r.conname || '\" ' || pg_catalog.pg_get_constraintdef(r.oid, true) FROM "
     "pg_catalog.pg_constraint r"
     " WHERE r.conrelid = " OID " AND r.contype = 'f' AND conparentid = 0 ORDER BY r.conname"},
    {"rp", "Referenced by:", false,
     "SELECT '    TABLE \"' || conrelid::pg_catalog.regclass::text || '\" CONSTRAINT \"' || conname || '\" '"
     " || pg_catalog.pg_get_constraintdef(oid, true) FROM pg_catalog.pg_constraint"
     " WHERE confrelid = " OID " AND contype = 'f' AND conparentid = 0 ORDER BY conname"},
    {"rm", NULL, true,
     "SELECT 'Access method: ' || am.amname FROM pg_catalog.pg_class c JOIN pg_catalog.pg_am am ON am.oid = c.relam"
     " WHERE c.oid = " OID},
};

static void append_notes(Shell *s, Table *t, const char *oid, char kind, bool more)
{
    for (unsigned i = 0; i < ARRAY_LEN(NOTES); i++) {
        const Notes *n = &NOTES[i];
        StrBuf sql;
        Table lines;
        if (strchr(n->kinds, kind) == NULL || (n->more && !more)) {
            continue;
        }
        strbuf_init(&sql, &s->budget);
        table_init(&lines, &s->budget);
        for (const char *p = n->sql; *p != '\0'; p++) {
            if (strncmp(p, OID, sizeof OID - 1) == 0) {
                strbuf_printf(&sql, "'%s'", oid);
                p += sizeof OID - 2;
            } else {
                strbuf_putc(&sql, *p);
            }
        }
        if (ask(s, strbuf_str(&sql), false, &lines) && lines.n_rows > 0) {
            strbuf_puts(&t->notes, n->heading != NULL ? n->heading : "");
            strbuf_puts(&t->notes, n->heading != NULL ? "\n" : "");
            for (size_t r = 0; r < lines.n_rows; r++) {
                Str line = table_value(&lines, r, 0);
                strbuf_append(&t->notes, line.p, line.len);
                strbuf_putc(&t->notes, '\n');
            }
        }
        table_done(&lines);
        strbuf_done(&sql);
    }
}

static void append_columns(StrBuf *sql, const char *oid, char kind, bool more)
{
    if (kind == 'S') {
        strbuf_printf(
            sql,
            "SELECT pg_catalog.format_type(seqtypid, NULL) AS \"Type\", seqstart AS \"Start\", seqmin AS \"Minimum\","
            " seqmax AS \"Maximum\", seqincrement AS \"Increment\","
            " CASE WHEN seqcycle THEN 'yes' ELSE 'no' END AS \"Cycles?\", seqcache AS \"Cache\""
            " FROM pg_catalog.pg_sequence WHERE seqrelid = '%s'",
            oid);
        return;
    }
    bool index = kind == 'i' || kind == 'I';
    strbuf_puts(sql, "SELECT a.attname AS \"Column\", pg_catalog.format_type(a.atttypid, a.atttypmod) AS \"Type\", ");
    if (index) {
        strbuf_puts(
            sql,
            "CASE WHEN a.attnum <= (SELECT i.indnkeyatts FROM pg_catalog.pg_index i WHERE i.indexrelid = a.attrelid)"
            " THEN 'yes' ELSE 'no' END AS \"Key?\","
            " pg_catalog.pg_get_indexdef(a.attrelid, a.attnum, true) AS \"Definition\"");
    } else {
        strbuf_puts(sql,
                    "coalesce((SELECT c.collname::text FROM pg_catalog.pg_collation c, pg_catalog.pg_type t WHERE "
                    "c.oid = a.attcollation"
                    " AND t.oid = a.atttypid AND a.attcollation <> t.typcollation), '') AS \"Collation\","
                    " CASE WHEN a.attnotnull THEN 'not null' ELSE '' END AS \"Nullable\", CASE a.attidentity"
                    " WHEN 'a' THEN 'generated always as identity' WHEN 'd' THEN 'generated by default as identity'"
                    " ELSE coalesce((SELECT CASE WHEN a.attgenerated = 's' THEN 'generated always as ('"
                    " || pg_catalog.pg_get_expr(d.adbin, d.adrelid, true) || ') stored'"
                    " ELSE pg_catalog.pg_get_expr(d.adbin, d.adrelid, true) END FROM pg_catalog.pg_attrdef d"
                    " WHERE d.adrelid = a.attrelid AND d.adnum = a.attnum AND a.atthasdef), '') END AS \"Default\"");
    }
    if (more) {
        strbuf_puts(sql, ", CASE a.attstorage WHEN 'p' THEN 'plain' WHEN 'm' THEN 'main' WHEN 'x' THEN 'extended'"
                         " WHEN 'e' THEN 'external' ELSE '' END AS \"Storage\"");
        strbuf_puts(
            sql, kind == 'r' || kind == 'p' || kind == 'm'
                     ? ", CASE a.attcompression WHEN 'p' THEN 'pglz' WHEN 'l' THEN 'lz4' ELSE '' END AS \"Compression\""
                     : "");
        strbuf_puts(sql,
                    kind != 'v'
                        ? ", CASE WHEN a.attstattarget >= 0 THEN a.attstattarget::text ELSE '' END AS \"Stats target\""
                        : "");
        strbuf_puts(sql, !index ? ", coalesce(pg_catalog.col_description(a.attrelid, a.attnum), '') AS \"Description\""
                                : "");
    }
    strbuf_printf(sql,
                  " FROM pg_catalog.pg_attribute a WHERE a.attrelid = '%s' AND a.attnum > 0 AND NOT a.attisdropped"
                  " ORDER BY a.attnum",
                  oid);
}

static void show_relation(Shell *s, const char *oid, Str schema, Str name, char kind, bool unlogged, bool more)
{
    static const char *const names[][2] = {
        {"r", "Table"},    {"v", "View"},           {"m", "Materialized view"}, {"i", "Index"},
        {"S", "Sequence"}, {"c", "Composite type"}, {"p", "Partitioned table"}, {"I", "Partitioned index"}};
    StrBuf sql, title;
    Table t;
    Format f = s->format;
    f.no_footer = true; /* the columns are not counted */
    strbuf_init(&sql, &s->budget);
    strbuf_init(&title, &s->budget);
    table_init(&t, &s->budget);
    const char *what = "Relation";
    for (unsigned i = 0; i < ARRAY_LEN(names); i++) {
        what = names[i][0][0] == kind ? names[i][1] : what;
    }
    strbuf_printf(&title, unlogged ? "Unlogged %c%s \"%.*s.%.*s\"" : "%c%s \"%.*s.%.*s\"",
                  unlogged ? tolower(what[0]) : what[0], what + 1, (int)schema.len, schema.p, (int)name.len, name.p);
    append_columns(&sql, oid, kind, more);
    if (ask(s, strbuf_str(&sql), false, &t)) {
        t.title = strbuf_str(&title);
        append_notes(s, &t, oid, kind, more);
        show_table(s, &t, &f);
    }
    table_done(&t);
    strbuf_done(&title);
    strbuf_done(&sql);
}

static void show_matching(Shell *s, const char *pattern, bool more)
{
    StrBuf sql;
    Table t;
    strbuf_init(&sql, &s->budget);
    table_init(&t, &s->budget);
    strbuf_puts(&sql, "SELECT c.oid, n.nspname, c.relname, c.relkind, c.relpersistence FROM pg_catalog.pg_class c"
                      " LEFT JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace WHERE true");
    append_pattern(&sql, pattern, "n.nspname", "c.relname", "pg_catalog.pg_table_is_visible(c.oid)", false);
    strbuf_puts(&sql, " ORDER BY 2, 3");
    if (ask(s, strbuf_str(&sql), false, &t)) {
        if (t.n_rows == 0) {
            say_wrong(s, "Did not find any relation named \"%s\".", pattern);
        }
        for (size_t r = 0; r < t.n_rows && !s->stopped && !s->quit; r++) {
            char oid[16];
            Str text = table_value(&t, r, 0);
            snprintf(oid, sizeof oid, "%.*s", (int)text.len, text.p);
            show_relation(s, oid, table_value(&t, r, 1), table_value(&t, r, 2), table_value(&t, r, 3).p[0],
                          table_value(&t, r, 4).p[0] == 'u', more);
        }
    }
    table_done(&t);
    strbuf_done(&sql);
}

/* ---- definitions ---- */

/* %1$s stands for the name as a literal. */
#define NAME "%1$s"
/* A name is cast from text when the query runs, and so means what the user's search path says (parse/catalog_path.h). */
static const char VIEW_SOURCE[] =
    "SELECT pg_catalog.concat('CREATE OR REPLACE VIEW ', pg_catalog.quote_ident(n.nspname), '.',"
    " pg_catalog.quote_ident(c.relname), E'\n WITH (' || (SELECT pg_catalog.string_agg(pg_catalog.quote_ident(name) || "
    "'='"
    " || CASE WHEN pg_catalog.quote_ident(value) = value THEN value ELSE pg_catalog.quote_literal(value) END, ', ')"
    " FROM (SELECT pg_catalog.split_part(o, '=', 1) AS name, pg_catalog.substr(o, pg_catalog.strpos(o, '=') + 1) AS "
    "value"
    " FROM pg_catalog.unnest(c.reloptions) o WHERE o NOT LIKE 'check_option=%') x) || ')', E' AS\n',"
    " pg_catalog.rtrim(pg_catalog.pg_get_viewdef(c.oid, true), ';'),"
    " CASE WHEN 'check_option=local' = ANY (c.reloptions) THEN E'\n WITH LOCAL CHECK OPTION'"
    " WHEN 'check_option=cascaded' = ANY (c.reloptions) THEN E'\n WITH CASCADED CHECK OPTION' END, E'\n')"
    " FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace"
    " WHERE c.relkind = 'v' AND c.oid = " NAME "::pg_catalog.text::pg_catalog.regclass";
static const char FUNCTION_SOURCE[] =
    "SELECT pg_catalog.pg_get_functiondef(" NAME "::pg_catalog.text::pg_catalog.regproc::pg_catalog.oid)";
static const char OVERLOADED_SOURCE[] =
    "SELECT pg_catalog.pg_get_functiondef(" NAME "::pg_catalog.text::pg_catalog.regprocedure::pg_catalog.oid)";

static void show_source(Shell *s, bool view, const char *name)
{
    StrBuf sql;
    Table t;
    if (name == NULL) {
        say_wrong(s, view ? "view name is required" : "function name is required");
        return;
    }
    const char *source = view ? VIEW_SOURCE : strchr(name, '(') != NULL ? OVERLOADED_SOURCE : FUNCTION_SOURCE;
    strbuf_init(&sql, &s->budget);
    table_init(&t, &s->budget);
    for (const char *p = source; *p != '\0'; p++) {
        if (strncmp(p, NAME, sizeof NAME - 1) == 0) {
            append_quoted(&sql, str_from(name), '\'');
            p += sizeof NAME - 2;
        } else {
            strbuf_putc(&sql, *p);
        }
    }
    if (ask(s, strbuf_str(&sql), false, &t)) {
        if (t.n_rows == 0) {
            say_wrong(s, "\"%s\" is not a view", name);
        } else {
            Str text = table_value(&t, 0, 0);
            fwrite(text.p, 1, text.len, s->target.out);
        }
    }
    table_done(&t);
    strbuf_done(&sql);
}

/* ---- which ---- */

static bool only_relations(const char *letters)
{
    for (const char *p = letters; *p != '\0'; p++) {
        bool known = false;
        for (unsigned i = 0; i < ARRAY_LEN(RELATIONS); i++) {
            known |= RELATIONS[i].letter == *p;
        }
        if (!known) {
            return false;
        }
    }
    return true;
}

bool describe(Shell *s, const char *command, Args *a)
{
    static const char *const others[][2] = {{"list", "l"}, {"z", "dp"}, {"dg", "du"}};
    char name[16];
    size_t n = strcspn(command, "+S");
    if (n >= sizeof name || command[n + strspn(command + n, "+S")] != '\0') {
        return false;
    }
    bool more = strchr(command + n, '+') != NULL, system = strchr(command + n, 'S') != NULL;
    snprintf(name, sizeof name, "%.*s", (int)n, command);
    for (unsigned i = 0; i < ARRAY_LEN(others); i++) {
        if (strcmp(name, others[i][0]) == 0) {
            strcpy(name, others[i][1]);
        }
    }
    for (unsigned i = 0; i < ARRAY_LEN(LISTINGS); i++) {
        if (strcmp(name, LISTINGS[i].name) == 0) {
            show_listing(s, &LISTINGS[i], next_raw(a), system, more);
            return true;
        }
    }
    if (strcmp(command, "sv") == 0 || strcmp(command, "sf") == 0) {
        const char *rest = rest_of(a);
        show_source(s, command[1] == 'v', rest);
        return true;
    }
    if (name[0] != 'd' || !only_relations(name + 1)) {
        return false;
    }
    const char *pattern = next_raw(a);
    if (name[1] == '\0' && pattern != NULL) {
        show_matching(s, pattern, more);
    } else {
        show_relations(s, name[1] == '\0' ? "tvmsE" : name + 1, pattern, system, more);
    }
    return true;
}
