/*
 * contrib/pgvector/method.c: the IndexOps of hnsw and ivfflat, which join the lists of index/ to the rows of a table.
 *
 * A row has no keys in such an index, so rollback and purge pass it by. A writer computes the index's expression and
 * predicate for other rows than its own, which it may have no right to see. So these may call no routine.
 */
#include <math.h>

#include "base/minmax.h"
#include "base/testing/code_paths.h"
#include "base/guard.h"
#include "base/try.h"
#include "catalog/upgrade/features.h"
#include "contrib/contrib.h"
#include "contrib/pgvector/index/ivf.h"
#include "plan/cost/cost_model.h"
#include "exec/nearest/nearest.h"
#include "exec/parallel/team.h"
#include "exec/write/build.h"
#include "settings/settings.h"
#include "txn/rival.h"
#include "types/extensions/pgvector/embedding.h"

enum { BIT_DIMENSIONS_MAX = 64000, ARENA_BYTES = 4 * PAGE_BYTES };
enum { M_DEFAULT = 16, EF_CONSTRUCTION_DEFAULT = 64, LISTS_DEFAULT = 100 };

/* ---- definitions ---- */

static const char *method_name(const CatIndex *x)
{
    return x->method == OID_HNSW_METHOD ? "hnsw" : "ivfflat";
}

static Status check_type(Ctx *cx, const CatIndex *x)
{
    const ValueType *type = &x->columns[0].type;
    const int32_t most = type->oid == OID_SPARSEVEC ? INT32_MAX
                         : type->oid == OID_BIT     ? BIT_DIMENSIONS_MAX
                                                    : IVF_WIDTH_MAX;
    if (type->oid == OID_VARBIT) {
        return err_set(cx->err, ST_FEATURE_NOT_SUPPORTED, "type not supported for %s index", method_name(x));
    }
    if (type->typmod < 1) {
        return err_set(cx->err, ST_INVALID_PARAMETER_VALUE, "column does not have dimensions");
    }
    return type->typmod <= most
               ? ST_OK
               : err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "column cannot have more than %d dimensions for %s index",
                         most, method_name(x));
}

static ExprVisit find_routine(void *arg, const Expr *e)
{
    const bool has_call =
        e->kind == EXPR_CALL || e->kind == EXPR_ANY_ALL || e->kind == EXPR_DISTINCT || e->kind == EXPR_NULLIF;
    const FnRow *fn = has_call && e->u.call != NULL ? e->u.call->call.fn : NULL;
    *(bool *)arg |= fn != NULL && fn_by_oid(fn->oid) == NULL;
    return EXPR_DESCEND;
}

static Status check(Ctx *cx, const CatIndex *x)
{
    const Expr *key = x->columns[0].attnum == 0 ? x->computed->keys[0] : NULL;
    const Expr *predicate = x->computed != NULL ? x->computed->predicate : NULL;
    bool calls = false;
    TRY(key != NULL ? expr_walk(key, find_routine, &calls, cx->err) : ST_OK);
    TRY(predicate != NULL ? expr_walk(predicate, find_routine, &calls, cx->err) : ST_OK);
    if (!calls) {
        TRY(check_type(cx, x));
        return index_option(x, "ef_construction", EF_CONSTRUCTION_DEFAULT) >= 2 * index_option(x, "m", M_DEFAULT)
                   ? ST_OK
                   : err_set(cx->err, ST_INVALID_PARAMETER_VALUE,
                             "ef_construction must be greater than or equal to 2 * m");
    }
    const Status st = err_set(
        cx->err, ST_FEATURE_NOT_SUPPORTED,
        "access method \"%s\" does not support user-defined functions in expressions and predicates", method_name(x));
    err_hint(cx->err, "Store the function's result in a generated column.");
    return st;
}

