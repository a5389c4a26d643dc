/*
 * cli/replay/compare.c: the verdict on the two replies to a request, result by result.
 *
 * Rows are compared in their order, and then as sets. If the sets differ under a LIMIT, the query runs again without it.
 */
#include <stdlib.h>

#include "cli/replay/replay.h"
#include "types/kernels.h"

enum { SHOWN_COLUMNS_MAX = 12, SHOWN_BEFORE_BYTES = 40 };

typedef struct Row {
    ClientMessage message; /* DataRow, CopyData or FunctionCallResponse */
    uint64_t hash;
} Row;

typedef struct Result {
    Str description;
    ClientMessage end; /* type 0 if the reply has no such result */
    Row *rows;
    size_t n;
} Result;

typedef struct Comparison {
    Replay *r;
    ReplaySession *s;
    const ReplayStep *step;
    unsigned traits;
    Result of[SIDES];
    bool is_reordered;
    bool columns_differ;
    ClientMessage shown[SIDES]; /* the rows that have the worst verdict */
    ReplayColumns columns;
} Comparison;

/* Removes the messages of one statement's result from *io, and collects them in *out. Returns false without memory. */
static bool take_result(Arena *arena, Str *io, Result *out)
{
    Str rows = *io;
    ClientMessage m;
    *out = (Result){.description = STR_LIT("")};
    while (out->end.type == 0 && messages_next(io, &m)) {
        out->n += is_type_in(m.type, "DdV");
        if (m.type == 'T') {
            out->description = m.body;
        }
        if (is_type_in(m.type, "CsIEV")) {
            out->end = (ClientMessage){m.type, m.type == 'V' ? STR_LIT("") : m.body};
        }
    }
    if ((out->rows = ARENA_ARRAY(arena, Row, out->n)) == NULL) {
        out->n = 0;
        return false;
    }
    for (size_t i = 0; i < out->n && messages_next(&rows, &m); i += is_type_in(m.type, "DdV")) {
        out->rows[i].message = m;
    }
    return true;
}

/* ---- columns and values ---- */

static ReplayColumn take_column(const Comparison *c, Str *io)
{
    const Str name = message_string(io);
    const uint32_t table = message_u32(io);
    const int16_t attnum = (int16_t)message_u16(io);
    const uint32_t type = message_u32(io);
    (void)message_bytes(io, 8);
    return (ReplayColumn){name, type < FIRST_UNPINNED_OID ? type : 0, table != 0,
                          attnum > 0 && traits_is_user_table(&c->r->names, table)};
}

static void read_columns(Comparison *c)
{
    Str from = c->of[SIDE_FROM].description, to = c->of[SIDE_TO].description;
    StrBuf *kept = &c->s->shape->description;
    if (from.len > 0) {
        strbuf_reset(kept);
        strbuf_append(kept, from.p, from.len);
    } else {
        from = to = strbuf_str(kept);
    }
    if (to.len == 0) {
        to = from;
    }
    const uint32_t n = message_u16(&from);
    c->columns_differ = n != message_u16(&to);
    for (c->columns.n = 0; c->columns.n < n && c->columns.n < REPLAY_COLUMNS_MAX; c->columns.n++) {
        const ReplayColumn a = c->columns.v[c->columns.n] = take_column(c, &from), b = take_column(c, &to);
        c->columns_differ |= !str_eq(a.name, b.name) || (a.type != b.type && a.type != 0 && b.type != 0);
    }
}

static ReplayColumn column_at(const Comparison *c, uint32_t i)
{
    return i < c->columns.n ? c->columns.v[i] : (ReplayColumn){.name = STR_LIT(""), .type = c->step->result_type};
}

static uint32_t begin_values(ClientMessage *row)
{
    return row->type == 'D' ? message_u16(&row->body) : row->type != 0;
}

static Str next_value(ClientMessage *row)
{
    return row->type == 'd' ? row->body : messages_value(&row->body);
}

