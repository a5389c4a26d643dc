/*
 * exec/hash_runs.c: see hash_runs.h.
 */
#include "exec/hash_runs.h"

#include <stdlib.h>

#include "base/minmax.h"
#include "base/rng.h"
#include "base/try.h"
#include "base/work.h"

enum { RUNS_MAX = 64, BLOCK_ENTRIES = 128, MERGE_ENTRIES = 1024 };
enum { FILTER_BITS_MAX = 16 /* for each entry */, FILTER_BYTES_MAX = 1 << 30 };

typedef struct Run {
    SpillFile *file;
    uint64_t n_entries;
    uint64_t *first_hashes; /* of each block */
    size_t n_blocks;
    uint64_t *filter; /* all bits of a hash are in one word */
    size_t filter_words;
    unsigned bits_per_hash;
} Run;

struct HashRuns {
    Op *op;
    Run runs[RUNS_MAX];
    uint32_t n_runs;
    uint64_t n_entries;
};

Status hash_runs_new(Op *op, HashRuns **out_runs)
{
    HashRuns *h = mem_alloc0(&op->exec->budget, sizeof *h);
    if (h == NULL) {
        return ctx_nomem(op->exec->cx, sizeof *h);
    }
    h->op = op;
    *out_runs = h;
    return ST_OK;
}

static void free_filter(HashRuns *h, Run *run)
{
    mem_free(&h->op->exec->budget, run->filter, run->filter != NULL ? run->filter_words * sizeof *run->filter : 0);
    run->filter = NULL;
}

static void run_done(HashRuns *h, Run *run)
{
    const size_t bytes = run->first_hashes != NULL ? run->n_blocks * sizeof *run->first_hashes : 0;
    spill_free(run->file);
    free_filter(h, run);
    mem_free(&h->op->exec->budget, run->first_hashes, bytes);
}

static void drop_runs_from(HashRuns *h, uint32_t first)
{
    while (h->n_runs > first) {
        run_done(h, &h->runs[--h->n_runs]);
    }
}

void hash_runs_free(HashRuns *h)
{
    if (h != NULL) {
        drop_runs_from(h, 0);
        mem_free(&h->op->exec->budget, h, sizeof *h);
    }
}

/* ---- Bloom filters ---- */

static uint64_t *filter_word(const Run *run, uint64_t hash)
{
    return &run->filter[(hash >> 32) * run->filter_words >> 32];
}

static uint64_t filter_bits(const Run *run, uint64_t hash)
{
    uint64_t bits = 0, positions = mix64(hash);
    for (unsigned i = 0; i < run->bits_per_hash; i++, positions >>= 6) {
        bits |= UINT64_C(1) << (positions & 63);
    }
    return bits;
}

/* A filter saves more I/O than any other use of its memory, so work_mem does not bound it. */
static void size_filter(const HashRuns *h, Run *run, uint64_t n_entries)
{
    const double allowed_bits = 8.0 * (double)collect_allowance(h->op, 0, FILTER_BYTES_MAX);
    const double bits_per_entry = MIN((double)FILTER_BITS_MAX, allowed_bits / (double)h->n_entries);
    run->filter_words = (size_t)(bits_per_entry * (double)n_entries / 64) + 1;
    run->bits_per_hash = 1 + (unsigned)(bits_per_entry / 3);
}

/* ---- adding ---- */

/* One input of a merge. */
typedef struct Source {
    const HashEntry *next, *end;
    const Run *run; /* NULL: all its entries are in memory */
    uint64_t n_read;
    HashEntry buffer[MERGE_ENTRIES];
} Source;

static Status refill(Source *s)
{
    if (s->next < s->end || s->run == NULL) {
        return ST_OK;
    }
    const size_t n = MIN(s->run->n_entries - s->n_read, (uint64_t)MERGE_ENTRIES);
    TRY(spill_read(s->run->file, s->n_read * sizeof *s->buffer, s->buffer, n * sizeof *s->buffer));
    s->n_read += n;
    s->next = s->buffer;
    s->end = s->buffer + n;
    return ST_OK;
}

static Status open_run(HashRuns *h, Run *run, uint64_t n_entries)
{
    Exec *e = h->op->exec;
    size_filter(h, run, n_entries);
    run->n_blocks = (n_entries + BLOCK_ENTRIES - 1) / BLOCK_ENTRIES;
    run->first_hashes = mem_alloc(&e->budget, run->n_blocks * sizeof *run->first_hashes);
    run->filter = mem_alloc0(&e->budget, run->filter_words * sizeof *run->filter);
    if (run->first_hashes == NULL || run->filter == NULL) {
        return ctx_nomem(e->cx, run->filter_words * sizeof *run->filter);
    }
    return spill_create(h->op, &run->file);
}

static Status append(Run *run, const HashEntry *entry)
{
    if (run->n_entries % BLOCK_ENTRIES == 0) {
        run->first_hashes[run->n_entries / BLOCK_ENTRIES] = entry->hash;
    }
    *filter_word(run, entry->hash) |= filter_bits(run, entry->hash);
    run->n_entries++;
    return spill_write(run->file, entry, sizeof *entry);
}

