/*
 * types/text/regex.c: regular expressions, and their operators ~ ~* !~ !~*. Functions are in regex_fn.c.
 *
 * Patterns are PostgreSQL's, and are translated for PCRE2 (regex_translate.c). A boolean match asks pcre2_match, and so does any match of a plain
 * pattern (regex_plain.c). Of other patterns PostgreSQL takes the longest match, or the shortest, which pcre2_dfa_match finds. Their groups and
 * back references need PostgreSQL's own engine (regex_groups.c).
 *
 * For types/earlier_results.h, pcre2_match fills the groups on the DFA's span instead. The DFA cannot follow back references: with them pcre2_match
 * is made to try every way, by a callout at the end that refuses each match.
 *
 * Classes (\w, [[:alpha:]]) and cases are those of ASCII under the locale C, and those of Unicode (PCRE2_UCP) under all others.
 *
 * A compiled pattern is kept at the call site while the pattern stays the same (almost always: it is a constant). Limits
 * on matching steps and heap turn runaway patterns into PostgreSQL's 2201B "regular expression failed".
 *
 * Interrupts: PCRE2 looks at nothing while it matches, but calls back where the pattern has callouts. So a pattern is compiled a second time, with one
 * before each item, once a subject is long or a match takes many steps; short and easy matches, which are nearly all, run without.
 */
#include "types/text/regex.h"

#include "base/try.h"
#include "types/earlier_results.h"
#include "types/text/collator.h"

enum { SHORT_SUBJECT = 4096, SHORT_MATCH_LIMIT = 5000 }; /* without callouts */
enum { MATCH_LIMIT = 10000000, DEPTH_LIMIT = 100000, HEAP_LIMIT_KB = 65536, DFA_WORKSPACE = 4096 };

/* ---- memory ---- */

enum { BLOCK_HEAD = 16 }; /* holds the size, which PCRE2 does not tell when it frees */

static void *block_new(PCRE2_SIZE bytes, void *budget)
{
    char *head = mem_alloc(budget, BLOCK_HEAD + bytes);
    if (head == NULL) {
        return NULL;
    }
    memcpy(head, &bytes, sizeof bytes);
    return head + BLOCK_HEAD;
}

void regex_block_free(void *block, void *budget)
{
    if (block != NULL) {
        char *head = (char *)block - BLOCK_HEAD;
        PCRE2_SIZE bytes;
        memcpy(&bytes, head, sizeof bytes);
        mem_free(budget, head, BLOCK_HEAD + bytes);
    }
}

void *regex_block_resize(void *block, size_t bytes, Budget *budget)
{
    void *resized = block_new(bytes, budget);
    if (resized != NULL && block != NULL) {
        PCRE2_SIZE had;
        memcpy(&had, (char *)block - BLOCK_HEAD, sizeof had);
        memcpy(resized, block, had < bytes ? had : bytes);
        regex_block_free(block, budget);
    }
    return resized;
}

void regex_free(void *self)
{
    Regex *re = self;
    if (re == NULL) {
        return;
    }
    regex_groups_free(re->groups);
    pcre2_code_free(re->code);
    pcre2_code_free(re->watched);
    pcre2_code_free(re->ending);
    pcre2_match_context_free(re->short_limits);
    regex_block_free(re->text, re->budget);
    pcre2_match_data_free(re->data);
    pcre2_match_context_free(re->limits);
    regex_block_free(re->pattern, re->budget);
    pcre2_general_context_free(re->memory);
    budget_release(re->budget, re->jit_bytes);
    mem_free(re->budget, re, sizeof *re);
}

/* ---- back references ---- */

enum { CALLOUT_AT_END = 1, CALLOUT_GO_ON = 0, CALLOUT_GO_BACK = 1 };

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
    if (group >= pcre2_get_ovector_count(re->data)) {
        return may_be_octal(number, rest) ? CALLOUT_GO_ON : CALLOUT_GO_BACK;
    }
    if (group >= block->capture_top || block->offset_vector[2 * group] == PCRE2_UNSET) {
        return CALLOUT_GO_ON; /* the reference itself fails */
    }
    const PCRE2_SIZE from = block->offset_vector[2 * group], len = block->offset_vector[2 * group + 1] - from;
    const bool is_same = len <= rest.len && str_eq_ascii_nocase((Str){subject + from, len}, (Str){rest.p, len});
    return is_same ? CALLOUT_GO_ON : CALLOUT_GO_BACK;
}

