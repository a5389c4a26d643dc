/*
 * cli/migrate/loss.c: decides whether the sender can replace what a step is about to destroy (see loss.h).
 *
 * Key idea: the receiver's data count as its own, unless the subscription or the record shows that they are a copy.
 * Rows that an application writes into such a copy are not noticed here. `verify` reports them.
 */
#include "cli/migrate/loss.h"

/* Why the sender cannot replace something. The texts are formats that take the name of the sender's side. */
typedef struct Loss {
    const char *reason; /* NULL = it can */
    const char *remedy;
    const char *subject; /* a column or an obstacle, which follows the reason */
} Loss;

static const Loss OWN_OBJECT = {"The %s lacks it, or it is accepted.", "Drop it, or make the %s's change by hand.", ""};
static const Loss OWN_ROWS = {"Its rows have not come from the %s.",
                              "Rename that table. To replace its rows by the %s's, name it in start --copy-again.", ""};
static const Loss CHANGED_ROWS = {"Its rows have changed since they came from the %s.",
                                  "To replace them by the %s's, name the table in start --copy-again. To keep them, "
                                  "give --accept 'ROWS of ...'.",
                                  ""};
static const Loss ACCEPTED_ROWS = {"Rows that differ from the %s's are accepted.",
                                   "To keep the table as it is, give --accept 'ROWS of ...' to this step, and make the "
                                   "%s's change by hand. To have it copied, move those rows away and empty the table.",
                                   ""};
static const Loss SPARED_ROWS = {"An earlier step has accepted rows that differ from the %s's.",
                                 "To keep the table as it is, give --accept 'ROWS of ...' to this step. To replace its "
                                 "rows by the %s's, name it in start --copy-again.",
                                 ""};
static const Loss OWN_COLUMN = {"The %s lacks its column ",
                                "Move the column's values away and drop it. Or make the %s's change by hand, give "
                                "--accept 'TABLE ...', and run verify, after which an equal table needs no copy.",
                                ""};
static const Loss OWN_VALUES = {"The %s has other values in its newer column ",
                                "Rename that column. To replace its values by the %s's, name the table in start "
                                "--copy-again.",
                                ""};
static const Loss ACCEPTED_VALUE = {"A value that differs from the %s's is accepted.",
                                    "Make the %s's change by hand, and give --accept for the changed object.", ""};
static const Loss OWN_CONTENTS = {"The %s has never had these contents.",
                                  "Remove it, or give --accept to keep it instead of the %s's.", ""};

/* ---- rows ---- */

static Status has_rows(Endpoint *c, const char *table, const char *filter, bool *out_has)
{
    ClientRows some;
    TRY(ASK(c, &some, "SELECT FROM ONLY %s %s LIMIT 1", table, filter));
    *out_has = some.n > 0;
    return ST_OK;
}

/* The rows of a partition are accepted with those of the tables above it. */
static Status find_accepted_rows(const Migration *m, Endpoint *c, const Doomed *d, Loss *io_loss)
{
    ClientRows labels = {0};
    if (m->spared.n > 0) {
        TRY(ASK(c, &labels,
                "SELECT nspname || '.' || relname FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace"
                " WHERE c.oid = %L::regclass OR c.oid IN (SELECT relid FROM pg_partition_ancestors(%L))",
                d->name, d->name));
    }
    for (size_t i = 0; i < labels.n && io_loss->reason == NULL; i++) {
        const char *const *spared = rows_find(&m->spared, rows_text(&labels, i, 0));
        if (spared != NULL) {
            *io_loss = spared[1][0] == 't' ? ACCEPTED_ROWS : SPARED_ROWS;
        }
    }
    return ST_OK;
}

static Loss with_subject(Loss loss, const char *subject)
{
    loss.subject = subject;
    return loss;
}

/* Is the column `attname`, or `quoted`, in the list %L? The two servers may disagree on which names need quotes. */
#define IS_LISTED                                                                                                      \
    "(SELECT strpos(l, concat(',', attname, ',')) + strpos(l, concat(',', quoted, ',')) > 0 FROM concat(',', %L, "     \
    "',') l)"

/*
 * Both sides have added the column since the last copy. That may be one deployment, whose later values have been
 * replicated, or a clash of names. It is a clash if the sender has fewer values, or none of a sample. A default that
 * each side has computed for itself may differ. The source's rows cannot be queried if the plan would run code (M8).
 */