static Str value_at(ClientMessage row, uint32_t column)
{
    for ((void)begin_values(&row); column > 0; column--) {
        (void)next_value(&row);
    }
    return next_value(&row);
}

/* ---- rows ---- */

static ReplayVerdict compare_row(const Comparison *c, ClientMessage from, ClientMessage to, uint32_t *out_column)
{
    const uint32_t n = begin_values(&from);
    ReplayVerdict worst = n == begin_values(&to) ? ANSWER_EQUAL : ANSWER_DIFFERENT;
    *out_column = 0;
    for (uint32_t i = 0; i < n && worst != ANSWER_DIFFERENT && (i > 0 || !str_eq(from.body, to.body)); i++) {
        const ReplayVerdict verdict =
            replay_compare_value(c->r, c->s, c->traits, column_at(c, i), next_value(&from), next_value(&to));
        if (verdict > worst) {
            *out_column = i;
        }
        worst = verdict_max(worst, verdict);
    }
    return worst;
}

static ReplayVerdict compare_in_order(Comparison *c, const Result of[SIDES])
{
    ReplayVerdict worst = ANSWER_EQUAL;
    uint32_t column;
    for (size_t i = 0; (i < of[SIDE_FROM].n || i < of[SIDE_TO].n) && worst != ANSWER_DIFFERENT; i++) {
        ClientMessage pair[SIDES];
        for (unsigned side = 0; side < SIDES; side++) {
            pair[side] = i < of[side].n ? of[side].rows[i].message : (ClientMessage){0};
        }
        const ReplayVerdict verdict = pair[SIDE_FROM].type != pair[SIDE_TO].type
                                          ? ANSWER_DIFFERENT
                                          : compare_row(c, pair[SIDE_FROM], pair[SIDE_TO], &column);
        if (verdict > worst) {
            worst = verdict;
            memcpy(c->shown, pair, sizeof pair);
        }
    }
    return worst;
}

static int by_place(const void *a, const void *b)
{
    const char *x = ((const Row *)a)->message.body.p, *y = ((const Row *)b)->message.body.p;
    return (x > y) - (x < y);
}

static int by_hash(const void *a, const void *b)
{
    const uint64_t x = ((const Row *)a)->hash, y = ((const Row *)b)->hash;
    return x != y ? (x > y) - (x < y) : by_place(a, b);
}

static uint64_t hash_of_all(const Comparison *c, ClientMessage row)
{
    (void)c;
    return key_of_bytes(row.body);
}

static uint64_t hash_of_fixed_parts(const Comparison *c, ClientMessage row)
{
    uint64_t hash = 0;
    for (uint32_t i = 0, n = begin_values(&row); i < n; i++) {
        hash = key_of_pair(hash, replay_fixed_part(c->r, column_at(c, i), next_value(&row)));
    }
    return hash;
}

/* A UUID that both servers have identifies its row, even if the row's other fixed parts are not unique. */
static uint64_t hash_of_fixed_parts_and_uuids(const Comparison *c, ClientMessage row)
{
    uint64_t hash = hash_of_fixed_parts(c, row);
    for (uint32_t i = 0, n = begin_values(&row); i < n; i++) {
        const Str value = next_value(&row);
        if (column_at(c, i).type == OID_UUID && value.p != NULL) {
            hash = key_of_pair(hash, key_of_bytes(value));
        }
    }
    return hash;
}

/*
 * Removes from both results the pairs of rows that have the same `hash` and do not differ, and returns the worst
 * verdict of those pairs. The remaining rows keep their order.
 */
