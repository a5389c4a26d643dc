/*
 * exec/write/exclusion.c: exclusion constraints.
 *
 * Key idea: a writer first inserts the entries of its row, and then searches the index for rows that conflict with it. Of
 * two writers whose rows conflict, at least the later one therefore finds the other's row. It waits for that
 * transaction and searches again. If each finds the other, the deadlock detector ends one of them, as in PostgreSQL.
 */
#include "base/try.h"
#include "exec/method/key_search.h"
#include "exec/write/writer.h"
#include "txn/rival.h"
#include "txn/wait_context.h"

typedef struct Check {
    Writer *w;
    const CatIndex *index;
    unsigned number;
    Tid own;
    ExprValue values[CAT_INDEX_COLUMNS_MAX]; /* of the row's keys; none is NULL */
    BTreeBytes key;                          /* under btree */
    VEC(Tid) candidates;
    uint16_t *columns; /* that the index reads, ascending */
    unsigned n_columns;
    HeapValue *fetched, *other; /* those columns of another row, and the same as a physical row */
} Check;

static Status call_operator(Writer *w, const OperRow *oper, const ValueType *t, ExprValue *a, ExprValue *b, bool *out);

/* ---- the row ---- */

/* An empty period overlaps nothing, not even itself, so any number of rows could have the same key. */
static Status refuse_empty_period(Check *c, const HeapValue *period)
{
    Writer *w = c->w;
    const unsigned last = c->index->n_keys - 1U;
    const CatKeyColumn *column = &c->index->columns[last];
    bool overlaps_itself = true;
    ExprValue value;
    memcpy(&value, period->bytes, sizeof value);
    if (period->state != HEAP_NULL) {
        TRY(call_operator(w, c->index->exclusion[last], &column->type, &value, &value, &overlaps_itself));
    }
    return overlaps_itself ? ST_OK
                           : err_set(w->cx.err, ST_CHECK_VIOLATION,
                                     "empty WITHOUT OVERLAPS value found in column \"%s\" in relation \"%s\"",
                                     w->rel->columns[column->attnum - 1].name, w->rel->name);
}

/*
 * Computes the row's values of the constraint's columns. *out_applies is false if the row is not in the index or has a
 * NULL, which satisfies no operator.
 */
static Status read_values(Check *c, const HeapValue *row, bool *out_applies)
{
    Writer *w = c->w;
    HeapValue values[CAT_INDEX_COLUMNS_MAX];
    CatKeyKind kind = CAT_KEY_ABSENT;
    TRY(c->index->sections == NULL ? write_key(w, c->number, row, &c->key, &kind) : ST_OK);
    TRY(catalog_index_values(&w->cx, &w->keys, c->number, row, values, &kind));
    if (c->index->is_temporal) {
        TRY(refuse_empty_period(c, &values[c->index->n_keys - 1]));
    }
    *out_applies = kind != CAT_KEY_ABSENT;
    for (unsigned k = 0; *out_applies && k < c->index->n_keys; k++) {
        *out_applies = values[k].state != HEAP_NULL;
        memcpy(&c->values[k], values[k].bytes, sizeof c->values[k]);
        if (*out_applies && c->index->columns[k].attnum == 0 && c->index->columns[k].type.phys == P_STR) {
            const Str computed = cat_get_str(&values[k]); /* the next row's takes its place */
            TRY(heap_str(&w->scratch, computed.p, computed.len, &c->values[k].str) ? ST_OK
                                                                                   : ctx_nomem(&w->cx, computed.len));
        }
    }
    return ST_OK;
}

static Status prepare_fetches(Check *c)
{
    Writer *w = c->w;
    bool *reads = ARENA_ARRAY(&w->scratch, bool, w->n_physical);
    c->columns = ARENA_ARRAY(&w->scratch, uint16_t, w->n_physical);
    if (reads == NULL || c->columns == NULL) {
        return ctx_nomem(&w->cx, w->n_physical);
    }
    catalog_index_reads(w->rel, c->index, reads);
    for (uint16_t i = 0; i < w->n_physical; i++) {
        c->columns[c->n_columns] = i;
        c->n_columns += reads[i];
    }
    TRY(write_rows(w, &w->scratch, 1, &c->fetched));
    return write_rows(w, &w->scratch, 1, &c->other);
}

/* ---- candidates ---- */

static Status add_candidates(void *arg, const Tid *tids, size_t n)
{
    Check *c = arg;
    for (size_t i = 0; i < n; i++) {
        if (!tid_eq(tids[i], c->own) && !VEC_PUSH(&c->candidates, tids[i])) {
            return ctx_nomem(&c->w->cx, c->candidates.n * sizeof *tids);
        }
    }
    return ST_OK;
}

