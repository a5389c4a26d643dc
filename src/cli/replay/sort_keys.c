/*
 * cli/replay/sort_keys.c: finds the items of ORDER BY among a result's columns, to tell ties from a wrong order.
 */
#include "cli/replay/replay.h"

static const char ITEM_ENDS[] = ", ; limit offset fetch for";

/* Returns the index of the result column with this name, or columns->n if none or several have it. */
static uint32_t column_named(const ReplayColumns *columns, Str name)
{
    uint32_t found = columns->n, n = 0;
    for (uint32_t i = 0; i < columns->n; i++) {
        if (str_eq_ascii_nocase(columns->v[i].name, name)) {
            found = i;
            n++;
        }
    }
    return n == 1 ? found : columns->n;
}

/*
 * Returns the index of the select-list item that is written as `item`, with or without an alias, or columns->n if there
 * is none.
 */
static uint32_t column_written_as(Str sql, Str item, const ReplayColumns *columns)
{
    uint32_t place = 0;
    for (SqlWalk w = sql_walk(sql); sql_walk_next(&w) && !(w.depth == 0 && sql_walk_is(&w, "from *"));) {
        Str rest = str_after(sql, (size_t)(w.text.p - sql.p));
        if (w.depth > 0) {
            continue;
        }
        if (is_word_in(w.last, "select distinct ,") && str_eq_ascii_nocase(message_bytes(&rest, item.len), item)) {
            const SqlWalk behind = sql_walk(rest);
            if (is_word_in(sql_walk_peek(&behind), ", as from")) {
                return place;
            }
        }
        place = sql_walk_is(&w, "select") ? 0 : place + sql_walk_is(&w, ",");
    }
    return columns->n;
}

/* Reads one item, and leaves the walk on the token behind it. */
static uint32_t take_item(SqlWalk *w, Str sql, unsigned traits, const ReplayColumns *columns)
{
    Str item = {sql_walk_peek(w).p, 0}, name = {"", 0};
    unsigned n_tokens = 0;
    bool has_ended = false, is_qualified = false;
    uint64_t position;
    while (sql_walk_next(w) && !(w->depth == 0 && sql_walk_is(w, ITEM_ENDS))) {
        has_ended |= w->depth == 0 && sql_walk_is(w, "asc desc nulls collate using");
        if (!has_ended) {
            item.len = (size_t)(w->text.p - item.p) + w->text.len;
            name = sql_walk_name(w);
            is_qualified = ++n_tokens == 3 && is_word_in(w->last, ".");
        }
    }
    if (value_as_integer(item, &position)) {
        return (uint32_t)position - 1;
    }
    const uint32_t named =
        n_tokens == 1 || (is_qualified && (traits & TRAIT_JOINS) == 0) ? column_named(columns, name) : columns->n;
    return named < columns->n ? named : column_written_as(sql, item, columns);
}

ReplaySortKeys replay_sort_keys(Str sql, unsigned traits, const ReplayColumns *columns)
{
    ReplaySortKeys keys = {0};
    SqlWalk w = sql_walk(sql);
    while (!keys.is_ordered && sql_walk_next(&w)) {
        keys.is_ordered = w.depth == 0 && sql_walk_is(&w, "by") && is_word_in(w.last, "order");
    }
    while (keys.is_ordered && !keys.is_whole && keys.n < REPLAY_SORT_KEYS_MAX) {
        const uint32_t column = take_item(&w, sql, traits, columns);
        if (column >= columns->n) {
            break;
        }
        keys.columns[keys.n++] = column;
        keys.is_whole = !sql_walk_is(&w, ",");
    }
    /* A cursor, a prepared statement or a COPY may have an order that this text does not show. */
    keys.is_ordered |= (traits & (TRAIT_QUERY | TRAIT_WRITES)) == 0;
    return keys;
}
