/*
 * ddl/maintain/analyze_elements.c: the most common elements of a column of arrays, and the lexemes of one of tsvectors.
 *
 * Key idea: the values are not kept. A hash table of bounded size counts the rows that have each element, and drops the
 * rarest when it is full (Manku and Motwani, "Approximate frequency counts over data streams", VLDB 2002). The results
 * have PostgreSQL's form.
 */
#include "ddl/maintain/analyze.h"

#include "base/minmax.h"
#include "base/sort.h"
#include "base/work.h"
#include "catalog/statistics/row_sample.h"
#include "types/opclass/opclass.h"
#include "types/search/search.h"

enum { ELEMENTS_PER_ENTRY = 10 }; /* of the statistics target, as in PostgreSQL */
enum { SLOTS_MIN = 256, SLOTS_PER_ELEMENT = 32, SLOTS_MAX = 1 << 18, COPIED_BYTES_MAX = 8 * 1024 * 1024 };

typedef struct Entry {
    uint64_t value[2] VALUE_ALIGNED;
    uint64_t hash;     /* of the value's bytes, by which alone values are told apart; 0 = the slot is free */
    uint32_t rows;     /* that were seen with it */
    uint32_t missed;   /* so many more may have had it while it was not in the table */
    uint32_t last_row; /* counted from 1 */
    bool has_value;
} Entry;

struct ElementCounts {
    Arena *keep;
    ValueType type; /* of the elements */
    bool is_tsvector;
    uint32_t target;
    Entry *slots, *spare; /* `spare` is as large, and exists once the table has stopped growing */
    uint32_t n_slots, n_used;
    uint32_t dropped_max; /* no element that was dropped has had more rows */
    size_t copied_bytes;
    uint64_t n_elements;
    uint32_t *distinct; /* for each row, the number of its different elements */
    uint32_t n_rows, rows_with_null;
};

/* ---- counting ---- */

bool analyze_has_elements(const ValueType *t)
{
    const Oid element = type_element(t->oid);
    if (element == 0 || t->phys != P_STR || type_array(element) != t->oid) {
        return t->oid == OID_TSVECTOR;
    }
    const ValueType of_elements = type_of_elements(t, element);
    return type_compare(&of_elements) != NULL && !type_is_composite_or_array(&of_elements);
}

Status analyze_begin_elements(Ctx *cx, Arena *keep, uint32_t rows_max, Sample *s)
{
    ASSERT(analyze_has_elements(s->type) && s->target > 0);
    const bool is_tsvector = s->type->oid == OID_TSVECTOR;
    ElementCounts *c = ARENA_NEW(keep, ElementCounts);
    Entry *slots = ARENA_ARRAY(keep, Entry, SLOTS_MIN);
    uint32_t *distinct = ARENA_ARRAY(keep, uint32_t, rows_max);
    if (c == NULL || slots == NULL || distinct == NULL) {
        return ctx_nomem(cx, rows_max * sizeof *distinct);
    }
    *c = (ElementCounts){.keep = keep,
                         .type = is_tsvector ? value_type_of(OID_TEXT)
                                             : type_of_elements(s->type, type_element(s->type->oid)),
                         .is_tsvector = is_tsvector,
                         .target = s->target,
                         .slots = slots,
                         .n_slots = SLOTS_MIN,
                         .distinct = distinct};
    s->elements = c;
    return ST_OK;
}

/* Returns the slot that has the hash, or else the free one where it belongs. */
static Entry *find_slot(Entry *slots, uint32_t n_slots, uint64_t hash)
{
    uint32_t i = (uint32_t)hash & (n_slots - 1);
    while (slots[i].hash != 0 && slots[i].hash != hash) {
        i = (i + 1) & (n_slots - 1);
    }
    return &slots[i];
}

static bool survives(const Entry *t, uint32_t dropped_max)
{
    return t->hash != 0 && t->rows + t->missed > dropped_max;
}

static void move_entries(ElementCounts *c, Entry *to, uint32_t n_slots)
{
    c->n_used = 0;
    for (const Entry *t = c->slots; t < c->slots + c->n_slots; t++) {
        if (survives(t, c->dropped_max)) {
            *find_slot(to, n_slots, t->hash) = *t;
            c->n_used++;
        }
    }
    c->slots = to;
    c->n_slots = n_slots;
}

