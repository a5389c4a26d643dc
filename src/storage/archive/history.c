/*
 * storage/archive/history.c: the lineage of a store, in memory and in its file.
 *
 * A store without the file has its first history, whose id is the beginning of the store's random uuid.
 */
#include <stdio.h>

#include "base/try.h"
#include "storage/archive/archive_file.h"
#include "storage/archive/archive_int.h"
#include "storage/archive/history_fork.h"
#include "storage/archive/text.h"

#define LINEAGE_MAGIC UINT64_C(0x3154534948424452) /* "RDBHIST1" */

/* The entries follow, and a checksum of all that. */
typedef struct LineageHeader {
    uint64_t magic;
    uint8_t uuid[16];
    uint32_t n_entries;
    uint16_t unsettled, n_copies;
} LineageHeader;
STATIC_ASSERT(sizeof(LineageHeader) == 32, "on-disk format");

void history_id_text(HistoryId id, char out[HISTORY_TEXT_BYTES])
{
    (void)snprintf(out, HISTORY_TEXT_BYTES, "%016llx", (unsigned long long)id.v);
}

bool history_id_parse(Str text, HistoryId *out_id)
{
    uint64_t value = 0;
    if (text.len != HISTORY_TEXT_BYTES - 1 || !hex_parse(text, &value) || value == 0) {
        return false;
    }
    out_id->v = value;
    return true;
}

/* ---- the file ---- */

void lineage_write(const Lineage *lineage, StrBuf *out)
{
    LineageHeader h = {.magic = LINEAGE_MAGIC,
                       .n_entries = (uint32_t)lineage->entries.n,
                       .unsettled = lineage->unsettled,
                       .n_copies = lineage->n_copies};
    ASSERT(out->len == 0);
    memcpy(h.uuid, lineage->uuid, sizeof h.uuid);
    strbuf_append(out, &h, sizeof h);
    strbuf_append(out, lineage->entries.v, lineage->entries.n * sizeof(HistoryEntry));
    const uint64_t checksum = wal_hash(out->p, out->len);
    strbuf_append(out, &checksum, sizeof checksum);
}

Status lineage_parse(Ctx *cx, Str bytes, const char *name, Lineage *io_lineage)
{
    LineageHeader h = {0};
    if (bytes.len >= sizeof h) {
        memcpy(&h, bytes.p, sizeof h);
    }
    const size_t summed = sizeof h + (size_t)h.n_entries * sizeof(HistoryEntry);
    if (h.magic != LINEAGE_MAGIC || h.n_entries <= h.n_copies || bytes.len != summed + sizeof(uint64_t) ||
        load_u64(bytes.p + summed) != wal_hash(bytes.p, summed)) {
        return err_set(cx->err, ST_CORRUPTED, "file \"%s\" is damaged", name);
    }
    if (!VEC_RESERVE(&io_lineage->entries, h.n_entries)) {
        return ctx_nomem(cx, summed);
    }
    memcpy(io_lineage->entries.v, bytes.p + sizeof h, summed - sizeof h);
    io_lineage->entries.n = h.n_entries;
    io_lineage->unsettled = h.unsettled != 0;
    io_lineage->n_copies = h.n_copies;
    memcpy(io_lineage->uuid, h.uuid, sizeof h.uuid);
    return ST_OK;
}

size_t lineage_find(const Lineage *lineage, HistoryId id)
{
    for (size_t i = lineage->entries.n; i-- > 0;) { /* one entry for each restore that this directory descends from */
        if (lineage->entries.v[i].id.v == id.v) {
            return i;
        }
    }
    return lineage->entries.n;
}

Lsn lineage_leaves_at(const Lineage *lineage, size_t index)
{
    ASSERT(index < lineage->entries.n);
    return index + 1 < lineage->entries.n ? lineage->entries.v[index + 1].fork : LSN_MAX;
}

