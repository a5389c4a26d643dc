/*
 * plpgsql/evaluate.c: the values of expressions, and conversions between types.
 *
 * An expression without a subquery is compiled for the vectorized evaluator, over a chunk of one row whose vectors point
 * into the variables. Any other runs as a SELECT.
 */
#include "base/rng.h"
#include "expr/fold.h"
#include "plpgsql/run.h"
#include "session/access/firewall.h"
#include "session/services.h"
#include "session/trigger/trigger_call.h"

/* ---- binding ---- */

static Status input_as_column(void *arg, const ExprBuilder *b, const Expr *e, const Expr **out)
{
    (void)arg;
    *out = e;
    return e->kind == EXPR_PARAM ? expr_column(b, e->u.number, &e->type, -1, out) : ST_OK;
}

static Status compile(PlSite *site, const Registry *registry, const Expr *e)
{
    Session *s = site->run->s;
    const ExprBuilder builder = {&s->cx, &site->arena, registry};
    const uint32_t n = (uint32_t)site->inputs.n;
    const ExprProgram *program = NULL;
    ColumnId *ids = ARENA_ARRAY(&site->arena, ColumnId, n + 1u);
    ValueType *types = ARENA_ARRAY(&site->arena, ValueType, n + 1u);
    Vector *columns = ARENA_ARRAY(&site->arena, Vector, n + 1u);
    uint64_t *null_words = ARENA_ARRAY(&site->arena, uint64_t, n + 1u);
    if (ids == NULL || types == NULL || columns == NULL || null_words == NULL) {
        return ctx_nomem(&s->cx, n * sizeof *columns);
    }
    for (uint32_t i = 0; i < n; i++) {
        ids[i] = i + 1;
        types[i] = *site->inputs.v[i].type;
        null_words[i] = 1;
        columns[i] = (Vector){.phys = types[i].phys, .kind = VEC_FLAT, .capacity = 1, .null_words = &null_words[i]};
    }
    site->chunk = (Chunk){.columns = columns, .ncolumns = n, .capacity = 1, .count = 1};
    const ValueType type = e->type;
    TRY(expr_rewrite(&builder, e, input_as_column, NULL, &e));
    TRY(expr_fold(&builder, NULL, e, &e));
    TRY(expr_rep(&builder, e, &type, &e));
    TRY(pl_prepare_arrays(site, &builder, &e));
    const bool edits = site->edit != NULL;
    TRY(expr_compile(&s->cx, &site->arena, edits ? e->args : &e, edits ? e->nargs : 1, &(ExprLayout){ids, types, n},
                     &program));
    if (edits && !vec_init(&site->edited, P_STR, 1, &site->arena)) {
        return ctx_nomem(&s->cx, sizeof(StrView));
    }
    site->type = type;
    site->facts = e->facts;
    site->scalar = pl_scalar_compile(&site->arena, e, site->inputs.v);
    if (site->scalar == NULL && !edits) {
        TRY(pl_direct_compile(site, e));
    }
    site->env = (ExprEnv){
        .facts = &s->facts, .met_long_values = &site->run->met_long_values, .long_values = &site->run->long_cache};
    return expr_state_new(&s->cx, program, &site->env, 1, &site->arena, &site->state);
}

static void show_transition_tables(const PlRun *run, BindCatalog *catalog)
{
    const TriggerCall *trigger = run->call != NULL ? run->call->trigger : NULL;
    if (trigger != NULL && trigger->tables != NULL) {
        catalog->given = trigger->tables->v;
        catalog->n_given = trigger->tables->n;
    }
}

/* `node` NULL: the expression needs a statement. */
static Status bind(PlSite *site, AstNode *node, const BindDestination *to)
{
    Session *s = site->run->s;
    Arena *scratch = s->cx.arena;
    const uint64_t epoch = site->run->epoch;
    const Expr *e = NULL;
    BindCatalog catalog;
    BindEnv env = frame_bind_env(s, &catalog, site->expr != NULL ? site->expr->text : STR_LIT(""));
    env.locks_late = true; /* an expression that reads a table is bound again as a statement */
    env.variables = &site->variables.names;
    show_transition_tables(site->run, &catalog);
    pl_site_unbind(site);
    s->cx.arena = &site->arena;
    Status st = node != NULL ? bind_simple_expr(&s->cx, &env, node, to, &e) : ST_OK;
    e = st == ST_OK && e != NULL && node->tag != AST_COLUMN_REF && participant_checks_expr(s, e) ? NULL : e;
    if (st == ST_OK && e != NULL) {
        st = compile(site, env.registry, e);
    }
    s->cx.arena = scratch;
    if (st != ST_OK || e == NULL) {
        pl_site_unbind(site);
    }
    site->to = *to;
    site->epoch = st == ST_OK ? epoch : 0;
    return st;
}

