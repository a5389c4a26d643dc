/*
 * plan/shard/cut_join.c: inner joins, whose order is free: which of their tables meet in the groups.
 *
 * First the colocated ones are joined, and reference tables that add no rows. Then what is small is sent to the largest of these sets. The
 * coordinator joins the rest. The order within a fragment, and within the rest, is their planners' business.
 */
#include "base/minmax.h"
#include "base/sort.h"
#include "plan/shard/cutter.h"

enum { ITEMS_MAX = 64 };

typedef struct Item {
    const Logical *leaf;
    Exprs conds;
    Part part;
    uint64_t leaves; /* that it has taken in; 0: another has taken it */
} Item;

typedef struct Tie {
    const Expr *cond;
    uint64_t leaves;
} Tie;

typedef struct Joining {
    Cutter *c;
    PLAN_VEC(Item) items;
    Exprs conds;
    PLAN_VEC(Tie) ties;
} Joining;

static uint64_t bit(uint32_t leaf)
{
    return UINT64_C(1) << leaf;
}

/* ---- leaves and conditions ---- */

static bool is_free(const Logical *l, const Exprs *conds)
{
    const Expr *on = l->kind == LOGICAL_JOIN ? l->u.join.condition : NULL;
    return l->kind == LOGICAL_JOIN && !l->u.join.lateral && (on == NULL || !(on->facts & EXPR_HAS_VOLATILE)) &&
           pair_reduced(l, conds) == LOGICAL_INNER;
}

/*
 * Flattens a tree of inner joins into items and conditions. At least `waiting` more leaves will follow. Conditions from
 * further down come first, since they may keep the others from failing.
 */
static Status collect(Joining *j, const Logical *l, uint32_t waiting)
{
    Exprs conds = {0};
    TRY(plan_deeper(&j->c->p));
    if (j->items.n + waiting + 2 > ITEMS_MAX || !is_free(l, &j->conds)) {
        const Item item = {.leaf = l, .leaves = bit(j->items.n)};
        return ADD(j->c, &j->items, item);
    }
    TRY(tree_conjuncts(j->c, l->u.join.condition, &conds));
    TRY(plan_append(&j->c->p, &conds, &j->conds));
    j->conds = conds;
    TRY(collect(j, l->left, waiting + 1));
    return collect(j, l->right, waiting);
}

static Status leaves_of(const Joining *j, const Expr *e, uint64_t *out)
{
    *out = 0;
    for (uint32_t i = 0; i < j->items.n; i++) {
        Named named;
        TRY(tree_names(j->c, e, &j->items.v[i].leaf->columns, &named));
        *out |= named.own ? bit(i) : 0;
    }
    return ST_OK;
}

typedef struct OfLeaf {
    const Joining *j;
    uint64_t leaf;
} OfLeaf;

static Status is_of_leaf(void *arg, const Expr *e, bool *out)
{
    const OfLeaf *of = arg;
    uint64_t leaves;
    TRY(leaves_of(of->j, e, &leaves));
    *out = leaves == of->leaf;
    return ST_OK;
}

static Status deal_condition(Joining *j, const Expr *e)
{
    uint64_t leaves;
    TRY(leaves_of(j, e, &leaves));
    for (uint32_t i = 0; i < j->items.n; i++) {
        const Expr *part = NULL;
        if (leaves == bit(i)) {
            return ADD(j->c, &j->items.v[i].conds, e);
        }
        TRY(leaves & bit(i) ? or_restrict(&j->c->p, e, is_of_leaf, &(OfLeaf){j, bit(i)}, &part) : ST_OK);
        TRY(part != NULL ? ADD(j->c, &j->items.v[i].conds, part) : ST_OK);
    }
    return ADD(j->c, &j->ties, ((Tie){e, leaves}));
}

/* ---- a = 1 and a = b give b = 1, which pins b's table if b is its key, and may guard that table's conditions ---- */

typedef struct Known {
    ColumnId column;
    const Expr *value;
    uint32_t colocation; /* of which the column that was compared is a key; 0: none */
} Known;
typedef PLAN_VEC(Known) Knowns;

static uint32_t colocation_of_key(const Joining *j, ColumnId id, uint32_t *out_item)
{
    for (uint32_t i = 0; i < j->items.n; i++) {
        const Logical *leaf = j->items.v[i].leaf;
        int16_t attribute = 0;
        const Logical *scan = columns_find(&leaf->columns, id) != NO_COLUMN ? tree_scan_of(leaf, id, &attribute) : NULL;
        const CatRelation *rel = scan != NULL ? scan->u.scan.relation : NULL;
        if (rel != NULL && cat_is_distributed(rel) && rel->placement->key == attribute) {
            *out_item = i;
            return colocation_of(rel)->id;
        }
    }
    return 0;
}

