/*
 * types/extensions/fuzzystrmatch/fuzzystrmatch.c: the objects of fuzzystrmatch; edit distance and Soundex.
 */
#include "base/minmax.h"
#include "types/extensions/declare.h"
#include "types/extensions/fuzzystrmatch/sound.h"
#include "types/extensions/letters.h"

#define THIS EXTENSION_fuzzystrmatch

/* ---- Levenshtein ---- */

enum { LEVENSHTEIN_CHARS_MAX = 255 };

typedef struct Costs {
    int64_t insertion, deletion, substitution;
} Costs;

static int64_t least(int64_t a, int64_t b)
{
    return MIN(a, b);
}

/* Wagner and Fischer: row[i] is the cost of turning i characters of the source into as much of the target as is read. */
static int64_t distance(Str source, Str target, Costs costs)
{
    uint32_t characters[LEVENSHTEIN_CHARS_MAX];
    int64_t row[LEVENSHTEIN_CHARS_MAX + 1] = {0};
    size_t n = 0;
    for (; source.len > 0; n++) {
        characters[n] = take_char(&source);
        row[n + 1] = row[n] + costs.deletion;
    }
    while (target.len > 0) {
        const uint32_t c = take_char(&target);
        int64_t diagonal = row[0];
        row[0] += costs.insertion;
        for (size_t i = 0; i < n; i++) {
            const int64_t replaced = diagonal + (characters[i] == c ? 0 : costs.substitution);
            diagonal = row[i + 1];
            row[i + 1] = least(replaced, least(row[i + 1] + costs.insertion, row[i] + costs.deletion));
        }
    }
    return row[n];
}

/* Three costs may follow the texts. Then may come a limit, beyond which the result is only one more than the limit. */
ROW_FN(levenshtein)
{
    const Str source = row_str(r, 0), target = row_str(r, 1);
    const Costs costs = r->n_args >= 5 ? (Costs){row_i32(r, 2), row_i32(r, 3), row_i32(r, 4)} : (Costs){1, 1, 1};
    const int64_t limit = r->n_args % 3 == 0 ? row_i32(r, r->n_args - 1) : -1;
    const size_t m = utf8_length(source.p, source.len), n = utf8_length(target.p, target.len);
    int64_t cost = (int64_t)m * costs.deletion + (int64_t)n * costs.insertion;
    if (m > 0 && n > 0) {
        if (m > LEVENSHTEIN_CHARS_MAX || n > LEVENSHTEIN_CHARS_MAX) {
            return err_set(r->cx->err, ST_INVALID_PARAMETER_VALUE,
                           "levenshtein argument exceeds maximum length of %d characters", LEVENSHTEIN_CHARS_MAX);
        }
        cost = distance(source, target, costs);
        cost = limit >= 0 ? least(cost, limit + 1) : cost;
    }
    if (cost < INT32_MIN || cost > INT32_MAX) {
        return err_set(r->cx->err, ST_NUMERIC_VALUE_OUT_OF_RANGE, "levenshtein distance out of range");
    }
    r->value.i32 = (int32_t)cost;
    return ctx_work(r->cx, (m + 1) * (n + 1));
}

/* ---- Soundex ---- */

enum { SOUNDEX_BYTES = 4 };

/* A character that is no letter is its own code. */
static char soundex_code(char c)
{
    return is_letter(c) ? "01230120022455012623010202"[upper(c) - 'A'] : c;
}

/* All zero bytes for a text without letters. */
static void soundex(Str text, char out[SOUNDEX_BYTES])
{
    size_t n = 0;
    for (size_t i = 0; i < text.len && n < SOUNDEX_BYTES; i++) {
        const char code = soundex_code(text.p[i]);
        if (is_letter(text.p[i]) && (n == 0 || (code != '0' && code != soundex_code(text.p[i - 1])))) {
            out[n] = n == 0 ? upper(text.p[i]) : code;
            n++;
        }
    }
    memset(out + n, n > 0 ? '0' : '\0', SOUNDEX_BYTES - n);
}

ROW_FN(soundex)
{
    char code[SOUNDEX_BYTES];
    soundex(row_str(r, 0), code);
    return row_give(r, (Str){code, code[0] != '\0' ? sizeof code : 0});
}

ROW_FN(difference)
{
    char a[SOUNDEX_BYTES], b[SOUNDEX_BYTES];
    soundex(row_str(r, 0), a);
    soundex(row_str(r, 1), b);
    r->value.i32 = 0;
    for (size_t i = 0; i < SOUNDEX_BYTES; i++) {
        r->value.i32 += a[i] == b[i];
    }
    return ST_OK;
}

KERNEL_LIST(fuzzystrmatch_kernel_list, K("levenshtein", k_levenshtein), K("soundex", k_soundex),
            K("difference", k_difference), K("metaphone", k_metaphone), K("dmetaphone", k_dmetaphone),
            K("dmetaphone_alt", k_dmetaphone_alt))

static const FnRow functions[] = {
    IMMUTABLE(0, "levenshtein", "levenshtein", OID_INT4, ARGS(OID_TEXT, OID_TEXT)),
    IMMUTABLE(1, "levenshtein", "levenshtein", OID_INT4, ARGS(OID_TEXT, OID_TEXT, OID_INT4, OID_INT4, OID_INT4)),
    IMMUTABLE(2, "levenshtein_less_equal", "levenshtein", OID_INT4, ARGS(OID_TEXT, OID_TEXT, OID_INT4)),
    IMMUTABLE(3, "levenshtein_less_equal", "levenshtein", OID_INT4,
              ARGS(OID_TEXT, OID_TEXT, OID_INT4, OID_INT4, OID_INT4, OID_INT4)),
    IMMUTABLE(4, "soundex", "soundex", OID_TEXT, ARGS(OID_TEXT)),
    IMMUTABLE(5, "text_soundex", "soundex", OID_TEXT, ARGS(OID_TEXT)),
    IMMUTABLE(6, "difference", "difference", OID_INT4, ARGS(OID_TEXT, OID_TEXT)),
    IMMUTABLE(7, "metaphone", "metaphone", OID_TEXT, ARGS(OID_TEXT, OID_INT4)),
    IMMUTABLE(8, "dmetaphone", "dmetaphone", OID_TEXT, ARGS(OID_TEXT)),
    IMMUTABLE(9, "dmetaphone_alt", "dmetaphone_alt", OID_TEXT, ARGS(OID_TEXT)),
};

const Extension fuzzystrmatch_extension = {.name = "fuzzystrmatch",
                                           .version = "1.1",
                                           .comment = PG_TEXT_EXTENSION_fuzzystrmatch,
                                           .is_trusted = true,
                                           .omitted = "daitch_mokotoff",
                                           KERNELS(&fuzzystrmatch_kernel_list),
                                           LIST(functions)};
