/* types/key_decode.h: decodes index keys (type_key) back into values, for types whose keys lose no information. The
 * keys of many types do lose some: the scale of an unconstrained numeric, the fields of an interval, the padding of
 * bpchar, the case of citext, and all of a text under an ICU collation. */
#ifndef RDB_TYPES_KEY_DECODE_H
#define RDB_TYPES_KEY_DECODE_H

#include "types/func.h"

typedef enum KeyForm {
    KEY_FORM_OPAQUE, /* it cannot be decoded, and its end is not known */
    KEY_FORM_SIGNED,
    KEY_FORM_UNSIGNED,
    KEY_FORM_BYTES,
    KEY_FORM_FLOAT,
    KEY_FORM_DECIMAL,
    KEY_FORM_TEXT,
} KeyForm;

/* Returns how the keys of the type are encoded, or KEY_FORM_OPAQUE if they cannot be decoded. */
KeyForm type_key_form(const ValueType *t);
/* Decodes the key at the start of *io_key into `out` and advances past it. `form` must not be KEY_FORM_OPAQUE. `out`
 * has 16 bytes of any alignment; a string points into the key. Returns false if the key is malformed or stands for
 * several values, as that of a float's zero or NaN does. */
MUST_CHECK bool type_key_decode(const ValueType *t, KeyForm form, Str *io_key, void *out);

#endif
