/*
 * feed/consumer.c: the list of consumers in memory, and the rows of the durable ones.
 *
 * A consumer has no mark for being lost in its row: it is lost when its position is below Feed.held. Capture stops only
 * after the transaction that has brought that about, or deleted the row, has committed. So a commit without events is never
 * earlier in the log than the reason for it (F5).
 */
#include <stdlib.h>

#include "base/rng.h"
#include "feed/retention.h"
#include "feed/writers.h"
#include "txn/outcome.h"

enum { CONSUMER_ARENA_BYTES = 256 };

static const char *kind_name(FeedConsumerKind kind)
{
    return kind == FEED_SLOT         ? "replication slot"
           : kind == FEED_PROJECTION ? "projection"
           : kind == FEED_MOVE       ? "move"
                                     : "live query";
}

/* ---- the list; Feed.mutex is held ---- */

static uint64_t name_hash(FeedConsumerKind kind, const char *name)
{
    uint64_t hash = kind;
    for (; *name != '\0'; name++) {
        hash = mix64(hash ^ (uint8_t)*name);
    }
    return hash >> 1;
}

static FeedConsumer *chain_of(const Feed *f, uint64_t hash)
{
    uint64_t value = 0;
    return u64map_get(&f->consumers_by_name, hash, &value) ? (FeedConsumer *)(uintptr_t)value : NULL;
}

static FeedConsumer *find_locked(const Feed *f, FeedConsumerKind kind, const char *name)
{
    FeedConsumer *c = chain_of(f, name_hash(kind, name));
    while (c != NULL && (c->def.kind != kind || strcmp(c->def.name, name) != 0)) {
        c = c->same_hash;
    }
    return c;
}

/* Room was reserved, or the key is there. A value of 0 removes the key. */
static void set_entry(U64Map *map, uint64_t key, uint64_t value)
{
    (void)u64map_remove(map, key, NULL);
    const bool has_room = value == 0 || u64map_put(map, key, value);
    ASSERT(has_room);
}

static void count_wanted_locked(const FeedConsumer *c, bool wants)
{
    U64Map *wanted = &c->feed->wanted;
    const Oid unnamed = c->def.kind == FEED_MOVE ? WANTED_EVERY_TABLE : 0;
    for (uint32_t i = 0; i == 0 || i < c->def.n_tables; i++) {
        const uint64_t key = table_key(c->def.database, c->def.n_tables > 0 ? c->def.tables[i] : unnamed);
        uint64_t n = 0;
        (void)u64map_get(wanted, key, &n);
        set_entry(wanted, key, wants ? n + 1 : n - 1);
    }
}

static Status list_locked(Ctx *cx, FeedConsumer *c)
{
    Feed *f = c->feed;
    if (c->def.name[0] != '\0' && find_locked(f, c->def.kind, c->def.name) != NULL) {
        return err_set(cx->err, ST_DUPLICATE_OBJECT, "%s \"%s\" already exists", kind_name(c->def.kind), c->def.name);
    }
    if (!u64map_reserve(&f->consumers, f->consumers.count + 1) ||
        !u64map_reserve(&f->consumers_by_name, f->consumers_by_name.count + 1) ||
        !u64map_reserve(&f->wanted, f->wanted.count + c->def.n_tables + 1)) {
        return ctx_nomem(cx, sizeof *c);
    }
    set_entry(&f->consumers, c->id, (uintptr_t)c);
    if (c->def.name[0] != '\0') {
        const uint64_t hash = name_hash(c->def.kind, c->def.name);
        c->same_hash = chain_of(f, hash);
        set_entry(&f->consumers_by_name, hash, (uintptr_t)c);
    }
    count_wanted_locked(c, true);
    c->listed = true;
    return ST_OK;
}

static void lose_locked(FeedConsumer *c)
{
    if (!atomic_exchange(&c->lost, true)) {
        count_wanted_locked(c, false);
        feed_wanted_changed(c->feed);
    }
}

static void unlist_locked(FeedConsumer *c)
{
    Feed *f = c->feed;
    lose_locked(c);
    c->listed = false;
    set_entry(&f->consumers, c->id, 0);
    if (c->def.name[0] != '\0') {
        const uint64_t hash = name_hash(c->def.kind, c->def.name);
        FeedConsumer *first = chain_of(f, hash), **link = &first;
        while (*link != c) {
            ASSERT(*link != NULL);
            link = &(*link)->same_hash;
        }
        *link = c->same_hash;
        set_entry(&f->consumers_by_name, hash, (uintptr_t)first);
    }
}

