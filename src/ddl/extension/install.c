/*
 * ddl/extension/install.c: CREATE EXTENSION and ALTER EXTENSION ... UPDATE.
 *
 * Both walk a path of versions. For each they find the prerequisites, write the row of pg_extension and run the script.
 */
#include "catalog/upgrade/features.h"
#include "ddl/extension/extension.h"
#include "ddl/routine/routine_ddl.h"
#include "os/thread.h"
#include "session/statement/script.h"
#include "settings/compatibility.h"
#include "types/opclass/opclass.h"
#include "session/engine/part.h"

typedef struct Install {
    Ddl *d;
    const struct Install *dependent; /* that CASCADE installs it for; NULL: the statement names it */
    ExtensionControl control;        /* of the primary file */
    Str schema_name;                 /* as the statement gives it; p NULL = none */
    bool cascades;
    ExtensionRow row;
} Install;

Status extension_find_control(Ddl *d, Str name, ExtensionControl *out)
{
    const char *directory = NULL;
    TRY(script_directory(d->s, d->cx, &directory));
    TRY(extension_control(d->cx, directory, name, setting_has_behavior(d->s->settings, BEHAVIOR_newer_extensions),
                          out));
    if (out->name != NULL) {
        const int format = out->built_in != NULL ? out->built_in->format : feature_format(FEATURE_EXTENSION_SCRIPTS);
        return catalog_require_format(d->v->catalog, format, "extension", out->name, d->cx->err);
    }
    const Status st =
        ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "extension \"%.*s\" is not available", (int)name.len, name.p);
    err_hint(d->cx->err, "An extension that is written in SQL can be put into the directory that the setting "
                         "extension_directory names.");
    return st;
}

/* ---- rights ---- */

static Status may_create_in_database(Ddl *d, bool *out_may)
{
    const Status st = catalog_may_use_object(d->cx, d->v, CAT_DATABASE, d->v->database, ACL_CREATE);
    *out_may = st == ST_OK;
    if (st == ST_INSUFFICIENT_PRIVILEGE) {
        err_clear(d->cx->err);
        return ST_OK;
    }
    return st;
}

/*
 * Whose rights the script has. Those of the first superuser are lent only to what is built in or called trusted; an
 * administrator runs any other script with its own.
 */
static Status choose_role(Ddl *d, const ExtensionControl *c, const char *verb, Oid *out_role)
{
    bool administers = false, is_lent = false;
    *out_role = c->built_in != NULL ? OID_ADMIN : d->s->role;
    if (d->s->superuser || !c->needs_superuser) {
        return ST_OK;
    }
    TRY(session_has_role(d->s, ROLE_ADMINISTRATOR, &administers));
    TRY(c->is_trusted ? may_create_in_database(d, &is_lent) : ST_OK);
    *out_role = is_lent ? OID_ADMIN : *out_role;
    if (is_lent || administers) {
        return ST_OK;
    }
    const Status st =
        ddl_fail(d, -1, ST_INSUFFICIENT_PRIVILEGE, "permission denied to %s extension \"%s\"", verb, c->name);
    err_hint(d->cx->err, "%s to %s this extension.",
             c->is_trusted ? "Must have CREATE privilege on current database" : "Must be superuser", verb);
    return st;
}

/* ---- prerequisites ---- */

/* Sessions that create one extension take turns, so that each sees what the one before has done. */
static Status find_or_wait(Ddl *d, Str name, CatRow *out_row)
{
    const Oid not_an_extension = OID_ENUM_FIRST | (Oid)index_hash(0, name);
    TRY(extension_find_row(d, name, out_row));
    if (out_row->values != NULL) {
        return ST_OK;
    }
    TRY(object_lock(d, &EXTENSION_CLASS, not_an_extension, LOCK_ACCESS_EXCLUSIVE));
    return extension_find_row(d, name, out_row);
}

static Status create(Install *x, Str version);

