/*
 * session/trigger/event_tags.c: the command tags of PostgreSQL 15 for which event triggers fire (see event_trigger.h).
 */
#include "session/trigger/event_trigger.h"

/* What CREATE, ALTER and DROP may name. */
static const char *const LOCAL_OBJECTS[] = {"ACCESS METHOD",
                                            "AGGREGATE",
                                            "CAST",
                                            "COLLATION",
                                            "CONVERSION",
                                            "DOMAIN",
                                            "EXTENSION",
                                            "FOREIGN DATA WRAPPER",
                                            "FOREIGN TABLE",
                                            "FUNCTION",
                                            "INDEX",
                                            "LANGUAGE",
                                            "MATERIALIZED VIEW",
                                            "OPERATOR",
                                            "OPERATOR CLASS",
                                            "OPERATOR FAMILY",
                                            "POLICY",
                                            "PROCEDURE",
                                            "PUBLICATION",
                                            "ROUTINE",
                                            "RULE",
                                            "SCHEMA",
                                            "SEQUENCE",
                                            "SERVER",
                                            "STATISTICS",
                                            "SUBSCRIPTION",
                                            "TABLE",
                                            "TEXT SEARCH CONFIGURATION",
                                            "TEXT SEARCH DICTIONARY",
                                            "TEXT SEARCH PARSER",
                                            "TEXT SEARCH TEMPLATE",
                                            "TRANSFORM",
                                            "TRIGGER",
                                            "TYPE",
                                            "USER MAPPING",
                                            "VIEW",
                                            NULL};
static const char *const OTHER_OBJECTS[] = {"DATABASE", "EVENT TRIGGER", "ROLE", "TABLESPACE", NULL};

static const char *const FIRING_COMMANDS[] = {"ALTER DEFAULT PRIVILEGES",
                                              "ALTER LARGE OBJECT",
                                              "COMMENT",
                                              "CREATE TABLE AS",
                                              "DROP OWNED",
                                              "GRANT",
                                              "IMPORT FOREIGN SCHEMA",
                                              "REFRESH MATERIALIZED VIEW",
                                              "REVOKE",
                                              "SECURITY LABEL",
                                              "SELECT INTO",
                                              "REINDEX",
                                              NULL};
static const char *const SILENT_COMMANDS[] = {
    "ALTER SYSTEM",   "ANALYZE",     "CLUSTER", "COPY",           "DELETE", "GRANT ROLE", "INSERT", "MERGE",
    "REASSIGN OWNED", "REVOKE ROLE", "SELECT",  "TRUNCATE TABLE", "UPDATE", "VACUUM",     NULL};

static bool is_among(const char *text, const char *const *list)
{
    while (*list != NULL && strcmp(*list, text) != 0) {
        list++;
    }
    return *list != NULL;
}

bool event_tag_rewrites(const char *tag)
{
    static const char *const rewriting[] = {"ALTER MATERIALIZED VIEW", "ALTER TABLE", "ALTER TYPE", NULL};
    return is_among(tag, rewriting);
}

EventTagKind event_tag_kind(const char *tag)
{
    static const char *const verbs[] = {"CREATE ", "ALTER ", "DROP "};
    const char *object = "";
    for (size_t i = 0; i < ARRAY_LEN(verbs); i++) {
        if (strncmp(tag, verbs[i], strlen(verbs[i])) == 0) {
            object = tag + strlen(verbs[i]);
        }
    }
    if (is_among(object, LOCAL_OBJECTS) || is_among(tag, FIRING_COMMANDS)) {
        return EVENT_TAG_FIRES;
    }
    return is_among(object, OTHER_OBJECTS) || is_among(tag, SILENT_COMMANDS) ? EVENT_TAG_SILENT : EVENT_TAG_UNKNOWN;
}
