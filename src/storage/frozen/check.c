/*
 * storage/frozen/check.c: verifies that an object's row groups, its extents' entries and their copy in memory agree.
 *
 * That each frozen page can be rebuilt shows when store_check reads it.
 */
#include "storage/frozen/frozen_int.h"

#include <stdio.h>

#include "base/try.h"

static const char *judge_head(const uint8_t *page, uint32_t extent, uint32_t start, const ExtentEntry *entry)
{
    const GroupHead *h = group_head(page);
    if (!group_head_ok(page) || h->extent != extent || h->start != start) {
        return "names a page that does not begin its row group";
    }
    if (h->n_parts + 1 > entry->group_pages) {
        return "miscounts the pages of its row group";
    }
    if (group_patch_bytes(h) > 0 && (entry->flags & EXTENT_PATCHES) == 0) {
        return "does not tell that its row group has patches";
    }
    return entry->used != 0 && (!group_is_whole(h) || (entry->used & ~h->pages) != 0)
               ? "has frozen pages that its row group lacks"
               : NULL;
}

static Status judge_spare(Ctx *cx, StoreObject *o, uint32_t extent, uint32_t ordinal, uint32_t n_pages,
                          const char **out_problem)
{
    BufFrame *f = NULL;
    PageId id;
    bool is_sound = object_page_at(o, ordinal, &id);
    if (is_sound) {
        TRY(buf_fix(cx, o->store, id, o->ref.id, LATCH_SHARED, &f));
        const GroupHead *h = group_head(buf_page(f));
        is_sound = group_head_ok(buf_page(f)) && h->extent == extent && h->n_parts + 1 == n_pages;
        buf_unfix(f);
    }
    *out_problem = is_sound ? NULL : "miscounts the pages of its row groups";
    return ST_OK;
}

static Status judge_extent(Ctx *cx, StoreObject *o, uint32_t start, const char **out_problem)
{
    const uint32_t extent = object_extent_at(o, start);
    const FrozenExtent known = frozen_get(o->store, extent);
    BufFrame *f = NULL;
    TRY(buf_fix(cx, o->store, extent_map_page(extent), OBJ_NONE, LATCH_SHARED, &f));
    const ExtentEntry entry = extent_entry(buf_page(f), extent);
    buf_unfix(f);
    if (entry.state != EXTENT_OWNED) {
        return ST_OK; /* store_check reports it */
    }
    if (entry.used != known.frozen || !page_eq(entry_group(&entry), known.group)) {
        *out_problem = "differs from its entry in the extent map";
    } else if (known.group.v == 0) {
        *out_problem = entry.used != 0 || entry.group_pages != 0 ? "has frozen pages, but no row group" : NULL;
    } else {
        TRY(buf_fix(cx, o->store, known.group, o->ref.id, LATCH_SHARED, &f));
        *out_problem = judge_head(buf_page(f), extent, start, &entry);
        const GroupHead *h = group_head(buf_page(f));
        const uint32_t spare = h->spare, spare_pages = entry.group_pages - (h->n_parts + 1);
        buf_unfix(f);
        TRY(*out_problem == NULL && spare_pages > 0 ? judge_spare(cx, o, extent, spare, spare_pages, out_problem)
                                                    : ST_OK);
    }
    return ST_OK;
}

Status frozen_check(Ctx *cx, StoreObject *o, uint64_t group_pages_found, void (*problem)(void *arg, const char *text),
                    void *arg)
{
    char text[160];
    const unsigned long long object = o->ref.id.v;
    for (uint32_t start = GROUP_FIRST_ORDINAL; start < object_page_count(o); start += GROUP_PAGES) {
        const char *wrong = NULL;
        const Status st = judge_extent(cx, o, start, &wrong);
        if (st == ST_CORRUPTED) { /* reported with its page */
            err_clear(cx->err);
            return ST_OK;
        }
        TRY(st);
        if (wrong != NULL) {
            (void)snprintf(text, sizeof text, "extent %u of object %llu %s", object_extent_at(o, start), object, wrong);
            problem(arg, text);
        }
    }
    if (group_pages_found > object_frozen_counts(o).group_pages) {
        (void)snprintf(text, sizeof text, "object %llu has pages of row groups that no extent names", object);
        problem(arg, text);
    }
    return ST_OK;
}
