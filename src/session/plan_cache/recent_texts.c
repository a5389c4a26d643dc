/*
 * session/plan_cache/recent_texts.c: the texts that an EXECUTE of a routine keeps (see recent_texts.h).
 */
#include "session/plan_cache/recent_texts.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "session/core.h"
#include "session/plan_cache/validation.h"
#include "session/statement/direct.h"

enum { TEXTS_MAX = 8, TEXT_BYTES_MAX = 8192, PARAMS_MAX = 64, PLAN_BYTES_MAX = 32 << 20 };

/* What the binder takes from the type of a parameter. */
typedef struct ParamType {
    Oid oid, domain, collation;
    int32_t typmod;
} ParamType;

typedef struct RecentText {
    uint64_t hash;    /* of the text and the types */
    Source *source;   /* held; NULL if the text has come only once, or cannot be kept */
    ParamType *types; /* for which `source` was bound */
    uint32_t n_types;
} RecentText;

struct RecentTexts {
    RecentText v[TEXTS_MAX];
    unsigned oldest;
};

/* Returns false if the types cannot be compared in this form: the fields of a record are not a part of its type. */
static bool describe_types(const ValueType *types, uint32_t n, ParamType out[PARAMS_MAX])
{
    for (uint32_t i = 0; i < n; i++) {
        if (i == PARAMS_MAX || type_holds_records(types[i].oid)) {
            return false;
        }
        out[i] = (ParamType){types[i].oid, types[i].domain, types[i].collation, types[i].typmod};
    }
    return true;
}

static void forget(Session *s, RecentText *t)
{
    source_release(s, t->source);
    mem_free(&s->budget, t->types, t->n_types * sizeof *t->types);
    *t = (RecentText){.hash = t->hash};
}

/* Returns the entry with this hash. If there is none, it notes the hash in place of the oldest and returns NULL. */
static RecentText *find_or_note(Session *s, RecentTexts *recent, uint64_t hash)
{
    for (unsigned i = 0; i < TEXTS_MAX; i++) {
        if (recent->v[i].hash == hash) {
            return &recent->v[i];
        }
    }
    RecentText *t = &recent->v[recent->oldest];
    recent->oldest = (recent->oldest + 1) % TEXTS_MAX;
    forget(s, t);
    t->hash = hash;
    return NULL;
}

/* A plan that has folded a call of a routine is not reused, because the routine may be wrongly called immutable. */
static Status is_reusable(Session *s, const RecentText *t, Str text, const ParamType *types, uint32_t n, bool *out_is)
{
    *out_is = false;
    if (t->source == NULL || t->n_types != n || !str_eq(t->source->text, text) ||
        (n > 0 && memcmp(t->types, types, n * sizeof *types) != 0)) {
        return ST_OK;
    }
    TRY(session_prepare(s));
    Plan *p = t->source->statements->plan;
    return p != NULL && !p->has_folded_routine ? plan_lock_as_new(s, p, out_is) : ST_OK;
}

/*
 * Parsed texts are not evicted as plans are, and a session may run thousands of routines. So a text is added only while
 * memory is plentiful and the session's plans, which include those of the texts kept so far, take little of it.
 */
static bool has_room(Session *s)
{
    const size_t bytes = s->own->plan_cache.kept.bytes;
    return bytes <= PLAN_BYTES_MAX && bytes <= kept_plans_share(s) && budget_surplus(&s->budget) > 0;
}

/* Without memory it keeps nothing. */
static void keep(Session *s, RecentText *t, Source *source, const ParamType *types, uint32_t n)
{
    const Statement *st = source_only_statement(source);
    ASSERT(t->source == NULL && t->types == NULL);
    if (st == NULL || st->tree == NULL || !tree_is_planned(st->tree) || statement_names_a_time(st) || !has_room(s)) {
        return;
    }
    if (n > 0) {
        t->types = mem_alloc(&s->budget, n * sizeof *types);
        if (t->types == NULL) {
            return;
        }
        memcpy(t->types, types, n * sizeof *types);
    }
    t->n_types = n;
    t->source = source_hold(source);
}

Status source_for_one_run(Session *s, Str text, Source **out_source)
{
    TRY(source_new(s, text, out_source));
    for (uint32_t i = 0; i < (*out_source)->n; i++) {
        (*out_source)->statements[i].is_dynamic = true;
    }
    return ST_OK;
}

Status recent_texts_get(Session *s, RecentTexts **io_recent, Str text, const ValueType *types, uint32_t n,
                        Source **out_source)
{
    ParamType described[PARAMS_MAX];
    const bool may_keep =
        text.len <= TEXT_BYTES_MAX && describe_types(types, n, described) && !source_has_old_strings(s, text);
    if (may_keep && *io_recent == NULL) {
        *io_recent = mem_alloc0(&s->budget, sizeof **io_recent);
    }
    if (!may_keep || *io_recent == NULL) {
        return source_for_one_run(s, text, out_source);
    }
    const uint64_t seed = n > 0 ? XXH3_64bits(described, n * sizeof *described) : 0;
    RecentText *t = find_or_note(s, *io_recent, XXH3_64bits_withSeed(text.p, text.len, seed));
    if (t == NULL) {
        return source_for_one_run(s, text, out_source);
    }
    bool reuses = false;
    TRY(is_reusable(s, t, text, described, n, &reuses));
    if (reuses) {
        *out_source = source_hold(t->source);
        return ST_OK;
    }
    forget(s, t);
    TRY(source_new(s, text, out_source));
    keep(s, t, *out_source, described, n);
    return ST_OK;
}

void recent_texts_free(Session *s, RecentTexts *recent)
{
    if (recent == NULL) {
        return;
    }
    for (unsigned i = 0; i < TEXTS_MAX; i++) {
        forget(s, &recent->v[i]);
    }
    mem_free(&s->budget, recent, sizeof *recent);
}
