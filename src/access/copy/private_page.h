/*
 * access/copy/private_page.h: changing a private copy of a table page, without a WAL record.
 *
 * `buf` is scratch space of HEAP_DATA_MAX bytes. A change that does not apply to the page fails with ST_CORRUPTED.
 */
#ifndef RDB_ACCESS_COPY_PRIVATE_PAGE_H
#define RDB_ACCESS_COPY_PRIVATE_PAGE_H

#include "access/heap/heap.h"

/* Removes the row in `slot` and frees the slot. */
STATUS private_page_free(uint8_t *page, uint16_t slot, uint8_t *buf, Error *err);

/* Clears the delete mark of the row in `slot`, and sets the row's stamp to `stamp`. */
STATUS private_page_undelete(uint8_t *page, uint16_t slot, uint32_t stamp, uint8_t *buf, Error *err);

/* Undoes an update of the row in `slot`: writes the old values of the before image `list`, and the stamp, back. */
STATUS private_page_restore(uint8_t *page, uint16_t slot, Str list, uint32_t stamp, uint8_t *buf, Error *err);

/* Is called for a reference to a long value of `value_len` bytes, and may store another reference in *io_ref. */
typedef Status LongRefFn(void *arg, Ctx *cx, uint32_t value_len, PageId *io_ref);

/*
 * Calls `replace` for each reference to a long value in the page, including those in dropped columns, and stores the
 * references that it returns. The page must not hold packed rows (heap_packed.h).
 */
STATUS private_page_replace_refs(Ctx *cx, uint8_t *page, LongRefFn *replace, void *arg);

#endif
