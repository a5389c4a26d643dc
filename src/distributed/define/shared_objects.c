/*
 * distributed/define/shared_objects.c: see shared_objects.h.
 */
#include "distributed/define/shared_objects.h"

#include "distributed/databases/databases.h"
#include "distributed/define/request.h"
#include "distributed/link/wire.h"
#include "session/cluster/distribution.h"
#include "txn/distributed.h"

/* ---- which statements ---- */

static DefinitionScope scope_of_kind(AstObjectKind kind)
{
    const bool is_shared = kind == AST_OBJECT_DATABASE || kind == AST_OBJECT_ROLE || kind == AST_OBJECT_TABLESPACE ||
                           kind == AST_OBJECT_PARAMETER_ACL;
    return is_shared ? DEFINES_SHARED : DEFINES_IN_DATABASE;
}

static bool must_stand_alone(const AstNode *tree)
{
    return tree->tag == AST_CREATE_DATABASE_STMT || tree->tag == AST_DROP_DATABASE_STMT ||
           tree->tag == AST_CREATE_TABLESPACE_STMT || tree->tag == AST_DROP_TABLESPACE_STMT;
}

DefinitionScope definition_scope(const AstNode *tree)
{
    switch (tree->tag) {
    case AST_ALTER_DATABASE_REFRESH_STMT:
    case AST_ALTER_DATABASE_SET_STMT:
    case AST_ALTER_DATABASE_STMT:
    case AST_ALTER_ROLE_SET_STMT:
    case AST_ALTER_ROLE_STMT:
    case AST_ALTER_TABLESPACE_STMT:
    case AST_CREATE_ROLE_STMT:
    case AST_DROP_ROLE_STMT:
    case AST_GRANT_ROLE_STMT: return DEFINES_SHARED;
    case AST_DROP_OWNED_STMT:
    case AST_REASSIGN_OWNED_STMT: return DEFINES_BOTH;
    case AST_ALTER_OWNER_STMT: return scope_of_kind(((const AstAlterOwnerStmt *)tree)->kind);
    case AST_COMMENT_STMT: return scope_of_kind(((const AstCommentStmt *)tree)->kind);
    case AST_GRANT_STMT: return scope_of_kind(((const AstGrantStmt *)tree)->object_kind);
    case AST_RENAME_STMT: return scope_of_kind(((const AstRenameStmt *)tree)->kind);
    case AST_SEC_LABEL_STMT: return scope_of_kind(((const AstSecLabelStmt *)tree)->kind);
    default: return must_stand_alone(tree) ? DEFINES_SHARED : DEFINES_IN_DATABASE;
    }
}

/* ---- running with a tape ---- */

/* What the statement has done in one group, as definition_record answers it. */
typedef struct GroupRun {
    GroupList members;
    uint64_t digest, shared_digest;
    Str choices;
} GroupRun;

static Status read_record(Ctx *cx, Str record, GroupRun *out_run)
{
    WireReader r = {.left = record};
    const uint32_t n = wire_take_u32(&r);
    TRY(wire_check(cx, &r, n <= GROUPS_MAX));
    out_run->members = (GroupList){0};
    for (uint32_t i = 0; i < n; i++) {
        group_list_add(&out_run->members, wire_take_u32(&r));
    }
    out_run->digest = wire_take_u64(&r);
    out_run->shared_digest = wire_take_u64(&r);
    out_run->choices = wire_take_rest(&r);
    return wire_check(cx, &r, true);
}

/* The definition has no other groups, so whatever the statement tries to send goes nowhere. */
static Status run_recording(Session *s, DefinitionWork *run, void *arg, StrBuf *out_record)
{
    Definition definition = {.session = s, .outer = s->view.oid_tape};
    strbuf_init(&definition.tape.recorded, &s->budget);
    s->view.oid_tape = &definition.tape;
    const Status st = run(s, arg);
    s->view.oid_tape = definition.outer;
    wire_put_u64(out_record, definition.tape.digest);
    wire_put_u64(out_record, definition.tape.shared_digest);
    strbuf_append(out_record, definition.tape.recorded.p, definition.tape.recorded.len);
    strbuf_done(&definition.tape.recorded);
    return st;
}

