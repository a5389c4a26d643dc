/*
 * bind/routine/authors.c: see authors.h.
 */
#include "bind/routine/authors.h"

#include "bind/range/row_security.h"
#include "bind/routine/caller_rights.h"
#include "catalog/objects/routine.h"
#include "catalog/rights/authorship.h"
#include "catalog/rights/policy.h"
#include "catalog/rights/role_rights.h"
#include "catalog/upgrade/features.h"
#include "types/srf.h"

/* ---- whose text it is ---- */

static Status is_protected(Binder *b, Oid role, bool *out)
{
    RoleStanding standing;
    TRY(catalog_role_standing(b->cx, b->c.view, role, &standing));
    *out = standing.is_protected;
    return ST_OK;
}

/* What is bound for no role in particular, as an index is, may run for any. */
static Status may_run_protected(Binder *b, bool *out)
{
    const BindEnv *env = b->env;
    if (!b->knows_user) {
        b->user_is_protected = env->user == 0;
        TRY(b->user_is_protected ? ST_OK : is_protected(b, env->user, &b->user_is_protected));
        if (!b->user_is_protected && env->starter != 0 && env->starter != env->user) {
            TRY(is_protected(b, env->starter, &b->user_is_protected));
        }
        b->knows_user = true;
    }
    *out = b->user_is_protected;
    return ST_OK;
}

/* The outermost lower role stays the author: it has chosen all that its text leads to. */
static Status author_enter(Binder *b, Oid owner, Writers writers)
{
    Author *a = &b->author;
    bool guards = false, owner_is_protected = true;
    if (owner == 0 || b->c.view == NULL || b->notes != NULL) {
        return ST_OK;
    }
    a->is_stored = true;
    a->kept = a->heir = 0;
    if (a->is_binding || b->in_index || catalog_code_context(b->cx, b->c.view).is_under_rule) {
        TRY(may_run_protected(b, &guards));
    }
    if (!guards) {
        return ST_OK;
    }
    if (b->in_index && !a->is_lower) { /* the table's owner, who has not been looked at */
        TRY(is_protected(b, a->role, &owner_is_protected));
        a->is_lower = !owner_is_protected;
    }
    TRY(catalog_current_author(b->cx, b->c.view, &owner));
    TRY(is_protected(b, owner, &owner_is_protected));
    a->innermost = owner_is_protected ? 0 : owner;
    if (!a->is_lower && (!owner_is_protected || writers == WRITTEN_BY_ADMINISTRATORS)) {
        a->role = owner;
        a->is_lower = !owner_is_protected;
    }
    return ST_OK;
}

static Status enter_object(Binder *b, CatTableNo table, Oid object, Oid owner, Writers writers)
{
    Oid author = 0;
    if (owner == 0 || b->c.view == NULL || b->notes != NULL) {
        return ST_OK;
    }
    TRY(catalog_author(b->cx, b->c.view, table, object, owner, &author));
    b->author.is_binding |= author != owner;
    TRY(author_enter(b, author, writers));
    if (author != owner) {
        b->author.kept = author;
        b->author.heir = owner;
        b->depends_on_role = true;
    }
    return ST_OK;
}

Status author_enter_routine(Binder *b, const UserFn *routine)
{
    b->author.is_binding |= routine->is_kept;
    return author_enter(b, routine->owner, WRITTEN_BY_OWNER);
}

/* The engine has written the query by which a sequence is read. */
Status author_enter_relation(Binder *b, const CatRelation *rel, Writers writers)
{
    return rel != NULL && rel->oid >= OID_FIRST_NORMAL && rel->kind != 'S'
               ? enter_object(b, CAT_pg_class, rel->oid, rel->owner, writers)
               : ST_OK;
}

