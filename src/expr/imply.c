/*
 * expr/imply.c: do conditions imply a predicate? What decides whether a partial index has every row that a query wants.
 *
 * The test is sound and not complete (PostgreSQL's predtest.c): "no" means only that nothing was found. It knows
 *   - the same expression;
 *   - AND and OR on either side;
 *   - x IS NOT NULL, from any condition that is not true for a NULL x;
 *   - comparisons of one column with constants: x < 5 implies x < 10, x IN (1, 2) implies x <> 3. Constants are compared as index keys,
 *     so their order is that of the type.
 * Parameters are unknown.
 */
#include "base/try.h"
#include "base/work.h"
#include "expr/fold.h"
#include "expr/pred.h"
#include "os/thread.h"
#include "types/array/array.h"

enum { LIST_MAX = 100 }; /* longer lists are not looked through */

/* ---- comparisons with constants ---- */

typedef struct Constants {
    Str keys[LIST_MAX];
    uint32_t n;
    bool has_null; /* x = NULL is never true, and x <> NULL neither */
    const Collator *collator; /* that the keys are made by */
} Constants;

/* Integers of all widths compare as bigint. */
static Oid compared_type(Oid type)
{
    return type == OID_INT2 || type == OID_INT4 ? OID_INT8 : type;
}

static Status add_constant(const ExprBuilder *b, const ValueType *type, const void *value, Constants *io)
{
    StrBuf sb;
    ValueType t = *type;
    int64_t wide;
    if (compared_type(t.oid) != t.oid) {
        wide = t.oid == OID_INT2 ? (int16_t)load_u16(value) : (int32_t)load_u32(value);
        t = value_type_of(OID_INT8);
        value = &wide;
    }
    t.collator = io->collator;
    strbuf_init(&sb, b->cx->budget);
    type_key(&t, value, &sb);
    char *copy = sb.failed ? NULL : arena_strndup(b->arena, sb.len > 0 ? sb.p : "", sb.len);
    io->keys[io->n++] = (Str){copy, sb.len};
    strbuf_done(&sb);
    return copy != NULL ? ST_OK : ctx_nomem(b->cx, sizeof(ExprValue));
}

/* The constants that a bound compares with, as keys; *out_type 0: not known, or too many. */
static Status constants_of(const ExprBuilder *b, const ExprBound *bound, Constants *out, Oid *out_type)
{
    out->n = 0;
    out->has_null = false;
    *out_type = 0;
    if (bound->value == NULL || !expr_is_const(bound->value) || expr_is_null_const(bound->value)) {
        return ST_OK;
    }
    if (bound->kind != EXPR_BOUND_IN) {
        *out_type = type_has_key(bound->value->type.oid) ? bound->value->type.oid : 0;
        return *out_type != 0 ? add_constant(b, &bound->value->type, bound->value->u.value, out) : ST_OK;
    }
    ArrayView a;
    array_view(&bound->value->u.value->str, &a);
    ValueType t = value_type_of(a.elem);
    if (a.n > LIST_MAX || !type_has_key(a.elem)) {
        return ST_OK;
    }
    for (uint32_t i = 0; i < a.n; i++) {
        uint64_t value[2] VALUE_ALIGNED;
        if (array_is_null(&a, i)) {
            out->has_null = true;
            continue;
        }
        array_element(&a, i, value);
        TRY(add_constant(b, &t, value, out));
    }
    *out_type = a.elem;
    return ST_OK;
}

static int compare_keys(Str a, Str b)
{
    int c = memcmp(a.p, b.p, a.len < b.len ? a.len : b.len);
    return c != 0 ? c : (a.len > b.len) - (a.len < b.len);
}

static bool is_among(Str key, const Constants *c)
{
    for (uint32_t i = 0; i < c->n; i++) {
        if (compare_keys(key, c->keys[i]) == 0) {
            return true;
        }
    }
    return false;
}

/* Does `x = value` imply what the bound says? */
static bool value_fits(Str value, ExprBoundKind kind, const Constants *c)
{
    int order = c->n == 1 ? compare_keys(value, c->keys[0]) : 0;
    switch (kind) {
    case EXPR_BOUND_LT: return order < 0;
    case EXPR_BOUND_LE: return order <= 0;
    case EXPR_BOUND_GE: return order >= 0;
    case EXPR_BOUND_GT: return order > 0;
    case EXPR_BOUND_EQ:
    case EXPR_BOUND_IN: return is_among(value, c);
    default: return false;
    }
}

