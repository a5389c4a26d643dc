/*
 * plan/ctid/forms.c: chooses the form of a statement's ctids, and finds their comparisons with other tids (see forms.h).
 */
#include "bind/range/hierarchy.h"
#include "plan/ctid/convert.h"
#include "plan/shard/cutter.h"
#include "base/guard.h"
#include "plan/shard/route.h"

enum { OID_TID_ARRAY = 1010 };

typedef struct Forms {
    Cutter c; /* for its functions on trees */
    const LogicalStatement *statement;
    ColumnId next_column;
    bool reads_ctids;
    CtidOrigin all;       /* the statement's tables, and its form */
    CtidOrigin **origins; /* by ColumnId; NULL: the column may hold any tid */
} Forms;

static bool is_member(const CatRelation *rel)
{
    return rel->n_parents > 0 || rel->n_children > 0;
}

static bool may_hold_ctid(Oid type)
{
    return type == OID_TID || type == OID_TEXT;
}

static uint32_t find_attribute(const Logical *scan, int16_t attribute)
{
    for (uint32_t i = 0; i < scan->columns.n; i++) {
        if (scan->u.scan.attributes[i] == attribute) {
            return i;
        }
    }
    return NO_COLUMN;
}

/* The place of a member's ctid among the columns of a scan, or among the system columns of a change. */
static uint32_t find_ctid(const Logical *l)
{
    for (uint32_t i = 0; l->kind == LOGICAL_MODIFY && i < l->u.modify.system.n; i++) {
        if (l->u.modify.system.v[i].attribute == ATTRIBUTE_CTID && is_member(l->u.modify.relation)) {
            return i;
        }
    }
    return l->kind == LOGICAL_SCAN && is_member(l->u.scan.relation) ? find_attribute(l, ATTRIBUTE_CTID) : NO_COLUMN;
}

static Status survey_list(TreeWalk *w, LogicalExprs list)
{
    return tree_walk(w, &(LogicalQuery){.root = &(Logical){.kind = LOGICAL_PROJECT, .u.project = list}});
}

static Status survey_node(TreeWalk *w, const Logical *l)
{
    Forms *f = w->arg;
    if (find_ctid(l) != NO_COLUMN) {
        f->reads_ctids = true;
        f->all.is_marked |=
            l->kind == LOGICAL_SCAN ? l->u.scan.hierarchy != NULL : l->u.modify.relation->n_children > 0;
    }
    for (uint32_t i = 0; l->kind == LOGICAL_REMOTE && i < l->columns.n; i++) {
        f->all.is_remote |= l->columns.v[i].type.oid == OID_TID;
    }
    if (l->kind == LOGICAL_ROUTE) {
        TRY(survey_list(w, l->u.route->call.values));
        TRY(survey_list(w, l->u.route->values));
        TRY(survey_list(w, l->u.route->returning));
    }
    return ST_OK;
}

/* ---- origins ---- */

static void add_table(CtidOrigin *o, const CatRelation *rel)
{
    if (is_member(rel) && rel->table != NULL && rel->partitioning == NULL) {
        o->tables[o->n_tables++] = rel;
    }
}

static Status new_origin(Forms *f, const CatRelation *rel, const Hierarchy *h, bool names_table, ColumnId column)
{
    const uint32_t n = h != NULL ? h->n_members : 1;
    CtidOrigin *o = ARENA_NEW(f->c.p.b.arena, CtidOrigin);
    if (o == NULL || (o->tables = ARENA_ARRAY(f->c.p.b.arena, const CatRelation *, n)) == NULL) {
        return plan_nomem(&f->c.p);
    }
    for (uint32_t i = 0; i < n; i++) {
        add_table(o, h != NULL ? h->members[i].rel : rel);
    }
    o->is_marked = f->all.is_marked;
    o->may_repeat = o->n_tables > 1 && (names_table || !f->statement->changes);
    f->origins[column] = o;
    return ST_OK;
}