/* ---- compiling ---- */

static Status compile_error(FnCtx *fx, int code)
{
    PCRE2_UCHAR text[128];
    const char *message = (const char *)text;
    (void)pcre2_get_error_message(code, text, sizeof text);
    if (code == PCRE2_ERROR_HEAP_FAILED) {
        return ctx_nomem(fx->cx, 0);
    }
    switch (code) { /* PostgreSQL's words for the usual ones */
    case PCRE2_ERROR_MISSING_CLOSING_PARENTHESIS:
    case PCRE2_ERROR_UNMATCHED_CLOSING_PARENTHESIS: message = "parentheses () not balanced"; break;
    case PCRE2_ERROR_MISSING_SQUARE_BRACKET: message = "brackets [] not balanced"; break;
    case PCRE2_ERROR_QUANTIFIER_INVALID: message = "quantifier operand invalid"; break;
    case PCRE2_ERROR_QUANTIFIER_OUT_OF_ORDER:
    case PCRE2_ERROR_QUANTIFIER_TOO_BIG: message = "invalid repetition count(s)"; break;
    case PCRE2_ERROR_END_BACKSLASH:
    case PCRE2_ERROR_UNKNOWN_ESCAPE: message = "invalid escape \\ sequence"; break;
    case PCRE2_ERROR_CLASS_RANGE_ORDER: message = "invalid character range"; break;
    case PCRE2_ERROR_UNKNOWN_POSIX_CLASS: message = "invalid character class"; break;
    case PCRE2_ERROR_BAD_SUBPATTERN_REFERENCE: message = "invalid backreference number"; break;
    case REGEX_BAD_OPTION: message = "invalid embedded option"; break;
    case REGEX_BAD_BRACES: message = "braces {} not balanced"; break;
    case REGEX_BAD_COLLATION: message = "invalid collating element"; break;
    case REGEX_BAD_PATTERN: message = "invalid regexp (reg version 0.8)"; break;
    default: break;
    }
    return err_set(fx->cx->err, ST_INVALID_REGULAR_EXPRESSION, "invalid regular expression: %s", message);
}

static Regex *regex_new(Budget *budget, Str pattern, RegexFlags flags)
{
    Regex *re = mem_alloc0(budget, sizeof *re);
    if (re == NULL) {
        return NULL;
    }
    re->site.free = regex_free;
    re->budget = budget;
    re->memory = pcre2_general_context_create(block_new, regex_block_free, budget);
    if (re->memory != NULL) {
        re->pattern = block_new(pattern.len, budget);
        re->limits = pcre2_match_context_create(re->memory);
        re->short_limits = pcre2_match_context_create(re->memory);
    }
    re->flags = flags;
    if (re->pattern == NULL || re->limits == NULL || re->short_limits == NULL) {
        regex_free(re);
        return NULL;
    }
    memcpy(re->pattern, pattern.p, pattern.len);
    re->pattern_len = pattern.len;
    pcre2_set_match_limit(re->limits, MATCH_LIMIT);
    pcre2_set_depth_limit(re->limits, DEPTH_LIMIT);
    pcre2_set_heap_limit(re->limits, HEAP_LIMIT_KB);
    pcre2_set_match_limit(re->short_limits, SHORT_MATCH_LIMIT);
    (void)pcre2_set_callout(re->short_limits, on_reference, re);
    return re;
}

/* Keeps what the pattern with callouts is made of. */
static Status keep_text(FnCtx *fx, Regex *re, const StrBuf *text, uint32_t options)
{
    re->text = block_new(text->len, re->budget);
    if (re->text == NULL) {
        return ctx_nomem(fx->cx, text->len);
    }
    if (text->len > 0) {
        memcpy(re->text, text->p, text->len);
    }
    re->text_len = text->len;
    re->options = options;
    return ST_OK;
}

/* Compiles a translated pattern, to machine code too where the system allows it; otherwise the interpreter runs. */
static Status compile_text(FnCtx *fx, Regex *re, Str text, uint32_t options, pcre2_code **out)
{
    int error = PCRE2_ERROR_HEAP_FAILED;
    PCRE2_SIZE at;
    size_t jit_bytes = 0;
    pcre2_compile_context *context = pcre2_compile_context_create(re->memory);
    pcre2_code *code =
        context != NULL ? pcre2_compile((PCRE2_SPTR)text.p, text.len, options, &error, &at, context) : NULL;
    pcre2_compile_context_free(context);
    if (code == NULL) {
        return compile_error(fx, error);
    }
    (void)pcre2_jit_compile(code, PCRE2_JIT_COMPLETE);
    (void)pcre2_pattern_info(code, PCRE2_INFO_JITSIZE, &jit_bytes);
    if (!budget_charge(re->budget, jit_bytes)) {
        pcre2_code_free(code);
        return ctx_nomem(fx->cx, jit_bytes);
    }
    re->jit_bytes += jit_bytes;
    *out = code;
    return ctx_work(fx->cx, WORK_NODE * (text.len + 16));
}

