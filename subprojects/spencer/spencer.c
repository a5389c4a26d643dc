/*
 * spencer.c: see include/spencer.h.
 */
#include "postgres.h"

#include "regex/regguts.h"

_Static_assert(SPENCER_OK == REG_OKAY && SPENCER_NO_MATCH == REG_NOMATCH && SPENCER_NO_MEMORY == REG_ESPACE,
               "outcomes are passed on");
_Static_assert(sizeof(SpencerSpan) == sizeof(regmatch_t), "the engine fills the spans");

_Thread_local const SpencerHost *spencer_host;

struct SpencerPattern {
    const SpencerHost *host;
    regex_t compiled;
};

int spencer_compile(const SpencerHost *host, const uint32_t *text, size_t length, SpencerOptions options,
                    SpencerPattern **out_pattern)
{
    const int syntax = options.is_basic ? REG_BASIC : REG_ADVANCED;
    const int flags = (options.is_literal ? REG_QUOTE : syntax) | (options.ignores_case ? REG_ICASE : 0) |
                      (options.is_expanded ? REG_EXPANDED : 0) | (options.newline_stops ? REG_NLSTOP : 0) |
                      (options.newline_anchors ? REG_NLANCH : 0) | (options.needs_no_groups ? REG_NOSUB : 0);
    SpencerPattern *pattern = host->resize(host->arg, NULL, sizeof *pattern);
    if (pattern == NULL) {
        return SPENCER_NO_MEMORY;
    }
    spencer_host = pattern->host = host;
    const int outcome = pg_regcomp(&pattern->compiled, text, length, flags, 0);
    if (outcome != SPENCER_OK) {
        host->release(host->arg, pattern);
        return outcome;
    }
    *out_pattern = pattern;
    return SPENCER_OK;
}

/*
 * Makes all descendants of a node its children. The engine frees its tree by recursion without a look at the stack,
 * and a cached pattern may be freed where far less of that is left than where it was compiled.
 */
static void flatten(struct subre *root)
{
    for (struct subre **link = &root->child; *link != NULL;) {
        struct subre *node = *link, *child = node->child;
        if (child == NULL) {
            link = &node->sibling;
        } else {
            node->child = child->sibling;
            child->sibling = node;
            *link = child;
        }
    }
}

void spencer_free(SpencerPattern *pattern)
{
    if (pattern != NULL) {
        spencer_host = pattern->host;
        flatten(((struct guts *)pattern->compiled.re_guts)->tree);
        pg_regfree(&pattern->compiled);
        spencer_host->release(spencer_host->arg, pattern);
    }
}

size_t spencer_groups(const SpencerPattern *pattern)
{
    return pattern->compiled.re_nsub;
}

int spencer_match(SpencerPattern *pattern, const uint32_t *text, size_t length, size_t start, size_t n_spans,
                  SpencerSpan *out_spans)
{
    spencer_host = pattern->host;
    return pg_regexec(&pattern->compiled, text, length, start, NULL, n_spans, (regmatch_t *)out_spans, 0);
}

void spencer_message(int outcome, char *out_text, size_t bytes)
{
    (void)pg_regerror(outcome, NULL, out_text, bytes);
}
