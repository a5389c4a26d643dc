/*
 * bind/json_record.c: json objects as rows of a column definition list: json_populate_record, json_to_record, and the sets of both.
 *
 * All are json_populate_record. Its result is opened into the item's columns; of a set it is called for each element. The list becomes
 * a record of NULLs with names, which tells the function what to make.
 */
#include "bind/json/json.h"
#include "bind/record_fields.h"

typedef struct Source {
    const Expr *base;
    const Expr *json;
    ValueType *types; /* of the column definition list */
    bool set;
    Oid given; /* json or jsonb */
} Source;

static Status defined_columns(Binder *b, const AstList *defs, Source *out)
{
    uint32_t n = defs->count;
    const Expr **nulls = ARENA_ARRAY(b->c.b.arena, const Expr *, n);
    const char **names = ARENA_ARRAY(b->c.b.arena, const char *, n);
    out->types = ARENA_ARRAY(b->c.b.arena, ValueType, n);
    if (nulls == NULL || names == NULL || out->types == NULL) {
        return ctx_nomem(b->cx, n * sizeof *out->types);
    }
    for (uint32_t i = 0; i < n; i++) {
        const AstColumnDef *def = AST_CAST(defs->items[i], ColumnDef, COLUMN_DEF);
        TRY(bind_type_name(b, def->type, &out->types[i]));
        ValueType plain;
        const Oid read_as = json_has_interval_fields(&out->types[i]) ? OID_JSONB : type_declared(&out->types[i]);
        TRY(bind_value_type(b, read_as, -1, &plain));
        TRY(expr_const_null(&b->c.b, &plain, &nulls[i]));
        names[i] = def->name.p;
    }
    return bind_record(b, nulls, names, n, -1, &out->base);
}

/* The fields get the lengths that the definition list names. */
static Status fields_of(Binder *b, const Source *s, const Expr *json, int32_t location, const Expr **out)
{
    const ValueType boolean = value_type_of(OID_BOOL);
    const uint8_t no = 0;
    const Expr *args[3] = {s->base, json}, *record;
    TRY(expr_const(&b->c.b, &boolean, &no, -1, &args[2]));
    TRY(bind_call(b, "json_populate_record", args, 3, location, &record));
    uint32_t n = s->base->nargs;
    const Expr **fields = ARENA_ARRAY(b->c.b.arena, const Expr *, n + 1u);
    if (fields == NULL) {
        return ctx_nomem(b->cx, n * sizeof *fields);
    }
    for (uint32_t i = 0; i < n; i++) {
        TRY(expr_field(&b->c.b, record, i, &s->base->args[i]->type, location, &fields[i]));
        if (json_has_interval_fields(&s->types[i])) {
            TRY(json_read_interval(b, fields[i], &s->types[i], &fields[i]));
            continue;
        }
        TRY(record_fields_check(b, &s->types[i], location, &fields[i]));
    }
    return bind_record(b, fields, bind_record_names(b, s->base), n, location, out);
}

/* The list says what the columns are only if the record to be filled is a bare NULL::record. */
static Status has_no_base(Binder *b, Scope *s, AstNode *node, const AstList *defs, bool *out)
{
    const Expr *base;
    TRY(bind_expr_at(b, s, node, PLACE_FROM_FUNCTION, &base));
    *out = expr_is_null_const(base);
    return type_is_composite(&base->type) ? bind_redundant_definitions(b, defs->items[0]->location) : ST_OK;
}

static Status source_of(Binder *b, Scope *s, const AstFuncCall *call, const AstList *defs, bool populate, Source *out)
{
    const ValueType json = value_type_of(OID_JSON);
    uint32_t at = populate ? 1 : 0;
    TRY(bind_expr_at(b, s, call->args.items[at], PLACE_FROM_FUNCTION, &out->json));
    if (!coerce_possible(out->json->type.oid, out->given, COERCE_IMPLICIT)) {
        AstFuncCall whole = *call;
        TRY(bind_expr_at(b, s, &whole.node, PLACE_FROM_FUNCTION, &out->json)); /* says that there is no such function */
    }
    const ValueType given = value_type_of(out->given);
    TRY(coerce_cast(&b->c, out->json, &given, call->node.location, &out->json));
    TRY(coerce_cast(&b->c, out->json, &json, call->node.location, &out->json));
    return defined_columns(b, defs, out);
}

