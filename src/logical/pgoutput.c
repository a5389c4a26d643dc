/*
 * logical/pgoutput.c: the output plugin of PostgreSQL's subscribers (section "Logical Replication Message Formats").
 *
 * Transactions are sent whole, after their commit, so the messages of versions 1 to 3 are the same. Begin waits for the
 * first change that is published, and a transaction without one sends nothing.
 */
#include "logical/pgoutput.h"

#include "base/try.h"
#include "feed/format.h"
#include "session/client_text.h"
#include "settings/compatibility.h"
#include "types/io.h"

enum { ROUTES_MAX = 4096, TRUNCATE_CASCADE = 1, TRUNCATE_RESTART_IDENTITY = 2 };

/* What the client was last told of a table. Descriptions with different ids are often equal. */
typedef struct Announced {
    uint64_t description;
    StrBuf relation;
    uint64_t version;   /* of the table in today's catalog */
    Lsn checked_for;    /* the position of the last transaction for which that was read */
    bool was_truncated; /* by that transaction */
} Announced;

typedef struct Pgoutput {
    PgoutputOptions options;
    bool is_of_migration; /* the stream is the failback of `rustdb migrate` */
    bool has_begun;       /* Begin has been emitted */
    U64Map routes;        /* id of a description -> Route */
    U64Map announced;     /* table -> Announced */
    VEC(Oid) truncated;
} Pgoutput;

/* ---- fields ---- */

/* Converts the end of the message, from `start` on, to the client's encoding. */
static Status convert_from(Decoder *d, size_t start)
{
    Converter *converter = d->fx.facts->client_converter;
    if (converter == NULL || d->message.failed) {
        return ST_OK;
    }
    Str text = {d->message.p + start, d->message.len - start};
    TRY(client_text_out(converter, d->cx, &text));
    d->message.len = start;
    strbuf_append(&d->message, text.p, text.len);
    return ST_OK;
}

static Status put_string(Decoder *d, Str text)
{
    const size_t start = d->message.len;
    strbuf_append(&d->message, text.p, text.len);
    TRY(convert_from(d, start));
    strbuf_putc(&d->message, '\0');
    return ST_OK;
}

static Status put_qualified(Decoder *d, const char *schema, const char *name)
{
    TRY(put_string(d, str_from(strcmp(schema, "pg_catalog") == 0 ? "" : schema)));
    return put_string(d, str_from(name));
}

/* ---- transactions ---- */

static Status begin(Decoder *d)
{
    Pgoutput *p = d->state;
    if (p->has_begun) {
        return ST_OK;
    }
    p->has_begun = true;
    strbuf_putc(&d->message, 'B');
    put_be64(&d->message, d->commit->record.v);
    put_be64(&d->message, (uint64_t)d->commit->time_us);
    put_be32(&d->message, (uint32_t)d->commit->xid.v);
    return decoder_emit(d, d->first_lsn);
}

static Status commit(Decoder *d)
{
    Pgoutput *p = d->state;
    if (!p->has_begun) {
        return ST_OK;
    }
    p->has_begun = false;
    strbuf_append(&d->message, "C\0", 2); /* no flags */
    put_be64(&d->message, d->commit->record.v);
    put_be64(&d->message, d->commit->position.v);
    put_be64(&d->message, (uint64_t)d->commit->time_us);
    return decoder_emit(d, d->commit->position);
}

/* ---- tables ---- */

static void forget_tables(Decoder *d)
{
    Pgoutput *p = d->state;
    uint64_t key, value;
    for (size_t cursor = 0; u64map_next(&p->routes, &cursor, &key, &value);) {
        route_free(d, (Route *)(uintptr_t)value);
    }
    for (size_t cursor = 0; u64map_next(&p->announced, &cursor, &key, &value);) {
        Announced *announced = (Announced *)(uintptr_t)value;
        strbuf_done(&announced->relation);
        mem_free(&d->session->budget, announced, sizeof *announced);
    }
    u64map_clear(&p->routes);
    u64map_clear(&p->announced);
}

