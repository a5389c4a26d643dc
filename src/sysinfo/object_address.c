/*
 * sysinfo/object_address.c: pg_get_object_address, which finds an object by the parts that identify.h gives it, and pg_get_acl.
 *
 * What has a reg type is looked up through it, so the search path and the errors are the same.
 */
#include "sysinfo/sysinfo_int.h"

enum { PROC_GET_OBJECT_ADDRESS = 3954 };

typedef struct Parts {
    const char **v;
    uint32_t n;
} Parts;

typedef struct Kind Kind;

typedef struct Search {
    SysRow *r;
    const Kind *kind;
    Parts names, args;
    CatAddress found;
} Search;

struct Kind {
    const char *name;
    CatTableNo table;
    Status (*find)(Search *s);
    CatIndexNo by_name;
    Oid reg_type;
    const char *letters; /* of relkind or prokind that it may have */
};

/* ---- parts ---- */

static Status need(const Search *s, const Parts *parts, uint32_t least, uint32_t most)
{
    return parts->n >= least && parts->n <= most
               ? ST_OK
               : err_set(s->r->cx->err, ST_INVALID_PARAMETER_VALUE, "%s list length must be %s %u",
                         parts == &s->names ? "name" : "argument",
                         least == most      ? "exactly"
                         : parts->n < least ? "at least"
                                            : "at most",
                         parts->n < least ? least : most);
}

static const char *last_name(const Search *s)
{
    return s->names.v[s->names.n - 1];
}

static Status by_text(const Search *s, Oid reg_type, Str text, Oid *out)
{
    const NameHooks hooks = catalog_name_hooks(s->r->view);
    return s->r->text.failed ? ctx_nomem(s->r->cx, text.len) : hooks.reg_in(hooks.arg, s->r->fx, reg_type, text, out);
}

/* Makes r->text the first n names, quoted and with dots. */
static void put_names(const Search *s, uint32_t n)
{
    strbuf_reset(&s->r->text);
    for (uint32_t i = 0; i < n; i++) {
        strbuf_puts(&s->r->text, i > 0 ? "." : "");
        catalog_quote(str_from(s->names.v[i]), &s->r->text);
    }
}

static Status by_names(const Search *s, Oid reg_type, uint32_t n, Oid *out)
{
    put_names(s, n);
    return by_text(s, reg_type, strbuf_str(&s->r->text), out);
}

static Status missing(const Search *s)
{
    const Status st = s->kind->table == CAT_pg_namespace  ? ST_INVALID_SCHEMA_NAME
                      : s->kind->table == CAT_pg_database ? ST_INVALID_CATALOG_NAME
                                                          : ST_UNDEFINED_OBJECT;
    return err_set(s->r->cx->err, st, "%s \"%s\" does not exist", s->kind->name, last_name(s));
}

/* found.oid is 0 if the kind's index has no such key. */
static Status look_up(Search *s, const HeapValue *key, unsigned n)
{
    CatRow row;
    TRY(cat_find_one(s->r->cx, s->r->view, s->kind->by_name, key, n, &row));
    s->found.oid = row.values != NULL ? cat_get_oid(&row.values[0]) : 0;
    return ST_OK;
}

/* The key ends with the name and the schema. The names before `first` are no part of the object's own. */
static Status look_up_in_schema(Search *s, uint32_t first, HeapValue *key, unsigned n)
{
    const CatView *v = s->r->view;
    Oid schema = 0;
    TRY(need(s, &s->names, first + 1, first + 2));
    key[n - 2] = cat_str(str_from(last_name(s)));
    TRY(s->names.n > first + 1 ? catalog_schema(s->r->cx, s->r->view, str_from(s->names.v[first]), &schema) : ST_OK);
    for (unsigned i = 0; i < (schema != 0 ? 1 : v->n_path + 1) && s->found.oid == 0; i++) {
        key[n - 1] = cat_oid(schema != 0 ? schema : i < v->n_path ? v->path[i] : OID_PG_CATALOG);
        TRY(look_up(s, key, n));
    }
    return ST_OK;
}

