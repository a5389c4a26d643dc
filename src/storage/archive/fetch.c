/*
 * storage/archive/fetch.c: putting archived blocks back into segments, each at the place that it had.
 *
 * A block is taken only if it chains to the one before, so a gap or a block of another branch cannot enter the log.
 * Files may overlap. Those of an ancestor count up to the place where its child begins.
 */
#include "storage/archive/fetch.h"

#include "base/minmax.h"
#include "base/try.h"
#include "storage/archive/text.h"
#include "storage/wal/wal_segment.h"

enum { PADDED_BYTES = 1 << 20, STEP_BYTES = 64 << 20, EMPTY_SEGMENTS_MAX = 1000, BY_LSN_BYTES = 2 * WAL_BLOCK_MAX };

static const WalPlace NO_LIMIT = {UINT64_MAX, UINT64_MAX};

static Status check_descent(Ctx *cx, const Store *s, const Lineage *lineage, const BackupLabel *label)
{
    char wanted[HISTORY_TEXT_BYTES], own[HISTORY_TEXT_BYTES];
    const size_t at = lineage_find(lineage, label->history);
    history_id_text(lineage->entries.v[lineage->entries.n - 1].id, wanted);
    history_id_text(label->history, own);
    if (at == lineage->entries.n || memcmp(lineage->uuid, s->control.uuid, sizeof lineage->uuid) != 0) {
        return err_set(cx->err, ST_INVALID_PARAMETER_VALUE, "history %s does not descend from the backup's history %s",
                       wanted, own);
    }
    if (at + 1 < lineage->entries.n && lsn_lt(lineage->entries.v[at + 1].fork, label->stop)) {
        const Status st = err_set(cx->err, ST_INVALID_PARAMETER_VALUE,
                                  "history %s leaves the backup's history at %s, before the backup ends at %s", wanted,
                                  position_text(lineage->entries.v[at + 1].fork).text, position_text(label->stop).text);
        err_hint(cx->err, "Restore an earlier backup.");
        return st;
    }
    return ST_OK;
}

Status fetch_begin(Ctx *cx, Store *s, Vfs *archive, const BackupLabel *label, HistoryId history, LogTail tail, Fetch *f)
{
    Lineage *lineage = &s->retention->lineage;
    *f = (Fetch){.store = s, .archive = archive, .entries = {.budget = s->budget}, .tail = tail};
    strbuf_init(&f->blocks, s->budget);
    f->complete_us = history.v == label->history.v ? label->stop_us : 0;
    f->padded = vmem_alloc(s->budget, PADDED_BYTES);
    if (f->padded == NULL) {
        return ctx_nomem(cx, PADDED_BYTES);
    }
    lineage->entries.n = 0; /* the archive's takes its place */
    TRY(lineage_read_archived(cx, archive, history, lineage));
    TRY(check_descent(cx, s, lineage, label));
    TRY(archive_list(cx, archive, &f->entries));
    const size_t first_history = lineage_find(lineage, label->history);
    if (!fetch_needs_lsns(f, first_history)) {
        return ST_OK;
    }
    uint8_t *room = vmem_alloc(s->budget, BY_LSN_BYTES);
    if (room == NULL) {
        return ctx_nomem(cx, BY_LSN_BYTES);
    }
    f->by_lsn =
        (LsnFetch){.made = room, .opened = room + WAL_BLOCK_MAX, .history = first_history, .junction = label->stop};
    f->tail.end = label->stop;
    return ST_OK;
}

void fetch_done(Fetch *f)
{
    if (f->store == NULL) {
        return;
    }
    file_close(f->segment);
    if (f->padded != NULL) {
        vmem_free(f->store->budget, f->padded, PADDED_BYTES);
    }
    if (f->by_lsn.made != NULL) {
        vmem_free(f->store->budget, f->by_lsn.made, BY_LSN_BYTES);
    }
    strbuf_done(&f->blocks);
    VEC_DONE(&f->entries);
}

