/*
 * distributed/link/runs.c: ExecRemote: the coordinator's side of a fragment's run.
 *
 * Key idea: an answer is a piece of rows. While the operator reads one piece of a harmless query, the next is underway. A query that
 * locks rows or is volatile is not even started before its rows are asked for.
 */
#include "bind/ship/ship.h"
#include "catalog/upgrade/features.h"
#include "distributed/link/callback.h"
#include "distributed/link/confirm.h"
#include "distributed/write/write.h"
#include "expr/failure.h"
#include "txn/distributed.h"

enum { FEED_BYTES = 1 << 20, CHUNK_ARENA_BYTES = 4096 };

typedef enum RunPhase { RUN_IDLE, RUN_DUE, RUN_STARTED, RUN_FAILED } RunPhase;

/* The part of a run in another group. */
typedef struct FarRun {
    Request request;
    uint32_t id;
    uint64_t opened_in; /* Link.joins when the participant opened it; 0: it is not open there */
    bool is_starting;   /* the request is its start */
    bool has_counts;    /* its answers have ITEM_COUNTS */
    bool more_follow;
    StrBuf fed;   /* steps with the input rows of the next start */
    StrBuf start; /* those of this start, until it is answered */
    StrBuf params, steps;
    StrBuf piece; /* the answer that is being read, */
    WireReader items;
    Str rows; /* and what is left of one item of it */
} FarRun;

struct RemoteRun {
    RemoteView *view;
    const Fragment *fragment;
    ValueType *types; /* of its output */
    RunPhase phase;
    uint64_t changed, failed_row;
    Arena arena; /* of the chunk that was given last */
    bool is_here;
    union {
        FarRun far;
        struct {
            FragmentRun run;
            StrBuf converted;
        } here;
    };
};

static uint32_t n_columns(const RemoteRun *run)
{
    return run->fragment->statement->query->output.n;
}

static Ctx *ctx_of(const RemoteRun *run)
{
    return &run->view->session->cx;
}

static Status check_buffer(const RemoteRun *run, const StrBuf *buffer)
{
    return buffer->failed ? ctx_nomem(ctx_of(run), buffer->len) : ST_OK;
}

static Status take_chunk(RemoteRun *run, Str *io_bytes, Chunk **out_chunk)
{
    arena_reset(&run->arena);
    return ship_take_chunk(ctx_of(run), &run->arena, run->types, n_columns(run), io_bytes, out_chunk);
}

/* ---- in the own group ---- */

static Status open_here(RemoteRun *run)
{
    FragmentRun *r = &run->here.run;
    TRY(fragment_run_inputs(r, run->fragment->n_inputs));
    for (uint32_t i = 0; i < r->n_inputs; i++) {
        r->inputs[i].input = run->fragment->inputs[i];
    }
    return ST_OK;
}

static Status plan_here(RemoteRun *run, Plan **out_plan)
{
    Session *s = run->view->session;
    Coordinator *co = s->own->cluster.coordinator;
    bool is_new = false;
    const uint32_t slot = fragment_slot(s, &co->own_slots, run->fragment, &is_new);
    if (is_new || co->own_plans.v[slot].bytes == NULL) {
        TRY(fragment_store(s, &co->own_plans, slot, run->fragment->bytes));
    }
    return fragment_plan(s, &co->own_plans, slot, &run->view->shards, out_plan);
}

static Status start_here(RemoteRun *run, const RemoteStart *how)
{
    FragmentRun *r = &run->here.run;
    Plan *plan = NULL;
    TRY(run->fragment->bytes.p != NULL ? plan_here(run, &plan) : ST_OK);
    TRY(fragment_run_prepare(r, plan, plan != NULL ? plan->logical : run->fragment->statement));
    for (uint32_t i = 0; i < r->logical->n_params; i++) {
        const StrView *text = &how->params[i].value.str;
        r->params[i] = how->params[i];
        if (!r->params[i].is_null && r->logical->params[i].phys == P_STR &&
            !heap_str(&r->scratch, strview_ptr(text), text->len, &r->params[i].value.str)) {
            return ctx_nomem(ctx_of(run), text->len);
        }
    }
    return fragment_run_begin(r);
}

