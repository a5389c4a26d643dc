/*
 * catalog/method/vectors.c: vector indexes and the rows of their tables (see vectors.h).
 */
#include "catalog/method/vectors.h"

#include "base/guard.h"
#include "base/try.h"
#include "txn/rival.h"
#include "types/extensions/pgvector/embedding.h"

enum { BIT_DIMENSIONS_MAX = 64000, ARENA_BYTES = 4 * PAGE_BYTES };

/* ---- definitions ---- */

#define CLASS(kernel, metric)                                                                                          \
    {                                                                                                                  \
        .distances = (const IndexOperator[]){{kernel, 0, metric}, {kernel, 1, metric}}, .n_distances = 2               \
    }

static const struct {
    const char *ending; /* of the name, behind that of the type */
    IndexClass class;
} classes[] = {
    {"_l2_ops", CLASS("embedding_l2_distance", IVF_L2)},
    {"_ip_ops", CLASS("embedding_negative_inner_product", IVF_PRODUCT)},
    {"_cosine_ops", CLASS("embedding_cosine_distance", IVF_COSINE)},
    {"_l1_ops", CLASS("embedding_l1_distance", IVF_L1)},
    {"_hamming_ops", CLASS("hamming_distance", IVF_HAMMING)},
    {"_jaccard_ops", CLASS("jaccard_distance", IVF_JACCARD)},
};

const IndexClass *vector_class(const char *name)
{
    const char *ending = strchr(name, '_');
    for (size_t i = 0; ending != NULL && i < ARRAY_LEN(classes); i++) {
        if (strcmp(ending, classes[i].ending) == 0) {
            return &classes[i].class;
        }
    }
    return NULL;
}

static Status check_type(Ctx *cx, const CatIndex *x)
{
    const ValueType *type = &x->columns[0].type;
    const int32_t most = type->oid == OID_SPARSEVEC ? INT32_MAX
                         : type->oid == OID_BIT     ? BIT_DIMENSIONS_MAX
                                                    : IVF_WIDTH_MAX;
    if (type->oid == OID_VARBIT) {
        return err_set(cx->err, ST_FEATURE_NOT_SUPPORTED, "type not supported for %s index",
                       index_method(x->method)->name);
    }
    if (type->typmod < 1) {
        return err_set(cx->err, ST_INVALID_PARAMETER_VALUE, "column does not have dimensions");
    }
    return type->typmod <= most
               ? ST_OK
               : err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "column cannot have more than %d dimensions for %s index",
                         most, index_method(x->method)->name);
}

static ExprVisit find_routine(void *arg, const Expr *e)
{
    const bool has_call =
        e->kind == EXPR_CALL || e->kind == EXPR_ANY_ALL || e->kind == EXPR_DISTINCT || e->kind == EXPR_NULLIF;
    const FnRow *fn = has_call && e->u.call != NULL ? e->u.call->call.fn : NULL;
    *(bool *)arg |= fn != NULL && fn_by_oid(fn->oid) == NULL;
    return EXPR_DESCEND;
}

Status vector_index_check(Ctx *cx, const CatIndex *x)
{
    const Expr *key = x->columns[0].attnum == 0 ? x->computed->keys[0] : NULL;
    const Expr *predicate = x->computed != NULL ? x->computed->predicate : NULL;
    bool calls = false;
    TRY(key != NULL ? expr_walk(key, find_routine, &calls, cx->err) : ST_OK);
    TRY(predicate != NULL ? expr_walk(predicate, find_routine, &calls, cx->err) : ST_OK);
    if (!calls) {
        return check_type(cx, x);
    }
    const Status st =
        err_set(cx->err, ST_FEATURE_NOT_SUPPORTED,
                "access method \"%s\" does not support user-defined functions in expressions and predicates",
                index_method(x->method)->name);
    err_hint(cx->err, "Store the function's result in a generated column.");
    return st;
}

IvfSpace vector_index_space(const CatIndex *x)
{
    const ValueType *type = &x->columns[0].type;
    ASSERT(index_is_vector(x));
    return ivf_space(type->oid, (IvfMetric)x->sections->classes[0]->distances->strategy, (uint32_t)type->typmod);
}

Status vector_index_open(Ctx *cx, const CatIndex *x, BTree *tree, Ivf *out)
{
    TRY(check_type(cx, x));
    return ivf_open(cx, tree, vector_index_space(x), out);
}

/* ---- rows ---- */

