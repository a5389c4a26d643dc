/*
 * txn/shared/follow.c: see follow.h.
 *
 * Key idea: a client hears of its commit while the parts are still prepared. The leader's readers wait at the marks, but a follower
 * reads in log order and learns no shared timestamp. So it lets the parts arrive before it takes its snapshot.
 */
#include "txn/shared/follow.h"

#include "base/try.h"
#include "txn/distributed.h"
#include "txn/prepared/prepared_int.h"
#include "txn/replay/replay.h"

static bool has_part_before(TxnSystem *ts, Lsn lsn, int64_t staleness_us)
{
    PreparedTable *table = &ts->prepared;
    const Prepared *p = NULL;
    const int64_t latest_us = staleness_us > 0 ? os_wall_us() - staleness_us : INT64_MAX;
    bool has = false;
    mutex_lock(&table->mutex);
    for (size_t cursor = 0; table->n_shared > 0 && !has && (p = prepared_next(ts, &cursor)) != NULL;) {
        has = p->phase == PHASE_WAITING && gid_is_shared(p->info.gid) && lsn_lt(p->replayed_before, lsn) &&
              p->info.wall_us <= latest_us;
    }
    mutex_unlock(&table->mutex);
    return has;
}

Status txn_wait_parts(Ctx *cx, TxnSystem *ts, Lsn lsn, int64_t staleness_us, int64_t timeout_us)
{
    ASSERT(timeout_us >= 0);
    for (int64_t until_us = 0;;) {
        const Lsn replayed = txn_replayed_lsn(ts); /* first, or the end of the part could pass unnoticed */
        if (!txn_is_follower(ts) || !has_part_before(ts, lsn, staleness_us)) {
            return ST_OK;
        }
        const int64_t now_us = os_monotonic_us();
        until_us = until_us != 0 ? until_us : now_us + timeout_us;
        TRY(now_us < until_us ? txn_wait_replayed(cx, ts, (Lsn){replayed.v + 1}, until_us - now_us) : ST_WOULD_BLOCK);
    }
}
