/*
 * expr/long_ref.c: the bytes of a reference, and the cache of the values that were read (see long_ref.h).
 */
#include "expr/long_ref.h"

#include <pthread.h>

#include "access/long/long_compress.h"
#include "access/heap/rows_ahead.h"
#include "base/minmax.h"
#include "base/rng.h"
#include "base/try.h"
#include "expr/long_serial.h"
#include "os/thread.h"
#include "txn/long_read.h"

enum { SECRET_BYTES = 16, UNPINNED_BYTES_MAX = 4 << 20, PINS_ARENA_BYTES = 1024 };
enum { DROPPED_PLACES = 512, RECURRING_BYTES_MAX = 64 << 20 };

/* ---- references ---- */

typedef struct __attribute__((packed, may_alias)) LongRef {
    uint32_t tag;
    uint8_t secret[SECRET_BYTES];
    uint32_t len;
    uint64_t place; /* HeapView.ref, which no other value of the store has at the same time */
    uint64_t object;
    Oid relation;
} LongRef;
STATIC_ASSERT(sizeof(LongRef) == LONG_REF_BYTES, "a reference has no padding");

/* Written once, and then constant. It is not an engine's, because is_long_ref has only the string to go by. */
static uint8_t process_secret[SECRET_BYTES];

static void draw_secret(void)
{
    os_random_bytes(process_secret, sizeof process_secret);
}

static const uint8_t *secret(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, draw_secret);
    return process_secret;
}

static const LongRef *fields_of(const StrView *ref)
{
    ASSERT(ref->len == LONG_REF_BYTES);
    return (const LongRef *)ref->ptr;
}

/* The time does not tell how much of a guess was right. */
bool long_ref_has_secret(const StrView *v)
{
    const uint8_t *own = secret(), *given = fields_of(v)->secret;
    const size_t half = sizeof(uint64_t);
    return ((load_u64(own) ^ load_u64(given)) | (load_u64(own + half) ^ load_u64(given + half))) == 0;
}

Status long_ref_make(Ctx *cx, Oid relation, TxnTable *table, Arena *arena, HeapValue *io_value)
{
    ASSERT(io_value->state == HEAP_OVERFLOW);
    LongRef *ref = arena_alloc(arena, sizeof *ref);
    if (ref == NULL) {
        return ctx_nomem(cx, sizeof *ref);
    }
    *ref = (LongRef){.tag = LONG_REF_TAG,
                     .len = io_value->view.len,
                     .place = io_value->view.ref,
                     .object = object_ref(txn_table_object(table)).id.v,
                     .relation = relation};
    memcpy(ref->secret, secret(), sizeof ref->secret);
    *io_value = heap_string((const char *)ref, sizeof *ref);
    return ST_OK;
}

bool long_ref_names(const StrView *ref, const HeapValue *value)
{
    return value->state == HEAP_OVERFLOW && value->view.ref == fields_of(ref)->place;
}

uint32_t long_ref_length(const StrView *v)
{
    return is_long_ref(v) ? fields_of(v)->len : v->len;
}

static Status read_bytes(Ctx *cx, Txn *txn, const LongRef *ref, uint32_t wanted, char *out_bytes)
{
    TRY(ctx_poll(cx));
    return txn_read_long_value(cx, txn, (ObjId){ref->object}, (PageId){ref->place}, ref->len, wanted, out_bytes);
}

Status long_ref_read(Ctx *cx, Txn *txn, Arena *arena, StrView *io_ref)
{
    ASSERT(is_long_ref(io_ref));
    const LongRef *ref = fields_of(io_ref);
    char *bytes = arena_alloc(arena, ref->len);
    if (bytes == NULL) {
        return ctx_nomem(cx, ref->len);
    }
    TRY(read_bytes(cx, txn, ref, ref->len, bytes));
    *io_ref = strview_make(bytes, ref->len);
    return ST_OK;
}

Status long_refs_refuse(Ctx *cx, const HeapLayout *l, const uint16_t *columns, const HeapValue *values, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        const HeapValue *v = &values[i];
        if (LIKELY(v->state != HEAP_PRESENT || v->view.len != LONG_REF_BYTES) ||
            l->columns[columns[i]].width != HEAP_STRING) {
            continue;
        }
        const StrView text = strview_make(v->view.ptr, v->view.len);
        if (is_long_ref(&text)) {
            return err_set(cx->err, ST_INTERNAL, "a long value was to be stored without being read");
        }
    }
    return ST_OK;
}

/* ---- the cache ---- */

typedef enum LongPart { PART_WHOLE, PART_FIRST_BYTES, PART_FIRST_CHARACTERS } LongPart;

/* The entry of a prefix has this bit in its place, and room for one block. */
#define PLACE_OF_PREFIX (UINT64_C(1) << 63)

typedef struct LongEntry {
    struct LongEntry *next;
    uint64_t place, serial;
    uint32_t len, n_pins;
    char bytes[] VALUE_ALIGNED;
} LongEntry;

