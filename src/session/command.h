/*
 * session/command.h: how modules above the session add statements to it.
 *
 * Each kind of statement is one CommandDef in the table of the module that runs it. boot/engine_open hands the tables
 * to the engine, which indexes them by the tag of the syntax tree.
 */
#ifndef RDB_SESSION_COMMAND_H
#define RDB_SESSION_COMMAND_H

#include "session/services.h"

enum {
    COMMAND_READS = 1u << 0, /* may run in a read-only transaction */
    /* Runs in a transaction and a frame. Afterwards names may mean something else, so plans are checked again. */
    COMMAND_DEFINES = 1u << 1,
};

typedef struct CommandDef {
    uint16_t tag;     /* AstTag */
    const char *name; /* in messages, and the command tag unless `run` writes another */
    unsigned flags;
    /*
     * Executes the statement. It is NULL for statements that portals run themselves (planned ones, COPY, EXECUTE), and
     * for those that fail with 0A000.
     */
    Status (*run)(Session *s, Portal *p, AstNode *tree);
    /* Returns the command's name, if that depends on the statement's clauses. It may be NULL. */
    const char *(*name_of)(const AstNode *tree);
    /* Describes the result columns of a command that returns rows, allocated in `arena`. */
    Status (*columns)(Session *s, const AstNode *tree, Arena *arena, const LogicalColumns **out);
} CommandDef;

typedef struct CommandTable {
    const CommandDef *v;
    size_t n;
} CommandTable;

/* COPY, which exchanges data with the client while it runs. */
typedef struct Copy Copy;
typedef struct CopyOps {
    /* Begins a COPY statement. */
    Status (*open)(Session *s, const AstCopyStmt *stmt, Str text, Copy **out_copy);
    /* Returns whether it is COPY FROM. */
    bool (*is_from)(const Copy *c);
    /* Returns whether it uses STDIN or STDOUT. Otherwise `run` does all the work. */
    bool (*uses_client)(const Copy *c);
    bool (*is_binary)(const Copy *c);
    uint32_t (*columns)(const Copy *c);
    Status (*run)(Copy *c);
    /* Takes the next bytes of COPY FROM STDIN, in portions of any size. `finish` follows the last. */
    Status (*write)(Copy *c, const char *data, size_t len);
    /* Inserts the rows that have arrived, without waiting for a full chunk. */
    Status (*catch_up)(Copy *c);
    Status (*finish)(Copy *c);
    /*
     * Returns the next row of COPY TO STDOUT with its line end, since clients rely on one row for each message. It is
     * valid until the next call, and empty at the end.
     */
    Status (*read)(Copy *c, Str *out_data);
    uint64_t (*rows)(const Copy *c);
    const Plan *(*plan)(const Copy *c);
    /* Frees the COPY, at any point of its work. */
    void (*free)(Copy *c);
} CopyOps;

/* Where rustdb_distribute and the related functions are asked to put a table's rows. */
typedef enum TablePlace { PLACE_IN_HOME, PLACE_IN_SHARDS, PLACE_EVERYWHERE } TablePlace;
typedef struct TableConversion {
    Oid table;
    TablePlace to;
    Str key; /* of PLACE_IN_SHARDS: the column, and the number of shards as it was given */
    int32_t n_shards;
} TableConversion;

/* The DDL that the session needs for its own work. `text` is what the locations in `stmt` point into. */
typedef struct DdlOps {
    Status (*create_table)(Session *s, const AstCreateStmt *stmt, Str text);
    Status (*create_matview)(Session *s, const AstCreateTableAsStmt *stmt, Str text, char out_tag[TAG_BYTES]);
    /* Drops an object with all that depends on it, without a notice. */
    Status (*drop_quietly)(Session *s, CatAddress object);
    /* Applies ALTER ROLE SET and ALTER DATABASE SET at login, in a transaction. */
    Status (*apply_stored_settings)(Session *s, Oid database, Oid role);
    /* Changes where a table's rows are stored. This and run_step run as DDL (distributed/define/definition.h). */
    Status (*convert_table)(Session *s, const TableConversion *conversion);
    Status (*run_step)(Session *s, uint32_t step, const uint32_t *args, uint32_t n_args);
    /* Carries out the change of a row of a catalog as a definition. `old` is NULL for INSERT, and `now` for DELETE. */
    Status (*write_catalog)(Session *s, CatTableNo table, const HeapValue *old, const HeapValue *now);
} DdlOps;

typedef struct SessionModules {
    const CommandTable *const *commands; /* ends with NULL; no tag stands in two tables */
    const CopyOps *copy;
    const DdlOps *ddl;
    const struct Language *const *languages; /* of routines (routine.h); ends with NULL, and may be NULL */
    const struct EnginePart *const *parts;   /* engine/part.h */
    size_t n_parts;
    const struct Distribution *distribution; /* cluster/distribution.h */
} SessionModules;

/* Opens an engine, as engine_open does, with the modules that the caller names. They must outlive the engine. */
STATUS engine_open_with(const EngineOptions *o, const SessionModules *modules, Error *err, Engine **out_engine);

/* Returns the SQL text that the locations in the portal's syntax tree point into. */
Str portal_source_text(const Portal *p);

/* Returns the portal's buffer for the command tag, of TAG_BYTES bytes. CommandDef.run may overwrite it. */
char *portal_tag_buffer(Portal *p);

#endif
