/*
 * distributed/config/files.h: keeps a node's configuration files up to date with its cluster's rows.
 *
 * One caller at a time. The functions need cx->arena, and take Engine.reload_mutex themselves.
 */
#ifndef RDB_DISTRIBUTED_CONFIG_FILES_H
#define RDB_DISTRIBUTED_CONFIG_FILES_H

#include "distributed/config/rows.h"

enum { CONFIG_TEMPLATES = 3 };

/* The file rustdb.config. */
typedef struct ConfigState {
    uint8_t cluster[SURVEY_CLUSTER_BYTES];
    uint64_t version;      /* the files have all changes up to this one */
    uint64_t rules_digest; /* host rules with another one have been edited on this node since */
    uint64_t checksum;
} ConfigState;
STATIC_ASSERT(sizeof(ConfigState) == 40, "it is stored");

typedef struct ConfigFiles {
    Engine *engine;
    const uint8_t *cluster;
    uint32_t self;
    ConfigState state;
    bool has_state;
    bool is_new;      /* the node has yet to take the templates */
    bool has_changed; /* a file has been written since the engine was opened */
    StrBuf rules;     /* the last valid host rules that were read */
    bool has_rules_file;
    _Atomic uint64_t written_version; /* as state.version; changes under Engine.reload_mutex */
} ConfigFiles;

/*
 * Writes to the node's files the changes that the rows have and the files lack, without putting them in force.
 * *out_rules_changed tells whether the host rules were written.
 */
STATUS config_files_update(Ctx *cx, ConfigFiles *f, const ConfigRows *rows, bool *out_rules_changed);

/*
 * Reads the node's host rules. out_edit->value.p is set if they have been edited here and should become the cluster's;
 * the caller then commits that row, and calls config_files_note_rules.
 */
STATUS config_files_find_edit(Ctx *cx, ConfigFiles *f, const ConfigRows *rows, ConfigRow *out_edit);

/*
 * Records that the cluster has this node's edited host rules, so that they no longer count as an edit. Does nothing if
 * other rules have arrived meanwhile.
 */
STATUS config_files_note_rules(Ctx *cx, ConfigFiles *f, Str rules);

/* Returns a hash of host rules that ignores comments and the amount of white space. It is 0 if there are no rules. */
uint64_t config_rules_digest(Str rules);

/*
 * Builds the template rows that give this node's configuration files to the new node `joining`. The files must be up to
 * date.
 */
STATUS config_files_make_templates(Ctx *cx, ConfigFiles *f, const ConfigRows *rows, uint32_t joining,
                                   ConfigRow out_rows[CONFIG_TEMPLATES]);

#endif
