/*
 * cli/migrate/differences.c: the manual's differences from PostgreSQL and known issues that a schema can show.
 *
 * The queries run in the temporary server of `check`, so they serve a dump and every version of PostgreSQL alike.
 */
#include "cli/migrate/migrate.h"

enum { OBJECTS_NAMED_MAX = 20 }; /* for each difference */

/* `relation` and `attribute` are the user's. `code` has the texts of routines, views, rules, policies and defaults. */
static const char VIEWS[] =
    "CREATE TEMP VIEW relation AS SELECT format('%s %s.%s', CASE relkind WHEN 'v' THEN 'VIEW' WHEN 'm' THEN"
    " 'MATERIALIZED VIEW' WHEN 'S' THEN 'SEQUENCE' WHEN 'i' THEN 'INDEX' WHEN 'I' THEN 'INDEX' ELSE 'TABLE' END,"
    " nspname, relname) AS object, c.* FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace"
    " WHERE c.oid >= 16384 AND nspname !~ '^(pg_|rustdb_migrate$)'"
    " AND c.oid NOT IN (SELECT objid FROM pg_depend WHERE deptype = 'e');"
    " CREATE TEMP VIEW attribute AS SELECT format('COLUMN %s.%s', r.oid::regclass, attname) AS object, atttypid,"
    " attstorage, attcompression, attoptions FROM pg_temp.relation r JOIN pg_attribute ON attrelid = r.oid"
    " WHERE relkind IN ('r', 'p') AND NOT relispartition AND attnum > 0 AND NOT attisdropped;"
    " CREATE TEMP TABLE code AS SELECT CASE prokind WHEN 'p' THEN 'PROCEDURE ' ELSE 'FUNCTION ' END ||"
    " oid::regprocedure AS object, pg_get_functiondef(oid) AS text FROM pg_proc WHERE oid >= 16384"
    " AND prokind IN ('f', 'p') AND oid NOT IN (SELECT objid FROM pg_depend WHERE deptype = 'e')"
    " UNION ALL SELECT object, text FROM pg_temp.relation r JOIN (SELECT ev_class, pg_get_ruledef(oid) FROM pg_rewrite"
    " WHERE ev_class >= 16384 UNION ALL SELECT polrelid, concat(pg_get_expr(polqual, polrelid), ' ',"
    " pg_get_expr(polwithcheck, polrelid)) FROM pg_policy UNION ALL SELECT adrelid, pg_get_expr(adbin, adrelid)"
    " FROM pg_attrdef) t (relid, text) ON relid = r.oid";

#define RELATIONS(condition) "SELECT object FROM pg_temp.relation r WHERE " condition
#define COLUMNS(condition) "SELECT object FROM pg_temp.attribute JOIN pg_type t ON t.oid = atttypid WHERE " condition
#define CODE_WITH(words) "SELECT object FROM pg_temp.code WHERE text ~* '\\m(" words ")\\M'"

