/*
 * logical/wal2json.h: the options of the output plugin wal2json. Private to this folder.
 */
#ifndef RDB_LOGICAL_WAL2JSON_H
#define RDB_LOGICAL_WAL2JSON_H

#include "logical/plugin.h"

/* A schema and a table, in which NULL stands for any; or one word, in `name`. */
typedef struct ListedName {
    const char *schema, *name;
} ListedName;

typedef struct NameList {
    ListedName *v; /* sorted; NULL: the option was not given */
    size_t n;
} NameList;

typedef struct Wal2JsonOptions {
    int format;
    unsigned actions; /* a bit for each FeedOp */
    bool transaction, xids, timestamp, lsn, schemas, pk;
    bool types, type_oids, typmod, base_types, positions, not_null, numbers_as_strings;
    bool pretty, chunks;
    NameList added_tables, filtered_tables, added_prefixes, filtered_prefixes;
} Wal2JsonOptions;

/* Parses the plugin's options over their defaults. The lists are allocated in d->arena. */
STATUS wal2json_read_options(Decoder *d, const DecoderOption *options, uint32_t n, Wal2JsonOptions *out);
/* Returns whether the table is sent: it is not in filtered_tables, and is in added_tables if that was given. */
bool wal2json_wants_table(const Wal2JsonOptions *o, const FeedTable *table);
/* Returns whether messages with this prefix are sent: it is not in filtered_prefixes, and is in added_prefixes unless
 * that is empty. */
bool wal2json_wants_prefix(const Wal2JsonOptions *o, const char *prefix);

#endif
