/*
 * feed/captured_table.c: whether a table is captured, and how its rows are encoded; remembered by each session.
 */
#include "catalog/objects/publication.h"
#include "feed/capture_int.h"

enum { TABLES_REMEMBERED = 1024 };

typedef struct Reasons {
    bool history, named, database, forwarded;
    bool secured; /* the table or an ancestor has row-level security */
    uint64_t bits;
} Reasons;

static Status add_reasons(const FeedCapture *c, Oid table, Reasons *io)
{
    const CaptureEnv *env = &c->env;
    int64_t window_us = 0;
    TRY(feed_own_window(env->cx, env->view, table, &window_us));
    io->history |= window_us != 0;
    io->named |= consumers_want(env->feed, env->view->database, table);
    io->bits |= table_bit(table);
    return ST_OK;
}

static Status note_security(const FeedCapture *c, Oid ancestor, Reasons *io)
{
    CatRelation *rel = NULL;
    const Status st = catalog_relation(c->env.cx, c->env.view, ancestor, &rel);
    io->secured |= st == ST_OK && rel->row_security;
    catalog_release(rel);
    return st == ST_UNDEFINED_TABLE ? ST_OK : st;
}

static Status find_reasons(const FeedCapture *c, const CatRelation *rel, Reasons *out)
{
    const CaptureEnv *env = &c->env;
    Oid *ancestors = NULL;
    uint32_t n = 0;
    if (!cat_is_table(rel) || rel->oid < OID_FIRST_NORMAL || rel->persistence == 't') {
        return ST_OK;
    }
    out->database = is_permanent_table(rel) && consumers_want(env->feed, env->view->database, 0);
    out->named = consumers_want(env->feed, env->view->database, WANTED_EVERY_TABLE);
    out->secured = rel->row_security;
    TRY(add_reasons(c, rel->oid, out));
    TRY(table_ancestors(env->cx, env->view, rel, &ancestors, &n));
    for (uint32_t i = 0; i < n; i++) {
        TRY(add_reasons(c, ancestors[i], out));
        TRY(out->database ? note_security(c, ancestors[i], out) : ST_OK);
    }
    TRY(demand_has_table(env, rel, &out->forwarded));
    out->history &= !out->forwarded; /* Home keeps it. */
    return ST_OK;
}

static void table_free(const FeedCapture *c, CapturedTable *t)
{
    description_release(c->env.feed, t->description);
    mem_free(c->env.cx->budget, t, sizeof *t + t->n_columns * sizeof *t->columns);
}

static Status table_new(const FeedCapture *c, const CatRelation *rel, const FeedTable *described,
                        const Reasons *reasons, CapturedTable **out)
{
    const unsigned n = described != NULL ? described->n_columns : 0;
    CapturedTable *t = mem_alloc0(c->env.cx->budget, sizeof *t + n * sizeof *t->columns);
    if (t == NULL) {
        return ctx_nomem(c->env.cx, sizeof *t + n * sizeof *t->columns);
    }
    t->has_history = reasons->history;
    t->is_forwarded = reasons->forwarded;
    t->bits = reasons->bits;
    t->n_columns = n;
    /* A policy or a row filter may turn an update into an insert, which needs all values. */
    const bool needs_all = reasons->history || reasons->named || reasons->secured || cat_is_filtered(rel);
    for (unsigned i = 0; i < n; i++) {
        const FeedColumn *column = &described->columns[i];
        const CatColumn *own = &rel->columns[column->attnum - 1];
        const PhysType phys = (PhysType)own->value_type.phys;
        t->columns[i] = (CapturedColumn){.physical = own->physical,
                                         .attnum = column->attnum,
                                         .bytes = phys == P_STR ? 0 : (uint8_t)phys_bytes(phys),
                                         .has_text = column->has_text,
                                         .may_omit = !needs_all && !column->in_identity,
                                         .type = own->value_type};
    }
    *out = t;
    return ST_OK;
}

