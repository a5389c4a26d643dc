/*
 * plan/layout.c: the third pass: which columns each node delivers, in what order; then positions and programs.
 *
 * Going down, Column.uses counts how often the nodes above name a column; on the way up a node keeps the columns that are named. A
 * project that only renames the first columns of its input vanishes: to make that so, the order it wants is handed down.
 */
#include "expr/fold.h"
#include "plan/foreign/foreign_int.h"
#include "plan/scan/late_columns.h"
#include "plan/scan/member_scan.h"
#include "plan/scan/past_scan.h"
#include "plan/scan/scan.h"
#include "plan/scan/source_scan.h"
#include "plan/order.h"
#include "plan/scan/scan_nearest.h"
#include "plan/shard/remote_plan.h"
#include "plan/shard/route.h"
#include "plan/scan/tid_source.h"
#include "plan/subplan/reserve.h"
#include "plan/switch/plan_switch.h"

/* What the parent makes of positions. */
typedef enum Positions { BY_ID, FIRST, EXACT } Positions;

typedef struct Wanted {
    const ColumnId *ids; /* in this order first, if that costs nothing */
    uint32_t n;
    Positions positions;
} Wanted;

static Status layout(Planner *p, Physical **io, Wanted w);

/* ---- counting uses ---- */

typedef struct Count {
    Planner *p;
    Status status;
} Count;

static Status use(Planner *p, ColumnId id)
{
    plan_column(p, id)->uses++;
    return PUSH(p, &p->used, id);
}

static void count_column(void *arg, const Expr *column)
{
    Count *c = arg;
    if (c->status == ST_OK) {
        c->status = use(c->p, column->u.column);
    }
}

static Status use_exprs(Planner *p, const PhysicalExprs *e)
{
    Count c = {p, ST_OK};
    for (uint32_t i = 0; i < e->n; i++) {
        if (e->exprs[i]->facts & EXPR_HAS_COLUMN) {
            TRY(expr_columns(e->exprs[i], count_column, &c, p->cx->err));
        }
    }
    return c.status;
}

static Status use_columns(Planner *p, const Physical *n)
{
    for (uint32_t i = 0; i < n->n_columns; i++) {
        TRY(use(p, n->ids[i]));
    }
    return ST_OK;
}

static void forget(Planner *p, uint32_t mark)
{
    while (p->used.n > mark) {
        plan_column(p, p->used.v[--p->used.n])->uses--;
    }
}

/* ---- programs ---- */

static Status compile(Planner *p, PhysicalExprs *e, const ExprLayout *layout)
{
    for (uint32_t i = 0; i < e->n; i++) {
        p->has_volatile |= (e->exprs[i]->facts & EXPR_HAS_VOLATILE) != 0;
    }
    return e->n == 0 ? ST_OK : expr_compile(p->cx, p->b.arena, e->exprs, e->n, layout, &e->program);
}

static const ExprLayout nothing = {0};

static ExprLayout layout_of(const Physical *n)
{
    return (ExprLayout){n->ids, n->types, n->n_columns};
}

static Status join_layouts(Planner *p, const ExprLayout *a, const ExprLayout *b, ExprLayout *out)
{
    ColumnId *ids = ARENA_ARRAY(p->b.arena, ColumnId, a->n + b->n);
    ValueType *types = ARENA_ARRAY(p->b.arena, ValueType, a->n + b->n);
    if (ids == NULL || types == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < a->n + b->n; i++) {
        ids[i] = i < a->n ? a->ids[i] : b->ids[i - a->n];
        types[i] = i < a->n ? a->types[i] : b->types[i - a->n];
    }
    *out = (ExprLayout){ids, types, a->n + b->n};
    return ST_OK;
}

static uint32_t position(const Physical *n, ColumnId id)
{
    for (uint32_t i = 0; i < n->n_columns; i++) {
        if (n->ids[i] == id) {
            return i;
        }
    }
    UNREACHABLE(); /* P1: the binder named it, so a child delivers it */
}

/* ---- which columns ---- */

/* The node delivers those of `from` that are named above, the wanted ones first; *out_from: where each is in `from`. */
static Status keep_used(Planner *p, Physical *n, const ExprLayout *from, Wanted w, uint32_t **out_from)
{
    ColumnId *ids = ARENA_ARRAY(p->b.arena, ColumnId, from->n);
    ValueType *types = ARENA_ARRAY(p->b.arena, ValueType, from->n);
    uint32_t *at = ARENA_ARRAY(p->b.arena, uint32_t, from->n);
    uint32_t count = 0;
    if (ids == NULL || types == NULL || at == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < from->n; i++) {
        Column *c = plan_column(p, from->ids[i]);
        c->at = c->uses > 0 ? i + 1 : 0; /* + 1: 0 is taken, or not here */
    }
    for (uint32_t i = 0; i < w.n + from->n; i++) {
        Column *c = plan_column(p, i < w.n ? w.ids[i] : from->ids[i - w.n]);
        if (c->at != 0) {
            at[count] = c->at - 1;
            ids[count] = from->ids[c->at - 1];
            types[count++] = from->types[c->at - 1];
            c->at = 0;
        }
    }
    n->ids = ids;
    n->types = types;
    n->n_columns = count;
    *out_from = at;
    return ST_OK;
}

