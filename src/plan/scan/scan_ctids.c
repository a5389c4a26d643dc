/*
 * plan/scan/scan_ctids.c: ranges of ctid, which narrow a scan of pages.
 *
 * Such a SEQ_SCAN has `bounds`: first the lower ones, and from number `high` on the upper ones. They only choose the
 * pages. The filter still tests each row.
 */
#include <math.h>

#include "access/ctid.h"
#include "plan/scan/scan.h"
#include "plan/ctid/forms.h"

static Status add_bound(Scan *s, const Expr *cond, ColumnId ctid)
{
    CtidRange *r = &s->ctids;
    ExprBound b;
    bool found = false;
    TRY(ctid_order_as_written(&s->p->b, cond, &cond));
    TRY(expr_index_bound(&s->p->b, cond, ctid, NULL, NULL, &found, &b));
    const bool is_lower = found && (b.kind == EXPR_BOUND_GE || b.kind == EXPR_BOUND_GT);
    if (!is_lower && !(found && (b.kind == EXPR_BOUND_LE || b.kind == EXPR_BOUND_LT))) {
        return PUSH(s->p, &r->others, cond);
    }
    TRY(PUSH(s->p, &r->bounds, b.value));
    if (is_lower) {
        r->bounds.v[r->bounds.n - 1] = r->bounds.v[r->n_lower];
        r->bounds.v[r->n_lower++] = b.value;
    }
    return PUSH(s->p, &r->conds, cond);
}

static double share_of_pages(const Scan *s)
{
    const CtidRange *r = &s->ctids;
    const double pages =
        fmax(1, s->relation->table != NULL ? object_page_count(txn_table_object(s->relation->table)) : 0);
    double first = 0, end = pages;
    for (uint32_t i = 0; i < r->bounds.n; i++) {
        const Expr *bound = r->bounds.v[i];
        if (bound->kind != EXPR_CONST || expr_is_null_const(bound) || ctid_is_marked((uint64_t)bound->u.value->i64)) {
            return cost_conditions(s->p, &r->conds, s->rows);
        }
        const double page = ctid_ordinal((uint64_t)bound->u.value->i64);
        if (i < r->n_lower) {
            first = fmax(first, page);
        }
        if (i >= r->n_lower) {
            end = fmin(end, page);
        }
    }
    return fmax(1, end - first) / pages;
}

Status scan_find_ctid_range(Scan *s)
{
    const Logical *l = s->r->l;
    uint32_t column = 0;
    while (column < l->columns.n && l->u.scan.attributes[column] != ATTRIBUTE_CTID &&
           l->u.scan.attributes[column] != ATTRIBUTE_MARKED_CTID) {
        column++;
    }
    for (uint32_t i = 0; column < l->columns.n && s->p->settings->enable_tidscan && i < s->conds->n; i++) {
        TRY(add_bound(s, s->conds->v[i], l->columns.v[column].id));
    }
    s->ctids.share = s->ctids.bounds.n > 0 ? share_of_pages(s) : 1;
    return ST_OK;
}
