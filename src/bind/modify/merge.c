/*
 * bind/modify/merge.c: MERGE.
 *
 * Key idea: the source is joined with the target, and each WHEN clause is an INSERT, UPDATE or DELETE without a child of its own, over the
 * columns of that join. The join keeps the rows of a side that have no match only where a clause is about them.
 *
 * The target is the last of the scope's names, so that the source and WHEN NOT MATCHED, which must not see it, have just one name less.
 * NOT MATCHED BY SOURCE sees that name alone.
 */
#include "bind/modify/modify_int.h"
#include "bind/range/row_security.h"

static const AstMergeWhen *when_at(const AstMergeStmt *q, uint32_t i)
{
    return AST_CAST(q->whens.items[i], MergeWhen, MERGE_WHEN);
}

static Status check_form(Binder *b, const AstMergeStmt *q)
{
    bool ended[3] = {false}; /* by `match` */
    if (q->with != NULL && q->with->recursive) {
        return bind_error(b, -1, ST_SYNTAX_ERROR, "WITH RECURSIVE is not supported for MERGE statement");
    }
    for (uint32_t i = 0; i < q->whens.count; i++) {
        const AstMergeWhen *w = when_at(q, i);
        TRY(w->match == AST_MERGE_NO_SOURCE ? bind_require_format(b, "NOT MATCHED BY SOURCE") : ST_OK);
        if (ended[w->match]) {
            return bind_error(b, -1, ST_SYNTAX_ERROR,
                              "unreachable WHEN clause specified after unconditional WHEN clause");
        }
        ended[w->match] = w->condition == NULL;
    }
    return ST_OK;
}

/* Those of all clauses, whether rows come to them or not. DO NOTHING needs one, too: or anybody could lock the table and count its rows. */
static AclMode privileges_needed(const AstMergeStmt *q)
{
    AclMode want = 0;
    for (uint32_t i = 0; i < q->whens.count; i++) {
        switch (when_at(q, i)->command) {
        case AST_CMD_INSERT: want |= ACL_INSERT; break;
        case AST_CMD_UPDATE: want |= ACL_UPDATE; break;
        case AST_CMD_DELETE: want |= ACL_DELETE; break;
        default: want |= ACL_SELECT; break;
        }
    }
    return want;
}

/* The tables of a join are not asked: their names are ambiguous only where they are used. */
static Status check_source_name(Modify *m, const AstNode *source)
{
    if (source->tag == AST_JOIN_EXPR && ((const AstJoinExpr *)source)->alias == NULL) {
        return ST_OK;
    }
    const char *name = m->s->names.v[m->s->names.n - 1].item->name;
    if (name == NULL || strcmp(name, m->target->name) != 0) {
        return ST_OK;
    }
    Status st = bind_error(m->b, -1, ST_DUPLICATE_ALIAS, "name \"%s\" specified more than once", name);
    err_detail(m->b->cx->err, "The name is used both as MERGE target table and data source.");
    return st;
}

static LogicalJoinKind join_kind(const AstMergeStmt *q)
{
    bool keeps[3] = {false}; /* by `match` */
    for (uint32_t i = 0; i < q->whens.count; i++) {
        keeps[when_at(q, i)->match] |= when_at(q, i)->command != AST_CMD_NOTHING;
    }
    return keeps[AST_MERGE_NO_SOURCE]   ? (keeps[AST_MERGE_NO_TARGET] ? LOGICAL_FULL : LOGICAL_RIGHT)
           : keeps[AST_MERGE_NO_TARGET] ? LOGICAL_LEFT
                                        : LOGICAL_INNER;
}

/* *out_has_row: has this side of an outer join a row? */
static Status watch_side(Modify *m, Logical **side, const Expr **out_has_row)
{
    RangeItem *item = ARENA_NEW(m->b->c.b.arena, RangeItem);
    if (item == NULL) {
        return ctx_nomem(m->b->cx, sizeof *item);
    }
    *item = (RangeItem){.side = side, .nullable = true};
    TRY(bind_witness(m->b, m->s, item));
    return expr_null_test(&m->b->c.b, item->witness, true, out_has_row);
}

/* What the views ask of a row; *out_conditions as of modify_over_views. */
static Status over_views(Modify *m, RangeItem *row, RangeItem **out_seen, const Expr ***out_conditions)
{
    *out_conditions = ARENA_ARRAY(m->b->c.b.arena, const Expr *, modify_views(m) + 1u);
    return *out_conditions != NULL ? modify_over_views(m, row, m->target->name, out_seen, *out_conditions)
                                   : ctx_nomem(m->b->cx, sizeof **out_conditions);
}

