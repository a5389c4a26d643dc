/*
 * types/text/regex_pcre.c: searches with PCRE2, and gives up at its limits.
 *
 * A boolean match asks pcre2_match, and so does any match of a plain pattern (regex_plain.c). Of other patterns PostgreSQL
 * takes the longest match, or the shortest, which pcre2_dfa_match finds. Their groups are left to PostgreSQL's engine.
 *
 * For types/earlier_results.h, pcre2_match fills the groups on the DFA's span instead. The DFA cannot follow back
 * references: with them pcre2_match is made to try every way, by a callout at the end that refuses each match.
 *
 * Interrupts: PCRE2 looks at nothing while it matches, but calls back where the pattern has callouts. So a pattern is
 * compiled a second time, with one before each item, once a subject is long or a match takes many steps. Short and easy
 * matches, which are nearly all, run without. The callouts also count the steps, and so end a search that is not linear.
 *
 * The functions here pass on PCRE2's result in `*out_rc`. Their Status is only for interrupts, and for memory that
 * compiling lacks.
 */
#include <stdlib.h>

#include "base/try.h"
#include "os/thread.h"
#include "types/text/regex_int.h"

enum { SHORT_SUBJECT = 4096, SHORT_MATCH_LIMIT = 5000, SHORT_STEPS_MAX = 1 << 28 }; /* without callouts */
enum { MATCH_LIMIT = 10000000, DEPTH_LIMIT = 100000, HEAP_LIMIT_KB = 65536, DFA_WORKSPACE = 4096 };
enum { CALL_STEPS = 64, CALLOUT_STEPS = 8 };
enum { CALLOUT_AT_END = 1, CALLOUT_GO_ON = 0, CALLOUT_GO_BACK = 1 };
/* Results that a callout gives, and PCRE2 passes on. */
enum { INTERRUPTED = PCRE2_ERROR_CALLOUT, GAVE_UP = -1000 };

/* ---- callouts ---- */

/* The number of a reference that no group has is an octal code. Could the text be that character, in either case of ASCII? */
static bool may_be_octal(const char *number, Str text)
{
    char digits[4] = {0};
    memcpy(digits, number, strnlen(number, sizeof digits - 1));
    const unsigned long code = strtoul(digits, NULL, 8);
    const char bytes[2] = {(char)(0xc0 | code >> 6), (char)(0x80 | (code & 0x3f))};
    return code < 0x80 ? text.len > 0 && (uint8_t)text.p[0] < 0x80 : text.len >= 2 && memcmp(text.p, bytes, 2) == 0;
}

/*
 * PCRE2 compares a back reference by the cases of Unicode. In the locale C a callout with the group's number stands before it, and
 * lets only text pass that differs from the group in the case of ASCII letters.
 */
static int on_reference(pcre2_callout_block *block, void *arg)
{
    const Regex *re = arg;
    const char *subject = (const char *)block->subject, *number = (const char *)block->callout_string;
    const Str rest = {subject + block->current_position, block->subject_length - block->current_position};
    const unsigned long group = strtoul(number, NULL, 10);
    if (group > re->pattern->n_groups) {
        return may_be_octal(number, rest) ? CALLOUT_GO_ON : CALLOUT_GO_BACK;
    }
    if (group >= block->capture_top || block->offset_vector[2 * group] == PCRE2_UNSET) {
        return CALLOUT_GO_ON; /* the reference itself fails */
    }
    const PCRE2_SIZE from = block->offset_vector[2 * group], len = block->offset_vector[2 * group + 1] - from;
    const bool is_same = len <= rest.len && str_eq_ascii_nocase((Str){subject + from, len}, (Str){rest.p, len});
    return is_same ? CALLOUT_GO_ON : CALLOUT_GO_BACK;
}

