/*
 * distributed/link/participant_views.c: the snapshots that a participant keeps for its coordinator's statements.
 *
 * A view begins as a purge floor if it is shared, and becomes a kept view of the transaction with its first run.
 */
#include "distributed/link/participant_int.h"
#include "txn/distributed.h"

/* A value of Participant.views is this, or the view's snapshot. */
enum { VIEW_IS_FLOOR = 0 };

static Status put_view(Participant *p, uint32_t id, uint64_t value)
{
    return u64map_put(&p->views, id, value) ? ST_OK : ctx_nomem(&p->session->cx, sizeof value);
}

void participant_drop_view(Participant *p, uint32_t id)
{
    uint64_t value = 0;
    if (!u64map_remove(&p->views, id, &value)) {
        return;
    }
    if (value == VIEW_IS_FLOOR) {
        txn_release_floor(p->session->txn);
    } else {
        txn_view_drop(p->session->txn);
    }
}

void participant_forget_views(Participant *p)
{
    u64map_clear(&p->views);
}

Status serve_drop_view(Participant *p, WireReader *r)
{
    const uint32_t id = wire_take_u32(r);
    if (participant_is_joined(p)) {
        participant_drop_view(p, id);
    }
    return wire_check(&p->session->cx, r, true);
}

Status serve_floor(Participant *p, WireReader *r)
{
    Session *s = p->session;
    const uint32_t id = wire_take_u32(r);
    TRY(wire_check(&s->cx, r, true));
    participant_drop_view(p, id);
    TRY(put_view(p, id, VIEW_IS_FLOOR));
    wire_put_u8(&p->items, ITEM_BYTES);
    wire_put_u64(&p->items, txn_hold_floor(s->txn).v);
    p->has_read = true;
    return ST_OK;
}

/* ---- of the transaction ---- */

static bool has_own_snapshots(const Session *s)
{
    return txn_isolation(s->txn) == TXN_READ_COMMITTED;
}

Status serve_snapshot(Participant *p, WireReader *r)
{
    Session *s = p->session;
    const Ts snapshot = {wire_take_u64(r)};
    TRY(wire_check(&s->cx, r, !has_own_snapshots(s)));
    txn_statement(s->txn);
    s->own->block.statements++;
    TRY(snapshot.v != 0 ? txn_read_at(&s->cx, s->txn, snapshot) : ST_OK);
    p->has_read_alone |= snapshot.v == 0;
    participant_drop_view(p, VIEW_OF_TRANSACTION);
    return ST_OK;
}

Status serve_export(Participant *p, WireReader *r)
{
    Session *s = p->session;
    char name[TXN_SNAPSHOT_NAME_BYTES] = {0};
    TRY(wire_check(&s->cx, r, txn_snapshot_ts(s->txn).v != 0));
    TRY(txn_export_snapshot(&s->cx, s->txn, s->view.database, name));
    spin_lock(&p->lock);
    memcpy(p->export_name, name, sizeof name);
    p->exported = txn_snapshot_ts(s->txn);
    spin_unlock(&p->lock);
    return ST_OK;
}

Status serve_import(Participant *p, WireReader *r)
{
    Session *s = p->session;
    char name[TXN_SNAPSHOT_NAME_BYTES];
    const Ts snapshot = {wire_take_u64(r)};
    const bool is_untouched = txn_snapshot_ts(s->txn).v == 0 && p->views.count == 0 && p->runs.count == 0;
    TRY(wire_check(&s->cx, r, snapshot.v != 0 && !has_own_snapshots(s)));
    const bool found = is_untouched && participants_find_export(p->engine, p->origin_group, snapshot, name);
    TRY(found ? txn_import_snapshot(&s->cx, s->txn, s->view.database, str_from(name)) : ST_OK);
    s->own->block.statements += found;
    wire_put_u8(&p->items, ITEM_BYTES);
    wire_put_u8(&p->items, found);
    return ST_OK;
}

/* ---- of a statement ---- */

bool participant_view_is_new(const Participant *p, const ViewWanted *wanted)
{
    uint64_t value = 0;
    return wanted->id != VIEW_OF_TRANSACTION && !u64map_get(&p->views, wanted->id, &value);
}

/* The transaction has a new snapshot. */
static Status keep(Participant *p, const ViewWanted *wanted, Ts *out_snapshot)
{
    Session *s = p->session;
    TRY(wanted->snapshot.v != 0 ? txn_read_at(&s->cx, s->txn, wanted->snapshot) : ST_OK);
    TRY(u64map_reserve(&p->views, p->views.count + 1) ? ST_OK : ctx_nomem(&s->cx, sizeof(uint64_t)));
    *out_snapshot = (Ts){txn_view_keep(s->txn).snapshot};
    participant_drop_view(p, wanted->id); /* its floor */
    p->has_read_alone |= wanted->snapshot.v == 0;
    return put_view(p, wanted->id, out_snapshot->v);
}

Status participant_view(Participant *p, const ViewWanted *wanted, Ts *out_snapshot)
{
    Session *s = p->session;
    const WireReader none = {0};
    if (wanted->id == VIEW_OF_TRANSACTION) {
        *out_snapshot = txn_snapshot_ts(s->txn);
        return wire_check(&s->cx, &none, !has_own_snapshots(s) && out_snapshot->v != 0);
    }
    const bool is_known = u64map_get(&p->views, wanted->id, &out_snapshot->v);
    if (is_known && out_snapshot->v != VIEW_IS_FLOOR) {
        return ST_OK;
    }
    TRY(wire_check(&s->cx, &none, is_known == (wanted->snapshot.v != 0)));
    if (has_own_snapshots(s)) {
        txn_statement(s->txn);
        const Status st = keep(p, wanted, out_snapshot);
        txn_statement_end(s->txn);
        return st;
    }
    TRY(wire_check(&s->cx, &none, txn_snapshot_ts(s->txn).v != 0));
    const TxnFresh fresh = txn_fresh_begin(s->txn);
    const Status st = keep(p, wanted, out_snapshot);
    txn_fresh_end(s->txn, fresh);
    return st;
}
