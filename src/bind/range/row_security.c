/*
 * bind/range/row_security.c: which policies apply, and how they combine (see row_security.h).
 *
 * For each command a row must pass at least one permissive policy, and all restrictive ones. The tables in a policy's
 * subqueries are read by the role that reads the secured table, under their own policies.
 */
#include "bind/range/row_security.h"

#include "bind/routine/authors.h"
#include "catalog/rights/authorship.h"
#include "catalog/rights/policy.h"
#include "expr/require.h"

/* The tables whose policies are being bound, one inside another. */
typedef struct PolicyChain {
    const struct PolicyChain *up;
    Oid table;
} PolicyChain;

typedef struct PendingFilter {
    const RangeItem *item;
    AclMode modes;
    Logical *barrier; /* above the filter */
    const PolicyChain *chain;
    const ViewChain *views;
    Author author;
    bool is_in_watched_policy;
} PendingFilter;

typedef struct RowSecurity {
    BIND_VEC(PendingFilter) filters;
    const PolicyChain *chain;
    const CatRelation *secured;
    bool binds_filters;
    bool is_in_watched_policy; /* whatever it answers for the author, the statement has the caller's rows or fails */
} RowSecurity;

/* What a row must pass: the permissive policies together (name NULL), or one restrictive policy. */
typedef struct Demand {
    const char *name;
    const Expr *condition;
} Demand;
typedef BIND_VEC(Demand) Demands;

/* In PostgreSQL's order: the command's own policies before those of SELECT. */
static const struct {
    AclMode mode;
    char command;
} COMMANDS[] = {
    {ACL_INSERT, POLICY_INSERT}, {ACL_UPDATE, POLICY_UPDATE}, {ACL_DELETE, POLICY_DELETE}, {ACL_SELECT, POLICY_SELECT}};

/* ---- to whom ---- */

/* 0: the statement's own role; otherwise the owner of the view that names the table. */
static Oid reader_of(const Binder *b, const RangeItem *item)
{
    return b->as.v[item->held] != READER_ANY ? b->as.v[item->held] : 0;
}

static Oid role_of(const Binder *b, const RangeItem *item)
{
    return reader_of(b, item) != 0 ? reader_of(b, item) : b->env->user;
}

bool row_security_in_policy(const Binder *b)
{
    return b->row_security != NULL && b->row_security->chain != NULL;
}

bool row_security_in_filter(const Binder *b)
{
    return row_security_in_policy(b) && b->row_security->binds_filters && !b->row_security->is_in_watched_policy;
}

/* ---- code that runs as its author ---- */

/* The role that PostgreSQL would read the table as; 0 = the same as here. */
static Oid caller_of(const Binder *b, const RangeItem *item)
{
    return reader_of(b, item) == 0 ? catalog_code_context(b->cx, b->env->policy_view).caller : 0;
}

Status row_security_refuse(Binder *b, const CatRelation *rel)
{
    return authorship_explain(
        b->cx->err,
        bind_error(b, -1, ST_INSUFFICIENT_PRIVILEGE,
                   "the rows that row-level security allows in table \"%s\" depend on code_privileges", rel->name));
}

/* A caller that policies restrict must be under the same ones as the author. */
static Status compare_policies(Binder *b, const RangeItem *item, bool restricts_author)
{
    CatView *v = b->env->policy_view;
    const Oid caller = caller_of(b, item);
    bool restricts_caller = false, is_same = restricts_author;
    if (caller != 0) {
        TRY(catalog_row_security(b->cx, v, item->rel, caller, &restricts_caller));
    }
    for (uint16_t i = 0; restricts_caller && is_same && i < item->rel->n_policies; i++) {
        bool to_caller = false, to_author = false;
        TRY(catalog_policy_applies(b->cx, v, &item->rel->policies[i], caller, &to_caller));
        TRY(catalog_policy_applies(b->cx, v, &item->rel->policies[i], role_of(b, item), &to_author));
        is_same = to_caller == to_author;
    }
    return !restricts_caller || is_same ? ST_OK : row_security_refuse(b, item->rel);
}

/*
 * What becomes of a row that the policies hide from the author. Nothing may be hidden silently from an exempt
 * caller.
 */
typedef enum Hiding {
    HIDING_FILTERS, /* it is left out */
    HIDING_WATCHED, /* it is left out, and the client's statement fails at its end (CodeContext.row_watch) */
    HIDING_REFUSED  /* the query fails even if there is no such row */
} Hiding;

