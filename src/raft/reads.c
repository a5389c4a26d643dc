/*
 * raft/reads.c: ReadIndex (Ongaro's thesis, section 6.4), in batches.
 *
 * Each replica has at most one *round* open, for all its callers. The leader has at most one *confirmation* under way, for
 * its own round and those that followers have sent. A round that arrives meanwhile waits for the next confirmation, because
 * only heartbeats that leave after a request prove that the leader still led when the request was made.
 *
 * The heartbeats of a confirmation go at once only to the voters that made the last majority. The others get theirs if that has
 * not been enough after SPARE_DELAY_US.
 */
#include <limits.h>

#include "base/minmax.h"
#include "base/try.h"
#include "raft/group_int.h"

enum { SPARE_DELAY_US = 2000, GATHER_US = 50, GATHER_READERS_MIN = 4, GATHER_WITHIN_US = 1000 };

/* ---- the leader ---- */

static uint32_t helpers_needed(const RaftGroup *g)
{
    return raft_members_voters(&g->members) / 2;
}

void raft_reads_note_answer(RaftGroup *g, const RaftMessage *heartbeat_answer)
{
    Lead *lead = &g->lead;
    Link *link = raft_members_link(g, heartbeat_answer->peer);
    if (lead->confirming != 0 && heartbeat_answer->context == lead->confirming && link != NULL &&
        g->members.at[link - g->links].voter && link->helped_context != lead->confirming &&
        lead->helpers < helpers_needed(g)) {
        link->helped_context = lead->confirming;
        lead->helpers++;
    }
}

static void end_holding(RaftGroup *g, bool sends)
{
    for (Link *link = g->links; link < g->links + g->members.count; link++) {
        if (link->has_heartbeat && sends) {
            raft_send_message(g, &link->heartbeat);
        }
        link->has_heartbeat = false;
    }
    g->lead.heartbeats_due_us = 0;
}

static void begin_confirmation(RaftGroup *g)
{
    /* G7. Before its first commit a leader does not know the commit index, and a lone voter's library would answer anyway. */
    if (!g->lead.established || g->lead.confirming != 0) {
        return;
    }
    bool has_any = false;
    for (uint32_t i = 0; i < g->members.count; i++) {
        Link *link = &g->links[i];
        link->round_confirming = link->round_waiting;
        link->round_waiting = 0;
        has_any |= link->round_confirming != 0;
    }
    if (has_any) {
        g->lead.confirming = raft_lease_ask(g, ++g->read_contexts);
        g->lead.spares_heartbeats = g->lead.helpers >= helpers_needed(g);
        g->lead.helpers = 0;
        g->lead.heartbeats_due_us = g->now_us + SPARE_DELAY_US;
        raft_library_command(g, COMMAND_READ_INDEX, g->lead.confirming);
        raft_library_settle(g);
        g->lead.spares_heartbeats = false;
    }
}

static void take_answer(RaftGroup *g, const WireRead *answer)
{
    if (g->round.phase == ROUND_ASKING && answer->round == g->round.number) {
        g->round.phase = ROUND_CATCHING_UP;
        g->round.answer = *answer;
    }
}

void raft_reads_confirmed(RaftGroup *g, uint64_t context, uint64_t index)
{
    if (context != g->lead.confirming) {
        return;
    }
    ASSERT(g->lead.established); /* G7 */
    g->lead.confirming = 0;
    end_holding(g, false);
    EntryPosition position;
    if (!entry_log_position(g->log, index, &position)) {
        position = entry_log_bounds(g->log).readable; /* the entry was recycled, and any later commit will do */
    }
    raft_lease_confirmed(g, context, position.end);
    for (uint32_t i = 0; i < g->members.count; i++) {
        Link *link = &g->links[i];
        WireRead answer = {link->round_confirming, g->lead.term, position.index, position.end};
        link->round_confirming = 0;
        if (answer.round != 0 && link->id == g->id) {
            take_answer(g, &answer);
        } else if (answer.round != 0) {
            uint8_t bytes[WIRE_READ_BYTES];
            wire_put_read(&answer, bytes);
            raft_batch_urge(g, link);
            raft_send_notice(g, link);
            raft_send_bytes(g, link->id, WIRE_READ_ANSWER, &(Str){(const char *)bytes, sizeof bytes}, 1);
        }
    }
}

