/*
 * contrib/pgvector/index/irregular.c: the sets of rows whose distances no code tells.
 *
 * Like codes, their entries belong to no transaction, and stay until a vacuum finds their rows gone.
 */
#include "contrib/pgvector/index/ivf_int.h"

Status ivf_add_irregular(Ctx *cx, const Ivf *x, IvfKind kind, Tid tid)
{
    TRY(ivf_lock(cx, x));
    return ivf_unlock(x, stored_add_irregular_locked(cx, x, kind, tid));
}

typedef struct Pass {
    Ctx *cx;
    const Ivf *x; /* the one that is changed */
    IvfKind kind;
    const IvfRows *rows;
    const IndexVacuum *how;
    TidMap *moved;
} Pass;

static Status each_kind(const Ivf *from, IvfTidsFn *fn, Pass *p)
{
    for (p->kind = IVF_NULL; p->kind <= IVF_EXTREME; p->kind++) {
        TRY(ivf_each_irregular(p->cx, from, p->kind, fn, p));
    }
    return ST_OK;
}

/* V5: under the lock no new row at one of these addresses can rely on the old entry. */
static Status remove_gone_locked(const Pass *p, const Tid *tids, size_t n)
{
    Tid gone[IVF_BATCH_MAX];
    size_t n_gone = 0;
    for (size_t i = 0; i < n; i++) {
        bool found = false;
        TRY(p->rows->read(p->rows->arg, p->cx, tids[i], NULL, &found));
        gone[n_gone] = tids[i];
        n_gone += !found;
    }
    return n_gone > 0 ? stored_remove_irregular_locked(p->cx, p->x, p->kind, gone, n_gone) : ST_OK;
}

static Status vacuum_batch(void *arg, const Tid *tids, size_t n)
{
    enum { SAMPLE_STEP = 16 };
    const Pass *p = arg;
    bool found = true;
    TRY(p->how->poll(p->how->arg));
    for (size_t i = 0; i < n && found; i += p->how->is_thorough ? 1 : SAMPLE_STEP) {
        TRY(p->rows->read(p->rows->arg, p->cx, tids[i], NULL, &found));
    }
    if (found) {
        return ST_OK;
    }
    TRY(ivf_lock(p->cx, p->x));
    return ivf_unlock(p->x, remove_gone_locked(p, tids, n));
}

Status irregular_vacuum(Ctx *cx, const Ivf *x, const IvfRows *rows, const IndexVacuum *how)
{
    return each_kind(x, vacuum_batch, &(Pass){.cx = cx, .x = x, .rows = rows, .how = how});
}

static Status copy_batch(void *arg, const Tid *tids, size_t n)
{
    const Pass *p = arg;
    for (size_t i = 0; i < n; i++) {
        Tid to = TID_NONE;
        if (tid_map_get(p->moved, tids[i], &to)) {
            TRY(ivf_add_irregular(p->cx, p->x, p->kind, to));
        }
    }
    return ST_OK;
}

Status irregular_copy(Ctx *cx, const Ivf *from, TidMap *moved, const Ivf *to)
{
    return each_kind(from, copy_batch, &(Pass){.cx = cx, .x = to, .moved = moved});
}
