/*
 * contrib/pg_buffercache/pg_buffercache.c: shows what the frames of the buffer pool hold, and evicts pages.
 *
 * The frames are read one after another, so the result is no snapshot of the pool.
 */
#include <sys/syscall.h>
#include <unistd.h>

#include "base/map.h"
#include "catalog/other_database.h"
#include "contrib/contrib.h"
#include "storage/page.h"
#include "storage/pool/inspect.h"
#include "sysinfo/call.h"
#include "types/extensions/extension.h"

enum { DEFAULT_TABLESPACE = 1663, GLOBAL_TABLESPACE = 1664 };

static Store *store_of(const SysRow *r)
{
    return txn_store(catalog_txns(r->view->catalog));
}

/* ---- pages ---- */

/* The relation that owns a storage object, as pg_buffercache names it. */
typedef struct Owner {
    Oid relation; /* 0 = the snapshot sees none */
    Oid filenode, tablespace, database;
} Owner;

typedef struct Owners {
    VEC(Owner) known;
    U64Map places; /* object -> its index in `known` */
} Owners;

static Status read_class(void *arg, Ctx *cx, CatView *v)
{
    Owner *o = arg;
    const HeapValue key = cat_oid(o->relation);
    CatRow row;
    TRY(cat_find_one(cx, v, pg_class_oid_index, &key, 1, &row));
    if (row.values != NULL && cat_get_oid(&row.values[pg_class_relfilenode]) != 0) {
        o->filenode = cat_get_oid(&row.values[pg_class_relfilenode]);
    }
    if (row.values != NULL && cat_get_oid(&row.values[pg_class_reltablespace]) != 0) {
        o->tablespace = cat_get_oid(&row.values[pg_class_reltablespace]);
    }
    return ST_OK;
}

static Status read_owner(SysRow *r, ObjId object, Owner *out)
{
    const HeapValue key = {.state = HEAP_PRESENT, .u64 = object.v};
    CatRow row;
    TRY(cat_find_one(r->cx, r->view, rdb_storage_object_index, &key, 1, &row));
    if (row.values == NULL) {
        return ST_OK;
    }
    out->relation = out->filenode = cat_get_oid(&row.values[rdb_storage_relid]);
    out->database = cat_get_oid(&row.values[rdb_storage_dbid]);
    out->tablespace = out->database != 0 ? DEFAULT_TABLESPACE : GLOBAL_TABLESPACE;
    if (out->relation < OID_FIRST_NORMAL) { /* the filenode of a catalog is its OID */
        return ST_OK;
    }
    const Status st = catalog_in_database(r->cx, r->view, out->database, read_class, out);
    if (st != ST_INVALID_CATALOG_NAME) {
        return st;
    }
    err_clear(r->cx->err); /* the database has just been dropped */
    return ST_OK;
}

static Status find_owner(SysRow *r, Owners *owners, ObjId object, Owner *out)
{
    uint64_t at = 0;
    if (u64map_get(&owners->places, object.v, &at)) {
        *out = owners->known.v[at];
        return ST_OK;
    }
    const ArenaMark mark = arena_mark(r->cx->arena);
    TRY(read_owner(r, object, out));
    arena_rewind(r->cx->arena, mark);
    const bool is_kept = u64map_put(&owners->places, object.v, owners->known.n) && VEC_PUSH(&owners->known, *out);
    return is_kept ? ST_OK : ctx_nomem(r->cx, sizeof *out);
}

/* The header and the maps of a relation are in fork 1, where PostgreSQL has the free space map. */
static Status add_frame(SysRow *r, SrfState *state, Owners *owners, uint32_t frame)
{
    const FrameFacts f = store_frame_facts(store_of(r), frame);
    const int32_t id = (int32_t)frame + 1, pins = (int32_t)f.holders;
    const int16_t fork = f.ordinal == ORDINAL_NONE, usage = (int16_t)f.usage;
    const int64_t block = f.ordinal;
    Owner o = {0};
    if (f.object.v != 0) {
        TRY(find_owner(r, owners, f.object, &o));
    }
    const void *row[] = {&id,         &o.filenode, &o.tablespace, &o.database, &fork, fork == 0 ? &block : NULL,
                         &f.is_dirty, &usage,      &pins};
    const size_t n_null = !f.is_used ? ARRAY_LEN(row) - 1 : o.relation == 0 ? 5 : 0;
    for (size_t i = 1; i <= n_null; i++) {
        row[i] = NULL;
    }
    return srf_add(r->fx, state, row);
}