void raft_reads_abandon_confirmation(RaftGroup *g)
{
    g->lead.confirming = 0;
    g->lead.helpers = 0;
    end_holding(g, false);
    for (uint32_t i = 0; i < g->members.count; i++) {
        Link *link = &g->links[i];
        if (link->round_waiting == 0) {
            link->round_waiting = link->round_confirming;
        }
        link->round_confirming = 0;
    }
}

static void take_request(RaftGroup *g, uint64_t from, uint64_t round)
{
    Link *link = raft_members_link(g, from);
    if (g->role == RAFT_LEADER && link != NULL && link->round_confirming != round) {
        link->round_waiting = round;
    }
}

void raft_reads_receive(RaftGroup *g, uint64_t from, WireKind kind, const WireRead *read)
{
    if (kind == WIRE_READ_REQUEST) {
        take_request(g, from, read->round);
    } else {
        take_answer(g, read);
    }
}

/* ---- every replica ---- */

/* Asks again when the leader changes, and after a while, since the request or its answer may be lost. */
static void ask(RaftGroup *g)
{
    Round *round = &g->round;
    if (g->leader == 0 ||
        (round->asked_term == g->vote.term && g->now_us - round->asked_us < group_timeout_us(g) / 5)) {
        return;
    }
    round->asked_term = g->vote.term;
    round->asked_us = g->now_us;
    if (g->leader == g->id) {
        take_request(g, g->id, round->number);
        return;
    }
    uint8_t bytes[WIRE_READ_BYTES];
    wire_put_read(&(WireRead){.round = round->number}, bytes);
    raft_send_bytes(g, g->leader, WIRE_READ_REQUEST, &(Str){(const char *)bytes, sizeof bytes}, 1);
}

void raft_reads_tell_listener(RaftGroup *g, RaftRead read)
{
    mutex_lock(&g->listener_mutex);
    if (g->listener != NULL) {
        g->listener(g->listener_arg, read);
    }
    mutex_unlock(&g->listener_mutex);
}

static void end_round_if_answered(RaftGroup *g)
{
    Round *round = &g->round;
    if (round->phase != ROUND_CATCHING_UP || g->commit < round->answer.index) {
        return;
    }
    raft_announce(g); /* a caller that sees this round end must also see an earlier loss of the leadership */
    round->phase = ROUND_NONE;
    round->ended_us = g->now_us;
    g->counts.read_rounds++;
    RaftRead read = {atomic_load(&g->ticket_begun), round->answer.lsn, round->answer.term, round->begun_us};
    ASSERT(read.ticket >= atomic_load(&g->ticket_ended)); /* G7 */
    mutex_lock(&g->mutex);
    g->shared.read = read;
    atomic_store(&g->ticket_ended, read.ticket);
    mutex_unlock(&g->mutex);
    RoundWaiters *waiters = &g->waiters[read.ticket % ARRAY_LEN(g->waiters)];
    atomic_fetch_add(&waiters->n_ended, 1);
    if (atomic_load(&waiters->n_parked) > 0) {
        os_unpark(&waiters->n_ended, UINT_MAX);
    }
    raft_reads_tell_listener(g, read);
}

static bool round_is_wanted(RaftGroup *g)
{
    return g->round.phase == ROUND_NONE && atomic_load(&g->ticket_wanted) > atomic_load(&g->ticket_begun);
}

/*
 * A round costs as much as several small queries. The readers that the last one has released are about to ask again, so the
 * next waits a moment for them. Few readers do not wait, and neither does a group whose log grows.
 */
static void gather_readers(RaftGroup *g)
{
    const Round *last = &g->round;
    if (last->reader_count + atomic_load(&g->reader_count) > GATHER_READERS_MIN && last->last_index == g->last_index &&
        g->now_us - last->ended_us < GATHER_WITHIN_US) {
        peers_flush(g->peers);
        os_sleep_us(GATHER_US);
        g->now_us = os_monotonic_us();
    }
}

