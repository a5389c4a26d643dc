/*
 * access/encoded/column_summary.c: the bounds of a column under each order, and what they tell about a predicate.
 *
 * Key idea: whatever the order, the bounds give the least and the greatest result that comparing a value with the constant can
 * have. Every test is decided from these two signs.
 */
#include "access/encoded/column_int.h"

#include "access/key_filter.h"
#include "base/minmax.h"

enum { BOUND_BYTES = 15, KEY_WORDS_MAX = 512 };

/* The leading bytes of a string. A `len` of BOUND_BYTES + 1 stands for every greater length. */
typedef struct StringBound {
    char bytes[BOUND_BYTES];
    uint8_t len;
} StringBound;

typedef struct Summary {
    uint32_t n_rows;
    uint32_t n_nulls;
    union {
        struct {
            int64_t min; /* signed; for 16 bytes, either limit of the type also stands for all beyond it */
            int64_t max;
            uint64_t key_min; /* other_key */
            uint64_t key_max;
        };
        StringBound strings[2]; /* least and greatest */
    };
} Summary;
STATIC_ASSERT(sizeof(Summary) == sizeof(ColumnSummary) && sizeof(StringBound) == 16, "on-disk format");

static inline int64_t signed_key(const uint8_t *value, unsigned width)
{
    const int64_t low = column_signed(value, heap_width_bytes(width));
    if (width != HEAP_W16) {
        return low;
    }
    const int64_t high = (int64_t)load_u64(value + 8);
    return high == (low < 0 ? -1 : 0) ? low : high < 0 ? INT64_MIN : INT64_MAX;
}

/* Ascends as PostgreSQL's floats do: both zeros are equal, and every NaN is the greatest. */
static inline uint64_t float_key(uint64_t bits, uint64_t sign, uint64_t infinity)
{
    const uint64_t magnitude = bits & (sign - 1);
    return magnitude > infinity ? UINT64_MAX : (bits & sign) != 0 ? sign - magnitude : sign + magnitude;
}

/* Ascends under the second order of a width: unsigned for 1 and 2 bytes, float for 4 and 8, the leading bytes for 16. */
static inline uint64_t other_key(const uint8_t *value, unsigned width)
{
    switch (width) {
    case HEAP_W1: return *value;
    case HEAP_W2: return load_u16(value);
    case HEAP_W4: return float_key(load_u32(value), UINT64_C(1) << 31, UINT64_C(0xff) << 23);
    case HEAP_W8: return float_key(load_u64(value), UINT64_C(1) << 63, UINT64_C(0x7ff) << 52);
    default: return load_be64(value);
    }
}

/* ---- making ---- */

static inline __attribute__((always_inline)) void bound_fixed(const ColumnValues *values, unsigned width, Summary *out)
{
    int64_t min = INT64_MAX;
    int64_t max = INT64_MIN;
    uint64_t key_min = UINT64_MAX;
    uint64_t key_max = 0;
    for (uint32_t i = 0; i < values->n; i++) {
        if (!column_is_null(values, i)) {
            const uint8_t *value = (const uint8_t *)values->data + (size_t)i * heap_width_bytes(width);
            const int64_t number = signed_key(value, width);
            const uint64_t key = other_key(value, width);
            min = MIN(number, min);
            max = MAX(number, max);
            key_min = MIN(key, key_min);
            key_max = MAX(key, key_max);
        }
    }
    out->min = min;
    out->max = max;
    out->key_min = key_min;
    out->key_max = key_max;
}

/* A StringBound as a big-endian number, which ascends with the string. */
static inline unsigned __int128 string_key(const HeapView *view)
{
    if (view->len <= HEAP_VIEW_INLINE) {
        return (unsigned __int128)load_be64(view->inl) << 64 | (uint64_t)load_be32(view->inl + 8) << 32 | view->len;
    }
    const uint32_t kept = MIN(view->len, BOUND_BYTES);
    const uint64_t rest = load_be64(view->ptr + kept - 8) << (8 * (16 - kept));
    return (unsigned __int128)load_be64(view->ptr) << 64 | rest | (view->len > kept ? kept + 1 : kept);
}

static void bound_strings(const ColumnValues *values, Summary *out)
{
    const HeapView *views = values->data;
    unsigned __int128 bounds[2] = {~(unsigned __int128)0, 0};
    for (uint32_t i = 0; i < values->n; i++) {
        if (!column_is_null(values, i)) {
            const unsigned __int128 key = string_key(&views[i]);
            bounds[0] = MIN(key, bounds[0]);
            bounds[1] = MAX(key, bounds[1]);
        }
    }
    for (unsigned i = 0; i < 2; i++) {
        store_be64(&out->strings[i], (uint64_t)(bounds[i] >> 64));
        store_be64((char *)&out->strings[i] + 8, (uint64_t)bounds[i]);
    }
}

