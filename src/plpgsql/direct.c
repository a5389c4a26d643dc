/*
 * plpgsql/direct.c: small expressions that call their kernels directly.
 *
 * The evaluator keeps selections, scopes and shared results, which pay off over a batch. For one row they are most of the
 * work, and most of the memory that is touched. So an expression of built-in calls and logic also becomes a compact tree,
 * whose leaves point at the variables. It has no effects, so at a reference to a long value it gives up, and the evaluator
 * starts again.
 */
#include "plpgsql/run.h"
#include "types/user_fn.h"

enum { NODES_MAX = 48, ARGUMENTS_MAX = 4, CHUNK_BYTES = 256 };

typedef struct Call {
    const FnCall *fn;
    ExprParam result;
    uint64_t null_word;
    Vector out; /* Its data is result.value, and its heap holds the result's bytes until the next evaluation. */
} Call;

/* Nodes lie in preorder: the first argument follows its parent, and each further one follows the one before. */
typedef struct Node {
    uint8_t kind; /* ExprKind */
    uint8_t phys; /* PhysType */
    uint8_t nargs;
    uint8_t size; /* in nodes, with all its arguments */
    bool is_negated;
    union {
        const PlInput *input;
        const ExprParam *constant;
        Call *call;
    } u;
} Node;

struct PlDirect {
    Arena scratch; /* of the kernels */
    Node nodes[];
};

static const ExprParam NULL_VALUE = {.is_null = true};
static const ExprParam BOOLEANS[] = {{.value.b = 0}, {.value.b = 1}};

/* ---- compiling ---- */

static const Expr *without_labels(const Expr *e)
{
    while (e->kind == EXPR_COLLATE || (e->kind == EXPR_CALL && e->u.call->relabel)) {
        e = e->args[0];
    }
    return e;
}

static bool is_served(const Expr *e)
{
    switch (e->kind) {
    case EXPR_CONST:
    case EXPR_COLUMN:
    case EXPR_AND:
    case EXPR_OR:
    case EXPR_NOT:
    case EXPR_NULL_TEST:
    case EXPR_COALESCE: return true;
    case EXPR_CALL:
        return e->nargs <= ARGUMENTS_MAX && user_fn(e->u.call->call.fn) == NULL &&
               (e->u.call->call.flags & KERNEL_SITE) == 0;
    default: return false;
    }
}

/* Adds the nodes of `e` to *io_count. Returns false if it is too large, or has a part that needs the evaluator. */
static bool count_nodes(const Expr *e, uint32_t *io_count)
{
    e = without_labels(e);
    bool fits = ++*io_count <= NODES_MAX && is_served(e);
    for (uint32_t i = 0; fits && i < e->nargs; i++) {
        fits = count_nodes(e->args[i], io_count);
    }
    return fits;
}

static Call *call_new(Arena *arena, const Expr *e)
{
    Call *call = ARENA_NEW(arena, Call);
    if (call != NULL) {
        call->fn = &e->u.call->call;
        call->out = (Vector){
            .phys = e->type.phys, .capacity = 1, .null_words = &call->null_word, .own_data = &call->result.value};
        arena_init(&call->out.heap, arena->budget, CHUNK_BYTES);
    }
    return call;
}

static const ExprParam *constant_new(Arena *arena, const Expr *e)
{
    if (e->u.value == NULL) {
        return &NULL_VALUE;
    }
    ExprParam *constant = ARENA_NEW(arena, ExprParam);
    if (constant != NULL) {
        memcpy(&constant->value, e->u.value, phys_bytes((PhysType)e->type.phys));
    }
    return constant;
}

/* Writes the nodes of `e` from `node` on. Returns false if memory runs out. */
static bool compile(Arena *arena, const Expr *e, const PlInput *inputs, Node *node)
{
    e = without_labels(e);
    *node = (Node){.kind = (uint8_t)e->kind, .phys = e->type.phys, .nargs = (uint8_t)e->nargs, .size = 1};
    for (uint32_t i = 0; i < e->nargs; i++) {
        if (!compile(arena, e->args[i], inputs, node + node->size)) {
            return false;
        }
        node->size = (uint8_t)(node->size + node[node->size].size);
    }
    switch (e->kind) {
    case EXPR_CONST: node->u.constant = constant_new(arena, e); return node->u.constant != NULL;
    case EXPR_CALL: node->u.call = call_new(arena, e); return node->u.call != NULL;
    case EXPR_COLUMN: node->u.input = &inputs[e->u.column - 1]; return true;
    case EXPR_NULL_TEST: node->is_negated = e->op == 1; return true;
    default: return true;
    }
}

Status pl_direct_compile(PlSite *site, const Expr *e)
{
    uint32_t n = 0;
    ASSERT(site->direct == NULL);
    if ((e->facts & EXPR_HAS_VOLATILE) != 0 || !count_nodes(e, &n)) {
        return ST_OK;
    }
    const size_t bytes = sizeof(PlDirect) + n * sizeof(Node);
    PlDirect *direct = arena_alloc(&site->arena, bytes);
    if (direct == NULL || !compile(&site->arena, e, site->inputs.v, direct->nodes)) {
        return ctx_nomem(&site->run->s->cx, bytes);
    }
    ASSERT(direct->nodes[0].size == n);
    arena_init(&direct->scratch, site->arena.budget, CHUNK_BYTES);
    site->direct = direct;
    return ST_OK;
}

