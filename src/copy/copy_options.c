/*
 * copy/copy_options.c: the options of COPY: PostgreSQL 15's ProcessCopyOptions, with its order of refusals, and
 * DEFAULT, ON_ERROR, LOG_VERBOSITY, REJECT_LIMIT and HEADER n of later versions.
 */
#include "parse/parse.h"
#include "copy/copy_int.h"
#include "settings/compatibility.h"
#include "types/text/text_format.h"

typedef struct Reader {
    Session *s;
    Str text;
    const AstCopyStmt *stmt;
    CopyOptions *o;
    Str delimiter, null, quote, escape; /* p NULL: not given */
    Encoding client_encoding;
} Reader;

static Status fail(Reader *r, int32_t location, Status st, const char *fmt, ...) PRINTF_LIKE(4, 5);
static Status fail(Reader *r, int32_t location, Status st, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    st = err_setv(&r->s->error, st, fmt, ap);
    va_end(ap);
    if (location >= 0) {
        err_position(&r->s->error, parse_position(r->text.p, r->text.len, location));
    }
    return st;
}

/* The value as a word; *out_len 0 and p NULL when there is none. */
static Str word(const AstDefElem *e)
{
    const AstNode *n = e->arg;
    if (n == NULL) {
        return (Str){0};
    }
    if (n->tag == AST_STRING) {
        return ((const AstString *)n)->text;
    }
    if (n->tag == AST_CONST) {
        const AstConst *c = (const AstConst *)n;
        bool number = c->kind == AST_CONST_INT || c->kind == AST_CONST_BOOL;
        return !number ? c->text : c->ival == 0 ? STR_LIT("0") : c->ival == 1 ? STR_LIT("1") : STR_LIT("?");
    }
    const AstNames *names = n->tag == AST_TYPE_NAME ? &((const AstTypeName *)n)->names
                            : n->tag == AST_NAME    ? &((const AstName *)n)->names
                                                    : NULL;
    return names != NULL ? names->items[names->count - 1] : STR_LIT("?");
}

static bool is_yes(Str w)
{
    return w.p == NULL || str_eq_ascii_nocase(w, STR_LIT("true")) || str_eq_ascii_nocase(w, STR_LIT("on")) ||
           str_eq(w, STR_LIT("1"));
}

static bool is_no(Str w)
{
    return str_eq_ascii_nocase(w, STR_LIT("false")) || str_eq_ascii_nocase(w, STR_LIT("off")) ||
           str_eq(w, STR_LIT("0"));
}

static Status read_format(Reader *r, const AstDefElem *e)
{
    static const char *const formats[] = {
        [COPY_TEXT] = "text", [COPY_CSV] = "csv", [COPY_BINARY] = "binary", [COPY_PARQUET] = "parquet"};
    Str w = word(e);
    for (unsigned i = 0; i < ARRAY_LEN(formats); i++) {
        if (str_eq(w, str_from(formats[i]))) {
            r->o->format = (CopyFormat)i;
            return ST_OK;
        }
    }
    return fail(r, e->node.location, ST_INVALID_PARAMETER_VALUE, "COPY format \"%.*s\" not recognized", (int)w.len,
                w.p != NULL ? w.p : "");
}

/* An integer, written as a number or as a string. */
static bool integer_of(const AstDefElem *e, int64_t *out)
{
    const AstConst *c = e->arg != NULL && e->arg->tag == AST_CONST ? (const AstConst *)e->arg : NULL;
    if (c != NULL && c->kind == AST_CONST_INT) {
        *out = c->ival;
        return true;
    }
    Str w = word(e);
    return w.p != NULL && int_parse(NULL, w, INT64_MIN, INT64_MAX, "bigint", out) == ST_OK;
}

static Status read_header(Reader *r, const AstDefElem *e)
{
    Str w = word(e);
    int64_t lines = is_yes(w);
    if (str_eq_ascii_nocase(w, STR_LIT("match"))) {
        r->o->header_match = true;
        r->o->header_lines = 1;
        return r->stmt->is_from ? ST_OK
                                : fail(r, -1, ST_FEATURE_NOT_SUPPORTED, "cannot use \"match\" with HEADER in COPY TO");
    }
    if (!is_yes(w) && !is_no(w) && !integer_of(e, &lines)) {
        return fail(r, -1, ST_SYNTAX_ERROR, "header requires a Boolean value or \"match\"");
    }
    if (lines < 0) {
        return fail(r, -1, ST_INVALID_PARAMETER_VALUE, "a negative integer value cannot be specified for header");
    }
    r->o->header_lines = (uint64_t)lines;
    return lines <= 1 || r->stmt->is_from
               ? ST_OK
               : fail(r, -1, ST_FEATURE_NOT_SUPPORTED, "cannot use multi-line header in COPY TO");
}

