/*
 * plan/join/join.h: what the files that join tables share. Private.
 *
 *   join.c         joins that hang together are one *group*: its leaves, and the conditions on them
 *   join_equal.c   what equalities say beside what is written
 *   join_order.c   in which order the leaves are joined: by estimates, nothing is built
 *   join_first.c   another order, when only the first rows are wanted
 *   join_sort_keys.c  which columns can stand for a sort key
 *   join_price.c   those estimates
 *   join_risk.c    what an order costs if they are too low
 *   join_stream.c  which scan a hash join's keys will filter
 *   join_method.c  making the nodes
 *   join_adapt.c   what a nested loop may change to while it runs
 *   join_once.c    keeps other leaves from multiplying the calls of a lateral function
 *   join_memo.c    which loops cache the rows of their right side
 *   join_extreme.c semi and anti joins on an inequality
 *   join_unique.c  left joins that may be dropped
 *   join_merge.c   merge joins: inputs in order
 *
 * Sets of leaves are masks. A leaf of kind INNER goes where it is cheapest. The right side of an outer, semi or anti join is one leaf too,
 * of that kind: it joins on its own, as the right side, once the leaves that it `needs` are there (J1). That is always legal, since what
 * is left of such a join may be joined with others before or after it.
 */
#ifndef RDB_PLAN_JOIN_H
#define RDB_PLAN_JOIN_H

#include "plan/join/join_extreme.h"
#include "plan/plan_int.h"

enum { LEAVES_MAX = 64, CLASSES_MAX = 63 };
enum { STRATEGY_LESS = 1, STRATEGY_EQUAL = 3, STRATEGY_GREATER = 5 }; /* of B+trees */

/* What finding a leaf's rows by an index costs, for one row of the other side of a join; or all of them, in the order of its keys. */
typedef struct Lookup {
    struct Lookup *next;
    uint64_t conds; /* that tie it to that side, as a number */
    double loops;   /* how often, roughly: later look-ups find pages that earlier ones have read */
    bool in_order;  /* the latter */
    bool found;     /* there is such an index */
    PhysicalCost cost;
} Lookup;

typedef struct Leaf {
    const Rel *rel;
    LogicalJoinKind kind; /* INNER; LEFT, SEMI, ANTI: it is the right side of such a join, */
    const Rel *join;      /* which is this one */
    Exprs conds;          /* that concern it alone, and are tested before it is joined */
    Exprs late; /* likewise, but a subquery runs for each row: tested where there are fewest (join_place_late) */
    const struct JoinTree *late_at;
    Physical *plan;
    Outer outer; /* lateral: what it takes from other leaves */
    uint64_t
        needs; /* leaves that must be there before: whose columns it takes, or its join's conditions name; 0: none */
    uint64_t near; /* leaves that conditions tie it to */
    bool lateral;
    bool unmatched_only;   /* as in PhysicalJoin */
    bool may_memoize;      /* it takes parameters, and its rows may be cached by them */
    bool for_each_row;     /* it is a function of a select list, and runs for each row of the leaves that it needs */
    uint64_t named;        /* the leaves for whose rows it runs: those whose columns it takes, or that select list's input */
    ColumnIds row_numbers; /* columns that identify those rows, if other leaves may repeat them (join_once.c) */
    Lookup *lookups;
    double unfiltered; /* its rows before its conditions; set if the group weighs risk */
} Leaf;

/* Does it run again for each row of the left side? */
static inline bool join_leaf_restarts(const Leaf *leaf)
{
    return leaf->for_each_row || leaf->outer.params.n > 0;
}

/* Does its join ask only whether a left row has a partner? */
static inline bool join_needs_one_partner(const Leaf *leaf)
{
    return leaf->kind == LOGICAL_SEMI || leaf->kind == LOGICAL_ANTI || leaf->unmatched_only;
}

/* A condition over several leaves, or one that must be tested on joined rows. */
typedef struct Edge {
    const Expr *cond;
    uint64_t leaves;
    uint64_t sides[2];  /* of an equality that can be hashed: the leaves of both operands; 0, 0: it is something else */
    uint64_t ends[2];   /* likewise, of a comparison by < <= >= > */
    uint64_t boxes[2];  /* likewise, of a condition for which two bounding boxes must meet */
    uint32_t owner;     /* number of the leaf whose outer, semi or anti join it belongs to, + 1; 0: inner */
    uint32_t equal;     /* class of equal columns: one such condition joins two sides, all others follow; 0: none */
    uint32_t skip;      /* number of the first condition behind those of the class that follow here; 0: none do */
    double selectivity; /* < 0: not asked yet */
    uint64_t unique;    /* with it: those of `sides` whose operand is a unique key of that leaf, */
    double values;      /* and join_key_values, unless ANALYZE has seen more */
    Exprs implied;      /* what single leaves have been told of it: their rows are fewer already */
    bool done;          /* other conditions say it already */
} Edge;

