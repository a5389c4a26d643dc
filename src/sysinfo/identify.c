/*
 * sysinfo/identify.c: pg_identify_object (see identify.h), and what event triggers are told of their commands.
 */
#include "sysinfo/identify.h"

#include "sysinfo/sysinfo_int.h"
#include "types/srf.h"

typedef struct Naming {
    Ctx *cx;
    CatView *v;
    StrBuf text; /* the identity so far */
    ObjectIdentity *out;
    bool gone;
} Naming;

static Status identify(Naming *n, CatAddress object);

/* ---- parts ---- */

static Status keep(Naming *n, Str text, const char **out)
{
    *out = arena_strndup(n->cx->arena, text.p, text.len);
    return *out != NULL ? ST_OK : ctx_nomem(n->cx, text.len);
}

static Status find(Naming *n, CatIndexNo index, Oid oid, const HeapValue **out_row)
{
    const HeapValue key = cat_oid(oid);
    CatRow row;
    TRY(cat_find_one(n->cx, n->v, index, &key, 1, &row));
    n->gone |= row.values == NULL;
    *out_row = row.values;
    return ST_OK;
}

static Status add_name(Naming *n, Str name)
{
    ASSERT(n->out->n_names < IDENTITY_NAMES_MAX);
    return keep(n, name, &n->out->names[n->out->n_names++]);
}

/* schema 0: the object is in none. */
static Status put_named(Naming *n, Oid schema, Str name)
{
    ObjectIdentity *out = n->out;
    if (schema != 0) {
        CatObject in;
        TRY(catalog_object(n->cx, n->v, CAT_SCHEMA, schema, &in));
        out->is_temporary = schema == n->v->temp;
        TRY(add_name(n, out->is_temporary ? STR_LIT("pg_temp") : str_from(in.name)));
        out->schema = out->names[0];
        catalog_quote(str_from(out->schema), &n->text);
        strbuf_putc(&n->text, '.');
    }
    catalog_quote(name, &n->text);
    TRY(add_name(n, name));
    out->name = out->names[out->n_names - 1];
    return ST_OK;
}

/* A type that SQL spells with keywords has no schema. */
static bool has_keyword_name(Oid type)
{
    static const Oid types[] = {OID_BOOL,    OID_INT2,     OID_INT4,      OID_INT8,       OID_FLOAT4, OID_FLOAT8,
                                OID_NUMERIC, OID_BPCHAR,   OID_VARCHAR,   OID_BIT,        OID_VARBIT, OID_TIME,
                                OID_TIMETZ,  OID_INTERVAL, OID_TIMESTAMP, OID_TIMESTAMPTZ};
    const TypeRow *row = type_by_oid(type);
    for (size_t i = 0; i < ARRAY_LEN(types); i++) {
        if (type == types[i] || (row->category == 'A' && row->elem == types[i])) {
            return true;
        }
    }
    return false;
}

static Status qualified_type(Naming *n, Oid type, const char **out)
{
    const unsigned n_path = n->v->n_path;
    StrBuf text;
    strbuf_init(&text, n->cx->budget);
    strbuf_puts(&text,
                type_by_oid(type) != NULL && type < OID_FIRST_NORMAL && !has_keyword_name(type) ? "pg_catalog." : "");
    n->v->n_path = 0;
    Status st = catalog_format_type(n->cx, n->v, type, -1, &text);
    n->v->n_path = n_path;
    st = st != ST_OK ? st : text.failed ? ctx_nomem(n->cx, text.len) : keep(n, strbuf_str(&text), out);
    strbuf_done(&text);
    return st;
}

/* ---- classes ---- */

static const char *relation_type(char relkind, bool column)
{
    switch (relkind) {
    case 'i':
    case 'I': return "index";
    case 'S': return "sequence";
    case 'v': return column ? "view column" : "view";
    case 'm': return column ? "materialized view column" : "materialized view";
    case 'c': return column ? "composite type column" : "composite type";
    case 'f': return column ? "foreign table column" : "foreign table";
    default: return column ? "table column" : "table";
    }
}

