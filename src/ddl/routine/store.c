/*
 * ddl/routine/store.c: writing a routine's row, new or in the place of an old one (ProcedureCreate).
 *
 * Stored expressions name a routine by its OID. So a replacement must keep all that a call was bound by: the result, the
 * names of the parameters, and their having defaults.
 */
#include "catalog/extension/members.h"
#include "catalog/rights/role_rights.h"
#include "catalog/shard/oid_tape.h"
#include "ddl/extension/extension.h"
#include "ddl/role/handover.h"
#include "ddl/routine/routine_ddl.h"

static const char *kind_word(char kind)
{
    return kind == 'p' ? "procedure" : kind == 'a' ? "aggregate" : "function";
}

Status routine_may_redefine(Ddl *d, const HeapValue *row)
{
    const Oid owner = cat_get_oid(&row[pg_proc_proowner]);
    const Str name = cat_get_str(&row[pg_proc_proname]);
    bool may = false;
    TRY(session_has_role(d->s, owner, &may));
    TRY(may ? ST_OK : catalog_acts_for(d->cx, d->v, d->s->role, owner, &may));
    return may ? ST_OK
               : ddl_fail(d, -1, ST_INSUFFICIENT_PRIVILEGE, "must be owner of function %.*s", (int)name.len, name.p);
}

/* ---- what a replacement must keep ---- */

static Status hint_to_drop(Ddl *d, const UserFn *old, Status st)
{
    static const char *const words[] = {"FUNCTION", "PROCEDURE", "AGGREGATE"};
    const NameHooks *hooks = d->bind.facts->names;
    FnCtx fx = {.cx = d->cx, .arena = d->cx->arena, .facts = d->bind.facts};
    bool found = false;
    StrBuf signature;
    strbuf_init(&signature, d->cx->budget);
    if (hooks->reg_out(hooks->arg, &fx, OID_REGPROCEDURE, old->row.oid, &signature, &found) == ST_OK && found &&
        !signature.failed) {
        err_hint(d->cx->err, "Use DROP %s %s first.", words[(old->row.kind == 'p') + 2 * (old->row.kind == 'a')],
                 signature.p);
    }
    strbuf_done(&signature);
    return st;
}

static Status cannot(Ddl *d, const UserFn *old, const char *what, const char *detail)
{
    const Status st = ddl_fail(d, -1, ST_INVALID_FUNCTION_DEFINITION, "cannot %s", what);
    if (detail != NULL) {
        err_detail(d->cx->err, "%s", detail);
    }
    return hint_to_drop(d, old, st);
}

/* The next parameter from *io_at on whose mode passes the test; NULL at the end. */
static const RoutineParam *next_of(const UserFn *u, bool (*test)(char mode), uint32_t *io_at)
{
    while (*io_at < u->n_params) {
        const RoutineParam *p = &u->params[(*io_at)++];
        if (test(p->mode)) {
            return p;
        }
    }
    return NULL;
}

static bool has_same_name(const RoutineParam *a, const RoutineParam *b)
{
    return strcmp(a->name != NULL ? a->name : "", b->name != NULL ? b->name : "") == 0;
}

static bool has_same_outputs(const UserFn *old, const UserFn *now)
{
    for (uint32_t i = 0, k = 0;;) {
        const RoutineParam *a = next_of(old, routine_mode_is_output, &i), *b = next_of(now, routine_mode_is_output, &k);
        if (a == NULL || b == NULL) {
            return a == b;
        }
        if (type_declared(&a->type) != type_declared(&b->type) || !has_same_name(a, b)) {
            return false;
        }
    }
}

static Status keeps_input_names(Ddl *d, const UserFn *old, const UserFn *now)
{
    const RoutineParam *a = NULL;
    for (uint32_t i = 0, k = 0; (a = next_of(old, routine_mode_is_input, &i)) != NULL;) {
        const RoutineParam *b = next_of(now, routine_mode_is_input, &k);
        if (a->name != NULL && !has_same_name(a, b)) {
            const char *what = ddl_text(d, "change name of input parameter \"%s\"", a->name);
            return what != NULL ? cannot(d, old, what, NULL) : ST_OUT_OF_MEMORY;
        }
    }
    return ST_OK;
}