/* Dropping a publication gives all tables new descriptions. So the stream fails, and does not just fall silent. */
static Status route_of(Decoder *d, const FeedTable *table, Route **out_route)
{
    Pgoutput *p = d->state;
    uint64_t value = 0;
    if (u64map_get(&p->routes, table->id, &value)) {
        *out_route = (Route *)(uintptr_t)value;
        return ST_OK;
    }
    if (p->routes.count >= ROUTES_MAX) {
        forget_tables(d);
    }
    TRY(u64map_reserve(&p->routes, p->routes.count + 1) ? ST_OK : ctx_nomem(d->cx, sizeof value));
    TRY(route_new(d, &p->options.publications, table, out_route));
    const bool kept = u64map_put(&p->routes, table->id, (uintptr_t)*out_route);
    ASSERT(kept);
    return (*out_route)->actions == 0 ? pgoutput_check_publications(d, &p->options.publications) : ST_OK;
}

/*
 * Does the stream send this action of the table? A failback leaves out the backlog of a table that has left the
 * publication since: it is dropped or will be copied again, and PostgreSQL may no longer have its old name and columns.
 */
static Status sends_action(Decoder *d, const Route *route, uint8_t action, bool *out_sends)
{
    const Pgoutput *p = d->state;
    *out_sends = (route->actions & action) != 0;
    if (!*out_sends || !p->is_of_migration) {
        return ST_OK;
    }
    CatRelation *rel = NULL;
    const Status st = catalog_relation(d->cx, &d->session->view, route->as.oid, &rel);
    *out_sends = false;
    for (uint32_t i = 0; st == ST_OK && rel->publishing != NULL && i < rel->publishing->n; i++) {
        *out_sends |= strcmp(rel->publishing->v[i].name, p->options.publications.names[0]) == 0;
    }
    catalog_release(rel);
    TRY(st == ST_UNDEFINED_TABLE ? ST_OK : st);
    return *out_sends ? ST_OK : pgoutput_check_publications(d, &p->options.publications);
}

static Status put_relation(Decoder *d, const Route *route, const FeedTable *table)
{
    strbuf_putc(&d->message, 'R');
    put_be32(&d->message, route->as.oid);
    TRY(put_qualified(d, route->as.schema, route->as.name));
    strbuf_putc(&d->message, route->as.identity);
    put_be16(&d->message, route->n_columns);
    for (const RouteColumn *c = route->columns; c < route->columns + route->n_columns; c++) {
        const FeedColumn *column = &table->columns[c->source];
        strbuf_putc(&d->message, c->in_identity ? 1 : 0);
        TRY(put_string(d, str_from(column->name)));
        put_be32(&d->message, column->type);
        put_be32(&d->message, (uint32_t)column->typmod);
    }
    return d->message.failed ? ctx_nomem(d->cx, d->message.len) : ST_OK;
}

static Status send_types(Decoder *d, const Route *route, const FeedTable *table)
{
    for (const RouteColumn *c = route->columns; c < route->columns + route->n_columns; c++) {
        const FeedColumn *column = &table->columns[c->source];
        if (column->type_schema != NULL) {
            strbuf_putc(&d->message, 'Y');
            put_be32(&d->message, column->type);
            TRY(put_qualified(d, column->type_schema, column->type_base));
            TRY(decoder_emit(d, LSN_NONE));
        }
    }
    return ST_OK;
}

static Announced *announced_of(Decoder *d, Oid table)
{
    Pgoutput *p = d->state;
    uint64_t value = 0;
    if (u64map_get(&p->announced, table, &value)) {
        return (Announced *)(uintptr_t)value;
    }
    Announced *announced = mem_alloc0(&d->session->budget, sizeof *announced);
    if (announced == NULL || !u64map_put(&p->announced, table, (uintptr_t)announced)) {
        mem_free(&d->session->budget, announced, sizeof *announced);
        return NULL;
    }
    strbuf_init(&announced->relation, &d->session->budget);
    return announced;
}

/*
 * A table that leaves a publication and returns has its former description. But PostgreSQL's subscriber needs a Relation
 * message then, or it also applies the changes that its new copy of the table has.
 */
static Status forget_if_altered(Decoder *d, Oid table, Announced *announced)
{
    CatRelation *rel = NULL;
    const Status st = catalog_relation(d->cx, &d->session->view, table, &rel);
    const uint64_t version = st == ST_OK ? rel->version : announced->version;
    catalog_release(rel);
    if (version != announced->version || announced->was_truncated) {
        strbuf_reset(&announced->relation);
    }
    announced->version = version;
    announced->was_truncated = false;
    announced->checked_for = d->commit->position;
    return st == ST_UNDEFINED_TABLE ? ST_OK : st;
}

