/*
 * catalog/objects/routine.c: users' functions, operators and casts from the rows of their catalogs (routine.h).
 *
 * A cache entry has the rows of one name, copied into its arena. They become UserFns only for whoever asks, so that an
 * entry depends on nothing but its own rows. If a name has many rows, as when each tenant's schema has the same
 * functions, its entry is *split*: it has none, and each schema's rows are a derived entry (K7 in cache.c).
 */
#include "catalog/objects/routine.h"

#include <stdlib.h>

#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/find_rows.h"
#include "catalog/objects/values.h"
#include "catalog/partition/referencing.h"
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

/* An empty oidvector has two stored forms, so it makes no key. */
Status catalog_routine_rows(Ctx *cx, CatView *v, Oid schema, Str name, const Oid *types, uint32_t n,
                            CatRowSet *out_rows)
{
    const bool has_types = types != NULL && n > 0;
    HeapValue key[2] = {cat_str(name)};
    if (has_types) {
        TRY(catalog_array_value(cx, OID_OID, 0, types, n, &key[1]));
    }
    return cat_find_ending_in(cx, v, pg_proc_proname_args_nsp_index, key, 1U + has_types, cat_schemas(v, &schema),
                              out_rows);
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

static CatIndexNo name_index(CatTableNo table)
{
    return table == CAT_pg_proc ? pg_proc_proname_args_nsp_index : pg_operator_oprname_l_r_n_index;
}

static Oid schema_of(CatTableNo table, const HeapValue *row)
{
    return cat_get_oid(&row[table == CAT_pg_proc ? pg_proc_pronamespace : pg_operator_oprnamespace]);
}

/* Copies the rows of users' objects into the entry, and those that catalog_altered_builtin gives. */
static Status keep_user_rows(Ctx *cx, CatView *v, CatTableNo table, const CatRowSet *all, CatEntry *e)
{
    for (uint32_t i = 0; i < all->n; i++) {
        HeapValue *row = all->rows[i].values;
        const Oid oid = cat_get_oid(&row[0]);
        bool is_skipped = oid < OID_FIRST_NORMAL;
        if (is_skipped && table == CAT_pg_proc && row[pg_proc_proacl].state == HEAP_PRESENT) {
            TRY(is_restricted(cx, v, oid, &is_skipped));
        }
        if (is_skipped) {
            continue;
        }
        e->rows.rows = e->rows.rows != NULL ? e->rows.rows : ARENA_ARRAY(&e->arena, CatRow, all->n - i);
        if (e->rows.rows == NULL) {
            return ctx_nomem(cx, all->n * sizeof *all->rows);
        }
        if (table == CAT_pg_proc) { /* bodies can be long, and calls are bound without them */
            const Oid language = cat_get_oid(&row[pg_proc_prolang]);
            row[pg_proc_prosrc] = language <= OID_LANGUAGE_C ? row[pg_proc_prosrc] : heap_null();
            row[pg_proc_prosqlbody] = heap_null();
        }
        TRY(copy_row(cx, &v->catalog->shapes[table], v->catalog->columns[table].n, row, &e->arena,
                     &e->rows.rows[e->rows.n++]));
    }
    return ST_OK;
}

static Status read_rows(Ctx *cx, CatView *v, CatTableNo table, Oid schema, CatEntry *e)
{
    const Str name = {e->name, e->name_len};
    const HeapValue key = cat_str(name);
    const ArenaMark mark = arena_mark(cx->arena);
    CatRowSet all;
    TRY(schema == ANY_SCHEMA ? cat_find(cx, v, name_index(table), &key, 1, &all)
                             : cat_find_named(cx, v, name_index(table), name, schema, &all));
    TRY(keep_user_rows(cx, v, table, &all, e));
    arena_rewind(cx->arena, mark);
    return ST_OK;
}

/* Its address is CatEntry.content of a split entry. */
static const char SPLIT;

static Status load_name(Ctx *cx, CatView *v, CatEntry *e)
{
    enum { UNSPLIT_ROWS_MAX = 128 }; /* The built-in operators "=" are half as many. */
    const CatTableNo table = cat_table_number(e->oid);
    const HeapValue name = cat_str((Str){e->name, e->name_len});
    uint64_t n = 0;
    TRY(cat_count_entries(cx, v, name_index(table), &name, 1, &n));
    if (n > UNSPLIT_ROWS_MAX) {
        e->content = &SPLIT;
        return ST_OK;
    }
    return n > 0 ? read_rows(cx, v, table, ANY_SCHEMA, e) : ST_OK;
}

static Status load_schema(Ctx *cx, CatView *v, CatEntry *e)
{
    return read_rows(cx, v, e->kind == ENTRY_SCHEMA_ROUTINES ? CAT_pg_proc : CAT_pg_operator, e->oid, e);
}

/* A search for the rows of one name in some schemas. */
typedef struct Search {
    CatTableNo table;
    Str name;
    CatOids schemas; /* may be the one ANY_SCHEMA */
    Status (*visit)(Ctx *cx, CatView *v, struct Search *s, const HeapValue *row);
    VEC(CatCandidate) candidates; /* of add_candidate */
    Oid sought;                   /* of look_for_oid, which sets `is_found` */
    bool is_found;
} Search;

static bool is_among(CatOids schemas, Oid schema)
{
    for (unsigned i = 0; i < schemas.n; i++) {
        if (schemas.v[i] == schema || schemas.v[i] == ANY_SCHEMA) {
            return true;
        }
    }
    return false;
}

/* Visits the entry's rows in the schemas of the search, and releases the entry. */
static Status visit_entry(Ctx *cx, CatView *v, Search *s, CatEntry *e)
{
    Status st = ST_OK;
    for (uint32_t i = 0; st == ST_OK && i < e->rows.n; i++) {
        const HeapValue *row = e->rows.rows[i].values;
        if (is_among(s->schemas, schema_of(s->table, row))) {
            st = s->visit(cx, v, s, row);
        }
    }
    cache_release(e);
    return st;
}

static Status run_search(Ctx *cx, CatView *v, Search *s)
{
    const CatKey source = key_of(v, s->table, s->name);
    CatEntry *e = NULL;
    TRY(cat_entry(cx, v, &source, load_name, &e));
    if (e->content != &SPLIT) {
        return visit_entry(cx, v, s, e);
    }
    cache_release(e);
    for (unsigned i = 0; i < s->schemas.n; i++) {
        const uint8_t kind = s->table == CAT_pg_proc ? ENTRY_SCHEMA_ROUTINES : ENTRY_SCHEMA_OPERATORS;
        const CatKey key = {.kind = kind, .database = v->database, .oid = s->schemas.v[i], .name = s->name};
        if (!is_among((CatOids){s->schemas.v, i}, key.oid)) { /* A search path may repeat a schema. */
            TRY(cat_derived_entry(cx, v, &key, &source, load_schema, &e));
            TRY(visit_entry(cx, v, s, e));
        }
    }
    return ST_OK;
}

static Status add_candidate(Ctx *cx, CatView *v, Search *s, const HeapValue *row)
{
    CatCandidate c = {.schema = schema_of(s->table, row)};
    if (cat_get_oid(&row[0]) < OID_FIRST_NORMAL) {
        return ST_OK;
    }
    TRY(s->table == CAT_pg_proc ? function_of_row(cx, v, row, &c.fn) : operator_of_row(cx, v, row, &c.oper));
    return (c.fn == NULL && c.oper == NULL) || VEC_PUSH(&s->candidates, c) ? ST_OK : ctx_nomem(cx, sizeof c);
}

static Status copy_candidates(Ctx *cx, const Search *s, CatCandidates *out)
{
    const size_t bytes = s->candidates.n * sizeof(CatCandidate);
    const CatCandidate *copy = arena_copy(cx->arena, s->candidates.v, bytes);
    if (copy == NULL) {
        return ctx_nomem(cx, bytes);
    }
    *out = (CatCandidates){copy, (uint32_t)s->candidates.n};
    return ST_OK;
}

static Status candidates_named(Ctx *cx, CatView *v, CatTableNo table, Oid schema, Str name, CatCandidates *out)
{
    Search s = {table, name, cat_schemas(v, &schema), add_candidate, .candidates = {.budget = cx->budget}};
    *out = (CatCandidates){0};
    if (name.len == 0 || name.len > CAT_NAME_MAX) {
        return ST_OK;
    }
    Status st = run_search(cx, v, &s);
    if (st == ST_OK && s.candidates.n > 0) {
        st = copy_candidates(cx, &s, out);
    }
    VEC_DONE(&s.candidates);
    return st;
}

Status catalog_routines_named(Ctx *cx, CatView *v, Oid schema, Str name, CatCandidates *out)
{
    return candidates_named(cx, v, CAT_pg_proc, schema, name, out);
}

static Status look_for_oid(Ctx *cx, CatView *v, Search *s, const HeapValue *row)
{
    (void)cx;
    (void)v;
    s->is_found |= cat_get_oid(&row[0]) == s->sought;
    return ST_OK;
}

Status catalog_altered_builtin(Ctx *cx, CatView *v, const FnRow *fn, CatRow *out_row)
{
    /* The few functions of information_schema have names that no application repeats in its schemas. */
    const Oid schema = fn->oid >= OID_INFORMATION_SCHEMA_MIN && fn->oid < OID_FIRST_OWN ? ANY_SCHEMA : OID_PG_CATALOG;
    const HeapValue oid = cat_oid(fn->oid);
    Search s = {CAT_pg_proc, str_from(fn->name), {&schema, 1}, look_for_oid, .sought = fn->oid};
    TRY(run_search(cx, v, &s));
    *out_row = (CatRow){0};
    return s.is_found ? cat_find_one(cx, v, pg_proc_oid_index, &oid, 1, out_row) : ST_OK;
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

Status catalog_operators_named(Ctx *cx, CatView *v, Oid schema, Str name, CatCandidates *out)
{
    return candidates_named(cx, v, CAT_pg_operator, schema, name, out);
}

/* ---- casts ---- */

/* CatEntry.content of the entry of pg_cast. */
typedef struct Casts {
    uint32_t n;
    CastRow v[]; /* by source and target */
} Casts;

static Status read_casts(Ctx *cx, CatView *v, CatEntry *e)
{
    CatRowSet all;
    uint32_t n_of_users = 0;
    TRY(cat_find(cx, v, pg_cast_source_target_index, NULL, 0, &all));
    for (uint32_t i = 0; i < all.n; i++) {
        n_of_users += cat_get_oid(&all.rows[i].values[pg_cast_oid]) >= OID_FIRST_NORMAL;
    }
    Casts *casts = arena_alloc(&e->arena, sizeof *casts + n_of_users * sizeof(CastRow));
    if (casts == NULL) {
        return ctx_nomem(cx, n_of_users * sizeof(CastRow));
    }
    casts->n = 0;
    for (uint32_t i = 0; i < all.n; i++) {
        const HeapValue *row = all.rows[i].values;
        const CastRow cast = {cat_get_oid(&row[pg_cast_oid]),        cat_get_oid(&row[pg_cast_castsource]),
                              cat_get_oid(&row[pg_cast_casttarget]), cat_get_oid(&row[pg_cast_castfunc]),
                              (char)row[pg_cast_castcontext].u8,     (char)row[pg_cast_castmethod].u8};
        if (cast.oid >= OID_FIRST_NORMAL &&
            cast_find(cast.source, cast.target) == NULL) { /* not a built-in extension's */
            casts->v[casts->n++] = cast;
        }
    }
    e->content = casts;
    return ST_OK;
}

static Status load_casts(Ctx *cx, CatView *v, CatEntry *e)
{
    const ArenaMark mark = arena_mark(cx->arena);
    const Status st = read_casts(cx, v, e);
    arena_rewind(cx->arena, mark);
    return st;
}

static Status open_casts(Ctx *cx, CatView *v, CatEntry **out_entry)
{
    const CatKey key = key_of(v, CAT_pg_cast, (Str){0});
    return cat_entry(cx, v, &key, load_casts, out_entry);
}

Status catalog_casts(Ctx *cx, CatView *v, const CastRow **out_rows, uint32_t *out_n)
{
    enum { COPIED_MAX = 64 };
    CatEntry *e = NULL;
    TRY(open_casts(cx, v, &e));
    const Casts *casts = e->content;
    const bool is_copied = casts->n > 0 && casts->n <= COPIED_MAX;
    *out_n = casts->n;
    *out_rows = is_copied ? arena_copy(cx->arena, casts->v, casts->n * sizeof(CastRow)) : NULL;
    cache_release(e);
    return !is_copied || *out_rows != NULL ? ST_OK : ctx_nomem(cx, *out_n * sizeof(CastRow));
}

int cast_order(const void *left, const void *right)
{
    const CastRow *a = left, *b = right;
    return a->source != b->source ? (a->source > b->source) - (a->source < b->source)
                                  : (a->target > b->target) - (a->target < b->target);
}

Status catalog_cast(Ctx *cx, CatView *v, Oid source, Oid target, const CastRow **out_cast)
{
    const CastRow key = {.source = source, .target = target};
    CatEntry *e = NULL;
    TRY(open_casts(cx, v, &e));
    const Casts *casts = e->content;
    const CastRow *found = bsearch(&key, casts->v, casts->n, sizeof key, cast_order);
    const bool exists = found != NULL;
    *out_cast = exists ? arena_copy(cx->arena, found, sizeof *found) : NULL;
    cache_release(e);
    return !exists || *out_cast != NULL ? ST_OK : ctx_nomem(cx, sizeof key);
}

Status catalog_casts_to(Ctx *cx, CatView *v, Oid target, const CastRow **out_rows, uint32_t *out_n)
{
    CatEntry *e = NULL;
    uint32_t n = 0;
    TRY(open_casts(cx, v, &e));
    const Casts *casts = e->content;
    for (uint32_t i = 0; i < casts->n; i++) {
        n += casts->v[i].target == target;
    }
    CastRow *rows = n > 0 ? ARENA_ARRAY(cx->arena, CastRow, n) : NULL;
    for (uint32_t i = 0, k = 0; rows != NULL && k < n; i++) {
        if (casts->v[i].target == target) {
            rows[k++] = casts->v[i];
        }
    }
    cache_release(e);
    *out_rows = rows;
    *out_n = n;
    return n == 0 || rows != NULL ? ST_OK : ctx_nomem(cx, n * sizeof *rows);
}
