/*
 * catalog/rights/role_set.c: see role_set.h.
 */
#include "catalog/rights/role_set.h"

#include "base/sort.h"
#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/rights/membership.h"

typedef struct OidList {
    Oid *v;
    uint32_t n;
} OidList;

/* CatEntry.content of an ENTRY_ROLES. */
typedef struct RoleLists {
    OidList by_distance;
    OidList by_oid;
    OidList administered; /* by OID */
} RoleLists;

/* ---- the walk ---- */

typedef struct Walk {
    CatMembership how;
    U64Map seen;
    VEC(Oid) roles;
    VEC(Oid) administered;
} Walk;

static Status reach(Ctx *cx, Walk *w, Oid role)
{
    uint64_t ignored;
    if (u64map_get(&w->seen, role, &ignored)) {
        return ST_OK;
    }
    return u64map_put(&w->seen, role, 0) && VEC_PUSH(&w->roles, role) ? ST_OK : ctx_nomem(cx, sizeof role);
}

/* Adds the roles that were granted to `member` itself. */
static Status add_granted(Ctx *cx, CatView *v, Walk *w, Oid member)
{
    const HeapValue key = cat_oid(member);
    CatObject attributes = {0};
    CatRowSet set;
    TRY(cat_find(cx, v, pg_auth_members_member_role_index, &key, 1, &set));
    if (set.n > 0 && w->how == CAT_PRIVILEGED) {
        TRY(catalog_object(cx, v, CAT_ROLE, member, &attributes));
    }
    for (uint32_t i = 0; i < set.n; i++) {
        const HeapValue *row = set.rows[i].values;
        const Oid role = cat_get_oid(&row[pg_auth_members_roleid]);
        MembershipOptions options = {0};
        if (row[pg_auth_members_admin_option].u8 && !VEC_PUSH(&w->administered, role)) {
            return ctx_nomem(cx, sizeof role);
        }
        if (w->how != CAT_GRANTED) {
            TRY(catalog_membership_options(cx, v, role, member, &options));
        }
        const bool counts =
            w->how == CAT_PRIVILEGED ? membership_inherits(options, attributes.inherit) : !options.no_set;
        if (counts) {
            TRY(reach(cx, w, role));
        }
    }
    return ST_OK;
}

static Status walk(Ctx *cx, CatView *v, Walk *w, Oid member)
{
    TRY(reach(cx, w, member));
    for (size_t i = 0; i < w->roles.n; i++) { /* The list grows meanwhile. */
        const ArenaMark mark = arena_mark(cx->arena);
        TRY(add_granted(cx, v, w, w->roles.v[i]));
        arena_rewind(cx->arena, mark);
    }
    return ST_OK;
}

/* ---- the entry ---- */

static int by_oid(const void *left, const void *right, void *unused)
{
    const Oid x = *(const Oid *)left, y = *(const Oid *)right;
    (void)unused;
    return (x > y) - (x < y);
}

static Status copy_list(Ctx *cx, Arena *arena, const Oid *oids, size_t n, OidList *out)
{
    *out = (OidList){n > 0 ? arena_copy(arena, oids, n * sizeof *oids) : NULL, (uint32_t)n};
    return n == 0 || out->v != NULL ? ST_OK : ctx_nomem(cx, n * sizeof *oids);
}

static Status copy_sorted(Ctx *cx, Arena *arena, const Oid *oids, size_t n, OidList *out)
{
    TRY(copy_list(cx, arena, oids, n, out));
    return n > 1 ? sort_array(cx, out->v, n, sizeof *oids, by_oid, NULL) : ST_OK;
}

static Status keep_lists(Ctx *cx, const Walk *w, CatEntry *e)
{
    RoleLists *lists = ARENA_NEW(&e->arena, RoleLists);
    if (lists == NULL) {
        return ctx_nomem(cx, sizeof *lists);
    }
    e->content = lists;
    TRY(copy_list(cx, &e->arena, w->roles.v, w->roles.n, &lists->by_distance));
    TRY(copy_sorted(cx, &e->arena, w->roles.v, w->roles.n, &lists->by_oid));
    return copy_sorted(cx, &e->arena, w->administered.v, w->administered.n, &lists->administered);
}

static Status load_roles(Ctx *cx, CatView *v, CatEntry *e)
{
    Walk w = {
        .how = (CatMembership)e->name[0], .roles = {.budget = cx->budget}, .administered = {.budget = cx->budget}};
    u64map_init(&w.seen, cx->budget);
    Status st = walk(cx, v, &w, e->oid);
    if (st == ST_OK) {
        st = keep_lists(cx, &w, e);
    }
    u64map_done(&w.seen);
    VEC_DONE(&w.roles);
    VEC_DONE(&w.administered);
    return st;
}

/* ---- sets ---- */

static bool list_has(const OidList *sorted, Oid oid)
{
    uint32_t low = 0, high = sorted->n;
    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;
        if (sorted->v[middle] < oid) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low < sorted->n && sorted->v[low] == oid;
}

/* pg_database_owner is a member of no role, so nothing comes with it. */
static Status add_database_owner(Ctx *cx, CatView *v, CatMembership how, RoleSet *io_set)
{
    CatObject database = {0}, owner = {.inherit = true};
    if (v->database != 0) {
        TRY(catalog_object(cx, v, CAT_DATABASE, v->database, &database));
    }
    if (database.oid == 0 || !role_set_has(io_set, database.owner) || role_set_has(io_set, ROLE_DATABASE_OWNER)) {
        return ST_OK;
    }
    if (how == CAT_PRIVILEGED) {
        TRY(catalog_object(cx, v, CAT_ROLE, database.owner, &owner));
    }
    io_set->has_database_owner = owner.inherit;
    io_set->n += owner.inherit;
    return ST_OK;
}

Status role_set_open(Ctx *cx, CatView *v, Oid member, CatMembership how, RoleSet *out_set)
{
    const char name = (char)how;
    const CatKey key = {.kind = ENTRY_ROLES, .oid = member, .name = {&name, 1}}, source = memberships_key();
    RoleSet set = {0};
    TRY(cat_derived_entry(cx, v, &key, &source, load_roles, &set.entry));
    set.lists = set.entry->content;
    set.n = set.lists->by_distance.n;
    const Status st = add_database_owner(cx, v, how, &set);
    if (st != ST_OK) {
        role_set_close(&set);
        return st;
    }
    *out_set = set;
    return ST_OK;
}

void role_set_close(RoleSet *set)
{
    cache_release(set->entry);
    *set = (RoleSet){0};
}

bool role_set_has(const RoleSet *set, Oid role)
{
    return (role == ROLE_DATABASE_OWNER && set->has_database_owner) || list_has(&set->lists->by_oid, role);
}

Oid role_set_at(const RoleSet *set, uint32_t index)
{
    ASSERT(index < set->n);
    return index < set->lists->by_distance.n ? set->lists->by_distance.v[index] : ROLE_DATABASE_OWNER;
}

bool role_set_administers(const RoleSet *set, Oid role)
{
    return list_has(&set->lists->administered, role);
}
