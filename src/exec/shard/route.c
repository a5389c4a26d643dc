/*
 * exec/shard/route.c: deals the rows of an INSERT out to the groups that own them (plan/shard/route.h).
 *
 * Rows are fed to a lane for each group until they make a batch. Then all lanes start, and the operator asks for more input while the groups
 * write. It collects that batch before it feeds the next. The last batch is known to be the last, so a few rows take one message.
 *
 * Invariants
 *  D1  No lane is fed while a batch runs.
 *  D2  A lane that has had a start gets a last one, without `more_follow` unless its checks wait for the statement's end.
 *  D3  Rows that are handed in make a batch for each chunk, so Lane.rows leads from a group's failed row to the chunk's.
 */
#include "exec/shard/route.h"

#include "base/guard.h"
#include "base/try.h"
#include "exec/shard/call.h"
#include "exec/shard/change.h"
#include "exec/shard/late_errors.h"
#include "plan/shard/route.h"

enum { BATCH_BYTES = 1024 * 1024 }; /* of strings */

typedef struct Lane {
    GroupId group;
    RemoteRun *run;  /* NULL until it gets a row */
    bool waits;      /* shard_change_starts */
    bool is_fed;     /* since its last start */
    bool is_running; /* started, and not read to its end */
    uint16_t *rows;  /* those of the child's chunk that it got last */
    uint32_t n_rows;
    Chunk *head; /* what it has returned, from `head_at` on; NULL = nothing at hand */
    uint32_t head_at;
} Lane;

typedef struct Route {
    Op *op;
    const PhysicalRoute *plan;
    const ExecRemote *remote;
    Lane *lanes;
    uint32_t n_lanes;
    uint8_t *lane_of; /* by shard; NULL: all rows go to home */
    OpCall call;
    OpExprs values, returning;
    Chunk *sent;      /* view: the values, and with RETURNING */
    Vector positions; /* this */
    Chunk *merged;    /* returned rows in the order of the input */
    uint16_t *numbers;
    uint32_t batch_rows_max;
    bool is_lockstep; /* a row is written and returned before the next is computed */
    bool is_single;   /* the child has one row */
    /* Of a run: */
    const Chunk *in; /* whose rows from `at` on are not dealt yet; NULL = none */
    uint32_t at;
    uint32_t batch_rows;
    size_t batch_bytes;
    bool begun, is_running, is_last;
    uint64_t changed;
    uint64_t failed_row;
} Route;

static GroupId owner_of(const CatRelation *rel, const void *key, uint32_t *out_shard)
{
    const CatPlacement *p = rel->placement;
    *out_shard = shard_of_key(&rel->columns[p->key - 1].value_type, key, p->colocation.n_shards);
    return p->colocation.owners[*out_shard];
}

static GroupList groups_of(const CatRelation *rel)
{
    return cat_is_distributed(rel) ? rel->placement->colocation.groups : (GroupList){1, {GROUP_HOME}};
}

/* ---- opening ---- */

static STATUS open_lanes(Route *r)
{
    Exec *e = r->op->exec;
    const CatRelation *rel = r->plan->logical->relation;
    const GroupList groups = groups_of(rel);
    const uint32_t rows = r->op->capacity;
    const uint32_t n_shards = cat_is_distributed(rel) ? rel->placement->colocation.n_shards : 0;
    r->lanes = ARENA_ARRAY(&e->arena, Lane, groups.n);
    r->numbers = ARENA_ARRAY(&e->arena, uint16_t, (size_t)rows * (groups.n + 1));
    r->lane_of = n_shards > 0 ? ARENA_ARRAY(&e->arena, uint8_t, n_shards) : NULL;
    if (r->lanes == NULL || r->numbers == NULL || (r->lane_of == NULL && n_shards > 0)) {
        return ctx_nomem(e->cx, groups.n * sizeof(Lane));
    }
    r->n_lanes = groups.n;
    for (uint32_t i = 0; i < groups.n; i++) {
        r->lanes[i] = (Lane){.group = groups.v[i], .rows = r->numbers + (size_t)rows * (i + 1)};
        for (uint32_t shard = 0; shard < n_shards; shard++) {
            r->lane_of[shard] =
                rel->placement->colocation.owners[shard] == groups.v[i] ? (uint8_t)i : r->lane_of[shard];
        }
    }
    return ST_OK;
}