static Status check_letter(const Search *s, CatIndexNo by_oid, unsigned column)
{
    CatRow row;
    TRY(sys_find(s->r, by_oid, s->found.oid, &row));
    return row.values == NULL || s->kind->letters == NULL || strchr(s->kind->letters, row.values[column].u8) != NULL
               ? ST_OK
               : err_set(s->r->cx->err, ST_WRONG_OBJECT_TYPE, "\"%s\" is not %s %s", last_name(s),
                         strchr("ai", s->kind->name[0]) != NULL ? "an" : "a", s->kind->name);
}

/* ---- kinds ---- */

static Status registered(Search *s)
{
    return by_names(s, s->kind->reg_type, s->names.n, &s->found.oid);
}

static Status relation(Search *s)
{
    TRY(by_names(s, OID_REGCLASS, s->names.n, &s->found.oid));
    return check_letter(s, pg_class_oid_index, pg_class_relkind);
}

static Status column(Search *s)
{
    CatRow row;
    TRY(need(s, &s->names, 2, 4));
    TRY(by_names(s, OID_REGCLASS, s->names.n - 1, &s->found.oid));
    TRY(sys_find2(s->r, pg_attribute_relid_attnam_index, cat_oid(s->found.oid), cat_str(str_from(last_name(s))), &row));
    if (row.values == NULL) {
        return err_set(s->r->cx->err, ST_UNDEFINED_COLUMN, "column \"%s\" of relation \"%s\" does not exist",
                       last_name(s), s->names.v[s->names.n - 2]);
    }
    s->found.sub = (int16_t)row.values[pg_attribute_attnum].u16;
    return ST_OK;
}

static Status default_value(Search *s)
{
    TRY(column(s));
    const HeapValue key[] = {cat_oid(s->found.oid), cat_int2((int16_t)s->found.sub)};
    s->found.sub = 0;
    TRY(look_up(s, key, ARRAY_LEN(key)));
    return s->found.oid != 0 ? ST_OK
                             : err_set(s->r->cx->err, ST_UNDEFINED_COLUMN,
                                       "default value for column \"%s\" does not exist", last_name(s));
}

static Status part_of_relation(Search *s)
{
    Oid table = 0;
    TRY(need(s, &s->names, 2, 4));
    TRY(by_names(s, OID_REGCLASS, s->names.n - 1, &table));
    const HeapValue name = cat_str(str_from(last_name(s)));
    const bool is_constraint = s->kind->table == CAT_pg_constraint;
    return look_up(s, (HeapValue[]){cat_oid(table), is_constraint ? cat_oid(0) : name, name}, is_constraint ? 3 : 2);
}

static Status type(Search *s)
{
    TRY(need(s, &s->names, 1, 1));
    return by_text(s, OID_REGTYPE, str_from(s->names.v[0]), &s->found.oid);
}

static Status domain_constraint(Search *s)
{
    TRY(need(s, &s->args, 1, 1));
    TRY(type(s));
    s->names = s->args;
    return look_up(s, (HeapValue[]){cat_oid(0), cat_oid(s->found.oid), cat_str(str_from(last_name(s)))}, 3);
}

static Status cast(Search *s)
{
    Oid target = 0;
    TRY(need(s, &s->args, 1, 1));
    TRY(type(s));
    TRY(by_text(s, OID_REGTYPE, str_from(s->args.v[0]), &target));
    return look_up(s, (HeapValue[]){cat_oid(s->found.oid), cat_oid(target)}, 2);
}

/* A routine or an operator, whose own name has no quotes. */
static Status with_arguments(Search *s)
{
    StrBuf *text = &s->r->text;
    const bool is_operator = s->kind->table == CAT_pg_operator;
    TRY(is_operator ? need(s, &s->args, 2, 2) : ST_OK);
    put_names(s, s->names.n - is_operator);
    strbuf_printf(text, "%s%s(", is_operator && s->names.n > 1 ? "." : "", is_operator ? last_name(s) : "");
    for (uint32_t i = 0; i < s->args.n; i++) {
        strbuf_printf(text, "%s%s", i > 0 ? "," : "", s->args.v[i]);
    }
    strbuf_putc(text, ')');
    TRY(by_text(s, is_operator ? OID_REGOPERATOR : OID_REGPROCEDURE, strbuf_str(text), &s->found.oid));
    return is_operator ? ST_OK : check_letter(s, pg_proc_oid_index, pg_proc_prokind);
}

