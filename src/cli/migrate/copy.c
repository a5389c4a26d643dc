/*
 * cli/migrate/copy.c: rows and materialized views, from the sender into the receiver.
 */
#include "cli/migrate/loss.h"

enum { PORTION_BYTES = 256 * 1024, TRIAL_BYTES = 4 * PORTION_BYTES };

/* ---- rows ---- */

/* The sessions of one copy. They share their Error. */
typedef struct Transfer {
    const Migration *migration;
    Endpoint *sender, *receiver;
} Transfer;

static Transfer transfer_of(Job *job)
{
    return (Transfer){job->all->migration, &job->sender, &job->receiver};
}

/* Passes about bytes_max of the sender's COPY to the receiver's, which it ends. *io_has_more: the sender's goes on. */
static Status pass_rows(Transfer x, StrBuf *portion, size_t bytes_max, bool *io_has_more)
{
    Error *err = x.receiver->err;
    int64_t n_rows = 0;
    for (size_t n_bytes = 0; *io_has_more && n_bytes < bytes_max;) {
        Str row = {"", 0};
        const Status st = client_copy_next(x.sender->client, -1, err, &row);
        if (st != ST_END) {
            TRY(endpoint_outcome(x.sender, st));
        }
        *io_has_more = st == ST_OK;
        n_rows += st == ST_OK;
        strbuf_append(portion, row.p, row.len);
        if (portion->failed) {
            TRY(err_set(err, ST_OUT_OF_MEMORY, NULL));
        }
        if (portion->len >= PORTION_BYTES || (st == ST_END && portion->len > 0)) {
            TRY(endpoint_outcome(x.receiver, client_send(x.receiver->client, 'd', portion->p, portion->len, err)));
            n_bytes += portion->len;
            strbuf_reset(portion);
            report_advance(x.migration->report, n_rows);
            n_rows = 0;
        }
    }
    return endpoint_outcome(x.receiver, client_copy_end(x.receiver->client, err));
}

/* As when it applies changes, PostgreSQL fires no trigger, and has no search path that another role has chosen. */
static const char AS_SUBSCRIBER[] =
    "SET LOCAL search_path = ''; SET LOCAL row_security = off; SET LOCAL session_replication_role = replica";

static Status begin_writing(Job *job)
{
    return RUN(&job->receiver, "BEGIN; %s %s", OWN_SETTINGS, job->all->migration->is_back ? AS_SUBSCRIBER : "");
}

static Status copy_rows(Transfer x, const SourceTable *t, size_t bytes_max, bool *io_has_more)
{
    Endpoint *c = x.receiver;
    StrBuf portion;
    TRY(endpoint_copy(c, sql_format(&c->arena,
                                    t->stored[0] != '\0' ? "COPY %s (%s) FROM STDIN%s" : "COPY %s%s FROM STDIN%s",
                                    t->name, t->stored, table_copy_options(x.migration, &c->arena))));
    strbuf_init(&portion, &c->budget);
    const Status st = pass_rows(x, &portion, bytes_max, io_has_more);
    strbuf_done(&portion);
    return st;
}

/*
 * The table may have waited long for its turn, so M13 is checked again under the lock.
 * TRUNCATE is faster, and works on a published table without a key. But a foreign key forbids it.
 */
static Status replace_rows(Transfer x, const SourceTable *t)
{
    Endpoint *c = x.receiver;
    ClientRows some;
    TRY(ASK(c, &some, "SELECT FROM ONLY %s LIMIT 1", t->name));
    if (some.n > 0) {
        TRY(RUN(c, "LOCK ONLY %s IN SHARE ROW EXCLUSIVE MODE", t->name));
        TRY(loss_refuse_rows(x.migration, NULL, c, t));
        TRY(ASK(c, &some,
                "SELECT FROM pg_constraint WHERE confrelid = %L::regclass OR confrelid IN (SELECT relid FROM"
                " pg_partition_ancestors(%L))",
                t->name, t->name));
        TRY(RUN(c, "%s ONLY %s %s", some.n > 0 || t->is_of_extension ? "DELETE FROM" : "TRUNCATE", t->name, t->filter));
    }
    TRY(table_read(x.migration, x.sender, t, t->stored, true));
    return copy_rows(x, t, SIZE_MAX, &(bool){true});
}

