/*
 * cli/migrate/way_back_tables.c: brings the target's new objects, and its new and altered tables, to the source.
 *
 * PostgreSQL copies a table itself when the table joins its subscription. So a table that must be copied again leaves
 * the publication and the subscription, is emptied, and joins them as a new one.
 */
#include "cli/migrate/loss.h"

/* ---- objects ---- */

/* Foreign keys hold once the new tables are copied, and then the other tables have reached the positions of the copies. */
static Status create_missing(Migration *m, const Script *script, Phase phase)
{
    for (size_t i = 0, n_run = 0; i < script->n; i++) {
        const Entry *e = &script->v[i];
        if (e->phase != phase) {
            continue;
        }
        if (phase == PHASE_CONSISTENT && n_run++ == 0) {
            TRY(follow_catch_up(m));
            TRY(follow_catch_up(m));
        }
        report_finding(m->report, SEVERITY_NOTE, e->object, "it is created in the source", NULL);
        const char *sql = NULL;
        TRY(entry_without_default_rights(&m->source, e->object, e->sql, &sql));
        TRY(endpoint_run_politely(
            &m->source, sql_format(&m->arena, "SET LOCAL search_path = ''; SET LOCAL timezone TO DEFAULT; %s", sql)));
    }
    return ST_OK;
}

/* ---- tables that leave the publication ---- */

static Status unpublish(Migration *m, const char *name)
{
    ClientRows published;
    TRY(ASK(&m->target, &published,
            "SELECT FROM pg_publication_rel JOIN pg_publication p ON p.oid = prpubid"
            " WHERE pubname = %L AND prrelid = %L::regclass",
            m->back_name, name));
    return published.n > 0 ? RUN(&m->target, "ALTER PUBLICATION %I DROP TABLE ONLY %s", m->back_name, name) : ST_OK;
}

/* PostgreSQL drops the slot of a table's copy before it records the end. After a crash between, it retries for ever. */
static Status unpublish_broken_copies(Migration *m)
{
    ClientRows slots, tables;
    TRY(ASK(&m->source, &tables,
            "SELECT format('pg_%%s_sync_%%s_', srsubid, srrelid), srrelid::regclass FROM pg_subscription_rel"
            " JOIN pg_subscription s ON s.oid = srsubid WHERE subname = %L AND srsubstate = 'f'",
            m->back_name));
    TRY(ASK(&m->target, &slots, "SELECT rtrim(slot_name, '0123456789') FROM pg_replication_slots"));
    rows_sort(&slots);
    for (size_t i = 0; i < tables.n; i++) {
        if (rows_find(&slots, rows_text(&tables, i, 0)) == NULL) {
            TRY(unpublish(m, rows_text(&tables, i, 1)));
        }
    }
    return ST_OK;
}

static Status refresh_subscription(Migration *m)
{
    return DEFINE(&m->source, "ALTER SUBSCRIPTION %I REFRESH PUBLICATION", m->back_name);
}

Status way_back_end_worker(Migration *m)
{
    return RUN(&m->source,
               "SELECT pg_terminate_backend(pid) FROM pg_stat_subscription WHERE subname = %L AND relid IS NULL",
               m->back_name);
}

/* PostgreSQL's copy keeps the rows that a table has. The lock waits for the transaction of a worker that has been ended. */
static Status empty_table(Migration *m, const SourceTable *t)
{
    ClientRows some;
    TRY(ASK(&m->source, &some, "BEGIN; LOCK ONLY %s IN SHARE MODE; SELECT FROM ONLY %s LIMIT 1", t->name, t->name));
    if (some.n > 0) {
        TRY(loss_refuse_rows(m, NULL, &m->source, t));
        TRY(RUN(&m->source, "SET LOCAL session_replication_role = replica; DELETE FROM ONLY %s", t->name));
    }
    return RUN(&m->source, "COMMIT");
}

static Status rehearse_copies(Migration *m, const void *due)
{
    const Tables *tables = due;
    report_activity(m->report, "trying the new rows in the source", NULL, 0);
    for (const SourceTable *t = tables->v; t < tables->v + tables->n; t++) {
        if (t->has_old_rows) {
            TRY(copy_in_rehearsal(m, t));
        }
    }
    return ST_OK;
}

