/*
 * session/constraint/reference_queries.c: see reference_queries.h.
 */
#include "session/constraint/reference_queries.h"
#include "catalog/objects/rule.h"
#include "session/plan_cache/plan_tables.h"
#include "types/range/range.h"

/* The statements for one constraint; their texts have names in them, of these versions of the tables. */
struct RefConstraint {
    uint64_t child, parent;
    char schemas[2][CAT_NAME_MAX + 1]; /* by of_parent; renaming a schema changes no version */
    uint32_t nulls;                    /* the columns in which REF_CHILD_OWN looks for NULL */
    Source *sources[REF_QUERIES];
};

static void release_sources(Session *s, struct RefConstraint *c)
{
    for (unsigned i = 0; i < REF_QUERIES; i++) {
        source_release(s, c->sources[i]);
        c->sources[i] = NULL;
    }
}

void references_clear(Session *s)
{
    References *r = &s->own->references;
    size_t cursor = 0;
    uint64_t oid, at;
    while (u64map_next(&r->constraints, &cursor, &oid, &at)) {
        struct RefConstraint *c = (struct RefConstraint *)(uintptr_t)at;
        release_sources(s, c);
        mem_free(&s->budget, c, sizeof *c);
    }
    u64map_clear(&r->constraints);
}

uint32_t references_null_columns(const RefEvent *e)
{
    uint32_t bits = 0;
    for (uint16_t i = 0; i < e->n; i++) {
        bits |= (uint32_t)(e->key[i].state == HEAP_NULL) << i;
    }
    return bits;
}

/* ---- texts ---- */

static bool of_parent(RefQuery q)
{
    return q == REF_PARENT_OF_CHILD || q == REF_PARENT_AGAIN;
}

/* Whether trailing blanks count, and how exact numbers are rounded, is for the referenced column to say. */
const char *references_cast(const CatRelation *child, const CatRelation *parent, const CatConstraint *c, uint16_t i)
{
    const Oid from = child->columns[c->keys[i] - 1].value_type.oid;
    const Oid to = parent->columns[c->ref_keys[i] - 1].value_type.oid;
    if (to == OID_FLOAT4 && from != OID_FLOAT4 && from != OID_FLOAT8) {
        return "::pg_catalog.float4";
    }
    const bool from_padded = from == OID_BPCHAR, to_padded = to == OID_BPCHAR;
    return from_padded == to_padded ? "" : to_padded ? "::pg_catalog.bpchar" : "::pg_catalog.text";
}

void references_put_collate(const CatRelation *child, const CatRelation *parent, const CatConstraint *c, uint16_t i,
                            StrBuf *sb)
{
    const CatColumn *from = &child->columns[c->keys[i] - 1];
    const CatColumn *to = &parent->columns[c->ref_keys[i] - 1];
    if (from->collation != to->collation && from->collation != 0 && to->collation != 0) {
        strbuf_printf(sb, " COLLATE pg_catalog.\"#%u\"", to->collation);
    }
}

static void put_condition(RefQuery q, const CatRelation *child, const CatRelation *parent, const CatConstraint *c,
                          uint32_t nulls, StrBuf *sb)
{
    for (uint16_t i = 0; i < c->n_keys; i++) {
        const CatColumn *column = of_parent(q) ? &parent->columns[c->ref_keys[i] - 1] : &child->columns[c->keys[i] - 1];
        const char *cast = q == REF_PARENT_AGAIN || q == REF_CHILD_OWN ? "" : references_cast(child, parent, c, i);
        strbuf_puts(sb, i == 0 ? " WHERE x." : " AND x.");
        catalog_quote(str_from(column->name), sb);
        if (nulls >> i & 1) {
            strbuf_puts(sb, " IS NULL");
        } else if (c->has_period && i + 1 == c->n_keys && q != REF_CHILD_OWN) {
            strbuf_printf(sb, " && $%u", i + 1U);
        } else if (of_parent(q)) {
            strbuf_printf(sb, " = $%u%s", i + 1U, cast);
        } else {
            strbuf_printf(sb, "%s = $%u", cast, i + 1U);
            if (q != REF_CHILD_OWN) {
                references_put_collate(child, parent, c, i, sb);
            }
        }
    }
}

static void put_settings(const CatRelation *child, const CatConstraint *c, RefQuery q, bool on_delete, StrBuf *sb)
{
    bool some = on_delete && c->n_reset_keys > 0 && q != REF_UPDATE;
    uint16_t n = some ? c->n_reset_keys : c->n_keys;
    const int16_t *attnums = some ? c->reset_keys : c->keys;
    for (uint16_t i = 0; i < n; i++) {
        strbuf_puts(sb, i == 0 ? " SET " : ", ");
        catalog_quote(str_from(child->columns[attnums[i] - 1].name), sb);
        if (q == REF_UPDATE) {
            strbuf_printf(sb, " = $%u", c->n_keys + i + 1U);
        } else {
            strbuf_puts(sb, q == REF_SET_NULL ? " = NULL" : " = DEFAULT");
        }
    }
}

