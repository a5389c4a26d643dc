/*
 * cli/migrate/outdated.c: removes from the receiver the objects that the sender has changed or dropped (M12).
 *
 * Key idea: no ALTER statement is worked out. An outdated object is dropped with all that depends on it. Then these
 * objects are missing, and `start` creates and fills them as it does new ones.
 *
 * CASCADE can also take a part of an object: a column, a default or a check constraint. Such an object would not be
 * missing, so it is dropped whole.
 *
 * Only the drop itself shows what CASCADE takes. So it runs twice, and the first time is rolled back (M13).
 */
#include "cli/migrate/loss.h"

/* ---- which objects ---- */

/* Revoking a privilege on a table also revokes it on the columns. So their entries are outdated with the table's. */
static bool is_of_outdated_table_privileges(Migration *m, const Sides *s, const Entry *e)
{
    const char *column = text_begins(e->object, "ACL ") ? strstr(e->object, ": COLUMN ") : NULL;
    const char *name = column != NULL ? column + strlen(": COLUMN ") : "", *dot = strrchr(name, '.');
    if (column == NULL || dot == NULL || is_receivers_own(m, s, e)) {
        return false;
    }
    const Entry table = {.object = arena_printf(&m->arena, "%.*s: TABLE %.*s", (int)(column - e->object), e->object,
                                                (int)(dot - name), name)};
    return table.object != NULL && is_outdated(m, &s->baseline, &s->sent, &s->received, &table);
}

static Status list_outdated(Migration *m, Sides *s)
{
    TRY(definitions_read(m, m->is_back ? &s->in_order : &s->sent_in_order,
                         m->is_back ? &s->sent_in_order : &s->in_order));
    TRY(script_append_sorted(m, &s->sent_in_order, &s->sent));
    TRY(script_append_sorted(m, &s->in_order, &s->received));
    TRY(baseline_read(m, &s->baseline));
    for (const Entry *e = s->in_order.v; e < s->in_order.v + s->in_order.n; e++) {
        if (is_outdated(m, &s->baseline, &s->sent, &s->received, e) || is_of_outdated_table_privileges(m, s, e)) {
            TRY(script_append(m, &s->outdated, *e));
        }
    }
    return ST_OK;
}

/* ---- dropping, within one transaction of the receiver ---- */

/*
 * An entry that cannot be taken back counts as done. It goes with another object, or the comparisons report it. An object
 * is never dropped only for a new owner, since it may be a whole schema.
 */
static Status remove_entry(Migration *m, const Sides *s, const Entry *e, bool *out_is_done)
{
    const Entry *before = script_find(&s->baseline, e), *after = script_find(&s->sent, e);
    const char *change = before != NULL && after != NULL ? entry_change_in_place(m, before, after) : "";
    if (change == NULL) {
        return err_set(&m->err, ST_OUT_OF_MEMORY, NULL);
    }
    const bool changes_owner = text_begins(change, "ALTER ");
    if (change[0] != '\0') {
        TRY(entry_without_default_rights(receiver_of(m), e->object, change, &change));
        TRY(receiver_attempt(m, change, out_is_done));
    }
    if (!*out_is_done && !changes_owner) {
        TRY(receiver_attempt(m, entry_undo(m, e), out_is_done));
    }
    *out_is_done = *out_is_done || error_is_of_missing_object(&m->err);
    return ST_OK;
}

/* The index or constraint of a partition has gone with that of its parent by now, or else can go only with its table. */
static Status remove_refused_entry(Migration *m, const Sides *s, const Entry *e)
{
    bool is_done = false;
    TRY(remove_entry(m, s, e, &is_done));
    if (is_done) {
        return ST_OK;
    }
    const char *table = entry_indexed_table(m, e);
    if (table != NULL && table[0] == '\0') {
        err_context(&m->err, "while replacing %s; change it by hand, or give it to --accept", e->object);
        return m->err.status;
    }
    err_clear(&m->err);
    return DEFINE(receiver_of(m), "DROP TABLE %s CASCADE", table);
}

/* Removes the entries in the reverse order of their creation. */
static Status remove_entries(Migration *m, const Sides *s)
{
    bool *is_done = ARENA_ARRAY(&m->arena, bool, s->outdated.n);
    if (is_done == NULL) {
        return err_set(&m->err, ST_OUT_OF_MEMORY, NULL);
    }
    for (size_t i = s->outdated.n; i-- > 0;) {
        TRY(remove_entry(m, s, &s->outdated.v[i], &is_done[i]));
        report_advance(m->report, 1);
    }
    for (size_t i = s->outdated.n; i-- > 0;) {
        if (!is_done[i]) {
            TRY(remove_refused_entry(m, s, &s->outdated.v[i]));
        }
    }
    err_clear(&m->err);
    return ST_OK;
}

/*
 * Indexes and generated columns store the results of immutable functions, which may call each other. So if one has
 * changed, all that store the results of the database's own functions are dropped.
 */
