/*
 * catalog/objects/routine.c: users' functions, operators and casts from the rows of their catalogs (routine.h).
 *
 * A cache entry has the rows of one name, copied into its arena. They become UserFns only for whoever asks, so that an
 * entry depends on nothing but its own rows.
 */
#include "catalog/objects/routine.h"

#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/objects/values.h"
#include "catalog/rights/authorship.h"
#include "catalog/rights/role_rights.h"
#include "types/extensions/extension.h"

/* ---- values of columns ---- */

static const char *text_of(Ctx *cx, const HeapValue *value)
{
    const Str text = cat_get_str(value);
    return arena_strndup(cx->arena, text.p, text.len);
}

Status catalog_array_value(Ctx *cx, Oid element, int32_t lower, const void *items, uint32_t n, HeapValue *out)
{
    return cat_vector(cx, element, lower, items, phys_bytes((PhysType)value_type_of(element).phys), n, out);
}

Status catalog_text_array(Ctx *cx, const HeapValue *value, const char ***out_texts, uint32_t *out_n)
{
    const ArrayView a = cat_get_array(value);
    const char **texts = ARENA_ARRAY(cx->arena, const char *, a.n + 1U);
    if (texts == NULL) {
        return ctx_nomem(cx, a.n * sizeof *texts);
    }
    for (uint32_t i = 0; i < a.n; i++) {
        StrView item;
        array_element(&a, i, &item);
        texts[i] = arena_strndup(cx->arena, strview_ptr(&item), item.len);
        if (texts[i] == NULL) {
            return ctx_nomem(cx, item.len);
        }
    }
    *out_texts = texts;
    *out_n = a.n;
    return ST_OK;
}

Status catalog_parameter_type(Ctx *cx, CatView *v, Oid oid, ValueType *out)
{
    const TypeRow *row = type_by_oid(oid);
    if (row != NULL && row->phys == P_NONE) {
        *out = (ValueType){.oid = oid, .typmod = -1, .phys = P_NONE};
        return ST_OK;
    }
    return catalog_value_type(cx, v, oid, -1, out);
}

/* ---- functions ---- */

static Status read_params(Ctx *cx, CatView *v, const HeapValue *row, UserFn *u)
{
    const ArrayView modes = cat_get_array(&row[pg_proc_proargmodes]);
    const ArrayView types = cat_get_array(&row[modes.n > 0 ? pg_proc_proallargtypes : pg_proc_proargtypes]);
    RoutineParam *params = ARENA_ARRAY(cx->arena, RoutineParam, types.n + 1U);
    const char **names = NULL;
    uint32_t n_names = 0;
    if (params == NULL) {
        return ctx_nomem(cx, types.n * sizeof *params);
    }
    TRY(catalog_text_array(cx, &row[pg_proc_proargnames], &names, &n_names));
    for (uint32_t i = 0; i < types.n; i++) {
        Oid type;
        array_element(&types, i, &type);
        params[i] = (RoutineParam){.name = i < n_names && names[i][0] != '\0' ? names[i] : NULL, .mode = 'i'};
        if (i < modes.n) {
            array_element(&modes, i, &params[i].mode);
        }
        TRY(catalog_parameter_type(cx, v, type, &params[i].type));
    }
    u->params = params;
    u->n_params = types.n;
    return ST_OK;
}

static Status list_arguments(Ctx *cx, UserFn *u)
{
    RoutineParam *args = ARENA_ARRAY(cx->arena, RoutineParam, u->n_params + 1U);
    Oid *types = ARENA_ARRAY(cx->arena, Oid, u->n_params + 1U);
    uint32_t n = 0;
    if (args == NULL || types == NULL) {
        return ctx_nomem(cx, u->n_params * sizeof *args);
    }
    for (uint32_t i = 0; i < u->n_params; i++) {
        if (u->row.kind == 'p' || routine_mode_is_input(u->params[i].mode)) {
            args[n] = u->params[i];
            types[n++] = u->params[i].type.oid;
        }
    }
    ASSERT(n <= FN_ARGS_MAX);
    u->args = args;
    u->row.args = types;
    u->row.nargs = (uint8_t)n;
    return ST_OK;
}