bool consumers_want(Feed *f, Oid database, Oid table)
{
    uint64_t n = 0;
    mutex_lock(&f->mutex);
    const bool wanted = u64map_get(&f->wanted, table_key(database, table), &n);
    mutex_unlock(&f->mutex);
    return wanted;
}

/* ---- handles ---- */

static void consumer_free(FeedConsumer *c)
{
    arena_done(&c->arena);
    mem_free(c->feed->budget, c, sizeof *c);
}

static Status add(Ctx *cx, Feed *f, const FeedConsumerDef *def, uint64_t id, FeedConsumer **out_consumer)
{
    FeedConsumer *c = mem_alloc0(f->budget, sizeof *c);
    if (c == NULL) {
        return ctx_nomem(cx, sizeof *c);
    }
    c->feed = f;
    c->id = id;
    c->references = 1;
    c->def = *def;
    arena_init(&c->arena, f->budget, CONSUMER_ARENA_BYTES);
    c->def.name = arena_strdup(&c->arena, def->name != NULL ? def->name : "");
    c->def.data.p = arena_strndup(&c->arena, def->data.len > 0 ? def->data.p : "", def->data.len);
    c->def.tables = def->n_tables > 0 ? arena_copy(&c->arena, def->tables, def->n_tables * sizeof(Oid)) : NULL;
    Status st = ST_OK;
    if (c->def.name == NULL || c->def.data.p == NULL || (def->n_tables > 0 && c->def.tables == NULL)) {
        st = ctx_nomem(cx, def->data.len);
    } else {
        mutex_lock(&f->mutex);
        st = list_locked(cx, c);
        mutex_unlock(&f->mutex);
    }
    if (st != ST_OK) {
        consumer_free(c);
        return st;
    }
    *out_consumer = c;
    return ST_OK;
}

Status feed_consumer_new(Ctx *cx, Feed *f, const FeedConsumerDef *def, FeedConsumer **out_consumer)
{
    TRY(feed_activate(cx, f));
    TRY(add(cx, f, def, feed_new_id(f), out_consumer));
    feed_wanted_changed(f);
    return ST_OK;
}

FeedConsumer *feed_consumer_find(Feed *f, FeedConsumerKind kind, const char *name)
{
    mutex_lock(&f->mutex);
    FeedConsumer *c = find_locked(f, kind, name);
    if (c != NULL) {
        c->references++;
    }
    mutex_unlock(&f->mutex);
    return c;
}

FeedConsumer *feed_consumer_hold(FeedConsumer *c)
{
    mutex_lock(&c->feed->mutex);
    c->references++;
    mutex_unlock(&c->feed->mutex);
    return c;
}

void feed_consumer_release(FeedConsumer *c)
{
    if (c == NULL) {
        return;
    }
    mutex_lock(&c->feed->mutex);
    ASSERT(c->references > 0);
    const bool is_last = --c->references == 0;
    if (is_last && c->listed) {
        unlist_locked(c);
    }
    mutex_unlock(&c->feed->mutex);
    if (is_last) {
        consumer_free(c);
    }
}

static int by_id(const void *a, const void *b)
{
    const uint64_t x = (*(FeedConsumer *const *)a)->id, y = (*(FeedConsumer *const *)b)->id;
    return (x > y) - (x < y);
}

Status feed_consumer_each(Ctx *cx, Feed *f, Status (*fn)(void *arg, FeedConsumer *c), void *arg)
{
    uint64_t id = 0, value = 0;
    size_t n = 0;
    mutex_lock(&f->mutex);
    const size_t bytes = (f->consumers.count + 1) * sizeof(FeedConsumer *);
    FeedConsumer **all = mem_alloc(cx->budget, bytes);
    for (size_t cursor = 0; all != NULL && u64map_next(&f->consumers, &cursor, &id, &value); n++) {
        all[n] = (FeedConsumer *)(uintptr_t)value;
        all[n]->references++;
    }
    mutex_unlock(&f->mutex);
    if (all == NULL) {
        return ctx_nomem(cx, bytes);
    }
    Status st = ST_OK;
    qsort(all, n, sizeof(FeedConsumer *), by_id);
    for (size_t i = 0; i < n; i++) {
        st = st == ST_OK ? fn(arg, all[i]) : st;
        feed_consumer_release(all[i]);
    }
    mem_free(cx->budget, all, bytes);
    return st;
}

