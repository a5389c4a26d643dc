/*
 * storage/seal/convert_pages.c: sealing the pages of the data file with the current key, an extent at a time.
 *
 * The pages are read from the file and written back as a batch of the page writer, through the doublewrite area. They do
 * not pass through the pool, so a conversion evicts nothing and needs no latch. A page keeps its content and LSN; if the
 * pool has a newer one, that is written later as usual.
 *
 * X2  A reader never takes a page for damaged because it was being rewritten. `rewriting` has the number of the pass in its
 *     upper bits, and in the lower ones 2e + 1 while extent e is written, and 2e + 2 afterwards.
 */
#include <stdio.h>

#include "base/memory_fence.h"
#include "base/minmax.h"
#include "base/try.h"
#include "storage/seal/encryption_int.h"

enum { EXTENT_BYTES = EXTENT_PAGES * PAGE_BYTES, PASS_SHIFT = 34, REWRITE_PAUSE_US = 200 };
STATIC_ASSERT((int)EXTENT_PAGES <= (int)DW_PAGES_LEAST, "an extent is one batch");

/* ---- readers ---- */

static uint64_t while_writing(uint64_t mark, uint64_t extent)
{
    return (mark >> PASS_SHIFT << PASS_SHIFT) + 2 * extent + 1;
}

bool rewrite_overlapped(const Store *s, uint64_t mark, PageId id)
{
    memory_fence_acquire(); /* the page is read before the mark is read again */
    const uint64_t now = rewrite_mark(s), ours = while_writing(now, page_number(id) / EXTENT_PAGES);
    if (now == ours) {
        os_sleep_us(REWRITE_PAUSE_US); /* the batch waits for no latch (P4) */
    }
    return mark >> PASS_SHIFT != now >> PASS_SHIFT || (mark <= ours && ours <= now);
}

static void set_mark(Store *s, uint64_t mark)
{
    atomic_store_explicit(&s->conversion->rewriting, mark, memory_order_seq_cst); /* seq_cst: after earlier writes */
    /* A reader that meets a later write of the file finds this mark. */
    memory_fence_release();
}

Status convert_pages_begin(Ctx *cx, Store *s, uint32_t first_extent)
{
    Conversion *c = s->conversion;
    uint64_t bytes = 0;
    TRY(file_size(s->data, cx->err, &bytes));
    c->n_extents = (uint32_t)(bytes / EXTENT_BYTES);
    c->extent = MIN(first_extent, c->n_extents);
    set_mark(s, ((rewrite_mark(s) >> PASS_SHIFT) + 1) << PASS_SHIFT);
    return ST_OK;
}

/* ---- one extent ---- */

typedef enum Verdict { PAGE_STAYS, PAGE_TO_SEAL, PAGE_UNREADABLE } Verdict;

/* A page to be sealed is left open. */
static Status judge(Ctx *cx, Store *s, uint8_t *page, PageId id, Verdict *out_verdict)
{
    if (page_number(id) == PAGE_OF_MARK || page_all_zero(page)) {
        *out_verdict = PAGE_STAYS;
    } else if (!page_valid(page, id)) {
        *out_verdict = PAGE_UNREADABLE;
    } else if (page_key_id(page) == s->conversion->key_id) {
        *out_verdict = PAGE_STAYS;
    } else {
        const Unsealed result = page_unseal(s->keyring, page);
        if (result == UNSEALED_NO_KEY) { /* the right keyring would open it, so it is not given up */
            return keyring_lacks_key(s->keyring, page_key_id(page), cx->err);
        }
        *out_verdict = result == UNSEALED_OK ? PAGE_TO_SEAL : PAGE_UNREADABLE;
    }
    return ST_OK;
}

static Status read_page(Ctx *cx, Store *s, PageId id, uint8_t *page)
{
    return file_read(s->data, page, PAGE_BYTES, page_number(id) * PAGE_BYTES, cx->err);
}

/*
 * An unreadable page may hold clear bytes, and cannot be sealed without making it look valid. So it is replaced by zeros,
 * which are refused as well, and a sealed copy is kept unless its extent is free.
 */
static Status erase_page(Ctx *cx, Store *s, PageId id, uint8_t *page)
{
    if (!space_is_free(s, (uint32_t)(page_number(id) / EXTENT_PAGES))) {
        TRY(read_page(cx, s, id, page));
        TRY(page_save_copy(cx, s, id, page));
        log_line(s->log, LOG_WARNING,
                 "encryption: page %u:%llu is not valid and is erased; an encrypted copy is in directory \"damaged\"",
                 page_space(id), (unsigned long long)page_number(id));
    }
    memset(page, 0, PAGE_BYTES);
    TRY(file_write(s->data, page, PAGE_BYTES, page_number(id) * PAGE_BYTES, cx->err));
    const Status st = file_sync(s->data, cx->err);
    if (st != ST_OK) {
        store_set_read_only(s, cx->err);
    }
    return st;
}

