/*
 * catalog/extension/members.c: see members.h.
 */
#include "catalog/extension/members.h"

#include "base/try.h"
#include "catalog/catalog_int.h"
#include "types/extensions/extension.h"

/* A catalog whose objects can be members. The OID is its first column; 0 stands for a column that it lacks. */
typedef struct MemberKind {
    CatTableNo table;
    CatIndexNo by_oid;
    unsigned schema, acl;
} MemberKind;

static const MemberKind KINDS[] = {
    {CAT_pg_class, pg_class_oid_index, pg_class_relnamespace, pg_class_relacl},
    {CAT_pg_type, pg_type_oid_index, pg_type_typnamespace, pg_type_typacl},
    {CAT_pg_proc, pg_proc_oid_index, pg_proc_pronamespace, pg_proc_proacl},
    {CAT_pg_namespace, pg_namespace_oid_index, 0, pg_namespace_nspacl},
    {CAT_pg_operator, pg_operator_oid_index, pg_operator_oprnamespace, 0},
    {CAT_pg_language, pg_language_oid_index, 0, pg_language_lanacl},
    {CAT_pg_cast, pg_cast_oid_index, 0, 0},
    {CAT_pg_collation, pg_collation_oid_index, pg_collation_collnamespace, 0},
    {CAT_pg_conversion, pg_conversion_oid_index, pg_conversion_connamespace, 0},
    {CAT_pg_ts_config, pg_ts_config_oid_index, pg_ts_config_cfgnamespace, 0},
    {CAT_pg_ts_dict, pg_ts_dict_oid_index, pg_ts_dict_dictnamespace, 0},
    {CAT_pg_ts_template, pg_ts_template_oid_index, pg_ts_template_tmplnamespace, 0},
    {CAT_pg_event_trigger, pg_event_trigger_oid_index, 0, 0},
    {CAT_pg_foreign_data_wrapper, pg_foreign_data_wrapper_oid_index, 0, pg_foreign_data_wrapper_fdwacl},
    {CAT_pg_foreign_server, pg_foreign_server_oid_index, 0, pg_foreign_server_srvacl},
};

static const MemberKind *kind_of(CatTableNo table)
{
    for (size_t i = 0; i < ARRAY_LEN(KINDS); i++) {
        if (KINDS[i].table == table) {
            return &KINDS[i];
        }
    }
    return NULL;
}

static CatAddress address_of(CatTableNo table, Oid oid)
{
    return (CatAddress){cat_table_defs[table].oid, oid, 0};
}

/* ---- membership ---- */

Status catalog_extension_of(Ctx *cx, CatView *v, CatAddress object, Oid *out_extension)
{
    CatDependency *on = NULL;
    uint32_t n = 0;
    TRY(catalog_dependencies(cx, v, (CatAddress){object.class_id, object.oid, 0}, &on, &n));
    *out_extension = 0;
    for (uint32_t i = 0; i < n; i++) {
        *out_extension = on[i].type == 'e' ? on[i].object.oid : *out_extension;
    }
    return ST_OK;
}

Status catalog_extension_name(Ctx *cx, CatView *v, Oid extension, const char **out_name)
{
    const HeapValue key = cat_oid(extension);
    CatRow row;
    TRY(cat_find_one(cx, v, pg_extension_oid_index, &key, 1, &row));
    const Str name = row.values != NULL ? cat_get_str(&row.values[pg_extension_extname]) : STR_LIT("");
    *out_name = arena_strndup(cx->arena, name.p, name.len);
    return *out_name != NULL ? ST_OK : ctx_nomem(cx, name.len);
}

Status catalog_is_guarded(Ctx *cx, CatView *v, CatAddress object, bool *out_is)
{
    const char *name = "";
    Oid extension = 0;
    TRY(catalog_extension_of(cx, v, object, &extension));
    TRY(extension != 0 ? catalog_extension_name(cx, v, extension, &name) : ST_OK);
    const Extension *x = extension != 0 ? extension_named(str_from(name)) : NULL;
    *out_is = x != NULL && x->is_guarded;
    return ST_OK;
}

Status catalog_script_may_reuse(Ctx *cx, CatView *v, CatAddress object, const char *kind, Str name)
{
    const char *extension_name = NULL;
    Oid extension = 0;
    TRY(v->creating_extension != 0 ? catalog_extension_of(cx, v, object, &extension) : ST_OK);
    if (extension == v->creating_extension) {
        return ST_OK;
    }
    TRY(catalog_extension_name(cx, v, v->creating_extension, &extension_name));
    const Status st =
        err_set(cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "%s %.*s is not a member of extension \"%s\"", kind,
                (int)name.len, name.p, extension_name);
    err_detail(cx->err, "An extension may replace, or skip with IF NOT EXISTS, only an object that it owns.");
    return st;
}

static bool is_temporary(const CatView *v, const MemberKind *kind, const HeapValue *row)
{
    if (kind->table == CAT_pg_namespace) {
        const Str name = cat_get_str(&row[pg_namespace_nspname]);
        return name.len > 3 && memcmp(name.p, "pg_", 3) == 0;
    }
    return kind->schema != 0 && v->temp != 0 && cat_get_oid(&row[kind->schema]) == v->temp;
}

