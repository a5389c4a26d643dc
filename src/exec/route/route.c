/*
 * exec/route/route.c: the operator that deals rows out to the targets of a hierarchy (see route.h).
 *
 * Rows go to their targets in the order in which they come, in runs. Where nobody can tell the order, the new rows of a
 * chunk are sorted by partition first, so that each partition gets them in bulk.
 */
#include "exec/route/route.h"

#include "base/minmax.h"
#include "base/testing/code_paths.h"
#include "base/sort.h"
#include "base/try.h"
#include "exec/foreign/foreign.h"
#include "exec/long_values/outlet.h"
#include "plan/scan/member_scan.h"
#include "txn/deferred.h"

#define ROW_SOURCE_IDS 0xF0000000u

enum { TARGET_ARENA_BYTES = 4096, TARGETS_FEW = 64, TARGETS_BYTES_MIN = 32 * 1024 * 1024 };

/* ---- targets ---- */

static void close_targets(Routing *r)
{
    Exec *e = r->op->exec;
    while (r->open != NULL) {
        WriteTarget *t = r->open;
        r->open = t->next;
        r->targets.v[t->member * TARGET_ROLES + t->role] = NULL;
        if (t->op.class != NULL) {
            t->op.class->end(&t->op);
        }
        arena_done(&t->arena);
        mem_free(&e->budget, t, sizeof *t);
    }
    r->n_open = 0;
    r->current = r->adopter = NULL;
}

/* Only between runs: no target is at work. */
static void limit_targets(Routing *r)
{
    Exec *e = r->op->exec;
    const size_t allowed = MAX(e->env->work_mem_bytes, TARGETS_BYTES_MIN);
    if (r->n_open > op_threshold(r->op, TARGETS_FEW) &&
        (double)budget_used(&e->budget) > threshold_scaled_cost(e->env->threshold_divisor, (double)allowed)) {
        COUNT_PATH(partition_writers_closed);
        close_targets(r);
    }
}

/* A plan that is kept has scans for partitions that the parameters of this execution rule out. */
static Status is_scanned(const Exec *e, const CatRelation *rel, bool *out_is)
{
    const ExprBuilder b = {e->cx, e->cx->arena, e->env->registry};
    *out_is = false;
    for (const MemberUse *use = e->plan->member_uses; use != NULL; use = use->next) {
        const uint32_t *members = NULL;
        uint32_t n = 0;
        TRY(members_needed(&b, use, e->env->params, &members, &n));
        for (uint32_t i = 0; i < n; i++) {
            *out_is |= use->pruning.hierarchy->members[members[i]].rel->oid == rel->oid;
        }
    }
    return ST_OK;
}

/* A later query of the foreign table would see the rows that have moved there, and change them again. */
static Status may_write_foreign(const WriteTarget *t, const CatRelation *rel)
{
    Error *err = t->routing->op->exec->cx->err;
    if (t->routing->op->node->kind == PHYSICAL_MERGE_INTO) {
        const Status st = err_set(err, ST_FEATURE_NOT_SUPPORTED, "cannot execute MERGE on relation \"%s\"", rel->name);
        err_detail(err, "This operation is not supported for foreign tables.");
        return st;
    }
    bool is_read = false;
    if (t->role == TARGET_ADOPTS) {
        TRY(is_scanned(t->routing->op->exec, rel, &is_read));
    }
    if (is_read) {
        return err_set(err, ST_FEATURE_NOT_SUPPORTED, "cannot route tuples into foreign table to be updated \"%s\"",
                       rel->name);
    }
    return ST_OK;
}

static Status open_target(WriteTarget *t)
{
    Op *top = t->routing->op;
    const CatRelation *rel = t->routing->h->members[t->member].rel;
    if (cat_is_foreign(rel)) {
        TRY(may_write_foreign(t, rel));
    }
    TRY(target_plan(t));
    const OpClass *class = cat_is_foreign(rel)                   ? &op_foreign_modify
                           : t->node.kind == PHYSICAL_MERGE_INTO ? &op_merge_into
                                                                 : &op_modify;
    void *state = arena_alloc0(&t->arena, class->state_bytes);
    if (state == NULL) {
        return ctx_nomem(top->exec->cx, class->state_bytes);
    }
    t->op = (Op){.exec = top->exec,
                 .node = &t->node,
                 .class = class,
                 .state = state,
                 .child = {top->child[0]},
                 .capacity = top->capacity,
                 .wanted = UINT32_MAX,
                 .parent = top,
                 .target = t};
    exec_swap_arena(top->exec, &t->arena);
    const Status st = class->open(&t->op);
    exec_swap_arena(top->exec, &t->arena);
    return st;
}

