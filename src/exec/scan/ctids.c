/*
 * exec/scan/ctids.c: see ctids.h.
 */
#include "exec/scan/ctids.h"

#include "base/try.h"
#include "catalog/watched_ctids.h"
#include "plan/ctid/shown.h"

/* Returns the execution with which the statement began, from that of a worker or of a second look at a row. */
static const Exec *first_of(const Exec *e)
{
    while (e->first != NULL || e->env->shared_pipeline != NULL) {
        e = e->first != NULL ? e->first : e->env->shared_pipeline->exec;
    }
    return e;
}

Status ctids_watch(Exec *e, const CatRelation *rel)
{
    if (!cat_ctids_need_watch(rel)) {
        return ST_OK;
    }
    if (!e->knows_ctid_use && e->plan->statement != NULL) {
        TRY(ctids_are_shown(e->cx, e->plan->statement, &e->shows_ctids));
        e->knows_ctid_use = true;
    }
    const CatView *view = first_of(e)->env->view;
    return e->shows_ctids ? cat_watch_ctids(e->cx, view != NULL ? view->catalog : NULL, e->env->txn, rel) : ST_OK;
}

Status ctids_name_versions(Exec *e, const CatRelation *rel, const Tid *tids, uint32_t n, uint64_t *io_ctids)
{
    if (n == 0 || !cat_ctids_need_watch(rel)) {
        return ST_OK;
    }
    TRY(ctids_watch(e, rel));
    const CtidReader reader = {e->env->txn, e->shows_ctids, first_of(e)->n_ctid_aliases};
    return ctid_add_aliases(e->cx, &reader, rel->table, &rel->shape, tids, n, io_ctids);
}
