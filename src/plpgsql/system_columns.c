/*
 * plpgsql/system_columns.c: the system columns of records. Only a trigger's OLD and NEW, and the records that are
 * copied from them, tell of a stored row.
 *
 * Key idea: they are no fields. A record points to the values of OLD, of NEW, or of a row that is in no table. The
 * values are computed only in an instance whose SQL has named one of them.
 */
#include "catalog/watched_ctids.h"
#include "plpgsql/run.h"
#include "session/trigger/trigger_call.h"

typedef struct PlSystemRows {
    PlSystemRow old_row, new_row, unstored;
    ValueType types[SYSTEM_COLUMN_COUNT];
    bool are_named, is_ctid_named;
} PlSystemRows;

static void compute_row(const CatRelation *rel, RowVersion version, PlSystemRow *out_row)
{
    ExprParam values[SYSTEM_COLUMN_COUNT];
    trigger_system_columns(rel, version, values);
    for (uint32_t i = 0; i < SYSTEM_COLUMN_COUNT; i++) {
        out_row->cells[i].v = values[i];
    }
}

static Status compute_rows(PlRun *run)
{
    const TriggerCall *trigger = run->call->trigger;
    compute_row(trigger->relation, trigger->old_version, &run->system->old_row);
    compute_row(trigger->relation, trigger->new_version, &run->system->new_row);
    Session *s = run->s;
    return run->system->is_ctid_named ? cat_watch_ctids(&s->cx, s->view.catalog, s->txn, trigger->relation) : ST_OK;
}

static Status make_rows(PlRun *run)
{
    PlSystemRows *rows = ARENA_NEW(&run->arena, PlSystemRows);
    if (rows == NULL) {
        (void)ctx_nomem(&run->s->cx, sizeof *rows);
        return ST_OUT_OF_MEMORY;
    }
    rows->old_row.unstored = rows->new_row.unstored = rows->unstored.unstored = &rows->unstored;
    compute_row(nullptr, ROW_NOT_STORED, &rows->unstored);
    for (uint32_t i = 0; i < SYSTEM_COLUMN_COUNT; i++) {
        rows->types[i] = value_type_of(SYSTEM_COLUMNS[i].type);
    }
    run->system = rows;
    return ST_OK;
}

Status pl_begin_system_columns(PlRun *run)
{
    ASSERT(run->call->trigger->relation != NULL);
    if (run->system == NULL) {
        TRY(make_rows(run));
    }
    pl_variable(run, run->program->trigger[PL_OLD])->system = &run->system->old_row;
    pl_variable(run, run->program->trigger[PL_NEW])->system = &run->system->new_row;
    return run->system->are_named ? compute_rows(run) : ST_OK;
}

/*
 * PostgreSQL can give a record that a query has filled the ctid of the stored row. A statement that got another ctid
 * would silently find no row, so only a message may name it.
 */
bool pl_has_system_column(const PlRun *run, const PlVariable *record, const char *name)
{
    const bool is_of_trigger = record->system != nullptr && run->call != nullptr && run->call->trigger != nullptr;
    const bool is_in_message = run->what != nullptr && strcmp(run->what, "RAISE") == 0;
    return (is_of_trigger || is_in_message) && record->shape != NULL && system_column_named(name) < SYSTEM_COLUMN_COUNT;
}

Status pl_system_input(PlRun *run, PlVariable *record, const char *name, PlInput *out_input)
{
    const uint32_t at = system_column_named(name);
    ASSERT(pl_has_system_column(run, record, name));
    const TriggerCall *trigger = run->call != nullptr ? run->call->trigger : nullptr;
    TRY(run->system == nullptr ? make_rows(run) : ST_OK);
    if (record->system == nullptr) {
        record->system = &run->system->unstored;
    }
    if (trigger != nullptr && trigger->relation != nullptr) {
        TRY(system_column_admit_in_trigger(trigger->relation, at, &run->s->error));
        run->system->are_named = true;
        run->system->is_ctid_named |= SYSTEM_COLUMNS[at].attribute == ATTRIBUTE_CTID;
        TRY(compute_rows(run));
    }
    *out_input = (PlInput){.variable = record,
                           .field = PL_SYSTEM - (int32_t)at,
                           .is_record = true,
                           .shape = record->shape,
                           .type = &run->system->types[at],
                           .name = SYSTEM_COLUMNS[at].name};
    return ST_OK;
}

/* The system columns of a NULL record are NULL, which its own cell is then too. */
PlCell *pl_system_cell(const PlInput *input)
{
    PlVariable *record = input->variable;
    ASSERT(input->field <= PL_SYSTEM && record->system != NULL);
    return record->cell.v.is_null ? &record->cell : &record->system->cells[PL_SYSTEM - input->field];
}
