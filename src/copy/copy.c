/*
 * copy/copy.c: COPY: who may, what is planned, and files of the server.
 *
 * COPY FROM is an INSERT whose rows are handed in; COPY TO is a SELECT whose rows are written down. So both obey what those obey.
 */
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "parse/parse.h"
#include "catalog/objects/trigger.h"
#include "copy/copy_int.h"
#include "distributed/remote.h"
#include "parse/select_into.h"
#include "os/thread.h"
#include "os/user_file.h"
#include "s3/s3.h"

enum { FILE_PORTION_BYTES = 256 * 1024 };

static Status fail(Copy *c, Status st, const char *fmt, ...) PRINTF_LIKE(3, 4);
static Status fail(Copy *c, Status st, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    st = err_setv(&c->s->error, st, fmt, ap);
    va_end(ap);
    return st;
}

/* ---- who may ---- */

static Status may_use_files(Copy *c, const AstCopyStmt *q)
{
    static const char hint[] = "Anyone can COPY to stdout or from stdin. psql's \\copy command also works for anyone.";
    bool may = q->filename.p == NULL;
    if (!may && !q->is_program) {
        TRY(session_has_role(c->s, q->is_from ? ROLE_READ_SERVER_FILES : ROLE_WRITE_SERVER_FILES, &may));
    }
    if (may || c->s->superuser) {
        return q->is_program ? fail(c, ST_FEATURE_NOT_SUPPORTED, "COPY with PROGRAM is not supported") : ST_OK;
    }
    Status st = q->is_program
                    ? fail(c, ST_INSUFFICIENT_PRIVILEGE,
                           "must be superuser or have privileges of the pg_execute_server_program role "
                           "to COPY to or from an external program")
                    : fail(c, ST_INSUFFICIENT_PRIVILEGE,
                           "must be superuser or have privileges of the %s role to COPY %s a file",
                           q->is_from ? "pg_read_server_files" : "pg_write_server_files", q->is_from ? "from" : "to");
    err_hint(&c->s->error, hint);
    return st;
}

static Status check_relation(Copy *c, const CatRelation *rel)
{
    const char *way = c->from ? "to" : "from";
    if ((rel->partitioning != NULL || rel->kind == 'f') && !c->from) {
        Status st = fail(c, ST_WRONG_OBJECT_TYPE, "cannot copy from %s table \"%s\"", rel->kind == 'f' ? "foreign" : "partitioned", rel->name);
        err_hint(&c->s->error, "Try the COPY (SELECT ...) TO variant.");
        return st;
    }
    if (rel->kind == 'm' && !c->from && !rel->populated) {
        return fail(c, ST_FEATURE_NOT_SUPPORTED, "cannot copy from unpopulated materialized view \"%s\"", rel->name);
    }
    if (rel->kind == 'r' || rel->kind == 'f' || (rel->kind == 'm' && !c->from) || (c->from && (rel->fires.instead & TRIGGER_INSERT) != 0)) {
        return ST_OK;
    }
    if (rel->kind == 'i') {
        return fail(c, ST_WRONG_OBJECT_TYPE, "\"%s\" is an index", rel->name);
    }
    Status st = fail(c, ST_WRONG_OBJECT_TYPE, "cannot copy %s %sview \"%s\"", way,
                     rel->kind == 'm' ? "materialized " : "", rel->name);
    if (rel->kind == 'm') {
        return st;
    }
    err_hint(&c->s->error, c->from ? "To enable copying to a view, provide an INSTEAD OF INSERT trigger."
                                   : "Try the COPY (SELECT ...) TO variant.");
    return st;
}

/* ---- what is planned ---- */

