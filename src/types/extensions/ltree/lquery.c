/*
 * types/extensions/ltree/lquery.c: lquery: a pattern for each level of a path. Its syntax has no nesting.
 *
 * Matching keeps the set of places in the path that the levels so far can end at. So it never backtracks, and takes
 * at most one step for each level of the pattern and label of the path.
 */
#include "base/minmax.h"
#include "types/extensions/letters.h"
#include "types/extensions/ltree/ltree.h"
#include "types/text/text_format.h"

/* ---- words ---- */

static const char MODIFIERS[] = "%@*";
enum { BY_PARTS = 1, ANY_CASE = 2, ANY_END = 4 }; /* a bit for each of them */

static unsigned modifier_bit(char c)
{
    const char *at = memchr(MODIFIERS, c, sizeof MODIFIERS - 1);
    return at != NULL ? 1u << (at - MODIFIERS) : 0;
}

Status ltree_scan_word(WordScanner *s, StrBuf *out)
{
    Str label = {"", 0};
    unsigned modifiers = 0;
    TRY(ltree_scan_label(s, &label));
    while (s->rest.len > 0 && modifier_bit(s->rest.p[0]) != 0) {
        modifiers |= modifier_bit((char)take_char(&s->rest));
    }
    strbuf_append(out, label.p, label.len);
    for (const char *m = MODIFIERS; *m != '\0'; m++) {
        strbuf_append(out, m, (modifiers & modifier_bit(*m)) != 0);
    }
    return ST_OK;
}

static bool text_matches(Str wanted, Str text, unsigned modifiers)
{
    while (wanted.len > 0 && text.len > 0) {
        const uint32_t a = take_char(&wanted), b = take_char(&text);
        if (a != b && ((modifiers & ANY_CASE) == 0 || char_lower(a) != char_lower(b))) {
            return false;
        }
    }
    return wanted.len == 0 && (text.len == 0 || (modifiers & ANY_END) != 0);
}

static bool has_part(Str label, Str wanted, unsigned modifiers)
{
    while (label.len > 0) {
        if (text_matches(wanted, take_until(&label, '_'), modifiers)) {
            return true;
        }
    }
    return false;
}

bool ltree_word_matches(Str word, Str label)
{
    unsigned modifiers = 0;
    while (modifier_bit(word.p[word.len - 1]) != 0) {
        modifiers |= modifier_bit(word.p[--word.len]);
    }
    if ((modifiers & BY_PARTS) == 0) {
        return text_matches(word, label, modifiers);
    }
    while (word.len > 0) {
        const Str part = take_until(&word, '_');
        if (part.len > 0 && !has_part(label, part, modifiers)) {
            return false;
        }
    }
    return true;
}

/* ---- text ---- */

/* How many labels a level stands for. */
typedef struct Count {
    uint32_t low, high;
} Count;

/* Leaves *io as it is if no digit is next. */
static Status scan_limit(WordScanner *s, const char *which, uint32_t *io, bool *out_found)
{
    *out_found = s->rest.len > 0 && ascii_digit(s->rest.p[0]);
    for (uint32_t n = 0; s->rest.len > 0 && ascii_digit(s->rest.p[0]); *io = n) {
        n = n * 10 + take_char(&s->rest) - '0';
        if (n > LTREE_LEVELS_MAX) {
            const Status st = err_set(s->cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "lquery syntax error");
            err_detail(s->cx->err, "%s limit exceeds the maximum allowed (%d).", which, LTREE_LEVELS_MAX);
            return st;
        }
    }
    return ST_OK;
}

/* What follows the opening brace. */
static Status scan_count(WordScanner *s, Count *out)
{
    bool found = false;
    *out = (Count){0, LTREE_LEVELS_MAX};
    TRY(scan_limit(s, "Low", &out->low, &found));
    if (word_accept(s, ',')) {
        TRY(scan_limit(s, "High", &out->high, &found));
    } else if (found) {
        out->high = out->low;
    } else {
        return word_syntax_error(s);
    }
    if (out->low > out->high) {
        const Status st = err_set(s->cx->err, ST_SYNTAX_ERROR, "lquery syntax error");
        err_detail(s->cx->err, "Low limit (%u) is greater than high limit (%u).", out->low, out->high);
        return st;
    }
    return word_accept(s, '}') ? ST_OK : word_syntax_error(s);
}

static void put_count(Count c, bool is_star, StrBuf *out)
{
    if (c.low == c.high) {
        strbuf_printf(out, "{%u}", c.low);
    } else if (c.high == LTREE_LEVELS_MAX && c.low == 0) {
        strbuf_puts(out, is_star ? "" : "{,}");
    } else if (c.high == LTREE_LEVELS_MAX) {
        strbuf_printf(out, "{%u,}", c.low);
    } else if (c.low == 0) {
        strbuf_printf(out, "{,%u}", c.high);
    } else {
        strbuf_printf(out, "{%u,%u}", c.low, c.high);
    }
}

/* Takes the character if it is next, and appends it. */
static bool copy(WordScanner *s, char c, StrBuf *out)
{
    const bool is_next = word_accept(s, c);
    strbuf_append(out, &c, is_next);
    return is_next;
}

