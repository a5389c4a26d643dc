/*
 * cli/migrate/state.c: the two databases, and the record of their migration in the target's schema rustdb_migrate.
 */
#include <inttypes.h>

#include "base/minmax.h"
#include "cli/migrate/loss.h"
#include "os/thread.h"

static const char *const stages[] = {"none",     "starting", "started",   "finishing",
                                     "finished", "aborted",  "returning", "returned"};
static const char IS_RUSTDB[] = "SELECT to_regclass('pg_catalog.rustdb_subscriptions') IS NOT NULL";

const char *stage_name(Stage stage)
{
    return stages[stage];
}

/* ---- the databases ---- */

Status open_source(Migration *m)
{
    ClientRows rows;
    TRY(endpoint_open(&m->source, &m->from, (EndpointKind){0}, &m->err));
    TRY(ASK(&m->source, &rows, "%s", IS_RUSTDB));
    if (rows_true(&rows, 0, 0)) {
        return err_set(&m->err, ST_WRONG_OBJECT_TYPE, "--from must name a database of PostgreSQL, but it is RustDB");
    }
    const int version = m->source.client->version;
    m->to.postgres_version = version < 15 ? 15 : MIN(VERSION_MAX, version);
    return version >= VERSION_MIN ? ST_OK
                                  : err_set(&m->err, ST_FEATURE_NOT_SUPPORTED,
                                            "sources older than PostgreSQL %d are not supported", VERSION_MIN);
}

Status source_require_known(Migration *m)
{
    const int version = m->source.client->version;
    char object[32];
    if (version <= VERSION_MAX) {
        return ST_OK;
    }
    (void)snprintf(object, sizeof object, "VERSION %d", version);
    if (is_accepted_now(m, object)) {
        report_finding(m->report, SEVERITY_WARNING, object,
                       "RustDB may read the source's values and definitions otherwise",
                       "Compute stored tsvector values again in the target, and test the application there.");
        return ST_OK;
    }
    (void)err_set(&m->err, ST_FEATURE_NOT_SUPPORTED, "the source is PostgreSQL %d, and this release knows %d to %d",
                  version, VERSION_MIN, VERSION_MAX);
    err_detail(&m->err, "Equal rows could give other answers. With other stemmers, for example, searches miss rows.");
    err_hint(&m->err, "Use a newer release of RustDB, or go on with --accept '%s'.", object);
    return ST_FEATURE_NOT_SUPPORTED;
}

static Status open_rustdb(Migration *m, Endpoint *c, const char *database)
{
    ClientRows rows;
    TRY(endpoint_open(c, &m->to, (EndpointKind){.database = database, .is_target = true}, &m->err));
    TRY(ASK(c, &rows, "%s, current_setting('is_superuser')::bool", IS_RUSTDB));
    if (!rows_true(&rows, 0, 0)) {
        return err_set(&m->err, ST_WRONG_OBJECT_TYPE,
                       "--to must name a database of RustDB, of a release that has rustdb migrate");
    }
    return rows_true(&rows, 0, 1) ? ST_OK
                                  : err_set(&m->err, ST_INSUFFICIENT_PRIVILEGE, "the role of --to must be a superuser");
}

Status open_target(Migration *m)
{
    return open_rustdb(m, &m->target, NULL);
}

static Status create_database(Migration *m, Endpoint *other, bool copies_locale)
{
    ClientRows locale = {0};
    const char *encoding = "";
    if (copies_locale) {
        TRY(ASK(&m->source, &locale,
                "SELECT format('LC_COLLATE %%L LC_CTYPE %%L', CASE provider WHEN 'b' THEN l"
                " ELSE datcollate END, CASE provider WHEN 'b' THEN l ELSE datctype END) || CASE provider"
                " WHEN 'i' THEN format(' LOCALE_PROVIDER icu ICU_LOCALE %%L', l) ELSE '' END"
                " || coalesce(' ICU_RULES ' || quote_literal(to_jsonb(d) ->> 'daticurules'), '')"
                " FROM pg_database d, coalesce(to_jsonb(d) ->> 'datlocale', to_jsonb(d) ->> 'daticulocale') l,"
                " concat(to_jsonb(d) ->> 'datlocprovider') provider"
                " WHERE datname = current_database()"));
    }
    TRY(open_rustdb(m, other, "postgres"));
    if (m->source.client != NULL && byte_encoding(m->source.encoding) != NULL) {
        encoding = sql_format(&m->arena, "ENCODING %L", encoding_name(m->source.encoding));
        TRY(encoding != NULL ? ST_OK : err_set(&m->err, ST_OUT_OF_MEMORY, NULL));
    }
    return RUN(other, "CREATE DATABASE %I %s %s %s", m->to.info.v[CONN_DATABASE],
               copies_locale || encoding[0] != '\0' ? "TEMPLATE template0" : "", rows_text(&locale, 0, 0), encoding);
}

