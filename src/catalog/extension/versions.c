/*
 * catalog/extension/versions.c: the versions of an extension as a graph whose edges are its update scripts, and the
 * shortest ways through it (see available.h). Ties are broken as PostgreSQL breaks them.
 */
#include <stdlib.h>

#include "base/try.h"
#include "catalog/extension/available.h"

#define UNREACHED UINT32_MAX

typedef struct VersionUpdate {
    ExtensionVersion *to;
    struct VersionUpdate *next;
} VersionUpdate;

/* A script's name says "to" or "from--to". */
typedef struct ScriptName {
    const char *from, *to;
} ScriptName;

static int by_name(const void *a, const void *b)
{
    return strcmp(((const ExtensionVersion *)a)->name, ((const ExtensionVersion *)b)->name);
}

static ExtensionVersion *version_named(const ExtensionVersions *versions, const char *name)
{
    return bsearch(&(ExtensionVersion){.name = name}, versions->v, versions->n, sizeof *versions->v, by_name);
}

/* ---- the graph ---- */

/* *out_n leaves out the files whose names are not those of scripts. */
static Status split_names(Ctx *cx, NameList files, ScriptName *out_names, uint32_t *out_n)
{
    *out_n = 0;
    for (uint32_t i = 0; i < files.n; i++) {
        const char *name = files.v[i], *dashes = strstr(name, "--");
        if (strstr(name, "..") != NULL || (dashes != NULL && strstr(dashes + 2, "--") != NULL)) {
            continue;
        }
        const char *from = dashes != NULL ? arena_strndup(cx->arena, name, (size_t)(dashes - name)) : NULL;
        TRY(dashes == NULL || from != NULL ? ST_OK : ctx_nomem(cx, strlen(name)));
        out_names[(*out_n)++] = (ScriptName){from, dashes != NULL ? dashes + 2 : name};
    }
    return ST_OK;
}

static void list_versions(const ScriptName *scripts, uint32_t n_scripts, ExtensionVersions *io)
{
    uint32_t n = 0;
    for (const ScriptName *s = scripts; s < scripts + n_scripts; s++) {
        io->v[n++] = (ExtensionVersion){.name = s->to};
        io->v[n++] = (ExtensionVersion){.name = s->from != NULL ? s->from : s->to};
    }
    qsort(io->v, n, sizeof *io->v, by_name);
    for (uint32_t i = 0; i < n; i++) {
        if (io->n == 0 || by_name(&io->v[io->n - 1], &io->v[i]) != 0) {
            io->v[io->n++] = io->v[i];
        }
    }
}

Status extension_versions(Ctx *cx, const ExtensionControl *control, ExtensionVersions *out)
{
    const char *only = control->default_version, *prefix = arena_printf(cx->arena, "%s--", control->name);
    NameList files = {&only, 1};
    TRY(prefix != NULL ? ST_OK : ctx_nomem(cx, strlen(control->name)));
    TRY(control->built_in == NULL ? extension_list_files(cx, control->scripts, prefix, ".sql", &files) : ST_OK);
    ScriptName *scripts = ARENA_ARRAY(cx->arena, ScriptName, files.n + 1U);
    VersionUpdate *updates = ARENA_ARRAY(cx->arena, VersionUpdate, files.n + 1U);
    ExtensionVersions versions = {ARENA_ARRAY(cx->arena, ExtensionVersion, 2 * (size_t)files.n + 1), 0};
    uint32_t n = 0;
    if (scripts == NULL || updates == NULL || versions.v == NULL) {
        return ctx_nomem(cx, files.n * sizeof *versions.v);
    }
    TRY(split_names(cx, files, scripts, &n));
    list_versions(scripts, n, &versions);
    for (uint32_t i = 0; i < n; i++) {
        ExtensionVersion *to = version_named(&versions, scripts[i].to);
        ExtensionVersion *from = scripts[i].from != NULL ? version_named(&versions, scripts[i].from) : NULL;
        if (from == NULL) {
            to->is_installable = true;
        } else {
            updates[i] = (VersionUpdate){to, from->updates};
            from->updates = &updates[i];
        }
    }
    *out = versions;
    return ST_OK;
}

/* ---- paths ---- */

/* A breadth-first search. An installation does not pass through a version that it could have begun with. */
static void search(ExtensionVersions *versions, ExtensionVersion *start, bool installs)
{
    for (ExtensionVersion *v = versions->v; v < versions->v + versions->n; v++) {
        v->distance = v == start ? 0 : UNREACHED;
        v->previous = v->next_in_queue = NULL;
    }
    for (ExtensionVersion *at = start, *last = start; at != NULL; at = at->next_in_queue) {
        for (const VersionUpdate *u = at->updates; u != NULL; u = u->next) {
            if (u->to->distance == UNREACHED && !(installs && u->to->is_installable)) {
                u->to->distance = at->distance + 1;
                u->to->previous = at;
                last = last->next_in_queue = u->to;
            } else if (u->to->distance == at->distance + 1 && by_name(at, u->to->previous) < 0) {
                u->to->previous = at;
            }
        }
    }
}

static Status path_to(Ctx *cx, const ExtensionVersion *end, NameList *out)
{
    const uint32_t n = end->distance != UNREACHED ? end->distance + 1 : 0;
    const char **names = ARENA_ARRAY(cx->arena, const char *, n + 1U);
    TRY(names != NULL ? ST_OK : ctx_nomem(cx, n * sizeof *names));
    for (uint32_t i = n; i-- > 0; end = end->previous) {
        names[i] = end->name;
    }
    *out = (NameList){names, n};
    return ctx_poll(cx);
}

Status extension_update_path(Ctx *cx, ExtensionVersions *versions, const char *from, const char *to, NameList *out)
{
    ExtensionVersion *start = version_named(versions, from), *end = version_named(versions, to);
    *out = (NameList){0};
    if (start == NULL || end == NULL) {
        return ST_OK;
    }
    search(versions, start, false);
    return path_to(cx, end, out);
}

Status extension_install_path(Ctx *cx, ExtensionVersions *versions, const char *to, NameList *out)
{
    const ExtensionVersion *end = version_named(versions, to);
    *out = (NameList){0};
    for (ExtensionVersion *start = versions->v; end != NULL && start < versions->v + versions->n; start++) {
        if (start->is_installable) {
            search(versions, start, true);
            const bool is_best = end->distance != UNREACHED && (out->n == 0 || end->distance < out->n);
            TRY(is_best ? path_to(cx, end, out) : ST_OK);
        }
    }
    return ST_OK;
}
