/*
 * cli/migrate/start.c: `rustdb migrate start`. Each part finds out what an earlier run has done.
 */
#include "cli/migrate/migrate.h"

static Status open_or_create_target(Migration *m)
{
    const Status st = open_target(m);
    if (st == ST_OK || strcmp(m->err.sqlstate, "3D000") != 0) {
        return st;
    }
    err_clear(&m->err);
    endpoint_close(&m->target);
    TRY(create_target(m));
    return open_target(m);
}

static Status check_target(Migration *m)
{
    static const char LOCALE[] =
        "SELECT coalesce(to_jsonb(d) ->> 'datlocale', to_jsonb(d) ->> 'daticulocale', datcollate)"
        " FROM pg_database d WHERE datname = current_database()";
    ClientRows used, there, here;
    TRY(ASK(&m->target, &used,
            "SELECT c.oid::regclass::text FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace"
            " WHERE nspname !~ '^pg_' AND nspname <> 'information_schema'"
            " UNION ALL SELECT 'large object ' || oid FROM pg_largeobject_metadata LIMIT 1"));
    if (used.n > 0) {
        (void)err_set(&m->err, ST_OBJECT_IN_USE, "the target is not empty: it has %s", rows_text(&used, 0, 0));
        err_hint(&m->err, "Name a database that does not exist yet.");
        return ST_OBJECT_IN_USE;
    }
    TRY(ASK(&m->source, &there, "%s", LOCALE));
    TRY(ASK(&m->target, &here, "%s", LOCALE));
    if (strcmp(rows_text(&there, 0, 0), rows_text(&here, 0, 0)) != 0) {
        report_finding(m->report, SEVERITY_WARNING, "DATABASE",
                       sql_format(&m->arena, "its locale is %s in the source, and %s in the target",
                                  rows_text(&there, 0, 0), rows_text(&here, 0, 0)),
                       "Texts may sort otherwise. A target that start creates has the source's locale.");
    }
    return ST_OK;
}

static Status record(Migration *m, Script *script)
{
    TRY(check_target(m));
    TRY(check_source(m));
    if (report_error_count(m->report) > 0) {
        return err_set(&m->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "the source is not ready; nothing was copied");
    }
    TRY(script_of_source(m, script));
    TRY(RUN(&m->target, "BEGIN"));
    TRY(state_create(m));
    TRY(entries_store(m, script));
    return RUN(&m->target, "COMMIT");
}

static Status begin_or_resume(Migration *m)
{
    if (m->stage == STAGE_NONE) {
        Script script = {.budget = &m->budget};
        const Status st = record(m, &script);
        VEC_DONE(&script);
        return st;
    }
    if (m->stage > STAGE_STARTED) {
        (void)err_set(&m->err, ST_OBJECT_IN_USE, "the migration into this target is %s", stage_name(m->stage));
        err_hint(&m->err, "For a new one, drop the target or name another.");
        return ST_OBJECT_IN_USE;
    }
    return m->is_offline == (m->given->offline != NULL)
               ? ST_OK
               : err_set(&m->err, ST_OBJECT_IN_USE, "this migration was begun %s --offline",
                         m->is_offline ? "with" : "without");
}

static Status run_phase(Migration *m, Phase phase)
{
    unsigned n_refused = 0;
    TRY(entries_run(m, phase, m->given->skip_refused != NULL, &n_refused));
    if (n_refused == 0) {
        return ST_OK;
    }
    (void)err_set(&m->err, ST_FEATURE_NOT_SUPPORTED, "the target has refused %u of the objects", n_refused);
    err_hint(&m->err, "Go on without them by start --skip-refused. Or abort, drop the target, change the source and "
                      "start anew.");
    return ST_FEATURE_NOT_SUPPORTED;
}

/* The set of followed tables is fixed once the slot exists: its changes were published as the publication then stood. */
static Status subscribe(Migration *m)
{
    const char *address = m->given->link != NULL ? m->link.text : m->from.text;
    ClientRows subscription, slot;
    Tables tables;
    TRY(ASK(&m->target, &subscription, "SELECT FROM rustdb_subscriptions WHERE name = %L", m->name));
    TRY(ASK(&m->source, &slot, "SELECT FROM pg_replication_slots WHERE slot_name = %L", m->name));
    if (subscription.n == 0 && slot.n == 0) {
        report_activity(m->report, "publishing the tables", NULL, 0);
        TRY(tables_to_move(m, &tables));
        TRY(publication_create(m, &m->source, m->name, &tables));
        report_activity(m->report, "waiting for the source's open transactions", NULL, 0);
    }
    TRY(ensure_slot(&m->source, m->name, subscription.n == 0));
    if (subscription.n > 0) {
        return RUN(&m->target, "ALTER SUBSCRIPTION %I CONNECTION %L", m->name, address);
    }
    const Status st = RUN(&m->target,
                          "CREATE SUBSCRIPTION %I CONNECTION %L PUBLICATION %I"
                          " WITH (create_slot = false, enabled = false, streaming = on)",
                          m->name, address, m->name);
    if (st != ST_OK && strncmp(m->err.sqlstate, "08", 2) == 0) {
        err_hint(&m->err, "If the target's server reaches the source at another address, give that with --link.");
    }
    return st;
}

/* After an interruption the tables have been copied at several positions. They agree from the last of these on. */
static Status reach_one_position(Migration *m)
{
    ClientRows last;
    TRY(ASK(&m->target, &last, "SELECT coalesce(max(lsn), '0/1') FROM rustdb_migrate.copied"));
    TRY(follow_pause(m, rows_text(&last, 0, 0)));
    TRY(RUN(&m->target, "ALTER SUBSCRIPTION %I ENABLE", m->name));
    return follow_await(m, rows_text(&last, 0, 0));
}

/* A new session has the settings that the database has been given. */
static Status reconnect(Migration *m)
{
    endpoint_close(&m->target);
    TRY(open_target(m));
    TRY(state_lock(m));
    return state_read(m);
}

static Status copy_everything(Migration *m)
{
    TRY(run_phase(m, PHASE_BEFORE_ROWS));
    TRY(globals_copy_passwords(m));
    TRY(m->is_offline ? ST_OK : subscribe(m));
    TRY(copy_first(m));
    TRY(run_phase(m, PHASE_AFTER_ROWS));
    TRY(replica_triggers_suspend(m));
    TRY(m->is_offline ? ST_OK : reach_one_position(m));
    TRY(run_phase(m, PHASE_CONSISTENT));
    TRY(reconnect(m));
    TRY(begin_or_resume(m));
    TRY(large_objects_compare(m, true));
    TRY(copy_sequences(m));
    report_activity(m->report, "analyzing", NULL, 0);
    TRY(RUN(&m->target, "ANALYZE"));
    TRY(refresh_views(m));
    return m->stage == STAGE_STARTING ? state_store(m, STAGE_STARTED) : ST_OK;
}

Status migrate_start(Migration *m)
{
    TRY(open_source(m));
    TRY(open_or_create_target(m));
    TRY(state_lock(m));
    TRY(state_read(m));
    TRY(begin_or_resume(m));
    TRY(m->stage == STAGE_STARTING ? copy_everything(m) : m->is_offline ? ST_OK : subscribe(m));
    return m->is_offline ? ST_OK : follow_catch_up(m);
}