static Status column_error(Copy *c, const CatRelation *rel, const AstNames *names)
{
    for (uint32_t i = 0; names != NULL && i < names->count; i++) {
        bool found = false, generated = false;
        for (uint32_t k = 0; k < rel->n_columns; k++) {
            bool is = !rel->columns[k].dropped && str_eq(names->items[i], str_from(rel->columns[k].name));
            found |= is;
            generated |= is && rel->columns[k].generated != '\0';
        }
        if (generated) {
            Status st = fail(c, ST_INVALID_COLUMN_REFERENCE, "column \"%s\" is a generated column", names->items[i].p);
            err_detail(&c->s->error, "Generated columns cannot be used in COPY.");
            return st;
        }
        if (!found) {
            return fail(c, ST_UNDEFINED_COLUMN, "column \"%s\" of relation \"%s\" does not exist", names->items[i].p,
                        rel->name);
        }
        for (uint32_t k = 0; k < i; k++) {
            if (str_eq(names->items[i], names->items[k])) {
                return fail(c, ST_DUPLICATE_COLUMN, "column \"%s\" specified more than once", names->items[i].p);
            }
        }
    }
    return ST_OK;
}

/* SELECT columns FROM ONLY table: as a tree, so that no name is read twice. */
static Status table_query(Copy *c, const AstCopyStmt *q, const CatRelation *rel, AstNode **out)
{
    Arena *a = c->s->cx.arena;
    uint32_t n = 0, max = q->columns.count > 0 ? q->columns.count : rel->n_columns;
    AstSelectStmt *select = ARENA_NEW(a, AstSelectStmt);
    AstNode **targets = ARENA_ARRAY(a, AstNode *, max + 1u), **from = ARENA_ARRAY(a, AstNode *, 1);
    AstRangeVar *only = ARENA_NEW(a, AstRangeVar);
    if (select == NULL || targets == NULL || from == NULL || only == NULL) {
        return ctx_nomem(&c->s->cx, max * sizeof *targets);
    }
    for (uint32_t i = 0; i < max; i++) {
        AstResTarget *target = ARENA_NEW(a, AstResTarget);
        AstColumnRef *ref = ARENA_NEW(a, AstColumnRef);
        Str *name = ARENA_ARRAY(a, Str, 1);
        if (target == NULL || ref == NULL || name == NULL) {
            return ctx_nomem(&c->s->cx, sizeof *target);
        }
        if (q->columns.count == 0 && (rel->columns[i].dropped || rel->columns[i].generated != '\0')) {
            continue;
        }
        *name = q->columns.count > 0 ? q->columns.items[i] : str_from(rel->columns[i].name);
        *ref = (AstColumnRef){.node = {AST_COLUMN_REF, -1}, .names = {name, 1}};
        *target = (AstResTarget){.node = {AST_RES_TARGET, -1}, .value = &ref->node};
        targets[n++] = &target->node;
    }
    *only = *q->relation;
    only->inherit = false;
    from[0] = &only->node;
    *select = (AstSelectStmt){.node = {AST_SELECT_STMT, -1}, .targets = {targets, n}, .from = {from, 1}};
    *out = &select->node;
    return ST_OK;
}

static Status check_query(Copy *c, const AstNode *query)
{
    const AstList *returning = query->tag == AST_INSERT_STMT   ? &((const AstInsertStmt *)query)->returning
                               : query->tag == AST_UPDATE_STMT ? &((const AstUpdateStmt *)query)->returning
                               : query->tag == AST_DELETE_STMT ? &((const AstDeleteStmt *)query)->returning
                               : query->tag == AST_MERGE_STMT  ? &((const AstMergeStmt *)query)->returning
                                                               : NULL;
    if (returning != NULL && returning->count == 0) {
        return fail(c, ST_FEATURE_NOT_SUPPORTED, "COPY query must have a RETURNING clause");
    }
    return ast_select_into(query) != NULL
               ? fail(c, ST_FEATURE_NOT_SUPPORTED, "COPY (SELECT INTO) is not supported")
               : ST_OK;
}

