/*
 * exec/method/key_search.h: searches an inverted index (any built-in method but btree) for conditions on its columns.
 * Private.
 *
 * The TIDs found are those of all row versions: the caller checks their visibility in the table.
 */
#ifndef RDB_EXEC_KEY_SEARCH_H
#define RDB_EXEC_KEY_SEARCH_H

#include "exec/method/key_cursor.h"

/* One search. It must not be moved in memory between key_search_begin and key_search_end. */
typedef struct KeySearch {
    const CatIndex *index;
    Ctx cx;
    FnCtx fx;
    KeyReader reader;
    IndexSearch class_search;
    KeyTest *tests[CAT_INDEX_COLUMNS_MAX]; /* an AND for each column; NULL: it has no condition */
    bool exact;                            /* all conditions hold for every row found */
} KeySearch;

/*
 * Initializes a search of `index` without conditions. It allocates from `arena`, which the caller resets after
 * key_search_end.
 */
void key_search_begin(KeySearch *s, const Ctx *cx, Arena *arena, const SessionFacts *facts, const CatIndex *index);
/* Frees what the search holds outside its arena. */
void key_search_end(KeySearch *s);
/*
 * Adds the condition `column OP value`, or with `any` `column OP ANY (value)`, for a strategy of the column's class.
 * `value` is a physical value that outlives the search, or NULL for NULL.
 */
STATUS key_search_add(KeySearch *s, unsigned column, int strategy, bool any, const ValueType *type, const void *value);
/*
 * Passes the TIDs of the rows that may satisfy all conditions to `sink`. They need a recheck unless s->exact is true
 * afterwards. Without any condition, it finds the rows whose first column is not NULL. If `records` is not NULL, the
 * keys are recorded as read by that SERIALIZABLE transaction.
 */
STATUS key_search_run(KeySearch *s, Txn *records, const TidSink *sink);

#endif
