/*
 * cli/migrate/definitions.c: compares the entries of the source with those of the target (see migrate.h).
 *
 * Key idea: equal objects mostly have equal dumps. But servers may word one expression differently, even PostgreSQL after
 * a restore. So if texts differ, the source's entries are run in a temporary server, and its dump stands in for them.
 * A clause that RustDB drops is missing there too, so wording.c looks for those.
 * On the way back the source has restored objects of the target, so the target's entries are reworded in the same way.
 */
#include <inttypes.h>
#include <stdio.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "cli/migrate/definitions.h"
#include "types/extensions/extension.h"

typedef struct Definitions {
    Script source, target;
    Script differing;                        /* an entry of either side for each text that the other lacks */
    Script reworded;                         /* the temporary server's dump, and the entries that it has refused */
    Script reworded_target;                  /* the same for the target's entries; empty until it is needed */
    Script source_in_order, target_in_order; /* of creation */
    Script baseline;
} Definitions;

/* ---- reading ---- */

static bool is_of_migration(const Migration *m, const Entry *e)
{
    static const char *const starts[] = {"CREATE PUBLICATION ", "ALTER PUBLICATION ", "COMMENT ON PUBLICATION "};
    bool is = false;
    for (size_t i = 0; i < ARRAY_LEN(starts); i++) {
        is |= text_begins(e->sql, starts[i]) && text_begins(e->sql + strlen(starts[i]), m->name);
    }
    return is;
}

/* RustDB's extensions lack some support functions, and it ignores a grant on one. */
bool is_right_on_omitted(const Entry *e)
{
    char function[64];
    return sscanf(e->object, "ACL %*[^:]: FUNCTION %63[^(]", function) == 1 && extension_omitting(function) != NULL;
}

static Status read_side(Migration *m, Endpoint *c, const ClientRows *ignored, Script *io_script)
{
    size_t n = 0;
    TRY(script_of_database(m, c, ignored, io_script));
    for (size_t i = 0; i < io_script->n; i++) {
        io_script->v[n] = io_script->v[i];
        n += !is_of_migration(m, &io_script->v[i]);
    }
    io_script->n = n;
    return ST_OK;
}

/* A target may have the stemmers of its source without needing them: release 0.5 always created the extension. */
static void ignore_unneeded_stemmers(const Script *source, Script *io_target)
{
    for (size_t i = 0; i < source->n; i++) {
        if (strcmp(source->v[i].object, STEMMERS_OBJECT) == 0) {
            return;
        }
    }
    size_t n = 0;
    for (size_t i = 0; i < io_target->n; i++) {
        io_target->v[n] = io_target->v[i];
        n += strcmp(io_target->v[i].object, STEMMERS_OBJECT) != 0;
    }
    io_target->n = n;
}

#define LIMIT_CLAUSE " CONNECTION LIMIT "

static Entry *database_entry(const Script *script)
{
    for (size_t i = script->n; i-- > 0;) {
        if (script->v[i].is_global && strcmp(script->v[i].object, "DATABASE") == 0) {
            return &script->v[i];
        }
    }
    return NULL;
}

/* A limit of 0 shuts the applications out of one side, and counts as that of the other. */
static Status ignore_shut_out(Migration *m, const Script *other, Script *io_script)
{
    Entry *own = database_entry(io_script);
    const Entry *theirs = database_entry(other);
    const char *zero = own != NULL ? strstr(own->sql, LIMIT_CLAUSE "0;") : NULL;
    const char *limit = theirs != NULL ? strstr(theirs->sql, LIMIT_CLAUSE) : NULL;
    if (zero == NULL || limit == NULL) {
        return ST_OK;
    }
    own->sql = arena_printf(&m->arena, "%.*s%.*s%s", (int)(zero - own->sql), own->sql, (int)strcspn(limit, ";"), limit,
                            strchr(zero, ';'));
    return own->sql != NULL ? ST_OK : err_set(&m->err, ST_OUT_OF_MEMORY, NULL);
}

