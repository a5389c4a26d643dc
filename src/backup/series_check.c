/*
 * backup/series_check.c: see series_check.h.
 */
#include "backup/series_check.h"

#include "backup/groups.h"
#include "backup/verify.h"
#include "base/minmax.h"
#include "base/try.h"
#include "s3/location.h"

enum { REREAD_BACKUPS = 64, HOME = 1 };

typedef struct GroupLabel {
    uint32_t group;
    BackupLabel label;
} GroupLabel;

typedef struct CheckedBackup {
    SeriesEntry entry;
    PackedCheck packed;
    bool is_read;           /* to its end, at least once */
    Status own, verdict;    /* without and with its bases: ST_OK, ST_CORRUPTED or S3_COLD */
    uint64_t version;       /* a hash of its version file; 0 = it and the labels have not been read */
    VEC(GroupLabel) labels; /* home's first */
} CheckedBackup;

typedef struct CheckedLog {
    LogCheck check;
    Lsn earliest; /* that any check has found the log whole from */
} CheckedLog;

typedef struct Checker {
    Ctx *cx;
    SeriesMemory *memory;
    SeriesCheck *check;
    const char *first_cold; /* the name of a backup whose descriptor is cold; NULL = none */
} Checker;

static void forget_backups(SeriesMemory *memory)
{
    for (size_t i = 0; i < memory->backups.n; i++) {
        VEC_DONE(&memory->backups.v[i].labels);
    }
    if (memory->backups.budget != NULL) {
        VEC_DONE(&memory->backups);
    }
}

void series_memory_reset(SeriesMemory *memory)
{
    forget_backups(memory);
    for (size_t i = 0; i < memory->logs.n; i++) {
        VEC_DONE(&memory->logs.v[i].check.files);
    }
    if (memory->logs.budget != NULL) {
        VEC_DONE(&memory->logs);
    }
    *memory = (SeriesMemory){0};
}

static void note_damage(const Checker *c, const SeriesEntry *entry, const char *what)
{
    if (c->check->damage.status == ST_OK) {
        (void)err_set(&c->check->damage, ST_CORRUPTED, "backup \"%s\" %s", entry->name, what);
    }
}

/* ---- backups ---- */

/* Takes what is known of a backup out of the memory, whose backups before *io_index are older. */
static CheckedBackup recall(const Checker *c, const SeriesEntry *entry, size_t *io_index)
{
    CheckedBackup found = {.labels.budget = c->cx->budget};
    for (; *io_index < c->memory->backups.n; ++*io_index) {
        CheckedBackup *known = &c->memory->backups.v[*io_index];
        if (series_order(&known->entry, entry) > 0) {
            break;
        }
        if (strcmp(known->entry.name, entry->name) == 0 && known->entry.info.id == entry->info.id) {
            const CheckedBackup unread = found;
            found = *known;
            *known = unread;
        }
    }
    found.entry = *entry;
    return found;
}

static Status follow_series(Checker *c)
{
    const Series *series = c->check->series;
    SeriesMemory now = {.backups.budget = c->cx->budget};
    if (!VEC_RESERVE(&now.backups, series->n)) {
        return ctx_nomem(c->cx, series->n * sizeof(CheckedBackup));
    }
    for (size_t i = 0, known = 0; i < series->n; i++) {
        const SeriesEntry *entry = &series->v[i];
        if (entry->state == SERIES_COMPLETE) {
            now.backups.v[now.backups.n++] = recall(c, entry, &known);
        } else if (entry->state == SERIES_UNREADABLE) {
            note_damage(c, entry, "cannot be read");
        } else if (entry->state == SERIES_COLD && c->first_cold == NULL) {
            c->first_cold = entry->name;
        }
    }
    forget_backups(c->memory);
    c->memory->backups = now.backups;
    return ST_OK;
}

/* Returns `st` unless it says something about the backup. */
static Status judge(const Checker *c, Status st, Status *out_verdict)
{
    TRY(st == S3_COLD ? ST_OK : check_note_damage(c->cx, st, &c->check->damage));
    err_clear(c->cx->err);
    *out_verdict = st == ST_FILE_NOT_FOUND ? ST_CORRUPTED : st;
    return ST_OK;
}

static Status read_own(const Checker *c, CheckedBackup *b, uint64_t reread_bytes)
{
    Vfs *folder = NULL;
    Status st = location_open_folder(c->cx, c->check->folder, b->entry.name, false, &folder);
    if (st == ST_OK) {
        st =
            packed_check(c->cx, folder, b->is_read ? reread_bytes : UINT64_MAX, c->check->pass.deadline_us, &b->packed);
        vfs_free(folder);
    }
    TRY(judge(c, st, &b->own));
    b->is_read |= st == ST_OK && b->packed.next_chunk == 0;
    return st == ST_OK && !b->is_read ? ST_WOULD_BLOCK : ST_OK;
}

