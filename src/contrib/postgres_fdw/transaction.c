/*
 * contrib/postgres_fdw/transaction.c: makes the remote transactions follow the local one (see link.h).
 */
#include <stdio.h>

#include "contrib/postgres_fdw/link.h"
#include "session/core.h"
#include "session/statement/frame_statement.h"

enum { STATEMENT_BYTES = 96 };

static Status refuse_lost(const Link *link)
{
    Error *err = &link->session->error;
    const Status st = err_set(err, ST_CONNECTION_EXCEPTION, "connection to server \"%s\" was lost", link->server_name);
    err_detail(err, "The remote work of this transaction has been rolled back, so the transaction cannot go on.");
    return st;
}

/* ---- beginning ---- */

/* Returns whether a local savepoint has a number above `after`, and not above `last`. */
static bool has_savepoint_between(const Block *b, uint32_t after, uint32_t last)
{
    size_t n = b->savepoints.n;
    while (n > 0 && b->savepoints.v[n - 1].number > last) {
        n--;
    }
    return n > 0 && b->savepoints.v[n - 1].number > after;
}

/* Restores K2. Remote savepoints are released when their local ones have gone, so that a loop does not pile them up. */
static Status follow_savepoints(Link *link)
{
    const Block *b = &link->session->own->block;
    const uint32_t *numbers = link->savepoints.v;
    char sql[STATEMENT_BYTES];
    size_t n = link->savepoints.n;
    while (n > 0 && !has_savepoint_between(b, n > 1 ? numbers[n - 2] : 0, numbers[n - 1])) {
        n--;
    }
    if (n < link->savepoints.n) {
        (void)snprintf(sql, sizeof sql, "RELEASE SAVEPOINT s%u", numbers[n]);
        link_put_own(link, sql);
        link->savepoints.n = n;
    }
    const uint32_t innermost = b->savepoints.n > 0 ? b->savepoints.v[b->savepoints.n - 1].number : 0;
    if (innermost > (n > 0 ? numbers[n - 1] : 0)) {
        (void)snprintf(sql, sizeof sql, "SAVEPOINT s%u", innermost);
        link_put_own(link, sql);
        return VEC_PUSH(&link->savepoints, innermost) ? ST_OK : ctx_nomem(&link->session->cx, sizeof innermost);
    }
    return ST_OK;
}

Status link_begin_request(Link *link)
{
    const bool is_serializable = link->session->own->block.isolation == ISOLATION_SERIALIZABLE;
    if (link->remote == NULL || remote_is_broken(link->remote) ||
        (link->has_worked && link->remote->client->state == 'I')) {
        return refuse_lost(link);
    }
    ASSERT(link->remote->n_pending == 0); /* K1 */
    strbuf_reset(&link->request);
    strbuf_append(&link->request, link->closing.p, link->closing.failed ? 0 : link->closing.len);
    strbuf_reset(&link->closing);
    link->n_own_statements = 0;
    if (!link->is_in_transaction) {
        link_put_own(link, is_serializable ? "START TRANSACTION ISOLATION LEVEL SERIALIZABLE"
                                           : "START TRANSACTION ISOLATION LEVEL REPEATABLE READ");
        link->is_in_transaction = true;
    }
    return follow_savepoints(link);
}

/* ---- ending ---- */

static void forget_transaction(Link *link)
{
    link->is_in_transaction = link->has_worked = false;
    link->savepoints.n = 0;
    link->transaction++;
    strbuf_reset(&link->closing);
}

static bool needs_rollback(const Link *link)
{
    return link->is_in_transaction && !remote_is_broken(link->remote) && link->remote->client->state != 'I';
}

static void roll_back_to(Session *s, uint32_t savepoint)
{
    for (Link *link = links_of(s)->first; link != NULL; link = link->next) {
        char sql[STATEMENT_BYTES];
        size_t n = link->savepoints.n;
        while (n > 0 && link->savepoints.v[n - 1] >= savepoint) {
            n--;
        }
        if (n == link->savepoints.n) {
            continue;
        }
        if (link->has_worked) {
            const uint32_t number = link->savepoints.v[n];
            (void)snprintf(sql, sizeof sql, "ROLLBACK TO SAVEPOINT s%u; RELEASE SAVEPOINT s%u", number, number);
            remote_undo_part(link->remote, sql);
            link->savepoints.n = n;
            continue;
        }
        if (needs_rollback(link)) { /* its first request has failed, perhaps before the savepoint was set */
            remote_clean_up(link->remote, "ROLLBACK");
        }
        forget_transaction(link);
    }
}

