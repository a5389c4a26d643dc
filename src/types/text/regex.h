/*
 * types/text/regex.h: compiled regular expressions, for the files of functions on them. Private.
 */
#ifndef RDB_TYPES_REGEX_H
#define RDB_TYPES_REGEX_H

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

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
    uint8_t casing; /* CollatorCasing; regex_use sets it from the collation of the call */
} RegexFlags;
bool regex_option(char letter, RegexFlags *io); /* false: there is none of that letter */

/* Besides PCRE2's errors. */
enum { REGEX_BAD_OPTION = 1, REGEX_BAD_BRACES, REGEX_BAD_COLLATION, REGEX_BAD_PATTERN };
/*
 * Appends the pattern as PCRE2 reads it, and takes the options that stand in it. Answers 0 or what is wrong: PCRE2_ERROR_* of compiling, or one of
 * those above. *out_shortest: it prefers the shortest match.
 */
int regex_translate(Str pattern, RegexFlags *io_flags, StrBuf *out, bool *out_shortest);

/* Is PCRE2's first match of this translation always PostgreSQL's, with all its groups? (regex_plain.c) */
bool regex_is_plain(Str translated);
/* The start optimizations of PCRE2 10.42 can miss a match with a lookahead, or with a repetition behind alternatives. */
bool regex_misleads_shortcuts(Str pattern);

/* A row of a KERNEL_LIST whose kernel keeps its pattern at the call site. */
#define KS(src, kernel) K(src, kernel, KERNEL_SITE | FN_COLLATES_REGEX)

typedef struct RegexGroups RegexGroups;

typedef struct Regex {
    SiteObject site; /* first */
    Budget *budget;  /* of all that follows, which PCRE2 allocates through `memory` */
    pcre2_general_context *memory;
    size_t jit_bytes; /* charged for machine code, which PCRE2 maps by itself */
    pcre2_code *code;
    pcre2_code *watched; /* with callouts; NULL = not needed yet */
    pcre2_code *ending;  /* the same with one more where a match would end; NULL = not needed yet */
    PCRE2_SIZE best_end; /* that this callout has seen, or PCRE2_UNSET */
    bool must_end_there; /* it lets no other match end; otherwise it lets none end */
    char *text;          /* as PCRE2 reads it, for that */
    size_t text_len;
    uint32_t options;
    pcre2_match_context *short_limits;
    Ctx *cx;            /* of the match that runs */
    PCRE2_SIZE at_last; /* where its last callout was */
    pcre2_match_data *data;
    pcre2_match_context *limits;
    char *pattern;
    size_t pattern_len;
    RegexFlags flags;
    bool non_greedy; /* PostgreSQL makes the whole expression prefer the shortest match */
    bool back_references;
    bool is_plain;
    RegexGroups *groups; /* NULL = not needed yet */
    bool knows_subject;  /* `groups` has decoded it */
} Regex;

/* Makes *io_last the compiled pattern: kept when it is the same, else a new one takes its place. The owner ends it with regex_free. */
STATUS regex_use(FnCtx *fx, Str pattern, RegexFlags flags, Regex **io_last);
void regex_free(void *self); /* takes NULL */

/* Takes the site's object for the time of a batch, and gives it back. */
Regex *regex_take(FnCtx *fx);
void regex_give(FnCtx *fx, Regex *re);

/* Is there a match? */
STATUS regex_is_match(FnCtx *fx, Regex *re, Str s, bool *out);
/*
 * PostgreSQL's match from `start` on, for regex_group. *out false = none. The calls after one regex_use have the same
 * subject, and none starts before the previous match.
 */
STATUS regex_find(FnCtx *fx, Regex *re, Str s, size_t start, bool *out);

/* The same by PostgreSQL's engine (regex_groups.c). */
STATUS regex_find_groups(Ctx *cx, Regex *re, Str s, size_t start, bool *out_found);
void regex_groups_free(RegexGroups *groups); /* takes NULL */

/* The memory of both engines: realloc and free on a budget. */
void *regex_block_resize(void *block, size_t bytes, Budget *budget);
void regex_block_free(void *block, void *budget);

/* Bytes of a group of the last match; 0 is all of it. false: it took no part. */
static inline bool regex_group(const Regex *re, uint32_t group, size_t *out_from, size_t *out_to)
{
    PCRE2_SIZE *v = pcre2_get_ovector_pointer(re->data);
    *out_from = v[2 * group];
    *out_to = v[2 * group + 1];
    return v[2 * group] != PCRE2_UNSET;
}
static inline uint32_t regex_groups(const Regex *re)
{
    return pcre2_get_ovector_count(re->data) - 1;
}

#endif