/* Doubles the table. Once it has its full size, drops the rarest elements instead, until it is at most half full. */
static Status make_room(Ctx *cx, ElementCounts *c)
{
    const bool grows = c->n_slots < MIN(SLOTS_MAX, c->target * ELEMENTS_PER_ENTRY * SLOTS_PER_ELEMENT);
    const uint32_t n_slots = grows ? 2 * c->n_slots : c->n_slots;
    Entry *to = c->spare != NULL ? c->spare : ARENA_ARRAY(c->keep, Entry, n_slots);
    if (to == NULL) {
        return ctx_nomem(cx, n_slots * sizeof *to);
    }
    for (uint32_t left = c->n_used; !grows && left > n_slots / 2;) {
        TRY(ctx_poll(cx));
        c->dropped_max++;
        left = 0;
        for (uint32_t i = 0; i < n_slots; i++) {
            left += survives(&c->slots[i], c->dropped_max);
        }
    }
    if (!grows) {
        memset(to, 0, n_slots * sizeof *to);
        c->spare = c->slots;
    }
    move_entries(c, to, n_slots);
    return ST_OK;
}

/* Once elements are being dropped, a string is copied only when it is seen again. That bounds what is wasted. */
static Status keep_value(Ctx *cx, ElementCounts *c, const void *value, Entry *t)
{
    const StrView *text = c->type.phys == P_STR ? value : NULL;
    if (text == NULL || text->len <= STRVIEW_INLINE) {
        memcpy(t->value, value, phys_bytes((PhysType)c->type.phys));
        t->has_value = true;
        return ST_OK;
    }
    if ((c->dropped_max > 0 && t->rows == 1) || text->len > SAMPLE_LONG_BYTES || c->copied_bytes > COPIED_BYTES_MAX) {
        return ST_OK;
    }
    c->copied_bytes += text->len;
    t->has_value = heap_str(c->keep, strview_ptr(text), text->len, (StrView *)t->value);
    return t->has_value ? ST_OK : ctx_nomem(cx, text->len);
}

static Status count_element(Ctx *cx, ElementCounts *c, const void *value)
{
    const Str bytes = c->type.phys == P_STR ? strview_str(value) : (Str){value, phys_bytes((PhysType)c->type.phys)};
    const uint64_t hash = index_hash(0, bytes) | UINT64_C(1) << 63;
    TRY(ctx_work(cx, WORK_CACHE_MISS + bytes.len));
    if (c->n_used >= c->n_slots / 4 * 3) {
        TRY(make_room(cx, c));
    }
    Entry *t = find_slot(c->slots, c->n_slots, hash);
    if (t->hash == 0) {
        *t = (Entry){.hash = hash, .missed = c->dropped_max};
        c->n_used++;
    }
    if (t->last_row == c->n_rows) {
        return ST_OK;
    }
    t->last_row = c->n_rows;
    t->rows++;
    c->n_elements++;
    c->distinct[c->n_rows - 1]++;
    return t->has_value ? ST_OK : keep_value(cx, c, value, t);
}

static Status count_lexemes(Ctx *cx, ElementCounts *c, Str vector)
{
    for (uint32_t i = 0; i < ts_count(vector); i++) {
        const Str lexeme = ts_entry(vector, i).lexeme;
        const StrView text = strview_make(lexeme.p, (uint32_t)lexeme.len);
        TRY(count_element(cx, c, &text));
    }
    return ST_OK;
}

Status analyze_count_elements(Ctx *cx, ElementCounts *c, const StrView *value)
{
    ArrayView array;
    bool has_null = false;
    c->n_rows++;
    if (c->is_tsvector) {
        return count_lexemes(cx, c, strview_str(value));
    }
    array_view(value, &array);
    for (uint32_t i = 0; i < array.n; i++) {
        uint64_t element[2] VALUE_ALIGNED;
        if (array_is_null(&array, i)) {
            has_null = true;
            continue;
        }
        array_element(&array, i, element);
        TRY(count_element(cx, c, element));
    }
    c->rows_with_null += has_null;
    return ST_OK;
}

/* ---- the results ---- */

static int compare_values(const void *a, const void *b, void *counts)
{
    const ElementCounts *c = counts;
    const Entry *x = a, *y = b;
    return c->is_tsvector ? statistics_compare_lexemes(strview_str((const StrView *)x->value),
                                                       strview_str((const StrView *)y->value))
                          : type_cmp(&c->type, x->value, y->value);
}

