/*
 * import/charset.c: which encoding a file has.
 *
 * A file without a byte order mark is read as UTF-8, which other encodings rarely are by chance. If that fails anywhere,
 * the lines with bytes beyond ASCII are gathered from the whole file, and legacy.c chooses by them.
 */
#include <inttypes.h>

#include "base/try.h"
#include "import/input_int.h"

enum { SAMPLE_BYTES = 64 * 1024, PIECE_BYTES = 4096 };

const char *charset_name(const Charset *c)
{
    switch (c->form) {
    case TEXT_UTF16_LE: return "UTF-16LE";
    case TEXT_UTF16_BE: return "UTF-16BE";
    default: return encoding_needs_conversion(c->encoding) ? encoding_name(c->encoding) : "UTF-8";
    }
}

/* ---- the first bytes ---- */

static Status refuse_binary(Str head, Error *err)
{
    static const struct {
        const char *magic, *what, *remedy;
    } formats[] = {
        {"PK\x03\x04", "a ZIP archive or a workbook that was packed again", "Unpack it first."},
        {"\x1f\x8b", "compressed twice", "Unpack it first."},
        {"\xd0\xcf\x11\xe0", "an encrypted workbook, or one in the old format (.xls)",
         "Save it as .xlsx without a password, or as CSV."},
        {"PAR1\x15", "Parquet that is packed or read as text", "Unpack it, and read it as Parquet."},
        {"PGDMP\x01", "an archive of pg_dump", "Restore it with pg_restore."},
        {"SQLite format 3", "an SQLite database", "Export its tables as CSV."},
        {"\x28\xb5\x2f\xfd", "compressed twice", "Unpack it first."},
        {"\xfd\x37zXZ", "compressed with xz", "Pipe it in: xzcat FILE | rustdb import - --table NAME"},
        {"BZh91AY&SY", "compressed with bzip2", "Pipe it in: bzcat FILE | rustdb import - --table NAME"},
    };
    for (size_t i = 0; i < ARRAY_LEN(formats); i++) {
        size_t len = strlen(formats[i].magic);
        if (head.len >= len && memcmp(head.p, formats[i].magic, len) == 0) {
            (void)err_set(err, ST_FEATURE_NOT_SUPPORTED, "the file is %s, which cannot be imported", formats[i].what);
            err_hint(err, "%s", formats[i].remedy);
            return ST_FEATURE_NOT_SUPPORTED;
        }
    }
    return ST_OK;
}

/* UTF-16 is no encoding of PostgreSQL, so its names are not in the table of encodings. */
static bool names_utf16(const char *option, TextForm found, TextForm *out_form)
{
    Str name = str_from(option);
    size_t len = name.len >= 6 && name.p[3] == '-' ? 6 : 5;
    if (name.len < len || !str_eq_ascii_nocase((Str){name.p, len}, len == 6 ? STR_LIT("utf-16") : STR_LIT("utf16"))) {
        return false;
    }
    Str order = {name.p + len, name.len - len};
    bool big = str_eq_ascii_nocase(order, STR_LIT("be")) || (order.len == 0 && found == TEXT_UTF16_BE);
    *out_form = big ? TEXT_UTF16_BE : TEXT_UTF16_LE;
    return big || order.len == 0 || str_eq_ascii_nocase(order, STR_LIT("le"));
}

static Status take_option(const char *option, Charset *c, Error *err)
{
    Charset named = {.form = TEXT_UNMARKED, .encoding = ENC_UTF8};
    if (!names_utf16(option, c->form, &named.form) && !encoding_find(str_from(option), &named.encoding)) {
        (void)err_set(err, ST_INVALID_PARAMETER_VALUE, "unknown encoding %s", import_show(str_from(option)).text);
        err_hint(err, "Encodings have PostgreSQL's names, such as UTF8, WIN1252, LATIN2, SJIS or GBK; and UTF-16.");
        return ST_INVALID_PARAMETER_VALUE;
    }
    TRY(encoding_check_supported(named.encoding, err));
    if (c->mark_bytes == 0) {
        *c = named;
    } else if (strcmp(charset_name(c), charset_name(&named)) != 0) {
        (void)err_set(err, ST_INVALID_PARAMETER_VALUE, "the file begins with the byte order mark of %s, not of %s",
                      charset_name(c), charset_name(&named));
        err_hint(err, "Leave out --encoding.");
        return ST_INVALID_PARAMETER_VALUE;
    }
    return ST_OK;
}

