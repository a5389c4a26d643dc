/*
 * session/command.c: which statements are planned and which are commands; running commands.
 */
#include <stdio.h>

#include "expr/failure.h"
#include "parse/select_into.h"
#include "session/core.h"
#include "session/replica/replica_int.h"
#include "session/cluster/distribution.h"
#include "session/trigger/event_trigger.h"

/* ---- names ---- */

static const CommandDef *command_of(const Session *s, const AstNode *tree)
{
    static const CommandDef unknown = {.name = "this statement"};
    const CommandDef *c = s->engine->commands[tree->tag];
    return c != NULL ? c : &unknown;
}

const char *tree_command(const Session *s, const AstNode *tree)
{
    const CommandDef *c = command_of(s, tree);
    return c->name_of != NULL ? c->name_of(tree) : c->name;
}

bool tree_is_harmless(const Session *s, const AstNode *tree)
{
    return (command_of(s, tree)->flags & COMMAND_READS) != 0;
}

bool tree_is_planned(const AstNode *tree)
{
    return tree != NULL && ((tree->tag == AST_SELECT_STMT && ast_select_into(tree) == NULL) ||
                            tree->tag == AST_INSERT_STMT || tree->tag == AST_UPDATE_STMT ||
                            tree->tag == AST_DELETE_STMT || tree->tag == AST_MERGE_STMT);
}

bool tree_creates_table_as(const AstNode *tree)
{
    return tree->tag == AST_SELECT_STMT ? ast_select_into(tree) != NULL
                                        : tree->tag == AST_CREATE_TABLE_AS_STMT &&
                                              ((const AstCreateTableAsStmt *)tree)->object_kind != AST_OBJECT_MATVIEW;
}

AstNode *tree_query(AstNode *tree)
{
    const AstCreateTableAsStmt *create = (const AstCreateTableAsStmt *)tree;
    AstNode *query = NULL;
    switch (tree->tag) {
    case AST_SELECT_STMT: return tree; /* with INTO */
    case AST_DECLARE_CURSOR_STMT: query = ((const AstDeclareCursorStmt *)tree)->query; break;
    case AST_EXPLAIN_STMT: query = ((const AstExplainStmt *)tree)->query; break;
    case AST_CREATE_TABLE_AS_STMT: query = create->object_kind != AST_OBJECT_MATVIEW ? create->query : NULL; break;
    default: break;
    }
    return query == NULL || tree_is_planned(query) ? query : tree_query(query);
}

/* ---- columns ---- */

Status text_columns(Ctx *cx, Arena *arena, const char *const *names, uint32_t n, const LogicalColumns **out)
{
    LogicalColumns *columns = ARENA_NEW(arena, LogicalColumns);
    LogicalColumn *v = ARENA_ARRAY(arena, LogicalColumn, n);
    if (columns == NULL || v == NULL) {
        return ctx_nomem(cx, n * sizeof *v);
    }
    for (uint32_t i = 0; i < n; i++) {
        v[i] = (LogicalColumn){.type = value_type_of(OID_TEXT), .name = arena_strdup(arena, names[i])};
        if (v[i].name == NULL) {
            return ctx_nomem(cx, strlen(names[i]));
        }
    }
    *columns = (LogicalColumns){v, n};
    *out = columns;
    return ST_OK;
}

Status command_columns(Session *s, const AstNode *tree, Arena *arena, const LogicalColumns **out)
{
    const CommandDef *c = command_of(s, tree);
    *out = NULL;
    return c->columns != NULL ? c->columns(s, tree, arena, out) : ST_OK;
}

/* ---- running ---- */

static Status not_supported(Session *s, const AstNode *tree)
{
    return err_set(&s->error, ST_FEATURE_NOT_SUPPORTED, "%s is not supported", tree_command(s, tree));
}

/* The kind of object that an ALTER or DROP statement names; false for all statements that are about one kind only. */
static bool object_kind_of(const AstNode *tree, AstObjectKind *out)
{
    const AstRenameStmt *renaming = (const AstRenameStmt *)tree;
    switch (tree->tag) {
    case AST_DROP_STMT: *out = ((const AstDropStmt *)tree)->kind; return true;
    case AST_ALTER_TABLE_STMT: *out = ((const AstAlterTableStmt *)tree)->object_kind; return true;
    case AST_ALTER_SCHEMA_STMT: *out = ((const AstAlterSchemaStmt *)tree)->kind; return true;
    case AST_ALTER_OWNER_STMT: *out = ((const AstAlterOwnerStmt *)tree)->kind; return true;
    case AST_RENAME_STMT:
        *out = renaming->kind == AST_OBJECT_COLUMN || renaming->kind == AST_OBJECT_ATTRIBUTE ? renaming->relation_kind
               : renaming->kind == AST_OBJECT_TABCONSTRAINT                                  ? AST_OBJECT_TABLE
               : renaming->kind == AST_OBJECT_DOMCONSTRAINT                                  ? AST_OBJECT_DOMAIN
                                                                                             : renaming->kind;
        return true;
    default: return false;
    }
}

