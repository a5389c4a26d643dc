/*
 * types/extensions/intarray/intarray.c: arrays of integers without NULLs as sets, and query_int, a condition on them.
 *
 * A query_int is stored as word_query.h has it, with numbers for words.
 */
#include <stdlib.h>

#include "base/minmax.h"
#include "types/extensions/declare.h"
#include "types/extensions/word_query.h"
#include "types/text/text_format.h"

#define THIS EXTENSION_intarray
enum { OID_QUERY_INT = EXTENSION_OID(THIS, BLOCK_TYPES, 0) };

/* The elements of an array, with room for one more. */
typedef struct Integers {
    int32_t *v;
    uint32_t n;
} Integers;

static Status refuse_nulls(Ctx *cx, const ArrayView *array)
{
    for (uint32_t i = 0; array->nulls != NULL && i < array->n; i++) {
        if (array_is_null(array, i)) {
            return err_set(cx->err, ST_NULL_VALUE_NOT_ALLOWED, "array must not contain nulls");
        }
    }
    return ctx_work(cx, array->n + 1);
}

/* A single integer counts as an array of one. */
static Status read_integers(RowCall *r, unsigned arg, Integers *out)
{
    const bool is_array = fn_arg_type(r->fx->call, arg)->oid != OID_INT4;
    const ArrayView array = is_array ? row_array(r, arg) : (ArrayView){.n = 1, .values = r->args[arg]};
    TRY(refuse_nulls(r->cx, &array));
    *out = (Integers){row_alloc(r, array.n + 1U, sizeof *out->v), array.n};
    if (out->v != NULL && array.n > 0) {
        memcpy(out->v, array.values, array.n * sizeof *out->v);
    }
    return out->v != NULL ? ST_OK : ST_OUT_OF_MEMORY;
}

static int ascending(const void *a, const void *b)
{
    const int32_t x = *(const int32_t *)a, y = *(const int32_t *)b;
    return (x > y) - (x < y);
}

static int descending(const void *a, const void *b)
{
    return ascending(b, a);
}

static void drop_repeats(Integers *io)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < io->n; i++) {
        if (kept == 0 || io->v[i] != io->v[kept - 1]) {
            io->v[kept++] = io->v[i];
        }
    }
    io->n = kept;
}

static Status read_sorted(RowCall *r, unsigned arg, Integers *out)
{
    TRY(read_integers(r, arg, out));
    qsort(out->v, out->n, sizeof *out->v, ascending);
    return ST_OK;
}

static bool has(const Integers *sorted, int32_t x)
{
    return bsearch(&x, sorted->v, sorted->n, sizeof x, ascending) != NULL;
}

/* With `like` the result keeps that array's bounds, and its dimensions unless it has lost elements. */
static Status give(RowCall *r, Integers result, const ArrayView *like)
{
    ArrayView shape = like != NULL ? *like : (ArrayView){.ndim = 1, .lower = {1}};
    ArrayBuilder b;
    StrView array;
    array_builder_init(&b, r->arena, OID_INT4);
    for (uint32_t i = 0; i < result.n; i++) {
        TRY(array_builder_add(&b, &result.v[i], false) ? ST_OK : ctx_nomem(r->cx, result.n * sizeof *result.v));
    }
    if (result.n == 0) {
        return row_give_array(r, &b);
    }
    for (int i = 0; i < shape.ndim && result.n != shape.n; i++) {
        shape.dims[i] = i == 0 ? (int32_t)result.n : 1;
    }
    TRY(array_builder_finish_dims(&b, r->cx, shape.ndim, shape.dims, shape.lower, r->arena, &array));
    return row_give(r, strview_str(&array));
}

/* ---- sets ---- */