static Status create_prerequisite(const Install *x, const char *name, Oid *out_oid)
{
    Ddl *d = x->d;
    Install prerequisite = {.d = d, .dependent = x, .schema_name = x->schema_name, .cascades = true};
    if (!x->cascades) {
        const Status st = ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "required extension \"%s\" is not installed", name);
        if (x->row.oid == 0) {
            err_hint(d->cx->err, "Use CREATE EXTENSION ... CASCADE to install required extensions too.");
        }
        return st;
    }
    for (const Install *waiting = x; waiting != NULL; waiting = waiting->dependent) {
        if (strcmp(waiting->control.name, name) == 0) {
            return ddl_fail(d, -1, ST_INVALID_RECURSION,
                            "cyclic dependency detected between extensions \"%s\" and \"%s\"", name, x->control.name);
        }
    }
    TRY(os_stack_ok(OS_STACK_RESERVE) ? ST_OK : err_set(d->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL));
    session_notice(d->s, "NOTICE", ST_OK, NULL, "installing required extension \"%s\"", name);
    TRY(extension_find_control(d, str_from(name), &prerequisite.control));
    TRY(create(&prerequisite, (Str){0}));
    *out_oid = prerequisite.row.oid;
    return ST_OK;
}

static Status find_prerequisites(Install *x, NameList names)
{
    Ddl *d = x->d;
    Oid *oids = ARENA_ARRAY(d->cx->arena, Oid, names.n + 1U);
    TRY(oids != NULL ? ST_OK : ctx_nomem(d->cx, names.n * sizeof *oids));
    for (uint32_t i = 0; i < names.n; i++) {
        const Str name = str_from(names.v[i]);
        CatRow row;
        TRY(x->cascades ? find_or_wait(d, name, &row) : extension_find_row(d, name, &row));
        oids[i] = row.values != NULL ? cat_get_oid(&row.values[pg_extension_oid]) : 0;
        TRY(oids[i] == 0 ? create_prerequisite(x, names.v[i], &oids[i]) : ST_OK);
    }
    x->row.required = oids;
    x->row.n_required = names.n;
    return ST_OK;
}

/* ---- versions ---- */

/* Updates to the version, or with `from` NULL installs it. The row is written again for the configuration tables. */
static Status apply_version(Install *x, const char *from, const char *version)
{
    Ddl *d = x->d;
    ExtensionControl control;
    Oid role = 0;
    TRY(extension_control_of_version(d->cx, &x->control, version, &control));
    TRY(choose_role(d, &control, from != NULL ? "update" : "create", &role));
    TRY(find_prerequisites(x, control.requires));
    x->row.version = str_from(version);
    x->row.is_relocatable = control.is_relocatable;
    TRY(extension_write_row(d, &x->row));
    const Extension *built_in = control.built_in;
    if (built_in != NULL && (built_in->script == NULL || (built_in->is_resident && x->row.schema == OID_PG_CATALOG))) {
        return ST_OK;
    }
    TRY(extension_run_script(d, &control, &x->row, role, from));
    TRY(from == NULL ? parts_name_changed(d->s, &(NameChange){NAME_EXTENSION, x->row.oid, NULL, control.name}) : ST_OK);
    return extension_write_row(d, &x->row);
}

static Status apply_updates(Install *x, NameList path)
{
    for (uint32_t i = 1; i < path.n; i++) {
        TRY(apply_version(x, path.v[i - 1], path.v[i]));
    }
    return ST_OK;
}

/* Sets *out if the database lacks the extension's supplement, and all nodes know it. */
static Status needs_supplement(const Install *x, bool *out)
{
    const ExtensionSupplement *s = x->control.built_in != NULL ? x->control.built_in->supplement : NULL;
    CatRow found = {0};
    *out = false;
    if (s == NULL || catalog_active_format(x->d->v->catalog) < s->format) {
        return ST_OK;
    }
    for (uint32_t i = 0; i < s->n_functions && found.values == NULL;
         i++) { /* Users' functions may have displaced some. */
        TRY(object_row(x->d, &ROUTINE_CLASS, s->functions[i], &found));
    }
    *out = found.values == NULL;
    return ST_OK;
}

