/*
 * types/text/regex_spencer.c: compiles and matches with PostgreSQL's own engine (subprojects/spencer).
 *
 * That engine reads code points, so a subject is decoded once for all its matches.
 */
#include "base/try.h"
#include "os/thread.h"
#include "types/text/collator.h"
#include "types/text/regex_int.h"

/* ---- the numbers of characters (regex.h) ---- */

static uint32_t number_of(const RegexFlags *f, uint32_t point)
{
    const int byte = f->encoding != 0 ? byte_encoding_byte(byte_encoding((Encoding)f->encoding), point) : -1;
    return byte >= 0 ? (uint32_t)byte : point;
}

static uint32_t point_of(const RegexFlags *f, uint32_t number)
{
    const bool is_byte = f->encoding != 0 && number <= UINT8_MAX;
    return is_byte ? byte_encoding_point(byte_encoding((Encoding)f->encoding), (uint8_t)number) : number;
}

/* Returns SpencerHost.classes. */
static unsigned class_set(const RegexFlags *f)
{
    const unsigned numbering = f->encoding == 0 ? 0 : f->encoding == ENC_LATIN9 ? 1 : 2;
    return 6 * numbering + 2U * f->casing + f->has_postgres_regex;
}

/* ---- the host; each `arg` is the RegexPattern ---- */

static void *resize(void *arg, void *block, size_t bytes)
{
    return regex_block_resize(block, bytes, &((RegexPattern *)arg)->memory);
}

static void release(void *arg, void *block)
{
    regex_block_free(block, &((RegexPattern *)arg)->memory);
}

static size_t state_cache_bytes(void *arg)
{
    enum { BYTES_MAX = 32 << 20, SHARE = 8 };
    const size_t share = budget_surplus(((RegexPattern *)arg)->memory.budget) / SHARE;
    return share < BYTES_MAX ? share : BYTES_MAX;
}

/* The engine may have read much of the subject since it last asked, or may have looked at each state of the pattern. */
static bool must_stop(void *arg)
{
    RegexPattern *p = arg;
    if (p->interrupted == ST_OK) {
        p->interrupted = ctx_work(p->cx, WORK_NODE + p->subject_len + p->source_len);
    }
    return p->interrupted != ST_OK;
}

static bool is_too_deep(void)
{
    return !os_stack_ok(OS_STACK_RESERVE);
}

static bool is_in_class(void *arg, SpencerClass kind, uint32_t character)
{
    const RegexFlags *f = &((const RegexPattern *)arg)->flags;
    return regex_is_in_class(f, kind, point_of(f, character));
}

static uint32_t in_case(void *arg, uint32_t character, bool upper)
{
    const RegexFlags *f = &((const RegexPattern *)arg)->flags;
    return number_of(f, regex_in_case(f, point_of(f, character), upper));
}

static void begin_call(Ctx *cx, RegexPattern *p, size_t subject_len)
{
    p->cx = cx;
    p->interrupted = ST_OK;
    p->subject_len = subject_len;
}

static Status check_outcome(const RegexPattern *p, int outcome, const char *what)
{
    char message[100];
    if (p->interrupted != ST_OK || outcome == SPENCER_OK || outcome == SPENCER_NO_MATCH) {
        return p->interrupted;
    }
    if (outcome == SPENCER_NO_MEMORY) {
        return ctx_nomem(p->cx, 0);
    }
    spencer_message(outcome, message, sizeof message);
    return err_set(p->cx->err, ST_INVALID_REGULAR_EXPRESSION, "%s: %s", what, message);
}

/* ---- characters and bytes ---- */

/* `out` has room for s.len + 1 characters, of which the last is zero. */
static Status decode(Ctx *cx, const RegexFlags *f, Str s, uint32_t *out, size_t *out_count)
{
    size_t n = 0;
    for (size_t at = 0; at < s.len;) {
        const uint8_t first = (uint8_t)s.p[at];
        unsigned bytes = 1;
        out[n++] = first <= INT8_MAX ? first : number_of(f, utf8_decode(s.p + at, s.len - at, &bytes));
        at += bytes;
        TRY(ctx_round(cx, n));
    }
    out[n] = 0;
    *out_count = n;
    return ST_OK;
}

static Status decode_subject(Ctx *cx, Regex *re, Str s)
{
    re->decoded.n = re->at = re->at_byte = 0;
    if (!VEC_RESERVE(&re->decoded, s.len + 1)) {
        return ctx_nomem(cx, s.len * sizeof *re->decoded.v);
    }
    ASSERT(re->decoded.v != NULL);
    TRY(decode(cx, &re->pattern->flags, s, re->decoded.v, &re->decoded.n));
    re->is_decoded = true;
    return ST_OK;
}

