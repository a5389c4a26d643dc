/*
 * storage/archive/archiver.c: when rounds of archiving run, and what is counted of them.
 */
#include "storage/archive/archiver.h"

#include <stdio.h>

#include "base/try.h"
#include "os/shell.h"
#include "s3/location.h"
#include "storage/archive/backup_status.h"
#include "storage/archive/copies.h"
#include "storage/archive/shipper.h"

enum {
    LOOK_US = 200000,
    RETRY_US = 1000000,
    COMPLAIN_EVERY_US = 60000000,
    FLUSH_WAIT_US = 30000000,
    INTERRUPT_LOOK_US = 20000,
    STOP_WAIT_US = 25000000,
    STOP_COMMAND_WAIT_US = 5000000,
};

typedef struct Settings {
    StrBuf directory, command;
    S3Config s3;
    int64_t timeout_us;
    bool may_give_up, is_turned_off, is_folder;
} Settings;

struct Archiver {
    Store *store;
    void (*watch_clock)(void *arg, Ctx *cx);
    void *arg;
    OsThread *thread;
    _Atomic uint32_t interrupt;
    _Atomic bool is_one_of_several;

    Mutex mutex; /* RANK_TASK: down to `stats` */
    Cond wake, done;
    Settings wanted;
    bool has_new_settings, has_directory, has_command, stop, stopped;
    uint64_t requests, served;
    ArchiverStats stats;

    /* The thread's own. */
    Settings settings;
    Shipper shipper;
    Vfs *bucket; /* kept between rounds, for its connection; may be NULL */
    int64_t due_us, complained_us;
    bool has_checked_copy, has_recorded_directory, has_had_directory;
};

/* ---- settings ---- */

static void settings_done(Settings *settings)
{
    strbuf_done(&settings->directory);
    strbuf_done(&settings->command);
}

static void settings_init(Settings *settings, Budget *budget)
{
    *settings = (Settings){0};
    strbuf_init(&settings->directory, budget);
    strbuf_init(&settings->command, budget);
}

static void settings_swap(Settings *a, Settings *b)
{
    const Settings other = *a;
    *a = *b;
    *b = other;
}

/* A full disk must not keep the archiver from releasing WAL, so the record may have to wait. */
static Status follow_directory(Ctx *cx, Archiver *a, bool archives)
{
    if (a->store->wal->entries != NULL) {
        return archives ? copy_check_node(cx, a->store) : ST_OK;
    }
    TRY(a->has_checked_copy ? ST_OK : copy_check_directory(cx, a->store));
    a->has_checked_copy = true;
    if (archives && !a->has_recorded_directory) {
        a->has_recorded_directory = copy_record_directory(cx, a->store);
    }
    return ST_OK;
}

static Status refuse_to_end(Ctx *cx)
{
    const Status st = err_set(cx->err, ST_CONFIG_FILE_ERROR,
                              "the cluster has an archive, but archive_directory is not set on its leader");
    err_hint(cx->err, "Set it with ALTER SYSTEM. To end the archive, set it to ''.");
    return st;
}

/* Takes or gives up the hold on the log. */
static Status follow_settings(Ctx *cx, Archiver *a, const Settings *settings)
{
    Store *s = a->store;
    const ArchiveState *state = &s->retention->archive;
    TRY(follow_directory(cx, a, settings->directory.len > 0));
    if (settings->directory.len > 0) {
        const bool has_state = state->history.v == store_history(s).v;
        a->has_had_directory = true;
        return has_state ? ST_OK : archive_state_begin(cx, s);
    }
    if (state->next.segment == 0) {
        return ST_OK;
    }
    if (state->directory != 0 && !settings->may_give_up) {
        log_line(s->log, LOG_WARNING, "archive_directory is not set, so the log is kept until a server archives it");
        return ST_OK;
    }
    if (state->directory != 0 && s->wal->entries != NULL && !a->has_had_directory && !settings->is_turned_off) {
        return refuse_to_end(cx);
    }
    if (state->directory != 0) {
        log_line(s->log, LOG_WARNING, "archive_directory is not set any more; the archive ends here");
    }
    a->shipper.attached = 0;
    a->shipper.has_pending = false;
    return archive_state_remove(cx, s);
}

/* ---- the command ---- */

/* It runs in the archive, so %p is made of the same harmless characters as %f, whatever the directory is called. */
static void expand_command(const char *command, const char *name, StrBuf *out)
{
    for (const char *at = command; *at != '\0'; at++) {
        if (at[0] == '%' && (at[1] == 'p' || at[1] == 'f')) {
            strbuf_printf(out, "%s%s", *++at == 'p' ? "./" : "", name);
        } else {
            at += at[0] == '%' && at[1] == '%';
            strbuf_putc(out, *at);
        }
    }
}

