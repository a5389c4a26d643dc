/*
 * plan/join/join_equal.c: what equalities say beside what is written. a = b and a = 1 give b = 1; then a = b says nothing more. a = b and
 * b = c give a = c, so that a and c can be joined first, or meet in an index.
 *
 * Columns that equalities tie together are a *class*. All pairs of them from different leaves get a condition, and any one of those
 * is enough to join two sides: within each side the class's columns are equal already (join_next_edge).
 */
#include "base/work.h"
#include "plan/join/join.h"

bool join_is_equality(const Expr *e)
{
    const OperRow *op = e->kind == EXPR_CALL && e->nargs == 2 ? oper_by_oid(e->u.call->oper) : NULL;
    return op != NULL && op->can_hash && strcmp(op->name, "=") == 0;
}

const Expr *join_without_relabel(const Expr *e)
{
    return e->kind == EXPR_CALL && e->u.call->relabel && opclass_type(e->args[0]->type.oid) == e->type.oid ? e->args[0]
                                                                                                           : e;
}

/* The column that an operand of an equality is; NO_COLUMN: it is computed. */
static ColumnId column_of(const Expr *operand)
{
    const Expr *e = join_without_relabel(operand);
    return e->kind == EXPR_COLUMN && e->type.collator == operand->type.collator ? e->u.column : NO_COLUMN;
}

/* Two columns of one type. */
static bool ties_columns(const Expr *e)
{
    return join_is_equality(e) && column_of(e->args[0]) != NO_COLUMN && column_of(e->args[1]) != NO_COLUMN &&
           e->args[0]->type.oid == e->args[1]->type.oid;
}

/* ---- known values ---- */

/* In `cond`, a comparison of the column `a` by the same operator with something that needs no row. */
static const Expr *value_of(const Expr *cond, const Expr *a, Oid oper)
{
    for (uint32_t i = 0; i < 2 && join_is_equality(cond) && cond->u.call->oper == oper; i++) {
        const Expr *value = cond->args[1 - i];
        if (column_of(cond->args[i]) == column_of(a) && !(value->facts & EXPR_HAS_COLUMN) && build_is_movable(value)) {
            return value;
        }
    }
    return NULL;
}

static bool is_integer(const Expr *e)
{
    return e->type.oid == OID_INT2 || e->type.oid == OID_INT4 || e->type.oid == OID_INT8;
}

static bool compares_integers(const Expr *e)
{
    return join_is_equality(e) && is_integer(e->args[0]) && is_integer(e->args[1]);
}

/* A value passes between two columns of one type, or between integers of any widths. */
static bool passes_values(const Expr *e)
{
    return ties_columns(e) ||
           (compares_integers(e) && column_of(e->args[0]) != NO_COLUMN && column_of(e->args[1]) != NO_COLUMN);
}

static Oid integer_equality(Oid left, Oid right)
{
    static const Oid operators[3][3] = {{94, 532, 1862}, {533, 96, 15}, {1868, 416, 410}}; /* pg_operator.oid */
    return operators[(left != OID_INT2) + (left == OID_INT8)][(right != OID_INT2) + (right == OID_INT8)];
}

