/*
 * exec/group_cache.c: groups of short keys, found without hashing or comparing values (see collect.h).
 *
 * Key idea: all keys of a row are packed into one word, column by column, each in as many bits as its values have needed so far. A small
 * table leads from words to numbers of groups. Only rows whose word is not there are hashed and looked up by groups_find, and their
 * words are noted then.
 *
 * The cache knows nothing of types. Values that are equal in other bits (0 and -0, 'a' and 'a ' as char, 1.0 and 1.00) are several words,
 * and groups_find has given each of them the same group.
 *
 * Words of few bits are places in an array instead. And where keys come in runs, only the first row of each run is looked up.
 *
 * It is used while groups or bits are few, and given up for the rest of the execution when it has missed more rows than it has found: keys that
 * are too long, or that do not come again. If strings are among keys that do come again, it starts over once, with their codes in
 * a dictionary (key_dictionary.h) in place of their bytes.
 *
 * Invariants
 *  G2  Rows with the same word have the same bits, or NULL, in each key. So a word counts only if every value fitted its field, and the
 *      table is emptied when a field is widened.
 *  G3  What the table has are groups that exist: it is emptied with them, and GROUP_NONE is never noted.
 */
#include "base/testing/code_paths.h"
#include "base/try.h"
#include "exec/collect.h"
#include "exec/key_dictionary.h"

enum {
    SLOT_BITS = 11,
    SLOTS = 1 << SLOT_BITS,
    WORDS_MAX = SLOTS / 4,          /* so that most are in the first slot tried */
    ROWS_BEFORE = 1024,             /* fewer do not pay for emptying the table */
    FIRST_CREDIT = 8 * VECTOR_SIZE, /* misses while it learns */
    STRING_LEN_BITS = 3,            /* strings of up to 7 bytes */
    WORD_BITS = 64,
    DIRECT_BITS_MAX = 16,
    DIRECT_WORK_MEM_MIN = 4 << 20,
    DICTIONARY_ROWS_BEFORE = 16 * VECTOR_SIZE,
    DICTIONARY_WORK_MEM_PART = 4,
    RUN_ROWS = 16, /* on average, at least */
};

/* A key's bits in the word: its value, and above that one for NULL if there has been any. */
typedef struct Field {
    uint8_t shift;
    uint8_t value_bits; /* at least 1 */
    bool nullable;
} Field;

/* What the values of one key in one batch ask of their field. */
typedef struct Needs {
    uint64_t codes; /* all of them, or-ed */
    bool nulls;
    bool too_long; /* for any field */
} Needs;

struct GroupCache {
    uint64_t slot_words[SLOTS];
    uint32_t slot_groups[SLOTS]; /* GROUP_NONE: empty */
    uint32_t n_words;
    uint32_t word_bits;
    uint32_t *direct; /* groups by word; it takes the place of the slots while word_bits <= direct_bits */
    uint32_t direct_bits;
    uint64_t multiplier; /* 0 when all hashes are to be equal */
    Field fields[WORD_BITS];
    KeyDictionary *dictionaries[WORD_BITS]; /* by key; NULL: its bytes are packed */
    /* Of one call, as long as a vector: */
    uint64_t *words;  /* by place in the selection; after look_up by place in `missed` */
    uint16_t *missed; /* rows */
    uint16_t *codes;  /* by row; NULL while there are no dictionaries */
};

/* ---- packing ---- */

/* A value as a number, small where the value is short. Bits in *io_lost: it was not all of the value. */
static inline __attribute__((always_inline)) uint64_t code_of(PhysType phys, const void *data, size_t row,
                                                              uint64_t *io_lost)
{
    switch (phys) {
    case P_BOOL: return ((const uint8_t *)data)[row];
    case P_I16: return ((const uint16_t *)data)[row];
    case P_I32: return load_u32((const char *)data + row * 4);
    case P_I64: return load_u64((const char *)data + row * 8);
    case P_STR: {
        const StrView *s = (const StrView *)data + row;
        *io_lost |= s->len;
        return (load_u64(s->inl) << STRING_LEN_BITS) + s->len; /* zeros follow its bytes (V1) */
    }
    default: *io_lost |= load_u64((const char *)data + row * 16 + 8); return load_u64((const char *)data + row * 16);
    }
}