static Status add_frames(SysRow *r, SrfState *state, Owners *owners)
{
    for (uint32_t frame = 0, n = store_frame_count(store_of(r)); frame < n; frame++) {
        TRY(ctx_poll(r->cx));
        TRY(add_frame(r, state, owners, frame));
    }
    return ST_OK;
}

static Status page_rows(FnCtx *fx, SrfState *state, const void *const *values)
{
    SysRow r;
    Owners owners = {.known.budget = fx->cx->budget};
    (void)values;
    TRY(sys_begin(fx, &r));
    u64map_init(&owners.places, fx->cx->budget);
    const Status st = add_frames(&r, state, &owners);
    u64map_done(&owners.places);
    VEC_DONE(&owners.known);
    return st;
}

/* ---- totals ---- */

typedef struct Totals {
    struct {
        int32_t frames, dirty, pinned;
    } by_usage[FRAME_USAGE_MAX + 1];
    int32_t unused; /* they count for usage 0 too */
} Totals;

static Status add_up(FnCtx *fx, Totals *io_totals)
{
    SysRow r;
    TRY(sys_begin(fx, &r));
    for (uint32_t frame = 0, n = store_frame_count(store_of(&r)); frame < n; frame++) {
        TRY(ctx_poll(fx->cx));
        const FrameFacts f = store_frame_facts(store_of(&r), frame);
        io_totals->unused += !f.is_used;
        io_totals->by_usage[f.usage].frames++;
        io_totals->by_usage[f.usage].dirty += f.is_dirty;
        io_totals->by_usage[f.usage].pinned += f.holders > 0;
    }
    return ST_OK;
}

static Status summary_row(FnCtx *fx, SrfState *state, const void *const *values)
{
    Totals t = {0};
    (void)values;
    TRY(add_up(fx, &t));
    int32_t used = -t.unused, dirty = 0, pinned = 0;
    double usage = 0;
    for (int32_t count = 0; count <= FRAME_USAGE_MAX; count++) {
        used += t.by_usage[count].frames;
        dirty += t.by_usage[count].dirty;
        pinned += t.by_usage[count].pinned;
        usage += (double)count * t.by_usage[count].frames;
    }
    const double average = used > 0 ? usage / used : 0;
    return srf_add(fx, state, (const void *[]){&used, &t.unused, &dirty, &pinned, used > 0 ? &average : NULL});
}

static Status usage_rows(FnCtx *fx, SrfState *state, const void *const *values)
{
    Totals t = {0};
    (void)values;
    TRY(add_up(fx, &t));
    for (int32_t count = 0; count <= FRAME_USAGE_MAX; count++) {
        const void *row[] = {&count, &t.by_usage[count].frames, &t.by_usage[count].dirty, &t.by_usage[count].pinned};
        TRY(srf_add(fx, state, row));
    }
    return ST_OK;
}

/* ---- NUMA ---- */

/* Adds a row for each page of the system that the frame lies in. Memory that was never used is on no node. */
static Status add_nodes(SysRow *r, SrfState *state, uint32_t frame, uintptr_t os_page_bytes)
{
    const uintptr_t base = (uintptr_t)store_frame_memory(store_of(r), 0) / os_page_bytes;
    const char *memory = store_frame_memory(store_of(r), frame);
    const int32_t id = (int32_t)frame + 1;
    for (const char *at = memory; at < memory + PAGE_BYTES; at += os_page_bytes) {
        const int64_t number = (int64_t)((uintptr_t)at / os_page_bytes - base);
        int node = -1;
        if (syscall(SYS_move_pages, 0, 1UL, &at, NULL, &node, 0) != 0) { /* without target nodes it only asks */
            return sys_fail(r, ST_FEATURE_NOT_SUPPORTED, "NUMA is not supported on this platform");
        }
        TRY(srf_add(r->fx, state, (const void *[]){&id, &number, node >= 0 ? &node : NULL}));
    }
    return ST_OK;
}

