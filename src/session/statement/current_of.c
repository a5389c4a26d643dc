/*
 * session/statement/current_of.c: UPDATE and DELETE ... WHERE CURRENT OF: which row a cursor stands on.
 *
 * Key idea: the plan of a query that runs under a name gives, behind the client's columns, the addresses of the table rows that each row comes
 * from (PhysicalPlan.n_places). The portal remembers those of the row that it gave last; one that scrolls has them among the rows that it keeps.
 * The statement asks when it runs, not when it is planned.
 */
#include "bind/range/hierarchy.h"
#include "session/core.h"

void cursor_wants_places(Session *s, Statement *st)
{
    if (st->tree != NULL && st->tree->tag == AST_SELECT_STMT && !st->is_cursor) {
        st->is_cursor = true;
        statement_forget_plan(s, st); /* it was made without */
    }
}

static void read_places(const Portal *p, const Chunk *c, uint32_t row, Tid *out)
{
    const PhysicalPlan *plan = p->plan->physical;
    for (uint32_t i = 0; i < plan->n_places; i++) {
        const Vector *v = &c->columns[plan->output.n + i];
        out[i] = vec_is_null(v, row) ? TID_NONE : *(const Tid *)vec_at(v, row); /* NULL: an outer join's */
    }
}

Status cursor_note_row(Portal *p, const Chunk *c, uint32_t row)
{
    if (p->places == NULL) {
        p->places = ARENA_ARRAY(&p->arena, Tid, p->plan->physical->n_places);
        if (p->places == NULL) {
            return ctx_nomem(&p->session->cx, sizeof *p->places);
        }
    }
    read_places(p, c, row, p->places);
    return ST_OK;
}

static bool is_or_contains(const LogicalStatement *l, const CatRelation *read, const CatRelation *rel)
{
    const Hierarchy *h = hierarchy_of(l, read);
    bool yes = read->oid == rel->oid;
    for (uint32_t i = 1; h != NULL && i < h->n_members && !yes; i++) {
        yes = h->members[i].rel->oid == rel->oid;
    }
    return yes;
}

/* Which of the places is the table's. */
static Status place_of(Session *s, const Portal *p, const char *cursor, const CatRelation *rel, uint32_t *out)
{
    const LogicalStatement *l = p->plan->logical;
    uint32_t found = 0;
    for (uint32_t i = 0; i < p->plan->physical->n_places; i++) {
        if (is_or_contains(l, l->places[i].relation, rel)) {
            *out = i;
            found++;
        }
    }
    if (found == 1) {
        return ST_OK;
    }
    return err_set(&s->error, ST_INVALID_CURSOR_STATE,
                   found > 1          ? "cursor \"%s\" has multiple FOR UPDATE/SHARE references to table \"%s\""
                   : l->places_locked ? "cursor \"%s\" does not have a FOR UPDATE/SHARE reference to table \"%s\""
                                      : "cursor \"%s\" is not a simply updatable scan of table \"%s\"",
                   cursor, rel->name);
}

Status cursor_row(void *arg, const char *cursor, const CatRelation *rel, Tid *out_tid)
{
    Session *s = arg;
    uint32_t place = 0;
    Portal *p = (Portal *)(void *)names_find(&s->own->portals.named, cursor);
    if (p == NULL) {
        return err_set(&s->error, ST_INVALID_CURSOR_NAME, "cursor \"%s\" does not exist", cursor);
    }
    if (p->plan == NULL || p->modifies) {
        return err_set(&s->error, ST_INVALID_CURSOR_STATE, "cursor \"%s\" is not a SELECT query", cursor);
    }
    if (p->held || p->broken) {
        return err_set(&s->error, ST_INVALID_CURSOR_STATE, "cursor \"%s\" is held from a previous transaction", cursor);
    }
    TRY(place_of(s, p, cursor, rel, &place));
    if (p->scrolls && p->keeps_passed) { /* its rows were copied without their places */
        return err_set(&s->error, ST_FEATURE_NOT_SUPPORTED,
                       "WHERE CURRENT OF is not supported after cursor \"%s\" has gone back without SCROLL", cursor);
    }
    if (p->scrolls && p->position > 0 && p->position <= exec_kept_count(p->kept)) {
        const Chunk *c;
        uint32_t at;
        TRY(exec_kept_read(p->kept, p->position - 1, &c, &at));
        TRY(cursor_note_row(p, c, at));
    } else if (p->scrolls || p->places == NULL || p->done) {
        return err_set(&s->error, ST_INVALID_CURSOR_STATE, "cursor \"%s\" is not positioned on a row", cursor);
    }
    ObjId object = rel->object.id;
    const Tid tid = tid_is_foreign(p->places[place]) ? TID_NONE : p->places[place];
    TRY(tid.v != 0 && p->plan->logical->hierarchies != NULL ? txn_object_of(&s->cx, s->txn, tid, &object) : ST_OK);
    *out_tid = object.v == rel->object.id.v ? tid : TID_NONE; /* otherwise it stands on another partition's row */
    return ST_OK;
}
