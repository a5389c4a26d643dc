/*
 * session/access/authors.c: see authors.h.
 *
 * Lowering changes the top frame instead of pushing one, because it means nothing for snapshots, memory or the
 * transaction, which a lowered procedure may end.
 */
#include "session/access/authors.h"

#include "bind/derive/walk.h"
#include "bind/routine/caller_rights.h"
#include "catalog/rights/policy.h"
#include "catalog/rights/role_rights.h"
#include "session/access/caller.h"
#include "session/access/code_privileges.h"
#include "session/access/restoring.h"
#include "session/routine/routine_int.h"

/* They decide what the text of a later statement means, or that it is part of a restore. */
static const SettingId CONFINED_SETTINGS[] = {SETTING_search_path, SETTING_standard_conforming_strings,
                                              SETTING_backslash_quote, SETTING_client_encoding,
                                              SETTING_check_function_bodies};

Status authors_is_protected(Session *s, Oid role, bool *out_is)
{
    U64Map *known = &s->own->routines.is_protected;
    RoleStanding standing;
    uint64_t found = 0;
    routines_forget_if_stale(s);
    if (u64map_get(known, role, &found)) {
        *out_is = found != 0;
        return ST_OK;
    }
    CatReadSet *outer = session_record_reads(s);
    const Status st = catalog_role_standing(&s->cx, &s->view, role, &standing);
    catalog_record_reads(&s->view, outer);
    TRY(st);
    *out_is = standing.is_protected;
    return u64map_put(known, role, standing.is_protected) ? ST_OK : ctx_nomem(&s->cx, sizeof found);
}

/* Finds the author of `table`, or if that is NULL what has become of the author *io_author. The answer is cached. */
static Status find_author(Session *s, const CatRelation *table, Oid *io_author)
{
    U64Map *known = &s->own->routines.authors;
    const uint64_t key = (uint64_t)(table != NULL ? table->oid : 0) << 32 | *io_author;
    uint64_t found = 0;
    routines_forget_if_stale(s);
    if (u64map_get(known, key, &found)) {
        *io_author = (Oid)found;
        return ST_OK;
    }
    CatReadSet *outer = session_record_reads(s);
    catalog_note_relation_read(&s->view, table != NULL ? table->oid : 0);
    const Status st = table != NULL ? catalog_relation_author(&s->cx, &s->view, table, io_author)
                                    : catalog_current_author(&s->cx, &s->view, io_author);
    catalog_record_reads(&s->view, outer);
    TRY(st);
    return u64map_put(known, key, *io_author) ? ST_OK : ctx_nomem(&s->cx, sizeof found);
}

Status authors_of_table(Session *s, const CatRelation *table, Oid *out_author)
{
    *out_author = table->owner;
    return find_author(s, table, out_author);
}

Status authors_refresh(Session *s, Oid *io_author)
{
    return find_author(s, NULL, io_author);
}

/* ---- what restricted and lowered code may do ---- */

static Status refuse(Session *s, Oid author, const char *what, const char *name)
{
    CatObject role;
    TRY(catalog_object(&s->cx, &s->view, CAT_ROLE, author, &role));
    const Status st =
        err_set(&s->error, ST_INSUFFICIENT_PRIVILEGE, "permission denied for %s %s under code_privileges", what, name);
    err_detail(&s->error, "Role \"%s\" can write the code that asks for it, and role \"%s\" is protected.", role.name,
               s->own->names.role_name);
    err_hint(&s->error, "Make \"%s\" a member of \"%s\", so that the code runs as its author.", s->own->names.role_name,
             role.name);
    return authorship_explain(&s->error, st);
}

/*
 * A function cannot ask for the rights of two roles. So only those run that report on the server or change the session,
 * and those of sequences, for which routine/marked.c asks the author.
 */
static bool may_run_restricted(const Session *s, const FnRow *fn)
{
    const uint32_t properties = fn_properties(&s->engine->registry, fn);
    return (properties & FN_RUNS_RESTRICTED) || (fn->volatility != 'v' && !(properties & FN_ASKS_PRIVILEGES));
}

