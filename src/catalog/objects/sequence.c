/*
 * catalog/objects/sequence.c: sequences: numbers that are given once, to whoever asks, whatever becomes of his transaction.
 *
 * Key idea: a sequence is a relation whose storage object has no pages. Its user area, called the header here, has the last number that may have
 * been given. Numbers are reserved there a batch ahead and given from memory, so most calls write nothing. The header is changed outside
 * of transactions; what is transactional, such as RESTART, gives the sequence another object.
 *
 * Q1  Before a number leaves, the header says at least so much, and the transaction that took it becomes durable no earlier than the header's record
 *     (txn_raise_gate). So after a crash there are gaps, never repeats.
 * Q2  There is one SequenceState of an object in memory; it is dropped only when nobody can hold it, and then the header is exact.
 * Q3  A follower reads the header anew each time, because replay changes it. So no state is loaded when it comes to lead.
 */
#include "base/testing/planted.h"
#include "catalog/catalog_int.h"
#include "catalog/database_copy.h"
#include "catalog/objects/sequence_range.h"
#include "catalog/shard/oid_tape.h"

enum { OID_CLASS_CLASS = 1259, OID_NAMESPACE_CLASS = 2615 };
enum { RESERVE = 32, TRIM_AT_LEAST = 1024 };
enum { RANGE_SHARE = 64 }; /* a range has at most this part of the numbers that are left */

struct SequenceState {
    Mutex mutex; /* RANK_CATALOG_CACHE, held over the write of a header; never two of them */
    ObjectRef object;
    _Atomic uint32_t refs; /* the map has one; only sequence_open raises it, under sequences_mutex */
    bool loaded;
    bool called;    /* `last` has been given; otherwise it is the first to give */
    uint32_t ahead; /* numbers after `last` that the header covers */
    int64_t last;
    Lsn logged; /* end of the header's last record */
};

/* ---- the header: i64 last, u8 called ---- */

static STATUS header_read(Ctx *cx, Catalog *c, SequenceState *s)
{
    StoreObject *o;
    uint8_t user[OBJECT_USER_BYTES];
    Status st = object_open(cx, txn_store(c->ts), s->object, &o);
    if (st == ST_OK) {
        st = object_read_user(cx, o, user);
        object_close(o);
    }
    if (st == ST_OK) {
        s->last = (int64_t)load_u64(user);
        s->called = user[8] != 0;
        s->loaded = !atomic_load(&c->follows) || PLANTED("sequence_state_kept");
        s->logged = wal_end(txn_store(c->ts)); /* an earlier state of the object may have just written it */
    }
    return st;
}

static STATUS header_write(Ctx *cx, Catalog *c, ObjectRef object, int64_t last, bool called)
{
    StoreObject *o;
    uint8_t user[OBJECT_USER_BYTES] = {0};
    store_u64(user, (uint64_t)last);
    user[8] = called;
    Status st = object_open(cx, txn_store(c->ts), object, &o);
    if (st == ST_OK) {
        st = object_write_user(cx, o, TXN_NONE, user);
        object_close(o);
    }
    return st;
}

/* ---- states in memory ---- */

static void state_free(Catalog *c, SequenceState *s)
{
    mutex_done(&s->mutex);
    mem_free(c->budget, s, sizeof *s);
}

/* The end of a state that only the map has. A header that cannot be written, or is gone with its sequence, costs at most a gap. */
static void settle(Ctx *cx, Catalog *c, SequenceState *s)
{
    if (s->loaded && s->ahead > 0 && header_write(cx, c, s->object, s->last, s->called) != ST_OK) {
        err_clear(cx->err);
    }
    state_free(c, s);
}

