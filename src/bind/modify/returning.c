/*
 * bind/modify/returning.c: RETURNING, with its rows `old` and `new`, and MERGE_ACTION().
 *
 * Key idea: the executor knows neither row. The old one is the child's, and only ON CONFLICT, whose child has none, delivers
 * it among the system columns. Where a statement does different things to different rows, one more system column tells
 * which, and a row that does not exist is hidden by CASE.
 *
 * The two names give way to whatever else has them: a FROM item, or the variable of a trigger. Those that
 * RETURNING WITH chooses do not.
 */
#include "bind/modify/modify_int.h"
#include "bind/json/json.h"
#include "bind/record_fields.h"

enum { OLD, NEW, VERSIONS };
static const char *const NAMES[VERSIONS] = {"old", "new"};

void modify_show_system_columns(Modify *m, RangeItem *row)
{
    if (m->rel->kind == 'v') {
        return;
    }
    row->returned = &m->l->u.modify.system;
    row->scan = m->l->u.modify.kind == LOGICAL_DELETE ? m->table->scan : NULL;
}

/* ---- what the list names ---- */

typedef struct Named {
    Binder *b;
    bool version[VERSIONS], is_variable[VERSIONS];
} Named;

static Status note_name(void *arg, AstNode *node)
{
    Named *named = arg;
    const AstColumnRef *ref = (const AstColumnRef *)node;
    TRY(bind_deeper(named->b));
    for (int v = OLD; node->tag == AST_COLUMN_REF && ref->names.count > 0 && v < VERSIONS; v++) {
        if (str_eq(ref->names.items[0], str_from(NAMES[v]))) {
            named->version[v] = true;
            named->is_variable[v] |= bind_names_variable(named->b, ref);
        }
    }
    return ast_each_child(node, note_name, arg);
}

static bool is_taken(const Scope *s, const char *name)
{
    for (; s != NULL; s = s->parent) {
        for (uint32_t i = 0; i < s->names.n; i++) {
            const ScopeEntry *e = &s->names.v[i];
            if (e->table_visible && e->item->name != NULL && strcmp(e->item->name, name) == 0) {
                return true;
            }
        }
    }
    return false;
}

/* ---- columns that the change delivers ---- */

static Status deliver(Modify *m, LogicalColumn column)
{
    LogicalColumns *known = &m->l->u.modify.system;
    LogicalColumn *more = ARENA_ARRAY(m->b->c.b.arena, LogicalColumn, known->n + 1);
    if (more == NULL) {
        return ctx_nomem(m->b->cx, known->n * sizeof *more);
    }
    for (uint32_t i = 0; i < known->n; i++) {
        more[i] = known->v[i];
    }
    more[known->n] = column;
    *known = (LogicalColumns){more, known->n + 1};
    return ST_OK;
}

static Status deliver_action(Modify *m, const Expr **out)
{
    LogicalColumn action = {.type = value_type_of(OID_TEXT), .name = "merge_action", .attribute = ATTRIBUTE_ACTION};
    TRY(bind_require_format(m->b, "MERGE ... RETURNING"));
    TRY(bind_new_column(m->b, m->s, NULL, action.name, &action.id));
    TRY(deliver(m, action));
    return expr_column(&m->b->c.b, action.id, &action.type, -1, out);
}

/* The row that ON CONFLICT DO UPDATE has met. */
static Status deliver_old_row(Modify *m, RangeItem **out)
{
    const Expr **unused = ARENA_ARRAY(m->b->c.b.arena, const Expr *, modify_views(m) + 1u);
    const LogicalColumns known = m->l->u.modify.system;
    const ColumnId *ids = NULL;
    ColumnVec columns = {0};
    RangeItem *row = NULL;
    if (unused == NULL) {
        return ctx_nomem(m->b->cx, sizeof *unused);
    }
    TRY(modify_row(m, NAMES[OLD], &ids, &row));
    for (uint32_t i = 0; i < known.n; i++) {
        TRY(PUSH(m->b, &columns, known.v[i]));
    }
    for (uint32_t i = 0; i < row->n_columns; i++) {
        const RangeColumn *c = &row->columns[i];
        const LogicalColumn old = {c->expr->u.column, c->expr->type, c->name, .attribute = c->attribute};
        TRY(PUSH(m->b, &columns, old));
    }
    m->l->u.modify.system = (LogicalColumns){columns.v, columns.n};
    return modify_over_views(m, row, NAMES[OLD], out, unused);
}

