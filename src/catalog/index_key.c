/*
 * catalog/index_key.c: what an index has of a row: whether the row is in it, and under which key.
 *
 * Key idea: keys that are not columns, and the predicate of a partial index, are expressions; the binder makes them of their texts when the
 * table is loaded (catalog_set_binder). Whoever inserts, builds, purges or verifies evaluates the same programs here.
 *
 * I11 An entry's key is a function of the row's stored columns alone. Expressions are immutable (42P17 refuses others), and they are
 *     evaluated under the same facts whoever asks, never under a session's settings; the columns they read never change in place
 *     (catalog_index_reads). So the key can be made again when the row is purged. Undo needs no key: its records have it.
 *     Where a function turns out to be less immutable than it says (another version of the time zone data), purge does not find the
 *     entry and looks for the row's address instead: txn/purge/purge.c.
 */
#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/method/long_key.h"
#include "catalog/objects/collation.h"
#include "catalog/objects/nested_collation.h"
#include "catalog/objects/search.h"
#include "catalog/upgrade/earlier_keys.h"
#include "types/earlier_results.h"

struct CatKeyMaker {
    ExprState *keys, *predicate; /* NULL = nothing to compute */
    Chunk row;                   /* one row of the inputs */
    const Vector **values;       /* of the keys */
    SessionFacts facts;          /* the engine's, with the objects of text search that the index has */
    ExprEnv env;
};

/* ---- values ---- */

void heap_value_show(Vector *v, uint32_t row, const HeapValue *value)
{
    size_t bytes = phys_bytes((PhysType)v->phys);
    ASSERT(v->kind == VEC_FLAT && v->data == v->own_data && row < v->capacity && value->state != HEAP_OVERFLOW);
    if (value->state == HEAP_NULL) {
        vec_set_null(v, row);
    } else {
        vec_set_not_null(v, row);
        memcpy((char *)v->data + row * bytes, value->bytes, bytes);
    }
}

HeapValue heap_value_of(const Vector *v, uint32_t row, const ValueType *t)
{
    HeapValue to = heap_null();
    ASSERT(v->phys == t->phys);
    if (!vec_is_null(v, row)) {
        to.view = (HeapView){.len = 0};
        memcpy(to.bytes, vec_at(v, row), phys_bytes((PhysType)v->phys));
        to.state = HEAP_PRESENT;
    }
    return to;
}

/* ---- loading ---- */

void catalog_set_binder(Catalog *c, CatBindIndex *bind, void *arg, const SessionFacts *facts)
{
    c->bind_index = bind;
    c->bind_arg = arg;
    c->index_facts = facts;
}

typedef struct Inputs {
    bool *used; /* by attribute, from 0 */
    uint16_t n;
} Inputs;

static void note_input(void *arg, const Expr *column)
{
    Inputs *in = arg;
    ASSERT(column->u.column < in->n);
    in->used[column->u.column] = true;
}

static STATUS find_inputs(Ctx *cx, Arena *a, const CatRelation *rel, unsigned n_keys, CatComputed *c)
{
    Inputs in = {ARENA_ARRAY(a, bool, rel->n_columns + 1u), rel->n_columns};
    c->inputs = ARENA_ARRAY(a, uint16_t, rel->n_columns + 1u);
    if (in.used == NULL || c->inputs == NULL) {
        return ctx_nomem(cx, rel->n_columns);
    }
    Status st = c->predicate != NULL ? expr_columns(c->predicate, note_input, &in, cx->err) : ST_OK;
    for (unsigned k = 0; st == ST_OK && k < n_keys; k++) {
        st = c->keys[k] != NULL ? expr_columns(c->keys[k], note_input, &in, cx->err) : ST_OK;
    }
    for (uint16_t i = 0; i < in.n; i++) {
        if (in.used[i]) {
            c->inputs[c->n_inputs++] = i;
        }
    }
    return st;
}