static Status named(Search *s)
{
    TRY(need(s, &s->names, 1, 1));
    return look_up(s, (HeapValue[]){cat_str(str_from(s->names.v[0]))}, 1);
}

static Status in_schema(Search *s)
{
    HeapValue key[2];
    return look_up_in_schema(s, 0, key, ARRAY_LEN(key));
}

static Status oid_named(const Search *s, CatIndexNo index, const char *kind, const char *name, HeapValue *out)
{
    CatRow row;
    TRY(cat_find_one(s->r->cx, s->r->view, index, (HeapValue[]){cat_str(str_from(name))}, 1, &row));
    *out = row.values != NULL ? row.values[0] : heap_null();
    return row.values != NULL ? ST_OK
                              : err_set(s->r->cx->err, ST_UNDEFINED_OBJECT, "%s \"%s\" does not exist", kind, name);
}

/* The first name is that of the access method. */
static Status of_method(Search *s)
{
    HeapValue key[3];
    TRY(need(s, &s->names, 2, 3));
    TRY(oid_named(s, pg_am_name_index, "access method", s->names.v[0], &key[0]));
    return look_up_in_schema(s, 1, key, ARRAY_LEN(key));
}

static Status published(Search *s)
{
    HeapValue key[2];
    TRY(need(s, &s->args, 1, 1));
    TRY(registered(s));
    key[0] = cat_oid(s->found.oid);
    TRY(oid_named(s, pg_publication_pubname_index, "publication", s->args.v[0], &key[1]));
    return look_up(s, key, ARRAY_LEN(key));
}

/* The name is that of the role, and the argument that of the server. */
static Status user_mapping(Search *s)
{
    HeapValue key[2] = {cat_oid(0)};
    TRY(need(s, &s->names, 1, 1));
    TRY(need(s, &s->args, 1, 1));
    if (strcmp(last_name(s), "public") != 0) {
        TRY(oid_named(s, pg_authid_rolname_index, "role", last_name(s), &key[0]));
    }
    TRY(oid_named(s, pg_foreign_server_name_index, "server", s->args.v[0], &key[1]));
    TRY(look_up(s, key, ARRAY_LEN(key)));
    return s->found.oid != 0
               ? ST_OK
               : err_set(s->r->cx->err, ST_UNDEFINED_OBJECT,
                         "user mapping for user \"%s\" on server \"%s\" does not exist", last_name(s), s->args.v[0]);
}

static Status large_object(Search *s)
{
    const ValueType oid = value_type_of(OID_OID);
    TRY(need(s, &s->names, 1, 1));
    TRY(type_in(s->r->fx, &oid, str_from(s->names.v[0]), s->r->cx->arena, &s->found.oid));
    s->found.class_id = cat_table_defs[CAT_pg_largeobject].oid;
    return look_up(s, (HeapValue[]){cat_oid(s->found.oid)}, 1);
}

