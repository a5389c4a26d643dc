/*
 * cli/migrate/rehearsal.c: proves that the receiver takes the replacements before a drop commits (see loss.h).
 *
 * Key idea: only the receiver knows what it accepts. So within the transaction that drops, all that `start` will create
 * is created once and rolled back. pg_dump cannot see that transaction. A census tells which relations and parts are
 * left, and for other objects the error that they exist does.
 */
#include "cli/migrate/loss.h"

Status receiver_attempt(Migration *m, const char *sql, bool *out_has_run)
{
    Endpoint *c = receiver_of(m);
    err_clear(&m->err);
    TRY(RUN(c, "SAVEPOINT attempt"));
    const Status st = DEFINE(c, "SET LOCAL search_path = ''; %s", sql);
    *out_has_run = st == ST_OK;
    TRY(st != ST_OK && error_is_refusal(&m->err) ? ST_OK : st);
    return RUN(c, "%s RELEASE attempt", st == ST_OK ? "" : "ROLLBACK TO attempt;");
}

static bool has_code(const Error *err, const char *codes)
{
    return err->status != ST_OK && strstr(codes, err->sqlstate) != NULL;
}

bool error_is_of_missing_object(const Error *err)
{
    return has_code(err, "42P01 42703 42704 42883 3F000");
}

static bool is_of_existing_object(const Error *err)
{
    return has_code(err, "42P06 42P07 42710 42723");
}

Status receiver_census(Migration *m, ClientRows *out_rows)
{
    TRY(ASK(receiver_of(m), out_rows,
            "SELECT concat(kind, ' ', nspname, '.', relname, ' ' || part), CASE WHEN kind IN ('TABLE', 'SEQUENCE') THEN"
            " format('%%I.%%I', nspname, relname) END FROM (SELECT oid, CASE relkind WHEN 'r' THEN 'TABLE' WHEN 'p'"
            " THEN 'TABLE' WHEN 'f' THEN 'FOREIGN TABLE' WHEN 'v' THEN 'VIEW' WHEN 'm' THEN 'MATERIALIZED VIEW' WHEN"
            " 'S' THEN 'SEQUENCE' WHEN 'c' THEN 'TYPE' ELSE 'INDEX' END, NULL::name FROM pg_class WHERE relkind <> 't'"
            " UNION ALL SELECT oid, CASE WHEN relkind IN ('i', 'I') THEN 'INDEX ATTACH' ELSE 'TABLE ATTACH' END, NULL"
            " FROM pg_class WHERE relispartition UNION ALL SELECT conrelid, CASE contype WHEN 'f' THEN 'FK CONSTRAINT'"
            " WHEN 'c' THEN 'CHECK CONSTRAINT' ELSE 'CONSTRAINT' END, conname FROM pg_constraint UNION ALL SELECT"
            " tgrelid, 'TRIGGER', tgname FROM pg_trigger UNION ALL SELECT polrelid, 'POLICY', polname FROM pg_policy)"
            " o (id, kind, part) JOIN pg_class c ON c.oid = id JOIN pg_namespace n ON n.oid = relnamespace"
            " WHERE id >= 16384 AND relpersistence <> 't'"));
    rows_sort(out_rows);
    return ST_OK;
}

typedef struct Rehearsal {
    Migration *migration;
    const Sides *sides;
    const ClientRows *left;
    Script lost;           /* the receiver's own entries whose objects have been dropped */
    bool rows_have_failed; /* so an index or a constraint is missing that `start` will be able to create */
    unsigned n_refused;
} Rehearsal;

/*
 * Runs an entry under the settings that it will get. The rows are not yet those that its constraint will see, so a
 * violation counts as success, and so does a later failure for lack of that constraint.
 */
static Status try_entry(Rehearsal *r, const Entry *e, bool *out_is_possible)
{
    Migration *m = r->migration;
    TRY(receiver_attempt(m,
                         sql_format(&receiver_of(m)->arena,
                                    "%s %s; SET LOCAL search_path = ''; SET LOCAL timezone = 'UTC'",
                                    m->is_back ? "SET LOCAL timezone TO DEFAULT;" : OWN_SETTINGS, e->sql),
                         out_is_possible));
    if (!*out_is_possible) {
        const bool is_violation = text_begins(m->err.sqlstate, "23");
        const bool needs_index = text_begins(e->object, "COMMENT ") || text_begins(e->object, "FK CONSTRAINT ") ||
                                 text_begins(e->object, "INDEX ATTACH ");
        *out_is_possible =
            is_violation || (r->rows_have_failed && needs_index && has_code(&m->err, "42P01 42704 42830"));
        r->rows_have_failed |= is_violation;
    }
    return ST_OK;
}

/* ---- the sender's objects ---- */

/* No other entry needs one of these, and the receiver has accepted it before. */
static bool is_unchanged_detail(const Sides *s, const Entry *e)
{
    static const char *const kinds[] = {"ACL ", "COMMENT ", "DEFAULT ", "ROW SECURITY ", "SEQUENCE OWNED BY "};
    bool is = false;
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        is |= text_begins(e->object, kinds[i]);
    }
    return is && scripts_agree(&s->baseline, &s->sent, e);
}