/* Gives leaf `to` the value that the edge says its column has, if it is known for leaf `from`. */
static Status imply_value(Group *g, Edge *edge, uint32_t from, uint32_t to)
{
    const Expr *e = edge->cond;
    const bool has_value = g->v[from].kind == LOGICAL_INNER || (g->v[from].kind == LOGICAL_SEMI && edge->owner == from + 1);
    if (!has_value || (g->v[to].kind != LOGICAL_INNER && edge->owner != to + 1)) {
        return ST_OK; /* its rows may be there without the value, or must be kept without it */
    }
    uint32_t first = rel_has(g->v[from].rel, plan_column(g->p, column_of(e->args[0]))->place) ? 0 : 1;
    const Expr *a = e->args[first];
    const Expr *b = e->args[1 - first];
    if (!rel_has(g->v[to].rel, plan_column(g->p, column_of(b))->place)) {
        return ST_OK;
    }
    const Leaf *leaf = &g->v[from];
    const uint32_t n_own = leaf->rel->kind == LOGICAL_FILTER ? leaf->rel->conds.n : 0; /* of a view or subquery */
    for (uint32_t i = 0; i < leaf->conds.n + n_own && !edge->done; i++) {
        const Expr *cond = i < leaf->conds.n ? leaf->conds.v[i] : leaf->rel->conds.v[i - leaf->conds.n], *implied;
        TRY(i < leaf->conds.n ? ST_OK : place_aliases(g->p, cond, &cond));
        const bool are_integers = compares_integers(e) && compares_integers(cond);
        const Expr *value = value_of(cond, a, (are_integers ? cond : e)->u.call->oper);
        if (value != NULL) {
            const Oid oper = are_integers ? integer_equality(b->type.oid, value->type.oid) : e->u.call->oper;
            TRY(expr_operator(&g->p->b, oper_by_oid(oper), b, value, OID_BOOL, 0, -1, &implied));
            TRY(PUSH(g->p, &g->v[to].conds, implied));
            edge->done = true;
        }
    }
    return ST_OK;
}

static Status imply_values(Group *g)
{
    bool more = true;
    while (more) { /* each round but the last ends an edge */
        more = false;
        for (uint32_t i = 0; i < g->edges.n; i++) {
            Edge *e = &g->edges.v[i];
            uint64_t rest = e->leaves & (e->leaves - 1);
            if (e->done || rest == 0 || !join_is_lone(rest) || !passes_values(e->cond)) {
                continue;
            }
            uint32_t a = join_first(e->leaves);
            uint32_t b = join_first(rest);
            TRY(imply_value(g, e, a, b));
            if (!e->done) {
                TRY(imply_value(g, e, b, a));
            }
            more |= e->done;
        }
    }
    return ST_OK;
}

/* ---- classes of columns ---- */

typedef struct Member {
    const Expr *column;
    Oid oper; /* by which it equals the others */
    uint32_t class;
    uint32_t leaf;
} Member;
typedef PLAN_VEC(Member) Members;

static bool is_inner(const Group *g, const Edge *e)
{
    uint64_t rest = e->leaves & (e->leaves - 1);
    return e->owner == 0 && !e->done && rest != 0 && join_is_lone(rest) &&
           g->v[join_first(e->leaves)].kind == LOGICAL_INNER && g->v[join_first(rest)].kind == LOGICAL_INNER;
}

static Status member(Group *g, Members *m, const Expr *column, Oid oper, uint32_t *out)
{
    uint64_t leaf;
    for (uint32_t i = 0; i < m->n; i++) {
        if (column_of(m->v[i].column) == column_of(column) && m->v[i].oper == oper) {
            *out = i;
            return ST_OK;
        }
    }
    TRY(join_leaves_of(g, column, &leaf));
    *out = m->n;
    return PUSH(g->p, m, ((Member){column, oper, m->n + 1, join_first(leaf)}));
}

static void unite(Members *m, uint32_t a, uint32_t b)
{
    uint32_t from = m->v[a].class;
    for (uint32_t i = 0; i < m->n; i++) {
        m->v[i].class = m->v[i].class == from ? m->v[b].class : m->v[i].class;
    }
}

static Edge *find_edge(const Group *g, ColumnId a, ColumnId b, Oid oper)
{
    for (uint32_t i = 0; i < g->edges.n; i++) {
        Edge *e = &g->edges.v[i];
        if (is_inner(g, e) && ties_columns(e->cond) && e->cond->u.call->oper == oper &&
            ((column_of(e->cond->args[0]) == a && column_of(e->cond->args[1]) == b) ||
             (column_of(e->cond->args[0]) == b && column_of(e->cond->args[1]) == a))) {
            return e;
        }
    }
    return NULL;
}

