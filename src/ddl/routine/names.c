/*
 * ddl/routine/names.c: how statements name routines and the types of their signatures, and routines as an object class.
 */
#include <stdio.h>

#include "catalog/newer_names.h"
#include "catalog/objects/values.h"
#include "ddl/routine/routine_ddl.h"

/* ---- texts ---- */

const char *routine_name_text(Ddl *d, const AstNames *name)
{
    const char *text = name->items[0].p;
    for (uint32_t i = 1; text != NULL && i < name->count; i++) {
        text = ddl_text(d, "%s.%s", text, name->items[i].p);
    }
    return text;
}

const char *routine_signature_text(Ddl *d, const char *name, const Oid *types, uint32_t n)
{
    const char *list = "";
    for (uint32_t i = 0; list != NULL && i < n; i++) {
        char type[TYPE_NAME_BYTES];
        type_name_text(types[i], type);
        list = ddl_text(d, "%s%s%s", list, i > 0 ? ", " : "", type);
    }
    return list != NULL && name != NULL ? ddl_text(d, "%s(%s)", name, list) : NULL;
}

/* ---- types ---- */

static Status column_type(Ddl *d, const AstTypeName *name, Oid *out_type)
{
    const Str *parts = name->names.items;
    const uint32_t n = name->names.count;
    const CatRelation *rel = NULL;
    char shown[TYPE_NAME_BYTES];
    const AstRangeVar rv = {.name = parts[n - 2], .schema = n > 2 ? parts[n - 3] : (Str){0}};
    TRY(ddl_open(d, &rv, LOCK_ACCESS_SHARE, &rel));
    const CatColumn *column = ddl_column(rel, parts[n - 1]);
    if (column == NULL) {
        return ddl_fail(d, -1, ST_UNDEFINED_COLUMN, "column \"%s\" of relation \"%s\" does not exist", parts[n - 1].p,
                        rel->name);
    }
    StrBuf type;
    strbuf_init(&type, d->cx->budget);
    const Status st = catalog_format_type(d->cx, d->v, column->type, -1, &type);
    (void)snprintf(shown, sizeof shown, "%s", st == ST_OK && !type.failed ? type.p : "");
    strbuf_done(&type);
    const char *written = routine_name_text(d, &name->names);
    TRY(written != NULL ? st : ST_OUT_OF_MEMORY);
    session_notice(d->s, "NOTICE", ST_OK, NULL, "type reference %s%%TYPE converted to %s", written, shown);
    *out_type = column->type;
    return ST_OK;
}

Status routine_type(Ddl *d, const AstTypeName *name, Oid *out_type)
{
    const AstNames *names = &name->names;
    const bool may_be_built_in = names->count == 1 || str_eq(names->items[0], STR_LIT("pg_catalog"));
    const TypeRow *row = may_be_built_in ? type_by_name(names->items[names->count - 1]) : NULL;
    AstTypeName plain = *name;
    BindEnv without_positions = d->bind;
    ValueType type;
    if (name->pct_type) {
        return column_type(d, name, out_type);
    }
    if (row != NULL && row->phys == P_NONE && name->array_bounds.count == 0) {
        *out_type = row->oid;
        return ST_OK;
    }
    plain.setof = false;
    without_positions.text = NULL;
    TRY(bind_type(d->cx, &without_positions, &plain, &type));
    *out_type = type_declared(&type);
    return ST_OK;
}

Status routine_type_or_skip(Ddl *d, const AstTypeName *name, bool missing_ok, Oid *out_type)
{
    const Status st = routine_type(d, name, out_type);
    if (!missing_ok || (st != ST_UNDEFINED_OBJECT && st != ST_INVALID_SCHEMA_NAME)) {
        return st;
    }
    session_notice(d->s, "NOTICE", ST_OK, NULL, "%s, skipping", d->cx->err->message);
    err_clear(d->cx->err);
    *out_type = 0;
    return ST_OK;
}

/* ---- finding ---- */

