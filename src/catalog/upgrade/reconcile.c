/*
 * catalog/upgrade/reconcile.c: compares the built-in rows of a database with those of this program, and writes the
 * difference.
 *
 * Key idea: objects of users have OIDs from OID_FIRST_NORMAL on, so a stored row about a smaller OID is the program's,
 * apart from what SQL can change on a built-in object. `rules` lists that, table by table. A table without a rule holds
 * definitions: its built-in rows are added, changed and removed as the program has them, and keep their privileges.
 *
 * Rows are matched by the table's primary key, or by all columns if it has none.
 */
#include "base/try.h"
#include "catalog/builtin/rows_int.h"
#include "catalog/upgrade/upgrade_int.h"

enum { CLASS_ROLE = 1260, ROWS_ARENA_BYTES = 65536 };

#define COLUMN(number) (UINT64_C(1) << (number))

typedef enum Treatment {
    REPLACE,  /* definitions */
    ADD_ONLY, /* users may alter the object: a missing one is added, and an existing one is left alone */
    ATTACH,   /* users may change and delete the row: it is added together with the object that it describes */
} Treatment;

typedef struct Rule {
    Treatment treatment;
    uint8_t object; /* the column with the OID of the object that a row is about */
    uint64_t kept;  /* REPLACE: the columns, beside privileges, that keep their stored values */
} Rule;

static const Rule rules[CAT_TABLE_COUNT] = {
    [CAT_pg_auth_members] = {.treatment = ATTACH},
    [CAT_pg_authid] = {.treatment = ADD_ONLY},
    [CAT_pg_class] = {REPLACE, .kept = COLUMN(pg_class_relowner) | COLUMN(pg_class_relfilenode) |
                                       COLUMN(pg_class_relpages) | COLUMN(pg_class_reltuples) |
                                       COLUMN(pg_class_relallvisible)},
    [CAT_pg_depend] = {REPLACE, .object = pg_depend_objid},
    [CAT_pg_description] = {.treatment = ATTACH},
    [CAT_pg_init_privs] = {.treatment = ATTACH},
    [CAT_pg_namespace] = {.treatment = ADD_ONLY},
    [CAT_pg_shdescription] = {.treatment = ATTACH},
    [CAT_pg_tablespace] = {.treatment = ADD_ONLY},
    [CAT_pg_type] = {REPLACE, .kept = COLUMN(pg_type_typowner)},
};

typedef struct Wanted {
    HeapValue *row;
    uint32_t next; /* 1 + the index of the next row with the same hash; 0 = none */
    bool seen;     /* the table has a row with this key */
    bool stored;   /* and that row stays */
} Wanted;

typedef struct Reconcile {
    Ctx *cx;
    CatView *view;
    Reconciled counts;
    U64Map new_objects; /* by object_key_of */
    /* The table at hand. */
    CatTableNo table;
    const CatShape *shape;
    uint64_t key, kept; /* sets of columns */
    Arena arena;        /* of the wanted rows */
    VEC(Wanted) wanted;
    U64Map by_hash; /* hash of the key -> 1 + index in `wanted` */
} Reconcile;

/* ---- rows ---- */

static bool same_in(const CatShape *shape, const HeapValue *a, const HeapValue *b, uint64_t columns)
{
    for (unsigned i = 0; i < shape->layout.n_columns; i++) {
        if ((columns & COLUMN(i)) != 0 &&
            (a[i].state != b[i].state ||
             (a[i].state != HEAP_NULL && !heap_value_eq(shape->columns[i].width, &a[i], &b[i])))) {
            return false;
        }
    }
    return true;
}

/* Copies some columns into a wanted row, with the bytes of their strings. */
static STATUS copy_columns(Reconcile *r, const HeapValue *from, uint64_t columns, HeapValue *to)
{
    for (unsigned i = 0; i < r->shape->layout.n_columns; i++) {
        if ((columns & COLUMN(i)) == 0) {
            continue;
        }
        to[i] = from[i];
        if (r->shape->columns[i].width == HEAP_STRING && to[i].state != HEAP_NULL &&
            to[i].view.len > HEAP_VIEW_INLINE) {
            const char *bytes = arena_copy(&r->arena, to[i].view.ptr, to[i].view.len);
            if (bytes == NULL) {
                return ctx_nomem(r->cx, to[i].view.len);
            }
            to[i].view = heap_view(bytes, to[i].view.len);
        }
    }
    return ST_OK;
}

