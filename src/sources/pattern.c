/*
 * sources/pattern.c: which files a path stands for.
 *
 * A path is first taken as it is written, so a file may have brackets in its name. Otherwise each of its names is a pattern
 * of the shell, and one of them may be two stars, for any number of folders.
 */
#include <fnmatch.h>
#include <stdio.h>

#include "base/text/scrub.h"
#include "base/sort.h"
#include "sources/store_int.h"

enum { NAME_BYTES = 1025, PATH_BYTES_MAX = 4095 };

typedef struct Search {
    StoreAccess *access;
    Arena *arena;
    StoredFiles *files;
    const char *pattern; /* for what follows the first `folder_bytes` of a path; NULL: all of the folder's data */
    size_t folder_bytes;
    bool is_folder;
} Search;

static Status keep(void *arg, const StoredFile *file)
{
    Search *s = arg;
    Ctx *cx = s->access->cx;
    if (file->state.is_folder) {
        s->is_folder = true;
        return ST_OK;
    }
    if (s->files->n == SOURCE_FILES_MAX) {
        return err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "a path can stand for at most %d files", SOURCE_FILES_MAX);
    }
    size_t bad = 0;
    if (!utf8_valid(file->path, strlen(file->path), &bad)) {
        return err_set(cx->err, ST_CHARACTER_NOT_IN_REPERTOIRE, "the path that begins with \"%.*s\" is not UTF-8",
                       (int)bad, file->path);
    }
    const StoredFile kept = {arena_strdup(s->arena, file->path), file->state,
                             file->etag != NULL ? arena_strdup(s->arena, file->etag) : NULL};
    return kept.path != NULL && (kept.etag != NULL || file->etag == NULL) && VEC_PUSH(s->files, kept)
               ? ST_OK
               : ctx_nomem(cx, sizeof kept);
}

static const char *next_name(const char *path)
{
    path += strcspn(path, "/");
    return path + strspn(path, "/");
}

/* A byte that is not UTF-8 counts as a character. */
static uint32_t take_character(const char **io)
{
    unsigned bytes = utf8_char_bytes(*io, strnlen(*io, sizeof(uint32_t)));
    const uint32_t c = bytes > 0 ? utf8_decode(*io, bytes, &bytes) : (uint8_t) * *io;
    *io += bytes > 0 ? bytes : 1;
    return c;
}

/* Takes a character, a range, or a class such as [:digit:], which has only characters of ASCII. */
static bool take_member(const char **io, uint32_t c)
{
    const char *p = *io;
    const bool is_bracketed = p[0] == '[' && p[1] != '\0' && strchr(":=.", p[1]);
    const char *end = is_bracketed ? strstr(p + 2, ((char[]){p[1], ']', 0})) : NULL; /* strstr may be a macro */
    if (end != NULL) {
        char set[NAME_BYTES + 2];
        *io = end + 2;
        (void)snprintf(set, sizeof set, "[%.*s]", (int)(*io - p), p);
        return c <= INT8_MAX && fnmatch(set, (char[]){(char)c, 0}, FNM_NOESCAPE) == 0;
    }
    const uint32_t first = take_character(io);
    if ((*io)[0] != '-' || (*io)[1] == ']' || (*io)[1] == '\0') {
        return c == first;
    }
    ++*io;
    return c <= take_character(io) && c >= first;
}

/* Takes what stands for one character. A bracket that is not closed stands for itself. */
static bool take_element(const char **io, uint32_t c)
{
    const uint32_t first = take_character(io);
    if (first != '[') {
        return first == '?' || first == c;
    }
    const bool is_negated = **io == '!' || **io == '^';
    const char *members = *io + is_negated, *p = members;
    bool is_member = false;
    while (*p != '\0' && (*p != ']' || p == members)) {
        is_member |= take_member(&p, c);
    }
    *io = *p == ']' ? p + 1 : *io;
    return *p == ']' ? is_member != is_negated : c == '[';
}

/* By code points. fnmatch goes by the locale, and even in C.UTF-8 it also accepts a match of the bytes. */
static bool name_matches(const char *pattern, const char *name)
{
    const char *after_star = NULL, *starred = name;
    while (*name != '\0') {
        if (*pattern == '*') {
            after_star = ++pattern;
            starred = name;
        } else if (*pattern == '\0' || !take_element(&pattern, take_character(&name))) {
            if (after_star == NULL) {
                return false;
            }
            (void)take_character(&starred);
            pattern = after_star;
            name = starred;
        }
    }
    return pattern[strspn(pattern, "*")] == '\0';
}