static STATUS open_returning(Route *r)
{
    Op *op = r->op;
    if (!vec_init(&r->positions, P_I32, op->capacity, &op->exec->arena)) {
        return ctx_nomem(op->exec->cx, op->capacity * sizeof(int32_t));
    }
    vec_ref(&r->sent->columns[r->plan->values.n], &r->positions);
    TRY(op_exprs_open(op, &r->plan->returning, op->capacity, &r->returning));
    TRY(op_new_chunk(op, r->plan->returned.types, r->plan->returned.n, &r->merged));
    return op_new_view(op, op->node->types, op->node->n_columns, &op->out);
}

static bool is_handed_in(const Physical *n)
{
    while (n->left != NULL) {
        n = n->left;
    }
    return n->kind == PHYSICAL_INPUT && n->u.transition_table == NULL;
}

static Status route_open(Op *op)
{
    Route *r = op->state;
    Exec *e = op->exec;
    const Physical *child = op->node->left;
    ASSERT(e->pinned == NULL); /* only what reads is run again */
    *r = (Route){.op = op, .plan = op->node->u.route, .failed_row = UINT64_MAX};
    const FragmentInput *input = &r->plan->call.fragment->inputs[0];
    op->capacity = op->child[0]->capacity;
    TRY(op_call_open(op, &r->plan->call, &r->call));
    TRY(open_lanes(r));
    TRY(op_exprs_open(op, &r->plan->values, op->capacity, &r->values));
    TRY(op_new_view(op, input->types, input->n_columns, &r->sent));
    TRY(r->plan->returning.n > 0 ? open_returning(r) : ST_OK);
    r->is_single = child->kind == PHYSICAL_RESULT && child->u.result.n_rows == 1;
    r->is_lockstep = e->plan->statement->row_by_row || (r->plan->values.in_turn && r->returning.is_volatile);
    r->batch_rows_max = r->is_lockstep || is_handed_in(child) ? 1 : e->env->vector_size / 2 + 1; /* D3 */
    return ST_OK;
}

static void close_lanes(Route *r)
{
    for (Lane *l = r->lanes; l < r->lanes + r->n_lanes; l++) {
        if (l->run != NULL) {
            r->remote->close(l->run);
        }
        *l = (Lane){.group = l->group, .rows = l->rows};
    }
}

static void route_end(Op *op)
{
    Route *r = op->state;
    close_lanes(r);
    op_call_end(&r->call);
    op_exprs_end(&r->values);
    op_exprs_end(&r->returning);
    if (r->merged != NULL) {
        chunk_done(r->merged);
        vec_done(&r->positions);
    }
}

/* ---- dealing ---- */

static STATUS open_run(Route *r, Lane *l, uint32_t shard)
{
    const Fragment *fragment = r->call.fragment;
    TRY(shard_change_starts(r->op, &r->plan->call, l->group, r->is_single || r->n_lanes == 1, &l->waits));
    return r->remote->open(r->remote->arg, fragment, l->group, r->plan->logical->relation, shard, &l->run);
}

static STATUS choose_lanes(Route *r, const uint16_t *sel, uint32_t n)
{
    const Vector *keys = r->values.values[r->plan->logical->key];
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        uint32_t shard = UINT32_MAX;
        if (r->lane_of != NULL) {
            (void)owner_of(r->plan->logical->relation, vec_is_null(keys, row) ? NULL : vec_at(keys, row), &shard);
        }
        Lane *l = &r->lanes[r->lane_of != NULL ? r->lane_of[shard] : 0];
        TRY(l->run == NULL ? open_run(r, l, shard) : ST_OK);
        l->rows[l->n_rows++] = (uint16_t)row;
        if (r->merged != NULL) {
            *(int32_t *)vec_at(&r->positions, row) = (int32_t)(r->batch_rows + i);
        }
    }
    return ST_OK;
}

