/*
 * distributed/link/participant_runs.c: fragments in a participant.
 *
 * Key idea: a run is like a cursor. It keeps the snapshot and the command number of its statement, and goes on under them for one
 * piece of rows at a time, in a frame like the one that the coordinator is in.
 */
#include "base/minmax.h"
#include "base/testing/planted.h"
#include "bind/ship/ship.h"
#include "distributed/link/confirm.h"
#include "distributed/link/participant_int.h"
#include "distributed/write/write.h"
#include "txn/distributed.h"

/* A piece ends beyond so many bytes, or once its first rows have waited so long. */
enum { PIECE_BYTES = 256 * 1024, PIECE_US = 50 * 1000, INPUT_COLUMN_BYTES = 11 };

#define NO_EVENTS UINT64_MAX

typedef struct ParticipantRun {
    FragmentRun run;
    uint32_t id;
    unsigned flags;  /* of its start */
    bool is_started; /* it keeps `view` */
    TxnView view;
    TxnNewerRows newer;
    uint64_t events_from; /* of the constraint events that its starts have queued; NO_EVENTS before the first */
} ParticipantRun;

typedef struct Start {
    uint32_t slot, command, wanted;
    ViewWanted view;
    Ts valid_from;
    Str params;
    ShardUse shards;
} Start;

/* ---- life ---- */

static ParticipantRun *find_run(const Participant *p, uint32_t id)
{
    uint64_t address = 0;
    return u64map_get(&p->runs, id, &address) ? (ParticipantRun *)(uintptr_t)address : NULL;
}

static void end_start(Participant *p, ParticipantRun *r)
{
    if (r->is_started && participant_is_joined(p)) {
        txn_view_drop(p->session->txn);
    }
    r->is_started = false;
}

static void free_run(Participant *p, ParticipantRun *r)
{
    fragment_run_done(&r->run);
    end_start(p, r);
    mem_free(&p->session->budget, r, sizeof *r);
}

static void drop_run(Participant *p, ParticipantRun *r)
{
    (void)u64map_remove(&p->runs, r->id, NULL);
    free_run(p, r);
}

void participant_close_runs(Session *s)
{
    Participant *p = s->own->cluster.participant;
    size_t cursor = 0;
    uint64_t id = 0, address = 0;
    while (p->runs.count > 0 && u64map_next(&p->runs, &cursor, &id, &address)) {
        free_run(p, (ParticipantRun *)(uintptr_t)address);
    }
    u64map_clear(&p->runs);
    participant_forget_views(p);
}

Status serve_close(Participant *p, WireReader *r)
{
    ParticipantRun *run = find_run(p, wire_take_u32(r));
    if (run != NULL) {
        drop_run(p, run);
    }
    return wire_check(&p->session->cx, r, true);
}

Status serve_fragment(Participant *p, WireReader *r)
{
    const uint32_t slot = wire_take_u8(r);
    const Str bytes = wire_take_field(r);
    TRY(wire_check(&p->session->cx, r, slot < FRAGMENT_SLOTS && bytes.len > 0));
    return fragment_store(p->session, &p->plans, slot, bytes);
}

/* ---- inputs ---- */

static Status take_input(Ctx *cx, Arena *arena, WireReader *r, FragmentInput *out_input)
{
    const Str name = wire_take_text(r);
    const uint32_t n = wire_take_u32(r);
    TRY(wire_check(cx, r, n <= r->left.len / INPUT_COLUMN_BYTES));
    ValueType *types = ARENA_ARRAY(arena, ValueType, n);
    const char *copy = arena_strndup(arena, name.p, name.len);
    if (types == NULL || copy == NULL) {
        return ctx_nomem(cx, n * sizeof *types);
    }
    for (uint32_t i = 0; i < n; i++) {
        types[i].oid = wire_take_u32(r);
        types[i].typmod = (int32_t)wire_take_u32(r);
        types[i].phys = wire_take_u8(r);
        types[i].precision = wire_take_u8(r);
        types[i].scale = wire_take_u8(r);
        TRY(wire_check(cx, r, types[i].phys < PHYS_COUNT && types[i].precision <= 38 && types[i].scale <= 38));
    }
    *out_input = (FragmentInput){copy, types, n};
    return ST_OK;
}