Status routine_named_schema(Ddl *d, const AstNames *name, bool missing_ok, Oid *out_schema, bool *out_missing)
{
    *out_schema = 0;
    const Status st = name->count > 1 ? catalog_schema(d->cx, d->v, name->items[name->count - 2], out_schema) : ST_OK;
    *out_missing = missing_ok && st == ST_INVALID_SCHEMA_NAME;
    if (!*out_missing) {
        return st;
    }
    session_notice(d->s, "NOTICE", ST_OK, NULL, "%s, skipping", d->cx->err->message);
    err_clear(d->cx->err);
    return ST_OK;
}

static bool lists_types(const HeapValue *list, const Oid *types, uint32_t n)
{
    const ArrayView a = cat_get_array(list);
    bool same = a.n == n;
    for (uint32_t i = 0; same && i < n; i++) {
        Oid type;
        array_element(&a, i, &type);
        same = type == types[i];
    }
    return same;
}

/* Lower is earlier on the search path; UINT32_MAX = the name does not reach it. */
static uint32_t place_of(const Ddl *d, Oid schema, const HeapValue *row)
{
    const Oid in = cat_get_oid(&row[pg_proc_pronamespace]);
    for (uint32_t i = 0; schema == 0 && i < d->v->n_path; i++) {
        if (d->v->path[i] == in && in != d->v->temp) {
            return i;
        }
    }
    return schema == in ? 0 : UINT32_MAX;
}

/* What a statement says of a routine. */
typedef struct Sought {
    Oid schema;
    Str name;
    const Oid *types; /* NULL: whatever they are */
    uint32_t n;
    AstObjectKind kind;
    bool with_outputs; /* the types may be those of all parameters of a procedure */
} Sought;

static bool is_sought(const Sought *s, const HeapValue *row)
{
    const bool is_procedure = row[pg_proc_prokind].u8 == 'p';
    if (s->types == NULL) {
        return s->kind == AST_OBJECT_ROUTINE || is_procedure == (s->kind == AST_OBJECT_PROCEDURE);
    }
    return lists_types(&row[pg_proc_proargtypes], s->types, s->n) ||
           (s->with_outputs && row[pg_proc_proallargtypes].state == HEAP_PRESENT &&
            lists_types(&row[pg_proc_proallargtypes], s->types, s->n));
}

/* An empty oidvector has two stored forms. */
static Str input_types(const HeapValue *row)
{
    return row[pg_proc_pronargs].u16 > 0 ? cat_get_str(&row[pg_proc_proargtypes]) : STR_LIT("");
}

static Status search_among(Ddl *d, const Sought *s, bool newer, CatRow *out_row, bool *out_ambiguous)
{
    CatRowSet set;
    *out_row = (CatRow){0};
    *out_ambiguous = false;
    TRY(catalog_routine_rows(d->cx, d->v, s->schema, s->name, s->with_outputs ? NULL : s->types, s->n, &set));
    for (const CatRow *row = set.rows; row < set.rows + set.n; row++) {
        const uint32_t place = place_of(d, s->schema, row->values);
        if (place == UINT32_MAX || !is_sought(s, row->values) ||
            builtin_gives_way(cat_get_oid(&row->values[pg_proc_oid])) != newer) {
            continue;
        }
        const HeapValue *best = out_row->values;
        *out_ambiguous |= best != NULL && !str_eq(input_types(best), input_types(row->values));
        if (best == NULL || place < place_of(d, s->schema, best)) {
            *out_row = *row;
        }
    }
    return ST_OK;
}

static Status search(Ddl *d, const Sought *s, CatRow *out_row, bool *out_ambiguous)
{
    TRY(search_among(d, s, false, out_row, out_ambiguous));
    return out_row->values == NULL ? search_among(d, s, true, out_row, out_ambiguous) : ST_OK;
}

Status routine_find(Ddl *d, Oid schema, Str name, const Oid *types, uint32_t n, CatRow *out_row)
{
    bool ambiguous = false;
    return search(d, &(Sought){.schema = schema, .name = name, .types = types, .n = n}, out_row, &ambiguous);
}

Status routine_find_named(Ddl *d, const AstNames *name, const Oid *types, uint32_t n, CatRow *out_row)
{
    Oid schema = 0;
    bool missing = false;
    TRY(routine_named_schema(d, name, false, &schema, &missing));
    TRY(routine_find(d, schema, name->items[name->count - 1], types, n, out_row));
    if (out_row->values != NULL) {
        return ST_OK;
    }
    const char *signature = routine_signature_text(d, routine_name_text(d, name), types, n);
    return signature != NULL ? ddl_fail(d, -1, ST_UNDEFINED_FUNCTION, "function %s does not exist", signature)
                             : ST_OUT_OF_MEMORY;
}