static ReplayVerdict remove_matches(const Comparison *c, Result rest[SIDES],
                                    uint64_t (*hash)(const Comparison *, ClientMessage))
{
    ReplayVerdict worst = ANSWER_EQUAL;
    size_t at[SIDES] = {0}, kept[SIDES] = {0};
    uint32_t column;
    for (Result *x = rest; x < rest + SIDES; x++) {
        for (size_t i = 0; i < x->n; i++) {
            x->rows[i].hash = hash(c, x->rows[i].message);
        }
        qsort(x->rows, x->n, sizeof *x->rows, by_hash);
    }
    while (at[SIDE_FROM] < rest[SIDE_FROM].n || at[SIDE_TO] < rest[SIDE_TO].n) {
        const Row *a = rest[SIDE_FROM].rows + at[SIDE_FROM], *b = rest[SIDE_TO].rows + at[SIDE_TO];
        const uint64_t x = at[SIDE_FROM] < rest[SIDE_FROM].n ? a->hash : UINT64_MAX,
                       y = at[SIDE_TO] < rest[SIDE_TO].n ? b->hash : UINT64_MAX;
        const ReplayVerdict verdict = x == y ? compare_row(c, a->message, b->message, &column) : ANSWER_DIFFERENT;
        if (verdict != ANSWER_DIFFERENT) {
            worst = verdict_max(worst, verdict);
            at[SIDE_FROM]++;
            at[SIDE_TO]++;
        } else {
            const unsigned side = x <= y ? SIDE_FROM : SIDE_TO;
            rest[side].rows[kept[side]++] = rest[side].rows[at[side]++];
        }
    }
    for (unsigned side = 0; side < SIDES; side++) {
        rest[side].n = kept[side];
        qsort(rest[side].rows, kept[side], sizeof(Row), by_place);
    }
    return worst;
}

static ReplayVerdict compare_as_sets(Comparison *c, const Result of[SIDES])
{
    Result rest[SIDES] = {of[SIDE_FROM], of[SIDE_TO]};
    for (Result *x = rest; x < rest + SIDES; x++) {
        if ((x->rows = arena_copy(&c->s->arena, x->rows, x->n * sizeof *x->rows)) == NULL) {
            return ANSWER_UNDECIDED;
        }
    }
    (void)remove_matches(c, rest, hash_of_all);
    const ReplayVerdict identified = remove_matches(c, rest, hash_of_fixed_parts_and_uuids);
    const ReplayVerdict matched = remove_matches(c, rest, hash_of_fixed_parts);
    return verdict_max(verdict_max(identified, matched), compare_in_order(c, rest));
}

/* ---- order and limits ---- */

static ReplaySortKeys sort_keys(const Comparison *c)
{
    return replay_sort_keys(&c->r->budget, c->step->sql[SIDE_FROM], &c->columns);
}

/* Keys that are spelled differently can still be ties: 1.0 and 1.00, or citext. */
static ReplayVerdict compare_keys(const Comparison *c, const ReplaySortKeys *keys, ClientMessage from, ClientMessage to)
{
    for (uint32_t i = 0; i < keys->n; i++) {
        const ReplayColumn column = column_at(c, keys->columns[i]);
        const Str a = value_at(from, keys->columns[i]), b = value_at(to, keys->columns[i]);
        const ReplayVerdict verdict = replay_compare_value(c->r, c->s, c->traits, column, a, b);
        const bool may_tie = column.type == 0
                                 ? str_eq_ascii_nocase(a, b)
                                 : (column.type == OID_NUMERIC && a.len != b.len) || column.type == OID_INTERVAL;
        const bool may_be_made =
            c->r->allows_writes && (column.type == OID_UUID ||
                                    (traits_of_name(&c->r->names, NAME_OF_COLUMN, column.name) & TRAIT_RANDOM) != 0);
        if (verdict != ANSWER_EQUAL && verdict != ANSWER_TIME) {
            return verdict == ANSWER_DIFFERENT && !may_tie && !may_be_made ? ANSWER_DIFFERENT : ANSWER_UNDECIDED;
        }
    }
    return ANSWER_EQUAL;
}

/*
 * Judges two results of equal size whose rows differ in order. Whatever the ties, both must have the same sequence of
 * sort keys.
 */