static Status take_inputs(Ctx *cx, WireReader *r, FragmentRun *run)
{
    const uint32_t n = wire_take_u32(r);
    TRY(wire_check(cx, r, n <= r->left.len / (2 * sizeof(uint32_t))));
    TRY(fragment_run_inputs(run, n));
    for (uint32_t i = 0; i < n; i++) {
        TRY(take_input(cx, &run->arena, r, &run->inputs[i].input));
    }
    return ST_OK;
}

Status serve_open(Participant *p, WireReader *r)
{
    Session *s = p->session;
    const uint32_t id = wire_take_u32(r);
    TRY(wire_check(&s->cx, r, find_run(p, id) == NULL && s->view.database != 0));
    ParticipantRun *run = mem_alloc0(&s->budget, sizeof *run);
    if (run == NULL) {
        return ctx_nomem(&s->cx, sizeof *run);
    }
    fragment_run_init(&run->run, s);
    run->id = id;
    run->events_from = NO_EVENTS;
    Status st = take_inputs(&s->cx, r, &run->run);
    st = st == ST_OK && !u64map_put(&p->runs, id, (uintptr_t)run) ? ctx_nomem(&s->cx, sizeof *run) : st;
    if (st != ST_OK) {
        free_run(p, run);
    }
    return st;
}

static Status feed(Session *s, FragmentRun *run, uint32_t input, Str bytes)
{
    const FragmentInput *in = &run->inputs[input].input;
    const ArenaMark mark = arena_mark(s->cx.arena);
    Chunk *chunk = NULL;
    Status st = ship_take_chunk(&s->cx, s->cx.arena, in->types, in->n_columns, &bytes, &chunk);
    st = st == ST_OK ? fragment_run_feed(run, input, chunk) : st;
    arena_rewind(s->cx.arena, mark);
    return st;
}

Status serve_feed(Participant *p, WireReader *r)
{
    ParticipantRun *run = find_run(p, wire_take_u32(r));
    const uint32_t input = wire_take_u32(r);
    const Str bytes = wire_take_field(r);
    TRY(wire_check(&p->session->cx, r, run != NULL && input < run->run.n_inputs));
    ASSERT(run != NULL);
    const Status st = feed(p->session, &run->run, input, bytes);
    if (st != ST_OK) {
        drop_run(p, run);
    }
    return st;
}

/* ---- under the view of a run ---- */

typedef struct Outside {
    TxnFresh fresh;
    TxnView view;
} Outside;

static Outside enter_view(Txn *t, const ParticipantRun *r)
{
    Outside outside = {0};
    if (r->newer != TXN_NEWER_HIDDEN) {
        outside.fresh = txn_fresh_begin_with(t, r->newer);
    }
    outside.view = txn_view_swap(t, r->view);
    return outside;
}

static void leave_view(Txn *t, const ParticipantRun *r, const Outside *outside)
{
    (void)!txn_view_swap(t, outside->view).command;
    if (r->newer != TXN_NEWER_HIDDEN) {
        txn_fresh_end(t, outside->fresh);
    }
}

/* ---- starting ---- */

static Status take_params(ParticipantRun *r, Str bytes)
{
    FragmentRun *run = &r->run;
    Ctx *cx = &run->session->cx;
    Arena *outer = cx->arena;
    Str copy = {arena_strndup(&run->scratch, bytes.p, bytes.len), bytes.len};
    if (copy.p == NULL) {
        return ctx_nomem(cx, bytes.len);
    }
    cx->arena = &run->scratch;
    const Status st = ship_take_params(cx, run->logical->params, run->logical->n_params, &copy, run->params);
    cx->arena = outer;
    return st;
}

/*
 * The participant checks the shard map itself: a coordinator whose engine has been deposed no longer holds the locks
 * that keep the map unchanged.
 */
static Status check_map(Session *s, const ParticipantRun *r, const Start *start)
{
    const LogicalStatement *l = r->run.logical;
    const Ts valid_from = fragment_valid_from(l);
    const bool is_owner = start->shards.is_keyed
                              ? shards_in_group(l, &start->shards, session_group(s)).n == start->shards.n
                              : valid_from.v <= start->valid_from.v;
    bool sees_rows = valid_from.v <= r->view.snapshot;
    TRY(is_owner && !sees_rows ? shards_have_stayed(s, l, &start->shards, &sees_rows) : ST_OK);
    return (is_owner && sees_rows) || PLANTED("stale_map") ? ST_OK : fragment_refuse_moved(s);
}

