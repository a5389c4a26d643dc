/*
 * bind/routine/chosen.h: keeps the calls of a statement that is stored as text on the functions that they meant when it was bound.
 *
 * The statement is bound with BindEnv.chosen_calls set, which notes each call of a user's function. chosen_pin then names the function by its
 * OID (lookup.c), so that no later overload takes its place. It also casts the arguments to the types of the parameters, which keeps the choice
 * in a dump, where the function has its name again. Each star is noted too, and replaced by its columns, so that none that is added later gets in.
 */
#ifndef RDB_BIND_ROUTINE_CHOSEN_H
#define RDB_BIND_ROUTINE_CHOSEN_H

#include "base/map.h"
#include "bind/bind.h"

/* Rewrites `io_call` if `chosen` has a note of it. *out_function is the function's OID then, and 0 otherwise. */
STATUS chosen_pin(Ctx *cx, CatView *view, const U64Map *chosen, AstFuncCall *io_call, Oid *out_function);
/* Replaces the noted stars in a list of targets or of expressions. */
STATUS chosen_expand_stars(Ctx *cx, const U64Map *chosen, AstList *io_list);
/* Gives all pinned calls in the tree the present names of their functions. */
STATUS chosen_unpin(Ctx *cx, CatView *view, AstNode *io_tree);

#endif
