/*
 * storage/seal/logged_keys.c: new keys in a cluster. Every replica must give an id to the same key, so the leader logs a key,
 * sealed with the master key, and all replicas, the leader too, take it into their keyrings from that record.
 *
 * K5  A key enters a keyring only when its record is committed. A leader that is deposed earlier has used it for nothing.
 */
#include "base/try.h"
#include "os/temp.h"
#include "storage/archive/hold.h"
#include "storage/pool/damage.h"
#include "storage/seal/encryption_int.h"

static Status adopt(Ctx *cx, Store *s, Str sealed, bool is_own)
{
    TRY(keyring_adopt(cx, s->keyring, sealed, s->config.master_keys, is_own));
    if (keyring_current(s->keyring) != 0) {
        temp_begin_sealing(s->vfs);
        writer_kick(s);
    }
    return ST_OK;
}

Status encryption_replay_key(void *store, Ctx *cx, const WalRecord *rec)
{
    Store *s = store;
    return store_is_salvaged(s) ? ST_OK : adopt(cx, s, (Str){(const char *)rec->body, rec->body_len}, false);
}

static Status log_and_adopt(Ctx *cx, Store *s, Str sealed)
{
    StoreOp op;
    TRY(op_begin(cx, s, &(OpNeed){.wal_bytes = wal_record_bytes(0, (uint32_t)sealed.len)}, &op));
    const Lsn end = store_log(&op, WAL_KEY, 0, TXN_NONE, NULL, 0, sealed.p, (uint32_t)sealed.len);
    op_end(&op);
    TRY(wal_wait(cx, s, end)); /* K5 */
    const Status st = adopt(cx, s, sealed, true);
    /* The other replicas have the key, and the next one must not get its id. Recovery tries again. */
    return st == ST_OK ? ST_OK : store_stop(s, "storing a new key; the engine stops", cx->err);
}

Status encryption_log_key(void *store, Ctx *cx, KeyUse use, SealCipher cipher, uint32_t *out_key_id)
{
    Store *s = store;
    WalHold hold;
    StrBuf sealed;
    uint32_t key_id = 0;
    strbuf_init(&sealed, s->budget);
    mutex_lock(&s->conversion->key_mutex);
    (void)wal_hold_take(s, &hold, "a new key",
                        WAL_HOLD_REPLAYED); /* no checkpoint passes the record before it is adopted */
    Status st = keyring_propose(cx, s->keyring, use, cipher, &sealed, &key_id);
    st = st == ST_OK ? log_and_adopt(cx, s, strbuf_str(&sealed)) : st;
    wal_hold_release(&hold);
    mutex_unlock(&s->conversion->key_mutex);
    strbuf_done(&sealed);
    TRY(st);
    *out_key_id = key_id;
    return ST_OK;
}