static Status lock_and_plan(Participant *p, ParticipantRun *r, const Start *start)
{
    Plan *plan = NULL;
    TRY(fragment_plan(p->session, &p->plans, start->slot, &start->shards, &plan));
    return fragment_run_prepare(&r->run, plan, plan->logical);
}

static Status keep_view(Participant *p, ParticipantRun *r, const Start *start)
{
    Txn *t = p->session->txn;
    Ts snapshot;
    TRY(participant_view(p, &start->view, &snapshot));
    const TxnView before = txn_view_swap(t, (TxnView){snapshot.v, start->command});
    r->view = txn_view_keep(t);
    (void)!txn_view_swap(t, before).command;
    r->is_started = true;
    if ((r->flags & START_ENDS_VIEW) != 0 && start->view.id != VIEW_OF_TRANSACTION) {
        participant_drop_view(p, start->view.id);
    }
    return ST_OK;
}

static Status begin_under_view(Participant *p, ParticipantRun *r, const Start *start, bool is_planned)
{
    TRY(is_planned ? ST_OK : lock_and_plan(p, r, start));
    TRY(check_map(p->session, r, start));
    TRY(take_params(r, start->params));
    return fragment_run_begin(&r->run);
}

/* A new snapshot is taken once the tables are locked. An older one decides which indexes the plan may use. */
static Status begin(Participant *p, ParticipantRun *r, const Start *start)
{
    Session *s = p->session;
    const bool plans_first = participant_view_is_new(p, &start->view);
    TRY(plans_first ? lock_and_plan(p, r, start) : ST_OK);
    TRY(keep_view(p, r, start));
    const Outside outside = enter_view(s->txn, r);
    const Status st = begin_under_view(p, r, start, plans_first);
    leave_view(s->txn, r, &outside);
    return st;
}

/* ---- rows ---- */

static void clamp_events(Participant *p)
{
    const uint64_t end = check_queue_end(&p->session->own->references.events);
    size_t cursor = 0;
    uint64_t id = 0, address = 0;
    while (u64map_next(&p->runs, &cursor, &id, &address)) {
        ParticipantRun *r = (ParticipantRun *)(uintptr_t)address;
        r->events_from = r->events_from != NO_EVENTS && r->events_from > end ? end : r->events_from;
    }
}

enum { CHANGE_KINDS = RELATION_MOVED - RELATION_INSERTED + 1 };

/* Rows that the session has inserted, updated otherwise than in place, updated in place, deleted, and moved. */
typedef struct ChangeCounts {
    uint64_t n[CHANGE_KINDS];
} ChangeCounts;

static ChangeCounts count_changes(const Session *s, Oid table)
{
    const RelationCounts *c = relation_tally_peek(&s->own->changes.tally, table);
    ChangeCounts counts;
    for (unsigned i = 0; i < CHANGE_KINDS; i++) {
        counts.n[i] = relation_count_in_transaction(c, (RelationCount)(RELATION_INSERTED + i));
    }
    counts.n[RELATION_UPDATED - RELATION_INSERTED] -= counts.n[RELATION_UPDATED_IN_PLACE - RELATION_INSERTED];
    return counts;
}

static void put_counts(Participant *p, Oid table, const ChangeCounts *before)
{
    const ChangeCounts now = count_changes(p->session, table);
    if (memcmp(&now, before, sizeof now) != 0) {
        wire_put_u8(&p->items, ITEM_COUNTS);
        const size_t begin = wire_field_begin(&p->items);
        wire_put_u32(&p->items, table);
        for (unsigned i = 0; i < CHANGE_KINDS; i++) {
            wire_put_u64(&p->items, now.n[i] - before->n[i]);
        }
        wire_field_end(&p->items, begin);
    }
}

static bool is_listed_before(const LogicalStatement *l, uint32_t at)
{
    for (uint32_t i = 0; l->hierarchies == NULL && i < at; i++) {
        if (l->relations[i]->oid == l->relations[at]->oid) {
            return true;
        }
    }
    return false;
}

