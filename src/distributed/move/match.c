/*
 * distributed/move/match.c: finding rows by all their values, to delete them.
 *
 * Equal rows cannot be told apart, so any of them will do and a table needs no key. An index only names candidates. The rows that no
 * index finds are looked for together, in one scan. In a database's hidden copy that scan fills a locator, which serves later batches.
 */
#include "distributed/move/move_int.h"
#include "types/portable_hash.h"

enum {
    LOOKUP_TIDS = 64,
    CANDIDATES_MAX = 1024,  /* in an index that is not unique; beyond it the scan is cheaper */
    SMALL_TABLE_PAGES = 16, /* which need no locator */
};

/* ---- sets of images ---- */

Status images_init(Ctx *cx, uint32_t n_max, ImageSet *out_set)
{
    size_t n_slots = 2;
    while (n_slots < (size_t)n_max * 2) {
        n_slots *= 2;
    }
    ImageCount *v = ARENA_ARRAY(cx->arena, ImageCount, n_max + 1u);
    uint32_t *slots = ARENA_ARRAY(cx->arena, uint32_t, n_slots);
    if (v == NULL || slots == NULL) {
        return ctx_nomem(cx, n_max * sizeof *v);
    }
    *out_set = (ImageSet){.v = v, .slots = slots, .mask = (uint32_t)(n_slots - 1)};
    return ST_OK;
}

Status image_hash(Ctx *cx, Str image, uint32_t *out_hash)
{
    FnCtx fx = {.cx = cx, .arena = cx->arena};
    uint64_t hash = 0;
    TRY(portable_hash_bytes(&fx, image, 0, &hash));
    *out_hash = (uint32_t)hash;
    return ST_OK;
}

/* The slot of the image, or the empty one where it would be. */
static Status find_slot(Ctx *cx, const ImageSet *set, Str image, uint32_t *out_slot)
{
    uint32_t hash = 0;
    TRY(image_hash(cx, image, &hash));
    uint32_t slot = hash & set->mask;
    while (set->slots[slot] != 0 && !str_eq(set->v[set->slots[slot] - 1].image, image)) {
        slot = (slot + 1) & set->mask;
    }
    *out_slot = slot;
    return ST_OK;
}

Status images_add(Ctx *cx, ImageSet *set, Str image, int64_t count)
{
    uint32_t slot = 0;
    TRY(find_slot(cx, set, image, &slot));
    if (set->slots[slot] == 0) {
        set->v[set->n++] = (ImageCount){.image = image};
        set->slots[slot] = set->n;
    }
    set->v[set->slots[slot] - 1].count += count;
    return ST_OK;
}

/* ---- deleting ---- */

typedef struct Search {
    Session *session;
    const BatchTarget *target;
    ImageSet *set;
    uint64_t n_left;
    ShardScan scan;
    CatKeys keys;
    HeapValue *wanted; /* a physical row */
    StrBuf key, image;
} Search;

/* Reads the image of a row into search->image. */
static Status read_image(Search *search, Tid tid, bool *out_found)
{
    Ctx *cx = search->scan.cx;
    const ArenaMark mark = arena_mark(cx->arena);
    TRY(shard_scan_fetch(&search->scan, tid, out_found));
    strbuf_reset(&search->image);
    if (*out_found) {
        row_image_put(&search->image, search->scan.rel, search->scan.row);
    }
    arena_rewind(cx->arena, mark);
    return search->image.failed ? ctx_nomem(cx, search->image.len) : ST_OK;
}

static Status delete_if_wanted(Search *search, Tid tid)
{
    Ctx *cx = search->scan.cx;
    uint32_t slot = 0;
    bool found = false;
    TRY(read_image(search, tid, &found));
    TRY(find_slot(cx, search->set, strbuf_str(&search->image), &slot));
    const uint32_t at = search->set->slots[slot];
    if (!found || at == 0 || search->set->v[at - 1].count >= 0) {
        return ST_OK;
    }
    TRY(shard_scan_delete(&search->scan, tid));
    txn_next_command(search->scan.txn); /* the row is no candidate again */
    search->set->v[at - 1].count++;
    search->n_left--;
    return ST_OK;
}

