/*
 * cli/migrate/rules.c: what the source must be like, as a table of queries (see migrate.h).
 */
#include "cli/migrate/migrate.h"
#include "client/money.h"
#include "types/text/glibc_order.h"

enum { AT_FIRST = AT_CHECK | AT_START, ONLY_ONLINE = 256, ACCEPTABLE = 512, WITH_LOCALES = 1024 };

/* Its query gives an object and its problem in each row. */
typedef struct Rule {
    Severity severity;
    unsigned flags; /* its occasions, and the three above */
    const char *query, *advice;
} Rule;

#define USER_RELATIONS                                                                                                 \
    " FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE nspname !~ '^pg_'"                             \
    " AND nspname <> 'information_schema' AND c.oid NOT IN (SELECT objid FROM pg_depend"                               \
    " WHERE classid = 'pg_class'::regclass AND deptype = 'e')"
#define IS_LIBC "coalesce(to_jsonb(pg_database) ->> 'datlocprovider', 'c') = 'c'"
/* PostgreSQL reads the changes of the way back under the settings of the role of --from. */
#define MONEY_SAMPLES                                                                                                  \
    CLIENT_WITH_MONEY("SELECT (length(set_config(name, reset_val, true)) * 0 - 1234.56)::money::text AS sample"        \
                      " FROM pg_settings WHERE name = 'lc_monetary'")

/* See endpoint_define. */
#define DDL_TRIGGERS " FROM pg_event_trigger WHERE evtenabled <> 'D' AND evtevent NOT IN ('login', 'table_rewrite')"
#define STILL_FIRES                                                                                                    \
    "CASE current_setting('is_superuser') WHEN 'off' THEN evtenabled <> 'R'"                                           \
    " ELSE evtenabled <> 'O' AND current_setting('event_triggers', true) IS NULL END"