static Status has_own_values(Endpoint *c, const Doomed *d, const char *column, bool has_default, bool *out_has)
{
    ClientRows own, sent;
    if (d->table->plan_runs_code && !d->sender->is_target) {
        *out_has = !has_default;
        return ST_OK;
    }
    TRY(ASK(c, &own,
            "SELECT sum(num_nonnulls(%s)), ARRAY(SELECT md5(concat(%s)) FROM ONLY %s WHERE num_nonnulls(%s) > 0"
            " LIMIT 1000) FROM ONLY %s",
            column, column, d->name, column, d->name));
    TRY(ASK(d->sender, &sent,
            "SELECT count(*), bool_or(md5(concat(%s)) IN (SELECT unnest(%L::text[]))) FROM ONLY %s WHERE "
            "num_nonnulls(%s) > 0",
            column, rows_text(&own, 0, 1), d->name, column));
    const int64_t n_sent = rows_number(&sent, 0, 0);
    *out_has = has_default ? n_sent == 0 : n_sent < rows_number(&own, 0, 0) || !rows_true(&sent, 0, 1);
    return ST_OK;
}

/*
 * A copy fills only the sender's stored columns. `copied` are those of the last copy, or NULL. If the table is dropped,
 * find_own_column judges the columns that the sender lacks.
 */
static Status find_own_values(Endpoint *c, const Doomed *d, const char *copied, Loss *io_loss)
{
    ClientRows columns;
    TRY(ASK(c, &columns,
            "SELECT quoted, atthasdef, " IS_LISTED ", " IS_LISTED " FROM pg_attribute, concat('\"', replace(attname,"
            " '\"', '\"\"'), '\"') quoted WHERE attrelid = %L::regclass AND attnum > 0 AND NOT attisdropped AND"
            " attgenerated = ''",
            d->table->stored, copied != NULL ? copied : d->table->stored, d->name));
    for (size_t i = 0; i < columns.n && io_loss->reason == NULL; i++) {
        const char *column = rows_text(&columns, i, 0);
        const bool is_sent = rows_true(&columns, i, 2);
        bool has = false;
        if (is_sent ? !rows_true(&columns, i, 3) && d->sender != NULL : d->kind == DOOMED_ROWS) {
            TRY(has_rows(c, d->name, sql_format(&c->arena, "WHERE num_nonnulls(%s) > 0", column), &has));
            if (has && is_sent) {
                TRY(has_own_values(c, d, column, rows_true(&columns, i, 1), &has));
            }
        }
        *io_loss = has ? with_subject(is_sent ? OWN_VALUES : OWN_COLUMN, column) : *io_loss;
    }
    return ST_OK;
}

/* An extension creates its tables with rows, so there only a change since the last copy shows the receiver's own. */
static Status find_own_rows(const Migration *m, Endpoint *c, const Doomed *d, Loss *io_loss)
{
    ClientRows table;
    const char *copied = NULL;
    bool has_changed = false;
    if (d->kind == DOOMED_ROWS && d->table->is_of_extension) {
        TRY(delivered_has_changed(m, c, d->table, &has_changed));
        *io_loss = has_changed ? CHANGED_ROWS : *io_loss;
        return ST_OK;
    }
    TRY(ASK(c, &table,
            "SELECT id, EXISTS (SELECT FROM pg_subscription_rel JOIN pg_subscription s ON s.oid = srsubid"
            " WHERE srrelid = id AND subname = %L) FROM (SELECT %L::regclass::oid) t (id)",
            m->is_back ? m->back_name : m->name, d->name));
    if (!delivered_has_table(m, c, rows_text(&table, 0, 0), &copied) && !rows_true(&table, 0, 1)) {
        *io_loss = OWN_ROWS;
        return ST_OK;
    }
    return d->table != NULL ? find_own_values(c, d, copied, io_loss) : ST_OK;
}

static Status find_in_rows(const Migration *m, Endpoint *c, const Doomed *d, Loss *io_loss)
{
    bool has = false;
    TRY(has_rows(c, d->name, d->kind == DOOMED_ROWS ? d->table->filter : "", &has));
    if (has) {
        TRY(find_accepted_rows(m, c, d, io_loss));
    }
    return has && io_loss->reason == NULL ? find_own_rows(m, c, d, io_loss) : ST_OK;
}

/* ---- definitions ---- */

/* `line` is the beginning of the line that pg_dump writes for a column. */
static bool has_column(const Script *sorted, const Entry *table, const char *line)
{
    const Entry *e = script_find(sorted, table);
    return e != NULL && strstr(e->sql, line) != NULL;
}

/* A column that the sender has dropped goes. One that it has never had, here or in a table above, must stay. */
static Status find_own_column(Endpoint *c, const Doomed *d, Loss *io_loss)
{
    const Sides *s = d->sides;
    ClientRows columns;
    TRY(ASK(c, &columns,
            "WITH RECURSIVE above (id) AS (SELECT %L::regclass::oid UNION SELECT inhparent FROM pg_inherits JOIN above"
            " ON inhrelid = id) SELECT format('TABLE %%s.%%s', nspname, relname), format('%%s    %%I ', chr(10),"
            " attname), quote_ident(attname) FROM above JOIN pg_class c ON c.oid = id JOIN pg_namespace n ON n.oid ="
            " relnamespace JOIN pg_attribute ON attrelid = id WHERE attislocal AND NOT attisdropped AND attnum > 0"
            " AND reloftype = 0",
            d->name));
    for (size_t i = 0; i < columns.n; i++) {
        const Entry table = {.object = rows_text(&columns, i, 0)};
        const char *line = rows_text(&columns, i, 1);
        if (has_column(&s->received, &table, line) && !has_column(&s->baseline, &table, line) &&
            !has_column(&s->sent, &table, line)) {
            *io_loss = with_subject(OWN_COLUMN, rows_text(&columns, i, 2));
        }
    }
    return ST_OK;
}

