/*
 * cli/migrate/finish.c: the switch to the other database, `rustdb migrate finish` and `rustdb migrate back`.
 */
#include "cli/migrate/loss.h"

enum { TABLES_DUE = TABLE_NEW | TABLE_ALTERED };

/* Following a table writes to the sender. So that comes first, and again if a table has appeared during the wait. */
static Status await_quiet_and_followed(Migration *m, Writes *io_writes)
{
    Tables due;
    do {
        TRY(m->is_back ? way_back_extend(m, false) : follow_tables(m, TABLES_DUE | TABLE_ABSENT));
        TRY(m->has_way_back && !m->is_back ? way_back_prepare(m) : ST_OK);
        TRY(writes_await_quiet(m, io_writes));
        TRY(tables_to_move(m, TABLES_DUE, &due));
    } while (due.n > 0);
    return ST_OK;
}

/* M5 */
static Status copy_while_quiet(Migration *m, Writes *io_writes)
{
    TRY(await_quiet_and_followed(m, io_writes));
    TRY(definitions_compare(m, SEVERITY_ERROR));
    TRY(verify_outcome(m));
    TRY(m->is_back ? ST_OK : replica_triggers_suspend(m)); /* those that are newer than the start */
    TRY(copy_rest(m, TABLE_COPIED_LAST | TABLE_JOBS));
    TRY(large_objects_compare(m, true));
    TRY(globals_copy_passwords(m));
    TRY(mappings_copy_options(m));
    TRY(refresh_views(m));
    TRY(sequences_copy(m));
    TRY(m->given->no_verify == NULL ? verify_data(m, true) : ST_OK);
    TRY(writes_refuse_newer(m, io_writes));
    return verify_outcome(m);
}

static Status make_equal(Migration *m)
{
    Writes writes = {0};
    strbuf_init(&writes.versions, &m->budget);
    const Status st = copy_while_quiet(m, &writes);
    strbuf_done(&writes.versions);
    return st;
}

/* After an interrupted switch the applications may have gone on in the sender, with the subscription gone. */
static Status check_still_equal(Migration *m)
{
    TRY(definitions_compare(m, SEVERITY_ERROR));
    TRY(verify_data(m, true));
    const Status st = verify_outcome(m);
    TRY(st == ST_OK ? sequences_advance(m) : ST_OK);
    if (st != ST_OK) {
        err_hint(&m->err,
                 "If the %s has been written to since this step was interrupted, abort and copy the database anew. "
                 "If only the %s has, give --no-verify.",
                 sender_of(m)->address->role, receiver_of(m)->address->role);
    }
    return st;
}

/* From now on the source's tables are the copies. */
static Status note_source_as_copy(Migration *m)
{
    Tables tables;
    TRY(tables_to_move(m, TABLE_PRESENT, &tables));
    TRY(delivered_note_tables(m, &m->source, &tables));
    return delivered_note_contents(m, &m->source, &tables, true);
}

/*
 * Without the way back, that of a run that has failed is removed. It opens before any wait for a table's lock,
 * because the applications may begin in the target even if that fails.
 */
static Status switch_over(Migration *m)
{
    report_activity(m->report, "ending the migration", NULL, 0);
    TRY(drop_subscription(&m->target, m->name));
    TRY(m->has_way_back ? way_back_open(m) : way_back_remove(m));
    TRY(replica_triggers_restore(m));
    TRY(m->is_offline ? ST_OK : publication_remove(&m->source, m->name));
    TRY(cron_hand_over(m));
    if (m->has_way_back) {
        TRY(note_source_as_copy(m));
    }
    return state_store(m, STAGE_FINISHED);
}

Status migrate_finish(Migration *m)
{
    const bool wants_way_back = m->given->way_back != NULL;
    TRY(state_open_started(m));
    TRY(source_require_known(m));
    if (m->stage >= STAGE_RETURNING) {
        return err_set(&m->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "this migration has returned to the source");
    }
    if (m->stage == STAGE_STARTED) {
        m->has_way_back = wants_way_back;
        if (m->has_way_back) {
            TRY(way_back_check_login(m));
        }
        TRY(make_equal(m));
        TRY(m->has_way_back ? way_back_create_slot(m) : ST_OK);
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

Status migrate_back(Migration *m)
{
    TRY(state_open_started(m));
    if (m->stage < STAGE_RETURNING) {
        TRY(way_back_require(m));
        TRY(make_equal(m));
        TRY(state_store(m, STAGE_RETURNING));
    } else if (m->stage == STAGE_RETURNING && m->given->no_verify == NULL) {
        TRY(check_still_equal(m));
    }
    if (m->stage == STAGE_RETURNED) {
        return ST_OK;
    }
    report_activity(m->report, "ending the migration", NULL, 0);
    TRY(way_back_remove(m));
    TRY(cron_hand_over(m));
    return state_store(m, STAGE_RETURNED);
}
