/*
 * catalog/name_text.c: names as SQL shows and reads them: quoting, visibility, format_type, reg* values.
 */
#include <ctype.h>
#include <stdlib.h>

#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/find_rows.h"
#include "catalog/newer_names.h"
#include "catalog/objects/collation.h"
#include "catalog/objects/extension.h"
#include "catalog/objects/record_domain.h"
#include "catalog/objects/routine.h"
#include "catalog/objects/search.h"
#include "catalog/type_text.h"
#include "parse/keywords.h"
#include "parse/parse.h"
#include "types/array/array.h"
#include "types/extensions/extension.h"
#include "types/search/config.h"

void catalog_quote(Str name, StrBuf *sb)
{
    strbuf_put_ident(sb, name);
}

/* ---- visibility ---- */

/* An ambiguous name finds nothing, so both of its objects are shown with their schemas. */
static Status unless_ambiguous(Ctx *cx, Status st, Oid *io_found)
{
    if (st != ST_AMBIGUOUS_ALIAS) {
        return st;
    }
    err_clear(cx->err);
    *io_found = 0;
    return ST_OK;
}

STATUS catalog_relation_visible(Ctx *cx, CatView *v, Oid oid, bool *out_visible)
{
    CatRelation *rel;
    Oid found;
    *out_visible = false;
    Status st = catalog_relation(cx, v, oid, &rel);
    if (st != ST_OK) {
        return st == ST_UNDEFINED_TABLE ? ST_OK : st;
    }
    if (!far_temp_has(cx, v, FAR_RELATION, str_from(rel->name), rel->schema)) {
        st = unless_ambiguous(cx, catalog_relation_oid(cx, v, 0, str_from(rel->name), &found), &found);
        *out_visible = st == ST_OK && found == oid;
    }
    catalog_release(rel);
    return st;
}

static STATUS put_schema(Ctx *cx, CatView *v, Oid schema, StrBuf *sb)
{
    CatObject o;
    Status st = catalog_object(cx, v, CAT_SCHEMA, schema, &o);
    if (st == ST_OK && o.oid != 0) {
        catalog_quote(str_from(o.name), sb);
        strbuf_putc(sb, '.');
    }
    return st;
}

STATUS catalog_relation_text(Ctx *cx, CatView *v, Oid oid, StrBuf *sb, bool *out_found)
{
    CatRelation *rel;
    bool visible;
    *out_found = false;
    Status st = catalog_relation(cx, v, oid, &rel);
    if (st != ST_OK) {
        return st == ST_UNDEFINED_TABLE ? ST_OK : st;
    }
    st = catalog_relation_visible(cx, v, oid, &visible);
    if (st == ST_OK && !visible) {
        st = put_schema(cx, v, rel->schema, sb);
    }
    if (st == ST_OK) {
        catalog_quote(str_from(rel->name), sb);
        *out_found = true;
    }
    catalog_release(rel);
    return st;
}

STATUS catalog_format_type(Ctx *cx, CatView *v, Oid type, int32_t typmod, StrBuf *sb)
{
    CatObject o, element, found;
    if (type < OID_FIRST_NORMAL && type_by_oid(type) != NULL) {
        type_format(type, typmod, sb);
        return ST_OK;
    }
    Status st = type == 0 ? ST_OK : catalog_object(cx, v, CAT_TYPE, type, &o);
    if (st != ST_OK || type == 0 || o.oid == 0) {
        strbuf_puts(sb, type == 0 ? "-" : "???");
        return st;
    }
    if (o.element != 0) {
        st = catalog_object(cx, v, CAT_TYPE, o.element, &element);
        if (st == ST_OK && element.array == o.oid) {
            st = catalog_format_type(cx, v, o.element, typmod, sb);
            strbuf_puts(sb, "[]");
            return st;
        }
    }
    found.oid = 0;
    if (st == ST_OK && !far_temp_has(cx, v, FAR_TYPE, str_from(o.name), o.schema)) {
        st = unless_ambiguous(cx, catalog_object_named(cx, v, CAT_TYPE, 0, str_from(o.name), &found), &found.oid);
    }
    if (st == ST_OK && found.oid != o.oid) {
        st = put_schema(cx, v, o.schema, sb);
    }
    catalog_quote(str_from(o.name), sb);
    type_add_modifier(type, typmod, sb);
    return st;
}