static inline __attribute__((always_inline)) Needs pack_values(PhysType phys, Field f, const Vector *v,
                                                               const uint16_t *sel, size_t n, uint64_t *restrict words)
{
    const void *data = v->data;
    uint64_t codes = 0;
    uint64_t lost = 0;
    uint64_t nulls = 0;
    if (v->nulls != NULL) {
        uint64_t null_bit = f.nullable ? UINT64_C(1) << (f.shift + f.value_bits) : 0;
        for (size_t i = 0; i < n; i++) {
            uint32_t row = sel_row(sel, (uint32_t)i);
            uint64_t null = 0 - (v->nulls[row / 64] >> (row % 64) & 1); /* masks the garbage under a NULL */
            uint64_t its_lost = 0;
            uint64_t code = code_of(phys, data, row, &its_lost) & ~null;
            words[i] |= code << f.shift | (null_bit & null);
            codes |= code;
            lost |= its_lost & ~null;
            nulls |= null;
        }
    } else if (sel != NULL) {
        for (size_t i = 0; i < n; i++) {
            uint64_t code = code_of(phys, data, sel[i], &lost);
            words[i] |= code << f.shift;
            codes |= code;
        }
    } else {
        for (size_t i = 0; i < n; i++) {
            uint64_t code = code_of(phys, data, i, &lost);
            words[i] |= code << f.shift;
            codes |= code;
        }
    }
    return (Needs){codes, nulls != 0, (phys == P_STR ? lost >> STRING_LEN_BITS : lost) != 0};
}

/* Adds one key to the words, whether it fits its field or not. Of a constant only row 0 may be asked for. */
static Needs pack_key(GroupCache *c, uint32_t key, const Vector *v, const uint16_t *sel, uint32_t n, uint64_t *words)
{
    const Field f = c->fields[key];
    if (c->dictionaries[key] != NULL) {
        return key_dictionary_encode(c->dictionaries[key], v, sel, n, c->codes)
                   ? pack_values(P_I16, f, &(Vector){.data = c->codes, .nulls = v->nulls}, sel, n, words)
                   : (Needs){.too_long = true};
    }
    switch (v->phys) {
    case P_BOOL: return pack_values(P_BOOL, f, v, sel, n, words);
    case P_I16: return pack_values(P_I16, f, v, sel, n, words);
    case P_I32:
    case P_F32: return pack_values(P_I32, f, v, sel, n, words);
    case P_I64:
    case P_F64: return pack_values(P_I64, f, v, sel, n, words);
    case P_STR: return pack_values(P_STR, f, v, sel, n, words);
    default: return pack_values(P_I128, f, v, sel, n, words);
    }
}

static Needs pack_constant(GroupCache *c, uint32_t key, const Vector *v, uint32_t n, uint64_t *words)
{
    uint64_t word = 0;
    Needs needs = pack_key(c, key, v, NULL, 1, &word);
    for (uint32_t i = 0; i < n; i++) {
        words[i] |= word;
    }
    return needs;
}

static void empty(GroupCache *c)
{
    memset(c->slot_groups, 0xff, sizeof c->slot_groups);
    if (c->direct != NULL) {
        memset(c->direct, 0xff, sizeof *c->direct << c->direct_bits);
    }
    c->n_words = 0;
}

typedef enum Packed { PACKED, PACKED_WIDENED, PACKED_TOO_LONG } Packed;

/* Makes the words of a batch. They hold (G2) only if the answer is PACKED; after PACKED_WIDENED they will the next time. */
static Packed pack(GroupCache *c, const Vector *const *keys, uint32_t n_keys, const uint16_t *sel, uint32_t n)
{
    Field wider[WORD_BITS];
    uint32_t used = 0;
    bool same = true;
    memset(c->words, 0, n * sizeof *c->words);
    for (uint32_t k = 0; k < n_keys; k++) {
        Field f = c->fields[k];
        Needs needs = keys[k]->kind == VEC_CONSTANT ? pack_constant(c, k, keys[k], n, c->words)
                                                    : pack_key(c, k, keys[k], sel, n, c->words);
        uint8_t bits = (uint8_t)(WORD_BITS - __builtin_clzll(needs.codes | 1));
        wider[k] = (Field){(uint8_t)used, bits > f.value_bits ? bits : f.value_bits, f.nullable || needs.nulls};
        same &= wider[k].value_bits == f.value_bits && wider[k].nullable == f.nullable;
        used += (uint32_t)wider[k].value_bits + wider[k].nullable;
        if (needs.too_long || used > WORD_BITS) {
            c->word_bits = WORD_BITS;
            return PACKED_TOO_LONG;
        }
    }
    c->word_bits = used;
    if (same) {
        return PACKED;
    }
    memcpy(c->fields, wider, n_keys * sizeof *wider);
    empty(c);
    return PACKED_WIDENED;
}