const FeedConsumerDef *feed_consumer_def(const FeedConsumer *c)
{
    return &c->def;
}

Lsn feed_consumer_position(FeedConsumer *c)
{
    return (Lsn){atomic_load(&c->position)};
}

bool feed_consumer_is_lost(FeedConsumer *c)
{
    return atomic_load(&c->lost);
}

void feed_consumer_advance(FeedConsumer *c, Lsn position)
{
    const uint64_t to = lsn_min(position, wal_end(feed_store(c->feed))).v;
    uint64_t now = atomic_load(&c->position);
    while (now != 0 && now < to && !feed_consumer_is_lost(c) && !atomic_compare_exchange_weak(&c->position, &now, to)) {
    }
}

/* ---- rows; Feed.write_mutex is held ---- */

static void encode(const FeedConsumerDef *def, StrBuf *out)
{
    put_number(out, def->kind);
    put_number(out, def->database);
    put_number(out, def->relation);
    put_number(out, def->creator.v);
    put_name(out, def->name);
    put_bytes(out, def->data);
    put_number(out, def->n_tables);
    for (uint32_t i = 0; i < def->n_tables; i++) {
        put_number(out, def->tables[i]);
    }
}

static Status decode(Ctx *cx, Str bytes, FeedConsumerDef *out)
{
    Input in = input_of(bytes);
    *out = (FeedConsumerDef){.kind = (FeedConsumerKind)take_number(&in), .durable = true};
    out->database = (Oid)take_number(&in);
    out->relation = (Oid)take_number(&in);
    out->creator.v = take_number(&in);
    out->name = take_name(&in);
    out->data = take_bytes(&in);
    out->n_tables = take_count(&in);
    Oid *tables = ARENA_ARRAY(cx->arena, Oid, out->n_tables + 1);
    TRY(tables != NULL ? ST_OK : ctx_nomem(cx, out->n_tables * sizeof *tables));
    for (uint32_t i = 0; i < out->n_tables; i++) {
        tables[i] = (Oid)take_number(&in);
    }
    out->tables = tables;
    return in.failed ? feed_damaged(cx, "a consumer") : ST_OK;
}

typedef struct RowWrite {
    const FeedConsumer *consumer;
    Lsn position; /* LSN_NONE deletes the row */
} RowWrite;

static Status insert_row(Ctx *cx, CatView *v, const RowWrite *w)
{
    StrBuf bytes;
    strbuf_init(&bytes, cx->budget);
    encode(&w->consumer->def, &bytes);
    const HeapValue values[] = {heap_i64((int64_t)w->consumer->id), heap_i64((int64_t)w->position.v),
                                cat_str(strbuf_str(&bytes))};
    const Status st = bytes.failed ? ctx_nomem(cx, bytes.len) : cat_insert(cx, v, CAT_rdb_consumer, values);
    strbuf_done(&bytes);
    return st;
}

static Status write_row(void *arg, Ctx *cx, CatView *v)
{
    const RowWrite *w = arg;
    const HeapValue key = heap_i64((int64_t)w->consumer->id);
    const CatSet moved = {rdb_consumer_position, heap_i64((int64_t)w->position.v)};
    CatRow row;
    TRY(cat_find_one(cx, v, rdb_consumer_id_index, &key, 1, &row));
    if (row.values == NULL) {
        return w->position.v != 0 ? insert_row(cx, v, w) : ST_OK;
    }
    return w->position.v != 0 ? cat_set(cx, v, CAT_rdb_consumer, &row, &moved, 1)
                              : cat_delete(cx, v, CAT_rdb_consumer, &row);
}

/* The row counts as a reference. */
static Status write_locked(Ctx *cx, FeedConsumer *c, Lsn position)
{
    const bool had_row = c->saved.v != 0;
    TRY(feed_transact(cx, c->feed, write_row, &(RowWrite){c, position}));
    c->saved = position;
    if (!had_row && position.v != 0) {
        (void)feed_consumer_hold(c);
    } else if (had_row && position.v == 0) {
        feed_consumer_release(c);
    }
    return ST_OK;
}

static Status wait_until_durable(Ctx *cx, const Feed *f)
{
    return wal_wait(cx, feed_store(f), wal_end(feed_store(f)));
}

