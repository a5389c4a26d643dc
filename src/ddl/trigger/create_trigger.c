/*
 * ddl/trigger/create_trigger.c: CREATE TRIGGER.
 *
 * A row trigger of a partitioned table is cloned to each partition, where it fires. The clone has the same name, and
 * columns by the partition's own attribute numbers. Its WHEN is the original's text, so it sees rows of the original's type.
 * Format 4 needs a WHEN that is defined on the partition.
 */
#include "bind/stored/row_condition.h"
#include "catalog/objects/routine.h"
#include "catalog/shard/oid_tape.h"
#include "catalog/objects/user_trigger.h"
#include "catalog/upgrade/features.h"
#include "ddl/routine/routine_ddl.h"
#include "ddl/shard/place.h"
#include "ddl/trigger/check_trigger.h"
#include "os/thread.h"
#include "parse/parse.h"

/* A trigger as a statement says it, which holds for any partition. */
typedef struct TriggerDef {
    CatTrigger trigger; /* without oid, constraint and columns; only a clone has `when` */
    AstNames columns;
    AstNode *when;
    bool is_constraint;
    bool replace;
} TriggerDef;

/* ---- the function ---- */

Status trigger_find_function(Ddl *d, const AstNames *names, Oid result_type, Oid *out_oid)
{
    CatRow row = {0};
    TRY(routine_find_named(d, names, NULL, 0, &row));
    TRY(catalog_may_execute(d->cx, d->v, row.values));
    *out_oid = cat_get_oid(&row.values[pg_proc_oid]);
    if (cat_get_oid(&row.values[pg_proc_prorettype]) == result_type) {
        return ST_OK;
    }
    const char *written = routine_name_text(d, names);
    return written != NULL ? ddl_fail(d, -1, ST_INVALID_OBJECT_DEFINITION, "function %s must return type %s", written,
                                      result_type == OID_TRIGGER ? "trigger" : "event_trigger")
                           : ST_OUT_OF_MEMORY;
}

/* ---- one relation's trigger ---- */

static Status read_columns(Ddl *d, const CatRelation *rel, const AstNames *names, bool *io_named, CatTrigger *io)
{
    int16_t *columns = ARENA_ARRAY(d->cx->arena, int16_t, names->count + 1U);
    if (columns == NULL) {
        return ctx_nomem(d->cx, names->count * sizeof *columns);
    }
    for (uint32_t i = 0; i < names->count; i++) {
        const CatColumn *c = ddl_column(rel, names->items[i]);
        if (c == NULL) {
            return ddl_fail(d, -1, ST_UNDEFINED_COLUMN, "column \"%s\" of relation \"%s\" does not exist",
                            names->items[i].p, rel->name);
        }
        if (io_named[c->attnum - 1]) {
            return ddl_fail(d, -1, ST_DUPLICATE_COLUMN, "column \"%s\" specified more than once", c->name);
        }
        io_named[c->attnum - 1] = true;
        columns[i] = c->attnum;
    }
    io->columns = columns;
    io->n_columns = (uint16_t)names->count;
    return ST_OK;
}

static Status read_when(Ddl *d, const CatRelation *rel, AstNode *when, CatTrigger *io, BindView *out)
{
    AstRangeVar table;
    TRY(table_part_range(d, rel, &table));
    TRY(bind_when_definition(d->cx, &d->bind, &table, when, out));
    io->when = out->text.p;
    return trigger_check_when(d, rel, io->type, when);
}

/* A clone then depends on what WHEN names through its original. */
static bool clones_share_when(const Ddl *d)
{
    return feature_is_active(d->v->catalog, FEATURE_NAMED_OPERATORS);
}

static Status may_replace(Ddl *d, const CatRelation *rel, const TriggerDef *def, const HeapValue *old)
{
    const bool clone = cat_get_oid(&old[pg_trigger_tgparentid]) != 0 && def->trigger.parent == 0;
    const char *why = !def->replace                                     ? "already exists"
                      : old[pg_trigger_tgisinternal].u8 != 0 || clone   ? "is an internal or a child trigger"
                      : cat_get_oid(&old[pg_trigger_tgconstraint]) != 0 ? "is a constraint trigger"
                                                                        : NULL;
    return why == NULL ? ST_OK
                       : ddl_fail(d, -1, ST_DUPLICATE_OBJECT, "trigger \"%s\" for relation \"%s\" %s",
                                  def->trigger.name, rel->name, why);
}

