/*
 * session/constraint/unique_keys.c: unique keys that are deferrable: they may be there twice until the statement ends, or until COMMIT.
 *
 * Key idea: an entry whose key another row has, or may come to have, when it is written makes an event (references.c). When the constraint is
 * due and the row is still there, no other may have the key. Of two transactions with the same key the later one sees both entries, so at least
 * one of them checks, and waits for the other. A row that moves gets a new entry, and with it an event of its own.
 */
#include "session/core.h"

Status references_repeated(void *arg, const CatRelation *rel, unsigned index, BTreeBytes key, Tid tid)
{
    Session *s = arg;
    /* Two writers may meet only in the copy that REINDEX CONCURRENTLY makes of the constraint's index. */
    Oid constrained = rel->indexes[index].copy_of != 0 ? rel->indexes[index].copy_of : rel->indexes[index].oid;
    const CatConstraint *c = NULL;
    for (uint16_t i = 0; i < rel->n_constraints; i++) {
        const CatConstraint *k = &rel->constraints[i];
        c = k->index == constrained && k->type != 'f' ? k : c;
    }
    if (c == NULL) { /* a copy that was left behind has no constraint of its own */
        return ST_OK;
    }
    const RefEvent e = {
        .constraint = c->oid, .child = rel->oid, .parent = rel->oid, .action = 'u', .entry = key, .tid = tid};
    return references_add_event(s, references_are_deferred(s, c), &e);
}

Status references_settle_repeated(Session *s, const CatRelation *rel, const CatConstraint *c, const RefEvent *e)
{
    const ExecEnv env = session_exec_env(s);
    for (uint16_t i = 0; i < rel->n_indexes; i++) {
        if (rel->indexes[i].oid == c->index) {
            return exec_check_repeated(&env, rel, i, e->entry, e->tid);
        }
    }
    return ST_OK;
}
