/*
 * sysinfo/keys/values.c: rustdb_seal and rustdb_unseal.
 *
 * A sealed value, whose first 29 bytes are authenticated:
 *
 *   offset  bytes
 *   0       1      format: 1
 *   1       4      id of the key, big-endian
 *   5       4      its version, big-endian
 *   9       20     random: position and random part of the nonce (storage/seal/seal.h)
 *   29      16     tag
 *   45             ciphertext, as long as the data
 *
 * A key is looked up and unwrapped once for each run of rows in a batch, and is wiped when the batch ends.
 */
#include "catalog/shard/whole.h"
#include "os/thread.h"
#include "sysinfo/groups.h"
#include "sysinfo/keys/keys.h"

enum { FORMAT = 1, AT_ID = 1, AT_VERSION = 5, AT_POSITION = 9, AT_RANDOM = 17, AT_TAG = 29, AT_DATA = 45 };
STATIC_ASSERT(AT_TAG == AT_RANDOM + SEAL_RANDOM_BYTES && AT_DATA == AT_TAG + SEAL_TAG_BYTES, "stored format");

typedef struct Sealing {
    SysRow call;
    Sealer *sealer;
    SysOpenKey open; /* what the last row used; its version is 0 before the first */
} Sealing;

static Status not_sealed(const Sealing *s)
{
    return err_set(s->call.cx->err, ST_DATA_EXCEPTION, "value was not made by rustdb_seal, or has been changed");
}

static Status refuse_lost_key(Ctx *cx)
{
    const Status st = err_set(cx->err, ST_UNDEFINED_OBJECT, "the key of this sealed value does not exist");
    err_detail(cx->err, "It has been dropped, or the value comes from another data directory.");
    return st;
}

static Status find_key(Ctx *cx, CatView *v, const SysKeyWish *wish, CatNamedKey *out_key)
{
    if (wish->id == 0) {
        return sys_find_named_key(&(SysRow){.cx = cx, .view = v}, wish->name, out_key);
    }
    TRY(catalog_named_key_by_id(cx, v, wish->id, out_key));
    return out_key->id != 0 ? ST_OK : refuse_lost_key(cx);
}

Status sysinfo_open_key(Ctx *cx, CatView *v, Oid role, const SysKeyWish *wish, SysOpenKey *out_key)
{
    CatNamedKey *key = &out_key->key;
    bool may = false, found = false;
    TRY(whole_require_home(cx, v, "a named key"));
    TRY(find_key(cx, v, wish, key));
    TRY(catalog_may_use_named_key(cx, v, key->id, role, &may));
    if (!may) {
        return err_set(cx->err, ST_INSUFFICIENT_PRIVILEGE, "permission denied for key \"%s\"", key->name);
    }
    out_key->version = wish->id != 0 ? wish->version : key->version;
    TRY(catalog_named_key_secret(cx, v, key, out_key->version, &out_key->secret, &found));
    return found ? ST_OK
                 : err_set(cx->err, ST_UNDEFINED_OBJECT, "key \"%s\" has no version %d", key->name, out_key->version);
}

static Status open_key(Sealing *s, const SysKeyWish *wish)
{
    const SysRow *r = &s->call;
    bool is_elsewhere = false;
    if (r->session->groups != NULL) {
        TRY(r->session->groups->open_key(r->session->arg, wish, &s->open, &is_elsewhere));
    }
    return is_elsewhere ? ST_OK : sysinfo_open_key(r->cx, r->view, r->session->role, wish, &s->open);
}

static SealNonce nonce_of(const uint8_t *value)
{
    return seal_nonce(SEAL_VALUE, load_u64(value + AT_POSITION), value + AT_RANDOM);
}

