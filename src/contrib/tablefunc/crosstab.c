/*
 * contrib/tablefunc/crosstab.c: neighbouring rows of a query that have the same first value become one row.
 *
 * With one argument their values fill the columns from the left. With two, each goes to the column of its category.
 */
#include <stdlib.h>

#include "contrib/contrib_int.h"

enum { GROUP_ARENA_BYTES = 4096 };

typedef struct Category {
    Str name;
    uint32_t number;
} Category;

typedef struct Pivot {
    Session *s;
    RoutineCall *call;
    Arena *arena; /* of the call */
    bool has_categories;
    VEC(Category) categories; /* sorted by name, once all are read */
    /* The row that is being filled: */
    bool has_row;
    Str *row;
    uint32_t n_filled;
    Arena texts;
    ArenaMark no_texts;
} Pivot;

/* ---- categories ---- */

static int by_name(const void *a, const void *b)
{
    return str_cmp(((const Category *)a)->name, ((const Category *)b)->name);
}

static Status refuse_categories(Session *s)
{
    return err_set(&s->error, ST_SYNTAX_ERROR, "provided \"categories\" SQL must return 1 column of at least one row");
}

static Status begin_categories(void *arg, const LogicalColumns *columns)
{
    return columns->n == 1 ? ST_OK : refuse_categories(((Pivot *)arg)->s);
}

static Status take_category(void *arg, const Str *values, uint32_t n)
{
    (void)n;
    Pivot *p = arg;
    Category category = {values[0], (uint32_t)p->categories.n};
    if (category.name.p == NULL) {
        return err_set(&p->s->error, ST_SYNTAX_ERROR, "provided \"categories\" SQL must not return NULL values");
    }
    TRY(text_keep(p->s, p->arena, &category.name));
    return VEC_PUSH(&p->categories, category) ? ST_OK : ctx_nomem(&p->s->cx, sizeof category);
}

static Status read_categories(Pivot *p, Frame *f)
{
    TRY(text_rows_query(p->s, f, native_text(p->call, 1), &(TextRows){begin_categories, take_category, p}));
    if (p->categories.n > 1) {
        qsort(p->categories.v, p->categories.n, sizeof *p->categories.v, by_name);
    }
    for (size_t i = 1; i < p->categories.n; i++) {
        if (by_name(&p->categories.v[i - 1], &p->categories.v[i]) == 0) {
            return err_set(&p->s->error, ST_DUPLICATE_OBJECT, "duplicate category name");
        }
    }
    return ST_OK;
}

/* ---- the shape of the source ---- */

static Status refuse_source(Session *s)
{
    const Status st = err_set(&s->error, ST_INVALID_PARAMETER_VALUE, "invalid source data SQL statement");
    err_detail(&s->error, "The provided SQL must return 3 columns: rowid, category, and values.");
    return st;
}

static Status check_with_categories(const Pivot *p, const LogicalColumns *columns)
{
    Session *s = p->s;
    const uint32_t wanted = p->call->routine->n_columns;
    TRY(p->categories.n > 0 ? ST_OK : refuse_categories(s));
    TRY(columns->n >= 3 ? ST_OK : refuse_source(s));
    if (columns->n - 2 + p->categories.n == wanted) {
        return ST_OK;
    }
    const Status st = err_set(&s->error, ST_SYNTAX_ERROR, "invalid return type");
    err_detail(&s->error, "Query-specified return tuple has %u columns but crosstab returns %zu.", wanted,
               columns->n - 2 + p->categories.n);
    return st;
}

static Status begin_source(void *arg, const LogicalColumns *columns)
{
    const Pivot *p = arg;
    const Routine *r = p->call->routine;
    if (p->has_categories) {
        return check_with_categories(p, columns);
    }
    TRY(columns->n == 3 ? ST_OK : refuse_source(p->s));
    bool fits = r->n_columns >= 2;
    if (fits && type_declared(&r->column_types[0]) != type_declared(&columns->v[0].type)) {
        return text_rows_mismatch(p->s, "SQL rowid datatype does not match return rowid datatype.");
    }
    for (uint32_t i = 1; i < r->n_columns; i++) {
        fits &= type_declared(&r->column_types[i]) == type_declared(&columns->v[2].type);
    }
    return fits ? ST_OK : err_set(&p->s->error, ST_SYNTAX_ERROR, "return and sql tuple descriptions are incompatible");
}

