/*
 * types/datetime/datetime_field.c: cutting the text of a date or time into fields (see datetime_parse.c for what they mean).
 */
#include "types/datetime/datetime_field.h"

static char lower(char c)
{
    return c >= 'A' && c <= 'Z' ? (char)(c | 0x20) : c;
}

static bool date_sep(char c)
{
    return c == '-' || c == '/' || c == '.';
}

/* ---- words ---- */

static const struct WordEntry {
    const char *text;
    Word word;
    int value;
} words[] = {
    {"january", W_MONTH, 1},
    {"jan", W_MONTH, 1},
    {"february", W_MONTH, 2},
    {"feb", W_MONTH, 2},
    {"march", W_MONTH, 3},
    {"mar", W_MONTH, 3},
    {"april", W_MONTH, 4},
    {"apr", W_MONTH, 4},
    {"may", W_MONTH, 5},
    {"june", W_MONTH, 6},
    {"jun", W_MONTH, 6},
    {"july", W_MONTH, 7},
    {"jul", W_MONTH, 7},
    {"august", W_MONTH, 8},
    {"aug", W_MONTH, 8},
    {"september", W_MONTH, 9},
    {"sept", W_MONTH, 9},
    {"sep", W_MONTH, 9},
    {"october", W_MONTH, 10},
    {"oct", W_MONTH, 10},
    {"november", W_MONTH, 11},
    {"nov", W_MONTH, 11},
    {"december", W_MONTH, 12},
    {"dec", W_MONTH, 12},
    {"sunday", W_DAY, 0},
    {"sun", W_DAY, 0},
    {"monday", W_DAY, 1},
    {"mon", W_DAY, 1},
    {"tuesday", W_DAY, 2},
    {"tues", W_DAY, 2},
    {"tue", W_DAY, 2},
    {"wednesday", W_DAY, 3},
    {"weds", W_DAY, 3},
    {"wed", W_DAY, 3},
    {"thursday", W_DAY, 4},
    {"thurs", W_DAY, 4},
    {"thur", W_DAY, 4},
    {"thu", W_DAY, 4},
    {"friday", W_DAY, 5},
    {"fri", W_DAY, 5},
    {"saturday", W_DAY, 6},
    {"sat", W_DAY, 6},
    {"ad", W_AD, 0},
    {"bc", W_BC, 0},
    {"am", W_AM, 0},
    {"pm", W_PM, 0},
    {"now", W_NOW, 0},
    {"today", W_TODAY, 0},
    {"tomorrow", W_TOMORROW, 0},
    {"yesterday", W_YESTERDAY, 0},
    {"allballs", W_ALLBALLS, 0},
    {"epoch", W_EPOCH, 0},
    {"infinity", W_INFINITY, 1},
    {"+infinity", W_INFINITY, 1},
    {"-infinity", W_INFINITY, -1},
    {"t", W_T, 0},
    {"z", W_Z, 0},
    {"zulu", W_Z, 0},
    {"at", W_IGNORE, 0},
    {"on", W_IGNORE, 0},
    {"julian", W_JULIAN, 0},
    {"jd", W_JULIAN, 0},
    {"j", W_JULIAN, 0},
    {"dst", W_DST, 0},
};

Word datetime_word(const char *text, int *out_value)
{
    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        if (strcmp(words[i].text, text) == 0) {
            *out_value = words[i].value;
            return words[i].word;
        }
    }
    return W_NONE;
}

/* ---- cutting into fields ---- */

static bool is_word(const char *p, size_t len)
{
    char buf[32];
    int value;
    if (len >= sizeof buf) {
        return false;
    }
    for (size_t i = 0; i < len; i++) {
        buf[i] = lower(p[i]);
    }
    buf[len] = '\0';
    return datetime_word(buf, &value) != W_NONE;
}