/* *out is the caller's, also after a failure. */
static Status look_up(FeedCapture *c, const CatRelation *rel, bool always, Str grants, StrBuf *bytes,
                      CapturedTable **out)
{
    const CaptureEnv *env = &c->env;
    const Described *d = NULL;
    Reasons reasons = {0};
    TRY(find_reasons(c, rel, &reasons));
    if (!always && !reasons.history && !reasons.named && !reasons.database) {
        return table_new(c, rel, NULL, &reasons, out);
    }
    TRY(description_encode(env->cx, env->feed, env->view, rel, grants, bytes));
    TRY(description_decode(env->cx, env->cx->arena, 0, strbuf_str(bytes), &d));
    TRY(table_new(c, rel, &d->table, &reasons, out));
    return description_hold(env->cx, env->feed, strbuf_str(bytes), &(*out)->description);
}

static Status make(FeedCapture *c, const CatRelation *rel, bool always, Str grants, CapturedTable **out)
{
    Ctx *cx = c->env.cx;
    Arena *outer = cx->arena;
    const ArenaMark mark = arena_mark(&c->scratch);
    CapturedTable *t = NULL;
    StrBuf bytes;
    strbuf_init(&bytes, cx->budget);
    cx->arena = &c->scratch;
    const Status st = look_up(c, rel, always, grants, &bytes, &t);
    cx->arena = outer;
    arena_rewind(&c->scratch, mark);
    strbuf_done(&bytes);
    if (st != ST_OK && t != NULL) {
        table_free(c, t);
    } else {
        *out = t;
    }
    return st;
}

/* The transaction's batches may refer to its description. */
static void set_aside(FeedCapture *c, CapturedTable *t)
{
    if (t != NULL) {
        t->next_stale = c->stale;
        c->stale = t;
    }
}

Status captured_table(FeedCapture *c, const CatRelation *rel, bool always, const CapturedTable **out_table)
{
    /* Both counters are read before the state that they cover, so a concurrent change invalidates the entry. */
    const uint64_t serial = feed_capture_serial(c->env.feed), definitions = atomic_load(c->env.definitions);
    uint64_t value = 0;
    CapturedTable *old = u64map_get(&c->tables, rel->oid, &value) ? (CapturedTable *)(uintptr_t)value : NULL, *t = NULL;
    if (LIKELY(old != NULL && old->version == rel->version && old->serial == serial &&
               old->definitions == definitions && old->generation == c->generation &&
               (!always || old->description != NULL))) {
        *out_table = old;
        return ST_OK;
    }
    TRY(make(c, rel, always, (Str){0}, &t));
    ASSERT(t != NULL);
    t->version = rel->version;
    t->serial = serial;
    t->definitions = definitions;
    t->generation = c->generation;
    const bool is_remembered = !always && u64map_put(&c->tables, rel->oid, (uintptr_t)t);
    set_aside(c, is_remembered ? old : t);
    *out_table = t;
    return ST_OK;
}

Status captured_table_with_grants(FeedCapture *c, const CatRelation *rel, const CapturedTable **out_table)
{
    CapturedTable *t = NULL;
    StrBuf grants;
    strbuf_init(&grants, c->env.cx->budget);
    Status st = dropped_encode_grants(c->env.cx, c->env.feed, c->env.view, rel, &grants);
    st = st == ST_OK ? make(c, rel, true, strbuf_str(&grants), &t) : st;
    strbuf_done(&grants);
    TRY(st);
    set_aside(c, t);
    *out_table = t;
    return ST_OK;
}

void captured_tables_release(FeedCapture *c, bool all)
{
    uint64_t oid = 0, value = 0;
    if (all || c->tables.count > TABLES_REMEMBERED) {
        for (size_t cursor = 0; u64map_next(&c->tables, &cursor, &oid, &value);) {
            set_aside(c, (CapturedTable *)(uintptr_t)value);
        }
        u64map_clear(&c->tables);
    }
    while (c->stale != NULL) {
        CapturedTable *t = c->stale;
        c->stale = t->next_stale;
        table_free(c, t);
    }
}
