/*
 * catalog/builtin/rows.c: reads the built-in rows from their text (tools/gen_catalog.py has the format), and hashes them.
 */
#include <ctype.h>

#include "base/rng.h"
#include "base/try.h"
#include "catalog/builtin/rows_int.h"

static const char generated_admin[] = "postgres";

/* ---- rows from text ---- */

typedef struct TextRows {
    const BuiltinRows *to;
    const CatShape *shape;
    HeapValue defaults[CAT_COLUMNS_MAX];
    StrBuf field;
    Str second; /* the row's second column, for the fields that repeat it */
    Str second_default;
} TextRows;

/* The generated privileges name PostgreSQL's superuser. Ours may have another name, so they get his OID instead. */
static void number_admin(Str acl, StrBuf *out)
{
    const size_t len = sizeof generated_admin - 1;
    STATIC_ASSERT(OID_ADMIN == 10, "as it is written below");
    for (size_t at = 0; at < acl.len;) {
        bool match = acl.len - at > len && memcmp(acl.p + at, generated_admin, len) == 0 &&
                     !isalnum((unsigned char)acl.p[at + len]) && acl.p[at + len] != '_';
        strbuf_append(out, match ? "#10" : acl.p + at, match ? 3 : 1);
        at += match ? len : 1;
    }
}

static STATUS with_numbered_admin(Ctx *cx, Str *io_acl)
{
    StrBuf acl;
    strbuf_init(&acl, cx->budget);
    number_admin(*io_acl, &acl);
    *io_acl = (Str){acl.failed ? NULL : arena_strndup(cx->arena, acl.p, acl.len), acl.len};
    strbuf_done(&acl);
    return io_acl->p != NULL ? ST_OK : ctx_nomem(cx, io_acl->len);
}

static STATUS parse_value(const BuiltinRows *to, unsigned column, Str text, HeapValue *out_value)
{
    ValueType t = to->catalog->shapes[to->table].types[column];
    FnCtx fx = {.cx = to->cx, .arena = to->cx->arena, .facts = &session_facts_default};
    alignas(16) uint8_t value[16] = {0};
    if (t.oid == OID_ACL_ARRAY) {
        TRY(with_numbered_admin(to->cx, &text));
    } else if (to->table == CAT_pg_authid && column == pg_authid_rolname && str_eq(text, str_from(generated_admin))) {
        text = str_from(to->admin);
    } else if (t.oid != OID_OID && type_is_unsigned_i32(t.oid) && t.oid != OID_XID) {
        t = value_type_of(OID_OID);
    } else if (t.oid == OID_PG_NODE_TREE) {
        t = value_type_of(OID_TEXT);
    }
    const Status st = type_in(&fx, &t, text, to->cx->arena, value);
    if (st != ST_OK) {
        err_context(to->cx->err, "built-in rows of %s, column %u", cat_table_defs[to->table].name, column + 1);
        return st;
    }
    memcpy(out_value->bytes, value, sizeof value);
    out_value->state = HEAP_PRESENT;
    return ST_OK;
}

static bool ends_field(char c)
{
    return c == '|' || c == '\n';
}

static void unescape(TextRows *r, Str text)
{
    strbuf_reset(&r->field);
    for (const char *p = text.p; p < text.p + text.len; p++) {
        if (*p != '\\') {
            strbuf_putc(&r->field, *p);
            continue;
        }
        switch (*++p) {
        case 'n': strbuf_putc(&r->field, '\n'); break;
        case 'p': strbuf_putc(&r->field, '|'); break;
        case 'e': break;
        case '=': strbuf_append(&r->field, r->second.p, r->second.len); break;
        default: strbuf_putc(&r->field, *p); break;
        }
    }
}

/* Reads a field that is not empty, and leaves *io_at at its end. */
static STATUS read_field(TextRows *r, unsigned column, const char **io_at, HeapValue *out_value)
{
    Ctx *cx = r->to->cx;
    Str text = {*io_at, 0};
    bool has_escapes = false;
    for (; !ends_field(text.p[text.len]); text.len++) {
        if (text.p[text.len] == '\\') {
            has_escapes = true;
            text.len++;
        }
    }
    *io_at += text.len;
    const bool is_null = text.len == 1 && *text.p == '~';
    if (has_escapes) {
        unescape(r, text);
        text = strbuf_str(&r->field);
        text.p = r->field.failed ? NULL : arena_strndup(cx->arena, text.p, text.len);
        if (text.p == NULL) {
            return ctx_nomem(cx, text.len);
        }
    }
    r->second = column == 1 ? text : r->second;
    *out_value = heap_null();
    return is_null ? ST_OK : parse_value(r->to, column, text, out_value);
}