static bool is_known(const Knowns *known, ColumnId id)
{
    for (uint32_t i = 0; i < known->n; i++) {
        if (known->v[i].column == id) {
            return true;
        }
    }
    return false;
}

static Status find_values(Joining *j, Knowns *out)
{
    for (uint32_t i = 0; i < j->conds.n; i++) {
        const Expr *e = j->conds.v[i];
        for (uint32_t side = 0; side < 2 && is_key_equality(e) && build_is_movable(e); side++) {
            const Expr *column = key_operand(e->args[side]), *value = e->args[1 - side];
            uint64_t leaves;
            uint32_t item;
            TRY(leaves_of(j, value, &leaves));
            if (column->kind == EXPR_COLUMN && leaves == 0 && !is_known(out, column->u.column)) {
                TRY(ADD(j->c, out, ((Known){column->u.column, value, colocation_of_key(j, column->u.column, &item)})));
            }
        }
    }
    return ST_OK;
}

/* Has the column's item a condition that may fail? */
static bool needs_guard(const Joining *j, ColumnId id, uint32_t *out_item)
{
    for (uint32_t i = 0; i < j->items.n; i++) {
        const Item *item = &j->items.v[i];
        for (uint32_t k = 0; k < item->conds.n; k++) {
            if (build_may_fail(item->conds.v[k]) && columns_find(&item->leaf->columns, id) != NO_COLUMN) {
                *out_item = i;
                return true;
            }
        }
    }
    return false;
}

static Status imply_value(Joining *j, Known from, const Expr *operand, Knowns *known)
{
    const Expr *column = key_operand(operand), *cond = NULL;
    uint32_t item = 0;
    if (column->kind != EXPR_COLUMN || is_known(known, column->u.column)) {
        return ST_OK;
    }
    /* Texts of different types share shards, but differ in what is equal. */
    const Oid family = shard_key_family(operand->type.oid);
    if (family == OID_TEXT && (operand->type.oid != from.value->type.oid || operand->type.oid == OID_BPCHAR)) {
        return ST_OK;
    }
    const uint32_t colocation = colocation_of_key(j, column->u.column, &item);
    if ((colocation != 0 && colocation != from.colocation) || needs_guard(j, column->u.column, &item)) {
        TRY(key_equality(j->c, operand, from.value, false, &cond));
    }
    TRY(cond != NULL ? ADD(j->c, &j->items.v[item].conds, cond) : ST_OK);
    return ADD(j->c, known, ((Known){column->u.column, from.value, from.colocation}));
}

static Status imply_values(Joining *j)
{
    Knowns known = {0};
    TRY(find_values(j, &known));
    for (uint32_t k = 0; k < known.n; k++) {
        for (uint32_t i = 0; i < j->ties.n; i++) {
            const Expr *e = j->ties.v[i].cond;
            for (uint32_t side = 0; side < 2 && is_key_equality(e); side++) {
                const Expr *column = key_operand(e->args[side]);
                const bool meets = column->kind == EXPR_COLUMN && column->u.column == known.v[k].column;
                TRY(meets ? imply_value(j, known.v[k], e->args[1 - side], &known) : ST_OK);
            }
        }
    }
    return ST_OK;
}

/* ---- joining items ---- */

static Status pair_of(Joining *j, const Item *a, const Item *b, Pair *out)
{
    *out = (Pair){.kind = LOGICAL_INNER};
    for (uint32_t i = 0; i < j->ties.n; i++) {
        const Tie *t = &j->ties.v[i];
        const bool ties = (t->leaves & a->leaves) && (t->leaves & b->leaves) && !(t->leaves & ~(a->leaves | b->leaves));
        TRY(ties ? ADD(j->c, &out->conds, t->cond) : ST_OK);
    }
    return ST_OK;
}

static bool is_equated(const Pair *pair, const Logical *tree, const Logical *scan, int16_t attribute)
{
    for (uint32_t i = 0; i < pair->conds.n; i++) {
        const Expr *e = pair->conds.v[i];
        for (uint32_t side = 0; side < 2 && is_key_equality(e); side++) {
            const Expr *column = key_operand(e->args[side]);
            int16_t found = 0;
            if (column->kind == EXPR_COLUMN && tree_scan_of(tree, column->u.column, &found) == scan &&
                found == attribute) {
                return true;
            }
        }
    }
    return false;
}

