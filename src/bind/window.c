/*
 * bind/window.c: window functions: the WINDOW clause, what stands after OVER, and the operators that compute the calls
 * (transformWindowDefinitions, select_active_windows).
 */
#include "base/work.h"
#include "bind/bind_int.h"

enum { FRAME_DEFAULTS = AST_FRAME_RANGE | AST_FRAME_START_UNBOUNDED_PRECEDING | AST_FRAME_END_CURRENT_ROW };

/* ---- calls ---- */

static Status same_nodes(Binder *b, const AstNode *x, const AstNode *y, bool *io_same)
{
    AstDiff diff = {AST_NONE, NULL};
    TRY(*io_same ? ast_compare(x, y, b->cx->err, &diff) : ST_OK);
    *io_same &= diff.node == AST_NONE;
    return ST_OK;
}

/* Were both written alike? Then calls over them can be equal expressions. */
static Status same_defs(Binder *b, const AstWindowDef *x, const AstWindowDef *y, bool *out)
{
    *out = x->name.p == NULL && y->name.p == NULL && (x->ref_name.p == NULL) == (y->ref_name.p == NULL) &&
           (x->ref_name.p == NULL || strcmp(x->ref_name.p, y->ref_name.p) == 0) && x->frame == y->frame &&
           x->partition_by.count == y->partition_by.count && x->order_by.count == y->order_by.count;
    for (uint32_t i = 0; *out && i < x->partition_by.count; i++) {
        TRY(same_nodes(b, x->partition_by.items[i], y->partition_by.items[i], out));
    }
    for (uint32_t i = 0; *out && i < x->order_by.count; i++) {
        const AstSortBy *a = AST_CAST(x->order_by.items[i], SortBy, SORT_BY);
        const AstSortBy *c = AST_CAST(y->order_by.items[i], SortBy, SORT_BY);
        *out = a->dir == c->dir && a->nulls == c->nulls && a->dir != AST_SORT_USING;
        TRY(same_nodes(b, a->expr, c->expr, out));
    }
    TRY(same_nodes(b, x->start_offset, y->start_offset, out));
    return same_nodes(b, x->end_offset, y->end_offset, out);
}

static Status find_same_def(Binder *b, Scope *s, const AstWindowDef *over, uint32_t *out_number)
{
    for (*out_number = 0; *out_number < s->window_defs.n; ++*out_number) {
        bool same;
        Status st = same_defs(b, s->window_defs.v[*out_number], over, &same);
        if (st == ST_FEATURE_NOT_SUPPORTED) { /* something has no text: it is like nothing else */
            err_clear(b->cx->err);
        } else if (st != ST_OK || same) {
            return st;
        }
    }
    return PUSH(b, &s->window_defs, over);
}

Status bind_window_over(Binder *b, Scope *s, const AstWindowDef *over, uint32_t *out_number)
{
    s->has_window = true;
    if (over->name.p == NULL) {
        return find_same_def(b, s, over, out_number);
    }
    for (uint32_t i = 0; i < s->window_defs.n; i++) {
        const char *name = s->window_defs.v[i]->name.p;
        if (name != NULL && strcmp(name, over->name.p) == 0) {
            *out_number = i;
            return ST_OK;
        }
    }
    return bind_error(b, over->node.location, ST_UNDEFINED_OBJECT, "window \"%s\" does not exist", over->name.p);
}

/* ---- frames ---- */