static Status read_columns(Reader *r, const AstDefElem *e, const AstNames **out, bool *out_all)
{
    if (e->arg != NULL && e->arg->tag == AST_NAME) { /* a list of words */
        *out = &((const AstName *)e->arg)->names;
        return ST_OK;
    }
    if (e->arg != NULL && e->arg->tag == AST_STAR) {
        *out_all = true;
        return ST_OK;
    }
    return fail(r, e->node.location, ST_INVALID_PARAMETER_VALUE,
                "argument to option \"%s\" must be a list of column names", e->name.p);
}

static Status read_string(Reader *r, const AstDefElem *e, Str *out)
{
    Str w = word(e);
    *out = w.p != NULL ? w : STR_LIT("");
    return w.p != NULL ? ST_OK : fail(r, -1, ST_SYNTAX_ERROR, "%s requires a parameter", e->name.p);
}

static Status read_encoding(Reader *r, const AstDefElem *e)
{
    Str name;
    TRY(read_string(r, e, &name));
    return encoding_find(name, &r->o->encoding) ? encoding_check_supported(r->o->encoding, &r->s->error)
                                                : fail(r, e->node.location, ST_INVALID_PARAMETER_VALUE,
                                                       "argument to option \"encoding\" must be a valid encoding name");
}

static Status read_on_error(Reader *r, const AstDefElem *e)
{
    Str w;
    TRY(read_string(r, e, &w));
    if (!r->stmt->is_from) {
        return fail(r, e->node.location, ST_INVALID_PARAMETER_VALUE, "COPY ON_ERROR cannot be used with COPY TO");
    }
    r->o->ignore_errors = str_eq_ascii_nocase(w, STR_LIT("ignore"));
    return r->o->ignore_errors || str_eq_ascii_nocase(w, STR_LIT("stop"))
               ? ST_OK
               : fail(r, e->node.location, ST_INVALID_PARAMETER_VALUE, "COPY ON_ERROR \"%s\" not recognized", w.p);
}

static Status read_verbosity(Reader *r, const AstDefElem *e)
{
    static const char *const words[] = {
        [COPY_LOG_DEFAULT] = "default", [COPY_LOG_VERBOSE] = "verbose", [COPY_LOG_SILENT] = "silent"};
    Str w;
    TRY(read_string(r, e, &w));
    for (unsigned i = 0; i < ARRAY_LEN(words); i++) {
        if (str_eq_ascii_nocase(w, str_from(words[i]))) {
            r->o->verbosity = (CopyVerbosity)i;
            return ST_OK;
        }
    }
    return fail(r, e->node.location, ST_INVALID_PARAMETER_VALUE, "COPY LOG_VERBOSITY \"%s\" not recognized", w.p);
}

static Status read_reject_limit(Reader *r, const AstDefElem *e)
{
    int64_t limit;
    if (!integer_of(e, &limit)) {
        return fail(r, -1, ST_SYNTAX_ERROR, "reject_limit requires a numeric value");
    }
    if (limit <= 0) {
        return fail(r, -1, ST_INVALID_PARAMETER_VALUE, "REJECT_LIMIT (%lld) must be greater than zero",
                    (long long)limit);
    }
    r->o->reject_limit = (uint64_t)limit;
    return ST_OK;
}

