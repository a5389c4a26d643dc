/*
 * storage/copy/pages.c: the control file and the pages of a copy.
 *
 * The data file is read while the page writer writes it, so a page that fails its check may only be torn. It counts as damaged
 * when a second read gives the same bytes although every write that could have torn the first has ended in between.
 */
#include "base/memory_fence.h"
#include "base/try.h"
#include "storage/copy/copy_int.h"
#include "storage/pool/damage.h"
#include "storage/frozen/frozen_int.h"
#include "storage/seal/encryption_int.h"

enum { CONTROL_READS_MAX = 100 };

Status store_copy_read(Ctx *cx, File *file, void *out_bytes, size_t len, uint64_t offset)
{
    const Status st = file_read(file, out_bytes, len, offset, cx->err);
    if (st != ST_END) {
        return st;
    }
    err_clear(cx->err);
    return err_set(cx->err, ST_IO_ERROR, "file \"%s\" has become shorter while it was copied", file_path(file));
}

/* ---- the control file ---- */

static bool find_newest_slot(const StoreCopy *copy, Control *out_control)
{
    bool is_found = false;
    for (size_t at = 0; at < sizeof copy->control; at += CONTROL_SLOT_BYTES) {
        Control slot;
        memcpy(&slot, copy->control + at, sizeof slot);
        if (slot.checksum == wal_hash(&slot, offsetof(Control, checksum)) &&
            (!is_found || slot.sequence > out_control->sequence)) {
            *out_control = slot;
            is_found = true;
        }
    }
    return is_found;
}

/* Store.control belongs to the checkpoint that may be running (Y2). It writes one slot at a time. */
static Status read_control(Ctx *cx, StoreCopy *copy, Lsn held)
{
    Control control = {0};
    for (unsigned i = 0; i < CONTROL_READS_MAX; i++) {
        TRY(store_copy_read(cx, copy->store->control_file, copy->control, sizeof copy->control, 0));
        if (find_newest_slot(copy, &control) && control.redo_lsn >= held.v) {
            memset(copy->control, 0, sizeof copy->control);
            memcpy(copy->control, &control, sizeof control);
            memcpy(copy->control + CONTROL_SLOT_BYTES, &control, sizeof control);
            copy->start.v = control.redo_lsn;
            return ST_OK;
        }
        os_yield();
    }
    return err_set(cx->err, ST_CORRUPTED, "the control file is corrupted: it does not name the last checkpoint");
}

static Status make_notes(Ctx *cx, StoreCopy *copy)
{
    const size_t n = copy->data_bytes / ((uint64_t)EXTENT_PAGES * PAGE_BYTES) + 1;
    copy->notes = mem_alloc0(copy->store->budget, n * sizeof *copy->notes);
    copy->n_notes = copy->notes != NULL ? (uint32_t)n : 0;
    return copy->notes != NULL ? ST_OK : ctx_nomem(cx, n * sizeof *copy->notes);
}

Status store_copy_open(Ctx *cx, Store *s, bool verifies, StoreCopy **out_copy)
{
    StoreCopy *copy = mem_alloc0(s->budget, sizeof *copy);
    if (copy == NULL) {
        return ctx_nomem(cx, sizeof *copy);
    }
    copy->store = s;
    copy->verifies = verifies;
    copy->opened_in_segment = atomic_load(&s->wal->segment);
    copy->piece = vmem_alloc(s->budget, COPY_PIECE_BYTES);
    copy->ahead.buf = copy->piece != NULL ? vmem_alloc(s->budget, COPY_PIECE_BYTES) : NULL;
    const Lsn held = wal_hold_take(s, &copy->hold, "a backup", WAL_HOLD_LIMITED);
    Status st = copy->ahead.buf != NULL ? read_control(cx, copy, held) : ctx_nomem(cx, COPY_PIECE_BYTES);
    st = st == ST_OK ? ioq_new(s->vfs, 1, cx->err, &copy->io) : st;
    st = st == ST_OK ? file_size(s->data, cx->err, &copy->data_bytes) : st; /* Y3 */
    st = st == ST_OK && verifies ? make_notes(cx, copy) : st;
    if (st != ST_OK) {
        store_copy_close(copy);
        return st;
    }
    copy->data_bytes -= copy->data_bytes % PAGE_BYTES;
    *out_copy = copy;
    return ST_OK;
}

