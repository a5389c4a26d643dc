/*
 * storage/frozen/salvage.c: which pages of a damaged store are frozen.
 *
 * An extent map that is valid tells it, provided the log is whole and the file agrees. Otherwise the newest row group of the extent does: each of its pages
 * is taken as frozen unless the file has a later state of it. If a crash has left that row group partly written, no hole has been
 * punched for it (N7), and the pages in the file count, with those of the row group that it was to replace.
 */
#include "storage/frozen/frozen_int.h"

#include "base/try.h"
#include "storage/salvage/salvage_int.h"
#include "storage/seal/page_seal.h"

typedef struct Guess {
    ExtentEntry entry; /* from the row group whose pages had no change beyond: */
    uint64_t as_of;
} Guess;

typedef struct FoundGroup {
    bool is_mapped; /* the extent's map is valid, and has this entry: */
    ExtentEntry mapped;
    Guess newest, previous;
} FoundGroup;

static size_t found_bytes(const Survey *v)
{
    return ((size_t)v->n_extents + 1) * sizeof *v->groups;
}

Status frozen_survey_begin(Ctx *cx, Store *s)
{
    s->survey->groups = mem_alloc0(s->budget, found_bytes(s->survey));
    return s->survey->groups != NULL ? ST_OK : ctx_nomem(cx, found_bytes(s->survey));
}

void frozen_survey_end(Store *s)
{
    mem_free(s->budget, s->survey->groups, s->survey->groups != NULL ? found_bytes(s->survey) : 0);
}

void frozen_survey_page(Store *s, const uint8_t *page)
{
    const Survey *v = s->survey;
    const GroupHead *h = group_head(page);
    if (h->head.type == PAGE_EXTENT_MAP) {
        const uint32_t first = extent_of((PageId){h->head.id});
        for (uint32_t extent = first; extent < first + MAP_EXTENTS && extent < v->n_extents; extent++) {
            v->groups[extent].is_mapped = true;
            v->groups[extent].mapped = extent_entry(page, extent);
        }
    } else if (group_head_ok(page) && h->extent < v->n_extents) {
        FoundGroup *found = &v->groups[h->extent];
        Guess guess = {.entry = {.owner = h->head.object,
                                 .used = group_is_whole(h) ? h->pages : 0,
                                 .state = EXTENT_OWNED,
                                 .flags = group_patch_bytes(h) > 0 ? EXTENT_PATCHES : 0,
                                 .group_pages = (uint8_t)(h->n_parts + 1)},
                       .as_of = h->as_of};
        entry_set_group(&guess.entry, (PageId){h->head.id});
        if (guess.as_of >= found->newest.as_of) {
            found->previous = found->newest;
            found->newest = guess;
        } else if (guess.as_of >= found->previous.as_of) {
            found->previous = guess;
        }
    }
}

static Status read_page(Ctx *cx, Store *s, PageId id, uint8_t *page)
{
    if (extent_of(id) >= s->survey->n_extents) {
        memset(page, 0, PAGE_BYTES);
        return ST_OK;
    }
    return file_read(s->data, page, PAGE_BYTES, page_number(id) * PAGE_BYTES, cx->err);
}

/* Is the place of one of the row group's parts still empty, as it was before, or used again? A damaged part may have been written. */
static Status lacks_part(Ctx *cx, Store *s, const Guess *found, uint8_t *page, bool *out_lacks)
{
    bool lacks = false;
    TRY(read_page(cx, s, entry_group(&found->entry), page));
    const bool is_readable = page_unseal(s->keyring, page) == UNSEALED_OK && group_head_ok(page);
    const GroupHead head = *group_head(page);
    for (uint32_t i = 0; is_readable && !lacks && i < head.n_parts && i < group_parts_for(head.bytes); i++) {
        const PageId id = {head.parts[i]};
        TRY(read_page(cx, s, id, page));
        lacks = page_all_zero(page) || (page_valid(page, id) && page_unseal(s->keyring, page) == UNSEALED_OK &&
                                        (page_header_const(page)->lsn < found->as_of || !group_has_part(&head, page)));
    }
    *out_lacks = lacks;
    return ST_OK;
}

/* A page that is damaged may be a later state, so only a hole or an earlier state counts as frozen. */
static Status leave_out_thawed(Ctx *cx, Store *s, uint32_t extent, Guess *found, uint8_t *page, bool *out_is_partial)
{
    bool is_partial = true;
    TRY(found->entry.used != 0 ? lacks_part(cx, s, found, page, &is_partial) : ST_OK);
    *out_is_partial = is_partial;
    for (uint64_t left = found->entry.used; left != 0; left &= left - 1) {
        const PageId id = extent_page(extent, (unsigned)__builtin_ctzll(left));
        TRY(read_page(cx, s, id, page));
        const bool is_superseded = !is_partial && page_valid(page, id) && page_header_const(page)->lsn <= found->as_of;
        if (!page_all_zero(page) && !is_superseded) {
            found->entry.used &= ~page_bit(id);
        }
    }
    return ctx_poll(cx);
}

