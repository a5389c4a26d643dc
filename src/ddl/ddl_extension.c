/*
 * ddl/ddl_extension.c: CREATE, ALTER and DROP EXTENSION. All extensions are built in (types/extensions/extension.h), so
 * these statements write and remove only catalog rows: that of pg_extension, and those of the members.
 */
#include "catalog/objects/extension.h"
#include "catalog/shard/oid_tape.h"
#include "ddl/object_class.h"

/* ---- members ---- */

static Status drop_family_operators(Ddl *d, const HeapValue *family)
{
    CatRowSet set;
    TRY(cat_find(d->cx, d->v, pg_amop_fam_strat_index, &family[pg_opfamily_oid], 1, &set));
    for (uint32_t i = 0; i < set.n; i++) {
        TRY(cat_delete(d->cx, d->v, CAT_pg_amop, &set.rows[i]));
    }
    return ST_OK;
}

/* Classes of which only extensions have objects, so that no statement names them. */
static const ObjectClass member_classes[] = {
    {.class_id = 2601,
     .table = CAT_pg_am,
     .by_oid = pg_am_oid_index,
     .kinds = {AST_OBJECT_ACCESS_METHOD},
     .name = pg_am_amname},
    {.class_id = 2616,
     .table = CAT_pg_opclass,
     .by_oid = pg_opclass_oid_index,
     .kinds = {AST_OBJECT_OPCLASS},
     .name = pg_opclass_opcname,
     .schema = pg_opclass_opcnamespace},
    {.class_id = 2753,
     .table = CAT_pg_opfamily,
     .by_oid = pg_opfamily_oid_index,
     .kinds = {AST_OBJECT_OPFAMILY},
     .name = pg_opfamily_opfname,
     .schema = pg_opfamily_opfnamespace,
     .drop = drop_family_operators},
    {.class_id = 3600,
     .table = CAT_pg_ts_dict,
     .by_oid = pg_ts_dict_oid_index,
     .kinds = {AST_OBJECT_TSDICTIONARY},
     .name = pg_ts_dict_dictname,
     .schema = pg_ts_dict_dictnamespace},
    {.class_id = 3764,
     .table = CAT_pg_ts_template,
     .by_oid = pg_ts_template_oid_index,
     .kinds = {AST_OBJECT_TSTEMPLATE},
     .name = pg_ts_template_tmplname,
     .schema = pg_ts_template_tmplnamespace},
};

const ObjectClass *extension_member_class(Oid class_id)
{
    for (size_t i = 0; i < ARRAY_LEN(member_classes); i++) {
        if (member_classes[i].class_id == class_id) {
            return &member_classes[i];
        }
    }
    return NULL;
}

/* ---- the class ---- */

static Status find_row(Ddl *d, Str name, CatRow *out_row)
{
    const HeapValue key = cat_str(name);
    return cat_find_one(d->cx, d->v, pg_extension_name_index, &key, 1, out_row);
}

static Status lookup(Ddl *d, AstObjectKind kind, const AstNode *node, bool missing_ok, Oid *out_oid)
{
    (void)kind;
    const Str name =
        node->tag == AST_STRING ? ((const AstString *)node)->text : AST_CAST(node, Name, NAME)->names.items[0];
    CatRow row;
    TRY(find_row(d, name, &row));
    *out_oid = row.values != NULL ? cat_get_oid(&row.values[pg_extension_oid]) : 0;
    if (*out_oid == 0 && !missing_ok) {
        return ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "extension \"%s\" does not exist", name.p);
    }
    if (*out_oid == 0) {
        session_notice(d->s, "NOTICE", ST_OK, NULL, "extension \"%s\" does not exist, skipping", name.p);
    }
    return ST_OK;
}

/* NULL for a row of a name that this release does not know. */
static const Extension *extension_of_row(const HeapValue *row)
{
    return extension_named(cat_get_str(&row[pg_extension_extname]));
}

