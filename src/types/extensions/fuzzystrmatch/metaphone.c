/*
 * types/extensions/fuzzystrmatch/metaphone.c: Lawrence Philips's Metaphone (1990), in the variant that PostgreSQL has.
 */
#include "types/extensions/fuzzystrmatch/sound.h"

#include "base/minmax.h"

enum { METAPHONE_BYTES_MAX = 255 };

#define VOWELS "AEIOU"
#define SOFTENERS "EIY"

/* The code for some letters, and how many they are. X stands for "sh" and 0 for "th". */
typedef struct Sound {
    const char *code;
    int letters;
} Sound;

/* Of the first letter; it takes none if the general rules apply. */
static Sound first_sound(const Word *w)
{
    switch (letter(w, 0)) {
    case 'A': return letter(w, 1) == 'E' ? (Sound){"E", 2} : (Sound){"A", 1};
    case 'E': return (Sound){"E", 1};
    case 'I': return (Sound){"I", 1};
    case 'O': return (Sound){"O", 1};
    case 'U': return (Sound){"U", 1};
    case 'X': return (Sound){"S", 1};
    case 'W':
        if (letter(w, 1) == 'H') {
            return (Sound){"H", 2};
        }
        return letter(w, 1) == 'R' ? (Sound){"R", 2} : letter_in(w, 1, VOWELS) ? (Sound){"W", 2} : (Sound){"", 0};
    default: return spells(w, 0, "GN|KN|PN") ? (Sound){"N", 2} : (Sound){"", 0};
    }
}

static Sound sound_of_c(const Word *w)
{
    if (letter_in(w, 1, SOFTENERS)) {
        return (Sound){spells(w, 1, "IA") ? "X" : letter(w, -1) == 'S' ? "" : "S", 1};
    }
    if (letter(w, 1) == 'H') {
        return (Sound){letter(w, 2) == 'R' || letter(w, -1) == 'S' ? "K" : "X", 2};
    }
    return (Sound){"K", 1};
}

static Sound sound_of_g(const Word *w)
{
    if (letter(w, 1) == 'H') {
        return letter_in(w, -3, "BDH") || letter(w, -4) == 'H' ? (Sound){"", 1} : (Sound){"F", 2};
    }
    if (letter(w, 1) == 'N') {
        return (Sound){!is_letter(letter(w, 2)) || spells(w, 2, "ED") ? "" : "K", 1};
    }
    return (Sound){letter_in(w, 1, SOFTENERS) && letter(w, -1) != 'G' ? "J" : "K", 1};
}

static Sound sound_of_s(const Word *w)
{
    if (spells(w, 1, "IO|IA")) {
        return (Sound){"X", 1};
    }
    return letter(w, 1) == 'H' ? (Sound){"X", 2} : spells(w, 1, "CHW") ? (Sound){"X", 3} : (Sound){"S", 1};
}

static Sound sound_of_t(const Word *w)
{
    if (spells(w, 1, "IO|IA")) {
        return (Sound){"X", 1};
    }
    return letter(w, 1) == 'H' ? (Sound){"0", 2} : (Sound){"T", 1};
}

static Sound next_sound(const Word *w)
{
    static const char *const plain['Z' - 'A' + 1] = {
        ['F' - 'A'] = "F", ['J' - 'A'] = "J", ['L' - 'A'] = "L", ['M' - 'A'] = "M",  ['N' - 'A'] = "N",
        ['Q' - 'A'] = "K", ['R' - 'A'] = "R", ['V' - 'A'] = "F", ['X' - 'A'] = "KS", ['Z' - 'A'] = "S"};
    const char c = letter(w, 0);
    if (!is_letter(c) || (c == letter(w, -1) && c != 'C')) {
        return (Sound){"", 1};
    }
    switch (c) {
    case 'B': return (Sound){letter(w, -1) == 'M' ? "" : "B", 1};
    case 'C': return sound_of_c(w);
    case 'D': return letter(w, 1) == 'G' && letter_in(w, 2, SOFTENERS) ? (Sound){"J", 2} : (Sound){"T", 1};
    case 'G': return sound_of_g(w);
    case 'H': return (Sound){letter_in(w, 1, VOWELS) && !letter_in(w, -1, "CGPST") ? "H" : "", 1};
    case 'K': return (Sound){letter(w, -1) == 'C' ? "" : "K", 1};
    case 'P': return (Sound){letter(w, 1) == 'H' ? "F" : "P", 1};
    case 'S': return sound_of_s(w);
    case 'T': return sound_of_t(w);
    case 'W': return (Sound){letter_in(w, 1, VOWELS) ? "W" : "", 1};
    case 'Y': return (Sound){letter_in(w, 1, VOWELS) ? "Y" : "", 1};
    default: return (Sound){plain[c - 'A'] != NULL ? plain[c - 'A'] : "", 1};
    }
}

static Status metaphone(RowCall *r)
{
    Word w = {row_str(r, 0), 0, '\0'};
    const int32_t wanted = row_i32(r, 1);
    if (w.text.len == 0) {
        return ST_OK;
    }
    if (w.text.len > METAPHONE_BYTES_MAX || wanted > METAPHONE_BYTES_MAX) {
        return err_set(r->cx->err, ST_INVALID_PARAMETER_VALUE, "%s exceeds the maximum length of %d bytes",
                       w.text.len > METAPHONE_BYTES_MAX ? "argument" : "output", METAPHONE_BYTES_MAX);
    }
    if (wanted <= 0) {
        return err_set(r->cx->err, ST_ZERO_LENGTH_CHARACTER_STRING, "output cannot be empty string");
    }
    while (letter(&w, 0) != '\0' && !is_letter(letter(&w, 0))) {
        w.at++;
    }
    char code[METAPHONE_BYTES_MAX + 2];
    size_t len = 0;
    for (Sound s = first_sound(&w); letter(&w, 0) != '\0' && len < (size_t)wanted; s = next_sound(&w)) {
        memcpy(code + len, s.code, strlen(s.code));
        len += strlen(s.code);
        w.at += s.letters;
    }
    return row_give(r, (Str){code, MIN(len, (size_t)wanted)});
}

Status k_metaphone(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    return row_run(metaphone, fx, args, sel, n, out);
}