static Status bind_operand(PlSite *site, const BindDestination *to)
{
    Str name = STR_LIT("");
    AstColumnRef operand = {.node = {AST_COLUMN_REF, -1}, .names = {&name, 1}};
    TRY(bind(site, &operand.node, to));
    if (site->state != NULL) {
        return ST_OK;
    }
    site->epoch = 0;
    return err_set(&site->run->s->error, ST_FEATURE_NOT_SUPPORTED,
                   "a subquery in a subscript of an assignment's target, or in a cast, is not supported");
}

/* The expression of "SELECT expression"; NULL if the statement has more. */
static AstNode *only_expression(const PlSite *site)
{
    const Statement *statement = source_only_statement(site->source);
    const AstSelectStmt *q = statement != NULL ? (const AstSelectStmt *)statement_tree(statement) : NULL;
    if (q == NULL || q->node.tag != AST_SELECT_STMT || q->targets.count != 1 || q->into != NULL || q->where != NULL ||
        q->having != NULL || q->offset != NULL || q->limit != NULL ||
        q->distinct.count + q->from.count + q->group_by.count + q->windows.count + q->order_by.count +
                q->locking.count >
            0) {
        return NULL;
    }
    AstNode *value = AST_CAST(q->targets.items[0], ResTarget, RES_TARGET)->value;
    const AstList *path = value->tag == AST_INDIRECTION ? &((const AstIndirection *)value)->path : NULL;
    const bool has_star = value->tag == AST_COLUMN_REF ? ((const AstColumnRef *)value)->star
                                                       : path != NULL && path->items[path->count - 1]->tag == AST_STAR;
    return has_star ? NULL : value;
}

/* ---- without a statement ---- */

static Status edit_array(PlSite *site, PlCell *target, const Vector **out_result)
{
    Session *s = site->run->s;
    const Vector *operands[3] = {NULL};
    FnCtx fx = {.cx = &s->cx, .arena = s->cx.arena, .facts = &s->facts};
    TRY(expr_project(site->state, &site->chunk, NULL, 1, operands));
    const PlInput *array = &site->inputs.v[site->edit->args[0]->u.column - 1];
    const Vector *subscript = operands[2];
    bool is_done = false;
    if (target == pl_input_cell(array) && (subscript == NULL || !vec_is_null(subscript, 0))) {
        TRY(pl_edit_array(site->run, target, array->field == PL_WHOLE, subscript != NULL ? subscript->data : NULL,
                          vec_is_null(operands[1], 0) ? NULL : operands[1]->data, &is_done));
    }
    if (is_done) {
        *out_result = operands[0];
        return ST_OK;
    }
    if (pl_is_head_of(pl_input_cell(array), operands[0]->data)) {
        pl_cell_pack(pl_input_cell(array));
    }
    vec_reset(&site->edited);
    *out_result = &site->edited;
    return fn_invoke(&fx, &site->edit->u.call->call, operands, NULL, 1, &site->edited);
}

/* The evaluator reads a value when it gets to it. But array.c works on the cells themselves. */
static Status meet_reference(PlRun *run, const PlSite *site, uint32_t number)
{
    const PlInput *input = &site->inputs.v[number];
    run->met_long_values = true;
    run->long_cache.cx = &run->s->cx;
    run->long_cache.txn = run->s->txn;
    run->long_cache.budget = &run->s->budget;
    if (type_element(input->type->oid) != 0 && expr_reads_column(site->state, number)) {
        return pl_read_reference(run, pl_input_cell(input), input->type);
    }
    return ST_OK;
}