static bool has_output_types(const RemoteRun *run, const ValueType *types)
{
    for (uint32_t i = 0; i < n_columns(run); i++) {
        if (types[i].phys != run->types[i].phys || types[i].scale != run->types[i].scale) {
            return false;
        }
    }
    return true;
}

static Status next_here(RemoteRun *run, uint32_t wanted, Chunk **out_chunk)
{
    FragmentRun *r = &run->here.run;
    const Chunk *chunk = NULL;
    const Status st = fragment_run_next(r, wanted, &chunk);
    run->changed = r->changed;
    run->failed_row = r->failed_row;
    TRY(st);
    if (chunk == NULL) {
        return ST_OK;
    }
    if (has_output_types(run, fragment_run_types(r))) {
        arena_reset(&run->arena);
        *out_chunk = arena_copy(&run->arena, chunk, sizeof *chunk);
        if (*out_chunk == NULL) {
            return ctx_nomem(ctx_of(run), sizeof *chunk);
        }
        (*out_chunk)->ncolumns = n_columns(run);
        return ST_OK;
    }
    strbuf_reset(&run->here.converted);
    TRY(ship_put_chunk(ctx_of(run), fragment_run_types(r), n_columns(run), chunk, &run->here.converted));
    TRY(check_buffer(run, &run->here.converted));
    Str bytes = strbuf_str(&run->here.converted);
    return take_chunk(run, &bytes, out_chunk);
}

/* ---- requests to another group ---- */

static bool is_open_there(const FarRun *far)
{
    return far->request.link->is_joined && far->opened_in == far->request.link->joins;
}

static void put_open(const RemoteRun *run, StrBuf *out)
{
    wire_put_u8(out, STEP_OPEN);
    wire_put_u32(out, run->far.id);
    wire_put_u32(out, run->fragment->n_inputs);
    for (uint32_t i = 0; i < run->fragment->n_inputs; i++) {
        const FragmentInput *input = &run->fragment->inputs[i];
        wire_put_field(out, str_from(input->name));
        wire_put_u32(out, input->n_columns);
        for (const ValueType *t = input->types; t < input->types + input->n_columns; t++) {
            wire_put_u32(out, t->oid);
            wire_put_u32(out, (uint32_t)t->typmod);
            wire_put_u8(out, t->phys);
            wire_put_u8(out, t->precision);
            wire_put_u8(out, (uint8_t)t->scale);
        }
    }
}

/* Leaves in far->steps what opens the run, if it is not open there. */
static Status get_ready(RemoteRun *run)
{
    FarRun *far = &run->far;
    Session *s = run->view->session;
    TRY(temporaries_list(s, &s->own->cluster.coordinator->temporaries));
    TRY(link_ready(&far->request, DIAL_PATIENCE_US));
    TRY(link_refuse_spoiled(far->request.link));
    strbuf_reset(&far->steps);
    if (!is_open_there(far)) {
        put_open(run, &far->steps);
    }
    return check_buffer(run, &far->steps);
}

static void send_steps(RemoteRun *run, unsigned how, const Str *parts, unsigned n_parts)
{
    FarRun *far = &run->far;
    link_send(&far->request, how | SEND_JOINS | SEND_USES | (run->fragment->is_harmless ? 0u : SEND_MAY_WRITE), parts,
              n_parts);
    far->opened_in = far->request.link->joins;
}

/* May code of users run there before the answer? Not in a plain INSERT, so its groups can work at the same time (K6). */
static unsigned serving(const RemoteRun *run)
{
    const LogicalStatement *l = run->fragment->statement;
    const Logical *root = l->query->root;
    const bool is_insert = root->kind == LOGICAL_MODIFY && root->u.modify.kind == LOGICAL_INSERT;
    bool may_call = !run->fragment->is_harmless && (run->fragment->calls_users || !is_insert);
    for (uint32_t i = 0; is_insert && i < l->n_relations; i++) {
        const CatRelation *rel = l->relations[i];
        may_call |= rel->fires.before_row != 0 || (cat_is_reference(rel) && l->lock_modes[i] >= LOCK_ROW_EXCLUSIVE);
        may_call |= !run->far.more_follow &&
                    (rel->fires.after_row != 0 || (rel->n_references > 0 && root->u.modify.conflict != NULL));
    }
    return may_call ? link_serving(run->view->session) : 0;
}

