/*
 * session/engine/table_counts.c: see table_counts.h. What there is no memory for is not counted.
 */
#include "session/core.h"

enum { TELL_EVERY_US = 1000 * 1000, TELL_ROWS = 10000 };

/* ---- a session's ---- */

void table_changes_init(Session *s)
{
    TableChanges *c = &s->own->changes;
    c->v.budget = &s->budget;
    u64map_init(&c->by_relation, &s->budget);
}

void table_changes_done(Session *s)
{
    TableChanges *c = &s->own->changes;
    if (c->v.budget != NULL) {
        table_changes_tell(s);
        VEC_DONE(&c->v);
        u64map_done(&c->by_relation);
    }
}

static TableChange *change_of(TableChanges *c, Oid relation)
{
    uint64_t at;
    if (u64map_get(&c->by_relation, relation, &at)) {
        return &c->v.v[at];
    }
    if (!u64map_put(&c->by_relation, relation, c->v.n)) {
        return NULL;
    }
    if (!VEC_PUSH(&c->v, (TableChange){.relation = relation})) {
        (void)u64map_remove(&c->by_relation, relation, NULL);
        return NULL;
    }
    return &c->v.v[c->v.n - 1];
}

void table_changes_note(void *arg, const CatRelation *rel, LogicalModifyKind kind, uint64_t rows)
{
    static const uint8_t places[] = {[LOGICAL_INSERT] = 0, [LOGICAL_UPDATE] = 1, [LOGICAL_DELETE] = 2};
    TableChanges *all = &((Session *)arg)->own->changes;
    TableChange *c = change_of(all, rel->oid);
    if (c != NULL) {
        c->rows[places[kind]] += rows;
        c->open += rows;
        all->rows += rows;
    }
}

void table_changes_dropped(Session *s, Oid relation)
{
    TableChange *c = change_of(&s->own->changes, relation);
    if (c != NULL) {
        c->dropped = true;
    }
}

void table_changes_back(Session *s)
{
    TableChanges *c = &s->own->changes;
    for (size_t i = 0; i < c->v.n; i++) {
        c->v.v[i].dropped = false;
    }
}

void table_changes_end(Session *s, bool committed)
{
    TableChanges *c = &s->own->changes;
    for (size_t i = 0; i < c->v.n; i++) {
        TableChange *t = &c->v.v[i];
        t->changed += committed ? t->open : 0;
        t->open = 0;
        if (t->dropped && committed) {
            table_counts_forget(s->engine, s->view.database, t->relation);
            t->gone = true;
        }
        t->dropped = false;
    }
    if (c->v.n > 0 && (c->rows >= TELL_ROWS || s->facts.statement_us - c->told_us >= TELL_EVERY_US)) {
        table_changes_tell(s);
    }
}

enum { SAVED_BYTES = 16 }; /* u32 relation, u32 dropped, u64 rows */

void table_changes_save(const Session *s, StrBuf *out)
{
    const TableChanges *all = &s->own->changes;
    for (size_t i = 0; i < all->v.n; i++) {
        const TableChange *c = &all->v.v[i];
        uint8_t entry[SAVED_BYTES];
        if (c->open > 0 || c->dropped) {
            store_u32(entry, c->relation);
            store_u32(entry + 4, c->dropped);
            store_u64(entry + 8, c->open);
            strbuf_append(out, entry, sizeof entry);
        }
    }
}

void table_changes_restore(Session *s, Str saved)
{
    for (size_t at = 0; at + SAVED_BYTES <= saved.len; at += SAVED_BYTES) {
        TableChange *c = change_of(&s->own->changes, load_u32(saved.p + at));
        if (c != NULL) {
            c->dropped = load_u32(saved.p + at + 4) != 0;
            c->open = load_u64(saved.p + at + 8);
        }
    }
}

/* ---- the engine's ---- */

static uint64_t key_of(Oid database, Oid relation)
{
    return (uint64_t)database << 32 | relation;
}

void table_counts_init(Engine *e)
{
    mutex_init(&e->tables_mutex, RANK_LEAF);
    u64map_init(&e->tables, &e->budget);
}

void table_counts_done(Engine *e)
{
    size_t cursor = 0;
    uint64_t key, counts;
    while (u64map_next(&e->tables, &cursor, &key, &counts)) {
        mem_free(&e->budget, (TableCounts *)(uintptr_t)counts, sizeof(TableCounts));
    }
    u64map_done(&e->tables);
    mutex_done(&e->tables_mutex);
}