/* Gives the ctid of a scan or change the statement's form. */
static Status note_ctid(Forms *f, uint32_t at, Logical *io)
{
    const int16_t attribute = f->all.is_marked ? ATTRIBUTE_MARKED_CTID : ATTRIBUTE_CTID;
    if (io->kind == LOGICAL_MODIFY) {
        LogicalModify *m = &io->u.modify;
        LogicalColumn *system = arena_copy(f->c.p.b.arena, m->system.v, m->system.n * sizeof *system);
        if (system == NULL) {
            return plan_nomem(&f->c.p);
        }
        system[at].attribute = attribute;
        m->system.v = system;
        return new_origin(f, m->relation, m->hierarchy, true, system[at].id);
    }
    LogicalScan *scan = &io->u.scan;
    int16_t *attributes = arena_copy(f->c.p.b.arena, scan->attributes, io->columns.n * sizeof *attributes);
    if (attributes == NULL) {
        return plan_nomem(&f->c.p);
    }
    attributes[at] = attribute;
    scan->attributes = attributes;
    return new_origin(f, scan->relation, scan->hierarchy, find_attribute(io, ATTRIBUTE_TABLEOID) != NO_COLUMN,
                      io->columns.v[at].id);
}

/* Do the conditions give one value to each column of the member's partition key? */
static Status is_key_given(Forms *f, const Exprs *conds, const Logical *scan, const Member *m, bool *out)
{
    const CatPartitioning *by = m->rel->partitioning;
    *out = by != NULL;
    for (unsigned k = 0; *out && k < by->key.n_keys; k++) {
        const int16_t attnum = by->key.columns[k].attnum;
        const uint32_t at =
            attnum > 0 ? find_attribute(scan, hierarchy_named_attribute(scan->u.scan.hierarchy, m, attnum)) : NO_COLUMN;
        *out = false;
        for (uint32_t i = 0; at != NO_COLUMN && i < conds->n && !*out; i++) {
            ExprBound bound;
            TRY(expr_index_bound(&f->c.p.b, conds->v[i], scan->columns.v[at].id, NULL, NULL, out, &bound));
            *out = *out && (bound.kind == EXPR_BOUND_EQ || bound.kind == EXPR_BOUND_NULL);
        }
    }
    return ST_OK;
}

/* A filter that leaves one partition makes a plain ctid unambiguous. */
static Status note_filter(Forms *f, const Expr *condition, const Logical *scan)
{
    const Hierarchy *h = scan->kind == LOGICAL_SCAN ? scan->u.scan.hierarchy : NULL;
    if (h == NULL || find_ctid(scan) == NO_COLUMN) {
        return ST_OK;
    }
    Exprs conds = {0};
    bool is_one_table = true;
    TRY(tree_conjuncts(&f->c, condition, &conds));
    for (uint32_t i = 0; is_one_table && i < h->n_members; i++) {
        TRY(h->members[i].rel->n_children > 0 ? is_key_given(f, &conds, scan, &h->members[i], &is_one_table) : ST_OK);
    }
    f->origins[scan->columns.v[find_ctid(scan)].id]->may_repeat |= is_one_table;
    return ST_OK;
}

/* Is it a cast of a tid to text, or the least or greatest of some tids? */
static bool passes_tid(const Expr *e)
{
    if (e->nargs != 1 || e->args[0]->type.oid != OID_TID) {
        return false;
    }
    return e->kind == EXPR_AGGREGATE
               ? e->type.oid == OID_TID && !(e->u.aggregate->fn->flags & FN_USER)
               : e->kind == EXPR_CALL && e->op == EXPR_FORM_CAST_EXPLICIT && e->type.oid == OID_TEXT;
}

static CtidOrigin *origin_of(const Forms *f, const Expr *e)
{
    while (passes_tid(e)) {
        e = e->args[0];
    }
    if (e->kind == EXPR_SUBLINK && (e->op == EXPR_SUBLINK_SCALAR || e->op == EXPR_SUBLINK_ARRAY)) {
        return f->origins[((const LogicalQuery *)e->u.sublink->query)->output.v[0].id];
    }
    return e->kind == EXPR_COLUMN ? f->origins[e->u.column] : NULL;
}