/* Rows that were sent during a callback would share the fate of the caller's exception block (W1). */
static Status send_waiting_rows(Session *s)
{
    return s->own->cluster.shard_writes != NULL ? shard_writes_send(s) : ST_OK;
}

static bool commits(const RemoteRun *run)
{
    return run->view->may_commit && !run->far.more_follow && run->fragment->statement->changes &&
           link_is_transaction_empty(run->view->session);
}

static void put_start(const RemoteRun *run, uint32_t slot, unsigned flags, Ts snapshot, uint32_t wanted, StrBuf *out)
{
    const RemoteView *v = run->view;
    wire_put_u8(out, STEP_START);
    wire_put_u32(out, run->far.id);
    wire_put_u8(out, slot);
    wire_put_u8(out, flags);
    wire_put_u8(out, v->newer);
    wire_put_u32(out, v->id);
    wire_put_u64(out, snapshot.v);
    wire_put_u32(out, v->local.command);
    wire_put_u64(out, fragment_valid_from(run->fragment->statement).v);
    wire_put_u32(out, wanted);
    wire_put_field(out, strbuf_str(&run->far.params));
    if ((flags & START_COMMITS) != 0) { /* the commits of one coordinator stay in order, whatever the clocks say */
        wire_put_u64(out, txn_published(v->session->engine->txns).v);
    }
    if ((flags & START_KEYED) != 0) {
        const ShardUse there = shards_in_group(run->fragment->statement, &v->shards, run->far.request.link->group);
        wire_put_u8(out, there.n);
        strbuf_append(out, there.numbers, there.n * sizeof *there.numbers);
    }
}

static bool reports_counts(const RemoteRun *run)
{
    return run->fragment->statement->changes &&
           feature_is_active(run->view->session->engine->catalog, FEATURE_CALLBACKS);
}

/*
 * Sends the request that starts a remote run, with the fragment if the participant does not have it. If the run may
 * commit or call back, it also waits for the answer.
 */
static Status send_start(RemoteRun *run, uint32_t wanted)
{
    FarRun *far = &run->far;
    Link *link = far->request.link;
    Session *s = link->session;
    Ts snapshot;
    if (run->fragment->statement->changes || run->fragment->calls_users) {
        expr_note_effect();
    }
    TRY(serving(run) != 0 || run->fragment->statement->changes ? send_waiting_rows(s) : ST_OK);
    const bool does_commit = commits(run);
    /* The rows may hold numbers of a sequence, which a crash here must not give out again. */
    TRY(does_commit ? wal_wait(&s->cx, engine_store(s->engine), session_gate(s)) : ST_OK);
    TRY(get_ready(run));
    TRY(view_admit(run->view, &far->request, &snapshot));
    const size_t open_len = far->steps.len;
    const bool is_keyed = run->view->shards.is_keyed && feature_is_active(s->engine->catalog, FEATURE_SHARD_LOCKS);
    const unsigned flags = (is_keyed ? START_KEYED : 0u) | (far->more_follow ? START_MORE_FOLLOW : 0u) |
                           (does_commit ? START_COMMITS : 0u) | (run->view->confirms ? START_CONFIRMS : 0u) |
                           (reports_counts(run) ? START_COUNTS : 0u) |
                           (run->view->has_one_run && !far->more_follow ? START_ENDS_VIEW : 0u);
    bool is_new = false;
    const uint32_t slot = fragment_slot(s, &link->slots, run->fragment, &is_new);
    if (is_new) {
        wire_put_u8(&link->steps, STEP_FRAGMENT);
        wire_put_u8(&link->steps, slot);
        wire_put_field(&link->steps, run->fragment->bytes);
    }
    put_start(run, slot, flags, snapshot, wanted, &far->steps);
    TRY(check_buffer(run, &far->steps));
    const Str parts[] = {
        {far->steps.p, open_len}, strbuf_str(&far->start), {far->steps.p + open_len, far->steps.len - open_len}};
    const unsigned serves = does_commit ? link_serving(s) : serving(run); /* a commit fires deferred triggers */
    send_steps(run, serves | (does_commit ? SEND_ONCE : 0), parts, ARRAY_LEN(parts));
    far->has_counts = (flags & START_COUNTS) != 0;
    view_note_start(run->view, link);
    far->is_starting = true;
    run->phase = RUN_STARTED;
    return does_commit ? link_await_commit(&far->request) : serves != 0 ? callbacks_serve(&far->request) : ST_OK;
}

