/*
 * catalog/rights/shared_depend.c: keeps pg_shdepend right as catalog rows change, and reads it (see shared_depend.h).
 */
#include "base/sort.h"
#include "base/try.h"
#include "catalog/find_rows.h"
#include "catalog/objects/role_lock.h"
#include "catalog/other_database.h"
#include "catalog/rights/shared_depend_int.h"
#include "catalog/shard/database_owner.h"
#include "catalog/shard/seed/seed.h"
#include "catalog/upgrade/features.h"

STATIC_ASSERT((int)rdb_label_name_hash == (int)pg_shdepend_refobjid &&
                  (int)rdb_label_deptype == (int)pg_shdepend_deptype,
              "rdb_label has the columns of pg_shdepend");

/* ---- rows ---- */

static CatTableNo table_of(char type)
{
    return type == SHARED_LABEL ? CAT_rdb_label : CAT_pg_shdepend;
}

SharedDependency dependency_of_row(const HeapValue *row)
{
    const CatAddress object = {cat_get_oid(&row[pg_shdepend_classid]), cat_get_oid(&row[pg_shdepend_objid]),
                               (int32_t)row[pg_shdepend_objsubid].u32};
    return (SharedDependency){cat_get_oid(&row[pg_shdepend_dbid]), object, cat_get_oid(&row[pg_shdepend_refobjid]),
                              (char)row[pg_shdepend_deptype].u8};
}

Status dependency_insert(Ctx *cx, CatView *v, const SharedDependency *d)
{
    const HeapValue row[] = {cat_oid(d->database),
                             cat_oid(d->object.class_id),
                             cat_oid(d->object.oid),
                             cat_int4(d->object.sub),
                             cat_oid(cat_table_defs[CAT_pg_authid].oid),
                             cat_oid(d->role),
                             cat_char(d->type)};
    ASSERT(feature_is_active(v->catalog, FEATURE_SHARED_DEPENDENCIES)); /* S2 */
    return cat_insert(cx, v, table_of(d->type), row);
}

/* ---- completeness ---- */

enum { COUNTER_COMPLETE = 70 };

void shared_depend_complete_row(HeapValue out_row[CAT_COLUMNS_MAX])
{
    out_row[rdb_counter_id] = cat_int4(COUNTER_COMPLETE);
    out_row[rdb_counter_value] = heap_i64(0);
}

Status shared_depend_is_complete(Ctx *cx, CatView *v, bool *out_is)
{
    const HeapValue key = cat_int4(COUNTER_COMPLETE);
    const ArenaMark mark = arena_mark(cx->arena);
    CatRow row;
    TRY(cat_find_one(cx, v, rdb_counter_id_index, &key, 1, &row));
    *out_is = row.values != NULL;
    arena_rewind(cx->arena, mark);
    return ST_OK;
}

LockTag incomplete_tag(void)
{
    return lock_tag_object(0, cat_table_defs[CAT_pg_shdepend].oid, 0);
}

Status hold_if_incomplete(Ctx *cx, CatView *v)
{
    const LockTag tag = incomplete_tag();
    bool is_complete;
    TRY(shared_depend_is_complete(cx, v, &is_complete));
    return is_complete ? ST_OK : lock_acquire(cx, txn_lock_owner(v->txn), &tag, LOCK_ROW_EXCLUSIVE, LOCK_WAIT, -1);
}

/* ---- following writes ---- */

/* Leaves in each list what the other does not have. */
static void remove_common(RowUses *a, RowUses *b)
{
    uint32_t i = 0, k = 0, n_a = 0, n_b = 0;
    while (i < a->n || k < b->n) {
        const int order = i == a->n ? 1 : k == b->n ? -1 : role_use_order(&a->v[i], &b->v[k]);
        if (order < 0) {
            a->v[n_a++] = a->v[i++];
        } else if (order > 0) {
            b->v[n_b++] = b->v[k++];
        } else {
            i++;
            k++;
        }
    }
    a->n = n_a;
    b->n = n_b;
}

static RoleUse use_of_row(const CatRow *row)
{
    return (RoleUse){cat_get_oid(&row->values[pg_shdepend_refobjid]), (char)row->values[pg_shdepend_deptype].u8};
}

static int by_use(const void *left, const void *right, void *unused)
{
    const RoleUse a = use_of_row(left), b = use_of_row(right);
    (void)unused;
    return role_use_order(&a, &b);
}