STATUS catalog_format_exact_type(Ctx *cx, CatView *v, Oid type, int32_t typmod, StrBuf *sb)
{
    const Oid scalar = type_element(type) != 0 ? type_element(type) : type;
    if (typmod >= 0 || (scalar != OID_BPCHAR && scalar != OID_BIT)) {
        return catalog_format_type(cx, v, type, typmod, sb);
    }
    strbuf_printf(sb, "%s%s", scalar == OID_BIT ? "\"bit\"" : "bpchar", scalar != type ? "[]" : "");
    return ST_OK;
}

/* ---- reg* ---- */

static STATUS put_object(Ctx *cx, CatView *v, CatKind kind, Oid oid, StrBuf *sb, bool *out_found)
{
    CatObject o;
    Status st = catalog_object(cx, v, kind, oid, &o);
    *out_found = st == ST_OK && o.oid != 0;
    if (*out_found) {
        catalog_quote(str_from(o.name), sb);
    }
    return st;
}

/* A name that regproc or regoper would not read as this object alone is shown with its schema. */
static void put_qualified_if(Ctx *cx, CatView *v, bool qualify, Oid schema, Status *io_st, StrBuf *sb)
{
    if (*io_st == ST_OK && qualify) {
        *io_st = put_schema(cx, v, schema, sb);
    }
}

static Status put_types(Ctx *cx, CatView *v, const Oid *types, unsigned n, StrBuf *sb)
{
    Status st = ST_OK;
    strbuf_putc(sb, '(');
    for (unsigned i = 0; st == ST_OK && i < n; i++) {
        strbuf_puts(sb, i > 0 ? "," : "");
        st = types[i] != 0 ? catalog_format_type(cx, v, types[i], -1, sb) : ST_OK;
        strbuf_puts(sb, types[i] == 0 ? "NONE" : "");
    }
    strbuf_putc(sb, ')');
    return st;
}

/* ---- functions by name ---- */

typedef struct Arguments {
    Oid types[FN_ARGS_MAX];
    uint32_t n;
} Arguments;

static bool has_arguments(const HeapValue *row, const Arguments *args)
{
    ArrayView types;
    array_view((const StrView *)(const void *)&row[pg_proc_proargtypes].view, &types); /* HeapView may alias */
    bool same = types.n == args->n;
    for (uint32_t i = 0; same && i < args->n; i++) {
        Oid type;
        array_element(&types, i, &type);
        same = type == args->types[i];
    }
    return same;
}

/* Where the search path has the schema; n_path = nowhere. */
static unsigned place_in_path(const CatView *v, Oid schema)
{
    unsigned i = 0;
    while (i < v->n_path && v->path[i] != schema) {
        i++;
    }
    return i;
}

/*
 * The functions that a name stands for: those of the schema or, with 0, of the search path, where a function hides those with the
 * same arguments in later schemas. `args` NULL: whatever the arguments. *out_n is their number, *out_oid one of them.
 */
static Status functions_among(Ctx *cx, CatView *v, Oid schema, Str name, const Arguments *args, bool newer,
                              Oid *out_oid, uint32_t *out_n)
{
    CatRowSet set;
    unsigned best = 0;
    Str last = {0};
    Status st = args != NULL ? catalog_routine_rows(cx, v, schema, name, args->types, args->n, &set)
                             : catalog_routine_rows(cx, v, schema, name, NULL, 0, &set);
    *out_n = 0;
    for (uint32_t i = 0; st == ST_OK && i < set.n; i++) { /* those with the same arguments stand together */
        const HeapValue *r = set.rows[i].values;
        Oid in = cat_get_oid(&r[pg_proc_pronamespace]);
        unsigned place = schema == 0 ? place_in_path(v, in) : 0;
        if ((args != NULL && !has_arguments(r, args)) || builtin_gives_way(cat_get_oid(&r[pg_proc_oid])) != newer) {
            continue;
        }
        Str types = cat_get_str(&r[pg_proc_proargtypes]);
        types.len = r[pg_proc_pronargs].u16 > 0 ? types.len : 0; /* An empty oidvector has two stored forms. */
        bool again = *out_n > 0 && str_eq(types, last);
        if (!again || place < best) {
            *out_oid = cat_get_oid(&r[pg_proc_oid]);
            best = place;
        }
        *out_n += !again;
        last = types;
    }
    return st;
}

static Status functions_named(Ctx *cx, CatView *v, Oid schema, Str name, const Arguments *args, Oid *out_oid,
                              uint32_t *out_n)
{
    TRY(functions_among(cx, v, schema, name, args, false, out_oid, out_n));
    return *out_n == 0 ? functions_among(cx, v, schema, name, args, true, out_oid, out_n) : ST_OK;
}