static Status run_replaying(Session *s, DefinitionWork *run, void *arg, const GroupRun *home)
{
    OidTape tape = {.replays = true, .left = home->choices}, *outer = s->view.oid_tape;
    s->view.oid_tape = &tape;
    const Status st = run(s, arg);
    s->view.oid_tape = outer;
    TRY(st);
    return tape.left.len == 0 && tape.digest == home->digest ? ST_OK : tape_diverged(&s->cx);
}

Status definition_record(Session *s, DefinitionWork *run, void *arg, StrBuf *answer)
{
    GroupList members;
    TRY(catalog_lock_members(&s->cx, &s->view, false));
    TRY(catalog_member_groups(&s->cx, &s->view, &members));
    wire_put_u32(answer, members.n);
    for (uint32_t i = 0; i < members.n; i++) {
        wire_put_u32(answer, members.v[i]);
    }
    TRY(run_recording(s, run, arg, answer));
    return answer->failed ? ctx_nomem(&s->cx, answer->len) : ST_OK;
}

/* ---- the client's session ---- */

typedef struct SharedDefinition {
    Session *session;
    DefinitionScope scope;
    uint32_t step; /* 0: `body` is the text of a statement */
    Str body;
    DefinitionWork *run;
    void *arg;
    StrBuf record; /* what definition_record has answered in the home group */
    GroupRun home; /* the same, decoded */
} SharedDefinition;

static DefineRequest request_to_record(const SharedDefinition *d)
{
    return (DefineRequest){{.kind = d->step != 0 ? DEFINE_RECORD_STEP : DEFINE_RECORD, .step = d->step}, d->body, {0}};
}

static DefineRequest request_to_replay(const SharedDefinition *d)
{
    const DefineHeader header = {
        .kind = d->step != 0 ? DEFINE_STEP : DEFINE_TEXT, .step = d->step, .digest = d->home.digest};
    return (DefineRequest){header, d->body, d->home.choices};
}

static Status keep_record(void *definition, GroupId group, Str answer)
{
    SharedDefinition *d = definition;
    ASSERT(group == GROUP_HOME);
    strbuf_append(&d->record, answer.p, answer.len);
    return d->record.failed ? ctx_nomem(&d->session->cx, answer.len) : ST_OK;
}

static Status run_in_home(SharedDefinition *d)
{
    Session *s = d->session;
    const DefineRequest request = request_to_record(d);
    return session_group(s) == GROUP_HOME
               ? definition_record(s, d->run, d->arg, &d->record)
               : definition_call(s, &(GroupList){1, {GROUP_HOME}}, CALL_WRITES, &request, keep_record, d);
}

/* CallAnswer. Another transaction may have committed since the home group has looked for the role's objects. */
static Status compare_shared_rows(void *definition, GroupId group, Str record)
{
    const SharedDefinition *d = definition;
    GroupRun run;
    ASSERT(group != GROUP_HOME);
    TRY(read_record(&d->session->cx, record, &run));
    return run.shared_digest == d->home.shared_digest ? ST_OK : tape_diverged(&d->session->cx);
}

static Status record_and_compare(SharedDefinition *d)
{
    Session *s = d->session;
    StrBuf record;
    strbuf_init(&record, &s->budget);
    Status st = definition_record(s, d->run, d->arg, &record);
    if (st == ST_OK) {
        st = compare_shared_rows(d, session_group(s), strbuf_str(&record));
    }
    strbuf_done(&record);
    return st;
}

/* The home group may have seen the commit of a definition whose part in this group has yet to end. */
static Status run_after_home(SharedDefinition *d)
{
    Session *s = d->session;
    TRY(txn_await_definitions(&s->cx, s->engine->txns));
    return d->scope == DEFINES_SHARED ? run_replaying(s, d->run, d->arg, &d->home) : record_and_compare(d);
}

