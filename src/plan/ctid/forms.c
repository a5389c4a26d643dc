/*
 * plan/ctid/forms.c: chooses the form of a statement's ctids, and finds their comparisons with other tids (see forms.h).
 *
 * A *mixture* holds the statement's own ctids and other tids, as the result of UNION ALL or COALESCE can. It may be
 * returned. If it is compared, the copy is made again, and each other tid is checked for its form as it enters.
 */
#include "bind/range/hierarchy.h"
#include "catalog/objects/foreign.h"
#include "plan/ctid/convert.h"
#include "plan/shard/cutter.h"
#include "base/guard.h"
#include "plan/shard/route.h"

typedef struct Forms {
    Cutter c; /* for its functions on trees */
    const LogicalStatement *statement;
    ColumnId next_column;
    bool reads_ctids;
    CtidOrigin all;       /* the statement's tables, and its form */
    CtidOrigin **origins; /* by ColumnId; NULL: the column may hold any tid */
    CtidOrigin fixed[2];  /* by is_marked: of ctids that no other tid can be converted for */
    CtidOrigin mixture;
    CtidOrigin beside; /* ctids of tables outside any hierarchy, perhaps among marked ones: compared as they are */
    bool compares_mixture;
    bool checks_mixtures;
} Forms;

static bool is_member(const CatRelation *rel)
{
    return rel->n_parents > 0 || rel->n_children > 0;
}

