/*
 * cli/replay/shapes.c: groups requests by the fingerprints of their statements, and keeps examples of bounded size.
 *
 * Beyond what a fingerprint ignores, the length of a list of values does not count, nor does the name of a savepoint or
 * cursor, nor the order of an INSERT's columns, nor how often a pipeline repeats a statement.
 */
#include <stdlib.h>

#include "cli/replay/replay.h"
#include "parse/normalize.h"
#include "types/kernels.h"

enum { SHAPES_MAX = 10000, STATEMENTS_MAX = 16, TEXT_BYTES_MAX = 8000, SHOWN_BYTES_MAX = 200 };
/* The evidence that a slower shape needs: see has_evidence. */
enum { LOST_US_SUFFICIENT = 100 * 1000, LOST_US_MIN = 2000, SLOWER_CALLS_MIN = 5, CONCURRENT_CALLS_MIN = 20 };

void replay_put_clipped(Str text, StrBuf *out)
{
    strbuf_append(out, text.p, text.len > TEXT_BYTES_MAX ? utf8_clip(text.p, text.len, TEXT_BYTES_MAX) : text.len);
    strbuf_puts(out, text.len > TEXT_BYTES_MAX ? "..." : "");
}

void replay_put_value(Str value, StrBuf *out)
{
    if (value.p == NULL) {
        strbuf_puts(out, "NULL");
        return;
    }
    const bool is_binary = memchr(value.p, '\0', value.len) != NULL || !utf8_valid(value.p, value.len, NULL);
    const size_t len = value.len <= SHOWN_BYTES_MAX ? value.len : utf8_clip(value.p, value.len, SHOWN_BYTES_MAX);
    strbuf_puts(out, is_binary ? "x'" : "'");
    for (size_t i = 0; i < len; i++) {
        strbuf_printf(out, is_binary ? "%02x" : value.p[i] == '\'' ? "'%c" : "%c", (uint8_t)value.p[i]);
    }
    strbuf_puts(out, len < value.len ? "'..." : "'");
}

bool replay_put_binary_integer(uint32_t type, Str value, StrBuf *out)
{
    const size_t bytes = type == OID_INT2 ? 2 : type == OID_INT4 ? 4 : type == OID_INT8 ? 8 : 0;
    if (bytes == 0 || value.len != bytes) {
        return false;
    }
    const int64_t integer = bytes == 2   ? (int16_t)load_be16(value.p)
                            : bytes == 4 ? (int32_t)load_be32(value.p)
                                         : (int64_t)load_be64(value.p);
    strbuf_printf(out, "'%lld'", (long long)integer);
    return true;
}

void replay_put_error(const Replay *r, Str body, StrBuf *out)
{
    strbuf_puts(out, "ERROR ");
    replay_put_clipped(messages_error_field(body, 'C'), out);
    if (!r->hides_values) {
        strbuf_puts(out, ": ");
        replay_put_clipped(messages_error_field(body, 'M'), out);
    }
}

static void each_text(ShapeExample *e, void (*fn)(StrBuf *))
{
    fn(&e->statement);
    fn(&e->parameters);
    fn(&e->of_side[SIDE_FROM]);
    fn(&e->of_side[SIDE_TO]);
}

void replay_set_example(const Replay *r, const ReplayStep *step, ShapeExample *example)
{
    Str bound = step->values[SIDE_FROM].len > 0 ? step->values[SIDE_FROM] : STR_LIT("");
    each_text(example, strbuf_reset);
    if (r->hides_values) {
        return;
    }
    replay_put_clipped(str_trim(step->sql[SIDE_FROM]), &example->statement);
    Str formats = message_bytes(&bound, 2 * (size_t)message_u16(&bound));
    Str types = step->types.len >= 2 ? str_after(step->types, 2) : STR_LIT("");
    bool is_binary = false;
    for (uint32_t i = 1, n = message_u16(&bound); i <= n && example->parameters.len < TEXT_BYTES_MAX; i++) {
        strbuf_printf(&example->parameters, "%s$%u = ", i > 1 ? ", " : "", i);
        const Str value = messages_value(&bound);
        const uint32_t type = message_u32(&types);
        if (formats.len > 0) {
            is_binary = message_u16(&formats) != 0;
        }
        if (!is_binary || !replay_put_binary_integer(type, value, &example->parameters)) {
            replay_put_value(value, &example->parameters);
        }
    }
}

/* ---- finding a shape ---- */

/*
 * Advances from the first item of a list of values, or from the end of the first row of VALUES, to the end of the last
 * one.
 */
