/*
 * catalog/cache.c: immutable entries by key, found without a lock.
 *
 * Key idea: a fixed number of buckets, each a growing table of chains that readers walk inside an epoch. A writer replaces under the
 * bucket's lock and retires what it took out. An entry holds what was committed when it was read.
 *
 * K1  An entry is offered with the bucket's sequence number from before its snapshot was taken, and kept only when that has
 *     not moved: so no entry from before an invalidation enters after it. (cache_put)
 * K2  From before a commit is published until after it, the buckets of what it changes are blocked: nothing is found or
 *     kept there, so readers go to the tables. Locks are given up inside that span, so whoever waited for one of them finds no
 *     old entry. (cache_block, cache_unblock)
 * K3  Only memory bounds the cache: it gives up entries while it is larger than what is left to spare, and when a charge
 *     finds no room. (cache_size.h) A reader may miss an entry while its bucket grows, and then loads it. (grow_bucket)
 * K4  refs counts the cache and every holder; an entry found inside an epoch has the cache's reference until the epoch ends.
 * K5  Finding an entry raises the transaction's durability gate as loading it would: by the commits that its own rows came from or were
 *     deleted by, not by what else its loader had read. (load_entry, cat_entry)
 * K6  Whoever attaches a partition leaves the table's new list of partitions, so that loading the table need not read a row of each.
 *     The list has the hash of its table, so every later change of the table drops it. (cache_keep_partitions)
 * K7  A *derived* entry depends on another key, its source, which stands for the rows of many entries. A change of the source removes
 *     none of them: each has the source's version from before it was loaded, and is replaced when found with another. (cat_derived_entry)
 */
#include "catalog/cache_size.h"
#include "catalog/catalog_int.h"
#include "catalog/many_tables.h"
#include "catalog/objects/publication.h"

#include "base/rng.h"
#include "base/try.h"
#include "catalog/method/method.h"
#include "catalog/read_set.h"
#include "storage/object/shrink.h"

typedef struct CacheChains {
    EpochNode node; /* first */
    uint32_t n;     /* a power of two */
    CatEntry *_Atomic heads[];
} CacheChains;

/* Part of the log's format: prepared transactions keep these values across restarts. */
uint64_t cache_hash(const CatKey *k)
{
    const uint64_t kind = k->kind == ENTRY_PARTITIONS ? ENTRY_RELATION : k->kind; /* K6 */
    uint64_t h = mix64(kind << 56 ^ (uint64_t)k->database << 32 ^ k->oid);
    for (size_t i = 0; i < k->name.len; i += 8) {
        uint64_t w = 0;
        memcpy(&w, k->name.p + i, k->name.len - i < 8 ? k->name.len - i : 8);
        h = mix64(h ^ w) + k->name.len;
    }
    return h >= HASH_OF_ALL_ENTRIES ? 0 : h; /* UINT64_MAX is not a key of U64Map */
}

static CacheBucket *bucket_of(Catalog *c, uint64_t hash)
{
    return &c->buckets[hash % CACHE_BUCKETS];
}

static uint32_t chain_number(uint64_t hash)
{
    return (uint32_t)(hash / CACHE_BUCKETS);
}

/* Under the bucket's lock, or inside an epoch. `number` wraps round. */
static CatEntry *_Atomic *chain_at(CacheBucket *b, uint32_t number)
{
    CacheChains *chains = atomic_load(&b->chains);
    return chains != NULL ? &chains->heads[number & (chains->n - 1)] : &b->head;
}

static uint32_t chain_count(CacheBucket *b)
{
    const CacheChains *chains = atomic_load(&b->chains);
    return chains != NULL ? chains->n : 1;
}

static size_t chains_bytes(uint32_t n)
{
    return sizeof(CacheChains) + n * sizeof(CatEntry *);
}

static void free_chains(void *catalog, EpochNode *node)
{
    mem_free(((Catalog *)catalog)->budget, node, node != NULL ? chains_bytes(((CacheChains *)node)->n) : 0);
}