static Status save(Ctx *cx, Store *s, const Lineage *lineage)
{
    StrBuf bytes;
    strbuf_init(&bytes, s->budget);
    lineage_write(lineage, &bytes);
    const Status st =
        bytes.failed ? ctx_nomem(cx, bytes.len) : side_file_write(cx, s->vfs, HISTORY_FILE, strbuf_str(&bytes));
    strbuf_done(&bytes);
    return st;
}

static Status lineage_read(Ctx *cx, Vfs *directory, const char *name, Lineage *io_lineage)
{
    StrBuf bytes;
    strbuf_init(&bytes, cx->budget);
    Status st = side_file_read(cx, directory, name, &bytes);
    st = st == ST_OK ? lineage_parse(cx, strbuf_str(&bytes), name, io_lineage) : st;
    strbuf_done(&bytes);
    return st;
}

Status lineage_read_archived(Ctx *cx, Vfs *archive, HistoryId id, Lineage *io_lineage)
{
    const ArchiveName name = archive_name(&(ArchiveEntry){.kind = ARCHIVE_LINEAGE, .history = id});
    bool exists = false;
    TRY(vfs_exists(archive, name.text, cx->err, &exists));
    if (!exists) {
        const Status st =
            err_set(cx->err, ST_FILE_NOT_FOUND, "archive \"%s\" has no history %.16s: file \"%s\" is missing",
                    vfs_root(archive), name.text, name.text);
        err_hint(cx->err, "\"rustdb archive list\" shows its histories.");
        return st;
    }
    TRY(lineage_read(cx, archive, name.text, io_lineage));
    if (io_lineage->entries.v[io_lineage->entries.n - 1].id.v != id.v) {
        return err_set(cx->err, ST_CORRUPTED, "file \"%s\" describes another history", name.text);
    }
    return ST_OK;
}

static Status load_file(Ctx *cx, Store *s)
{
    Lineage *lineage = &s->retention->lineage;
    TRY(lineage_read(cx, s->vfs, HISTORY_FILE, lineage));
    if (memcmp(lineage->uuid, s->control.uuid, sizeof lineage->uuid) != 0) {
        return err_set(cx->err, ST_CORRUPTED, "file \"" HISTORY_FILE "\" belongs to another data directory");
    }
    return ST_OK;
}

static HistoryId random_id(void)
{
    HistoryId id;
    os_random_bytes(&id.v, sizeof id.v);
    id.v += id.v == 0;
    return id;
}

static Status add(Ctx *cx, Lineage *lineage, HistoryEntry entry)
{
    return VEC_PUSH(&lineage->entries, entry) ? ST_OK : ctx_nomem(cx, sizeof entry);
}

Status history_load(Ctx *cx, Store *s)
{
    Lineage *lineage = &s->retention->lineage;
    bool exists = false;
    memcpy(lineage->uuid, s->control.uuid, sizeof lineage->uuid);
    if (s->config.salvage != NULL) { /* a repair may lose commits, so no earlier history leads to its result */
        lineage->unsettled = true;
        TRY(add(cx, lineage, (HistoryEntry){.id = random_id(), .time_us = os_wall_us()}));
        return save(cx, s, lineage);
    }
    TRY(vfs_exists(s->vfs, HISTORY_FILE, cx->err, &exists));
    const uint64_t first = load_u64(s->control.uuid);
    return exists ? load_file(cx, s) : add(cx, lineage, (HistoryEntry){.id = {first + (first == 0)}});
}

/* ---- forks ---- */

Status history_fork(Ctx *cx, Store *s, Lsn fork, WalPlace place)
{
    Lineage *lineage = &s->retention->lineage;
    /* Those that begin at the fork or later share nothing of their own with the new one. */
    while (lineage->entries.n > 1 && lsn_le(fork, lineage->entries.v[lineage->entries.n - 1].fork)) {
        lineage->entries.n--;
    }
    TRY(add(cx, lineage, (HistoryEntry){random_id(), fork, place, os_wall_us()}));
    lineage->unsettled = true;
    lineage->n_copies = 0;
    return save(cx, s, lineage);
}