static const Rule rules[] = {
    {SEVERITY_ERROR, AT_FIRST | ONLY_ONLINE,
     "SELECT 'SETTING wal_level', 'it is ' || setting FROM pg_settings WHERE name = 'wal_level' AND setting <>"
     " 'logical'",
     "Set it to logical and restart the source, or move with --offline."},
    {SEVERITY_ERROR, AT_FIRST | ONLY_ONLINE, "SELECT 'SERVER', 'it is a standby' WHERE pg_is_in_recovery()",
     "Name the primary, or move with --offline."},
    {SEVERITY_ERROR, AT_FIRST | ONLY_ONLINE,
     "SELECT 'SETTING max_replication_slots', 'fewer than 2 slots are free'"
     " WHERE current_setting('max_replication_slots')::int - (SELECT count(*) FROM pg_replication_slots) < 2"
     " UNION ALL SELECT 'SETTING max_wal_senders', 'fewer than 2 senders are free'"
     " WHERE current_setting('max_wal_senders')::int - (SELECT count(*) FROM pg_stat_replication) < 2",
     "Raise it, and restart the source."},
    {SEVERITY_ERROR, AT_FIRST | ONLY_ONLINE,
     "SELECT 'PUBLICATION ' || pubname, 'another migration of this database has been started' FROM pg_publication"
     " WHERE pubname ~ '^rustdb_migrate_'",
     "Finish or abort that one first."},
    {SEVERITY_ERROR, AT_FIRST | ONLY_ONLINE,
     "SELECT 'ROLE ' || rolname, 'it lacks REPLICATION' FROM pg_roles WHERE rolname = current_user"
     " AND NOT rolsuper AND NOT rolreplication AND NOT EXISTS (SELECT FROM pg_roles r WHERE r.rolname ="
     " 'rds_replication' AND pg_has_role(r.oid, 'MEMBER')) UNION ALL SELECT 'ROLE ' || current_user, 'it lacks CREATE"
     " on the database' WHERE NOT has_database_privilege(current_database(), 'CREATE')",
     "Grant it, or connect as a superuser."},
    {SEVERITY_ERROR, AT_FIRST | ONLY_ONLINE,
     "SELECT 'TABLE ' || c.oid::regclass, 'only its owner can publish it'" USER_RELATIONS
     " AND relkind = 'r' AND relpersistence = 'p' AND NOT pg_has_role(relowner, 'USAGE')",
     "Make the role a member of the owner, or connect as a superuser."},
    {SEVERITY_ERROR, AT_FIRST,
     "SELECT CASE relkind WHEN 'S' THEN 'SEQUENCE ' ELSE 'TABLE ' END || c.oid::regclass, 'the role may not read all of"
     " it'" USER_RELATIONS " AND relkind IN ('r', 'p', 'S') AND (NOT has_table_privilege(c.oid, 'SELECT')"
     " OR NOT has_schema_privilege(n.oid, 'USAGE') OR row_security_active(c.oid))",
     "Grant pg_read_all_data and BYPASSRLS, or connect as a superuser."},
    {SEVERITY_ERROR, AT_FIRST,
     "SELECT 'LARGE OBJECT ' || min(oid), format('the role may not read it, nor %s others', count(*) - 1)"
     " FROM pg_largeobject_metadata WHERE NOT pg_has_role(lomowner, 'USAGE') AND NOT EXISTS (SELECT FROM"
     " aclexplode(lomacl) WHERE privilege_type = 'SELECT' AND CASE grantee WHEN 0 THEN true ELSE pg_has_role(grantee,"
     " 'USAGE') END) HAVING count(*) > 0",
     "Make the role a member of their owners, or connect as a superuser."},
    {SEVERITY_WARNING, AT_FIRST | AT_COMPARISON,
     "SELECT 'ROLE ' || current_user, 'it may not read passwords, so the roles get none'"
     " WHERE NOT has_table_privilege('pg_authid', 'SELECT')",
     "Set them in the target, or connect as a superuser."},
    {SEVERITY_WARNING, AT_FIRST,
     "SELECT 'DATABASE', 'its encoding is ' || pg_encoding_to_char(encoding) || ', and becomes UTF8'" THIS_DATABASE
     " AND pg_encoding_to_char(encoding) NOT IN ('UTF8', 'SQL_ASCII', 'LATIN1', 'LATIN9', 'WIN1252')",
     "Clients keep it as their client_encoding. Lengths in bytes change. Text that cannot be converted stops the "
     "copy."},
    {SEVERITY_WARNING, AT_FIRST | WITH_LOCALES,
     "SELECT object, 'RustDB may sort ' || locale || ' otherwise than the libc of the source' FROM"
     " (SELECT 'DATABASE', datcollate" THIS_DATABASE " AND " IS_LIBC " UNION SELECT 'COLLATION ' || collname,"
     " collcollate FROM pg_collation WHERE collprovider = 'c' AND oid IN (SELECT attcollation FROM pg_attribute))"
     " s (object, locale) WHERE locale !~ (TABLE same_order)",
     "Check queries and partition bounds that depend on the order of spaces and punctuation."},
    {SEVERITY_WARNING, AT_FIRST | AT_COMPARISON,
     "SELECT 'SUBSCRIPTION ' || subname, 'it is not copied' FROM pg_subscription WHERE subname !~ '^rustdb_migrate_'"
     " AND subdbid = (SELECT oid" THIS_DATABASE ") UNION ALL SELECT 'SLOT ' || slot_name, 'it is not copied'"
     " FROM pg_replication_slots WHERE database = current_database() AND slot_name !~ '^rustdb_'",
     "Create it in the target after finish."},
    {SEVERITY_ERROR, AT_FIRST | AT_STATUS | AT_PAUSE | ONLY_ONLINE,
     "SELECT 'SETTING synchronous_standby_names', 'it matches the target, which then confirms no changes'"
     " WHERE current_setting('synchronous_standby_names') ~* '[*]|rustdb.migrate'",
     "List the real standbys by name and reload the source's configuration, or move with --offline."},
    {SEVERITY_ERROR, AT_FIRST | AT_COMPARISON,
     "SELECT format('COLUMN %s.%I', relation::regclass, name), format('its money has %s decimals under lc_monetary %s,"
     " and 2 in"
     " RustDB, so its amounts would change', decimals, locale) FROM (" CLIENT_OTHER_MONEY ") m",
     "Change its type to numeric."},
    {SEVERITY_ERROR, AT_WAY_BACK | ACCEPTABLE,
     "SELECT 'WAY BACK under ' || name, format('PostgreSQL would misread the values that go back, because it is %s',"
     " reset_val) FROM pg_settings WHERE (name, reset_val) = ('array_nulls', 'off') OR name = 'lc_monetary' AND EXISTS"
     " (SELECT FROM (" MONEY_SAMPLES ") m WHERE sample <> '-$1,234.56')",
     "Give the role of --from lc_monetary = 'C' and array_nulls = on in this database, on both sides."},
    {SEVERITY_ERROR, AT_FIRST | ACCEPTABLE,
     "SELECT 'PARTITION KEY of ' || partrelid::regclass, 'the hash of an enum depends on OIDs, so its rows belong to"
     " other partitions in the target' FROM pg_partitioned_table WHERE partstrat = 'h' AND EXISTS (SELECT FROM"
     " pg_opclass WHERE oid = ANY (partclass::oid[]) AND opcintype = 'anyenum'::regtype)",
     "Partition the table by list."},
    {SEVERITY_ERROR, AT_CHECK | ACCEPTABLE | WITH_LOCALES,
     "SELECT 'PARTITION KEY of ' || partrelid::regclass, 'its ranges follow the order of libc, so a row may belong to"
     " another partition in the target' FROM pg_partitioned_table WHERE partstrat = 'r' AND EXISTS (SELECT FROM"
     " pg_collation WHERE oid = ANY (partcollation::oid[]) AND CASE collprovider WHEN 'c' THEN collcollate WHEN 'd'"
     " THEN"
     " (SELECT datcollate" THIS_DATABASE " AND " IS_LIBC ") END !~ (TABLE same_order))",
     "start fails on such a row. Give --accept if the keys differ only in letters and digits."},
    {SEVERITY_WARNING, AT_FIRST | ONLY_ONLINE,
     "SELECT 'EVENT TRIGGER ' || evtname, 'it fires for the DDL of the migration'" DDL_TRIGGERS " AND " STILL_FIRES,
     "A step fails if it refuses that DDL. Disable it for the move if it does, or if it writes rows."},
    {SEVERITY_NOTE, AT_FIRST | ONLY_ONLINE,
     "SELECT 'EVENT TRIGGER ' || evtname, 'it does not fire for the DDL of the migration'" DDL_TRIGGERS
     " AND NOT " STILL_FIRES,
     NULL},
    {SEVERITY_WARNING, AT_FIRST | AT_COMPARISON,
     "SELECT 'SETTING ' || name, 'the jobs of pg_cron are in the database ' || setting || ', and are not copied' FROM"
     " pg_settings WHERE name = 'cron.database_name' AND setting <> current_database()",
     "After finish, schedule those for this database in the target, and remove them from the source."},
    {SEVERITY_WARNING, AT_FIRST | AT_COMPARISON,
     "SELECT 'SETTING ' || name, 'it is ' || setting || ', and is not copied' FROM pg_settings"
     " WHERE name = 'cron.timezone' AND setting NOT IN ('GMT', 'UTC')",
     "Set it for the target's server."},
};

