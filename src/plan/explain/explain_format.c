/*
 * plan/explain/explain_format.c: the forms of EXPLAIN that are not text: JSON, XML and YAML, as PostgreSQL's explain.c writes them.
 *
 * All three are groups of labelled properties. `x->comma` says of the group that is open whether it has a member: JSON then writes a comma, and YAML begins a new
 * line where otherwise the member follows its "- ".
 */
#include <stdio.h>

#include "plan/explain/explain_int.h"

static void blanks(const Explain *x, uint32_t more)
{
    for (uint32_t i = 0; i < x->indent + more; i++) {
        strbuf_puts(x->out, "  ");
    }
}

static void put_string(StrBuf *out, Str s)
{
    static const char escaped[] = "\b\f\n\r\t\"\\", letters[] = "bfnrt\"\\";
    strbuf_putc(out, '"');
    for (size_t i = 0; i < s.len; i++) {
        unsigned char c = (unsigned char)s.p[i];
        const char *special = c != '\0' ? strchr(escaped, c) : NULL;
        if (special != NULL) {
            strbuf_printf(out, "\\%c", letters[special - escaped]);
        } else if (c < ' ') {
            strbuf_printf(out, "\\u%04x", c);
        } else {
            strbuf_putc(out, (char)c);
        }
    }
    strbuf_putc(out, '"');
}

static void put_xml(StrBuf *out, Str s)
{
    for (size_t i = 0; i < s.len; i++) {
        switch (s.p[i]) {
        case '&': strbuf_puts(out, "&amp;"); break;
        case '<': strbuf_puts(out, "&lt;"); break;
        case '>': strbuf_puts(out, "&gt;"); break;
        case '\r': strbuf_puts(out, "&#x0d;"); break;
        default: strbuf_putc(out, s.p[i]);
        }
    }
}

/* <Node-Type>: what no name can have becomes a '-'. */
static void put_tag(StrBuf *out, const char *name, bool closing)
{
    strbuf_puts(out, closing ? "</" : "<");
    for (const char *c = name; *c != '\0'; c++) {
        bool ok = (*c >= 'a' && *c <= 'z') || (*c >= 'A' && *c <= 'Z') || (*c >= '0' && *c <= '9') || *c == '_' ||
                  *c == '.' || *c == '-';
        strbuf_putc(out, ok ? *c : '-');
    }
    strbuf_putc(out, '>');
}

/* Begins a member on a line of its own. */
static void begin_line(Explain *x)
{
    switch (x->o->format) {
    case EXPLAIN_JSON: strbuf_puts(x->out, x->comma ? ",\n" : "\n"); break;
    case EXPLAIN_YAML:
        if (!x->comma) {
            x->comma = true;
            return;
        }
        strbuf_putc(x->out, '\n');
        break;
    default: break;
    }
    blanks(x, 0);
    x->comma = true;
}

/* "key": or nothing, for an element of a list. */
static void put_label(Explain *x, const char *key)
{
    if (key != NULL && x->o->format == EXPLAIN_JSON) {
        put_string(x->out, str_from(key));
    }
    strbuf_printf(x->out, "%s%s", key != NULL && x->o->format == EXPLAIN_YAML ? key : "", key != NULL ? ": " : "");
}

void explain_open(Explain *x, const char *tag, const char *key, char bracket)
{
    begin_line(x);
    if (x->o->format == EXPLAIN_XML) {
        put_tag(x->out, tag, false);
        strbuf_putc(x->out, '\n');
    } else {
        put_label(x, key);
    }
    if (x->o->format == EXPLAIN_JSON) {
        strbuf_putc(x->out, bracket);
    } else if (x->o->format == EXPLAIN_YAML && key == NULL) {
        strbuf_puts(x->out, "- ");
    }
    x->comma = x->o->format == EXPLAIN_YAML && key != NULL;
    x->indent++;
}

void explain_close(Explain *x, const char *tag, char bracket)
{
    x->indent--;
    if (x->o->format == EXPLAIN_JSON) {
        strbuf_putc(x->out, '\n');
        blanks(x, 0);
        strbuf_putc(x->out, bracket);
    } else if (x->o->format == EXPLAIN_XML) {
        blanks(x, 0);
        put_tag(x->out, tag, true);
        strbuf_putc(x->out, '\n');
    }
    x->comma = true;
}

void explain_begin(Explain *x)
{
    static const char *const heads[] = {
        [EXPLAIN_JSON] = "[", [EXPLAIN_XML] = "<explain xmlns=\"http://www.postgresql.org/2009/explain\">\n"};
    if (x->o->format == EXPLAIN_JSON || x->o->format == EXPLAIN_XML) {
        strbuf_puts(x->out, heads[x->o->format]);
        x->indent++;
    }
}

void explain_end(Explain *x)
{
    x->indent = 0;
    strbuf_puts(x->out, x->o->format == EXPLAIN_JSON ? "\n]" : x->o->format == EXPLAIN_XML ? "</explain>" : "");
}

/* A member whose value is `value`, quoted unless it is a number or a boolean. */
static void property(Explain *x, const char *key, const char *value, bool quoted)
{
    begin_line(x);
    if (x->o->format == EXPLAIN_XML) {
        put_tag(x->out, key, false);
        put_xml(x->out, str_from(value));
        put_tag(x->out, key, true);
        strbuf_putc(x->out, '\n');
        return;
    }
    put_label(x, key);
    if (quoted) {
        put_string(x->out, str_from(value));
    } else {
        strbuf_puts(x->out, value);
    }
}

void explain_text(Explain *x, const char *key, const char *value)
{
    property(x, key, value, true);
}

void explain_number(Explain *x, const char *key, double value, int digits)
{
    char text[400]; /* the largest double, written out */
    (void)snprintf(text, sizeof text, "%.*f", digits, value);
    property(x, key, text, false);
}

void explain_bool(Explain *x, const char *key, bool value)
{
    property(x, key, value ? "true" : "false", false);
}

/* ---- lists of texts ---- */

void explain_list(Explain *x, const char *key, bool nested)
{
    begin_line(x);
    if (x->o->format == EXPLAIN_XML) {
        put_tag(x->out, key, false);
        strbuf_putc(x->out, '\n');
        return;
    }
    put_label(x, nested ? NULL : key);
    strbuf_puts(x->out, x->o->format == EXPLAIN_JSON ? "[" : nested ? "- [" : "");
}

void explain_item(Explain *x, bool nested, bool first, Str item)
{
    bool in_line = x->o->format == EXPLAIN_JSON || (x->o->format == EXPLAIN_YAML && nested);
    if (in_line) {
        strbuf_puts(x->out, first ? "" : ", ");
        put_string(x->out, item);
    } else if (x->o->format == EXPLAIN_YAML) {
        strbuf_putc(x->out, '\n');
        blanks(x, 1);
        strbuf_puts(x->out, "- ");
        put_string(x->out, item);
    } else {
        blanks(x, 1);
        put_tag(x->out, "Item", false);
        put_xml(x->out, item);
        put_tag(x->out, "Item", true);
        strbuf_putc(x->out, '\n');
    }
}

void explain_list_end(Explain *x, const char *key, bool nested)
{
    if (x->o->format == EXPLAIN_XML) {
        blanks(x, 0);
        put_tag(x->out, key, true);
        strbuf_putc(x->out, '\n');
    } else {
        strbuf_puts(x->out, x->o->format == EXPLAIN_JSON || nested ? "]" : "");
    }
}