Status routing_target(Routing *r, uint32_t member, TargetRole role, WriteTarget **out)
{
    Exec *e = r->op->exec;
    const size_t n_slots = (size_t)r->h->n_members * TARGET_ROLES;
    if (r->targets.n < n_slots) { /* at first, and when the router has found new partitions */
        if (!VEC_RESERVE(&r->targets, n_slots - r->targets.n)) {
            return ctx_nomem(e->cx, n_slots * sizeof(void *));
        }
        memset(r->targets.v + r->targets.n, 0, (n_slots - r->targets.n) * sizeof(void *));
        r->targets.n = n_slots;
    }
    WriteTarget **slot = &r->targets.v[member * TARGET_ROLES + role];
    if (*slot == NULL) {
        WriteTarget *t = mem_alloc0(&e->budget, sizeof *t);
        if (t == NULL) {
            return ctx_nomem(e->cx, sizeof *t);
        }
        *t = (WriteTarget){.routing = r, .member = member, .role = role, .next = r->open};
        arena_init(&t->arena, &e->budget, TARGET_ARENA_BYTES);
        *slot = r->open = t;
        r->n_open++;
        TRY(open_target(t));
    }
    *out = *slot;
    return ST_OK;
}

Status target_step(WriteTarget *t, const Chunk *rows, ExecAnswer *out_answer)
{
    Op *top = t->routing->op;
    const Status st = t->op.class->step(&t->op, rows, out_answer);
    for (size_t i = 0; i < ARRAY_LEN(top->stats.merged); i++) {
        top->stats.merged[i] += t->op.stats.merged[i] - t->merged[i];
        t->merged[i] = t->op.stats.merged[i];
    }
    return st;
}

/* ---- opening ---- */

static Status open_row_source(Routing *r)
{
    Op *op = r->op;
    const CatRelation *named = r->h->members[0].rel;
    const Physical *child = op->node->left;
    const uint32_t own = named->n_columns, n = own + child->n_columns;
    ColumnId *ids = ARENA_ARRAY(&op->exec->arena, ColumnId, n);
    ValueType *types = ARENA_ARRAY(&op->exec->arena, ValueType, n);
    if (ids == NULL || types == NULL) {
        return ctx_nomem(op->exec->cx, n * sizeof *types);
    }
    for (uint32_t i = 0; i < n; i++) {
        ids[i] = i < own ? ROW_SOURCE_IDS + i : child->ids[i - own];
        types[i] = i < own ? named->columns[i].value_type : child->types[i - own];
    }
    r->row_source = (Physical){.kind = PHYSICAL_INPUT, .ids = ids, .types = types, .n_columns = n};
    TRY(op_new_view(op, types, own, &r->checked));
    return op_new_view(op, types, n, &r->row);
}

static bool inserts(const Routing *r)
{
    return r->op->node->kind == PHYSICAL_MODIFY && r->op->node->u.modify.kind == LOGICAL_INSERT;
}

static Status open_values(Routing *r)
{
    PhysicalModify *plan = &r->values_only;
    *plan = target_values_only(&r->op->node->u.modify);
    TRY(batch_set_open(r->op, &r->writer, plan->set, plan->n_set, &r->set));
    return batch_open(r->op, plan, &r->writer, LOGICAL_INSERT, &plan->values, &r->set, r->op->capacity, false, false,
                      &r->batch);
}

static Status route_open(Op *op)
{
    Routing *r = op->state;
    Exec *e = op->exec;
    r->op = op;
    r->h = &r->router.tables;
    op->capacity = op->child[0]->capacity;
    r->targets.budget = &e->budget;
    r->sorted = arena_alloc(&e->arena, op->capacity * sizeof *r->sorted);
    r->numbers = arena_alloc(&e->arena, op->capacity * sizeof *r->numbers);
    if (r->sorted == NULL || r->numbers == NULL) {
        return ctx_nomem(e->cx, op->capacity * sizeof *r->sorted);
    }
    TRY(router_open(op, physical_written_hierarchy(op->node), &r->router));
    TRY(open_row_source(r));
    TRY(write_open(&r->writer, e->env, &e->budget, &e->arena, r->h->members[0].rel));
    r->writer.routes = true;
    r->writer.before_events = r->writer.after_events = 0;
    return inserts(r) ? open_values(r) : ST_OK;
}

static void route_end(Op *op)
{
    Routing *r = op->state;
    close_targets(r);
    batch_end(&r->batch);
    write_done(&r->writer);
    router_end(&r->router);
    VEC_DONE(&r->targets);
}

