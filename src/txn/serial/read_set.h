/*
 * txn/serial/read_set.h: what a SERIALIZABLE transaction has read, and its validation. Private; serial.h is the public side.
 */
#ifndef RDB_TXN_READ_SET_H
#define RDB_TXN_READ_SET_H

#include "txn/serial/spans.h"
#include "txn/txn_int.h"

enum { READ_TESTED_MAX = 16 };

/* A place in the serial order is a timestamp (README.md). This one stands for the transaction's commit, which is still to come. */
#define PLACE_AT_COMMIT UINT64_MAX
/* A floor that leaves no other place. */
#define FLOOR_OF_COMMIT (PLACE_AT_COMMIT - 1)
/* Before every snapshot. */
#define PLACE_UNKNOWN UINT64_C(1)

/* The predicates of one scan. Their `column` is an index into TableRead.tested. */
typedef struct ReadFilter {
    struct ReadFilter *next;
    unsigned n;
    HeapPredicate preds[];
} ReadFilter;

/* All scans of one table. */
typedef struct TableRead {
    bool whole; /* every row was read, */
    TxnColumns whole_columns;
    ReadFilter *filters; /* and of those that pass any of these, */
    TxnColumns filtered_columns;
    unsigned n_filters;
    unsigned n_tested;
    uint16_t tested[READ_TESTED_MAX]; /* the columns that the filters test */
    HeapColumn *columns;              /* a copy of the layout's; only the tested ones have their fills */
    uint16_t n_columns;
} TableRead;

/* Only its transaction's thread records reads, under `mutex`; from PREPARE or the commit on they are constant.
 * A table is named by its header page and an index by its root (txn_read_keys), as in undo records. */
struct ReadSet {
    Mutex mutex;     /* RANK_LEAF: the next four */
    bool everything; /* any change conflicts, and the fields below are not to be used */
    SpanSet spans;   /* index ranges and rows */
    U64Map tables;   /* header page -> TableRead */
    Arena arena;
    UndoPtr validated;     /* header of the newest commit that it was checked against, */
    uint64_t validated_ts; /* and its timestamp; 0: none yet */
    TxnSerialModes modes;
    uint64_t place; /* it only falls; from PREPARE on it is guarded by serial_mutex, as all below */
    uint64_t floor; /* the place must lie above it */
    uint64_t snapshot;
    bool is_running;        /* it is in SerialReaders.running */
    bool is_overtaken;      /* a later commit may have a place at or below its snapshot */
    uint64_t ended_at;      /* in SerialReaders.ended: not below its place */
    ReadSet *older, *newer; /* in one of these lists */
    bool prepared;         /* it is in the list TxnSystem.prepared_reads; then also: */
    ReadSet *next, **link;
    TxnId id;
    bool is_shared; /* it is marked, so it may come to have committed before whoever validates now */
    UndoPtr last; /* the newest record of its transaction */
};

STATUS read_set_new(Ctx *cx, TxnSystem *ts, ReadSet **out_reads);
void read_set_free(TxnSystem *ts, ReadSet *reads);
/* Adds the reads of `from` to a set that no other thread uses. */
void read_set_merge(ReadSet *into, ReadSet *from);
void read_set_sort(ReadSet *reads);
bool read_set_is_empty(const ReadSet *reads);
size_t read_set_bytes(const ReadSet *reads);
/* NULL: the table was not scanned. */
const TableRead *read_set_table(const ReadSet *reads, PageId header);
/* NULL: the row was not read by its address. The spans are sorted. */
const KeySpan *read_set_row(const ReadSet *reads, PageId header, Tid tid);
/* Was this key read in the index of an UNDO_INDEX_INSERT? The spans are sorted. */
bool read_set_has_key(const ReadSet *reads, const UndoRec *insert, BTreeBytes key);
/* A rollback to a savepoint removes this table or index, which the transaction had created. */
void read_set_lose_object(Txn *t, ObjectRef object);
/* May a row with these values of the tested columns pass one of the filters? */
bool table_read_matches(const TableRead *table, const HeapValue *values);
/* The section of a prepared transaction's state. Filters come back as reads of the whole table. */
void read_set_put(StrBuf *state, Txn *t);
STATUS read_set_restore(Ctx *cx, Txn *t, Str section);

/* ---- conflicts.c; interrupts, errors of pages and undo ---- */

/*
 * Lowers t->reads->place to that of each commit since the last call that has changed what `t` has read. Stops once the place
 * is not above the floor; *out_last is that commit. *out_records tells how much work it was.
 */
STATUS conflicts_with_commits(Ctx *cx, Txn *t, TxnId *out_last, uint64_t *out_records);
/* Do the changes of a running transaction, from its record `last` back, touch these sorted reads? `t` is the caller's. */
STATUS conflicts_with_changes(Ctx *cx, Txn *t, const ReadSet *reads, UndoPtr last, bool *out_conflict);

/* ---- readers.c; _locked: under serial_mutex ---- */

/* txn_statement for a transaction that records its reads. It may find that it need not. */
void readers_begin_statement(Txn *t);
void readers_join_imported(Txn *t);
/* Takes a transaction that will not commit out of the lists, if it is in one. */
void readers_leave(TxnSystem *ts, ReadSet *reads);
void readers_leave_locked(TxnSystem *ts, ReadSet *reads);
/* The transaction has committed at `place`. Takes t->reads over. */
void readers_end_locked(Txn *t, uint64_t place);
/* Tells the running transactions of a commit at this place. */
void readers_overtake_locked(TxnSystem *ts, uint64_t place);
/* Merges into `into` what the running and ended transactions that cannot come before `place` have read. */
void readers_collect_locked(TxnSystem *ts, uint64_t place, ReadSet *into);

/* ---- validate.c ---- */

/* Does its commit have to be validated as a writer's? */
static inline bool validation_due(const Txn *t)
{
    return t->reads != NULL && t->changed && !t->reads->modes.read_only;
}
/* Commits the reads of any other transaction that has some, which may leave t->reads NULL. Statuses as validate_ahead. */
STATUS validate_reader(Ctx *cx, Txn *t);
/* Checks the reads against the commits so far, with no lock held. ST_SERIALIZATION_FAILURE, interrupts, errors of pages and undo. */
STATUS validate_ahead(Ctx *cx, Txn *t);
/* The last step. On success serial_mutex is held until validation_end: no other serializable transaction commits in between. */
STATUS validate_last(Ctx *cx, Txn *t);
void validation_end(Txn *t);
/* At the commit point, in place of validation_end: enters the commit into the list that later ones are checked against. */
void validation_publish(Txn *t, uint64_t place);
/* At PREPARE: validates for good. From then on others fail instead (S3), until validation_publish or validation_withdraw. */
STATUS validate_prepare(Ctx *cx, Txn *t);
/* The same without a check, at recovery. */
void validation_restore(Txn *t);
/* Before a rollback; does nothing unless it is prepared. */
void validation_withdraw(Txn *t);
/* A row refuses a key of a unique index. ST_UNIQUE_VIOLATION, unless the transaction's reads said otherwise (as validate_ahead). */
STATUS validate_duplicate(Ctx *cx, Txn *t, TxnTable *tb, Tid other);

#endif