/* Length of a field that starts with a digit, and its kind. */
static size_t digits_field(const char *p, const char *end, FieldKind *out)
{
    const char *q = p;
    while (q < end && ascii_digit(*q)) {
        q++;
    }
    *out = F_NUMBER;
    if (q < end && *q == ':') {
        *out = F_TIME;
        while (q < end && (ascii_digit(*q) || *q == ':' || *q == '.')) {
            q++;
        }
    } else if (q < end && date_sep(*q)) {
        char sep = *q++;
        bool word = q < end && !ascii_digit(*q) && is_letter(*q);
        if (q < end && (ascii_digit(*q) || word)) {
            *out = sep == '.' ? F_NUMBER : F_DATE;
            if (word) {
                *out = F_DATE;
            }
            while (q < end && (word ? ascii_digit(*q) || is_letter(*q) : ascii_digit(*q))) {
                q++;
            }
            if (q < end && *q == sep) {
                *out = F_DATE;
                q++;
                while (q < end && (ascii_digit(*q) || *q == sep)) {
                    q++;
                }
            }
        }
    }
    return (size_t)(q - p);
}

static size_t letters_field(const char *p, const char *end, FieldKind *out)
{
    const char *q = p;
    while (q < end && is_letter(*q)) {
        q++;
    }
    *out = F_STRING;
    bool date = q < end && date_sep(*q);
    if (q < end && !date && (*q == '+' || ascii_digit(*q))) {
        date = !is_word(p, (size_t)(q - p));
    }
    if (date) {
        *out = F_DATE;
        while (q < end && (is_letter(*q) || ascii_digit(*q) || *q == '+' || *q == '-' || *q == '/' || *q == '_' ||
                           *q == '.' || *q == ':')) {
            q++;
        }
    }
    return (size_t)(q - p);
}

static size_t sign_field(const char *p, const char *end, FieldKind *out, size_t *out_blanks)
{
    const char *q = p + 1;
    while (q < end && ascii_space(*q)) {
        q++;
    }
    *out_blanks = (size_t)(q - p) - 1;
    if (q < end && ascii_digit(*q)) {
        *out = F_ZONE;
        while (q < end && (ascii_digit(*q) || *q == ':' || *q == '.' || *q == '-')) {
            q++;
        }
    } else if (q < end && is_letter(*q)) {
        *out = F_SPECIAL;
        while (q < end && is_letter(*q)) {
            q++;
        }
    } else {
        return 0;
    }
    return (size_t)(q - p);
}

static bool add_field(Arena *arena, Field *out, FieldKind kind, const char *s, size_t len, size_t skip_blanks)
{
    char *copy = arena_alloc(arena, len + 1);
    if (copy == NULL) {
        return false;
    }
    size_t n = 0;
    for (size_t i = 0; i < len; i++) {
        if (i == 0 || i > skip_blanks) {
            copy[n++] = lower(s[i]);
        }
    }
    copy[n] = '\0';
    *out = (Field){kind, copy, n};
    return true;
}

int datetime_cut(Arena *arena, Str text, Field fields[FIELDS_MAX])
{
    int count = 0;
    const char *s = text.p;
    const char *end = s + text.len;
    while (s < end) {
        FieldKind kind = F_NUMBER;
        size_t len;
        size_t blanks = 0;
        if (ascii_space(*s)) {
            s++;
            continue;
        }
        if (ascii_digit(*s)) {
            len = digits_field(s, end, &kind);
        } else if (*s == '.' && s + 1 < end && ascii_digit(s[1])) {
            for (len = 1; s + len < end && ascii_digit(s[len]);) {
                len++;
            }
        } else if (is_letter(*s)) {
            len = letters_field(s, end, &kind);
        } else if (*s == '+' || *s == '-') {
            len = sign_field(s, end, &kind, &blanks);
        } else if (*s >= '!' && *s <= '~') {
            s++; /* other punctuation separates */
            continue;
        } else {
            return 0;
        }
        if (len == 0 || len > WORK_BYTES || count == FIELDS_MAX) {
            return 0;
        }
        if (!add_field(arena, &fields[count++], kind, s, len, blanks)) {
            return -1;
        }
        s += len;
    }
    return count;
}
