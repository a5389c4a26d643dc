/*
 * ddl/role/role_owned.c: DROP OWNED, REASSIGN OWNED: what a role has in this database, and the databases it owns.
 */
#include "base/sort.h"
#include "catalog/rights/role_rights.h"
#include "catalog/rights/shared_depend.h"
#include "catalog/shard/database_owner.h"
#include "ddl/object_class.h"
#include "ddl/role/handover.h"
#include "ddl/trigger/table_part.h"
#include "ddl/role/grant_parameter.h"
#include "ddl/role/role_int.h"
#include "ddl/role/stand_in.h"

typedef struct Item {
    CatTableNo table;
    Oid oid;
    bool owned; /* else its ACL or its policy names the role; of pg_attribute: the ACL of a column of this table does */
} Item;

typedef struct Items {
    Ddl *d;
    Oid role;
    VEC(Item) list;
} Items;

static Status note_item(void *arg, Ctx *cx, const SharedDependency *dependency)
{
    Items *items = arg;
    const CatAddress object = dependency->object;
    const ObjectClass *c = object_class_of_id(object.class_id);
    const CatTableNo table = c != NULL ? c->table : cat_table_number(object.class_id);
    const Item item = {object.sub != 0 ? CAT_pg_attribute : table, object.oid, dependency->type == SHARED_OWNER};
    return VEC_PUSH(&items->list, item) ? ST_OK : ctx_nomem(cx, sizeof item);
}

/* Returns the place of a catalog in the order in which objects are locked and changed. */
static size_t rank_of(CatTableNo table)
{
    static const CatTableNo first[] = {CAT_pg_attribute, CAT_pg_class, CAT_pg_type, CAT_pg_namespace, CAT_pg_database};
    size_t rank = 0;
    while (rank < ARRAY_LEN(first) && first[rank] != table) {
        rank++;
    }
    return rank < ARRAY_LEN(first) ? rank : rank + (size_t)table;
}

static int by_rank(const void *left, const void *right, void *unused)
{
    const Item *a = left, *b = right;
    (void)unused;
    if (a->table != b->table) {
        return rank_of(a->table) < rank_of(b->table) ? -1 : 1;
    }
    return (a->oid > b->oid) - (a->oid < b->oid);
}

/* A composite type is locked and changes hands as the relation that has its attributes. */
static Status turn_to_relation(Ddl *d, Item *io_item)
{
    CatObject type = {0};
    if (io_item->table == CAT_pg_type && io_item->owned) {
        TRY(catalog_object(d->cx, d->v, CAT_TYPE, io_item->oid, &type));
    }
    if (type.relation != 0) {
        *io_item = (Item){CAT_pg_class, type.relation, true};
    }
    return ST_OK;
}

/* Appends what names items->role, each object once. */
static Status find_items(Items *items)
{
    Ddl *d = items->d;
    const size_t first = items->list.n;
    size_t n = first;
    TRY(shared_depend_each(d->cx, d->v, items->role, false, note_item, items));
    if (items->list.n == first) {
        return ST_OK;
    }
    Item *list = items->list.v;
    for (size_t i = first; i < items->list.n; i++) {
        TRY(turn_to_relation(d, &list[i]));
    }
    TRY(sort_array(d->cx, list + first, items->list.n - first, sizeof *list, by_rank, NULL));
    for (size_t i = first; i < items->list.n; i++) {
        if (n == first || by_rank(&list[n - 1], &list[i], NULL) != 0) {
            list[n++] = list[i];
        }
    }
    items->list.n = n;
    return ST_OK;
}

/* Returns whether the item is one of those that DROP OWNED deals with last, and that have no owner to change. */
static bool is_grant_only(const Item *item)
{
    return item->table == CAT_pg_default_acl || item->table == CAT_pg_policy || item->table == CAT_pg_parameter_acl;
}

/* A user mapping goes with DROP OWNED, but REASSIGN OWNED leaves it to its role. */
static bool changes_owner(const Item *item)
{
    return item->owned && !is_grant_only(item) && item->table != CAT_pg_user_mapping;
}