static Status apply_supplement(Install *x, const char *verb)
{
    Oid role = 0;
    TRY(choose_role(x->d, &x->control, verb, &role));
    TRY(find_prerequisites(x, x->control.requires));
    x->row.version = str_from(x->control.default_version);
    x->row.is_relocatable = x->control.is_relocatable;
    x->row.adds_supplement = true;
    TRY(extension_write_row(x->d, &x->row));
    x->row.adds_supplement = false;
    return extension_run_supplement(x->d, &x->control, &x->row, role);
}

/* `given.p` NULL stands for the default version. */
static Status choose_version(Ddl *d, const ExtensionControl *c, Str given, const char **out_version)
{
    *out_version = given.p != NULL ? given.p : c->default_version;
    if (*out_version == NULL) {
        return ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "version to install must be specified");
    }
    if (c->built_in != NULL && strcmp(*out_version, c->default_version) != 0) {
        if (!extension_version_is_shipped(c->name, *out_version)) {
            return ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "extension \"%s\" is available only in version \"%s\"",
                            c->name, c->default_version);
        }
        session_notice(d->s, "NOTICE", ST_OK, NULL,
                       "extension \"%s\" is built in, and has version \"%s\" in place of \"%s\"", c->name,
                       c->default_version, *out_version);
        *out_version = c->default_version;
    }
    return extension_check_name(d->cx->err, "extension version", str_from(*out_version));
}

/* ---- CREATE ---- */

/* The schema of a built-in extension is only a default, because dumps of other servers name others. */
static Status choose_schema(Install *x, const ExtensionControl *c)
{
    Ddl *d = x->d;
    const bool differs = c->schema != NULL && x->schema_name.p != NULL && strcmp(c->schema, x->schema_name.p) != 0;
    const bool is_resident = c->built_in != NULL && c->built_in->is_resident;
    CatObject schema;
    if (differs && is_resident) {
        session_notice(d->s, "NOTICE", ST_OK, NULL, "extension \"%s\" is built in, and stays in schema pg_catalog",
                       c->name);
    }
    if (c->schema == NULL || (differs && c->built_in != NULL && !is_resident)) {
        return ddl_extension_schema(d, x->schema_name, &x->row.schema);
    }
    if (differs && !is_resident && !x->cascades) {
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "extension \"%s\" must be installed in schema \"%s\"", c->name,
                        c->schema);
    }
    TRY(catalog_object_named(d->cx, d->v, CAT_SCHEMA, 0, str_from(c->schema), &schema));
    TRY(schema.oid == 0 ? extension_create_schema(d, c->schema) : ST_OK);
    return ddl_extension_schema(d, str_from(c->schema), &x->row.schema);
}

static Status create(Install *x, Str given_version)
{
    Ddl *d = x->d;
    const Extension *built_in = x->control.built_in;
    const char *version = NULL;
    ExtensionVersions versions;
    ExtensionControl first;
    NameList path;
    bool is_incomplete = false;
    TRY(choose_version(d, &x->control, given_version, &version));
    TRY(extension_versions(d->cx, &x->control, &versions));
    TRY(extension_install_path(d->cx, &versions, version, &path));
    if (path.n == 0) {
        return ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE,
                        "extension \"%s\" has no installation script nor update path for version \"%s\"",
                        x->control.name, version);
    }
    TRY(extension_control_of_version(d->cx, &x->control, path.v[0], &first));
    x->row = (ExtensionRow){.owner = built_in != NULL && built_in->is_resident ? OID_ADMIN : d->s->role,
                            .hides_built_in = built_in == NULL && extension_named(str_from(first.name)) != NULL,
                            .name = str_from(first.name),
                            .comment = str_from(first.comment != NULL ? first.comment : "")};
    TRY(choose_schema(x, &first));
    TRY(apply_version(x, NULL, path.v[0]));
    TRY(apply_updates(x, path));
    TRY(needs_supplement(x, &is_incomplete));
    return is_incomplete ? apply_supplement(x, "create") : ST_OK;
}

