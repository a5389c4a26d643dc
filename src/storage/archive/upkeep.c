/*
 * storage/archive/upkeep.c: describing, verifying and pruning an archive, and taking its keyring.
 */
#include "storage/archive/upkeep.h"

#include <stdlib.h>

#include "base/minmax.h"
#include "base/try.h"
#include "s3/location.h"
#include "storage/archive/archive_file.h"
#include "storage/archive/archive_int.h"
#include "storage/archive/text.h"

/* The entries of an archive, and room for reading. */
typedef struct Listing {
    Vfs *archive;
    ArchiveEntries entries, selected;
    Lineage lineage;
    StrBuf bytes;
} Listing;

/* listing_close is needed after a failure too. */
static Status listing_open(Ctx *cx, Vfs *archive, Listing *l)
{
    *l = (Listing){.archive = archive, .entries = {.budget = cx->budget}, .lineage.entries = {.budget = cx->budget}};
    l->selected.budget = cx->budget;
    strbuf_init(&l->bytes, cx->budget);
    return archive_list(cx, archive, &l->entries);
}

static void listing_close(Listing *l)
{
    VEC_DONE(&l->entries);
    VEC_DONE(&l->selected);
    VEC_DONE(&l->lineage.entries);
    strbuf_done(&l->bytes);
}

static Status read_lineage(Ctx *cx, Listing *l, HistoryId id)
{
    l->lineage.entries.n = 0;
    return lineage_read_archived(cx, l->archive, id, &l->lineage);
}

static bool is_of(const ArchiveEntry *entry, ArchiveKind kind, HistoryId id)
{
    return entry->kind == kind && entry->history.v == id.v;
}

/* ---- describing ---- */

static Status describe_one(Ctx *cx, Listing *l, HistoryId id, ArchivedHistory *out)
{
    const ArchiveEntry *oldest = NULL, *newest = NULL;
    ArchiveHeader header = {0};
    TRY(read_lineage(cx, l, id));
    const HistoryEntry *own = &l->lineage.entries.v[l->lineage.entries.n - 1];
    *out = (ArchivedHistory){.id = id, .fork = own->fork, .fork_us = own->time_us, .is_copy = l->lineage.n_copies > 0};
    out->parent.v = l->lineage.entries.n > 1 ? own[-1].id.v : 0;
    for (size_t i = 0; i < l->entries.n; i++) {
        const ArchiveEntry *entry = &l->entries.v[i];
        if (is_of(entry, ARCHIVE_LOG, id)) {
            oldest = oldest != NULL ? oldest : entry;
            newest = entry;
            out->n_files++;
        } else if (is_of(entry, ARCHIVE_MARK, id)) {
            out->complete_us = (int64_t)entry->last;
        }
    }
    if (oldest == NULL) {
        return ST_OK;
    }
    TRY(archive_header_read(cx, l->archive, oldest, &header));
    out->start = header.start;
    TRY(archive_header_read(cx, l->archive, newest, &header));
    out->end = header.end;
    out->complete_us = MAX(header.complete_us, out->complete_us);
    return ST_OK;
}

static Status add_history(Ctx *cx, ArchivedHistories *io_histories, ArchivedHistory history)
{
    return VEC_PUSH(io_histories, history) ? ST_OK : ctx_nomem(cx, sizeof history);
}

static int by_fork_time(const void *a, const void *b)
{
    const ArchivedHistory *x = a, *y = b;
    return (x->fork_us > y->fork_us) - (x->fork_us < y->fork_us);
}

Status archive_describe(Ctx *cx, Vfs *archive, ArchivedHistories *io_histories)
{
    Listing l;
    Status st = listing_open(cx, archive, &l);
    for (size_t i = 0; st == ST_OK && i < l.entries.n; i++) {
        ArchivedHistory history = {0};
        if (l.entries.v[i].kind == ARCHIVE_LINEAGE) {
            st = describe_one(cx, &l, l.entries.v[i].history, &history);
            st = st == ST_OK ? add_history(cx, io_histories, history) : st;
        }
    }
    listing_close(&l);
    if (io_histories->n > 1) {
        qsort(io_histories->v, io_histories->n, sizeof(ArchivedHistory), by_fork_time);
    }
    return st;
}