static Status seal_row(Sealing *s, const Vector *const *args, uint32_t row, Vector *out)
{
    Ctx *cx = s->call.cx;
    const Str data = strview_str(vec_at(args[0], row)), name = strview_str(vec_at(args[1], row));
    if (s->open.version == 0 || !str_eq(name, str_from(s->open.key.name))) {
        TRY(open_key(s, &(SysKeyWish){.name = name}));
    }
    if (data.len > VALUE_BYTES_MAX - AT_DATA) {
        return err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "value is too long to be sealed");
    }
    uint8_t *value = (uint8_t *)heap_bytes(&out->heap, AT_DATA + data.len);
    if (value == NULL) {
        return ctx_nomem(cx, AT_DATA + data.len);
    }
    value[0] = FORMAT;
    store_be32(value + AT_ID, s->open.key.id);
    store_be32(value + AT_VERSION, (uint32_t)s->open.version);
    os_random_bytes(value + AT_POSITION, AT_TAG - AT_POSITION);
    memcpy(value + AT_DATA, data.p, data.len);
    const SealNonce nonce = nonce_of(value);
    const SealText text = {.clear = {(const char *)value, AT_TAG}, .data = value + AT_DATA, .len = data.len};
    sealer_seal(s->sealer, &s->open.secret, &nonce, text, value + AT_TAG);
    *(StrView *)vec_at(out, row) = strview_make((const char *)value, (uint32_t)(AT_DATA + data.len));
    return ST_OK;
}

static Status use_key_of(Sealing *s, const uint8_t *value)
{
    const Oid id = load_be32(value + AT_ID);
    const int32_t version = (int32_t)load_be32(value + AT_VERSION);
    if (value[0] != FORMAT || version <= 0) {
        return not_sealed(s);
    }
    if (id == s->open.key.id && version == s->open.version) {
        return ST_OK;
    }
    return id != 0 ? open_key(s, &(SysKeyWish){.id = id, .version = version}) : refuse_lost_key(s->call.cx);
}

static Status unseal_row(Sealing *s, const Vector *const *args, uint32_t row, Vector *out)
{
    const Str sealed = strview_str(vec_at(args[0], row));
    const uint8_t *value = (const uint8_t *)sealed.p;
    TRY(sealed.len >= AT_DATA ? use_key_of(s, value) : not_sealed(s));
    const size_t len = sealed.len - AT_DATA;
    uint8_t *data = (uint8_t *)heap_bytes(&out->heap, len);
    if (data == NULL) {
        return ctx_nomem(s->call.cx, len);
    }
    memcpy(data, value + AT_DATA, len);
    const SealNonce nonce = nonce_of(value);
    const SealText text = {.clear = {sealed.p, AT_TAG}, .data = data, .len = len};
    if (!sealer_open(s->sealer, &s->open.secret, &nonce, text, value + AT_TAG)) {
        return not_sealed(s);
    }
    *(StrView *)vec_at(out, row) = strview_make((const char *)data, (uint32_t)len);
    return ST_OK;
}

typedef Status RowFn(Sealing *s, const Vector *const *args, uint32_t row, Vector *out);

static Status for_rows(RowFn *fn, FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    Sealing s = {0};
    Status st = sys_begin(fx, &s.call);
    st = st == ST_OK ? sealer_new(fx->cx->budget, fx->cx->err, &s.sealer) : st;
    for (uint32_t i = 0; st == ST_OK && i < n; i++) {
        const ArenaMark mark = arena_mark(fx->cx->arena);
        fx->error_row = sel_row(sel, i);
        st = ctx_poll(fx->cx);
        st = st == ST_OK ? fn(&s, args, sel_row(sel, i), out) : st;
        arena_rewind(fx->cx->arena, mark);
    }
    sealer_free(s.sealer);
    seal_wipe(&s.open, sizeof s.open);
    return st;
}

static Status k_seal(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    return for_rows(seal_row, fx, args, sel, n, out);
}

static Status k_unseal(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    return for_rows(unseal_row, fx, args, sel, n, out);
}

static const KernelDef kernels[] = {SYS("rustdb_seal", k_seal, FN_USES_KEYS),
                                    SYS("rustdb_unseal", k_unseal, FN_USES_KEYS | FN_ASKS_PRIVILEGES)};
const SysList sys_seal_values_list = {.kernels = kernels, .n_kernels = ARRAY_LEN(kernels)};