/* Has a row at most one partner in the tree? */
static bool is_looked_up(const Pair *pair, const Logical *tree)
{
    const Logical *scan = tree;
    while (scan->kind == LOGICAL_FILTER || scan->kind == LOGICAL_PROJECT || scan->kind == LOGICAL_LIMIT) {
        scan = scan->left;
    }
    const CatRelation *rel = scan->kind == LOGICAL_SCAN ? scan->u.scan.relation : NULL;
    for (uint32_t i = 0; rel != NULL && i < rel->n_indexes; i++) {
        const CatIndex *x = &rel->indexes[i];
        bool all = x->unique && x->computed == NULL;
        for (uint32_t k = 0; k < x->n_keys && all; k++) {
            all = is_equated(pair, tree, scan, x->columns[k].attnum);
        }
        if (all) {
            return true;
        }
    }
    return false;
}

/* A condition `shared = key`: two columns of one type, of which the second is a distribution key. */
typedef struct KeyTie {
    const Expr *cond, *key;
    uint64_t run;  /* the shared column and the key's colocation */
    uint32_t at;   /* in Joining.conds */
    uint32_t item; /* of the key */
} KeyTie;
typedef PLAN_VEC(KeyTie) KeyTies;

static Status add_key_ties(Joining *j, uint32_t at, KeyTies *io_ties)
{
    const Expr *e = j->conds.v[at];
    if (!is_key_equality(e) || e->args[0]->kind != EXPR_COLUMN || e->args[1]->kind != EXPR_COLUMN ||
        e->args[0]->type.oid != e->args[1]->type.oid || e->args[0]->type.collation != e->args[1]->type.collation) {
        return ST_OK;
    }
    uint32_t items[2] = {0};
    const uint32_t colocations[] = {colocation_of_key(j, e->args[0]->u.column, &items[0]),
                                    colocation_of_key(j, e->args[1]->u.column, &items[1])};
    for (uint32_t side = 0; side < 2 && colocations[0] != colocations[1]; side++) {
        const uint64_t run = (uint64_t)e->args[1 - side]->u.column << 32 | colocations[side];
        TRY(colocations[side] != 0 ? ADD(j->c, io_ties, ((KeyTie){e, e->args[side], run, at, items[side]})) : ST_OK);
    }
    return ST_OK;
}

static int compare_key_ties(const void *a, const void *b, void *arg)
{
    (void)arg;
    const KeyTie *x = a, *y = b;
    return x->run != y->run ? (x->run > y->run) - (x->run < y->run) : (x->at > y->at) - (x->at < y->at);
}

static bool is_replaced(const Joining *j, const KeyTie *tie)
{
    return j->conds.v[tie->at] != tie->cond;
}

/*
 * Replaces the condition of `second` by a direct equality of the two keys. One of them must be unique, or the join of
 * their tables could give far more rows than the whole.
 */
static Status tie_to(Joining *j, const KeyTie *first, const KeyTie *second)
{
    const Expr *direct = NULL;
    Pair pair = {.kind = LOGICAL_INNER};
    if (second->item == first->item || is_replaced(j, second)) {
        return ST_OK;
    }
    TRY(key_equality(j->c, first->key, second->key, false, &direct));
    TRY(direct != NULL ? ADD(j->c, &pair.conds, direct) : ST_OK);
    if (is_looked_up(&pair, j->items.v[first->item].leaf) || is_looked_up(&pair, j->items.v[second->item].leaf)) {
        j->conds.v[second->at] = direct;
    }
    return ST_OK;
}

/*
 * `x = a.key AND x = b.key` becomes `x = a.key AND a.key = b.key`, so that colocated a and b join in their groups. A
 * condition is compared only with those of its run, and there with one of each item.
 */
static Status tie_colocated_keys(Joining *j)
{
    KeyTies ties = {0};
    uint64_t tried = 0; /* items of this run */
    for (uint32_t i = 0; i < j->conds.n; i++) {
        TRY(add_key_ties(j, i, &ties));
    }
    TRY(sort_array(j->c->p.cx, ties.v, ties.n, sizeof *ties.v, compare_key_ties, NULL));
    for (uint32_t i = 0; i < ties.n; i++) {
        const KeyTie *first = &ties.v[i];
        if (i == 0 || ties.v[i - 1].run != first->run) {
            tried = 0;
        }
        if (is_replaced(j, first) || (tried & bit(first->item)) != 0) {
            continue;
        }
        tried |= bit(first->item);
        for (uint32_t k = i + 1; k < ties.n && ties.v[k].run == first->run; k++) {
            TRY(tie_to(j, first, &ties.v[k]));
        }
    }
    return ST_OK;
}

/* From the most wanted way for an item to join a remote one. */
typedef enum Way { WAY_COLOCATED, WAY_LOOKUP, WAY_SENT, WAY_COPIES, WAY_UNTIED, WAY_COUNT } Way;