static Status search_index(Search *search, unsigned index, const ImageCount *c)
{
    Ctx *cx = search->scan.cx;
    Tid tids[LOOKUP_TIDS], from = TID_NONE;
    CatKeyKind kind = CAT_KEY_ABSENT;
    TRY(catalog_index_key(cx, &search->keys, index, search->wanted, &search->key, &kind));
    const BTreeBytes key = {(const uint8_t *)search->key.p, (uint32_t)search->key.len};
    bool more = kind != CAT_KEY_ABSENT;
    for (uint32_t n = 0; more && c->count < 0 && (kind == CAT_KEY_ALONE || n < CANDIDATES_MAX); n += LOOKUP_TIDS) {
        BTreeBatch batch = {.tids = tids, .max = LOOKUP_TIDS};
        TRY(ctx_poll(cx));
        TRY(btree_lookup_from(cx, search->scan.rel->indexes[index].tree, key, from, &batch, &more));
        for (uint32_t i = 0; i < batch.n && c->count < 0; i++) {
            TRY(delete_if_wanted(search, tids[i]));
        }
        more = more && batch.n > 0;
        from.v = more ? tids[batch.n - 1].v + 1 : 0;
    }
    return ST_OK;
}

/* Unique indexes first. */
static Status search_indexes(Search *search, const ImageCount *c)
{
    const CatRelation *rel = search->scan.rel;
    TRY(row_image_take(search->scan.cx, rel, c->image, search->wanted));
    for (unsigned round = 0; round < 2; round++) {
        for (unsigned i = 0; i < rel->n_indexes && c->count < 0; i++) {
            const CatIndex *x = &rel->indexes[i];
            const bool serves = x->valid && x->ready && x->sections == NULL && x->unique == (round == 0);
            TRY(serves ? search_index(search, i, c) : ST_OK);
        }
    }
    return ST_OK;
}

/* Goes round the table from where the last search has ended: a statement that changes many rows meets them in their order. */
static Status search_pages(Search *search)
{
    ShardScan *scan = &search->scan;
    Mover *mover = NULL;
    uint64_t first = 0;
    TRY(mover_of(search->session, &mover));
    (void)u64map_get(&mover->last_pages, scan->rel->oid, &first);
    uint32_t page = (uint32_t)first;
    for (bool has_wrapped = false; !has_wrapped || page < first;) {
        bool exists = false;
        TRY(shard_scan_page(scan, page, &exists));
        for (uint32_t i = 0; i < scan->n_tids && search->n_left > 0; i++) {
            TRY(delete_if_wanted(search, scan->tids[i]));
        }
        if (search->n_left == 0) {
            return u64map_put(&mover->last_pages, scan->rel->oid, page) ? ST_OK : ctx_nomem(scan->cx, sizeof first);
        }
        page = exists || has_wrapped ? page + 1 : 0;
        has_wrapped |= !exists;
    }
    return err_set(scan->cx->err, ST_INTERNAL, "the copy of table \"%s\" lacks a row that has been changed",
                   scan->rel->name);
}

static Status search_locator(Search *search, RowLocator *locator, const ImageCount *c)
{
    uint32_t hash = 0;
    Tid tid = TID_NONE;
    TRY(ctx_poll(search->scan.cx));
    TRY(image_hash(search->scan.cx, c->image, &hash));
    for (LocatorCursor at = locator_seek(locator, hash); c->count < 0 && locator_next(&at, &tid);) {
        const uint64_t n_left = search->n_left;
        TRY(delete_if_wanted(search, tid));
        if (search->n_left < n_left) {
            locator_remove(&at);
        }
    }
    return ST_OK;
}

