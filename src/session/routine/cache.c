/*
 * session/routine/cache.c: loading and compiling routines, once for each combination of actual types (routine.h).
 *
 * The cache holds for one generation of the session (session/invalidation.h).
 */
#include "base/rng.h"
#include "bind/routine/routine.h"
#include "catalog/objects/routine.h"
#include "session/routine/routine_int.h"
#include "types/earlier_results.h"
#include "types/range/range.h"

enum { ROUTINE_ARENA_BYTES = 4096 };

/* ---- life ---- */

void routine_release(Session *s, CachedRoutine *r)
{
    if (r == NULL || --r->references > 0) {
        return;
    }
    if (r->language != NULL) {
        r->language->free(s, &r->routine);
    }
    arena_done(&r->arena);
    mem_free(&s->budget, r, sizeof *r);
}

void routines_init(Session *s)
{
    u64map_init(&s->own->routines.cached, &s->budget);
    u64map_init(&s->own->routines.is_protected, &s->budget);
    u64map_init(&s->own->routines.authors, &s->budget);
    u64map_init(&s->own->routines.names_ctid, &s->budget);
}

void routines_forget(Session *s)
{
    U64Map *cached = &s->own->routines.cached;
    size_t cursor = 0;
    uint64_t key = 0, routine = 0;
    while (u64map_next(cached, &cursor, &key, &routine)) {
        routine_release(s, (CachedRoutine *)(uintptr_t)routine);
    }
    u64map_clear(cached);
    u64map_clear(&s->own->routines.is_protected);
    u64map_clear(&s->own->routines.authors);
    u64map_clear(&s->own->routines.names_ctid);
}

void routines_done(Session *s)
{
    routines_forget(s);
    u64map_done(&s->own->routines.cached);
    u64map_done(&s->own->routines.is_protected);
    u64map_done(&s->own->routines.authors);
    u64map_done(&s->own->routines.names_ctid);
}

void routines_forget_if_stale(Session *s)
{
    RoutineCache *cache = &s->own->routines;
    const uint64_t generation = session_generation(s);
    if (UNLIKELY(cache->is_stale || cache->generation != generation)) {
        routines_forget(s);
        cache->is_stale = false;
        cache->generation = generation;
    }
}

/* ---- loading ---- */

static Status find_row(Session *s, Oid oid, CatRow *out)
{
    const HeapValue key = cat_oid(oid);
    TRY(cat_find_one(&s->cx, &s->view, pg_proc_oid_index, &key, 1, out));
    return out->values != NULL ? ST_OK
                               : err_set(&s->error, ST_UNDEFINED_FUNCTION, "function with OID %u does not exist", oid);
}

/* Tells whether a row of pg_language has the call handler of a built-in language. */
static Status has_handler_of(Session *s, const HeapValue *row, const Language *language, bool *out_has)
{
    const HeapValue key = cat_text(language->name);
    CatRow built_in;
    TRY(cat_find_one(&s->cx, &s->view, pg_language_name_index, &key, 1, &built_in));
    *out_has = built_in.values != NULL &&
               cat_get_oid(&built_in.values[pg_language_lanplcallfoid]) == cat_get_oid(&row[pg_language_lanplcallfoid]);
    return ST_OK;
}

static Status find_language(Session *s, Oid oid, const Language **out)
{
    const HeapValue key = cat_oid(oid);
    const Language *const *language = s->engine->languages;
    CatRow row;
    if (oid == OID_LANGUAGE_SQL) {
        *out = &SQL_LANGUAGE;
        return ST_OK;
    }
    TRY(cat_find_one(&s->cx, &s->view, pg_language_oid_index, &key, 1, &row));
    const Str name = row.values != NULL ? cat_get_str(&row.values[pg_language_lanname]) : STR_LIT("?");
    for (; row.values != NULL && language != NULL && *language != NULL; language++) {
        bool is_it = str_eq(name, str_from((*language)->name));
        if (!is_it) {
            TRY(has_handler_of(s, row.values, *language, &is_it));
        }
        if (is_it) {
            *out = *language;
            return ST_OK;
        }
    }
    return err_set(&s->error, ST_FEATURE_NOT_SUPPORTED, "a function of language %.*s is not supported here",
                   (int)name.len, name.p);
}