static Status run_command(Ctx *cx, const Settings *settings, const char *name)
{
    StrBuf command;
    int status = 0;
    strbuf_init(&command, cx->budget);
    expand_command(settings->command.p, name, &command);
    const Status st =
        command.failed ? ctx_nomem(cx, command.len) : shell_run(cx, settings->directory.p, command.p, &status);
    strbuf_done(&command);
    if (st == ST_OK && status != 0) {
        return err_set(cx->err, ST_SYSTEM_ERROR, "archive_command failed for file \"%s\" with exit code %d", name,
                       status);
    }
    return st;
}

/* Shipper.finished */
static Status file_finished(void *arg, Ctx *cx, const ArchiveEntry *file)
{
    Archiver *a = arg;
    const ArchiveName name = archive_name(file);
    TRY(a->settings.command.len > 0 ? run_command(cx, &a->settings, name.text) : ST_OK);
    mutex_lock(&a->mutex);
    a->stats.archived++;
    a->stats.last_archived_us = os_wall_us();
    memcpy(a->stats.last_archived, name.text, sizeof name.text);
    mutex_unlock(&a->mutex);
    return ST_OK;
}

/* ---- rounds ---- */

static Status create_parent(Ctx *cx, const StrBuf *path)
{
    const char *slash = strrchr(path->p, '/');
    StrBuf parent;
    ASSERT(slash != NULL);
    strbuf_init(&parent, cx->budget);
    strbuf_append(&parent, path->p, (size_t)(slash - path->p) + (slash == path->p));
    const Status st = parent.failed ? ctx_nomem(cx, path->len) : vfs_create_root(parent.p, cx->err);
    strbuf_done(&parent);
    return st;
}

static void close_bucket(Archiver *a)
{
    vfs_free(a->bucket);
    a->bucket = NULL;
}

/* Under new settings the same address may name a folder of another service. */
static Status attempt_in_bucket(Ctx *cx, Archiver *a, uint64_t directory)
{
    ASSERT(a->settings.command.len == 0);
    if (a->bucket == NULL) {
        a->shipper.attached = 0;
        TRY(location_open(cx, &a->settings.s3, a->settings.directory.p, true, &a->bucket));
    }
    const Status st = shipper_round(cx, &a->shipper, a->bucket, directory);
    if (st != ST_OK) {
        close_bucket(a);
    }
    return st;
}

static Status attempt(Ctx *cx, Archiver *a)
{
    const StrBuf *path = &a->settings.directory;
    const uint64_t directory = wal_hash(path->p, path->len) | 1;
    Vfs *archive;
    /* An archive that has been used and is gone, such as one that is not mounted, is not made anew. */
    /* But where a command takes the files away, each node of a cluster may have a directory of its own. */
    const bool is_new = a->store->retention->archive.directory != directory ||
                        (a->store->wal->entries != NULL && a->settings.command.len > 0 && a->shipper.seen_segment == 0);
    a->shipper.files_may_leave = a->settings.command.len > 0;
    a->shipper.finishes_marks = a->shipper.files_may_leave && atomic_load(&a->is_one_of_several);
    if (s3_is_address(strbuf_str(path))) {
        return attempt_in_bucket(cx, a, directory);
    }
    TRY(is_new && a->settings.is_folder && a->settings.command.len > 0 ? create_parent(cx, path) : ST_OK);
    TRY(vfs_open_data_dir(cx->budget, path->p, is_new, cx->err, &archive));
    const Status st = shipper_round(cx, &a->shipper, archive, directory);
    vfs_free(archive);
    return st;
}

static Status archive_log(Ctx *cx, Archiver *a)
{
    if (a->watch_clock != NULL) {
        a->watch_clock(a->arg, cx);
    }
    a->shipper.has_rival = false;
    const Status st = attempt(cx, a);
    if (!a->shipper.has_rival) {
        return st;
    }
    err_clear(cx->err);
    TRY(copy_begin_history(cx, a->store, "another copy of this data directory has written to the archive"));
    return attempt(cx, a);
}

/* Any round of a leader may be its last. A single server that has not failed spares itself a write in each round. */
static void save_status(Archiver *a, int64_t complete_us, bool is_failing)
{
    const bool saves_time = is_failing || a->store->wal->entries != NULL;
    backup_status_set_archive(a->store, (ArchiveStatus){saves_time ? complete_us : 0, is_failing});
}