static Status search_all_by_locator(Search *search, RowLocator *locator)
{
    for (const ImageCount *c = search->set->v; locator != NULL && c < search->set->v + search->set->n; c++) {
        if (c->count < 0) {
            TRY(search_locator(search, locator, c));
        }
    }
    return ST_OK;
}

static Status fill_locator(Search *search, RowLocator *locator)
{
    ShardScan *scan = &search->scan;
    bool exists = true;
    for (uint32_t page = 0; exists && !locator_is_full(locator); page++) {
        TRY(shard_scan_page(scan, page, &exists));
        for (uint32_t i = 0; i < scan->n_tids; i++) {
            uint32_t hash = 0;
            bool found = false;
            TRY(read_image(search, scan->tids[i], &found));
            TRY(image_hash(scan->cx, strbuf_str(&search->image), &hash));
            locator_add(locator, hash, scan->tids[i]);
        }
    }
    return ST_OK;
}

/* A locator that lacks a row is outdated by a rollback, unless it had no room for all rows. */
static Status search_by_new_locator(Search *search)
{
    const CatRelation *rel = search->scan.rel;
    RowLocator *locator = locators_find(search->target->locators, rel->oid);
    if (object_page_count(txn_table_object(rel->table)) <= SMALL_TABLE_PAGES) {
        return ST_OK;
    }
    if (search->target->is_urgent) {
        return ST_WOULD_BLOCK;
    }
    if (locator != NULL && locator_is_full(locator)) {
        return ST_OK;
    }
    TRY(locators_renew(search->scan.cx, search->target->locators, rel->oid, &locator));
    TRY(fill_locator(search, locator));
    return search_all_by_locator(search, locator);
}

static Status search_all(Search *search, Txn *txn, const CatRelation *rel, const ShardSet *foreign)
{
    Ctx *cx = &search->session->cx;
    RowLocators *locators = search->target->locators;
    TRY(shard_scan_open(cx, txn, rel, locators == NULL ? rel->placement->key : (int16_t)0, foreign, &search->scan));
    TRY(catalog_keys_open(cx, rel, &search->keys));
    search->wanted = ARENA_ARRAY(cx->arena, HeapValue, search->scan.n_physical + 1u);
    if (search->wanted == NULL) {
        return ctx_nomem(cx, search->scan.n_physical * sizeof(HeapValue));
    }
    for (uint16_t i = 0; i < search->scan.n_physical; i++) {
        search->wanted[i] = heap_null();
    }
    if (locators != NULL) {
        TRY(search_all_by_locator(search, locators_find(locators, rel->oid)));
    }
    for (const ImageCount *c = search->set->v; c < search->set->v + search->set->n; c++) {
        TRY(c->count < 0 ? search_indexes(search, c) : ST_OK);
    }
    if (locators != NULL && search->n_left > 0) {
        TRY(search_by_new_locator(search));
    }
    return search->n_left > 0 ? search_pages(search) : ST_OK;
}

Status images_delete(const BatchTarget *target, const CatRelation *rel, ImageSet *set)
{
    Session *s = target->session;
    Txn *txn = target->txn;
    Search search = {.session = s, .target = target, .set = set};
    ShardSet foreign = {0};
    for (uint32_t i = 0; i < set->n; i++) {
        search.n_left += set->v[i].count < 0 ? (uint64_t)-set->v[i].count : 0;
    }
    if (search.n_left == 0) {
        return ST_OK;
    }
    TRY(txn != s->txn || target->locators != NULL ? ST_OK : move_malformed(&s->cx)); /* only copies are deleted so */
    if (target->locators == NULL) {
        foreign = shards_of_group(&rel->placement->colocation, session_group(s), false);
        relation_count_change(table_changes_of(s, rel->oid), RELATION_DELETED, search.n_left);
    }
    strbuf_init(&search.key, &s->budget);
    strbuf_init(&search.image, &s->budget);
    const Status st = search_all(&search, txn, rel, &foreign);
    catalog_keys_close(&search.keys);
    strbuf_done(&search.key);
    strbuf_done(&search.image);
    return st;
}