static void same_columns(Physical *n, const Physical *from)
{
    n->ids = from->ids;
    n->types = from->types;
    n->n_columns = from->n_columns;
}

/* ---- by kind ---- */

static Status lay_source(Planner *p, TidSource *source)
{
    TRY(plan_deeper(p));
    for (uint32_t i = 0; i < source->n_members; i++) {
        TRY(lay_source(p, &source->members[i]));
    }
    return compile(p, &source->scan.bounds, &nothing);
}

static Status find_unused(Planner *p, const ExprLayout *columns, bool **out_unused)
{
    bool *unused = ARENA_ARRAY(p->b.arena, bool, columns->n);
    for (uint32_t i = 0; unused != NULL && i < columns->n; i++) {
        unused[i] = plan_column(p, columns->ids[i])->uses == 0;
    }
    *out_unused = unused;
    return unused != NULL ? ST_OK : plan_nomem(p);
}

static Status note_unused(Planner *p, const bool *unused, const uint32_t *from, uint32_t n, const bool **out)
{
    bool *only = ARENA_ARRAY(p->b.arena, bool, n);
    for (uint32_t i = 0; only != NULL && unused != NULL && i < n; i++) {
        only[i] = unused[from[i]];
    }
    *out = only;
    return only != NULL ? ST_OK : plan_nomem(p);
}

static bool is_same_column(void *arg, ColumnId id)
{
    return id == *(const ColumnId *)arg;
}

/* By the node's columns: the one expression, if there is any, does not read it. */
static Status find_unread(Planner *p, const Physical *n, const PhysicalExprs *e, const bool **out_unread)
{
    bool *unread = ARENA_ARRAY(p->b.arena, bool, n->n_columns);
    for (uint32_t i = 0; unread != NULL && i < n->n_columns; i++) {
        bool reads = false;
        TRY(e->n > 0 ? expr_uses_columns(e->exprs[0], is_same_column, &(ColumnId){n->ids[i]}, p->cx->err, &reads) : ST_OK);
        unread[i] = !reads;
    }
    *out_unread = unread;
    return unread != NULL ? ST_OK : plan_nomem(p);
}

static Status lay_source_scan(Planner *p, Physical *n, Wanted w)
{
    const ExprLayout all = layout_of(n);
    uint32_t *from;
    TRY(keep_used(p, n, &all, w, &from));
    n->u.source->columns = from;
    return ST_OK;
}

static Status lay_foreign_scan(Planner *p, Physical *n, Wanted w)
{
    const ExprLayout all = layout_of(n);
    uint32_t *from;
    TRY(keep_used(p, n, &all, w, &from));
    TRY(foreign_lay_out(p, n, from));
    return compile(p, &n->u.foreign->params, &nothing);
}

static Status lay_scan(Planner *p, Physical *n, Wanted w)
{
    PhysicalScan *s = &n->u.scan;
    ExprLayout all = layout_of(n);
    uint32_t *from;
    bool *unused = NULL;
    if (s->nearest != NULL) {
        TRY(find_unused(p, &all, &unused));
        TRY(use_exprs(p, &s->nearest->distance));
    }
    TRY(use_exprs(p, &s->filter));
    TRY(s->source != NULL ? find_unused(p, &all, &unused) : ST_OK);
    TRY(use_exprs(p, &s->recheck));
    TRY(keep_used(p, n, &all, w, &from));
    int16_t *attributes = ARENA_ARRAY(p->b.arena, int16_t, n->n_columns);
    if (attributes == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < n->n_columns; i++) {
        attributes[i] = s->attributes[from[i]];
    }
    TRY(s->source != NULL ? note_unused(p, unused, from, n->n_columns, &s->source->recheck_only) : ST_OK);
    s->attributes = attributes;
    s->is_index_only = n->kind == PHYSICAL_INDEX_SCAN && s->nearest == NULL &&
                       scan_is_index_only(p, &s->relation->indexes[s->index], attributes, n->n_columns);
    ExprLayout own = layout_of(n);
    TRY(s->source != NULL ? lay_source(p, s->source) : compile(p, &s->bounds, &nothing));
    if (s->nearest != NULL) {
        TRY(note_unused(p, unused, from, n->n_columns, &s->nearest->unused));
        TRY(find_unread(p, n, &s->filter, &s->nearest->not_in_filter));
        TRY(find_unread(p, n, &s->nearest->distance, &s->nearest->not_in_distance));
        TRY(compile(p, &s->nearest->distance, &own));
    }
    TRY(compile(p, &s->recheck, &own));
    return compile(p, &s->filter, &own);
}

/* The scans deliver what the node does, and what their own conditions read. */
static Status lay_members(Planner *p, Physical *n, Wanted w)
{
    PhysicalMembers *m = n->u.members;
    const ExprLayout all = layout_of(n);
    uint32_t *from;
    TRY(use_exprs(p, &(PhysicalExprs){.exprs = m->keys, .n = m->n_keys}));
    TRY(keep_used(p, n, &all, w, &from));
    for (MemberScan *scan = m->scans; scan < m->scans + m->n_scans; scan++) {
        scan->columns = ARENA_ARRAY(p->b.arena, uint32_t, n->n_columns);
        TRY(scan->columns != NULL ? layout(p, &scan->node, (Wanted){0}) : plan_nomem(p));
        for (uint32_t i = 0; i < n->n_columns; i++) {
            scan->columns[i] = position(scan->node, n->ids[i]);
        }
        const ExprLayout own = layout_of(scan->node);
        scan->keys = (PhysicalExprs){.exprs = m->keys, .n = m->n_keys};
        TRY(compile(p, &scan->keys, &own));
    }
    return compile(p, &m->values, &nothing);
}

