/*
 * cli/migrate/mappings.c: copies the options of user mappings.
 *
 * Entries are stored in the target and shown in findings, so they leave these options out: one is usually a password.
 */
#include "cli/migrate/migrate.h"

enum { OBJECT, MAPPING, OPTIONS, ADDITIONS, REMOVALS, IS_VISIBLE };

/* IS_VISIBLE repeats the condition under which pg_user_mappings shows the options. */
static const char MAPPINGS[] =
    "SELECT format('USER MAPPING %s SERVER %s', usename, m.srvname),"
    " format('FOR %s SERVER %I', CASE umuser WHEN 0 THEN 'PUBLIC' ELSE quote_ident(usename) END, m.srvname), umoptions,"
    " (SELECT string_agg(format('ADD %I %L', option_name, option_value), ', ') FROM pg_options_to_table(umoptions)),"
    " (SELECT string_agg(format('DROP %I', option_name), ', ') FROM pg_options_to_table(umoptions)),"
    " current_setting('is_superuser')::bool OR CASE WHEN umuser = 0 THEN pg_has_role(srvowner, 'USAGE')"
    " ELSE usename = current_user AND has_server_privilege(srvid, 'USAGE') END"
    " FROM pg_user_mappings m JOIN pg_foreign_server s ON s.oid = srvid";

static const char *text_or_empty(const char *text)
{
    return text != NULL ? text : "";
}

/* Both are rows of MAPPINGS. All options are dropped and added again, which also keeps their order. */
static Status copy_options(Migration *m, const char *const *sent, const char *const *received)
{
    if (sent[IS_VISIBLE][0] != 't' || received[IS_VISIBLE][0] != 't') {
        report_finding(m->report, SEVERITY_WARNING, sent[OBJECT],
                       "the role may not see its options, so they are not copied",
                       "Set them on both sides, or migrate as a superuser.");
        return ST_OK;
    }
    if (strcmp(text_or_empty(sent[OPTIONS]), text_or_empty(received[OPTIONS])) == 0) {
        return ST_OK;
    }
    const Status st = DEFINE(
        receiver_of(m), "ALTER USER MAPPING %s OPTIONS (%s%s%s)", sent[MAPPING], text_or_empty(received[REMOVALS]),
        received[REMOVALS] != NULL && sent[ADDITIONS] != NULL ? ", " : "", text_or_empty(sent[ADDITIONS]));
    if (st == ST_OK || !error_is_refusal(&m->err)) {
        return st;
    }
    report_finding(m->report, SEVERITY_WARNING, sent[OBJECT],
                   sql_format(&m->arena, "its options are not copied: %s", m->err.message), "Set them on both sides.");
    err_clear(&m->err);
    return ST_OK;
}

Status mappings_copy_options(Migration *m)
{
    ClientRows sent, received;
    TRY(ASK(sender_of(m), &sent, "%s", MAPPINGS));
    if (sent.n == 0) {
        return ST_OK;
    }
    TRY(ASK(receiver_of(m), &received, "%s", MAPPINGS));
    rows_sort(&sent);
    for (size_t i = 0; i < received.n; i++) {
        const char *const *own = received.values + i * received.n_columns;
        const char *const *theirs = rows_find(&sent, own[OBJECT]);
        if (theirs != NULL && !is_accepted(m, own[OBJECT])) {
            TRY(copy_options(m, theirs, own));
        }
    }
    return ST_OK;
}