static bool first_name_matches(const char *pattern, const char *path)
{
    char names[2][NAME_BYTES];
    const char *both[] = {pattern, path};
    for (size_t i = 0; i < ARRAY_LEN(both); i++) {
        const size_t len = strcspn(both[i], "/");
        if (len >= NAME_BYTES) {
            return false;
        }
        *(char *)mempcpy(names[i], both[i], len) = '\0';
    }
    return (*path != '.' || *pattern == '.') && name_matches(names[0], names[1]);
}

/* For a folder: can a file below it match? It recurses once at most. */
static bool matches(const char *pattern, const char *path, bool is_folder)
{
    for (; *path != '\0'; path = next_name(path)) {
        const bool is_any_depth = strcspn(pattern, "/") == 2 && strspn(pattern, "*") == 2;
        if (is_any_depth && matches(*next_name(pattern) != '\0' ? next_name(pattern) : "*", path, is_folder)) {
            return true;
        }
        if (!first_name_matches(pattern, path)) {
            return false;
        }
        pattern = is_any_depth ? pattern : next_name(pattern);
    }
    return is_folder == (*pattern != '\0');
}

/* Writers of data sets mark what is no data, such as _SUCCESS and .part-0.crc, by its first character. */
static bool is_data(const char *path)
{
    while (*path != '\0' && *path != '.' && (*path != '_' || path[strcspn(path, "=/")] == '=')) {
        path = next_name(path);
    }
    return *path == '\0';
}

static Status consider(void *arg, const StoredFile *file)
{
    const Search *s = arg;
    const char *below = file->path + strnlen(file->path, s->folder_bytes);
    TRY(ctx_poll(s->access->cx));
    if (s->pattern != NULL ? matches(s->pattern, below, file->state.is_folder) : is_data(below)) {
        return keep(arg, file);
    }
    return file->state.is_folder ? ST_END : ST_OK;
}

static Status list(Search *s, const char *path)
{
    Ctx *cx = s->access->cx;
    const size_t len = strlen(path), fixed = s->is_folder ? len : strcspn(path, "*?[");
    const char *stars = strstr(path + fixed, "**");
    if (stars != NULL && strstr(stars + 2, "**") != NULL) {
        return err_set(cx->err, ST_INVALID_PARAMETER_VALUE, "the pattern \"%s\" has ** more than once", path);
    }
    const char *prefix =
        arena_printf(s->arena, "%.*s%s", (int)fixed, path, fixed == len && path[len - 1] != '/' ? "/" : "");
    if (prefix == NULL) {
        return ctx_nomem(cx, len);
    }
    const char *slash = strrchr(prefix, '/');
    s->folder_bytes = slash != NULL ? (size_t)(slash - prefix) + 1 : 0;
    s->pattern = fixed < len ? path + s->folder_bytes : NULL;
    const bool is_deep = s->pattern == NULL || stars != NULL || strchr(s->pattern, '/') != NULL;
    return s->access->place.store->list(s->access, prefix, is_deep, consider, s);
}

static int by_path(const void *a, const void *b, void *arg)
{
    (void)arg;
    return strcmp(((const StoredFile *)a)->path, ((const StoredFile *)b)->path);
}

Status pattern_find_files(StoreAccess *a, Arena *arena, const char *path, StoredFiles *io_files)
{
    Search s = {.access = a, .arena = arena, .files = io_files};
    Error *err = a->cx->err;
    if (path[0] == '\0' || strlen(path) > PATH_BYTES_MAX) {
        return err_set(err, ST_INVALID_PARAMETER_VALUE, "a path must have from 1 to %d bytes", PATH_BYTES_MAX);
    }
    const Status st = a->place.store->find(a, path, keep, &s);
    if (st != ST_FILE_NOT_FOUND && !s.is_folder) {
        return st;
    }
    err_clear(err);
    TRY(list(&s, path));
    if (io_files->n == 0) {
        (void)err_set(err, ST_FILE_NOT_FOUND, "no file matches \"%s\"", path);
        if (a->cx->session != NULL) {
            err_hint(err, "It is the server that reads the files. rustdb import and \\copy read those of the client.");
        }
        return ST_FILE_NOT_FOUND;
    }
    TRY(sort_array(a->cx, io_files->v, io_files->n, sizeof *io_files->v, by_path, NULL));
    return lake_table_refuse(a, arena, io_files);
}