/* regproc: the name; regprocedure: with the types of the arguments. */
static Status put_function(Ctx *cx, CatView *v, Oid oid, bool arguments, StrBuf *sb, bool *out_found)
{
    Arguments args;
    ArrayView types;
    CatRow row;
    Oid found = 0;
    uint32_t n = 0;
    HeapValue key = cat_oid(oid);
    ArenaMark mark = arena_mark(cx->arena);
    Status st = cat_find_one(cx, v, pg_proc_oid_index, &key, 1, &row);
    *out_found = st == ST_OK && row.values != NULL;
    if (*out_found) {
        const HeapValue *r = row.values;
        Str name = cat_get_str(&r[pg_proc_proname]);
        array_view((const StrView *)(const void *)&r[pg_proc_proargtypes].view, &types); /* HeapView may alias */
        for (args.n = 0; args.n < types.n && args.n < FN_ARGS_MAX; args.n++) {
            array_element(&types, args.n, &args.types[args.n]);
        }
        st = functions_named(cx, v, 0, name, arguments ? &args : NULL, &found, &n);
        put_qualified_if(cx, v, n != 1 || found != oid, cat_get_oid(&r[pg_proc_pronamespace]), &st, sb);
        catalog_quote(name, sb);
        st = st == ST_OK && arguments ? put_types(cx, v, args.types, args.n, sb) : st;
    }
    arena_rewind(cx->arena, mark);
    return st;
}

/* As functions_named; `operands` is NULL, or the left and the right type. */
static Status operators_named(Ctx *cx, CatView *v, Oid schema, Str name, const Oid *operands, Oid *out_oid,
                              uint32_t *out_n)
{
    CatRowSet set;
    unsigned best = 0;
    Oid last[2] = {0};
    *out_n = 0;
    HeapValue key[3] = {cat_str(name)};
    for (unsigned side = 0; operands != NULL && side < 2; side++) {
        key[1 + side] = cat_oid(operands[side]);
    }
    const unsigned n_keys = operands != NULL ? 3 : 1;
    TRY(cat_find_ending_in(cx, v, pg_operator_oprname_l_r_n_index, key, n_keys, cat_schemas(v, &schema), &set));
    for (uint32_t i = 0; i < set.n; i++) {
        const HeapValue *r = set.rows[i].values;
        const Oid in = cat_get_oid(&r[pg_operator_oprnamespace]);
        const Oid types[2] = {cat_get_oid(&r[pg_operator_oprleft]), cat_get_oid(&r[pg_operator_oprright])};
        const unsigned place = schema == 0 ? place_in_path(v, in) : 0;
        const bool again = memcmp(last, types, sizeof types) == 0;
        if (!again || place < best) {
            *out_oid = cat_get_oid(&r[pg_operator_oid]);
            best = place;
        }
        *out_n += !again;
        memcpy(last, types, sizeof types);
    }
    return ST_OK;
}

/* regoper: the name; regoperator: with the types of the operands. */
static Status put_operator(Ctx *cx, CatView *v, Oid oid, bool operands, StrBuf *sb, bool *out_found)
{
    CatRow row;
    Oid found = 0;
    uint32_t n = 0;
    HeapValue key = cat_oid(oid);
    ArenaMark mark = arena_mark(cx->arena);
    Status st = cat_find_one(cx, v, pg_operator_oid_index, &key, 1, &row);
    *out_found = st == ST_OK && row.values != NULL;
    if (*out_found) {
        const HeapValue *r = row.values;
        Str name = cat_get_str(&r[pg_operator_oprname]);
        const Oid types[2] = {cat_get_oid(&r[pg_operator_oprleft]), cat_get_oid(&r[pg_operator_oprright])};
        const Oid schema = cat_get_oid(&r[pg_operator_oprnamespace]);
        const bool comes_first = operands && v->n_path > 0 && place_in_path(v, schema) == 0; /* saves reading some 60 rows for = */
        st = comes_first ? ST_OK : operators_named(cx, v, 0, name, operands ? types : NULL, &found, &n);
        put_qualified_if(cx, v, !comes_first && (n != 1 || found != oid), schema, &st, sb);
        strbuf_append(sb, name.p, name.len);
        st = st == ST_OK && operands ? put_types(cx, v, types, 2, sb) : st;
    }
    arena_rewind(cx->arena, mark);
    return st;
}