Status archive_describe_history(Ctx *cx, Vfs *archive, HistoryId id, ArchivedHistory *out_history)
{
    Listing l;
    ArchivedHistory history = {0};
    Status st = listing_open(cx, archive, &l);
    st = st == ST_OK ? describe_one(cx, &l, id, &history) : st;
    listing_close(&l);
    TRY(st);
    *out_history = history;
    return ST_OK;
}

/* ---- successors ---- */

static bool may_succeed(const Lineage *lineage, const uint8_t uuid[16], const BackupLabel *label)
{
    const size_t at = lineage_find(lineage, label->history), last = lineage->entries.n - 1;
    return memcmp(lineage->uuid, uuid, sizeof lineage->uuid) == 0 && at != last &&
           ((at < last && lsn_le(label->stop, lineage_leaves_at(lineage, at))) ||
            lineage->entries.v[last].time_us > label->stop_us);
}

static Status describe_successors(Ctx *cx, Listing *l, const BackupLabel *label, ArchivedHistories *io_histories)
{
    uint8_t uuid[sizeof l->lineage.uuid];
    TRY(read_lineage(cx, l, label->history));
    memcpy(uuid, l->lineage.uuid, sizeof uuid);
    for (const ArchiveEntry *e = l->entries.v; e < l->entries.v + l->entries.n; e++) {
        ArchivedHistory own = {0}, other = {0};
        if (e->kind != ARCHIVE_LINEAGE) {
            continue;
        }
        TRY(read_lineage(cx, l, e->history));
        if (may_succeed(&l->lineage, uuid, label)) {
            TRY(describe_one(cx, l, e->history, &other));
        }
        if (other.n_files > 0 && io_histories->n == 0) {
            TRY(describe_one(cx, l, label->history, &own));
            TRY(add_history(cx, io_histories, own));
        }
        if (other.n_files > 0) {
            TRY(add_history(cx, io_histories, other));
        }
    }
    return ST_OK;
}

Status archive_describe_successors(Ctx *cx, Vfs *archive, const BackupLabel *label, ArchivedHistories *io_histories)
{
    Listing l;
    ASSERT(io_histories->n == 0);
    Status st = listing_open(cx, archive, &l);
    if (st == ST_OK) {
        st = describe_successors(cx, &l, label, io_histories);
    }
    listing_close(&l);
    return st;
}

Status archive_read_path(Ctx *cx, Vfs *archive, HistoryId id, HistoryPath *io_path)
{
    Lineage lineage = {.entries.budget = cx->budget};
    Status st = lineage_read_archived(cx, archive, id, &lineage);
    for (size_t i = 0; st == ST_OK && i < lineage.entries.n; i++) {
        const HistoryStep step = {lineage.entries.v[i].id, lineage_leaves_at(&lineage, i)};
        st = VEC_PUSH(io_path, step) ? ST_OK : ctx_nomem(cx, sizeof step);
    }
    VEC_DONE(&lineage.entries);
    return st;
}

bool history_path_has(const HistoryPath *path, HistoryId id, Lsn end)
{
    for (size_t i = 0; i < path->n; i++) {
        if (path->v[i].id.v == id.v) {
            return lsn_le(end, path->v[i].until);
        }
    }
    return false;
}

/* ---- verifying ---- */

static Status refuse_gap(Ctx *cx, const LogTail *tail, const ArchiveEntry *next)
{
    return err_set(cx->err, ST_CORRUPTED, "the archive is incomplete: log is missing between %s and file \"%s\"",
                   position_text(tail->end).text, archive_name(next).text);
}

