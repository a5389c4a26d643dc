/*
 * feed/feed.h: the event store: committed changes of rows, in commit order. README.md has the invariants and formats.
 *
 * Key idea: a transaction writes its events as rows of a private table, so rollback, two-phase commit, encryption and
 * backup need nothing new. Its commit record carries a flag, and the end of that record is its position.
 *
 * Terms
 *   position     the end LSN of a commit record. "After P" means exactly the transactions whose position is above P.
 *                Any LSN can serve as P.
 *   captured     a table whose changes are recorded: it or an ancestor has `history`, or a consumer names it
 *   description  a table's names, types and key as they were when a change was made (FeedTable)
 *   whole        a table's events are whole after P if none above P is missing
 *
 * The other headers
 *   feed/reader.h           transactions and their changes after a position; the changes of one transaction
 *   feed/consumer.h         slots, projections and live queries, which start capture and hold events; waking up
 *   feed/format.h           a changed row as text, as jsonb, or in a table's present columns
 *   feed/dropped.h          the privileges that a table had when it was dropped
 *   feed/capture.h          the writing side, for the session
 *   session/feed/feeds.h    engine_feed; logical messages; privileges and row-level security on a change
 *
 * A function that takes a CatView reads the store in that view's transaction, by a snapshot of now, at any isolation
 * level and also in a read-only transaction. It uses cx->arena, and does not wait unless it says so. All functions of a
 * Feed may be called from any thread. Times are timestamptz: microseconds since 2000-01-01 UTC.
 */
#ifndef RDB_FEED_FEED_H
#define RDB_FEED_FEED_H

#include "catalog/catalog.h"

typedef struct Feed Feed;

/* ---- descriptions ---- */

typedef struct FeedColumn {
    const char *name;
    int16_t attnum;
    Oid type; /* as declared, so perhaps a domain */
    int32_t typmod;
    const char *type_name;   /* as format_type shows it without a modifier: "character varying", "public.mood" */
    const char *type_schema; /* pg_type's names of the type, or of a domain's base type; NULL if `type` is built in */
    const char *type_base;
    ValueType value_type; /* of its values; without collation */
    bool in_key;          /* part of the primary key */
    bool in_identity;     /* part of the replica identity; true of all columns under FULL */
    bool generated, not_null;
    bool has_text; /* the type is a user's (enum, composite, range, arrays of them): FeedRow.texts has its values */
    /* These two are 0 in a description that an earlier release has written. */
    int16_t top_attnum;      /* of the same column in the last of FeedTable.ancestors; 0 = it has none */
    uint32_t dropped_fields; /* a hash of the attributes that its composite types had lost; 0 = none */
} FeedColumn;

/* Immutable. Two descriptions with the same id are equal; equal descriptions may have different ids. */
typedef struct FeedTable {
    uint64_t id;
    Oid oid;
    const char *schema, *name;
    char kind;     /* 'r', 'p' (only in FEED_TRUNCATE and FEED_SCHEMA), 'm' */
    char identity; /* pg_class.relreplident: 'd', 'n', 'f', 'i' */
    bool has_key;  /* a primary key */
    bool has_row_security;
    Oid owner; /* 0 in a description that an earlier release has written */
    uint16_t n_columns;
    const FeedColumn *columns; /* those not dropped, by attnum */
    uint32_t n_ancestors;
    const Oid *ancestors; /* by partitioning or inheritance, nearest first */
    Oid root;             /* the top of its partition tree; `oid` if it is no partition */
    Str published;        /* what the FeedDescriber appended; empty if there is none */
} FeedTable;

/*
 * Appends to `out` what logical replication must know of a table at the time of a change: publications, column lists,
 * row filters. It runs in the writer's transaction before its first change of the table, and again after any DDL of
 * any session has committed, or of its own has run. It must not write. Equal inputs should give equal bytes.
 */
typedef Status FeedDescriber(Ctx *cx, CatView *v, const CatRelation *rel, StrBuf *out);
/* Installs the function that supplies FeedTable.published. Call it before the first session. */
void feed_set_describer(Feed *f, FeedDescriber *describe);

/* ---- changes ---- */