static bool may_hold_ctid(Oid type)
{
    return type_holds_tids(type) || type == OID_TEXT || type == OID_TEXT_ARRAY;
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
    if (l->kind == LOGICAL_REMOTE) {
        Forms inner = {.c.p = f->c.p};
        TRY(tree_walk(&(TreeWalk){.c = &f->c, .node = survey_node, .arg = &inner},
                      l->u.remote->call.fragment->statement->query));
        f->reads_ctids |= inner.reads_ctids;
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
    o->has_foreign_table |= is_member(rel) && cat_is_foreign(rel);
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
    o->may_repeat = o->n_tables + o->has_foreign_table > 1 && (names_table || !f->statement->changes);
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

/* May the tids of this operand, or their texts, be the result or among its elements? */
static bool passes_operand(const Expr *e, uint32_t i)
{
    if (!may_hold_ctid(e->type.oid) || !may_hold_ctid(e->args[i]->type.oid) || expr_is_null_const(e->args[i])) {
        return false;
    }
    switch (e->kind) {
    case EXPR_CASE: return i > 0 || e->op == 0;
    case EXPR_NULLIF: return i == 0;
    case EXPR_AGGREGATE:
    case EXPR_WINDOW:
        return !(e->u.aggregate->fn->flags & FN_USER) && i < e->u.aggregate->nargs &&
               (type_holds_tids(e->type.oid) || e->kind == EXPR_WINDOW || e->u.aggregate->nargs == 1);
    case EXPR_SET:
    case EXPR_CALL:
        return e->u.call->call.fn == NULL || (!(e->u.call->call.fn->flags & FN_USER) && type_holds_tids(e->type.oid));
    default: return e->kind != EXPR_SUBLINK;
    }
}

static bool is_own(const Forms *f, const CtidOrigin *o)
{
    return o != NULL && o != &f->mixture && o != &f->beside;
}

/* Returns the origin of a value that may come from `a` or from `b`. */
static CtidOrigin *either(Forms *f, CtidOrigin *a, CtidOrigin *b)
{
    if (a == b) {
        return a;
    }
    const CtidOrigin *own = is_own(f, a) ? a : b;
    if (is_own(f, own) && (a == &f->beside || b == &f->beside)) {
        return own->is_marked ? &f->beside : &f->fixed[0];
    }
    if (!is_own(f, a) || !is_own(f, b) || a->is_marked != b->is_marked) {
        return f->checks_mixtures && is_own(f, own) ? &f->fixed[own->is_marked] : &f->mixture;
    }
    return a->is_marked && !a->is_remote && !b->is_remote ? &f->all : &f->fixed[a->is_marked];
}

/* The stack suffices, since expr_rewrite has been through the expression with larger frames. */
static CtidOrigin *origin_of(Forms *f, const Expr *e)
{
    if (e->kind == EXPR_SUBLINK && (e->op == EXPR_SUBLINK_SCALAR || e->op == EXPR_SUBLINK_ARRAY)) {
        return f->origins[((const LogicalQuery *)e->u.sublink->query)->output.v[0].id];
    }
    CtidOrigin *o = e->kind == EXPR_COLUMN ? f->origins[e->u.column] : NULL;
    for (uint32_t i = 0, n = 0; i < e->nargs; i++) {
        if (passes_operand(e, i)) {
            o = n++ == 0 ? origin_of(f, e->args[i]) : either(f, o, origin_of(f, e->args[i]));
        }
    }
    return o;
}

static CtidOrigin *own_origin_of(Forms *f, const Expr *e)
{
    CtidOrigin *o = origin_of(f, e);
    return is_own(f, o) ? o : NULL;
}

static CtidOrigin *origin_of_values(Forms *f, const Logical *l, uint32_t i)
{
    CtidOrigin *o = NULL;
    for (size_t row = 0, n = 0; row < l->u.values.n_rows; row++) {
        const Expr *e = l->u.values.rows[row * l->columns.n + i];
        CtidOrigin *next = expr_is_null_const(e) ? o : origin_of(f, e);
        o = n == 0 || next == o ? next : is_own(f, o) && is_own(f, next) ? either(f, o, next) : &f->mixture;
        n += !expr_is_null_const(e);
    }
    return o;
}

static CtidOrigin *origin_of_column(Forms *f, const Logical *l, uint32_t i)
{
    const LogicalAggregate *a = &l->u.aggregate;
    switch (l->kind) {
    case LOGICAL_PROJECT:
    case LOGICAL_SET_PROJECT: return origin_of(f, l->u.project.v[i]);
    case LOGICAL_MODIFY: return origin_of(f, l->u.modify.returning.v[i]);
    case LOGICAL_AGGREGATE: return origin_of(f, i < a->keys.n ? a->keys.v[i] : a->aggregates.v[i - a->keys.n]);
    case LOGICAL_WINDOW:
        return i < l->left->columns.n ? f->origins[l->columns.v[i].id]
                                      : origin_of(f, l->u.window.calls.v[i - l->left->columns.n]);
    case LOGICAL_VALUES: return origin_of_values(f, l, i);
    case LOGICAL_FUNCTIONS: return l->u.functions.calls.n == 1 ? origin_of(f, l->u.functions.calls.v[0]) : NULL;
    case LOGICAL_CTE_SCAN: return f->origins[l->u.cte_scan.attributes[i]];
    case LOGICAL_SET_OPERATION:
    case LOGICAL_RECURSIVE:
        return either(f, f->origins[l->left->columns.v[i].id], f->origins[l->right->columns.v[i].id]);
    case LOGICAL_SCAN:
        return l->u.scan.attributes[i] == ATTRIBUTE_CTID && !is_member(l->u.scan.relation) && !f->checks_mixtures
                   ? &f->beside
                   : f->origins[l->columns.v[i].id];
    default: return f->origins[l->columns.v[i].id];
    }
}

/* ---- comparisons ---- */

static bool implements_concatenation(const FnRow *fn)
{
    uint32_t first = 0;
    const uint32_t n = oper_by_name(STR_LIT("||"), &first);
    bool found = false;
    for (uint32_t i = 0; i < n && !found; i++) {
        found = oper_rows[oper_name_index[first + i]].fn == fn->oid;
    }
    return found;
}

bool ctid_is_compared_by(const Expr *e)
{
    const FnRow *fn = e->kind == EXPR_CALL ? e->u.call->call.fn : NULL;
    const Oid type = e->type.oid;
    if (fn == NULL) {
        return type == OID_BOOL || e->kind == EXPR_NULLIF;
    }
    /* A function that edits an array may search it, as array_remove does. */
    const bool edits_array = (type == OID_TID_ARRAY || type == OID_TEXT_ARRAY) && e->nargs > 1 &&
                             e->args[0]->type.oid == type && !implements_concatenation(fn);
    return type == OID_BOOL || type == OID_INT4 || type == OID_INT4_ARRAY || (fn->flags & FN_USER) != 0 || edits_array;
}

static bool is_equality(const OperRow *op)
{
    return strcmp(op->name, "=") == 0 || strcmp(op->name, "<>") == 0;
}

/* Which of two operands has to follow the other's form? False: neither. */
static bool find_foreign(Forms *f, const Expr *const *pair, unsigned *out)
{
    const CtidOrigin *own[] = {own_origin_of(f, pair[0]), own_origin_of(f, pair[1])};
    *out = own[0] != NULL && (own[1] == NULL || !own[1]->is_remote);
    const CtidOrigin *o = own[1 - *out];
    return o != NULL && may_hold_ctid(pair[*out]->type.oid) && !ctid_const_fits(o, pair[*out]) &&
           (own[*out] == NULL || own[*out]->is_marked != o->is_marked);
}

static Status convert_pair(Forms *f, CtidConversion how, const Expr **io_left, const Expr **io_right)
{
    const Expr *const pair[] = {*io_left, *io_right};
    const CtidOrigin *a = origin_of(f, pair[0]), *b = origin_of(f, pair[1]);
    unsigned foreign = 0;
    f->compares_mixture |= (a == &f->mixture || b == &f->mixture) && !is_own(f, a) && !is_own(f, b);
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
    const CtidOrigin *o = own_origin_of(f, args[1 - foreign]);
    if (e->kind == EXPR_CALL && !is_equality(op)) {
        return has_foreign || (o == NULL && (f->all.is_marked || f->all.is_remote))
                   ? ctid_order(b, o != NULL ? o : &f->all, has_foreign ? (int)foreign : -1, io)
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

/* Checks the form of the other tids among those operands which the node compares, or which it mixes. */
static Status check_operands(Forms *f, const Expr **io)
{
    const Expr *e = *io, *own = NULL;
    const FnRow *fn = e->kind == EXPR_CALL ? e->u.call->call.fn : NULL;
    const bool compares = (fn != NULL ? !(fn->flags & FN_USER) : e->kind == EXPR_NULLIF || e->kind == EXPR_DISTINCT) &&
                          ctid_is_compared_by(e);
    Exprs args = {0};
    for (uint32_t i = 0; e->nargs > 1 && i < e->nargs; i++) {
        const bool counts =
            compares ? type_holds_tids(e->args[i]->type.oid) : f->checks_mixtures && passes_operand(e, i);
        own = counts && !(own != NULL && own_origin_of(f, own) != NULL) && origin_of(f, e->args[i]) != NULL ? e->args[i]
                                                                                                            : own;
    }
    for (uint32_t i = 0; own != NULL && i < e->nargs; i++) {
        const Expr *like = own, *arg = e->args[i];
        const bool counts = compares ? type_holds_tids(arg->type.oid) : passes_operand(e, i);
        TRY(counts && arg != own ? convert_pair(f, CTID_CHECK, &like, &arg) : ST_OK);
        TRY(ADD(&f->c, &args, arg));
    }
    return own != NULL ? expr_with_args(&f->c.p.b, e, args.v, io) : ST_OK;
}

/* Adds ctid conversions to the pairs that a row comparison or a simple CASE compares. */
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

/* Puts a project of these values above the tree, if any of them is converted. */
static Status project_converted(Forms *f, const Exprs *values, Logical **io)
{
    Columns columns = {0};
    bool converts = false;
    for (uint32_t i = 0; i < values->n; i++) {
        converts |= values->v[i]->kind != EXPR_COLUMN;
    }
    for (uint32_t i = 0; converts && i < values->n; i++) {
        const LogicalColumn column = {.id = f->next_column++, .type = values->v[i]->type, .name = "?column?"};
        TRY(ADD(&f->c, &columns, column));
    }
    if (converts) {
        TRY(tree_node(&f->c, LOGICAL_PROJECT, *io, NULL, io));
        (*io)->columns = (LogicalColumns){columns.v, columns.n};
        (*io)->u.project = (LogicalExprs){values->v, values->n};
    }
    return ST_OK;
}

/* Converts the left operands of a sublink, or the columns of its query. */
static Status convert_operands(Forms *f, const Expr *link, Exprs *io_left, LogicalQuery *io)
{
    Exprs right = {0};
    Logical *root = io->root;
    for (uint32_t i = 0; i < link->nargs; i++) {
        const Expr *x = link->args[i], *y = NULL;
        TRY(tree_column(&f->c, &io->output.v[i], &y));
        TRY(convert_pair(f, is_equality(link->u.sublink->opers[i]) ? CTID_TO_ONE : CTID_CHECK, &x, &y));
        TRY(ADD(&f->c, io_left, x));
        TRY(ADD(&f->c, &right, y));
    }
    TRY(project_converted(f, &right, &io->root));
    if (io->root != root) {
        io->output = io->root->columns;
    }
    return ST_OK;
}

/*
 * Adds ctid conversions to the inputs of a set operation. A tid is converted only where the result has the other side's
 * values. Elsewhere its form is checked.
 */
static Status convert_sides(Forms *f, Logical *io)
{
    const LogicalSetKind kind = io->kind == LOGICAL_SET_OPERATION ? io->u.set_operation.kind
                                : io->u.recursive.distinct        ? LOGICAL_UNION
                                                                  : LOGICAL_UNION_ALL;
    Exprs left = {0}, right = {0};
    for (uint32_t i = 0; i < io->columns.n; i++) {
        const Expr *x = NULL, *y = NULL;
        TRY(tree_column(&f->c, &io->left->columns.v[i], &x));
        TRY(tree_column(&f->c, &io->right->columns.v[i], &y));
        const bool compares = kind != LOGICAL_UNION_ALL && f->origins[io->columns.v[i].id] != &f->beside;
        const bool converts = kind == LOGICAL_INTERSECT || kind == LOGICAL_INTERSECT_ALL ||
                              ((kind == LOGICAL_EXCEPT || kind == LOGICAL_EXCEPT_ALL) && own_origin_of(f, x) != NULL);
        f->compares_mixture |= compares && (origin_of(f, x) == &f->mixture || origin_of(f, y) == &f->mixture);
        TRY(compares || f->checks_mixtures ? convert_pair(f, converts ? CTID_TO_ONE : CTID_CHECK, &x, &y) : ST_OK);
        TRY(ADD(&f->c, &left, x));
        TRY(ADD(&f->c, &right, y));
    }
    TRY(project_converted(f, &left, &io->left));
    return project_converted(f, &right, &io->right);
}

static void note_keys(Forms *f, const Expr *const *keys, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        f->compares_mixture |= origin_of(f, keys[i]) == &f->mixture;
    }
}

static void note_grouping(Forms *f, const Logical *l)
{
    const LogicalExprs keys = l->kind == LOGICAL_AGGREGATE  ? l->u.aggregate.keys
                              : l->kind == LOGICAL_WINDOW   ? l->u.window.partition
                              : l->kind == LOGICAL_DISTINCT ? l->u.distinct.on
                                                            : (LogicalExprs){0};
    note_keys(f, keys.v, keys.n);
    for (uint32_t i = 0; l->kind == LOGICAL_DISTINCT && keys.n == 0 && i < l->columns.n; i++) {
        f->compares_mixture |= f->origins[l->columns.v[i].id] == &f->mixture;
    }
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
    const bool is_call = e->kind == EXPR_CALL || e->kind == EXPR_ANY_ALL || e->kind == EXPR_DISTINCT;
    const OperRow *op = is_call ? oper_by_oid(e->u.call->oper) : NULL;
    if (op != NULL && (op->left == OID_TID || (op->left == OID_TEXT && is_equality(op)))) {
        return rewrite_operator(arg, op, out);
    }
    if (e->kind == EXPR_AGGREGATE && e->u.aggregate->distinct) {
        note_keys(arg, e->args, e->u.aggregate->nargs);
    }
    TRY(e->kind == EXPR_ROW_COMPARE || (e->kind == EXPR_CASE && e->op == 1) ? rewrite_pairs(arg, out) : ST_OK);
    return e->kind == EXPR_SUBLINK ? rewrite_sublink(arg, out) : check_operands(arg, out);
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

static Status copy_surveyed(Forms *f, const LogicalStatement **io);

/* Records the origins of a fragment's ctids. It chooses their form itself, and its tables' pages are not known here. */
static Status note_fetched(Forms *f, const Logical *l)
{
    const LogicalStatement *s = l->u.remote->call.fragment->statement;
    Forms inner = {.c.p = f->c.p, .statement = s, .reads_ctids = !f->checks_mixtures}; /* for `beside` */
    TRY(copy_surveyed(&inner, &s));
    for (uint32_t i = 0; inner.origins != NULL && i < l->columns.n; i++) {
        const CtidOrigin *o = inner.origins[s->query->output.v[i].id];
        f->origins[l->columns.v[i].id] = is_own(&inner, o)    ? &f->fixed[o->is_marked]
                                         : o == &inner.beside ? &f->beside
                                         : o != NULL          ? &f->mixture
                                                              : NULL;
    }
    return ST_OK;
}

/* Copies and rewrites the expressions of an operator that calls a fragment, which tree_map leaves out. */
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

/* No check stands where a fragment or VALUES mixes tids. */
static Status check_no_mixture(Forms *f, const Logical *l)
{
    for (uint32_t i = 0; f->checks_mixtures && i < l->columns.n; i++) {
        const CtidOrigin *o = f->origins[l->columns.v[i].id];
        TRY(o != NULL && !is_own(f, o) ? ctid_refuse_mixed(f->c.p.cx) : ST_OK);
    }
    return ST_OK;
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
    TRY(l->kind == LOGICAL_REMOTE ? note_fetched(f, l) : ST_OK);
    TRY(tree_map(&f->c, &copy, copy.left, copy.right, rewrite_expr, f, io));
    (*io)->columns = l->columns;
    for (uint32_t i = 0; i < l->columns.n; i++) {
        f->origins[l->columns.v[i].id] = may_hold_ctid(l->columns.v[i].type.oid) ? origin_of_column(f, *io, i) : NULL;
    }
    note_grouping(f, *io);
    TRY(check_no_mixture(f, l));
    return l->kind == LOGICAL_SET_OPERATION || l->kind == LOGICAL_RECURSIVE ? convert_sides(f, *io) : ST_OK;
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
    f->next_column = f->statement->next_column;
    f->all.n_tables = 0;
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

static Status copy_surveyed(Forms *f, const LogicalStatement **io)
{
    f->fixed[0] = (CtidOrigin){.is_remote = true};
    f->fixed[1] = (CtidOrigin){.is_remote = true, .is_marked = true};
    TRY(tree_walk(&(TreeWalk){.c = &f->c, .node = survey_node, .arg = f}, f->statement->query));
    TRY(f->reads_ctids || f->all.is_remote ? copy_statement(f, io) : ST_OK);
    f->checks_mixtures = f->compares_mixture;
    return f->checks_mixtures ? copy_statement(f, io) : ST_OK;
}

static Status copy_guarded(Forms *f, const LogicalStatement **io)
{
    return GUARDED(f->c.p.cx, copy_surveyed(f, io));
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
    return copy_guarded(&(Forms){.c.p = {.cx = b->cx, .b = *b}, .statement = s}, io);
}