/* Those elements of one argument that the other has, or lacks; sorted, each once. */
static Status filter(RowCall *r, unsigned arg, bool are_in_other, Integers *out)
{
    Integers other;
    uint32_t kept = 0;
    TRY(read_sorted(r, arg, out));
    TRY(read_sorted(r, 1 - arg, &other));
    for (uint32_t i = 0; i < out->n; i++) {
        if (has(&other, out->v[i]) == are_in_other) {
            out->v[kept++] = out->v[i];
        }
    }
    out->n = kept;
    drop_repeats(out);
    return ST_OK;
}

static Status concatenate(RowCall *r, Integers *out)
{
    Integers a, b;
    TRY(read_integers(r, 0, &a));
    TRY(read_integers(r, 1, &b));
    *out = (Integers){row_alloc(r, (size_t)a.n + b.n + 1, sizeof *out->v), a.n + b.n};
    TRY(out->v != NULL ? ST_OK : ST_OUT_OF_MEMORY);
    memcpy(out->v, a.v, a.n * sizeof *a.v);
    memcpy(out->v + a.n, b.v, b.n * sizeof *b.v);
    return ST_OK;
}

static Status is_subset(RowCall *r, unsigned arg)
{
    Integers missing;
    TRY(filter(r, arg, false, &missing));
    r->value.b = missing.n == 0;
    return ST_OK;
}

ROW_FN(contains)
{
    return is_subset(r, 1);
}

ROW_FN(contained)
{
    return is_subset(r, 0);
}

ROW_FN(overlap)
{
    Integers common;
    TRY(filter(r, 0, true, &common));
    r->value.b = common.n > 0;
    return ST_OK;
}

ROW_FN(same)
{
    Integers a, b;
    TRY(read_sorted(r, 0, &a));
    TRY(read_sorted(r, 1, &b));
    r->value.b = a.n == b.n && memcmp(a.v, b.v, a.n * sizeof *a.v) == 0;
    return ST_OK;
}

ROW_FN(different)
{
    TRY(same_row(r));
    r->value.b = !r->value.b;
    return ST_OK;
}

ROW_FN(intersection)
{
    Integers common;
    TRY(filter(r, 0, true, &common));
    return give(r, common, NULL);
}

ROW_FN(difference)
{
    Integers rest;
    TRY(filter(r, 0, false, &rest));
    return give(r, rest, NULL);
}

ROW_FN(union)
{
    Integers all;
    TRY(concatenate(r, &all));
    qsort(all.v, all.n, sizeof *all.v, ascending);
    drop_repeats(&all);
    return give(r, all, NULL);
}

/* ---- lists ---- */

ROW_FN(append)
{
    Integers all;
    TRY(concatenate(r, &all));
    return give(r, all, NULL);
}

ROW_FN(singleton)
{
    Integers only;
    TRY(read_integers(r, 0, &only));
    return give(r, only, NULL);
}

ROW_FN(count)
{
    r->value.i32 = (int32_t)row_array(r, 0).n;
    return ST_OK;
}

static Status give_sorted(RowCall *r, int (*order)(const void *, const void *))
{
    const ArrayView array = row_array(r, 0);
    Integers all;
    TRY(read_integers(r, 0, &all));
    qsort(all.v, all.n, sizeof *all.v, order);
    return give(r, all, &array);
}

ROW_FN(sort)
{
    const Str word = r->n_args > 1 && row_array(r, 0).n > 1 ? row_str(r, 1) : STR_LIT("asc");
    const bool is_descending = str_eq_ascii_nocase(word, STR_LIT("desc"));
    if (!is_descending && !str_eq_ascii_nocase(word, STR_LIT("asc"))) {
        return err_set(r->cx->err, ST_INVALID_PARAMETER_VALUE, "second parameter must be \"ASC\" or \"DESC\"");
    }
    return give_sorted(r, is_descending ? descending : ascending);
}

ROW_FN(sort_descending)
{
    return give_sorted(r, descending);
}

ROW_FN(uniq)
{
    const ArrayView array = row_array(r, 0);
    Integers all;
    TRY(read_integers(r, 0, &all));
    drop_repeats(&all);
    return give(r, all, &array);
}