static bool entry_is(const CatEntry *e, const CatKey *k, uint64_t hash)
{
    return e->hash == hash && e->kind == k->kind && e->database == k->database && e->oid == k->oid &&
           e->name_len == k->name.len && (k->name.len == 0 || memcmp(e->name, k->name.p, k->name.len) == 0);
}

CatEntry *cache_entry_new(Catalog *c, const CatKey *k)
{
    size_t bytes = sizeof(CatEntry) + k->name.len;
    CatEntry *e = mem_alloc0(c->budget, bytes);
    if (e != NULL) {
        e->catalog = c;
        atomic_init(&e->refs, 1);
        e->hash = cache_hash(k);
        e->kind = k->kind;
        e->database = k->database;
        e->oid = k->oid;
        e->bytes = bytes;
        e->name_len = (uint16_t)k->name.len;
        e->rel.entry = e;
        if (k->name.len != 0) {
            memcpy(e->name, k->name.p, k->name.len);
        }
        arena_init(&e->arena, c->budget, 2048);
    }
    return e;
}

void cache_release(CatEntry *e)
{
    /* acq_rel: what other holders did with it happens before it is freed. */
    if (e == NULL || atomic_fetch_sub_explicit(&e->refs, 1, memory_order_acq_rel) != 1) {
        return;
    }
    for (unsigned i = 0; i < e->rel.n_indexes; i++) {
        btree_close(e->rel.indexes[i].tree);
    }
    if (e->rel.table != NULL) {
        txn_table_close(e->rel.table);
    }
    if (e->rel.sequence != NULL) {
        sequence_close(e->rel.sequence->state);
    }
    cache_release(e->partitions);
    arena_done(&e->arena);
    mem_free(e->catalog->budget, e, e->bytes);
}

static void release_later(void *arg, EpochNode *node)
{
    (void)arg;
    cache_release((CatEntry *)node);
}

CatEntry *cache_get(Catalog *c, const CatKey *k, uint64_t hash, uint64_t *out_seq)
{
    CacheBucket *b = bucket_of(c, hash);
    /* acquire: the snapshot that a new entry is made by is taken after this (K1). */
    *out_seq = atomic_load_explicit(&b->seq, memory_order_acquire);
    if (atomic_load_explicit(&b->blocked, memory_order_acquire) != 0) {
        return NULL;
    }
    epoch_enter(c->epoch);
    CatEntry *e = atomic_load_explicit(chain_at(b, chain_number(hash)), memory_order_acquire);
    while (e != NULL && !entry_is(e, k, hash)) {
        e = atomic_load_explicit(&e->next, memory_order_acquire);
    }
    if (e != NULL) {
        atomic_fetch_add_explicit(&e->refs, 1, memory_order_relaxed); /* K4: it has at least one */
    }
    epoch_leave(c->epoch);
    return e;
}

/* Takes out of a chain the entries of that hash, or (oldest) the last one. Returns them before `out`, as a list by node.next. */
static EpochNode *unlink_entries(CacheBucket *b, uint32_t chain, uint64_t hash, bool oldest, EpochNode *out)
{
    CatEntry *_Atomic *at = chain_at(b, chain);
    CatEntry *e;
    while ((e = atomic_load_explicit(at, memory_order_relaxed)) != NULL) {
        CatEntry *next = atomic_load_explicit(&e->next, memory_order_relaxed);
        const bool is_of_relation = e->kind == ENTRY_RELATION || e->kind == ENTRY_PARTITIONS;
        const bool is_meant = e->hash == hash || hash == HASH_OF_ALL_ENTRIES || (hash == HASH_OF_ALL && is_of_relation);
        if (oldest ? next == NULL : is_meant) {
            atomic_store_explicit(at, next, memory_order_release);
            e->node.next = out;
            out = &e->node;
            b->n_entries--;
        } else {
            at = &e->next;
        }
    }
    return out;
}