static Status check_replacement(Ddl *d, const UserFn *old, const UserFn *now)
{
    if (old->row.kind != now->row.kind) {
        const Status st = ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "cannot change routine kind");
        err_detail(d->cx->err, "\"%s\" is %s.", old->row.name,
                   old->row.kind == 'a'   ? "an aggregate function"
                   : old->row.kind == 'p' ? "a procedure"
                                          : "a function");
        return st;
    }
    if (type_declared(&old->result) != type_declared(&now->result) || ((old->row.flags ^ now->row.flags) & FN_RETSET)) {
        return cannot(d, old,
                      old->row.kind == 'p' ? "change whether a procedure has output parameters"
                                           : "change return type of existing function",
                      NULL);
    }
    if (type_declared(&old->result) == OID_RECORD &&
        (!has_same_outputs(old, now) || old->row.nargs != now->row.nargs)) {
        return cannot(d, old, "change return type of existing function",
                      "Row type defined by OUT parameters is different.");
    }
    TRY(keeps_input_names(d, old, now));
    return now->row.ndefaults >= old->row.ndefaults
               ? ST_OK
               : cannot(d, old, "remove parameter defaults from existing function", NULL);
}

/* An index holds the call as it was bound: with the function's strictness, volatility and defaults. */
Status routine_touch_indexes(Ddl *d, Oid oid)
{
    CatDependency *users = NULL;
    uint32_t n = 0;
    TRY(catalog_dependents(d->cx, d->v, (CatAddress){CLASS_FUNCTION, oid, 0}, &users, &n));
    for (uint32_t i = 0; i < n; i++) {
        const CatRelation *rel = NULL;
        TRY(users[i].object.class_id == CLASS_RELATION ? ddl_again(d, users[i].object.oid, &rel) : ST_OK);
        TRY(rel != NULL && rel->index_of != 0 ? catalog_touch_relation(d->cx, d->v, rel->index_of) : ST_OK);
    }
    return ST_OK;
}

static Status replace_row(Ddl *d, RoutineNew *r, CatRow *old_row)
{
    const Oid oid = cat_get_oid(&old_row->values[pg_proc_oid]);
    const UserFn *old = NULL, *now = NULL;
    TRY(routine_may_redefine(d, old_row->values));
    TRY(catalog_script_may_reuse(d->cx, d->v, (CatAddress){CLASS_FUNCTION, oid, 0}, "function",
                                 cat_get_str(&r->row[pg_proc_proname])));
    TRY(object_lock(d, &ROUTINE_CLASS, oid, LOCK_EXCLUSIVE));
    TRY(object_row(d, &ROUTINE_CLASS, oid, old_row));
    if (old_row->values == NULL) {
        return ddl_fail(d, -1, ST_UNDEFINED_FUNCTION, "function %u was concurrently dropped", oid);
    }
    r->row[pg_proc_oid] = cat_oid(oid);
    r->row[pg_proc_proowner] = old_row->values[pg_proc_proowner];
    r->row[pg_proc_proacl] = old_row->values[pg_proc_proacl];
    TRY(catalog_routine_of_row(d->cx, d->v, old_row->values, &old));
    TRY(catalog_routine_of_row(d->cx, d->v, r->row, &now));
    TRY(check_replacement(d, old, now));
    TRY(handover_adopt(d, (CatAddress){CLASS_FUNCTION, oid, 0}, cat_get_oid(&r->row[pg_proc_proowner])));
    TRY(cat_update(d->cx, d->v, CAT_pg_proc, old_row, r->row));
    TRY(routine_touch_indexes(d, oid));
    return object_forget_dependencies(d, (CatAddress){CLASS_FUNCTION, oid, 0});
}

