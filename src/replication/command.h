/*
 * replication/command.h: the commands of a replication connection, parsed (PostgreSQL 15, "Streaming Replication
 * Protocol").
 *
 * Keywords are in upper case. Any other word is an identifier, folded to lower case unless it is quoted.
 */
#ifndef RDB_REPLICATION_COMMAND_H
#define RDB_REPLICATION_COMMAND_H

#include "base/ids.h"
#include "base/mem.h"
#include "base/status.h"
#include "base/str.h"

enum { REPL_NAME_BYTES = 64, REPL_OPTIONS_MAX = 64 };

typedef enum ReplKind {
    REPL_IDENTIFY_SYSTEM,
    REPL_SHOW,                 /* name */
    REPL_BASE_BACKUP,          /* options */
    REPL_CREATE_PHYSICAL_SLOT, /* name, is_temporary, options */
    REPL_CREATE_LOGICAL_SLOT,  /* name, is_temporary, plugin, options */
    REPL_READ_SLOT,            /* name */
    REPL_DROP_SLOT,            /* name, waits */
    REPL_START_PHYSICAL,       /* name or "", lsn, timeline or 0 */
    REPL_START_LOGICAL,        /* name, lsn, options */
    REPL_TIMELINE_HISTORY,     /* timeline */
    REPL_KINDS
} ReplKind;

/* The old keywords of CREATE_REPLICATION_SLOT arrive as options: USE_SNAPSHOT is `snapshot` with the value "use". */
typedef struct ReplOption {
    const char *name;
    const char *value; /* NULL = none was given */
} ReplOption;

typedef struct ReplCommand {
    ReplKind kind;
    const char *name;   /* of a slot or setting; never NULL */
    const char *plugin; /* never NULL */
    bool is_temporary, waits;
    Lsn lsn;
    uint32_t timeline;
    ReplOption options[REPL_OPTIONS_MAX];
    uint32_t n_options;
} ReplCommand;

/* Returns whether the text begins with the keyword of a replication command. Any other text is SQL. */
bool repl_is_command(Str text);
/*
 * Parses one replication command; the texts of the result are in `arena`. Fails with 42601 for a syntax error, 22021
 * for invalid UTF-8, and 54000 for too many options.
 */
STATUS repl_parse(Str text, Arena *arena, Error *err, ReplCommand *out_command);

/* Fails with 42601 if two options have the same name. */
STATUS repl_options_are_distinct(const ReplCommand *command, Error *err);
/* Reads an option's value as a boolean; an option without a value is true. Fails with 42601 for any other value. */
STATUS repl_option_bool(const ReplOption *option, Error *err, bool *out_value);
/* Gives an option's value as text. Fails with 42601 if it has none. */
STATUS repl_option_text(const ReplOption *option, Error *err, const char **out_value);
/* Reads an option's value as an unsigned 32-bit number. Fails with 42601 if it is none. */
STATUS repl_option_number(const ReplOption *option, Error *err, uint32_t *out_value);

#endif