static Status lay_past(Planner *p, Physical *n, Wanted w)
{
    PhysicalPast *past = n->u.past;
    const ExprLayout all = layout_of(n);
    uint32_t *from = NULL;
    TRY(use_exprs(p, &past->filter));
    TRY(keep_used(p, n, &all, w, &from));
    TRY(layout(p, &n->left, (Wanted){0}));
    int16_t *attributes = ARENA_ARRAY(p->b.arena, int16_t, n->n_columns);
    if (attributes == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < n->n_columns; i++) {
        attributes[i] = past->attributes[from[i]];
        from[i] = position(n->left, n->ids[i]);
    }
    past->attributes = attributes;
    past->columns = from;
    past->key_column = past->key.n > 0 ? position(n, past->key_column) : 0;
    const ExprLayout own = layout_of(n);
    TRY(compile(p, &past->key, &nothing));
    return compile(p, &past->filter, &own);
}

static Status lay_cte_scan(Planner *p, Physical *n, Wanted w)
{
    ExprLayout all = layout_of(n);
    uint32_t *from;
    TRY(keep_used(p, n, &all, w, &from));
    for (uint32_t i = 0; i < n->n_columns; i++) {
        from[i] = n->u.cte.columns[from[i]];
    }
    n->u.cte.columns = from;
    return compile(p, &n->u.cte.inputs, &nothing);
}

/* FILTER, DISTINCT, SORT, LIMIT, LOCK_ROWS: all columns of the child. */
static Status lay_passing(Planner *p, Physical *n, PhysicalExprs *e, Wanted w)
{
    w.positions = BY_ID;
    if (e != NULL) {
        TRY(use_exprs(p, e));
    }
    TRY(layout(p, &n->left, w));
    same_columns(n, n->left);
    ExprLayout from = layout_of(n->left);
    return e != NULL ? compile(p, e, &from) : ST_OK;
}

static Status lay_filter(Planner *p, Physical *n, Wanted w)
{
    if (!n->u.filter.once) {
        TRY(lay_passing(p, n, &n->u.filter.condition, w)); /* whose columns are those of `lasting`, too */
        ExprLayout from = layout_of(n->left);
        return compile(p, &n->u.filter.lasting, &from);
    }
    TRY(lay_passing(p, n, NULL, w));
    return compile(p, &n->u.filter.condition, &nothing); /* before there are rows */
}

static Status lay_sort(Planner *p, Physical *n, Wanted w)
{
    TRY(lay_passing(p, n, &n->u.sort.keys, w));
    return compile(p, &n->u.sort.top, &nothing);
}

static Status lay_late_columns(Planner *p, Physical *n, const LateColumns *late, Wanted w)
{
    const ExprLayout passed = layout_of(n->left), fetched = {late->ids.v, late->types.v, late->ids.n};
    ExprLayout both;
    uint32_t *from;
    late_columns_restore(p, late);
    for (LateTable *table = late->tables; table != NULL; table = table->next) {
        table->address = position(n->left, table->address);
    }
    TRY(join_layouts(p, &passed, &fetched, &both));
    TRY(keep_used(p, n, &both, w, &from));
    return late_columns_attach(p, late, from, n);
}

static Status lay_limit(Planner *p, Physical *n, Wanted w)
{
    const uint32_t mark = p->used.n;
    LateColumns late;
    TRY(late_columns_choose(p, n, &late));
    TRY(lay_passing(p, n, &n->u.limit.ties, w));
    forget(p, mark); /* the keys of WITH TIES */
    if (late.tables != NULL) {
        TRY(lay_late_columns(p, n, &late, w));
    }
    TRY(compile(p, &n->u.limit.count, &nothing));
    return compile(p, &n->u.limit.offset, &nothing);
}

/* Each plan delivers the node's columns among its own, in any order. */
static Status lay_switch(Planner *p, Physical *n, Wanted w)
{
    PhysicalSwitch *s = n->u.plans;
    Physical **plans[SWITCH_PLANS] = {&n->left, &s->fallback};
    const ExprLayout all = layout_of(n);
    uint32_t *from;
    TRY(keep_used(p, n, &all, w, &from));
    for (uint32_t k = 0; k < SWITCH_PLANS; k++) {
        uint32_t *columns = ARENA_ARRAY(p->b.arena, uint32_t, n->n_columns);
        TRY(columns != NULL ? layout(p, plans[k], (Wanted){0}) : plan_nomem(p));
        for (uint32_t i = 0; i < n->n_columns; i++) {
            columns[i] = position(*plans[k], n->ids[i]);
        }
        s->columns[k] = columns;
    }
    return compile(p, &s->needed, &nothing);
}

static Status use_partners(Planner *p, const PhysicalPartners *partners)
{
    for (uint32_t i = 0; i < partners->n; i++) {
        const PhysicalPartner *partner = &partners->v[i];
        TRY(partner->row != NO_COLUMN ? use(p, partner->row) : ST_OK);
        for (uint32_t k = 0; k < partner->n_values; k++) {
            TRY(use(p, partner->values[k]));
        }
    }
    return ST_OK;
}

