/*
 * cli/describe/describe.c: finds the row of LISTINGS for a command, runs its queries, and prints their results.
 */
#include "cli/describe/describe_int.h"
#include "cli/describe/template.h"

enum { COMMAND_BYTES_MAX = 16, FLAGS_BYTES = 64 };

/* ---- the query ---- */

static void append_clause(Expansion *e, const char *keyword, const char *template)
{
    if (template != NULL) {
        template_append(e, keyword);
        template_append(e, template);
    }
}

/* A semicolon after a command is not a pattern. */
static const char *next_pattern(Args *a)
{
    const char *pattern = next_raw(a);
    return pattern != NULL && pattern[0] != '\0' ? pattern : NULL;
}

/* Each remaining pattern is for the type of one argument. A hyphen means that there is no such argument. */
static bool append_argument_types(Expansion *e, const Listing *l, Args *a)
{
    static const PatternTarget type = {SCHEMA_NAME("typnamespace"), "typname", TYPE_NAME("oid"),
                                       "@pg_type_is_visible(oid)", NAMES_OF_TYPES};
    const char *pattern = e->parameters[1];
    for (unsigned i = 1; pattern != NULL; i++) {
        const char *next = next_pattern(a);
        append_clause(e, " AND ", l->argument_types);
        if (l->pattern.names == NAMES_OF_OPERATORS && i == 1 && next == NULL) {
            strbuf_puts(&e->text, "[1] IS NULL AND oprright"); /* A single type asks for prefix operators. */
        } else {
            strbuf_printf(&e->text, "[%u]", i);
        }
        if (strcmp(pattern, "-") == 0) {
            template_append(e, " IS NULL");
        } else {
            template_append(e, " IN (SELECT oid FROM @pg_type WHERE true");
            if (!pattern_append(e, &type, pattern)) {
                return false;
            }
            template_append(e, ")");
        }
        pattern = next;
    }
    return true;
}

static bool build_query(Expansion *e, const Listing *l, Args *a)
{
    append_clause(e, "SELECT ", l->columns);
    append_clause(e, "\nFROM ", l->from);
    append_clause(e, "\nWHERE ", l->where != NULL ? l->where : "true");
    if (strpbrk(e->flags, "S" HAS_PATTERN) == NULL) {
        append_clause(e, " AND ", l->not_system);
    }
    const bool valid = (l->pattern.name == NULL || pattern_append(e, &l->pattern, e->parameters[0])) &&
                       (l->second_pattern.name == NULL || pattern_append(e, &l->second_pattern, e->parameters[1])) &&
                       (l->argument_types == NULL || append_argument_types(e, l, a));
    append_clause(e, "\nORDER BY ", l->order);
    return valid;
}

/* ---- the output ---- */

/* As in psql, \pset null does not apply. */
static Format format_of(const Shell *s, bool counted)
{
    Format format = s->format;
    format.no_footer |= !counted;
    format.null[0] = '\0';
    return format;
}

static void add_note(Table *t, Str line)
{
    if (line.p != NULL) {
        strbuf_append(&t->notes, line.p, line.len);
        strbuf_putc(&t->notes, '\n');
        t->failed |= t->notes.failed;
    }
}

static bool add_footer(Expansion *e, const char *template, Table *t)
{
    template_append(e, template);
    if (e->text.len == 0 && !e->text.failed) {
        return true;
    }
    Table lines;
    table_init(&lines, t->budget);
    const bool ok = template_run(e, 1, &lines);
    for (size_t i = 0; ok && i < lines.n_rows; i++) {
        if (lines.n_columns > 1 && (i == 0 || !str_eq(table_value(&lines, i, 1), table_value(&lines, i - 1, 1)))) {
            add_note(t, table_value(&lines, i, 1));
        }
        add_note(t, table_value(&lines, i, 0));
    }
    table_done(&lines);
    return ok;
}

