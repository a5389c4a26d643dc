/*
 * cli/describe/source.c: \sf and \sv, the statement that would create a function or a view.
 */
#include "cli/describe/describe_int.h"
#include "cli/describe/template.h"

/*
 * A name is cast from text when the query runs, and so means what the user's search path says (parse/catalog_path.h).
 * The statement is NULL for a relation that is not a view.
 */
/* clang-format off */
static const char VIEW_SOURCE[] =
    "SELECT CASE WHEN relkind = 'v' THEN @format(E'CREATE OR REPLACE VIEW %I.%I%s AS\\n%s%s\\n', "
    SCHEMA_NAME("relnamespace") ", relname,"
    " (SELECT E'\\n WITH (' || @string_agg(@format(CASE @quote_ident(option_value) WHEN option_value THEN '%I=%s'"
    " ELSE '%I=%L' END, option_name, option_value), ', ') || ')'"
    " FROM @pg_options_to_table(reloptions) WHERE option_name <> 'check_option'),"
    " @rtrim(@pg_get_viewdef(x.oid, true), ';'),"
    " (SELECT E'\\n WITH ' || @upper(option_value) || ' CHECK OPTION'"
    " FROM @pg_options_to_table(reloptions) WHERE option_name = 'check_option')) END, " QUALIFIED_NAME
    " FROM @pg_class x WHERE oid = $1::@text::@regclass";
static const char FUNCTION_SOURCE[] =
    "SELECT @pg_get_functiondef($1::@text::" IF("(", "@regprocedure") UNLESS("(", "@regproc") "::@oid), $1";
/* clang-format on */

static bool begins_body(Str line)
{
    const char *space = memchr(line.p, ' ', line.len);
    const Str word = {line.p, space != NULL ? (size_t)(space - line.p) : 0};
    return str_eq(word, STR_LIT("AS")) || str_eq(word, STR_LIT("BEGIN")) || str_eq(word, STR_LIT("RETURN"));
}

/* A function's lines count from its body, as they do in error messages. */
static void print_numbered(FILE *out, Str text, bool is_view)
{
    unsigned number = 0;
    while (text.len > 0) {
        const char *end = memchr(text.p, '\n', text.len);
        const Str line = {text.p, end != NULL ? (size_t)(end + 1 - text.p) : text.len};
        number += number > 0 || is_view || begins_body(line);
        fprintf(out, "%-7.0u %.*s", number, (int)line.len, line.p);
        text = (Str){text.p + line.len, text.len - line.len};
    }
}

static void show_source(Shell *s, const char *name, bool is_view, bool numbered)
{
    Expansion e = {.shell = s, .flags = strchr(name, '(') != NULL ? "(" : "", .parameters = {name}};
    Table t;
    strbuf_init(&e.text, &s->budget);
    table_init(&t, &s->budget);
    template_append(&e, is_view ? VIEW_SOURCE : FUNCTION_SOURCE);
    if (template_run(&e, 2, &t)) {
        const Str text = t.n_rows > 0 ? table_value(&t, 0, 0) : (Str){0};
        const Str found = t.n_rows > 0 ? table_value(&t, 0, 1) : str_from(name);
        if (text.p == NULL) {
            say_wrong(s, "\"%.*s\" is not a %s", (int)found.len, found.p, is_view ? "view" : "function");
        } else if (numbered) {
            print_numbered(s->target.out, text, is_view);
        } else {
            fwrite(text.p, 1, text.len, s->target.out);
        }
    }
    table_done(&t);
    strbuf_done(&e.text);
}

bool describe_source(Shell *s, const char *command, Args *a)
{
    const bool is_view = strncmp(command, "sv", 2) == 0;
    if ((!is_view && strncmp(command, "sf", 2) != 0) || (command[2] != '\0' && strcmp(command + 2, "+") != 0)) {
        return false;
    }
    char *name = rest_of(a);
    if (name == NULL) {
        say_wrong(s, "%s name is required", is_view ? "view" : "function");
        return true;
    }
    for (size_t n = strlen(name); n > 0 && name[n - 1] == ';'; n--) {
        name[n - 1] = '\0';
    }
    show_source(s, name, is_view, command[2] == '+');
    return true;
}
