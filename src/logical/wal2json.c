/*
 * logical/wal2json.c: the output plugin that writes changes as JSON, for the consumers of the plugin of this name.
 *
 * Format 1 has one object for a transaction, and an array for each property of a row's columns. Format 2 has one object
 * for a change, and one for each column.
 */
#include "logical/wal2json.h"

#include "base/try.h"
#include "catalog/shard/whole.h"
#include "feed/format.h"
#include "types/json/json.h"
#include "types/text/database_bytes.h"

typedef struct Wal2Json {
    Wal2JsonOptions options;
    bool has_begun;   /* the transaction's beginning has been written */
    bool has_changes; /* format 1: its array has an element */
    bool has_members; /* of the innermost open object */
    int depth;        /* of indentation */
    StrBuf text;      /* of one value or type */
} Wal2Json;

typedef enum Part { PART_NEW, PART_IDENTITY, PART_KEY } Part;
typedef enum Property { NAME, TYPE, TYPE_OID, VALUE, OPTIONAL, POSITION, PROPERTIES } Property;

static Status require_all_changes(Decoder *d)
{
    return whole_require_changes(d->cx, &d->session->view, NULL, feed_consumer_position(slot_consumer(d->slot)),
                                 "wal2json");
}

static Status start(Decoder *d, const DecoderOption *options, uint32_t n)
{
    Wal2Json *w = d->state;
    strbuf_init(&w->text, &d->session->budget);
    TRY(wal2json_read_options(d, options, n, &w->options));
    return require_all_changes(d);
}

static void stop(Decoder *d)
{
    Wal2Json *w = d->state;
    strbuf_done(&w->text);
}

/* ---- JSON ---- */

static void new_line(Decoder *d)
{
    const Wal2Json *w = d->state;
    if (w->options.pretty) {
        strbuf_printf(&d->message, "%s%.*s", d->message.len > 0 ? "\n" : "", w->depth, "\t\t\t\t");
    }
}

static void open_with(Decoder *d, char bracket)
{
    Wal2Json *w = d->state;
    strbuf_putc(&d->message, bracket);
    w->depth++;
    w->has_members = false;
}

static void close_with(Decoder *d, char bracket)
{
    Wal2Json *w = d->state;
    w->depth--;
    w->has_members = true;
    new_line(d);
    strbuf_putc(&d->message, bracket);
}

/* Begins a member, and returns where its value goes. */
static StrBuf *member(Decoder *d, const char *name)
{
    Wal2Json *w = d->state;
    strbuf_puts(&d->message, w->has_members ? "," : "");
    w->has_members = true;
    new_line(d);
    json_put_string(str_from(name), &d->message);
    strbuf_puts(&d->message, w->options.pretty ? ": " : ":");
    return &d->message;
}

/* ---- columns ---- */

static Status put_value(Decoder *d, const FeedTable *table, const FeedRow *row, unsigned column)
{
    Wal2Json *w = d->state;
    const FeedColumn *c = &table->columns[column];
    const Oid type = w->options.base_types && w->options.format == 1 ? c->value_type.oid : c->type;
    const bool is_number = type == OID_INT2 || type == OID_INT4 || type == OID_INT8 || type == OID_OID ||
                           type == OID_FLOAT4 || type == OID_FLOAT8 || type == OID_NUMERIC;
    if (row->values[column].state == HEAP_NULL) {
        strbuf_puts(&d->message, "null");
        return ST_OK;
    }
    TRY(feed_value_text(&d->fx, table, row, column, &w->text));
    if (w->text.failed) {
        return ctx_nomem(d->cx, w->text.len);
    }
    const Str text = strbuf_str(&w->text);
    if (type == OID_BOOL) {
        strbuf_puts(&d->message, text.p[0] == 't' ? "true" : "false");
    } else if (is_number && !w->options.numbers_as_strings) {
        strbuf_puts(&d->message, strpbrk(text.p, "NI") != NULL ? "null" : text.p); /* JSON has no NaN or Infinity */
    } else {
        const size_t prefix = type == OID_BYTEA && strncmp(text.p, "\\x", 2) == 0 ? 2 : 0;
        json_put_string((Str){text.p + prefix, text.len - prefix}, &d->message);
    }
    strbuf_reset(&w->text);
    return ST_OK;
}