static Status send_fetch(RemoteRun *run, uint32_t wanted)
{
    FarRun *far = &run->far;
    char step[1 + 2 * sizeof(uint32_t)] = {STEP_FETCH};
    store_u32(step + 1, far->id);
    store_u32(step + 1 + sizeof far->id, wanted);
    const unsigned serves = run->fragment->statement->changes ? 0 : serving(run); /* a change is over by now */
    TRY(serves != 0 ? send_waiting_rows(run->view->session) : ST_OK);
    TRY(get_ready(run));
    if (!is_open_there(far)) {
        return link_refuse(&far->request, "The transaction has ended there.");
    }
    send_steps(run, serves, &(Str){step, sizeof step}, 1);
    return serves != 0 ? callbacks_serve(&far->request) : ST_OK;
}

/* Waits until the participant has the rows, so that the run never has two answers to read. */
static Status send_fed(RemoteRun *run)
{
    FarRun *far = &run->far;
    Str answer;
    do {
        TRY(get_ready(run));
        const Str parts[] = {strbuf_str(&far->steps), strbuf_str(&far->fed)};
        send_steps(run, 0, parts, ARRAY_LEN(parts));
        TRY(link_await(&far->request));
    } while (far->request.state == REQUEST_UNDELIVERED); /* once for a stale channel, and once for each switchover */
    strbuf_reset(&far->fed);
    return link_read_bytes(&far->request, &answer);
}

/* ---- answers of another group ---- */

static Status next_piece(RemoteRun *run, uint32_t wanted)
{
    FarRun *far = &run->far;
    Request *r = &far->request;
    const uint32_t asked = run->fragment->is_harmless || run->fragment->statement->changes ? UINT32_MAX : wanted;
    do {
        if (run->phase == RUN_DUE || (r->state == REQUEST_UNDELIVERED && far->is_starting)) {
            TRY(send_start(run, asked));
        } else if (r->state == REQUEST_IDLE || r->state == REQUEST_UNDELIVERED) {
            TRY(send_fetch(run, asked));
        }
        TRY(link_await(r));
    } while (r->state == REQUEST_UNDELIVERED); /* once for a stale channel, and once for each switchover */
    far->is_starting = false;
    strbuf_reset(&far->start);
    TRY(link_read(r, &far->items));
    const StrBuf spare = far->piece;
    far->piece = r->answer;
    r->answer = spare;
    if ((r->flags & ANSWER_FINAL) != 0) {
        far->opened_in = far->more_follow ? far->opened_in : 0;
        return ST_OK;
    }
    return run->fragment->is_harmless && !r->link->awaits_answer ? send_fetch(run, asked) : ST_OK;
}

static void take_counts(Session *s, WireReader *items)
{
    WireReader r = {.left = wire_take_field(items)};
    RelationCounts *counts = relation_tally_find(&s->own->changes.tally, wire_take_u32(&r));
    for (RelationCount kind = RELATION_INSERTED; kind <= RELATION_DELETED; kind++) {
        relation_count_change(counts, kind, wire_take_u64(&r));
    }
    relation_count(counts, RELATION_MOVED, r.left.len > 0 ? wire_take_u64(&r) : 0); /* an older node omits it */
    items->is_broken |= r.is_broken;
}

/* Under format 3 a group tells only how many rows it has changed. Those of a MERGE count as updated. */
static void guess_counts(const RemoteRun *run)
{
    const Logical *root = run->fragment->statement->query->root;
    if (root->kind == LOGICAL_MODIFY && !run->far.has_counts) {
        const LogicalModify *m = &root->u.modify;
        const RelationCount kind = m->kind == LOGICAL_INSERT   ? RELATION_INSERTED
                                   : m->kind == LOGICAL_DELETE ? RELATION_DELETED
                                                               : RELATION_UPDATED;
        relation_count_change(relation_tally_find(&run->view->session->own->changes.tally, m->relation->oid), kind,
                              run->changed);
    }
}

