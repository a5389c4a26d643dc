/*
 * cli/describe.c: \d and its family, \l, \z: queries on the system catalog, whose results look like psql 15's.
 */
#include <ctype.h>
#include <string.h>

#include "cli/shell_state.h"

/* A list of things: one query. */
typedef struct Listing {
    const char *name, *title;
    const char *columns, *more, *last; /* more: for + alone */
    const char *from, *where;          /* where: may be NULL */
    const char *own;                   /* condition that leaves out the system's, unless S or a name is given */
    const char *schema, *thing;        /* what a pattern is compared with */
    const char *visible;               /* without a schema in the pattern */
    const char *order;
    const char *absent; /* said in place of an empty list */
    bool uncounted;     /* no number of rows below */
    bool symbols;       /* things are called +, ||, ... */
} Listing;

/*
 * Parts of queries. Each list reads one catalog, as `x`, and looks up by OID whatever else it shows. A list of columns
 * begins with a comma.
 */
/* clang-format off */
#define COLUMN(title, value) ", " value " AS \"" title "\""
#define CALL(function, arguments) "pg_catalog." function "(" arguments ")"
#define LOOKUP(catalog, column, oid) "(SELECT " column " FROM pg_catalog." catalog " WHERE oid = " oid ")"
/* The word for a code; `words` has them in the order of the letters of `codes`. */
#define WORD(code, codes, words) "('{" words "}'::pg_catalog.text[])[pg_catalog.strpos('" codes "', " code "::pg_catalog.text)]"
#define JOINED(value, separator, order, rows) \
    "(SELECT coalesce(pg_catalog.string_agg(" value ", E'" separator "' ORDER BY " order "), '') FROM pg_catalog." rows ")"
#define LINES(array) CALL("array_to_string", array ", E'\\n'")
#define TYPE_NAME(oid) CALL("format_type", oid ", NULL")
#define SCHEMA_NAME(oid) LOOKUP("pg_namespace", "nspname", oid)
#define OWN_COLLATION(oid, type) \
    LOOKUP("pg_collation", "collname::pg_catalog.text", "nullif(" oid ", " LOOKUP("pg_type", "typcollation", type) ")")
#define OWNER(oid) COLUMN("Owner", CALL("pg_get_userbyid", oid))
#define PRIVILEGES(acl) COLUMN("Access privileges", LINES(acl))
#define COMMENT(catalog) COLUMN("Description", CALL("obj_description", "x.oid, '" catalog "'"))
#define SHARED_COMMENT(catalog) COLUMN("Description", CALL("shobj_description", "x.oid, '" catalog "'"))
#define PROVIDER(code) WORD(code, "cdi", "libc,default,icu")
/* The column has another name when postgres_version is 17. */
#define ICU_LOCALE(prefix) COLUMN("ICU Locale", \
    "coalesce(pg_catalog.to_jsonb(x) ->> '" prefix "iculocale', pg_catalog.to_jsonb(x) ->> '" prefix "locale')")
#define RELATION_KIND COLUMN("Type", WORD("relkind", "fiImprStv", \
    "foreign table,index,partitioned index,materialized view,partitioned table,table,sequence,TOAST table,view"))

/* Objects in schemas: `prefix` begins the names of the catalog's columns. */
#define WITH_SCHEMA(catalog, prefix) catalog " x JOIN pg_catalog.pg_namespace home ON home.oid = " prefix "namespace"
#define NAMED(name) COLUMN("Schema", "nspname") COLUMN("Name", name)
#define NOT_BUILT_IN "nspname NOT IN ('information_schema', 'pg_catalog')"
#define IN_SCHEMAS(catalog, prefix, kind) .from = WITH_SCHEMA(catalog, prefix), .schema = "nspname", \
    .thing = prefix "name", .visible = CALL("pg_" kind "_is_visible", "x.oid")