/* Nothing is added to an entry once it is loaded. */
static size_t entry_bytes(const CatEntry *e)
{
    enum { HANDLE_BYTES = 1024 }; /* about what an open table or index takes in the modules below */
    return e->bytes + e->arena.total_bytes +
           (size_t)HANDLE_BYTES * (e->rel.n_indexes + (e->rel.table != NULL ? 1U : 0U));
}

static void retire_list(Catalog *c, EpochNode *list)
{
    while (list != NULL) {
        EpochNode *next = list->next;
        atomic_fetch_sub_explicit(&c->cached_bytes, entry_bytes((CatEntry *)list), memory_order_relaxed);
        epoch_retire(c->epoch, list, release_later, NULL);
        list = next;
    }
}

static void push_entry(CatEntry *_Atomic *head, CatEntry *e)
{
    atomic_store(&e->next, atomic_load(head));
    atomic_store(head, e);
}

/* Without memory the chains only get longer. */
static void grow_bucket(Catalog *c, CacheBucket *b, uint32_t n)
{
    CacheChains *chains = mem_alloc0(c->budget, chains_bytes(n));
    if (chains == NULL) {
        return;
    }
    chains->n = n;
    spin_lock(&b->lock);
    if (chain_count(b) < n) {
        for (uint32_t i = 0; i < chain_count(b); i++) {
            for (CatEntry *e = atomic_exchange(chain_at(b, i), NULL), *next = NULL; e != NULL; e = next) {
                next = atomic_load(&e->next);
                push_entry(&chains->heads[chain_number(e->hash) & (n - 1)], e);
            }
        }
        chains = atomic_exchange(&b->chains, chains);
    }
    spin_unlock(&b->lock);
    if (chains != NULL) {
        epoch_retire(c->epoch, &chains->node, free_chains, c);
    }
}

uint64_t cache_seq(Catalog *c, uint64_t hash)
{
    return atomic_load_explicit(&bucket_of(c, hash)->seq, memory_order_acquire); /* acquire: as in cache_get */
}

uint64_t cache_version(Catalog *c, uint64_t hash)
{
    const uint64_t seq = cache_seq(c, hash);
    return atomic_load(&bucket_of(c, hash)->blocked) == 0 ? seq + 1 : 0;
}

/* K2: whoever changes the entry has moved the number before its commit is published. */
bool cache_unchanged(Catalog *c, uint64_t hash, uint64_t seq)
{
    return cache_seq(c, hash) == seq;
}

static bool is_too_large(const Catalog *c)
{
    enum { BYTES_ALWAYS_ALLOWED = 4 * 1024 * 1024 };
    const size_t bytes =
        atomic_load_explicit(&c->cached_bytes, memory_order_relaxed); /* relaxed: an estimate will do */
    return bytes > BYTES_ALWAYS_ALLOWED && bytes > budget_spare(c->budget);
}

/* K3: the chains give up their last entries in turn. Returns the bytes of the entry, or 0 if the bucket had none. */
static size_t evict_next(Catalog *c)
{
    const uint32_t turn = atomic_fetch_add_explicit(&c->evict_next, 1, memory_order_relaxed);
    CacheBucket *b = bucket_of(c, turn);
    EpochNode *oldest = NULL;
    spin_lock(&b->lock);
    for (uint32_t chain = chain_number(turn); oldest == NULL && b->n_entries > 0; chain++) {
        oldest = unlink_entries(b, chain, 0, true, NULL);
    }
    spin_unlock(&b->lock);
    const size_t bytes = oldest != NULL ? entry_bytes((CatEntry *)oldest) : 0;
    retire_list(c, oldest);
    return bytes;
}

void catalog_cache_trim(Catalog *c)
{
    enum { ROUNDS_MAX = 16 };
    for (unsigned i = 0; i < CACHE_BUCKETS * ROUNDS_MAX && is_too_large(c); i++) {
        if (evict_next(c) > 0) {
            epoch_poll(c->epoch);
        }
    }
}

