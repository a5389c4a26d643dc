/*
 * sysinfo/files/directory.h: what the functions about this node's files share. Private.
 */
#ifndef RDB_SYSINFO_FILES_DIRECTORY_H
#define RDB_SYSINFO_FILES_DIRECTORY_H

#include "sysinfo/sysinfo_int.h"

extern const SysList sys_control_list, sys_file_contents_list, sys_log_files_list;

typedef struct SysFile {
    int64_t bytes;
    int64_t modified_us; /* a timestamp, in whole seconds */
} SysFile;

/* Returns the timestamp of a time in seconds since 1970. */
int64_t sys_timestamp_of(int64_t unix_s);

/* Fails with "could not ACTION", the file's name as `shown`, and the status and the text of the errno `cause`. */
STATUS sys_file_error(SysRow *r, const char *action, const char *shown, int cause);

/* Returns false unless `name` is a regular file in the directory. */
bool sys_file_facts(const char *directory, const char *name, SysFile *out_file);

/* Begins a function that PUBLIC may not call. Fails with 42501 without the privilege. */
STATUS sys_begin_restricted(FnCtx *fx, SysRow *out_row);

/* Adds a row of name, size and time for each regular file of the directory, which may be missing, but hidden ones. */
STATUS sys_list_files(SysRow *r, SrfState *state, const char *directory);

enum { SYS_SEGMENT_NAME_BYTES = 32 };

/* Gives the name by which SQL knows a WAL segment. It depends on compatibility_level. */
STATUS sys_segment_name(SysRow *r, uint64_t segment, char out_name[SYS_SEGMENT_NAME_BYTES]);

/* Gives the path that a text names, in cx->arena. A relative one begins at the data directory. */
STATUS sys_resolve_path(SysRow *r, Str text, const char **out_path);

/* Gives the path as sys_resolve_path does, but fails with 42501 if the current role may not look there. */
STATUS sys_permitted_path(SysRow *r, Str text, const char **out_path);

/* Gives the path of log_directory, in cx->arena. */
STATUS sys_log_directory(SysRow *r, const char **out_path);

#endif
