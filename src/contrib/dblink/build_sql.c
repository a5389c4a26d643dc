/*
 * contrib/dblink/build_sql.c: dblink_get_pkey, and the functions that write a statement for one row of a local table.
 */
#include <stdio.h>

#include "contrib/dblink/dblink.h"
#include "types/array/array.h"

enum { ARG_TABLE, ARG_KEY_COLUMNS, ARG_N_KEYS, ARG_FIRST_KEY, ARG_SECOND_KEY };

/* Opens the table that the first argument names. The caller must be allowed to read it. */
static Status open_table(Session *s, const RoutineCall *call, CatRelation **out_table)
{
    const NameHooks hooks = catalog_name_hooks(&s->view);
    FnCtx fx = {.cx = &s->cx, .arena = s->cx.arena, .facts = &s->facts};
    Oid oid = 0;
    TRY(hooks.reg_in(hooks.arg, &fx, OID_REGCLASS, native_text(call, ARG_TABLE), &oid));
    TRY(catalog_open_oid(&s->cx, &s->view, oid, LOCK_ACCESS_SHARE, out_table));
    const Status st = catalog_may_use(&s->cx, &s->view, *out_table, ACL_SELECT);
    if (st != ST_OK) {
        catalog_release(*out_table);
    }
    return st;
}

/* ---- dblink_get_pkey ---- */

static Status return_primary_key(Session *s, RoutineCall *call, const CatRelation *table)
{
    for (const CatIndex *x = table->indexes; x < table->indexes + table->n_indexes; x++) {
        for (unsigned i = 0; x->primary && i < x->n_keys; i++) {
            char position[sizeof "4294967295"];
            (void)snprintf(position, sizeof position, "%u", i + 1);
            const Str row[] = {str_from(position), str_from(table->columns[x->columns[i].attnum - 1].name)};
            TRY(text_rows_return(s, call, row));
        }
    }
    return ST_OK;
}

Status dblink_get_pkey(Session *s, Frame *f, RoutineCall *call)
{
    CatRelation *table = NULL;
    (void)f;
    if (call->routine->n_columns != 2) {
        return text_rows_mismatch(s, "A column of a key has a position and a name.");
    }
    TRY(open_table(s, call, &table));
    const Status st = return_primary_key(s, call, table);
    catalog_release(table);
    return st;
}

/* ---- the arguments ---- */

/* Columns are numbered from 0 here, and dropped ones do not count. A value whose p is NULL is SQL's NULL. */
typedef struct Builder {
    Session *s;
    Frame *frame;
    RoutineCall *call;
    const CatRelation *table;
    Str *names; /* of the columns */
    uint32_t n_columns;
    uint32_t *keys; /* columns */
    uint32_t n_keys;
    Str *row; /* NULL until it has been found */
    Arena *arena;
    StrBuf sql;
} Builder;

static Status read_columns(Builder *b)
{
    b->names = ARENA_ARRAY(b->arena, Str, b->table->n_columns + 1U);
    if (b->names == NULL) {
        return ctx_nomem(&b->s->cx, b->table->n_columns * sizeof *b->names);
    }
    for (const CatColumn *c = b->table->columns; c < b->table->columns + b->table->n_columns; c++) {
        if (!c->dropped) {
            b->names[b->n_columns++] = str_from(c->name);
        }
    }
    return ST_OK;
}

static Status read_key_columns(Builder *b)
{
    const int32_t n_given = b->call->args[ARG_N_KEYS].value.i32;
    ArrayView numbers;
    array_view(&b->call->args[ARG_KEY_COLUMNS].value.str, &numbers);
    if (n_given <= 0 || numbers.n == 0) {
        return err_set(&b->s->error, ST_INVALID_PARAMETER_VALUE, "number of key attributes must be > 0");
    }
    b->n_keys = (uint32_t)n_given < numbers.n ? (uint32_t)n_given : numbers.n;
    b->keys = ARENA_ARRAY(b->arena, uint32_t, b->n_keys);
    if (b->keys == NULL) {
        return ctx_nomem(&b->s->cx, b->n_keys * sizeof *b->keys);
    }
    for (uint32_t i = 0; i < b->n_keys; i++) {
        int16_t number = 0;
        array_element(&numbers, i, &number);
        if (number < 1 || (uint32_t)number > b->n_columns) {
            return err_set(&b->s->error, ST_INVALID_PARAMETER_VALUE, "invalid attribute number %d", number);
        }
        b->keys[i] = (uint32_t)number - 1;
    }
    return ST_OK;
}

/* `whose` is "source" or "target". */
static Status read_key(const Builder *b, uint32_t argument, const char *whose, Str **out_values)
{
    ArrayView given;
    array_view(&b->call->args[argument].value.str, &given);
    Str *values = ARENA_ARRAY(b->arena, Str, b->n_keys);
    if (values == NULL) {
        (void)ctx_nomem(&b->s->cx, b->n_keys * sizeof *values);
        return ST_OUT_OF_MEMORY;
    }
    *out_values = values;
    if (given.n != b->n_keys) {
        return err_set(&b->s->error, ST_ARRAY_SUBSCRIPT_ERROR,
                       "%s key array length must match number of key attributes", whose);
    }
    for (uint32_t i = 0; i < given.n; i++) {
        StrView value;
        values[i] = (Str){0};
        if (!array_is_null(&given, i)) {
            array_element(&given, i, &value);
            values[i] = strview_str(&value);
            TRY(text_keep(b->s, b->arena, &values[i]));
        }
    }
    return ST_OK;
}

/* ---- writing ---- */

