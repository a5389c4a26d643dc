/*
 * sysinfo/large_object.c: the functions lo_* on large objects, and their privileges.
 *
 * lo_import and lo_export are not implemented.
 */
#include "catalog/objects/large_object.h"

#include <inttypes.h>

#include "base/minmax.h"
#include "catalog/rights/authorship.h"
#include "catalog/rights/role_rights.h"
#include "catalog/shard/whole.h"
#include "sysinfo/sysinfo_int.h"

enum { MODE_WRITE = 0x20000, MODE_READ = 0x40000 }; /* INV_WRITE and INV_READ of libpq */
enum { FROM_START, FROM_OFFSET, FROM_END };

/* ---- rights ---- */

static Status may_write(SysRow *r, const char *function)
{
    TRY(whole_require_owner(r->cx, r->view, "a large object"));
    return r->session->read_only != NULL && *r->session->read_only
               ? err_set(r->cx->err, ST_READ_ONLY_SQL_TRANSACTION, "cannot execute %s in a read-only transaction",
                         function)
               : ST_OK;
}

/* Fails with 42501 unless lo_compat_privileges is on. */
static Status deny(SysRow *r, const char *words, Oid oid)
{
    StrBuf value;
    bool found = false;
    strbuf_init(&value, r->cx->budget);
    const Status st = r->session->setting(r->session->arg, r->cx, STR_LIT("lo_compat_privileges"), &value, &found);
    const bool unchecked = st == ST_OK && found && str_eq((Str){value.p, value.len}, STR_LIT("on"));
    strbuf_done(&value);
    return st != ST_OK || unchecked ? st
                                    : err_set(r->cx->err, ST_INSUFFICIENT_PRIVILEGE, "%s large object %u", words, oid);
}

static Status open_checked(SysRow *r, Oid oid, bool writes, LargeObject *out_object)
{
    const AclMode want = writes ? ACL_SELECT | ACL_UPDATE : ACL_SELECT;
    AclMode allowed = 0;
    CatRow row;
    TRY(large_object_open(r->cx, r->view, oid, writes, out_object, &row));
    const CatSecured secured = {'L', oid, cat_get_oid(&row.values[pg_largeobject_metadata_lomowner]),
                                &row.values[pg_largeobject_metadata_lomacl]};
    Status st = catalog_rights(r->cx, r->view, &secured, r->view->role, want, &allowed, NULL);
    st = st == ST_OK && allowed != want ? deny(r, "permission denied for", oid) : st;
    if (st != ST_OK) {
        large_object_close(r->view, out_object);
    }
    return st;
}

/* ---- objects ---- */

/* The lock keeps the owner from being dropped. */
static Status create(SysRow *r, const char *function, Oid oid)
{
    const LockTag owner = lock_tag_object(0, cat_table_defs[CAT_pg_authid].oid, r->view->role);
    TRY(may_write(r, function));
    TRY(lock_acquire(r->cx, txn_lock_owner(r->view->txn), &owner, LOCK_ACCESS_SHARE, LOCK_WAIT, -1));
    r->value.oid = oid;
    return large_object_create(r->cx, r->view, &r->value.oid);
}

SYS_FN(lo_create)
{
    return create(r, "lo_create()", sys_oid(r, 0));
}

SYS_FN(lo_creat)
{
    return create(r, "lo_creat()", 0);
}

SYS_FN(lo_from_bytea)
{
    TRY(create(r, "lo_from_bytea()", sys_oid(r, 0)));
    return large_object_write(r->cx, r->view, &(LargeObject){.oid = r->value.oid}, sys_str(r, 1));
}

static Status must_own(SysRow *r, Oid oid)
{
    CatRow row;
    bool owns = false;
    TRY(sys_find(r, pg_largeobject_metadata_oid_index, oid, &row));
    if (row.values == NULL) {
        return err_set(r->cx->err, ST_UNDEFINED_OBJECT, "large object %u does not exist", oid);
    }
    const Oid owner = cat_get_oid(&row.values[pg_largeobject_metadata_lomowner]);
    TRY(catalog_acts_as_owner(r->cx, r->view, r->view->role, oid, owner, &owns));
    return owns ? ST_OK : deny(r, "must be owner of", oid);
}