static Status point_of_row(Ctx *cx, VectorTable *t, const HeapValue *row, float *out_point, bool *out_found)
{
    HeapValue value;
    CatKeyKind kind = CAT_KEY_ABSENT;
    Ctx without_routines = *cx;
    without_routines.session = NULL;
    TRY(catalog_index_values(&without_routines, t->keys, t->index, row, &value, &kind));
    t->kind = kind != CAT_KEY_ABSENT ? IVF_NULL : IVF_REGULAR;
    *out_found = kind != CAT_KEY_ABSENT && value.state == HEAP_PRESENT &&
                 ivf_point(&t->ivf.space, cat_get_str(&value), out_point, &t->kind);
    t->kind = vector_has_irregular(&t->keys->rel->indexes[t->index]) ? t->kind : IVF_REGULAR;
    return ST_OK;
}

static Status add_if_irregular(Ctx *cx, const VectorTable *t, Tid tid)
{
    return t->kind != IVF_REGULAR ? ivf_add_irregular(cx, &t->ivf, t->kind, tid) : ST_OK;
}

static Status find_columns(Ctx *cx, VectorTable *t)
{
    const CatRelation *rel = t->keys->rel;
    const uint16_t n = heap_newest(&rel->shape)->n_columns;
    bool *reads = ARENA_ARRAY(&t->arena, bool, n);
    uint16_t *columns = ARENA_ARRAY(&t->arena, uint16_t, n);
    t->fetched = ARENA_ARRAY(&t->arena, HeapValue, n);
    t->row = ARENA_ARRAY(&t->arena, HeapValue, n);
    if (reads == NULL || columns == NULL || t->fetched == NULL || t->row == NULL) {
        return ctx_nomem(cx, n * sizeof *t->row);
    }
    catalog_index_reads(rel, &rel->indexes[t->index], reads);
    for (uint16_t i = 0; i < n; i++) {
        if (reads[i]) {
            columns[t->n_columns++] = i;
        }
    }
    t->columns = columns;
    return ST_OK;
}

static Status fetch_point(Ctx *cx, VectorTable *t, Tid tid, float *out_point, bool *out_found)
{
    const unsigned n = out_point != NULL ? t->n_columns : 0;
    TRY(txn_fetch_rival_whole(cx, t->txn, t->table, &t->keys->rel->shape, tid, t->columns, n, t->fetched, out_found));
    if (!*out_found || out_point == NULL) {
        return ST_OK;
    }
    for (unsigned i = 0; i < n; i++) {
        t->row[t->columns[i]] = t->fetched[i];
    }
    const Status st = point_of_row(cx, t, t->row, out_point, out_found);
    /* An old code's address may be that of a new row by now, whose own insert fails with this data exception. */
    if (st != ST_OK && !t->is_new && strncmp(status_sqlstate(st), "22", 2) == 0) {
        err_clear(cx->err);
        *out_found = false;
        return ST_OK;
    }
    return st;
}

static Status read_point(void *arg, Ctx *cx, Tid tid, float *out_point, bool *out_found)
{
    VectorTable *t = arg;
    TRY(ctx_poll(cx));
    TRY(t->columns == NULL ? find_columns(cx, t) : ST_OK);
    const ArenaMark mark = arena_mark(&t->arena);
    Ctx sub = *cx;
    sub.arena = &t->arena;
    t->kind = IVF_REGULAR;
    const Status st = GUARDED(&sub, fetch_point(&sub, t, tid, out_point, out_found));
    arena_rewind(&t->arena, mark);
    return st == ST_OK && t->is_new ? add_if_irregular(cx, t, tid) : st; /* a build reads every row */
}

Status vector_table_open(Ctx *cx, VectorTable *t)
{
    const CatIndex *x = &t->keys->rel->indexes[t->index];
    arena_init(&t->arena, cx->budget, ARENA_BYTES);
    t->table = t->table != NULL ? t->table : t->keys->rel->table;
    t->rows = (IvfRows){read_point, t};
    return vector_index_open(cx, x, t->tree != NULL ? t->tree : x->tree, &t->ivf);
}

void vector_table_close(VectorTable *t)
{
    arena_done(&t->arena);
}

