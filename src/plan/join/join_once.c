/*
 * plan/join/join_once.c: keeps other relations from multiplying the calls of a lateral function.
 *
 * A lateral leaf is the right side of a nested loop (J1), so it would run for each row of all leaves before it. In
 * `FROM t, unnest(t.parts) p, send(t.id)` that would be once for each part, although `send` names only `t`.
 *
 * Key idea: the join order stays as it is, so the function still runs only for rows that the earlier joins let through.
 * The rows of the relations that it names are numbered before anything repeats them. The loop runs its right side when
 * these numbers change, and otherwise reads the rows of the last run again (PhysicalJoin.row_numbers). If rows with
 * equal numbers might not be adjacent, the loop keeps the rows of every run (exec/repeat/memo.h).
 *
 * A relation that join conditions connect with the named ones does not count as repeating them. As in PostgreSQL, the
 * join order decides whether the function runs before or after such a join.
 */
#include "parse/ast.h"
#include "plan/build.h"
#include "plan/join/join.h"
#include "plan/walk.h"

enum { OID_ROW_NUMBER = 3100 };

/* ---- which leaves must not run too often ---- */

static void note_volatile(void *found, PhysicalExprs *exprs)
{
    for (uint32_t i = 0; i < exprs->n; i++) {
        *(bool *)found |= (exprs->exprs[i]->facts & EXPR_HAS_VOLATILE) != 0;
    }
}

/* Sets *io_found if the plan has a volatile expression, or a function in FROM whose calls matter. */
static Status find_calls_that_matter(const Planner *p, Physical *n, bool *io_found)
{
    TRY(plan_deeper(p));
    physical_each_exprs(n, note_volatile, io_found);
    if (n->kind == PHYSICAL_FUNCTION_SCAN || n->kind == PHYSICAL_SET_PROJECT) {
        *io_found |= build_calls_matter(&n->u.functions);
    }
    for (uint32_t i = 0; !*io_found && physical_child(n, i) != NULL; i++) {
        TRY(find_calls_that_matter(p, physical_child(n, i), io_found));
    }
    return ST_OK;
}

/* ---- which leaves repeat the named rows ---- */

/* Returns `leaves` together with all leaves whose columns they take, directly or through others. */
static uint64_t with_sources(const Group *g, uint64_t leaves)
{
    for (uint32_t i = g->n; i-- > 0;) { /* A leaf names only leaves before it. */
        if (leaves & join_bit(i)) {
            leaves |= g->v[i].named;
        }
    }
    return leaves;
}

/* Returns the leaves of `left` that join conditions connect with `named`, other than lateral leaves that depend on it. */
static uint64_t related_leaves(const Group *g, uint64_t named, uint64_t left)
{
    uint64_t candidates = left;
    for (uint64_t rest = left & ~named; rest != 0; rest &= rest - 1) {
        const uint64_t leaf = join_bit(join_first(rest));
        if (with_sources(g, leaf) & named) {
            candidates &= ~leaf;
        }
    }
    uint64_t related = named;
    for (uint64_t before = 0; before != related;) {
        before = related;
        for (uint32_t i = 0; i < g->edges.n; i++) {
            const uint64_t ends = g->edges.v[i].leaves;
            if ((ends & ~candidates) == 0 && (ends & related) != 0) {
                related |= with_sources(g, ends);
            }
        }
    }
    return related;
}

/* Returns the leaves of `left` that may repeat a row of the leaves `named`. */
static uint64_t repeating_leaves(const Group *g, uint64_t named, uint64_t left)
{
    uint64_t repeating = 0;
    for (uint64_t rest = left & ~related_leaves(g, named, left); rest != 0; rest &= rest - 1) {
        const Leaf *l = &g->v[join_first(rest)];
        const bool only_filters = l->kind == LOGICAL_SEMI || l->kind == LOGICAL_ANTI;
        if (!only_filters && !join_has_one_row_at_most(g->p, l->plan)) {
            repeating |= join_bit(join_first(rest));
        }
    }
    return repeating;
}

/* ---- where rows are numbered ---- */

/* Is a leaf of `named` read by an index for each row of the join's other side? It then has no plan of its own to number. */
static bool looks_up(const JoinTree *t, uint64_t named)
{
    return (t->method == JOIN_LOOKUP && (t->right->leaves & named) != 0) ||
           (t->method == JOIN_VALUES && (t->left->leaves & named) != 0);
}

