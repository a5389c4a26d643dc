/*
 * plan/shard/route.h: an INSERT whose rows the coordinator computes and Raft groups write.
 *
 * Key idea: the coordinator does what needs the session or the order of the rows: values, defaults and RETURNING. A
 * group does what needs the table: triggers, generated columns, constraints, policies and ON CONFLICT. With RETURNING
 * each row takes its position there and back, by which the groups' answers are merged.
 */
#ifndef RDB_PLAN_SHARD_ROUTE_H
#define RDB_PLAN_SHARD_ROUTE_H

#include "plan/shard/remote_plan.h"

typedef struct LogicalRoute {
    const CatRelation *relation; /* distributed, or a home table of a coordinator that is not home */
    FragmentCall call;           /* the INSERT. Its input 0 has `values`, and with RETURNING the position, an int4 */
    LogicalExprs values;         /* over the child's columns */
    uint32_t key;                /* which of them is the distribution key */
    Logical returned;            /* stands for the fragment's output: what `returning` names, and last the position */
    LogicalExprs returning;      /* one for each of the operator's columns */
} LogicalRoute;

typedef struct PhysicalRoute {
    const LogicalRoute *logical;
    PhysicalCall call;
    PhysicalExprs values;    /* over the child's chunk, in the types of the fragment's input */
    PhysicalExprs returning; /* over the fragment's output, */
    ExprLayout returned;     /* which is this */
    PhysicalExprs keys;      /* of all rows, over nothing, if parameters alone decide them; otherwise n is 0 */
} PhysicalRoute;

/* ---- for the planner's passes (route_build.c) ---- */

/* Registers the columns of `returned` of the LOGICAL_ROUTE `l` with the planner, at position `place` in the tree. */
void route_produce(struct Planner *p, const Logical *l, uint32_t place);
/* Builds the PHYSICAL_ROUTE node for `r`, with its input, the values that it sends and its RETURNING list. */
STATUS build_route(struct Planner *p, const struct Rel *r, Physical **out);

#endif