static void put_period(const CatRelation *rel, const int16_t *keys, uint16_t n_keys, StrBuf *sb)
{
    strbuf_puts(sb, "x.");
    catalog_quote(str_from(rel->columns[keys[n_keys - 1] - 1].name), sb);
}

static void put_table(const CatRelation *rel, const char *schema, StrBuf *sb)
{
    strbuf_puts(sb, rel->partitioning != NULL ? "" : "ONLY ");
    catalog_quote(str_from(schema), sb);
    strbuf_putc(sb, '.');
    catalog_quote(str_from(rel->name), sb);
    strbuf_puts(sb, " x");
}

/* Writes the query for the cover: the union of the referenced periods that have the key and overlap its period. */
static void put_cover(const RefWork *w, RefQuery q, const char *schema, StrBuf *sb)
{
    strbuf_puts(sb, "SELECT pg_catalog.range_agg(period) FROM (SELECT ");
    put_period(w->parent, w->c->ref_keys, w->c->n_keys, sb);
    strbuf_puts(sb, " FROM ");
    put_table(w->parent, schema, sb);
    put_condition(q, w->child, w->parent, w->c, 0, sb);
    strbuf_puts(sb, " FOR KEY SHARE OF x) locked (period)");
    if (q == REF_PARENT_OF_CHILD) {
        strbuf_printf(sb, " HAVING $%u <@ pg_catalog.range_agg(period)", (unsigned)w->c->n_keys);
    }
}

/* Such a statement has the cover as a parameter behind the key. */
static bool takes_cover(const CatConstraint *c, RefQuery q)
{
    return c->has_period && q == REF_CHILD;
}

/*
 * Writes the SQL text of statement `q`. The rows that it locks in either table stay as they are until this transaction
 * ends.
 */
static Status put_query(const RefWork *w, RefQuery q, const char *schema, StrBuf *sb)
{
    const CatConstraint *c = w->c;
    bool reads = of_parent(q) || q == REF_CHILD || q == REF_CHILD_OWN;
    const CatRelation *rel = of_parent(q) ? w->parent : w->child;
    if (c->has_period && of_parent(q)) {
        put_cover(w, q, schema, sb);
        return sb->failed ? ctx_nomem(&w->s->cx, sb->len) : ST_OK;
    }
    strbuf_puts(sb, reads ? "SELECT 1 FROM " : q == REF_DELETE ? "DELETE FROM " : "UPDATE ");
    put_table(rel, schema, sb);
    if (!reads && q != REF_DELETE) {
        put_settings(w->child, c, q, w->e->now == NULL, sb);
    }
    put_condition(q, w->child, w->parent, c, references_null_columns(w->e), sb);
    if (takes_cover(c, q)) {
        strbuf_puts(sb, " AND (");
        put_period(rel, c->keys, c->n_keys, sb);
        strbuf_printf(sb, " * $%u <@ $%u) IS NOT TRUE", (unsigned)c->n_keys, c->n_keys + 1U);
    }
    if (q == REF_CHILD_OWN && !c->validated) { /* older rows may have the key without a parent */
        strbuf_puts(sb, " AND x.xmin = pg_catalog.pg_current_xact_id()::pg_catalog.xid");
    }
    strbuf_puts(sb, reads ? " LIMIT 1 FOR KEY SHARE OF x" : "");
    return sb->failed ? ctx_nomem(&w->s->cx, sb->len) : ST_OK;
}

/* Parameters are of the types that the key's values have: the child's, or the parent's. */
static Status make_source(const RefWork *w, RefQuery q, const char *schema, Source **out)
{
    Session *s = w->s;
    const CatConstraint *c = w->c;
    StrBuf sql;
    strbuf_init(&sql, &s->budget);
    Status st = put_query(w, q, schema, &sql);
    if (st == ST_OK) {
        st = source_own(s, strbuf_str(&sql), out);
    }
    strbuf_done(&sql);
    TRY(st);
    bool of_child = q == REF_PARENT_OF_CHILD || q == REF_CHILD_OWN;
    uint32_t n = c->n_keys * (q == REF_UPDATE ? 2U : 1U) + takes_cover(c, q);
    Oid *types = ARENA_ARRAY(&(*out)->arena, Oid, n);
    if (types == NULL) {
        source_release(s, *out);
        *out = NULL;
        return ctx_nomem(&s->cx, n * sizeof *types);
    }
    for (uint32_t i = 0; i < n; i++) {
        uint32_t k = i % c->n_keys;
        types[i] = of_child ? w->child->columns[c->keys[k] - 1].type : w->parent->columns[c->ref_keys[k] - 1].type;
    }
    if (takes_cover(c, q)) {
        types[n - 1] = multirange_type_of(w->parent->columns[c->ref_keys[c->n_keys - 1] - 1].value_type.oid);
    }
    (*out)->statements[0].given = types;
    (*out)->statements[0].n_given = n;
    return ST_OK;
}

