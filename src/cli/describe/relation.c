/*
 * cli/describe/relation.c: \d NAME: the title, the columns and the footers of each kind of relation.
 *
 * A relation's flags are its relkind and the digits below, which save the queries that would find nothing.
 */
#include "cli/describe/describe_int.h"
#include "cli/describe/template.h"

#define IS_PARTITION "1"
#define HAS_INDEXES "2"
#define HAS_CHECKS "3"
#define HAS_RULES "4"
#define TABLES "rpfmt"
#define INDEXES "iI"

/* clang-format off */
const char RELATION_SUMMARY[] =
    "x.oid, @format('%s \"%s.%s\"', CASE relpersistence WHEN 'u' THEN "
    WORD("relkind", "rpiISt", "Unlogged table,Unlogged partitioned table,Unlogged index,Unlogged partitioned index,"
                              "Unlogged sequence,TOAST table") " ELSE "
    WORD("relkind", "rpiIStvmcf", "Table,Partitioned table,Index,Partitioned index,Sequence,TOAST table,View,"
                                  "Materialized view,Composite type,Foreign table") " END, nspname, relname),"
    " @concat(relkind, " WHEN("relispartition", IS_PARTITION) ", " WHEN("relhasindex", HAS_INDEXES) ", "
    WHEN("relchecks > 0", HAS_CHECKS) ", " WHEN("relhasrules", HAS_RULES) ")";

#define SEQUENCE_PARAMETERS \
    "SELECT " FIRST_COLUMN("Type", TYPE_NAME("seqtypid")) COLUMN("Start", "seqstart") COLUMN("Minimum", "seqmin") \
    COLUMN("Maximum", "seqmax") COLUMN("Increment", "seqincrement") COLUMN("Cycles?", YES_NO("seqcycle")) \
    COLUMN("Cache", "seqcache") " FROM @pg_sequence WHERE seqrelid = $1"

#define DEFAULT_VALUE \
    "coalesce('generated ' || " WORD("attidentity", "ad", "always,by default") " || ' as identity'," \
    " (SELECT @format(CASE attgenerated WHEN 's' THEN 'generated always as (%s) stored'" \
    " WHEN 'v' THEN 'generated always as (%s)' ELSE '%s' END," \
    " @pg_get_expr(adbin, adrelid, true)) FROM @pg_attrdef WHERE adrelid = $1 AND adnum = attnum), '')"

#define ATTRIBUTES \
    "SELECT " FIRST_COLUMN("Column", "attname") COLUMN("Type", "@format_type(atttypid, atttypmod)") \
    IF("rpfmvc", COLUMN("Collation", OR_EMPTY(OWN_COLLATION("attcollation", "atttypid"))) \
                 COLUMN("Nullable", OR_EMPTY(WHEN("attnotnull", "not null"))) COLUMN("Default", DEFAULT_VALUE)) \
    IF(INDEXES, COLUMN("Key?", YES_NO("attnum <= (SELECT indnkeyatts FROM @pg_index WHERE indexrelid = $1)")) \
                COLUMN("Definition", "@pg_get_indexdef(attrelid, attnum, true)")) \
    IF("f", COLUMN("FDW options", OR_EMPTY(FDW_OPTIONS("attfdwoptions")))) \
    VERBOSE(COLUMN("Storage", WORD("attstorage", "empx", "external,main,plain,extended")) \
            IF("rpm", COLUMN("Compression", OR_EMPTY(WORD("attcompression", "lp", "lz4,pglz")))) \
            IF("rpfm" INDEXES, COLUMN("Stats target", OR_EMPTY("nullif(attstattarget, -1)::@text"))) \
            IF("rpfmvc", COLUMN("Description", OR_EMPTY("@col_description(attrelid, attnum)")))) \
    " FROM @pg_attribute WHERE attrelid = $1 AND attnum > 0 AND NOT attisdropped ORDER BY attnum"