/* ---- the two rows ---- */

/* `exists` NULL: it never does. */
static Status only_if(Binder *b, const Expr *exists, const Expr **io)
{
    const Expr *arms[3] = {exists, *io};
    TRY(expr_const_null(&b->c.b, &(*io)->type, &arms[2]));
    *io = arms[2];
    return exists != NULL ? expr_case(&b->c.b, false, arms, ARRAY_LEN(arms), -1, io) : ST_OK;
}

/* Makes the row and its columns NULL if the action is `without`, or always if there is no action to look at. */
static Status hide(Binder *b, const Expr *action, const char *without, RangeItem *io)
{
    const Expr *exists = NULL;
    const uint32_t n = io->n_columns + io->n_later;
    if (action != NULL) {
        TRY(json_text_constant(b, str_from(without), &exists));
        TRY(bind_operator(&b->c, "<>", action, exists, -1, &exists));
    }
    RangeColumn *columns = ARENA_ARRAY(b->c.b.arena, RangeColumn, n + 1u);
    if (columns == NULL) {
        return ctx_nomem(b->cx, n * sizeof *columns);
    }
    for (uint32_t i = 0; i < n; i++) {
        columns[i] = io->columns[i];
        TRY(only_if(b, exists, &columns[i].expr));
    }
    io->columns = columns;
    io->scan = NULL;
    io->returned = NULL;
    io->side = NULL;
    io->nullable = true;
    TRY(expr_const_bool(&b->c.b, true, &io->witness));
    return only_if(b, exists, &io->witness);
}

static Status add_version(Modify *m, int version, const char *name, RangeItem *row)
{
    const LogicalModify *change = &m->l->u.modify;
    const LogicalModifyKind without = version == OLD ? LOGICAL_INSERT : LOGICAL_DELETE;
    const Expr *action = m->s->merge_action;
    TRY(bind_require_format(m->b, version == OLD ? "RETURNING old" : "RETURNING new"));
    if (m->b->notes != NULL) { /* the text tells the rows apart by their columns */
        const ColumnId *ids = NULL;
        TRY(modify_row(m, name, &ids, &row));
        row->returned = ARENA_NEW(m->b->c.b.arena, LogicalColumns);
        TRY(row->returned != NULL ? ST_OK : ctx_nomem(m->b->cx, sizeof *row->returned));
        TRY(PUSH(m->b, &m->b->notes->rows, row));
        return PUSH(m->b, &m->s->names, ((ScopeEntry){.item = row, .table_visible = true}));
    }
    if (version == OLD && change->conflict != NULL && change->conflict->update) {
        TRY(deliver_action(m, &action));
        TRY(deliver_old_row(m, &row));
    } else if (version == OLD && (change->kind == LOGICAL_UPDATE || change->kind == LOGICAL_MERGE)) {
        row = m->target;
    }
    RangeItem *item = arena_copy(m->b->c.b.arena, row, sizeof *row);
    if (item == NULL) {
        return ctx_nomem(m->b->cx, sizeof *row);
    }
    item->name = name;
    if (action != NULL || change->kind == without) {
        TRY(hide(m->b, action, version == OLD ? "INSERT" : "DELETE", item));
    }
    return PUSH(m->b, &m->s->names, ((ScopeEntry){.item = item, .table_visible = true}));
}

/* The row that an item of the list renames (parse/tokens.h), or VERSIONS. */
static int renamed_by(const AstNode *item)
{
    const AstNode *value = AST_CAST(item, ResTarget, RES_TARGET)->value;
    const AstNames *names = value->tag == AST_COLUMN_REF ? &((const AstColumnRef *)value)->names : NULL;
    if (names == NULL || names->count != 2 || names->items[0].len > 0) {
        return VERSIONS;
    }
    return str_eq(names->items[1], str_from(NAMES[OLD])) ? OLD : NEW;
}

bool modify_renames_rows(const AstList *returning)
{
    return returning->count > 0 && renamed_by(returning->items[0]) != VERSIONS;
}

