/*
 * cli/describe/listings.c: a row for each describe command. Titles and headings are those that psql 15 prints.
 */
#include "cli/describe/describe_int.h"
#include "cli/describe/template.h"

/* clang-format off */
#define LINES(array) "@array_to_string(" array ", E'\\n')"
/* psql does not sort these lists: they are in the order in which the server reads its catalog. */
#define UNSORTED(value, separator, rows) "@array_to_string(ARRAY(SELECT " value " FROM @" rows "), E'" separator "')"
#define ROLE_NAME(oid) "@pg_get_userbyid(" oid ")"
#define OWNER(oid) COLUMN("Owner", ROLE_NAME(oid))
#define PRIVILEGES(acl) COLUMN("Access privileges", LINES(acl))
#define COMMENT(catalog) COLUMN("Description", "@obj_description(x.oid, '" catalog "')")
#define SHARED_COMMENT(catalog) COLUMN("Description", "@shobj_description(x.oid, '" catalog "')")
#define WRAPPER_OPTIONS(array) COLUMN("FDW options", OR_EMPTY(FDW_OPTIONS(array)))
#define PROVIDER(code) WORD(code, "cdi", "libc,default,icu")
/* The column has another name when postgres_version is 17. */
#define ICU_LOCALE(prefix) \
    COLUMN("ICU Locale", "coalesce(@to_jsonb(x) ->> '" prefix "iculocale', @to_jsonb(x) ->> '" prefix "locale')")
#define RELATION_KIND COLUMN("Type", WORD("relkind", "fiImprStv", \
    "foreign table,index,partitioned index,materialized view,partitioned table,table,sequence,TOAST table,view"))
#define INDEXED_TABLE "(SELECT indrelid FROM @pg_index WHERE indexrelid = x.oid)"
#define NONE_NAMED(what) what IF(HAS_PATTERN, " named \"$1\"") UNLESS(HAS_PATTERN, "s")

/* Objects outside of schemas. */
#define BY_NAME(catalog, column) .from = "@" catalog " x", .pattern.name = (column), .order = (column)
/* Objects in schemas: `prefix` begins the names of the catalog's columns. */
#define IN_SCHEMAS(catalog, prefix) .from = "@" catalog " x JOIN @pg_namespace home ON home.oid = " prefix \
    "namespace", \
    .pattern.schema = "nspname", .pattern.name = prefix "name"
#define ON_PATH(catalog, prefix, kind) IN_SCHEMAS(catalog, prefix), .pattern.visible = "@pg_" kind "_is_visible(x.oid)"
#define NAMED(name) FIRST_COLUMN("Schema", "nspname") COLUMN("Name", name)
#define NOT_BUILT_IN "nspname NOT IN ('information_schema', 'pg_catalog')"

#define PARTITION_SIZE(bytes) "(SELECT @pg_size_pretty(@sum(" bytes ")) FROM @pg_partition_tree(x.oid))"
#define BY_PARTITIONED_KIND(tables, indexes, both) \
    IF("t", UNLESS("i", tables) IF("i", both)) UNLESS("t", IF("i", indexes) UNLESS("i", both))
#define STATISTICS_KIND(title, code) COLUMN(title, WHEN("'" code "' = ANY (stxkind)", "defined"))
#define PUBLISHED_ACTIONS COLUMN("All tables", "puballtables") COLUMN("Inserts", "pubinsert") \
    COLUMN("Updates", "pubupdate") COLUMN("Deletes", "pubdelete") COLUMN("Truncates", "pubtruncate") \
    COLUMN("Via root", "pubviaroot")
/* For \dd: the objects of one catalog that belong to a relation, and those that stand in a schema. */
#define COMMENTED(kind, catalog, name, schema, visible) "SELECT '" kind "'::@text, " name "::@text, " \
    SCHEMA_NAME(schema) ", " \
    visible ", @obj_description(x.oid, '" catalog "') FROM @" catalog " x"
