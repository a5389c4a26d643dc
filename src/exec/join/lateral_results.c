/*
 * exec/join/lateral_results.c: see lateral_results.h.
 */
#include "exec/join/lateral_results.h"

#include "base/testing/code_paths.h"
#include "base/try.h"

/* Where the rows of one run lie in LateralResults.rows. */
typedef struct Result {
    uint64_t first, count;
} Result;

struct LateralResults {
    Op *loop;
    Groups numbers;   /* the tail of each group is its Result */
    uint32_t running; /* the group whose rows are being added; GROUP_NONE: they are not remembered */
    RowStore *rows;
    RowReader reader;
    Chunk *page;         /* the one that was read last; NULL: none, or rows have been added since */
    uint64_t page_first; /* the number of its first row */
    const Vector **keys; /* [n_row_numbers] */
    /* Of one call, as long as a vector: */
    uint64_t *hashes;
    uint32_t *groups;
    uint16_t *sel;
};

Status lateral_results_open(Op *loop, LateralResults **out_results)
{
    Exec *e = loop->exec;
    const Physical *right = loop->node->right;
    const PhysicalJoin *j = &loop->node->u.join;
    const uint32_t n = e->env->vector_size;
    ASSERT(j->n_row_numbers > 0);
    LateralResults *r = ARENA_NEW(&e->arena, LateralResults);
    ValueType *types = ARENA_ARRAY(&e->arena, ValueType, j->n_row_numbers);
    if (r == NULL || types == NULL) {
        return ctx_nomem(e->cx, sizeof *r);
    }
    *r = (LateralResults){.loop = loop,
                          .running = GROUP_NONE,
                          .keys = ARENA_ARRAY(&e->arena, const Vector *, j->n_row_numbers),
                          .hashes = SCRATCH(&e->arena, uint64_t, n),
                          .groups = SCRATCH(&e->arena, uint32_t, n),
                          .sel = SCRATCH(&e->arena, uint16_t, n)};
    if (r->keys == NULL || r->hashes == NULL || r->groups == NULL || r->sel == NULL) {
        return ctx_nomem(e->cx, n * sizeof *r->hashes);
    }
    for (uint32_t i = 0; i < j->n_row_numbers; i++) {
        types[i] = loop->node->left->types[j->row_numbers[i]];
    }
    *out_results = r;
    TRY(groups_open(&r->numbers, loop, &e->budget, types, j->n_row_numbers, sizeof(Result)));
    TRY(rows_new(loop, right->types, right->n_columns, e->env->work_mem_bytes, &r->rows));
    return rows_read_begin(r->rows, &r->reader);
}

void lateral_results_clear(LateralResults *r)
{
    if (r != NULL) {
        groups_clear(&r->numbers);
        rows_clear(r->rows);
        r->running = GROUP_NONE;
        r->page = NULL;
    }
}

void lateral_results_end(LateralResults *r)
{
    if (r != NULL) {
        groups_clear(&r->numbers);
        rows_read_end(&r->reader);
        rows_free(r->rows);
    }
}

static Result *result_of(const LateralResults *r, uint32_t group)
{
    return (Result *)(void *)(tuple_at(&r->numbers.tuples, group) + r->numbers.tuples.tail_at);
}

/* Makes r->page the page that has this row. */
static Status read_page_of(LateralResults *r, uint64_t row)
{
    if (r->page != NULL && row >= r->page_first && row < r->page_first + r->page->count) {
        return ST_OK;
    }
    r->page = NULL;
    r->page_first = rows_read_page_of(&r->reader, row);
    return rows_read(&r->reader, &r->page);
}

static Status copy_result(LateralResults *r, Result result, RowStore *to)
{
    const uint64_t end = result.first + result.count;
    for (uint64_t row = result.first; row < end;) {
        TRY(read_page_of(r, row));
        ASSERT(r->page != NULL);
        Chunk part = *r->page;
        part.sel = r->sel;
        part.sel_count = 0;
        for (; row < end && row < r->page_first + part.count; row++) {
            r->sel[part.sel_count++] = (uint16_t)(row - r->page_first);
        }
        TRY(rows_add(to, &part));
    }
    return ST_OK;
}

/* Sets *out_group to the group of the row's numbers, which may be new, or to GROUP_NONE if memory is short. */
static Status find_group(LateralResults *r, const Chunk *left, uint16_t row, uint32_t *out_group)
{
    const PhysicalJoin *j = &r->loop->node->u.join;
    Groups *g = &r->numbers;
    const size_t held = (size_t)g->tuples.capacity * g->tuples.stride + g->n_slots * sizeof *g->slots;
    if (collect_is_full(r->loop, held, SIZE_MAX)) {
        g->max = g->tuples.count;
    }
    for (uint32_t i = 0; i < j->n_row_numbers; i++) {
        r->keys[i] = &left->columns[j->row_numbers[i]];
    }
    hash_keys(&g->tuples, j->n_row_numbers, r->keys, &row, 1, r->hashes);
    TRY(groups_find(g, r->keys, r->hashes, &row, 1, r->groups));
    *out_group = r->groups[row];
    return ST_OK;
}

Status lateral_results_find(LateralResults *r, const Chunk *left, uint32_t row, RowStore *to, bool *out_found)
{
    const uint32_t n_known = r->numbers.tuples.count;
    uint32_t group = GROUP_NONE;
    ASSERT(row < r->loop->exec->env->vector_size);
    TRY(find_group(r, left, (uint16_t)row, &group));
    *out_found = group < n_known;
    if (*out_found) {
        COUNT_PATH(loop_finds_lateral_result);
        return copy_result(r, *result_of(r, group), to);
    }
    r->running = group;
    if (group != GROUP_NONE) {
        *result_of(r, group) = (Result){.first = rows_count(r->rows)};
    }
    return ST_OK;
}

Status lateral_results_add(LateralResults *r, const Chunk *rows)
{
    if (r->running == GROUP_NONE) {
        return ST_OK;
    }
    r->page = NULL;
    result_of(r, r->running)->count += chunk_rows(rows);
    return rows_add(r->rows, rows);
}
