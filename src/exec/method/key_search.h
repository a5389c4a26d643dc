/*
 * exec/method/key_search.h: searching an index whose method is not btree, for conditions on its columns. Private.
 *
 * The TIDs found are those of all versions: the caller asks the table which of them count.
 */
#ifndef RDB_EXEC_KEY_SEARCH_H
#define RDB_EXEC_KEY_SEARCH_H

#include "exec/method/key_cursor.h"

/* It must not move between begin and end. */
typedef struct KeySearch {
    const CatIndex *index;
    Ctx cx;
    FnCtx fx;
    KeyReader reader;
    IndexSearch class_search;
    KeyTest *tests[CAT_INDEX_COLUMNS_MAX]; /* an AND for each column; NULL: it has no condition */
    bool exact;                            /* all conditions hold for every row found */
} KeySearch;

/* `arena` is the caller's to reset after key_search_end. */
void key_search_begin(KeySearch *s, const Ctx *cx, Arena *arena, const SessionFacts *facts, const CatIndex *index);
void key_search_end(KeySearch *s);
/*
 * Adds the condition `column OP value`, or with `any` `column OP ANY (value)`, for a strategy of the column's class. `value`
 * is a physical value that outlives the search, or NULL for NULL.
 */
STATUS key_search_add(KeySearch *s, unsigned column, int strategy, bool any, const ValueType *type, const void *value);
/* Without any condition, finds the rows whose first column is not NULL. `records`, unless NULL, is told what was read. */
STATUS key_search_run(KeySearch *s, Txn *records, const TidSink *sink);

#endif