/* The in_range function for keys of type `key` and an offset, and the type it wants the offset to have. */
static Status find_in_range(Binder *b, Oid key, const Expr *offset, const FnRow **out, Oid *out_type)
{
    static const char text[] = "RANGE with offset PRECEDING/FOLLOWING";
    Oid given = offset->type.oid;
    Oid preferred = given != OID_UNKNOWN ? given : key;
    uint32_t first;
    uint32_t n = fn_by_name(STR_LIT("in_range"), &first);
    uint32_t known = 0, fit = 0;
    *out = NULL;
    for (uint32_t i = 0; i < n; i++) {
        const FnRow *fn = &fn_rows[fn_name_index[first + i]];
        if (fn->args[0] != key) {
            continue;
        }
        known++;
        if (coerce_possible(given, fn->args[2], COERCE_IMPLICIT)) {
            fit++;
            *out = *out != NULL && (*out)->args[2] == preferred ? *out : fn;
        }
    }
    int32_t at = expr_leftmost(offset);
    if (known == 0) {
        return bind_error(b, at, ST_FEATURE_NOT_SUPPORTED, "%s is not supported for column type %s", text,
                          type_text(key).s);
    }
    if (fit == 0 || (fit > 1 && (*out)->args[2] != preferred)) {
        Status st = bind_error(b, at, ST_FEATURE_NOT_SUPPORTED, "%s %s for column type %s and offset type %s", text,
                               fit == 0 ? "is not supported" : "has multiple interpretations", type_text(key).s,
                               type_text(given).s);
        err_hint(b->cx->err, fit == 0 ? "Cast the offset value to an appropriate type."
                                      : "Cast the offset value to the exact intended type.");
        return st;
    }
    *out_type = (*out)->args[2];
    return ST_OK;
}

/* What the frame clause is called in errors, and where its offsets stand. */
static const char *frame_mode(int32_t frame, BindPlace *out_place)
{
    *out_place = frame & AST_FRAME_RANGE  ? PLACE_FRAME_RANGE
                 : frame & AST_FRAME_ROWS ? PLACE_FRAME_ROWS
                                          : PLACE_FRAME_GROUPS;
    return frame & AST_FRAME_RANGE ? "RANGE" : frame & AST_FRAME_ROWS ? "ROWS" : "GROUPS";
}

static Status frame_offset(Binder *b, Scope *s, AstNode *node, const WindowClause *w, const Expr **out,
                           const FnRow **out_in_range)
{
    BindPlace place;
    const char *mode = frame_mode(w->frame, &place);
    Oid type = OID_INT8;
    *out = NULL;
    if (node == NULL) {
        return ST_OK;
    }
    TRY(bind_expr_at(b, s, node, place, out));
    if (w->frame & AST_FRAME_RANGE) {
        TRY(find_in_range(b, opclass_type(w->order[0].key->type.oid), *out, out_in_range, &type));
    }
    int32_t at = expr_leftmost(*out);
    ValueType to;
    TRY(value_type(type, -1, b->cx->err, &to));
    Oid given = (*out)->type.oid;
    Status st = coerce_expr(&b->c, *out, &to, COERCE_ASSIGNMENT, EXPR_FORM_CAST_IMPLICIT, at, out);
    if (st == ST_NOT_FOUND) {
        return bind_error(b, at, ST_DATATYPE_MISMATCH, "argument of %s must be type %s, not type %s", mode,
                          type_text(type).s, type_text(given).s);
    }
    TRY(st);
    return bind_no_variables(b, s, *out, mode);
}

/* ---- clauses ---- */

static const WindowClause *find_clause(const Scope *s, const char *name)
{
    for (uint32_t i = 0; i < s->windows.n; i++) {
        if (s->windows.v[i].name != NULL && strcmp(s->windows.v[i].name, name) == 0) {
            return &s->windows.v[i];
        }
    }
    return NULL;
}

static Status is_in_partition(Binder *b, const WindowClause *w, const Expr *e, bool *out)
{
    *out = false;
    for (uint32_t i = 0; i < w->partition.n && !*out; i++) {
        TRY(expr_equal(w->partition.v[i], e, b->cx->err, out));
    }
    return ST_OK;
}

static Status is_in_order(Binder *b, const WindowClause *w, const Expr *e, bool *out)
{
    *out = false;
    for (uint32_t i = 0; i < w->n_order && !*out; i++) {
        TRY(expr_equal(w->order[i].key, e, b->cx->err, out));
    }
    return ST_OK;
}

