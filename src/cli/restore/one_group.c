/*
 * cli/restore/one_group.c: see one_group.h.
 */
#include "cli/restore/one_group.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/rng.h"
#include "base/try.h"
#include "distributed/backup/backup.h"

/* ---- moments ---- */

/* A moment is written as its four numbers and a check of them, in 16 hexadecimal digits each, between hyphens. */
enum { MOMENT_WORDS = 5, WORD_DIGITS = 16 };
/* As before_ts, where it bounds nothing: Restore.wants_all. */
#define WANTS_ALL UINT64_MAX

static uint64_t check_of(const uint64_t words[MOMENT_WORDS])
{
    uint64_t check = MOMENT_WORDS;
    for (size_t i = 0; i + 1 < MOMENT_WORDS; i++) {
        check = mix64(check + words[i]);
    }
    return check;
}

RestoreMoment restore_moment_of_home(const Restore *home, const BackupLabel *label, HistoryId begun)
{
    RestoreMoment moment = {.begun = begun, .backup_us = label->stop_us};
    if (home->archive != NULL) {
        const bool is_by_time = home->target == RESTORE_TO_TIME;
        moment.time_us = is_by_time ? home->time_us : home->first_left_out.time_us;
        moment.before_ts = home->wants_all ? (Ts){WANTS_ALL} : is_by_time ? home->before_ts : home->first_left_out.ts;
    }
    return moment;
}

void restore_moment_print(const RestoreMoment *moment, const GroupList *further)
{
    uint64_t words[MOMENT_WORDS] = {moment->begun.v, (uint64_t)moment->backup_us, (uint64_t)moment->time_us,
                                    moment->before_ts.v};
    words[MOMENT_WORDS - 1] = check_of(words);
    for (uint32_t i = 0; i < further->n; i++) {
        printf("restore on another machine: --group %" PRIu32 " --moment ", further->v[i]);
        for (size_t k = 0; k < MOMENT_WORDS; k++) {
            printf("%016" PRIx64 "%c", words[k], k + 1 < MOMENT_WORDS ? '-' : '\n');
        }
    }
}

Status restore_moment_parse(Ctx *cx, const char *text, RestoreMoment *out_moment)
{
    uint64_t words[MOMENT_WORDS] = {0};
    bool is_valid = strlen(text) == MOMENT_WORDS * (WORD_DIGITS + 1) - 1;
    for (size_t i = 0; is_valid && i < MOMENT_WORDS; i++) {
        const char *word = text + i * (WORD_DIGITS + 1);
        is_valid = strspn(word, "0123456789abcdef") == WORD_DIGITS;
        words[i] = is_valid ? strtoull(word, NULL, 16) : 0;
    }
    if (!is_valid || words[MOMENT_WORDS - 1] != check_of(words)) {
        return err_set(cx->err, ST_INVALID_PARAMETER_VALUE, "--moment takes what the restore of group 1 has printed");
    }
    *out_moment = (RestoreMoment){{words[0]}, (int64_t)words[1], (int64_t)words[2], {words[3]}};
    return ST_OK;
}

Status restore_moment_apply(Ctx *cx, const RestoreMoment *moment, const BackupLabel *label, Restore *io_home)
{
    if (moment->backup_us != label->stop_us) {
        return err_set(cx->err, ST_INVALID_PARAMETER_VALUE, "group 1 was restored from another backup");
    }
    if (moment->time_us == 0) {
        vfs_free(io_home->archive);
        io_home->archive = NULL;
        return ST_OK;
    }
    io_home->target = RESTORE_BEFORE_XID; /* the one target that has both a time and a timestamp */
    io_home->wants_all = moment->before_ts.v == WANTS_ALL;
    io_home->first_left_out =
        (RestoreCommit){.time_us = moment->time_us, .ts = io_home->wants_all ? TS_NONE : moment->before_ts};
    return io_home->archive != NULL ? ST_OK
                                    : err_set(cx->err, ST_INVALID_PARAMETER_VALUE,
                                              "group 1 was restored from an archive, so this needs --archive");
}

/* ---- groups ---- */

static bool has_group(const GroupNumbers *further, GroupId group)
{
    for (size_t i = 0; i < further->n; i++) {
        if (further->v[i] == group) {
            return true;
        }
    }
    return false;
}

Status require_group(Ctx *cx, const GroupNumbers *further, GroupId group)
{
    if (group != GROUP_HOME && !has_group(further, group)) {
        return err_set(cx->err, ST_INVALID_PARAMETER_VALUE, "the backup has no group %" PRIu32, group);
    }
    return ST_OK;
}

Status manifest_keep_group(Ctx *cx, Manifest *manifest, const GroupNumbers *further, GroupId group)
{
    char prefix[sizeof BACKUP_GROUPS_FOLDER "/4294967295/"] = BACKUP_GROUPS_FOLDER "/";
    size_t n_kept = 0;
    TRY(require_group(cx, further, group));
    if (group != GROUP_HOME) {
        (void)snprintf(prefix, sizeof prefix, BACKUP_GROUPS_FOLDER "/%" PRIu32 "/", group);
    }
    for (size_t i = 0; i < manifest->files.n; i++) {
        const bool is_below = strncmp(manifest->files.v[i].path, prefix, strlen(prefix)) == 0;
        if (is_below != (group == GROUP_HOME)) {
            manifest->files.v[n_kept++] = manifest->files.v[i];
        }
    }
    manifest->files.n = n_kept;
    return ST_OK;
}

Status require_members(Ctx *cx, const GroupList *members, const GroupNumbers *further)
{
    for (uint32_t i = 0; i < members->n; i++) {
        TRY(has_group(further, members->v[i]) ? ST_OK : restore_refuse_new_group(cx->err, members->v[i]));
    }
    return ST_OK;
}