Status copy_in_rehearsal(Migration *m, const SourceTable *t)
{
    ASSERT(m->is_back && m->source.client->state == 'T');
    TRY(RUN(&m->source, "%s %s", OWN_SETTINGS, AS_SUBSCRIBER));
    const Status st = replace_rows((Transfer){m, &m->target, &m->source}, t);
    if (st != ST_OK && error_is_refusal(&m->err)) {
        err_hint(&m->err,
                 "The source would refuse the copy of %s, so nothing has been dropped or emptied. Make its "
                 "table accept the target's rows.",
                 t->name);
    }
    return st;
}

/* M2. The session of a command that was killed may still commit this table; the INSERT waits for it. */
static Status copy_and_mark(Job *job, SourceTable *t)
{
    const Jobs *all = job->all;
    TRY(begin_writing(job));
    TRY(RUN(&job->receiver,
            "INSERT INTO rustdb_migrate.copied VALUES (%L, %s, %L) ON CONFLICT (name)"
            " DO UPDATE SET lsn = excluded.lsn, version = excluded.version",
            t->name, all->lsn != NULL ? sql_format(&job->receiver.arena, "%L", all->lsn) : "NULL", t->version));
    TRY(replace_rows(transfer_of(job), t));
    if (all->lsn != NULL) {
        TRY(RUN(&job->receiver, "SELECT pg_catalog.rustdb_set_copy_position(%L, %L, %L)", all->migration->name, t->name,
                all->lsn));
    }
    return RUN(&job->receiver, "COMMIT");
}

static Status copy_anew(Job *job, SourceTable *t)
{
    TRY(begin_writing(job));
    TRY(replace_rows(transfer_of(job), t));
    return RUN(&job->receiver, "COMMIT");
}

static Status skip_rows(Job *job)
{
    Status st = ST_OK;
    for (Str row; st == ST_OK;) {
        st = client_copy_next(job->sender.client, -1, &job->err, &row);
    }
    return st == ST_END ? ST_OK : endpoint_outcome(&job->sender, st);
}

/* The temporary server is in memory, so it rolls the rows back part by part. */
static Status copy_and_discard(Job *job, SourceTable *t)
{
    bool has_more = !t->is_of_extension;
    Status st = ST_OK;
    TRY(has_more ? table_read(job->all->migration, &job->sender, t, t->stored, true) : ST_OK);
    while (has_more && st == ST_OK) {
        const ArenaMark mark = arena_mark(&job->receiver.arena);
        TRY(begin_writing(job));
        st = copy_rows(transfer_of(job), t, TRIAL_BYTES, &has_more);
        if (st != ST_OK) {
            TRY(error_is_refusal(&job->err) && job->receiver.client->state == 'E' ? ST_OK : st);
            report_difference(job->all->migration, sql_format(&job->receiver.arena, "ROWS of %s", t->label),
                              job->err.message, "start would fail on them.");
            err_clear(&job->err);
        }
        TRY(RUN(&job->receiver, "ROLLBACK"));
        arena_rewind(&job->receiver.arena, mark);
    }
    return has_more ? skip_rows(job) : ST_OK;
}

static Status copy_all(Migration *m, const Tables *tables, bool with_position, Status (*work)(Job *job, SourceTable *t))
{
    Jobs jobs;
    Status st = jobs_open(m, tables, with_position, &jobs);
    st = st == ST_OK ? jobs_run(&jobs, "copying rows", work) : st;
    jobs_close(&jobs);
    return st;
}

