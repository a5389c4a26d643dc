/*
 * plan/shard/cut_lock_apart.c: FOR UPDATE of joined tables whose rows lie in different groups.
 *
 * Key idea: the query first runs without locks, and gives candidates. For each candidate the coordinator locks one row
 * after the other, by a look-up that gives its newest version. It then tests the conditions again, and computes the
 * select list, over those versions. That is the second look of a single server (exec/write/again.c), written as a query:
 *
 *     select list <- conditions <- candidates LATERAL lock of the first row LATERAL lock of the second row ...
 *
 * The select lists on the way from the lock to its tables are dissolved, so the candidates give every column that a
 * condition names.
 */
#include "plan/shard/cutter.h"
#include "plan/shard/row_identity.h"

/* Columns, and the expressions that stand for them. */
typedef struct Replacements {
    Columns columns;
    Exprs values;
} Replacements;

typedef struct LockedTable {
    const Logical *scan;
    Logical *lookup;
    const Expr *key; /* the candidate's distribution key; NULL: the table has none */
} LockedTable;

typedef struct Apart {
    Cutter *c;
    const Logical *lock;
    LockedTable *tables; /* [lock->u.lock.n] */
    Replacements then;   /* columns of dissolved select lists, over the candidates */
    Replacements now;    /* columns that the second look may change, over the candidates and the look-ups */
    Exprs conds;         /* of the second look; NULL stands for a security barrier */
} Apart;

static const Exprs no_conds;

/* ---- replacing columns ---- */

static Status replacements_add(Cutter *c, Replacements *r, const LogicalColumn *column, const Expr *value)
{
    TRY(ADD(c, &r->columns, *column));
    return ADD(c, &r->values, value);
}

/* The one that was added last counts. */
static const Expr *replacement_of(void *replacements, const Expr *column)
{
    const Replacements *r = replacements;
    for (uint32_t i = r->columns.n; i-- > 0;) {
        if (r->columns.v[i].id == column->u.column) {
            return r->values.v[i];
        }
    }
    return NULL;
}

static Status names_any(Cutter *c, const Expr *e, const Replacements *r, bool *out)
{
    Named named;
    TRY(tree_names(c, e, &(LogicalColumns){r->columns.v, r->columns.n}, &named));
    *out = named.own;
    return ST_OK;
}

/* What a subquery names cannot be rewritten. */
static Status replace(Cutter *c, Replacements *r, const Expr **io)
{
    bool is_named;
    TRY(names_any(c, *io, r, &is_named));
    if (is_named && ((*io)->facts & EXPR_HAS_SUBLINK)) {
        return lock_refuse_spread(c);
    }
    return is_named ? expr_substitute(&c->p.b, *io, replacement_of, r, io) : ST_OK;
}

static Status to_candidates(void *apart, const Expr **io)
{
    Apart *a = apart;
    return replace(a->c, &a->then, io);
}

/* *out NULL: the second look cannot change its value. Otherwise it is computed twice, so it must not be volatile. */
static Status for_second_look(Apart *a, const Expr *e, const Expr **out)
{
    bool is_named = false;
    TRY(e != NULL ? names_any(a->c, e, &a->now, &is_named) : ST_OK);
    *out = is_named ? e : NULL;
    if (is_named && (e->facts & EXPR_HAS_VOLATILE)) {
        return lock_refuse_spread(a->c);
    }
    return is_named ? replace(a->c, &a->now, out) : ST_OK;
}

/* ---- the look-up of one row ---- */

static Status copy_scan(Cutter *c, const Logical *scan, Logical **out)
{
    Columns columns = {0};
    for (uint32_t i = 0; i < scan->columns.n; i++) {
        TRY(ADD(c, &columns, scan->columns.v[i]));
        TRY(plan_new_column(&c->p, &columns.v[i].id));
    }
    TRY(tree_over(c, scan, NULL, NULL, out));
    (*out)->columns = (LogicalColumns){columns.v, columns.n};
    return ST_OK;
}

static Status add_match(Cutter *c, Logical **io_scan, Logical **io_copy, int16_t attribute, Exprs *conds)
{
    const Expr *wanted, *found, *match;
    TRY(scan_column(c, io_scan, attribute, &wanted));
    TRY(scan_column(c, io_copy, attribute, &found));
    TRY(key_equality(c, found, wanted, false, &match));
    return match != NULL ? exprs_add(c, conds, match) : lock_refuse_spread(c);
}

/* The copies of a reference table have ctids of their own, and its rows are locked in home. */
static Status find_again(Cutter *c, Logical **io_scan, Logical **io_copy, Exprs *conds)
{
    const CatRelation *rel = (*io_scan)->u.scan.relation;
    const bool reads_copy = cat_is_reference(rel) && c->options->here != GROUP_HOME;
    const CatIndex *x = reads_copy ? lock_identifying_index(rel) : NULL;
    if (!lock_has_snapshot_ctid(c->options->view) || (reads_copy && x == NULL)) {
        return lock_refuse_spread(c);
    }
    for (uint32_t k = 0; x != NULL && k < x->n_keys; k++) {
        TRY(add_match(c, io_scan, io_copy, x->columns[k].attnum, conds));
    }
    return x == NULL ? add_match(c, io_scan, io_copy, ATTRIBUTE_SNAPSHOT_CTID, conds) : ST_OK;
}

