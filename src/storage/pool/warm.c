/*
 * storage/pool/warm.c: see warm.h. The file is an array of page ids, 8 bytes each, in ascending order.
 */
#include "storage/pool/warm.h"

#include "base/minmax.h"
#include "base/sort.h"
#include "base/try.h"
#include "storage/seal/keyring_int.h"
#include "storage/storage_int.h"

enum {
    PAGES_LEAST = 4096, /* the first queries read fewer pages than this within seconds */
    SAVE_EVERY_US = 300 * 1000 * 1000,
    STEP_PAGES = 4 * STREAM_BATCH_PAGES, /* under way at a time: queries need the disk too */
};

typedef struct Warmer {
    Store *store;
    OsThread *thread;
    _Atomic uint32_t is_stopped;
    Error err;
    Ctx cx;
} Warmer;

/* A pool of automatic size grows soon after it has filled. */
static bool wait_for_room(Warmer *w)
{
    enum { LOOKS = 40, LOOK_US = 50000 };
    for (unsigned look = 0; look < LOOKS && !atomic_load(&w->is_stopped); look++) {
        if (atomic_load(&w->store->pool.n_free) >= STEP_PAGES) {
            return true;
        }
        os_park(&w->is_stopped, 0, LOOK_US);
    }
    return false;
}

static void read_pages(Warmer *w, const uint8_t *ids, size_t n)
{
    PageStream stream;
    page_stream_init(&stream, &w->cx, w->store, BUF_USED);
    for (size_t i = 0; i < n; i++) {
        page_stream_add(&stream, (PageId){load_u64(ids + i * sizeof(PageId))});
    }
    page_stream_finish(&stream);
}

static Status read_listed(Warmer *w, File *f)
{
    uint8_t ids[STEP_PAGES * sizeof(PageId)];
    const size_t limit = page_stream_limit(w->store), step = MIN(limit, STEP_PAGES);
    uint64_t bytes = 0, done = 0;
    TRY(file_size(f, &w->err, &bytes));
    const uint64_t listed = bytes / sizeof(PageId);
    while (done < listed && wait_for_room(w)) {
        const size_t n = listed - done < step ? (size_t)(listed - done) : step;
        TRY(file_read(f, ids, n * sizeof(PageId), done * sizeof(PageId), &w->err));
        read_pages(w, ids, n);
        done += n;
    }
    log_line(w->store->log, LOG_INFO, "prewarming has ended: the buffer pool holds %u pages",
             pool_frames(&w->store->pool) - atomic_load(&w->store->pool.n_free));
    return ST_OK;
}

static Status load(Warmer *w)
{
    File *f;
    bool exists = false;
    TRY(vfs_exists(w->store->vfs, POOL_PAGES_FILE, &w->err, &exists));
    if (!exists) {
        return ST_OK;
    }
    TRY(vfs_open(w->store->vfs, POOL_PAGES_FILE, FILE_READONLY, &w->err, &f));
    const Status st = read_listed(w, f);
    file_close(f);
    return st;
}

static int compare_ids(const void *a, const void *b, void *arg)
{
    (void)arg;
    const uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return (x > y) - (x < y);
}

static Status write_list(Warmer *w, uint64_t *ids, uint32_t n_frames)
{
    size_t n = 0;
    for (uint32_t i = 0; i < n_frames; i++) {
        ids[n] = buf_page_id(&w->store->pool.frames[i]).v;
        n += ids[n] != FRAME_NO_PAGE;
    }
    TRY(sort_array(&w->cx, ids, n, sizeof *ids, compare_ids, NULL));
    return seal_replace_file(&w->cx, w->store->vfs, "", POOL_PAGES_FILE, (Str){(const char *)ids, n * sizeof *ids});
}

static Status save(Warmer *w)
{
    Store *s = w->store;
    const uint32_t n_frames = pool_frames(&s->pool);
    if (n_frames < PAGES_LEAST + atomic_load(&s->pool.n_free)) {
        return ST_OK;
    }
    uint64_t *ids = mem_alloc(s->budget, n_frames * sizeof *ids);
    if (ids == NULL) {
        return ctx_nomem(&w->cx, n_frames * sizeof *ids);
    }
    const Status st = write_list(w, ids, n_frames);
    mem_free(s->budget, ids, n_frames * sizeof *ids);
    return st;
}

static void report(Warmer *w, Status st)
{
    if (st != ST_OK) {
        log_error(w->store->log, LOG_INFO, &w->err, "keeping the list of pages for prewarming");
        err_clear(&w->err);
    }
}

/* A stop during the load keeps the old list, which is the better one. */
static void warmer_main(void *warmer)
{
    Warmer *w = warmer;
    report(w, load(w));
    while (!atomic_load(&w->is_stopped)) {
        os_park(&w->is_stopped, 0, SAVE_EVERY_US);
        report(w, save(w));
    }
}

void store_keep_warm(Store *s)
{
    ASSERT(s->warmer == NULL);
    Warmer *w = s->threads_running && !vfs_is_temporary(s->vfs) ? mem_alloc0(s->budget, sizeof *w) : NULL;
    if (w == NULL) {
        return;
    }
    w->store = s;
    err_clear(&w->err);
    ctx_init(&w->cx, &w->err, s->budget, NULL);
    report(w, os_thread_start("pool-warmer", warmer_main, w, &w->err, &w->thread));
    s->warmer = w;
}

void warmer_stop(Store *s)
{
    Warmer *w = s->warmer;
    if (w == NULL) {
        return;
    }
    atomic_store(&w->is_stopped, 1);
    os_unpark(&w->is_stopped, 1);
    if (w->thread != NULL) {
        os_thread_join(w->thread);
    }
    mem_free(s->budget, w, sizeof *w);
    s->warmer = NULL;
}
