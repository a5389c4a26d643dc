/*
 * types/text/database_bytes.h: for the functions whose results depend on the bytes that a text has in the encoding of
 * its database, such as md5 and octet_length. base/text/byte_encoding.h says how such a database holds its text.
 */
#ifndef RDB_TYPES_TEXT_DATABASE_BYTES_H
#define RDB_TYPES_TEXT_DATABASE_BYTES_H

#include "base/text/byte_encoding.h"
#include "types/func.h"

/* Returns the encoding of the database, or NULL for UTF8, which is also the answer where there are no facts. */
static inline const ByteEncoding *fn_encoding(const FnCtx *fx)
{
    return fx->facts != NULL ? fx->facts->database_encoding : NULL;
}

/* Replaces a text by its bytes in the encoding, which may be NULL. They lie in `arena` if they differ. */
STATUS text_to_database_bytes(Ctx *cx, const ByteEncoding *e, Arena *arena, Str *io_text);
/* Replaces bytes in the encoding, which may be NULL, by their text. It lies in `arena` if it differs. */
STATUS text_from_database_bytes(Ctx *cx, const ByteEncoding *e, Arena *arena, Str *io_bytes);

/* Runs a kernel that takes and returns its texts as bytes in the encoding of the database. */
STATUS run_on_database_bytes(FnKernel *kernel, FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n,
                             Vector *out);

/* Defines `name` as the kernel that runs `kernel` so. */
#define KERNEL_ON_BYTES(name, kernel)                                                                                  \
    static Status name(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)             \
    {                                                                                                                  \
        return LIKELY(fn_encoding(fx) == NULL) ? kernel(fx, args, sel, n, out)                                         \
                                               : run_on_database_bytes(kernel, fx, args, sel, n, out);                 \
    }

/* Fails with 22P05 if the database's encoding has no byte for the code point of a \u escape in JSON. */
STATUS json_check_escape(const FnCtx *fx, uint32_t point);

/*
 * Fails with 22P05 if one of the rows has a character that the database's encoding lacks. It is for values that come
 * from outside without passing type_in, which checks for itself.
 */
STATUS vector_check_encoding(FnCtx *fx, const ValueType *t, const Vector *v, const uint16_t *sel, uint32_t n);

#endif
