/*
 * exec/write/writer.h: a table as those see it who change its rows. For the executor and index methods.
 *
 * A physical row is an array of HeapValue, one for each physical column of the newest layout; a column's attribute and its
 * physical number differ (CatColumn.physical).
 *
 * What a call needs for itself is taken from `scratch`; the caller resets it when it needs none of the results any more.
 */
#ifndef RDB_EXEC_WRITER_H
#define RDB_EXEC_WRITER_H

#include "catalog/method/method.h"
#include "exec/exec_int.h"
#include "exec/write/capture_hooks.h"
#include "exec/write/row_hooks.h"
#include "exec/write/write.h"

typedef struct Writer {
    const ExecEnv *env;
    const CatRelation *rel;
    const CatRelation *target; /* that the statement names: `rel`, unless write_set_target says otherwise */
    uint8_t before_events;     /* TRIGGER_INSERT etc.: for which rows ExecTriggers.before_row is called, */
    uint8_t after_events;      /* and after_row */
    const bool *updated;       /* RowChange.updated of the row that is being written, */
    RowVersion old_version, new_version; /* and its versions, if after_row is called for it */
    bool routes;                /* its rows are only computed here, and written to partitions (route/route.h) */
    bool adopts;                /* RowChange.moves */
    struct WriteTarget *placed; /* not NULL: its rows must be checked against the partition constraint */
    Ctx cx; /* the execution's, with `scratch` as its arena */
    Arena scratch;
    uint16_t n_physical;
    const uint16_t *all; /* 0 .. n_physical - 1 */
    const bool *keyed;   /* by physical number: does an index depend on the column? */
    const bool *unique;  /* ... in a unique key that a foreign key could reference? Changing it locks FOR UPDATE */
    const bool *linked;  /* ... in a foreign key of this table, or referenced by one? */
    bool tells_new,
        tells_old; /* what becomes of rows concerns foreign keys: when they are written, and when they change or go */
    bool captures;          /* every changed row is wanted: */
    bool records;           /* by env->capture, */
    bool copies;            /* or for the other copies of a reference table */
    bool *wrote_uncaptured; /* set unless it `records`; NULL: nobody cares */
    uint32_t here;          /* of a distributed table: the group whose shards its rows must stay in; otherwise 0 */
    RelationCounts *counts, **index_counts;
    CatKeys keys;
    StrBuf key;
    CatEntries entries;
    Arena search;         /* of one search for an exclusion constraint */
    const bool *deferred; /* by index: its entries may wait for txn_write_deferred; NULL = those of none */
    const bool *arbiters; /* by index, under ON CONFLICT; otherwise NULL */
} Writer;

STATUS write_open(Writer *w, const ExecEnv *env, Budget *budget, Arena *arena, const CatRelation *rel);
/* For a partition or a child table, before any batch is opened on it: the table that the statement names. */
void write_set_target(Writer *w, const CatRelation *target);
void write_rest(Writer *w); /* gives back what the next run gets anew */
void write_done(Writer *w); /* also of a zeroed one */

/* Counts rows that the table has got, changed or lost since the mark, and the pages used for that. */
static inline void write_count(Writer *w, RelationCount kind, uint32_t rows, PageMark since)
{
    relation_count_change(w->counts, kind, rows);
    relation_count_pages(w->counts, &w->cx, since);
}
/* Counts the pages used since the mark for entries of rel->indexes[index]. */
static inline void write_count_index(Writer *w, unsigned index, PageMark since)
{
    relation_use(w->index_counts[index]);
    relation_count_pages(w->index_counts[index], &w->cx, since);
}

/* The xmin of the rows that this transaction writes, and the xmax of those that it locks or deletes. */
static inline uint32_t write_own_xid(const Writer *w)
{
    return (uint32_t)txn_id(w->env->txn).v;
}

/* Room for n physical rows of NULLs on `arena`. */
STATUS write_rows(Writer *w, Arena *arena, uint32_t n, HeapValue **out_rows);
static inline HeapValue *write_row(const Writer *w, HeapValue *rows, uint32_t i)
{
    return rows + (size_t)i * w->n_physical;
}
/* Values of an attribute for n rows: row i gets that of row sel[i] of the vector. Strings are not copied. */
void write_put(const Writer *w, uint32_t attribute, const Vector *v, const uint16_t *sel, uint32_t n, HeapValue *rows);

/*
 * A version of a row: io_seen NULL: the one that the statement's snapshot sees; TS_NONE: the newest one, and io_seen says as of when;
 * otherwise the one as of then. Strings live on `arena`, overflow values are references. *out_found false: there is none.
 */
