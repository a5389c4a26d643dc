/*
 * expr/compile.c: from trees to programs (see eval.h).
 *
 * Key idea: value numbering. A step is known by its payload and the numbers of its arguments, so equal subexpressions
 * of all expressions become one step without comparing trees; a case value is the step of what its CASE compares.
 */
#include "base/map.h"
#include "base/rng.h"
#include "base/try.h"
#include "base/work.h"
#include "expr/earlier_program.h"
#include "expr/eval_int.h"
#include "types/earlier_results.h"
#include "types/fused.h"
#include "types/text/collator.h"
#include "types/user_fn.h"

enum { NO_STEP = UINT32_MAX };

typedef struct Compiler {
    Ctx *cx;
    Arena *arena;
    const ExprLayout *layout;
    U64Map columns; /* id -> index in the chunk */
    U64Map numbers; /* hash -> the last step with it */
    U64Map once;    /* number of an EXPR_ONCE -> its step */
    VEC(Step) steps;
    VEC(uint32_t) older;    /* by step: the one before it with the same hash, or NO_STEP */
    uint32_t case_value;    /* step of the nearest CASE's compared value */
    uint32_t domain_value;  /* step of what the nearest domain judges */
    uint32_t after_effects; /* the step behind the last volatile one, which may have changed what stable ones read */
    uint32_t args_max;
    uint32_t depth_max;
} Compiler;

static Status compile(Compiler *c, const Expr *e, uint32_t depth, uint32_t *out);
static Status compile_all(Ctx *cx, Arena *arena, const Expr *const *exprs, uint32_t n, const ExprLayout *layout,
                          bool of_elements, const ExprProgram **out);

static Status planner_only(Compiler *c, const char *what)
{
    return err_set(c->cx->err, ST_INTERNAL, "%s reached the evaluator", what);
}

/* ---- numbering ---- */

/* COLLATE and a cast that leaves the bytes alone are no steps, so one step may be an argument of several types and collations. */
static bool same_step(const Step *a, const Step *b)
{
    bool same = a->kind == b->kind && a->nargs == b->nargs && expr_same_node(a->expr, b->expr) &&
                (a->expr->kind != EXPR_CALL || a->expr->u.call->call.kernel == b->expr->u.call->call.kernel);
    for (uint32_t i = 0; i < a->nargs && same; i++) {
        const ValueType *x = &a->expr->args[i]->type, *y = &b->expr->args[i]->type;
        same = a->args[i] == b->args[i] && type_declared(x) == type_declared(y) &&
               ((x->collation == y->collation && (x->collation != 0 || x->collator == y->collator)) || wanted_results == RESULTS_BEFORE_6);
    }
    return same;
}

static uint64_t step_hash(const Step *t)
{
    uint64_t h = mix64(t->kind * UINT64_C(256) + t->op);
    if (t->nargs == 0) {
        h ^= t->expr->hash;
    }
    for (uint32_t i = 0; i < t->nargs; i++) {
        h = mix64(h * 31 + t->args[i]);
    }
    return h >> 1; /* the map reserves the largest key */
}

static bool may_share(const Expr *e)
{
    if (e->kind != EXPR_CALL || e->u.call->call.fn == NULL) {
        return e->kind != EXPR_SUBPLAN || e->op == 0 || e->nargs == 0;
    }
    return e->u.call->call.fn->volatility != 'v';
}

static Status number(Compiler *c, const Step *t, uint32_t *out)
{
    uint64_t h = step_hash(t);
    uint64_t last = NO_STEP;
    (void)u64map_get(&c->numbers, h, &last);
    const bool shared = may_share(t->expr);
    const uint32_t oldest = t->expr->facts & EXPR_HAS_STABLE ? c->after_effects : 0;
    for (uint32_t i = (uint32_t)last; i != NO_STEP && i >= oldest && shared; i = c->older.v[i]) {
        if (same_step(&c->steps.v[i], t)) {
            *out = i;
            return ST_OK;
        }
    }
    if (!VEC_PUSH(&c->older, (uint32_t)last) || !VEC_PUSH(&c->steps, *t) ||
        !u64map_put(&c->numbers, h, c->steps.n - 1)) {
        return ctx_nomem(c->cx, sizeof *t);
    }
    /* A subplan that runs once may hold volatile calls too. */
    c->after_effects = shared && t->kind != STEP_SUBPLAN ? c->after_effects : (uint32_t)c->steps.n;
    *out = (uint32_t)(c->steps.n - 1);
    return ST_OK;
}