/* Searches go forwards through a subject, so each byte is counted once. */
static void move_to_byte(Regex *re, Str s, size_t byte)
{
    ASSERT(byte >= re->at_byte);
    re->at += utf8_length(s.p + re->at_byte, byte - re->at_byte);
    re->at_byte = byte;
}

static size_t byte_of(const Regex *re, Str s, long character)
{
    if (character < 0) {
        return PCRE2_UNSET;
    }
    ASSERT((size_t)character >= re->at);
    if (re->decoded.n == s.len) {
        return (size_t)character;
    }
    return re->at_byte + utf8_prefix_bytes(s.p + re->at_byte, s.len - re->at_byte, (size_t)character - re->at);
}

/* ---- compiling ---- */

/* `room` is for the characters of the pattern. */
static Status compile(Ctx *cx, RegexPattern *p, uint32_t *room, int *out_outcome)
{
    const RegexFlags *f = &p->flags;
    const SpencerOptions options = {.is_basic = f->syntax == REGEX_BRE,
                                    .is_literal = f->literal,
                                    .ignores_case = f->nocase,
                                    .is_expanded = f->extended,
                                    .newline_stops = f->stops,
                                    .newline_anchors = f->anchors,
                                    .needs_no_groups = f->whole};
    size_t length = 0;
    p->host = (SpencerHost){.arg = p,
                            .is_ascii = f->casing == CASING_ASCII,
                            .classes = class_set(f),
                            .resize = resize,
                            .release = release,
                            .state_cache_bytes = state_cache_bytes,
                            .must_stop = must_stop,
                            .is_too_deep = is_too_deep,
                            .is_in_class = is_in_class,
                            .in_case = in_case};
    ASSERT(p->host.classes < SPENCER_CLASS_SETS);
    TRY(decode(cx, f, (Str){p->source, p->source_len}, room, &length));
    *out_outcome = spencer_compile(&p->host, room, length, options, &p->spencer);
    return p->interrupted;
}

Status regex_spencer_compile(Ctx *cx, RegexPattern *p)
{
    enum { AMPLE_STACK_BYTES = 4 << 20 };
    int outcome = p->refusal;
    ASSERT(p->spencer == NULL);
    begin_call(cx, p, 0);
    if (outcome == SPENCER_OK) {
        const size_t bytes = (p->source_len + 1) * sizeof(uint32_t);
        uint32_t *room = mem_alloc(p->memory.budget, bytes);
        if (room == NULL) {
            return ctx_nomem(cx, bytes);
        }
        const Status st = compile(cx, p, room, &outcome);
        mem_free(p->memory.budget, room, bytes);
        if (st != ST_OK) {
            spencer_free(p->spencer);
            p->spencer = NULL;
            return st;
        }
    }
    /* A pattern that is too complex for what is left of the stack must not be refused for good. */
    if (outcome != SPENCER_NO_MEMORY && os_stack_ok(AMPLE_STACK_BYTES)) {
        p->refusal = outcome;
    }
    TRY(check_outcome(p, outcome, "invalid regular expression"));
    if (p->direct.code == NULL) {
        p->n_groups = (uint32_t)spencer_groups(p->spencer);
    }
    return ST_OK;
}

/* ---- matching ---- */

Status regex_spencer_search(Ctx *cx, Regex *re, Str s, size_t start, RegexQuestion question, bool *out_found)
{
    RegexPattern *p = re->pattern;
    size_t n_spans = 0;
    if (question == REGEX_WHERE) {
        n_spans = p->flags.whole ? 1 : (size_t)p->n_groups + 1;
    }
    if (p->spencer == NULL) {
        TRY(regex_spencer_compile(cx, p));
    }
    if (!re->is_decoded) {
        TRY(decode_subject(cx, re, s));
    }
    if (!VEC_RESERVE(&re->found, n_spans) || !VEC_RESERVE(&re->found_bytes, 2 * n_spans)) {
        return ctx_nomem(cx, n_spans * sizeof(SpencerSpan));
    }
    move_to_byte(re, s, start);
    begin_call(cx, p, re->decoded.n);
    const int outcome = spencer_match(p->spencer, re->decoded.v, re->decoded.n, re->at, n_spans, re->found.v);
    TRY(check_outcome(p, outcome, "regular expression failed"));
    *out_found = outcome == SPENCER_OK;
    for (size_t i = 0; *out_found && i < n_spans; i++) {
        re->found_bytes.v[2 * i] = byte_of(re, s, re->found.v[i].from);
        re->found_bytes.v[2 * i + 1] = byte_of(re, s, re->found.v[i].to);
    }
    re->spans = re->found_bytes.v;
    return ST_OK;
}
