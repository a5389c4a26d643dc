/*
 * plan/joint.c: estimates from statistics about several columns together (see joint.h).
 *
 * Key idea: the conditions that compare a column with a value are tried on the most common combinations, which says exactly how many
 * of those rows pass; only the other rows are guessed. Equalities that are left over follow the functional dependencies. The formulas
 * are PostgreSQL's, so that both plan alike.
 */
#include "plan/joint.h"

#include "base/minmax.h"
#include "catalog/statistics/joint_statistics.h"
#include "expr/fold.h"

/* A condition on a column or on an expression of an object, or a key that is one of these. */
typedef struct Term {
    uint32_t number; /* among the conditions or keys */
    const Logical *scan;
    int16_t attribute;
    const Expr *computed; /* in place of the attribute, with its columns numbered as in an object */
    ExprBound bound;
    ColumnId column; /* one that it reads */
} Term;

typedef struct Terms {
    Term v[JOINT_TERMS_MAX];
    uint32_t n;
} Terms;

/* The terms that an object has columns for. */
typedef struct Match {
    const CatJointStatistics *s;
    unsigned columns;                      /* of the object, as bits */
    uint64_t of_column[JOINT_COLUMNS_MAX]; /* the numbers of the terms, as bits */
    uint64_t all;
} Match;

typedef bool Usable(const Term *t);

static unsigned count(unsigned bits)
{
    return (unsigned)__builtin_popcount(bits);
}

static void add_term(const Planner *p, const Expr *column, Term t, Terms *io)
{
    const CatRelation *r = cost_table(p, column, &t.attribute);
    if (r != NULL && r->stat_rows >= 0 && t.attribute > 0) {
        t.scan = plan_column(p, column->u.column)->producer;
        t.bound.column = column;
        t.column = column->u.column;
        io->v[io->n++] = t;
    }
}

static const CatJointStatistics *ask(const Planner *p, const Term *t)
{
    KnownColumn *k = &p->known[t->column];
    if (!k->asked_joint) {
        k->asked_joint = true;
        k->joint = p->statistics->joint(p->statistics->arg, t->scan->u.scan.relation);
    }
    return k->joint;
}

/* ---- expressions ---- */

typedef struct Reads {
    const Planner *p;
    Term *term;
    bool is_mixed; /* they are not all columns of one scan */
} Reads;

static void note_read(void *arg, const Expr *column)
{
    Reads *r = arg;
    int16_t attribute = 0;
    const CatRelation *table = cost_table(r->p, column, &attribute);
    const Logical *scan = table != NULL ? plan_column(r->p, column->u.column)->producer : NULL;
    r->is_mixed |=
        table == NULL || table->stat_rows < 0 || attribute <= 0 || (r->term->scan != NULL && r->term->scan != scan);
    r->term->scan = scan;
    r->term->column = column->u.column;
}

static Status number_column(void *arg, const ExprBuilder *b, const Expr *e, const Expr **out)
{
    const Reads *r = arg;
    int16_t attribute = 0;
    *out = e;
    return cost_table(r->p, e, &attribute) != NULL ? expr_column(b, (ColumnId)(attribute - 1), &e->type, -1, out)
                                                   : ST_OK;
}

/* Sets io->computed if an object has this expression. */
static Status find_computed(const Planner *p, const Expr *e, Term *io)
{
    Reads reads = {.p = p, .term = io};
    const Expr *numbered = NULL;
    if (e->kind == EXPR_COLUMN || (e->facts & EXPR_HAS_COLUMN) == 0) {
        return ST_OK;
    }
    TRY(expr_columns(e, note_read, &reads, p->cx->err));
    for (const CatJointStatistics *s = io->scan != NULL && !reads.is_mixed ? ask(p, io) : NULL; s != NULL;
         s = s->next) {
        for (unsigned c = 0; c < s->of.n_columns; c++) {
            const Expr *own = s->of.computed[c];
            bool same = false;
            TRY(own != NULL && numbered == NULL ? expr_rewrite(&p->b, e, number_column, &reads, &numbered) : ST_OK);
            TRY(own != NULL ? expr_fold(&p->b, NULL, own, &own) : ST_OK);
            TRY(own != NULL ? expr_equal(own, numbered, p->cx->err, &same) : ST_OK);
            if (same) {
                io->computed = numbered;
            }
        }
    }
    return ST_OK;
}

