/*
 * exec/scan/member_scan.c: reading the partitions or children of a table, one after the other or merged by sort keys.
 *
 * The operator of a member's scan is made when the scan is first read. Once the execution holds much memory, each further
 * one gets an arena of its own and is freed when it has ended, so a scan of a thousand partitions needs the memory of few.
 */
#include "base/binary_heap.h"
#include "base/minmax.h"
#include "base/testing/code_paths.h"
#include "base/try.h"
#include "exec/foreign/foreign.h"
#include "exec/long_values/outlet.h"
#include "exec/runtime/filter.h"
#include "exec/scan/random_order.h"
#include "plan/scan/member_scan.h"

enum { KEPT_BYTES_MAX = 2 * 1024 * 1024, PASSING_ARENA_BYTES = 16 * 1024 };

/* A scan that is being merged, and the row that it stands on. */
typedef struct Head {
    const MemberScan *scan;
    Op *op;
    const Chunk *rows;
    uint32_t at;
    bool is_paused; /* it has no rows yet, because a turn has ended (switch/meter.h) */
    OpExprs *keys;  /* of `rows`; NULL unless the scans are merged */
} Head;

typedef struct Members {
    const PhysicalMembers *plan;
    OpExprs values;
    PruneValue *pruning;
    uint32_t *chosen; /* scans */
    uint32_t n_chosen, next;
    bool started;
    Head current;
    Op *passing; /* lives in `arena` */
    Arena arena;
    bool *must_keep; /* by scan: it has allocated in the execution's arena, so making it anew each time would leak */
    Chunk *view;
    /* Merging: */
    Head *heap; /* the least row first */
    uint32_t n_heap;
    bool is_merge_paused; /* a scan is paused, so the least row is not known */
    OpExprs *keys;        /* by scan, each opened when it is first needed */
    Chunk *merged;
} Members;

static Status members_open(Op *op)
{
    Members *s = op->state;
    Exec *e = op->exec;
    const PhysicalMembers *plan = s->plan = op->node->u.members;
    arena_init(&s->arena, &e->budget, PASSING_ARENA_BYTES);
    op->capacity = MIN(op->capacity, plan->chunk_rows);
    s->pruning = ARENA_ARRAY(&e->arena, PruneValue, plan->values.n);
    s->chosen = arena_alloc(&e->arena, plan->hierarchy->n_members * sizeof *s->chosen);
    s->heap = arena_alloc(&e->arena, (plan->n_keys > 0 ? plan->n_scans : 0) * sizeof *s->heap);
    s->keys = ARENA_ARRAY(&e->arena, OpExprs, plan->n_keys > 0 ? plan->n_scans : 0);
    s->must_keep = ARENA_ARRAY(&e->arena, bool, plan->n_scans);
    if (s->must_keep == NULL || s->pruning == NULL || s->keys == NULL || s->chosen == NULL || s->heap == NULL) {
        return ctx_nomem(e->cx, plan->n_scans * sizeof *s->heap);
    }
    TRY(op_exprs_open(op, &plan->values, 1, &s->values));
    TRY(plan->n_keys > 0 ? op_new_chunk(op, op->node->types, op->node->n_columns, &s->merged) : ST_OK);
    return op_new_view(op, op->node->types, op->node->n_columns, &s->view);
}

/* ---- which scans ---- */

static Status prune(Op *op, Members *s)
{
    COUNT_PATH(members_pruned_when_run);
    const PhysicalMembers *plan = s->plan;
    uint32_t n;
    TRY(op_exprs_eval(&s->values, NULL, NULL, 1));
    for (uint32_t i = 0; i < plan->values.n; i++) {
        const Vector *v = s->values.values[i];
        s->pruning[i] = (PruneValue){.known = true, .is_null = vec_is_null(v, 0)};
        memcpy(&s->pruning[i].value, vec_at(v, 0), phys_bytes((PhysType)v->phys));
    }
    TRY(members_prune(op->exec->cx, plan, s->pruning, op->exec->env->facts, s->chosen, &n));
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t scan = plan->scan_of[s->chosen[i]];
        if (scan != MEMBER_NONE) {
            s->chosen[s->n_chosen++] = scan;
        }
    }
    return ST_OK;
}

