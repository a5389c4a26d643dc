/*
 * txn/serial/read_set.h: what a SERIALIZABLE transaction has read, and its validation. Private; serial.h is the public side.
 */
#ifndef RDB_TXN_READ_SET_H
#define RDB_TXN_READ_SET_H

#include "txn/serial/spans.h"
#include "txn/txn_int.h"

enum { READ_TESTED_MAX = 16 };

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

/* Belongs to its transaction's thread; from PREPARE on it is constant, and others read it under serial_mutex.
 * A table is named by its header page and an index by its root (txn_read_keys), as in undo records. */
struct ReadSet {
    bool everything; /* any change conflicts, and the fields below are not to be used */
    SpanSet spans;   /* index ranges and rows */
    U64Map tables;   /* header page -> TableRead */
    Arena arena;
    UndoPtr validated;     /* header of the newest commit that it was checked against, */
    uint64_t validated_ts; /* and its timestamp; 0: none yet */
    bool prepared;         /* it is in the list TxnSystem.prepared_reads; then also: */
    ReadSet *next, **link;
    TxnId id;
    bool is_shared; /* it is marked, so it may come to have committed before whoever validates now */
    UndoPtr last; /* the newest record of its transaction */
};

STATUS read_set_new(Ctx *cx, TxnSystem *ts, ReadSet **out_reads);
void read_set_free(TxnSystem *ts, ReadSet *reads);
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

/* ---- validate.c ---- */

/* Does its commit have to be validated? */
static inline bool validation_due(const Txn *t)
{
    return t->reads != NULL && t->changed;
}
/* Checks the reads against the commits so far, with no lock held. ST_SERIALIZATION_FAILURE, interrupts, errors of pages and undo. */
STATUS validate_ahead(Ctx *cx, Txn *t);
/* The last step. On success serial_mutex is held until validation_end: no other serializable transaction commits in between. */
STATUS validate_last(Ctx *cx, Txn *t);
void validation_end(Txn *t);
/* At the commit point, in place of validation_end: enters the commit into the list that later ones are checked against. */
void validation_publish(Txn *t);
/* At PREPARE: validates for good. From then on others fail instead (S3), until validation_publish or validation_withdraw. */
STATUS validate_prepare(Ctx *cx, Txn *t);
/* The same without a check, at recovery. */
void validation_restore(Txn *t);
/* Before a rollback; does nothing unless it is prepared. */
void validation_withdraw(Txn *t);
/* A row refuses a key of a unique index. ST_UNIQUE_VIOLATION, unless the transaction's reads said otherwise (as validate_ahead). */
STATUS validate_duplicate(Ctx *cx, Txn *t, TxnTable *tb, Tid other);

#endif