static Status evaluate(PlRun *run, PlSite *site, PlCell *target, PlValue *out_value)
{
    const Vector *result = NULL;
    const bool is_mutable = (site->facts & (EXPR_HAS_STABLE | EXPR_HAS_VOLATILE)) != 0;
    out_value->type = &site->type;
    if (site->scalar != NULL && pl_scalar_eval(site->scalar, &out_value->v)) {
        return ST_OK;
    }
    if (site->direct != NULL) {
        const ExprParam *value = NULL;
        if (is_mutable) {
            TRY(frame_see_changes(run->frame));
        }
        TRY(pl_direct_eval(run->s, site->direct, &value));
        if (LIKELY(value != NULL)) {
            out_value->v = *value;
            return ST_OK;
        }
    }
    for (uint32_t i = 0; i < site->chunk.ncolumns; i++) {
        const PlInput *input = &site->inputs.v[i];
        const ExprParam *v = pl_input_operand(input);
        Vector *column = &site->chunk.columns[i];
        if (param_is_long_ref(input->type, v)) {
            TRY(meet_reference(run, site, i));
        }
        column->data = (void *)(uintptr_t)&v->value;
        column->nulls = v->is_null ? column->null_words : NULL;
    }
    if (is_mutable) {
        TRY(frame_see_changes(run->frame));
        expr_params_changed(site->state);
    }
    TRY(site->edit != NULL ? edit_array(site, target, &result)
                           : expr_eval(site->state, &site->chunk, NULL, 1, &result));
    out_value->v.is_null = vec_is_null(result, 0);
    memcpy(&out_value->v.value, result->data, phys_bytes((PhysType)result->phys));
    return (site->facts & EXPR_HAS_VOLATILE) != 0 ? pl_check_names(run) : ST_OK;
}

static bool is_bound_for(const PlRun *run, const PlSite *site, const BindDestination *to)
{
    return site->epoch == run->epoch && site->to.type == to->type && site->to.part == to->part &&
           (!site->reads_records || pl_shapes_are_same(site));
}

/* ---- conversions ---- */

typedef struct Conversion {
    PlSite *site;
    ValueType to;
    const AstIndirection *part;
    const struct Conversion *same_hash;
} Conversion;

static bool same_type(const ValueType *a, const ValueType *b)
{
    return a->oid == b->oid && a->typmod == b->typmod && a->domain == b->domain && a->phys == b->phys &&
           a->precision == b->precision && a->scale == b->scale && a->collation == b->collation;
}

/* A part is named in the scope of `expr`. */
static Status find_conversion(PlRun *run, const ValueType *from, const BindDestination *to, const PlExpr *expr,
                              const Conversion **out)
{
    const uint64_t hash = mix64((uint64_t)type_declared(from) << 32 | type_declared(to->type)) >> 1;
    uint64_t first = 0;
    (void)u64map_get(&run->conversions, hash, &first);
    for (const Conversion *c = (const Conversion *)(uintptr_t)first; c != NULL; c = c->same_hash) {
        if (same_type(&c->site->operand_type, from) && same_type(&c->to, to->type) && c->part == to->part) {
            *out = c;
            return ST_OK;
        }
    }
    PlSite *site = NULL;
    TRY(pl_site_new(run, expr, &site));
    Conversion *made = ARENA_NEW(&run->arena, Conversion);
    if (made == NULL || !u64map_put(&run->conversions, hash, (uintptr_t)made)) {
        (void)ctx_nomem(&run->s->cx, sizeof *made);
        return ST_OUT_OF_MEMORY;
    }
    site->operand_type = *from;
    *made = (Conversion){site, *to->type, to->part, (const Conversion *)(uintptr_t)first};
    *out = made;
    return ST_OK;
}

static Status convert(PlRun *run, const PlValue *value, const BindDestination *to, const PlExpr *expr, ExprParam *out)
{
    const Conversion *c = NULL;
    ASSERT(to->type != NULL);
    PlValue result = {0};
    /* A literal in ROW(...) has no type. */
    TRY(find_conversion(run, value->type->oid == OID_UNKNOWN ? &run->program->text : value->type, to, expr, &c));
    const BindDestination kept = {&c->to, c->part};
    TRY(is_bound_for(run, c->site, &kept) ? ST_OK : bind_operand(c->site, &kept));
    c->site->operand.cell.v = value->v;
    TRY(evaluate(run, c->site, NULL, &result));
    *out = result.v;
    return ST_OK;
}

