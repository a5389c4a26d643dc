/*
 * exec/write/build_parallel.c: the keys of a new B+tree, made and sorted by several threads.
 *
 * Each worker of a team (exec/parallel/team.h) sorts the entries of the morsels that it takes: its part. The leader merges the
 * parts as it loads the tree. Expressions and predicates may need the session, so an index that has any is left to the leader,
 * as is the whole table if a worker fails.
 */
#include "base/binary_heap.h"
#include "base/testing/code_paths.h"
#include "base/try.h"
#include "exec/parallel/team.h"
#include "exec/write/build.h"
#include "plan/cost/cost_model.h"

enum { KEYS_BYTES = 64 * 1024 };

typedef struct BuildParts {
    Build *leader;
    Team *team;
    Build *parts; /* by worker; `env` is NULL until it has begun */
    /* The parts that have entries left, as a heap by their next ones. */
    Build **heap;
    uint32_t n_heap;
    /* Relaxed: they are only shown, until team_run has returned. */
    _Atomic uint64_t pages_done, entries;
} BuildParts;

/* ---- sorting ---- */

static Status open_part(Build *part, const Build *leader, Worker *w)
{
    const ExecEnv *env = w->exec->env;
    *part = (Build){.env = env,
                    .rel = leader->rel,
                    .index = leader->index,
                    .number = leader->number,
                    .exec = w->exec,
                    .attributes = leader->attributes,
                    .n_attributes = leader->n_attributes,
                    .counted = PAGE_NONE};
    arena_init(&part->keys, &w->exec->budget, KEYS_BYTES);
    TRY(write_open(&part->writer, env, &w->exec->budget, &w->exec->arena, part->rel));
    TRY(build_open_rows(part));
    return build_open_sorter(part, env->work_mem_bytes / w->team->n_workers);
}

static void gather_progress(BuildParts *all)
{
    all->leader->progress.pages_done = atomic_load_explicit(&all->pages_done, memory_order_relaxed);
    all->leader->progress.entries_total = atomic_load_explicit(&all->entries, memory_order_relaxed);
}

/* Worker 0 is on the leader's thread. */
static void report_from(BuildParts *all, const Worker *w, BuildStep step)
{
    BuildProgress *own = &all->parts[w->number].progress;
    atomic_fetch_add_explicit(&all->pages_done, own->pages_done, memory_order_relaxed);
    atomic_fetch_add_explicit(&all->entries, own->entries_total, memory_order_relaxed);
    *own = (BuildProgress){0};
    if (w->number == 0) {
        gather_progress(all);
        build_report(all->leader, step);
    }
}

static Status sort_part(void *arg, Worker *w)
{
    COUNT_PATH(parallel_index_build);
    BuildParts *all = arg;
    Build *part = &all->parts[w->number];
    TRY(open_part(part, all->leader, w));
    for (uint32_t morsel; worker_begin_morsel(w, &morsel);) {
        Chunk *in;
        TRY(worker_next(w, &in));
        while (in != NULL) {
            TRY(build_sort_chunk(part, in));
            report_from(all, w, BUILD_SCANNING);
            TRY(worker_next(w, &in));
        }
    }
    report_from(all, w, BUILD_SORTING);
    return sorter_finish(&part->sorter);
}

/* ---- merging ---- */

static const void *next_value(const Build *part, uint32_t column)
{
    return vec_at(&part->page->columns[column], sel_row(part->page->sel, part->at));
}

static bool comes_first(Build *const *part_a, Build *const *part_b, const void *context)
{
    const Build *a = *part_a, *b = *part_b;
    (void)context;
    const int order = str_cmp(strview_str(next_value(a, COLUMN_KEY)), strview_str(next_value(b, COLUMN_KEY)));
    const Tid *tid_a = next_value(a, COLUMN_TID), *tid_b = next_value(b, COLUMN_TID);
    return order != 0 ? order < 0 : tid_a->v < tid_b->v;
}

DEFINE_BINARY_HEAP(part_heap, Build *, comes_first)

/* part->page is NULL at its end. */
static Status read_page(Build *part)
{
    Chunk *page = NULL;
    TRY(sorter_read(&part->sorter, &page));
    ASSERT(page == NULL || chunk_rows(page) > 0);
    part->page = page;
    part->at = 0;
    return ST_OK;
}