/* A key that has come already orders nothing, in whatever direction, and is dropped. */
static Status bind_keys(Binder *b, Scope *s, const AstWindowDef *def, WindowClause *out)
{
    static const AstSortBy plain = {0};
    out->order = ARENA_ARRAY(b->c.b.arena, LogicalSort, def->order_by.count + 1u);
    if (out->order == NULL) {
        return ctx_nomem(b->cx, def->order_by.count * sizeof *out->order);
    }
    for (uint32_t i = 0; i < def->order_by.count; i++) {
        const AstSortBy *sb = AST_CAST(def->order_by.items[i], SortBy, SORT_BY);
        const Expr *e;
        TRY(bind_expr_at(b, s, sb->expr, PLACE_WINDOW, &e));
        TRY(coerce_known(&b->c, e, &e));
        LogicalSort key;
        bool known;
        TRY(bind_order_key(b, sb, e, &key));
        TRY(is_in_order(b, out, e, &known));
        out->order[out->n_order] = key;
        out->n_order += !known || b->stored > 0;
    }
    for (uint32_t i = 0; i < def->partition_by.count; i++) {
        const Expr *e;
        LogicalSort sort;
        TRY(bind_expr_at(b, s, def->partition_by.items[i], PLACE_WINDOW, &e));
        TRY(coerce_known(&b->c, e, &e));
        TRY(bind_check_equality(b, e, expr_leftmost(e)));
        TRY(bind_order_key(b, &plain, e, &sort));
        bool known;
        TRY(is_in_partition(b, out, e, &known));
        TRY(known ? ST_OK : PUSH(b, &out->partition, e));
    }
    return ST_OK;
}

/* (base ...): the partition is the base's, so is the order if it has one, and a base with a frame is none. */
static Status inherit(Binder *b, const Scope *s, const AstWindowDef *def, WindowClause *io)
{
    const char *name = def->ref_name.p;
    int32_t at = def->node.location;
    const WindowClause *base = name != NULL ? find_clause(s, name) : NULL;
    if (name == NULL) {
        return ST_OK;
    }
    if (base == NULL) {
        return bind_error(b, at, ST_UNDEFINED_OBJECT, "window \"%s\" does not exist", name);
    }
    if (io->partition.n > 0) {
        return bind_error(b, at, ST_WINDOWING_ERROR, "cannot override PARTITION BY clause of window \"%s\"", name);
    }
    if (io->n_order > 0 && base->n_order > 0) {
        return bind_error(b, at, ST_WINDOWING_ERROR, "cannot override ORDER BY clause of window \"%s\"", name);
    }
    if (base->frame != FRAME_DEFAULTS) {
        Status st =
            bind_error(b, at, ST_WINDOWING_ERROR, "cannot copy window \"%s\" because it has a frame clause", name);
        if (def->name.p == NULL && io->n_order == 0 && def->frame == FRAME_DEFAULTS) {
            err_hint(b->cx->err, "Omit the parentheses in this OVER clause.");
        }
        return st;
    }
    io->base = name;
    io->partition = base->partition;
    io->takes_order = io->n_order == 0;
    if (io->takes_order) {
        io->order = base->order;
        io->n_order = base->n_order;
    }
    return ST_OK;
}

static Status bind_clause(Binder *b, Scope *s, const AstWindowDef *def, WindowClause *w)
{
    enum {
        OFFSETS = AST_FRAME_START_OFFSET_PRECEDING | AST_FRAME_START_OFFSET_FOLLOWING | AST_FRAME_END_OFFSET_PRECEDING |
                  AST_FRAME_END_OFFSET_FOLLOWING
    };
    int32_t at = def->node.location;
    *w = (WindowClause){.name = def->name.p, .frame = def->frame};
    if (w->name != NULL && find_clause(s, w->name) != NULL) {
        return bind_error(b, at, ST_WINDOWING_ERROR, "window \"%s\" is already defined", w->name);
    }
    TRY(bind_keys(b, s, def, w));
    TRY(inherit(b, s, def, w));
    if (w->frame & AST_FRAME_RANGE && w->frame & OFFSETS && w->n_order != 1) {
        return bind_error(b, at, ST_WINDOWING_ERROR,
                          "RANGE with offset PRECEDING/FOLLOWING requires exactly one ORDER BY column");
    }
    if (w->frame & AST_FRAME_GROUPS && w->n_order == 0) {
        return bind_error(b, at, ST_WINDOWING_ERROR, "GROUPS mode requires an ORDER BY clause");
    }
    TRY(frame_offset(b, s, def->start_offset, w, &w->start_offset, &w->start_in_range));
    return frame_offset(b, s, def->end_offset, w, &w->end_offset, &w->end_in_range);
}