static Status try_sent_entry(Rehearsal *r, const Entry *e)
{
    Migration *m = r->migration;
    const Sides *s = r->sides;
    const bool was_there = script_find(&s->received, e) != NULL;
    bool is_possible = false;
    if (e->is_global || is_accepted(m, e->object) || is_receivers_own(m, s, e) || is_right_on_omitted(e) ||
        (was_there && (rows_find(r->left, e->object) != NULL || is_unchanged_detail(s, e)))) {
        return ST_OK;
    }
    TRY(try_entry(r, e, &is_possible));
    if (!is_possible && !(was_there ? is_of_existing_object(&m->err) : m->given->skip_refused != NULL && !m->is_back)) {
        report_finding(m->report, SEVERITY_ERROR, e->object, m->err.message,
                       was_there ? "Change it so that both servers accept it, or keep the old one with --accept."
                                 : "Change it so that both servers accept it, or leave it out with --accept.");
        r->n_refused++;
    }
    err_clear(&m->err);
    return ST_OK;
}

static Status try_phase(Rehearsal *r, Phase phase)
{
    Migration *m = r->migration;
    const Script *sent = &r->sides->sent_in_order;
    for (const Entry *e = sent->v; e < sent->v + sent->n; e++) {
        const ArenaMark mark = arena_mark(&receiver_of(m)->arena);
        if (entry_later_phase(e) == phase) {
            TRY(try_sent_entry(r, e));
        }
        arena_rewind(&receiver_of(m)->arena, mark);
    }
    if (r->n_refused == 0) {
        return ST_OK;
    }
    (void)err_set(&m->err, ST_FEATURE_NOT_SUPPORTED, "the %s refuses %u of the new definitions",
                  receiver_of(m)->address->role, r->n_refused);
    err_detail(&m->err, "Nothing has been dropped.");
    return ST_FEATURE_NOT_SUPPORTED;
}

/* A table that is not dropped may have to be emptied. If that were refused later, the dropped ones would stay empty. */
static Status try_rows(Migration *m)
{
    Tables due;
    TRY(tables_due(m, TABLE_NEW | TABLE_ALTERED, &due));
    TRY(loss_admit_copies(m, &due));
    if (!m->is_back) {
        return ST_OK;
    }
    for (const SourceTable *t = due.v; t < due.v + due.n; t++) {
        TRY(copy_in_rehearsal(m, t));
    }
    m->has_rehearsed_rows = true;
    return ST_OK;
}

/* ---- the receiver's own objects ---- */

/* The statement that would drop an object tells whether it is still there. */
static Status list_lost(Rehearsal *r)
{
    Migration *m = r->migration;
    const Script *received = &r->sides->in_order;
    for (const Entry *e = received->v; e < received->v + received->n; e++) {
        if (is_receivers_own(m, r->sides, e) && rows_find(r->left, e->object) == NULL) {
            bool has_run = false;
            TRY(RUN(receiver_of(m), "SAVEPOINT probe"));
            TRY(receiver_attempt(m, entry_undo(m, e), &has_run));
            const bool is_lost = !has_run && error_is_of_missing_object(&m->err);
            err_clear(&m->err);
            TRY(RUN(receiver_of(m), "ROLLBACK TO probe; RELEASE probe"));
            TRY(is_lost ? loss_refuse(m, receiver_of(m), &(Doomed){.kind = DOOMED_OWN_OBJECT, .object = e->object})
                        : ST_OK);
            if (is_lost) {
                TRY(script_append(m, &r->lost, *e));
            }
        }
    }
    return ST_OK;
}

/* An index, a privilege or a comment means nothing once the sender has dropped its table or column. */
static Status try_own_entry(Rehearsal *r, const Entry *e)
{
    Migration *m = r->migration;
    Doomed d = {.kind = DOOMED_OWN_OBJECT, .object = e->object, .obstacle = OWN_CODE_OBSTACLE};
    bool is_possible = false;
    if (!m->is_back || is_plain_accessory(e)) {
        TRY(try_entry(r, e, &is_possible));
        is_possible |= is_of_existing_object(&m->err) || (is_plain_accessory(e) && error_is_of_missing_object(&m->err));
        d.obstacle = is_possible ? NULL : arena_strdup(&m->arena, m->err.message);
        err_clear(&m->err);
        TRY(is_possible || d.obstacle != NULL ? ST_OK : err_set(&m->err, ST_OUT_OF_MEMORY, NULL));
    }
    return loss_refuse(m, receiver_of(m), &d);
}

static Status rehearse(Rehearsal *r)
{
    Migration *m = r->migration;
    TRY(list_lost(r));
    TRY(try_phase(r, PHASE_BEFORE_ROWS));
    TRY(try_rows(m));
    TRY(try_phase(r, PHASE_AFTER_ROWS));
    TRY(try_phase(r, PHASE_CONSISTENT));
    for (size_t i = 0; i < r->lost.n; i++) {
        TRY(try_own_entry(r, &r->lost.v[i]));
    }
    return m->is_back ? rules_require(m, AT_WAY_BACK) : ST_OK;
}

Status rehearse_replacement(Migration *m, const Sides *s, const ClientRows *left)
{
    Rehearsal r = {.migration = m, .sides = s, .left = left, .lost.budget = &m->budget};
    ASSERT(receiver_of(m)->client->state == 'T');
    const Status st = rehearse(&r);
    VEC_DONE(&r.lost);
    return st;
}