#define COMMENTED_IN_TABLE(kind, catalog, name, table) \
    COMMENTED(kind, catalog, name, "relnamespace", "@pg_table_is_visible(t.oid)") " JOIN @pg_class t ON t.oid = " table

static const Details EXTENSION_DETAILS = {
    .query = "SELECT " FIRST_COLUMN("Object description", "@pg_describe_object(classid, objid, objsubid)")
             " FROM @pg_depend WHERE deptype = 'e' AND refobjid = $1 ORDER BY 1",
    .counted = true,
};

static const Details PUBLICATION_DETAILS = {
    .query = "SELECT " FIRST_COLUMN("Owner", "pubowner::@regrole::@text") PUBLISHED_ACTIONS
             " FROM @pg_publication WHERE oid = $1",
    .footers = (const char *const[]){
        ("SELECT '    \"' || " QUALIFIED_NAME " || '\"' || " PUBLISHED_PART ", 'Tables:' FROM @pg_publication_rel"
         " JOIN @pg_class x ON x.oid = prrelid WHERE prpubid = $1 ORDER BY " SCHEMA_NAME("relnamespace") ", relname"),
        ("SELECT '    \"' || nspname || '\"', 'Tables from schemas:' FROM @pg_namespace"
         " WHERE oid IN (SELECT pnnspid FROM @pg_publication_namespace WHERE pnpubid = $1) ORDER BY nspname"),
        NULL},
    .counted = true,
};

static const Details SEARCH_CONFIGURATION_DETAILS = {
    .query = "SELECT " FIRST_COLUMN("Token", "alias")
             COLUMN("Dictionaries", "@string_agg(mapdict::@regdictionary::@text, ',' ORDER BY mapseqno)")
             " FROM @ts_token_type(" LOOKUP("pg_ts_config", "cfgparser", "$1") ")"
             " JOIN @pg_ts_config_map ON maptokentype = tokid WHERE mapcfg = $1 GROUP BY 1 ORDER BY 1",
};