/* M13. PostgreSQL copies a table only after its old rows are gone, so it must first be known to take the new ones. */
static Status admit_copies(Migration *m, Tables *io_due)
{
    bool has_old_rows = false;
    TRY(way_back_refuse_code(m));
    TRY(rules_require(m, AT_WAY_BACK));
    TRY(loss_admit_copies(m, io_due));
    for (size_t i = 0; i < io_due->n; i++) {
        has_old_rows |= io_due->v[i].has_old_rows;
    }
    if (!has_old_rows || m->has_rehearsed_rows) {
        return ST_OK;
    }
    TRY(way_back_check_login(m));
    return follow_suspend_for(m, rehearse_copies, io_due);
}

/*
 * Leaves the tables that are to be copied empty, and outside of the publication and the subscription. A new table is in
 * the publication if the source has dropped it and created it again. A running worker would go on applying the changes
 * that it has been sent for such a table, so it is ended.
 */
static Status prepare_copies(Migration *m)
{
    Tables due;
    bool has_been_followed = false;
    TRY(unpublish_broken_copies(m));
    TRY(tables_due(m, TABLE_NEW | TABLE_ALTERED, &due));
    if (due.n > 0) {
        TRY(admit_copies(m, &due));
    }
    if (due.n == 0) {
        return ST_OK;
    }
    for (const SourceTable *t = due.v; t < due.v + due.n; t++) {
        if (t->is_followed) {
            TRY(unpublish(m, t->name));
        }
        has_been_followed |= t->is_followed || t->copied_version != NULL;
    }
    TRY(refresh_subscription(m));
    if (has_been_followed) {
        TRY(way_back_end_worker(m));
    }
    TRY(delivered_read(m, false));
    for (size_t i = 0; i < due.n; i++) {
        TRY(empty_table(m, &due.v[i]));
    }
    return ST_OK;
}

/* ---- tables that join it ---- */

Status way_back_note_versions(Migration *m, const Tables *tables)
{
    for (const SourceTable *t = tables->v; t < tables->v + tables->n; t++) {
        if (t->copied_version == NULL || strcmp(t->copied_version, t->version) != 0) {
            TRY(RUN(&m->target,
                    "INSERT INTO rustdb_migrate.copied_back VALUES (%L, %L)"
                    " ON CONFLICT (name) DO UPDATE SET version = excluded.version",
                    t->name, t->version));
        }
    }
    return ST_OK;
}

/* The tables that are followed already may need a replica identity, which must not wait for the source. */
static Status keep_following(Migration *m)
{
    Tables tables;
    TRY(tables_to_move(m, TABLE_CURRENT, &tables));
    TRY(publication_create(&m->target, m->back_name, &tables));
    return way_back_note_versions(m, &tables);
}

/* M11 */
static Status follow_new_tables(Migration *m)
{
    Tables tables;
    TRY(tables_to_move(m, TABLE_NEW, &tables));
    if (tables.n == 0) {
        return ST_OK;
    }
    TRY(follow_catch_up(m));
    TRY(way_back_note_versions(m, &tables));
    TRY(publication_create(&m->target, m->back_name, &tables));
    TRY(way_back_adapt_to_tables(m));
    return refresh_subscription(m);
}

static Status extend(Migration *m, bool is_start, Script *io_script)
{
    TRY(definitions_missing(m, is_start, io_script));
    if (io_script->n > 0) {
        TRY(way_back_refuse_code(m));
        TRY(replica_triggers_refuse(m));
    }
    TRY(create_missing(m, io_script, PHASE_BEFORE_ROWS));
    TRY(mappings_copy_options(m));
    TRY(keep_following(m));
    TRY(prepare_copies(m));
    TRY(create_missing(m, io_script, PHASE_AFTER_ROWS));
    TRY(follow_new_tables(m));
    return create_missing(m, io_script, PHASE_CONSISTENT);
}

Status way_back_extend(Migration *m, bool is_start)
{
    Script script = {.budget = &m->budget};
    const Status st = extend(m, is_start, &script);
    VEC_DONE(&script);
    return st;
}