/* Counts the steps since the last callout. An item like a* can run over the whole subject between two of them. */
static int on_callout(pcre2_callout_block *block, void *arg)
{
    Regex *re = arg;
    const PCRE2_SIZE at = block->current_position;
    const size_t steps = CALLOUT_STEPS + (at > re->at_last ? at - re->at_last : re->at_last - at);
    re->at_last = at;
    if (ctx_work(re->cx, steps) != ST_OK) {
        return INTERRUPTED;
    }
    if (re->route == ROUTE_QUICK_PCRE) {
        if (steps > re->steps_left) {
            return GAVE_UP;
        }
        re->steps_left -= steps;
    }
    return block->callout_string != NULL ? on_reference(block, re) : CALLOUT_GO_ON;
}

static int on_ending(pcre2_callout_block *block, void *arg)
{
    Regex *re = arg;
    const PCRE2_SIZE at = block->current_position;
    const bool prefers_shortest = re->pattern->translation.prefers_shortest;
    if (block->callout_number != CALLOUT_AT_END) {
        return on_callout(block, arg);
    }
    if (re->must_end_there) {
        return at == re->best_end ? CALLOUT_GO_ON : CALLOUT_GO_BACK;
    }
    if (prefers_shortest ? at < re->best_end : at > re->best_end) {
        re->best_end = at;
    }
    return !prefers_shortest && at == block->subject_length ? CALLOUT_GO_ON : CALLOUT_GO_BACK;
}

/* ---- what a site needs for PCRE2 ---- */

void regex_pcre_done(Regex *re)
{
    pcre2_match_data_free(re->data);
    pcre2_match_data_free(re->extent);
    pcre2_match_context_free(re->limits);
    pcre2_match_context_free(re->short_limits);
    pcre2_general_context_free(re->allocator);
}

/* Makes re->data large enough for the current pattern. */
static Status prepare(Ctx *cx, Regex *re)
{
    const uint32_t n_pairs = re->pattern->n_groups + 1;
    if (re->allocator == NULL) {
        re->allocator = pcre2_general_context_create(regex_block_new, regex_block_free, &re->memory);
    }
    if (re->allocator != NULL && re->short_limits == NULL) {
        re->short_limits = pcre2_match_context_create(re->allocator);
    }
    if (re->short_limits == NULL) {
        return ctx_nomem(cx, 0);
    }
    (void)pcre2_set_callout(re->short_limits, on_reference, re);
    pcre2_match_data_free(re->data);
    re->data = pcre2_match_data_create(n_pairs, re->allocator);
    re->n_pairs = re->data != NULL ? n_pairs : 0;
    return re->data != NULL ? ST_OK : ctx_nomem(cx, 0);
}

/* Makes re->limits ready for a match from `start` with this callout. */
static Status prepare_callouts(Ctx *cx, Regex *re, size_t start, int (*callout)(pcre2_callout_block *, void *))
{
    if (re->limits == NULL) {
        re->limits = pcre2_match_context_create(re->allocator);
        if (re->limits == NULL) {
            return ctx_nomem(cx, 0);
        }
        (void)pcre2_set_match_limit(re->limits, MATCH_LIMIT);
        (void)pcre2_set_depth_limit(re->limits, DEPTH_LIMIT);
        (void)pcre2_set_heap_limit(re->limits, HEAP_LIMIT_KB);
    }
    re->cx = cx;
    re->at_last = start;
    (void)pcre2_set_callout(re->limits, callout, re);
    return ST_OK;
}

/* Leaves p->watched.code NULL if PCRE2 has no room for the callouts. */
static Status compile_watched(Ctx *cx, RegexPattern *p)
{
    if (p->watched.code != NULL || p->watched.is_too_large) {
        return ST_OK;
    }
    return regex_compile_code(cx, p, (Str){p->text, p->text_len}, p->options | PCRE2_AUTO_CALLOUT, &p->watched);
}

/* Notes that the code is about to run for so many steps, and gives it machine code once that pays. */
static inline void note_steps(RegexPattern *p, RegexCode *code, size_t steps)
{
    if (code->steps_until_jit > steps) {
        code->steps_until_jit -= steps;
    } else if (code->steps_until_jit != 0) {
        regex_make_machine_code(p, code);
    }
}

/* ---- the first match ---- */