/* An item like a* can run over the whole subject between two callouts. */
static int on_callout(pcre2_callout_block *block, void *arg)
{
    Regex *re = arg;
    PCRE2_SIZE at = block->current_position;
    PCRE2_SIZE moved = at > re->at_last ? at - re->at_last : re->at_last - at;
    re->at_last = at;
    if (ctx_work(re->cx, moved + 8) != ST_OK) {
        return PCRE2_ERROR_CALLOUT;
    }
    return block->callout_string != NULL ? on_reference(block, re) : CALLOUT_GO_ON;
}

/* Makes re->watched ready for a match. */
static Status watch(FnCtx *fx, Regex *re)
{
    const Str text = {re->text, re->text_len};
    TRY(re->watched == NULL ? compile_text(fx, re, text, re->options | PCRE2_AUTO_CALLOUT, &re->watched) : ST_OK);
    re->cx = fx->cx;
    (void)pcre2_set_callout(re->limits, on_callout, re);
    return ST_OK;
}

static uint32_t options_of(const RegexFlags *f)
{
    uint32_t options = PCRE2_UTF | PCRE2_NO_UTF_CHECK;
    if (f->casing != CASING_ASCII) {
        options |= PCRE2_UCP | (f->nocase ? PCRE2_CASELESS : 0);
    }
    options |= f->stops ? 0 : PCRE2_DOTALL;
    return options | (f->anchors ? PCRE2_MULTILINE | PCRE2_ALT_CIRCUMFLEX : PCRE2_DOLLAR_ENDONLY);
}

/* Compiles; the caller frees. */
static Status compile(FnCtx *fx, Str pattern, RegexFlags flags, Regex **out)
{
    bool shortest;
    int code;
    StrBuf text;
    Regex *re = regex_new(fx->cx->budget, pattern, flags);
    if (re == NULL) {
        return ctx_nomem(fx->cx, sizeof *re);
    }
    strbuf_init(&text, fx->cx->budget);
    code = regex_translate(pattern, &flags, &text, &shortest);
    uint32_t options = options_of(&flags);
    options |= shortest ? PCRE2_NO_AUTO_POSSESS : 0; /* a possessive item would hide the shorter matches from the DFA */
    options |= regex_misleads_shortcuts(pattern) && !wants_earlier_results ? PCRE2_NO_START_OPTIMIZE : 0;
    Status st = text.failed ? ctx_nomem(fx->cx, pattern.len) : code != 0 ? compile_error(fx, code) : ST_OK;
    st = st != ST_OK ? st : keep_text(fx, re, &text, options);
    st = st != ST_OK ? st : compile_text(fx, re, (Str){re->text, re->text_len}, options, &re->code);
    if (st == ST_OK) {
        uint32_t back = 0;
        (void)pcre2_pattern_info(re->code, PCRE2_INFO_BACKREFMAX, &back);
        re->back_references = back > 0;
        re->non_greedy = shortest;
        re->is_plain = regex_is_plain((Str){re->text, re->text_len});
        re->data = pcre2_match_data_create_from_pattern(re->code, re->memory);
        st = re->data == NULL ? ctx_nomem(fx->cx, 0) : ST_OK;
    }
    strbuf_done(&text);
    if (st != ST_OK) {
        regex_free(re);
        return st;
    }
    *out = re;
    return ST_OK;
}

static bool same_pattern(const Regex *re, Str pattern, const RegexFlags *flags)
{
    return re->pattern_len == pattern.len && memcmp(re->pattern, pattern.p, pattern.len) == 0 &&
           memcmp(&re->flags, flags, sizeof *flags) == 0;
}

