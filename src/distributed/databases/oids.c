/*
 * distributed/databases/oids.c: the home group lends ranges of OIDs to the other groups (catalog/objects/oids.h).
 *
 * A range is durable in the home group before it is answered, and a commit that uses it has a later timestamp than the
 * reservation. So neither a failover nor a restore to a time gives an OID twice.
 */
#include "catalog/objects/oids.h"
#include "distributed/databases/databases_int.h"
#include "txn/distributed.h"

enum { LEADER_WAIT_US = 10 * 1000 * 1000, ATTEMPTS = 3 };

Status databases_serve_lend_oids(Session *s, Oid database, WireReader *r, StrBuf *answer)
{
    Engine *e = s->engine;
    uint64_t first = 0;
    (void)database;
    TRY(wire_check(&s->cx, r, session_group(s) == GROUP_HOME));
    TRY(catalog_lend_oids(&s->cx, e->catalog, &first));
    TRY(wal_wait(&s->cx, engine_store(e), wal_end(engine_store(e))));
    wire_put_u64(answer, first);
    wire_put_u64(answer, txn_now(e->txns).v);
    return ST_OK;
}

/* A lost request only wastes a range, so it is repeated if the home group's leader changes meanwhile. */
static Status ask_home(Ctx *cx, Engine *e, bool waits, StrBuf *answer)
{
    const char request[1 + sizeof(Oid)] = {DATABASES_LEND_OIDS};
    for (unsigned attempt = 1;; attempt++) {
        const Status st = remote_ask(cx, e, GROUP_HOME, 0, CALL_DATABASES, (Str){request, sizeof request},
                                     waits ? LEADER_WAIT_US : 0, answer);
        if (st != ST_CONNECTION_FAILURE || !waits || attempt == ATTEMPTS) {
            return st;
        }
        err_clear(cx->err);
    }
}

static Status take_range(Ctx *cx, Engine *e, Str answer, uint64_t *out_first)
{
    WireReader r = {.left = answer};
    const uint64_t first = wire_take_u64(&r);
    const Ts now = {wire_take_u64(&r)};
    TRY(wire_check(cx, &r, first >= OID_FIRST_NORMAL));
    TRY(txn_raise_published(cx, e->txns, now));
    *out_first = first;
    return ST_OK;
}

static Status borrow(void *engine, Ctx *cx, bool waits, uint64_t *out_first)
{
    StrBuf answer;
    strbuf_init(&answer, cx->budget);
    Status st = ask_home(cx, engine, waits, &answer);
    if (st == ST_OK) {
        st = take_range(cx, engine, strbuf_str(&answer), out_first);
    } else {
        err_context(cx->err, "getting OIDs from the home group");
    }
    strbuf_done(&answer);
    return st;
}

void databases_borrow_oids(Engine *e)
{
    if (e->links != NULL && e->links->here != GROUP_HOME) {
        catalog_set_oid_lender(e->catalog, borrow, e);
    }
}
