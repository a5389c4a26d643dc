/*
 * bind/routine/chosen.c: see chosen.h.
 */
#include "bind/routine/chosen.h"

#include "bind/routine/routine_int.h"
#include "catalog/upgrade/upgrade.h"
#include "os/thread.h"

/* Earlier programs would show the OID in place of the name. */
enum { FORMAT_WITH_PINNED_CALLS = 4 };

typedef struct ChosenCall {
    Oid function;
    Oid casts[]; /* for each written argument, the type of its parameter; 0 = it has that type already */
} ChosenCall;

static Oid parameter_type(const UserFn *u, const CallArgs *call, bool spread, uint32_t argument)
{
    if (spread && argument + 1 >= u->row.nargs) {
        return u->row.variadic;
    }
    const char *name = call->names[argument];
    const int place = name != NULL ? overload_parameter_named(&u->row, name) : (int)argument;
    ASSERT(place >= 0 && place < (int)u->row.nargs);
    return type_declared(&u->args[place].type);
}

Status routine_note_chosen(Binder *b, const AstFuncCall *e, const CallArgs *call, const Overload *o)
{
    const UserFn *u = user_fn(o->fn);
    if (u == NULL || b->stored > 0) {
        return ST_OK;
    }
    const size_t bytes = sizeof(ChosenCall) + e->args.count * sizeof(Oid);
    ChosenCall *chosen = arena_alloc(b->cx->arena, bytes);
    if (chosen == NULL || !u64map_put(b->env->chosen_calls, (uintptr_t)e, (uintptr_t)chosen)) {
        return ctx_nomem(b->cx, bytes);
    }
    chosen->function = u->row.oid;
    for (uint32_t i = 0; i < e->args.count; i++) {
        const Oid type = i < call->n ? parameter_type(u, call, o->spread, i) : 0;
        chosen->casts[i] = type != 0 && type != type_declared(&call->args[i]->type) ? type : 0;
    }
    return ST_OK;
}

static Status qualified_name(Ctx *cx, CatView *view, Oid schema, const char *name, AstNames *out)
{
    CatObject in = {0};
    TRY(catalog_object(cx, view, CAT_SCHEMA, schema, &in));
    const char *first = arena_strdup(cx->arena, in.name), *last = name != NULL ? arena_strdup(cx->arena, name) : NULL;
    Str *parts = ARENA_ARRAY(cx->arena, Str, 2);
    if (first == NULL || last == NULL || parts == NULL) {
        return ctx_nomem(cx, 2 * sizeof *parts);
    }
    parts[0] = str_from(first);
    parts[1] = str_from(last);
    *out = (AstNames){parts, 2};
    return ST_OK;
}

static Status function_name(Ctx *cx, CatView *view, Oid function, AstNames *out)
{
    const FnRow *fn = NULL;
    TRY(catalog_routine(cx, view, function, &fn));
    return user_fn(fn) != NULL
               ? qualified_name(cx, view, user_fn(fn)->schema, fn->name, out)
               : err_set(cx->err, ST_UNDEFINED_FUNCTION, "function with OID %u does not exist", function);
}

static Status cast_argument(Ctx *cx, CatView *view, Oid to, AstNode **io)
{
    CatObject type = {0};
    TRY(catalog_object(cx, view, CAT_TYPE, to, &type));
    if (type.oid == 0 || type.kind == 'p') {
        return ST_OK; /* nothing is cast to a pseudo-type */
    }
    AstNode **value = (*io)->tag == AST_NAMED_ARG ? &((AstNamedArg *)*io)->arg : io;
    AstTypeName *name = ARENA_NEW(cx->arena, AstTypeName);
    AstTypeCast *cast = ARENA_NEW(cx->arena, AstTypeCast);
    if (name == NULL || cast == NULL) {
        return ctx_nomem(cx, sizeof *cast);
    }
    *name = (AstTypeName){.node = {AST_TYPE_NAME, -1}};
    *cast = (AstTypeCast){.node = {AST_TYPE_CAST, -1}, .arg = *value, .type = name};
    *value = &cast->node;
    return qualified_name(cx, view, type.schema, type.name, &name->names);
}

Status chosen_pin(Ctx *cx, CatView *view, const U64Map *chosen, AstFuncCall *io_call, Oid *out_function)
{
    uint64_t note = 0;
    *out_function = 0;
    if (!u64map_get(chosen, (uintptr_t)io_call, &note)) {
        return ST_OK;
    }
    const ChosenCall *call = (const ChosenCall *)(uintptr_t)note;
    for (uint32_t i = 0; i < io_call->args.count; i++) {
        TRY(call->casts[i] != 0 ? cast_argument(cx, view, call->casts[i], &io_call->args.items[i]) : ST_OK);
    }
    *out_function = call->function;
    return catalog_active_format(view->catalog) >= FORMAT_WITH_PINNED_CALLS
               ? qualified_name(cx, view, OID_PG_CATALOG, arena_printf(cx->arena, "#%u", call->function),
                                &io_call->name)
               : function_name(cx, view, call->function, &io_call->name);
}

typedef struct Unpinning {
    Ctx *cx;
    CatView *view;
} Unpinning;

static Status unpin(void *arg, AstNode *node)
{
    const Unpinning *u = arg;
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(u->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    AstNames *name = node->tag == AST_FUNC_CALL ? &((AstFuncCall *)node)->name : NULL;
    const Oid function = name != NULL ? routine_stored_function(name) : 0;
    TRY(function != 0 ? function_name(u->cx, u->view, function, name) : ST_OK);
    return ast_each_child(node, unpin, arg);
}

Status chosen_unpin(Ctx *cx, CatView *view, AstNode *io_tree)
{
    return unpin(&(Unpinning){cx, view}, io_tree);
}