static const Kind KINDS[] = {
    {"table", CAT_pg_class, relation, .letters = "rp"},
    {"index", CAT_pg_class, relation, .letters = "iI"},
    {"sequence", CAT_pg_class, relation, .letters = "S"},
    {"view", CAT_pg_class, relation, .letters = "v"},
    {"materialized view", CAT_pg_class, relation, .letters = "m"},
    {"foreign table", CAT_pg_class, relation, .letters = "f"},
    {"table column", CAT_pg_class, .find = column},
    {"foreign table column", CAT_pg_class, .find = column},
    {"default value", CAT_pg_attrdef, default_value, .by_name = pg_attrdef_adrelid_adnum_index},
    {"table constraint", CAT_pg_constraint, part_of_relation, .by_name = pg_constraint_conrelid_contypid_conname_index},
    {"trigger", CAT_pg_trigger, part_of_relation, .by_name = pg_trigger_tgrelid_tgname_index},
    {"policy", CAT_pg_policy, part_of_relation, .by_name = pg_policy_polrelid_polname_index},
    {"rule", CAT_pg_rewrite, part_of_relation, .by_name = pg_rewrite_rel_rulename_index},
    {"type", CAT_pg_type, .find = type},
    {"domain constraint", CAT_pg_constraint, domain_constraint,
     .by_name = pg_constraint_conrelid_contypid_conname_index},
    {"cast", CAT_pg_cast, cast, .by_name = pg_cast_source_target_index},
    {"function", CAT_pg_proc, with_arguments, .letters = "faw"},
    {"aggregate", CAT_pg_proc, with_arguments, .letters = "a"},
    {"procedure", CAT_pg_proc, with_arguments, .letters = "p"},
    {"operator", CAT_pg_operator, .find = with_arguments},
    {"operator class", CAT_pg_opclass, of_method, .by_name = pg_opclass_am_name_nsp_index},
    {"operator family", CAT_pg_opfamily, of_method, .by_name = pg_opfamily_am_name_nsp_index},
    {"collation", CAT_pg_collation, registered, .reg_type = OID_REGCOLLATION},
    {"text search configuration", CAT_pg_ts_config, registered, .reg_type = OID_REGCONFIG},
    {"text search dictionary", CAT_pg_ts_dict, registered, .reg_type = OID_REGDICTIONARY},
    {"text search parser", CAT_pg_ts_parser, in_schema, .by_name = pg_ts_parser_prsname_index},
    {"text search template", CAT_pg_ts_template, in_schema, .by_name = pg_ts_template_tmplname_index},
    {"conversion", CAT_pg_conversion, in_schema, .by_name = pg_conversion_name_nsp_index},
    {"statistics object", CAT_pg_statistic_ext, in_schema, .by_name = pg_statistic_ext_name_index},
    {"schema", CAT_pg_namespace, named, .by_name = pg_namespace_nspname_index},
    {"role", CAT_pg_authid, named, .by_name = pg_authid_rolname_index},
    {"database", CAT_pg_database, named, .by_name = pg_database_datname_index},
    {"tablespace", CAT_pg_tablespace, named, .by_name = pg_tablespace_spcname_index},
    {"language", CAT_pg_language, named, .by_name = pg_language_name_index},
    {"extension", CAT_pg_extension, named, .by_name = pg_extension_name_index},
    {"access method", CAT_pg_am, named, .by_name = pg_am_name_index},
    {"event trigger", CAT_pg_event_trigger, named, .by_name = pg_event_trigger_evtname_index},
    {"foreign-data wrapper", CAT_pg_foreign_data_wrapper, named, .by_name = pg_foreign_data_wrapper_name_index},
    {"server", CAT_pg_foreign_server, named, .by_name = pg_foreign_server_name_index},
    {"user mapping", CAT_pg_user_mapping, user_mapping, .by_name = pg_user_mapping_user_server_index},
    {"publication", CAT_pg_publication, named, .by_name = pg_publication_pubname_index},
    {"publication relation", CAT_pg_publication_rel, published, pg_publication_rel_prrelid_prpubid_index,
     .reg_type = OID_REGCLASS},
    {"publication namespace", CAT_pg_publication_namespace, published, pg_publication_namespace_pnnspid_pnpubid_index,
     .reg_type = OID_REGNAMESPACE},
    {"large object", CAT_pg_largeobject_metadata, large_object, .by_name = pg_largeobject_metadata_oid_index},
};

/* ---- the functions ---- */

static Status read_parts(SysRow *r, const StrView *array, Parts *out)
{
    ArrayView a;
    array_view(array, &a);
    *out = (Parts){ARENA_ARRAY(r->cx->arena, const char *, a.n + 1), a.n};
    TRY(out->v != NULL ? ST_OK : ctx_nomem(r->cx, a.n * sizeof *out->v));
    for (uint32_t i = 0; i < a.n; i++) {
        StrView text;
        if (array_is_null(&a, i)) {
            return sys_fail(r, ST_INVALID_PARAMETER_VALUE, "name or argument lists may not contain nulls");
        }
        array_element(&a, i, &text);
        out->v[i] = arena_strndup(r->cx->arena, strview_ptr(&text), text.len);
        TRY(out->v[i] != NULL ? ST_OK : ctx_nomem(r->cx, text.len));
    }
    return ST_OK;
}

static Status refuse_kind(SysRow *r, Str kind)
{
    static const char *const known[] = {
        "default acl", "function of access method", "operator of access method", "subscription", "parameter ACL",
        "transform"};
    for (size_t i = 0; i < ARRAY_LEN(known); i++) {
        if (str_eq(kind, str_from(known[i]))) {
            return err_set(r->cx->err, ST_FEATURE_NOT_SUPPORTED, "the address of a %s is not supported", known[i]);
        }
    }
    return err_set(r->cx->err, ST_INVALID_PARAMETER_VALUE, "unrecognized object type \"%.*s\"", (int)kind.len, kind.p);
}

