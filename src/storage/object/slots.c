/*
 * storage/object/slots.c: the pages in which objects begin (object_slot.h).
 *
 * Key idea: all that an empty object has is its id and its user area, which is 1/113 of a page. When the object grows,
 * the user area moves into its new header page, and the slot only points there.
 *
 * T1  A slot and a header page name each other or neither exists: one record makes both links, and one removes both.
 * T2  The user area is in the header page if there is one, else in the slot. It moves under the slot's exclusive latch.
 * T3  A page of slots is allocated exactly while one of its slots is in use. It belongs to no object.
 * T4  Slots are taken and freed under slots.mutex, so no page is freed between the look at the extent map and its latch.
 *     The mutex is taken after admission: a rollback never waits for somebody who waits for disk space.
 *
 * Which pages have room is known in memory only, of those that were made or lost a slot since the start. A page that is
 * forgotten costs at most what the header page of its one object would.
 */
#include "storage/object/slots_int.h"

#include "base/try.h"
#include "storage/pool/damage.h"

/* ---- reading ---- */

unsigned slots_in_use(const SlotsPage *page)
{
    unsigned n = 0;
    for (unsigned i = 0; i < PAGE_SLOTS; i++) {
        n += page->slots[i].object != 0;
    }
    return n;
}

const Slot *slot_find(const SlotsPage *page, ObjectRef ref)
{
    const uint64_t number = slot_number(ref);
    const bool is_there = page->head.type == PAGE_OBJECT_SLOTS && number < PAGE_SLOTS;
    return is_there && page->slots[number].object == ref.id.v ? &page->slots[number] : NULL;
}

Status slot_fix(Ctx *cx, Store *s, ObjectRef ref, LatchMode mode, BufFrame **out_frame, const Slot **out_slot)
{
    BufFrame *f = NULL;
    ASSERT(object_has_slot(ref));
    TRY(buf_fix(cx, s, object_home(ref), OBJ_NONE, mode, &f));
    const Slot *slot = slot_find(slots_of(f), ref);
    if (slot == NULL) {
        const bool is_lost = slots_of(f)->head.type == PAGE_LOST;
        buf_unfix(f);
        return page_damaged(cx, s, object_home(ref), ref.id, is_lost ? "it was set aside" : "it lacks the object");
    }
    *out_frame = f;
    *out_slot = slot;
    return ST_OK;
}

Status slots_fix_if_live(Ctx *cx, Store *s, PageId page, BufFrame **out_frame)
{
    BufFrame *f = NULL;
    bool is_allocated = false;
    TRY(shared_page_is_allocated(cx, s, page, &is_allocated));
    TRY(is_allocated ? buf_fix(cx, s, page, OBJ_NONE, LATCH_EXCLUSIVE, &f) : ST_OK);
    if (f != NULL && slots_of(f)->head.type != PAGE_OBJECT_SLOTS) {
        buf_unfix(f);
        f = NULL;
    }
    *out_frame = f;
    return ST_OK;
}

/* ---- changing ---- */

LogPage slot_change(BufFrame *frame, uint64_t number, const Slot *content, uint8_t out_data[SLOT_DATA_MAX])
{
    uint32_t len = SLOT_DATA_MAX;
    ASSERT(number < PAGE_SLOTS);
    store_u64(out_data, number);
    memcpy(out_data + sizeof number, content, sizeof *content);
    while (len > sizeof number && load_u64(out_data + len - sizeof(uint64_t)) == 0) {
        len -= (uint32_t)sizeof(uint64_t);
    }
    return (LogPage){.frame = frame, .redo = REDO_OBJECT_SLOT, .data = out_data, .len = len};
}

Status redo_object_slot(const WalPage *ref, uint8_t *page, Error *err)
{
    const bool init = (ref->flags & WAL_PAGE_INIT) != 0;
    if (ref->len < sizeof(uint64_t) || ref->len > SLOT_DATA_MAX || load_u64(ref->data) >= PAGE_SLOTS ||
        (!init && page_header_const(page)->type != PAGE_OBJECT_SLOTS)) {
        return err_set(err, ST_CORRUPTED, "log record for page %llu: bad change of a slot",
                       (unsigned long long)ref->id.v);
    }
    if (init) {
        page_init(page, ref->id, OBJ_NONE, ORDINAL_NONE, PAGE_OBJECT_SLOTS, 1);
    }
    Slot *slot = &((SlotsPage *)(void *)page)->slots[load_u64(ref->data)];
    memset(slot, 0, sizeof *slot);
    memcpy(slot, ref->data + sizeof(uint64_t), ref->len - sizeof(uint64_t));
    return ST_OK;
}

/* ---- taking ---- */

void slots_set_room_locked(Store *s, PageId page, bool has_room)
{
    Slots *slots = &s->slots;
    uint32_t at = 0;
    while (at < slots->n_with_room && !page_eq(slots->with_room[at], page)) {
        at++;
    }
    if (at < slots->n_with_room && !has_room) {
        slots->with_room[at] = slots->with_room[--slots->n_with_room];
    } else if (at == slots->n_with_room && has_room && at < ARRAY_LEN(slots->with_room)) {
        slots->with_room[slots->n_with_room++] = page;
    }
}

static LogPage creation_change(const Creation *c, BufFrame *frame, unsigned number, uint8_t out_data[SLOT_DATA_MAX])
{
    Slot content = {.object = c->id.v};
    memcpy(content.user, c->user, sizeof content.user);
    return slot_change(frame, number, &content, out_data);
}

/* False: the page is full. */
static bool take_in(StoreOp *op, Creation *c, BufFrame *frame)
{
    uint8_t data[SLOT_DATA_MAX];
    for (unsigned number = 0; number < PAGE_SLOTS; number++) {
        if (slots_of(frame)->slots[number].object == 0) {
            const LogPage change = creation_change(c, frame, number, data);
            creation_log(op, c, slot_address(buf_page_id(frame), number), &change, 1);
            return true;
        }
    }
    return false;
}

/* Each round takes a slot or shortens the list. A damaged page leaves the list, so that it fails one creation only. */
static Status take_free_locked(Ctx *cx, StoreOp *op, Creation *c)
{
    Store *s = op->store;
    while (s->slots.n_with_room > 0) {
        const PageId page = s->slots.with_room[0];
        BufFrame *frame = NULL;
        const Status st = slots_fix_if_live(cx, s, page, &frame);
        const bool is_taken = frame != NULL && take_in(op, c, frame);
        if (frame != NULL) {
            buf_unfix(frame);
        }
        slots_set_room_locked(s, page, is_taken);
        if (st != ST_OK || is_taken) {
            return st;
        }
    }
    return ST_NOT_FOUND;
}

Status slot_take_free(Ctx *cx, StoreOp *op, Creation *c)
{
    mutex_lock(&op->store->slots.mutex);
    const Status st = take_free_locked(cx, op, c);
    mutex_unlock(&op->store->slots.mutex);
    return st;
}

void slot_take_first_locked(StoreOp *op, Creation *c, BufFrame *fresh, const LogPage *extent_map)
{
    uint8_t data[SLOT_DATA_MAX];
    LogPage pages[2] = {creation_change(c, fresh, 0, data), *extent_map};
    pages[0].flags = WAL_PAGE_INIT;
    creation_log(op, c, slot_address(buf_page_id(fresh), 0), pages, ARRAY_LEN(pages));
    slots_set_room_locked(op->store, buf_page_id(fresh), true);
}
