/*
 * bind/stored/definition.c: types, DEFAULT and CHECK expressions, and those of indexes, as definitions give them.
 *
 * Key idea: what is stored is the text of the bound expression, not what was written: it means the same under any search path, and its
 * implicit casts are not in it, so binding the text again (modify.c) gives the same tree. Objects that are values of it ('s'::regclass) are
 * stored by OID: they may be renamed.
 */
#include "bind/routine/routine_int.h"
#include "bind/stored/named_value.h"
#include "bind/stored/partition.h"
#include "catalog/index_text.h"
#include "catalog/objects/collation.h"
#include "catalog/rights/authorship.h"
#include "catalog/upgrade/features.h"
#include "expr/deparse.h"
#include "expr/fold.h"

/* Positions of the binder are bytes; clients count characters. */
static Status in_characters(Ctx *cx, const BindEnv *env, Status st)
{
    if (st != ST_OK && cx->err->position > 0) {
        cx->err->position = env->text != NULL ? parse_position(env->text, env->text_len, cx->err->position - 1) : 0;
    }
    return st;
}

static void binder_init(Binder *b, Ctx *cx, const BindEnv *env, Frame *frame)
{
    *b = (Binder){.cx = cx, .env = env, .next_range = 1, .frame = frame};
    b->c = bind_coercer(b);
}

Status bind_type(Ctx *cx, const BindEnv *env, const AstTypeName *name, ValueType *out)
{
    Binder b;
    Frame frame = {0};
    binder_init(&b, cx, env, &frame);
    return in_characters(cx, env, bind_type_name(&b, name, out));
}

Status bind_literal(Ctx *cx, const BindEnv *env, Str text, const ValueType *type, const Expr **out)
{
    const ValueType unknown = value_type_of(OID_UNKNOWN);
    const StrView value = strview_make(text.p, (uint32_t)text.len);
    Binder b;
    Frame frame = {0};
    binder_init(&b, cx, env, &frame);
    TRY(expr_const(&b.c.b, &unknown, &value, -1, out));
    return coerce_expr(&b.c, *out, type, COERCE_ASSIGNMENT, EXPR_FORM_CAST_IMPLICIT, -1, out);
}

/* ---- DEFAULT ---- */

