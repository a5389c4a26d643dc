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

/* Returns the session's cached capture information on a table, rebuilding it if it is outdated. With `always` it has a
 * description even if the table is not captured. */
STATUS captured_table(FeedCapture *c, const CatRelation *rel, bool always, const CapturedTable **out_table);
/* Returns the same for a table that is about to be dropped, with its privileges in the description (dropped.h). */
STATUS captured_table_with_grants(FeedCapture *c, const CatRelation *rel, const CapturedTable **out_table);
/* Frees the outdated entries, and all others too if `all` is set or the cache has grown too large. */
void captured_tables_release(FeedCapture *c, bool all);

/* ---- capture.c ---- */

/* Appends a change without rows, and writes out the batch. */
STATUS capture_event(FeedCapture *c, const CapturedTable *t, FeedOp op, unsigned flags);
/* Fails with 54000, saying that a change is too large for the event store. */
STATUS capture_refuse_large(const FeedCapture *c);

/* ---- unchanged.c ---- */

/* Fetches a long value that an UPDATE has not changed into cx->arena, unless the event may leave it out. */
STATUS unchanged_fetch(const FeedCapture *c, const CatRelation *rel, const CapturedColumn *column, HeapValue *io_value);

/* ---- demand.c, forward.c ---- */

/* Sets *out_has to whether changes of a distributed table must be forwarded to the home group: it or an ancestor is in
 * the demand or has `history`. */
STATUS demand_has_table(const CaptureEnv *env, const CatRelation *rel, bool *out_has);
/* Encodes a change of a row and passes it to CaptureEnv.forward. */
STATUS forward_row(FeedCapture *c, const CatRelation *rel, const HeapValue *old_row, const HeapValue *new_row);

#endif