ROW_FN(remove)
{
    const ArrayView array = row_array(r, 0);
    Integers all;
    uint32_t kept = 0;
    TRY(read_integers(r, 0, &all));
    for (uint32_t i = 0; i < all.n; i++) {
        all.v[kept] = all.v[i];
        kept += all.v[i] != row_i32(r, 1);
    }
    return give(r, (Integers){all.v, kept}, &array);
}

ROW_FN(position)
{
    Integers all;
    uint32_t at = 0;
    TRY(read_integers(r, 0, &all));
    while (at < all.n && all.v[at] != row_i32(r, 1)) {
        at++;
    }
    r->value.i32 = at < all.n ? (int32_t)at + 1 : 0;
    return ST_OK;
}

/* A negative start or length counts from the end, and a length of 0 takes all the rest. */
ROW_FN(subarray)
{
    Integers all;
    TRY(read_integers(r, 0, &all));
    const int64_t n = all.n, start = row_i32(r, 1), length = r->n_args > 2 ? row_i32(r, 2) : 0;
    const int64_t first = start > 0   ? start - 1
                          : start < 0 ? n + start
                                      : 0,
                  end = length > 0 ? first + length : n + length;
    const int64_t from = MAX(first, 0), to = MIN(end, n);
    return give(r, from < to ? (Integers){all.v + from, (uint32_t)(to - from)} : (Integers){all.v, 0}, NULL);
}

/* ---- query_int ---- */

static Status scan_number(WordScanner *s, StrBuf *out)
{
    size_t len = s->rest.len > 0 && s->rest.p[0] == '-';
    int64_t number = 0;
    while (len < s->rest.len && ascii_digit(s->rest.p[len])) {
        len++;
    }
    if (int_parse(s->cx->err, (Str){s->rest.p, len}, INT32_MIN, INT32_MAX, "integer", &number) != ST_OK) {
        err_clear(s->cx->err);
        return word_syntax_error(s);
    }
    s->rest = (Str){s->rest.p + len, s->rest.len - len};
    strbuf_printf(out, "%d", (int)number);
    return ST_OK;
}

static Status query_in(FnCtx *fx, const ValueType *t, Str text, Arena *heap, void *out)
{
    return word_query_in(fx, t, scan_number, text, heap, out);
}

static const TypeOps QUERY_INT_OPS = {
    .in = query_in, .recv = versioned_text_recv, .out = word_query_out, .send = versioned_text_send};

/* A space follows each word of the stored query. */
static int32_t number_of(Str word)
{
    return (int32_t)strtol(word.p, NULL, 10);
}

static Status has_number(Ctx *cx, Str word, const void *sorted, bool *out)
{
    *out = has(sorted, number_of(word));
    return ctx_work(cx, word.len);
}

ROW_FN(matches)
{
    const unsigned query = fn_arg_type(r->fx->call, 0)->oid == OID_QUERY_INT ? 0 : 1;
    Integers all;
    bool does = false;
    TRY(read_sorted(r, 1 - query, &all));
    TRY(word_query_holds(r->cx, row_str(r, query), has_number, &all, &does));
    r->value.b = does;
    return ST_OK;
}

/* ---- the index class: that of all arrays, which also answers a query_int ---- */

enum { OVERLAPS, CONTAINS, CONTAINED, EQUALS, MATCHES };

static Status index_keys(FnCtx *fx, const ValueType *t, const void *value, IndexKeys *out_keys)
{
    ArrayView array;
    array_view(value, &array);
    TRY(refuse_nulls(fx->cx, &array));
    return INDEX_CLASS_ARRAY.keys(fx, t, value, out_keys);
}

