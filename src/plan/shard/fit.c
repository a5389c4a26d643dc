/*
 * plan/shard/fit.c: can an expression run where its rows are?
 *
 * A function travels if every group computes what the coordinator would. One that does not, but needs no row, is hoisted: the coordinator
 * computes it before the fragment starts. That is not done below CASE and COALESCE, which may never evaluate it, if it could fail.
 */
#include "bind/ship/ship.h"
#include "expr/require.h"
#include "plan/shard/cutter.h"
#include "types/user_fn.h"

enum { FIT_TRAVELS = 1u << 8 }; /* it is known to name nothing temporary */

typedef struct Fit {
    Cutter *c;
    const Part *part;
    unsigned how; /* of the whole expression */
    bool fits;
} Fit;

/* ---- functions ---- */

static bool has_call(const Expr *e)
{
    return e->kind == EXPR_CALL || e->kind == EXPR_DISTINCT || e->kind == EXPR_NULLIF || e->kind == EXPR_ANY_ALL ||
           e->kind == EXPR_SET;
}

/* Kernels of the modules above `types` ask the session or the catalog; participants take over all that the others depend on. */
static bool function_travels(const Cutter *c, const FnRow *fn)
{
    if (fn == NULL || fn->volatility == 'i' || fn == expr_require_call()->fn) {
        return true;
    }
    if (fn->volatility == 'v' || fn->parallel != 's' || (fn->flags & (FN_USER | FN_RETSET)) != 0) {
        return false;
    }
    const Registry *registry = c->p.b.registry;
    const KernelDef *def = registry_kernel(registry, fn);
    return def != NULL && !registry_kernel_is_added(registry, def) && !(fn_properties(registry, fn) & FN_READS_SESSION);
}

bool expr_node_travels(const Cutter *c, const Expr *e)
{
    if (e->kind == EXPR_AGGREGATE || e->kind == EXPR_WINDOW) {
        return user_fn(e->u.aggregate->fn) == NULL;
    }
    for (uint32_t i = 0; e->kind == EXPR_SUBLINK && i < e->nargs; i++) {
        if (!function_travels(c, oper_function(e->u.sublink->opers[i]))) {
            return false;
        }
    }
    return !has_call(e) || function_travels(c, e->u.call->call.fn);
}

/* A built-in function that makes values of a user's type, or records, may check domains inside them. */
bool expr_node_may_run_user_code(const Expr *e)
{
    if (e->kind == EXPR_AGGREGATE || e->kind == EXPR_WINDOW) {
        return user_fn(e->u.aggregate->fn) != NULL;
    }
    for (uint32_t i = 0; e->kind == EXPR_SUBLINK && i < e->nargs; i++) {
        if (user_fn(oper_function(e->u.sublink->opers[i])) != NULL) {
            return true;
        }
    }
    return has_call(e) &&
           (user_fn(e->u.call->call.fn) != NULL || e->type.oid >= OID_FIRST_NORMAL || e->type.oid == OID_RECORD);
}

/* Not even for a change: no other group has the session's last draws, or can open the named keys. */
static bool never_travels(const Expr *e)
{
    return (expr_properties(e) & (FN_READS_LAST_DRAW | FN_USES_KEYS)) != 0;
}

/* A built-in function without arguments, such as txid_current(), does no harm if no row asks for it. A group would give its own answer. */
static bool may_be_early(const Expr *e, unsigned how)
{
    return !(how & FIT_LAZY) || ((how & FIT_FORCED) && e->kind == EXPR_CALL && e->nargs == 0 &&
                                 !(e->facts & EXPR_HAS_VOLATILE) && user_fn(e->u.call->call.fn) == NULL);
}

static bool is_hoistable(const Fit *f, const Expr *e, unsigned how)
{
    const unsigned bound = EXPR_HAS_COLUMN | EXPR_HAS_SUBLINK | EXPR_HAS_AGGREGATE | EXPR_HAS_WINDOW | EXPR_HAS_SET |
                           EXPR_HAS_CASE_VALUE | EXPR_HAS_DOMAIN_VALUE;
    unsigned below = 0;
    for (uint32_t i = 0; i < e->nargs; i++) {
        below |= e->args[i]->facts;
    }
    if ((e->facts & bound) || (below & EXPR_HAS_VOLATILE) || !may_be_early(e, how)) {
        return false;
    }
    const bool repeats = never_travels(e) && !((expr_properties(e) & FN_READS_LAST_DRAW) && f->c->survey.draws);
    return !(e->facts & EXPR_HAS_VOLATILE) || ((how & FIT_FORCED) && repeats);
}