static void position_partners(const Physical *child, PhysicalPartners *partners)
{
    for (uint32_t i = 0; i < partners->n; i++) {
        PhysicalPartner *partner = &partners->v[i];
        ASSERT(!partner->node->is_partner || partner->node->n_columns == partner->n_values);
        partner->row = partner->row != NO_COLUMN ? position(child, partner->row) : NO_COLUMN;
        for (uint32_t k = 0; k < partner->n_values; k++) {
            partner->values[k] = position(child, partner->values[k]);
        }
    }
}

static Status lay_lock(Planner *p, Physical *n, Wanted w)
{
    uint32_t *rows = (uint32_t *)(uintptr_t)n->u.lock.rows;
    for (uint32_t i = 0; i < n->u.lock.n; i++) {
        TRY(use(p, rows[i]));
    }
    TRY(use_partners(p, &n->u.lock.partners));
    TRY(lay_passing(p, n, NULL, w));
    position_partners(n, &n->u.lock.partners);
    for (uint32_t i = 0; i < n->u.lock.n; i++) {
        rows[i] = position(n, rows[i]);
    }
    return ST_OK;
}

/* As PostgreSQL does: 1 / n * NULL is NULL also where n is 0. */
static Status fold(const Planner *p, const Expr **io)
{
    return (*io)->nargs > 0 ? expr_fold(&p->b, NULL, *io, io) : ST_OK;
}

/* Keeps the columns that `used` marks; of a project, their expressions too. */
static Status keep_marked(Planner *p, Physical *n, const bool *used)
{
    const Expr **exprs = ARENA_ARRAY(p->b.arena, const Expr *, n->n_columns);
    ColumnId *ids = ARENA_ARRAY(p->b.arena, ColumnId, n->n_columns);
    ValueType *types = ARENA_ARRAY(p->b.arena, ValueType, n->n_columns);
    const bool is_project = n->kind == PHYSICAL_PROJECT;
    uint32_t count = 0;
    if (exprs == NULL || ids == NULL || types == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < n->n_columns; i++) {
        if (used[i]) {
            exprs[count] = is_project ? n->u.project.exprs[i] : NULL;
            TRY(is_project ? fold(p, &exprs[count]) : ST_OK);
            ids[count] = n->ids[i];
            types[count++] = n->types[i];
        }
    }
    if (is_project) {
        n->u.project = (PhysicalExprs){.exprs = exprs, .n = count};
    }
    n->ids = ids;
    n->types = types;
    n->n_columns = count;
    return ST_OK;
}

/* For each column of the node: is it named above? */
static Status mark_used(Planner *p, const Physical *n, bool **out_used)
{
    *out_used = ARENA_ARRAY(p->b.arena, bool, n->n_columns);
    if (*out_used == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < n->n_columns; i++) {
        (*out_used)[i] = plan_column(p, n->ids[i])->uses > 0;
    }
    return ST_OK;
}

/* Columns that nobody names are not computed, unless that may have effects. */
static Status prune_project(Planner *p, Physical *n)
{
    bool *used;
    TRY(mark_used(p, n, &used));
    for (uint32_t i = 0; i < n->n_columns; i++) {
        used[i] |= (n->u.project.exprs[i]->facts & EXPR_HAS_VOLATILE) != 0;
    }
    return keep_marked(p, n, used);
}

/* Are the project's columns the first ones of its input (and all, where positions are exact)? */
static bool only_renames(const Physical *n, Positions positions)
{
    const Physical *from = n->left;
    if (from->n_columns < n->n_columns || (positions == EXACT && from->n_columns > n->n_columns)) {
        return false;
    }
    for (uint32_t i = 0; i < n->n_columns; i++) {
        const Expr *e = n->u.project.exprs[i];
        if (e->kind != EXPR_COLUMN || e->u.column != from->ids[i]) {
            return false;
        }
    }
    return true;
}

static Status rename_columns(Planner *p, const Physical *n, Physical *from)
{
    ColumnId *ids = arena_copy(p->b.arena, from->ids, from->n_columns * sizeof *ids);
    if (ids == NULL) {
        return plan_nomem(p);
    }
    memcpy(ids, n->ids, n->n_columns * sizeof *ids);
    from->ids = ids;
    return ST_OK;
}

static Status lay_project(Planner *p, Physical **io, Wanted w)
{
    Physical *n = *io;
    TRY(prune_project(p, n));
    ColumnId *wanted = ARENA_ARRAY(p->b.arena, ColumnId, n->n_columns);
    uint32_t plain = 0;
    if (wanted == NULL) {
        return plan_nomem(p);
    }
    while (plain < n->n_columns && n->u.project.exprs[plain]->kind == EXPR_COLUMN) {
        wanted[plain] = n->u.project.exprs[plain]->u.column;
        plain++;
    }
    TRY(use_exprs(p, &n->u.project));
    TRY(layout(p, &n->left, (Wanted){wanted, plain, BY_ID}));
    if (!n->is_partner && only_renames(n, w.positions)) {
        *io = n->left;
        return rename_columns(p, n, n->left);
    }
    ExprLayout from = layout_of(n->left);
    return compile(p, &n->u.project, &from);
}

