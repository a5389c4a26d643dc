/*
 * logical/test_decoding.c: the output plugin that writes changes as lines of text, as PostgreSQL's of this name does.
 */
#include "base/try.h"
#include "catalog/shard/whole.h"
#include "feed/format.h"
#include "logical/plugin.h"
#include "types/text/database_bytes.h"

typedef struct TestDecoding {
    bool xids, timestamp, skips_empty;
    bool has_begun;   /* BEGIN has been emitted */
    StrBuf value;     /* one value's text */
    StrBuf truncated; /* the tables of a TRUNCATE so far */
} TestDecoding;

static Status read_option(Decoder *d, const DecoderOption *option)
{
    TestDecoding *t = d->state;
    /* "stream-changes" only permits what is never done. */
    bool without_effect = false, rewrites = false;
    const struct {
        const char *name;
        bool *value;
    } known[] = {{"include-xids", &t->xids},         {"include-timestamp", &t->timestamp},
                 {"force-binary", &d->is_binary},    {"skip-empty-xacts", &t->skips_empty},
                 {"only-local", &d->only_local},     {"include-rewrites", &rewrites},
                 {"stream-changes", &without_effect}};
    for (size_t i = 0; i < ARRAY_LEN(known); i++) {
        if (strcmp(option->name, known[i].name) == 0) {
            TRY(decoder_option_bool(d, option, known[i].value));
            return rewrites
                       ? err_set(d->cx->err, ST_FEATURE_NOT_SUPPORTED, "option \"include-rewrites\" is not supported")
                       : ST_OK;
        }
    }
    return err_set(d->cx->err, ST_INVALID_PARAMETER_VALUE, "option \"%s\" = \"%s\" is unknown", option->name,
                   option->value != NULL ? option->value : "(null)");
}

static Status require_all_changes(Decoder *d)
{
    return whole_require_changes(d->cx, &d->session->view, NULL, feed_consumer_position(slot_consumer(d->slot)),
                                 "test_decoding");
}

static Status start(Decoder *d, const DecoderOption *options, uint32_t n)
{
    TestDecoding *t = d->state;
    t->xids = true;
    strbuf_init(&t->value, &d->session->budget);
    strbuf_init(&t->truncated, &d->session->budget);
    for (uint32_t i = 0; i < n; i++) {
        TRY(read_option(d, &options[i]));
    }
    return require_all_changes(d);
}

static void stop(Decoder *d)
{
    TestDecoding *t = d->state;
    strbuf_done(&t->value);
    strbuf_done(&t->truncated);
}

/* ---- transactions ---- */

static void put_boundary(Decoder *d, const char *word)
{
    const TestDecoding *t = d->state;
    strbuf_puts(&d->message, word);
    if (t->xids) {
        strbuf_printf(&d->message, " %u", (uint32_t)d->commit->xid.v);
    }
}

static Status begin(Decoder *d)
{
    TestDecoding *t = d->state;
    if (t->has_begun) {
        return ST_OK;
    }
    t->has_begun = true;
    put_boundary(d, "BEGIN");
    return decoder_emit(d, d->first_lsn);
}

static Status commit(Decoder *d)
{
    TestDecoding *t = d->state;
    TRY(require_all_changes(d)); /* a stream may be older than the table, or than the groups */
    if (!t->has_begun) {
        return ST_OK;
    }
    t->has_begun = false;
    put_boundary(d, "COMMIT");
    if (t->timestamp) {
        const ValueType type = value_type_of(OID_TIMESTAMPTZ);
        strbuf_puts(&d->message, " (at ");
        TRY(type_out(&d->fx, &type, &d->commit->time_us, &d->message));
        strbuf_putc(&d->message, ')');
    }
    return decoder_emit(d, d->commit->position);
}

/* ---- rows ---- */

static void put_quoted(StrBuf *out, Str text)
{
    strbuf_putc(out, '\'');
    for (const char *quote; (quote = memchr(text.p, '\'', text.len)) != NULL;) {
        const size_t len = (size_t)(quote - text.p) + 1;
        strbuf_append(out, text.p, len);
        strbuf_putc(out, '\'');
        text = (Str){text.p + len, text.len - len};
    }
    strbuf_append(out, text.p, text.len);
    strbuf_putc(out, '\'');
}

static Status put_value(Decoder *d, const FeedTable *table, const FeedRow *row, unsigned column)
{
    TestDecoding *t = d->state;
    const Oid type = table->columns[column].type;
    if (row->values[column].state != HEAP_PRESENT) {
        strbuf_puts(&d->message, row->values[column].state == HEAP_NULL ? "null" : "unchanged-toast-datum");
        return ST_OK;
    }
    switch (type) {
    case OID_INT2:
    case OID_INT4:
    case OID_INT8:
    case OID_OID:
    case OID_FLOAT4:
    case OID_FLOAT8:
    case OID_NUMERIC: return feed_value_text(&d->fx, table, row, column, &d->message);
    case OID_BOOL: strbuf_puts(&d->message, row->values[column].u8 != 0 ? "true" : "false"); return ST_OK;
    default: break;
    }
    TRY(feed_value_text(&d->fx, table, row, column, &t->value));
    strbuf_puts(&d->message, type == OID_BIT || type == OID_VARBIT ? "B" : "");
    put_quoted(&d->message, strbuf_str(&t->value));
    TRY(t->value.failed ? ctx_nomem(d->cx, t->value.len) : ST_OK);
    strbuf_reset(&t->value); /* now, so that an idle stream keeps no large value */
    return ST_OK;
}