static Status change_and_count(Participant *p, ParticipantRun *r)
{
    Session *s = p->session;
    const LogicalStatement *l = r->run.logical;
    const uint32_t n = (r->flags & START_COUNTS) != 0 ? l->n_relations : 0;
    ChangeCounts *before = ARENA_ARRAY(s->cx.arena, ChangeCounts, n);
    if (before == NULL) {
        return ctx_nomem(&s->cx, n * sizeof *before);
    }
    for (uint32_t i = 0; i < n; i++) {
        before[i] = count_changes(s, l->relations[i]->oid);
    }
    TRY(fragment_run_change(&r->run));
    for (uint32_t i = 0; i < n; i++) {
        if (!is_listed_before(l, i)) {
            put_counts(p, l->relations[i]->oid, &before[i]);
        }
    }
    return ST_OK;
}

static Status change(Participant *p, ParticipantRun *r)
{
    Session *s = p->session;
    Frame *frame = s->own->frame;
    r->events_from = MIN(r->events_from, frame->events_from);
    p->calling.changing = frame;
    const Outside outside = enter_view(s->txn, r);
    const Status st = change_and_count(p, r);
    leave_view(s->txn, r, &outside);
    TRY(st);
    if (s->own->cluster.shard_writes != NULL) {
        TRY(shard_writes_send(s));
    }
    p->calling.changing = NULL;
    if ((r->flags & START_MORE_FOLLOW) != 0) {
        return ST_OK;
    }
    frame->events_from = r->events_from;
    TRY(block_statement(s, NULL));
    TRY(references_settle(s));
    clamp_events(p);
    return ST_OK;
}

static Status put_chunk(Participant *p, const FragmentRun *run, const Chunk *chunk)
{
    const size_t len = p->items.len;
    wire_put_u8(&p->items, ITEM_ROWS);
    const size_t begin = wire_field_begin(&p->items);
    const Status st =
        ship_put_chunk(&p->session->cx, fragment_run_types(run), run->logical->query->output.n, chunk, &p->items);
    wire_field_end(&p->items, begin);
    p->items.len = st == ST_OK ? p->items.len : len;
    return st;
}

static Status put_rows(Participant *p, FragmentRun *run, uint32_t wanted)
{
    int64_t until_us = 0;
    for (uint32_t n_chunks = 0; wanted > 0 && p->items.len < PIECE_BYTES && !p->items.failed; n_chunks++) {
        const Chunk *chunk = NULL;
        TRY(fragment_run_next(run, wanted, &chunk));
        if (chunk == NULL) {
            p->flags |= ANSWER_FINAL;
            break;
        }
        TRY(put_chunk(p, run, chunk));
        wanted -= wanted == UINT32_MAX ? 0 : MIN(chunk_rows(chunk), wanted);
        until_us = n_chunks == 1 ? os_monotonic_us() + PIECE_US : until_us;
        if (n_chunks > 1 && os_monotonic_us() >= until_us) {
            break;
        }
    }
    return ST_OK;
}

static Status work(Participant *p, ParticipantRun *r, const Start *start, uint32_t wanted)
{
    Session *s = p->session;
    TRY(start != NULL ? begin(p, r, start) : ST_OK);
    p->flags |= r->run.logical->read_only ? 0u : ANSWER_SPOILED; /* if it fails */
    TRY(start != NULL && r->run.logical->changes ? change(p, r) : ST_OK);
    const Outside outside = enter_view(s->txn, r);
    const Status st = put_rows(p, &r->run, wanted);
    leave_view(s->txn, r, &outside);
    return st;
}

static Status work_in_frame(Participant *p, ParticipantRun *r, const Start *start, uint32_t wanted)
{
    Session *s = p->session;
    Frame *frame = NULL;
    TRY(ctx_poll(&s->cx));
    TRY(start != NULL ? txn_await_definitions(&s->cx, s->engine->txns) : ST_OK);
    TRY(txn_check_commands(&s->cx, s->txn));
    TRY(session_prepare(s));
    TRY(frame_push(s, &p->applied.frame, &frame));
    if (p->applied.is_confined) {
        frame_confine(frame);
    }
    return frame_pop(frame, work(p, r, start, wanted));
}

