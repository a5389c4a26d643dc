/*
 * catalog/objects/rule.c: the rows of users' rules in pg_rewrite (see rule.h).
 */
#include "catalog/objects/rule.h"

#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/objects/user_trigger.h"
#include "catalog/shard/oid_tape.h"

static STATUS read_part(Ctx *cx, Arena *arena, const HeapValue *value, const char **out)
{
    *out = NULL;
    return str_eq(cat_get_str(value), STR_LIT(RULE_NOTHING)) ? ST_OK : cat_copy_text(cx, arena, value, out);
}

bool rule_is_bound(const CatRule *rule)
{
    const char *text = rule->actions != NULL ? rule->actions : rule->condition;
    return text == NULL || strncmp(text, RULE_BOUND_MARK, sizeof RULE_BOUND_MARK - 1) == 0;
}

Status rule_of_row(Ctx *cx, Arena *arena, const HeapValue *row, CatRule *out_rule)
{
    *out_rule = (CatRule){.oid = cat_get_oid(&row[pg_rewrite_oid]),
                          .event = (char)row[pg_rewrite_ev_type].u8,
                          .enabled = (char)row[pg_rewrite_ev_enabled].u8,
                          .is_instead = row[pg_rewrite_is_instead].u8 != 0};
    TRY(cat_copy_text(cx, arena, &row[pg_rewrite_rulename], &out_rule->name));
    TRY(read_part(cx, arena, &row[pg_rewrite_ev_qual], &out_rule->condition));
    return read_part(cx, arena, &row[pg_rewrite_ev_action], &out_rule->actions);
}

Status catalog_store_rule(Ctx *cx, CatView *v, Oid relation, const CatRow *replaced, CatRule *io_rule)
{
    ASSERT(io_rule->event != RULE_SELECT);
    if (replaced->values != NULL) {
        io_rule->oid = cat_get_oid(&replaced->values[pg_rewrite_oid]);
        io_rule->enabled = (char)replaced->values[pg_rewrite_ev_enabled].u8;
    } else {
        TRY(catalog_draw_oid(cx, v, &io_rule->oid));
    }
    const HeapValue row[] = {cat_oid(io_rule->oid),
                             cat_text(io_rule->name),
                             cat_oid(relation),
                             cat_char(io_rule->event),
                             cat_char(io_rule->enabled),
                             cat_bool(io_rule->is_instead),
                             cat_text(io_rule->condition != NULL ? io_rule->condition : RULE_NOTHING),
                             cat_text(io_rule->actions != NULL ? io_rule->actions : RULE_NOTHING)};
    TRY(catalog_set_relation(cx, v, relation, pg_class_relhasrules, cat_bool(true)));
    return replaced->values != NULL ? cat_update(cx, v, CAT_pg_rewrite, replaced, row)
                                    : cat_insert(cx, v, CAT_pg_rewrite, row);
}

Status rules_load(Ctx *cx, CatView *v, Arena *arena, CatRelation *rel)
{
    CatRowSet set;
    const HeapValue key = cat_oid(rel->oid);
    TRY(cat_find(cx, v, pg_rewrite_rel_rulename_index, &key, 1, &set));
    CatRule *rules = ARENA_ARRAY(arena, CatRule, set.n + 1U);
    if (rules == NULL) {
        return ctx_nomem(cx, set.n * sizeof *rules);
    }
    for (uint32_t i = 0; i < set.n; i++) {
        if (set.rows[i].values[pg_rewrite_ev_type].u8 != RULE_SELECT) {
            TRY(rule_of_row(cx, arena, set.rows[i].values, &rules[rel->n_rules++]));
        }
    }
    rel->rules = rules;
    return ST_OK;
}
