/*
 * catalog/objects/trigger.c: the rows in pg_trigger of foreign keys (see trigger.h).
 */
#include "catalog/objects/trigger.h"

#include <stdio.h>

#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/objects/constraint.h"
#include "catalog/shard/oid_tape.h"

static const struct {
    int16_t event;
    const char *function_suffix;
} kinds[CAT_FK_TRIGGERS] = {
    [CAT_FK_ON_DELETE] = {TRIGGER_DELETE, "del"},
    [CAT_FK_ON_UPDATE] = {TRIGGER_UPDATE, "upd"},
    [CAT_FK_CHECK_INSERT] = {TRIGGER_INSERT, "ins"},
    [CAT_FK_CHECK_UPDATE] = {TRIGGER_UPDATE, "upd"},
};

/* The constraint's action for this trigger; '\0' for the checks. */
static char action_of(const HeapValue *constraint, CatFkTrigger kind)
{
    return kind == CAT_FK_ON_DELETE   ? (char)constraint[pg_constraint_confdeltype].u8
           : kind == CAT_FK_ON_UPDATE ? (char)constraint[pg_constraint_confupdtype].u8
                                      : '\0';
}

static Oid function_of(const HeapValue *constraint, CatFkTrigger kind)
{
    char name[CAT_NAME_MAX + 1];
    const char *verb = "check";
    uint32_t first;
    switch (action_of(constraint, kind)) {
    case 'a': verb = "noaction"; break;
    case 'r': verb = "restrict"; break;
    case 'c': verb = "cascade"; break;
    case 'n': verb = "setnull"; break;
    case 'd': verb = "setdefault"; break;
    default: break;
    }
    (void)snprintf(name, sizeof name, "RI_FKey_%s_%s", verb, kinds[kind].function_suffix);
    const uint32_t n = fn_by_name(str_from(name), &first);
    ASSERT(n == 1);
    return fn_rows[fn_name_index[first]].oid;
}

/* The kind is told by the function's name, since both tables are the same if a table references itself. */
static CatFkTrigger kind_of(const HeapValue *trigger)
{
    static const char check[] = "RI_FKey_check";
    const FnRow *fn = fn_by_oid(cat_get_oid(&trigger[pg_trigger_tgfoid]));
    const bool checks = fn != NULL && strncmp(fn->name, check, sizeof check - 1) == 0;
    if ((trigger[pg_trigger_tgtype].u16 & TRIGGER_UPDATE) != 0) {
        return checks ? CAT_FK_CHECK_UPDATE : CAT_FK_ON_UPDATE;
    }
    return checks ? CAT_FK_CHECK_INSERT : CAT_FK_ON_DELETE;
}

/* Of the actions only NO ACTION can be deferred. */
static void put_timing(const HeapValue *constraint, CatFkTrigger kind, HeapValue *trigger)
{
    const char action = action_of(constraint, kind);
    const bool may_defer = action == '\0' || action == 'a';
    trigger[pg_trigger_tgdeferrable] = cat_bool(may_defer && constraint[pg_constraint_condeferrable].u8 != 0);
    trigger[pg_trigger_tginitdeferred] = cat_bool(may_defer && constraint[pg_constraint_condeferred].u8 != 0);
}

static STATUS add_trigger(Ctx *cx, CatView *v, const HeapValue *constraint, CatFkTrigger kind)
{
    HeapValue row[CAT_COLUMNS_MAX];
    char name[CAT_NAME_MAX + 1];
    Oid oid;
    const bool checks = action_of(constraint, kind) == '\0';
    TRY(catalog_draw_oid(cx, v, &oid));
    (void)snprintf(name, sizeof name, "RI_ConstraintTrigger_%c_%u", checks ? 'c' : 'a', oid);
    cat_blank(v, CAT_pg_trigger, row);
    row[pg_trigger_oid] = cat_oid(oid);
    row[pg_trigger_tgrelid] = constraint[checks ? pg_constraint_conrelid : pg_constraint_confrelid];
    row[pg_trigger_tgname] = cat_text(name);
    row[pg_trigger_tgfoid] = cat_oid(function_of(constraint, kind));
    row[pg_trigger_tgtype] = cat_int2((int16_t)(TRIGGER_ROW | kinds[kind].event));
    row[pg_trigger_tgenabled] = cat_char(TRIGGER_ON_ORIGIN);
    row[pg_trigger_tgisinternal] = cat_bool(true);
    row[pg_trigger_tgconstrrelid] = constraint[checks ? pg_constraint_confrelid : pg_constraint_conrelid];
    row[pg_trigger_tgconstrindid] = constraint[pg_constraint_conindid];
    row[pg_trigger_tgconstraint] = constraint[pg_constraint_oid];
    row[pg_trigger_tgargs] = cat_text("");
    put_timing(constraint, kind, row);
    TRY(cat_vector(cx, OID_INT2, 0, NULL, sizeof(int16_t), 0, &row[pg_trigger_tgattr]));
    return cat_insert(cx, v, CAT_pg_trigger, row);
}

