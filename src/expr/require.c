/*
 * expr/require.c: a condition that must hold, as a call of a function that no catalog has (see require.h).
 */
#include "expr/require.h"

#include "base/try.h"
#include "expr/expr_int.h"

static Status require(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        if (vec_is_null(args[0], row) || *(const uint8_t *)vec_at(args[0], row) == 0) {
            const Str message = strview_str(vec_at(args[1], row));
            fx->error_row = row;
            return err_set(fx->cx->err, ST_INSUFFICIENT_PRIVILEGE, "%.*s", (int)message.len, message.p);
        }
        vec_set_not_null(out, row);
        *(uint8_t *)vec_at(out, row) = 1;
    }
    return ST_OK;
}

static const Oid REQUIRE_ARGS[] = {OID_BOOL, OID_TEXT};
/* It is stable, so that it fails only for a row that comes to it, and not while constants are folded. */
static const FnRow REQUIRE = {.name = "require",
                              .src = "require",
                              .kind = 'f',
                              .volatility = 's',
                              .parallel = 's',
                              .language = 'i',
                              .nargs = ARRAY_LEN(REQUIRE_ARGS),
                              .rettype = OID_BOOL,
                              .args = REQUIRE_ARGS};
static const KernelDef REQUIRE_KERNEL = {.src = "require", .kernel = require, .flags = FN_READS_SETTINGS};
static const FnCall REQUIRE_CALL = {
    .fn = &REQUIRE,
    .def = &REQUIRE_KERNEL,
    .kernel = require,
    .nargs = ARRAY_LEN(REQUIRE_ARGS),
    .args = {{.oid = OID_BOOL, .typmod = -1, .phys = P_BOOL},
             {.oid = OID_TEXT, .collation = COLLATION_DEFAULT, .typmod = -1, .phys = P_STR}},
    .result = {.oid = OID_BOOL, .typmod = -1, .phys = P_BOOL}};

const FnCall *expr_require_call(void)
{
    return &REQUIRE_CALL;
}

Status expr_require(const ExprBuilder *b, const Expr *condition, const char *message, const Expr **out)
{
    return expr_judge(b, &REQUIRE_CALL, condition, message, out);
}

Status expr_judge(const ExprBuilder *b, const FnCall *function, const Expr *condition, const char *message,
                  const Expr **out)
{
    const ValueType boolean = value_type_of(OID_BOOL), text = value_type_of(OID_TEXT);
    const ExprCall call = {.call = *function};
    const Expr *args[] = {condition, NULL};
    StrView view;
    if (!heap_str(b->arena, message, strlen(message), &view)) {
        return ctx_nomem(b->cx, strlen(message));
    }
    TRY(expr_const_shared(b, &text, &view, -1, &args[1]));
    return expr_call_node(b, EXPR_CALL, EXPR_FORM_FUNCTION, &call, &boolean, args, ARRAY_LEN(args), -1, out);
}