/* A kernel that delivers several columns reads them from the FnRow, as for a built-in function. */
static Status list_outputs(Ctx *cx, UserFn *u)
{
    Oid *types = ARENA_ARRAY(cx->arena, Oid, u->n_params + 1U);
    char *modes = ARENA_ARRAY(cx->arena, char, u->n_params + 1U);
    const char *names = "";
    for (uint32_t i = 0; types != NULL && modes != NULL && names != NULL && i < u->n_params; i++) {
        const RoutineParam *p = &u->params[i];
        types[i] = p->type.oid;
        modes[i] = p->mode;
        names = arena_printf(cx->arena, "%s%s%s", names, i > 0 ? "," : "", p->name != NULL ? p->name : "");
    }
    u->row.all_args = types;
    u->row.modes = modes;
    u->row.arg_names = names;
    return types != NULL && modes != NULL && names != NULL ? ST_OK : ctx_nomem(cx, u->n_params * sizeof *types);
}

static uint8_t flags_of(const HeapValue *row)
{
    return (uint8_t)(FN_USER | (row[pg_proc_proisstrict].u8 != 0 ? FN_STRICT : 0) |
                     (row[pg_proc_proretset].u8 != 0 ? FN_RETSET : 0) |
                     (row[pg_proc_proleakproof].u8 != 0 ? FN_LEAKPROOF : 0));
}

Oid catalog_routine_language(const HeapValue *row)
{
    const Oid language = cat_get_oid(&row[pg_proc_prolang]);
    const bool has_library = language == OID_LANGUAGE_C && row[pg_proc_probin].state == HEAP_PRESENT;
    const Extension *x = has_library ? extension_of_library(cat_get_str(&row[pg_proc_probin])) : NULL;
    return x != NULL && x->has_routines ? OID_LANGUAGE_NATIVE : language;
}

Status catalog_routine_of_row(Ctx *cx, CatView *v, const HeapValue *row, const UserFn **out_fn)
{
    const bool has_defaults = row[pg_proc_proargdefaults].state == HEAP_PRESENT;
    UserFn *u = ARENA_NEW(cx->arena, UserFn);
    ValueType element = {.oid = 0};
    if (u == NULL) {
        return ctx_nomem(cx, sizeof *u);
    }
    u->schema = cat_get_oid(&row[pg_proc_pronamespace]);
    const Oid owner = cat_get_oid(&row[pg_proc_proowner]);
    TRY(catalog_author(cx, v, CAT_pg_proc, cat_get_oid(&row[pg_proc_oid]), owner, &u->owner)); /* whose rights count */
    u->language = catalog_routine_language(row);
    u->cost = row[pg_proc_procost].f32;
    u->switches_context = row[pg_proc_prosecdef].u8 != 0 || row[pg_proc_proconfig].state == HEAP_PRESENT;
    u->is_kept = u->owner != owner;
    u->switches_context |= u->is_kept;
    TRY(catalog_parameter_type(cx, v, cat_get_oid(&row[pg_proc_prorettype]), &u->result));
    if (cat_get_oid(&row[pg_proc_provariadic]) != 0) {
        TRY(catalog_parameter_type(cx, v, cat_get_oid(&row[pg_proc_provariadic]), &element));
    }
    u->row = (FnRow){.oid = cat_get_oid(&row[pg_proc_oid]),
                     .name = text_of(cx, &row[pg_proc_proname]),
                     .src = user_fn_has_body(u) ? ROUTINE_KERNEL : text_of(cx, &row[pg_proc_prosrc]),
                     .kind = (char)row[pg_proc_prokind].u8,
                     .volatility = (char)row[pg_proc_provolatile].u8,
                     .parallel = (char)row[pg_proc_proparallel].u8,
                     .language = 'i',
                     .flags = flags_of(row),
                     .ndefaults = (uint8_t)row[pg_proc_pronargdefaults].u16,
                     .rettype = u->result.oid,
                     .variadic = element.oid,
                     .defaults = has_defaults ? text_of(cx, &row[pg_proc_proargdefaults]) : NULL,
                     .rows = row[pg_proc_prorows].f32 < 1e9F ? (int32_t)row[pg_proc_prorows].f32 : INT32_MAX};
    if (u->row.name == NULL || u->row.src == NULL || (has_defaults && u->row.defaults == NULL)) {
        return ctx_nomem(cx, CAT_NAME_MAX);
    }
    TRY(read_params(cx, v, row, u));
    TRY(list_arguments(cx, u));
    TRY(!user_fn_has_body(u) && u->n_params > u->row.nargs ? list_outputs(cx, u) : ST_OK);
    *out_fn = u;
    return ST_OK;
}

/*
 * An extension's function has privileges and can be altered, so its row of pg_proc counts. Its aggregates and window
 * functions have kernels.
 */
static const FnRow *fixed_function(Oid oid)
{
    const FnRow *fn = fn_by_oid(oid);
    return fn != NULL && (oid < OID_FIRST_NORMAL || fn->kind == 'a' || fn->kind == 'w') ? fn : NULL;
}

