/*
 * cli/migrate/finish.c: the two ends of a migration, `rustdb migrate finish` and `rustdb migrate abort`.
 */
#include "cli/migrate/migrate.h"

/* ---- a quiet source ---- */

static Status check_definitions(Migration *m)
{
    const bool accepts = m->given->accept_ddl != NULL;
    unsigned n_changed = 0;
    TRY(entries_compare(m, accepts ? SEVERITY_NOTE : SEVERITY_ERROR, &n_changed));
    return n_changed == 0 || accepts ? ST_OK
                                     : err_set(&m->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                                               "definitions have changed in the source since the start");
}

/* M5 */
static Status copy_while_quiet(Migration *m, Writes *io_writes)
{
    TRY(writes_await_quiet(m, io_writes));
    TRY(check_definitions(m));
    TRY(replica_triggers_suspend(m)); /* those that are newer than the start */
    TRY(copy_rest(m));
    TRY(large_objects_compare(m, true));
    TRY(globals_copy_passwords(m));
    TRY(refresh_views(m));
    TRY(m->given->no_verify == NULL ? verify_all(m, true) : ST_OK);
    TRY(copy_sequences(m));
    return writes_refuse_newer(m, io_writes);
}

static Status make_equal(Migration *m)
{
    Writes writes = {0};
    strbuf_init(&writes.versions, &m->budget);
    const Status st = copy_while_quiet(m, &writes);
    strbuf_done(&writes.versions);
    return st;
}

/* After an interrupted switch the applications may have gone on in the source, with the subscription gone. */
static Status check_still_equal(Migration *m)
{
    const Status st = verify_all(m, true);
    if (st == ST_DATA_EXCEPTION) {
        err_hint(&m->err, "If the source has been written to since finish was interrupted, abort and start anew. "
                          "If only the target has, give --no-verify.");
    }
    return st;
}

/* ---- the way back ---- */

static const char *way_back_name(Migration *m)
{
    return sql_format(&m->arena, "%s_back", m->name);
}

/* From version 16 on PostgreSQL applies changes as their table's owner, and fails if a policy applies to that role. */
static Status choose_applying_role(Migration *m, const char *name)
{
    ClientRows forced;
    TRY(ASK(&m->source, &forced,
            "SELECT 'TABLE ' || c.oid::regclass FROM pg_class c JOIN pg_roles r ON r.oid = relowner WHERE relkind = 'r'"
            " AND relrowsecurity AND relforcerowsecurity AND NOT rolsuper AND NOT rolbypassrls LIMIT 1"));
    if (m->source.client->version < 16 || forced.n == 0) {
        return ST_OK;
    }
    report_finding(m->report, SEVERITY_WARNING, rows_text(&forced, 0, 0),
                   "it forces row-level security, so the source applies all changes of the way back as a superuser",
                   "Use the way back only if you trust the code of the tables' owners.");
    return RUN(&m->source, "ALTER SUBSCRIPTION %I SET (run_as_owner = true)", name);
}

/* PostgreSQL finds the row of a table without a key by comparing all columns, as DISTINCT does. */
static Status warn_of_unfindable_rows(Migration *m)
{
    ClientRows keyless;
    TRY(ASK(&m->source, &keyless,
            "SELECT oid::regclass FROM pg_class c WHERE relkind = 'r' AND relpersistence = 'p' AND relnatts > 0"
            " AND oid >= 16384 AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND (indisprimary OR"
            " indisreplident))"));
    for (size_t i = 0; i < keyless.n; i++) {
        const Status st = RUN(&m->source, "SELECT DISTINCT * FROM ONLY %s LIMIT 0", rows_text(&keyless, i, 0));
        TRY(st != ST_OK && error_is_refusal(&m->err) ? ST_OK : st);
        if (st != ST_OK && strcmp(m->err.sqlstate, "42883") == 0) {
            report_finding(m->report, SEVERITY_WARNING, sql_format(&m->arena, "TABLE %s", rows_text(&keyless, i, 0)),
                           "it has no key and a column without equality, so an update or delete stops the way back",
                           "Give it a primary key on both sides, unless rows are only added.");
        }
        err_clear(&m->err);
    }
    return ST_OK;
}

/* A subscription is dropped without connecting, because the other server may be gone. */
static Status drop_subscription(Endpoint *c, const char *name)
{
    ClientRows found;
    TRY(ASK(c, &found, "SELECT FROM pg_subscription WHERE subname = %L", name));
    return found.n == 0 ? ST_OK
                        : RUN(c,
                              "ALTER SUBSCRIPTION %I DISABLE; ALTER SUBSCRIPTION %I SET (slot_name = NONE);"
                              " DROP SUBSCRIPTION %I",
                              name, name, name);
}

/* PostgreSQL would write the target's password into its log and into pg_stat_statements. */
static Status subscribe_source(Migration *m, const char *name, const char *address)
{
    TRY(RUN(&m->source,
            "BEGIN; SELECT set_config(name, value, true) FROM (VALUES ('log_statement', 'none'),"
            " ('log_min_error_statement', 'panic'), ('log_min_duration_statement', '-1'),"
            " ('log_min_duration_sample', '-1'), ('pg_stat_statements.track_utility', 'off')) s (name, value)"
            " JOIN pg_settings USING (name) WHERE has_parameter_privilege(name, 'SET')"));
    TRY(RUN(&m->source,
            "CREATE SUBSCRIPTION %I CONNECTION %L PUBLICATION %I"
            " WITH (create_slot = false, enabled = false, copy_data = false, streaming = off)",
            name, address, name));
    return RUN(&m->source, "COMMIT");
}