/* Both catalogs begin with the OID, the name and the schema. */
static Status put_search_object(Ctx *cx, CatView *v, Oid reg_type, Oid oid, StrBuf *sb, bool *out_found)
{
    const bool is_config = reg_type == OID_REGCONFIG;
    const HeapValue key = cat_oid(oid);
    CatRow row = {0};
    Oid visible = 0;
    Status st = cat_find_one(cx, v, is_config ? pg_ts_config_oid_index : pg_ts_dict_oid_index, &key, 1, &row);
    *out_found = st == ST_OK && row.values != NULL;
    if (*out_found) {
        const Str name = cat_get_str(&row.values[pg_ts_dict_dictname]);
        st = catalog_search_oid(cx, v, is_config ? CAT_pg_ts_config : CAT_pg_ts_dict, 0, name, &visible);
        put_qualified_if(cx, v, visible != oid, cat_get_oid(&row.values[pg_ts_dict_dictnamespace]), &st, sb);
        catalog_quote(name, sb);
    }
    return st;
}

static Status hook_reg_out(void *arg, FnCtx *fx, Oid reg_type, Oid object, StrBuf *sb, bool *out_found)
{
    CatView *v = arg;
    *out_found = false;
    switch (reg_type) {
    case OID_REGCLASS: return catalog_relation_text(fx->cx, v, object, sb, out_found);
    case OID_REGNAMESPACE: return put_object(fx->cx, v, CAT_SCHEMA, object, sb, out_found);
    case OID_REGROLE: return put_object(fx->cx, v, CAT_ROLE, object, sb, out_found);
    case OID_REGPROC:
    case OID_REGPROCEDURE: return put_function(fx->cx, v, object, reg_type == OID_REGPROCEDURE, sb, out_found);
    case OID_REGTYPE: {
        CatObject o;
        Status st = catalog_object(fx->cx, v, CAT_TYPE, object, &o);
        *out_found = st == ST_OK && o.oid != 0;
        return *out_found ? catalog_format_type(fx->cx, v, object, -1, sb) : st;
    }
    case OID_REGOPER:
    case OID_REGOPERATOR: return put_operator(fx->cx, v, object, reg_type == OID_REGOPERATOR, sb, out_found);
    case OID_REGCONFIG:
    case OID_REGDICTIONARY: return put_search_object(fx->cx, v, reg_type, object, sb, out_found);
    case OID_REGCOLLATION: return catalog_collation_text(fx->cx, v, object, sb, out_found);
    default: return ST_OK;
    }
}

/* One part of a possibly quoted, qualified name; false when the syntax is wrong. */
static bool next_part(const char **io_p, const char *end, StrBuf *out)
{
    const char *p = *io_p;
    while (p < end && ascii_space(*p)) {
        p++;
    }
    if (p < end && *p == '"') {
        for (p++; p < end && (*p != '"' || (p + 1 < end && p[1] == '"')); p++) {
            strbuf_putc(out, *p);
            p += *p == '"';
        }
        if (p == end) {
            return false;
        }
        p++;
    } else {
        for (; p < end && *p != '.' && !ascii_space(*p); p++) {
            strbuf_putc(out, (char)((unsigned char)*p < 128 ? tolower((unsigned char)*p) : *p));
        }
    }
    while (p < end && ascii_space(*p)) {
        p++;
    }
    *io_p = p;
    return out->len > 0 && (p == end || *p == '.');
}

enum { NAME_PARTS = 3 };

static STATUS split_name(Ctx *cx, Str text, StrBuf parts[NAME_PARTS], unsigned *out_n)
{
    const char *p = text.p, *end = text.p + text.len;
    unsigned n = 0;
    for (;;) {
        if (n == NAME_PARTS || !next_part(&p, end, &parts[n])) {
            return n < NAME_PARTS && parts[n].failed ? ctx_nomem(cx, text.len)
                                                     : err_set(cx->err, ST_INVALID_NAME, "invalid name syntax");
        }
        n++;
        if (p == end) {
            break;
        }
        p++;
    }
    for (unsigned i = 0; i < n; i++) {
        if (parts[i].failed) {
            return ctx_nomem(cx, text.len);
        }
        parts[i].len = utf8_clip(parts[i].p, parts[i].len, CAT_NAME_MAX); /* as in a statement */
        parts[i].p[parts[i].len] = '\0';
    }
    *out_n = n;
    return ST_OK;
}