/* The base is nearly always the backup before. */
static Status verdict_of_base(const Checker *c, const CheckedBackup *b)
{
    for (const CheckedBackup *base = b; base > c->memory->backups.v;) {
        if ((--base)->entry.info.id == b->packed.base_id) {
            return base->verdict;
        }
    }
    if (c->first_cold != NULL && strcmp(c->first_cold, b->entry.name) < 0) {
        return S3_COLD;
    }
    note_damage(c, &b->entry, "needs a base that is missing");
    return ST_CORRUPTED;
}

static Status read_labels(Ctx *cx, Vfs *files, GroupNumbers *groups, CheckedBackup *b)
{
    b->labels.n = 0;
    TRY(backup_list_groups(cx, files, groups));
    for (size_t i = 0; i <= groups->n; i++) {
        GroupLabel own = {i > 0 ? groups->v[i - 1] : HOME, b->entry.info.label};
        TRY(i > 0 ? backup_read_group_label(cx, files, own.group, &own.label) : ST_OK);
        TRY(VEC_PUSH(&b->labels, own) ? ST_OK : ctx_nomem(cx, sizeof own));
    }
    return series_hash_version(cx, files, &b->version);
}

/* Opens the backup with its bases, as a restore does. */
static Status read_chain(const Checker *c, CheckedBackup *b)
{
    GroupNumbers groups = {.budget = c->cx->budget};
    Manifest manifest;
    Vfs *files = NULL;
    TRY(os_monotonic_us() > c->check->pass.deadline_us ? ST_WOULD_BLOCK : ST_OK);
    TRY(series_open_files(c->cx, c->check->folder, &b->entry, &files));
    manifest_init(&manifest, c->cx->budget);
    Status st = backup_verify_names(c->cx, files, &manifest);
    st = st == ST_OK ? read_labels(c->cx, files, &groups, b) : st;
    manifest_done(&manifest);
    VEC_DONE(&groups);
    vfs_free(files);
    return st;
}

/* The backups of the newest chain have their turn in each pass. */
static bool has_turn(const Checker *c, const CheckedBackup *b)
{
    const size_t n = c->memory->backups.n;
    const uint64_t pass = c->check->pass.number;
    return pass != 0 && (b->entry.info.full_us == c->memory->backups.v[n - 1].entry.info.full_us ||
                         (b->entry.info.id + pass) % (n / REREAD_BACKUPS + 1) == 0);
}

static Status check_backups(const Checker *c)
{
    double turn_bytes = 1;
    for (size_t i = 0; i < c->memory->backups.n; i++) {
        const CheckedBackup *b = &c->memory->backups.v[i];
        turn_bytes += b->is_read && has_turn(c, b) ? (double)b->entry.info.stored_bytes : 0;
    }
    const double share = turn_bytes > CHECK_REREAD_BYTES ? CHECK_REREAD_BYTES / turn_bytes : 1;
    for (size_t i = 0; i < c->memory->backups.n; i++) {
        CheckedBackup *b = &c->memory->backups.v[i];
        if ((!b->is_read && b->own == ST_OK) || b->own == ST_CORRUPTED || has_turn(c, b)) {
            TRY(read_own(c, b, (uint64_t)(share * (double)b->entry.info.stored_bytes)));
        }
        b->verdict = b->own == ST_OK && b->entry.info.depth > 0 ? verdict_of_base(c, b) : b->own;
        TRY(b->verdict == ST_OK && b->version == 0 ? judge(c, read_chain(c, b), &b->verdict) : ST_OK);
        c->check->n_intact += b->verdict == ST_OK;
    }
    return ST_OK;
}

/* ---- the span ---- */

static bool has_same_setup(const CheckedBackup *a, const CheckedBackup *b)
{
    bool is_same = a->version == b->version && a->labels.n == b->labels.n;
    for (size_t i = 0; is_same && i < a->labels.n; i++) {
        is_same = a->labels.v[i].label.history.v == b->labels.v[i].label.history.v;
    }
    return is_same;
}

/* An expired backup that a bucket still locks may have lost its log. */
static const CheckedBackup *oldest_candidate(const Checker *c, const CheckedBackup *newest)
{
    const SeriesEntry *kept = series_oldest_kept(c->check->series, c->check->retained_us);
    const CheckedBackup *b = newest;
    while (b > c->memory->backups.v && b[-1].verdict == ST_OK && has_same_setup(b - 1, b) &&
           (kept == NULL || series_order(&b[-1].entry, kept) >= 0)) {
        b--;
    }
    return b;
}