void store_copy_close(StoreCopy *copy)
{
    if (copy == NULL) {
        return;
    }
    Budget *budget = copy->store->budget;
    segment_reader_done(&copy->reader);
    wal_hold_release(&copy->hold);
    ioq_free(copy->io);
    if (copy->ahead.buf != NULL) {
        vmem_free(budget, copy->ahead.buf, COPY_PIECE_BYTES);
    }
    if (copy->piece != NULL) {
        vmem_free(budget, copy->piece, COPY_PIECE_BYTES);
    }
    mem_free(budget, copy->notes, copy->n_notes * sizeof *copy->notes);
    mem_free(budget, copy, sizeof *copy);
}

Status store_copy_check(const StoreCopy *copy, Error *err)
{
    return wal_hold_check(&copy->hold, err);
}

Str store_copy_control(const StoreCopy *copy)
{
    return (Str){copy->control, sizeof copy->control};
}

Lsn store_copy_start(const StoreCopy *copy)
{
    return copy->start;
}

Status store_copy_measure(Ctx *cx, Store *s, uint64_t *out_bytes)
{
    return file_size(s->data, cx->err, out_bytes);
}

uint64_t store_copy_data_bytes(const StoreCopy *copy)
{
    return copy->data_bytes;
}

/* ---- pages ---- */

/* The page mark (marks.c) has a checksum of its own, and a torn one says nothing. */
static bool is_sound(const uint8_t *page, PageId id)
{
    return page_number(id) == PAGE_OF_MARK || page_all_zero(page) || page_valid(page, id);
}

/* Has the batch ended that was underway when the suspect was read? The count rises a moment after the mutex is free. */
static bool writes_have_ended(Store *s, const SuspectPage *suspect)
{
    if (count_read(&s->writer.batches) >= suspect->batches + 2) {
        memory_fence_acquire(); /* the page is read again after the count */
        return true;
    }
    const bool is_idle = mutex_try_lock(&s->writer.mutex);
    if (is_idle) {
        mutex_unlock(&s->writer.mutex);
    }
    return is_idle;
}

/* A power cut can tear a page that is free or frozen. If it became so during the copy, recovery skips it too (R2). */
static Status is_in_use(Ctx *cx, Store *s, PageId id, bool *out_in_use)
{
    const uint32_t extent = (uint32_t)(page_number(id) / EXTENT_PAGES);
    const PageId map_page = extent_map_page(extent);
    BufFrame *map = NULL;
    if (map_page.v == id.v) {
        *out_in_use = true;
        return ST_OK;
    }
    TRY(buf_fix(cx, s, map_page, OBJ_NONE, LATCH_SHARED, &map));
    const ExtentEntry entry = extent_entry(buf_page(map), extent);
    buf_unfix(map);
    const bool has_bit = (entry.used >> page_number(id) % EXTENT_PAGES & 1) != 0;
    *out_in_use = entry.state == EXTENT_OWNED ? !has_bit : entry.state != EXTENT_FREE && has_bit;
    return ST_OK;
}

static Status take_damaged(Ctx *cx, const StoreCopy *copy, uint8_t *page, PageId id)
{
    bool in_use = true;
    TRY(copy->verifies ? is_in_use(cx, copy->store, id, &in_use) : ST_OK);
    if (!in_use) {
        memset(page, 0, PAGE_BYTES);
    } else if (copy->verifies) {
        atomic_fetch_add(&copy->store->damaged_reads, 1);
        return page_damaged(cx, copy->store, id, (ObjId){page_header_const(page)->object},
                            "it has a wrong checksum, and cannot be backed up");
    }
    return ST_OK;
}

static Status settle_page(Ctx *cx, StoreCopy *copy, uint8_t *page, PageId id)
{
    SuspectPage *suspect = &copy->suspect;
    const bool is_final = suspect->is_set && writes_have_ended(copy->store, suspect);
    SYNC_POINT("copy.reread");
    TRY(store_copy_read(cx, copy->store->data, page, PAGE_BYTES, page_number(id) * PAGE_BYTES));
    if (is_sound(page, id)) {
        suspect->is_set = false;
        return ST_OK;
    }
    const uint64_t hash = wal_hash(page, PAGE_BYTES);
    if (!suspect->is_set || hash != suspect->hash) {
        memory_fence_acquire(); /* the count is not older than the bytes */
        *suspect = (SuspectPage){true, hash, count_read(&copy->store->writer.batches)};
        return ST_WOULD_BLOCK;
    }
    suspect->is_set = !is_final;
    return is_final ? take_damaged(cx, copy, page, id) : ST_WOULD_BLOCK;
}

