/*
 * storage/salvage/salvage.c: the survey of a damaged store's pages, and the new log that goes on beyond them.
 */
#include <stdio.h>
#include <stdlib.h>

#include "base/minmax.h"
#include "base/try.h"
#include "storage/pool/damage.h"
#include "storage/frozen/frozen_int.h"
#include "storage/salvage/salvage_int.h"
#include "storage/seal/page_seal.h"
#include "storage/object/slots_int.h"
#include "storage/object/unlogged.h"

enum { EXTENT_BYTES = EXTENT_PAGES * PAGE_BYTES, FINDING_BYTES = 1024 };

void salvage_report(const Salvage *salvage, Finding finding, const char *fmt, ...)
{
    char text[FINDING_BYTES];
    va_list ap;
    va_start(ap, fmt);
    (void)vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    *salvage->has_changed_rows |= finding == FINDING_LOSS;
    salvage->found(salvage->arg, finding, text);
}

const Salvage *store_salvage(const Store *s)
{
    return s->config.salvage;
}

Status salvage_begin(Ctx *cx, Store *s)
{
    Survey *v = mem_alloc0(s->budget, sizeof *v);
    if (v == NULL) {
        return ctx_nomem(cx, sizeof *v);
    }
    u64map_init(&v->newer_by_object, s->budget);
    u64map_init(&v->addresses, s->budget);
    u64map_init(&v->slot_owners, s->budget);
    u64map_init(&v->headers, s->budget);
    u64map_init(&v->first_pages, s->budget);
    u64map_init(&v->mixed, s->budget);
    u64map_init(&v->page_claims, s->budget);
    u64map_init(&v->extent_claims, s->budget);
    v->runs.budget = s->budget;
    s->survey = v;
    return salvage_files(cx, s);
}

static size_t newer_bytes(const Survey *v)
{
    return ((size_t)v->n_extents + 1) * sizeof *v->newer;
}

void salvage_end(Store *s)
{
    Survey *v = s->survey;
    if (v == NULL) {
        return;
    }
    frozen_survey_end(s);
    mem_free(s->budget, v->newer, v->newer != NULL ? newer_bytes(v) : 0);
    u64map_done(&v->newer_by_object);
    u64map_done(&v->addresses);
    u64map_done(&v->slot_owners);
    u64map_done(&v->headers);
    u64map_done(&v->first_pages);
    u64map_done(&v->mixed);
    u64map_done(&v->page_claims);
    u64map_done(&v->extent_claims);
    VEC_DONE(&v->runs);
    mem_free(s->budget, v, sizeof *v);
}

/* ---- the log ---- */

void salvage_cut_log(Ctx *cx, Store *s, Lsn end)
{
    const Control *c = &s->control;
    const bool stopped = c->clean && c->checkpoint_lsn != LSN_FIRST && end.v <= c->checkpoint_lsn;
    s->survey->log = stopped ? SALVAGED_LOG_REPLACED : SALVAGED_LOG_CUT;
    salvage_report(s->config.salvage, FINDING_LOSS, "%s: %s.%s",
                   stopped ? "The log is replaced by an empty one" : "The log is cut off", cx->err->message,
                   end.v >= c->checkpoint_lsn ? ""
                   : stopped ? " The server had stopped cleanly, so no commit is lost. If transactions were prepared "
                               "for two-phase commit, they may now count as committed."
                             : " The last checkpoint is lost with it, so changes of transactions that never committed "
                               "may stay.");
    err_clear(cx->err);
}

SalvagedLog salvage_log_state(const Store *s)
{
    return s->survey->log;
}

static Status start_new_log(Ctx *cx, Store *s, Lsn at)
{
    Wal *w = s->wal;
    const uint64_t last = wal_place(s->wal).segment;
    file_close(w->file);
    w->file = NULL;
    w->live.n = 0;
    atomic_store_explicit(&w->disk_bytes, 0, memory_order_relaxed); /* relaxed: there is one thread yet */
    s->control.redo_lsn = s->control.begin_lsn = s->control.checkpoint_lsn = at.v;
    TRY(wal_remove_all(cx, &s->wal->files));
    return wal_create(cx, s->wal, MAX(last, s->wal->marked.segment) + 1, at);
}

/* ---- the survey ---- */

Status salvage_write_all_pages(Ctx *cx, Store *s)
{
    uint32_t written = 1;
    while (written > 0) {
        TRY(writer_batch(cx, s, LSN_MAX, &written));
    }
    return ST_OK;
}

