/*
 * exec/shard/late_errors.c: see late_errors.h.
 *
 * The variant fails by expr_require with the kept message, so the groups need to know nothing of this.
 */
#include "exec/shard/late_errors.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "base/try.h"
#include "bind/derive/functions_used.h"
#include "bind/ship/replace.h"
#include "expr/failure.h"
#include "expr/require.h"
#include "types/user_fn.h"

/* Both arrays have the values, and then the inputs. NULL = it has not failed. */
typedef struct LateErrors {
    const Error **errors;
    const Expr **raisers;
    Fragment variant;
} LateErrors;

static uint32_t count_places(const OpCall *c)
{
    return c->plan->values.n + c->plan->fragment->n_inputs;
}

/* ---- which errors can wait ---- */

/* Those that say nothing about the transaction, the connection or the server. */
static bool is_error_of_value(Status st)
{
    static const char *const others[] = {"08", "23", "25", "40", "53", "55P03", "57", "58", "72", "XX"};
    for (size_t i = 0; i < ARRAY_LEN(others); i++) {
        if (strncmp(status_sqlstate(st), others[i], strlen(others[i])) == 0) {
            return false;
        }
    }
    return true;
}

static bool cannot_write(const FnRow *fn)
{
    return fn->volatility != 'v' || user_fn(fn) == NULL;
}

/* Nothing undoes what a computation has written or locked before it failed. */
static bool may_have_written(const OpCall *c)
{
    const Exec *e = c->op->exec;
    const SplitStatement *split = e->plan->statement->split;
    for (uint32_t i = 0; split != NULL && i < split->n_remotes; i++) {
        const Physical *node = split->remotes[i];
        if (node != c->op->node && node != e->plan->root &&
            (node->kind != PHYSICAL_REMOTE || !node->u.remote->call.fragment->statement->read_only)) {
            return true;
        }
    }
    return expr_count_effects(e->cx) != c->n_written || !logical_calls_only(e->plan->statement, cannot_write);
}

/* ---- keeping them ---- */

static bool make_room(OpCall *c)
{
    const LateErrors empty = {.errors = ARENA_ARRAY(&c->arena, const Error *, count_places(c)),
                              .raisers = ARENA_ARRAY(&c->arena, const Expr *, count_places(c))};
    c->late = empty.errors != NULL && empty.raisers != NULL ? arena_copy(&c->arena, &empty, sizeof empty) : NULL;
    return c->late != NULL;
}

/* Builds an expression of `type`, or a condition if that is NULL, whose evaluation fails with `message`. */
static Status make_raiser(OpCall *c, const char *message, const ValueType *type, const Expr **out)
{
    const ExprBuilder b = {.cx = c->op->exec->cx, .arena = &c->arena, .registry = c->op->exec->env->registry};
    const ValueType boolean = value_type_of(OID_BOOL);
    const Expr *null = NULL;
    TRY(expr_const_null(&b, &boolean, &null));
    TRY(expr_require(&b, null, message, out));
    if (type == NULL) {
        return ST_OK;
    }
    TRY(expr_const_null(&b, type, &null));
    const Expr *const arms[] = {*out, null, null};
    return expr_case(&b, false, arms, ARRAY_LEN(arms), -1, out);
}

static Status keep(OpCall *c, uint32_t place, const ValueType *type, Status st)
{
    Error *err = c->op->exec->cx->err;
    const bool can_wait =
        err->status == st && is_error_of_value(st) && c->plan->fragment->bytes.p != NULL && !may_have_written(c);
    Error *kept = can_wait ? ARENA_NEW(&c->arena, Error) : NULL;
    if (kept == NULL || (c->late == NULL && !make_room(c))) {
        return st;
    }
    err_copy(kept, err);
    err_clear(err);
    c->late->errors[place] = kept;
    return make_raiser(c, kept->message, type, &c->late->raisers[place]);
}

Status late_errors_keep_value(OpCall *c, uint32_t value, Status st)
{
    return keep(c, value, &c->plan->values.exprs[value]->type, st);
}

Status late_errors_keep_input(OpCall *c, uint32_t input, Status st)
{
    return keep(c, c->plan->values.n + input, NULL, st);
}

const Error *late_error_of_value(const OpCall *c, uint32_t value)
{
    return c->late != NULL ? c->late->errors[value] : NULL;
}

const Error *late_error_of_input(const OpCall *c, uint32_t input)
{
    return c->late != NULL ? c->late->errors[c->plan->values.n + input] : NULL;
}

/* ---- the variant ---- */

static const Expr *raiser_of_input(const void *call, const char *name)
{
    const OpCall *c = call;
    for (uint32_t i = 0; i < c->plan->fragment->n_inputs; i++) {
        if (strcmp(c->plan->fragment->inputs[i].name, name) == 0) {
            return c->late->raisers[c->plan->values.n + i];
        }
    }
    return NULL;
}

Status late_errors_vary_fragment(OpCall *c)
{
    ASSERT(c->late != NULL);
    Ctx *cx = c->op->exec->cx;
    Fragment *variant = &c->late->variant;
    StrBuf bytes;
    *variant = *c->plan->fragment;
    strbuf_init(&bytes, cx->budget);
    const Status st =
        ship_put_replacing(cx, variant->statement, &(ShipReplacements){c->late->raisers, raiser_of_input, c}, &bytes);
    variant->bytes = (Str){st != ST_OK || bytes.failed ? NULL : arena_copy(&c->arena, bytes.p, bytes.len), bytes.len};
    strbuf_done(&bytes);
    if (variant->bytes.p == NULL) {
        return st != ST_OK ? st : ctx_nomem(cx, variant->bytes.len);
    }
    variant->hash = XXH3_64bits(variant->bytes.p, variant->bytes.len);
    c->fragment = variant;
    return ST_OK;
}

Status late_errors_restore(const OpCall *c, Status st)
{
    Error *err = c->op->exec->cx->err;
    for (uint32_t i = 0; st == ST_INSUFFICIENT_PRIVILEGE && c->late != NULL && i < count_places(c); i++) {
        const Error *kept = c->late->errors[i];
        if (kept != NULL && err->message != NULL && strcmp(kept->message, err->message) == 0) {
            err_copy(err, kept);
            return kept->status;
        }
    }
    return st;
}
