/*
 * ddl/extension/script.c: prepares the text and the search path of a script, and runs it.
 */
#include "session/statement/script.h"

#include "ddl/extension/extension.h"

/* A word of the script and what stands for it. */
typedef struct Substitution {
    const char *word;
    const char *value;
    bool is_name; /* the value is written as an identifier */
} Substitution;

typedef struct Substitutions {
    Substitution *v;
    uint32_t n;
} Substitutions;

static Status name_of(Ddl *d, CatKind kind, Oid oid, const char **out_name)
{
    CatObject object;
    TRY(catalog_object(d->cx, d->v, kind, oid, &object));
    *out_name = ddl_text(d, "%s", object.name);
    return *out_name != NULL ? ST_OK : ST_OUT_OF_MEMORY;
}

/* The script finds the schema by its name, so nobody may rename it and put another in its place. */
static Status lock_schema(Ddl *d, Oid schema, const char **out_name)
{
    TRY(ddl_lock_object(d, CAT_SCHEMA, schema, LOCK_ACCESS_SHARE));
    return name_of(d, CAT_SCHEMA, schema, out_name);
}

/* The schema of prerequisite i, for the search path and for @extschema:name@. */
static Status add_prerequisite(Ddl *d, const ExtensionRow *x, uint32_t i, Substitution *out, StrBuf *path)
{
    CatRow row;
    TRY(object_row(d, &EXTENSION_CLASS, x->required[i], &row));
    ASSERT(row.values != NULL); /* it is locked */
    const Oid schema = cat_get_oid(&row.values[pg_extension_extnamespace]);
    const Str name = cat_get_str(&row.values[pg_extension_extname]);
    *out = (Substitution){ddl_text(d, "@extschema:%.*s@", (int)name.len, name.p), NULL, true};
    TRY(out->word != NULL ? lock_schema(d, schema, &out->value) : ST_OUT_OF_MEMORY);
    if (schema != OID_PG_CATALOG) { /* which is searched first unless it is named */
        strbuf_puts(path, ", ");
        catalog_quote(str_from(out->value), path);
    }
    return ST_OK;
}

/* Temporary objects come last, so that the caller's cannot hide what the script names. */
static Status list_substitutions(Ddl *d, const ExtensionControl *control, const ExtensionRow *x, Substitutions *out,
                                 StrBuf *path)
{
    enum { FIXED_WORDS = 3 };
    Substitution *v = ARENA_ARRAY(d->cx->arena, Substitution, FIXED_WORDS + x->n_required);
    const char *schema = NULL, *owner = NULL;
    uint32_t n = 0;
    TRY(v != NULL ? lock_schema(d, x->schema, &schema) : ctx_nomem(d->cx, sizeof *v));
    TRY(name_of(d, CAT_ROLE, d->s->role, &owner));
    v[n++] = (Substitution){"@extowner@", owner, true};
    if (!control->is_relocatable) {
        v[n++] = (Substitution){"@extschema@", schema, true};
    }
    if (control->module_pathname != NULL) {
        v[n++] = (Substitution){"MODULE_PATHNAME", control->module_pathname, false};
    }
    catalog_quote(str_from(schema), path);
    for (uint32_t i = 0; i < x->n_required; i++) {
        TRY(add_prerequisite(d, x, i, &v[n++], path));
    }
    strbuf_puts(path, ", pg_temp");
    *out = (Substitutions){v, n};
    return ST_OK;
}

static bool begins_with(Str text, const char *word)
{
    return text.p[0] == word[0] && text.len >= strlen(word) && memcmp(text.p, word, strlen(word)) == 0;
}

/* A script may have the word inside a string or a comment of any kind, which the name must not end or begin. */
static Status put_value(Ddl *d, const ExtensionRow *x, const Substitution *s, StrBuf *out)
{
    static const char quoting[] = "\"$'\\";
    if (!s->is_name) {
        strbuf_puts(out, s->value);
        return ST_OK;
    }
    if (strpbrk(s->value, quoting) != NULL) {
        return ddl_fail(d, -1, ST_INVALID_TEXT_REPRESENTATION,
                        "invalid character in %s of extension \"%s\": must not contain any of \"%s\"", s->word,
                        x->name.p, quoting);
    }
    if (strpbrk(s->value, "\n\r") != NULL || strstr(s->value, "--") != NULL || strstr(s->value, "/*") != NULL ||
        strstr(s->value, "*/") != NULL) {
        return ddl_fail(
            d, -1, ST_INVALID_TEXT_REPRESENTATION,
            "invalid string in %s of extension \"%s\": must not contain a line break, \"--\", \"/*\" or \"*/\"",
            s->word, x->name.p);
    }
    catalog_quote(str_from(s->value), out);
    return ST_OK;
}

/* One pass, so that no value is taken for a word. A line that begins with \echo is for psql, and is left empty. */
static Status substitute(Ddl *d, const ExtensionRow *x, Str text, Substitutions words, StrBuf *out)
{
    for (size_t at = 0; at < text.len;) {
        const Str rest = {text.p + at, text.len - at};
        const Substitution *s = words.v;
        while (s < words.v + words.n && !begins_with(rest, s->word)) {
            s++;
        }
        if (s < words.v + words.n) {
            TRY(put_value(d, x, s, out));
            at += strlen(s->word);
        } else if ((at == 0 || text.p[at - 1] == '\n') && begins_with(rest, "\\echo")) {
            at += strcspn(rest.p, "\n");
        } else {
            strbuf_putc(out, text.p[at++]);
        }
    }
    return ST_OK;
}

static Status prepare_and_run(Ddl *d, const ExtensionControl *control, const ExtensionRow *x, Script *script,
                              StrBuf *text, StrBuf *path)
{
    Substitutions words = {0};
    TRY(list_substitutions(d, control, x, &words, path));
    TRY(substitute(d, x, script->text, words, text));
    script->text = strbuf_str(text);
    script->search_path = strbuf_str(path);
    return text->failed || path->failed ? ctx_nomem(d->cx, text->len) : script_run(d->s, script);
}

static Status run_file(Ddl *d, const ExtensionControl *control, const ExtensionRow *row, Oid role, ExtensionScript file)
{
    StrBuf text, path;
    Script script = {.file = file.file, .text = file.text, .extension = row->oid, .role = role};
    strbuf_init(&text, d->cx->budget);
    strbuf_init(&path, d->cx->budget);
    const Status st = prepare_and_run(d, control, row, &script, &text, &path);
    strbuf_done(&text);
    strbuf_done(&path);
    return st;
}

Status extension_run_script(Ddl *d, const ExtensionControl *control, const ExtensionRow *row, Oid role,
                            const char *from)
{
    ExtensionScript file;
    TRY(extension_script(d->cx, control, from, row->version.p, &file));
    return run_file(d, control, row, role, file);
}

Status extension_run_supplement(Ddl *d, const ExtensionControl *control, const ExtensionRow *row, Oid role)
{
    ExtensionScript file;
    TRY(extension_script(d->cx, control, NULL, row->version.p, &file));
    file.text = str_from(control->built_in->supplement->script);
    return run_file(d, control, row, role, file);
}

Status extension_create_schema(Ddl *d, const char *name)
{
    StrBuf text;
    strbuf_init(&text, d->cx->budget);
    strbuf_puts(&text, "CREATE SCHEMA ");
    catalog_quote(str_from(name), &text);
    const Script script = {.text = strbuf_str(&text), .role = d->s->role, .search_path = STR_LIT("pg_catalog")};
    const Status st = text.failed ? ctx_nomem(d->cx, text.len) : script_run(d->s, &script);
    strbuf_done(&text);
    return st;
}
