/*
 * import/names.c: see names_int.h.
 */
#define XXH_INLINE_ALL
#include <stdio.h>
#include <unicode/uchar.h>
#include <unicode/unorm2.h>
#include <xxhash.h>

#include "base/try.h"
#include "import/input_int.h"
#include "import/names_int.h"
#include "parse/keywords.h"

/* ---- sets ---- */

void nameset_init(NameSet *set, Budget *budget)
{
    *set = (NameSet){.names.budget = budget};
    arena_init(&set->copies, budget, 4096);
    u64map_init(&set->by_hash, budget);
}

void nameset_done(NameSet *set)
{
    VEC_DONE(&set->names);
    u64map_done(&set->by_hash);
    arena_done(&set->copies);
}

/* Sets *out_key to the name's key in the map, or to the free one it would get. Colliding names take the next key. */
static bool probe(const NameSet *set, Str name, uint64_t *out_key, uint64_t *out_index)
{
    for (*out_key = XXH3_64bits(name.p, name.len) >> 1; u64map_get(&set->by_hash, *out_key, out_index); ++*out_key) {
        if (str_eq(set->names.v[*out_index], name)) {
            return true;
        }
    }
    return false;
}

bool nameset_find(const NameSet *set, Str name, uint32_t *out_index)
{
    uint64_t key, index;
    if (!probe(set, name, &key, &index)) {
        return false;
    }
    *out_index = (uint32_t)index;
    return true;
}

Status nameset_add(Ctx *cx, NameSet *set, Str name)
{
    uint64_t key, index;
    bool found = probe(set, name, &key, &index);
    ASSERT(!found);
    Str copy = {arena_strndup(&set->copies, name.p, name.len), name.len};
    if (copy.p == NULL || !VEC_RESERVE(&set->names, 1) || !u64map_put(&set->by_hash, key, set->names.n)) {
        return ctx_nomem(cx, name.len);
    }
    set->names.v[set->names.n++] = copy;
    return ST_OK;
}

/* ---- columns ---- */

static Name with_affixes(const char *prefix, Str stem, const char *suffix)
{
    Name name;
    size_t kept = utf8_clip(stem.p, stem.len, IMPORT_NAME_BYTES_MAX - strlen(prefix) - strlen(suffix));
    (void)snprintf(name.text, sizeof name.text, "%s%.*s%s", prefix, (int)kept, stem.p, suffix);
    return name;
}

static bool is_system_column(Str name)
{
    static const char *const names[] = {"cmax", "cmin", "ctid", "tableoid", "xmax", "xmin"};
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        if (str_eq(name, str_from(names[i]))) {
            return true;
        }
    }
    return false;
}

/* The character at *io_at, composed with the accents that follow it, as macOS writes them apart. */
static UChar32 next_composed(const UNormalizer2 *nfc, Str text, size_t *io_at)
{
    unsigned bytes;
    UChar32 c = (UChar32)utf8_decode(text.p + *io_at, text.len - *io_at, &bytes);
    for (*io_at += bytes; nfc != NULL && *io_at < text.len; *io_at += bytes) {
        UChar32 both = unorm2_composePair(nfc, c, (UChar32)utf8_decode(text.p + *io_at, text.len - *io_at, &bytes));
        if (both < 0) {
            break;
        }
        c = both;
    }
    return c;
}

Name name_simplified(Str heading)
{
    UErrorCode status = U_ZERO_ERROR;
    const UNormalizer2 *nfc = unorm2_getNFCInstance(&status);
    char words[IMPORT_NAME_BYTES_MAX + 8];
    size_t len = 0;
    bool gap = false;
    for (size_t at = 0; at < heading.len && len < IMPORT_NAME_BYTES_MAX;) {
        UChar32 c = next_composed(nfc, heading, &at);
        if (c != '_' && (U_GET_GC_MASK(c) & (U_GC_L_MASK | U_GC_M_MASK | U_GC_ND_MASK)) == 0) {
            gap = len > 0;
            continue;
        }
        if (gap && c != '_' && words[len - 1] != '_') {
            words[len++] = '_';
        }
        gap = false;
        len += utf8_encode((uint32_t)u_tolower(c), words + len);
    }
    Str stem = {words, len};
    const Keyword *keyword = keyword_find(words, len);
    bool reserved = (keyword != NULL && keyword->category >= KEYWORD_TYPE_FUNC_NAME) || is_system_column(stem);
    return with_affixes(len > 0 && ascii_digit(words[0]) ? "_" : "", stem, reserved ? "_" : "");
}

Name name_verbatim(Str heading)
{
    return with_affixes("", heading, is_system_column(heading) ? "_" : "");
}

/* Adds the name, with the lowest suffix that makes it a new one. */
static Status claim(Ctx *cx, NameSet *taken, Name *name)
{
    const Name stem = *name;
    uint32_t unused;
    for (uint32_t number = 2; nameset_find(taken, str_from(name->text), &unused); number++) {
        char suffix[16];
        (void)snprintf(suffix, sizeof suffix, "_%u", number);
        *name = with_affixes("", str_from(stem.text), suffix);
    }
    return nameset_add(cx, taken, str_from(name->text));
}

Status names_make_unique(Ctx *cx, Name *names, uint32_t n)
{
    ASSERT(n <= IMPORT_COLUMNS_MAX);
    bool claimed[IMPORT_COLUMNS_MAX] = {0};
    NameSet taken;
    Status st = ST_OK;
    nameset_init(&taken, cx->budget);
    /* The file's own names come first, so that a generated name never displaces one of them. */
    for (uint32_t i = 0, unused; st == ST_OK && i < n; i++) {
        claimed[i] = names[i].text[0] != '\0' && !nameset_find(&taken, str_from(names[i].text), &unused);
        st = claimed[i] ? claim(cx, &taken, &names[i]) : ST_OK;
    }
    for (uint32_t i = 0; st == ST_OK && i < n; i++) {
        if (names[i].text[0] == '\0') {
            (void)snprintf(names[i].text, sizeof names[i].text, "column%u", i + 1);
        }
        st = claimed[i] ? ST_OK : claim(cx, &taken, &names[i]);
    }
    nameset_done(&taken);
    return st;
}