static Status function_of_row(Ctx *cx, CatView *v, const HeapValue *row, const FnRow **out_fn)
{
    const UserFn *u = NULL;
    *out_fn = fixed_function(cat_get_oid(&row[pg_proc_oid]));
    if (*out_fn == NULL) {
        TRY(catalog_routine_of_row(cx, v, row, &u));
        *out_fn = &u->row;
    }
    return ST_OK;
}

Status catalog_routine(Ctx *cx, CatView *v, Oid oid, const FnRow **out_fn)
{
    const HeapValue key = cat_oid(oid);
    CatRow row = {0};
    *out_fn = fixed_function(oid);
    TRY(*out_fn == NULL ? cat_find_one(cx, v, pg_proc_oid_index, &key, 1, &row) : ST_OK);
    return row.values != NULL ? function_of_row(cx, v, row.values, out_fn) : ST_OK;
}

Status catalog_may_execute(Ctx *cx, CatView *v, const HeapValue *row)
{
    const CatSecured object = {'f', cat_get_oid(&row[pg_proc_oid]), cat_get_oid(&row[pg_proc_proowner]),
                               &row[pg_proc_proacl]};
    const Str name = cat_get_str(&row[pg_proc_proname]);
    const uint8_t kind = row[pg_proc_prokind].u8;
    AclMode allowed = 0;
    TRY(catalog_rights(cx, v, &object, v->role, ACL_EXECUTE, &allowed, NULL));
    return allowed != 0 ? ST_OK
                        : err_set(cx->err, ST_INSUFFICIENT_PRIVILEGE, "permission denied for %s %.*s",
                                  kind == 'p'   ? "procedure"
                                  : kind == 'a' ? "aggregate"
                                                : "function",
                                  (int)name.len, name.p);
}

/* ---- operators ---- */

/* *out_oper is NULL for a shell, which only holds the name of another operator's commutator or negator. */
static Status operator_of_row(Ctx *cx, CatView *v, const HeapValue *row, const OperRow **out_oper)
{
    const Oid left = cat_get_oid(&row[pg_operator_oprleft]), function = cat_get_oid(&row[pg_operator_oprcode]);
    *out_oper = oper_by_oid(cat_get_oid(&row[pg_operator_oid]));
    if (*out_oper != NULL || function == 0) {
        return ST_OK;
    }
    UserOperator *o = ARENA_NEW(cx->arena, UserOperator);
    const char *name = text_of(cx, &row[pg_operator_oprname]);
    if (o == NULL || name == NULL) {
        return ctx_nomem(cx, sizeof *o);
    }
    TRY(left != 0 ? catalog_parameter_type(cx, v, left, &o->left) : ST_OK);
    TRY(catalog_parameter_type(cx, v, cat_get_oid(&row[pg_operator_oprright]), &o->right));
    TRY(catalog_routine(cx, v, function, &o->function));
    if (o->function != NULL) { /* it may have been dropped since the operator was read */
        o->row = (OperRow){.oid = cat_get_oid(&row[pg_operator_oid]),
                           .name = name,
                           .left = o->left.oid,
                           .right = o->right.oid,
                           .result = o->function->rettype,
                           .restrict_fn = "-",
                           .join_fn = "-"};
        *out_oper = &o->row;
    }
    return ST_OK;
}

Status catalog_operator(Ctx *cx, CatView *v, Oid oid, const OperRow **out_oper)
{
    const HeapValue key = cat_oid(oid);
    CatRow row = {0};
    *out_oper = oper_by_oid(oid);
    TRY(*out_oper == NULL ? cat_find_one(cx, v, pg_operator_oid_index, &key, 1, &row) : ST_OK);
    return row.values != NULL ? operator_of_row(cx, v, row.values, out_oper) : ST_OK;
}

/* ---- the cache ---- */

static CatKey key_of(const CatView *v, CatTableNo table, Str name)
{
    return (CatKey){.kind = ENTRY_USER_ROWS, .database = v->database, .oid = cat_table_defs[table].oid, .name = name};
}

Status routine_note_change(Ctx *cx, CatView *v, CatTableNo table, const HeapValue *row)
{
    const unsigned name = table == CAT_pg_proc ? pg_proc_proname : pg_operator_oprname;
    const CatKey key = key_of(v, table, table == CAT_pg_cast ? (Str){0} : cat_get_str(&row[name]));
    v->used_temp |= table == CAT_pg_proc && v->temp != 0 && v->temp == cat_get_oid(&row[pg_proc_pronamespace]);
    return cat_changed(cx, v, &key);
}

