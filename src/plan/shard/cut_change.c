/*
 * plan/shard/cut_change.c: UPDATE, DELETE and MERGE, and the tools with which INSERT is cut.
 *
 * A change runs in the groups of its table with all its joins and subqueries, so that a second look at a row finds everything there.
 */
#include "plan/build.h"
#include "plan/shard/cutter.h"

static const Exprs no_conds;

/* ---- split.h ---- */

const ExprBuilder *split_builder(const Cutter *c)
{
    return &c->p.b;
}

static Status keep_part(Cutter *c, const Part *part, Part **out_part)
{
    *out_part = arena_copy(c->p.b.arena, part, sizeof *part);
    return *out_part != NULL ? ST_OK : plan_nomem(&c->p);
}

Status split_part(Cutter *c, const Logical *l, Part **out_part)
{
    Part part;
    TRY(cut_settled(c, l, &no_conds, &part));
    return keep_part(c, &part, out_part);
}

Status split_gathered(Cutter *c, Part *part, Logical **out_tree)
{
    TRY(part_gather(c, part));
    *out_tree = part->tree;
    return ST_OK;
}

Status split_expr(Cutter *c, const Part *over, const Expr *e, const Expr **out_expr)
{
    const Part here = {.tree = over != NULL ? over->tree : NULL, .spread = {.site = SITE_COORDINATOR}};
    TRY(fit_expr(c, &here, e, 0, &e));
    return finish_expr(&(Finishing){.c = c}, e, out_expr);
}

bool split_is_placed_by(const Cutter *c, const Part *part, const CatRelation *rel, const Expr *key)
{
    const Spread table = spread_of_target(c, rel), *s = &part->spread;
    const Key *k = key != NULL && spread_same_shards(s, &table) ? spread_key(s, key) : NULL;
    return (k != NULL && k->is_exact) || (table.site == SITE_GROUP && s->site == SITE_GROUP && table.group == s->group);
}

Status split_fits(Cutter *c, const Part *part, const Expr *e, bool *out_fits)
{
    TRY(fit_expr(c, part, e, 0, &e));
    *out_fits = e != NULL;
    return ST_OK;
}

Status split_fed_part(Cutter *c, const CatRelation *rel, const LogicalColumns *columns, uint32_t key, Part **out_part)
{
    Part part = {.spread = spread_of_target(c, rel)};
    Sent *sent;
    TRY(sent_new(c, columns, NULL, key, &sent));
    part.tree = sent->scan;
    if (part.spread.site == SITE_SHARDS && key != CALL_NO_KEY) {
        TRY(spread_add_key(c, &part.spread, (Key){.id = columns->v[key].id, .is_exact = true}));
    }
    return keep_part(c, &part, out_part);
}

static bool updates_key(const LogicalModify *m, int16_t key)
{
    bool updates = false;
    for (uint32_t i = 0; m->kind == LOGICAL_UPDATE && i < m->n_set; i++) {
        updates |= m->set[i].attribute == key;
    }
    for (uint32_t i = 0; m->merge != NULL && i < m->merge->n_whens; i++) {
        updates |= m->merge->whens[i].action != NULL && updates_key(m->merge->whens[i].action, key);
    }
    return updates;
}

/*
 * The group refuses a row that is not its own, so the keys of the new row and of one that conflicts with it are its
 * keys. Only an UPDATE that sets the key may take a row elsewhere.
 */
Status split_change(Cutter *c, const Logical *modify, Part *io_part)
{
    const LogicalModify *m = &modify->u.modify;
    Spread *s = &io_part->spread;
    ASSERT(part_is_remote(io_part));
    if (s->site == SITE_SHARDS) {
        const int key = m->relation->placement->key - 1;
        TRY(updates_key(m, m->relation->placement->key) ? ST_OK
                                                        : spread_add_key(c, s, (Key){.id = m->row_columns[key]}));
        if (m->conflict != NULL && m->conflict->existing != NULL) {
            TRY(spread_add_key(c, s, (Key){.id = m->conflict->existing[key]}));
        }
        c->changes_unpinned |= m->kind != LOGICAL_INSERT && s->pins == NULL;
    }
    TRY(fit_node(c, io_part, modify, FIT_FORCED, &io_part->tree));
    io_part->anchors = 0;
    s->keys = NULL;
    s->relation = m->relation;
    return ST_OK;
}

Status split_call(Cutter *c, Part *part, FragmentCall *out_call)
{
    LogicalQuery *q;
    Making m;
    TRY(tree_as_query(c, NULL, part->tree, &q));
    TRY(fragment_begin(c, q, &m));
    return fragment_end(c, &m, out_call);
}

/* ---- MERGE ---- */

/*
 * Finds the expression over the source's columns that ON equates with the target's key. *out is NULL if there is none.
 */
static Status source_key(Cutter *c, const Exprs *on, const Part *target, const Expr **out)
{
    *out = NULL;
    for (uint32_t i = 0; i < on->n && *out == NULL; i++) {
        const Expr *e = on->v[i];
        for (uint32_t side = 0; side < 2 && is_key_equality(e) && !(e->facts & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBLINK));
             side++) {
            Named named;
            TRY(tree_names(c, e->args[1 - side], &target->tree->columns, &named));
            if (!named.own && spread_key(&target->spread, e->args[side]) != NULL) {
                *out = e->args[1 - side];
            }
        }
    }
    return ST_OK;
}