/* ---- the row and its dependencies ---- */

static Status insert_row(Ddl *d, RoutineNew *r)
{
    Oid oid = 0;
    TRY(catalog_draw_oid(d->cx, d->v, &oid));
    r->row[pg_proc_oid] = cat_oid(oid);
    TRY(default_acl_of_routine(d, cat_get_oid(&r->row[pg_proc_proowner]), cat_get_oid(&r->row[pg_proc_pronamespace]),
                               &r->row[pg_proc_proacl]));
    return cat_insert(d->cx, d->v, CAT_pg_proc, r->row);
}

Status ddl_depends_on_routines(Ddl *d, CatAddress object, const CatAddress *routines, uint32_t n)
{
    U64Map seen;
    Status st = ST_OK;
    u64map_init(&seen, d->cx->budget);
    for (uint32_t i = 0; st == ST_OK && i < n; i++) {
        uint64_t unused = 0;
        if (routines[i].oid != object.oid && !u64map_get(&seen, routines[i].oid, &unused)) {
            st = u64map_put(&seen, routines[i].oid, 1) ? object_depend(d, object, routines[i])
                                                       : ctx_nomem(d->cx, sizeof unused);
        }
    }
    u64map_done(&seen);
    return st;
}

static Status depend_on_type(Ddl *d, CatAddress routine, Oid type)
{
    return object_depend(d, routine, (CatAddress){CLASS_TYPE, type, 0});
}

static Status record_dependencies(Ddl *d, const RoutineNew *r, CatAddress routine)
{
    const Oid result = cat_get_oid(&r->row[pg_proc_prorettype]);
    TRY(object_depend(d, routine, (CatAddress){CLASS_NAMESPACE, cat_get_oid(&r->row[pg_proc_pronamespace]), 0}));
    TRY(object_depend(d, routine, (CatAddress){CLASS_LANGUAGE, cat_get_oid(&r->row[pg_proc_prolang]), 0}));
    TRY(depend_on_type(d, routine, result));
    for (uint32_t i = 0; i < r->n_params; i++) {
        bool is_new = r->types[i] != result;
        for (uint32_t k = 0; is_new && k < i; k++) {
            is_new = r->types[k] != r->types[i];
        }
        TRY(is_new ? depend_on_type(d, routine, r->types[i]) : ST_OK);
    }
    for (uint32_t i = 0; i < r->n_defaults; i++) {
        TRY(ddl_depends_on_named(d, routine, &r->defaults[i]));
    }
    return ST_OK;
}

Status routine_store(Ddl *d, RoutineNew *r, bool replace, Oid *out_oid)
{
    const Str name = cat_get_str(&r->row[pg_proc_proname]);
    CatRow old;
    TRY(routine_find(d, cat_get_oid(&r->row[pg_proc_pronamespace]), name, r->inputs, r->n_inputs, &old));
    if (old.values != NULL) {
        bool is_gone = false;
        TRY(extension_displace_routine(d, cat_get_oid(&old.values[pg_proc_oid]), name, &is_gone));
        old.values = is_gone ? NULL : old.values;
    }
    if (old.values != NULL && !replace) {
        return ddl_fail(d, -1, ST_DUPLICATE_FUNCTION, "function \"%.*s\" already exists with same argument types",
                        (int)name.len, name.p);
    }
    if (old.values != NULL && (cat_get_oid(&old.values[pg_proc_oid]) < OID_FIRST_NORMAL ||
                               fn_by_oid(cat_get_oid(&old.values[pg_proc_oid])) != NULL)) {
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "replacing a built-in %s is not supported",
                        kind_word((char)r->row[pg_proc_prokind].u8));
    }
    session_routines_changed(d->s);
    TRY(old.values != NULL ? replace_row(d, r, &old) : insert_row(d, r));
    *out_oid = cat_get_oid(&r->row[pg_proc_oid]);
    return record_dependencies(d, r, (CatAddress){CLASS_FUNCTION, *out_oid, 0});
}
