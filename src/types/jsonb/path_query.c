/*
 * types/jsonb/path_query.c: JSON_EXISTS, JSON_QUERY, JSON_VALUE, and the rows of JSON_TABLE (see json/sql_json.h).
 *
 * An attempt to get a value ends in one of three ways: with the value, with ST_END if the path finds no item, or with
 * an error. ON ERROR takes the errors that the data causes, and ST_NOT_FOUND, which is such an error of a silent path.
 */
#include "types/array/record.h"
#include "types/json/json.h"
#include "types/json/sql_json.h"
#include "types/jsonb/path.h"
#include "types/srf_rows.h"

typedef struct Query {
    FnCtx *fx;
    const Vector *const *args;
    JsonClauses clauses;
    const ValueType *type; /* of RETURNING */
    Vector *out;
    uint32_t row;
    PathCache *path;
} Query;

/* ---- PASSING ---- */

static Status variable_of(FnCtx *fx, const RecordField *value, Str *out)
{
    if (value->is_null) {
        *out = jsonb_constant(JSONB_NULL);
        return ST_OK;
    }
    const Status st = path_time_of_value(fx, value->type.oid, value->value, out);
    if (st != ST_NOT_FOUND) {
        return st;
    }
    TRY(jsonb_of_value(fx, &value->type, value->value, out));
    out->p = arena_copy(fx->arena, out->p, out->len); /* a short jsonb lies in the field itself */
    return out->p != NULL ? ST_OK : ctx_nomem(fx->cx, out->len);
}

/* Of two with one name the first counts. `passing` may be NULL. */
static Status variables_of(FnCtx *fx, const void *passing, Str *out)
{
    RecordWalk walk = passing != NULL ? record_walk(passing) : (RecordWalk){0};
    const uint32_t n = walk.left / 2;
    RecordField name, value;
    *out = (Str){0};
    if (n == 0) {
        return ST_OK;
    }
    JsonbMember *members = ARENA_ARRAY(fx->arena, JsonbMember, n);
    StrView *names = ARENA_ARRAY(fx->arena, StrView, n);
    if (members == NULL || names == NULL) {
        return ctx_nomem(fx->cx, n * sizeof *members);
    }
    for (uint32_t i = n; i-- > 0 && record_next(&walk, &name) && record_next(&walk, &value);) {
        memcpy(&names[i], name.value, sizeof *names);
        members[i].key = strview_str(&names[i]);
        TRY(variable_of(fx, &value, &members[i].value));
    }
    return jsonb_make(fx, JSONB_OBJECT, members, n, out);
}

/* ---- items as values of SQL ---- */

static Status give_null(const Query *q)
{
    vec_set_null(q->out, q->row);
    return ST_OK;
}

static Status give_copy(const Query *q, const Vector *from)
{
    if (vec_is_null(from, q->row)) {
        return give_null(q);
    }
    if (q->out->phys != P_STR) {
        memcpy(vec_at(q->out, q->row), vec_at(from, q->row), phys_bytes((PhysType)q->out->phys));
        return ST_OK;
    }
    const StrView *value = vec_at(from, q->row);
    return heap_str(&q->out->heap, strview_ptr(value), value->len, vec_at(q->out, q->row))
               ? ST_OK
               : ctx_nomem(q->fx->cx, value->len);
}

static Status give_read(const Query *q, Str text)
{
    return type_in(q->fx, q->type, text, &q->out->heap, vec_at(q->out, q->row));
}

static Status json_text_of(FnCtx *fx, Str item, Str *out)
{
    StrBuf text;
    strbuf_init(&text, fx->cx->budget);
    const Status st = jsonb_put(fx, item, false, &text);
    *out = (Str){text.failed ? NULL : arena_strndup(fx->arena, text.p, text.len), text.len};
    strbuf_done(&text);
    return st != ST_OK || out->p != NULL ? st : ctx_nomem(fx->cx, out->len);
}

/* Arrays and composite values are filled part by part. Other types read the text of the item, quotes and all. */
static Status give_json(const Query *q, Str item)
{
    const bool has_parts = q->type->oid == OID_RECORD || type_element(q->type->oid) != 0;
    Str text = {0};
    bool is_null = false;
    if (q->type->oid == OID_JSONB) {
        return heap_str(&q->out->heap, item.p, item.len, vec_at(q->out, q->row)) ? ST_OK
                                                                                 : ctx_nomem(q->fx->cx, item.len);
    }
    TRY(json_text_of(q->fx, has_parts && !jsonb_is_container(item) ? jsonb_constant(JSONB_TRUE) : item, &text));
    return has_parts ? json_take_value(q->fx, text, q->type, &q->out->heap, vec_at(q->out, q->row), &is_null)
                     : give_read(q, text);
}

static Status give_truth(const Query *q, bool truth)
{
    if (q->type->oid == OID_BOOL) {
        *(uint8_t *)vec_at(q->out, q->row) = truth;
        return ST_OK;
    }
    return q->type->oid == OID_INT4 ? give_read(q, truth ? STR_LIT("1") : STR_LIT("0"))
                                    : give_json(q, jsonb_constant(truth ? JSONB_TRUE : JSONB_FALSE));
}

