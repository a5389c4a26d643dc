/*
 * cli/replay/traits.h: what the tokens of a statement tell about its effects and about how far its answer is fixed.
 *
 * Tokens serve in place of a tree, because the statements may be of a newer PostgreSQL than our grammar. Names count
 * without their schemas, so a statement rather has a trait too many.
 */
#ifndef RDB_CLI_REPLAY_TRAITS_H
#define RDB_CLI_REPLAY_TRAITS_H

#include "cli/replay/wire.h"
#include "parse/scan.h"

typedef enum Trait {
    /* By the first words. */
    TRAIT_QUERY = 1 << 0,
    TRAIT_HAS_PLAN = 1 << 1,
    TRAIT_TRANSACTION = 1 << 2,
    TRAIT_SET = 1 << 3, /* a SET, RESET or DISCARD ALL that cannot lift the guards of a read-only replay */
    TRAIT_SET_LOCAL = 1 << 4,
    TRAIT_DEALLOCATES = 1 << 5,
    /* By clauses. */
    TRAIT_WRITES = 1 << 6, /* or locks rows */
    TRAIT_INSERTS = 1 << 7,
    TRAIT_JOINS = 1 << 8,
    TRAIT_LIMIT = 1 << 9, /* these two at the top level */
    TRAIT_OFFSET = 1 << 10,
    TRAIT_SHOWS_CLOCK = 1 << 11, /* outside of conditions */
    /* Also by the functions, views and tables that it names. */
    TRAIT_PICKS_ROWS = 1 << 12, /* ties or the order of a scan can decide which rows it takes */
    TRAIT_COLLECTS = 1 << 13,   /* string_agg and the like */
    TRAIT_CLOCK = 1 << 14,
    TRAIT_CATALOG = 1 << 15,
    TRAIT_VOLATILE = 1 << 16,
    TRAIT_RANDOM = 1 << 17,
    TRAIT_SEQUENCE = 1 << 18,
    TRAIT_DURATION = 1 << 19,       /* it turns times into numbers or other texts */
    TRAIT_DIVERGED = 1 << 20,       /* the replay may have written other rows on each server */
    TRAIT_INNER_LIMIT = 1 << 21,    /* LIMIT or OFFSET in a subquery of its own text */
    TRAIT_RANDOM_DEFAULT = 1 << 22, /* a table has one */
    TRAIT_RANDOM_ROWS = 1 << 23,    /* and the replay has inserted into it */
    TRAIT_USER_TABLE = 1 << 24,     /* of a NAME_OF_OID */
} Trait;

/* What a name stands for. Columns have TRAIT_RANDOM or TRAIT_SEQUENCE if a server makes their values. */
typedef enum NameUse { NAME_OF_FUNCTION, NAME_OF_RELATION, NAME_OF_COLUMN, NAME_OF_OID } NameUse;

typedef struct NameTraits {
    U64Map map;
    bool failed; /* for lack of memory */
} NameTraits;

/* Adds the built-in names, and those in a server's catalogs. */
STATUS traits_load(NameTraits *names, Client *c, bool is_source, Error *err);
/* Is it the OID of a table of users on the source? */
bool traits_is_user_table(const NameTraits *names, uint32_t oid);
unsigned traits_of_name(const NameTraits *names, NameUse use, Str name);
unsigned traits_of(const NameTraits *names, Str sql);
/* Gives the tables that the statement writes TRAIT_DIVERGED. */
void traits_note_diverged(NameTraits *names, Str sql);
/* Notes the columns and routines to which a statement that has run gives traits. */
void traits_note_effects(NameTraits *names, Str sql, unsigned traits);

/* A pass over tokens. */
typedef struct SqlWalk {
    Scanner scanner;
    ScanKind kind;
    Str text, last;
    int depth; /* a bracket itself counts as outside */
} SqlWalk;

SqlWalk sql_walk(Str sql);
bool sql_walk_next(SqlWalk *w);
Str sql_walk_peek(const SqlWalk *w);
Str sql_walk_name(const SqlWalk *w); /* without quotes; empty if the token is no name */

static inline bool sql_walk_is(const SqlWalk *w, const char *words)
{
    return is_word_in(w->text, words);
}

/* The clause of a query, and not the statement that reads a cursor. */
static inline bool sql_walk_is_fetch_first(const SqlWalk *w)
{
    return sql_walk_is(w, "fetch") && w->last.len > 0 && is_word_in(sql_walk_peek(w), "first next");
}

#endif
