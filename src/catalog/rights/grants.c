/*
 * catalog/rights/grants.c: see grants.h.
 */
#include "catalog/rights/grants.h"

#include <stdlib.h>

#include "base/sort.h"
#include "base/try.h"
#include "catalog/catalog_int.h"

typedef struct Securable {
    char kind;
    CatIndexNo by_oid;
    uint8_t owner, acl; /* columns */
} Securable;

static const Securable SECURABLES[] = {
    {'r', pg_class_oid_index, pg_class_relowner, pg_class_relacl},
    {'n', pg_namespace_oid_index, pg_namespace_nspowner, pg_namespace_nspacl},
    {'s', pg_class_oid_index, pg_class_relowner, pg_class_relacl},
    {'f', pg_proc_oid_index, pg_proc_proowner, pg_proc_proacl},
    {'d', pg_database_oid_index, pg_database_datdba, pg_database_datacl},
    {'T', pg_type_oid_index, pg_type_typowner, pg_type_typacl},
};

static const Securable *securable_of(char kind)
{
    for (size_t i = 0; i < ARRAY_LEN(SECURABLES); i++) {
        if (SECURABLES[i].kind == kind) {
            return &SECURABLES[i];
        }
    }
    return NULL;
}

bool grants_serve(char kind)
{
    return securable_of(kind) != NULL;
}

/* ---- the entry ---- */

static int compare_grantees(const void *left, const void *right)
{
    const Oid x = ((const AclItem *)left)->grantee, y = ((const AclItem *)right)->grantee;
    return (x > y) - (x < y);
}

static int by_grantee(const void *left, const void *right, void *unused)
{
    (void)unused;
    return compare_grantees(left, right);
}

static void add_modes(const AclItem *item, AclItem *io_sum)
{
    io_sum->granted |= item->granted;
    io_sum->grantable |= item->grantable;
}

/* Moves the ACL into the arena, with one item for each grantee. */
static Status keep_by_grantee(Ctx *cx, Arena *arena, Acl *acl)
{
    AclItem *items = ARENA_ARRAY(arena, AclItem, acl->n + 1U);
    uint32_t n = 0;
    if (items == NULL) {
        return ctx_nomem(cx, acl->n * sizeof *items);
    }
    if (acl->n > 1) {
        TRY(sort_array(cx, acl->items, acl->n, sizeof *acl->items, by_grantee, NULL));
    }
    for (uint32_t i = 0; i < acl->n; i++) {
        if (n == 0 || items[n - 1].grantee != acl->items[i].grantee) {
            items[n++] = (AclItem){.grantee = acl->items[i].grantee};
        }
        add_modes(&acl->items[i], &items[n - 1]);
    }
    *acl = (Acl){.items = items, .n = n};
    return ST_OK;
}

/* CatKey.name of an ENTRY_GRANTS. */
typedef struct GrantsName {
    char kind;
    uint8_t attnum[sizeof(int16_t)]; /* of the kind 'c' */
} GrantsName;

static Status read_object(Ctx *cx, CatView *v, char kind, Oid object, Grants *out)
{
    const Securable *s = securable_of(kind);
    const HeapValue key = cat_oid(object);
    CatRow row;
    TRY(cat_find_one(cx, v, s->by_oid, &key, 1, &row));
    out->exists = row.values != NULL;
    if (!out->exists) {
        return ST_OK;
    }
    out->owner = cat_get_oid(&row.values[s->owner]);
    return acl_read(cx, v, kind, out->owner, &row.values[s->acl], &out->acl);
}

/* Earlier releases left the ACL on a column that they dropped. */
static Status read_column(Ctx *cx, CatView *v, Oid table, int16_t attnum, Grants *out)
{
    const HeapValue key[] = {cat_oid(table), cat_int2(attnum)};
    CatRow row;
    TRY(cat_find_one(cx, v, pg_attribute_relid_attnum_index, key, ARRAY_LEN(key), &row));
    out->exists = row.values != NULL && !row.values[pg_attribute_attisdropped].u8;
    return out->exists ? acl_read(cx, v, 'c', 0, &row.values[pg_attribute_attacl], &out->acl) : ST_OK;
}