static ReplayVerdict judge_order(Comparison *c, const ReplaySortKeys *keys)
{
    ASSERT(c->of[SIDE_FROM].n == c->of[SIDE_TO].n);
    for (size_t i = 0; i < c->of[SIDE_FROM].n; i++) {
        const ClientMessage pair[SIDES] = {c->of[SIDE_FROM].rows[i].message, c->of[SIDE_TO].rows[i].message};
        const ReplayVerdict verdict = compare_keys(c, keys, pair[SIDE_FROM], pair[SIDE_TO]);
        if (verdict != ANSWER_EQUAL) {
            memcpy(c->shown, pair, sizeof pair);
            return verdict;
        }
    }
    return !keys->is_ordered || keys->is_whole ? ANSWER_ORDER : ANSWER_UNDECIDED;
}

/* Returns whether the two rows in c->shown differ in a way that no choice among ties can explain. */
static bool is_changed_row(const Comparison *c, const ReplaySortKeys *keys)
{
    const Result *from = &c->of[SIDE_FROM];
    const ClientMessage row = c->shown[SIDE_FROM];
    if ((c->traits & (TRAIT_JOINS | TRAIT_PICKS_ROWS)) == 0 && is_word_in(column_at(c, 0).name, "id") &&
        str_eq(value_at(row, 0), value_at(c->shown[SIDE_TO], 0))) {
        return true;
    }
    return (c->traits & TRAIT_PICKS_ROWS) == 0 &&
           compare_keys(c, keys, row, from->rows[from->n - 1].message) == ANSWER_DIFFERENT &&
           ((c->traits & TRAIT_OFFSET) == 0 || compare_keys(c, keys, row, from->rows[0].message) == ANSWER_DIFFERENT);
}

/* Whichever rows a limit picks, they are among those without it. This reorders the rows of `whole`. */
static bool is_part_of(const Comparison *c, Result part, Result whole)
{
    if ((part.rows = arena_copy(&c->s->arena, part.rows, part.n * sizeof *part.rows)) == NULL) {
        return false;
    }
    Result rest[SIDES] = {part, whole};
    (void)remove_matches(c, rest, hash_of_all);
    (void)remove_matches(c, rest, hash_of_fixed_parts);
    return rest[0].n == 0;
}

/*
 * Runs the query again without its LIMIT, and compares the complete results as sets. Returns ANSWER_UNDECIDED if they
 * cannot be fetched, or if the target's first result is not a part of its complete one.
 */
static ReplayVerdict compare_without_limit(Comparison *c)
{
    const ClientMessage shown[SIDES] = {c->shown[SIDE_FROM], c->shown[SIDE_TO]};
    const unsigned flags = c->s->flags;
    ReplayReply replies[SIDES];
    Result whole[SIDES];
    bool has_all = replay_without_limit(c->r, c->s, c->step, replies);
    for (unsigned side = 0; has_all && side < SIDES; side++) {
        Str messages = strbuf_str(&replies[side].messages);
        has_all = take_result(&c->s->arena, &messages, &whole[side]) && whole[side].n < PROBE_ROWS;
    }
    c->s->flags &= ~(unsigned)TRAFFIC_ALL_KEYS;
    ReplayVerdict verdict = has_all ? compare_as_sets(c, whole) : ANSWER_UNDECIDED;
    if (verdict < ANSWER_UNDECIDED && !is_part_of(c, c->of[SIDE_TO], whole[SIDE_TO])) {
        verdict = ANSWER_UNDECIDED;
    }
    c->s->flags = flags;
    memcpy(c->shown, shown, sizeof shown);
    strbuf_done(&replies[SIDE_FROM].messages);
    strbuf_done(&replies[SIDE_TO].messages);
    return verdict;
}

