/*
 * spencer.h: PostgreSQL's engine of regular expressions as a library.
 *
 * The engine keeps only the members of classes outside a pattern, and gets memory, interrupts and the properties of characters
 * from a host. A pattern belongs to one thread at a time. Texts are arrays of code points.
 */
#ifndef RDB_SPENCER_H
#define RDB_SPENCER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

typedef enum SpencerClass {
    SPENCER_DIGIT,
    SPENCER_ALPHA,
    SPENCER_ALNUM,
    SPENCER_UPPER,
    SPENCER_LOWER,
    SPENCER_GRAPH,
    SPENCER_PRINT,
    SPENCER_PUNCT,
    SPENCER_SPACE
} SpencerClass;

enum { SPENCER_CLASS_SETS = 18 }; /* SpencerHost.classes is below this. */

typedef struct SpencerHost {
    void *arg;
    bool is_ascii;                                         /* No other character has a class or a case. */
    unsigned classes;                                      /* Hosts with the same number have the same classes. */
    void *(*resize)(void *arg, void *block, size_t bytes); /* as realloc */
    void (*release)(void *arg, void *block);
    size_t (*state_cache_bytes)(void *arg); /* What one large automaton may take for the states that it has built. */
    bool (*must_stop)(void *arg);           /* Once it has said so, the outcome of the call means nothing. */
    bool (*is_too_deep)(void);
    bool (*is_in_class)(void *arg, SpencerClass kind, uint32_t character);
    uint32_t (*in_case)(void *arg, uint32_t character, bool upper);
} SpencerHost;

typedef struct SpencerOptions {
    bool is_basic, is_literal, ignores_case, is_expanded, newline_stops, newline_anchors;
    bool needs_no_groups; /* Only span 0 will be asked for. */
} SpencerOptions;

/* In characters; -1 for a group that took no part. */
typedef struct SpencerSpan {
    long from, to;
} SpencerSpan;

typedef struct SpencerPattern SpencerPattern;

/* Outcomes; all others are errors that spencer_message explains. */
enum { SPENCER_OK = 0, SPENCER_NO_MATCH = 1, SPENCER_NO_MEMORY = 12 };

/* The host must outlive the pattern. */
int spencer_compile(const SpencerHost *host, const uint32_t *text, size_t length, SpencerOptions options,
                    SpencerPattern **out_pattern);
void spencer_free(SpencerPattern *pattern); /* takes NULL */
size_t spencer_groups(const SpencerPattern *pattern);
/* The first match from `start` on. Span 0 is all of it. Without spans, the engine only finds out whether there is one. */
int spencer_match(SpencerPattern *pattern, const uint32_t *text, size_t length, size_t start, size_t n_spans,
                  SpencerSpan *out_spans);
void spencer_message(int outcome, char *out_text, size_t bytes);

#endif