/* The two are equal: a condition of their leaf, or an edge of this class. */
static Status tie(Group *g, const Member *a, const Member *b, uint32_t class)
{
    Edge *known = find_edge(g, column_of(a->column), column_of(b->column), a->oper);
    const Expr *e;
    if (known != NULL) {
        known->equal = class;
        return ST_OK;
    }
    TRY(expr_operator(&g->p->b, oper_by_oid(a->oper), a->column, b->column, OID_BOOL, 0, -1, &e));
    if (a->leaf == b->leaf) {
        return PUSH(g->p, &g->v[a->leaf].conds, e);
    }
    uint64_t sides[2] = {join_bit(a->leaf), join_bit(b->leaf)};
    Edge edge = {
        .cond = e, .leaves = sides[0] | sides[1], .sides = {sides[0], sides[1]}, .equal = class, .selectivity = -1};
    return PUSH(g->p, &g->edges, edge);
}

/* Classes of two columns are left alone: their condition says all. */
static Status imply_equalities(Group *g)
{
    Members m = {0};
    uint32_t n_classes = 0;
    for (uint32_t i = 0; i < g->edges.n; i++) {
        const Expr *e = g->edges.v[i].cond;
        uint32_t a;
        uint32_t b;
        if (is_inner(g, &g->edges.v[i]) && ties_columns(e)) {
            TRY(member(g, &m, e->args[0], e->u.call->oper, &a));
            TRY(member(g, &m, e->args[1], e->u.call->oper, &b));
            unite(&m, a, b);
        }
    }
    for (uint32_t i = 0; i < m.n && n_classes < CLASSES_MAX; i++) {
        uint32_t size = 0;
        uint32_t class = m.v[i].class;
        for (uint32_t k = 0; k < m.n; k++) {
            size += m.v[k].class == class;
        }
        n_classes += class != 0 && size > 2;
        const uint32_t first = g->edges.n;
        for (uint32_t k = i; k < m.n && class != 0; k++) {
            for (uint32_t j = k + 1; j < m.n && size > 2 && m.v[k].class == class; j++) {
                TRY(ctx_work(g->p->cx, (size_t)g->edges.n * WORK_CACHE_MISS));
                TRY(m.v[j].class == class ? tie(g, &m.v[k], &m.v[j], n_classes) : ST_OK);
            }
            m.v[k].class = m.v[k].class == class ? 0 : m.v[k].class;
        }
        for (uint32_t k = first; k < g->edges.n; k++) {
            g->edges.v[k].skip = g->edges.n;
        }
    }
    return ST_OK;
}

/* ---- ORs ---- */

typedef struct OfLeaf {
    const Group *g;
    uint64_t leaf;
} OfLeaf;

static Status is_of_leaf(void *arg, const Expr *e, bool *out)
{
    const OfLeaf *o = arg;
    uint64_t leaves;
    TRY(join_leaves_of(o->g, e, &leaves));
    *out = leaves == o->leaf;
    return ST_OK;
}

/*
 * What an OR over several leaves says of each of them is tested there. A fragment's input has passed that test in the coordinator, and
 * a second one would lower its estimate again.
 */
static Status imply_restrictions(Group *g, Edge *edge)
{
    for (uint64_t rest = edge->leaves; rest != 0; rest &= rest - 1) {
        uint32_t i = join_first(rest);
        OfLeaf of = {g, join_bit(i)};
        const Expr *e = NULL;
        if (edge->owner == 0 ? g->v[i].kind == LOGICAL_INNER : edge->owner == i + 1) {
            TRY(or_restrict(g->p, edge->cond, is_of_leaf, &of, &e));
        }
        if (e != NULL) {
            TRY(g->v[i].rel->kind != LOGICAL_INPUT ? PUSH(g->p, &g->v[i].conds, e) : ST_OK);
            TRY(PUSH(g->p, &edge->implied, e));
        }
    }
    return ST_OK;
}

Status join_imply(Group *g)
{
    for (uint32_t i = 0; i < g->edges.n; i++) {
        TRY(g->edges.v[i].cond->kind == EXPR_OR ? imply_restrictions(g, &g->edges.v[i]) : ST_OK);
    }
    TRY(imply_values(g));
    return g->edges.n > 1 ? imply_equalities(g) : ST_OK;
}
