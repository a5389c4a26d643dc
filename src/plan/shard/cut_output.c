/*
 * plan/shard/cut_output.c: the end of a query: select list, ORDER BY, DISTINCT ON, FOR UPDATE and LIMIT, which are cut together.
 *
 * Each group sorts and gives no more than the limit, and the coordinator merges. A select list that the groups cannot compute waits until
 * the coordinator has the rows that are left.
 *
 * A vector index may give a row out of order (plan/build_nearest.c). If a group sorted such rows, their places would depend on the limit,
 * and pages would overlap. So the groups give them as they are found, and the coordinator sorts the page that it has cut from the merge.
 */
#include "catalog/method/method.h"
#include "plan/shard/cutter.h"

/* From the top; each may be NULL. */
typedef struct Ending {
    const Logical *limit, *lock, *distinct, *sort;
    const Logical *waiting;    /* the select list, if it waits; */
    const Logical *lower_sort; /* `sort` as it is below that */
} Ending;

static const Exprs no_conds;

static const Logical *take(const Logical **io, bool is_it)
{
    const Logical *l = *io;
    *io = is_it ? l->left : l;
    return is_it ? l : NULL;
}

/* Might an approximate index give the order? Only the groups' planners know. */
static bool may_be_approximate(const Cutter *c, const Part *part, const Logical *sort)
{
    const Expr *key = sort->u.sort.keys[0].key;
    int16_t attribute;
    bool has_index = false;
    for (uint32_t i = 0; i < c->statement->n_relations; i++) {
        for (uint32_t k = 0; k < c->statement->relations[i]->n_indexes; k++) {
            has_index |= c->statement->relations[i]->indexes[k].ops->is_approximate;
        }
    }
    return has_index && (key->kind != EXPR_COLUMN || tree_scan_of(part->tree, key->u.column, &attribute) == NULL);
}

/* ---- the select list ---- */

typedef struct Lowering {
    Cutter *c;
    const Logical *l;
    const LogicalExprs *by; /* what its columns stand for */
    bool is_possible;
} Lowering;

static Status lower_key(void *arg, const Expr **io)
{
    Lowering *w = arg;
    const Expr *e;
    TRY(cut_definitions(w->c, w->l, w->by, *io, &e));
    w->is_possible &= e != NULL;
    if (e != NULL) {
        *io = e;
    }
    return ST_OK;
}

static Status lower_lock(Cutter *c, const Logical *project, Logical *below, const Logical **io_lock)
{
    Logical *lock;
    TRY(tree_over(c, *io_lock, below, NULL, &lock));
    ColumnId *rows = arena_copy(c->p.b.arena, lock->u.lock.rows, lock->u.lock.n * sizeof *rows);
    if (rows == NULL) {
        return plan_nomem(&c->p);
    }
    for (uint32_t i = 0; i < lock->u.lock.n; i++) {
        const Logical *source = tree_source_of(project, &rows[i]);
        ASSERT(source != NULL); /* an address is only handed up */
    }
    lock->u.lock.rows = rows;
    *io_lock = lock;
    return ST_OK;
}

/*
 * Adds a projection that computes the sort keys as columns, which merging the groups' rows needs. Changes nothing if
 * the waiting select list cannot be rewritten over the new columns.
 */
static Status project_keys(Cutter *c, Ending *e, Part *io)
{
    const LogicalColumns columns = io->tree->columns;
    const uint32_t n_keys = e->lower_sort->u.sort.n;
    LogicalSort *keys = arena_copy(c->p.b.arena, e->lower_sort->u.sort.keys, n_keys * sizeof *keys);
    Logical *project = io->tree, *waiting, *sort;
    Exprs values = {0}, names = {0};
    const Expr *column;
    TRY(keys != NULL ? ST_OK : plan_nomem(&c->p));
    for (uint32_t i = 0; i < columns.n + n_keys; i++) {
        TRY(i < columns.n ? tree_column(c, &columns.v[i], &column) : ST_OK);
        TRY(ADD(c, &values, i < columns.n ? column : keys[i - columns.n].key));
    }
    TRY(tree_project(c, &values, &project));
    for (uint32_t i = 0; i < columns.n; i++) {
        TRY(tree_column(c, &project->columns.v[i], &column));
        TRY(ADD(c, &names, column));
    }
    Lowering w = {c, io->tree, &(LogicalExprs){names.v, names.n}, true};
    TRY(tree_map(c, e->waiting, project, NULL, lower_key, &w, &waiting));
    if (!w.is_possible) {
        return ST_OK;
    }
    for (uint32_t i = 0; i < n_keys; i++) {
        TRY(tree_column(c, &project->columns.v[columns.n + i], &keys[i].key));
    }
    TRY(tree_over(c, e->lower_sort, project, NULL, &sort));
    sort->u.sort.keys = keys;
    e->waiting = waiting;
    e->lower_sort = sort;
    return cut_put_project(c, project, io);
}

