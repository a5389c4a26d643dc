/*
 * catalog/extension/control.c: reads the control files and the scripts of extensions (see available.h).
 */
#include <stdlib.h>

#include "base/map.h"
#include "base/try.h"
#include "catalog/extension/available.h"
#include "catalog/upgrade/features.h"
#include "os/file.h"
#include "settings/conf_file.h"
#include "settings/value.h"
#include "types/text/encoding.h"
#include "types/text/text_format.h"

static Status copy_text(Ctx *cx, Str text, const char **out)
{
    *out = arena_strndup(cx->arena, text.len > 0 ? text.p : "", text.len);
    return *out != NULL ? ST_OK : ctx_nomem(cx, text.len);
}

static bool contains(Str text, const char *part)
{
    return text.len > 0 && memmem(text.p, text.len, part, strlen(part)) != NULL;
}

Status extension_check_name(Error *err, const char *what, Str name)
{
    const char *rule = name.len == 0                                     ? "be empty"
                       : contains(name, "--")                            ? "contain \"--\""
                       : name.p[0] == '-' || name.p[name.len - 1] == '-' ? "begin or end with \"-\""
                       : contains(name, "/") || contains(name, "\\")     ? "contain directory separator characters"
                       : contains(name, "..")                            ? "contain \"..\""
                                                                         : NULL;
    if (rule == NULL) {
        return ST_OK;
    }
    const Status st =
        err_set(err, ST_INVALID_PARAMETER_VALUE, "invalid %s name: \"%.*s\"", what, (int)name.len, name.p);
    err_detail(err, "%s names must not %s.", strcmp(what, "extension") == 0 ? "Extension" : "Version", rule);
    return st;
}

/* ---- files ---- */

static Status read_all(Ctx *cx, File *file, Str *out)
{
    uint64_t size = 0;
    TRY(file_size(file, cx->err, &size));
    if (size > EXTENSION_FILE_BYTES_MAX) {
        return err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "file \"%s\" is larger than %d MB", file_path(file),
                       EXTENSION_FILE_BYTES_MAX >> 20);
    }
    char *bytes = arena_alloc(cx->arena, size + 1);
    TRY(bytes != NULL ? ST_OK : ctx_nomem(cx, size));
    const Status st = size > 0 ? file_read(file, bytes, size, 0, cx->err) : ST_OK;
    bytes[size] = '\0';
    *out = (Str){bytes, size};
    return st == ST_END ? err_set(cx->err, ST_IO_ERROR, "file \"%s\" shrank while it was read", file_path(file)) : st;
}

/* out->p is NULL if the directory has no such file. */
static Status read_file(Ctx *cx, const char *directory, const char *name, Str *out)
{
    Vfs *vfs = NULL;
    File *file = NULL;
    *out = (Str){0};
    TRY(name != NULL ? vfs_open_dir(cx->budget, directory, false, cx->err, &vfs) : ctx_nomem(cx, strlen(directory)));
    Status st = vfs_open(vfs, name, FILE_READONLY | FILE_OF_STATEMENT, cx->err, &file);
    if (st == ST_OK) {
        st = read_all(cx, file, out);
        file_close(file);
    } else if (st == ST_FILE_NOT_FOUND) {
        err_clear(cx->err);
        st = ST_OK;
    }
    vfs_free(vfs);
    return st;
}

typedef struct Listing {
    Ctx *cx;
    Str prefix, suffix;
    VEC(const char *) names;
} Listing;

static Status take_name(void *arg, const char *file)
{
    Listing *l = arg;
    const size_t len = strlen(file), ends = l->prefix.len + l->suffix.len;
    const char *name = NULL;
    if (len <= ends || memcmp(file, l->prefix.p, l->prefix.len) != 0 ||
        strcmp(file + len - l->suffix.len, l->suffix.p) != 0 || !utf8_valid(file, len, NULL)) {
        return ST_OK;
    }
    TRY(copy_text(l->cx, (Str){file + l->prefix.len, len - ends}, &name));
    return VEC_PUSH(&l->names, name) ? ST_OK : ctx_nomem(l->cx, sizeof name);
}