/* The views have filtered the target, but not the newer version of a row that another transaction has changed since. */
static Status still_in_views(Modify *m, const Expr **io_condition)
{
    const Expr **conditions = NULL;
    RangeItem *seen = NULL;
    TRY(m->views != NULL ? over_views(m, m->table, &seen, &conditions) : ST_OK);
    for (uint32_t i = 0; conditions != NULL && i < modify_views(m); i++) {
        const Expr *both[2] = {conditions[i], *io_condition};
        TRY(both[0] != NULL ? expr_and(&m->b->c.b, both, both[1] != NULL ? 2 : 1, io_condition) : ST_OK);
    }
    return ST_OK;
}

static Status join_source(Modify *m, const AstMergeStmt *q, Logical *scan, LogicalMerge *merge)
{
    Binder *b = m->b;
    AstNode *item = q->source;
    Logical *source = NULL, *join = NULL;
    const Expr *tid;
    bool found;
    TRY(bind_from(b, m->s, &(AstList){&item, 1}, &source));
    TRY(check_source_name(m, item));
    TRY(bind_logical(b, LOGICAL_JOIN, source, scan, &join));
    m->l->left = join;
    join->u.join.kind = join_kind(q);
    if ((join->u.join.kind == LOGICAL_RIGHT || join->u.join.kind == LOGICAL_FULL) && b->notes == NULL) {
        TRY(bind_join_side(b, &m->s->names, &join->left, true));
        TRY(watch_side(m, &join->left, &merge->has_source));
    }
    ScopeEntry e = {.item = m->target, .table_visible = true, .columns_visible = true};
    TRY(PUSH(b, &m->s->names, e));
    if (logical_changes_by_address(LOGICAL_MERGE, m->rel)) {
        TRY(scope_system_column(b, m->s, m->table, SYSTEM_ROW, -1, &tid, &found));
        m->l->u.modify.row = tid->u.column;
    }
    TRY(bind_condition(b, m->s, q->on, PLACE_JOIN_ON, "JOIN/ON", &join->u.join.condition));
    TRY(note_part(b, q->on, join->u.join.condition));
    return still_in_views(m, &join->u.join.condition);
}

/* The row that the actions write. */
typedef struct NewRow {
    RangeItem *item;
    const Expr **view_conditions;
    BIND_VEC(LogicalModify *) writers;
} NewRow;

static Status bind_action(const Modify *merge, const AstMergeWhen *w, NewRow *row, const LogicalModify **out)
{
    Modify m = *merge;
    ASSERT(m.set.cap == 0);
    TRY(bind_logical(m.b, LOGICAL_MODIFY, NULL, NULL, &m.l));
    LogicalModify *action = &m.l->u.modify;
    *action = (LogicalModify){.kind = LOGICAL_DELETE, .relation = m.rel, .row_columns = merge->l->u.modify.row_columns};
    if (w->command != AST_CMD_DELETE) {
        bool inserts = w->command == AST_CMD_INSERT;
        action->kind = inserts ? LOGICAL_INSERT : LOGICAL_UPDATE;
        TRY(inserts ? modify_insert_row(&m, &w->targets, &w->values, w->overriding) : modify_set(&m, &w->targets));
        if (m.b->notes == NULL) {
            TRY(modify_generated(&m, row->item, inserts));
            TRY(modify_checks(&m, row->item, row->view_conditions));
            TRY(PUSH(m.b, &row->writers, action));
        }
        action->set = m.set.v;
        action->n_set = m.set.n;
    }
    TRY(m.rel->kind == 'v' && action->kind != LOGICAL_INSERT ? modify_put_old_row(&m) : ST_OK);
    *out = action;
    return ST_OK;
}

static Status bind_when(Modify *m, const AstMergeWhen *w, NewRow *row, LogicalWhen *out)
{
    out->matched = w->match != AST_MERGE_NO_TARGET;
    out->no_source = w->match == AST_MERGE_NO_SOURCE;
    TRY(bind_condition(m->b, m->s, w->condition, PLACE_MERGE_WHEN, "WHEN", &out->condition));
    TRY(note_part(m->b, w->condition, out->condition));
    TRY(out->no_source ? still_in_views(m, &out->condition) : ST_OK);
    TRY(w->command != AST_CMD_NOTHING ? bind_action(m, w, row, &out->action) : ST_OK);
    if (w->command != AST_CMD_UPDATE && w->command != AST_CMD_DELETE) {
        return ST_OK;
    }
    const AclMode mode = w->command == AST_CMD_UPDATE ? ACL_UPDATE : ACL_DELETE;
    return row_security_guard_merge(m->b, (SecuredRow){m->table, m->table}, mode, &out->condition);
}

