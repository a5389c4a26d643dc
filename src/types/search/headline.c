/*
 * types/search/headline.c: ts_headline, which shows the parts of a text that satisfy a query.
 *
 * A cover is a run of tokens that satisfies the query and has a match at both ends. The headline is the best cover,
 * stretched or cut to the wanted number of words, or, with MaxFragments, the best pieces of all covers.
 */
#include "types/json/json.h"
#include "types/jsonb/jsonb.h"
#include "types/search/search.h"

enum { COVER_TOKENS_MIN = 100, COVER_TOKENS_PER_WORD = 10 };

/* A token that several operands match is listed once for each of them. */
typedef struct Item {
    TsToken token;
    bool matches, is_repeat, is_shown;
} Item;

typedef struct Headline {
    FnCtx *fx;
    TsHeadlineOptions options;
    TsQuery query;
    TsHits *hits;
    TS_LIST(Item) items;
    TS_LIST(int32_t) matches; /* the places of the items that match */
} Headline;

typedef struct Span {
    int32_t first, last;
    int32_t n_words, n_matches;
} Span;

/* ---- tokens ---- */

static Status add_token(Headline *h, const TsToken *token, Str lexeme, int32_t position)
{
    const uint32_t place = h->items.n;
    for (uint32_t i = 0; i < h->query.n_operands && lexeme.p != NULL && lexeme.len > 0; i++) {
        const TsNode *operand = h->query.operands[i];
        if (str_eq(operand->lexeme,
                   (Str){lexeme.p, operand->is_prefix ? MIN(lexeme.len, operand->lexeme.len) : lexeme.len})) {
            const Item item = {*token, .matches = true, .is_repeat = h->items.n > place};
            TRY(ts_add_hit(h->fx, &h->hits[i], h->items.n, MIN(position, (int32_t)TS_POSITION_MAX)));
            TRY(TS_ADD(h->fx, &h->matches, (int32_t)h->items.n));
            TRY(TS_ADD(h->fx, &h->items, item));
        }
    }
    TRY(h->items.n == place ? TS_ADD(h->fx, &h->items, (Item){.token = *token}) : ST_OK);
    return ctx_work(h->fx->cx, h->query.n_operands);
}

static Status read_text(TsCall *c, const TsLanguage *language, Str text, Headline *h)
{
    TsTokenizer tokens = {.fx = c->fx, .text = text};
    TsToken token;
    int32_t position = 0;
    TRY(ts_alloc(c->fx, h->query.n_operands, sizeof *h->hits, (void *)&h->hits));
    TRY(ts_next_token(&tokens, &token));
    while (token.type != TOKEN_NONE) {
        Str lexeme = {0};
        TRY(ts_lexeme(c, language, &token, &lexeme));
        position += lexeme.p != NULL;
        TRY(token.text.len <= TS_LEXEME_BYTES_MAX ? add_token(h, &token, lexeme, position) : ST_OK);
        TRY(ts_next_token(&tokens, &token));
    }
    return ST_OK;
}

/* The tokens after it repeat its text. */
static bool has_parts(TsTokenType type)
{
    return type == TOKEN_URL || type == TOKEN_NUMBER_COMPOUND || type == TOKEN_ASCII_COMPOUND || type == TOKEN_COMPOUND;
}

static bool is_word(const Headline *h, int32_t place)
{
    const TsTokenType type = h->items.v[place].token.type;
    return type != TOKEN_BLANK && type != TOKEN_TAG && !has_parts(type);
}

static bool is_match(const Headline *h, int32_t place)
{
    return h->items.v[place].matches && !h->items.v[place].is_repeat;
}

/* A headline should end with a match or with a word that is no number and not short. */
static bool is_good_end(const Headline *h, int32_t place)
{
    const uint32_t poor = 1u << TOKEN_SCIENTIFIC | 1u << TOKEN_VERSION | 1u << TOKEN_DECIMAL | 1u << TOKEN_SIGNED |
                          1u << TOKEN_UNSIGNED | 1u << TOKEN_PROTOCOL | 1u << TOKEN_ENTITY;
    const TsToken *token = &h->items.v[place].token;
    return is_match(h, place) ||
           (is_word(h, place) && (poor >> token->type & 1) == 0 && (int32_t)token->text.len > h->options.short_bytes);
}