Status definitions_read(Migration *m, Script *io_source, Script *io_target)
{
    ClientRows there, here, triggers, ignored;
    TRY(publication_changed_statements(&m->source, m->name, &there));
    TRY(publication_changed_statements(&m->target, m->back_name, &here));
    TRY(replica_triggers_statements(m, &triggers));
    TRY(ASK(&m->target, &ignored, "SELECT unnest(%L::text[] || %L::text[] || %L::text[])", rows_text(&there, 0, 0),
            rows_text(&here, 0, 0), rows_text(&triggers, 0, 0)));
    rows_sort(&ignored);
    TRY(read_side(m, &m->source, &ignored, io_source));
    TRY(read_side(m, &m->target, &ignored, io_target));
    if (is_postgres_18(&m->source)) {
        ignore_unneeded_stemmers(io_source, io_target);
    }
    TRY(ignore_shut_out(m, io_target, io_source));
    return ignore_shut_out(m, io_source, io_target);
}

static Status read_both(Migration *m, Definitions *d)
{
    const Script empty = {.budget = &m->budget};
    *d = (Definitions){empty, empty, empty, empty, empty, empty, empty, empty};
    return definitions_read(m, &d->source, &d->target);
}

static void definitions_done(Definitions *d)
{
    VEC_DONE(&d->source);
    VEC_DONE(&d->target);
    VEC_DONE(&d->differing);
    VEC_DONE(&d->reworded);
    VEC_DONE(&d->reworded_target);
    VEC_DONE(&d->source_in_order);
    VEC_DONE(&d->target_in_order);
    VEC_DONE(&d->baseline);
}

/* ---- what is missing ---- */

/*
 * `outcome` is that of the object's stored entry: "" if it has not run, NULL if there is none. An entry that has not run
 * may be one that changes an existing object. The way back leaves the source's roles and settings alone. A role that
 * has become read-only since the start is being locked out of the source.
 */
static bool is_wanted(const Migration *m, const Script *received, const Entry *e, const char *outcome, bool repeats)
{
    if (outcome != NULL && outcome[0] == '\0' && m->stage == STAGE_STARTING) {
        return e->is_global || !text_begins(e->sql, "CREATE ") ? !script_has_text(received, e)
                                                               : script_find(received, e) == NULL;
    }
    return script_find(received, e) == NULL && !is_accepted(m, e->object) &&
           ((repeats && !is_right_on_omitted(e)) || outcome == NULL || outcome[0] == '\0') &&
           !(e->is_global && (m->is_back || text_begins(e->object, "SETTING default_transaction_read_only ")));
}

/* A partition is attached last, because it would otherwise get its parent's indexes before its own. */
Phase entry_later_phase(const Entry *e)
{
    const bool is_of_partition = text_begins(e->sql, "ALTER ") &&
                                 (text_begins(e->object, "TABLE ATTACH ") || text_begins(e->object, "INDEX ATTACH ") ||
                                  text_begins(e->object, "TRIGGER "));
    return is_of_partition ? PHASE_CONSISTENT : e->phase;
}

static Status list_missing(Migration *m, Definitions *d, bool repeats, Script *io_script)
{
    Script *sent = m->is_back ? &d->target : &d->source, *received = m->is_back ? &d->source : &d->target;
    ClientRows stored;
    TRY(read_both(m, d));
    TRY(ASK(&m->target, &stored, "SELECT object, min(concat(outcome)) FROM rustdb_migrate.entries GROUP BY 1"));
    rows_sort(&stored);
    script_sort(received);
    for (size_t i = 0; i < sent->n; i++) {
        Entry e = sent->v[i];
        const char *const *row = rows_find(&stored, e.object);
        e.phase = entry_later_phase(&e);
        if (is_wanted(m, received, &e, row != NULL ? row[1] : NULL, repeats)) {
            TRY(script_append(m, io_script, e));
        }
    }
    return ST_OK;
}