static bool route_renew(Op *op)
{
    Routing *r = op->state;
    close_targets(r);
    batch_renew(&r->batch);
    write_rest(&r->writer);
    r->in = NULL;
    r->n_rows = r->at = 0;
    r->begun = false;
    r->router.run++;
    return r->router.reloaded.n == 0;
}

/* ---- which target ---- */

static Status violates_named(Routing *r, const Chunk *rows, uint16_t row)
{
    Writer *w = &r->writer;
    HeapValue *values;
    TRY(write_rows(w, &w->scratch, 1, &values));
    for (uint16_t i = 0; i < w->rel->n_columns; i++) {
        if (!w->rel->columns[i].dropped) {
            write_put(w, i, &rows->columns[i], &row, 1, values);
        }
    }
    return write_check_error(w, NULL, false, values);
}

/* A named table that holds rows itself checks its constraint after its triggers. */
static Status find_member(Routing *r, const Chunk *rows, uint16_t row, bool reports, uint32_t *out_member)
{
    bool fits = true;
    *out_member = MEMBER_NONE;
    TRY(r->writer.rel->partitioning != NULL ? router_fits_named(&r->router, rows, row, &fits) : ST_OK);
    return fits      ? router_find(&r->router, rows, row, reports, out_member)
           : reports ? violates_named(r, rows, row)
                     : ST_OK;
}

Status routing_find(Routing *r, const Chunk *rows, uint16_t row, uint32_t *out_member)
{
    return find_member(r, rows, row, true, out_member);
}

static int by_member(const void *left, const void *right, void *arg)
{
    const uint64_t x = *(const uint64_t *)left, y = *(const uint64_t *)right;
    (void)arg;
    return (x > y) - (x < y);
}

/* The RETURNING of a fragment names a column of its input too. */
static const Chunk *with_input(Routing *r, const Chunk *new_rows)
{
    const CatRelation *named = r->h->members[0].rel;
    for (uint32_t i = 0; i < r->row->ncolumns; i++) {
        if (i >= named->n_columns) {
            vec_ref(&r->row->columns[i], &r->in->columns[i - named->n_columns]);
        } else if (!named->columns[i].dropped) {
            vec_ref(&r->row->columns[i], &new_rows->columns[i]);
        }
    }
    r->row->count = new_rows->count;
    return r->row;
}

/*
 * Computes the next rows of an INSERT and finds their partitions, up to the first row that has none. Sorts them by
 * partition unless RETURNING, ON CONFLICT or a trigger could observe their order.
 */
static Status deal_new_rows(Routing *r)
{
    const PhysicalModify *plan = &r->op->node->u.modify;
    Batch *b = &r->batch;
    const bool one_by_one = plan->values.in_turn || plan->relation->fires.before_row != 0;
    uint32_t n = one_by_one ? 1 : chunk_rows(r->in);
    bool any_order = plan->returning.n == 0 && plan->conflict == NULL && plan->relation->n_triggers == 0;
    r->stray = (uint16_t)sel_row(r->in->sel, r->in_at);
    batch_begin(b, r->in, one_by_one ? &r->stray : r->in->sel, n);
    TRY(batch_compute_slice(b, r->in));
    if (!one_by_one && b->n < n) {
        n = b->n;
        TRY(outlet_hand_back(r->op->child[0], n, &r->in));
    }
    r->in_at += n;
    b->next = b->n;
    r->rows = plan->returning.n > 0 ? with_input(r, b->row) : b->row;
    for (uint32_t i = 0; i < n && !r->has_stray; i++) {
        uint32_t member;
        r->stray = (uint16_t)batch_number(b, i);
        TRY(find_member(r, r->rows, r->stray, false, &member));
        r->has_stray = member == MEMBER_NONE;
        if (!r->has_stray) {
            r->sorted[r->n_rows++] = (uint64_t)member << 16 | r->stray;
            any_order &= r->h->members[member].rel->n_triggers == 0;
        }
    }
    return any_order ? sort_array(r->op->exec->cx, r->sorted, r->n_rows, sizeof *r->sorted, by_member, NULL) : ST_OK;
}

/*
 * Finds the table of each input row of an UPDATE, DELETE or MERGE by its TID. A row of MERGE that matches nothing goes
 * to the named table, whose INSERT clauses route it.
 */
