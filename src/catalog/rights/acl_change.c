/*
 * catalog/rights/acl_change.c: how ACLs change: GRANT, REVOKE, another owner.
 *
 * Key idea, PostgreSQL's (acl.c): every item names who granted it, and that is either the owner or somebody with the option to grant. Who loses
 * the option loses what he granted by it; nobody may have an option from himself, over others.
 */
#include "catalog/catalog_int.h"
#include "os/thread.h"
#include "types/array/array.h"

typedef struct Edit {
    Ctx *cx;
    CatView *v;
    Oid owner;
    Acl *acl;
} Edit;

/* ---- lists of items ---- */

static Status add(Ctx *cx, Acl *acl, AclItem item)
{
    if (acl->n == acl->cap) {
        uint32_t cap = 2 * acl->cap + 4;
        AclItem *items = ARENA_ARRAY(cx->arena, AclItem, cap);
        if (items == NULL) {
            return ctx_nomem(cx, cap * sizeof *items);
        }
        if (acl->n > 0) {
            memcpy(items, acl->items, acl->n * sizeof *items);
        }
        acl->items = items;
        acl->cap = cap;
    }
    acl->items[acl->n++] = item;
    return ST_OK;
}

static AclItem *find(const Acl *acl, Oid grantee, Oid grantor)
{
    for (uint32_t i = 0; i < acl->n; i++) {
        if (acl->items[i].grantee == grantee && acl->items[i].grantor == grantor) {
            return &acl->items[i];
        }
    }
    return NULL;
}

static void drop(Acl *acl, AclItem *item)
{
    size_t at = (size_t)(item - acl->items);
    memmove(item, item + 1, (acl->n - at - 1) * sizeof *item);
    acl->n--;
}

STATUS acl_read(Ctx *cx, CatView *v, char kind, Oid owner, const HeapValue *value, Acl *out)
{
    ArrayView texts;
    StrView text;
    *out = (Acl){0};
    if (value->state != HEAP_PRESENT) {
        AclMode everybody = acl_default_public(kind);
        Status st = everybody != 0 ? add(cx, out, (AclItem){0, owner, everybody, 0}) : ST_OK;
        AclMode own = acl_default_owner(kind);
        return st == ST_OK && own != 0 ? add(cx, out, (AclItem){owner, owner, own, 0}) : st;
    }
    Str bytes = cat_get_str(value);
    StrView array = strview_make(bytes.p, (uint32_t)bytes.len);
    Status st = ST_OK;
    array_view(&array, &texts);
    for (uint32_t i = 0; st == ST_OK && i < texts.n; i++) {
        AclItem item;
        array_element(&texts, i, &text);
        st = acl_item(cx, v, strview_str(&text), &item);
        st = st == ST_OK ? add(cx, out, item) : st;
    }
    return st;
}

STATUS acl_write(Ctx *cx, const Acl *acl, HeapValue *out)
{
    ArrayBuilder b;
    StrBuf sb;
    StrView array;
    Status st = ST_OK;
    strbuf_init(&sb, cx->budget);
    array_builder_init(&b, cx->arena, OID_ACLITEM);
    for (uint32_t i = 0; st == ST_OK && i < acl->n; i++) {
        strbuf_reset(&sb);
        acl_put_item(&acl->items[i], &sb);
        StrView text = strview_make(sb.p, (uint32_t)sb.len);
        st = !sb.failed && array_builder_add(&b, &text, true) ? ST_OK : ctx_nomem(cx, sb.len);
    }
    st = st == ST_OK ? array_builder_finish(&b, cx, cx->arena, &array) : st;
    strbuf_done(&sb);
    if (st == ST_OK) {
        *out = cat_str(strview_str(&array));
    }
    return st;
}

/* ---- GRANT and REVOKE ---- */

/* Which of `want` the role may grant on. */
static Status grantable_by(const Edit *e, Oid role, AclMode want, AclMode *out)
{
    bool has;
    Status st = catalog_is_member(e->cx, e->v, role, e->owner, CAT_PRIVILEGED, &has);
    *out = has ? want : 0;
    for (uint32_t i = 0; st == ST_OK && *out != want && i < e->acl->n; i++) {
        const AclItem *item = &e->acl->items[i];
        if ((item->grantable & want & ~*out) != 0) {
            st = catalog_is_member(e->cx, e->v, role, item->grantee, CAT_PRIVILEGED, &has);
            *out |= has ? item->grantable & want : 0;
        }
    }
    return st;
}

static Status take(const Edit *e, const AclItem *mod, bool cascade);