/* PCRE2's limit counts attempts from one start. With several repeats, each attempt may read all the subject again. */
static uint32_t short_match_limit(const RegexPattern *p, size_t len)
{
    enum { LIMIT_MIN = 64 };
    if (p->is_anchored || p->translation.n_repeats < 2 || len * len <= SHORT_STEPS_MAX / SHORT_MATCH_LIMIT) {
        return SHORT_MATCH_LIMIT;
    }
    const size_t limit = SHORT_STEPS_MAX / (len * len);
    return limit > LIMIT_MIN ? (uint32_t)limit : LIMIT_MIN;
}

/* Matches without callouts, and so only for a short time. */
static inline Status match_short(Ctx *cx, Regex *re, Str s, size_t start, uint32_t options, int *out_rc)
{
    RegexPattern *p = re->pattern;
    RegexCode *direct = &p->direct;
    const PCRE2_SPTR subject = (PCRE2_SPTR)s.p;
    const size_t len = s.len - start;
    int rc = PCRE2_ERROR_MATCHLIMIT;
    ASSERT(len <= SHORT_SUBJECT);
    TRY(ctx_work(cx, CALL_STEPS + len + direct->bytes));
    note_steps(p, direct, (CALL_STEPS + len) * (1 + p->translation.n_branches / 4));
    (void)pcre2_set_match_limit(re->short_limits, short_match_limit(p, len));
    if (!direct->is_machine_code || options != 0) {
        rc = pcre2_match(direct->code, subject, s.len, start, options | PCRE2_NO_UTF_CHECK, re->data, re->short_limits);
    }
    if (rc == PCRE2_ERROR_MATCHLIMIT && options == 0) { /* Machine code counts fewer attempts than the interpreter. */
        note_steps(p, direct, SIZE_MAX);
        if (direct->is_machine_code) {
            rc = pcre2_jit_match(direct->code, subject, s.len, start, 0, re->data, re->short_limits);
        }
    }
    *out_rc = rc;
    return ST_OK;
}

static Status match_watched(Ctx *cx, Regex *re, Str s, size_t start, uint32_t options, int *out_rc)
{
    RegexPattern *p = re->pattern;
    TRY(compile_watched(cx, p));
    if (p->watched.code == NULL) {
        *out_rc = GAVE_UP;
        return ST_OK;
    }
    TRY(prepare_callouts(cx, re, start, on_callout));
    note_steps(p, &p->watched, SHORT_SUBJECT + s.len - start);
    *out_rc =
        pcre2_match(p->watched.code, (PCRE2_SPTR)s.p, s.len, start, options | PCRE2_NO_UTF_CHECK, re->data, re->limits);
    return ST_OK;
}

/* pcre2_match that can be interrupted. */
static inline Status match(Ctx *cx, Regex *re, Str s, size_t start, uint32_t options, int *out_rc)
{
    int rc = PCRE2_ERROR_MATCHLIMIT;
    if (s.len - start <= SHORT_SUBJECT) {
        TRY(match_short(cx, re, s, start, options, &rc));
    }
    if (rc == PCRE2_ERROR_MATCHLIMIT) {
        TRY(match_watched(cx, re, s, start, options, &rc));
    }
    /* Machine code has a small stack, and the interpreter a large heap. */
    if (rc == PCRE2_ERROR_JIT_STACKLIMIT && re->route != ROUTE_QUICK_PCRE) {
        TRY(match_watched(cx, re, s, start, options | PCRE2_NO_JIT, &rc));
    }
    *out_rc = rc;
    return ST_OK;
}

/* The DFA never goes back, but it compares each of its states with all others at each character. */
static bool is_brief_for_dfa(const RegexPattern *p, size_t len)
{
    enum { BYTES_PER_STATE = 3 };
    const size_t states = p->direct.bytes / BYTES_PER_STATE;
    return len <= SHORT_SUBJECT && (p->translation.n_repeats == 0 || states * states * len <= SHORT_STEPS_MAX);
}