static Status read_option(Reader *r, const AstDefElem *e)
{
    Str name = e->name;
    if (str_eq(name, STR_LIT("format"))) {
        return read_format(r, e);
    }
    if (str_eq(name, STR_LIT("freeze"))) {
        Str w = word(e);
        r->o->freeze = is_yes(w);
        return is_yes(w) || is_no(w) ? ST_OK : fail(r, -1, ST_SYNTAX_ERROR, "freeze requires a Boolean value");
    }
    if (str_eq(name, STR_LIT("delimiter"))) {
        return read_string(r, e, &r->delimiter);
    }
    if (str_eq(name, STR_LIT("null"))) {
        return read_string(r, e, &r->null);
    }
    if (str_eq(name, STR_LIT("default"))) {
        return read_string(r, e, &r->o->marker);
    }
    if (str_eq(name, STR_LIT("header"))) {
        return read_header(r, e);
    }
    if (str_eq(name, STR_LIT("quote"))) {
        return read_string(r, e, &r->quote);
    }
    if (str_eq(name, STR_LIT("escape"))) {
        return read_string(r, e, &r->escape);
    }
    if (str_eq(name, STR_LIT("force_quote"))) {
        return read_columns(r, e, &r->o->force_quote, &r->o->force_quote_all);
    }
    if (str_eq(name, STR_LIT("force_not_null"))) {
        return read_columns(r, e, &r->o->force_not_null, &r->o->force_not_null_all);
    }
    if (str_eq(name, STR_LIT("force_null"))) {
        return read_columns(r, e, &r->o->force_null, &r->o->force_null_all);
    }
    if (str_eq(name, STR_LIT("on_error"))) {
        return read_on_error(r, e);
    }
    if (str_eq(name, STR_LIT("log_verbosity"))) {
        return read_verbosity(r, e);
    }
    if (str_eq(name, STR_LIT("reject_limit"))) {
        return read_reject_limit(r, e);
    }
    return str_eq(name, STR_LIT("encoding"))
               ? read_encoding(r, e)
               : fail(r, e->node.location, ST_SYNTAX_ERROR, "option \"%s\" not recognized", name.p);
}

/* ---- Parquet, which has options of its own ---- */

static bool asks_for_parquet(const AstCopyStmt *stmt)
{
    bool asks = false;
    for (uint32_t i = 0; i < stmt->options.count; i++) {
        const AstDefElem *e = AST_CAST(stmt->options.items[i], DefElem, DEF_ELEM);
        asks |= str_eq(e->name, STR_LIT("format")) && str_eq(word(e), STR_LIT("parquet"));
    }
    return asks;
}

static Status expect_value(Reader *r, const AstDefElem *e, bool is_valid, const char *values)
{
    return is_valid ? ST_OK
                    : fail(r, e->node.location, ST_INVALID_PARAMETER_VALUE, "argument to option \"%s\" must be %s",
                           e->name.p, values);
}

static Status read_parquet_option(Reader *r, const AstDefElem *e)
{
    CopyOptions *o = r->o;
    const bool from = r->stmt->is_from;
    int64_t rows = 0;
    if (!from && str_eq(e->name, STR_LIT("compression"))) {
        return expect_value(r, e, parquet_codec_named(word(e), &o->parquet.codec),
                            "snappy, zstd, gzip, lz4, brotli or none");
    }
    if (!from && str_eq(e->name, STR_LIT("row_group_size"))) {
        TRY(expect_value(r, e, integer_of(e, &rows) && rows > 0, "a positive number of rows"));
        o->parquet.group_rows = (uint64_t)rows;
        return ST_OK;
    }
    if (!from && str_eq(e->name, STR_LIT("numeric_as"))) {
        o->parquet.numerics_as_text = str_eq_ascii_nocase(word(e), STR_LIT("text"));
        return expect_value(r, e, o->parquet.numerics_as_text || str_eq_ascii_nocase(word(e), STR_LIT("decimal")), "decimal or text");
    }
    if (from && str_eq(e->name, STR_LIT("match_by"))) {
        o->matches_by_position = str_eq_ascii_nocase(word(e), STR_LIT("position"));
        return expect_value(r, e, o->matches_by_position || str_eq_ascii_nocase(word(e), STR_LIT("name")),
                            "name or position");
    }
    return str_eq(e->name, STR_LIT("format")) || str_eq(e->name, STR_LIT("freeze"))
               ? read_option(r, e)
               : fail(r, e->node.location, ST_FEATURE_NOT_SUPPORTED, "COPY %s in the format parquet has no option \"%s\"",
                      from ? "FROM" : "TO", e->name.p);
}

/* ---- what goes together ---- */

