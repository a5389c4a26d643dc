/*
 * cli/echo.c: the variables ECHO and ECHO_HIDDEN, which -a, -e, -b and -E set.
 */
#include "cli/shell_state.h"

static bool is_one_of(const char *value, const char *const *words)
{
    while (value != NULL && *words != NULL) {
        if (strcasecmp(value, *words++) == 0) {
            return true;
        }
    }
    return false;
}

static const char *const MODES[] = {
    [ECHO_ALL] = "all", [ECHO_QUERIES] = "queries", [ECHO_ERRORS] = "errors", "none", NULL};
static const char *const HIDDEN_ON[] = {"", "on", "true", "yes", "1", NULL};
static const char *const HIDDEN_OFF[] = {"off", "false", "no", "0", NULL};

bool echo_check_variable(Shell *s, const char *name, const char *value)
{
    const char *expected = NULL;
    if (strcmp(name, "ECHO") == 0 && !is_one_of(value, MODES)) {
        expected = "none, errors, queries or all";
    } else if (strcmp(name, "ECHO_HIDDEN") == 0 && !is_one_of(value, HIDDEN_ON) && !is_one_of(value, HIDDEN_OFF)) {
        expected = "on or off";
    }
    if (expected != NULL) {
        say_wrong(s, "unrecognized value \"%s\" for \"%s\": expected %s", value, name, expected);
    }
    return expected == NULL;
}

/* Without the white space and line comments before it, and the line end after it. */
static Str bare_statement(Str text)
{
    for (bool in_comment = false; text.len > 1; text.p++, text.len--) {
        in_comment = in_comment ? text.p[0] != '\n' : memcmp(text.p, "--", 2) == 0;
        if (!in_comment && !ascii_space(text.p[0])) {
            break;
        }
    }
    text.len -= text.len > 0 && text.p[text.len - 1] == '\n';
    return text;
}

void echo_text(Shell *s, EchoMode mode, Str text)
{
    const char *value = variables_get(&s->variables, STR_LIT("ECHO"));
    if (value == NULL || strcasecmp(value, MODES[mode]) != 0) {
        return;
    }
    if (mode != ECHO_ALL && s->input != NULL) {
        text = bare_statement(text);
    }
    if (mode == ECHO_ERRORS) {
        say_wrong(s, "STATEMENT:  %.*s", (int)text.len, text.p);
    } else {
        printf("%.*s\n", (int)text.len, text.p);
        fflush(stdout);
    }
}

void echo_hidden(const Shell *s, Str query)
{
    if (is_one_of(variables_get(&s->variables, STR_LIT("ECHO_HIDDEN")), HIDDEN_ON)) {
        printf("********* QUERY **********\n%.*s\n**************************\n\n", (int)query.len, query.p);
        fflush(stdout);
    }
}
