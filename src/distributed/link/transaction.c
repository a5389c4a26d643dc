/*
 * distributed/link/transaction.c: how participants follow the coordinator's transaction: joining, savepoints, and its end.
 *
 * Key idea: a participant hears of a savepoint only when it is next used, and of all that were made since its last use as one. To
 * roll back to savepoint K, it returns to its oldest savepoint that it has made while K existed.
 */
#include "catalog/upgrade/features.h"
#include "distributed/home/home.h"
#include "distributed/link/callback.h"
#include "distributed/link/confirm.h"
#include "txn/distributed.h"
#include "txn/serial/serial.h"
#include "session/access/hidden_rows.h"

/* ---- joining ---- */

/* Has the coordinator a savepoint with a number in (after, last]? */
static bool has_savepoint_in(const Block *b, uint32_t after, uint32_t last)
{
    size_t low = 0, high = b->savepoints.n;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (b->savepoints.v[middle].number <= after) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low < b->savepoints.n && b->savepoints.v[low].number <= last;
}

/* A released savepoint must go, because the participant settles no events that are older than its innermost (W4). */
static void follow_savepoints(Link *link)
{
    const Session *s = link->session;
    const Block *b = &s->own->block;
    const uint32_t innermost = b->savepoints.n > 0 ? b->savepoints.v[b->savepoints.n - 1].number : 0;
    const uint32_t *made = link->savepoints.v;
    size_t n = link->savepoints.n;
    const bool is_new = innermost > (n > 0 ? made[n - 1] : 0);
    while (n > 0 && !has_savepoint_in(b, n > 1 ? made[n - 2] : 0, made[n - 1])) { /* all that led there are released */
        n--;
    }
    if (!is_new && (n == link->savepoints.n || !feature_is_active(s->engine->catalog, FEATURE_CALLBACKS))) {
        return;
    }
    link->savepoints.n = n;
    wire_put_u8(&link->steps, STEP_SAVEPOINT);
    wire_put_u32(&link->steps, (uint32_t)n | (is_new ? 0 : SAVEPOINT_ONLY_RELEASES));
    link->steps.failed |= is_new && !VEC_PUSH(&link->savepoints, innermost);
}

void link_join(Link *link, bool uses)
{
    Session *s = link->session;
    ASSERT(s->txn != NULL);
    if (!link->is_joined) {
        wire_put_u8(&link->steps, STEP_BEGIN);
        wire_put_u8(&link->steps, s->own->block.isolation);
        wire_put_u8(&link->steps, txn_records_reads(s->txn));
        link->is_joined = true;
        link->joins++;
    }
    if (link->snapshot == SNAPSHOT_DUE) {
        wire_put_u8(&link->steps, STEP_SNAPSHOT);
        wire_put_u64(&link->steps, s->own->cluster.coordinator->snapshot.v);
        link->snapshot = SNAPSHOT_TAKEN;
    }
    if (uses) {
        follow_savepoints(link);
    }
}

/* Leaves the reader at the error of an answer; false: it has none. */
static bool skip_to_error(WireReader *answer)
{
    (void)wire_take_u8(answer);
    (void)wire_take_u32(answer);
    (void)wire_take_field(answer);
    while (!answer->is_broken && answer->left.len > 0) {
        switch (wire_take_u8(answer)) {
        case ITEM_ERROR: return true;
        case ITEM_ROWS:
        case ITEM_COUNTS: (void)wire_take_field(answer); break;
        case ITEM_FAILED_ROW: (void)wire_take_u64(answer); break;
        default: return false;
        }
    }
    return false;
}

/* While groups write a batch of an INSERT, its query or a trigger may come to use the link before the batch's answer is read. */
Status link_refuse_spoiled(const Link *link)
{
    Error *err = link->session->cx.err;
    if (!link->is_spoiled) {
        return ST_OK;
    }
    const bool is_unread = link->spoiler != NULL && link->spoiler->state == REQUEST_ANSWERED;
    WireReader answer = {.left = is_unread ? strbuf_str(&link->spoiler->answer) : STR_LIT("")};
    return is_unread && skip_to_error(&answer)
               ? wire_take_error(&answer, err)
               : err_set(err, ST_IN_FAILED_SQL_TRANSACTION, "current transaction is aborted in group %u", link->group);
}

void remote_before_statement(Session *s)
{
    if (s->txn != NULL) { /* txn_fresh_end frees the numbers under which nothing was written here */
        txn_raise_command(s->txn, s->own->cluster.coordinator->last_command);
    }
}

/* ---- who takes part ---- */

void remote_use(const Session *s, RemoteUse *out_use)
{
    const Coordinator *co = s->own->cluster.coordinator;
    out_use->all.n = out_use->writers.n = out_use->readers.n = 0;
    for (size_t i = 0; co != NULL && i < co->links.n; i++) {
        const Link *link = co->links.v[i];
        if (link->is_used) {
            group_list_add(&out_use->all, link->group);
        }
        if (link->is_used && link->may_have_written) {
            group_list_add(&out_use->writers, link->group);
        }
        if (link->is_used && link->has_reads) {
            group_list_add(&out_use->readers, link->group);
        }
    }
}