static int compare_rows(const void *a, const void *b, void *counts)
{
    const Entry *x = a, *y = b;
    return x->rows != y->rows ? (x->rows < y->rows) - (x->rows > y->rows) : compare_values(a, b, counts);
}

/* Adds up the neighbours that are equal although their bytes differ, as 1.0 and 1.00. Returns how many remain. */
static uint32_t merge_equal(ElementCounts *c, uint32_t n)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < n; i++) {
        if (kept > 0 && compare_values(&c->slots[kept - 1], &c->slots[i], c) == 0) {
            c->slots[kept - 1].rows = MIN(c->n_rows, c->slots[kept - 1].rows + c->slots[i].rows);
        } else {
            c->slots[kept++] = c->slots[i];
        }
    }
    return kept;
}

/* Moves the most common elements to the first *out_n slots, in the order of their values. The cutoff is PostgreSQL's. */
static Status choose_common(Ctx *cx, ElementCounts *c, uint32_t *out_n)
{
    const uint32_t most = c->target * ELEMENTS_PER_ENTRY;
    const uint64_t cutoff = 9 * c->n_elements / ((uint64_t)most * 1000 / 7);
    uint32_t n = 0;
    for (uint32_t i = 0; i < c->n_slots; i++) {
        if (c->slots[i].has_value && c->slots[i].rows > cutoff) {
            c->slots[n++] = c->slots[i];
        }
    }
    if (n > most) {
        TRY(sort_array(cx, c->slots, n, sizeof *c->slots, compare_rows, c));
    }
    n = MIN(n, most);
    TRY(sort_array(cx, c->slots, n, sizeof *c->slots, compare_values, c));
    *out_n = merge_equal(c, n);
    return ST_OK;
}

static Status add_ratio(Ctx *cx, ArrayBuilder *b, double count, double whole)
{
    const float ratio = (float)(count / whole);
    return array_builder_add(b, &ratio, true) ? ST_OK : ctx_nomem(cx, sizeof ratio);
}

static Status put_common(Ctx *cx, const ElementCounts *c, uint32_t n, CatStatistics *io)
{
    ArrayBuilder values, fractions;
    uint32_t least = UINT32_MAX, most = 0;
    array_builder_init(&values, cx->arena, c->type.oid);
    array_builder_init(&fractions, cx->arena, OID_FLOAT4);
    for (const Entry *t = c->slots; t < c->slots + n; t++) {
        TRY(analyze_add_value(cx, &c->type, &values, t->value));
        TRY(add_ratio(cx, &fractions, t->rows, c->n_rows));
        least = MIN(least, t->rows);
        most = MAX(most, t->rows);
    }
    TRY(add_ratio(cx, &fractions, least, c->n_rows));
    TRY(add_ratio(cx, &fractions, most, c->n_rows));
    if (!c->is_tsvector) {
        TRY(add_ratio(cx, &fractions, c->rows_with_null, c->n_rows));
    }
    TRY(array_builder_finish(&values, cx, cx->arena, &io->elements));
    return array_builder_finish(&fractions, cx, cx->arena, &io->element_fractions);
}

static int compare_counts(const void *a, const void *b, void *arg)
{
    (void)arg;
    const uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;
    return (x > y) - (x < y);
}

static Status put_counts(Ctx *cx, ElementCounts *c, CatStatistics *io)
{
    const uint32_t bounds = MAX(c->target, 2);
    ArrayBuilder counts;
    array_builder_init(&counts, cx->arena, OID_FLOAT4);
    TRY(sort_array(cx, c->distinct, c->n_rows, sizeof *c->distinct, compare_counts, NULL));
    for (uint32_t i = 0; i < bounds; i++) {
        const uint64_t at = (uint64_t)i * (c->n_rows - 1) / (bounds - 1);
        TRY(add_ratio(cx, &counts, c->distinct[at], 1));
    }
    TRY(add_ratio(cx, &counts, (double)c->n_elements, c->n_rows));
    return array_builder_finish(&counts, cx, cx->arena, &io->element_counts);
}

Status analyze_describe_elements(Ctx *cx, ElementCounts *c, CatStatistics *io)
{
    uint32_t n = 0;
    if (c->n_rows == 0) {
        return ST_OK;
    }
    TRY(choose_common(cx, c, &n));
    if (n > 0) {
        TRY(put_common(cx, c, n, io));
    }
    return c->is_tsvector ? ST_OK : put_counts(cx, c, io);
}
