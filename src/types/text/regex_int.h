/*
 * types/text/regex_int.h: what the files that compile and match regular expressions share (see regex.h). Private.
 */
#ifndef RDB_TYPES_REGEX_INT_H
#define RDB_TYPES_REGEX_INT_H

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>
#include <spencer.h>

#include "base/map.h"
#include "types/text/regex.h"
#include "types/text/regex_cache.h"

/* ---- classes and cases (regex_classes.c) ---- */

/* A set of properties of characters: bit n is SpencerClass n, and there is one more for case. */
typedef uint16_t RegexProperties;
enum { REGEX_CASE = 1 << (SPENCER_SPACE + 1) };

bool regex_is_in_class(const RegexFlags *flags, SpencerClass kind, uint32_t character);
uint32_t regex_in_case(const RegexFlags *flags, uint32_t character, bool upper);
/* The properties in which the engines may disagree about a character. */
RegexProperties regex_disagreement(const RegexFlags *flags, uint32_t character);
/* Finds out whether the engines agree about these properties of all characters of the text. */
STATUS regex_engines_agree(Ctx *cx, const RegexFlags *flags, RegexProperties used, Str text, bool *out_agree);

/* ---- translation for PCRE2 (regex_translate.c, regex_plain.c) ---- */

typedef struct RegexTranslation {
    bool prefers_shortest; /* PostgreSQL makes the whole expression prefer the shortest match. */
    bool is_doubtful;      /* PostgreSQL may refuse the pattern, or may read it otherwise. */
    bool has_negation;     /* [^...], (?!...) or (?<!...) */
    RegexProperties used;  /* those in which the engines disagree about some characters */
    uint32_t n_branches;   /* the number of | */
    uint32_t n_repeats;    /* of quantifiers that allow more than one repetition, and of back references */
    uint32_t depth_max;    /* of parentheses */
} RegexTranslation;

/* Appends the pattern as PCRE2 reads it, and takes the options that stand in it. false: it has no translation. */
bool regex_translate(Str pattern, RegexFlags *io_flags, StrBuf *out_text, RegexTranslation *out);
/* Is PCRE2's first match of this translation always PostgreSQL's, with all its groups? */
bool regex_is_plain(Str translated);
/* The start optimizations of PCRE2 10.42 can miss a match with a lookahead, or with a repetition behind alternatives. */
bool regex_misleads_shortcuts(Str pattern);

/* ---- compiled patterns (regex_pattern.c) ---- */

/* realloc and free on a budget, for both engines. `bytes` lets a pattern pass to another budget. */
typedef struct RegexMemory {
    Budget *budget;
    size_t bytes;
} RegexMemory;
void *regex_block_resize(void *block, size_t bytes, RegexMemory *memory);
void *regex_block_new(size_t bytes, void *memory);
void regex_block_free(void *block, void *memory); /* takes NULL */

/* One compilation by PCRE2. It gets machine code once it has been interpreted for about as long as that takes. */
typedef struct RegexCode {
    pcre2_code *code; /* NULL = there is none */
    size_t bytes;
    size_t steps_until_jit; /* 0 = that has been tried */
    bool is_machine_code;
    bool is_too_large; /* PCRE2 has refused it, and is not asked again. */
} RegexCode;

/* It belongs to one thread at a time. Each form of it is compiled when it is first needed. */
typedef struct RegexPattern {
    RegexMemory memory;        /* of all of it */
    struct RegexPattern *next; /* in a bucket of a RegexSet */
    uint64_t hash;
    RegexFlags flags;
    uint32_t n_groups;

    /* For PCRE2. Without direct.code, only PostgreSQL's engine runs. */
    RegexCode direct;
    RegexCode watched; /* with a callout before each item */
    RegexCode ending;  /* the same with one more where a match would end */
    pcre2_general_context *allocator;
    RegexTranslation translation;
    char *text;
    size_t text_len;
    uint32_t options;
    bool has_back_references, is_plain, is_anchored;
    uint64_t n_subjects, n_given_up; /* that PCRE2 has been tried on with low limits, and on which it has met them */

    /* For PostgreSQL's engine. */
    SpencerPattern *spencer;
    int refusal; /* why it cannot compile the pattern; SPENCER_OK if it can, or has not been asked */
    SpencerHost host;
    Ctx *cx;            /* of the call that runs */
    Status interrupted; /* likewise */
    size_t subject_len; /* likewise */

    size_t source_len;
    char source[];
} RegexPattern;

