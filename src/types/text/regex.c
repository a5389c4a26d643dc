/*
 * types/text/regex.c: chooses the engine for each search (see regex.h), and has the operators ~ ~* !~ !~*.
 *
 * A subject starts on the first RegexRoute that is right for it:
 *
 *   the engines agree about pattern and subject    ROUTE_QUICK_PCRE, or ROUTE_SPENCER if PCRE2 has usually given up
 *   they may not, in a database before format 7    ROUTE_PATIENT_PCRE
 *   they may not, or PCRE2 lacks the pattern       ROUTE_LAST_SPENCER
 *
 * So what a pattern has learnt from other subjects changes only the speed, and never a result.
 */
#include "base/try.h"
#include "types/earlier_results.h"
#include "types/text/collator.h"
#include "types/text/regex_int.h"

/* ---- the object of a call site ---- */

static Regex *regex_new(const FnCtx *fx)
{
    const Registry *registry = fx->call != NULL ? fx->call->registry : NULL;
    Budget *budget = fx->cx->budget;
    Regex *re = mem_alloc(budget, sizeof *re);
    if (re != NULL) {
        *re = (Regex){.site.free = regex_free,
                      .memory.budget = budget,
                      .cache = registry != NULL ? registry->regex_cache : NULL,
                      .decoded.budget = budget,
                      .found.budget = budget,
                      .found_bytes.budget = budget};
    }
    return re;
}

void regex_free(void *self)
{
    Regex *re = self;
    if (re == NULL) {
        return;
    }
    regex_pcre_done(re);
    VEC_DONE(&re->decoded);
    VEC_DONE(&re->found);
    VEC_DONE(&re->found_bytes);
    regex_release_patterns(re);
    mem_free(re->memory.budget, re, sizeof *re);
}

static void begin_subject(Regex *re)
{
    re->route = ROUTE_UNDECIDED;
    re->is_decoded = false;
}

static void take_locale(const FnCtx *fx, RegexFlags *io)
{
    const Collator *c = fn_collator(fx);
    io->is_earlier = wanted_results == RESULTS_BEFORE_6;
    if (c == NULL) {
        io->casing = CASING_ASCII;
        io->has_postgres_regex = fx->call != NULL && fx->call->has_postgres_regex;
        return;
    }
    io->casing = c->casing;
    io->has_postgres_regex = c->has_postgres_regex;
    io->encoding = byte_encoding_sorts_as_utf8(c->encoding) ? 0 : (uint8_t)byte_encoding_id(c->encoding);
    if (c->turkic && c->has_postgres_regex && c->casing == CASING_SIMPLE) {
        const Oid collation = fx->call->args[0].collation;
        io->is_turkic = collation != 0 && collation != COLLATION_DEFAULT; /* PostgreSQL makes that exception too. */
    }
}

Status regex_use(FnCtx *fx, Str pattern, RegexFlags flags, Regex **io_re)
{
    if (*io_re == NULL) {
        *io_re = regex_new(fx);
    }
    Regex *re = *io_re;
    if (re == NULL) {
        return ctx_nomem(fx->cx, sizeof *re);
    }
    take_locale(fx, &flags);
    flags.global = false; /* It is the caller's concern, and must not make a second copy of the pattern. */
    begin_subject(re);
    RegexPattern *previous = re->pattern;
    if (previous != NULL && regex_pattern_is(previous, pattern, &flags)) {
        return ST_OK;
    }
    re->pattern = regex_cached(re, pattern, &flags);
    if (previous != NULL) {
        regex_keep(re, previous);
    }
    if (re->pattern != NULL) {
        return ctx_work(fx->cx, pattern.len);
    }
    return regex_pattern_new(fx->cx, re->memory.budget, pattern, &flags, &re->pattern);
}

uint32_t regex_groups(const Regex *re)
{
    return re->pattern->n_groups;
}

bool regex_group(const Regex *re, uint32_t group, size_t *out_from, size_t *out_to)
{
    ASSERT(group <= (re->pattern->flags.whole ? 0 : regex_groups(re)));
    *out_from = re->spans[2 * (size_t)group];
    *out_to = re->spans[2 * (size_t)group + 1];
    return *out_from != PCRE2_UNSET;
}

/* ---- searches ---- */

/* Has PCRE2 given up on most subjects of this pattern? It still gets some, because they may become easier. */
static bool usually_gives_up(RegexPattern *p)
{
    enum { TRIALS_MIN = 8, RETRY_EVERY = 16 };
    p->n_subjects++;
    return p->n_given_up >= TRIALS_MIN && p->n_given_up * RETRY_EVERY > p->n_subjects;
}

/*
 * Returns how many steps PCRE2 may spend on each byte of a subject before PostgreSQL's engine takes over. PCRE2 tries each
 * alternative at each byte. The other engine pays for alternatives only while it builds the states of its DFA, so it wins
 * on a long subject. It is slow to start each further match, and slow with back references.
 */
static size_t steps_per_byte(const RegexPattern *p, size_t len, RegexQuestion question)
{
    enum { LONG_SUBJECT = 4096, STEPS = 96, STEPS_PER_BRANCH = 16, STEPS_FOR_LONG_TEST = 24 };
    if (len <= LONG_SUBJECT || p->has_back_references) {
        return STEPS + (size_t)STEPS_PER_BRANCH * p->translation.n_branches;
    }
    return question == REGEX_WHETHER ? STEPS_FOR_LONG_TEST : STEPS;
}