static Status load_grants(Ctx *cx, CatView *v, CatEntry *e)
{
    const GrantsName *name = (const GrantsName *)e->name;
    const ArenaMark mark = arena_mark(cx->arena);
    Grants grants = {.entry = e};
    TRY(name->kind == 'c' ? read_column(cx, v, e->oid, (int16_t)load_u16(name->attnum), &grants)
                          : read_object(cx, v, name->kind, e->oid, &grants));
    TRY(keep_by_grantee(cx, &e->arena, &grants.acl));
    arena_rewind(cx->arena, mark);
    e->content = arena_copy(&e->arena, &grants, sizeof grants);
    return e->content != NULL ? ST_OK : ctx_nomem(cx, sizeof grants);
}

static Status open_entry(Ctx *cx, CatView *v, const CatKey *source, Oid object, GrantsName name, Grants *out_grants)
{
    const Str bytes = {(const char *)&name, sizeof name};
    const CatKey key = {.kind = ENTRY_GRANTS, .database = source->database, .oid = object, .name = bytes};
    CatEntry *e = NULL;
    TRY(cat_derived_entry(cx, v, &key, source, load_grants, &e));
    *out_grants = *(const Grants *)e->content;
    return ST_OK;
}

Status grants_open(Ctx *cx, CatView *v, char kind, Oid object, Grants *out_grants)
{
    const Securable *s = securable_of(kind);
    const HeapValue oid = cat_oid(object);
    ASSERT(s != NULL);
    const CatKey source = kind == 'd' ? object_key(v, CAT_DATABASE, object, (Str){0})
                                      : rows_key(v, (CatTableNo)cat_index_defs[s->by_oid].table, 0, &oid);
    return open_entry(cx, v, &source, object, (GrantsName){.kind = kind}, out_grants);
}

Status grants_open_column(Ctx *cx, CatView *v, Oid table, int16_t attnum, Oid owner, Grants *out_grants)
{
    const HeapValue oid = cat_oid(table);
    const CatKey source = rows_key(v, CAT_pg_attribute, pg_attribute_attrelid, &oid);
    GrantsName name = {.kind = 'c'};
    store_u16(name.attnum, (uint16_t)attnum);
    TRY(open_entry(cx, v, &source, table, name, out_grants));
    out_grants->owner = owner;
    return ST_OK;
}

void grants_close(Grants *grants)
{
    cache_release(grants->entry);
    *grants = (Grants){0};
}

/* ---- searching ---- */

static void add_grantee(const Acl *acl, Oid grantee, AclItem *io_sum)
{
    const AclItem key = {.grantee = grantee};
    const AclItem *item = acl->n > 0 ? bsearch(&key, acl->items, acl->n, sizeof key, compare_grantees) : NULL;
    if (item != NULL) {
        add_modes(item, io_sum);
    }
}

static bool covers(const AclItem *sum, const AclItem *enough)
{
    return (enough->granted & ~sum->granted) == 0 && (enough->grantable & ~sum->grantable) == 0;
}

/* It goes through the shorter list, and searches in the longer one. */
AclItem grants_to(const Grants *grants, const RoleSet *roles, const AclItem *enough)
{
    const Acl *acl = &grants->acl;
    AclItem sum = {0};
    add_grantee(acl, 0, &sum);
    if (roles->n < acl->n) {
        for (uint32_t i = 0; i < roles->n && !covers(&sum, enough); i++) {
            add_grantee(acl, role_set_at(roles, i), &sum);
        }
        return sum;
    }
    for (uint32_t i = 0; i < acl->n && !covers(&sum, enough); i++) {
        if (role_set_has(roles, acl->items[i].grantee)) {
            add_modes(&acl->items[i], &sum);
        }
    }
    return sum;
}
