/*
 * plan/shard/part.c: testing conditions on a part, and moving its rows to the coordinator or to groups.
 */
#include <math.h>

#include "plan/build.h"
#include "plan/shard/cutter.h"

static const Exprs no_conds;

/* ---- conditions ---- */

/* What may guard comes before what may fail. The planner of each site orders its own conditions again (conditions.c). */
typedef enum Turn { TURN_SIMPLE, TURN_COMPUTED, TURN_SUBQUERY, TURN_FAILING, TURN_CORRELATED, TURN_COUNT } Turn;

static Turn turn_of(const Expr *e)
{
    if (build_is_correlated(e)) {
        return TURN_CORRELATED;
    }
    if (build_may_fail(e) || (e->facts & EXPR_HAS_VOLATILE)) {
        return TURN_FAILING;
    }
    return e->facts & EXPR_HAS_SUBLINK ? TURN_SUBQUERY : build_is_simple(e) ? TURN_SIMPLE : TURN_COMPUTED;
}

/* What names outer columns waits as long as the part may still be sent or joined with one that is pulled once. */
static Status waits(Cutter *c, const Part *part, const Expr *e, bool *out)
{
    Named named = {0};
    const Site site = part->spread.site;
    if (site == SITE_COORDINATOR || (site == SITE_ANY && c->pulls_once)) {
        TRY(tree_names(c, e, &part->tree->columns, &named));
    }
    *out = named.other;
    return ST_OK;
}

/* Is there a condition that names none of the part's columns? It may keep a key's value from failing. */
static Status has_gate(Cutter *c, const Part *part, const Exprs *conds, bool *out)
{
    *out = false;
    for (uint32_t i = 0; i < conds->n && !*out && part->spread.site == SITE_SHARDS; i++) {
        Named named;
        TRY(tree_names(c, conds->v[i], &part->tree->columns, &named));
        *out = !named.own;
    }
    return ST_OK;
}

static bool has_failing_operand(const Expr *cond)
{
    bool has = false;
    for (uint32_t i = 0; i < cond->nargs; i++) {
        has |= !expr_is_leakproof(cond->args[i]);
    }
    return has;
}

/*
 * Adds a filter for the conditions that can run at the part's site, and leaves the rest pending. A condition that may
 * fail never overtakes one that stays behind, which may be its guard. Pins need the same care, since the coordinator
 * computes them before any condition is tested.
 */
static Status apply(Cutter *c, Part *io, const Exprs *conds, bool is_last)
{
    Exprs all = {0}, now = {0}, rest = {0};
    TRY(plan_append(&c->p, &all, &io->pending));
    TRY(plan_append(&c->p, &all, conds));
    bool is_gated;
    TRY(has_gate(c, io, &all, &is_gated));
    for (Turn turn = TURN_SIMPLE; turn < TURN_COUNT; turn++) {
        for (uint32_t i = 0; i < all.n; i++) {
            const Expr *e = all.v[i], *fitted = NULL;
            if (turn_of(e) != turn) {
                continue;
            }
            bool stays = (turn == TURN_COMPUTED || turn == TURN_FAILING) && rest.n > 0;
            TRY(stays || is_last ? ST_OK : waits(c, io, e, &stays));
            TRY(stays ? ST_OK : fit_expr(c, io, e, FIT_CONDITION, &fitted));
            TRY(fitted != NULL ? ADD(c, &now, fitted) : ADD(c, &rest, e));
            TRY(fitted != NULL && !(is_gated && has_failing_operand(fitted)) ? spread_learn(c, io, fitted) : ST_OK);
        }
    }
    io->pending = rest;
    return tree_filter(c, &now, &io->tree);
}

Status part_apply(Cutter *c, Part *io, const Exprs *conds)
{
    return conds->n > 0 || io->pending.n > 0 ? apply(c, io, conds, false) : ST_OK;
}

Status part_settle(Cutter *c, Part *io)
{
    TRY(io->pending.n > 0 ? apply(c, io, &no_conds, true) : ST_OK);
    if (io->pending.n > 0) {
        TRY(part_move(c, io, NULL, NULL));
        TRY(apply(c, io, &no_conds, true));
    }
    ASSERT(io->pending.n == 0);
    return ST_OK;
}

