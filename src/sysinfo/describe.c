/*
 * sysinfo/describe.c: comments on objects, and objects in words (pg_describe_object).
 */
#include "sysinfo/sysinfo_int.h"

/* ---- comments ---- */

static Status comment(SysRow *r, CatIndexNo index, unsigned column, const HeapValue *keys, unsigned n_keys)
{
    CatRowSet set;
    TRY(cat_find(r->cx, r->view, index, keys, n_keys, &set));
    if (set.n == 0 || set.rows[0].values[column].state != HEAP_PRESENT) {
        return sys_null(r);
    }
    Str text = cat_get_str(&set.rows[0].values[column]);
    strbuf_append(&r->text, text.p, text.len);
    return ST_OK;
}

/* The catalog named: its OID, 0 = there is none of this name. */
static Oid catalog_named(Str name)
{
    for (CatTableNo i = 0; i < CAT_TABLE_COUNT; i++) {
        if (cat_table_defs[i].schema == OID_PG_CATALOG && str_eq(str_from(cat_table_defs[i].name), name)) {
            return cat_table_defs[i].oid;
        }
    }
    return 0;
}

SYS_FN(obj_description)
{
    HeapValue keys[3] = {cat_oid(sys_oid(r, 0)), cat_oid(catalog_named(sys_str(r, 1))), cat_int4(0)};
    return comment(r, pg_description_o_c_o_index, pg_description_description, keys, 3);
}

/* Without a catalog the answer is ambiguous, which is why PostgreSQL discourages it. */
SYS_FN(obj_description_any)
{
    CatRowSet set;
    HeapValue key = cat_oid(sys_oid(r, 0));
    TRY(cat_find(r->cx, r->view, pg_description_o_c_o_index, &key, 1, &set));
    for (uint32_t i = 0; i < set.n; i++) {
        const HeapValue *v = set.rows[i].values;
        if (v[pg_description_objsubid].u32 == 0) {
            Str text = cat_get_str(&v[pg_description_description]);
            strbuf_append(&r->text, text.p, text.len);
            return ST_OK;
        }
    }
    return sys_null(r);
}

SYS_FN(col_description)
{
    HeapValue keys[3] = {cat_oid(sys_oid(r, 0)), cat_oid(cat_table_defs[CAT_pg_class].oid), cat_int4(sys_i32(r, 1))};
    return comment(r, pg_description_o_c_o_index, pg_description_description, keys, 3);
}

SYS_FN(shobj_description)
{
    HeapValue keys[2] = {cat_oid(sys_oid(r, 0)), cat_oid(catalog_named(sys_str(r, 1)))};
    return comment(r, pg_shdescription_o_c_index, pg_shdescription_description, keys, 2);
}

/* ---- objects in words ---- */

/* Classes whose objects are described by a word and their name: schemas, languages, extensions, ... */
typedef struct Wording {
    CatTableNo table;
    CatIndexNo by_oid;
    uint8_t name;
    int8_t schema; /* column, -1 = none */
    const char *word;
} Wording;
static const Wording wordings[] = {
    {CAT_pg_namespace, pg_namespace_oid_index, pg_namespace_nspname, -1, "schema"},
    {CAT_pg_language, pg_language_oid_index, pg_language_lanname, -1, "language"},
    {CAT_pg_extension, pg_extension_oid_index, pg_extension_extname, -1, "extension"},
    {CAT_pg_authid, pg_authid_oid_index, pg_authid_rolname, -1, "role"},
    {CAT_pg_database, pg_database_oid_index, pg_database_datname, -1, "database"},
    {CAT_pg_tablespace, pg_tablespace_oid_index, pg_tablespace_spcname, -1, "tablespace"},
    {CAT_pg_am, pg_am_oid_index, pg_am_amname, -1, "access method"},
    {CAT_pg_event_trigger, pg_event_trigger_oid_index, pg_event_trigger_evtname, -1, "event trigger"},
    {CAT_pg_publication, pg_publication_oid_index, pg_publication_pubname, -1, "publication"},
    {CAT_pg_subscription, pg_subscription_oid_index, pg_subscription_subname, -1, "subscription"},
    {CAT_pg_parameter_acl, pg_parameter_acl_oid_index, pg_parameter_acl_parname, -1, "parameter"},
    {CAT_pg_foreign_data_wrapper, pg_foreign_data_wrapper_oid_index, pg_foreign_data_wrapper_fdwname, -1,
     "foreign-data wrapper"},
    {CAT_pg_foreign_server, pg_foreign_server_oid_index, pg_foreign_server_srvname, -1, "server"},
    {CAT_pg_collation, pg_collation_oid_index, pg_collation_collname, pg_collation_collnamespace, "collation"},
    {CAT_pg_conversion, pg_conversion_oid_index, pg_conversion_conname, pg_conversion_connamespace, "conversion"},
    {CAT_pg_statistic_ext, pg_statistic_ext_oid_index, pg_statistic_ext_stxname, pg_statistic_ext_stxnamespace,
     "statistics object"},
    {CAT_pg_ts_parser, pg_ts_parser_oid_index, pg_ts_parser_prsname, pg_ts_parser_prsnamespace, "text search parser"},
    {CAT_pg_ts_dict, pg_ts_dict_oid_index, pg_ts_dict_dictname, pg_ts_dict_dictnamespace, "text search dictionary"},
    {CAT_pg_ts_template, pg_ts_template_oid_index, pg_ts_template_tmplname, pg_ts_template_tmplnamespace,
     "text search template"},
    {CAT_pg_ts_config, pg_ts_config_oid_index, pg_ts_config_cfgname, pg_ts_config_cfgnamespace,
     "text search configuration"},
};

