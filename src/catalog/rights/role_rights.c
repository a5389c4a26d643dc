/*
 * catalog/rights/role_rights.c: the rights of the four built-in roles (role_rights.h).
 */
#include "catalog/rights/role_rights.h"

#include <stdlib.h>

#include "catalog/extension/members.h"
#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/objects/values.h"
#include "catalog/rights/authorship.h"
#include "catalog/rights/grants.h"

/* ---- roles ---- */

/* Returns the highest of the four roles that the set has, or 0. */
static Oid highest_of(const RoleSet *roles)
{
    for (Oid level = ROLE_ADMINISTRATOR; level >= ROLE_READONLY; level--) {
        if (role_set_has(roles, level)) {
            return level;
        }
    }
    return 0;
}

/* The highest of the four whose privileges the role has without SET ROLE; 0 = none. */
static Status level_in_force(Ctx *cx, CatView *v, Oid role, Oid *out_level)
{
    RoleSet roles;
    TRY(role_set_open(cx, v, role, CAT_PRIVILEGED, &roles));
    *out_level = highest_of(&roles);
    role_set_close(&roles);
    return ST_OK;
}

static Status is_protected_itself(Ctx *cx, CatView *v, Oid role, bool *out_is)
{
    const HeapValue key = cat_oid(role);
    const ArenaMark mark = arena_mark(cx->arena);
    CatRow row;
    TRY(cat_find_one(cx, v, pg_authid_oid_index, &key, 1, &row));
    const HeapValue *r = row.values;
    *out_is = r == NULL || r[pg_authid_rolsuper].u8 || r[pg_authid_rolcreaterole].u8 ||
              r[pg_authid_rolreplication].u8 || r[pg_authid_rolbypassrls].u8 || role == ROLE_READ_SERVER_FILES ||
              role == ROLE_WRITE_SERVER_FILES || role == ROLE_EXECUTE_SERVER_PROGRAM || role == ROLE_READ_ALL_DATA ||
              role == ROLE_WRITE_ALL_DATA || role == ROLE_MAINTAIN;
    arena_rewind(cx->arena, mark);
    return ST_OK;
}

static Status load_standing(Ctx *cx, CatView *v, CatEntry *e)
{
    RoleStanding standing = {0};
    RoleSet roles;
    Status st = ST_OK;
    TRY(role_set_open(cx, v, e->oid, CAT_GRANTED, &roles));
    standing.highest = highest_of(&roles);
    for (uint32_t i = 0; st == ST_OK && i < roles.n && !standing.is_protected; i++) {
        st = is_protected_itself(cx, v, role_set_at(&roles, i), &standing.is_protected);
    }
    role_set_close(&roles);
    TRY(st);
    e->content = arena_copy(&e->arena, &standing, sizeof standing);
    return e->content != NULL ? ST_OK : ctx_nomem(cx, sizeof standing);
}

/* pg_database_owner protects nobody, so the standing is the same in all databases. */
Status catalog_role_standing(Ctx *cx, CatView *v, Oid role, RoleStanding *out_standing)
{
    const CatKey key = {.kind = ENTRY_STANDING, .oid = role}, source = memberships_key();
    CatEntry *e = NULL;
    TRY(cat_derived_entry(cx, v, &key, &source, load_standing, &e));
    *out_standing = *(const RoleStanding *)e->content;
    cache_release(e);
    return ST_OK;
}

static Status level_acts_for(Ctx *cx, CatView *v, Oid level, Oid other, bool *out_may)
{
    RoleStanding standing;
    *out_may = false;
    if (level >= ROLE_DEVELOPER) {
        TRY(catalog_role_standing(cx, v, other, &standing));
        *out_may = !standing.is_protected && (level == ROLE_ADMINISTRATOR || standing.highest == ROLE_DEVELOPER);
    }
    return ST_OK;
}

Status catalog_acts_for(Ctx *cx, CatView *v, Oid role, Oid other, bool *out_may)
{
    Oid level;
    TRY(level_in_force(cx, v, role, &level));
    return level_acts_for(cx, v, level, other, out_may);
}

Status catalog_manages_role(Ctx *cx, CatView *v, Oid manager, Oid role, bool *out_may)
{
    CatObject me;
    Oid level;
    TRY(catalog_object(cx, v, CAT_ROLE, manager, &me));
    TRY(level_in_force(cx, v, manager, &level));
    *out_may = me.superuser;
    return *out_may || level != ROLE_ADMINISTRATOR ? ST_OK : level_acts_for(cx, v, level, role, out_may);
}

/* ---- views over secret catalogs ---- */

