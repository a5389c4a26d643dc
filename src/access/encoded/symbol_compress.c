/*
 * access/encoded/symbol_compress.c: choosing symbols, and turning strings into their codes.
 *
 * The table starts with the single bytes that occur. Each round parses a sample with the table so far, and counts the symbols and
 * the pairs of neighbours; those that cover most bytes make the next table (the paper's section 4). Parsing takes the longest
 * match among three hash tables, for short, middle and long symbols. A symbol whose slot is taken is left out.
 */
#include "access/encoded/symbol.h"

#include "base/minmax.h"

enum {
    ROUNDS = 5,
    SAMPLE_BYTES = 16384, /* of the last round; earlier ones take a part */
    SAMPLE_BYTES_MIN = 6144,
    SAMPLE_SHARE = 12, /* of the strings, between these two sizes */
    PIECE_BYTES = 128, /* of one string in the sample */
    PIECES_MAX = 2048,
    CLASSES = 3,
    SLOT_BITS = 12,
    SAMPLE_ROOM = SAMPLE_BYTES + PIECE_BYTES,
    CANDIDATES_MAX = SAMPLE_ROOM / 2 + SYMBOL_CODES + 1, /* a pair must occur twice */
    LANES = 4,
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

/* Strings as one stream. lefts[i] is how many bytes a symbol at place i may have: at most 8, and 1 at a string's last byte. */
typedef struct Stream {
    const uint8_t *bytes;
    const uint8_t *lefts;
    size_t lane_starts[LANES + 1]; /* each is a string's start, or the end */
} Stream;

typedef struct Trainer {
    Matcher matcher;
    uint8_t sample[SAMPLE_ROOM + SYMBOL_BYTES_MAX];
    uint8_t lefts[SAMPLE_ROOM + SYMBOL_BYTES_MAX];
    uint8_t codes[SAMPLE_ROOM];
    uint32_t starts[PIECES_MAX + 1];
    uint32_t n_pieces;
    uint16_t counts[SYMBOL_CODES];
    uint16_t pair_counts[SYMBOL_CODES * SYMBOL_CODES]; /* zero between rounds */
    uint16_t pairs[SAMPLE_ROOM];                       /* those counted */
    uint32_t n_pairs;
    size_t n_codes; /* of the last round */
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
        best = MAX(found, best);
    }
    return best;
}

/* `lefts` has room for SYMBOL_BYTES_MAX bytes more than the strings have. */
static Stream stream_of(const SymbolStrings *strings, uint8_t *lefts)
{
    const uint32_t total = strings->starts[strings->n];
    Stream stream = {.bytes = strings->bytes, .lefts = lefts + SYMBOL_BYTES_MAX};
    memset(lefts, SYMBOL_BYTES_MAX, SYMBOL_BYTES_MAX + (size_t)total);
    /* Backwards, so that what a short string writes before its start is overwritten. */
    for (uint32_t i = strings->n; i > 0; i--) {
        store_u64(lefts + strings->starts[i], UINT64_C(0x0102030405060708));
    }
    for (size_t lane = 1; lane <= LANES; lane++) {
        stream.lane_starts[lane] = strings->starts[strings->n * lane / LANES];
    }
    return stream;
}

/*
 * Replaces the stream's bytes with symbol codes, and returns the number of codes. `out` has room for a code for each
 * byte. Each match depends on the one before it, so several parts of the stream are parsed in turns.
 */
static size_t parse(const Matcher *m, Stream stream, uint8_t *out)
{
    size_t places[LANES];
    size_t n_turns = 0;
    memcpy(places, stream.lane_starts, sizeof places);
    for (size_t safe = 1; safe > 0;) {
        safe = SIZE_MAX;
#pragma GCC unroll 4
        for (size_t lane = 0; lane < LANES; lane++) {
            const size_t turns = (stream.lane_starts[lane + 1] - places[lane]) / SYMBOL_BYTES_MAX;
            safe = MIN(turns, safe);
        }
        for (const size_t end = n_turns + safe; n_turns < end; n_turns++) {
#pragma GCC unroll 4
            for (size_t lane = 0; lane < LANES; lane++) {
                const unsigned found = match(m, stream.bytes + places[lane], stream.lefts[places[lane]]);
                out[stream.lane_starts[lane] + n_turns] = (uint8_t)found;
                places[lane] += found >> 8;
            }
        }
    }
    size_t n = 0;
#pragma GCC unroll 4
    for (size_t lane = 0; lane < LANES; lane++) {
        memmove(out + n, out + stream.lane_starts[lane], n_turns);
        n += n_turns;
        for (size_t at = places[lane]; at < stream.lane_starts[lane + 1];) {
            const unsigned found = match(m, stream.bytes + at, stream.lefts[at]);
            out[n++] = (uint8_t)found;
            at += found >> 8;
        }
    }
    return n;
}