static Status identify_relation(Naming *n, Oid oid, int32_t column)
{
    const HeapValue *row = NULL;
    const HeapValue key[] = {cat_oid(oid), cat_int2((int16_t)column)};
    CatRow attribute;
    n->out->type = "relation";
    TRY(find(n, pg_class_oid_index, oid, &row));
    if (row == NULL) {
        return ST_OK;
    }
    n->out->type = relation_type((char)row[pg_class_relkind].u8, column != 0);
    TRY(put_named(n, cat_get_oid(&row[pg_class_relnamespace]), cat_get_str(&row[pg_class_relname])));
    if (column == 0) {
        return ST_OK;
    }
    TRY(cat_find_one(n->cx, n->v, pg_attribute_relid_attnum_index, key, ARRAY_LEN(key), &attribute));
    n->gone |= attribute.values == NULL;
    if (attribute.values == NULL) {
        return ST_OK;
    }
    strbuf_putc(&n->text, '.');
    catalog_quote(cat_get_str(&attribute.values[pg_attribute_attname]), &n->text);
    n->out->name = NULL;
    return add_name(n, cat_get_str(&attribute.values[pg_attribute_attname]));
}

static Status identify_type(Naming *n, Oid oid)
{
    const HeapValue *row = NULL;
    const size_t from = n->text.len;
    n->out->type = "type";
    TRY(find(n, pg_type_oid_index, oid, &row));
    if (row == NULL) {
        return ST_OK;
    }
    TRY(put_named(n, cat_get_oid(&row[pg_type_typnamespace]), cat_get_str(&row[pg_type_typname])));
    TRY(qualified_type(n, oid, &n->out->names[0]));
    n->out->n_names = 1;
    n->text.len = n->text.failed ? n->text.len : from;
    const char *dot = n->out->is_temporary ? strchr(n->out->names[0], '.') : NULL;
    strbuf_printf(&n->text, "%s%s", dot != NULL ? "pg_temp" : "", dot != NULL ? dot : n->out->names[0]);
    return n->text.failed ? ST_OK : keep(n, (Str){n->text.p + from, n->text.len - from}, &n->out->names[0]);
}

static Status put_arguments(Naming *n, const Oid *types, uint32_t n_types)
{
    const char **args = ARENA_ARRAY(n->cx->arena, const char *, n_types + 1U);
    if (args == NULL) {
        return ctx_nomem(n->cx, n_types * sizeof *args);
    }
    strbuf_putc(&n->text, '(');
    for (uint32_t i = 0; i < n_types; i++) {
        args[i] = "NONE";
        TRY(types[i] != 0 ? qualified_type(n, types[i], &args[i]) : ST_OK);
        strbuf_printf(&n->text, "%s%s", i > 0 ? "," : "", args[i]);
    }
    strbuf_putc(&n->text, ')');
    n->out->name = NULL;
    n->out->args = args;
    n->out->n_args = n_types;
    return ST_OK;
}

static Status identify_routine(Naming *n, Oid oid)
{
    const HeapValue *row = NULL;
    ArrayView inputs;
    n->out->type = "routine";
    TRY(find(n, pg_proc_oid_index, oid, &row));
    if (row == NULL) {
        return ST_OK;
    }
    const char kind = (char)row[pg_proc_prokind].u8;
    n->out->type = kind == 'a' ? "aggregate" : kind == 'p' ? "procedure" : "function";
    sys_array_of(&row[pg_proc_proargtypes], &inputs);
    Oid *types = ARENA_ARRAY(n->cx->arena, Oid, inputs.n + 1U);
    if (types == NULL) {
        return ctx_nomem(n->cx, inputs.n * sizeof *types);
    }
    for (uint32_t i = 0; i < inputs.n; i++) {
        array_element(&inputs, i, &types[i]);
    }
    TRY(put_named(n, cat_get_oid(&row[pg_proc_pronamespace]), cat_get_str(&row[pg_proc_proname])));
    return put_arguments(n, types, inputs.n);
}