/*
 * Finds the parsed statement `q` of the event's foreign key in the session's cache. It builds the statement if it is
 * missing, or if a table or a schema's name has changed.
 */
static Status source_of(const RefWork *w, RefQuery q, const CatObject *schema, Source **out)
{
    Session *s = w->s;
    const RefEvent *e = w->e;
    References *r = &s->own->references;
    uint64_t at;
    /* SET NULL (some columns) is for DELETE alone. */
    uint64_t key = (uint64_t)w->c->oid << 1 | (e->now == NULL);
    if (!u64map_get(&r->constraints, key, &at)) {
        struct RefConstraint *fresh = mem_alloc0(&s->budget, sizeof *fresh);
        if (fresh == NULL || !u64map_put(&r->constraints, key, (uintptr_t)fresh)) {
            mem_free(&s->budget, fresh, fresh != NULL ? sizeof *fresh : 0);
            return ctx_nomem(&s->cx, sizeof *fresh);
        }
        at = (uintptr_t)fresh;
    }
    struct RefConstraint *known = (struct RefConstraint *)(uintptr_t)at;
    if (known->child != w->child->version || known->parent != w->parent->version ||
        strcmp(known->schemas[of_parent(q)], schema->name) != 0) {
        release_sources(s, known);
        known->child = w->child->version;
        known->parent = w->parent->version;
        memcpy(known->schemas[of_parent(q)], schema->name, sizeof schema->name);
    }
    if (q == REF_CHILD_OWN && known->nulls != references_null_columns(e)) {
        source_release(s, known->sources[q]);
        known->sources[q] = NULL;
        known->nulls = references_null_columns(e);
    }
    if (known->sources[q] == NULL) {
        TRY(make_source(w, q, schema->name, &known->sources[q]));
    }
    *out = known->sources[q];
    return ST_OK;
}

/* ---- running ---- */

/* A numeric of a column may have another form than a parameter. */
Status references_param(Session *s, const ValueType *from, const HeapValue *v, const ValueType *to, ExprParam *out)
{
    FnCtx fx = {.cx = &s->cx, .arena = s->cx.arena, .facts = &s->facts};
    *out = (ExprParam){.is_null = v->state == HEAP_NULL};
    if (out->is_null) {
        return ST_OK;
    }
    if (from->phys == to->phys && from->oid == to->oid) {
        memcpy(&out->value, v->bytes, phys_bytes((PhysType)from->phys));
        return ST_OK;
    }
    StrBuf text;
    HeapValue copy = *v;
    strbuf_init(&text, &s->budget);
    Status st = type_out(&fx, from, copy.bytes, &text);
    if (st == ST_OK && text.failed) {
        st = ctx_nomem(&s->cx, text.len);
    }
    if (st == ST_OK) {
        st = type_in(&fx, to, strbuf_str(&text), s->cx.arena, &out->value);
    }
    strbuf_done(&text);
    return st;
}

/* A referenced row must be one that the transaction sees; a referencing row counts even if it is newer. */
static FrameSnapshot snapshot_of(RefQuery q)
{
    switch (q) {
    case REF_PARENT_OF_CHILD: return FRAME_SEES_SNAPSHOT;
    case REF_PARENT_AGAIN:
    case REF_CHILD:
    case REF_CHILD_OWN: return FRAME_SEES_NEWEST;
    default: return FRAME_REFUSES_NEWER;
    }
}

/* A ChunkSink that copies the one value of its statement into a StrBuf, which stays empty for NULL. */
static Status keep_cover(void *cover, const PhysicalPlan *plan, const Chunk *chunk)
{
    (void)plan;
    const uint32_t row = chunk->sel != NULL ? chunk->sel[0] : 0;
    if ((chunk->sel != NULL ? chunk->sel_count : chunk->count) > 0 && !vec_is_null(&chunk->columns[0], row)) {
        const Str bytes = strview_str(vec_at(&chunk->columns[0], row));
        strbuf_append(cover, bytes.p, bytes.len);
    }
    return ST_OK;
}

