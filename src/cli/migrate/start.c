/*
 * cli/migrate/start.c: `rustdb migrate start`. Each part finds out what an earlier run has done.
 */
#include "cli/migrate/loss.h"

static Status open_or_create_target(Migration *m)
{
    const Status st = open_target(m);
    if (st == ST_OK || strcmp(m->err.sqlstate, "3D000") != 0) {
        return st;
    }
    err_clear(&m->err);
    endpoint_close(&m->target);
    /* The session of a command that was killed may have created it meanwhile. */
    const Status created = create_target(m, true);
    TRY(strcmp(m->err.sqlstate, "23505") == 0 || strcmp(m->err.sqlstate, "42P04") == 0 ? ST_OK : created);
    err_clear(&m->err);
    return open_target(m);
}

static Status check_target(Migration *m)
{
    ClientRows used;
    TRY(ASK(&m->target, &used,
            "SELECT c.oid::regclass::text FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace"
            " WHERE nspname !~ '^pg_' AND nspname <> 'information_schema'"
            " UNION ALL SELECT 'large object ' || oid FROM pg_largeobject_metadata LIMIT 1"));
    if (used.n > 0) {
        (void)err_set(&m->err, ST_OBJECT_IN_USE, "the target is not empty: it has %s", rows_text(&used, 0, 0));
        err_hint(&m->err, "Name a database that does not exist yet.");
        return ST_OBJECT_IN_USE;
    }
    return target_compare(m);
}

/* Stores the entries of a new migration, or those that the target lacks by now. */
static Status record(Migration *m, bool is_start, Script *script)
{
    const bool is_new = m->stage == STAGE_NONE;
    TRY(is_new ? script_of_database(m, &m->source, &(ClientRows){0}, script)
               : definitions_missing(m, is_start, script));
    for (size_t i = 0; m->stage == STAGE_STARTED && i < script->n; i++) {
        report_finding(m->report, SEVERITY_NOTE, script->v[i].object, "it is created in the target", NULL);
    }
    TRY(RUN(&m->target, "BEGIN"));
    TRY(is_new ? state_create(m) : ST_OK);
    TRY(entries_store(m, script));
    TRY(RUN(&m->target, "COMMIT"));
    return is_new ? baseline_store(m, &m->source, script) : ST_OK;
}