static bool is_command_for_restricted(const AstNode *tree)
{
    switch (tree->tag) {
    case AST_CALL_STMT:
    case AST_CLOSE_PORTAL_STMT:
    case AST_CONSTRAINTS_SET_STMT:
    case AST_DECLARE_CURSOR_STMT:
    case AST_DO_STMT:
    case AST_FETCH_STMT:
    case AST_LOCK_STMT:
    case AST_NOTIFY_STMT:
    case AST_VARIABLE_SET_STMT:
    case AST_VARIABLE_SHOW_STMT: return true;
    default: return false;
    }
}

Status authors_admit(Session *s, const AstNode *tree, bool is_planned)
{
    const Frame *f = s->own->frame;
    TRY(is_planned ? ST_OK : restoring_refuse(s, tree_command(s, tree)));
    if (LIKELY(!f->is_lowered)) {
        return ST_OK;
    }
    if (tree->tag == AST_PREPARE_STMT || tree->tag == AST_DEALLOCATE_STMT || tree->tag == AST_DISCARD_STMT ||
        (tree->tag == AST_VARIABLE_SET_STMT && ((const AstVariableSetStmt *)tree)->kind == AST_SET_RESET_ALL)) {
        return err_set(&s->error, ST_INSUFFICIENT_PRIVILEGE,
                       "cannot execute %s in code that a protected role runs for another role", tree_command(s, tree));
    }
    if (is_planned || is_command_for_restricted(tree)) {
        return ST_OK;
    }
    s->own->temp.is_suspect = true;
    return f->author == 0 ? ST_OK : refuse(s, f->author, "command", tree_command(s, tree));
}

Oid authors_lowered_for(const Session *s)
{
    const Frame *f = s->own->frame;
    if (LIKELY(!f->is_lowered)) {
        return 0;
    }
    while (f->starter == 0 && f->parent != NULL && f->parent->is_lowered) {
        f = f->parent;
    }
    return f->author != 0 ? f->author : f->user;
}

static bool suspects_temporaries(const Session *s)
{
    return s->own->temp.is_suspect;
}

const Lowering AUTHORS_LOWERING = {authors_lowered_for, suspects_temporaries, caller_context, caller_check_name};

/* What a query can tell beyond the contents of its tables. */
typedef struct Telling {
    const Registry *registry;
    Oid author;
    bool uses_rights;
    int64_t n_values; /* parameters and variables that are not just compared */
} Telling;

static ExprVisit note_telling(void *arg, const Expr *e)
{
    Telling *t = arg;
    const bool aggregates = e->kind == EXPR_AGGREGATE || e->kind == EXPR_WINDOW;
    const bool compares = e->kind == EXPR_DISTINCT || e->kind == EXPR_ANY_ALL ||
                          (e->kind == EXPR_CALL && e->op == EXPR_FORM_OPERATOR && e->type.oid == OID_BOOL);
    const bool calls = compares || e->kind == EXPR_CALL || e->kind == EXPR_SET || e->kind == EXPR_NULLIF;
    const FnRow *fn = aggregates ? e->u.aggregate->fn : calls ? e->u.call->call.fn : NULL;
    const UserFn *u = fn != NULL ? user_fn(fn) : NULL;
    const bool is_authored = u != NULL && (aggregates || user_fn_has_body(u));
    t->uses_rights |= is_authored ? u->owner != t->author : fn != NULL && fn_uses_caller_rights(t->registry, fn);
    t->n_values += e->kind == EXPR_PARAM;
    for (uint32_t i = 0; compares && i < e->nargs; i++) {
        t->n_values -= e->args[i]->kind == EXPR_PARAM;
    }
    return EXPR_DESCEND;
}

/*
 * Checks that `author` could have run a query that was bound with its opener's privileges. Returns 42501, perhaps
 * without a message, if it needs any that the author lacks.
 */
