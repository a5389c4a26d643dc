/*
 * access/encoded/deletes.c: see deletes.h.
 *
 * A rebuilt row that is marked keeps the stamp of its last writer. Whoever still sees the row wants that one.
 */
#include "access/encoded/deletes.h"

#include "access/encoded/row_group_format.h"
#include "base/try.h"

typedef enum SlotState { SLOT_UNCHANGED, SLOT_MARKED, SLOT_FREED } SlotState;
enum { STATE_BITS = 2, STATE_MASK = 3, SLOTS_PER_BYTE = 4 };
STATIC_ASSERT(HEAP_SLOTS_MAX <= PATCH_BYTES_MAX * SLOTS_PER_BYTE, "a patch covers any page");

static SlotState state_of(const Patch *patch, unsigned slot)
{
    return patch->bytes[slot / SLOTS_PER_BYTE] >> slot % SLOTS_PER_BYTE * STATE_BITS & STATE_MASK;
}

static void set_state(Patch *patch, unsigned slot, SlotState state)
{
    ASSERT(slot < patch->len * SLOTS_PER_BYTE);
    patch->bytes[slot / SLOTS_PER_BYTE] ^=
        (uint8_t)((state_of(patch, slot) ^ state) << slot % SLOTS_PER_BYTE * STATE_BITS);
}

/* ---- changing ---- */

static Status size_patches(Ctx *cx, const GroupReader *group, uint32_t *out_bytes)
{
    uint32_t slots = 0;
    TRY(row_group_most_slots(cx, group, &slots));
    *out_bytes = (slots + SLOTS_PER_BYTE - 1) / SLOTS_PER_BYTE;
    return ST_OK;
}

Status heap_delete_prepare(Ctx *cx, StoreObject *table, PageId id)
{
    return page_provide_patch(cx, table, id, size_patches);
}

Status heap_delete_begin(Ctx *cx, BufFrame *frame, HeapDelete *out_delete)
{
    out_delete->frame = frame;
    return buf_is_frozen(frame) ? patch_begin(cx, frame, &out_delete->edit) : ST_OK;
}

Status heap_delete_resume(Ctx *cx, BufFrame *frame, unsigned slot, HeapDelete *out_delete)
{
    const bool is_lost = buf_is_frozen(frame) && !heap_bit(heap_deleted(buf_page(frame)), slot);
    const Status st = is_lost ? ST_NOT_FOUND : heap_delete_begin(cx, frame, out_delete);
    return st == ST_NOT_FOUND ? heap_corrupted(cx->err, buf_page(frame), "its row group has lost a delete") : st;
}

Lsn heap_delete_log(StoreOp *op, HeapDelete *d, const HeapData *data, uint8_t flags, TxnId txn, const void *body,
                    uint32_t body_len)
{
    if (LIKELY(!buf_is_frozen(d->frame))) {
        return heap_log(op, d->frame, data, flags, txn, body, body_len);
    }
    const bool frees = data->redo == HEAP_REDO_FREE, marks = data->redo == HEAP_REDO_MARK;
    ASSERT(frees || marks || data->redo == HEAP_REDO_UNMARK);
    for (unsigned i = 0; i < load_u16(data->data); i++) {
        const unsigned slot = load_u16(data->data + (frees ? heap_slots_bytes(i) : heap_mark_bytes(i)));
        set_state(&d->edit.patch, slot, frees ? SLOT_FREED : marks ? SLOT_MARKED : SLOT_UNCHANGED);
    }
    const LogPage change = {.frame = d->frame, .redo = data->redo, .data = data->data, .len = data->len};
    const uint8_t type = frees ? HEAP_WAL_FREE : marks ? HEAP_WAL_DELETE : HEAP_WAL_UNDELETE;
    return patch_log(op, &d->edit, type, flags, txn, &change, (Str){body, body_len});
}

void heap_delete_end(const HeapDelete *d)
{
    if (buf_is_frozen(d->frame)) {
        patch_end(&d->edit);
    }
}

/* ---- rebuilding ---- */

bool deletes_free_all(const Patch *patch, const uint8_t *page)
{
    unsigned n = 0;
    for (unsigned slot = 0; slot < patch->len * SLOTS_PER_BYTE; slot++) {
        n += state_of(patch, slot) == SLOT_FREED;
    }
    return n == heap_head_const(page)->n_used;
}

Status deletes_apply(Ctx *cx, const Patch *patch, uint8_t *page)
{
    HeapHead *h = heap_head(page);
    uint16_t freed[1 + HEAP_SLOTS_MAX]; /* as HEAP_REDO_FREE has them */
    uint16_t n = 0;
    for (unsigned slot = 0; slot < patch->len * SLOTS_PER_BYTE; slot++) {
        const SlotState state = state_of(patch, slot);
        if (state == SLOT_UNCHANGED) {
            continue;
        }
        if (state > SLOT_FREED || slot >= h->n_slots || !heap_bit(heap_used(page), slot)) {
            return row_group_contradiction(cx);
        }
        heap_bit_set(heap_deleted(page), slot);
        h->n_deleted++;
        if (state == SLOT_FREED) {
            freed[++n] = (uint16_t)slot;
        }
    }
    freed[0] = n;
    const WalPage change = {.redo = HEAP_REDO_FREE, .data = (const uint8_t *)freed, .len = heap_slots_bytes(n)};
    return n > 0 ? heap_redo_free(&change, page, cx->err) : ST_OK;
}
