/*
 * plan/shard/fragment.c: a subtree becomes a statement of its own, and a LOGICAL_REMOTE that runs it.
 *
 * What the subtree takes from outside becomes its parameters. Its inputs are WITH queries at the top of the coordinator's statement, so
 * they are computed once however often the fragment runs.
 */
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "bind/derive/functions_used.h"
#include "bind/range/hierarchy.h"
#include "bind/ship/ship.h"
#include "plan/shard/cutter.h"
#include "types/user_fn.h"

/* ---- what a fragment takes ---- */

static bool is_same_type(const ValueType *a, const ValueType *b)
{
    return a->oid == b->oid && rep_same(a, b) && a->precision == b->precision;
}

Status fragment_value(Cutter *c, Making *m, const Expr *e, uint32_t *out_index)
{
    uint32_t *known = e->kind == EXPR_PARAM && e->op == EXPR_PARAM_EXTERN ? &m->of_param[e->u.number - 1] : NULL;
    uint32_t at = known == NULL ? 0 : *known != 0 ? *known - 1 : m->values.n;
    for (bool same = false; at < m->values.n; at++) {
        TRY(m->values.v[at]->hash == e->hash ? expr_equal(m->values.v[at], e, c->p.cx->err, &same) : ST_OK);
        if (same && is_same_type(&m->values.v[at]->type, &e->type)) {
            break;
        }
    }
    if (known != NULL && *known == 0) {
        *known = at + 1;
    }
    *out_index = at;
    return at == m->values.n ? ADD(c, &m->values, e) : ST_OK;
}

static uint32_t input_number(const Making *m, const Sent *sent)
{
    uint32_t at = 0;
    while (at < m->inputs.n && m->inputs.v[at] != sent) {
        at++;
    }
    return at;
}

/* The first fragment that reads it settles its columns. */
Status fragment_input(Cutter *c, Making *m, Sent *sent, Logical **out_scan)
{
    const LogicalColumns *all = &sent->scan->columns;
    ASSERT(m != NULL);
    if (sent->finished == NULL) {
        finish_use(c, sent->source == NULL ? all : &(LogicalColumns){0});
        finish_use(c, sent->key != CALL_NO_KEY ? &(LogicalColumns){&all->v[sent->key], 1} : &(LogicalColumns){0});
        TRY(tree_over(c, sent->scan, NULL, NULL, &sent->finished));
        LogicalColumns *kept = &sent->finished->columns;
        TRY(finish_used_columns(c, all, kept));
        sent->call =
            (CallInput){CALL_FED, sent->key != CALL_NO_KEY ? columns_find(kept, all->v[sent->key].id) : CALL_NO_KEY};
    }
    *out_scan = sent->finished;
    return input_number(m, sent) == m->inputs.n ? ADD(c, &m->inputs, sent) : ST_OK;
}

Status fragment_note_node(Cutter *c, Making *m, const Logical *l)
{
    m->locks |= l->kind == LOGICAL_LOCK;
    m->changes |= l->kind == LOGICAL_MODIFY;
    if (l->kind == LOGICAL_CTE_SCAN && c->cte_facts[l->u.cte_scan.number].fragment != m->serial) {
        return placement_refuse(c->p.cx, "Write the WITH query as a subquery in FROM.",
                                "a statement that changes or locks rows in other groups cannot use a WITH query of a "
                                "lateral subquery there");
    }
    if (l->kind != LOGICAL_SCAN && l->kind != LOGICAL_MODIFY) {
        return ST_OK;
    }
    const bool is_scan = l->kind == LOGICAL_SCAN;
    const Hierarchy *h = is_scan ? l->u.scan.hierarchy : l->u.modify.hierarchy;
    m->has_hierarchy |= h != NULL;
    for (uint32_t i = 0; h != NULL && i < h->n_members + h->n_ancestors; i++) {
        TRY(ADD(c, &m->relations, i < h->n_members ? h->members[i].rel : h->ancestors[i - h->n_members].table.rel));
    }
    return ADD(c, &m->relations, is_scan ? l->u.scan.relation : l->u.modify.relation);
}

static void define_column(Cutter *c, ColumnId id)
{
    plan_column(&c->p, id)->place = c->stamp;
}

static Status define_columns(TreeWalk *w, const Logical *l)
{
    tree_produced(l, define_column, w->c);
    return ST_OK;
}

