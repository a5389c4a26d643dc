/*
 * cli/backup/receive.c: sends BASE_BACKUP, and hands what comes back to an Unpacker.
 */
#include <inttypes.h>
#include <libgen.h>
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

#include "backup/packed/packed.h"
#include "base/try.h"
#include "cli/backup/backup_int.h"
#include "s3/location.h"

typedef struct Receiver {
    Shell *shell;
    Ctx cx; /* its error is the first failure, ours or the server's */
    Unpacker *unpacker;
    bool is_delta, is_complete;
    uint64_t total_bytes;
    Progress progress;
} Receiver;

/* ---- ShellSink ---- */

static void on_columns(void *arg, const ShellColumn *columns, uint32_t n)
{
    (void)arg, (void)columns, (void)n;
}

/* The row of the tablespace has the size in kilobytes. */
static void on_row(void *arg, const Str *values, uint32_t n)
{
    Receiver *r = arg;
    char digits[16] = "";
    if (n == 3 && values[2].p != NULL && values[2].len < sizeof digits) {
        memcpy(digits, values[2].p, values[2].len);
        r->total_bytes = strtoull(digits, NULL, 10) * 1024;
    }
}

static void on_done(void *arg, const char *tag)
{
    ((Receiver *)arg)->is_complete = strcmp(tag, "BASE_BACKUP") == 0;
}

static void on_problem(void *arg, const char *severity, const Error *e)
{
    Receiver *r = arg;
    const bool is_error = strcmp(severity, "ERROR") == 0 || strcmp(severity, "FATAL") == 0;
    if (!is_error) {
        (void)fprintf(stderr, "%s:  %s\n", severity, e->message);
    } else if (r->cx.err->status == ST_OK) {
        err_copy(r->cx.err, e);
    }
}

/* With DELTA the copy goes both ways, and the manifest is the last that the server sends. */
static Status answer(Receiver *r, char kind, Str body)
{
    Client *server = link_wire_client(r->shell->link);
    BlockHash hashes[BLOCKS_ASKED_MAX];
    size_t n = 0;
    if (kind != 'q') {
        return kind == 'm' ? client_send(server, 'c', "", 0, r->cx.err) : ST_OK;
    }
    TRY(unpack_answer(r->unpacker, body, hashes, &n));
    return client_send(server, 'd', hashes, n * sizeof *hashes, r->cx.err);
}

static Status take_message(Receiver *r, char kind, Str body)
{
    TRY(unpack_message(r->unpacker, kind, body));
    if (kind == 'p' && body.len == sizeof(uint64_t)) {
        progress_show(&r->progress, load_be64(body.p), r->total_bytes);
    }
    return r->is_delta ? answer(r, kind, body) : ST_OK;
}

static void on_copy_out(void *arg, Str message)
{
    Receiver *r = arg;
    if (message.len == 0 || r->cx.err->status != ST_OK) {
        return;
    }
    if (take_message(r, message.p[0], (Str){message.p + 1, message.len - 1}) != ST_OK) {
        r->shell->link->ops->cancel(r->shell->link);
    }
}

static LineResult on_copy_in(void *arg, Str *out_line)
{
    (void)arg, (void)out_line;
    return LINE_ABANDONED;
}

static void on_notification(void *arg, int32_t pid, Str channel, Str payload)
{
    (void)arg, (void)pid, (void)channel, (void)payload;
}

/* ---- the transfer ---- */

static void write_command(const BackupJob *job, bool is_delta, StrBuf *out)
{
    strbuf_printf(out, "BASE_BACKUP (PROGRESS, SPARSE, MANIFEST 'yes', CHECKPOINT '%s', VERIFY_CHECKSUMS %d, ",
                  job->checkpoint, job->verifies);
    if (job->max_mb_per_s != 0) {
        strbuf_printf(out, "MAX_RATE %" PRIu64 ", ", job->max_mb_per_s * 1024);
    }
    strbuf_puts(out, is_delta ? "DELTA, " : "");
    strbuf_puts(out, "LABEL '");
    for (const char *c = job->label; *c != '\0'; c++) {
        strbuf_append(out, *c == '\'' ? "''" : c, *c == '\'' ? 2 : 1);
    }
    strbuf_puts(out, "')");
}