Status feed_consumer_start(Ctx *cx, CatView *v, FeedConsumer *c)
{
    Feed *f = c->feed;
    ASSERT(feed_consumer_position(c).v == 0 && v->database == c->def.database);
    TRY(c->def.kind != FEED_MOVE ? wait_for_writers(cx, v, c->def.tables, c->def.n_tables) : ST_OK);
    mutex_lock(&f->write_mutex);
    const Lsn position = wal_end(feed_store(f));
    Status st = feed_consumer_is_lost(c) ? err_set(cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                                                   "%s \"%s\" was dropped", kind_name(c->def.kind), c->def.name)
                                         : ST_OK;
    st = st == ST_OK && c->def.durable ? write_locked(cx, c, position) : st;
    if (st == ST_OK) {
        atomic_store(&c->position, position.v);
    }
    mutex_unlock(&f->write_mutex);
    (void)feed_last_position(f); /* this takes the commit lock: all commits up to the position are published */
    txn_raise_gate(v->txn, position);
    return st == ST_OK && c->def.durable ? wait_until_durable(cx, f) : st;
}

/* Saves the position if the saved one is below `limit`. */
static Status save_below(Ctx *cx, FeedConsumer *c, Lsn limit)
{
    mutex_lock(&c->feed->write_mutex);
    const Lsn position = feed_consumer_position(c);
    const bool is_due = c->saved.v != 0 && lsn_lt(c->saved, lsn_min(position, limit)) && !feed_consumer_is_lost(c);
    const Status st = is_due ? write_locked(cx, c, position) : ST_OK;
    mutex_unlock(&c->feed->write_mutex);
    return st;
}

Status feed_consumer_save(Ctx *cx, FeedConsumer *c)
{
    TRY(save_below(cx, c, LSN_MAX));
    return c->def.durable ? wait_until_durable(cx, c->feed) : ST_OK;
}

Status feed_consumer_drop(Ctx *cx, FeedConsumer *c)
{
    Feed *f = c->feed;
    mutex_lock(&f->write_mutex);
    const bool has_row = c->saved.v != 0;
    const Status st = has_row ? write_locked(cx, c, LSN_NONE) : ST_OK;
    mutex_lock(&f->mutex);
    if (st == ST_OK && c->listed) {
        unlist_locked(c);
    }
    mutex_unlock(&f->mutex);
    mutex_unlock(&f->write_mutex);
    watches_wake_all(f);
    return st == ST_OK && has_row ? wait_until_durable(cx, f) : st;
}

/* ---- for the store ---- */

static Status load_row(void *arg, Ctx *cx, const CatRow *row)
{
    Feed *f = arg;
    const uint64_t id = row->values[rdb_consumer_id].u64;
    FeedConsumerDef def;
    FeedConsumer *c = NULL;
    TRY(decode(cx, cat_get_str(&row->values[rdb_consumer_definition]), &def));
    TRY(add(cx, f, &def, id, &c));
    ASSERT(c != NULL);
    c->saved.v = row->values[rdb_consumer_position].u64;
    atomic_store(&c->position, c->saved.v);
    mutex_lock(&f->mutex);
    f->next_id = id >= f->next_id ? id + 1 : f->next_id;
    if (lsn_lt(c->saved, f->held)) {
        lose_locked(c);
    }
    mutex_unlock(&f->mutex);
    return ST_OK;
}

Status consumers_load(Ctx *cx, Feed *f, CatView *v)
{
    return cat_scan(cx, v, CAT_rdb_consumer, load_row, f);
}

typedef struct Saving {
    Ctx *cx;
    Lsn limit;
} Saving;

static Status save_one(void *arg, FeedConsumer *c)
{
    const Saving *s = arg;
    return c->def.durable ? save_below(s->cx, c, s->limit) : ST_OK;
}

Status consumers_save(Ctx *cx, Feed *f, bool all)
{
    return feed_consumer_each(cx, f, save_one, &(Saving){cx, all ? LSN_MAX : commits_stored(f).position});
}

static Lsn hold_of(FeedConsumer *c)
{
    const Lsn hold = c->def.durable ? c->saved : feed_consumer_position(c);
    return hold.v == 0 || feed_consumer_is_lost(c) ? LSN_MAX : hold;
}