/* Indexes, row types, array types and multiranges go with another object; oid 0 for them. */
static CatAddress member_of_row(CatTableNo table, const HeapValue *row)
{
    const int letter = table == CAT_pg_class  ? row[pg_class_relkind].u8
                       : table == CAT_pg_type ? row[pg_type_typtype].u8
                                              : '\0';
    if (table == CAT_pg_class && letter == 'c') {
        return address_of(CAT_pg_type, cat_get_oid(&row[pg_class_reltype]));
    }
    const bool is_part = letter != '\0' && strchr(table == CAT_pg_class ? "iI" : "bcm", letter) != NULL;
    return address_of(table, is_part ? 0 : cat_get_oid(&row[0]));
}

Status members_note_insert(Ctx *cx, CatView *v, CatTableNo table, const HeapValue *row)
{
    const MemberKind *kind = kind_of(table);
    const CatAddress member = kind != NULL && !is_temporary(v, kind, row) ? member_of_row(table, row) : (CatAddress){0};
    return member.oid != 0 ? catalog_depend(cx, v, member, address_of(CAT_pg_extension, v->creating_extension), 'e')
                           : ST_OK;
}

/* ---- initial privileges ---- */

Status catalog_forget_initial_privileges(Ctx *cx, CatView *v, CatAddress object)
{
    const HeapValue key[] = {cat_oid(object.oid), cat_oid(object.class_id), cat_int4(object.sub)};
    return delete_where(cx, v, pg_init_privs_o_c_o_index, key, object.sub != 0 ? 3 : 2);
}

static Status set_initial_privileges(Ctx *cx, CatView *v, CatAddress object, const HeapValue *acl)
{
    const HeapValue row[] = {
        [pg_init_privs_objoid] = cat_oid(object.oid),
        [pg_init_privs_classoid] = cat_oid(object.class_id),
        [pg_init_privs_objsubid] = cat_int4(object.sub),
        [pg_init_privs_privtype] = cat_char('e'),
        [pg_init_privs_initprivs] = *acl,
    };
    TRY(delete_where(cx, v, pg_init_privs_o_c_o_index, row, 3));
    return acl->state == HEAP_PRESENT ? cat_insert(cx, v, CAT_pg_init_privs, row) : ST_OK;
}

static CatAddress address_of_column(const HeapValue *attribute)
{
    return (CatAddress){cat_table_defs[CAT_pg_class].oid, cat_get_oid(&attribute[pg_attribute_attrelid]),
                        (int16_t)attribute[pg_attribute_attnum].u16};
}

static bool is_same_acl(const HeapValue *a, const HeapValue *b)
{
    return a->state == b->state && (a->state != HEAP_PRESENT || str_eq(cat_get_str(a), cat_get_str(b)));
}

Status members_note_update(Ctx *cx, CatView *v, CatTableNo table, const HeapValue *before, const HeapValue *row)
{
    const MemberKind *kind = kind_of(table);
    const unsigned acl = table == CAT_pg_attribute ? pg_attribute_attacl : kind != NULL ? kind->acl : 0;
    Oid extension = 0;
    if (acl == 0 || is_same_acl(&before[acl], &row[acl])) {
        return ST_OK;
    }
    const CatAddress object = kind != NULL ? address_of(table, cat_get_oid(&row[0])) : address_of_column(row);
    TRY(catalog_extension_of(cx, v, object, &extension));
    return extension == v->creating_extension ? set_initial_privileges(cx, v, object, &row[acl]) : ST_OK;
}

static Status keep_column_privileges(Ctx *cx, CatView *v, Oid relation)
{
    const HeapValue key = cat_oid(relation);
    CatRowSet columns;
    TRY(cat_find(cx, v, pg_attribute_relid_attnum_index, &key, 1, &columns));
    for (const CatRow *c = columns.rows; c < columns.rows + columns.n; c++) {
        TRY(set_initial_privileges(cx, v, address_of_column(c->values), &c->values[pg_attribute_attacl]));
    }
    return ST_OK;
}

/* ---- ALTER EXTENSION ---- */

Status catalog_add_member(Ctx *cx, CatView *v, CatAddress object, Oid extension)
{
    const MemberKind *kind = kind_of(cat_table_number(object.class_id));
    const HeapValue key = cat_oid(object.oid);
    CatRow row = {0};
    TRY(kind != NULL && object.sub == 0 ? cat_find_one(cx, v, kind->by_oid, &key, 1, &row) : ST_OK);
    if (row.values == NULL || object.oid < OID_FIRST_NORMAL || is_temporary(v, kind, row.values)) {
        return err_set(cx->err, ST_FEATURE_NOT_SUPPORTED, "this object cannot be a member of an extension");
    }
    TRY(catalog_depend(cx, v, object, address_of(CAT_pg_extension, extension), 'e'));
    TRY(kind->acl != 0 ? set_initial_privileges(cx, v, object, &row.values[kind->acl]) : ST_OK);
    return kind->table == CAT_pg_class ? keep_column_privileges(cx, v, object.oid) : ST_OK;
}

Status catalog_remove_member(Ctx *cx, CatView *v, CatAddress object, Oid extension)
{
    TRY(catalog_independent(cx, v, object, address_of(CAT_pg_extension, extension)));
    return catalog_forget_initial_privileges(cx, v, object);
}