/* ---- kinds ---- */

/* Does the construct evaluate parts for fewer rows? (Opens scopes.) */
static bool narrows(unsigned kind)
{
    return kind == STEP_AND || kind == STEP_OR || kind == STEP_CASE || kind == STEP_COALESCE ||
           kind == STEP_ROW_COMPARE || kind == STEP_DOMAIN;
}

/* Records hold numerics in variable form. */
static Status field_of_row(const Compiler *c, const Expr *e, const Expr **out)
{
    const ExprBuilder b = {.cx = c->cx, .arena = c->arena};
    const ValueType variable = value_type_of(OID_NUMERIC);
    return e->type.oid == OID_NUMERIC ? expr_rep(&b, e, &variable, out) : ST_OK;
}

static Status args_of(Compiler *c, const Expr *e, uint32_t depth, Step *t)
{
    t->nargs = t->elements != NULL ? 1 : e->nargs; /* conditions on elements have a program of their own */
    t->args = ARENA_ARRAY(c->arena, uint32_t, e->nargs + 1);
    if (t->args == NULL) {
        return ctx_nomem(c->cx, e->nargs * sizeof *t->args);
    }
    uint32_t outer = c->case_value, outer_domain = c->domain_value;
    Status st = ST_OK;
    for (uint32_t i = 0; i < t->nargs && st == ST_OK; i++) {
        bool condition = e->kind == EXPR_CASE && e->op == 1 && i % 2 == 1 && i + 1 < e->nargs;
        c->case_value = condition ? t->args[0] : outer;
        c->domain_value = e->kind == EXPR_DOMAIN && i > 0 ? t->args[0] : outer_domain;
        const Expr *arg = e->args[i];
        st = e->kind == EXPR_ROW ? field_of_row(c, arg, &arg) : ST_OK;
        st = st == ST_OK ? compile(c, arg, depth, &t->args[i]) : st;
    }
    c->case_value = outer;
    c->domain_value = outer_domain;
    c->args_max = c->args_max < e->nargs ? e->nargs : c->args_max;
    return st;
}

static Status column(Compiler *c, const Expr *e, Step *t)
{
    uint64_t index;
    if (!u64map_get(&c->columns, e->u.column, &index)) {
        return err_set(c->cx->err, ST_INTERNAL, "column %u is not in the input", e->u.column);
    }
    if (!rep_same(&c->layout->types[index], &e->type)) {
        return err_set(c->cx->err, ST_INTERNAL, "column %u has another representation in the input", e->u.column);
    }
    t->column = (uint32_t)index;
    return ST_OK;
}

static bool in_set_serves(const Expr *e)
{
    const OperRow *op = oper_by_oid(e->u.call->oper);
    const Expr *scalar = e->args[0];
    if (!expr_is_row_free(e->args[1]) || scalar->type.oid != type_element(e->args[1]->type.oid)) {
        return false;
    }
    Oid eq = e->op == 0 ? op->oid : op->negator; /* = ANY, <> ALL */
    return type_is_hashable(scalar->type.oid) && expr_btree_strategy(eq, op->left, op->right) == 3;
}

static Status like_step(Compiler *c, Str pattern, bool negated, Step *t)
{
    HeapLike *like = ARENA_NEW(c->arena, HeapLike);
    if (like == NULL) {
        return ctx_nomem(c->cx, sizeof *like);
    }
    t->kind = STEP_LIKE;
    t->op = negated;
    t->like = like;
    return heap_like_compile(c->cx, c->arena, pattern, '\\', like);
}

