/*
 * catalog/statistics/statistics.c: pg_statistic: each kind of finding has a slot of five columns, whichever is free (see statistics.h).
 */
#include "catalog/statistics/statistics.h"

#include "base/try.h"
#include "catalog/catalog_int.h"
#include "types/array/array.h"

enum { SLOTS = 5, LESS = 1, EQUAL = 3 };

/* The values of stakind are PostgreSQL's. It leaves those from 10000 on to others. */
enum {
    KIND_COMMON = 1,
    KIND_HISTOGRAM = 2,
    KIND_CORRELATION = 3,
    KIND_ELEMENTS = 4,
    KIND_ELEMENT_COUNTS = 5,
    KIND_RANGE_LENGTHS = 6,
    KIND_RANGE_BOUNDS = 7,
    KIND_BOXES = 10001
};

static const StrView none = {0};

static HeapValue array_value(const StrView *v)
{
    return v->len > 0 ? cat_str(strview_str(v)) : heap_null();
}

typedef struct Writer {
    HeapValue *row;
    unsigned slot;
} Writer;

/* Fills the next slot. Its operator is that of `strategy` for the type, or none if the strategy is 0. */
static void put(Writer *w, int16_t kind, const ValueType *of, int strategy, const StrView *numbers,
                const StrView *values)
{
    const unsigned i = w->slot++;
    const Oid type = opclass_type(of->oid);
    const OpclassRow *order = strategy != 0 ? opclass_default(type, METHOD_BTREE) : NULL;
    ASSERT(i < SLOTS);
    w->row[pg_statistic_stakind1 + i] = cat_int2(kind);
    w->row[pg_statistic_staop1 + i] = cat_oid(order != NULL ? amop_operator(order->family, type, type, strategy) : 0);
    w->row[pg_statistic_stacoll1 + i] = cat_oid(of->collation);
    w->row[pg_statistic_stanumbers1 + i] = array_value(numbers);
    w->row[pg_statistic_stavalues1 + i] = array_value(values);
}

/* A float4[] of one element. */
static STATUS one_number(Ctx *cx, float number, StrView *out)
{
    ArrayBuilder b;
    array_builder_init(&b, cx->arena, OID_FLOAT4);
    return array_builder_add(&b, &number, false) ? array_builder_finish(&b, cx, cx->arena, out)
                                                 : ctx_nomem(cx, sizeof number);
}

static STATUS put_values(Ctx *cx, Writer *w, const ValueType *type, const CatStatistics *s, StrView *out_storage)
{
    if (s->common.len > 0) {
        put(w, KIND_COMMON, type, EQUAL, &s->common_fractions, &s->common);
    }
    if (s->histogram.len > 0) {
        put(w, KIND_HISTOGRAM, type, LESS, &none, &s->histogram);
    }
    if (s->has_correlation) {
        TRY(one_number(cx, s->correlation, out_storage));
        put(w, KIND_CORRELATION, type, LESS, out_storage, &none);
    }
    return ST_OK;
}

static void put_elements(Writer *w, const ValueType *type, const CatStatistics *s)
{
    const Oid element = type_element(type->oid);
    const ValueType lexeme = {.oid = OID_TEXT, .collation = COLLATION_DEFAULT};
    const ValueType of = element != 0 ? type_of_elements(type, element) : lexeme;
    if (s->elements.len > 0) {
        put(w, KIND_ELEMENTS, &of, EQUAL, &s->element_fractions, &s->elements);
    }
    if (s->element_counts.len > 0) {
        put(w, KIND_ELEMENT_COUNTS, &of, EQUAL, &s->element_counts, &none);
    }
}

static STATUS put_ranges(Ctx *cx, Writer *w, const ValueType *type, const RangeHistograms *h, StrView *out_storage)
{
    const ValueType length = value_type_of(OID_FLOAT8);
    if (h->bounds.len > 0) {
        put(w, KIND_RANGE_BOUNDS, type, 0, &none, &h->bounds);
    }
    if (h->lengths.len > 0) {
        TRY(one_number(cx, h->empty_fraction, out_storage));
        put(w, KIND_RANGE_LENGTHS, &length, LESS, out_storage, &h->lengths);
    }
    return ST_OK;
}

/* `owner` is the table or its index. */
static STATUS store(Ctx *cx, CatView *v, Oid table, Oid owner, int16_t attnum, const ValueType *type,
                    const CatStatistics *s)
{
    HeapValue row[CAT_COLUMNS_MAX];
    StrView correlation, empty_fraction;
    CatRow old;
    Writer w = {.row = row};
    row[pg_statistic_starelid] = cat_oid(owner);
    row[pg_statistic_staattnum] = cat_int2(attnum);
    row[pg_statistic_stainherit] = cat_bool(false);
    row[pg_statistic_stanullfrac] = cat_float4(s->null_fraction);
    row[pg_statistic_stawidth] = cat_int4(s->width);
    row[pg_statistic_stadistinct] = cat_float4(s->distinct);
    for (unsigned i = 0; i < SLOTS; i++) {
        row[pg_statistic_stakind1 + i] = cat_int2(0);
        row[pg_statistic_staop1 + i] = row[pg_statistic_stacoll1 + i] = cat_oid(0);
        row[pg_statistic_stanumbers1 + i] = row[pg_statistic_stavalues1 + i] = heap_null();
    }
    TRY(put_values(cx, &w, type, s, &correlation));
    if (range_kind(type->oid) != NULL) {
        TRY(put_ranges(cx, &w, type, &s->ranges, &empty_fraction));
    } else if (s->boxes.len > 0) {
        put(&w, KIND_BOXES, type, 0, &s->boxes, &none);
    } else {
        put_elements(&w, type, s);
    }
    TRY(cat_changed_relation(cx, v, table));
    TRY(cat_find_one(cx, v, pg_statistic_relid_att_inh_index, row, 3, &old));
    return old.values != NULL ? cat_update(cx, v, CAT_pg_statistic, &old, row)
                              : cat_insert(cx, v, CAT_pg_statistic, row);
}