/* The relations that a view reads, directly or through other views; each once. */
typedef struct Reached {
    U64Map set;
    VEC(Oid) list;
} Reached;

static Status reach(Ctx *cx, Reached *r, Oid relation)
{
    uint64_t ignored;
    return u64map_get(&r->set, relation, &ignored) || (u64map_put(&r->set, relation, 0) && VEC_PUSH(&r->list, relation))
               ? ST_OK
               : ctx_nomem(cx, sizeof relation);
}

/*
 * A stored query names a relation "#"."OID" or "#n"."OID" (bind/stored/query_text.h). A string constant that looks
 * the same counts too, which can only withhold a right.
 */
static Status reach_named(Ctx *cx, Reached *r, const char *query)
{
    for (const char *p = query; (p = strstr(p, "\"#")) != NULL;) {
        p += 2 + strspn(p + 2, "0123456789");
        TRY(strncmp(p, "\".\"", 3) == 0 ? reach(cx, r, (Oid)strtoul(p + 3, NULL, 10)) : ST_OK);
    }
    return ST_OK;
}

static bool is_view(const CatRow *row)
{
    return row->values[pg_class_relkind].u8 == 'v' || row->values[pg_class_relkind].u8 == 'm';
}

static Status visit_reached(Ctx *cx, CatView *v, Oid role, Oid oid, Reached *r, bool *out_secret)
{
    const HeapValue key = cat_oid(oid);
    CatRow row;
    CatRelation *view;
    AclMode allowed;
    TRY(cat_find_one(cx, v, pg_class_oid_index, &key, 1, &row));
    if (row.values != NULL && oid < OID_FIRST_NORMAL) {
        TRY(catalog_acl(cx, v, 'r', cat_get_oid(&row.values[pg_class_relowner]), &row.values[pg_class_relacl], role,
                        ACL_SELECT, &allowed, NULL));
        *out_secret = allowed == 0;
    } else if (row.values != NULL && is_view(&row)) {
        TRY(catalog_relation(cx, v, oid, &view));
        const Status st = view->view_text != NULL ? reach_named(cx, r, view->view_text) : ST_OK;
        catalog_release(view);
        return st;
    }
    return ST_OK;
}

static Status reads_secret(Ctx *cx, CatView *v, Oid role, Oid view, bool *out_secret)
{
    Reached r = {.list = {.budget = cx->budget}};
    u64map_init(&r.set, cx->budget);
    *out_secret = false;
    Status st = reach(cx, &r, view);
    for (size_t i = 0; st == ST_OK && !*out_secret && i < r.list.n; i++) { /* it grows meanwhile */
        st = visit_reached(cx, v, role, r.list.v[i], &r, out_secret);
    }
    u64map_done(&r.set);
    VEC_DONE(&r.list);
    return st;
}

/* ---- objects ---- */

static Status is_user_relation(Ctx *cx, CatView *v, Oid role, const CatRow *row, bool *out_is)
{
    RoleStanding owner = {0};
    bool secret = false;
    TRY(is_view(row) ? catalog_role_standing(cx, v, cat_get_oid(&row->values[pg_class_relowner]), &owner) : ST_OK);
    TRY(owner.is_protected ? reads_secret(cx, v, role, cat_get_oid(&row->values[pg_class_oid]), &secret) : ST_OK);
    *out_is = !secret && row->values[pg_class_relpersistence].u8 != 't';
    return ST_OK;
}

/* Whoever could grant or take over a SECURITY DEFINER routine of a protected role would gain what it does. */
static Status is_user_routine(Ctx *cx, CatView *v, const CatRow *row, bool *out_is)
{
    RoleStanding owner = {0};
    if (row->values[pg_proc_prosecdef].u8 != 0) {
        TRY(catalog_role_standing(cx, v, cat_get_oid(&row->values[pg_proc_proowner]), &owner));
    }
    *out_is = !owner.is_protected;
    return ST_OK;
}

/* Users' objects of all kinds take their OIDs from one counter, so the OID alone tells which is meant. */
static Status is_user_object(Ctx *cx, CatView *v, Oid role, Oid object, bool *out_is, bool *out_is_guarded)
{
    const HeapValue key = cat_oid(object);
    CatObject schema;
    CatRow relation, routine = {0};
    if (object < OID_FIRST_NORMAL) {
        *out_is = object == OID_PUBLIC || object == OID_POSTGRES_DB;
        return ST_OK;
    }
    TRY(cat_find_one(cx, v, pg_class_oid_index, &key, 1, &relation));
    TRY(relation.values == NULL ? cat_find_one(cx, v, pg_proc_oid_index, &key, 1, &routine) : ST_OK);
    const CatTableNo table = relation.values != NULL  ? CAT_pg_class
                             : routine.values != NULL ? CAT_pg_proc
                                                      : CAT_pg_namespace;
    TRY(catalog_is_guarded(cx, v, (CatAddress){cat_table_defs[table].oid, object, 0}, out_is_guarded));
    if (table != CAT_pg_namespace) {
        return table == CAT_pg_class ? is_user_relation(cx, v, role, &relation, out_is)
                                     : is_user_routine(cx, v, &routine, out_is);
    }
    TRY(catalog_object(cx, v, CAT_SCHEMA, object, &schema));
    *out_is = schema.oid == 0 || strncmp(schema.name, "pg_", 3) != 0;
    return ST_OK;
}

