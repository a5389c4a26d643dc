/*
 * distributed/write/relocate.c: see relocate.h.
 */
#include "distributed/write/relocate.h"

#include "catalog/shard/placement.h"
#include "distributed/link/shard_locks.h"
#include "distributed/write/write.h"
#include "exec/shard/copies.h"
#include "txn/deferred.h"

/* Goes through rows, with the newest map of the table of each. */
typedef struct RowReader {
    Session *session;
    Str left;
    RelocatedRow row;
    CatRelation *rel;
} RowReader;

typedef struct Deliveries {
    struct {
        GroupId group;
        StrBuf request; /* a spare byte, and the rows */
    } v[GROUPS_MAX];
    uint32_t n;
} Deliveries;

static Status malformed(Session *s)
{
    return err_set(&s->error, ST_PROTOCOL_VIOLATION, "malformed row from another shard");
}

static Status open_table(RowReader *r)
{
    Session *s = r->session;
    catalog_release(r->rel);
    r->rel = NULL;
    TRY(catalog_open_oid(&s->cx, &s->view, r->row.table, LOCK_ROW_EXCLUSIVE, &r->rel));
    return cat_is_distributed(r->rel) ? ST_OK : malformed(s);
}

static Status read_row(RowReader *r, GroupId *out_owner)
{
    TRY(copies_take_relocated(&r->left, &r->row) ? ST_OK : malformed(r->session));
    if (r->rel == NULL || r->rel->oid != r->row.table) {
        TRY(open_table(r));
        TRY(shards_lock_all(r->session, r->rel));
        TRY(open_table(r)); /* the map may have changed during the wait */
    }
    const CatColocation *shards = &r->rel->placement->colocation;
    TRY(r->row.shard < shards->n_shards ? ST_OK : malformed(r->session));
    *out_owner = shards->owners[r->row.shard];
    return ST_OK;
}

/* ---- in the owner ---- */

static Status lock_own_shards(RowReader *r)
{
    while (r->left.len > 0) {
        GroupId owner = 0;
        TRY(read_row(r, &owner));
        if (owner != session_group(r->session)) {
            return err_set(&r->session->error, ST_SERIALIZATION_FAILURE,
                           "could not serialize access due to a concurrent move of shards");
        }
    }
    return ST_OK;
}

Status relocated_store(Session *s, Str rows)
{
    RowReader reader = {.session = s, .left = rows};
    const Status st = lock_own_shards(&reader);
    catalog_release(reader.rel);
    TRY(st);
    TRY(txn_write_deferred(&s->cx, s->txn)); /* unique keys must meet all entries of an UPDATE that is underway */
    const ExecEnv env = session_exec_env(s);
    return copies_store_relocated(&env, rows);
}

/* ---- in the coordinator ---- */

static StrBuf *request_for(Session *s, Deliveries *d, GroupId group)
{
    uint32_t at = 0;
    while (at < d->n && d->v[at].group != group) {
        at++;
    }
    if (at == d->n) {
        ASSERT(at < GROUPS_MAX);
        d->v[d->n++].group = group;
        strbuf_init(&d->v[at].request, &s->budget);
        strbuf_putc(&d->v[at].request, 0);
    }
    return &d->v[at].request;
}

static Status deal_rows(RowReader *r, Deliveries *d)
{
    Session *s = r->session;
    while (r->left.len > 0) {
        GroupId owner = 0;
        TRY(read_row(r, &owner));
        StrBuf *request = request_for(s, d, owner);
        strbuf_append(request, r->row.bytes.p, r->row.bytes.len);
        TRY(request->failed ? ctx_nomem(&s->cx, request->len) : ST_OK);
        if (owner != session_group(s)) {
            relation_count_change(relation_tally_find(&s->own->changes.tally, r->row.table), RELATION_INSERTED, 1);
        }
    }
    return ST_OK;
}

static Status deliver(Session *s, GroupId group, StrBuf *request)
{
    return group == session_group(s) ? relocated_store(s, (Str){request->p + 1, request->len - 1})
                                     : shard_writes_relocate(s, group, request);
}

Status relocated_route(Session *s, Str rows)
{
    RowReader reader = {.session = s, .left = rows};
    Deliveries d = {.n = 0};
    Status st = deal_rows(&reader, &d);
    catalog_release(reader.rel);
    for (uint32_t i = 0; i < d.n; i++) {
        st = st == ST_OK ? deliver(s, d.v[i].group, &d.v[i].request) : st;
        strbuf_done(&d.v[i].request);
    }
    return st;
}
