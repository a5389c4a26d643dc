/*
 * access/copy/private_page.h: changing a private copy of a table page, without a log record.
 *
 * `buf` has HEAP_DATA_MAX bytes. The status of a change that does not fit the page is ST_CORRUPTED.
 */
#ifndef RDB_ACCESS_COPY_PRIVATE_PAGE_H
#define RDB_ACCESS_COPY_PRIVATE_PAGE_H

#include "access/heap/heap.h"

STATUS private_page_free(uint8_t *page, uint16_t slot, uint8_t *buf, Error *err);
STATUS private_page_undelete(uint8_t *page, uint16_t slot, uint32_t stamp, uint8_t *buf, Error *err);
/* Puts a before image back. */
STATUS private_page_restore(uint8_t *page, uint16_t slot, Str list, uint32_t stamp, uint8_t *buf, Error *err);

/* Lets `replace` change each reference to a long value, also in dropped columns. Not for a packed page. */
typedef Status LongRefFn(void *arg, Ctx *cx, uint32_t value_len, PageId *io_ref);
STATUS private_page_replace_refs(Ctx *cx, uint8_t *page, LongRefFn *replace, void *arg);

#endif
