/*
 * sysinfo/statement_stats/statement_table.c: the entries of pg_stat_statements, the sessions' buffers, and eviction.
 */
#include "sysinfo/statement_stats/statement_table.h"

#include <stdlib.h>

#include "base/minmax.h"
#include "parse/catalog_path.h"
#include "parse/normalize.h"

enum {
    PLACES_MAX = 256,             /* of a buffer */
    AVERAGE_ENTRY_BYTES = 2048,   /* T3: the most that an entry may take on average */
    NORMALIZED_BYTES_MAX = 65536, /* of a longer text only the start is looked at */
    EVICTED_PART = 20,            /* one in so many entries goes at a time */
};

typedef struct StatementEntry {
    StatementKey key;
    StatementSums sums;
    StatementSums recent; /* the part of them since statement_table_take_top */
    double heat;          /* executions, of which each eviction forgets a part */
    size_t text_len;
    char text[];
} StatementEntry;

struct StatementPlace {
    uint64_t hash; /* of the entry's key */
    StatementEntry *entry;
    StatementSums sums; /* not yet in the entry */
};

/* The map reserves the largest key. */
static uint64_t key_hash(const StatementKey *key)
{
    const uint64_t owner = ((uint64_t)key->role << 32 | key->database) * 2 + key->is_nested;
    return (key->fingerprint + owner * UINT64_C(0x9e3779b97f4a7c15)) >> 1;
}

static StatementEntry *entry_at(uint64_t value)
{
    return (StatementEntry *)(uintptr_t)value;
}

/* ---- sums ---- */

void statement_times_add(StatementTimes *times, uint64_t us)
{
    times->min_us = times->n == 0 || us < times->min_us ? us : times->min_us;
    times->max_us = MAX(us, times->max_us);
    times->n++;
    times->total_us += us;
    times->squares += (double)(int64_t)us * (double)(int64_t)us;
}

void statement_sums_add(StatementSums *sums, const StatementUsage *usage)
{
    statement_times_add(&sums->executions, usage->us);
    sums->rows += usage->rows;
#pragma GCC unroll 8
    for (unsigned i = 0; i < USAGE_COUNTS; i++) {
        sums->counts[i] += usage->counts[i];
    }
}

static void merge_times(StatementTimes *to, const StatementTimes *from)
{
    if (from->n > 0) {
        to->min_us = to->n == 0 || from->min_us < to->min_us ? from->min_us : to->min_us;
        to->max_us = MAX(from->max_us, to->max_us);
        to->n += from->n;
        to->total_us += from->total_us;
        to->squares += from->squares;
    }
}

void statement_sums_merge(StatementSums *to, const StatementSums *from)
{
    merge_times(&to->executions, &from->executions);
    merge_times(&to->plans, &from->plans);
    to->rows += from->rows;
    for (unsigned i = 0; i < USAGE_COUNTS; i++) {
        to->counts[i] += from->counts[i];
    }
}

static void merge(StatementEntry *entry, const StatementSums *sums, bool is_recent)
{
    statement_sums_merge(&entry->sums, sums);
    if (is_recent) {
        statement_sums_merge(&entry->recent, sums);
    }
    entry->heat += (double)sums->executions.n;
}

/* ---- buffers ---- */

void statement_buffer_init(StatementBuffer *b, Budget *budget)
{
    *b = (StatementBuffer){.places = {.budget = budget}};
    spin_init(&b->lock, RANK_LEAF);
    u64map_init(&b->by_key, budget);
}

bool statement_buffer_add(StatementBuffer *b, const StatementKey *key, const StatementUsage *usage)
{
    const uint64_t hash = key_hash(key);
    uint64_t index = b->last;
    spin_lock(&b->lock);
    const bool found = (index < b->places.n && b->places.v[index].hash == hash) || u64map_get(&b->by_key, hash, &index);
    if (LIKELY(found)) {
        b->last = index;
        statement_sums_add(&b->places.v[index].sums, usage);
    }
    spin_unlock(&b->lock);
    return found;
}

static void drain_locked(StatementBuffer *b, bool drops_places)
{
    spin_lock(&b->lock);
    for (size_t i = 0; i < b->places.n; i++) {
        merge(b->places.v[i].entry, &b->places.v[i].sums, true);
        b->places.v[i].sums = (StatementSums){0};
    }
    if (drops_places) {
        b->places.n = 0;
        u64map_clear(&b->by_key);
    }
    spin_unlock(&b->lock);
}

