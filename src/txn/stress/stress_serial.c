/*
 * txn/stress/stress_serial.c: the model's side of SERIALIZABLE.
 *
 * M4  Whatever a validated transaction has read is the same at its commit as at its snapshot, as far as only validated transactions have
 *     changed it. So running those one after the other in commit order gives the same results.
 */
#include "txn/serial/serial.h"
#include "txn/stress/stress_int.h"

static void remember(Worker *w, const StressTable *tb, const KeyFilter *filter)
{
    if (!VEC_PUSH(&w->reads, ((StressRead){tb->ref.id.v, *filter}))) {
        stress_fail(w->s, "no memory for the model");
    }
}

void serial_scanned(Worker *w, const StressTable *tb, const StressFilter *f)
{
    if (txn_records_reads(w->t)) {
        const KeyFilter filter = {.f = f != NULL ? *f : (StressFilter){.pass = NULL}};
        txn_read_table(w->t, tb->table, stress_shape(tb->n_layouts), filter.f.preds, filter.f.n_preds, TXN_ALL_COLUMNS);
        remember(w, tb, &filter);
    }
}

void serial_ranged(Worker *w, const StressTable *tb, const KeyFilter *k, const BTreeRange *range)
{
    if (txn_records_reads(w->t)) {
        txn_read_keys(w->t, tb->index[k->index].tree, range);
        for (size_t i = 0; i < w->found.n; i++) {
            txn_read_row(w->t, tb->table, w->found.v[i].tid, TXN_ALL_COLUMNS);
        }
        remember(w, tb, k);
    }
}

static bool is_read(const StressFilter *f, const ModelVersion *v)
{
    return v != NULL && !v->deleted && (f->pass == NULL || f->pass(f, &v->row));
}

static bool is_stale(const StressFilter *f, const ModelVersion *then, const ModelVersion *now)
{
    for (const ModelVersion *v = now; v != then; v = v->older) {
        if (!v->validated) {
            return false;
        }
    }
    return now != then && (is_read(f, then) || is_read(f, now));
}

void serial_check(Worker *w, uint64_t ts)
{
    Model *m = &w->s->model;
    model_lock(m);
    for (size_t i = 0; i < w->reads.n; i++) {
        const ModelTable *table = model_table(m, w->reads.v[i].table, false);
        for (size_t k = 0; table != NULL && k < table->rows.n; k++) {
            const ModelRow *r = table->rows.v[k];
            if (is_stale(&w->reads.v[i].filter.f, model_version(r, w->snapshot), model_version(r, ts - 1))) {
                stress_fail(w->s, "not serializable: the commit at %llu read row %llu of table %llu as of %llu",
                            (unsigned long long)ts, (unsigned long long)r->uid, (unsigned long long)table->id,
                            (unsigned long long)w->snapshot);
            }
        }
    }
    model_unlock(m);
}