static bool on_path(const SysRow *r, Oid schema)
{
    for (unsigned i = 0; i < r->view->n_path; i++) {
        if (r->view->path[i] == schema) {
            return true;
        }
    }
    return false;
}

static Status describe_worded(SysRow *r, const Wording *w, Oid oid)
{
    CatRow row;
    TRY(sys_find(r, w->by_oid, oid, &row));
    if (row.values == NULL) {
        return sys_null(r);
    }
    Str name = cat_get_str(&row.values[w->name]);
    strbuf_printf(&r->text, "%s ", w->word);
    if (w->schema >= 0 && !on_path(r, cat_get_oid(&row.values[w->schema]))) {
        return sys_put_qualified(r, cat_get_oid(&row.values[w->schema]), name, &r->text);
    }
    if (w->schema >= 0) {
        catalog_quote(name, &r->text);
    } else {
        strbuf_append(&r->text, name.p, name.len);
    }
    return ST_OK;
}

static Status describe_relation(SysRow *r, Oid oid, int32_t column)
{
    CatRelation *rel;
    bool found;
    Status st = catalog_relation(r->cx, r->view, oid, &rel);
    if (st != ST_OK) {
        return st == ST_UNDEFINED_TABLE ? sys_null(r) : st;
    }
    if (column > 0 && column <= rel->n_columns) {
        strbuf_printf(&r->text, "column %s of ", rel->columns[column - 1].name);
    }
    strbuf_puts(&r->text, rel->kind == 'i'   ? "index "
                          : rel->kind == 'v' ? "view "
                          : rel->kind == 'm' ? "materialized view "
                          : rel->kind == 'S' ? "sequence "
                          : rel->kind == 'c' ? "composite type "
                          : rel->kind == 'f' ? "foreign table "
                                             : "table ");
    catalog_release(rel);
    return catalog_relation_text(r->cx, r->view, oid, &r->text, &found);
}

static Status describe_constraint(SysRow *r, Oid oid)
{
    CatRow row;
    TRY(sys_find(r, pg_constraint_oid_index, oid, &row));
    if (row.values == NULL) {
        return sys_null(r);
    }
    Str name = cat_get_str(&row.values[pg_constraint_conname]);
    strbuf_printf(&r->text, "constraint %.*s", (int)name.len, name.p);
    if (cat_get_oid(&row.values[pg_constraint_conrelid]) == 0) { /* of a domain */
        return ST_OK;
    }
    strbuf_puts(&r->text, " on ");
    return describe_relation(r, cat_get_oid(&row.values[pg_constraint_conrelid]), 0);
}

static Status describe_default(SysRow *r, Oid oid)
{
    CatRow row;
    TRY(sys_find(r, pg_attrdef_oid_index, oid, &row));
    if (row.values == NULL) {
        return sys_null(r);
    }
    strbuf_puts(&r->text, "default value for ");
    return describe_relation(r, cat_get_oid(&row.values[pg_attrdef_adrelid]),
                             (int16_t)row.values[pg_attrdef_adnum].u16);
}

