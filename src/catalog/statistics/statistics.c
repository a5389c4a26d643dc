/*
 * catalog/statistics/statistics.c: pg_statistic: each kind of finding has a slot of five columns, whichever is free (see statistics.h).
 */
#include "catalog/statistics/statistics.h"

#include "base/try.h"
#include "catalog/catalog_int.h"
#include "types/array/array.h"

enum { KIND_COMMON = 1, KIND_HISTOGRAM = 2, KIND_CORRELATION = 3, SLOTS = 5, LESS = 1, EQUAL = 3 };

static HeapValue array_value(const StrView *v)
{
    return v->len > 0 ? cat_str(strview_str(v)) : heap_null();
}

typedef struct Writer {
    HeapValue *row;
    Oid family;
    const ValueType *type;
    unsigned slot;
} Writer;

static void put(Writer *w, int16_t kind, int strategy, const StrView *numbers, const StrView *values)
{
    unsigned i = w->slot++;
    Oid type = opclass_type(w->type->oid);
    ASSERT(i < SLOTS);
    w->row[pg_statistic_stakind1 + i] = cat_int2(kind);
    w->row[pg_statistic_staop1 + i] = cat_oid(w->family != 0 ? amop_operator(w->family, type, type, strategy) : 0);
    w->row[pg_statistic_stacoll1 + i] = cat_oid(w->type->collation);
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

STATUS catalog_set_column_statistics(Ctx *cx, CatView *v, const CatRelation *table, int16_t attnum,
                                     const CatStatistics *s)
{
    static const StrView none = {0};
    HeapValue row[CAT_COLUMNS_MAX];
    StrView correlation;
    CatRow old;
    const ValueType *type = &table->columns[attnum - 1].value_type;
    const OpclassRow *order = opclass_default(opclass_type(type->oid), METHOD_BTREE);
    Writer w = {.row = row, .family = order != NULL ? order->family : 0, .type = type};
    row[pg_statistic_starelid] = cat_oid(table->oid);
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
    if (s->common.len > 0) {
        put(&w, KIND_COMMON, EQUAL, &s->common_fractions, &s->common);
    }
    if (s->histogram.len > 0) {
        put(&w, KIND_HISTOGRAM, LESS, &none, &s->histogram);
    }
    Status st = s->has_correlation ? one_number(cx, s->correlation, &correlation) : ST_OK;
    if (st == ST_OK && s->has_correlation) {
        put(&w, KIND_CORRELATION, LESS, &correlation, &none);
    }
    if (st == ST_OK) {
        st = cat_changed_relation(cx, v, table->oid);
    }
    if (st == ST_OK) {
        st = cat_find_one(cx, v, pg_statistic_relid_att_inh_index, row, 3, &old);
    }
    if (st != ST_OK) {
        return st;
    }
    return old.values != NULL ? cat_update(cx, v, CAT_pg_statistic, &old, row)
                              : cat_insert(cx, v, CAT_pg_statistic, row);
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
        ArrayView a;
        switch (row.values[pg_statistic_stakind1 + i].u16) {
        case KIND_COMMON:
            out->common = values;
            out->common_fractions = numbers;
            break;
        case KIND_HISTOGRAM: out->histogram = values; break;
        case KIND_CORRELATION:
            array_view(&numbers, &a);
            array_element(&a, 0, &out->correlation);
            out->has_correlation = true;
            break;
        default: break;
        }
    }
    return ST_OK;
}
