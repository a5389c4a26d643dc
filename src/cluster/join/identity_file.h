/*
 * cluster/join/identity_file.h: the file rustdb.node, in clear or sealed with the master key.
 *
 * The master key seals it directly. A key of the keyring would not do: a node has its identity before its first base
 * copy brings a keyring, and needs it after damage has taken that away.
 */
#ifndef RDB_CLUSTER_JOIN_IDENTITY_FILE_H
#define RDB_CLUSTER_JOIN_IDENTITY_FILE_H

#include "peer/identity.h"
#include "storage/seal/master_seal.h"

typedef struct IdentityFile {
    Vfs *vfs;
    Budget *budget;
    MasterSeal seal; /* none: the file is written in clear */
} IdentityFile;

/* Sets *out_is_sealed to whether the identity file is encrypted. */
STATUS identity_file_is_sealed(Vfs *vfs, Error *err, bool *out_is_sealed);
/* Sets `seal` to the master key that opens the sealed file. Fails with F0000 if none does. `masters` may be NULL. */
STATUS identity_file_find_seal(IdentityFile *file, const MasterKeys *masters, Error *err);

/*
 * Reads the identity as peer_identity_load does, and decrypts it if it is sealed. A file in clear is read whatever
 * `seal` is.
 */
STATUS identity_file_load(const IdentityFile *file, Error *err, PeerIdentity *out_identity);

/* Writes the identity as peer_identity_save does, but encrypted if `seal` is set. */
STATUS identity_file_save(const IdentityFile *file, const PeerIdentity *identity, Error *err);

#endif