/* Drops the states that nobody holds; with sequences_mutex. */
static void trim(Ctx *cx, Catalog *c)
{
    VEC(SequenceState *) idle = {.budget = c->budget};
    size_t cursor = 0;
    uint64_t id, at;
    while (u64map_next(&c->sequences, &cursor, &id, &at)) {
        SequenceState *s = (SequenceState *)(uintptr_t)at;
        /* acquire: what the last holder did is seen. */
        if (atomic_load_explicit(&s->refs, memory_order_acquire) == 1 && !VEC_PUSH(&idle, s)) {
            break;
        }
    }
    for (size_t i = 0; i < idle.n; i++) {
        (void)u64map_remove(&c->sequences, idle.v[i]->object.id.v, NULL);
        settle(cx, c, idle.v[i]);
    }
    VEC_DONE(&idle);
    c->sequences_trim_at = c->sequences.count * 2 > TRIM_AT_LEAST ? c->sequences.count * 2 : TRIM_AT_LEAST;
}

static SequenceState *state_new(Catalog *c, ObjectRef object)
{
    SequenceState *s = mem_alloc0(c->budget, sizeof *s);
    if (s == NULL) {
        return NULL;
    }
    mutex_init(&s->mutex, RANK_CATALOG_CACHE);
    s->object = object;
    atomic_init(&s->refs, 1);
    if (!u64map_put(&c->sequences, object.id.v, (uintptr_t)s)) {
        state_free(c, s);
        return NULL;
    }
    return s;
}

STATUS sequence_open(Ctx *cx, Catalog *c, ObjectRef object, SequenceState **out)
{
    uint64_t at;
    SequenceState *s;
    mutex_lock(&c->sequences_mutex);
    if (u64map_get(&c->sequences, object.id.v, &at)) {
        s = (SequenceState *)(uintptr_t)at;
    } else {
        if (c->sequences.count >= c->sequences_trim_at) {
            trim(cx, c);
        }
        s = state_new(c, object);
    }
    if (s != NULL) {
        atomic_fetch_add_explicit(&s->refs, 1, memory_order_relaxed); /* the map's keeps it */
    }
    mutex_unlock(&c->sequences_mutex);
    *out = s;
    return s != NULL ? ST_OK : ctx_nomem(cx, sizeof *s);
}

void sequence_close(SequenceState *s)
{
    atomic_fetch_sub_explicit(&s->refs, 1, memory_order_release); /* trim looks */
}

void sequences_done(Catalog *c)
{
    Error err;
    Ctx cx;
    size_t cursor = 0;
    uint64_t id, at;
    err_clear(&err);
    ctx_init(&cx, &err, c->budget, NULL);
    while (u64map_next(&c->sequences, &cursor, &id, &at)) {
        SequenceState *s = (SequenceState *)(uintptr_t)at;
        ASSERT(atomic_load(&s->refs) == 1 || budget_leaks_expected(c->budget)); /* nobody holds a relation any more */
        settle(&cx, c, s);
    }
    u64map_done(&c->sequences);
}

/* ---- numbers ---- */

static Status reached_end(Ctx *cx, const CatRelation *rel)
{
    const CatSequence *q = rel->sequence;
    return err_set(cx->err, ST_SEQUENCE_GENERATOR_LIMIT_EXCEEDED, "nextval: reached %s value of sequence \"%s\" (%lld)",
                   q->increment > 0 ? "maximum" : "minimum", rel->name,
                   (long long)(q->increment > 0 ? q->max : q->min));
}

/* How many more numbers there are after `from`, at most n. */
static uint32_t room_after(const CatSequence *q, int64_t from, uint32_t n)
{
    /* The difference of two int64 fits into uint64. */
    uint64_t room = q->increment > 0 ? (uint64_t)q->max - (uint64_t)from : (uint64_t)from - (uint64_t)q->min;
    uint64_t step = q->increment > 0 ? (uint64_t)q->increment : 0 - (uint64_t)q->increment;
    return room / step < n ? (uint32_t)(room / step) : n;
}