STATUS catalog_set_column_statistics(Ctx *cx, CatView *v, const CatRelation *table, int16_t attnum,
                                     const CatStatistics *s)
{
    return store(cx, v, table->oid, table->oid, attnum, &table->columns[attnum - 1].value_type, s);
}

STATUS catalog_set_key_statistics(Ctx *cx, CatView *v, const CatRelation *table, const CatIndex *x, unsigned key,
                                  const CatStatistics *s)
{
    ASSERT(key < x->n_keys && x->columns[key].attnum == 0);
    return store(cx, v, table->oid, x->oid, (int16_t)(key + 1), &x->columns[key].type, s);
}

STATUS catalog_forget_column_statistics(Ctx *cx, CatView *v, Oid table, int16_t attnum)
{
    const HeapValue key[] = {cat_oid(table), cat_int2(attnum), cat_bool(false)};
    CatRow row;
    TRY(cat_changed_relation(cx, v, table));
    TRY(cat_find_one(cx, v, pg_statistic_relid_att_inh_index, key, ARRAY_LEN(key), &row));
    return row.values != NULL ? cat_delete(cx, v, CAT_pg_statistic, &row) : ST_OK;
}

static StrView view_of(const HeapValue *v)
{
    return v->state == HEAP_PRESENT ? strview_make(heap_view_ptr(&v->view), v->view.len) : (StrView){0};
}

static float first_number(const StrView *numbers)
{
    ArrayView a;
    float number;
    array_view(numbers, &a);
    array_element(&a, 0, &number);
    return number;
}

STATUS catalog_column_statistics(Ctx *cx, CatView *v, Oid table, int16_t attnum, CatStatistics *out, bool *out_found)
{
    const HeapValue key[] = {cat_oid(table), cat_int2(attnum), cat_bool(false)};
    CatRow row;
    Status st = cat_find_one(cx, v, pg_statistic_relid_att_inh_index, key, ARRAY_LEN(key), &row);
    *out_found = st == ST_OK && row.values != NULL;
    if (!*out_found) {
        return st;
    }
    *out = (CatStatistics){
        .null_fraction = row.values[pg_statistic_stanullfrac].f32,
        .distinct = row.values[pg_statistic_stadistinct].f32,
        .width = (int32_t)row.values[pg_statistic_stawidth].u32,
    };
    for (unsigned i = 0; i < SLOTS; i++) {
        StrView numbers = view_of(&row.values[pg_statistic_stanumbers1 + i]);
        StrView values = view_of(&row.values[pg_statistic_stavalues1 + i]);
        switch (row.values[pg_statistic_stakind1 + i].u16) {
        case KIND_COMMON:
            out->common = values;
            out->common_fractions = numbers;
            break;
        case KIND_HISTOGRAM: out->histogram = values; break;
        case KIND_CORRELATION:
            out->correlation = first_number(&numbers);
            out->has_correlation = true;
            break;
        case KIND_ELEMENTS:
            out->elements = values;
            out->element_fractions = numbers;
            break;
        case KIND_ELEMENT_COUNTS: out->element_counts = numbers; break;
        case KIND_RANGE_LENGTHS:
            out->ranges.lengths = values;
            out->ranges.empty_fraction = first_number(&numbers);
            break;
        case KIND_RANGE_BOUNDS: out->ranges.bounds = values; break;
        case KIND_BOXES: out->boxes = numbers; break;
        default: break;
        }
    }
    return ST_OK;
}

/* ---- the cache ---- */

static bool keep_arrays(Arena *arena, CatStatistics *s)
{
    StrView *const arrays[] = {&s->common,         &s->common_fractions,  &s->histogram,
                               &s->elements,       &s->element_fractions, &s->element_counts,
                               &s->ranges.lengths, &s->ranges.bounds,     &s->boxes};
    for (size_t i = 0; i < ARRAY_LEN(arrays); i++) {
        const StrView from = *arrays[i];
        if (from.len > 0 && !heap_str(arena, strview_ptr(&from), from.len, arrays[i])) {
            return false;
        }
    }
    return true;
}

static Status load_statistics(Ctx *cx, CatView *v, CatEntry *e)
{
    const ArenaMark mark = arena_mark(cx->arena);
    CatStatistics s;
    bool found = false;
    TRY(catalog_column_statistics(cx, v, e->oid, (int16_t)load_u16(e->name), &s, &found));
    if (found && keep_arrays(&e->arena, &s)) {
        e->content = arena_copy(&e->arena, &s, sizeof s);
    }
    arena_rewind(cx->arena, mark);
    return !found || e->content != NULL ? ST_OK : ctx_nomem(cx, sizeof s);
}

/* Whoever writes or deletes statistics changes the table's key. */
STATUS catalog_open_statistics(Ctx *cx, CatView *v, Oid table, Oid owner, int16_t attnum, HeldStatistics *out)
{
    char name[sizeof attnum];
    store_u16(name, (uint16_t)attnum);
    const CatKey key = {.kind = ENTRY_STATISTICS, .database = v->database, .oid = owner, .name = {name, sizeof name}};
    const CatKey source = {.kind = ENTRY_RELATION, .database = v->database, .oid = table};
    CatEntry *e = NULL;
    TRY(cat_derived_entry(cx, v, &key, &source, load_statistics, &e));
    *out = (HeldStatistics){e->content, e};
    return ST_OK;
}

void catalog_close_statistics(const HeldStatistics *held)
{
    cache_release(held->entry);
}
