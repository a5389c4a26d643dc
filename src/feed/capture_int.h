/*
 * feed/capture_int.h: a session's capture from inside. Private.
 */
#ifndef RDB_FEED_CAPTURE_INT_H
#define RDB_FEED_CAPTURE_INT_H

#include "feed/capture.h"
#include "feed/feed_int.h"

typedef struct CapturedColumn {
    uint16_t physical;
    int16_t attnum;
    uint8_t bytes; /* 0: a string */
    bool has_text;
    bool may_omit; /* an old long value may be left out */
    ValueType type;
} CapturedColumn;

/* What a session knows of a table. It lives at least until the transaction ends. */
typedef struct CapturedTable {
    struct CapturedTable *next_stale;
    /* The entry is valid while these four counters have the values at which it was made. */
    uint64_t version, serial, definitions, generation;
    Description *description; /* NULL: the table is not captured */
    bool has_history;
    bool is_forwarded; /* forward.h */
    uint64_t bits;     /* table_bit of the table and of its ancestors */
    unsigned n_columns;
    CapturedColumn columns[];
} CapturedTable;

typedef struct Unsettled {
    Oid table;
    unsigned flags;
    const Description *before; /* NULL: it was not captured */
} Unsettled;

typedef struct Rewrite {
    Oid table;
    uint32_t batch; /* the number of the batch that has its event, from 1 */
} Rewrite;

struct FeedCapture {
    CaptureEnv env;
    Arena scratch;
    uint64_t generation;
    U64Map tables; /* OID -> CapturedTable */
    CapturedTable *stale;
    /* The transaction. */
    StrBuf batch; /* empty, or a head and changes */
    StrBuf text;
    CommitNote note;
    Oid role;
    Lsn lsn;                /* of its last change */
    uint64_t message_bytes; /* its part of Feed.new_message_bytes */
    bool said_uncaptured, has_origin;
    VEC(Unsettled) unsettled;
    VEC(Rewrite) rewrites; /* oldest first */
};

/* ---- captured_table.c ---- */

/* With `always` it has a description even if it is not captured. */
STATUS captured_table(FeedCapture *c, const CatRelation *rel, bool always, const CapturedTable **out_table);
void captured_tables_release(FeedCapture *c, bool all);

/* ---- capture.c ---- */

/* Appends a change without rows. */
STATUS capture_event(FeedCapture *c, const CapturedTable *t, FeedOp op, unsigned flags);
STATUS capture_refuse_large(const FeedCapture *c);

/* ---- unchanged.c ---- */

/* Fetches a long value that an UPDATE has not changed into cx->arena, unless the event may leave it out. */
STATUS unchanged_fetch(const FeedCapture *c, const CatRelation *rel, const CapturedColumn *column, HeapValue *io_value);

/* ---- demand.c, forward.c ---- */

STATUS demand_has_table(const CaptureEnv *env, const CatRelation *rel, bool *out_has);
STATUS forward_row(FeedCapture *c, const CatRelation *rel, const HeapValue *old_row, const HeapValue *new_row);

#endif
