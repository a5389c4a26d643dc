/*
 * access/encoded/symbol_compress.c: choosing symbols, and turning strings into their codes.
 *
 * The table starts with the single bytes that occur. Each round parses a sample with the table so far, and counts the symbols and
 * the pairs of neighbours; those that cover most bytes make the next table (the paper's section 4). Parsing takes the longest
 * match among three hash tables, for short, middle and long symbols. A symbol whose slot is taken is left out.
 */
#include "access/encoded/symbol.h"

enum {
    ROUNDS = 5,
    SAMPLE_BYTES = 16384, /* of the last round; earlier ones take a part */
    PIECE_BYTES = 128,    /* of one string in the sample */
    PIECES_MAX = 2048,
    CLASSES = 3,
    SLOT_BITS = 12,
    CANDIDATES_MAX = SAMPLE_BYTES + PIECE_BYTES + SYMBOL_CODES,
};

/* The shortest symbol of each class; so many bytes are hashed. */
static const unsigned class_bytes[CLASSES] = {2, 3, 5};

typedef struct Matcher {
    uint64_t words[SYMBOL_CODES];
    uint64_t masks[SYMBOL_CODES];
    uint8_t lengths[SYMBOL_CODES];
    uint8_t code_of_byte[256];
    uint8_t slots[CLASSES][1 << SLOT_BITS]; /* 0, which is a single byte's code, if free */
    unsigned n_single;
    unsigned n;
} Matcher;

typedef struct Candidate {
    uint64_t word;
    uint16_t gain;
    uint8_t len;
} Candidate;

typedef struct Piece {
    uint32_t start;
    uint32_t len;
} Piece;

typedef struct Trainer {
    Matcher matcher;
    const uint8_t *bytes;
    Piece pieces[PIECES_MAX];
    uint32_t n_pieces;
    uint16_t counts[SYMBOL_CODES];
    uint16_t pair_counts[SYMBOL_CODES * SYMBOL_CODES]; /* zero between rounds */
    uint16_t pairs[CANDIDATES_MAX];                    /* those counted */
    uint32_t n_pairs;
    size_t parsed_bytes;
    size_t parsed_codes;
} Trainer;

/* ---- matching ---- */

static inline size_t slot_of(uint64_t word, unsigned class)
{
    return (word << (64 - 8 * class_bytes[class])) * UINT64_C(0x9e3779b97f4a7c15) >> (64 - SLOT_BITS);
}

static void append_symbol(Matcher *m, uint64_t word, unsigned len)
{
    m->words[m->n] = word;
    m->masks[m->n] = UINT64_MAX >> (64 - 8 * len);
    m->lengths[m->n++] = (uint8_t)len;
}

static void offer_symbol(Matcher *m, uint64_t word, unsigned len)
{
    const unsigned class = len >= class_bytes[2] ? 2 : len >= class_bytes[1] ? 1 : 0;
    uint8_t *slot = &m->slots[class][slot_of(word, class)];
    if (*slot == 0) {
        *slot = (uint8_t)m->n;
        append_symbol(m, word, len);
    }
}

static void add_single_bytes(Matcher *m, const uint8_t *bytes, size_t len)
{
    bool occurs[256] = {false};
#pragma GCC unroll 8
    for (size_t i = 0; i < len; i++) {
        occurs[bytes[i]] = true;
    }
    for (unsigned byte = 0; byte < 256; byte++) {
        if (occurs[byte]) {
            m->code_of_byte[byte] = (uint8_t)m->n;
            append_symbol(m, byte, 1);
        }
    }
    m->n_single = m->n;
}

/* The length times 256 plus the code, of the longest symbol found among the `left` bytes at p. */
static inline unsigned match(const Matcher *m, const uint8_t *p, size_t left)
{
    const uint64_t word = load_u64(p);
    unsigned best = 256u | m->code_of_byte[word & 0xff];
#pragma GCC unroll 3
    for (unsigned class = 0; class < CLASSES; class ++) {
        const unsigned code = m->slots[class][slot_of(word, class)];
        const unsigned fits = (unsigned)((word & m->masks[code]) == m->words[code]) & (m->lengths[code] <= left);
        const unsigned found = ((unsigned)m->lengths[code] << 8 | code) & (0 - fits);
        best = found > best ? found : best;
    }
    return best;
}

/* ---- training ---- */

/* Pieces from all over the strings, in an order whose every beginning is spread evenly too. */
static void take_sample(Trainer *t, const SymbolStrings *strings)
{
    const uint32_t total = strings->starts[strings->n];
    uint32_t fraction = 0;
    for (size_t taken = 0; taken < SAMPLE_BYTES && taken < total && t->n_pieces < PIECES_MAX;) {
        fraction += UINT32_C(0x9e3779b9);
        const uint32_t place = (uint32_t)((uint64_t)fraction * total >> 32);
        uint32_t low = 0;
        for (uint32_t n = strings->n; n > 1; n -= n / 2) {
            low += strings->starts[low + n / 2] <= place ? n / 2 : 0;
        }
        const uint32_t start = place - (place - strings->starts[low]) % PIECE_BYTES;
        const uint32_t left = strings->starts[low + 1] - start;
        t->pieces[t->n_pieces] = (Piece){start, left < PIECE_BYTES ? left : PIECE_BYTES};
        taken += t->pieces[t->n_pieces++].len;
    }
}

static void count_piece(Trainer *t, Piece piece)
{
    const uint8_t *p = t->bytes + piece.start;
    unsigned before = 0;
    for (size_t at = 0; at < piece.len; t->parsed_codes++) {
        const unsigned found = match(&t->matcher, p + at, piece.len - at);
        const unsigned code = found & 0xff;
        t->counts[code]++;
        if (at > 0) {
            const unsigned pair = before << 8 | code;
            t->pairs[t->n_pairs] = (uint16_t)pair;
            t->n_pairs += t->pair_counts[pair]++ == 0;
        }
        before = code;
        at += found >> 8;
    }
    t->parsed_bytes += piece.len;
}

