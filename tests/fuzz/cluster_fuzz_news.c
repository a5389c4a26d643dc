/*
 * tests/fuzz/cluster_fuzz_news.c: any bytes as an order, and as the news of a node, from which the next steps are planned.
 */
#include <stdint.h>
#include <stdlib.h>

#include "cluster/groups/layout.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void plan_with(const NodeNews *news, LayoutPlan *plan)
{
    static const CatGroup rows[] = {{2, GROUP_ACTIVE, 1}, {3, GROUP_FORMING, 1}, {4, GROUP_RETIRED, 2}};
    Layout layout = {.voters_wanted = 3, .groups = rows, .group_count = ARRAY_LEN(rows)};
    for (uint32_t id = 1; id <= 3; id++) {
        layout.nodes[layout.node_count++] =
            (LayoutNode){id, id, news->address, (NodeStance)(id - 1), true, true, false, news};
    }
    layout_plan(&layout, plan);
    for (uint32_t i = 0; i < plan->order_count; i++) {
        ASSERT(plan->orders[i].kind != ORDER_RETIRE || plan->orders[i].group == 4);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const Str bytes = {(const char *)data, size};
    NodeNews *news = malloc(sizeof *news);
    LayoutPlan *plan = malloc(sizeof *plan);
    GroupOrder order;
    ASSERT(news != NULL && plan != NULL);
    ASSERT(!group_order_read(bytes, &order) || order.group > GROUP_HOME);
    if (news_read(bytes, news)) {
        plan_with(news, plan);
    }
    free(plan);
    free(news);
    return 0;
}