/* The first superuser owns a resident extension, whoever has created it. Administrators count as its owners. */
static Status must_own(Ddl *d, const HeapValue *row)
{
    const Extension *x = extension_of_row(row);
    const Oid oid = cat_get_oid(&row[pg_extension_oid]);
    bool may = false;
    TRY(x != NULL && x->is_resident && oid >= OID_FIRST_NORMAL ? session_has_role(d->s, ROLE_ADMINISTRATOR, &may)
                                                               : ST_OK);
    return may ? ST_OK
               : ddl_must_own(d, oid, cat_get_oid(&row[pg_extension_extowner]), "extension", x != NULL ? x->name : "");
}

static Status drop_initial_privileges(Ddl *d, const HeapValue *row)
{
    const Extension *x = extension_of_row(row);
    for (uint32_t i = 0; x != NULL && x->is_restricted && i < x->n_functions; i++) {
        const HeapValue key[] = {cat_oid(x->functions[i].oid), cat_oid(CLASS_FUNCTION), cat_int4(0)};
        CatRow initial;
        TRY(cat_find_one(d->cx, d->v, pg_init_privs_o_c_o_index, key, ARRAY_LEN(key), &initial));
        TRY(initial.values != NULL ? cat_delete(d->cx, d->v, CAT_pg_init_privs, &initial) : ST_OK);
    }
    return ST_OK;
}

/* It has no column `schema`, because an extension is not in the schema of its members. */
const ObjectClass EXTENSION_CLASS = {.class_id = CLASS_EXTENSION,
                                     .table = CAT_pg_extension,
                                     .by_oid = pg_extension_oid_index,
                                     .kinds = {AST_OBJECT_EXTENSION},
                                     .n_kinds = 1,
                                     .name = pg_extension_extname,
                                     .owner = pg_extension_extowner,
                                     .lookup = lookup,
                                     .must_own = must_own,
.drop = drop_initial_privileges};

/* ---- CREATE ---- */

static Status check_version(Ddl *d, const Extension *x, Str version)
{
    return version.p == NULL || str_eq(version, str_from(x->version))
               ? ST_OK
               : ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "extension \"%s\" is available only in version \"%s\"",
                          x->name, x->version);
}

/* out_value->p is NULL if the option is not given. */
static Status option_named(Ddl *d, const AstList *options, const char *name, Str *out_value)
{
    *out_value = (Str){NULL, 0};
    for (uint32_t i = 0; i < options->count; i++) {
        const AstDefElem *option = AST_CAST(options->items[i], DefElem, DEF_ELEM);
        if (str_eq(option->name, str_from(name))) {
            TRY(out_value->p == NULL ? ddl_option_text(d, option, out_value)
                                     : ddl_fail(d, option->node.location, ST_SYNTAX_ERROR,
                                                "conflicting or redundant options"));
        }
    }
    return ST_OK;
}

static Status may_create(Ddl *d, const Extension *x)
{
    bool may = false;
    TRY(session_has_role(d->s, ROLE_ADMINISTRATOR, &may));
    Status st = may               ? ST_OK
                : x->is_trusted ? catalog_may_use_object(d->cx, d->v, CAT_DATABASE, d->v->database, ACL_CREATE)
                                  : ST_INSUFFICIENT_PRIVILEGE;
    if (st == ST_INSUFFICIENT_PRIVILEGE) {
        err_clear(d->cx->err);
        st = ddl_fail(d, -1, st, "permission denied to create extension \"%s\"", x->name);
        err_hint(d->cx->err, "%s to create this extension.",
                 x->is_trusted ? "Must have CREATE privilege on current database" : "Must be superuser");
    }
    return st;
}