/* A domain's conditions as a program whose only column are the elements of an array. */
static Status element_program(Compiler *c, const Expr *e, Step *t)
{
    const ColumnId id = 0;
    t->kind = STEP_DOMAIN;
    if (!e->u.domain->of_elements || e->nargs == 1) {
        return ST_OK;
    }
    ValueType element = value_type_of(type_element(e->type.oid));
    const ExprLayout layout = {.ids = &id, .types = &element, .n = 1};
    return compile_all(c->cx, c->arena, e->args + 1, e->nargs - 1, &layout, true, &t->elements);
}

static bool calls(const Expr *e, const char *source)
{
    const KernelDef *def = e->kind == EXPR_CALL ? e->u.call->call.def : NULL;
    return def != NULL && def->src != NULL && strcmp(def->src, source) == 0;
}

static bool is_octet_length(const Expr *e)
{
    return e->nargs == 1 && e->type.oid == OID_INT4 && e->args[0]->type.phys == P_STR &&
           (calls(e, "byteaoctetlen") || ((calls(e, "textoctetlen") || calls(e, "bpcharoctetlen")) &&
                                          collator_encoding(e->u.call->call.locale) == NULL));
}

static StepKind call_kind(const Expr *e)
{
    if (e->nargs == 2 ? calls(e, "text_left") : e->nargs == 3 && (calls(e, "text_substr") || calls(e, "bytea_substr"))) {
        return STEP_SUBSTRING;
    }
    return is_octet_length(e) ? STEP_OCTET_LENGTH : STEP_CALL;
}

static Status step_kind(Compiler *c, const Expr *e, Step *t)
{
    static const uint8_t simple[EXPR_KIND_COUNT] = {
        [EXPR_CONST] = STEP_CONST,
        [EXPR_COLUMN] = STEP_COLUMN,
        [EXPR_PARAM] = STEP_PARAM,
        [EXPR_AND] = STEP_AND,
        [EXPR_OR] = STEP_OR,
        [EXPR_NOT] = STEP_NOT,
        [EXPR_NULL_TEST] = STEP_NULL_TEST,
        [EXPR_FIELDS_TEST] = STEP_FIELDS_TEST,
        [EXPR_BOOL_TEST] = STEP_BOOL_TEST,
        [EXPR_DISTINCT] = STEP_DISTINCT,
        [EXPR_CASE] = STEP_CASE,
        [EXPR_COALESCE] = STEP_COALESCE,
        [EXPR_NULLIF] = STEP_NULLIF,
        [EXPR_MIN_MAX] = STEP_MIN_MAX,
        [EXPR_ARRAY] = STEP_CALL,
        [EXPR_SUBSCRIPT] = STEP_CALL,
        [EXPR_STORE] = STEP_CALL,
        [EXPR_ROW_COMPARE] = STEP_ROW_COMPARE,
        [EXPR_SUBPLAN] = STEP_SUBPLAN,
        [EXPR_ROW] = STEP_ROW,
        [EXPR_FIELD] = STEP_FIELD,
    };
    Str pattern;
    bool negated;
    if (expr_is_constant_like(e, &negated, &pattern)) {
        return like_step(c, pattern, negated, t);
    }
    if (e->kind == EXPR_PARAM && e->op == EXPR_PARAM_EXTERN && e->type.oid == OID_UNKNOWN) {
        /* $1 IS NULL OR a = $1: the value will come in the type of the later use, which this node does not know. */
        Status st =
            err_set(c->cx->err, ST_AMBIGUOUS_PARAMETER, "could not determine data type of parameter $%u", e->u.number);
        err_hint(c->cx->err, "Cast it where it first stands, as in $%u::integer.", e->u.number);
        return st;
    }
    switch (e->kind) {
    case EXPR_CALL: t->kind = (uint8_t)call_kind(e); return ST_OK;
    case EXPR_DOMAIN: return element_program(c, e, t);
    case EXPR_ANY_ALL: t->kind = in_set_serves(e) ? STEP_IN : STEP_CALL; return ST_OK;
    case EXPR_DOMAIN_VALUE: return planner_only(c, "the value of a domain outside of one");
    case EXPR_SUBLINK: return planner_only(c, "a subquery");
    case EXPR_AGGREGATE: return planner_only(c, "an aggregate");
    case EXPR_WINDOW: return planner_only(c, "a window function");
    case EXPR_SET: return planner_only(c, "a set-returning function");
    case EXPR_CASE_VALUE: return planner_only(c, "the value of a CASE outside of one");
    default: t->kind = simple[e->kind]; return ST_OK;
    }
}