static void drain_all_locked(StatementTable *t, bool drops_places)
{
    for (StatementBuffer *b = LIST_FIRST(&t->buffers); b != NULL; b = LIST_NEXT(b, in_table)) {
        drain_locked(b, drops_places);
    }
}

/* Only the buffer's session and holders of the mutex touch it, so the session needs no other lock here. */
static void add_place_locked(StatementTable *t, StatementBuffer *b, StatementEntry *entry)
{
    uint64_t index = 0;
    if (!b->is_listed) {
        b->is_listed = true;
        LIST_INSERT_HEAD(&t->buffers, b, in_table);
    }
    if (u64map_get(&b->by_key, key_hash(&entry->key), &index)) {
        return;
    }
    if (b->places.n == PLACES_MAX) {
        drain_locked(b, true);
    }
    if (VEC_RESERVE(&b->places, 1) && u64map_put(&b->by_key, key_hash(&entry->key), b->places.n)) {
        b->places.v[b->places.n++] = (StatementPlace){.hash = key_hash(&entry->key), .entry = entry};
    }
}

void statement_buffer_release(StatementTable *t, StatementBuffer *b)
{
    if (!b->is_listed) {
        return;
    }
    mutex_lock(&t->mutex);
    drain_locked(b, true);
    LIST_REMOVE(b, in_table);
    mutex_unlock(&t->mutex);
    b->is_listed = false;
    VEC_DONE(&b->places);
    u64map_done(&b->by_key);
    u64map_init(&b->by_key, b->places.budget);
}

/* ---- ranking ---- */

/* Any client can begin a text as the console does (OWN_MARK in web/), so the mark hides no statement that takes time. */
static bool is_polling(const StatementEntry *entry)
{
    enum { POLLING_US_MAX = 1000 * 1000 };
    const Str mark = STR_LIT("with console as (select) ");
    return entry->recent.executions.total_us < POLLING_US_MAX && entry->text_len > mark.len &&
           memcmp(entry->text, mark.p, mark.len) == 0;
}

/* Returns the entry that is left without a place, which may be the given one, or NULL. */
static StatementEntry *rank(TopEntries *top, StatementEntry *entry)
{
    if (entry->recent.executions.n == 0 || is_polling(entry)) {
        return entry;
    }
    for (size_t i = 0; i < TOP_STATEMENTS && entry != NULL; i++) {
        StatementEntry *other = top->v[i];
        if (other == NULL || other->recent.executions.total_us < entry->recent.executions.total_us) {
            top->v[i] = entry;
            entry = other;
        }
    }
    return entry;
}

/* ---- removing entries ---- */

static size_t bytes_of(const StatementEntry *entry)
{
    return sizeof *entry + entry->text_len;
}

static void free_entry_locked(StatementTable *t, StatementEntry *entry)
{
    t->entry_bytes -= bytes_of(entry);
    StatementEntry *unranked = rank(&t->removed, entry);
    if (unranked != NULL) {
        mem_free(t->budget, unranked, bytes_of(unranked));
    }
}

static void free_removed_locked(StatementTable *t)
{
    for (size_t i = 0; i < TOP_STATEMENTS && t->removed.v[i] != NULL; i++) {
        mem_free(t->budget, t->removed.v[i], bytes_of(t->removed.v[i]));
        t->removed.v[i] = NULL;
    }
}

static void remove_locked(StatementTable *t, StatementEntry *entry)
{
    (void)u64map_remove(&t->entries, key_hash(&entry->key), NULL);
    free_entry_locked(t, entry);
}

static void remove_all_locked(StatementTable *t)
{
    uint64_t hash = 0, value = 0;
    for (size_t cursor = 0; u64map_next(&t->entries, &cursor, &hash, &value);) {
        free_entry_locked(t, entry_at(value));
    }
    u64map_done(&t->entries);
    u64map_init(&t->entries, t->budget);
}

typedef VEC(StatementEntry *) EntryList;

/* The map cannot change while it is walked. False: no memory. */
static bool list_locked(const StatementTable *t, EntryList *out)
{
    uint64_t hash = 0, value = 0;
    for (size_t cursor = 0; u64map_next(&t->entries, &cursor, &hash, &value);) {
        if (!VEC_PUSH(out, entry_at(value))) {
            out->n = 0;
            return false;
        }
    }
    return true;
}

static int compare_heat(const void *a, const void *b)
{
    const double x = (*(StatementEntry *const *)a)->heat, y = (*(StatementEntry *const *)b)->heat;
    return (x > y) - (x < y);
}

