/*
 * storage/wal/marks.c: two notes outside the log that say how far the log must reach. Recovery compares them with the end
 * that it finds (wal_end.c).
 *
 * The durable mark, in the control file, is the end of the last flush. It is written after the flush's sync and before
 * any commit is acknowledged, but commits do not wait for the disk to have it. So it is exact after the process was
 * killed, and at most about a second old after a power cut.
 *
 * The page mark, in the data file, is the highest LSN of any page written. It keeps a data file from being used with
 * an older log, which would sooner or later grow past the LSNs of its pages and make them look valid.
 *
 * M1  Neither mark is ever ahead of the durable log. A mark that is missing or damaged says nothing.
 */
#include "base/try.h"
#include "os/mapped.h"
#include "storage/storage_int.h"

enum {
    LOG_MARK_OFFSET = 2 * CONTROL_SLOT_BYTES,
    CONTROL_FILE_BYTES = LOG_MARK_OFFSET + FILE_ALIGN_MAX,
    PAGE_MARK_OFFSET = PAGE_OF_MARK * PAGE_BYTES,
    SYNC_EVERY_US = 1000000,
};

/* Smaller than a sector, so it is never torn. */
typedef struct Mark {
    uint8_t uuid[16];
    uint64_t value[2];
    uint64_t checksum;
} Mark;
STATIC_ASSERT(sizeof(Mark) == 40, "on-disk format");

static Mark mark_make(const Store *s, uint64_t first, uint64_t second)
{
    Mark m = {.value = {first, second}};
    memcpy(m.uuid, s->control.uuid, sizeof m.uuid);
    m.checksum = wal_hash(&m, offsetof(Mark, checksum));
    return m;
}

/* `buffer` has FILE_ALIGN_MAX bytes and is aligned for direct I/O. The values are zero where there is no valid mark. */
static Status mark_read(Ctx *cx, const Store *s, File *file, uint64_t offset, uint8_t *buffer, Mark *out)
{
    uint64_t size;
    Mark found;
    *out = mark_make(s, 0, 0);
    TRY(file_size(file, cx->err, &size));
    if (size < offset + FILE_ALIGN_MAX) {
        return ST_OK;
    }
    TRY(file_read(file, buffer, FILE_ALIGN_MAX, offset, cx->err));
    memcpy(&found, buffer, sizeof found);
    const Mark expected = mark_make(s, found.value[0], found.value[1]);
    if (memcmp(&found, &expected, sizeof found) == 0) {
        *out = found;
    }
    return ST_OK;
}

Status marks_read(Ctx *cx, Store *s)
{
    Mark m;
    TRY(mark_read(cx, s, s->control_file, LOG_MARK_OFFSET, s->writer.buffer, &m));
    s->wal->marked = (WalPlace){m.value[0], m.value[1]};
    TRY(mark_read(cx, s, s->data, PAGE_MARK_OFFSET, s->writer.buffer, &m));
    s->marks.pages = s->marks.log_reached = (Lsn){m.value[0]};
    return ST_OK;
}

static Status write_log_mark(Store *s, Error *err)
{
    const WalPlace end = wal_place(s->wal);
    const Mark m = mark_make(s, end.segment, end.offset);
    if (s->marks.control != NULL) {
        memcpy(s->marks.control + LOG_MARK_OFFSET, &m, sizeof m);
        return ST_OK;
    }
    return file_write(s->control_file, &m, sizeof m, LOG_MARK_OFFSET, err);
}

Status marks_start(Ctx *cx, Store *s)
{
    if (s->wal->entries != NULL) {
        return ST_OK; /* a node's log has its mark in its own file */
    }
    Status st = file_allocate(s->control_file, 0, CONTROL_FILE_BYTES, cx->err);
    if (st == ST_OK) {
        st = write_log_mark(s, cx->err);
    }
    if (st == ST_OK) {
        ASSERT(s->marks.control == NULL);
        s->marks.control = file_map(s->control_file, CONTROL_FILE_BYTES);
    }
    if (st == ST_DISK_FULL) { /* a store must open on a full disk; see M1 */
        err_clear(cx->err);
        return ST_OK;
    }
    return st;
}

void marks_done(Store *s)
{
    file_unmap(s->marks.control, CONTROL_FILE_BYTES);
    s->marks.control = NULL;
}

void marks_note_flush_locked(Store *s)
{
    /* A failure leaves an older mark (M1). If the control file is at fault, the next checkpoint reports it. */
    if (write_log_mark(s, NULL) == ST_OK) {
        atomic_store_explicit(&s->marks.unsynced, true, memory_order_release); /* release: after the write */
    }
}

Status marks_sync_if_due(Ctx *cx, Store *s)
{
    const int64_t now = os_monotonic_us();
    if (now - s->marks.synced_us < SYNC_EVERY_US ||
        !atomic_exchange_explicit(&s->marks.unsynced, false, memory_order_acquire)) {
        return ST_OK;
    }
    s->marks.synced_us = now;
    return file_sync(s->control_file, cx->err);
}

Status marks_note_pages_locked(Ctx *cx, Store *s, Lsn newest)
{
    uint8_t *buffer = s->writer.buffer; /* the doublewrite header in it has been written */
    if (lsn_le(newest, s->marks.pages)) {
        return ST_OK;
    }
    ASSERT(lsn_le(newest, wal_durable(s))); /* M1 */
    const Mark m = mark_make(s, newest.v, 0);
    memset(buffer, 0, FILE_ALIGN_MAX);
    memcpy(buffer, &m, sizeof m);
    TRY(file_write(s->data, buffer, FILE_ALIGN_MAX, PAGE_MARK_OFFSET, cx->err));
    s->marks.pages = newest;
    return ST_OK;
}