/* Takes the OID of the trigger that it replaces, or a new one. */
static Status take_oid(Ddl *d, const CatRelation *rel, const TriggerDef *def, CatRow *out_old, Oid *out_oid)
{
    TRY(table_part_find(d, &TRIGGER_PART, rel->oid, str_from(def->trigger.name), out_old));
    if (out_old->values == NULL) {
        return rel->n_triggers < TRIGGERS_MAX
                   ? catalog_draw_oid(d->cx, d->v, out_oid)
                   : ddl_fail(d, -1, ST_PROGRAM_LIMIT_EXCEEDED, "relation \"%s\" has too many triggers", rel->name);
    }
    TRY(may_replace(d, rel, def, out_old->values));
    *out_oid = cat_get_oid(&out_old->values[pg_trigger_oid]);
    return object_forget_dependencies(d, (CatAddress){CLASS_TRIGGER, *out_oid, 0});
}

static Status add_constraint(Ddl *d, const CatRelation *rel, CatTrigger *io)
{
    if (rel->kind == 'f') {
        const Status st = ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "\"%s\" is a foreign table", rel->name);
        err_detail(d->cx->err, "Foreign tables cannot have constraint triggers.");
        return st;
    }
    const CatConstraintNew c = {
        .name = str_from(io->name), .type = 't', .deferrable = io->deferrable, .deferred = io->deferred};
    TRY(catalog_add_constraint(d->cx, d->v, rel->oid, &c, &io->constraint));
    return catalog_depend(d->cx, d->v, (CatAddress){CLASS_CONSTRAINT, io->constraint, 0},
                          (CatAddress){CLASS_TRIGGER, io->oid, 0}, 'i');
}

static Status add_dependencies(Ddl *d, const CatRelation *rel, const CatTrigger *t, const bool *named)
{
    const CatAddress self = {CLASS_TRIGGER, t->oid, 0};
    TRY(t->function >= OID_FIRST_NORMAL ? object_depend(d, self, (CatAddress){CLASS_FUNCTION, t->function, 0}) : ST_OK);
    TRY(catalog_depend(d->cx, d->v, self, (CatAddress){CLASS_RELATION, rel->oid, 0}, 'a'));
    if (t->from_table != 0) {
        TRY(catalog_depend(d->cx, d->v, self, (CatAddress){CLASS_RELATION, t->from_table, 0}, 'a'));
    }
    if (t->parent != 0) {
        TRY(catalog_depend(d->cx, d->v, self, (CatAddress){CLASS_TRIGGER, t->parent, 0}, 'a'));
    }
    for (int32_t i = 0; i < rel->n_columns; i++) {
        TRY(named[i] ? catalog_depend(d->cx, d->v, self, (CatAddress){CLASS_RELATION, rel->oid, i + 1}, 'n') : ST_OK);
    }
    return ST_OK;
}

static Status define_on(Ddl *d, const CatRelation *rel, const TriggerDef *def);

