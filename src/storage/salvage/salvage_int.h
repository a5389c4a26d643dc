/*
 * storage/salvage/salvage_int.h: what salvage shares with the rest of storage. The invariants are in salvage.h.
 */
#ifndef RDB_STORAGE_SALVAGE_SALVAGE_INT_H
#define RDB_STORAGE_SALVAGE_SALVAGE_INT_H

#include "storage/salvage/salvage.h"
#include "storage/storage_int.h"

/* The table pages of one object in one extent. */
typedef struct TableRun {
    uint64_t object;
    uint64_t pages; /* a bit for each */
    uint32_t extent;
} TableRun;

typedef struct Survey {
    SalvagedLog log;
    uint32_t n_extents;     /* of the file when it was surveyed */
    uint64_t *newer;        /* by extent: a bit for each newer page */
    U64Map newer_by_object; /* how many */
    U64Map addresses;       /* by object: its ObjectRef.header */
    U64Map slot_owners;     /* by address: the object that the page of slots names there */
    U64Map headers, first_pages;
    U64Map mixed;              /* objects whose row groups contradict an extent map */
    U64Map page_claims;        /* page or slot -> the undamaged object that has it; 0 for a page of slots */
    U64Map extent_claims;      /* likewise; 0 for a shared extent */
    VEC(TableRun) runs;        /* ordered by object and extent */
    struct FoundGroup *groups; /* by extent (frozen/salvage.c) */
    Lsn newest;                /* of all pages */
    uint64_t highest_object;
} Survey;

/* salvage.c. The steps of store_open, in their order. */
STATUS salvage_begin(Ctx *cx, Store *s);
/* The log is damaged as the error in cx says, which is cleared. `end` is where its last whole record ends. */
void salvage_cut_log(Ctx *cx, Store *s, Lsn end);
/* After redo: surveys the pages, and starts a new log beyond their LSNs if the old one does not reach them. */
STATUS salvage_after_redo(Ctx *cx, Store *s);
void salvage_end(Store *s); /* also if there is none */
/*
 * Of an object with a slot. PAGE_NONE: the survey has found none, or this is no salvage. Also if the slot cannot be
 * given back to the object, because another one has it or the file ends before it: then the object is rebuilt.
 */
PageId salvage_header_page(const Store *s, ObjectRef ref);
bool salvage_page_is_newer(const Store *s, PageId id);
uint64_t salvage_count_table_pages(const Survey *v, ObjId object);
STATUS salvage_write_all_pages(Ctx *cx, Store *s);

/* salvage_files.c: makes the control file readable, and mends the sizes of files and the headers of segments. */
STATUS salvage_files(Ctx *cx, Store *s);

/* salvage_space.c: in place of space_load (V1). */
STATUS salvage_clear_space(Ctx *cx, Store *s);

#endif
