/*
 * logical/subscriber/spool.c: see spool.h.
 */
#include "logical/subscriber/spool.h"

#include "base/try.h"
#include "session/services.h"

enum { BUFFER_BYTES = 256 * 1024 };

typedef struct Part {
    uint32_t xid;
    uint64_t offset;
} Part;

typedef struct Spool {
    TempFile *file;
    uint64_t bytes;
    VEC(Part) parts; /* by rising offset */
    U64Map by_xid;   /* subscripts in `parts` */
} Spool;

static Spool *spool_at(uint64_t value)
{
    return (Spool *)(uintptr_t)value; // NOLINT(performance-no-int-to-ptr)
}

static Spool *find(const Spools *all, uint32_t xid)
{
    uint64_t value = 0;
    return u64map_get(&all->by_xid, xid, &value) ? spool_at(value) : NULL;
}

static void free_spool(Spools *all, Spool *spool)
{
    temp_free(spool->file);
    VEC_DONE(&spool->parts);
    u64map_done(&spool->by_xid);
    mem_free(&all->session->budget, spool, sizeof *spool);
}

void spools_init(Spools *all, Session *s)
{
    *all = (Spools){.session = s};
    u64map_init(&all->by_xid, &s->budget);
    strbuf_init(&all->buffer, &s->budget);
}

void spools_done(Spools *all)
{
    uint64_t xid = 0, value = 0;
    for (size_t cursor = 0; u64map_next(&all->by_xid, &cursor, &xid, &value);) {
        free_spool(all, spool_at(value));
    }
    u64map_done(&all->by_xid);
    strbuf_done(&all->buffer);
}

static Status unknown(Spools *all, uint32_t xid)
{
    return err_set(&all->session->error, ST_PROTOCOL_VIOLATION, "the publisher has not begun to stream transaction %u",
                   xid);
}

/* ---- writing ---- */

static Status create(Spools *all, uint32_t xid)
{
    Session *s = all->session;
    Spool *spool = u64map_reserve(&all->by_xid, all->by_xid.count + 1) ? mem_alloc0(&s->budget, sizeof *spool) : NULL;
    if (spool == NULL || !u64map_put(&all->by_xid, xid, (uintptr_t)spool)) {
        return ctx_nomem(&s->cx, sizeof *spool);
    }
    spool->parts.budget = &s->budget;
    u64map_init(&spool->by_xid, &s->budget);
    return session_temp_create(s, &s->error, &spool->file);
}

Status spool_open(Spools *all, uint32_t xid, bool is_first)
{
    ASSERT(all->open == NULL);
    if (is_first) {
        spool_forget(all, xid, xid);
        TRY(create(all, xid));
    }
    strbuf_reset(&all->buffer);
    all->open = find(all, xid);
    return all->open != NULL ? ST_OK : unknown(all, xid);
}

static Status flush(Spools *all)
{
    Spool *spool = all->open;
    TRY(all->buffer.len > 0
            ? temp_write(spool->file, all->buffer.p, all->buffer.len, spool->bytes, &all->session->error)
            : ST_OK);
    spool->bytes += all->buffer.len;
    strbuf_reset(&all->buffer);
    return ST_OK;
}

Status spool_append(Spools *all, uint32_t xid, char type, Str body)
{
    Spool *spool = all->open;
    const Part part = {xid, spool->bytes + all->buffer.len};
    uint64_t at = 0;
    char head[sizeof(uint32_t) + 1];
    if (!u64map_get(&spool->by_xid, xid, &at) &&
        !(u64map_put(&spool->by_xid, xid, spool->parts.n) && VEC_PUSH(&spool->parts, part))) {
        return ctx_nomem(&all->session->cx, sizeof part);
    }
    store_u32(head, (uint32_t)body.len + 1);
    head[sizeof(uint32_t)] = type;
    strbuf_append(&all->buffer, head, sizeof head);
    strbuf_append(&all->buffer, body.p, body.len);
    TRY(all->buffer.failed ? ctx_nomem(&all->session->cx, body.len) : ST_OK);
    return all->buffer.len >= BUFFER_BYTES ? flush(all) : ST_OK;
}

Status spool_close(Spools *all)
{
    TRY(flush(all));
    all->open = NULL;
    return ST_OK;
}

void spool_forget(Spools *all, uint32_t xid, uint32_t sub_xid)
{
    Spool *spool = find(all, xid);
    uint64_t at = 0;
    ASSERT(all->open == NULL);
    if (spool != NULL && sub_xid == xid) {
        (void)u64map_remove(&all->by_xid, xid, NULL);
        free_spool(all, spool);
    } else if (spool != NULL && u64map_get(&spool->by_xid, sub_xid, &at)) {
        spool->bytes = spool->parts.v[at].offset;
        while (spool->parts.n > at) {
            (void)u64map_remove(&spool->by_xid, spool->parts.v[--spool->parts.n].xid, NULL);
        }
    }
}

/* ---- reading ---- */

/* Fills the buffer from `offset` on, with at least `bytes`. */
static Status fill(Spools *all, const Spool *spool, uint64_t offset, size_t bytes, Str *out)
{
    const uint64_t left = spool->bytes - offset;
    ASSERT(bytes <= left);
    bytes = bytes > BUFFER_BYTES ? bytes : left < BUFFER_BYTES ? (size_t)left : BUFFER_BYTES;
    strbuf_reset(&all->buffer);
    TRY(strbuf_reserve(&all->buffer, bytes) ? ST_OK : ctx_nomem(&all->session->cx, bytes));
    *out = (Str){all->buffer.p, bytes};
    return temp_read(spool->file, all->buffer.p, bytes, offset, &all->session->error);
}

Status spool_replay(Spools *all, uint32_t xid, Status (*take)(void *arg, char type, Str body), void *arg)
{
    const Spool *spool = find(all, xid);
    Str read = {"", 0};
    ASSERT(all->open == NULL);
    if (spool == NULL) {
        return unknown(all, xid);
    }
    for (uint64_t offset = 0; offset < spool->bytes;) {
        const size_t bytes = sizeof(uint32_t) + (read.len >= sizeof(uint32_t) ? load_u32(read.p) : 1);
        if (read.len < bytes) {
            TRY(fill(all, spool, offset, bytes, &read));
            continue;
        }
        TRY(take(arg, read.p[sizeof(uint32_t)], (Str){read.p + sizeof(uint32_t) + 1, bytes - sizeof(uint32_t) - 1}));
        read = (Str){read.p + bytes, read.len - bytes};
        offset += bytes;
    }
    spool_forget(all, xid, xid);
    return ST_OK;
}
