/*
 * storage/object/slots_int.h: pages of slots, for the files of storage. object_slot.h has the terms, slots.c the invariants.
 */
#ifndef RDB_STORAGE_OBJECT_SLOTS_INT_H
#define RDB_STORAGE_OBJECT_SLOTS_INT_H

#include "storage/object/object_slot.h"
#include "storage/storage_int.h"

/* The slot of one object. It is all zero while it is free. */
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

/* Returns the address of slot `number` of a page. */
static inline PageId slot_address(PageId page, unsigned number)
{
    return (PageId){page.v | (uint64_t)(number + 1) << ADDRESS_PAGE_BITS};
}

/* Returns the number of the object's slot within its page. */
static inline uint64_t slot_number(ObjectRef ref)
{
    return (ref.header.v >> ADDRESS_PAGE_BITS) - 1;
}

/* Returns the page in the frame, viewed as a page of slots. */
static inline const SlotsPage *slots_of(BufFrame *f)
{
    return (const SlotsPage *)(const void *)buf_page(f);
}

/* Counts the slots of the page that belong to an object. */
unsigned slots_in_use(const SlotsPage *page);
/* Returns the object's slot in the page, or NULL if the slot at its address is not the object's. */
const Slot *slot_find(const SlotsPage *page, ObjectRef ref);
/*
 * Latches the page of the object's slot, and finds the slot. Fails with ST_CORRUPTED unless the slot is the object's.
 */
STATUS slot_fix(Ctx *cx, Store *s, ObjectRef ref, LatchMode mode, BufFrame **out_frame, const Slot **out_slot);
/*
 * Latches the page exclusively if it is allocated and holds slots, and otherwise sets *out_frame to NULL. The caller
 * holds slots.mutex.
 */
STATUS slots_fix_if_live(Ctx *cx, Store *s, PageId page, BufFrame **out_frame);

/* Data of REDO_OBJECT_SLOT: the slot's number in 8 bytes, then its new content without the zeros at its end. */
enum { SLOT_DATA_MAX = sizeof(uint64_t) + sizeof(Slot) };
/* Builds the REDO_OBJECT_SLOT change that gives slot `number` this content. Its data are written to `out_data`. */
LogPage slot_change(BufFrame *frame, uint64_t number, const Slot *content, uint8_t out_data[SLOT_DATA_MAX]);
/*
 * Redoes a REDO_OBJECT_SLOT change: replaces the content of a slot, after initialising the page if the record says so.
 */
Status redo_object_slot(const WalPage *ref, uint8_t *page, Error *err);

/* Adds the page to those in which object_create looks for a free slot, or removes it. The caller holds slots.mutex. */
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
/*
 * Logs the creation of an object at `address`, and sets c->address and c->lsn. pages[0] is its slot's page or its
 * header.
 */
void creation_log(StoreOp *op, Creation *c, PageId address, const LogPage *pages, unsigned n_pages);
/*
 * Creates the object in a free slot of an existing page. Returns ST_NOT_FOUND, without an error, if no page is known to
 * have one.
 */
STATUS slot_take_free(Ctx *cx, StoreOp *op, Creation *c);
/*
 * Creates the object in the first slot of a new page, whose frame is latched and zeroed. The caller holds slots.mutex.
 */
void slot_take_first_locked(StoreOp *op, Creation *c, BufFrame *fresh, const LogPage *extent_map);

#endif