/* Its first block beyond the tail must chain to it. The tail is zero before the first file. */
static Status verify_log(Ctx *cx, Listing *l, const ArchiveEntry *entry, LogTail *io_tail)
{
    ArchiveHeader header;
    WalPlace place = entry->place;
    TRY(archive_file_read(cx, l->archive, entry, &header, &l->bytes));
    if (place_is_stream(place)) {
        if (io_tail->place.segment != 0 && lsn_lt(io_tail->end, header.start)) {
            return refuse_gap(cx, io_tail, entry);
        }
        const Lsn end = lsn_max(io_tail->end, header.end);
        *io_tail = (LogTail){stream_place(end), 0, end};
        return ST_OK;
    }
    for (size_t at = 0; at < l->bytes.len;) {
        const Block block = block_parse((uint8_t *)l->bytes.p + at, l->bytes.len - at);
        if (place_before(place, io_tail->place)) {
            at += block.len;
            place.offset += block.padded_len;
            continue;
        }
        if (io_tail->place.segment != 0 && block.chain != io_tail->chain) {
            return refuse_gap(cx, io_tail, entry);
        }
        *io_tail = (LogTail){archive_entry_end(entry), header.last_checksum, header.end};
        break;
    }
    return ST_OK;
}

static Status read_keyring(Ctx *cx, Vfs *directory, const char *name, StrBuf *out_bytes, KeyringLabel *out_label)
{
    TRY(side_file_read(cx, directory, name, out_bytes));
    return keyring_peek(strbuf_str(out_bytes), NULL, out_label) == ST_OK
               ? ST_OK
               : err_set(cx->err, ST_CORRUPTED, "file \"%s\" is damaged, or has a later format", name);
}

Status archive_verify(Ctx *cx, Vfs *archive, HistoryId id, void (*progress)(void *arg, uint64_t done, uint64_t total),
                      void *arg)
{
    Listing l;
    LogTail tail = {0};
    KeyringLabel label;
    Status st = listing_open(cx, archive, &l);
    st = st == ST_OK ? read_lineage(cx, &l, id) : st;
    for (size_t i = 0; st == ST_OK && i < l.entries.n; i++) {
        const ArchiveEntry *entry = &l.entries.v[i];
        if (is_of(entry, ARCHIVE_LOG, id)) {
            st = verify_log(cx, &l, entry, &tail);
        } else if (is_of(entry, ARCHIVE_KEYRING, id)) {
            st = read_keyring(cx, archive, archive_name(entry).text, &l.bytes, &label);
        } else if (is_of(entry, ARCHIVE_MARK, id) && tail.place.segment != 0 &&
                   place_before(place_is_stream(entry->place) ? stream_place(tail.end) : tail.place, entry->place)) {
            st = refuse_gap(cx, &tail, entry);
        }
        progress(arg, i + 1, l.entries.n);
    }
    listing_close(&l);
    return st;
}

/* ---- pruning ---- */

/* The first `n` of the selected files, the oldest first. */
static Status remove_selected(Ctx *cx, const Listing *l, size_t n, bool dry_run, uint64_t *io_files)
{
    for (size_t done = 0; done < n;) {
        ArchiveName texts[S3_BATCH_MAX];
        const char *names[S3_BATCH_MAX] = {0};
        size_t n_names = 0;
        for (; n_names < S3_BATCH_MAX && done < n; n_names++) {
            texts[n_names] = archive_name(&l->selected.v[done++]);
            names[n_names] = texts[n_names].text;
        }
        TRY(dry_run ? ST_OK : location_remove_files(cx, l->archive, names, n_names));
        *io_files += n_names;
    }
    return ST_OK;
}

/* The newest file stays, by which the archiver knows its own archive. A damaged one goes if a later one may. */
static Status prune_history(Ctx *cx, Listing *l, HistoryId id, Lsn before, bool dry_run, uint64_t *io_files)
{
    size_t first_kept = 0;
    l->selected.n = 0;
    TRY(archive_select(cx, &l->entries, ARCHIVE_LOG, id, &l->selected));
    TRY(archive_seek(cx, l->archive, &l->selected, before, &first_kept));
    return remove_selected(cx, l, first_kept, dry_run, io_files);
}