/* At READ COMMITTED a participant that has only read holds nothing that the transaction needs: the coordinator has the table locks. */
static Status end_if_possible(Participant *p, unsigned start_flags)
{
    Session *s = p->session;
    const bool is_unneeded = p->runs.count == 0 && p->views.count == 0 && !p->has_been_called &&
                             txn_isolation(s->txn) == TXN_READ_COMMITTED && !notify_is_pending(s);
    const bool commits = (start_flags & START_COMMITS) != 0;
    if (!is_unneeded || (txn_id(s->txn).v != 0 && !commits)) {
        return ST_OK;
    }
    TRY(commits ? references_settle_deferred(s) : ST_OK);
    if (notify_is_pending(s) || p->has_been_called) { /* by a deferred trigger */
        return ST_OK;
    }
    TRY(strbuf_reserve(&p->items, 3 * (1 + sizeof(uint64_t))) ? block_commit(s, NULL)
                                                              : ctx_nomem(&s->cx, p->items.len));
    if (commits) {
        p->flags |= ANSWER_COMMITTED;
        wire_put_u8(&p->items, ITEM_PUBLISHED);
        wire_put_u64(&p->items, txn_published(p->engine->txns).v);
    }
    return ST_OK;
}

/*
 * Computes the next piece of a run's rows for the answer, first starting the run if `start` is given. A run that fails
 * is freed, and so is one that has finished, unless it will be started again.
 */
static Status serve_piece(Participant *p, ParticipantRun *r, const Start *start, uint32_t wanted)
{
    Txn *t = p->session->txn;
    TxnSavepoint before, after;
    txn_savepoint(t, &before);
    const Status st = work_in_frame(p, r, start, wanted);
    if (st != ST_OK) {
        txn_savepoint(t, &after);
        p->flags |= after.undo != before.undo ? ANSWER_SPOILED : 0u;
        wire_put_u8(&p->items, ITEM_FAILED_ROW);
        wire_put_u64(&p->items, r->run.failed_row);
        drop_run(p, r);
        return st;
    }
    if ((p->flags & ANSWER_FINAL) == 0) {
        return ST_OK;
    }
    const uint64_t changed = r->run.changed;
    const unsigned start_flags = r->flags;
    if ((start_flags & START_MORE_FOLLOW) != 0) {
        end_start(p, r);
    } else {
        drop_run(p, r);
        TRY(end_if_possible(p, start_flags));
    }
    if ((start_flags & START_CONFIRMS) != 0 && p->has_read_alone && !participant_is_joined(p)) { /* K2 */
        confirm_put_definitions(p->session, &p->items);
    }
    wire_put_u8(&p->items, ITEM_DONE);
    wire_put_u64(&p->items, changed);
    return ST_OK;
}

static ShardUse take_shards(WireReader *r)
{
    ShardUse shards = {.is_keyed = true};
    for (unsigned n = wire_take_u8(r); n > 0; n--) {
        shard_use_add(&shards, wire_take_u32(r));
    }
    return shards;
}

Status serve_start(Participant *p, WireReader *r)
{
    Start start;
    ParticipantRun *run = find_run(p, wire_take_u32(r));
    start.slot = wire_take_u8(r);
    const unsigned flags = wire_take_u8(r), newer = wire_take_u8(r);
    start.view.newer = (TxnNewerRows)newer;
    start.view.id = wire_take_u32(r);
    start.view.snapshot = (Ts){wire_take_u64(r)};
    start.command = wire_take_u32(r);
    start.valid_from = (Ts){wire_take_u64(r)};
    start.wanted = wire_take_u32(r);
    start.params = wire_take_field(r);
    const Ts least = {(flags & START_COMMITS) != 0 ? wire_take_u64(r) : 0};
    start.shards = (flags & START_KEYED) != 0 ? take_shards(r) : (ShardUse){0};
    const bool has_fragment = start.slot < FRAGMENT_SLOTS && p->plans.v[start.slot].bytes != NULL;
    TRY(wire_check(&p->session->cx, r,
                   run != NULL && !run->is_started && has_fragment && newer <= TXN_NEWER_REFUSED &&
                       start.params.p != NULL && start.command <= txn_last_command(p->session->txn)));
    ASSERT(run != NULL);
    TRY(least.v != 0 ? txn_raise_published(&p->session->cx, p->engine->txns, least) : ST_OK);
    run->flags = flags;
    run->newer = start.view.newer;
    return serve_piece(p, run, &start, start.wanted);
}

Status serve_fetch(Participant *p, WireReader *r)
{
    ParticipantRun *run = find_run(p, wire_take_u32(r));
    const uint32_t wanted = wire_take_u32(r);
    TRY(wire_check(&p->session->cx, r, run != NULL && run->is_started));
    ASSERT(run != NULL);
    return serve_piece(p, run, NULL, wanted);
}
