/*
 * ddl/routine/function.c: CREATE and ALTER of functions and procedures.
 */
#include "catalog/objects/record_domain.h"
#include "catalog/rights/parameter.h"
#include "catalog/shard/oid_tape.h"
#include "catalog/upgrade/features.h"
#include "catalog/upgrade/functions.h"
#include "ddl/routine/routine_ddl.h"
#include "parse/parse.h"
#include "session/routine.h"
#include "types/extensions/extension.h"
#include "types/srf.h"

enum { DEFAULT_ROWS = 1000, COST_OF_KERNEL = 1, COST_OF_BODY = 100 };

static Status invalid(Ddl *d, const char *message)
{
    return ddl_fail(d, -1, ST_INVALID_FUNCTION_DEFINITION, "%s", message);
}

/* ---- the language and the result ---- */

static Status read_language(Ddl *d, const AstCreateFunctionStmt *q, const AstDefElem *option, Oid *out_language)
{
    Str name = STR_LIT("sql");
    CatRow row;
    if (option == NULL && q->sql_body == NULL) {
        return invalid(d, "no language specified");
    }
    TRY(option != NULL ? ddl_option_text(d, option, &name) : ST_OK);
    const HeapValue key = cat_str(name);
    TRY(cat_find_one(d->cx, d->v, pg_language_name_index, &key, 1, &row));
    if (row.values == NULL) {
        return ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "language \"%s\" does not exist", name.p);
    }
    if (row.values[pg_language_lanpltrusted].u8 == 0 && !d->s->superuser) {
        return ddl_fail(d, -1, ST_INSUFFICIENT_PRIVILEGE, "permission denied for language %s", name.p);
    }
    TRY(catalog_may_use_language(d->cx, d->v, name));
    *out_language = cat_get_oid(&row.values[pg_language_oid]);
    return ST_OK;
}

/* A node of an earlier release would not check such a result. */
static Status admit_record_domain(Ddl *d, Oid type)
{
    CatObject base = {0};
    Oid oid = 0;
    TRY(catalog_below_domains(d->cx, d->v, type, &oid));
    TRY(oid != type ? catalog_object(d->cx, d->v, CAT_TYPE, oid, &base) : ST_OK);
    return base.relation != 0 ? catalog_require_format(d->v->catalog, feature_format(FEATURE_VIEW_ROW_COLUMNS),
                                                       "a result of a domain over type", base.name, d->cx->err)
                              : ST_OK;
}

static Status read_result(Ddl *d, const AstCreateFunctionStmt *q, RoutineNew *io)
{
    Oid type = io->output != 0 ? io->output : q->is_procedure ? OID_VOID : 0;
    TRY(q->return_type != NULL ? routine_type(d, q->return_type, &type) : ST_OK);
    if (type == 0) {
        return invalid(d, "function result type must be specified");
    }
    if (io->output != 0 && type != io->output) {
        char name[TYPE_NAME_BYTES];
        type_name_text(io->output, name);
        return ddl_fail(d, -1, ST_INVALID_FUNCTION_DEFINITION,
                        "function result type must be %s because of OUT parameters", name);
    }
    io->row[pg_proc_prorettype] = cat_oid(type);
    TRY(admit_record_domain(d, type));
    return routine_check_polymorphic(d, io, type, "result");
}

static bool is_kernel_language(Oid language)
{
    return language == OID_LANGUAGE_INTERNAL || language == OID_LANGUAGE_C;
}

static bool takes_pseudo_type(Oid language, Oid type, bool is_result)
{
    const TypeRow *row = type_by_oid(type);
    if (is_kernel_language(language) || row == NULL || row->kind != 'p' || bind_is_polymorphic(type)) {
        return true;
    }
    if (language == OID_LANGUAGE_SQL) {
        return is_result && (type == OID_RECORD || type == OID_VOID);
    }
    return type == OID_RECORD || (is_result && (type == OID_VOID || type == OID_TRIGGER || type == OID_EVENT_TRIGGER));
}

static Status check_pseudo_type(Ddl *d, Oid language, Oid type, bool is_result)
{
    char name[TYPE_NAME_BYTES];
    if (takes_pseudo_type(language, type, is_result)) {
        return ST_OK;
    }
    type_name_text(type, name);
    return language == OID_LANGUAGE_SQL
               ? ddl_fail(d, -1, ST_INVALID_FUNCTION_DEFINITION, "SQL functions cannot %s type %s",
                          is_result ? "return" : "have arguments of", name)
               : ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "PL/pgSQL functions cannot %s type %s",
                          is_result ? "return" : "accept", name);
}

