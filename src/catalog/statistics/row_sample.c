/*
 * catalog/statistics/row_sample.c: see row_sample.h.
 */
#include "catalog/statistics/row_sample.h"

#include <math.h>

#include "base/minmax.h"
#include "base/rng.h"
#include "base/sort.h"
#include "base/try.h"
#include "storage/object/rowless.h"
#include "storage/pool/page_stream.h"

/* Keeps each of the rows seen so far with the same chance (Vitter's algorithm R). */
static void offer(RowSample *s, Rng *rng, Tid tid)
{
    s->seen++;
    if (s->n < s->max) {
        s->tids[s->n++] = tid;
        return;
    }
    uint64_t at = rng_below(rng, (uint64_t)s->seen);
    if (at < s->max) {
        s->tids[at] = tid;
    }
}

static int compare_tids(const void *a, const void *b, void *arg)
{
    (void)arg;
    const Tid *x = a;
    const Tid *y = b;
    return (x->v > y->v) - (x->v < y->v);
}

static Status read_page(const RowSampling *how, uint32_t page, Rng *rng, Tid *tids, RowSample *io)
{
    Ctx *cx = how->cx;
    uint64_t marks[HEAP_WORDS_MAX];
    HeapBatch batch = {0};
    bool more;
    Arena *outer = cx->arena;
    StoreObject *table = txn_table_object(how->rel->table);
    if (!object_row_page_at(table, page, &(PageId){0})) {
        return ST_OK;
    }
    TRY(how->poll(how->arg));
    arena_reset(io->scratch);
    cx->arena = io->scratch;
    const TxnFresh fresh = txn_fresh_begin(how->txn);
    Status st = txn_scan_page(cx, how->txn, how->rel->table, &how->rel->shape, page, NULL, 0, NULL, 0, &batch, tids,
                              marks, &more);
    txn_fresh_end(how->txn, fresh);
    cx->arena = outer;
    TRY(st);
    if (batch.n_rows == 0) {
        object_learn_rowless(cx, table, page);
    }
    for (uint32_t i = 0; i < batch.n_rows; i++) {
        offer(io, rng, tids[i]);
    }
    return ST_OK;
}

static void read_ahead(const RowSampling *how, const uint32_t *ordinals, uint32_t n, uint32_t at, ReadWindow *io_window)
{
    StoreObject *table = txn_table_object(how->rel->table);
    const uint32_t end = at + read_window_next(how->cx, object_store(table), io_window, at, n);
    PageStream stream;
    page_stream_init(&stream, how->cx, object_store(table), page_stream_scan_use(object_store(table), n, at));
    for (PageId id; at < end; at++) {
        if (object_row_page_at(table, ordinals[at], &id)) {
            page_stream_add(&stream, id);
        }
    }
    page_stream_finish(&stream);
}

/* With a generator of its own, so that the pages are known before any is read. */
static void choose_pages(uint64_t seed, uint32_t pages, uint32_t wanted, uint32_t *out_ordinals)
{
    Rng rng;
    rng_seed(&rng, seed);
    for (uint32_t page = 0, n = 0; n < wanted; page++) {
        if (rng_below(&rng, pages - page) < wanted - n) { /* as many of the rest as are still wanted */
            out_ordinals[n++] = page;
        }
    }
}

static Status choose(const RowSampling *how, RowSample *io)
{
    const uint32_t pages = object_page_count(txn_table_object(how->rel->table));
    const uint32_t wanted = MIN(pages, io->max);
    uint32_t read = 0;
    Rng rng;
    Tid *tids = arena_alloc(how->cx->arena, HEAP_SLOTS_MAX * sizeof *tids);
    io->tids = arena_alloc(how->cx->arena, io->max * sizeof *io->tids);
    uint32_t *ordinals = arena_alloc(how->cx->arena, (wanted + 1u) * sizeof *ordinals);
    if (tids == NULL || ordinals == NULL || io->tids == NULL) {
        return ctx_nomem(how->cx, io->max * sizeof *tids);
    }
    rng_seed(&rng, how->rel->oid);
    choose_pages(~(uint64_t)how->rel->oid, pages, wanted, ordinals);
    for (ReadWindow window = {0}; read < wanted; read++) {
        read_ahead(how, ordinals, wanted, read, &window);
        TRY(read_page(how, ordinals[read], &rng, tids, io));
    }
    if (io->seen >
        io->max) { /* otherwise they are in the table's order, which the numbers of reused pages do not tell */
        TRY(sort_array(how->cx, io->tids, io->n, sizeof *io->tids, compare_tids, NULL));
    }
    io->table_rows = read > 0 ? floor(io->seen / read * pages + 0.5) : 0;
    return ST_OK;
}

Status row_sample_choose(const RowSampling *how, uint32_t max, RowSample *out_sample)
{
    RowSample sample = {.max = max, .scratch = how->scratch};
    ASSERT(max > 0 && how->rel->table != NULL);
    const Status st = choose(how, &sample);
    if (st == ST_OK) {
        *out_sample = sample;
    }
    return st;
}