/* Equal expressions become one, so that they are seen to pin to one group. */
Status fit_hoist(Cutter *c, const Expr *e, const Expr **out)
{
    uint32_t number = 0;
    for (bool same = false; number < c->hoisted.n; number++) {
        TRY(c->hoisted.v[number]->hash == e->hash ? expr_equal(c->hoisted.v[number], e, c->p.cx->err, &same) : ST_OK);
        if (same) {
            break;
        }
    }
    TRY(number == c->hoisted.n ? ADD(c, &c->hoisted, e) : ST_OK);
    return expr_param(&c->p.b, EXPR_PARAM_EXEC, number, &e->type, e->location, out);
}

Status fit_columns(Cutter *c, const LogicalColumns *columns, bool *out_travel)
{
    *out_travel = true;
    for (uint32_t i = 0; i < columns->n && *out_travel && c->options->view->temp != 0; i++) {
        TRY(ship_can_put_type(c->p.cx, c->options->view, &columns->v[i].type, out_travel));
    }
    return ST_OK;
}

static Status does_not_fit(Fit *f, const char *what)
{
    f->fits = false;
    if (!(f->how & FIT_FORCED)) {
        return ST_OK;
    }
    return placement_refuse(f->c->p.cx, "Compute the values in a WITH query marked MATERIALIZED, and join it.",
                            "a statement that changes or locks rows in other groups cannot use %s there", what);
}

/* ---- subqueries ---- */

static bool is_key_pair(const Expr *link, uint32_t i)
{
    const LogicalQuery *q = link->u.sublink->query;
    const OperRow *op = link->u.sublink->opers[i];
    return user_operator(op) == NULL && is_key_operator(op->oid, &link->args[i]->type, &q->output.v[i].type);
}

/*
 * Sets *out to whether the sublink is x IN (subquery) between colocated keys. A group then has all rows that can equal
 * its own, and only NULLs could show that it lacks the others.
 */
static Status is_in_on_keys(const Fit *f, const Expr *link, const Subquery *sub, unsigned how, bool *out)
{
    const Spread *host = &f->part->spread, *inner = &sub->part.spread;
    *out = false;
    if (link->op != EXPR_SUBLINK_ANY || !spread_same_shards(host, inner) || !inner->is_divided) {
        return ST_OK;
    }
    for (uint32_t i = 0; i < link->nargs && !*out; i++) {
        const Expr *column;
        TRY(tree_column(f->c, &sub->original->output.v[i], &column));
        const Key *a = spread_key(host, link->args[i]), *b = spread_key(inner, column);
        *out =
            a != NULL && b != NULL && is_key_pair(link, i) && ((how & FIT_CONDITION) || (a->not_null && b->not_null));
    }
    return ST_OK;
}

/* The column by which the rows of IN (subquery) may be dealt out. */
static uint32_t dealing_column(const Fit *f, const Expr *link, unsigned how)
{
    for (uint32_t i = 0; link->op == EXPR_SUBLINK_ANY && (how & FIT_CONDITION) && i < link->nargs; i++) {
        if (spread_key(&f->part->spread, link->args[i]) != NULL && is_key_pair(link, i)) {
            return i;
        }
    }
    return CALL_NO_KEY;
}

static Status send_subquery(Fit *f, const Expr *link, const Subquery *sub, unsigned how, const LogicalQuery **out)
{
    const uint32_t key = dealing_column(f, link, how);
    bool sends = (how & FIT_FORCED) != 0, travel;
    if (!sends && part_is_remote(f->part) && link->nargs > 0 && !link->u.sublink->is_volatile) {
        TRY(estimate_sending_pays(f->c, sub->part.tree, f->part, key != CALL_NO_KEY, &sends));
    }
    TRY(fit_columns(f->c, &sub->original->output, &travel));
    return sends && travel ? subquery_sent(f->c, link, key, out) : does_not_fit(f, "values of a temporary type");
}

static Status hoist_subquery(Fit *f, const Expr *link, const Expr **out)
{
    const LogicalQuery *q;
    TRY(subquery_outside(f->c, NULL, link, &q));
    TRY(sublink_with(f->c, link, q, out));
    return fit_hoist(f->c, *out, out);
}

/*
 * Fits a subquery to the part's site: it is hoisted, runs there, is sent there, or is forced there. Its operands must
 * have been fitted.
 */