static Status lay_set_project(Planner *p, Physical *n)
{
    PhysicalFunctions *f = &n->u.functions;
    uint32_t results = 0;
    ExprLayout both;
    const Expr **output = (const Expr **)(uintptr_t)f->output.exprs;
    for (uint32_t i = 0; i < n->n_columns; i++) { /* as in prune_project, but the columns keep their positions */
        const bool is_needed = plan_column(p, n->ids[i])->uses > 0 || (output[i]->facts & EXPR_HAS_VOLATILE);
        TRY(is_needed ? ST_OK : expr_const_null(&p->b, &output[i]->type, &output[i]));
    }
    TRY(use_exprs(p, &f->args));
    TRY(use_exprs(p, &f->output));
    TRY(layout(p, &n->left, (Wanted){0}));
    for (uint32_t i = 0; i < f->n; i++) {
        results += f->v[i].n_columns;
    }
    ExprLayout from = layout_of(n->left);
    ExprLayout calls = {n->ids + n->n_columns, n->types + n->n_columns, results};
    TRY(join_layouts(p, &from, &calls, &both));
    TRY(compile(p, &f->args, &from));
    return compile(p, &f->output, &both);
}

static Status use_join_exprs(Planner *p, const PhysicalJoin *j)
{
    TRY(use_exprs(p, &j->condition));
    TRY(use_exprs(p, &j->left_keys));
    return use_exprs(p, &j->right_keys);
}

/* *out_both: the columns of the left side, and then those of the right one. */
static Status compile_join(Planner *p, Physical *n, ExprLayout *out_both)
{
    PhysicalJoin *j = &n->u.join;
    const ExprLayout left = layout_of(n->left), right = layout_of(n->right);
    TRY(join_layouts(p, &left, &right, out_both));
    TRY(compile(p, &j->left_keys, &left));
    TRY(compile(p, &j->right_keys, &right));
    TRY(j->band != NULL ? compile(p, &j->band->ends, &right) : ST_OK);
    TRY(j->band != NULL ? compile(p, &j->band->bounds, &left) : ST_OK);
    return compile(p, &j->condition, out_both);
}

/* It delivers the columns of the loop, which is laid out. */
static Status lay_fallback(Planner *p, const Physical *loop)
{
    Physical *n = loop->u.join.fallback;
    uint32_t *output = ARENA_ARRAY(p->b.arena, uint32_t, loop->n_columns);
    ExprLayout both;
    if (output == NULL) {
        return plan_nomem(p);
    }
    n->left = loop->left;
    n->right = loop->u.join.restarts ? n->right : loop->right;
    TRY(use_join_exprs(p, &n->u.join));
    TRY(loop->u.join.restarts ? layout(p, &n->right, (Wanted){0}) : ST_OK);
    TRY(compile_join(p, n, &both));
    for (uint32_t i = 0; i < loop->n_columns; i++) {
        const uint32_t at = loop->u.join.output[i], n_left = n->left->n_columns;
        output[i] = at < n_left ? at : n_left + position(n->right, loop->ids[i]);
    }
    n->u.join.output = output;
    same_columns(n, loop);
    return ST_OK;
}

static Status lay_join(Planner *p, Physical *n, Wanted w, uint32_t mark)
{
    PhysicalJoin *j = &n->u.join;
    PhysicalParam *params = (PhysicalParam *)(uintptr_t)j->params;
    bool left_only = physical_gives_one_side(j) && !j->right_only;
    uint32_t *from;
    ExprLayout both;
    TRY(use_join_exprs(p, j));
    for (uint32_t i = 0; i < j->n_params; i++) {
        TRY(use(p, params[i].column));
    }
    for (uint32_t i = 0; i < j->n_row_numbers; i++) {
        TRY(use(p, j->row_numbers[i]));
    }
    const uint32_t own = p->used.n;
    TRY(j->fallback != NULL ? use_join_exprs(p, &j->fallback->u.join) : ST_OK);
    TRY(layout(p, &n->left, (Wanted){0}));
    forget(p, own); /* a look-up need not deliver the fallback's keys */
    TRY(layout(p, &n->right, (Wanted){0}));
    for (uint32_t i = 0; i < j->n_params; i++) {
        params[i].column = position(n->left, params[i].column);
    }
    for (uint32_t i = 0; i < j->n_row_numbers; i++) {
        j->row_numbers[i] = position(n->left, j->row_numbers[i]);
    }
    TRY(compile_join(p, n, &both));
    forget(p, mark); /* the join's own uses */
    const ExprLayout left = layout_of(n->left);
    TRY(keep_used(p, n, left_only ? &left : &both, w, &from));
    j->output = from;
    return j->fallback != NULL ? lay_fallback(p, n) : ST_OK;
}

/* The side of a join that alone matters, because each of its rows stays, once, and nobody names a column of the other; NULL: both do. */
static Physical *side_that_matters(const Planner *p, const Physical *join)
{
    const bool turned = join->u.join.kind == LOGICAL_RIGHT;
    if (!join->u.join.at_most_one) {
        return NULL;
    }
    const Physical *other = turned ? join->left : join->right;
    while (other->kind == PHYSICAL_FILTER || other->kind == PHYSICAL_SORT || other->kind == PHYSICAL_LIMIT) {
        other = other->left;
    }
    for (uint32_t i = 0; i < other->n_columns; i++) {
        if (plan_column(p, other->ids[i])->uses > 0) {
            return NULL;
        }
    }
    return turned ? join->right : join->left;
}