static Status copy_unfollowed(Migration *m, Tables *io_tables)
{
    TRY(loss_admit_copies(m, io_tables));
    TRY(delivered_note_contents(m, receiver_of(m), io_tables, false));
    TRY(copy_all(m, io_tables, false, copy_anew));
    return delivered_note_contents(m, receiver_of(m), io_tables, true);
}

/* The tables of extensions are copied last. But indexes and generated columns may need a user's reference system. */
static Status copy_reference_systems(Migration *m)
{
    Tables all;
    TRY(tables_to_move(m, TABLE_PRESENT, &all));
    for (SourceTable *t = all.v; t < all.v + all.n; t++) {
        if (t->is_of_extension && strstr(t->label, ".spatial_ref_sys") != NULL) {
            return copy_unfollowed(m, &(Tables){t, 1});
        }
    }
    return ST_OK;
}

Status copy_first(Migration *m, const Tables *tables)
{
    TRY(copy_reference_systems(m));
    return copy_all(m, tables, !m->is_offline, copy_and_mark);
}

Status copy_rest(Migration *m, unsigned states)
{
    Tables tables;
    TRY(tables_to_move(m, states, &tables));
    TRY(m->is_back && tables.n > 0 ? way_back_refuse_code(m) : ST_OK);
    return copy_unfollowed(m, &tables);
}

/* start adds a check that is NOT VALID only after the rows. */
Status copy_on_trial(Migration *m)
{
    Tables tables;
    ClientRows drops;
    TRY(ASK(&m->target, &drops,
            "SELECT string_agg(format('ALTER %%s DROP CONSTRAINT %%I;', CASE conrelid WHEN 0 THEN 'DOMAIN ' ||"
            " contypid::regtype ELSE 'TABLE ' || conrelid::regclass END, conname), '') FROM pg_constraint"
            " WHERE contype IN ('c', 'n') AND NOT convalidated AND coninhcount = 0"));
    TRY(RUN(&m->target, "%s", rows_text(&drops, 0, 0)));
    TRY(replica_triggers_suspend(m));
    TRY(copy_reference_systems(m));
    TRY(tables_to_move(m, TABLE_PRESENT, &tables));
    return copy_all(m, &tables, false, copy_and_discard);
}

/* ---- materialized views ---- */

/* A view is refreshed after those that it reads. That is the order of the entries, and else mostly that of the OIDs. */
Status refresh_views(Migration *m)
{
    ClientRows sent, order, views;
    TRY(ASK(sender_of(m), &sent, "SELECT ARRAY[schemaname, matviewname], ispopulated FROM pg_matviews"));
    rows_sort(&sent);
    TRY(ASK(&m->target, &order,
            "SELECT ARRAY(SELECT object FROM rustdb_migrate.entries WHERE object LIKE 'MATERIALIZED VIEW %%'"
            " GROUP BY 1 ORDER BY max(n))"));
    TRY(ASK(
        receiver_of(m), &views,
        "SELECT ARRAY[nspname, relname], c.oid::regclass FROM pg_class c JOIN pg_namespace s ON s.oid = relnamespace"
        " LEFT JOIN unnest(%L::text[]) WITH ORDINALITY e (object, n) ON object = 'MATERIALIZED VIEW ' || nspname ||"
        " '.' || relname WHERE relkind = 'm' ORDER BY n, c.oid",
        rows_text(&order, 0, 0)));
    for (size_t i = 0; i < views.n; i++) {
        const char *const *view = rows_find(&sent, rows_text(&views, i, 0));
        if (i == 0) {
            report_activity(m->report, "refreshing materialized views", "views", (int64_t)views.n);
        }
        TRY(view != NULL ? DEFINE(receiver_of(m), "SET LOCAL search_path = ''; %s REFRESH MATERIALIZED VIEW %s %s",
                                  OWN_SETTINGS, rows_text(&views, i, 1), view[1][0] == 't' ? "" : "WITH NO DATA")
                         : ST_OK);
        report_advance(m->report, 1);
    }
    return ST_OK;
}