void column_summarize(const ColumnValues *values, uint32_t n_rows, uint32_t n_nulls, ColumnSummary *out)
{
    Summary summary = {.n_rows = n_rows, .n_nulls = n_nulls};
    if (n_nulls < n_rows) {
        switch (values->width) {
        case HEAP_W1: bound_fixed(values, HEAP_W1, &summary); break;
        case HEAP_W2: bound_fixed(values, HEAP_W2, &summary); break;
        case HEAP_W4: bound_fixed(values, HEAP_W4, &summary); break;
        case HEAP_W8: bound_fixed(values, HEAP_W8, &summary); break;
        case HEAP_W16: bound_fixed(values, HEAP_W16, &summary); break;
        default: bound_strings(values, &summary); break;
        }
    }
    memcpy(out, &summary, sizeof summary);
}

bool column_summary_range(const ColumnSummary *summary, int64_t *out_min, int64_t *out_max)
{
    Summary s;
    memcpy(&s, summary, sizeof s);
    *out_min = s.min;
    *out_max = s.max;
    return s.n_nulls < s.n_rows;
}

/* ---- testing ---- */

/* Comparing any value with a constant gives a sign from `low` to `high`. */
typedef struct Signs {
    int low;
    int high;
} Signs;

#define SIGN_OF(a, b) (((a) > (b)) - ((a) < (b)))

/* For keys that several values share: equal keys tell nothing. */
static Signs without_equality(Signs signs)
{
    return (Signs){signs.low > 0 ? 1 : -1, signs.high < 0 ? -1 : 1};
}

static bool is_clamped(int64_t key, unsigned width)
{
    return width == HEAP_W16 && (key == INT64_MIN || key == INT64_MAX);
}

static Signs compare_fixed(const Summary *s, unsigned width, HeapOrder order, const HeapValue *constant)
{
    if (order == HEAP_SIGNED) {
        const int64_t c = signed_key(constant->bytes, width);
        const Signs signs = {SIGN_OF(s->min, c), SIGN_OF(s->max, c)};
        return is_clamped(c, width) ? without_equality(signs) : signs;
    }
    if (order == (width <= HEAP_W2 ? HEAP_UNSIGNED : width <= HEAP_W8 ? HEAP_FLOAT : HEAP_BYTES)) {
        const uint64_t c = other_key(constant->bytes, width);
        const Signs signs = {SIGN_OF(s->key_min, c), SIGN_OF(s->key_max, c)};
        return width == HEAP_W16 ? without_equality(signs) : signs;
    }
    if (order == HEAP_UNSIGNED && (s->min < 0) == (s->max < 0)) {
        const int64_t c = signed_key(constant->bytes, width);
        const Signs signs = {SIGN_OF((uint64_t)s->min, (uint64_t)c), SIGN_OF((uint64_t)s->max, (uint64_t)c)};
        return is_clamped(c, width) ? without_equality(signs) : signs;
    }
    return (Signs){-1, 1};
}

/* Compares the values, cut to `len_max` bytes, with the constant. */
static Signs compare_strings(const Summary *s, Str constant, size_t len_max)
{
    Str bounds[2];
    for (unsigned i = 0; i < 2; i++) {
        const size_t kept = s->strings[i].len < BOUND_BYTES ? s->strings[i].len : BOUND_BYTES;
        bounds[i] = (Str){s->strings[i].bytes, kept < len_max ? kept : len_max};
    }
    const int low = str_cmp(bounds[0], constant);
    if (s->strings[1].len > BOUND_BYTES && len_max > BOUND_BYTES) {
        const Str leading = {constant.p, MIN(constant.len, BOUND_BYTES)};
        return (Signs){SIGN_OF(low, 0), str_cmp(bounds[1], leading) < 0 ? -1 : 1};
    }
    const int high = str_cmp(bounds[1], constant);
    return (Signs){SIGN_OF(low, 0), SIGN_OF(high, 0)};
}

static Signs compare(const Summary *s, unsigned width, HeapOrder order, const HeapValue *constant)
{
    if (width == HEAP_STRING) {
        return compare_strings(s, column_string(constant), SIZE_MAX);
    }
    return compare_fixed(s, width, order, constant);
}

/* Of a test that passes the signs from `low` to `high`. */
static ColumnVerdict verdict_of(Signs signs, int low, int high)
{
    if (signs.high < low || signs.low > high) {
        return COLUMN_NONE_PASS;
    }
    return signs.low >= low && signs.high <= high ? COLUMN_ALL_PASS : COLUMN_SOME_PASS;
}