static Status deal_old_rows(Routing *r)
{
    const Physical *node = r->op->node;
    const Vector *tids =
        &r->in->columns[node->kind == PHYSICAL_MERGE_INTO ? node->u.merge_into.row : node->u.modify.row];
    PageId page = PAGE_NONE;
    uint32_t member = 0;
    r->rows = r->in;
    for (; r->in_at < chunk_rows(r->in); r->in_at++) {
        const uint32_t row = sel_row(r->in->sel, r->in_at);
        const Tid tid = vec_is_null(tids, row) ? TID_NONE : *(const Tid *)vec_at(tids, row);
        if (tid.v != 0 && r->h->n_members > 1 && !page_eq(tid_page(tid), page)) {
            page = tid_page(tid);
            TRY(exec_member_at(r->op->exec, physical_written_hierarchy(node), tid, &member));
            ASSERT(member != MEMBER_NONE);
        }
        r->sorted[r->n_rows++] = (uint64_t)(tid.v != 0 ? member : 0) << 16 | row;
    }
    return ST_OK;
}

/* ---- the operator ---- */

static Status feed_run(Routing *r, ExecAnswer *out_answer)
{
    const uint32_t member = (uint32_t)(r->sorted[r->at] >> 16);
    uint32_t n = 0;
    limit_targets(r);
    TRY(routing_target(r, member, inserts(r) ? TARGET_INSERTS : TARGET_CHANGES, &r->current));
    /* A row that moves, or that MERGE inserts, is returned by another target, before the next row is changed. */
    const bool merge_returns = r->op->node->kind == PHYSICAL_MERGE_INTO && r->op->node->n_columns > 0;
    const uint32_t most = merge_returns || target_goes_row_by_row(r->current) ? 1 : UINT32_MAX;
    for (; r->at < r->n_rows && r->sorted[r->at] >> 16 == member && n < most; r->at++) {
        r->numbers[n++] = (uint16_t)r->sorted[r->at];
    }
    r->fed = *r->rows;
    r->fed.sel = r->numbers;
    r->fed.sel_count = n;
    r->changed_before = r->op->exec->rows_changed;
    return target_step(r->current, &r->fed, out_answer);
}

static Status report_stray(Routing *r)
{
    uint32_t member;
    TRY(routing_find(r, r->rows, r->stray, &member));
    return err_set(r->op->exec->cx->err, ST_INTERNAL, "a partition key has changed its value");
}

/* Does one piece of work: steps or feeds a target, or routes more input. *out_giver is a target that has output. */
static Status advance(Routing *r, WriteTarget **out_giver)
{
    ExecAnswer answer = EXEC_INPUT;
    if (r->current != NULL || r->at < r->n_rows) {
        TRY(r->current != NULL ? target_step(r->current, NULL, &answer) : feed_run(r, &answer));
        if (answer != EXEC_OUTPUT) {
            r->current = NULL;
        }
        if (r->adopter != NULL && r->current == NULL) {
            r->current = r->adopter;
            r->adopter = NULL;
        }
        *out_giver = r->current;
        return ST_OK;
    }
    TRY(r->has_stray ? report_stray(r) : ST_OK);
    r->n_rows = r->at = 0;
    if (r->in_at == chunk_rows(r->in)) {
        r->in = NULL;
        return ST_OK;
    }
    return inserts(r) ? deal_new_rows(r) : deal_old_rows(r);
}

static Status route_step(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    Routing *r = op->state;
    const bool hooked = write_has_statement_hooks(op->exec->env, r->writer.rel);
    TRY(hooked && !r->begun ? write_statement_begins(op) : ST_OK);
    r->begun = true;
    if (in != NULL) {
        r->in = in;
        r->in_at = 0;
    }
    while (r->in != NULL) {
        WriteTarget *giver = NULL;
        TRY(advance(r, &giver));
        if (giver != NULL) {
            op->out = giver->op.out;
            *out_answer = EXEC_OUTPUT;
            return ST_OK;
        }
        TRY(ctx_poll(op->exec->cx));
    }
    TRY(op->ended[0] ? txn_write_deferred(op->exec->cx, op->exec->env->txn) : ST_OK); /* of its targets */
    *out_answer = op->ended[0] ? EXEC_DONE : EXEC_INPUT;
    return hooked && op->ended[0] ? write_statement_ends(op) : ST_OK;
}

uint64_t routing_row_fed(const Op *op)
{
    const Routing *r = op->state;
    if (r->in == NULL) {
        return UINT64_MAX;
    }
    if (r->current != NULL && r->current->op.class == &op_foreign_modify) {
        return UINT64_MAX; /* a batch fails as a whole */
    }
    if (r->current == NULL) {
        return r->batch.failed != NULL ? expr_error_row(r->batch.failed->state) : r->stray;
    }
    const uint64_t done = op->exec->rows_changed - r->changed_before;
    return done < r->fed.sel_count ? r->fed.sel[done] : UINT64_MAX;
}

const OpClass op_route = {
    .state_bytes = sizeof(Routing),
    .open = route_open,
    .step = route_step,
    .renew = route_renew,
    .end = route_end,
};