static void note_outcome(Ctx *cx, Archiver *a, Status st)
{
    const int64_t now_us = os_monotonic_us();
    mutex_lock(&a->mutex);
    const bool was_failing = a->stats.failing_since_us != 0;
    if (st != ST_OK) {
        a->stats.failed++;
        a->stats.last_failed_us = os_wall_us();
        (void)snprintf(a->stats.last_failed, sizeof a->stats.last_failed, "%s",
                       a->shipper.current.history.v != 0 ? archive_name(&a->shipper.current).text : "");
    }
    a->stats.losses = a->shipper.n_losses;
    a->stats.complete_us = st == ST_OK && a->has_directory ? os_wall_us() : a->stats.complete_us;
    a->stats.failing_since_us = st == ST_OK ? 0 : was_failing ? a->stats.failing_since_us : a->stats.last_failed_us;
    const int64_t complete_us = a->stats.complete_us;
    mutex_unlock(&a->mutex);
    atomic_store(&a->store->retention->archive_fails, st != ST_OK);
    save_status(a, complete_us, st != ST_OK);
    if (st != ST_OK && (!was_failing || now_us - a->complained_us >= COMPLAIN_EVERY_US)) {
        a->complained_us = now_us;
        log_error(a->store->log, LOG_WARNING, cx->err, "archiving the log; it is kept until that succeeds");
    } else if (st == ST_OK && was_failing) {
        log_line(a->store->log, LOG_INFO, "archiving the log works again");
        wal_release_kept(a->store, UINT64_MAX);
    }
    err_clear(cx->err);
}

static void take_turn(Ctx *cx, Archiver *a, bool asked)
{
    const bool failing = atomic_load(&a->store->retention->archive_fails);
    const bool due = asked || os_monotonic_us() >= a->due_us;
    const bool archives = a->settings.directory.len > 0;
    if (store_failed(a->store) || !(due || (archives && !failing && shipper_has_work(&a->shipper)))) {
        return;
    }
    const int64_t begin_us = os_monotonic_us();
    Status st = follow_settings(cx, a, &a->settings);
    a->shipper.is_asked = asked;
    st = st == ST_OK && archives ? archive_log(cx, a) : st;
    if (st != ST_OK && atomic_load(&a->interrupt) != 0) {
        log_line(a->store->log, LOG_WARNING, "the archive is not complete; the next start archives the rest");
        return;
    }
    note_outcome(cx, a, st);
    if (st != ST_OK) {
        a->due_us = os_monotonic_us() + RETRY_US;
    } else {
        a->due_us = archives && a->settings.timeout_us > 0 ? begin_us + a->settings.timeout_us : INT64_MAX;
    }
}

static void archiver_main(void *arg)
{
    Archiver *a = arg;
    Error err;
    Ctx cx;
    err_clear(&err);
    ctx_init(&cx, &err, a->store->budget, NULL);
    cx.intr = &a->interrupt;
    mutex_lock(&a->mutex);
    while (!a->stop || a->served < a->requests) {
        const uint64_t requests = a->requests;
        const bool is_reloaded = a->has_new_settings, asked = a->served < requests || is_reloaded;
        if (is_reloaded) {
            settings_swap(&a->settings, &a->wanted);
            a->has_new_settings = false;
        }
        mutex_unlock(&a->mutex);
        if (is_reloaded) {
            close_bucket(a);
        }
        take_turn(&cx, a, asked);
        mutex_lock(&a->mutex);
        a->served = requests;
        cond_broadcast(&a->done);
        if (!a->stop && a->served == a->requests && !a->has_new_settings) {
            (void)cond_wait_for(&a->wake, &a->mutex, LOOK_US);
        }
    }
    a->stopped = true;
    cond_broadcast(&a->done);
    mutex_unlock(&a->mutex);
}

/* ---- for other threads ---- */

static Status take_settings(Ctx *cx, Archiver *a, Settings *io_settings)
{
    if (a->thread == NULL) {
        const Status st = follow_settings(cx, a, io_settings);
        if (io_settings->directory.len == 0 && st == ST_OK) {
            return st;
        }
        err_clear(cx->err); /* the thread tries again */
    }
    const int64_t saved_us = backup_status(a->store).archive.complete_us;
    mutex_lock(&a->mutex);
    a->has_directory = io_settings->directory.len > 0;
    a->has_command = io_settings->command.len > 0;
    if (!a->has_directory) {
        a->stats.complete_us = 0;
    } else if (a->stats.complete_us == 0) {
        a->stats.complete_us = saved_us != 0 ? saved_us : os_wall_us();
    }
    settings_swap(&a->wanted, io_settings);
    a->has_new_settings = true;
    cond_signal(&a->wake);
    mutex_unlock(&a->mutex);
    return a->thread == NULL ? os_thread_start("archiver", archiver_main, a, cx->err, &a->thread) : ST_OK;
}