#define OF_RELATION " FROM @pg_class x WHERE oid = $1"
#define AFTER(marker, text) "@substring(" text ", '" marker "(.*)')"
#define CONSTRAINT_TEXT "@format('\"%s\" %s', conname, @pg_get_constraintdef(oid, true))"
#define CONSTRAINT_TABLE "@format('TABLE \"%s\" CONSTRAINT ', " RELATION_NAME("conrelid") ")"
#define IS_SELF_OR_ANCESTOR \
    IF(IS_PARTITION, " IN (SELECT relid::@oid FROM @pg_partition_ancestors($1))") UNLESS(IS_PARTITION, " = $1")
#define INDEX_ROWS " FROM @pg_index JOIN @pg_class x ON x.oid = indexrelid" \
    " LEFT JOIN @pg_constraint k ON (conrelid, conindid) = (indrelid, indexrelid) AND contype <> 'f'"
#define TABLESPACE "'\"' || " LOOKUP("pg_tablespace", "spcname", "reltablespace") " || '\"'"
#define RULE_TEXT "@rtrim(" AFTER("RULE ", "@pg_get_ruledef(oid, true)") ", ';')"
#define RULE_ROWS " FROM @pg_rewrite WHERE ev_class = $1 AND rulename <> '_RETURN'"
#define TRIGGER_STATE "(CASE WHEN tgisinternal THEN 'I' ELSE tgenabled::@text END)"
#define BOUND "@pg_get_expr(relpartbound, x.oid)"
#define CHILDREN(indent) \
    JOINED("@concat(" RELATION_NAME("inhrelid") ", ' ' || " BOUND ", " WHEN("relkind IN ('p', 'I')", ", PARTITIONED") \
           ", " \
           WHEN("inhdetachpending", " (DETACH PENDING)") ")", ",\\n" indent, \
           BOUND " = 'DEFAULT', " RELATION_NAME("inhrelid"), \
           "pg_inherits JOIN @pg_class x ON x.oid = inhrelid WHERE inhparent = $1")
#define CHILD_COUNT(what) "(SELECT 'Number of " what ": ' || nullif(@count(*), 0)::@text" \
    " || E' (Use \\\\d+ to list them.)' FROM @pg_inherits WHERE inhparent = $1)"

