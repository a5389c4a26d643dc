/*
 * plpgsql/conditions.c: the condition names of PostgreSQL's appendix A, taken from the names of the statuses.
 */
#include "plpgsql/program.h"

/* The statuses that are not called as their condition is (base/errcodes.def). */
static const struct {
    Status status;
    const char *name;
} OTHER_NAMES[] = {
    {ST_INVALID_SAVEPOINT, "invalid_savepoint_specification"},
    {ST_IDLE_IN_TRANSACTION_TIMEOUT, "idle_in_transaction_session_timeout"},
    {ST_CONFIGURATION_LIMIT, "configuration_limit_exceeded"},
    {ST_FILE_NOT_FOUND, "undefined_file"},
    {ST_FILE_EXISTS, "duplicate_file"},
    {ST_INTERNAL, "internal_error"},
    {ST_CORRUPTED, "data_corrupted"},
};

static Str condition_name(Status st)
{
    static const char external[] = "EXTERNAL_ROUTINE_";
    for (size_t i = 0; i < ARRAY_LEN(OTHER_NAMES); i++) {
        if (OTHER_NAMES[i].status == st) {
            return str_from(OTHER_NAMES[i].name);
        }
    }
    const char *name = status_name(st) + strlen("ST_");
    const bool is_class = strcmp(status_sqlstate(st) + 2, "000") == 0;
    return str_from(!is_class && strncmp(name, external, strlen(external)) == 0 ? name + strlen(external) : name);
}

/* Success, the outcomes that no client sees, warnings and "no data" have no condition. */
static bool is_error(Status st)
{
    const char *sqlstate = status_sqlstate(st);
    return strcmp(sqlstate, "03000") >= 0 && (strcmp(sqlstate, "XX000") != 0 || st == ST_INTERNAL);
}

bool pl_condition_sqlstate(Str name, unsigned skip, char out_sqlstate[6])
{
    for (Status st = ST_OK; st < STATUS_COUNT; st++) {
        if (is_error(st) && str_eq_ascii_nocase(name, condition_name(st)) && skip-- == 0) {
            memcpy(out_sqlstate, status_sqlstate(st), 6);
            return true;
        }
    }
    return false;
}

bool pl_is_sqlstate(Str text)
{
    bool is = text.len == 5;
    for (size_t i = 0; is && i < text.len; i++) {
        is = ascii_digit(text.p[i]) || (text.p[i] >= 'A' && text.p[i] <= 'Z');
    }
    return is;
}

static bool matches(const char *condition, const char *sqlstate)
{
    if (condition[0] == '\0') {
        return strcmp(sqlstate, status_sqlstate(ST_QUERY_CANCELED)) != 0 &&
               strcmp(sqlstate, status_sqlstate(ST_ASSERT_FAILURE)) != 0;
    }
    return strncmp(condition, sqlstate, strcmp(condition + 2, "000") == 0 ? 2 : 5) == 0;
}

bool pl_condition_matches(const PlCondition *conditions, const char *sqlstate)
{
    while (conditions != NULL && !matches(conditions->sqlstate, sqlstate)) {
        conditions = conditions->next;
    }
    return conditions != NULL;
}