Status create_target(Migration *m, bool copies_locale)
{
    Endpoint other = {0};
    const Status st = create_database(m, &other, copies_locale);
    endpoint_close(&other);
    return st;
}

/* ---- the record ---- */

Status state_lock(Migration *m, bool ends_other)
{
    static const char key[] = "hashtext('rustdb_migrate'), 0";
    ClientRows got;
    TRY(ASK(&m->target, &got, "SELECT pg_try_advisory_lock(%s)", key));
    if (rows_true(&got, 0, 0)) {
        return ST_OK;
    }
    if (ends_other) {
        TRY(RUN(&m->target, "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = current_database()"
                            " AND application_name = 'rustdb migrate' AND pid <> pg_backend_pid()"));
    }
    report_activity(m->report, "waiting for another step of this migration", NULL, 0);
    return RUN(&m->target, "SELECT pg_advisory_lock(%s)", key);
}

static Status identify_source(Migration *m, const char **out_identity)
{
    ClientRows rows = {0};
    TRY(m->source.client != NULL ? ASK(&m->source, &rows,
                                       "SELECT system_identifier || '/' || oid FROM pg_control_system(), pg_database"
                                       " WHERE datname = current_database()")
                                 : ST_OK);
    *out_identity = rows_text(&rows, 0, 0);
    return ST_OK;
}

/*
 * Adds what a new record lacks, or one of an earlier release. That kept a table's version in its entry. Each table has a
 * replica identity, because a publication FOR ALL TABLES covers it.
 */
static Status complete_record(Migration *m)
{
    return RUN(&m->target,
               "ALTER TABLE rustdb_migrate.state ADD IF NOT EXISTS equal_scripts text, REPLICA IDENTITY FULL;"
               " CREATE TABLE IF NOT EXISTS rustdb_migrate.entries (n int PRIMARY KEY, phase int, object text, sql"
               " text, outcome text); CREATE TABLE IF NOT EXISTS rustdb_migrate.copied (name text PRIMARY KEY, lsn"
               " pg_lsn); CREATE TABLE IF NOT EXISTS rustdb_migrate.suspended (id oid PRIMARY KEY, mode \"char\");"
               " CREATE TABLE IF NOT EXISTS rustdb_migrate.accepted (object text); ALTER TABLE rustdb_migrate.copied"
               " ADD IF NOT EXISTS version text; UPDATE rustdb_migrate.copied SET version = substring(sql FROM '^--"
               " version ([0-9 ]+)') FROM rustdb_migrate.entries WHERE version IS NULL AND object = 'TABLE ' ||"
               " array_to_string(parse_ident(name), '.');"
               " CREATE TABLE IF NOT EXISTS rustdb_migrate.copied_back (name text PRIMARY KEY, version text);"
               " CREATE TABLE IF NOT EXISTS rustdb_migrate.own_objects (n int PRIMARY KEY, receiver text, object text,"
               " sql text); CREATE TABLE IF NOT EXISTS rustdb_migrate.baseline (sender text, object text, sql text);"
               " ALTER TABLE rustdb_migrate.baseline REPLICA IDENTITY FULL;"
               " CREATE TABLE IF NOT EXISTS rustdb_migrate.delivered (item text PRIMARY KEY, detail text);"
               " CREATE TABLE IF NOT EXISTS rustdb_migrate.spared (object text PRIMARY KEY)");
}

/* Releases up to 0.6 have recorded only the names of the tables that they have copied. */
static Status record_earlier_copies(Migration *m)
{
    ClientRows names;
    TRY(RUN(&m->target, "BEGIN"));
    TRY(complete_record(m));
    TRY(ASK(&m->target, &names, "SELECT ARRAY(SELECT name FROM rustdb_migrate.%s)",
            m->is_back ? "copied_back" : "copied"));
    TRY(receiver_of(m)->client != NULL ? delivered_note_names(m, receiver_of(m), rows_text(&names, 0, 0), "{}")
                                       : ST_OK);
    return RUN(&m->target, "COMMIT");
}

/*
 * An entry that has not run makes the next step create what the earlier release has overlooked. But its indexes have been
 * built without the stemmers of version 18, which must not change under them.
 */
static Status upgrade_record(Migration *m)
{
    TRY(RUN(&m->target, "BEGIN"));
    TRY(complete_record(m));
    return RUN(&m->target, "INSERT INTO rustdb_migrate.entries VALUES (-1, 0, '', '') ON CONFLICT DO NOTHING;"
                           " INSERT INTO rustdb_migrate.accepted VALUES ('EXTENSION stemmers_18'); COMMIT");
}

static Status set_names(Migration *m, const char *name)
{
    m->name = sql_format(&m->arena, "%s", name);
    m->back_name = sql_format(&m->arena, "%s_back", m->name);
    return m->back_name != NULL ? ST_OK : err_set(&m->err, ST_OUT_OF_MEMORY, NULL);
}