static Status lay_sides(Planner *p, Physical *n)
{
    TRY(use_columns(p, n->left));
    TRY(use_columns(p, n->right));
    TRY(layout(p, &n->left, (Wanted){.positions = EXACT}));
    return layout(p, &n->right, (Wanted){.positions = EXACT});
}

/* Its sides are projects that only arrange columns (build_columns): what has effects is computed below them. */
static Status lay_append(Planner *p, Physical *n)
{
    bool *used;
    ASSERT(n->left->kind == PHYSICAL_PROJECT && n->right->kind == PHYSICAL_PROJECT);
    TRY(mark_used(p, n, &used));
    TRY(keep_marked(p, n->left, used));
    TRY(keep_marked(p, n->right, used));
    TRY(keep_marked(p, n, used));
    return lay_sides(p, n);
}

static Status lay_merge_append(Planner *p, Physical *n)
{
    TRY(use_exprs(p, &n->u.sort.keys));
    TRY(lay_append(p, n));
    ExprLayout own = layout_of(n);
    return compile(p, &n->u.sort.keys, &own);
}

static Status lay_conflict(Planner *p, const PhysicalModify *m, const ExprLayout *row)
{
    PhysicalConflict *c = (PhysicalConflict *)(uintptr_t)m->conflict;
    ExprLayout there = {c->there_ids, row->types, row->n};
    ExprLayout both;
    if (!c->update) {
        return ST_OK;
    }
    TRY(join_layouts(p, &there, row, &both));
    TRY(compile(p, &c->values, &both));
    TRY(compile(p, &c->views, &both));
    return compile(p, &c->condition, &both);
}

/* What is set, generated and checked. */
static Status lay_new_row(Planner *p, PhysicalModify *m, const ExprLayout *from, ExprLayout *out_row)
{
    ValueType *types = ARENA_ARRAY(p->b.arena, ValueType, m->relation->n_columns);
    if (types == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < m->relation->n_columns; i++) {
        types[i] = m->relation->columns[i].value_type;
    }
    *out_row = (ExprLayout){m->row_ids, types, m->relation->n_columns};
    TRY(compile(p, &m->values, from));
    TRY(compile(p, &m->generated, out_row));
    return compile(p, &m->checks, out_row);
}

static Status lay_returning(Planner *p, PhysicalModify *m, const ExprLayout *row, const ExprLayout *from)
{
    ExprLayout both;
    TRY(join_layouts(p, row, from, &both));
    for (uint32_t i = 0; i < m->system.n; i++) {
        const ExprLayout before = both, column = {&m->system.v[i].id, &m->system.v[i].type, 1};
        TRY(join_layouts(p, &before, &column, &both));
    }
    return compile(p, &m->returning, &both);
}

static Status lay_modify(Planner *p, Physical *n)
{
    PhysicalModify *m = &n->u.modify;
    ExprLayout row;
    TRY(use_exprs(p, &m->values));
    TRY(use_exprs(p, &m->returning));
    if (logical_changes_by_address(m->kind, m->relation)) {
        TRY(use(p, m->row));
    }
    TRY(use_partners(p, &m->partners));
    TRY(layout(p, &n->left, (Wanted){0}));
    if (logical_changes_by_address(m->kind, m->relation)) {
        m->row = position(n->left, m->row);
    }
    position_partners(n->left, &m->partners);
    ExprLayout from = layout_of(n->left);
    TRY(lay_new_row(p, m, &from, &row));
    if (m->conflict != NULL) {
        TRY(lay_conflict(p, m, &row));
    }
    return lay_returning(p, m, &row, &from);
}

/* For each column of the node, the attribute that it is of the scan's table; 0: it comes from elsewhere. */
static Status attributes_of(Planner *p, const Physical *n, const Logical *scan, const int16_t **out)
{
    int16_t *attributes = ARENA_ARRAY(p->b.arena, int16_t, n->n_columns);
    if (attributes == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < n->n_columns; i++) {
        const Column *c = plan_column(p, n->ids[i]);
        if (c->producer == scan) {
            attributes[i] = scan->u.scan.attributes[c->index];
        }
    }
    *out = attributes;
    return ST_OK;
}

static Status lay_merge_into(Planner *p, Physical *n)
{
    PhysicalMergeInto *m = &n->u.merge_into;
    for (PhysicalWhen *w = m->whens; w < m->whens + m->n_whens; w++) {
        TRY(use_exprs(p, &w->condition));
        TRY(w->action != NULL ? use_exprs(p, &w->action->values) : ST_OK);
        TRY(w->action != NULL ? use_exprs(p, &w->action->returning) : ST_OK);
    }
    TRY(use_exprs(p, &m->on));
    TRY(use_exprs(p, &m->has_source));
    const bool by_address = logical_changes_by_address(LOGICAL_MERGE, m->relation);
    TRY(by_address ? use(p, m->row) : ST_OK);
    TRY(layout(p, &n->left, (Wanted){0}));
    if (by_address) {
        TRY(attributes_of(p, n->left, plan_column(p, m->row)->producer, &m->attributes));
        m->row = position(n->left, m->row);
    }
    ExprLayout from = layout_of(n->left);
    for (PhysicalWhen *w = m->whens; w < m->whens + m->n_whens; w++) {
        ExprLayout row;
        TRY(compile(p, &w->condition, &from));
        TRY(w->action != NULL ? lay_new_row(p, w->action, &from, &row) : ST_OK);
        TRY(w->action != NULL ? lay_returning(p, w->action, &row, &from) : ST_OK);
    }
    TRY(compile(p, &m->has_source, &from));
    return compile(p, &m->on, &from);
}