static Status default_expr(Binder *b, const CatColumn *c, AstNode *node, const Expr **out)
{
    Scope *none = scope_new(b, NULL);
    const Expr *e;
    if (none == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    TRY(bind_expr_at(b, none, node, PLACE_DEFAULT, &e));
    Status st = coerce_expr(&b->c, e, &c->value_type, COERCE_ASSIGNMENT, EXPR_FORM_CAST_IMPLICIT, -1, out);
    if (st == ST_NOT_FOUND) {
        st = bind_error(b, -1, ST_DATATYPE_MISMATCH, "column \"%s\" is of type %s but default expression is of type %s",
                        c->name, type_text(c->type).s, type_text(e->type.oid).s);
        err_hint(b->cx->err, "You will need to rewrite or cast the expression.");
    }
    return st;
}

/* ---- CHECK ---- */

static Status table_scope(Binder *b, const CatRelation *rel, Scope **out)
{
    RangeItem *item = ARENA_NEW(b->c.b.arena, RangeItem);
    RangeColumn *columns = ARENA_ARRAY(b->c.b.arena, RangeColumn, rel->n_columns + 1u);
    Scope *s = scope_new(b, NULL);
    if (item == NULL || columns == NULL || s == NULL) {
        return ctx_nomem(b->cx, sizeof *item);
    }
    *item = (RangeItem){.name = rel->name, .rel = rel, .columns = columns};
    for (uint32_t i = 0; i < rel->n_columns; i++) {
        const CatColumn *c = &rel->columns[i];
        ColumnId id;
        TRY(bind_new_column(b, s, item, c->name, &id));
        ASSERT(id == i); /* used_columns depends on it */
        if (!c->dropped) {
            RangeColumn *r = &columns[item->n_columns++];
            *r = (RangeColumn){.name = c->name, .table = rel->oid, .attribute = c->attnum};
            TRY(expr_column(&b->c.b, id, &c->value_type, -1, &r->expr));
        }
    }
    ScopeEntry e = {.item = item, .table_visible = true, .columns_visible = true};
    *out = s;
    return PUSH(b, &s->names, e);
}

/* With tableoid, the one system column that a check may name. Its ColumnId follows those of the columns. */
static Status check_scope(Binder *b, const CatRelation *rel, Scope **out)
{
    const ValueType oid = value_type_of(OID_OID);
    ColumnId id;
    TRY(table_scope(b, rel, out));
    RangeItem *item = (*out)->names.v[0].item;
    RangeColumn *r = &item->columns[item->n_columns++];
    *r = (RangeColumn){.name = "tableoid", .unlisted = true};
    TRY(bind_new_column(b, *out, item, r->name, &id));
    ASSERT(id == rel->n_columns);
    return expr_column(&b->c.b, id, &oid, -1, &r->expr);
}

static Status check_expr(Binder *b, const CatRelation *rel, AstNode *node, const Expr **out)
{
    Scope *s = NULL;
    TRY(check_scope(b, rel, &s));
    TRY(bind_expr_at(b, s, node, PLACE_CHECK, out));
    return coerce_boolean(&b->c, *out, "CHECK", out);
}

/* ---- GENERATED ALWAYS AS, ALTER COLUMN TYPE ... USING ---- */

typedef struct Generated {
    const CatRelation *rel;
    const Expr *found; /* the first that names a generated column */
} Generated;

static void find_generated(void *arg, const Expr *column)
{
    Generated *g = arg;
    if (g->found == NULL && g->rel->columns[column->u.column].generated != '\0') {
        g->found = column;
    }
}

static Status reads_no_generated(Binder *b, const CatRelation *rel, const Expr *e)
{
    Generated g = {.rel = rel};
    TRY(expr_columns(e, find_generated, &g, b->cx->err));
    if (g.found == NULL) {
        return ST_OK;
    }
    Status st = bind_error(b, g.found->location, ST_INVALID_OBJECT_DEFINITION,
                           "cannot use generated column \"%s\" in column generation expression",
                           rel->columns[g.found->u.column].name);
    err_detail(b->cx->err, "A generated column cannot reference another generated column.");
    return st;
}

/* A value for the column from the others of its row. ST_NOT_FOUND: of a type that no assignment makes the column's; no error is set. */
static Status row_value(Binder *b, const CatRelation *rel, const CatColumn *c, AstNode *node, BindPlace place,
                        const Expr **out)
{
    Scope *s = NULL;
    const Expr *e;
    TRY(table_scope(b, rel, &s));
    TRY(bind_expr_at(b, s, node, place, &e));
    TRY(place == PLACE_GENERATED ? reads_no_generated(b, rel, e) : ST_OK);
    *out = e;
    return coerce_expr(&b->c, e, &c->value_type, COERCE_ASSIGNMENT, EXPR_FORM_CAST_IMPLICIT, -1, out);
}

/* ---- text and columns ---- */

typedef struct Used {
    const Binder *b;
    uint8_t *seen; /* by ColumnId, which is the attribute number - 1, or `n` for tableoid */
    uint32_t n;
} Used;

/* The whole row names no column: it outlives each of them. */
static ExprVisit note_column(void *arg, const Expr *e)
{
    Used *u = arg;
    if (e->kind == EXPR_COLUMN && e->u.column <= u->n) {
        u->seen[e->u.column] = 1;
    }
    return bind_record_item(u->b, e) != NULL ? EXPR_SKIP : EXPR_DESCEND;
}

static Status used_columns(Binder *b, const CatRelation *rel, const Expr *e, BindDefinition *out)
{
    Used u = {b, arena_alloc0(b->c.b.arena, rel->n_columns + 1u), rel->n_columns};
    int16_t *attributes = ARENA_ARRAY(b->c.b.arena, int16_t, rel->n_columns + 1u);
    if (u.seen == NULL || attributes == NULL) {
        return ctx_nomem(b->cx, rel->n_columns);
    }
    TRY(expr_walk(e, note_column, &u, b->cx->err));
    for (uint32_t i = 0; i < u.n; i++) {
        if (u.seen[i]) {
            attributes[out->n_attributes++] = (int16_t)(i + 1);
        }
    }
    out->attributes = attributes;
    out->names_tableoid = u.seen[u.n];
    return ST_OK;
}

static Status column_name(void *arg, const Expr *column, StrBuf *out)
{
    const Binder *b = arg;
    catalog_quote(str_from(b->owners.v[column->u.column].name), out);
    return ST_OK;
}

typedef struct Objects {
    BIND_VEC(Oid) relations;
    BIND_VEC(Oid) types;
    BIND_VEC(CatAddress) routines;
    Binder *b;
    Status status;
} Objects;

static void note_type(Objects *o, Oid type)
{
    for (uint32_t i = 0; i < o->types.n; i++) {
        if (o->types.v[i] == type) {
            return;
        }
    }
    if (o->status == ST_OK) {
        o->status = PUSH(o->b, &o->types, type);
    }
}

static void note_routine(Objects *o, const ExprCall *call)
{
    const UserFn *u = user_fn(call->call.fn);
    const Oid oper = u != NULL ? u->oper : call->oper, fn = call->call.fn != NULL ? call->call.fn->oid : 0;
    const CatAddress routine = {cat_table_defs[oper != 0 ? CAT_pg_operator : CAT_pg_proc].oid, oper != 0 ? oper : fn, 0};
    if (routine.oid >= OID_FIRST_NORMAL && !user_fn_casts_parts(u) && o->status == ST_OK) {
        o->status = PUSH(o->b, &o->routines, routine);
    }
}

/* A row type counts as its relation: the name of the type, unlike a value of it, outlasts a change of the columns. */
static Status note_value(Objects *o, Oid reg_type, Oid object)
{
    CatAddress address;
    CatObject type = {0};
    if (reg_type == OID_REGTYPE && object >= OID_FIRST_NORMAL && o->b->c.view != NULL) {
        TRY(catalog_object(o->b->cx, o->b->c.view, CAT_TYPE, object, &type));
    }
    if (reg_type == OID_REGCLASS || type.relation != 0) {
        Oid relation = type.relation != 0 ? type.relation : object;
        return PUSH(o->b, &o->relations, relation);
    }
    if (type.oid != 0) {
        note_type(o, type.oid);
        return o->status;
    }
    TRY(named_value_address(o->b, reg_type, object, &address));
    return address.oid != 0 ? PUSH(o->b, &o->routines, address) : ST_OK;
}

static ExprVisit note_objects(void *arg, const Expr *e)
{
    Objects *o = arg;
    Oid type = type_declared(&e->type);
    if (bind_record_item(o->b, e) != NULL) {
        return EXPR_SKIP;
    }
    if (expr_is_const(e) && !expr_is_null_const(e) && type_is_unsigned_i32(e->type.oid) && o->status == ST_OK) {
        o->status = note_value(o, e->type.oid, (Oid)e->u.value->i32);
    }
    if (type >= OID_FIRST_NORMAL && e->kind != EXPR_COLUMN) { /* columns depend on their types themselves */
        note_type(o, type);
    }
    if (e->kind == EXPR_CALL || e->kind == EXPR_ANY_ALL || e->kind == EXPR_DISTINCT || e->kind == EXPR_NULLIF) {
        note_routine(o, e->u.call);
    }
    if (e->kind == EXPR_COLLATE && e->type.collation >= OID_FIRST_NORMAL && o->status == ST_OK) {
        const CatAddress collation = {cat_table_defs[CAT_pg_collation].oid, e->type.collation, 0};
        o->status = PUSH(o->b, &o->routines, collation);
    }
    if (e->kind == EXPR_DOMAIN) { /* what its checks use is the domain's dependency */
        const Status st = expr_walk(e->args[0], note_objects, o, o->b->cx->err);
        o->status = o->status == ST_OK ? st : o->status;
        return EXPR_SKIP;
    }
    return EXPR_DESCEND;
}

static Status used_objects(Binder *b, const Expr *e, BindDefinition *out)
{
    Objects o = {.b = b};
    TRY(expr_walk(e, note_objects, &o, b->cx->err));
    out->relations = o.relations.v;
    out->n_relations = o.relations.n;
    out->types = o.types.v;
    out->n_types = o.types.n;
    out->routines = o.routines.v;
    out->n_routines = o.routines.n;
    return o.status;
}

/* The scope of a definition over a table's row; NULL: it is over none. */
static const Scope *scope_of_table(const Binder *b)
{
    return b->owners.n > 0 ? b->owners.v[0].scope : NULL;
}

static bool is_of_index(const Scope *s)
{
    return s != NULL && (s->place == PLACE_INDEX || s->place == PLACE_INDEX_WHERE);
}

/* For a whole row, or a field of a composite value. */
static Status admit_record(Binder *b, const Expr *e)
{
    const Scope *s = scope_of_table(b);
    if (s != NULL && s->place == PLACE_PARTITION_KEY) {
        return bind_unsupported(b, e->location, "a whole row or a field of a composite value in a partition key");
    }
    return is_of_index(s)
               ? feature_require(b->c.view->catalog, FEATURE_INDEXED_RECORDS, s->names.v[0].item->name, b->cx->err)
               : ST_OK;
}

static Status stored_field(void *arg, const Expr *field, StrBuf *out)
{
    TRY(admit_record(arg, field));
    TRY(bind_field_text(arg, field, true, out));
    return bind_note_field(arg, field);
}

static Status shown_field(void *arg, const Expr *field, StrBuf *out)
{
    return bind_field_text(arg, field, false, out);
}

/* As ROW(a, b) it would lose the names of its fields, and miss the columns that are added. */
static Status stored_row(void *arg, const Expr *row, StrBuf *out, bool *out_done)
{
    Binder *b = arg;
    const RangeItem *item = bind_record_item(b, row);
    *out_done = item != NULL;
    if (item == NULL) {
        return ST_OK;
    }
    TRY(admit_record(b, row));
    if (item->rel->partitioning != NULL || (item->rel->n_children > 0 && !is_of_index(scope_of_table(b)))) {
        return bind_unsupported(b, row->location, "a whole row in the definition of a table with children");
    }
    catalog_quote(STR_LIT(STORED_WHOLE_ROW), out);
    return feature_require(b->c.view->catalog, FEATURE_WHOLE_ROWS, item->rel->name, b->cx->err);
}

static Status shown_row(void *arg, const Expr *row, StrBuf *out, bool *out_done)
{
    const RangeItem *item = bind_record_item(arg, row);
    *out_done = item != NULL;
    if (item != NULL) {
        catalog_quote(str_from(item->name), out);
        strbuf_puts(out, ".*");
    }
    return ST_OK;
}

Status bind_check_stored(Binder *b, Str text, bool is_query)
{
    AstStmtList *list;
    AstNode *node;
    /* With room for what its readers put around it. */
    const char *read = is_query ? text.p : arena_printf(b->c.b.arena, "ROW(((((%s)))))", text.p);
    if (read == NULL) {
        return ctx_nomem(b->cx, text.len);
    }
    Status st = is_query ? parse_sql(&parse_stored, b->cx, read, text.len, &list)
                         : parse_expr(&parse_stored, b->cx, read, strlen(read), &node);
    if (st != ST_SYNTAX_ERROR) {
        return st;
    }
    err_clear(b->cx->err);
    return bind_error(b, -1, ST_STATEMENT_TOO_COMPLEX, "expression is nested too deeply to be stored");
}

static Status text_with(Binder *b, const Expr *e, bool pretty, const ExprNames *names, Str *out)
{
    StrBuf sb;
    strbuf_init(&sb, b->cx->budget);
    Status st = expr_deparse(b->cx, e, names, pretty, &sb);
    char *p = st == ST_OK && !sb.failed ? arena_strndup(b->c.b.arena, sb.p, sb.len) : NULL;
    if (st == ST_OK && p == NULL) {
        st = ctx_nomem(b->cx, sb.len);
    }
    *out = (Str){p, sb.len};
    strbuf_done(&sb);
    return st == ST_OK && names->hooks == NULL ? bind_check_stored(b, *out, false) : st;
}

/* The text as a session with these facts is shown it; NULL: the text to be stored. */
static Status text_of(Binder *b, const Expr *e, bool pretty, const SessionFacts *facts, Str *out)
{
    const NameHooks *hooks = facts != NULL ? facts->names : NULL;
    const ExprNames names = {.arg = b,
                             .column = column_name,
                             .field = hooks != NULL ? shown_field : stored_field,
                             .row = hooks != NULL ? shown_row : stored_row,
                             .attributes = hooks == NULL ? bind_attributes : NULL,
                             .hooks = hooks,
                             .facts = facts};
    return text_with(b, e, pretty, &names, out);
}

static Status stored_text(Binder *b, BindDefinition *io)
{
    TRY(text_of(b, io->expr, false, NULL, &io->text));
    io->fields = b->fields.v;
    io->n_fields = b->fields.n;
    return ST_OK;
}

static Status define(Binder *b, const CatRelation *rel, const CatColumn *column, AstNode *node, BindDefinition *out)
{
    TRY(column != NULL ? default_expr(b, column, node, &out->expr) : check_expr(b, rel, node, &out->expr));
    TRY(column != NULL ? ST_OK : used_columns(b, rel, out->expr, out));
    TRY(used_objects(b, out->expr, out));
    TRY(stored_text(b, out));
    return column != NULL ? expr_rep(&b->c.b, out->expr, &column->value_type, &out->expr) : ST_OK;
}

Status bind_definition(Ctx *cx, const BindEnv *env, const CatRelation *rel, const CatColumn *column, AstNode *node,
                       BindDefinition *out)
{
    Binder b;
    Frame frame = {0};
    binder_init(&b, cx, env, &frame);
    *out = (BindDefinition){0};
    ASSERT(column != NULL || rel != NULL);
    return in_characters(cx, env, define(&b, rel, column, node, out));
}

static Status without_domain(void *arg, const ExprBuilder *b, const Expr *e, const Expr **out)
{
    (void)arg;
    (void)b;
    *out = e->kind == EXPR_DOMAIN ? e->args[0] : e;
    return ST_OK;
}

/* As PostgreSQL: what is left after folding counts, and the checks of domains do not. */
static Status is_immutable(const Binder *b, const Expr *e, bool *out)
{
    TRY(expr_rewrite(&b->c.b, e, without_domain, NULL, &e));
    TRY(expr_fold(&b->c.b, NULL, e, &e));
    *out = expr_volatility(e) == 'i';
    return ST_OK;
}

Status bind_row_value(Ctx *cx, const BindEnv *env, const CatRelation *rel, const CatColumn *column, AstNode *node,
                      bool transform, BindDefinition *out)
{
    Binder b;
    Frame frame = {0};
    binder_init(&b, cx, env, &frame);
    *out = (BindDefinition){0};
    Status st = row_value(&b, rel, column, node, transform ? PLACE_TRANSFORM : PLACE_GENERATED, &out->expr);
    if (st == ST_NOT_FOUND) {
        return st;
    }
    st = st == ST_OK ? used_columns(&b, rel, out->expr, out) : st;
    st = st == ST_OK ? used_objects(&b, out->expr, out) : st;
    st = st == ST_OK ? stored_text(&b, out) : st;
    return in_characters(cx, env, st == ST_OK ? is_immutable(&b, out->expr, &out->immutable) : st);
}

static Status domain_definition(Binder *b, const ValueType *base, const char *name, bool is_default, AstNode *node,
                                BindDefinition *out)
{
    Scope *s = NULL;
    if (is_default) {
        CatColumn column = {.name = (char *)(uintptr_t)name, .type = type_declared(base), .value_type = *base};
        TRY(default_expr(b, &column, node, &out->expr));
    } else {
        TRY(bind_value_scope(b, base, &s));
        TRY(bind_expr_at(b, s, node, PLACE_CHECK, &out->expr));
        TRY(coerce_boolean(&b->c, out->expr, "CHECK", &out->expr));
    }
    TRY(used_objects(b, out->expr, out));
    return stored_text(b, out);
}

Status bind_domain_definition(Ctx *cx, const BindEnv *env, const ValueType *base, const char *name, bool is_default,
                              AstNode *node, BindDefinition *out)
{
    Binder b;
    Frame frame = {0};
    binder_init(&b, cx, env, &frame);
    *out = (BindDefinition){0};
    return in_characters(cx, env, domain_definition(&b, base, name, is_default, node, out));
}

/* ---- defaults of parameters ---- */

static Status parameter_default(Binder *b, const ValueType *type, AstNode *node, BindDefinition *out)
{
    Scope *none = scope_new(b, NULL);
    const Expr *e = NULL;
    TRY(none != NULL ? bind_expr_at(b, none, node, PLACE_DEFAULT, &e) : ST_OUT_OF_MEMORY);
    out->expr = e;
    const bool stays = bind_is_polymorphic(type->oid) && coerce_possible(e->type.oid, type->oid, COERCE_ASSIGNMENT);
    const Status st =
        stays ? ST_OK : coerce_expr(&b->c, e, type, COERCE_ASSIGNMENT, EXPR_FORM_CAST_IMPLICIT, -1, &out->expr);
    if (st == ST_NOT_FOUND) {
        return bind_error(b, expr_leftmost(e), ST_DATATYPE_MISMATCH,
                          "argument of DEFAULT must be type %s, not type %s", type_text(type_declared(type)).s,
                          type_text(type_declared(&e->type)).s);
    }
    TRY(st);
    TRY(used_objects(b, out->expr, out));
    return stored_text(b, out);
}

Status bind_parameter_default(Ctx *cx, const BindEnv *env, const ValueType *type, AstNode *node, BindDefinition *out)
{
    Binder b;
    Frame frame = {0};
    binder_init(&b, cx, env, &frame);
    *out = (BindDefinition){0};
    return in_characters(cx, env, parameter_default(&b, type, node, out));
}

/* ---- arguments of EXECUTE ---- */

static Status argument(Binder *b, AstNode *node, uint32_t number, Oid type, const Expr **out)
{
    Scope *s = scope_new(b, NULL);
    const Expr *given;
    ValueType to;
    if (s == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    TRY(bind_value_type(b, type, -1, &to));
    TRY(bind_expr_at(b, s, node, PLACE_EXECUTE, &given));
    Status st = coerce_expr(&b->c, given, &to, COERCE_ASSIGNMENT, EXPR_FORM_CAST_IMPLICIT, -1, out);
    if (st == ST_NOT_FOUND) {
        st = bind_error(b, expr_leftmost(given), ST_DATATYPE_MISMATCH,
                        "parameter $%u of type %s cannot be coerced to the expected type %s", number,
                        type_text(type_declared(&given->type)).s, type_text(type).s);
        err_hint(b->cx->err, "You will need to rewrite or cast the expression.");
    }
    return st == ST_OK ? expr_rep(&b->c.b, *out, &to, out) : st;
}

Status bind_argument(Ctx *cx, const BindEnv *env, AstNode *node, uint32_t number, Oid type, const Expr **out)
{
    Binder b;
    Frame frame = {0};
    binder_init(&b, cx, env, &frame);
    return in_characters(cx, env, argument(&b, node, number, type, out));
}

/* ---- indexes ---- */

static Status check_immutable(Binder *b, const Expr *e, const char *place)
{
    bool immutable;
    TRY(is_immutable(b, e, &immutable));
    return immutable ? ST_OK
                     : bind_error(b, -1, ST_INVALID_OBJECT_DEFINITION, "functions in %s must be marked IMMUTABLE", place);
}

static Status index_part(Binder *b, const CatRelation *rel, AstNode *node, BindPlace place, BindDefinition *out)
{
    const bool is_predicate = place == PLACE_INDEX_WHERE;
    Scope *s = NULL;
    TRY(table_scope(b, rel, &s));
    s->place = place; /* for admit_record */
    TRY(bind_expr_at(b, s, node, place, &out->expr));
    TRY(is_predicate ? coerce_boolean(&b->c, out->expr, "WHERE", &out->expr) : ST_OK);
    out->collation = out->expr->type.collation;
    while (!is_predicate && out->expr->kind == EXPR_COLLATE) {
        out->expr = out->expr->args[0];
    }
    TRY(used_columns(b, rel, out->expr, out));
    TRY(used_objects(b, out->expr, out));
    return stored_text(b, out);
}

Status bind_index_part(Ctx *cx, const BindEnv *env, const CatRelation *rel, AstNode *node, bool is_predicate,
                       BindDefinition *out)
{
    Binder b;
    Frame frame = {0};
    binder_init(&b, cx, env, &frame);
    *out = (BindDefinition){0};
    Status st = index_part(&b, rel, node, is_predicate ? PLACE_INDEX_WHERE : PLACE_INDEX, out);
    st = st == ST_OK ? check_immutable(&b, out->expr, is_predicate ? "index predicate" : "index expression") : st;
    return in_characters(cx, env, st);
}

const char *bind_index_column_name(const AstNode *expr)
{
    const char *name = bind_output_name(expr);
    return strcmp(name, "?column?") == 0 ? "expr" : name;
}

/* One text of several expressions is a row of them. */
static Status stored_keys(Binder *b, Scope *s, const CatIndex *index, const Expr **out_keys)
{
    AstNode *node;
    const char *text = arena_printf(b->c.b.arena, "ROW(%s)", index->expressions);
    TRY(text != NULL ? parse_expr(&parse_stored, b->cx, text, strlen(text), &node) : ctx_nomem(b->cx, 64));
    const AstRowExpr *row = AST_CAST(node, RowExpr, ROW_EXPR);
    for (uint32_t i = 0; i < row->args.count; i++) {
        TRY(bind_expr_at(b, s, row->args.items[i], PLACE_INDEX, &out_keys[i]));
    }
    return ST_OK;
}

static Status stored_parts(Binder *b, const CatRelation *rel, const CatIndex *index, const Expr **out_keys,
                           const Expr **out_predicate)
{
    AstNode *node;
    Scope *s = NULL;
    TRY(table_scope(b, rel, &s));
    TRY(index->expressions != NULL ? stored_keys(b, s, index, out_keys) : ST_OK);
    *out_predicate = NULL;
    if (index->predicate == NULL) {
        return ST_OK;
    }
    TRY(parse_expr(&parse_stored, b->cx, index->predicate, strlen(index->predicate), &node));
    TRY(bind_expr_at(b, s, node, PLACE_INDEX_WHERE, out_predicate));
    return coerce_boolean(&b->c, *out_predicate, "WHERE", out_predicate);
}

Status bind_index_texts(void *arg, Ctx *cx, CatView *v, const CatRelation *rel, const CatIndex *index,
                        const Expr **out_keys, const Expr **out_predicate)
{
    const BindIndexEnv *e = arg;
    Binder b;
    Frame frame = {0};
    BindCatalog catalog = bind_catalog(v);
    SessionFacts facts = *e->facts;
    facts.database_encoding = catalog_encoding(v);
    BindEnv env = {.catalog = &catalog, .registry = e->registry, .facts = &facts};
    binder_init(&b, cx, &env, &frame);
    b.in_index = true;
    b.author = (Author){.is_stored = true};
    TRY(catalog_relation_author(cx, v, rel, &b.author.role));
    b.author.is_binding = b.author.role != rel->owner;
    Oid reader = bind_stored_begin(&b, READER_ANY);
    return bind_stored_end(&b, reader, stored_parts(&b, rel, index, out_keys, out_predicate), -1);
}

/* ---- stored text, shown ---- */

/* rel NULL: over `value`, or over nothing. */
static Status shown(Binder *b, const CatRelation *rel, const ValueType *value, Str text, bool pretty, Str *out)
{
    AstNode *node;
    const Expr *e;
    Scope *s = NULL;
    char *copy = arena_strndup(b->c.b.arena, text.p, text.len); /* the parser wants a zero byte behind it */
    TRY(copy != NULL ? parse_expr(&parse_stored, b->cx, copy, text.len, &node) : ctx_nomem(b->cx, text.len));
    if (rel != NULL || value != NULL) {
        TRY(rel != NULL ? check_scope(b, rel, &s) : bind_value_scope(b, value, &s));
    } else {
        s = scope_new(b, NULL);
    }
    if (s == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    TRY(bind_expr_at(b, s, node, rel != NULL ? PLACE_CHECK : PLACE_WHERE, &e));
    return text_of(b, e, pretty, b->env->facts, out);
}

Status bind_shown(Ctx *cx, const BindEnv *env, const CatRelation *rel, Str text, bool pretty, Str *out)
{
    Binder b;
    Frame frame = {0};
    binder_init(&b, cx, env, &frame);
    return shown(&b, rel, NULL, text, pretty, out);
}

Status bind_shown_check(Ctx *cx, const BindEnv *env, const ValueType *value, Str text, bool pretty, Str *out)
{
    Binder b;
    Frame frame = {0};
    binder_init(&b, cx, env, &frame);
    return shown(&b, NULL, value, text, pretty, out);
}

/* ---- partitions ---- */

Status bind_partition_key(Ctx *cx, const BindEnv *env, const CatRelation *rel, AstNode *node, BindDefinition *out)
{
    Binder b;
    Frame frame = {0};
    binder_init(&b, cx, env, &frame);
    *out = (BindDefinition){0};
    Status st = index_part(&b, rel, node, PLACE_PARTITION_KEY, out);
    st = st == ST_OK ? check_immutable(&b, out->expr, "partition key expression") : st;
    cx->err->position = 0; /* PostgreSQL gives none here. */
    return st;
}

static Status partition_value(Binder *b, const char *name, const ValueType *type, AstNode *node, const Expr **out)
{
    Scope *none = scope_new(b, NULL);
    const Expr *e = NULL;
    TRY(none != NULL ? bind_expr_at(b, none, node, PLACE_PARTITION_BOUND, &e) : ST_OUT_OF_MEMORY);
    const Status st = coerce_expr(&b->c, e, type, COERCE_ASSIGNMENT, EXPR_FORM_CAST_IMPLICIT, -1, out);
    if (st == ST_NOT_FOUND) {
        return bind_error(b, node->location, ST_DATATYPE_MISMATCH,
                          "specified value cannot be cast to type %s for column \"%s\"", type_text(type_declared(type)).s,
                          name);
    }
    return st == ST_OK ? expr_rep(&b->c.b, *out, type, out) : st;
}

Status bind_partition_value(Ctx *cx, const BindEnv *env, const char *name, const ValueType *type, AstNode *node,
                            const Expr **out_value)
{
    Binder b;
    Frame frame = {0};
    binder_init(&b, cx, env, &frame);
    return in_characters(cx, env, partition_value(&b, name, type, node, out_value));
}