/* A row that is looked at again is in one table, and only that one's scan may fetch it. */
static Status choose_pinned(Op *op, Members *s, const ExecPinned *pin)
{
    uint32_t member = MEMBER_NONE;
    TRY(pin->tid.v != 0 ? exec_member_at(op->exec, s->plan->hierarchy, pin->tid, &member) : ST_OK);
    if (member != MEMBER_NONE && s->plan->scan_of[member] != MEMBER_NONE) {
        s->chosen[s->n_chosen++] = s->plan->scan_of[member];
    }
    return ST_OK;
}

static Status choose(Op *op, Members *s)
{
    s->n_chosen = s->next = s->n_heap = 0;
    for (const ExecPinned *pin = op->exec->pinned; pin != NULL; pin = pin->next) {
        if (pin->range == s->plan->range) {
            return choose_pinned(op, s, pin);
        }
    }
    if (s->plan->prunes_when_run && s->plan->n_scans > 0) {
        return prune(op, s);
    }
    const RandomOrder order = random_order(op->is_sampled ? s->plan->n_scans : 0);
    for (; s->n_chosen < s->plan->n_scans; s->n_chosen++) {
        s->chosen[s->n_chosen] = op->is_sampled ? random_order_at(&order, s->n_chosen) : s->n_chosen;
    }
    return ST_OK;
}

/* ---- the operators of the scans ---- */

/* Notes that the scan has to be kept if the execution's arena has grown since `before`. */
static void note_growth(const Op *op, const MemberScan *scan, ArenaMark before)
{
    Members *s = op->state;
    const ArenaMark now = arena_mark(&op->exec->arena);
    s->must_keep[scan - s->plan->scans] |= now.next != before.next || now.large != before.large;
}

static Status make_scan(Op *op, Members *s, const MemberScan *scan, bool may_pass, Op **out)
{
    Exec *e = op->exec;
    const bool passes =
        may_pass && !s->must_keep[scan - s->plan->scans] && e->arena.total_bytes > op_threshold(op, KEPT_BYTES_MAX);
    const ArenaMark before = arena_mark(&e->arena);
    e->leaf_capacity = op->capacity;
    const Status st = op_tree_in(e, passes ? &s->arena : NULL, scan->node, out);
    e->leaf_capacity = 0;
    note_growth(op, scan, before);
    ASSERT(st != ST_OK || s->plan->n_keys > 0 || (*out)->capacity <= op->capacity); /* only a merge copies rows */
    COUNT_PATH_IF(member_scan_not_kept, passes);
    s->passing = passes && st == ST_OK ? *out : NULL;
    TRY(st);
    (*out)->n_unread = scan->node->n_columns;
    (*out)->may_pause = true;
    if (op->is_sampled) {
        op_mark_sampled(*out);
    }
    return runtime_filters_inherit(op, *out, scan->columns, op_arena(*out));
}

static Status free_passing(Members *s)
{
    if (s->passing != NULL) {
        TRY(op_tree_free(s->passing, s->current.scan->n_nodes));
        s->passing = NULL;
        arena_reset(&s->arena);
    }
    return ST_OK;
}

static Status begin_scan(Op *op, Members *s, uint32_t number, bool may_pass, Head *out)
{
    TRY(free_passing(s));
    const MemberScan *scan = &s->plan->scans[number];
    *out = (Head){.scan = scan, .op = op->exec->ops[scan->node->id]};
    return out->op != NULL && out->op->class != NULL ? op_restart(out->op) : make_scan(op, s, scan, may_pass, &out->op);
}

