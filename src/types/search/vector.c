/*
 * types/search/vector.c: the type tsvector: making and searching a value, its text and binary forms, and its order.
 */
#include "base/sort.h"
#include "types/search/search.h"

int ts_weight_of_letter(char letter)
{
    const int lower = letter | ('a' - 'A');
    return lower >= 'a' && lower <= 'd' ? 'd' - lower : -1;
}

/* The first entry that is not below the lexeme or, with `after`, that is above it. */
static uint32_t bound(Str vector, Str lexeme, bool is_prefix, bool after)
{
    uint32_t low = 0, high = ts_count(vector);
    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;
        Str found = ts_entry(vector, middle).lexeme;
        found.len = is_prefix ? MIN(found.len, lexeme.len) : found.len;
        if (str_cmp(found, lexeme) < (after ? 1 : 0)) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

TsRange ts_find(Str vector, Str lexeme, bool is_prefix)
{
    const uint32_t from = bound(vector, lexeme, false, false);
    if (is_prefix) {
        return (TsRange){from, bound(vector, lexeme, true, true)};
    }
    return (TsRange){from, from + (from < ts_count(vector) && str_eq(ts_entry(vector, from).lexeme, lexeme))};
}

/* ---- making ---- */

/* Of the words at one position, the one with the highest weight comes first. */
static int compare_words(const void *left, const void *right, void *arg)
{
    const TsWord *a = left, *b = right;
    const int order = str_cmp(a->lexeme, b->lexeme);
    (void)arg;
    if (order != 0) {
        return order;
    }
    return a->position != b->position ? (a->position < b->position ? -1 : 1) : (int)b->weight - (int)a->weight;
}

/* Leaves one word for each position that is stored, and one for each lexeme without any. Returns how many lexemes. */
static uint32_t drop_repeats(TsWords *words, uint32_t positions_max, size_t *out_bytes)
{
    uint32_t kept = 0, n_lexemes = 0, n_positions = 0;
    size_t bytes = 0;
    for (uint32_t i = 0; i < words->n; i++) {
        TsWord word = words->v[i];
        word.position = MIN(word.position, (uint32_t)TS_POSITION_MAX);
        if (kept == 0 || !str_eq(words->v[kept - 1].lexeme, word.lexeme)) {
            n_lexemes++;
            n_positions = 0;
            bytes += word.lexeme.len;
        } else if (word.position == words->v[kept - 1].position || n_positions == positions_max) {
            continue;
        } else if (n_positions == 0) {
            kept--;
        }
        n_positions += word.position != 0;
        bytes += word.position != 0 ? 2 : 0;
        words->v[kept++] = word;
    }
    words->n = kept;
    *out_bytes = bytes;
    return n_lexemes;
}

Status ts_make_vector(FnCtx *fx, TsWords *words, uint32_t positions_max, Str *out)
{
    size_t bytes = 0, at = 0;
    char *value = NULL;
    TRY(words->n > 1 ? sort_array(fx->cx, words->v, words->n, sizeof *words->v, compare_words, NULL) : ST_OK);
    const uint32_t n = drop_repeats(words, positions_max, &bytes);
    if (bytes > TS_TEXT_BYTES_MAX) {
        return err_set(fx->cx->err, ST_PROGRAM_LIMIT_EXCEEDED,
                       "string is too long for tsvector (%zu bytes, max %d bytes)", bytes, TS_TEXT_BYTES_MAX);
    }
    const size_t head = TS_HEADER_BYTES + (size_t)n * 4;
    TRY(ts_alloc(fx, head + bytes, 1, (void *)&value));
    store_u32(value, n);
    char *slot = value;
    for (uint32_t i = 0; i < words->n; i++) {
        const TsWord *word = &words->v[i];
        ASSERT(word->lexeme.len > 0 && word->lexeme.len <= TS_LEXEME_BYTES_MAX);
        if (i == 0 || !str_eq(word[-1].lexeme, word->lexeme)) {
            memcpy(value + head + at, word->lexeme.p, word->lexeme.len);
            at += word->lexeme.len;
            slot += 4;
        }
        if (word->position != 0) {
            store_u16(value + head + at, (uint16_t)(word->weight << TS_WEIGHT_SHIFT | word->position));
            at += 2;
        }
        store_u32(slot, (uint32_t)(at << 11 | word->lexeme.len));
    }
    ASSERT(at == bytes);
    *out = (Str){value, head + bytes};
    return ctx_work(fx->cx, (size_t)words->n * WORK_CACHE_MISS);
}

/* ---- text ---- */

/* Reads a position and its weight, up to the comma or blank after them. */
static Status scan_position(TsScanner *s, TsWord *word)
{
    const size_t from = s->at;
    word->position = word->weight = 0;
    for (; s->at < s->text.len && ascii_digit(s->text.p[s->at]); s->at++) {
        word->position = MIN(word->position * 10 + (uint32_t)(s->text.p[s->at] - '0'), (uint32_t)TS_POSITION_MAX);
    }
    if (s->at > from && word->position == 0) {
        return err_set(s->fx->cx->err, ST_SYNTAX_ERROR, "wrong position info in tsvector: \"%.*s\"", (int)s->text.len,
                       s->text.p);
    }
    for (; s->at < s->text.len && s->text.p[s->at] != ',' && !ascii_space(s->text.p[s->at]); s->at++) {
        const char letter = s->text.p[s->at];
        const int weight = letter == '*' ? 3 : ts_weight_of_letter(letter);
        if (!ascii_digit(letter) && (weight < 0 || word->weight != 0)) {
            return ts_syntax_error(s);
        }
        word->weight = weight < 0 ? word->weight : (uint32_t)weight;
    }
    return word->position == 0 ? ts_syntax_error(s) : ctx_work(s->fx->cx, WORK_CACHE_MISS + s->at - from);
}

static Status parse(FnCtx *fx, Str text, Str *out)
{
    TsScanner s = {.fx = fx, .text = text};
    TsWords words = {0};
    while (ts_peek(&s) != '\0') {
        TsWord word = {0};
        TRY(ts_scan_lexeme(&s, &word.lexeme));
        if (word.lexeme.len > TS_LEXEME_BYTES_MAX) {
            return err_set(fx->cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "word is too long (%zu bytes, max %d bytes)",
                           word.lexeme.len, TS_LEXEME_BYTES_MAX);
        }
        for (char mark = ':'; s.at < text.len && text.p[s.at] == mark; mark = ',') {
            s.at++;
            TRY(scan_position(&s, &word));
            TRY(TS_ADD(fx, &words, word));
        }
        TRY(word.position == 0 ? TS_ADD(fx, &words, word) : ST_OK);
    }
    return ts_make_vector(fx, &words, TS_POSITIONS_MAX, out);
}

static Status vector_in(FnCtx *fx, const ValueType *t, Str text, Arena *heap, void *out_value)
{
    (void)t;
    return ts_input(fx, parse, text, heap, out_value);
}

static Status vector_out(FnCtx *fx, const ValueType *t, const void *value, StrBuf *sb)
{
    static const char *const LETTERS[] = {"", "C", "B", "A"};
    const Str vector = strview_str(value);
    (void)t;
    for (uint32_t i = 0; i < ts_count(vector); i++) {
        const TsEntry e = ts_entry(vector, i);
        strbuf_puts(sb, i > 0 ? " " : "");
        ts_put_lexeme(e.lexeme, sb);
        for (uint32_t k = 0; k < e.n_positions; k++) {
            strbuf_printf(sb, "%c%d%s", k == 0 ? ':' : ',', ts_position(&e, k), LETTERS[ts_weight(&e, k)]);
        }
        TRY(ctx_work(fx->cx, e.lexeme.len + (size_t)(1 + e.n_positions) * WORK_CACHE_MISS));
    }
    return sb->failed ? ctx_nomem(fx->cx, 0) : ST_OK;
}

/* ---- binary form ---- */

static Status receive_entry(FnCtx *fx, Str *io_bytes, TsWords *words)
{
    TsWord word = {0};
    uint32_t n = 0;
    TRY(ts_receive_lexeme(fx, io_bytes, &word.lexeme));
    TRY(ts_receive_number(fx, io_bytes, 2, &n));
    for (uint32_t i = 0; i < n; i++) {
        uint32_t packed = 0;
        TRY(ts_receive_number(fx, io_bytes, 2, &packed));
        if (n > TS_POSITIONS_MAX || (packed & TS_POSITION_MAX) <= word.position) {
            return err_set(fx->cx->err, ST_INVALID_BINARY_REPRESENTATION, "invalid positions in tsvector");
        }
        word.position = packed & TS_POSITION_MAX;
        word.weight = packed >> TS_WEIGHT_SHIFT;
        TRY(TS_ADD(fx, words, word));
    }
    return n == 0 ? TS_ADD(fx, words, word) : ST_OK;
}

static Status receive(FnCtx *fx, Str bytes, Str *out)
{
    TsWords words = {0};
    uint32_t n = 0;
    TRY(ts_receive_number(fx, &bytes, 4, &n));
    for (uint32_t i = 0; i < n; i++) {
        TRY(receive_entry(fx, &bytes, &words));
    }
    TRY(recv_size(fx->cx->err, bytes, 0));
    return ts_make_vector(fx, &words, TS_POSITIONS_MAX, out);
}

static Status vector_recv(FnCtx *fx, const ValueType *t, Str bytes, Arena *heap, void *out_value)
{
    (void)t;
    return ts_input(fx, receive, bytes, heap, out_value);
}

static Status vector_send(FnCtx *fx, const ValueType *t, const void *value, StrBuf *sb)
{
    const Str vector = strview_str(value);
    (void)t;
    put_be32(sb, ts_count(vector));
    for (uint32_t i = 0; i < ts_count(vector); i++) {
        const TsEntry e = ts_entry(vector, i);
        TRY(ts_send_lexeme(fx, e.lexeme, sb));
        put_be16(sb, (uint16_t)e.n_positions);
        for (uint32_t k = 0; k < e.n_positions; k++) {
            put_be16(sb, load_u16(e.positions + (size_t)k * 2));
        }
    }
    return sb->failed ? ctx_nomem(fx->cx, 0) : ST_OK;
}

/* ---- order ---- */

/* PostgreSQL orders first by the size that the value has there, and then by the number of lexemes. */
static uint64_t size_rank(Str vector)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < ts_count(vector); i++) {
        const TsEntry e = ts_entry(vector, i);
        bytes += e.lexeme.len;
        bytes += e.n_positions > 0 ? bytes % 2 + 2 + (uint64_t)e.n_positions * 2 : 0;
    }
    return (bytes + (uint64_t)ts_count(vector) * 4) << 32 | ts_count(vector);
}

