/*
 * parse/normalize.c: one pass over the tokens that feeds the fingerprint, the normalized text, or both.
 *
 * Whether a token is a value is decided from the two tokens before it and the one after it. Fingerprints are stored
 * (the statement firewall), so a change of these rules or of the hashed bytes is a change of the storage format.
 */
#include "parse/normalize.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "parse/connection_secrets.h"
#include "parse/scan.h"

enum {
    HASH_BLOCK_BYTES = 256,
    BODY_DEPTH_MAX = 4,  /* of bodies within bodies; deeper ones are not read */
    SORT_DEPTH_MAX = 64, /* of parentheses; in deeper ones ORDER BY 1 counts as a value */
    PARAM_DIGITS_MAX = 9,
};

/* What the hash gets beside the bytes of tokens. Valid UTF-8 has none of these. */
enum { MARK_TOKEN_END = 0xff, MARK_VALUE = 0xfe, MARK_BODY = 0xfd };

typedef struct Output {
    StrBuf *text;   /* NULL: only the fingerprint is wanted */
    StrBuf *tokens; /* gets the hashed bytes; may be NULL */
    bool keeps_comments;
    uint64_t last_param;
    uint64_t hash; /* of the blocks before `block` */
    size_t filled;
    uint8_t block[HASH_BLOCK_BYTES];
} Output;

/* The state of the pass over one text or body. */
typedef struct Pass {
    Output *out;
    Scanner scanner;
    unsigned body_depth;
    bool unparsed;
    size_t written;              /* the text before this position has been dealt with */
    ScanToken first;             /* of the statement */
    ScanToken last, before_last; /* SCAN_END: there is none */
    size_t semicolons;           /* since the last token that was hashed */
    size_t depth;                /* of parentheses and brackets */
    uint64_t sort_lists;         /* bit d: at depth d a list of ORDER BY or GROUP BY is open */
    bool in_type_modifiers;
    bool defines_role;
} Pass;

/* ---- tokens ---- */

static Str text_of(const Pass *p, const ScanToken *t)
{
    return (Str){p->scanner.text + t->begin, t->len};
}

static inline bool is_word(const Pass *p, const ScanToken *t, const char *word)
{
    return t->len == strlen(word) && t->kind == SCAN_IDENT && (p->scanner.text[t->begin] | 0x20) == word[0] &&
           str_eq_ascii_nocase(text_of(p, t), str_from(word));
}

static bool is_any_word(const Pass *p, const ScanToken *t, const char *const *words)
{
    while (t->kind == SCAN_IDENT && *words != NULL && !is_word(p, t, *words)) {
        words++;
    }
    return t->kind == SCAN_IDENT && *words != NULL;
}

/* The character of a token that is one sign, else 0. */
static char sign_of(const Pass *p, const ScanToken *t)
{
    return t->kind == SCAN_OPERATOR && t->len == 1 ? p->scanner.text[t->begin] : '\0';
}

static bool is_string(const ScanToken *t)
{
    return t->kind == SCAN_STRING || t->kind == SCAN_PREFIXED_STRING || t->kind == SCAN_DOLLAR_STRING;
}

static bool is_number(const ScanToken *t)
{
    return t->kind == SCAN_INTEGER || t->kind == SCAN_DECIMAL;
}

static ScanToken peek(const Pass *p)
{
    Scanner ahead = p->scanner;
    return scan_next(&ahead);
}

/* ---- output ---- */

static void hash_block(Output *out)
{
    if (out->tokens != NULL) {
        strbuf_append(out->tokens, (const char *)out->block, out->filled);
    }
    out->hash = XXH3_64bits_withSeed(out->block, out->filled, out->hash);
    out->filled = 0;
}

static inline void hash_byte(Output *out, uint8_t byte)
{
    if (UNLIKELY(out->filled == HASH_BLOCK_BYTES)) {
        hash_block(out);
    }
    out->block[out->filled++] = byte;
}

static void hash_bytes(Output *out, Str bytes, bool fold_case)
{
    for (size_t i = 0; i < bytes.len; i++) {
        const uint8_t c = (uint8_t)bytes.p[i];
        hash_byte(out, fold_case && c >= 'A' && c <= 'Z' ? c | 0x20 : c);
    }
    hash_byte(out, MARK_TOKEN_END);
}

