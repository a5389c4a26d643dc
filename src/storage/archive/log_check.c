/*
 * storage/archive/log_check.c: see log_check.h.
 */
#include "storage/archive/log_check.h"

#include <stdlib.h>

#include "base/try.h"
#include "s3/s3.h"
#include "storage/archive/archive_int.h"
#include "storage/archive/text.h"

enum { FILE_COST_BYTES = 512 << 10 }; /* what the requests for one file count as */

typedef struct Checker {
    Ctx *cx;
    Vfs *archive;
    LogCheck *check;
    Error *damage;
    ArchiveEntries entries, log;
    Lineage lineage;
    StrBuf bytes;
} Checker;

Status check_note_damage(Ctx *cx, Status st, Error *io_damage)
{
    if (st != ST_CORRUPTED && st != ST_FILE_NOT_FOUND) {
        return st;
    }
    if (io_damage->status == ST_OK) {
        err_copy(io_damage, cx->err);
    }
    err_clear(cx->err);
    return ST_OK;
}

static const ArchiveEntry *newest_of(const Checker *c, ArchiveKind kind)
{
    for (size_t i = c->entries.n; i-- > 0;) {
        if (c->entries.v[i].kind == kind && c->entries.v[i].history.v == c->check->history.v) {
            return &c->entries.v[i];
        }
    }
    return NULL;
}

/* ---- reading ---- */

static Status read_small_files(Checker *c)
{
    const ArchiveEntry *keyring = newest_of(c, ARCHIVE_KEYRING);
    KeyringLabel label;
    TRY(lineage_read_archived(c->cx, c->archive, c->check->history, &c->lineage));
    if (keyring == NULL) {
        return ST_OK;
    }
    TRY(side_file_read(c->cx, c->archive, archive_name(keyring).text, &c->bytes));
    return keyring_peek(strbuf_str(&c->bytes), NULL, &label) == ST_OK
               ? ST_OK
               : err_set(c->cx->err, ST_CORRUPTED, "archive file \"%s\" is damaged", archive_name(keyring).text);
}

/* Makes the files those of the listing, and keeps what is known of them. */
static Status follow_listing(Checker *c)
{
    CheckedFiles *known = &c->check->files, files = {.budget = known->budget};
    size_t first = 0;
    TRY(archive_select(c->cx, &c->entries, ARCHIVE_LOG, c->check->history, &c->log));
    TRY(archive_seek(c->cx, c->archive, &c->log, c->check->oldest, &first));
    for (size_t i = first; i < c->log.n; i++) {
        const CheckedFile unread = {.entry = c->log.v[i], .verdict = ST_END};
        const CheckedFile *file =
            known->n > 0 ? bsearch(&unread, known->v, known->n, sizeof unread, archive_entry_order) : NULL;
        if (!VEC_PUSH(&files, file != NULL ? *file : unread)) {
            VEC_DONE(&files);
            return ctx_nomem(c->cx, sizeof unread);
        }
    }
    VEC_DONE(known);
    *known = files;
    return ST_OK;
}

static Status read_file(Checker *c, CheckedFile *file)
{
    ArchiveHeader h = {0};
    TRY(ctx_interrupted(c->cx));
    const Status st = archive_file_read(c->cx, c->archive, &file->entry, &h, &c->bytes);
    if (st == ST_OK) {
        const Block first = block_parse((uint8_t *)c->bytes.p, c->bytes.len);
        *file = (CheckedFile){file->entry, ST_OK,       h.stored_bytes,  h.start,
                              h.end,       first.chain, h.last_checksum, h.complete_us};
        return ST_OK;
    }
    TRY(st == S3_COLD ? ST_OK : check_note_damage(c->cx, st, c->damage));
    err_clear(c->cx->err);
    file->verdict = st == S3_COLD ? S3_COLD : ST_CORRUPTED;
    return ST_OK;
}

/* The stride is a power of two, so that each file keeps its turn while the archive grows. Damaged files are always read. */
static Status read_files(Checker *c, CheckPass pass)
{
    const CheckedFiles *files = &c->check->files;
    uint64_t bytes = 0, stride = 1;
    for (size_t i = 0; i < files->n; i++) {
        bytes += files->v[i].bytes + FILE_COST_BYTES;
    }
    while (bytes / stride > CHECK_REREAD_BYTES) {
        stride *= 2;
    }
    for (size_t i = 0; i < files->n; i++) {
        CheckedFile *file = &files->v[i];
        const uint64_t turn = wal_hash(&file->entry.place, sizeof file->entry.place);
        if (file->verdict == ST_END && os_monotonic_us() > pass.deadline_us) {
            return ST_WOULD_BLOCK;
        }
        if (file->verdict == ST_END || file->verdict == ST_CORRUPTED ||
            (pass.number != 0 && (turn + pass.number) % stride == 0)) {
            TRY(read_file(c, file));
        }
    }
    return ST_OK;
}

