/*
 * cli/format.c: \pset and its short forms: how results look.
 */
#include <stdlib.h>
#include <string.h>

#include "cli/shell_state.h"

typedef struct Named {
    const char *name;
    int value;
} Named;

static const char *const OPTIONS[] = {"border",    "csv_fieldsep", "expanded", "fieldsep",  "footer", "format",
                                      "linestyle", "null",         "pager",    "recordsep", "title",  "tuples_only"};
static const Named LINE_STYLES[] = {{"ascii", false}, {"unicode", true}};
static const Named LAYOUTS[] = {{"aligned", LAYOUT_ALIGNED},
                                {"unaligned", LAYOUT_UNALIGNED},
                                {"csv", LAYOUT_CSV},
                                {"json", LAYOUT_JSON},
                                {"markdown", LAYOUT_MARKDOWN}};
static const Named SWITCHES[] = {{"off", SWITCH_OFF},   {"on", SWITCH_ON},   {"auto", SWITCH_AUTO},
                                 {"false", SWITCH_OFF}, {"true", SWITCH_ON}, {"always", SWITCH_AUTO},
                                 {"0", SWITCH_OFF},     {"1", SWITCH_ON}};

/* By its name or the beginning of it; -1: there is none. */
static int find(const Named *all, size_t n, const char *name)
{
    for (size_t i = 0; i < n; i++) {
        if (name[0] != '\0' && strncasecmp(all[i].name, name, strlen(name)) == 0) {
            return all[i].value;
        }
    }
    return -1;
}

static const char *name_of(const Named *all, int value)
{
    while (all->value != value) {
        all++;
    }
    return all->name;
}

/* Without a value the switch turns. */
static bool turn(Shell *s, const char *name, const char *value, bool has_auto, Switch *io)
{
    int v = value == NULL ? (*io == SWITCH_OFF ? SWITCH_ON : SWITCH_OFF) : find(SWITCHES, ARRAY_LEN(SWITCHES), value);
    if (v < 0 || (v == SWITCH_AUTO && !has_auto)) {
        say_wrong(s, "unrecognized value \"%s\" for \"%s\"; expected on%s or off", value, name,
                  has_auto ? ", auto" : "");
        return false;
    }
    *io = (Switch)v;
    return true;
}

static bool turn_bool(Shell *s, const char *name, const char *value, bool *io)
{
    Switch v = *io ? SWITCH_ON : SWITCH_OFF;
    bool known = turn(s, name, value, false, &v);
    *io = v == SWITCH_ON;
    return known;
}

static bool put_text(Shell *s, const char *name, const char *value, char out[FORMAT_TEXT_BYTES])
{
    if (strlen(value) >= FORMAT_TEXT_BYTES) {
        say_wrong(s, "%s may have %d bytes", name, FORMAT_TEXT_BYTES - 1);
        return false;
    }
    strcpy(out, value);
    return true;
}

static bool set_layout(Shell *s, const char *value)
{
    int layout = value != NULL ? find(LAYOUTS, ARRAY_LEN(LAYOUTS), value) : (int)s->format.layout;
    if (layout < 0) {
        say_wrong(s, "\\pset: allowed formats are aligned, csv, json, markdown, unaligned");
        return false;
    }
    s->format.layout = (Layout)layout;
    return true;
}

static bool set_border(Shell *s, const char *value)
{
    char *end = NULL;
    long border = value != NULL ? strtol(value, &end, 10) : (long)s->format.border;
    if ((end != NULL && (*end != '\0' || end == value)) || border < 0 || border > 2) {
        say_wrong(s, "\\pset: border is 0, 1 or 2");
        return false;
    }
    s->format.border = (unsigned)border;
    return true;
}

static bool set_line_style(Shell *s, const char *value)
{
    int style = value != NULL ? find(LINE_STYLES, ARRAY_LEN(LINE_STYLES), value) : (int)s->format.unicode;
    if (style < 0) {
        say_wrong(s, "\\pset: allowed line styles are ascii, unicode");
        return false;
    }
    s->format.unicode = style != 0;
    return true;
}

static bool set_csv_separator(Shell *s, const char *value)
{
    if (value != NULL && (strlen(value) != 1 || strchr("\"\n\r", value[0]) != NULL)) {
        say_wrong(s, "\\pset: csv_fieldsep must be a single one-byte character, no quote and no line end");
        return false;
    }
    s->format.csv_separator = value != NULL ? value[0] : s->format.csv_separator;
    return true;
}

static void set_title(Shell *s, const char *value)
{
    free(s->title);
    s->title = value != NULL ? strdup(value) : NULL;
}

static const char *on_off(bool on)
{
    return on ? "on" : "off";
}