/* Locked; *out_gone: dropped since we looked. */
static Status lock_item(Ddl *d, const Item *item, LockMode mode, bool *out_gone)
{
    const CatRelation *rel = NULL;
    const ObjectClass *c = object_class_of_table(item->table);
    *out_gone = false;
    if (c != NULL) {
        return object_lock(d, c, item->oid, mode);
    }
    if (item->table != CAT_pg_class && item->table != CAT_pg_attribute) {
        CatKind kind = item->table == CAT_pg_namespace ? CAT_SCHEMA
                       : item->table == CAT_pg_type    ? CAT_TYPE
                                                       : CAT_DATABASE;
        return ddl_lock_object(d, kind, item->oid, kind == CAT_DATABASE ? LOCK_SHARE_UPDATE_EXCLUSIVE : mode);
    }
    Status st = ddl_open_oid(d, item->oid, mode, &rel);
    if (st == ST_UNDEFINED_TABLE) {
        err_clear(d->cx->err);
        *out_gone = true;
        return ST_OK;
    }
    return st;
}

static Status address_of(Ddl *d, const Item *item, CatAddress *out)
{
    const CatRelation *rel = NULL;
    const ObjectClass *c = object_class_of_table(item->table);
    *out = (CatAddress){.class_id = c != NULL ? c->class_id : cat_table_defs[item->table].oid, .oid = item->oid};
    TRY(item->table == CAT_pg_class ? ddl_again(d, item->oid, &rel) : ST_OK);
    if (rel != NULL && rel->kind == 'c') { /* a part of its type */
        *out = (CatAddress){CLASS_TYPE, rel->row_type, 0};
    }
    return ST_OK;
}

/* The sequences of columns go, or change hands, with their tables. */
static Status is_part(Ddl *d, const Item *item, bool *out)
{
    CatDependency owner = {.type = '\0'};
    const CatRelation *rel = NULL;
    *out = false;
    if (item->table == CAT_pg_class) {
        TRY(ddl_again(d, item->oid, &rel));
        TRY(rel->kind == 'S' ? ddl_sequence_owner(d, item->oid, &owner) : ST_OK);
        *out = owner.type != '\0';
    }
    return ST_OK;
}

static Status may_dispose_for(Ddl *d, Oid role, bool *out_may)
{
    TRY(catalog_is_member(d->cx, d->v, d->s->role, role, CAT_PRIVILEGED, out_may));
    return *out_may ? ST_OK : catalog_manages_role(d->cx, d->v, d->s->role, role, out_may);
}

static Status find_roles(Ddl *d, const AstList *specs, const char *verb, Oid *out)
{
    for (uint32_t i = 0; i < specs->count; i++) {
        bool may;
        TRY(ddl_role(d, AST_CAST(specs->items[i], RoleSpec, ROLE_SPEC), &out[i]));
        TRY(may_dispose_for(d, out[i], &may));
        if (!may) {
            return ddl_fail(d, -1, ST_INSUFFICIENT_PRIVILEGE, "permission denied to %s objects", verb);
        }
    }
    for (uint32_t i = 0; i < specs->count; i++) {
        CatObject o;
        if (out[i] < OID_FIRST_NORMAL) {
            TRY(catalog_object(d->cx, d->v, CAT_ROLE, out[i], &o));
            return ddl_fail(d, -1, ST_DEPENDENT_OBJECTS_STILL_EXIST,
                            "cannot %s objects owned by role %s because they are required by the database system",
                            verb[0] == 'd' ? "drop" : "reassign ownership of", o.name);
        }
    }
    return ST_OK;
}

/* ---- DROP OWNED ---- */