/* A part of the join order whose rows are numbered. */
typedef struct NumberedTree {
    const struct JoinTree *tree;
    ColumnId column;
} NumberedTree;

typedef struct Group {
    Planner *p;
    Leaf *v; /* [LEAVES_MAX], in the order of places */
    uint32_t n;
    PLAN_VEC(Edge) edges;
    PLAN_VEC(NumberedTree) numbered;
    uint64_t named; /* Leaf.named of all leaves */
    Exprs conds;    /* not yet given to leaves or edges; then: to be computed for each row of the result */
    Arena *scratch; /* for estimates */
    double first_part; /* of the rows, that will be read; 1 but in join_first.c, */
    bool keeps_order;  /* which may also allow only methods that keep the order of their left side */
    bool must_stop_early; /* and is then planned in case the estimates are too low, so that look-ups are preferred */
    uint32_t n_sorted; /* leading keys of the requested order that the rows then have by way of equal columns; 0: none */
    bool weighs_risk;  /* join_risk.c */
} Group;

typedef enum JoinMethod {
    JOIN_LEAF,        /* no join: a leaf's own plan */
    JOIN_HASH,        /* the right side is built */
    JOIN_HASH_TURNED, /* the left side is built, though the right one is outer, semi or anti joined to it */
    JOIN_MERGE,       /* both sides in the order of their keys */
    JOIN_LOOP,        /* the right side is kept, or run for each left row when it takes parameters */
    JOIN_LOOKUP,      /* the right leaf by an index, for each left row */
    JOIN_VALUES       /* left IN (a few values): the left leaf by an index, for each of them */
} JoinMethod;

/* An order: what joins two sides. */
typedef struct JoinTree JoinTree;
struct JoinTree {
    uint64_t leaves;
    uint64_t near;
    JoinMethod method;
    bool has_right_order; /* a JOIN_LOOP whose left side has one row at most (join_first.c) */
    const JoinTree *left, *right;
    PhysicalCost cost;
    double saved;          /* what frozen pages take off the cost, or add to it; it counts for the choice only */
    double cautious, risk; /* rows, and a price that also counts for the choice only (join_risk.c) */
    uint64_t once;         /* leaves none of whose rows can come out twice, as unique keys prove */
    double rows_max;       /* what such keys leave of the estimates of its sides */
};

/* ---- join.c ---- */

/* The leaves whose columns the expression names. */
STATUS join_leaves_of(const Group *g, const Expr *e, uint64_t *out);
/*
 * Returns whether a trial may start for the group. One that only filters a leaf by semi and anti joins, as a policy does,
 * may start one within a trial: otherwise the joins around it would take it for a table without indexes.
 */
bool join_may_try(const Group *g);
static inline uint64_t join_bit(uint32_t leaf)
{
    return UINT64_C(1) << leaf;
}
static inline bool join_is_lone(uint64_t leaves)
{
    return (leaves & (leaves - 1)) == 0;
}
static inline uint32_t join_first(uint64_t leaves)
{
    return (uint32_t)__builtin_ctzll(leaves);
}
/* Is one of the two operands, which name these leaves, of the left side, and the other one of the right side? */
static inline bool join_is_between(const uint64_t operands[2], uint64_t left, uint64_t right)
{
    const uint64_t a = operands[0], b = operands[1];
    return a != 0 && b != 0 && (((a & ~left) == 0 && (b & ~right) == 0) || ((b & ~left) == 0 && (a & ~right) == 0));
}
/* Is it a leaf that joins on its own, as the right side? (J1) */
static inline const Leaf *join_needy(const Group *g, uint64_t leaves)
{
    const Leaf *l = join_is_lone(leaves) ? &g->v[join_first(leaves)] : NULL;
    return l != NULL && l->needs != 0 ? l : NULL;
}
/* Is it the right side of an outer, semi or anti join? */
static inline bool join_is_outer(const Group *g, uint64_t leaves)
{
    const Leaf *needy = join_needy(g, leaves);
    return needy != NULL && needy->kind != LOGICAL_INNER;
}
/*
 * The next condition, from number *io on, that is tested when these two sides are joined; NULL: no more. `outer`: join_is_outer(right). Of equal
 * columns it is the first one only: `io_classes` notes them, from 0.
 */