static bool is_term_of(const Planner *p, const Term *t, const CatJointDefinition *of, unsigned c)
{
    const Expr *own = of->computed[c];
    bool same = false;
    if (own == NULL || t->computed == NULL) {
        return own == NULL && t->computed == NULL && of->attnums[c] == t->attribute;
    }
    Status st = expr_fold(&p->b, NULL, own, &own);
    if (st == ST_OK) {
        st = expr_equal(own, t->computed, p->cx->err, &same);
    }
    if (st != ST_OK) {
        *p->failed = st;
    }
    return same;
}

static Status put_placeholder(void *arg, const ExprBuilder *b, const Expr *e, const Expr **out)
{
    *out = e;
    return e == *(const Expr **)arg ? expr_column(b, UINT32_MAX, &e->type, -1, out) : ST_OK;
}

/* Adds a term for a condition that compares an expression of an object with a value. */
static Status add_computed_bound(const Planner *p, const Expr *cond, uint32_t number, Terms *io)
{
    for (uint32_t i = 0; i < cond->nargs && i < 2 && cond->kind != EXPR_AND && cond->kind != EXPR_OR; i++) {
        const Expr *side = cond->args[i], *plain = NULL;
        Term t = {.number = number};
        bool found = false;
        TRY(find_computed(p, side, &t));
        if (t.computed != NULL) {
            TRY(expr_rewrite(&p->b, cond, put_placeholder, &side, &plain));
            TRY(expr_index_bound(&p->b, plain, UINT32_MAX, NULL, NULL, &found, &t.bound));
            io->v[io->n] = t;
            io->n += found;
            break;
        }
    }
    return ST_OK;
}

/* ---- objects ---- */

/* The objects of the table of term `first`. The catalog is asked only if a later term has another column of the same scan. */
static const CatJointStatistics *objects_of(const Planner *p, const Terms *terms, uint32_t first)
{
    const Term *t = &terms->v[first];
    for (uint32_t i = first + 1; i < terms->n; i++) {
        if (terms->v[i].scan == t->scan && terms->v[i].attribute != t->attribute) {
            return ask(p, t);
        }
    }
    return p->known[t->column].joint;
}

static bool is_first_of_scan(const Terms *terms, uint32_t i)
{
    for (uint32_t k = 0; k < i; k++) {
        if (terms->v[k].scan == terms->v[i].scan) {
            return false;
        }
    }
    return true;
}

static Match match(const Planner *p, const CatJointStatistics *s, const Terms *terms, const Logical *scan,
                   uint64_t covered, Usable *usable)
{
    Match m = {.s = s};
    for (uint32_t i = 0; i < terms->n; i++) {
        const Term *t = &terms->v[i];
        for (unsigned c = 0; c < s->of.n_columns && t->scan == scan && !joint_has(covered, t->number); c++) {
            if (is_term_of(p, t, &s->of, c) && (usable == NULL || usable(t))) {
                ASSERT(t->number < JOINT_TERMS_MAX);
                m.columns |= 1U << c;
                m.of_column[c] |= UINT64_C(1) << t->number;
                m.all |= m.of_column[c];
            }
        }
    }
    return m;
}

static double independent(const Planner *p, const Exprs *conds, uint64_t which, double rows)
{
    const Exprs first = {conds->v, MIN(conds->n, JOINT_TERMS_MAX), 0};
    return cost_independent(p, &first, ~which, rows);
}

/* ---- the most common combinations ---- */

static bool has_known_value(const Term *t)
{
    return t->bound.exact && t->bound.kind != EXPR_BOUND_PREFIX &&
           (t->bound.value == NULL || expr_is_const(t->bound.value));
}

/* Clears the entries of `passes` whose combinations fail a term; false: that cannot be told. */
static bool try_terms(const Planner *p, const Match *m, const Terms *terms, bool *passes)
{
    for (uint32_t i = 0; i < terms->n; i++) {
        for (unsigned c = 0; c < m->s->common.n_columns; c++) {
            if (joint_has(m->of_column[c], terms->v[i].number) &&
                !facts_filter(p, &terms->v[i].bound, &m->s->common.values[c], passes)) {
                return false;
            }
        }
    }
    return true;
}