static const Listing LISTINGS[] = {
    {.name = "l", .title = "List of databases", .from = "pg_database x", .thing = "datname", .order = "1",
     .columns = COLUMN("Name", "datname") OWNER("datdba") COLUMN("Encoding", CALL("pg_encoding_to_char", "encoding"))
                COLUMN("Collate", "datcollate") COLUMN("Ctype", "datctype") ICU_LOCALE("dat")
                COLUMN("Locale Provider", PROVIDER("datlocprovider")) PRIVILEGES("datacl"),
     .more = COLUMN("Size", "CASE " CALL("has_database_privilege", "x.oid, 'connect'") " WHEN false THEN 'No Access'"
                            " ELSE " CALL("pg_size_pretty", CALL("pg_database_size", "x.oid")) " END")
             COLUMN("Tablespace", LOOKUP("pg_tablespace", "spcname", "dattablespace")) SHARED_COMMENT("pg_database")},

    {.name = "dn", .title = "List of schemas", .from = "pg_namespace x", .thing = "nspname", .order = "1",
     .own = "nspname !~ '^(pg_|information_schema$)'",
     .columns = COLUMN("Name", "nspname") OWNER("nspowner"),
     .more = PRIVILEGES("nspacl") COMMENT("pg_namespace")},

    {.name = "du", .title = "List of roles", .from = "pg_roles x", .thing = "rolname", .order = "1",
     .own = "rolname !~ '^pg_'", .uncounted = true,
     .columns = COLUMN("Role name", "rolname")
                COLUMN("Attributes", "pg_catalog.concat_ws(E'\\n', pg_catalog.concat_ws(', ',"
                    " CASE WHEN rolsuper THEN 'Superuser' END, CASE WHEN NOT rolinherit THEN 'No inheritance' END,"
                    " CASE WHEN rolcreaterole THEN 'Create role' END, CASE WHEN rolcreatedb THEN 'Create DB' END,"
                    " CASE WHEN NOT rolcanlogin THEN 'Cannot login' END,"
                    " CASE WHEN rolreplication THEN 'Replication' END, CASE WHEN rolbypassrls THEN 'Bypass RLS' END),"
                    " CASE WHEN rolconnlimit = 0 THEN 'No connections' WHEN rolconnlimit = 1 THEN '1 connection'"
                    " WHEN rolconnlimit > 1 THEN rolconnlimit::text || ' connections' END,"
                    " 'Password valid until ' || rolvaliduntil::text)")
                COLUMN("Member of", "ARRAY(SELECT " CALL("pg_get_userbyid", "roleid")
                                    " FROM pg_catalog.pg_auth_members WHERE member = x.oid ORDER BY roleid)"),
     .more = SHARED_COMMENT("pg_authid")},

    {.name = "df", .title = "List of functions", IN_SCHEMAS("pg_proc", "pro", "function"), .order = "1, 2, 4",
     .own = NOT_BUILT_IN,
     .columns = NAMED("proname") COLUMN("Result data type", CALL("pg_get_function_result", "x.oid"))
                COLUMN("Argument data types", CALL("pg_get_function_arguments", "x.oid"))
                COLUMN("Type", WORD("prokind", "afpw", "agg,func,proc,window")),
     .more = COLUMN("Volatility", WORD("provolatile", "isv", "immutable,stable,volatile"))
             COLUMN("Parallel", WORD("proparallel", "rsu", "restricted,safe,unsafe")) OWNER("proowner")
             COLUMN("Security", WORD("prosecdef::int", "01", "invoker,definer")) PRIVILEGES("proacl")
             COLUMN("Language", LOOKUP("pg_language", "lanname", "prolang"))
             COLUMN("Source code", "coalesce(" CALL("pg_get_function_sqlbody", "x.oid") ", prosrc)")
             COMMENT("pg_proc")},

    {.name = "da", .title = "List of aggregate functions", IN_SCHEMAS("pg_proc", "pro", "function"), .order = "1, 2, 4",
     .where = "prokind = 'a'", .own = NOT_BUILT_IN,
     .columns = NAMED("proname") COLUMN("Result data type", TYPE_NAME("prorettype"))
                COLUMN("Argument data types", "coalesce(nullif(" CALL("pg_get_function_arguments", "x.oid") ", ''), '*')")
                COMMENT("pg_proc")},

    /* Without the types that come with another type or with a relation. */
    {.name = "dT", .title = "List of data types", IN_SCHEMAS("pg_type", "typ", "type"), .order = "1, 2",
     .where = "x.oid NOT IN (SELECT typarray FROM pg_catalog.pg_type"
              " UNION ALL SELECT reltype FROM pg_catalog.pg_class WHERE relkind <> 'c')",
     .own = NOT_BUILT_IN,
     .columns = NAMED(TYPE_NAME("x.oid")),
     .more = COLUMN("Internal name", "typname")
             COLUMN("Size", "CASE WHEN typlen > 0 THEN typlen::text WHEN typtype = 'c' THEN 'tuple' ELSE 'var' END")
             COLUMN("Elements", JOINED("enumlabel", "\\n", "enumsortorder", "pg_enum WHERE enumtypid = x.oid"))
             OWNER("typowner") PRIVILEGES("typacl"),
     .last = COMMENT("pg_type")},

    {.name = "dD", .title = "List of domains", IN_SCHEMAS("pg_type", "typ", "type"), .order = "1, 2",
     .where = "typtype = 'd'", .own = NOT_BUILT_IN,
     .columns = NAMED("typname") COLUMN("Type", CALL("format_type", "typbasetype, typtypmod"))
                COLUMN("Collation", OWN_COLLATION("x.typcollation", "x.typbasetype"))
                COLUMN("Nullable", WORD("typnotnull::int", "1", "not null")) COLUMN("Default", "typdefault")
                COLUMN("Check", JOINED(CALL("pg_get_constraintdef", "oid, true"), " ", "oid",
                                       "pg_constraint WHERE contypid = x.oid")),
     .more = PRIVILEGES("typacl") COMMENT("pg_type")},

    {.name = "dp", .title = "Access privileges", IN_SCHEMAS("pg_class", "rel", "table"), .order = "1, 2",
     .where = "relkind NOT IN ('c', 'i', 'I', 't')", .own = "nspname !~ '^pg_'",
     .columns = NAMED("relname") RELATION_KIND PRIVILEGES("relacl")
                COLUMN("Column privileges",
                       JOINED("attname || E':\\n  ' || " CALL("array_to_string", "attacl, E'\\n  '"), "\\n", "attnum",
                              "pg_attribute WHERE attrelid = x.oid AND NOT attisdropped"))
                COLUMN("Policies", "''")},

    {.name = "db", .title = "List of tablespaces", .from = "pg_tablespace x", .thing = "spcname", .order = "1",
     .columns = COLUMN("Name", "spcname") OWNER("spcowner") COLUMN("Location", CALL("pg_tablespace_location", "x.oid")),
     .more = PRIVILEGES("spcacl") SHARED_COMMENT("pg_tablespace")},

    {.name = "dx", .title = "List of installed extensions", .from = "pg_extension x", .thing = "extname", .order = "1",
     .columns = COLUMN("Name", "extname") COLUMN("Version", "extversion") COLUMN("Schema", SCHEMA_NAME("extnamespace"))
                COMMENT("pg_extension")},

    {.name = "do", .title = "List of operators", IN_SCHEMAS("pg_operator", "opr", "operator"), .order = "1, 2, 3, 4",
     .own = NOT_BUILT_IN, .symbols = true,
     .columns = NAMED("oprname") COLUMN("Left arg type", TYPE_NAME("nullif(oprleft, 0)"))
                COLUMN("Right arg type", TYPE_NAME("oprright")) COLUMN("Result type", TYPE_NAME("oprresult")),
     .more = COLUMN("Function", "oprcode"),
     .last = COLUMN("Description", "coalesce(" CALL("obj_description", "x.oid, 'pg_operator'") ", "
                                               CALL("obj_description", "oprcode, 'pg_proc'") ")")},

    {.name = "dO", .title = "List of collations", IN_SCHEMAS("pg_collation", "coll", "collation"), .order = "1, 2",
     .where = CALL("pg_encoding_to_char", "collencoding") " IN ('', " CALL("getdatabaseencoding", "") ")",
     .own = NOT_BUILT_IN,
     .columns = NAMED("collname") COLUMN("Collate", "collcollate") COLUMN("Ctype", "collctype") ICU_LOCALE("coll")
                COLUMN("Provider", PROVIDER("collprovider"))
                COLUMN("Deterministic?", WORD("collisdeterministic::int", "01", "no,yes")),
     .more = COMMENT("pg_collation")},

    {.name = "ddp", .title = "Default access privileges", .from = "pg_default_acl x", .order = "1, 2, 3",
     .thing = CALL("pg_get_userbyid", "defaclrole"),
     .columns = OWNER("defaclrole") COLUMN("Schema", SCHEMA_NAME("defaclnamespace"))
                COLUMN("Type", WORD("defaclobjtype", "fnrST", "function,schema,table,sequence,type"))
                PRIVILEGES("defaclacl")},

    {.name = "drds", .title = "List of settings", .from = "pg_db_role_setting x", .order = "1, 2",
     .thing = LOOKUP("pg_roles", "rolname", "setrole"), .absent = "Did not find any settings.",
     .columns = COLUMN("Role", LOOKUP("pg_roles", "rolname", "setrole"))
                COLUMN("Database", LOOKUP("pg_database", "datname", "setdatabase"))
                COLUMN("Settings", LINES("setconfig"))},

    {.name = "dconfig", .title = "List of configuration parameters", .from = "pg_settings x", .order = "1",
     .thing = CALL("lower", "name"), .own = "boot_val IS DISTINCT FROM setting AND source <> 'default'",
     .columns = COLUMN("Parameter", "name") COLUMN("Value", CALL("current_setting", "name")),
     .more = COLUMN("Type", "vartype") COLUMN("Context", "context")},
};
/* clang-format on */