/* A user's type is named as the reader's search path sees it, while it exists. */
static Status put_type(Decoder *d, const FeedColumn *c)
{
    Wal2Json *w = d->state;
    const bool is_base = w->options.base_types && type_has_domain(&c->value_type);
    const Oid oid = is_base ? c->value_type.oid : c->type;
    CatObject type = {0};
    TRY(catalog_object(d->cx, &d->session->view, CAT_TYPE, oid, &type));
    if (type.oid == 0 || !w->options.typmod) {
        strbuf_puts(&w->text, type.oid == 0 ? c->type_name : type.name);
    } else {
        TRY(catalog_format_type(d->cx, &d->session->view, oid, is_base ? c->value_type.typmod : c->typmod, &w->text));
    }
    if (w->text.failed) {
        return ctx_nomem(d->cx, w->text.len);
    }
    const Str name = strbuf_str(&w->text);
    const bool is_quoted = name.p[0] == '"' && strchr(name.p + 1, '"') == name.p + name.len - 1;
    json_put_string(is_quoted ? (Str){name.p + 1, name.len - 2} : name, &d->message);
    strbuf_reset(&w->text);
    return ST_OK;
}

static Status put_property(Decoder *d, const FeedChange *change, Part part, unsigned column, Property property)
{
    const Wal2Json *w = d->state;
    const FeedColumn *c = &change->table->columns[column];
    const bool is_base = w->options.base_types && w->options.format == 1;
    switch (property) {
    case NAME: json_put_string(str_from(c->name), &d->message); return ST_OK;
    case TYPE: return put_type(d, c);
    case TYPE_OID: strbuf_printf(&d->message, "%u", is_base ? c->value_type.oid : c->type); return ST_OK;
    case OPTIONAL: strbuf_puts(&d->message, c->not_null ? "false" : "true"); return ST_OK;
    case POSITION: strbuf_printf(&d->message, "%d", c->attnum); return ST_OK;
    default: return put_value(d, change->table, part == PART_NEW ? &change->new_row : &change->old_row, column);
    }
}

static bool has_property(const Wal2JsonOptions *o, Part part, Property property)
{
    switch (property) {
    case TYPE: return o->types;
    case TYPE_OID: return o->type_oids && (part != PART_KEY || o->format == 2);
    case VALUE: return part != PART_KEY;
    case OPTIONAL: return o->not_null && part == PART_NEW;
    case POSITION: return o->positions && part == PART_NEW;
    default: return true;
    }
}

/* A long value that the event lacks is left out. Format 1 also leaves out the NULLs of an old row. */
static bool has_column(const Wal2JsonOptions *o, const FeedChange *change, Part part, unsigned column)
{
    const FeedColumn *c = &change->table->columns[column];
    if (part == PART_KEY) {
        return c->in_key;
    }
    const HeapValue *value = part == PART_NEW ? &change->new_row.values[column] : &change->old_row.values[column];
    return value->state != HEAP_OVERFLOW &&
           (part == PART_NEW || (c->in_identity && (value->state != HEAP_NULL || o->format == 2)));
}

static Status put_array(Decoder *d, const FeedChange *change, Part part, Property property)
{
    static const char *const names[][PROPERTIES] = {
        {"columnnames", "columntypes", "columntypeoids", "columnvalues", "columnoptionals", "columnpositions"},
        {"keynames", "keytypes", "keytypeoids", "keyvalues"},
        {"pknames", "pktypes"}};
    const Wal2Json *w = d->state;
    const bool is_wanted = has_property(&w->options, part, property);
    const char *separator = "";
    if (!is_wanted && (part != PART_KEY || property != TYPE)) {
        return ST_OK;
    }
    strbuf_putc(member(d, names[part][property]), '[');
    for (unsigned i = 0; is_wanted && i < change->table->n_columns; i++) {
        if (has_column(&w->options, change, part, i)) {
            strbuf_puts(&d->message, separator);
            TRY(put_property(d, change, part, i, property));
            separator = w->options.pretty ? ", " : ",";
        }
    }
    strbuf_putc(&d->message, ']');
    return ST_OK;
}

/* Format 1. */
static Status put_arrays(Decoder *d, const FeedChange *change, Part part)
{
    static const Property order[] = {NAME, TYPE, TYPE_OID, POSITION, OPTIONAL, VALUE};
    if (part != PART_NEW) {
        member(d, part == PART_KEY ? "pk" : "oldkeys");
        open_with(d, '{');
    }
    for (size_t i = 0; i < ARRAY_LEN(order); i++) {
        TRY(put_array(d, change, part, order[i]));
    }
    if (part != PART_NEW) {
        close_with(d, '}');
    }
    return ST_OK;
}

/* Format 2. */
static Status put_objects(Decoder *d, const FeedChange *change, Part part)
{
    static const char *const parts[] = {"columns", "identity", "pk"};
    static const char *const names[] = {"name", "type", "typeoid", "value", "optional", "position"};
    const Wal2Json *w = d->state;
    member(d, parts[part]);
    open_with(d, '[');
    for (unsigned i = 0; i < change->table->n_columns; i++) {
        if (!has_column(&w->options, change, part, i)) {
            continue;
        }
        strbuf_puts(&d->message, w->has_members ? "," : "");
        open_with(d, '{');
        for (Property property = NAME; property < PROPERTIES; property++) {
            if (has_property(&w->options, part, property)) {
                member(d, names[property]);
                TRY(put_property(d, change, part, i, property));
            }
        }
        close_with(d, '}');
    }
    close_with(d, ']');
    return ST_OK;
}

