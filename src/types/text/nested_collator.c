/*
 * types/text/nested_collator.c: keeps one collator for each list of fields (see nested_collator.h).
 */
#include "types/text/nested_collator.h"

#include "base/map.h"
#include "base/rng.h"
#include "os/thread.h"
#include "types/registry.h"

typedef struct Entry {
    Collator collator;
    struct Entry *next; /* with the same hash */
    CollatorField fields[];
} Entry;

struct RecordCollators {
    Budget *budget;
    Mutex mutex;    /* RANK_LEAF: guards the rest */
    U64Map entries; /* by the hash of the fields */
    uint32_t count;
};

/* ---- fields ---- */

static bool is_name(const ValueType *t)
{
    return t->oid == OID_NAME || t->oid == OID_NAME_ARRAY;
}

CollatorField collator_field_of(const ValueType *t, const Collator *locale)
{
    const Collator *order = collator_order(t->collator);
    if (type_nests_texts(t->oid)) {
        return (CollatorField){0, order};
    }
    const bool is_usual = t->collation == 0 || (t->collation == COLLATION_DEFAULT && !is_name(t)) ||
                          (order == locale && (locale == NULL || !is_name(t)));
    return is_usual ? (CollatorField){0, locale} : (CollatorField){t->collation, order};
}

const Collator *collator_in_record(const Collator *record, uint32_t i, const ValueType *field)
{
    if (record == NULL || (field->collation == 0 && !type_nests_texts(field->oid))) {
        return NULL;
    }
    const Collator *usual = record->n_fields > 0 ? record->locale : record;
    if (i >= record->n_fields) {
        return is_name(field) ? NULL : usual;
    }
    /* One expression can give records of different shapes, so the field need not be of the type that was described. */
    const Collator *own = record->fields[i].collator;
    return own == NULL || own->n_fields == 0 || type_holds_records(field->oid) ? own : usual;
}

/* ---- the set ---- */

static size_t entry_bytes(uint32_t n_fields)
{
    return sizeof(Entry) + n_fields * sizeof(CollatorField);
}

RecordCollators *record_collators_new(Budget *budget)
{
    RecordCollators *set = mem_alloc0(budget, sizeof *set);
    if (set != NULL) {
        set->budget = budget;
        mutex_init(&set->mutex, RANK_LEAF);
        u64map_init(&set->entries, budget);
    }
    return set;
}

void record_collators_free(RecordCollators *set)
{
    size_t cursor = 0;
    uint64_t hash = 0, first = 0;
    if (set == NULL) {
        return;
    }
    while (u64map_next(&set->entries, &cursor, &hash, &first)) {
        for (Entry *e = (Entry *)(uintptr_t)first, *next = NULL; e != NULL; e = next) {
            next = e->next;
            mem_free(set->budget, e, entry_bytes(e->collator.n_fields));
        }
    }
    u64map_done(&set->entries);
    mutex_done(&set->mutex);
    mem_free(set->budget, set, sizeof *set);
}

static uint64_t hash_of(const Collator *c)
{
    uint64_t hash = (uintptr_t)c->locale;
    for (uint32_t i = 0; i < c->n_fields; i++) {
        hash = mix64(mix64(hash ^ c->fields[i].collation) ^ (uintptr_t)c->fields[i].collator);
    }
    return hash >> 1; /* The map does not take UINT64_MAX. */
}

static bool is_same(const Collator *a, const Collator *b)
{
    bool same = a->locale == b->locale && a->n_fields == b->n_fields;
    for (uint32_t i = 0; same && i < a->n_fields; i++) {
        same = a->fields[i].collation == b->fields[i].collation && a->fields[i].collator == b->fields[i].collator;
    }
    return same;
}

/* Returns the set's copy of `wanted`, or NULL if the set is full or memory is short. */
static const Collator *find_or_add_locked(RecordCollators *set, const Collator *wanted)
{
    const uint64_t hash = hash_of(wanted);
    uint64_t first = 0;
    (void)u64map_get(&set->entries, hash, &first);
    for (const Entry *e = (const Entry *)(uintptr_t)first; e != NULL; e = e->next) {
        if (is_same(&e->collator, wanted)) {
            return &e->collator;
        }
    }
    const size_t bytes = entry_bytes(wanted->n_fields);
    Entry *fresh = set->count < RECORD_COLLATORS_MAX ? mem_alloc(set->budget, bytes) : NULL;
    if (fresh == NULL) {
        return NULL;
    }
    if (!u64map_put(&set->entries, hash, (uintptr_t)fresh)) {
        mem_free(set->budget, fresh, bytes);
        return NULL;
    }
    fresh->collator = *wanted;
    fresh->collator.fields = memcpy(fresh->fields, wanted->fields, wanted->n_fields * sizeof *wanted->fields);
    fresh->next = (Entry *)(uintptr_t)first;
    set->count++;
    return &fresh->collator;
}

Status collator_of_record(Ctx *cx, const Collator *locale, const CollatorField *fields, uint32_t n,
                          const Collator **out_collator)
{
    Collator wanted = {.deterministic = true, .fields = fields, .n_fields = n, .locale = locale};
    RecordCollators *set = locale != NULL ? locale->records : NULL;
    bool is_usual = true;
    for (uint32_t i = 0; i < n; i++) {
        const Collator *c = fields[i].collator;
        is_usual &= fields[i].collation == 0 && c == locale;
        wanted.deterministic &= collator_is_deterministic(c);
        wanted.has_icu_field |= collator_sorts_by_icu(c);
        set = c != NULL ? c->records : set;
    }
    if (is_usual || set == NULL) {
        *out_collator = locale;
        return ST_OK;
    }
    wanted.records = set;
    mutex_lock(&set->mutex);
    const Collator *found = find_or_add_locked(set, &wanted);
    const bool is_full = set->count == RECORD_COLLATORS_MAX;
    mutex_unlock(&set->mutex);
    if (found == NULL) {
        return is_full ? err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED,
                                 "rows have had more than %d combinations of collations since the server started",
                                 RECORD_COLLATORS_MAX)
                       : ctx_nomem(cx, entry_bytes(n));
    }
    *out_collator = found;
    return ST_OK;
}
