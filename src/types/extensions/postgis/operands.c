/*
 * types/extensions/postgis/operands.c: see operands.h.
 */
#include "types/extensions/postgis/operands.h"

#include "base/minmax.h"
#include "base/rng.h"
#include "types/call_site.h"

enum { BUCKETS = 256, BUCKET_SLOTS = 4, KEPT_AT_USE = 3, USES_MAX = 16, SAMPLES = 4, CHUNK_BYTES = 2048 };
/* Prepared forms take up to PREPARED_FACTOR times the bytes of their value. KEPT_BYTES_MAX counts only the values. */
enum { PREPARED_FACTOR = 12, KEPT_BYTES_MAX = 64 << 20 };

typedef struct Kept {
    Operand operand;
    struct Slot *slot;
    const char *address; /* where the value was last seen, and with which serial */
    uint64_t serial;
    struct Kept *older, *newer;
} Kept;

/* A value that was seen. Other values that want the slot count `uses` down, so a frequent value keeps it. */
typedef struct Slot {
    uint32_t key;
    uint8_t uses;
    bool was_evicted;
    Kept *kept;
} Slot;

typedef struct OperandSite {
    SiteObject object;
    Budget *budget;
    Kept *current[2]; /* by argument; these are not evicted */
    Kept *oldest, *newest;
    size_t kept_bytes, allowed_bytes;
    Slot slots[BUCKETS][BUCKET_SLOTS];
} OperandSite;

/* ---- the order of use ---- */

static void unlink_kept(OperandSite *site, const Kept *k)
{
    *(k->older != NULL ? &k->older->newer : &site->oldest) = k->newer;
    *(k->newer != NULL ? &k->newer->older : &site->newest) = k->older;
}

static void link_newest(OperandSite *site, Kept *k)
{
    k->older = site->newest;
    k->newer = NULL;
    *(k->older != NULL ? &k->older->newer : &site->oldest) = k;
    site->newest = k;
}

static bool is_current(const OperandSite *site, const Kept *k)
{
    return k != NULL && (k == site->current[0] || k == site->current[1]);
}

static void evict(OperandSite *site, Kept *k)
{
    SiteObject *prepared = k->operand.prepared;
    if (prepared != NULL && prepared->free != NULL) {
        prepared->free(prepared);
    }
    unlink_kept(site, k);
    site->kept_bytes -= k->operand.value.len;
    *k->slot = (Slot){.key = k->slot->key, .was_evicted = true};
    arena_done(&k->operand.arena);
    mem_free(site->budget, k, sizeof *k);
}

static void site_free(void *self)
{
    OperandSite *site = self;
    while (site->oldest != NULL) {
        evict(site, site->oldest);
    }
    ASSERT(site->kept_bytes == 0);
    mem_free(site->budget, site, sizeof *site);
}

static Status site_new(Ctx *cx, void **out)
{
    OperandSite *site = mem_alloc(cx->budget, sizeof *site);
    if (site == NULL) {
        return ctx_nomem(cx, sizeof *site);
    }
    memset(site, 0, sizeof *site);
    site->object.free = site_free;
    site->budget = cx->budget;
    *out = site;
    return ST_OK;
}

/* ---- keeping a value ---- */

static void make_room(OperandSite *site, const Slot *slot, size_t bytes)
{
    if (slot->was_evicted) {
        site->allowed_bytes = MIN(MAX(site->allowed_bytes, site->kept_bytes) + bytes, (size_t)KEPT_BYTES_MAX);
    }
    const bool is_scarce = budget_surplus(site->budget) / PREPARED_FACTOR < bytes;
    for (Kept *k = site->oldest, *next = NULL; k != NULL; k = next) {
        if (!is_scarce && site->kept_bytes + bytes <= site->allowed_bytes) {
            return;
        }
        next = k->newer;
        if (!is_current(site, k)) {
            evict(site, k);
        }
    }
}

static Status keep(Ctx *cx, OperandSite *site, Slot *slot, Str value)
{
    make_room(site, slot, value.len);
    Kept *k = mem_alloc(site->budget, sizeof *k);
    if (k == NULL) {
        return ctx_nomem(cx, sizeof *k);
    }
    *k = (Kept){.slot = slot};
    arena_init(&k->operand.arena, site->budget, CHUNK_BYTES);
    k->operand.value = (Str){arena_copy(&k->operand.arena, value.p, value.len), value.len};
    slot->kept = k;
    site->kept_bytes += value.len;
    link_newest(site, k);
    if (k->operand.value.p == NULL) {
        evict(site, k);
        return ctx_nomem(cx, value.len);
    }
    return ctx_work(cx, value.len);
}