static int by_name(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static Status sorted_copy(Ctx *cx, const char *const *names, size_t n, NameList *out)
{
    const char **v = ARENA_ARRAY(cx->arena, const char *, n + 1);
    TRY(v != NULL ? ST_OK : ctx_nomem(cx, n * sizeof *v));
    for (size_t i = 0; i < n; i++) {
        v[i] = names[i];
    }
    qsort((void *)v, n, sizeof *v, by_name);
    *out = (NameList){v, (uint32_t)n};
    return ST_OK;
}

Status extension_list_files(Ctx *cx, const char *directory, const char *prefix, const char *suffix, NameList *out)
{
    Listing l = {cx, str_from(prefix), str_from(suffix), {.budget = cx->budget}};
    Vfs *vfs = NULL;
    TRY(vfs_open_dir(cx->budget, directory, false, cx->err, &vfs));
    Status st = vfs_list(vfs, "", take_name, &l, cx->err);
    st = st == ST_OK ? sorted_copy(cx, l.names.v, l.names.n, out) : st;
    VEC_DONE(&l.names);
    vfs_free(vfs);
    return st;
}

Status extension_names(Ctx *cx, const char *directory, NameList *out)
{
    NameList files = {0};
    TRY(directory != NULL ? extension_list_files(cx, directory, "", ".control", &files) : ST_OK);
    NameList all = {ARENA_ARRAY(cx->arena, const char *, extension_count + files.n), 0};
    TRY(all.v != NULL ? ST_OK : ctx_nomem(cx, files.n * sizeof *all.v));
    for (size_t i = 0; i < extension_count; i++) {
        all.v[all.n++] = extensions[i]->name;
    }
    for (uint32_t i = 0; i < files.n; i++) {
        const Str name = str_from(files.v[i]);
        if (!contains(name, "--") && !contains(name, "..") && extension_named(name) == NULL) {
            all.v[all.n++] = files.v[i];
        }
    }
    *out = all;
    return ST_OK;
}

/* ---- control files ---- */

/* Identifiers with commas between; those without quotes are folded. */
static Status read_list(Ctx *cx, Str text, NameList *out)
{
    NameList list = {ARENA_ARRAY(cx->arena, const char *, text.len / 2 + 1), 0};
    TRY(list.v != NULL ? ST_OK : ctx_nomem(cx, text.len));
    for (Str rest = str_trim(text); rest.len > 0;) {
        const bool is_quoted = str_trim(rest).len > 0 && str_trim(rest).p[0] == '"';
        const Str item = setting_list_next(&rest);
        TRY(extension_check_name(cx->err, "extension", item));
        char *name = arena_strndup(cx->arena, item.p, item.len);
        TRY(name != NULL ? ST_OK : ctx_nomem(cx, item.len));
        for (char *c = name; !is_quoted && *c != '\0'; c++) {
            *c = *c >= 'A' && *c <= 'Z' ? (char)(*c - 'A' + 'a') : *c;
        }
        list.v[list.n++] = name;
    }
    *out = list;
    return ST_OK;
}

/* A relative directory is beside the one with the control files, as it is under PostgreSQL's SHAREDIR. */
static Status set_directory(Ctx *cx, Str value, ExtensionControl *io)
{
    if (value.len > 0 && value.p[0] == '/') {
        return copy_text(cx, value, &io->scripts);
    }
    io->scripts = arena_printf(cx->arena, "%s/../%.*s", io->scripts, (int)value.len, value.p);
    return io->scripts != NULL ? ST_OK : ctx_nomem(cx, value.len);
}

static Status set_parameter(Ctx *cx, Str name, Str value, bool is_secondary, ExtensionControl *io)
{
    const struct {
        const char *name;
        const char **text;
        NameList *list;
        bool *flag;
        bool is_primary; /* only the primary control file may set it */
    } parameters[] = {{"comment", .text = &io->comment},
                      {"default_version", .text = &io->default_version, .is_primary = true},
                      {"directory", .is_primary = true},
                      {"encoding", .text = &io->encoding},
                      {"module_pathname", .text = &io->module_pathname},
                      {"no_relocate", .list = &io->no_relocate},
                      {"relocatable", .flag = &io->is_relocatable},
                      {"requires", .list = &io->requires},
                      {"schema", .text = &io->schema},
                      {"superuser", .flag = &io->needs_superuser},
                      {"trusted", .flag = &io->is_trusted}};
    size_t i = 0;
    while (i < ARRAY_LEN(parameters) && !str_eq(name, str_from(parameters[i].name))) {
        i++;
    }
    if (i == ARRAY_LEN(parameters)) {
        return err_set(cx->err, ST_SYNTAX_ERROR, "unrecognized parameter \"%.*s\" in the control file of \"%s\"",
                       (int)name.len, name.p, io->name);
    }
    if (is_secondary && parameters[i].is_primary) {
        return err_set(cx->err, ST_SYNTAX_ERROR, "parameter \"%s\" cannot be set in a secondary extension control file",
                       parameters[i].name);
    }
    if (parameters[i].flag != NULL && !setting_read_bool(value, parameters[i].flag)) {
        return err_set(cx->err, ST_INVALID_PARAMETER_VALUE, "parameter \"%s\" requires a Boolean value",
                       parameters[i].name);
    }
    return parameters[i].flag != NULL   ? ST_OK
           : parameters[i].text != NULL ? copy_text(cx, value, parameters[i].text)
           : parameters[i].list != NULL ? read_list(cx, value, parameters[i].list)
                                        : set_directory(cx, value, io);
}

static Status read_parameters(Ctx *cx, ConfReader *reader, StrBuf *value, bool is_secondary, ExtensionControl *io)
{
    Str name;
    Status st;
    TRY(check_utf8(cx->err, reader->rest));
    while ((st = conf_next(reader, cx->err, &name, value)) == ST_OK) {
        TRY(set_parameter(cx, name, strbuf_str(value), is_secondary, io));
    }
    TRY(st == ST_END ? ST_OK : st);
    return io->is_relocatable && io->schema != NULL
               ? err_set(cx->err, ST_SYNTAX_ERROR,
                         "parameter \"schema\" cannot be specified when \"relocatable\" is true")
               : ST_OK;
}

static Status parse_control(Ctx *cx, const char *file, Str text, bool is_secondary, ExtensionControl *io)
{
    ConfReader reader = {.file = file, .rest = text, .quotes = CONF_QUOTES_ESCAPED};
    StrBuf value;
    strbuf_init(&value, cx->budget);
    const Status st = read_parameters(cx, &reader, &value, is_secondary, io);
    strbuf_done(&value);
    if (st != ST_OK) {
        conf_locate(&reader, cx->err);
    }
    return st;
}

static Status describe_built_in(Ctx *cx, const Extension *x, ExtensionControl *out)
{
    *out = (ExtensionControl){.name = x->name,
                              .built_in = x,
                              .default_version = x->version,
                              .comment = x->comment,
                              .schema = x->is_resident && x->script == NULL ? "pg_catalog" : x->schema,
                              .module_pathname = arena_printf(cx->arena, "$libdir/%s", x->name),
                              .is_relocatable = !x->is_resident && x->schema == NULL,
                              .needs_superuser = true,
                              .is_trusted = x->is_trusted};
    TRY(out->module_pathname != NULL ? ST_OK : ctx_nomem(cx, strlen(x->name)));
    return x->requires != NULL ? read_list(cx, str_from(x->requires), &out->requires) : ST_OK;
}

/* Leaves out->name NULL if there is no such file. */
static Status read_primary(Ctx *cx, const char *directory, Str name, ExtensionControl *out)
{
    Str text = {0};
    TRY(extension_check_name(cx->err, "extension", name));
    const char *file = arena_printf(cx->arena, "%.*s.control", (int)name.len, name.p);
    if (directory != NULL) {
        TRY(read_file(cx, directory, file, &text));
    }
    *out = (ExtensionControl){.scripts = directory, .needs_superuser = true};
    if (text.p == NULL) {
        return ST_OK;
    }
    TRY(copy_text(cx, name, &out->name));
    return parse_control(cx, file, text, false, out);
}

Status extension_control(Ctx *cx, const char *directory, Str name, bool newer_ones_hide, ExtensionControl *out)
{
    const int first_newer = feature_format(FEATURE_FOREIGN_DATA); /* release 0.6 began it, with dblink and others */
    const Extension *x = extension_named(name);
    if (x != NULL && (newer_ones_hide || x->format < first_newer)) {
        return describe_built_in(cx, x, out);
    }
    TRY(read_primary(cx, directory, name, out));
    const bool has_usable_file = out->name != NULL && out->module_pathname == NULL;
    return x == NULL || has_usable_file ? ST_OK : describe_built_in(cx, x, out);
}

Status extension_control_of_version(Ctx *cx, const ExtensionControl *primary, const char *version,
                                    ExtensionControl *out)
{
    const char *file = arena_printf(cx->arena, "%s--%s.control", primary->name, version);
    Str text = {0};
    TRY(primary->built_in == NULL ? read_file(cx, primary->scripts, file, &text) : ST_OK);
    *out = *primary;
    return text.p != NULL ? parse_control(cx, file, text, true, out) : ST_OK;
}

/* ---- scripts ---- */

static Status convert_script(Ctx *cx, const char *named, Str *io_text)
{
    Encoding encoding = ENC_UTF8;
    if (named != NULL && !encoding_find(str_from(named), &encoding)) {
        return err_set(cx->err, ST_UNDEFINED_OBJECT, "\"%s\" is not a valid encoding name", named);
    }
    if (!encoding_needs_conversion(encoding)) {
        return check_utf8(cx->err, *io_text);
    }
    Converter converter;
    StrBuf text;
    TRY(encoding_check_supported(encoding, cx->err));
    converter_init(&converter, encoding, cx->budget);
    strbuf_init(&text, cx->budget);
    Status st = converter_to_utf8(&converter, cx, *io_text, &text);
    st = st == ST_OK ? copy_text(cx, strbuf_str(&text), &io_text->p) : st;
    io_text->len = text.len;
    strbuf_done(&text);
    converter_done(&converter);
    return st;
}

Status extension_script(Ctx *cx, const ExtensionControl *control, const char *from, const char *version,
                        ExtensionScript *out)
{
    *out = (ExtensionScript){.file = arena_printf(cx->arena, "%s--%s%s%s.sql", control->name, from != NULL ? from : "",
                                                  from != NULL ? "--" : "", version)};
    TRY(out->file != NULL ? ST_OK : ctx_nomem(cx, strlen(version)));
    if (control->built_in != NULL) {
        out->text = control->built_in->script != NULL ? str_from(control->built_in->script) : (Str){0};
        return ST_OK;
    }
    TRY(read_file(cx, control->scripts, out->file, &out->text));
    return out->text.p != NULL ? convert_script(cx, control->encoding, &out->text)
                               : err_set(cx->err, ST_FILE_NOT_FOUND, "script \"%s\" of extension \"%s\" does not exist",
                                         out->file, control->name);
}