Status regex_use(FnCtx *fx, Str pattern, RegexFlags flags, Regex **io_last)
{
    Regex *re = *io_last;
    flags.casing = fn_collator(fx) != NULL ? fn_collator(fx)->casing : CASING_ASCII;
    if (re != NULL && same_pattern(re, pattern, &flags)) {
        re->knows_subject = false;
        return ST_OK;
    }
    Status st = compile(fx, pattern, flags, &re);
    if (st != ST_OK) {
        return st;
    }
    if (*io_last != NULL) {
        regex_free(*io_last);
    }
    *io_last = re;
    return ST_OK;
}

static Status match_error(FnCtx *fx, int code)
{
    if (code == PCRE2_ERROR_CALLOUT) {
        return fx->cx->err->status; /* interrupted */
    }
    if (code == PCRE2_ERROR_NOMEMORY) {
        return ctx_nomem(fx->cx, 0);
    }
    return err_set(fx->cx->err, ST_INVALID_REGULAR_EXPRESSION, "regular expression failed: %s",
                   code == PCRE2_ERROR_MATCHLIMIT || code == PCRE2_ERROR_DEPTHLIMIT || code == PCRE2_ERROR_HEAPLIMIT
                       ? "regular expression is too complex"
                       : "internal error");
}

/* pcre2_match that can be interrupted; *out_rc is its result. */
static Status match(FnCtx *fx, Regex *re, Str s, size_t start, uint32_t options, int *out_rc)
{
    PCRE2_SPTR p = (PCRE2_SPTR)s.p;
    Status st = ctx_work(fx->cx, s.len - start < SHORT_SUBJECT ? s.len - start + 64 : SHORT_SUBJECT);
    int rc = PCRE2_ERROR_MATCHLIMIT;
    if (st == ST_OK && s.len - start <= SHORT_SUBJECT) {
        rc = pcre2_match(re->code, p, s.len, start, options | PCRE2_NO_UTF_CHECK, re->data, re->short_limits);
    }
    if (rc == PCRE2_ERROR_MATCHLIMIT || rc == PCRE2_ERROR_JIT_STACKLIMIT) {
        st = st != ST_OK ? st : watch(fx, re);
        options |= rc == PCRE2_ERROR_JIT_STACKLIMIT ? PCRE2_NO_JIT : 0;
        if (st == ST_OK) {
            rc = pcre2_match(re->watched, p, s.len, start, options | PCRE2_NO_UTF_CHECK, re->data, re->limits);
        }
        if (st == ST_OK &&
            rc ==
                PCRE2_ERROR_JIT_STACKLIMIT) { /* compiled code has a small stack, the interpreter a heap with a limit */
            options |= PCRE2_NO_JIT;
            rc = pcre2_match(re->watched, p, s.len, start, options | PCRE2_NO_UTF_CHECK, re->data, re->limits);
        }
    }
    *out_rc = rc;
    return rc == PCRE2_ERROR_CALLOUT ? match_error(fx, rc) : st;
}

/* Likewise pcre2_dfa_match. From one place of a short subject it needs no callouts: it never goes back. */
static Status match_dfa(FnCtx *fx, Regex *re, Str s, size_t start, uint32_t options, pcre2_match_data *data,
                        int *out_rc)
{
    int workspace[DFA_WORKSPACE];
    bool brief = (options & PCRE2_ANCHORED) != 0 && s.len - start <= SHORT_SUBJECT;
    Status st = brief ? ST_OK : watch(fx, re);
    re->cx = fx->cx; /* for the callouts of references, which a brief match has too */
    if (st == ST_OK) {
        *out_rc = pcre2_dfa_match(brief ? re->code : re->watched, (PCRE2_SPTR)s.p, s.len, start,
                                  options | PCRE2_NO_UTF_CHECK, data, re->limits, workspace, DFA_WORKSPACE);
        st = *out_rc == PCRE2_ERROR_CALLOUT ? match_error(fx, *out_rc) : ST_OK;
    }
    return st;
}

/* pcre2_match first; on its limit the DFA, which needs no backtracking. */
Status regex_is_match(FnCtx *fx, Regex *re, Str s, bool *out)
{
    int rc;
    Status st = match(fx, re, s, 0, 0, &rc);
    if (st != ST_OK) {
        return st;
    }
    if (rc == PCRE2_ERROR_MATCHLIMIT || rc == PCRE2_ERROR_DEPTHLIMIT || rc == PCRE2_ERROR_JIT_STACKLIMIT ||
        rc == PCRE2_ERROR_HEAPLIMIT) {
        st = match_dfa(fx, re, s, 0, PCRE2_DFA_SHORTEST, re->data, &rc);
        if (st != ST_OK) {
            return st;
        }
        rc = rc == 0 ? 1 : rc;
    }
    if (rc < 0 && rc != PCRE2_ERROR_NOMATCH) {
        return match_error(fx, rc);
    }
    *out = rc >= 0;
    return ST_OK;
}