/* Leaves e->waiting NULL if the groups can compute the list, or cannot sort without it. */
static Status let_wait(Cutter *c, const Logical *project, Part *part, Ending *e)
{
    Part unforced = *part;
    Lowering w = {c, project, &project->u.project, true};
    Logical *fitted, *sort = NULL;
    unforced.anchors = 0;
    TRY(fit_node(c, &unforced, project, 0, &fitted));
    if (fitted != NULL || part->anchors != (e->lock != NULL ? e->lock->u.lock.n : 0)) {
        return ST_OK;
    }
    if (e->sort != NULL) {
        TRY(tree_map(c, e->sort, part->tree, NULL, lower_key, &w, &sort));
        TRY(w.is_possible ? fit_node(c, part, sort, 0, &fitted) : ST_OK);
        if (fitted == NULL) {
            return ST_OK;
        }
    }
    e->waiting = project;
    e->lower_sort = sort;
    if (e->lock != NULL) {
        return lower_lock(c, project, part->tree, &e->lock);
    }
    return sort != NULL && may_be_approximate(c, part, sort) ? project_keys(c, e, part) : ST_OK;
}

static Status cut_rows(Cutter *c, const Logical *l, const Exprs *conds, Ending *e, Part *out)
{
    Exprs below = {0}, above = {0};
    const bool may_wait = l->kind == LOGICAL_PROJECT && e->distinct == NULL && (e->limit != NULL || e->lock != NULL);
    TRY(may_wait ? cut_push(c, l, &l->u.project, conds, &below, &above) : ST_OK);
    if (!may_wait || above.n > 0) {
        return cut_settled(c, l, conds, out);
    }
    TRY(cut_settled(c, l->left, &below, out));
    TRY(part_is_remote(out) ? let_wait(c, l, out, e) : ST_OK);
    return e->waiting == NULL ? cut_put_project(c, l, out) : ST_OK;
}

/* ---- limits ---- */

static bool is_plain_count(const Expr *e)
{
    return e == NULL || !(e->facts & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBLINK));
}

static bool is_plain_limit(const Logical *limit)
{
    return is_plain_count(limit->u.limit.count) && is_plain_count(limit->u.limit.offset);
}

/* Builds count + offset of a LIMIT, in a form that tolerates NULLs and cannot overflow. */
static Status rows_needed(Cutter *c, const Logical *limit, bool as_sum, const Expr **out)
{
    enum { OPER_INT8_PLUS = 684 };
    const ValueType int8 = value_type_of(OID_INT8);
    const int64_t values[2] = {0, INT64_C(1) << 61};
    const Expr *count[2] = {limit->u.limit.count}, *offset[2] = {limit->u.limit.offset};
    *out = count[0];
    if (offset[0] == NULL && !as_sum) {
        return ST_OK;
    }
    TRY(expr_const(&c->p.b, &int8, &values[0], -1, &offset[1]));
    if (offset[0] == NULL) {
        offset[0] = offset[1];
    }
    TRY(expr_coalesce(&c->p.b, offset, 2, -1, &offset[0]));
    TRY(expr_const(&c->p.b, &int8, &values[1], -1, &count[1]));
    offset[1] = count[1];
    TRY(expr_min_max(&c->p.b, true, count, 2, -1, &count[0]));
    TRY(expr_min_max(&c->p.b, true, offset, 2, -1, &offset[0]));
    return expr_operator(&c->p.b, oper_by_oid(OPER_INT8_PLUS), count[0], offset[0], OID_INT8, 0, -1, out);
}

/* The limit that each group may keep to; NULL: none. */
static Status limit_of_groups(Cutter *c, const Part *part, const Logical *limit, bool as_sum, const Expr **out)
{
    *out = NULL;
    if (limit == NULL || limit->u.limit.count == NULL || !is_plain_limit(limit)) {
        return ST_OK;
    }
    TRY(rows_needed(c, limit, as_sum, out));
    return fit_expr(c, part, *out, 0, out);
}

