/*
 * incremental/projection/function_stamp.c: a hash of the users' functions on which a projection's rows depend (J3).
 *
 * The catalog does not know what a body in quotes calls. So such a body is scanned for calls and operators, and all
 * users' functions with these names count, in turn with what they call. One too many costs only a needless rebuild.
 */
#include "base/rng.h"
#include "catalog/objects/routine.h"
#include "incremental/projection/projection_int.h"
#include "parse/scan.h"

typedef struct Callees {
    Session *session;
    U64Map seen;
    VEC(Oid) pending;
} Callees;

static Status add_callee(Callees *c, Oid function)
{
    uint64_t unused = 0;
    if (function < OID_FIRST_NORMAL || u64map_get(&c->seen, function, &unused)) {
        return ST_OK;
    }
    return u64map_put(&c->seen, function, 0) && VEC_PUSH(&c->pending, function)
               ? ST_OK
               : ctx_nomem(&c->session->cx, sizeof function);
}

/* Returns 0 for a built-in operator. */
static Oid function_of(const OperRow *oper)
{
    const UserOperator *own = user_operator(oper);
    return own != NULL ? own->function->oid : 0;
}

/* Returns the name that an identifier stands for, in `buffer`. */
static Str name_of(Str identifier, char buffer[CAT_NAME_MAX + 1])
{
    const bool is_quoted = identifier.p[0] == '"';
    size_t len = 0;
    for (size_t i = is_quoted; i < identifier.len - is_quoted && len <= CAT_NAME_MAX; i++) {
        const char c = identifier.p[i];
        buffer[len++] = !is_quoted && c >= 'A' && c <= 'Z' ? (char)(c - 'A' + 'a') : c;
        i += is_quoted && c == '"';
    }
    return (Str){buffer, utf8_clip(buffer, len, CAT_NAME_MAX)};
}

static Status add_named(Callees *c, Oid schema, Str name, bool is_operator)
{
    Session *s = c->session;
    CatCandidates found = {0};
    TRY((is_operator ? catalog_operators_named : catalog_routines_named)(&s->cx, &s->view, schema, name, &found));
    for (uint32_t i = 0; i < found.n; i++) {
        TRY(add_callee(c, is_operator ? function_of(found.v[i].oper) : found.v[i].fn->oid));
    }
    return ST_OK;
}

/* A name is looked up in all schemas if it is qualified, or if the function may have its own search path. */
static Status scan_body(Callees *c, Str body, bool has_settings)
{
    char buffer[CAT_NAME_MAX + 1];
    Scanner scanner = scan_begin(body.p, body.len);
    Str previous = {0}, identifier = {0};
    Oid identifiers_schema = 0;
    for (ScanToken t = scan_next(&scanner); t.kind != SCAN_END; t = scan_next(&scanner)) {
        const Str text = {body.p + t.begin, t.len};
        const Oid schema = has_settings || str_eq(previous, STR_LIT(".")) ? ANY_SCHEMA : 0;
        if (identifier.len > 0 && str_eq(text, STR_LIT("("))) {
            TRY(add_named(c, identifiers_schema, name_of(identifier, buffer), false));
        } else if (t.kind == SCAN_OPERATOR && text.len <= CAT_NAME_MAX && strchr("()[],;.:", text.p[0]) == NULL) {
            TRY(add_named(c, schema, text, true));
        }
        identifier = t.kind == SCAN_IDENT || t.kind == SCAN_QUOTED_IDENT ? text : (Str){0};
        identifiers_schema = schema;
        previous = text;
    }
    return ST_OK;
}

/* For a body in the SQL standard's form, which is stored with its names resolved. */
static Status add_dependencies(Callees *c, Oid function)
{
    Session *s = c->session;
    const Oid functions = cat_table_defs[CAT_pg_proc].oid, operators = cat_table_defs[CAT_pg_operator].oid;
    CatDependency *on = NULL;
    uint32_t n = 0;
    TRY(catalog_dependencies(&s->cx, &s->view, (CatAddress){functions, function, 0}, &on, &n));
    for (uint32_t i = 0; i < n; i++) {
        const CatAddress used = on[i].object;
        const OperRow *oper = NULL;
        if (used.class_id == operators) {
            TRY(catalog_operator(&s->cx, &s->view, used.oid, &oper));
        }
        TRY(add_callee(c, oper != NULL ? function_of(oper) : used.class_id == functions ? used.oid : 0));
    }
    return ST_OK;
}

/* Mixes the function's definition into the hash, and notes what it may call. */
static Status hash_definition(Callees *c, Oid function, uint64_t *io_hash)
{
    static const unsigned texts[] = {pg_proc_prosrc, pg_proc_prosqlbody, pg_proc_proconfig};
    Session *s = c->session;
    const HeapValue key = cat_oid(function);
    CatRow row = {0};
    TRY(cat_find_one(&s->cx, &s->view, pg_proc_oid_index, &key, 1, &row));
    if (row.values == NULL) {
        return ST_OK;
    }
    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        const HeapValue *value = &row.values[texts[i]];
        const Str text = value->state == HEAP_PRESENT ? cat_get_str(value) : (Str){0};
        for (size_t at = 0; at < text.len; at++) {
            *io_hash = mix64(*io_hash ^ (uint8_t)text.p[at]);
        }
        *io_hash = mix64(*io_hash + 1);
    }
    *io_hash = mix64(*io_hash ^ row.values[pg_proc_proisstrict].u8);
    return row.values[pg_proc_prosqlbody].state == HEAP_PRESENT
               ? add_dependencies(c, function)
               : scan_body(c, cat_get_str(&row.values[pg_proc_prosrc]),
                           row.values[pg_proc_proconfig].state == HEAP_PRESENT);
}

/* The hashes of the callees are added up, so the order in which they are found does not matter. */
static Status hash_with_callees(Callees *c, Oid function, uint64_t *io_hash)
{
    Ctx *cx = &c->session->cx;
    TRY(u64map_put(&c->seen, function, 0) ? hash_definition(c, function, io_hash) : ctx_nomem(cx, sizeof function));
    while (c->pending.n > 0) {
        const Oid callee = c->pending.v[--c->pending.n];
        uint64_t hash = callee;
        TRY(ctx_poll(cx));
        TRY(hash_definition(c, callee, &hash));
        *io_hash += hash;
    }
    return ST_OK;
}

Status function_stamp(Session *s, Oid function, uint64_t *io_hash)
{
    Callees callees = {.session = s, .pending = {.budget = &s->budget}};
    u64map_init(&callees.seen, &s->budget);
    const Status st = hash_with_callees(&callees, function, io_hash);
    u64map_done(&callees.seen);
    VEC_DONE(&callees.pending);
    return st;
}