/* There are few sources, three on average, so the least entry is found by comparing them all. */
static Status merge(HashRuns *h, Source *sources, uint32_t n_sources, uint64_t n_entries, Run *io_run)
{
    TRY(open_run(h, io_run, n_entries));
    for (uint32_t i = 0; i < n_sources; i++) {
        TRY(refill(&sources[i]));
    }
    while (io_run->n_entries < n_entries) {
        Source *least = NULL;
        for (Source *s = sources; s < sources + n_sources; s++) {
            if (s->next < s->end && (least == NULL || s->next->hash < least->next->hash)) {
                least = s;
            }
        }
        ASSERT(least != NULL);
        TRY(append(io_run, least->next++));
        TRY(refill(least));
    }
    return spill_rest(io_run->file);
}

static int compare_entries(const void *a, const void *b)
{
    const HashEntry *x = a, *y = b;
    return x->hash != y->hash ? (x->hash > y->hash) - (x->hash < y->hash)
                              : (x->value > y->value) - (x->value < y->value);
}

/* Sorts entries whose hashes agree above `shift + 8`: in place by their next byte, and then each bucket likewise. */
static Status sort_entries(Ctx *cx, HashEntry *entries, size_t n, int shift)
{
    enum { BUCKETS = 256, FEW_ENTRIES = 64 };
    size_t next[BUCKETS], end[BUCKETS] = {0};
    if (n <= FEW_ENTRIES || shift < 0) {
        qsort(entries, n, sizeof *entries, compare_entries);
        return ST_OK;
    }
    for (size_t i = 0; i < n; i++) {
        end[(uint8_t)(entries[i].hash >> shift)]++;
    }
    for (size_t b = 0, at = 0; b < BUCKETS; b++) {
        next[b] = at;
        end[b] = at += end[b];
    }
    for (size_t b = 0, begin = 0; b < BUCKETS; begin = end[b++]) {
        while (next[b] < end[b]) {
            const size_t from = next[b];
            const HashEntry entry = entries[from];
            const size_t to = next[(uint8_t)(entry.hash >> shift)]++;
            entries[from] = entries[to];
            entries[to] = entry;
        }
        TRY(ctx_work(cx, end[b] - begin));
        TRY(sort_entries(cx, entries + begin, end[b] - begin, shift - 8));
    }
    return ST_OK;
}

Status hash_runs_add(HashRuns *h, HashEntry *entries, size_t n)
{
    Exec *e = h->op->exec;
    uint32_t first = h->n_runs;
    uint64_t n_merged = n;
    if (n == 0) {
        return ST_OK;
    }
    TRY(sort_entries(e->cx, entries, n, 56));
    h->n_entries += n;
    while (first > 0 && h->runs[first - 1].n_entries < 2 * n_merged) {
        n_merged += h->runs[--first].n_entries;
        free_filter(h, &h->runs[first]);
    }
    const uint32_t n_sources = h->n_runs - first + 1;
    Source *sources = mem_alloc0(&e->budget, n_sources * sizeof *sources);
    if (sources == NULL) {
        return ctx_nomem(e->cx, n_sources * sizeof *sources);
    }
    for (uint32_t i = 0; i + 1 < n_sources; i++) {
        sources[i].run = &h->runs[first + i];
    }
    sources[n_sources - 1].next = entries;
    sources[n_sources - 1].end = entries + n;
    Run merged = {0};
    const Status st = merge(h, sources, n_sources, n_merged, &merged);
    mem_free(&e->budget, sources, n_sources * sizeof *sources);
    drop_runs_from(h, first);
    ASSERT(h->n_runs < RUNS_MAX);
    h->runs[h->n_runs++] = merged;
    return st;
}

/* ---- looking up ---- */

/* Returns the first block that may have the hash: the last one that begins with a lesser hash. */
static size_t first_block_of(const Run *run, uint64_t hash)
{
    size_t low = 0;
    for (size_t high = run->n_blocks; high - low > 1;) {
        const size_t middle = low + (high - low) / 2;
        if (run->first_hashes[middle] < hash) {
            low = middle;
        } else {
            high = middle;
        }
    }
    return low;
}

static Status find_in_run(const Run *run, uint64_t hash, HashMatch *match, void *arg, bool *io_is_found)
{
    HashEntry block[BLOCK_ENTRIES];
    for (size_t b = first_block_of(run, hash); b < run->n_blocks && run->first_hashes[b] <= hash && !*io_is_found;
         b++) {
        const size_t n = MIN(run->n_entries - b * BLOCK_ENTRIES, (uint64_t)BLOCK_ENTRIES);
        TRY(spill_read(run->file, b * sizeof block, block, n * sizeof *block));
        for (size_t i = 0; i < n && block[i].hash <= hash && !*io_is_found; i++) {
            if (block[i].hash == hash) {
                TRY(match(arg, block[i].value, io_is_found));
            }
        }
    }
    return ST_OK;
}

Status hash_runs_find(HashRuns *h, uint64_t hash, HashMatch *match, void *arg, bool *out_is_found)
{
    *out_is_found = false;
    for (const Run *run = h->runs; run < h->runs + h->n_runs && !*out_is_found; run++) {
        const uint64_t bits = filter_bits(run, hash);
        if ((*filter_word(run, hash) & bits) == bits) {
            TRY(find_in_run(run, hash, match, arg, out_is_found));
        }
    }
    return ST_OK;
}
