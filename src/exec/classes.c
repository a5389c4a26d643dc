/*
 * exec/classes.c: which operator runs which kind of node.
 */
#include "base/testing/code_paths.h"
#include "exec/exec_int.h"
#include "exec/foreign/foreign.h"
#include "exec/nearest/nearest.h"
#include "exec/parallel/gather.h"
#include "exec/repeat/keyed_scan.h"
#include "exec/shard/gather.h"
#include "exec/shard/route.h"
#include "exec/window/window_hashed.h"

/* clang-format off */
static const OpClass *const classes[PHYSICAL_KIND_COUNT] = {
    [PHYSICAL_RESULT] = &op_result,
    [PHYSICAL_INPUT] = &op_input,
    [PHYSICAL_SEQ_SCAN] = &op_seq_scan,
    [PHYSICAL_INDEX_SCAN] = &op_index_scan,
    [PHYSICAL_MEMBER_SCAN] = &op_member_scan,
    [PHYSICAL_BITMAP_SCAN] = &op_bitmap_scan,
    [PHYSICAL_FUNCTION_SCAN] = &op_function_scan,
    [PHYSICAL_SOURCE_SCAN] = &op_source_scan,
    [PHYSICAL_FOREIGN_SCAN] = &op_foreign_scan,
    [PHYSICAL_CTE_SCAN] = &op_cte_scan,
    [PHYSICAL_WORK_SCAN] = &op_work_scan,
    [PHYSICAL_PAST_SCAN] = &op_past_scan,
    [PHYSICAL_FILTER] = &op_filter,
    [PHYSICAL_PROJECT] = &op_project,
    [PHYSICAL_HASH_JOIN] = &op_hash_join,
    [PHYSICAL_MERGE_JOIN] = &op_nested_loop,
    [PHYSICAL_SET_PROJECT] = &op_set_project,
    [PHYSICAL_NESTED_LOOP] = &op_nested_loop,
    [PHYSICAL_AGGREGATE] = &op_aggregate,
    [PHYSICAL_WINDOW] = &op_window,
    [PHYSICAL_DISTINCT] = &op_distinct,
    [PHYSICAL_SORT] = &op_sort,
    [PHYSICAL_LIMIT] = &op_limit,
    [PHYSICAL_SWITCH] = &op_switch,
    [PHYSICAL_APPEND] = &op_append,
    [PHYSICAL_MERGE_APPEND] = &op_merge_append,
    [PHYSICAL_SET_OPERATION] = &op_set_operation,
    [PHYSICAL_RECURSIVE] = &op_recursive,
    [PHYSICAL_LOCK_ROWS] = &op_lock_rows,
    [PHYSICAL_MODIFY] = &op_modify,
    [PHYSICAL_MERGE_INTO] = &op_merge_into,
    [PHYSICAL_REMOTE] = &op_remote,
    [PHYSICAL_ROUTE] = &op_deal,
};
/* clang-format on */

const OpClass *op_class(const Physical *node)
{
    ASSERT(node->kind < PHYSICAL_KIND_COUNT);
    if (physical_written_hierarchy(node) != NULL) {
        return &op_route;
    }
    if (foreign_changes_directly(node)) {
        return &op_foreign_direct;
    }
    if (node->kind == PHYSICAL_MODIFY && cat_is_foreign(node->u.modify.relation)) {
        return &op_foreign_modify;
    }
    if (node->kind == PHYSICAL_INDEX_SCAN && node->u.scan.nearest != NULL) {
        return &op_nearest_scan;
    }
    if ((node->kind == PHYSICAL_MODIFY && node->u.modify.relation->kind == 'v') ||
        (node->kind == PHYSICAL_MERGE_INTO && node->u.merge_into.relation->kind == 'v')) {
        return &op_instead;
    }
    if (window_is_hashed(node)) {
        return &op_hashed_window;
    }
    return node->kind == PHYSICAL_INPUT && node->u.transition_table != NULL ? &op_transition_scan : classes[node->kind];
}

/* A class without a row in code_paths.def fails the assertion of code_path_count. */
void op_class_count_run(const OpClass *class)
{
    static const OpClass *const counted[CODE_PATH_COUNT] = {
#define OPERATOR(name) [CODE_PATH_op_##name] = &op_##name,
#define PATH(name)
#include "base/testing/code_paths.def"
    };
    CodePath path = 0;
    while (path < CODE_PATH_COUNT && counted[path] != class) {
        path++;
    }
    code_path_count(path);
}
