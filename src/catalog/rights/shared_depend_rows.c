/*
 * catalog/rights/shared_depend_rows.c: which rows of pg_shdepend a catalog row calls for, by PostgreSQL 15's rules.
 *
 * An object has one row for its owner, and one for each other role that its ACL names as grantee or grantor. Indexes,
 * array types and the row types of tables have no row for their owner. Roles that cannot be dropped have none at all.
 */
#include "base/rng.h"
#include "base/sort.h"
#include "base/try.h"
#include "catalog/objects/values.h"
#include "catalog/rights/authorship.h"
#include "catalog/rights/shared_depend_int.h"

/* The columns of a catalog that name roles; 0 = it has none. */
typedef struct RoleColumns {
    uint8_t owner, acl, other;
} RoleColumns;

static const RoleColumns COLUMNS[CAT_TABLE_COUNT] = {
    [CAT_pg_attribute] = {.acl = pg_attribute_attacl},
    [CAT_pg_class] = {.owner = pg_class_relowner, .acl = pg_class_relacl},
    [CAT_pg_collation] = {.owner = pg_collation_collowner},
    [CAT_pg_conversion] = {.owner = pg_conversion_conowner},
    [CAT_pg_database] = {.owner = pg_database_datdba, .acl = pg_database_datacl},
    [CAT_pg_default_acl] = {.owner = pg_default_acl_defaclrole, .acl = pg_default_acl_defaclacl},
    [CAT_pg_event_trigger] = {.owner = pg_event_trigger_evtowner},
    [CAT_pg_extension] = {.owner = pg_extension_extowner},
    [CAT_pg_foreign_data_wrapper] = {.owner = pg_foreign_data_wrapper_fdwowner, .acl = pg_foreign_data_wrapper_fdwacl},
    [CAT_pg_foreign_server] = {.owner = pg_foreign_server_srvowner, .acl = pg_foreign_server_srvacl},
    [CAT_pg_language] = {.owner = pg_language_lanowner, .acl = pg_language_lanacl},
    [CAT_pg_largeobject_metadata] = {.owner = pg_largeobject_metadata_lomowner, .acl = pg_largeobject_metadata_lomacl},
    [CAT_pg_namespace] = {.owner = pg_namespace_nspowner, .acl = pg_namespace_nspacl},
    [CAT_pg_opclass] = {.owner = pg_opclass_opcowner},
    [CAT_pg_operator] = {.owner = pg_operator_oprowner},
    [CAT_pg_opfamily] = {.owner = pg_opfamily_opfowner},
    [CAT_pg_parameter_acl] = {.acl = pg_parameter_acl_paracl},
    [CAT_pg_policy] = {.other = pg_policy_polroles},
    [CAT_pg_proc] = {.owner = pg_proc_proowner, .acl = pg_proc_proacl},
    [CAT_pg_publication] = {.owner = pg_publication_pubowner},
    [CAT_pg_seclabel] = {.other = pg_seclabel_label},
    [CAT_pg_statistic_ext] = {.owner = pg_statistic_ext_stxowner},
    [CAT_pg_subscription] = {.owner = pg_subscription_subowner},
    [CAT_pg_tablespace] = {.owner = pg_tablespace_spcowner, .acl = pg_tablespace_spcacl},
    [CAT_pg_ts_config] = {.owner = pg_ts_config_cfgowner},
    [CAT_pg_ts_dict] = {.owner = pg_ts_dict_dictowner},
    [CAT_pg_type] = {.owner = pg_type_typowner, .acl = pg_type_typacl},
    [CAT_pg_user_mapping] = {.owner = pg_user_mapping_umuser},
};

bool table_names_roles(CatTableNo table)
{
    return COLUMNS[table].owner != 0 || COLUMNS[table].acl != 0 || COLUMNS[table].other != 0;
}

static bool differs(const HeapValue *old, const HeapValue *now, unsigned string_column)
{
    static const ValueType bytes = {.phys = P_STR};
    return string_column != 0 && !cat_same_value(&bytes, &old[string_column], &now[string_column]);
}