static size_t string_bytes(const Vector *v, const uint16_t *sel, uint32_t n)
{
    size_t bytes = 0;
    for (uint32_t i = 0; i < n && v->phys == P_STR; i++) {
        bytes += vec_is_null(v, sel_row(sel, i)) ? 0 : ((const StrView *)vec_at(v, sel_row(sel, i)))->len;
    }
    return bytes;
}

/* Computes the values of the next `n` input rows, and feeds each row to the group that owns its key. */
static STATUS deal(Route *r, uint32_t n)
{
    uint32_t before[GROUPS_MAX] = {0};
    ASSERT(!r->is_running); /* D1 */
    for (uint32_t i = 0; i < n; i++) {
        r->numbers[i] = (uint16_t)sel_row(r->in->sel, r->at + i);
    }
    const uint16_t *sel = r->in->sel == NULL && r->at == 0 ? NULL : r->numbers;
    const Status st = op_exprs_eval(&r->values, r->in, sel, n);
    if (st != ST_OK) {
        r->failed_row = expr_error_row(r->values.state);
        return st;
    }
    for (uint32_t i = 0; i < r->plan->values.n; i++) {
        vec_ref(&r->sent->columns[i], r->values.values[i]);
        r->batch_bytes += string_bytes(r->values.values[i], sel, n);
    }
    for (uint32_t i = 0; i < r->n_lanes; i++) {
        before[i] = r->lanes[i].n_rows = r->at == 0 || r->batch_rows == 0 ? 0 : r->lanes[i].n_rows;
    }
    TRY(choose_lanes(r, sel, n));
    r->sent->count = r->in->count;
    for (uint32_t i = 0; i < r->n_lanes; i++) {
        Lane *l = &r->lanes[i];
        r->sent->sel = l->rows + before[i];
        r->sent->sel_count = l->n_rows - before[i];
        l->is_fed |= r->sent->sel_count > 0;
        TRY(r->sent->sel_count > 0 ? r->remote->feed(l->run, 0, r->sent) : ST_OK);
    }
    r->at += n;
    r->batch_rows += n;
    return ST_OK;
}

/* ---- a batch ---- */

static Status lane_failed(Route *r, const Lane *l, Status st)
{
    const uint64_t row = st != ST_OK ? r->remote->failed_row(l->run) : UINT64_MAX;
    r->failed_row = row < l->n_rows ? l->rows[row] : UINT64_MAX;
    return st;
}

/* Leaves the lane with a row at hand, or at its end. */
static STATUS lane_advance(Route *r, Lane *l)
{
    while (l->is_running && (l->head == NULL || l->head_at == chunk_rows(l->head))) {
        l->head = NULL;
        l->head_at = 0;
        TRY(lane_failed(r, l, r->remote->next(l->run, UINT32_MAX, &l->head)));
        l->is_running = l->head != NULL;
        if (!l->is_running) {
            const uint64_t changed = r->remote->changed(l->run);
            r->changed += changed;
            r->op->exec->rows_changed += r->op == r->op->exec->root ? changed : 0;
        }
    }
    return ST_OK;
}

static STATUS lane_start(Route *r, Lane *l)
{
    if (!l->is_fed && (l->run == NULL || l->waits || !r->is_last)) { /* D2 */
        return ST_OK;
    }
    const RemoteStart how = {.params = r->call.params, .more_follow = l->waits || !r->is_last};
    TRY(op_call_feed(&r->call, r->plan->logical->relation, l->group, l->run));
    l->is_fed = false;
    l->is_running = true;
    return lane_failed(r, l, r->remote->start(l->run, &how));
}

