/*
 * catalog/objects/rule.h: the rules of users, which add actions to an INSERT, UPDATE or DELETE or take its place.
 *
 * A rule is a row of pg_rewrite beside those that hold the queries of views. Its condition and its actions are SQL
 * text, either bound or named (bind/stored/change.h).
 */
#ifndef RDB_CATALOG_RULE_H
#define RDB_CATALOG_RULE_H

#include "catalog/catalog.h"

/* Values of pg_rewrite.ev_type. */
enum { RULE_SELECT = '1', RULE_UPDATE = '2', RULE_INSERT = '3', RULE_DELETE = '4' };
#define RULE_NOTHING "<>"             /* in ev_qual and ev_action: there is none */
#define RULE_BOUND_MARK "/* BOUND */" /* begins both of them, unless they are named text */

typedef struct CatRule {
    Oid oid;
    const char *name;
    char event;
    char enabled; /* as that of a trigger */
    bool is_instead;
    const char *condition; /* NULL = none */
    const char *actions;   /* separated by semicolons; NULL = NOTHING */
} CatRule;

/* Returns whether the rule's texts are in the bound form. That is also true of a rule without any text. */
bool rule_is_bound(const CatRule *rule);

/* Reads a row of pg_rewrite; the texts are in `arena`. */
STATUS rule_of_row(Ctx *cx, Arena *arena, const HeapValue *row, CatRule *out_rule);
/*
 * Writes the rule's row of pg_rewrite, and sets io_rule->oid. If `replaced` has values, that row is overwritten and its
 * OID and enabled state are kept. The caller records the dependencies.
 */
STATUS catalog_store_rule(Ctx *cx, CatView *v, Oid relation, const CatRow *replaced, CatRule *io_rule);

/* Loads the relation's INSERT, UPDATE and DELETE rules into rel->rules, in `arena`. */
STATUS rules_load(Ctx *cx, CatView *v, Arena *arena, CatRelation *rel);

#endif