/* Takes one operand off the stored query, whose depth WORD_QUERY_DEPTH_MAX bounds. */
static KeyTest *test_of(IndexSearch *s, Str *io_query)
{
    const ValueType integer = value_type_of(OID_INT4);
    const Str word = take_until(io_query, ' ');
    if (word.p[0] == '!') {
        return key_not(s, test_of(s, io_query));
    }
    if (word.p[0] != '&' && word.p[0] != '|') {
        const int32_t number = number_of(word);
        return key_equal_value(s, &integer, &number);
    }
    KeyTest *test = key_add(key_test(s, word.p[0] == '&' ? KEY_AND : KEY_OR), test_of(s, io_query));
    return key_add(test, test_of(s, io_query));
}

static Status index_search(IndexSearch *s, KeyTest **out_test)
{
    static const char *const functions[] = {"arrayoverlap", "arraycontains", "arraycontained", "array_eq"};
    const int strategy = s->strategy;
    ArrayView array;
    if (strategy == MATCHES) {
        Str query = strview_str(s->query);
        *out_test = test_of(s, &query);
        s->exact = true;
        return ST_OK;
    }
    array_view(s->query, &array);
    TRY(refuse_nulls(s->fx->cx, &array));
    s->strategy = index_class_strategy(&INDEX_CLASS_ARRAY, functions[strategy]);
    const Status st = INDEX_CLASS_ARRAY.search(s, out_test);
    s->strategy = strategy;
    return st;
}

static const IndexOperator index_operators[] = {
    {"_int_overlap", 0, OVERLAPS},   {"_int_overlap", 1, OVERLAPS},    {"_int_contains", 0, CONTAINS},
    {"_int_contains", 1, CONTAINED}, {"_int_contained", 0, CONTAINED}, {"_int_contained", 1, CONTAINS},
    {"array_eq", 0, EQUALS},         {"array_eq", 1, EQUALS},          {"boolop", 0, MATCHES},
    {"rboolop", 1, MATCHES},
};

static const IndexClass INDEX_CLASS_INTARRAY = {.keys = index_keys,
                                                .search = index_search,
                                                .operators = index_operators,
                                                .n_operators = ARRAY_LEN(index_operators)};

/* ---- the objects ---- */

KERNEL_LIST(intarray_kernel_list, K("_int_contains", k_contains), K("_int_contained", k_contained),
            K("_int_overlap", k_overlap), K("_int_same", k_same), K("_int_different", k_different),
            K("_int_inter", k_intersection), K("intset_subtract", k_difference), K("_int_union", k_union),
            K("intarray_push", k_append), K("intset", k_singleton), K("icount", k_count), K("intarray_sort", k_sort),
            K("sort_desc", k_sort_descending), K("uniq", k_uniq), K("intarray_del_elem", k_remove),
            K("idx", k_position), K("subarray", k_subarray), K("boolop", k_matches), K("rboolop", k_matches))

static const TypeRow types[] = {TYPE(OID_QUERY_INT, "query_int", "bqarr_", 'U', 0)};

enum { INTS = OID_INT4_ARRAY };
#define OF_ARRAY(n, name, kernel, result, ...) IMMUTABLE(n, name, kernel, result, ARGS(INTS, ##__VA_ARGS__))

