/*
 * plan/shard/cut_lock.c: FOR UPDATE and the like.
 *
 * A row is locked in its group, above the joins and conditions that a second look at it runs again. To lock rows in an order, the groups first
 * name their candidates, which locks nothing; the coordinator merges them and runs the locking query for one candidate after the other.
 */
#include "catalog/upgrade/features.h"
#include "plan/shard/cutter.h"
#include "plan/shard/row_identity.h"

Status lock_refuse_spread(Cutter *c)
{
    c->is_lock_refused = true;
    return placement_refuse(
        c->p.cx, "Lock one table, or colocated tables that are joined on their keys: name them in FOR UPDATE OF.",
        "the rows that this statement changes or locks cannot be brought together in their groups");
}

/* The scan that gives the address; NULL if a lock on the way is as strong. */
static const Logical *unlocked_scan(const Logical *l, ColumnId row, TxnRowLock strength, bool is_remote)
{
    for (; l->kind != LOGICAL_SCAN; l = tree_source_of(l, &row)) {
        for (uint32_t i = 0; is_remote && l->kind == LOGICAL_LOCK && i < l->u.lock.n; i++) {
            if (l->u.lock.rows[i] == row && l->u.lock.modes[i].strength >= strength) {
                return NULL;
            }
        }
    }
    return l;
}

static bool is_locked_elsewhere(const Cutter *c, const CatRelation *rel)
{
    return cat_is_reference(rel) ? c->options->here != GROUP_HOME : site_is_remote(spread_of_table(c, rel).site);
}

Status lock_anchor(Cutter *c, const Logical *lock, const Logical **out_lock)
{
    ASSERT(lock->kind == LOGICAL_LOCK);
    PLAN_VEC(LogicalRowLock) modes = {0};
    PLAN_VEC(const CatRelation *) relations = {0};
    ColumnIds rows = {0};
    Logical *left;
    for (uint32_t i = 0; i < lock->u.lock.n; i++) {
        const CatRelation *rel = lock->u.lock.relations[i];
        const Logical *scan = unlocked_scan(lock->left, lock->u.lock.rows[i], lock->u.lock.modes[i].strength,
                                            is_locked_elsewhere(c, rel));
        if (scan != NULL) {
            TRY(ADD(c, &c->anchors, ((Anchor){scan})));
            TRY(ADD(c, &modes, lock->u.lock.modes[i]));
            TRY(ADD(c, &rows, lock->u.lock.rows[i]));
            TRY(ADD(c, &relations, rel));
        }
    }
    TRY(tree_over(c, lock, lock->left, NULL, &left));
    left->u.lock.modes = modes.v;
    left->u.lock.rows = rows.v;
    left->u.lock.relations = relations.v;
    left->u.lock.n = rows.n;
    *out_lock = rows.n > 0 ? left : NULL;
    return ST_OK;
}

Status lock_put(Cutter *c, const Logical *lock, Part *io)
{
    ASSERT(io->anchors >= lock->u.lock.n);
    io->anchors -= lock->u.lock.n;
    return tree_over(c, lock, io->tree, NULL, &io->tree);
}

/* ---- in an order ---- */

static void *appended(Cutter *c, const void *v, uint32_t n, const void *item, size_t item_bytes)
{
    char *longer = arena_alloc(c->p.b.arena, (n + 1u) * item_bytes);
    if (longer != NULL) {
        if (n > 0) {
            memcpy(longer, v, n * item_bytes);
        }
        memcpy(longer + n * item_bytes, item, item_bytes);
    }
    return longer;
}

static Status append_column(Cutter *c, Logical *l, const ValueType *type, const char *name, const Expr **out)
{
    LogicalColumn column;
    TRY(split_new_column(c, type, name, &column));
    l->columns.v = appended(c, l->columns.v, l->columns.n, &column, sizeof column);
    l->columns.n++;
    return l->columns.v != NULL ? tree_column(c, &column, out) : plan_nomem(&c->p);
}