static Status identify_operator(Naming *n, Oid oid)
{
    const HeapValue *row = NULL;
    n->out->type = "operator";
    TRY(find(n, pg_operator_oid_index, oid, &row));
    if (row == NULL) {
        return ST_OK;
    }
    const Oid types[] = {cat_get_oid(&row[pg_operator_oprleft]), cat_get_oid(&row[pg_operator_oprright])};
    TRY(put_named(n, cat_get_oid(&row[pg_operator_oprnamespace]), cat_get_str(&row[pg_operator_oprname])));
    strbuf_reset(&n->text); /* the name stands without quotes */
    catalog_quote(str_from(n->out->schema), &n->text);
    strbuf_printf(&n->text, ".%s", n->out->name);
    return put_arguments(n, types, ARRAY_LEN(types));
}

static Status identify_cast(Naming *n, Oid oid)
{
    const HeapValue *row = NULL;
    ObjectIdentity *out = n->out;
    out->type = "cast";
    TRY(find(n, pg_cast_oid_index, oid, &row));
    if (row == NULL) {
        return ST_OK;
    }
    out->args = ARENA_ARRAY(n->cx->arena, const char *, 1);
    TRY(out->args != NULL ? qualified_type(n, cat_get_oid(&row[pg_cast_casttarget]), out->args)
                          : ctx_nomem(n->cx, sizeof *out->args));
    TRY(qualified_type(n, cat_get_oid(&row[pg_cast_castsource]), out->names));
    out->n_names = out->n_args = 1;
    strbuf_printf(&n->text, "(%s AS %s)", out->names[0], out->args[0]);
    return ST_OK;
}

/* "name on schema.table". */
static Status identify_part(Naming *n, const char *type, Str name, CatAddress whole)
{
    catalog_quote(name, &n->text);
    strbuf_puts(&n->text, " on ");
    TRY(identify(n, whole));
    n->out->type = type;
    n->out->name = NULL;
    return n->gone ? ST_OK : add_name(n, name);
}

static CatAddress relation_address(const HeapValue *oid, int32_t column)
{
    return (CatAddress){cat_table_defs[CAT_pg_class].oid, cat_get_oid(oid), column};
}

static Status identify_constraint(Naming *n, Oid oid)
{
    const HeapValue *row = NULL;
    n->out->type = "constraint";
    TRY(find(n, pg_constraint_oid_index, oid, &row));
    if (row == NULL) {
        return ST_OK;
    }
    const Str name = cat_get_str(&row[pg_constraint_conname]);
    const CatAddress domain = {cat_table_defs[CAT_pg_type].oid, cat_get_oid(&row[pg_constraint_contypid]), 0};
    if (domain.oid == 0) {
        return identify_part(n, "table constraint", name, relation_address(&row[pg_constraint_conrelid], 0));
    }
    TRY(identify_part(n, "domain constraint", name, domain));
    if (n->gone) {
        return ST_OK;
    }
    n->out->args = arena_copy(n->cx->arena, &n->out->names[--n->out->n_names], sizeof *n->out->args);
    n->out->n_args = 1; /* the constraint's name is no part of the type's */
    return n->out->args != NULL ? ST_OK : ctx_nomem(n->cx, sizeof *n->out->args);
}

static Status identify_default(Naming *n, Oid oid)
{
    const HeapValue *row = NULL;
    TRY(find(n, pg_attrdef_oid_index, oid, &row));
    strbuf_puts(&n->text, "for ");
    TRY(row != NULL ? identify(n, relation_address(&row[pg_attrdef_adrelid], (int16_t)row[pg_attrdef_adnum].u16))
                    : ST_OK);
    n->out->type = "default value";
    return ST_OK;
}