static void tell(const Shell *s, const char *name)
{
    const Format *f = &s->format;
    if (strcmp(name, "format") == 0) {
        printf("Output format is %s.\n", name_of(LAYOUTS, (int)f->layout));
    } else if (strcmp(name, "expanded") == 0) {
        printf(f->expanded == SWITCH_AUTO ? "Expanded display is used automatically.\n" : "Expanded display is %s.\n",
               on_off(f->expanded == SWITCH_ON));
    } else if (strcmp(name, "border") == 0) {
        printf("Border style is %u.\n", f->border);
    } else if (strcmp(name, "linestyle") == 0) {
        printf("Line style is %s.\n", f->unicode ? "unicode" : "ascii");
    } else if (strcmp(name, "null") == 0) {
        printf("Null display is \"%s\".\n", f->null);
    } else if (strcmp(name, "fieldsep") == 0 && f->field_separator_zero) {
        printf("Field separator is zero byte.\n");
    } else if (strcmp(name, "recordsep") == 0 && f->record_separator_zero) {
        printf("Record separator is zero byte.\n");
    } else if (strcmp(name, "fieldsep") == 0) {
        printf("Field separator is \"%s\".\n", f->field_separator);
    } else if (strcmp(name, "csv_fieldsep") == 0) {
        printf("Field separator for CSV is \"%c\".\n", f->csv_separator);
    } else if (strcmp(name, "recordsep") == 0) {
        printf(strcmp(f->record_separator, "\n") == 0 ? "Record separator is <newline>.\n"
                                                      : "Record separator is \"%s\".\n",
               f->record_separator);
    } else if (strcmp(name, "tuples_only") == 0) {
        printf("Tuples only is %s.\n", on_off(f->tuples_only));
    } else if (strcmp(name, "footer") == 0) {
        printf("Default footer is %s.\n", on_off(!f->no_footer));
    } else if (strcmp(name, "title") == 0) {
        printf(s->title != NULL ? "Title is \"%s\".\n" : "Title is unset.\n", s->title);
    } else {
        printf(s->pager == SWITCH_OFF  ? "Pager usage is off.\n"
               : s->pager == SWITCH_ON ? "Pager is used for long output.\n"
                                       : "Pager is always used.\n");
    }
}

/* False: it cannot have this value, which was said. */
static bool change(Shell *s, const char *name, const char *value)
{
    Format *f = &s->format;
    if (strcmp(name, "format") == 0) {
        return set_layout(s, value);
    } else if (strcmp(name, "expanded") == 0) {
        return turn(s, name, value, true, &f->expanded);
    } else if (strcmp(name, "border") == 0) {
        return set_border(s, value);
    } else if (strcmp(name, "linestyle") == 0) {
        return set_line_style(s, value);
    } else if (strcmp(name, "null") == 0) {
        return value == NULL || put_text(s, name, value, f->null);
    } else if (strcmp(name, "fieldsep") == 0) {
        f->field_separator_zero &= value == NULL;
        return value == NULL || put_text(s, name, value, f->field_separator);
    } else if (strcmp(name, "csv_fieldsep") == 0) {
        return set_csv_separator(s, value);
    } else if (strcmp(name, "recordsep") == 0) {
        f->record_separator_zero &= value == NULL;
        return value == NULL || put_text(s, name, value, f->record_separator);
    } else if (strcmp(name, "tuples_only") == 0) {
        return turn_bool(s, name, value, &f->tuples_only);
    } else if (strcmp(name, "footer") == 0) {
        bool footer = !f->no_footer;
        bool known = turn_bool(s, name, value, &footer);
        f->no_footer = !footer;
        return known;
    } else if (strcmp(name, "pager") == 0) {
        return turn(s, name, value, true, &s->pager);
    }
    set_title(s, value);
    return true;
}

bool set_format(Shell *s, const char *name, const char *value)
{
    if (name == NULL) {
        for (unsigned i = 0; i < ARRAY_LEN(OPTIONS); i++) {
            tell(s, OPTIONS[i]);
        }
        return true;
    }
    if (strcmp(name, "fieldsep_zero") == 0) {
        s->format.field_separator_zero = true;
        return set_format(s, "fieldsep", NULL);
    }
    if (strcmp(name, "recordsep_zero") == 0) {
        s->format.record_separator_zero = true;
        return set_format(s, "recordsep", NULL);
    }
    name = strcmp(name, "x") == 0 ? "expanded" : strcmp(name, "t") == 0 ? "tuples_only" : name;
    for (unsigned i = 0; i < ARRAY_LEN(OPTIONS); i++) {
        if (strcmp(OPTIONS[i], name) == 0) {
            bool changed = change(s, name, value);
            if (changed && !s->quiet) {
                tell(s, name);
            }
            return changed;
        }
    }
    say_wrong(s, "\\pset: unknown option: %s", name);
    return false;
}

const char *format_word(Str option, size_t i)
{
    if (option.len == 0) {
        return i < ARRAY_LEN(OPTIONS) ? OPTIONS[i] : NULL;
    }
    if (str_eq(option, STR_LIT("format"))) {
        return i < ARRAY_LEN(LAYOUTS) ? LAYOUTS[i].name : NULL;
    }
    return str_eq(option, STR_LIT("linestyle")) && i < ARRAY_LEN(LINE_STYLES) ? LINE_STYLES[i].name : NULL;
}
