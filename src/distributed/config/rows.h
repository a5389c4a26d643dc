/*
 * distributed/config/rows.h: the configuration of a cluster in the private table rdb_config. README.md has the
 * invariants.
 *
 * A row is found by its kind and name. Its version is that of the change which wrote it last. There is at most a row
 * for each parameter and each member, and a few more.
 */
#ifndef RDB_DISTRIBUTED_CONFIG_ROWS_H
#define RDB_DISTRIBUTED_CONFIG_ROWS_H

#include "session/cluster/survey.h"
#include "session/engine/engine.h"
#include "settings/settings.h"

/* The numbers are stored and sent. */
typedef enum ConfigKind {
    CONFIG_HEAD = 0,      /* value: the cluster's identity; it has the newest version */
    CONFIG_RESET_ALL = 1, /* it sorts before the settings, which are all newer */
    CONFIG_SETTING = 2,   /* name: the parameter; no value: it is reset */
    CONFIG_RELOAD = 3,
    CONFIG_RULES = 4,    /* value: the host rules, empty for none; node: where they were edited */
    CONFIG_TEMPLATE = 5, /* name: a file; value: what a new node starts with; node: the lowest id of such a node */
    CONFIG_REPORT = 6,   /* name and node: a member's id; value: its settings in force (report.h) */
    CONFIG_IN_USE = 7,   /* name: one of CONFIG_BACKUP_SETTINGS that a leader has had */
    CONFIG_KINDS
} ConfigKind;

enum { CONFIG_NAME_BYTES_MAX = 128, CONFIG_VALUE_BYTES_MAX = 4 << 20, CONFIG_BACKUP_SETTINGS_COUNT = 4 };
extern const SettingId CONFIG_BACKUP_SETTINGS[CONFIG_BACKUP_SETTINGS_COUNT];

typedef struct ConfigRow {
    ConfigKind kind;
    Str name;
    uint64_t version;
    uint32_t node;
    Str value; /* p NULL = none */
} ConfigRow;

typedef struct ConfigRows {
    ConfigRow *at; /* in the order of kind and name */
    uint32_t count;
    uint64_t version;        /* the newest; 0 without rows */
    uint64_t alter_version;  /* of the last ALTER SYSTEM */
    uint64_t reload_version; /* of the last change that every node answers with a reload */
} ConfigRows;

typedef struct ConfigNodeName {
    char text[sizeof "4294967295"];
} ConfigNodeName;

/* Returns the name of the node's CONFIG_REPORT row, which is its id in decimal. */
ConfigNodeName config_node_name(uint32_t node);

/* Returns whether the active format has the table rdb_config. The functions below require that. */
bool config_is_shared(const Engine *e);

/*
 * Reads the newest version of the cluster's configuration, in a transaction of its own. The rows of another cluster are
 * ignored.
 */
STATUS config_version(Ctx *cx, Engine *e, const uint8_t cluster[SURVEY_CLUSTER_BYTES], uint64_t *out_version);

/* Reads all rows into cx->arena, in a transaction of its own. The rows of another cluster are ignored. */
STATUS config_load(Ctx *cx, Engine *e, const uint8_t cluster[SURVEY_CLUSTER_BYTES], ConfigRows *out_rows);

/* Returns the loaded row with this kind and name, or NULL. */
const ConfigRow *config_find(const ConfigRows *rows, ConfigKind kind, const char *name);

/*
 * Writes the rows under the next version, in one transaction that is durable at *out_gate. Only the leader may call it,
 * one caller at a time. The `version` of a CONFIG_IN_USE is the one that its writer has in force; that of other kinds
 * is ignored.
 */
STATUS config_store(Ctx *cx, Engine *e, const ClusterSurvey *survey, const ConfigRow *changes, uint32_t count,
                    Lsn *out_gate);

#endif