static Status drop_stored_results(Migration *m, const Sides *s)
{
    ClientRows drops;
    bool has_changed = false;
    for (const Entry *e = s->outdated.v; e < s->outdated.v + s->outdated.n; e++) {
        has_changed |= text_begins(e->sql, "CREATE FUNCTION ") && strstr(e->sql, " IMMUTABLE") != NULL;
    }
    if (!has_changed) {
        return ST_OK;
    }
    TRY(ASK(receiver_of(m), &drops,
            "WITH callers AS (SELECT classid, objid, objsubid FROM pg_depend WHERE refclassid = 'pg_proc'::regclass AND"
            " refobjid >= 16384 AND refobjid NOT IN (SELECT objid FROM pg_depend WHERE classid = 'pg_proc'::regclass"
            " AND deptype = 'e')) SELECT string_agg(DISTINCT sql, ';') FROM (SELECT CASE WHEN k.oid IS NULL THEN"
            " format('DROP INDEX IF EXISTS %%s CASCADE', c.oid::regclass) ELSE format('ALTER TABLE IF EXISTS %%s DROP"
            " CONSTRAINT %%I', conrelid::regclass, conname) END FROM callers JOIN pg_class c ON c.oid = objid LEFT JOIN"
            " pg_constraint k ON conindid = c.oid AND contype = 'x' WHERE classid = 'pg_class'::regclass AND relkind IN"
            " ('i', 'I') AND NOT relispartition UNION ALL SELECT format('DROP TABLE IF EXISTS %%s CASCADE',"
            " attrelid::regclass) FROM pg_attribute JOIN pg_attrdef d ON (adrelid, adnum) = (attrelid, attnum) WHERE"
            " attgenerated = 's' AND (d.oid IN (SELECT objid FROM callers) OR (attrelid, attnum) IN (SELECT objid,"
            " objsubid FROM callers))) s (sql)"));
    return DEFINE(receiver_of(m), "%s", rows_text(&drops, 0, 0));
}

/* For each table, composite type and domain: the statement that drops it, and the number of its parts. */
static Status count_parts(Migration *m, ClientRows *out_rows)
{
    TRY(ASK(receiver_of(m), out_rows,
            "WITH parts (id) AS (SELECT attrelid FROM pg_attribute WHERE attnum > 0 AND NOT attisdropped UNION ALL"
            " SELECT adrelid FROM pg_attrdef UNION ALL SELECT greatest(conrelid, contypid) FROM pg_constraint"
            " WHERE contype = 'c' AND convalidated), wholes (id, kind, schema, name) AS (SELECT oid, CASE relkind WHEN"
            " 'c' THEN 'TYPE' WHEN 'f' THEN 'FOREIGN TABLE' ELSE 'TABLE' END, relnamespace, relname FROM pg_class"
            " WHERE relkind IN ('r', 'p', 'f', 'c') AND relpersistence <> 't' UNION ALL SELECT oid, 'DOMAIN',"
            " typnamespace, typname FROM pg_type WHERE typtype = 'd') SELECT format('DROP %%s IF EXISTS %%I.%%I"
            " CASCADE', kind, nspname, name), count(parts.id) FROM wholes"
            " JOIN pg_namespace n ON n.oid = schema LEFT JOIN parts USING (id) WHERE id >= 16384 GROUP BY 1"));
    rows_sort(out_rows);
    return ST_OK;
}

/* Drops what has lost a part since `before`. That can take parts of further objects. */
static Status drop_incomplete(Migration *m, const ClientRows *before)
{
    for (bool has_dropped = true; has_dropped;) {
        ClientRows now;
        has_dropped = false;
        TRY(count_parts(m, &now));
        for (size_t i = 0; i < before->n; i++) {
            const char *drop = rows_text(before, i, 0), *const *row = rows_find(&now, drop);
            if (row != NULL && strcmp(row[1], rows_text(before, i, 1)) != 0) {
                TRY(DEFINE(receiver_of(m), "%s", drop));
                has_dropped = true;
            }
        }
    }
    return ST_OK;
}

static Status drop_all(Migration *m, const Sides *s)
{
    ClientRows before;
    TRY(count_parts(m, &before));
    TRY(remove_entries(m, s));
    TRY(drop_stored_results(m, s));
    return drop_incomplete(m, &before);
}

/* The relations of extensions have no entries. The lock keeps the answer true until the drop. */
static Status refuse_lost_relations(Migration *m, const Sides *s, const ClientRows *before, const ClientRows *left)
{
    Endpoint *c = receiver_of(m);
    Tables sent;
    TRY(tables_list(sender_of(m), "", &sent));
    tables_sort(&sent);
    TRY(delivered_read(m, false));
    for (size_t i = 0; i < before->n; i++) {
        const Doomed d = {.kind = DOOMED_RELATION,
                          .object = rows_text(before, i, 0),
                          .name = rows_value(before, i, 1),
                          .table = tables_find(&sent, rows_text(before, i, 1)),
                          .sender = sender_of(m),
                          .sides = s};
        if (d.name != NULL && rows_find(left, d.object) == NULL &&
            script_find(&s->received, &(Entry){.object = d.object}) != NULL) {
            if (text_begins(d.object, "TABLE ")) {
                TRY(RUN(c, "LOCK ONLY %s", d.name));
            }
            TRY(loss_refuse(m, c, &d));
        }
    }
    return ST_OK;
}

