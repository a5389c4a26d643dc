/*
 * tests/fuzz/cluster_fuzz_node_status.c: any bytes as an order, and as the status of a node, from which the next steps are planned.
 */
#include <stdint.h>
#include <stdlib.h>

#include "cluster/groups/layout.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void plan_with(const NodeStatus *status, LayoutPlan *plan)
{
    static const CatGroup rows[] = {{2, GROUP_ACTIVE, 1}, {3, GROUP_FORMING, 1}, {4, GROUP_RETIRED, 2}};
    Layout layout = {
        .voters_wanted = 3, .keeps_sessions = status->count % 2 == 0, .groups = rows, .group_count = ARRAY_LEN(rows)};
    for (uint32_t id = 1; id <= 3; id++) {
        layout.nodes[layout.node_count++] = (LayoutNode){.id = id,
                                                         .key = id,
                                                         .address = status->address,
                                                         .stance = (NodeStance)(id - 1),
                                                         .serves = true,
                                                         .is_up = true,
                                                         .is_given_up = false,
                                                         .status = status,
                                                         .zone = id < 3 ? "a" : ""};
    }
    layout_plan(&layout, plan);
    for (uint32_t i = 0; i < plan->order_count; i++) {
        ASSERT(plan->orders[i].kind != ORDER_RETIRE || plan->orders[i].group == 4);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const Str bytes = {(const char *)data, size};
    NodeStatus *status = malloc(sizeof *status);
    LayoutPlan *plan = malloc(sizeof *plan);
    GroupOrder order;
    ASSERT(status != NULL && plan != NULL);
    ASSERT(!group_order_read(bytes, &order) || order.group > GROUP_HOME);
    if (node_status_read(bytes, status)) {
        plan_with(status, plan);
    }
    free(plan);
    free(status);
    return 0;
}