const Listing LISTINGS[] = {
    /* ---- relations ---- */

    {.name = "d", .only_with = HAS_PATTERN, ON_PATH("pg_class", "rel", "table"), .order = "nspname, relname",
     .columns = RELATION_SUMMARY, .details = &RELATION_DETAILS, .absent = NONE_NAMED("relation")},

    {.name = "d", .kinds = "tivmsE", .default_kinds = "tvmsE", .title = "List of relations",
     ON_PATH("pg_class", "rel", "table"), .order = "1, 2", .absent = NONE_NAMED("relation"),
     .where = "@strpos('" IF("t", "rpt") IF("i", "iI") IF("v", "v") IF("m", "m") IF("s", "S") IF("E", "f")
              "', relkind::@text) > 0",
     .not_system = NOT_BUILT_IN " AND nspname !~ '^pg_toast'",
     .columns = NAMED("relname") RELATION_KIND OWNER("relowner")
                IF("i", COLUMN("Table", LOOKUP("pg_class", "relname", INDEXED_TABLE)))
                VERBOSE(COLUMN("Persistence", WORD("relpersistence", "ptu", "permanent,temporary,unlogged"))
                        IF("tmi", COLUMN("Access method", LOOKUP("pg_am", "amname", "relam")))
                        COLUMN("Size", "@pg_size_pretty(@pg_table_size(x.oid))") COMMENT("pg_class"))},

    {.name = "dP", .kinds = "tin",
     .title = "List of partitioned " BY_PARTITIONED_KIND("tables", "indexes", "relations"),
     ON_PATH("pg_class", "rel", "table"), .not_system = NOT_BUILT_IN,
     .where = "relkind IN (" BY_PARTITIONED_KIND("'p'", "'I'", "'p', 'I'") ")"
              UNLESS("n" HAS_PATTERN, " AND NOT relispartition"),
     .order = "1, relkind = 'I', " IF("n" HAS_PATTERN, "\"Parent name\" NULLS FIRST, ") "2",
     .columns = NAMED("relname") OWNER("relowner") BY_PARTITIONED_KIND("", "", RELATION_KIND)
                IF("n" HAS_PATTERN,
                   COLUMN("Parent name", "(SELECT inhparent::@regclass FROM @pg_inherits WHERE inhrelid = x.oid)"))
                BY_PARTITIONED_KIND("", COLUMN("Table", RELATION_NAME(INDEXED_TABLE)),
                                    COLUMN("Table", RELATION_NAME(INDEXED_TABLE)))
                VERBOSE(IF("n", COLUMN("Leaf partition size",
                                       PARTITION_SIZE("@pg_table_size(relid) * (isleaf AND level = 1)::int")))
                        COLUMN("Total size", PARTITION_SIZE("@pg_table_size(relid)")) COMMENT("pg_class"))},

    {.name = "dX", .title = "List of extended statistics", ON_PATH("pg_statistic_ext", "stx", "statistics_obj"),
     .order = "1, 2",
     .columns = FIRST_COLUMN("Schema", "@quote_ident(nspname) COLLATE @default") COLUMN("Name", "stxname")
                COLUMN("Definition",
                       "@pg_get_statisticsobjdef_columns(x.oid) || ' FROM ' || " RELATION_NAME("stxrelid"))
                STATISTICS_KIND("Ndistinct", "d") STATISTICS_KIND("Dependencies", "f") STATISTICS_KIND("MCV", "m")},

    /* ---- routines ---- */

    {.name = "df", .kinds = "anptw", .default_kinds = "anptw", .title = "List of functions",
     ON_PATH("pg_proc", "pro", "function"), .argument_types = "((proargtypes::@oid[])[:])", .order = "1, 2, 4",
     .not_system = NOT_BUILT_IN,
     .where = "CASE prorettype WHEN '@trigger'::@regtype::@oid THEN 't' ELSE prokind::@text END"
              " IN (''" IF("a", ", 'a'") IF("n", ", 'f'") IF("p", ", 'p'") IF("t", ", 't'") IF("w", ", 'w'") ")",
     .columns = NAMED("proname") COLUMN("Result data type", "@pg_get_function_result(x.oid)")
                COLUMN("Argument data types", "@pg_get_function_arguments(x.oid)")
                COLUMN("Type", WORD("prokind", "afpw", "agg,func,proc,window"))
                VERBOSE(COLUMN("Volatility", WORD("provolatile", "isv", "immutable,stable,volatile"))
                        COLUMN("Parallel", WORD("proparallel", "rsu", "restricted,safe,unsafe")) OWNER("proowner")
                        COLUMN("Security", WORD("prosecdef::int", "01", "invoker,definer")) PRIVILEGES("proacl")
                        COLUMN("Language", LOOKUP("pg_language", "lanname", "prolang"))
                        COLUMN("Source code", "coalesce(@pg_get_function_sqlbody(x.oid), prosrc)") COMMENT("pg_proc"))},

    {.name = "da", .title = "List of aggregate functions", ON_PATH("pg_proc", "pro", "function"), .order = "1, 2, 4",
     .where = "prokind = 'a'", .not_system = NOT_BUILT_IN,
     .columns = NAMED("proname") COLUMN("Result data type", TYPE_NAME("prorettype"))
                COLUMN("Argument data types", "coalesce(nullif(@pg_get_function_arguments(x.oid), ''), '*')")
                COMMENT("pg_proc")},

    {.name = "do", .title = "List of operators", ON_PATH("pg_operator", "opr", "operator"), .order = "1, 2, 3, 4",
     .pattern.names = NAMES_OF_OPERATORS, .argument_types = "(ARRAY[nullif(oprleft, 0), oprright])",
     .not_system = NOT_BUILT_IN,
     .columns = NAMED("oprname") COLUMN("Left arg type", TYPE_NAME("nullif(oprleft, 0)"))
                COLUMN("Right arg type", TYPE_NAME("oprright")) COLUMN("Result type", TYPE_NAME("oprresult"))
                VERBOSE(COLUMN("Function", "oprcode"))
                COLUMN("Description",
                       "coalesce(@obj_description(x.oid, 'pg_operator'), @obj_description(oprcode, 'pg_proc'))")},

    {.name = "dL", .title = "List of languages", BY_NAME("pg_language", "lanname"), .not_system = "lanplcallfoid <> 0",
     .columns = FIRST_COLUMN("Name", "lanname") OWNER("lanowner") COLUMN("Trusted", "lanpltrusted")
                VERBOSE(COLUMN("Internal language", "NOT lanispl")
                        COLUMN("Call handler", "lanplcallfoid::@regprocedure")
                        COLUMN("Validator", "lanvalidator::@regprocedure")
                        COLUMN("Inline handler", "laninline::@regprocedure") PRIVILEGES("lanacl"))
                COMMENT("pg_language")},

    {.name = "dy", .title = "List of event triggers", BY_NAME("pg_event_trigger", "evtname"),
     .columns = FIRST_COLUMN("Name", "evtname") COLUMN("Event", "evtevent") OWNER("evtowner")
                COLUMN("Enabled", WORD("evtenabled", "ADOR", "always,disabled,enabled,replica"))
                COLUMN("Function", "evtfoid::@regproc") COLUMN("Tags", OR_EMPTY("@array_to_string(evttags, ', ')"))
                VERBOSE(COMMENT("pg_event_trigger"))},

    /* ---- types ---- */

    /* Without the types that come with a relation or with another type. */
    {.name = "dT", .title = "List of data types", ON_PATH("pg_type", "typ", "type"), .order = "1, 2",
     .pattern.other_name = TYPE_NAME("x.oid"), .pattern.names = NAMES_OF_TYPES, .not_system = NOT_BUILT_IN,
     .where = "x.oid NOT IN (SELECT reltype FROM @pg_class WHERE relkind <> 'c'"
              UNLESS(HAS_ARRAY_PATTERN, " UNION ALL SELECT typarray FROM @pg_type") ")",
     .columns = NAMED(TYPE_NAME("x.oid"))
                VERBOSE(COLUMN("Internal name", "typname")
                        COLUMN("Size", "CASE WHEN typlen > 0 THEN typlen::@text WHEN typtype = 'c' THEN 'tuple' ELSE 'var' END")
                        COLUMN("Elements", OR_EMPTY(JOINED("enumlabel", "\\n", "enumsortorder",
                                                           "pg_enum WHERE enumtypid = x.oid")))
                        OWNER("typowner") PRIVILEGES("typacl"))
                COMMENT("pg_type")},

    {.name = "dD", .title = "List of domains", ON_PATH("pg_type", "typ", "type"), .order = "1, 2",
     .where = "typtype = 'd'", .not_system = NOT_BUILT_IN,
     .columns = NAMED("typname") COLUMN("Type", "@format_type(typbasetype, typtypmod)")
                COLUMN("Collation", OWN_COLLATION("x.typcollation", "x.typbasetype"))
                COLUMN("Nullable", WHEN("typnotnull", "not null")) COLUMN("Default", "typdefault")
                COLUMN("Check", UNSORTED("@pg_get_constraintdef(oid, true)", " ",
                                         "pg_constraint WHERE contypid = x.oid AND contype = 'c'"))
                VERBOSE(PRIVILEGES("typacl") COMMENT("pg_type"))},

    /* A cast is listed if either of its types matches. */
    {.name = "dC", .title = "List of casts", .order = "1, 2",
     .from = "@pg_cast x, @unnest(ARRAY[castsource, casttarget]) AS side JOIN @pg_type t ON t.oid = side",
     .pattern = {SCHEMA_NAME("typnamespace"), "typname", TYPE_NAME("t.oid"), "@pg_type_is_visible(t.oid)", NAMES_PLAIN},
     .columns = "DISTINCT " FIRST_COLUMN("Source type", TYPE_NAME("castsource"))
                COLUMN("Target type", TYPE_NAME("casttarget"))
                COLUMN("Function", "coalesce(" WORD("castmethod", "bi", "(binary coercible),(with inout)") ", "
                                   LOOKUP("pg_proc", "proname::@text", "castfunc") ")")
                COLUMN("Implicit?", WORD("castcontext", "aei", "in assignment,no,yes")) VERBOSE(COMMENT("pg_cast"))},

    {.name = "dO", .title = "List of collations", ON_PATH("pg_collation", "coll", "collation"), .order = "1, 2",
     .where = "@pg_encoding_to_char(collencoding) IN ('', @getdatabaseencoding())", .not_system = NOT_BUILT_IN,
     .columns = NAMED("collname") COLUMN("Collate", "collcollate") COLUMN("Ctype", "collctype") ICU_LOCALE("coll")
                COLUMN("Provider", PROVIDER("collprovider")) COLUMN("Deterministic?", YES_NO("collisdeterministic"))
                VERBOSE(COMMENT("pg_collation"))},

    {.name = "dc", .title = "List of conversions", ON_PATH("pg_conversion", "con", "conversion"), .order = "1, 2",
     .not_system = NOT_BUILT_IN,
     .columns = NAMED("conname") COLUMN("Source", "@pg_encoding_to_char(conforencoding)")
                COLUMN("Destination", "@pg_encoding_to_char(contoencoding)") COLUMN("Default?", YES_NO("condefault"))
                VERBOSE(COMMENT("pg_conversion"))},

    /* ---- roles, privileges and settings ---- */

    {.name = "du", .alias = "dg", .title = "List of roles", BY_NAME("pg_roles", "rolname"),
     .not_system = "rolname !~ '^pg_'", .uncounted = true,
     .columns = FIRST_COLUMN("Role name", "rolname")
                COLUMN("Attributes", "@concat_ws(E'\\n', nullif(@concat_ws(', ', " WHEN("rolsuper", "Superuser") ", "
                    WHEN("NOT rolinherit", "No inheritance") ", " WHEN("rolcreaterole", "Create role") ", "
                    WHEN("rolcreatedb", "Create DB") ", " WHEN("NOT rolcanlogin", "Cannot login") ", "
                    WHEN("rolreplication", "Replication") ", " WHEN("rolbypassrls", "Bypass RLS") "), ''),"
                    " CASE WHEN rolconnlimit = 0 THEN 'No connections' WHEN rolconnlimit = 1 THEN '1 connection'"
                    " WHEN rolconnlimit > 1 THEN rolconnlimit::@text || ' connections' END,"
                    " 'Password valid until ' || rolvaliduntil::@text)")
                COLUMN("Member of", "ARRAY(SELECT " ROLE_NAME("roleid")
                       " FROM @pg_auth_members WHERE member = x.oid ORDER BY roleid)")
                VERBOSE(SHARED_COMMENT("pg_authid"))},

    {.name = "dp", .alias = "z", .title = "Access privileges", IN_SCHEMAS("pg_class", "rel"), .order = "1, 2",
     .pattern.visible = "@pg_table_is_visible(x.oid)" UNLESS("S", " AND nspname !~ '^pg_'"),
     .where = "relkind NOT IN ('c', 'i', 'I', 't')",
     .columns = NAMED("relname") RELATION_KIND PRIVILEGES("relacl")
                COLUMN("Column privileges", UNSORTED("attname || E':\\n  ' || @array_to_string(attacl, E'\\n  ')",
                    "\\n", "pg_attribute WHERE attrelid = x.oid AND NOT attisdropped"))
                COLUMN("Policies", UNSORTED("@concat(polname, " WHEN("NOT polpermissive", " (RESTRICTIVE)") ","
                    " ' (' || nullif(polcmd::@text, '*') || ')', ':', E'\\n  (u): ' || @pg_get_expr(polqual, polrelid),"
                    " E'\\n  (c): ' || @pg_get_expr(polwithcheck, polrelid), E'\\n  to: ' || " POLICY_ROLES(", ") ")",
                    "\\n", "pg_policy WHERE polrelid = x.oid"))},

    {.name = "ddp", .title = "Default access privileges", .from = "@pg_default_acl x", .order = "1, 2, 3",
     .pattern = {.name = ROLE_NAME("defaclrole"), .other_name = SCHEMA_NAME("defaclnamespace")},
     .columns = FIRST_COLUMN("Owner", ROLE_NAME("defaclrole")) COLUMN("Schema", SCHEMA_NAME("defaclnamespace"))
                COLUMN("Type", WORD("defaclobjtype", "fnrSTL", "function,schema,table,sequence,type,large object"))
                PRIVILEGES("defaclacl")},

    {.name = "drds", .title = "List of settings", .from = "@pg_db_role_setting x", .order = "1, 2",
     .pattern.name = LOOKUP("pg_roles", "rolname", "setrole"),
     .second_pattern.name = LOOKUP("pg_database", "datname", "setdatabase"),
     .absent = "settings" IF(HAS_PATTERN, " for role \"$1\"") IF(HAS_SECOND_PATTERN, " and database \"$2\""),
     .columns = FIRST_COLUMN("Role", LOOKUP("pg_roles", "rolname", "setrole"))
                COLUMN("Database", LOOKUP("pg_database", "datname", "setdatabase"))
                COLUMN("Settings", LINES("setconfig"))},

    {.name = "dconfig", .title = "List of " UNLESS("S" HAS_PATTERN, "non-default ") "configuration parameters",
     .from = "@pg_settings x", .pattern = {.name = "@lower(name)", .names = NAMES_OF_SETTINGS}, .order = "1",
     .not_system = "boot_val IS DISTINCT FROM setting AND source <> 'default'",
     .columns = FIRST_COLUMN("Parameter", "name") COLUMN("Value", "@current_setting(name)")
                VERBOSE(COLUMN("Type", "vartype") COLUMN("Context", "context")
                        PRIVILEGES("(SELECT paracl FROM @pg_parameter_acl WHERE parname = @lower(name))"))},

    /* ---- databases and what they contain ---- */

    {.name = "l", .alias = "list", .title = "List of databases", BY_NAME("pg_database", "datname"),
     .columns = FIRST_COLUMN("Name", "datname") OWNER("datdba") COLUMN("Encoding", "@pg_encoding_to_char(encoding)")
                COLUMN("Collate", "datcollate") COLUMN("Ctype", "datctype") ICU_LOCALE("dat")
                COLUMN("Locale Provider", PROVIDER("datlocprovider")) PRIVILEGES("datacl")
                VERBOSE(COLUMN("Size", "CASE @has_database_privilege(x.oid, 'connect') WHEN false THEN 'No Access'"
                                       " ELSE @pg_size_pretty(@pg_database_size(x.oid)) END")
                        COLUMN("Tablespace", LOOKUP("pg_tablespace", "spcname", "dattablespace"))
                        SHARED_COMMENT("pg_database"))},

    {.name = "dn", .title = "List of schemas", BY_NAME("pg_namespace", "nspname"), .pattern.names = NAMES_OF_SCHEMAS,
     .not_system = "nspname !~ '^(pg_|information_schema$)'",
     .columns = FIRST_COLUMN("Name", "nspname") OWNER("nspowner") VERBOSE(PRIVILEGES("nspacl") COMMENT("pg_namespace")),
     .footer = IF(HAS_PATTERN, "SELECT '    \"' || pubname || '\"', 'Publications:' FROM @pg_publication WHERE oid IN"
                  " (SELECT pnpubid FROM @pg_publication_namespace WHERE " SCHEMA_NAME("pnnspid")
                  " = $1) ORDER BY pubname")},

    {.name = "db", .title = "List of tablespaces", BY_NAME("pg_tablespace", "spcname"),
     .columns = FIRST_COLUMN("Name", "spcname") OWNER("spcowner") COLUMN("Location", "@pg_tablespace_location(x.oid)")
                VERBOSE(PRIVILEGES("spcacl") COLUMN("Options", "spcoptions")
                        COLUMN("Size", "@pg_size_pretty(@pg_tablespace_size(x.oid))") SHARED_COMMENT("pg_tablespace"))},

    {.name = "dA", .title = "List of access methods", BY_NAME("pg_am", "amname"),
     .columns = FIRST_COLUMN("Name", "amname") COLUMN("Type", WORD("amtype", "it", "Index,Table"))
                VERBOSE(COLUMN("Handler", "amhandler") COMMENT("pg_am"))},

    {.name = "dx", .only_with = "+", BY_NAME("pg_extension", "extname"), .absent = NONE_NAMED("extension"),
     .columns = "oid, 'Objects in extension \"' || extname || '\"', ''", .details = &EXTENSION_DETAILS},

    {.name = "dx", .title = "List of installed extensions", BY_NAME("pg_extension", "extname"),
     .columns = FIRST_COLUMN("Name", "extname") COLUMN("Version", "extversion")
                COLUMN("Schema", SCHEMA_NAME("extnamespace"))
                COMMENT("pg_extension")},

    {.name = "dl", .alias = "lo_list", .title = "Large objects", .from = "@pg_largeobject_metadata x", .order = "1",
     .columns = FIRST_COLUMN("ID", "oid") OWNER("lomowner") VERBOSE(PRIVILEGES("lomacl")) COMMENT("pg_largeobject")},

    {.name = "dd", .title = "Object descriptions", .order = "1, 2, 3", .where = "remark IS NOT NULL",
     .not_system = NOT_BUILT_IN,
     .from = "(" COMMENTED_IN_TABLE("table constraint", "pg_constraint", "conname", "conrelid")
             " UNION ALL " COMMENTED_IN_TABLE("trigger", "pg_trigger", "tgname", "tgrelid")
             " UNION ALL " COMMENTED_IN_TABLE("rule", "pg_rewrite", "rulename", "ev_class")
             " UNION ALL " COMMENTED("domain constraint", "pg_constraint", "conname", "connamespace",
                                     "@pg_type_is_visible(contypid)")
             " WHERE contypid <> 0"
             " UNION ALL " COMMENTED("operator class", "pg_opclass", "opcname", "opcnamespace",
                                     "@pg_opclass_is_visible(x.oid)")
             " UNION ALL " COMMENTED("operator family", "pg_opfamily", "opfname", "opfnamespace",
                                     "@pg_opfamily_is_visible(x.oid)")
             ") AS x (kind, name, nspname, visible, remark)",
     .pattern = {.schema = "nspname", .name = "name", .visible = "visible"},
     .columns = "DISTINCT " NAMED("name") COLUMN("Object", "kind") COLUMN("Description", "remark")},

    /* ---- logical replication ---- */

    {.name = "dew", .title = "List of foreign-data wrappers", BY_NAME("pg_foreign_data_wrapper", "fdwname"),
     .columns = FIRST_COLUMN("Name", "fdwname") OWNER("fdwowner") COLUMN("Handler", "fdwhandler::@regproc")
                COLUMN("Validator", "fdwvalidator::@regproc")
                VERBOSE(PRIVILEGES("fdwacl") WRAPPER_OPTIONS("fdwoptions") COMMENT("pg_foreign_data_wrapper"))},

    {.name = "des", .title = "List of foreign servers", BY_NAME("pg_foreign_server", "srvname"),
     .columns = FIRST_COLUMN("Name", "srvname") OWNER("srvowner")
                COLUMN("Foreign-data wrapper", LOOKUP("pg_foreign_data_wrapper", "fdwname", "srvfdw"))
                VERBOSE(PRIVILEGES("srvacl") COLUMN("Type", "srvtype") COLUMN("Version", "srvversion")
                        WRAPPER_OPTIONS("srvoptions") COMMENT("pg_foreign_server"))},

    {.name = "deu", .title = "List of user mappings", .from = "@pg_user_mappings x", .pattern.name = "srvname",
     .pattern.other_name = "usename", .order = "1, 2",
     .columns = FIRST_COLUMN("Server", "srvname") COLUMN("User name", "usename") VERBOSE(WRAPPER_OPTIONS("umoptions"))},

    {.name = "det", .title = "List of foreign tables", .order = "1, 2",
     .from = "@pg_class x JOIN @pg_namespace home ON home.oid = relnamespace JOIN @pg_foreign_table ON ftrelid = x.oid",
     .pattern = {.schema = "nspname", .name = "relname", .visible = "@pg_table_is_visible(x.oid)"},
     .columns = FIRST_COLUMN("Schema", "nspname") COLUMN("Table", "relname")
                COLUMN("Server", LOOKUP("pg_foreign_server", "srvname", "ftserver"))
                VERBOSE(WRAPPER_OPTIONS("ftoptions") COMMENT("pg_class"))},

    {.name = "dRp", .only_with = "+", BY_NAME("pg_publication", "pubname"), .absent = NONE_NAMED("publication"),
     .columns = "oid, 'Publication ' || pubname, ''", .details = &PUBLICATION_DETAILS},

    {.name = "dRp", .title = "List of publications", BY_NAME("pg_publication", "pubname"),
     .columns = FIRST_COLUMN("Name", "pubname") OWNER("pubowner") PUBLISHED_ACTIONS},

    {.name = "dRs", .title = "List of subscriptions", BY_NAME("pg_subscription", "subname"),
     .where = LOOKUP("pg_database", "datname", "subdbid") " = @current_database()",
     .columns = FIRST_COLUMN("Name", "subname") OWNER("subowner") COLUMN("Enabled", "subenabled")
                COLUMN("Publication", "subpublications")
                VERBOSE(COLUMN("Binary", "subbinary") COLUMN("Streaming", "substream")
                        COLUMN("Two-phase commit", "subtwophasestate") COLUMN("Disable on error", "subdisableonerr")
                        COLUMN("Synchronous commit", "subsynccommit") COLUMN("Conninfo", "subconninfo")
                        COLUMN("Skip LSN", "subskiplsn"))},

    /* ---- text search ---- */

    {.name = "dF", .only_with = "+", ON_PATH("pg_ts_config", "cfg", "ts_config"), .order = "nspname, cfgname",
     .absent = NONE_NAMED("text search configuration"), .details = &SEARCH_CONFIGURATION_DETAILS,
     .columns = "x.oid, @format(E'Text search configuration \"%s.%s\"\\nParser: \"%s\"', nspname, cfgname, "
                LOOKUP("pg_ts_parser", SCHEMA_NAME("prsnamespace") " || '.' || prsname", "cfgparser") "), ''"},

    {.name = "dF", .title = "List of text search configurations", ON_PATH("pg_ts_config", "cfg", "ts_config"),
     .order = "1, 2",
     .columns = NAMED("cfgname") COMMENT("pg_ts_config")},

    {.name = "dFd", .title = "List of text search dictionaries", ON_PATH("pg_ts_dict", "dict", "ts_dict"),
     .order = "1, 2",
     .columns = NAMED("dictname")
                VERBOSE(COLUMN("Template", LOOKUP("pg_ts_template",
                                                  SCHEMA_NAME("tmplnamespace") " || '.' || tmplname", "dicttemplate"))
                        COLUMN("Init options", "dictinitoption"))
                COMMENT("pg_ts_dict")},

    {.name = "dFt", .title = "List of text search templates", ON_PATH("pg_ts_template", "tmpl", "ts_template"),
     .order = "1, 2",
     .columns = NAMED("tmplname") VERBOSE(COLUMN("Init", "tmplinit") COLUMN("Lexize", "tmpllexize"))
                COMMENT("pg_ts_template")},

    {.name = NULL},
};
/* clang-format on */
