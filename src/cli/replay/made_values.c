/*
 * cli/replay/made_values.c: values that a server made and the client sent back.
 *
 * The recording has the keys of each reply's values. Where the sides answer with other values in the same place, each
 * side gets its own whenever a later request has the recorded one.
 *
 * A small integer can mean anything. It is learnt only from a sequence, and replaced only beside a column whose name
 * ends in "id". Unless the sides disagree on it, that ends with its transaction.
 */
#include <inttypes.h>

#include "cli/replay/replay.h"

enum {
    GENERATION_BYTES = 16 * 1024 * 1024,
    TOKEN_BYTES_MIN = 8,
    TOKEN_BYTES_MAX = 128,
    FIRST_USER_OID = 16384,
    ID_PARAMS_MAX = 1024
};
/* A value is found by its scope and recorded key, and by the keys of both sides. Other scopes are transactions. */
#define SCOPE_ALL UINT64_MAX
#define SERIAL_MAX (UINT64_C(1) << 40) /* Larger numbers, such as binary timestamps, are unique enough. */

typedef struct Made {
    Str of_side[SIDES];
    bool is_guess, needs_id_column;
} Made;

void made_values_init(MadeValues *m, Budget *budget)
{
    *m = (MadeValues){0};
    for (unsigned i = 0; i < 2; i++) {
        u64map_init(&m->by_key[i], budget);
        arena_init(&m->arenas[i], budget, 4096);
    }
}

void made_values_done(MadeValues *m)
{
    for (unsigned i = 0; i < 2; i++) {
        u64map_done(&m->by_key[i]);
        arena_done(&m->arenas[i]);
    }
}

static const Made *find(const MadeValues *m, uint64_t scope, uint64_t key)
{
    const Made *made = pointer_at(&m->by_key[m->newer], key_of_pair(scope, key));
    return made != NULL ? made : pointer_at(&m->by_key[!m->newer], key_of_pair(scope, key));
}

bool made_values_are_pair(const MadeValues *m, Str from, Str to)
{
    return find(m, key_of_value(from), key_of_value(to)) != NULL;
}

/*
 * Stores both servers' counterparts of the recorded value with the hash `recorded`, valid in `scope`. Without memory it
 * stores nothing.
 */
static void add(MadeValues *m, uint64_t scope, uint64_t recorded, Made made)
{
    if (m->arenas[m->newer].total_bytes > GENERATION_BYTES) {
        m->newer = !m->newer;
        u64map_clear(&m->by_key[m->newer]);
        arena_reset(&m->arenas[m->newer]);
    }
    Arena *arena = &m->arenas[m->newer];
    U64Map *map = &m->by_key[m->newer];
    const uint64_t pair = key_of_pair(key_of_value(made.of_side[SIDE_FROM]), key_of_value(made.of_side[SIDE_TO]));
    for (Str *v = made.of_side; v < made.of_side + SIDES; v++) {
        if ((v->p = arena_copy(arena, v->p, v->len)) == NULL) {
            return;
        }
    }
    const Made *kept = arena_copy(arena, &made, sizeof made);
    if (kept != NULL && u64map_put(map, key_of_pair(scope, recorded), (uintptr_t)kept) &&
        u64map_put(map, pair, (uintptr_t)kept)) {
        m->has_integers |= made.needs_id_column;
        m->has_others |= !made.needs_id_column;
    }
}

/* ---- learning ---- */

bool recorded_reply_has(const ReplaySession *s, Str value)
{
    const uint64_t key = key_of_value(value);
    return memmem(s->keys.p, s->keys.len, &key, sizeof key) != NULL; /* at most REPLY_VALUES_MAX */
}

/* Can it stand between quotes as it is? */
static bool is_plain_text(Str value)
{
    for (size_t i = 0; i < value.len; i++) {
        if ((uint8_t)value.p[i] < ' ' || (uint8_t)value.p[i] > '~' || value.p[i] == '\'' || value.p[i] == '\\') {
            return false;
        }
    }
    return true;
}

/*
 * Decides whether a value that differs between the recording and the servers is server-generated, and stores it if so.
 */
