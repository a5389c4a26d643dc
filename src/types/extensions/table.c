/*
 * types/extensions/table.c: the table of extensions.
 */
#include <fnmatch.h>
#include <stdlib.h>

#include "types/extensions/extension.h"
#include "types/search/config.h"

#define EXTENSION(name, first, blocks, parts) extern const Extension name##_extension;
#include "types/extensions/extensions.def"
#undef EXTENSION

const Extension *const extensions[] = {
#define EXTENSION(name, first, blocks, parts) &name##_extension,
#include "types/extensions/extensions.def"
#undef EXTENSION
};
const uint32_t extension_count = ARRAY_LEN(extensions);

/* The compiler reports a block that two rows take. */
static const Extension *const by_block[(OID_ENUM_FIRST - OID_EXTENSION_FIRST) / EXTENSION_OIDS] = {
#define EXTENSION(name, first, blocks, parts) [(first)...(first) + (blocks)-1] = &name##_extension,
#include "types/extensions/extensions.def"
#undef EXTENSION
};

const Extension *extension_named(Str name)
{
    for (size_t i = 0; i < extension_count; i++) {
        if (str_eq(name, str_from(extensions[i]->name))) {
            return extensions[i];
        }
    }
    return NULL;
}

const Extension *extension_of(Oid oid)
{
    static const Extension none = {.name = ""};
    const Oid block = (oid - OID_EXTENSION_FIRST) / EXTENSION_OIDS; /* a smaller OID wraps around */
    return block < ARRAY_LEN(by_block) && by_block[block] != NULL ? by_block[block] : &none;
}

const Extension *extension_of_library(Str name)
{
    const Str folder = STR_LIT("$libdir/");
    const size_t skipped = name.len > folder.len && memcmp(name.p, folder.p, folder.len) == 0 ? folder.len : 0;
    return extension_named((Str){name.p + skipped, name.len - skipped});
}

Oid extension_function_named(const char *name)
{
    for (size_t i = 0; i < extension_count; i++) {
        for (uint32_t k = 0; k < extensions[i]->n_functions; k++) {
            if (strcmp(extensions[i]->functions[k].name, name) == 0) {
                return extensions[i]->functions[k].oid;
            }
        }
    }
    return 0;
}

const Extension *extension_omitting(const char *function)
{
    for (size_t i = 0; i < extension_count; i++) {
        if (extensions[i]->omitted != NULL && fnmatch(extensions[i]->omitted, function, FNM_EXTMATCH) == 0) {
            return extensions[i];
        }
    }
    return NULL;
}

bool extension_supplements(Oid function)
{
    const ExtensionSupplement *s = extension_of(function)->supplement;
    for (uint32_t i = 0; s != NULL && i < s->n_functions; i++) {
        if (s->functions[i] == function) {
            return true;
        }
    }
    return false;
}

static int compare_labels(const void *first, const void *second)
{
    const ExtensionLabel *a = first, *b = second;
    return a->function != b->function ? (int)a->function - (int)b->function : strcmp(a->provider, b->provider);
}

const char *extension_label(const SessionFacts *facts, Oid function, const char *provider)
{
    const TsLookup *lookup = facts != NULL ? facts->search : NULL;
    if (lookup == NULL || lookup->n_labels == 0) {
        return NULL;
    }
    const ExtensionLabel key = {function, provider, NULL};
    const ExtensionLabel *found = bsearch(&key, lookup->labels, lookup->n_labels, sizeof key, compare_labels);
    return found != NULL ? found->text : NULL;
}
