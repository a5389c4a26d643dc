/*
 * bind/param_domains.h: the domains that a statement's parameters are first converted to.
 *
 * A parameter without a given type gets the base type of such a domain, and the statement checks its value. Clients are
 * told the domain, because typed drivers choose an encoder by it.
 */
#ifndef RDB_BIND_PARAM_DOMAINS_H
#define RDB_BIND_PARAM_DOMAINS_H

#include "bind/bind.h"

/*
 * Binds as bind_statement does. *out_domains has an entry for each parameter: the domain, or array of a domain, from
 * which its type was inferred, or 0. It lives in cx->arena, and is NULL if no parameter has one.
 */
STATUS bind_statement_with_domains(Ctx *cx, const BindEnv *env, AstNode *stmt, LogicalStatement **out,
                                   const Oid **out_domains);

#endif