/* Returns a concrete type in place of a polymorphic one, for validation, which has no arguments. */
static ValueType stand_in(const ValueType *declared)
{
    enum { OID_INT4RANGE_TYPE = 3904, OID_INT4MULTIRANGE_TYPE = 4451 };
    switch (declared->oid) {
    case OID_ANYARRAY:
    case OID_ANYCOMPATIBLEARRAY: return value_type_of(OID_INT4_ARRAY);
    case OID_ANYRANGE:
    case OID_ANYCOMPATIBLERANGE: return value_type_of(OID_INT4RANGE_TYPE);
    case OID_ANYMULTIRANGE:
    case OID_ANYCOMPATIBLEMULTIRANGE: return value_type_of(OID_INT4MULTIRANGE_TYPE);
    default: return bind_is_polymorphic(declared->oid) ? value_type_of(OID_INT4) : *declared;
    }
}

/* Sets the routine's parameters and result type, from its declaration and the call's actual types. */
static Status take_params(Session *s, const UserFn *declared, const UserFn *call, Routine *io)
{
    RoutineParam *params = arena_copy(io->arena, declared->params, declared->n_params * sizeof *params);
    if (params == NULL) {
        return ctx_nomem(&s->cx, declared->n_params * sizeof *params);
    }
    for (uint32_t i = 0; i < declared->n_params; i++) {
        io->is_polymorphic |= bind_is_polymorphic(params[i].type.oid);
        params[i].type = call != NULL ? call->params[i].type : stand_in(&params[i].type);
        if (!io->has_sql_body) { /* That was bound when it was created. */
            routine_collate(io, &params[i].type);
        }
        io->n_inputs += routine_mode_is_input(params[i].mode);
        io->n_outputs += routine_mode_is_output(params[i].mode);
    }
    io->params = params;
    io->n_params = declared->n_params;
    io->result = io->is_trigger ? value_type_of(io->is_event_trigger ? OID_VOID : OID_RECORD)
                 : call != NULL ? call->result
                                : stand_in(&declared->result);
    return ST_OK;
}

static Status take_outputs(Session *s, Routine *io)
{
    ValueType *types = ARENA_ARRAY(io->arena, ValueType, io->n_outputs);
    const char **names = ARENA_ARRAY(io->arena, const char *, io->n_outputs);
    if (types == NULL || names == NULL) {
        return ctx_nomem(&s->cx, io->n_outputs * sizeof *types);
    }
    for (const RoutineParam *p = io->params; p < io->params + io->n_params; p++) {
        const uint32_t at = io->n_columns;
        if (routine_mode_is_output(p->mode)) {
            types[at] = p->type;
            names[at] = p->name != NULL ? p->name : arena_printf(io->arena, "column%u", ++io->n_columns);
            TRY(names[at] != NULL ? ST_OK : ctx_nomem(&s->cx, CAT_NAME_MAX));
            io->n_columns = at + 1;
        }
    }
    io->column_types = types;
    io->column_names = names;
    return ST_OK;
}

static Status take_definition_list(Session *s, const RecordFields *list, Routine *io)
{
    const char **names = ARENA_ARRAY(io->arena, const char *, list->n);
    io->column_types = arena_copy(io->arena, list->types, list->n * sizeof *list->types);
    if (names == NULL || io->column_types == NULL) {
        return ctx_nomem(&s->cx, list->n * sizeof *list->types);
    }
    for (uint32_t i = 0; i < list->n; i++) {
        names[i] = arena_strdup(io->arena, list->names[i]);
        TRY(names[i] != NULL ? ST_OK : ctx_nomem(&s->cx, CAT_NAME_MAX));
    }
    io->column_names = names;
    io->n_columns = list->n;
    return ST_OK;
}

static Status take_columns(Session *s, const UserFn *call, Routine *io)
{
    CatComposite type;
    if (io->n_outputs > 1 || (io->kind == 'p' && io->n_outputs > 0)) {
        return take_outputs(s, io);
    }
    if (!type_is_composite(&io->result)) {
        return call != NULL && call->columns.n > 0 ? take_definition_list(s, &call->columns, io) : ST_OK;
    }
    TRY(catalog_composite(&s->cx, &s->view, io->arena, io->result.domain, &type));
    io->column_types = type.types;
    io->column_names = type.names;
    io->n_columns = type.n;
    return ST_OK;
}

