/*
 * cluster/join/identity_file.c: see identity_file.h.
 */
#include "cluster/join/identity_file.h"

#include "base/try.h"
#include "os/thread.h"
#include "peer/small_file.h"

[[gnu::nonstring]] static const char SEALED_MAGIC[8] = "RDBNODE2";

typedef struct SealedIdentity {
    char magic[8];
    MasterRecipe recipe;
    Seal seal;
    PeerIdentity identity; /* encrypted; magic and recipe are authenticated */
} SealedIdentity;
STATIC_ASSERT(sizeof(SealedIdentity) == 5192, "on-disk format");

static SealText text_of(SealedIdentity *s)
{
    return (SealText){{s->magic, offsetof(SealedIdentity, seal)}, (uint8_t *)&s->identity, sizeof s->identity};
}

/* The bytes of a file in clear are wiped. */
static Status read_sealed(Vfs *vfs, Error *err, SealedIdentity *out_sealed, bool *out_is_sealed)
{
    size_t len = 0;
    const Status st = peer_file_read(vfs, PEER_IDENTITY_FILE, sizeof *out_sealed, err, out_sealed, &len);
    *out_is_sealed = st == ST_OK && len == sizeof *out_sealed &&
                     memcmp(out_sealed->magic, SEALED_MAGIC, sizeof SEALED_MAGIC) == 0 &&
                     master_recipe_is_valid(&out_sealed->recipe);
    if (!*out_is_sealed) {
        seal_wipe(out_sealed, sizeof *out_sealed);
    }
    return st;
}

/* ST_NOT_FOUND: the key is another. */
static Status unseal(const IdentityFile *file, const SealedIdentity *sealed, Error *err, PeerIdentity *out_identity)
{
    Sealer *sealer = NULL;
    TRY(master_seal_is_set(&file->seal) ? sealer_new(file->budget, err, &sealer) : ST_NOT_FOUND);
    SealedIdentity copy = *sealed;
    const SealNonce nonce = seal_nonce(SEAL_SIDE_FILE, 0, copy.seal.random);
    const bool opens = sealer_open(sealer, &file->seal.key, &nonce, text_of(&copy), copy.seal.tag);
    if (opens) {
        *out_identity = copy.identity;
    }
    sealer_free(sealer);
    seal_wipe(&copy, sizeof copy);
    return opens ? ST_OK : ST_NOT_FOUND;
}

static Status refuse_keys(const MasterKeys *masters, Error *err)
{
    const Status st =
        masters != NULL
            ? err_set(err, ST_CONFIG_FILE_ERROR, "wrong master key: no key in %s opens file \"%s\"",
                      master_keys_source(masters), PEER_IDENTITY_FILE)
            : err_set(err, ST_CONFIG_FILE_ERROR, "the data directory is encrypted and no master key is given");
    err_hint(err,
             "If the node has begun to join with another key than the cluster's, give that one too, in a second line.");
    return st;
}

Status identity_file_is_sealed(Vfs *vfs, Error *err, bool *out_is_sealed)
{
    SealedIdentity sealed;
    return read_sealed(vfs, err, &sealed, out_is_sealed);
}

static Status try_master(IdentityFile *io_file, const SealedIdentity *sealed, const MasterKeys *masters, unsigned index,
                         Error *err)
{
    PeerIdentity identity;
    io_file->seal.recipe = sealed->recipe;
    TRY(master_recipe_fits(&sealed->recipe, masters, index) ? ST_OK : ST_NOT_FOUND);
    TRY(master_key_derive(masters, index, &sealed->recipe, err, &io_file->seal.key));
    const Status st = unseal(io_file, sealed, err, &identity);
    seal_wipe(&identity, sizeof identity);
    return st;
}

Status identity_file_find_seal(IdentityFile *file, const MasterKeys *masters, Error *err)
{
    SealedIdentity sealed;
    bool is_sealed = false;
    TRY(read_sealed(file->vfs, err, &sealed, &is_sealed));
    Status st = ST_NOT_FOUND;
    for (unsigned i = 0; is_sealed && masters != NULL && i < master_keys_count(masters) && st == ST_NOT_FOUND; i++) {
        st = try_master(file, &sealed, masters, i, err);
    }
    if (st != ST_OK) {
        seal_wipe(&file->seal, sizeof file->seal);
    }
    return st == ST_NOT_FOUND ? refuse_keys(masters, err) : st;
}

Status identity_file_load(const IdentityFile *file, Error *err, PeerIdentity *out_identity)
{
    SealedIdentity sealed;
    bool is_sealed = false;
    TRY(read_sealed(file->vfs, err, &sealed, &is_sealed));
    const Status st =
        is_sealed ? unseal(file, &sealed, err, out_identity) : peer_identity_load(file->vfs, err, out_identity);
    return st == ST_NOT_FOUND ? refuse_keys(NULL, err) : st;
}

Status identity_file_save(const IdentityFile *file, const PeerIdentity *identity, Error *err)
{
    Sealer *sealer = NULL;
    if (!master_seal_is_set(&file->seal)) {
        return peer_identity_save(file->vfs, identity, err);
    }
    TRY(sealer_new(file->budget, err, &sealer));
    SealedIdentity sealed = {.recipe = file->seal.recipe, .identity = *identity};
    memcpy(sealed.magic, SEALED_MAGIC, sizeof SEALED_MAGIC);
    os_random_bytes(sealed.seal.random, sizeof sealed.seal.random);
    const SealNonce nonce = seal_nonce(SEAL_SIDE_FILE, 0, sealed.seal.random);
    sealer_seal(sealer, &file->seal.key, &nonce, text_of(&sealed), sealed.seal.tag);
    sealer_free(sealer);
    return peer_file_write(file->vfs, PEER_IDENTITY_FILE, (Str){(const char *)&sealed, sizeof sealed}, err);
}
