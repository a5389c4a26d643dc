/*
 * bind/stored/change.h: the stored text of rules, and of the statements in BEGIN ATOMIC bodies that change rows.
 *
 * Terms
 *   bound text  the stored form of views (query_text.h). It means the same under all settings and after all renames.
 *   named text  plain SQL with qualified names, which programs of format 4 and earlier read. They stored a statement as
 *               it was typed, with calls of users' functions as name.pg_catalog."#OID". Until FEATURE_BOUND_WRITES is
 *               active, this program writes named text too, but from the bound tree.
 */
#ifndef RDB_BIND_STORED_CHANGE_H
#define RDB_BIND_STORED_CHANGE_H

#include "bind/bind.h"
#include "catalog/objects/rule.h"

/*
 * Binds a statement that may change rows, and gives its stored text and dependencies, as bind_view does. `is_bound`
 * chooses bound text over named text. out->columns stays empty.
 */
STATUS bind_change(Ctx *cx, const BindEnv *env, AstNode *statement, bool is_bound, BindView *out);

/* Binds the parse tree of a stored view or condition again, and gives its text and dependencies as bind_view does. */
STATUS bind_query_again(Ctx *cx, const BindEnv *env, AstNode *query, BindView *out);

/* Returns whether the bound text contains a keyed list (function_columns.h). */
bool bind_has_keyed_list(const char *text);

/* Returns the command that fires the rule: INSERT, UPDATE or DELETE. */
static inline AstCommand bind_rule_command(const CatRule *rule)
{
    return rule->event == RULE_INSERT ? AST_CMD_INSERT : rule->event == RULE_UPDATE ? AST_CMD_UPDATE : AST_CMD_DELETE;
}

typedef struct RulePart {
    const AstRuleStmt *rule;
    AstNode *action; /* NULL: the condition */
    bool was_named;  /* the tree is of named text, not a client's */
    bool was_bound;  /* or of bound text */
} RulePart;

/* Binds the condition or one action of a rule, and gives its stored text and dependencies as bind_change does. */
STATUS bind_rule_part(Ctx *cx, const BindEnv *env, const RulePart *part, bool is_bound, BindView *out);
/* Appends what pg_get_ruledef shows of a rule behind the name of its relation. */
STATUS bind_rule_shown(Ctx *cx, const BindEnv *env, Oid relation, const CatRule *rule, bool pretty, StrBuf *out);

/* Returns whether this statement of a stored body is in named text. */
bool bind_is_named_change(const AstNode *statement);

/*
 * Returns all named text of an object as a C string in cx->arena. It is empty unless the object is a routine or a rule
 * that has some.
 */
STATUS bind_named_text_of(Ctx *cx, CatView *view, CatAddress object, const char **out_text);

/* Appends named text as a client could send it, with function names in place of OIDs. */
STATUS bind_named_shown(Ctx *cx, CatView *view, Str text, StrBuf *out);

#endif