bool rows_name_other_roles(CatTableNo table, const HeapValue *old, const HeapValue *now)
{
    const RoleColumns *c = &COLUMNS[table];
    if (c->owner != 0 && cat_get_oid(&old[c->owner]) != cat_get_oid(&now[c->owner])) {
        return true;
    }
    if (table == CAT_pg_attribute && old[pg_attribute_attisdropped].u8 != now[pg_attribute_attisdropped].u8) {
        return true;
    }
    return differs(old, now, c->acl) || differs(old, now, c->other);
}

/* ---- lists ---- */

int role_use_order(const RoleUse *a, const RoleUse *b)
{
    return a->type != b->type ? a->type - b->type : (a->role > b->role) - (a->role < b->role);
}

static int compare_uses(const void *left, const void *right, void *unused)
{
    (void)unused;
    return role_use_order(left, right);
}

static bool can_be_dropped(Oid role)
{
    return role >= OID_FIRST_NORMAL && role != ACL_NOBODY;
}

static Status reserve(Ctx *cx, size_t n, RowUses *io)
{
    io->v = ARENA_ARRAY(cx->arena, RoleUse, n);
    return io->v != NULL ? ST_OK : ctx_nomem(cx, n * sizeof *io->v);
}

static void add(RowUses *uses, Oid role, char type)
{
    if (can_be_dropped(role) && (type != SHARED_ACL || role != uses->owner)) {
        uses->v[uses->n++] = (RoleUse){role, type};
    }
}

static Status sort_uses(Ctx *cx, RowUses *io)
{
    return io->n > 1 ? sort_array(cx, io->v, io->n, sizeof *io->v, compare_uses, NULL) : ST_OK;
}

static void remove_repeats(RowUses *io)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < io->n; i++) {
        if (n == 0 || role_use_order(&io->v[n - 1], &io->v[i]) != 0) {
            io->v[n++] = io->v[i];
        }
    }
    io->n = n;
}

/* Lists the roles of an ACL, which may be NULL, and with `has_owner_row` the owner. */
static Status list_owner_and_acl(Ctx *cx, CatView *v, bool has_owner_row, const HeapValue *value, RowUses *io)
{
    Acl acl = {0};
    if (value != NULL && value->state == HEAP_PRESENT) {
        TRY(acl_read(cx, v, 'r', io->owner, value, &acl));
    }
    if (acl.n == 0 && !(has_owner_row && can_be_dropped(io->owner))) {
        return ST_OK;
    }
    TRY(reserve(cx, 2 * (size_t)acl.n + 1, io));
    for (uint32_t i = 0; i < acl.n; i++) {
        add(io, acl.items[i].grantee, SHARED_ACL);
        add(io, acl.items[i].grantor, SHARED_ACL);
    }
    if (has_owner_row) {
        add(io, io->owner, SHARED_OWNER);
    }
    TRY(sort_uses(cx, io));
    remove_repeats(io);
    return ST_OK;
}

/* ---- kinds of rows ---- */

static CatAddress address_in(CatTableNo table, const HeapValue *oid)
{
    return (CatAddress){cat_table_defs[table].oid, cat_get_oid(oid), 0};
}

/* Earlier releases left the ACL on a column that they dropped. */
static bool has_column_acl(const HeapValue *row)
{
    return row[pg_attribute_attacl].state == HEAP_PRESENT && !row[pg_attribute_attisdropped].u8;
}

Status uses_of_column(Ctx *cx, CatView *v, const HeapValue *row, Oid owner, RowUses *out)
{
    *out = (RowUses){
        .database = v->database, .object = address_in(CAT_pg_class, &row[pg_attribute_attrelid]), .owner = owner};
    out->object.sub = (int16_t)row[pg_attribute_attnum].u16;
    return has_column_acl(row) ? list_owner_and_acl(cx, v, false, &row[pg_attribute_attacl], out) : ST_OK;
}

static Status uses_of_attribute(Ctx *cx, CatView *v, const HeapValue *row, RowUses *out)
{
    CatRow table = {0};
    if (has_column_acl(row)) {
        TRY(cat_find_one(cx, v, pg_class_oid_index, &row[pg_attribute_attrelid], 1, &table));
    }
    return uses_of_column(cx, v, row, table.values != NULL ? cat_get_oid(&table.values[pg_class_relowner]) : 0, out);
}