static Status save_with_copy(Ctx *cx, Store *s, Lsn fork, WalPlace place, Lineage *io_next)
{
    const Lineage *lineage = &s->retention->lineage;
    const HistoryEntry *own = &lineage->entries.v[lineage->entries.n - 1];
    memcpy(io_next->uuid, lineage->uuid, sizeof lineage->uuid);
    io_next->unsettled = lineage->unsettled;
    io_next->n_copies = (uint16_t)(lineage->n_copies + (lineage->n_copies < UINT16_MAX));
    for (size_t i = 0; i < lineage->entries.n; i++) {
        TRY(add(cx, io_next, lineage->entries.v[i]));
    }
    /* The parent may have archived nothing of its own yet. */
    TRY(add(cx, io_next,
            (HistoryEntry){random_id(), lsn_max(fork, own->fork), place_before(place, own->place) ? own->place : place,
                           os_wall_us()}));
    return save(cx, s, io_next);
}

Status history_fork_copy(Ctx *cx, Store *s, Lsn fork, WalPlace place)
{
    struct Retention *r = s->retention;
    Lineage next = {.entries.budget = s->budget};
    const Status st = save_with_copy(cx, s, fork, place, &next);
    if (st == ST_OK) {
        const Lineage previous = r->lineage;
        mutex_lock(&r->lineage_mutex);
        r->lineage = next;
        mutex_unlock(&r->lineage_mutex);
        next = previous;
    }
    VEC_DONE(&next.entries);
    return st;
}

bool history_is_unsettled(const Store *s)
{
    return s->retention->lineage.unsettled;
}

Status history_settle(Ctx *cx, Store *s)
{
    s->retention->lineage.unsettled = false;
    return save(cx, s, &s->retention->lineage);
}

/* ---- positions ---- */

static const Lineage *lock_lineage(const Store *s)
{
    mutex_lock(&s->retention->lineage_mutex);
    return &s->retention->lineage;
}

static void unlock_lineage(const Store *s)
{
    mutex_unlock(&s->retention->lineage_mutex);
}

HistoryId store_history(const Store *s)
{
    const Lineage *lineage = lock_lineage(s);
    const HistoryId id = lineage->entries.v[lineage->entries.n - 1].id;
    unlock_lineage(s);
    return id;
}

Lsn history_shared_until(const Store *s, HistoryId id)
{
    const Lineage *lineage = lock_lineage(s);
    const size_t at = lineage_find(lineage, id);
    const Lsn until = at < lineage->entries.n ? lineage_leaves_at(lineage, at) : LSN_NONE;
    unlock_lineage(s);
    return until;
}

Status history_check_position(Store *s, HistoryId id, Lsn position, Error *err)
{
    char text[HISTORY_TEXT_BYTES];
    const Lsn shared = history_shared_until(s, id);
    if (shared.v != 0 && lsn_le(position, lsn_min(shared, wal_end(s)))) {
        return ST_OK;
    }
    history_id_text(id, text);
    const Status st = err_set(err, ST_SNAPSHOT_TOO_OLD, "position %s@%s is not in the history of this server",
                              position_text(position).text, text);
    if (shared.v == 0) {
        err_detail(err, "The server does not descend from that history.");
    } else if (shared.v == LSN_MAX.v) {
        err_detail(err, "The log ends before it.");
    } else {
        err_detail(err, "The server was restored from a backup, and left that history at %s.",
                   position_text(shared).text);
    }
    return st;
}

bool store_history_is_fork(const Store *s)
{
    const Lineage *lineage = lock_lineage(s);
    const bool is_fork = lineage->entries.n - lineage->n_copies > 1;
    unlock_lineage(s);
    return is_fork;
}

bool store_continues_history(const Store *s, HistoryId id)
{
    const Lineage *lineage = lock_lineage(s);
    const size_t at = lineage_find(lineage, id);
    const bool continues = at < lineage->entries.n && at + 1 + lineage->n_copies >= lineage->entries.n;
    unlock_lineage(s);
    return continues;
}