/* The one object, or each element, is made a record of. */
static Status rows_of(Binder *b, Scope *s, const Source *src, int32_t location, OpenedRows *out)
{
    LogicalColumn *c = &out->value;
    const Expr *json;
    out->call = src->json;
    TRY(src->set ? bind_call(b, "json_array_elements", &src->json, 1, location, &out->call) : ST_OK);
    *c = (LogicalColumn){.type = value_type_of(OID_JSON), .name = "value"};
    TRY(bind_new_column(b, s, NULL, c->name, &c->id));
    TRY(expr_column(&b->c.b, c->id, &c->type, location, &json));
    return fields_of(b, src, json, location, &out->record);
}

Status bind_json_rows(Binder *b, Scope *s, const AstNode *node, const AstList *defs, OpenedRows *out)
{
    static const char *const names[] = {"json_populate_record", "json_populate_recordset", "json_to_record",
                                        "json_to_recordset",    "jsonb_populate_record",   "jsonb_populate_recordset",
                                        "jsonb_to_record",      "jsonb_to_recordset"};
    const AstFuncCall *call = (const AstFuncCall *)node;
    unsigned kind = 0;
    if (node->tag != AST_FUNC_CALL) {
        return ST_OK;
    }
    while (kind < ARRAY_LEN(names) && !str_eq(call->name.items[call->name.count - 1], str_from(names[kind]))) {
        kind++;
    }
    const bool populate = kind % 4 < 2;
    if (kind == ARRAY_LEN(names) || call->args.count < (populate ? 2u : 1u)) {
        return ST_OK;
    }
    if (defs->count == 0) {
        return populate ? ST_OK
                        : bind_error(b, call->node.location, ST_SYNTAX_ERROR,
                                     "a column definition list is required for functions returning \"record\"");
    }
    if (b->notes != NULL) { /* The text of a query has the call as it was written. */
        return bind_require_format(b, "json as rows in a view");
    }
    bool is_typed_by_list = true;
    TRY(populate ? has_no_base(b, s, call->args.items[0], defs, &is_typed_by_list) : ST_OK);
    if (!is_typed_by_list) {
        return ST_OK;
    }
    Source src = {.set = kind % 2 != 0, .given = kind < 4 ? OID_JSON : OID_JSONB};
    TRY(source_of(b, s, call, defs, populate, &src));
    return rows_of(b, s, &src, call->node.location, out);
}

/* ---- filling a record that has no composite type ---- */

static bool populates(const Expr *call)
{
    enum { JSON_RECORD = 3960, JSON_RECORDSET = 3961, JSONB_RECORD = 3209, JSONB_RECORDSET = 3475 };
    const FnRow *fn = call->kind == EXPR_CALL || call->kind == EXPR_SET ? call->u.call->call.fn : NULL;
    const Oid oid = fn != NULL ? fn->oid : 0;
    return oid == JSON_RECORD || oid == JSON_RECORDSET || oid == JSONB_RECORD || oid == JSONB_RECORDSET;
}

static bool needs_check(const ValueType *type)
{
    return type->typmod >= 0 || type->domain != 0;
}

static Status checked_field(Binder *b, const Expr *call, const RecordFields *base, uint32_t i, const Expr **out)
{
    const ValueType *type = &base->types[i];
    ValueType read, wanted;
    if (!needs_check(type)) {
        return expr_field(&b->c.b, call, i, type, call->location, out);
    }
    read = value_type_of(type->oid);
    read.domain = type_is_composite_or_array(type) ? type->domain : 0;
    TRY(bind_value_type(b, type_declared(type), type->domain != 0 ? -1 : type->typmod, &wanted));
    TRY(expr_field(&b->c.b, call, i, &read, call->location, out));
    return record_fields_check(b, &wanted, call->location, out);
}

Status bind_json_check_populated(Binder *b, const Expr **io)
{
    const Expr *call = *io;
    const RecordFields *base = NULL;
    ExprVec fields = {0};
    bool is_needed = false;
    TRY(b->notes == NULL && populates(call) ? record_fields_of(b, call->args[0], &base) : ST_OK);
    for (uint32_t i = 0; base != NULL && i < base->n; i++) {
        is_needed |= needs_check(&base->types[i]);
    }
    if (!is_needed) {
        return ST_OK;
    }
    TRY(call->kind == EXPR_CALL ? bind_evaluate_once(b, &call) : ST_OK);
    for (uint32_t i = 0; i < base->n; i++) {
        const Expr *field = NULL;
        TRY(checked_field(b, call, base, i, &field));
        TRY(PUSH(b, &fields, field));
    }
    TRY(bind_record(b, fields.v, base->names, fields.n, call->location, io));
    return bind_record_guard(b, call, io);
}