static STATUS compile(Ctx *cx, Arena *a, const CatRelation *rel, unsigned n_keys, Results results, CatComputed *c)
{
    ColumnId *ids = ARENA_ARRAY(a, ColumnId, c->n_inputs + 1u);
    ValueType *types = ARENA_ARRAY(a, ValueType, c->n_inputs + 1u);
    const Expr **keys = ARENA_ARRAY(a, const Expr *, n_keys + 1u);
    uint32_t n = 0;
    if (ids == NULL || types == NULL || keys == NULL) {
        return ctx_nomem(cx, c->n_inputs * sizeof *types);
    }
    for (unsigned i = 0; i < c->n_inputs; i++) {
        ids[i] = c->inputs[i];
        types[i] = rel->columns[c->inputs[i]].value_type;
    }
    for (unsigned k = 0; k < n_keys; k++) {
        if (c->keys[k] != NULL) {
            keys[n++] = c->keys[k];
        }
    }
    const ExprLayout layout = {ids, types, c->n_inputs};
    TRY(n > 0 ? expr_compile_earlier(cx, a, keys, n, &layout, results, &c->key_program) : ST_OK);
    return c->predicate != NULL ? expr_compile_earlier(cx, a, &c->predicate, 1, &layout, results, &c->predicate_program)
                                : ST_OK;
}

/* Sets c->keys and c->predicate, which live in `a`. */
static Status bind_texts(Ctx *cx, CatView *v, Arena *a, const CatRelation *rel, const CatIndex *x, Results results,
                         CatComputed *c)
{
    const Expr *bound[CAT_INDEX_COLUMNS_MAX];
    Ctx sub = *cx;
    sub.arena = a;
    c->keys = ARENA_ARRAY(a, const Expr *, x->n_keys + 1u);
    if (c->keys == NULL) {
        return ctx_nomem(cx, x->n_keys * sizeof *c->keys);
    }
    TRY(WITH_RESULTS(results, &sub, v->catalog->bind_index(v->catalog->bind_arg, &sub, v, rel, x, bound, &c->predicate)));
    for (unsigned k = 0, n = 0; k < x->n_keys; k++) {
        c->keys[k] = x->columns[k].attnum == 0 ? bound[n++] : NULL;
    }
    return ST_OK;
}

STATUS index_load_computed(Ctx *cx, CatView *v, Arena *a, const CatRelation *rel, CatIndex *x)
{
    Ctx sub = *cx;
    if (x->expressions == NULL && x->predicate == NULL) {
        return ST_OK;
    }
    if (v->catalog->bind_index == NULL) {
        return err_set(cx->err, ST_FEATURE_NOT_SUPPORTED, "index \"%s\" computes its keys, which nobody can do here",
                       x->name);
    }
    sub.arena = a; /* expressions live as long as the relation */
    CatComputed *c = ARENA_NEW(a, CatComputed);
    if (c == NULL) {
        return ctx_nomem(cx, sizeof *c);
    }
    c->encoding = catalog_encoding(v);
    Status st = bind_texts(cx, v, a, rel, x, RESULTS_CURRENT, c);
    for (unsigned k = 0; st == ST_OK && k < x->n_keys; k++) {
        if (x->columns[k].attnum == 0) {
            const ValueType declared = x->columns[k].type;
            x->columns[k].type = c->keys[k]->type;
            if (!type_nests_texts(x->columns[k].type.oid)) {
                type_copy_collation(&x->columns[k].type, &declared);
            }
        }
    }
    st = st == ST_OK ? search_load_for_index(cx, v, a, x->n_keys, c) : st;
    st = st == ST_OK ? find_inputs(&sub, a, rel, x->n_keys, c) : st;
    st = st == ST_OK ? compile(&sub, a, rel, x->n_keys, RESULTS_CURRENT, c) : st;
    x->computed = c;
    return st;
}

typedef struct Corrections {
    Ctx *cx;
    CatView *v;
    Results stored;
    Status status;
    bool may_apply;
} Corrections;

static ExprVisit find_correction(void *arg, const Expr *e)
{
    Corrections *c = arg;
    c->status = call_may_be_corrected(c->cx, c->v, c->stored, e, &c->may_apply);
    return c->status != ST_OK || c->may_apply ? EXPR_STOP : EXPR_DESCEND;
}

static uint32_t count_steps(const CatComputed *c)
{
    return (c->key_program != NULL ? expr_program_steps(c->key_program) : 0) +
           (c->predicate_program != NULL ? expr_program_steps(c->predicate_program) : 0);
}