static Status clone_to_partitions(Ddl *d, const CatRelation *rel, const TriggerDef *def, const CatTrigger *parent)
{
    TriggerDef clone = *def;
    clone.trigger.parent = parent->oid;
    clone.trigger.when = parent->when;
    clone.when = clones_share_when(d) ? NULL : def->when;
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(d->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    for (uint32_t i = 0; i < rel->n_children; i++) {
        const CatRelation *partition = NULL;
        TRY(ddl_open_oid(d, rel->children[i], LOCK_SHARE_ROW_EXCLUSIVE, &partition));
        TRY(define_on(d, partition, &clone));
    }
    return ST_OK;
}

static Status define_on(Ddl *d, const CatRelation *rel, const TriggerDef *def)
{
    CatTrigger t = def->trigger;
    BindView when = {0};
    CatRow old;
    bool *named = ARENA_ARRAY(d->cx->arena, bool, rel->n_columns + 1U);
    TRY(named != NULL ? ctx_poll(d->cx) : ctx_nomem(d->cx, rel->n_columns));
    TRY(read_columns(d, rel, &def->columns, named, &t));
    TRY(def->when != NULL ? read_when(d, rel, def->when, &t, &when) : ST_OK);
    TRY(take_oid(d, rel, def, &old, &t.oid));
    TRY(def->is_constraint ? add_constraint(d, rel, &t) : ST_OK);
    TRY(catalog_put_trigger(d->cx, d->v, rel->oid, &t, old.values != NULL ? &old : NULL));
    TRY(add_dependencies(d, rel, &t, named));
    TRY(ddl_depends_on_query(d, (CatAddress){CLASS_TRIGGER, t.oid, 0}, rel->oid, &when));
    return rel->partitioning != NULL && (t.type & TRIGGER_ROW) != 0 ? clone_to_partitions(d, rel, def, &t) : ST_OK;
}

/* ---- the statement ---- */

static Status read_args(Ddl *d, const AstList *list, CatTrigger *io)
{
    const char **args = ARENA_ARRAY(d->cx->arena, const char *, list->count + 1U);
    if (args == NULL) {
        return ctx_nomem(d->cx, list->count * sizeof *args);
    }
    if (list->count > INT16_MAX) {
        return ddl_fail(d, -1, ST_TOO_MANY_ARGUMENTS, "triggers cannot have more than %d arguments", INT16_MAX);
    }
    for (uint32_t i = 0; i < list->count; i++) {
        args[i] = AST_CAST(list->items[i], String, STRING)->text.p;
    }
    io->args = args;
    io->n_args = (uint16_t)list->count;
    return ST_OK;
}

static Status open_for_trigger(Ddl *d, const AstRangeVar *rv, LockMode mode, uint8_t type, const CatRelation **out)
{
    TRY(ddl_open(d, rv, LOCK_ACCESS_SHARE, out)); /* so that nobody waits for one who lacks the privilege */
    TRY(type != 0 ? trigger_check_relation(d, *out, type) : ST_OK);
    TRY(catalog_may_use(d->cx, d->v, *out, ACL_TRIGGER));
    return ddl_open_oid(d, (*out)->oid, mode, out);
}

Status ddl_create_trigger(Ddl *d, const AstCreateTriggerStmt *q)
{
    const CatRelation *rel = NULL, *from = NULL;
    TriggerDef def = {.trigger = {.name = q->name.p,
                                  .type = (uint8_t)((q->row ? TRIGGER_ROW : 0) | q->timing | q->events),
                                  .enabled = TRIGGER_ON_ORIGIN,
                                  .deferrable = q->deferrable,
                                  .deferred = q->init_deferred},
                      .columns = q->columns,
                      .when = q->when,
                      .is_constraint = q->is_constraint,
                      .replace = q->replace};
    if (q->replace && q->is_constraint) {
        return ddl_unsupported(d, -1, "CREATE OR REPLACE CONSTRAINT TRIGGER");
    }
    TRY(open_for_trigger(d, q->relation, LOCK_SHARE_ROW_EXCLUSIVE, def.trigger.type, &rel));
    if (q->constraint_relation != NULL) {
        TRY(open_for_trigger(d, q->constraint_relation, LOCK_ACCESS_SHARE, 0, &from));
        def.trigger.from_table = from->oid;
    }
    TRY(trigger_check_form(d, q, def.trigger.type));
    TRY(trigger_read_transitions(d, q, rel, &def.trigger));
    TRY(read_args(d, &q->args, &def.trigger));
    TRY(trigger_find_function(d, &q->function, OID_TRIGGER, &def.trigger.function));
    TRY(define_on(d, rel, &def));
    return ddl_check_placement(d, rel->oid);
}

/* ---- new partitions ---- */

static Status shown_when(Ddl *d, const char *stored, AstNode **out)
{
    StrBuf shown;
    strbuf_init(&shown, d->cx->budget);
    Status st = bind_row_condition_shown(d->cx, &d->bind, str_from(stored), false, &shown);
    const char *text = st == ST_OK ? ddl_text(d, "%s", shown.p) : NULL;
    strbuf_done(&shown);
    TRY(st == ST_OK && text == NULL ? ST_OUT_OF_MEMORY : st);
    return parse_expr(NULL, d->cx, text, strlen(text), out);
}

static Status definition_of(Ddl *d, const CatRelation *rel, const CatTrigger *t, TriggerDef *out)
{
    Str *names = ARENA_ARRAY(d->cx->arena, Str, t->n_columns + 1U);
    if (names == NULL) {
        return ctx_nomem(d->cx, t->n_columns * sizeof *names);
    }
    for (uint16_t i = 0; i < t->n_columns; i++) {
        names[i] = str_from(rel->columns[t->columns[i] - 1].name);
    }
    *out = (TriggerDef){.trigger = *t, .columns = {names, t->n_columns}, .is_constraint = t->constraint != 0};
    out->trigger.parent = t->oid;
    return t->when != NULL && !clones_share_when(d) ? shown_when(d, t->when, &out->when) : ST_OK;
}

Status ddl_clone_triggers(Ddl *d, Oid parent, Oid partition)
{
    const CatRelation *from = NULL, *to = NULL;
    TRY(ddl_again(d, parent, &from));
    TRY(ddl_again(d, partition, &to));
    for (uint16_t i = 0; i < from->n_triggers; i++) {
        TriggerDef def = {0};
        if ((from->triggers[i].type & TRIGGER_ROW) != 0) {
            TRY(definition_of(d, from, &from->triggers[i], &def));
            TRY(define_on(d, to, &def));
        }
    }
    return ST_OK;
}