/* A join of a table with a catalog can differ because of either. */
static ReplayVerdict catalog_verdict(const Comparison *c)
{
    for (uint32_t i = 0; i < c->columns.n; i++) {
        if (c->columns.v[i].is_user_data) {
            return ANSWER_UNDECIDED;
        }
    }
    return ANSWER_CATALOG;
}

/*
 * Compares the rows of two results: first in order, then as sets, and last without LIMIT if ties may explain a
 * difference.
 */
static ReplayVerdict compare_rows(Comparison *c)
{
    const ReplayVerdict in_order = compare_in_order(c, c->of);
    if (in_order <= ANSWER_TIME || (c->traits & TRAIT_CATALOG) != 0) {
        return in_order;
    }
    const ReplayVerdict as_sets = compare_as_sets(c, c->of);
    if (in_order != ANSWER_DIFFERENT && as_sets > ANSWER_TIME) {
        return in_order;
    }
    c->is_reordered = true;
    if (c->of[SIDE_FROM].n != c->of[SIDE_TO].n) {
        return ANSWER_DIFFERENT;
    }
    const ReplaySortKeys keys = sort_keys(c);
    if (as_sets != ANSWER_DIFFERENT) {
        return verdict_max(as_sets, judge_order(c, &keys));
    }
    if ((c->traits & (TRAIT_LIMIT | TRAIT_OFFSET)) == 0 || is_changed_row(c, &keys) ||
        judge_order(c, &keys) == ANSWER_DIFFERENT) {
        return ANSWER_DIFFERENT;
    }
    const ReplayVerdict whole = compare_without_limit(c);
    return verdict_max(whole, judge_order(c, &keys));
}

/* ---- results ---- */

static Str sqlstate_of(const Result *result)
{
    return result->end.type == 'E' ? messages_error_field(result->end.body, 'C') : STR_LIT("");
}

static ReplayVerdict compare_errors(const Comparison *c)
{
    Str from = sqlstate_of(&c->of[SIDE_FROM]), to = sqlstate_of(&c->of[SIDE_TO]);
    if (is_word_in(from, "57014 08006")) { /* The source has no answer to compare with. */
        return ANSWER_UNDECIDED;
    }
    if (str_eq(from, to)) {
        return is_word_in(from, "25p02") ? ANSWER_NOT_COMPARED : ANSWER_SAME_ERROR;
    }
    const ReplayVerdict verdict = from.len == 0 ? ANSWER_NEW_ERROR : to.len == 0 ? ANSWER_NO_ERROR : ANSWER_DIFFERENT;
    /* After an error, a statement or a savepoint may be missing on one side. */
    const char *consequences = c->s->generation > 1 ? "25p02 40p01 26000 3b001" : "25p02 40p01";
    const bool follows_other = is_word_in(from, consequences) || is_word_in(to, consequences);
    const bool depends_on_rows = skip_prefix(&from, "23") || skip_prefix(&to, "23");
    return follows_other || (depends_on_rows && ((c->traits & TRAIT_DIVERGED) != 0 || c->s->has_guess))
               ? ANSWER_UNDECIDED
               : verdict;
}

/* Compares two replies that were too long to keep, by the hashes of their rows. */
static ReplayVerdict compare_long(const Comparison *c)
{
    const ReplayReply *from = &c->s->sides[SIDE_FROM].reply, *to = &c->s->sides[SIDE_TO].reply;
    if (from->sum == to->sum) {
        return from->in_order == to->in_order ? ANSWER_EQUAL
               : sort_keys(c).is_ordered      ? ANSWER_UNDECIDED
                                              : ANSWER_ORDER;
    }
    return c->r->allows_writes || (c->traits & (TRAIT_CLOCK | TRAIT_LIMIT | TRAIT_OFFSET | TRAIT_COLLECTS)) != 0
               ? ANSWER_UNDECIDED
               : ANSWER_DIFFERENT;
}