STATUS write_fetch(Writer *w, Tid tid, TxnSeen *io_seen, Arena *arena, HeapValue *out_row, bool *out_found);
/* The same, and the xmin of the version if one is found. out_xmin may be NULL. */
STATUS write_fetch_stamped(Writer *w, Tid tid, TxnSeen *io_seen, Arena *arena, HeapValue *out_row, uint32_t *out_xmin,
                           bool *out_found);
/* Brings the bytes of overflow values, of all columns or of those that keys are made from. */
STATUS write_fill(Writer *w, bool keyed_only, Arena *arena, HeapValue *io_row);

/* To be called for each row right after its change, before write_tell. The rows are needed only if w->captures. */
STATUS write_capture(Writer *w, const HeapValue *old_row, const HeapValue *new_row);
/* Tells env->references, if foreign keys are concerned, and then the AFTER row triggers. */
STATUS write_tell(Writer *w, HeapValue *old_row, HeapValue *new_row);
/* write_tell for a row that has been inserted at `tid`. */
STATUS write_tell_inserted(Writer *w, HeapValue *row, Tid tid);
/* Before a whole row is stored: L5 of long_values/README.md. */
STATUS write_refuse_references(Writer *w, const HeapValue *row);
/* Inserts rows, then their index entries. out_tids[n] may be NULL. *out_done, set on failure too: the rows before the one that failed. */
STATUS write_insert(Writer *w, HeapValue *rows, uint32_t n, Tid *out_tids, uint32_t *out_done);
/* The row's entries in one index. 23P01; ST_UNIQUE_VIOLATION without a text, also when an exclusion constraint arbitrates. */
STATUS write_entry(Writer *w, unsigned index, const HeapValue *row, Tid tid);
/* All index entries of a row that this transaction has inserted. 23505. */
STATUS write_entries(Writer *w, const HeapValue *row, Tid tid);
/*
 * From now on write_entries only hears of rows that have moved, with other values in the n physical columns at most, and nothing else
 * inserts into the table. Entries that need no check are then deferred (txn/deferred.h).
 */
STATUS write_defer(Writer *w, Arena *arena, const uint16_t *changed, uint32_t n);
/*
 * The entries of many rows in all indexes that write_by_runs names; the transaction has inserted the rows. *out_done false: something is in
 * the way of one of them, and all entries are to be inserted row by row.
 */
STATUS write_runs(Writer *w, const HeapValue *const *rows, const Tid *tids, uint32_t n, bool *out_done);
bool write_by_runs(const CatIndex *x);
/* IndexOps.insert. A single row waits for a rival with its unique key; a run of rows fails with ST_RETRY. */
STATUS write_btree(Writer *w, unsigned index, const HeapValue *const *rows, const Tid *tids, uint32_t n);
STATUS write_btree_run(Writer *w, unsigned index, const HeapValue *const *rows, const Tid *tids, uint32_t n);
STATUS write_inverted(Writer *w, unsigned index, const HeapValue *const *rows, const Tid *tids, uint32_t n);
/* The key of a row in rel->indexes[index], a btree, in w->key. */
STATUS write_key(Writer *w, unsigned index, const HeapValue *row, BTreeBytes *out_key, CatKeyKind *out_kind);

typedef enum ExclusionMode {
    EXCLUSION_CHECK,  /* waits for the transactions that decide; a conflict is 23P01 */
    EXCLUSION_BUILD,  /* the same, in the words for a new constraint */
    EXCLUSION_FIND,   /* waits likewise, and returns the row that conflicts */
    EXCLUSION_GLANCE, /* does not wait, and returns a row that conflicts or may come to */
} ExclusionMode;
/*
 * Looks for a row other than `tid` that conflicts with `row` under the index's exclusion constraint: committed or own, whatever the
 * snapshot. *out_other is TID_NONE if there is none; *out_own: this transaction has inserted it. Both may be NULL.
 */
STATUS write_exclusion(Writer *w, unsigned index, const HeapValue *row, Tid tid, ExclusionMode mode, Tid *out_other,
                       bool *out_own);

/* The errors, with DETAIL and object fields; `row` may have overflow references. */
STATUS write_not_null_error(Writer *w, uint32_t attribute, HeapValue *row);
/* view: `constraint` is the name of a view with CHECK OPTION. NULL is the partition constraint. */
STATUS write_check_error(Writer *w, const char *constraint, bool view, HeapValue *row);
STATUS write_policy_error(Writer *w, const char *policy); /* NULL: none of the permissive ones */
STATUS write_unique_error(Writer *w, unsigned index, const HeapValue *row);
STATUS write_exclusion_error(Writer *w, unsigned index, const HeapValue *row, const HeapValue *other, bool is_new);
STATUS write_arbiter_error(Writer *w, unsigned index); /* ON CONFLICT meets a deferrable constraint */
STATUS write_build_error(Writer *w, unsigned index, const HeapValue *row); /* of a new index; row NULL: gone */

#endif
