/*
 * exec/method/key_cursor.h: the rows that pass a KeyTest, from the entries of an index. Private.
 *
 * Key idea: the entries of one key are in the order of their TIDs, so a cursor can leap to any TID with one descent. An
 * AND lets its parts leap to each other's positions, and reads of a frequent key only what a rare one leads to. A range
 * of keys has no such order: as a part of an AND it is first read whole and sorted.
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

/* Takes TIDs, in any order and perhaps repeated. */
typedef struct TidSink {
    Status (*add)(void *arg, const Tid *tids, size_t n);
    void *arg;
} TidSink;

/* `section` begins the keys of the test's column, up to the mark (catalog/method/method.h). */
STATUS key_cursor_of_test(KeyReader *r, Str section, KeyTest *test, KeyCursor **out_cursor);
/* The rows that have exactly this key of the tree. */
STATUS key_cursor_of_key(KeyReader *r, Str key, KeyCursor **out_cursor);
/* The rows of all of them; n > 0. */
STATUS key_cursor_of_all(KeyReader *r, KeyCursor *const *parts, uint32_t n, KeyCursor **out_cursor);
/* Once for a cursor. */
STATUS key_cursor_read(KeyReader *r, KeyCursor *c, const TidSink *sink);
/* Tells a SERIALIZABLE transaction of keys among which any new row that passes would have one. */
STATUS key_cursor_record(KeyReader *r, const KeyCursor *c, Txn *txn);
void key_reader_done(KeyReader *r);

#endif