/* An index that `has_payloads` lists its irregular rows (V5). */
static bool gets_payloads(const Catalog *c, unsigned n_included)
{
    ASSERT(n_included == 0);
    return feature_is_active(c, FEATURE_IRREGULAR_VECTORS);
}

static IvfSpace space_of(const CatIndex *x)
{
    const ValueType *type = &x->columns[0].type;
    return ivf_space(type->oid, (IvfMetric)x->sections->classes[0]->distances->strategy, (uint32_t)type->typmod);
}

static Status open_index(Ctx *cx, const CatIndex *x, BTree *tree, Ivf *out)
{
    TRY(check_type(cx, x));
    return ivf_open(cx, tree, space_of(x), out);
}

/* ---- rows ---- */

/* An index with its table. The caller sets the fields before `ivf`. It must not move once it is open. */
typedef struct VectorTable {
    IndexUse use;
    bool is_new; /* the index is being built, so its expression may fail for any row */
    Ivf ivf;
    IvfRows rows;
    Arena arena;
    uint16_t *columns; /* that the index reads; NULL until a row is read */
    unsigned n_columns;
    HeapValue *fetched, *row;
    IvfKind kind; /* the set that the row which was read last belongs in; IVF_REGULAR: none */
} VectorTable;

typedef VEC(Tid) VectorTids;

static Status point_of_row(Ctx *cx, VectorTable *t, const HeapValue *row, float *out_point, bool *out_found)
{
    HeapValue value;
    CatKeyKind kind = CAT_KEY_ABSENT;
    Ctx without_routines = *cx;
    without_routines.session = NULL;
    TRY(catalog_index_values(&without_routines, t->use.keys, t->use.index, row, &value, &kind));
    t->kind = kind != CAT_KEY_ABSENT ? IVF_NULL : IVF_REGULAR;
    *out_found = kind != CAT_KEY_ABSENT && value.state == HEAP_PRESENT &&
                 ivf_point(&t->ivf.space, cat_get_str(&value), out_point, &t->kind);
    t->kind = t->use.keys->rel->indexes[t->use.index].has_payloads ? t->kind : IVF_REGULAR;
    return ST_OK;
}

static Status add_if_irregular(Ctx *cx, const VectorTable *t, Tid tid)
{
    return t->kind != IVF_REGULAR ? ivf_add_irregular(cx, &t->ivf, t->kind, tid) : ST_OK;
}