/*
 * Marks pile up where archive_command copies them, or a bucket locks them. The newest says all that they do, and a server may be
 * renaming that one. Under a lock the latest ones always remain.
 */
static Status prune_marks(Ctx *cx, Listing *l, HistoryId id, bool dry_run, uint64_t *io_files)
{
    l->selected.n = 0;
    TRY(archive_select(cx, &l->entries, ARCHIVE_MARK, id, &l->selected));
    const Status st = l->selected.n > 0 ? remove_selected(cx, l, l->selected.n - 1, dry_run, io_files) : ST_OK;
    TRY(location_keeps_object(l->archive, st) ? ST_OK : st);
    err_clear(cx->err);
    return ST_OK;
}

/* Locked log must not keep the marks from being removed, so they go first. */
static Status prune_both(Ctx *cx, Listing *l, HistoryId id, Lsn before, bool dry_run, uint64_t *io_files)
{
    TRY(prune_marks(cx, l, id, dry_run, io_files));
    return prune_history(cx, l, id, before, dry_run, io_files);
}

Status archive_prune(Ctx *cx, Vfs *archive, const BackupLabel *oldest, bool dry_run, uint64_t *out_files)
{
    Listing l;
    *out_files = 0;
    Status st = listing_open(cx, archive, &l);
    st = st == ST_OK ? read_lineage(cx, &l, oldest->history) : st;
    for (size_t i = 0; st == ST_OK && i < l.lineage.entries.n; i++) {
        const HistoryEntry *entry = &l.lineage.entries.v[i];
        const Lsn before = i + 1 < l.lineage.entries.n ? lsn_min(entry[1].fork, oldest->start) : oldest->start;
        st = prune_both(cx, &l, entry->id, before, dry_run, out_files);
    }
    listing_close(&l);
    return st == ST_OK && !dry_run ? vfs_sync_dir(archive, "", cx->err) : st;
}

Status archive_prune_own(Ctx *cx, Vfs *archive, const BackupLabel *oldest)
{
    Listing l;
    uint64_t files = 0;
    Status st = listing_open(cx, archive, &l);
    st = st == ST_OK ? prune_both(cx, &l, oldest->history, oldest->start, false, &files) : st;
    listing_close(&l);
    return st == ST_OK ? vfs_sync_dir(archive, "", cx->err) : st;
}

/* ---- the keyring ---- */

/* Generations can be compared within one history. A later history has all the keys of the log before its fork. */
static Status take_keyring(Ctx *cx, Listing *l, HistoryId id, const BackupLabel *label, Vfs *copy)
{
    const ArchiveEntry *newest = NULL;
    KeyringLabel own = {0}, archived = {0};
    bool has_own = false;
    for (size_t i = 0; i < l->entries.n; i++) {
        newest = is_of(&l->entries.v[i], ARCHIVE_KEYRING, id) ? &l->entries.v[i] : newest;
    }
    TRY(vfs_exists(copy, KEYRING_FILE, cx->err, &has_own));
    TRY(has_own ? read_keyring(cx, copy, KEYRING_FILE, &l->bytes, &own) : ST_OK);
    if (newest == NULL || (id.v == label->history.v && newest->last <= own.generation)) {
        return ST_OK;
    }
    TRY(read_keyring(cx, l->archive, archive_name(newest).text, &l->bytes, &archived));
    return side_file_write(cx, copy, KEYRING_FILE, strbuf_str(&l->bytes));
}

Status archive_take_keyring(Ctx *cx, Vfs *archive, HistoryId id, const BackupLabel *label, Vfs *copy)
{
    Listing l;
    Status st = listing_open(cx, archive, &l);
    st = st == ST_OK ? read_lineage(cx, &l, id) : st;
    st = st == ST_OK ? take_keyring(cx, &l, id, label, copy) : st;
    listing_close(&l);
    return st;
}
