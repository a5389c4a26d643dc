/*
 * session/reuse.c: the reset of a pooled session.
 */
#include "session/reuse.h"

#include "session/core.h"
#include "session/engine/part.h"
#include "txn/next.h"

uint64_t engine_definitions(Engine *e)
{
    return atomic_load_explicit(&e->definitions, memory_order_acquire); /* acquire: the changes are seen */
}

uint64_t session_settings_serial(const Session *s)
{
    return settings_serial(s->settings);
}

static bool is_between_batches(const Session *s)
{
    const SessionPrivate *own = s->own;
    return s->txn == NULL && !own->block.begun && own->block.state == BLOCK_NONE && own->simple.text == NULL &&
           !own->request.underway && !own->request.undo_is_due && !own->guard.failed;
}

static bool holds_nothing(const Session *s)
{
    const SessionPrivate *own = s->own;
    return !own->temp.used && own->notify == NULL && own->portals.all == NULL && own->statements.named.map.count == 0 &&
           !txn_home_has_locks(own->block.last_txn) && !parts_hold_session(s);
}

bool session_reset(Session *s, const SessionMark *mark)
{
    SessionNotice notice;
    if (!is_between_batches(s) || !holds_nothing(s) || interrupts_pending(s) ||
        settings_serial(s->settings) != mark->settings || engine_definitions(s->engine) != mark->definitions) {
        return false;
    }
    while (session_next_notice(s, &notice)) {
    }
    session_close_statement(s, "");
    if (s->sys.sequences.values.count > 0) {
        u64map_clear(&s->sys.sequences.values);
    }
    s->sys.sequences.last = 0;
    s->sys.random = (SysRandom){0};
    return true;
}

static Status name_type(Session *s, Oid type, StrBuf *out)
{
    if (s->txn == NULL) { /* a held cursor outlives its transaction */
        TRY(session_prepare(s));
    }
    return catalog_format_type(&s->cx, &s->view, type, -1, out);
}

Status session_type_name(Session *s, const ValueType *type, StrBuf *out)
{
    const Oid oid = type_declared(type);
    if (oid < OID_FIRST_NORMAL && type_by_oid(oid) != NULL) {
        type_format(oid, -1, out);
        return ST_OK;
    }
    return SESSION_GUARDED(s, name_type(s, oid, out));
}

bool portal_is_commit(const Portal *p)
{
    const AstNode *tree = p->statement != NULL ? p->statement->tree : NULL;
    if (tree == NULL || tree->tag != AST_TRANSACTION_STMT) {
        return false;
    }
    const AstTransactionKind kind = ((const AstTransactionStmt *)tree)->kind;
    return kind == AST_TRANS_COMMIT || kind == AST_TRANS_PREPARE;
}