/* Semicolons count only when something follows them. */
static void hash_semicolons(Pass *p)
{
    for (; p->semicolons > 0; p->semicolons--) {
        hash_bytes(p->out, STR_LIT(";"), false);
    }
}

/* Writes what lies between the last token and `begin`. If it has comments that are not kept, it becomes one blank. */
static void write_gap(Pass *p, size_t begin)
{
    const Str gap = {p->scanner.text + p->written, begin - p->written};
    if (p->out->keeps_comments) {
        strbuf_append(p->out->text, gap.p, gap.len);
    } else if (p->written > 0 || p->body_depth > 0) {
        const Str shown = str_trim(gap).len == 0 ? gap : STR_LIT(" ");
        strbuf_append(p->out->text, shown.p, shown.len);
    }
}

static void write_token(Pass *p, const ScanToken *t)
{
    if (p->out->text != NULL) {
        write_gap(p, t->begin);
        strbuf_append(p->out->text, p->scanner.text + t->begin, t->len);
        p->written = t->begin + t->len;
    }
}

/* A placeholder for the text from `begin` to the scanner's position. */
static void write_placeholder(Pass *p, size_t begin)
{
    StrBuf *text = p->out->text;
    if (text == NULL) {
        return;
    }
    const bool joins_word = p->written == begin && p->last.kind == SCAN_IDENT; /* as in date'2000-01-01' */
    write_gap(p, begin);
    strbuf_printf(text, "%s$%llu", joins_word ? " " : "", (unsigned long long)++p->out->last_param);
    p->written = p->scanner.pos;
}

static void put_token(Pass *p, const ScanToken *t)
{
    hash_bytes(p->out, text_of(p, t), t->kind == SCAN_IDENT);
    write_token(p, t);
}

static void put_value(Pass *p, size_t begin)
{
    hash_byte(p->out, MARK_VALUE);
    write_placeholder(p, begin);
}

/* Code that cannot be normalized, from `begin` to the scanner's position. */
static void put_opaque(Pass *p, size_t begin)
{
    hash_bytes(p->out, (Str){p->scanner.text + begin, p->scanner.pos - begin}, false);
    write_placeholder(p, begin);
}

/* ---- which tokens are values ---- */

/* Does an operand begin after the last token? If so, a minus is a sign and NULL is a value. */
static bool expects_operand(const Pass *p)
{
    static const char *const words[] = {"select", "where",  "and",   "or",        "when",     "then",     "else",
                                        "case",   "having", "on",    "between",   "limit",    "offset",   "by",
                                        "from",   "for",    "like",  "ilike",     "default",  "return",   "returning",
                                        "to",     "with",   "start", "increment", "minvalue", "maxvalue", NULL};
    const char sign = sign_of(p, &p->last);
    return p->last.kind == SCAN_OPERATOR ? sign != ')' && sign != ']' && sign != '.' : is_any_word(p, &p->last, words);
}

static bool is_truth_value(const Pass *p)
{
    const bool is_test =
        is_word(p, &p->last, "is") || (is_word(p, &p->last, "not") && is_word(p, &p->before_last, "is"));
    return !is_test && !is_word(p, &p->last, "as") && sign_of(p, &p->last) != '.';
}

static bool is_null_value(const Pass *p)
{
    const ScanToken next = peek(p);
    return expects_operand(p) && !is_string(&next) && next.kind != SCAN_PARAM; /* COPY's option NULL 'x' */
}

/* A password that is written as a name: SET app.password = secret, or a mistyped ALTER ROLE within a body. */
static bool is_unquoted_password(const Pass *p, const ScanToken *t)
{
    if (is_word(p, &p->last, "password")) {
        return p->defines_role && p->body_depth > 0 && !is_word(p, t, "null");
    }
    return is_word(p, &p->before_last, "password") &&
           (is_word(p, &p->first, "set") || (is_word(p, &p->first, "alter") && p->defines_role)) &&
           (sign_of(p, &p->last) == '=' || is_word(p, &p->last, "to"));
}

static bool word_is_value(const Pass *p, const ScanToken *t)
{
    if (is_word(p, t, "true") || is_word(p, t, "false")) {
        return is_truth_value(p);
    }
    return (is_word(p, t, "null") && is_null_value(p)) || is_unquoted_password(p, t);
}