static inline Edge *join_next_edge(const Group *g, uint64_t left, uint64_t right, bool outer, uint32_t *io,
                                   uint64_t *io_classes)
{
    while (*io < g->edges.n) {
        Edge *e = &g->edges.v[(*io)++];
        if (*io_classes >> e->equal & 1) {
            *io = *io < e->skip ? e->skip : *io;
        } else if (!e->done && (e->leaves & ~(left | right)) == 0 && (e->leaves & ~left) != 0 &&
                   (outer || (e->leaves & ~right) != 0)) {
            *io_classes |= e->equal != 0 ? UINT64_C(1) << e->equal : 0;
            return e;
        }
    }
    return NULL;
}
/* ... and then behind the join, because the right side's rows may be missing? */
static inline bool join_is_above(const Edge *e, bool outer)
{
    return outer && e->owner == 0;
}

/* ---- join_equal.c ---- */

/* `=` of a type whose values can be hashed. */
bool join_is_equality(const Expr *e);
/* The argument of a cast that leaves equality as it is, as that of varchar to text does; otherwise `e`. */
const Expr *join_without_relabel(const Expr *e);
bool join_may_be_key(const Expr *e); /* its operands can be computed apart, and hashed or sorted */
/* Conditions that the written ones imply: a = 1 and a = b give b = 1; a = b and b = c give a = c. */
STATUS join_imply(Group *g);

/* ---- join_order.c ---- */

STATUS join_order(Group *g, const JoinTree **out);
/*
 * After join_order: a greedy order that begins with the leaf `first`, which needs no other and has this cost. `giver`,
 * unless 0, is the set of one leaf of a single row, which stands before it in a loop.
 *
 * `first` may also be the right side of a semi join that needs one leaf. Its distinct values are then looked up in that leaf
 * (JOIN_VALUES), and *out is NULL if no index allows that.
 */
STATUS join_order_from(Group *g, uint64_t giver, uint32_t first, const PhysicalCost *cost, const JoinTree **out);

/* ---- join_first.c ---- */

/* Replaces the order that join_order has chosen, and the plan of its first leaf, if that suits the wish `o` (or NULL) better. */
STATUS join_for_first_rows(Group *g, const PlanOrder *o, const JoinTree **io);

/* Is it certain, whatever the estimates say, that the plan returns no more than one row? */
bool join_has_one_row_at_most(const Planner *p, const Physical *n);

/* ---- join_sort_keys.c ---- */

/* Sets *out to a column of `leaf` by which the group's rows sort as they do by `key`, or to NULL if there is none. */
STATUS join_equal_sort_key(const Group *g, const Expr *key, uint32_t leaf, const Expr **out);
/*
 * Adds to *io_conds the range conditions on `key`, rewritten for the `column` that join_equal_sort_key has found for it. A scan in the
 * order of that column can then start where the page does.
 */
STATUS join_copy_range(const Group *g, const Expr *key, const Expr *column, Exprs *io_conds);

/* ---- join_once.c ---- */

/* Sets Leaf.row_numbers and Group.numbered for the chosen order `t`. It is called before join_make. */
STATUS join_plan_row_numbers(Group *g, const JoinTree *t);
/* Adds a row number to *io, which is the plan of `t`, if Group.numbered asks for one. */
STATUS join_number_rows(Group *g, const JoinTree *t, Physical **io);
/* Makes `loop` run its right side, which is `leaf`, once for each value of the leaf's row numbers. */
STATUS join_run_once_per_row(Planner *p, const Leaf *leaf, Physical *loop);

/* ---- join_memo.c ---- */

/* Sets *out if equal parameters give equal rows of `plan`, and a run has no effects and costs more than a cache's search. */
STATUS join_may_memoize(const Planner *p, Physical *plan, bool *out);
/* Returns for what part of `left_rows` rows a leaf that restarts is expected to run. */
double join_part_of_runs(const Planner *p, const Leaf *leaf, double left_rows);
/* Decides whether `loop` caches the rows of its right side, which was built with the parameters `o`. */
STATUS join_plan_memo(const Planner *p, const Outer *o, Physical *loop);

/* ---- join_unique.c ---- */

/* Is the leaf the right side of a left join with these conditions, in which each row has one partner at most? */
STATUS join_has_one_partner(const Group *g, uint64_t leaf, const Exprs *conds, bool *out);

/* ---- join_price.c ---- */

double join_selectivity(const Planner *p, const Expr *e, double left_rows, double right_rows);
/* Without the rows that come out. `again`: the right side runs for each left row. */
PhysicalCost join_hash_cost(const Planner *p, const PhysicalCost *probe, const PhysicalCost *build, uint32_t n_keys);
PhysicalCost join_loop_cost(const Planner *p, const PhysicalCost *left, const PhysicalCost *right, bool again,
                            uint32_t n_conds);
