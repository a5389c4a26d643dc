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

/* What the scan of all pages of a damaged store has found. */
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

/* ---- salvage.c: the steps of store_open, in their order ---- */

/* Allocates the store's empty Survey. */
STATUS salvage_begin(Ctx *cx, Store *s);
/*
 * Reports that the WAL is damaged as cx->err says, and clears that error. It notes whether commits may be lost. `end`
 * is where the last whole record ends.
 */
void salvage_cut_log(Ctx *cx, Store *s, Lsn end);
/* Surveys all pages after redo, and starts a new WAL beyond their LSNs if the old one does not reach them. */
STATUS salvage_after_redo(Ctx *cx, Store *s);
/* Frees the store's Survey, if it has one. */
void salvage_end(Store *s);
/*
 * Returns the header page that the survey found for an object with a slot, or PAGE_NONE if it found none or this is no
 * salvage. It also returns PAGE_NONE if the slot cannot be given back to the object, because another object has it or
 * the file ends before it. The object is then rebuilt.
 */
PageId salvage_header_page(const Store *s, ObjectRef ref);
/* Returns whether the survey found that the page has changes from beyond the end of the WAL. False without a survey. */
bool salvage_page_is_newer(const Store *s, PageId id);
/* Returns how many table pages of the object the survey found. */
uint64_t salvage_count_table_pages(const Survey *v, ObjId object);
/* Writes all dirty pages of the buffer pool to the data file. */
STATUS salvage_write_all_pages(Ctx *cx, Store *s);

/*
 * Makes the control file readable, and repairs the sizes of files and the headers of WAL segments. In salvage_files.c.
 */
STATUS salvage_files(Ctx *cx, Store *s);

/*
 * Clears the extent maps and treats all existing extents as in use, so that new pages come only from growing the file
 * (V1 of salvage.h). It takes the place of space_load. In salvage_space.c.
 */
STATUS salvage_clear_space(Ctx *cx, Store *s);

#endif