static Status same_expr(Binder *b, const Expr *x, const Expr *y, bool *io_same)
{
    if (*io_same && x != y) {
        *io_same = false;
        return x != NULL && y != NULL ? expr_equal(x, y, b->cx->err, io_same) : ST_OK;
    }
    return ST_OK;
}

static Status same_clause(Binder *b, const WindowClause *x, const WindowClause *y, bool *out)
{
    *out = x->frame == y->frame && x->n_order == y->n_order && x->partition.n == y->partition.n;
    for (uint32_t i = 0; *out && i < x->partition.n; i++) {
        TRY(same_expr(b, x->partition.v[i], y->partition.v[i], out));
    }
    for (uint32_t i = 0; *out && i < x->n_order; i++) {
        *out = x->order[i].descending == y->order[i].descending && x->order[i].nulls_first == y->order[i].nulls_first;
        TRY(same_expr(b, x->order[i].key, y->order[i].key, out));
    }
    TRY(same_expr(b, x->start_offset, y->start_offset, out));
    return same_expr(b, x->end_offset, y->end_offset, out);
}

Status bind_window_clauses(Binder *b, Scope *s)
{
    for (uint32_t i = 0; i < s->window_defs.n; i++) {
        WindowClause w;
        bool same = false;
        TRY(bind_clause(b, s, s->window_defs.v[i], &w));
        TRY(ctx_work(b->cx, (size_t)i * WORK_NODE));
        for (w.same = 0; w.same < i; w.same++) {
            TRY(same_clause(b, &s->windows.v[w.same], &w, &same));
            if (same) {
                break;
            }
        }
        TRY(PUSH(b, &s->windows, w));
    }
    return ST_OK;
}

Status bind_window_replace(Binder *b, Scope *s, BindReplaceFn *fn, void *arg)
{
    for (uint32_t i = 0; i < s->windows.n; i++) {
        WindowClause *w = &s->windows.v[i]; /* what is inherited is replaced again, which changes nothing */
        for (uint32_t k = 0; k < w->partition.n; k++) {
            TRY(bind_replace(b, fn, arg, &w->partition.v[k]));
        }
        for (uint32_t k = 0; k < w->n_order; k++) {
            TRY(bind_replace(b, fn, arg, &w->order[k].key));
        }
    }
    return ST_OK;
}

/* ---- operators ---- */

/*
 * Windows are computed in PostgreSQL's order, because rows without an ORDER BY of their own come as the last one leaves them: keys are
 * numbered as the query names them (in ORDER BY, GROUP BY, then in windows), and the higher numbers, then the longer lists come first. So
 * what one window sorts by is often the beginning of what the one below it has sorted by.
 */
typedef struct WindowKey {
    uint32_t number;
    bool descending;
    bool nulls_first;
} WindowKey;

typedef struct ActiveWindow {
    uint32_t clause;
    BIND_VEC(WindowKey) keys;
} ActiveWindow;
typedef BIND_VEC(ActiveWindow) ActiveWindows;

static Status number_of(Binder *b, ExprVec *known, const Expr *e, uint32_t *out)
{
    for (*out = 0; *out < known->n; ++*out) {
        bool same;
        TRY(expr_equal(known->v[*out], e, b->cx->err, &same));
        if (same) {
            return ST_OK;
        }
    }
    return PUSH(b, known, e);
}

static Status add_window_key(Binder *b, ExprVec *known, const LogicalSort *sort, ActiveWindow *io)
{
    WindowKey key = {.descending = sort->descending, .nulls_first = sort->nulls_first};
    TRY(number_of(b, known, sort->key, &key.number));
    for (uint32_t i = 0; i < io->keys.n; i++) {
        const WindowKey *k = &io->keys.v[i];
        if (k->number == key.number && k->descending == key.descending && k->nulls_first == key.nulls_first) {
            return ST_OK;
        }
    }
    return PUSH(b, &io->keys, key);
}

static bool comes_first(const ActiveWindow *x, const ActiveWindow *y)
{
    for (uint32_t i = 0; i < x->keys.n && i < y->keys.n; i++) {
        const WindowKey *a = &x->keys.v[i];
        const WindowKey *c = &y->keys.v[i];
        if (a->number != c->number) {
            return a->number > c->number;
        }
        if (a->descending != c->descending || a->nulls_first != c->nulls_first) {
            return a->descending != c->descending ? a->descending : a->nulls_first;
        }
    }
    return x->keys.n > y->keys.n;
}

