/*
 * storage/pool/page_stream.h: reading pages before they are needed, many at a time.
 *
 * Key idea: a caller that knows its next pages adds them to a stream. The stream gives each missing page a frame, and hands
 * batches of such frames to reader threads, so the caller goes on while the disk works. A frame stays latched until its
 * page has arrived, so buf_fix waits for a page that is under way. When no reader is free, the caller reads the batch.
 *
 * A stream is only a hint. It never fails and waits for nothing but the disk, so the caller may hold latches. It leaves out a
 * page when frames are scarce or the page is damaged; buf_fix then reads that page, and reports what is wrong.
 */
#ifndef RDB_STORAGE_POOL_PAGE_STREAM_H
#define RDB_STORAGE_POOL_PAGE_STREAM_H

#include "storage/storage.h"

/* Why a page comes into the pool. */
typedef enum BufUse {
    BUF_USED,
    BUF_AHEAD, /* It is read ahead, and one use does not make it outlive other pages. */
    BUF_ONCE,  /* It is read ahead for a large scan, which reuses the frame soon after the page's first use. */
} BufUse;

enum { STREAM_BATCH_PAGES = 64 };

/* A set of pages to read ahead. It owns no resources, and lives on the stack. */
typedef struct PageStream {
    Ctx *cx;
    Store *store;
    BufUse use;
    uint32_t room;     /* missing pages that it still takes */
    uint32_t n_frozen; /* calls that named a frozen page which is not in the pool */
    uint32_t n;
    PageId pages[STREAM_BATCH_PAGES]; /* not yet started, ascending */
} PageStream;

/* Initializes an empty stream, which accepts up to page_stream_limit missing pages. */
void page_stream_init(PageStream *ps, Ctx *cx, Store *s, BufUse use);
/*
 * Adds a page to be read, unless it is in the pool or the stream is full. Pages may come in any order, and repeatedly.
 * For a frozen page the first page of its row group is read.
 */
void page_stream_add(PageStream *ps, PageId id);
/* Starts the remaining reads, for a caller that has other work first. */
void page_stream_start(PageStream *ps);
/* Does the remaining reads on the calling thread, for a caller that would wait for them anyway. */
void page_stream_finish(PageStream *ps);

/*
 * Returns the most pages that one stream reads. It is a small part of the pool, so that they are not evicted before
 * use.
 */
uint32_t page_stream_limit(Store *s);
/* Chooses BUF_AHEAD or BUF_ONCE for a scan of `pages` pages that has read `pages_read` of them from disk so far. */
BufUse page_stream_scan_use(Store *s, uint64_t pages, uint64_t pages_read);

/* A context for finding the next pages: it waits as `cx` does, but keeps errors and counts of pages to itself. */
typedef struct QuietCtx {
    Ctx cx;
    Error err;
} QuietCtx;
/* Initializes `q` from `cx`, and returns the context in it. */
Ctx *quiet_ctx(QuietCtx *q, const Ctx *cx);

/*
 * Tells a loop over keys, rows or records when to read ahead. While all pages are in the pool, the loop is spared the work of
 * finding its next pages. After a read from disk it looks ahead, further each time. Zero at the start.
 */
typedef struct ReadWindow {
    uint64_t reads; /* 1 + the count of reads at the last decision */
    uint64_t end;   /* items before this one have been looked at */
    uint32_t size;
} ReadWindow;
enum { READ_WINDOW_MAX = 512 };

/*
 * Returns for how many items, from item `at` of `n` on, the loop should read pages ahead now. That is mostly 0. Call it
 * before each item.
 */
uint32_t read_window_next(const Ctx *cx, Store *s, ReadWindow *w, uint64_t at, uint64_t n);

#endif
