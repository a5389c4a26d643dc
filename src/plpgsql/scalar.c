/*
 * plpgsql/scalar.c: counters and comparisons without vectors.
 *
 * For one row, the evaluator's work around a kernel costs many times an addition. So arithmetic and logic on integers and
 * doubles also become a short list of steps on machine words. These know only the ordinary case: at a NULL, an overflow or
 * a division by zero they give up, and since they have no effects the evaluator can start again and have the last word.
 */
#include <math.h>

#include "plpgsql/run.h"

enum { STEPS_MAX = 48 };

typedef enum ScalarOp {
    /* The order of these is that of SUFFIXES. */
    OP_ADD,
    OP_SUBTRACT,
    OP_MULTIPLY,
    OP_DIVIDE,
    OP_MODULO,
    OP_EQ,
    OP_NE,
    OP_LT,
    OP_LE,
    OP_GT,
    OP_GE,
    OP_BIT_AND, /* also AND */
    OP_BIT_OR,  /* also OR */
    OP_NOT,
    OP_RESIZE,
    OP_TO_DOUBLE,
    OP_CONSTANT,
    OP_INPUT,
} ScalarOp;

static const char *const SUFFIXES[] = {"pl", "mi", "mul", "div", "mod", "eq", "ne",
                                       "lt", "le", "gt",  "ge",  "and", "or"};

typedef union Word {
    int64_t i;
    double f;
} Word;

typedef struct ScalarStep {
    uint8_t op;   /* ScalarOp */
    uint8_t phys; /* of its result */
    bool of_doubles;
    uint8_t left, right; /* earlier steps */
    Word constant;
    PlInput input;
} ScalarStep;

struct PlScalar {
    uint32_t n;
    ScalarStep steps[];
};

static inline Word word_of(const ExprValue *v, PhysType phys)
{
    switch (phys) {
    case P_BOOL: return (Word){.i = v->b};
    case P_I16: return (Word){.i = v->i16};
    case P_I32: return (Word){.i = v->i32};
    default: return (Word){.i = v->i64};
    }
}

/* ---- compiling ---- */

typedef struct Compiler {
    const PlInput *inputs;
    ScalarStep steps[STEPS_MAX];
    uint32_t n;
} Compiler;

static bool is_integer(Oid type)
{
    return type == OID_INT2 || type == OID_INT4 || type == OID_INT8;
}

/* A built-in kernel is known by its name: int48pl, float8lt. */
static bool operation_of(const Expr *call, ScalarStep *out)
{
    const FnRow *fn = call->u.call->call.fn;
    const KernelDef *def = call->u.call->call.def;
    if (fn == NULL || def == NULL || def->src == NULL || fn->oid >= OID_FIRST_NORMAL || call->nargs == 0) {
        return false;
    }
    const bool is_cast = call->op == EXPR_FORM_CAST_EXPLICIT || call->op == EXPR_FORM_CAST_IMPLICIT;
    if (call->nargs == 1) {
        out->op = call->type.oid == OID_FLOAT8 ? OP_TO_DOUBLE : OP_RESIZE;
        return is_cast && is_integer(call->args[0]->type.oid) && call->type.oid != OID_BOOL;
    }
    out->of_doubles = strncmp(def->src, "float8", strlen("float8")) == 0;
    if (call->nargs != 2 || (!out->of_doubles && strncmp(def->src, "int", strlen("int")) != 0)) {
        return false;
    }
    const char *suffix = def->src + strlen(out->of_doubles ? "float8" : "int");
    suffix += out->of_doubles ? 0 : strspn(suffix, "248");
    for (size_t i = 0; i < ARRAY_LEN(SUFFIXES); i++) {
        if (strcmp(suffix, SUFFIXES[i]) == 0) {
            out->op = (uint8_t)i;
            return true;
        }
    }
    return false;
}

static bool emit(Compiler *c, const ScalarStep *step)
{
    if (c->n == STEPS_MAX) {
        return false;
    }
    c->steps[c->n++] = *step;
    return true;
}

