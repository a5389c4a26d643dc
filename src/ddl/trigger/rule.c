/*
 * ddl/trigger/rule.c: CREATE, ALTER and DROP RULE.
 *
 * bind/stored/change.h tells how a rule is stored.
 */
#include "catalog/objects/rule.h"

#include "bind/stored/change.h"
#include "catalog/upgrade/features.h"
#include "ddl/routine/named.h"
#include "ddl/trigger/table_part.h"
#include "parse/parse.h"

static const TablePart RULE_PART = {&RULE_CLASS, "rule", pg_rewrite_rel_rulename_index, pg_rewrite_ev_class};

/* ---- the class ---- */

static Status lookup(Ddl *d, AstObjectKind kind, const AstNode *name, bool missing_ok, Oid *out_oid)
{
    (void)kind;
    return table_part_lookup(d, &RULE_PART, name, missing_ok, out_oid);
}

static Status lock(Ddl *d, Oid oid, LockMode mode)
{
    return table_part_lock(d, &RULE_PART, oid, mode);
}

static Status must_own(Ddl *d, const HeapValue *row)
{
    return table_part_must_own(d, &RULE_PART, row);
}

static Status invalidate(Ddl *d, const HeapValue *row)
{
    return table_part_invalidate(d, &RULE_PART, row);
}

static Status exists_already(Ddl *d, const CatRelation *rel, Str name)
{
    return ddl_fail(d, -1, ST_DUPLICATE_OBJECT, "rule \"%s\" for relation \"%s\" already exists", name.p, rel->name);
}

static Status check_name(Ddl *d, const HeapValue *row, Str name, Oid schema)
{
    const CatRelation *rel = NULL;
    CatRow other;
    (void)schema;
    if (row[pg_rewrite_ev_type].u8 == RULE_SELECT || str_eq(name, STR_LIT("_RETURN"))) {
        return ddl_fail(d, -1, ST_INVALID_OBJECT_DEFINITION, "renaming an ON SELECT rule is not allowed");
    }
    TRY(ddl_again(d, cat_get_oid(&row[pg_rewrite_ev_class]), &rel));
    TRY(table_part_find(d, &RULE_PART, rel->oid, name, &other));
    return other.values == NULL ? ST_OK : exists_already(d, rel, name);
}

const ObjectClass RULE_CLASS = {.class_id = CLASS_REWRITE,
                                .table = CAT_pg_rewrite,
                                .by_oid = pg_rewrite_oid_index,
                                .kinds = {AST_OBJECT_RULE},
                                .n_kinds = 1,
                                .name = pg_rewrite_rulename,
                                .lookup = lookup,
                                .lock = lock,
                                .must_own = must_own,
                                .check_name = check_name,
                                .invalidate = invalidate};

/* ---- CREATE ---- */

static bool has_returning(const AstNode *action)
{
    return (action->tag == AST_INSERT_STMT && ((const AstInsertStmt *)action)->returning.count > 0) ||
           (action->tag == AST_UPDATE_STMT && ((const AstUpdateStmt *)action)->returning.count > 0) ||
           (action->tag == AST_DELETE_STMT && ((const AstDeleteStmt *)action)->returning.count > 0);
}

static Status check_actions(Ddl *d, const AstRuleStmt *q)
{
    uint32_t n_returning = 0;
    for (uint32_t i = 0; i < q->actions.count; i++) {
        const AstNode *action = q->actions.items[i];
        n_returning += has_returning(action);
        if (action->tag == AST_NOTIFY_STMT && q->where != NULL) {
            return ddl_fail(d, -1, ST_INVALID_OBJECT_DEFINITION,
                            "rules with WHERE conditions can only have SELECT, INSERT, UPDATE, or DELETE actions");
        }
        if (action->tag == AST_UNSUPPORTED ||
            (action->tag == AST_SELECT_STMT && ((const AstSelectStmt *)action)->into != NULL)) {
            return ddl_unsupported(d, action->location, "this action of a rule");
        }
    }
    const char *wrong = n_returning > 1    ? "cannot have multiple RETURNING lists in a rule"
                        : n_returning == 0 ? NULL
                        : q->where != NULL ? "RETURNING lists are not supported in conditional rules"
                        : !q->instead      ? "RETURNING lists are not supported in non-INSTEAD rules"
                                           : NULL;
    return wrong == NULL ? ST_OK : ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "%s", wrong);
}

