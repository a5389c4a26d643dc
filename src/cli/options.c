/*
 * cli/options.c: see options.h.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/options.h"

enum { HELP_COLUMN = 30 };

/* A command of the shell is typed without the program's name. */
static const char *program(const Command *c)
{
    return c->name[0] == '\\' ? "" : "rustdb ";
}

static OptionsResult wrong(const Command *c, const char *what, const char *which)
{
    fprintf(stderr, "%s%s: %s%s; see %s%s --help\n", program(c), c->name, what, which, program(c), c->name);
    return OPTIONS_WRONG;
}

static const Option *find_letter(const Command *c, char letter)
{
    for (unsigned i = 0; i < c->n_options; i++) {
        if (letter != 0 && c->options[i].letter == letter) {
            return &c->options[i];
        }
    }
    return NULL;
}

static const Option *find_name(const Command *c, const char *arg, const char **out_value)
{
    const char *equals = strchr(arg, '=');
    size_t len = equals != NULL ? (size_t)(equals - arg) : strlen(arg);
    *out_value = NULL;
    for (unsigned i = 0; i < c->n_options; i++) {
        const Option *o = &c->options[i];
        if (o->name != NULL && len > 2 && strncmp(arg, "--", 2) == 0 && strlen(o->name) == len - 2 &&
            strncmp(arg + 2, o->name, len - 2) == 0) {
            *out_value = equals != NULL ? equals + 1 : NULL;
            return o;
        }
    }
    return NULL;
}

static const Option *next_argument(const Command *c)
{
    for (unsigned i = 0; i < c->n_options; i++) {
        if (c->options[i].name == NULL && *c->options[i].out == NULL) {
            return &c->options[i];
        }
    }
    return NULL;
}

static OptionsResult put(const Command *c, const Option *o, const char *value)
{
    if (o->values != NULL) {
        if (o->values->n == OPTION_VALUES_MAX) {
            return wrong(c, "too many of --", o->name);
        }
        o->values->letters[o->values->n] = o->letter;
        o->values->v[o->values->n++] = value;
        return OPTIONS_OK;
    }
    if (*o->out != NULL && o->value != NULL) {
        return wrong(c, "given twice: --", o->name);
    }
    *o->out = value;
    return OPTIONS_OK;
}

static bool asks_for_help(const Command *c, const char *arg)
{
    return strcmp(arg, "--help") == 0 || strcmp(arg, "-?") == 0 ||
           (strcmp(arg, "-h") == 0 && find_letter(c, 'h') == NULL);
}

/* -Atc: options without a value may share a dash, with one that has a value behind them. */
static OptionsResult take_letters(const Command *c, int argc, char **argv, int *io_i)
{
    const char *arg = argv[*io_i];
    for (const char *at = arg + 1; *at != '\0'; at++) {
        const Option *o = find_letter(c, *at);
        if (o == NULL) {
            return wrong(c, "unknown option ", arg);
        }
        if (o->value != NULL) {
            const char *value = at[1] != '\0' ? at + 1 : *io_i + 1 < argc ? argv[++*io_i] : NULL;
            return value != NULL ? put(c, o, value) : wrong(c, "a value is missing for ", arg);
        }
        OptionsResult r = put(c, o, "");
        if (r != OPTIONS_OK) {
            return r;
        }
    }
    return OPTIONS_OK;
}

/* One option or argument, or letters behind one dash; *io_i moves over its value. */
static OptionsResult take(const Command *c, int argc, char **argv, int *io_i)
{
    const char *arg = argv[*io_i];
    const char *value;
    if (asks_for_help(c, arg)) {
        options_help(c);
        return OPTIONS_HELP;
    }
    if (arg[0] != '-' || arg[1] == '\0') {
        const Option *o = next_argument(c);
        return o != NULL ? put(c, o, arg) : wrong(c, "unexpected argument ", arg);
    }
    if (arg[1] != '-') {
        return take_letters(c, argc, argv, io_i);
    }
    const Option *o = find_name(c, arg, &value);
    if (o == NULL) {
        return wrong(c, "unknown option ", arg);
    }
    if (o->value == NULL) {
        return value != NULL ? wrong(c, "takes no value: ", arg) : put(c, o, "");
    }
    if (value == NULL) {
        if (*io_i + 1 >= argc) {
            return wrong(c, "a value is missing for ", arg);
        }
        value = argv[++*io_i];
    }
    return put(c, o, value);
}

OptionsResult options_parse(const Command *c, int argc, char **argv)
{
    for (int i = 0; i < argc; i++) {
        OptionsResult r = take(c, argc, argv, &i);
        if (r != OPTIONS_OK) {
            return r;
        }
    }
    for (unsigned i = 0; i < c->n_options; i++) {
        const Option *o = &c->options[i];
        if (o->required && *o->out == NULL) {
            return wrong(c, o->name != NULL ? "required: --" : "required: ", o->name != NULL ? o->name : o->value);
        }
    }
    return OPTIONS_OK;
}

static void print_option(const Option *o)
{
    char left[80];
    if (o->name == NULL) {
        snprintf(left, sizeof left, "  %s", o->value);
    } else if (o->letter != 0) {
        snprintf(left, sizeof left, "  -%c, --%s %s", o->letter, o->name, o->value != NULL ? o->value : "");
    } else {
        snprintf(left, sizeof left, "  --%s %s", o->name, o->value != NULL ? o->value : "");
    }
    if (strlen(left) >= HELP_COLUMN) { /* tools/package/from_help.py relies on the column */
        printf("%s\n", left);
        left[0] = '\0';
    }
    printf("%-*s", HELP_COLUMN, left);
    for (const char *line = o->help; line != NULL;) {
        const char *end = strchr(line, '\n');
        printf("%.*s\n", end != NULL ? (int)(end - line) : (int)strlen(line), line);
        line = end != NULL ? end + 1 : NULL;
        if (line != NULL) {
            printf("%*s", HELP_COLUMN, "");
        }
    }
}

void options_help(const Command *c)
{
    printf("Usage: %s%s", program(c), c->name);
    for (unsigned i = 0; i < c->n_options; i++) {
        const Option *o = &c->options[i];
        if (o->required && o->name != NULL) {
            printf(" --%s %s", o->name, o->value);
        }
    }
    printf(" [options]");
    for (unsigned i = 0; i < c->n_options; i++) {
        if (c->options[i].name == NULL) {
            printf(" %s", c->options[i].value);
        }
    }
    printf("\n%s\n\n", c->summary);
    for (unsigned i = 0; i < c->n_options; i++) {
        print_option(&c->options[i]);
    }
    printf("%-*s%s\n", HELP_COLUMN, find_letter(c, 'h') == NULL ? "  -h, --help" : "  -?, --help", "this text");
    if (c->more[0] != '\0') {
        printf("\n%s\n", c->more);
    }
}

bool option_number(const Command *c, const char *name, const char *text, uint64_t min, uint64_t max, uint64_t *out)
{
    if (text == NULL) {
        return true;
    }
    char *end;
    errno = 0;
    unsigned long long v = strtoull(text, &end, 10);
    if (errno != 0 || end == text || *end != '\0' || text[0] == '-' || v < min || v > max) {
        fprintf(stderr, "%s%s: --%s must be a number from %llu to %llu, not \"%s\"\n", program(c), c->name, name,
                (unsigned long long)min, (unsigned long long)max, text);
        return false;
    }
    *out = v;
    return true;
}