/*
 * The subscription is disabled, and has no slot yet. So it cannot send the source's own changes back. That of a run
 * that has failed is replaced, because it would ignore the tables that are newer.
 */
static Status prepare_way_back(Migration *m)
{
    const Address *target = m->given->link != NULL ? &m->link : &m->to;
    /* Of a newer version a subscriber would ask what RustDB cannot answer. */
    const char *address = address_with_options(target, target->text, "-c postgres_version=15", &m->arena);
    const char *name = way_back_name(m);
    Tables tables = {0};
    TRY(name != NULL ? tables_list(&m->target, name, &tables) : err_set(&m->err, ST_OUT_OF_MEMORY, NULL));
    for (size_t i = 0; i < tables.n; i++) {
        if (!tables.v[i].can_be_followed) {
            report_finding(m->report, SEVERITY_WARNING, sql_format(&m->arena, "TABLE %s", tables.v[i].label),
                           "its changes do not go back", "Copy its rows yourself if you return.");
        }
    }
    TRY(replica_triggers_warn(m));
    TRY(warn_of_unfindable_rows(m));
    TRY(publication_create(m, &m->target, name, &tables));
    TRY(drop_subscription(&m->source, name));
    const Status st = subscribe_source(m, name, address);
    if (st != ST_OK && strncmp(m->err.sqlstate, "08", 2) == 0) {
        err_hint(&m->err, "If the source's server reaches the target at another address, give that with --link.");
    }
    TRY(st);
    return choose_applying_role(m, name);
}

static Status remove_way_back(Migration *m)
{
    const char *name = way_back_name(m);
    TRY(drop_subscription(&m->source, name));
    return m->target.client != NULL ? publication_remove(m, &m->target, name) : ST_OK;
}

/* ---- the steps ---- */

/* M6 */
static Status switch_over(Migration *m)
{
    report_activity(m->report, "ending the migration", NULL, 0);
    TRY(drop_subscription(&m->target, m->name));
    TRY(replica_triggers_restore(m));
    TRY(m->is_offline ? ST_OK : publication_remove(m, &m->source, m->name));
    if (m->has_way_back) {
        TRY(ensure_slot(&m->target, way_back_name(m), true));
        TRY(RUN(&m->source, "ALTER SUBSCRIPTION %I ENABLE", way_back_name(m)));
    } else {
        TRY(remove_way_back(m)); /* of a run that has failed */
    }
    return state_store(m, STAGE_FINISHED);
}

Status migrate_finish(Migration *m)
{
    const bool wants_way_back = m->given->way_back != NULL;
    TRY(state_open_started(m, true));
    if (m->stage == STAGE_STARTED) {
        m->has_way_back = wants_way_back;
        TRY(wants_way_back ? prepare_way_back(m) : ST_OK);
        TRY(make_equal(m));
        TRY(state_store(m, STAGE_FINISHING));
    } else if (m->stage == STAGE_FINISHING && m->given->no_verify == NULL) {
        TRY(check_still_equal(m));
    }
    if (m->has_way_back != wants_way_back) {
        return err_set(&m->err, ST_OBJECT_IN_USE, "finish has been run %s --way-back",
                       m->has_way_back ? "with" : "without");
    }
    return m->stage == STAGE_FINISHING ? switch_over(m) : ST_OK;
}

/* Without the target, the source's publication and subscription tell the name. */
static Status abort_alone(Migration *m)
{
    ClientRows names;
    TRY(ASK(
        &m->source, &names,
        "SELECT DISTINCT substring(name FROM '^rustdb_migrate_[0-9a-f]{8}') FROM (SELECT pubname FROM pg_publication"
        " UNION SELECT subname FROM pg_subscription JOIN pg_database d ON d.oid = subdbid"
        " WHERE datname = current_database()) s (name) WHERE name ~ '^rustdb_migrate_[0-9a-f]{8}(_back)?$'"));
    for (size_t i = 0; i < names.n; i++) {
        m->name = rows_text(&names, i, 0);
        TRY(remove_way_back(m));
        TRY(publication_remove(m, &m->source, m->name));
    }
    report_number(m->report, "migrations_removed", (int64_t)names.n);
    return ST_OK;
}

/* After a finish it closes the way back. */
Status migrate_abort(Migration *m)
{
    TRY(open_source(m));
    if (m->given->to == NULL) {
        return abort_alone(m);
    }
    TRY(open_target(m));
    TRY(state_lock(m));
    TRY(state_read(m));
    if (m->stage == STAGE_NONE) {
        (void)err_set(&m->err, ST_UNDEFINED_OBJECT, "no migration into this target has been started");
        err_hint(&m->err, "Without --to, abort removes what any migration has made in the source.");
        return ST_UNDEFINED_OBJECT;
    }
    TRY(m->stage < STAGE_FINISHED ? state_store(m, STAGE_ABORTED) : ST_OK);
    TRY(drop_subscription(&m->target, m->name));
    TRY(remove_way_back(m));
    return m->is_offline ? ST_OK : publication_remove(m, &m->source, m->name);
}