static Status check_pseudo_types(Ddl *d, const RoutineNew *r, Oid language)
{
    TRY(check_pseudo_type(d, language, cat_get_oid(&r->row[pg_proc_prorettype]), true));
    for (uint32_t i = 0; i < r->n_inputs; i++) {
        TRY(check_pseudo_type(d, language, r->inputs[i], false));
    }
    return ST_OK;
}

/* ---- the body ---- */

/* No library is loaded: LANGUAGE C declares a kernel of a built-in extension once more, such as unaccent as IMMUTABLE. */
static Status read_library(Ddl *d, const AstNames *parts, RoutineNew *io)
{
    const Extension *x = extension_of_library(parts->items[0]);
    if (x == NULL) {
        return ddl_unsupported(d, -1, "LANGUAGE C");
    }
    TRY(catalog_require_format(d->v->catalog, x->format, "extension", x->name, d->cx->err));
    io->row[pg_proc_probin] = cat_str(parts->items[0]);
    io->row[pg_proc_prosrc] = parts->count > 1 ? cat_str(parts->items[1]) : io->row[pg_proc_proname];
    return ST_OK;
}

static Status read_source(Ddl *d, const AstCreateFunctionStmt *q, const AstDefElem *as, RoutineNew *io)
{
    const Oid language = cat_get_oid(&io->row[pg_proc_prolang]);
    if ((as == NULL) == (q->sql_body == NULL)) {
        return invalid(d, as == NULL ? "no function body specified" : "duplicate function body specified");
    }
    if (as == NULL) {
        return language == OID_LANGUAGE_SQL ? routine_read_sql_body(d, q->sql_body, io)
                                            : invalid(d, "inline SQL function body only valid for language SQL");
    }
    const AstNames *parts = &AST_CAST(as->arg, Name, NAME)->names;
    if (language == OID_LANGUAGE_C) {
        return read_library(d, parts, io);
    }
    if (parts->count != 1) {
        return ddl_fail(d, -1, ST_INVALID_FUNCTION_DEFINITION, "only one AS item needed for language \"%s\"",
                        language == OID_LANGUAGE_SQL        ? "sql"
                        : language == OID_LANGUAGE_INTERNAL ? "internal"
                                                            : "plpgsql");
    }
    const bool is_own_name = language == OID_LANGUAGE_INTERNAL && parts->items[0].len == 0;
    io->row[pg_proc_prosrc] = is_own_name ? io->row[pg_proc_proname] : cat_str(parts->items[0]);
    return ST_OK;
}

/* Is it safe to give the kernel of `built_in` the values that `u` takes? */
static bool fits_kernel(const UserFn *u, const FnRow *built_in)
{
    const TypeRow *result = type_by_oid(built_in->rettype);
    const uint8_t needed = built_in->flags & FN_STRICT;
    bool fits = u->row.nargs == built_in->nargs && (u->row.flags & needed) == needed && u->row.rettype == result->oid &&
                ((u->row.flags ^ built_in->flags) & FN_RETSET) == 0 && built_in->all_args == NULL &&
                u->row.all_args == NULL && built_in->kind == 'f';
    for (uint32_t i = 0; fits && i < built_in->nargs; i++) {
        const CastRow *cast = cast_find(u->row.args[i], built_in->args[i]);
        fits = u->row.args[i] == built_in->args[i] ||
               (cast != NULL && cast->method == 'b' && !oid_is_of_extension(cast->target));
    }
    return fits;
}

/*
 * A kernel trusts its arguments, so the function must be declared like one of those that have it: the built-in ones, or
 * those of the extension that it belongs to or names as its library.
 */
static Status check_internal(Ddl *d, const HeapValue *row)
{
    const Oid oid = cat_get_oid(&row[pg_proc_oid]);
    const bool has_library = cat_get_oid(&row[pg_proc_prolang]) == OID_LANGUAGE_C;
    const Extension *x = has_library                ? extension_of_library(cat_get_str(&row[pg_proc_probin]))
                         : oid_is_of_extension(oid) ? extension_of(oid)
                                                    : NULL;
    const FnRow *known = x != NULL ? x->functions : fn_rows;
    const uint32_t n_known = x != NULL ? x->n_functions : fn_row_count;
    const UserFn *u = NULL;
    bool is_known = false;
    TRY(catalog_routine_of_row(d->cx, d->v, row, &u));
    for (uint32_t i = 0; i < n_known; i++) {
        const FnRow *fn = &known[i];
        const bool has_it = strcmp(fn->src, u->row.src) == 0;
        if (has_it && fits_kernel(u, fn) && !u->switches_context && u->row.kind == 'f') {
            return catalog_require_function(d->v->catalog, d->bind.registry, fn->oid, d->cx->err);
        }
        is_known |= has_it;
    }
    if (!is_known) {
        return ddl_fail(d, -1, ST_UNDEFINED_FUNCTION, "there is no built-in function named \"%s\"", u->row.src);
    }
    const Status st =
        ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "this declaration of \"%s\" is not supported", u->row.src);
    err_detail(d->cx->err, "Types and STRICT must be as for the built-in function, without SET or SECURITY DEFINER.");
    return st;
}

