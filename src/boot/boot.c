/*
 * boot/boot.c: hands the tables of the modules above the session to the engine.
 */
#include "boot/boot.h"

#include "contrib/contrib.h"
#include "copy/copy.h"
#include "ddl/ddl.h"
#include "distributed/distributed.h"
#include "exec/method/methods.h"
#include "incremental/incremental.h"
#include "logical/logical.h"
#include "maintenance/maintenance.h"
#include "monitor/monitor.h"
#include "plpgsql/plpgsql.h"
#include "replication/scheduled.h"
#include "replication/sealed_files.h"
#include "sources/sources.h"

Status engine_open(const EngineOptions *o, Error *err, Engine **out_engine)
{
    static const CommandTable *const commands[] = {&DDL_COMMANDS, &PLPGSQL_COMMANDS, NULL};
    static const Language *const languages[] = {&PLPGSQL_LANGUAGE, &C_LANGUAGE, NULL};
    static const EnginePart executor = {.index_methods = BUILTIN_METHODS};
    static const EnginePart *const parts[] = {
        &executor,          &MONITOR_PART,           &LOGICAL_PART,    &INCREMENTAL_PART, &DISTRIBUTED_PART,
#define EXTENSION(name, first, blocks, parts) IF_##parts(&name##_contrib.part, )
#include "types/extensions/extensions.def"
#undef EXTENSION
        &SUBSCRIBER_PART,   &SCHEDULED_BACKUPS_PART, &SOURCES_PART,    &TS_STAT_PART,     &TS_REWRITE_PART,
        &SEALED_FILES_PART, &TABLE_XML_PART,         &MAINTENANCE_PART};
    static const SessionModules modules = {.commands = commands,
                                           .copy = &COPY_OPS,
                                           .ddl = &DDL_OPS,
                                           .languages = languages,
                                           .parts = parts,
                                           .n_parts = sizeof parts / sizeof *parts,
                                           .distribution = &DISTRIBUTION};
    return engine_open_with(o, &modules, err, out_engine);
}