static Status copy_row(Ctx *cx, const CatShape *shape, uint32_t n_columns, const HeapValue *row, Arena *to, CatRow *out)
{
    out->values = arena_copy(to, row, n_columns * sizeof *row);
    for (uint32_t i = 0; out->values != NULL && i < n_columns; i++) {
        if (row[i].state == HEAP_PRESENT && shape->types[i].phys == P_STR) {
            const Str bytes = cat_get_str(&row[i]);
            const char *copy = arena_strndup(to, bytes.p, bytes.len);
            if (copy == NULL) {
                return ctx_nomem(cx, bytes.len);
            }
            out->values[i] = cat_str((Str){copy, bytes.len});
        }
    }
    return out->values != NULL ? ST_OK : ctx_nomem(cx, n_columns * sizeof *row);
}

/* Has the built-in function had privileges of its own from the start? */
static Status is_restricted(Ctx *cx, CatView *v, Oid function, bool *out_is)
{
    const HeapValue key[] = {cat_oid(function), cat_oid(cat_table_defs[CAT_pg_proc].oid), cat_int4(0)};
    CatRow row;
    TRY(cat_find_one(cx, v, pg_init_privs_o_c_o_index, key, ARRAY_LEN(key), &row));
    *out_is = row.values != NULL;
    return ST_OK;
}

/* It also keeps the rows that catalog_altered_builtin gives. */
static Status keep_user_rows(Ctx *cx, CatView *v, CatTableNo table, CatEntry *e)
{
    const HeapValue name = cat_str((Str){e->name, e->name_len});
    const CatIndexNo index = table == CAT_pg_proc       ? pg_proc_proname_args_nsp_index
                             : table == CAT_pg_operator ? pg_operator_oprname_l_r_n_index
                                                        : pg_cast_source_target_index;
    CatRowSet all;
    TRY(cat_find(cx, v, index, &name, table != CAT_pg_cast, &all));
    for (uint32_t i = 0; i < all.n; i++) {
        const Oid oid = cat_get_oid(&all.rows[i].values[0]);
        bool is_skipped = oid < OID_FIRST_NORMAL;
        if (is_skipped && table == CAT_pg_proc && all.rows[i].values[pg_proc_proacl].state == HEAP_PRESENT) {
            TRY(is_restricted(cx, v, oid, &is_skipped));
        }
        if (is_skipped) {
            continue;
        }
        e->rows.rows = e->rows.rows != NULL ? e->rows.rows : ARENA_ARRAY(&e->arena, CatRow, all.n - i);
        if (e->rows.rows == NULL) {
            return ctx_nomem(cx, all.n * sizeof *all.rows);
        }
        if (table == CAT_pg_proc) { /* bodies can be long, and calls are bound without them */
            HeapValue *row = all.rows[i].values;
            const Oid language = cat_get_oid(&row[pg_proc_prolang]);
            row[pg_proc_prosrc] = language <= OID_LANGUAGE_C ? row[pg_proc_prosrc] : heap_null();
            row[pg_proc_prosqlbody] = heap_null();
        }
        TRY(copy_row(cx, &v->catalog->shapes[table], v->catalog->columns[table].n, all.rows[i].values, &e->arena,
                     &e->rows.rows[e->rows.n++]));
    }
    return ST_OK;
}

static Status load_user_rows(Ctx *cx, CatView *v, CatEntry *e)
{
    const ArenaMark mark = arena_mark(cx->arena);
    const Status st = keep_user_rows(cx, v, cat_table_number(e->oid), e);
    arena_rewind(cx->arena, mark);
    return st;
}

static Status candidates_of(Ctx *cx, CatView *v, CatTableNo table, const CatRowSet *rows, CatCandidates *out)
{
    CatCandidate *found = ARENA_ARRAY(cx->arena, CatCandidate, rows->n);
    uint32_t n = 0;
    if (found == NULL) {
        return ctx_nomem(cx, rows->n * sizeof *found);
    }
    for (uint32_t i = 0; i < rows->n; i++) {
        const HeapValue *row = rows->rows[i].values;
        CatCandidate *c = &found[n];
        c->schema = cat_get_oid(&row[table == CAT_pg_proc ? pg_proc_pronamespace : pg_operator_oprnamespace]);
        TRY(table == CAT_pg_proc ? function_of_row(cx, v, row, &c->fn) : operator_of_row(cx, v, row, &c->oper));
        n += (c->fn != NULL || c->oper != NULL) && cat_get_oid(&row[0]) >= OID_FIRST_NORMAL;
    }
    *out = (CatCandidates){found, n};
    return ST_OK;
}

