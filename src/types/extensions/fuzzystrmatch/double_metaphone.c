/*
 * types/extensions/fuzzystrmatch/double_metaphone.c: Lawrence Philips's Double Metaphone (C/C++ Users Journal, June
 * 2000): two codes of up to four characters for a name, for its usual pronunciation and for another one.
 *
 * Each consonant with several sounds has a function, whose first matching rule decides.
 */
#include "types/extensions/fuzzystrmatch/sound.h"

#include "base/minmax.h"

enum { CODE_BYTES = 4 };

typedef struct Name {
    Word w;
    int64_t last;         /* the place of its last character */
    bool is_slavo_german; /* it has W, K or CZ */
} Name;

/* The two codes for some letters, and how many they are. X stands for "sh" and 0 for "th". */
typedef struct Sound {
    const char *usual, *other;
    int letters;
} Sound;

static Sound same(const char *code, int letters)
{
    return (Sound){code, code, letters};
}

static bool has(const Name *n, int64_t offset, const char *spellings)
{
    return spells(&n->w, offset, spellings);
}

static bool begins(const Name *n, const char *spellings)
{
    return has(n, -n->w.at, spellings);
}

static bool is_vowel(const Name *n, int64_t offset)
{
    return letter_in(&n->w, offset, "AEIOUY");
}

static bool is_germanic(const Name *n)
{
    return begins(n, "VAN |VON |SCH");
}

/* One letter, or two if the second is one of these. */
static int doubled(const Name *n, const char *letters)
{
    return letter_in(&n->w, 1, letters) ? 2 : 1;
}

static Sound sound_of_ch(const Name *n)
{
    const int64_t at = n->w.at;
    if (at > 0 && has(n, 0, "CHAE")) {
        return (Sound){"K", "X", 2};
    }
    const bool is_greek = (at == 0 && has(n, 1, "HARAC|HARIS|HOR|HYM|HIA|HEM") && !begins(n, "CHORE")) ||
                          has(n, -2, "ORCHES|ARCHIT|ORCHID");
    if (is_greek || is_germanic(n) || has(n, 2, "T|S") ||
        ((at == 0 || has(n, -1, "A|O|U|E")) && letter_in(&n->w, 2, "LRNMBHFVW "))) {
        return same("K", 2);
    }
    return at == 0 ? same("X", 2) : begins(n, "MC") ? same("K", 2) : (Sound){"X", "K", 2};
}

static Sound sound_of_c(const Name *n)
{
    const int64_t at = n->w.at;
    if ((at > 1 && !is_vowel(n, -2) && has(n, -1, "ACH") && (!has(n, 2, "I|E") || has(n, -2, "BACHER|MACHER"))) ||
        has(n, 0, "CHIA")) {
        return same("K", 2);
    }
    if (at == 0 && has(n, 0, "CAESAR")) {
        return same("S", 2);
    }
    if (has(n, 0, "CH")) {
        return sound_of_ch(n);
    }
    if (has(n, 0, "CZ") && !has(n, -2, "WICZ")) {
        return (Sound){"S", "X", 2};
    }
    if (has(n, 1, "CIA")) {
        return same("X", 3);
    }
    if (has(n, 0, "CC") && !(at == 1 && begins(n, "M"))) {
        const bool is_ks = (at == 1 && begins(n, "A")) || has(n, -1, "UCCEE|UCCES");
        return has(n, 2, "I|E|H") && !has(n, 2, "HU") ? same(is_ks ? "KS" : "X", 3) : same("K", 2);
    }
    if (has(n, 1, "I|E|Y")) {
        return (Sound){"S", has(n, 1, "IO|IE|IA") ? "X" : "S", 2};
    }
    return same("K", has(n, 1, " C| Q| G") ? 3 : has(n, 1, "CE|CI") ? 1 : doubled(n, "CKGQ"));
}

static Sound sound_of_gh(const Name *n)
{
    if (n->w.at == 0 || !is_vowel(n, -1)) {
        return same(n->w.at == 0 && has(n, 2, "I") ? "J" : "K", 2);
    }
    if (has(n, -2, "B|H|D") || has(n, -3, "B|H|D") || has(n, -4, "B|H")) {
        return same("", 2);
    }
    return same(has(n, -1, "U") && has(n, -3, "C|G|L|R|T") ? "F" : has(n, -1, "I") ? "" : "K", 2);
}

