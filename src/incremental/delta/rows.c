/*
 * incremental/delta/rows.c: single rows as pointers, as bytes, in hash tables and in spools (rows.h).
 */
#include "incremental/delta/rows.h"

#include "base/rng.h"
#include "base/try.h"
#include "types/numeric/num_kernels.h"

enum { SPOOL_ROWS = 256, SPOOL_BYTES = 1024 * 1024 };

/* ---- rows ---- */

Status row_type_of_columns(Ctx *cx, Arena *arena, const LogicalColumns *columns, RowType *out_type)
{
    ValueType *v = ARENA_ARRAY(arena, ValueType, columns->n + 1u);
    if (v == NULL) {
        return ctx_nomem(cx, columns->n * sizeof *v);
    }
    for (uint32_t i = 0; i < columns->n; i++) {
        v[i] = columns->v[i].type;
    }
    *out_type = (RowType){v, columns->n};
    return ST_OK;
}

Status row_type_of_exprs(Ctx *cx, Arena *arena, const LogicalExprs *exprs, RowType *out_type)
{
    ValueType *v = ARENA_ARRAY(arena, ValueType, exprs->n + 1u);
    if (v == NULL) {
        return ctx_nomem(cx, exprs->n * sizeof *v);
    }
    for (uint32_t i = 0; i < exprs->n; i++) {
        v[i] = exprs->v[i]->type;
    }
    *out_type = (RowType){v, exprs->n};
    return ST_OK;
}

Status row_room_init(Ctx *cx, Arena *arena, RowType type, RowRoom *out_room)
{
    /* One more, for a weight. */
    *out_room =
        (RowRoom){type, ARENA_ARRAY(arena, ExprValue, type.n + 1u), ARENA_ARRAY(arena, const void *, type.n + 1u)};
    return out_room->cells != NULL && out_room->values != NULL ? ST_OK : ctx_nomem(cx, type.n * sizeof(ExprValue));
}

Status row_room_set(Ctx *cx, Arena *scratch, RowRoom *room, uint32_t column, const ValueType *from, const void *value)
{
    const ValueType *to = &room->type.v[column];
    Num number;
    room->values[column] = value;
    if (value == NULL || rep_same(from, to)) {
        return ST_OK;
    }
    ASSERT(from->oid == OID_NUMERIC && to->oid == OID_NUMERIC);
    room->values[column] = &room->cells[column];
    TRY(num_load(cx, scratch, from, value, &number));
    return num_store(cx, scratch, to, &number, &room->cells[column]);
}

void row_encode(RowType type, RowValues values, StrBuf *out)
{
    for (uint32_t i = 0; i < type.n; i++) {
        strbuf_putc(out, values[i] != NULL);
        if (values[i] != NULL && type.v[i].phys == P_STR) {
            const StrView *text = values[i];
            strbuf_append(out, &text->len, sizeof text->len);
            strbuf_append(out, strview_ptr(text), text->len);
        } else if (values[i] != NULL) {
            strbuf_append(out, values[i], phys_bytes((PhysType)type.v[i].phys));
        }
    }
}

Status row_decode(Str bytes, RowRoom *room)
{
    size_t at = 0;
    for (uint32_t i = 0; i < room->type.n; i++) {
        const bool is_text = room->type.v[i].phys == P_STR;
        size_t len = is_text ? sizeof(uint32_t) : phys_bytes((PhysType)room->type.v[i].phys);
        TRY(at < bytes.len ? ST_OK : ST_RETRY);
        room->values[i] = bytes.p[at++] != 0 ? &room->cells[i] : NULL;
        if (room->values[i] == NULL) {
            continue;
        }
        TRY(len <= bytes.len - at ? ST_OK : ST_RETRY);
        if (is_text) {
            len = load_u32(bytes.p + at);
            at += sizeof(uint32_t);
            TRY(len <= bytes.len - at ? ST_OK : ST_RETRY);
            room->cells[i].str = strview_make(bytes.p + at, (uint32_t)len);
        } else {
            memcpy(&room->cells[i], bytes.p + at, len);
        }
        at += len;
    }
    return at == bytes.len ? ST_OK : ST_RETRY;
}

/* ---- hash tables ---- */

/* Never UINT64_MAX, which a U64Map does not take. */
static uint64_t hash_of(Str key)
{
    uint64_t hash = key.len;
    size_t at = 0;
    for (; key.len - at > sizeof hash; at += sizeof hash) {
        hash = mix64(hash ^ load_u64(key.p + at));
    }
    return mix64(hash ^ load_few(key.p + at, key.len - at)) >> 1;
}

static size_t entry_bytes(const RowMap *m, size_t key_bytes)
{
    return sizeof(RowEntry) + m->payload_bytes + key_bytes;
}

static RowEntry *chain_of(const RowMap *m, uint64_t hash)
{
    uint64_t address = 0;
    return u64map_get(&m->by_hash, hash, &address) ? (RowEntry *)(uintptr_t)address : NULL;
}

static RowEntry *find_in(RowEntry *chain, Str key)
{
    while (chain != NULL && !str_eq(chain->key, key)) {
        chain = chain->same_hash;
    }
    return chain;
}

void row_map_init(RowMap *m, Budget *budget, size_t payload_bytes)
{
    *m = (RowMap){.payload_bytes = payload_bytes};
    u64map_init(&m->by_hash, budget);
}

