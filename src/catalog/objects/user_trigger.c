/*
 * catalog/objects/user_trigger.c: the rows in pg_trigger of users' triggers (see user_trigger.h).
 */
#include "catalog/objects/user_trigger.h"

#include "base/try.h"
#include "catalog/catalog_int.h"
#include "types/array/array.h"

Status cat_copy_text(Ctx *cx, Arena *arena, const HeapValue *value, const char **out)
{
    *out = NULL;
    if (value->state == HEAP_NULL) {
        return ST_OK;
    }
    const Str text = cat_get_str(value);
    *out = arena_strndup(arena, text.p, text.len);
    return *out != NULL ? ST_OK : ctx_nomem(cx, text.len);
}

/* ---- reading ---- */

/* tgargs has a zero byte behind each argument. */
static STATUS read_args(Ctx *cx, Arena *arena, const HeapValue *row, CatTrigger *out)
{
    const Str bytes = cat_get_str(&row[pg_trigger_tgargs]);
    const uint16_t n = row[pg_trigger_tgnargs].u16;
    const char **args = ARENA_ARRAY(arena, const char *, n + 1u);
    char *copy = arena_alloc0(arena, bytes.len + 1);
    size_t at = 0;
    if (args == NULL || copy == NULL) {
        return ctx_nomem(cx, bytes.len);
    }
    memcpy(copy, bytes.p, bytes.len);
    for (uint16_t i = 0; i < n; i++) {
        if (at >= bytes.len) {
            return err_set(cx->err, ST_CORRUPTED, "trigger %u lacks argument %d", out->oid, i + 1);
        }
        args[i] = copy + at;
        at += strlen(args[i]) + 1;
    }
    out->args = args;
    out->n_args = n;
    return ST_OK;
}

static STATUS read_columns(Ctx *cx, Arena *arena, const HeapValue *value, CatTrigger *out)
{
    ArrayView a;
    StrView s;
    memcpy(&s, &value->view, sizeof s);
    array_view(&s, &a);
    int16_t *columns = ARENA_ARRAY(arena, int16_t, a.n + 1u);
    if (columns == NULL) {
        return ctx_nomem(cx, a.n * sizeof *columns);
    }
    for (uint32_t i = 0; i < a.n; i++) {
        array_element(&a, i, &columns[i]);
    }
    out->columns = columns;
    out->n_columns = (uint16_t)a.n;
    return ST_OK;
}

Status catalog_read_trigger(Ctx *cx, Arena *arena, const HeapValue *row, CatTrigger *out)
{
    *out = (CatTrigger){.oid = cat_get_oid(&row[pg_trigger_oid]),
                        .function = cat_get_oid(&row[pg_trigger_tgfoid]),
                        .type = (uint8_t)row[pg_trigger_tgtype].u16,
                        .enabled = (char)row[pg_trigger_tgenabled].u8,
                        .parent = cat_get_oid(&row[pg_trigger_tgparentid]),
                        .constraint = cat_get_oid(&row[pg_trigger_tgconstraint]),
                        .from_table = cat_get_oid(&row[pg_trigger_tgconstrrelid]),
                        .deferrable = row[pg_trigger_tgdeferrable].u8 != 0,
                        .deferred = row[pg_trigger_tginitdeferred].u8 != 0};
    TRY(cat_copy_text(cx, arena, &row[pg_trigger_tgname], &out->name));
    TRY(cat_copy_text(cx, arena, &row[pg_trigger_tgqual], &out->when));
    TRY(cat_copy_text(cx, arena, &row[pg_trigger_tgoldtable], &out->old_table));
    TRY(cat_copy_text(cx, arena, &row[pg_trigger_tgnewtable], &out->new_table));
    TRY(read_args(cx, arena, row, out));
    return read_columns(cx, arena, &row[pg_trigger_tgattr], out);
}

/* A view with an INSTEAD OF trigger is changed through it alone, even where the trigger does not fire. */
static void note_events(const CatTrigger *t, CatTriggerEvents *io)
{
    const uint8_t events = t->type & TRIGGER_EVENTS;
    const bool row = (t->type & TRIGGER_ROW) != 0;
    if ((t->type & TRIGGER_INSTEAD) != 0) {
        io->instead |= events;
    } else if (t->enabled == TRIGGER_DISABLED) {
        return;
    } else if ((t->type & TRIGGER_BEFORE) != 0) {
        *(row ? &io->before_row : &io->before_statement) |= events;
    } else {
        *(row ? &io->after_row : &io->after_statement) |= events;
    }
    if (t->old_table != NULL || t->new_table != NULL) {
        io->transition |= events;
    }
}