/* ---- the extent of a match ---- */

static int on_ending(pcre2_callout_block *block, void *arg)
{
    Regex *re = arg;
    const PCRE2_SIZE at = block->current_position;
    if (block->callout_number != CALLOUT_AT_END) {
        return on_callout(block, arg);
    }
    if (re->must_end_there) {
        return at == re->best_end ? CALLOUT_GO_ON : CALLOUT_GO_BACK;
    }
    re->best_end = (re->non_greedy ? at < re->best_end : at > re->best_end) ? at : re->best_end;
    return !re->non_greedy && at == block->subject_length ? CALLOUT_GO_ON : CALLOUT_GO_BACK;
}

static Status compile_ending(FnCtx *fx, Regex *re)
{
    StrBuf text;
    strbuf_init(&text, fx->cx->budget);
    strbuf_puts(&text, "(?:");
    strbuf_append(&text, re->text, re->text_len);
    strbuf_printf(&text, ")(?C%d)", CALLOUT_AT_END);
    const uint32_t options = re->options | PCRE2_AUTO_CALLOUT | PCRE2_NO_AUTO_POSSESS;
    const Status st =
        text.failed ? ctx_nomem(fx->cx, re->text_len) : compile_text(fx, re, strbuf_str(&text), options, &re->ending);
    strbuf_done(&text);
    return st;
}

/* Runs re->ending at `from`. With `must_end_there` it fills the groups of a match up to `end`; otherwise it looks for a better end. */
static Status match_ending(FnCtx *fx, Regex *re, Str s, size_t from, size_t end, bool must_end_there)
{
    TRY(re->ending == NULL ? compile_ending(fx, re) : ST_OK);
    re->cx = fx->cx;
    re->best_end = end;
    re->must_end_there = must_end_there;
    (void)pcre2_set_callout(re->limits, on_ending, re);
    const int rc = pcre2_match(re->ending, (PCRE2_SPTR)s.p, s.len, from,
                               PCRE2_ANCHORED | PCRE2_NO_JIT | PCRE2_NO_UTF_CHECK, re->data, re->limits);
    return rc >= 0 || (rc == PCRE2_ERROR_NOMATCH && !must_end_there) ? ST_OK : match_error(fx, rc);
}

static bool looks_ahead(const Regex *re)
{
    return memmem(re->text, re->text_len, "(?=", 3) != NULL || memmem(re->text, re->text_len, "(?!", 3) != NULL;
}

/* A match from `from` to `to` is known. A shorter one needs no more of the subject than the character behind it. */
static Status find_with_back_references(FnCtx *fx, Regex *re, Str s, size_t from, size_t to)
{
    enum { CHARACTER_BYTES_MAX = 4 };
    const size_t needed = re->non_greedy && !looks_ahead(re) ? utf8_clip(s.p, s.len, to + CHARACTER_BYTES_MAX) : s.len;
    TRY(match_ending(fx, re, (Str){s.p, needed}, from, to, false));
    return match_ending(fx, re, s, from, re->best_end, true);
}

/*
 * The match from `start` on with PostgreSQL's extent; group offsets are then in re->data. *out false = none.
 */