/* Leaves the pages that are to be sealed at the start of `pages`, and their ids in the writer's batch. */
static Status gather(Ctx *cx, Store *s, uint32_t extent, uint8_t *pages)
{
    Writer *wr = &s->writer;
    TRY(file_read(s->data, pages, EXTENT_BYTES, (uint64_t)extent * EXTENT_BYTES, cx->err));
    for (unsigned i = 0; i < EXTENT_PAGES; i++) {
        const PageId id = extent_page(extent, i);
        uint8_t *page = pages + (size_t)i * PAGE_BYTES;
        Verdict verdict = PAGE_STAYS;
        TRY(judge(cx, s, page, id, &verdict));
        if (verdict == PAGE_UNREADABLE) { /* a hole may have been punched during the read */
            TRY(read_page(cx, s, id, page));
            TRY(judge(cx, s, page, id, &verdict));
        }
        TRY(verdict == PAGE_UNREADABLE ? erase_page(cx, s, id, page) : ST_OK);
        if (verdict == PAGE_TO_SEAL) {
            memmove(pages + (size_t)wr->n * PAGE_BYTES, page, PAGE_BYTES);
            wr->ids[wr->n++] = id;
        }
    }
    return ST_OK;
}

Status convert_extent(Ctx *cx, Store *s, uint32_t extent)
{
    Writer *wr = &s->writer;
    const uint64_t mark = while_writing(rewrite_mark(s), extent);
    mutex_lock(&wr->mutex);
    set_mark(s, mark);
    wr->n = 0;
    Status st = atomic_load_explicit(&s->read_only, memory_order_acquire) ? store_failed_error(s, cx->err) : ST_OK;
    st = st == ST_OK ? gather(cx, s, extent, writer_copies(s)) : st;
    st = st == ST_OK && wr->n > 0 ? writer_rewrite_locked(cx, s) : st;
    count_own(&s->conversion->pages_rewritten, st == ST_OK ? wr->n : 0);
    wr->n = 0;
    set_mark(s, st == ST_OK ? mark + 1 : mark - 1); /* the extent is tried again */
    writer_end_batch(s);
    return st;
}

/* ---- the copies in the directory "damaged" ---- */

typedef struct Resealing {
    Ctx *cx;
    Store *store;
    StrBuf names; /* each with its zero byte */
    StrBuf content;
} Resealing;

static Status note_name(void *arg, const char *name)
{
    Resealing *r = arg;
    if (strncmp(name, "page-", 5) == 0 && strlen(name) < SAVED_PAGE_NAME_BYTES) {
        strbuf_append(&r->names, name, strlen(name) + 1);
    }
    return r->names.failed ? ctx_nomem(r->cx, r->names.len) : ST_OK;
}

static Status reseal_copy(Resealing *r, const char *name)
{
    Store *s = r->store;
    char path[sizeof SAVED_PAGES "/" + SAVED_PAGE_NAME_BYTES];
    bool exists = false;
    (void)snprintf(path, sizeof path, SAVED_PAGES "/%s", name);
    strbuf_reset(&r->content);
    TRY(seal_read_file(r->cx, s->vfs, path, (size_t)2 * PAGE_BYTES, &r->content, &exists));
    if (!exists || side_seal_key(strbuf_str(&r->content)) == s->conversion->key_id) {
        return ST_OK;
    }
    const Unsealed result = side_unseal(s->keyring, &r->content);
    (void)result; /* a copy that cannot be opened is sealed as it is */
    side_seal(s->keyring, &r->content);
    return r->content.failed ? ctx_nomem(r->cx, PAGE_BYTES)
                             : seal_replace_file(r->cx, s->vfs, SAVED_PAGES, path, strbuf_str(&r->content));
}

Status convert_saved_pages(Ctx *cx, Store *s)
{
    Resealing r = {.cx = cx, .store = s};
    bool exists = false;
    TRY(vfs_exists(s->vfs, SAVED_PAGES, cx->err, &exists));
    strbuf_init(&r.names, s->budget);
    strbuf_init(&r.content, s->budget);
    Status st = exists ? vfs_list(s->vfs, SAVED_PAGES, note_name, &r, cx->err) : ST_OK;
    for (size_t at = 0; st == ST_OK && at < r.names.len; at += strlen(r.names.p + at) + 1) {
        st = reseal_copy(&r, r.names.p + at);
    }
    strbuf_done(&r.content);
    strbuf_done(&r.names);
    return st;
}
