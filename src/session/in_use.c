/*
 * session/in_use.c: which relations the session's other statements and definitions have open (in_use.h).
 */
#include "session/in_use.h"

#include "session/core.h"

/* ---- definitions ---- */

typedef enum Purpose { TO_DEFINE, TO_CHANGE, TO_READ } Purpose;

static Status check_not_defined(Session *s, const CatRelation *rel, Purpose purpose)
{
    for (size_t i = 0; i < s->own->frame->n_defined; i++) {
        const InUseRelation *open = &s->own->in_use.defined.v[i];
        if (open->oid == rel->oid && !(purpose == TO_CHANGE && open->allows_changes)) {
            return err_set(&s->error, ST_OBJECT_IN_USE,
                           "cannot %s \"%s\" because it is being used by active queries in this session",
                           purpose == TO_READ ? "read" : "change", rel->name);
        }
    }
    return ST_OK;
}

Status in_use_open(Session *s, const CatRelation *rel)
{
    const InUseRelation open = {.oid = rel->oid};
    TRY(check_not_defined(s, rel, TO_DEFINE));
    return VEC_PUSH(&s->own->in_use.defined, open) ? ST_OK : ctx_nomem(&s->cx, sizeof open);
}

void in_use_allow_changes(Session *s, bool allows)
{
    for (size_t i = s->own->frame->n_defined; i < s->own->in_use.defined.n; i++) {
        s->own->in_use.defined.v[i].allows_changes = allows;
    }
}

void in_use_close(Session *s)
{
    ASSERT(s->own->in_use.defined.n > s->own->frame->n_defined);
    s->own->in_use.defined.n--;
}

void in_use_reset(Session *s)
{
    VEC_DONE(&s->own->in_use.defined);
    s->own->in_use = (InUse){.defined.budget = &s->budget};
}

InUseFilling in_use_set_filling(Session *s, InUseFilling filling)
{
    const InUseFilling outer = s->own->in_use.filling;
    s->own->in_use.filling = filling;
    return outer;
}

Status in_use_admit(Session *s, const LogicalStatement *l)
{
    const InUseFilling *filling = &s->own->in_use.filling;
    for (uint32_t i = 0; i < l->n_relations; i++) {
        const CatRelation *rel = l->relations[i];
        if (l->changes && l->lock_modes[i] >= LOCK_ROW_EXCLUSIVE) {
            TRY(check_not_defined(s, rel, TO_CHANGE));
        }
        if (filling->rows && filling->table == rel->oid) {
            TRY(check_not_defined(s, rel, TO_READ));
        }
    }
    return ST_OK;
}

/* ---- executions ---- */

static bool names(const Plan *plan, Oid relation, bool only_writers)
{
    if (plan == NULL || (only_writers && !plan->logical->changes)) {
        return false;
    }
    for (uint32_t i = 0; i < plan->logical->n_relations; i++) {
        if (plan->logical->relations[i]->oid == relation) {
            return true;
        }
    }
    return false;
}

static bool is_in_use(const Session *s, Oid relation, bool only_writers)
{
    const Portal *asking = frames_portal(s);
    for (const Portal *p = s->own->portals.all; p != NULL; p = p->next) {
        /* A cursor keeps its tables until it is closed. */
        const bool open = p->exec != NULL || (p->begun && p->named.name != NULL) || portal_is_in_use(p);
        const Plan *plan = p->copy != NULL ? portal_copy_ops(p)->plan(p->copy) : p->plan;
        if (p != asking && open && !p->broken && !p->held && names(plan, relation, only_writers)) {
            return true;
        }
    }
    for (const Frame *f = s->own->frame; f != NULL; f = f->parent) {
        if (names(f->plan, relation, only_writers)) {
            return true;
        }
    }
    return false;
}

bool session_reads(const Session *s, Oid relation)
{
    return is_in_use(s, relation, false);
}

bool in_use_by_writer(const Session *s, Oid relation)
{
    return is_in_use(s, relation, true);
}
