/*
 * ddl/role/role_password.c: the verifiers of a new password, and the tokens that a change of their role ends.
 *
 * A clear password is turned into a record at once and gets into no text, error or log from here.
 */
#include "ddl/role/role_password.h"

#include "auth/password.h"
#include "base/try.h"
#include "catalog/shard/oid_tape.h"
#include "session/auth/credentials.h"
#include "types/text/database_bytes.h"

static Status make_record(Ddl *d, Str given, StrBuf *out)
{
    const PasswordVerifiers which = (PasswordVerifiers)setting_i64(d->s->settings, SETTING_password_verifiers);
    HashGate *gate = engine_hash_gate(d->s->engine);
    TRY(text_to_database_bytes(d->cx, d->s->facts.database_encoding, d->cx->arena, &given)); /* as PostgreSQL */
    TRY(hash_gate_enter(gate, d->cx));
    const Status st = password_make_with(which, given, d->cx->budget, out, d->cx->err);
    hash_gate_leave(gate, d->cx);
    return st;
}

Status role_make_password(Ddl *d, const AstDefElem *option, RolePassword *out_password)
{
    StrBuf record;
    *out_password = (RolePassword){STR_LIT(""), STR_LIT("")};
    if (option->arg == NULL) {
        return ST_OK;
    }
    const Str given = AST_CAST(option->arg, String, STRING)->text;
    if (given.len == 0) {
        session_notice(d->s, "NOTICE", ST_OK, NULL, "empty string is not a valid password, clearing password");
        return ST_OK;
    }
    strbuf_init(&record, d->cx->budget);
    Status st = tape_replays(d->v) ? ST_OK : make_record(d, given, &record);
    Str kept = {st == ST_OK ? arena_strndup(d->cx->arena, record.p, record.len) : NULL, record.len};
    if (st == ST_OK) { /* all groups have the same salt */
        st = kept.p != NULL ? tape_agree_text(d->cx, d->v, &kept) : ctx_nomem(d->cx, record.len);
    }
    if (st == ST_OK) {
        password_split(kept, &out_password->shown, &out_password->hidden);
    }
    auth_wipe(record.p, record.len);
    strbuf_done(&record);
    return st;
}

static Status revoke_tokens(Ddl *d, Oid role)
{
    session_note_revocation(d->s);
    return catalog_revoke_tokens_of(d->cx, d->v, role);
}

static bool can_hold_tokens(const HeapValue *row)
{
    const CatAccount account = catalog_account_of(row);
    return account.may_login && account.valid_until_us > os_wall_us();
}

/* The tokens of a role that was locked out must not come back when it is let in again. */
Status role_credentials_altered(Ddl *d, const HeapValue *old_row, const HeapValue *new_row,
                                const RolePassword *new_password)
{
    const Oid role = cat_get_oid(&old_row[pg_authid_oid]);
    if (new_password != NULL) {
        TRY(catalog_set_argon2id(d->cx, d->v, role, new_password->hidden));
    }
    const bool ends_tokens = new_password != NULL || can_hold_tokens(old_row) != can_hold_tokens(new_row);
    return ends_tokens ? revoke_tokens(d, role) : ST_OK;
}

Status role_credentials_drop(Ddl *d, Oid role)
{
    TRY(catalog_set_argon2id(d->cx, d->v, role, STR_LIT("")));
    return revoke_tokens(d, role);
}