static const FnRow functions[] = {
    IO_FUNCTIONS(0, OID_QUERY_INT, "bqarr_"),
    OF_ARRAY(4, "boolop", "boolop", OID_BOOL, OID_QUERY_INT),
    IMMUTABLE(5, "rboolop", "rboolop", OID_BOOL, ARGS(OID_QUERY_INT, INTS)),
    OF_ARRAY(6, "_int_contains", "_int_contains", OID_BOOL, INTS),
    OF_ARRAY(7, "_int_contained", "_int_contained", OID_BOOL, INTS),
    OF_ARRAY(8, "_int_overlap", "_int_overlap", OID_BOOL, INTS),
    OF_ARRAY(9, "_int_same", "_int_same", OID_BOOL, INTS),
    OF_ARRAY(10, "_int_different", "_int_different", OID_BOOL, INTS),
    OF_ARRAY(11, "_int_union", "_int_union", INTS, INTS),
    OF_ARRAY(12, "_int_inter", "_int_inter", INTS, INTS),
    IMMUTABLE(13, "intset", "intset", INTS, ARGS(OID_INT4)),
    OF_ARRAY(14, "icount", "icount", OID_INT4),
    OF_ARRAY(15, "sort", "intarray_sort", INTS, OID_TEXT),
    OF_ARRAY(16, "sort", "intarray_sort", INTS),
    OF_ARRAY(17, "sort_asc", "intarray_sort", INTS),
    OF_ARRAY(18, "sort_desc", "sort_desc", INTS),
    OF_ARRAY(19, "uniq", "uniq", INTS),
    OF_ARRAY(20, "idx", "idx", OID_INT4, OID_INT4),
    OF_ARRAY(21, "subarray", "subarray", INTS, OID_INT4, OID_INT4),
    OF_ARRAY(22, "subarray", "subarray", INTS, OID_INT4),
    OF_ARRAY(23, "intarray_push_elem", "intarray_push", INTS, OID_INT4),
    OF_ARRAY(24, "intarray_push_array", "intarray_push", INTS, INTS),
    OF_ARRAY(25, "intarray_del_elem", "intarray_del_elem", INTS, OID_INT4),
    OF_ARRAY(26, "intset_union_elem", "_int_union", INTS, OID_INT4),
    OF_ARRAY(27, "intset_subtract", "intset_subtract", INTS, INTS),
};

static const OperRow operators[] = {
    PREDICATE(1, INTS, "@@", OID_QUERY_INT, 4, 2, NONE),  PREDICATE(2, OID_QUERY_INT, "~~", INTS, 5, 1, NONE),
    PREDICATE(3, INTS, "@>", INTS, 6, 4, NONE),           PREDICATE(4, INTS, "<@", INTS, 7, 3, NONE),
    PREDICATE(5, INTS, "&&", INTS, 8, 5, NONE),           OPERATOR(6, 0, "#", INTS, OID_INT4, 14, NONE),
    OPERATOR(7, INTS, "#", OID_INT4, OID_INT4, 20, NONE), OPERATOR(8, INTS, "+", OID_INT4, INTS, 23, NONE),
    OPERATOR(9, INTS, "+", INTS, INTS, 24, NONE),         OPERATOR(10, INTS, "-", OID_INT4, INTS, 25, NONE),
    OPERATOR(11, INTS, "-", INTS, INTS, 27, NONE),        OPERATOR(12, INTS, "|", OID_INT4, INTS, 26, NONE),
    OPERATOR(13, INTS, "|", INTS, INTS, 11, 13),          OPERATOR(14, INTS, "&", INTS, INTS, 12, 14),
};

static const ExtensionClass classes[] = {
    OPERATOR_CLASS(0, "gist__int_ops", GIST, INTS, true, .code = &INDEX_CLASS_INTARRAY),
    OPERATOR_CLASS(1, "gist__intbig_ops", GIST, INTS, false, .code = &INDEX_CLASS_INTARRAY,
                   .options = SIGNATURE_OPTIONS),
    OPERATOR_CLASS(2, "gin__int_ops", GIN, INTS, false, .code = &INDEX_CLASS_INTARRAY),
};

const Extension intarray_extension = {.name = "intarray",
                                      .version = "1.5",
                                      .comment = "functions, operators and indexes for arrays of integers",
                                      .is_trusted = true,
                                      .format = 4,
                                      .omitted = "@(g_int?(big)_*|ginint4_*|_intbig_*|_int_*sel|querytree)",
                                      KERNELS(&intarray_kernel_list),
                                      TYPE_OPS(&QUERY_INT_OPS),
                                      LIST(types),
                                      LIST(functions),
                                      LIST(operators),
                                      LIST(classes)};