static Sound sound_of_g(const Name *n)
{
    if (has(n, 1, "H")) {
        return sound_of_gh(n);
    }
    if (has(n, 1, "N")) {
        if (n->w.at == 1 && is_vowel(n, -1) && !n->is_slavo_german) {
            return (Sound){"KN", "N", 2};
        }
        return (Sound){has(n, 2, "EY") || n->is_slavo_german ? "KN" : "N", "KN", 2};
    }
    if (has(n, 1, "LI") && !n->is_slavo_german) {
        return (Sound){"KL", "L", 2};
    }
    if ((n->w.at == 0 && has(n, 1, "Y|ES|EP|EB|EL|EY|IB|IL|IN|IE|EI|ER")) ||
        (has(n, 1, "ER|Y") && !begins(n, "DANGER|RANGER|MANGER") && !has(n, -1, "E|I|RGY|OGY"))) {
        return (Sound){"K", "J", 2};
    }
    if (has(n, 1, "E|I|Y") || has(n, -1, "AGGI|OGGI")) {
        return is_germanic(n) || has(n, 1, "ET") ? same("K", 2) : (Sound){"J", has(n, 1, "IER ") ? "J" : "K", 2};
    }
    return same("K", doubled(n, "G"));
}

static Sound sound_of_j(const Name *n)
{
    const int letters = doubled(n, "J");
    if (has(n, 0, "JOSE") || begins(n, "SAN ")) {
        return (Sound){(n->w.at == 0 && has(n, 4, " ")) || begins(n, "SAN ") ? "H" : "J", "H", 1};
    }
    if (n->w.at == 0) {
        return (Sound){"J", "A", letters};
    }
    if (is_vowel(n, -1) && !n->is_slavo_german && has(n, 1, "A|O")) {
        return (Sound){"J", "H", letters};
    }
    if (n->w.at == n->last) {
        return (Sound){"J", "", letters};
    }
    return same(letter_in(&n->w, 1, "LTKSNMBZ") || has(n, -1, "S|K|L") ? "" : "J", letters);
}

static Sound sound_of_l(const Name *n)
{
    const int64_t to_last = n->last - n->w.at;
    const bool is_spanish = (to_last == 2 && has(n, -1, "ILLO|ILLA|ALLE")) ||
                            ((has(n, to_last - 1, "AS|OS") || has(n, to_last, "A|O")) && has(n, -1, "ALLE"));
    return (Sound){"L", is_spanish ? "" : "L", doubled(n, "L")};
}

static Sound sound_of_sc(const Name *n)
{
    if (!has(n, 2, "H")) {
        return same(has(n, 2, "I|E|Y") ? "S" : "SK", 3);
    }
    if (has(n, 3, "OO|ER|EN|UY|ED|EM")) {
        return (Sound){has(n, 3, "ER|EN") ? "X" : "SK", "SK", 3};
    }
    return (Sound){"X", n->w.at == 0 && !is_vowel(n, 3) && !has(n, 3, "W") ? "S" : "X", 3};
}

static Sound sound_of_s(const Name *n)
{
    if (has(n, -1, "ISL|YSL")) {
        return same("", 1);
    }
    if (n->w.at == 0 && has(n, 0, "SUGAR")) {
        return (Sound){"X", "S", 1};
    }
    if (has(n, 1, "H")) {
        return same(has(n, 1, "HEIM|HOEK|HOLM|HOLZ") ? "S" : "X", 2);
    }
    if (has(n, 1, "IO|IA")) {
        return (Sound){"S", n->is_slavo_german ? "S" : "X", 3};
    }
    if ((n->w.at == 0 && has(n, 1, "M|N|L|W")) || has(n, 1, "Z")) {
        return (Sound){"S", "X", doubled(n, "Z")};
    }
    if (has(n, 1, "C")) {
        return sound_of_sc(n);
    }
    return (Sound){n->w.at == n->last && has(n, -2, "AI|OI") ? "" : "S", "S", doubled(n, "S")};
}

static Sound sound_of_t(const Name *n)
{
    if (has(n, 1, "ION|IA|CH")) {
        return same("X", 3);
    }
    if (has(n, 1, "H|TH")) {
        return (Sound){has(n, 2, "OM|AM") || is_germanic(n) ? "T" : "0", "T", 2};
    }
    return same("T", doubled(n, "TD"));
}