static bool has_room(const StatementTable *t, size_t entries, size_t entries_max)
{
    return t->entries.count + entries <= entries_max &&
           t->entry_bytes + STATEMENT_TEXT_BYTES_MAX + entries * AVERAGE_ENTRY_BYTES <=
               entries_max * AVERAGE_ENTRY_BYTES;
}

/* The entries that ran least go. The others cool, so that what ran often long ago makes way in the end. */
static void evict_locked(StatementTable *t, size_t entries_max)
{
    static const double heat_kept = 0.99;
    EntryList list = {.budget = t->budget};
    drain_all_locked(t, true);
    if (list_locked(t, &list) && list.n > 0) {
        qsort(list.v, list.n, sizeof *list.v, compare_heat);
        t->info.evictions++;
    }
    for (size_t i = 0; i < list.n; i++) {
        if (has_room(t, entries_max / EVICTED_PART, entries_max)) {
            list.v[i]->heat *= heat_kept;
        } else {
            remove_locked(t, list.v[i]);
        }
    }
    VEC_DONE(&list);
}

static bool matches(const StatementKey *key, const StatementKey *filter)
{
    return (filter->fingerprint == 0 || filter->fingerprint == key->fingerprint) &&
           (filter->role == 0 || filter->role == key->role) &&
           (filter->database == 0 || filter->database == key->database);
}

/* Removing an entry may move a later one to its slot, or an earlier one behind it: the walk takes that slot again. */
static void remove_matching_locked(StatementTable *t, const StatementKey *filter)
{
    uint64_t hash = 0, value = 0;
    size_t cursor = 0;
    for (size_t before = 0; u64map_next(&t->entries, &cursor, &hash, &value); before = cursor) {
        if (matches(&entry_at(value)->key, filter)) {
            remove_locked(t, entry_at(value));
            cursor = before;
        }
    }
}

void statement_table_reset(StatementTable *t, const StatementKey *filter, int64_t now_us)
{
    mutex_lock(&t->mutex);
    drain_all_locked(t, true);
    if (filter->fingerprint == 0 && filter->role == 0 && filter->database == 0) {
        remove_all_locked(t);
        t->info = (StatementTableInfo){.reset_us = now_us};
    } else {
        remove_matching_locked(t, filter);
    }
    mutex_unlock(&t->mutex);
}

/* ---- the table ---- */

void statement_table_init(StatementTable *t, Budget *budget, int64_t now_us)
{
    *t = (StatementTable){.budget = budget, .info = {.reset_us = now_us}};
    mutex_init(&t->mutex, RANK_PLAN_CACHE);
    u64map_init(&t->entries, budget);
}

void statement_table_done(StatementTable *t)
{
    ASSERT(LIST_EMPTY(&t->buffers));
    remove_all_locked(t);
    free_removed_locked(t);
    ASSERT(t->entry_bytes == 0);
    mutex_done(&t->mutex);
}

/*
 * A text that is cut within a literal does not scan from there on, and that part is not shown. The comment that asks for
 * the catalog's path is left out, since is_polling looks for what follows it.
 */
static void show_text(StatementText text, StrBuf *out)
{
    const Str head = {text.sql.p, utf8_clip(text.sql.p, text.sql.len, NORMALIZED_BYTES_MAX)};
    if (text.keeps_comments && !text_asks_for_catalog_path(head)) {
        normalize_commented_text(head, out);
    } else {
        normalize_text(head, out);
    }
}

static StatementEntry *new_entry(Budget *budget, const StatementKey *key, StatementText text)
{
    StrBuf shown;
    strbuf_init(&shown, budget);
    show_text(text, &shown);
    const size_t len = utf8_clip(shown.p, shown.len, STATEMENT_TEXT_BYTES_MAX);
    StatementEntry *entry = shown.failed ? NULL : mem_alloc0(budget, sizeof *entry + len);
    if (entry != NULL) {
        entry->key = *key;
        entry->text_len = len;
        memcpy(entry->text, shown.p, len);
    }
    strbuf_done(&shown);
    return entry;
}

static StatementEntry *find_locked(const StatementTable *t, const StatementKey *key)
{
    uint64_t value = 0;
    return u64map_get(&t->entries, key_hash(key), &value) ? entry_at(value) : NULL;
}

static bool insert_locked(StatementTable *t, StatementEntry *entry, size_t entries_max)
{
    if (!has_room(t, 1, entries_max)) {
        evict_locked(t, entries_max);
    }
    if (!has_room(t, 1, entries_max) || !u64map_put(&t->entries, key_hash(&entry->key), (uintptr_t)entry)) {
        return false;
    }
    t->entry_bytes += bytes_of(entry);
    return true;
}

