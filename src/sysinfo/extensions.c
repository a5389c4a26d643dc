/*
 * sysinfo/extensions.c: the rows of pg_available_extensions, of its versions and of pg_extension_update_paths, and
 * pg_extension_config_dump.
 */
#include "catalog/extension/available.h"
#include "catalog/extension/members.h"
#include "catalog/objects/extension.h"
#include "sysinfo/behavior.h"
#include "sysinfo/sysinfo_int.h"

/* A column's value, which `room` holds; NULL for NULL. */
static const StrView *view_of(const char *text, StrView *room)
{
    *room = strview_make(text != NULL ? text : "", text != NULL ? (uint32_t)strlen(text) : 0);
    return text != NULL ? room : NULL;
}

static Status directory_of(FnCtx *fx, const char **out_path)
{
    SysRow r;
    TRY(sys_begin(fx, &r));
    *out_path = NULL;
    return r.session->extension_directory != NULL ? r.session->extension_directory(r.session->arg, fx->cx, out_path)
                                                  : ST_OK;
}

static Status find_control(FnCtx *fx, const char *directory, Str name, ExtensionControl *out)
{
    SysRow r;
    bool newer_ones_hide = false;
    TRY(sys_begin(fx, &r));
    TRY(sys_has_behavior(&r, BEHAVIOR_newer_extensions, &newer_ones_hide));
    return extension_control(fx->cx, directory, name, newer_ones_hide, out);
}

/* ---- what is available ---- */

typedef Status ControlRows(FnCtx *fx, SrfState *state, const ExtensionControl *control);

static Status each_control(FnCtx *fx, SrfState *state, ControlRows *rows)
{
    const char *directory = NULL;
    NameList names;
    TRY(directory_of(fx, &directory));
    TRY(extension_names(fx->cx, directory, &names));
    for (uint32_t i = 0; i < names.n; i++) {
        ExtensionControl control;
        TRY(find_control(fx, directory, str_from(names.v[i]), &control));
        TRY(control.name != NULL ? rows(fx, state, &control) : ST_OK);
    }
    return ST_OK;
}

static Status extension_row(FnCtx *fx, SrfState *state, const ExtensionControl *c)
{
    StrView room[3];
    return srf_add(fx, state,
                   (const void *[]){view_of(c->name, &room[0]), view_of(c->default_version, &room[1]),
                                    view_of(c->comment, &room[2])});
}

static Status available(FnCtx *fx, SrfState *state, const void *const *values)
{
    (void)values;
    return each_control(fx, state, extension_row);
}

static Status name_array(Ctx *cx, NameList names, StrView *out)
{
    ArrayBuilder b;
    array_builder_init(&b, cx->arena, OID_NAME);
    for (uint32_t i = 0; i < names.n; i++) {
        StrView room;
        TRY(array_builder_add(&b, view_of(names.v[i], &room), false) ? ST_OK : ctx_nomem(cx, sizeof room));
    }
    return array_builder_finish(&b, cx, cx->arena, out);
}

/* The schema and the comment are set once, by the version that is installed first. */
static Status version_row(FnCtx *fx, SrfState *state, const ExtensionControl *primary, NameList path)
{
    const char *version = path.v[path.n - 1];
    ExtensionControl first, c;
    StrView room[4], requires;
    TRY(extension_control_of_version(fx->cx, primary, path.v[0], &first));
    TRY(extension_control_of_version(fx->cx, primary, version, &c));
    TRY(name_array(fx->cx, c.requires, &requires));
    const uint8_t needs_superuser = c.needs_superuser, is_trusted = c.is_trusted, is_relocatable = c.is_relocatable;
    return srf_add(fx, state,
                   (const void *[]){view_of(c.name, &room[0]), view_of(version, &room[1]), &needs_superuser,
                                    &is_trusted, &is_relocatable, view_of(first.schema, &room[2]),
                                    c.requires.n > 0 ? &requires : NULL, view_of(first.comment, &room[3])});
}

