/*
 * logical/history/undo_int.h: what the files of rustdb_undo share.
 *
 * Key idea: each change of the transaction becomes a step, its inverse. The steps run from the last to the first as
 * ordinary statements of the caller, so privileges and policies apply by themselves, and unique keys pass through the
 * states that they had before. Conflicts are searched twice: before the steps, and again when these have locked their
 * rows, for a transaction that has committed in between.
 *
 *   undo.c            the function; from events to steps
 *   undo_conflicts.c  later commits that changed the same rows
 *   undo_apply.c      running the steps
 */
#ifndef RDB_LOGICAL_HISTORY_UNDO_INT_H
#define RDB_LOGICAL_HISTORY_UNDO_INT_H

#include "feed/reader.h"
#include "logical/feed_access.h"
#include "session/core.h"

/* A table that the transaction has changed. It is locked, and has a primary key that is not deferrable. */
typedef struct UndoTable {
    CatRelation *rel;
    CatRelation *named; /* in the statements: the root of its partition tree if the caller may read that, else itself */
    const CatIndex *key;
    const char *name;   /* as regclass shows it */
    FeedAccess *access; /* to `named` */
    HeapValue *rows[2]; /* room for two rows, by attnum - 1 */
    bool is_guarded;    /* it has triggers that the caller could not disable */
} UndoTable;

/* The columns of Undo.steps. A row is in the form of undo_row_put, and NULL if the step has none. */
enum {
    STEP_TABLE,    /* int4: its place in Undo.tables */
    STEP_FOUND,    /* bytea: the row that the step deletes or updates */
    STEP_RESTORED, /* bytea: the row that it leaves */
    STEP_FOUND_HASH,
    STEP_RESTORED_HASH, /* int8, both: undo_key_hash of the row, or of the other one if there is none */
    STEP_KEY,           /* jsonb */
    STEP_COLUMNS
};

typedef struct Undo {
    Session *s;
    Feed *feed;
    TxnId xid;
    bool dry_run;
    Arena *arena; /* lives as long as this */
    VEC(UndoTable) tables;
    U64Map table_numbers; /* OID -> place in `tables` */
    ExecKept *steps;      /* in the order of the transaction's changes */
    ExecKept *conflicts;  /* of a dry run: one int8 for each step, 0 = none */
    Chunk batch;          /* on its way into one of the two */
    StrBuf bytes;
} Undo;

typedef struct UndoStep {
    const UndoTable *table;
    const StrView *found, *restored, *key; /* the rows may be NULL */
    uint64_t hashes[2];
} UndoStep;

/* Reads step `number`, counted from 0. Its strings are valid until the next call. */
STATUS undo_step(Undo *u, uint64_t number, UndoStep *out_step);
/* Reads a row of a step into `out_values`, which point into it. */
void undo_row_get(const CatRelation *rel, const StrView *bytes, HeapValue *out_values);
/* Hashes the primary key of a row. Equal keys of one table have the same hash, which is never UINT64_MAX. */
STATUS undo_key_hash(Undo *u, const UndoTable *table, const HeapValue *row, uint64_t *out_hash);
/* Fails with 55000: "cannot undo transaction N: ...". */
Status undo_refuse(const Undo *u, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* Fails with 42501, saying that only an owner can undo changes against the triggers of the table. */
Status undo_refuse_triggers(const Undo *u, const CatRelation *rel, const char *reason);

/*
 * Searches the commits after `after` and up to `until` for changes of the steps' rows. A dry run lists the first such
 * transaction of each step in u->conflicts; otherwise any of them fails with 55000.
 */
STATUS undo_find_conflicts(Undo *u, Lsn after, Lsn until);

/* Runs the steps, and then checks foreign keys and deferrable unique keys, unless they are deferred. */
STATUS undo_apply(Undo *u);

#endif