/* Returns the next chunk of a remote run, fetching pieces and handling their other items as needed. */
static Status next_far(RemoteRun *run, uint32_t wanted, Chunk **out_chunk)
{
    FarRun *far = &run->far;
    Ctx *cx = ctx_of(run);
    while (far->rows.len == 0) {
        if (far->items.left.len == 0) {
            TRY(next_piece(run, wanted));
            continue;
        }
        switch (wire_take_u8(&far->items)) {
        case ITEM_ROWS: far->rows = wire_take_field(&far->items); break;
        case ITEM_FAILED_ROW: run->failed_row = wire_take_u64(&far->items); break;
        case ITEM_PUBLISHED:
            TRY(txn_raise_published(cx, run->view->session->engine->txns, (Ts){wire_take_u64(&far->items)}));
            break;
        case ITEM_ERROR: return wire_take_error(&far->items, cx->err);
        case ITEM_DEFINITIONS: TRY(confirm_take_definitions(far->request.link, &far->items)); break;
        case ITEM_COUNTS: take_counts(run->view->session, &far->items); break;
        case ITEM_DONE:
            run->changed = wire_take_u64(&far->items);
            guess_counts(run);
            return wire_check(cx, &far->items, true);
        default: far->items.is_broken = true; break;
        }
        TRY(wire_check(cx, &far->items, true));
    }
    return take_chunk(run, &far->rows, out_chunk);
}

static void open_far(RemoteRun *run, Link *link, const CatRelation *rel, uint32_t shard)
{
    FarRun *far = &run->far;
    Session *s = link->session;
    request_init(&far->request, link);
    far->request.rel = rel;
    far->request.shard = shard;
    far->id = coordinator_new_id(s->own->cluster.coordinator);
    strbuf_init(&far->fed, &s->budget);
    strbuf_init(&far->start, &s->budget);
    strbuf_init(&far->params, &s->budget);
    strbuf_init(&far->steps, &s->budget);
    strbuf_init(&far->piece, &s->budget);
}

static void close_far(FarRun *far)
{
    Link *link = far->request.link;
    const bool has_ended = far->request.state == REQUEST_ANSWERED && (far->request.flags & ANSWER_FINAL) != 0;
    if (is_open_there(far) && (!has_ended || far->more_follow)) {
        wire_put_u8(&link->steps, STEP_CLOSE);
        wire_put_u32(&link->steps, far->id);
    }
    request_done(&far->request);
    strbuf_done(&far->fed);
    strbuf_done(&far->start);
    strbuf_done(&far->params);
    strbuf_done(&far->steps);
    strbuf_done(&far->piece);
}

/* ---- ExecRemote ---- */

static void run_close(RemoteRun *run)
{
    if (run == NULL) {
        return;
    }
    RemoteView *v = run->view;
    Budget *budget = &v->session->budget;
    if (run->is_here) {
        fragment_run_done(&run->here.run);
        strbuf_done(&run->here.converted);
    } else {
        close_far(&run->far);
    }
    arena_done(&run->arena);
    mem_free(budget, run, sizeof *run + n_columns(run) * sizeof(ValueType));
    view_release(v);
}

/* A key that depends on a setting can change while the statement runs, and then names a shard that was not foreseen. */
static Status lock_unforeseen(RemoteView *v, const Fragment *fragment, const CatRelation *rel, uint32_t shard)
{
    bool is_current = true;
    if (v->shards.is_keyed && shard != UINT32_MAX && rel != NULL && cat_is_distributed(rel) &&
        !shard_use_has(&v->shards, rel->placement->colocation.first_shard + shard)) {
        v->shards.is_keyed = false;
        TRY(shards_lock_statement(v->session, fragment->statement, &is_current));
        is_current &= v->local.snapshot >= fragment_valid_from(fragment->statement).v;
    }
    return is_current ? ST_OK : fragment_refuse_moved(v->session);
}

