/*
 * catalog/objects/libraries.c: see libraries.h.
 */
#include "catalog/objects/libraries.h"

#include "base/try.h"
#include "catalog/catalog_int.h"
#include "types/extensions/extension.h"

static Status hash_versions(Error *err, uint64_t *io_hash)
{
    for (uint32_t i = 0; i < extension_count; i++) {
        if (extensions[i]->libraries != NULL) {
            TRY(extensions[i]->libraries->hash_versions(err, io_hash));
        }
    }
    return ST_OK;
}

/* Libraries that cannot be loaded count as another version, so the table stays readable. */
int32_t libraries_stamp(void)
{
    uint64_t hash = 0;
    const int32_t stamp = hash_versions(NULL, &hash) == ST_OK ? (int32_t)(hash & LIBRARY_STAMP_BITS) : 0;
    return stamp != 0 ? stamp : LIBRARY_STAMP_BITS;
}

static ExprVisit note_library_call(void *found, const Expr *e)
{
    const FnRow *fn = e->kind == EXPR_CALL ? e->u.call->call.fn : NULL;
    const ExtensionLibraries *libraries = fn != NULL ? extension_of(fn->oid)->libraries : NULL;
    *(bool *)found |= libraries != NULL && libraries->decide_result(fn);
    return EXPR_DESCEND;
}

Status libraries_note_index(Ctx *cx, CatView *v, const CatIndex *index)
{
    bool depends = false;
    for (unsigned k = 0; index->computed != NULL && k <= index->n_keys; k++) {
        const Expr *e = k < index->n_keys ? index->computed->keys[k] : index->computed->predicate;
        if (e != NULL) {
            TRY(expr_walk(e, note_library_call, &depends, cx->err));
        }
    }
    return depends ? storage_set_stamp(cx, v, v->database, index->oid, libraries_stamp()) : ST_OK;
}

Status libraries_refuse_index(Ctx *cx, const CatIndex *index)
{
    uint64_t unused = 0;
    TRY(hash_versions(cx->err, &unused));
    const Status st = err_set(cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                              "index \"%s\" was built with another version of an extension's libraries", index->name);
    err_hint(cx->err, "Rebuild the index with REINDEX.");
    return st;
}
