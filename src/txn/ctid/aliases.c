/*
 * txn/ctid/aliases.c: the ctids of versions that were overwritten in place before their table was watched (see watch.h).
 *
 * Key idea: the older version gets the unusual ctid, so a restart that forgets it makes that ctid match nothing. An alias
 * is recorded, and not derived from the chain, because the version keeps it when the update above it is rolled back.
 */
#include "access/ctid.h"
#include "base/try.h"
#include "storage/frozen/frozen.h"
#include "txn/ctid/watch_int.h"

STATIC_ASSERT(CTID_SLOTS == (int)HEAP_SLOTS_MAX, "each alias has an offset for every slot");

/* The rows of one page. */
typedef struct AliasJob {
    const CtidReader *reader;
    TxnTable *tb;
    const Tid *tids;
    uint64_t *ctids;
} AliasJob;

uint32_t ctid_alias_count(const Txn *t)
{
    return t->ts->watches->n_aliases;
}

static uint64_t key_of(Tid tid, unsigned alias)
{
    return ctid_make(page_number(tid_page(tid)), alias * CTID_SLOTS + tid_slot(tid));
}

static Status add_alias_locked(Ctx *cx, const AliasJob *j, Watch *w, uint64_t key, uint32_t stamp)
{
    CtidWatches *all = j->tb->ts->watches;
    if (!u64map_put(&w->aliases, key, (uint64_t)all->n_aliases << 32 | stamp)) {
        return ctx_nomem(cx, w->aliases.count * sizeof(struct U64Slot));
    }
    all->n_aliases++;
    return ST_OK;
}

static Status find_alias_locked(Ctx *cx, const AliasJob *j, Watch *w, Tid tid, uint32_t stamp, bool needs_one,
                                unsigned *out_alias)
{
    for (unsigned alias = 1; alias <= CTID_ALIASES; alias++) {
        uint64_t known;
        if (!u64map_get(&w->aliases, key_of(tid, alias), &known)) {
            *out_alias = needs_one ? alias : 0;
            return needs_one ? add_alias_locked(cx, j, w, key_of(tid, alias), stamp) : ST_OK;
        }
        if ((uint32_t)known == stamp) {
            *out_alias = j->reader->shows || known >> 32 < j->reader->n_aliases ? alias : 0;
            return ST_OK;
        }
    }
    *out_alias = 0;
    return needs_one ? err_set(cx->err, ST_SERIALIZATION_FAILURE, "could not serialize access due to concurrent update")
                     : ST_OK;
}

/* The latch keeps a rollback from coming between the look at the chain and the record of the alias. */
static Status name_version(void *arg, Ctx *cx, uint32_t i, uint32_t stamp, bool is_overwritten)
{
    const AliasJob *j = arg;
    const bool needs_one = is_overwritten && j->reader->shows;
    if (!needs_one && ctid_alias_count(j->reader->txn) == 0) {
        return ST_OK;
    }
    Watch *w = watch_lock(j->tb->ts, j->tb->ref.id.v);
    if (w == NULL) {
        return ST_OK;
    }
    unsigned alias = 0;
    const Status st = find_alias_locked(cx, j, w, j->tids[i], stamp, needs_one, &alias);
    watch_unlock(j->tb->ts);
    j->ctids[i] = ctid_with_alias(j->ctids[i], alias);
    return st;
}

static bool has_aliases(const TxnTable *tb)
{
    const Watch *w = watch_lock(tb->ts, tb->ref.id.v);
    if (w == NULL) {
        return false;
    }
    const bool has_any = w->aliases.count > 0;
    watch_unlock(tb->ts);
    return has_any;
}

Status ctid_add_aliases(Ctx *cx, const CtidReader *reader, TxnTable *tb, const HeapShape *shape, const Tid *tids,
                        uint32_t n, uint64_t *io_ctids)
{
    if (!reader->shows && (reader->n_aliases == 0 || !has_aliases(tb))) {
        return ST_OK;
    }
    for (uint32_t at = 0, end = 0; at < n; at = end) {
        const PageId page = tid_page(tids[at]);
        while (end < n && page_eq(tid_page(tids[end]), page)) {
            end++;
        }
        /* No version in a frozen page is overwritten. */
        if (!page_is_frozen(tb->ts->store, page) || has_aliases(tb)) {
            AliasJob job = {reader, tb, tids + at, io_ctids + at};
            TRY(visit_versions(cx, reader->txn, tb, shape, tids + at, end - at, name_version, &job));
        }
    }
    return ST_OK;
}