/* The level that counts towards the object, and whether it makes the role an owner. */
static Status level_towards(Ctx *cx, CatView *v, Oid role, Oid object, Oid owner, Oid *out_level, bool *out_owns)
{
    bool applies = false, is_guarded = false;
    TRY(level_in_force(cx, v, role, out_level));
    if (*out_level != 0) {
        const ArenaMark mark = arena_mark(cx->arena);
        const Status st = is_user_object(cx, v, role, object, &applies, &is_guarded);
        arena_rewind(cx->arena, mark);
        TRY(st);
    }
    if (!applies) {
        *out_level = 0;
    } else if (is_guarded ||
               v->database == OID_TEMPLATE1) { /* an object in template1 would make CREATE DATABASE fail */
        *out_level = ROLE_READONLY;
    }
    *out_owns = *out_level == ROLE_ADMINISTRATOR;
    return *out_owns ? ST_OK : level_acts_for(cx, v, *out_level, owner, out_owns);
}

Status catalog_acts_as_owner(Ctx *cx, CatView *v, Oid role, Oid object, Oid owner, bool *out_is)
{
    Oid level;
    TRY(catalog_is_member(cx, v, role, owner, CAT_PRIVILEGED, out_is));
    return *out_is ? ST_OK : level_towards(cx, v, role, object, owner, &level, out_is);
}

static AclMode modes_of_level(Oid level, char kind)
{
    static const struct {
        char kind;
        Oid from_level;
        AclMode modes;
    } given[] = {
        {'n', ROLE_READONLY, ACL_USAGE},
        {'r', ROLE_READONLY, ACL_SELECT},
        {'s', ROLE_READONLY, ACL_SELECT},
        {'L', ROLE_READONLY, ACL_SELECT},
        {'L', ROLE_REGULAR, ACL_UPDATE},
        {'r', ROLE_REGULAR, ACL_INSERT | ACL_UPDATE | ACL_DELETE},
        {'s', ROLE_REGULAR, ACL_USAGE | ACL_UPDATE},
        {'n', ROLE_DEVELOPER, ACL_CREATE},
        {'d', ROLE_DEVELOPER, ACL_CREATE | ACL_CREATE_TEMP},
    };
    AclMode modes = 0;
    for (size_t i = 0; i < ARRAY_LEN(given); i++) {
        modes |= given[i].kind == kind && level >= given[i].from_level ? given[i].modes : 0;
    }
    return modes;
}

/* A trigger would be new code in a table that may have no author's label. */
static Status add_former_rights(Ctx *cx, CatView *v, const CatSecured *object, Oid role, AclMode want,
                                AclMode *io_allowed)
{
    const char kind = object->kind;
    const CatTableNo table = kind == 'f'   ? CAT_pg_proc
                             : kind == 'n' ? CAT_pg_namespace
                             : kind == 'T' ? CAT_pg_type
                                           : CAT_pg_class;
    bool uses = false;
    TRY(kind != 'd' && kind != 'L' ? catalog_uses_as_former_owner(cx, v, table, object->oid, role, &uses) : ST_OK);
    *io_allowed |= uses ? want & ~(AclMode)ACL_TRIGGER : 0;
    return ST_OK;
}

/* Adds what the role may do without a grant. `io_grantable` may be NULL. */
static Status add_ungranted(Ctx *cx, CatView *v, const CatSecured *object, Oid role, AclMode want, AclMode *io_allowed,
                            AclMode *io_grantable)
{
    Oid level;
    bool owns;
    if (*io_allowed == want && (io_grantable == NULL || *io_grantable == want)) {
        return ST_OK;
    }
    TRY(level_towards(cx, v, role, object->oid, object->owner, &level, &owns));
    *io_allowed |= want & (owns ? acl_possible(object->kind) : modes_of_level(level, object->kind));
    if (io_grantable != NULL && owns) {
        *io_grantable = want;
    }
    return add_former_rights(cx, v, object, role, want, io_allowed);
}