static Status could_run(Session *s, const LogicalStatement *l, Oid author)
{
    Telling telling = {&s->engine->registry, author, l->reads_source || l->changes || l->secured != NULL, 0};
    const Oid role = s->view.role;
    TRY(logical_walk_exprs(l->query, note_telling, &telling, &s->error));
    bool is_refused = telling.uses_rights || telling.n_values > 0;
    for (uint32_t i = 0; i < l->n_relations && !is_refused; i++) {
        const CatRelation *rel = l->relations[i];
        s->view.role = author;
        const Status st = l->wanted[i] != 0 ? catalog_may_use_columns(&s->cx, &s->view, rel, l->wanted[i], l->uses,
                                                                      l->n_uses, l->as[i])
                                            : ST_OK;
        s->view.role = role;
        TRY(st);
        TRY(catalog_row_security(&s->cx, &s->view, rel, author, &is_refused));
        is_refused |= rel->oid < OID_FIRST_NORMAL; /* what a system view shows depends on its reader */
    }
    return is_refused ? ST_INSUFFICIENT_PRIVILEGE : ST_OK;
}

Status authors_admit_cursor(Session *s, const Portal *cursor)
{
    const Oid author = authors_lowered_for(s);
    const Plan *plan = cursor->plan;
    if (LIKELY(author == 0 || author == cursor->opened_for) || (plan != NULL && plan->key.names.role == author)) {
        return ST_OK;
    }
    Status st = plan != NULL ? could_run(s, plan->logical, author) : ST_INSUFFICIENT_PRIVILEGE;
    if (st == ST_INSUFFICIENT_PRIVILEGE) {
        err_clear(&s->error);
        st = err_set(&s->error, st, "permission denied for cursor \"%s\"", cursor->named.name);
        err_detail(&s->error, "Another role has opened it, and this code's author could not run its query.");
    }
    return st;
}

bool authors_confine_setting(const Session *s, SettingId id)
{
    for (size_t i = 0; s->own->frame->is_lowered && i < ARRAY_LEN(CONFINED_SETTINGS); i++) {
        if (CONFINED_SETTINGS[i] == id) {
            return true;
        }
    }
    return false;
}

bool authors_run_for_restore(const Session *s)
{
    const Frame *f = s->own->frame;
    return f->restores && (f->is_lowered || f->confined);
}

/* ---- lowering ---- */

/* What lowering changes, and what tells how much there is to put back. */
typedef struct Before {
    Oid user, author, starter, caller;
    bool is_lowered;
    Oid role;
    bool superuser, names_were_old, had_own_path;
    CatView view;
    uint64_t rights_serial, transactions;
    size_t settings_mark;
} Before;

static void end_settings(Session *s, const Before *before)
{
    const size_t mark = s->own->block.n_ended == before->transactions ? before->settings_mark : 0;
    if (settings_mark(s->settings) <= mark) {
        return;
    }
    for (size_t i = 0; i < ARRAY_LEN(CONFINED_SETTINGS); i++) {
        setting_end_local(s->settings, str_from(setting_defs[CONFINED_SETTINGS[i]].name), mark);
    }
    facts_from_settings(s);
}

/*
 * Restores the role and search path of the catalog view after lowered code, and returns `st` or its own failure. Most
 * built-in functions run no statement, and then role and path have not been looked up for the author.
 */
static Status restore_names(Session *s, const Before *before, uint64_t settings, Status st)
{
    SessionPrivate *own = s->own;
    const bool are_same = own->names.rights_serial == before->rights_serial && settings_serial(s->settings) == settings;
    own->names.are_old = !are_same || before->names_were_old;
    if (st == ST_OK && !are_same) {
        return routine_restore_names(s, &before->view, before->had_own_path);
    }
    s->view.role = before->view.role;
    return st;
}

/* An unknown function or type may be in a schema that the author cannot search. */
static Status explain(Session *s, Status st)
{
    return st == ST_INSUFFICIENT_PRIVILEGE || st == ST_UNDEFINED_FUNCTION || st == ST_UNDEFINED_OBJECT
               ? authorship_explain(&s->error, st)
               : st;
}

/*
 * Calls `work` as the author if `becomes_author`, and otherwise restricted to what the author may also do. Afterwards
 * it restores the role, the confined settings and the search path.
 */
