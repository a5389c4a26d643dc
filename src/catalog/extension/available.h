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

/* The parameters of a control file. A text is NULL if the file does not set it. */
typedef struct ExtensionControl {
    const char *name;
    const Extension *built_in; /* NULL: it is made of files */
    const char *scripts;       /* the directory of its scripts and secondary control files */
    const char *default_version, *comment, *schema, *module_pathname, *encoding;
    NameList requires, no_relocate;
    bool is_relocatable, needs_superuser, is_trusted;
} ExtensionControl;

/* ---- control.c ---- */

/* Fails with 22023 if `name` cannot be part of a file name. `what` is "extension" or "extension version". */
STATUS extension_check_name(Error *err, const char *what, Str name);
/*
 * Reads the primary control file of an extension, or describes a built-in one. out->name is NULL if there is no such
 * extension. An invalid control file fails with 42601 or 22023, naming the file and the line.
 * Without `newer_ones_hide` (BEHAVIOR_newer_extensions), a file that names no library takes precedence over a built-in
 * extension that release 0.5 lacked.
 */
STATUS extension_control(Ctx *cx, const char *directory, Str name, bool newer_ones_hide, ExtensionControl *out);
/* Copies `primary` to *out, and applies the secondary control file of the version if there is one. */
STATUS extension_control_of_version(Ctx *cx, const ExtensionControl *primary, const char *version,
                                    ExtensionControl *out);
/* Lists the names of all available extensions, the built-in ones first. */
STATUS extension_names(Ctx *cx, const char *directory, NameList *out);
/*
 * Lists, in sorted order, the files of a directory whose names begin with `prefix` and end with `suffix`. The names are
 * returned without the prefix and the suffix.
 */
STATUS extension_list_files(Ctx *cx, const char *directory, const char *prefix, const char *suffix, NameList *out);

typedef struct ExtensionScript {
    const char *file; /* its name, for messages */
    Str text;         /* in UTF-8; p NULL: a built-in extension without a script */
} ExtensionScript;
/* Reads the script that updates the extension from version `from` to `version`, or installs it if `from` is NULL. */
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

/* Lists the versions of an extension, and the updates between them, from the names of its script files. */
STATUS extension_versions(Ctx *cx, const ExtensionControl *control, ExtensionVersions *out);
/*
 * Finds the shortest chain of updates from version `from` to version `to`. *out lists its versions, including the first
 * and the last, and is empty if there is no such chain.
 */
STATUS extension_update_path(Ctx *cx, ExtensionVersions *versions, const char *from, const char *to, NameList *out);
/*
 * Finds the shortest chain that begins with an installable version and updates it to `to`. *out lists its versions,
 * including the first and the last, and is empty if there is no such chain.
 */
STATUS extension_install_path(Ctx *cx, ExtensionVersions *versions, const char *to, NameList *out);

#endif
