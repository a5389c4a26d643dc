/*
 * txn/freeze/freeze_extent.c: deciding about one extent of a table, and freezing it.
 *
 * The pages are copied one by one and encoded with no latch held. Storage then freezes those that have not changed since.
 */
#include "txn/freeze/freeze_extent.h"

#include "access/encoded/row_group.h"
#include "base/try.h"
#include "storage/pool/damage.h"

enum {
    NEW_PAGES_MIN = GROUP_PAGES / 4, /* for fewer, an extent is not encoded, or encoded again */
    ARENA_BYTES = 512 * 1024,
};

/* What the pages of an extent are like. */
typedef struct Survey {
    uint64_t takeable; /* among those that are not frozen, or are patched */
    uint64_t unfit;    /* the others of them */
    unsigned n_mixed;  /* of these, with rows of several transactions */
    Lsn newest;        /* LSN_MAX: a page has versions */
} Survey;

static int count(uint64_t pages)
{
    return __builtin_popcountll(pages);
}

static bool is_takeable(BufFrame *f, const FreezeRule *rule)
{
    const uint8_t *page = buf_page(f);
    return row_group_takes(page) && (rule->everything || buf_is_frozen(f) || row_group_page_is_dense(page));
}

/* A page with versions is not read: a large transaction may keep many for long. */
static Status survey_page(Ctx *cx, StoreObject *o, PageId id, const FreezeRule *rule, unsigned index, Survey *io)
{
    BufFrame *f = NULL;
    TRY(buf_fix_versions(cx, object_store(o), id, &f));
    const bool has_versions = buf_versions(f) != NULL;
    buf_unfix_versions(f);
    if (has_versions) {
        io->newest = LSN_MAX;
        return ST_OK;
    }
    TRY(buf_fix(cx, object_store(o), id, object_ref(o).id, LATCH_SHARED, &f));
    if (page_header_const(buf_page(f))->type == PAGE_TABLE) {
        io->newest = lsn_max(io->newest, buf_page_lsn(f));
    }
    if (is_takeable(f, rule)) {
        io->takeable |= UINT64_C(1) << index;
        io->n_mixed += !buf_is_frozen(f) && !row_group_page_is_uniform(buf_page(f));
    } else {
        io->unfit |= UINT64_C(1) << index;
    }
    buf_unfix(f);
    return ST_OK;
}

/* Ends at the first page that is too warm. */
static Status survey(Ctx *cx, StoreObject *o, uint32_t start, uint64_t unchanged, const FreezeRule *rule, Lsn cold,
                     Survey *out_survey)
{
    const ExtentView view = object_extent_view(o, start);
    Survey s = {0};
    ReadAhead ahead = {0};
    for (uint64_t left = ~(view.rowless | unchanged); left != 0 && lsn_le(s.newest, cold); left &= left - 1) {
        const unsigned i = (unsigned)__builtin_ctzll(left);
        if (s.takeable != 0) {
            object_read_ahead(cx, o, &ahead, start + i);
        }
        TRY(survey_page(cx, o, (PageId){view.first_page.v + i}, rule, i, &s));
    }
    *out_survey = s;
    return ST_OK;
}

/* Takes the pages out of *io_pages that are no longer fit. */
static Status copy_pages(Ctx *cx, StoreObject *o, uint32_t start, Arena *arena, const uint8_t **out_copies,
                         uint64_t *io_pages)
{
    const PageId first = object_extent_view(o, start).first_page;
    for (uint64_t left = *io_pages; left != 0; left &= left - 1) {
        const unsigned i = (unsigned)__builtin_ctzll(left);
        uint8_t *copy = arena_alloc(arena, PAGE_BYTES);
        BufFrame *f = NULL;
        if (copy == NULL) {
            return ctx_nomem(cx, PAGE_BYTES);
        }
        TRY(buf_fix(cx, object_store(o), (PageId){first.v + i}, object_ref(o).id, LATCH_SHARED, &f));
        memcpy(copy, buf_page(f), PAGE_BYTES);
        buf_unfix(f);
        out_copies[i] = copy;
        *io_pages &= row_group_takes(copy) ? UINT64_MAX : ~(UINT64_C(1) << i);
    }
    return ST_OK;
}