Status archiver_configure(Ctx *cx, Archiver *a, const ArchiverConfig *config)
{
    Settings settings;
    settings_init(&settings, a->store->budget);
    strbuf_puts(&settings.directory, config->directory);
    strbuf_puts(&settings.command, config->command);
    settings.s3 = config->s3;
    settings.s3.tries_twice = true; /* an outage shows at once, and the round is repeated */
    settings.timeout_us = config->timeout_us;
    settings.may_give_up = config->may_give_up;
    settings.is_turned_off = config->is_turned_off;
    settings.is_folder = config->is_folder;
    const Status st = settings.directory.failed || settings.command.failed ? ctx_nomem(cx, strlen(config->command))
                                                                           : take_settings(cx, a, &settings);
    settings_done(&settings);
    return st;
}

Status archiver_new(Ctx *cx, Store *s, const ArchiverConfig *config, Archiver **out_archiver)
{
    Archiver *a = mem_alloc0(s->budget, sizeof *a);
    if (a == NULL) {
        return ctx_nomem(cx, sizeof *a);
    }
    a->store = s;
    a->watch_clock = config->watch_clock;
    a->arg = config->arg;
    a->shipper = (Shipper){.store = s, .finished = file_finished, .arg = a};
    mutex_init(&a->mutex, RANK_TASK);
    cond_init(&a->wake);
    cond_init(&a->done);
    settings_init(&a->wanted, s->budget);
    settings_init(&a->settings, s->budget);
    const Status st = archiver_configure(cx, a, config);
    if (st != ST_OK) {
        archiver_free(a, false);
        return st;
    }
    atomic_store(&s->retention->archiver, a);
    *out_archiver = a;
    return ST_OK;
}

Archiver *store_archiver(Store *s)
{
    return atomic_load(&s->retention->archiver);
}

void archiver_set_is_one_of_several(Archiver *a, bool is_one_of_several)
{
    if (a != NULL) {
        atomic_store(&a->is_one_of_several, is_one_of_several);
    }
}

static void stop_thread(Archiver *a, bool last_round)
{
    mutex_lock(&a->mutex);
    const int64_t until_us = os_monotonic_us() + (a->has_command ? STOP_COMMAND_WAIT_US : STOP_WAIT_US);
    a->stop = true;
    a->requests += last_round;
    cond_signal(&a->wake);
    while (last_round && !a->stopped && os_monotonic_us() < until_us) {
        (void)cond_wait_for(&a->done, &a->mutex, LOOK_US);
    }
    mutex_unlock(&a->mutex);
    atomic_store(&a->interrupt, INTR_TERMINATE);
    os_thread_join(a->thread);
}

void archiver_free(Archiver *a, bool last_round)
{
    if (a == NULL) {
        return;
    }
    if (a->thread != NULL) {
        stop_thread(a, last_round);
    }
    atomic_store(&a->store->retention->archiver, NULL);
    close_bucket(a);
    settings_done(&a->wanted);
    settings_done(&a->settings);
    cond_done(&a->wake);
    cond_done(&a->done);
    mutex_done(&a->mutex);
    mem_free(a->store->budget, a, sizeof *a);
}

Status archiver_flush(Ctx *cx, Archiver *a, bool *out_done)
{
    const int64_t until_us = os_monotonic_us() + FLUSH_WAIT_US;
    Status st = ST_OK;
    ctx_wait_begin(cx, WAIT_LOG);
    mutex_lock(&a->mutex);
    const uint64_t mine = a->has_directory || a->stats.failing_since_us != 0 ? ++a->requests : 0;
    cond_signal(&a->wake);
    while (st == ST_OK && a->served < mine && os_monotonic_us() < until_us) {
        (void)cond_wait_for(&a->done, &a->mutex, INTERRUPT_LOOK_US);
        st = ctx_interrupted(cx);
    }
    *out_done = mine == 0 || (a->served >= mine && a->stats.failing_since_us == 0);
    mutex_unlock(&a->mutex);
    ctx_wait_end(cx);
    return st;
}

void archiver_stats(Archiver *a, ArchiverStats *out_stats)
{
    *out_stats = (ArchiverStats){0};
    if (a == NULL) {
        return;
    }
    mutex_lock(&a->mutex);
    *out_stats = a->stats;
    mutex_unlock(&a->mutex);
    const uint64_t oldest = atomic_load(&a->store->retention->archive_segment);
    const uint64_t current = atomic_load(&a->store->wal->segment);
    const uint64_t unarchived = atomic_load(&a->store->retention->unarchived), durable = wal_durable(a->store).v;
    const uint64_t segment_bytes = a->store->config.wal_segment_bytes;
    const uint64_t segments = oldest != 0            ? current - oldest
                              : unarchived < durable ? (durable - unarchived) / segment_bytes
                                                     : 0;
    out_stats->held_bytes = segments * segment_bytes;
}