static Status take_signature(Session *s, Routine *io)
{
    FnCtx fx = {.cx = &s->cx, .arena = io->arena, .facts = &s->facts};
    StrBuf text;
    bool found = false;
    strbuf_init(&text, &s->budget);
    Status st = s->facts.names->reg_out(s->facts.names->arg, &fx, OID_REGPROCEDURE, io->oid, &text, &found);
    io->signature = st == ST_OK && found && !text.failed ? arena_strndup(io->arena, text.p, text.len) : io->name;
    strbuf_done(&text);
    return st == ST_OK && io->signature == NULL ? ctx_nomem(&s->cx, CAT_NAME_MAX) : st;
}

static Status compile(Session *s, const CachedRoutine *r, void *routine)
{
    Arena *outer = s->cx.arena;
    s->cx.arena = r->routine.arena;
    const Status st = r->language->compile(s, routine);
    s->cx.arena = outer;
    return st;
}

/*
 * Fills the routine from its row of pg_proc and the call's actual types, and compiles it. cx->arena is the routine's
 * arena.
 */
static Status load(Session *s, const UserFn *call, CachedRoutine *r)
{
    Routine *to = &r->routine;
    const UserFn *declared = NULL;
    CatRow row;
    catalog_note_relation_read(&s->view, to->trigger_table);
    TRY(find_row(s, to->oid, &row));
    TRY(catalog_routine_of_row(&s->cx, &s->view, row.values, &declared));
    to->schema = declared->schema;
    to->owner = declared->owner;
    to->name = declared->row.name;
    to->kind = declared->row.kind;
    to->volatility = (call != NULL ? call : declared)->row.volatility;
    to->returns_set = (declared->row.flags & FN_RETSET) != 0;
    to->is_event_trigger = declared->result.oid == OID_EVENT_TRIGGER;
    to->is_trigger = declared->result.oid == OID_TRIGGER || to->is_event_trigger;
    to->has_sql_body = row.values[pg_proc_prosqlbody].state == HEAP_PRESENT;
    const Str source = cat_get_str(&row.values[to->has_sql_body ? pg_proc_prosqlbody : pg_proc_prosrc]);
    to->source = (Str){arena_strndup(to->arena, source.p, source.len), source.len};
    TRY(to->source.p != NULL ? take_params(s, declared, call, to) : ctx_nomem(&s->cx, source.len));
    TRY(take_columns(s, call, to));
    r->is_kept = to->owner != cat_get_oid(&row.values[pg_proc_proowner]);
    r->is_definer = row.values[pg_proc_prosecdef].u8 != 0 && !to->is_validation;
    TRY(catalog_text_array(&s->cx, &row.values[pg_proc_proconfig], &r->settings, &r->n_settings));
    TRY(find_language(s, cat_get_oid(&row.values[pg_proc_prolang]), &r->language));
    to->signature = to->name;
    if (r->language != &SQL_LANGUAGE && !to->is_validation) { /* no other error shows it */
        TRY(take_signature(s, to));
    }
    return routine_in_context(s, r, compile, to);
}

/*
 * Allocates, loads and compiles a routine, with one reference. The frame puts the session's own search path in force,
 * and brings it up to date.
 */
static Status routine_new(Session *s, const Routine *wanted, const UserFn *call, CachedRoutine **out)
{
    Frame *frame = NULL;
    CachedRoutine *r = mem_alloc0(&s->budget, sizeof *r);
    if (r == NULL) {
        return ctx_nomem(&s->cx, sizeof *r);
    }
    arena_init(&r->arena, &s->budget, ROUTINE_ARENA_BYTES);
    r->references = 1;
    r->routine = *wanted;
    r->routine.arena = &r->arena;
    Status st = frame_push(s, &(FrameOptions){.snapshot = FRAME_READ_ONLY}, &frame);
    if (st == ST_OK) {
        st = session_prepare(s);
        s->cx.arena = &r->arena;
        st = frame_pop(frame, st == ST_OK ? load(s, call, r) : st);
    }
    if (st != ST_OK) {
        routine_release(s, r);
        return st;
    }
    *out = r;
    return ST_OK;
}

