/*
 * bind/ship/round_trip.c: sending every statement to the session itself, so that all SQL tests test this folder (see ship.h).
 */
#include <stdlib.h>

#include "base/try.h"
#include "bind/ship/ship_int.h"

#ifdef RDB_SLOW_CHECKS

/* Hands out the relations that the statement holds, in order. Some are versions that the catalog no longer has. */
typedef struct Lender {
    const LogicalStatement *statement;
    const BindCatalog *catalog;
    uint32_t next;
} Lender;

static Status lend(void *arg, Ctx *cx, Oid oid, LockMode mode, const CatRelation **out_rel)
{
    Lender *lender = arg;
    const CatRelation *rel = lender->statement->relations[lender->next];
    (void)cx;
    ASSERT(rel->oid == oid && lender->statement->lock_modes[lender->next] == mode);
    lender->next++;
    *out_rel = catalog_hold((CatRelation *)(uintptr_t)rel); /* Only the reference count changes. */
    return ST_OK;
}

static void release(void *arg, const CatRelation *rel)
{
    const BindCatalog *c = ((const Lender *)arg)->catalog;
    c->release(c->arg, rel);
}

static Status collator(void *arg, Ctx *cx, Oid oid, const Collator **out_collator)
{
    const BindCatalog *c = ((const Lender *)arg)->catalog;
    return c->collator(c->arg, cx, oid, out_collator);
}

static Status put_and_take(Ctx *cx, const BindEnv *env, StrBuf *bytes, StrBuf *again, LogicalStatement **io)
{
    Lender lender = {*io, env->catalog, 0};
    const BindCatalog catalog = {.arg = &lender,
                                 .view = env->catalog != NULL ? env->catalog->view : NULL,
                                 .relation_by_oid = lend,
                                 .release = release,
                                 .collator = collator};
    const BindEnv taker = {.catalog = &catalog, .registry = env->registry, .facts = env->facts};
    LogicalStatement *taken = NULL;
    TRY(ship_put(cx, *io, true, bytes));
    TRY(ship_take_statement(cx, &taker, strbuf_str(bytes), &taken));
    logical_release(env->catalog, *io);
    *io = taken;
    TRY(ship_put(cx, taken, true, again));
    ASSERT(str_eq(strbuf_str(bytes), strbuf_str(again)));
    return logical_check(cx, taken);
}

Status ship_round_trip(Ctx *cx, const BindEnv *env, LogicalStatement **io_statement)
{
    if (getenv("RDB_SHIP_ALL") == NULL || (*io_statement)->reads_source) {
        return ST_OK;
    }
    StrBuf bytes, again;
    strbuf_init(&bytes, cx->budget);
    strbuf_init(&again, cx->budget);
    const Status st = put_and_take(cx, env, &bytes, &again, io_statement);
    strbuf_done(&again);
    strbuf_done(&bytes);
    return st;
}

#endif
