/*
 * The functions of extensions that take only strings: no arguments may crash one. Bytes 0 and 1 pick the extension and the
 * function. The arguments follow, each but the last with a byte for its length; a bytea is taken as it is.
 */
#include "types/extensions/extension.h"
#include "types/extensions/pg_trgm/trigram.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* crypt is left out: a salt may ask for seconds of work. */
static bool is_fuzzed(const FnRow *fn)
{
    bool is = fn->language == 'i' && fn->kind == 'f' && !fn_gives_rows(fn) && strcmp(fn->name, "crypt") != 0;
    for (unsigned i = 0; i < fn->nargs; i++) {
        const TypeRow *type = type_by_oid(fn->args[i]);
        is = is && type->phys == P_STR && type->kind == 'b';
    }
    return is && fn->nargs > 0;
}

static Status read_argument(FnCtx *fx, const ValueType *t, Str bytes, Vector *out)
{
    StrView value;
    Trigrams trigrams;
    Status st = (t->oid == OID_BYTEA ? type_recv : type_in)(fx, t, bytes, fx->arena, &value);
    if (st == ST_OK && t->oid == OID_TEXT) { /* Only an index reads patterns in this way. */
        st = trigram_set_of_like(fx, bytes, &trigrams);
        for (bool is_last = false; st == ST_OK && !is_last;) {
            st = trigram_set_of_regex(fx, trigram_regex_alternative(&bytes, &is_last), &trigrams);
        }
    }
    return st != ST_OK ? st : vec_set_constant(out, &value) ? ST_OK : ST_OUT_OF_MEMORY;
}

static void call(FnCtx *fx, const Registry *registry, const FnRow *fn, Str input)
{
    ValueType types[FN_CALL_ARGS];
    Vector vectors[FN_CALL_ARGS + 1] = {{0}};
    const Vector *args[FN_CALL_ARGS];
    FnCall resolved;
    void *site = NULL;
    bool ok = true;
    for (unsigned i = 0; ok && i < fn->nargs; i++) {
        const size_t skipped = i + 1 < fn->nargs && input.len > 0;
        const size_t len = skipped > 0 && (uint8_t)input.p[0] < input.len ? (uint8_t)input.p[0] : input.len - skipped;
        types[i] = value_type_of(fn->args[i]);
        args[i] = &vectors[i];
        ok = vec_init(&vectors[i], P_STR, 1, fx->arena) &&
             read_argument(fx, &types[i], (Str){input.p + skipped, len}, &vectors[i]) == ST_OK;
        input = (Str){input.p + skipped + len, input.len - skipped - len};
    }
    fx->site = &site;
    fx->site_arena = fx->arena;
    if (ok && fn_resolve(registry, fn, types, fn->nargs, fn->rettype, fx->cx->err, &resolved) == ST_OK &&
        vec_init(&vectors[fn->nargs], (PhysType)resolved.result.phys, 1, fx->arena)) {
        if (fn_invoke(fx, &resolved, args, NULL, 1, &vectors[fn->nargs]) == ST_OK) {
            vec_check(&vectors[fn->nargs], 1);
        }
        fn_site_free(&resolved, &site);
    }
    fx->site = NULL;
    for (unsigned i = 0; i <= fn->nargs; i++) {
        vec_done(&vectors[i]);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const Extension *x = size >= 2 ? extensions[data[0] % extension_count] : NULL;
    if (x == NULL || data[1] >= x->n_functions || !is_fuzzed(&x->functions[data[1]])) {
        return 0;
    }
    Budget budget;
    Arena arena;
    Error err;
    Ctx cx;
    Registry registry;
    budget_init(&budget, "fuzz", NULL, 64 << 20, 0);
    arena_init(&arena, &budget, 4096);
    err_clear(&err);
    ctx_init(&cx, &err, &budget, &arena);
    if (registry_init(&registry, &budget, &err) == ST_OK) {
        FnCtx fx = {.cx = &cx, .arena = &arena, .facts = &session_facts_default};
        call(&fx, &registry, &x->functions[data[1]], (Str){(const char *)data + 2, size - 2});
        registry_done(&registry);
    }
    arena_done(&arena);
    budget_done(&budget);
    return 0;
}
