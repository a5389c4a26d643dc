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
#include <stdlib.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "cli/migrate/migrate.h"
#include "types/extensions/extension.h"

typedef struct Definitions {
    Script source, target;
    Script differing;                        /* an entry of either side for each text that the other lacks */
    Script reworded;                         /* the temporary server's dump, and the entries that it has refused */
    Script reworded_target;                  /* the same for the target's entries; empty until it is needed */
    Script source_in_order, target_in_order; /* of creation */
} Definitions;

/*
 * Returns the part of an entry's name that identifies it. For the privileges on a function, that excludes the last OUT
 * parameters, because a function of a built-in extension may have some that it lacks in PostgreSQL.
 */
static Str identity_of(const Entry *e)
{
    Str name = str_from(e->object);
    if (!text_begins(e->object, "ACL ") || name.p[name.len - 1] != ')') {
        return name;
    }
    name.len--;
    for (size_t at = name.len; at-- > 0;) {
        if (name.p[at] != ',' && name.p[at] != '(') {
            continue;
        }
        if (!text_begins(name.p + at, name.p[at] == ',' ? ", OUT " : "(OUT ")) {
            break;
        }
        name.len = at + (name.p[at] == '(');
    }
    return name;
}

static int by_object(const void *a, const void *b)
{
    return str_cmp(identity_of(a), identity_of(b));
}

static int by_text(const void *a, const void *b)
{
    const int order = by_object(a, b);
    return order != 0 ? order : strcmp(((const Entry *)a)->sql, ((const Entry *)b)->sql);
}

static void sort_entries(Script *script)
{
    if (script->n > 0) {
        qsort(script->v, script->n, sizeof(Entry), by_text);
    }
}

static const Entry *find(const Script *sorted, const Entry *e, int (*order)(const void *, const void *))
{
    return sorted->n > 0 ? bsearch(e, sorted->v, sorted->n, sizeof *e, order) : NULL;
}

static Status append(Migration *m, Script *io_script, Entry e)
{
    return VEC_PUSH(io_script, e) ? ST_OK : err_set(&m->err, ST_OUT_OF_MEMORY, NULL);
}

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
static bool is_right_on_omitted(const Entry *e)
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

/* What the migration itself has changed for its duration is no difference. */
static Status read_both(Migration *m, Definitions *d)
{
    ClientRows there, here, triggers, ignored;
    d->source.budget = d->target.budget = d->differing.budget = d->reworded.budget = &m->budget;
    d->reworded_target.budget = d->source_in_order.budget = d->target_in_order.budget = &m->budget;
    TRY(publication_changed_statements(&m->source, m->name, &there));
    TRY(publication_changed_statements(&m->target, m->back_name, &here));
    TRY(replica_triggers_statements(m, &triggers));
    TRY(ASK(&m->target, &ignored, "SELECT unnest(%L::text[] || %L::text[] || %L::text[])", rows_text(&there, 0, 0),
            rows_text(&here, 0, 0), rows_text(&triggers, 0, 0)));
    rows_sort(&ignored);
    TRY(read_side(m, &m->source, &ignored, &d->source));
    TRY(read_side(m, &m->target, &ignored, &d->target));
    if (is_postgres_18(&m->source)) {
        ignore_unneeded_stemmers(&d->source, &d->target);
    }
    TRY(ignore_shut_out(m, &d->target, &d->source));
    return ignore_shut_out(m, &d->source, &d->target);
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
        return find(received, e, e->is_global || !text_begins(e->sql, "CREATE ") ? by_text : by_object) == NULL;
    }
    return find(received, e, by_object) == NULL && !is_accepted(m, e->object) &&
           ((repeats && !is_right_on_omitted(e)) || outcome == NULL || outcome[0] == '\0') &&
           !(e->is_global && (m->is_back || text_begins(e->object, "SETTING default_transaction_read_only ")));
}