static double by_common(const Planner *p, const Match *m, const Terms *terms, double simple)
{
    const JointCommon *common = &m->s->common;
    double all = 0, passing = 0, base = 0;
    bool *passes = ARENA_ARRAY(p->b.arena, bool, common->fractions.n);
    if (passes == NULL) {
        *p->failed = plan_nomem(p);
        return simple;
    }
    memset(passes, true, common->fractions.n);
    if (!try_terms(p, m, terms, passes)) {
        return simple;
    }
    for (uint32_t i = 0; i < common->fractions.n; i++) {
        double fraction = 0, base_fraction = 0;
        array_element(&common->fractions, i, &fraction);
        array_element(&common->base_fractions, i, &base_fraction);
        all += fraction;
        passing += passes[i] ? fraction : 0;
        base += passes[i] ? base_fraction : 0;
    }
    return facts_fraction(passing + fmin(facts_fraction(simple - base), facts_fraction(1 - all)));
}

/* Returns the statistics object whose common values cover most columns of the terms; of several, the narrowest. */
static Match best_common(const Planner *p, const CatJointStatistics *objects, const Terms *terms, const Logical *scan,
                         uint64_t covered)
{
    Match best = {0};
    for (const CatJointStatistics *s = objects; s != NULL; s = s->next) {
        const Match m = match(p, s, terms, scan, covered, has_known_value);
        const unsigned n = count(m.columns), most = count(best.columns);
        if (s->common.n_columns == s->of.n_columns && n >= (s->of.n_columns == 1 ? 1U : 2U) &&
            (best.s == NULL || n > most || (n == most && s->of.n_columns < best.s->of.n_columns))) {
            best = m;
        }
    }
    return best;
}

/* ---- functional dependencies ---- */

static bool is_equality(const Term *t)
{
    return t->bound.kind == EXPR_BOUND_EQ || t->bound.kind == EXPR_BOUND_IN;
}

/* The widest dependency within the columns, and of those the strongest; NULL = none. */
static const JointFigure *strongest(const CatJointStatistics *s, unsigned columns)
{
    const JointFigure *best = NULL;
    for (uint32_t i = 0; i < s->n_dependencies; i++) {
        const JointFigure *f = &s->dependencies[i];
        if (((f->columns | 1U << f->implied) & ~columns) == 0 &&
            (best == NULL || count(f->columns) > count(best->columns) ||
             (count(f->columns) == count(best->columns) && f->value >= best->value))) {
            best = f;
        }
    }
    return best;
}

/* Replaces the part of each implied column by its part among the rows that the implying ones leave. Returns the columns in play. */
static unsigned follow_dependencies(const CatJointStatistics *s, unsigned columns, double *parts)
{
    const JointFigure *f = strongest(s, columns);
    if (f == NULL) {
        return 0;
    }
    const unsigned used = follow_dependencies(s, columns & ~(1U << f->implied), parts);
    const double own = parts[f->implied];
    double given = 1;
    for (unsigned c = 0; c < s->of.n_columns; c++) {
        given *= (f->columns >> c & 1) != 0 ? parts[c] : 1;
    }
    parts[f->implied] = f->value * (given <= own ? 1 : own / given) + (1 - f->value) * own;
    return used | f->columns | 1U << f->implied;
}

static double by_dependencies(const Planner *p, const Match *m, const Exprs *conds, double rows, uint64_t *io_covered)
{
    double parts[JOINT_COLUMNS_MAX], all = 1;
    for (unsigned c = 0; c < JOINT_COLUMNS_MAX; c++) {
        parts[c] = m->of_column[c] != 0 ? independent(p, conds, m->of_column[c], rows) : 1;
    }
    const unsigned used = follow_dependencies(m->s, m->columns, parts);
    for (unsigned c = 0; c < JOINT_COLUMNS_MAX; c++) {
        if ((used >> c & 1) != 0) {
            all *= parts[c];
            *io_covered |= m->of_column[c];
        }
    }
    return all;
}