Status author_enter_domain(Binder *b, Oid type)
{
    while (type >= OID_FIRST_NORMAL && b->c.view != NULL) {
        const HeapValue key = cat_oid(type);
        CatRow row;
        TRY(cat_find_one(b->cx, b->c.view, pg_type_oid_index, &key, 1, &row));
        if (row.values == NULL) {
            return ST_OK;
        }
        const bool is_domain = row.values[pg_type_typtype].u8 == 'd';
        TRY(enter_object(b, CAT_pg_type, type, is_domain ? cat_get_oid(&row.values[pg_type_typowner]) : 0,
                         WRITTEN_BY_ADMINISTRATORS));
        type = cat_get_oid(&row.values[is_domain ? pg_type_typbasetype : pg_type_typelem]);
    }
    return ST_OK;
}

Status author_enter_operator(Binder *b, Oid oper)
{
    const HeapValue key = cat_oid(oper);
    CatRow row;
    TRY(cat_find_one(b->cx, b->c.view, pg_operator_oid_index, &key, 1, &row));
    return enter_object(b, CAT_pg_operator, oper,
                        row.values != NULL ? cat_get_oid(&row.values[pg_operator_oprowner]) : 0, WRITTEN_BY_OWNER);
}

Status author_enter_cast(Binder *b, const CastRow *cast, const FnRow *fn)
{
    const Oid types[] = {cast->source, cast->target};
    const UserFn *u = user_fn(fn);
    bool is_chosen = true; /* a lower role's routine has an author already, and must not get the rights of another */
    TRY(u != NULL && user_fn_has_body(u) ? is_protected(b, u->owner, &is_chosen) : ST_OK);
    for (size_t i = 0; is_chosen && i < ARRAY_LEN(types); i++) {
        CatObject type = {0};
        TRY(types[i] >= OID_FIRST_NORMAL ? catalog_object(b->cx, b->c.view, CAT_TYPE, types[i], &type) : ST_OK);
        /* The label of an array is on its element, and that of a row type on its relation. */
        TRY(type.element >= OID_FIRST_NORMAL ? catalog_object(b->cx, b->c.view, CAT_TYPE, type.element, &type) : ST_OK);
        TRY(type.relation != 0 ? enter_object(b, CAT_pg_class, type.relation, type.owner, WRITTEN_BY_ADMINISTRATORS)
                               : ST_OK);
        TRY(enter_object(b, CAT_pg_type, type.oid, type.owner, WRITTEN_BY_ADMINISTRATORS));
    }
    return ST_OK;
}

Status author_enter_statement(Binder *b)
{
    b->author.is_binding |= b->env->author != 0;
    return author_enter(b, b->env->author, WRITTEN_BY_ADMINISTRATORS);
}

/* ---- calls ---- */

Status author_lowers(Binder *b, const UserFn *routine, bool *out_lowers)
{
    const Author outer = b->author;
    const Status st = author_enter_routine(b, routine);
    *out_lowers = b->author.is_lower;
    b->author = outer;
    return st;
}

/* Only the modules above `types` know the session. Any function of theirs counts, unless it declares otherwise. */
bool fn_uses_caller_rights(const Registry *registry, const FnRow *fn)
{
    if (fn->volatility == 'i' || fn->kind != 'f') {
        return false;
    }
    const KernelDef *kernel = registry_kernel(registry, fn);
    const bool knows_session =
        fn_gives_rows(fn) ? srf_is_added(registry, fn) : kernel != NULL && registry_kernel_is_added(registry, kernel);
    return knows_session && !(fn_properties(registry, fn) & FN_ANY_ROLE);
}

void author_mark(Binder *b, UserFn *io)
{
    const Author *a = &b->author;
    /* No administrator can put a protected role's routine into a protected role's table (ddl/role/ownership.c). */
    const bool counts =
        b->in_index || (user_fn_has_body(io) ? a->is_lower : fn_uses_caller_rights(b->c.b.registry, &io->row));
    b->depends_on_role |= a->is_stored && (counts || user_fn_has_body(io));
    io->author = counts && a->role != 0 ? a->role : io->author;
    io->in_index = b->in_index;
    io->is_under_label = a->is_binding && feature_is_active(b->c.view->catalog, FEATURE_AUTHORS);
}

/* The value of an argument that is a constant, perhaps below implicit casts; otherwise NULL. */
static const ExprValue *constant_of(const Expr *e, Oid type)
{
    while (e->kind == EXPR_COLLATE || (e->kind == EXPR_CALL && e->u.call->relabel)) {
        e = e->args[0];
    }
    return expr_is_const(e) && e->type.oid == type ? e->u.value : NULL;
}

