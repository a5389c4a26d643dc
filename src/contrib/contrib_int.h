/*
 * contrib/contrib_int.h: what the files of the module share. Private.
 */
#ifndef RDB_CONTRIB_CONTRIB_INT_H
#define RDB_CONTRIB_CONTRIB_INT_H

#include "base/try.h"
#include "contrib/contrib.h"
#include "session/statement/frame_statement.h"

/* Its arguments have the types that its Native lists, and none is NULL. It runs in `f`, whose arena is cx->arena. */
typedef Status NativeFunction(Session *s, Frame *f, RoutineCall *call);

typedef struct Native {
    const char *symbol;
    /*
     * A letter for each argument: t text, i integer, b boolean, a text[], v int2vector. After ">" comes the letter of
     * the result. Without that it returns a set of rows, or is a trigger.
     */
    const char *args;
    bool is_trigger;
    NativeFunction *run;
    bool checks_columns; /* it may return a set without a column definition list, and fails if it needs one */
} Native;

/* Returns argument `i` of the call, which is a text. */
static inline Str native_text(const RoutineCall *call, uint32_t i)
{
    return strview_str(&call->args[i].value.str);
}

/* Sets the call's result to a copy of `text`, or of the bytes of an array. */
static inline Status native_return_text(Session *s, RoutineCall *call, Str text)
{
    return routine_return_value(s, call, &(ExprParam){.value.str = strview_make(text.p, (uint32_t)text.len)});
}

/* Fails with 0A000, for a call that returns records and has no column definition list. */
Status native_refuse_no_columns(Session *s);

/* ---- text_rows.c: tablefunc passes values as texts, so that a column may have any type. p NULL is NULL. ---- */

typedef struct TextRows {
    /* Called before the first row, if there is one. */
    Status (*begin)(void *arg, const LogicalColumns *columns);
    /* The texts are valid during the call. It must run no statements. */
    Status (*take)(void *arg, const Str *values, uint32_t n);
    void *arg;
} TextRows;

/* Pushes the read-only frame in which a built-in function runs a query with its caller's privileges. */
STATUS native_frame(FnCtx *fx, const char *function, Frame **out_frame);
/* Runs `sql` in the frame and sends its rows to `sink`. Fails with 42601 unless the text is exactly one query. */
STATUS native_query(Session *s, Frame *f, Str sql, const RowSink *sink);
/* Runs one query as native_query does, and passes each row to `rows` as texts. */
STATUS text_rows_query(Session *s, Frame *f, Str sql, const TextRows *rows);
/* Adds a row to the call's result; there is a text for each of its columns. */
STATUS text_rows_return(Session *s, RoutineCall *call, const Str *values);
/* Replaces the text by a copy in the arena. */
STATUS text_keep(Session *s, Arena *arena, Str *io_text);
/* Fails with 42804 "invalid return type" and this detail. */
Status text_rows_mismatch(Session *s, const char *detail);

#endif
