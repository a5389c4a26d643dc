/*
 * exec/join/join_extreme.c: puts the best partner of each key at the head of its chain in a hash join's table, and
 * unlinks the others if it decides the condition (plan/join/join_extreme.h).
 *
 * Tuples are named as in the chains, by their number + 1, and 0 stands for none.
 */
#include "plan/join/join_extreme.h"

#include "base/testing/code_paths.h"
#include "base/try.h"
#include "base/work.h"
#include "exec/join/join.h"

typedef struct Relink {
    Ctx *cx;
    const JoinState *s;
    const PhysicalExtreme *extreme;
    Tuples keys;                           /* the table, as if it had no other columns */
    uint32_t columns[EXTREME_COLUMNS_MAX]; /* in the table */
    uint32_t steps;
} Relink;

typedef struct Chain {
    uint32_t first, last;
} Chain;

static uint32_t *next_of(const Relink *r, uint32_t tuple)
{
    return &tuple_head(&r->s->table, tuple - 1)->next;
}

static void append(const Relink *r, Chain *chain, uint32_t tuple)
{
    *next_of(r, tuple) = 0;
    *(chain->first == 0 ? &chain->first : next_of(r, chain->last)) = tuple;
    chain->last = tuple;
}

/* Returns the tuple's value in the extreme's column `i`, or NULL for SQL's NULL. */
static const void *value_of(const Relink *r, uint32_t tuple, uint32_t i)
{
    const Tuples *t = &r->s->table;
    const char *row = tuple_at(t, tuple - 1);
    const uint32_t column = r->columns[i];
    return row[t->nulls_at + column / 8] >> (column % 8) & 1 ? NULL : row + t->columns[column].at;
}

/* Returns a positive number if tuple `a` is a better partner than `b`, and 0 if they are equally good. */
static int compare_partners(const Relink *r, uint32_t a, uint32_t b)
{
    for (uint32_t i = 0; i < r->extreme->n; i++) {
        const TupleColumn *c = &r->s->table.columns[r->columns[i]];
        const void *x = value_of(r, a, i), *y = value_of(r, b, i);
        if (x == NULL || y == NULL) {
            return (x != NULL) - (y != NULL);
        }
        const int order = c->compare(&c->type, x, y);
        if (order != 0) {
            return (order > 0) == r->extreme->columns[i].is_greatest ? 1 : -1;
        }
    }
    return 0;
}

/* Returns whether the tuple has a long value that has not been read, and so cannot be compared. */
static bool has_reference(const Relink *r, uint32_t tuple)
{
    bool has = false;
    for (uint32_t i = 0; i < r->extreme->n && exec_met_long_values(r->s->op->exec); i++) {
        const void *value = value_of(r, tuple, i);
        has |= value != NULL && r->s->table.columns[r->columns[i]].type.phys == P_STR && is_long_ref(value);
    }
    return has;
}

static bool have_one_key(const Relink *r, uint32_t a, uint32_t b)
{
    return r->s->direct.first != NULL ||
           tuples_rows_equal(&r->keys, tuple_at(&r->keys, a - 1), tuple_at(&r->keys, b - 1), 0);
}

/* What is known of the tuples of one key that have been seen. */
typedef struct Partners {
    uint32_t best;
    uint32_t different; /* one whose value is not that of `best`, nor NULL */
    Chain others;       /* those that the condition must still see */
} Partners;

static void add_partner(const Relink *r, Partners *p, uint32_t tuple)
{
    if (has_reference(r, tuple)) {
        append(r, &p->others, tuple);
        return;
    }
    const int order = p->best == 0 ? 1 : compare_partners(r, tuple, p->best);
    const uint32_t worse = order > 0 ? p->best : tuple;
    if (order > 0) {
        p->best = tuple;
    }
    if (worse != 0 && !r->extreme->decides) {
        append(r, &p->others, worse);
    } else if (worse != 0 && r->extreme->is_unequal && order != 0 && value_of(r, worse, 0) != NULL) {
        p->different = worse;
    }
}

/* Moves the tuples with the key of the first one from the chain *io_first to the end of `to`, the best one first. */
static Status move_first_key(Relink *r, uint32_t *io_first, Chain *to)
{
    const uint32_t first = *io_first;
    Partners p = {0};
    Chain other_keys = {0};
    for (uint32_t tuple = first, next; tuple != 0; tuple = next) {
        TRY(ctx_round(r->cx, r->steps++));
        next = *next_of(r, tuple);
        if (tuple == first || have_one_key(r, first, tuple)) {
            add_partner(r, &p, tuple);
        } else {
            append(r, &other_keys, tuple);
        }
    }
    if (p.best != 0) {
        append(r, to, p.best);
    }
    if (p.different != 0) {
        append(r, to, p.different);
    }
    if (p.others.first != 0) {
        *(to->first == 0 ? &to->first : next_of(r, to->last)) = p.others.first;
        to->last = p.others.last;
    }
    *io_first = other_keys.first;
    return ST_OK;
}

/* Different keys may share a chain. */
static Status relink_chain(Relink *r, uint32_t *io_first)
{
    Chain all = {0};
    TRY(ctx_round(r->cx, r->steps++));
    if (*io_first == 0 || *next_of(r, *io_first) == 0) {
        return ST_OK;
    }
    COUNT_PATH_IF(join_keeps_extremes, r->extreme->decides);
    COUNT_PATH_IF(join_tries_extreme_first, !r->extreme->decides);
    for (uint32_t rest = *io_first; rest != 0;) {
        TRY(move_first_key(r, &rest, &all));
    }
    *io_first = all.first;
    return ST_OK;
}

static uint32_t column_in_table(const JoinState *s, const Expr *column)
{
    const Physical *right = s->op->node->right;
    uint32_t i = 0;
    while (i < s->n_right && right->ids[i] != column->u.column) {
        i++;
    }
    ASSERT(i < s->n_right && s->needed[s->n_left + i]);
    return s->right_at[i];
}

Status join_put_extremes_first(Ctx *cx, JoinState *s)
{
    ASSERT(!join_gives_all_pairs(s) && !s->node->right_only);
    Relink r = {.cx = cx, .s = s, .extreme = s->node->extreme, .keys = s->table};
    r.keys.n_columns = s->n_keys;
    for (uint32_t i = 0; i < r.extreme->n; i++) {
        const Expr *column = r.extreme->columns[i].column;
        r.columns[i] = column_in_table(s, column);
        if (s->table.columns[r.columns[i]].type.collator != column->type.collator) {
            return ST_OK;
        }
    }
    for (uint64_t i = 0; i < s->direct.n; i++) {
        TRY(relink_chain(&r, &s->direct.first[i]));
    }
    for (uint32_t i = 0; i < s->n_slots; i++) {
        uint32_t first = (uint32_t)s->slots[i];
        TRY(relink_chain(&r, &first));
        s->slots[i] = (s->slots[i] >> 32 << 32) | first;
    }
    return ST_OK;
}
