/*
 * access/encoded/row_group_format.h: the on-disk format of a row group, and the functions that read its parts.
 *
 *   RowGroupHead
 *   GroupColumn for each column of the pages, then for the stamps and for the skeletons
 *   the maps of the long columns (read_map.h)
 *   the encoded columns (column.h), in any order, each at a multiple of 8
 *
 * Rows are in the order of pages and slots. A page's *skeleton* is what it has besides values and stamps: the bytes
 * from its HeapHead to the end of its used bitmap, with an empty string area, followed by its generations. The
 * skeletons are a column of strings with one row for each page.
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
    uint64_t pages; /* a bit for each page of the extent that the row group holds */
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
    uint32_t map;    /* the offset of its map */
    ColumnSummary summary;
} GroupColumn;
STATIC_ASSERT(sizeof(GroupColumn) == 56, "on-disk format");

/* Returns the number of the extra column that holds the rows' stamps. */
static inline unsigned stamps_column(const RowGroupHead *h)
{
    return h->n_columns;
}

/* Returns the number of the extra column that holds the pages' skeletons. */
static inline unsigned skeletons_column(const RowGroupHead *h)
{
    return h->n_columns + 1U;
}

/* Returns the row that the page with this index has in the column of skeletons. */
static inline uint32_t skeleton_row(const RowGroupHead *h, unsigned index)
{
    return (uint32_t)__builtin_popcountll(h->pages & ((UINT64_C(1) << index) - 1));
}

/*
 * Returns the number of values in a column: one for each page in the column of skeletons, and otherwise one for each
 * row.
 */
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

/* Reads and validates the head of a row group. Fails with ST_CORRUPTED if it is inconsistent. */
STATUS row_group_head(Ctx *cx, const GroupReader *group, RowGroupHead *out_head);

/* Reads and validates the directory entry of `column`. Fails with ST_CORRUPTED if it is malformed. */
STATUS row_group_column(Ctx *cx, const GroupReader *group, unsigned column, GroupColumn *out_column);

/*
 * Finds out how column `number` of the layout is stored. If all rows have one implicit value (the column's fill, or
 * NULL for a dropped column), *out_constant points to it. Otherwise *out_constant is NULL and *out_stored is the
 * column's directory entry. Fails with ST_CORRUPTED if the stored width does not suit the layout.
 */
STATUS row_group_describe(Ctx *cx, const GroupReader *group, const RowGroupHead *head, const HeapLayout *layout,
                          unsigned number, GroupColumn *out_stored, const HeapValue **out_constant);

/* Copies the column's encoded bytes to `room`, which has space for COLUMN_SLACK more, and opens a reader on them. */
STATUS row_group_open_column(Ctx *cx, const GroupReader *group, const GroupColumn *column, uint32_t n_rows,
                             uint8_t *room, Arena *arena, ColumnReader **out_reader);

/*
 * Decodes the skeleton of the page with this index from the reader `skeletons`, and parses it as
 * row_group_parse_skeleton does.
 */
STATUS row_group_skeleton(Ctx *cx, const RowGroupHead *head, ColumnReader *skeletons, unsigned index, Arena *arena,
                          Skeleton *out_skeleton);

/*
 * Splits the skeleton string `view` of the page with this index into its parts, which point into the string. Fails with
 * ST_CORRUPTED if it is malformed or disagrees with the row group's head.
 */
STATUS row_group_parse_skeleton(Ctx *cx, const RowGroupHead *head, unsigned index, HeapView view,
                                Skeleton *out_skeleton);

/* Stores in *out_slots the largest number of slots that any page of the row group has. */
STATUS row_group_most_slots(Ctx *cx, const GroupReader *group, uint32_t *out_slots);

/* Reports in cx->err that a row group contradicts itself or its table, and returns ST_CORRUPTED. */
Status row_group_contradiction(Ctx *cx);

#endif
