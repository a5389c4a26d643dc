/*
 * cli/describe/template.c: expands the templates of template.h, and runs the resulting queries.
 */
#include "cli/describe/describe_int.h"

/* `p` is at an opening brace. Returns the colon after its flags if its text applies, or else its closing brace. */
static const char *take_conditional(const char *p, const char *flags)
{
    const bool negated = p[1] == '!';
    bool any_set = false;
    for (p += 1 + negated; *p != ':'; p++) {
        any_set |= strchr(flags, *p) != NULL;
    }
    for (int depth = any_set == negated; depth > 0; depth += (*p == '{') - (*p == '}')) {
        p++;
        ASSERT(*p != '\0');
    }
    return p;
}

static void append_parameter(Expansion *e, const char *value)
{
    ASSERT(value != NULL);
    if (e->is_message) {
        strbuf_puts(&e->text, value);
    } else {
        append_quoted_in(e->shell->link->encoding, &e->text, str_from(value), '\'');
    }
}

void template_append(Expansion *e, const char *template)
{
    for (const char *p = template; *p != '\0'; p++) {
        if (*p == '@') {
            strbuf_puts(&e->text, "pg_catalog.");
        } else if (*p == '$' && (p[1] == '1' || p[1] == '2')) {
            append_parameter(e, e->parameters[*++p - '1']);
        } else if (*p == '{') {
            p = take_conditional(p, e->flags);
        } else if (*p != '}') {
            strbuf_putc(&e->text, *p);
        }
    }
}

bool template_run(Expansion *e, uint32_t columns_min, Table *out_result)
{
    Shell *s = e->shell;
    bool ok = !e->text.failed && ask(s, strbuf_str(&e->text), false, out_result);
    if (e->text.failed || out_result->failed) {
        say_wrong(s, "out of memory");
    } else if (ok && out_result->n_columns < columns_min) {
        say_wrong(s, "the server's answer has too few columns");
        ok = false;
    }
    s->failed |= !ok;
    strbuf_reset(&e->text);
    return ok;
}
