/*
 * An import of bytes in memory, with everything that it yields as text.
 */
#ifndef RDB_TESTS_IMPORT_OUTCOME_H
#define RDB_TESTS_IMPORT_OUTCOME_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "import/data_set.h"

typedef struct Trial {
    Str file;
    Str next_file; /* if set: the two are a data set */
    Str changed;   /* if set: what the file holds after the survey */
    ImportOptions options;
    const ImportColumn *table; /* an existing table's columns, up to one without a name */
    MemFault *fault;
} Trial;

/* The texts are valid until the next call of outcome_of. */
typedef struct Outcome {
    Status status;
    const char *loaded; /* "name type, ...: value|value/value|value/", with NULL as ~ */
    const char *said;   /* findings and remarks; after a failure, message, detail and hint */
    size_t peak_bytes;
} Outcome;

Outcome outcome_of(Trial trial);
void expect_loaded(Trial trial, const char *loaded, const char *said, const char *file, int line);
void expect_refused(Trial trial, const char *first, const char *second, const char *file, int line);

/* The remaining arguments initialize the rest of a Trial. `said`, `first` and `second` are parts of Outcome.said. */
#define LOADS(text, loaded, said, ...)                                                                                 \
    expect_loaded((Trial){STR_LIT(text), __VA_ARGS__}, loaded, said, __FILE__, __LINE__)
#define REFUSES(text, first, second, ...)                                                                              \
    expect_refused((Trial){STR_LIT(text), __VA_ARGS__}, first, second, __FILE__, __LINE__)
#define NO_OPTIONS .table = NULL
#define LIST(one)                                                                                                      \
    {                                                                                                                  \
        (const char *const[]){one}, 1                                                                                  \
    }

/* `head`, then `row` that many times, then `tail`. Valid until the next call. */
Str repeated(const char *head, const char *row, size_t times, const char *tail);

#endif