static uint64_t sort_bit(const Pass *p)
{
    return p->depth < SORT_DEPTH_MAX ? UINT64_C(1) << p->depth : 0;
}

/* Is the integer a whole item of ORDER BY or GROUP BY? */
static bool is_column_position(const Pass *p)
{
    if ((p->sort_lists & sort_bit(p)) == 0 || !(sign_of(p, &p->last) == ',' || is_word(p, &p->last, "by"))) {
        return false;
    }
    const ScanToken next = peek(p);
    const char sign = sign_of(p, &next);
    return next.kind != SCAN_OPERATOR || sign == ',' || sign == ')' || sign == ';';
}

static bool is_body(const Pass *p)
{
    return is_word(p, &p->last, "do") || (is_word(p, &p->first, "do") && !is_word(p, &p->last, "language")) ||
           (is_word(p, &p->first, "create") && is_word(p, &p->last, "as"));
}

/* ---- the pass ---- */

static void run(Output *out, Str text, unsigned body_depth, bool unparsed);

static void put_body(Pass *p, const ScanToken *t)
{
    const Str quoted = text_of(p, t);
    const char *tag_end = t->kind == SCAN_DOLLAR_STRING ? memchr(quoted.p + 1, '$', quoted.len - 1) : quoted.p;
    const size_t quote_len = (size_t)(tag_end - quoted.p) + 1;
    const Str body = {quoted.p + quote_len, quoted.len - 2 * quote_len};
    const bool has_escapes = t->kind != SCAN_DOLLAR_STRING && memchr(body.p, '\'', body.len) != NULL;
    if (has_escapes || p->body_depth == BODY_DEPTH_MAX) {
        put_opaque(p, t->begin);
        return;
    }
    hash_byte(p->out, MARK_BODY);
    write_token(p, &(ScanToken){.begin = t->begin, .len = quote_len});
    run(p->out, body, p->body_depth + 1, false);
    hash_byte(p->out, MARK_BODY);
    p->written = t->begin + t->len - quote_len;
    write_token(p, &(ScanToken){.begin = p->written, .len = quote_len});
}

static void take_word(Pass *p, const ScanToken *t)
{
    static const char *const accounts[] = {"role", "user", "group", "database", "system", NULL};
    if (word_is_value(p, t)) {
        put_value(p, t->begin);
        return;
    }
    put_token(p, t);
    if (is_word(p, t, "by") && (is_word(p, &p->last, "order") || is_word(p, &p->last, "group"))) {
        p->sort_lists |= sort_bit(p);
    } else if (p->sort_lists != 0 && (is_word(p, t, "select") || is_word(p, t, "returning"))) {
        p->sort_lists &= ~sort_bit(p);
    } else if (is_word(p, &p->last, "create") || is_word(p, &p->last, "alter")) {
        p->defines_role = is_any_word(p, t, accounts);
    }
}

static bool takes_type_modifiers(const Pass *p)
{
    static const char *const types[] = {"varchar", "char",   "character", "varying",   "bpchar",      "numeric",
                                        "decimal", "dec",    "float",     "bit",       "varbit",      "time",
                                        "timetz",  "second", "interval",  "timestamp", "timestamptz", NULL};
    const ScanToken next = p->last.kind == SCAN_IDENT ? peek(p) : (ScanToken){0};
    return next.kind == SCAN_INTEGER && is_any_word(p, &p->last, types);
}

/* A minus that is a sign takes its number with it; *io_token is that number then. */
static void take_operator(Pass *p, ScanToken *io_token)
{
    const char sign = sign_of(p, io_token);
    if (sign == '-' && expects_operand(p)) {
        const ScanToken next = peek(p);
        if (is_number(&next)) {
            const size_t begin = io_token->begin;
            *io_token = scan_next(&p->scanner);
            put_value(p, begin);
            return;
        }
    }
    if (sign == '(' || sign == '[') {
        p->in_type_modifiers = sign == '(' && takes_type_modifiers(p);
        p->depth++;
    } else if (sign == ')' || sign == ']') {
        p->in_type_modifiers = false;
        p->sort_lists &= ~sort_bit(p);
        p->depth -= p->depth > 0;
    }
    put_token(p, io_token);
}