/*
 * A new unique index may hold only after changes that the receiver has yet to apply, such as the deletion of duplicates.
 * So it waits for them, unless its table is copied anew, or an interrupted step has copied it and left the index to do.
 * A comment follows its object.
 *
 * The key by which changes find their rows cannot wait for them. The target copies the table again instead. On the way
 * back, a key with other columns has changed the table's version.
 */
static Status postpone_unique_indexes(Migration *m, Script *io_script)
{
    Tables current;
    ClientRows begun;
    TRY(tables_to_move(m, TABLE_CURRENT, &current));
    TRY(ASK(&m->target, &begun, "SELECT object FROM rustdb_migrate.entries WHERE outcome IS NULL AND phase = %s",
            arena_printf(&m->arena, "%d", PHASE_AFTER_ROWS)));
    rows_sort(&begun);
    tables_sort(&current);
    for (Entry *e = io_script->v; e < io_script->v + io_script->n; e++) {
        const char *table = entry_indexed_table(m, e);
        if (table == NULL) {
            return err_set(&m->err, ST_OUT_OF_MEMORY, NULL);
        }
        const bool may_fail = !text_begins(e->sql, "CREATE INDEX ") && tables_find(&current, table) != NULL &&
                              rows_find(&begun, e->object) == NULL;
        const bool is_key = find_keywords(str_from(e->sql), " PRIMARY KEY ") != NULL ||
                            find_keywords(str_from(e->sql), " REPLICA IDENTITY USING ") != NULL;
        if (may_fail && is_key && !m->is_back) {
            TRY(RUN(&m->target, "DELETE FROM rustdb_migrate.copied WHERE name = %L", table));
        }
        if (e->phase == PHASE_AFTER_ROWS && ((may_fail && !is_key) || text_begins(e->object, "COMMENT "))) {
            e->phase = PHASE_CONSISTENT;
        }
    }
    return ST_OK;
}

/* A table that is followed and absent has been renamed. A copy under its new name would leave the old one behind. */
static Status refuse_renamed(Migration *m)
{
    Tables absent;
    ClientRows copied;
    TRY(tables_to_move(m, TABLE_ABSENT, &absent));
    TRY(ASK(&m->target, &copied,
            "SELECT split_part(version, ' ', 1), name FROM rustdb_migrate.copied"
            " WHERE version IS NOT NULL AND to_regclass(name) IS NOT NULL"));
    rows_sort(&copied);
    for (const SourceTable *t = absent.v; t < absent.v + absent.n; t++) {
        const char *oid = arena_strndup(&m->arena, t->version, strcspn(t->version, " "));
        if (m->is_back ? t->is_followed : oid != NULL && rows_find(&copied, oid) != NULL) {
            (void)err_set(&m->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "the table %s has been renamed", t->name);
            err_hint(&m->err, "Run start again, or rename it in the %s too.", receiver_of(m)->address->role);
            return ST_OBJECT_NOT_IN_PREREQUISITE_STATE;
        }
    }
    return ST_OK;
}

Status definitions_missing(Migration *m, bool is_start, Script *io_script)
{
    Definitions d = {0};
    if (!is_start) {
        TRY(refuse_renamed(m));
    }
    const Status st = list_missing(m, &d, is_start || m->is_back, io_script);
    definitions_done(&d);
    TRY(st);
    if (m->stage > STAGE_STARTING) {
        TRY(postpone_unique_indexes(m, io_script));
    }
    return baseline_add(m, io_script);
}

/* ---- the target's wording of the source's entries ---- */

#define TRIAL_DATABASE "reworded"

/* The database has the target's encoding, because a definition in SQL_ASCII need not be valid UTF-8. */
static Status create_trial_database(Migration *m, const Address *address)
{
    Endpoint c = {0};
    Status st = endpoint_open(&c, address, (EndpointKind){.is_target = true, .database = "postgres"}, &m->err);
    if (st == ST_OK) {
        st = RUN(&c, "CREATE DATABASE " TRIAL_DATABASE " TEMPLATE template0 ENCODING %L",
                 encoding_name(m->target.encoding));
    }
    endpoint_close(&c);
    return st;
}

