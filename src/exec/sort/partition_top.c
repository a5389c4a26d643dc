/*
 * exec/sort/partition_top.c: see partition_top.h.
 *
 * Key idea: a hash table has, for each partition, the least k different sort entries of the order keys so far. A row whose entry
 * is greater than all of them comes behind k different keys, so its row_number, rank and dense_rank all exceed k. Rows that pass
 * are sorted as usual: the table may be incomplete, and is given up when it drops too few.
 */
#include "exec/sort/partition_top.h"

#include "base/testing/code_paths.h"
#include "base/try.h"

enum { TRIAL_ROWS = 1 << 18, TRIAL_ROWS_MIN = 1 << 15, DROPPED_PART_MIN = 32, WORK_MEM_PART = 2 };

struct PartitionTop {
    Budget budget;
    Groups partitions; /* behind each: the complements of its least entries, descending; zero = none yet */
    Sorter order;      /* never has rows: it makes the entries */
    uint32_t n_partition, ranks;
    uint64_t n_seen, n_dropped;
    uint64_t *hashes;
    uint32_t *groups;
    uint16_t *sel;
};

Status partition_top_open(Op *op, const SorterKey *keys, PartitionTop **out_top)
{
    const PhysicalSort *sort = &op->node->u.sort;
    if (sort->ranks_wanted == 0) {
        return ST_OK;
    }
    Arena *a = op_arena(op);
    const uint32_t n = op->exec->env->vector_size;
    PartitionTop *t = *out_top = ARENA_NEW(a, PartitionTop);
    if (t == NULL) {
        return ctx_nomem(op->exec->cx, sizeof *t);
    }
    budget_init(&t->budget, "partitions", &op->exec->budget, 0, BUDGET_QUANTUM);
    t->n_partition = sort->n_partition;
    t->ranks = sort->ranks_wanted;
    t->hashes = SCRATCH(a, uint64_t, n);
    t->groups = SCRATCH(a, uint32_t, n);
    t->sel = SCRATCH(a, uint16_t, n);
    ValueType *types = ARENA_ARRAY(a, ValueType, t->n_partition);
    if (t->hashes == NULL || t->groups == NULL || t->sel == NULL || types == NULL) {
        return ctx_nomem(op->exec->cx, n * sizeof *t->hashes);
    }
    for (uint32_t i = 0; i < t->n_partition; i++) {
        types[i] = keys[i].type;
    }
    TRY(groups_open(&t->partitions, op, &t->budget, types, t->n_partition, t->ranks * sizeof(SortEntry)));
    /* The first keys are enough to tell that a row comes later, and those that are packed are cheap. */
    Sorter all = {.keys = keys + t->n_partition, .n_keys = sort->keys.n - t->n_partition};
    sort_keys_plan(&all);
    return sorter_open(&t->order, op, types, 0, all.keys, all.n_packed > 0 ? all.n_packed : 1, 0);
}

static SortEntry *least_of(const PartitionTop *t, uint32_t group)
{
    const Tuples *rows = &t->partitions.tuples;
    return (SortEntry *)(void *)(tuple_at(rows, group) + rows->tail_at);
}

/* Is `entry` greater than all of the least? */
static bool is_behind(const SortEntry *least, uint32_t ranks, SortEntry entry)
{
    return ~entry < least[ranks - 1]; /* the complement is never zero: the row's number is missing */
}

/* Afterwards `entry` is among the least, unless it is behind them. */
static void admit(SortEntry *least, uint32_t ranks, SortEntry entry)
{
    const SortEntry complement = ~entry;
    if (is_behind(least, ranks, entry)) {
        return;
    }
    uint32_t at = 0;
    while (least[at] > complement) {
        at++;
    }
    if (least[at] != complement) {
        memmove(least + at + 1, least + at, (ranks - 1 - at) * sizeof *least);
        least[at] = complement;
    }
}

/* More ranks take more memory for each partition, so their trial is shorter. */
static bool drops_too_few(const PartitionTop *t)
{
    return t->n_seen * t->ranks >= op_threshold(t->partitions.tuples.op, TRIAL_ROWS) &&
           t->n_seen >= op_threshold(t->partitions.tuples.op, TRIAL_ROWS_MIN) &&
           t->n_dropped < t->n_seen / DROPPED_PART_MIN;
}

Status partition_top_narrow(PartitionTop *t, const Vector *const *keys, Chunk *io_rows)
{
    const Tuples *rows = &t->partitions.tuples;
    const uint16_t *sel = io_rows->sel;
    uint32_t n = chunk_rows(io_rows), kept = 0;
    if (drops_too_few(t)) {
        COUNT_PATH(partition_top_given_up);
        groups_clear(&t->partitions);
        return ST_OK;
    }
    groups_limit(&t->partitions, rows->op->exec->env->work_mem_bytes / WORK_MEM_PART);
    TRY(groups_find_keys(&t->partitions, keys, sel, n, t->hashes, t->groups));
    if (!sort_keys_make(&t->order, keys + t->n_partition, &sel, &n)) {
        return ctx_nomem(rows->op->exec->cx, t->order.text.len);
    }
    /* All rows of the chunk are admitted before any is judged, so their order does not decide how many are dropped. */
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t group = t->groups[sel_row(sel, i)];
        if (group != GROUP_NONE) {
            admit(least_of(t, group), t->ranks, t->order.batch[i]);
        }
    }
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i), group = t->groups[row];
        t->sel[kept] = (uint16_t)row;
        kept += group == GROUP_NONE || !is_behind(least_of(t, group), t->ranks, t->order.batch[i]);
    }
    COUNT_PATH(partition_top);
    t->n_seen += n;
    t->n_dropped += n - kept;
    io_rows->sel = t->sel;
    io_rows->sel_count = kept;
    return ST_OK;
}

void partition_top_clear(PartitionTop *t)
{
    if (t != NULL) {
        groups_clear(&t->partitions);
        t->n_seen = t->n_dropped = 0;
    }
}

void partition_top_end(PartitionTop *t)
{
    if (t != NULL) {
        groups_clear(&t->partitions);
        sorter_end(&t->order);
        budget_done(&t->budget);
    }
}