Status scan_column(Cutter *c, Logical **io_scan, int16_t attribute, const Expr **out)
{
    Logical *l = *io_scan;
    for (uint32_t i = 0; i < l->columns.n; i++) {
        if (l->u.scan.attributes[i] == attribute) {
            return tree_column(c, &l->columns.v[i], out);
        }
    }
    const CatColumn *column = attribute > 0 ? &l->u.scan.relation->columns[attribute - 1] : NULL;
    const ValueType type = column != NULL ? column->value_type : value_type_of(OID_TID);
    ASSERT(column != NULL || attribute_is_ctid(attribute));
    TRY(tree_over(c, l, NULL, NULL, io_scan));
    l = *io_scan;
    l->u.scan.attributes = appended(c, l->u.scan.attributes, l->columns.n, &attribute, sizeof attribute);
    return l->u.scan.attributes != NULL ? append_column(c, l, &type, column != NULL ? column->name : "ctid", out)
                                        : plan_nomem(&c->p);
}

Status project_column(Cutter *c, Logical *project, const Expr **io)
{
    ASSERT(project->kind == LOGICAL_PROJECT || project->kind == LOGICAL_SET_PROJECT);
    LogicalExprs *list = &project->u.project;
    list->v = appended(c, list->v, list->n, io, sizeof *io);
    list->n++;
    return list->v != NULL ? append_column(c, project, &(*io)->type, "?column?", io) : plan_nomem(&c->p);
}

/* Makes the tree give a column of the table whose address is `row`. */
static Status carry(Cutter *c, Logical **io, ColumnId row, int16_t attribute, const Expr **out)
{
    const Logical *l = *io;
    Logical *sides[2] = {l->left, l->right};
    TRY(plan_deeper(&c->p));
    if (l->kind == LOGICAL_SCAN) {
        return scan_column(c, io, attribute, out);
    }
    const bool is_right = tree_source_of(l, &row) == l->right;
    TRY(carry(c, &sides[is_right], row, attribute, out));
    TRY(tree_over(c, l, sides[0], sides[1], io));
    return l->kind == LOGICAL_PROJECT ? project_column(c, *io, out) : ST_OK;
}

bool lock_has_snapshot_ctid(const CatView *view)
{
    return feature_is_active(view->catalog, FEATURE_CTID_KINDS);
}

/* A key stays with a row that another transaction moves; its ctid does not. */
const CatIndex *lock_identifying_index(const CatRelation *rel)
{
    for (uint32_t i = 0; i < rel->n_indexes; i++) {
        const CatIndex *x = &rel->indexes[i];
        bool all = x->unique && x->valid && x->immediate && x->computed == NULL && rel->n_children == 0;
        for (uint32_t k = 0; k < x->n_keys && all; k++) {
            const CatColumn *column = &rel->columns[x->columns[k].attnum - 1];
            all = column->not_null && shard_key_family(column->value_type.oid) != 0;
        }
        if (all) {
            return x;
        }
    }
    return NULL;
}

static Status add_identity(Cutter *c, Logical **io, const CatRelation *rel, ColumnId row, Exprs *to)
{
    const int16_t ctid = lock_has_snapshot_ctid(c->options->view) ? ATTRIBUTE_SNAPSHOT_CTID : ATTRIBUTE_CTID;
    const CatIndex *x = ctid == ATTRIBUTE_CTID ? lock_identifying_index(rel) : NULL;
    for (uint32_t k = 0; k < (x != NULL ? x->n_keys : 1u); k++) {
        const Expr *column;
        TRY(carry(c, io, row, x != NULL ? x->columns[k].attnum : ctid, &column));
        TRY(ADD(c, to, column));
    }
    return ST_OK;
}

typedef struct Shape {
    bool has_join, has_volatile_value, has_volatile_test;
} Shape;

static Status note_shape(TreeWalk *w, const Logical *l)
{
    Shape *s = w->arg;
    const Expr *test = l->kind == LOGICAL_FILTER ? l->u.filter.condition
                       : l->kind == LOGICAL_JOIN ? l->u.join.condition
                                                 : NULL;
    s->has_join |= l->kind == LOGICAL_JOIN;
    s->has_volatile_test |= l->kind == LOGICAL_LOCK || (test != NULL && (test->facts & EXPR_HAS_VOLATILE));
    for (uint32_t i = 0; l->kind == LOGICAL_PROJECT && i < l->u.project.n; i++) {
        s->has_volatile_value |= (l->u.project.v[i]->facts & EXPR_HAS_VOLATILE) != 0;
    }
    return ST_OK;
}

/*
 * Brings the candidates for locking to the coordinator in sorted order. Their columns are `named`: what identifies a
 * row, then the sort keys, then the distribution key.
 */