/* A role that a policy names twice has two rows. */
static Status list_policy_roles(Ctx *cx, const HeapValue *row, RowUses *io)
{
    const ArrayView roles = cat_get_array(&row[pg_policy_polroles]);
    TRY(reserve(cx, roles.n + 1U, io));
    for (uint32_t i = 0; i < roles.n; i++) {
        Oid role;
        array_element(&roles, i, &role);
        add(io, role, SHARED_POLICY);
    }
    return sort_uses(cx, io);
}

Oid label_hash(Str name)
{
    uint64_t hash = 0;
    for (size_t i = 0; i < name.len; i++) {
        hash = mix64(hash + (uint8_t)name.p[i]);
    }
    return (Oid)hash;
}

static Status list_label(Ctx *cx, const HeapValue *row, RowUses *io)
{
    const Str provider = cat_get_str(&row[pg_seclabel_provider]);
    if (!str_eq(provider, STR_LIT(LABEL_AUTHOR)) && !str_eq(provider, STR_LIT(LABEL_FORMER_OWNER))) {
        return ST_OK;
    }
    io->object = (CatAddress){cat_get_oid(&row[pg_seclabel_classoid]), cat_get_oid(&row[pg_seclabel_objoid]), 0};
    TRY(reserve(cx, 1, io));
    io->v[io->n++] = (RoleUse){label_hash(cat_get_str(&row[pg_seclabel_label])), SHARED_LABEL};
    return ST_OK;
}

/* The row of a composite type's owner comes from its row in pg_class, because only that tells it from a table's type. */
static bool has_owner_row(CatTableNo table, const HeapValue *row)
{
    if (table == CAT_pg_class) {
        return strchr("iIt", row[pg_class_relkind].u8) == NULL;
    }
    if (table == CAT_pg_type) {
        const bool is_array = row[pg_type_typtype].u8 == 'b' && cat_get_oid(&row[pg_type_typelem]) != 0 &&
                              cat_get_oid(&row[pg_type_typarray]) == 0;
        return !is_array && cat_get_oid(&row[pg_type_typrelid]) == 0;
    }
    return COLUMNS[table].owner != 0;
}

static CatAddress address_of_object(CatTableNo table, const HeapValue *row)
{
    if (table == CAT_pg_class && row[pg_class_relkind].u8 == 'c') {
        return address_in(CAT_pg_type, &row[pg_class_reltype]);
    }
    return address_in(table == CAT_pg_largeobject_metadata ? CAT_pg_largeobject : table, &row[0]);
}

Status uses_of_row(Ctx *cx, CatView *v, CatTableNo table, const HeapValue *row, RowUses *out)
{
    const RoleColumns *c = &COLUMNS[table];
    ASSERT(table_names_roles(table));
    *out = (RowUses){.database = cat_table_defs[table].shared ? 0 : v->database,
                     .object = address_of_object(table, row),
                     .owner = c->owner != 0 ? cat_get_oid(&row[c->owner]) : 0};
    switch (table) {
    case CAT_pg_attribute: return uses_of_attribute(cx, v, row, out);
    case CAT_pg_policy: return list_policy_roles(cx, row, out);
    case CAT_pg_seclabel: return list_label(cx, row, out);
    default: return list_owner_and_acl(cx, v, has_owner_row(table, row), c->acl != 0 ? &row[c->acl] : NULL, out);
    }
}

/* ---- all rows ---- */

typedef struct Derivation {
    CatView *v;
    CatTableNo table;
    SharedVisit *visit;
    void *arg;
} Derivation;

static Status derive_row(void *arg, Ctx *cx, const CatRow *row)
{
    const Derivation *d = arg;
    RowUses uses;
    TRY(uses_of_row(cx, d->v, d->table, row->values, &uses));
    for (uint32_t i = 0; i < uses.n; i++) {
        TRY(d->visit(d->arg, cx, &(SharedDependency){uses.database, uses.object, uses.v[i].role, uses.v[i].type}));
    }
    return ST_OK;
}

Status derive_all(Ctx *cx, CatView *v, SharedVisit *visit, void *arg)
{
    for (CatTableNo table = 0; table < CAT_TABLE_COUNT; table++) {
        if (table_names_roles(table) && cat_table_defs[table].shared == (v->database == 0)) {
            TRY(cat_scan(cx, v, table, derive_row, &(Derivation){v, table, visit, arg}));
        }
    }
    return ST_OK;
}