bool catalog_cache_evict(Catalog *c, size_t bytes)
{
    size_t evicted_bytes = 0;
    for (unsigned n_empty = 0; n_empty < CACHE_BUCKETS && evicted_bytes < bytes;) {
        const size_t more = evict_next(c);
        evicted_bytes += more;
        n_empty = more > 0 ? 0 : n_empty + 1;
    }
    epoch_poll(c->epoch);
    return evicted_bytes > 0;
}

void cache_put(Catalog *c, CatEntry *e, uint64_t seq)
{
    CacheBucket *b = bucket_of(c, e->hash);
    spin_lock(&b->lock);
    CatEntry *_Atomic *head = chain_at(b, chain_number(e->hash));
    bool keep = atomic_load_explicit(&b->seq, memory_order_relaxed) == seq &&
                atomic_load_explicit(&b->blocked, memory_order_relaxed) == 0;
    for (CatEntry *i = atomic_load_explicit(head, memory_order_relaxed); keep && i != NULL;
         i = atomic_load_explicit(&i->next, memory_order_relaxed)) {
        keep = i->hash != e->hash || i->kind != e->kind; /* somebody was faster */
    }
    if (keep) {
        atomic_fetch_add_explicit(&e->refs, 1, memory_order_relaxed);
        atomic_fetch_add_explicit(&c->cached_bytes, entry_bytes(e), memory_order_relaxed);
        push_entry(head, e);
        b->n_entries++;
    }
    const uint32_t n_chains = chain_count(b);
    const bool is_crowded = b->n_entries > n_chains + 2;
    spin_unlock(&b->lock);
    if (is_crowded) {
        grow_bucket(c, b, 4 * n_chains);
    }
    catalog_cache_trim(c);
}

static void block_bucket(Catalog *c, CacheBucket *b, uint64_t hash)
{
    spin_lock(&b->lock);
    atomic_fetch_add_explicit(&b->blocked, 1, memory_order_seq_cst);
    atomic_fetch_add_explicit(&b->seq, 1, memory_order_seq_cst);
    EpochNode *old = NULL;
    for (uint32_t i = 0; i < (hash >= HASH_OF_ALL_ENTRIES ? chain_count(b) : 1); i++) {
        old = unlink_entries(b, chain_number(hash) + i, hash, false, old);
    }
    spin_unlock(&b->lock);
    retire_list(c, old);
}

static void unblock_bucket(CacheBucket *b)
{
    spin_lock(&b->lock);
    ASSERT(atomic_load_explicit(&b->blocked, memory_order_relaxed) > 0);
    atomic_fetch_add_explicit(&b->seq, 1, memory_order_seq_cst);
    atomic_fetch_sub_explicit(&b->blocked, 1, memory_order_seq_cst);
    spin_unlock(&b->lock);
}

static unsigned buckets_of(uint64_t hash)
{
    return hash >= HASH_OF_ALL_ENTRIES ? CACHE_BUCKETS : 1;
}

void cache_block(Catalog *c, uint64_t hash)
{
    atomic_fetch_add(&c->blocks_begun, 1);
    atomic_fetch_add(&c->storage_drops, hash == HASH_OF_ALL_ENTRIES);
    for (unsigned i = 0; i < buckets_of(hash); i++) {
        block_bucket(c, bucket_of(c, hash - i), hash);
    }
    stamp_key(c, hash);
}

void cache_unblock(Catalog *c, uint64_t hash)
{
    for (unsigned i = 0; i < buckets_of(hash); i++) {
        unblock_bucket(bucket_of(c, hash - i));
    }
    stamp_key(c, hash);
    atomic_fetch_add(&c->storage_drops, hash == HASH_OF_ALL_ENTRIES);
    atomic_fetch_add(&c->blocks_ended, 1);
}

