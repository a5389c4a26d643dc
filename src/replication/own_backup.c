/*
 * replication/own_backup.c: see own_backup.h.
 */
#include "replication/own_backup.h"

#include "base/minmax.h"
#include "base/try.h"
#include "distributed/backup/backup.h"
#include "replication/replication.h"
#include "session/worker.h"
#include "storage/archive/archiver.h"

enum { SLEEP_US_MAX = 50 * 1000 };

/* ---- ReplOutput. No gate matters: the command waits until its log is durable before it sends any. ---- */

static Status skip_columns(void *owner, Lsn gate, const ReplColumn *columns, uint32_t n, Error *err)
{
    (void)owner, (void)gate, (void)columns, (void)n, (void)err;
    return ST_OK;
}

static Status skip_row(void *owner, Lsn gate, const Str *values, uint32_t n, Error *err)
{
    (void)owner, (void)gate, (void)values, (void)n, (void)err;
    return ST_OK;
}

static Status skip_tag(void *owner, Lsn gate, const char *tag, Error *err)
{
    (void)owner, (void)gate, (void)tag, (void)err;
    return ST_OK;
}

static Status begin_copy(void *owner, Lsn gate, bool both, Error *err)
{
    (void)owner, (void)gate, (void)err;
    ASSERT(!both);
    return ST_OK;
}

static Status tell_command(const OwnBackup *b, Status st, Error *err)
{
    if (st != ST_OK) {
        err_copy(err, b->cx->err);
    }
    return st;
}

static Status take_data(void *owner, Lsn gate, Str head, Str body, Error *err)
{
    const OwnBackup *b = owner;
    (void)gate;
    ASSERT(head.len == 1 || (head.len > 1 && body.len == 0));
    return tell_command(
        b, unpack_message(b->unpacker, head.p[0], head.len > 1 ? (Str){head.p + 1, head.len - 1} : body), err);
}

static Status end_copy(void *owner, Lsn gate, Error *err)
{
    const OwnBackup *b = owner;
    (void)gate;
    return tell_command(b, unpack_finish(b->unpacker, unpack_manifest(b->unpacker)), err);
}

static bool has_room(void *owner)
{
    (void)owner;
    return true;
}

static const ReplOutput OUTPUT = {skip_columns, skip_row, skip_tag, begin_copy, take_data, end_copy, has_room};

/* ---- the command ---- */

/* The log since an old checkpoint could be larger than the pages that have changed. */
static Status run_command(OwnBackup *b, Replication *r)
{
    const char *command =
        b->is_incremental ? "BASE_BACKUP (SPARSE, MANIFEST 'yes', CHECKPOINT 'fast', LABEL 'scheduled, incremental')"
                          : "BASE_BACKUP (SPARSE, MANIFEST 'yes', LABEL 'scheduled, full')";
    bool is_sql = false;
    TRY(replication_submit(r, str_from(command), &is_sql));
    b->is_recorded = true;
    for (ReplNext next = {REPL_MORE, 0}; next.step != REPL_DONE;) {
        if (next.step == REPL_WAIT) {
            os_sleep_us(MIN(next.wait_us, SLEEP_US_MAX));
        }
        TRY(replication_step(r, true, &next));
    }
    return ST_OK;
}

static Status run_in_session(Engine *e, OwnBackup *b, Session *s)
{
    Replication *r = replication_open(s, &OUTPUT, b);
    const Status st = r != NULL ? run_command(b, r) : err_set(b->cx->err, ST_OUT_OF_MEMORY, NULL);
    if (st != ST_OK && b->cx->err->status == ST_OK) {
        err_copy(b->cx->err, session_error(s));
    }
    for (SessionNotice notice; session_next_notice(s, &notice);) {
        log_error(engine_log(e), LOG_WARNING, &notice.error, "taking the scheduled backup");
    }
    replication_close(r);
    return st;
}

static Status open_session(Ctx *cx, Engine *e, int32_t pid, Session **out_session)
{
    /* The callers read the warnings. */
    const SessionOptions options = {.application_name = "scheduled backup",
                                    .database = "",
                                    .pid = pid,
                                    .origin.replication = REPLICATION_PHYSICAL,
                                    WORKER_SETTINGS("client_min_messages", "warning")};
    return session_open_worker(e, 0, &options, cx->err, out_session);
}

Status own_backup_run(Engine *e, OwnBackup *io_backup)
{
    Session *s = NULL;
    TRY(open_session(io_backup->cx, e, io_backup->pid, &s));
    const Status st = run_in_session(e, io_backup, s);
    session_close(s);
    return st;
}

Status own_backup_flush_archives(Ctx *cx, Engine *e, int32_t pid, Error *out_problem)
{
    Archiver *archiver = store_archiver(engine_store(e));
    Session *s = NULL;
    SessionNotice notice;
    bool is_done = true;
    err_clear(out_problem);
    TRY(open_session(cx, e, pid, &s));
    while (session_next_notice(s, &notice)) {
        /* Those of the login say nothing about an archive. */
    }
    const Status st = group_archives_flush(s);
    if (st != ST_OK) {
        err_copy(cx->err, session_error(s));
    }
    if (session_next_notice(s, &notice)) {
        err_copy(out_problem, &notice.error);
    }
    session_close(s);
    TRY(st == ST_OK && archiver != NULL ? archiver_flush(cx, archiver, &is_done) : st);
    if (!is_done) {
        err_clear(out_problem);
        (void)err_set(out_problem, ST_WARNING, "the log is not archived: see the server's log");
    }
    return ST_OK;
}