int64_t raft_reads_work(RaftGroup *g)
{
    end_round_if_answered(g);
    if (round_is_wanted(g)) {
        gather_readers(g);
        g->round = (Round){.phase = ROUND_ASKING,
                           .number = g->round.number + 1,
                           .begun_us = g->now_us,
                           .reader_count = atomic_exchange(&g->reader_count, 0),
                           .last_index = g->last_index};
        atomic_fetch_add(&g->ticket_begun, 1);
    }
    if (g->round.phase == ROUND_ASKING) {
        ask(g);
    }
    begin_confirmation(g);
    end_round_if_answered(g); /* a lone voter's ends at once */
    if (g->lead.heartbeats_due_us != 0 && g->now_us >= g->lead.heartbeats_due_us) {
        end_holding(g, true);
    }
    return round_is_wanted(g) ? 0 : g->lead.heartbeats_due_us != 0 ? g->lead.heartbeats_due_us : INT64_MAX;
}

/* ---- for other threads ---- */

RaftTicket raft_read_request(RaftGroup *g)
{
    RaftTicket ticket = atomic_load(&g->ticket_begun) + 1;
    RaftTicket wanted = atomic_load(&g->ticket_wanted);
    atomic_fetch_add(&g->reader_count, 1);
    while (wanted < ticket) {
        if (atomic_compare_exchange_weak(&g->ticket_wanted, &wanted, ticket)) {
            /* After an open round the thread looks at ticket_wanted anyway. */
            if (atomic_load(&g->ticket_ended) + 1 >= ticket) {
                peers_wake(g->peers);
            }
            break;
        }
    }
    return ticket;
}

RaftTicket raft_read_confirmed(RaftGroup *g)
{
    return atomic_load(&g->ticket_ended);
}

RaftRead raft_read_last(RaftGroup *g)
{
    mutex_lock(&g->mutex);
    RaftRead read = g->shared.read;
    mutex_unlock(&g->mutex);
    return read;
}

void raft_read_listen(RaftGroup *g, void (*ended)(void *arg, RaftRead read), void *arg)
{
    mutex_lock(&g->listener_mutex);
    g->listener = ended;
    g->listener_arg = arg;
    mutex_unlock(&g->listener_mutex);
}

static STATUS may_wait(Ctx *cx, RaftGroup *g, bool is_late)
{
    mutex_lock(&g->mutex);
    const Status status = raft_failure_locked(g, cx->err);
    const bool knows_leader = g->shared.state.leader != 0;
    mutex_unlock(&g->mutex);
    TRY(status);
    if (is_late) {
        err_set(cx->err, ST_CANNOT_CONNECT_NOW, "this node cannot reach a majority of the cluster");
        err_detail(cx->err, knows_leader ? "The leader has not confirmed the read in time." : "It knows no leader.");
        return ST_CANNOT_CONNECT_NOW;
    }
    return ctx_poll(cx);
}

/* The end of a round wakes only its own waiters, and they need no mutex to see it. */
static STATUS await_round(Ctx *cx, RaftGroup *g, RaftTicket ticket, int64_t deadline_us)
{
    RoundWaiters *waiters = &g->waiters[ticket % ARRAY_LEN(g->waiters)];
    for (;;) {
        const uint32_t seen = atomic_load(&waiters->n_ended);
        if (raft_read_confirmed(g) >= ticket) {
            return ST_OK;
        }
        const int64_t left_us = deadline_us - os_monotonic_us();
        TRY(may_wait(cx, g, left_us <= 0));
        atomic_fetch_add(&waiters->n_parked, 1);
        os_park(&waiters->n_ended, seen, MIN(left_us, INTERRUPT_CHECK_US));
        atomic_fetch_sub(&waiters->n_parked, 1);
    }
}

Status raft_read_index(Ctx *cx, RaftGroup *g, int64_t timeout_us, RaftRead *out_read)
{
    int64_t deadline_us = timeout_us < 0 ? INT64_MAX : os_monotonic_us() + timeout_us;
    RaftTicket ticket = raft_read_request(g);
    ctx_wait_begin(cx, WAIT_LOG);
    Status status = await_round(cx, g, ticket, deadline_us);
    ctx_wait_end(cx);
    if (status == ST_OK) {
        *out_read = raft_read_last(g);
    }
    return status;
}