static bool is_named(const OperRow *oper, const char *name)
{
    return strcmp(oper->name, name) == 0;
}

/* `<>` does not narrow the search. */
static Status search_classes(Check *c, KeySearch *search, const TidSink *sink)
{
    for (unsigned k = 0; k < c->index->n_keys; k++) {
        const IndexClass *class = c->index->sections->classes[k];
        const OperRow *oper = c->index->exclusion[k];
        const IndexOperator *known = index_class_operator(class, fn_by_oid(oper->fn), 0);
        if (known != NULL || (class->compares && is_named(oper, "="))) {
            TRY(key_search_add(search, k, known != NULL ? known->strategy : INDEX_EQ, false, &c->index->columns[k].type,
                               &c->values[k]));
        }
    }
    return key_search_run(search, NULL, sink);
}

static Status search_key(Check *c, KeySearch *search, const TidSink *sink)
{
    KeyCursor *cursor = NULL;
    TRY(key_cursor_of_key(&search->reader, (Str){(const char *)c->key.p, c->key.len}, &cursor));
    return key_cursor_read(&search->reader, cursor, sink);
}

static Status find_candidates(Check *c)
{
    Writer *w = c->w;
    const TidSink sink = {add_candidates, c};
    const PageMark pages = page_mark(&w->cx);
    KeySearch search;
    c->candidates.n = 0;
    arena_reset(&w->search);
    key_search_begin(&search, &w->cx, &w->search, w->env->facts, c->index);
    const Status st = c->index->sections != NULL ? search_classes(c, &search, &sink) : search_key(c, &search, &sink);
    key_search_end(&search);
    relation_count_lookup(w->index_counts[c->number], &w->cx, pages, c->candidates.n, 0);
    return st;
}

/* ---- does one conflict? ---- */

static Status call_operator(Writer *w, const OperRow *oper, const ValueType *t, ExprValue *a, ExprValue *b, bool *out)
{
    const ValueType types[] = {*t, *t};
    FnCall call;
    FnCtx fx = {.cx = &w->cx, .arena = &w->scratch, .facts = w->env->facts};
    Vector left, right, result;
    TRY(fn_resolve(w->env->registry, fn_by_oid(oper->fn), types, ARRAY_LEN(types), OID_BOOL, w->cx.err, &call));
    if (!vec_init(&left, (PhysType)t->phys, 1, &w->scratch) || !vec_init(&right, (PhysType)t->phys, 1, &w->scratch) ||
        !vec_init(&result, P_BOOL, 1, &w->scratch)) {
        return ctx_nomem(&w->cx, sizeof left);
    }
    memcpy(left.data, a, phys_bytes((PhysType)t->phys));
    memcpy(right.data, b, phys_bytes((PhysType)t->phys));
    const Status st = fn_invoke(&fx, &call, (const Vector *const[]){&left, &right}, NULL, 1, &result);
    *out = st == ST_OK && !vec_is_null(&result, 0) && *(const uint8_t *)vec_at(&result, 0) != 0;
    vec_done(&left);
    vec_done(&right);
    vec_done(&result);
    return st;
}

static Status conflicts_with_other(Check *c, bool *out_conflicts)
{
    Writer *w = c->w;
    HeapValue values[CAT_INDEX_COLUMNS_MAX];
    CatKeyKind kind = CAT_KEY_ABSENT;
    TRY(write_fill(w, true, &w->scratch, c->other));
    TRY(catalog_index_values(&w->cx, &w->keys, c->number, c->other, values, &kind));
    *out_conflicts = kind != CAT_KEY_ABSENT;
    for (unsigned k = 0; *out_conflicts && k < c->index->n_keys; k++) {
        const OperRow *oper = c->index->exclusion[k];
        const ValueType *t = &c->index->columns[k].type;
        ExprValue value;
        memcpy(&value, values[k].bytes, sizeof value);
        if (values[k].state == HEAP_NULL) {
            *out_conflicts = false;
        } else if ((is_named(oper, "=") || is_named(oper, "<>")) && type_compare(t) != NULL) {
            *out_conflicts = (type_cmp(t, &value, &c->values[k]) == 0) == is_named(oper, "=");
        } else {
            TRY(call_operator(w, oper, t, &value, &c->values[k], out_conflicts));
        }
    }
    return ST_OK;
}