static void count(const Headline *h, int32_t place, int32_t sign, Span *span)
{
    span->n_words += sign * is_word(h, place);
    span->n_matches += sign * is_match(h, place);
}

/* The start of first..last that has at most `words_max` words. */
static Span take_words(const Headline *h, int32_t first, int32_t last, int32_t words_max)
{
    Span span = {first, first - 1, 0, 0};
    while (span.last < last && span.n_words < words_max) {
        count(h, ++span.last, 1, &span);
    }
    return span;
}

static void show(Headline *h, Span span)
{
    for (int32_t i = span.first; i <= span.last; i++) {
        h->items.v[i].is_shown = !h->items.v[i].is_repeat;
    }
}

static void show_beginning(Headline *h)
{
    show(h, take_words(h, 0, (int32_t)h->items.n - 1, h->options.words_min));
}

/* The last place of the shortest cover that starts with match number `start`; -1 = none. */
static Status find_cover(const Headline *h, uint32_t start, int32_t *out_last)
{
    const TsHeadlineOptions *o = &h->options;
    const int64_t each = MAX((int64_t)o->words_max * COVER_TOKENS_PER_WORD, (int64_t)COVER_TOKENS_MIN);
    const int64_t reach = MIN(each, (int64_t)INT32_MAX) * MAX(o->fragments_max, 1);
    const int32_t first = h->matches.v[start];
    bool found = false;
    for (uint32_t i = start; !found && i < h->matches.n && h->matches.v[i] - first < reach; i++) {
        *out_last = h->matches.v[i];
        TRY(ts_match_window(h->fx, &h->query, h->hits, first, *out_last, &found));
    }
    *out_last = found ? *out_last : -1;
    return ST_OK;
}

/* ---- one passage ---- */

static bool is_complete(const Headline *h, const Span *span, int32_t end)
{
    return span->n_words >= h->options.words_max || (span->n_words >= h->options.words_min && is_good_end(h, end));
}

static Span fit_passage(const Headline *h, int32_t first, int32_t last)
{
    Span span = take_words(h, first, last, h->options.words_max);
    if (span.n_words >= h->options.words_max) {
        for (int32_t i = MIN(span.last + 1, last); span.n_words > h->options.words_min && !is_good_end(h, i); i--) {
            count(h, i, -1, &span);
            span.last = i - 1;
        }
        return span;
    }
    while (!is_complete(h, &span, span.last) && span.last + 1 < (int32_t)h->items.n) {
        count(h, ++span.last, 1, &span);
    }
    for (bool done = span.n_words >= h->options.words_min; !done && span.first > 0;) {
        count(h, --span.first, 1, &span);
        done = is_complete(h, &span, span.first);
    }
    return span;
}

/* The best passage has its whole cover, then the most matches, then a good end. */
static Status choose_passage(Headline *h)
{
    Span best = {0};
    int64_t best_score = -1;
    for (uint32_t i = 0; i < h->matches.n; i++) {
        int32_t last = -1;
        TRY(find_cover(h, i, &last));
        if (last >= 0) {
            const Span span = fit_passage(h, h->matches.v[i], last);
            const int64_t score =
                ((int64_t)(span.last >= last) << 32) + (int64_t)span.n_matches * 2 + is_good_end(h, span.last);
            best = score > best_score ? span : best;
            best_score = MAX(score, best_score);
            TRY(ctx_work(h->fx->cx, (size_t)(span.last + 1 - span.first) * 4));
        }
    }
    if (best_score < 0) {
        show_beginning(h);
    } else {
        show(h, best);
    }
    return ST_OK;
}

/* ---- fragments ---- */