/* ---- conditions and groups ---- */

static bool may_know(const Planner *p, uint32_t n_terms)
{
    return n_terms >= 2 && p->statistics != NULL && p->statistics->joint != NULL;
}

/* Returns whether a compared column's table has extended statistics. This is cheaper than looking for bounds. */
static bool any_objects(const Planner *p, const Exprs *conds)
{
    Terms terms;
    terms.n = 0;
    for (uint32_t i = 0; i < conds->n && terms.n < JOINT_TERMS_MAX; i++) {
        const Expr *column = cost_compared_column(p, conds->v[i]);
        if (column != NULL) {
            add_term(p, column, (Term){0}, &terms);
        }
    }
    for (uint32_t i = 0; i < terms.n; i++) {
        if (is_first_of_scan(&terms, i) && objects_of(p, &terms, i) != NULL) {
            return true;
        }
    }
    return false;
}

double joint_conditions(const Planner *p, const Exprs *conds, double rows, uint64_t *out_covered)
{
    Terms terms;
    double part = 1;
    terms.n = 0;
    *out_covered = 0;
    uint64_t computed = 0;
    for (uint32_t i = 0; may_know(p, 2) && i < conds->n && i < JOINT_TERMS_MAX; i++) {
        const uint32_t before = terms.n;
        const Status st = add_computed_bound(p, conds->v[i], i, &terms);
        if (st != ST_OK) {
            *p->failed = st;
        }
        computed |= (uint64_t)(terms.n > before) << i;
    }
    if (computed == 0 && (!may_know(p, conds->n) || !any_objects(p, conds))) {
        return 1;
    }
    for (uint32_t i = 0; i < conds->n && i < JOINT_TERMS_MAX; i++) {
        Term t = {.number = i};
        if (!joint_has(computed, i) && cost_find_bound(p, conds->v[i], &t.bound) &&
            (t.bound.value == NULL || expr_is_row_free(t.bound.value))) {
            add_term(p, t.bound.column, t, &terms);
        }
    }
    for (uint32_t i = 0; i < terms.n; i++) {
        const bool asks = is_first_of_scan(&terms, i) && !cost_is_hidden(p, terms.v[i].column);
        const CatJointStatistics *objects = asks ? objects_of(p, &terms, i) : NULL;
        for (Match m; (m = best_common(p, objects, &terms, terms.v[i].scan, *out_covered)).s != NULL;) {
            part *= by_common(p, &m, &terms, independent(p, conds, m.all, rows));
            *out_covered |= m.all;
        }
        for (const CatJointStatistics *s = objects; s != NULL; s = s->next) {
            const Match m = match(p, s, &terms, terms.v[i].scan, *out_covered, is_equality);
            part *= by_dependencies(p, &m, conds, rows, out_covered);
        }
    }
    return part;
}

double joint_groups(const Planner *p, const Expr *const *keys, uint32_t n, uint64_t *io_covered)
{
    const JointFigure *best = NULL;
    Match of_best = {0};
    Terms terms;
    terms.n = 0;
    for (uint32_t i = 0; may_know(p, n) && i < n && i < JOINT_TERMS_MAX; i++) {
        Term t = {.number = i};
        const Status st = find_computed(p, keys[i], &t);
        if (st != ST_OK) {
            *p->failed = st;
        }
        if (t.computed != NULL) {
            terms.v[terms.n++] = t;
        } else {
            add_term(p, keys[i], (Term){.number = i}, &terms);
        }
    }
    for (uint32_t i = 0; i < terms.n; i++) {
        const CatJointStatistics *s = is_first_of_scan(&terms, i) ? objects_of(p, &terms, i) : NULL;
        for (; s != NULL; s = s->next) {
            const Match m = match(p, s, &terms, terms.v[i].scan, *io_covered, NULL);
            for (uint32_t k = 0; k < s->n_distinct; k++) {
                if (s->distinct[k].columns == m.columns && (best == NULL || count(m.columns) > count(best->columns))) {
                    best = &s->distinct[k];
                    of_best = m;
                }
            }
        }
    }
    *io_covered |= of_best.all;
    return best != NULL ? fmax(1, best->value) : 0;
}