uint64_t regex_hash(Str source, const RegexFlags *flags);
static inline bool regex_pattern_is(const RegexPattern *p, Str source, const RegexFlags *flags)
{
    return str_eq((Str){p->source, p->source_len}, source) && memcmp(&p->flags, flags, sizeof *flags) == 0;
}
/* Compiles a pattern for one of the engines, which shows that it is valid. Fails with 2201B otherwise. */
STATUS regex_pattern_new(Ctx *cx, Budget *budget, Str source, const RegexFlags *flags, RegexPattern **out_pattern);
void regex_pattern_free(RegexPattern *p); /* takes NULL */
/* Charges the pattern to another budget. false: that has no room, and nothing has changed. */
MUST_CHECK bool regex_pattern_move(RegexPattern *p, Budget *to);
/* Compiles a translation. out->code stays NULL if PCRE2 refuses it. */
STATUS regex_compile_code(Ctx *cx, RegexPattern *p, Str text, uint32_t options, RegexCode *out);
void regex_make_machine_code(RegexPattern *p, RegexCode *code);

/* ---- sets of patterns that are not in use (regex_cache.c) ---- */

typedef struct RegexSet {
    RegexPattern **buckets; /* NULL = none yet */
    uint32_t count;
    uint32_t hand; /* the bucket from which the next pattern is evicted */
    size_t bytes;
} RegexSet;

/* ---- call sites ---- */

/* Which engine searches the subject next. After a failure, the search goes on with the following one. */
typedef enum RegexRoute {
    ROUTE_UNDECIDED,
    ROUTE_QUICK_PCRE,   /* with limits so low that it cannot take much longer than PostgreSQL's engine */
    ROUTE_SPENCER,      /* which may find the pattern too complex, or lack the memory */
    ROUTE_PATIENT_PCRE, /* with high limits */
    ROUTE_LAST_SPENCER  /* whose failure is the error */
} RegexRoute;

struct Regex {
    SiteObject site; /* first */
    RegexMemory memory;
    RegexPattern *pattern; /* the current one; NULL after a failed regex_use */
    RegexSet idle;         /* on memory.budget */
    RegexCache *cache;     /* may be NULL */
    RegexRoute route;
    const size_t *spans; /* of the last match: two offsets for each group, or PCRE2_UNSET */

    /* For PCRE2. */
    pcre2_general_context *allocator;
    pcre2_match_context *limits, *short_limits;
    pcre2_match_data *data, *extent;
    uint32_t n_pairs;    /* that `data` has room for */
    Ctx *cx;             /* of the match that runs */
    PCRE2_SIZE at_last;  /* where its last callout was */
    size_t steps_left;   /* for the subject, under ROUTE_QUICK_PCRE */
    PCRE2_SIZE best_end; /* that the callout of `ending` has seen */
    bool must_end_there; /* That callout lets no other match end; otherwise it lets none end. */

    /* For PostgreSQL's engine, which reads code points. */
    VEC(uint32_t) decoded;
    bool is_decoded;    /* the subject */
    size_t at, at_byte; /* a character of it, and where that begins */
    VEC(SpencerSpan) found;
    VEC(size_t) found_bytes;
};

/* Takes the pattern from the site's idle ones or from the engine's cache; NULL if neither has it (regex_cache.c). */
RegexPattern *regex_cached(Regex *re, Str source, const RegexFlags *flags);
/* Keeps a pattern that the site does not need now, or frees it. */
void regex_keep(Regex *re, RegexPattern *p);
/* Passes all patterns of the site to the engine's cache, or frees them. */
void regex_release_patterns(Regex *re);

/* ---- the engines (regex_pcre.c, regex_spencer.c) ---- */

typedef enum RegexAnswer { REGEX_NO_MATCH, REGEX_MATCH, REGEX_GAVE_UP } RegexAnswer;
typedef enum RegexQuestion {
    REGEX_WHETHER, /* there is a match */
    REGEX_WHERE    /* it is, in re->spans */
} RegexQuestion;

/* Searches with the limits of re->route. */
STATUS regex_pcre_search(Ctx *cx, Regex *re, Str s, size_t start, RegexQuestion question, RegexAnswer *out_answer);
/* Moves *io_start to where the first match begins, if that takes only a short time. */
STATUS regex_pcre_find_start(Ctx *cx, Regex *re, Str s, size_t *io_start, RegexAnswer *out_answer);
void regex_pcre_done(Regex *re);

STATUS regex_spencer_compile(Ctx *cx, RegexPattern *p);
STATUS regex_spencer_search(Ctx *cx, Regex *re, Str s, size_t start, RegexQuestion question, bool *out_found);

#endif