static Status open_relation(Copy *c, const AstCopyStmt *q, AstNode **out_tree)
{
    CatRelation *rel;
    LockMode mode = c->from ? LOCK_ROW_EXCLUSIVE : LOCK_ACCESS_SHARE;
    TRY(catalog_open_relation(&c->s->cx, &c->s->view, q->relation->schema, q->relation->name, mode, &rel));
    c->progress.table = rel->oid;
    Status st = check_relation(c, rel);
    if (st == ST_OK) {
        st = column_error(c, rel, &q->columns);
    }
    const AstNames *forced[] = {c->o.force_quote, c->o.force_not_null, c->o.force_null};
    for (unsigned i = 0; st == ST_OK && i < ARRAY_LEN(forced); i++) {
        st = column_error(c, rel, forced[i]);
    }
    if (st == ST_OK && (c->table = arena_strdup(c->s->cx.arena, rel->name)) == NULL) {
        st = ctx_nomem(&c->s->cx, CAT_NAME_MAX);
    }
    if (st == ST_OK) {
        st = c->from ? copy_reroute(c->s, q, rel, out_tree) : table_query(c, q, rel, out_tree);
    }
    catalog_release(rel);
    return st;
}

/* ---- columns ---- */

static Status force(Copy *c, const AstNames *names, uint8_t flag, const char *option)
{
    for (uint32_t i = 0; names != NULL && i < names->count; i++) {
        bool found = false;
        for (uint32_t k = 0; k < c->n_columns; k++) {
            if (str_eq(names->items[i], str_from(c->columns[k].name))) {
                c->columns[k].flags |= flag;
                found = true;
            }
        }
        if (!found) {
            return fail(c, ST_INVALID_COLUMN_REFERENCE, "%s column \"%s\" not referenced by COPY", option,
                        names->items[i].p);
        }
    }
    return ST_OK;
}

/* Of COPY FROM those of the rows handed in, below the INSERT; of COPY TO the query's. */
static Status read_columns(Copy *c)
{
    const LogicalStatement *l = plan_logical(c->plan);
    const Logical *input = l->query->root;
    while (c->from && input->kind != LOGICAL_INPUT) { /* WHERE stands between */
        input = input->left;
    }
    const LogicalColumns *from = c->from ? &input->columns : &l->query->output;
    c->n_columns = c->o.marker.p != NULL ? from->n / 2 : from->n; /* see bind_copy_from */
    c->columns = ARENA_ARRAY(c->s->cx.arena, CopyColumn, from->n + 1u);
    if (c->columns == NULL) {
        return ctx_nomem(&c->s->cx, from->n * sizeof *c->columns);
    }
    const ValueType *types =
        plan_physical(c->plan)->root->types; /* numerics may come in another form than the binder expects */
    const uint8_t forced = (c->o.force_quote_all ? COPY_FORCE_QUOTE : 0) | (c->o.force_null_all ? COPY_FORCE_NULL : 0) |
                           (c->o.force_not_null_all ? COPY_FORCE_NOT_NULL : 0);
    for (uint32_t i = 0; i < c->n_columns; i++) {
        c->columns[i] = (CopyColumn){.name = from->v[i].name,
                                     .type = c->from ? from->v[i].type : types[i],
                                     .flags = forced,
                                     .has_default = c->o.marker.p != NULL && from->v[c->n_columns + i].attribute != 0};
    }
    TRY(force(c, c->o.force_quote, COPY_FORCE_QUOTE, "FORCE_QUOTE"));
    TRY(force(c, c->o.force_not_null, COPY_FORCE_NOT_NULL, "FORCE_NOT_NULL"));
    return force(c, c->o.force_null, COPY_FORCE_NULL, "FORCE_NULL");
}

/* ---- life ---- */

/* A caller that does not convert, such as HTTP, sees each byte of SQL_ASCII as a character of LATIN1, in COPY too. */
static const ByteEncoding *database_encoding(const Copy *c)
{
    const SessionFacts *facts = session_facts(c->s);
    const bool sees_characters = facts->client_converter == NULL && c->o.encoding == ENC_UTF8 &&
                                 byte_encoding_id(facts->database_encoding) == ENC_SQL_ASCII;
    return sees_characters ? byte_encoding(ENC_LATIN1) : facts->database_encoding;
}

