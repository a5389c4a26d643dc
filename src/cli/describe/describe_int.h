/*
 * cli/describe/describe_int.h: the describe commands as data. Private to this folder.
 *
 * A command is a row of LISTINGS, and its queries and titles are templates (template.h).
 */
#ifndef RDB_CLI_DESCRIBE_INT_H
#define RDB_CLI_DESCRIBE_INT_H

#include "cli/shell_state.h"

/* The SQL expressions that a pattern is compared with. All but `name` may be NULL. */
typedef struct PatternTarget {
    const char *schema, *name;
    const char *other_name; /* may match instead of `name` */
    const char *visible;    /* the condition that applies unless the pattern names a schema */
    enum {
        NAMES_PLAIN,
        NAMES_OF_SCHEMAS,   /* a database may precede them */
        NAMES_OF_TYPES,     /* int means integer */
        NAMES_OF_OPERATORS, /* + and | are ordinary characters */
        NAMES_OF_SETTINGS,  /* a dot is part of the name */
    } names;
} PatternTarget;

/* The table that describes one object. In its templates, $1 is the object's OID. */
typedef struct Details {
    const char *query;
    /* Queries, up to a NULL. Each row is a line below the table. A second column is its heading. */
    const char *const *footers;
    const char *never_expanded; /* with one of these flags, \x does not apply; may be NULL */
    bool counted;               /* the number of rows is shown */
} Details;

typedef struct Listing {
    const char *name, *alias;
    const char *kinds;         /* letters that may follow the name, besides S and + */
    const char *default_kinds; /* apply if none of them does */
    const char *only_with;     /* the row applies only with this flag */
    const char *title;
    const char *columns, *from, *where, *order;
    const char *not_system; /* a condition that applies without S and without a pattern */
    PatternTarget pattern;
    PatternTarget second_pattern;
    const char *argument_types; /* an array of OIDs, from index 1, that further patterns are compared with */
    const char *absent;         /* the message in place of an empty list; $1 and $2 are the patterns */
    const char *footer;         /* as in Details; $1 is the pattern */
    bool uncounted;             /* the number of rows is not shown */
    const Details *details;     /* each row gets a table; `columns` are its OID, its title and more flags */
} Listing;

extern const Listing LISTINGS[]; /* up to one without a name; the first that fits a command applies */
extern const Details RELATION_DETAILS;
extern const char RELATION_SUMMARY[]; /* the `columns` for RELATION_DETAILS */

/* A text that is being built from templates. */
typedef struct Expansion {
    Shell *shell;
    const char *flags;
    const char *parameters[2];
    bool is_message; /* parameters are inserted as they are, not as SQL literals */
    StrBuf text;
} Expansion;

/* Expands a template with the flags and parameters of `e`, and appends the result to e->text. */
void template_append(Expansion *e, const char *template);
/* Runs e->text and empties it. False: an error was reported. A result has at least `columns_min` columns. */
bool template_run(Expansion *e, uint32_t columns_min, Table *out_result);

/* Appends conditions that each begin with AND. `pattern` may be NULL. False: it is invalid, which was reported. */
bool pattern_append(Expansion *e, const PatternTarget *target, const char *pattern);

/* Runs \sf or \sv, which print the definition of a function or a view. Returns false for any other command. */
bool describe_source(Shell *s, const char *command, Args *a);

#endif
