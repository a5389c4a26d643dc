/*
 * plan/join/join_unique.c: left joins in which no row finds more than one partner.
 *
 * Such a join changes nothing unless somebody reads its right side. Views and ORMs write many of them, and layout.c drops those.
 */
#include "plan/join/join.h"
#include "plan/order.h"
#include "plan/scan/scan.h"

/* Sets *io_bound if one of the conditions compares the column, by its own equality, with something that is not of the leaf. */
static Status find_bound(const Group *g, uint64_t leaf, const Exprs *conds, ColumnId id, bool *io_bound)
{
    for (uint32_t i = 0; i < conds->n && !*io_bound; i++) {
        const Expr *e = conds->v[i];
        for (uint32_t side = 0; side < 2 && join_is_equality(e) && !*io_bound; side++) {
            const Expr *column = join_without_relabel(e->args[side]), *other = e->args[1 - side];
            uint64_t leaves;
            TRY(join_leaves_of(g, other, &leaves));
            *io_bound = column->kind == EXPR_COLUMN && column->u.column == id && !(leaves & leaf) &&
                        place_common_type(e->args[side]->type.oid, other->type.oid) != 0 &&
                        column->type.collation == other->type.collation;
        }
    }
    return ST_OK;
}

static Status is_bound(const Group *g, uint64_t leaf, const Exprs *conds, ColumnId id, bool *out)
{
    *out = false;
    TRY(find_bound(g, leaf, conds, id, out));
    return find_bound(g, leaf, &g->v[join_first(leaf)].conds, id, out);
}

static Status binds_index(const Group *g, uint64_t leaf, const Exprs *conds, const Logical *scan, const CatIndex *x,
                          bool *out)
{
    *out = x->unique && x->immediate && x->computed == NULL && scan_may_use(g->p, scan->u.scan.relation, x);
    for (uint32_t k = 0; k < x->n_keys && *out; k++) {
        uint32_t at = 0;
        while (at < scan->columns.n && scan->u.scan.attributes[at] != x->columns[k].attnum) {
            at++;
        }
        *out = at < scan->columns.n && scan->columns.v[at].type.collation == x->columns[k].type.collation;
        TRY(*out ? is_bound(g, leaf, conds, scan->columns.v[at].id, out) : ST_OK);
    }
    return ST_OK;
}

static Status binds_groups(const Group *g, uint64_t leaf, const Exprs *conds, const Logical *l, bool *out)
{
    *out = l->u.aggregate.grouping_sets == NULL;
    for (uint32_t k = 0; k < l->u.aggregate.keys.n && *out; k++) {
        TRY(is_bound(g, leaf, conds, l->columns.v[k].id, out));
    }
    return ST_OK;
}

Status join_has_one_partner(const Group *g, uint64_t leaf, const Exprs *conds, bool *out)
{
    const Leaf *l = &g->v[join_first(leaf)];
    const Rel *r = l->rel->kind == LOGICAL_FILTER ? l->rel->left : l->rel;
    const Physical *node = l->plan;
    bool may = l->kind == LOGICAL_LEFT && trial_is_repeatable(l->rel);
    for (uint32_t i = 0; i < conds->n; i++) {
        may &= !(conds->v[i]->facts & EXPR_HAS_VOLATILE);
    }
    *out = false;
    if (may && r->kind == LOGICAL_AGGREGATE) {
        return binds_groups(g, leaf, conds, r->l, out);
    }
    /* The indexes of a table say nothing of the rows of its children. */
    may &= r->kind == LOGICAL_SCAN && physical_is_scan(node) && node->u.scan.relation == r->l->u.scan.relation;
    for (uint32_t i = 0; may && i < node->u.scan.relation->n_indexes && !*out; i++) {
        const CatIndex *x = &node->u.scan.relation->indexes[i];
        TRY(binds_index(g, leaf, conds, r->l, x, out));
        if (*out) {
            scan_index_taken(g->p, x);
        }
    }
    return ST_OK;
}
