/*
 * types/extensions/row.h: kernels that are written for one row. Private.
 *
 * Such a function reads r->args and leaves its result in r->value, or in r->text if the result is a string. What it
 * takes from r->arena is freed after the row, so it owns nothing and may fail with TRY.
 */
#ifndef RDB_TYPES_EXTENSIONS_ROW_H
#define RDB_TYPES_EXTENSIONS_ROW_H

#include "base/try.h"
#include "types/array/array.h"
#include "types/kernels.h"

typedef struct RowCall {
    FnCtx *fx;
    Ctx *cx;
    Arena *arena;
    const void *args[FN_CALL_ARGS]; /* physical values; NULL = NULL */
    unsigned n_args;
    union {
        uint8_t b;
        int32_t i32;
        int64_t i64;
        float f32;
        double f64;
        Uuid uuid;
    } value;
    StrBuf text;
    bool is_null;
} RowCall;

typedef Status RowFn(RowCall *r);
/* Calls `fn` for each of the n selected rows and stores the results in `out`. The arena is rewound after each row. */
STATUS row_run(RowFn *fn, FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out);

/* Begins the definition of name_row(RowCall *r), and makes the kernel k_name of it. */
#define ROW_FN(name)                                                                                                   \
    static Status name##_row(RowCall *r);                                                                              \
    KERNEL_FN(k_##name)                                                                                                \
    {                                                                                                                  \
        return row_run(name##_row, fx, args, sel, n, out);                                                             \
    }                                                                                                                  \
    static Status name##_row(RowCall *r)

/* Returns argument i, a string that is not NULL. */
static inline Str row_str(const RowCall *r, unsigned i)
{
    return strview_str(r->args[i]);
}

/* Returns argument i, an int4 that is not NULL. */
static inline int32_t row_i32(const RowCall *r, unsigned i)
{
    return *(const int32_t *)r->args[i];
}

/* Returns argument i, a float8 that is not NULL. */
static inline double row_f64(const RowCall *r, unsigned i)
{
    return *(const double *)r->args[i];
}

/* Returns a view of argument i, an array that is not NULL. */
static inline ArrayView row_array(const RowCall *r, unsigned i)
{
    ArrayView array;
    array_view(r->args[i], &array);
    return array;
}

/* Appends `bytes` to the row's string result. Always returns ST_OK; row_run reports a lack of memory. */
static inline Status row_give(RowCall *r, Str bytes)
{
    strbuf_append(&r->text, bytes.p, bytes.len);
    return ST_OK;
}

/* Makes the row's result NULL and returns ST_OK. */
static inline Status row_give_null(RowCall *r)
{
    r->is_null = true;
    return ST_OK;
}

/* Finishes the builder and makes its one-dimensional array the row's result. */
STATUS row_give_array(RowCall *r, ArrayBuilder *b);
/* Allocates n uninitialised items in r->arena. If out of memory, records error 53200 and returns NULL. */
void *row_alloc(RowCall *r, size_t n, size_t item_bytes);

/* Returns the text before the first `separator`, or all of it if there is none, and advances *io past both. */
static inline Str take_until(Str *io, char separator)
{
    const char *end = memchr(io->p, separator, io->len);
    const Str head = {io->p, end != NULL ? (size_t)(end - io->p) : io->len};
    const size_t taken = head.len + (end != NULL);
    *io = (Str){io->p + taken, io->len - taken};
    return head;
}

/* Returns element i, from 0, of an array of strings, without copying. The result's p is NULL for a NULL element. */
Str array_string(const ArrayView *array, uint32_t i);
/* Appends a copy of `s` to the array being built, or a NULL element if s.p is NULL. */
STATUS array_add_string(Ctx *cx, ArrayBuilder *b, Str s);

#endif