/* Builds the look-up that finds a candidate's row of table number `table` again and locks it. */
static Status make_lookup(Apart *a, uint32_t table, Logical **io_scan)
{
    Cutter *c = a->c;
    const Logical *scan = *io_scan;
    const CatRelation *rel = scan->u.scan.relation;
    ColumnId *row = ARENA_NEW(c->p.b.arena, ColumnId);
    Exprs conds = {0};
    Logical *tree;
    TRY(row != NULL ? copy_scan(c, scan, &tree) : plan_nomem(&c->p));
    for (uint32_t i = 0; i < scan->columns.n; i++) {
        const Expr *newest;
        TRY(tree_column(c, &tree->columns.v[i], &newest));
        TRY(replacements_add(c, &a->now, &scan->columns.v[i], newest));
        if (scan->u.scan.attributes[i] == ATTRIBUTE_ROW) {
            *row = tree->columns.v[i].id;
        }
    }
    TRY(find_again(c, io_scan, &tree, &conds));
    TRY(cat_is_distributed(rel) ? scan_column(c, io_scan, rel->placement->key, &a->tables[table].key) : ST_OK);
    TRY(tree_filter(c, &conds, &tree));
    TRY(tree_over(c, a->lock, tree, NULL, &tree));
    tree->u.lock.modes += table;
    tree->u.lock.relations += table;
    tree->u.lock.rows = row;
    tree->u.lock.n = 1;
    a->tables[table].lookup = tree;
    return ST_OK;
}

/* ---- the candidates ---- */

static bool has_locked_scan(const Apart *a, const Logical *l)
{
    for (uint32_t i = 0; l != NULL && i < a->lock->u.lock.n; i++) {
        if (a->tables[i].scan == l) {
            return true;
        }
    }
    return l != NULL && (has_locked_scan(a, l->left) || has_locked_scan(a, l->right));
}

static Status dissolve(Apart *a, const Logical *project, bool is_top)
{
    for (uint32_t i = 0; i < project->columns.n; i++) {
        const Expr *value = project->u.project.v[i];
        TRY(!is_top && (value->facts & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBLINK)) ? lock_refuse_spread(a->c) : ST_OK);
        TRY(to_candidates(a, &value));
        TRY(replacements_add(a->c, &a->then, &project->columns.v[i], value));
    }
    return ST_OK;
}

/* A partner that no longer meets the condition of an outer join gives NULLs. */
static Status keep_partner_if(Apart *a, const Logical *partner, const Expr *condition)
{
    for (uint32_t i = 0; i < partner->columns.n; i++) {
        const Expr *args[3] = {condition}, *value;
        TRY(tree_column(a->c, &partner->columns.v[i], &args[1]));
        TRY(expr_const_null(&a->c->p.b, &args[1]->type, &args[2]));
        TRY(expr_case(&a->c->p.b, false, args, ARRAY_LEN(args), -1, &value));
        TRY(replacements_add(a->c, &a->now, &partner->columns.v[i], value));
    }
    return ST_OK;
}

static Status test_again(Apart *a, const Expr *condition)
{
    Exprs conds = {0};
    TRY(tree_conjuncts(a->c, condition, &conds));
    for (uint32_t i = 0; i < conds.n; i++) {
        const Expr *e;
        TRY(for_second_look(a, conds.v[i], &e));
        TRY(e != NULL ? ADD(a->c, &a->conds, e) : ST_OK);
    }
    return ST_OK;
}

static Status join_again(Apart *a, const Logical *join, const bool has_locks[2])
{
    const LogicalJoinKind kind = join->u.join.kind;
    const Expr *on;
    if (join->u.join.lateral || kind == LOGICAL_FULL || (kind != LOGICAL_INNER && has_locks[kind == LOGICAL_LEFT])) {
        return lock_refuse_spread(a->c);
    }
    if (kind == LOGICAL_INNER) {
        return test_again(a, join->u.join.condition);
    }
    TRY(for_second_look(a, join->u.join.condition, &on));
    return on != NULL ? keep_partner_if(a, kind == LOGICAL_LEFT ? join->right : join->left, on) : ST_OK;
}

/*
 * Builds the tree that finds the candidate rows without locks, and collects the conditions to test again. `is_top` says
 * that the select list of `l` is the query's own, whose values are computed once, after the locks.
 */