/* An object that has a name within its relation. */
static Status describe_part(SysRow *r, const char *word, CatIndexNo by_oid, unsigned name_column, unsigned table_column,
                            Oid oid)
{
    CatRow row;
    TRY(sys_find(r, by_oid, oid, &row));
    if (row.values == NULL) {
        return sys_null(r);
    }
    Str name = cat_get_str(&row.values[name_column]);
    strbuf_printf(&r->text, "%s %.*s on ", word, (int)name.len, name.p);
    return describe_relation(r, cat_get_oid(&row.values[table_column]), 0);
}

static Status describe_as(SysRow *r, const char *word, Oid reg_type, Oid oid)
{
    const NameHooks hooks = catalog_name_hooks(r->view);
    FnCtx fx = {.cx = r->cx, .arena = r->cx->arena};
    bool found = false;
    strbuf_puts(&r->text, word);
    TRY(hooks.reg_out(hooks.arg, &fx, reg_type, oid, &r->text, &found));
    return found ? ST_OK : sys_null(r);
}

static Status describe_cast(SysRow *r, Oid oid)
{
    CatRow row;
    TRY(sys_find(r, pg_cast_oid_index, oid, &row));
    if (row.values == NULL) {
        return sys_null(r);
    }
    TRY(describe_as(r, "cast from ", OID_REGTYPE, cat_get_oid(&row.values[pg_cast_castsource])));
    return describe_as(r, " to ", OID_REGTYPE, cat_get_oid(&row.values[pg_cast_casttarget]));
}

/* The rows of pg_opclass and pg_opfamily begin alike. */
static Status describe_of_method(SysRow *r, const char *word, CatIndexNo by_oid, Oid oid)
{
    CatRow row, method;
    TRY(sys_find(r, by_oid, oid, &row));
    if (row.values == NULL) {
        return sys_null(r);
    }
    TRY(describe_worded(r, &(Wording){.by_oid = by_oid, pg_opclass_opcname, pg_opclass_opcnamespace, word}, oid));
    TRY(sys_find(r, pg_am_oid_index, cat_get_oid(&row.values[pg_opclass_opcmethod]), &method));
    const Str name = method.values != NULL ? cat_get_str(&method.values[pg_am_amname]) : STR_LIT("???");
    strbuf_printf(&r->text, " for access method %.*s", (int)name.len, name.p);
    return ST_OK;
}

static const char *kinds_in_words(char object_type)
{
    switch (object_type) {
    case 'r': return "relations";
    case 'S': return "sequences";
    case 'f': return "functions";
    case 'T': return "types";
    case 'L': return "large objects";
    default: return "schemas";
    }
}

static Status describe_default_privileges(SysRow *r, Oid oid)
{
    CatObject role, schema;
    CatRow row;
    TRY(sys_find(r, pg_default_acl_oid_index, oid, &row));
    if (row.values == NULL) {
        return sys_null(r);
    }
    TRY(catalog_object(r->cx, r->view, CAT_ROLE, cat_get_oid(&row.values[pg_default_acl_defaclrole]), &role));
    TRY(catalog_object(r->cx, r->view, CAT_SCHEMA, cat_get_oid(&row.values[pg_default_acl_defaclnamespace]), &schema));
    strbuf_printf(&r->text, "default privileges on new %s belonging to role %s",
                  kinds_in_words((char)row.values[pg_default_acl_defaclobjtype].u8), role.name);
    if (schema.oid != 0) {
        strbuf_printf(&r->text, " in schema %s", schema.name);
    }
    return ST_OK;
}

static Status describe(SysRow *r, Oid class_id, Oid oid, int32_t sub);

static Status describe_user_mapping(SysRow *r, Oid oid)
{
    CatObject role = {.name = "public"};
    CatRow row;
    TRY(sys_find(r, pg_user_mapping_oid_index, oid, &row));
    if (row.values == NULL) {
        return sys_null(r);
    }
    if (cat_get_oid(&row.values[pg_user_mapping_umuser]) != 0) {
        TRY(catalog_object(r->cx, r->view, CAT_ROLE, cat_get_oid(&row.values[pg_user_mapping_umuser]), &role));
    }
    strbuf_printf(&r->text, "user mapping for %s on ", role.name);
    return describe(r, cat_table_defs[CAT_pg_foreign_server].oid, cat_get_oid(&row.values[pg_user_mapping_umserver]), 0);
}