static Status load_and_dump(Migration *m, const Script *script, const Address *address, Endpoint *c,
                            Script *io_reworded)
{
    TRY(create_trial_database(m, address));
    TRY(endpoint_open(c, address, (EndpointKind){.is_target = true}, &m->err));
    for (const Entry *e = script->v; e < script->v + script->n; e++) {
        const Status st = !e->is_global || !text_begins(e->object, "SETTING ") ? RUN(c, "%s", e->sql) : ST_OK;
        TRY(st != ST_OK && error_is_refusal(&m->err) ? script_append(m, io_reworded, *e) : st);
        err_clear(&m->err);
        arena_reset(&c->arena);
        report_advance(m->report, 1);
    }
    return script_of_pg_dump(m, address, &(ClientRows){0}, io_reworded);
}

static Status reword(Migration *m, const Script *script, Script *io_reworded)
{
    Trial trial = {0};
    Address address = {0};
    Endpoint session = {0};
    report_activity(m->report, "comparing definitions", "objects", (int64_t)script->n);
    Status st = trial_start(m, TRIAL_DATABASE, &trial, &address);
    st = st == ST_OK ? load_and_dump(m, script, &address, &session, io_reworded) : st;
    endpoint_close(&session);
    conninfo_done(&address.info);
    trial_stop(&trial);
    script_sort(io_reworded);
    return st;
}

/* ---- comparing ---- */

static Status name_lost_clauses(Migration *m, const Script *source, const Script *target, const Entry *object)
{
    const Entry whole = {.object = object->object, .sql = script_text(m, source, object)};
    const char *reworded = script_text(m, target, object);
    return whole.sql != NULL && reworded != NULL ? wording_compare(m, &whole, reworded)
                                                 : err_set(&m->err, ST_OUT_OF_MEMORY, NULL);
}

/* Rewording cannot excuse what is missing: the target might drop it in silence. */
static bool may_be_wording(const Migration *m, const Definitions *d, const Entry *e)
{
    return !e->is_global && !is_accepted(m, e->object) && script_find(&d->target, e) != NULL;
}

/* *out_digest stands for the differences that may be of wording; 0: there are none. */
static Status list_differing(Migration *m, Definitions *d, uint64_t *out_digest)
{
    *out_digest = 0;
    for (size_t i = 0; i < d->source.n + d->target.n; i++) {
        const Entry *e = i < d->source.n ? &d->source.v[i] : &d->target.v[i - d->source.n];
        if (!script_has_text(i < d->source.n ? &d->target : &d->source, e)) {
            TRY(script_append(m, &d->differing, *e));
            *out_digest += may_be_wording(m, d, e) ? XXH3_64bits_withSeed(e->sql, strlen(e->sql), i < d->source.n) : 0;
        }
    }
    script_sort(&d->differing);
    return ST_OK;
}

/* Returns the first line, without the comma that only tells that another column follows. */
static Str line_at(const char *text)
{
    Str line = str_trim((Str){text, strcspn(text, "\n")});
    line.len -= line.len > 0 && line.p[line.len - 1] == ',';
    return line;
}

static const char *next_line(const char *text)
{
    text += strcspn(text, "\n");
    return text + (*text != '\0');
}