void pl_direct_done(PlDirect *direct)
{
    if (direct == NULL) {
        return;
    }
    for (const Node *node = direct->nodes; node < direct->nodes + direct->nodes[0].size; node++) {
        vec_done(node->kind == EXPR_CALL ? &node->u.call->out : NULL);
    }
    arena_done(&direct->scratch);
}

/* ---- evaluating ---- */

/* Each function here returns NULL if a kernel has failed, which sets `status`, or at a reference to a long value. */
typedef struct Evaluation {
    FnCtx fx;
    Status status;
} Evaluation;

static const ExprParam *eval_operation(Evaluation *ev, const Node *node);

static inline const ExprParam *eval(Evaluation *ev, const Node *node)
{
    if (node->kind == EXPR_COLUMN) {
        const ExprParam *v = pl_input_operand(node->u.input);
        return node->phys == P_STR && !v->is_null && is_long_ref(&v->value.str) ? NULL : v;
    }
    return node->kind == EXPR_CONST ? node->u.constant : eval_operation(ev, node);
}

static const ExprParam *eval_call(Evaluation *ev, const Node *node)
{
    static const uint64_t null_word = 1;
    Vector vectors[ARGUMENTS_MAX];
    const Vector *args[ARGUMENTS_MAX];
    bool has_null = false;
    const Node *arg = node + 1;
    for (uint32_t i = 0; i < node->nargs; i++, arg += arg->size) {
        const ExprParam *v = eval(ev, arg);
        if (v == NULL) {
            return NULL;
        }
        has_null |= v->is_null;
        vectors[i] = (Vector){.phys = arg->phys,
                              .kind = arg->kind == EXPR_CONST ? VEC_CONSTANT : VEC_FLAT,
                              .capacity = 1,
                              .data = (void *)(uintptr_t)&v->value,
                              .nulls = v->is_null ? (uint64_t *)(uintptr_t)&null_word : NULL};
        args[i] = &vectors[i];
    }
    Call *call = node->u.call;
    if (has_null && call->fn->strict) {
        return &NULL_VALUE;
    }
    vec_reset(&call->out);
    ev->fx.call = call->fn;
    ev->status = call->fn->kernel(&ev->fx, args, NULL, 1, &call->out);
    if (ev->status != ST_OK) {
        return NULL;
    }
    call->result.is_null = vec_is_null(&call->out, 0);
    if (call->out.data != &call->result.value) { /* The kernel has passed on an argument. */
        memcpy(&call->result.value, call->out.data, phys_bytes((PhysType)node->phys));
    }
    return &call->result;
}

/* The first argument that is false decides an AND, and the first that is true an OR. */
static const ExprParam *eval_and_or(Evaluation *ev, const Node *node)
{
    const bool decisive = node->kind == EXPR_OR;
    const ExprParam *undecided = &BOOLEANS[!decisive];
    for (const Node *arg = node + 1; arg < node + node->size; arg += arg->size) {
        const ExprParam *v = eval(ev, arg);
        if (v == NULL || (!v->is_null && (v->value.b != 0) == decisive)) {
            return v;
        }
        undecided = v->is_null ? &NULL_VALUE : undecided;
    }
    return undecided;
}

static const ExprParam *eval_coalesce(Evaluation *ev, const Node *node)
{
    for (const Node *arg = node + 1; arg < node + node->size; arg += arg->size) {
        const ExprParam *v = eval(ev, arg);
        if (v == NULL || !v->is_null) {
            return v;
        }
    }
    return &NULL_VALUE;
}

static const ExprParam *eval_test(Evaluation *ev, const Node *node)
{
    const ExprParam *v = eval(ev, node + 1);
    if (v == NULL) {
        return NULL;
    }
    if (node->kind == EXPR_NULL_TEST) {
        return &BOOLEANS[v->is_null != node->is_negated];
    }
    return v->is_null ? v : &BOOLEANS[v->value.b == 0];
}

static const ExprParam *eval_operation(Evaluation *ev, const Node *node)
{
    switch (node->kind) {
    case EXPR_CALL: return eval_call(ev, node);
    case EXPR_AND:
    case EXPR_OR: return eval_and_or(ev, node);
    case EXPR_COALESCE: return eval_coalesce(ev, node);
    case EXPR_NOT:
    case EXPR_NULL_TEST: return eval_test(ev, node);
    default: UNREACHABLE();
    }
}

Status pl_direct_eval(Session *s, PlDirect *direct, const ExprParam **out_value)
{
    Evaluation ev = {.fx = {.cx = &s->cx, .arena = &direct->scratch, .facts = &s->facts}, .status = ST_OK};
    TRY(ctx_poll(&s->cx));
    arena_reset(&direct->scratch);
    *out_value = eval(&ev, direct->nodes);
    return ev.status;
}