/* The ends are read first: if as many have begun afterwards, none was under way in between. */
uint64_t catalog_generation(const CatView *v)
{
    const uint64_t ended = atomic_load(&v->catalog->blocks_ended);
    return v->changed.count == 0 && atomic_load(&v->catalog->blocks_begun) == ended ? ended + 1 : 0;
}

void cache_forget_relations(Catalog *c)
{
    cache_block(c, HASH_OF_ALL);
    cache_unblock(c, HASH_OF_ALL);
}

void cache_init(Catalog *c)
{
    spin_init(&c->stamps.lock, RANK_LEAF);
    for (unsigned i = 0; i < CACHE_BUCKETS; i++) {
        spin_init(&c->buckets[i].lock, RANK_LEAF);
        atomic_init(&c->buckets[i].chains, NULL);
        atomic_init(&c->buckets[i].head, NULL);
        atomic_init(&c->buckets[i].seq, 0);
        atomic_init(&c->buckets[i].blocked, 0);
    }
}

void cache_done(Catalog *c)
{
    for (CacheBucket *b = c->buckets; b < c->buckets + CACHE_BUCKETS; b++) {
        for (uint32_t i = 0; i < chain_count(b); i++) {
            for (CatEntry *e = atomic_load(chain_at(b, i)), *next = NULL; e != NULL; e = next) {
                next = atomic_load(&e->next);
                /* K4: nobody holds it any more, but a table may hold its partitions. */
                ASSERT(atomic_load(&e->refs) == 1 || e->kind == ENTRY_PARTITIONS || budget_leaks_expected(c->budget));
                cache_release(e);
            }
        }
        free_chains(c, (EpochNode *)atomic_load(&b->chains));
    }
}

/* ---- what a transaction sees ---- */

enum { UNCHANGED_LOCAL_MAX = 4096 }; /* entries in CatView.local, beyond one for each key that the transaction has changed */

/* Where CatView.local has the partitions of the table with this hash. */
static uint64_t place_of_partitions(uint64_t hash)
{
    return hash ^ 1;
}

static void forget_local(CatView *v, uint64_t place)
{
    uint64_t old;
    if (u64map_remove(&v->local, place, &old)) {
        cache_release((CatEntry *)(uintptr_t)old);
    }
}

static bool has_changed(const CatView *v, uint8_t kind, uint64_t hash)
{
    uint64_t ignored;
    return u64map_get(&v->changed, hash, &ignored) ||
           (kind == ENTRY_RELATION && v->changed.count > 0 && u64map_get(&v->changed, HASH_OF_ALL, &ignored));
}

static STATUS changed_hash(Ctx *cx, CatView *v, uint64_t hash)
{
    forget_local(v, hash);
    forget_local(v, hash != HASH_OF_ALL ? place_of_partitions(hash) : hash);
    stamp_key(v->catalog, hash);
    return u64map_put(&v->changed, hash, 1) ? ST_OK : ctx_nomem(cx, sizeof hash);
}

STATUS cat_changed(Ctx *cx, CatView *v, const CatKey *k)
{
    return changed_hash(cx, v, cache_hash(k));
}

STATUS cat_changed_relation(Ctx *cx, CatView *v, Oid oid)
{
    return cat_changed(cx, v, &(CatKey){.kind = ENTRY_RELATION, .database = v->database, .oid = oid});
}

Status catalog_touch_all_relations(Ctx *cx, CatView *v)
{
    view_forget(v);
    return changed_hash(cx, v, HASH_OF_ALL);
}

Status catalog_touch_all_entries(Ctx *cx, CatView *v)
{
    view_forget(v);
    return changed_hash(cx, v, HASH_OF_ALL_ENTRIES);
}

STATUS cat_changed_name(Ctx *cx, CatView *v, Oid schema, Str name)
{
    return cat_changed(cx, v, &(CatKey){.kind = ENTRY_NAME, .database = v->database, .oid = schema, .name = name});
}