/* In the order in which they are printed. A line that is NULL is left out. */
static const char *const FOOTERS[] = {
    IF("S", "SELECT " WORD("deptype", "ai", "Owned by: ,Sequence for identity column: ") " || identity"
            " FROM @pg_depend, @pg_identify_object(refclassid, refobjid, refobjsubid)"
            " WHERE classid = refclassid AND objid = $1 AND refobjsubid > 0"),

    IF(IS_PARTITION, "SELECT @format('Partition of: %s %s%s', " RELATION_NAME("inhparent") ", (SELECT " BOUND
       OF_RELATION "), "
                     WHEN("inhdetachpending", " DETACH PENDING") ") FROM @pg_inherits WHERE inhrelid = $1"),

    IF(IS_PARTITION, VERBOSE("SELECT coalesce('Partition constraint: ' || @pg_get_partition_constraintdef($1),"
                             " 'No partition constraint')")),

    IF("p", "SELECT 'Partition key: ' || @pg_get_partkeydef($1)"),

    IF("t", "SELECT 'Owning table: \"' || " QUALIFIED_NAME " || '\"' FROM @pg_class WHERE reltoastrelid = $1"),

    IF(INDEXES,
       "SELECT @concat_ws(', ', CASE WHEN indisprimary THEN 'primary key'"
       " WHEN indisunique THEN @concat('unique', " WHEN("indnullsnotdistinct", " nulls not distinct") ") END, "
       LOOKUP("pg_am", "amname", "relam") ", 'for table \"' || " LOOKUP("pg_class", QUALIFIED_NAME, "indrelid")
       " || '\"',"
       " 'predicate (' || @pg_get_expr(indpred, indrelid, true) || ')', " WHEN("indisclustered", "clustered") ", "
       WHEN("NOT indisvalid", "invalid") ", " WHEN("condeferrable", "deferrable") ", "
       WHEN("condeferred", "initially deferred") ", " WHEN("indisreplident", "replica identity") ")"
       INDEX_ROWS " WHERE indexrelid = $1"),

    IF(HAS_INDEXES,
       "SELECT @concat('    \"', relname, '\" ', CASE WHEN indisexclusion THEN @pg_get_constraintdef(k.oid, true)"
       " ELSE @concat(coalesce(" WORD("contype", "pu", "PRIMARY KEY,UNIQUE CONSTRAINT") ", "
       WHEN("indisprimary", "PRIMARY KEY") ", " WHEN("indisunique", "UNIQUE") ") || ', ', "
       AFTER(" USING ", "@pg_get_indexdef(indexrelid, 0, true)") ", " WHEN("condeferrable", " DEFERRABLE") ", "
       WHEN("condeferred", " INITIALLY DEFERRED") ") END, " WHEN("indisclustered", " CLUSTER") ", "
       WHEN("NOT indisvalid", " INVALID") ", " WHEN("indisreplident", " REPLICA IDENTITY") ","
       " ', tablespace ' || " TABLESPACE "), 'Indexes:'" INDEX_ROWS
       " WHERE indrelid = $1 ORDER BY NOT indisprimary, relname"),

    IF(HAS_CHECKS, "SELECT '    ' || " CONSTRAINT_TEXT ", 'Check constraints:'"
                   " FROM @pg_constraint WHERE conrelid = $1 AND contype = 'c' ORDER BY conname"),

    IF("rp", "SELECT @concat('    ', CASE WHEN conrelid <> $1 THEN " CONSTRAINT_TABLE " END, " CONSTRAINT_TEXT "),"
             " 'Foreign-key constraints:' FROM @pg_constraint"
             " WHERE conrelid" IS_SELF_OR_ANCESTOR
             " AND contype = 'f' AND conparentid = 0 ORDER BY conrelid <> $1, conname"),

    IF("rp", "SELECT '    ' || " CONSTRAINT_TABLE " || " CONSTRAINT_TEXT ", 'Referenced by:' FROM @pg_constraint"
             " WHERE confrelid" IS_SELF_OR_ANCESTOR " AND conparentid = 0 ORDER BY conname, oid"),

    IF("rp",
       "SELECT '    POLICY \"' || polname || @concat('\"', " WHEN("NOT polpermissive", " AS RESTRICTIVE") ","
       " ' FOR ' || " WORD("polcmd", "adrw", "INSERT,DELETE,SELECT,UPDATE") ", E'\\n      TO ' || " POLICY_ROLES(",")
       ","
       " E'\\n      USING (' || @pg_get_expr(polqual, polrelid) || ')',"
       " E'\\n      WITH CHECK (' || @pg_get_expr(polwithcheck, polrelid) || ')'),"
       " @concat('Policies', CASE WHEN NOT relrowsecurity THEN ' (row security disabled)'"
       " WHEN relforcerowsecurity THEN ' (forced row security enabled)'"
       " WHEN polname IS NULL THEN ' (row security enabled)' END, ':', " WHEN("polname IS NULL", " (none)") ")"
       " FROM @pg_class x LEFT JOIN @pg_policy ON polrelid = $1"
       " WHERE x.oid = $1 AND (relrowsecurity OR polname IS NOT NULL) ORDER BY polname"),

    IF(TABLES,
       "SELECT @format('    \"%s.%s\"%s ON %s FROM %s%s', stxnamespace::@regnamespace::@text, stxname,"
       " ' (' || nullif(nullif(@concat_ws(', ', " WHEN("'d' = ANY (stxkind)", "ndistinct") ", "
       WHEN("'f' = ANY (stxkind)", "dependencies") ", " WHEN("'m' = ANY (stxkind)", "mcv") "), ''),"
       " 'ndistinct, dependencies, mcv') || ')', @pg_get_statisticsobjdef_columns(oid), " RELATION_NAME("stxrelid") ","
       " '; STATISTICS ' || nullif(stxstattarget, -1)::@text), 'Statistics objects:'"
       " FROM @pg_statistic_ext WHERE stxrelid = $1 ORDER BY stxnamespace::@regnamespace::@text, stxname"),

    IF("rpf", IF(HAS_RULES,
       "SELECT '    ' || " RULE_TEXT ", "
       WORD("ev_enabled", "ODAR", "Rules:,Disabled rules:,Rules firing always:,Rules firing on replica only:")
       RULE_ROWS " ORDER BY @strpos('ODAR', ev_enabled::@text), rulename")),

    IF("rp",
       "SELECT DISTINCT @format('    \"%s\"%s', pubname, part), 'Publications:', pubname, part = ''"
       " FROM @pg_publication p JOIN ("
       "SELECT prpubid, " PUBLISHED_PART " FROM @pg_publication_rel WHERE prrelid = $1"
       " UNION ALL SELECT oid, '' FROM @pg_publication"
       " WHERE @pg_relation_is_publishable($1) AND (puballtables OR oid IN"
       " (SELECT pnpubid FROM @pg_publication_namespace WHERE pnnspid = (SELECT relnamespace" OF_RELATION ")))"
       ") AS member (oid, part) USING (oid) ORDER BY 3, 4"),

    IF("vm", VERBOSE("SELECT @pg_get_viewdef($1::@oid, true), 'View definition:'")),

    IF("v", VERBOSE("SELECT ' ' || " RULE_TEXT ", 'Rules:'" RULE_ROWS " ORDER BY rulename")),

    IF("rpfv",
       "SELECT @concat('    ', " AFTER(" TRIGGER ", "@pg_get_triggerdef(oid, true)")
       IF(IS_PARTITION, ", (SELECT ', ON TABLE ' || @min(" RELATION_NAME("tgrelid")
          ") FROM @pg_trigger WHERE x.tgparentid <> 0"
                        " AND tgparentid = 0 AND tgname = x.tgname AND tgtype = x.tgtype AND tgrelid"
                        IS_SELF_OR_ANCESTOR ")") "), "
       WORD(TRIGGER_STATE, "ODIAR", "Triggers:,Disabled user triggers:,Disabled internal triggers:,"
                                    "Triggers firing always:,Triggers firing on replica only:")
       " FROM @pg_trigger x WHERE tgrelid = $1 AND (tgenabled = 'D' OR NOT tgisinternal)"
       " ORDER BY @strpos('ODIAR', " TRIGGER_STATE "), tgname"),

    IF("f", "SELECT @concat('Server: ', " LOOKUP("pg_foreign_server", "srvname", "ftserver") ","
            " E'\\nFDW options: ' || " FDW_OPTIONS("ftoptions") ") FROM @pg_foreign_table WHERE ftrelid = $1"),

    IF("rf", UNLESS(IS_PARTITION, "SELECT 'Inherits: ' || "
       JOINED(RELATION_NAME("inhparent"), ",\\n          ", "inhseqno", "pg_inherits WHERE inhrelid = $1"))),

    IF("pI", "SELECT coalesce(" VERBOSE("'Partitions: ' || " CHILDREN("            "))
       UNLESS("+", CHILD_COUNT("partitions"))
             ", 'Number of partitions: 0')"),

    IF("rf", "SELECT " VERBOSE("'Child tables: ' || " CHILDREN("              "))
       UNLESS("+", CHILD_COUNT("child tables"))),

    UNLESS("Sc",
       "SELECT @unnest(ARRAY['Typed table of type: ' || " TYPE_NAME("nullif(reloftype, 0)")
       VERBOSE(IF("rm", ", CASE WHEN " SCHEMA_NAME("relnamespace") " <> 'pg_catalog'"
                        " THEN 'Replica Identity: ' || " WORD("relreplident", "fn", "FULL,NOTHING") " END"))
       ", 'Tablespace: ' || " TABLESPACE
       VERBOSE(IF(TABLES "I", ", 'Access method: ' || " LOOKUP("pg_am", "amname", "relam"))
               ", 'Options: ' || nullif(@concat_ws(', ', @array_to_string(reloptions, ', '), 'toast.' || "
               LOOKUP("pg_class", "@array_to_string(reloptions, ', toast.')", "x.reltoastrelid") "), '')")
       "])" OF_RELATION),

    NULL,
};

const Details RELATION_DETAILS = {
    .query = IF("S", SEQUENCE_PARAMETERS) UNLESS("S", ATTRIBUTES),
    .footers = FOOTERS,
    .never_expanded = TABLES INDEXES "vc",
};
/* clang-format on */
