/*
 * storage/salvage/salvage_judge.c: whether an object can stay as it is, by its map and by what the survey has found.
 */
#include "base/try.h"
#include "storage/frozen/frozen_int.h"
#include "storage/salvage/salvage_int.h"
#include "storage/object/slots_int.h"

/* Of the pages that an object's map has in use. */
typedef struct PageCounts {
    uint64_t lost, of_table, of_groups;
} PageCounts;

static Status count_pages(Ctx *cx, StoreObject *o, PageCounts *io_counts)
{
    ReadAhead ahead = {0};
    for (uint32_t ordinal = 0; ordinal < object_page_count(o); ordinal++) {
        PageId id;
        BufFrame *f;
        if (!object_page_at(o, ordinal, &id)) {
            continue;
        }
        object_read_ahead(cx, o, &ahead, ordinal);
        Status st = buf_fix(cx, o->store, id, o->ref.id, LATCH_SHARED, &f);
        if (st == ST_OK) {
            io_counts->of_table += page_header_const(buf_page(f))->type == PAGE_TABLE;
            io_counts->of_groups += page_header_const(buf_page(f))->type == PAGE_GROUP;
            buf_unfix(f);
        } else if (st == ST_CORRUPTED) {
            err_clear(cx->err);
            io_counts->lost++;
        } else {
            return st;
        }
    }
    return ST_OK;
}

/* A file that was cut short may have lost extents that had no page in use yet. */
static bool reaches_beyond_file(const StoreObject *o, uint32_t n_extents)
{
    bool beyond = false;
    for (uint32_t i = 0; i < o->n_extents; i++) {
        beyond |= o->extents[i].extent >= n_extents;
    }
    for (uint32_t i = 0; i < o->n_singles; i++) {
        beyond |= page_number(o->singles[i]) / EXTENT_PAGES >= n_extents;
    }
    return beyond;
}

/* A page that a table has freed is blank or erased (Q3), so its map has all that the survey has found. */
static bool contradicts_survey(const StoreObject *o, const PageCounts *counts)
{
    const Survey *v = o->store->survey;
    uint64_t group_pages = 0;
    for (uint32_t i = 0; i < o->n_extents; i++) {
        group_pages += frozen_get(o->store, o->extents[i].extent).group_pages;
    }
    return salvage_count_table_pages(v, o->ref.id) > counts->of_table || group_pages != counts->of_groups;
}

/* ---- space that is claimed twice ---- */

/* Pages that are reserved and not in use bear no owner, so only the maps tell of a conflict. */
typedef struct Claimant {
    Survey *survey;
    bool has_conflict, lacks_memory;
} Claimant;

static void claim(Claimant *c, U64Map *claims, uint64_t key, uint64_t owner)
{
    uint64_t first = owner;
    c->lacks_memory |= !u64map_get(claims, key, &first) && !u64map_put(claims, key, owner);
    c->has_conflict |= first != owner;
}

static void claim_page(Claimant *c, PageId page, uint64_t owner)
{
    claim(c, &c->survey->page_claims, page.v, owner);
    claim(c, &c->survey->extent_claims, extent_of(page), 0);
}

static Status claim_space(Ctx *cx, const StoreObject *o, bool *out_has_conflict)
{
    Claimant c = {.survey = o->store->survey};
    const uint64_t id = o->ref.id.v;
    if (object_has_slot(o->ref)) {
        claim_page(&c, object_home(o->ref), 0);
        claim(&c, &c.survey->page_claims, o->ref.header.v, id);
    }
    if (object_header(o).v != 0) {
        claim_page(&c, object_header(o), id);
    }
    for (uint32_t i = 0; i < o->n_singles; i++) {
        claim_page(&c, o->singles[i], id);
    }
    for (size_t i = 0; i < o->maps.n; i++) {
        claim_page(&c, o->maps.v[i], id);
    }
    for (uint32_t i = 0; i < o->n_extents; i++) {
        if (o->extents[i].extent != EXTENT_GAP) {
            claim(&c, &c.survey->extent_claims, o->extents[i].extent, id);
        }
    }
    *out_has_conflict = c.has_conflict;
    return c.lacks_memory ? ctx_nomem(cx, sizeof id) : ST_OK;
}

/* ---- the verdict ---- */

static Status judge(Ctx *cx, StoreObject *o, ObjectDamage *out_damage)
{
    const Survey *v = o->store->survey;
    PageCounts counts = {0};
    uint64_t unused;
    TRY(count_pages(cx, o, &counts));
    ObjectDamage d = {.map = o->mapless || (counts.lost == 0 && reaches_beyond_file(o, v->n_extents)),
                      .lost = counts.lost};
    (void)u64map_get(&v->newer_by_object, o->ref.id.v, &d.newer);
    d.is_mixed =
        u64map_get(&v->mixed, o->ref.id.v, &unused) || (!object_is_damaged(&d) && contradicts_survey(o, &counts));
    TRY(object_is_damaged(&d) ? ST_OK : claim_space(cx, o, &d.is_mixed));
    *out_damage = d;
    return ST_OK;
}

Status salvage_judge(Ctx *cx, Store *s, ObjectRef ref, ObjectDamage *out_damage)
{
    StoreObject *o;
    TRY(object_open(cx, s, ref, &o));
    const Status st = judge(cx, o, out_damage);
    object_close(o);
    return st;
}