static STATUS find_relation(Ctx *cx, CatView *v, StrBuf *parts, unsigned n, Oid *out)
{
    Oid schema = 0;
    Str name = strbuf_str(&parts[n - 1]);
    Status st = n > 1 ? catalog_schema(cx, v, strbuf_str(&parts[n - 2]), &schema) : ST_OK;
    if (st == ST_OK) {
        st = catalog_relation_oid(cx, v, schema, name, out);
    }
    if (st == ST_OK && *out == 0) {
        st = n > 1 ? err_set(cx->err, ST_UNDEFINED_TABLE, "relation \"%s.%s\" does not exist", parts[n - 2].p, name.p)
                   : err_set(cx->err, ST_UNDEFINED_TABLE, "relation \"%s\" does not exist", name.p);
    }
    return st;
}

static STATUS find_named(Ctx *cx, CatView *v, CatKind kind, StrBuf *parts, unsigned n, Oid *out)
{
    CatObject o;
    Oid schema = 0;
    Str name = strbuf_str(&parts[n - 1]);
    static const char *const what[] = {"schema", "role", "database", "type"};
    static const Status missing[] = {ST_INVALID_SCHEMA_NAME, ST_UNDEFINED_OBJECT, ST_INVALID_CATALOG_NAME,
                                     ST_UNDEFINED_OBJECT};
    Status st = n > 1 && kind == CAT_TYPE ? catalog_schema(cx, v, strbuf_str(&parts[n - 2]), &schema) : ST_OK;
    if (st == ST_OK) {
        st = catalog_object_named(cx, v, kind, schema, name, &o);
    }
    if (st == ST_OK && o.oid == 0) {
        st = err_set(cx->err, missing[kind], "%s \"%s\" does not exist", what[kind], name.p);
    }
    if (st == ST_OK) {
        *out = o.oid;
    }
    return st;
}

/* ---- names of types, as SQL writes them: int, "char", varchar(5), pg_catalog.int4, text[] ---- */

static Status type_named(Ctx *cx, CatView *v, const AstTypeName *t, Oid *out)
{
    Str name = t->names.items[t->names.count - 1];
    Str schema = t->names.count > 1 ? t->names.items[t->names.count - 2] : (Str){NULL, 0};
    bool own = schema.p == NULL || str_eq(schema, STR_LIT("pg_catalog"));
    const TypeRow *row = own ? type_by_name(name) : NULL;
    CatObject o = {.oid = row != NULL ? row->oid : 0, .array = row != NULL ? row->array : 0};
    Oid in = 0;
    Status st = o.oid == 0 && schema.p != NULL ? catalog_schema(cx, v, schema, &in) : ST_OK;
    if (st == ST_OK && o.oid == 0) {
        st = catalog_object_named(cx, v, CAT_TYPE, in, name, &o);
    }
    *out = t->array_bounds.count > 0 ? o.array : o.oid;
    return st;
}

static Status find_type(Ctx *cx, CatView *v, Str text, Oid *out)
{
    StrBuf sb;
    AstNode *node = NULL;
    ArenaMark mark = arena_mark(cx->arena);
    strbuf_init(&sb, cx->budget);
    strbuf_printf(&sb, "NULL::%.*s", (int)text.len, text.p);
    Status st = sb.failed ? ctx_nomem(cx, sb.len) : parse_expr(NULL, cx, sb.p, sb.len, &node);
    *out = 0;
    if (st == ST_SYNTAX_ERROR || (st == ST_OK && node->tag != AST_TYPE_CAST)) {
        err_clear(cx->err);
        st = err_set(cx->err, ST_SYNTAX_ERROR, "syntax error at or near \"%.*s\"", (int)text.len, text.p);
    }
    st = st != ST_OK ? st : type_named(cx, v, ((const AstTypeCast *)node)->type, out);
    if (st == ST_OK && *out == 0) {
        st = err_set(cx->err, ST_UNDEFINED_OBJECT, "type \"%.*s\" does not exist", (int)text.len, text.p);
    }
    strbuf_done(&sb);
    arena_rewind(cx->arena, mark);
    return st;
}

/* ---- names of functions: now, pg_catalog.now, abs(int), f(numeric(8, 2), "a, b") ---- */

/* Takes the next of a list of types: up to a comma that stands in no parentheses and no quotes. Is there a comma? */
static bool next_type(Str *io_list, Str *out_type)
{
    size_t at = 0, depth = 0;
    bool quoted = false;
    for (; at < io_list->len && (io_list->p[at] != ',' || depth > 0 || quoted); at++) {
        char c = io_list->p[at];
        quoted ^= c == '"';
        depth += !quoted && c == '(';
        depth -= !quoted && c == ')' && depth > 0;
    }
    bool comma = at < io_list->len;
    *out_type = (Str){io_list->p, at};
    *io_list = (Str){io_list->p + at + comma, io_list->len - at - comma};
    return comma;
}