/* Privileges go at once; what is to be dropped comes into `doomed`. */
static Status drop_item(Ddl *d, const Item *item, Oid role, Oid heir, CatAddress *doomed, uint32_t *io_n)
{
    bool gone, part = false;
    if (is_grant_only(item)) {
        return ST_OK;
    }
    if (!item->owned) {
        TRY(lock_item(d, item, LOCK_SHARE_UPDATE_EXCLUSIVE, &gone));
        return gone                              ? ST_OK
               : item->table == CAT_pg_attribute ? grant_columns_forget_role(d, item->oid, role, heir)
                                                 : grant_forget_role(d, item->table, item->oid, role, heir);
    }
    if (item->table == CAT_pg_database || item->table == CAT_pg_tablespace) {
        return ST_OK; /* These stay, as in PostgreSQL */
    }
    TRY(lock_item(d, item, LOCK_ACCESS_EXCLUSIVE, &gone));
    TRY(gone ? ST_OK : is_part(d, item, &part));
    return gone || part ? ST_OK : address_of(d, item, &doomed[(*io_n)++]);
}

/* Takes the role out of default privileges, policies and the ACLs of parameters. Some may be gone with other objects. */
static Status forget_role(Ddl *d, const Item *item, Oid role, Oid heir)
{
    switch (item->table) {
    case CAT_pg_default_acl: return default_acl_forget_role(d, item->oid, role);
    case CAT_pg_policy: return policy_forget_role(d, item->oid, role, heir);
    case CAT_pg_parameter_acl: return parameter_forget_role(d, item->oid, role, heir);
    default: return ST_OK;
    }
}

/* Of the groups that have a shared object, only the owner of a placed database knows of the heir. */
static Oid heir_of(const Ddl *d, const Item *item, Oid heir)
{
    return catalog_view_is_placed(d->v) && cat_table_defs[item->table].shared ? 0 : heir;
}

/* The objects of all roles go in one step, since they may depend on each other. */
static Status drop_all(Items *items, const Oid *roles, uint32_t n_roles, bool cascade)
{
    Ddl *d = items->d;
    Oid *heirs = ARENA_ARRAY(d->cx->arena, Oid, n_roles);
    size_t *ends = ARENA_ARRAY(d->cx->arena, size_t, n_roles);
    if (heirs == NULL || ends == NULL) {
        return ctx_nomem(d->cx, n_roles * sizeof *ends);
    }
    for (uint32_t i = 0; i < n_roles; i++) {
        TRY(stand_in_before_drop_owned(d, roles[i], &heirs[i]));
        items->role = roles[i];
        TRY(find_items(items));
        ends[i] = items->list.n;
    }
    CatAddress *doomed = ARENA_ARRAY(d->cx->arena, CatAddress, items->list.n + 1);
    uint32_t n = 0;
    if (doomed == NULL) {
        return ctx_nomem(d->cx, items->list.n * sizeof *doomed);
    }
    for (size_t i = 0, k = 0; i < n_roles; i++) {
        for (; k < ends[i]; k++) {
            TRY(drop_item(d, &items->list.v[k], roles[i], heir_of(d, &items->list.v[k], heirs[i]), doomed, &n));
        }
    }
    TRY(n > 0 ? ddl_drop_objects(d, doomed, n, cascade) : ST_OK);
    for (size_t i = 0, k = 0; i < n_roles; i++) {
        for (; k < ends[i]; k++) {
            TRY(forget_role(d, &items->list.v[k], roles[i], heir_of(d, &items->list.v[k], heirs[i])));
        }
    }
    return ST_OK;
}

STATUS ddl_drop_owned(Ddl *d, const AstDropOwnedStmt *q)
{
    Items items = {.d = d, .list = {.budget = d->cx->budget}};
    Oid *roles = ARENA_ARRAY(d->cx->arena, Oid, q->roles.count);
    if (roles == NULL) {
        return ctx_nomem(d->cx, q->roles.count * sizeof *roles);
    }
    TRY(find_roles(d, &q->roles, "drop", roles));
    Status st = drop_all(&items, roles, q->roles.count, q->behavior == AST_DROP_CASCADE);
    VEC_DONE(&items.list);
    return st;
}

/* ---- REASSIGN OWNED ---- */

/* As in PostgreSQL, the new owner needs CREATE on the object's schema, which it does not for a relation or a type. */
static Status reassign_of_class(Ddl *d, const ObjectClass *c, Oid oid, Oid owner)
{
    CatRow row;
    TRY(object_row(d, c, oid, &row));
    if (row.values != NULL && c->schema != 0 && c != &EXTENSION_CLASS) {
        TRY(ddl_may_give_in(d, owner, cat_get_oid(&row.values[c->schema])));
    }
    return object_set_owner(d, c, oid, owner);
}