/* ---- training ---- */

/* Pieces from all over the strings, in an order whose every beginning is spread evenly too. */
static void take_sample(Trainer *t, const SymbolStrings *strings)
{
    const uint32_t total = strings->starts[strings->n];
    const uint32_t share = MAX(SAMPLE_BYTES_MIN, total / SAMPLE_SHARE);
    const uint32_t wanted = MIN(share, SAMPLE_BYTES);
    uint32_t fraction = 0;
    for (uint32_t taken = 0; taken < wanted && t->n_pieces < PIECES_MAX;) {
        fraction += UINT32_C(0x9e3779b9);
        const uint32_t place = (uint32_t)((uint64_t)fraction * total >> 32);
        uint32_t low = 0;
        for (uint32_t n = strings->n; n > 1; n -= n / 2) {
            low += strings->starts[low + n / 2] <= place ? n / 2 : 0;
        }
        const uint32_t start = place - (place - strings->starts[low]) % PIECE_BYTES;
        const uint32_t left = strings->starts[low + 1] - start;
        const uint32_t len = MIN(left, PIECE_BYTES);
        memcpy(t->sample + taken, strings->bytes + start, len);
        taken += len;
        t->starts[++t->n_pieces] = taken;
    }
}

static void count_codes(Trainer *t, const uint8_t *lefts)
{
    uint32_t n_pairs = 0;
    size_t at = 0;
    memset(t->counts, 0, sizeof t->counts);
    for (size_t i = 0; i < t->n_codes; i++) {
        const unsigned code = t->codes[i];
        t->counts[code]++;
        at += t->matcher.lengths[code];
        if (lefts[at - 1] > 1) {
            const unsigned pair = code << 8 | t->codes[i + 1];
            t->pairs[n_pairs] = (uint16_t)pair;
            n_pairs += t->pair_counts[pair]++ == 0;
        }
    }
    t->n_pairs = n_pairs;
}

static Candidate candidate(uint64_t word, unsigned len, unsigned count)
{
    const unsigned gain = count * (len - 1);
    return (Candidate){word, (uint16_t)MIN(gain, UINT16_MAX), (uint8_t)len};
}

/* Also clears the counts of pairs. */
static uint32_t list_candidates(Trainer *t, Candidate *out)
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
        if (count > 1 && m->lengths[left] < SYMBOL_BYTES_MAX) {
            const unsigned len = (unsigned)m->lengths[left] + m->lengths[right];
            out[n++] = candidate(m->words[left] | m->words[right] << (8 * m->lengths[left]), MIN(len, SYMBOL_BYTES_MAX),
                                 count);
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
    const SymbolStrings part = {t->sample, t->starts, t->n_pieces * round / ROUNDS};
    const Stream stream = stream_of(&part, t->lefts);
    t->n_codes = parse(&t->matcher, stream, t->codes);
    count_codes(t, stream.lefts);
    const uint32_t n = list_candidates(t, candidates);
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

static void find_code_starts(const Matcher *m, const SymbolStrings *strings, const uint8_t *codes, uint32_t *out)
{
    uint32_t n = 0;
    size_t at = 0;
    for (uint32_t i = 0; i <= strings->n; i++) {
        while (at < strings->starts[i]) {
            at += m->lengths[codes[n++]];
        }
        ASSERT(at == strings->starts[i]);
        out[i] = n;
    }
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
    uint8_t *lefts = arena_alloc(arena, total + SYMBOL_BYTES_MAX);
    uint32_t *starts = arena_alloc(arena, (strings->n + (size_t)1) * sizeof *starts);
    if (t == NULL || candidates == NULL || table == NULL || codes == NULL || lefts == NULL || starts == NULL) {
        return ctx_nomem(cx, sizeof *t + total);
    }
    add_single_bytes(&t->matcher, strings->bytes, total);
    take_sample(t, strings);
    for (unsigned round = 1; round <= ROUNDS; round++) {
        train_round(t, round, candidates);
    }
    /* The sample was parsed before the last round's choice, which may still gain an eighth. */
    const bool is_promising = t->n_codes * total * 7 <= bytes_max * t->starts[t->n_pieces] * 8;
    *out_table = NULL;
    if (is_promising && parse(&t->matcher, stream_of(strings, lefts), codes) <= bytes_max) {
        find_code_starts(&t->matcher, strings, codes, starts);
        for (unsigned code = 0; code < t->matcher.n; code++) {
            store_u64(table->bytes[code], t->matcher.words[code]);
            table->last[code] = (uint8_t)(t->matcher.lengths[code] - 1);
        }
        *out_table = table;
        *out_codes = (SymbolStrings){codes, starts, strings->n};
    }
    return ST_OK;
}