static Status check_tables(Migration *m)
{
    Tables tables;
    TRY(tables_list(&m->source, "", &tables));
    for (const SourceTable *t = tables.v; t < tables.v + tables.n; t++) {
        const char *object = sql_format(&m->arena, "TABLE %s", t->label);
        if (!t->can_be_followed) {
            report_finding(m->report, SEVERITY_NOTE, object,
                           "it is not followed: it is unlogged, belongs to an extension, or has a generated column in "
                           "its replica identity, or a virtual one and no key",
                           "finish copies it, which takes its time.");
        } else if (t->lacks_identity) {
            report_finding(m->report, SEVERITY_NOTE, object,
                           "it has no key, so it has REPLICA IDENTITY FULL during the move",
                           "If its rows are often updated or deleted, give it a primary key first.");
        }
    }
    return ST_OK;
}

/* Defines same_order, a pattern of the locales that sort alike on both sides. glibc has had its order since 2.28. */
static const char *with_locales(Migration *m)
{
    const char *names = "";
    for (size_t i = 0; glibc_order_locale(i) != NULL; i++) {
        names = sql_format(&m->arena, "%s|%s", names, glibc_order_locale(i));
    }
    return sql_format(&m->arena,
                      "WITH same_order AS (SELECT '^(C|POSIX' || CASE WHEN bool_or(v ~ '^2[.](2[89]|[3-9][0-9])$')"
                      " THEN %L ELSE '' END || ')([.]|$)' FROM (SELECT collversion FROM pg_collation UNION"
                      " SELECT to_jsonb(pg_database) ->> 'datcollversion'" THIS_DATABASE ") s (v)) ",
                      names);
}

Status rules_apply(Migration *m, Occasion occasion)
{
    for (const Rule *rule = rules; rule < rules + ARRAY_LEN(rules); rule++) {
        const bool applies = (rule->flags & occasion) != 0 && !(m->is_offline && (rule->flags & ONLY_ONLINE) != 0);
        ClientRows rows = {0};
        if (applies) {
            TRY(ASK(&m->source, &rows, "%s%s", (rule->flags & WITH_LOCALES) != 0 ? with_locales(m) : "", rule->query));
        }
        for (size_t i = 0; i < rows.n; i++) {
            const char *object = rows_text(&rows, i, 0);
            const bool accepts = (rule->flags & ACCEPTABLE) != 0 && is_accepted(m, object);
            report_finding(m->report, accepts ? SEVERITY_WARNING : rule->severity, object, rows_text(&rows, i, 1),
                           rule->advice);
        }
    }
    return !m->is_offline && occasion <= AT_START ? check_tables(m) : ST_OK;
}

Status rules_require(Migration *m, Occasion occasion)
{
    const unsigned errors_before = report_error_count(m->report);
    TRY(rules_apply(m, occasion));
    return report_error_count(m->report) == errors_before
               ? ST_OK
               : err_set(&m->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "the source is not ready");
}
