/*
 * base/observe/relation_tally.c: see relation_tally.h.
 *
 * An outcome is saved when it first changes under a savepoint. Releasing the savepoint drops the copies that the
 * enclosing one has too, so `undo` holds at most one record for each table and open savepoint.
 */
#include "base/observe/relation_tally.h"

#include "base/check.h"

enum { ARENA_BYTES = 2048 };

/* ---- entries ---- */

void relation_tally_init(RelationTally *t, Budget *budget)
{
    *t = (RelationTally){.transaction = 1, .undo.budget = budget};
    u64map_init(&t->by_relation, budget);
    arena_init(&t->arena, budget, ARENA_BYTES);
}

void relation_tally_clear(RelationTally *t)
{
    Budget *budget = t->undo.budget;
    ASSERT(t->users == 0); /* C1 */
    t->pending = NULL;
    atomic_store_explicit(&t->first, NULL, memory_order_relaxed); /* relaxed: no collector runs (C3) */
    VEC_DONE(&t->undo);
    u64map_done(&t->by_relation);
    u64map_init(&t->by_relation, budget);
    arena_done(&t->arena);
    arena_init(&t->arena, budget, ARENA_BYTES);
}

RelationCounts *relation_tally_peek(const RelationTally *t, uint32_t relation)
{
    uint64_t found = 0;
    return u64map_get(&t->by_relation, relation, &found) ? (RelationCounts *)(uintptr_t)found : NULL;
}

RelationCounts *relation_tally_find(RelationTally *t, uint32_t relation)
{
    if (t == NULL || relation == t->ignored) {
        return NULL;
    }
    RelationCounts *c = relation_tally_peek(t, relation);
    if (c != NULL) {
        return c;
    }
    c = ARENA_NEW(&t->arena, RelationCounts);
    if (c == NULL || !u64map_put(&t->by_relation, relation, (uintptr_t)c)) {
        return NULL;
    }
    c->tally = t;
    c->relation = relation;
    c->next = relation_tally_first(t);
    atomic_store_explicit(&t->first, c, memory_order_release); /* release: a collector sees the fields above */
    return c;
}

void relation_tally_add(RelationTally *to, const RelationTally *from)
{
    ASSERT(from->pending == NULL); /* workers change no rows */
    /* Relaxed: the worker's run has ended before. */
    for (const RelationCounts *c = atomic_load_explicit(&from->first, memory_order_relaxed); c != NULL; c = c->next) {
        RelationCounts *sum = relation_tally_find(to, c->relation);
        relation_use(sum);
        for (RelationCount kind = 0; kind < RELATION_WORK_COUNTS; kind++) {
            relation_count(sum, kind, count_read(&c->n[kind]));
        }
    }
}

bool relation_collect(RelationCounts *c, uint64_t out_added[RELATION_COUNTS])
{
    uint64_t any = 0;
    for (RelationCount kind = 0; kind < RELATION_COUNTS; kind++) {
        out_added[kind] = count_read(&c->n[kind]) - c->collected[kind];
        c->collected[kind] += out_added[kind];
        any |= out_added[kind];
    }
    return any != 0;
}

/* ---- counting ---- */

void relation_count_lookup(RelationCounts *c, const Ctx *cx, PageMark since, uint64_t entries, uint64_t rows)
{
    relation_count_scan(c);
    relation_count(c, RELATION_ROWS_READ, entries);
    relation_count(c, RELATION_ROWS_FETCHED, rows);
    relation_count_pages(c, cx, since);
}

void relation_count_change(RelationCounts *c, RelationCount kind, uint64_t rows)
{
    if (c == NULL) {
        return;
    }
    RelationOutcome *outcome = relation_outcome(c);
    relation_use(c);
    count_own(&c->n[kind], rows);
    if (kind == RELATION_UPDATED_IN_PLACE) {
        count_own(&c->n[RELATION_UPDATED], rows);
    }
    outcome->changed += rows;
    outcome->rows += kind == RELATION_INSERTED ? (int64_t)rows : kind == RELATION_DELETED ? -(int64_t)rows : 0;
}

uint64_t relation_count_in_transaction(const RelationCounts *c, RelationCount kind)
{
    ASSERT(kind < RELATION_WORK_COUNTS);
    return c != NULL && c->transaction == c->tally->transaction ? count_read(&c->n[kind]) - c->before[kind] : 0;
}

/* ---- transactions ---- */

RelationOutcome *relation_outcome(RelationCounts *c)
{
    RelationTally *t = c->tally;
    if (!c->is_pending) {
        c->is_pending = true;
        c->next_pending = t->pending;
        t->pending = c;
    }
    if (UNLIKELY(c->saved_for < t->savepoint) &&
        VEC_PUSH(&t->undo, ((RelationUndo){c, c->outcome, c->saved_for, t->savepoint}))) {
        c->saved_for = t->savepoint;
    }
    return &c->outcome;
}

void relation_tally_set_savepoint(RelationTally *t, uint32_t innermost)
{
    size_t kept = t->undo.n;
    while (kept > 0 && t->undo.v[kept - 1].savepoint > innermost) {
        kept--;
    }
    for (size_t i = kept; i < t->undo.n; i++) {
        RelationUndo record = t->undo.v[i];
        record.savepoint = record.counts->saved_for = innermost;
        if (record.saved_for < innermost) {
            t->undo.v[kept++] = record;
        }
    }
    t->undo.n = kept;
    t->savepoint = innermost;
}

void relation_tally_roll_back_to(RelationTally *t, uint32_t savepoint)
{
    while (t->undo.n > 0 && t->undo.v[t->undo.n - 1].savepoint >= savepoint) {
        const RelationUndo *record = &t->undo.v[--t->undo.n];
        record->counts->outcome = record->outcome;
        record->counts->saved_for = record->saved_for;
    }
}

void relation_tally_end(RelationTally *t, bool committed)
{
    for (RelationCounts *c = t->pending; c != NULL; c = c->next_pending) {
        if (committed) {
            count_own(&c->n[RELATION_LIVE], (uint64_t)c->outcome.rows);
            count_own(&c->n[RELATION_CHANGED], c->outcome.changed);
        }
        c->outcome = (RelationOutcome){0};
        c->is_pending = false;
        c->saved_for = 0;
    }
    t->pending = NULL;
    t->undo.n = 0;
    t->transaction++;
}