Lsn fetch_valid_until(const Fetch *f)
{
    const Lineage *lineage = &f->store->retention->lineage;
    Lsn until = LSN_MAX;
    if (f->by_lsn.made != NULL) {
        return f->tail.end;
    }
    for (size_t i = 1; i < lineage->entries.n; i++) {
        const HistoryEntry *entry = &lineage->entries.v[i];
        if (!place_before(entry->place, f->tail.place) && !place_before(f->tail.place, entry->place)) {
            until = lsn_min(until, entry->fork);
        }
    }
    return until;
}

/* ---- writing segments ---- */

static Status open_segment(Ctx *cx, Fetch *f)
{
    char path[WAL_PATH_BYTES];
    wal_segment_path(f->tail.place.segment, path);
    return f->segment != NULL ? ST_OK : vfs_open(f->store->vfs, path, FILE_CREATE, cx->err, &f->segment);
}

static Status write_padded(Ctx *cx, Fetch *f)
{
    const size_t len = f->padded_len;
    if (len == 0) {
        return ST_OK;
    }
    TRY(open_segment(cx, f));
    TRY(file_write(f->segment, f->padded, len, f->tail.place.offset - len, cx->err));
    f->padded_len = 0;
    return ST_OK;
}

Status fetch_start_segment(Ctx *cx, Fetch *f, const Block *first)
{
    const Store *s = f->store;
    TRY(write_padded(cx, f));
    TRY(f->segment != NULL ? file_sync(f->segment, cx->err) : ST_OK);
    file_close(f->segment);
    f->segment = NULL;
    f->tail.place = (WalPlace){f->tail.place.segment + 1, WAL_SEGMENT_HEADER_BYTES};
    TRY(open_segment(cx, f));
    TRY(file_allocate(f->segment, 0, s->config.wal_segment_bytes, cx->err));
    wal_segment_header(&s->wal->files, f->tail.place.segment, first->start.v, first->chain, f->padded);
    f->padded_len = WAL_SEGMENT_HEADER_BYTES;
    return ST_OK;
}

Status fetch_append(Ctx *cx, Fetch *f, const Block *block)
{
    TRY(f->padded_len + block->padded_len > PADDED_BYTES ? write_padded(cx, f) : ST_OK);
    memcpy(f->padded + f->padded_len, block->bytes, block->len);
    memset(f->padded + f->padded_len + block->len, 0, block->padded_len - block->len);
    f->padded_len += block->padded_len;
    f->tail.place.offset += block->padded_len;
    f->tail.chain = block->checksum;
    f->tail.end = block->end;
    return ST_OK;
}

/* ---- choosing blocks ---- */

static Status gap_before(Ctx *cx, const Fetch *f, const ArchiveEntry *entry)
{
    const Status st =
        err_set(cx->err, ST_CORRUPTED, "the archive is incomplete: log is missing between %s and file \"%s\"",
                position_text(f->tail.end).text, archive_name(entry).text);
    err_detail(cx->err, "The first missing file continues segment %08llx at offset %08llx.",
               (unsigned long long)f->tail.place.segment, (unsigned long long)f->tail.place.offset);
    return st;
}

static Status take_block(Ctx *cx, Fetch *f, const ArchiveEntry *entry, WalPlace place, const Block *block)
{
    const bool follows = !place_before(f->tail.place, place);
    const bool starts =
        place.segment - f->tail.place.segment <= EMPTY_SEGMENTS_MAX && place.offset == WAL_SEGMENT_HEADER_BYTES;
    if (follows && block->chain != f->tail.chain) {
        const Status st = err_set(cx->err, ST_CORRUPTED, "archive file \"%s\" does not continue the log at %s",
                                  archive_name(entry).text, position_text(f->tail.end).text);
        err_detail(cx->err, "Another copy of the data directory has written it.");
        return st;
    }
    if (!follows && (!starts || block->chain != f->tail.chain)) {
        return gap_before(cx, f, entry);
    }
    while (f->tail.place.segment < place.segment) { /* a segment may have no block */
        TRY(fetch_start_segment(cx, f, block));
    }
    return fetch_append(cx, f, block);
}