static Status begin_merge(BuildParts *all)
{
    for (uint32_t i = 0; i < all->team->n_workers; i++) {
        TRY(read_page(&all->parts[i]));
        if (all->parts[i].page != NULL) {
            all->heap[all->n_heap++] = &all->parts[i];
        }
    }
    part_heap_build(all->heap, all->n_heap, NULL);
    return ST_OK;
}

static bool is_used_up(const Build *part)
{
    return part->at == chunk_rows(part->page);
}

/* The keys that are given lie in the parts' pages. So a chunk ends where one of those does, and the next call replaces it. */
Status build_parts_read(Build *b)
{
    BuildParts *all = b->parts;
    Chunk *out = &b->rows;
    if (all->n_heap > 0 && is_used_up(all->heap[0])) {
        TRY(read_page(all->heap[0]));
        if (all->heap[0]->page == NULL) {
            all->heap[0] = all->heap[--all->n_heap];
        }
        part_heap_sift_down(all->heap, all->n_heap, 0, all->heap[0], NULL);
    }
    for (out->count = 0; all->n_heap > 0 && out->count < out->capacity;) {
        Build *part = all->heap[0];
        ((StrView *)out->columns[COLUMN_KEY].data)[out->count] = *(const StrView *)next_value(part, COLUMN_KEY);
        ((Tid *)out->columns[COLUMN_TID].data)[out->count] = *(const Tid *)next_value(part, COLUMN_TID);
        ((uint8_t *)out->columns[COLUMN_ALONE].data)[out->count] = *(const uint8_t *)next_value(part, COLUMN_ALONE);
        if (b->index->has_payloads) {
            ((StrView *)out->columns[COLUMN_PAYLOAD].data)[out->count] =
                *(const StrView *)next_value(part, COLUMN_PAYLOAD);
        }
        out->count++;
        part->at++;
        if (is_used_up(part)) {
            break;
        }
        part_heap_sift_down(all->heap, all->n_heap, 0, all->heap[0], NULL);
    }
    return ST_OK;
}

/* ---- life ---- */

/* Creates the team and a part for each worker. b->parts stays NULL if the table is too small or memory is short. */
static Status make_parts(Build *b)
{
    Arena *arena = &b->exec->arena;
    Team *team;
    b->scan.cost.total = (double)b->progress.pages_total * COST_BUILD_PAGE;
    TRY(team_new(b->exec->root, b->exec->root, NULL, &team));
    if (team == NULL) {
        return ST_OK;
    }
    BuildParts *all = ARENA_NEW(arena, BuildParts);
    Build *parts = ARENA_ARRAY(arena, Build, team->n_workers);
    Build **heap = ARENA_ARRAY(arena, Build *, team->n_workers);
    if (all == NULL || parts == NULL || heap == NULL) {
        team_free(team, false);
        return ST_OK;
    }
    *all = (BuildParts){.leader = b, .team = team, .parts = parts, .heap = heap};
    b->parts = all;
    return ST_OK;
}

Status build_parts_sort(Build *b)
{
    ASSERT(b->parts == NULL && b->postings == NULL);
    if (b->env->parallel.helpers == 0 || b->env->records_reads || b->index->computed != NULL) {
        return ST_OK;
    }
    TRY(make_parts(b));
    BuildParts *all = b->parts;
    if (all == NULL) {
        return ST_OK;
    }
    bool is_complete;
    team_offer(all->team, all->team->n_morsels);
    TRY(team_run(all->team, sort_part, all, &is_complete));
    if (!is_complete) {
        build_parts_end(b);
        return ST_OK;
    }
    gather_progress(all);
    build_report(b, BUILD_SORTING);
    return begin_merge(all);
}

void build_parts_end(Build *b)
{
    BuildParts *all = b->parts;
    if (all == NULL) {
        return;
    }
    for (uint32_t i = 0; i < all->team->n_workers; i++) {
        Build *part = &all->parts[i];
        if (part->env != NULL) {
            sorter_end(&part->sorter);
            chunk_done(&part->rows);
            write_done(&part->writer);
            arena_done(&part->keys);
        }
    }
    team_free(all->team, true);
    b->parts = NULL;
}