/* The constraint's row and its triggers. *out_constraint has no values unless it is an enforced foreign key. */
static STATUS find_foreign_key(Ctx *cx, CatView *v, Oid oid, CatRow *out_constraint, CatRowSet *out_triggers)
{
    const HeapValue key = cat_oid(oid);
    *out_triggers = (CatRowSet){0};
    TRY(cat_find_one(cx, v, pg_constraint_oid_index, &key, 1, out_constraint));
    if (out_constraint->values == NULL || out_constraint->values[pg_constraint_contype].u8 != 'f' ||
        cat_row_is_not_enforced(out_constraint->values)) {
        out_constraint->values = NULL;
        return ST_OK;
    }
    return cat_find(cx, v, pg_trigger_tgconstraint_index, &key, 1, out_triggers);
}

Status catalog_add_triggers(Ctx *cx, CatView *v, Oid constraint)
{
    CatRow row;
    CatRowSet triggers;
    TRY(find_foreign_key(cx, v, constraint, &row, &triggers));
    for (CatFkTrigger kind = 0; row.values != NULL && triggers.n == 0 && kind < CAT_FK_TRIGGERS; kind++) {
        TRY(add_trigger(cx, v, row.values, kind));
    }
    return ST_OK;
}

Status triggers_follow_constraint(Ctx *cx, CatView *v, Oid constraint)
{
    CatRow row;
    CatRowSet triggers;
    TRY(find_foreign_key(cx, v, constraint, &row, &triggers));
    for (uint32_t i = 0; i < triggers.n; i++) {
        HeapValue now[CAT_COLUMNS_MAX];
        memcpy(now, triggers.rows[i].values, v->catalog->columns[CAT_pg_trigger].n * sizeof *now);
        put_timing(row.values, kind_of(now), now);
        TRY(cat_update(cx, v, CAT_pg_trigger, &triggers.rows[i], now));
    }
    return ST_OK;
}

Status triggers_load(Ctx *cx, CatView *v, CatConstraint *foreign_key)
{
    CatRowSet triggers;
    const HeapValue key = cat_oid(foreign_key->oid);
    memset(foreign_key->enabled, foreign_key->not_enforced ? TRIGGER_DISABLED : TRIGGER_ON_ORIGIN,
           sizeof foreign_key->enabled);
    TRY(cat_find(cx, v, pg_trigger_tgconstraint_index, &key, 1, &triggers));
    for (uint32_t i = 0; i < triggers.n; i++) {
        const HeapValue *trigger = triggers.rows[i].values;
        foreign_key->enabled[kind_of(trigger)] = (char)trigger[pg_trigger_tgenabled].u8;
    }
    return ST_OK;
}

/* The state of all four triggers is cached with the referencing table, which may be either of the two. */
Status catalog_enable_trigger(Ctx *cx, CatView *v, const CatRow *trigger, char enabled)
{
    TRY(cat_changed_relation(cx, v, cat_get_oid(&trigger->values[pg_trigger_tgrelid])));
    if (trigger->values[pg_trigger_tgisinternal].u8 != 0) {
        TRY(cat_changed_relation(cx, v, cat_get_oid(&trigger->values[pg_trigger_tgconstrrelid])));
    }
    return cat_set(cx, v, CAT_pg_trigger, trigger, &(CatSet){pg_trigger_tgenabled, cat_char(enabled)}, 1);
}