/* ---- the table ---- */

/* The slot that has the word, or the empty one where it belongs. */
static inline size_t slot_for(const GroupCache *c, uint64_t multiplier, uint64_t word)
{
    size_t at = word * multiplier >> (WORD_BITS - SLOT_BITS);
    while (UNLIKELY(c->slot_words[at] != word) && c->slot_groups[at] != GROUP_NONE) {
        at = (at + 1) % SLOTS;
    }
    return at;
}

static bool is_direct(const GroupCache *c)
{
    return c->direct != NULL && c->word_bits <= c->direct_bits;
}

/* Returns how many rows are in c->missed. */
static inline __attribute__((always_inline)) uint32_t look_up(GroupCache *c, const uint16_t *sel, uint32_t n,
                                                              uint32_t *groups)
{
    uint64_t *words = c->words;
    uint64_t multiplier = c->multiplier;
    const uint32_t *direct = is_direct(c) ? c->direct : NULL;
    uint32_t n_missed = 0;
    for (size_t i = 0; i < n; i++) {
        size_t row = sel != NULL ? sel[i] : i;
        uint32_t group = direct != NULL ? direct[words[i]] : c->slot_groups[slot_for(c, multiplier, words[i])];
        groups[row] = group;
        if (UNLIKELY(group == GROUP_NONE)) {
            words[n_missed] = words[i];
            c->missed[n_missed++] = (uint16_t)row;
        }
    }
    return n_missed;
}

static void note_missed(GroupCache *c, uint32_t n_missed, const uint32_t *groups)
{
    if (is_direct(c)) {
        for (uint32_t i = 0; i < n_missed; i++) {
            c->direct[c->words[i]] = groups[c->missed[i]];
        }
        c->n_words |= n_missed > 0; /* so that group_cache_clear empties it */
        return;
    }
    for (uint32_t i = 0; i < n_missed && c->n_words < WORDS_MAX; i++) {
        size_t at = slot_for(c, c->multiplier, c->words[i]);
        uint32_t group = groups[c->missed[i]];
        ASSERT(c->slot_groups[at] == GROUP_NONE || c->slot_groups[at] == group); /* G2 */
        if (c->slot_groups[at] == GROUP_NONE && group != GROUP_NONE) {
            c->slot_words[at] = c->words[i];
            c->slot_groups[at] = group;
            c->n_words++;
        }
    }
}

/* ---- in front of the groups ---- */

static void reset_fields(GroupCache *c, uint32_t n_keys)
{
    for (uint32_t k = 0; k < n_keys; k++) {
        c->fields[k] = (Field){.shift = (uint8_t)k, .value_bits = 1};
    }
    c->word_bits = 0;
    empty(c);
}

static STATUS make_cache(Groups *g)
{
    Exec *e = g->tuples.op->exec;
    GroupCache *c = ARENA_NEW(&e->arena, GroupCache);
    uint64_t *words = SCRATCH(&e->arena, uint64_t, e->env->vector_size);
    uint16_t *missed = SCRATCH(&e->arena, uint16_t, e->env->vector_size);
    if (c == NULL || words == NULL || missed == NULL) {
        return ctx_nomem(e->cx, sizeof *c);
    }
    c->words = words;
    c->missed = missed;
    c->multiplier = e->env->all_hashes_equal ? 0 : UINT64_C(0x9e3779b97f4a7c15); /* 2^64 by the golden ratio */
    reset_fields(c, g->tuples.n_columns);
    g->cache = c;
    return ST_OK;
}

void group_cache_clear(Groups *g)
{
    g->n_rows = 0;
    if (g->cache != NULL && g->cache->n_words > 0) {
        empty(g->cache);
    }
}