static Status find_extent(FnCtx *fx, Regex *re, Str s, size_t start, bool *out)
{
    int rc;
    Status st = match(fx, re, s, start, 0, &rc);
    if (st != ST_OK) {
        return st;
    }
    if (rc == PCRE2_ERROR_NOMATCH) {
        *out = false;
        return ST_OK;
    }
    if (rc < 0) { /* Backtracking has met a limit. */
        return rc == PCRE2_ERROR_NOMEMORY || re->flags.literal ? match_error(fx, rc) : regex_find_groups(fx->cx, re, s, start, out);
    }
    *out = true;
    PCRE2_SIZE *v = pcre2_get_ovector_pointer(re->data);
    size_t from = v[0];
    size_t to = v[1];
    if (re->is_plain || (to == s.len && !re->non_greedy)) {
        return ST_OK; /* no match is better */
    }
    if (re->back_references) {
        return find_with_back_references(fx, re, s, from, to);
    }
    pcre2_match_data *spans = pcre2_match_data_create(16, re->memory);
    if (spans == NULL) {
        return ctx_nomem(fx->cx, 0);
    }
    uint32_t shortest = re->non_greedy ? PCRE2_DFA_SHORTEST : 0;
    st = match_dfa(fx, re, s, from, PCRE2_ANCHORED | shortest, spans, &rc);
    if (st == ST_OK && rc >= 0) {
        to = pcre2_get_ovector_pointer(spans)[1];
    }
    pcre2_match_data_free(spans);
    if (regex_groups(re) == 0 || re->flags.whole) { /* no groups to fill */
        v[1] = to;
    }
    if (st == ST_OK && to != v[1]) {
        const uint32_t cut = to < s.len ? PCRE2_NOTEOL : 0;
        st = match(fx, re, (Str){s.p, to}, from, PCRE2_ANCHORED | PCRE2_ENDANCHORED | cut, &rc);
        if (st == ST_OK && rc < 0) { /* a look-ahead at the end needs the rest of the subject */
            return match_ending(fx, re, s, from, to, true);
        }
    }
    return st != ST_OK ? st : rc < 0 ? match_error(fx, rc) : ST_OK;
}

/* PCRE2 is much faster at telling whether and where a match begins, unless it has to backtrack far. */
static Status find_with_groups(FnCtx *fx, Regex *re, Str s, size_t start, bool *out)
{
    if (!re->back_references && s.len - start <= SHORT_SUBJECT) {
        TRY(ctx_work(fx->cx, s.len - start + 64));
        const int rc = pcre2_match(re->code, (PCRE2_SPTR)s.p, s.len, start, PCRE2_NO_UTF_CHECK, re->data, re->short_limits);
        if (rc == PCRE2_ERROR_NOMATCH) {
            *out = false;
            return ST_OK;
        }
        start = rc >= 0 ? pcre2_get_ovector_pointer(re->data)[0] : start;
    }
    return regex_find_groups(fx->cx, re, s, start, out);
}

Status regex_find(FnCtx *fx, Regex *re, Str s, size_t start, bool *out)
{
    const bool needs_groups = !re->is_plain && (re->back_references || (!re->flags.whole && regex_groups(re) > 0));
    return needs_groups && !wants_earlier_results ? find_with_groups(fx, re, s, start, out) : find_extent(fx, re, s, start, out);
}

/* ---- boolean operators ---- */

Regex *regex_take(FnCtx *fx)
{
    return fx->site != NULL ? *fx->site : NULL;
}
void regex_give(FnCtx *fx, Regex *re)
{
    if (fx->site != NULL) {
        *fx->site = re;
    } else if (re != NULL) {
        regex_free(re);
    }
}

static Status bool_rows(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out, bool nocase,
                        bool negate)
{
    Regex *re = regex_take(fx);
    RegexFlags flags = {.nocase = nocase};
    Status st = ST_OK;
    for (uint32_t i = 0; i < n && st == ST_OK; i++) {
        uint32_t row = sel_row(sel, i);
        bool hit = false;
        fx->error_row = row;
        st = regex_use(fx, strview_str(vec_at(args[1], row)), flags, &re);
        st = st != ST_OK ? st : regex_is_match(fx, re, strview_str(vec_at(args[0], row)), &hit);
        ((uint8_t *)out->data)[row] = hit != negate;
    }
    regex_give(fx, re);
    return st;
}
KERNEL_FN(k_regexeq)
{
    return bool_rows(fx, args, sel, n, out, false, false);
}
KERNEL_FN(k_regexne)
{
    return bool_rows(fx, args, sel, n, out, false, true);
}
KERNEL_FN(k_icregexeq)
{
    return bool_rows(fx, args, sel, n, out, true, false);
}
KERNEL_FN(k_icregexne)
{
    return bool_rows(fx, args, sel, n, out, true, true);
}

/* clang-format off */
KERNEL_LIST(regex_kernel_list,
    KS("textregexeq", k_regexeq), KS("textregexne", k_regexne), KS("texticregexeq", k_icregexeq),
    KS("texticregexne", k_icregexne), KS("bpcharregexeq", k_regexeq), KS("bpcharregexne", k_regexne),
    KS("bpcharicregexeq", k_icregexeq), KS("bpcharicregexne", k_icregexne), KS("nameregexeq", k_regexeq),
    KS("nameregexne", k_regexne), KS("nameicregexeq", k_icregexeq), KS("nameicregexne", k_icregexne))
/* clang-format on */