/* ---- the three functions ---- */

/* " for column "x"", or nothing. */
static const char *column_words(const Query *q)
{
    const Vector *column = q->args[JSON_ARG_COLUMN];
    if (vec_is_null(column, q->row)) {
        return "";
    }
    const Str name = strview_str(vec_at(column, q->row));
    const char *words = arena_printf(q->fx->arena, " for column \"%.*s\"", (int)name.len, name.p);
    return words != NULL ? words : "";
}

static Status not_single(const Query *q, Status st, const char *function, const char *wanted)
{
    const char *column = column_words(q);
    return err_set(q->fx->cx->err, st, "JSON path expression%s must return single %s",
                   column[0] != '\0' ? column : function, wanted);
}

static Status take_value(const Query *q, const JsonbMembers *found)
{
    const Str item = found->v[0].value;
    Str text = {0};
    if (found->n > 1 || jsonb_is_container(item)) {
        return not_single(q, found->n > 1 ? ST_MORE_THAN_ONE_SQL_JSON_ITEM : ST_SQL_JSON_SCALAR_REQUIRED,
                          " in JSON_VALUE", "scalar item");
    }
    if (jsonb_form(item) == JSONB_NULL) {
        return give_null(q);
    }
    if (q->type->oid == OID_JSON || q->type->oid == OID_JSONB) {
        text = item;
        TRY(path_is_time(item) ? jsonb_of_string(q->fx, jsonb_string(item), &text) : ST_OK);
        return give_json(q, text);
    }
    if (jsonb_form(item) <= JSONB_TRUE) {
        return give_read(q, jsonb_form(item) == JSONB_TRUE ? STR_LIT("t") : STR_LIT("f"));
    }
    TRY(path_is_time(item) ? path_time_text(q->fx, item, &text) : jsonb_text(q->fx, item, &text));
    return give_read(q, text);
}

static Status take_query(const Query *q, JsonbMembers *found)
{
    const AstJsonWrapper wrapper = q->clauses.wrapper;
    Str item = found->v[0].value, text = {0};
    if (wrapper == AST_WRAPPER_UNCONDITIONAL || (wrapper == AST_WRAPPER_CONDITIONAL && found->n > 1)) {
        TRY(jsonb_make(q->fx, JSONB_ARRAY, found->v, found->n, &item));
    } else if (found->n > 1) {
        const Status st =
            not_single(q, ST_MORE_THAN_ONE_SQL_JSON_ITEM, " in JSON_QUERY", "item when no wrapper is requested");
        err_hint(q->fx->cx->err, "Use the WITH WRAPPER clause to wrap SQL/JSON items into an array.");
        return st;
    }
    if (!q->clauses.omit_quotes) {
        return give_json(q, item);
    }
    text = jsonb_string(item);
    TRY(jsonb_form(item) == JSONB_STRING ? ST_OK : json_text_of(q->fx, item, &text));
    return give_read(q, text);
}

/* As regclass and its kin refuse a name. The path's own errors of this class are none of the data. */
static bool is_bad_name(const Error *err, Status st)
{
    return st != ST_OK && st != ST_INSUFFICIENT_PRIVILEGE &&
           (st == ST_INVALID_SCHEMA_NAME || memcmp(err->sqlstate, "42", 2) == 0);
}

static Status attempt(Query *q, const PathCall *call)
{
    const Oid function = q->fx->call->fn->oid;
    JsonbMembers found = {0};
    TRY(path_run(q->fx, path_cached(q->path), call, &found));
    if (function == PROC_JSON_EXISTS) {
        return give_truth(q, found.n > 0);
    }
    if (found.n == 0) {
        return ST_END;
    }
    const Status st = function == PROC_JSON_VALUE ? take_value(q, &found) : take_query(q, &found);
    return call->is_silent && is_bad_name(q->fx->cx->err, st) ? ST_NOT_FOUND : st;
}

static Status behave(const Query *q, AstJsonBehaviorKind kind, JsonQueryArg by_default)
{
    switch (kind) {
    case AST_BEHAVIOR_TRUE:
    case AST_BEHAVIOR_FALSE: return give_truth(q, kind == AST_BEHAVIOR_TRUE);
    case AST_BEHAVIOR_EMPTY:
    case AST_BEHAVIOR_EMPTY_ARRAY: return give_json(q, jsonb_constant(JSONB_ARRAY));
    case AST_BEHAVIOR_EMPTY_OBJECT: return give_json(q, jsonb_constant(JSONB_OBJECT));
    case AST_BEHAVIOR_DEFAULT: return give_copy(q, q->args[by_default]);
    default: return give_null(q);
    }
}

