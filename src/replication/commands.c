/*
 * replication/commands.c: the table of replication commands, and IDENTIFY_SYSTEM. SHOW runs as SQL.
 */
#include <inttypes.h>
#include <stdio.h>

#include "replication/logical.h"
#include "replication/backup.h"
#include "session/foreign_command.h"

static Status identify_system(Replication *r)
{
    static const ReplColumn columns[] = {
        {"systemid", OID_TEXT}, {"timeline", OID_INT4}, {"xlogpos", OID_TEXT}, {"dbname", OID_TEXT}};
    Store *store = engine_store(r->session->engine);
    char id[24], position[REPL_LSN_TEXT_BYTES];
    (void)snprintf(id, sizeof id, "%" PRIu64, load_u64(store_uuid(store)) & INT64_MAX);
    const Str database = r->has_database ? str_from(session_database_name(r->session)) : (Str){NULL, 0};
    const Str values[] = {str_from(id), STR_LIT("1"), repl_lsn_text(wal_durable(store), position), database};
    return repl_send_result(r, columns, values, ARRAY_LEN(columns));
}

static const ReplCommandDef IDENTIFY_SYSTEM = {.tag = "IDENTIFY_SYSTEM", .begin = identify_system};

static const ReplCommandDef *const COMMANDS[REPL_KINDS] = {
    [REPL_IDENTIFY_SYSTEM] = &IDENTIFY_SYSTEM,
    [REPL_CREATE_LOGICAL_SLOT] = &CREATE_LOGICAL_SLOT,
    [REPL_DROP_SLOT] = &DROP_SLOT,
    [REPL_START_LOGICAL] = &START_LOGICAL,
    [REPL_BASE_BACKUP] = &REPL_BASE_BACKUP_DEF,
    [REPL_CREATE_PHYSICAL_SLOT] = &REPL_CREATE_PHYSICAL_SLOT_DEF,
    [REPL_START_PHYSICAL] = &REPL_START_PHYSICAL_DEF,
};

const ReplCommandDef *repl_command_def(const Replication *r, const ReplCommand *command)
{
    if (command->kind == REPL_DROP_SLOT && command->name[0] != '\0' && strcmp(command->name, r->physical_slot) == 0) {
        return &REPL_DROP_PHYSICAL_SLOT_DEF;
    }
    return COMMANDS[command->kind];
}