/* These numbers are stored. */
typedef enum FeedOp {
    FEED_INSERT = 1,
    FEED_UPDATE = 2, /* a row that moves to another partition is a FEED_DELETE and a FEED_INSERT */
    FEED_DELETE = 3,
    FEED_TRUNCATE = 4,      /* one for each table; those of one statement are adjacent */
    FEED_SCHEMA = 5,        /* the table was created, altered, renamed or dropped; `table` is its state afterwards */
    FEED_MESSAGE = 6,       /* pg_logical_emit_message */
    FEED_TRUNCATED_ROW = 7, /* a row that the following FEED_TRUNCATE of a table with `history` removes */
} FeedOp;

/* FeedChange.flags; these numbers are stored. */
enum {
    FEED_CASCADE = 1,          /* FEED_TRUNCATE */
    FEED_RESTART_IDENTITY = 2, /* FEED_TRUNCATE */
    FEED_MORE_TABLES = 4,      /* FEED_TRUNCATE: the statement's next table follows, unless the reader filters it out */
    /*
     * FEED_SCHEMA: rows have changed without events, so earlier states cannot be derived from later ones, nor later
     * from earlier ones. A rewrite, REFRESH, a partition that came or went, or the start of `history`.
     */
    FEED_REWRITTEN = 1,
    FEED_DROPPED = 2,          /* FEED_SCHEMA: `table` is its last state */
    FEED_CREATED = 4,          /* FEED_SCHEMA */
    FEED_NOT_TRANSACTIONAL = 1 /* FEED_MESSAGE: it is the only change of a transaction of its own */
};

/*
 * values[i] belongs to table->columns[i], in the physical form of its value_type. The state HEAP_OVERFLOW means that a
 * long value was left out, outside the replica identity and when only slots captured the table: one that was replaced or
 * deleted, or an unchanged one that PostgreSQL leaves out too (F10). Tables with `history`, and those that other
 * consumers name, have all values.
 */
typedef struct FeedRow {
    const HeapValue *values; /* NULL: the change has no such row */
    const Str *texts;        /* [i], for a value of a column with has_text: its text form at that time */
} FeedRow;

typedef struct FeedChange {
    FeedOp op;
    unsigned flags;
    uint64_t seq; /* its number in the transaction, from 1, whatever the reader filters; 0 for FEED_TRUNCATED_ROW */
    /*
     * Rises within the transaction and is below its position. A change of a row lies inside that row's own log record,
     * so no other change has the same. A FEED_TRUNCATED_ROW repeats that of the change before it.
     */
    Lsn lsn;
    const FeedTable *table; /* NULL for FEED_MESSAGE */
    Oid named;              /* the reader's table that it matched: table->oid, or else the nearest ancestor */
    FeedRow old_row, new_row;
    Str prefix, content; /* FEED_MESSAGE */
} FeedChange;

typedef struct FeedCommit {
    Lsn position;
    Lsn record; /* where the commit record begins */
    TxnId xid;
    int64_t time_us; /* never falls from one position to the next */
    Oid role;        /* the session's current role at its first change, outside of SECURITY DEFINER functions */
} FeedCommit;

/* ---- positions ---- */

/* Returns the position of the newest commit with events, durable or not. */
Lsn feed_last_position(Feed *f);

/* Finds the position of the snapshot by which v->txn reads now (txn_snapshot_ts; it may be old or imported): the
 * snapshot sees exactly the transactions with events up to there. Commit timestamps and positions are given under one
 * lock, so no commit can come between. It raises the transaction's gate to the position. Fails with 72000 if commits
 * that the snapshot does not see are no longer kept. */
STATUS feed_snapshot_position(Ctx *cx, Feed *f, CatView *v, Lsn *out_position);

/* Finds the position up to which transactions had committed at `time_us`, inclusive. Fails with 72000 if that is no
 * longer known, and with 55000 if the clock has been set back so that it cannot be found. */
STATUS feed_position_at(Ctx *cx, Feed *f, CatView *v, int64_t time_us, Lsn *out_position);

/* ---- history ---- */

typedef struct FeedHistory {
    int64_t window_us; /* the longest `history` of the table and its ancestors; 0 = none, and the rest is 0 */
    /*
     * Its events are whole after this position, but for FEED_REWRITTEN. It trails the window by a few seconds, and
     * lies inside the window if that has given way at max_event_store_size.
     */
    Lsn whole_after;
    Lsn since; /* the end of the log when the oldest of these windows was set */
} FeedHistory;
/* Finds the table's effective history window, and from where its events are complete. Fails with 42P01 if there is no
 * such table. */
STATUS feed_history(Ctx *cx, Feed *f, CatView *v, Oid table, FeedHistory *out_history);

#endif