static Status order_windows(Binder *b, const Scope *s, ExprVec *known, ActiveWindows *out)
{
    uint32_t number;
    for (uint32_t i = 0; i < s->windows.n; i++) {
        const WindowClause *w = &s->windows.v[i];
        for (uint32_t k = 0; k < w->n_order; k++) {
            TRY(number_of(b, known, w->order[k].key, &number));
        }
        for (uint32_t k = 0; k < w->partition.n; k++) {
            TRY(number_of(b, known, w->partition.v[k], &number));
        }
    }
    for (uint32_t i = 0; i < s->windows.n; i++) {
        const WindowClause *w = &s->windows.v[i];
        ActiveWindow a = {.clause = i};
        for (uint32_t k = 0; k < w->partition.n; k++) {
            const LogicalSort plain = {.key = w->partition.v[k]};
            TRY(add_window_key(b, known, &plain, &a));
        }
        for (uint32_t k = 0; k < w->n_order; k++) {
            TRY(add_window_key(b, known, &w->order[k], &a));
        }
        uint32_t at = out->n;
        TRY(PUSH(b, out, a));
        for (; at > 0 && comes_first(&a, &out->v[at - 1]); at--) {
            out->v[at] = out->v[at - 1];
        }
        out->v[at] = a;
    }
    return ST_OK;
}

/*
 * A volatile key is computed once for each row: what rows are sorted by, what tells them apart above the sort, and an equal item of the
 * select list are one value (findTargetlistEntrySQL99). So it becomes a column below the windows: what keeps a row's own value beside its
 * columns is a window as well, whose frame is that row.
 */
typedef struct OwnValues {
    ExprVec keys;
    ExprVec calls;
    ColumnVec columns;
} OwnValues;

static Status add_own_value(Binder *b, OwnValues *io, const Expr *key)
{
    uint32_t first;
    LogicalColumn c = {.type = key->type, .name = "?column?"};
    const Expr *call;
    if (fn_by_name(STR_LIT("last_value"), &first) == 0) {
        return err_set(b->cx->err, ST_INTERNAL, "no last_value");
    }
    const ExprAggregate value = {.fn = &fn_rows[fn_name_index[first]], .nargs = 1};
    TRY(expr_aggregate(&b->c.b, EXPR_WINDOW, &value, &key, &key->type, -1, &call));
    TRY(bind_new_column(b, NULL, NULL, c.name, &c.id));
    TRY(PUSH(b, &io->keys, key));
    TRY(PUSH(b, &io->calls, call));
    return PUSH(b, &io->columns, c);
}

/* A volatile expression becomes its column; `add`: it gets one if it has none. */
static Status take_own_value(Binder *b, OwnValues *own, bool add, const Expr **io)
{
    bool same = false;
    uint32_t i = 0;
    if (!((*io)->facts & EXPR_HAS_VOLATILE) || (*io)->facts & EXPR_HAS_SET) {
        return ST_OK;
    }
    for (; i < own->keys.n && !same; i += !same) {
        TRY(expr_equal(own->keys.v[i], *io, b->cx->err, &same));
    }
    if (!same && !add) {
        return ST_OK;
    }
    TRY(same ? ST_OK : add_own_value(b, own, *io));
    return expr_column(&b->c.b, own->columns.v[i].id, &(*io)->type, (*io)->location, io);
}