static bool note_table_page(Survey *v, const PageHeader *h, uint32_t extent, uint64_t bit)
{
    if (h->ordinal == 0 && !u64map_put(&v->first_pages, h->object, h->id)) {
        return false;
    }
    for (size_t i = v->runs.n; i-- > 0 && v->runs.v[i].extent == extent;) { /* at most EXTENT_PAGES */
        if (v->runs.v[i].object == h->object) {
            v->runs.v[i].pages |= bit;
            return true;
        }
    }
    return VEC_PUSH(&v->runs, ((TableRun){h->object, bit, extent}));
}

static void note_id(Survey *v, ObjId id)
{
    v->highest_object = MAX(object_number(id), v->highest_object);
}

static bool note_slots(Survey *v, const SlotsPage *page)
{
    for (unsigned i = 0; i < PAGE_SLOTS; i++) {
        const uint64_t object = page->slots[i].object;
        const uint64_t address = slot_address((PageId){page->head.id}, i).v;
        note_id(v, (ObjId){object});
        if (object != 0 &&
            !(u64map_put(&v->addresses, object, address) && u64map_put(&v->slot_owners, address, object))) {
            return false;
        }
    }
    return true;
}

static bool note_page(Survey *v, const uint8_t *page, bool is_newer)
{
    const PageHeader *h = page_header_const(page);
    const uint32_t extent = (uint32_t)(h->id / EXTENT_PAGES);
    const uint64_t bit = UINT64_C(1) << (h->id % EXTENT_PAGES);
    uint64_t newer = 0;
    v->newest = lsn_max(v->newest, (Lsn){h->lsn});
    note_id(v, (ObjId){h->object});
    if (is_newer) {
        v->log = SALVAGED_LOG_CUT;
        v->newer[extent] |= bit;
        (void)u64map_get(&v->newer_by_object, h->object, &newer);
        if (!u64map_put(&v->newer_by_object, h->object, newer + 1)) {
            return false;
        }
    }
    if (h->type == PAGE_OBJECT_HEADER) {
        return u64map_put(&v->headers, h->object, h->id) &&
               u64map_put(&v->addresses, h->object, ref_of_header((const void *)page).header.v);
    }
    if (h->type == PAGE_OBJECT_SLOTS) {
        return note_slots(v, (const void *)page);
    }
    return h->type != PAGE_TABLE || object_is_unlogged((ObjId){h->object}) || note_table_page(v, h, extent, bit);
}

static Status survey_extent(Ctx *cx, Store *s, uint32_t extent, uint8_t *buffer)
{
    TRY(file_read(s->data, buffer, EXTENT_BYTES, (uint64_t)extent * EXTENT_BYTES, cx->err));
    for (unsigned i = 0; i < EXTENT_PAGES; i++) {
        uint8_t *page = buffer + (size_t)i * PAGE_BYTES;
        const PageId id = extent_page(extent, i);
        const bool is_valid = page_valid(page, id), was_newer = !is_valid && page_restore_newer(page, id);
        TRY(was_newer ? file_write(s->data, page, PAGE_BYTES, page_number(id) * PAGE_BYTES, cx->err) : ST_OK);
        const bool readable = (is_valid || was_newer) && page_unseal(s->keyring, page) == UNSEALED_OK;
        if (readable && !note_page(s->survey, page, was_newer || page_header(page)->lsn > wal_end(s).v)) {
            return ctx_nomem(cx, sizeof(TableRun));
        }
        if (readable) {
            frozen_survey_page(s, page);
        }
    }
    return ctx_poll(cx);
}

static int by_object(const void *a, const void *b)
{
    const TableRun *x = a, *y = b;
    if (x->object != y->object) {
        return x->object < y->object ? -1 : 1;
    }
    return (x->extent > y->extent) - (x->extent < y->extent);
}

/* A frozen page may also be in the file. */
static void sort_runs(Survey *v)
{
    size_t n = 0;
    if (v->runs.n > 1) {
        qsort(v->runs.v, v->runs.n, sizeof *v->runs.v, by_object);
    }
    for (size_t i = 0; i < v->runs.n; i++) {
        if (n > 0 && by_object(&v->runs.v[n - 1], &v->runs.v[i]) == 0) {
            v->runs.v[n - 1].pages |= v->runs.v[i].pages;
        } else {
            v->runs.v[n++] = v->runs.v[i];
        }
    }
    v->runs.n = n;
}

static Status survey_pages(Ctx *cx, Store *s)
{
    Survey *v = s->survey;
    uint64_t bytes;
    TRY(file_size(s->data, cx->err, &bytes));
    v->n_extents = (uint32_t)(bytes / EXTENT_BYTES);
    v->newer = mem_alloc0(s->budget, newer_bytes(v));
    uint8_t *buffer = v->newer != NULL ? vmem_alloc(s->budget, EXTENT_BYTES) : NULL;
    if (buffer == NULL) {
        return ctx_nomem(cx, EXTENT_BYTES);
    }
    Status st = frozen_survey_begin(cx, s);
    for (uint32_t extent = 0; st == ST_OK && extent < v->n_extents; extent++) {
        st = survey_extent(cx, s, extent, buffer);
    }
    st = st == ST_OK ? frozen_survey_decide(cx, s, v->log != SALVAGED_LOG_CUT, buffer) : st;
    vmem_free(s->budget, buffer, EXTENT_BYTES);
    sort_runs(v);
    return st;
}

