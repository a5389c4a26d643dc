/*
 * session/engine/encryption.h: loads an engine's master keys, and provides the operator's functions for encryption at
 * rest (docs/secure/ENCRYPTION.md).
 */
#ifndef RDB_SESSION_ENGINE_ENCRYPTION_H
#define RDB_SESSION_ENGINE_ENCRYPTION_H

#include "session/session.h"

typedef struct EngineEncryption {
    const char *home;        /* where a relative key file lies and the key command runs; NULL = the data directory */
    MasterKeys *master_keys; /* only while the engine opens */
    _Atomic bool keys_fail;  /* the last reload found no key for the keyring, so the next start would not either */
} EngineEncryption;

/*
 * Reads the master keys that `settings` name, and leaves *out_keys alone if they name none. `home` as in
 * EngineEncryption.
 */
STATUS master_keys_of_settings(Ctx *cx, Budget *budget, struct ServerSettings *settings, const char *home,
                               MasterKeys **out_keys);

/*
 * Returns whether the directory has a keyring, and so needs a master key. If so, the next two functions must be called
 * before the first write.
 */
bool engine_has_keyring(Engine *e);

/* Loads the master keys that the settings name into the engine, unless they are loaded already or none are named. */
STATUS engine_read_master_keys(Engine *e, Error *err);

/* Fails with F0000 unless one of the loaded master keys opens the keyring. It writes nothing. */
STATUS engine_try_master_keys(Ctx *cx, Engine *e);

/*
 * Lets the node's keyring reread the master keys when the WAL has a data key that it cannot decrypt. Call it before a
 * replica's store opens.
 */
void engine_lend_master_keys(Engine *e, struct EntryLog *log);

/*
 * Erases the engine's copy of the master keys, and enables the rotation of data keys. The store and the audit log must
 * be open.
 */
void engine_encryption_start(Engine *e);

/*
 * Applies the encryption settings and rereads the master keys. If the first key is new, the keyring is encrypted with
 * it. A failure is logged.
 */
void engine_encryption_reload(Engine *e);

/*
 * Stops the rotation of data keys, and erases the engine's copy of the master keys. Call it before the audit log is
 * closed. The engine may be only partly opened.
 */
void engine_encryption_stop(Engine *e);

/* Appends the Prometheus metrics of encryption: its state, the key's age and the progress of a conversion. */
void engine_encryption_metrics(Engine *e, StrBuf *out);
struct Registry;

/* Registers the function behind the view rustdb_encryption. */
void encryption_view_register(struct Registry *registry);

/*
 * Implements rustdb_encrypt (SysSession.encrypt): checks privileges, writes the audit record, and starts encrypting the
 * store with a new data key of this cipher.
 */
STATUS session_encrypt(void *session, Ctx *cx, Str cipher, uint32_t *out_key_id);

#endif