/* ---- the object class ---- */

static const char *word_of(AstObjectKind kind)
{
    return kind == AST_OBJECT_ROUTINE ? "function" : ast_object_name(kind);
}

/* The notice repeats the types as they were written. */
static Status skip_routine(Ddl *d, AstObjectKind kind, const AstObjectWithArgs *o)
{
    const char *name = routine_name_text(d, &o->name), *list = "";
    for (uint32_t i = 0; list != NULL && i < o->args.count; i++) {
        const AstTypeName *type = AST_CAST(o->args.items[i], TypeName, TYPE_NAME);
        const char *written = routine_name_text(d, &type->names);
        list = written != NULL
                   ? ddl_text(d, "%s%s%s%s", list, i > 0 ? "," : "", written, type->array_bounds.count > 0 ? "[]" : "")
                   : NULL;
    }
    if (name == NULL || list == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    session_notice(d->s, "NOTICE", ST_OK, NULL, "%s %s(%s) does not exist, skipping", ast_object_name(kind), name,
                   list);
    return ST_OK;
}

static Status refuse_routine(Ddl *d, const Sought *s, const AstNames *written, const HeapValue *row, bool ambiguous)
{
    const char *word = word_of(s->kind), *name = routine_name_text(d, written);
    const bool star = s->kind == AST_OBJECT_AGGREGATE && s->n == 0;
    const char *signature =
        star && name != NULL ? ddl_text(d, "%s(*)", name) : routine_signature_text(d, name, s->types, s->n);
    if (signature == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    if (ambiguous) {
        const Status st =
            ddl_fail(d, -1, ST_AMBIGUOUS_FUNCTION, "%s name \"%s\" is not unique", ast_object_name(s->kind), name);
        if (s->types == NULL) {
            err_hint(d->cx->err, "Specify the argument list to select the %s unambiguously.", ast_object_name(s->kind));
        }
        return st;
    }
    if (row == NULL) {
        return s->types != NULL
                   ? ddl_fail(d, -1, ST_UNDEFINED_FUNCTION, "%s %s does not exist", word, signature)
                   : ddl_fail(d, -1, ST_UNDEFINED_FUNCTION, "could not find a %s named \"%s\"", word, name);
    }
    return s->kind == AST_OBJECT_AGGREGATE
               ? ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "function %s is not an aggregate", signature)
               : ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "%s is not a %s", signature, word);
}

static bool is_of_kind(const HeapValue *row, AstObjectKind kind)
{
    const uint8_t is = row[pg_proc_prokind].u8;
    return kind == AST_OBJECT_ROUTINE ||
           (kind == AST_OBJECT_AGGREGATE ? is == 'a' : (is == 'p') == (kind == AST_OBJECT_PROCEDURE));
}

/* Without any mode in the list, a procedure may be named by all its parameters, as the SQL standard has it. */
static bool may_list_outputs(AstObjectKind kind, const AstObjectWithArgs *o)
{
    bool may = kind == AST_OBJECT_PROCEDURE || kind == AST_OBJECT_ROUTINE;
    for (uint32_t i = 0; may && i < o->func_args.count; i++) {
        may = AST_CAST(o->func_args.items[i], FunctionParameter, FUNCTION_PARAMETER)->mode == 'd';
    }
    return may;
}