static Status search(Search *s, const void *const *values)
{
    for (size_t i = 0; i < ARRAY_LEN(KINDS) && s->kind == NULL; i++) {
        s->kind = str_eq(strview_str(values[0]), str_from(KINDS[i].name)) ? &KINDS[i] : NULL;
    }
    if (s->kind == NULL) {
        return refuse_kind(s->r, strview_str(values[0]));
    }
    TRY(read_parts(s->r, values[1], &s->names));
    TRY(read_parts(s->r, values[2], &s->args));
    TRY(need(s, &s->names, 1, UINT32_MAX));
    s->found.class_id = cat_table_defs[s->kind->table].oid;
    TRY(s->kind->find(s));
    return s->found.oid != 0 ? ST_OK : missing(s);
}

static Status object_address(FnCtx *fx, SrfState *state, const void *const *values)
{
    SysRow r;
    Search s = {.r = &r};
    TRY(sys_begin(fx, &r));
    strbuf_init(&r.text, r.cx->budget);
    const Status st = search(&s, values);
    strbuf_done(&r.text);
    return st == ST_OK ? srf_add(fx, state, (const void *[]){&s.found.class_id, &s.found.oid, &s.found.sub}) : st;
}

SYS_FN(get_acl)
{
    static const struct {
        CatTableNo table;
        CatIndexNo by_oid;
        unsigned acl;
    } secured[] = {{CAT_pg_class, pg_class_oid_index, pg_class_relacl},
                   {CAT_pg_proc, pg_proc_oid_index, pg_proc_proacl},
                   {CAT_pg_type, pg_type_oid_index, pg_type_typacl},
                   {CAT_pg_namespace, pg_namespace_oid_index, pg_namespace_nspacl},
                   {CAT_pg_database, pg_database_oid_index, pg_database_datacl},
                   {CAT_pg_language, pg_language_oid_index, pg_language_lanacl},
                   {CAT_pg_tablespace, pg_tablespace_oid_index, pg_tablespace_spcacl},
                   {CAT_pg_foreign_data_wrapper, pg_foreign_data_wrapper_oid_index, pg_foreign_data_wrapper_fdwacl},
                   {CAT_pg_foreign_server, pg_foreign_server_oid_index, pg_foreign_server_srvacl},
                   {CAT_pg_parameter_acl, pg_parameter_acl_oid_index, pg_parameter_acl_paracl},
                   {CAT_pg_largeobject, pg_largeobject_metadata_oid_index, pg_largeobject_metadata_lomacl}};
    CatRow row = {0};
    unsigned acl = pg_attribute_attacl;
    if (sys_oid(r, 0) == cat_table_defs[CAT_pg_class].oid && sys_i32(r, 2) != 0) {
        TRY(sys_find2(r, pg_attribute_relid_attnum_index, cat_oid(sys_oid(r, 1)), cat_int2((int16_t)sys_i32(r, 2)),
                      &row));
    }
    for (size_t i = 0; i < ARRAY_LEN(secured) && sys_i32(r, 2) == 0; i++) {
        if (cat_table_defs[secured[i].table].oid == sys_oid(r, 0)) {
            acl = secured[i].acl;
            TRY(sys_find(r, secured[i].by_oid, sys_oid(r, 1), &row));
        }
    }
    if (row.values == NULL || row.values[acl].state != HEAP_PRESENT) {
        return sys_null(r);
    }
    const Str bytes = cat_get_str(&row.values[acl]);
    strbuf_append(&r->text, bytes.p, bytes.len);
    return ST_OK;
}

static const KernelDef kernels[] = {SYS("pg_get_acl", get_acl, FN_READS_SESSION)};
static const SrfDef srfs[] = {
    {.fn = PROC_GET_OBJECT_ADDRESS, .rows = object_address, .flags = FN_READS_CATALOG, .since_format = 4}};
const SysList sys_object_address_list = {kernels, ARRAY_LEN(kernels), srfs, ARRAY_LEN(srfs)};
