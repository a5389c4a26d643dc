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
STATUS row_run(RowFn *fn, FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out);

/* Begins the definition of name_row(RowCall *r), and makes the kernel k_name of it. */
#define ROW_FN(name)                                                                                                   \
    static Status name##_row(RowCall *r);                                                                              \
    KERNEL_FN(k_##name)                                                                                                \
    {                                                                                                                  \
        return row_run(name##_row, fx, args, sel, n, out);                                                             \
    }                                                                                                                  \
    static Status name##_row(RowCall *r)

static inline Str row_str(const RowCall *r, unsigned i)
{
    return strview_str(r->args[i]);
}

static inline int32_t row_i32(const RowCall *r, unsigned i)
{
    return *(const int32_t *)r->args[i];
}

static inline double row_f64(const RowCall *r, unsigned i)
{
    return *(const double *)r->args[i];
}

static inline ArrayView row_array(const RowCall *r, unsigned i)
{
    ArrayView array;
    array_view(r->args[i], &array);
    return array;
}

static inline Status row_give(RowCall *r, Str bytes)
{
    strbuf_append(&r->text, bytes.p, bytes.len);
    return ST_OK;
}

static inline Status row_give_null(RowCall *r)
{
    r->is_null = true;
    return ST_OK;
}

/* The result is the array, of one dimension. */
STATUS row_give_array(RowCall *r, ArrayBuilder *b);
/* Uninitialised room for n items in r->arena. NULL: 53200 has been recorded. */
void *row_alloc(RowCall *r, size_t n, size_t item_bytes);

/* Takes what stands before `separator` off the text, and the separator too. */
static inline Str take_until(Str *io, char separator)
{
    const char *end = memchr(io->p, separator, io->len);
    const Str head = {io->p, end != NULL ? (size_t)(end - io->p) : io->len};
    const size_t taken = head.len + (end != NULL);
    *io = (Str){io->p + taken, io->len - taken};
    return head;
}

/* An element of an array of strings, which points into the array; p is NULL for NULL. */
Str array_string(const ArrayView *array, uint32_t i);
/* Adds a copy of the string; p NULL adds NULL. */
STATUS array_add_string(Ctx *cx, ArrayBuilder *b, Str s);

#endif
