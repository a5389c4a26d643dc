/*
 * types/extensions/postgis/formats/loose_json.h: reads JSON as tolerantly as PostGIS does.
 *
 * It also takes comments, single quotes, a comma before a closing bracket, NaN and Infinity, and literals in any case.
 * A *value* is the text of one JSON value that loose_take has checked.
 */
#ifndef RDB_TYPES_POSTGIS_LOOSE_JSON_H
#define RDB_TYPES_POSTGIS_LOOSE_JSON_H

#include "types/extensions/postgis/geometry.h"

/* Consumes the value at the start of *io. Fails with 22P02 if there is none, and with 54001 if it nests too deep. */
STATUS loose_take(Ctx *cx, Str *io, Str *out_value);

/* Consumes `bracket` after any blanks and comments, and returns whether it was there. */
bool loose_open(Str *io, char bracket);

/* Moves to the next item of an array or object that has been checked. At its end, consumes that and returns false. */
bool loose_next(Str *io);

/*
 * Finds n members of an object by their names, in any case. Of names that differ only in case the first counts, and of
 * equal ones the last. A member is empty if it is missing or null, or if `value` is empty or no object.
 */
STATUS loose_members(RowCall *r, Str value, const char *const *names, size_t n, Str *out_members);

/* Gets the text of a string, with '?' for an escape beyond ASCII. Any other value is its own text. */
STATUS loose_text(RowCall *r, Str value, Str *out);

/* Gets the number of a value. True is 1, a string may hold a number, and all else is 0. */
STATUS loose_number(RowCall *r, Str value, double *out);

/* Returns whether the text equals the word, ignoring the case of ASCII letters. */
bool loose_equals(Str text, const char *word);

#endif