static Status check_delimiter(Reader *r)
{
    bool csv = r->o->format == COPY_CSV;
    char d = r->delimiter.p[0];
    if (r->delimiter.len != 1) {
        return fail(r, -1, ST_FEATURE_NOT_SUPPORTED, "COPY delimiter must be a single one-byte character");
    }
    if (d == '\r' || d == '\n') {
        return fail(r, -1, ST_INVALID_PARAMETER_VALUE, "COPY delimiter cannot be newline or carriage return");
    }
    if (memchr(r->null.p, '\r', r->null.len) != NULL || memchr(r->null.p, '\n', r->null.len) != NULL) {
        return fail(r, -1, ST_INVALID_PARAMETER_VALUE,
                    "COPY null representation cannot use newline or carriage return");
    }
    return !csv && strchr("\\.abcdefghijklmnopqrstuvwxyz0123456789", d) != NULL
               ? fail(r, -1, ST_INVALID_PARAMETER_VALUE, "COPY delimiter cannot be \"%s\"", r->delimiter.p)
               : ST_OK;
}

static Status check_quotes(Reader *r)
{
    bool csv = r->o->format == COPY_CSV;
    if (!csv && r->quote.p != NULL) {
        return fail(r, -1, ST_FEATURE_NOT_SUPPORTED, "COPY quote available only in CSV mode");
    }
    r->quote = r->quote.p != NULL ? r->quote : STR_LIT("\"");
    if (csv && r->quote.len != 1) {
        return fail(r, -1, ST_FEATURE_NOT_SUPPORTED, "COPY quote must be a single one-byte character");
    }
    if (csv && r->delimiter.p[0] == r->quote.p[0]) {
        return fail(r, -1, ST_INVALID_PARAMETER_VALUE, "COPY delimiter and quote must be different");
    }
    if (!csv && r->escape.p != NULL) {
        return fail(r, -1, ST_FEATURE_NOT_SUPPORTED, "COPY escape available only in CSV mode");
    }
    r->escape = r->escape.p != NULL ? r->escape : r->quote;
    return csv && r->escape.len != 1
               ? fail(r, -1, ST_FEATURE_NOT_SUPPORTED, "COPY escape must be a single one-byte character")
               : ST_OK;
}

static Status check_forced(Reader *r)
{
    bool csv = r->o->format == COPY_CSV, from = r->stmt->is_from;
    const struct {
        bool given, wants_from;
        const char *name, *where;
    } all[] = {{r->o->force_quote != NULL || r->o->force_quote_all, false, "force quote", "COPY TO"},
               {r->o->force_not_null != NULL || r->o->force_not_null_all, true, "force not null", "COPY FROM"},
               {r->o->force_null != NULL || r->o->force_null_all, true, "force null", "COPY FROM"}};
    for (unsigned i = 0; i < ARRAY_LEN(all); i++) {
        if (all[i].given && !csv) {
            return fail(r, -1, ST_FEATURE_NOT_SUPPORTED, "COPY %s available only in CSV mode", all[i].name);
        }
        if (all[i].given && all[i].wants_from != from) {
            return fail(r, -1, ST_FEATURE_NOT_SUPPORTED, "COPY %s only available using %s", all[i].name, all[i].where);
        }
    }
    return ST_OK;
}

/* Texts in the binary format are in the client's encoding. PostgreSQL would ignore an option that says otherwise. */
static Status check_binary(Reader *r)
{
    if (r->o->ignore_errors) {
        return fail(r, -1, ST_SYNTAX_ERROR, "only ON_ERROR STOP is allowed in BINARY mode");
    }
    if (r->o->marker.p != NULL) {
        return fail(r, -1, ST_SYNTAX_ERROR, "cannot specify DEFAULT in BINARY mode");
    }
    const bool is_plain = !encoding_needs_conversion(r->o->encoding) && r->o->database_encoding == NULL;
    if ((is_plain ? ENC_UTF8 : r->o->encoding) != r->client_encoding) {
        Status st =
            fail(r, -1, ST_FEATURE_NOT_SUPPORTED, "cannot specify another ENCODING than the client's in BINARY mode");
        err_hint(&r->s->error, "Set client_encoding instead.");
        return st;
    }
    return ST_OK;
}

static bool has_byte(Str text, char c)
{
    return memchr(text.p, c, text.len) != NULL;
}