/* Sends what must precede a change: Begin, and Type and Relation unless the client has them. */
static Status announce(Decoder *d, const Route *route, const FeedTable *table)
{
    Announced *announced = announced_of(d, route->as.oid);
    if (announced == NULL) {
        return ctx_nomem(d->cx, sizeof *announced);
    }
    TRY(begin(d));
    TRY(announced->checked_for.v != d->commit->position.v ? forget_if_altered(d, route->as.oid, announced) : ST_OK);
    if (announced->description == route->description && announced->relation.len > 0) {
        return ST_OK;
    }
    announced->description = route->description;
    TRY(put_relation(d, route, table));
    const bool is_known = str_eq(strbuf_str(&announced->relation), strbuf_str(&d->message));
    strbuf_reset(&announced->relation);
    strbuf_append(&announced->relation, d->message.p, d->message.len);
    strbuf_reset(&d->message);
    if (is_known) {
        return ST_OK;
    }
    TRY(send_types(d, route, table));
    TRY(put_relation(d, route, table));
    return decoder_emit(d, LSN_NONE);
}

/* ---- rows ---- */

/* The protocol marks each value as binary or text, so one that has no binary form is sent as text. */
static bool may_send_binary(const Decoder *d, const FeedColumn *column)
{
    return !column->has_text || type_is_enum(column->value_type.oid) ||
           setting_has_behavior(d->session->settings, BEHAVIOR_binary_user_types);
}

static Status put_value(Decoder *d, const FeedTable *table, const FeedRow *row, unsigned column)
{
    const Pgoutput *p = d->state;
    const size_t mark = d->message.len;
    bool is_binary = false;
    strbuf_putc(&d->message, '\0'); /* The mark and the length are filled in when they are known. */
    put_be32(&d->message, 0);
    const size_t start = d->message.len;
    if (p->options.binary && may_send_binary(d, &table->columns[column])) {
        TRY(feed_value_binary(&d->fx, table, row, column, &d->message, &is_binary));
    }
    if (!is_binary) {
        TRY(feed_value_text(&d->fx, table, row, column, &d->message));
        TRY(convert_from(d, start));
    }
    if (!d->message.failed) {
        d->message.p[mark] = is_binary ? 'b' : 't';
        store_be32(d->message.p + start - sizeof(uint32_t), (uint32_t)(d->message.len - start));
    }
    return ST_OK;
}

/* `kind` is 'N' for a new row, 'O' for a whole old one, 'K' for its replica identity. */
static Status put_row(Decoder *d, const Route *route, const FeedTable *table, const FeedRow *row, char kind)
{
    strbuf_putc(&d->message, kind);
    put_be16(&d->message, route->n_columns);
    for (const RouteColumn *c = route->columns; c < route->columns + route->n_columns; c++) {
        const bool is_sent = kind == 'N' || c->in_identity || table->columns[c->source].in_identity;
        if (is_sent && row->values[c->source].state == HEAP_PRESENT) {
            TRY(put_value(d, table, row, c->source));
        } else {
            strbuf_putc(&d->message, is_sent && row->values[c->source].state == HEAP_OVERFLOW ? 'u' : 'n');
        }
    }
    return ST_OK;
}

static Status send_row_change(Decoder *d, const Route *route, const FeedChange *c)
{
    TRY(announce(d, route, c->table));
    strbuf_putc(&d->message, c->op == FEED_INSERT ? 'I' : c->op == FEED_UPDATE ? 'U' : 'D');
    put_be32(&d->message, route->as.oid);
    if (c->op == FEED_DELETE || (c->op == FEED_UPDATE && change_needs_old_row(c))) {
        TRY(put_row(d, route, c->table, &c->old_row, route->as.identity == IDENTITY_FULL ? 'O' : 'K'));
    }
    TRY(c->op != FEED_DELETE ? put_row(d, route, c->table, &c->new_row, 'N') : ST_OK);
    return decoder_emit(d, c->lsn);
}

static Status row_changed(Decoder *d, const FeedChange *change, uint8_t action)
{
    Route *route = NULL;
    FeedChange shown = *change;
    bool passes = false;
    TRY(route_of(d, change->table, &route));
    TRY(sends_action(d, route, action, &passes));
    if (passes) {
        TRY(decoder_authorize(d, route->as.oid, &shown, &passes));
    }
    TRY(passes ? route_filter(route, action, &shown, &passes) : ST_OK);
    return passes ? send_row_change(d, route, &shown) : ST_OK;
}