Status bind_window_keys(Binder *b, Scope *s, Targets *targets, Logical **io)
{
    OwnValues own = {0};
    for (uint32_t i = 0; i < s->windows.n; i++) {
        const WindowClause *w = &s->windows.v[i];
        for (uint32_t k = 0; k < w->partition.n; k++) {
            TRY(take_own_value(b, &own, true, &w->partition.v[k]));
        }
        for (uint32_t k = 0; k < w->n_order; k++) {
            TRY(take_own_value(b, &own, true, &w->order[k].key));
        }
    }
    if (own.keys.n == 0) {
        return ST_OK;
    }
    for (uint32_t i = 0; i < targets->n; i++) {
        TRY(take_own_value(b, &own, false, &targets->v[i].expr));
    }
    TRY(bind_logical(b, LOGICAL_WINDOW, *io, NULL, io));
    (*io)->columns = (LogicalColumns){own.columns.v, own.columns.n};
    (*io)->u.window =
        (LogicalWindow){.calls = {own.calls.v, own.calls.n},
                        .frame = AST_FRAME_ROWS | AST_FRAME_START_CURRENT_ROW | AST_FRAME_END_CURRENT_ROW};
    return ST_OK;
}

typedef struct WindowCalls {
    Binder *b;
    const Scope *s;
    ExprVec calls;
    ColumnVec columns;
    uint32_t number;
} WindowCalls;

static Status above_window(void *arg, const Expr *e, uint32_t depth, const Expr **out)
{
    WindowCalls *w = arg;
    if (e->kind != EXPR_WINDOW || depth > 0 || w->s->windows.v[e->u.aggregate->window].same != w->number) {
        return ST_OK;
    }
    for (uint32_t i = 0; i < w->calls.n && !(e->facts & EXPR_HAS_VOLATILE); i++) {
        bool same;
        TRY(expr_equal(w->calls.v[i], e, w->b->cx->err, &same));
        if (same) {
            return expr_column(&w->b->c.b, w->columns.v[i].id, &e->type, e->location, out);
        }
    }
    LogicalColumn c = {.type = e->type, .name = e->u.aggregate->fn->name};
    TRY(bind_new_column(w->b, NULL, NULL, c.name, &c.id));
    TRY(PUSH(w->b, &w->calls, e));
    TRY(PUSH(w->b, &w->columns, c));
    return expr_column(&w->b->c.b, c.id, &c.type, e->location, out);
}

static Status add_window(Binder *b, const Scope *s, uint32_t clause, Targets *targets, Logical **io)
{
    WindowCalls calls = {.b = b, .s = s, .number = clause};
    const WindowClause *w = &s->windows.v[clause];
    for (uint32_t k = 0; k < targets->n; k++) {
        if (targets->v[k].expr->facts & EXPR_HAS_WINDOW) {
            TRY(bind_replace(b, above_window, &calls, &targets->v[k].expr));
        }
    }
    if (calls.calls.n == 0) {
        return ST_OK;
    }
    TRY(bind_logical(b, LOGICAL_WINDOW, *io, NULL, io));
    (*io)->columns = (LogicalColumns){calls.columns.v, calls.columns.n}; /* the child's come before, in finish.c */
    (*io)->u.window = (LogicalWindow){.calls = {calls.calls.v, calls.calls.n},
                                      .partition = {w->partition.v, w->partition.n},
                                      .order = w->order,
                                      .n_order = w->n_order,
                                      .frame = w->frame,
                                      .start_offset = w->start_offset,
                                      .end_offset = w->end_offset,
                                      .start_in_range = w->start_in_range,
                                      .end_in_range = w->end_in_range};
    return ST_OK;
}

Status bind_windows(Binder *b, Scope *s, const ExprVec *order, Logical *child, Targets *targets, Logical **out)
{
    ExprVec known = {0};
    ActiveWindows active = {0};
    for (uint32_t i = 0; i < order->n; i++) {
        TRY(PUSH(b, &known, order->v[i]));
    }
    const Logical *grouped = child;
    while (grouped->kind == LOGICAL_FILTER || grouped->kind == LOGICAL_WINDOW) { /* HAVING, bind_window_keys */
        grouped = grouped->left;
    }
    for (uint32_t i = 0; grouped->kind == LOGICAL_AGGREGATE && i < grouped->u.aggregate.keys.n; i++) {
        const LogicalColumn *c = &grouped->columns.v[i];
        const Expr *key;
        TRY(expr_column(&b->c.b, c->id, &c->type, -1, &key));
        TRY(PUSH(b, &known, key));
    }
    TRY(order_windows(b, s, &known, &active));
    *out = child;
    for (uint32_t i = 0; i < active.n; i++) {
        TRY(add_window(b, s, active.v[i].clause, targets, out));
    }
    return ST_OK;
}
