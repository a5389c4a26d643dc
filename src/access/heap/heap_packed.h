/*
 * access/heap/heap_packed.h: rows that are too wide for a page with one array per column.
 *
 * Key idea: such a row is encoded as one row image (heap_value.c), and the image is cut into HEAP_PACKED_PIECES
 * strings. These strings are an ordinary row of a built-in layout, so a packed page has the format, the log records and
 * the undo of every other table page; only its layout id tells it apart. The first pieces fill most of a page and the
 * last one holds the rest, in an overflow chain, so the width of a row has no limit of its own.
 *
 * A packed row never changes in place: an update moves it. Values longer than HEAP_INLINE_MAX have chains of their own,
 * as in other rows, and the image holds their references.
 *
 * The functions that read require the page to be latched, and may read overflow pages. Unlike heap_read, they allocate.
 */
#ifndef RDB_ACCESS_HEAP_PACKED_H
#define RDB_ACCESS_HEAP_PACKED_H

#include "access/heap/heap.h"

enum {
    HEAP_PACKED_PIECES = 8,
    HEAP_PACKED_TAIL = HEAP_PACKED_PIECES - 1,
    HEAP_ROW_CHAINS_MAX = HEAP_COLUMNS_MAX + 1, /* overflow chains of one row: its values and its tail */
};

/* The shape with which the pieces of a packed row are inserted. */
extern const HeapShape heap_packed_shape;

/*
 * Encodes a row as a row image and cuts it into HEAP_PACKED_PIECES strings, which it allocates in cx->arena. No string
 * of the row may be longer than HEAP_INLINE_MAX unless it is HEAP_OVERFLOW. Before the insert, the caller moves the
 * last piece (the tail) to an overflow chain if it is longer than HEAP_VIEW_INLINE. Fails only with ST_OUT_OF_MEMORY.
 */
STATUS heap_pack(Ctx *cx, const HeapLayout *layout, const HeapValue *row, HeapValue **out_pieces);

/*
 * Reads `n` columns of the packed row in `slot`, which must be in use, as heap_read does for other pages. Strings are
 * copied to cx->arena. Fails with ST_CORRUPTED, with ST_OUT_OF_MEMORY, or as long_value_read does.
 */
STATUS heap_packed_read(Ctx *cx, Store *store, const HeapPage *p, unsigned slot, const uint16_t *columns, unsigned n,
                        HeapValue *out_values);

/*
 * Lists the references and lengths of the long values of the packed row in `slot`, which must be in use, including
 * those in dropped columns. The tail is not listed; heap_row_chains finds it. The arrays have room for HEAP_COLUMNS_MAX
 * entries, and `out_lengths` may be NULL.
 */
STATUS heap_packed_chains(Ctx *cx, Store *store, const HeapPage *p, unsigned slot, PageId *out_heads,
                          uint32_t *out_lengths, unsigned *out_n);

#endif