/* An administrator may use every sequence that a table's default can name. */
static Status may_draw(Binder *b, Oid sequence, bool *out_may)
{
    CatView *view = b->c.view;
    const Oid role = view->role;
    CatRelation *rel = NULL;
    Status st = ST_OK;
    bool was_owner = false;
    TRY(b->author.kept != 0 ? catalog_was_owner(b->cx, view, CAT_pg_class, sequence, b->author.kept, &was_owner)
                            : ST_OK);
    if (b->author.innermost != 0 && !was_owner) {
        b->depends_on_role = true;
        view->role = b->author.innermost;
        st = catalog_relation(b->cx, view, sequence, &rel);
        st = st == ST_OK ? catalog_may_use_for_any(b->cx, view, rel, ACL_USAGE | ACL_UPDATE) : st;
        view->role = role;
    }
    if (rel != NULL) {
        catalog_release(rel);
    }
    *out_may = st == ST_OK;
    if (st == ST_INSUFFICIENT_PRIVILEGE || st == ST_UNDEFINED_TABLE) {
        err_clear(b->cx->err);
        return ST_OK;
    }
    return st;
}

/* The two calls that most defaults and policies make need no other role, and so cost nothing more. */
static Status is_plainly_allowed(Binder *b, const FnRow *fn, const Expr *const *args, bool *out)
{
    *out = false;
    const uint32_t properties = args != NULL ? fn_properties(b->c.b.registry, fn) : 0;
    if (properties & FN_READS_NAMED_SETTING) {
        const ExprValue *name = constant_of(args[0], OID_TEXT);
        *out = name != NULL && memchr(strview_ptr(&name->str), '.', name->str.len) != NULL; /* an application's own */
    } else if (properties & FN_DRAWS) {
        const ExprValue *sequence = constant_of(args[0], OID_REGCLASS);
        TRY(sequence != NULL && b->author.role != 0 ? may_draw(b, (Oid)sequence->i32, out) : ST_OK);
        *out |= b->author.role == 0;
    }
    return ST_OK;
}

/* pg_stats and its kin show a column's values to whoever this function names as its reader. */
static bool guards_statistics(const Binder *b, const FnRow *fn)
{
    if (b->views == NULL || b->views->view >= OID_FIRST_NORMAL || fn->kind != 'f' ||
        !(fn_properties(b->c.b.registry, fn) & FN_ASKS_PRIVILEGES)) {
        return false;
    }
    for (uint32_t i = 0; i < b->relations.n; i++) {
        const Oid held = b->relations.v[i]->oid;
        if (held == cat_table_defs[CAT_pg_statistic].oid || held == cat_table_defs[CAT_pg_statistic_ext_data].oid) {
            return true;
        }
    }
    return false;
}

Status author_mark_built_in(Binder *b, const Expr *const *args, const FnRow **io_fn)
{
    const FnRow *fn = *io_fn;
    bool allowed = false;
    TRY(row_security_admit_call(b, fn));
    if (!b->author.is_stored || b->notes != NULL ||
        !(fn_uses_caller_rights(b->c.b.registry, fn) || guards_statistics(b, fn))) {
        return ST_OK;
    }
    TRY(is_plainly_allowed(b, fn, args, &allowed));
    b->depends_on_role |= !allowed;
    if (allowed || b->author.role == 0) {
        return ST_OK;
    }
    UserFn *u = ARENA_NEW(b->c.b.arena, UserFn);
    RoutineParam *params = ARENA_ARRAY(b->c.b.arena, RoutineParam, fn->nargs + 1U);
    if (u == NULL || params == NULL) {
        return ctx_nomem(b->cx, sizeof *u);
    }
    *u = (UserFn){.row = *fn, .language = OID_LANGUAGE_INTERNAL, .args = params, .author = b->author.role};
    u->row.flags |= FN_USER;
    for (uint32_t i = 0; i < fn->nargs; i++) {
        params[i].mode = 'i';
        TRY(catalog_parameter_type(b->cx, b->c.view, fn->args[i], &params[i].type));
    }
    *io_fn = &u->row;
    return catalog_parameter_type(b->cx, b->c.view, fn->rettype, &u->result);
}