/* ---- transactions ---- */

static void put_lsn(Decoder *d, const char *name, Lsn lsn)
{
    const Wal2Json *w = d->state;
    if (w->options.lsn) {
        strbuf_printf(member(d, name), "\"%X/%X\"", (uint32_t)(lsn.v >> 32), (uint32_t)lsn.v);
    }
}

static Status put_transaction(Decoder *d)
{
    const Wal2Json *w = d->state;
    const ValueType type = value_type_of(OID_TIMESTAMPTZ);
    if (w->options.xids) {
        strbuf_printf(member(d, "xid"), "%u", (uint32_t)d->commit->xid.v);
    }
    if (w->options.format == 1) {
        put_lsn(d, "nextlsn", d->commit->position);
    }
    if (w->options.timestamp) {
        SessionFacts facts = *d->fx.facts;
        FnCtx fx = d->fx;
        facts.date_style = DATESTYLE_ISO; /* the plugin follows TimeZone, but not DateStyle */
        fx.facts = &facts;
        strbuf_putc(member(d, "timestamp"), '"');
        TRY(type_out(&fx, &type, &d->commit->time_us, &d->message));
        strbuf_putc(&d->message, '"');
    }
    return ST_OK;
}

/* Begins an object of format 2. */
static Status open_action(Decoder *d, char action, Lsn lsn)
{
    const Wal2Json *w = d->state;
    open_with(d, '{');
    strbuf_printf(member(d, "action"), "\"%c\"", action);
    if (w->has_begun) {
        TRY(put_transaction(d));
    } else {
        strbuf_puts(&d->message, w->options.xids ? ",\"xid\":null" : "");
        strbuf_puts(&d->message, w->options.timestamp ? ",\"timestamp\":null" : "");
    }
    put_lsn(d, "lsn", lsn);
    return ST_OK;
}

static Status emit_boundary(Decoder *d, char action, Lsn lsn)
{
    const Wal2Json *w = d->state;
    if (!w->options.transaction) {
        return ST_OK;
    }
    TRY(open_action(d, action, d->commit->record));
    put_lsn(d, "nextlsn", d->commit->position);
    close_with(d, '}');
    return decoder_emit(d, lsn);
}

/* Format 1: the object around the changes of a transaction, or around a message that is outside of one. */
static Status open_changes(Decoder *d)
{
    Wal2Json *w = d->state;
    open_with(d, '{');
    if (w->has_begun) {
        TRY(put_transaction(d));
    }
    member(d, "change");
    open_with(d, '[');
    w->has_changes = false;
    return w->options.chunks && w->has_begun ? decoder_emit(d, d->first_lsn) : ST_OK;
}

static Status close_changes(Decoder *d)
{
    close_with(d, ']');
    close_with(d, '}');
    return decoder_emit(d, d->commit->position);
}

static Status begin(Decoder *d)
{
    Wal2Json *w = d->state;
    w->has_begun = true;
    return w->options.format == 1 ? open_changes(d) : emit_boundary(d, 'B', d->first_lsn);
}

static Status commit(Decoder *d)
{
    Wal2Json *w = d->state;
    TRY(require_all_changes(d)); /* a stream may be older than the table, or than the groups */
    if (!w->has_begun) {
        return ST_OK;
    }
    const Status st = w->options.format == 1 ? close_changes(d) : emit_boundary(d, 'C', d->commit->position);
    w->has_begun = false;
    return st;
}

/* ---- changes ---- */

static Status open_change(Decoder *d, FeedOp op, Lsn lsn)
{
    Wal2Json *w = d->state;
    if (w->options.format == 2) {
        return open_action(d, (char)(feed_op_name(op)[0] - 'a' + 'A'), lsn);
    }
    if (!w->has_begun) {
        TRY(open_changes(d));
    }
    new_line(d);
    strbuf_puts(&d->message, w->has_changes ? "," : "");
    w->has_changes = true;
    open_with(d, '{');
    json_put_string(str_from(feed_op_name(op)), member(d, "kind"));
    return ST_OK;
}

static Status close_change(Decoder *d, Lsn lsn)
{
    const Wal2Json *w = d->state;
    close_with(d, '}');
    if (w->options.format == 1 && !w->has_begun) {
        return close_changes(d);
    }
    if (w->options.format == 2 || w->options.chunks) {
        return decoder_emit(d, lsn);
    }
    return d->message.failed ? ctx_nomem(d->cx, d->message.len) : ST_OK;
}