/* ---- rows ---- */

static Status end_row(Pivot *p)
{
    TRY(p->has_row ? text_rows_return(p->s, p->call, p->row) : ST_OK);
    memset(p->row, 0, p->call->routine->n_columns * sizeof *p->row);
    arena_rewind(&p->texts, p->no_texts);
    p->has_row = false;
    return ST_OK;
}

static Status put(Pivot *p, uint32_t column, Str value)
{
    p->row[column] = value;
    return text_keep(p->s, &p->texts, &p->row[column]);
}

static bool are_distinct(Str a, Str b)
{
    return a.p == NULL || b.p == NULL ? a.p != b.p : !str_eq(a, b);
}

/* The last two values are the category and the value. Those before them are taken from the first row of a group. */
static Status take_source(void *arg, const Str *values, uint32_t n)
{
    Pivot *p = arg;
    const uint32_t n_leading = n - 2;
    if (!p->has_row || are_distinct(p->row[0], values[0])) {
        TRY(end_row(p));
        for (p->n_filled = 0; p->n_filled < n_leading; p->n_filled++) {
            TRY(put(p, p->n_filled, values[p->n_filled]));
        }
        p->has_row = true;
    }
    if (!p->has_categories) {
        return p->n_filled < p->call->routine->n_columns ? put(p, p->n_filled++, values[n - 1]) : ST_OK;
    }
    const Category wanted = {.name = values[n - 2]};
    const Category *found =
        wanted.name.p != NULL ? bsearch(&wanted, p->categories.v, p->categories.n, sizeof wanted, by_name) : NULL;
    return found != NULL ? put(p, n_leading + found->number, values[n - 1]) : ST_OK;
}

static Status read_and_return(Pivot *p, Frame *f)
{
    const uint32_t n_columns = p->call->routine->n_columns;
    p->row = ARENA_ARRAY(p->arena, Str, n_columns);
    TRY(p->row != NULL ? ST_OK : ctx_nomem(&p->s->cx, n_columns * sizeof *p->row));
    TRY(p->has_categories ? read_categories(p, f) : ST_OK);
    TRY(text_rows_query(p->s, f, native_text(p->call, 0), &(TextRows){begin_source, take_source, p}));
    return end_row(p);
}

static Status pivot(Session *s, Frame *f, RoutineCall *call, bool has_categories)
{
    Pivot p = {
        .s = s, .call = call, .arena = s->cx.arena, .has_categories = has_categories, .categories.budget = &s->budget};
    arena_init(&p.texts, &s->budget, GROUP_ARENA_BYTES);
    p.no_texts = arena_mark(&p.texts);
    const Status st = read_and_return(&p, f);
    arena_done(&p.texts);
    VEC_DONE(&p.categories);
    return st;
}

static Status crosstab(Session *s, Frame *f, RoutineCall *call)
{
    return pivot(s, f, call, false);
}

static Status crosstab_hash(Session *s, Frame *f, RoutineCall *call)
{
    return pivot(s, f, call, true);
}

NativeFunction connectby, connectby_ordered;
static const Native natives[] = {
    {"connectby_text", "tttti", false, .run = connectby},
    {"connectby_text", "ttttit", false, .run = connectby},
    {"connectby_text_serial", "ttttti", false, .run = connectby_ordered},
    {"connectby_text_serial", "tttttit", false, .run = connectby_ordered},
    {"crosstab", "t", false, .run = crosstab},
    {"crosstab", "ti", false, .run = crosstab},
    {"crosstab_hash", "tt", false, .run = crosstab_hash},
    {0},
};
const Contrib tablefunc_contrib = {.natives = natives};