/* The first line in which two texts differ. A setting's value may be a secret. */
static const char *describe(Migration *m, const Entry *there, const Entry *here)
{
    enum { BYTES_SHOWN = 200 };
    if (there == NULL || here == NULL || text_begins(there->object, "SETTING ")) {
        return difference_text((here != NULL) - (there != NULL));
    }
    size_t line = 0;
    for (size_t i = 0; there->sql[i] != '\0' && there->sql[i] == here->sql[i]; i++) {
        line = there->sql[i] == '\n' || (there->is_global && there->sql[i] == ';') ? i + 1 : line;
    }
    const bool differ_in_comma = str_eq(line_at(there->sql + line), line_at(here->sql + line));
    const Str x = line_at(differ_in_comma ? next_line(there->sql + line) : there->sql + line);
    const Str y = line_at(differ_in_comma ? next_line(here->sql + line) : here->sql + line);
    const bool source_list_ends = text_begins(x.p, ")"), target_list_ends = text_begins(y.p, ")");
    if (differ_in_comma && source_list_ends != target_list_ends) {
        const Str extra = source_list_ends ? y : x;
        return arena_printf(&m->arena, "it differs: only the %s has `%.*s`", source_list_ends ? "target" : "source",
                            (int)utf8_clip(extra.p, extra.len, BYTES_SHOWN), extra.p);
    }
    return arena_printf(&m->arena, "it differs: the source has `%.*s`, and the target `%.*s`",
                        (int)utf8_clip(x.p, x.len, BYTES_SHOWN), x.p, (int)utf8_clip(y.p, y.len, BYTES_SHOWN), y.p);
}

static const char *advice_for(Migration *m, const Definitions *d, const Entry *e)
{
    const Script *sent = m->is_back ? &d->target : &d->source, *received = m->is_back ? &d->source : &d->target;
    if (is_outdated(m, &d->baseline, sent, received, e)) {
        return sql_format(&m->arena, "It has been %s in the %s. Run start again to follow that, or give --accept.",
                          script_find(sent, e) != NULL ? "changed" : "dropped or renamed", sender_of(m)->address->role);
    }
    return script_find(received, e) == NULL && !(m->is_back && e->is_global)
               ? "Run start again to create it, or give --accept."
               : "Make it the same on both sides, or give --accept.";
}

static Status name_difference(Migration *m, const Definitions *d, const Entry *e, Severity of_globals)
{
    const Entry *there = script_find(&d->source, e), *here = script_find(&d->target, e);
    if (here == NULL && is_right_on_omitted(e)) {
        report_finding(m->report, SEVERITY_NOTE, e->object, "it is left out, because RustDB lacks the function", NULL);
        return ST_OK;
    }
    if (e->is_global && of_globals != SEVERITY_ERROR) {
        report_finding(m->report, of_globals, e->object, describe(m, there, here), NULL);
        return ST_OK;
    }
    report_difference(m, e->object, describe(m, there, here), advice_for(m, d, e));
    return ST_OK;
}

/* Does the object differ only in its wording? The source's entries have been reworded. */
static Status is_only_reworded(Migration *m, Definitions *d, const Entry *e, bool *out_is)
{
    *out_is = scripts_agree(&d->reworded, &d->target, e);
    if (*out_is || !m->is_back || script_find(&d->reworded, e) == NULL) {
        return ST_OK;
    }
    if (d->reworded_target.n == 0) {
        TRY(reword(m, &d->target_in_order, &d->reworded_target));
    }
    *out_is = scripts_agree(&d->reworded, &d->reworded_target, e);
    return ST_OK;
}

/* The record remembers differences that have proved to be of wording, so that finish seldom needs the temporary server. */
static Status compare(Migration *m, Definitions *d, Severity of_globals)
{
    uint64_t digest = 0;
    ClientRows known;
    TRY(read_both(m, d));
    for (size_t i = 0; i < d->source.n; i++) {
        TRY(script_append(m, &d->source_in_order, d->source.v[i]));
    }
    for (size_t i = 0; i < d->target.n; i++) {
        TRY(script_append(m, &d->target_in_order, d->target.v[i]));
    }
    script_sort(&d->source);
    script_sort(&d->target);
    TRY(baseline_read(m, &d->baseline));
    TRY(list_differing(m, d, &digest));
    const char *text = arena_printf(&m->arena, "%" PRIx64, digest);
    TRY(ASK(&m->target, &known, "SELECT FROM rustdb_migrate.state WHERE equal_scripts = %L", text));
    bool is_proved = digest != 0 && known.n == 0;
    if (is_proved) {
        TRY(reword(m, &d->source_in_order, &d->reworded));
    }
    for (size_t i = 0; i < d->differing.n; i++) {
        const Entry *e = &d->differing.v[i];
        const bool may_be = may_be_wording(m, d, e);
        if (i > 0 && entries_share_object(e - 1, e)) {
            continue;
        }
        bool is_wording = may_be;
        if (may_be && known.n == 0) {
            TRY(is_only_reworded(m, d, e, &is_wording));
        }
        if (is_wording) {
            TRY(name_lost_clauses(m, &d->source, &d->target, e));
        } else {
            TRY(name_difference(m, d, e, of_globals));
            is_proved &= !may_be;
        }
    }
    return is_proved ? RUN(&m->target, "UPDATE rustdb_migrate.state SET equal_scripts = %L", text) : ST_OK;
}