/* The value of `e` is that of the last step afterwards. */
static bool compile(Compiler *c, const Expr *e, unsigned depth)
{
    ScalarStep step = {.phys = e->type.phys};
    if (depth == STEPS_MAX || !(is_integer(e->type.oid) || e->type.oid == OID_BOOL || e->type.oid == OID_FLOAT8)) {
        return false;
    }
    switch (e->kind) {
    case EXPR_CONST:
        step.op = OP_CONSTANT;
        step.constant = e->u.value != NULL ? word_of(e->u.value, (PhysType)step.phys) : step.constant;
        return e->u.value != NULL && emit(c, &step);
    case EXPR_COLUMN:
        step.op = OP_INPUT;
        step.input = c->inputs[e->u.column - 1];
        return emit(c, &step);
    case EXPR_AND: step.op = OP_BIT_AND; break;
    case EXPR_OR: step.op = OP_BIT_OR; break;
    case EXPR_NOT: step.op = OP_NOT; break;
    default:
        if (e->kind != EXPR_CALL || !operation_of(e, &step)) {
            return false;
        }
    }
    bool fits = compile(c, e->args[0], depth + 1);
    step.left = step.right = (uint8_t)(c->n - 1);
    for (uint32_t i = 1; fits && i < e->nargs; i++) {
        step.left = (uint8_t)(c->n - 1);
        fits = compile(c, e->args[i], depth + 1);
        step.right = (uint8_t)(c->n - 1);
        fits = fits && emit(c, &step);
    }
    return fits && (e->nargs > 1 || emit(c, &step));
}

PlScalar *pl_scalar_compile(Arena *arena, const Expr *e, const PlInput *inputs)
{
    Compiler c = {.inputs = inputs};
    PlScalar *scalar = compile(&c, e, 0) ? arena_alloc(arena, sizeof *scalar + c.n * sizeof(ScalarStep)) : NULL;
    if (scalar != NULL) {
        scalar->n = c.n;
        memcpy(scalar->steps, c.steps, c.n * sizeof(ScalarStep));
    }
    return scalar;
}

/* ---- evaluating ---- */

static inline bool on_doubles(ScalarOp op, double a, double b, Word *out)
{
    switch (op) {
    case OP_ADD: out->f = a + b; return isfinite(out->f);
    case OP_SUBTRACT: out->f = a - b; return isfinite(out->f);
    case OP_MULTIPLY: out->f = a * b; return isnormal(out->f);
    case OP_DIVIDE: out->f = isnormal(b) ? a / b : 0; return isnormal(out->f);
    case OP_EQ: out->i = a <= b && a >= b; break;
    case OP_NE: out->i = a < b || a > b; break;
    case OP_LT: out->i = a < b; break;
    case OP_LE: out->i = a <= b; break;
    case OP_GT: out->i = a > b; break;
    case OP_GE: out->i = a >= b; break;
    default: return false;
    }
    return !isunordered(a, b);
}

static inline bool on_integers(ScalarOp op, int64_t a, int64_t b, Word *out)
{
    switch (op) {
    case OP_ADD: return !__builtin_add_overflow(a, b, &out->i);
    case OP_SUBTRACT: return !__builtin_sub_overflow(a, b, &out->i);
    case OP_MULTIPLY: return !__builtin_mul_overflow(a, b, &out->i);
    case OP_DIVIDE: out->i = b > 0 ? a / b : 0; return b > 0;
    case OP_MODULO: out->i = b > 0 ? a % b : 0; return b > 0;
    case OP_EQ: out->i = a == b; return true;
    case OP_NE: out->i = a != b; return true;
    case OP_LT: out->i = a < b; return true;
    case OP_LE: out->i = a <= b; return true;
    case OP_GT: out->i = a > b; return true;
    case OP_GE: out->i = a >= b; return true;
    case OP_BIT_AND: out->i = a & b; return true;
    case OP_BIT_OR: out->i = a | b; return true;
    case OP_NOT: out->i = a == 0; return true;
    case OP_RESIZE: out->i = a; return true;
    case OP_TO_DOUBLE: out->f = (double)a; return true;
    default: return false;
    }
}

static inline bool is_in_range(Word w, PhysType phys)
{
    return phys == P_I32 ? w.i == (int32_t)w.i : phys != P_I16 || w.i == (int16_t)w.i;
}

bool pl_scalar_eval(const PlScalar *scalar, ExprParam *out)
{
    Word words[STEPS_MAX];
    Word last = {0};
    for (uint32_t i = 0; i < scalar->n; i++) {
        const ScalarStep *step = &scalar->steps[i];
        const ScalarOp op = (ScalarOp)step->op;
        if (op == OP_INPUT) {
            const ExprParam *v = &pl_input_cell(&step->input)->v;
            if (v->is_null) {
                return false;
            }
            last = word_of(&v->value, (PhysType)step->phys);
        } else if (op == OP_CONSTANT) {
            last = step->constant;
        } else if (step->of_doubles ? !on_doubles(op, words[step->left].f, words[step->right].f, &last)
                                    : !on_integers(op, words[step->left].i, words[step->right].i, &last) ||
                                          !is_in_range(last, (PhysType)step->phys)) {
            return false;
        }
        words[i] = last;
    }
    *out = (ExprParam){.value.i64 = last.i}; /* little-endian: the narrower members are its low bytes */
    return true;
}
