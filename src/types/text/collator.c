/*
 * types/text/collator.c: opens collators, and keeps one for each definition (see collator.h).
 */
#include "types/text/collator.h"

#include <unicode/ucasemap.h>
#include <unicode/ucol.h>
#include <unicode/uloc.h>
#include <unicode/ustring.h>

#include "base/map.h"
#include "base/rng.h"
#include "base/try.h"
#include "os/thread.h"
#include "types/text/glibc_order.h"
#include "types/text/icu_rules.h"
#include "types/text/nested_collator.h"

enum { NAME_BYTES = 256 };   /* of a locale's name, with its zero byte */
enum { RULES_BYTES = 4096 }; /* likewise */

/* A definition in ICU's terms. It has no padding, and unused bytes are zero. */
typedef struct Definition {
    char order_locale[NAME_BYTES];
    char case_locale[NAME_BYTES];
    char rules[RULES_BYTES];
    bool has_order, sorts_as_glibc, deterministic, has_postgres_regex;
    uint8_t casing;
    uint8_t encoding; /* an Encoding */
} Definition;

typedef struct Entry {
    Collator collator;
    Definition definition;
    struct Entry *next; /* with the same hash */
} Entry;

struct CollatorSet {
    Budget *budget;
    RecordCollators *records;
    Mutex mutex;    /* RANK_LEAF: guards the rest */
    U64Map entries; /* by the hash of the definition */
    uint32_t count;
};

/* ---- names of libc's locales ---- */

static bool read_codeset(Str name, Encoding *out_codeset)
{
    static const struct {
        const char *name;
        Encoding encoding;
    } known[] = {{"UTF-8", ENC_UTF8},        {"utf8", ENC_UTF8},        {"ISO-8859-1", ENC_LATIN1},
                 {"ISO8859-1", ENC_LATIN1},  {"iso88591", ENC_LATIN1},  {"ISO-8859-15", ENC_LATIN9},
                 {"ISO8859-15", ENC_LATIN9}, {"iso885915", ENC_LATIN9}, {"CP1252", ENC_WIN1252}};
    for (size_t i = 0; i < ARRAY_LEN(known); i++) {
        if (str_eq_ascii_nocase(name, str_from(known[i].name))) {
            *out_codeset = known[i].encoding;
            return true;
        }
    }
    return false;
}

static bool is_listed(const char *const *list, const char *code)
{
    while (*list != NULL && strcmp(*list, code) != 0) {
        list++;
    }
    return *list != NULL;
}

/* "de" or "de_AT", with codes of ISO 639 and 3166. */
static bool is_language(const char *name)
{
    char language[NAME_BYTES] = {0};
    const size_t len = strcspn(name, "_");
    memcpy(language, name, len);
    return is_listed(uloc_getISOLanguages(), language) &&
           (name[len] == '\0' || is_listed(uloc_getISOCountries(), name + len + 1));
}

typedef enum LibcLocale { LIBC_UNKNOWN, LIBC_C, LIBC_C_UTF8, LIBC_UNICODE_FAST, LIBC_LANGUAGE } LibcLocale;

/*
 * Reads language[_TERRITORY][.codeset][@euro]. `out_icu` is zeroed, and gets ICU's name of a LIBC_LANGUAGE.
 * *out_codeset is as in collator_libc_codeset.
 */
