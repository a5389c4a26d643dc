/*
 * catalog/extension/available.h: the extensions that can be installed: the built-in ones, and those of the directory
 * that the setting extension_directory names. The files are PostgreSQL's ("Packaging Related Objects into an Extension").
 *
 * Key idea: a built-in extension is described as if it had a control file and one version, so that the statements and
 * the views treat both kinds alike. It hides a file of the same name. Nothing is cached: files are read when asked for.
 *
 * All results live in cx->arena. `directory` NULL stands for an empty setting.
 */
#ifndef RDB_CATALOG_EXTENSION_AVAILABLE_H
#define RDB_CATALOG_EXTENSION_AVAILABLE_H

#include "base/ctx.h"
#include "types/extensions/extension.h"

enum { EXTENSION_FILE_BYTES_MAX = 64 << 20 };

typedef struct NameList {
    const char **v;
    uint32_t n;
} NameList;

/* A text is NULL where the file does not set it. */
typedef struct ExtensionControl {
    const char *name;
    const Extension *built_in; /* NULL: it is made of files */
    const char *scripts;       /* the directory of its scripts and secondary control files */
    const char *default_version, *comment, *schema, *module_pathname, *encoding;
    NameList requires, no_relocate;
    bool is_relocatable, needs_superuser, is_trusted;
} ExtensionControl;

/* ---- control.c ---- */

/* 22023 for what cannot be part of a file's name. `what` is "extension" or "extension version". */
STATUS extension_check_name(Error *err, const char *what, Str name);
/* out->name is NULL if there is no such extension. 42601 or 22023, with file and line, for a wrong control file. */
STATUS extension_control(Ctx *cx, const char *directory, Str name, ExtensionControl *out);
/* `primary`, changed by the secondary control file of the version if there is one. */
STATUS extension_control_of_version(Ctx *cx, const ExtensionControl *primary, const char *version,
                                    ExtensionControl *out);
/* The names of all, the built-in ones first. */
STATUS extension_names(Ctx *cx, const char *directory, NameList *out);
/* The names of a directory's files that begin with `prefix` and end with `suffix`, without these, sorted. */
STATUS extension_list_files(Ctx *cx, const char *directory, const char *prefix, const char *suffix, NameList *out);

typedef struct ExtensionScript {
    const char *file; /* its name, for messages */
    Str text;         /* in UTF-8; p NULL: a built-in extension without a script */
} ExtensionScript;
/* The script that updates to `version`, or with `from` NULL the one that installs it. */
STATUS extension_script(Ctx *cx, const ExtensionControl *control, const char *from, const char *version,
                        ExtensionScript *out);

/* ---- versions.c ---- */

typedef struct ExtensionVersion {
    const char *name;
    bool is_installable; /* a script installs it from nothing */
    struct VersionUpdate *updates;
    /* Private, of the last search: */
    uint32_t distance;
    struct ExtensionVersion *previous, *next_in_queue;
} ExtensionVersion;

/* The versions that the names of the scripts tell, sorted by name. */
typedef struct ExtensionVersions {
    ExtensionVersion *v;
    uint32_t n;
} ExtensionVersions;

STATUS extension_versions(Ctx *cx, const ExtensionControl *control, ExtensionVersions *out);
/* Both give the shortest series of versions, with its first and last one; it is empty if there is none. */
STATUS extension_update_path(Ctx *cx, ExtensionVersions *versions, const char *from, const char *to, NameList *out);
STATUS extension_install_path(Ctx *cx, ExtensionVersions *versions, const char *to, NameList *out);

#endif