void copy_init_buffers(Copy *c)
{
    Budget *budget = c->s->cx.budget;
    strbuf_init(&c->in.buffer, budget);
    strbuf_init(&c->in.sent.lines, budget);
    arena_init(&c->in.batch, budget, 4096);
    strbuf_init(&c->to.out, budget);
    strbuf_init(&c->to.value, budget);
    strbuf_init(&c->to.converted, budget);
}

void copy_init_converter(Copy *c)
{
    c->converts = !copy_is_binary(c) &&
                  converter_init_for(&c->converter, c->o.encoding, database_encoding(c), c->s->cx.budget);
}

static Status open(Copy *c, const AstCopyStmt *q, Str text)
{
    AstNode *tree = c->from ? (AstNode *)(uintptr_t)&q->node : q->query;
    TRY(copy_read_options(c->s, q, text, &c->o));
    TRY(may_use_files(c, q));
    copy_init_converter(c);
    if (q->filename.p != NULL) {
        c->file = arena_strndup(c->s->cx.arena, q->filename.p, q->filename.len);
        if (c->file == NULL) {
            return ctx_nomem(&c->s->cx, q->filename.len);
        }
        if (s3_is_address(q->filename) && (!c->from || c->o.format != COPY_PARQUET)) {
            return fail(c, ST_FEATURE_NOT_SUPPORTED, "COPY supports s3:// addresses only for reading Parquet");
        }
    }
    TRY(q->relation != NULL ? open_relation(c, q, &tree) : check_query(c, tree));
    if (c->file != NULL && !c->from && c->file[0] != '/') {
        return fail(c, ST_INVALID_NAME, "relative path not allowed for COPY to file");
    }
    TRY(plan_new(c->s, tree, text, NULL, 0, &c->plan));
    TRY(plan_may_run(c->s, c->plan));
    TRY(block_may_change(c->s, plan_logical(c->plan), c->from ? "COPY FROM" : tree_command(c->s, tree)));
    TRY(read_columns(c));
    c->env = session_exec_env(c->s);
    plan_env(c->plan, &c->env);
    TRY(session_plan_begins(c->s, c->plan, &c->env));
    TRY(exec_start(&c->env, plan_physical(c->plan), &c->exec));
    return c->from ? copy_from_open(c) : copy_to_open(c);
}

Status copy_open(Session *s, const AstCopyStmt *stmt, Str text, Copy **out_copy)
{
    Copy *c = ARENA_NEW(s->cx.arena, Copy);
    if (c == NULL) {
        return ctx_nomem(&s->cx, sizeof *c);
    }
    *c = (Copy){.s = s, .from = stmt->is_from, .has_where = stmt->where != NULL};
    copy_init_buffers(c);
    Status st = open(c, stmt, text);
    if (st != ST_OK) {
        copy_free(c);
        return st;
    }
    c->progress.command = c->from ? SYS_COPY_FROM : SYS_COPY_TO;
    c->progress.type = c->file != NULL ? SYS_COPY_FILE : SYS_COPY_PIPE;
    copy_show_progress(c);
    *out_copy = c;
    return ST_OK;
}

void copy_show_progress(Copy *c)
{
    c->progress.tuples_done = c->rows;
    c->progress.tuples_excluded = c->has_where ? c->rows_filtered - c->rows : 0;
    c->progress.tuples_skipped = c->in.skip.rows;
    session_show_copy(c->s, &c->progress);
}

void copy_free(Copy *c)
{
    if (c != NULL) {
        session_show_copy(c->s, &(SysCopyProgress){0});
        exec_free(c->exec);
        copy_from_done(c);
        copy_to_done(c);
        converter_done(&c->converter);
        plan_drop(c->s, c->plan);
        c->exec = NULL;
        c->plan = NULL;
    }
}