static void skip_repeats(SqlWalk *w)
{
    const int depth = w->depth;
    SqlWalk ahead = *w;
    while (sql_walk_next(&ahead) && ahead.depth >= depth &&
           (ahead.kind == SCAN_PARAM || sql_walk_is(&ahead, ", ( ) :: default") || is_word_in(ahead.last, "::"))) {
        if (ahead.depth == depth && !sql_walk_is(&ahead, ", ( ::")) {
            *w = ahead;
        }
    }
}

/*
 * Appends a normalized statement in the form that identifies its shape: repeated items of IN, ARRAY and VALUES become
 * "...", and the names of savepoints, cursors and prepared statements become "name".
 */
static void put_folded(Str normalized, StrBuf *out)
{
    SqlWalk w = sql_walk(normalized);
    const bool names_last = is_word_in(sql_walk_peek(&w), "savepoint release rollback close deallocate fetch move");
    Str before_last = {"", 0};
    int values_depth = -1;
    for (; sql_walk_next(&w) && !(sql_walk_is(&w, ";") && sql_walk_peek(&w).len == 0); before_last = w.last) {
        const bool is_name = is_word_in(w.last, "declare") ||
                             (names_last && w.last.len > 0 && !sql_walk_is(&w, "all work transaction chain") &&
                              (sql_walk_peek(&w).len == 0 || is_word_in(sql_walk_peek(&w), ";")));
        const Str text = is_name ? STR_LIT("name") : w.text;
        strbuf_append(out, " ", w.last.len > 0 && w.text.p != w.last.p + w.last.len);
        strbuf_append(out, text.p, text.len);
        if (w.kind == SCAN_PARAM && is_word_in(w.last, "( [") && is_word_in(before_last, "in array")) {
            skip_repeats(&w);
            strbuf_puts(out, ", ...");
        } else if (w.depth == values_depth && sql_walk_is(&w, ")")) {
            values_depth = -1;
            if (is_word_in(sql_walk_peek(&w), ",")) {
                skip_repeats(&w);
                strbuf_puts(out, ", ...");
            }
        } else if (sql_walk_is(&w, "values")) {
            values_depth = w.depth;
        }
    }
}

/*
 * Returns the fingerprint of a folded statement. For an INSERT, it does not depend on the order of the column list,
 * which some programs build from a hash table.
 */
static uint64_t fingerprint_of(Str folded)
{
    SqlWalk w = sql_walk(folded);
    uint64_t columns = 0;
    if (!is_word_in(sql_walk_peek(&w), "insert")) {
        return normalize_fingerprint(folded);
    }
    while (sql_walk_next(&w) && !sql_walk_is(&w, "( values select")) {
    }
    const size_t list_begin = (size_t)(w.text.p - folded.p);
    while (sql_walk_next(&w) && w.depth > 0) {
        columns += key_of_bytes(w.text);
    }
    if (!sql_walk_is(&w, ")") || !is_word_in(sql_walk_peek(&w), "values")) {
        return normalize_fingerprint(folded);
    }
    const uint64_t rest = normalize_fingerprint(str_after(folded, (size_t)(w.text.p - folded.p)));
    return key_of_pair(key_of_pair(normalize_fingerprint((Str){folded.p, list_begin}), columns), rest);
}

static uint64_t put_statements(Replay *r, const ReplaySession *s, StrBuf *out)
{
    uint64_t seen[STATEMENTS_MAX], id = 0;
    size_t n_seen = 0;
    for (size_t i = 0; (i < s->steps.n || i == 0) && n_seen < STATEMENTS_MAX; i++) {
        const size_t before = out->len;
        strbuf_reset(&r->scratch);
        normalize_text(s->steps.n > 0 ? s->steps.v[i].sql[SIDE_FROM] : s->parsed, &r->scratch);
        strbuf_puts(out, i > 0 ? "; " : "");
        const size_t begin = out->len;
        put_folded(strbuf_str(&r->scratch), out);
        const uint64_t fingerprint = fingerprint_of(str_after(strbuf_str(out), begin));
        if (n_seen > 0 && memmem(seen, n_seen * sizeof *seen, &fingerprint, sizeof fingerprint) != NULL) {
            out->len = before;
        } else {
            id = key_of_pair(id, seen[n_seen++] = fingerprint);
        }
    }
    return id;
}

