/*
 * exec/key_dictionary.c: see key_dictionary.h.
 *
 * Strings lie in the table itself, and at most a quarter of the slots is used. So a look-up reads two places, and seldom
 * needs a second step.
 */
#include "exec/key_dictionary.h"

enum { PROBES_MAX = 64 };

void key_dictionary_init(KeyDictionary *d)
{
    memset(d->slots, 0, sizeof d->slots);
    d->strings[0] = (KeyString){UINT64_MAX, 0}; /* no string has that length */
    d->n_codes = 1;
}

/* The lowest byte is the length. A short view ends in zeros (V1); the halves of a longer string may overlap. */
static inline KeyString string_of(const StrView *s)
{
    if (s->len <= STRVIEW_INLINE) {
        return (KeyString){load_u64(s), load_u64((const char *)s + 8)};
    }
    return (KeyString){load_u64(s->ptr) << 8 | s->len, load_u64(s->ptr + s->len - 8)};
}

static inline uint16_t home_of(KeyString s)
{
    const uint64_t mixed = s.low * UINT64_C(0x9e3779b97f4a7c15) ^ s.high;
    return (uint16_t)((mixed ^ mixed >> 32) * UINT64_C(0xd6e8feb86659fd93) >> 48);
}

static inline bool is_same(KeyString a, KeyString b)
{
    return a.low == b.low && a.high == b.high;
}

/* 0: there is no room. */
static uint16_t find_or_add(KeyDictionary *d, KeyString s, uint16_t at)
{
    for (unsigned i = 0; i < PROBES_MAX; i++, at++) {
        if (d->slots[at] == 0 && d->n_codes < KEY_DICTIONARY_STRINGS) {
            d->strings[d->n_codes] = s;
            d->slots[at] = (uint16_t)d->n_codes++;
        }
        if (d->slots[at] == 0 || is_same(d->strings[d->slots[at]], s)) {
            return d->slots[at];
        }
    }
    return 0;
}

/*
 * Does the work of key_dictionary_encode. It is inlined so that the case without `sel` and `nulls` gets its own loop.
 */
static inline __attribute__((always_inline)) bool encode(KeyDictionary *d, const StrView *values, const uint64_t *nulls,
                                                         const uint16_t *sel, uint32_t n, uint16_t *out_codes)
{
    for (size_t i = 0; i < n; i++) {
        const size_t row = sel != NULL ? sel[i] : i;
        if (nulls != NULL && (nulls[row / 64] >> (row % 64) & 1) != 0) {
            out_codes[row] = 0;
            continue;
        }
        if (UNLIKELY(values[row].len > KEY_DICTIONARY_STRING_BYTES)) {
            return false;
        }
        const KeyString s = string_of(&values[row]);
        const uint16_t at = home_of(s);
        uint16_t code = d->slots[at];
        if (UNLIKELY(!is_same(d->strings[code], s))) {
            code = find_or_add(d, s, at);
            if (code == 0) {
                return false;
            }
        }
        out_codes[row] = code;
    }
    return true;
}

bool key_dictionary_encode(KeyDictionary *d, const Vector *v, const uint16_t *sel, uint32_t n, uint16_t *out_codes)
{
    ASSERT(v->phys == P_STR && (v->kind == VEC_FLAT || (sel == NULL && n == 1)));
    return sel == NULL && v->nulls == NULL ? encode(d, v->data, NULL, NULL, n, out_codes)
                                           : encode(d, v->data, v->nulls, sel, n, out_codes);
}