static uint64_t key_hash(const Reconcile *r, const HeapValue *row)
{
    return builtin_row_hash(0, r->shape, row, r->key) >> 1; /* a U64Map has no key with all bits set */
}

static Wanted *find_wanted(const Reconcile *r, const HeapValue *row)
{
    uint64_t at = 0;
    (void)u64map_get(&r->by_hash, key_hash(r, row), &at);
    for (; at != 0; at = r->wanted.v[at - 1].next) {
        if (same_in(r->shape, r->wanted.v[at - 1].row, row, r->key)) {
            return &r->wanted.v[at - 1];
        }
    }
    return NULL;
}

/* ---- objects that this upgrade adds ---- */

static uint64_t object_key_of(Oid class_id, const HeapValue *oid)
{
    return (uint64_t)class_id << 32 | cat_get_oid(oid);
}

static bool is_new(const Reconcile *r, Oid class_id, const HeapValue *oid)
{
    uint64_t ignored;
    return u64map_get(&r->new_objects, object_key_of(class_id, oid), &ignored);
}

static bool describes_new_object(const Reconcile *r, const HeapValue *row)
{
    if (r->table == CAT_pg_auth_members) {
        return is_new(r, CLASS_ROLE, &row[pg_auth_members_roleid]) ||
               is_new(r, CLASS_ROLE, &row[pg_auth_members_member]);
    }
    return is_new(r, cat_get_oid(&row[1]), &row[0]); /* the other such tables begin with objoid and classoid */
}

/* pg_catalog is searched first, so a new system view takes over the unqualified name. */
static STATUS warn_of_hidden(Reconcile *r, const HeapValue *row)
{
    CatRowSet namesakes;
    const Str name = cat_get_str(&row[pg_class_relname]);
    TRY(cat_find(r->cx, r->view, pg_class_relname_nsp_index, &row[pg_class_relname], 1, &namesakes));
    if (namesakes.n > 1 && cat_get_oid(&row[pg_class_relnamespace]) == OID_PG_CATALOG) {
        log_line(r->view->catalog->log, LOG_WARNING,
                 "upgrade: the new system relation \"%.*s\" hides a relation of that name in the database with OID %u; "
                 "qualify that one with its schema, or rename it",
                 (int)name.len, name.p, r->view->database);
    }
    return ST_OK;
}

/* ---- one table ---- */

static Status want(void *arg, const HeapValue *row)
{
    Reconcile *r = arg;
    uint64_t next = 0;
    /* Of all built-in objects only this schema can be dropped, and then it stays dropped. */
    if ((r->table == CAT_pg_namespace && cat_get_oid(&row[pg_namespace_oid]) == OID_PUBLIC) ||
        (rules[r->table].treatment == ATTACH && !describes_new_object(r, row)) || find_wanted(r, row) != NULL) {
        return ST_OK;
    }
    (void)u64map_get(&r->by_hash, key_hash(r, row), &next);
    const Wanted w = {.row = ARENA_ARRAY(&r->arena, HeapValue, r->shape->layout.n_columns), .next = (uint32_t)next};
    if (w.row == NULL || !VEC_PUSH(&r->wanted, w) || !u64map_put(&r->by_hash, key_hash(r, row), r->wanted.n)) {
        return ctx_nomem(r->cx, r->shape->layout.n_columns * sizeof *row);
    }
    return copy_columns(r, row, UINT64_MAX, w.row);
}

static bool is_builtin(const Reconcile *r, const HeapValue *row)
{
    const unsigned object = rules[r->table].object;
    /* The tables of information_schema name no objects, and no statement changes them. */
    return cat_table_defs[r->table].schema != OID_PG_CATALOG || cat_get_oid(&row[object]) < OID_FIRST_NORMAL;
}

/* In a cluster, sessions may have looked the name up, here and on the followers. */
static STATUS note_change(const Reconcile *r, const HeapValue *row)
{
    return r->table == CAT_pg_class ? cat_changed_name(r->cx, r->view, cat_get_oid(&row[pg_class_relnamespace]),
                                                       cat_get_str(&row[pg_class_relname]))
                                    : ST_OK;
}

static STATUS delete_stored(const Reconcile *r, const CatRow *stored)
{
    TRY(note_change(r, stored->values));
    return cat_delete(r->cx, r->view, r->table, stored);
}

