/*
 * session/statement/foreign_tables.c: see foreign_tables.h.
 */
#include "session/statement/foreign_tables.h"

#include "session/core.h"
#include "session/engine/part.h"
#include "session/statement/statement_int.h"
#include "settings/value.h"

static const ForeignWrapper *wrapper_of(const Engine *e, const char *handler)
{
    for (size_t i = 0; handler != NULL && i < e->modules->n_parts; i++) {
        const ForeignWrapper *wrapper = e->modules->parts[i]->foreign_wrapper;
        if (wrapper != NULL && strcmp(wrapper->handler, handler) == 0) {
            return wrapper;
        }
    }
    return NULL;
}

Status foreign_tables_describe(Ctx *cx, Arena *arena, const CatRelation *rel, Oid role, ForeignRelation *out_relation)
{
    Session *s = cx->session;
    ForeignRelation relation = {.rel = rel, .role = role};
    ASSERT(cat_is_foreign(rel));
    /* A participant ends its transaction on the word of a coordinator, which knows nothing of other servers. */
    if (s == NULL || session_is_participant(s)) {
        const Status st = err_set(cx->err, ST_FEATURE_NOT_SUPPORTED,
                                  "foreign table \"%s\" cannot be used on behalf of a session elsewhere", rel->name);
        err_hint(cx->err, "Connect to the node that leads the home group, or name the foreign table itself.");
        return st;
    }
    if (as_of_applies(s)) {
        return err_set(cx->err, ST_FEATURE_NOT_SUPPORTED, "foreign table \"%s\" cannot be read while as_of is set",
                       rel->name);
    }
    TRY(catalog_foreign_table(cx, &s->view, arena, rel, &relation.table));
    TRY(catalog_foreign_server(cx, &s->view, arena, relation.table.server, &relation.server));
    relation.wrapper = wrapper_of(s->engine, relation.server.handler);
    if (relation.wrapper == NULL) {
        return err_set(cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "foreign-data wrapper \"%s\" has no handler",
                       relation.server.wrapper_name);
    }
    *out_relation = relation;
    return ST_OK;
}

Oid foreign_tables_role(const Session *s, const ForeignRelation *relation)
{
    const Portal *query = s->own->frame->computing;
    if (relation->role != 0) {
        return relation->role;
    }
    const bool is_of_other_role = query != NULL && query->plan != NULL && query->plan->key.names.role != s->role;
    return is_of_other_role ? query->plan->key.names.role : s->view.role;
}

bool foreign_tables_query_outlives_savepoint(const Session *s)
{
    const Portal *query = s->own->frame->computing;
    const Block *b = &s->own->block;
    return query != NULL && b->savepoints.n > 0 && query->level < b->savepoints.v[b->savepoints.n - 1].number;
}

Status foreign_tables_check_allowed(Session *s)
{
    const Str kinds = setting_str(s->settings, SETTING_restrict_nonsystem_relation_kind);
    return setting_list_has(kinds, STR_LIT("foreign-table"))
               ? err_set(&s->error, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                         "access to non-system foreign table is restricted")
               : ST_OK;
}