/* ---- to the coordinator ---- */

static Status gather(Cutter *c, Part *io, const RemoteOrder *order, uint32_t n_order)
{
    if (part_is_remote(io)) {
        Gathered *g = ARENA_NEW(c->p.b.arena, Gathered);
        TRY(io->anchors > 0 ? lock_refuse_spread(c) : g != NULL ? ST_OK : plan_nomem(&c->p));
        const Spread *s = &io->spread;
        ASSERT(s->site == SITE_GROUP || s->is_divided || (s->pins != NULL && s->pins->next == NULL)); /* S1 */
        *g = (Gathered){.remote = {.order = order, .n_order = n_order}, .tree = io->tree, .spread = io->spread};
        TRY(tree_node(c, LOGICAL_REMOTE, NULL, NULL, &io->tree));
        io->tree->columns = g->tree->columns;
        io->tree->u.remote = &g->remote;
    }
    io->spread = (Spread){.site = SITE_COORDINATOR};
    io->is_unsettled = false;
    return ST_OK;
}

Status part_gather(Cutter *c, Part *io)
{
    return gather(c, io, NULL, 0);
}

static uint32_t sort_column(const Part *part, const LogicalSort *key)
{
    const Expr *e = expr_without_collate(key->key);
    const uint32_t at = e->kind == EXPR_COLUMN ? columns_find(&part->tree->columns, e->u.column) : NO_COLUMN;
    const bool compares = at != NO_COLUMN && rep_same(&part->tree->columns.v[at].type, &key->key->type) &&
                          type_compare(&key->key->type) != NULL;
    return compares ? at : NO_COLUMN;
}

bool part_can_merge(const Part *part, const Logical *sort)
{
    for (uint32_t i = 0; i < sort->u.sort.n; i++) {
        if (sort_column(part, &sort->u.sort.keys[i]) == NO_COLUMN) {
            return false;
        }
    }
    return true;
}

Status part_gather_sorted(Cutter *c, Part *io, const Logical *sort)
{
    RemoteOrder *order = ARENA_ARRAY(c->p.b.arena, RemoteOrder, sort->u.sort.n);
    if (order == NULL) {
        return plan_nomem(&c->p);
    }
    for (uint32_t i = 0; i < sort->u.sort.n; i++) {
        const LogicalSort *key = &sort->u.sort.keys[i];
        order[i] = (RemoteOrder){sort_column(io, key), key->key->type, {key->descending, key->nulls_first}};
        ASSERT(order[i].column != NO_COLUMN);
    }
    return gather(c, io, order, sort->u.sort.n);
}

Status part_put(Cutter *c, const Logical *l, Part *io)
{
    Logical *node;
    ASSERT(io->pending.n == 0);
    TRY(fit_node(c, io, l, 0, &node));
    if (node == NULL) {
        TRY(part_gather(c, io));
        TRY(fit_node(c, io, l, 0, &node));
    }
    io->tree = node;
    return ST_OK;
}

/* ---- to the groups ---- */

Status sent_new(Cutter *c, const LogicalColumns *columns, const LogicalQuery *source, uint32_t key, Sent **out)
{
    Sent *sent = ARENA_NEW(c->p.b.arena, Sent);
    const char *name = arena_printf(c->p.b.arena, "input%u", c->sents.n + 1);
    double rows = 0;
    if (sent == NULL || name == NULL) {
        return plan_nomem(&c->p);
    }
    *sent = (Sent){.source = source, .key = key};
    TRY(source != NULL ? estimate_rows(c, source->root, &rows) : ST_OK);
    TRY(tree_node(c, LOGICAL_INPUT, NULL, NULL, &sent->scan));
    sent->scan->columns = *columns;
    sent->scan->u.transition_table = name;
    sent->scan->u.input_rows = (uint64_t)fmin(rows, 1e15);
    *out = sent;
    return ADD(c, &c->sents, sent);
}