void statement_table_add(StatementTable *t, StatementBuffer *b, const StatementKey *key, StatementText text,
                         const StatementSums *sums, size_t entries_max)
{
    StatementEntry *spare = NULL;
    mutex_lock(&t->mutex);
    StatementEntry *entry = find_locked(t, key);
    if (entry == NULL) {
        mutex_unlock(&t->mutex); /* others go on while the text is normalized */
        spare = new_entry(t->budget, key, text);
        mutex_lock(&t->mutex);
        entry = find_locked(t, key);
    }
    if (entry == NULL && spare != NULL && insert_locked(t, spare, entries_max)) {
        entry = spare;
        spare = NULL;
    }
    if (entry != NULL && memcmp(&entry->key, key, sizeof *key) == 0) { /* else another key has the same hash */
        merge(entry, sums, b != NULL);
        if (b != NULL) {
            add_place_locked(t, b, entry);
        }
    }
    mutex_unlock(&t->mutex);
    if (spare != NULL) {
        mem_free(t->budget, spare, bytes_of(spare));
    }
}

static bool copy_locked(const StatementTable *t, bool with_texts, Arena *arena, StatementRows *out)
{
    uint64_t hash = 0, value = 0;
    out->v = ARENA_ARRAY(arena, StatementRow, t->entries.count);
    for (size_t cursor = 0; out->v != NULL && u64map_next(&t->entries, &cursor, &hash, &value);) {
        const StatementEntry *entry = entry_at(value);
        const Str text =
            with_texts ? (Str){arena_strndup(arena, entry->text, entry->text_len), entry->text_len} : STR_LIT("");
        if (text.p == NULL) {
            return false;
        }
        out->v[out->n++] = (StatementRow){.key = entry->key, .sums = entry->sums, .text = text};
    }
    return out->v != NULL;
}

Status statement_table_read(Ctx *cx, StatementTable *t, bool with_texts, StatementRows *out_rows)
{
    StatementRows rows = {0};
    mutex_lock(&t->mutex);
    drain_all_locked(t, false);
    const size_t bytes = t->entry_bytes;
    const bool copied = copy_locked(t, with_texts, cx->arena, &rows);
    mutex_unlock(&t->mutex);
    if (!copied) {
        return ctx_nomem(cx, bytes);
    }
    *out_rows = rows;
    return ST_OK;
}

Status statement_table_take_top(Ctx *cx, StatementTable *t, StatementRows *out_rows)
{
    StatementRows rows = {.v = ARENA_ARRAY(cx->arena, StatementRow, TOP_STATEMENTS)};
    bool copied = rows.v != NULL;
    uint64_t hash = 0, value = 0;
    mutex_lock(&t->mutex);
    drain_all_locked(t, false);
    TopEntries top = t->removed;
    for (size_t cursor = 0; u64map_next(&t->entries, &cursor, &hash, &value);) {
        (void)rank(&top, entry_at(value));
    }
    while (copied && rows.n < TOP_STATEMENTS && top.v[rows.n] != NULL) {
        const StatementEntry *entry = top.v[rows.n];
        const Str text = {arena_strndup(cx->arena, entry->text, entry->text_len), entry->text_len};
        rows.v[rows.n++] = (StatementRow){.key = entry->key, .sums = entry->recent, .text = text};
        copied = text.p != NULL;
    }
    for (size_t cursor = 0; u64map_next(&t->entries, &cursor, &hash, &value);) {
        entry_at(value)->recent = (StatementSums){0};
    }
    free_removed_locked(t);
    mutex_unlock(&t->mutex);
    if (!copied) {
        return ctx_nomem(cx, STATEMENT_TEXT_BYTES_MAX);
    }
    *out_rows = rows;
    return ST_OK;
}

bool statement_table_find_text(StatementTable *t, StatementKey key, StrBuf *out)
{
    bool found = false;
    mutex_lock(&t->mutex);
    for (key.is_nested = 0; key.is_nested <= 1 && !found; key.is_nested++) {
        const StatementEntry *entry = find_locked(t, &key);
        found = entry != NULL && memcmp(&entry->key, &key, sizeof key) == 0;
        if (found) {
            strbuf_append(out, entry->text, entry->text_len);
        }
    }
    mutex_unlock(&t->mutex);
    return found;
}

StatementTableInfo statement_table_info(StatementTable *t)
{
    mutex_lock(&t->mutex);
    const StatementTableInfo info = t->info;
    mutex_unlock(&t->mutex);
    return info;
}