static Sound sound_of_w(const Name *n)
{
    if (has(n, 1, "R")) {
        return same("R", 2);
    }
    if (n->w.at == 0 && (is_vowel(n, 1) || has(n, 1, "H"))) {
        return has(n, 0, "WICZ|WITZ") ? (Sound){"ATS", "FFX", 4} : (Sound){"A", is_vowel(n, 1) ? "F" : "A", 1};
    }
    if ((n->w.at == n->last && is_vowel(n, -1)) || has(n, -1, "EWSKI|EWSKY|OWSKI|OWSKY") || begins(n, "SCH")) {
        return (Sound){"", "F", 1};
    }
    return has(n, 0, "WICZ|WITZ") ? (Sound){"TS", "FX", 4} : same("", 1);
}

static Sound sound_of_z(const Name *n)
{
    if (has(n, 1, "H")) {
        return same("J", 2);
    }
    const bool is_ts = has(n, 1, "ZO|ZI|ZA") || (n->is_slavo_german && n->w.at > 0 && !has(n, -1, "T"));
    return (Sound){"S", is_ts ? "TS" : "S", doubled(n, "Z")};
}

static Sound next_sound(const Name *n)
{
    const int64_t at = n->w.at;
    const bool is_last = at == n->last;
    switch (letter(&n->w, 0)) {
    case 'B': return same("P", doubled(n, "B"));
    case 'C': return sound_of_c(n);
    case 'D':
        return has(n, 1, "GI|GE|GY") ? same("J", 3) : has(n, 1, "G") ? same("TK", 2) : same("T", doubled(n, "TD"));
    case 'F': return same("F", doubled(n, "F"));
    case 'G': return sound_of_g(n);
    case 'H': return (at == 0 || is_vowel(n, -1)) && is_vowel(n, 1) ? same("H", 2) : same("", 1);
    case 'J': return sound_of_j(n);
    case 'K': return same("K", doubled(n, "K"));
    case 'L': return sound_of_l(n);
    case 'M': return same("M", has(n, -1, "UMB") && (at + 1 == n->last || has(n, 2, "ER")) ? 2 : doubled(n, "M"));
    case 'N': return same("N", doubled(n, "N"));
    case 'P': return has(n, 1, "H") ? same("F", 2) : same("P", doubled(n, "PB"));
    case 'Q': return same("K", doubled(n, "Q"));
    case 'R':
        return (Sound){is_last && !n->is_slavo_german && has(n, -2, "IE") && !has(n, -4, "ME|MA") ? "" : "R", "R",
                       doubled(n, "R")};
    case 'S': return sound_of_s(n);
    case 'T': return sound_of_t(n);
    case 'V': return same("F", doubled(n, "V"));
    case 'W': return sound_of_w(n);
    case 'X': return at == 0 ? same("S", 1) : same(is_last && has(n, -2, "AU|OU") ? "" : "KS", doubled(n, "CX"));
    case 'Z': return sound_of_z(n);
    default: return same(at == 0 && is_vowel(n, 0) ? "A" : "", 1);
    }
}

static Status encode(RowCall *r, bool wants_other)
{
    const Str text = row_str(r, 0);
    Name n = {.w = {text, 0, ' '}, .last = (int64_t)text.len - 1};
    char code[2 * CODE_BYTES];
    size_t len = 0;
    for (; n.w.at <= n.last && !n.is_slavo_german; n.w.at++) {
        n.is_slavo_german = has(&n, 0, "W|K|CZ");
        TRY(ctx_work(r->cx, 8));
    }
    n.w.at = 0;
    for (n.w.at = has(&n, 0, "GN|KN|PN|WR|PS"); n.w.at <= n.last && len < CODE_BYTES;) {
        const Sound sound = next_sound(&n);
        const char *part = wants_other ? sound.other : sound.usual;
        while (*part != '\0') {
            code[len++] = *part++;
        }
        n.w.at += sound.letters;
        TRY(ctx_work(r->cx, 8));
    }
    return row_give(r, (Str){code, MIN(len, CODE_BYTES)});
}

static Status usual_code(RowCall *r)
{
    return encode(r, false);
}

static Status other_code(RowCall *r)
{
    return encode(r, true);
}

Status k_dmetaphone(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    return row_run(usual_code, fx, args, sel, n, out);
}

Status k_dmetaphone_alt(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    return row_run(other_code, fx, args, sel, n, out);
}