/* Made if need be; NULL: no memory. */
static TableCounts *counts_locked(Engine *e, Oid database, Oid relation)
{
    uint64_t found;
    if (u64map_get(&e->tables, key_of(database, relation), &found)) {
        return (TableCounts *)(uintptr_t)found;
    }
    TableCounts *c = mem_alloc0(&e->budget, sizeof *c);
    if (c != NULL && !u64map_put(&e->tables, key_of(database, relation), (uintptr_t)c)) {
        mem_free(&e->budget, c, sizeof *c);
        c = NULL;
    }
    if (c != NULL) {
        c->database = database;
        c->relation = relation;
    }
    return c;
}

void table_changes_tell(Session *s)
{
    Engine *e = s->engine;
    TableChanges *all = &s->own->changes;
    mutex_lock(&e->tables_mutex);
    for (size_t i = 0; i < all->v.n; i++) {
        const TableChange *from = &all->v.v[i];
        TableCounts *to = from->gone ? NULL : counts_locked(e, s->view.database, from->relation);
        if (to != NULL) {
            to->inserted += from->rows[0];
            to->updated += from->rows[1];
            to->deleted += from->rows[2];
            to->changed += from->changed;
        }
    }
    mutex_unlock(&e->tables_mutex);
    /* Of a transaction that runs on, its changes are still to be committed. */
    size_t kept = 0;
    u64map_clear(&all->by_relation);
    for (size_t i = 0; i < all->v.n; i++) {
        const TableChange *c = &all->v.v[i];
        if ((c->open > 0 || c->dropped) && u64map_put(&all->by_relation, c->relation, kept)) {
            all->v.v[kept++] = (TableChange){.relation = c->relation, .open = c->open, .dropped = c->dropped};
        }
    }
    all->v.n = kept;
    all->rows = 0;
    all->told_us = s->facts.statement_us;
}

TableCounts table_counts_of(Engine *e, Oid database, Oid relation)
{
    uint64_t found;
    TableCounts out = {.database = database, .relation = relation};
    mutex_lock(&e->tables_mutex);
    if (u64map_get(&e->tables, key_of(database, relation), &found)) {
        out = *(const TableCounts *)(uintptr_t)found;
    }
    mutex_unlock(&e->tables_mutex);
    return out;
}

void table_counts_analyzed(Engine *e, Oid database, Oid relation, double rows, bool automatic)
{
    mutex_lock(&e->tables_mutex);
    TableCounts *c = counts_locked(e, database, relation);
    if (c != NULL) {
        c->changed = 0;
        c->rows = rows;
        c->analyzed[automatic]++;
        c->analyzed_us[automatic] = os_wall_us() - EPOCH_2000_US;
    }
    mutex_unlock(&e->tables_mutex);
}

bool table_counts_busy(Engine *e, uint64_t changed, TableCountsVec *out)
{
    size_t cursor = 0;
    uint64_t key, value;
    bool ok = true;
    mutex_lock(&e->tables_mutex);
    while (ok && u64map_next(&e->tables, &cursor, &key, &value)) {
        const TableCounts *c = (const TableCounts *)(uintptr_t)value;
        ok = c->changed < changed || VEC_PUSH(out, *c);
    }
    mutex_unlock(&e->tables_mutex);
    return ok;
}

void table_counts_forget(Engine *e, Oid database, Oid relation)
{
    uint64_t found;
    mutex_lock(&e->tables_mutex);
    if (u64map_remove(&e->tables, key_of(database, relation), &found)) {
        mem_free(&e->budget, (TableCounts *)(uintptr_t)found, sizeof(TableCounts));
    }
    mutex_unlock(&e->tables_mutex);
}

void table_counts_forget_database(Engine *e, Oid database)
{
    size_t cursor = 0;
    uint64_t key, value;
    TableCountsVec of = {.budget = &e->budget};
    mutex_lock(&e->tables_mutex);
    while (u64map_next(&e->tables, &cursor, &key, &value)) {
        const TableCounts *c = (const TableCounts *)(uintptr_t)value;
        if (c->database == database && !VEC_PUSH(&of, *c)) {
            break; /* for want of memory some stay */
        }
    }
    mutex_unlock(&e->tables_mutex);
    for (size_t i = 0; i < of.n; i++) {
        table_counts_forget(e, database, of.v[i].relation);
    }
    VEC_DONE(&of);
}