Status fragment_begin(Cutter *c, const LogicalQuery *q, Making *out)
{
    const Logical *first = q->root;
    *out = (Making){.serial = ++c->stamp, .of_param = ARENA_ARRAY(c->p.b.arena, uint32_t, c->statement->n_params)};
    if (out->of_param == NULL) {
        return plan_nomem(&c->p);
    }
    while (first->left != NULL) {
        first = first->left;
    }
    Sent *fed = sent_of(c, first);
    TRY(fed != NULL && fed->source == NULL ? ADD(c, &out->inputs, fed) : ST_OK);
    TRY(tree_walk(&(TreeWalk){.c = c, .node = define_columns}, q));
    TRY(finish_query(&(Finishing){.c = c, .fragment = out}, q, &out->query));
    out->n_params = out->values.n;
    return ST_OK;
}

/* ---- the statement ---- */

/* The search goes on from the last hit, because both lists have the members of a hierarchy in the same order. */
static bool names_relation(const Making *m, Oid relation, uint32_t *io_next)
{
    for (uint32_t i = 0; i < m->relations.n; i++) {
        const uint32_t at = (*io_next + i) % m->relations.n;
        if (m->relations.v[at]->oid == relation) {
            *io_next = at + 1;
            return true;
        }
    }
    return false;
}

/*
 * Reduces the fragment's list of relations to those that it uses. A group locks all in the list, and may lack the
 * statement's other tables, such as temporary ones.
 */
static Status list_relations(Cutter *c, const Making *m, LogicalStatement *io)
{
    const LogicalStatement *s = c->statement;
    PLAN_VEC(const CatRelation *) relations = {0};
    PLAN_VEC(LockMode) modes = {0};
    for (uint32_t i = 0, next = 0; i < s->n_relations; i++) {
        const bool is_named = names_relation(m, s->relations[i]->oid, &next);
        TRY(is_named ? ADD(c, &relations, s->relations[i]) : ST_OK);
        TRY(is_named ? ADD(c, &modes, s->lock_modes[i]) : ST_OK);
    }
    io->relations = relations.v;
    io->lock_modes = modes.v;
    io->n_relations = relations.n;
    io->hierarchies = m->has_hierarchy ? s->hierarchies : NULL;
    io->wanted = ARENA_ARRAY(c->p.b.arena, AclMode, relations.n);
    io->as = ARENA_ARRAY(c->p.b.arena, Oid, relations.n);
    return io->wanted != NULL && io->as != NULL ? ST_OK : plan_nomem(&c->p);
}

static Status make_statement(Cutter *c, const Making *m, const LogicalStatement **out)
{
    LogicalStatement *s = ARENA_NEW(c->p.b.arena, LogicalStatement);
    ValueType *params = ARENA_ARRAY(c->p.b.arena, ValueType, m->n_params);
    if (s == NULL || params == NULL) {
        return plan_nomem(&c->p);
    }
    for (uint32_t i = 0; i < m->n_params; i++) {
        params[i] = m->values.v[i]->type;
    }
    *s = (LogicalStatement){.query = (LogicalQuery *)(uintptr_t)m->query,
                            .uses = c->statement->uses,
                            .n_uses = m->changes ? c->statement->n_uses : 0,
                            .params = params,
                            .n_params = m->n_params,
                            .read_only = !m->locks && !m->changes,
                            .changes = m->changes,
                            .row_by_row = c->statement->row_by_row && m->is_volatile,
                            .secured = c->statement->secured,
                            .next_column = c->p.n_columns};
    *out = s;
    return list_relations(c, m, s);
}

static Status put_bytes(Cutter *c, Fragment *io)
{
    StrBuf bytes;
    strbuf_init(&bytes, c->p.cx->budget);
    Status st = ship_put_statement(c->p.cx, io->statement, &bytes);
    if (st == ST_OK) {
        io->bytes = (Str){bytes.failed ? NULL : arena_copy(c->p.b.arena, bytes.p, bytes.len), bytes.len};
        st = io->bytes.p != NULL ? ST_OK : plan_nomem(&c->p);
    }
    io->hash = st == ST_OK ? XXH3_64bits(bytes.p, bytes.len) : 0;
    strbuf_done(&bytes);
    return st;
}

