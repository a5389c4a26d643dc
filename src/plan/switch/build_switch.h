/*
 * plan/switch/build_switch.h: plans the input of a LIMIT twice, and joins both plans by a PHYSICAL_SWITCH (plan_switch.h). Private.
 */
#ifndef RDB_PLAN_SWITCH_BUILD_SWITCH_H
#define RDB_PLAN_SWITCH_BUILD_SWITCH_H

#include "plan/order.h"

/* A part of a query of which only the first rows are read. */
typedef struct SwitchRequest {
    const Rel *rel; /* all that `build` plans */
    Exprs
        needed; /* the sum of these int8 expressions is the number of rows that will be read; they are not placed yet */
    double limit;    /* the estimate of that number */
    const void *arg; /* for `build` */
    /* Builds one plan. It passes `stop` down in PlanOrder.stop. It may be called twice. */
    Status (*build)(Planner *p, const void *arg, EarlyStop *stop, Physical **out);
} SwitchRequest;

/*
 * Builds the cheapest plan for the request. If the planner had a choice between stopping early and finding all rows, it also builds
 * the other plan, and *out is a PHYSICAL_SWITCH over both.
 */
STATUS build_switch(Planner *p, const SwitchRequest *request, Physical **out);

/*
 * Returns the sort below the row locks and the select list at the top of `r`, or NULL if there is none or nothing stands above it.
 * A switch must stand below these, because they have side effects.
 */
const Rel *switch_sort_below_effects(const Rel *r);

#endif