bool copy_is_from(const Copy *c)
{
    return c->from;
}
bool copy_uses_client(const Copy *c)
{
    return c->file == NULL;
}
bool copy_is_binary(const Copy *c)
{
    return c->o.format == COPY_BINARY || c->o.format == COPY_PARQUET;
}
uint32_t copy_columns(const Copy *c)
{
    return c->n_columns;
}
uint64_t copy_rows(const Copy *c)
{
    return c->rows;
}

/* ---- files of the server ---- */

/* PostgreSQL's words for a file that cannot be opened; ours say what else went wrong. */
static Status open_error(Copy *c, Status st)
{
    if (st != ST_FILE_NOT_FOUND) { /* permissions, a directory, ... */
        return st;
    }
    err_clear(&c->s->error);
    st = fail(c, ST_FILE_NOT_FOUND, "could not open file \"%s\" for %s: No such file or directory", c->file,
              c->from ? "reading" : "writing");
    err_hint(&c->s->error,
             "COPY %s instructs the PostgreSQL server process to %s a file. You may want a client-side facility such "
             "as psql's "
             "\\copy.",
             c->from ? "FROM" : "TO", c->from ? "read" : "write");
    return st;
}

Status copy_open_source(Copy *c, int *out_fd)
{
    UserFile file = {0};
    Error cause;
    /* Reading a pipe or a device could wait for ever, beyond the reach of a cancel. */
    if (strcmp(c->file, "/dev/null") != 0 && user_file_stat(c->file, NULL, &file) == ST_WRONG_OBJECT_TYPE) {
        return fail(c, ST_WRONG_OBJECT_TYPE, "\"%s\" is not a regular file", c->file);
    }
    if (file.is_folder) {
        return fail(c, ST_WRONG_OBJECT_TYPE, "\"%s\" is a directory", c->file);
    }
    err_clear(&cause);
    c->progress.bytes_total = file.bytes;
    const Status st = user_file_open(c->file, &cause, out_fd);
    return st == ST_OK ? st : fail(c, st, "could not open file \"%s\" for reading: %s", c->file, cause.message);
}

Status copy_read_source(Copy *c, int fd, char *portion, size_t room, size_t *out_bytes)
{
    Error cause;
    err_clear(&cause);
    TRY(ctx_poll(&c->s->cx));
    const Status st = user_file_read_next(fd, portion, room, &cause, out_bytes);
    return st == ST_OK ? st : fail(c, st, "could not read from file \"%s\": %s", c->file, cause.message);
}

static Status read_portions(Copy *c, int fd, char *portion)
{
    for (size_t n = 0;;) {
        TRY(copy_read_source(c, fd, portion, FILE_PORTION_BYTES, &n));
        if (n == 0) {
            return copy_finish(c);
        }
        TRY(copy_write(c, portion, n));
    }
}

static Status read_file(Copy *c, char *portion)
{
    int fd = -1;
    Status st = copy_open_source(c, &fd);
    if (st != ST_OK) {
        return open_error(c, st);
    }
    st = read_portions(c, fd, portion);
    user_file_close(fd);
    return st;
}

/* Rows are gathered in the portion; one that is longer goes out by itself. */
static Status write_file(Copy *c, File *f, char *portion)
{
    uint64_t at = 0, size;
    size_t n = 0;
    Str row;
    TRY(file_size(f, &c->s->error, &size));
    TRY(size > 0 ? file_truncate(f, 0, &c->s->error) : ST_OK); /* a device has no size, and cannot be cut */
    do {
        TRY(copy_read(c, &row));
        if (n > 0 && (row.len == 0 || n + row.len > FILE_PORTION_BYTES)) {
            TRY(file_write(f, portion, n, at, &c->s->error));
            at += n;
            n = 0;
        }
        if (row.len > FILE_PORTION_BYTES) {
            TRY(file_write(f, row.p, row.len, at, &c->s->error));
            at += row.len;
        } else if (row.len > 0) {
            memcpy(portion + n, row.p, row.len);
            n += row.len;
        }
    } while (row.len > 0);
    return ST_OK;
}

