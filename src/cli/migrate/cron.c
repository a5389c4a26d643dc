/*
 * cli/migrate/cron.c: the jobs of pg_cron, which are active only where the applications write (M9).
 *
 * The jobs that run in this database are copied as inactive ones. Their column `database` takes its default, which is the
 * receiver's name.
 */
#include "cli/migrate/migrate.h"

#define COLUMNS "jobid,schedule,command,nodename,nodeport,username,jobname,"
#define OWN_JOBS "WHERE database = current_database()"

const char CRON_COLUMNS_SENT[] = COLUMNS "false";

void cron_adapt_table(SourceTable *io_table)
{
    if (io_table->is_of_extension && io_table->state != TABLE_ABSENT && strcmp(io_table->name, "cron.job") == 0) {
        io_table->state = TABLE_JOBS;
        io_table->stored = io_table->compared = COLUMNS "active";
        io_table->filter = OWN_JOBS;
    }
}

/* The role may lack the right, and with --offline the source is not changed. */
static Status deactivate(Migration *m, const char *ids)
{
    const bool may_write = !m->is_offline || m->has_way_back;
    const Status st =
        may_write ? RUN(sender_of(m), "UPDATE cron.job SET active = false WHERE jobid = ANY (%L)", ids) : ST_OK;
    TRY(st != ST_OK && error_is_refusal(&m->err) ? ST_OK : st);
    err_clear(&m->err);
    if (st != ST_OK || !may_write) {
        report_finding(m->report, SEVERITY_WARNING, "TABLE cron.job", "its jobs are now active on both sides",
                       "Deactivate them with cron.alter_job on the side that you leave.");
    }
    return ST_OK;
}

/* PostgreSQL connects to a job's nodeport, which for a job that was scheduled in the target is the target's. */
Status cron_hand_over(Migration *m)
{
    Tables table;
    ClientRows others, active;
    TRY(tables_to_move(m, TABLE_JOBS, &table));
    if (table.n == 0) {
        return ST_OK;
    }
    TRY(ASK(sender_of(m), &others,
            "SELECT concat_ws(' ', 'JOB', jobid, jobname), 'it runs in the database ' || database ||"
            " ', so it is not moved' FROM cron.job WHERE database <> current_database()"));
    for (size_t i = 0; i < others.n; i++) {
        report_finding(m->report, SEVERITY_WARNING, rows_text(&others, i, 0), rows_text(&others, i, 1), NULL);
    }
    TRY(ASK(sender_of(m), &active,
            "SELECT array_agg(jobid), current_setting('port') FROM cron.job " OWN_JOBS
            " AND active HAVING count(*) > 0"));
    if (active.n == 0) {
        return ST_OK;
    }
    TRY(RUN(receiver_of(m),
            "UPDATE cron.job SET active = true, nodeport = CASE nodeport WHEN %L THEN current_setting('port')::int"
            " ELSE nodeport END WHERE jobid = ANY (%L)",
            m->is_back ? rows_text(&active, 0, 1) : "0", rows_text(&active, 0, 0)));
    return deactivate(m, rows_text(&active, 0, 0));
}