/* ---- runs ---- */

/* Files may overlap. */
static bool continues(const CheckedFile *last, const CheckedFile *next)
{
    return place_is_stream(next->entry.place) ? lsn_le(next->start, last->end)
                                              : next->first_chain == last->last_checksum ||
                                                    place_before(next->entry.place, archive_entry_end(&last->entry));
}

static void note_gap(const Checker *c, const CheckedFile *last, const ArchiveEntry *next)
{
    if (c->damage->status == ST_OK) {
        (void)err_set(c->damage, ST_CORRUPTED, "the archive is incomplete: log is missing between %s and file \"%s\"",
                      position_text(last->end).text, archive_name(next).text);
    }
}

/* The mark tells whether the newest files are missing, and how long the server was idle since. */
static void reach_mark(const Checker *c, const CheckedFile *last, LogRun *io_run)
{
    const ArchiveEntry *mark = newest_of(c, ARCHIVE_MARK);
    if (mark == NULL) {
        return;
    }
    if (place_before(place_is_stream(mark->place) ? stream_place(last->end) : archive_entry_end(&last->entry),
                     mark->place)) {
        note_gap(c, last, mark);
        io_run->is_cut_off = true;
    } else if ((int64_t)mark->last > io_run->complete_us) {
        io_run->complete_us = (int64_t)mark->last;
    }
}

/* Follows the run that begins with the intact file *io_index, and moves that index behind it. Returns the end of its log. */
static Lsn follow_run(const Checker *c, size_t *io_index, LogRun *out_run)
{
    const CheckedFiles *files = &c->check->files;
    const CheckedFile *last = &files->v[*io_index];
    *out_run = (LogRun){.start = last->start, .complete_us = last->complete_us};
    while (++*io_index < files->n) {
        const CheckedFile *next = &files->v[*io_index];
        if (next->verdict != ST_OK || !continues(last, next)) {
            if (next->verdict == ST_OK) {
                note_gap(c, last, &next->entry);
            }
            out_run->is_cut_off = true;
            return last->end;
        }
        last = place_before(archive_entry_end(&last->entry), archive_entry_end(&next->entry)) ? next : last;
        out_run->complete_us = next->complete_us != 0 ? next->complete_us : out_run->complete_us;
    }
    reach_mark(c, last, out_run);
    return last->end;
}

static void find_run(const Checker *c)
{
    LogCheck *check = c->check;
    bool has_cold = false;
    for (size_t i = 0; i < check->files.n;) {
        LogRun run;
        if (check->files.v[i].verdict != ST_OK) {
            has_cold |= check->files.v[i++].verdict == S3_COLD;
            continue;
        }
        const Lsn end = follow_run(c, &i, &run);
        run.is_behind = lsn_lt(end, check->position);
        if (lsn_le(run.start, check->position) && !(run.is_behind && run.is_cut_off)) {
            check->run = run;
        }
    }
    check->run.follows_cold = has_cold;
}

static Status check_all(Checker *c, CheckPass pass)
{
    TRY(archive_list(c->cx, c->archive, &c->entries));
    const Status st = read_small_files(c);
    if (st != ST_OK) { /* a new backup would not help */
        return check_note_damage(c->cx, st, c->damage);
    }
    TRY(follow_listing(c));
    TRY(read_files(c, pass));
    c->check->run.is_cut_off = true;
    find_run(c);
    return ST_OK;
}

Status log_check_run(Ctx *cx, Vfs *archive, CheckPass pass, LogCheck *io_check, Error *io_damage)
{
    Checker c = {.cx = cx, .archive = archive, .check = io_check, .damage = io_damage};
    c.entries.budget = c.log.budget = c.lineage.entries.budget = cx->budget;
    strbuf_init(&c.bytes, cx->budget);
    io_check->run = (LogRun){.start = LSN_MAX};
    const Status st = check_all(&c, pass);
    strbuf_done(&c.bytes);
    VEC_DONE(&c.lineage.entries);
    VEC_DONE(&c.log);
    VEC_DONE(&c.entries);
    return st;
}