static Status try_way(Joining *j, Way way, Item *a, Item *b, bool *out_done)
{
    const bool has_copies = b->part.spread.site == SITE_ANY;
    double rows = 0;
    Pair pair;
    TRY(pair_of(j, a, b, &pair));
    TRY(way == WAY_UNTIED && a->part.anchors == 0 ? estimate_rows(j->c, b->part.tree, &rows) : ST_OK);
    const bool suits = way == WAY_COLOCATED ? part_is_remote(&b->part)
                       : way == WAY_LOOKUP  ? has_copies && is_looked_up(&pair, b->part.tree)
                       : way == WAY_UNTIED  ? rows <= 1
                                            : pair.conds.n > 0 && has_copies == (way == WAY_COPIES);
    *out_done = false;
    TRY(suits ? pair_join(j->c, &pair, &a->part, &b->part, &a->part, out_done) : ST_OK);
    TRY(suits && !*out_done && way >= WAY_SENT ? pair_send(j->c, &pair, &a->part, &b->part, false, &a->part, out_done)
                                               : ST_OK);
    if (*out_done) {
        a->leaves |= b->leaves;
        b->leaves = 0;
    }
    return ST_OK;
}

/* Finds the remote item whose rows are changed or locked, or else the largest. *out is NULL if none is remote. */
static Status find_host(Joining *j, Item **out)
{
    double most = -1;
    *out = NULL;
    for (Item *item = j->items.v; item < j->items.v + j->items.n; item++) {
        double rows = 0;
        if (item->leaves == 0 || !part_is_remote(&item->part)) {
            continue;
        }
        if (item->part.anchors > 0) {
            *out = item;
            return ST_OK;
        }
        TRY(estimate_rows(j->c, item->part.tree, &rows));
        if (rows > most) {
            *out = item;
        }
        most = MAX(rows, most);
    }
    return ST_OK;
}

static Status join_one(Joining *j, bool *out_done)
{
    Item *const end = j->items.v + j->items.n, *host = NULL;
    *out_done = false;
    for (Way way = WAY_COLOCATED; way < WAY_COUNT && !*out_done; way++) {
        TRY(way == WAY_SENT ? find_host(j, &host) : ST_OK);
        for (Item *a = j->items.v; a < end && !*out_done; a++) {
            const bool leads = a->leaves != 0 && part_is_remote(&a->part) && (way < WAY_SENT || a == host);
            for (Item *b = j->items.v; leads && b < end && !*out_done; b++) {
                TRY(b != a && b->leaves != 0 ? try_way(j, way, a, b, out_done) : ST_OK);
            }
        }
    }
    return ST_OK;
}

static Status join_rest(Joining *j, Part *out)
{
    Item *all = NULL;
    for (Item *item = j->items.v; item < j->items.v + j->items.n; item++) {
        Pair pair;
        bool done = false;
        if (item->leaves == 0 || all == NULL) {
            if (item->leaves != 0) {
                all = item;
            }
            continue;
        }
        TRY(pair_of(j, all, item, &pair));
        const bool has_copies = all->part.spread.site == SITE_ANY && item->part.spread.site == SITE_ANY;
        TRY(has_copies ? pair_join(j->c, &pair, &all->part, &item->part, &all->part, &done) : ST_OK);
        TRY(done ? ST_OK : pair_join_here(j->c, &pair, &all->part, &item->part, &all->part));
        all->leaves |= item->leaves;
    }
    ASSERT(all != NULL);
    *out = all->part;
    return ST_OK;
}

Status cut_join(Cutter *c, const Logical *l, const Exprs *conds, Part *out)
{
    Joining j = {.c = c, .conds = *conds};
    Exprs untied = {0};
    if (!is_free(l, conds)) {
        return cut_pair(c, l, conds, out);
    }
    TRY(collect(&j, l, 0));
    TRY(tie_colocated_keys(&j));
    for (uint32_t i = 0; i < j.conds.n; i++) {
        TRY(deal_condition(&j, j.conds.v[i]));
    }
    TRY(imply_values(&j));
    for (Item *item = j.items.v; item < j.items.v + j.items.n; item++) {
        TRY(cut(c, item->leaf, &item->conds, &item->part));
    }
    for (bool done = true; done;) {
        TRY(join_one(&j, &done));
    }
    TRY(join_rest(&j, out));
    for (uint32_t i = 0; i < j.ties.n; i++) {
        TRY(j.ties.v[i].leaves == 0 ? ADD(c, &untied, j.ties.v[i].cond) : ST_OK);
    }
    return part_apply(c, out, &untied);
}
