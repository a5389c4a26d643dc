/*
 * session/notice.c: notices wait here until the protocol fetches them.
 */
#include "session/cluster/distribution.h"
#include "catalog/shard/oid_tape.h"
#include "session/whole_error.h"

/* More at a time are dropped. Only a session whose notices are not taken at once (SessionOptions.noticed) comes that far. */
enum { NOTICES_MAX = 100000 };

typedef struct Notice {
    struct Notice *next;
    SessionNotice notice;
} Notice;

/* Places in client_min_messages: debug5 ... debug1, log, notice, warning, error. INFO is always told. */
static int64_t rank_of(const char *severity)
{
    static const struct {
        const char *severity;
        int64_t rank;
    } ranks[] = {{"DEBUG", 4}, {"LOG", 5}, {"NOTICE", 6}, {"WARNING", 7}, {"INFO", INT64_MAX}};
    for (size_t i = 0; i < ARRAY_LEN(ranks); i++) {
        if (strcmp(ranks[i].severity, severity) == 0) {
            return ranks[i].rank;
        }
    }
    return INT64_MAX;
}

static bool is_wanted(const Session *s, const char *severity)
{
    return s->own->notices.n < NOTICES_MAX &&
           rank_of(severity) >= setting_i64(s->settings, SETTING_client_min_messages);
}

/* A notice is allocated without the part of its text that it does not use. */
static size_t notice_bytes(const Error *error)
{
    return sizeof(Notice) - (sizeof error->text - error->used);
}

static void queue(Session *s, const char *severity, const Error *error)
{
    SessionPrivate *own = s->own;
    Notice *n = mem_alloc(&s->budget, notice_bytes(error));
    if (n == NULL) {
        return; /* a notice is not worth an error */
    }
    n->next = NULL;
    n->notice.severity = severity;
    err_copy(&n->notice.error, error);
    *(own->notices.last != NULL ? own->notices.last : &own->notices.first) = n;
    own->notices.last = &n->next;
    own->notices.n++;
    if (own->options.noticed != NULL) {
        own->options.noticed(own->options.owner);
    }
}

void session_notice(Session *s, const char *severity, Status code, const char *detail, const char *fmt, ...)
{
    Error notice;
    va_list ap;
    const bool is_logged = strcmp(severity, "WARNING") == 0 && log_is_postgres(s->engine->log);
    if (tape_replays(&s->view) || !(is_logged || is_wanted(s, severity))) { /* home has said it already */
        return;
    }
    err_clear(&notice);
    va_start(ap, fmt);
    (void)err_setv(&notice, code == ST_OK ? ST_WARNING : code, fmt, ap);
    va_end(ap);
    if (code == ST_OK) {
        memcpy(notice.sqlstate, "00000", 6);
    }
    if (detail != NULL) {
        err_detail(&notice, "%s", detail);
    }
    catalog_name_types(&s->cx, &s->view, &notice);
    if (is_logged) {
        session_log_notice(s, LOG_WARNING, &notice);
    }
    notice_pass_on(s, severity, &notice);
}

void frame_notice(Session *s, const char *severity, Error *notice)
{
    static const struct {
        const char *severity;
        LogLevel level;
    } levels[] = {
        {"DEBUG", LOG_DEBUG}, {"INFO", LOG_INFO}, {"NOTICE", LOG_NOTICE}, {"WARNING", LOG_WARNING}, {"LOG", LOG_ASKED}};
    for (size_t i = 0; i < ARRAY_LEN(levels); i++) {
        if (strcmp(levels[i].severity, severity) == 0) {
            session_log_notice(s, levels[i].level, notice);
        }
    }
    if (!is_wanted(s, severity)) {
        return;
    }
    StrBuf stack;
    strbuf_init(&stack, &s->budget);
    frame_call_stack(s, 0, &stack);
    err_context(notice, "%s", stack.p);
    strbuf_done(&stack);
    queue(s, severity, notice);
}

void notice_pass_on(Session *s, const char *severity, const Error *notice)
{
    if (is_wanted(s, severity)) {
        queue(s, severity, notice);
    }
}

bool session_next_notice(Session *s, SessionNotice *out_notice)
{
    SessionPrivate *own = s->own;
    Notice *n = own->notices.first;
    if (n == NULL) {
        return false;
    }
    own->notices.first = n->next;
    own->notices.last = n->next != NULL ? own->notices.last : NULL;
    own->notices.n--;
    out_notice->severity = n->notice.severity;
    err_copy(&out_notice->error, &n->notice.error);
    mem_free(&s->budget, n, notice_bytes(&n->notice.error));
    return true;
}

void notices_done(Session *s)
{
    for (Notice *n = s->own->notices.first, *next; n != NULL; n = next) {
        next = n->next;
        mem_free(&s->budget, n, notice_bytes(&n->notice.error));
    }
    whole_errors_done(s);
}
