/*
 * distributed/backup/archives.c: asking the other groups about their archives.
 *
 * Each group's leader archives its own log, under the settings of its own node. An archive that lacks one group restores none, so
 * pg_switch_wal, a backup and the metrics look at all of them.
 */
#include "base/minmax.h"
#include "distributed/backup/backup_int.h"
#include "storage/archive/archiver.h"
#include "storage/archive/text.h"
#include "txn/commit_record.h"
#include "txn/distributed.h"

enum {
    LEADER_WAIT_US = 10 * 1000 * 1000,
    METRICS_LEADER_WAIT_US = 100 * 1000,
    CLOCK_WAIT_US_MAX = 1000 * 1000, /* after a failover timestamps are up to half a second ahead */
    CLOCK_LOOK_US = 5000,
};

/* The numbers are sent. */
typedef enum ArchiveHealth { ARCHIVE_NONE = 0, ARCHIVE_FAILS = 1, ARCHIVE_WORKS = 2 } ArchiveHealth;

typedef struct ArchiveAnswer {
    uint64_t health;
    int64_t lag_us;
} ArchiveAnswer;
STATIC_ASSERT(sizeof(ArchiveAnswer) == 16, "it is sent");

static ArchiveAnswer own_archive(Engine *e)
{
    ArchiverStats stats;
    archiver_stats(store_archiver(engine_store(e)), &stats);
    if (stats.complete_us == 0) {
        return (ArchiveAnswer){ARCHIVE_NONE, 0};
    }
    return (ArchiveAnswer){stats.failing_since_us != 0 ? ARCHIVE_FAILS : ARCHIVE_WORKS,
                           os_wall_us() - stats.complete_us};
}

Status archive_serve(Session *s, bool flushes, StrBuf *answer)
{
    Archiver *archiver = store_archiver(engine_store(s->engine));
    bool is_done = true;
    TRY(flushes && archiver != NULL ? archiver_flush(&s->cx, archiver, &is_done) : ST_OK);
    ArchiveAnswer own = own_archive(s->engine);
    own.health = is_done ? own.health : ARCHIVE_FAILS;
    strbuf_append(answer, &own, sizeof own);
    return ST_OK;
}

void group_archives_note_member(Engine *e, GroupId group)
{
    if (own_archive(e).health != ARCHIVE_NONE) {
        log_line(e->log, LOG_WARNING,
                 "group %u is in no backup, so the archive cannot be restored beyond this time; take a new backup",
                 group);
    }
}

/* ---- asking ---- */

/* None unless this group is archived. */
static Status groups_to_ask(Ctx *cx, Engine *e, GroupList *out_groups)
{
    *out_groups = (GroupList){0};
    if (e->links != NULL && own_archive(e).health != ARCHIVE_NONE) {
        TRY(backup_read_members(cx, e, out_groups));
        group_list_remove(out_groups, e->links->here);
    }
    return ST_OK;
}

/* ST_END, without an error: the group does not answer. */
static Status ask(Ctx *cx, Engine *e, GroupId group, bool flushes, int64_t wait_us, ArchiveAnswer *out_answer)
{
    const char request[BACKUP_REQUEST_BYTES] = {OP_ARCHIVE, (char)flushes};
    StrBuf answer;
    strbuf_init(&answer, cx->budget);
    Status st = remote_ask(cx, e, group, 0, CALL_BACKUP, (Str){request, sizeof request}, wait_us, &answer);
    if (st == ST_OK && answer.len == sizeof *out_answer) {
        memcpy(out_answer, answer.p, sizeof *out_answer);
    } else if (st == ST_OK) {
        st = backup_malformed(cx);
    } else if (st == ST_CANNOT_CONNECT_NOW || strncmp(status_sqlstate(st), "08", 2) == 0) {
        err_clear(cx->err);
        st = ST_END;
    }
    strbuf_done(&answer);
    return st;
}

static Status warn_of_gaps(Session *s, const GroupList *groups, bool flushes)
{
    for (uint32_t i = 0; i < groups->n; i++) {
        ArchiveAnswer answer = {ARCHIVE_FAILS, 0};
        const Status st = ask(&s->cx, s->engine, groups->v[i], flushes, LEADER_WAIT_US, &answer);
        TRY(st == ST_END ? ST_OK : st);
        if (answer.health != ARCHIVE_WORKS) {
            session_notice(s, "WARNING", ST_WARNING, "A restore from the archive needs the logs of all groups.",
                           "the log of group %u is not archived: %s", groups->v[i],
                           st == ST_END                    ? "the group does not answer"
                           : answer.health == ARCHIVE_NONE ? "its leader has no archive_directory"
                                                           : "see the server's log at its leader");
        }
    }
    return ST_OK;
}

Status group_archives_check(Session *s)
{
    GroupList groups;
    TRY(groups_to_ask(&s->cx, s->engine, &groups));
    return warn_of_gaps(s, &groups, false);
}

/* A restore goes up to the time at which the archives were complete, which is read from the clock. */
static Status await_clock(Session *s)
{
    const int64_t committed_us = commit_ts_time(txn_published(s->engine->txns));
    for (int64_t ahead_us; (ahead_us = committed_us - os_wall_us()) >= 0;) {
        if (ahead_us >= CLOCK_WAIT_US_MAX) {
            session_notice(s, "WARNING", ST_WARNING, "A restore leaves them out unless archiving goes on until then.",
                           "the newest commits have the time %s, which is ahead of the clock",
                           moment_text(committed_us).text);
            break;
        }
        TRY(ctx_interrupted(&s->cx));
        os_sleep_us(CLOCK_LOOK_US);
    }
    return ST_OK;
}

Status group_archives_flush(void *session)
{
    Session *s = session;
    GroupList groups;
    TRY(groups_to_ask(&s->cx, s->engine, &groups));
    TRY(groups.n > 0 ? await_clock(s) : ST_OK);
    return warn_of_gaps(s, &groups, true);
}

/* Metrics matter most when something is broken, so no failure here withholds them. */
int64_t group_archives_lag_us(Ctx *cx, Engine *e)
{
    const int64_t uptime_us = os_wall_us() - (e->start_us + EPOCH_2000_US);
    int64_t longest_us = 0;
    GroupList groups;
    if (groups_to_ask(cx, e, &groups) != ST_OK) {
        err_clear(cx->err);
        return 0;
    }
    for (uint32_t i = 0; i < groups.n; i++) {
        ArchiveAnswer answer = {ARCHIVE_WORKS, 0}; /* a group without a leader has metrics of its own */
        if (ask(cx, e, groups.v[i], false, METRICS_LEADER_WAIT_US, &answer) != ST_OK) {
            err_clear(cx->err);
        }
        const int64_t lag_us = answer.health == ARCHIVE_NONE ? uptime_us : answer.lag_us;
        longest_us = MAX(lag_us, longest_us);
    }
    return longest_us;
}