CatKey object_key(const CatView *v, CatKind kind, Oid oid, Str name)
{
    bool shared = kind == CAT_ROLE || kind == CAT_DATABASE;
    unsigned base = name.len != 0 ? ENTRY_OBJECT_NAME : ENTRY_OBJECT;
    return (CatKey){.kind = (uint8_t)(base + kind), .database = shared ? 0 : v->database, .oid = oid, .name = name};
}

/* Drops the entries made from own rows. */
void view_forget(CatView *v)
{
    size_t cursor = 0;
    uint64_t hash, e;
    while (u64map_next(&v->local, &cursor, &hash, &e)) {
        cache_release((CatEntry *)(uintptr_t)e);
    }
    u64map_clear(&v->local);
    cache_release(v->last_enum);
    v->last_enum = NULL;
}

static STATUS load_entry(Ctx *cx, CatView *v, const CatKey *k, CatLoad *load, CatEntry **out_entry)
{
    CatEntry *e = cache_entry_new(v->catalog, k);
    if (e == NULL) {
        return ctx_nomem(cx, sizeof *e);
    }
    e->local_seq = cache_seq(v->catalog, e->hash);
    Lsn earlier = txn_take_gate(v->txn);
    CatReadSet *reads = catalog_record_reads(v, NULL); /* the entry's key stands for its rows */
    Status st = load(cx, v, e);
    catalog_record_reads(v, reads);
    e->gate = txn_gate(v->txn);
    txn_raise_gate(v->txn, earlier);
    if (st != ST_OK) {
        cache_release(e);
        return st;
    }
    *out_entry = e;
    return ST_OK;
}

/*
 * Having changed a key does not keep others from changing it too: the lock may be a weak one, or have gone with a rollback to a savepoint.
 * So K1 and K2 apply to a transaction's own entries as well.
 */
static STATUS local_entry(Ctx *cx, CatView *v, const CatKey *k, uint64_t hash, CatLoad *load, CatEntry **out_entry)
{
    uint64_t at;
    /* acquire, and first: a block that has been lifted has moved the number. */
    bool blocked = atomic_load_explicit(&bucket_of(v->catalog, hash)->blocked, memory_order_acquire) != 0;
    uint64_t seq = cache_seq(v->catalog, hash);
    if (u64map_get(&v->local, hash, &at) && entry_is((CatEntry *)(uintptr_t)at, k, hash)) {
        CatEntry *e = (CatEntry *)(uintptr_t)at;
        if (!blocked && e->local_seq == seq) {
            atomic_fetch_add_explicit(&e->refs, 1, memory_order_relaxed);
            *out_entry = e;
            return ST_OK;
        }
        (void)u64map_remove(&v->local, hash, NULL);
        cache_release(e);
    }
    Status st = load_entry(cx, v, k, load, out_entry);
    if (st == ST_OK && !u64map_get(&v->local, hash, &at) && u64map_put(&v->local, hash, (uintptr_t)*out_entry)) {
        (*out_entry)->local_seq = seq;
        atomic_fetch_add_explicit(&(*out_entry)->refs, 1, memory_order_relaxed);
    }
    return st;
}

/* All sessions share the table's storage, so only a committed definition decides this. */
static void allow_shrinking(const CatEntry *e)
{
    const CatRelation *rel = &e->rel;
    if (e->kind == ENTRY_RELATION && rel->table != NULL) {
        object_allow_shrinking(txn_table_object(rel->table), rel->oid >= OID_FIRST_NORMAL && !indexes_need_vacuum(rel));
    }
}