static Status numa_rows(FnCtx *fx, SrfState *state, const void *const *values)
{
    const uintptr_t os_page_bytes = (uintptr_t)sysconf(_SC_PAGESIZE);
    SysRow r;
    (void)values;
    TRY(sys_begin(fx, &r));
    for (uint32_t frame = 0, n = store_frame_count(store_of(&r)); frame < n; frame++) {
        TRY(ctx_poll(fx->cx));
        TRY(add_nodes(&r, state, frame, os_page_bytes));
    }
    return ST_OK;
}

/* ---- eviction ---- */

static Status begin_eviction(FnCtx *fx, SysRow *r)
{
    CatObject role;
    TRY(sys_begin(fx, r));
    TRY(catalog_object(r->cx, r->view, CAT_ROLE, r->session->role, &role));
    if (!role.superuser) {
        return err_set(r->cx->err, ST_INSUFFICIENT_PRIVILEGE, "must be superuser to use %s()", fx->call->fn->name);
    }
    return ST_OK;
}

static Status evict_one(FnCtx *fx, SrfState *state, const void *const *values)
{
    const int32_t id = *(const int32_t *)values[0];
    SysRow r;
    Eviction e;
    TRY(begin_eviction(fx, &r));
    if (id < 1 || (uint32_t)id > store_frame_count(store_of(&r))) {
        return err_set(r.cx->err, ST_INVALID_PARAMETER_VALUE, "bad buffer ID: %d", (int)id);
    }
    TRY(store_evict_frame(r.cx, store_of(&r), (uint32_t)id - 1, &e));
    return srf_add(fx, state, (const void *[]){&e.is_evicted, &e.is_flushed});
}

/* Evicts the pages of one object, or with NULL all pages. Those that were dirty at the start count as flushed. */
static Status evict_many(SysRow *r, SrfState *state, StoreObject *only)
{
    enum { COUNTING, EVICTING };
    int32_t evicted = 0, flushed = 0, skipped = 0;
    for (int pass = COUNTING; pass <= EVICTING; pass++) {
        for (uint32_t frame = 0, n = store_frame_count(store_of(r)); frame < n; frame++) {
            TRY(ctx_poll(r->cx));
            const FrameFacts f = store_frame_facts(store_of(r), frame);
            Eviction e;
            if (!f.is_used || (only != NULL && f.object.v != object_ref(only).id.v)) {
                continue;
            }
            if (pass == COUNTING) { /* one batch of writes cleans many frames */
                flushed += f.is_dirty;
                continue;
            }
            TRY(store_evict_frame(r->cx, store_of(r), frame, &e));
            evicted += e.is_evicted;
            skipped += !e.is_evicted;
        }
    }
    return srf_add(r->fx, state, (const void *[]){&evicted, &flushed, &skipped});
}

static Status evict_relation(FnCtx *fx, SrfState *state, const void *const *values)
{
    SysRow r;
    CatRelation *table = NULL;
    StoreObject *object = NULL;
    TRY(begin_eviction(fx, &r));
    Status st = sys_open_storage(&r, values[0], false, &table, &object);
    if (st == ST_OK) {
        st = evict_many(&r, state, object);
    }
    catalog_release(table);
    return st;
}

static Status evict_all(FnCtx *fx, SrfState *state, const void *const *values)
{
    SysRow r;
    (void)values;
    TRY(begin_eviction(fx, &r));
    return evict_many(&r, state, NULL);
}

/* The pool is that of the session's node, so none of them may be sent to another. */
#define OF_NODE(n, code)                                                                                               \
    {                                                                                                                  \
        .fn = EXTENSION_OID(EXTENSION_pg_buffercache, BLOCK_FUNCTIONS, n), .rows = (code), .flags = FN_READS_SESSION   \
    }

static Status register_sql(Ctx *cx, Engine *e)
{
    static const SrfDef srfs[] = {OF_NODE(0, page_rows), OF_NODE(1, summary_row), OF_NODE(2, usage_rows),
                                  OF_NODE(3, numa_rows), OF_NODE(4, evict_one),   OF_NODE(5, evict_relation),
                                  OF_NODE(6, evict_all)};
    (void)cx;
    registry_add_srfs(parts_registry(e), srfs, ARRAY_LEN(srfs));
    return ST_OK;
}

const Contrib pg_buffercache_contrib = {.part.steps[STEP_REGISTER] = register_sql};