static Status fit_sublink(Fit *f, const Expr *link, unsigned how, const Expr **out)
{
    Cutter *c = f->c;
    const Spread *host = &f->part->spread;
    const LogicalQuery *q = NULL;
    Subquery *sub;
    bool is_inside, travels;
    TRY(subquery_of(c, link, &sub));
    TRY(spread_is_beside(c, host, &sub->part.spread, &is_inside));
    TRY(fit_columns(c, &(LogicalColumns){&(LogicalColumn){.type = link->type}, 1}, &travels));
    if (!is_inside && sub->is_closed && link->nargs == 0 && travels && !(how & FIT_LAZY)) {
        return hoist_subquery(f, link, out);
    }
    is_inside |= sub->part.spread.site == SITE_ANY &&
                 (!sub->part.is_unsettled || sub->original->n_outer > 0 || spread_is_single(host));
    TRY(is_inside ? ST_OK : is_in_on_keys(f, link, sub, how, &is_inside));
    if (is_inside) {
        q = sub->inside;
    } else if (sub->is_closed) {
        TRY(send_subquery(f, link, sub, how, &q));
    } else if (how & FIT_FORCED) {
        TRY(subquery_forced(c, f->part, link, &q));
    }
    f->fits &= q != NULL;
    return q != NULL ? sublink_with(c, link, q, out) : ST_OK;
}

/* ---- expressions ---- */

static unsigned how_below(const Expr *e, uint32_t arg, unsigned how)
{
    const bool chooses = e->kind == EXPR_CASE || e->kind == EXPR_COALESCE || e->kind == EXPR_DOMAIN;
    how &= e->kind == EXPR_AND || e->kind == EXPR_OR ? ~0u : ~(unsigned)FIT_CONDITION;
    return how | (chooses && arg > 0 ? FIT_LAZY : 0u);
}

static Status fit(Fit *f, const Expr *e, unsigned how, const Expr **out);

static Status fit_args(Fit *f, const Expr *e, unsigned how, const Expr **out)
{
    const Expr **args = ARENA_ARRAY(f->c->p.b.arena, const Expr *, e->nargs);
    if (args == NULL) {
        return plan_nomem(&f->c->p);
    }
    for (uint32_t i = 0; i < e->nargs && f->fits; i++) {
        TRY(fit(f, e->args[i], how_below(e, i, how), &args[i]));
    }
    return f->fits ? expr_with_args(&f->c->p.b, e, args, out) : ST_OK;
}

static Status fit(Fit *f, const Expr *e, unsigned how, const Expr **out)
{
    Cutter *c = f->c;
    *out = e;
    TRY(plan_deeper(&c->p));
    if (!(how & FIT_TRAVELS) && !(e->facts & EXPR_HAS_SUBLINK)) {
        bool can;
        TRY(ship_can_put_expr(c->p.cx, c->options->view, e, &can));
        if (!can) {
            return does_not_fit(f, "a temporary function or type");
        }
        how |= FIT_TRAVELS;
    }
    if (!expr_node_travels(c, e)) {
        if (is_hoistable(f, e, how)) {
            return fit_hoist(c, e, out);
        }
        if (!(how & FIT_FORCED) || never_travels(e)) {
            return does_not_fit(f, has_call(e) ? e->u.call->call.fn->name : "this function");
        }
    }
    TRY(e->nargs > 0 ? fit_args(f, e, how, out) : ST_OK);
    return e->kind == EXPR_SUBLINK && f->fits ? fit_sublink(f, *out, how, out) : ST_OK;
}

static Status outside_node(void *arg, const ExprBuilder *b, const Expr *e, const Expr **out)
{
    const Fit *f = arg;
    const LogicalQuery *q;
    (void)b;
    *out = e;
    if (e->kind != EXPR_SUBLINK) {
        return ST_OK;
    }
    TRY(subquery_outside(f->c, f->part, e, &q));
    return sublink_with(f->c, e, q, out);
}

static Status fit_slot(void *arg, const Expr **io)
{
    Fit *f = arg;
    Cutter *c = f->c;
    if (!f->fits) {
        return ST_OK;
    }
    if (f->part->spread.site == SITE_COORDINATOR) {
        return (*io)->facts & EXPR_HAS_SUBLINK ? expr_rewrite(&c->p.b, *io, outside_node, f, io) : ST_OK;
    }
    if (c->pulls_once && part_is_remote(f->part) && !(f->how & FIT_FORCED)) {
        Named named;
        TRY(tree_names(c, *io, &f->part->tree->columns, &named));
        f->fits = !named.other;
    }
    return f->fits ? fit(f, *io, f->how, io) : ST_OK;
}

static Fit fit_for(Cutter *c, const Part *part, unsigned how)
{
    return (Fit){c, part, how | (part->anchors > 0 ? FIT_FORCED : 0u), true};
}

Status fit_expr(Cutter *c, const Part *part, const Expr *e, unsigned how, const Expr **out)
{
    Fit f = fit_for(c, part, how);
    TRY(fit_slot(&f, &e));
    *out = f.fits ? e : NULL;
    return ST_OK;
}

Status fit_node(Cutter *c, const Part *part, const Logical *l, unsigned how, Logical **out)
{
    Fit f = fit_for(c, part, how);
    Logical *node;
    TRY(tree_map(c, l, part->tree, NULL, fit_slot, &f, &node));
    *out = f.fits ? node : NULL;
    return ST_OK;
}