static LibcLocale read_any_libc_locale(Str name, char out_icu[NAME_BYTES], Encoding *out_codeset)
{
    const Str euro = STR_LIT("@euro");
    *out_codeset = ENC_SQL_ASCII;
    if (name.len > euro.len && str_eq((Str){name.p + name.len - euro.len, euro.len}, euro)) {
        name.len -= euro.len;
        *out_codeset = ENC_LATIN9;
    }
    if (str_eq(name, STR_LIT("C")) || str_eq(name, STR_LIT("POSIX"))) {
        return LIBC_C;
    }
    if (str_eq(name, STR_LIT("PG_UNICODE_FAST"))) { /* the order of bytes, with the full case mappings of Unicode */
        *out_codeset = ENC_UTF8;
        return LIBC_UNICODE_FAST;
    }
    const char *dot = name.len > 0 ? memchr(name.p, '.', name.len) : NULL;
    const Str head = {name.p, dot != NULL ? (size_t)(dot - name.p) : name.len};
    if (head.len == 0 || head.len >= NAME_BYTES ||
        (dot != NULL && !read_codeset((Str){dot + 1, name.len - head.len - 1}, out_codeset))) {
        return LIBC_UNKNOWN;
    }
    if (str_eq(head, STR_LIT("C"))) {
        return LIBC_C_UTF8;
    }
    memcpy(out_icu, head.p, head.len);
    return is_language(out_icu) ? LIBC_LANGUAGE : LIBC_UNKNOWN;
}

/* A single-byte codeset is unknown unless the database has it, or is in SQL_ASCII. */
static LibcLocale read_libc_locale(Str name, const ByteEncoding *database, char out_icu[NAME_BYTES])
{
    Encoding codeset = ENC_SQL_ASCII;
    const Encoding own = byte_encoding_id(database);
    const LibcLocale locale = read_any_libc_locale(name, out_icu, &codeset);
    const bool fits = codeset == ENC_SQL_ASCII || codeset == ENC_UTF8 || codeset == own || own == ENC_SQL_ASCII;
    return fits ? locale : LIBC_UNKNOWN;
}

bool collator_serves_libc_locale(Str name)
{
    char icu[NAME_BYTES] = {0};
    return read_libc_locale(name, NULL, icu) != LIBC_UNKNOWN;
}

bool collator_libc_codeset(Str name, Encoding *out_codeset)
{
    char icu[NAME_BYTES] = {0};
    return read_any_libc_locale(name, icu, out_codeset) != LIBC_UNKNOWN;
}

static Status unknown_locale(Ctx *cx, Str name)
{
    const Status st = err_set(cx->err, ST_INVALID_PARAMETER_VALUE, "could not create locale \"%.*s\"",
                              (int)utf8_clip(name.p, name.len, NAME_BYTES), name.p);
    err_hint(cx->err, "Locales are C, POSIX, C.UTF-8, and names such as en_US.UTF-8.");
    return st;
}

static Status define(Ctx *cx, const CollatorSpec *spec, Definition *out)
{
    memset(out, 0, sizeof *out);
    out->deterministic = spec->deterministic;
    out->has_postgres_regex = spec->has_postgres_regex;
    out->encoding = (uint8_t)byte_encoding_id(spec->encoding);
    if (spec->provider == PROVIDER_ICU) {
        Str locale = spec->icu_locale;
        const Str rules = icu_take_rules(&locale);
        if (rules.len >= RULES_BYTES) {
            return err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "ICU rules can have at most %d bytes", RULES_BYTES - 1);
        }
        memcpy(out->rules, rules.p != NULL ? rules.p : "", rules.len);
        if (locale.len >= NAME_BYTES) {
            return err_set(cx->err, ST_INVALID_PARAMETER_VALUE, "the name of the ICU locale is too long");
        }
        for (size_t i = 0; i < locale.len; i++) {
            out->order_locale[i] = out->case_locale[i] = locale.p[i];
        }
        out->has_order = true;
        out->casing = CASING_FULL;
        return ST_OK;
    }
    const LibcLocale order = read_libc_locale(spec->collate, spec->encoding, out->order_locale);
    const LibcLocale ctype = read_libc_locale(spec->ctype, spec->encoding, out->case_locale);
    if (order == LIBC_UNKNOWN || ctype == LIBC_UNKNOWN) {
        return unknown_locale(cx, order == LIBC_UNKNOWN ? spec->collate : spec->ctype);
    }
    out->deterministic = true;
    out->has_order = order == LIBC_LANGUAGE;
    out->sorts_as_glibc = spec->sorts_as_glibc && glibc_order_of(out->order_locale) != NULL;
    out->casing = ctype == LIBC_C || out->encoding == ENC_SQL_ASCII ? CASING_ASCII
                  : ctype == LIBC_UNICODE_FAST                      ? CASING_FULL
                                                                    : CASING_SIMPLE;
    return ST_OK;
}