static Status send_commit(Link *link)
{
    Session *s = link->session;
    if (remote_is_broken(link->remote) || link->remote->client->state != 'T') {
        return refuse_lost(link);
    }
    return remote_send_query(link->remote, STR_LIT("COMMIT TRANSACTION"), &s->error);
}

/* The interrupts stay pending, and count again from the next statement or transaction on. */
static void hold_off(Session *s, uint32_t interrupts)
{
    atomic_fetch_or(&s->cx.intr_masked, interrupts);
}

/* The server has been asked to cancel its COMMIT, but may have committed all the same. */
static Status resolve_cancelled_commit(Link *link)
{
    Session *s = link->session;
    if (remote_is_broken(link->remote)) {
        err_clear(&s->error);
        const Status st = err_set(&s->error, ST_TRANSACTION_RESOLUTION_UNKNOWN,
                                  "it is unknown whether server \"%s\" has committed", link->server_name);
        err_detail(&s->error, "The statement was cancelled or timed out, and the server has not answered. The local "
                              "transaction is rolled back.");
        return st;
    }
    if (link->remote->has_error) {
        return ST_QUERY_CANCELED;
    }
    err_clear(&s->error);
    hold_off(s, INTR_CANCEL | INTR_STATEMENT_TIMEOUT);
    return ST_OK;
}

static Status await_commit(Link *link)
{
    Error *err = &link->session->error;
    Status st = remote_finish(link->remote, err);
    if (st == ST_QUERY_CANCELED) {
        st = resolve_cancelled_commit(link);
    }
    if (st != ST_OK) {
        frame_error_context(err, "remote SQL command: COMMIT TRANSACTION");
        return st;
    }
    forget_transaction(link);
    return ST_OK;
}

/* Once one server may have committed, a timeout must not fail the others. Once all have, no cancel fails the local commit. */
static Status commit_links(Session *s, Link *first)
{
    bool has_sent = false;
    for (Link *link = first; link != NULL; link = link->next) {
        if (!link->is_in_transaction) {
            continue;
        }
        if (has_sent) {
            hold_off(s, INTR_STATEMENT_TIMEOUT);
        } else {
            TRY(ctx_poll(&s->cx));
        }
        TRY(send_commit(link));
        has_sent = true;
        if (!link->commits_in_parallel) {
            TRY(await_commit(link));
        }
    }
    for (Link *link = first; link != NULL; link = link->next) {
        if (link->is_in_transaction) {
            TRY(await_commit(link));
        }
    }
    if (has_sent) {
        hold_off(s, INTR_CANCEL | INTR_STATEMENT_TIMEOUT);
    }
    return ST_OK;
}

/* All links are looked at first, so that none commits if another is known to have failed. */
static Status before_commit(Session *s)
{
    Link *first = links_of(s)->first;
    if (s->own->block.defined) {
        TRY(links_check(s));
    }
    for (const Link *link = first; link != NULL; link = link->next) {
        if (link->is_in_transaction && (remote_is_broken(link->remote) || link->remote->client->state != 'T')) {
            return refuse_lost(link);
        }
    }
    return commit_links(s, first);
}

static Status before_prepare(Session *s)
{
    for (const Link *link = links_of(s)->first; link != NULL; link = link->next) {
        if (link->is_in_transaction) {
            return err_set(&s->error, ST_FEATURE_NOT_SUPPORTED,
                           "cannot PREPARE a transaction that has operated on postgres_fdw foreign tables");
        }
    }
    return ST_OK;
}

static void ended(Session *s)
{
    Link *first = links_of(s)->first;
    for (Link *link = first; link != NULL; link = link->next) {
        if (link->is_in_transaction) {
            remote_abandon(link->remote);
        }
        if (needs_rollback(link)) {
            remote_begin_clean_up(link->remote, "ROLLBACK");
        }
        if (link->is_in_transaction && !link->aborts_in_parallel) {
            remote_end_clean_up(link->remote);
        }
    }
    for (Link *link = first; link != NULL; link = link->next) {
        if (link->is_in_transaction) {
            remote_end_clean_up(link->remote);
            forget_transaction(link);
        }
        if (link->remote != NULL && (remote_is_broken(link->remote) || link->is_outdated || !link->is_kept)) {
            link_disconnect(link);
        }
    }
    links_tidy(s);
}

const ForeignTransactions LINK_TRANSACTIONS = {before_commit, before_prepare, roll_back_to, ended};