static Status find_in_relation(const Migration *m, Endpoint *c, const Doomed *d, Loss *io_loss)
{
    if (text_begins(d->object, "SEQUENCE ")) {
        *io_loss = is_accepted(m, sql_format(&c->arena, "VALUE of %s", d->name)) ? ACCEPTED_VALUE : *io_loss;
        return ST_OK;
    }
    TRY(find_in_rows(m, c, d, io_loss));
    return io_loss->reason == NULL ? find_own_column(c, d, io_loss) : ST_OK;
}

static Loss loss_of_own_object(const Doomed *d)
{
    if (text_begins(d->object, "TABLE ") || text_begins(d->object, "SEQUENCE ") ||
        text_begins(d->object, "MATERIALIZED VIEW ")) {
        return OWN_OBJECT;
    }
    return d->obstacle == NULL
               ? (Loss){0}
               : (Loss){"The %s lacks it or it is accepted, and it cannot be created again: ", OWN_OBJECT.remedy,
                        d->obstacle};
}

/* ---- the decision ---- */

Status loss_refuse(const Migration *m, Endpoint *receiver, const Doomed *d)
{
    Loss loss = {0};
    ASSERT(receiver->is_target != m->is_back);
    TRY(d->object != NULL ? ST_OK : err_set(receiver->err, ST_OUT_OF_MEMORY, NULL));
    switch (d->kind) {
    case DOOMED_ROWS: TRY(find_in_rows(m, receiver, d, &loss)); break;
    case DOOMED_RELATION: TRY(find_in_relation(m, receiver, d, &loss)); break;
    case DOOMED_OWN_OBJECT: loss = loss_of_own_object(d); break;
    case DOOMED_LARGE_OBJECT:
        loss = delivered_has_large_object(m, receiver, d->object, d->digest) ? loss : OWN_CONTENTS;
        break;
    }
    if (loss.reason == NULL) {
        return ST_OK;
    }
    const char *sender = m->is_back ? m->to.role : m->from.role;
    const char *reason = sql_format(&receiver->arena, loss.reason, sender);
    const char *remedy = sql_format(&receiver->arena, loss.remedy, sender);
    TRY(reason != NULL && remedy != NULL ? ST_OK : err_set(receiver->err, ST_OUT_OF_MEMORY, NULL));
    (void)err_set(receiver->err, ST_DEPENDENT_OBJECTS_STILL_EXIST,
                  "%s of the %s would have to be %s, and the %s cannot replace it", d->object, receiver->address->role,
                  d->kind == DOOMED_ROWS ? "emptied" : "dropped", sender);
    err_detail(receiver->err, "%s%s%s It is left as it is.", reason, loss.subject, loss.subject[0] != '\0' ? "." : "");
    err_hint(receiver->err, "%s", remedy);
    return ST_DEPENDENT_OBJECTS_STILL_EXIST;
}

Status loss_refuse_rows(const Migration *m, Endpoint *sender, Endpoint *receiver, const SourceTable *t)
{
    const char *object = sql_format(&receiver->arena, "TABLE %s", t->label);
    return loss_refuse(m, receiver,
                       &(Doomed){.kind = DOOMED_ROWS, .object = object, .name = t->name, .table = t, .sender = sender});
}

/* The rows of an earlier step's --accept do not count, since that step knew nothing of the table's later changes. */
static bool stays_as_it_is(Migration *m, const SourceTable *t)
{
    return t->has_old_rows && t->state != TABLE_NEW && rows_find(&m->named, t->name) == NULL &&
           is_accepted_now(m, sql_format(&m->arena, "ROWS of %s", t->label));
}

Status loss_admit_copies(Migration *m, Tables *io_tables)
{
    Endpoint *c = receiver_of(m);
    size_t n = 0;
    TRY(delivered_read(m, false));
    for (SourceTable *t = io_tables->v; t < io_tables->v + io_tables->n; t++) {
        TRY(has_rows(c, t->name, t->filter, &t->has_old_rows));
        if (stays_as_it_is(m, t)) {
            report_difference(m, sql_format(&m->arena, "ROWS of %s", t->label), "they are not copied again", NULL);
            if (t->state == TABLE_ALTERED) {
                TRY(table_confirm_version(m, t));
            }
        } else {
            if (t->has_old_rows) {
                TRY(loss_refuse_rows(m, sender_of(m), c, t));
            }
            io_tables->v[n++] = *t;
        }
    }
    io_tables->n = n;
    return delivered_note_tables(m, c, io_tables);
}