static Status check_marker(Reader *r)
{
    const Str marker = r->o->marker;
    if (has_byte(marker, '\r') || has_byte(marker, '\n')) {
        return fail(r, -1, ST_INVALID_PARAMETER_VALUE,
                    "COPY default representation cannot use newline or carriage return");
    }
    const char *problem = !r->stmt->is_from ? "COPY DEFAULT cannot be used with COPY TO"
                          : has_byte(marker, r->delimiter.p[0])
                              ? "COPY delimiter character must not appear in the DEFAULT specification"
                          : r->o->format == COPY_CSV && has_byte(marker, r->quote.p[0])
                              ? "CSV quote character must not appear in the DEFAULT specification"
                          : str_eq(marker, r->null) ? "NULL specification and DEFAULT specification cannot be the same"
                                                    : NULL;
    return problem != NULL ? fail(r, -1, ST_FEATURE_NOT_SUPPORTED, "%s", problem) : ST_OK;
}

static Status check_options(Reader *r)
{
    CopyOptions *o = r->o;
    if (o->reject_limit > 0 && !o->ignore_errors) {
        return fail(r, -1, ST_INVALID_PARAMETER_VALUE, "COPY REJECT_LIMIT requires ON_ERROR to be set to IGNORE");
    }
    if (o->format == COPY_BINARY) {
        TRY(check_binary(r));
        return r->delimiter.p != NULL ? fail(r, -1, ST_SYNTAX_ERROR, "cannot specify DELIMITER in BINARY mode")
               : r->null.p != NULL    ? fail(r, -1, ST_SYNTAX_ERROR, "cannot specify NULL in BINARY mode")
               : o->header_lines > 0  ? fail(r, -1, ST_FEATURE_NOT_SUPPORTED, "cannot specify HEADER in BINARY mode")
               : r->quote.p != NULL   ? fail(r, -1, ST_FEATURE_NOT_SUPPORTED, "COPY quote available only in CSV mode")
               : r->escape.p != NULL  ? fail(r, -1, ST_FEATURE_NOT_SUPPORTED, "COPY escape available only in CSV mode")
                                      : check_forced(r);
    }
    bool csv = o->format == COPY_CSV;
    r->delimiter = r->delimiter.p != NULL ? r->delimiter : csv ? STR_LIT(",") : STR_LIT("\t");
    r->null = r->null.p != NULL ? r->null : csv ? STR_LIT("") : STR_LIT("\\N");
    TRY(check_delimiter(r));
    TRY(check_quotes(r));
    TRY(check_forced(r));
    if (memchr(r->null.p, r->delimiter.p[0], r->null.len) != NULL) {
        return fail(r, -1, ST_FEATURE_NOT_SUPPORTED, "COPY delimiter must not appear in the NULL specification");
    }
    if (csv && memchr(r->null.p, r->quote.p[0], r->null.len) != NULL) {
        return fail(r, -1, ST_FEATURE_NOT_SUPPORTED, "CSV quote character must not appear in the NULL specification");
    }
    TRY(o->marker.p != NULL ? check_marker(r) : ST_OK);
    o->delimiter = r->delimiter.p[0];
    o->quote = r->quote.p[0];
    o->escape = r->escape.p[0];
    o->null = r->null;
    return ST_OK;
}

Status copy_read_options(Session *s, const AstCopyStmt *stmt, Str text, CopyOptions *out)
{
    Reader r = {.s = s, .text = text, .stmt = stmt, .o = out};
    const Converter *client = session_facts(s)->client_converter;
    r.client_encoding = client != NULL ? client->encoding : ENC_UTF8;
    *out = (CopyOptions){.format = COPY_TEXT,
                         .encoding = r.client_encoding,
                         .database_encoding = session_facts(s)->database_encoding,
                         .parquet = {.codec = PARQUET_SNAPPY, .group_rows = PARQUET_GROUP_ROWS},
                         .lists_columns = stmt->columns.count > 0};
    out->parquet.numerics_as_text = !setting_has_behavior(s->settings, BEHAVIOR_decimal_exports);
    const bool is_parquet = asks_for_parquet(stmt);
    for (uint32_t i = 0; i < stmt->options.count; i++) {
        const AstDefElem *e = AST_CAST(stmt->options.items[i], DefElem, DEF_ELEM);
        for (uint32_t k = 0; k < i; k++) {
            if (str_eq(e->name, AST_CAST(stmt->options.items[k], DefElem, DEF_ELEM)->name)) {
                return fail(&r, e->node.location, ST_SYNTAX_ERROR, "conflicting or redundant options");
            }
        }
        TRY(is_parquet ? read_parquet_option(&r, e) : read_option(&r, e));
    }
    return is_parquet ? ST_OK : check_options(&r);
}