static STATUS check_columns(Ctx *cx, const CatRelation *rel, const CatTrigger *t)
{
    for (uint16_t i = 0; i < t->n_columns; i++) {
        if (t->columns[i] < 1 || t->columns[i] > rel->n_columns) {
            return err_set(cx->err, ST_CORRUPTED, "trigger %u names a column %d", t->oid, t->columns[i]);
        }
    }
    return ST_OK;
}

Status user_triggers_load(Ctx *cx, CatView *v, Arena *arena, CatRelation *rel)
{
    CatRowSet set;
    const HeapValue key = cat_oid(rel->oid);
    TRY(cat_find(cx, v, pg_trigger_tgrelid_tgname_index, &key, 1, &set));
    CatTrigger *triggers = NULL;
    for (uint32_t i = 0; i < set.n && rel->n_triggers < TRIGGERS_MAX; i++) {
        if (set.rows[i].values[pg_trigger_tgisinternal].u8 != 0) {
            continue;
        }
        rel->triggers = triggers = triggers != NULL ? triggers : ARENA_ARRAY(arena, CatTrigger, set.n - i);
        if (triggers == NULL) {
            return ctx_nomem(cx, set.n * sizeof *triggers);
        }
        CatTrigger *t = &triggers[rel->n_triggers++];
        TRY(catalog_read_trigger(cx, arena, set.rows[i].values, t));
        TRY(check_columns(cx, rel, t));
        note_events(t, &rel->fires);
    }
    return ST_OK;
}

/* ---- writing ---- */

static STATUS pack_args(Ctx *cx, const CatTrigger *t, HeapValue *out)
{
    size_t bytes = 0, at = 0;
    for (uint16_t i = 0; i < t->n_args; i++) {
        bytes += strlen(t->args[i]) + 1;
    }
    char *packed = arena_alloc(cx->arena, bytes + 1);
    if (packed == NULL) {
        return ctx_nomem(cx, bytes);
    }
    for (uint16_t i = 0; i < t->n_args; i++) {
        const size_t size = strlen(t->args[i]) + 1;
        memcpy(packed + at, t->args[i], size);
        at += size;
    }
    *out = cat_str((Str){packed, bytes});
    return ST_OK;
}

Status catalog_put_trigger(Ctx *cx, CatView *v, Oid table, const CatTrigger *t, const CatRow *old)
{
    HeapValue row[CAT_COLUMNS_MAX];
    cat_blank(v, CAT_pg_trigger, row);
    row[pg_trigger_oid] = cat_oid(t->oid);
    row[pg_trigger_tgrelid] = cat_oid(table);
    row[pg_trigger_tgparentid] = cat_oid(t->parent);
    row[pg_trigger_tgname] = cat_text(t->name);
    row[pg_trigger_tgfoid] = cat_oid(t->function);
    row[pg_trigger_tgtype] = cat_int2(t->type);
    row[pg_trigger_tgenabled] = cat_char(t->enabled);
    row[pg_trigger_tgconstrrelid] = cat_oid(t->from_table);
    row[pg_trigger_tgconstraint] = cat_oid(t->constraint);
    row[pg_trigger_tgdeferrable] = cat_bool(t->deferrable);
    row[pg_trigger_tginitdeferred] = cat_bool(t->deferred);
    row[pg_trigger_tgnargs] = cat_int2((int16_t)t->n_args);
    row[pg_trigger_tgqual] = cat_optional_text(t->when);
    row[pg_trigger_tgoldtable] = cat_optional_text(t->old_table);
    row[pg_trigger_tgnewtable] = cat_optional_text(t->new_table);
    TRY(pack_args(cx, t, &row[pg_trigger_tgargs]));
    TRY(cat_vector(cx, OID_INT2, 0, t->columns, sizeof *t->columns, t->n_columns, &row[pg_trigger_tgattr]));
    TRY(cat_changed_relation(cx, v, table));
    TRY(old != NULL ? cat_update(cx, v, CAT_pg_trigger, old, row) : cat_insert(cx, v, CAT_pg_trigger, row));
    return class_update(cx, v, table, pg_class_relhastriggers, cat_bool(true));
}
