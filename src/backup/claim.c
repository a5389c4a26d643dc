/*
 * backup/claim.c: see claim.h.
 */
#include "backup/claim.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/try.h"
#include "os/thread.h"
#include "s3/location.h"
#include "storage/archive/directory_place.h"
#include "storage/archive/side_file.h"

typedef struct Owner {
    uint64_t id;    /* random; it stays when the folder is moved */
    uint64_t token; /* 0 until the first renewal */
    DirectoryPlace place;
} Owner;
STATIC_ASSERT(sizeof(Owner) == 40, "on-disk format");

/* They are written before the Owner, which has either of them after a crash. */
typedef struct Tokens {
    uint64_t previous, next;
} Tokens;

typedef struct ClaimFile {
    Vfs *folder;
    char name[SIDE_FILE_NAME_BYTES];
} ClaimFile;

static ClaimFile owner_file(const Claim *claim)
{
    ClaimFile file = {.folder = claim->folder};
    char history[HISTORY_TEXT_BYTES];
    history_id_text(claim->history, history);
    (void)snprintf(file.name, sizeof file.name, "owner-of-%s.%s", claim->subject, history);
    return file;
}

static ClaimFile tokens_file(const Claim *claim, const Owner *owner)
{
    ClaimFile file = {.folder = claim->data};
    (void)snprintf(file.name, sizeof file.name, "claim.%016" PRIx64, owner->id);
    return file;
}

/* A file that is missing or has another size reads as zeros. */
static Status load(Ctx *cx, ClaimFile file, void *out, size_t bytes, bool *out_exists)
{
    StrBuf content;
    strbuf_init(&content, cx->budget);
    const Status st = side_file_read(cx, file.folder, file.name, &content);
    memset(out, 0, bytes);
    if (st == ST_OK && content.len == bytes) {
        memcpy(out, content.p, bytes);
    }
    strbuf_done(&content);
    TRY(st == ST_FILE_NOT_FOUND ? ST_OK : st);
    err_clear(cx->err);
    *out_exists = st == ST_OK;
    return ST_OK;
}

static Status save(Ctx *cx, ClaimFile file, const void *content, size_t bytes)
{
    return side_file_write(cx, file.folder, file.name, (Str){.p = content, .len = bytes});
}

static Status refuse(Ctx *cx, const Claim *claim)
{
    const ClaimFile file = owner_file(claim);
    const Status st = err_set(cx->err, ST_OBJECT_IN_USE, "\"%s\" belongs to another copy of this data directory",
                              vfs_root(claim->folder));
    err_hint(cx->err,
             "Give the copy its own %s_directory. If this server replaces the other, remove the file \"%s\" there.",
             claim->subject, file.name);
    return st;
}

/* *out_self has the folder's id and token, and the present place of the data directory. */
static Status identify(Ctx *cx, const Claim *claim, Owner *out_self)
{
    Owner owner;
    Tokens tokens;
    bool exists = false;
    TRY(load(cx, owner_file(claim), &owner, sizeof owner, &exists));
    *out_self = owner;
    TRY(directory_place(claim->data, cx->err, &out_self->place));
    if (!exists) {
        os_random_bytes(&out_self->id, sizeof out_self->id);
        return save(cx, owner_file(claim), out_self, sizeof *out_self);
    }
    TRY(load(cx, tokens_file(claim, &owner), &tokens, sizeof tokens, &exists));
    const bool knows_token = owner.token == tokens.previous || owner.token == tokens.next;
    return knows_token && directory_place_is_same(&owner.place, &out_self->place) ? ST_OK : refuse(cx, claim);
}

Status claim_check(Ctx *cx, const Claim *claim)
{
    Owner unwanted;
    return identify(cx, claim, &unwanted);
}

Status claim_renew(Ctx *cx, const Claim *claim)
{
    Owner self = {0};
    TRY(identify(cx, claim, &self));
    Tokens tokens = {.previous = self.token};
    os_random_bytes(&tokens.next, sizeof tokens.next);
    TRY(save(cx, tokens_file(claim, &self), &tokens, sizeof tokens));
    self.token = tokens.next;
    const Status st = save(cx, owner_file(claim), &self, sizeof self);
    TRY(location_keeps_object(claim->folder, st) ? ST_OK : st); /* the previous token stays valid */
    err_clear(cx->err);
    return ST_OK;
}