static Status check_stage(Migration *m)
{
    if (m->stage == STAGE_NONE) {
        TRY(check_target(m));
        return rules_require(m, AT_START);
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
    TRY(entries_run(m, phase, false, &n_refused));
    if (n_refused == 0) {
        return ST_OK;
    }
    (void)err_set(&m->err, ST_FEATURE_NOT_SUPPORTED, "the target has refused %u of the objects", n_refused);
    err_hint(&m->err,
             "Change the source and run start again, or go on without them by start --accept or --skip-refused.");
    return ST_FEATURE_NOT_SUPPORTED;
}

/* A table is published before the snapshot of its copy is taken. Only start says where the source is. */
static Status subscribe(Migration *m, const Tables *tables, bool is_start)
{
    const char *address = NULL;
    ClientRows subscription;
    TRY(link_address(m, &m->source, &address));
    TRY(rules_require(m, AT_PAUSE));
    TRY(ASK(&m->target, &subscription, "SELECT FROM rustdb_subscriptions WHERE name = %L", m->name));
    const bool is_first = subscription.n == 0 && m->stage == STAGE_STARTING;
    TRY(is_first ? ST_OK : ensure_slot(&m->source, m->name, false));
    report_activity(m->report, "publishing the tables", NULL, 0);
    TRY(publication_create(&m->source, m->name, tables));
    if (!is_first) {
        return is_start ? RUN(&m->target, "ALTER SUBSCRIPTION %I CONNECTION %L", m->name, address) : ST_OK;
    }
    report_activity(m->report, "waiting for the source's open transactions", NULL, 0);
    TRY(ensure_slot(&m->source, m->name, true));
    const Status st = RUN(&m->target,
                          "CREATE SUBSCRIPTION %I CONNECTION %L PUBLICATION %I"
                          " WITH (create_slot = false, enabled = false, copy_data = false, streaming = on)",
                          m->name, address, m->name);
    if (st != ST_OK && strncmp(m->err.sqlstate, "08", 2) == 0) {
        err_hint(&m->err, "If the target's server reaches the source at another address, give that with --link.");
    }
    return st;
}

/*
 * The tables may have been copied at several positions. They agree from the last of these on. A constraint that is
 * newer than the start may hold only after the latest changes.
 */
static Status reach_one_position(Migration *m)
{
    ClientRows last;
    TRY(m->stage == STAGE_STARTING
            ? ASK(&m->target, &last, "SELECT coalesce(max(lsn), '0/1') FROM rustdb_migrate.copied")
            : ASK(&m->source, &last, "SELECT pg_logical_emit_message(true, 'rustdb_migrate', '')"));
    TRY(follow_pause(m, rows_text(&last, 0, 0)));
    TRY(RUN(&m->target, "ALTER SUBSCRIPTION %I ENABLE", m->name));
    return follow_await(m, rows_text(&last, 0, 0));
}

static Status copy_and_index(Migration *m, const Tables *due)
{
    TRY(replica_triggers_suspend(m));
    TRY(copy_first(m, due));
    TRY(run_phase(m, PHASE_AFTER_ROWS));
    return replica_triggers_suspend(m);
}

/* The subscription must not pass the position of a copy. After a failure it goes on, so that the source keeps no log. */
static Status copy_due(Migration *m, Tables *io_tables, unsigned states)
{
    size_t n = 0;
    Error unwanted;
    for (size_t i = 0; i < io_tables->n; i++) {
        io_tables->v[n] = io_tables->v[i];
        n += (io_tables->v[i].state & states) != 0;
    }
    io_tables->n = n;
    TRY(m->is_offline ? ST_OK : RUN(&m->target, "ALTER SUBSCRIPTION %I DISABLE", m->name));
    const Status st = copy_and_index(m, io_tables);
    err_clear(&unwanted);
    if (st != ST_OK && !m->is_offline && m->stage == STAGE_STARTED &&
        client_query(m->target.client, sql_format(&m->arena, "ALTER SUBSCRIPTION %I ENABLE", m->name), NULL, &unwanted,
                     NULL) != ST_OK) {
        err_detail(&m->err, "The subscription stays disabled until this step is run again.");
    }
    return st;
}

/* M13. A table that is refused here has not been published, and one that is followed still is. */
static Status admit_copies(Migration *m, unsigned states)
{
    Tables due;
    TRY(tables_due(m, states, &due));
    TRY(loss_admit_copies(m, &due));
    for (size_t i = 0; i < m->named.n; i++) {
        TRY(RUN(&m->target, "DELETE FROM rustdb_migrate.copied WHERE to_regclass(name) = to_regclass(%L)",
                rows_text(&m->named, i, 0)));
    }
    return ST_OK;
}

/* Creates what the target lacks, and copies the tables that are in one of `states`. */
static Status extend(Migration *m, unsigned states, bool is_start)
{
    Script script = {.budget = &m->budget};
    Tables tables;
    const Status st = record(m, is_start, &script);
    VEC_DONE(&script);
    TRY(st);
    TRY(run_phase(m, PHASE_BEFORE_ROWS));
    TRY(globals_copy_passwords(m));
    TRY(mappings_copy_options(m));
    TRY(admit_copies(m, states));
    TRY(tables_to_move(m, TABLE_PRESENT, &tables));
    TRY(m->is_offline ? ST_OK : subscribe(m, &tables, is_start));
    TRY(copy_due(m, &tables, states));
    TRY(m->is_offline ? ST_OK : reach_one_position(m));
    TRY(run_phase(m, PHASE_CONSISTENT));
    TRY(replica_triggers_suspend(m)); /* those that a partition has got from its parent */
    return m->is_offline ? ST_OK : follow_pause(m, NULL);
}

/* A step that was interrupted here has left entries that have not run, or a disabled subscription. */
Status follow_tables(Migration *m, unsigned states)
{
    Tables due;
    ClientRows unfinished;
    TRY(tables_to_move(m, states, &due));
    TRY(ASK(&m->target, &unfinished,
            "SELECT FROM rustdb_migrate.entries WHERE outcome IS NULL"
            " UNION ALL SELECT FROM pg_subscription WHERE subname = %L AND NOT subenabled",
            m->name));
    const Status st = due.n + unfinished.n > 0 ? extend(m, states, false) : ST_OK;
    if (st != ST_OK && m->err.hint == NULL && error_is_refusal(&m->err)) {
        err_hint(&m->err, "If the source's schema has changed, run start again first.");
    }
    return st;
}

static Status start_or_resume(Migration *m)
{
    TRY(check_stage(m));
    TRY(delivered_note_named(m));
    if (m->stage != STAGE_NONE) {
        TRY(outdated_drop(m));
    }
    TRY(extend(m, TABLE_NEW | TABLE_ALTERED, true));
    if (m->stage == STAGE_STARTED) {
        return ST_OK;
    }
    TRY(large_objects_compare(m, true));
    report_activity(m->report, "analyzing", NULL, 0);
    TRY(RUN(&m->target, "%s ANALYZE", OWN_SETTINGS));
    TRY(refresh_views(m));
    return state_store(m, STAGE_STARTED);
}

static Status resume_way_back(Migration *m)
{
    TRY(way_back_require(m));
    TRY(way_back_open(m));
    TRY(delivered_note_named(m));
    TRY(outdated_drop(m));
    return way_back_extend(m, true);
}

Status migrate_start(Migration *m)
{
    TRY(open_source(m));
    TRY(source_require_known(m));
    TRY(open_or_create_target(m));
    TRY(state_lock(m, false));
    TRY(state_read(m));
    TRY(m->is_back ? resume_way_back(m) : start_or_resume(m));
    TRY(outdated_restore_own(m));
    TRY(copy_rest(m, TABLE_JOBS));
    TRY(delivered_note_first_contents(m));
    TRY(sequences_copy(m));
    return follow_catch_up(m);
}
