/*
 * client/service_file.c: named sets of connection options (PostgreSQL's manual, "The Connection Service File").
 */
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "client/client_int.h"

/* An error does not quote the line, which may hold a password. */
static Status read_section(ConnInfo *c, char *text, const char *path, const char *service, Error *err)
{
    bool is_inside = false;
    for (unsigned number = 1; text != NULL; number++) {
        char *raw = strsep(&text, "\n");
        const Str line = str_trim(str_from(raw));
        raw[line.p + line.len - raw] = '\0';
        if (line.p[0] == '[' && is_inside) {
            break;
        }
        if (line.p[0] == '[') {
            is_inside = str_eq((Str){line.p + 1, strcspn(line.p + 1, "]")}, str_from(service));
        } else if (is_inside && line.len > 0 && line.p[0] != '#') {
            const Str name = {line.p, strcspn(line.p, "=")};
            const ConnParam what = keyword_named(name);
            if (name.len == line.len || what == CONN_PARAMS || what == CONN_SERVICE) {
                return err_set(err, ST_CONFIG_FILE_ERROR, "syntax error in service file \"%s\", line %u", path, number);
            }
            TRY(c->v[what] == NULL ? conninfo_set(c, what, line.p + name.len + 1, err) : ST_OK);
        }
    }
    return is_inside ? ST_OK : ST_NOT_FOUND;
}

/* The path is `start` followed by `rest`. ST_NOT_FOUND: there is no such file, or it lacks the service. */
static Status read_file(ConnInfo *c, const char *start, const char *rest, const char *service, Error *err)
{
    char path[PATH_MAX];
    SecretFile file;
    if (start == NULL) {
        return ST_NOT_FOUND;
    }
    (void)snprintf(path, sizeof path, "%s%s", start, rest);
    Status st = secret_file_read(path, false, err, &file);
    st = st == ST_OK ? read_section(c, file.text.p, path, service, err) : st;
    secret_file_done(&file);
    return st;
}

Status service_file_read(ConnInfo *c, const char *service, Error *err)
{
    const char *named = getenv("PGSERVICEFILE"), *folder = getenv("PGSYSCONFDIR");
    Status st = named != NULL ? read_file(c, named, "", service, err)
                              : read_file(c, getenv("HOME"), "/.pg_service.conf", service, err);
    if (st == ST_NOT_FOUND) {
        st = read_file(c, folder != NULL ? folder : "/etc/postgresql-common", "/pg_service.conf", service, err);
    }
    return st != ST_NOT_FOUND ? st
                              : err_set(err, ST_CONFIG_FILE_ERROR, "definition of service \"%s\" not found", service);
}
