/*
 * contrib/lo/lo.c: a trigger that removes a large object when the column which its argument names lets go of it.
 *
 * The object is removed by lo_unlink, with the privileges under which the trigger runs.
 */
#include <stdio.h>
#include <stdlib.h>

#include "contrib/contrib_int.h"
#include "session/trigger/trigger_call.h"

static Status find_column(Session *s, const TriggerCall *t, const CatColumn **out_column)
{
    if (!t->for_each_row) {
        return err_set(&s->error, ST_INTERNAL, "%s: must be fired for row", t->name);
    }
    if (t->n_args == 0) {
        return err_set(&s->error, ST_INTERNAL, "%s: no column name provided in the trigger definition", t->name);
    }
    for (const CatColumn *c = t->relation->columns; c < t->relation->columns + t->relation->n_columns; c++) {
        if (!c->dropped && strcmp(c->name, t->args[0]) == 0) {
            *out_column = c;
            return ST_OK;
        }
    }
    return err_set(&s->error, ST_INTERNAL, "%s: column \"%s\" does not exist", t->name, t->args[0]);
}

/* The column may have any type whose text is the OID. *out_object is -1 for NULL, and where there is no row. */
static Status object_in(Session *s, const CatColumn *c, const ExprParam *row, int64_t *out_object)
{
    ASSERT(c != NULL);
    *out_object = -1;
    if (row == NULL || row[c->attnum - 1].is_null) {
        return ST_OK;
    }
    FnCtx fx = {.cx = &s->cx, .arena = s->cx.arena, .facts = &s->facts};
    StrBuf text;
    strbuf_init(&text, s->cx.budget);
    const Status st = type_out(&fx, &c->value_type, &row[c->attnum - 1].value, &text);
    const bool is_whole = !text.failed;
    *out_object = (Oid)strtoul(text.p, NULL, 10);
    strbuf_done(&text);
    TRY(st);
    return is_whole ? ST_OK : ctx_nomem(&s->cx, 1);
}

static Status lo_manage(Session *s, Frame *f, RoutineCall *call)
{
    (void)f;
    TriggerCall *t = call->trigger;
    const CatColumn *column = NULL;
    int64_t before = -1, after = -1;
    TRY(find_column(s, t, &column));
    TRY(object_in(s, column, t->old_row, &before));
    TRY(object_in(s, column, t->new_row, &after));
    t->result = t->new_row != NULL ? t->new_row : t->old_row;
    if (before < 0 || before == after) {
        return ST_OK;
    }
    char sql[sizeof "SELECT pg_catalog.lo_unlink('4294967295')"];
    (void)snprintf(sql, sizeof sql, "SELECT pg_catalog.lo_unlink('%u')", (Oid)before);
    return frame_query(s, NULL, sql, NULL, NULL, NULL);
}

const Contrib lo_contrib = {.natives = (const Native[]){{"lo_manage", "", true, .run = lo_manage}, {0}}};