/* Ownership is checked before anybody has to wait for the lock, and again after it. */
SYS_FN(lo_unlink)
{
    const Oid oid = sys_oid(r, 0);
    TRY(may_write(r, "lo_unlink()"));
    TRY(must_own(r, oid));
    TRY(large_object_lock(r->cx, r->view, oid, LOCK_ACCESS_EXCLUSIVE));
    TRY(must_own(r, oid));
    r->value.i32 = 1;
    return large_object_remove(r->cx, r->view, oid);
}

/* ---- reading and seeking ---- */

static Status seek(SysRow *r, LargeObject *o, int64_t offset, int32_t from)
{
    int64_t base = from == FROM_OFFSET ? o->offset : 0, target = 0;
    if (from < FROM_START || from > FROM_END) {
        return err_set(r->cx->err, ST_INVALID_PARAMETER_VALUE, "invalid whence setting: %d", from);
    }
    TRY(from == FROM_END ? large_object_size(r->cx, r->view, o, &base) : ST_OK);
    if (__builtin_add_overflow(base, offset, &target) || target < 0 || target > LARGE_OBJECT_BYTES_MAX) {
        return err_set(r->cx->err, ST_INVALID_PARAMETER_VALUE, "invalid large object seek target: %" PRId64, target);
    }
    o->offset = target;
    return ST_OK;
}

/* The result is what the object has of `len` bytes from its offset on. */
static Status read_bytes(SysRow *r, LargeObject *o, int64_t len)
{
    int64_t size = 0;
    TRY(large_object_size(r->cx, r->view, o, &size));
    len = MIN(len, size - o->offset);
    if (len > (int64_t)VALUE_BYTES_MAX) {
        return sys_fail(r, ST_PROGRAM_LIMIT_EXCEEDED, "large object read request is too large");
    }
    if (len <= 0) {
        return ST_OK;
    }
    char *bytes = heap_bytes(r->heap, (size_t)len);
    TRY(bytes != NULL ? large_object_read(r->cx, r->view, o, bytes, (size_t)len) : ctx_nomem(r->cx, (size_t)len));
    r->is_view = true;
    r->value.str = strview_make(bytes, (uint32_t)len);
    return ST_OK;
}

SYS_FN(lo_get)
{
    const bool whole = r->n_args == 1;
    LargeObject o;
    if (!whole && sys_i32(r, 2) < 0) {
        return sys_fail(r, ST_INVALID_PARAMETER_VALUE, "requested length cannot be negative");
    }
    TRY(open_checked(r, sys_oid(r, 0), false, &o));
    Status st = whole ? ST_OK : seek(r, &o, sys_i64(r, 1), FROM_START);
    st = st == ST_OK ? read_bytes(r, &o, whole ? INT64_MAX : sys_i32(r, 2)) : st;
    large_object_close(r->view, &o);
    return st;
}

/* An object that is open for writing holds nothing that needs closing. */
SYS_FN(lo_put)
{
    LargeObject o;
    TRY(may_write(r, "lo_put()"));
    TRY(open_checked(r, sys_oid(r, 0), true, &o));
    TRY(seek(r, &o, sys_i64(r, 1), FROM_START));
    return large_object_write(r->cx, r->view, &o, sys_str(r, 2));
}

/* ---- descriptors ---- */

SYS_FN(lo_open)
{
    const int32_t mode = sys_i32(r, 1);
    LargeObject o;
    if ((mode & (MODE_READ | MODE_WRITE)) == 0) {
        return err_set(r->cx->err, ST_INVALID_PARAMETER_VALUE, "invalid flags for opening a large object: %d", mode);
    }
    TRY((mode & MODE_WRITE) != 0 ? may_write(r, "lo_open(INV_WRITE)") : ST_OK);
    TRY(open_checked(r, sys_oid(r, 0), (mode & MODE_WRITE) != 0, &o));
    o.opened_for = catalog_lowered_for(r->cx, r->view);
    const Status st = large_object_keep(r->cx, r->view, &o, &r->value.i32);
    if (st != ST_OK) {
        large_object_close(r->view, &o);
    }
    return st;
}