/* The inputs of a call that is dropped, [first, end) and its filter, become NULLs: the others keep their numbers. */
static Status drop_inputs(Planner *p, const PhysicalExprs *inputs, uint32_t first, uint32_t end, int32_t filter)
{
    const Expr **v = (const Expr **)(uintptr_t)inputs->exprs;
    for (uint32_t i = first; i < end; i++) {
        TRY(expr_const_null(&p->b, &v[i]->type, &v[i]));
    }
    return filter >= 0 ? expr_const_null(&p->b, &v[filter]->type, &v[filter]) : ST_OK;
}

/* Calls that nobody names are not computed, unless that may have effects. */
static Status prune_aggregate(Planner *p, Physical *n)
{
    PhysicalAggregate *a = &n->u.aggregate;
    PhysicalAggregateCall *calls = (PhysicalAggregateCall *)(uintptr_t)a->calls;
    uint32_t count = 0;
    bool *used;
    TRY(mark_used(p, n, &used));
    for (uint32_t i = 0; i < n->n_columns; i++) {
        const PhysicalAggregateCall *c = i >= a->n_keys && i < a->n_keys + a->n_calls ? &calls[i - a->n_keys] : NULL;
        used[i] |= c == NULL || (c->expr->facts & EXPR_HAS_VOLATILE);
        if (!used[i]) {
            TRY(drop_inputs(p, &a->inputs, c->first_arg, c->first_order + c->n_order, c->filter));
        } else if (c != NULL) {
            calls[count++] = *c;
        }
    }
    a->n_calls = count;
    return keep_marked(p, n, used);
}

static Status prune_window(Planner *p, Physical *n)
{
    PhysicalWindow *w = &n->u.window;
    PhysicalWindowCall *calls = (PhysicalWindowCall *)(uintptr_t)w->calls;
    uint32_t count = 0;
    bool *used;
    TRY(mark_used(p, n, &used));
    for (uint32_t i = 0; i < w->n_calls; i++) {
        const PhysicalWindowCall *c = &calls[i];
        used[i] |= (c->expr->facts & EXPR_HAS_VOLATILE) != 0;
        if (used[i]) {
            calls[count++] = *c;
        } else {
            TRY(drop_inputs(p, &w->inputs, c->first_arg, c->first_arg + c->n_args, c->filter));
        }
    }
    w->n_calls = count;
    return keep_marked(p, n, used);
}

static Status lay_aggregate(Planner *p, Physical *n)
{
    TRY(prune_aggregate(p, n));
    TRY(use_exprs(p, &n->u.aggregate.inputs));
    TRY(layout(p, &n->left, (Wanted){0}));
    ExprLayout from = layout_of(n->left);
    return compile(p, &n->u.aggregate.inputs, &from);
}

/* ids and types of the node are those of its calls so far. */
static Status lay_window(Planner *p, Physical *n, Wanted w, uint32_t mark)
{
    PhysicalWindow *window = &n->u.window;
    TRY(prune_window(p, n));
    ExprLayout calls = layout_of(n);
    ExprLayout both;
    uint32_t *from;
    TRY(use_exprs(p, &window->inputs));
    TRY(layout(p, &n->left, (Wanted){0}));
    ExprLayout child = layout_of(n->left);
    TRY(join_layouts(p, &child, &calls, &both));
    TRY(compile(p, &window->inputs, &child));
    TRY(compile(p, &window->start, &nothing));
    TRY(compile(p, &window->end, &nothing));
    forget(p, mark); /* the window's own uses */
    TRY(keep_used(p, n, &both, w, &from));
    window->output = from;
    return ST_OK;
}

/* The fragment has no columns that nobody names. */
static Status lay_remote(Planner *p, Physical *n)
{
    if (n->left != NULL) {
        TRY(use_columns(p, n->left));
        TRY(layout(p, &n->left, (Wanted){.positions = FIRST}));
    }
    TRY(compile(p, &n->u.remote->early_keys, &nothing));
    return compile(p, &n->u.remote->call.values, &nothing);
}

static Status lay_route(Planner *p, Physical *n)
{
    PhysicalRoute *r = n->u.route;
    TRY(use_exprs(p, &r->values));
    TRY(layout(p, &n->left, (Wanted){0}));
    const ExprLayout from = layout_of(n->left);
    TRY(compile(p, &r->values, &from));
    TRY(compile(p, &r->returning, &r->returned));
    TRY(compile(p, &r->keys, &nothing));
    return compile(p, &r->call.values, &nothing);
}

