/*
 * cli/encoding.c: the shell with a client encoding other than UTF8.
 *
 * As in psql, input, variables and results are all in the client encoding. Only the code that lays out tables and
 * errors needs UTF-8, to know how wide a text is. Its input is decoded, and what it prints is encoded again.
 */
#include <langinfo.h>
#include <locale.h>
#include <stdlib.h>

#include "cli/shell_state.h"

Converter *shell_converter(Shell *s)
{
    Encoding encoding = s->link->encoding;
    if (!encoding_needs_conversion(encoding) || !encoding_is_supported(encoding)) {
        return NULL;
    }
    if (s->converter.encoding != encoding) {
        converter_done(&s->converter);
        converter_init(&s->converter, encoding, &s->budget);
    }
    return &s->converter;
}

void shell_follow_encoding(Shell *s)
{
    s->variables.encoding = s->link->encoding;
    if (!variables_set(&s->variables, STR_LIT("ENCODING"), str_from(encoding_name(s->link->encoding)))) {
        say_wrong(s, "out of memory");
    }
}

const char *shell_wanted_encoding(const Shell *s)
{
    const char *name = s->info.v[CONN_ENCODING];
    if (strcmp(name, "auto") != 0) {
        return name;
    }
    Encoding encoding = ENC_UTF8;
    locale_t locale = newlocale(LC_CTYPE_MASK, "", (locale_t)0);
    bool found = locale != (locale_t)0 && encoding_find(str_from(nl_langinfo_l(CODESET, locale)), &encoding);
    if (locale != (locale_t)0) {
        freelocale(locale);
    }
    return encoding_name(found ? encoding : ENC_UTF8);
}

void encoding_command(Shell *s, Args *a)
{
    const char *name = next_raw(a);
    Encoding encoding;
    char sql[64];
    if (name == NULL) {
        printf("%s\n", encoding_name(s->link->encoding));
    } else if (!encoding_find(str_from(name), &encoding) || !encoding_is_supported(encoding)) {
        say_wrong(s, "%s: invalid encoding name or conversion procedure not found", name);
    } else {
        Table none;
        table_init(&none, &s->budget);
        (void)snprintf(sql, sizeof sql, "SET client_encoding = '%s'", encoding_name(encoding));
        s->failed |= !ask(s, str_from(sql), false, &none);
        table_done(&none);
    }
}

/* ---- printing ---- */

Str shell_decoded(Shell *s, Arena *arena, Str text)
{
    if (text.p == NULL || ascii_prefix(text) == text.len) {
        return text;
    }
    StrBuf utf8;
    strbuf_init(&utf8, &s->budget);
    converter_to_utf8_lossy(shell_converter(s), text, &utf8);
    Str copy = {utf8.failed ? NULL : arena_strndup(arena, utf8.p, utf8.len), utf8.len};
    strbuf_done(&utf8);
    if (copy.p == NULL) {
        say_wrong(s, "out of memory");
        return STR_LIT("");
    }
    return copy;
}

bool encoded_output_begin(Shell *s, EncodedOutput *out_output)
{
    *out_output = (EncodedOutput){0};
    out_output->utf8 = open_memstream(&out_output->text, &out_output->len);
    if (out_output->utf8 == NULL) {
        say_wrong(s, "out of memory");
    }
    return out_output->utf8 != NULL;
}

void encoded_output_end(Shell *s, EncodedOutput *output, FILE *to)
{
    StrBuf encoded;
    strbuf_init(&encoded, &s->budget);
    bool whole = !ferror(output->utf8);
    whole &= fclose(output->utf8) == 0;
    converter_from_utf8_lossy(shell_converter(s), (Str){output->text, whole ? output->len : 0}, &encoded);
    if (!whole || encoded.failed) {
        say_wrong(s, "out of memory");
    } else {
        (void)fwrite(encoded.p, 1, encoded.len, to); /* the stream's error is looked at after the statement */
    }
    strbuf_done(&encoded);
    free(output->text);
}

static void decode_option(Shell *s, Arena *arena, char io_text[FORMAT_TEXT_BYTES])
{
    Str utf8 = shell_decoded(s, arena, str_from(io_text));
    size_t len = utf8_clip(utf8.p, utf8.len, FORMAT_TEXT_BYTES - 1);
    memmove(io_text, utf8.p, len);
    io_text[len] = '\0';
}

static void decode_table(Shell *s, Table *t)
{
    for (uint32_t i = 0; i < t->n_columns; i++) {
        t->columns[i].name = shell_decoded(s, &t->arena, t->columns[i].name);
    }
    for (size_t i = 0; i < t->values.n; i++) {
        t->values.v[i] = shell_decoded(s, &t->arena, t->values.v[i]);
    }
    t->title = shell_decoded(s, &t->arena, t->title);
    Str notes = shell_decoded(s, &t->arena, strbuf_str(&t->notes));
    if (notes.p != t->notes.p) {
        strbuf_reset(&t->notes);
        strbuf_append(&t->notes, notes.p, notes.len);
    }
}

void shell_print_table(Shell *s, Table *t, const Format *format, FILE *out)
{
    EncodedOutput output;
    if (shell_converter(s) == NULL || t->stream != NULL) {
        table_print(t, format, out);
    } else if (encoded_output_begin(s, &output)) {
        Format f = *format;
        f.unicode = false; /* as in psql: few encodings have the box characters */
        decode_option(s, &t->arena, f.null);
        decode_option(s, &t->arena, f.field_separator);
        decode_option(s, &t->arena, f.record_separator);
        decode_table(s, t);
        table_print(t, &f, output.utf8);
        encoded_output_end(s, &output, out);
    }
}
