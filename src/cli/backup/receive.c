/*
 * cli/backup/receive.c: sends BASE_BACKUP, and hands what comes back to an Unpacker.
 */
#include <inttypes.h>
#include <libgen.h>
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

#include "backup/unpack.h"
#include "base/try.h"
#include "cli/backup/backup_int.h"
#include "storage/archive/side_file.h"

typedef struct Receiver {
    Shell *shell;
    Ctx cx; /* its error is the first failure, ours or the server's */
    Unpacker *unpacker;
    StrBuf manifest;
    bool is_in_manifest, is_complete;
    uint64_t done_bytes, total_bytes;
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

static Status take_data(Receiver *r, Str bytes)
{
    if (r->is_in_manifest) {
        strbuf_append(&r->manifest, bytes.p, bytes.len);
        return r->manifest.failed || r->manifest.len > SIDE_FILE_BYTES_MAX ? ctx_nomem(&r->cx, r->manifest.len) : ST_OK;
    }
    r->done_bytes += bytes.len;
    progress_show(&r->progress, r->done_bytes, r->total_bytes);
    return unpack_add(r->unpacker, bytes);
}

static Status take_zeros(Receiver *r, Str count)
{
    if (count.len != sizeof(uint64_t)) {
        return err_set(r->cx.err, ST_PROTOCOL_VIOLATION, "the server has sent an invalid message");
    }
    r->done_bytes += load_be64(count.p);
    progress_show(&r->progress, r->done_bytes, r->total_bytes);
    return unpack_add_zeros(r->unpacker, load_be64(count.p));
}

static void on_copy_out(void *arg, Str message)
{
    Receiver *r = arg;
    if (message.len == 0 || r->cx.err->status != ST_OK) {
        return;
    }
    const char kind = message.p[0];
    const Str body = {message.p + 1, message.len - 1};
    r->is_in_manifest |= kind == 'm';
    if ((kind == 'd' ? take_data(r, body) : kind == 'z' ? take_zeros(r, body) : ST_OK) != ST_OK) {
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

static void write_command(const BackupJob *job, StrBuf *out)
{
    strbuf_printf(out, "BASE_BACKUP (PROGRESS, SPARSE, MANIFEST 'yes', CHECKPOINT '%s', VERIFY_CHECKSUMS %d, ",
                  job->checkpoint, job->verifies);
    if (job->max_mb_per_s != 0) {
        strbuf_printf(out, "MAX_RATE %" PRIu64 ", ", job->max_mb_per_s * 1024);
    }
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
    write_command(job, &command);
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
    return unpack_finish(r->unpacker, strbuf_str(&r->manifest));
}

/* ---- the directory ---- */

static Status refuse_name(void *arg, const char *name)
{
    return strcmp(name, "lost+found") == 0 ? ST_OK : (*(bool *)arg = true, ST_END);
}

static Status check_is_empty(Vfs *backup, Error *err)
{
    bool is_occupied = false;
    const Status st = vfs_list(backup, "", refuse_name, &is_occupied, err);
    if (!is_occupied) {
        return st;
    }
    err_clear(err);
    return err_set(err, ST_FILE_EXISTS, "directory \"%s\" exists but is not empty", vfs_root(backup));
}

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

static Status fill_directory(Receiver *r, const BackupJob *job, Vfs *backup)
{
    TRY(check_is_empty(backup, r->cx.err));
    vfs_make_private(backup, NULL);
    TRY(unpack_open(&r->cx, backup, &r->unpacker));
    const Status st = transfer(r, job);
    unpack_close(r->unpacker);
    if (st != ST_OK) {
        const Status ignored = vfs_list(backup, "", remove_folder, backup, NULL);
        (void)ignored;
        return st;
    }
    return backup_describe(&r->cx, backup, "the backup is complete", r->done_bytes, &r->progress);
}

void backup_receive(Shell *s, const BackupJob *job)
{
    Error err;
    Receiver r = {.shell = s, .progress = {.is_quiet = job->is_quiet, .begin_us = os_monotonic_us()}};
    Vfs *backup = NULL;
    const bool is_new = access(job->directory, F_OK) != 0;
    err_clear(&err);
    ctx_init(&r.cx, &err, &s->budget, NULL);
    strbuf_init(&r.manifest, &s->budget);
    Status st = vfs_open_dir(&s->budget, job->directory, true, &err, &backup);
    if (st == ST_OK) {
        st = is_new ? sync_parent(&r.cx, job->directory) : ST_OK;
        st = st == ST_OK ? fill_directory(&r, job, backup) : st;
        vfs_free(backup);
    }
    strbuf_done(&r.manifest);
    if (st != ST_OK) {
        if (is_new) {
            (void)rmdir(job->directory); /* it fails harmlessly if something is left */
        }
        (void)say_failed("backup", &err);
        s->failed = true;
        s->stopped = atomic_load(&s->cancelled);
    }
}