static void learn(Replay *r, const ReplaySession *s, uint64_t recorded, Made made, bool is_first_column)
{
    const Str from = made.of_side[SIDE_FROM], to = made.of_side[SIDE_TO];
    const bool sides_agree = str_eq(from, to);
    char uuid[UUID_RAW_BYTES];
    uint64_t a, b;
    if (value_as_integer(from, &a) && value_as_integer(to, &b) && a < SERIAL_MAX) {
        made.is_guess = !sides_agree;
        made.needs_id_column = (s->traits & (TRAIT_INSERTS | TRAIT_SEQUENCE)) != 0;
        if (made.needs_id_column && (is_first_column || !sides_agree)) {
            add(&r->made, sides_agree ? s->transaction : SCOPE_ALL, recorded, made);
        } else if (a >= FIRST_USER_OID && b >= FIRST_USER_OID &&
                   (s->traits & (TRAIT_VOLATILE | TRAIT_WRITES | TRAIT_CATALOG)) == TRAIT_VOLATILE && is_first_column) {
            add(&r->made, SCOPE_ALL, recorded, made); /* a large object */
        }
        return;
    }
    const bool is_new = r->n_clients == 0
                            ? !sides_agree
                            : (s->traits & (TRAIT_INSERTS | TRAIT_RANDOM)) != 0 && value_as_uuid(from, uuid);
    if (is_new && from.len >= TOKEN_BYTES_MIN && to.len >= TOKEN_BYTES_MIN && from.len <= TOKEN_BYTES_MAX &&
        to.len <= TOKEN_BYTES_MAX && !recorded_reply_has(s, from) && find(&r->made, SCOPE_ALL, recorded) == NULL &&
        !made_values_are_pair(&r->made, from, to)) {
        add(&r->made, SCOPE_ALL, recorded, made);
    }
}

void made_values_learn(Replay *r, const ReplaySession *s)
{
    ReplyValues values[SIDES];
    bool begins_row[REPLY_VALUES_MAX + 1] = {false};
    const bool has_keys = (s->flags & TRAFFIC_FROM_LOG) == 0;
    size_t n_rows = 0;
    for (unsigned side = 0; side < SIDES; side++) {
        Str rest = strbuf_str(&s->sides[r->n_clients > 0 ? r->first_side : side].reply.messages);
        values[side].n = n_rows = 0;
        for (ClientMessage m; values[side].n < REPLY_VALUES_MAX && messages_next(&rest, &m); n_rows += m.type == 'D') {
            begins_row[values[side].n] = true;
            reply_values_add(&values[side], m);
        }
    }
    if (!r->allows_writes || values[SIDE_FROM].n != values[SIDE_TO].n ||
        (has_keys && values[SIDE_FROM].n != s->keys.len / 8)) {
        return;
    }
    for (size_t i = 0; i < values[SIDE_FROM].n; i++) {
        const Made made = {{values[SIDE_FROM].v[i], values[SIDE_TO].v[i]},
                           .is_guess = n_rows > 1 && (s->traits & TRAIT_INSERTS) == 0};
        const uint64_t from = key_of_value(made.of_side[SIDE_FROM]),
                       recorded = has_keys ? load_u64(s->keys.p + 8 * i) : from;
        if (from != recorded || !str_eq(made.of_side[SIDE_FROM], made.of_side[SIDE_TO])) {
            learn(r, s, recorded, made, begins_row[i]);
        }
    }
}

/* ---- replacing ---- */

typedef struct Replacer {
    const MadeValues *made;
    ReplaySession *s;
    unsigned side;
    StrBuf *out;
} Replacer;

static void put_uuid_like(Str old, const char uuid[UUID_RAW_BYTES], StrBuf *out)
{
    if (old.len == UUID_RAW_BYTES) {
        strbuf_append(out, uuid, UUID_RAW_BYTES);
        return;
    }
    for (unsigned i = 0; i < UUID_RAW_BYTES; i++) {
        strbuf_printf(out, "%s%02x", old.len == UUID_CHARACTERS && i >= 4 && i <= 10 && i % 2 == 0 ? "-" : "",
                      (uint8_t)uuid[i]);
    }
}

/*
 * Appends this server's counterpart of the recorded value `old`, in the same spelling. Returns false, and appends
 * nothing, if there is none.
 */