typedef TS_LIST(Span) Spans;

/* Cuts a cover into pieces of at most MaxWords that have a match at both ends. */
static Status add_fragments(const Headline *h, int32_t first, int32_t last, Spans *all)
{
    while (first <= last) {
        while (first < last && !is_match(h, first)) {
            first++;
        }
        Span span = take_words(h, first, last, h->options.words_max);
        if (span.last + 1 < last) {
            for (span.last++; !is_match(h, span.last) && span.last > first; span.last--) {
                span.n_words -= is_word(h, span.last);
            }
        } else {
            span.last = last;
        }
        TRY(TS_ADD(h->fx, all, span));
        TRY(ctx_work(h->fx->cx, (size_t)(span.last + 1 - first) * 4));
        first = span.last + 1;
    }
    return ST_OK;
}

/* Adds words at both sides, up to MaxWords or to another fragment. */
static Span stretch(const Headline *h, Span core)
{
    const int32_t words_max = h->options.words_max, with_lead = core.n_words + (words_max - core.n_words) / 2;
    Span span = core;
    while (span.first > 0 && span.n_words < with_lead && !h->items.v[span.first - 1].is_shown) {
        count(h, --span.first, 1, &span);
    }
    while (span.first < core.first && !is_good_end(h, span.first)) {
        count(h, span.first++, -1, &span);
    }
    while (span.last + 1 < (int32_t)h->items.n && span.n_words < words_max && !h->items.v[span.last + 1].is_shown) {
        count(h, ++span.last, 1, &span);
    }
    while (span.last > core.last && !is_good_end(h, span.last)) {
        span.last--;
    }
    return span;
}

/* Shows the fragment with the most matches in the fewest words, and drops those that overlap it. */
static void show_best_fragment(Headline *h, Spans *all)
{
    Span best = all->v[0];
    uint32_t kept = 0;
    for (const Span *s = all->v; s < all->v + all->n; s++) {
        best =
            s->n_matches > best.n_matches || (s->n_matches == best.n_matches && s->n_words < best.n_words) ? *s : best;
    }
    best = best.n_words < h->options.words_max ? stretch(h, best) : best;
    show(h, best);
    for (uint32_t i = 0; i < all->n; i++) {
        all->v[kept] = all->v[i];
        kept += all->v[i].last < best.first || all->v[i].first > best.last;
    }
    all->n = kept;
}

static Status choose_fragments(Headline *h)
{
    Spans all = {0};
    for (uint32_t i = 0; i < h->matches.n; i++) {
        int32_t last = -1;
        TRY(find_cover(h, i, &last));
        TRY(add_fragments(h, h->matches.v[i], last, &all));
    }
    if (all.n == 0 || h->options.fragments_max < 0) {
        show_beginning(h);
    }
    for (int32_t i = 0; i < h->options.fragments_max && all.n > 0; i++) {
        show_best_fragment(h, &all);
        TRY(ctx_work(h->fx->cx, (size_t)all.n * 4));
    }
    return ST_OK;
}

/* ---- the result ---- */

static void put_if(bool is_wanted, Str text, StrBuf *out)
{
    strbuf_append(out, text.p, is_wanted ? text.len : 0);
}

static Status put_shown(const Headline *h, StrBuf *out)
{
    const TsHeadlineOptions *o = &h->options;
    bool has_begun = false, after_gap = false;
    for (uint32_t i = 0; i < h->items.n; i++) {
        const Item *item = &h->items.v[i];
        if (!item->is_shown) {
            after_gap |= !item->is_repeat;
            continue;
        }
        put_if(has_begun && after_gap, o->delimiter, out);
        has_begun = true;
        after_gap = false;
        if (!has_parts(item->token.type)) {
            put_if(item->matches, o->start_mark, out);
            put_if(true, item->token.type == TOKEN_TAG && !o->shows_all ? STR_LIT(" ") : item->token.text, out);
            put_if(item->matches, o->stop_mark, out);
        }
        TRY(ctx_work(h->fx->cx, WORK_CACHE_MISS + o->start_mark.len + o->stop_mark.len));
    }
    return ST_OK;
}