/* With the state's mutex. */
static STATUS take_next(Ctx *cx, Catalog *c, const CatRelation *rel, SequenceState *s, int64_t *out)
{
    const CatSequence *q = rel->sequence;
    int64_t next = s->last;
    uint32_t ahead = s->ahead;
    if (s->called && (s->last < q->min || s->last > q->max || room_after(q, s->last, 1) == 0)) {
        if (!q->cycle) {
            return reached_end(cx, rel);
        }
        next = q->increment > 0 ? q->min : q->max;
        ahead = 0; /* what the header says does not cover the new round */
    } else if (s->called) {
        next = s->last + q->increment;
    } else {
        ahead = 0;
    }
    if (ahead == 0) {
        uint32_t more = room_after(q, next, RESERVE);
        /* Unsigned: the sum is within the bounds, but the product alone may overflow. */
        int64_t reserved = (int64_t)((uint64_t)next + more * (uint64_t)q->increment);
        Status st = header_write(cx, c, s->object, reserved, true);
        if (st != ST_OK) {
            return st;
        }
        s->logged = wal_end(txn_store(c->ts));
        ahead = more + 1;
    }
    s->ahead = ahead - 1;
    s->called = true;
    s->last = next;
    *out = next;
    return ST_OK;
}

STATUS catalog_sequence_next(Ctx *cx, CatView *v, const CatRelation *rel, int64_t *out_value)
{
    SequenceState *s = rel->sequence->state;
    mutex_lock(&s->mutex);
    Status st = s->loaded ? ST_OK : header_read(cx, v->catalog, s);
    st = st == ST_OK ? take_next(cx, v->catalog, rel, s, out_value) : st;
    Lsn logged = s->logged;
    mutex_unlock(&s->mutex);
    if (st == ST_OK) {
        txn_raise_gate(v->txn, logged);
    }
    return st;
}

/* With the state's mutex: takes `more` numbers behind the last one, for which there is room. */
static STATUS take_more(Ctx *cx, Catalog *c, const CatSequence *q, SequenceState *s, uint32_t more)
{
    const int64_t last = (int64_t)((uint64_t)s->last + more * (uint64_t)q->increment);
    if (more > s->ahead) {
        Status st = header_write(cx, c, s->object, last, true);
        if (st != ST_OK) {
            return st;
        }
        s->logged = wal_end(txn_store(c->ts));
    }
    s->ahead = more > s->ahead ? 0 : s->ahead - more;
    s->last = last;
    return ST_OK;
}

STATUS catalog_sequence_range(Ctx *cx, CatView *v, const CatRelation *rel, uint32_t *io_count, int64_t *out_first)
{
    SequenceState *s = rel->sequence->state;
    uint32_t more = 0;
    ASSERT(*io_count > 0);
    mutex_lock(&s->mutex);
    Status st = s->loaded ? ST_OK : header_read(cx, v->catalog, s);
    st = st == ST_OK ? take_next(cx, v->catalog, rel, s, out_first) : st;
    if (st == ST_OK) {
        more = room_after(rel->sequence, s->last, UINT32_MAX) / RANGE_SHARE;
        more = more < *io_count ? more : *io_count - 1;
        st = take_more(cx, v->catalog, rel->sequence, s, more);
    }
    Lsn logged = s->logged;
    mutex_unlock(&s->mutex);
    if (st == ST_OK) {
        txn_raise_gate(v->txn, logged);
        *io_count = more + 1;
    }
    return st;
}

STATUS catalog_sequence_set(Ctx *cx, CatView *v, const CatRelation *rel, int64_t value, bool called)
{
    const CatSequence *q = rel->sequence;
    if (value < q->min || value > q->max) {
        return err_set(cx->err, ST_NUMERIC_VALUE_OUT_OF_RANGE,
                       "setval: value %lld is out of bounds for sequence \"%s\" (%lld..%lld)", (long long)value,
                       rel->name, (long long)q->min, (long long)q->max);
    }
    return sequence_write(cx, v, q->state, value, called);
}

STATUS sequence_write(Ctx *cx, CatView *v, SequenceState *s, int64_t value, bool called)
{
    mutex_lock(&s->mutex);
    Status st = header_write(cx, v->catalog, s->object, value, called);
    if (st == ST_OK) {
        s->loaded = true;
        s->last = value;
        s->called = called;
        s->ahead = 0;
        s->logged = wal_end(txn_store(v->catalog->ts));
        txn_raise_gate(v->txn, s->logged);
    }
    mutex_unlock(&s->mutex);
    return st;
}