/* Takes the options of RETURNING WITH off the list, and adds their rows. */
static Status add_aliases(Modify *m, RangeItem *row, AstList *io_list, RangeItem *out_aliased[VERSIONS])
{
    for (; modify_renames_rows(io_list); io_list->items++, io_list->count--) {
        const AstResTarget *option = AST_CAST(io_list->items[0], ResTarget, RES_TARGET);
        const int version = renamed_by(&option->node);
        ASSERT(version != VERSIONS);
        if (is_taken(m->s, option->name.p)) {
            return bind_error(m->b, option->node.location, ST_DUPLICATE_ALIAS,
                              "table name \"%s\" specified more than once", option->name.p);
        }
        if (m->b->notes != NULL && is_taken(m->s, NAMES[version])) {
            return bind_unsupported(m->b, option->node.location, "a stored RETURNING WITH beside another old or new");
        }
        TRY(add_version(m, version, option->name.p, row));
        out_aliased[version] = m->s->names.v[m->s->names.n - 1].item;
    }
    return ST_OK;
}

static Status add_names(Modify *m, RangeItem *row, AstList *list, RangeItem *out_aliased[VERSIONS])
{
    Named named = {.b = m->b};
    for (uint32_t i = 0; i < m->s->names.n; i++) {
        if (m->s->names.v[i].item == m->target) {
            m->s->names.v[i].item = row;
        }
    }
    if (m->views == NULL) { /* a view has no system columns */
        modify_show_system_columns(m, row);
    }
    for (uint32_t i = 0; i < list->count; i++) {
        TRY(note_name(&named, list->items[i]));
    }
    TRY(m->l->u.modify.kind == LOGICAL_MERGE && list->count > 0 ? deliver_action(m, &m->s->merge_action) : ST_OK);
    TRY(add_aliases(m, row, list, out_aliased));
    for (int v = OLD; v < VERSIONS; v++) {
        if (out_aliased[v] == NULL && named.version[v] && !named.is_variable[v] && !is_taken(m->s, NAMES[v])) {
            TRY(add_version(m, v, NAMES[v], row));
        }
    }
    return ST_OK;
}

Status modify_returning(Modify *m, RangeItem *row, const AstList *list, Rows *out)
{
    Binder *b = m->b;
    Targets t = {0};
    AstList targets = *list;
    RangeItem *aliased[VERSIONS] = {0};
    TRY(add_names(m, row, &targets, aliased));
    TRY(bind_targets(b, m->s, &targets, PLACE_RETURNING, &t));
    for (int v = OLD; v < VERSIONS; v++) {
        if (aliased[v] != NULL) { /* stored text has no WITH */
            aliased[v]->name = NAMES[v];
        }
    }
    if (t.n > ROW_COLUMNS_MAX) {
        return bind_error(b, -1, ST_TOO_MANY_COLUMNS, "number of columns (%u) exceeds limit (%d)", t.n,
                          ROW_COLUMNS_MAX);
    }
    LogicalColumn *columns = ARENA_ARRAY(b->c.b.arena, LogicalColumn, t.n + 1u);
    const Expr **exprs = ARENA_ARRAY(b->c.b.arena, const Expr *, t.n + 1u);
    if (columns == NULL || exprs == NULL) {
        return ctx_nomem(b->cx, t.n * sizeof *columns);
    }
    for (uint32_t i = 0; i < t.n; i++) {
        TRY(coerce_known(&b->c, t.v[i].expr, &exprs[i]));
        t.v[i].expr = exprs[i];
        columns[i] = (LogicalColumn){
            .type = exprs[i]->type, .name = t.v[i].name, .table = t.v[i].table, .attribute = t.v[i].attribute};
        TRY(bind_new_column(b, NULL, NULL, t.v[i].name, &columns[i].id));
        TRY(record_fields_of(b, exprs[i], &b->owners.v[columns[i].id].fields));
    }
    m->l->columns = (LogicalColumns){columns, t.n};
    m->l->u.modify.returning = (LogicalExprs){exprs, t.n};
    *out = (Rows){.root = m->l, .columns = columns, .n = t.n};
    return b->notes != NULL ? note_select(b, m->s, &t, NULL, NULL) : ST_OK;
}

Status bind_merge_action(Binder *b, const Scope *s, int32_t location, const Expr **out)
{
    while (s != NULL && s->merge_action == NULL) {
        s = s->parent;
    }
    return s != NULL ? expr_column(&b->c.b, s->merge_action->u.column, &s->merge_action->type, location, out)
                     : bind_error(b, location, ST_SYNTAX_ERROR,
                                  "MERGE_ACTION() can only be used in the RETURNING list of a MERGE command");
}