/* ---- entries ---- */

static void entry_free(Budget *budget, Entry *e)
{
    if (e != NULL) {
        ucol_close(e->collator.icu);
        ucasemap_close(e->collator.case_map);
        mem_free(budget, e, sizeof *e);
    }
}

static bool is_turkic(const char *locale)
{
    char language[ULOC_LANG_CAPACITY] = {0};
    UErrorCode code = U_ZERO_ERROR;
    (void)uloc_getLanguage(locale, language, sizeof language - 1, &code);
    return locale[0] != '\0' && (strcmp(language, "tr") == 0 || strcmp(language, "az") == 0);
}

/* The definition's rules come after those of its locale. */
static UCollator *open_order(Budget *budget, const Definition *d, UErrorCode *io_code)
{
    UCollator *of_locale = ucol_open(d->order_locale, io_code), *tailored = NULL;
    if (d->rules[0] == '\0' || U_FAILURE(*io_code)) {
        return of_locale;
    }
    int32_t n_standard = 0;
    const UChar *standard = ucol_getRules(of_locale, &n_standard);
    const size_t bytes = ((size_t)n_standard + RULES_BYTES) * sizeof(UChar);
    UChar *rules = mem_alloc(budget, bytes);
    if (rules != NULL) {
        int32_t n_own = 0;
        (void)u_memcpy(rules, standard, n_standard);
        (void)u_strFromUTF8(rules + n_standard, RULES_BYTES, &n_own, d->rules, -1, io_code);
        tailored = ucol_openRules(rules, n_standard + n_own, UCOL_DEFAULT, UCOL_DEFAULT, NULL, io_code);
        mem_free(budget, rules, bytes);
    } else {
        *io_code = U_MEMORY_ALLOCATION_ERROR;
    }
    ucol_close(of_locale);
    return tailored;
}

static Status entry_new(Ctx *cx, Budget *budget, const Definition *definition, Entry **out_entry)
{
    UErrorCode code = U_ZERO_ERROR;
    Entry *e = mem_alloc0(budget, sizeof *e);
    if (e == NULL) {
        return ctx_nomem(cx, sizeof *e);
    }
    e->definition = *definition;
    const Definition *d = &e->definition;
    const ByteEncoding *encoding = byte_encoding((Encoding)d->encoding);
    e->collator = (Collator){
        .icu = d->has_order && !d->sorts_as_glibc ? open_order(budget, d, &code) : NULL,
        .glibc = d->sorts_as_glibc ? glibc_order_of(d->order_locale) : NULL,
        .sorts_by_encoding = !d->has_order && !byte_encoding_sorts_as_utf8(encoding),
        .encoding = encoding,
        .deterministic = d->deterministic,
        .casing = d->casing,
        .turkic = is_turkic(d->case_locale),
        .has_postgres_regex = d->has_postgres_regex,
        .case_locale = d->case_locale,
    };
    e->collator.case_map = d->casing == CASING_FULL ? ucasemap_open(d->case_locale, 0, &code) : NULL;
    if (U_FAILURE(code)) {
        entry_free(budget, e);
        return err_set(cx->err, ST_INVALID_PARAMETER_VALUE, "could not open collator for locale \"%s%s%s\": %s",
                       definition->order_locale, definition->rules[0] != '\0' ? "\" with rules \"" : "",
                       definition->rules, u_errorName(code));
    }
    *out_entry = e;
    return ST_OK;
}

/* ---- the set ---- */

