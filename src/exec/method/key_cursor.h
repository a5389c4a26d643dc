/*
 * exec/method/key_cursor.h: cursors over an inverted index, which find the rows that pass a KeyTest. Private.
 *
 * Key idea: the entries of one key are sorted by TID, so a cursor can seek to any TID with one descent. The parts of an
 * AND seek to each other's positions (a leapfrog intersection), so a frequent key is read only where a rare one leads.
 * A range of keys has no such order: as a part of an AND it is first read whole and sorted.
 */
#ifndef RDB_EXEC_KEY_CURSOR_H
#define RDB_EXEC_KEY_CURSOR_H

#include "exec/exec_int.h"
#include "types/opclass/opclass.h"

typedef struct KeyCursor KeyCursor;

/* What the cursors of one search share. They live in cx->arena. */
typedef struct KeyReader {
    Ctx *cx;
    BTree *tree;
    struct KeyBatch *batch; /* NULL at first */
    KeyCursor *sorted;      /* those that own a list */
} KeyReader;

/* A consumer of TIDs, which come in any order and may repeat. */
typedef struct TidSink {
    Status (*add)(void *arg, const Tid *tids, size_t n);
    void *arg;
} TidSink;

/*
 * Creates a cursor over the rows that pass `test`. `section` is the prefix of all keys of the test's column, up to the
 * mark (catalog/method/method.h).
 */
STATUS key_cursor_of_test(KeyReader *r, Str section, KeyTest *test, KeyCursor **out_cursor);
/* Creates a cursor over the rows that have exactly this key of the tree. */
STATUS key_cursor_of_key(KeyReader *r, Str key, KeyCursor **out_cursor);
/* Creates a cursor over the intersection of `n` cursors. `n` must be positive. */
STATUS key_cursor_of_all(KeyReader *r, KeyCursor *const *parts, uint32_t n, KeyCursor **out_cursor);
/* Passes all TIDs of the cursor to `sink`. A cursor can be read only once. */
STATUS key_cursor_read(KeyReader *r, KeyCursor *c, const TidSink *sink);
/*
 * Records key ranges as read by the SERIALIZABLE transaction `txn`, as predicate locks do. Any new row that would pass
 * the cursor's test has a key in one of them.
 */
STATUS key_cursor_record(KeyReader *r, const KeyCursor *c, Txn *txn);
/* Frees the sorted TID lists of the reader's cursors. */
void key_reader_done(KeyReader *r);

#endif