static const struct Difference {
    const char *query, *problem;
} differences[] = {
    {RELATIONS("relkind = 'r' AND relpersistence = 'u'"),
     "it is unlogged, but RustDB writes WAL for it and keeps its rows after a crash"},
    {RELATIONS("reloptions::text ~ '\\m(fillfactor|parallel_workers|(auto)?vacuum_(?!enabled|analyze)\\w+)='"),
     "its storage parameters for vacuum, free space or workers have no effect"},
    {RELATIONS("oid IN (SELECT seqrelid FROM pg_sequence WHERE seqcache > 1)"),
     "its CACHE has no effect: all sessions draw in one order"},
    {RELATIONS("oid IN (SELECT indexrelid FROM pg_index WHERE indnatts > indnkeyatts) AND relam NOT IN"
               " (SELECT oid FROM pg_am WHERE amname = 'btree')"),
     "it does not store its INCLUDE columns, and serves no index-only scan"},
    {RELATIONS("reloptions::text ~ 'check_option='"),
     "its CHECK OPTION is tested before unique indexes, so a row that breaks both gets 44000 and not 23505"},
    {RELATIONS(
         "oid IN (SELECT a.conrelid FROM pg_constraint a JOIN pg_constraint b ON b.conrelid = a.confrelid"
         " AND b.confrelid = a.conrelid WHERE a.confupdtype IN ('c', 'n', 'd') AND b.confupdtype IN ('c', 'n', 'd'))"),
     "an ON UPDATE action returns to it, so an update of several keys may fail or succeed unlike in PostgreSQL"},
    {RELATIONS("oid IN (SELECT conrelid FROM pg_constraint WHERE contype = 'f' AND condeferrable AND NOT convalidated"
               " AND pg_get_constraintdef(oid) LIKE '% NOT VALID')"),
     "its deferrable NOT VALID foreign key can fail for a row that was inserted and deleted again"},
    {RELATIONS(
         "relkind = 'p' AND oid IN (SELECT tgrelid FROM pg_trigger WHERE coalesce(tgoldtable, tgnewtable) <> '')"),
     "in its transition tables, a row that MERGE moves to another partition counts as updated"},
    {RELATIONS("relkind = 'p' AND oid IN (SELECT stxrelid FROM pg_statistic_ext)"),
     "it is partitioned, so ANALYZE gathers nothing for its statistics objects"},
    {RELATIONS(
         "relkind = 'm' AND relowner IN (SELECT oid FROM pg_roles WHERE rolsuper OR rolbypassrls OR rolcreaterole)"
         " AND oid IN (SELECT ev_class FROM pg_rewrite w JOIN pg_depend d ON d.objid = w.oid"
         " AND d.classid = 'pg_rewrite'::regclass AND d.refclassid = 'pg_proc'::regclass"
         " JOIN pg_proc f ON f.oid = d.refobjid JOIN pg_roles o ON o.oid = proowner"
         " WHERE NOT (prosecdef OR rolsuper OR rolbypassrls OR rolcreaterole))"),
     "the migration runs its functions as their owners, which may fail or give other rows; refresh it afterwards"},
    {COLUMNS("attcompression = 'p' OR attstorage = 'm' AND typstorage <> 'm' OR attoptions::text ~ 'inherited'"),
     "its COMPRESSION pglz, STORAGE MAIN or n_distinct_inherited has no effect"},
    {COLUMNS("'c' IN (SELECT typtype FROM pg_type WHERE oid IN (t.oid, t.typelem, t.typbasetype))"),
     "adding or dropping an attribute of its type rewrites the table under an exclusive lock"},
    {COLUMNS("typnotnull AND typbasetype IN (SELECT oid FROM pg_type WHERE typtype = 'c')"),
     "its domain refuses the NULL of an outer join, which PostgreSQL stores"},
    {COLUMNS("typelem IN (SELECT oid FROM pg_type WHERE typtype = 'd')"),
     "clients see an array of the domain's base type"},
    {COLUMNS("typname IN ('aclitem', '_aclitem')"), "aclitem accepts any text"},
    {COLUMNS("typname = 'oidvector'"), "an oidvector always begins at subscript 0, and no index searches for it"},
    {CODE_WITH("anyelement|anynonarray|anycompatible") " AND EXISTS (SELECT FROM pg_type WHERE typtype = 'd'"
                                                       " AND oid >= 16384)",
     "a polymorphic parameter takes a domain as its base type"},
    {CODE_WITH("xmax|cmin|cmax"), "xmax, cmin and cmax are 0, except xmax in RETURNING"},
    {CODE_WITH("ctid") " AND EXISTS (SELECT FROM pg_inherits)",
     "a ctid that is read through a parent differs from that of the partition or child table"},
    {CODE_WITH("tablesample"), "TABLESAMPLE reads the whole table, and a seed chooses other rows"},
    {CODE_WITH("setseed"), "several calls of random in one statement draw their values in another order"},
    {CODE_WITH("pg_xact_status|txid_status"), "the status of an old transaction is NULL"},
    {CODE_WITH("pg_current_snapshot|txid_current_snapshot"),
     "a snapshot cannot be shown once 8,192 transactions have committed since"},
    {CODE_WITH("relfrozenxid|datfrozenxid|n_dead_tup"),
     "the age of a transaction id is 0, and an update in place leaves no dead row"},
    {CODE_WITH("pg_stat_progress_(analyze|cluster|vacuum)|pg_stat_wal_receiver"
               "|pg_backend_memory_contexts|pg_shmem_allocations|pg_config|pg_ident_file_mappings|pg_stat_slru"
               "|pg_stat_recovery_prefetch"),
     "it reads a system view that is always empty"},
    {CODE_WITH("reindex"), "REINDEX locks the table in ACCESS EXCLUSIVE mode"},
    {CODE_WITH("(grant|revoke)\\s[^;]*\\son"), "GRANT and REVOKE take a SHARE UPDATE EXCLUSIVE lock"},
    {CODE_WITH("set\\s+constraints") " AND text ~ 'RETURNS trigger'",
     "SET CONSTRAINTS in a trigger can fire deferred events in another order"},
    {CODE_WITH(
         "session_replication_role|disable\\s+trigger") " AND EXISTS (SELECT FROM pg_index WHERE NOT indimmediate)",
     "deferrable unique constraints stay in force while triggers are off"},
    {CODE_WITH("(?<!no )scroll\\s+(cursor|for)"), "a SCROLL cursor computes all its rows when it is opened"},
    {CODE_WITH("keyvalue"), "the id of .keyvalue() is another number"},
    {"SELECT 'SETTING standard_conforming_strings' FROM pg_db_role_setting WHERE 'standard_conforming_strings=off' = "
     "ANY"
     " (setconfig) UNION " CODE_WITH("standard_conforming_strings"),
     "standard_conforming_strings = off does not apply to the bodies of routines"},
};

Status differences_warn(Migration *m)
{
    static const char advice[] = "See \"Differences from PostgreSQL\" and \"Known issues\" in the manual.";
    TRY(RUN(&m->target, "BEGIN; SET LOCAL search_path = ''; %s", VIEWS));
    for (const struct Difference *d = differences; d < differences + ARRAY_LEN(differences); d++) {
        ClientRows objects;
        TRY(ASK(&m->target, &objects, "SELECT DISTINCT * FROM (%s) d ORDER BY 1", d->query));
        for (size_t i = 0; i < objects.n && i <= OBJECTS_NAMED_MAX; i++) {
            const bool is_summary = i == OBJECTS_NAMED_MAX && objects.n > i + 1;
            report_finding(m->report, SEVERITY_WARNING,
                           is_summary ? arena_printf(&m->arena, "%zu OTHER OBJECTS", objects.n - i)
                                      : rows_text(&objects, i, 0),
                           d->problem, advice);
        }
    }
    return RUN(&m->target, "ROLLBACK");
}