static Status candidates_named(Ctx *cx, CatView *v, CatTableNo table, Str name, CatCandidates *out)
{
    const CatKey key = key_of(v, table, name);
    CatEntry *e = NULL;
    *out = (CatCandidates){0};
    if (name.len == 0 || name.len > CAT_NAME_MAX) {
        return ST_OK;
    }
    TRY(cat_entry(cx, v, &key, load_user_rows, &e));
    const Status st = e->rows.n > 0 ? candidates_of(cx, v, table, &e->rows, out) : ST_OK;
    cache_release(e);
    return st;
}

Status catalog_routines_named(Ctx *cx, CatView *v, Str name, CatCandidates *out)
{
    return candidates_named(cx, v, CAT_pg_proc, name, out);
}

Status catalog_altered_builtin(Ctx *cx, CatView *v, const FnRow *fn, CatRow *out_row)
{
    const CatKey key = key_of(v, CAT_pg_proc, str_from(fn->name));
    const HeapValue oid = cat_oid(fn->oid);
    CatEntry *e = NULL;
    bool is_altered = false;
    TRY(cat_entry(cx, v, &key, load_user_rows, &e));
    for (uint32_t i = 0; i < e->rows.n; i++) {
        is_altered |= cat_get_oid(&e->rows.rows[i].values[pg_proc_oid]) == fn->oid;
    }
    cache_release(e);
    *out_row = (CatRow){0};
    return is_altered ? cat_find_one(cx, v, pg_proc_oid_index, &oid, 1, out_row) : ST_OK;
}

Status catalog_may_call_restricted(Ctx *cx, CatView *v, const FnRow *fn, Oid role, Oid entitled)
{
    const HeapValue oid = cat_oid(fn->oid);
    AclMode granted = 0;
    CatObject caller;
    CatRow row = {0};
    bool is_entitled = false, has_privileges = false;
    TRY(catalog_object(cx, v, CAT_ROLE, role, &caller));
    TRY(entitled != 0 ? catalog_is_member(cx, v, role, entitled, CAT_PRIVILEGED, &is_entitled) : ST_OK);
    if (caller.superuser || is_entitled) {
        return ST_OK;
    }
    /* The privileges of any other function, such as an alias of LANGUAGE internal, include PUBLIC by default. */
    TRY(fn->oid < OID_FIRST_NORMAL ? is_restricted(cx, v, fn->oid, &has_privileges) : ST_OK);
    TRY(has_privileges ? cat_find_one(cx, v, pg_proc_oid_index, &oid, 1, &row) : ST_OK);
    if (row.values != NULL && row.values[pg_proc_proacl].state == HEAP_PRESENT) {
        TRY(catalog_acl(cx, v, 'f', OID_ADMIN, &row.values[pg_proc_proacl], role, ACL_EXECUTE, &granted, NULL));
    }
    return granted != 0 ? ST_OK
                        : err_set(cx->err, ST_INSUFFICIENT_PRIVILEGE, "permission denied for function %s", fn->name);
}

Status catalog_operators_named(Ctx *cx, CatView *v, Str name, CatCandidates *out)
{
    return candidates_named(cx, v, CAT_pg_operator, name, out);
}

Status catalog_casts(Ctx *cx, CatView *v, const CastRow **out_rows, uint32_t *out_n)
{
    const CatKey key = key_of(v, CAT_pg_cast, (Str){0});
    CatEntry *e = NULL;
    uint32_t n = 0;
    TRY(cat_entry(cx, v, &key, load_user_rows, &e));
    const uint32_t n_rows = e->rows.n;
    CastRow *casts = n_rows > 0 ? ARENA_ARRAY(cx->arena, CastRow, n_rows) : NULL;
    for (uint32_t i = 0; casts != NULL && i < n_rows; i++) {
        const HeapValue *row = e->rows.rows[i].values;
        casts[n] = (CastRow){cat_get_oid(&row[pg_cast_oid]),        cat_get_oid(&row[pg_cast_castsource]),
                             cat_get_oid(&row[pg_cast_casttarget]), cat_get_oid(&row[pg_cast_castfunc]),
                             (char)row[pg_cast_castcontext].u8,     (char)row[pg_cast_castmethod].u8};
        n += cast_find(casts[n].source, casts[n].target) == NULL; /* not those of built-in extensions */
    }
    cache_release(e);
    *out_rows = casts;
    *out_n = n;
    return n_rows == 0 || casts != NULL ? ST_OK : ctx_nomem(cx, n_rows * sizeof *casts);
}