/* Leaves out_rival->verdict BTREE_IGNORE unless the row conflicts, or may. c->other then has its values. */
static Status examine(Check *c, Tid tid, TxnRival *out_rival)
{
    Writer *w = c->w;
    const CatRelation *rel = w->rel;
    bool conflicts = false;
    TRY(txn_judge_rival(&w->cx, w->env->txn, rel->table, tid, out_rival));
    if (out_rival->verdict != BTREE_IGNORE) {
        TRY(txn_fetch_rival(&w->cx, w->env->txn, rel->table, &rel->shape, tid, c->columns, c->n_columns, c->fetched,
                            &conflicts));
    }
    for (unsigned i = 0; conflicts && i < c->n_columns; i++) {
        if (c->fetched[i].state == HEAP_OVERFLOW && out_rival->verdict == BTREE_WAIT) {
            return ST_OK; /* a rollback may free the value at any moment */
        }
        c->other[c->columns[i]] = c->fetched[i];
    }
    TRY(conflicts ? conflicts_with_other(c, &conflicts) : ST_OK);
    if (!conflicts) {
        out_rival->verdict = BTREE_IGNORE;
    }
    return ST_OK;
}

static Status find_rival(Check *c, TxnRival *out_rival)
{
    Writer *w = c->w;
    *out_rival = (TxnRival){.verdict = BTREE_IGNORE};
    TRY(find_candidates(c));
    TRY(c->candidates.n > 0 && c->other == NULL ? prepare_fetches(c) : ST_OK);
    for (size_t i = 0; i < c->candidates.n && out_rival->verdict == BTREE_IGNORE; i++) {
        const ArenaMark mark = arena_mark(&w->scratch);
        TRY(examine(c, c->candidates.v[i], out_rival));
        if (out_rival->verdict != BTREE_CONFLICT) {
            arena_rewind(&w->scratch, mark);
        }
        TRY(ctx_poll(&w->cx));
    }
    return ST_OK;
}

/*
 * Searches for a conflicting row. With `waits`, it waits for an undecided transaction and searches again. A fresh
 * snapshot keeps purge away from the long values of a row that is deleted meanwhile.
 */
static Status find_decided_rival(Check *c, bool waits, TxnRival *out_rival)
{
    Writer *w = c->w;
    for (;;) {
        const TxnFresh fresh = txn_fresh_begin(w->env->txn);
        Status st = find_rival(c, out_rival);
        txn_fresh_end(w->env->txn, fresh);
        if (st != ST_OK || out_rival->verdict != BTREE_WAIT || !waits) {
            return st;
        }
        st = txn_await_rival(&w->cx, w->env->txn, out_rival);
        if (st == ST_DEADLOCK_DETECTED || st == ST_LOCK_NOT_AVAILABLE) {
            txn_set_wait_context(&w->cx, "checking exclusion constraint on", w->rel->table, out_rival->tid,
                                 w->rel->name);
        }
        TRY(st);
    }
}

static Status check(Check *c, const HeapValue *row, ExclusionMode mode, TxnRival *out_rival)
{
    Writer *w = c->w;
    bool applies = false;
    *out_rival = (TxnRival){.verdict = BTREE_IGNORE};
    TRY(read_values(c, row, &applies));
    TRY(applies ? find_decided_rival(c, mode != EXCLUSION_GLANCE, out_rival) : ST_OK);
    if (out_rival->verdict != BTREE_CONFLICT || mode == EXCLUSION_GLANCE) {
        return ST_OK;
    }
    TRY(mode != EXCLUSION_BUILD ? txn_met_rival(&w->cx, w->env->txn, w->rel->table, out_rival, mode != EXCLUSION_FIND)
                                : ST_OK);
    return mode == EXCLUSION_FIND ? ST_OK : write_exclusion_error(w, c->number, row, c->other, mode == EXCLUSION_BUILD);
}

Status write_exclusion(Writer *w, unsigned index, const HeapValue *row, Tid tid, ExclusionMode mode, Tid *out_other,
                       bool *out_own)
{
    Check c = {.w = w, .index = &w->rel->indexes[index], .number = index, .own = tid};
    const ArenaMark mark = arena_mark(&w->scratch);
    TxnRival rival;
    ASSERT(c.index->exclusion != NULL);
    c.candidates.budget = w->cx.budget;
    const Status st = check(&c, row, mode, &rival);
    VEC_DONE(&c.candidates);
    arena_rewind(&w->scratch, mark);
    if (st == ST_OK && out_other != NULL) {
        *out_other = rival.verdict != BTREE_IGNORE ? rival.tid : TID_NONE;
        *out_own = rival.own;
    }
    return st;
}