static CtidOrigin *origin_of_column(Forms *f, const Logical *l, uint32_t i)
{
    const LogicalAggregate *a = &l->u.aggregate;
    switch (l->kind) {
    case LOGICAL_PROJECT:
    case LOGICAL_SET_PROJECT: return origin_of(f, l->u.project.v[i]);
    case LOGICAL_MODIFY: return origin_of(f, l->u.modify.returning.v[i]);
    case LOGICAL_AGGREGATE: return origin_of(f, i < a->keys.n ? a->keys.v[i] : a->aggregates.v[i - a->keys.n]);
    case LOGICAL_CTE_SCAN: return f->origins[l->u.cte_scan.attributes[i]];
    case LOGICAL_SET_OPERATION:
        return f->all.is_marked && f->origins[l->left->columns.v[i].id] != NULL &&
                       f->origins[l->right->columns.v[i].id] != NULL
                   ? &f->all
                   : NULL;
    default: return f->origins[l->columns.v[i].id];
    }
}

/* ---- comparisons ---- */

bool ctid_is_compared_by(const Expr *e)
{
    const FnRow *fn = e->kind == EXPR_CALL ? e->u.call->call.fn : NULL;
    const Oid type = e->type.oid;
    if (fn == NULL) {
        return type == OID_BOOL || e->kind == EXPR_NULLIF;
    }
    return type == OID_BOOL || type == OID_INT4 || type == OID_INT4_ARRAY || (fn->flags & FN_USER) != 0 ||
           strcmp(fn->name, "array_remove") == 0 || strcmp(fn->name, "array_replace") == 0;
}

static bool is_equality(const OperRow *op)
{
    return strcmp(op->name, "=") == 0 || strcmp(op->name, "<>") == 0;
}

/* Which of two operands has to follow the other's form? False: neither. */
static bool find_foreign(const Forms *f, const Expr *const *pair, unsigned *out)
{
    *out = origin_of(f, pair[0]) != NULL;
    const CtidOrigin *o = origin_of(f, pair[1 - *out]);
    const Oid type = pair[*out]->type.oid;
    return o != NULL && (may_hold_ctid(type) || type == OID_TID_ARRAY || type == OID_TEXT_ARRAY) &&
           origin_of(f, pair[*out]) == NULL && !ctid_const_fits(o, pair[*out]);
}

static Status convert_pair(Forms *f, CtidConversion how, const Expr **io_left, const Expr **io_right)
{
    const Expr *const pair[] = {*io_left, *io_right};
    unsigned foreign = 0;
    return find_foreign(f, pair, &foreign)
               ? ctid_convert(&f->c.p.b, origin_of(f, pair[1 - foreign]), how, foreign == 0 ? io_left : io_right)
               : ST_OK;
}

static Status rewrite_operator(Forms *f, const OperRow *op, const Expr **io)
{
    const ExprBuilder *b = &f->c.p.b;
    const Expr *e = *io, *args[] = {e->args[0], e->args[1]};
    unsigned foreign = 0;
    const bool has_foreign = find_foreign(f, args, &foreign), is_negated = op->name[0] != '=';
    const CtidOrigin *o = origin_of(f, args[1 - foreign]);
    if (e->kind == EXPR_CALL && !is_equality(op)) {
        return has_foreign || (o == NULL && (f->all.is_marked || f->all.is_remote))
                   ? ctid_order(b, o != NULL ? o : &f->all, io)
                   : ST_OK;
    }
    /* A join has to remain an equality. */
    const bool may_be_list = e->kind == EXPR_CALL
                                 ? !(args[foreign]->facts & EXPR_HAS_COLUMN)
                                 : e->kind == EXPR_ANY_ALL && foreign == 1 && (e->op != 0) == is_negated;
    if (has_foreign && op->left == OID_TID && is_equality(op) && o->may_repeat && may_be_list) {
        TRY(e->kind == EXPR_CALL ? expr_array(b, OID_TID_ARRAY, &e->args[foreign], 1, -1, &args[foreign]) : ST_OK);
        TRY(ctid_convert(b, o, CTID_TO_EACH, &args[foreign]));
        return expr_any_all(b, op, is_negated, args[1 - foreign], args[foreign], e->location, io);
    }
    TRY(convert_pair(f, is_equality(op) ? CTID_TO_ONE : CTID_CHECK, &args[0], &args[1]));
    return expr_with_args(b, e, args, io);
}