static Status run_lowered(Session *s, Oid author, bool becomes_author, Status (*work)(void *arg), void *arg)
{
    SessionPrivate *own = s->own;
    Frame *f = own->frame;
    const uint64_t settings = settings_serial(s->settings);
    const Before before = {.user = f->user,
                           .author = f->author,
                           .starter = f->starter,
                           .caller = f->caller,
                           .is_lowered = f->is_lowered,
                           .role = s->role,
                           .superuser = s->superuser,
                           .names_were_old = own->names.are_old,
                           .had_own_path = s->view.path == own->names.path.v,
                           .view = s->view,
                           .rights_serial = own->names.rights_serial,
                           .transactions = own->block.n_ended,
                           .settings_mark = settings_mark(s->settings)};
    f->user = becomes_author ? author : s->role;
    f->author = becomes_author ? 0 : author;
    if (f->starter == 0) {
        f->starter = s->role;
    }
    f->is_lowered = true;
    if (becomes_author) {
        if (f->caller == 0) {
            f->caller = s->view.role;
        }
        s->view.role =
            s->view.role == s->role ? author : s->view.role; /* else the lower owner of a foreign key's table */
        s->role = s->sys.role = author;
        s->superuser = false;
        own->names.are_old = true;
    }
    const Status st = explain(s, work(arg));
    f->caller = before.caller;
    f->user = before.user;
    f->author = before.author;
    f->starter = before.starter;
    f->is_lowered = before.is_lowered;
    s->role = s->sys.role = before.role;
    s->superuser = before.superuser;
    end_settings(s, &before);
    return restore_names(s, &before, settings, st);
}

static Status may_become(Session *s, Oid author, bool *out_may)
{
    *out_may = s->superuser;
    TRY(*out_may ? ST_OK : catalog_is_member(&s->cx, &s->view, s->role, author, CAT_MEMBER, out_may));
    return *out_may ? ST_OK : catalog_acts_for(&s->cx, &s->view, s->role, author, out_may);
}

static Status run_for_lower(Session *s, const AuthoredCode *code, Oid author, Status (*work)(void *arg), void *arg)
{
    const Oid restricted_by = s->own->frame->author;
    bool lends = false, becomes_author = code->is_cursor;
    TRY(authors_is_protected(s, s->role, &lends));
    if (!lends) {
        return work(arg);
    }
    /* Restricted code stays so. It would gain the rights of another author by calling that one's code. */
    TRY(becomes_author || restricted_by != 0 ? ST_OK : may_become(s, author, &becomes_author));
    author = becomes_author || restricted_by == 0 ? author : restricted_by;
    if (!becomes_author && code->built_in != NULL && !may_run_restricted(s, code->built_in)) {
        return refuse(s, author, "function", code->built_in->name);
    }
    return run_lowered(s, author, becomes_author, work, arg);
}

Status authors_run(Session *s, const AuthoredCode *code, Status (*work)(void *arg), void *arg)
{
    const Oid lender = s->view.role; /* the action of a foreign key has the rights of the table's owner */
    bool is_protected = false;
    if (LIKELY(code->author == 0 || !(code->is_binding || code_privileges_are_authors(s)) ||
               (code->author == s->role && lender == s->role && code->built_in == NULL))) {
        return work(arg);
    }
    Oid author = code->author;
    TRY(authors_refresh(s, &author));
    TRY(authors_is_protected(s, author, &is_protected));
    if (is_protected && code->built_in == NULL) {
        return work(arg);
    }
    if (is_protected) {
        author = ROLE_ADMINISTRATOR;
    }
    bool lender_is_protected = false;
    TRY(lender != s->role ? authors_is_protected(s, lender, &lender_is_protected) : ST_OK);
    s->view.role = lender_is_protected ? s->role : lender;
    Frame *f = s->own->frame;
    const Oid caller = f->caller;
    f->caller = lender_is_protected ? lender : caller;
    const Status st = run_for_lower(s, code, author, work, arg);
    f->caller = caller;
    if (lender_is_protected) {
        s->view.role = lender;
    }
    return lender_is_protected ? explain(s, st) : st;
}