Status definitions_compare(Migration *m, Severity of_globals)
{
    Definitions d = {0};
    const Status st = compare(m, &d, of_globals);
    definitions_done(&d);
    TRY(st);
    TRY(target_compare(m));
    return m->is_back ? ST_OK : rules_apply(m, AT_COMPARISON);
}

static Status check_kept(Migration *m, Script *io_script, Script *io_kept)
{
    const Address trial = m->to; /* pg_dump would take m->to for an address of the user's */
    TRY(script_of_pg_dump(m, &trial, &(ClientRows){0}, io_kept));
    script_sort(io_script);
    script_sort(io_kept);
    for (size_t i = 0; i < io_script->n; i++) {
        const Entry *e = &io_script->v[i];
        if (e->is_global || is_accepted(m, e->object) || (i > 0 && entries_share_object(e - 1, e))) {
            continue;
        }
        if (script_find(io_kept, e) != NULL) {
            TRY(name_lost_clauses(m, io_script, io_kept, e));
        } else if (!is_right_on_omitted(e)) {
            report_difference(m, e->object, "RustDB accepts it, but does not keep it",
                              "Remove it from the source, or give --accept.");
        }
    }
    return ST_OK;
}

Status definitions_check_kept(Migration *m, Script *io_script)
{
    Script kept = {.budget = &m->budget};
    const Status st = check_kept(m, io_script, &kept);
    VEC_DONE(&kept);
    return st;
}

Status target_compare(Migration *m)
{
    static const char LOCALE[] =
        "SELECT coalesce(to_jsonb(d) ->> 'datlocale', to_jsonb(d) ->> 'daticulocale', datcollate)"
        " FROM pg_database d WHERE datname = current_database()";
    ClientRows there, here;
    TRY(ASK(&m->source, &there, "%s", LOCALE));
    TRY(ASK(&m->target, &here, "%s", LOCALE));
    if (strcmp(rows_text(&there, 0, 0), rows_text(&here, 0, 0)) != 0) {
        report_finding(m->report, SEVERITY_WARNING, "DATABASE",
                       sql_format(&m->arena, "its locale is %s in the source, and %s in the target",
                                  rows_text(&there, 0, 0), rows_text(&here, 0, 0)),
                       "Texts may sort otherwise. A target that start creates has the source's locale.");
    }
    TRY(ASK(&m->target, &here,
            "SELECT 1 FROM pg_database WHERE datname = current_database() AND datlocprovider = 'c'"
            " AND datcollate !~ '^(C|POSIX)([.]|$)' AND coalesce(datcollversion, '') !~ 'glibc'"));
    if (here.n > 0) {
        report_finding(m->report, SEVERITY_WARNING, "DATABASE", "the target sorts its libc locale by ICU",
                       "Spaces and punctuation sort otherwise. A new database has the order of glibc.");
    }
    TRY(ASK(&m->target, &here, "SELECT 1 FROM pg_settings WHERE name = 'code_privileges' AND reset_val = 'author'"));
    if (here.n > 0) {
        report_finding(m->report, SEVERITY_WARNING, "SETTING code_privileges",
                       "it is author in the target, so other roles' code does not get a superuser's privileges",
                       "With caller, code runs as in PostgreSQL.");
    }
    return ST_OK;
}