typedef struct LongPin {
    LongEntry *entry;
    struct LongPin *next;
} LongPin;

static uint64_t next_serial(void)
{
    static _Atomic uint64_t last;
    return atomic_fetch_add_explicit(&last, 1, memory_order_relaxed) + 1; /* Relaxed: it only has to be unique. */
}

void long_cache_note_answer(LongCache *c)
{
    c->answers_serial = next_serial();
}

uint64_t long_value_serial(const StrView *value)
{
    ASSERT(value->len > STRVIEW_INLINE);
    return ((const LongEntry *)(value->ptr - offsetof(LongEntry, bytes)))->serial;
}

static void drop_entries(LongCache *c, bool pinned_too)
{
    for (LongEntry **link = &c->entries; *link != NULL;) {
        LongEntry *entry = *link;
        if (entry->n_pins > 0 && !pinned_too) {
            link = &entry->next;
            continue;
        }
        *link = entry->next;
        if (c->dropped != NULL) {
            c->dropped[mix64(entry->place) % DROPPED_PLACES] = entry->place;
        }
        (void)u64map_remove(&c->by_place, entry->place, NULL);
        mem_free(c->budget, entry, sizeof *entry + entry->len);
    }
    c->unpinned_bytes = 0;
    if (c->entries == NULL) {
        u64map_done(&c->by_place);
    }
}

void long_cache_clear(LongCache *c)
{
    if (c->entries != NULL) {
        drop_entries(c, true);
        c->generation++;
    }
    if (c->dropped != NULL) {
        mem_free(c->budget, c->dropped, DROPPED_PLACES * sizeof *c->dropped);
        c->dropped = NULL;
        c->recurring_bytes = 0;
    }
}

/* Drops the unpinned entries if they have too many bytes. The value at `place` is about to be read. */
static void make_room(LongCache *c, uint64_t place, uint32_t len)
{
    if (c->dropped != NULL && c->dropped[mix64(place) % DROPPED_PLACES] == place) {
        c->recurring_bytes = MIN(c->recurring_bytes + len, (size_t)RECURRING_BYTES_MAX);
    }
    if (c->unpinned_bytes <= UNPINNED_BYTES_MAX) {
        return;
    }
    const bool is_plentiful = budget_surplus(c->budget) > c->unpinned_bytes;
    if (is_plentiful && c->unpinned_bytes <= UNPINNED_BYTES_MAX + c->recurring_bytes) {
        return;
    }
    if (c->dropped == NULL && is_plentiful) { /* Without this memory, the cache only does not grow. */
        c->dropped = mem_alloc0(c->budget, DROPPED_PLACES * sizeof *c->dropped);
    }
    drop_entries(c, false);
}

static void count_pages(const LongCache *c, const LongRef *ref, PageMark since)
{
    RelationCounts *counts = relation_tally_find(c->tally, ref->relation);
    relation_use(counts);
    relation_count_pages(counts, c->cx, since);
}

static Status fill_entry(LongCache *c, const LongRef *ref, LongEntry *entry)
{
    const PageMark pages = page_mark(c->cx);
    const uint32_t wanted = entry->len < ref->len ? LONG_PREFIX_BYTES + 1 : ref->len; /* utf8_clip looks at one more */
    TRY(read_bytes(c->cx, c->txn, ref, wanted, entry->bytes));
    count_pages(c, ref, pages);
    if (c->entries == NULL) {
        u64map_init(&c->by_place, c->budget);
    }
    return u64map_put(&c->by_place, entry->place, (uintptr_t)entry) ? ST_OK : ctx_nomem(c->cx, sizeof *entry);
}

static Status find_entry(LongCache *c, const LongRef *ref, bool is_prefix, LongEntry **out_entry)
{
    const uint64_t place = is_prefix ? ref->place | PLACE_OF_PREFIX : ref->place;
    const uint32_t len = is_prefix ? LONG_BLOCK_BYTES : ref->len;
    uint64_t known = 0;
    if (c->entries != NULL && u64map_get(&c->by_place, place, &known)) {
        *out_entry = (LongEntry *)(uintptr_t)known;
        return ST_OK;
    }
    make_room(c, place, len);
    LongEntry *entry = mem_alloc(c->budget, sizeof *entry + len);
    if (entry == NULL) {
        return ctx_nomem(c->cx, len);
    }
    *entry = (LongEntry){.next = c->entries, .place = place, .serial = next_serial(), .len = len};
    const Status st = fill_entry(c, ref, entry);
    if (st != ST_OK) {
        mem_free(c->budget, entry, sizeof *entry + len);
        return st;
    }
    c->unpinned_bytes += entry->len;
    *out_entry = c->entries = entry;
    return ST_OK;
}