/* ---- the operators ---- */

static Status put_if(Cutter *c, const Logical *l, Part *io)
{
    return l != NULL ? part_put(c, l, io) : ST_OK;
}

static Status put_waiting(Cutter *c, const Ending *e, Part *io)
{
    TRY(e->waiting != NULL ? part_gather(c, io) : ST_OK);
    return put_if(c, e->waiting, io);
}

/* One site has all rows. */
static Status put_all(Cutter *c, const Ending *e, Part *io)
{
    TRY(put_if(c, e->lower_sort, io));
    TRY(put_if(c, e->distinct, io));
    TRY(e->lock != NULL ? lock_put(c, e->lock, io) : ST_OK);
    TRY(put_if(c, e->limit, io));
    io->is_unsettled |= io->spread.site == SITE_ANY && (e->limit != NULL || e->distinct != NULL);
    return put_waiting(c, e, io);
}

static Status refuse_ties(Cutter *c, const Ending *e)
{
    return e->limit != NULL && e->limit->u.limit.with_ties
               ? placement_refuse(c->p.cx, "Name one value of the distribution key, or leave out WITH TIES.",
                                  "rows of several groups cannot be locked under WITH TIES")
               : ST_OK;
}

/* Groups lock their rows one group after the other, so only a look-up for each row keeps to an order and locks no more than is wanted. */
static Status put_locks_in_order(Cutter *c, const Ending *e, const Logical *sort, Part *io)
{
    TRY(refuse_ties(c, e));
    TRY(lock_in_order(c, e->lock, sort, io));
    TRY(put_waiting(c, e, io));
    return put_if(c, e->limit, io);
}

/*
 * A *share* is a group's limit whose rows need not be sorted. Its count is a sum that begins with the size of the page. An empty LIMIT above
 * it, at the root of the fragment, marks it: no statement has that form, and a node of release 0.3 runs it too.
 */
static Status put_share(Cutter *c, const Expr *count, Part *io)
{
    TRY(tree_limit(c, count, &io->tree));
    return tree_limit(c, NULL, &io->tree);
}

/*
 * Applies ORDER BY, DISTINCT ON, FOR UPDATE and LIMIT in the groups as far as possible, and completes them in the
 * coordinator. `sort` is e->lower_sort, fitted to the part.
 */
static Status put_in_halves(Cutter *c, const Ending *e, Logical *sort, Part *io)
{
    const bool with_ties = e->limit != NULL && e->limit->u.limit.with_ties;
    const bool merges = sort != NULL && e->lock == NULL && !with_ties && part_can_merge(io, sort);
    const bool is_approximate = sort != NULL && !with_ties && may_be_approximate(c, io, sort);
    const Expr *count;
    bool is_distinct = true;
    TRY(limit_of_groups(c, io, e->limit, is_approximate, &count));
    if (sort != NULL && (merges || count != NULL || e->lock != NULL || e->distinct != NULL)) {
        io->tree = sort;
    }
    TRY(e->distinct != NULL ? cut_put_distinct(c, e->distinct, io, &is_distinct) : ST_OK);
    TRY(e->lock != NULL ? lock_put(c, e->lock, io) : ST_OK);
    const bool limits = count != NULL && part_is_remote(io);
    const bool shares = limits && is_approximate && is_distinct && (merges || spread_is_single(&io->spread));
    if (shares) {
        TRY(put_share(c, count, io));
    } else if (limits) {
        TRY(tree_limit(c, count, &io->tree));
        io->tree->u.limit.with_ties = with_ties || is_approximate; /* ties make the search exact */
    }
    if (sort == NULL && e->limit == NULL) {
        return put_waiting(c, e, io);
    }
    TRY(merges ? part_gather_sorted(c, io, sort) : part_gather(c, io));
    TRY(put_waiting(c, e, io));
    TRY(merges || shares ? ST_OK : put_if(c, e->sort, io));
    TRY(is_distinct ? ST_OK : put_if(c, e->distinct, io));
    TRY(put_if(c, e->limit, io));
    return shares ? part_put(c, e->sort, io) : ST_OK;
}

static Status fits_if(Cutter *c, const Part *part, const Logical *l, Logical **out, bool *io_fits)
{
    *out = NULL;
    TRY(l != NULL ? fit_node(c, part, l, 0, out) : ST_OK);
    *io_fits &= l == NULL || *out != NULL;
    return ST_OK;
}