static Status lay_kind(Planner *p, Physical **io, Wanted w, uint32_t mark)
{
    Physical *n = *io;
    switch (n->kind) {
    case PHYSICAL_RESULT: return compile(p, &n->u.result.computed, &nothing);
    case PHYSICAL_INPUT: return ST_OK;
    case PHYSICAL_SEQ_SCAN:
    case PHYSICAL_INDEX_SCAN:
    case PHYSICAL_BITMAP_SCAN: return lay_scan(p, n, w);
    case PHYSICAL_MEMBER_SCAN: return lay_members(p, n, w);
    case PHYSICAL_PAST_SCAN: return lay_past(p, n, w);
    case PHYSICAL_SOURCE_SCAN: return lay_source_scan(p, n, w);
    case PHYSICAL_FOREIGN_SCAN: return lay_foreign_scan(p, n, w);
    case PHYSICAL_FUNCTION_SCAN: return compile(p, &n->u.functions.args, &nothing);
    case PHYSICAL_CTE_SCAN:
    case PHYSICAL_WORK_SCAN: return lay_cte_scan(p, n, w);
    case PHYSICAL_FILTER: return lay_filter(p, n, w);
    case PHYSICAL_PROJECT: return lay_project(p, io, w);
    case PHYSICAL_SET_PROJECT: return lay_set_project(p, n);
    case PHYSICAL_NESTED_LOOP:
    case PHYSICAL_HASH_JOIN:
    case PHYSICAL_MERGE_JOIN:
        if (side_that_matters(p, n) == NULL) {
            return lay_join(p, n, w, mark);
        }
        *io = side_that_matters(p, n);
        return layout(p, io, w);
    case PHYSICAL_AGGREGATE: return lay_aggregate(p, n);
    case PHYSICAL_WINDOW: return lay_window(p, n, w, mark);
    case PHYSICAL_DISTINCT: return lay_passing(p, n, &n->u.distinct.keys, w);
    case PHYSICAL_SORT: return lay_sort(p, n, w);
    case PHYSICAL_LIMIT: return lay_limit(p, n, w);
    case PHYSICAL_SWITCH: return lay_switch(p, n, w);
    case PHYSICAL_APPEND: return lay_append(p, n);
    case PHYSICAL_MERGE_APPEND: return lay_merge_append(p, n);
    case PHYSICAL_SET_OPERATION:
    case PHYSICAL_RECURSIVE: return lay_sides(p, n);
    case PHYSICAL_LOCK_ROWS: return lay_lock(p, n, w);
    case PHYSICAL_MODIFY: return lay_modify(p, n);
    case PHYSICAL_MERGE_INTO: return lay_merge_into(p, n);
    case PHYSICAL_REMOTE: return lay_remote(p, n);
    case PHYSICAL_ROUTE: return lay_route(p, n);
    case PHYSICAL_KIND_COUNT: break;
    }
    return err_set(p->cx->err, ST_INTERNAL, "no layout for node %d", (int)n->kind);
}

static Status layout(Planner *p, Physical **io, Wanted w)
{
    uint32_t mark = p->used.n;
    TRY(plan_deeper(p));
    TRY(lay_kind(p, io, w, mark));
    forget(p, mark);
    Physical *n = *io;
    n->cost.width = 0;
    for (uint32_t i = 0; i < n->n_columns; i++) {
        n->cost.width += cost_type_width(&n->types[i]);
    }
#ifdef RDB_SLOW_CHECKS
    TRY(order_find_checked(p, n));
#endif
    return ST_OK;
}

static void number_source(Planner *p, TidSource *source)
{
    source->id = p->plan->n_nodes++;
    for (uint32_t i = 0; i < source->n_members; i++) {
        number_source(p, &source->members[i]);
    }
}

/* Numbers are dense in the order of the tree, which has lost some projects on the way. */
static void number(Planner *p, Physical *n)
{
    if (n != NULL) {
        n->id = p->plan->n_nodes++;
        if (n->kind == PHYSICAL_BITMAP_SCAN) {
            number_source(p, n->u.scan.source);
        }
        for (uint32_t i = 0; n->kind == PHYSICAL_MEMBER_SCAN && i < n->u.members->n_scans; i++) {
            MemberScan *scan = &n->u.members->scans[i];
            number(p, scan->node);
            scan->n_nodes = p->plan->n_nodes - scan->node->id;
        }
        number(p, n->left);
        number(p, n->right);
        number(p, physical_fallback_scan(n));
        number(p, n->kind == PHYSICAL_SWITCH ? n->u.plans->fallback : NULL);
    }
}

Status layout_tree(Planner *p, Physical **io_root, bool prefix)
{
    uint32_t mark = p->used.n;
    TRY(use_columns(p, *io_root));
    TRY(layout(p, io_root, (Wanted){.positions = prefix ? FIRST : EXACT}));
    forget(p, mark);
    number(p, *io_root);
    return ST_OK;
}

static Status layout_of_params(Planner *p, const PhysicalSubplan *s, ExprLayout *out)
{
    ColumnId *ids = ARENA_ARRAY(p->b.arena, ColumnId, s->n_params);
    ValueType *types = ARENA_ARRAY(p->b.arena, ValueType, s->n_params);
    if (ids == NULL || types == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < s->n_params; i++) {
        ids[i] = p->param_columns.v[s->params[i]];
        types[i] = p->params.v[s->params[i]];
    }
    *out = (ExprLayout){ids, types, s->n_params};
    return ST_OK;
}

Status layout_subplan(Planner *p, PhysicalSubplan *s)
{
    TRY(layout_tree(p, &s->root, !s->hashed));
    ExprLayout rows = layout_of(s->root);
    TRY(subplan_reserve(s) != NULL ? layout_of_params(p, s, &rows) : ST_OK);
    TRY(compile(p, &s->test, &rows));
    return compile(p, &s->probe, &nothing);
}