/* Deletes one row for each use. A row may be missing while the tables are incomplete. */
static Status delete_uses(Ctx *cx, CatView *v, const RowUses *lost)
{
    const CatTableNo table = table_of(lost->v[0].type);
    const HeapValue key[] = {cat_oid(lost->database), cat_oid(lost->object.class_id), cat_oid(lost->object.oid),
                             cat_int4(lost->object.sub)};
    CatRowSet stored;
    TRY(cat_find(cx, v, table == CAT_rdb_label ? rdb_label_object_index : pg_shdepend_depender_index, key,
                 ARRAY_LEN(key), &stored));
    TRY(sort_array(cx, stored.rows, stored.n, sizeof *stored.rows, by_use, NULL));
    for (uint32_t i = 0, k = 0; i < stored.n && k < lost->n;) {
        const RoleUse use = use_of_row(&stored.rows[i]);
        const int order = role_use_order(&use, &lost->v[k]);
        if (order == 0) {
            TRY(cat_delete(cx, v, table, &stored.rows[i]));
        }
        i += order <= 0;
        k += order >= 0;
    }
    return ST_OK;
}

/* S4. An object can be given away although its owner no longer exists, as after a repair. */
static Status keep_roles(Ctx *cx, CatView *v, const RowUses *gained, Oid former_owner)
{
    for (const RoleUse *use = gained->v; use < gained->v + gained->n; use++) {
        if (use->type != SHARED_LABEL && use->role != former_owner) {
            TRY(catalog_keep_role(cx, v, use->role));
        }
    }
    return ST_OK;
}

/* Changes the stored rows from one list to the other. It uses both up. */
static Status apply(Ctx *cx, CatView *v, RowUses *before, RowUses *after)
{
    remove_common(before, after);
    if (before->n == 0 && after->n == 0) {
        return ST_OK;
    }
    if (after->n > 0) {
        TRY(keep_roles(cx, v, after, before->owner));
    }
    TRY(hold_if_incomplete(cx, v));
    if (!feature_is_active(v->catalog, FEATURE_SHARED_DEPENDENCIES)) {
        return ST_OK;
    }
    if (before->n > 0) {
        TRY(delete_uses(cx, v, before));
    }
    for (uint32_t i = 0; i < after->n; i++) {
        TRY(dependency_insert(cx, v,
                              &(SharedDependency){after->database, after->object, after->v[i].role, after->v[i].type}));
    }
    return ST_OK;
}

/* The owner of a table has no rows for the privileges on its columns. */
static Status follow_columns(Ctx *cx, CatView *v, Oid table, Oid old_owner, Oid new_owner)
{
    const HeapValue key = cat_oid(table);
    CatRowSet columns;
    TRY(cat_find(cx, v, pg_attribute_relid_attnum_index, &key, 1, &columns));
    for (uint32_t i = 0; i < columns.n; i++) {
        RowUses before, after;
        TRY(uses_of_column(cx, v, columns.rows[i].values, old_owner, &before));
        TRY(uses_of_column(cx, v, columns.rows[i].values, new_owner, &after));
        TRY(apply(cx, v, &before, &after));
    }
    return ST_OK;
}

static Status follow(Ctx *cx, CatView *v, CatTableNo table, const HeapValue *old, const HeapValue *now)
{
    RowUses before = {0}, after = {0};
    if (old != NULL) {
        TRY(uses_of_row(cx, v, table, old, &before));
    }
    if (now != NULL) {
        TRY(uses_of_row(cx, v, table, now, &after));
    }
    TRY(apply(cx, v, &before, &after));
    const bool changes_hands = table == CAT_pg_class && old != NULL && now != NULL && before.owner != after.owner;
    return changes_hands ? follow_columns(cx, v, cat_get_oid(&now[pg_class_oid]), before.owner, after.owner) : ST_OK;
}

Status shared_depend_follow(Ctx *cx, CatView *v, CatTableNo table, const HeapValue *old, const HeapValue *now)
{
    ASSERT(old != NULL || now != NULL);
    if (!table_names_roles(table) || (old != NULL && now != NULL && !rows_name_other_roles(table, old, now))) {
        return ST_OK;
    }
    const ArenaMark mark = arena_mark(cx->arena);
    const Status st = follow(cx, v, table, old, now);
    arena_rewind(cx->arena, mark);
    return st;
}

/* ---- what names a role ---- */

typedef struct Search {
    Oid role;
    Oid database; /* the view's */
    bool everywhere;
    SharedVisit *visit;
    void *arg;
    CatView *v;
} Search;

static Status visit_if_sought(void *search, Ctx *cx, const SharedDependency *d)
{
    const Search *s = search;
    const bool is_in_reach = s->everywhere || d->database == 0 || d->database == s->database;
    return d->role == s->role && d->type != SHARED_LABEL && is_in_reach ? s->visit(s->arg, cx, d) : ST_OK;
}