/* M13 */
static Status drop_if_replaceable(Migration *m, const void *sides)
{
    const Sides *s = sides;
    Endpoint *c = receiver_of(m);
    ClientRows before, left;
    TRY(receiver_census(m, &before));
    TRY(RUN(c, "SAVEPOINT rehearsal"));
    TRY(drop_all(m, s));
    TRY(receiver_census(m, &left));
    TRY(rehearse_replacement(m, s, &left));
    TRY(RUN(c, "ROLLBACK TO rehearsal; RELEASE rehearsal"));
    TRY(refuse_lost_relations(m, s, &before, &left));
    TRY(drop_all(m, s));
    TRY(own_objects_note(m, s));
    if (!m->is_back) {
        TRY(RUN(&m->target, "DELETE FROM rustdb_migrate.copied WHERE to_regclass(name) IS NULL"));
    }
    return RUN(c, "COMMIT");
}

/* ---- the step ---- */

/* An object may have got a new role as its owner. Storing entries would discard those of an unfinished first run. */
static Status create_roles(Migration *m, const Sides *s)
{
    unsigned n_refused = 0;
    Script roles = {.budget = &m->budget};
    Status st = ST_OK;
    for (const Entry *e = s->sent.v; st == ST_OK && e < s->sent.v + s->sent.n; e++) {
        if (m->stage == STAGE_STARTED && e->is_global && text_begins(e->object, "ROLE ") &&
            script_find(&s->received, e) == NULL && !is_accepted(m, e->object)) {
            st = script_append(m, &roles, *e);
        }
    }
    const bool has_roles = roles.n > 0;
    if (st == ST_OK && has_roles) {
        st = entries_store(m, &roles);
    }
    VEC_DONE(&roles);
    return st == ST_OK && has_roles ? entries_run(m, PHASE_BEFORE_ROWS, false, &n_refused) : st;
}

/* The way back creates no roles. An object that needs a new one could be dropped, but not created again. */
static Status check_way_back(Migration *m)
{
    ClientRows roles, missing;
    TRY(way_back_refuse_code(m));
    TRY(replica_triggers_refuse(m));
    TRY(way_back_check_login(m));
    TRY(ASK(&m->source, &roles, "SELECT array_agg(rolname) FROM pg_roles"));
    TRY(ASK(&m->target, &missing,
            "SELECT 'ROLE ' || rolname FROM pg_roles WHERE rolname <> current_user AND rolname <> ALL (%L::name[]) AND"
            " oid IN (SELECT refobjid FROM pg_shdepend WHERE dbid = (SELECT oid" THIS_DATABASE "))",
            rows_text(&roles, 0, 0)));
    for (size_t i = 0; i < missing.n; i++) {
        if (!is_accepted(m, rows_text(&missing, i, 0))) {
            (void)err_set(&m->err, ST_UNDEFINED_OBJECT, "the source lacks %s", rows_text(&missing, i, 0));
            err_hint(&m->err, "Create it there. Give it to --accept if only accepted objects need it.");
            return ST_UNDEFINED_OBJECT;
        }
    }
    return ST_OK;
}

static Status drop_outdated(Migration *m, Sides *s)
{
    TRY(list_outdated(m, s));
    if (s->outdated.n > 0) {
        TRY(m->is_back ? check_way_back(m) : create_roles(m, s));
        report_activity(m->report, "dropping changed objects", "objects", 2 * (int64_t)s->outdated.n);
        TRY(follow_suspend_for(m, drop_if_replaceable, s));
    }
    for (const Entry *e = s->outdated.v; e < s->outdated.v + s->outdated.n; e++) {
        report_finding(m->report, SEVERITY_NOTE, e->object,
                       sql_format(&m->arena,
                                  script_find(&s->sent, e) != NULL ? "the %s has changed it, so the %s's is replaced"
                                                                   : "the %s no longer has it, so the %s's is dropped",
                                  sender_of(m)->address->role, receiver_of(m)->address->role),
                       NULL);
    }
    return baseline_store(m, sender_of(m), &s->sent);
}

Status outdated_drop(Migration *m)
{
    const Script empty = {.budget = &m->budget};
    Sides s = {empty, empty, empty, empty, empty, empty};
    const Status st = drop_outdated(m, &s);
    VEC_DONE(&s.in_order);
    VEC_DONE(&s.received);
    VEC_DONE(&s.sent);
    VEC_DONE(&s.baseline);
    VEC_DONE(&s.outdated);
    VEC_DONE(&s.sent_in_order);
    return st;
}
