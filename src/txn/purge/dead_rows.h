/*
 * txn/purge/dead_rows.h: the dead rows of one table while they are freed. Private to dead_rows.c and dead_entries.c.
 */
#ifndef RDB_TXN_DEAD_ROWS_H
#define RDB_TXN_DEAD_ROWS_H

#include "storage/pool/page_stream.h"
#include "txn/purge/purge.h"

/* DeadRow.state */
enum {
    DEAD_CONFIRMED = 1, /* its page says that it is dead, and `tid` is exact. A row without it is left alone */
    DEAD_HAS_CHAINS = 2,
    DEAD_UNSURE = 4, /* an index may have an entry of it under a key that is not known */
};

typedef struct DeadTable {
    Purge *pg;
    ObjectRef table;
    const HeapShape *shape;
    DeadRow *rows; /* ascending by address */
    size_t n;
} DeadTable;

/* What was read of one row; it lives in Purge.arena until the next is read. */
typedef struct DeadValues {
    bool is_dead; /* otherwise nothing else is set */
    HeapValue *values;
    uint16_t n;
    PageId *chains; /* those of dropped columns too */
    unsigned n_chains;
} DeadValues;

/* dead_rows.c */
void dead_rows_read_ahead(Ctx *cx, const DeadTable *d, size_t at,
                          ReadWindow *io_window); /* before row `at` of a loop */
STATUS dead_row_read(Ctx *cx, const DeadTable *d, const DeadRow *row, DeadValues *out);
/*
 * Returns `st`, unless it reports damage. A damaged row is left for the next start to purge, and loses DEAD_CONFIRMED.
 */
STATUS dead_row_survive(Ctx *cx, const DeadTable *d, DeadRow *row, Status st);

/* dead_entries.c: afterwards no index has an entry of a row that is still confirmed. */
STATUS dead_entries_remove(Ctx *cx, const DeadTable *d);

#endif
