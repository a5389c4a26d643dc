/*
 * ddl/type/stored_records.c: see stored_records.h.
 *
 * A table gets new storage, as for ALTER COLUMN TYPE. After an UPDATE, older snapshots would still read the former fields, by their new places.
 */
#include "ddl/type/stored_records.h"

#include "bind/stored/change.h"
#include "catalog/index_text.h"
#include "catalog/objects/user_trigger.h"
#include "ddl/index/records.h"
#include "ddl/object_class.h"
#include "ddl/routine/named.h"
#include "os/thread.h"

typedef struct Holders {
    Ddl *d;
    DdlSkipColumn *skip;
    void *arg;
    U64Map types;     /* the changed one, and all that contain it */
    bool rewrites;    /* the fields of stored values have other places now */
    VEC(Oid) tables;  /* that store such values, if they are to be rewritten */
    VEC(Oid) indexed; /* whose indexes may compute with such values; some stand there more than once */
    U64Map done;      /* tables whose indexes are right */
} Holders;

static Status note_indexed(Holders *h, Oid table)
{
    return VEC_PUSH(&h->indexed, table) ? ST_OK : ctx_nomem(h->d->cx, sizeof table);
}

static bool has_index(const CatRelation *rel, bool of_whole_row)
{
    bool has = false;
    for (uint16_t i = 0; i < rel->n_indexes; i++) {
        has |= of_whole_row ? catalog_index_takes_row(&rel->indexes[i]) : rel->indexes[i].computed != NULL;
    }
    return has;
}

/* The indexes that get values of the type from a function, or as the whole row of their table. */
static Status find_indexes(Holders *h, Oid type)
{
    Ddl *d = h->d;
    const CatRelation *rel = NULL;
    CatDependency *by = NULL;
    CatObject o;
    uint32_t n = 0;
    TRY(catalog_dependents(d->cx, d->v, (CatAddress){CLASS_TYPE, type, 0}, &by, &n));
    for (uint32_t i = 0; i < n; i++) {
        if (by[i].object.class_id != CLASS_RELATION || by[i].object.sub != 0) {
            continue;
        }
        TRY(ddl_again(d, by[i].object.oid, &rel));
        if (rel->index_of != 0) {
            TRY(note_indexed(h, rel->index_of));
        }
    }
    TRY(catalog_object(d->cx, d->v, CAT_TYPE, type, &o));
    if (o.relation == 0) {
        return ST_OK;
    }
    TRY(ddl_again(d, o.relation, &rel));
    return has_index(rel, true) ? note_indexed(h, rel->oid) : ST_OK;
}

static Status note_holder(Holders *h, const CatRelation *rel)
{
    uint64_t unused = 0;
    if (!h->rewrites) {
        return has_index(rel, false) ? note_indexed(h, rel->oid) : ST_OK;
    }
    TRY(ddl_open_oid(h->d, rel->oid, cat_is_table(rel) ? LOCK_ACCESS_EXCLUSIVE : LOCK_SHARE, &rel));
    const bool is_new = cat_is_table(rel) && !u64map_get(&h->types, rel->row_type, &unused);
    return !is_new || VEC_PUSH(&h->tables, rel->oid) ? ST_OK : ctx_nomem(h->d->cx, sizeof rel->oid);
}

/* The relations stay locked, so nobody stores or reads a value until the transaction ends. */
static Status find_holders(Holders *h, Oid type)
{
    Ddl *d = h->d;
    CatDependency *by = NULL;
    uint32_t n = 0;
    uint64_t unused = 0;
    if (u64map_get(&h->types, type, &unused)) {
        return ST_OK;
    }
    TRY(os_stack_ok(OS_STACK_RESERVE) ? ctx_poll(d->cx) : err_set(d->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL));
    TRY(u64map_put(&h->types, type, 0) ? ddl_type_holders(d, type, &by, &n) : ctx_nomem(d->cx, sizeof unused));
    for (uint32_t i = 0; i < n; i++) {
        const CatAddress a = by[i].object;
        const CatRelation *rel = NULL;
        if (a.class_id == CLASS_TYPE) {
            TRY(find_holders(h, a.oid));
            continue;
        }
        TRY(ddl_again(d, a.oid, &rel));
        if (rel->kind == 'i' || (cat_is_table(rel) && h->skip != NULL && h->skip(h->arg, a))) {
            continue;
        }
        if (rel->kind != 'v') { /* A view stores nothing, but a table may store its rows. */
            TRY(note_holder(h, rel));
        }
        TRY(find_holders(h, rel->row_type));
    }
    return find_indexes(h, type);
}

static void put_values(const Holders *h, const CatRelation *rel, StrBuf *out)
{
    for (const CatColumn *c = rel->columns; c < rel->columns + rel->n_columns; c++) {
        uint64_t unused = 0;
        if (!c->dropped) {
            strbuf_puts(out, out->len > 0 ? ", " : "");
            strbuf_puts(out, u64map_get(&h->types, c->type, &unused) ? "pg_catalog.rustdb_reshaped(" : "(");
            catalog_quote(str_from(c->name), out);
            strbuf_putc(out, ')');
        }
    }
}

