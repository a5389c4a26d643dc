/*
 * contrib/moddatetime/moddatetime.c: a trigger that sets the column which its argument names to the transaction's time.
 */
#include "contrib/contrib_int.h"
#include "session/trigger/trigger_call.h"

static Status check_call(Session *s, const TriggerCall *t)
{
    const char *misuse = !t->for_each_row                     ? "must be fired for row"
                         : t->timing != TRIGGER_TIMING_BEFORE ? "must be fired before event"
                         : t->operation == TRIGGER_OP_INSERT  ? "cannot process INSERT events"
                         : t->operation != TRIGGER_OP_UPDATE  ? "cannot process DELETE events"
                         : t->n_args != 1                     ? "takes one argument, the name of a column"
                                                              : NULL;
    return misuse == NULL ? ST_OK : err_set(&s->error, ST_INTERNAL, "moddatetime: %s", misuse);
}

static Status moddatetime(Session *s, Frame *f, RoutineCall *call)
{
    (void)f;
    TriggerCall *t = call->trigger;
    const CatRelation *rel = t->relation;
    const CatColumn *c = rel->columns, *end = c + rel->n_columns;
    FnCtx fx = {.cx = &s->cx, .arena = s->cx.arena, .facts = &s->facts};
    TRY(check_call(s, t));
    while (c < end && (c->dropped || strcmp(c->name, t->args[0]) != 0)) {
        c++;
    }
    if (c == end) {
        return err_set(&s->error, ST_TRIGGERED_ACTION_EXCEPTION, "\"%s\" has no attribute \"%s\"", rel->name,
                       t->args[0]);
    }
    if (c->type != OID_TIMESTAMP && c->type != OID_TIMESTAMPTZ) {
        return err_set(&s->error, ST_TRIGGERED_ACTION_EXCEPTION,
                       "attribute \"%s\" of \"%s\" must be of TIMESTAMP or TIMESTAMPTZ type", c->name, rel->name);
    }
    ExprParam *row = arena_copy(t->arena, t->new_row, rel->n_columns * sizeof *row);
    TRY(row != NULL ? ST_OK : ctx_nomem(&s->cx, rel->n_columns * sizeof *row));
    t->result = row;
    row[c->attnum - 1].is_null = false;
    return type_in(&fx, &c->value_type, STR_LIT("now"), t->arena, &row[c->attnum - 1].value);
}

const Contrib moddatetime_contrib = {.natives = (const Native[]){{"moddatetime", "", true, .run = moddatetime}, {0}}};