static ReplayShape *add_shape(Replay *r, uint64_t id, Str text)
{
    StrBuf empty;
    ReplayShape *shape = VEC_RESERVE(&r->shapes, 1) ? mem_alloc(&r->budget, sizeof *shape) : NULL;
    if (shape == NULL) {
        return NULL;
    }
    strbuf_init(&empty, &r->budget);
    const ShapeExample none = {empty, empty, {empty, empty}};
    *shape = (ReplayShape){.id = id, .text = empty, .description = empty, .difference = none, .slowest = none};
    replay_put_clipped(text, &shape->text);
    r->shapes.v[r->shapes.n++] = shape;
    return u64map_put(&r->shape_by_id, id, (uintptr_t)shape) ? shape : NULL;
}

ReplayShape *replay_find_shape(Replay *r, const ReplaySession *s)
{
    StrBuf text;
    strbuf_init(&text, &r->budget);
    uint64_t id = put_statements(r, s, &text);
    if (r->shapes.n >= SHAPES_MAX && pointer_at(&r->shape_by_id, id) == NULL) {
        id = 0;
    }
    ReplayShape *shape = pointer_at(&r->shape_by_id, id);
    if (shape == NULL) {
        shape = add_shape(r, id, id != 0 ? strbuf_str(&text) : STR_LIT("(all further shapes)"));
    }
    strbuf_done(&text);
    return shape;
}

static void free_shape(Replay *r, ReplayShape *shape)
{
    strbuf_done(&shape->text);
    strbuf_done(&shape->description);
    each_text(&shape->difference, strbuf_done);
    each_text(&shape->slowest, strbuf_done);
    mem_free(&r->budget, shape, sizeof *shape);
}

void replay_free_shapes(Replay *r)
{
    for (size_t i = 0; i < r->shapes.n; i++) {
        free_shape(r, r->shapes.v[i]);
    }
    VEC_DONE(&r->shapes);
    u64map_done(&r->shape_by_id);
}

/* ---- ranking ---- */

int64_t replay_shape_us(const Replay *r, const ReplayShape *shape, unsigned side)
{
    return r->shapes_have_cpu ? shape->cpu_us[side] : shape->wall_us[side];
}

static int64_t lost_us(const Replay *r, const ReplayShape *shape)
{
    return replay_shape_us(r, shape, SIDE_TO) - replay_shape_us(r, shape, SIDE_FROM);
}

double replay_shape_ratio(const Replay *r, const ReplayShape *shape)
{
    return (double)(replay_shape_us(r, shape, SIDE_TO) + 1) / (double)(replay_shape_us(r, shape, SIDE_FROM) + 1);
}

/*
 * A background task or a cold cache can add a few milliseconds to any one call. So the lost time must be far more than
 * that, or most of several calls must be slower. With concurrent clients the calls cannot be compared in pairs.
 */
static bool has_evidence(const Replay *r, const ReplayShape *shape)
{
    const bool is_repeated = r->n_clients > 0
                                 ? shape->calls >= CONCURRENT_CALLS_MIN
                                 : shape->slower_calls >= SLOWER_CALLS_MIN && 2 * shape->slower_calls > shape->calls;
    return lost_us(r, shape) >= (is_repeated ? LOST_US_MIN : LOST_US_SUFFICIENT);
}

bool replay_is_slower(const Replay *r, const ReplayShape *shape)
{
    return has_evidence(r, shape) && replay_shape_ratio(r, shape) > r->slower_factor &&
           shape->errors[SIDE_FROM] < shape->calls;
}

static int rank(const Replay *r, const ReplayShape *shape)
{
    const ReplayVerdict v = shape->worst_verdict;
    return v > ANSWER_UNDECIDED         ? (int)v + 1
           : replay_is_slower(r, shape) ? ANSWER_UNDECIDED + 1
           : v >= ANSWER_SAME_ERROR     ? (int)v
                                        : 0;
}

static int worst_first(const void *a, const void *b, void *r)
{
    const ReplayShape *x = *(ReplayShape *const *)a, *y = *(ReplayShape *const *)b;
    return rank(r, x) != rank(r, y) ? rank(r, y) - rank(r, x)
                                    : (lost_us(r, x) < lost_us(r, y)) - (lost_us(r, x) > lost_us(r, y));
}

void replay_sort_shapes(Replay *r)
{
    size_t kept = 0;
    for (size_t i = 0; i < r->shapes.n; i++) {
        ReplayShape *shape = r->shapes.v[i];
        if (shape->calls > 0 || shape->worst_verdict >= ANSWER_SAME_ERROR) {
            r->shapes.v[kept++] = shape;
        } else {
            free_shape(r, shape);
        }
    }
    r->shapes.n = kept;
    u64map_clear(&r->shape_by_id);
    if (r->shapes.n > 1) {
        qsort_r(r->shapes.v, r->shapes.n, sizeof *r->shapes.v, worst_first, r);
    }
}