static Status query_row(Query *q)
{
    FnCtx *fx = q->fx;
    const Vector *passing = q->args[JSON_ARG_PASSING];
    if (vec_is_null(q->args[JSON_ARG_DOCUMENT], q->row) || vec_is_null(q->args[JSON_ARG_PATH], q->row)) {
        return give_null(q);
    }
    PathCall call = {.root = jsonb_arg(q->args, JSON_ARG_DOCUMENT, q->row),
                     .is_silent = q->clauses.on_error != AST_BEHAVIOR_ERROR,
                     .uses_zone = true,
                     .wants_first = fx->call->fn->oid == PROC_JSON_EXISTS,
                     .keeps_times = fx->call->fn->oid == PROC_JSON_VALUE};
    TRY(path_use(fx, jsonb_arg(q->args, JSON_ARG_PATH, q->row), &q->path));
    TRY(variables_of(fx, vec_is_null(passing, q->row) ? NULL : vec_at(passing, q->row), &call.variables));
    const Status st = attempt(q, &call);
    if (st == ST_END) {
        return q->clauses.on_empty != AST_BEHAVIOR_ERROR
                   ? behave(q, q->clauses.on_empty, JSON_ARG_ON_EMPTY)
                   : err_set(fx->cx->err, ST_NO_SQL_JSON_ITEM, "no SQL/JSON item found for specified path%s",
                             column_words(q));
    }
    if (st == ST_OK || !call.is_silent || (st != ST_NOT_FOUND && memcmp(fx->cx->err->sqlstate, "22", 2) != 0)) {
        return st;
    }
    err_clear(fx->cx->err);
    return behave(q, q->clauses.on_error, JSON_ARG_ON_ERROR);
}

KERNEL_FN(k_query)
{
    Query q = {.fx = fx,
               .args = args,
               .type = &fx->call->args[JSON_ARG_MODEL],
               .out = out,
               .path = fx->site != NULL ? *fx->site : NULL};
    Status st = ST_OK;
    ASSERT(fx->call->nargs == JSON_ARGS && q.type->phys == out->phys);
    for (uint32_t i = 0; i < n && st == ST_OK; i++) {
        const ArenaMark mark = arena_mark(fx->arena);
        q.row = sel_row(sel, i);
        q.clauses = json_clauses_unpack(*(const int32_t *)vec_at(args[JSON_ARG_CLAUSES], q.row));
        st = query_row(&q);
        st = st == ST_OK ? st : fn_fail(fx, q.row, st);
        arena_rewind(fx->arena, mark);
    }
    path_keep(fx, q.path);
    return st;
}

KERNEL_FN(k_checked)
{
    Query q = {.fx = fx, .out = out};
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = q.row = sel_row(sel, i);
        const bool is_refused =
            !vec_is_null(args[0], row) && !vec_is_null(args[1], row) && *(const uint8_t *)vec_at(args[1], row) == 0;
        FAIL_IF(give_copy(&q, args[is_refused ? 2 : 0]));
    }
    return ST_OK;
}

/* ---- JSON_TABLE ---- */

static Status add_items(FnCtx *fx, SrfState *state, const PathCache *path, const PathCall *call, int32_t number)
{
    JsonbMembers found = {0};
    const Status st = path_run(fx, path_cached(path), call, &found);
    for (uint32_t i = 0; st == ST_OK && i < found.n; i++) {
        const int32_t ordinal = (int32_t)i + 1;
        const StrView item = strview_make(found.v[i].value.p, (uint32_t)found.v[i].value.len);
        TRY(srf_add(fx, state, (const void *[]){&number, &ordinal, &item}));
        TRY(ctx_work(fx->cx, 64 + item.len));
    }
    return st == ST_NOT_FOUND ? ST_OK : st;
}

static Status add_paths(FnCtx *fx, SrfState *state, const void *const *values, PathCache **io_path)
{
    PathCall call = {.root = strview_str(values[0]),
                     .is_silent = json_clauses_unpack(*(const int32_t *)values[3]).on_error != AST_BEHAVIOR_ERROR,
                     .uses_zone = true};
    RecordWalk paths = record_walk(values[1]);
    RecordField path;
    TRY(variables_of(fx, values[2], &call.variables));
    for (int32_t number = 0; record_next(&paths, &path); number++) {
        TRY(path_use(fx, strview_str((const void *)path.value), io_path));
        TRY(add_items(fx, state, *io_path, &call, number));
    }
    return ST_OK;
}

Status json_table_rows(FnCtx *fx, SrfState *state, const void *const *values)
{
    PathCache *path = NULL;
    const Status st = values[0] != NULL ? add_paths(fx, state, values, &path) : ST_OK;
    path_free(path);
    return st;
}

Status json_path_has_times(FnCtx *fx, Str path, bool *out_has)
{
    PathCache *parsed = NULL;
    TRY(path_use(fx, path, &parsed));
    *out_has = path_cached(parsed)->has_times;
    path_free(parsed);
    return ST_OK;
}

KERNEL_LIST(jsonb_query_kernel_list, K("rustdb_json_exists", k_query, KERNEL_SITE),
            K("rustdb_json_query", k_query, KERNEL_SITE), K("rustdb_json_value", k_query, KERNEL_SITE),
            K("rustdb_json_checked", k_checked))