static Status judge_head(Str head, const char *option, Charset *out_charset, Error *err)
{
    Charset c = {.encoding = ENC_UTF8};
    TRY(refuse_binary(head, err));
    c.form = text_form_of(head, &c.mark_bytes);
    c.assumed = option == NULL && c.form == TEXT_UNMARKED;
    if (c.form == TEXT_UTF32) {
        (void)err_set(err, ST_FEATURE_NOT_SUPPORTED, "the file is in UTF-32, which is not supported");
        err_hint(err, "Pipe it in: iconv -f UTF-32 -t UTF-8 FILE | rustdb import - --table NAME");
        return ST_FEATURE_NOT_SUPPORTED;
    }
    if (option != NULL) {
        TRY(take_option(option, &c, err));
    }
    *out_charset = c;
    return ST_OK;
}

Status charset_begin(Ctx *cx, const Content *content, const char *option, Charset *out_charset)
{
    ByteReader *bytes;
    Str head;
    TRY(bytes_open(cx, content, &bytes));
    Status st = bytes_next(bytes, &head);
    st = st == ST_OK ? judge_head(head, option, out_charset, cx->err) : st;
    bytes_free(bytes);
    return st;
}

/* ---- the lines with bytes beyond ASCII ---- */

typedef struct LineKind {
    uint64_t count, first;
} LineKind;

typedef struct Census {
    LineKind utf8, other;
    uint64_t line;
    bool after_cr;
    StrBuf piece;  /* of the current line; a long line is judged in pieces */
    StrBuf sample; /* the first pieces that are not UTF-8 */
    Shown first_other;
} Census;

/* Whether most bytes beyond ASCII are in well-formed characters, as in UTF-8 with one cut short. */
static bool is_mostly_utf8(Str text)
{
    size_t malformed = 0, high = 0, bad;
    for (size_t i = 0; i < text.len; i++) {
        high += (uint8_t)text.p[i] >> 7;
    }
    for (size_t at = 0; !utf8_valid(text.p + at, text.len - at, &bad); at += bad + 1) {
        malformed++;
    }
    return 2 * malformed <= high;
}

static void count_line(LineKind *kind, uint64_t line)
{
    kind->first = kind->count++ == 0 ? line : kind->first;
}

static void end_piece(Census *c)
{
    Str piece = strbuf_str(&c->piece);
    if (ascii_prefix(piece) < piece.len) {
        bool valid = utf8_valid(piece.p, piece.len, NULL);
        if (!valid && c->other.count == 0) {
            c->first_other = import_show(piece);
        }
        if (!valid) {
            count_line(&c->other, c->line);
        }
        if (valid || is_mostly_utf8(piece)) {
            count_line(&c->utf8, c->line);
        }
        if (!valid && c->sample.len < SAMPLE_BYTES) {
            strbuf_append(&c->sample, piece.p, piece.len);
            strbuf_putc(&c->sample, '\n');
        }
    }
    c->piece.len = 0;
}