/* A volatile call in the select list also runs for the rows that OFFSET skips, unless that would lock further rows. */
static bool needs_skipped_rows(const Ending *e)
{
    const bool skips = e->waiting != NULL && e->limit != NULL && e->limit->u.limit.offset != NULL;
    bool needs = false;
    for (uint32_t i = 0; skips && i < e->waiting->u.project.n; i++) {
        needs |= (e->waiting->u.project.v[i]->facts & EXPR_HAS_VOLATILE) != 0;
    }
    return needs && (e->lock == NULL || is_plain_limit(e->limit));
}

static Status put_ending(Cutter *c, const Ending *e, Part *io)
{
    Logical *sort, *other;
    Part unforced = *io;
    bool sorts = true, limits = true;
    unforced.anchors = 0;
    TRY(fits_if(c, io, e->lower_sort, &sort, &sorts));
    TRY(fits_if(c, io, e->distinct, &other, &sorts));
    TRY(fits_if(c, &unforced, e->limit, &other, &limits));
    TRY(!sorts || (!limits && !part_is_remote(io)) ? part_gather(c, io) : ST_OK);
    /* An operator further up locks the rows. */
    const bool must_stay =
        io->anchors > (e->lock != NULL ? e->lock->u.lock.n : 0) && e->limit == NULL && e->distinct == NULL;
    if (!part_is_remote(io) || must_stay) {
        return put_all(c, e, io);
    }
    if (spread_is_single(&io->spread) && limits) {
        return needs_skipped_rows(e) ? put_in_halves(c, e, sort, io) : put_all(c, e, io);
    }
    const bool has_order = e->lock != NULL && sort != NULL;
    bool keeps_order = has_order && (e->limit != NULL || io->spread.list != NULL);
    TRY(has_order && !keeps_order && c->may_stop ? lock_can_keep_order(c, e->lock, io, &keeps_order) : ST_OK);
    return keeps_order ? put_locks_in_order(c, e, sort, io) : put_in_halves(c, e, sort, io);
}

static Status cut_ending(Cutter *c, const Logical *rows, const Exprs *conds, Ending e, Part *out)
{
    const uint32_t n_anchors = c->anchors.n;
    const bool may_stop = c->may_stop;
    Exprs below = {0}, above = {0};
    TRY(e.limit == NULL && e.distinct != NULL ? cut_push_by_keys(c, &e.distinct->u.distinct.on, conds, &below, &above)
                                              : plan_append(&c->p, e.limit == NULL ? &below : &above, conds));
    TRY(e.lock != NULL ? lock_anchor(c, e.lock, &e.lock) : ST_OK);
    c->may_stop |= e.limit != NULL;
    const Status st = cut_rows(c, rows, &below, &e, out);
    c->may_stop = may_stop;
    c->anchors.n = n_anchors;
    TRY(st);
    TRY(put_ending(c, &e, out));
    return part_apply(c, out, &above);
}

/* Conditions from above go below the lock, so that it takes no rows that they leave out. */
static Status cut_ending_apart(Cutter *c, const Logical *rows, const Exprs *conds, const Ending *e, Part *out)
{
    Logical *tree = (Logical *)(uintptr_t)rows;
    TRY(refuse_ties(c, e));
    TRY(e->limit == NULL ? tree_filter(c, conds, &tree) : ST_OK);
    TRY(lock_apart(c, e->lock, e->sort, tree, out));
    TRY(put_if(c, e->limit, out));
    return part_apply(c, out, e->limit == NULL ? &no_conds : conds);
}

Status cut_output(Cutter *c, const Logical *l, const Exprs *conds, Part *out)
{
    Ending e = {0};
    e.limit = take(&l, l->kind == LOGICAL_LIMIT);
    e.lock = take(&l, l->kind == LOGICAL_LOCK);
    const bool is_distinct = e.lock == NULL && l->kind == LOGICAL_DISTINCT && l->left->kind == LOGICAL_SORT;
    TRY(is_distinct ? ctids_add_keys(c, &l) : ST_OK);
    e.distinct = take(&l, is_distinct);
    e.sort = e.lower_sort = take(&l, l->kind == LOGICAL_SORT);
    const Status st = cut_ending(c, l, conds, e, out);
    if (st == ST_OK || !c->is_lock_refused || e.lock == NULL || e.lock->u.lock.n < 2) {
        return st;
    }
    c->is_lock_refused = false;
    err_clear(c->p.cx->err);
    return cut_ending_apart(c, l, conds, &e, out);
}