/* The rows of pg_publication_rel and pg_publication_namespace begin alike. */
static Status describe_published(SysRow *r, CatIndexNo by_oid, CatTableNo member, Oid oid)
{
    CatRow row;
    TRY(sys_find(r, by_oid, oid, &row));
    if (row.values == NULL) {
        return sys_null(r);
    }
    const Oid publication = cat_get_oid(&row.values[pg_publication_rel_prpubid]);
    strbuf_puts(&r->text, "publication of ");
    TRY(describe(r, cat_table_defs[member].oid, cat_get_oid(&row.values[pg_publication_rel_prrelid]), 0));
    strbuf_puts(&r->text, " in ");
    return describe(r, cat_table_defs[CAT_pg_publication].oid, publication, 0);
}

static Status describe(SysRow *r, Oid class_id, Oid oid, int32_t sub)
{
    CatTableNo table = cat_table_number(class_id);
    switch (table) {
    case CAT_pg_class: return describe_relation(r, oid, sub);
    case CAT_pg_proc: return describe_as(r, "function ", OID_REGPROCEDURE, oid);
    case CAT_pg_operator: return describe_as(r, "operator ", OID_REGOPERATOR, oid);
    case CAT_pg_cast: return describe_cast(r, oid);
    case CAT_pg_opclass: return describe_of_method(r, "operator class", pg_opclass_oid_index, oid);
    case CAT_pg_opfamily: return describe_of_method(r, "operator family", pg_opfamily_oid_index, oid);
    case CAT_pg_type: strbuf_puts(&r->text, "type "); return sys_put_type(r, oid, &r->text);
    case CAT_pg_largeobject: strbuf_printf(&r->text, "large object %u", oid); return ST_OK;
    case CAT_pg_constraint: return describe_constraint(r, oid);
    case CAT_pg_default_acl: return describe_default_privileges(r, oid);
    case CAT_pg_attrdef: return describe_default(r, oid);
    case CAT_pg_user_mapping: return describe_user_mapping(r, oid);
    case CAT_pg_rewrite:
        return describe_part(r, "rule", pg_rewrite_oid_index, pg_rewrite_rulename, pg_rewrite_ev_class, oid);
    case CAT_pg_trigger:
        return describe_part(r, "trigger", pg_trigger_oid_index, pg_trigger_tgname, pg_trigger_tgrelid, oid);
    case CAT_pg_publication_rel: return describe_published(r, pg_publication_rel_oid_index, CAT_pg_class, oid);
    case CAT_pg_publication_namespace:
        return describe_published(r, pg_publication_namespace_oid_index, CAT_pg_namespace, oid);
    case CAT_pg_policy:
        return describe_part(r, "policy", pg_policy_oid_index, pg_policy_polname, pg_policy_polrelid, oid);
    default: break;
    }
    for (size_t i = 0; i < ARRAY_LEN(wordings); i++) {
        if (wordings[i].table == table) {
            return describe_worded(r, &wordings[i], oid);
        }
    }
    return err_set(r->cx->err, ST_FEATURE_NOT_SUPPORTED, "description of an object of class %u is not supported",
                   class_id);
}

SYS_FN(describe_object)
{
    return describe(r, sys_oid(r, 0), sys_oid(r, 1), sys_i32(r, 2));
}

STATUS sysinfo_describe(Ctx *cx, CatView *v, CatAddress object, StrBuf *sb)
{
    SysRow r = {.cx = cx, .view = v, .text = *sb};
    Status st = describe(&r, object.class_id, object.oid, object.sub);
    *sb = r.text;
    return st != ST_OK ? st : r.text.failed ? ctx_nomem(cx, r.text.len) : ST_OK;
}

static const KernelDef kernels[] = {
    SYS("obj_description(oid, name)", obj_description, FN_READS_CATALOG | FN_ANY_ROLE),
    SYS("obj_description(oid)", obj_description_any, FN_READS_CATALOG | FN_ANY_ROLE),
    SYS("col_description(oid, integer)", col_description, FN_READS_CATALOG | FN_ANY_ROLE),
    SYS("shobj_description(oid, name)", shobj_description, FN_READS_CATALOG),
    SYS("pg_describe_object", describe_object, FN_READS_CATALOG),
};
const SysList sys_describe_list = {.kernels = kernels, .n_kernels = ARRAY_LEN(kernels)};