/* The schema named, or else the first of the search path; locked against DROP. */
static Status target_schema(Ddl *d, const Extension *x, Str name, Oid *out_schema)
{
    if (x->is_resident) {
        if (name.p != NULL && !str_eq(name, STR_LIT("pg_catalog"))) {
            session_notice(d->s, "NOTICE", ST_OK, NULL, "extension \"%s\" is built in, and stays in schema pg_catalog",
                           x->name);
        }
        *out_schema = OID_PG_CATALOG;
        return ST_OK;
    }
    return ddl_extension_schema(d, name, out_schema);
}

static Status insert_extension(Ddl *d, const Extension *x, Oid schema)
{
    CatAddress address = {.class_id = CLASS_EXTENSION};
    const Oid owner = x->is_resident ? OID_ADMIN : d->s->role;
    TRY(ddl_keep_role(d, owner));
    TRY(catalog_draw_oid(d->cx, d->v, &address.oid));
    const HeapValue values[] = {
        [pg_extension_oid] = cat_oid(address.oid),
        [pg_extension_extname] = cat_text(x->name),
        [pg_extension_extowner] = cat_oid(owner),
        [pg_extension_extnamespace] = cat_oid(schema),
        [pg_extension_extrelocatable] = cat_bool(!x->is_resident),
        [pg_extension_extversion] = cat_text(x->version),
        [pg_extension_extconfig] = {.state = HEAP_NULL},
        [pg_extension_extcondition] = {.state = HEAP_NULL},
    };
    TRY(cat_insert(d->cx, d->v, CAT_pg_extension, values));
    TRY(catalog_depend(d->cx, d->v, address, (CatAddress){CLASS_NAMESPACE, schema, 0}, 'n'));
    TRY(catalog_add_extension_members(d->cx, d->v, x, address.oid, schema));
    return ddl_set_comment(d, address, str_from(x->comment));
}

/* Sessions that create one extension take turns, so that IF NOT EXISTS sees what the one before has done. */
static Status find_or_wait(Ddl *d, const Extension *x, CatRow *out_row)
{
    TRY(find_row(d, str_from(x->name), out_row));
    if (out_row->values != NULL) {
        return ST_OK;
    }
    TRY(may_create(d, x));
    TRY(object_lock(d, &EXTENSION_CLASS, extension_first_oid(x), LOCK_ACCESS_EXCLUSIVE));
    return find_row(d, str_from(x->name), out_row);
}

/* No extension needs another, so CASCADE has nothing to add. */
Status ddl_create_extension(Ddl *d, const AstCreateExtensionStmt *q)
{
    const Extension *x = extension_named(q->name);
    CatRow row;
    Str version, schema_name;
    Oid schema = 0;
    if (x == NULL) {
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "extension \"%s\" is not available", q->name.p);
    }
    TRY(find_or_wait(d, x, &row));
    if (row.values != NULL && q->if_not_exists) {
        session_notice(d->s, "NOTICE", ST_DUPLICATE_OBJECT, NULL, "extension \"%s\" already exists, skipping", x->name);
        return ST_OK;
    }
    if (row.values != NULL) {
        return ddl_fail(d, -1, ST_DUPLICATE_OBJECT, "extension \"%s\" already exists", x->name);
    }
    TRY(option_named(d, &q->options, "new_version", &version));
    TRY(option_named(d, &q->options, "schema", &schema_name));
    TRY(check_version(d, x, version));
    TRY(target_schema(d, x, schema_name, &schema));
    return insert_extension(d, x, schema);
}

/* ---- ALTER ---- */

/* There is one version of each extension. */
Status ddl_update_extension(Ddl *d, const AstAlterExtensionStmt *q)
{
    const AstString name = {.node = {AST_STRING, -1}, .text = q->name};
    const Extension *x = extension_named(q->name);
    CatRow row;
    Str version;
    Oid oid = 0;
    TRY(lookup(d, AST_OBJECT_EXTENSION, &name.node, false, &oid));
    TRY(object_row(d, &EXTENSION_CLASS, oid, &row));
    if (x == NULL || row.values == NULL) {
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "extension \"%s\" is not available", q->name.p);
    }
    TRY(must_own(d, row.values));
    TRY(option_named(d, &q->options, "new_version", &version));
    TRY(check_version(d, x, version));
    session_notice(d->s, "NOTICE", ST_OK, NULL, "version \"%s\" of extension \"%s\" is already installed", x->version,
                   x->name);
    return ST_OK;
}

