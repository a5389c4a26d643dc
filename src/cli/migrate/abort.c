/*
 * cli/migrate/abort.c: `rustdb migrate abort`. A slot fills its server's disk, so it is removed whatever else fails.
 */
#include "cli/migrate/migrate.h"

static void warn_of_unknown_backlog(Migration *m)
{
    report_finding(m->report, SEVERITY_WARNING, sql_format(&m->arena, "SUBSCRIPTION %s", m->back_name),
                   "the way back is closed without knowing whether the source has all changes of the target", NULL);
}

/* Turns the error into a warning. */
static void go_on_without(Migration *m, Endpoint *c, const char *object)
{
    report_finding(m->report, SEVERITY_WARNING, object, m->err.message,
                   "If it still exists, run abort again when it works.");
    err_clear(&m->err);
    endpoint_close(c);
}

/* Without the target, what the source has tells the name. */
static Status abort_alone(Migration *m)
{
    ClientRows names;
    TRY(ASK(
        &m->source, &names,
        "SELECT name, name || '_back', bool_or(whole <> name) FROM (SELECT pubname FROM pg_publication"
        " UNION SELECT slot_name FROM pg_replication_slots WHERE database = current_database()"
        " UNION SELECT subname FROM pg_subscription WHERE subdbid = (SELECT oid" THIS_DATABASE ")) s (whole),"
        " substring(whole FROM '^(rustdb_migrate_[0-9a-f]{8})(_back)?$') name WHERE name IS NOT NULL GROUP BY name"));
    for (size_t i = 0; i < names.n; i++) {
        m->name = rows_text(&names, i, 0);
        m->back_name = rows_text(&names, i, 1);
        if (rows_true(&names, i, 2)) {
            warn_of_unknown_backlog(m);
        }
        TRY(publication_remove(&m->source, m->name));
        TRY(way_back_remove(m));
    }
    report_number(m->report, "migrations_removed", (int64_t)names.n);
    return ST_OK;
}

static Status open_record(Migration *m)
{
    TRY(open_target(m));
    TRY(state_read(m)); /* no step of another migration must be ended */
    TRY(state_lock(m, true));
    return state_read(m);
}

/* After a finish the source may have been shut down for good. m->err says why it cannot be reached. */
static Status abort_without_source(Migration *m)
{
    Error cause;
    err_clear(&cause);
    err_copy(&cause, &m->err);
    err_clear(&m->err);
    endpoint_close(&m->source);
    const bool is_back = open_record(m) == ST_OK && m->is_back;
    err_copy(&m->err, &cause);
    if (!is_back) {
        return cause.status;
    }
    go_on_without(m, &m->source, "SOURCE");
    warn_of_unknown_backlog(m);
    return way_back_remove(m);
}

static Status close_way_back(Migration *m)
{
    if (way_back_require(m) == ST_OK && way_back_report_backlog(m, SEVERITY_WARNING) != ST_OK) {
        warn_of_unknown_backlog(m);
    }
    err_clear(&m->err);
    return way_back_remove(m);
}

static Status abort_in_target(Migration *m)
{
    TRY(m->stage < STAGE_FINISHED ? state_store(m, STAGE_ABORTED) : ST_OK);
    TRY(drop_subscription(&m->target, m->name));
    return publication_remove(&m->target, m->back_name);
}

Status migrate_abort(Migration *m)
{
    Status st = open_source(m);
    if (st != ST_OK) {
        const bool is_gone = text_begins(m->err.sqlstate, "08") || strcmp(m->err.sqlstate, "3D000") == 0;
        return is_gone && m->given->to != NULL ? abort_without_source(m) : st;
    }
    if (m->given->to == NULL) {
        return abort_alone(m);
    }
    st = open_record(m);
    if (st == ST_OBJECT_IN_USE || st == ST_WRONG_OBJECT_TYPE) { /* --from may be the wrong one of the two */
        err_hint(&m->err, "Without --to, abort removes what any migration has made in the source.");
        return st;
    }
    if (st == ST_OK && m->stage == STAGE_NONE) {
        st = err_set(&m->err, ST_UNDEFINED_OBJECT, "the database of --to has no record of a migration");
    }
    if (st != ST_OK) {
        go_on_without(m, &m->target, "TARGET");
        return abort_alone(m);
    }
    if (m->is_back) {
        return close_way_back(m);
    }
    if (abort_in_target(m) != ST_OK) {
        go_on_without(m, &m->target, "TARGET");
    }
    TRY(m->is_offline ? ST_OK : publication_remove(&m->source, m->name));
    return drop_subscription(&m->source, m->back_name);
}