static ColumnVerdict opposite(ColumnVerdict verdict)
{
    return verdict == COLUMN_SOME_PASS ? verdict : verdict == COLUMN_ALL_PASS ? COLUMN_NONE_PASS : COLUMN_ALL_PASS;
}

static ColumnVerdict test_in(const Summary *s, unsigned width, const HeapPredicate *pred)
{
    ColumnVerdict verdict = COLUMN_NONE_PASS;
    for (uint32_t i = 0; i < pred->n_in && verdict == COLUMN_NONE_PASS; i++) {
        verdict = verdict_of(compare(s, width, (HeapOrder)pred->order, &pred->in[i]), 0, 0);
    }
    return verdict;
}

static ColumnVerdict test_like(const Summary *s, const HeapLike *like)
{
    if (like->kind == HEAP_LIKE_EXACT || like->kind == HEAP_LIKE_PREFIX) {
        const size_t len_max = like->kind == HEAP_LIKE_EXACT ? SIZE_MAX : like->text.len;
        return verdict_of(compare_strings(s, like->text, len_max), 0, 0);
    }
    if (like->kind == HEAP_LIKE_GENERAL) {
        const Str prefix = {like->text.p, like->run[0]};
        if (verdict_of(compare_strings(s, prefix, prefix.len), 0, 0) == COLUMN_NONE_PASS) {
            return COLUMN_NONE_PASS;
        }
    }
    return COLUMN_SOME_PASS;
}

/* Of an exact set, the words that cover the values are looked at, unless they are many. */
static bool may_have_keys(const Summary *s, const KeyFilter *keys)
{
    const int64_t min = MAX(s->min, keys->min);
    const int64_t max = MIN(s->max, keys->max);
    const uint64_t first = (uint64_t)min - (uint64_t)keys->min;
    const uint64_t last = (uint64_t)max - (uint64_t)keys->min;
    if (min > max || !keys->is_exact || (last - first) / 64 > KEY_WORDS_MAX) {
        return min <= max;
    }
    for (uint64_t w = first / 64; w <= last / 64; w++) {
        const uint64_t from_first = w == first / 64 ? UINT64_MAX << (first % 64) : UINT64_MAX;
        const uint64_t to_last = w == last / 64 ? UINT64_MAX >> (63 - last % 64) : UINT64_MAX;
        if ((keys->words[w] & from_first & to_last) != 0) {
            return true;
        }
    }
    return false;
}

/* About the rows that are not NULL. */
static ColumnVerdict test_values(const Summary *s, unsigned width, const HeapPredicate *pred)
{
    const HeapOrder order = (HeapOrder)pred->order;
    switch (pred->test) {
    case HEAP_EQ: return verdict_of(compare(s, width, order, &pred->value), 0, 0);
    case HEAP_NE: return opposite(verdict_of(compare(s, width, order, &pred->value), 0, 0));
    case HEAP_LT: return verdict_of(compare(s, width, order, &pred->value), -1, -1);
    case HEAP_LE: return verdict_of(compare(s, width, order, &pred->value), -1, 0);
    case HEAP_GT: return verdict_of(compare(s, width, order, &pred->value), 1, 1);
    case HEAP_GE: return verdict_of(compare(s, width, order, &pred->value), 0, 1);
    case HEAP_IN: return test_in(s, width, pred);
    case HEAP_LIKE: return test_like(s, pred->like);
    case HEAP_NOT_LIKE: return opposite(test_like(s, pred->like));
    case HEAP_IS_NULL: return COLUMN_NONE_PASS;
    case HEAP_IS_NOT_NULL: return COLUMN_ALL_PASS;
    case HEAP_IN_KEYS: return may_have_keys(s, pred->keys) ? COLUMN_SOME_PASS : COLUMN_NONE_PASS;
    default: return COLUMN_SOME_PASS;
    }
}

ColumnVerdict column_summary_test(const ColumnSummary *summary, unsigned width, const HeapPredicate *pred)
{
    ASSERT(width >= HEAP_W1 && width <= HEAP_STRING);
    Summary s;
    memcpy(&s, summary, sizeof s);
    if (s.n_nulls == 0) {
        return test_values(&s, width, pred);
    }
    const HeapValue null = heap_null();
    const ColumnVerdict of_nulls = heap_value_may_pass(pred, width, &null) ? COLUMN_ALL_PASS : COLUMN_NONE_PASS;
    return s.n_nulls == s.n_rows || test_values(&s, width, pred) == of_nulls ? of_nulls : COLUMN_SOME_PASS;
}