static STATUS find_entry(Ctx *cx, CatView *v, const CatKey *k, CatLoad *load, CatEntry **out_entry)
{
    uint64_t hash = cache_hash(k), seq;
    if (has_changed(v, k->kind, hash)) {
        return local_entry(cx, v, k, hash, load, out_entry);
    }
    *out_entry = cache_get(v->catalog, k, hash, &seq);
    if (*out_entry != NULL) {
        txn_raise_gate(v->txn, (*out_entry)->gate); /* K5 */
        return ST_OK;
    }
    SYNC_POINT("catalog.before_load");
    /* An entry may reflect the transaction's own DDL, so others must not get it. It is kept for this transaction instead. */
    uint64_t kept;
    const bool is_private = v->changed.count > 0;
    const bool keeps = is_private && (v->local.count < v->changed.count + UNCHANGED_LOCAL_MAX || u64map_get(&v->local, hash, &kept));
    const Status st = keeps ? local_entry(cx, v, k, hash, load, out_entry) : load_entry(cx, v, k, load, out_entry);
    if (st == ST_OK) {
        allow_shrinking(*out_entry);
    }
    if (st == ST_OK && !is_private) {
        SYNC_POINT("catalog.before_put");
        cache_put(v->catalog, *out_entry, seq);
    }
    return st;
}

STATUS cat_entry(Ctx *cx, CatView *v, const CatKey *k, CatLoad *load, CatEntry **out_entry)
{
    const Status st = find_entry(cx, v, k, load, out_entry);
    if (st == ST_OK) {
        note_entry_read(v, *out_entry);
    } else {
        note_read(v, cache_hash(k));
    }
    return st;
}

/* ---- derived entries (K7) ---- */

enum { NO_VERSION = 0, OWN_PLACES = 64 /* in CatView.local, for the entries of one source */ };

/*
 * Returns a number that rises with every change of the source, or NO_VERSION while a commit is changing it. The stamp
 * adds the transaction's own writes and rollbacks, and the commits of an earlier release, which does not know every source.
 */
static uint64_t source_version(Catalog *c, uint64_t source)
{
    /* acquire, and first: as in local_entry. */
    if (atomic_load_explicit(&bucket_of(c, source)->blocked, memory_order_acquire) != 0) {
        return NO_VERSION;
    }
    return 1 + cache_seq(c, source) + key_stamp(c, source);
}

/* Returns a reference to the entry at this place of CatView.local, or NULL if it has another key. */
static CatEntry *get_own(CatView *v, uint64_t place, const CatKey *k, uint64_t hash)
{
    uint64_t at;
    CatEntry *e = u64map_get(&v->local, place, &at) ? (CatEntry *)(uintptr_t)at : NULL;
    if (e == NULL || !entry_is(e, k, hash)) {
        return NULL;
    }
    atomic_fetch_add_explicit(&e->refs, 1, memory_order_relaxed); /* the view has one */
    return e;
}

static void replace_own(CatView *v, uint64_t place, CatEntry *e)
{
    forget_local(v, place);
    if (u64map_put(&v->local, place, (uintptr_t)e)) {
        atomic_fetch_add_explicit(&e->refs, 1, memory_order_relaxed); /* the caller has one */
    }
}

static void replace_shared(Catalog *c, CatEntry *e)
{
    CacheBucket *b = bucket_of(c, e->hash);
    spin_lock(&b->lock);
    EpochNode *old = unlink_entries(b, chain_number(e->hash), e->hash, false, NULL);
    spin_unlock(&b->lock);
    if (old != NULL) {
        retire_list(c, old);
        epoch_poll(c->epoch);
    }
    cache_put(c, e, cache_seq(c, e->hash));
}

