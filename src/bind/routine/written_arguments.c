/*
 * bind/routine/written_arguments.c: see written_arguments.h.
 */
#include "bind/routine/written_arguments.h"

#include "bind/overload.h"
#include "types/user_fn.h"

static const char *name_of(const AstNode *argument)
{
    return argument->tag == AST_NAMED_ARG ? ((const AstNamedArg *)argument)->name.p : NULL;
}

/* A function without names in pg_proc stays positional, so that the definition also restores into PostgreSQL 15. */
static bool differs_from_bound(const AstFuncCall *written, const FnRow *fn, const Expr *call)
{
    const uint32_t n = written->args.count;
    const bool is_call_of_fn = (call->kind == EXPR_CALL || call->kind == EXPR_SET) && call->u.call->call.fn == fn;
    if (!is_call_of_fn || user_fn(fn) != NULL || fn->variadic != 0 || call->nargs != fn->nargs || n > call->nargs) {
        return false;
    }
    const bool has_names = n > 0 && name_of(written->args.items[n - 1]) != NULL;
    return has_names ? fn->arg_names != NULL : n < call->nargs;
}

Status routine_note_written_arguments(Binder *b, const AstFuncCall *written, const FnRow *fn, const Expr **io_call)
{
    if (!differs_from_bound(written, fn, *io_call)) {
        return ST_OK;
    }
    Arena *arena = b->c.b.arena;
    const uint32_t n = written->args.count;
    uint8_t *places = ARENA_ARRAY(arena, uint8_t, n + 1U);
    const char **names = ARENA_ARRAY(arena, const char *, n + 1U);
    ExprWrittenArguments *arguments = ARENA_NEW(arena, ExprWrittenArguments);
    ExprCall *call = arena_copy(arena, (*io_call)->u.call, sizeof *call);
    Expr *e = arena_copy(arena, *io_call, sizeof *e);
    if (places == NULL || names == NULL || arguments == NULL || call == NULL || e == NULL) {
        return ctx_nomem(b->cx, sizeof *call);
    }
    for (uint32_t i = 0; i < n; i++) {
        const char *name = name_of(written->args.items[i]);
        const int place = name != NULL ? overload_parameter_named(fn, name) : (int)i;
        ASSERT(place >= 0 && (uint32_t)place < e->nargs);
        places[i] = (uint8_t)place;
        names[i] = name != NULL ? arena_strndup(arena, name, strlen(name)) : NULL;
        if (name != NULL && names[i] == NULL) {
            return ctx_nomem(b->cx, strlen(name));
        }
    }
    *arguments = (ExprWrittenArguments){n, places, names};
    call->written = arguments;
    e->u.call = call;
    *io_call = e;
    return ST_OK;
}