/* A comparison of rows, or a simple CASE. */
static Status rewrite_pairs(Forms *f, const Expr **io)
{
    const Expr *e = *io, **args = arena_copy(f->c.p.b.arena, e->args, e->nargs * sizeof *args);
    if (args == NULL) {
        return plan_nomem(&f->c.p);
    }
    const CtidOrigin *o = e->kind == EXPR_CASE ? origin_of(f, args[0]) : NULL;
    for (uint32_t i = 1; o != NULL && i + 1 < e->nargs; i += 2) {
        if (args[i]->kind == EXPR_CALL && args[i]->nargs == 2) {
            const Expr *own = args[0], *pair[] = {args[i]->args[0], args[i]->args[1]};
            TRY(convert_pair(f, CTID_TO_ONE, &own, &pair[1]));
            TRY(expr_with_args(&f->c.p.b, args[i], pair, &args[i]));
        }
    }
    for (uint32_t i = 0; e->kind == EXPR_ROW_COMPARE && i < e->nargs / 2; i++) {
        TRY(convert_pair(f, CTID_CHECK, &args[i], &args[e->nargs / 2 + i]));
    }
    return expr_with_args(&f->c.p.b, e, args, io);
}

/* Converts the left operands of a sublink, or the columns of its query. */
static Status convert_operands(Forms *f, const Expr *link, Exprs *io_left, LogicalQuery *io)
{
    Exprs right = {0};
    Columns columns = {0};
    bool converts_right = false;
    for (uint32_t i = 0; i < link->nargs; i++) {
        LogicalColumn column = io->output.v[i];
        const Expr *x = link->args[i], *y = NULL;
        TRY(tree_column(&f->c, &column, &y));
        TRY(convert_pair(f, is_equality(link->u.sublink->opers[i]) ? CTID_TO_ONE : CTID_CHECK, &x, &y));
        converts_right |= y->kind != EXPR_COLUMN;
        column.id = f->next_column++;
        TRY(ADD(&f->c, io_left, x));
        TRY(ADD(&f->c, &right, y));
        TRY(ADD(&f->c, &columns, column));
    }
    if (converts_right) {
        TRY(tree_node(&f->c, LOGICAL_PROJECT, io->root, NULL, &io->root));
        io->output = io->root->columns = (LogicalColumns){columns.v, columns.n};
        io->root->u.project = (LogicalExprs){right.v, right.n};
    }
    return ST_OK;
}

/* ---- the copy ---- */

static Status copy_query(Forms *f, const LogicalQuery *q, LogicalQuery **out);

static Status rewrite_sublink(Forms *f, const Expr **io)
{
    const Expr *e = *io;
    ExprSublink link = *e->u.sublink;
    LogicalQuery *q = NULL;
    Exprs left = {0};
    TRY(copy_query(f, link.query, &q));
    TRY(convert_operands(f, e, &left, q));
    link.same_as = expr_sublink_identity(&link);
    link.query = q;
    return expr_sublink(&f->c.p.b, (ExprSublinkKind)e->op, &link, left.v, left.n, &e->type, e->location, io);
}

static Status rewrite_node(void *arg, const ExprBuilder *b, const Expr *e, const Expr **out)
{
    (void)b;
    *out = e;
    if (e->kind == EXPR_CALL || e->kind == EXPR_ANY_ALL || e->kind == EXPR_DISTINCT) {
        const OperRow *op = oper_by_oid(e->u.call->oper);
        return op != NULL && (op->left == OID_TID || (op->left == OID_TEXT && is_equality(op)))
                   ? rewrite_operator(arg, op, out)
                   : ST_OK;
    }
    if (e->kind == EXPR_ROW_COMPARE || (e->kind == EXPR_CASE && e->op == 1)) {
        return rewrite_pairs(arg, out);
    }
    return e->kind == EXPR_SUBLINK ? rewrite_sublink(arg, out) : ST_OK;
}

static Status rewrite_expr(void *arg, const Expr **io)
{
    Forms *f = arg;
    return expr_rewrite(&f->c.p.b, *io, rewrite_node, f, io);
}

static Status rewrite_list(Forms *f, LogicalExprs *io)
{
    Logical *copy = NULL;
    TRY(tree_map(&f->c, &(Logical){.kind = LOGICAL_PROJECT, .u.project = *io}, NULL, NULL, rewrite_expr, f, &copy));
    *io = copy->u.project;
    return ST_OK;
}