static Status guess_entry(Ctx *cx, Store *s, uint32_t extent, FoundGroup *found, uint8_t *page)
{
    bool is_partial = false;
    TRY(leave_out_thawed(cx, s, extent, &found->newest, page, &is_partial));
    found->mapped = found->newest.entry;
    if (is_partial && found->previous.entry.owner == found->newest.entry.owner) {
        TRY(leave_out_thawed(cx, s, extent, &found->previous, page, &is_partial));
        found->mapped = !is_partial && found->previous.entry.used != 0 ? found->previous.entry : found->mapped;
    }
    return ST_OK;
}

/* Does the guess find rows where the map leads to a hole, to a row group that is not there, or to an older state? */
static Status guess_finds_more(Ctx *cx, Store *s, uint32_t extent, const FoundGroup *found, const ExtentEntry *mapped,
                               uint8_t *page, bool *out_finds)
{
    const ExtentEntry *guess = &found->mapped;
    bool finds = (mapped->used & guess->used) != 0 &&
                 !page_eq(entry_group(mapped), entry_group(&found->newest.entry)) &&
                 !page_eq(entry_group(mapped), entry_group(&found->previous.entry));
    for (uint64_t left = mapped->used ^ guess->used; left != 0 && !finds; left &= left - 1) {
        const PageId id = extent_page(extent, (unsigned)__builtin_ctzll(left));
        TRY(read_page(cx, s, id, page));
        finds = (guess->used & page_bit(id)) != 0 ? page_all_zero(page) : page_valid(page, id);
    }
    *out_finds = finds;
    return ST_OK;
}

/* A lost write leaves a map and pages that are intact, but of different times. */
static Status verify_entry(Ctx *cx, Store *s, uint32_t extent, FoundGroup *found, uint8_t *page)
{
    const ExtentEntry mapped = found->mapped;
    bool is_mixed = false;
    if (mapped.state != EXTENT_OWNED && mapped.state != EXTENT_FREE) {
        return ST_OK;
    }
    TRY(guess_entry(cx, s, extent, found, page));
    const uint64_t owner = mapped.state == EXTENT_OWNED ? mapped.owner : found->mapped.owner;
    if (found->mapped.owner != owner) { /* the row group of a table that was dropped */
        found->mapped = (ExtentEntry){0};
    }
    TRY(guess_finds_more(cx, s, extent, found, &mapped, page, &is_mixed));
    found->mapped = is_mixed ? found->mapped : mapped;
    found->mapped.flags |= found->newest.entry.flags;
    return !is_mixed || u64map_put(&s->survey->mixed, owner, 0) ? ST_OK : ctx_nomem(cx, sizeof owner);
}

Status frozen_survey_decide(Ctx *cx, Store *s, bool is_log_whole, uint8_t *page)
{
    Survey *v = s->survey;
    for (uint32_t extent = 0; extent < v->n_extents; extent++) {
        FoundGroup *found = &v->groups[extent];
        TRY(found->is_mapped && is_log_whole ? verify_entry(cx, s, extent, found, page)
                                             : guess_entry(cx, s, extent, found, page));
        const ExtentEntry *e = &found->mapped;
        if (e->state == EXTENT_OWNED && e->used != 0 && !VEC_PUSH(&v->runs, ((TableRun){e->owner, e->used, extent}))) {
            return ctx_nomem(cx, sizeof(TableRun));
        }
    }
    return ST_OK;
}

void frozen_load_surveyed(Store *s)
{
    for (uint32_t extent = 0; extent < s->survey->n_extents; extent++) {
        if (s->survey->groups[extent].mapped.state == EXTENT_OWNED) {
            frozen_load(s, extent, &s->survey->groups[extent].mapped, false);
        }
    }
}

static Status log_entry(Ctx *cx, Store *s, uint32_t extent, const ExtentEntry *entry)
{
    const OpNeed need = {.wal_bytes = wal_record_bytes(1, sizeof(GroupChange)), .frames = 1};
    EntryEdit edit = {.extent = extent, .change = {.index = extent % MAP_EXTENTS, .entry = *entry}};
    LogPage pages[1];
    StoreOp op;
    TRY(op_begin(cx, s, &need, &op));
    const Status st = buf_fix(cx, s, extent_map_page(extent), OBJ_NONE, LATCH_EXCLUSIVE, &edit.map);
    if (st == ST_OK) {
        (void)entry_edit_log(&op, &edit, pages, 0);
    }
    op_end(&op);
    return st;
}

Status frozen_restore_entries(Ctx *cx, Store *s, const ExtentEntry *claims)
{
    for (uint32_t extent = 0; extent < s->survey->n_extents; extent++) {
        const ExtentEntry *e = &s->survey->groups[extent].mapped;
        frozen_forget(s, extent);
        if (e->state == EXTENT_OWNED && e->group_pages > 0 && claims[extent].state == EXTENT_OWNED &&
            claims[extent].owner == e->owner) {
            frozen_load(s, extent, e, true);
            TRY(log_entry(cx, s, extent, e));
        }
    }
    return ST_OK;
}
