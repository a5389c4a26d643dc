/*
 * catalog/salvage/tables.c: deciding which of the users' tables, indexes and sequences are rebuilt, and saying so.
 */
#include "base/try.h"
#include "catalog/salvage/salvage_int.h"
#include "txn/repair/salvage.h"

typedef struct Table {
    CatSalvage *salvage;
    CatView view;
    CatRelation *rel;
    const char *name; /* for reports: with its schema and database */
} Table;

static Status rebuild(Ctx *cx, Table *t, Rebuild *io)
{
    TRY(txn_salvage_release_table(cx, t->salvage->ts, t->rel->object.id));
    TRY(rebuild_relation(cx, &t->view, t->rel, io));
    if (io->unfilled > 0) {
        salvage_report(t->salvage->report, FINDING_MENDED,
                       "Table %s has %u indexes that call functions. They are invalid until REINDEX TABLE is run.",
                       t->name, io->unfilled);
    }
    return ST_OK;
}

/* ---- tables ---- */

void salvage_ignore_problem(void *arg, const char *text)
{
    (void)arg, (void)text;
}

/* An undamaged index of all rows tells how many there were. *out_rows is 0 if there is none. */
static Status count_former_rows(Ctx *cx, const Table *t, uint64_t *out_rows)
{
    *out_rows = 0;
    for (unsigned i = 0; i < t->rel->n_indexes && *out_rows == 0; i++) {
        const CatIndex *x = &t->rel->indexes[i];
        BTreeCheck check = {.report = salvage_ignore_problem};
        ObjectDamage d;
        TRY(salvage_judge(cx, t->salvage->store, x->ref.object, &d));
        if (x->valid && x->predicate == NULL && x->sections == NULL && !object_is_damaged(&d)) {
            const Status st = btree_check(cx, x->tree, &check); /* it may lead to pages that its map lacks */
            TRY(salvage_can_pass(st) ? ST_OK : st);
            err_clear(cx->err);
            *out_rows = st == ST_OK && check.problems == 0 ? check.entries : 0;
        }
    }
    return ST_OK;
}

static Status report_losses(Ctx *cx, const Table *t, const ObjectDamage *d, const Rebuild *done)
{
    const Salvage *report = t->salvage->report;
    uint64_t before;
    TRY(count_former_rows(cx, t, &before));
    if (d->lost > 0 || done->unreadable > 0 || (d->map && before > done->kept)) {
        const char *of =
            before > done->kept ? arena_printf(cx->arena, " of about %llu", (unsigned long long)before) : "";
        salvage_report(
            report, FINDING_LOSS, "Table %s has %llu damaged pages, whose rows are lost. %llu%s rows are kept.%s",
            t->name, (unsigned long long)(d->lost > 0 ? d->lost : 1), (unsigned long long)done->kept,
            of != NULL ? of : "", t->rel->n_references > 0 ? " Foreign keys may refer to the lost rows." : "");
    } else if (d->map && before == 0) {
        salvage_report(report, FINDING_LOSS,
                       "Table %s has lost its page map. %llu rows were found, and no index tells whether that is all.",
                       t->name, (unsigned long long)done->kept);
    } else if (d->newer == 0 && d->is_mixed) {
        salvage_report(report, FINDING_LOSS,
                       "Table %s has pages of different times, so changes may be lost. It has %llu rows.", t->name,
                       (unsigned long long)done->kept);
    } else if (d->newer == 0) {
        salvage_report(report, FINDING_MENDED, "Table %s is rebuilt from its pages, with %llu rows.", t->name,
                       (unsigned long long)done->kept);
    }
    if (d->newer > 0) {
        salvage_report(report, FINDING_LOSS,
                       "Table %s has %llu pages with changes from after the end of the log. They are "
                       "kept, so transactions may show in part, also those that never committed. It has %llu rows.",
                       t->name, (unsigned long long)d->newer, (unsigned long long)done->kept);
    }
    if (done->refused > 0) {
        salvage_report(report, FINDING_LOSS,
                       "Table %s loses %llu rows that an index refuses, such as for a duplicate key.", t->name,
                       (unsigned long long)done->refused);
    }
    return ST_OK;
}

static Status rebuild_rows(Ctx *cx, Table *t, const ObjectDamage *d)
{
    Rebuild all = {.rows = true};
    TRY(rebuild(cx, t, &all));
    return report_losses(cx, t, d, &all);
}

/* `chosen` NULL: all. Rows that the new index refuses can only be dropped by copying the table. */
static Status rebuild_indexes(Ctx *cx, Table *t, const bool *chosen)
{
    Rebuild some = {.indexes = chosen};
    TRY(rebuild(cx, t, &some));
    if (some.refused > 0 || some.unreadable > 0) {
        return rebuild_rows(cx, t, &(ObjectDamage){0});
    }
    for (unsigned i = 0; i < t->rel->n_indexes; i++) {
        if (chosen == NULL || chosen[i]) {
            salvage_report(t->salvage->report, FINDING_MENDED, "Index \"%s\" of table %s is rebuilt.",
                           t->rel->indexes[i].name, t->name);
        }
    }
    return ST_OK;
}