static int64_t moment_of(const CheckedBackup *b)
{
    int64_t latest_us = 0;
    for (size_t i = 0; i < b->labels.n; i++) {
        latest_us = MAX(b->labels.v[i].label.stop_us, latest_us);
    }
    return latest_us;
}

static Status check_log(const Checker *c, size_t index, const GroupLabel *oldest, const GroupLabel *newest)
{
    const CheckedLog unread = {{.history = newest->label.history, .files.budget = c->cx->budget}, LSN_MAX};
    Vfs *own = NULL;
    Error damage;
    err_clear(&damage);
    if (index == c->memory->logs.n && !VEC_PUSH(&c->memory->logs, unread)) {
        return ctx_nomem(c->cx, sizeof unread);
    }
    CheckedLog *log = &c->memory->logs.v[index];
    if (log->check.history.v != unread.check.history.v) {
        VEC_DONE(&log->check.files);
        *log = unread;
    }
    log->check.oldest = oldest->label.stop;
    log->check.position = newest->label.stop;
    TRY(index > 0 ? archive_open_group(c->cx, c->check->archive, newest->group, &own) : ST_OK);
    const Status st = log_check_run(c->cx, own != NULL ? own : c->check->archive, c->check->pass, &log->check, &damage);
    vfs_free(own);
    log->earliest = lsn_min(log->earliest, log->check.run.start);
    if (index > 0) {
        (void)backup_name_group(damage.status, newest->group, &damage);
    }
    if (c->check->damage.status == ST_OK && !c->check->log_may_leave) {
        err_copy(&c->check->damage, &damage);
    }
    return st;
}

/* An archive may begin after a backup. That is damage only if an earlier check has seen the log between. */
static bool is_continued(const Checker *c, const CheckedBackup *b)
{
    for (size_t i = 0; i < b->labels.n; i++) {
        const CheckedLog *log = &c->memory->logs.v[i];
        const Lsn stop = b->labels.v[i].label.stop;
        if (lsn_lt(stop, log->check.run.start)) {
            if (lsn_le(log->earliest, stop) && !log->check.run.follows_cold && !c->check->log_may_leave) {
                note_damage(c, &b->entry, "is no longer continued by the archive: log is missing");
            }
            return false;
        }
    }
    return true;
}

static Status follow_archive(const Checker *c, const CheckedBackup *newest)
{
    SeriesCheck *check = c->check;
    const CheckedBackup *oldest = oldest_candidate(c, newest), *first = newest;
    int64_t until_us = INT64_MAX;
    bool is_behind = false;
    for (size_t i = 0; i < newest->labels.n; i++) {
        TRY(check_log(c, i, &oldest->labels.v[i], &newest->labels.v[i]));
        const LogRun *run = &c->memory->logs.v[i].check.run;
        until_us = MIN(run->complete_us, until_us);
        is_behind |= run->is_behind;
        check->needs_backup |= run->is_cut_off && !check->log_may_leave;
    }
    check->is_behind = is_behind && !check->log_may_leave;
    if (is_behind || !is_continued(c, newest)) {
        return ST_OK;
    }
    while (first > oldest && is_continued(c, first - 1)) {
        first--;
    }
    check->from_us = moment_of(first);
    check->until_us = MAX(until_us, check->until_us);
    return ST_OK;
}

Status series_check(Ctx *cx, SeriesMemory *memory, SeriesCheck *io_check)
{
    Checker c = {.cx = cx, .memory = memory, .check = io_check};
    memory->logs.budget = cx->budget;
    err_clear(&io_check->damage);
    TRY(follow_series(&c));
    TRY(check_backups(&c));
    size_t n = memory->backups.n;
    while (n > 0 && memory->backups.v[n - 1].verdict != ST_OK) {
        n--;
    }
    io_check->needs_backup = io_check->needs_full = n < memory->backups.n;
    if (n == 0) {
        return ST_OK;
    }
    io_check->from_us = io_check->until_us = moment_of(&memory->backups.v[n - 1]);
    TRY(io_check->archive != NULL ? follow_archive(&c, &memory->backups.v[n - 1]) : ST_OK);
    if (io_check->needs_full && io_check->until_us >= memory->backups.v[n].entry.info.label.stop_us) {
        io_check->until_us = memory->backups.v[n].entry.info.label.stop_us - 1; /* a restore would choose that one */
    }
    return ST_OK;
}
