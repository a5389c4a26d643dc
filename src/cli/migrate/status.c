/*
 * cli/migrate/status.c: `rustdb migrate status`.
 */
#include "cli/migrate/migrate.h"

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
        report_number(m->report, "log_kept_bytes", rows_number(&there, 0, 1));
    } else if (here.n > 0 || m->stage == STAGE_STARTED) {
        report_finding(m->report, SEVERITY_ERROR, sql_format(&m->arena, "SLOT %s", m->name),
                       "it is gone, or has lost its log", "Run rustdb migrate abort, drop the target, and start anew.");
    }
    const char *object = sql_format(&m->arena, "SUBSCRIPTION %s", m->name);
    if (rows_value(&here, 0, 2) != NULL) {
        report_finding(m->report, SEVERITY_ERROR, object, rows_text(&here, 0, 2), "It goes on when the cause is gone.");
    } else if (m->stage == STAGE_STARTED && (here.n == 0 || strcmp(state, "disabled") == 0)) {
        report_finding(m->report, SEVERITY_ERROR, object, "it does not follow the source",
                       "Enable it in the target, or abort.");
    }
    if (rows_number(&here, 0, 3) > 0) {
        report_finding(m->report, SEVERITY_WARNING, object, "it has found no row for some changes",
                       "Run rustdb migrate verify.");
    }
    return ST_OK;
}

static Status show_way_back(Migration *m)
{
    ClientRows slot;
    TRY(ASK(&m->target, &slot,
            "SELECT active, greatest(pg_current_wal_lsn() - confirmed_flush_lsn, 0) FROM pg_replication_slots"
            " WHERE slot_name = %L || '_back'",
            m->name));
    report_text(m->report, "way_back", slot.n == 0 ? "closed" : rows_true(&slot, 0, 0) ? "following" : "not connected");
    if (slot.n > 0) {
        report_number(m->report, "lag_bytes", rows_number(&slot, 0, 1));
    }
    if (slot.n > 0 && !rows_true(&slot, 0, 0)) {
        report_finding(m->report, SEVERITY_ERROR, sql_format(&m->arena, "SUBSCRIPTION %s_back", m->name),
                       "the source does not follow the target", "The source's log has the cause.");
    }
    return ST_OK;
}

Status migrate_status(Migration *m)
{
    unsigned n_changed = 0;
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
        TRY(entries_compare(m, SEVERITY_ERROR, &n_changed));
    }
    TRY(m->stage == STAGE_FINISHED && m->has_way_back ? show_way_back(m) : ST_OK);
    return report_error_count(m->report) == 0
               ? ST_OK
               : err_set(&m->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "the migration needs attention");
}