/* This also brings the row group into the pool at once, for the pages that are rebuilt from it. */
static Status copy_row_group(Ctx *cx, StoreObject *o, uint32_t start, Arena *arena, Str *out_bytes)
{
    GroupReader group;
    uint64_t scannable = 0;
    Status st = group_open(cx, o, start, &(GroupIdentity){0}, &group, &scannable);
    if (st != ST_OK) {
        return st == ST_NOT_FOUND ? ST_OK : st;
    }
    char *copy = arena_alloc(arena, group.bytes);
    st = copy != NULL ? group_read(cx, &group, 0, group.bytes, copy) : ctx_nomem(cx, group.bytes);
    *out_bytes = (Str){copy, group.bytes};
    group_close(&group);
    return st;
}

static bool is_worth_it(uint64_t pages, uint64_t unchanged, size_t bytes, const FreezeRule *rule)
{
    const size_t raw_bytes = (size_t)count(pages) * PAGE_BYTES;
    if (bytes > GROUP_BYTES_MAX) {
        return false;
    }
    return rule->everything ? (pages & ~unchanged) != 0
                            : count(pages) >= count(unchanged) + NEW_PAGES_MIN && bytes <= raw_bytes - raw_bytes / 8;
}

static Status encode(Ctx *cx, StoreObject *o, uint32_t start, uint64_t pages, uint64_t unchanged,
                     const FreezeRule *rule, Arena *arena)
{
    const uint8_t *copies[GROUP_PAGES] = {0};
    const Lsn as_of = wal_end(object_store(o));
    Str previous = {0}, bytes = {0};
    TRY(copy_row_group(cx, o, start, arena, &previous));
    TRY(copy_pages(cx, o, start, arena, copies, &pages));
    TRY(pages != 0 ? row_group_encode(cx, arena, copies, previous, &pages, &bytes) : ST_OK);
    return is_worth_it(pages, unchanged, bytes.len, rule) ? group_freeze(cx, o, start, pages, as_of, bytes)
                                                          : groups_free_unused(cx, o, start);
}

static Status freeze_surveyed(Ctx *cx, StoreObject *o, uint32_t start, const Survey *s, uint64_t frozen,
                              const FreezeRule *rule)
{
    Arena arena;
    /* A row group cannot have a page that deletes have emptied, so that would thaw. */
    const bool takes_disk = !rule->everything && count(s->unfit & frozen) > count(s->takeable & ~frozen);
    if (takes_disk || count(s->takeable) < (rule->everything ? 1 : NEW_PAGES_MIN)) {
        return groups_free_unused(cx, o, start);
    }
    arena_init(&arena, cx->budget, ARENA_BYTES);
    const Status st = encode(cx, o, start, s->takeable | frozen, frozen & ~(s->takeable | s->unfit), rule, &arena);
    arena_done(&arena);
    return st;
}

static Status freeze_if_cold(Ctx *cx, StoreObject *o, uint32_t start, const FreezeRule *rule)
{
    const Lsn now = wal_end(object_store(o));
    const ExtentAge age = object_extent_age(o, start);
    Survey s = {0};
    if (age.frozen != 0 && !rule->replaces) {
        return ST_OK;
    }
    TRY(survey(cx, o, start, age.frozen & ~age.patched, rule, age.is_mixed ? rule->long_cold : rule->cold, &s));
    const bool is_whole = lsn_le(s.newest, age.is_mixed ? rule->long_cold : rule->cold);
    const bool is_mixed = is_whole ? (int)s.n_mixed * 4 > count(s.takeable) : age.is_mixed;
    object_note_age(o, start, lsn_min(s.newest, now), is_mixed);
    if (!is_whole || (is_mixed && (rule->long_cold.v == 0 || lsn_lt(rule->long_cold, s.newest)))) {
        return ST_OK;
    }
    TRY(freeze_surveyed(cx, o, start, &s, age.frozen, rule));
    return extent_settle(cx, o, start, now);
}

Status freeze_extent(Ctx *cx, StoreObject *o, uint32_t start, const FreezeRule *rule, bool *out_worked)
{
    const ExtentAge age = object_extent_age(o, start);
    const Lsn cold = age.is_mixed ? rule->long_cold : rule->cold;
    *out_worked = (!age.is_settled || rule->looks_again) && cold.v != 0 && lsn_le(age.changed, cold);
    if (!*out_worked || !object_freezing_begin(o)) {
        return ST_OK;
    }
    Status st = freeze_if_cold(cx, o, start, rule);
    if (status_is_damage(st) || st == ST_INTERNAL) { /* it stays as it is, and its readers get the error */
        log_error(store_log_sink(object_store(o)), LOG_WARNING, cx->err, "encoding an extent");
        err_clear(cx->err);
        st = extent_settle(cx, o, start, LSN_MAX);
    }
    object_freezing_end(o);
    return st;
}