/* ---- finding a value ---- */

static uint64_t hash_of(Str value)
{
    const size_t step = (value.len - sizeof(uint64_t)) / SAMPLES;
    const char *box = value.p + GEOM_HEAD_BYTES;
    uint64_t hash = mix64(load_u64(box) + value.len) ^ load_u64(box + sizeof(uint64_t));
    for (size_t i = 1; i <= SAMPLES; i++) {
        hash = mix64(hash) ^ load_u64(value.p + i * step);
    }
    return mix64(hash);
}

/* Counts a use against the slot's value. Returns true if the slot is then free for another value. */
static bool displace(OperandSite *site, Slot *slot)
{
    if (slot->uses > 0) {
        slot->uses--;
    }
    if (slot->uses == 0 && slot->kept != NULL && !is_current(site, slot->kept)) {
        evict(site, slot->kept);
    }
    return slot->uses == 0 && slot->kept == NULL;
}

/* Returns the slot that has the value's key, or NULL if more frequent values fill its bucket. */
static Slot *slot_of(OperandSite *site, Str value)
{
    const uint64_t hash = hash_of(value);
    const uint32_t key = (uint32_t)(hash >> 32);
    Slot *bucket = site->slots[hash % BUCKETS], *weakest = bucket;
    for (Slot *slot = bucket; slot < bucket + BUCKET_SLOTS; slot++) {
        if (slot->key == key) {
            return slot;
        }
        if (2 * slot->uses + slot->was_evicted < 2 * weakest->uses + weakest->was_evicted) {
            weakest = slot;
        }
    }
    if (!displace(site, weakest)) {
        return NULL;
    }
    *weakest = (Slot){.key = key};
    return weakest;
}

static bool was_seen_there(const Kept *k, Str value, uint64_t serial)
{
    return k->address == value.p && k->serial == serial && serial != ARG_SERIAL_NONE &&
           k->operand.value.len == value.len;
}

static Status look_up(Ctx *cx, OperandSite *site, Str value, uint64_t serial, bool keeps_at_once, Kept **out)
{
    Slot *slot = slot_of(site, value);
    if (slot == NULL) {
        return ST_OK;
    }
    if (slot->kept != NULL && !was_seen_there(slot->kept, value, serial)) {
        TRY(ctx_work(cx, value.len));
        if (!str_eq(slot->kept->operand.value, value)) {
            (void)displace(site, slot);
            return ST_OK;
        }
    }
    if (slot->uses < USES_MAX) {
        slot->uses++;
    }
    if (slot->kept == NULL && (slot->uses >= KEPT_AT_USE || keeps_at_once)) {
        TRY(keep(cx, site, slot, value));
    }
    Kept *k = *out = slot->kept;
    if (k != NULL) {
        k->address = value.p;
        k->serial = serial;
        unlink_kept(site, k);
        link_newest(site, k);
    }
    return ST_OK;
}

Status operand_find(FnCtx *fx, unsigned arg, const StrView *value, bool keeps_at_once, Operand **out)
{
    const Str bytes = strview_str(value);
    ASSERT_SLOW(arg < 2);
    *out = NULL;
    if (fx->site == NULL || stored_kind(bytes) == GEOM_POINT || stored_is_empty(bytes)) {
        return ST_OK;
    }
    if (*fx->site == NULL) {
        TRY(site_new(fx->cx, fx->site));
    }
    OperandSite *site = *fx->site;
    ASSERT(site != NULL);
    const uint64_t serial = fn_arg_serial(fx, arg, value);
    if (site->current[arg] == NULL || !was_seen_there(site->current[arg], bytes, serial)) {
        site->current[arg] = NULL;
        TRY(look_up(fx->cx, site, bytes, serial, keeps_at_once, &site->current[arg]));
    }
    if (site->current[arg] != NULL) {
        *out = &site->current[arg]->operand;
        ASSERT_SLOW(memcmp((*out)->value.p, bytes.p, GEOM_HEAD_BYTES + sizeof(FloatBox)) == 0);
    }
    return ST_OK;
}
