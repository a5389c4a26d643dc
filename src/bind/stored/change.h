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

/* As bind_view, for a statement that may change rows. out->columns stays empty. */
STATUS bind_change(Ctx *cx, const BindEnv *env, AstNode *statement, bool is_bound, BindView *out);

/* As bind_view, for the tree of a stored view or condition. */
STATUS bind_query_again(Ctx *cx, const BindEnv *env, AstNode *query, BindView *out);
/* Does the bound text have a keyed list (function_columns.h)? */
bool bind_has_keyed_list(const char *text);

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
/* The same for a part of a rule. */
STATUS bind_rule_part(Ctx *cx, const BindEnv *env, const RulePart *part, bool is_bound, BindView *out);
/* Appends what pg_get_ruledef shows of a rule behind the name of its relation. */
STATUS bind_rule_shown(Ctx *cx, const BindEnv *env, Oid relation, const CatRule *rule, bool pretty, StrBuf *out);

/* Is this statement of a stored body in named text? */
bool bind_is_named_change(const AstNode *statement);
/* All named text of an object, in cx->arena with a zero byte. It is empty unless that is a routine or a rule with some. */
STATUS bind_named_text_of(Ctx *cx, CatView *view, CatAddress object, const char **out_text);
/* Appends named text as a client could send it. */
STATUS bind_named_shown(Ctx *cx, CatView *view, Str text, StrBuf *out);

#endif