/* tree_map leaves out the expressions of operators that call fragments. */
static Status copy_call(Forms *f, Logical *io)
{
    if (io->kind == LOGICAL_REMOTE) {
        LogicalRemote *remote = arena_copy(f->c.p.b.arena, io->u.remote, sizeof *remote);
        if (remote == NULL) {
            return plan_nomem(&f->c.p);
        }
        remote->call.values.v = io->left->u.values.rows;
        io->u.remote = remote;
        return ST_OK;
    }
    LogicalRoute *route = arena_copy(f->c.p.b.arena, io->u.route, sizeof *route);
    if (route == NULL) {
        return plan_nomem(&f->c.p);
    }
    io->u.route = route;
    TRY(rewrite_list(f, &route->call.values));
    TRY(rewrite_list(f, &route->values));
    return rewrite_list(f, &route->returning);
}

static Status copy_node(Forms *f, Logical **io)
{
    const Logical *l = *io;
    Logical copy = *l;
    TRY(plan_deeper(&f->c.p));
    TRY(l->left != NULL ? copy_node(f, &copy.left) : ST_OK);
    TRY(l->right != NULL ? copy_node(f, &copy.right) : ST_OK);
    TRY(find_ctid(l) != NO_COLUMN ? note_ctid(f, find_ctid(l), &copy) : ST_OK);
    TRY(l->kind == LOGICAL_FILTER && l->left != NULL ? note_filter(f, l->u.filter.condition, l->left) : ST_OK);
    TRY(l->kind == LOGICAL_REMOTE || l->kind == LOGICAL_ROUTE ? copy_call(f, &copy) : ST_OK);
    TRY(tree_map(&f->c, &copy, copy.left, copy.right, rewrite_expr, f, io));
    (*io)->columns = l->columns;
    for (uint32_t i = 0; i < l->columns.n; i++) {
        f->origins[l->columns.v[i].id] = may_hold_ctid(l->columns.v[i].type.oid) ? origin_of_column(f, l, i) : NULL;
    }
    return ST_OK;
}

static Status copy_query(Forms *f, const LogicalQuery *q, LogicalQuery **out)
{
    PLAN_VEC(LogicalCte) ctes = {0};
    TRY(plan_deeper(&f->c.p));
    for (uint32_t i = 0; i < q->n_ctes; i++) {
        TRY(ADD(&f->c, &ctes, q->ctes[i]));
        TRY(copy_query(f, q->ctes[i].query, &ctes.v[i].query));
    }
    TRY(tree_as_query(&f->c, q, q->root, out));
    (*out)->ctes = ctes.v;
    return copy_node(f, &(*out)->root);
}

static Status copy_statement(Forms *f, const LogicalStatement **out)
{
    Arena *arena = f->c.p.b.arena;
    LogicalStatement *s = arena_copy(arena, f->statement, sizeof *s);
    f->origins = ARENA_ARRAY(arena, CtidOrigin *, f->next_column);
    f->all.tables = ARENA_ARRAY(arena, const CatRelation *, f->statement->n_relations);
    if (s == NULL || f->origins == NULL || f->all.tables == NULL) {
        return plan_nomem(&f->c.p);
    }
    for (uint32_t i = 0; i < s->n_relations; i++) {
        add_table(&f->all, s->relations[i]);
    }
    TRY(copy_query(f, s->query, &s->query));
    s->next_column = f->next_column;
    *out = s;
    return ST_OK;
}

static Status copy_guarded(Forms *f, const LogicalStatement **out)
{
    return GUARDED(f->c.p.cx, copy_statement(f, out));
}

Status ctid_forms_choose(const ExprBuilder *b, const LogicalStatement **io)
{
    const LogicalStatement *s = *io;
    bool has_member = false;
    for (uint32_t i = 0; i < s->n_relations && !has_member; i++) {
        has_member = is_member(s->relations[i]);
    }
    if (!has_member) {
        return ST_OK;
    }
    Forms f = {.c.p = {.cx = b->cx, .b = *b}, .statement = s, .next_column = s->next_column};
    TRY(tree_walk(&(TreeWalk){.c = &f.c, .node = survey_node, .arg = &f}, s->query));
    return f.reads_ctids || f.all.is_remote ? copy_guarded(&f, io) : ST_OK;
}
