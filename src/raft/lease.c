/*
 * raft/lease.c: leases (Ongaro's thesis, section 6.4.1), by which a leader confirms reads without a message.
 *
 * Key idea: the heartbeats of a confirmation may ask for a *promise*. A replica that answers such a heartbeat supports
 * no election for PROMISE_US, not even its own. So once a majority has answered, no other leader exists until
 * PROMISE_US after the confirmation began.
 *
 * Both times are constants and are measured by clocks, not in ticks. So pauses, hurried ticks and differing election timeouts do not
 * matter. The one assumption is that no voter's clock runs a quarter faster than the leader's.
 */
#include "base/testing/planted.h"
#include "raft/group_int.h"

enum { PROMISE_US = 250 * 1000, LEASE_US = 200 * 1000 };
STATIC_ASSERT(LEASE_US + LEASE_US / 4 <= PROMISE_US, "G10: a lease ends before the promises do");

/* In the context of a heartbeat. */
#define CONTEXT_ASKS_PROMISE (UINT64_C(1) << 63)

/* ---- voters ---- */

void raft_lease_promise(RaftGroup *g)
{
    g->promised_until_us = os_monotonic_us() + PROMISE_US;
}

bool raft_lease_admits(RaftGroup *g, const RaftMessage *message)
{
    if (message->type == MESSAGE_HEARTBEAT && (message->context & CONTEXT_ASKS_PROMISE) != 0) {
        raft_lease_promise(g);
    }
    /*
     * A vote request with a context comes from the target of a leadership transfer. The leader has given up its lease
     * before it told that target to campaign.
     */
    const bool elects = message->type == MESSAGE_PRE_VOTE || message->type == MESSAGE_PRE_VOTE_ANSWER ||
                        (message->type == MESSAGE_VOTE && message->context == 0);
    return !elects || g->now_us >= g->promised_until_us || PLANTED("broken_promise");
}

/* ---- the leader ---- */

uint64_t raft_lease_ask(RaftGroup *g, uint64_t context)
{
    ASSERT((context & CONTEXT_ASKS_PROMISE) == 0);
    if (!atomic_load(&g->allows_leases) || g->lead.has_named_heir) {
        return context;
    }
    g->lead.lease_asked_us = os_boot_us();
    raft_lease_promise(g);
    return context | CONTEXT_ASKS_PROMISE;
}

void raft_lease_confirmed(RaftGroup *g, uint64_t context, Lsn committed)
{
    if ((context & CONTEXT_ASKS_PROMISE) != 0 && !g->lead.has_named_heir) {
        ASSERT(g->lead.lease_asked_us != 0); /* G10: this term asked for the promises */
        atomic_store(&g->lease_lsn, committed.v);
        atomic_store(&g->lease_until_us, g->lead.lease_asked_us + LEASE_US);
    }
}

void raft_lease_end(RaftGroup *g)
{
    atomic_store(&g->lease_until_us, 0);
}

/* ---- for other threads ---- */

void raft_allow_leases(RaftGroup *g, bool allows)
{
    atomic_store(&g->allows_leases, allows);
}

bool raft_read_leased(RaftGroup *g, Lsn *out_lsn)
{
    const int64_t until_us = atomic_load(&g->lease_until_us);
    const int64_t left_us = until_us != 0 ? until_us - os_boot_us() : 0;
    if (left_us <= 0 && (until_us == 0 || !PLANTED("lease_outlives_pause"))) {
        return false;
    }
    /* A round that is open or wanted renews it already. */
    if (left_us < LEASE_US / 2 && atomic_load(&g->ticket_wanted) <= raft_read_confirmed(g)) {
        (void)raft_read_request(g);
    }
    out_lsn->v = atomic_load(&g->lease_lsn);
    return true;
}