/* `checked` are the properties about which the engines must agree for all characters of the subject. */
static Status choose_route(Ctx *cx, Regex *re, Str s, RegexQuestion question, RegexProperties checked)
{
    enum { STEPS_MIN = 1 << 15 };
    RegexPattern *p = re->pattern;
    bool engines_agree = p->direct.code != NULL && !p->translation.is_doubtful;
    if (engines_agree && checked != 0) {
        TRY(regex_engines_agree(cx, &p->flags, checked, s, &engines_agree));
    }
    if (engines_agree) {
        re->route = usually_gives_up(p) ? ROUTE_SPENCER : ROUTE_QUICK_PCRE;
        re->steps_left = STEPS_MIN + s.len * steps_per_byte(p, s.len, question);
    } else if (p->direct.code != NULL && !p->flags.has_postgres_regex) {
        re->route = ROUTE_PATIENT_PCRE;
    } else {
        re->route = ROUTE_LAST_SPENCER;
    }
    return ST_OK;
}

static Status search_by_spencer(Ctx *cx, Regex *re, Str s, size_t start, RegexQuestion question, RegexAnswer *out_answer)
{
    bool is_found = false;
    const Status st = regex_spencer_search(cx, re, s, start, question, &is_found);
    if (re->route == ROUTE_SPENCER && (st == ST_INVALID_REGULAR_EXPRESSION || st == ST_OUT_OF_MEMORY)) {
        err_clear(cx->err);
        *out_answer = REGEX_GAVE_UP;
        return ST_OK;
    }
    *out_answer = is_found ? REGEX_MATCH : REGEX_NO_MATCH;
    return st;
}

/* Tries the routes from re->route on, and stays on the one that answers. */
static inline Status search(Ctx *cx, Regex *re, Str s, size_t start, RegexQuestion question, bool *out_found)
{
    for (;; re->route++) {
        RegexAnswer answer = REGEX_GAVE_UP;
        ASSERT(re->route != ROUTE_UNDECIDED && re->route <= ROUTE_LAST_SPENCER);
        if (re->route == ROUTE_QUICK_PCRE || re->route == ROUTE_PATIENT_PCRE) {
            TRY(regex_pcre_search(cx, re, s, start, question, &answer));
        } else {
            TRY(search_by_spencer(cx, re, s, start, question, &answer));
        }
        if (answer != REGEX_GAVE_UP) {
            *out_found = answer == REGEX_MATCH;
            return ST_OK;
        }
        re->pattern->n_given_up += re->route == ROUTE_QUICK_PCRE;
    }
}

/* PCRE2 takes more characters for the same letter than PostgreSQL does. Can that only add matches to this pattern? */
static bool may_only_match_more(const RegexPattern *p)
{
    return p->flags.has_postgres_regex && p->translation.used == REGEX_CASE && !p->translation.has_negation &&
           !p->has_back_references;
}

Status regex_is_match(FnCtx *fx, Regex *re, Str s, bool *out)
{
    const RegexPattern *p = re->pattern;
    begin_subject(re);
    if (may_only_match_more(p)) { /* Most subjects do not match, and need no check then. */
        bool is_certain = true;
        TRY(choose_route(fx->cx, re, s, REGEX_WHETHER, 0));
        TRY(search(fx->cx, re, s, 0, REGEX_WHETHER, out));
        if (*out && (re->route == ROUTE_QUICK_PCRE || re->route == ROUTE_PATIENT_PCRE)) {
            TRY(regex_engines_agree(fx->cx, &p->flags, REGEX_CASE, s, &is_certain));
        }
        if (is_certain) {
            return ST_OK;
        }
    }
    TRY(choose_route(fx->cx, re, s, REGEX_WHETHER, p->translation.used));
    return search(fx->cx, re, s, 0, REGEX_WHETHER, out);
}

/* Only PostgreSQL's engine knows the groups. But PCRE2 is much faster at telling whether and where a match begins. */
static Status find_with_groups(Ctx *cx, Regex *re, Str s, size_t start, bool *out_found)
{
    RegexAnswer answer = REGEX_GAVE_UP;
    if (re->route != ROUTE_LAST_SPENCER) {
        TRY(regex_pcre_find_start(cx, re, s, &start, &answer));
    }
    if (answer == REGEX_NO_MATCH) {
        *out_found = false;
        return ST_OK;
    }
    return regex_spencer_search(cx, re, s, start, REGEX_WHERE, out_found);
}

Status regex_find(FnCtx *fx, Regex *re, Str s, size_t start, bool *out)
{
    const RegexPattern *p = re->pattern;
    const bool needs_groups = !p->is_plain && (p->has_back_references || (!p->flags.whole && p->n_groups > 0));
    if (re->route == ROUTE_UNDECIDED) {
        TRY(choose_route(fx->cx, re, s, REGEX_WHERE, p->translation.used));
    }
    if (needs_groups && !p->flags.is_earlier) {
        return find_with_groups(fx->cx, re, s, start, out);
    }
    if (needs_groups && re->route < ROUTE_PATIENT_PCRE) { /* The earlier groups are PCRE2's. */
        re->route = ROUTE_PATIENT_PCRE;
    }
    return search(fx->cx, re, s, start, REGEX_WHERE, out);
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
    RegexFlags flags = {.nocase = nocase, .whole = true};
    Status st = ST_OK;
    for (uint32_t i = 0; i < n && st == ST_OK; i++) {
        uint32_t row = sel_row(sel, i);
        bool hit = false;
        fx->error_row = row;
        if (i == 0 || args[1]->kind != VEC_CONSTANT) {
            st = regex_use(fx, strview_str(vec_at(args[1], row)), flags, &re);
        }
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