/*
 * Returns whether an INSERT clause omits the distribution key or gives a volatile one. Such a key has nothing to do
 * with the group that finds no match.
 */
static bool inserts_unrelated_key(const LogicalModify *m)
{
    for (uint32_t i = 0; i < m->merge->n_whens; i++) {
        const LogicalModify *action = m->merge->whens[i].action;
        bool is_given = action == NULL || action->kind != LOGICAL_INSERT;
        for (uint32_t k = 0; !is_given && k < action->n_set; k++) {
            is_given = action->set[k].attribute == m->relation->placement->key &&
                       !(action->set[k].value->facts & EXPR_HAS_VOLATILE);
        }
        if (!is_given) {
            return true;
        }
    }
    return false;
}

static Status refuse_merge(Cutter *c, const CatRelation *rel)
{
    return placement_refuse(c->p.cx, "Compare the distribution key with \"=\" in ON, and insert that same value.",
                            "MERGE cannot tell in which group to insert into distributed table \"%s\"", rel->name);
}

/* Brings each row of the source to one group, or to all if only matches count. */
static Status place_source(Cutter *c, const LogicalModify *m, const Pair *pair, Part *source, const Part *target,
                           Spread *out)
{
    const bool inserts = pair->kind == LOGICAL_LEFT;
    const Expr *key;
    bool can;
    if (inserts && target->spread.site == SITE_SHARDS && inserts_unrelated_key(m)) {
        return refuse_merge(c, m->relation);
    }
    TRY(pair_spread(c, pair, source, target, out, &can));
    if (can) {
        return ST_OK;
    }
    TRY(source_key(c, &pair->conds, target, &key));
    TRY(part_send(c, source, &target->spread, spread_is_single(&target->spread) ? NULL : key));
    if (part_is_remote(source)) {
        *out = source->spread;
        return spread_add_key(c, out, (Key){.id = target->spread.keys->id});
    }
    TRY(pair_spread(c, pair, source, target, out, &can));
    return can ? ST_OK : refuse_merge(c, m->relation);
}

/*
 * Cuts the join of the MERGE `l` so that it runs where the target's rows are. The join keeps its whole condition, which
 * MERGE tests again for a row that others have changed.
 */
static Status cut_merge_join(Cutter *c, const Logical *l, Part *out)
{
    const Logical *join = l->left;
    Pair pair = {.kind = join->u.join.kind};
    Exprs on_target = {0};
    Part source, target;
    if (l->u.modify.merge->has_source != NULL && site_is_remote(spread_of_target(c, l->u.modify.relation).site)) {
        return placement_refuse(
            c->p.cx, "Use a separate UPDATE or DELETE with NOT EXISTS.",
            "WHEN NOT MATCHED BY SOURCE is not supported for \"%s\", whose rows are in other groups",
            l->u.modify.relation->name);
    }
    TRY(tree_conjuncts(c, join->u.join.condition, &pair.conds));
    for (uint32_t i = 0; i < pair.conds.n; i++) {
        const Expr *e = pair.conds.v[i];
        Named named;
        TRY(tree_names(c, e, &join->right->columns, &named));
        const bool filters = named.own && !named.other && l->u.modify.merge->has_source == NULL;
        TRY(filters && build_is_simple(e) ? ADD(c, &on_target, e) : ST_OK);
    }
    TRY(cut_settled(c, join->left, &no_conds, &source));
    TRY(cut_settled(c, join->right, &on_target, &target));
    TRY(l->u.modify.relation->kind == 'v' ? part_gather(c, &target) : ST_OK); /* its triggers run here */
    *out = target;
    TRY(part_is_remote(&target) ? place_source(c, &l->u.modify, &pair, &source, &target, &out->spread)
                                : part_gather(c, &source));
    TRY(tree_over(c, join, source.tree, target.tree, &out->tree));
    return fit_expr(c, out, join->u.join.condition, FIT_CONDITION, &out->tree->u.join.condition);
}

/* ---- all changes ---- */

Status cut_change(Cutter *c, const Logical *l, Part *out)
{
    ASSERT(l->kind == LOGICAL_MODIFY);
    const LogicalModify *m = &l->u.modify;
    const uint32_t n_anchors = c->anchors.n;
    const bool is_remote = site_is_remote(spread_of_target(c, m->relation).site);
    if (m->kind == LOGICAL_INSERT && is_remote) {
        *out = (Part){.spread = {.site = SITE_COORDINATOR}};
        return split_insert(c, l, &out->tree);
    }
    if (logical_changes_by_address(m->kind, m->relation)) {
        int16_t attribute;
        TRY(ADD(c, &c->anchors, ((Anchor){tree_scan_of(l->left, m->row, &attribute)})));
    }
    TRY(m->kind == LOGICAL_MERGE ? cut_merge_join(c, l, out) : cut_settled(c, l->left, &no_conds, out));
    c->anchors.n = n_anchors;
    if (is_remote) {
        return split_change(c, l, out);
    }
    TRY(part_gather(c, out));
    out->anchors = 0;
    return part_put(c, l, out);
}