static Status read_arguments(Ctx *cx, CatView *v, Str list, bool of_operator, Arguments *out)
{
    Str type;
    out->n = 0;
    for (bool more = str_trim(list).len > 0; more;) {
        more = next_type(&list, &type);
        type = str_trim(type);
        if (type.len == 0) {
            return err_set(cx->err, ST_INVALID_TEXT_REPRESENTATION, "expected a type name");
        }
        if (out->n == FN_ARGS_MAX) {
            return err_set(cx->err, ST_TOO_MANY_ARGUMENTS, "too many arguments");
        }
        out->types[out->n] = 0;
        if (!of_operator || type.len != 4 || strncasecmp(type.p, "none", 4) != 0) {
            TRY(find_type(cx, v, type, &out->types[out->n]));
        }
        out->n++;
    }
    if (of_operator && out->n != 2) {
        const Status st = out->n < 2 ? err_set(cx->err, ST_UNDEFINED_PARAMETER, "missing argument")
                                     : err_set(cx->err, ST_TOO_MANY_ARGUMENTS, "too many arguments");
        err_hint(cx->err, out->n < 2 ? "Use NONE to denote the missing argument of a unary operator."
                                     : "Provide two argument types for operator.");
        return st;
    }
    return ST_OK;
}

static Status not_one(Ctx *cx, bool is_operator, uint32_t found, Str text)
{
    const int len = (int)text.len;
    if (is_operator) {
        return found > 1 ? err_set(cx->err, ST_AMBIGUOUS_FUNCTION, "more than one operator named %.*s", len, text.p)
                         : err_set(cx->err, ST_UNDEFINED_FUNCTION, "operator does not exist: %.*s", len, text.p);
    }
    return found > 1 ? err_set(cx->err, ST_AMBIGUOUS_FUNCTION, "more than one function named \"%.*s\"", len, text.p)
                     : err_set(cx->err, ST_UNDEFINED_FUNCTION, "function \"%.*s\" does not exist", len, text.p);
}

/* regprocedure and regoperator name the arguments' types; regproc and regoper must do without. */
static Status function_in(Ctx *cx, CatView *v, Str text, Oid reg_type, Oid *out)
{
    const bool arguments = reg_type == OID_REGPROCEDURE || reg_type == OID_REGOPERATOR;
    const bool is_operator = reg_type == OID_REGOPER || reg_type == OID_REGOPERATOR;
    StrBuf parts[NAME_PARTS];
    Arguments args;
    Str name = str_trim(text);
    Oid schema = 0;
    uint32_t found = 0;
    unsigned n = 0;
    ArenaMark mark = arena_mark(cx->arena);
    if (arguments) {
        const char *open = memchr(name.p, '(', name.len);
        if (open == NULL || name.p[name.len - 1] != ')') {
            return err_set(cx->err, ST_INVALID_TEXT_REPRESENTATION,
                           open == NULL ? "expected a left parenthesis" : "expected a right parenthesis");
        }
        size_t len = (size_t)(open - name.p);
        Status st = read_arguments(cx, v, (Str){open + 1, name.len - len - 2}, is_operator, &args);
        if (st != ST_OK) {
            return st;
        }
        name.len = len;
    }
    for (unsigned i = 0; i < NAME_PARTS; i++) {
        strbuf_init(&parts[i], cx->budget);
    }
    Status st = split_name(cx, name, parts, &n);
    if (st == ST_OK && n > 1) {
        st = catalog_schema(cx, v, strbuf_str(&parts[n - 2]), &schema);
    }
    if (st == ST_OK) {
        const Str own = strbuf_str(&parts[n - 1]);
        st = is_operator ? operators_named(cx, v, schema, own, arguments ? args.types : NULL, out, &found)
                         : functions_named(cx, v, schema, own, arguments ? &args : NULL, out, &found);
    }
    if (st == ST_OK && found != 1) {
        st = not_one(cx, is_operator, found, text);
    }
    for (unsigned i = 0; i < NAME_PARTS; i++) {
        strbuf_done(&parts[i]);
    }
    arena_rewind(cx->arena, mark);
    return st;
}