static Status rewrite_table(const Holders *h, Oid table)
{
    Ddl *d = h->d;
    const CatRelation *rel = NULL;
    StrBuf values;
    TRY(catalog_touch_relation(d->cx, d->v, table)); /* Plans know the fields by their places. */
    TRY(ddl_again(d, table, &rel));
    if (rel->partitioning != NULL || !rel->populated) {
        return ST_OK;
    }
    if (rel->persistence == 't' && rel->schema != d->v->temp) {
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "cannot rewrite temporary tables of other sessions");
    }
    TRY(ddl_not_in_use(d, rel, "ALTER TABLE"));
    strbuf_init(&values, d->cx->budget);
    put_values(h, rel, &values);
    const Status st = values.failed ? ctx_nomem(d->cx, values.len) : ddl_rewrite_rows(d, rel, values.p);
    strbuf_done(&values);
    return st;
}

static Status note_done(Holders *h, Oid table)
{
    return u64map_put(&h->done, table, 0) ? ST_OK : ctx_nomem(h->d->cx, sizeof table);
}

static Status follow_change(Holders *h, Oid type)
{
    uint64_t unused = 0;
    TRY(find_holders(h, type));
    if (h->tables.n > 0) {
        session_types_changed(h->d->s);
    }
    for (size_t i = 0; i < h->tables.n; i++) {
        TRY(rewrite_table(h, h->tables.v[i]));
        TRY(note_done(h, h->tables.v[i]));
    }
    for (size_t i = 0; i < h->indexed.n; i++) {
        if (!u64map_get(&h->done, h->indexed.v[i], &unused)) {
            TRY(indexes_follow_types(h->d, h->indexed.v[i], &h->types, h->skip, h->arg));
            TRY(note_done(h, h->indexed.v[i]));
        }
    }
    return ST_OK;
}

static Status follow_and_free(Holders *h, Oid type)
{
    h->tables.budget = h->indexed.budget = h->d->cx->budget;
    u64map_init(&h->types, h->d->cx->budget);
    u64map_init(&h->done, h->d->cx->budget);
    const Status st = follow_change(h, type);
    u64map_done(&h->done);
    u64map_done(&h->types);
    VEC_DONE(&h->indexed);
    VEC_DONE(&h->tables);
    return st;
}

Status stored_records_rewrite(Ddl *d, const RecordReshape *change, DdlSkipColumn *skip, void *arg)
{
    const RecordReshape *outer = d->s->sys.reshape;
    TRY(bodies_release_fields(d, change->type));
    d->s->sys.reshape = change;
    const Status st = follow_and_free(&(Holders){.d = d, .skip = skip, .arg = arg, .rewrites = true}, change->type);
    d->s->sys.reshape = outer;
    return st;
}

Status stored_records_reindex(Ddl *d, Oid type)
{
    return type != 0 ? follow_and_free(&(Holders){.d = d}, type) : ST_OK;
}

/* ---- what keeps an attribute from changing its type ---- */

static const struct TextColumn {
    Oid class_id;
    CatIndexNo by_oid;
    unsigned column;
} TEXT_COLUMNS[] = {{CLASS_REWRITE, pg_rewrite_oid_index, pg_rewrite_ev_qual},
                    {CLASS_REWRITE, pg_rewrite_oid_index, pg_rewrite_ev_action},
                    {CLASS_POLICY, pg_policy_oid_index, pg_policy_polqual},
                    {CLASS_POLICY, pg_policy_oid_index, pg_policy_polwithcheck},
                    {CLASS_TRIGGER, pg_trigger_oid_index, pg_trigger_tgqual},
                    {CLASS_CONSTRAINT, pg_constraint_oid_index, pg_constraint_conbin},
                    {CLASS_DEFAULT, pg_attrdef_oid_index, pg_attrdef_adbin}};

/* `name` is OID", which ends pg_catalog."#OID" and pg_catalog."=OID". Within ROW(...) a whole row is written t.*::type. */
static bool names_type(const char *text, const char *name)
{
    const Str row = STR_LIT(".*::pg_catalog.\"#");
    for (const char *at = strstr(text, name); at != NULL; at = strstr(at + 1, name)) {
        if ((size_t)(at - text) < row.len || !str_eq((Str){at - row.len, row.len}, row)) {
            return true;
        }
    }
    return false;
}

Status stored_records_named(Ddl *d, CatAddress object, Oid type, bool *out)
{
    const HeapValue key = cat_oid(object.oid);
    const char *name = ddl_text(d, "%u\"", type);
    bool has_text = false;
    *out = false;
    if (name == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    for (const struct TextColumn *c = TEXT_COLUMNS; c < TEXT_COLUMNS + ARRAY_LEN(TEXT_COLUMNS); c++) {
        const char *text = NULL;
        CatRow row = {0};
        if (c->class_id == object.class_id) {
            TRY(cat_find_one(d->cx, d->v, c->by_oid, &key, 1, &row));
        }
        if (row.values != NULL) {
            TRY(cat_copy_text(d->cx, d->cx->arena, &row.values[c->column], &text));
        }
        has_text |= text != NULL;
        *out |= text != NULL && names_type(text, name);
    }
    const char *named = "";
    TRY(bind_named_text_of(d->cx, d->v, object, &named));
    *out |= !has_text || named[0] != '\0';
    return ST_OK;
}