/* Finds the cheapest way to join two sides that may be joined; *io, when it is another way to have the same leaves, is kept if it costs less. */
STATUS join_price(Group *g, const JoinTree *left, const JoinTree *right, JoinTree *io);
/* The same, but only by JOIN_VALUES. *io stays as it is if that method is not possible. */
STATUS join_price_values(Group *g, const JoinTree *left, const JoinTree *right, JoinTree *io);

/* ---- join_risk.c ---- */

/* The rows of a leaf before its conditions. */
double join_unfiltered_rows(const Planner *p, const Leaf *leaf);
/* Decides whether the group, whose leaves are built, weighs risk. */
void join_weigh_leaves(Group *g);
double join_cautious_leaf(const Group *g, const Leaf *leaf);
/* Over how many values the rows of an equality's sides are spread at most, by the sizes of tables alone. */
double join_key_values(const Group *g, const Edge *e);
/* The risk that a join takes over from one of its sides. */
double join_risk(const Group *g, const JoinTree *side);
/* The risk that the method adds. */
double join_method_risk(const Group *g, JoinMethod method, const JoinTree *left, const JoinTree *right);

/* ---- join_stream.c ---- */

/* The sequential scan whose rows stream through `plan` and supply the column `key`; NULL if there is none. */
const Physical *join_streaming_scan(const Planner *p, const Physical *plan, const Expr *key);

/* ---- join_merge.c ---- */

typedef struct JoinKeys {
    Exprs left, right, rest;
    PLAN_VEC(bool) null_equal;
    bool any_null_equal;
} JoinKeys;

/* What a side costs with a sort above it; what the join costs of sides that are in order. */
PhysicalCost join_sorted_cost(const Planner *p, const PhysicalCost *side);
PhysicalCost join_merge_cost(const Planner *p, const PhysicalCost *left, const PhysicalCost *right, uint32_t n_keys);
/* `t` NULL: a full join. */
STATUS join_make_merge(Group *g, const JoinTree *t, LogicalJoinKind kind, const JoinKeys *k, Physical *left,
                       Physical *right, Physical **out);

/* ---- join_extreme.c ---- */

/* Sets Leaf.unmatched_only, once the conditions have become edges. */
void join_find_anti_joins(Group *g);
/* Finds the best partner of a key in a hash join of the two sides. out->n is 0 if there is none, or if keys repeat little. */
STATUS join_find_extreme(const Group *g, uint64_t left, uint64_t right, PhysicalExtreme *out);
/* Sets PhysicalJoin.extreme of the hash join by `keys` that builds the right side of `t`. */
STATUS join_add_extreme(const Group *g, const JoinTree *t, const JoinKeys *keys, Physical *hash);

/* ---- join_method.c ---- */

/* Conditions of the join of two sides, and those that are tested behind it. */
STATUS join_conditions(const Group *g, uint64_t left, uint64_t right, Exprs *conds, Exprs *above);
/* Takes the conditions apart: equalities of something on the left and something on the right, and the rest. Placed on the way. */
STATUS join_keys(Group *g, const Exprs *conds, uint64_t left, uint64_t right, JoinKeys *out);
STATUS join_make_hash(Planner *p, LogicalJoinKind kind, Physical *left, Physical *right, const JoinKeys *k,
                      Physical **out);
/* Where in the order conditions with subqueries are tested. */
void join_place_late(Group *g, const JoinTree *root);
/* Makes the nodes. */
STATUS join_make(Group *g, const JoinTree *t, Physical **out);
/* A full join, whose sides stay where they are; `conds` are its own. */
STATUS join_make_full(Group *g, const Exprs *conds, Physical **out);

/* ---- join_adapt.c: for the NESTED_LOOP that `t` has become, whose conditions are `conds` ---- */

/* The B+tree strategy, 1 for < to 5 for >, of a comparison by its type's own order; 0: it is something else. */
int join_comparison(const Expr *e);
/* The same if the binary call `e` had the operator `op`. */
int join_strategy(const OperRow *op, const Expr *e);
/* Edge.boxes. A distance counts for the operand whose leaves it names, and else for the first. */
STATUS join_box_operands(const Group *g, const Expr *e, uint64_t out[2]);
/* Does a unique index see to it that there is one row at most, whatever the estimates say? */
bool join_is_single_row(const Physical *n);
STATUS join_add_band(Group *g, const JoinTree *t, const Exprs *conds, const Exprs *placed, Physical *loop);
STATUS join_add_fallback(Group *g, const JoinTree *t, const Exprs *conds, Physical *loop);

#endif