static STATUS find_search_object(Ctx *cx, CatView *v, Oid reg_type, StrBuf *parts, unsigned n, Oid *out)
{
    const Str name = strbuf_str(&parts[n - 1]), schema = n > 1 ? strbuf_str(&parts[n - 2]) : STR_LIT("");
    Oid in = 0;
    Status st = n > 1 ? catalog_schema(cx, v, schema, &in) : ST_OK;
    Oid found = 0;
    const CatTableNo table = reg_type == OID_REGCONFIG ? CAT_pg_ts_config : CAT_pg_ts_dict;
    st = st == ST_OK ? catalog_search_oid(cx, v, table, in, name, &found) : st;
    if (st == ST_OK && found == 0) {
        return err_set(cx->err, ST_UNDEFINED_OBJECT, "text search %s \"%s%s%s\" does not exist",
                       reg_type == OID_REGCONFIG ? "configuration" : "dictionary", schema.p, n > 1 ? "." : "", name.p);
    }
    *out = found;
    return st;
}

static STATUS find_collation(Ctx *cx, CatView *v, StrBuf *parts, unsigned n, Oid *out)
{
    const Str name = strbuf_str(&parts[n - 1]), schema = n > 1 ? strbuf_str(&parts[n - 2]) : (Str){0};
    const Status st = catalog_collation_oid(cx, v, schema, name, out);
    return st == ST_OK && *out == 0 ? catalog_missing_collation(cx, schema, name) : st;
}

static STATUS find_reg(Ctx *cx, CatView *v, Oid reg_type, StrBuf *parts, unsigned n, Oid *out)
{
    switch (reg_type) {
    case OID_REGCLASS: return find_relation(cx, v, parts, n, out);
    case OID_REGNAMESPACE: return find_named(cx, v, CAT_SCHEMA, parts, n, out);
    case OID_REGROLE: return find_named(cx, v, CAT_ROLE, parts, n, out);
    case OID_REGCOLLATION: return find_collation(cx, v, parts, n, out);
    case OID_REGCONFIG:
    case OID_REGDICTIONARY: return find_search_object(cx, v, reg_type, parts, n, out);
    default:
        return err_set(cx->err, ST_FEATURE_NOT_SUPPORTED, "a name as %s is not supported", type_by_oid(reg_type)->name);
    }
}

static Status hook_reg_in(void *arg, FnCtx *fx, Oid reg_type, Str text, Oid *out_object)
{
    CatView *v = arg;
    StrBuf parts[NAME_PARTS];
    unsigned n = 0;
    v->regclass_reads += reg_type == OID_REGCLASS || reg_type == OID_REGCONFIG || reg_type == OID_REGDICTIONARY;
    switch (reg_type) {
    case OID_REGTYPE: return find_type(fx->cx, v, text, out_object);
    case OID_REGPROC:
    case OID_REGPROCEDURE:
    case OID_REGOPER:
    case OID_REGOPERATOR: return function_in(fx->cx, v, text, reg_type, out_object);
    default: break;
    }
    for (unsigned i = 0; i < NAME_PARTS; i++) {
        strbuf_init(&parts[i], fx->cx->budget);
    }
    Status st = split_name(fx->cx, text, parts, &n);
    if (st == ST_OK) {
        st = find_reg(fx->cx, v, reg_type, parts, n, out_object);
    }
    for (unsigned i = 0; i < NAME_PARTS; i++) {
        strbuf_done(&parts[i]);
    }
    return st;
}

static Status hook_enum_labels(void *arg, FnCtx *fx, Oid type, const EnumLabels **out)
{
    return catalog_enum_labels(fx->cx, arg, type, out);
}

/* Through domains to what they are over; out->oid 0: no array of a domain's values. */
static Status element_type(Ctx *cx, CatView *v, Oid type, ValueType *out)
{
    out->oid = 0;
    while (type >= OID_FIRST_NORMAL && type < OID_EXTENSION_FIRST) {
        CatRow row;
        HeapValue key = cat_oid(type);
        Status st = cat_find_one(cx, v, pg_type_oid_index, &key, 1, &row);
        if (st != ST_OK || row.values == NULL) {
            return st;
        }
        Oid element = cat_get_oid(&row.values[pg_type_typelem]);
        if (element != 0) {
            return catalog_value_type(cx, v, element, -1, out);
        }
        type = row.values[pg_type_typtype].u8 == 'd' ? cat_get_oid(&row.values[pg_type_typbasetype]) : 0;
    }
    return ST_OK;
}

