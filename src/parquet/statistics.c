/*
 * parquet/statistics.c: what the bounds and counts in a footer say about the rows: which row groups need not be read, and estimates.
 *
 * Bounds are converted as values are, and every conversion keeps the order. A bound that is not understood rules nothing out.
 */
#include <math.h>

#include "access/key_filter.h"
#include "base/minmax.h"
#include "parquet/reader_int.h"

typedef struct Bounds {
    const ValueType *type;
    HeapValue min, max;
} Bounds;

static bool is_nan(const ValueType *t, const HeapValue *v)
{
    return (t->phys == P_F32 && isnan(v->f32)) || (t->phys == P_F64 && isnan(v->f64));
}

/* The bound of a text may have been cut within a character, so it is not checked. */
static bool read_bound(Ctx *cx, const ParquetLeaf *leaf, Str bytes, HeapValue *out)
{
    uint64_t value[2] VALUE_ALIGNED = {0};
    Bytes in = bytes_of(bytes);
    Error ignored;
    Ctx quiet;
    *out = (HeapValue){.state = HEAP_PRESENT};
    if (bytes.p == NULL) {
        return false;
    }
    if (leaf->type.phys == P_STR) {
        out->view = heap_view(bytes.p, (uint32_t)bytes.len);
        return leaf->type.oid == OID_TEXT || leaf->type.oid == OID_BYTEA;
    }
    err_clear(&ignored);
    ctx_init(&quiet, &ignored, cx->budget, NULL);
    const bool ok = bytes.len == leaf->width && parquet_convert(&quiet, leaf, &in, 1, NULL, value) == ST_OK;
    memcpy(out->bytes, value, sizeof value);
    return ok && !is_nan(&leaf->type, out);
}

static int compare(const ValueType *t, const HeapValue *a, const HeapValue *b)
{
    uint64_t x[2] VALUE_ALIGNED, y[2] VALUE_ALIGNED;
    memcpy(x, a->bytes, sizeof x);
    memcpy(y, b->bytes, sizeof y);
    return type_cmp(t, x, y);
}

static bool read_bounds(Ctx *cx, const ParquetLeaf *leaf, const ParquetChunk *chunk, Bounds *out)
{
    const bool has_order = !leaf->has_other_order && leaf->storage != STORAGE_INT96 &&
                           leaf->annotation.meaning != MEANS_INTERVAL && leaf->annotation.meaning < MEANS_VARIANT;
    out->type = &leaf->type;
    return has_order && read_bound(cx, leaf, chunk->min, &out->min) && read_bound(cx, leaf, chunk->max, &out->max) &&
           compare(out->type, &out->min, &out->max) <= 0;
}

/* ---- ruling row groups out ---- */

static bool may_equal(const Bounds *b, const HeapValue *v)
{
    return is_nan(b->type, v) || (compare(b->type, &b->min, v) <= 0 && compare(b->type, &b->max, v) >= 0);
}

static bool may_begin_with(const Bounds *b, Str prefix)
{
    const Str min = {heap_view_ptr(&b->min.view), MIN(b->min.view.len, prefix.len)};
    return str_cmp(min, prefix) <= 0 && str_cmp((Str){heap_view_ptr(&b->max.view), b->max.view.len}, prefix) >= 0;
}

/* Bounds leave NaN out, which in SQL is greater than all numbers. */
static bool range_may_pass(const Bounds *b, const HeapPredicate *p)
{
    const size_t bytes = phys_bytes((PhysType)b->type->phys);
    const unsigned width = source_width(b->type);
    bool may = false;
    switch ((HeapTest)p->test) {
    case HEAP_EQ: return may_equal(b, &p->value);
    case HEAP_NE:
        return p->order == HEAP_FLOAT || heap_value_may_pass(p, width, &b->min) ||
               heap_value_may_pass(p, width, &b->max);
    case HEAP_LT:
    case HEAP_LE: return heap_value_may_pass(p, width, &b->min);
    case HEAP_GT:
    case HEAP_GE: return p->order == HEAP_FLOAT || heap_value_may_pass(p, width, &b->max);
    case HEAP_IN:
        for (uint32_t i = 0; i < p->n_in && !may; i++) {
            may = may_equal(b, &p->in[i]);
        }
        return may;
    case HEAP_LIKE: return p->like->kind > HEAP_LIKE_PREFIX || may_begin_with(b, p->like->text);
    case HEAP_IN_KEYS:
        return key_filter_load(b->min.bytes, bytes) <= p->keys->max &&
               key_filter_load(b->max.bytes, bytes) >= p->keys->min;
    default: return true;
    }
}

