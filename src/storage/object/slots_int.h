/*
 * storage/object/slots_int.h: pages of slots, for the files of storage. object_slot.h has the terms, slots.c the invariants.
 */
#ifndef RDB_STORAGE_OBJECT_SLOTS_INT_H
#define RDB_STORAGE_OBJECT_SLOTS_INT_H

#include "storage/object/object_slot.h"
#include "storage/storage_int.h"

/* All zero while it is free. */
typedef struct Slot {
    uint64_t object;
    uint64_t header;                 /* 0: it has none */
    uint8_t user[OBJECT_USER_BYTES]; /* zero while it has a header */
} Slot;

enum { PAGE_SLOTS = PAGE_BODY_BYTES / sizeof(Slot) };

typedef struct SlotsPage {
    PageHeader head;
    Slot slots[PAGE_SLOTS];
} SlotsPage;
STATIC_ASSERT(sizeof(Slot) == 144 && PAGE_SLOTS == 113 && sizeof(SlotsPage) <= PAGE_BODY_END, "on-disk format");
STATIC_ASSERT(PAGE_SLOTS < 1 << (ADDRESS_BITS - ADDRESS_PAGE_BITS), "an address holds the number");

static inline PageId slot_address(PageId page, unsigned number)
{
    return (PageId){page.v | (uint64_t)(number + 1) << ADDRESS_PAGE_BITS};
}

static inline uint64_t slot_number(ObjectRef ref)
{
    return (ref.header.v >> ADDRESS_PAGE_BITS) - 1;
}

static inline const SlotsPage *slots_of(BufFrame *f)
{
    return (const SlotsPage *)(const void *)buf_page(f);
}

unsigned slots_in_use(const SlotsPage *page);
/* NULL: the page has no slot of this object at its address. */
const Slot *slot_find(const SlotsPage *page, ObjectRef ref);
/* Latches the page of the object's slot. ST_CORRUPTED unless the slot is the object's. */
STATUS slot_fix(Ctx *cx, Store *s, ObjectRef ref, LatchMode mode, BufFrame **out_frame, const Slot **out_slot);
/* With slots.mutex: latches the page exclusively if it is allocated and holds slots. Otherwise *out_frame is NULL. */
STATUS slots_fix_if_live(Ctx *cx, Store *s, PageId page, BufFrame **out_frame);

/* Data of REDO_OBJECT_SLOT: the slot's number in 8 bytes, then its new content without the zeros at its end. */
enum { SLOT_DATA_MAX = sizeof(uint64_t) + sizeof(Slot) };
LogPage slot_change(BufFrame *frame, uint64_t number, const Slot *content, uint8_t out_data[SLOT_DATA_MAX]);
Status redo_object_slot(const WalPage *ref, uint8_t *page, Error *err);

/* With slots.mutex: whether the page is among those where object_create looks for a free slot. */
void slots_set_room_locked(Store *s, PageId page, bool has_room);

/* What object_create does when slots are allowed. The record's body begins with 16 bytes that it fills in. */
typedef struct Creation {
    ObjId id;
    uint8_t wal_type;
    TxnId txn;
    uint8_t body[16 + CREATE_BODY_MAX];
    uint32_t body_len;
    uint8_t user[OBJECT_USER_BYTES];
    PageId address; /* results */
    Lsn lsn;
} Creation;
/* Logs the creation, whose first page is the slot's or the header. */
void creation_log(StoreOp *op, Creation *c, PageId address, const LogPage *pages, unsigned n_pages);
/* ST_NOT_FOUND, without an error: no page is known to have a free slot. */
STATUS slot_take_free(Ctx *cx, StoreOp *op, Creation *c);
/* Takes the first slot of a new page, whose frame is latched and zero. The caller holds slots.mutex. */
void slot_take_first_locked(StoreOp *op, Creation *c, BufFrame *fresh, const LogPage *extent_map);

#endif