/* A row that differs is deleted here and inserted with the missing ones, so that two rows can exchange their names. */
static Status compare_stored(void *arg, Ctx *cx, const CatRow *stored)
{
    Reconcile *r = arg;
    Wanted *w = find_wanted(r, stored->values);
    const bool replaces = rules[r->table].treatment == REPLACE;
    (void)cx;
    if (w == NULL) {
        const bool withdrawn = replaces && is_builtin(r, stored->values);
        r->counts.removed += withdrawn;
        return withdrawn ? delete_stored(r, stored) : ST_OK;
    }
    w->seen = true;
    w->stored = !replaces || same_in(r->shape, w->row, stored->values, ~r->kept);
    if (w->stored) {
        return ST_OK;
    }
    r->counts.changed++;
    TRY(copy_columns(r, stored->values, r->kept, w->row));
    return delete_stored(r, stored);
}

static STATUS insert_wanted(Reconcile *r, const Wanted *w)
{
    TRY(note_change(r, w->row));
    TRY(cat_insert(r->cx, r->view, r->table, w->row));
    if (w->seen) {
        return ST_OK;
    }
    r->counts.added++;
    if (r->key == COLUMN(0) && !u64map_put(&r->new_objects, object_key_of(cat_table_defs[r->table].oid, w->row), 0)) {
        return ctx_nomem(r->cx, sizeof(uint64_t));
    }
    return r->table == CAT_pg_class ? warn_of_hidden(r, w->row) : ST_OK;
}

static void begin_table(Reconcile *r, CatTableNo no)
{
    const Catalog *c = r->view->catalog;
    r->table = no;
    r->shape = &c->shapes[no];
    r->key = 0;
    r->kept = rules[no].kept;
    for (unsigned x = 0; x < c->indexes[no].n; x++) {
        const CatIndexDef *d = &cat_index_defs[c->indexes[no].first + x];
        for (unsigned k = 0; d->primary && k < d->n_keys; k++) {
            r->key |= COLUMN(d->keys[k] - 1);
        }
    }
    r->key = r->key != 0 ? r->key : UINT64_MAX;
    for (unsigned i = 0; i < r->shape->layout.n_columns; i++) {
        r->kept |= r->shape->types[i].oid == OID_ACL_ARRAY ? COLUMN(i) : 0;
    }
    r->wanted.n = 0;
    u64map_clear(&r->by_hash);
    arena_reset(&r->arena);
}

static STATUS reconcile_table(Reconcile *r, CatTableNo no)
{
    begin_table(r, no);
    /* The superuser exists in every directory and is left alone, so the name given here is never stored. */
    TRY(builtin_rows(&(BuiltinRows){r->cx, r->view->catalog, no, "postgres", want, r}));
    if (r->wanted.n == 0) {
        return ST_OK;
    }
    TRY(cat_scan(r->cx, r->view, no, compare_stored, r));
    for (size_t i = 0; i < r->wanted.n; i++) {
        ArenaMark mark = arena_mark(r->cx->arena);
        TRY(r->wanted.v[i].stored ? ST_OK : insert_wanted(r, &r->wanted.v[i]));
        arena_rewind(r->cx->arena, mark);
    }
    return ST_OK;
}

/* ---- all tables ---- */

static STATUS reconcile_tables(Reconcile *r, bool attached)
{
    for (CatTableNo no = 0; no < CAT_TABLE_COUNT; no++) {
        const Treatment treatment = rules[no].treatment;
        if (cat_table_defs[no].shared == (r->view->database == 0) && (treatment == ATTACH) == attached) {
            TRY(reconcile_table(r, no));
        }
    }
    return ST_OK;
}

Status reconcile_database(Ctx *cx, CatView *v, Reconciled *out_counts)
{
    Reconcile r = {.cx = cx, .view = v, .wanted = {.budget = cx->budget}};
    u64map_init(&r.new_objects, cx->budget);
    u64map_init(&r.by_hash, cx->budget);
    arena_init(&r.arena, cx->budget, ROWS_ARENA_BYTES);
    Status st = reconcile_tables(&r, false);
    if (st == ST_OK && r.new_objects.count > 0) {
        st = reconcile_tables(&r, true);
    }
    if (st == ST_OK) {
        *out_counts = r.counts;
    }
    arena_done(&r.arena);
    VEC_DONE(&r.wanted);
    u64map_done(&r.by_hash);
    u64map_done(&r.new_objects);
    return st;
}
