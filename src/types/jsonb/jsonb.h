/*
 * types/jsonb/jsonb.h: the stored form of jsonb.
 *
 * Key idea: every value, also one inside another, is a slice of bytes that stands alone. So a member is found by a
 * binary search and returned without a copy, and nothing is decoded on the way. The length of a value comes from
 * outside. Its first byte has the form in bits 0-2, and the rest depends on the form:
 *
 *     null, false, true   nothing
 *     integer             1 to 8 bytes of two's complement, as few as hold it
 *     number              a numeric in variable form (numeric.h); never one that the form `integer` can hold
 *     string              UTF-8
 *     array, object       bits 3-4 of the first byte: the width w of the counts is 1 << bits
 *                         bits 5-7 and the next byte: the high and low part of the nesting depth, 1 for a flat one
 *                         w bytes: the number n of members
 *                         n end offsets of w bytes for the keys of an object, then n for the values
 *                         the keys, sorted by length and then by bytes, then the values
 *
 * Numbers are little-endian, and offsets count from the first key or value.
 *
 * J1  Keys of an object are distinct, and no value is nested deeper than JSONB_DEPTH_MAX (jsonb_make).
 *
 * Functions that make values put them into fx->arena.
 */
#ifndef RDB_TYPES_JSONB_H
#define RDB_TYPES_JSONB_H

#include "base/try.h"
#include "types/kernels.h"
#include "types/numeric/numeric.h"
#include "types/ops.h"

enum { JSONB_DEPTH_MAX = 1000 };

typedef enum JsonbForm {
    JSONB_NULL,
    JSONB_FALSE,
    JSONB_TRUE,
    JSONB_INTEGER,
    JSONB_NUMBER,
    JSONB_STRING,
    JSONB_ARRAY,
    JSONB_OBJECT
} JsonbForm;

extern const TypeOps JSONB_OPS;

/* ---- reading ---- */

/* Returns the kind of a jsonb value. */
static inline JsonbForm jsonb_form(Str v)
{
    return (JsonbForm)(v.p[0] & 7);
}

/* Returns whether the value is an array or an object. */
static inline bool jsonb_is_container(Str v)
{
    return jsonb_form(v) >= JSONB_ARRAY;
}

/* Returns whether the value is a number, in either stored form. */
static inline bool jsonb_is_number(Str v)
{
    return jsonb_form(v) == JSONB_INTEGER || jsonb_form(v) == JSONB_NUMBER;
}

/* Returns the text of a JSONB_STRING value, without copying. */
static inline Str jsonb_string(Str v)
{
    return (Str){v.p + 1, v.len - 1};
}

/* Returns the value of a JSONB_INTEGER. */
int64_t jsonb_integer(Str v);
/* Converts a JSONB_INTEGER or JSONB_NUMBER to a Num in fx->arena. */
STATUS jsonb_number(FnCtx *fx, Str v, Num *out);
/* Returns the name of the value's type, as jsonb_typeof does. */
const char *jsonb_type_name(Str v);

/* An array or object. */
typedef struct JsonbList {
    const char *ends, *data;
    uint32_t n;
    uint32_t n_keys; /* n or 0 */
    uint32_t width;
} JsonbList;

/* Reads a count or offset of `width` bytes: 1, 2 or 4. */
static inline uint32_t jsonb_load(const char *p, uint32_t width)
{
    return width == 1 ? (uint8_t)*p : width == 2 ? load_u16(p) : load_u32(p);
}

/* Returns a view of the members of an array or object. */
static inline JsonbList jsonb_list(Str v)
{
    const uint32_t width = 1u << (v.p[0] >> 3 & 3), n = jsonb_load(v.p + 2, width);
    const uint32_t n_keys = jsonb_form(v) == JSONB_OBJECT ? n : 0;
    const char *ends = v.p + 2 + width;
    return (JsonbList){ends, ends + (size_t)(n + n_keys) * width, n, n_keys, width};
}

/* Returns key i of an object, counted from 0. The values are numbered after the keys, so a larger i gives a value. */
static inline Str jsonb_key(const JsonbList *l, uint32_t i)
{
    const uint32_t from = i == 0 ? 0 : jsonb_load(l->ends + (size_t)(i - 1) * l->width, l->width);
    return (Str){l->data + from, jsonb_load(l->ends + (size_t)i * l->width, l->width) - from};
}

/* Returns element i of an array, or the value of key i of an object. */
static inline Str jsonb_item(const JsonbList *l, uint32_t i)
{
    return jsonb_key(l, l->n_keys + i);
}

/* Returns the value of `key` in an object. The result's p is NULL if the key is absent or `v` is no object. */
Str jsonb_field(Str v, Str key);
/* Returns an element of an array; a negative index counts from the end. The result's p is NULL if the index is out of
 * range or `v` is no array. */
Str jsonb_element(Str v, int64_t index);
/* Parses a step of a path as an array index. Returns false if it is not a 32-bit integer. */
bool jsonb_index_of(Str step, int32_t *out_index);