/* Whether the statement fails tells something about the hidden rows, so the session user must be exempt as well. */
static Status choose_hiding(Binder *b, const PendingFilter *f, Hiding *out)
{
    CatView *v = b->env->policy_view;
    const CatRelation *rel = f->item->rel;
    const Oid caller = caller_of(b, f->item);
    bool restricts = true;
    *out = HIDING_FILTERS;
    if (caller == 0 || f->is_in_watched_policy) {
        return ST_OK;
    }
    TRY(catalog_row_security(b->cx, v, rel, caller, &restricts));
    if (restricts) {
        return ST_OK;
    }
    const CodeContext code = catalog_code_context(b->cx, v);
    TRY(catalog_row_security(b->cx, v, rel, code.session_user, &restricts));
    *out = restricts || code.row_watch == NULL || rel->placement != NULL ? HIDING_REFUSED : HIDING_WATCHED;
    return ST_OK;
}

Status row_security_admit_call(Binder *b, const FnRow *fn)
{
    const CodeContext code =
        b->c.view != NULL && !b->in_index ? catalog_code_context(b->cx, b->c.view) : (CodeContext){0};
    const bool filters = code.filters_rows || row_security_in_filter(b) || (b->filters_view && b->inlines);
    if (LIKELY(code.caller == 0) || !filters || fn->kind != 'f' ||
        !(fn_properties(b->c.b.registry, fn) & FN_OF_CURRENT_ROLE)) {
        return ST_OK;
    }
    return authorship_explain(b->cx->err,
                              bind_error(b, -1, ST_INSUFFICIENT_PRIVILEGE,
                                         "the result of %s in a policy or view depends on code_privileges", fn->name));
}

/* ---- whether a table is secured ---- */

Status row_security_applies(Binder *b, const RangeItem *item, bool *out_applies)
{
    *out_applies = false;
    if (LIKELY(!item->rel->row_security) || b->env->policy_view == NULL || b->notes != NULL) {
        return ST_OK;
    }
    if (b->row_security == NULL) {
        b->row_security = ARENA_NEW(b->c.b.arena, RowSecurity);
        TRY(b->row_security != NULL ? ST_OK : ctx_nomem(b->cx, sizeof(RowSecurity)));
    }
    TRY(catalog_row_security_for(b->cx, b->env->policy_view, item->rel, role_of(b, item), caller_of(b, item),
                                 out_applies));
    TRY(compare_policies(b, item, *out_applies));
    if (*out_applies && b->row_security->secured == NULL) {
        b->row_security->secured = item->rel;
    }
    return ST_OK;
}

/* ---- the policies of one command ---- */

static Status check_recursion(Binder *b, const CatRelation *rel)
{
    for (const PolicyChain *c = b->row_security->chain; c != NULL; c = c->up) {
        if (c->table == rel->oid) {
            return bind_error(b, -1, ST_INVALID_OBJECT_DEFINITION,
                              "infinite recursion detected in policy for relation \"%s\"", rel->name);
        }
    }
    return ST_OK;
}

/* As in PostgreSQL, a table may come again below its own policy only where its policies have no subquery. */
static Status bind_policy(Binder *b, SecuredRow of, const char *text, const Expr **out)
{
    RowSecurity *r = b->row_security;
    PolicyChain *link = ARENA_NEW(b->c.b.arena, PolicyChain);
    if (link == NULL) {
        return ctx_nomem(b->cx, sizeof *link);
    }
    const Author author = b->author;
    TRY(author_enter_relation(b, of.table->rel, WRITTEN_BY_ADMINISTRATORS));
    *link = (PolicyChain){r->chain, of.table->rel->oid};
    r->chain = link;
    const uint32_t n_changed = b->changed.n;
    b->changed.n = 0; /* what a policy reads does not make the statement need SELECT on its target */
    const Oid outer = bind_stored_begin(b, reader_of(b, of.table));
    const Status st = bind_policy_over(b, text, of.row, out);
    b->changed.n = n_changed;
    r->chain = link->up;
    b->author = author;
    TRY(bind_stored_end(b, outer, st, -1));
    return ((*out)->facts & EXPR_HAS_SUBLINK) != 0 ? check_recursion(b, of.table->rel) : ST_OK;
}

/* *out NULL: the policy says nothing about this. */
static Status condition_of(Binder *b, SecuredRow of, const CatPolicy *p, char command, bool new_row, const Expr **out)
{
    const char *text = new_row && p->with_check != NULL ? p->with_check : p->using;
    bool applies = false;
    *out = NULL;
    if (text != NULL && (p->command == command || p->command == POLICY_ALL)) {
        TRY(catalog_policy_applies(b->cx, b->env->policy_view, p, role_of(b, of.table), &applies));
    }
    return applies ? bind_policy(b, of, text, out) : ST_OK;
}

