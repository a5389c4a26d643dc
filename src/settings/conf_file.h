/*
 * settings/conf_file.h: the text of configuration files: lines of "name = value", with # comments and 'quoted' values.
 *
 * People write rustdb.conf. ALTER SYSTEM writes rustdb.auto.conf, in which a backslash is never special, so that any
 * value is read back as it was given.
 */
#ifndef RDB_SETTINGS_CONF_FILE_H
#define RDB_SETTINGS_CONF_FILE_H

#include "settings/settings.h"

#define CONF_NAME "rustdb.conf"
#define AUTO_CONF_NAME "rustdb.auto.conf"

typedef enum ConfQuotes {
    CONF_QUOTES_ESCAPED, /* a quote within quotes is '' or \' */
    CONF_QUOTES_DOUBLED, /* only '' */
} ConfQuotes;

typedef struct ConfReader {
    const char *file; /* for errors */
    Str rest;
    ConfQuotes quotes;
    unsigned line; /* the number of the last one read */
} ConfReader;

/* Reads the next line that sets a parameter, overwriting `value`. Returns ST_END after the last, and fails with F0000
 * for bad syntax. */
STATUS conf_next(ConfReader *r, Error *err, Str *out_name, StrBuf *value);
/* Adds the file and the line to an error. */
void conf_locate(const ConfReader *r, Error *err);

/*
 * Appends the text that rustdb.auto.conf has after a change of one parameter. `value` p NULL removes the parameter.
 * The caller has checked the value for its parameter; 22023 if it has a line break. F0000 if `before` is malformed.
 */
STATUS auto_conf_change(Str before, SettingId id, Str value, StrBuf *out, Error *err);
/* Appends the text that rustdb.auto.conf has without its shared parameters (scope.h). F0000 if `before` is malformed. */
STATUS auto_conf_reset_shared(Str before, StrBuf *out, Error *err);
/*
 * Appends the lines of `from` that set a shared parameter which `own` does not set. Passes over lines that are malformed,
 * or that this machine would refuse.
 */
void conf_copy_shared(Str from, Str own, ConfQuotes quotes, StrBuf *out);
/* Checks a value of another node. It accepts one for which the loader has a safe value (refused.h). */
STATUS conf_check_value(SettingId id, Str text, Budget *budget, Error *err);
/* Appends a line of rustdb.auto.conf. */
void conf_write_line(Str name, Str value, StrBuf *out);
/* Appends the text of a file that sets nothing. */
void auto_conf_empty(StrBuf *out);

#endif