/* Higher positions, and then higher weights, come first. */
static uint16_t position_rank(const TsEntry *e, uint32_t i)
{
    return (uint16_t) ~((unsigned)ts_position(e, i) << 2 | ts_weight(e, i));
}

static int compare_entries(const TsEntry *a, const TsEntry *b)
{
    int order = (a->n_positions == 0) - (b->n_positions == 0);
    order = order != 0 ? order : str_cmp(a->lexeme, b->lexeme);
    order = order != 0 ? order : (int)b->n_positions - (int)a->n_positions;
    for (uint32_t i = 0; i < a->n_positions && order == 0; i++) {
        order = position_rank(a, i) - position_rank(b, i);
    }
    return (order > 0) - (order < 0);
}

static int vector_compare(const ValueType *t, const void *left, const void *right)
{
    const Str a = strview_str(left), b = strview_str(right);
    const uint64_t size_a = size_rank(a), size_b = size_rank(b);
    int order = (size_a > size_b) - (size_a < size_b);
    (void)t;
    for (uint32_t i = 0; i < ts_count(a) && order == 0; i++) {
        const TsEntry x = ts_entry(a, i), y = ts_entry(b, i);
        order = compare_entries(&x, &y);
    }
    return order;
}

static uint64_t vector_hash(const ValueType *t, const void *value)
{
    (void)t;
    return ts_hash_bytes(0, strview_str(value));
}

static void vector_key(const ValueType *t, const void *value, StrBuf *out)
{
    const Str vector = strview_str(value);
    (void)t;
    put_be64(out, size_rank(vector));
    for (uint32_t i = 0; i < ts_count(vector); i++) {
        const TsEntry e = ts_entry(vector, i);
        strbuf_putc(out, (char)(e.n_positions == 0));
        strbuf_append(out, e.lexeme.p, e.lexeme.len);
        strbuf_putc(out, '\0');
        put_be16(out, (uint16_t)~e.n_positions);
        for (uint32_t k = 0; k < e.n_positions; k++) {
            put_be16(out, position_rank(&e, k));
        }
    }
}

const TypeOps TSVECTOR_OPS = {.in = vector_in,
                              .recv = vector_recv,
                              .out = vector_out,
                              .send = vector_send,
                              .compare = vector_compare,
                              .hash = vector_hash,
                              .key = vector_key};
