/*
 * ddl/index/records.c: see records.h.
 */
#include "ddl/index/records.h"

#include "catalog/index_state.h"
#include "session/statement/frame.h"

typedef struct Search {
    const U64Map *types;
    bool found;
} Search;

static bool is_changed(const Search *s, const Expr *e)
{
    uint64_t unused = 0;
    return e->type.domain != 0 && u64map_get(s->types, e->type.domain, &unused);
}

/* A field that is only read from a column keeps its value. */
static ExprVisit find_value(void *arg, const Expr *e)
{
    Search *s = arg;
    s->found |= is_changed(s, e);
    while (e->kind == EXPR_FIELD) {
        e = e->args[0];
    }
    return e->kind == EXPR_COLUMN ? EXPR_SKIP : EXPR_DESCEND;
}

static Status computes_with(Ddl *d, const CatIndex *x, const U64Map *types, bool *out)
{
    Search s = {.types = types};
    for (unsigned k = 0; x->computed != NULL && k <= x->n_keys; k++) {
        const Expr *e = k < x->n_keys ? x->computed->keys[k] : x->computed->predicate;
        if (e != NULL) {
            TRY(expr_walk(e, find_value, &s, d->cx->err));
        }
    }
    *out = s.found;
    return ST_OK;
}

static Status refill(Ddl *d, Oid table, Oid index)
{
    TRY(catalog_reset_index(d->cx, d->v, index));
    return ddl_fill_index(d, table, index);
}

/* A key of a composite type has the former fields, so its entries cannot stay. */
static bool may_keep_entries(const CatIndex *x, Status st)
{
    for (unsigned k = 0; k < x->n_keys; k++) {
        if (type_holds_records(x->columns[k].type.oid)) {
            return false;
        }
    }
    return st == ST_UNDEFINED_COLUMN || st == ST_UNDEFINED_FUNCTION || st == ST_INVALID_FUNCTION_DEFINITION;
}

/* The inner Ddl releases the relations that have the new tree before a rollback frees that. */
static Status rebuild(Ddl *d, Oid table, const CatIndex *x)
{
    Frame *f = NULL;
    Ddl inner = *d;
    inner.held = NULL;
    TRY(frame_push(d->s, &(FrameOptions){.savepoint = true}, &f));
    const Status st = ddl_end(&inner, refill(&inner, table, x->oid));
    return frame_pop(f, may_keep_entries(x, st) ? frame_undo(f) : st);
}

Status indexes_follow_types(Ddl *d, Oid table, const U64Map *types, DdlSkipColumn *skip, void *arg)
{
    const CatRelation *rel = NULL;
    TRY(ddl_open_oid(d, table, LOCK_ACCESS_EXCLUSIVE, &rel));
    TRY(catalog_touch_relation(d->cx, d->v, table));
    TRY(ddl_again(d, table, &rel));
    for (const CatIndex *x = rel->indexes; x < rel->indexes + rel->n_indexes; x++) {
        bool is_concerned = false;
        TRY(computes_with(d, x, types, &is_concerned));
        if (!is_concerned || !x->valid || rel->partitioning != NULL ||
            (skip != NULL && skip(arg, (CatAddress){CLASS_RELATION, x->oid, 0}))) {
            continue;
        }
        if (rel->persistence == 't' && rel->schema != d->v->temp) {
            return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "cannot reindex temporary tables of other sessions");
        }
        TRY(ddl_not_in_use(d, rel, "ALTER TABLE"));
        session_types_changed(d->s); /* The plans of the index's functions know the fields by their places. */
        TRY(rebuild(d, table, x));
    }
    return ST_OK;
}
