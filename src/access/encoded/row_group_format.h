/*
 * access/encoded/row_group_format.h: the bytes of a row group.
 *
 *   RowGroupHead
 *   GroupColumn for each column of the pages, then for the stamps and for the skeletons
 *   the maps of the long columns (read_map.h)
 *   the encoded columns (column.h), in any order, each at a multiple of 8
 *
 * Rows are in the order of pages and slots. A page's *skeleton* is what it has besides values and stamps: the bytes from its HeapHead to
 * the end of its used bitmap, with an empty string area, followed by its generations. The skeletons are a column of strings with one
 * row for each page.
 */
#ifndef RDB_ACCESS_ENCODED_ROW_GROUP_FORMAT_H
#define RDB_ACCESS_ENCODED_ROW_GROUP_FORMAT_H

#include "access/encoded/column.h"
#include "access/encoded/row_group.h"
#include "access/heap/heap_int.h"

enum { ROW_GROUP_FORMAT = 1, GROUP_EXTRA_COLUMNS = 2 };
/* Skipping less of a column does not pay for a further read from the disk. */
enum { LONG_COLUMN_BYTES = 4 * PAGE_BYTES };

typedef struct RowGroupHead {
    uint64_t pages;
    uint16_t n_columns;
    uint16_t format;
    uint32_t first_row[GROUP_PAGES + 1]; /* by the page's index in its extent; the last is the number of rows */
} RowGroupHead;
STATIC_ASSERT(sizeof(RowGroupHead) == 272 && offsetof(RowGroupHead, first_row) == 12, "on-disk format");

typedef struct GroupColumn {
    uint32_t offset;
    uint32_t bytes;
    uint8_t width;   /* HeapWidth */
    uint8_t is_fill; /* no page has an array, and all rows have the layout's fill; it has no bytes */
    uint16_t n_runs; /* of its map; 0: it has none */
    uint32_t map;    /* the offset of that */
    ColumnSummary summary;
} GroupColumn;
STATIC_ASSERT(sizeof(GroupColumn) == 56, "on-disk format");

static inline unsigned stamps_column(const RowGroupHead *h)
{
    return h->n_columns;
}
static inline unsigned skeletons_column(const RowGroupHead *h)
{
    return h->n_columns + 1U;
}
/* The row of a page in the column of skeletons. */
static inline uint32_t skeleton_row(const RowGroupHead *h, unsigned index)
{
    return (uint32_t)__builtin_popcountll(h->pages & ((UINT64_C(1) << index) - 1));
}
static inline uint32_t column_rows(const RowGroupHead *h, unsigned column)
{
    return column == skeletons_column(h) ? (uint32_t)__builtin_popcountll(h->pages) : h->first_row[GROUP_PAGES];
}

/* The parts of a skeleton, which is not aligned. */
typedef struct Skeleton {
    HeapHead head;
    Str front; /* as it stands in the page, from PAGE_HEADER_BYTES on */
    const uint8_t *used;
    const uint8_t *generations;
} Skeleton;

/* row_group_read.c. All check what they read, and give ST_CORRUPTED. */
STATUS row_group_head(Ctx *cx, const GroupReader *group, RowGroupHead *out_head);
STATUS row_group_column(Ctx *cx, const GroupReader *group, unsigned column, GroupColumn *out_column);
/* A column of the layout: *out_constant is the value of all rows, or NULL if *out_stored tells where they are. */
STATUS row_group_describe(Ctx *cx, const GroupReader *group, const RowGroupHead *head, const HeapLayout *layout,
                          unsigned number, GroupColumn *out_stored, const HeapValue **out_constant);
/* Copies the column's bytes to `room`, which has COLUMN_SLACK more, and opens them. */
STATUS row_group_open_column(Ctx *cx, const GroupReader *group, const GroupColumn *column, uint32_t n_rows,
                             uint8_t *room, Arena *arena, ColumnReader **out_reader);
STATUS row_group_skeleton(Ctx *cx, const RowGroupHead *head, ColumnReader *skeletons, unsigned index, Arena *arena,
                          Skeleton *out_skeleton);
STATUS row_group_parse_skeleton(Ctx *cx, const RowGroupHead *head, unsigned index, HeapView view,
                                Skeleton *out_skeleton);
STATUS row_group_most_slots(Ctx *cx, const GroupReader *group, uint32_t *out_slots); /* of any of its pages */
Status row_group_contradiction(Ctx *cx);

#endif