static Status take_file(Ctx *cx, Fetch *f, const ArchiveEntry *entry, WalPlace limit)
{
    const Store *s = f->store;
    ArchiveHeader header;
    WalPlace place = entry->place;
    TRY(archive_file_read(cx, f->archive, entry, &header, &f->blocks));
    if (memcmp(header.uuid, s->control.uuid, sizeof header.uuid) != 0 ||
        header.end_offset > s->config.wal_segment_bytes) {
        return err_set(cx->err, ST_CORRUPTED, "archive file \"%s\" belongs to another data directory",
                       archive_name(entry).text);
    }
    for (size_t at = 0; at < f->blocks.len && place_before(place, limit);) {
        const Block block = block_parse((uint8_t *)f->blocks.p + at, f->blocks.len - at);
        TRY(place_before(place, f->tail.place) ? ST_OK : take_block(cx, f, entry, place, &block));
        at += block.len;
        place.offset += block.padded_len;
    }
    if (entry->history.v == store_history(s).v && header.complete_us != 0) { /* B7 of restore.c */
        f->complete_us = header.complete_us;
    }
    return ST_OK;
}

/* The place up to which the files of a history count. */
static WalPlace limit_of(const Lineage *lineage, HistoryId id)
{
    const size_t at = lineage_find(lineage, id);
    if (at == lineage->entries.n) {
        return (WalPlace){0};
    }
    return at + 1 < lineage->entries.n ? lineage->entries.v[at + 1].place : NO_LIMIT;
}

/* All files are taken. The marks tell whether the newest ones are missing, and how long the server was idle since. */
static Status reach_end(Ctx *cx, Fetch *f)
{
    const Lineage *lineage = &f->store->retention->lineage;
    const HistoryEntry *own = &lineage->entries.v[lineage->entries.n - 1];
    if (place_before(f->tail.place, own->place)) {
        return gap_before(cx, f, &(ArchiveEntry){.kind = ARCHIVE_LINEAGE, .history = own->id});
    }
    for (size_t i = 0; i < f->entries.n; i++) {
        const ArchiveEntry *mark = &f->entries.v[i];
        if (mark->kind != ARCHIVE_MARK || mark->history.v != own->id.v) {
            continue;
        }
        if (place_before(f->tail.place, mark->place)) {
            return gap_before(cx, f, mark);
        }
        f->complete_us = MAX((int64_t)mark->last, f->complete_us);
    }
    return ST_END;
}

static Status take_files(Ctx *cx, Fetch *f)
{
    for (uint64_t taken = 0; f->next < f->entries.n; f->next++) {
        const ArchiveEntry *entry = &f->entries.v[f->next];
        const WalPlace limit = limit_of(&f->store->retention->lineage, entry->history);
        if (taken >= STEP_BYTES) {
            return ST_OK;
        }
        if (entry->kind == ARCHIVE_LOG && place_before(f->tail.place, archive_entry_end(entry)) &&
            place_before(entry->place, limit) && place_before(f->tail.place, limit)) {
            TRY(take_file(cx, f, entry, limit));
            taken += entry->last - entry->place.offset;
        }
    }
    return reach_end(cx, f);
}

Status fetch_more(Ctx *cx, Fetch *f)
{
    const Status st = f->by_lsn.made != NULL ? fetch_by_lsn(cx, f) : take_files(cx, f);
    if (st != ST_OK && st != ST_END && st != ST_CORRUPTED) {
        return st;
    }
    Error failure;
    Ctx writing = *cx; /* a failure to write outranks the archive's damage, which may lie beyond the target */
    err_clear(&failure);
    writing.err = &failure;
    Status written = write_padded(&writing, f);
    written = written == ST_OK && f->segment != NULL ? file_sync(f->segment, &failure) : written;
    if (written != ST_OK) {
        err_copy(cx->err, &failure);
        return written;
    }
    return st;
}