/* Fails if the action `q`, which has changed rows, has passed over a rule of the referencing table. */
static Status refuse_skipped_rules(const RefWork *w, RefQuery q)
{
    Session *s = w->s;
    const char event = q == REF_DELETE ? RULE_DELETE : RULE_UPDATE;
    for (uint32_t i = 0; i < w->child->n_rules; i++) {
        const CatRule *rule = &w->child->rules[i];
        if (rule->event == event && trigger_fires(rule->enabled, session_is_replica(s))) {
            const Status st = err_set(&s->error, ST_FEATURE_NOT_SUPPORTED,
                                      "the action of foreign key \"%s\" cannot apply rule \"%s\" of table \"%s\"",
                                      w->c->name, rule->name, w->child->name);
            err_hint(&s->error, "Change the referencing rows first, or replace the rule by a trigger.");
            return st;
        }
    }
    return ST_OK;
}

/*
 * Executes the plan with the event's key as its parameters. Returns ST_RETRY if a partition has changed since the plan
 * was made. For a key with a period, REF_PARENT_AGAIN fills `cover` and REF_CHILD reads it; it is NULL otherwise.
 */
static Status run_plan(const RefWork *w, RefQuery q, Frame *frame, Plan *p, StrBuf *cover, bool *out_any)
{
    Session *s = w->s;
    const RefEvent *e = w->e;
    const LogicalStatement *l = p->logical;
    bool by_child = e->action == '\0';
    ExprParam params[64];
    FrameCounts counts;
    const ChunkSink sink = {keep_cover, cover};
    if (takes_cover(w->c, q)) {
        params[e->n] = (ExprParam){.is_null = cover->len == 0};
        params[e->n].value.str = strview_make(cover->len > 0 ? cover->p : "", (uint32_t)cover->len);
    }
    for (uint32_t i = 0; i < l->n_params - takes_cover(w->c, q); i++) {
        uint32_t k = i % e->n;
        const CatColumn *column =
            by_child ? &w->child->columns[w->c->keys[k] - 1] : &w->parent->columns[w->c->ref_keys[k] - 1];
        const HeapValue *v = i < e->n ? &e->key[k] : &e->now[k];
        TRY(references_param(s, &column->value_type, v, &l->params[i], &params[i]));
    }
    bool is_current = false;
    TRY(plan_lock_members(s, p, params, LOCK_WAIT, &is_current));
    if (!is_current) {
        return ST_RETRY;
    }
    TRY(frame_execute(frame, p, params, l->n_params, cover != NULL && of_parent(q) ? &sink : NULL, &counts));
    *out_any = counts.rows > 0;
    return counts.changed > 0 ? refuse_skipped_rules(w, q) : ST_OK;
}

/*
 * Plans and runs statement `q` once. Returns ST_RETRY if its text now names another table, because the table's lock
 * does not keep its schema from being renamed.
 */
static Status plan_and_run(const RefWork *w, RefQuery q, Frame *frame, StrBuf *cover, bool *out_any)
{
    Session *s = w->s;
    const CatRelation *table = of_parent(q) ? w->parent : w->child;
    CatObject schema;
    Source *source = NULL;
    Plan *p = NULL;
    TRY(ctx_poll(&s->cx));
    TRY(catalog_object(&s->cx, &s->view, CAT_SCHEMA, table->schema, &schema));
    TRY(source_of(w, q, &schema, &source));
    ASSERT(source != NULL);
    (void)source_hold(source);
    Status st = frame_plan_unlocked(frame, &source->statements[0], &p);
    if (st == ST_OK) {
        st = p->logical->relations[0]->oid == table->oid ? run_plan(w, q, frame, p, cover, out_any) : ST_RETRY;
        plan_drop(s, p);
    }
    source_release(s, source);
    return st;
}

static Status run_query(const RefWork *w, RefQuery q, StrBuf *cover, bool *out_any)
{
    Session *s = w->s;
    Frame *frame = NULL;
    const FrameOptions options = {.snapshot = snapshot_of(q),
                                  .role = of_parent(q) ? w->parent->owner : w->child->owner,
                                  .catalog_path = true,
                                  .internal = true,
                                  .serves_key = true,
                                  .leaves_events = true};
    *out_any = false;
    TRY(frame_push(s, &options, &frame));
    Status st = ST_RETRY;
    while (st == ST_RETRY) { /* Each round has met the DDL of another transaction. */
        st = plan_and_run(w, q, frame, cover, out_any);
    }
    return frame_pop(frame, st);
}

/* These are two statements, so that each reads its table as the owner of that table. */
static Status find_uncovered(const RefWork *w, StrBuf *cover, bool *out_any)
{
    TRY(run_query(w, REF_PARENT_AGAIN, cover, out_any));
    return cover->failed ? ctx_nomem(&w->s->cx, cover->len) : run_query(w, REF_CHILD, cover, out_any);
}

Status references_query(const RefWork *w, RefQuery q, bool *out_any)
{
    StrBuf cover;
    if (!takes_cover(w->c, q)) {
        return run_query(w, q, NULL, out_any);
    }
    strbuf_init(&cover, &w->s->budget);
    const Status st = find_uncovered(w, &cover, out_any);
    strbuf_done(&cover);
    return st;
}
