/*
 * cli/options.h: command lines: a table a command, from which both the parsing and `--help` come.
 */
#ifndef RDB_CLI_OPTIONS_H
#define RDB_CLI_OPTIONS_H

#include <stdbool.h>
#include <stdint.h>

enum { OPTION_VALUES_MAX = 256 };

/* What was given for an option, in order. */
typedef struct OptionValues {
    const char *v[OPTION_VALUES_MAX];
    char letters[OPTION_VALUES_MAX]; /* the short form of each, for options that share a list */
    unsigned n;
} OptionValues;

typedef struct Option {
    const char *name;     /* "data"; NULL = an argument without a name */
    char letter;          /* short form, 0 = none */
    const char *value;    /* what --help calls it: "DIR"; NULL = a switch */
    const char *help;     /* lines separated by \n */
    const char **out;     /* the value, or "" for a switch: at most once */
    OptionValues *values; /* instead of out: any number of times */
    bool required;
} Option;

typedef struct Command {
    const char *name;
    const char *summary; /* one line */
    const char *more;    /* after the options in its help; "" = nothing */
    const Option *options;
    unsigned n_options;
} Command;

typedef enum OptionsResult {
    OPTIONS_OK,
    OPTIONS_HELP /* was printed */,
    OPTIONS_WRONG /* one line says what */
} OptionsResult;
OptionsResult options_parse(const Command *c, int argc, char **argv);
void options_help(const Command *c);
/* A number in [min, max]; false: one line was printed. `text` NULL leaves *out. */
bool option_number(const Command *c, const char *name, const char *text, uint64_t min, uint64_t max, uint64_t *out);

#endif
