/*
 * types/datetime/datetime_field.h: the text of a date or time cut into fields, and the words that may stand in them. Private.
 */
#ifndef RDB_TYPES_DATETIME_FIELD_H
#define RDB_TYPES_DATETIME_FIELD_H

#include "types/text/text_format.h"

typedef enum FieldKind { F_NUMBER, F_STRING, F_DATE, F_TIME, F_ZONE, F_SPECIAL } FieldKind;
enum { FIELDS_MAX = 25, WORK_BYTES = 128 };

typedef struct Field {
    FieldKind kind;
    const char *p; /* lower case, zero-terminated */
    size_t len;
} Field;

typedef enum Word {
    W_NONE,
    W_MONTH,
    W_DAY,
    W_AD,
    W_BC,
    W_AM,
    W_PM,
    W_NOW,
    W_TODAY,
    W_TOMORROW,
    W_YESTERDAY,
    W_ALLBALLS,
    W_EPOCH,
    W_INFINITY,
    W_T,
    W_Z,
    W_IGNORE,
    W_JULIAN,
    W_DST,
    W_YEAR,
    W_MONTH_UNIT,
    W_DAY_UNIT,
    W_HOUR,
    W_MINUTE,
    W_SECOND,
} Word;

static inline bool is_letter(char c)
{
    return ((c | 0x20) >= 'a' && (c | 0x20) <= 'z') || (c & 0x80);
}

/*
 * Cuts by looks alone: digits with a date's or a time's separators, words, a sign followed by digits. The number of fields, whose
 * texts are on the arena; 0: no date or time; -1: out of memory.
 */
int datetime_cut(Arena *arena, Str text, Field fields[FIELDS_MAX]);
/* What a field's text means; W_NONE: no word that is known. */
Word datetime_word(const char *text, int *out_value);

#endif