static bool tags_differ(const Comparison *c)
{
    return c->of[SIDE_FROM].end.type != c->of[SIDE_TO].end.type ||
           !str_eq(c->of[SIDE_FROM].end.body, c->of[SIDE_TO].end.body);
}

/* Returns whether two identical servers could have given these different results. */
static bool is_open(Comparison *c)
{
    if (c->s->has_guess || c->s->was_blocked ||
        (c->traits & (TRAIT_DIVERGED | TRAIT_PICKS_ROWS | TRAIT_RANDOM | TRAIT_TRANSACTION)) != 0) {
        return true;
    }
    /* A row can pass a condition on the time between the two runs. A second try shows that. */
    const bool depends_on_time =
        (c->traits & TRAIT_CLOCK) != 0 &&
        (tags_differ(c) || (c->of[SIDE_FROM].n == 1 && (c->traits & (TRAIT_WRITES | TRAIT_LIMIT)) == 0));
    return (depends_on_time || (c->traits & TRAIT_INNER_LIMIT) != 0) && compare_without_limit(c) != ANSWER_DIFFERENT;
}

static ReplayVerdict compare_result(Comparison *c)
{
    c->shown[SIDE_FROM] = c->shown[SIDE_TO] = (ClientMessage){0};
    read_columns(c);
    if (c->of[SIDE_FROM].end.type == 'E' || c->of[SIDE_TO].end.type == 'E') {
        return compare_errors(c);
    }
    ReplayVerdict verdict = ANSWER_DIFFERENT;
    if (!c->columns_differ) {
        verdict = c->s->sides[SIDE_FROM].reply.is_long || c->s->sides[SIDE_TO].reply.is_long ? compare_long(c)
                                                                                             : compare_rows(c);
        if (tags_differ(c)) {
            verdict = ANSWER_DIFFERENT;
        }
    }
    if (verdict > ANSWER_TIME && (c->traits & TRAIT_CATALOG) != 0) {
        return catalog_verdict(c);
    }
    return verdict == ANSWER_DIFFERENT && !c->columns_differ && is_open(c) ? ANSWER_UNDECIDED : verdict;
}

/* ---- the example ---- */

/* Appends a value for the report. A long value is shown from shortly before the place where it differs. */
static void put_differing(Str value, Str other, StrBuf *out)
{
    size_t same = 0;
    while (same < value.len && same < other.len && value.p[same] == other.p[same]) {
        same++;
    }
    if (same > 2 * SHOWN_BEFORE_BYTES) {
        strbuf_puts(out, "...");
        value = str_after(value, utf8_clip(value.p, value.len, same - SHOWN_BEFORE_BYTES));
    }
    replay_put_value(value, out);
}

static void put_row(const Comparison *c, unsigned side, StrBuf *out)
{
    ClientMessage row = c->shown[side];
    const bool has_other = c->shown[!side].type != 0;
    uint32_t differing = 0;
    if (has_other && row.type != 0) {
        (void)compare_row(c, c->shown[SIDE_FROM], c->shown[SIDE_TO], &differing);
    }
    for (uint32_t i = 0, n = begin_values(&row); i < n; i++) {
        const Str name = column_at(c, i).name, value = next_value(&row);
        if (c->r->hides_values && has_other && i == differing) {
            strbuf_printf(out, ", column %.*s", (int)name.len, name.p);
        } else if (!c->r->hides_values && (has_other ? i == 0 || i == differing : i < SHOWN_COLUMNS_MAX)) {
            strbuf_printf(out, "%s %.*s%s", i == 0 ? ":" : ",", (int)name.len, name.p, name.len > 0 ? " = " : "");
            const bool is_text = value.len == 0 || ascii_digit(value.p[0]) || value.p[0] == '-';
            if (is_text || !replay_put_binary_integer(column_at(c, i).type, value, out)) {
                put_differing(value, has_other && i == differing ? value_at(c->shown[!side], i) : STR_LIT(""), out);
            }
        }
    }
}

