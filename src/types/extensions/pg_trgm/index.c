/*
 * types/extensions/pg_trgm/index.c: gin_trgm_ops and gist_trgm_ops. The keys of a text are its trigrams.
 */
#include <math.h>

#include "base/try.h"
#include "base/work.h"
#include "types/extensions/pg_trgm/trigram.h"
#include "types/text/collator.h"

enum { KEY_BYTES = 3 };
/* The strategies; a measure of similarity is its own. */
enum { BY_LIKE = TRIGRAM_STRICT_WORD + 1, BY_REGEX, BY_EQUALITY };

static Str key_of(uint32_t trigram, char room[sizeof(uint32_t)])
{
    store_be32(room, trigram);
    return (Str){room + sizeof trigram - KEY_BYTES, KEY_BYTES};
}

static Status keys(FnCtx *fx, const ValueType *t, const void *value, IndexKeys *out_keys)
{
    (void)t;
    Trigrams set = {NULL, 0};
    char room[sizeof(uint32_t)];
    TRY(trigram_set(fx, strview_str(value), &set));
    for (uint32_t i = 0; i < set.n; i++) {
        index_keys_add(out_keys, key_of(set.v[i], room));
    }
    return ctx_work(fx->cx, set.n);
}

/* No measure exceeds the share of the query's trigrams that the text has. The margin covers the rounding of a real. */
static KeyTest *test_of_similarity(IndexSearch *s, uint32_t n_trigrams)
{
    const double share = s->least_similarity > 0 ? s->least_similarity : s->fx->facts->trigram_thresholds[s->strategy];
    const double least = ceil(share * n_trigrams * (1 - 1e-6));
    return least >= 1 ? key_at_least(s, (uint32_t)least) : NULL;
}

static bool is_turkic(const ValueType *type)
{
    return type->collator != NULL && type->collator->turkic;
}

static Status add_trigrams(IndexSearch *s, const Trigrams *set, KeyTest *test)
{
    char room[sizeof(uint32_t)];
    for (uint32_t i = 0; i < set->n; i++) {
        key_add(test, key_equal(s, key_of(set->v[i], room)));
        TRY(ctx_work(s->fx->cx, WORK_CACHE_MISS));
    }
    return ST_OK;
}

/* A text must have the trigrams of one alternative, and pass the tests of that alternative's groups. */
static Status test_of_regex(IndexSearch *s, Str pattern, unsigned depth, KeyTest **out_test)
{
    enum { DEPTH_MAX = 8 };
    KeyTest *any = key_test(s, KEY_OR);
    for (bool is_last = false; !is_last;) {
        Str alternative = trigram_regex_alternative(&pattern, &is_last), content;
        KeyTest *all = key_test(s, KEY_AND), *part = NULL;
        Trigrams set = {NULL, 0};
        TRY(trigram_set_of_regex(s->fx, alternative, &set));
        TRY(add_trigrams(s, &set, all));
        while (depth < DEPTH_MAX && trigram_regex_group(&alternative, &content)) {
            TRY(test_of_regex(s, content, depth + 1, &part));
            key_add(all, part);
        }
        key_add(any, all);
    }
    *out_test = any;
    return ST_OK;
}

static Status search(IndexSearch *s, KeyTest **out_test)
{
    const Str query = strview_str(s->query);
    Trigrams set = {NULL, 0};
    if (s->strategy == BY_EQUALITY &&
        !(collator_is_deterministic(s->column->collator) && collator_is_deterministic(s->query_type->collator))) {
        *out_test = key_test(s, KEY_ALL); /* Equal texts may then have different trigrams. */
        return ST_OK;
    }
    if (s->strategy == BY_REGEX && (is_turkic(s->column) || is_turkic(s->query_type)) && query.len > 0 &&
        memchr(query.p, 'I', query.len) != NULL) {
        *out_test = key_test(s, KEY_ALL); /* It may match "ı", which has other trigrams. */
        return ST_OK;
    }
    if (s->strategy == BY_REGEX) {
        *out_test = key_test(s, KEY_ALL);
        return trigram_regex_is_plain(query) ? test_of_regex(s, query, 0, out_test) : ST_OK;
    }
    TRY(s->strategy == BY_LIKE ? trigram_set_of_like(s->fx, query, &set) : trigram_set(s->fx, query, &set));
    KeyTest *test = s->strategy < BY_LIKE ? test_of_similarity(s, set.n) : key_test(s, KEY_AND);
    if (test != NULL) {
        TRY(add_trigrams(s, &set, test));
    }
    *out_test = test != NULL ? test : key_test(s, KEY_ALL);
    return ST_OK;
}

static const IndexOperator operators[] = {
    {"textlike", 0, BY_LIKE},
    {"texticlike", 0, BY_LIKE},
    {"textregexeq", 0, BY_REGEX},
    {"texticregexeq", 0, BY_REGEX},
    {"texteq", 0, BY_EQUALITY},
    {"texteq", 1, BY_EQUALITY},
    {"similarity", 0, TRIGRAM_WHOLE},
    {"similarity", 1, TRIGRAM_WHOLE},
    {"word_similarity", 1, TRIGRAM_WORD},
    {"word_similarity_commutator", 0, TRIGRAM_WORD},
    {"strict_word_similarity", 1, TRIGRAM_STRICT_WORD},
    {"strict_word_similarity_commutator", 0, TRIGRAM_STRICT_WORD},
};

static const IndexOperator distances[] = {
    {"similarity_dist", 0, TRIGRAM_WHOLE},
    {"similarity_dist", 1, TRIGRAM_WHOLE},
    {"word_similarity_dist", 1, TRIGRAM_WORD},
    {"word_similarity_dist_commutator", 0, TRIGRAM_WORD},
    {"strict_word_similarity_dist", 1, TRIGRAM_STRICT_WORD},
    {"strict_word_similarity_dist_commutator", 0, TRIGRAM_STRICT_WORD},
};

const IndexClass INDEX_CLASS_TRIGRAM = {.keys = keys,
                                        .search = search,
                                        .operators = operators,
                                        .n_operators = ARRAY_LEN(operators),
                                        .distances = distances,
                                        .n_distances = ARRAY_LEN(distances)};