static Status reassign(Ddl *d, const Item *item, Oid owner)
{
    bool gone;
    if (!changes_owner(item)) {
        return ST_OK;
    }
    TRY(lock_item(d, item, LOCK_ACCESS_EXCLUSIVE, &gone));
    if (gone) {
        return ST_OK;
    }
    const ObjectClass *c = object_class_of_table(item->table);
    if (c != NULL) {
        return reassign_of_class(d, c, item->oid, owner);
    }
    switch (item->table) {
    case CAT_pg_class: return catalog_set_owner(d->cx, d->v, item->oid, owner);
    case CAT_pg_namespace: return ddl_set_schema_owner(d, item->oid, owner);
    case CAT_pg_type: return catalog_set_type_owner(d->cx, d->v, item->oid, owner);
    default: return database_change_owner(d, item->oid, owner);
    }
}

/* The owner of the database has the schema public through pg_database_owner, and loses it with the database. */
static Status owns_public(Ddl *d, Oid role, bool *out_owns)
{
    CatObject database, schema;
    TRY(catalog_object(d->cx, d->v, CAT_DATABASE, d->v->database, &database));
    TRY(catalog_object(d->cx, d->v, CAT_SCHEMA, OID_PUBLIC, &schema));
    *out_owns = database.owner == role && schema.oid != 0 && schema.owner == ROLE_DATABASE_OWNER;
    return ST_OK;
}

static Status keep_authors(const Items *items, Oid owner)
{
    Ddl *d = items->d;
    CatAddress *objects = ARENA_ARRAY(d->cx->arena, CatAddress, items->list.n + 1);
    size_t n = 0;
    if (d->v->database == 0) { /* A participant of a placed database's session finds no code. */
        return ST_OK;
    }
    if (objects == NULL) {
        return ctx_nomem(d->cx, items->list.n * sizeof *objects);
    }
    for (size_t i = 0; i < items->list.n; i++) {
        const Item *item = &items->list.v[i];
        bool is_skipped = !changes_owner(item);
        TRY(is_skipped ? ST_OK : lock_item(d, item, LOCK_ACCESS_EXCLUSIVE, &is_skipped));
        TRY(is_skipped ? ST_OK : is_part(d, item, &is_skipped));
        TRY(is_skipped ? ST_OK : address_of(d, item, &objects[n++]));
    }
    bool has_public = false;
    TRY(owns_public(d, items->role, &has_public));
    if (has_public) {
        objects[n++] = (CatAddress){CLASS_NAMESPACE, OID_PUBLIC, 0};
    }
    return handover_all(d, objects, n, items->role, owner);
}

STATUS ddl_reassign_owned(Ddl *d, const AstReassignOwnedStmt *q)
{
    Items items = {.d = d, .list = {.budget = d->cx->budget}};
    Oid owner, *roles = ARENA_ARRAY(d->cx->arena, Oid, q->roles.count);
    bool may;
    if (roles == NULL) {
        return ctx_nomem(d->cx, q->roles.count * sizeof *roles);
    }
    TRY(find_roles(d, &q->roles, "reassign", roles));
    TRY(ddl_role(d, q->new_role, &owner));
    TRY(ddl_can_give_to(d, owner, &may));
    if (!may) {
        return ddl_fail(d, -1, ST_INSUFFICIENT_PRIVILEGE, "permission denied to reassign objects");
    }
    Status st = ST_OK;
    for (uint32_t i = 0; st == ST_OK && i < q->roles.count; i++) {
        items.role = roles[i];
        items.list.n = 0;
        st = roles[i] != owner ? find_items(&items) : ST_OK;
        st = st == ST_OK ? keep_authors(&items, owner) : st;
        for (size_t k = 0; st == ST_OK && k < items.list.n; k++) {
            st = reassign(d, &items.list.v[k], owner);
        }
    }
    VEC_DONE(&items.list);
    return st;
}
