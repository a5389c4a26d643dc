/*
 * catalog/objects/foreign.c: see foreign.h.
 */
#include "catalog/objects/foreign.h"

#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/objects/values.h"
#include "catalog/rights/role_rights.h"

/* ---- options ---- */

const char *foreign_option(ForeignOptions options, const char *name)
{
    for (uint32_t i = 0; i < options.n; i++) {
        if (strcmp(options.v[i].name, name) == 0) {
            return options.v[i].value;
        }
    }
    return NULL;
}

static Status split_option(Ctx *cx, Arena *arena, Str entry, ForeignOption *out)
{
    char *name = arena_strndup(arena, entry.p, entry.len);
    if (name == NULL) {
        return ctx_nomem(cx, entry.len);
    }
    char *equals = strchr(name, '=');
    if (equals != NULL) {
        *equals = '\0';
    }
    *out = (ForeignOption){name, equals != NULL ? equals + 1 : ""};
    return ST_OK;
}

Status foreign_options_read(Ctx *cx, Arena *arena, const HeapValue *array, ForeignOptions *out_options)
{
    const ArrayView entries = cat_get_array(array);
    ForeignOption *options = ARENA_ARRAY(arena, ForeignOption, entries.n + 1U);
    if (options == NULL) {
        return ctx_nomem(cx, entries.n * sizeof *options);
    }
    for (uint32_t i = 0; i < entries.n; i++) {
        StrView entry;
        if (array_is_null(&entries, i)) {
            return err_set(cx->err, ST_NULL_VALUE_NOT_ALLOWED, "null array element not allowed in this context");
        }
        array_element(&entries, i, &entry);
        TRY(split_option(cx, arena, strview_str(&entry), &options[i]));
    }
    *out_options = (ForeignOptions){options, entries.n};
    return ST_OK;
}

/* ---- servers ---- */

static Status keep_text(Ctx *cx, Arena *arena, const HeapValue *value, const char **out)
{
    const Str text = cat_get_str(value);
    *out = arena_strndup(arena, text.p, text.len);
    return *out != NULL ? ST_OK : ctx_nomem(cx, text.len);
}

static Status find_by_oid(Ctx *cx, CatView *view, CatIndexNo index, const char *kind, Oid oid, CatRow *out_row)
{
    const HeapValue key = cat_oid(oid);
    TRY(cat_find_one(cx, view, index, &key, 1, out_row));
    if (out_row->values == NULL) {
        (void)err_set(cx->err, ST_UNDEFINED_OBJECT, "%s with OID %u does not exist", kind, oid);
        return ST_UNDEFINED_OBJECT;
    }
    return ST_OK;
}

static Status read_wrapper(Ctx *cx, CatView *view, Arena *arena, ForeignServer *io)
{
    CatRow wrapper, function;
    TRY(find_by_oid(cx, view, pg_foreign_data_wrapper_oid_index, "foreign-data wrapper", io->wrapper, &wrapper));
    TRY(keep_text(cx, arena, &wrapper.values[pg_foreign_data_wrapper_fdwname], &io->wrapper_name));
    TRY(foreign_options_read(cx, arena, &wrapper.values[pg_foreign_data_wrapper_fdwoptions], &io->wrapper_options));
    const Oid handler = cat_get_oid(&wrapper.values[pg_foreign_data_wrapper_fdwhandler]);
    if (handler == 0) {
        return ST_OK;
    }
    TRY(find_by_oid(cx, view, pg_proc_oid_index, "function", handler, &function));
    return keep_text(cx, arena, &function.values[pg_proc_prosrc], &io->handler);
}

Status catalog_foreign_server(Ctx *cx, CatView *view, Arena *arena, Oid server, ForeignServer *out_server)
{
    CatRow row;
    TRY(find_by_oid(cx, view, pg_foreign_server_oid_index, "foreign server", server, &row));
    ForeignServer found = {.oid = server,
                           .wrapper = cat_get_oid(&row.values[pg_foreign_server_srvfdw]),
                           .owner = cat_get_oid(&row.values[pg_foreign_server_srvowner])};
    TRY(keep_text(cx, arena, &row.values[pg_foreign_server_srvname], &found.name));
    TRY(foreign_options_read(cx, arena, &row.values[pg_foreign_server_srvoptions], &found.options));
    TRY(read_wrapper(cx, view, arena, &found));
    *out_server = found;
    return ST_OK;
}

Status catalog_foreign_server_named(Ctx *cx, CatView *view, Str name, Oid *out_server)
{
    const HeapValue key = cat_str(name);
    CatRow row = {0};
    if (name.len <= CAT_NAME_MAX) {
        TRY(cat_find_one(cx, view, pg_foreign_server_name_index, &key, 1, &row));
    }
    *out_server = row.values != NULL ? cat_get_oid(&row.values[pg_foreign_server_oid]) : 0;
    return ST_OK;
}