STATUS catalog_sequence_state(Ctx *cx, CatView *v, const CatRelation *rel, int64_t *out_last, bool *out_called)
{
    return sequence_read(cx, v, rel->sequence->state, out_last, out_called);
}

STATUS sequence_read(Ctx *cx, CatView *v, SequenceState *s, int64_t *out_last, bool *out_called)
{
    mutex_lock(&s->mutex);
    Status st = s->loaded ? ST_OK : header_read(cx, v->catalog, s);
    *out_last = s->last;
    *out_called = s->called;
    txn_raise_gate(v->txn, s->logged);
    mutex_unlock(&s->mutex);
    return st;
}

/* ---- definitions ---- */

bool catalog_has_changed_relation(const CatView *v, Oid relation)
{
    const CatKey key = {.kind = ENTRY_RELATION, .database = v->database, .oid = relation};
    uint64_t unused;
    return u64map_get(&v->changed, cache_hash(&key), &unused);
}

static STATUS sequence_row(Ctx *cx, CatView *v, Oid oid, const CatSequence *q, const CatRow *old)
{
    HeapValue row[] = {
        cat_oid(oid),     cat_oid(q->type), heap_i64(q->start), heap_i64(q->increment),
        heap_i64(q->max), heap_i64(q->min), heap_i64(q->cache), cat_bool(q->cycle),
    };
    STATIC_ASSERT(ARRAY_LEN(row) == pg_sequence_seqcycle + 1, "all columns of pg_sequence");
    return old != NULL ? cat_update(cx, v, CAT_pg_sequence, old, row) : cat_insert(cx, v, CAT_pg_sequence, row);
}

STATUS sequence_new_storage(Ctx *cx, CatView *v, int64_t value, bool called, CatStorage *out)
{
    *out = (CatStorage){.root = PAGE_NONE};
    Status st = txn_create_table(cx, v->txn, &out->object);
    return st == ST_OK ? header_write(cx, v->catalog, out->object, value, called) : st;
}

static STATUS sequence_columns(Ctx *cx, CatView *v, Oid oid)
{
    static const struct {
        const char *name;
        Oid type;
    } columns[] = {{"last_value", OID_INT8}, {"log_cnt", OID_INT8}, {"is_called", OID_BOOL}};
    Status st = system_columns(cx, v, oid);
    for (unsigned i = 0; st == ST_OK && i < ARRAY_LEN(columns); i++) {
        ValueType t = value_type_of(columns[i].type);
        st = attribute_add(cx, v, oid, (int16_t)(i + 1), str_from(columns[i].name), &t, true, false);
    }
    return st;
}

STATUS catalog_create_sequence(Ctx *cx, CatView *v, Oid schema, Str name, const CatSequence *sequence, Oid *out_oid)
{
    Oid oid = 0;
    CatStorage storage;
    Status st = check_name(cx, name);
    if (st == ST_OK) {
        st = reject_duplicate_relation(cx, v, schema, name);
    }
    if (st == ST_OK) {
        st = catalog_draw_oid(cx, v, &oid);
    }
    if (st == ST_OK) {
        st = class_add(cx, v, oid, schema, name, 0, 0, 'S', 3);
    }
    if (st == ST_OK) {
        st = sequence_columns(cx, v, oid);
    }
    if (st == ST_OK) {
        st = sequence_row(cx, v, oid, sequence, NULL);
    }
    if (st == ST_OK) {
        st = depend_add(cx, v, OID_CLASS_CLASS, oid, 0, OID_NAMESPACE_CLASS, schema, 0, 'n');
    }
    if (st == ST_OK) {
        st = sequence_new_storage(cx, v, sequence->start, false, &storage);
    }
    if (st == ST_OK) {
        st = storage_add(cx, v, v->database, oid, &storage, TS_NONE, NULL);
    }
    if (st == ST_OK) {
        *out_oid = oid;
    }
    return st;
}

