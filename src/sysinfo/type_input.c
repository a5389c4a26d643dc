/*
 * sysinfo/type_input.c: functions on the names of types and their input: pg_input_is_valid, pg_input_error_info,
 * jsonb_populate_record_valid, to_regtypemod and pg_basetype.
 */
#include "bind/bind.h"
#include "expr/failure.h"
#include "expr/fold.h"
#include "parse/parse.h"
#include "sysinfo/sysinfo_int.h"
#include "types/json/json_populate.h"
#include "types/srf.h"

enum { PROC_INPUT_ERROR_INFO = 16120 };

static BindEnv bind_env(const SysRow *r, const BindCatalog *catalog)
{
    return (BindEnv){.catalog = catalog, .registry = r->fx->call->registry, .facts = r->fx->facts};
}

static Status type_named(SysRow *r, Str name, ValueType *out)
{
    const BindCatalog catalog = bind_catalog(r->view);
    const BindEnv env = bind_env(r, &catalog);
    const char *text = arena_strndup(r->cx->arena, name.p, name.len);
    AstTypeName *type = NULL;
    Status st = text != NULL ? parse_type_name(NULL, r->cx, text, name.len, &type) : ctx_nomem(r->cx, name.len);
    st = st == ST_OK ? bind_type(r->cx, &env, type, out) : st;
    r->cx->err->position = 0; /* in a text that is not the statement */
    return st;
}

/* As a literal that is assigned to a column of the type. */
static Status read_value(SysRow *r, Str text, const ValueType *type)
{
    const BindCatalog catalog = bind_catalog(r->view);
    const BindEnv env = bind_env(r, &catalog);
    const ExprBuilder builder = {r->cx, r->cx->arena, env.registry};
    const Expr *e = NULL;
    TRY(bind_literal(r->cx, &env, text, type, &e));
    return expr_is_const(e) ? ST_OK : expr_fold_now(&builder, r->fx->facts, e, &e);
}

/*
 * *out_refusal is why the type does not take the text, with the details in the error, or ST_OK. A routine that a domain's
 * check calls may have done anything before it failed, so only the violation of the check itself counts. The checks
 * of a composite type's fields run while its text is read, and their errors count only if they have had no effects.
 */
static Status try_text(SysRow *r, Str text, ValueType type, Status *out_refusal)
{
    ValueType base = type;
    base.domain = type_has_domain(&type) ? 0 : type.domain;
    const uint64_t n_effects = expr_count_effects(r->cx);
    Status st = read_value(r, text, &base);
    const char *class = r->cx->err->sqlstate;
    bool is_soft = st != ST_OK && st != ST_INSUFFICIENT_PRIVILEGE && expr_count_effects(r->cx) == n_effects &&
                   (memcmp(class, "22", 2) == 0 || memcmp(class, "23", 2) == 0 || memcmp(class, "42", 2) == 0 ||
                    st == ST_INVALID_SCHEMA_NAME || st == ST_PROGRAM_LIMIT_EXCEEDED);
    if (st == ST_OK && type_has_domain(&type)) {
        st = read_value(r, text, &type);
        is_soft = st != ST_OK && r->cx->err->datatype_name != NULL && r->cx->err->context == NULL;
    }
    *out_refusal = st;
    return is_soft ? ST_OK : st;
}

static Status try_input(SysRow *r, Str text, Str type_name, Status *out_refusal)
{
    ValueType type;
    TRY(type_named(r, type_name, &type));
    return try_text(r, text, type, out_refusal);
}

/* The domains are checked on the text of the row. */
SYS_FN(populates_record)
{
    const ValueType *type = fn_arg_type(r->fx->call, 0);
    StrView record;
    Status refusal = json_populate_unchecked(r->fx, r->args[0], r->args[1], &record);
    TRY(refusal != ST_OK && memcmp(status_sqlstate(refusal), "22", 2) != 0 ? refusal : ST_OK);
    if (refusal == ST_OK && type->domain != 0 && r->args[1] != NULL) {
        TRY(type_out(r->fx, type, &record, &r->text));
        TRY(r->text.failed ? ctx_nomem(r->cx, r->text.len) : try_text(r, strbuf_str(&r->text), *type, &refusal));
    }
    err_clear(r->cx->err);
    r->value.b = refusal == ST_OK;
    return ST_OK;
}

SYS_FN(input_is_valid)
{
    Status refusal = ST_OK;
    TRY(try_input(r, sys_str(r, 0), sys_str(r, 1), &refusal));
    err_clear(r->cx->err);
    r->value.b = refusal == ST_OK;
    return ST_OK;
}

static Status input_error_info(FnCtx *fx, SrfState *state, const void *const *values)
{
    Error *err = fx->cx->err;
    Status refusal = ST_OK;
    SysRow r;
    StrView views[4];
    const void *row[ARRAY_LEN(views)] = {0};
    TRY(sys_begin(fx, &r));
    TRY(try_input(&r, strview_str(values[0]), strview_str(values[1]), &refusal));
    if (refusal != ST_OK) {
        catalog_name_types(r.cx, r.view, err);
    }
    const char *texts[] = {err->message, err->detail, err->hint, err->sqlstate};
    for (size_t i = 0; i < ARRAY_LEN(texts) && refusal != ST_OK; i++) {
        const bool is_kept = texts[i] != NULL && heap_str(fx->arena, texts[i], strlen(texts[i]), &views[i]);
        row[i] = is_kept ? &views[i] : NULL;
    }
    err_clear(err);
    return refusal == ST_OK || row[0] != NULL ? srf_add(fx, state, row) : ctx_nomem(fx->cx, 0);
}

SYS_FN(to_typmod)
{
    ValueType type;
    const Status st = type_named(r, sys_str(r, 0), &type);
    if (st == ST_UNDEFINED_OBJECT || st == ST_INVALID_SCHEMA_NAME) {
        err_clear(r->cx->err);
        return sys_null(r);
    }
    r->value.i32 = st != ST_OK || type_has_domain(&type) ? -1 : type.typmod;
    return st;
}

SYS_FN(base_type)
{
    CatRow type;
    for (Oid at = sys_oid(r, 0); at != 0; at = cat_get_oid(&type.values[pg_type_typbasetype])) {
        r->value.oid = at;
        TRY(sys_find(r, pg_type_oid_index, at, &type));
        if (type.values == NULL) {
            return sys_null(r);
        }
    }
    return r->value.oid != 0 ? ST_OK : sys_null(r);
}

static const KernelDef kernels[] = {
    SYS("pg_input_is_valid", input_is_valid, FN_READS_CATALOG),
    SYS("jsonb_populate_record_valid", populates_record, FN_READS_CATALOG | FN_READS_CLOCK | FN_READS_SETTINGS),
    SYS("to_regtypemod", to_typmod, FN_READS_CATALOG | FN_ANY_ROLE),
    SYS("pg_basetype", base_type, FN_READS_CATALOG),
};
static const SrfDef srfs[] = {{.fn = PROC_INPUT_ERROR_INFO, .rows = input_error_info, .flags = FN_READS_CATALOG}};
const SysList sys_type_input_list = {kernels, ARRAY_LEN(kernels), srfs, ARRAY_LEN(srfs)};