/* A partition is attached last, because it would otherwise get its parent's indexes before its own. */
static Status list_missing(Migration *m, Definitions *d, bool repeats, Script *io_script)
{
    Script *sent = m->is_back ? &d->target : &d->source, *received = m->is_back ? &d->source : &d->target;
    ClientRows stored;
    TRY(read_both(m, d));
    TRY(ASK(&m->target, &stored, "SELECT object, min(concat(outcome)) FROM rustdb_migrate.entries GROUP BY 1"));
    rows_sort(&stored);
    sort_entries(received);
    for (size_t i = 0; i < sent->n; i++) {
        Entry e = sent->v[i];
        const char *const *row = rows_find(&stored, e.object);
        if (text_begins(e.sql, "ALTER ") &&
            (text_begins(e.object, "TABLE ATTACH ") || text_begins(e.object, "INDEX ATTACH ") ||
             text_begins(e.object, "TRIGGER "))) {
            e.phase = PHASE_CONSISTENT;
        }
        TRY(is_wanted(m, received, &e, row != NULL ? row[1] : NULL, repeats) ? append(m, io_script, e) : ST_OK);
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
            err_hint(&m->err, "Rename it in the %s too.", receiver_of(m)->address->role);
            return ST_OBJECT_NOT_IN_PREREQUISITE_STATE;
        }
    }
    return ST_OK;
}

Status definitions_missing(Migration *m, bool repeats, Script *io_script)
{
    Definitions d = {0};
    TRY(refuse_renamed(m));
    const Status st = list_missing(m, &d, repeats, io_script);
    definitions_done(&d);
    return st;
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
        TRY(st != ST_OK && error_is_refusal(&m->err) ? append(m, io_reworded, *e) : st);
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
    sort_entries(io_reworded);
    return st;
}

/* ---- comparing ---- */

static const Entry *find_first(const Script *sorted, const Entry *object)
{
    const Entry *e = find(sorted, object, by_object);
    while (e != NULL && e > sorted->v && by_object(e - 1, object) == 0) {
        e--;
    }
    return e;
}

/* The statements of all entries of the object. NULL: no memory. */
static const char *text_of(Migration *m, const Script *sorted, const Entry *object)
{
    const char *text = "";
    const Entry *e = find_first(sorted, object);
    for (; e != NULL && e < sorted->v + sorted->n && by_object(e, object) == 0; e++) {
        text = sql_format(&m->arena, "%s%s", text, e->sql);
    }
    return text;
}

static Status name_lost_clauses(Migration *m, const Script *source, const Script *target, const Entry *object)
{
    const Entry whole = {.object = object->object, .sql = text_of(m, source, object)};
    const char *reworded = text_of(m, target, object);
    return whole.sql != NULL && reworded != NULL ? wording_compare(m, &whole, reworded)
                                                 : err_set(&m->err, ST_OUT_OF_MEMORY, NULL);
}

/* Do both have the same entries for the object? Several objects may share its name. */
static bool agree(const Script *x, const Script *y, const Entry *object)
{
    const Script *const sides[] = {x, y};
    for (unsigned i = 0; i < ARRAY_LEN(sides); i++) {
        const Script *s = sides[i];
        const Entry *e = find_first(s, object);
        for (; e != NULL && e < s->v + s->n && by_object(e, object) == 0; e++) {
            if (find(sides[1 - i], e, by_text) == NULL) {
                return false;
            }
        }
    }
    return true;
}

/* Rewording cannot excuse what is missing: the target might drop it in silence. */
static bool may_be_wording(const Migration *m, const Definitions *d, const Entry *e)
{
    return !e->is_global && !is_accepted(m, e->object) && find(&d->target, e, by_object) != NULL;
}