/* Creates a run of a fragment in `group`, which may be the coordinator's own. The run holds a reference to the view. */
static Status run_open(void *view, const Fragment *fragment, GroupId group, const CatRelation *rel, uint32_t shard,
                       RemoteRun **out_run)
{
    RemoteView *v = view;
    Session *s = v->session;
    const LogicalColumns *output = &fragment->statement->query->output;
    Link *link = NULL;
    TRY(lock_unforeseen(v, fragment, rel, shard));
    TRY(group != v->ops.here ? link_get(s, group, &link) : ST_OK);
    TRY(link != NULL ? snapshot_cover(s, &(GroupList){1, {group}}) : ST_OK);
    if (link != NULL && fragment->bytes.p == NULL) {
        return err_set(&s->error, ST_FEATURE_NOT_SUPPORTED, "this statement cannot run in group %u", group);
    }
    RemoteRun *run = mem_alloc0(&s->budget, sizeof *run + output->n * sizeof(ValueType));
    if (run == NULL) {
        return ctx_nomem(&s->cx, sizeof *run);
    }
    run->view = v;
    run->fragment = fragment;
    run->types = (ValueType *)(void *)(run + 1);
    run->failed_row = UINT64_MAX;
    run->is_here = link == NULL;
    v->references++;
    arena_init(&run->arena, &s->budget, CHUNK_ARENA_BYTES);
    for (uint32_t i = 0; i < output->n; i++) {
        run->types[i] = output->v[i].type;
    }
    if (link != NULL) {
        open_far(run, link, rel, shard);
    } else {
        fragment_run_init(&run->here.run, s);
        strbuf_init(&run->here.converted, &s->budget);
    }
    const Status st = run->is_here ? open_here(run) : ST_OK;
    if (st != ST_OK) {
        run_close(run);
        return st;
    }
    *out_run = run;
    return ST_OK;
}

static Status run_feed(RemoteRun *run, uint32_t input, const Chunk *rows)
{
    ASSERT(input < run->fragment->n_inputs);
    if (run->is_here) {
        return fragment_run_feed(&run->here.run, input, rows);
    }
    FarRun *far = &run->far;
    const FragmentInput *in = &run->fragment->inputs[input];
    wire_put_u8(&far->fed, STEP_FEED);
    wire_put_u32(&far->fed, far->id);
    wire_put_u32(&far->fed, input);
    const size_t begin = wire_field_begin(&far->fed);
    TRY(ship_put_chunk(ctx_of(run), in->types, in->n_columns, rows, &far->fed));
    wire_field_end(&far->fed, begin);
    TRY(check_buffer(run, &far->fed));
    return far->fed.len >= FEED_BYTES && run->phase == RUN_IDLE ? send_fed(run) : ST_OK;
}

static Status run_next(RemoteRun *run, uint32_t wanted, Chunk **out_chunk)
{
    *out_chunk = NULL;
    wanted = wanted > 0 ? wanted : 1;
    if (run->phase == RUN_FAILED) {
        return err_set(ctx_of(run)->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "a part of the statement has failed");
    }
    if (run->phase == RUN_IDLE) {
        return ST_OK;
    }
    const Status st = run->is_here ? next_here(run, wanted, out_chunk) : next_far(run, wanted, out_chunk);
    run->phase = st != ST_OK ? RUN_FAILED : *out_chunk == NULL ? RUN_IDLE : run->phase;
    return st;
}

static Status run_start(RemoteRun *run, const RemoteStart *how)
{
    const LogicalStatement *l = run->fragment->statement;
    while (run->phase != RUN_IDLE) { /* what the last start has left */
        Chunk *unwanted = NULL;
        TRY(run_next(run, UINT32_MAX, &unwanted));
    }
    run->changed = 0;
    if (run->is_here) {
        const Status st = start_here(run, how);
        run->phase = st == ST_OK ? RUN_STARTED : RUN_FAILED;
        return st;
    }
    FarRun *far = &run->far;
    const StrBuf spare = far->start;
    far->start = far->fed;
    far->fed = spare;
    far->more_follow = how->more_follow;
    strbuf_reset(&far->params);
    TRY(ship_put_params(ctx_of(run), l->params, how->params, l->n_params, &far->params));
    TRY(check_buffer(run, &far->params));
    run->phase = RUN_DUE;
    return run->fragment->is_harmless || l->changes ? send_start(run, UINT32_MAX) : ST_OK;
}

static uint64_t run_changed(const RemoteRun *run)
{
    return run->changed;
}

static uint64_t run_failed_row(const RemoteRun *run)
{
    return run->failed_row;
}

const ExecRemote RUN_OPS = {.open = run_open,
                            .feed = run_feed,
                            .start = run_start,
                            .next = run_next,
                            .changed = run_changed,
                            .failed_row = run_failed_row,
                            .close = run_close};
