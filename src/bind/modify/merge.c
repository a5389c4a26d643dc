/*
 * bind/modify/merge.c: MERGE.
 *
 * Key idea: the source is joined with the target, and each WHEN clause is an INSERT, UPDATE or DELETE without a child of its own, over the
 * columns of that join. The join is an outer one only where a clause inserts.
 *
 * The target is the last of the scope's names, so that the source and WHEN NOT MATCHED, which must not see it, have just one name less.
 */
#include "bind/modify/modify_int.h"
#include "bind/row_security.h"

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
        if (w->match == AST_MERGE_NO_SOURCE || q->returning.count > 0) {
            return bind_unsupported(b, -1, "MERGE with RETURNING or NOT MATCHED BY SOURCE");
        }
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

static Status join_source(Modify *m, const AstMergeStmt *q, Logical *scan, LogicalJoinKind kind)
{
    Binder *b = m->b;
    AstNode *item = q->source;
    Logical *source = NULL;
    const Expr *tid;
    bool found;
    TRY(bind_from(b, m->s, &(AstList){&item, 1}, &source));
    TRY(check_source_name(m, item));
    ScopeEntry e = {.item = m->target, .table_visible = true, .columns_visible = true};
    TRY(PUSH(b, &m->s->names, e));
    TRY(scope_system_column(b, m->s, m->table, SYSTEM_ROW, -1, &tid, &found));
    m->l->u.modify.row = tid->u.column;
    TRY(bind_logical(b, LOGICAL_JOIN, source, scan, &m->l->left));
    m->l->left->u.join.kind = kind;
    return bind_condition(b, m->s, q->on, PLACE_JOIN_ON, "JOIN/ON", &m->l->left->u.join.condition);
}

static Status bind_action(const Modify *merge, const AstMergeWhen *w, RangeItem *row, const LogicalModify **out)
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
        TRY(modify_generated(&m, row, inserts));
        TRY(modify_checks(&m, row, NULL));
        TRY(row_security_check(m.b, (SecuredRow){m.table, row}, inserts ? ACL_INSERT : ACL_UPDATE, !inserts, action));
        action->set = m.set.v;
        action->n_set = m.set.n;
    }
    *out = action;
    return ST_OK;
}

static Status bind_whens(Modify *m, const AstMergeStmt *q, LogicalWhen *out)
{
    const uint32_t n_names = m->s->names.n;
    RangeItem *row;
    ASSERT(m->s->names.v[n_names - 1].item == m->target);
    TRY(modify_row(m, m->target->name, &m->l->u.modify.row_columns, &row));
    TRY(modify_members(m));
    for (uint32_t i = 0; i < q->whens.count; i++) {
        const AstMergeWhen *w = when_at(q, i);
        m->s->names.n = w->match == AST_MERGE_MATCHED ? n_names : n_names - 1;
        out[i].matched = w->match == AST_MERGE_MATCHED;
        TRY(bind_condition(m->b, m->s, w->condition, PLACE_MERGE_WHEN, "WHEN", &out[i].condition));
        TRY(w->command != AST_CMD_NOTHING ? bind_action(m, w, row, &out[i].action) : ST_OK);
        if (w->command == AST_CMD_UPDATE || w->command == AST_CMD_DELETE) {
            const AclMode mode = w->command == AST_CMD_UPDATE ? ACL_UPDATE : ACL_DELETE;
            TRY(row_security_guard_merge(m->b, (SecuredRow){m->table, m->table}, mode, &out[i].condition));
        }
    }
    return ST_OK;
}

Status bind_merge(Binder *b, const AstMergeStmt *q, Rows *out)
{
    Modify m;
    Logical *scan = NULL;
    const AclMode want = privileges_needed(q);
    LogicalMerge *merge = ARENA_NEW(b->c.b.arena, LogicalMerge);
    LogicalWhen *whens = ARENA_ARRAY(b->c.b.arena, LogicalWhen, q->whens.count);
    if (merge == NULL || whens == NULL) {
        return ctx_nomem(b->cx, q->whens.count * sizeof *whens);
    }
    TRY(check_form(b, q));
    TRY(modify_start(&m, b, NULL, q->with, q->relation, want, LOGICAL_MERGE, &scan));
    TRY(join_source(&m, q, scan, want & ACL_INSERT ? LOGICAL_LEFT : LOGICAL_INNER));
    TRY(bind_whens(&m, q, whens));
    *merge = (LogicalMerge){.alias = m.target->name, .whens = whens, .n_whens = q->whens.count};
    m.l->u.modify.relation = m.rel;
    m.l->u.modify.merge = merge;
    *out = (Rows){.root = m.l};
    return ST_OK;
}
