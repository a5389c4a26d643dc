/*
 * types/extensions/isn/isn.h: international product numbers: EAN-13, UPC, ISBN, ISMN and ISSN.
 *
 * Key idea: each of the others is a range of EAN-13. So all eight types store a value alike: the first 12 digits of its
 * EAN-13 in ASCII, and then '!' if it came with a wrong check digit. These bytes sort as the numbers do.
 */
#ifndef RDB_TYPES_EXTENSIONS_ISN_H
#define RDB_TYPES_EXTENSIONS_ISN_H

#include "types/extensions/declare.h"
#include "types/extensions/row.h"

/* The types whose names end in 13 are written with 13 digits, and the others in their short form if they have one. */
typedef enum IsnType {
    ISN_EAN13,
    ISN_ISBN13,
    ISN_ISMN13,
    ISN_ISSN13,
    ISN_ISBN,
    ISN_ISMN,
    ISN_ISSN,
    ISN_UPC,
} IsnType;

#define ISN_OID(type) EXTENSION_OID(EXTENSION_isn, BLOCK_TYPES, 2 * (type))

enum { ISN_DIGITS = 12, ISN_INVALID_MARK = '!' };

/* The text forms of all eight types (text.c). */
TypeInFn isn_in;
TypeOutFn isn_out;

/* Fails with 22P02 unless the stored value lies in the range of the type with this OID. */
STATUS isn_check_cast(Ctx *cx, Str value, Oid type);

#endif