/* Reads the scan's next chunk. head->rows is NULL if the scan has ended or is paused. */
static Status read_on(Op *op, Head *head)
{
    Chunk *rows = NULL;
    ExecAnswer answer;
    head->op->wanted = op->wanted;
    const ArenaMark before = arena_mark(&op->exec->arena);
    TRY(op_next(head->op, &rows, &answer));
    note_growth(op, head->scan, before);
    head->rows = answer == EXEC_OUTPUT ? rows : NULL;
    head->is_paused = answer == EXEC_BLOCKED;
    head->at = 0;
    return head->keys != NULL && head->rows != NULL ? op_exprs_eval(head->keys, rows, rows->sel, chunk_rows(rows))
                                                    : ST_OK;
}

/* ---- one after the other ---- */

/* Outputs the next chunk of the current member, and moves on to the next member when that one ends. */
static Status append_step(Op *op, Members *s, ExecAnswer *out_answer)
{
    Head *head = &s->current;
    if (head->rows != NULL || head->is_paused) {
        TRY(read_on(op, head));
    }
    if (op->has_range && s->next < op->range.first_member) {
        s->next = op->range.first_member;
    }
    while (head->rows == NULL && !head->is_paused && s->next < (op->has_range ? op->range.end_member : s->n_chosen)) {
        const uint32_t at = s->next++;
        TRY(begin_scan(op, s, s->chosen[s->plan->backward ? s->n_chosen - 1 - at : at], true, head));
        if (op->has_range && at == op->range.first_member) {
            op_scan_range(head->op, (ScanRange){0, 1, op->range.first_page, op->range.end_page});
        }
        TRY(read_on(op, head));
    }
    *out_answer = head->rows != NULL || head->is_paused ? EXEC_OUTPUT : EXEC_DONE;
    op->out = s->view;
    s->view->count = 0;
    s->view->sel = NULL;
    if (head->rows != NULL) {
        for (uint32_t i = 0; i < s->view->ncolumns; i++) {
            vec_ref(&s->view->columns[i], &head->rows->columns[head->scan->columns[i]]);
        }
        s->view->count = head->rows->count;
        s->view->sel = head->rows->sel;
        s->view->sel_count = head->rows->sel_count;
    }
    return ST_OK;
}

/* ---- merged ---- */

static bool comes_before(const Head *a, const Head *b, const void *context)
{
    const PhysicalMembers *plan = context;
    const uint32_t row_a = sel_row(a->rows->sel, a->at), row_b = sel_row(b->rows->sel, b->at);
    for (uint32_t k = 0; k < plan->n_keys; k++) {
        const Vector *x = a->keys->values[k];
        const Vector *y = b->keys->values[k];
        const bool null_a = vec_is_null(x, row_a), null_b = vec_is_null(y, row_b);
        if (null_a != null_b) {
            return null_a == plan->order[k].nulls_first;
        }
        const int order = null_a ? 0 : type_cmp(&plan->keys[k]->type, vec_at(x, row_a), vec_at(y, row_b));
        if (order != 0) {
            return (order < 0) != plan->order[k].descending;
        }
    }
    return a->scan < b->scan;
}

DEFINE_BINARY_HEAP(heads, Head, comes_before)

static Status begin_merged_scan(Op *op, Members *s, Head *out)
{
    TRY(begin_scan(op, s, s->chosen[s->next], false, out));
    out->keys = &s->keys[s->chosen[s->next]];
    if (out->keys->state == NULL) {
        TRY(op_exprs_open(op, &out->scan->keys, out->op->capacity, out->keys));
    }
    op_exprs_restart(out->keys);
    return ST_OK;
}