static Status load_nested_collator(Ctx *cx, CatView *v, Results stored, bool is_ordered, ValueType *io_key)
{
    const Collator *collator = NULL;
    TRY(catalog_nested_collator(cx, v, io_key, &collator));
    const bool matters = is_ordered ? collator != NULL : !collator_is_deterministic(collator);
    io_key->collator = !matters ? NULL : stored == RESULTS_CURRENT ? collator : &earlier_nested_order;
    return ST_OK;
}

/* An earlier program with fewer steps has merged expressions of different collations. */
STATUS index_load_earlier_keys(Ctx *cx, CatView *v, Arena *a, const CatRelation *rel, const StorageRow *storage,
                               bool is_ordered, CatIndex *x)
{
    for (CatKeyColumn *k = x->columns; k < x->columns + x->n_keys; k++) {
        TRY(type_nests_texts(k->type.oid) ? load_nested_collator(cx, v, storage->results, is_ordered, &k->type) : ST_OK);
    }
    if (x->computed == NULL || storage->results == RESULTS_CURRENT) {
        return ST_OK;
    }
    CatComputed earlier = *x->computed;
    TRY(bind_texts(cx, v, a, rel, x, RESULTS_BEFORE_8, &earlier));
    TRY(compile(cx, a, rel, x->n_keys, storage->results, &earlier));
    Corrections c = {cx, v, storage->results, ST_OK, count_steps(&earlier) != count_steps(x->computed)};
    for (unsigned k = 0; k <= x->n_keys && c.status == ST_OK; k++) {
        const Expr *e = k < x->n_keys ? earlier.keys[k] : earlier.predicate;
        if (e != NULL) {
            TRY(expr_walk(e, find_correction, &c, cx->err));
        }
    }
    if (c.may_apply) {
        *x->computed = earlier;
    }
    return c.status;
}

void catalog_index_reads(const CatRelation *rel, const CatIndex *index, bool *io_physical)
{
    for (unsigned k = 0; k < index->n_keys; k++) {
        if (index->columns[k].attnum > 0) {
            io_physical[index->columns[k].physical] = true;
        }
    }
    for (unsigned i = 0; index->computed != NULL && i < index->computed->n_inputs; i++) {
        io_physical[rel->columns[index->computed->inputs[i]].physical] = true;
    }
}

bool index_computes_with(const CatIndex *x, int16_t attnum)
{
    for (unsigned i = 0; x->computed != NULL && i < x->computed->n_inputs; i++) {
        if (x->computed->inputs[i] == attnum - 1) {
            return true;
        }
    }
    return false;
}

/* ---- making keys ---- */

static STATUS open_maker(Ctx *cx, CatKeys *k, const CatIndex *x, struct CatKeyMaker *m)
{
    const CatComputed *c = x->computed;
    ValueType *types = ARENA_ARRAY(&k->arena, ValueType, c->n_inputs + 1u);
    m->values = ARENA_ARRAY(&k->arena, const Vector *, x->n_keys);
    if (types == NULL || m->values == NULL) {
        return ctx_nomem(cx, c->n_inputs * sizeof *types);
    }
    for (unsigned i = 0; i < c->n_inputs; i++) {
        types[i] = k->rel->columns[c->inputs[i]].value_type;
    }
    if (!chunk_init(&m->row, types, c->n_inputs, 1, &k->arena)) {
        return ctx_nomem(cx, c->n_inputs * sizeof(Vector));
    }
    m->row.count = 1;
    m->facts = *k->env.facts;
    m->facts.search = c->search;
    m->facts.database_encoding = c->encoding;
    m->env = (ExprEnv){.facts = &m->facts};
    Status st =
        c->key_program != NULL ? expr_state_new(&k->cx, c->key_program, &m->env, 1, &k->arena, &m->keys) : ST_OK;
    return st == ST_OK && c->predicate_program != NULL
               ? expr_state_new(&k->cx, c->predicate_program, &m->env, 1, &k->arena, &m->predicate)
               : st;
}