static Status scan_level(WordScanner *s, StrBuf *out)
{
    const bool is_star = copy(s, '*', out);
    if (!is_star) {
        (void)copy(s, '!', out);
        do {
            TRY(ltree_scan_word(s, out));
        } while (copy(s, '|', out));
    }
    if (word_accept(s, '{')) {
        Count count;
        TRY(scan_count(s, &count));
        put_count(count, is_star, out);
    }
    return ctx_work(s->cx, 1);
}

static Status scan_query(WordScanner *s, StrBuf *out)
{
    size_t levels = 0;
    do {
        TRY(scan_level(s, out));
        levels++;
    } while (copy(s, '.', out));
    if (s->rest.len > 0) {
        TRY(word_syntax_error(s));
    }
    return levels <= LTREE_LEVELS_MAX ? ST_OK : ltree_too_many_levels(s->cx, "lquery items", levels);
}

static Status input(FnCtx *fx, const ValueType *t, Str text, Arena *heap, void *out)
{
    (void)t;
    StrBuf stored;
    TRY(check_utf8(fx->cx->err, text));
    strbuf_init(&stored, fx->cx->budget);
    Status st = scan_query(&(WordScanner){fx->cx, "lquery", text, text}, &stored);
    if (st == ST_OK && (stored.failed || !heap_str(heap, stored.p, stored.len, out))) {
        st = ctx_nomem(fx->cx, stored.len);
    }
    strbuf_done(&stored);
    return st;
}

const TypeOps LQUERY_OPS = {
    .in = input, .recv = versioned_text_recv, .out = stored_text_out, .send = versioned_text_send};

/* ---- matching ---- */

Str lquery_prefix(Str query)
{
    size_t len = 0;
    for (size_t i = 0; i <= query.len; i++) {
        if (i == query.len || query.p[i] == '.') {
            len = i;
        } else if (strchr("%@*!|{", query.p[i]) != NULL) {
            break;
        }
    }
    return (Str){query.p, len};
}

/* `words` is a level without its count. */
static bool level_matches(Str words, Str label)
{
    const bool is_negated = words.p[0] == '!';
    bool found = words.p[0] == '*';
    for (words = (Str){words.p + is_negated, words.len - is_negated}; !found && words.len > 0;) {
        found = ltree_word_matches(take_until(&words, '|'), label);
    }
    return found != is_negated;
}

/*
 * reached[i] counts the places up to i, in a path of n labels, at which the levels so far can end. A level can end at
 * place i if it can start `low` to `high` labels before and matches all labels in between.
 */
static Status advance(Ctx *cx, Str level, Str path, uint32_t n, const uint32_t *reached, uint32_t *out_next)
{
    const Str words = take_until(&level, '{');
    Count count = words.p[0] == '*' ? (Count){0, LTREE_LEVELS_MAX} : (Count){1, 1};
    if (level.len > 0) {
        TRY(scan_count(&(WordScanner){cx, "lquery", level, level}, &count));
    }
    for (uint32_t i = 0, run = 0, total = 0; i <= n; i++) {
        const uint32_t most = MIN(run, count.high);
        total += most >= count.low && reached[i - count.low] > (i > most ? reached[i - most - 1] : 0);
        out_next[i] = total;
        const Str label = take_until(&path, '.');
        run = i < n && reached[i] > 0 && level_matches(words, label) ? run + 1 : 0;
        TRY(ctx_work(cx, words.len + label.len));
    }
    return ST_OK;
}

Status lquery_matches(RowCall *r, Str query, Str path, bool *out)
{
    const ArenaMark mark = arena_mark(r->arena);
    const uint32_t n = ltree_levels(path);
    uint32_t *reached = row_alloc(r, 2 * ((size_t)n + 1), sizeof *reached);
    if (reached == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    uint32_t *next = reached + n + 1;
    for (uint32_t i = 0; i <= n; i++) {
        reached[i] = 1;
    }
    while (query.len > 0 && reached[n] > 0) {
        uint32_t *done = reached;
        TRY(advance(r->cx, take_until(&query, '.'), path, n, reached, next));
        reached = next;
        next = done;
    }
    *out = reached[n] > (n > 0 ? reached[n - 1] : 0);
    arena_rewind(r->arena, mark);
    return ST_OK;
}

/* ---- ltxtquery: its words may stand anywhere in a path ---- */

static Status ltxtquery_in(FnCtx *fx, const ValueType *t, Str text, Arena *heap, void *out)
{
    return word_query_in(fx, t, ltree_scan_word, text, heap, out);
}

const TypeOps LTXTQUERY_OPS = {
    .in = ltxtquery_in, .recv = versioned_text_recv, .out = word_query_out, .send = versioned_text_send};

static Status has_label(Ctx *cx, Str word, const void *path, bool *out)
{
    *out = false;
    for (Str rest = *(const Str *)path; !*out && rest.len > 0;) {
        const Str label = take_until(&rest, '.');
        *out = ltree_word_matches(word, label);
        TRY(ctx_work(cx, word.len + label.len));
    }
    return ST_OK;
}

Status ltxtquery_matches(RowCall *r, Str query, Str path, bool *out)
{
    return word_query_holds(r->cx, query, has_label, &path, out);
}