static Status pin_value(LongPins *pins, LongPart part, StrView *io_ref)
{
    const bool is_prefix = part != PART_WHOLE && fields_of(io_ref)->len > LONG_BLOCK_BYTES;
    LongCache *c = pins->cache;
    LongEntry *entry = NULL;
    LongPin *pin = arena_alloc(&pins->arena, sizeof *pin);
    if (pin == NULL) {
        return ctx_nomem(c->cx, sizeof *pin);
    }
    TRY(find_entry(c, fields_of(io_ref), is_prefix, &entry));
    ASSERT(entry != NULL && (is_prefix || entry->len == fields_of(io_ref)->len));
    c->unpinned_bytes -= entry->n_pins++ == 0 ? entry->len : 0;
    *pin = (LongPin){entry, pins->first};
    pins->first = pin;
    uint32_t len = is_prefix ? LONG_PREFIX_BYTES : entry->len;
    if (is_prefix && part == PART_FIRST_CHARACTERS) {
        len = (uint32_t)utf8_clip(entry->bytes, len + 1, len);
    }
    *io_ref = strview_make(entry->bytes, len);
    return ST_OK;
}

void long_pins_release(LongPins *pins)
{
    LongCache *c = pins->cache;
    if (c == NULL) {
        return;
    }
    for (const LongPin *pin = pins->first; pin != NULL && pins->generation == c->generation; pin = pin->next) {
        c->unpinned_bytes += --pin->entry->n_pins == 0 ? pin->entry->len : 0;
    }
    arena_done(&pins->arena);
    *pins = (LongPins){0};
}

/* ---- vectors ---- */

/* The value at position `at` of the selection has come from disk, so those behind it are asked for together. */
static void read_ahead(const LongCache *c, const Vector *from, const uint16_t *sel, uint32_t at, uint32_t n)
{
    const PageMark pages = page_mark(c->cx);
    PageStream stream;
    txn_long_values_stream(c->cx, c->txn, &stream);
    for (uint32_t i = at + 1; i < n && stream.room > 0; i++) {
        if (vec_is_long_ref(from, sel_row(sel, i))) {
            long_value_read_ahead(&stream, (PageId){fields_of(vec_at(from, sel_row(sel, i)))->place});
        }
    }
    page_stream_finish(&stream);
    count_pages(c, fields_of(vec_at(from, sel_row(sel, at))), pages);
}

static Status read_rows(LongPins *pins, const Vector *from, LongPart part, const uint16_t *sel, uint32_t n,
                        StrView *out_views)
{
    const Ctx *cx = pins->cache->cx;
    const uint64_t pages_read = page_mark(cx).read;
    bool has_read_ahead = false;
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        out_views[row] = *(const StrView *)vec_at(from, row);
        if (!vec_is_long_ref(from, row)) {
            continue;
        }
        TRY(pin_value(pins, part, &out_views[row]));
        if (!has_read_ahead && page_mark(cx).read > pages_read) {
            read_ahead(pins->cache, from, sel, i, n);
            has_read_ahead = true;
        }
    }
    return ST_OK;
}

bool vec_has_long_refs(const Vector *v, const uint16_t *sel, uint32_t n)
{
    for (uint32_t i = 0; v->phys == P_STR && i < n; i++) {
        if (vec_is_long_ref(v, sel_row(sel, i))) {
            return true;
        }
    }
    return false;
}

static Status read_vector(LongCache *c, LongPins *pins, const Vector *from, LongPart part, uint32_t rows,
                          const uint16_t *sel, uint32_t n, const Vector **out_values)
{
    if (from->kind == VEC_CONSTANT && n > 0) {
        sel = NULL;
        rows = n = 1;
    }
    if (!vec_has_long_refs(from, sel, n)) {
        *out_values = from;
        return ST_OK;
    }
    if (pins->cache == NULL) {
        *pins = (LongPins){.cache = c, .generation = c->generation};
        arena_init(&pins->arena, c->budget, PINS_ARENA_BYTES);
    }
    ASSERT(pins->cache == c && pins->generation == c->generation && sel_bound(sel, n) <= rows);
    Vector *values = arena_alloc(&pins->arena, sizeof *values);
    StrView *views = arena_alloc(&pins->arena, rows * sizeof *views);
    if (values == NULL || views == NULL) {
        return ctx_nomem(c->cx, rows * sizeof *views);
    }
    TRY(read_rows(pins, from, part, sel, n, views));
    *values =
        (Vector){.phys = P_STR, .kind = from->kind, .capacity = from->capacity, .data = views, .nulls = from->nulls};
    *out_values = values;
    return ST_OK;
}

Status long_cache_read(LongCache *c, LongPins *pins, const Vector *from, uint32_t rows, const uint16_t *sel, uint32_t n,
                       const Vector **out_values)
{
    return read_vector(c, pins, from, PART_WHOLE, rows, sel, n, out_values);
}

Status long_cache_read_prefixes(LongCache *c, LongPins *pins, const Vector *from, bool is_text, uint32_t rows,
                                const uint16_t *sel, uint32_t n, const Vector **out_values)
{
    return read_vector(c, pins, from, is_text ? PART_FIRST_CHARACTERS : PART_FIRST_BYTES, rows, sel, n, out_values);
}