bool remote_has_written(const Session *s)
{
    const Coordinator *co = s->own->cluster.coordinator;
    for (size_t i = 0; co != NULL && i < co->links.n; i++) {
        if (co->links.v[i]->may_have_written) {
            return true;
        }
    }
    return false;
}

void remote_ended(Session *s, const GroupList *groups)
{
    const Coordinator *co = s->own->cluster.coordinator;
    for (size_t i = 0; co != NULL && i < co->links.n; i++) {
        if (group_list_has(groups, co->links.v[i]->group)) {
            link_left(co->links.v[i]);
        }
    }
}

Status remote_refuse_prepare(Session *s)
{
    const Coordinator *co = s->own->cluster.coordinator;
    for (size_t i = 0; i < co->links.n; i++) {
        if (co->links.v[i]->is_used || co->links.v[i]->is_lost) {
            const Status st = err_set(&s->error, ST_FEATURE_NOT_SUPPORTED,
                                      "cannot PREPARE a transaction that has used other groups of the cluster");
            err_hint(&s->error, "Use COMMIT, which is atomic across groups.");
            return st;
        }
    }
    return ST_OK;
}

/* ---- committing ---- */

/*
 * A transaction may commit after losing a participant in which it has only read, unless its reads must be validated at
 * commit.
 */
static Status may_commit(Session *s, Link *link)
{
    TRY(link->is_used ? link_drain(link) : ST_OK);
    TRY(link_refuse_spoiled(link));
    if (!link->is_lost || !(link->may_have_written || txn_records_reads(s->txn))) {
        return ST_OK;
    }
    const Request about = {.link = link};
    return link_refuse(&about, "The connection to its leader was lost, and the transaction has been rolled back.");
}

Status remote_note_temporaries(Session *s)
{
    return s->txn != NULL && remote_has_written(s) ? temporaries_list(s, &s->own->cluster.coordinator->temporaries)
                                                   : ST_OK;
}

/* Deferred triggers run now, while their notifications can still join the coordinator's. */
static Status settle_deferred(Session *s, bool *out_is_shared)
{
    const Coordinator *co = s->own->cluster.coordinator;
    GroupList deferring = {0};
    *out_is_shared = false;
    for (size_t i = 0; s->txn != NULL && i < co->links.n; i++) {
        Link *link = co->links.v[i];
        TRY(may_commit(s, link));
        *out_is_shared |= link->is_used && (link->may_have_written || link->has_reads);
        if (link->has_deferred) {
            group_list_add(&deferring, link->group);
        }
    }
    const char step = STEP_SETTLE;
    const Broadcast settle = {
        .groups = &deferring, .how = SEND_JOINS | SEND_USES | link_serving(s), .parts = {{&step, 1}}};
    return deferring.n > 0 ? link_broadcast(s, &settle) : ST_OK;
}

/* The callbacks of those triggers may use further groups, and may defer checks in any. */
Status remote_before_commit(Session *s, bool *out_is_shared)
{
    const Coordinator *co = s->own->cluster.coordinator;
    for (;;) {
        const uint64_t n_callbacks = co->n_callbacks;
        TRY(settle_deferred(s, out_is_shared));
        if (co->n_callbacks == n_callbacks) {
            return home_before_commit(s, out_is_shared);
        }
        TRY(references_settle_deferred(s));
        TRY(hidden_rows_check(s));
    }
}

/* ---- committing together with a request ---- */

bool link_is_whole_transaction(const Session *s, const Portal *portal)
{
    const SessionPrivate *own = s->own;
    return portal == own->portals.running && (portal->ends_text || portal == own->cluster.coordinator->last_of_batch) &&
           portal->audit.due == 0 && own->block.state == BLOCK_NONE && own->block.statements == 1 &&
           own->temp.ends.n == 0 && txn_isolation(s->txn) == TXN_READ_COMMITTED;
}

bool link_is_transaction_empty(const Session *s)
{
    RemoteUse use;
    remote_use(s, &use);
    return use.all.n == 0 && txn_id(s->txn).v == 0 && !notify_is_pending(s) && !home_has_session_locks(s);
}

/* An interrupt is passed on, and the answer tells whether it came in time. */
Status link_await_commit(Request *r)
{
    Session *s = r->link->session;
    Status st = callbacks_serve(r);
    st = st == ST_OK ? link_await(r) : st;
    if (st != ST_OK && r->state == REQUEST_UNDERWAY) {
        Quiet quiet;
        quiet_begin(s, &quiet);
        link_cancel(r->link);
        (void)!link_await(r);
        quiet_end(s, &quiet);
    }
    if (r->state == REQUEST_LOST) {
        err_clear(&s->error);
        st =
            err_set(&s->error, ST_TRANSACTION_RESOLUTION_UNKNOWN,
                    "the outcome of the statement is unknown, because the leader of group %u was lost", r->link->group);
        err_hint(&s->error, "Find out whether it has committed before you repeat it.");
    } else if ((r->flags & ANSWER_COMMITTED) != 0) {
        err_clear(&s->error);
        s->own->cluster.coordinator->is_committed = s->own->portals.running->ends_text = true;
        atomic_store_explicit(&s->cx.intr_masked, UINT32_MAX,
                              memory_order_relaxed); /* S7; relaxed: own thread reads it */
        return ST_OK;
    }
    return st;
}