static Status open_folder(Copy *c, const char **out_name, Vfs **out_vfs)
{
    const char *slash = strrchr(c->file, '/');
    size_t len = slash == NULL ? 0 : slash == c->file ? 1 : (size_t)(slash - c->file);
    const char *folder = slash == NULL ? "." : arena_strndup(c->s->cx.arena, c->file, len);
    *out_name = slash == NULL ? c->file : slash + 1;
    return folder != NULL ? vfs_open_dir(c->s->cx.budget, folder, false, &c->s->error, out_vfs)
                          : ctx_nomem(&c->s->cx, len);
}

/*
 * A query may read the very file that it replaces, and half a Parquet file would spoil the queries of its folder. So these go
 * to a hidden file, which takes the name when it is whole. *out_draft stays NULL for other formats and queries, and for a device.
 */
static Status name_draft(Copy *c, const char **out_draft)
{
    char target[PATH_MAX];
    UserFile file;
    uint64_t number;
    if ((c->o.format != COPY_PARQUET && !plan_logical(c->plan)->reads_source) ||
        user_file_stat(c->file, NULL, &file) == ST_WRONG_OBJECT_TYPE) {
        return ST_OK;
    }
    os_random_bytes(&number, sizeof number);
    const char *linked = arena_strdup(c->s->cx.arena, realpath(c->file, target) != NULL ? target : c->file);
    c->file = linked != NULL ? linked : c->file;
    *out_draft = arena_printf(c->s->cx.arena, ".rustdb-copy-%016" PRIx64, number);
    return linked != NULL && *out_draft != NULL ? ST_OK : ctx_nomem(&c->s->cx, sizeof target);
}

static Status write_draft(Copy *c, Vfs *vfs, File *f, char *portion, const char *draft, const char *name)
{
    TRY(write_file(c, f, portion));
    TRY(file_sync(f, &c->s->error));
    return vfs_rename(vfs, draft, name, &c->s->error);
}

static Status replace_file(Copy *c, char *portion)
{
    Vfs *vfs = NULL;
    File *f = NULL;
    const char *name = "", *draft = NULL;
    TRY(name_draft(c, &draft));
    Status st = open_folder(c, &name, &vfs);
    if (st == ST_OK) {
        st = vfs_open(vfs, draft != NULL ? draft : name, FILE_CREATE, &c->s->error, &f);
    }
    if (st != ST_OK) {
        st = open_error(c, st);
    } else {
        st = draft != NULL ? write_draft(c, vfs, f, portion, draft, name) : write_file(c, f, portion);
    }
    if (st != ST_OK && f != NULL && draft != NULL) {
        (void)!vfs_unlink(vfs, draft, NULL);
    }
    if (f != NULL) {
        file_close(f);
    }
    if (vfs != NULL) {
        vfs_free(vfs);
    }
    return st;
}

Status copy_run(Copy *c)
{
    if (c->from && c->o.format == COPY_PARQUET) {
        return copy_finish(c);
    }
    Budget *budget = c->s->cx.budget;
    char *portion = mem_alloc(budget, FILE_PORTION_BYTES);
    if (portion == NULL) {
        return ctx_nomem(&c->s->cx, FILE_PORTION_BYTES);
    }
    const Status st = c->from ? read_file(c, portion) : replace_file(c, portion);
    mem_free(budget, portion, FILE_PORTION_BYTES);
    return st;
}

static const Plan *copy_plan(const Copy *c)
{
    return c->plan;
}

const CopyOps COPY_OPS = {
    .open = copy_open,
    .is_from = copy_is_from,
    .uses_client = copy_uses_client,
    .is_binary = copy_is_binary,
    .columns = copy_columns,
    .run = copy_run,
    .write = copy_write,
    .catch_up = copy_catch_up,
    .finish = copy_finish,
    .read = copy_read,
    .rows = copy_rows,
    .plan = copy_plan,
    .free = copy_free,
};