/* Answers by the object's cached ACL, and sets io_object->owner. Nothing is allowed if the object does not exist. */
static Status ask_grants(Ctx *cx, CatView *v, CatSecured *io_object, Oid role, AclMode want, AclItem *out_modes,
                         bool asks_grantable)
{
    Grants grants;
    *out_modes = (AclItem){0};
    TRY(grants_open(cx, v, io_object->kind, io_object->oid, &grants));
    io_object->owner = grants.owner;
    const Status st = grants.exists ? grants_allow(cx, v, io_object->kind, &grants, role, want, &out_modes->granted,
                                                   asks_grantable ? &out_modes->grantable : NULL)
                                    : ST_OK;
    grants_close(&grants);
    return st;
}

Status catalog_rights(Ctx *cx, CatView *v, const CatSecured *object, Oid role, AclMode want, AclMode *out_allowed,
                      AclMode *out_grantable)
{
    enum { ITEMS_PARSED_MAX = 16 }; /* A shorter ACL is not worth an entry of the cache. */
    CatSecured current = *object;
    AclItem modes = {0};
    if (cat_get_array(object->acl).n > ITEMS_PARSED_MAX && grants_serve(object->kind)) {
        TRY(ask_grants(cx, v, &current, role, want, &modes, out_grantable != NULL));
    } else {
        TRY(catalog_acl(cx, v, object->kind, object->owner, object->acl, role, want, &modes.granted, &modes.grantable));
    }
    *out_allowed = modes.granted;
    if (out_grantable != NULL) {
        *out_grantable = modes.grantable;
    }
    return add_ungranted(cx, v, object, role, want, out_allowed, out_grantable);
}

Status catalog_rights_by_oid(Ctx *cx, CatView *v, char kind, Oid oid, AclMode want, AclMode *out_allowed,
                             bool *out_exists)
{
    CatSecured object = {.kind = kind, .oid = oid};
    AclItem modes;
    TRY(ask_grants(cx, v, &object, v->role, want, &modes, false));
    *out_allowed = modes.granted;
    *out_exists = object.owner != 0;
    return *out_exists ? add_ungranted(cx, v, &object, v->role, want, out_allowed, NULL) : ST_OK;
}

Status catalog_may_change_guarded(Ctx *cx, CatView *v, const CatRelation *rel)
{
    const HeapValue key = cat_oid(rel->schema);
    AclMode granted = 0;
    bool is_guarded = false;
    Oid level = 0;
    CatRow schema;
    TRY(level_in_force(cx, v, v->role, &level));
    if (level != 0) {
        TRY(catalog_is_guarded(cx, v, (CatAddress){cat_table_defs[CAT_pg_class].oid, rel->oid, 0}, &is_guarded));
    }
    if (!is_guarded) {
        return ST_OK;
    }
    TRY(cat_find_one(cx, v, pg_namespace_oid_index, &key, 1, &schema));
    ASSERT(schema.values != NULL);
    TRY(catalog_acl(cx, v, 'n', cat_get_oid(&schema.values[pg_namespace_nspowner]), &schema.values[pg_namespace_nspacl],
                    v->role, ACL_USAGE, &granted, NULL));
    const Str name = cat_get_str(&schema.values[pg_namespace_nspname]);
    return granted != 0 ? ST_OK
                        : err_set(cx->err, ST_INSUFFICIENT_PRIVILEGE, "permission denied for schema %.*s",
                                  (int)name.len, name.p);
}

AclMode acl_possible(char kind)
{
    return acl_default_owner(kind) | (kind == 'r' ? ACL_MAINTAIN : 0U);
}

Status catalog_may_maintain(Ctx *cx, CatView *v, Oid role, Oid object, bool *out_may)
{
    HeapValue key = cat_oid(object);
    AclMode allowed = 0;
    CatRow row;
    TRY(cat_find_one(cx, v, pg_index_indexrelid_index, &key, 1, &row));
    key = row.values != NULL ? row.values[pg_index_indrelid] : key;
    TRY(cat_find_one(cx, v, pg_class_oid_index, &key, 1, &row));
    if (row.values == NULL) {
        return catalog_is_member(cx, v, role, ROLE_MAINTAIN, CAT_PRIVILEGED, out_may);
    }
    TRY(catalog_acl(cx, v, 'r', cat_get_oid(&row.values[pg_class_relowner]), &row.values[pg_class_relacl], role,
                    ACL_MAINTAIN, &allowed, NULL));
    *out_may = allowed != 0 && cat_get_oid(&key) >= OID_FIRST_NORMAL;
    return ST_OK;
}