static Status lookup_routine(Ddl *d, AstObjectKind kind, const AstNode *name, bool missing_ok, Oid *out_oid)
{
    const AstObjectWithArgs *o = AST_CAST(name, ObjectWithArgs, OBJECT_WITH_ARGS);
    Oid types[FN_ARGS_MAX] = {0};
    Sought s = {.name = o->name.items[o->name.count - 1],
                .types = o->args_unspecified ? NULL : types,
                .n = o->args.count,
                .kind = kind,
                .with_outputs = may_list_outputs(kind, o)};
    bool skipped = false, ambiguous = false;
    CatRow row;
    *out_oid = 0;
    if (s.n > FN_ARGS_MAX) {
        return ddl_fail(d, -1, ST_TOO_MANY_ARGUMENTS, "functions cannot have more than %d arguments", FN_ARGS_MAX);
    }
    TRY(routine_named_schema(d, &o->name, missing_ok, &s.schema, &skipped));
    for (uint32_t i = 0; !skipped && i < s.n; i++) {
        TRY(routine_type_or_skip(d, AST_CAST(o->args.items[i], TypeName, TYPE_NAME), missing_ok, &types[i]));
        skipped = types[i] == 0;
    }
    if (skipped) {
        return ST_OK;
    }
    /* A migration says DROP IF EXISTS before it creates its own function. */
    TRY(missing_ok ? search_among(d, &s, false, &row, &ambiguous) : search(d, &s, &row, &ambiguous));
    if (row.values == NULL && missing_ok) {
        return skip_routine(d, kind, o);
    }
    if (row.values == NULL || ambiguous || !is_of_kind(row.values, kind)) {
        return refuse_routine(d, &s, &o->name, row.values, ambiguous);
    }
    *out_oid = cat_get_oid(&row.values[pg_proc_oid]);
    return ST_OK;
}

static Status check_routine_name(Ddl *d, const HeapValue *row, Str name, Oid schema)
{
    const HeapValue key[] = {cat_str(name), row[pg_proc_proargtypes], cat_oid(schema)};
    const UserFn *u = NULL;
    Oid types[FN_ARGS_MAX];
    uint32_t n = 0;
    CatRow other;
    Str in;
    TRY(routine_may_redefine(d, row)); /* its name decides which of a protected role's calls reach it */
    TRY(cat_find_one(d->cx, d->v, pg_proc_proname_args_nsp_index, key, ARRAY_LEN(key), &other));
    if (other.values == NULL) {
        return ST_OK;
    }
    TRY(catalog_routine_of_row(d->cx, d->v, row, &u));
    for (uint32_t i = 0; i < u->n_params; i++) {
        if (routine_mode_is_input(u->params[i].mode)) {
            types[n++] = type_declared(&u->params[i].type);
        }
    }
    TRY(ddl_schema_text(d, schema, &in));
    const char *signature = routine_signature_text(d, name.p, types, n);
    return signature != NULL
               ? ddl_fail(d, -1, ST_DUPLICATE_FUNCTION, "function %s already exists in schema \"%s\"", signature, in.p)
               : ST_OUT_OF_MEMORY;
}

Status routine_invalidate(Ddl *d, const HeapValue *row)
{
    (void)row;
    session_routines_changed(d->s);
    return ST_OK;
}

static Status may_drop_routine(Ddl *d, const HeapValue *row)
{
    const Str name = cat_get_str(&row[pg_proc_proname]);
    if (row[pg_proc_prokind].u8 != 'a' || strcmp(d->tag, "DROP FUNCTION") != 0) {
        return ST_OK;
    }
    const Status st = ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "\"%.*s\" is an aggregate function", (int)name.len, name.p);
    err_hint(d->cx->err, "Use DROP AGGREGATE to drop aggregate functions.");
    return st;
}

static Status drop_routine(Ddl *d, const HeapValue *row)
{
    CatRow aggregate;
    TRY(cat_find_one(d->cx, d->v, pg_aggregate_fnoid_index, &row[pg_proc_oid], 1, &aggregate));
    return aggregate.values != NULL ? cat_delete(d->cx, d->v, CAT_pg_aggregate, &aggregate) : ST_OK;
}

const ObjectClass ROUTINE_CLASS = {
    .class_id = CLASS_FUNCTION,
    .table = CAT_pg_proc,
    .by_oid = pg_proc_oid_index,
    .kinds = {AST_OBJECT_FUNCTION, AST_OBJECT_PROCEDURE, AST_OBJECT_ROUTINE, AST_OBJECT_AGGREGATE},
    .n_kinds = 4,
    .name = pg_proc_proname,
    .schema = pg_proc_pronamespace,
    .owner = pg_proc_proowner,
    .acl = pg_proc_proacl,
    .acl_kind = 'f',
    .lookup = lookup_routine,
    .may_drop = may_drop_routine,
    .check_name = check_routine_name,
    .invalidate = routine_invalidate,
    .drop = drop_routine,
};