static Status gather_candidates(Cutter *c, const Logical *sort, const Exprs *named, uint32_t first_key, bool repeats,
                                Part *io)
{
    const ValueType int8 = value_type_of(OID_INT8);
    LogicalSort *keys = arena_copy(c->p.b.arena, sort->u.sort.keys, sort->u.sort.n * sizeof *keys);
    Logical *sorted;
    const Expr *unknown;
    TRY(keys != NULL ? tree_project(c, named, &io->tree) : plan_nomem(&c->p));
    TRY(repeats ? tree_node(c, LOGICAL_DISTINCT, io->tree, NULL, &io->tree) : ST_OK);
    for (uint32_t i = 0; i < sort->u.sort.n; i++) {
        TRY(tree_column(c, &io->tree->columns.v[first_key + i], &keys[i].key));
    }
    TRY(tree_over(c, sort, io->tree, NULL, &sorted));
    sorted->u.sort.keys = keys;
    if (!part_can_merge(io, sorted)) {
        TRY(part_gather(c, io));
        return part_put(c, sorted, io);
    }
    /* A limit that the groups do not know makes them plan for the first rows. */
    io->tree = sorted;
    TRY(expr_const_null(&c->p.b, &int8, &unknown));
    TRY(fit_hoist(c, unknown, &unknown));
    TRY(tree_limit(c, unknown, &io->tree));
    return part_gather_sorted(c, io, sorted);
}

static Status refuse_order(Cutter *c)
{
    return placement_refuse(c->p.cx, "Name one value of the distribution key, or leave out ORDER BY.",
                            "the rows of this query cannot be locked in their order across groups");
}

static Status find_shape(Cutter *c, const Part *part, Shape *out)
{
    *out = (Shape){0};
    return tree_walk(&(TreeWalk){.c = c, .node = note_shape, .arg = out}, &(LogicalQuery){.root = part->tree});
}

/* A look-up must find the candidate again. */
Status lock_can_keep_order(Cutter *c, const Logical *lock, const Part *part, bool *out)
{
    Shape shape;
    TRY(find_shape(c, part, &shape));
    *out = !shape.has_volatile_test && !(shape.has_join && shape.has_volatile_value) &&
           part->anchors == lock->u.lock.n && part->spread.site == SITE_SHARDS;
    return ST_OK;
}

/* With joins a locked row may come several times, so its place in the order is a part of what the look-up asks for. */
Status lock_in_order(Cutter *c, const Logical *lock, const Logical *sort, Part *io)
{
    const CatRelation *rel = lock->u.lock.relations[0];
    Shape shape;
    bool can;
    Exprs named = {0}, conds = {0};
    const Expr *key = NULL;
    TRY(find_shape(c, io, &shape));
    TRY(lock_can_keep_order(c, lock, io, &can));
    if (!can) {
        return refuse_order(c);
    }
    for (uint32_t i = 0; i < lock->u.lock.n; i++) {
        TRY(add_identity(c, &io->tree, lock->u.lock.relations[i], lock->u.lock.rows[i], &named));
    }
    const uint32_t first_key = named.n;
    for (uint32_t i = 0; i < sort->u.sort.n; i++) {
        TRY(ADD(c, &named, sort->u.sort.keys[i].key));
    }
    TRY(carry(c, &io->tree, lock->u.lock.rows[0], rel->placement->key, &key));
    TRY(ADD(c, &named, key));
    Part candidates = {.tree = io->tree, .spread = io->spread};
    TRY(gather_candidates(c, sort, &named, first_key, shape.has_join, &candidates));
    for (uint32_t i = 0; i < (shape.has_join ? named.n - 1 : first_key); i++) {
        const Expr *e;
        TRY(tree_column(c, &candidates.tree->columns.v[i], &e));
        TRY(key_equality(c, named.v[i], e, i >= first_key, &e));
        if (e == NULL) {
            return refuse_order(c);
        }
        TRY(ADD(c, &conds, e));
    }
    TRY(tree_column(c, &candidates.tree->columns.v[named.n - 1], &key));
    io->spread = (Spread){.site = SITE_SHARDS, .relation = rel};
    TRY(spread_add_pin(c, &io->spread, key));
    TRY(tree_filter(c, &conds, &io->tree));
    TRY(lock_put(c, lock, io));
    return pair_join_here(c, &(Pair){.kind = LOGICAL_INNER, .lateral = true}, &candidates, io, io);
}
