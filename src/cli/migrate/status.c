/*
 * cli/migrate/status.c: `rustdb migrate status`.
 */
#include "cli/migrate/migrate.h"

enum { MEGABYTE = 1024 * 1024, KEPT_MEGABYTES_USUAL = 1024 };

/* A slot keeps its log for as long as the receiver is stuck, and can fill the sender's disk. */
static Status warn_of_kept_log(Migration *m, const char *slot, int64_t kept_bytes, bool is_stuck)
{
    ClientRows limit;
    report_number(m->report, "log_kept_bytes", kept_bytes);
    if (!is_stuck && kept_bytes / MEGABYTE < KEPT_MEGABYTES_USUAL) {
        return ST_OK;
    }
    TRY(ASK(sender_of(m), &limit, "SHOW max_slot_wal_keep_size"));
    const char *size = rows_text(&limit, 0, 0);
    report_finding(m->report, SEVERITY_WARNING, sql_format(&m->arena, "WAL of the slot %s", slot),
                   arena_printf(&m->arena, "the %s retains %.1f MB of it%s", sender_of(m)->address->role,
                                (double)kept_bytes / MEGABYTE, is_stuck ? ", and more with each write" : ""),
                   strcmp(size, "-1") == 0
                       ? "That can fill its disk, unless replication catches up or you run abort."
                       : sql_format(&m->arena, "Beyond max_slot_wal_keep_size (%s) the slot is lost.", size));
    return ST_OK;
}

static Status show_subscription(Migration *m)
{
    ClientRows here, there;
    TRY(ASK(&m->target, &here,
            "SELECT state, applied_lsn, error, missing_rows FROM rustdb_subscriptions WHERE name = %L", m->name));
    TRY(ASK(&m->source, &there,
            "SELECT greatest(pg_current_wal_lsn() - greatest(confirmed_flush_lsn, nullif(%L, '')::pg_lsn), 0),"
            " pg_current_wal_lsn() - restart_lsn, wal_status = 'lost' FROM pg_replication_slots WHERE slot_name = %L",
            rows_text(&here, 0, 1), m->name));
    const char *state = here.n > 0 ? rows_text(&here, 0, 0) : "missing";
    report_text(m->report, "subscription", state);
    if (there.n > 0 && !rows_true(&there, 0, 2)) {
        report_number(m->report, "lag_bytes", rows_number(&there, 0, 0));
        TRY(warn_of_kept_log(m, m->name, rows_number(&there, 0, 1),
                             rows_value(&here, 0, 2) != NULL || strcmp(state, "disabled") == 0));
    } else if (here.n > 0 || m->stage == STAGE_STARTED) {
        report_finding(m->report, SEVERITY_ERROR, sql_format(&m->arena, "SLOT %s", m->name),
                       "it is gone, or has lost its log", "Run rustdb migrate abort, drop the target, and start anew.");
    }
    const char *object = sql_format(&m->arena, "SUBSCRIPTION %s", m->name);
    if (rows_value(&here, 0, 2) != NULL) {
        report_finding(m->report, SEVERITY_ERROR, object, rows_text(&here, 0, 2),
                       "After a schema change, run start again. Otherwise it goes on when the cause is gone.");
    } else if (m->stage == STAGE_STARTED && (here.n == 0 || strcmp(state, "disabled") == 0)) {
        report_finding(m->report, SEVERITY_ERROR, object, "it does not follow the source",
                       "Unless a step is copying a table, run start again, or abort.");
    }
    if (rows_number(&here, 0, 3) > 0) {
        report_finding(m->report, SEVERITY_WARNING, object, "it has found no row for some changes",
                       "Run rustdb migrate verify.");
    }
    return ST_OK;
}

/* The sender refuses the updates of a published table that has lost its key. */
static Status show_tables(Migration *m)
{
    Tables tables;
    TRY(tables_to_move(m, TABLE_PRESENT, &tables));
    for (const SourceTable *t = tables.v; t < tables.v + tables.n; t++) {
        if (t->is_followed && t->lacks_identity) {
            report_finding(m->report, SEVERITY_ERROR, sql_format(&m->arena, "TABLE %s", t->label),
                           "it has lost its replica identity, so its updates and deletes fail", "Run start again.");
        } else if (t->state == TABLE_ALTERED || (!m->is_back && t->state == TABLE_NEW)) {
            report_finding(
                m->report, SEVERITY_WARNING, sql_format(&m->arena, "ROWS of %s", t->label),
                t->state == TABLE_NEW ? "they have not been copied"
                                      : "the table has been altered since they were copied",
                sql_format(&m->arena, "Run start again, or else %s copies them.", m->is_back ? "back" : "finish"));
        }
    }
    return ST_OK;
}

/* Applications are usually locked out of the source by now, so its roles and rights may differ. */
static Status show_way_back(Migration *m)
{
    static const char SLOT[] = "SELECT active, greatest(pg_current_wal_lsn() - confirmed_flush_lsn, 0),"
                               " pg_current_wal_lsn() - restart_lsn FROM pg_replication_slots WHERE slot_name = %L";
    ClientRows slot;
    TRY(ASK(&m->target, &slot, SLOT, m->back_name));
    if (slot.n == 0) {
        report_text(m->report, "way_back", "closed");
        return ST_OK;
    }
    TRY(way_back_report_backlog(m, SEVERITY_ERROR));
    TRY(ASK(&m->target, &slot, SLOT, m->back_name));
    report_text(m->report, "way_back", rows_true(&slot, 0, 0) ? "following" : "not connected");
    report_number(m->report, "lag_bytes", rows_number(&slot, 0, 1));
    TRY(warn_of_kept_log(m, m->back_name, rows_number(&slot, 0, 2), !rows_true(&slot, 0, 0)));
    TRY(show_tables(m));
    TRY(way_back_report_code(m));
    return definitions_compare(m, SEVERITY_WARNING);
}

Status migrate_status(Migration *m)
{
    TRY(open_source(m));
    TRY(open_target(m));
    TRY(state_read(m));
    if (m->stage == STAGE_NONE) {
        return err_set(&m->err, ST_UNDEFINED_OBJECT, "no migration into this target has been started");
    }
    report_text(m->report, "stage", stage_name(m->stage));
    report_text(m->report, "name", m->name);
    if (m->stage <= STAGE_STARTED) {
        TRY(m->is_offline ? ST_OK : show_subscription(m));
        TRY(rules_apply(m, AT_STATUS));
    }
    if (m->stage == STAGE_STARTED) {
        TRY(show_tables(m));
        TRY(definitions_compare(m, SEVERITY_ERROR));
    }
    TRY(m->stage == STAGE_FINISHED && m->has_way_back ? show_way_back(m) : ST_OK);
    return report_error_count(m->report) == 0
               ? ST_OK
               : err_set(&m->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "the migration needs attention");
}
