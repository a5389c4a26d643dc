/*
 * settings/file_report.h: what a reload would make of each line of the configuration files: the rows of pg_file_settings.
 */
#ifndef RDB_SETTINGS_FILE_REPORT_H
#define RDB_SETTINGS_FILE_REPORT_H

#include "settings/settings.h"

typedef struct FileSetting {
    const char *file; /* CONF_NAME or AUTO_CONF_NAME; NULL for a parameter that the files no longer set */
    uint32_t line;
    const char *name, *value; /* NULL for a line that cannot be read */
    bool is_applied;   /* false also if a later line sets the parameter, or if another line would fail the reload */
    const char *error; /* in PostgreSQL's words; NULL = none */
} FileSetting;

/* Calls fn for each line that is no comment, in order, until it fails. The texts are those of server_settings_load. */
STATUS settings_report_files(ServerSettings *s, Str conf, Str auto_conf, Budget *budget, Error *err,
                             Status (*fn)(void *arg, const FileSetting *f), void *arg);

#endif