static bool chunk_may_pass(Ctx *cx, const ParquetLeaf *leaf, const ParquetChunk *chunk, const HeapPredicate *p)
{
    Bounds b;
    if (p->test == HEAP_IS_NULL || (p->nulls_pass && chunk->n_nulls != 0)) {
        return chunk->n_nulls != 0;
    }
    if (!read_bounds(cx, leaf, chunk, &b)) {
        return chunk->n_nulls != (int64_t)chunk->n_entries;
    }
    /* Decimals may be tested without their sign (expr/pred.h), and negative ones are then out of order. */
    const bool is_disordered = p->order == HEAP_UNSIGNED && leaf->type.oid == OID_NUMERIC &&
                               compare(b.type, &b.min, &(HeapValue){.bytes = {0}}) < 0;
    return is_disordered || range_may_pass(&b, p);
}

bool parquet_group_may_pass(Ctx *cx, const ParquetFile *file, uint32_t group, SourcePredicates predicates)
{
    const ParquetGroup *g = &file->groups[group];
    bool may = g->n_rows > 0;
    for (uint32_t i = 0; i < predicates.n && may; i++) {
        const ParquetField *f = &file->fields[predicates.v[i].column];
        may = f->kind != FIELD_LEAF ||
              chunk_may_pass(cx, &file->leaves[f->first_leaf], &g->chunks[f->first_leaf], &predicates.v[i]);
    }
    return may;
}

/* ---- estimates ---- */

void parquet_add_statistics(Ctx *cx, const ParquetFile *file, uint32_t column, SourceEstimate *io_estimate,
                            double *io_nulls)
{
    const ParquetField *f = &file->fields[column];
    const ParquetLeaf *leaf = &file->leaves[f->first_leaf];
    for (uint32_t i = 0; f->kind == FIELD_LEAF && i < file->n_groups; i++) {
        const ParquetChunk *chunk = &file->groups[i].chunks[f->first_leaf];
        const bool is_first = !io_estimate->has_range;
        Bounds b;
        *io_nulls += fmax(0, (double)chunk->n_nulls);
        if (leaf->type.phys == P_STR || leaf->type.phys == P_BOOL || !read_bounds(cx, leaf, chunk, &b)) {
            continue;
        }
        io_estimate->min = is_first || compare(b.type, &b.min, &io_estimate->min) < 0 ? b.min : io_estimate->min;
        io_estimate->max = is_first || compare(b.type, &b.max, &io_estimate->max) > 0 ? b.max : io_estimate->max;
        io_estimate->has_range = true;
    }
}

/* The first row group speaks for all. */
Status parquet_count_distinct(Ctx *cx, const ParquetFile *file, const ParquetInput *input, uint32_t column,
                              double *out_distinct)
{
    enum { REPEATS_MIN = 10, FULL_DICTIONARY_BYTES = 900 * 1000 }; /* writers give a dictionary up at a megabyte */
    const ParquetField *f = &file->fields[column];
    *out_distinct = file->columns.types[column].oid == OID_BOOL ? 2 : 0;
    if (*out_distinct > 0 || f->kind != FIELD_LEAF || file->n_groups == 0 || file->groups[0].n_rows == 0) {
        return ST_OK;
    }
    const ParquetChunk *chunk = &file->groups[0].chunks[f->first_leaf];
    double distinct = (double)chunk->n_distinct;
    if (distinct <= 0) {
        const ParquetInput exact = {.bytes = input->bytes, .arg = input->arg, .read = input->read};
        Pages pages = {.cx = cx, .input = &exact, .chunk = chunk, .next = chunk->offset};
        ParquetPage h = {0};
        const Status st = parquet_next_header(&pages, &h);
        parquet_buffer_done(cx, &pages.window);
        TRY(st);
        distinct = h.type == PAGE_OF_DICTIONARY && h.bytes < FULL_DICTIONARY_BYTES ? h.n_entries : 0;
    }
    *out_distinct = distinct * REPEATS_MIN <= (double)chunk->n_entries ? distinct : 0;
    return ST_OK;
}
