/*
 * plan/estimate/indexed.c: finds the index that has an expression as a key, for the statistics that ANALYZE keeps of it.
 */
#include "plan/estimate/estimate.h"

#include "base/minmax.h"
#include "expr/fold.h"
#include "plan/scan/members.h"

/* The scan whose columns an expression reads. */
typedef struct Source {
    const Planner *p;
    const Logical *scan;
    const Member *member; /* the partition or child that stands for the scan's table; NULL = none */
    bool is_mixed;        /* They are not all ordinary columns of one scan. */
    bool is_hidden;
} Source;

static void note_column(void *arg, const Expr *column)
{
    Source *s = arg;
    int16_t attribute = 0;
    if (column->u.column >= s->p->n_columns || cost_table(s->p, column, &attribute) == NULL || attribute <= 0) {
        s->is_mixed = true;
        return;
    }
    const Logical *scan = plan_column(s->p, column->u.column)->producer;
    s->is_mixed |= s->scan != NULL && s->scan != scan;
    s->is_hidden |= cost_is_hidden(s->p, column->u.column);
    s->scan = scan;
}

/* Numbers a column as the expressions of an index do. */
static Status number_column(void *arg, const ExprBuilder *b, const Expr *e, const Expr **out)
{
    const Source *s = arg;
    int16_t attribute = 0;
    *out = e;
    if (cost_table(s->p, e, &attribute) == NULL) {
        return ST_OK;
    }
    const int16_t own = s->member != NULL ? s->member->attributes[attribute - 1] : attribute;
    return expr_column(b, (ColumnId)(own - 1), &e->type, -1, out);
}

static bool describes_all_rows(const CatIndex *x)
{
    return x->expressions != NULL && x->computed != NULL && x->predicate == NULL && x->valid;
}

static bool has_expressions(const CatRelation *table)
{
    for (uint32_t i = 0; i < table->n_indexes; i++) {
        if (describes_all_rows(&table->indexes[i])) {
            return true;
        }
    }
    return false;
}

static bool has_values_of(const StrView *array, Oid type)
{
    ArrayView view = {.elem = type};
    if (array->len > 0) {
        array_view(array, &view);
    }
    return view.elem == type;
}

/* Statistics of another type are those from before a change of the expression's columns. */
static void take_key(const Planner *p, const CatRelation *table, const CatIndex *x, unsigned key, IndexedFacts *io)
{
    const Oid type = x->columns[key].type.oid;
    io->is_unique |= x->unique && x->n_keys == 1;
    const CatStatistics *s = io->statistics == NULL ? p->statistics->key(p->statistics->arg, table, x, key) : NULL;
    if (s != NULL && has_values_of(&s->common, type) && has_values_of(&s->histogram, type)) {
        io->statistics = s;
    }
}

/* `numbered` is the expression over the attributes of the index's table. */
static Status search_index(const Planner *p, const CatRelation *table, const CatIndex *x, const Expr *numbered,
                           IndexedFacts *io)
{
    for (unsigned k = 0; k < x->n_keys; k++) {
        const Expr *key = x->computed->keys[k];
        bool is_same = false;
        if (key == NULL || key->type.oid != numbered->type.oid) {
            continue;
        }
        TRY(expr_fold(&p->b, NULL, key, &key));
        TRY(expr_equal(expr_without_collate(key), numbered, p->cx->err, &is_same));
        if (is_same) {
            take_key(p, table, x, k, io);
        }
    }
    return ST_OK;
}

static Status search_table(Source *s, const CatRelation *table, const Expr *e, IndexedFacts *io)
{
    TRY(expr_rewrite(&s->p->b, e, number_column, s, &e));
    for (const CatIndex *x = table->indexes; x < table->indexes + table->n_indexes; x++) {
        if (describes_all_rows(x)) {
            TRY(search_index(s->p, table, x, e, io));
        }
    }
    io->is_unique &= s->member == NULL; /* Other members may have the same values. */
    return ST_OK;
}

/* Returns the cached entry for the expression, or a new one. When the cache is full, entries are replaced in turn. */
static IndexedFacts *find_entry(Samples *all, uint32_t hash, Oid table, Oid type, bool *out_is_new)
{
    *out_is_new = false;
    for (IndexedFacts *f = all->indexed; f < all->indexed + MIN(all->n_indexed, SAMPLES_MAX); f++) {
        if (f->hash == hash && f->table == table && f->type == type) {
            return f;
        }
    }
    IndexedFacts *f = &all->indexed[all->n_indexed++ % SAMPLES_MAX];
    *f = (IndexedFacts){.hash = hash, .table = table, .type = type};
    *out_is_new = true;
    return f;
}

static Status find_facts(const Planner *p, const Expr *e, IndexedFacts *out)
{
    Source s = {.p = p};
    TRY(expr_columns(e, note_column, &s, p->cx->err));
    if (s.scan == NULL || s.is_mixed) {
        return ST_OK;
    }
    const CatRelation *scanned = s.scan->u.scan.relation;
    const Hierarchy *h = p->planning_member ? NULL : hierarchy_of(p->plan->statement, scanned);
    s.member = h != NULL ? members_largest(h) : NULL;
    const CatRelation *table = s.member != NULL ? s.member->rel : scanned;
    if (!has_expressions(table)) {
        return ST_OK;
    }
    bool is_new;
    IndexedFacts *entry = find_entry(p->samples, e->hash, scanned->oid, e->type.oid, &is_new);
    if (is_new) {
        TRY(search_table(&s, table, e, entry));
    }
    *out = *entry;
    out->scanned = scanned;
    out->is_hidden = s.is_hidden;
    return ST_OK;
}

bool estimate_indexed(const Planner *p, const Expr *e, IndexedFacts *out)
{
    IndexedFacts found = {0};
    const bool is_computed = e->nargs > 0 && (e->facts & ~(unsigned)EXPR_HAS_LEAK) == EXPR_HAS_COLUMN;
    if (!is_computed || p->samples == NULL || p->statistics == NULL || p->statistics->key == NULL) {
        return false;
    }
    const Status st = find_facts(p, e, &found);
    if (st != ST_OK) {
        *p->failed = st;
    }
    if (found.statistics == NULL && !found.is_unique) {
        return false;
    }
    *out = found;
    return true;
}