STATUS catalog_keys_open(Ctx *cx, const CatRelation *rel, CatKeys *k)
{
    Status st = ST_OK;
    bool any = false;
    *k = (CatKeys){.rel = rel, .cx = *cx};
    for (unsigned i = 0; i < rel->n_indexes; i++) {
        any |= rel->indexes[i].computed != NULL;
    }
    if (!any) {
        return ST_OK;
    }
    k->env = (ExprEnv){.facts = rel->entry->catalog->index_facts};
    arena_init(&k->arena, cx->budget, 4096);
    k->makers = ARENA_ARRAY(&k->arena, struct CatKeyMaker, rel->n_indexes);
    if (k->makers == NULL) {
        arena_done(&k->arena);
        return ctx_nomem(cx, rel->n_indexes * sizeof *k->makers);
    }
    for (unsigned i = 0; st == ST_OK && i < rel->n_indexes; i++) {
        if (rel->indexes[i].computed != NULL) {
            st = open_maker(cx, k, &rel->indexes[i], &k->makers[i]);
        }
    }
    if (st != ST_OK) {
        catalog_keys_close(k);
    }
    return st;
}

void catalog_keys_close(CatKeys *k)
{
    if (k->makers == NULL) {
        return;
    }
    for (unsigned i = 0; i < k->rel->n_indexes; i++) {
        expr_state_free(k->makers[i].keys);
        expr_state_free(k->makers[i].predicate);
        if (k->makers[i].row.columns != NULL) {
            chunk_done(&k->makers[i].row);
        }
    }
    arena_done(&k->arena);
    k->makers = NULL;
}

/* NULL is not true: such a row is not in a partial index. */
static STATUS compute(CatKeys *k, const CatIndex *x, struct CatKeyMaker *m, const HeapValue *row, bool *out_in)
{
    const CatComputed *c = x->computed;
    const Vector *in = NULL;
    for (unsigned i = 0; i < c->n_inputs; i++) {
        heap_value_show(&m->row.columns[i], 0, &row[k->rel->columns[c->inputs[i]].physical]);
    }
    Status st = m->predicate != NULL ? expr_eval(m->predicate, &m->row, NULL, 1, &in) : ST_OK;
    if (st != ST_OK) {
        return st;
    }
    *out_in = in == NULL || (!vec_is_null(in, 0) && *(const uint8_t *)vec_at(in, 0) != 0);
    return *out_in && m->keys != NULL ? expr_project(m->keys, &m->row, NULL, 1, m->values) : ST_OK;
}

STATUS catalog_index_values(Ctx *cx, CatKeys *k, unsigned index, const HeapValue *row, HeapValue *out_values,
                            CatKeyKind *out_kind)
{
    const CatIndex *x = &k->rel->indexes[index];
    struct CatKeyMaker *m = x->computed != NULL ? &k->makers[index] : NULL;
    bool in = true;
    bool has_null = false;
    unsigned n = 0;
    if (UNLIKELY(x->stale_icu != 0)) {
        *out_kind = CAT_KEY_ABSENT;
        return catalog_check_index_version(cx, x);
    }
    if (m != NULL) {
        k->cx = *cx;
        Status st = compute(k, x, m, row, &in);
        if (st != ST_OK || !in) {
            *out_kind = CAT_KEY_ABSENT;
            return st;
        }
    }
    for (unsigned i = 0; i < x->n_keys; i++) {
        out_values[i] = x->columns[i].attnum > 0 ? row[x->columns[i].physical]
                                                 : heap_value_of(m->values[n++], 0, &x->columns[i].type);
        has_null |= out_values[i].state == HEAP_NULL;
    }
    *out_kind = x->unique && (x->nulls_not_distinct || !has_null) ? CAT_KEY_ALONE : CAT_KEY_SHARED;
    return ST_OK;
}

STATUS catalog_index_key(Ctx *cx, CatKeys *k, unsigned index, const HeapValue *row, StrBuf *out_key,
                         CatKeyKind *out_kind)
{
    const CatIndex *x = &k->rel->indexes[index];
    HeapValue values[CAT_INDEX_COLUMNS_MAX];
    ASSERT(x->sections == NULL);
    strbuf_reset(out_key);
    Status st = catalog_index_values(cx, k, index, row, values, out_kind);
    for (unsigned i = 0; st == ST_OK && *out_kind != CAT_KEY_ABSENT && i < x->n_keys; i++) {
        cat_key_append(&x->columns[i], &values[i], out_key);
    }
    if (UNLIKELY(out_key->len > BTREE_ENTRY_MAX)) {
        long_key_cut(out_key, 0);
    }
    return st == ST_OK && out_key->failed ? ctx_nomem(cx, out_key->len) : st;
}