/* ---- rolling back ---- */

/* A client that hears of the rollback may rely on the row locks being free. */
static void await_writers(const Coordinator *co)
{
    for (size_t i = 0; i < co->links.n; i++) {
        Link *link = co->links.v[i];
        if (link->is_undoing) {
            link->is_undoing = false;
            const Status st = link_drain(link);
            ASSERT(st == ST_OK); /* interrupts are masked */
        }
    }
}

static void roll_back_to(Link *link, uint32_t savepoint)
{
    if (link->savepoints.n == 0 || link->savepoints.v[link->savepoints.n - 1] < savepoint ||
        link_drain(link) != ST_OK || !link->is_joined) {
        return;
    }
    while (link->savepoints.n > 0 && link->savepoints.v[link->savepoints.n - 1] >= savepoint) {
        link->savepoints.n--;
    }
    wire_put_u8(&link->steps, STEP_ROLLBACK_TO);
    wire_put_u32(&link->steps, (uint32_t)link->savepoints.n);
    link->is_spoiled = false;
    link->is_undoing = link->may_have_written;
    link_flush(link, link->is_undoing);
}

void remote_roll_back_to(Session *s, uint32_t savepoint)
{
    const Coordinator *co = s->own->cluster.coordinator;
    Quiet quiet;
    quiet_begin(s, &quiet);
    for (size_t i = 0; i < co->links.n; i++) {
        roll_back_to(co->links.v[i], savepoint);
    }
    await_writers(co);
    quiet_end(s, &quiet);
}

static void end_part(Link *link)
{
    if (link->request != NULL) { /* of a run that a failed assertion has left behind */
        link->request->state = REQUEST_LOST;
        link->request = NULL;
    }
    const bool is_cancelled = link->awaits_answer && !link->is_told;
    if ((link->is_joined || is_cancelled) && link_drain(link) == ST_OK && link->is_joined) {
        wire_put_u8(&link->steps, STEP_END);
        link->is_undoing = link->may_have_written;
        link_flush(link, link->is_undoing);
    }
    link_left(link);
    link->is_lost = false;
}

/* The statement has failed here after its only participant had committed. */
static void report_unknown_outcome(Session *s)
{
    Error cause;
    err_copy(&cause, &s->error);
    err_clear(&s->error);
    (void)err_set(&s->error, ST_TRANSACTION_RESOLUTION_UNKNOWN, "the statement has failed after its commit");
    err_detail(&s->error, "%s", cause.message);
}

void remote_transaction_ended(Session *s, bool committed)
{
    Coordinator *co = s->own->cluster.coordinator;
    Quiet quiet;
    views_release_all(s);
    quiet_begin(s, &quiet);
    for (size_t i = 0; i < co->links.n; i++) {
        end_part(co->links.v[i]);
    }
    await_writers(co);
    quiet_end(s, &quiet);
    if (co->is_committed && !committed && s->error.status != ST_OK) {
        report_unknown_outcome(s);
    }
    home_transaction_ended(s);
    confirm_transaction_ended(s, committed);
    co->scope.bind_ends_batch = false;
    co->last_command = 0;
    co->sharing = SHARING_NONE;
    co->partial.group = 0;
    co->asked.n = co->unasked.n = 0;
    co->last_of_batch = NULL;
    co->has_exported = co->is_committed = false;
}

void remote_rest(Session *s)
{
    Coordinator *co = s->own->cluster.coordinator;
    fragment_plans_done(s, &co->own_plans);
    fragment_plans_done(s, &co->called_plans);
    for (size_t i = 0; i < co->links.n; i++) {
        Link *link = co->links.v[i];
        if (link->inbox.len == 0 && link->steps.len == 0 && !link->steps.failed) {
            wire_shrink(&link->inbox);
            wire_shrink(&link->steps);
        }
    }
}

/*
 * Waits for outstanding answers before it closes the channels. Otherwise a participant that was told to commit could
 * see its channel close, and stop.
 */
void remote_done(Session *s)
{
    Coordinator *co = s->own->cluster.coordinator;
    Quiet quiet;
    views_release_all(s);
    quiet_begin(s, &quiet);
    for (size_t i = 0; i < co->links.n; i++) {
        const Status st = link_drain(co->links.v[i]);
        ASSERT(st == ST_OK); /* interrupts are masked */
        link_free(co->links.v[i]);
    }
    quiet_end(s, &quiet);
    fragment_plans_done(s, &co->own_plans);
    fragment_plans_done(s, &co->called_plans);
    strbuf_done(&co->temporaries.hashes);
    u64map_done(&co->by_group);
    u64map_done(&co->call_keys);
    VEC_DONE(&co->links);
    VEC_DONE(&co->holds);
    mem_free(&s->budget, co, sizeof *co);
    s->own->cluster.coordinator = NULL;
}