static Status make_candidates(Apart *a, const Logical *l, bool is_top, Logical **out)
{
    Cutter *c = a->c;
    const bool has_locks[2] = {has_locked_scan(a, l->left), has_locked_scan(a, l->right)};
    Logical *sides[2] = {l->left, l->right};
    TRY(plan_deeper(&c->p));
    for (uint32_t i = 0; i < 2; i++) {
        TRY(has_locks[i] ? make_candidates(a, sides[i], false, &sides[i]) : ST_OK);
    }
    if (l->kind == LOGICAL_PROJECT) {
        *out = sides[0];
        return dissolve(a, l, is_top);
    }
    TRY(tree_map(c, l, sides[0], sides[1], to_candidates, a, out));
    for (uint32_t i = 0; i < a->lock->u.lock.n; i++) {
        TRY(a->tables[i].scan == l ? make_lookup(a, i, out) : ST_OK);
    }
    switch (l->kind) {
    case LOGICAL_SCAN: return ST_OK;
    case LOGICAL_FILTER: return test_again(a, (*out)->u.filter.condition);
    case LOGICAL_JOIN: return join_again(a, *out, has_locks);
    default:
        return l->kind == LOGICAL_LIMIT && l->u.limit.barrier ? exprs_add(c, &a->conds, NULL) : lock_refuse_spread(c);
    }
}

static Status sort_key(void *apart, const Expr **io)
{
    Apart *a = apart;
    TRY(to_candidates(a, io));
    return (*io)->facts & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBLINK) ? lock_refuse_spread(a->c) : ST_OK;
}

/* ---- all of it ---- */

/*
 * Finds the scan of each locked table. Refuses if an operator further up locks or changes one of them too, since that
 * needs the rows in their groups.
 */
static Status find_scans(Apart *a, const Logical *rows)
{
    Cutter *c = a->c;
    const uint32_t n = a->lock->u.lock.n;
    a->tables = ARENA_ARRAY(c->p.b.arena, LockedTable, n);
    if (a->tables == NULL) {
        return plan_nomem(&c->p);
    }
    for (uint32_t i = 0; i < n; i++) {
        int16_t attribute;
        a->tables[i].scan = tree_scan_of(rows, a->lock->u.lock.rows[i], &attribute);
        ASSERT(a->tables[i].scan != NULL && attribute == ATTRIBUTE_ROW);
        for (uint32_t k = 0; k < c->anchors.n; k++) {
            TRY(c->anchors.v[k].scan == a->tables[i].scan ? lock_refuse_spread(c) : ST_OK);
        }
    }
    return ST_OK;
}

/* The look-up goes to the group of the candidate's key alone, also if that is NULL: other groups have the same ctids. */
static Status put_lookup(Cutter *c, const LockedTable *table, Part *io)
{
    Part lookup;
    TRY(cut_settled(c, table->lookup, &no_conds, &lookup));
    if (lookup.spread.site == SITE_SHARDS) {
        lookup.spread = (Spread){.site = SITE_SHARDS, .relation = lookup.spread.relation};
        TRY(spread_add_pin(c, &lookup.spread, table->key));
    }
    return pair_join_here(c, &(Pair){.kind = LOGICAL_INNER, .lateral = true}, io, &lookup, io);
}

static Status put_conditions(Cutter *c, const Exprs *conds, Part *io)
{
    const Logical barrier = {.kind = LOGICAL_LIMIT, .u.limit.barrier = true};
    for (uint32_t i = 0; i < conds->n; i++) {
        if (conds->v[i] != NULL) {
            TRY(part_apply(c, io, &(Exprs){.v = &conds->v[i], .n = 1}));
        } else {
            TRY(part_settle(c, io));
            TRY(part_put(c, &barrier, io));
        }
    }
    return part_settle(c, io);
}

static Status put_select_list(Apart *a, const LogicalColumns *columns, Part *io)
{
    Cutter *c = a->c;
    Exprs values = {0};
    for (uint32_t i = 0; i < columns->n; i++) {
        const Expr *e;
        TRY(tree_column(c, &columns->v[i], &e));
        TRY(to_candidates(a, &e));
        TRY(replace(c, &a->now, &e));
        TRY(ADD(c, &values, e));
    }
    return part_put(c, &(Logical){.kind = LOGICAL_PROJECT, .columns = *columns, .u.project = {values.v, values.n}}, io);
}

Status lock_apart(Cutter *c, const Logical *lock, const Logical *sort, const Logical *rows, Part *out)
{
    Apart a = {.c = c, .lock = lock};
    const Logical *list = rows->kind == LOGICAL_FILTER ? rows->left : rows;
    Logical *candidates;
    if (list->kind != LOGICAL_PROJECT) {
        return lock_refuse_spread(c);
    }
    TRY(find_scans(&a, rows));
    TRY(make_candidates(&a, rows, true, &candidates));
    TRY(sort != NULL ? tree_map(c, sort, candidates, NULL, sort_key, &a, &candidates) : ST_OK);
    TRY(cut_settled(c, candidates, &no_conds, out));
    for (uint32_t i = 0; i < lock->u.lock.n; i++) {
        TRY(put_lookup(c, &a.tables[i], out));
    }
    TRY(put_conditions(c, &a.conds, out));
    return put_select_list(&a, &rows->columns, out);
}