/* Redo has read pages without looking at their LSNs (V2). */
static void empty_pool(Store *s)
{
    for (uint32_t i = 0; i < pool_frames(&s->pool); i++) {
        const PageId id = buf_page_id(&s->pool.frames[i]);
        if (id.v != FRAME_NO_PAGE) {
            buf_discard(s, id);
        }
    }
}

Status salvage_after_redo(Ctx *cx, Store *s)
{
    Survey *v = s->survey;
    const Lsn end = wal_end(s);
    TRY(salvage_write_all_pages(cx, s));
    empty_pool(s);
    TRY(survey_pages(cx, s));
    object_ids_replay(s, v->highest_object + 1);
    if (v->log == SALVAGED_LOG_WHOLE) {
        return ST_OK;
    }
    s->hidden_upto = v->newest;
    const Lsn written = lsn_max(v->newest, s->marks.log_reached);
    return start_new_log(cx, s, lsn_max(written, lsn_max(end, (Lsn){s->control.checkpoint_lsn})));
}

/* ---- what the survey has found ---- */

void salvage_retire_id(Store *s, ObjId object)
{
    spin_lock(&s->id_lock);
    object_ids_replay(s, object_number(object) + 1);
    spin_unlock(&s->id_lock);
}

void salvage_admit_newer(Store *s)
{
    s->hidden_upto = LSN_NONE;
}

bool salvage_page_is_newer(const Store *s, PageId id)
{
    const uint64_t extent = page_number(id) / EXTENT_PAGES;
    return s->survey != NULL && extent < s->survey->n_extents &&
           (s->survey->newer[extent] >> (page_number(id) % EXTENT_PAGES) & 1) != 0;
}

bool salvage_has_newer(const Store *s, ObjId object)
{
    uint64_t count;
    return u64map_get(&s->survey->newer_by_object, object.v, &count);
}

const U64Map *salvage_first_pages(const Store *s)
{
    return &s->survey->first_pages;
}

PageId salvage_header_of(const Store *s, ObjId object)
{
    PageId address = PAGE_NONE;
    (void)u64map_get(&s->survey->addresses, object.v, &address.v);
    return address;
}

static bool may_keep_slot(const Survey *v, ObjectRef ref)
{
    uint64_t owner = ref.id.v;
    (void)u64map_get(&v->slot_owners, ref.header.v, &owner);
    return owner == ref.id.v && page_number(object_home(ref)) / EXTENT_PAGES < v->n_extents;
}

PageId salvage_header_page(const Store *s, ObjectRef ref)
{
    PageId header = PAGE_NONE;
    if (s->survey != NULL && may_keep_slot(s->survey, ref)) {
        (void)u64map_get(&s->survey->headers, ref.id.v, &header.v);
    }
    return header;
}

static size_t first_run_of(const Survey *v, ObjId object)
{
    size_t low = 0, high = v->runs.n;
    while (low < high) {
        const size_t mid = low + (high - low) / 2;
        if (v->runs.v[mid].object < object.v) {
            low = mid + 1;
        } else {
            high = mid;
        }
    }
    return low;
}

static Status each_table_page(Ctx *cx, const Survey *v, ObjId object, bool newer, SalvagePageFn *fn, void *arg)
{
    for (size_t i = first_run_of(v, object); i < v->runs.n && v->runs.v[i].object == object.v; i++) {
        const TableRun *run = &v->runs.v[i];
        uint64_t pages = run->pages & (newer ? v->newer[run->extent] : ~v->newer[run->extent]);
        for (; pages != 0; pages &= pages - 1) {
            TRY(fn(arg, cx, extent_page(run->extent, (unsigned)__builtin_ctzll(pages))));
        }
    }
    return ST_OK;
}

Status salvage_table_pages(Ctx *cx, Store *s, ObjId object, SalvagePageFn *fn, void *arg)
{
    TRY(each_table_page(cx, s->survey, object, true, fn, arg));
    return each_table_page(cx, s->survey, object, false, fn, arg);
}

uint64_t salvage_count_table_pages(const Survey *v, ObjId object)
{
    uint64_t pages = 0;
    for (size_t i = first_run_of(v, object); i < v->runs.n && v->runs.v[i].object == object.v; i++) {
        pages += (uint64_t)__builtin_popcountll(v->runs.v[i].pages);
    }
    return pages;
}