static Holder holder_of(FeedConsumer *c)
{
    const Lsn hold = hold_of(c);
    Holder h = {
        .consumer = c->id, .database = c->def.database, .needs_all = c->def.n_tables == 0, .was = hold, .now = hold};
    for (uint32_t i = 0; i < c->def.n_tables; i++) {
        h.tables |= table_bit(c->def.tables[i]);
    }
    return h;
}

Status consumers_list_locked(Ctx *cx, Feed *f, Holders *io_holders)
{
    uint64_t id = 0, value = 0;
    mutex_lock(&f->mutex);
    const bool has_room = VEC_RESERVE(io_holders, f->consumers.count + 1);
    for (size_t cursor = 0; has_room && u64map_next(&f->consumers, &cursor, &id, &value);) {
        io_holders->v[io_holders->n] = holder_of((FeedConsumer *)(uintptr_t)value);
        io_holders->n += io_holders->v[io_holders->n].now.v != LSN_MAX.v;
    }
    mutex_unlock(&f->mutex);
    return has_room ? ST_OK : ctx_nomem(cx, sizeof(Holder));
}

/* A reference to the consumer, or NULL if it has ended. */
static FeedConsumer *hold_by_id(Feed *f, uint64_t id)
{
    uint64_t value = 0;
    mutex_lock(&f->mutex);
    FeedConsumer *c = u64map_get(&f->consumers, id, &value) ? (FeedConsumer *)(uintptr_t)value : NULL;
    if (c != NULL) {
        c->references++;
    }
    mutex_unlock(&f->mutex);
    return c;
}

Status consumer_write_lost_locked(Ctx *cx, CatView *v, Feed *f, uint64_t id, Lsn held)
{
    FeedConsumer *c = hold_by_id(f, id);
    ASSERT(held.v > 1);
    const bool moves = c != NULL && c->saved.v != 0 && lsn_le(held, c->saved);
    const Status st = moves ? write_row(&(RowWrite){c, {held.v - 1}}, cx, v) : ST_OK;
    feed_consumer_release(c);
    return st;
}

void consumer_lose_locked(Feed *f, uint64_t id, uint64_t bytes)
{
    FeedConsumer *c = hold_by_id(f, id);
    if (c == NULL) {
        return;
    }
    log_line(f->log, LOG_WARNING,
             "%s \"%s\" has lost its place: the event store has reached max_event_store_size, and it kept the most "
             "(%llu kB)",
             kind_name(c->def.kind), c->def.name, (unsigned long long)(bytes >> 10));
    mutex_lock(&f->mutex);
    lose_locked(c);
    mutex_unlock(&f->mutex);
    feed_consumer_release(c);
    atomic_fetch_add(&f->consumers_lost, 1);
    watches_wake_all(f);
}

typedef struct Orphan {
    const FeedConsumerDef *def;
    bool is_orphan;
} Orphan;

static Status look_for_owner(void *arg, Ctx *cx, CatView *v)
{
    Orphan *o = arg;
    const HeapValue key[] = {cat_oid(o->def->database), cat_oid(o->def->relation)};
    CatObject database;
    CatRow storage;
    TRY(catalog_object(cx, v, CAT_DATABASE, o->def->database, &database));
    o->is_orphan = database.oid == 0;
    if (o->def->relation != 0 && (o->def->creator.v == 0 || txn_outcome(v->txn, o->def->creator) != OUTCOME_RUNNING)) {
        TRY(cat_find_one(cx, v, rdb_storage_relation_index, key, ARRAY_LEN(key), &storage));
        o->is_orphan |= storage.values == NULL;
    }
    return ST_OK;
}

static Status tidy_one(void *arg, FeedConsumer *c)
{
    Orphan o = {.def = &c->def};
    TRY(c->def.durable || c->def.relation != 0 ? feed_transact(arg, c->feed, look_for_owner, &o) : ST_OK);
    return o.is_orphan ? feed_consumer_drop(arg, c) : ST_OK;
}

Status consumers_tidy(Ctx *cx, Feed *f)
{
    return feed_consumer_each(cx, f, tidy_one, cx);
}

void consumers_done(Feed *f)
{
    uint64_t id = 0, value = 0;
    for (size_t cursor = 0; u64map_next(&f->consumers, &cursor, &id, &value);) {
        consumer_free((FeedConsumer *)(uintptr_t)value);
    }
    u64map_done(&f->consumers);
    u64map_done(&f->consumers_by_name);
    u64map_done(&f->wanted);
}