static bool has_call(const Expr *e)
{
    return e->kind == EXPR_CALL || e->kind == EXPR_ARRAY || e->kind == EXPR_SUBSCRIPT || e->kind == EXPR_STORE ||
           e->kind == EXPR_ANY_ALL || e->kind == EXPR_DISTINCT || e->kind == EXPR_NULLIF;
}

/* `fn` is NULL for a conversion. */
static bool call_is_unrepeatable(const FnRow *fn)
{
    const UserFn *u = user_fn(fn);
    return (fn != NULL && fn->volatility == 'v') || (u != NULL && (user_fn_needs_session(u) || u->quantified != NULL));
}

/* The node that does the work: what leaves the bytes alone is passed through. */
static const Expr *worker(const Expr *e)
{
    for (;;) {
        bool through =
            e->kind == EXPR_COLLATE || e->kind == EXPR_SESSION || (e->kind == EXPR_CALL && e->u.call->relabel);
        if (e->kind == EXPR_FIELD && e->args[0]->kind == EXPR_ROW && e->u.number < e->args[0]->nargs &&
            e->type.oid == e->args[0]->args[e->u.number]->type.oid &&
            rep_same(&e->type, &e->args[0]->args[e->u.number]->type)) {
            e = e->args[0]->args[e->u.number];
        } else if (through) {
            e = e->args[0];
        } else {
            return e;
        }
    }
}

static bool is_epoch(const Expr *e)
{
    const Expr *unit = calls(e, "extract_timestamp") || calls(e, "extract_timestamptz") ? worker(e->args[0]) : NULL;
    return unit != NULL && unit->kind == EXPR_CONST && unit->u.value != NULL &&
           str_eq(strview_str(&unit->u.value->str), STR_LIT("epoch"));
}

/* Replaces *io by a call of one of the kernels of types/fused.h. */
static Status call_fused(const Compiler *c, FnKernel *kernel, int64_t aux, const Expr *const *args, uint16_t n, const Expr **io)
{
    Expr *e = arena_copy(c->arena, *io, sizeof *e);
    ExprCall *call = arena_copy(c->arena, (*io)->u.call, sizeof *call);
    const Expr **kept = arena_copy(c->arena, args, n * sizeof *args);
    if (e == NULL || call == NULL || kept == NULL) {
        return ctx_nomem(c->cx, sizeof *call);
    }
    call->call.kernel = kernel;
    call->call.aux[0] = aux;
    e->nargs = call->call.nargs = n;
    for (uint16_t i = 0; i < n; i++) {
        call->call.args[i] = args[i]->type;
    }
    e->args = kept;
    e->u.call = call;
    *io = e;
    return ST_OK;
}

static const Expr *in_own_form(const Expr *e)
{
    return e->kind == EXPR_CALL && e->op == EXPR_FORM_REP ? e->args[0] : e;
}

/* One that is the same for all rows is computed once as it stands. */
static bool is_product(const Expr *e)
{
    return calls(e, "numeric_mul") && !expr_is_row_free(e);
}