/* The rows of pg_publication_rel and pg_publication_namespace begin alike. */
static Status identify_published(Naming *n, const char *type, CatIndexNo by_oid, CatTableNo member, Oid oid)
{
    const HeapValue *row = NULL, *publication = NULL;
    TRY(find(n, by_oid, oid, &row));
    if (row != NULL) {
        TRY(identify(n, (CatAddress){cat_table_defs[member].oid, cat_get_oid(&row[pg_publication_rel_prrelid]), 0}));
        TRY(find(n, pg_publication_oid_index, cat_get_oid(&row[pg_publication_rel_prpubid]), &publication));
    }
    if (publication != NULL) {
        const Str name = cat_get_str(&publication[pg_publication_pubname]);
        strbuf_printf(&n->text, " in publication %.*s", (int)name.len, name.p);
        n->out->args = ARENA_ARRAY(n->cx->arena, const char *, 1);
        if (n->out->args == NULL) {
            return ctx_nomem(n->cx, sizeof(const char *));
        }
        TRY(keep(n, name, &n->out->args[0]));
        n->out->n_args = 1;
    }
    n->out->schema = n->out->name = NULL; /* those were the member's */
    n->out->type = type;
    return ST_OK;
}

static Status identify_user_mapping(Naming *n, Oid oid)
{
    const HeapValue *row = NULL, *server = NULL;
    CatObject role = {.name = "public"};
    n->out->type = "user mapping";
    TRY(find(n, pg_user_mapping_oid_index, oid, &row));
    if (row != NULL) {
        TRY(find(n, pg_foreign_server_oid_index, cat_get_oid(&row[pg_user_mapping_umserver]), &server));
    }
    if (server == NULL) {
        return ST_OK;
    }
    if (cat_get_oid(&row[pg_user_mapping_umuser]) != 0) {
        TRY(catalog_object(n->cx, n->v, CAT_ROLE, cat_get_oid(&row[pg_user_mapping_umuser]), &role));
    }
    const Str name = cat_get_str(&server[pg_foreign_server_srvname]);
    catalog_quote(str_from(role.name), &n->text);
    strbuf_printf(&n->text, " on server %.*s", (int)name.len, name.p);
    n->out->args = ARENA_ARRAY(n->cx->arena, const char *, 1);
    if (n->out->args == NULL) {
        return ctx_nomem(n->cx, sizeof(const char *));
    }
    TRY(keep(n, name, &n->out->args[0]));
    n->out->n_args = 1;
    return add_name(n, str_from(role.name));
}

/* Classes whose objects have a name alone, in a schema, or within a relation. */
static const struct NamedClass {
    const char *type;
    CatTableNo table;
    CatIndexNo by_oid;
    uint8_t name, schema, relation; /* columns; 0 = none */
} NAMED_CLASSES[] = {
    {"schema", CAT_pg_namespace, pg_namespace_oid_index, pg_namespace_nspname, 0, 0},
    {"language", CAT_pg_language, pg_language_oid_index, pg_language_lanname, 0, 0},
    {"extension", CAT_pg_extension, pg_extension_oid_index, pg_extension_extname, 0, 0},
    {"role", CAT_pg_authid, pg_authid_oid_index, pg_authid_rolname, 0, 0},
    {"database", CAT_pg_database, pg_database_oid_index, pg_database_datname, 0, 0},
    {"access method", CAT_pg_am, pg_am_oid_index, pg_am_amname, 0, 0},
    {"event trigger", CAT_pg_event_trigger, pg_event_trigger_oid_index, pg_event_trigger_evtname, 0, 0},
    {"publication", CAT_pg_publication, pg_publication_oid_index, pg_publication_pubname, 0, 0},
    {"subscription", CAT_pg_subscription, pg_subscription_oid_index, pg_subscription_subname, 0, 0},
    {"foreign-data wrapper", CAT_pg_foreign_data_wrapper, pg_foreign_data_wrapper_oid_index,
     pg_foreign_data_wrapper_fdwname, 0, 0},
    {"server", CAT_pg_foreign_server, pg_foreign_server_oid_index, pg_foreign_server_srvname, 0, 0},
    {"collation", CAT_pg_collation, pg_collation_oid_index, pg_collation_collname, pg_collation_collnamespace, 0},
    {"operator class", CAT_pg_opclass, pg_opclass_oid_index, pg_opclass_opcname, pg_opclass_opcnamespace, 0},
    {"operator family", CAT_pg_opfamily, pg_opfamily_oid_index, pg_opfamily_opfname, pg_opfamily_opfnamespace, 0},
    {"statistics object", CAT_pg_statistic_ext, pg_statistic_ext_oid_index, pg_statistic_ext_stxname,
     pg_statistic_ext_stxnamespace, 0},
    {"text search dictionary", CAT_pg_ts_dict, pg_ts_dict_oid_index, pg_ts_dict_dictname, pg_ts_dict_dictnamespace, 0},
    {"text search template", CAT_pg_ts_template, pg_ts_template_oid_index, pg_ts_template_tmplname,
     pg_ts_template_tmplnamespace, 0},
    {"text search configuration", CAT_pg_ts_config, pg_ts_config_oid_index, pg_ts_config_cfgname,
     pg_ts_config_cfgnamespace, 0},
    {"trigger", CAT_pg_trigger, pg_trigger_oid_index, pg_trigger_tgname, 0, pg_trigger_tgrelid},
    {"policy", CAT_pg_policy, pg_policy_oid_index, pg_policy_polname, 0, pg_policy_polrelid},
    {"rule", CAT_pg_rewrite, pg_rewrite_oid_index, pg_rewrite_rulename, 0, pg_rewrite_ev_class},
};

