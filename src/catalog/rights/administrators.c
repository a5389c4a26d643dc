/*
 * catalog/rights/administrators.c: see administrators.h.
 */
#include "catalog/rights/administrators.h"

#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/upgrade/defaults.h"
#include "catalog/upgrade/features.h"

#define MEANING_OF_AUTO "code_privileges.auto"

static Status has_members(Ctx *cx, CatView *v, bool *out_has)
{
    const HeapValue key = cat_oid(ROLE_ADMINISTRATOR);
    CatRowSet members;
    TRY(cat_find(cx, v, pg_auth_members_role_member_index, &key, 1, &members));
    *out_has = members.n > 0;
    return ST_OK;
}

Status catalog_had_administrators(Ctx *cx, CatView *v, bool *out_had)
{
    Str meaning = {0};
    TRY(catalog_default(cx, v, MEANING_OF_AUTO, &meaning));
    if (meaning.p == NULL) {
        return has_members(cx, v, out_had);
    }
    *out_had = true;
    return ST_OK;
}

Status catalog_note_administrator(Ctx *cx, CatView *v, bool *out_is_first)
{
    const LockTag tag = lock_tag_object(0, cat_table_defs[CAT_rdb_default].oid, 0);
    bool had = false;
    TRY(catalog_had_administrators(cx, v, &had));
    if (!had && feature_is_active(v->catalog, FEATURE_STORED_DEFAULTS)) {
        TRY(lock_acquire(cx, txn_lock_owner(v->txn), &tag, LOCK_EXCLUSIVE, LOCK_WAIT, -1));
        TRY(catalog_add_default(cx, v, MEANING_OF_AUTO, "author"));
    }
    *out_is_first = !had;
    return ST_OK;
}

Status note_present_administrators(Ctx *cx, CatView *v)
{
    bool has = false;
    TRY(has_members(cx, v, &has));
    if (!has) {
        return ST_OK;
    }
    log_line(v->catalog->log, LOG_NOTICE,
             "upgrade: pg_administrator has members, so code_privileges = auto means author");
    return catalog_add_default(cx, v, MEANING_OF_AUTO, "author");
}