static Status put_rows(Decoder *d, const FeedChange *change)
{
    static const Part order[][3] = {{PART_NEW, PART_KEY, PART_IDENTITY}, {PART_NEW, PART_IDENTITY, PART_KEY}};
    const Wal2Json *w = d->state;
    const int format = w->options.format;
    const bool is_keyed = change->table->has_key && change->table->identity == 'd';
    const bool has_part[] = {change->op != FEED_DELETE, change->op != FEED_INSERT,
                             w->options.pk && (format == 2 || is_keyed)};
    for (size_t i = 0; i < ARRAY_LEN(has_part); i++) {
        const Part part = order[format - 1][i];
        if (has_part[part]) {
            TRY((format == 1 ? put_arrays : put_objects)(d, change, part));
        }
    }
    return ST_OK;
}

static bool has_identity(const FeedTable *table)
{
    bool has = false;
    for (unsigned i = 0; i < table->n_columns && !has; i++) {
        has = table->columns[i].in_identity;
    }
    return has;
}

static Status refuse_unidentified(Decoder *d, const FeedTable *table)
{
    const Status st = err_set(d->cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                              "cannot identify a changed row of table \"%s.%s\"", table->schema, table->name);
    err_detail(d->cx->err,
               "The table had no replica identity, and the stored change lacks a long value of the old row.");
    err_hint(d->cx->err, "Give the table a replica identity and skip the transaction with pg_replication_slot_advance, "
                         "or name the table in the option \"filter-tables\".");
    return st;
}

/* Describes the table as if it had REPLICA IDENTITY FULL. PostgreSQL's plugin has no old row, and skips the change. */
static Status identify_by_whole_row(Decoder *d, FeedChange *io_change)
{
    const FeedTable *table = io_change->table;
    FeedTable *full = arena_copy(d->cx->arena, table, sizeof *table);
    FeedColumn *columns = arena_copy(d->cx->arena, table->columns, table->n_columns * sizeof *columns);
    if (full == NULL || columns == NULL) {
        return ctx_nomem(d->cx, table->n_columns * sizeof *columns);
    }
    for (unsigned i = 0; i < table->n_columns; i++) {
        if (io_change->old_row.values[i].state == HEAP_OVERFLOW) {
            return refuse_unidentified(d, table);
        }
        columns[i].in_identity = true;
    }
    full->columns = columns;
    io_change->table = full;
    return ST_OK;
}

static Status table_changed(Decoder *d, const FeedChange *change)
{
    const Wal2Json *w = d->state;
    const FeedTable *table = change->table;
    FeedChange shown = *change;
    bool visible = false;
    if (wal2json_wants_table(&w->options, table)) {
        TRY(decoder_authorize(d, table->oid, &shown, &visible));
    }
    if (!visible || (w->options.actions & 1U << shown.op) == 0) { /* a policy can make an INSERT of an UPDATE */
        return ST_OK;
    }
    if ((shown.op == FEED_UPDATE || shown.op == FEED_DELETE) && !has_identity(table)) {
        TRY(identify_by_whole_row(d, &shown));
    }
    TRY(open_change(d, shown.op, change->lsn));
    if (w->options.schemas) {
        json_put_string(str_from(table->schema), member(d, "schema"));
    }
    json_put_string(str_from(table->name), member(d, "table"));
    if (shown.op != FEED_TRUNCATE) {
        TRY(put_rows(d, &shown));
    }
    return close_change(d, change->lsn);
}

static Status message(Decoder *d, const FeedChange *change)
{
    const Wal2Json *w = d->state;
    const Lsn lsn = w->has_begun ? change->lsn : d->commit->position;
    const char *prefix = arena_strndup(d->cx->arena, change->prefix.p, change->prefix.len);
    if (prefix == NULL) {
        return ctx_nomem(d->cx, change->prefix.len);
    }
    if (!wal2json_wants_prefix(&w->options, prefix)) {
        return ST_OK;
    }
    Str content = change->content;
    TRY(text_from_database_bytes(d->cx, fn_encoding(&d->fx), d->cx->arena, &content));
    TRY(open_change(d, FEED_MESSAGE, lsn));
    strbuf_puts(member(d, "transactional"), change_is_transactional(change) ? "true" : "false");
    json_put_string(change->prefix, member(d, "prefix"));
    json_put_string(content, member(d, "content"));
    return close_change(d, lsn);
}

static Status changed(Decoder *d, const FeedChange *change)
{
    const Wal2Json *w = d->state;
    if (!w->has_begun && change_is_transactional(change)) {
        TRY(begin(d));
    }
    switch (change->op) {
    case FEED_INSERT:
    case FEED_UPDATE:
    case FEED_DELETE:
    case FEED_TRUNCATE: return table_changed(d, change);
    case FEED_MESSAGE: return message(d, change);
    default: return ST_OK;
    }
}

const OutputPlugin WAL2JSON_PLUGIN = {"wal2json", sizeof(Wal2Json), start, changed, commit, stop, false};