/* What the grantee granted by the options he lost, and has from nobody else. */
static Status take_dependents(const Edit *e, Oid grantee, AclMode lost, bool cascade)
{
    AclMode still;
    Status st = grantable_by(e, grantee, lost, &still);
    lost = st == ST_OK && grantee != e->owner ? lost & ~still : 0;
    for (uint32_t i = 0; st == ST_OK && lost != 0 && i < e->acl->n;) {
        const AclItem *item = &e->acl->items[i];
        if (item->grantor != grantee || (item->granted & lost) == 0) {
            i++;
            continue;
        }
        if (!cascade) {
            st = err_set(e->cx->err, ST_DEPENDENT_OBJECTS_STILL_EXIST, "dependent privileges exist");
            err_hint(e->cx->err, "Use CASCADE to revoke them too.");
            return st;
        }
        st = take(e, &(AclItem){item->grantee, grantee, lost, lost}, cascade);
        i = 0; /* the list has changed: it is shorter, or this item says less */
    }
    return st;
}

static Status take(const Edit *e, const AclItem *mod, bool cascade)
{
    AclItem *item = find(e->acl, mod->grantee, mod->grantor);
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(e->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    if (item == NULL) {
        return ST_OK;
    }
    AclMode lost = item->grantable & mod->grantable;
    item->granted &= ~mod->granted;
    item->grantable &= ~mod->grantable;
    if (item->granted == 0 && item->grantable == 0) {
        drop(e->acl, item);
    }
    return lost != 0 && mod->grantee != 0 ? take_dependents(e, mod->grantee, lost, cascade) : ST_OK;
}

/* Without all that the grantee may grant on, has the grantor the options still? */
static Status refuse_circle(const Edit *e, const AclItem *mod)
{
    Acl rest = {0};
    Edit trial = {e->cx, e->v, e->owner, &rest};
    AclMode own;
    Status st = ST_OK;
    for (uint32_t i = 0; st == ST_OK && i < e->acl->n; i++) {
        st = add(e->cx, &rest, e->acl->items[i]);
    }
    for (uint32_t i = 0; st == ST_OK && i < rest.n;) {
        AclItem item = rest.items[i++];
        if (item.grantee == mod->grantee && item.grantable != 0) {
            st = take(&trial, &(AclItem){item.grantee, item.grantor, 0, item.grantable}, true);
            i = 0;
        }
    }
    st = st == ST_OK ? grantable_by(&trial, mod->grantor, mod->grantable, &own) : st;
    return st == ST_OK && own != mod->grantable ? err_set(e->cx->err, ST_INVALID_GRANT_OPERATION,
                                                          "grant options cannot be granted back to your own grantor")
                                                : st;
}

STATUS acl_give(Ctx *cx, CatView *v, Oid owner, const AclItem *mod, Acl *io)
{
    Edit e = {cx, v, owner, io};
    Status st = mod->grantable != 0 && mod->grantor != owner ? refuse_circle(&e, mod) : ST_OK;
    AclItem *item = find(io, mod->grantee, mod->grantor);
    if (st != ST_OK || item == NULL) {
        return st == ST_OK ? add(cx, io, *mod) : st;
    }
    item->granted |= mod->granted;
    item->grantable |= mod->grantable;
    return ST_OK;
}

STATUS acl_take(Ctx *cx, CatView *v, Oid owner, const AclItem *mod, bool cascade, Acl *io)
{
    return take(&(Edit){cx, v, owner, io}, mod, cascade);
}

/* ---- roles in ACLs ---- */

STATUS acl_change_owner(Ctx *cx, CatView *v, Oid from, Oid to, HeapValue *io)
{
    Acl old, now = {0};
    if (io->state != HEAP_PRESENT) {
        return ST_OK;
    }
    Status st = acl_read(cx, v, 'r', from, io, &old);
    for (uint32_t i = 0; st == ST_OK && i < old.n; i++) {
        AclItem item = old.items[i];
        item.grantee = item.grantee == from ? to : item.grantee;
        item.grantor = item.grantor == from ? to : item.grantor;
        AclItem *same = find(&now, item.grantee, item.grantor);
        if (same == NULL) {
            st = add(cx, &now, item);
        } else {
            same->granted |= item.granted;
            same->grantable |= item.grantable;
        }
    }
    return st == ST_OK ? acl_write(cx, &now, io) : st;
}

STATUS acl_mentions(Ctx *cx, CatView *v, const HeapValue *value, Oid role, bool *out)
{
    Acl acl;
    *out = false;
    if (value->state != HEAP_PRESENT) {
        return ST_OK;
    }
    Status st = acl_read(cx, v, 'r', 0, value, &acl);
    for (uint32_t i = 0; st == ST_OK && i < acl.n; i++) {
        *out |= acl.items[i].grantee == role || acl.items[i].grantor == role;
    }
    return st;
}
