/*
 * session/engine/encryption.h: an engine's master keys, and encryption as operators see it (docs/secure/ENCRYPTION.md).
 */
#ifndef RDB_SESSION_ENGINE_ENCRYPTION_H
#define RDB_SESSION_ENGINE_ENCRYPTION_H

#include "session/session.h"

typedef struct EngineEncryption {
    const char *home;        /* where a relative key file lies and the key command runs; NULL = the data directory */
    MasterKeys *master_keys; /* only while the engine opens */
    _Atomic bool keys_fail;  /* the last reload found no key for the keyring, so the next start would not either */
} EngineEncryption;

/* Reads the master keys that `settings` name, and leaves *out_keys alone if they name none. `home` as in EngineEncryption. */
STATUS master_keys_of_settings(Ctx *cx, Budget *budget, struct ServerSettings *settings, const char *home,
                               MasterKeys **out_keys);
/* Does the directory need a master key? If so, the two calls below come before its first write. */
bool engine_has_keyring(Engine *e);
/* Reads the master keys that the settings name, if they name any and that is not done yet. */
STATUS engine_read_master_keys(Engine *e, Error *err);
/* Fails with F0000 unless one of them opens the keyring. Writes nothing. */
STATUS engine_try_master_keys(Ctx *cx, Engine *e);
/* Before a replica's store opens: lets the node's keyring read the master keys when the log has a key that its own does not open. */
void engine_lend_master_keys(Engine *e, struct EntryLog *log);
/* The store and the audit log are open. Forgets the master keys, and lets data keys rotate. */
void engine_encryption_start(Engine *e);
/* Applies the settings, and changes the master key if there is a new first one. A failure is logged. */
void engine_encryption_reload(Engine *e);
void engine_encryption_stop(Engine *e); /* before the audit log is closed; also of a half opened engine */
void engine_encryption_metrics(Engine *e, StrBuf *out);
struct Registry;
void encryption_view_register(struct Registry *registry); /* the row of rustdb_encryption */

/* SysSession.encrypt: the work of rustdb_encrypt, with its check of privileges and its audit record. */
STATUS session_encrypt(void *session, Ctx *cx, Str cipher, uint32_t *out_key_id);

#endif
