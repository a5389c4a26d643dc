/*
 * contrib/language.c: the language C. No library is loaded: a declaration names one of an extension's `natives`.
 *
 * So such a function has all that a routine has: privileges, SET clauses, a column definition list, and a set that
 * spills to disk. A superuser may declare it again with another row type, as users of crosstab do.
 */
#include "contrib/contrib_int.h"

static const Contrib *const contribs[] = {
#define EXTENSION(name, first, blocks, parts) IF_##parts(&name##_contrib, )
#include "types/extensions/extensions.def"
#undef EXTENSION
};

static Oid type_of_letter(char letter)
{
    switch (letter) {
    case 't': return OID_TEXT;
    case 'i': return OID_INT4;
    case 'b': return OID_BOOL;
    case 'a': return OID_TEXT_ARRAY;
    case 'v': return OID_INT2VECTOR;
    default: return 0;
    }
}

static bool fits(const Native *native, const Routine *r)
{
    const char *letter = native->args;
    for (const RoutineParam *p = r->params; p < r->params + r->n_params; p++) {
        if (routine_mode_is_input(p->mode) && p->type.oid != type_of_letter(*letter++)) {
            return false;
        }
    }
    if (*letter == '>') {
        return r->kind == 'f' && !r->returns_set && r->result.oid == type_of_letter(letter[1]);
    }
    return *letter == '\0' && r->kind == 'f' && r->is_trigger == native->is_trigger && !r->is_event_trigger &&
           r->returns_set != native->is_trigger && r->result.oid == OID_RECORD;
}

static Status compile(Session *s, Routine *r)
{
    bool is_known = false;
    for (size_t i = 0; i < ARRAY_LEN(contribs); i++) {
        for (const Native *native = contribs[i]->natives; native != NULL && native->symbol != NULL; native++) {
            const bool has_symbol = str_eq(r->source, str_from(native->symbol));
            if (has_symbol && fits(native, r)) {
                r->compiled = (void *)(uintptr_t)native;
                return ST_OK;
            }
            is_known |= has_symbol;
        }
    }
    return is_known
               ? err_set(&s->error, ST_FEATURE_NOT_SUPPORTED, "this declaration of \"%s\" is not supported",
                         r->source.p)
               : err_set(&s->error, ST_UNDEFINED_FUNCTION, "there is no built-in function named \"%s\"", r->source.p);
}

Status native_refuse_no_columns(Session *s)
{
    return err_set(&s->error, ST_FEATURE_NOT_SUPPORTED,
                   "function returning record called in context that cannot accept type record");
}

static Status call_native(Session *s, RoutineCall *call)
{
    const Routine *r = call->routine;
    const Native *native = r->compiled;
    Frame *f = NULL;
    if (r->is_trigger && call->trigger == NULL) {
        return err_set(&s->error, ST_FEATURE_NOT_SUPPORTED, "trigger functions can only be called as triggers");
    }
    for (uint32_t i = 0; i < r->n_inputs; i++) {
        if (call->args[i].is_null) {
            return ST_OK;
        }
    }
    if (r->returns_set && r->n_columns == 0 && !native->checks_columns) {
        return native_refuse_no_columns(s);
    }
    TRY(frame_push(s, &(FrameOptions){.snapshot = FRAME_READ_ONLY}, &f));
    return frame_pop(f, native->run(s, f, call));
}

static void free_nothing(Session *s, Routine *r)
{
    (void)s, (void)r;
}

const Language C_LANGUAGE = {.name = "c", .compile = compile, .call = call_native, .free = free_nothing};
