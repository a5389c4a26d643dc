/*
 * plan/switch/plan_switch.h: the PHYSICAL_SWITCH node, which bounds what a wrong estimate can cost under a LIMIT.
 *
 * The first rows of a query can be had in two ways. An *early-stopping* plan reads rows in the wanted order, and is cheap only if
 * matching rows come soon. A *complete* plan finds all rows and sorts them, and is cheap only if they are few. The node's left child is
 * the plan that the planner prefers, and the other one is its *fallback*. exec/switch/README.md describes how they share the work.
 *
 * Invariants
 *  W1  Neither plan has a side effect, so either may be abandoned at any point.
 *  W2  Either plan gives a correct result on its own. They may differ where SQL leaves the result open, as among ties.
 *  W3  If rows are locked or changed above the node, both plans read one table, and join it with nothing that a recheck must know
 *      (plan/partners.c). A recheck runs only the left child.
 */
#ifndef RDB_PLAN_SWITCH_PLAN_SWITCH_H
#define RDB_PLAN_SWITCH_PLAN_SWITCH_H

#include "plan/physical.h"

enum { SWITCH_PREFERRED, SWITCH_FALLBACK, SWITCH_PLANS };

/* When the fallback runs. All fields are amounts of work, in the planner's unit (cost_model.h). */
typedef struct SwitchSchedule {
    double shares_from;   /* The preferred plan runs alone until it has done this much. */
    double switches_at;   /* From here on the fallback has priority, */
    double fallback_cost; /* as long as its work is near this estimate. */
} SwitchSchedule;

typedef struct PhysicalSwitch {
    Physical *fallback;
    const uint32_t *columns[SWITCH_PLANS]; /* column i of the node is column columns[k][i] of plan k */
    bool sorts_all[SWITCH_PLANS];          /* the plan has done nearly all its work when it gives its first row */
    PhysicalExprs needed;                  /* int8, over nothing: their sum is the number of rows that will be read */
    SwitchSchedule schedule;
} PhysicalSwitch;

#endif
