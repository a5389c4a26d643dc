/*
 * session/engine/check.c: the verifier over an open engine.
 */
#include "session/engine/engine_int.h"
#include "session/engine/part.h"
#include "txn/freeze/freeze.h"

enum { ARENA_BYTES = 64 * 1024 };

Status engine_check(Engine *e, CatalogCheck *check, Error *err)
{
    Ctx cx;
    Arena arena;
    parts_stop(e); /* Their threads write by themselves. */
    txn_stop_freezing(e->txns);
    arena_init(&arena, &e->budget, ARENA_BYTES);
    ctx_init(&cx, err, &e->budget, &arena);
    Status st = catalog_check(&cx, e->catalog, check);
    arena_done(&arena);
    return st;
}