/* What a definition is called before it has run. */
static const char *definition_name(Session *s, const AstNode *tree, char tag[static TAG_BYTES])
{
    AstObjectKind kind;
    if (!object_kind_of(tree, &kind)) {
        return tree_command(s, tree);
    }
    (void)snprintf(tag, TAG_BYTES, "%s %s", tree->tag == AST_DROP_STMT ? "DROP" : "ALTER", ast_object_name(kind));
    for (char *c = tag; *c != '\0'; c++) {
        *c = *c >= 'a' && *c <= 'z' ? (char)(*c - 'a' + 'A') : *c;
    }
    return tag;
}

/* Whatever ran in the frame may have changed what names mean, for this session now, for others when it commits. */
static Status end_definition(Session *s, Frame *frame, size_t unsettled, Status st)
{
    Block *b = &s->own->block;
    st = frame_pop(frame, capture_after_definition(s, unsettled, st));
    session_own_definitions_changed(s);
    b->defined = true;
    b->serial++;
    return st;
}

void session_check_plans_again(Session *s)
{
    s->own->block.serial++;
}

Status command_define_with(Session *s, Status (*run)(Session *s, void *arg), void *arg)
{
    Frame *frame;
    TRY(frame_push(s, &(FrameOptions){.defines = true}, &frame));
    const size_t unsettled = capture_before_definition(s);
    return end_definition(s, frame, unsettled, run(s, arg));
}

typedef struct Defining {
    Portal *portal;
    AstNode *tree;
    const PlanShower *shower;
} Defining;

static Status define_here(Session *s, void *arg)
{
    const Defining *d = arg;
    AstNode *tree = d->tree;
    const CommandDef *c = command_of(s, tree);
    Frame *frame;
    const bool runs_query = tree->tag == AST_CREATE_TABLE_AS_STMT || tree->tag == AST_SELECT_STMT;
    TRY(frame_push(s, &(FrameOptions){.defines = !runs_query}, &frame));
    catalog_record_reads(&s->view, NULL); /* until the frame ends */
    if (runs_query) {
        frame->variables = frame->parent->variables;
        frame->tables = frame->parent->tables;
    }
    const size_t unsettled = capture_before_definition(s);
    const Status st = d->shower != NULL ? create_as_run(s, d->portal, tree, d->shower) : c->run(s, d->portal, tree);
    return end_definition(s, frame, unsettled, st);
}

static Status define(Session *s, Portal *p, AstNode *tree, const char *name, const PlanShower *shower)
{
    return distribution(s)->define(s, name, tree, p->statement->text, define_here, &(Defining){p, tree, shower});
}

Status command_define(Session *s, Portal *p, AstNode *tree, const PlanShower *shower)
{
    const CommandDef *c = command_of(s, tree);
    EventRun *events = NULL;
    char room[TAG_BYTES];
    const char *name = definition_name(s, tree, room);
    if ((c->flags & COMMAND_READS) == 0) {
        TRY(block_may_write(s, name));
    }
    if (c->run == NULL) {
        return not_supported(s, tree);
    }
    TRY(replica_refuse(s, name));
    TRY(replica_await_settled(s));
    TRY(session_prepare(s));
    TRY(block_statement(s, p));
    Status st = event_triggers_begin(s, tree, name, &events);
    st = st == ST_OK ? define(s, p, tree, name, shower) : st;
    return events != NULL ? event_triggers_end(events, st) : st;
}

Status command_run(Session *s, Portal *p)
{
    AstNode *tree = p->statement->tree;
    const CommandDef *c = command_of(s, tree);
    const char *tag = tree_command(s, tree);
    const size_t tag_len = strnlen(tag, sizeof p->tag - 1);
    memcpy(p->tag, tag, tag_len); /* a format would cost as much as BEGIN itself */
    p->tag[tag_len] = '\0';
    block_begin(s);
    expr_note_effect();
    if ((c->flags & COMMAND_DEFINES) != 0) {
        return command_define(s, p, tree, NULL);
    }
    return c->run != NULL ? c->run(s, p, tree) : not_supported(s, tree);
}