/* A position in the body becomes one in the statement, if that has the body as it is. */
static void move_position(Ddl *d, Str body)
{
    Error *err = d->cx->err;
    const char *at = body.len > 0 ? memmem(d->text.p, d->text.len, body.p, body.len) : NULL;
    if (err->position > 0) {
        err->position =
            at != NULL ? err->position - 1 + parse_position(d->text.p, d->text.len, (int32_t)(at - d->text.p)) : 0;
    }
}

static Status validate(Ddl *d, const RoutineNew *r, Oid oid)
{
    const Oid language = catalog_routine_language(r->row);
    if (is_kernel_language(language)) {
        return check_internal(d, r->row);
    }
    const bool has_text = language != OID_LANGUAGE_NATIVE;
    if (tape_replays(d->v) || (has_text && !setting_on(d->s->settings, SETTING_check_function_bodies))) {
        return ST_OK;
    }
    const Status st = routine_validate(d->s, oid);
    if (st != ST_OK) {
        move_position(d, cat_get_str(&r->row[pg_proc_prosrc]));
    }
    return st;
}

/* ---- the statements ---- */

static void set_estimates(Oid language, HeapValue *row)
{
    if (row[pg_proc_procost].f32 == 0) {
        row[pg_proc_procost] = cat_float4(is_kernel_language(language) ? COST_OF_KERNEL : COST_OF_BODY);
    }
    if (row[pg_proc_prorows].f32 == 0 && row[pg_proc_proretset].u8 != 0) {
        row[pg_proc_prorows] = cat_float4(DEFAULT_ROWS);
    }
}

Status ddl_create_function(Ddl *d, const AstCreateFunctionStmt *q)
{
    RoutineNew *r = ARENA_NEW(d->cx->arena, RoutineNew);
    RoutineSource source = {0};
    Oid language = 0, oid = 0;
    TRY(r != NULL ? routine_begin(d, &q->name, q->is_procedure ? 'p' : 'f', r) : ctx_nomem(d->cx, sizeof *r));
    r->row[pg_proc_proretset] = cat_bool(q->return_type != NULL && q->return_type->setof);
    TRY(routine_read_options(d, &q->options, r->row, &source));
    TRY(read_language(d, q, source.language, &language));
    r->row[pg_proc_prolang] = cat_oid(language);
    set_estimates(language, r->row);
    TRY(routine_read_parameters(d, &q->params, r));
    TRY(read_result(d, q, r));
    TRY(read_source(d, q, source.as, r));
    TRY(check_pseudo_types(d, r, language));
    TRY(routine_store(d, r, q->replace, &oid));
    TRY(routine_body_depends(d, r, oid));
    return validate(d, r, oid);
}

Status ddl_alter_function(Ddl *d, const AstAlterFunctionStmt *q)
{
    HeapValue now[CAT_COLUMNS_MAX];
    CatRow row;
    TRY(object_open_owned(d, q->kind, &q->function->node, false, LOCK_EXCLUSIVE, &row));
    const Oid oid = cat_get_oid(&row.values[pg_proc_oid]);
    if (row.values[pg_proc_prokind].u8 == 'a') {
        const char *name = routine_name_text(d, &q->function->name);
        return name != NULL ? ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "\"%s\" is an aggregate function", name)
                            : ST_OUT_OF_MEMORY;
    }
    TRY(routine_may_redefine(d, row.values));
    memcpy(now, row.values, (pg_proc_proacl + 1) * sizeof *now);
    TRY(routine_read_options(d, &q->actions, now, NULL));
    TRY(is_kernel_language(catalog_routine_language(now)) ? check_internal(d, now) : ST_OK);
    session_routines_changed(d->s);
    TRY(cat_update(d->cx, d->v, CAT_pg_proc, &row, now));
    return routine_touch_indexes(d, oid);
}
