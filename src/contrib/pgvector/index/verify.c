/*
 * contrib/pgvector/index/verify.c: passes over all codes: checking them against their rows, and copying them.
 */
#include "base/guard.h"
#include "contrib/pgvector/index/ivf_int.h"

typedef Status ListFn(void *arg, Ctx *cx, const Ivf *x, const List *list, ListCodes *codes);

static Status each_list(Ctx *cx, const Ivf *x, ListFn *fn, void *arg)
{
    ListCodes codes = {.bytes = {.budget = cx->budget}};
    Directory *d = NULL;
    Status st = directory_acquire(cx, x, &d);
    for (uint32_t i = 0; st == ST_OK && i < d->n; i++) {
        bool found = false;
        st = stored_codes(cx, x, d->lists[i]->id, &codes, &found);
        if (st == ST_OK && found) {
            st = fn(arg, cx, x, d->lists[i], &codes);
        }
    }
    directory_release(d);
    VEC_DONE(&codes.bytes);
    return st;
}

/* ---- checking ---- */

typedef struct Verifying {
    const IvfRows *rows;
    U64Map *tids;
} Verifying;

/* Points and codes have the same bits on every processor (K1, and D1 of distance.h). */
static Status verify_list(void *arg, Ctx *cx, const Ivf *x, const List *list, ListCodes *codes)
{
    const Verifying *v = arg;
    float point[IVF_WIDTH_MAX];
    for (size_t i = 0; i < codes->size.codes; i++) {
        Code stored, made;
        bool fits = false;
        code_get(codes->blocks, x->space.width, i, &stored);
        TRY(v->rows->read(v->rows->arg, cx, stored.tid, point, &fits));
        if (fits) {
            code_of_row(&x->space, point, list->centroid, stored.tid, &made);
            fits = made.base == stored.base && made.scale == stored.scale &&
                   memcmp(made.bits, stored.bits, x->space.width / 8) == 0;
        }
        TRY(!fits || u64map_put(v->tids, stored.tid.v, 0) ? ST_OK : ctx_nomem(cx, v->tids->count * sizeof(Tid)));
    }
    return ST_OK;
}

Status ivf_verify(Ctx *cx, const Ivf *x, const IvfRows *rows, U64Map *io_tids)
{
    return each_list(cx, x, verify_list, &(Verifying){rows, io_tids});
}

/* ---- copying ---- */

typedef struct Copying {
    TidMap *moved;
    const Ivf *to;
} Copying;

static Status copy_list(void *arg, Ctx *cx, const Ivf *x, const List *list, ListCodes *codes)
{
    const Copying *c = arg;
    uint32_t kept = 0;
    for (size_t i = 0; i < codes->size.codes; i++) {
        Code code;
        code_get(codes->blocks, x->space.width, i, &code);
        if (tid_map_get(c->moved, code.tid, &code.tid)) {
            code_put(codes->blocks, x->space.width, kept++, &code);
        }
    }
    codes->size.codes = kept;
    codes->radius = list->radius;
    return kept > 0 ? list_add(cx, c->to, list->centroid, codes) : ST_OK;
}

Status ivf_copy(Ctx *cx, const Ivf *from, TidMap *moved, const Ivf *to)
{
    TRY(irregular_copy(cx, from, moved, to));
    guard_hold(); /* rewrites wait for the count */
    from->shared->n_copies++;
    Status st = ivf_await_zero(cx, &from->shared->n_rewrites);
    if (st == ST_OK) {
        st = each_list(cx, from, copy_list, &(Copying){moved, to});
    }
    from->shared->n_copies--;
    guard_release();
    return st;
}