static Status open_relation(Ddl *d, const AstRuleStmt *q, const CatRelation **out)
{
    if (q->event == AST_CMD_SELECT || str_eq(q->name, STR_LIT("_RETURN"))) {
        const Status st = ddl_unsupported(d, -1, "a rule ON SELECT or with the name \"_RETURN\"");
        err_hint(d->cx->err, "Use CREATE OR REPLACE VIEW.");
        return st;
    }
    TRY(ddl_open_owned(d, q->relation, LOCK_ACCESS_EXCLUSIVE, out));
    if ((*out)->kind == 'm') {
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "rules on materialized views are not supported");
    }
    if ((*out)->kind != 'r' && (*out)->kind != 'v') {
        return ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "relation \"%s\" cannot have rules", (*out)->name);
    }
    TRY(ddl_own_relation(d, *out));
    TRY(ddl_may_run_as_owner(d, *out));
    return feature_require(d->v->catalog, FEATURE_RULES, q->name.p, d->cx->err);
}

static Status append_part(Ddl *d, const char *mark, const BindView *part, const char **io_text)
{
    *io_text =
        *io_text == NULL ? ddl_text(d, "%s%s", mark, part->text.p) : ddl_text(d, "%s; %s", *io_text, part->text.p);
    return *io_text != NULL ? ST_OK : ST_OUT_OF_MEMORY;
}

/* Rules replace no query of a view, so here the columns of their own relation count. */
static Status add_dependencies(Ddl *d, CatAddress rule, const CatRelation *rel, const BindView *parts, uint32_t n)
{
    TRY(object_forget_dependencies(d, rule));
    TRY(catalog_depend(d->cx, d->v, rule, (CatAddress){CLASS_RELATION, rel->oid, 0}, 'a'));
    for (const BindView *part = parts; part < parts + n; part++) {
        TRY(ddl_depends_on_query(d, rule, rel->oid, part));
        for (const CatColumnUse *use = part->uses; use < part->uses + part->n_uses; use++) {
            if (use->table == rel->oid && use->attribute > 0) {
                const CatAddress column = {CLASS_RELATION, rel->oid, use->attribute};
                TRY(catalog_independent(d->cx, d->v, rule, column));
                TRY(catalog_depend(d->cx, d->v, rule, column, 'n'));
            }
        }
    }
    return ST_OK;
}

/* Text that does not bind again would fail each statement on the relation, and each dump. */
static Status check_readable(Ddl *d, const CatRelation *rel, const CatRule *rule)
{
    StrBuf shown;
    strbuf_init(&shown, d->cx->budget);
    BindEnv env = d->bind;
    env.text = NULL;
    const Status st = bind_rule_shown(d->cx, &env, rel->oid, rule, false, &shown);
    strbuf_done(&shown);
    return st;
}