static Status run_in_others(SharedDefinition *d, const GroupList *others)
{
    const bool replays = d->scope == DEFINES_SHARED;
    const DefineRequest request = replays ? request_to_replay(d) : request_to_record(d);
    return definition_call(d->session, others, CALL_WRITES, &request, replays ? NULL : compare_shared_rows, d);
}

static Status run_everywhere(SharedDefinition *d)
{
    Session *s = d->session;
    TRY(run_in_home(d));
    TRY(read_record(&s->cx, strbuf_str(&d->record), &d->home));
    if (session_group(s) != GROUP_HOME) {
        TRY(run_after_home(d));
    }
    GroupList others = d->home.members;
    group_list_remove(&others, GROUP_HOME);
    group_list_remove(&others, session_group(s));
    return others.n > 0 ? run_in_others(d, &others) : ST_OK;
}

static Status run_with_record(SharedDefinition *d)
{
    ASSERT(d->scope != DEFINES_IN_DATABASE && !session_is_participant(d->session));
    strbuf_init(&d->record, &d->session->budget);
    const Status st = run_everywhere(d);
    strbuf_done(&d->record);
    return st;
}

Status definition_run_shared(Session *s, const char *name, const AstNode *tree, Str text, DefinitionWork *run,
                             void *arg)
{
    if (must_stand_alone(tree)) { /* A participant cannot tell. */
        TRY(session_prevent_block(s, name));
    }
    return run_with_record(
        &(SharedDefinition){.session = s, .scope = definition_scope(tree), .body = text, .run = run, .arg = arg});
}

/* ---- stand-ins, and DROP ROLE ---- */

static Status run_step_here(Session *s, void *definition)
{
    const SharedDefinition *d = definition;
    return s->engine->ddl->run_step(s, d->step, (const uint32_t *)d->body.p,
                                    (uint32_t)(d->body.len / sizeof(uint32_t)));
}

static Status define_by_step(Session *s, void *definition)
{
    return command_define_with(s, run_step_here, definition);
}

Status definition_create_stand_in(Session *s, const uint32_t *args, uint32_t n_args)
{
    SharedDefinition d = {.session = s,
                          .scope = DEFINES_SHARED,
                          .step = SHARED_STEP_STAND_IN,
                          .body = {(const char *)args, n_args * sizeof *args},
                          .run = define_by_step};
    d.arg = &d;
    return run_with_record(&d);
}

static Status prepare_to_drop(Session *s, const CatObject *role)
{
    SharedDefinition check = {.step = SHARED_STEP_CHECK_DROP, .body = {(const char *)&role->oid, sizeof role->oid}};
    bool is_author = false;
    TRY(define_by_step(s, &check));
    TRY(databases_have_author(s, str_from(role->name), &is_author));
    return is_author ? definition_create_stand_in(s, &role->oid, 1) : ST_OK;
}

Status definition_before_drop_role(Session *s, const AstDropRoleStmt *statement)
{
    bool has_placed = false;
    if (s->engine->links != NULL && session_owns_database(s) && !session_is_participant(s)) {
        TRY(catalog_has_placed_databases(&s->cx, &s->view, &has_placed));
    }
    if (!has_placed) {
        return ST_OK;
    }
    TRY(txn_await_definitions(&s->cx, s->engine->txns));
    for (uint32_t i = 0; i < statement->roles.count; i++) {
        const AstRoleSpec *spec = AST_CAST(statement->roles.items[i], RoleSpec, ROLE_SPEC);
        CatObject role = {0};
        if (spec->kind == AST_ROLE_NAME) {
            TRY(catalog_object_named(&s->cx, &s->view, CAT_ROLE, 0, spec->name, &role));
        }
        if (role.oid >= OID_FIRST_NORMAL) {
            TRY(prepare_to_drop(s, &role));
        } else if (role.oid != 0 || !statement->missing_ok) {
            break; /* The statement itself fails at this role. */
        }
    }
    return ST_OK;
}