Status catalog_search_config_named(Ctx *cx, CatView *v, Str text, Oid *out_oid)
{
    *out_oid = 0;
    const Status st = hook_reg_in(v, &(FnCtx){.cx = cx, .arena = cx->arena}, OID_REGCONFIG, text, out_oid);
    if (st != ST_OK && (memcmp(cx->err->sqlstate, "42", 2) == 0 || st == ST_INVALID_SCHEMA_NAME ||
                        st == ST_FEATURE_NOT_SUPPORTED)) {
        err_clear(cx->err);
        return ST_OK;
    }
    return st;
}

static Status hook_record_fields(void *arg, FnCtx *fx, Oid type, RecordFields *out)
{
    CatComposite c;
    CatObject o;
    Status found = catalog_object(fx->cx, arg, CAT_TYPE, type, &o);
    if (found == ST_OK && o.oid != 0 && o.kind == 'd') {
        Oid base = 0;
        found = catalog_below_domains(fx->cx, arg, type, &base);
        found = found == ST_OK && base >= OID_FIRST_NORMAL ? catalog_object(fx->cx, arg, CAT_TYPE, base, &o) : found;
    }
    if (found != ST_OK) {
        return found;
    }
    if (o.oid != 0 && o.relation == 0) {
        ValueType element = {.oid = 0};
        found = element_type(fx->cx, arg, type, &element);
        *out = (RecordFields){.n = element.oid != 0, .types = arena_copy(fx->arena, &element, sizeof element)};
        return found == ST_OK && out->types == NULL ? ctx_nomem(fx->cx, sizeof element) : found;
    }
    Status st = catalog_composite(fx->cx, arg, fx->arena, type, &c);
    if (st == ST_OK) {
        *out = (RecordFields){c.n, c.types, c.names};
    }
    return st;
}

NameHooks catalog_name_hooks(CatView *v)
{
    return (NameHooks){.arg = v,
                       .reg_out = hook_reg_out,
                       .reg_in = hook_reg_in,
                       .enum_labels = hook_enum_labels,
                       .record_fields = hook_record_fields};
}

/* ---- errors ---- */

/* A text of the error with the types' names, or as it is when there is no mark in it. */
static const char *named_types(Ctx *cx, CatView *v, const char *text, StrBuf *sb)
{
    strbuf_reset(sb);
    if (text == NULL || strchr(text, TYPE_MARK) == NULL) {
        return text;
    }
    for (const char *p = text; *p != '\0'; p++) {
        if (*p != TYPE_MARK || p[1] < '1' || p[1] > '9') { /* a user's text may have that byte too */
            strbuf_putc(sb, *p);
            continue;
        }
        char *end;
        Oid type = (Oid)strtoul(p + 1, &end, 10);
        if (v->txn == NULL || catalog_format_type(cx, v, type, -1, sb) != ST_OK) {
            strbuf_puts(sb, "???");
        }
        p = *end == TYPE_MARK ? end : end - 1; /* the text may have been cut */
    }
    return sb->failed ? text : sb->p;
}

void catalog_name_types(Ctx *cx, CatView *v, Error *err)
{
    const char *const parts[] = {err->message, err->detail, err->hint};
    bool marked = false;
    for (unsigned i = 0; i < ARRAY_LEN(parts); i++) {
        marked = marked || (parts[i] != NULL && strchr(parts[i], TYPE_MARK) != NULL);
    }
    if (!marked) {
        return;
    }
    Error own, named, *outer = cx->err;
    StrBuf sb;
    err_clear(&own);
    err_clear(&named);
    cx->err = &own; /* of the look-ups */
    strbuf_init(&sb, cx->budget);
    (void)err_set(&named, err->status, "%s", named_types(cx, v, err->message, &sb));
    memcpy(named.sqlstate, err->sqlstate, sizeof named.sqlstate);
    if (err->internal_query != NULL) {
        named.position = err->internal_position;
        err_in_internal_query(&named, err->internal_query, strlen(err->internal_query));
    }
    named.position = err->position;
    if (err->detail != NULL) {
        err_detail(&named, "%s", named_types(cx, v, err->detail, &sb));
    }
    if (err->hint != NULL) {
        err_hint(&named, "%s", named_types(cx, v, err->hint, &sb));
    }
    if (err->context != NULL) {
        err_context(&named, "%s", err->context);
    }
    err_object(&named, err->schema_name, err->table_name, err->column_name, err->constraint_name);
    err_datatype(&named, NULL, err->datatype_name);
    strbuf_done(&sb);
    cx->err = outer;
    err_copy(err, &named);
}