/* Reads the first chunk of each scan, and builds the heap. It stops at a scan that pauses, and the next call continues there. */
static Status begin_merge(Op *op, Members *s)
{
    COUNT_PATH(members_merged);
    for (; s->next < s->n_chosen; s->next++) {
        Head *head = &s->heap[s->n_heap];
        if (!s->is_merge_paused) {
            TRY(begin_merged_scan(op, s, head));
        }
        TRY(read_on(op, head));
        s->is_merge_paused = head->is_paused;
        if (s->is_merge_paused) {
            return ST_OK;
        }
        s->n_heap += head->rows != NULL;
    }
    heads_build(s->heap, s->n_heap, s->plan);
    return ST_OK;
}

/* Moves the scan at the top of the heap to its place by its next row, unless it pauses before it has that row. */
static Status restore_heap(Op *op, Members *s)
{
    Head *head = &s->heap[0];
    if (head->is_paused || head->at == chunk_rows(head->rows)) {
        TRY(read_on(op, head));
    }
    s->is_merge_paused = head->is_paused;
    if (s->is_merge_paused) {
        return ST_OK;
    }
    if (head->rows == NULL) {
        *head = s->heap[--s->n_heap];
    }
    heads_sift_down(s->heap, s->n_heap, 0, *head, s->plan);
    return ST_OK;
}

static Status take_least(Op *op, Members *s)
{
    Head *head = &s->heap[0];
    const uint16_t row = (uint16_t)sel_row(head->rows->sel, head->at++);
    for (uint32_t i = 0; i < s->merged->ncolumns; i++) {
        if (!vec_copy(&s->merged->columns[i], s->merged->count, &head->rows->columns[head->scan->columns[i]], &row,
                      1)) {
            return ctx_nomem(op->exec->cx, sizeof(Vector));
        }
    }
    s->merged->count++;
    return restore_heap(op, s);
}

static Status merge_step(Op *op, Members *s, ExecAnswer *out_answer)
{
    if (s->next < s->n_chosen) {
        TRY(begin_merge(op, s));
    } else if (s->is_merge_paused) {
        TRY(restore_heap(op, s));
    }
    chunk_reset(s->merged);
    while (s->n_heap > 0 && !s->is_merge_paused && s->merged->count < op->capacity &&
           !op_chunk_is_heavy(op, s->merged) && (s->merged->count == 0 || s->merged->count < op->wanted)) {
        TRY(take_least(op, s));
    }
    op->out = s->merged;
    *out_answer = s->merged->count > 0 || s->is_merge_paused ? EXEC_OUTPUT : EXEC_DONE;
    return ST_OK;
}

/* ---- the operator ---- */

static Status members_step(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    Members *s = op->state;
    (void)in;
    if (!s->started) {
        s->started = true;
        TRY(choose(op, s));
    }
    if (op->pauses) {
        *out_answer = EXEC_BLOCKED;
        return ST_OK;
    }
    return s->plan->n_keys > 0 ? merge_step(op, s, out_answer) : append_step(op, s, out_answer);
}

uint32_t member_scan_count(const Op *op)
{
    return ((const Members *)op->state)->n_chosen;
}

const Physical *member_scan_node(const Op *op, uint32_t member)
{
    const Members *s = op->state;
    return s->plan->scans[s->chosen[member]].node;
}

static Status members_restart(Op *op)
{
    Members *s = op->state;
    s->started = false;
    s->current.rows = NULL;
    s->current.is_paused = s->is_merge_paused = false;
    op_exprs_restart(&s->values);
    return ST_OK;
}

/* The scans were made later, so they have been ended already. */
static void members_end(Op *op)
{
    Members *s = op->state;
    op_exprs_end(&s->values);
    for (uint32_t i = 0; s->keys != NULL && s->plan->n_keys > 0 && i < s->plan->n_scans; i++) {
        op_exprs_end(&s->keys[i]);
    }
    if (s->merged != NULL) {
        chunk_done(s->merged);
    }
    arena_done(&s->arena);
}

const OpClass op_member_scan = {
    .state_bytes = sizeof(Members),
    .open = members_open,
    .step = members_step,
    .restart = members_restart,
    .renew = op_renew_by_restart,
    .end = members_end,
};