static Candidate candidate(uint64_t word, unsigned len, unsigned count)
{
    const unsigned gain = count * (len - 1);
    return (Candidate){word, (uint16_t)(gain < UINT16_MAX ? gain : UINT16_MAX), (uint8_t)len};
}

/* Also clears the counts of pairs. */
static uint32_t list_candidates(Trainer *t, bool with_pairs, Candidate *out)
{
    const Matcher *m = &t->matcher;
    uint32_t n = 0;
    for (unsigned code = m->n_single; code < m->n; code++) {
        out[n] = candidate(m->words[code], m->lengths[code], t->counts[code]);
        n += t->counts[code] > 0;
    }
    for (uint32_t i = 0; i < t->n_pairs; i++) {
        const unsigned left = t->pairs[i] >> 8;
        const unsigned right = t->pairs[i] & 0xff;
        const unsigned count = t->pair_counts[t->pairs[i]];
        t->pair_counts[t->pairs[i]] = 0;
        if (with_pairs && count > 1 && m->lengths[left] < SYMBOL_BYTES_MAX) {
            const unsigned len = (unsigned)m->lengths[left] + m->lengths[right];
            out[n++] = candidate(m->words[left] | m->words[right] << (8 * m->lengths[left]),
                                 len < SYMBOL_BYTES_MAX ? len : SYMBOL_BYTES_MAX, count);
        }
    }
    return n;
}

/* One pass of a radix sort by descending gain. */
static void sort_by_digit(const Candidate *from, uint32_t n, unsigned shift, Candidate *to)
{
    uint32_t places[257] = {0};
    for (uint32_t i = 0; i < n; i++) {
        places[256 - (from[i].gain >> shift & 0xff)]++;
    }
    for (unsigned digit = 1; digit < 256; digit++) {
        places[digit] += places[digit - 1];
    }
    for (uint32_t i = 0; i < n; i++) {
        to[places[255 - (from[i].gain >> shift & 0xff)]++] = from[i];
    }
}

/* `candidates` has room for twice CANDIDATES_MAX. */
static void train_round(Trainer *t, unsigned round, Candidate *candidates)
{
    memset(t->counts, 0, sizeof t->counts);
    t->n_pairs = 0;
    t->parsed_bytes = 0;
    t->parsed_codes = 0;
    for (uint32_t i = 0; i * ROUNDS < t->n_pieces * round; i++) {
        count_piece(t, t->pieces[i]);
    }
    const uint32_t n = list_candidates(t, true, candidates);
    sort_by_digit(candidates, n, 0, candidates + n);
    sort_by_digit(candidates + n, n, 8, candidates);
    Matcher *m = &t->matcher;
    m->n = m->n_single;
    memset(m->slots, 0, sizeof m->slots);
    for (uint32_t i = 0; i < n && m->n < SYMBOL_CODES; i++) {
        offer_symbol(m, candidates[i].word, candidates[i].len);
    }
}

/* ---- compressing ---- */

/* False as soon as a string ends beyond `bytes_max`. `out` has room for as many codes as the strings have bytes. */
static bool write_codes(const Matcher *m, const SymbolStrings *strings, size_t bytes_max, uint8_t *out,
                        uint32_t *out_starts)
{
    uint32_t n = 0;
    out_starts[0] = 0;
    for (uint32_t i = 0; i < strings->n && n <= bytes_max; i++) {
        const size_t end = strings->starts[i + 1];
        for (size_t at = strings->starts[i]; at < end;) {
            const unsigned found = match(m, strings->bytes + at, end - at);
            out[n++] = (uint8_t)found;
            at += found >> 8;
        }
        out_starts[i + 1] = n;
    }
    return n <= bytes_max;
}

Status symbol_compress(Ctx *cx, Arena *arena, const SymbolStrings *strings, size_t bytes_max,
                       const SymbolTable **out_table, SymbolStrings *out_codes)
{
    const size_t total = strings->starts[strings->n];
    ASSERT(total > 0);
    Trainer *t = ARENA_NEW(arena, Trainer);
    Candidate *candidates = arena_alloc(arena, sizeof *candidates * 2 * CANDIDATES_MAX);
    SymbolTable *table = ARENA_NEW(arena, SymbolTable);
    uint8_t *codes = arena_alloc(arena, total + SYMBOL_BYTES_MAX);
    uint32_t *starts = arena_alloc(arena, (strings->n + (size_t)1) * sizeof *starts);
    if (t == NULL || candidates == NULL || table == NULL || codes == NULL || starts == NULL) {
        return ctx_nomem(cx, sizeof *t + total);
    }
    t->bytes = strings->bytes;
    add_single_bytes(&t->matcher, strings->bytes, total);
    take_sample(t, strings);
    for (unsigned round = 1; round <= ROUNDS; round++) {
        train_round(t, round, candidates);
    }
    /* The sample was parsed before the last round's choice, which may still gain an eighth. */
    const bool is_promising = t->parsed_codes * total * 7 <= bytes_max * t->parsed_bytes * 8;
    *out_table = NULL;
    if (is_promising && write_codes(&t->matcher, strings, bytes_max, codes, starts)) {
        for (unsigned code = 0; code < t->matcher.n; code++) {
            store_u64(table->bytes[code], t->matcher.words[code]);
            table->last[code] = (uint8_t)(t->matcher.lengths[code] - 1);
        }
        *out_table = table;
        *out_codes = (SymbolStrings){codes, starts, strings->n};
    }
    return ST_OK;
}
