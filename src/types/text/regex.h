/*
 * types/text/regex.h: matching regular expressions, for the files of functions on them. Private to src/types.
 *
 * Key idea: PostgreSQL's engine (subprojects/spencer) defines the syntax, the errors and the results. PCRE2 answers in
 * its place where it gives the same answer faster, and leaves the search to that engine at any limit or failure.
 *
 * A database from before format 7 lacks Collator.has_postgres_regex. Its indexes and constraints hold what PCRE2 has
 * answered, with Unicode's categories as classes. So there PCRE2 comes first wherever the engines could differ.
 *
 * In LATIN9 and WIN1252, ranges and escapes such as \x80 count by bytes, which are not in the order of their
 * characters. There PostgreSQL's engine reads bytes, and PCRE2 gets no pattern that depends on their numbers.
 */
#ifndef RDB_TYPES_REGEX_H
#define RDB_TYPES_REGEX_H

#include "types/kernels.h"

/* Flags of the functions that take them. */
typedef enum RegexSyntax { REGEX_ARE, REGEX_ERE, REGEX_BRE } RegexSyntax;
typedef struct RegexFlags {
    bool nocase;
    bool global;
    bool whole;     /* the caller asks for no group but 0 */
    bool stops;     /* . and [^...] match no newline */
    bool anchors;   /* ^ and $ match at newlines */
    bool extended;  /* x */
    bool literal;   /* q */
    uint8_t syntax; /* RegexSyntax */
    /* regex_use sets the others from the call. */
    uint8_t casing;       /* CollatorCasing */
    bool is_turkic;       /* I and i are not each other's case */
    bool has_postgres_regex; /* as in Collator */
    uint8_t encoding;     /* ENC_LATIN9 or ENC_WIN1252; 0 if characters are numbered by their code points */
    bool is_earlier;      /* types/earlier_results.h */
} RegexFlags;
bool regex_option(char letter, RegexFlags *io); /* false: there is none of that letter */

/* A row of a KERNEL_LIST whose kernel keeps its patterns at the call site. */
#define KS(src, kernel) K(src, kernel, KERNEL_SITE | FN_COLLATES_REGEX)

/* What a call site keeps: its current pattern, those that it has used before, and the last match. */
typedef struct Regex Regex;

/*
 * Makes the pattern the current one of *io_re, which is created if it is NULL. The owner ends it with regex_free, also
 * after an error. Fails with 2201B (invalid_regular_expression).
 */
STATUS regex_use(FnCtx *fx, Str pattern, RegexFlags flags, Regex **io_re);
void regex_free(void *self); /* takes NULL */

/* Takes the site's object for the time of a batch, and gives it back. */
Regex *regex_take(FnCtx *fx);
void regex_give(FnCtx *fx, Regex *re);

/* Is there a match? Each call may have another subject. */
STATUS regex_is_match(FnCtx *fx, Regex *re, Str s, bool *out);
/*
 * PostgreSQL's match from `start` on, for regex_group. *out false = none. The calls after one regex_use have the same
 * subject, and none starts before the previous match.
 */
STATUS regex_find(FnCtx *fx, Regex *re, Str s, size_t start, bool *out);

/* Bytes of a group of the last match; 0 is all of it. false: it took no part. */
bool regex_group(const Regex *re, uint32_t group, size_t *out_from, size_t *out_to);
uint32_t regex_groups(const Regex *re);

#endif