static Status add_demands(Binder *b, SecuredRow of, char command, bool new_row, Demands *io)
{
    const CatRelation *rel = of.table->rel;
    ExprVec permissive = {0};
    Demand any = {0};
    for (uint16_t i = 0; i < rel->n_policies; i++) {
        const Expr *e = NULL;
        TRY(rel->policies[i].permissive ? condition_of(b, of, &rel->policies[i], command, new_row, &e) : ST_OK);
        TRY(e != NULL ? PUSH(b, &permissive, e) : ST_OK);
    }
    TRY(permissive.n > 0 ? expr_or(&b->c.b, permissive.v, permissive.n, &any.condition)
                         : expr_const_bool(&b->c.b, false, &any.condition));
    TRY(PUSH(b, io, any));
    for (uint16_t i = 0; i < rel->n_policies && permissive.n > 0; i++) {
        Demand d = {.name = rel->policies[i].name};
        TRY(rel->policies[i].permissive ? ST_OK
                                        : condition_of(b, of, &rel->policies[i], command, new_row, &d.condition));
        TRY(d.condition != NULL ? PUSH(b, io, d) : ST_OK);
    }
    return ST_OK;
}

/* SELECT policies judge even a new row by their USING. */
static Status demands_of(Binder *b, SecuredRow of, AclMode modes, bool new_row, Demands *out)
{
    for (size_t i = 0; i < ARRAY_LEN(COMMANDS); i++) {
        if ((modes & COMMANDS[i].mode) != 0) {
            TRY(add_demands(b, of, COMMANDS[i].command, new_row && COMMANDS[i].mode != ACL_SELECT, out));
        }
    }
    return ST_OK;
}

/* ---- rows that are read ---- */

Status row_security_filter(Binder *b, const RangeItem *item, AclMode modes, Logical **io_rows)
{
    bool applies = false;
    TRY(row_security_applies(b, item, &applies));
    if (!applies) {
        return ST_OK;
    }
    TRY(bind_logical(b, LOGICAL_FILTER, *io_rows, NULL, io_rows));
    TRY(expr_const_bool(&b->c.b, false, &(*io_rows)->u.filter.condition));
    TRY(bind_logical(b, LOGICAL_LIMIT, *io_rows, NULL, io_rows));
    (*io_rows)->u.limit.barrier = true;
    const PendingFilter f = {
        item, modes, *io_rows, b->row_security->chain, b->views, b->author, b->row_security->is_in_watched_policy};
    return PUSH(b, &b->row_security->filters, f);
}

/* A policy FOR ALL stands in the demands of each command; once is enough. */
static Status add_distinct(Binder *b, const Expr *e, ExprVec *io)
{
    bool known = false;
    for (uint32_t i = 0; i < io->n && !known; i++) {
        TRY(expr_equal(io->v[i], e, b->cx->err, &known));
    }
    return known ? ST_OK : PUSH(b, io, e);
}

static Status bind_filter(Binder *b, const PendingFilter *f)
{
    const AclMode wanted = b->wanted.v[f->item->held];
    /* Only MERGE filters by SELECT alone, and it may change rows without reading them. */
    const bool is_blind_merge = f->modes == ACL_SELECT && (wanted & (ACL_INSERT | ACL_UPDATE | ACL_DELETE)) != 0;
    const AclMode modes = (wanted & f->modes) != 0 || is_blind_merge ? wanted & f->modes : ACL_SELECT;
    Logical *filter = f->barrier->left;
    Demands demands = {0};
    ExprVec all = {0};
    b->row_security->chain = f->chain;
    b->views = f->views;
    b->author = f->author;
    Hiding hiding = HIDING_FILTERS;
    TRY(choose_hiding(b, f, &hiding));
    b->row_security->is_in_watched_policy = f->is_in_watched_policy || hiding == HIDING_WATCHED;
    TRY(demands_of(b, (SecuredRow){f->item, f->item}, modes, false, &demands));
    for (uint32_t i = 0; i < demands.n; i++) {
        TRY(add_distinct(b, demands.v[i].condition, &all));
    }
    TRY(all.n > 0 ? expr_and(&b->c.b, all.v, all.n, &filter->u.filter.condition)
                  : expr_const_bool(&b->c.b, true, &filter->u.filter.condition));
    if (expr_is_true(filter->u.filter.condition)) { /* no row is hidden, so no barrier is needed */
        *f->barrier = *filter;
        return ST_OK;
    }
    if (hiding == HIDING_REFUSED) {
        return row_security_refuse(b, f->item->rel);
    }
    if (hiding == HIDING_WATCHED) {
        const FnCall *watch = catalog_code_context(b->cx, b->env->policy_view).row_watch;
        TRY(expr_judge(&b->c.b, watch, filter->u.filter.condition, f->item->rel->name, &filter->u.filter.condition));
    }
    return ST_OK;
}

