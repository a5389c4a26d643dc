/*
 * session/engine/table_counts.c: see table_counts.h. What there is no memory for is not counted.
 */
#include "session/core.h"

enum { TALLY_RELATIONS_MAX = 512 }; /* that a session keeps from one transaction to the next */

static int64_t now_us(void)
{
    return os_wall_us() - EPOCH_2000_US;
}

/* ---- the engine's sums ---- */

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

static TableCounts *peek_locked(Engine *e, Oid database, Oid relation)
{
    uint64_t found = 0;
    return u64map_get(&e->tables, key_of(database, relation), &found) ? (TableCounts *)(uintptr_t)found : NULL;
}

/* Made if need be; NULL: no memory. */
static TableCounts *counts_locked(Engine *e, Oid database, Oid relation)
{
    TableCounts *c = peek_locked(e, database, relation);
    if (c != NULL) {
        return c;
    }
    c = mem_alloc0(&e->budget, sizeof *c);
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

static void forget_locked(Engine *e, Oid database, Oid relation)
{
    uint64_t found;
    if (u64map_remove(&e->tables, key_of(database, relation), &found)) {
        mem_free(&e->budget, (TableCounts *)(uintptr_t)found, sizeof(TableCounts));
    }
}

void table_counts_put(Engine *e, const TableCounts *saved)
{
    mutex_lock(&e->tables_mutex);
    TableCounts *c = counts_locked(e, saved->database, saved->relation);
    if (c != NULL) {
        *c = *saved;
    }
    mutex_unlock(&e->tables_mutex);
}

static int64_t later(int64_t a_us, int64_t b_us)
{
    return a_us > b_us ? a_us : b_us;
}

void table_counts_inherit(Engine *e, const TableCounts *from)
{
    mutex_lock(&e->tables_mutex);
    TableCounts *c = counts_locked(e, from->database, from->relation);
    if (c != NULL) {
        const TableCounts own = *c;
        *c = *from;
        for (RelationCount kind = 0; kind < RELATION_WORK_COUNTS; kind++) {
            c->n[kind] += own.n[kind];
        }
        for (size_t i = 0; i < ARRAY_LEN(c->analyzed); i++) {
            c->analyzed[i] += own.analyzed[i];
            c->analyzed_us[i] = later(c->analyzed_us[i], own.analyzed_us[i]);
        }
        c->vacuumed += own.vacuumed;
        c->vacuumed_us = later(c->vacuumed_us, own.vacuumed_us);
        c->inserted_before_vacuum += own.n[RELATION_INSERTED];
        c->inherited_scans += own.inherited_scans;
    }
    mutex_unlock(&e->tables_mutex);
}

void table_counts_forget(Engine *e, Oid database, Oid relation)
{
    mutex_lock(&e->tables_mutex);
    forget_locked(e, database, relation);
    mutex_unlock(&e->tables_mutex);
}

void table_counts_forget_database(Engine *e, Oid database)
{
    size_t cursor = 0;
    uint64_t key, value;
    VEC(Oid) of = {.budget = &e->budget};
    mutex_lock(&e->tables_mutex);
    while (u64map_next(&e->tables, &cursor, &key, &value)) {
        const TableCounts *c = (const TableCounts *)(uintptr_t)value;
        if (c->database == database && !VEC_PUSH(&of, c->relation)) {
            break; /* for want of memory some stay */
        }
    }
    for (size_t i = 0; i < of.n; i++) {
        forget_locked(e, database, of.v[i]);
    }
    mutex_unlock(&e->tables_mutex);
    VEC_DONE(&of);
}

/* ---- collecting ---- */

static void collect_one_locked(Session *s, RelationCounts *from)
{
    uint64_t added[RELATION_COUNTS];
    const Oid database = s->own->login.database;
    TableCounts *to = relation_collect(from, added) ? counts_locked(s->engine, database, from->relation) : NULL;
    for (RelationCount kind = 0; to != NULL && kind < RELATION_COUNTS; kind++) {
        to->n[kind] += added[kind];
    }
}

static void collect_locked(Session *s)
{
    for (RelationCounts *c = relation_tally_first(&s->own->changes.tally); c != NULL; c = c->next) {
        collect_one_locked(s, c);
    }
}

static void collect_session(void *arg, Session *s)
{
    (void)arg;
    mutex_lock(&s->engine->tables_mutex);
    collect_locked(s);
    mutex_unlock(&s->engine->tables_mutex);
}

static void collect_all(Engine *e)
{
    sessions_each(e, collect_session, NULL);
}

bool table_counts_busy(Engine *e, uint64_t changed, TableCountsVec *out)
{
    size_t cursor = 0;
    uint64_t key, value;
    bool ok = true;
    collect_all(e);
    mutex_lock(&e->tables_mutex);
    while (ok && u64map_next(&e->tables, &cursor, &key, &value)) {
        const TableCounts *c = (const TableCounts *)(uintptr_t)value;
        ok = c->n[RELATION_CHANGED] < changed || VEC_PUSH(out, *c);
    }
    mutex_unlock(&e->tables_mutex);
    return ok;
}

/* A view asks many times for each of its rows, so other sessions are asked once in a statement. */
TableCounts table_counts_of(Session *s, Oid relation)
{
    Engine *e = s->engine;
    TableChanges *changes = &s->own->changes;
    RelationCounts *own = relation_tally_peek(&changes->tally, relation);
    if (changes->collected_us != s->facts.statement_us) {
        changes->collected_us = s->facts.statement_us;
        collect_all(e);
    }
    mutex_lock(&e->tables_mutex);
    if (own != NULL) {
        collect_one_locked(s, own);
    }
    const TableCounts *found = peek_locked(e, s->view.database, relation);
    const TableCounts counts = found != NULL ? *found : (TableCounts){.database = s->view.database, .relation = relation};
    mutex_unlock(&e->tables_mutex);
    return counts;
}

/* ---- events that set a count; what sessions have counted before must not be added after them ---- */

void table_counts_analyzed(Session *s, Oid table, double rows, bool is_whole)
{
    Engine *e = s->engine;
    const RelationCounts *own = relation_tally_peek(&s->own->changes.tally, table);
    const RelationOutcome open = own != NULL ? own->outcome : (RelationOutcome){0};
    const bool automatic = session_is_automatic(s);
    collect_all(e);
    mutex_lock(&e->tables_mutex);
    TableCounts *c = counts_locked(e, s->view.database, table);
    if (c != NULL && !open.is_emptied) { /* ANALYZE has seen the rows that the commit is yet to add */
        c->n[RELATION_LIVE] = (uint64_t)((int64_t)(rows + 0.5) - open.rows);
        c->knows_live = true;
    }
    if (c != NULL) {
        c->n[RELATION_CHANGED] = is_whole ? 0 : c->n[RELATION_CHANGED];
        c->rows = rows;
        c->analyzed[automatic]++;
        c->analyzed_us[automatic] = now_us();
    }
    mutex_unlock(&e->tables_mutex);
}

void table_counts_vacuumed(Session *s, Oid table)
{
    Engine *e = s->engine;
    collect_all(e);
    mutex_lock(&e->tables_mutex);
    TableCounts *c = counts_locked(e, s->view.database, table);
    if (c != NULL) {
        c->inserted_before_vacuum = c->n[RELATION_INSERTED];
        c->vacuumed++;
        c->vacuumed_us = now_us();
    }
    mutex_unlock(&e->tables_mutex);
}

void table_counts_index_made(Session *s, Oid index)
{
    table_counts_put(s->engine, &(TableCounts){.database = s->view.database, .relation = index, .since_us = now_us()});
}

static void reset_one(TableCounts *c, int64_t since_us)
{
    *c = (TableCounts){.database = c->database,
                       .relation = c->relation,
                       .n[RELATION_LIVE] = c->n[RELATION_LIVE],
                       .knows_live = c->knows_live,
                       .rows = c->rows,
                       .since_us = since_us};
}

void table_counts_reset(Session *s, Oid relation)
{
    Engine *e = s->engine;
    size_t cursor = 0;
    uint64_t key, value;
    collect_all(e);
    mutex_lock(&e->tables_mutex);
    TableCounts *one = relation != 0 ? counts_locked(e, s->view.database, relation) : NULL;
    if (one != NULL) {
        reset_one(one, now_us());
    }
    while (relation == 0 && u64map_next(&e->tables, &cursor, &key, &value)) {
        TableCounts *c = (TableCounts *)(uintptr_t)value;
        if (c->database == s->view.database) {
            reset_one(c, 0);
        }
    }
    mutex_unlock(&e->tables_mutex);
}

/* ---- a session's tally ---- */

void table_changes_init(Session *s)
{
    relation_tally_init(&s->own->changes.tally, &s->budget);
}

void table_changes_rest(Session *s)
{
    RelationTally *tally = &s->own->changes.tally;
    if (tally->undo.budget == NULL) { /* the session has failed to open */
        return;
    }
    mutex_lock(&s->engine->tables_mutex);
    collect_locked(s);
    if (tally->users == 0 && s->txn == NULL) {
        relation_tally_clear(tally);
    }
    mutex_unlock(&s->engine->tables_mutex);
}

RelationCounts *table_changes_of(Session *s, Oid relation)
{
    return relation_tally_find(&s->own->changes.tally, relation);
}

void table_changes_ignore(Session *s, Oid table)
{
    s->own->changes.tally.ignored = table;
}

/* NULL: no memory. */
static RelationOutcome *removal_of(Session *s, Oid relation, bool is_temporary)
{
    RelationCounts *c = table_changes_of(s, relation);
    s->own->changes.removes = true;
    s->own->changes.removes_shared |= !is_temporary;
    return c != NULL ? relation_outcome(c) : NULL;
}

void table_changes_emptied(Session *s, const CatRelation *table)
{
    RelationOutcome *outcome = removal_of(s, table->oid, table->persistence == 't');
    if (outcome != NULL) {
        outcome->is_emptied = true;
        outcome->rows = 0;
    }
}

static void add_inherited_scans(Session *s, const CatRelation *table, Oid index, uint64_t scans)
{
    int first_key = -1;
    for (uint16_t i = 0; i < table->n_indexes; i++) {
        first_key = table->indexes[i].oid == index ? table->indexes[i].columns[0].attnum : first_key;
    }
    mutex_lock(&s->engine->tables_mutex);
    for (const CatIndex *x = table->indexes; x < table->indexes + table->n_indexes; x++) {
        const bool inherits = x->oid != index && x->columns[0].attnum == first_key;
        TableCounts *heir = inherits ? counts_locked(s->engine, s->view.database, x->oid) : NULL;
        if (heir != NULL) {
            heir->inherited_scans += scans;
        }
    }
    mutex_unlock(&s->engine->tables_mutex);
}

/* So that the index which takes over its work is not called unused. A rollback does not undo this. */
static void pass_scans_on(Session *s, const CatRelation *index)
{
    const TableCounts counts = table_counts_of(s, index->oid);
    const uint64_t scans = counts.n[RELATION_SCANS] + counts.inherited_scans;
    CatRelation *table = NULL;
    if (scans == 0) {
        return;
    }
    if (catalog_relation(&s->cx, &s->view, index->index_of, &table) != ST_OK) {
        err_clear(s->cx.err); /* counting must not keep an index from being dropped */
        return;
    }
    add_inherited_scans(s, table, index->oid, scans);
    catalog_release(table);
}

void table_changes_dropped(Session *s, const CatRelation *rel)
{
    if (rel->kind == 'i') {
        pass_scans_on(s, rel);
    }
    for (uint32_t i = 0; i <= rel->n_indexes; i++) {
        const Oid oid = i < rel->n_indexes ? rel->indexes[i].oid : rel->oid;
        RelationOutcome *outcome = removal_of(s, oid, rel->persistence == 't');
        if (outcome != NULL) {
            outcome->is_dropped = true;
        }
    }
}

/* Before the outcomes are added to the tally. */
static void commit_removals(Session *s)
{
    Engine *e = s->engine;
    if (s->own->changes.removes_shared) {
        collect_all(e);
    }
    mutex_lock(&e->tables_mutex);
    for (RelationCounts *c = s->own->changes.tally.pending; c != NULL; c = c->next_pending) {
        collect_one_locked(s, c);
        TableCounts *emptied = c->outcome.is_emptied ? counts_locked(e, s->view.database, c->relation) : NULL;
        if (emptied != NULL) {
            emptied->n[RELATION_LIVE] = 0;
            emptied->knows_live = true;
        }
        if (c->outcome.is_dropped) {
            forget_locked(e, s->view.database, c->relation);
            c->outcome = (RelationOutcome){0};
        }
    }
    mutex_unlock(&e->tables_mutex);
}

void table_changes_end(Session *s, bool committed)
{
    TableChanges *c = &s->own->changes;
    if (UNLIKELY(c->removes)) {
        if (committed) {
            commit_removals(s);
        }
        c->removes = c->removes_shared = false;
    }
    relation_tally_end(&c->tally, committed);
    if (UNLIKELY(c->tally.by_relation.count > TALLY_RELATIONS_MAX)) {
        plans_forget_rested(s);
        table_changes_rest(s);
    }
}

/* ---- prepared transactions ---- */

/*
 * An entry is u32 relation, u32 kind, u64 number. Each relation has an entry of its added rows, then one of its changed rows. Format 3
 * knows only the second, and lets a later entry replace an earlier one, so its programs read this too.
 */
enum { SAVED_BYTES = 16 };
enum { SAVED_CHANGED, SAVED_CHANGED_AND_DROPPED, SAVED_ADDED, SAVED_EMPTIED_AND_ADDED };

static void save_entry(Oid relation, uint32_t kind, uint64_t number, StrBuf *out)
{
    uint8_t entry[SAVED_BYTES];
    store_u32(entry, relation);
    store_u32(entry + 4, kind);
    store_u64(entry + 8, number);
    strbuf_append(out, entry, sizeof entry);
}

void table_changes_save(const Session *s, StrBuf *out)
{
    for (const RelationCounts *c = s->own->changes.tally.pending; c != NULL; c = c->next_pending) {
        const RelationOutcome *o = &c->outcome;
        save_entry(c->relation, o->is_emptied ? SAVED_EMPTIED_AND_ADDED : SAVED_ADDED, (uint64_t)o->rows, out);
        save_entry(c->relation, o->is_dropped ? SAVED_CHANGED_AND_DROPPED : SAVED_CHANGED, o->changed, out);
    }
}

static void restore_entry(Session *s, Oid relation, uint32_t kind, uint64_t number)
{
    RelationCounts *c = table_changes_of(s, relation);
    if (c == NULL) {
        return;
    }
    const bool removes = kind == SAVED_CHANGED_AND_DROPPED || kind == SAVED_EMPTIED_AND_ADDED;
    RelationOutcome *outcome = removes ? removal_of(s, relation, false) : relation_outcome(c);
    if (kind >= SAVED_ADDED) {
        outcome->rows = (int64_t)number;
        outcome->is_emptied = removes;
    } else {
        outcome->changed = number;
        outcome->is_dropped = removes;
    }
}

void table_changes_restore(Session *s, Str saved)
{
    for (size_t at = 0; at + SAVED_BYTES <= saved.len; at += SAVED_BYTES) {
        restore_entry(s, load_u32(saved.p + at), load_u32(saved.p + at + 4), load_u64(saved.p + at + 8));
    }
}