static void take(Pass *p, ScanToken *io_token)
{
    const ScanToken *t = io_token;
    if (t->kind == SCAN_IDENT || t->kind == SCAN_QUOTED_IDENT) {
        take_word(p, t);
    } else if (t->kind == SCAN_OPERATOR) {
        take_operator(p, io_token);
    } else if (t->kind == SCAN_PARAM) {
        hash_byte(p->out, MARK_VALUE);
        write_token(p, t);
    } else if (t->kind == SCAN_INTEGER && (p->in_type_modifiers || is_column_position(p))) {
        put_token(p, t);
    } else if (is_string(t) && is_body(p)) {
        put_body(p, t);
    } else {
        put_value(p, t->begin);
    }
}

static bool hides_rest(const Pass *p, const ScanToken *t)
{
    return t->kind == SCAN_ERROR || (p->unparsed && (is_string(t) || is_word(p, &p->last, "password") ||
                                                     !utf8_valid(p->scanner.text + t->begin, t->len, NULL)));
}

static void run(Output *out, Str text, unsigned body_depth, bool unparsed)
{
    Pass p = {.out = out, .scanner = scan_begin(text.p, text.len), .body_depth = body_depth, .unparsed = unparsed};
    for (ScanToken t = scan_next(&p.scanner); t.kind != SCAN_END; t = scan_next(&p.scanner)) {
        if (UNLIKELY(hides_rest(&p, &t))) {
            p.scanner.pos = text.len;
            put_opaque(&p, t.begin);
            return;
        }
        if (sign_of(&p, &t) == ';') {
            write_token(&p, &t);
            p.semicolons += p.first.kind != SCAN_END;
            p.first = (ScanToken){0};
            p.sort_lists = 0;
            p.defines_role = false;
        } else {
            hash_semicolons(&p);
            p.first = p.first.kind == SCAN_END ? t : p.first;
            take(&p, &t);
        }
        p.before_last = p.last;
        p.last = t;
    }
    if (out->text != NULL && (body_depth > 0 || out->keeps_comments)) {
        write_gap(&p, text.len);
    }
}

/* The number of the highest parameter of the text; 0 if it has none. */
static uint64_t highest_param(Str text)
{
    uint64_t highest = 0;
    Scanner s = scan_begin(text.p, text.len);
    for (ScanToken t = scan_next(&s); t.kind != SCAN_END; t = scan_next(&s)) {
        uint64_t number = 0;
        for (size_t i = 1; t.kind == SCAN_PARAM && i < t.len && i <= PARAM_DIGITS_MAX; i++) {
            number = 10 * number + (uint64_t)(text.p[t.begin + i] - '0');
        }
        highest = number > highest ? number : highest;
    }
    return highest;
}

typedef enum TextForm { FORM_PLAIN, FORM_WITH_COMMENTS, FORM_UNPARSED } TextForm;

static void write_text(Str text, TextForm form, StrBuf *to)
{
    Output out = {.text = to, .keeps_comments = form == FORM_WITH_COMMENTS, .last_param = highest_param(text)};
    run(&out, text, 0, form == FORM_UNPARSED);
}

/* A URI can stand where SQL has no literal: in double quotes, or in the body of a routine of another language. */
static void write_shown(Str text, TextForm form, StrBuf *out)
{
    const size_t from = out->len;
    write_text(text, form, out);
    if (out->len > from) {
        out->len = from + hide_connection_secrets(out->p + from, out->len - from, TEXT_IS_SQL);
        out->p[out->len] = '\0';
    }
}

void normalize_text(Str text, StrBuf *out)
{
    write_shown(text, FORM_PLAIN, out);
}

void normalize_commented_text(Str text, StrBuf *out)
{
    write_shown(text, FORM_WITH_COMMENTS, out);
}

void normalize_unparsed_text(Str text, StrBuf *out)
{
    write_shown(text, FORM_UNPARSED, out);
}

uint64_t normalize_tokens(Str text, StrBuf *out)
{
    Output output;
    output.text = NULL;
    output.tokens = out;
    output.keeps_comments = false;
    output.last_param = output.hash = output.filled = 0;
    run(&output, text, 0, false);
    hash_block(&output);
    return output.hash != 0 ? output.hash : 1;
}

uint64_t normalize_fingerprint(Str text)
{
    return normalize_tokens(text, NULL);
}
