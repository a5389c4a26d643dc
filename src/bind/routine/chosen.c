/*
 * bind/routine/chosen.c: see chosen.h.
 */
#include "bind/routine/chosen.h"

#include "bind/routine/routine_int.h"
#include "catalog/upgrade/features.h"
#include "os/thread.h"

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

/* name.pg_catalog."#OID": the first part keeps the name that a column or a FROM item has from the call (target.c). */
static Status pin_name(Ctx *cx, Oid function, AstNames *io)
{
    const char *number = arena_printf(cx->arena, "#%u", function);
    Str *parts = ARENA_ARRAY(cx->arena, Str, 3);
    if (number == NULL || parts == NULL) {
        return ctx_nomem(cx, 3 * sizeof *parts);
    }
    parts[0] = io->items[io->count - 1];
    parts[1] = STR_LIT("pg_catalog");
    parts[2] = str_from(number);
    *io = (AstNames){parts, 3};
    return ST_OK;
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
    return feature_is_active(view->catalog, FEATURE_PINNED_CALLS)
               ? pin_name(cx, call->function, &io_call->name)
               : function_name(cx, view, call->function, &io_call->name);
}

/* ---- stars ---- */

typedef struct ChosenStar {
    BIND_VEC(AstNode *) columns;
    bool has_bare; /* it has columns of a join without an alias */
    bool stays;    /* one of its columns cannot be named */
} ChosenStar;

static Status add_reference(Binder *b, ChosenStar *star, const char *item, const char *column)
{
    const char *const parts[] = {item, column};
    AstColumnRef *ref = ARENA_NEW(b->cx->arena, AstColumnRef);
    Str *names = ARENA_ARRAY(b->cx->arena, Str, ARRAY_LEN(parts));
    uint32_t n = 0;
    if (ref == NULL || names == NULL) {
        return ctx_nomem(b->cx, sizeof *ref);
    }
    for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
        if (parts[i] != NULL) {
            const char *copy = arena_strdup(b->cx->arena, parts[i]);
            TRY(copy != NULL ? ST_OK : ctx_nomem(b->cx, CAT_NAME_MAX));
            names[n++] = (Str){copy, strlen(parts[i])};
        }
    }
    *ref = (AstColumnRef){.node = {AST_COLUMN_REF, -1}, .names = {names, n}, .star = column == NULL};
    return PUSH(b, &star->columns, &ref->node);
}

/* A join without an alias has no name, so its columns are named by the items that they come from. The merged ones of USING are bare. */
static Status add_joined(Binder *b, ChosenStar *star, const Targets *targets, uint32_t first, uint32_t at)
{
    const Target *t = &targets->v[at];
    const RangeItem *owner = t->expr->kind == EXPR_COLUMN ? b->owners.v[t->expr->u.column].item : NULL;
    bool is_unique = true;
    for (uint32_t i = first; i < targets->n; i++) {
        is_unique &= i == at || strcmp(targets->v[i].name, t->name) != 0;
    }
    star->stays |= !is_unique && (owner == NULL || owner->name == NULL);
    return add_reference(b, star, !is_unique && owner != NULL ? owner->name : NULL, t->name);
}

static bool has_unique_names(const Targets *targets, uint32_t from)
{
    bool has = true;
    for (uint32_t i = from; has && i < targets->n; i++) {
        for (uint32_t k = from; k < i; k++) {
            has &= strcmp(targets->v[i].name, targets->v[k].name) != 0;
        }
    }
    return has;
}

Status routine_note_star(Binder *b, const AstColumnRef *star, const RangeItem *item, const Targets *targets,
                         uint32_t first, uint32_t from)
{
    uint64_t note = 0;
    if (from == first || !u64map_get(b->env->chosen_calls, (uintptr_t)star, &note)) {
        note = (uintptr_t)ARENA_NEW(b->cx->arena, ChosenStar);
        if (note == 0 || !u64map_put(b->env->chosen_calls, (uintptr_t)star, note)) {
            return ctx_nomem(b->cx, sizeof(ChosenStar));
        }
    }
    ChosenStar *chosen = (ChosenStar *)(uintptr_t)note;
    /* A subquery keeps its columns by itself, and two columns of one name cannot be named. */
    if (item->name != NULL && item->rel == NULL && (item->rows != NULL || !has_unique_names(targets, from))) {
        chosen->stays |= chosen->has_bare;
        return add_reference(b, chosen, item->name, NULL);
    }
    /* A bare name might also be that of a later item's column. */
    chosen->stays |= chosen->has_bare;
    chosen->has_bare |= item->name == NULL;
    for (uint32_t i = from; i < targets->n; i++) {
        TRY(item->name != NULL ? add_reference(b, chosen, item->name, targets->v[i].name)
                               : add_joined(b, chosen, targets, first, i));
    }
    return ST_OK;
}

static const ChosenStar *star_of(const U64Map *chosen, const AstNode *item)
{
    const AstNode *value = item != NULL && item->tag == AST_RES_TARGET ? ((const AstResTarget *)item)->value : item;
    uint64_t note = 0;
    const bool is_noted = value != NULL && value->tag == AST_COLUMN_REF && u64map_get(chosen, (uintptr_t)value, &note);
    const ChosenStar *star = is_noted ? (const ChosenStar *)(uintptr_t)note : NULL;
    return star != NULL && !star->stays && star->columns.n > 0 ? star : NULL;
}

Status chosen_expand_stars(Ctx *cx, const U64Map *chosen, AstList *io_list)
{
    uint32_t n_columns = 0, n = 0;
    for (uint32_t i = 0; i < io_list->count; i++) {
        const ChosenStar *star = star_of(chosen, io_list->items[i]);
        n_columns += star != NULL ? star->columns.n : 0;
    }
    if (n_columns == 0) {
        return ST_OK;
    }
    AstNode **items = ARENA_ARRAY(cx->arena, AstNode *, io_list->count + n_columns);
    AstResTarget *targets = ARENA_ARRAY(cx->arena, AstResTarget, io_list->count + n_columns);
    if (items == NULL || targets == NULL) {
        return ctx_nomem(cx, n_columns * sizeof *targets);
    }
    for (uint32_t i = 0; i < io_list->count; i++) {
        AstNode *item = io_list->items[i];
        const ChosenStar *star = star_of(chosen, item);
        if (star == NULL) {
            items[n++] = item;
        }
        for (uint32_t k = 0; star != NULL && k < star->columns.n; k++, n++) {
            targets[n] = (AstResTarget){.node = {AST_RES_TARGET, -1}, .value = star->columns.v[k]};
            items[n] = item->tag == AST_RES_TARGET ? &targets[n].node : targets[n].value;
        }
    }
    *io_list = (AstList){items, n};
    return ST_OK;
}

/* ---- showing ---- */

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
