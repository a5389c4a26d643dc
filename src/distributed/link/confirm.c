/*
 * distributed/link/confirm.c: see confirm.h.
 */
#include "distributed/link/confirm.h"

#include "base/testing/planted.h"
#include "catalog/upgrade/features.h"
#include "plan/shard/split.h"
#include "txn/distributed.h"

static bool is_lone_statement(const Session *s)
{
    return s->own->block.state == BLOCK_NONE && s->own->block.statements == 1;
}

bool confirm_may_delegate(const Session *s, const Plan *p)
{
    const SplitStatement *split = p->physical->statement->split;
    return s->engine->links != NULL && s->engine->links->confirm_lead != NULL && !engine_follows(s->engine) &&
           is_lone_statement(s) && split != NULL && !split->has_local_functions &&
           txn_isolation(s->txn) == TXN_READ_COMMITTED &&
           setting_i64(s->settings, SETTING_cluster_max_staleness) == 0 &&
           feature_is_active(s->engine->catalog, FEATURE_SHIPPED_CALLS);
}

/* In this order, because a definition is committed before it is counted. */
void confirm_put_definitions(const Session *s, StrBuf *out)
{
    if (atomic_load(&s->engine->definers) == 0) {
        wire_put_u8(out, ITEM_DEFINITIONS);
        wire_put_u64(out, atomic_load(&s->engine->definitions) + 1);
    }
}

Status confirm_take_definitions(Link *link, WireReader *r)
{
    Session *s = link->session;
    Coordinator *co = s->own->cluster.coordinator;
    const ShardLinks *links = s->engine->links;
    const uint64_t definitions = wire_take_u64(r);
    if (links->confirm_lead == NULL) {
        return wire_check(&s->cx, r, false);
    }
    TRY(wire_check(&s->cx, r, definitions != 0));
    if (definitions != link->definitions && !PLANTED("confirmation_ignores_definitions")) {
        if (co->is_committed && links->here != GROUP_HOME) { /* Nothing could interrupt a wait for a part in doubt. */
            return ST_OK;
        }
        TRY(links->confirm_lead(links->arg, &s->cx, 0));
        TRY(txn_await_definitions(&s->cx, s->engine->txns));
        link->definitions = definitions;
    }
    co->confirmed = CONFIRMED_STATEMENT;
    return ST_OK;
}

/* The answers of a block have left without a round since it first wrote (session_read_state). */
Status confirm_before_commit(Session *s)
{
    const ShardLinks *links = s->engine->links;
    if (s->own->block.state == BLOCK_OPEN && links->confirm_lead != NULL) {
        TRY(links->confirm_lead(links->arg, &s->cx, 1000 * setting_i64(s->settings, SETTING_cluster_max_staleness)));
        s->own->cluster.coordinator->confirmed = CONFIRMED_TRANSACTION;
    }
    return ST_OK;
}

void confirm_transaction_ended(Session *s, bool committed)
{
    Coordinator *co = s->own->cluster.coordinator;
    s->own->cluster.n_confirmed += committed && (co->confirmed == CONFIRMED_TRANSACTION ||
                                                 (co->confirmed == CONFIRMED_STATEMENT && is_lone_statement(s)));
    co->confirmed = CONFIRMED_NOTHING;
}