static void put_result(const Comparison *c, unsigned side, StrBuf *out)
{
    Result result = c->of[side];
    if (result.end.type == 'E') {
        replay_put_error(c->r, result.end.body, out);
    } else if (c->columns_differ) {
        for (uint32_t i = 0, n = message_u16(&result.description); i < n; i++) {
            const ReplayColumn column = take_column(c, &result.description);
            strbuf_printf(out, "%s %.*s (type %u)", i == 0 ? "columns" : ",", (int)column.name.len, column.name.p,
                          column.type);
        }
    } else {
        replay_put_clipped(result.end.type == 'C' ? message_string(&result.end.body) : STR_LIT("OK"), out);
        put_row(c, side, out);
    }
}

static void note_verdict(const Comparison *c, ReplayVerdict verdict)
{
    ReplayShape *shape = c->s->shape;
    const Str sql = c->step->sql[SIDE_FROM];
    if (verdict > shape->worst_verdict) {
        shape->worst_verdict = verdict;
        replay_set_example(c->r, c->step, &shape->difference);
        put_result(c, SIDE_FROM, &shape->difference.of_side[SIDE_FROM]);
        put_result(c, SIDE_TO, &shape->difference.of_side[SIDE_TO]);
    }
    traits_note_effects(&c->r->names, sql, c->traits);
    const bool picks_unseen =
        (c->traits & (TRAIT_PICKS_ROWS | TRAIT_LIMIT | TRAIT_INNER_LIMIT)) != 0 && c->columns.n == 0;
    const bool has_raced = c->s->was_blocked && !replay_in_transaction(c->r, c->s);
    if ((c->traits & TRAIT_WRITES) != 0 &&
        (picks_unseen || has_raced || (verdict >= ANSWER_UNDECIDED && (c->is_reordered || tags_differ(c))))) {
        traits_note_diverged(&c->r->names, sql);
    }
}

ReplayVerdict replay_compare(Replay *r, ReplaySession *s)
{
    const ReplayStep only_parsed = {.traits = s->steps.n == 0 ? traits_of(&r->names, s->parsed) & TRAIT_CATALOG : 0,
                                    .sql = {s->parsed, s->parsed}};
    Str from = strbuf_str(&s->sides[SIDE_FROM].reply.messages), to = strbuf_str(&s->sides[SIDE_TO].reply.messages);
    const bool is_identical = str_eq(from, to);
    ReplayVerdict worst = ANSWER_EQUAL;
    Comparison c = {.r = r, .s = s};
    for (size_t i = 0; (from.len > 0 || to.len > 0) && c.of[SIDE_FROM].end.type != 'E' && c.of[SIDE_TO].end.type != 'E';
         i++) {
        if (!take_result(&s->arena, &from, &c.of[SIDE_FROM]) || !take_result(&s->arena, &to, &c.of[SIDE_TO])) {
            return verdict_max(worst, ANSWER_UNDECIDED);
        }
        c.step = s->steps.n == 0 ? &only_parsed : &s->steps.v[i < s->steps.n ? i : s->steps.n - 1];
        /* Its tables may have diverged since the statement was prepared. */
        c.traits = c.step->traits | (is_identical || s->is_simple ? 0
                                                                  : traits_of(&r->names, c.step->sql[SIDE_FROM]) &
                                                                        (TRAIT_DIVERGED | TRAIT_RANDOM_ROWS));
        c.traits |= c.of[SIDE_FROM].end.type == 's' ? TRAIT_LIMIT : 0;
        const ReplayVerdict verdict = compare_result(&c);
        note_verdict(&c, verdict);
        worst = verdict_max(worst, verdict);
    }
    if (!c.is_reordered &&
        (worst < ANSWER_CATALOG || (worst == ANSWER_UNDECIDED && (s->flags & TRAFFIC_ALL_KEYS) != 0))) {
        made_values_learn(r, s);
    }
    return worst;
}
