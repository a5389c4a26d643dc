/*
 * storage/archive/logged_state.c: how far the log of a cluster is archived.
 *
 * The leader logs its ArchiveState whenever that changes, and again in each checkpoint, so that recovery and a base copy find
 * it. Every replica keeps the log from that position on, because it may be the next leader.
 */
#include "base/try.h"
#include "storage/archive/archive_file.h"
#include "storage/archive/archive_int.h"
#include "storage/entries/entry_int.h"
#include "storage/store_feature.h"

/* The body of WAL_ARCHIVED. Before STORE_BACKUP_STATUS it ends with the state. */
typedef struct LoggedState {
    ArchiveState state;
    BackupStatus status;
} LoggedState;
STATIC_ASSERT(sizeof(LoggedState) == 168, "on-disk format");

static void adopt_locked(Store *s, ArchiveState state)
{
    struct Retention *r = s->retention;
    r->archive = state;
    const Lsn from = state.next.segment != 0 ? (Lsn){state.next.offset} : LSN_MAX;
    atomic_store(&r->unarchived, from.v);
    entry_log_keep_for_archive(s->wal->entries, from);
}

Status archive_state_replay(void *store, Ctx *cx, const WalRecord *rec)
{
    Store *s = store;
    LoggedState logged = {0};
    (void)cx;
    if (s->wal->entries == NULL) { /* a backup of a cluster, or a node that has left it */
        return ST_OK;
    }
    if (rec->body_len == sizeof logged.state || rec->body_len == sizeof logged) {
        memcpy(&logged, rec->body, rec->body_len);
    }
    const ArchiveState state = logged.state;
    mutex_lock(&s->retention->mutex);
    if (rec->body_len == sizeof logged) {
        s->retention->status = logged.status;
    }
    adopt_locked(s, state.history.v == store_history(s).v && place_is_stream(state.next) ? state : (ArchiveState){0});
    mutex_unlock(&s->retention->mutex);
    return ST_OK;
}

/* Records are logged under the mutex, so the last one has the newest state. */
Status archive_state_log(Ctx *cx, Store *s, const ArchiveState *changed)
{
    struct Retention *r = s->retention;
    const uint32_t bytes = store_allows(s, STORE_BACKUP_STATUS) ? sizeof(LoggedState) : sizeof(ArchiveState);
    StoreOp op;
    /* As a rollback: on a full disk it is this record that lets log go. */
    TRY(op_begin(cx, s, &(OpNeed){.wal_bytes = wal_record_bytes(0, bytes), .is_undo = true}, &op));
    mutex_lock(&r->mutex);
    if (changed != NULL) {
        adopt_locked(s, *changed);
    }
    const WalSpace space = wal_reserve(&op, bytes);
    wal_fill(&op, &space, WAL_ARCHIVED, 0, TXN_NONE, &(LoggedState){r->archive, r->status}, bytes);
    r->own_from = space.start.v == r->own_to.v ? r->own_from : space.start;
    r->own_to = space.end;
    mutex_unlock(&r->mutex);
    op_end(&op);
    wal_request(s, space.end);
    return ST_OK;
}

bool archive_state_is_idle(Store *s, Lsn until)
{
    struct Retention *r = s->retention;
    mutex_lock(&r->mutex);
    const bool is_idle = r->own_from.v <= r->archive.next.offset && lsn_le(until, r->own_to);
    mutex_unlock(&r->mutex);
    return is_idle;
}

WalPlace archive_state_hold_all(Store *s)
{
    struct Retention *r = s->retention;
    mutex_lock(&r->mutex);
    const Lsn from = lsn_max(r->kept, entry_log_bounds(s->wal->entries).base.end);
    atomic_store(&r->unarchived, from.v);
    mutex_unlock(&r->mutex);
    return stream_place(from);
}