/* ---- other changes ---- */

/* PostgreSQL describes a table again before a Truncate, and before its first change in a later transaction. */
static Status announce_truncated(Decoder *d, const Route *route, const FeedTable *table)
{
    Announced *announced = announced_of(d, route->as.oid);
    if (announced == NULL) {
        return ctx_nomem(d->cx, sizeof *announced);
    }
    strbuf_reset(&announced->relation);
    TRY(announce(d, route, table));
    announced->was_truncated = true;
    return ST_OK;
}

static Status send_truncate(Decoder *d, const FeedChange *last)
{
    Pgoutput *p = d->state;
    strbuf_putc(&d->message, 'T');
    put_be32(&d->message, (uint32_t)p->truncated.n);
    strbuf_putc(&d->message, (char)(((last->flags & FEED_CASCADE) != 0 ? TRUNCATE_CASCADE : 0) |
                                    ((last->flags & FEED_RESTART_IDENTITY) != 0 ? TRUNCATE_RESTART_IDENTITY : 0)));
    for (size_t i = 0; i < p->truncated.n; i++) {
        put_be32(&d->message, p->truncated.v[i]);
    }
    p->truncated.n = 0;
    return decoder_emit(d, last->lsn);
}

static Status table_truncated(Decoder *d, const FeedChange *change)
{
    Pgoutput *p = d->state;
    Route *route = NULL;
    FeedChange shown = *change;
    bool visible = false;
    TRY(route_of(d, change->table, &route));
    TRY(sends_action(d, route, PUBLISH_TRUNCATE, &visible));
    if (visible) {
        TRY(decoder_authorize(d, route->as.oid, &shown, &visible));
    }
    if (visible) {
        TRY(announce_truncated(d, route, change->table));
        TRY(VEC_PUSH(&p->truncated, route->as.oid) ? ST_OK : ctx_nomem(d->cx, sizeof(Oid)));
    }
    return (change->flags & FEED_MORE_TABLES) == 0 && p->truncated.n > 0 ? send_truncate(d, change) : ST_OK;
}

/*
 * A non-transactional message carries its commit position, because no Commit follows that the client could acknowledge.
 */
static Status message(Decoder *d, const FeedChange *change)
{
    const bool transactional = change_is_transactional(change);
    const Lsn lsn = transactional ? change->lsn : d->commit->position;
    TRY(transactional ? begin(d) : ST_OK);
    strbuf_putc(&d->message, 'M');
    strbuf_putc(&d->message, transactional ? 1 : 0);
    put_be64(&d->message, lsn.v);
    TRY(put_string(d, change->prefix));
    put_be32(&d->message, (uint32_t)change->content.len);
    strbuf_append(&d->message, change->content.p, change->content.len);
    return decoder_emit(d, lsn);
}

static Status changed(Decoder *d, const FeedChange *change)
{
    const Pgoutput *p = d->state;
    switch (change->op) {
    case FEED_INSERT: return row_changed(d, change, PUBLISH_INSERT);
    case FEED_UPDATE: return row_changed(d, change, PUBLISH_UPDATE);
    case FEED_DELETE: return row_changed(d, change, PUBLISH_DELETE);
    case FEED_TRUNCATE: return table_truncated(d, change);
    case FEED_MESSAGE: return p->options.messages ? message(d, change) : ST_OK;
    default: return ST_OK;
    }
}

static Status start(Decoder *d, const DecoderOption *options, uint32_t n)
{
    Pgoutput *p = d->state;
    d->is_binary = true;
    u64map_init(&p->routes, &d->session->budget);
    u64map_init(&p->announced, &d->session->budget);
    p->truncated.budget = &d->session->budget;
    TRY(pgoutput_read_options(d, options, n, &p->options));
    const Publications *wanted = &p->options.publications;
    p->is_of_migration = wanted->n == 1 && strncmp(wanted->names[0], "rustdb_migrate_", strlen("rustdb_migrate_")) == 0;
    return ST_OK;
}

static void stop(Decoder *d)
{
    Pgoutput *p = d->state;
    forget_tables(d);
    u64map_done(&p->routes);
    u64map_done(&p->announced);
    VEC_DONE(&p->truncated);
}

const OutputPlugin PGOUTPUT_PLUGIN = {"pgoutput", sizeof(Pgoutput), start, changed, commit, stop, true};