/* A user's type is named as the reader's search path sees it, while it exists. */
static Status put_type(Decoder *d, const FeedColumn *column)
{
    CatObject type = {0};
    TRY(column->type_schema != NULL ? catalog_object(d->cx, &d->session->view, CAT_TYPE, column->type, &type) : ST_OK);
    if (type.oid != 0) {
        return catalog_format_type(d->cx, &d->session->view, column->type, -1, &d->message);
    }
    strbuf_puts(&d->message, column->type_name);
    return ST_OK;
}

/* Of an old row only the replica identity is shown, without its NULLs. */
static Status put_row(Decoder *d, const FeedTable *table, const FeedRow *row, bool is_old)
{
    for (unsigned i = 0; i < table->n_columns; i++) {
        const FeedColumn *column = &table->columns[i];
        if (is_old && (!column->in_identity || row->values[i].state == HEAP_NULL)) {
            continue;
        }
        strbuf_putc(&d->message, ' ');
        catalog_quote(str_from(column->name), &d->message);
        strbuf_putc(&d->message, '[');
        TRY(put_type(d, column));
        strbuf_puts(&d->message, "]:");
        TRY(put_value(d, table, row, i));
    }
    return ST_OK;
}

static void put_table(StrBuf *out, const FeedTable *table)
{
    catalog_quote(str_from(table->schema), out);
    strbuf_putc(out, '.');
    catalog_quote(str_from(table->name), out);
}

static Status put_change(Decoder *d, const FeedChange *c)
{
    switch (c->op) {
    case FEED_INSERT: strbuf_puts(&d->message, ": INSERT:"); return put_row(d, c->table, &c->new_row, false);
    case FEED_UPDATE:
        strbuf_puts(&d->message, ": UPDATE:");
        if (change_needs_old_row(c)) {
            strbuf_puts(&d->message, " old-key:");
            TRY(put_row(d, c->table, &c->old_row, true));
            strbuf_puts(&d->message, " new-tuple:");
        }
        return put_row(d, c->table, &c->new_row, false);
    default:
        strbuf_puts(&d->message, change_needs_old_row(c) ? ": DELETE:" : ": DELETE: (no-tuple-data)");
        return put_row(d, c->table, &c->old_row, true);
    }
}

static Status row_changed(Decoder *d, const FeedChange *change)
{
    FeedChange shown = *change;
    bool visible = false;
    TRY(decoder_authorize(d, change->table->oid, &shown, &visible));
    if (!visible) {
        return ST_OK;
    }
    TRY(begin(d));
    strbuf_puts(&d->message, "table ");
    put_table(&d->message, shown.table);
    TRY(put_change(d, &shown));
    return decoder_emit(d, change->lsn);
}

/* ---- other changes ---- */

static Status table_truncated(Decoder *d, const FeedChange *change)
{
    TestDecoding *t = d->state;
    FeedChange shown = *change;
    bool visible = false;
    TRY(decoder_authorize(d, change->table->oid, &shown, &visible));
    if (visible) {
        strbuf_puts(&t->truncated, t->truncated.len > 0 ? ", " : "");
        put_table(&t->truncated, change->table);
    }
    if (t->truncated.failed) {
        return ctx_nomem(d->cx, t->truncated.len);
    }
    if ((change->flags & FEED_MORE_TABLES) != 0 || t->truncated.len == 0) {
        return ST_OK;
    }
    const bool restarts = (change->flags & FEED_RESTART_IDENTITY) != 0, cascades = (change->flags & FEED_CASCADE) != 0;
    TRY(begin(d));
    strbuf_printf(&d->message, "table %s: TRUNCATE:%s%s%s", t->truncated.p, restarts ? " restart_seqs" : "",
                  cascades ? " cascade" : "", restarts || cascades ? "" : " (no-flags)");
    strbuf_reset(&t->truncated);
    return decoder_emit(d, change->lsn);
}

static Status message(Decoder *d, const FeedChange *change)
{
    const bool transactional = change_is_transactional(change);
    Str content = change->content;
    TRY(transactional ? begin(d) : ST_OK);
    TRY(text_from_database_bytes(d->cx, fn_encoding(&d->fx), d->cx->arena, &content));
    strbuf_printf(&d->message, "message: transactional: %d prefix: %.*s, sz: %zu content:", transactional,
                  (int)change->prefix.len, change->prefix.p, change->content.len);
    strbuf_append(&d->message, content.p, content.len);
    return decoder_emit(d, transactional ? change->lsn : d->commit->position);
}

static Status changed(Decoder *d, const FeedChange *change)
{
    const TestDecoding *t = d->state;
    TRY(!t->skips_empty && change_is_transactional(change) ? begin(d) : ST_OK);
    switch (change->op) {
    case FEED_INSERT:
    case FEED_UPDATE:
    case FEED_DELETE: return row_changed(d, change);
    case FEED_TRUNCATE: return table_truncated(d, change);
    case FEED_MESSAGE: return message(d, change);
    default: return ST_OK;
    }
}

const OutputPlugin TEST_DECODING_PLUGIN = {"test_decoding", sizeof(TestDecoding), start, changed, commit, stop, false};