STATUS cat_derived_entry(Ctx *cx, CatView *v, const CatKey *k, const CatKey *source, CatLoad *load, CatEntry **out_entry)
{
    const uint64_t hash = cache_hash(k), source_hash = cache_hash(source);
    const uint64_t version = source_version(v->catalog, source_hash);
    const uint64_t place = source_hash ^ (2 + hash % OWN_PLACES);
    const bool is_own = has_changed(v, source->kind, source_hash);
    uint64_t seq;
    ASSERT(k->kind > ENTRY_MEMBERSHIPS);
    note_read(v, source_hash);
    CatEntry *e = is_own ? get_own(v, place, k, hash) : cache_get(v->catalog, k, hash, &seq);
    if (e != NULL && e->source_version == version) {
        txn_raise_gate(v->txn, e->gate); /* K5 */
        *out_entry = e;
        return ST_OK;
    }
    cache_release(e);
    TRY(load_entry(cx, v, k, load, &e));
    e->source_version = version;
    /* The snapshot of an enclosing load is older than the version. */
    const bool is_kept = version != NO_VERSION && v->fresh == 0;
    if (is_kept && is_own) {
        replace_own(v, place, e);
    } else if (is_kept) {
        replace_shared(v->catalog, e);
    }
    *out_entry = e;
    return ST_OK;
}

/* ---- relations that are held ---- */

/* An entry leaves its chain before a change of it is published (K2), and never comes back. */
bool catalog_is_cached(CatView *v, const CatRelation *held)
{
    const CatEntry *own = held->entry;
    if (own == NULL || &own->rel != held || has_changed(v, own->kind, own->hash)) {
        return false;
    }
    epoch_enter(v->catalog->epoch);
    const CatEntry *e = atomic_load(chain_at(bucket_of(v->catalog, own->hash), chain_number(own->hash)));
    while (e != NULL && e != own) {
        e = atomic_load(&e->next);
    }
    epoch_leave(v->catalog->epoch);
    if (e == NULL) {
        return false;
    }
    note_entry_read(v, own);
    txn_raise_gate(v->txn, own->gate); /* K5 */
    v->used_temp |= held->persistence == 't';
    return true;
}

/* ---- lists of partitions (K6) ---- */

/* The bucket's number must not have moved since the loader's snapshot, or the list might not belong to its other rows. */
CatEntry *cache_get_partitions(CatView *v, const CatEntry *loading)
{
    const CatKey k = {.kind = ENTRY_PARTITIONS, .database = loading->database, .oid = loading->oid};
    const uint64_t hash = loading->hash;
    uint64_t seq, at;
    if (!has_changed(v, ENTRY_RELATION, hash)) {
        CatEntry *e = cache_get(v->catalog, &k, hash, &seq);
        if (e != NULL && cache_unchanged(v->catalog, hash, loading->local_seq)) {
            txn_raise_gate(v->txn, e->gate); /* K5 */
            return e;
        }
        cache_release(e);
        return NULL;
    }
    CatEntry *own = u64map_get(&v->local, place_of_partitions(hash), &at) ? (CatEntry *)(uintptr_t)at : NULL;
    /* acquire, and first: as in local_entry. */
    const bool blocked = atomic_load_explicit(&bucket_of(v->catalog, hash)->blocked, memory_order_acquire) != 0;
    if (own == NULL || !entry_is(own, &k, hash) || blocked || !cache_unchanged(v->catalog, hash, own->local_seq)) {
        return NULL;
    }
    atomic_fetch_add_explicit(&own->refs, 1, memory_order_relaxed); /* the view has one */
    return own;
}

void cache_keep_partitions(CatView *v, CatEntry *e)
{
    ASSERT(e->kind == ENTRY_PARTITIONS && has_changed(v, ENTRY_RELATION, e->hash));
    forget_local(v, place_of_partitions(e->hash));
    if (!u64map_put(&v->local, place_of_partitions(e->hash), (uintptr_t)e)) {
        cache_release(e);
    }
}

/* The commit has moved the bucket's number twice for the table. If it has moved further, another change may have come in. */
void cache_share_partitions(CatView *v, Lsn gate)
{
    size_t cursor = 0;
    uint64_t place, at;
    while (u64map_next(&v->local, &cursor, &place, &at)) {
        CatEntry *e = (CatEntry *)(uintptr_t)at;
        if (e->kind == ENTRY_PARTITIONS) {
            e->gate = gate;
            cache_put(v->catalog, e, e->local_seq + 2);
        }
    }
}