/* An empty field has the column's default. */
static STATUS read_row(TextRows *r, const char **io_at, bool is_defaults, HeapValue *out)
{
    const unsigned n = r->shape->layout.n_columns;
    const char *p = *io_at;
    r->second = r->second_default;
    for (unsigned i = 0; i < n; i++) {
        if (ends_field(*p)) {
            ASSERT(!is_defaults);
            out[i] = r->defaults[i];
        } else {
            TRY(read_field(r, i, &p, &out[i]));
        }
        p += *p == '|' && i + 1 < n;
    }
    ASSERT(*p == '\n');
    r->second_default = is_defaults ? r->second : r->second_default;
    *io_at = p + 1;
    return ST_OK;
}

static STATUS pass_rows(TextRows *r, Str text, bool with_defaults)
{
    Ctx *cx = r->to->cx;
    HeapValue row[CAT_COLUMNS_MAX];
    const char *p = text.p;
    TRY(with_defaults ? read_row(r, &p, true, r->defaults) : ST_OK);
    while (p < text.p + text.len) {
        ArenaMark mark = arena_mark(cx->arena);
        TRY(read_row(r, &p, false, row));
        TRY(r->to->fn(r->to->arg, row));
        arena_rewind(cx->arena, mark);
        TRY(ctx_poll(cx));
    }
    return ST_OK;
}

static STATUS text_rows(const BuiltinRows *to, Str text, bool with_defaults)
{
    TextRows r = {.to = to, .shape = &to->catalog->shapes[to->table]};
    ArenaMark mark = arena_mark(to->cx->arena);
    strbuf_init(&r.field, to->cx->budget);
    Status st = pass_rows(&r, text, with_defaults);
    strbuf_done(&r.field);
    arena_rewind(to->cx->arena, mark);
    return st;
}

Status builtin_text_rows(const BuiltinRows *to, Str text)
{
    return text_rows(to, text, false);
}

Status builtin_rows(const BuiltinRows *to)
{
    for (size_t i = 0; i < cat_rows_count; i++) {
        if (cat_rows_all[i].table == to->table) {
            TRY(text_rows(to, (Str){cat_rows_all[i].text, cat_rows_all[i].len}, true));
        }
    }
    return builtin_own_rows(to);
}

/* ---- hashes ---- */

static uint64_t hash_text(uint64_t hash, Str text)
{
    uint64_t last = 0;
    size_t at = 0;
    for (; text.len - at >= sizeof last; at += sizeof last) {
        hash = mix64(hash ^ load_u64(text.p + at));
    }
    memcpy(&last, text.p + at, text.len - at);
    return mix64(mix64(hash ^ last) + text.len + 1);
}

uint64_t builtin_row_hash(uint64_t hash, const CatShape *shape, const HeapValue *row, uint64_t columns)
{
    for (unsigned i = 0; i < shape->layout.n_columns; i++) {
        const unsigned width = shape->columns[i].width;
        if ((columns >> i & 1) == 0) {
            continue;
        }
        hash = row[i].state == HEAP_NULL ? mix64(~hash)
               : width == HEAP_STRING    ? hash_text(hash, cat_get_str(&row[i]))
                                         : hash_text(hash, (Str){(const char *)row[i].bytes, heap_width_bytes(width)});
    }
    return hash;
}

static uint64_t hash_definition(uint64_t hash, const Catalog *c, CatTableNo no)
{
    hash = hash_text(hash ^ cat_table_defs[no].oid, str_from(cat_table_defs[no].name));
    for (unsigned i = 0; i < c->columns[no].n; i++) {
        const CatColumnDef *d = &cat_column_defs[c->columns[no].first + i];
        hash = hash_text(hash ^ d->type, str_from(d->name));
    }
    for (unsigned x = 0; x < c->indexes[no].n; x++) {
        const CatIndexDef *d = &cat_index_defs[c->indexes[no].first + x];
        hash = hash_text(hash ^ d->oid, (Str){(const char *)d->keys, d->n_keys});
    }
    return hash;
}

typedef struct Digest {
    const CatShape *shape;
    uint64_t hash;
} Digest;

static Status digest_row(void *arg, const HeapValue *row)
{
    Digest *d = arg;
    d->hash = builtin_row_hash(d->hash, d->shape, row, UINT64_MAX);
    return ST_OK;
}

/* Every start computes this, so the generated rows are hashed as text, without parsing them. */
Status builtin_digest(Ctx *cx, Catalog *c, uint64_t *out_digest)
{
    Digest d = {.hash = atomic_load(&c->digest)};
    if (d.hash != 0) {
        *out_digest = d.hash;
        return ST_OK;
    }
    for (CatTableNo no = 0; no < CAT_TABLE_COUNT; no++) {
        d = (Digest){&c->shapes[no], hash_definition(d.hash, c, no)};
        TRY(builtin_own_rows(&(BuiltinRows){cx, c, no, generated_admin, digest_row, &d}));
    }
    for (size_t i = 0; i < cat_rows_count; i++) {
        d.hash = hash_text(d.hash, (Str){cat_rows_all[i].text, cat_rows_all[i].len});
    }
    atomic_store(&c->digest, d.hash);
    *out_digest = d.hash;
    return ST_OK;
}