Status catalog_may_use_server(Ctx *cx, CatView *view, Oid server, Oid role)
{
    CatRow row;
    AclMode allowed = 0;
    TRY(find_by_oid(cx, view, pg_foreign_server_oid_index, "foreign server", server, &row));
    const CatSecured object = {'S', server, cat_get_oid(&row.values[pg_foreign_server_srvowner]),
                               &row.values[pg_foreign_server_srvacl]};
    TRY(catalog_rights(cx, view, &object, role, ACL_USAGE, &allowed, NULL));
    const Str name = cat_get_str(&row.values[pg_foreign_server_srvname]);
    return allowed != 0 ? ST_OK
                        : err_set(cx->err, ST_INSUFFICIENT_PRIVILEGE, "permission denied for foreign server %.*s",
                                  (int)name.len, name.p);
}

/* ---- user mappings ---- */

static Status find_mapping(Ctx *cx, CatView *view, Oid server, Oid role, CatRow *out_row)
{
    const HeapValue key[] = {cat_oid(role), cat_oid(server)};
    return cat_find_one(cx, view, pg_user_mapping_user_server_index, key, ARRAY_LEN(key), out_row);
}

Status catalog_foreign_mapping(Ctx *cx, CatView *view, Arena *arena, const ForeignServer *server, Oid role,
                               ForeignMapping *out_mapping)
{
    CatRow row;
    TRY(find_mapping(cx, view, server->oid, role, &row));
    if (row.values == NULL) {
        TRY(find_mapping(cx, view, server->oid, 0, &row));
    }
    if (row.values == NULL) {
        CatObject user = {.name = "public"};
        if (role != 0) {
            TRY(catalog_object(cx, view, CAT_ROLE, role, &user));
        }
        return err_set(cx->err, ST_UNDEFINED_OBJECT, "user mapping not found for user \"%s\", server \"%s\"", user.name,
                       server->name);
    }
    ForeignMapping found = {.oid = cat_get_oid(&row.values[pg_user_mapping_oid]),
                            .role = cat_get_oid(&row.values[pg_user_mapping_umuser])};
    TRY(foreign_options_read(cx, arena, &row.values[pg_user_mapping_umoptions], &found.options));
    *out_mapping = found;
    return ST_OK;
}

/* ---- foreign tables ---- */

static Status read_column_options(Ctx *cx, CatView *view, Arena *arena, const CatRelation *rel, ForeignTable *io)
{
    const HeapValue key = cat_oid(rel->oid);
    CatRowSet columns;
    ForeignOptions *options = ARENA_ARRAY(arena, ForeignOptions, rel->n_columns + 1U);
    if (options == NULL) {
        return ctx_nomem(cx, rel->n_columns * sizeof *options);
    }
    TRY(cat_find(cx, view, pg_attribute_relid_attnum_index, &key, 1, &columns));
    for (const CatRow *row = columns.rows; row < columns.rows + columns.n; row++) {
        const int16_t attnum = (int16_t)row->values[pg_attribute_attnum].u16;
        if (attnum > 0 && attnum <= rel->n_columns && !row->values[pg_attribute_attisdropped].u8) {
            TRY(foreign_options_read(cx, arena, &row->values[pg_attribute_attfdwoptions], &options[attnum - 1]));
        }
    }
    io->column_options = options;
    return ST_OK;
}

Status catalog_foreign_table(Ctx *cx, CatView *view, Arena *arena, const CatRelation *rel, ForeignTable *out_table)
{
    CatRow row;
    ASSERT(cat_is_foreign(rel));
    TRY(find_by_oid(cx, view, pg_foreign_table_relid_index, "foreign table", rel->oid, &row));
    ForeignTable found = {.server = cat_get_oid(&row.values[pg_foreign_table_ftserver])};
    TRY(foreign_options_read(cx, arena, &row.values[pg_foreign_table_ftoptions], &found.options));
    TRY(read_column_options(cx, view, arena, rel, &found));
    *out_table = found;
    return ST_OK;
}

Status catalog_create_foreign_table(Ctx *cx, CatView *view, Oid schema, Str name, const CatColumnNew *columns,
                                    unsigned n, Oid server, Oid *out_oid)
{
    Oid oid = 0;
    ShapeColumn *unused_shape = ARENA_ARRAY(cx->arena, ShapeColumn, n + 1U);
    if (unused_shape == NULL) {
        return ctx_nomem(cx, n * sizeof *unused_shape);
    }
    TRY(relation_create(cx, view, schema, name, 'f', columns, n, unused_shape, &oid));
    TRY(cat_insert(cx, view, CAT_pg_foreign_table, (const HeapValue[]){cat_oid(oid), cat_oid(server), heap_null()}));
    *out_oid = oid;
    return ST_OK;
}