static bool put_replacement(const Replacer *p, Str old, bool is_id)
{
    const uint64_t key = key_of_value(old);
    const Made *made = find(p->made, p->s->transaction, key);
    char bytes[UUID_RAW_BYTES];
    uint64_t integer;
    if ((made == NULL && (made = find(p->made, SCOPE_ALL, key)) == NULL) || (made->needs_id_column && !is_id)) {
        return false;
    }
    const Str value = made->of_side[p->side];
    if (value_as_integer(old, &integer) && value_as_integer(value, &integer)) {
        if (old.p[0] == '\0') {
            store_be64(bytes, integer);
            strbuf_append(p->out, bytes + 8 - old.len, old.len);
        } else {
            strbuf_printf(p->out, "%" PRIu64, integer);
        }
    } else if (value_as_uuid(old, bytes) && value_as_uuid(value, bytes)) {
        put_uuid_like(old, bytes, p->out);
    } else if (is_plain_text(old) ? is_plain_text(value) : old.len == value.len) {
        strbuf_append(p->out, value.p, value.len);
    } else {
        return false;
    }
    p->s->has_guess |= made->is_guess;
    return true;
}

/*
 * Appends a value, or this server's counterpart if it is server-generated. UUIDs are also replaced within arrays, as
 * text or binary, and within JSON.
 */
static void put_value(const Replacer *p, Str value, bool is_id)
{
    size_t copied = 0;
    if (value.len <= TOKEN_BYTES_MAX && put_replacement(p, value, is_id)) {
        return;
    }
    for (size_t i = 0; i + UUID_RAW_BYTES <= value.len; i++) {
        const size_t len = starts_with_uuid(str_after(value, i))                    ? UUID_CHARACTERS
                           : i >= 4 && load_be32(value.p + i - 4) == UUID_RAW_BYTES ? UUID_RAW_BYTES
                                                                                    : 0;
        if (len > 0 && i >= copied) {
            strbuf_append(p->out, value.p + copied, i - copied);
            copied = put_replacement(p, (Str){value.p + i, len}, false) ? i + len : i;
        }
    }
    strbuf_append(p->out, value.p + copied, value.len - copied);
}

/* Returns an iterator over the tokens of `sql`, or over none if no value can need replacing. */
static SqlWalk walk_if(bool is_needed, Str sql)
{
    return sql_walk(is_needed ? sql : (Str){sql.p, 0});
}

void made_values_put_sql(Replay *r, ReplaySession *s, unsigned side, Str sql, StrBuf *out)
{
    ASSERT(side < SIDES);
    const Replacer p = {&r->made, s, side, out};
    const char *copied = sql.p;
    const bool *is_id_at = r->made.has_integers ? replay_find_ids(&s->arena, sql) : NULL;
    for (SqlWalk w = walk_if(r->made.has_integers || r->made.has_others, sql); sql_walk_next(&w);) {
        if (w.kind == SCAN_STRING || w.kind == SCAN_INTEGER) {
            const Str value = w.kind == SCAN_STRING ? (Str){w.text.p + 1, w.text.len - 2} : w.text;
            strbuf_append(out, copied, (size_t)(value.p - copied));
            put_value(&p, value, is_id_at != NULL && is_id_at[w.text.p - sql.p]);
            copied = value.p + value.len;
        }
    }
    strbuf_append(out, copied, (size_t)(sql.p + sql.len - copied));
}

void made_values_put_bound(Replay *r, ReplaySession *s, unsigned side, Str sql, Str bound, StrBuf *out)
{
    ASSERT(side < SIDES);
    const Replacer p = {&r->made, s, side, out};
    bool is_id[ID_PARAMS_MAX] = {false};
    uint64_t number;
    const bool *is_id_at = r->made.has_integers ? replay_find_ids(&s->arena, sql) : NULL;
    for (SqlWalk w = walk_if(is_id_at != NULL, sql); sql_walk_next(&w);) {
        if (w.kind == SCAN_PARAM && value_as_integer(str_after(w.text, 1), &number) && number < ID_PARAMS_MAX) {
            is_id[number] |= is_id_at != NULL && is_id_at[w.text.p - sql.p];
        }
    }
    Str rest = bound;
    (void)message_bytes(&rest, 2 * (size_t)message_u16(&rest));
    const uint32_t n = message_u16(&rest);
    strbuf_append(out, bound.p, bound.len - rest.len);
    for (uint32_t i = 1; i <= n && rest.len > 0 && (r->made.has_integers || r->made.has_others); i++) {
        const Str value = messages_value(&rest);
        const size_t begin = out->len;
        message_put_u32(out, UINT32_MAX);
        if (value.p != NULL && !out->failed) {
            put_value(&p, value, i < ID_PARAMS_MAX && is_id[i]);
            store_be32(out->p + begin, (uint32_t)(out->len - begin - 4));
        }
    }
    strbuf_append(out, rest.p, rest.len);
}