/* A comparison of numerics in the variable form needs neither a product nor a conversion to be made. */
static Status fuse_comparison(const Compiler *c, const Expr **io)
{
    const int64_t orders = calls(*io, "numeric_lt")   ? ORDER_LESS
                           : calls(*io, "numeric_le") ? ORDER_LESS | ORDER_EQUAL
                           : calls(*io, "numeric_gt") ? ORDER_GREATER
                           : calls(*io, "numeric_ge") ? ORDER_GREATER | ORDER_EQUAL
                                                      : 0;
    const Expr *a = (*io)->args[0], *b = (*io)->args[1];
    if (orders != 0 && is_product(b)) {
        return call_fused(c, k_compare_with_product, orders, (const Expr *[]){in_own_form(a), b->args[0], b->args[1]}, 3, io);
    }
    if (orders != 0 && is_product(a)) {
        return call_fused(c, k_product_compared, orders, (const Expr *[]){a->args[0], a->args[1], in_own_form(b)}, 3, io);
    }
    const Expr *args[] = {in_own_form(a), in_own_form(b)};
    return orders != 0 && (args[0] != a || args[1] != b) ? call_fused(c, k_compare_with_product, orders, args, 2, io) : ST_OK;
}

/* Buckets of time and of amounts, floor(x / y), are one call, and so are some comparisons. */
static Status fuse(const Compiler *c, const Expr **io)
{
    const Expr *first = (*io)->kind == EXPR_CALL && (*io)->nargs > 0 ? (*io)->args[0] : NULL;
    if (first == NULL || first->type.oid != OID_NUMERIC || first->type.phys != P_STR) {
        return ST_OK;
    }
    if (calls(*io, "numeric_floor") && calls(first, "numeric_div")) {
        const Expr *const *operands = first->args;
        const Expr *args[] = {is_epoch(operands[0]) ? operands[0]->args[1] : operands[0], operands[1]};
        return call_fused(c, k_floor_quotient, 0, args, 2, io);
    }
    return (*io)->nargs == 2 ? fuse_comparison(c, io) : ST_OK;
}

static Status compile_once(Compiler *c, const Expr *e, uint32_t depth, uint32_t *out)
{
    uint64_t step;
    if (u64map_get(&c->once, e->u.number, &step)) {
        *out = (uint32_t)step;
        return ST_OK;
    }
    TRY(compile(c, e->args[0], depth, out));
    return u64map_put(&c->once, e->u.number, *out) ? ST_OK : ctx_nomem(c->cx, 2 * sizeof step);
}

