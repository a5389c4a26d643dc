/*
 * storage/copy/copy_int.h: the state of a StoreCopy. Private to this folder.
 */
#ifndef RDB_STORAGE_COPY_COPY_INT_H
#define RDB_STORAGE_COPY_COPY_INT_H

#include "storage/archive/hold.h"
#include "storage/copy/store_copy.h"
#include "storage/storage_int.h"
#include "storage/wal/wal_segment.h"

enum { COPY_PIECE_BYTES = 4 << 20 };

/* A page that has failed its check, and is read again. */
typedef struct SuspectPage {
    bool is_set;
    uint64_t hash;    /* of the bytes that were read */
    uint64_t batches; /* Writer.batches after that read */
} SuspectPage;

/* A bit for each page of an extent. */
typedef struct ExtentNotes {
    uint64_t zero, headers; /* what the copy has read */
    uint64_t unclaimed;     /* zero, and not known to need no content */
    Lsn map_changed;        /* of its extent map, when `unclaimed` was last narrowed */
} ExtentNotes;

struct StoreCopy {
    Store *store;
    bool verifies;
    WalHold hold;
    uint64_t opened_in_segment;
    alignas(8) char control[2 * CONTROL_SLOT_BYTES];
    Lsn start;
    uint8_t *piece; /* COPY_PIECE_BYTES, aligned for direct I/O */

    /* pages.c */
    uint64_t data_bytes, data_at;
    size_t read_bytes, checked_bytes; /* of the piece at data_at */
    SuspectPage suspect;
    IoQueue *io;
    IoReq ahead; /* the read of the next piece, into a second buffer */

    /* zero_pages.c */
    ExtentNotes *notes; /* by extent; none unless it verifies */
    uint32_t n_notes;

    /* log.c */
    WalPlace end; /* behind the last block of the copy; zero before store_copy_stop */
    uint64_t next_segment;
    uint64_t chain; /* of the last block that was verified */
    bool has_chain;
    SegmentReader reader;
    uint64_t valid_bytes, segment_at; /* of the segment that `reader` has open */
};

/* Reads `len` bytes of a file at `offset`. A read beyond the end of the file fails with ST_IO_ERROR. */
STATUS store_copy_read(Ctx *cx, File *file, void *out_bytes, size_t len, uint64_t offset);

/* Returns how many extents the store's extent maps describe now. */
uint32_t store_copy_extents_now(Store *s);

/* Notes for zero_pages_check whether a page is all zeros or an object header. Call it for each page that is copied. */
void zero_pages_note(StoreCopy *copy, const uint8_t *page, PageId id);
/*
 * Fails with XX001 if a page that was copied as zeros is in use and should have content. Call it after the last page.
 */
STATUS zero_pages_check(Ctx *cx, StoreCopy *copy);

#endif
