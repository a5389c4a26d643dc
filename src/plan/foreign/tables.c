/*
 * plan/foreign/tables.c: the foreign tables of a statement: their wrappers, roles and sizes.
 */
#include <math.h>

#include "bind/range/hierarchy.h"
#include "plan/foreign/foreign_int.h"

/*
 * A table that has not been analyzed counts as large. A join then hashes its other side and sends the keys, which costs
 * little if the guess is wrong.
 */
enum { UNKNOWN_ROWS = 100000 };

Status foreign_column(const ExprBuilder *b, const CatRelation *rel, int16_t attribute, const Expr **out_column)
{
    ASSERT(attribute > 0 || attribute == ATTRIBUTE_CTID || attribute == ATTRIBUTE_TABLEOID);
    const ValueType type = attribute > 0 ? rel->columns[attribute - 1].value_type
                                         : value_type_of(attribute == ATTRIBUTE_CTID ? OID_TID : OID_OID);
    return expr_column(b, (ColumnId)(attribute + FOREIGN_COLUMN_BASE), &type, -1, out_column);
}

Status foreign_may_change(Ctx *cx, const ForeignRelation *relation, LogicalModifyKind kind)
{
    static const char *const verbs[] = {"insert into", "update", "delete from"};
    ASSERT(kind < ARRAY_LEN(verbs));
    if (relation->wrapper->may_change == NULL) {
        return err_set(cx->err, ST_FEATURE_NOT_SUPPORTED, "cannot %s foreign table \"%s\"", verbs[kind],
                       relation->rel->name);
    }
    return relation->wrapper->may_change(cx, relation, kind);
}

Status foreign_role_of_target(Ctx *cx, const LogicalStatement *s, const CatRelation *target, Oid current, Oid *out_role)
{
    Oid found = 0;
    for (uint32_t i = 0; i < s->n_relations; i++) {
        const Oid role = s->as[i] != 0 ? s->as[i] : current;
        if (s->relations[i]->oid != target->oid || (s->wanted[i] & (ACL_INSERT | ACL_UPDATE | ACL_DELETE)) == 0) {
            continue;
        }
        if (found != 0 && found != role) {
            return err_set(cx->err, ST_FEATURE_NOT_SUPPORTED,
                           "a statement cannot change or lock \"%s\" with the user mappings of two roles",
                           target->name);
        }
        found = role;
    }
    *out_role = found;
    return ST_OK;
}

static Status learn(const Planner *p, const CatRelation *rel, Oid role, ForeignTableFacts *out)
{
    if (p->statistics == NULL || p->statistics->describe_foreign == NULL) {
        return err_set(p->cx->err, ST_FEATURE_NOT_SUPPORTED, "foreign table \"%s\" cannot be read here", rel->name);
    }
    TRY(p->statistics->describe_foreign(p->cx, p->foreign->arena, rel, role, &out->relation));
    out->estimate = (ForeignEstimate){.table_rows = rel->stat_rows >= 0 ? (double)rel->stat_rows : UNKNOWN_ROWS,
                                      .startup_cost = COST_FOREIGN_QUERY,
                                      .row_cost = COST_FOREIGN_ROW};
    TRY(out->relation.wrapper->estimate(p->cx, &out->relation, &out->estimate));
    out->estimate.table_rows = fmax(1, out->estimate.table_rows);
    return ST_OK;
}

static const ForeignTableFacts *known_facts(const Planner *p, uint64_t key)
{
    uint64_t found = 0;
    return u64map_get(&p->foreign->known, key, &found) ? (const ForeignTableFacts *)(uintptr_t)found : NULL;
}

Status foreign_table_facts(const Planner *p, const CatRelation *rel, Oid role, const ForeignTableFacts **out_facts)
{
    const uint64_t key = (uint64_t)role << 32 | rel->oid;
    p->foreign->is_used = true;
    *out_facts = known_facts(p, key);
    if (*out_facts != NULL) {
        return ST_OK;
    }
    ForeignTableFacts *facts = ARENA_NEW(p->foreign->arena, ForeignTableFacts);
    if (facts == NULL) {
        return plan_nomem(p);
    }
    TRY(learn(p, rel, role, facts));
    *out_facts = facts;
    return u64map_put(&p->foreign->known, key, (uintptr_t)facts) ? ST_OK : plan_nomem(p);
}

/* The role of the first FROM item that names the table. A partition or child is not named, and has no role of its own. */
static bool find_role(const LogicalStatement *s, const CatRelation *rel, Oid *out_role)
{
    for (uint32_t i = 0; !rel->is_partition && i < s->n_relations; i++) {
        if (s->relations[i] == rel && s->wanted[i] != 0) {
            *out_role = s->as[i];
            return true;
        }
    }
    return false;
}

void foreign_table_size(const Planner *p, const CatRelation *rel, double *out_pages, double *out_rows)
{
    const ForeignTableFacts *facts = NULL;
    Oid role = 0;
    if (p->foreign != NULL && *p->failed == ST_OK && find_role(p->plan->statement, rel, &role)) {
        *p->failed = foreign_table_facts(p, rel, role, &facts);
    }
    *out_rows = facts != NULL         ? facts->estimate.table_rows
                : rel->stat_rows >= 0 ? (double)rel->stat_rows
                                      : UNKNOWN_ROWS;
    *out_pages = ceil(*out_rows / FOREIGN_ROWS_OF_PAGE);
}
