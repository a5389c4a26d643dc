/*
 * types/extensions/pg_trgm/similarity.c: pg_trgm's measures of how alike two texts are, and its objects.
 *
 * The similarity of two sets of trigrams is the size of their intersection over that of their union.
 */
#include "base/minmax.h"
#include "types/extensions/declare.h"
#include "types/extensions/row.h"
#include "types/extensions/pg_trgm/trigram.h"

#define THIS EXTENSION_pg_trgm

static float ratio(uint32_t common, uint32_t a, uint32_t b)
{
    return common == 0 ? 0 : (float)common / (float)(a + b - common);
}

static Status whole_similarity(RowCall *r, Str a, Str b, float *out)
{
    Trigrams x = {NULL, 0}, y = {NULL, 0};
    uint32_t common = 0;
    TRY(trigram_set(r->fx, a, &x));
    TRY(trigram_set(r->fx, b, &y));
    for (uint32_t i = 0, k = 0; i < x.n && k < y.n;) {
        const uint32_t from_x = x.v[i], from_y = y.v[k];
        common += from_x == from_y;
        i += from_x <= from_y;
        k += from_y <= from_x;
    }
    *out = ratio(common, x.n, y.n);
    return ST_OK;
}

/* ---- the part of a text that is most like a word ---- */

enum { NOWHERE = UINT32_MAX };

/* A run of the text's trigrams. */
typedef struct Extent {
    uint32_t start;
    uint32_t distinct; /* trigrams in it */
    uint32_t common;   /* of those, the ones that the word has too */
} Extent;

typedef struct Search {
    bool is_strict; /* an extent consists of whole words */
    Trigrams text;
    uint32_t word_size;
    uint32_t *number;    /* for each place in the text: its trigram's place in the text's set */
    bool *is_common;     /* by that number */
    uint32_t *last_seen; /* by that number: its last place in the extent */
    Extent extent;
} Search;

/* The place of the first trigram of the set that is not smaller. */
static uint32_t place_in(const Trigrams *set, uint32_t trigram)
{
    uint32_t low = 0;
    for (uint32_t high = set->n; low < high;) {
        const uint32_t middle = low + (high - low) / 2;
        low = set->v[middle] < trigram ? middle + 1 : low;
        high = set->v[middle] < trigram ? high : middle;
    }
    return low;
}