Status routine_validate(Session *s, Oid oid)
{
    CachedRoutine *r = NULL;
    TRY(routine_new(s, &(Routine){.oid = oid, .is_validation = true}, NULL, &r));
    routine_release(s, r);
    return ST_OK;
}

/* ---- finding ---- */

/*
 * Returns the collation of the call's arguments, or 0 if they have none or disagree. The binder has given it to all
 * arguments that take one.
 */
static Oid collation_of(const UserFn *call)
{
    Oid collation = 0;
    for (uint32_t i = 0; call != NULL && wanted_results != RESULTS_BEFORE_6 && i < call->row.nargs; i++) {
        const Oid own = call->args[i].type.collation;
        if (own != 0 && collation != 0 && own != collation) {
            return 0;
        }
        if (own != 0) {
            collation = own;
        }
    }
    return collation;
}

static uint64_t key_of(Oid oid, const UserFn *call, Oid table, Oid collation)
{
    uint64_t key = ((uint64_t)oid << 32 | table) ^ mix64((uint64_t)collation << 2 | wanted_results);
    key += call != NULL ? (uint8_t)call->row.volatility : 0;
    for (uint32_t i = 0; call != NULL && i < call->n_params + call->columns.n; i++) {
        key = key * 1000003 +
              type_declared(i < call->n_params ? &call->params[i].type : &call->columns.types[i - call->n_params]);
    }
    return mix64(key) >> 1;
}

static bool is_same_type(const ValueType *a, const ValueType *b)
{
    return a->oid == b->oid && a->domain == b->domain && a->typmod == b->typmod;
}

static bool is_for(const Routine *r, Oid oid, const UserFn *call, Oid table, Oid collation)
{
    bool same = r->oid == oid && r->trigger_table == table && r->collation == collation && r->results == wanted_results;
    if (!same || call == NULL) {
        return same;
    }
    same = r->volatility == call->row.volatility;
    for (uint32_t i = 0; same && i < call->n_params; i++) {
        same = is_same_type(&r->params[i].type, &call->params[i].type);
    }
    if (r->n_outputs > 0 || type_is_composite(&r->result)) {
        return same;
    }
    same &= r->n_columns == call->columns.n;
    for (uint32_t i = 0; same && i < r->n_columns; i++) {
        same = is_same_type(&r->column_types[i], &call->columns.types[i]) &&
               strcmp(r->column_names[i], call->columns.names[i]) == 0;
    }
    return same;
}

Status routine_get(Session *s, Oid oid, const UserFn *call, Oid table, CachedRoutine **out)
{
    U64Map *cached = &s->own->routines.cached;
    const Oid collation = collation_of(call);
    const uint64_t key = key_of(oid, call, table, collation);
    uint64_t found = 0;
    routines_forget_if_stale(s);
    CachedRoutine *r = u64map_get(cached, key, &found) ? (CachedRoutine *)(uintptr_t)found : NULL;
    if (r != NULL && is_for(&r->routine, oid, call, table, collation)) {
        r->references++;
        *out = r;
        return ST_OK;
    }
    const uint64_t generation = s->own->routines.generation;
    const Routine wanted = {.oid = oid, .trigger_table = table, .collation = collation, .results = wanted_results};
    TRY(routine_new(s, &wanted, call, &r));
    ASSERT(r != NULL);
    if (u64map_remove(cached, key, &found)) {
        routine_release(s, (CachedRoutine *)(uintptr_t)found);
    }
    /* It serves this call alone if a new generation has forgotten some of its reads, or without memory. */
    r->references += generation == s->own->reads.generation && u64map_put(cached, key, (uintptr_t)r);
    *out = r;
    return ST_OK;
}

Status routine_may_execute(Session *s, CachedRoutine *r)
{
    CatRow row;
    if (LIKELY(r->allowed_role == s->view.role)) {
        return ST_OK;
    }
    const ArenaMark mark = arena_mark(s->cx.arena);
    CatReadSet *outer = session_record_reads(s);
    Status st = find_row(s, r->routine.oid, &row);
    if (st == ST_OK) {
        st = catalog_may_execute(&s->cx, &s->view, row.values);
    }
    catalog_record_reads(&s->view, outer);
    arena_rewind(s->cx.arena, mark);
    if (st == ST_OK) {
        r->allowed_role = s->view.role;
    }
    return st;
}
