/*
 * logical/published.h: a table's publications as they were when a change was made.
 *
 * The writer stores them in the table's description (FeedTable.published), so a stream needs no old catalog rows.
 * README.md has the format.
 */
#ifndef RDB_LOGICAL_PUBLISHED_H
#define RDB_LOGICAL_PUBLISHED_H

#include "catalog/objects/publication.h"
#include "feed/feed.h"

typedef struct PublishedColumn {
    const char *name;
    int16_t attnum;
    Oid collation;
    bool in_identity;
} PublishedColumn;

/* The table under whose name the changes are published. Its columns have the names and types of the changed table's. */
typedef struct PublishedTable {
    Oid oid;
    const char *schema, *name;
    char identity;
    uint16_t n_columns;
    const PublishedColumn *columns; /* those not dropped, by attnum */
} PublishedTable;

typedef struct Published {
    CatPublished how;  /* without `publication` and `as` */
    PublishedTable as; /* present only above level 0, or with a filter */
} Published;

/* Appends the encoded publications of a table, with their column lists and row filters. It is the FeedDescriber. */
Status published_describe(Ctx *cx, CatView *v, const CatRelation *rel, StrBuf *out);
/* Decodes what published_describe appended into an array in `arena`. Fails with XX001 if the bytes are damaged. */
STATUS published_read(Ctx *cx, Arena *arena, Str bytes, Published **out, uint32_t *out_n);

#endif