static void take_block(Census *c, Str block)
{
    size_t begin = 0;
    for (size_t i = 0; i < block.len; i++) {
        uint8_t byte = (uint8_t)block.p[i];
        size_t len = c->piece.len + i - begin;
        /* No supported encoding has a byte below '0' within a character. */
        if (byte == '\n' || byte == '\r' || byte == 0 || (len >= PIECE_BYTES && byte < '0')) {
            strbuf_append(&c->piece, block.p + begin, i - begin);
            end_piece(c);
            begin = i + 1;
            c->line += byte == '\r' || (byte == '\n' && !c->after_cr);
        }
        c->after_cr = byte == '\r';
    }
    strbuf_append(&c->piece, block.p + begin, block.len - begin);
    if (block.len == 0 || c->piece.len >= IMPORT_RECORD_BYTES_MAX) {
        end_piece(c);
    }
}

static Status take_census(Ctx *cx, const Content *content, Census *c)
{
    ByteReader *bytes;
    Str block = {0};
    Status st;
    TRY(bytes_open(cx, content, &bytes));
    do {
        st = bytes_next(bytes, &block);
        if (st == ST_OK) {
            take_block(c, block);
        }
    } while (st == ST_OK && block.len > 0);
    bytes_free(bytes);
    return st == ST_OK && (c->piece.failed || c->sample.failed) ? ctx_nomem(cx, SAMPLE_BYTES) : st;
}

static Status fail_mixed(const Census *c, Error *err)
{
    err_clear(err);
    (void)err_set(err, ST_CHARACTER_NOT_IN_REPERTOIRE,
                  "line %" PRIu64 " is not valid UTF-8, but line %" PRIu64 " has characters in UTF-8", c->other.first,
                  c->utf8.first);
    err_detail(err, "Line %" PRIu64 " is %s. %" PRIu64 " line%s like that.", c->other.first, c->first_other.text,
               c->other.count, c->other.count == 1 ? " is" : "s are");
    err_hint(err, "Correct the line. If the whole file has one other encoding, name it with --encoding.");
    return ST_CHARACTER_NOT_IN_REPERTOIRE;
}

static Status judge_census(Ctx *cx, const Census *c, Charset *out_charset)
{
    Charset found = {.form = TEXT_UNMARKED, .line = c->other.first};
    if (c->other.count == 0) {
        return err_set(cx->err, ST_DATA_EXCEPTION, "the file has changed while it was read");
    }
    Status st = legacy_choose(cx, strbuf_str(&c->sample), c->other.first, &found.encoding, &found.example);
    if (st != ST_OK && st != ST_CHARACTER_NOT_IN_REPERTOIRE) {
        return st;
    }
    /* Short lines in the encodings of East Asia do look like UTF-8 now and then. */
    bool wide = st == ST_OK && encoding_char_bytes_max(found.encoding) > 1;
    if (c->utf8.count > (wide ? c->other.count / 2 : 0)) {
        return fail_mixed(c, cx->err);
    }
    TRY(st);
    *out_charset = found;
    return ST_OK;
}

Status charset_detect(Ctx *cx, const Content *content, Str more_lines, Charset *out_charset)
{
    Census c = {.line = 1};
    strbuf_init(&c.piece, cx->budget);
    strbuf_init(&c.sample, cx->budget);
    Status st = take_census(cx, content, &c);
    strbuf_append(&c.sample, more_lines.p, more_lines.len);
    if (st == ST_OK) {
        st = c.sample.failed ? ctx_nomem(cx, more_lines.len) : judge_census(cx, &c, out_charset);
    }
    strbuf_done(&c.piece);
    strbuf_done(&c.sample);
    return st;
}

Status charset_gather(Ctx *cx, const Content *content, StrBuf *io_lines)
{
    Census c = {.line = 1};
    strbuf_init(&c.piece, cx->budget);
    strbuf_init(&c.sample, cx->budget);
    const Status st = take_census(cx, content, &c);
    strbuf_append(io_lines, c.sample.p, c.sample.len);
    strbuf_done(&c.piece);
    strbuf_done(&c.sample);
    TRY(st);
    return io_lines->failed ? ctx_nomem(cx, SAMPLE_BYTES) : io_lines->len >= SAMPLE_BYTES ? ST_END : ST_OK;
}