/* x <known> k implies x <wanted> w; with `differs` x <> each of w. */
static bool bound_implies(ExprBoundKind known, const Constants *k, ExprBoundKind wanted, const Constants *w,
                          bool differs)
{
    bool below = known == EXPR_BOUND_LT || known == EXPR_BOUND_LE;
    bool all = true;
    if (known == EXPR_BOUND_EQ || known == EXPR_BOUND_IN) {
        for (uint32_t i = 0; i < k->n; i++) {
            all &= value_fits(k->keys[i], wanted, w) != differs;
        }
        return all;
    }
    if (!below && known != EXPR_BOUND_GE && known != EXPR_BOUND_GT) {
        return false;
    }
    if (!differs && (below ? wanted != EXPR_BOUND_LT && wanted != EXPR_BOUND_LE
                           : wanted != EXPR_BOUND_GT && wanted != EXPR_BOUND_GE)) {
        return false;
    }
    /* The end of the known range may touch that of the wanted one where one of them leaves it out, or both have it. */
    bool open = known == EXPR_BOUND_LT || known == EXPR_BOUND_GT;
    bool touch = open || (!differs && (wanted == EXPR_BOUND_LE || wanted == EXPR_BOUND_GE));
    for (uint32_t i = 0; i < w->n; i++) {
        int order = compare_keys(k->keys[0], w->keys[i]) * (below ? 1 : -1);
        all &= order < 0 || (order == 0 && touch);
    }
    return all;
}

typedef struct Subject {
    ColumnId id;
    uint32_t n;
} Subject;

static void note_subject(void *arg, const Expr *column)
{
    Subject *s = arg;
    s->n += s->n == 0 || s->id != column->u.column;
    s->id = column->u.column;
}

static bool is_subject(void *arg, ColumnId id)
{
    return *(const ColumnId *)arg == id;
}

/* One condition without AND and OR, and one such part of the predicate. */
static Status atom_implies(const ExprBuilder *b, const Expr *cond, const Expr *part, bool *out)
{
    Subject s = {.n = 0};
    ExprBound known, wanted;
    Constants k, w;
    Oid known_type, wanted_type;
    bool found = false, differs = false;
    TRY(expr_equal(cond, part, b->cx->err, out));
    TRY(expr_columns(part, note_subject, &s, b->cx->err));
    if (*out || s.n != 1) {
        return ST_OK;
    }
    TRY(expr_index_bound(b, part, s.id, NULL, NULL, &found, &wanted));
    if (found && wanted.kind == EXPR_BOUND_NOT_NULL) {
        *out = expr_rejects_nulls(cond, is_subject, &s.id);
        return ST_OK;
    }
    if (!found) { /* x <> 5 bounds nothing, but x = 5 does */
        const Expr *opposite;
        TRY(expr_negate(b, part, &opposite));
        TRY(expr_index_bound(b, opposite, s.id, NULL, NULL, &found, &wanted));
        differs = true;
        found &= wanted.kind == EXPR_BOUND_EQ || wanted.kind == EXPR_BOUND_IN;
    }
    if (!found || !wanted.exact) {
        return ST_OK;
    }
    TRY(expr_index_bound(b, cond, s.id, NULL, NULL, &found, &known));
    if (!found || !expr_bound_fits(&known, wanted.collator)) {
        return ST_OK;
    }
    k.collator = w.collator = wanted.collator;
    TRY(constants_of(b, &wanted, &w, &wanted_type));
    TRY(constants_of(b, &known, &k, &known_type));
    *out = wanted_type != 0 && compared_type(wanted_type) == compared_type(known_type) && !(differs && w.has_null) &&
           bound_implies(known.kind, &k, wanted.kind, &w, differs);
    return ST_OK;
}

/* ---- logic ---- */

static Status one_implies(const ExprBuilder *b, const Expr *cond, const Expr *part, bool *out)
{
    *out = false;
    if (cond->kind == EXPR_AND) {
        return expr_implies(b, cond->args, cond->nargs, part, out);
    }
    if (cond->kind != EXPR_OR) {
        return part->kind != EXPR_OR ? atom_implies(b, cond, part, out) : expr_equal(cond, part, b->cx->err, out);
    }
    *out = true;
    for (uint32_t i = 0; i < cond->nargs && *out; i++) {
        TRY(expr_implies(b, &cond->args[i], 1, part, out));
    }
    return ST_OK;
}

Status expr_implies(const ExprBuilder *b, const Expr *const *conds, uint32_t n, const Expr *part, bool *out)
{
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(b->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    TRY(ctx_work(b->cx, WORK_NODE));
    *out = expr_is_true(part);
    if (part->kind == EXPR_AND) {
        *out = true;
        for (uint32_t i = 0; i < part->nargs && *out; i++) {
            TRY(expr_implies(b, conds, n, part->args[i], out));
        }
        return ST_OK;
    }
    for (uint32_t i = 0; part->kind == EXPR_OR && i < part->nargs && !*out; i++) {
        TRY(expr_implies(b, conds, n, part->args[i], out));
    }
    for (uint32_t i = 0; i < n && !*out; i++) {
        TRY(one_implies(b, conds[i], part, out));
    }
    return ST_OK;
}