/* pcre2_dfa_match that can be interrupted. Its match is in re->extent. */
static Status match_dfa(Ctx *cx, Regex *re, Str s, size_t start, uint32_t options, int *out_rc)
{
    enum { EXTENT_PAIRS = 16, DFA_STACK_BYTES = 32 * 1024, BYTES_PER_LEVEL = 512 };
    int workspace[DFA_WORKSPACE];
    RegexPattern *p = re->pattern;
    const RegexCode *code = &p->direct;
    if ((options & PCRE2_ANCHORED) == 0 || !is_brief_for_dfa(p, s.len - start)) {
        TRY(compile_watched(cx, p));
        code = &p->watched;
    }
    if (!os_stack_ok(DFA_STACK_BYTES + (size_t)BYTES_PER_LEVEL * (p->translation.depth_max + 8))) {
        return err_set(cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    if (re->extent == NULL) {
        re->extent = pcre2_match_data_create(EXTENT_PAIRS, re->allocator);
    }
    if (re->extent == NULL) {
        return ctx_nomem(cx, 0);
    }
    TRY(prepare_callouts(cx, re, start, on_callout));
    *out_rc = GAVE_UP;
    if (code->code != NULL) {
        *out_rc = pcre2_dfa_match(code->code, (PCRE2_SPTR)s.p, s.len, start, options | PCRE2_NO_UTF_CHECK, re->extent,
                                  re->limits, workspace, DFA_WORKSPACE);
    }
    return ST_OK;
}

static bool is_limit(int rc)
{
    return rc == PCRE2_ERROR_MATCHLIMIT || rc == PCRE2_ERROR_DEPTHLIMIT || rc == PCRE2_ERROR_HEAPLIMIT;
}

static inline Status find_any(Ctx *cx, Regex *re, Str s, int *out_rc)
{
    TRY(match(cx, re, s, 0, 0, out_rc));
    if (is_limit(*out_rc) && re->route != ROUTE_QUICK_PCRE) {
        return match_dfa(cx, re, s, 0, PCRE2_DFA_SHORTEST, out_rc);
    }
    return ST_OK;
}

/* ---- the extent of a match ---- */

static Status compile_ending(Ctx *cx, RegexPattern *p)
{
    const uint32_t options = p->options | PCRE2_AUTO_CALLOUT | PCRE2_NO_AUTO_POSSESS;
    StrBuf text;
    strbuf_init(&text, cx->budget);
    strbuf_puts(&text, "(?:");
    strbuf_append(&text, p->text, p->text_len);
    strbuf_printf(&text, ")(?C%d)", CALLOUT_AT_END);
    const Status st =
        text.failed ? ctx_nomem(cx, p->text_len) : regex_compile_code(cx, p, strbuf_str(&text), options, &p->ending);
    strbuf_done(&text);
    return st;
}

/* Runs p->ending at `from`. With `must_end_there` it fills the groups of a match up to `end`; otherwise it looks for a better end. */
static Status match_ending(Ctx *cx, Regex *re, Str s, size_t from, size_t end, bool must_end_there, int *out_rc)
{
    RegexPattern *p = re->pattern;
    if (p->ending.code == NULL && !p->ending.is_too_large) {
        TRY(compile_ending(cx, p));
    }
    if (p->ending.code == NULL) {
        *out_rc = GAVE_UP;
        return ST_OK;
    }
    TRY(prepare_callouts(cx, re, from, on_ending));
    re->best_end = end;
    re->must_end_there = must_end_there;
    const int rc = pcre2_match(p->ending.code, (PCRE2_SPTR)s.p, s.len, from, PCRE2_ANCHORED | PCRE2_NO_UTF_CHECK,
                               re->data, re->limits);
    *out_rc = rc == PCRE2_ERROR_NOMATCH && must_end_there ? GAVE_UP : rc;
    return ST_OK;
}

static bool looks_ahead(const RegexPattern *p)
{
    return memmem(p->text, p->text_len, "(?=", 3) != NULL || memmem(p->text, p->text_len, "(?!", 3) != NULL;
}

/* A match from `from` to `to` is known. A shorter one needs no more of the subject than the character behind it. */
static Status find_with_back_references(Ctx *cx, Regex *re, Str s, size_t from, size_t to, int *out_rc)
{
    enum { CHARACTER_BYTES_MAX = 4 };
    Str needed = s;
    if (re->pattern->translation.prefers_shortest && !looks_ahead(re->pattern)) {
        needed.len = utf8_clip(s.p, s.len, to + CHARACTER_BYTES_MAX);
    }
    TRY(match_ending(cx, re, needed, from, to, false, out_rc));
    if (*out_rc < 0 && *out_rc != PCRE2_ERROR_NOMATCH) {
        return ST_OK;
    }
    return match_ending(cx, re, s, from, re->best_end, true, out_rc);
}

/* Fills the groups of the match from `from` to `to`. */
static Status fill_groups(Ctx *cx, Regex *re, Str s, size_t from, size_t to, int *out_rc)
{
    const uint32_t cut = to < s.len ? PCRE2_NOTEOL : 0;
    TRY(match(cx, re, (Str){s.p, to}, from, PCRE2_ANCHORED | PCRE2_ENDANCHORED | cut, out_rc));
    if (*out_rc < 0 && *out_rc != INTERRUPTED) { /* A lookahead at the end needs the rest of the subject. */
        return match_ending(cx, re, s, from, to, true, out_rc);
    }
    return ST_OK;
}

/* Finds the match from `start` on with PostgreSQL's extent, and leaves it in re->data. */
static Status find_extent(Ctx *cx, Regex *re, Str s, size_t start, int *out_rc)
{
    const RegexPattern *p = re->pattern;
    const bool prefers_shortest = p->translation.prefers_shortest;
    TRY(match(cx, re, s, start, 0, out_rc));
    PCRE2_SIZE *spans = pcre2_get_ovector_pointer(re->data);
    re->spans = spans;
    if (*out_rc < 0 || p->is_plain || (spans[1] == s.len && !prefers_shortest)) {
        return ST_OK; /* no match is better */
    }
    if (p->has_back_references) {
        return find_with_back_references(cx, re, s, spans[0], spans[1], out_rc);
    }
    TRY(match_dfa(cx, re, s, spans[0], PCRE2_ANCHORED | (prefers_shortest ? PCRE2_DFA_SHORTEST : 0), out_rc));
    if (*out_rc == PCRE2_ERROR_NOMATCH) {
        *out_rc = GAVE_UP;
    }
    if (*out_rc < 0) {
        return ST_OK;
    }
    const size_t to = pcre2_get_ovector_pointer(re->extent)[1];
    if (p->n_groups == 0 || p->flags.whole || to == spans[1]) {
        spans[1] = to;
        return ST_OK;
    }
    return fill_groups(cx, re, s, spans[0], to, out_rc);
}

/* ---- searches ---- */

static inline Status answer_of(const Ctx *cx, int rc, RegexAnswer *out_answer)
{
    if (rc == INTERRUPTED) {
        return cx->err->status;
    }
    if (rc >= 0) {
        *out_answer = REGEX_MATCH;
    } else {
        *out_answer = rc == PCRE2_ERROR_NOMATCH ? REGEX_NO_MATCH : REGEX_GAVE_UP;
    }
    return ST_OK;
}

Status regex_pcre_search(Ctx *cx, Regex *re, Str s, size_t start, RegexQuestion question, RegexAnswer *out_answer)
{
    int rc = GAVE_UP;
    if (re->n_pairs <= re->pattern->n_groups) {
        TRY(prepare(cx, re));
    }
    if (question == REGEX_WHETHER) {
        ASSERT(start == 0);
        TRY(find_any(cx, re, s, &rc));
    } else {
        TRY(find_extent(cx, re, s, start, &rc));
    }
    return answer_of(cx, rc, out_answer);
}

Status regex_pcre_find_start(Ctx *cx, Regex *re, Str s, size_t *io_start, RegexAnswer *out_answer)
{
    int rc = GAVE_UP;
    if (re->n_pairs <= re->pattern->n_groups) {
        TRY(prepare(cx, re));
    }
    if (!re->pattern->has_back_references && s.len - *io_start <= SHORT_SUBJECT) {
        TRY(match_short(cx, re, s, *io_start, 0, &rc));
    }
    if (rc >= 0) {
        *io_start = pcre2_get_ovector_pointer(re->data)[0];
    }
    return answer_of(cx, rc, out_answer);
}