/* Gives the page as the page writer would write it now, if it has changed since the checkpoint. */
static Status take_from_pool(Ctx *cx, const StoreCopy *copy, uint8_t *page, PageId id)
{
    BufFrame *f = NULL;
    const Status st = buf_fix(cx, copy->store, id, OBJ_NONE, LATCH_SHARED, &f);
    if (status_is_damage(st)) { /* it has just left the pool; zero_pages_check judges it */
        err_clear(cx->err);
        return ST_OK;
    }
    TRY(st);
    const bool has_changed = !buf_is_frozen(f) && lsn_lt(copy->start, buf_page_lsn(f));
    if (has_changed) {
        memcpy(page, buf_page(f), PAGE_BYTES);
    }
    buf_unfix(f);
    if (has_changed) {
        pages_seal(copy->store->keyring, page, 1);
    }
    return ST_OK;
}

/*
 * Nothing tells a page that was first written after the checkpoint from one that the disk has zeroed and that has changed since.
 * So the copy takes the newer content of both: from the pool, or from the file if the page was written after it was read.
 */
static Status fill_zero_page(Ctx *cx, const StoreCopy *copy, uint8_t *page, PageId id)
{
    Store *s = copy->store;
    bool in_use = false;
    const bool has_no_header = page_header_const(page)->type == 0 && page_number(id) != PAGE_OF_MARK;
    TRY(has_no_header && extent_of(id) < store_copy_extents_now(s) ? is_in_use(cx, s, id, &in_use) : ST_OK);
    if (!in_use || !page_all_zero(page)) {
        return ST_OK;
    }
    return buf_resident(s, id) ? take_from_pool(cx, copy, page, id)
                               : store_copy_read(cx, s->data, page, PAGE_BYTES, page_number(id) * PAGE_BYTES);
}

static size_t piece_bytes(const StoreCopy *copy, uint64_t at)
{
    return copy->data_bytes - at < COPY_PIECE_BYTES ? (size_t)(copy->data_bytes - at) : COPY_PIECE_BYTES;
}

/*
 * The disk reads the next piece while this one is sent. A read ahead that has failed is repeated: the kernel may cancel it when
 * the thread that began it ends.
 */
static Status read_piece(Ctx *cx, StoreCopy *copy, size_t len)
{
    const IoReq *done = ioq_next(copy->io, true);
    uint8_t *spare = copy->piece;
    copy->piece = copy->ahead.buf;
    copy->ahead.buf = spare;
    if (done == NULL || done->status != ST_OK) {
        TRY(store_copy_read(cx, copy->store->data, copy->piece, len, copy->data_at));
    }
    const uint64_t next_at = copy->data_at + len;
    if (next_at < copy->data_bytes) {
        copy->ahead = (IoReq){.op = IO_READ,
                              .file = copy->store->data,
                              .buf = spare,
                              .len = (uint32_t)piece_bytes(copy, next_at),
                              .offset = next_at};
        ioq_submit(copy->io, &copy->ahead);
    }
    return ST_OK;
}

Status store_copy_pages(Ctx *cx, StoreCopy *copy, Str *out_piece)
{
    const size_t len = piece_bytes(copy, copy->data_at);
    TRY(store_copy_check(copy, cx->err));
    if (copy->read_bytes < len) {
        TRY(read_piece(cx, copy, len));
        copy->read_bytes = len;
    }
    for (; copy->checked_bytes < len; copy->checked_bytes += PAGE_BYTES) {
        uint8_t *page = copy->piece + copy->checked_bytes;
        const PageId id = page_id(SPACE_MAIN, (copy->data_at + copy->checked_bytes) / PAGE_BYTES);
        TRY(copy->verifies ? fill_zero_page(cx, copy, page, id) : ST_OK);
        TRY(is_sound(page, id) ? ST_OK : settle_page(cx, copy, page, id));
        zero_pages_note(copy, page, id);
    }
    TRY(len > 0 && copy->data_at + len == copy->data_bytes ? zero_pages_check(cx, copy) : ST_OK);
    copy->data_at += len;
    copy->read_bytes = copy->checked_bytes = 0;
    *out_piece = (Str){(const char *)copy->piece, len};
    return ST_OK;
}
