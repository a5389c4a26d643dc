/*
 * cli/replay/traits.h: classifies a statement by its syntax tree. A *trait* is a flag that describes an effect of the
 * statement, or a reason why its result may differ between two correct servers.
 *
 * Names are matched without their schemas, so a statement may get a trait that it does not have.
 */
#ifndef RDB_CLI_REPLAY_TRAITS_H
#define RDB_CLI_REPLAY_TRAITS_H

#include "cli/replay/sql_text.h"

typedef enum Trait {
    /* By the kind of statement. */
    TRAIT_QUERY = 1 << 0,
    TRAIT_HAS_PLAN = 1 << 1,
    TRAIT_TRANSACTION = 1 << 2,
    TRAIT_SET = 1 << 3, /* a SET, RESET or DISCARD ALL that cannot lift the guards of a read-only replay */
    TRAIT_SET_LOCAL = 1 << 4,
    TRAIT_DEALLOCATES = 1 << 5,
    /* By clauses. */
    TRAIT_WRITES = 1 << 6, /* it changes or locks rows */
    TRAIT_INSERTS = 1 << 7,
    TRAIT_JOINS = 1 << 8,
    TRAIT_LIMIT = 1 << 9, /* this and TRAIT_OFFSET count only at the top level */
    TRAIT_OFFSET = 1 << 10,
    TRAIT_SHOWS_CLOCK = 1 << 11, /* it reads the clock outside of conditions */
    /* Also by the functions, views and tables that it names. */
    TRAIT_PICKS_ROWS = 1 << 12, /* ties or the order of a scan can decide which rows it takes */
    TRAIT_COLLECTS = 1 << 13,   /* it has an aggregate that depends on the order of rows, such as string_agg */
    TRAIT_CLOCK = 1 << 14,
    TRAIT_CATALOG = 1 << 15,
    TRAIT_VOLATILE = 1 << 16,
    TRAIT_RANDOM = 1 << 17,
    TRAIT_SEQUENCE = 1 << 18,
    TRAIT_DURATION = 1 << 19,       /* it turns times into numbers or other texts */
    TRAIT_DIVERGED = 1 << 20,       /* the replay may have written other rows on each server */
    TRAIT_INNER_LIMIT = 1 << 21,    /* LIMIT or OFFSET in a subquery of its own text */
    TRAIT_RANDOM_DEFAULT = 1 << 22, /* a table has a column with a random default */
    TRAIT_RANDOM_ROWS = 1 << 23,    /* the replay has inserted random values into a table */
    TRAIT_USER_TABLE = 1 << 24,     /* only for a NAME_OF_OID: it is a user's table */
    /* For sending it. */
    TRAIT_UNPARSED = 1 << 25,   /* it does not parse, so it has only the traits of the words in it */
    TRAIT_BEGINS = 1 << 26,     /* BEGIN, START TRANSACTION or SAVEPOINT */
    TRAIT_BOUNDARY = 1 << 27,   /* it begins or ends a transaction, or rolls back a part of it */
    TRAIT_COPIES_IN = 1 << 28,  /* COPY FROM STDIN */
    TRAIT_PARAMETERS = 1 << 29, /* it has a parameter such as $1 */
    TRAIT_DEFINES = 1 << 30,    /* it creates a routine, view or table, or alters a table */
} Trait;

/*
 * The kind of object that a name stands for. A column has TRAIT_RANDOM or TRAIT_SEQUENCE if the server generates its
 * values.
 */
typedef enum NameUse { NAME_OF_FUNCTION, NAME_OF_RELATION, NAME_OF_COLUMN, NAME_OF_OID } NameUse;

/* The traits of functions, relations and columns, by name. */
typedef struct NameTraits {
    U64Map map;
    bool failed; /* for lack of memory */
} NameTraits;

/* Adds the traits of built-in names to `names`, and those of the objects in the catalogs of the server `c`. */
STATUS traits_load(NameTraits *names, Client *c, bool is_source, Error *err);

/* Returns whether `oid` belongs to a user's table on the source server. */
bool traits_is_user_table(const NameTraits *names, uint32_t oid);

/* Returns the Trait bits of a function, relation or column, or 0 if the name is unknown. */
unsigned traits_of_name(const NameTraits *names, NameUse use, Str name);

/* Returns the Trait bits of a text of any number of statements, from their clauses and from the names that they use. */
unsigned traits_of(const NameTraits *names, Str sql);

/* Returns the Trait bits of a part of a statement. */
unsigned traits_of_node(const NameTraits *names, AstNode *node);

/* Marks the tables that the statement writes with TRAIT_DIVERGED. */
void traits_note_diverged(NameTraits *names, Str sql);

/*
 * Updates `names` after a statement has run: adds the traits of the routines, views and tables that it defines, and
 * marks where it has stored random values.
 */
void traits_note_effects(NameTraits *names, Str sql, unsigned traits);

#endif