static Status find_columns(Ctx *cx, VectorTable *t)
{
    const CatRelation *rel = t->use.keys->rel;
    const uint16_t n = heap_newest(&rel->shape)->n_columns;
    bool *reads = ARENA_ARRAY(&t->arena, bool, n);
    uint16_t *columns = ARENA_ARRAY(&t->arena, uint16_t, n);
    t->fetched = ARENA_ARRAY(&t->arena, HeapValue, n);
    t->row = ARENA_ARRAY(&t->arena, HeapValue, n);
    if (reads == NULL || columns == NULL || t->fetched == NULL || t->row == NULL) {
        return ctx_nomem(cx, n * sizeof *t->row);
    }
    catalog_index_reads(rel, &rel->indexes[t->use.index], reads);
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
    TRY(txn_fetch_rival_whole(cx, t->use.txn, t->use.table, &t->use.keys->rel->shape, tid, t->columns, n, t->fetched,
                              out_found));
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

static Status table_open(Ctx *cx, VectorTable *t)
{
    const CatIndex *x = &t->use.keys->rel->indexes[t->use.index];
    arena_init(&t->arena, cx->budget, ARENA_BYTES);
    t->use.table = t->use.table != NULL ? t->use.table : t->use.keys->rel->table;
    t->rows = (IvfRows){read_point, t};
    return open_index(cx, x, t->use.tree != NULL ? t->use.tree : x->tree, &t->ivf);
}

/* Also after a failed open. */
static void table_close(VectorTable *t)
{
    arena_done(&t->arena);
}

/* Appends the rows that the transaction's snapshot sees. */
static Status table_tids(Ctx *cx, const VectorTable *t, VectorTids *io_tids)
{
    ReadAhead ahead = {0};
    bool more = true;
    for (uint32_t ordinal = 0; more; ordinal++) {
        HeapBatch batch = {.strings = NULL};
        uint64_t recheck[HEAP_WORDS_MAX] = {0};
        TRY(VEC_RESERVE(io_tids, HEAP_SLOTS_MAX) ? ctx_poll(cx) : ctx_nomem(cx, io_tids->n * sizeof(Tid)));
        object_read_ahead(cx, txn_table_object(t->use.table), &ahead, ordinal);
        TRY(txn_scan_page(cx, t->use.txn, t->use.table, &t->use.keys->rel->shape, ordinal, NULL, 0, NULL, 0, &batch,
                          io_tids->v + io_tids->n, recheck, &more));
        io_tids->n += batch.n_rows;
    }
    return ST_OK;
}

/* ---- inserts and upkeep ---- */

static Status insert_row(Ctx *cx, VectorTable *t, const HeapValue *row, Tid tid)
{
    float point[IVF_WIDTH_MAX];
    bool found = false;
    TRY(point_of_row(cx, t, row, point, &found));
    TRY(add_if_irregular(cx, t, tid));
    return found ? ivf_insert(cx, &t->ivf, &t->rows, point, tid) : ST_OK;
}

static Status refill(Ctx *cx, IndexUse use, const HeapValue *const *rows, const Tid *tids, uint32_t n)
{
    VectorTable t = {.use = use};
    Status st = table_open(cx, &t);
    for (uint32_t i = 0; st == ST_OK && i < n; i++) {
        st = insert_row(cx, &t, rows[i], tids[i]);
    }
    table_close(&t);
    return st;
}

static Status insert(Writer *w, unsigned index, const HeapValue *const *rows, const Tid *tids, uint32_t n)
{
    return refill(&w->cx, (IndexUse){.txn = w->env->txn, .keys = &w->keys, .index = index}, rows, tids, n);
}

static Status count_lacking(Ctx *cx, VectorTable *t, U64Map *coded, VectorTids *tids, uint64_t *out_rows,
                            uint64_t *out_lacking)
{
    float point[IVF_WIDTH_MAX];
    TRY(table_open(cx, t));
    TRY(ivf_verify(cx, &t->ivf, &t->rows, coded));
    TRY(table_tids(cx, t, tids));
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

static Status verify(Ctx *cx, IndexUse use, uint64_t *out_rows, uint64_t *out_lacking)
{
    VectorTable t = {.use = use};
    VectorTids tids = {.budget = cx->budget};
    U64Map coded;
    u64map_init(&coded, cx->budget);
    const Status st = count_lacking(cx, &t, &coded, &tids, out_rows, out_lacking);
    table_close(&t);
    u64map_done(&coded);
    VEC_DONE(&tids);
    return st;
}

static Status vacuum(Ctx *cx, Txn *txn, const CatRelation *rel, unsigned index, const IndexVacuum *how)
{
    CatKeys keys;
    VectorTable t = {.use = {.txn = txn, .keys = &keys, .index = index}};
    TRY(catalog_keys_open(cx, rel, &keys));
    Status st = table_open(cx, &t);
    if (st == ST_OK) {
        st = ivf_vacuum(cx, &t.ivf, &t.rows, how);
    }
    table_close(&t);
    catalog_keys_close(&keys);
    return st;
}

static Status copy(Ctx *cx, const CatIndex *source, BTree *tree, TidMap *moved, BTree *target)
{
    Ivf from, to;
    TRY(open_index(cx, source, tree, &from));
    TRY(open_index(cx, source, target, &to));
    return ivf_copy(cx, &from, moved, &to);
}

/* ---- builds ---- */

enum { SAMPLE_BYTES_MAX = 512 << 20, SAMPLE_BYTES_MIN = 4 << 20 };

/*
 * The workers of a team take tasks of ivf_build in the place of morsels. Unlike other workers they write, but only
 * codes, of which a row may have several. So the leader can repeat the task of one that has failed (T2 of team.h).
 */
typedef struct VectorBuild {
    Build *build;
    VectorTable table;
    VectorTids tids;
    Team *team; /* NULL: the leader works alone */
    /* Of the run underway: */
    IvfPhase phase;
    IvfTask *task;
    void *task_arg;
    size_t n;
    _Atomic size_t next;
    bool *is_done; /* [n] */
} VectorBuild;

static void report(const VectorBuild *v, size_t number)
{
    BuildProgress *progress = &v->build->progress;
    progress->entries_total = v->tids.n;
    progress->entries_done = v->phase == IVF_WRITING ? v->tids.n * number / v->n : 0;
    progress->pages_done = v->phase == IVF_ASSIGNING ? progress->pages_total * number / v->n : 0;
    build_report(v->build, v->phase == IVF_WRITING ? BUILD_LOADING : BUILD_SCANNING);
}

static Status take_tasks(VectorBuild *v, Ctx *cx, const IvfRows *rows, bool reports)
{
    for (size_t number = v->next++; number < v->n; number = v->next++) {
        if (v->is_done[number]) {
            continue;
        }
        if (reports) {
            report(v, number);
        }
        TRY(v->task(v->task_arg, cx, rows, number));
        v->is_done[number] = true;
    }
    return ST_OK;
}

/* Worker 0 is on the leader's thread. */
static Status work(void *arg, Worker *w)
{
    VectorBuild *v = arg;
    const ExecEnv *env = w->exec->env;
    CatKeys keys;
    VectorTable table = {.use = {.txn = env->txn, .keys = &keys, .index = v->build->number}, .is_new = true};
    TRY(catalog_keys_open(env->cx, v->build->rel, &keys));
    Status st = table_open(env->cx, &table);
    if (st == ST_OK) {
        st = take_tasks(v, env->cx, &table.rows, w->number == 0);
    }
    table_close(&table);
    catalog_keys_close(&keys);
    return st;
}

static Status run(void *arg, IvfPhase phase, IvfTask *task, void *task_arg, size_t n)
{
    VectorBuild *v = arg;
    Ctx *cx = v->build->env->cx;
    bool is_complete = false;
    v->phase = phase;
    v->task = task;
    v->task_arg = task_arg;
    v->n = n;
    v->next = 0;
    v->is_done = ARENA_ARRAY(&v->build->keys, bool, n);
    if (v->is_done == NULL) {
        return ctx_nomem(cx, n);
    }
    TRY(v->team != NULL ? team_run(v->team, work, v, &is_complete) : ST_OK);
    if (is_complete) {
        return ST_OK;
    }
    team_free(v->team, false);
    v->team = NULL;
    v->next = 0;
    return take_tasks(v, cx, &v->table.rows, true);
}

static Status fill(VectorBuild *v)
{
    Build *b = v->build;
    Ctx *cx = b->env->cx;
    TRY(table_open(cx, &v->table));
    TRY(table_tids(cx, &v->table, &v->tids));
    b->scan.cost.total = (double)v->tids.n * COST_ENCODE_ROW;
    TRY(b->env->parallel.helpers > 0 && !b->env->records_reads ? team_new(b->exec->root, b->exec->root, NULL, &v->team)
                                                               : ST_OK);
    const size_t room = budget_surplus(cx->budget) / 2 + SAMPLE_BYTES_MIN;
    const IvfBuild how = {.tids = v->tids.v,
                          .n_tids = v->tids.n,
                          .rows = v->table.rows,
                          .sample_bytes = MIN(room, SAMPLE_BYTES_MAX),
                          .run = run,
                          .arg = v};
    return ivf_build(cx, &v->table.ivf, &how);
}

static Status build(Build *b)
{
    VectorBuild v = {
        .build = b,
        .table = {.use = {.txn = b->env->txn, .keys = &b->writer.keys, .index = b->number}, .is_new = true},
        .tids = {.budget = b->env->cx->budget}};
    const Status st = fill(&v);
    team_free(v.team, true);
    VEC_DONE(&v.tids);
    table_close(&v.table);
    return st;
}

/* ---- searches ---- */

static Status measure_vectors(void *arg, const Tid *tids, uint32_t n, double *out_distances)
{
    return measured_add(arg, tids, n, out_distances);
}

/* Each setting's default is the effort 1. As in pgvector, probing all `lists` is an exact search. */
static Status search_vectors(Measured *m)
{
    COUNT_PATH(nearest_vectors);
    const double ef_search_default = 40;
    const ExecEnv *env = m->op->exec->env;
    const uint16_t setting = env->efforts.by_method[m->index->sections->method_number];
    const bool probes = m->index->method == OID_IVFFLAT_METHOD;
    const IvfSearch search = {.query = strview_str(m->query),
                              .k = m->k,
                              .effort = probes ? sqrt(setting) : setting / ef_search_default,
                              .is_exact = m->is_exact,
                              .ceiling = m->ceiling,
                              .measure = measure_vectors,
                              .arg = m,
                              .bound = &m->bound};
    Ivf index;
    if ((probes && setting >= index_option(m->index, "lists", LISTS_DEFAULT)) ||
        (m->is_exact && !m->index->has_payloads)) {
        return ST_END;
    }
    TRY(open_index(env->cx, m->index, m->index->tree, &index));
    /* NaN is greater than any number, so it comes first among similarities, and passes their thresholds. */
    if (m->searcher == NULL && (m->is_exact || m->plan->descends || m->ceiling < INFINITY)) {
        TRY(ivf_each_irregular(env->cx, &index, IVF_EXTREME, measured_sink, m));
    }
    if (m->searcher == NULL && m->plan->nulls_first && m->ceiling == INFINITY) {
        TRY(ivf_each_irregular(env->cx, &index, IVF_NULL, measured_sink, m));
    }
    return ivf_search(env->cx, &index, &search, &m->op->exec->budget, &m->searcher);
}

static IndexSearches searches(const CatIndex *x)
{
    const IvfSpace space = space_of(x);
    return !x->has_payloads ? SEARCHES_NEAREST : ivf_space_is_exact(&space) ? SEARCHES_RADIUS : SEARCHES_SIMILARITY;
}

static Status estimate(Ctx *cx, const CatIndex *x, const void *query, double radius, double *out_share)
{
    Ivf index;
    TRY(open_index(cx, x, x->tree, &index));
    return ivf_share_within(cx, &index, strview_str(query), radius, out_share);
}

/* ---- the methods ---- */

static const IndexOps ops = {.check = check,
                             .gets_payloads = gets_payloads,
                             .build = build,
                             .insert = insert,
                             .copy = copy,
                             .vacuum = vacuum,
                             .verify = verify,
                             .refill = refill,
                             .search_ordered = search_vectors,
                             .search_free = ivf_searcher_free,
                             .is_approximate = true,
                             .searches = searches,
                             .estimate = estimate};

static const IndexMethod methods[] = {
    {"hnsw", OID_HNSW_METHOD, &ops, INDEX_OPTIONS({"m", OPTION_INT, 2, 100}, {"ef_construction", OPTION_INT, 4, 1000}),
     .index_scan = true, .effort_setting = SETTING_hnsw_ef_search},
    {"ivfflat", OID_IVFFLAT_METHOD, &ops, INDEX_OPTIONS({"lists", OPTION_INT, 1, 32768}), .index_scan = true,
     .effort_setting = SETTING_ivfflat_probes},
    {0}};

const Contrib pgvector_contrib = {.part.index_methods = methods};