/* Starts the fragment in the batch's groups. The own group comes last, so that it works while the others do. */
static STATUS start_batch(Route *r, bool is_last)
{
    Lane *own = NULL;
    r->is_running = true;
    r->is_last = is_last;
    r->batch_rows = 0;
    r->batch_bytes = 0;
    for (Lane *l = r->lanes; l < r->lanes + r->n_lanes; l++) {
        if (l->group == r->remote->here) {
            own = l;
        }
        TRY(l != own ? lane_start(r, l) : ST_OK);
    }
    TRY(own != NULL ? lane_start(r, own) : ST_OK);
    return own != NULL ? lane_advance(r, own) : ST_OK;
}

static int32_t head_position(const Lane *l)
{
    return *(const int32_t *)vec_at(&l->head->columns[l->head->ncolumns - 1], sel_row(l->head->sel, l->head_at));
}

/* Each lane's rows are in order already. *out_first NULL: all lanes have ended. */
static STATUS first_lane(Route *r, Lane **out_first)
{
    Lane *first = NULL;
    for (Lane *l = r->lanes; l < r->lanes + r->n_lanes; l++) {
        TRY(lane_advance(r, l));
        if (l->is_running && (first == NULL || head_position(l) < head_position(first))) {
            first = l;
        }
    }
    *out_first = first;
    return ST_OK;
}

/*
 * Waits for the groups and merges their next RETURNING rows. The batch ends when there are none, as without RETURNING.
 */
static STATUS collect(Route *r)
{
    Chunk *c = r->merged;
    Lane *l = NULL;
    if (c != NULL) {
        chunk_reset(c);
    }
    for (;;) {
        TRY(first_lane(r, &l));
        if (l == NULL || c == NULL || c->count == c->capacity) {
            break;
        }
        const uint16_t row = (uint16_t)sel_row(l->head->sel, l->head_at++);
        for (uint32_t i = 0; i + 1 < c->ncolumns; i++) {
            TRY(vec_copy(&c->columns[i], c->count, &l->head->columns[i], &row, 1)
                    ? ST_OK
                    : ctx_nomem(r->op->exec->cx, sizeof(StrView)));
        }
        c->count++;
    }
    r->is_running = c != NULL && c->count > 0;
    return ST_OK;
}

static STATUS give(Route *r)
{
    Chunk *out = r->op->out;
    TRY(op_exprs_eval(&r->returning, r->merged, NULL, r->merged->count));
    for (uint32_t i = 0; i < out->ncolumns; i++) {
        vec_ref(&out->columns[i], r->returning.values[i]);
    }
    out->count = r->merged->count;
    return ST_OK;
}

/* ---- the operator ---- */

static STATUS take_input(Route *r)
{
    const uint32_t rows = chunk_rows(r->in);
    do {
        TRY(deal(r, r->is_lockstep || r->plan->values.in_turn ? 1 : rows));
    } while (r->at < rows && !r->is_lockstep);
    if (r->at >= rows) {
        r->in = NULL;
    }
    const bool is_full = r->batch_rows >= r->batch_rows_max || r->batch_bytes >= op_threshold(r->op, BATCH_BYTES);
    return is_full || r->is_single ? start_batch(r, r->is_single) : ST_OK;
}

/*
 * Runs one step of the operator: collects the results of a running batch, returns its RETURNING rows, and redistributes
 * more input. After the last batch it ends the change.
 */
static Status advance(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    Route *r = op->state;
    const Fragment *fragment = r->plan->call.fragment;
    if (!r->begun) {
        r->begun = true;
        r->remote = op->exec->env->remote;
        ASSERT(r->remote != NULL);
        TRY(shard_change_begins(op, fragment));
        TRY(op_call_prepare(&r->call));
    }
    if (in != NULL) {
        r->in = in;
        r->at = 0;
    }
    for (;;) {
        TRY(r->is_running ? collect(r) : ST_OK);
        if (r->is_running) {
            *out_answer = EXEC_OUTPUT;
            return give(r);
        }
        if (r->is_last) {
            close_lanes(r);
            *out_answer = EXEC_DONE;
            return shard_change_ends(op, &r->plan->call, r->changed);
        }
        TRY(r->in != NULL ? take_input(r) : op->ended[0] ? start_batch(r, true) : ST_OK);
        if (!r->is_last && r->in == NULL && !(r->is_running && r->is_lockstep)) {
            *out_answer = EXEC_INPUT;
            return ST_OK;
        }
    }
}