static Status finish_source(Cutter *c, Sent *sent)
{
    const LogicalColumns *kept = &sent->finished->columns;
    LogicalQuery asked = *sent->source;
    const LogicalQuery *q;
    Columns output = {0};
    for (uint32_t i = 0; i < kept->n; i++) {
        TRY(ADD(c, &output, asked.output.v[columns_find(&sent->scan->columns, kept->v[i].id)]));
    }
    asked.output = (LogicalColumns){output.v, output.n};
    sent->has_cte = true;
    TRY(finish_query(&(Finishing){.c = c}, &asked, &q));
    return finish_add_cte(c, sent->scan->u.transition_table, q, &sent->call.cte);
}

static Status make_inputs(Cutter *c, const Making *m, Fragment *io_fragment, FragmentCall *io_call)
{
    PLAN_VEC(FragmentInput) inputs = {0};
    PLAN_VEC(CallInput) calls = {0};
    for (uint32_t i = 0; i < m->inputs.n; i++) {
        Sent *sent = m->inputs.v[i];
        const LogicalColumns *columns = &sent->finished->columns;
        ValueType *types = ARENA_ARRAY(c->p.b.arena, ValueType, columns->n);
        if (types == NULL) {
            return plan_nomem(&c->p);
        }
        for (uint32_t k = 0; k < columns->n; k++) {
            types[k] = columns->v[k].type;
        }
        TRY(sent->source != NULL && !sent->has_cte ? finish_source(c, sent) : ST_OK);
        TRY(ADD(c, &inputs, ((FragmentInput){sent->scan->u.transition_table, types, columns->n})));
        TRY(ADD(c, &calls, sent->call));
    }
    io_fragment->inputs = inputs.v;
    io_fragment->n_inputs = inputs.n;
    io_call->inputs = calls.v;
    return ST_OK;
}

static bool is_not_volatile(const FnRow *fn)
{
    return fn->volatility != 'v';
}

static bool is_built_in(const FnRow *fn)
{
    return user_fn(fn) == NULL;
}

/* A fragment numbers its parameters in its own way, so none of the statement's values is for it. */
static Status plan_fragment(Cutter *c, const Fragment *fragment, PhysicalPlan *plan)
{
    PlanStatistics for_any = *c->p.statistics;
    for_any.params = for_any.typical = NULL;
    for_any.wants_guards = false;
    return plan_fill(&c->p.b, fragment->statement, c->p.settings, &for_any, plan);
}

Status fragment_end(Cutter *c, Making *m, FragmentCall *out_call)
{
    Fragment *fragment = ARENA_NEW(c->p.b.arena, Fragment);
    PhysicalPlan *plan = ARENA_NEW(c->p.b.arena, PhysicalPlan);
    Exprs values = {0};
    if (fragment == NULL || plan == NULL) {
        return plan_nomem(&c->p);
    }
    TRY(make_statement(c, m, &fragment->statement));
    TRY(put_bytes(c, fragment));
    fragment->is_harmless = fragment->statement->read_only && logical_calls_only(fragment->statement, is_not_volatile);
    fragment->calls_users = !fragment->is_harmless && !logical_calls_only(fragment->statement, is_built_in);
    TRY(plan_fragment(c, fragment, plan));
    for (uint32_t i = 0; i < m->values.n; i++) {
        const Expr *e;
        TRY(finish_expr(&(Finishing){.c = c}, m->values.v[i], &e));
        TRY(ADD(c, &values, e));
    }
    *out_call = (FragmentCall){.fragment = fragment, .plan = plan, .values = {values.v, values.n}};
    c->n_calls++;
    return make_inputs(c, m, fragment, out_call);
}

/* ---- the operator ---- */

Status fragment_node(Cutter *c, const LogicalRemote *remote, const LogicalColumns *columns, Logical **out)
{
    const LogicalExprs *values = &remote->call.values;
    Columns names = {0};
    Logical *row;
    for (uint32_t i = 0; i < values->n; i++) {
        LogicalColumn column;
        TRY(split_new_column(c, &values->v[i]->type, "?column?", &column));
        TRY(ADD(c, &names, column));
    }
    TRY(tree_node(c, LOGICAL_VALUES, NULL, NULL, &row));
    row->columns = (LogicalColumns){names.v, names.n};
    row->u.values.rows = values->v;
    row->u.values.n_rows = 1;
    TRY(tree_node(c, LOGICAL_REMOTE, row, NULL, out));
    (*out)->columns = *columns;
    (*out)->u.remote = arena_copy(c->p.b.arena, remote, sizeof *remote);
    return (*out)->u.remote != NULL ? ST_OK : plan_nomem(&c->p);
}