CollatorSet *collator_set_new(Budget *budget)
{
    CollatorSet *set = mem_alloc0(budget, sizeof *set);
    if (set != NULL) {
        set->budget = budget;
        mutex_init(&set->mutex, RANK_LEAF);
        u64map_init(&set->entries, budget);
        set->records = record_collators_new(budget);
    }
    if (set != NULL && set->records == NULL) {
        collator_set_free(set);
        return NULL;
    }
    return set;
}

void collator_set_free(CollatorSet *set)
{
    size_t cursor = 0;
    uint64_t hash = 0;
    uint64_t first = 0;
    if (set == NULL) {
        return;
    }
    while (u64map_next(&set->entries, &cursor, &hash, &first)) {
        for (Entry *e = (Entry *)(uintptr_t)first, *next = NULL; e != NULL; e = next) {
            next = e->next;
            entry_free(set->budget, e);
        }
    }
    record_collators_free(set->records);
    u64map_done(&set->entries);
    mutex_done(&set->mutex);
    mem_free(set->budget, set, sizeof *set);
}

static uint64_t definition_hash(const Definition *d)
{
    uint64_t hash = d->casing;
    for (const char *p = d->order_locale; *p != '\0'; p++) {
        hash = mix64(hash ^ (uint8_t)*p);
    }
    return hash >> 1; /* The map does not take UINT64_MAX. */
}

/* The entry of the definition. If there is none, `fresh` becomes it, unless that is NULL or there is no room. */
static Entry *find_or_add(CollatorSet *set, const Definition *d, Entry *fresh, bool *out_full)
{
    const uint64_t hash = definition_hash(d);
    uint64_t first = 0;
    mutex_lock(&set->mutex);
    (void)u64map_get(&set->entries, hash, &first);
    Entry *e = (Entry *)(uintptr_t)first;
    while (e != NULL && memcmp(&e->definition, d, sizeof *d) != 0) {
        e = e->next;
    }
    *out_full = set->count == COLLATORS_MAX;
    if (e == NULL && fresh != NULL && !*out_full && u64map_put(&set->entries, hash, (uintptr_t)fresh)) {
        fresh->next = (Entry *)(uintptr_t)first;
        set->count++;
        e = fresh;
    }
    mutex_unlock(&set->mutex);
    return e;
}

Status collator_open(Ctx *cx, CollatorSet *set, const CollatorSpec *spec, const Collator **out_collator)
{
    Definition d;
    Entry *fresh = NULL;
    bool full = false;
    TRY(define(cx, spec, &d));
    if (!d.has_order && d.casing == CASING_ASCII && spec->encoding == NULL) {
        *out_collator = NULL;
        return ST_OK;
    }
    Entry *e = find_or_add(set, &d, NULL, &full);
    if (e == NULL && !full) { /* ICU is not called under the mutex, so another thread may be faster. */
        TRY(entry_new(cx, set->budget, &d, &fresh));
        fresh->collator.records = set->records;
        e = find_or_add(set, &d, fresh, &full);
        entry_free(set->budget, e == fresh ? NULL : fresh);
    }
    if (e == NULL) {
        return full
                   ? err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED,
                             "more than %d different collations have been used since the server started", COLLATORS_MAX)
                   : ctx_nomem(cx, sizeof *e);
    }
    *out_collator = &e->collator;
    return ST_OK;
}

/* ---- versions ---- */

void collator_version(const Collator *c, char out_text[COLLATOR_VERSION_BYTES])
{
    STATIC_ASSERT(COLLATOR_VERSION_BYTES >= U_MAX_VERSION_STRING_LENGTH, "room for ICU's text");
    UVersionInfo version;
    out_text[0] = '\0';
    if (c != NULL && c->glibc != NULL) {
        memcpy(out_text, GLIBC_ORDER_VERSION, sizeof GLIBC_ORDER_VERSION);
    } else if (collator_sorts_by_icu(c)) {
        ucol_getVersion(c->icu, version);
        u_versionToString(version, out_text);
    }
}

int32_t collator_library_version(void)
{
    UVersionInfo version;
    u_getVersion(version);
    return version[0] << 8 | version[1];
}
