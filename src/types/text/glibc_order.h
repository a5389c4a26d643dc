/*
 * types/text/glibc_order.h: the order that strcoll of glibc 2.36 gives, with ties decided by bytes as in PostgreSQL.
 *
 * The weights are compiled in, so neither the system's libc nor ICU has a say. Any thread may call these functions.
 */
#ifndef RDB_TYPES_TEXT_GLIBC_ORDER_H
#define RDB_TYPES_TEXT_GLIBC_ORDER_H

#include "base/str.h"

#define GLIBC_ORDER_VERSION "2.36"

typedef struct GlibcOrder GlibcOrder;

/* Returns the order of a locale named without a codeset, such as "en_US", or NULL if it is not compiled in. */
const GlibcOrder *glibc_order_of(const char *locale);
/* Returns the name of compiled-in locale `number`, counted from 0, or NULL past the last. */
const char *glibc_order_locale(size_t number);

/* Compares two texts in the order. Returns a number below, equal to or above 0. */
int glibc_compare(const GlibcOrder *order, Str a, Str b);
/* Appends a key whose bytes compare likewise. It ends with its only zero byte. Indexes store it. */
void glibc_key(const GlibcOrder *order, Str text, StrBuf *out);

#endif