void row_map_clear(RowMap *m)
{
    Budget *budget = m->by_hash.budget;
    for (RowEntry *e = m->first, *next; e != NULL; e = next) {
        next = e->next;
        mem_free(budget, e, entry_bytes(m, e->key.len));
    }
    u64map_done(&m->by_hash);
    row_map_init(m, budget, m->payload_bytes);
}

RowEntry *row_map_find(const RowMap *m, Str key)
{
    return find_in(chain_of(m, hash_of(key)), key);
}

Status row_map_enter(Ctx *cx, RowMap *m, Str key, RowEntry **out_entry, bool *out_is_new)
{
    const uint64_t hash = hash_of(key);
    const size_t bytes = entry_bytes(m, key.len);
    RowEntry *chain = chain_of(m, hash), *e = find_in(chain, key);
    if (out_is_new != NULL) {
        *out_is_new = e == NULL;
    }
    if (e == NULL) {
        e = mem_alloc0(m->by_hash.budget, bytes);
        if (e == NULL || !u64map_put(&m->by_hash, hash, (uintptr_t)e)) {
            mem_free(m->by_hash.budget, e, e != NULL ? bytes : 0);
            (void)ctx_nomem(cx, bytes);
            return ST_OUT_OF_MEMORY;
        }
        e->key = (Str){memcpy(e->payload + m->payload_bytes, key.p, key.len), key.len};
        e->same_hash = chain;
        e->previous = m->last;
        *(m->last != NULL ? &m->last->next : &m->first) = e;
        m->last = e;
        m->bytes += bytes + 2 * sizeof(struct U64Slot);
    }
    *out_entry = e;
    return ST_OK;
}

static void unchain(RowMap *m, RowEntry *entry)
{
    const uint64_t hash = hash_of(entry->key);
    RowEntry *before = chain_of(m, hash);
    if (before == entry) {
        (void)u64map_remove(&m->by_hash, hash, NULL);
        const bool has_room = entry->same_hash == NULL || u64map_put(&m->by_hash, hash, (uintptr_t)entry->same_hash);
        ASSERT(has_room);
        return;
    }
    while (before->same_hash != entry) {
        before = before->same_hash;
    }
    before->same_hash = entry->same_hash;
}

void row_map_remove(RowMap *m, RowEntry *entry)
{
    const size_t bytes = entry_bytes(m, entry->key.len);
    unchain(m, entry);
    *(entry->previous != NULL ? &entry->previous->next : &m->first) = entry->next;
    *(entry->next != NULL ? &entry->next->previous : &m->last) = entry->previous;
    m->bytes -= bytes + 2 * sizeof(struct U64Slot);
    mem_free(m->by_hash.budget, entry, bytes);
}

void bag_init(RowMap *bag, Budget *budget)
{
    row_map_init(bag, budget, sizeof(int64_t));
}

Status bag_add(Ctx *cx, RowMap *bag, Str row, int64_t weight)
{
    RowEntry *entry = NULL;
    TRY(row_map_enter(cx, bag, row, &entry, NULL));
    weight += bag_weight(entry);
    memcpy(entry->payload, &weight, sizeof weight);
    if (weight == 0) {
        row_map_remove(bag, entry);
    }
    return ST_OK;
}

/* ---- spools ---- */

Status row_spool_open(const ExecEnv *env, Arena *arena, RowType type, RowSpool *out_spool)
{
    *out_spool = (RowSpool){.type = type};
    if (!chunk_init(&out_spool->pending, type.v, type.n, SPOOL_ROWS, arena)) {
        *out_spool = (RowSpool){0};
        return ctx_nomem(env->cx, type.n * sizeof(Vector));
    }
    return exec_kept_new(env, type.v, type.n, &out_spool->kept);
}

Status row_spool_add(Ctx *cx, RowSpool *spool, RowValues values)
{
    Chunk *chunk = &spool->pending;
    for (uint32_t i = 0; i < spool->type.n; i++) {
        Vector *v = &chunk->columns[i];
        const StrView *text = values[i];
        if (values[i] == NULL) {
            vec_set_null(v, chunk->count);
        } else if (v->phys != P_STR) {
            memcpy(vec_at(v, chunk->count), values[i], phys_bytes((PhysType)v->phys));
        } else if (heap_str(&v->heap, strview_ptr(text), text->len, vec_at(v, chunk->count))) {
            spool->pending_bytes += text->len;
        } else {
            return ctx_nomem(cx, text->len);
        }
    }
    spool->n_rows++;
    return ++chunk->count == SPOOL_ROWS || spool->pending_bytes >= SPOOL_BYTES ? row_spool_flush(spool) : ST_OK;
}

Status row_spool_flush(RowSpool *spool)
{
    if (spool->pending.count > 0) {
        TRY(exec_kept_add(spool->kept, &spool->pending, 0, spool->pending.count));
        chunk_reset(&spool->pending);
        spool->pending_bytes = 0;
    }
    return ST_OK;
}

void row_spool_close(RowSpool *spool)
{
    exec_kept_free(spool->kept);
    if (spool->pending.columns != NULL) {
        chunk_done(&spool->pending);
    }
    *spool = (RowSpool){0};
}
