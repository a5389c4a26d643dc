/*
 * bind/stored/query_note.c: the notes that the binder takes of a query that is to become text again (query_text.h).
 */
#include "bind/range/source.h"
#include "bind/stored/query_text.h"
#include "catalog/upgrade/features.h"

bool bind_depends_exactly(const Binder *b)
{
    return b->c.view == NULL || feature_is_active(b->c.view->catalog, FEATURE_EXACT_DEPENDENCIES);
}

static uint64_t key_of(const void *node)
{
    return (uint64_t)(uintptr_t)node;
}

static Status put_note(Binder *b, const void *node, const void *note)
{
    return u64map_put(&b->notes->map, key_of(node), (uint64_t)(uintptr_t)note) ? ST_OK : ctx_nomem(b->cx, sizeof node);
}

Status note_query(Binder *b, Scope *s, const AstNode *query)
{
    QueryNote *n = ARENA_NEW(b->c.b.arena, QueryNote);
    if (n == NULL) {
        return ctx_nomem(b->cx, sizeof *n);
    }
    n->scope = s;
    s->note = n;
    return put_note(b, query, n);
}

/* Grouping will replace parts of them in place. */
static Status copy_windows(Binder *b, const Scope *s, QueryNote *note)
{
    WindowClause *v = ARENA_ARRAY(b->c.b.arena, WindowClause, s->windows.n + 1u);
    if (v == NULL) {
        return ctx_nomem(b->cx, s->windows.n * sizeof *v);
    }
    for (uint32_t i = 0; i < s->windows.n; i++) {
        const WindowClause *w = &s->windows.v[i];
        v[i] = *w;
        v[i].partition.v = arena_copy(b->c.b.arena, w->partition.v, w->partition.n * sizeof *w->partition.v);
        v[i].order = arena_copy(b->c.b.arena, w->order, w->n_order * sizeof *w->order);
        if ((w->partition.n > 0 && v[i].partition.v == NULL) || (w->n_order > 0 && v[i].order == NULL)) {
            return ctx_nomem(b->cx, sizeof *w);
        }
    }
    note->windows = v;
    note->n_windows = s->windows.n;
    return ST_OK;
}

Status note_select(Binder *b, Scope *s, const Targets *targets, const Expr *where, const Expr *having)
{
    QueryNote *note = s->note;
    note->targets = ARENA_ARRAY(b->c.b.arena, Target, targets->n + 1u);
    if (note->targets == NULL) {
        return ctx_nomem(b->cx, targets->n * sizeof *targets->v);
    }
    if (targets->n > 0) {
        memcpy(note->targets, targets->v, targets->n * sizeof *targets->v);
    }
    note->n_targets = targets->n;
    note->where = where;
    note->having = having;
    return copy_windows(b, s, note);
}

Status note_from(Binder *b, const AstNode *node, RangeItem *item, const Logical *l)
{
    FromNote *n = ARENA_NEW(b->c.b.arena, FromNote);
    if (n == NULL) {
        return ctx_nomem(b->cx, sizeof *n);
    }
    n->item = item;
    if (node->tag == AST_JOIN_EXPR) {
        n->condition = l->u.join.condition;
    }
    if (node->tag == AST_RANGE_FUNCTION && l->kind == LOGICAL_SOURCE) {
        *n = (FromNote){.item = item, .calls = &l->u.source->call, .n_calls = 1, .source_columns = &l->columns};
    } else if (node->tag == AST_RANGE_FUNCTION) {
        const LogicalExprs *calls = &l->u.functions.calls;
        n->calls = arena_copy(b->c.b.arena, calls->v, calls->n * sizeof *calls->v);
        n->n_calls = calls->n;
        n->widths = l->u.functions.widths;
        if (n->calls == NULL) {
            return ctx_nomem(b->cx, calls->n * sizeof *calls->v);
        }
    }
    return put_note(b, node, n);
}

Status note_sample(Binder *b, const AstTableSample *sample, const Expr *percent, const Expr *seed)
{
    const Expr *args[] = {percent, seed};
    FromNote *n = ARENA_NEW(b->c.b.arena, FromNote);
    const Expr **calls = arena_copy(b->c.b.arena, args, sizeof args);
    if (n == NULL || calls == NULL) {
        return ctx_nomem(b->cx, sizeof *n);
    }
    *n = (FromNote){.calls = calls, .n_calls = seed != NULL ? 2 : 1};
    return put_note(b, sample, n);
}

Status note_cycle(Binder *b, const AstCteCycle *cycle, const CycleMarks *marks)
{
    const CycleMarks *n = arena_copy(b->c.b.arena, marks, sizeof *marks);
    return n != NULL ? put_note(b, cycle, n) : ctx_nomem(b->cx, sizeof *n);
}

Status note_sublink(Binder *b, const LogicalQuery *q, const AstNode *query)
{
    return put_note(b, q, query);
}

Status note_part(Binder *b, const void *node, const Expr *e)
{
    return b->notes != NULL && node != NULL ? put_note(b, node, e) : ST_OK;
}

Status note_assignment(Binder *b, const AstList *list, Assignment assignment)
{
    if (b->notes == NULL) {
        return ST_OK;
    }
    Assignments *all = (Assignments *)(uintptr_t)note_find(b->notes, list);
    if (all == NULL) {
        all = ARENA_NEW(b->c.b.arena, Assignments);
        if (all == NULL) {
            return ctx_nomem(b->cx, sizeof *all);
        }
        TRY(put_note(b, list, all));
    }
    return PUSH(b, all, assignment);
}

const Expr *note_assigned_value(const Expr *e)
{
    while ((e->kind == EXPR_CALL && (e->op == EXPR_FORM_CAST_IMPLICIT || e->op == EXPR_FORM_REP)) ||
           (e->kind == EXPR_DOMAIN && e->op != EXPR_FORM_CAST_EXPLICIT)) {
        e = e->args[0];
    }
    return e;
}

const void *note_find(const Notes *notes, const void *node)
{
    uint64_t value = 0;
    return u64map_get(&notes->map, key_of(node), &value) ? (const void *)(uintptr_t)value : NULL;
}
