/*
 * types/text/collator.h: what a collation does: the order and equality of texts, and the case of their letters.
 *
 * Key idea: a ValueType points to its Collator, so sorts, hashes and index keys need no catalog. The NULL pointer is the
 * locale C: texts are in the order of their bytes, and only the letters of ASCII have two cases. Code that relies on
 * bytes asks collator_order() or collator_is_deterministic() first.
 *
 * Locales of the provider libc never use those of the operating system. Their order is glibc's (glibc_order.h) if the
 * definition asks for it and the locale has such tables. Otherwise it is ICU's.
 *
 * In a database with a single-byte encoding, every collation has a Collator, which names that encoding. Where its bytes
 * sort otherwise than their characters do in UTF-8, even the locale C has an order of its own.
 *
 * Invariants
 *  L1  A Collator is immutable, and lives as long as its CollatorSet. Any thread may use it.
 *  L2  A set has one Collator for each definition, so equal definitions have equal pointers.
 *  L3  Under a deterministic collator, texts are equal only if their bytes are.
 */
#ifndef RDB_TYPES_TEXT_COLLATOR_H
#define RDB_TYPES_TEXT_COLLATOR_H

#include "base/ctx.h"
#include "base/text/byte_encoding.h"
#include "types/value.h"

typedef enum CollatorCasing {
    CASING_ASCII,
    CASING_SIMPLE, /* one character for one, as libc's towupper */
    CASING_FULL    /* ICU's rules for the language: "ß" becomes "SS" */
} CollatorCasing;

struct Collator {
    struct UCollator *icu; /* At most one of these three is set; none means the order of the bytes of UTF-8. */
    const struct GlibcOrder *glibc;
    bool sorts_by_encoding;
    const ByteEncoding *encoding; /* of the database; NULL = UTF8 */
    bool deterministic;
    uint8_t casing;                  /* CollatorCasing */
    bool turkic;                     /* I and i are not each other's case */
    bool has_postgres_regex;         /* Regular expressions have PostgreSQL's classes and rules (regex.h). */
    struct UCaseMap *case_map;       /* of CASING_FULL */
    const char *case_locale;         /* likewise */
    struct RecordCollators *records; /* of its set */

    /* Only the collator of a record has these (nested_collator.h). It compares no texts itself. */
    const struct CollatorField *fields;
    uint32_t n_fields;
    bool has_icu_field;
    const Collator *locale; /* for fields beyond those */
};

/* Returns `c` if it has a sort order of its own, and NULL if it sorts by bytes. Two collators with the same result sort
 * alike. */
static inline const Collator *collator_order(const Collator *c)
{
    return c != NULL && (c->icu != NULL || c->glibc != NULL || c->sorts_by_encoding || c->n_fields > 0) ? c : NULL;
}
/* Returns the encoding of the database that `c` belongs to, or NULL for UTF8. `c` may be NULL. */
static inline const ByteEncoding *collator_encoding(const Collator *c)
{
    return c != NULL ? c->encoding : NULL;
}
/* Returns whether ICU provides the sort order. `c` may be NULL. */
static inline bool collator_sorts_by_icu(const Collator *c)
{
    return c != NULL && (c->icu != NULL || c->has_icu_field);
}
/* Returns whether texts are equal under `c`, which may be NULL, only if their bytes are. */
static inline bool collator_is_deterministic(const Collator *c)
{
    return c == NULL || c->deterministic;
}
/* Returns true if the same texts are equal under both collators: they are identical, or both deterministic. */
static inline bool collator_same_equality(const Collator *a, const Collator *b)
{
    return a == b || (collator_is_deterministic(a) && collator_is_deterministic(b));
}
/* Returns whether letters beyond ASCII have cases and character classes under `c`. */
static inline bool collator_knows_unicode(const Collator *c)
{
    return c != NULL && c->casing != CASING_ASCII;
}

/* ---- definitions (collator.c) ---- */

enum { PROVIDER_DEFAULT = 'd', PROVIDER_LIBC = 'c', PROVIDER_ICU = 'i' };

/* As a row of pg_collation or pg_database has it. */
typedef struct CollatorSpec {
    char provider;
    bool deterministic;
    Str collate, ctype; /* of libc */
    Str icu_locale;
    bool sorts_as_glibc, has_postgres_regex; /* as its database says (catalog/objects/collation.h) */
    const ByteEncoding *encoding;            /* likewise */
} CollatorSpec;

typedef struct CollatorSet CollatorSet;
/* Creates an empty set of collators. Returns NULL if out of memory. */
CollatorSet *collator_set_new(Budget *budget);
/* Frees the set, which may be NULL, and all its collators. */
void collator_set_free(CollatorSet *set);
enum { COLLATORS_MAX = 4096 };
/* Finds or creates the collator of a definition; it is NULL for the locale C in UTF8. Fails with 22023
 * (invalid_parameter_value) for an unknown locale, and with 54000 (program_limit_exceeded) after COLLATORS_MAX
 * different definitions. */
STATUS collator_open(Ctx *cx, CollatorSet *set, const CollatorSpec *spec, const Collator **out_collator);
/* Returns whether `name` is a supported libc locale, such as "C", "C.UTF-8" or "de_DE.utf8". */
bool collator_serves_libc_locale(Str name);
/*
 * Returns whether `name` is a supported libc locale in any encoding that a database can have, and sets *out_codeset to
 * the encoding that the name states, or to ENC_SQL_ASCII if it states none.
 */
bool collator_libc_codeset(Str name, Encoding *out_codeset);

enum { COLLATOR_VERSION_BYTES = 24 };
/* Writes the version of the sort order, as pg_collation.collversion has it. It is empty for the order of bytes. */
void collator_version(const Collator *c, char out_text[COLLATOR_VERSION_BYTES]);
/* Returns the release of ICU as 256 * major + minor. Keys made by different releases cannot be compared. */
int32_t collator_library_version(void);

/* ---- order (collator_order.c); `c` has an order of its own, see collator_order() ---- */

/* Compares two texts, and returns a number below, equal to or above 0. A deterministic collator breaks ties by
 * bytes. */
int collator_compare(const Collator *c, Str a, Str b);
/* Appends the key as type_key does. */
void collator_key(const Collator *c, Str text, StrBuf *out);
/* Returns a hash that is the same for texts that are equal under a nondeterministic collator. */
uint64_t collator_hash(const Collator *c, Str text);

/* ---- case (text_case.c); `c` may be NULL ---- */

/* Converts the text to lower case, with the result in `heap` or inline in *out_text. */
STATUS collator_lower(Ctx *cx, const Collator *c, Arena *heap, Str text, StrView *out_text);
/* Returns true if case mapping changes only ASCII letters in this text, each to its usual partner. */
bool collator_folds_as_ascii(const Collator *c, Str text);

#endif