static Status identify_named(Naming *n, const struct NamedClass *c, Oid oid)
{
    const HeapValue *row = NULL;
    n->out->type = c->type;
    TRY(find(n, c->by_oid, oid, &row));
    if (row == NULL) {
        return ST_OK;
    }
    const Str name = cat_get_str(&row[c->name]);
    return c->relation != 0 ? identify_part(n, c->type, name, relation_address(&row[c->relation], 0))
                            : put_named(n, c->schema != 0 ? cat_get_oid(&row[c->schema]) : 0, name);
}

/* Leaves out->type NULL for a class that it does not know. */
static Status identify(Naming *n, CatAddress object)
{
    const CatTableNo table = cat_table_number(object.class_id);
    switch (table) {
    case CAT_pg_class: return identify_relation(n, object.oid, object.sub);
    case CAT_pg_type: return identify_type(n, object.oid);
    case CAT_pg_proc: return identify_routine(n, object.oid);
    case CAT_pg_operator: return identify_operator(n, object.oid);
    case CAT_pg_cast: return identify_cast(n, object.oid);
    case CAT_pg_constraint: return identify_constraint(n, object.oid);
    case CAT_pg_attrdef: return identify_default(n, object.oid);
    case CAT_pg_user_mapping: return identify_user_mapping(n, object.oid);
    case CAT_pg_publication_rel:
        return identify_published(n, "publication relation", pg_publication_rel_oid_index, CAT_pg_class, object.oid);
    case CAT_pg_publication_namespace:
        return identify_published(n, "publication namespace", pg_publication_namespace_oid_index, CAT_pg_namespace,
                                  object.oid);
    default: break;
    }
    for (size_t i = 0; i < ARRAY_LEN(NAMED_CLASSES); i++) {
        if (NAMED_CLASSES[i].table == table) {
            return identify_named(n, &NAMED_CLASSES[i], object.oid);
        }
    }
    n->gone = true;
    return ST_OK;
}

Status sysinfo_identify(Ctx *cx, CatView *v, CatAddress object, ObjectIdentity *out)
{
    Naming n = {.cx = cx, .v = v, .out = out};
    *out = (ObjectIdentity){.address = object};
    strbuf_init(&n.text, cx->budget);
    Status st = identify(&n, object);
    if (st == ST_OK && !n.gone) {
        st = n.text.failed ? ctx_nomem(cx, n.text.len) : keep(&n, strbuf_str(&n.text), &out->identity);
    }
    strbuf_done(&n.text);
    return st;
}