/* While a change of the owner is in doubt here, its part has the ownership lock, and the copy may be the one that counts. */
static Status is_hidden_copy(Ctx *cx, CatView *v, Oid database, bool *out_is)
{
    const LockTag tag = catalog_ownership_tag(database);
    CatDatabaseOwner row;
    *out_is = false;
    TRY(catalog_database_owner(cx, v, database, &row));
    if (row.copy_group != catalog_group(v->catalog)) {
        return ST_OK;
    }
    const Status st = lock_acquire(cx, txn_lock_owner(v->txn), &tag, LOCK_ACCESS_SHARE, LOCK_TRY, -1);
    if (st != ST_OK) {
        return st == ST_WOULD_BLOCK ? ST_OK : st;
    }
    (void)lock_release(txn_lock_owner(v->txn), &tag, LOCK_ACCESS_SHARE);
    TRY(catalog_database_owner(cx, v, database, &row));
    *out_is = row.copy_group == catalog_group(v->catalog);
    return ST_OK;
}

/* The rows of a hidden copy may be outdated. Its owner has those that count. */
static Status visit_stored(void *search, Ctx *cx, const CatRow *row)
{
    CatView *v = ((const Search *)search)->v;
    const SharedDependency d = dependency_of_row(row->values);
    bool is_hidden = false;
    TRY(is_hidden_copy(cx, v, d.database, &is_hidden));
    return is_hidden ? ST_OK : visit_if_sought(search, cx, &d);
}

static Status visit_derived(void *search, Ctx *cx, CatView *v)
{
    return derive_all(cx, v, visit_if_sought, search);
}

static Status visit_derived_in(Ctx *cx, CatView *v, Oid database, Search *s)
{
    bool is_absent = false;
    TRY(catalog_database_is_absent(cx, v, database, &is_absent));
    const Status st = is_absent ? ST_OK : catalog_in_database(cx, v, database, visit_derived, s);
    if (st != ST_INVALID_CATALOG_NAME) {
        return st;
    }
    err_clear(cx->err); /* It has just been dropped. */
    return ST_OK;
}

Status shared_depend_each(Ctx *cx, CatView *v, Oid role, bool everywhere, SharedVisit *visit, void *arg)
{
    const HeapValue key[] = {cat_oid(cat_table_defs[CAT_pg_authid].oid), cat_oid(role)};
    Search s = {role, v->database, everywhere, visit, arg, v};
    Oid *databases = &s.database;
    uint32_t n_databases = v->database != 0;
    bool is_complete;
    TRY(shared_depend_is_complete(cx, v, &is_complete));
    if (is_complete) {
        return cat_find_each(cx, v, pg_shdepend_reference_index, key, ARRAY_LEN(key), visit_stored, &s);
    }
    if (everywhere) {
        TRY(catalog_database_oids(cx, v, &databases, &n_databases));
    }
    for (uint32_t i = 0; i < n_databases; i++) {
        TRY(visit_derived_in(cx, v, databases[i], &s));
    }
    return visit_derived_in(cx, v, 0, &s);
}

static int by_database(const void *left, const void *right, void *unused)
{
    const Oid x = cat_get_oid(&((const CatRow *)left)->values[rdb_label_dbid]);
    const Oid y = cat_get_oid(&((const CatRow *)right)->values[rdb_label_dbid]);
    (void)unused;
    return (x > y) - (x < y);
}

Status shared_depend_labelled(Ctx *cx, CatView *v, Str name, Oid **out_databases, uint32_t *out_n)
{
    const HeapValue key[] = {cat_oid(cat_table_defs[CAT_pg_authid].oid), cat_oid(label_hash(name))};
    CatRowSet labels;
    bool is_complete;
    uint32_t n = 0;
    TRY(shared_depend_is_complete(cx, v, &is_complete));
    if (!is_complete) {
        return catalog_database_oids(cx, v, out_databases, out_n);
    }
    TRY(cat_find(cx, v, rdb_label_name_index, key, ARRAY_LEN(key), &labels));
    TRY(sort_array(cx, labels.rows, labels.n, sizeof *labels.rows, by_database, NULL));
    Oid *databases = ARENA_ARRAY(cx->arena, Oid, labels.n + 1U);
    if (databases == NULL) {
        return ctx_nomem(cx, labels.n * sizeof *databases);
    }
    for (uint32_t i = 0; i < labels.n; i++) {
        const Oid database = cat_get_oid(&labels.rows[i].values[rdb_label_dbid]);
        if (n == 0 || databases[n - 1] != database) {
            databases[n++] = database;
        }
    }
    *out_databases = databases;
    *out_n = n;
    return ST_OK;
}