Status vector_table_tids(Ctx *cx, const VectorTable *t, VectorTids *io_tids)
{
    ReadAhead ahead = {0};
    bool more = true;
    for (uint32_t ordinal = 0; more; ordinal++) {
        HeapBatch batch = {.strings = NULL};
        uint64_t recheck[HEAP_WORDS_MAX] = {0};
        TRY(VEC_RESERVE(io_tids, HEAP_SLOTS_MAX) ? ctx_poll(cx) : ctx_nomem(cx, io_tids->n * sizeof(Tid)));
        object_read_ahead(cx, txn_table_object(t->table), &ahead, ordinal);
        TRY(txn_scan_page(cx, t->txn, t->table, &t->keys->rel->shape, ordinal, NULL, 0, NULL, 0, &batch,
                          io_tids->v + io_tids->n, recheck, &more));
        io_tids->n += batch.n_rows;
    }
    return ST_OK;
}

/* ---- what is done with an index ---- */

static Status insert_row(Ctx *cx, VectorTable *t, const HeapValue *row, Tid tid)
{
    float point[IVF_WIDTH_MAX];
    bool found = false;
    TRY(point_of_row(cx, t, row, point, &found));
    TRY(add_if_irregular(cx, t, tid));
    return found ? ivf_insert(cx, &t->ivf, &t->rows, point, tid) : ST_OK;
}

Status vector_insert(Ctx *cx, VectorTable t, const HeapValue *const *rows, const Tid *tids, uint32_t n)
{
    Status st = vector_table_open(cx, &t);
    for (uint32_t i = 0; st == ST_OK && i < n; i++) {
        st = insert_row(cx, &t, rows[i], tids[i]);
    }
    vector_table_close(&t);
    return st;
}

static Status count_lacking(Ctx *cx, VectorTable *t, U64Map *coded, VectorTids *tids, uint64_t *out_rows,
                            uint64_t *out_lacking)
{
    float point[IVF_WIDTH_MAX];
    TRY(vector_table_open(cx, t));
    TRY(ivf_verify(cx, &t->ivf, &t->rows, coded));
    TRY(vector_table_tids(cx, t, tids));
    *out_rows = *out_lacking = 0;
    for (size_t i = 0; i < tids->n; i++) {
        const bool has_code = u64map_get(coded, tids->v[i].v, &(uint64_t){0});
        bool lacks_code = false, is_listed = true;
        TRY(has_code ? ST_OK : read_point(t, cx, tids->v[i], point, &lacks_code));
        const bool is_irregular = !has_code && t->kind != IVF_REGULAR;
        TRY(is_irregular ? ivf_has_irregular(cx, &t->ivf, t->kind, tids->v[i], &is_listed) : ST_OK);
        *out_rows += has_code || lacks_code || is_irregular;
        *out_lacking += lacks_code || !is_listed;
    }
    return ST_OK;
}

Status vector_verify(Ctx *cx, VectorTable t, uint64_t *out_rows, uint64_t *out_lacking)
{
    VectorTids tids = {.budget = cx->budget};
    U64Map coded;
    u64map_init(&coded, cx->budget);
    const Status st = count_lacking(cx, &t, &coded, &tids, out_rows, out_lacking);
    vector_table_close(&t);
    u64map_done(&coded);
    VEC_DONE(&tids);
    return st;
}

static Status vacuum_index(Ctx *cx, Txn *txn, const CatRelation *rel, unsigned index, const IvfVacuum *how)
{
    CatKeys keys;
    VectorTable t = {.txn = txn, .keys = &keys, .index = index};
    TRY(catalog_keys_open(cx, rel, &keys));
    Status st = vector_table_open(cx, &t);
    if (st == ST_OK) {
        st = ivf_vacuum(cx, &t.ivf, &t.rows, how);
    }
    vector_table_close(&t);
    catalog_keys_close(&keys);
    return st;
}

Status vector_vacuum(Ctx *cx, Txn *txn, const CatRelation *rel, const IvfVacuum *how)
{
    for (unsigned i = 0; i < rel->n_indexes; i++) {
        TRY(index_is_vector(&rel->indexes[i]) ? vacuum_index(cx, txn, rel, i, how) : ST_OK);
    }
    return ST_OK;
}

Status vector_copy(Ctx *cx, const CatIndex *source, BTree *tree, TidMap *moved, BTree *target)
{
    Ivf from, to;
    TRY(vector_index_open(cx, source, tree, &from));
    TRY(vector_index_open(cx, source, target, &to));
    return ivf_copy(cx, &from, moved, &to);
}

bool vector_is_indexed(const CatRelation *rel)
{
    for (unsigned i = 0; i < rel->n_indexes; i++) {
        if (index_is_vector(&rel->indexes[i])) {
            return true;
        }
    }
    return false;
}