/* Is the array in use, or worth making? */
static bool direct_pays(const Groups *g)
{
    const GroupCache *c = g->cache;
    return c == NULL || is_direct(c) ||
           (c->word_bits <= DIRECT_BITS_MAX && g->n_rows >= UINT64_C(1) << c->word_bits &&
            g->tuples.op->exec->env->work_mem_bytes >= DIRECT_WORK_MEM_MIN);
}

static bool cache_pays(const Groups *g)
{
    return g->n_rows >= op_threshold(g->tuples.op, ROWS_BEFORE) && (g->tuples.count <= WORDS_MAX || direct_pays(g)) &&
           g->tuples.n_columns <= WORD_BITS && g->cache_gain > -FIRST_CREDIT;
}

static bool dictionaries_pay(const Groups *g)
{
    const Tuples *t = &g->tuples;
    if (g->cache == NULL || g->cache->codes != NULL || g->n_rows < op_threshold(t->op, DICTIONARY_ROWS_BEFORE) ||
        t->count > g->n_rows / 2 || t->count >= KEY_DICTIONARY_STRINGS) {
        return false;
    }
    size_t bytes = 0;
    for (uint32_t k = 0; k < t->n_columns; k++) {
        bytes += t->columns[k].type.phys == P_STR ? sizeof(KeyDictionary) : 0;
    }
    return bytes > 0 && bytes <= collect_allowance(t->op, 0, t->op->exec->env->work_mem_bytes) / DICTIONARY_WORK_MEM_PART;
}

static STATUS make_dictionaries(Groups *g)
{
    Exec *e = g->tuples.op->exec;
    GroupCache *c = g->cache;
    c->codes = SCRATCH(&e->arena, uint16_t, e->env->vector_size);
    if (c->codes == NULL) {
        return ctx_nomem(e->cx, e->env->vector_size * sizeof *c->codes);
    }
    reset_fields(c, g->tuples.n_columns); /* G2 */
    g->cache_gain = 2 * (int64_t)g->tuples.count; /* each group is missed again */
    for (uint32_t k = 0; k < g->tuples.n_columns; k++) {
        if (g->tuples.columns[k].type.phys == P_STR) {
            c->dictionaries[k] = SCRATCH(&e->arena, KeyDictionary, 1);
            if (c->dictionaries[k] == NULL) {
                return ctx_nomem(e->cx, sizeof(KeyDictionary));
            }
            key_dictionary_init(c->dictionaries[k]);
        }
    }
    return ST_OK;
}

static STATUS make_direct(Exec *e, GroupCache *c)
{
    COUNT_PATH(group_cache_direct);
    c->direct_bits = c->word_bits;
    c->direct = SCRATCH(&e->arena, uint32_t, (size_t)1 << c->direct_bits);
    empty(c);
    return c->direct != NULL ? ST_OK : ctx_nomem(e->cx, sizeof *c->direct << c->direct_bits);
}

static STATUS hash_and_find(Groups *g, const Vector *const *keys, const uint16_t *sel, uint32_t n, uint64_t *hashes,
                            uint32_t *groups)
{
    hash_keys(&g->tuples, g->tuples.n_columns, keys, sel, n, hashes);
    return groups_find(g, keys, hashes, sel, n, groups);
}

static STATUS find_by_words(Groups *g, const Vector *const *keys, const uint16_t *sel, uint32_t n, uint64_t *hashes,
                            uint32_t *groups)
{
    COUNT_PATH(group_cache);
    GroupCache *c = g->cache;
    TRY(!is_direct(c) && direct_pays(g) ? make_direct(g->tuples.op->exec, c) : ST_OK);
    uint32_t n_missed = sel != NULL ? look_up(c, sel, n, groups) : look_up(c, NULL, n, groups);
    g->cache_gain += (int64_t)(n - n_missed) - n_missed;
    /* groups_find clears these bits only as far as the rows that it is given. */
    memset(g->fresh, 0, vec_null_words(sel_bound(sel, n)) * sizeof *g->fresh);
    Status st = n_missed > 0 ? hash_and_find(g, keys, c->missed, n_missed, hashes, groups) : ST_OK;
    if (st == ST_OK) {
        note_missed(c, n_missed, groups);
    }
    return st;
}

/* ---- runs ---- */

