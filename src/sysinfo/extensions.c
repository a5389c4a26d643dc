/*
 * sysinfo/extensions.c: the rows of pg_available_extensions and its versions.
 */
#include "sysinfo/sysinfo_int.h"
#include "types/extensions/extension.h"

static StrView view_of(const char *text)
{
    return strview_make(text, (uint32_t)strlen(text));
}

static Status available(FnCtx *fx, SrfState *state, const void *const *values)
{
    (void)values;
    for (size_t i = 0; i < EXTENSION_COUNT; i++) {
        const Extension *x = extensions[i];
        const StrView name = view_of(x->name), version = view_of(x->version), comment = view_of(x->comment);
        TRY(srf_add(fx, state, (const void *[]){&name, &version, &comment}));
    }
    return ST_OK;
}

static Status available_versions(FnCtx *fx, SrfState *state, const void *const *values)
{
    const uint8_t needs_superuser = 1;
    const StrView schema = view_of("pg_catalog");
    (void)values;
    for (size_t i = 0; i < EXTENSION_COUNT; i++) {
        const Extension *x = extensions[i];
        const StrView name = view_of(x->name), version = view_of(x->version), comment = view_of(x->comment);
        const uint8_t is_trusted = x->is_trusted, is_relocatable = !x->is_resident;
        TRY(srf_add(fx, state,
                    (const void *[]){&name, &version, &needs_superuser, &is_trusted, &is_relocatable,
                                     x->is_resident ? &schema : NULL, NULL, &comment}));
    }
    return ST_OK;
}

static const SrfDef srfs[] = {{.fn = 3082, .rows = available}, {.fn = 3083, .rows = available_versions}};
const SysList sys_extensions_list = {.srfs = srfs, .n_srfs = ARRAY_LEN(srfs)};
