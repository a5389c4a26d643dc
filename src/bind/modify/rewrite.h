/*
 * bind/modify/rewrite.h: statements that become several: those whose target has rules, and changes of catalogs.
 *
 * Terms
 *   product  one of the statements that run in place of the written one
 *   path     names a product: the empty path is the statement itself, and each step leads to an action of a rule of the
 *            target so far
 *
 * Key idea: one binding gives one product, and tells the steps that lead on from it. The session walks that tree
 * (session/statement/rewritten.c). A product that an INSTEAD rule has replaced is bound as a query without rows, which
 * has its RETURNING columns and asks for its privileges.
 *
 * A change of a catalog is replaced too. Its one step leads to a query of the old rows and then the new ones, each with
 * all columns; an INSERT has no old row and a DELETE no new one.
 */
#ifndef RDB_BIND_MODIFY_REWRITE_H
#define RDB_BIND_MODIFY_REWRITE_H

#include "bind/bind.h"

enum { REWRITE_DEPTH_MAX = 32 };

/* One step of a path: an action of a rule. */
typedef struct RewriteStep {
    Oid rule;
    uint32_t action;
    bool is_instead;
} RewriteStep;

/* Names the product to bind, and receives what the binder finds out about it. */
typedef struct BindRewrite {
    RewriteStep path[REWRITE_DEPTH_MAX];
    uint32_t depth;
    bool is_replica;      /* by session_replication_role */
    bool is_checked_only; /* it is not to run, so the index of ON CONFLICT need not exist yet */
    /* What the binder says of the product: */
    AstTag command;
    bool has_rules;   /* its target has rules for the command, though they may not be enabled */
    bool is_replaced; /* it does nothing itself */
    Oid catalog;      /* that it changes; 0 = none */
    const RewriteStep *steps;
    uint32_t n_steps;
} BindRewrite;

#endif