typedef struct Runs {
    uint32_t n;
    uint16_t rows[VECTOR_SIZE / RUN_ROWS + 2]; /* the first of each */
    uint32_t ends[VECTOR_SIZE / RUN_ROWS + 2]; /* places in the selection */
} Runs;

static inline __attribute__((always_inline)) uint32_t run_end_sized(size_t bytes, const char *values, const uint16_t *sel,
                                                                    uint32_t at, uint32_t end)
{
    const char *first = values + sel_row(sel, at) * bytes;
    while (at < end && memcmp(values + sel_row(sel, at) * bytes, first, bytes) == 0) {
        at++;
    }
    return at;
}

/* The first place before `end` whose value may differ from that at `at`, or `end`. */
static uint32_t run_end(const Vector *v, const uint16_t *sel, uint32_t at, uint32_t end)
{
    if (v->kind == VEC_CONSTANT) {
        return end;
    }
    switch (v->nulls == NULL ? phys_bytes((PhysType)v->phys) : 0) {
    case 4: return run_end_sized(4, v->data, sel, at, end);
    case 8: return run_end_sized(8, v->data, sel, at, end);
    case 16: return run_end_sized(16, v->data, sel, at, end);
    default: return at + 1;
    }
}

/* False as soon as they prove short. A key is compared only a little beyond where another one changes. */
static bool find_runs(const Vector *const *keys, uint32_t n_keys, const uint16_t *sel, uint32_t n, Runs *out)
{
    enum { STEP_ROWS = 8 * RUN_ROWS };
    out->n = 0;
    for (uint32_t at = 0; at < n; at = out->ends[out->n++]) {
        uint32_t end = n - at < STEP_ROWS ? n : at + STEP_ROWS;
        if (out->n > 1 + at / RUN_ROWS) {
            return false;
        }
        for (uint32_t k = n_keys; k-- > 0;) {
            end = run_end(keys[k], sel, at, end);
        }
        out->rows[out->n] = (uint16_t)sel_row(sel, at);
        out->ends[out->n] = end;
    }
    return true;
}

static STATUS find_by_runs(Groups *g, const Vector *const *keys, const uint16_t *sel, uint32_t n, const Runs *runs,
                           uint64_t *hashes, uint32_t *groups)
{
    COUNT_PATH(groups_by_runs);
    memset(g->fresh, 0, vec_null_words(sel_bound(sel, n)) * sizeof *g->fresh);
    TRY(hash_and_find(g, keys, runs->rows, runs->n, hashes, groups));
    for (uint32_t r = 0, at = 0; r < runs->n; r++) {
        const uint32_t first = runs->rows[r], group = groups[first], end = runs->ends[r];
        for (uint32_t i = at; group == GROUP_NONE && i < end; i++) {
            hashes[sel_row(sel, i)] = hashes[first];
        }
        for (; at < end; at++) {
            groups[sel_row(sel, at)] = group;
        }
    }
    return ST_OK;
}

Status groups_find_keys(Groups *g, const Vector *const *keys, const uint16_t *sel, uint32_t n, uint64_t *hashes,
                        uint32_t *groups)
{
    bool pays = cache_pays(g);
    Runs runs;
    g->n_rows += n;
    if (n >= 4 * RUN_ROWS && find_runs(keys, g->tuples.n_columns, sel, n, &runs)) {
        return find_by_runs(g, keys, sel, n, &runs, hashes, groups);
    }
    if (!pays && dictionaries_pay(g)) {
        COUNT_PATH(group_cache_dictionary);
        TRY(make_dictionaries(g));
    } else if (!pays) {
        return hash_and_find(g, keys, sel, n, hashes, groups);
    }
    Status st = g->cache == NULL ? make_cache(g) : ST_OK;
    if (st != ST_OK) {
        return st;
    }
    Packed packed = pack(g->cache, keys, g->tuples.n_columns, sel, n);
    if (packed == PACKED_WIDENED) {
        packed = pack(g->cache, keys, g->tuples.n_columns, sel, n);
        COUNT_PATH(group_cache_widened);
        ASSERT(packed == PACKED);
    }
    if (packed == PACKED_TOO_LONG) {
        g->cache_gain -= n;
        return hash_and_find(g, keys, sel, n, hashes, groups);
    }
    return find_by_words(g, keys, sel, n, hashes, groups);
}