static Status store(Ddl *d, const AstRuleStmt *q, const CatRelation *rel, const CatRow *replaced, bool was_named)
{
    const bool is_bound = feature_is_active(d->v->catalog, FEATURE_BOUND_WRITES);
    const uint32_t first_action = q->where != NULL, n_parts = first_action + q->actions.count;
    BindView *parts = ARENA_ARRAY(d->cx->arena, BindView, n_parts + 1U);
    CatRule rule = {.name = q->name.p,
                    .event = q->event == AST_CMD_INSERT   ? RULE_INSERT
                             : q->event == AST_CMD_UPDATE ? RULE_UPDATE
                                                          : RULE_DELETE,
                    .enabled = TRIGGER_ON_ORIGIN,
                    .is_instead = q->instead};
    if (parts == NULL) {
        return ctx_nomem(d->cx, n_parts * sizeof *parts);
    }
    for (uint32_t i = 0; i < n_parts; i++) {
        const RulePart part = {
            .rule = q, .action = i >= first_action ? q->actions.items[i - first_action] : NULL, .was_named = was_named};
        TRY(bind_rule_part(d->cx, &d->bind, &part, is_bound, &parts[i]));
        TRY(append_part(d, is_bound ? RULE_BOUND_MARK : "", &parts[i],
                        i >= first_action ? &rule.actions : &rule.condition));
    }
    TRY(replaced->values != NULL && !q->replace ? exists_already(d, rel, q->name) : ST_OK);
    TRY(check_readable(d, rel, &rule));
    TRY(catalog_store_rule(d->cx, d->v, rel->oid, replaced, &rule));
    return add_dependencies(d, (CatAddress){CLASS_REWRITE, rule.oid, 0}, rel, parts, n_parts);
}

Status ddl_create_rule(Ddl *d, const AstRuleStmt *q)
{
    const CatRelation *rel = NULL;
    CatRow same;
    TRY(open_relation(d, q, &rel));
    ASSERT(rel != NULL);
    TRY(check_actions(d, q));
    TRY(table_part_find(d, &RULE_PART, rel->oid, q->name, &same));
    return store(d, q, rel, &same, false);
}

/* The rule keeps its actions and their order, so statements on the relation go on meanwhile. */
Status rule_bind_named(Ddl *d, const CatRow *row)
{
    const CatRelation *rel = NULL;
    AstStmtList *list = NULL;
    CatRule rule;
    TRY(rule_of_row(d->cx, d->cx->arena, row->values, &rule));
    TRY(ddl_again(d, cat_get_oid(&row->values[pg_rewrite_ev_class]), &rel));
    const char *text =
        ddl_text(d, "CREATE OR REPLACE RULE r AS ON INSERT TO t %s %s DO (%s)", rule.condition != NULL ? "WHERE" : "",
                 rule.condition != NULL ? rule.condition : "", rule.actions != NULL ? rule.actions : "");
    TRY(text != NULL ? parse_sql(&parse_stored, d->cx, text, strlen(text), &list) : ST_OUT_OF_MEMORY);
    AstRuleStmt *q = AST_CAST(list->items[0].stmt, RuleStmt, RULE_STMT);
    q->name = str_from(rule.name);
    q->event = bind_rule_command(&rule);
    q->instead = rule.is_instead;
    q->relation->name = str_from(rel->name);
    TRY(ddl_schema_text(d, rel->schema, &q->relation->schema));
    TRY(ddl_open(d, q->relation, LOCK_SHARE_UPDATE_EXCLUSIVE, &rel));
    return store(d, q, rel, row, true);
}

/* ---- ALTER TABLE ---- */

Status ddl_enable_rule(Ddl *d, const CatRelation *rel, const AstAlterTableCmd *cmd)
{
    const char enabled = cmd->kind == AST_ALTER_ENABLE_RULE           ? TRIGGER_ON_ORIGIN
                         : cmd->kind == AST_ALTER_ENABLE_ALWAYS_RULE  ? TRIGGER_ALWAYS
                         : cmd->kind == AST_ALTER_ENABLE_REPLICA_RULE ? TRIGGER_ON_REPLICA
                                                                      : TRIGGER_DISABLED;
    CatRow row;
    TRY(table_part_find(d, &RULE_PART, rel->oid, cmd->name, &row));
    if (row.values == NULL) {
        return ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "rule \"%s\" for relation \"%s\" does not exist", cmd->name.p,
                        rel->name);
    }
    return object_set(d, &RULE_CLASS, &row, &(CatSet){pg_rewrite_ev_enabled, cat_char(enabled)}, 1);
}