static bool show_object(Shell *s, const Details *d, const Table *objects, size_t row, bool verbose)
{
    const Str oid = table_value(objects, row, 0), own_flags = table_value(objects, row, 2);
    char oid_text[16], flags[FLAGS_BYTES];
    snprintf(oid_text, sizeof oid_text, "%.*s", (int)oid.len, oid.len > 0 ? oid.p : "");
    snprintf(flags, sizeof flags, "%s%.*s", verbose ? "+" : "", (int)own_flags.len,
             own_flags.len > 0 ? own_flags.p : "");

    Format format = format_of(s, d->counted);
    if (d->never_expanded != NULL && strpbrk(flags, d->never_expanded) != NULL) {
        format.expanded = SWITCH_OFF;
    }
    Expansion e = {.shell = s, .flags = flags, .parameters = {oid_text}};
    Table t;
    strbuf_init(&e.text, &s->budget);
    table_init(&t, &s->budget);
    template_append(&e, d->query);
    bool ok = template_run(&e, 1, &t);
    for (size_t i = 0; ok && d->footers != NULL && d->footers[i] != NULL; i++) {
        ok = add_footer(&e, d->footers[i], &t);
    }
    if (ok) {
        t.title = table_value(objects, row, 1);
        show_table(s, &t, &format);
    }
    table_done(&t);
    strbuf_done(&e.text);
    return ok;
}

static void show_objects(const Expansion *e, const Details *d, const Table *objects)
{
    Shell *s = e->shell;
    const unsigned interrupts = atomic_load(&s->interrupts);
    for (size_t row = 0; row < objects->n_rows && atomic_load(&s->interrupts) == interrupts; row++) {
        if (!show_object(s, d, objects, row, strchr(e->flags, '+') != NULL)) {
            return;
        }
    }
}

static void show_result(Expansion *e, const Listing *l, Table *t)
{
    Shell *s = e->shell;
    if (t->n_rows == 0 && l->absent != NULL && (!s->quiet || l->details != NULL)) {
        const bool failed_before = s->failed;
        e->is_message = true;
        template_append(e, l->absent);
        say_wrong(s, "Did not find any %s.", e->text.p);
        s->failed = failed_before || l->details != NULL; /* As in psql, an empty list is no failure. */
    } else if (l->details != NULL) {
        show_objects(e, l->details, t);
    } else if (l->footer == NULL || add_footer(e, l->footer, t)) {
        const Format format = format_of(s, !l->uncounted);
        template_append(e, l->title);
        t->title = strbuf_str(&e->text);
        show_table(s, t, &format);
    }
}

/* ---- the command ---- */

static void run_listing(Shell *s, const Listing *l, const char *letters, const char *pattern, Args *a)
{
    const char *second = l->second_pattern.name != NULL || l->argument_types != NULL ? next_pattern(a) : NULL;
    char flags[FLAGS_BYTES];
    snprintf(flags, sizeof flags, "%s%s%s%s%s", letters,
             l->default_kinds != NULL && strpbrk(letters, l->kinds) == NULL ? l->default_kinds : "",
             pattern != NULL ? HAS_PATTERN : "", second != NULL ? HAS_SECOND_PATTERN : "",
             pattern != NULL && strstr(pattern, "[]") != NULL ? HAS_ARRAY_PATTERN : "");
    Expansion e = {.shell = s, .flags = flags, .parameters = {pattern, second}};
    Table t;
    strbuf_init(&e.text, &s->budget);
    table_init(&t, &s->budget);
    if (build_query(&e, l, a) && template_run(&e, l->details != NULL ? 3 : 1, &t)) {
        show_result(&e, l, &t);
    }
    table_done(&t);
    strbuf_done(&e.text);
}

/* What follows `name` in the command. NULL unless that is only S, + and letters of `kinds`. */
static const char *letters_after(const char *command, const char *name, const char *kinds)
{
    if (name == NULL || strncmp(command, name, strlen(name)) != 0) {
        return NULL;
    }
    const char *letters = command + strlen(name);
    for (const char *p = letters; *p != '\0'; p++) {
        if (*p != 'S' && *p != '+' && (kinds == NULL || strchr(kinds, *p) == NULL)) {
            return NULL;
        }
    }
    return letters;
}

bool describe(Shell *s, const char *command, Args *a)
{
    const char *pattern = NULL;
    for (const Listing *l = LISTINGS; l->name != NULL && strlen(command) <= COMMAND_BYTES_MAX; l++) {
        const char *letters = letters_after(command, l->name, l->kinds);
        if (letters == NULL && (letters = letters_after(command, l->alias, l->kinds)) == NULL) {
            continue;
        }
        if (pattern == NULL && l->pattern.name != NULL) {
            pattern = next_pattern(a);
        }
        if (l->only_with == NULL || strstr(letters, l->only_with) != NULL ||
            (pattern != NULL && strcmp(l->only_with, HAS_PATTERN) == 0)) {
            run_listing(s, l, letters, pattern, a);
            return true;
        }
    }
    return describe_source(s, command, a);
}