/* Visits a value and all that is in it, parents first, without recursion. */
typedef struct JsonbWalk {
    Str key;    /* of `value`; p is NULL outside of an object */
    Str value;  /* p is NULL where a container ends */
    bool first; /* `value` is the first of its container; at an end: the container was empty */
    bool ends_object;
    uint32_t depth; /* containers around `value` */
    Str root;       /* until it has been visited */
    struct {
        const char *container;
        uint32_t next;
    } open[JSONB_DEPTH_MAX];
} JsonbWalk;
/* Starts a walk over `v`. The first call of jsonb_walk_next visits `v` itself. */
void jsonb_walk(JsonbWalk *w, Str v);
/* Advances to the next value or to the end of a container. Returns false when the walk is complete. */
bool jsonb_walk_next(JsonbWalk *w);

/* ---- making ---- */

/* Returns the static value of the form: null, false, true, or an empty array or object. */
Str jsonb_constant(JsonbForm form);
/* Makes a jsonb string with a copy of `text`. */
STATUS jsonb_of_string(FnCtx *fx, Str text, Str *out);
/* Makes a jsonb number from an integer. */
STATUS jsonb_of_integer(FnCtx *fx, int64_t i, Str *out);
/* Makes a jsonb number from a numeric, which must be finite. */
STATUS jsonb_of_number(FnCtx *fx, const Num *number, Str *out);
/* Converts any SQL value to jsonb, as to_jsonb does. */
STATUS jsonb_of_value(FnCtx *fx, const ValueType *t, const void *value, Str *out);

typedef struct JsonbMember {
    Str key, value;
} JsonbMember;
/* A growing list in fx->arena; zeroed, it is empty. */
typedef struct JsonbMembers {
    JsonbMember *v;
    uint32_t n, cap;
} JsonbMembers;
/* Appends a member to the list, without copying its bytes. Arrays ignore the key. */
STATUS jsonb_add(FnCtx *fx, JsonbMembers *m, Str key, Str value);
/* Appends the members from .. to - 1 of an array or object to the list. */
STATUS jsonb_add_range(FnCtx *fx, JsonbMembers *m, const JsonbList *l, uint32_t from, uint32_t to);
/* Builds an array or object, as `form` says, from n members. For an object it reorders `members`, and the last of equal
 * keys wins. Fails with 54000 if the value is too large and 54001 if it is too deep. */
STATUS jsonb_make(FnCtx *fx, JsonbForm form, JsonbMember *members, uint32_t n, Str *out);

/* ---- text ---- */

/* Converts a JSON text, which json_check must have accepted, to jsonb. */
STATUS jsonb_parse(FnCtx *fx, Str json, Str *out);
/* Converts a checked JSON text to jsonb in `heap`, which may be fx->arena, and frees all intermediate memory. */
STATUS jsonb_parse_into(FnCtx *fx, Str json, Arena *heap, StrView *out);
/* Appends the value as JSON text, indented if `pretty`. */
STATUS jsonb_put(FnCtx *fx, Str v, bool pretty, StrBuf *out);
/* Converts a value to text as ->> does: a string loses its quotes, and null or a missing value gives p NULL. */
STATUS jsonb_text(FnCtx *fx, Str v, Str *out);

/* ---- order ---- */

/* Compares two scalars in jsonb's order, by type and then by value. Returns -1, 0 or 1. */
int jsonb_compare_scalars(Str a, Str b);
CompareFn jsonb_compare;
/* Returns the hash of a jsonb value. It implements TypeOps.hash. */
uint64_t jsonb_hash(const ValueType *t, const void *value);
/* Appends the byte-comparable key of a jsonb value. It implements TypeOps.key. */
void jsonb_sort_key(const ValueType *t, const void *value, StrBuf *out);

/* ---- kernels ---- */

/* Computes one row. *out is copied to the result; p NULL is NULL. What it has put into fx->arena is then freed. */
typedef Status JsonbRowFn(FnCtx *fx, const Vector *const *args, uint32_t row, Str *out);
/* Calls `fn` for each of the n selected rows and stores the results in `out`. */
STATUS jsonb_each_row(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out,
                      JsonbRowFn *fn);
#define JSONB_KERNEL(name, fn)                                                                                         \
    KERNEL_FN(name)                                                                                                    \
    {                                                                                                                  \
        return jsonb_each_row(fx, args, sel, n, out, fn);                                                              \
    }

/* Returns the bytes of argument i in `row`. */
static inline Str jsonb_arg(const Vector *const *args, unsigned i, uint32_t row)
{
    return strview_str(vec_at(args[i], row));
}

/* For syntax, like k_array_get and k_array_put. Each subscript is an int4 or a text. */
FnKernel k_jsonb_get;
FnKernel k_jsonb_put;
/* Returns the subscript in argument i as a step of a path: a text as it is, and an int4 in decimal. */
STATUS jsonb_subscript_text(FnCtx *fx, const Vector *const *args, unsigned i, uint32_t row, Str *out);

#endif