/* Appends the headline of a text. `asked` has the options and the query. */
static Status put_headline(TsCall *c, const TsLanguage *language, const Headline *asked, Str text, StrBuf *out)
{
    Headline h = *asked;
    TRY(read_text(c, language, text, &h));
    if (h.options.fragments_max != 0) {
        TRY(choose_fragments(&h));
    } else if (h.options.shows_all) {
        show(&h, (Span){.last = (int32_t)h.items.n - 1});
    } else {
        TRY(choose_passage(&h));
    }
    return put_shown(&h, out);
}

/* `token` is a string of JSON, with its quotes. */
static Status put_string_headline(TsCall *c, const TsLanguage *language, const Headline *asked, Str token, StrBuf *out)
{
    StrView text;
    StrBuf shown;
    bool is_null = false;
    TRY(json_check_surrogates(c->fx->cx, token));
    TRY(json_give(c->fx, token, true, c->fx->arena, &text, &is_null));
    strbuf_init(&shown, c->fx->cx->budget);
    const Status st = put_headline(c, language, asked, strview_str(&text), &shown);
    json_put_string(strbuf_str(&shown), out);
    out->failed |= shown.failed;
    strbuf_done(&shown);
    return st;
}

/* The valid document without its blanks, and with a headline in place of each string that is no key. */
static Status put_json_headlines(TsCall *c, const TsLanguage *language, const Headline *asked, Str json, StrBuf *out)
{
    for (const char *p = json.p, *end = p + json.len; p < end; p++) {
        const char *from = p;
        if (*p != '"') {
            strbuf_append(out, p, !ascii_space(*p));
            continue;
        }
        for (p++; *p != '"'; p++) {
            p += *p == '\\';
        }
        const Str token = {from, (size_t)(p + 1 - from)};
        TRY(ctx_work(c->fx->cx, WORK_CACHE_MISS + token.len));
        if (json_first((Str){p + 1, (size_t)(end - p - 1)}) == ':') {
            json_put_again(token, out);
        } else {
            TRY(put_string_headline(c, language, asked, token, out));
        }
    }
    return ST_OK;
}

TS_FUNCTION(headline)
{
    const Oid type = c->fx->call->result.oid;
    Headline h = {.fx = c->fx};
    const TsLanguage *language = NULL;
    unsigned text_arg = 0;
    StrBuf text;
    TRY(ts_call_language(c, &language, &text_arg));
    TRY(ts_headline_options(c->fx, c->fx->call->nargs > text_arg + 2 ? ts_arg(c, text_arg + 2) : STR_LIT(""),
                            &h.options));
    TRY(ts_read_query(c->fx, ts_arg(c, text_arg + 1), &h.query));
    Str document = ts_arg(c, text_arg);
    if (type == OID_JSONB) {
        strbuf_init(&text, c->fx->cx->budget);
        TRY(ts_give_text(c, jsonb_put(c->fx, document, false, &text), &text));
        document = c->result;
    }
    strbuf_init(&text, c->fx->cx->budget);
    TRY(ts_give_text(c, (type == OID_TEXT ? put_headline : put_json_headlines)(c, language, &h, document, &text),
                     &text));
    return type == OID_JSONB ? jsonb_parse(c->fx, c->result, &c->result) : ST_OK;
}

#define HEADLINE_ROWS(ROW, src)                                                                                        \
    ROW(src, k_headline, FN_READS_SETTINGS), ROW(src "_opt", k_headline, FN_READS_SETTINGS),                           \
        ROW(src "_byid", k_headline), ROW(src "_byid_opt", k_headline)
KERNEL_LIST(search_headline_kernel_list, HEADLINE_ROWS(K, "ts_headline"), HEADLINE_ROWS(K_F4, "ts_headline_json"),
            HEADLINE_ROWS(K_F4, "ts_headline_jsonb"))
