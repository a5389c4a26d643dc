/*
 * catalog/shard/groups.c: lists of groups, the rows of rdb_group, and the lock on the members (see groups.h).
 */
#include "catalog/shard/groups.h"

#include "base/try.h"
#include "catalog/catalog_int.h"

/* ---- lists ---- */

/* Where the group stands, or would. */
static uint32_t position_of(const GroupList *list, GroupId group)
{
    uint32_t at = 0;
    while (at < list->n && list->v[at] < group) {
        at++;
    }
    return at;
}

bool group_list_has(const GroupList *list, GroupId group)
{
    const uint32_t at = position_of(list, group);
    return at < list->n && list->v[at] == group;
}

void group_list_add(GroupList *list, GroupId group)
{
    if (group_list_has(list, group)) {
        return;
    }
    const uint32_t at = position_of(list, group);
    ASSERT(list->n < GROUPS_MAX);
    memmove(list->v + at + 1, list->v + at, (list->n++ - at) * sizeof group);
    list->v[at] = group;
}

void group_list_remove(GroupList *list, GroupId group)
{
    if (group_list_has(list, group)) {
        const uint32_t at = position_of(list, group);
        memmove(list->v + at, list->v + at + 1, (--list->n - at) * sizeof group);
    }
}

/* ---- rows ---- */

static Status group_rows(Ctx *cx, CatView *v, CatRowSet *out_rows)
{
    const Status st = cat_find(cx, v, rdb_group_id_index, NULL, 0, out_rows);
    if (st == ST_OBJECT_NOT_IN_PREREQUISITE_STATE && v->catalog->stale_format != 0) {
        err_clear(cx->err); /* the leader runs an older version, which has no groups */
        *out_rows = (CatRowSet){0};
        return ST_OK;
    }
    return st;
}

Status catalog_groups(Ctx *cx, CatView *v, CatGroup **out_groups, uint32_t *out_n)
{
    CatRowSet set;
    TRY(group_rows(cx, v, &set));
    CatGroup *groups = ARENA_ARRAY(cx->arena, CatGroup, set.n + 1U);
    if (groups == NULL) {
        return ctx_nomem(cx, set.n * sizeof *groups);
    }
    for (uint32_t i = 0; i < set.n; i++) {
        const HeapValue *row = set.rows[i].values;
        groups[i] = (CatGroup){row[rdb_group_id].u32, (GroupState)row[rdb_group_state].u32, row[rdb_group_founder].u32};
    }
    *out_groups = groups;
    *out_n = set.n;
    return ST_OK;
}

static CatKey members_key(void)
{
    return (CatKey){.kind = ENTRY_USER_ROWS, .oid = cat_table_defs[CAT_rdb_group].oid};
}

Status catalog_put_group(Ctx *cx, CatView *v, const CatGroup *group)
{
    const HeapValue values[] = {[rdb_group_id] = cat_int4((int32_t)group->id),
                                [rdb_group_state] = cat_int4((int32_t)group->state),
                                [rdb_group_founder] = cat_int4((int32_t)group->founder)};
    const CatKey key = members_key();
    CatRow row;
    ASSERT(group->id > GROUP_HOME);
    TRY(cat_changed(cx, v, &key));
    TRY(cat_find_one(cx, v, rdb_group_id_index, &values[rdb_group_id], 1, &row));
    return row.values != NULL ? cat_update(cx, v, CAT_rdb_group, &row, values)
                              : cat_insert(cx, v, CAT_rdb_group, values);
}

/* ---- members ---- */

/* The entry has a row for each member but home, with the id alone. */
static Status load_members(Ctx *cx, CatView *v, CatEntry *e)
{
    CatGroup *groups = NULL;
    uint32_t n = 0;
    TRY(catalog_groups(cx, v, &groups, &n));
    CatRow *rows = ARENA_ARRAY(&e->arena, CatRow, GROUPS_MAX);
    HeapValue *ids = ARENA_ARRAY(&e->arena, HeapValue, GROUPS_MAX);
    if (rows == NULL || ids == NULL) {
        return ctx_nomem(cx, GROUPS_MAX * sizeof *ids);
    }
    e->rows.rows = rows;
    for (uint32_t i = 0; i < n; i++) {
        if (groups[i].state != GROUP_ACTIVE && groups[i].state != GROUP_DRAINING) {
            continue;
        }
        if (e->rows.n == GROUPS_MAX - 1) {
            return err_set(cx->err, ST_CORRUPTED, "the cluster has more than %d groups", GROUPS_MAX);
        }
        *ids = cat_int4((int32_t)groups[i].id);
        rows[e->rows.n++].values = ids++;
    }
    return ST_OK;
}

static Status load_members_consistently(Ctx *cx, CatView *v, CatEntry *e)
{
    return load_consistently(cx, v, e, load_members);
}

Status catalog_member_groups(Ctx *cx, CatView *v, GroupList *out_members)
{
    const CatKey key = members_key();
    CatEntry *e = NULL;
    TRY(cat_entry(cx, v, &key, load_members_consistently, &e));
    *out_members = (GroupList){.n = 1, .v = {GROUP_HOME}};
    for (uint32_t i = 0; i < e->rows.n; i++) {
        group_list_add(out_members, e->rows.rows[i].values->u32);
    }
    cache_release(e);
    return ST_OK;
}

LockTag catalog_members_tag(void)
{
    return lock_tag_object(0, cat_table_defs[CAT_rdb_group].oid, 0);
}

Status catalog_lock_members(Ctx *cx, CatView *v, bool is_exclusive)
{
    const LockTag tag = catalog_members_tag();
    return lock_acquire(cx, txn_lock_owner(v->txn), &tag, is_exclusive ? LOCK_EXCLUSIVE : LOCK_SHARE, LOCK_WAIT, -1);
}