static Status transfer(Receiver *r, const BackupJob *job)
{
    const ShellSink sink = {r, on_columns, on_row, on_done, on_problem, on_copy_out, on_copy_in, on_notification};
    Error *err = r->cx.err;
    StrBuf command;
    strbuf_init(&command, r->cx.budget);
    write_command(job, r->is_delta, &command);
    statement_begin(r->shell);
    const Status st = command.failed ? ctx_nomem(&r->cx, command.len)
                                     : r->shell->link->ops->run(r->shell->link, strbuf_str(&command), &sink, err);
    statement_end(r->shell);
    strbuf_done(&command);
    progress_end(&r->progress);
    TRY(err->status != ST_OK ? err->status : st);
    if (!r->is_complete) {
        return err_set(err, ST_PROTOCOL_VIOLATION, "the server has not completed the backup");
    }
    return unpack_finish(r->unpacker, unpack_manifest(r->unpacker));
}

/* ---- the directory ---- */

/* The directory may be new, so its own name is made durable too. */
static Status sync_parent(Ctx *cx, const char *directory)
{
    char path[PATH_MAX];
    Vfs *parent = NULL;
    (void)snprintf(path, sizeof path, "%s", directory);
    TRY(vfs_open_dir(cx->budget, dirname(path), false, cx->err, &parent));
    const Status st = vfs_sync_dir(parent, "", cx->err);
    vfs_free(parent);
    return st;
}

/* An Unpacker that has failed leaves empty folders. */
static Status remove_folder(void *arg, const char *name)
{
    char path[PATH_MAX];
    if (strcmp(name, "lost+found") != 0 && snprintf(path, sizeof path, "%s/%s", vfs_root(arg), name) < PATH_MAX) {
        (void)rmdir(path); /* it fails harmlessly for anything else */
    }
    return ST_OK;
}

static Status open_packed(Receiver *r, const BackupJob *job, Vfs *backup)
{
    UnpackTarget *target = NULL;
    Vfs *base = NULL;
    TRY(job->base != NULL ? location_open(&r->cx, NULL, job->base, false, &base) : ST_OK);
    const Status st = packed_target_new(&r->cx, backup, base, PACKED_VOLUME_BYTES, &target);
    vfs_free(base);
    return st == ST_OK ? unpack_open_target(&r->cx, target, &r->unpacker) : st;
}

/* An earlier release does not know DELTA. It sends all pages, and the same are stored. */
static Status transfer_changes(Receiver *r, const BackupJob *job)
{
    r->is_delta = true;
    const Status st = transfer(r, job);
    if (st == ST_OK || r->total_bytes > 0 || strcmp(r->cx.err->sqlstate, status_sqlstate(ST_SYNTAX_ERROR)) != 0) {
        return st;
    }
    err_clear(r->cx.err);
    r->is_delta = false;
    return transfer(r, job);
}

static Status fill(Receiver *r, const BackupJob *job, Vfs *backup)
{
    TRY(job->is_packed ? open_packed(r, job, backup) : unpack_open(&r->cx, backup, &r->unpacker));
    const Status st = job->base != NULL ? transfer_changes(r, job) : transfer(r, job);
    atomic_store(&r->shell->interrupts, 0); /* so that what was written can be removed */
    unpack_close(r->unpacker);
    return st;
}

static Status fill_directory(Receiver *r, const BackupJob *job, Vfs *backup)
{
    TRY(backup_require_empty(backup, r->cx.err));
    if (location_is_bucket(backup)) {
        return fill(r, job, backup);
    }
    vfs_make_private(backup, NULL);
    const Status st = fill(r, job, backup);
    if (st != ST_OK) {
        const Status ignored = vfs_list(backup, "", remove_folder, backup, NULL);
        (void)ignored;
    }
    return st;
}

void backup_receive(Shell *s, const BackupJob *job)
{
    Error err;
    Receiver r = {.shell = s, .progress = {.is_quiet = job->is_quiet, .begin_us = os_monotonic_us()}};
    Vfs *backup = NULL;
    const bool is_new = !s3_is_address(str_from(job->directory)) && access(job->directory, F_OK) != 0;
    err_clear(&err);
    ctx_init(&r.cx, &err, &s->budget, NULL);
    r.cx.intr = &s->interrupts; /* the first Ctrl-C makes the count INTR_CANCEL, which ends a wait for a bucket */
    Status st = location_open(&r.cx, NULL, job->directory, true, &backup);
    if (st == ST_OK) {
        st = is_new ? sync_parent(&r.cx, job->directory) : ST_OK;
        st = st == ST_OK ? fill_directory(&r, job, backup) : st;
        vfs_free(backup);
    }
    st = st == ST_OK ? backup_describe(&r.cx, job->directory, "the backup is complete", &r.progress) : st;
    if (st != ST_OK) {
        if (is_new) {
            (void)rmdir(job->directory); /* it fails harmlessly if something is left */
        }
        (void)say_failed("backup", &err);
        s->failed = true;
        s->stopped = atomic_load(&s->cancelled);
    }
}