Status row_security_finish(Binder *b, LogicalStatement *out)
{
    RowSecurity *r = b->row_security;
    if (r == NULL) {
        return ST_OK;
    }
    r->binds_filters = true;
    for (uint32_t i = 0; i < r->filters.n; i++) { /* the subqueries of policies add more */
        const PendingFilter f = r->filters.v[i];
        TRY(bind_deeper(b));
        TRY(bind_filter(b, &f));
    }
    out->read_only = !b->writes;
    out->depends_on_role = true;
    out->secured = r->secured;
    return ST_OK;
}

/* ---- rows that are changed ---- */

Status row_security_check(Binder *b, SecuredRow new_row, AclMode change, bool with_select, LogicalModify *io)
{
    Demands demands = {0};
    bool applies = false;
    TRY(row_security_applies(b, new_row.table, &applies));
    if (!applies) {
        return ST_OK;
    }
    TRY(demands_of(b, new_row, change | (with_select ? ACL_SELECT : 0), true, &demands));
    struct LogicalCheck *checks = ARENA_ARRAY(b->c.b.arena, struct LogicalCheck, demands.n + io->n_checks);
    if (checks == NULL) {
        return ctx_nomem(b->cx, demands.n * sizeof *checks);
    }
    for (uint32_t i = 0; i < demands.n; i++) {
        checks[i] = (struct LogicalCheck){.name = demands.v[i].name, .policy = change};
        TRY(expr_bool_test(&b->c.b, demands.v[i].condition, EXPR_IS_TRUE, &checks[i].condition));
    }
    for (uint32_t i = 0; i < io->n_checks; i++) {
        checks[demands.n + i] = io->checks[i];
    }
    io->checks = checks;
    io->n_checks += demands.n;
    return ST_OK;
}

/* CASE WHEN condition THEN next ELSE false END, which unlike AND keeps its order in every plan. */
static Status then(Binder *b, const Expr *next, const Expr **io_condition)
{
    const Expr *args[] = {*io_condition, next, NULL};
    if (*io_condition == NULL) {
        *io_condition = next;
        return ST_OK;
    }
    TRY(expr_const_bool(&b->c.b, false, &args[2]));
    return expr_case(&b->c.b, false, args, ARRAY_LEN(args), -1, io_condition);
}

/* `noun` begins the message. */
static Status guard(Binder *b, SecuredRow old_row, AclMode modes, const char *noun, const Expr **io_condition)
{
    Demands demands = {0};
    bool applies = false;
    TRY(row_security_applies(b, old_row.table, &applies));
    TRY(applies ? demands_of(b, old_row, modes, false, &demands) : ST_OK);
    for (uint32_t i = 0; i < demands.n; i++) {
        const char *name = demands.v[i].name;
        const char *message = arena_printf(
            b->c.b.arena, "%s row violates row-level security policy %s%s%s(USING expression) for table \"%s\"", noun,
            name != NULL ? "\"" : "", name != NULL ? name : "", name != NULL ? "\" " : "", old_row.table->rel->name);
        const Expr *required = NULL;
        TRY(message != NULL ? expr_require(&b->c.b, demands.v[i].condition, message, &required)
                            : ctx_nomem(b->cx, CAT_NAME_MAX));
        TRY(then(b, required, io_condition));
    }
    return ST_OK;
}

Status row_security_guard_conflict(Binder *b, SecuredRow old_row, const Expr **io_condition)
{
    const Expr *own = *io_condition;
    *io_condition = NULL;
    TRY(guard(b, old_row, ACL_UPDATE | ACL_SELECT, "new", io_condition));
    return own != NULL ? then(b, own, io_condition) : ST_OK;
}

Status row_security_guard_merge(Binder *b, SecuredRow old_row, AclMode change, const Expr **io_condition)
{
    return guard(b, old_row, change, "target", io_condition);
}