static bool is_known_at_start(const Expr *e)
{
    return !(e->facts & (EXPR_HAS_COLUMN | EXPR_HAS_EXEC_PARAM));
}

/* Records in `io` how an execution finds the fragment's groups, by the narrowest way that the spread `s` allows. */
static Status choose_groups(Cutter *c, const Spread *s, Making *m, LogicalRemote *io)
{
    const Pin *pin = s->pins;
    for (const Pin *other = s->pins; other != NULL; other = other->next) {
        if (is_known_at_start(other->value)) {
            pin = other;
        }
    }
    io->relation = s->relation;
    io->group = s->group;
    io->times = 1;
    io->groups = s->site == SITE_GROUP ? REMOTE_FIXED
                 : pin != NULL         ? REMOTE_OF_KEYS
                 : s->list != NULL     ? REMOTE_OF_ARRAY
                 : s->driver != NULL   ? REMOTE_OF_INPUT
                                       : REMOTE_ALL;
    if (io->groups == REMOTE_ALL) {
        double pages = 0, rows = 0;
        c->p.statistics->relation(c->p.statistics->arg, s->relation, &pages, &rows);
        io->times = split_rows_scale(s->relation, c->options->here, rows);
    } else if (io->groups == REMOTE_OF_INPUT) {
        io->input = input_number(m, s->driver);
        ASSERT(io->input < m->inputs.n);
    } else if (io->groups != REMOTE_FIXED) {
        RemoteKey *key = ARENA_NEW(c->p.b.arena, RemoteKey);
        TRY(key != NULL ? fragment_value(c, m, pin != NULL ? pin->value : s->list, &key->value) : plan_nomem(&c->p));
        key->relation = s->relation;
        io->keys = key;
        io->n_keys = 1;
    }
    return pin != NULL && is_known_at_start(pin->value) ? ADD(c, &c->pinned, ((PinnedCall){s->relation, pin->value}))
                                                        : ST_OK;
}

/* Materializes *io as a WITH query, so that it does not run repeatedly for the same rows. */
static Status keep_rows(Cutter *c, Logical **io)
{
    const LogicalColumns columns = (*io)->columns;
    const char *name = arena_printf(c->p.b.arena, "kept%u", c->n_own_ctes + 1);
    ColumnIds ids = {0};
    LogicalQuery *q;
    for (uint32_t i = 0; i < columns.n; i++) {
        TRY(ADD(c, &ids, columns.v[i].id));
    }
    TRY(name != NULL ? tree_as_query(c, NULL, *io, &q) : plan_nomem(&c->p));
    TRY(tree_node(c, LOGICAL_CTE_SCAN, NULL, NULL, io));
    (*io)->columns = columns;
    (*io)->u.cte_scan.attributes = ids.v;
    return finish_add_cte(c, name, q, &(*io)->u.cte_scan.number);
}

Status finish_remote(Finishing *f, const Gathered *g, Logical **out)
{
    Cutter *c = f->c;
    const LogicalColumns *all = &g->tree->columns;
    LogicalRemote remote = {.n_order = g->remote.n_order};
    PLAN_VEC(RemoteOrder) order = {0};
    LogicalQuery *q;
    Making m;
    unsigned facts = 0;
    ASSERT(f->fragment == NULL);
    for (uint32_t i = 0; i < remote.n_order; i++) {
        finish_use(c, &(LogicalColumns){&all->v[g->remote.order[i].column], 1});
    }
    TRY(tree_as_query(c, NULL, g->tree, &q));
    TRY(finish_used_columns(c, all, &q->output));
    for (uint32_t i = 0; i < remote.n_order; i++) {
        TRY(ADD(c, &order, g->remote.order[i]));
        order.v[i].column = columns_find(&q->output, all->v[order.v[i].column].id);
    }
    remote.order = order.v;
    TRY(fragment_begin(c, q, &m));
    TRY(choose_groups(c, &g->spread, &m, &remote));
    TRY(fragment_end(c, &m, &remote.call));
    TRY(fragment_node(c, &remote, &q->output, out));
    for (uint32_t i = 0; i < m.values.n; i++) {
        facts |= m.values.v[i]->facts;
    }
    bool varies = (facts & EXPR_HAS_COLUMN) != 0;
    TRY(varies ? ST_OK : query_follows_settings(c, &(LogicalQuery){.root = g->tree}, &varies));
    return f->repeats && !varies ? keep_rows(c, out) : ST_OK;
}