Status pl_convert_slowly(PlRun *run, const PlValue *value, const ValueType *to, ExprParam *out)
{
    return convert(run, value, &(BindDestination){.type = to}, NULL, out);
}

/* ---- as a statement ---- */

static Status begin_value(void *arg, const LogicalColumns *columns)
{
    PlSite *site = arg;
    if (columns == NULL || columns->n != 1) {
        return err_set(&site->run->s->error, ST_SYNTAX_ERROR, "query returned %u columns",
                       columns != NULL ? columns->n : 0);
    }
    site->type = columns->v[0].type;
    site->operand.cell.v.is_null = true;
    return ST_OK;
}

static Status take_value(void *arg, const LogicalColumns *columns, const Chunk *chunk)
{
    PlSite *site = arg;
    ExprParam value = {0};
    PlRow row = {.n = 1, .types = &columns->v[0].type, .values = &value};
    pl_row_read(&row, chunk, sel_row(chunk->sel, 0));
    return pl_cell_set(site->run, &site->operand.cell, &site->type, &value);
}

static Status select_value(PlRun *run, PlSite *site, const BindDestination *to, PlValue *out_value)
{
    const RowSink sink = {take_value, begin_value, site};
    Statement *statement = source_only_statement(site->source);
    FrameCounts counts = {0};
    ASSERT(statement != NULL);
    if (!tree_is_planned(statement_tree(statement))) {
        return err_set(&run->s->error, ST_SYNTAX_ERROR, "syntax error at or near \"INTO\"");
    }
    const FrameRun how = {.variables = &site->variables, .sink = &sink, .max_rows = 2};
    TRY(pl_run_sql(run, statement, site->expr->text, &how, NULL, &counts));
    if (counts.rows > 1) {
        return err_set(&run->s->error, ST_CARDINALITY_VIOLATION, "query returned more than one row");
    }
    const PlValue value = {site->operand.cell.v, &site->type};
    *out_value = (PlValue){value.v, to->type != NULL ? to->type : value.type};
    if (to->part != NULL) {
        return convert(run, &value, to, site->expr, &out_value->v);
    }
    return pl_convert(run, &value, out_value->type, &out_value->v);
}

/* ---- expressions ---- */

/* An expression runs as a SELECT, but an error shows it as it was written. Returns `st`. */
static Status expression_ended(PlRun *run, const PlExpr *expr, Status st)
{
    const int32_t prefix_len = (int32_t)strlen(PL_SELECT);
    Error *err = &run->s->error;
    if (st == ST_OK) {
        return ST_OK;
    }
    (void)frame_error_in_query(err, expr->text);
    if (err->internal_position > prefix_len && str_eq(str_from(err->internal_query), expr->text)) {
        err->internal_query += prefix_len;
        err->internal_position -= prefix_len;
    }
    return st;
}

Status pl_eval_to(PlRun *run, const PlExpr *expr, const BindDestination *to, PlCell *target, PlValue *out_value)
{
    PlSite *site = run->sites[expr->number];
    if (UNLIKELY(site == NULL || !is_bound_for(run, site, to))) {
        TRY(expression_ended(run, expr, pl_site(run, expr, &site)));
        /* The firewall does not see into the body of a DO, so it must know what that evaluates. */
        TRY(run->call == NULL ? statement_firewall_admit(run->s, source_only_statement(site->source)) : ST_OK);
        TRY(expression_ended(run, expr, bind(site, only_expression(site), to)));
    }
    return site->state != NULL ? evaluate(run, site, target, out_value)
                               : expression_ended(run, expr, select_value(run, site, to, out_value));
}

Status pl_eval_condition(PlRun *run, const PlExpr *expr, bool *out_true)
{
    PlValue value = {0};
    TRY(pl_eval(run, expr, &run->program->boolean, &value));
    *out_true = !value.v.is_null && value.v.value.b != 0;
    return ST_OK;
}

Status pl_eval_text(PlRun *run, const PlExpr *expr, Str *out_text)
{
    PlValue value = {0};
    TRY(pl_eval(run, expr, NULL, &value));
    return pl_value_text(run, &value, out_text);
}