/* Once all else is bound: the policies of SELECT judge a new row only if the statement reads its target. */
static Status check_policies(Modify *m, const NewRow *row, bool returns)
{
    const bool reads = (m->b->wanted.v[m->table->held] & ACL_SELECT) != 0;
    for (uint32_t i = 0; i < row->writers.n; i++) {
        const bool inserts = row->writers.v[i]->kind == LOGICAL_INSERT;
        TRY(row_security_check(m->b, (SecuredRow){m->table, row->item}, inserts ? ACL_INSERT : ACL_UPDATE,
                               reads && (!inserts || returns), row->writers.v[i]));
    }
    return ST_OK;
}

static Status bind_clauses(Modify *m, const AstMergeStmt *q, LogicalWhen *whens, Rows *out)
{
    const ScopeEntries all = m->s->names;
    NewRow row = {0};
    RangeItem *seen = NULL;
    ASSERT(all.v[all.n - 1].item == m->target);
    TRY(modify_row(m, m->target->name, &m->l->u.modify.row_columns, &row.item));
    TRY(m->b->notes == NULL ? modify_members(m) : ST_OK);
    if (m->views != NULL) {
        modify_show_system_columns(m, row.item);
    }
    TRY(over_views(m, row.item, &seen, &row.view_conditions));
    for (uint32_t i = 0; i < q->whens.count; i++) {
        const AstMergeWhen *w = when_at(q, i);
        m->s->names = w->match == AST_MERGE_NO_SOURCE ? (ScopeEntries){&all.v[all.n - 1], 1, 1} : all;
        m->s->names.n -= w->match == AST_MERGE_NO_TARGET;
        TRY(bind_when(m, w, &row, &whens[i]));
    }
    m->s->names = all;
    TRY(modify_returning(m, m->b->notes != NULL ? m->target : seen, &q->returning, out));
    return check_policies(m, &row, q->returning.count > 0);
}

/* The rows of a view with INSTEAD OF triggers have no addresses that would tell a match, so each clause's condition tells it. */
static Status match_by_conditions(Modify *m, LogicalWhen *whens, uint32_t n)
{
    const ExprBuilder *b = &m->b->c.b;
    const Expr *has_target = NULL;
    TRY(watch_side(m, &m->l->left->right, &has_target));
    for (LogicalWhen *w = whens; w < whens + n; w++) {
        const Expr *arms[3] = {has_target};
        TRY(w->condition == NULL ? expr_const_bool(b, true, &w->condition) : ST_OK);
        arms[w->matched ? 1 : 2] = w->condition;
        TRY(expr_const_bool(b, false, &arms[w->matched ? 2 : 1]));
        TRY(expr_case(b, false, arms, ARRAY_LEN(arms), -1, &w->condition));
    }
    return ST_OK;
}

Status bind_merge(Binder *b, Scope *parent, const AstMergeStmt *q, Rows *out)
{
    Modify m;
    Logical *scan = NULL;
    LogicalMerge *merge = ARENA_NEW(b->c.b.arena, LogicalMerge);
    LogicalWhen *whens = ARENA_ARRAY(b->c.b.arena, LogicalWhen, q->whens.count);
    if (merge == NULL || whens == NULL) {
        return ctx_nomem(b->cx, q->whens.count * sizeof *whens);
    }
    TRY(check_form(b, q));
    TRY(modify_start(&m, b, parent, q->with, q->relation, privileges_needed(q), LOGICAL_MERGE, &scan));
    TRY(m.views != NULL || m.rel->kind == 'v' ? bind_require_format(b, "MERGE into a view") : ST_OK);
    *merge = (LogicalMerge){.alias = m.target->name, .whens = whens, .n_whens = q->whens.count};
    m.l->u.modify.relation = m.rel;
    m.l->u.modify.merge = merge;
    TRY(join_source(&m, q, scan, merge));
    TRY(bind_clauses(&m, q, whens, out));
    return m.rel->kind == 'v' && b->notes == NULL ? match_by_conditions(&m, whens, q->whens.count) : ST_OK;
}