/* \dt and the like: letters choose kinds. */
static const struct {
    char letter;
    const char *kinds;
} RELATIONS[] = {{'t', "'r','p'"}, {'i', "'i','I'"}, {'v', "'v'"}, {'m', "'m'"}, {'s', "'S'"}, {'E', "'f'"}};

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
    strbuf_printf(&sql, "SELECT%s%s%s FROM pg_catalog.%s WHERE %s", l->columns + 1,
                  more && l->more != NULL ? l->more : "", l->last != NULL ? l->last : "", l->from,
                  l->where != NULL ? l->where : "true");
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
    strbuf_puts(&sql, "SELECT nspname AS \"Schema\"" COLUMN("Name", "relname") RELATION_KIND OWNER("relowner"));
    if (indexes) {
        strbuf_puts(&sql, COLUMN("Table", LOOKUP("pg_class", "relname",
                                                 "(SELECT indrelid FROM pg_catalog.pg_index WHERE indexrelid = x.oid)")));
    }
    if (more) {
        const bool has_method = strpbrk(letters, "tmi") != NULL;
        strbuf_puts(&sql, COLUMN("Persistence", WORD("relpersistence", "ptu", "permanent,temporary,unlogged")));
        strbuf_puts(&sql, has_method ? COLUMN("Access method", LOOKUP("pg_am", "amname", "relam")) : "");
        strbuf_puts(&sql, COLUMN("Size", CALL("pg_size_pretty", CALL("pg_table_size", "x.oid"))) COMMENT("pg_class"));
    }
    strbuf_puts(&sql, " FROM pg_catalog." WITH_SCHEMA("pg_class", "rel") " WHERE relkind IN (''");
    for (unsigned i = 0; i < ARRAY_LEN(RELATIONS); i++) {
        if (strchr(letters, RELATIONS[i].letter) != NULL) {
            strbuf_printf(&sql, ",%s", RELATIONS[i].kinds);
        }
    }
    strbuf_puts(&sql, ")");
    if (!system && pattern == NULL) {
        strbuf_puts(&sql, " AND " NOT_BUILT_IN " AND nspname !~ '^pg_toast'");
    }
    append_pattern(&sql, pattern, "nspname", "relname", CALL("pg_table_is_visible", "x.oid"), false);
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
     " || identity FROM pg_catalog.pg_depend d, pg_catalog.pg_identify_object(refclassid, refobjid, refobjsubid)"
     " WHERE classid = refclassid AND objid = " OID " AND refobjsubid > 0 AND deptype IN ('a', 'i')"},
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
                    "coalesce(" OWN_COLLATION("a.attcollation", "a.atttypid") ", '') AS \"Collation\","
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
    strbuf_puts(&sql, "SELECT x.oid, nspname, relname, relkind, relpersistence"
                      " FROM pg_catalog." WITH_SCHEMA("pg_class", "rel") " WHERE true");
    append_pattern(&sql, pattern, "nspname", "relname", CALL("pg_table_is_visible", "x.oid"), false);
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