static Status route_step(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    return late_errors_restore(&((Route *)op->state)->call, advance(op, in, out_answer));
}

static bool route_renew(Op *op)
{
    Route *r = op->state;
    if (r->is_running || (r->begun && !r->is_last)) {
        return false;
    }
    op_exprs_restart(&r->values);
    op_exprs_restart(&r->returning);
    r->begun = r->is_last = false;
    r->changed = 0;
    return true;
}

const OpClass op_deal = {
    .state_bytes = sizeof(Route),
    .open = route_open,
    .step = route_step,
    .renew = route_renew,
    .end = route_end,
};

/* ---- for COPY ---- */

bool exec_routes(const Exec *e)
{
    return e->root->class == &op_deal;
}

STATUS exec_route_wait(Exec *e)
{
    Route *r = e->root->state;
    ASSERT(exec_routes(e) && r->merged == NULL);
    return r->is_running ? late_errors_restore(&r->call, GUARDED(e->cx, collect(r))) : ST_OK;
}

uint64_t exec_route_failed_row(const Exec *e)
{
    ASSERT(exec_routes(e));
    return ((const Route *)e->root->state)->failed_row;
}

/* ---- before it runs ---- */

static STATUS add_owners(const ExecEnv *env, const PhysicalRoute *plan, Arena *arena, GroupList *io_groups,
                         ShardUse *io_shards)
{
    const CatRelation *rel = plan->logical->relation;
    const ExprEnv params = {.facts = env->facts, .params = env->params, .nparams = env->n_params};
    const Vector **keys = ARENA_ARRAY(arena, const Vector *, plan->keys.n);
    ExprState *state = NULL;
    TRY(keys != NULL ? expr_state_new(env->cx, plan->keys.program, &params, 1, arena, &state)
                     : ctx_nomem(env->cx, plan->keys.n * sizeof *keys));
    const Status st = expr_project(state, NULL, NULL, 1, keys);
    for (uint32_t i = 0, shard; st == ST_OK && i < plan->keys.n; i++) {
        const void *key = vec_is_null(keys[i], 0) ? NULL : vec_at(keys[i], 0);
        group_list_add(io_groups, owner_of(rel, key, &shard));
        if (cat_is_distributed(rel)) {
            shard_use_add(io_shards, rel->placement->colocation.first_shard + shard);
        }
    }
    expr_state_free(state);
    return st;
}

STATUS route_reach(const ExecEnv *env, const Physical *node, RemoteReach *io_reach)
{
    ASSERT(node->kind == PHYSICAL_ROUTE);
    enum { ARENA_BYTES = 2048 };
    const PhysicalRoute *plan = node->u.route;
    const CatRelation *rel = plan->logical->relation;
    GroupList groups = plan->keys.n > 0 ? (GroupList){0} : groups_of(rel);
    Arena arena;
    arena_init(&arena, env->cx->budget, ARENA_BYTES);
    const Status st = plan->keys.n > 0 ? add_owners(env, plan, &arena, &groups, &io_reach->shards) : ST_OK;
    io_reach->shards.is_keyed &= plan->keys.n > 0 || !cat_is_distributed(rel);
    arena_done(&arena);
    for (uint32_t i = 0; i < groups.n; i++) {
        group_list_add(&io_reach->writes, groups.v[i]);
        if (plan->call.fragment->statement->n_relations > 1) { /* it has subqueries */
            group_list_add(&io_reach->reads, groups.v[i]);
        }
    }
    return st;
}