Status state_read(Migration *m)
{
    const char *identity = NULL;
    ClientRows rows;
    TRY(ASK(
        &m->target, &rows,
        "SELECT to_regclass('rustdb_migrate.state') IS NOT NULL, to_regclass('rustdb_migrate.accepted') IS NOT NULL,"
        " to_regclass('rustdb_migrate.baseline') IS NOT NULL AND to_regclass('rustdb_migrate.delivered') IS NOT NULL"));
    const bool has_accepted = rows_true(&rows, 0, 1), is_complete = rows_true(&rows, 0, 2);
    m->stage = STAGE_NONE;
    if (!rows_true(&rows, 0, 0)) {
        return ST_OK;
    }
    TRY(identify_source(m, &identity));
    TRY(ASK(&m->target, &rows, "SELECT source, stage, name, is_offline, has_way_back FROM rustdb_migrate.state"));
    for (unsigned i = 0; i < ARRAY_LEN(stages); i++) {
        m->stage = strcmp(rows_text(&rows, 0, 1), stages[i]) == 0 ? (Stage)i : m->stage;
    }
    TRY(set_names(m, rows_text(&rows, 0, 2)));
    m->is_offline = rows_true(&rows, 0, 3);
    m->has_way_back = rows_true(&rows, 0, 4);
    m->is_back = m->has_way_back && (m->stage == STAGE_FINISHED || m->stage >= STAGE_RETURNING);
    if (m->source.client != NULL && strcmp(rows_text(&rows, 0, 0), identity) != 0) {
        return err_set(&m->err, ST_OBJECT_IN_USE, "the target belongs to the migration of another source");
    }
    if (!has_accepted) {
        TRY(upgrade_record(m));
    }
    if (!is_complete) {
        TRY(record_earlier_copies(m));
    }
    TRY(delivered_spare_accepted(m));
    return accepted_read(m);
}

Status state_open_started(Migration *m)
{
    TRY(open_source(m));
    TRY(open_target(m));
    TRY(state_lock(m, false));
    TRY(state_read(m));
    if (m->stage == STAGE_ABORTED) {
        return err_set(&m->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "this migration was aborted");
    }
    return m->stage >= STAGE_STARTED ? ST_OK
                                     : err_set(&m->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                                               "rustdb migrate start has not been completed for this target");
}

Status state_create(Migration *m)
{
    const char *identity = NULL;
    uint32_t unique = 0;
    os_random_bytes(&unique, sizeof unique);
    TRY(set_names(m, arena_printf(&m->arena, "rustdb_migrate_%08" PRIx32, unique)));
    m->stage = STAGE_STARTING;
    TRY(identify_source(m, &identity));
    TRY(RUN(&m->target,
            "CREATE SCHEMA rustdb_migrate;"
            " CREATE TABLE rustdb_migrate.state (source text, stage text, name text, is_offline bool,"
            " has_way_back bool); INSERT INTO rustdb_migrate.state VALUES (%L, %L, %L, %s, false)",
            identity, stages[m->stage], m->name, m->is_offline ? "true" : "false"));
    return complete_record(m);
}

/* What finish has accepted stays accepted on the way back. */
Status state_store(Migration *m, Stage stage)
{
    ASSERT(stage > m->stage);
    m->stage = stage;
    TRY(RUN(&m->target, "BEGIN"));
    for (unsigned i = 0; stage == STAGE_FINISHING && i < m->given->accept.n; i++) {
        TRY(RUN(&m->target, "INSERT INTO rustdb_migrate.accepted VALUES (%L)", m->given->accept.v[i]));
    }
    return RUN(&m->target, "UPDATE rustdb_migrate.state SET stage = %L, has_way_back = %s; COMMIT", stages[stage],
               m->has_way_back ? "true" : "false");
}

/* ---- accepted differences ---- */

Status accepted_read(Migration *m)
{
    TRY(endpoint_outcome(
        &m->target,
        client_query(
            m->target.client,
            "TABLE rustdb_migrate.accepted UNION SELECT object FROM rustdb_migrate.entries WHERE outcome = 'left out'",
            &m->arena, &m->err, &m->accepted)));
    rows_sort(&m->accepted);
    return ST_OK;
}

bool is_accepted_now(const Migration *m, const char *object)
{
    bool is = false;
    for (unsigned i = 0; object != NULL && i < m->given->accept.n; i++) {
        is |= strcmp(m->given->accept.v[i], object) == 0;
    }
    return is;
}

bool is_accepted(const Migration *m, const char *object)
{
    return is_accepted_now(m, object) || (object != NULL && rows_find(&m->accepted, object) != NULL);
}

void report_difference(Migration *m, const char *object, const char *problem, const char *advice)
{
    const bool accepts = is_accepted(m, object);
    report_finding(m->report, accepts ? SEVERITY_WARNING : SEVERITY_ERROR, object, problem,
                   accepts ? "It has been left out or accepted." : advice);
}