Sent *sent_of(const Cutter *c, const Logical *l)
{
    for (uint32_t i = 0; l->kind == LOGICAL_INPUT && i < c->sents.n; i++) {
        if (c->sents.v[i]->scan->u.transition_table == l->u.transition_table) {
            return c->sents.v[i];
        }
    }
    return NULL;
}

/* Makes the part compute `key` as a last column, and appends a matching column to those of the input. */
static Status add_key_column(Cutter *c, Part *io, const Expr *key, LogicalColumns *io_columns)
{
    Exprs exprs = {0};
    Columns columns = {0};
    for (uint32_t i = 0; i < io_columns->n; i++) {
        const Expr *column;
        TRY(tree_column(c, &io_columns->v[i], &column));
        TRY(ADD(c, &exprs, column));
        TRY(ADD(c, &columns, io_columns->v[i]));
    }
    LogicalColumn last;
    TRY(split_new_column(c, &key->type, "key", &last));
    TRY(ADD(c, &exprs, key));
    TRY(ADD(c, &columns, last));
    *io_columns = (LogicalColumns){columns.v, columns.n};
    return tree_project(c, &exprs, &io->tree);
}

Status part_send(Cutter *c, Part *io, const Spread *to, const Expr *key)
{
    LogicalQuery *source;
    Sent *sent;
    bool travel;
    ASSERT(io->anchors == 0 && (key == NULL || to->site == SITE_SHARDS));
    TRY(part_gather(c, io));
    LogicalColumns columns = io->tree->columns;
    TRY(fit_columns(c, &columns, &travel));
    if (!travel) {
        return placement_refuse(c->p.cx, "Cast them to a permanent type.",
                                "values of a temporary type cannot be sent to other groups");
    }
    uint32_t at = CALL_NO_KEY;
    if (key != NULL) {
        key = key_operand(key);
        TRY(key->kind == EXPR_COLUMN ? ST_OK : add_key_column(c, io, key, &columns));
        at = key->kind == EXPR_COLUMN ? columns_find(&columns, key->u.column) : columns.n - 1;
        ASSERT(at != NO_COLUMN);
    }
    TRY(tree_as_query(c, NULL, io->tree, &source));
    TRY(sent_new(c, &columns, source, at, &sent));
    io->tree = sent->scan;
    if (key == NULL) {
        io->spread = (Spread){.site = SITE_ANY};
        return ST_OK;
    }
    io->spread = (Spread){.site = SITE_SHARDS, .relation = to->relation, .is_divided = true, .driver = sent};
    return spread_add_key(c, &io->spread, (Key){.id = columns.v[at].id, .is_exact = true});
}

/* ---- either way ---- */

/* Does the tree end in select lists that any site can compute, of which one may fail? */
static bool ends_in_failing_list(const Logical *l)
{
    bool may_fail = false;
    for (; l->kind == LOGICAL_PROJECT && !may_fail; l = l->left) {
        for (uint32_t i = 0; i < l->u.project.n; i++) {
            if (l->u.project.v[i]->facts & (EXPR_HAS_SUBLINK | EXPR_HAS_VOLATILE)) {
                return false;
            }
            may_fail |= build_may_fail(l->u.project.v[i]);
        }
    }
    return may_fail;
}

Status part_move(Cutter *c, Part *io, const Spread *to, const Expr *key)
{
    const Logical *list = io->tree;
    const Expr *below = NULL;
    TRY(plan_deeper(&c->p));
    bool is_later = part_is_remote(io) && ends_in_failing_list(list);
    if (is_later && key != NULL) {
        TRY(cut_definitions(c, list, &list->u.project, key, &below));
        is_later = below != NULL && below->kind == EXPR_COLUMN;
    }
    if (!is_later) {
        return to != NULL ? part_send(c, io, to, key) : part_gather(c, io);
    }
    io->tree = list->left;
    TRY(part_move(c, io, to, below));
    TRY(tree_over(c, list, io->tree, NULL, &io->tree));
    return spread_rename(c, &io->spread, &list->u.project, &list->columns);
}