/* Adds a number for each largest subtree of `t` that has a leaf of `named` and none of `repeating`. */
static Status choose_numbers(Group *g, const JoinTree *t, uint64_t named, uint64_t repeating, Leaf *io_leaf)
{
    if ((t->leaves & named) == 0) {
        return ST_OK;
    }
    if ((t->leaves & repeating) != 0 && !looks_up(t, named)) {
        TRY(choose_numbers(g, t->left, named, repeating, io_leaf));
        return choose_numbers(g, t->right, named, repeating, io_leaf);
    }
    for (uint32_t i = 0; i < g->numbered.n; i++) {
        if (g->numbered.v[i].tree == t) {
            return PUSH(g->p, &io_leaf->row_numbers, g->numbered.v[i].column);
        }
    }
    NumberedTree numbered = {.tree = t};
    TRY(plan_new_column(g->p, &numbered.column));
    TRY(PUSH(g->p, &g->numbered, numbered));
    return PUSH(g->p, &io_leaf->row_numbers, numbered.column);
}

static Status plan_leaf(Group *g, const JoinTree *left, Leaf *leaf)
{
    if (leaf->named == 0 || (leaf->kind != LOGICAL_INNER && leaf->kind != LOGICAL_LEFT)) {
        return ST_OK;
    }
    const uint64_t named = with_sources(g, leaf->named);
    const uint64_t repeating = repeating_leaves(g, named, left->leaves);
    if (repeating == 0 || looks_up(left, named)) {
        return ST_OK;
    }
    bool calls_matter = false;
    TRY(find_calls_that_matter(g->p, leaf->plan, &calls_matter));
    return calls_matter ? choose_numbers(g, left, named, repeating, leaf) : ST_OK;
}

Status join_plan_row_numbers(Group *g, const JoinTree *t)
{
    if (t->method == JOIN_LEAF) {
        return ST_OK;
    }
    TRY(plan_deeper(g->p));
    TRY(join_plan_row_numbers(g, t->left));
    if (t->right->method != JOIN_LEAF) {
        return join_plan_row_numbers(g, t->right);
    }
    return plan_leaf(g, t->left, &g->v[join_first(t->right->leaves)]);
}

/* ---- making the nodes ---- */

/* Puts `row_number() OVER ()` above *io, as the column `id`. */
static Status add_row_number(Planner *p, ColumnId id, Physical **io)
{
    const LogicalColumn column = {.id = id, .type = value_type_of(OID_INT8), .name = "row_number"};
    ExprAggregate *function = ARENA_NEW(p->b.arena, ExprAggregate);
    PhysicalWindowCall *call = ARENA_NEW(p->b.arena, PhysicalWindowCall);
    if (function == NULL || call == NULL) {
        return plan_nomem(p);
    }
    function->fn = fn_by_oid(OID_ROW_NUMBER);
    *call = (PhysicalWindowCall){.fn = WINDOW_ROW_NUMBER, .filter = -1};
    TRY(expr_aggregate(&p->b, EXPR_WINDOW, function, NULL, &column.type, -1, &call->expr));
    plan_column(p, id)->shown_as = call->expr;
    TRY(build_node(p, PHYSICAL_WINDOW, *io, NULL, io));
    (*io)->u.window = (PhysicalWindow){
        .frame = AST_FRAME_ROWS | AST_FRAME_START_UNBOUNDED_PRECEDING | AST_FRAME_END_CURRENT_ROW,
        .calls = call,
        .n_calls = 1,
    };
    (*io)->cost = (*io)->left->cost;
    return build_delivers(p, *io, &(LogicalColumns){&column, 1}, NULL);
}

Status join_number_rows(Group *g, const JoinTree *t, Physical **io)
{
    for (uint32_t i = 0; i < g->numbered.n; i++) {
        if (g->numbered.v[i].tree == t) {
            return add_row_number(g->p, g->numbered.v[i].column, io);
        }
    }
    return ST_OK;
}

/* Are the rows of `n` that have the same value in the column `number` certain to be adjacent? */
static bool is_grouped_by(const Physical *n, ColumnId number)
{
    for (;; n = n->left) {
        if (n->kind == PHYSICAL_WINDOW && n->ids[0] == number) {
            return true;
        }
        const bool is_plain_loop = n->kind == PHYSICAL_NESTED_LOOP && n->u.join.fallback == NULL;
        if (!is_plain_loop && n->kind != PHYSICAL_FILTER && n->kind != PHYSICAL_WINDOW) {
            return false;
        }
    }
}

Status join_run_once_per_row(Planner *p, const Leaf *leaf, Physical *loop)
{
    const ColumnIds *numbers = &leaf->row_numbers;
    ASSERT(numbers->n > 0 && loop->kind == PHYSICAL_NESTED_LOOP && loop->u.join.restarts);
    loop->u.join.row_numbers = arena_copy(p->b.arena, numbers->v, numbers->n * sizeof *numbers->v);
    loop->u.join.n_row_numbers = numbers->n;
    if (loop->u.join.row_numbers == NULL) {
        return plan_nomem(p);
    }
    loop->u.join.numbers_recur = numbers->n > 1 || !is_grouped_by(loop->left, numbers->v[0]);
    return ST_OK;
}