static Status compile(Compiler *c, const Expr *e, uint32_t depth, uint32_t *out)
{
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(c->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    TRY(ctx_work(c->cx, WORK_NODE));
    e = worker(e);
    if (e->kind == EXPR_ONCE) {
        return compile_once(c, e, depth, out);
    }
    uint32_t bound = e->kind == EXPR_CASE_VALUE     ? c->case_value
                     : e->kind == EXPR_DOMAIN_VALUE ? c->domain_value
                                                    : NO_STEP;
    if (bound != NO_STEP) {
        *out = bound;
        return ST_OK;
    }
    TRY(fuse(c, &e));
    Step t = {.op = e->op, .type = e->type, .expr = e, .row_free = expr_is_row_free(e)};
    Status st = step_kind(c, e, &t);
    if (st != ST_OK) {
        return st;
    }
    depth += narrows(t.kind) ? 2 : 0; /* CASE: the rows left, and among them those of a branch */
    c->depth_max = c->depth_max < depth ? depth : c->depth_max;
    t.has_site = has_call(e) && (e->u.call->call.flags & KERNEL_SITE) != 0;
    t.is_unrepeatable = t.kind == STEP_SUBPLAN || (has_call(e) && call_is_unrepeatable(e->u.call->call.fn));
    st = t.kind == STEP_COLUMN ? column(c, e, &t) : args_of(c, e, depth, &t);
    return st == ST_OK ? number(c, &t, out) : st;
}

/* ---- programs ---- */

static Status map_columns(Compiler *c)
{
    for (uint32_t i = 0; i < c->layout->n; i++) {
        if (!u64map_put(&c->columns, c->layout->ids[i], i)) {
            return ctx_nomem(c->cx, c->layout->n * sizeof(uint64_t) * 2);
        }
    }
    return ST_OK;
}

static bool handles_strings(const Compiler *c)
{
    for (const Step *t = c->steps.v; t < c->steps.v + c->steps.n; t++) {
        const bool computes = t->kind == STEP_SUBPLAN || t->kind == STEP_ROW || has_call(t->expr);
        bool has_string = t->type.phys == P_STR;
        for (uint32_t i = 0; i < t->nargs; i++) {
            has_string |= c->steps.v[t->args[i]].type.phys == P_STR;
        }
        if (computes && has_string && !t->row_free) {
            return true;
        }
    }
    return false;
}

static Status finish(Compiler *c, uint32_t *roots, uint32_t n, const ExprProgram **out)
{
    ExprProgram *p = ARENA_NEW(c->arena, ExprProgram);
    Step *steps = arena_copy(c->arena, c->steps.v, c->steps.n * sizeof *steps);
    if (p == NULL || steps == NULL) {
        return ctx_nomem(c->cx, c->steps.n * sizeof *steps);
    }
    *p = (ExprProgram){.steps = steps,
                       .nsteps = (uint32_t)c->steps.n,
                       .roots = roots,
                       .nroots = n,
                       .args_max = c->args_max,
                       .depth_max = c->depth_max + 1,
                       .ncolumns = c->layout->n,
                       .handles_strings = handles_strings(c)};
    *out = p;
    return ST_OK;
}

/* The step of the layout's only column, which is what a domain judges. */
static Status element_step(Compiler *c)
{
    const ExprBuilder b = {.cx = c->cx, .arena = c->arena};
    const Expr *column;
    Status st = expr_column(&b, c->layout->ids[0], &c->layout->types[0], -1, &column);
    return st == ST_OK ? compile(c, column, 0, &c->domain_value) : st;
}

Status expr_compile(Ctx *cx, Arena *arena, const Expr *const *exprs, uint32_t n, const ExprLayout *layout,
                    const ExprProgram **out)
{
    return compile_all(cx, arena, exprs, n, layout, false, out);
}

static Status compile_all(Ctx *cx, Arena *arena, const Expr *const *exprs, uint32_t n, const ExprLayout *layout,
                          bool of_elements, const ExprProgram **out)
{
    ASSERT(n > 0);
    Compiler c = {
        .cx = cx, .arena = arena, .layout = layout, .case_value = NO_STEP, .domain_value = NO_STEP, .args_max = 1};
    c.steps.budget = cx->budget;
    c.older.budget = cx->budget;
    u64map_init(&c.columns, cx->budget);
    u64map_init(&c.numbers, cx->budget);
    u64map_init(&c.once, cx->budget);
    uint32_t *roots = ARENA_ARRAY(arena, uint32_t, n);
    Status st = roots != NULL ? map_columns(&c) : ctx_nomem(cx, n * sizeof *roots);
    st = st == ST_OK && of_elements ? element_step(&c) : st;
    for (uint32_t i = 0; i < n && st == ST_OK; i++) {
        st = compile(&c, exprs[i], 0, &roots[i]);
    }
    if (st == ST_OK) {
        st = finish(&c, roots, n, out);
    }
    VEC_DONE(&c.steps);
    VEC_DONE(&c.older);
    u64map_done(&c.columns);
    u64map_done(&c.numbers);
    u64map_done(&c.once);
    return st;
}

uint32_t expr_program_steps(const ExprProgram *p)
{
    return p->nsteps;
}

Status expr_compile_earlier(Ctx *cx, Arena *arena, const Expr *const *exprs, uint32_t n, const ExprLayout *layout,
                            Results results, const ExprProgram **out_program)
{
    const ExprProgram *program = NULL;
    TRY(WITH_RESULTS(results, cx, expr_compile(cx, arena, exprs, n, layout, &program)));
    ((ExprProgram *)(uintptr_t)program)->results = results; /* Nobody else has it yet. */
    *out_program = program;
    return ST_OK;
}

bool expr_program_is_earlier(const ExprProgram *program)
{
    return program != NULL && program->results != RESULTS_CURRENT;
}