static Status open_search(RowCall *r, Str word, Str text, Search *s)
{
    Trigrams of_word = {NULL, 0}, of_text = {NULL, 0};
    TRY(trigram_set(r->fx, word, &of_word));
    TRY(trigram_set(r->fx, text, &of_text));
    TRY(trigram_sequence(r->fx, text, &s->text));
    s->word_size = of_word.n;
    s->number = row_alloc(r, s->text.n, sizeof *s->number);
    s->is_common = row_alloc(r, of_text.n, sizeof *s->is_common);
    s->last_seen = row_alloc(r, of_text.n, sizeof *s->last_seen);
    if (s->number == NULL || s->is_common == NULL || s->last_seen == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    for (uint32_t i = 0; i < s->text.n; i++) {
        const uint32_t trigram = s->text.v[i] & TRIGRAM_MASK, at = place_in(&of_word, trigram);
        const uint32_t number = s->number[i] = place_in(&of_text, trigram);
        s->is_common[number] = at < of_word.n && of_word.v[at] == trigram;
        s->last_seen[number] = NOWHERE;
        TRY(ctx_work(r->cx, WORK_CACHE_MISS));
    }
    return ST_OK;
}

/* Moves the start of the extent, which ends at `end`, forward to where the similarity is highest, and returns that. */
static float best_start(Search *s, uint32_t end)
{
    const uint32_t old_start = s->extent.start;
    float best = ratio(s->extent.common, s->word_size, s->extent.distinct);
    for (Extent e = s->extent; e.start <= end; e.start++) {
        const uint32_t number = s->number[e.start];
        const float similarity = ratio(e.common, s->word_size, e.distinct);
        if (similarity > best && (!s->is_strict || (s->text.v[e.start] & TRIGRAM_STARTS_WORD) != 0)) {
            best = similarity;
            s->extent = e;
        }
        e.distinct -= s->last_seen[number] == e.start;
        e.common -= s->last_seen[number] == e.start && s->is_common[number];
    }
    for (uint32_t at = old_start; at < s->extent.start; at++) {
        if (s->last_seen[s->number[at]] == at) {
            s->last_seen[s->number[at]] = NOWHERE;
        }
    }
    return best;
}

/* As in PostgreSQL, the start never moves back, so the result may be below that of the best extent there is. */
static Status word_similarity(RowCall *r, Str word, Str text, bool is_strict, float *out)
{
    Search s = {.is_strict = is_strict};
    TRY(open_search(r, word, text, &s));
    *out = 0;
    for (uint32_t i = 0; i < s.text.n; i++) {
        const uint32_t number = s.number[i];
        if (!is_strict && s.extent.distinct == 0 && !s.is_common[number]) {
            s.extent.start = i + 1;
            continue;
        }
        s.extent.distinct += s.last_seen[number] == NOWHERE;
        s.extent.common += s.last_seen[number] == NOWHERE && s.is_common[number];
        s.last_seen[number] = i;
        if (is_strict ? (s.text.v[i] & TRIGRAM_ENDS_WORD) != 0 : s.is_common[number]) {
            TRY(ctx_work(r->cx, 2 * (size_t)(i - s.extent.start + 1)));
            const float similarity = best_start(&s, i);
            *out = MAX(similarity, *out);
        }
    }
    return ST_OK;
}

/* ---- the functions ---- */

/* A function of type boolean compares the measure with its threshold. */
static Status measure(RowCall *r, TrigramMeasure which, bool is_exchanged, bool is_distance)
{
    const Str a = row_str(r, is_exchanged), b = row_str(r, !is_exchanged);
    float similarity = 0;
    TRY(which == TRIGRAM_WHOLE ? whole_similarity(r, a, b, &similarity)
                               : word_similarity(r, a, b, which == TRIGRAM_STRICT_WORD, &similarity));
    if (r->fx->call->result.oid == OID_BOOL) {
        r->value.b = (double)similarity >= r->fx->facts->trigram_thresholds[which];
    } else {
        r->value.f32 = is_distance ? 1 - similarity : similarity;
    }
    return ST_OK;
}

#define MEASURE(name, ...)                                                                                             \
    ROW_FN(name)                                                                                                       \
    {                                                                                                                  \
        return measure(r, __VA_ARGS__);                                                                                \
    }
MEASURE(whole, TRIGRAM_WHOLE, false, false)
MEASURE(whole_distance, TRIGRAM_WHOLE, false, true)
MEASURE(word, TRIGRAM_WORD, false, false)
MEASURE(word_exchanged, TRIGRAM_WORD, true, false)
MEASURE(word_distance, TRIGRAM_WORD, false, true)
MEASURE(word_distance_exchanged, TRIGRAM_WORD, true, true)
MEASURE(strict, TRIGRAM_STRICT_WORD, false, false)
MEASURE(strict_exchanged, TRIGRAM_STRICT_WORD, true, false)
MEASURE(strict_distance, TRIGRAM_STRICT_WORD, false, true)
MEASURE(strict_distance_exchanged, TRIGRAM_STRICT_WORD, true, true)

ROW_FN(show)
{
    Trigrams set = {NULL, 0};
    ArrayBuilder b;
    TRY(trigram_set(r->fx, row_str(r, 0), &set));
    array_builder_init(&b, r->arena, OID_TEXT);
    for (uint32_t i = 0; i < set.n; i++) {
        trigram_show(set.v[i], &r->text);
        TRY(r->text.failed ? ctx_nomem(r->cx, 0) : array_add_string(r->cx, &b, strbuf_str(&r->text)));
        strbuf_reset(&r->text);
    }
    return row_give_array(r, &b);
}

KERNEL0(k_show_limit, float, r = (float)fx->facts->trigram_thresholds[TRIGRAM_WHOLE];)

KERNEL_LIST(pg_trgm_kernel_list, K("show_trgm", k_show), K("show_limit", k_show_limit, FN_READS_SETTINGS),
            K("similarity", k_whole, FN_READS_SETTINGS), K("similarity_dist", k_whole_distance),
            K("word_similarity", k_word, FN_READS_SETTINGS),
            K("word_similarity_commutator", k_word_exchanged, FN_READS_SETTINGS),
            K("word_similarity_dist", k_word_distance), K("word_similarity_dist_commutator", k_word_distance_exchanged),
            K("strict_word_similarity", k_strict, FN_READS_SETTINGS),
            K("strict_word_similarity_commutator", k_strict_exchanged, FN_READS_SETTINGS),
            K("strict_word_similarity_dist", k_strict_distance),
            K("strict_word_similarity_dist_commutator", k_strict_distance_exchanged))

/* ---- the objects ---- */

#define WORD_FUNCTIONS(n, name)                                                                                        \
    IMMUTABLE(n, name, name, OID_FLOAT4, ARGS(OID_TEXT, OID_TEXT)),                                                    \
        STABLE((n) + 1, name "_op", name, OID_BOOL, ARGS(OID_TEXT, OID_TEXT)),                                         \
        STABLE((n) + 2, name "_commutator_op", name "_commutator", OID_BOOL, ARGS(OID_TEXT, OID_TEXT)),                \
        IMMUTABLE((n) + 3, name "_dist_op", name "_dist", OID_FLOAT4, ARGS(OID_TEXT, OID_TEXT)),                       \
        IMMUTABLE((n) + 4, name "_dist_commutator_op", name "_dist_commutator", OID_FLOAT4, ARGS(OID_TEXT, OID_TEXT))

static const FnRow functions[] = {
    FUNCTION_ROW(0, "set_limit",
                 "SELECT pg_catalog.set_config('pg_trgm.similarity_threshold', $1::pg_catalog.text, false)::real",
                 OID_FLOAT4, ARGS(OID_FLOAT4), .kind = 'f', .language = 's', .parallel = 'u', .volatility = 'v',
                 .flags = FN_STRICT),
    STABLE(1, "show_limit", "show_limit", OID_FLOAT4, NO_ARGS),
    IMMUTABLE(2, "show_trgm", "show_trgm", OID_TEXT_ARRAY, ARGS(OID_TEXT)),
    IMMUTABLE(3, "similarity", "similarity", OID_FLOAT4, ARGS(OID_TEXT, OID_TEXT)),
    STABLE(4, "similarity_op", "similarity", OID_BOOL, ARGS(OID_TEXT, OID_TEXT)),
    IMMUTABLE(5, "similarity_dist", "similarity_dist", OID_FLOAT4, ARGS(OID_TEXT, OID_TEXT)),
    WORD_FUNCTIONS(6, "word_similarity"),
    WORD_FUNCTIONS(11, "strict_word_similarity"),
};

static const OperRow operators[] = {
    PREDICATE(1, OID_TEXT, "%", OID_TEXT, 4, 1, NONE),
    OPERATOR(2, OID_TEXT, "<->", OID_TEXT, OID_FLOAT4, 5, 2),
    PREDICATE(3, OID_TEXT, "<%", OID_TEXT, 7, 4, NONE),
    PREDICATE(4, OID_TEXT, "%>", OID_TEXT, 8, 3, NONE),
    OPERATOR(5, OID_TEXT, "<<->", OID_TEXT, OID_FLOAT4, 9, 6),
    OPERATOR(6, OID_TEXT, "<->>", OID_TEXT, OID_FLOAT4, 10, 5),
    PREDICATE(7, OID_TEXT, "<<%", OID_TEXT, 12, 8, NONE),
    PREDICATE(8, OID_TEXT, "%>>", OID_TEXT, 13, 7, NONE),
    OPERATOR(9, OID_TEXT, "<<<->", OID_TEXT, OID_FLOAT4, 14, 10),
    OPERATOR(10, OID_TEXT, "<->>>", OID_TEXT, OID_FLOAT4, 15, 9),
};

static const ExtensionClass classes[] = {
    OPERATOR_CLASS(0, "gin_trgm_ops", GIN, OID_TEXT, false, .code = &INDEX_CLASS_TRIGRAM),
    OPERATOR_CLASS(1, "gist_trgm_ops", GIST, OID_TEXT, false, .code = &INDEX_CLASS_TRIGRAM,
                   .options = SIGNATURE_OPTIONS),
};

const Extension pg_trgm_extension = {.name = "pg_trgm",
                                     .version = "1.6",
                                     .comment = PG_TEXT_EXTENSION_pg_trgm,
                                     .is_trusted = true,
                                     .omitted = "@(gtrgm_*|gin_*trgm*)",
                                     KERNELS(&pg_trgm_kernel_list),
                                     LIST(functions),
                                     LIST(operators),
                                     LIST(classes)};