static Status version_rows(FnCtx *fx, SrfState *state, const ExtensionControl *control)
{
    ExtensionVersions versions;
    TRY(extension_versions(fx->cx, control, &versions));
    for (uint32_t i = 0; i < versions.n; i++) {
        NameList path;
        TRY(extension_install_path(fx->cx, &versions, versions.v[i].name, &path));
        TRY(path.n > 0 ? version_row(fx, state, control, path) : ST_OK);
    }
    return ST_OK;
}

static Status available_versions(FnCtx *fx, SrfState *state, const void *const *values)
{
    (void)values;
    return each_control(fx, state, version_rows);
}

static Status path_row(FnCtx *fx, SrfState *state, ExtensionVersions *versions, const char *from, const char *to)
{
    NameList path;
    StrView room[3];
    StrBuf text;
    TRY(extension_update_path(fx->cx, versions, from, to, &path));
    strbuf_init(&text, fx->cx->budget);
    for (uint32_t i = 0; i < path.n; i++) {
        strbuf_printf(&text, "%s%s", i > 0 ? "--" : "", path.v[i]);
    }
    const Status st = text.failed ? ctx_nomem(fx->cx, text.len)
                                  : srf_add(fx, state,
                                            (const void *[]){view_of(from, &room[0]), view_of(to, &room[1]),
                                                             view_of(path.n > 0 ? text.p : NULL, &room[2])});
    strbuf_done(&text);
    return st;
}

static Status update_paths(FnCtx *fx, SrfState *state, const void *const *values)
{
    const Str name = strview_str(values[0]);
    const char *directory = NULL;
    ExtensionControl control;
    ExtensionVersions versions;
    TRY(directory_of(fx, &directory));
    TRY(find_control(fx, directory, name, &control));
    if (control.name == NULL) {
        return err_set(fx->cx->err, ST_FEATURE_NOT_SUPPORTED, "extension \"%.*s\" is not available", (int)name.len,
                       name.p);
    }
    TRY(extension_versions(fx->cx, &control, &versions));
    for (uint32_t from = 0; from < versions.n; from++) {
        for (uint32_t to = 0; to < versions.n; to++) {
            TRY(from != to ? path_row(fx, state, &versions, versions.v[from].name, versions.v[to].name) : ST_OK);
        }
    }
    return ST_OK;
}

/* ---- configuration tables ---- */

SYS_FN(config_dump)
{
    const Oid table = sys_oid(r, 0);
    Oid extension = 0;
    CatRow row;
    if (r->view->creating_extension == 0) {
        return sys_fail(
            r, ST_FEATURE_NOT_SUPPORTED,
            "pg_extension_config_dump() can only be called from an SQL script executed by CREATE EXTENSION");
    }
    TRY(sys_find(r, pg_class_oid_index, table, &row));
    if (row.values == NULL) {
        return err_set(r->cx->err, ST_UNDEFINED_TABLE, "OID %u does not refer to a table", table);
    }
    TRY(catalog_extension_of(r->cx, r->view, (CatAddress){cat_table_defs[CAT_pg_class].oid, table, 0}, &extension));
    if (extension != r->view->creating_extension) {
        const Str name = cat_get_str(&row.values[pg_class_relname]);
        return err_set(r->cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "table \"%.*s\" is not a member of the extension being created", (int)name.len, name.p);
    }
    return catalog_set_configuration_table(r->cx, r->view, extension, table, sys_str(r, 1));
}

static const KernelDef kernels[] = {SYS_F4("pg_extension_config_dump", config_dump)};
static const SrfDef srfs[] = {{.fn = 3082, .rows = available, .flags = FN_READS_SESSION},
                              {.fn = 3083, .rows = available_versions, .flags = FN_READS_SESSION},
                              {.fn = 3084, .rows = update_paths, .flags = FN_READS_SESSION, .since_format = 4}};
const SysList sys_extensions_list = {kernels, ARRAY_LEN(kernels), srfs, ARRAY_LEN(srfs)};