/* out_value->p is NULL if the option is not given. */
static Status option_named(Ddl *d, const AstList *options, const char *name, Str *out_value)
{
    *out_value = (Str){NULL, 0};
    for (uint32_t i = 0; i < options->count; i++) {
        const AstDefElem *option = AST_CAST(options->items[i], DefElem, DEF_ELEM);
        if (str_eq(option->name, str_from(name))) {
            TRY(out_value->p == NULL
                    ? ddl_option_text(d, option, out_value)
                    : ddl_fail(d, option->node.location, ST_SYNTAX_ERROR, "conflicting or redundant options"));
        }
    }
    return ST_OK;
}

static Status refuse_existing(Ddl *d, const AstCreateExtensionStmt *q)
{
    if (!q->if_not_exists) {
        return ddl_fail(d, -1, ST_DUPLICATE_OBJECT, "extension \"%s\" already exists", q->name.p);
    }
    session_notice(d->s, "NOTICE", ST_DUPLICATE_OBJECT, NULL, "extension \"%s\" already exists, skipping", q->name.p);
    return ST_OK;
}

Status ddl_create_extension(Ddl *d, const AstCreateExtensionStmt *q)
{
    Install x = {.d = d};
    Str version, cascade;
    CatRow row;
    Oid role = 0;
    TRY(extension_find_row(d, q->name, &row));
    if (row.values != NULL) {
        return refuse_existing(d, q);
    }
    if (d->v->creating_extension != 0) {
        return ddl_unsupported(d, -1, "nested CREATE EXTENSION");
    }
    TRY(extension_find_control(d, q->name, &x.control));
    /* A secondary control file may ask for less, but a built-in extension is refused before anybody has to wait. */
    TRY(x.control.built_in != NULL ? choose_role(d, &x.control, "create", &role) : ST_OK);
    TRY(find_or_wait(d, q->name, &row));
    if (row.values != NULL) {
        return refuse_existing(d, q);
    }
    TRY(option_named(d, &q->options, "new_version", &version));
    TRY(option_named(d, &q->options, "schema", &x.schema_name));
    TRY(option_named(d, &q->options, "cascade", &cascade));
    x.cascades = cascade.p != NULL;
    return create(&x, version);
}

/* ---- UPDATE ---- */

Status ddl_update_extension(Ddl *d, const AstAlterExtensionStmt *q)
{
    Install x = {.d = d};
    ExtensionVersions versions;
    const char *version = NULL;
    NameList path;
    CatRow row;
    Str given;
    bool is_incomplete = false;
    if (d->v->creating_extension != 0) {
        return ddl_unsupported(d, -1, "nested ALTER EXTENSION");
    }
    TRY(extension_open(d, q->name, LOCK_EXCLUSIVE, &row));
    x.row = (ExtensionRow){.oid = cat_get_oid(&row.values[pg_extension_oid]),
                           .schema = cat_get_oid(&row.values[pg_extension_extnamespace]),
                           .name = q->name};
    const Str stored = cat_get_str(&row.values[pg_extension_extversion]);
    const char *installed = ddl_text(d, "%.*s", (int)stored.len, stored.p);
    TRY(installed != NULL ? extension_find_control(d, q->name, &x.control) : ST_OUT_OF_MEMORY);
    TRY(option_named(d, &q->options, "new_version", &given));
    TRY(choose_version(d, &x.control, given, &version));
    TRY(needs_supplement(&x, &is_incomplete));
    if (is_incomplete) {
        return apply_supplement(&x, "update");
    }
    if (strcmp(version, installed) == 0 && given.p != NULL && strcmp(given.p, version) != 0) {
        return ST_OK; /* choose_version has sent the notice. */
    }
    if (strcmp(version, installed) == 0) {
        session_notice(d->s, "NOTICE", ST_OK, NULL, "version \"%s\" of extension \"%s\" is already installed", version,
                       q->name.p);
        return ST_OK;
    }
    TRY(extension_versions(d->cx, &x.control, &versions));
    TRY(extension_update_path(d->cx, &versions, installed, version, &path));
    if (path.n == 0) {
        return ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE,
                        "extension \"%s\" has no update path from version \"%s\" to version \"%s\"", q->name.p,
                        installed, version);
    }
    return apply_updates(&x, path);
}