/* ---- relations ---- */

Status author_names_relation(Binder *b)
{
    const AuthoredRelation named = {b->relations.n - 1, b->author};
    const Oid kept = b->author.kept;
    bool was_owner = false;
    TRY(kept != 0 ? catalog_was_owner(b->cx, b->c.view, CAT_pg_class, b->relations.v[named.held]->oid, kept, &was_owner)
                  : ST_OK);
    if (was_owner && (b->reader != 0 || b->author.role == kept)) {
        return ST_OK;
    }
    if (kept != 0 && b->reader == b->author.heir && b->env->user != 0) { /* it needs the privileges of both */
        const AuthoredRelation of_kept = {named.held, {.role = kept, .is_lower = true}};
        return PUSH(b, &b->authored, of_kept);
    }
    /* A view reads for its owner, whoever uses it. A definition is only tried, perhaps before a restore has granted anything. */
    if (b->reader != 0 || !b->author.is_stored || b->env->user == 0) {
        return ST_OK;
    }
    if (b->env->is_validation && b->relations.n == 1) { /* the engine has named that table, not the author */
        return ST_OK;
    }
    b->depends_on_role = true;
    return b->author.role != 0 ? PUSH(b, &b->authored, named) : ST_OK;
}

/* The policies would be those of the author, but current_user in them would be the user. */
static Status check_policies(Binder *b, const CatRelation *rel, Oid reader, Oid author)
{
    bool for_user = false, for_author = false, controls = false;
    if (!rel->row_security || b->env->policy_view == NULL) {
        return ST_OK;
    }
    TRY(catalog_row_security(b->cx, b->env->policy_view, rel, reader != 0 ? reader : b->env->user, &for_user));
    TRY(catalog_row_security(b->cx, b->env->policy_view, rel, author, &for_author));
    if (for_user || !for_author) {
        return ST_OK;
    }
    TRY(catalog_controls_policies(b->cx, b->env->policy_view, rel, author, &controls));
    return controls ? ST_OK : row_security_refuse(b, rel);
}

static Status may_use_in_place_of(Binder *b, const CatRelation *rel, AclMode wanted, Oid reader, Oid author)
{
    CatColumnUse *uses = ARENA_ARRAY(b->c.b.arena, CatColumnUse, b->uses.n + 1U);
    uint32_t n = 0;
    if (uses == NULL) {
        return ctx_nomem(b->cx, b->uses.n * sizeof *uses);
    }
    for (uint32_t i = 0; i < b->uses.n; i++) {
        if (b->uses.v[i].as == reader) {
            uses[n] = b->uses.v[i];
            uses[n++].as = author;
        }
    }
    return catalog_may_use_columns(b->cx, b->c.view, rel, wanted, uses, n, author);
}

static Status check_relation(Binder *b, const AuthoredRelation *named)
{
    CatView *view = b->c.view;
    const CatRelation *rel = b->relations.v[named->held];
    const AclMode wanted = b->wanted.v[named->held];
    const Oid author = named->author.is_lower ? named->author.role : ROLE_ADMINISTRATOR;
    const Oid reader = b->as.v[named->held];
    Status st = wanted != 0 ? may_use_in_place_of(b, rel, wanted, reader, author) : ST_OK;
    st = st == ST_OK && named->author.is_lower ? check_policies(b, rel, reader, author) : st;
    CatObject who;
    if (st == ST_INSUFFICIENT_PRIVILEGE && catalog_object(b->cx, view, CAT_ROLE, author, &who) == ST_OK) {
        err_detail(b->cx->err, "Role \"%s\" can write the code that asks for it, and does not have that right.",
                   who.name);
        return authorship_explain(b->cx->err, st);
    }
    return st;
}

Status author_check_relations(Binder *b)
{
    for (uint32_t i = 0; i < b->authored.n; i++) {
        TRY(check_relation(b, &b->authored.v[i]));
    }
    return ST_OK;
}