STATUS catalog_alter_sequence(Ctx *cx, CatView *v, Oid oid, const CatSequence *sequence)
{
    CatRow old;
    HeapValue key = cat_oid(oid);
    Status st = cat_changed_relation(cx, v, oid);
    if (st == ST_OK) {
        st = cat_find_one(cx, v, pg_sequence_seqrelid_index, &key, 1, &old);
    }
    if (st == ST_OK && old.values == NULL) {
        st = err_set(cx->err, ST_UNDEFINED_TABLE, "sequence with OID %u does not exist", oid);
    }
    return st == ST_OK ? sequence_row(cx, v, oid, sequence, &old) : st;
}

STATUS catalog_restart_sequence(Ctx *cx, CatView *v, Oid oid, int64_t value, bool called)
{
    StorageRow old;
    CatStorage storage;
    Status st = cat_changed_relation(cx, v, oid);
    if (st == ST_OK) {
        st = storage_find(cx, v, v->database, oid, &old);
    }
    if (st == ST_OK) {
        st = sequence_new_storage(cx, v, value, called, &storage);
    }
    if (st == ST_OK) {
        st = storage_replace(cx, v, &old, &storage, TS_NONE, NULL);
    }
    return st == ST_OK ? txn_drop_object(cx, v->txn, old.storage.object) : st;
}

STATUS catalog_drop_sequence(Ctx *cx, CatView *v, Oid oid)
{
    CatRelation *rel;
    HeapValue key = cat_oid(oid);
    Status st = catalog_relation(cx, v, oid, &rel);
    if (st != ST_OK) {
        return st;
    }
    st = delete_where(cx, v, pg_sequence_seqrelid_index, &key, 1);
    if (st == ST_OK) {
        st = class_drop(cx, v, rel);
    }
    catalog_release(rel);
    return st;
}

/* ---- loading ---- */

/* What its own columns show; the OID stands in the text, so that a new name changes nothing. */
static STATUS reading_text(Ctx *cx, Arena *a, Oid oid, const char **out)
{
    *out = arena_printf(a,
                        "SELECT last_value, 0::pg_catalog.int8 AS log_cnt, is_called FROM "
                        "pg_catalog.pg_get_sequence_data(%u::pg_catalog.oid::pg_catalog.regclass)",
                        oid);
    return *out != NULL ? ST_OK : ctx_nomem(cx, 200);
}

STATUS sequence_load(Ctx *cx, CatView *v, Arena *a, CatRelation *rel)
{
    CatRow row;
    StorageRow storage;
    HeapValue key = cat_oid(rel->oid);
    CatSequence *q = ARENA_NEW(a, CatSequence);
    Status st = q != NULL ? cat_find_one(cx, v, pg_sequence_seqrelid_index, &key, 1, &row) : ctx_nomem(cx, sizeof *q);
    if (st == ST_OK && row.values == NULL) {
        st = err_set(cx->err, ST_CORRUPTED, "sequence %u is in no pg_sequence", rel->oid);
    }
    if (st == ST_OK) {
        st = storage_find(cx, v, v->database, rel->oid, &storage);
        st = st == ST_NOT_FOUND ? err_set(cx->err, ST_CORRUPTED, "sequence %u has no storage", rel->oid) : st;
    }
    if (st == ST_OK) {
        st = reading_text(cx, a, rel->oid, &rel->view_text);
    }
    if (st != ST_OK) {
        return st;
    }
    const HeapValue *r = row.values;
    *q = (CatSequence){
        .type = cat_get_oid(&r[pg_sequence_seqtypid]),
        .start = (int64_t)r[pg_sequence_seqstart].u64,
        .increment = (int64_t)r[pg_sequence_seqincrement].u64,
        .max = (int64_t)r[pg_sequence_seqmax].u64,
        .min = (int64_t)r[pg_sequence_seqmin].u64,
        .cache = (int64_t)r[pg_sequence_seqcache].u64,
        .cycle = r[pg_sequence_seqcycle].u8 != 0,
    };
    rel->object = storage.storage.object;
    st = sequence_open(cx, v->catalog, rel->object, &q->state);
    rel->sequence = st == ST_OK ? q : NULL;
    return st;
}