static Status mend_damaged_table(Ctx *cx, Table *t)
{
    CatSalvage *s = t->salvage;
    bool *chosen = ARENA_ARRAY(cx->arena, bool, t->rel->n_indexes + 1U);
    bool any = false;
    uint64_t unused;
    ObjectDamage d;
    if (chosen == NULL) {
        return ctx_nomem(cx, t->rel->n_indexes);
    }
    TRY(salvage_judge(cx, s->store, t->rel->object, &d));
    if (u64map_get(&s->guessed, relation_key(t->view.database, t->rel->oid), &unused)) {
        salvage_report(s->report, FINDING_LOSS,
                       "Table %s has lost the history of its columns. Where a column was added "
                       "with a default, older rows may have NULL instead.",
                       t->name);
        return rebuild_rows(cx, t, &d);
    }
    if (object_is_damaged(&d)) {
        return rebuild_rows(cx, t, &d);
    }
    for (unsigned i = 0; i < t->rel->n_indexes; i++) {
        TRY(salvage_judge(cx, s->store, t->rel->indexes[i].ref.object, &d));
        chosen[i] = object_is_damaged(&d);
        any |= chosen[i];
    }
    return any ? rebuild_indexes(cx, t, chosen) : ST_OK;
}

/* ---- sequences ---- */

/* Any guess at a lost position could give a number twice, so the sequence is left at its end, where it gives none. */
static Status mend_sequence(Ctx *cx, Table *t)
{
    const CatSequence *q = t->rel->sequence;
    int64_t last = q->increment > 0 ? q->max : q->min;
    bool called = true;
    StorageRow stored;
    ObjectDamage d;
    TRY(storage_find(cx, &t->view, t->view.database, t->rel->oid, &stored));
    TRY(salvage_judge(cx, t->salvage->store, stored.storage.object, &d));
    if (d.map) {
        salvage_report(t->salvage->report, FINDING_OTHER_LOSS,
                       "Sequence %s has lost its position. It is left at its end; set it with setval().", t->name);
    } else if (d.newer > 0 || d.is_mixed) {
        TRY(catalog_sequence_state(cx, &t->view, t->rel, &last, &called));
    } else {
        return ST_OK;
    }
    return catalog_restart_sequence(cx, &t->view, t->rel->oid, last, called);
}

static Status mend_damaged(Ctx *cx, Table *t)
{
    return t->rel->sequence != NULL ? mend_sequence(cx, t) : mend_damaged_table(cx, t);
}

/* ---- what only the verifier finds ---- */

/* A table that was copied is not among the surveyed ones, and could not be copied a second time. */
static bool is_original(const Table *t)
{
    const Placement *p = placement_find(t->salvage, t->view.database, t->rel->oid);
    return t->rel->sequence == NULL && p != NULL && p->storage.object.id.v == t->rel->object.id.v;
}

static Status is_consistent(Ctx *cx, const Table *t, bool *out_consistent)
{
    CatalogCheck check = {.report = salvage_ignore_problem};
    *out_consistent = true;
    TRY(is_original(t) ? catalog_check_relation(cx, t->salvage->catalog, t->view.database, t->rel->oid, &check)
                       : ST_OK);
    *out_consistent = check.problems == 0;
    return ST_OK;
}

static Status mend_inconsistent_indexes(Ctx *cx, Table *t)
{
    bool consistent = true;
    TRY(t->rel->n_indexes > 0 ? is_consistent(cx, t, &consistent) : ST_OK);
    if (consistent) {
        return ST_OK;
    }
    salvage_report(t->salvage->report, FINDING_OTHER_LOSS,
                   "Table %s does not agree with its indexes, although all their pages are intact. If the table has "
                   "lost a write, rows are missing or outdated.",
                   t->name);
    return rebuild_indexes(cx, t, NULL);
}

static Status mend_inconsistent_rows(Ctx *cx, Table *t)
{
    bool consistent;
    TRY(is_consistent(cx, t, &consistent));
    return consistent ? ST_OK : rebuild_rows(cx, t, &(ObjectDamage){.is_mixed = true});
}

/* ---- all of them ---- */

typedef Status MendFn(Ctx *cx, Table *t);

static Status mend_in_view(Ctx *cx, Table *t, Oid relid, MendFn *mend)
{
    CatObject schema;
    StorageRow stored;
    Status st = storage_find(cx, &t->view, t->view.database, relid, &stored);
    if (st != ST_OK) {
        return st == ST_NOT_FOUND ? ST_OK : st; /* definitions_mend has removed it */
    }
    TRY(catalog_relation(cx, &t->view, relid, &t->rel));
    st = catalog_object(cx, &t->view, CAT_SCHEMA, t->rel->schema, &schema);
    if (st == ST_OK) {
        t->name = arena_printf(cx->arena, "\"%s.%s\" in %s", schema.name, t->rel->name,
                               salvage_database_text(cx, t->salvage, t->view.database));
        st = t->name != NULL ? mend(cx, t) : ctx_nomem(cx, CAT_NAME_MAX);
    }
    catalog_release(t->rel);
    return st;
}

static Status each_table(Ctx *cx, CatSalvage *s, MendFn *mend)
{
    for (size_t i = 0; i < s->placements.n; i++) {
        const Placement *p = &s->placements.v[i];
        if (p->relid < OID_FIRST_NORMAL || p->storage.root.v != 0) {
            continue;
        }
        const ArenaMark mark = arena_mark(cx->arena);
        Table t = {.salvage = s};
        TRY(internal_begin(cx, s->catalog, p->database, &t.view));
        txn_statement_end(t.view.txn); /* it reads catalogs only, and must not hold up the purge of a long rebuild */
        TRY(internal_end(cx, &t.view, mend_in_view(cx, &t, p->relid, mend)));
        arena_rewind(cx->arena, mark);
    }
    return ST_OK;
}

Status tables_rebuild_damaged(Ctx *cx, CatSalvage *s)
{
    return each_table(cx, s, mend_damaged);
}

Status tables_rebuild_inconsistent(Ctx *cx, CatSalvage *s)
{
    TRY(each_table(cx, s, mend_inconsistent_indexes));
    return each_table(cx, s, mend_inconsistent_rows);
}
