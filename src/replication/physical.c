/*
 * replication/physical.c: as much of physical replication as pg_basebackup needs.
 *
 * By default it makes a temporary slot on a second connection, and streams the log of its backup into pg_wal/. A backup of
 * ours holds its own log and has it among its files. So the slot is only a name, and the stream is a placeholder of a few zero
 * bytes, without which pg_basebackup -Ft crashes. Anybody who asks for another position is refused.
 */
#include "backup/record.h"
#include "base/try.h"
#include "replication/backup.h"

enum { PG_SEGMENT_BYTES = 16 << 20, LATE_CLIENT_US = 60 * 1000 * 1000 };

Lsn placeholder_position(Lsn start)
{
    return (Lsn){(start.v / PG_SEGMENT_BYTES + 1) * PG_SEGMENT_BYTES};
}

/* ---- the slot ---- */

static Status check_slot_options(const ReplCommand *command, Error *err)
{
    bool reserves = false;
    TRY(repl_options_are_distinct(command, err));
    for (uint32_t i = 0; i < command->n_options; i++) {
        const ReplOption *option = &command->options[i];
        TRY(strcmp(option->name, "reserve_wal") == 0
                ? repl_option_bool(option, err, &reserves)
                : err_set(err, ST_SYNTAX_ERROR, "unrecognized option: %s", option->name));
    }
    return ST_OK;
}

static Status create_slot(Replication *r)
{
    static const ReplColumn columns[] = {{"slot_name", OID_TEXT},
                                         {"consistent_point", OID_TEXT},
                                         {"snapshot_name", OID_TEXT},
                                         {"output_plugin", OID_TEXT}};
    const ReplCommand *command = r->command;
    Error *err = &r->session->error;
    TRY(check_slot_options(command, err));
    if (!command->is_temporary || r->physical_slot[0] != '\0') {
        const Status st = err_set(err, ST_FEATURE_NOT_SUPPORTED, "physical replication slots are not supported");
        err_hint(err, "A backup needs none: it holds the log that it needs.");
        return st;
    }
    if (command->name[0] == '\0') {
        return err_set(err, ST_INVALID_NAME, "replication slot name \"\" is too short");
    }
    const Str values[] = {str_from(command->name), STR_LIT("0/0"), {NULL, 0}, {NULL, 0}};
    memcpy(r->physical_slot, command->name, values[0].len + 1);
    return repl_send_result(r, columns, values, ARRAY_LEN(columns));
}

static Status drop_slot(Replication *r)
{
    r->physical_slot[0] = '\0';
    return ST_OK;
}

const ReplCommandDef REPL_CREATE_PHYSICAL_SLOT_DEF = {.tag = "CREATE_REPLICATION_SLOT", .begin = create_slot};
const ReplCommandDef REPL_DROP_PHYSICAL_SLOT_DEF = {.tag = "DROP_REPLICATION_SLOT", .begin = drop_slot};

/* ---- the stream ---- */

static Status belongs_to_backup(Session *s, Lsn position, bool *out_belongs)
{
    BackupEntries all = {.budget = &s->budget};
    const Status st = backup_record_list(&s->cx, s->sys.backups, &all);
    *out_belongs = false;
    for (size_t i = 0; i < all.n; i++) {
        const BackupEntry *entry = &all.v[i];
        const bool is_recent = entry->phase < BACKUP_DONE || os_wall_us() - entry->stop_us < LATE_CLIENT_US;
        *out_belongs |= is_recent && placeholder_position(entry->start).v == position.v;
    }
    VEC_DONE(&all);
    return st;
}

static Status start_stream(Replication *r)
{
    const ReplCommand *command = r->command;
    Error *err = &r->session->error;
    bool belongs = false;
    TRY(belongs_to_backup(r->session, command->lsn, &belongs));
    if (!belongs || command->timeline > 1) {
        const Status st = err_set(err, ST_FEATURE_NOT_SUPPORTED, "physical replication is not supported");
        err_hint(err, "Use archive_directory to keep the log, or logical replication to follow changes.");
        return st;
    }
    if (command->name[0] != '\0' && strcmp(command->name, r->physical_slot) != 0) {
        return err_set(err, ST_UNDEFINED_OBJECT, "replication slot \"%s\" does not exist", command->name);
    }
    char message[1 + 3 * sizeof(uint64_t) + PLACEHOLDER_BYTES] = {'w'}; /* XLogData: start, end, time, bytes */
    store_be64(message + 1, command->lsn.v);
    store_be64(message + 1 + sizeof(uint64_t), command->lsn.v + PLACEHOLDER_BYTES);
    store_be64(message + 1 + 2 * sizeof(uint64_t), (uint64_t)r->session->facts.statement_us);
    TRY(repl_begin_copy(r, REPL_COPY_BOTH));
    return repl_send_data(r, (Str){message, sizeof message}, STR_LIT(""));
}

static Status await_client(Replication *r, ReplNext *out_next)
{
    out_next->step = r->client_is_done ? REPL_DONE : REPL_WAIT;
    return ST_OK;
}

const ReplCommandDef REPL_START_PHYSICAL_DEF = {
    .tag = "START_REPLICATION", .begin = start_stream, .step = await_client};
