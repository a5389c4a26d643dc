/*
 * import/numbering.c: a first line such as "shop,1,2,3", whose numbers may be months or the headings of a pivot table.
 */
#include "import/import_int.h"

enum { DIGITS_MAX = 9, NEAR = 10, TELLING_COUNT = 3, UNMISTAKABLE_COUNT = 6 };
enum { NO_INTEGER = 2000000000 }; /* far from every integer of DIGITS_MAX digits */

/* pandas writes 1.0 for 1 if the column has had a missing value. */
static int32_t small_integer(const Field *field)
{
    Str text = str_trim(field->text);
    if (text.len > 2 && memcmp(text.p + text.len - 2, ".0", 2) == 0) {
        text.len -= 2;
    }
    const bool is_negative = text.len > 1 && text.p[0] == '-';
    int32_t value = text.len > 0 && text.len <= DIGITS_MAX ? 0 : NO_INTEGER;
    for (size_t i = is_negative; i < text.len && value != NO_INTEGER; i++) {
        value = ascii_digit(text.p[i]) ? value * 10 + (text.p[i] - '0') : NO_INTEGER;
    }
    return is_negative && value != NO_INTEGER ? -value : value;
}

Numbering numbering_of(const Record *record, const ImportOptions *options)
{
    Numbering n = {0};
    bool rises = true, falls = true;
    for (uint32_t i = 0; i < record->n; i++) {
        const int32_t value = small_integer(&record->fields[i]);
        if ((field_traits(&record->fields[i], options) & CLASS_TRAITS & ~HAS(TEXT)) != 0) {
            rises &= n.count == 0 || value == n.last + 1;
            falls &= n.count == 0 || value == n.last - 1;
            n.last = value;
            n.count++;
        }
    }
    return n.count > 1 && (rises || falls) ? n : (Numbering){0};
}

void numbering_add_row(Numbering *n, const Record *record, const ImportOptions *options)
{
    n->rows++;
    n->numbered_rows += numbering_of(record, options).count == n->count;
    for (uint32_t i = 0; i < record->n; i++) {
        const int32_t value = small_integer(&record->fields[i]);
        const bool is_near = value > n->last - NEAR && value < n->last + NEAR;
        n->near_values += is_near;
        n->far_values += !is_near && (field_traits(&record->fields[i], options) & CLASS_TRAITS & ~HAS(TEXT)) != 0;
    }
}

/* A row of ratings or other small counts is often consecutive by chance. */
NumberingOdds numbering_odds(const Numbering *n)
{
    if (n->count == 0 || 2 * n->numbered_rows >= n->rows) {
        return NUMBERING_NONE;
    }
    const bool stands_out = n->count >= UNMISTAKABLE_COUNT || 4 * n->far_values >= n->near_values;
    return stands_out && n->count >= TELLING_COUNT ? NUMBERING_LIKELY : NUMBERING_POSSIBLE;
}
