/*
 * feed/format.h: a changed row in the forms that consumers need.
 *
 * `fx` is that of the reading session, so its time zone and styles apply; fx->cx->arena is used.
 */
#ifndef RDB_FEED_FORMAT_H
#define RDB_FEED_FORMAT_H

#include "feed/feed.h"

/* Returns the name of an operation: "insert", "update", "delete", "truncate", "schema" or "message". */
const char *feed_op_name(FeedOp op);

/* Appends the text form of a value whose state is HEAP_PRESENT. It works also after the value's type was dropped. */
STATUS feed_value_text(FnCtx *fx, const FeedTable *table, const FeedRow *row, unsigned column, StrBuf *out);
/*
 * Appends the binary form (type_send) of a value whose state is HEAP_PRESENT. It appends nothing, and *out_sent is false,
 * if the type has no such form, or if the form needs a user's type that was dropped or now gives the value another text.
 */
STATUS feed_value_binary(FnCtx *fx, const FeedTable *table, const FeedRow *row, unsigned column, StrBuf *out,
                         bool *out_sent);

/* Appends the row as the text of a JSON object, with values as to_json gives them. Values that were left out are absent. */
STATUS feed_row_json(FnCtx *fx, const FeedTable *table, const FeedRow *row, StrBuf *out);
/*
 * Appends the `new` member of a change as JSON text, or its `old` member. It appends nothing if the change has none.
 * The `new` of FEED_SCHEMA is {"columns": [{"name", "type"}], "key": [names], "rewritten": bool}, and a dropped table has
 * that as its `old`.
 */
STATUS feed_change_json(FnCtx *fx, const FeedChange *change, bool is_new, StrBuf *out);
/* Builds what feed_change_json would append as a jsonb value in `arena`; it is HEAP_NULL if the change has no such
 * member. */
STATUS feed_change_jsonb(FnCtx *fx, const FeedChange *change, bool is_new, Arena *arena, HeapValue *out_value);

/* Maps a recorded row to the present columns of `rel`, the changed table or one of its ancestors, filling
 * out_values[attnum - 1] for rel->n_columns columns. Strings are not copied. A column added since has the value that
 * ADD COLUMN gave to existing rows, and a dropped one is NULL. Fails with 72000 if a column has another physical form
 * by now. */
STATUS feed_row_in(Ctx *cx, CatView *v, const FeedTable *table, const FeedRow *row, const CatRelation *rel,
                   HeapValue *out_values);
/* Maps a row like feed_row_in, but marks a column whose physical form has changed as left out (HEAP_OVERFLOW) and does
 * not fail for it. */
STATUS feed_row_known_in(Ctx *cx, CatView *v, const FeedTable *table, const FeedRow *row, const CatRelation *rel,
                         HeapValue *out_values);
/* Leaves out the values for which `rel`, the changed table or an ancestor, has no column today. The copy is in
 * cx->arena. */
STATUS feed_row_narrow(Ctx *cx, CatView *v, const FeedTable *table, const CatRelation *rel, FeedRow *io_row);
/* Leaves out the values whose composite type has lost an attribute since the change. The copy is in cx->arena. */
STATUS feed_row_hide_dropped_fields(Ctx *cx, CatView *v, const FeedTable *table, FeedRow *io_row);

#endif