/* The descriptor in the first argument. `writer` names a function that writes to it, or is NULL. */
static Status descriptor(SysRow *r, const char *writer, LargeObject **out_object)
{
    const int32_t number = sys_i32(r, 0);
    *out_object = large_object_of(r->view, number);
    TRY(writer != NULL ? may_write(r, writer) : ST_OK);
    if (*out_object == NULL) {
        return err_set(r->cx->err, ST_UNDEFINED_OBJECT, "invalid large-object descriptor: %d", number);
    }
    const Oid author = catalog_lowered_for(r->cx, r->view);
    if (author != 0 && author != (*out_object)->opened_for) { /* the privileges of its opener do not count */
        LargeObject again;
        TRY(open_checked(r, (*out_object)->oid, writer != NULL, &again));
        large_object_close(r->view, &again);
    }
    return writer == NULL || (*out_object)->writes
               ? ST_OK
               : err_set(r->cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                         "large object descriptor %d was not opened for writing", number);
}

SYS_FN(lo_close)
{
    LargeObject *o = NULL;
    TRY(descriptor(r, NULL, &o));
    large_object_close(r->view, o);
    r->value.i32 = 0;
    return ST_OK;
}

SYS_FN(lo_read)
{
    LargeObject *o = NULL;
    TRY(descriptor(r, NULL, &o));
    return read_bytes(r, o, sys_i32(r, 1));
}

SYS_FN(lo_write)
{
    LargeObject *o = NULL;
    TRY(descriptor(r, "lowrite()", &o));
    r->value.i32 = (int32_t)sys_str(r, 1).len;
    return large_object_write(r->cx, r->view, o, sys_str(r, 1));
}

/* Each of the following has a form for integer and one for bigint. */
static int64_t position_argument(const SysRow *r)
{
    return r->fx->call->args[1].oid == OID_INT8 ? sys_i64(r, 1) : sys_i32(r, 1);
}

static Status give_offset(SysRow *r, const LargeObject *o)
{
    if (r->fx->call->result.oid == OID_INT8) {
        r->value.i64 = o->offset;
        return ST_OK;
    }
    r->value.i32 = (int32_t)o->offset;
    return o->offset <= INT32_MAX
               ? ST_OK
               : err_set(r->cx->err, ST_NUMERIC_VALUE_OUT_OF_RANGE,
                         "%s result out of range for large-object descriptor %d", r->fx->call->fn->name, sys_i32(r, 0));
}

SYS_FN(lo_seek)
{
    LargeObject *o = NULL;
    TRY(descriptor(r, NULL, &o));
    TRY(seek(r, o, position_argument(r), sys_i32(r, 2)));
    return give_offset(r, o);
}

SYS_FN(lo_tell)
{
    LargeObject *o = NULL;
    TRY(descriptor(r, NULL, &o));
    return give_offset(r, o);
}

SYS_FN(lo_truncate)
{
    LargeObject *o = NULL;
    TRY(descriptor(r, "lo_truncate()", &o));
    r->value.i32 = 0;
    return large_object_truncate(r->cx, r->view, o->oid, position_argument(r));
}

static const KernelDef kernels[] = {
    SYS("be_lo_create", lo_create),
    SYS("be_lo_creat", lo_creat),
    SYS("be_lo_unlink", lo_unlink),
    SYS("be_lo_from_bytea", lo_from_bytea),
    SYS("be_lo_get", lo_get),
    SYS("be_lo_get_fragment", lo_get),
    SYS("be_lo_put", lo_put),
    SYS("be_lo_open", lo_open),
    SYS("be_lo_close", lo_close),
    SYS("be_loread", lo_read),
    SYS("be_lowrite", lo_write),
    SYS("be_lo_lseek", lo_seek),
    SYS("be_lo_lseek64", lo_seek),
    SYS("be_lo_tell", lo_tell),
    SYS("be_lo_tell64", lo_tell),
    SYS("be_lo_truncate", lo_truncate),
    SYS("be_lo_truncate64", lo_truncate),
};
const SysList sys_large_object_list = {.kernels = kernels, .n_kernels = ARRAY_LEN(kernels)};