/* The literal reads the same under either value of standard_conforming_strings. */
static void put_literal(Str value, StrBuf *sql)
{
    if (value.p == NULL) {
        strbuf_puts(sql, "NULL");
        return;
    }
    strbuf_puts(sql, memchr(value.p, '\\', value.len) != NULL ? "E'" : "'");
    for (size_t i = 0; i < value.len; i++) {
        if (value.p[i] == '\'' || value.p[i] == '\\') {
            strbuf_putc(sql, value.p[i]);
        }
        strbuf_putc(sql, value.p[i]);
    }
    strbuf_putc(sql, '\'');
}

static Status begin_statement(Builder *b, const char *words)
{
    bool found = false;
    strbuf_reset(&b->sql);
    strbuf_printf(&b->sql, "%s ", words);
    return catalog_relation_text(&b->s->cx, &b->s->view, b->table->oid, &b->sql, &found);
}

static void put_condition(Builder *b, const Str *key)
{
    for (uint32_t i = 0; i < b->n_keys; i++) {
        strbuf_puts(&b->sql, i == 0 ? " WHERE " : " AND ");
        catalog_quote(b->names[b->keys[i]], &b->sql);
        strbuf_puts(&b->sql, key[i].p != NULL ? " = " : " IS ");
        put_literal(key[i], &b->sql);
    }
}

/* ---- the source row ---- */

static Status begin_rows(void *arg, const LogicalColumns *columns)
{
    const Builder *b = arg;
    return columns->n == b->n_columns ? ST_OK : text_rows_mismatch(b->s, "The table has other columns by now.");
}

static Status keep_row(void *arg, const Str *values, uint32_t n)
{
    Builder *b = arg;
    if (b->row != NULL) {
        return err_set(&b->s->error, ST_CARDINALITY_VIOLATION, "source criteria matched more than one record");
    }
    b->row = arena_copy(b->arena, values, n * sizeof *values);
    if (b->row == NULL) {
        return ctx_nomem(&b->s->cx, n * sizeof *values);
    }
    for (uint32_t i = 0; i < n; i++) {
        TRY(text_keep(b->s, b->arena, &b->row[i]));
    }
    return ST_OK;
}

/* Reads the row with the source key, and gives it the target key. */
static Status read_row(Builder *b, Str **out_target_key)
{
    Str *source_key = NULL;
    TRY(read_key(b, ARG_FIRST_KEY, "source", &source_key));
    TRY(read_key(b, ARG_SECOND_KEY, "target", out_target_key));
    TRY(begin_statement(b, "SELECT * FROM"));
    put_condition(b, source_key);
    if (b->sql.failed) {
        return ctx_nomem(&b->s->cx, b->sql.len);
    }
    TRY(text_rows_query(b->s, b->frame, strbuf_str(&b->sql), &(TextRows){begin_rows, keep_row, b}));
    if (b->row == NULL) {
        (void)err_set(&b->s->error, ST_CARDINALITY_VIOLATION, "source row not found");
        return ST_CARDINALITY_VIOLATION;
    }
    for (uint32_t i = 0; i < b->n_keys; i++) {
        b->row[b->keys[i]] = (*out_target_key)[i];
    }
    return ST_OK;
}

/* ---- the statements ---- */

static Status write_insert(Builder *b)
{
    Str *key = NULL;
    TRY(read_row(b, &key));
    TRY(begin_statement(b, "INSERT INTO"));
    for (uint32_t i = 0; i < b->n_columns; i++) {
        strbuf_putc(&b->sql, i == 0 ? '(' : ',');
        catalog_quote(b->names[i], &b->sql);
    }
    for (uint32_t i = 0; i < b->n_columns; i++) {
        strbuf_puts(&b->sql, i == 0 ? ") VALUES(" : ",");
        put_literal(b->row[i], &b->sql);
    }
    strbuf_putc(&b->sql, ')');
    return ST_OK;
}

static Status write_update(Builder *b)
{
    Str *key = NULL;
    TRY(read_row(b, &key));
    TRY(begin_statement(b, "UPDATE"));
    for (uint32_t i = 0; i < b->n_columns; i++) {
        strbuf_puts(&b->sql, i == 0 ? " SET " : ", ");
        catalog_quote(b->names[i], &b->sql);
        strbuf_puts(&b->sql, " = ");
        put_literal(b->row[i], &b->sql);
    }
    put_condition(b, key);
    return ST_OK;
}

static Status write_delete(Builder *b)
{
    Str *key = NULL;
    TRY(read_key(b, ARG_FIRST_KEY, "target", &key));
    TRY(begin_statement(b, "DELETE FROM"));
    put_condition(b, key);
    return ST_OK;
}

static Status write_and_return(Builder *b, Status (*write)(Builder *b))
{
    TRY(read_columns(b));
    TRY(read_key_columns(b));
    TRY(write(b));
    return b->sql.failed ? ctx_nomem(&b->s->cx, b->sql.len) : native_return_text(b->s, b->call, strbuf_str(&b->sql));
}

static Status build(Session *s, Frame *f, RoutineCall *call, Status (*write)(Builder *b))
{
    CatRelation *table = NULL;
    TRY(open_table(s, call, &table));
    Builder b = {.s = s, .frame = f, .call = call, .table = table, .arena = s->cx.arena};
    strbuf_init(&b.sql, &s->budget);
    const Status st = write_and_return(&b, write);
    strbuf_done(&b.sql);
    catalog_release(table);
    return st;
}

Status dblink_build_sql_insert(Session *s, Frame *f, RoutineCall *call)
{
    return build(s, f, call, write_insert);
}

Status dblink_build_sql_update(Session *s, Frame *f, RoutineCall *call)
{
    return build(s, f, call, write_update);
}

Status dblink_build_sql_delete(Session *s, Frame *f, RoutineCall *call)
{
    return build(s, f, call, write_delete);
}