/* *out_digest stands for the differences that may be of wording; 0: there are none. */
static Status list_differing(Migration *m, Definitions *d, uint64_t *out_digest)
{
    *out_digest = 0;
    for (size_t i = 0; i < d->source.n + d->target.n; i++) {
        const Entry *e = i < d->source.n ? &d->source.v[i] : &d->target.v[i - d->source.n];
        if (find(i < d->source.n ? &d->target : &d->source, e, by_text) == NULL) {
            TRY(append(m, &d->differing, *e));
            *out_digest += may_be_wording(m, d, e) ? XXH3_64bits_withSeed(e->sql, strlen(e->sql), i < d->source.n) : 0;
        }
    }
    sort_entries(&d->differing);
    return ST_OK;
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
    const Str x = str_trim((Str){there->sql + line, strcspn(there->sql + line, "\n")});
    const Str y = str_trim((Str){here->sql + line, strcspn(here->sql + line, "\n")});
    return arena_printf(&m->arena, "it differs: the source has `%.*s`, and the target `%.*s`",
                        (int)utf8_clip(x.p, x.len, BYTES_SHOWN), x.p, (int)utf8_clip(y.p, y.len, BYTES_SHOWN), y.p);
}

/* Without strict_migration, only a change in the source since the start is an error. `there` is NULL if it lacks the object. */
static Status is_tolerated(Migration *m, const char *object, const Entry *there, bool *out_is)
{
    ClientRows recorded;
    *out_is = m->is_lenient && !m->is_back;
    if (!*out_is || m->given->accept_ddl != NULL) {
        return ST_OK;
    }
    TRY(ASK(&m->target, &recorded, "SELECT FROM rustdb_migrate.entries WHERE object = %L AND strpos(sql, %L) > 0",
            object, there != NULL ? there->sql : ""));
    *out_is = (recorded.n > 0) == (there != NULL);
    return ST_OK;
}

static Status name_difference(Migration *m, const Definitions *d, const Entry *e, Severity of_globals)
{
    bool tolerates = false;
    const Entry *there = find(&d->source, e, by_object), *here = find(&d->target, e, by_object);
    if (here == NULL && is_right_on_omitted(e)) {
        report_finding(m->report, SEVERITY_NOTE, e->object, "it is left out, because RustDB lacks the function", NULL);
        return ST_OK;
    }
    TRY(is_tolerated(m, e->object, there, &tolerates));
    if (tolerates || (e->is_global && of_globals != SEVERITY_ERROR)) {
        report_finding(m->report, tolerates ? SEVERITY_WARNING : of_globals, e->object, describe(m, there, here), NULL);
        return ST_OK;
    }
    report_difference(m, e->object, describe(m, there, here),
                      (m->is_back ? there == NULL && !e->is_global : here == NULL)
                          ? "Run start again to create it, or give --accept."
                          : "Make it the same on both sides, or give --accept.");
    return ST_OK;
}

/* Does the object differ only in its wording? The source's entries have been reworded. */
static Status is_only_reworded(Migration *m, Definitions *d, const Entry *e, bool *out_is)
{
    *out_is = agree(&d->reworded, &d->target, e);
    if (*out_is || !m->is_back || find(&d->reworded, e, by_object) == NULL) {
        return ST_OK;
    }
    if (d->reworded_target.n == 0) {
        TRY(reword(m, &d->target_in_order, &d->reworded_target));
    }
    *out_is = agree(&d->reworded, &d->reworded_target, e);
    return ST_OK;
}

/* The record remembers differences that have proved to be of wording, so that finish seldom needs the temporary server. */
static Status compare(Migration *m, Definitions *d, Severity of_globals)
{
    uint64_t digest = 0;
    ClientRows known;
    TRY(read_both(m, d));
    for (size_t i = 0; i < d->source.n; i++) {
        TRY(append(m, &d->source_in_order, d->source.v[i]));
    }
    for (size_t i = 0; i < d->target.n; i++) {
        TRY(append(m, &d->target_in_order, d->target.v[i]));
    }
    sort_entries(&d->source);
    sort_entries(&d->target);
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
        if (i > 0 && by_object(e - 1, e) == 0) {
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
    sort_entries(io_script);
    sort_entries(io_kept);
    for (size_t i = 0; i < io_script->n; i++) {
        const Entry *e = &io_script->v[i];
        if (e->is_global || is_accepted(m, e->object) || (i > 0 && by_object(e - 1, e) == 0)) {
            continue;
        }
        if (find(io_kept, e, by_object) != NULL) {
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
