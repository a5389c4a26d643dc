/*
 * session/client_text.c: see client_text.h.
 */
#include "session/client_text.h"

#include "parse/scan.h"
#include "session/core.h"

enum { BACKSLASH_QUOTE_ON = 1 }; /* the place of "on" among the values of backslash_quote */

void client_encoding_from_settings(Session *s)
{
    ClientEncoding *client = &s->own->config.client;
    Str name = setting_str(s->settings, SETTING_client_encoding);
    const Converter *current = s->facts.client_converter;
    Encoding encoding = ENC_UTF8;
    client->settings_serial = settings_serial(s->settings);
    if (!s->own->options.converts_text ||
        (s->facts.database_encoding == (current != NULL ? current->database : NULL) &&
         str_eq(name, str_from(encoding_name(current != NULL ? current->encoding : ENC_UTF8))))) {
        return;
    }
    converter_done(&client->converter);
    s->facts.client_converter = NULL;
    if (encoding_find(name, &encoding) &&
        converter_init_for(&client->converter, encoding, s->facts.database_encoding, &s->budget)) {
        s->facts.client_converter = &client->converter;
    }
}

Status client_encoding_may_set(Session *s, Str name)
{
    Encoding encoding = ENC_UTF8;
    if (s->own->options.converts_text || name.p == NULL || !encoding_find(name, &encoding) ||
        !encoding_needs_conversion(encoding)) {
        return ST_OK;
    }
    Status st = err_set(&s->error, ST_FEATURE_NOT_SUPPORTED, "client encoding \"%.*s\" is not supported", (int)name.len,
                        name.p);
    err_hint(&s->error, "The library takes and returns UTF-8.");
    return st;
}

Converter *session_converter(Session *s)
{
    if (UNLIKELY(s->own->config.client.settings_serial != settings_serial(s->settings))) {
        client_encoding_from_settings(s);
    }
    return s->facts.client_converter;
}

Status session_use_database_encoding(Session *s)
{
    const ByteEncoding *encoding = s->facts.database_encoding;
    if (encoding == NULL) {
        return ST_OK;
    }
    s->own->options.converts_text = true;
    TRY(setting_set(s->settings, STR_LIT("client_encoding"), str_from(encoding_name(byte_encoding_id(encoding))),
                    SETTING_CONNECT, true, &s->error));
    client_encoding_from_settings(s);
    return ST_OK;
}

/* ---- texts ---- */

typedef Status Conversion(Converter *c, Ctx *cx, Str text, StrBuf *out);

static Status convert(Converter *c, Ctx *cx, Conversion *conversion, Str *io_text)
{
    StrBuf converted;
    strbuf_init(&converted, cx->budget);
    Status st = conversion(c, cx, *io_text, &converted);
    const char *copy = st == ST_OK ? arena_strndup(cx->arena, converted.p, converted.len) : NULL;
    if (copy != NULL) {
        *io_text = (Str){copy, converted.len};
    } else if (st == ST_OK) {
        st = ctx_nomem(cx, converted.len);
    }
    strbuf_done(&converted);
    return st;
}

Status client_text_in(Converter *c, Ctx *cx, Str *io_text)
{
    return convert(c, cx, converter_to_utf8, io_text);
}

Status client_text_out(Converter *c, Ctx *cx, Str *io_text)
{
    return convert(c, cx, converter_from_utf8, io_text);
}

/* Does an E'' string of the text escape a quote with a backslash? */
static bool has_backslash_quote(Str text)
{
    Scanner scanner = scan_begin(text.p, text.len);
    for (ScanToken t = scan_next(&scanner); t.kind != SCAN_END; t = scan_next(&scanner)) {
        const char *p = text.p + t.begin;
        for (size_t i = 2; t.kind == SCAN_PREFIXED_STRING && (p[0] == 'e' || p[0] == 'E') && i + 1 < t.len; i++) {
            if (p[i] == '\\' && p[++i] == '\'') {
                return true;
            }
        }
    }
    return false;
}

/*
 * A client that escapes byte by byte takes the second byte of an SJIS character for a backslash, and so lets data end
 * a string. As in PostgreSQL, refusing \' makes such a client fail on harmless data too, where it gets noticed.
 */
Status client_statement_in(Session *s, Converter *c, Ctx *cx, Str *io_text)
{
    TRY(client_text_in(c, cx, io_text));
    if (!encoding_embeds_ascii(c->encoding) || memmem(io_text->p, io_text->len, "\\'", 2) == NULL ||
        setting_i64(s->settings, SETTING_backslash_quote) == BACKSLASH_QUOTE_ON || !has_backslash_quote(*io_text)) {
        return ST_OK;
    }
    Status st = err_set(cx->err, ST_NONSTANDARD_USE_OF_ESCAPE_CHARACTER, "unsafe use of \\' in a string literal");
    err_hint(cx->err, "Use '' to write quotes in strings. \\' is insecure in client-only encodings.");
    return st;
}

/* ---- errors ---- */

/* Converts into the error's own storage, as many whole characters as fit. */
static const char *convert_field(Converter *c, const char *field, Error *out_error)
{
    if (field == NULL || out_error->used == ERROR_TEXT_BYTES) {
        return NULL;
    }
    StrBuf converted;
    strbuf_init(&converted, c->budget);
    converter_from_utf8_lossy(c, str_from(field), &converted);
    Str text = converted.failed ? (Str){field, ascii_prefix(str_from(field))} : strbuf_str(&converted);
    size_t len = 0, room = ERROR_TEXT_BYTES - out_error->used - 1;
    while (len < text.len) {
        size_t next = len + encoding_char_bytes(c->encoding, (Str){text.p + len, text.len - len});
        if (next > room || next > text.len) {
            break;
        }
        len = next;
    }
    char *copy = memcpy(out_error->text + out_error->used, text.p, len);
    copy[len] = '\0';
    out_error->used += (uint32_t)len + 1;
    strbuf_done(&converted);
    return copy;
}

void client_error_out(Converter *c, const Error *e, Error *out_error)
{
    *out_error = *e;
    out_error->used = 0;
    const char **fields[] = {&out_error->message,     &out_error->detail,        &out_error->hint,
                             &out_error->context,     &out_error->schema_name,   &out_error->table_name,
                             &out_error->column_name, &out_error->datatype_name, &out_error->constraint_name,
                             &out_error->routine,     &out_error->internal_query};
    for (size_t i = 0; i < ARRAY_LEN(fields); i++) {
        *fields[i] = convert_field(c, *fields[i], out_error);
    }
}