static Status move_type(Ddl *d, Oid oid, Oid schema, Str schema_name)
{
    CatObject type, other;
    TRY(ddl_lock_object(d, CAT_TYPE, oid, LOCK_ACCESS_EXCLUSIVE));
    TRY(catalog_object(d->cx, d->v, CAT_TYPE, oid, &type));
    TRY(catalog_object_named(d->cx, d->v, CAT_TYPE, schema, str_from(type.name), &other));
    if (other.oid != 0 && other.oid != oid) {
        return ddl_fail(d, -1, ST_DUPLICATE_OBJECT, "type \"%s\" already exists in schema \"%s\"", type.name,
                        schema_name.p);
    }
    return other.oid == 0 ? catalog_move_type(d->cx, d->v, oid, schema) : ST_OK;
}

/* `column` of the object's row names its schema. */
static Status move_object(Ddl *d, const ObjectClass *c, Oid oid, unsigned column, Oid schema)
{
    const CatAddress object = {c->class_id, oid, 0};
    CatRow row;
    TRY(object_lock(d, c, oid, LOCK_ACCESS_EXCLUSIVE));
    TRY(object_row(d, c, oid, &row));
    if (row.values == NULL || cat_get_oid(&row.values[column]) == schema) {
        return ST_OK;
    }
    const Str name = cat_get_str(&row.values[c->name]);
    const CatAddress from = {CLASS_NAMESPACE, cat_get_oid(&row.values[column]), 0};
    const char *text = ddl_text(d, "%.*s", (int)name.len, name.p);
    TRY(text == NULL ? ST_OUT_OF_MEMORY : c->check_name != NULL ? c->check_name(d, row.values, str_from(text), schema) : ST_OK);
    TRY(object_set(d, c, &row, &(CatSet){column, cat_oid(schema)}, 1));
    TRY(catalog_independent(d->cx, d->v, object, from));
    return catalog_depend(d->cx, d->v, object, (CatAddress){CLASS_NAMESPACE, schema, 0}, 'n');
}

Status ddl_move_extension(Ddl *d, const AstAlterSchemaStmt *q)
{
    CatRow row;
    CatDependency *members = NULL;
    uint32_t n = 0;
    Oid schema = 0;
    ddl_tag(d->tag, "ALTER EXTENSION");
    TRY(object_open_owned(d, AST_OBJECT_EXTENSION, q->object, false, LOCK_ACCESS_EXCLUSIVE, &row));
    const CatAddress extension = {CLASS_EXTENSION, cat_get_oid(&row.values[pg_extension_oid]), 0};
    TRY(ddl_extension_schema(d, q->new_schema, &schema));
    TRY(ddl_may_create_in(d, schema));
    if (row.values[pg_extension_extrelocatable].u8 == 0 && schema != OID_PG_CATALOG) {
        const Str name = cat_get_str(&row.values[pg_extension_extname]);
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "extension \"%.*s\" does not support SET SCHEMA",
                        (int)name.len, name.p);
    }
    TRY(catalog_dependents(d->cx, d->v, extension, &members, &n));
    for (uint32_t i = 0; i < n; i++) {
        const CatAddress member = members[i].object;
        const ObjectClass *c = object_class_of_id(member.class_id);
        if (member.class_id == CLASS_TYPE) {
            TRY(move_type(d, member.oid, schema, q->new_schema));
        } else if (c != NULL && c->schema != 0) {
            TRY(move_object(d, c, member.oid, c->schema, schema));
        }
    }
    return move_object(d, &EXTENSION_CLASS, extension.oid, pg_extension_extnamespace, schema);
}
